"""Takes the shop and the failover drill from Compose files to campaigns, as an ordinary user, and measures what images cost.

It needs root, to build the images and to change its user and its root directory. It needs neither a registry nor a running engine.
"""

import argparse
import json
import os
import re
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parents[2]
SHOP = REPOSITORY / "examples/shop"
DRILLS = REPOSITORY / "src/daemon/drills/issuer"
PACKAGES = "postgresql,redis-server,gunicorn,python3-psycopg2,gosu,tini"
NOBODY = 65534


def expect(condition: bool, what: str) -> None:
    if not condition:
        sys.exit(f"not true: {what}")
    print(f"ok: {what}", flush=True)


def build_images(folder: Path, daemon: Path) -> None:
    """Leaves them in a storage of their own, where podman finds them, and as archives."""
    base = folder / "base.tar"
    if not base.exists():
        partial = folder / "partial.tar"
        sources = Path("/etc/apt").glob("sources.list.d/debian.sources")
        subprocess.run(
            ["mmdebstrap", "--variant=essential", f"--include={PACKAGES}", "bookworm", partial, *sources], check=True
        )
        partial.rename(base)

    shutil.rmtree(folder / "storage", ignore_errors=True)
    subprocess.run(["podman", "import", "--quiet", base, "localhost/base"], check=True)

    with tempfile.TemporaryDirectory() as context:
        for file in [*SHOP.glob("*.py"), SHOP / "schema.sql", HERE / "Containerfile", HERE / "postgres.sh"]:
            shutil.copy(file, context)
        shutil.copy(daemon, f"{context}/firedrilld")

        for name in ["postgres", "app"]:
            archive = folder / f"{name}.tar"
            archive.unlink(missing_ok=True)
            build = ["buildah", "build", "--quiet", "--isolation=chroot", "--format=docker", "--pull-never"]
            subprocess.run([*build, "--target", name, "--tag", name, context], check=True)
            subprocess.run(["podman", "save", "--quiet", "--output", archive, name], check=True)


class Project:
    """A directory that belongs to an ordinary user, with the command, the archives and the clients."""

    def __init__(self, root: Path, firedrill: Path, images: Path) -> None:
        self.root = root
        self.path = root / "project"
        self.path.mkdir()
        root.chmod(0o755)
        os.chown(self.path, NOBODY, NOBODY)

        (root / "bin").mkdir()
        shutil.copy(firedrill, root / "bin/firedrill")
        shutil.copy(shutil.which("docker-compose") or sys.exit("docker-compose is not in PATH"), root / "bin")
        for file in [images / "postgres.tar", images / "app.tar", DRILLS / "_takeover.toml", *DRILLS.glob("*.py")]:
            shutil.copyfile(file, self.path / file.name)

    def call(self, arguments: str, code: int = 0) -> str:
        ran = subprocess.run(
            ["firedrill", *arguments.split()],
            cwd=self.path,
            env={"HOME": str(self.path), "PATH": f"{self.root}/bin"},
            user=NOBODY,
            group=NOBODY,
            extra_groups=[],
            stdout=subprocess.PIPE,
            text=True,
            check=False,
        )
        if ran.returncode != code:
            sys.exit(f"{ran.stdout}\n`firedrill {arguments}` exits with {ran.returncode}, not {code}")
        return ran.stdout

    def report(self, arguments: str, code: int = 0) -> Any:
        return json.loads(self.call(f"{arguments} --format json", code))

    def write(self, name: str, text: str) -> None:
        (self.path / name).write_text(text)

    def init(self, name: str) -> None:
        """Writes NAME.toml: what `init` makes of NAME.yaml, with the client and the check filled in."""
        shutil.copyfile(HERE / f"{name}.yaml", self.path / f"{name}.yaml")
        self.call(f"init --compose {name}.yaml --force")

        services, _ = (self.path / "stack.toml").read_text().split("# NO DATA")
        self.write(f"{name}.toml", services + (HERE / f"{name}.toml").read_text())

    def run_in_another_root(self, drill: str) -> Any:
        """As another user, with an empty cache, and with no files but the project and what the two commands need to start."""
        for program in (self.root / "bin").iterdir():
            linked = subprocess.run(["ldd", program], capture_output=True, text=True, check=False).stdout
            for library in re.findall(r"\s(/\S+)", linked):
                subprocess.run(["cp", "--dereference", "--parents", library, self.root], check=True)
        subprocess.run(["install", "-D", "-m", "666", os.devnull, self.root / "dev/null"], check=True)
        subprocess.run(["install", "-d", "-m", "777", self.root / "other"], check=True)
        shutil.copy("/bin/busybox", self.root / "bin/sh")

        command = f"cd /project; HOME=/other PATH=/bin firedrill run {drill} --format json"
        chroot = ["chroot", "--userspec=1234:1234", str(self.root), "/bin/sh", "-c", command]
        return json.loads(subprocess.run(chroot, stdout=subprocess.PIPE, check=False).stdout)


def shop(project: Project, first: int) -> None:
    project.init("shop")
    report = project.report(f"fuzz shop.toml --seeds {first}..{first + 200} --fail-fast --shrink-for 0s", code=1)
    found = report["failures"][0]["found"]
    expect(found["invariant"] == "each order is charged once", f"the campaign finds the defect: {found['fact']}")

    finding = f"findings/{found['name']}"
    recorded = json.loads((project.path / f"{finding}.json").read_text())
    again = project.run_in_another_root(f"{finding}.toml --seed {recorded['seed']}")
    expect(again["digest"] == recorded["digest"], "its digest is the same under another user and root file system")

    project.write("shop.yaml", (HERE / "shop.yaml").read_text().replace("worker.py", "worker.py --idempotent"))
    project.call(f"run {finding}.toml --seed {recorded['seed']}")
    print(project.call(f"fuzz shop.toml --seeds {first}..{first + 12}"))


def failover(project: Project, first: int) -> None:
    project.init("failover")
    project.write("takeover.toml", 'include = ["failover.toml", "_takeover.toml"]\ntime_limit = "160s"\n')
    print(project.call(f"run takeover.toml --quiet --seed {first}"))
    print(project.call(f"fuzz failover.toml --seeds {first}..{first + 12} --shrink-for 0s"))


def podman(project: Project, _first: int) -> None:
    """Root owns the storage. The service is ready only if the health check has survived the way through podman."""
    project.write(
        "named.toml",
        """
        service.db = { image = "localhost/postgres", env.DATABASE = "named" }
        client.once = { image = "localhost/app", program = "psql -h db -U postgres named -c select" }
        """,
    )
    environment = {**os.environ, "FIREDRILL_CACHE": str(project.root / "named")}
    subprocess.run([project.root / "bin/firedrill", "run", "named.toml"], cwd=project.path, env=environment, check=True)


def cost(project: Project, first: int) -> None:
    """The same drills with the programs of this machine and with those of an image, in turns."""
    for file in [*SHOP.glob("*.py"), SHOP / "schema.sql"]:
        shutil.copyfile(file, project.path / file.name)
    shutil.copytree(SHOP, project.path / "sources")

    def cpu_seconds(drill: str) -> float:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        project.call(f"run {drill} --quiet --seeds {first}..{first + 3}")
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    redis = """
        time_limit = "60s"
        [config]
        [service.redis]
        program = "redis-server --appendonly yes --appendfsync always --protected-mode no"
        write = "REDIS SET {key} {value}"
        read = "REDIS GET {key}"
    """
    image = '[config]\nimage = "app.tar"\ninit = true\nmounts."/app" = "sources"'
    # `path` does not go with an image.
    shop = re.sub(
        r"path = .*\nenv = {", 'env = { PATH = "/usr/lib/postgresql/15/bin:/usr/bin",', (SHOP / "shop.toml").read_text()
    )

    for name, text in {"Redis": redis, "the shop": shop}.items():
        project.write("plain.toml", text)
        project.write("image.toml", text.replace("[config]", image))
        project.call("validate image.toml")

        ratios = sorted(round(cpu_seconds("image.toml") / cpu_seconds("plain.toml"), 2) for _ in range(5))
        print(f"{name}: CPU time with an image / without = {statistics.median(ratios)}, the median of {ratios}")


PARTS = {part.__name__: part for part in [shop, failover, podman, cost]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("firedrill", type=Path)
    parser.add_argument("firedrilld", type=Path)
    parser.add_argument("--first-seed", type=int, required=True)
    parser.add_argument("--folder", type=Path, required=True, help="for the images")
    parser.add_argument("--parts", nargs="+", choices=["images", *PARTS], default=["images", *PARTS])
    args = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("this script changes its user and its root directory: run it as root")

    # The engines of the machine, and their images, are left alone.
    folder = args.folder.resolve()
    folder.mkdir(parents=True, exist_ok=True)
    os.environ["DOCKER_HOST"] = f"unix://{folder}/none"
    os.environ["CONTAINERS_STORAGE_CONF"] = str(folder / "storage.conf")
    (folder / "storage.conf").write_text(
        f'[storage]\ndriver = "vfs"\ngraphroot = "{folder}/storage"\nrunroot = "/run/firedrill-images"\n'
    )

    if "images" in args.parts:
        build_images(folder, args.firedrilld)

    # The user may have no access to the checkout.
    root = Path(tempfile.mkdtemp(prefix="containers-"))
    print(f"after a failure, the project stays in {root}", flush=True)
    project = Project(root, args.firedrill, folder)
    for name in filter(args.parts.__contains__, PARTS):
        print(f"== {name}", flush=True)
        PARTS[name](project, args.first_seed)
    shutil.rmtree(root)


if __name__ == "__main__":
    main()
