//! `docs/cluster/operate.md`, followed by a shell: install, back up, restore, upgrade and roll back.
//!
//! The machine is a folder. This file stands in for systemd, by what the installed unit says, and everything belongs to the
//! user of the test. `FIREDRILL_TEST_PREVIOUS` may name the binary of a release to upgrade from and roll back to. The
//! ledger is then not pinned, since no release has those settings.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use super::{ended, execute, user_and_host};
use crate::page::blocks::{blocks, commands, without_comment};
use crate::support::{Daemon, SECRET, eventually, free_addr, postgres, scratch};

const PAGE: &str = include_str!("../../../../docs/cluster/operate.md");
const CURRENT: &str = env!("CARGO_BIN_EXE_firedrilld");
/// As a later version leaves it.
const LATER_MIGRATION: &str = "INSERT INTO _sqlx_migrations (version, description, success, checksum, execution_time) \
                               SELECT 9999, 'later', success, checksum, 0 FROM _sqlx_migrations WHERE version = 1";

/// Stands in for `systemd-run`, with the properties that do not need root.
const SYSTEMD_RUN: &str = r#"#!/bin/sh -e
while [ "$1" != -- ]; do
  case $1 in
  --property=StateDirectory=*) mkdir -p "$(dirname "$0")/../../../var/lib/${1#*=*=}" ;;
  --property=WorkingDirectory=*) mkdir -p "${1#*=*=}" && cd "${1#*=*=}" ;;
  --property=EnvironmentFile=-*) while read -r line; do [ -z "$line" ] || export "$line"; done <"${1#*=-}" ;;
  esac
  shift
done
shift
exec "$@"
"#;

/// The sections for one kind of store.
struct Sections {
    back_up: &'static str,
    restore: &'static str,
}

const SQLITE: Sections = Sections { back_up: "Back up SQLite", restore: "Restore SQLite" };
const POSTGRESQL: Sections = Sections { back_up: "Back up PostgreSQL", restore: "Restore PostgreSQL" };

struct Machine {
    root: PathBuf,
    /// The ports of the page, and those that are free here.
    ports: [(&'static str, String); 2],
    /// What the page says to have in the shell.
    variables: BTreeMap<&'static str, String>,
    node: Option<Daemon>,
    /// Whether it uses `store.ledger_id` and `store.state_folder`.
    is_pinned: bool,
}

fn is_previous_a_release() -> bool {
    std::env::var_os("FIREDRILL_TEST_PREVIOUS").is_some()
}

impl Machine {
    /// One with a clone, in which the previous version was built, and the current one was downloaded to.
    fn new(name: &str, store_url: Option<&str>, is_pinned: bool) -> Self {
        let is_pinned = is_pinned && !is_previous_a_release();
        let root = scratch(name);
        let ports = [":3000", ":7946"].map(|port| (port, format!(":{}", free_addr().port())));
        let path = format!("{}/usr/local/bin:{}", root.display(), std::env::var("PATH").unwrap());
        let machine =
            Self { root, ports, variables: BTreeMap::from([("PATH", path)]), node: None, is_pinned };
        for folder in [
            "usr/local/bin",
            "etc/systemd/system",
            "etc/firedrill",
            "clone/deploy/systemd",
            "clone/target/release",
        ] {
            fs::create_dir_all(machine.root.join(folder)).unwrap();
        }
        let systemd_run = machine.root.join("usr/local/bin/systemd-run");
        fs::write(&systemd_run, SYSTEMD_RUN).unwrap();
        fs::set_permissions(systemd_run, fs::Permissions::from_mode(0o755)).unwrap();
        for file in [
            "deploy/systemd/as-firedrill",
            "deploy/systemd/firedrill.toml",
            "deploy/systemd/firedrilld.service",
            "deploy/systemd/firedrill-backup.service",
            "deploy/systemd/firedrill-backup.timer",
        ] {
            let text =
                fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file)).unwrap();
            let text = if is_pinned { text } else { text.replace("\nstate_folder", "\n# state_folder") };
            fs::write(machine.root.join("clone").join(file), machine.here(&text)).unwrap();
        }
        let previous = std::env::var("FIREDRILL_TEST_PREVIOUS").unwrap_or_else(|_| CURRENT.to_owned());
        for (file, version, binary) in
            [("target/release/firedrilld", "previous", &*previous), ("firedrilld", "current", CURRENT)]
        {
            // Scripts, since a debug binary takes long to copy.
            let file = machine.root.join("clone").join(file);
            // The page says to use the newer binary for the commands that a release lacks.
            // It also says to skip `--accept-loss` on a release that has no state folder.
            let skipped = if binary == CURRENT { "" } else { "--accept-loss) exit ;;" };
            let newer = format!("case $3 in --backup | --verify) exec '{CURRENT}' \"$@\" ;; {skipped} esac");
            fs::write(
                &file,
                format!(
                    "#!/bin/sh\n{newer}\nFIREDRILL_CLUSTER__FACTS=version={version} exec '{binary}' \"$@\"\n"
                ),
            )
            .unwrap();
            fs::set_permissions(file, fs::Permissions::from_mode(0o755)).unwrap();
        }
        let url = store_url.map(|url| format!("FIREDRILL_STORE__URL={url}\n")).unwrap_or_default();
        let quick = "FIREDRILL_ISSUANCE__BOOT_GRACE_Z=1\nFIREDRILL_ISSUANCE__CHECK_Z=1\n";
        let home = machine.root.join("home").display().to_string();
        fs::write(
            machine.root.join("etc/firedrill/environment"),
            format!("{url}{quick}HOME={home}\nFIREDRILL_STORE__SECRET={SECRET}\n"),
        )
        .unwrap();
        machine
    }

    /// A text with the paths, ports and owners of this machine.
    fn here(&self, text: &str) -> String {
        let mut text = text.replace(" -o firedrill", "").replace(" -g firedrill", "");
        for (port, free) in &self.ports {
            text = text.replace(port, free);
        }
        let folders = ["/etc/", "/usr/local/", "/var/"];
        let marked = folders.iter().fold(text, |text, folder| text.replace(folder, &format!("\0{folder}")));
        marked.replace('\0', &self.root.display().to_string())
    }

    fn follow(&mut self, heading: &str) {
        assert_eq!(self.paste(heading), [""; 0]);
    }

    /// Runs every command of a section, whatever became of the one before. Returns those that failed.
    fn paste(&mut self, heading: &str) -> Vec<String> {
        let mut failed = Vec::new();
        let section: Vec<_> = blocks(PAGE).into_iter().filter(|block| block.heading == heading).collect();
        assert!(!section.is_empty(), "the page has no {heading:?}");
        let mut folder = self.root.join("clone");
        for command in section.iter().flat_map(|block| commands(block.text)) {
            let command = self.here(without_comment(&command).0);
            match command.split(' ').collect::<Vec<_>>()[..] {
                ["useradd", ..] => {}
                ["cd", to] => folder.push(to),
                ["systemctl", "start", "firedrilld"] | ["systemctl", "enable", "--now", "firedrilld"] => {
                    assert!(self.node.is_none(), "{heading}: the node runs already");
                    self.node = Some(Daemon::spawn(self.service()));
                }
                ["systemctl", "enable", "--now", "firedrill-backup.timer"] => {
                    let (code, said) = ended(self.unit("firedrill-backup.service"));
                    assert!(code == 0 && said.contains("passed verification"), "{said}");
                }
                ["systemctl", "stop", "firedrilld"] => {
                    if let Some(mut node) = self.node.take() {
                        node.signal("TERM");
                        assert!(node.wait().success(), "{}", node.log());
                    }
                }
                _ => failed.extend(self.shell(&command, &folder).err()),
            }
        }
        failed
    }

    fn shell(&self, command: &str, folder: &Path) -> Result<(), String> {
        let root = self.root.display().to_string();
        let is_outside =
            |word: &str| word.starts_with('/') && !word.starts_with(&root) && word != "/dev/stdin";
        assert!(
            !command.contains("systemctl") && !command.split([' ', '=']).any(is_outside),
            "{command} would touch this machine"
        );
        let mut shell = Command::new("timeout");
        shell.args(["60", "sh", "-c", command]).env_clear().envs(&self.variables).current_dir(folder);
        let output = shell.output().unwrap();
        if output.status.success() { Ok(()) } else { Err(format!("{command}: {output:?}")) }
    }

    fn service(&self) -> Command {
        self.unit("firedrilld.service")
    }

    /// What systemd would start.
    fn unit(&self, name: &str) -> Command {
        let unit = fs::read_to_string(self.root.join("etc/systemd/system").join(name)).unwrap();
        let setting =
            |name: &str| unit.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).unwrap();
        for folder in unit.lines().filter_map(|line| line.strip_prefix("StateDirectory=")) {
            fs::create_dir_all(self.root.join("var/lib").join(folder)).unwrap();
        }
        let environment = fs::read_to_string(setting("EnvironmentFile").trim_start_matches('-')).unwrap();
        let mut words = setting("ExecStart").split(' ');
        let mut command = Command::new(words.next().unwrap());
        command.args(words).current_dir(setting("WorkingDirectory"));
        command.env_clear().envs(environment.lines().filter_map(|line| line.split_once('=')));
        command
    }

    fn node(&self) -> &Daemon {
        self.node.as_ref().unwrap()
    }

    /// The outcome of a transfer to Ann.
    fn pay(&self, key: &str, minor: i64) -> Value {
        let leg = |account: &str, minor: i64| json!({"account": account, "currency": "EUR", "minor": minor});
        let body = json!({"key": key, "legs": [leg("external:bank", -minor), leg("wallet:ann", minor)]});
        self.node().post_json("/netting/transfers", &body).json()["outcome"].clone()
    }

    /// The version that runs, and what Ann has.
    fn state(&self) -> Value {
        let version = &self.node().get("/members").json()["members"][0]["facts"]["version"];
        json!([
            version,
            self.node().get("/netting/balances").json()["balances"]["wallet:ann"]["EUR"]["minor"]
        ])
    }

    /// Waits for a row above this window.
    fn seals_above(&self, window: u64) -> u64 {
        eventually("a row is sealed", || {
            self.node().get("/lease").json()["tip"].as_u64().filter(|tip| *tip > window)
        })
    }

    /// Makes a backup, and selects it for the next restore.
    fn back_up(&mut self, heading: &str) {
        self.follow(heading);

        let files = fs::read_dir(self.root.join("var/backups/firedrill")).unwrap();
        let latest = files.map(|file| file.unwrap().path().display().to_string()).max().unwrap();
        self.variables.insert("BACKUP", latest);
    }

    /// The life of a node. `migrate` is a command that does to the store what a later version would.
    fn live(&mut self, Sections { back_up, restore }: Sections, migrate: &str) {
        self.follow("Install with systemd");
        if self.is_pinned {
            self.follow("Pin the ledger");
            let mut elsewhere = self.service();
            elsewhere
                .env("FIREDRILL_STORE__URL", "sqlite:other.db")
                .env("FIREDRILL_SERVER__BIND_ADDR", "127.0.0.1:0");
            assert!(Daemon::try_spawn(elsewhere).is_err_and(|why| why.contains("store.ledger_id is")));
        }
        assert_eq!(self.pay("one", 100), "posted");
        let tip = self.seals_above(0);
        let audit = |machine: &Self| {
            machine.node().get(&format!("/audit?window={tip}")).json()["prefix_digest"].clone()
        };
        let rows = audit(self);
        assert!(rows.is_string(), "{rows}");
        // There is no backup yet, so nothing is replaced.
        self.variables.insert("BACKUP", self.here("/var/backups/firedrill/missing"));
        assert!(!self.paste(restore).is_empty());
        assert_eq!(self.state(), json!(["previous", 100]));
        self.back_up(back_up);

        // A failed copy can leave an empty file, which is a valid SQLite database.
        self.shell("truncate --size=0 var/backups/firedrill/*", &self.root).unwrap();
        assert!(!self.paste(restore).is_empty());
        assert_eq!(self.state(), json!(["previous", 100]));
        self.back_up(back_up);

        // A binary that fails `--check` is not installed.
        let download = self.root.join("clone/firedrilld");
        let working = fs::read(&download).unwrap();
        fs::write(&download, "#!/bin/sh\nexit 2\n").unwrap();
        assert!(!self.paste("Upgrade").is_empty());
        assert_eq!(self.state(), json!(["previous", 100]));
        fs::write(&download, working).unwrap();

        // Repeating the upgrade must keep the binary for the rollback.
        self.follow("Upgrade");
        self.paste("Upgrade");
        assert_eq!(self.pay("two", 20), "posted");
        assert_eq!(self.state(), json!(["current", 120]));
        self.shell(migrate, &self.root).unwrap();
        self.follow("Roll back");
        if is_previous_a_release() {
            fs::remove_dir_all(self.root.join("home")).unwrap();
        }
        let (code, said) = ended(self.service());
        assert!(code == 1 && said.contains("later version"), "{said}");
        self.follow(restore);
        assert_eq!((self.state(), audit(self)), (json!(["previous", 100]), rows.clone()));
        assert_eq!([self.pay("one", 100), self.pay("two", 20)], ["already", "posted"]);

        // A later backup is restored after a crash.
        self.follow("Upgrade");
        self.back_up(back_up);
        assert_eq!(self.pay("three", 3), "posted");
        self.node = None;
        self.follow(restore);
        assert_eq!((self.state(), audit(self)), (json!(["current", 120]), rows));
        assert_eq!([self.pay("two", 20), self.pay("three", 3)], ["already", "posted"]);
        self.seals_above(self.seals_above(0));
        assert_eq!(self.node().get("/health/netting").status, 200);

        // Only the environment file has the secret, and the URL of a PostgreSQL.
        self.node.take().unwrap().stop();
        let repair = self.here("firedrilld --config /etc/firedrill/firedrill.toml --repair");
        self.shell(&repair, &self.root).unwrap_err();
        self.shell(&format!("as-firedrill {repair}"), &self.root).unwrap();
    }
}

#[tier::needs(curl, openssl, sqlite3)]
#[test]
fn a_node_on_sqlite_is_installed_backed_up_upgraded_rolled_back_and_restored() {
    on_sqlite("operate-handbook-sqlite", true);
}

#[tier::needs(curl, openssl, pg_dump, postgres)]
#[tokio::test]
async fn a_node_on_postgresql_is_installed_backed_up_upgraded_rolled_back_and_restored() {
    on_postgresql("operate_handbook", true).await;
}

#[tier::ci]
#[tokio::test]
async fn a_ledger_with_the_default_state_folder_is_restored_by_the_same_steps() {
    on_sqlite("operate-handbook-unpinned", false);
    on_postgresql("operate_handbook_unpinned", false).await;
}

fn on_sqlite(name: &str, is_pinned: bool) {
    let mut machine = Machine::new(name, None, is_pinned);
    machine.live(
        SQLITE,
        &format!("sqlite3 -cmd '.timeout 5000' var/lib/firedrill/firedrill.db \"{LATER_MIGRATION}\""),
    );
    let replaced = fs::read_dir(machine.root.join("var/lib/firedrill/replaced")).unwrap();
    assert_eq!(
        replaced.filter(|kept| kept.as_ref().unwrap().path().join("firedrill.db").exists()).count(),
        2
    );

    machine.follow("Schedule backups");

    // The backup of a store that is gone fails, and leaves the last one alone.
    machine.node = None;
    let good = machine.variables["BACKUP"].clone();
    let last = fs::read(&good).unwrap();
    machine.shell("cd var/lib/firedrill && rm -f firedrill.db firedrill.db-wal", &machine.root).unwrap();
    assert!(!machine.paste(SQLITE.back_up).is_empty() && fs::read(&good).unwrap() == last);

    // The restores have kept the evidence of the ledger, so the node creates no empty store in its place.
    assert!(Daemon::try_spawn(machine.service()).is_err_and(|why| why.contains("has no ledger")));

    machine.variables.insert("BACKUP", good);
    machine.follow(SQLITE.restore);
    assert_eq!(machine.state(), json!(["current", 120]));

    // A replaced disk has no state directory.
    machine.node = None;
    fs::remove_dir_all(machine.root.join("var/lib/firedrill")).unwrap();
    machine.follow(SQLITE.restore);
    assert_eq!(machine.state(), json!(["current", 120]));

    // Neither the service nor a command takes a state volume that is not mounted for a first start.
    if machine.is_pinned {
        machine.node = None;
        fs::remove_dir_all(machine.root.join("var/lib/firedrill-state")).unwrap();
        let check = machine.here("as-firedrill firedrilld --config /etc/firedrill/firedrill.toml --check");
        machine.shell(&check, &machine.root).unwrap_err();
        assert!(Daemon::try_spawn(machine.service()).is_err_and(|why| why.contains("store.state_folder")));
    }
}

async fn on_postgresql(name: &str, is_pinned: bool) {
    let url = postgres(name).await;
    let (administrator, server) = user_and_host(&url);
    let (host, port) = server.rsplit_once(':').unwrap();
    let role = format!("DO $$ BEGIN CREATE ROLE {name} LOGIN; EXCEPTION WHEN duplicate_object THEN END $$");
    execute(&url, &format!("{role}; ALTER DATABASE {name} OWNER TO {name}")).await;
    let mut machine = Machine::new(name, Some(&format!("postgres://{name}@{server}/{name}")), is_pinned);
    let variables =
        [("PGHOST", host), ("PGPORT", port), ("PGUSER", administrator), ("DATABASE", name), ("OWNER", name)];
    machine.variables.extend(variables.map(|(name, value)| (name, value.to_owned())));
    machine.live(POSTGRESQL, &format!("psql {name} --command=\"{LATER_MIGRATION}\""));

    // The dump of a database without tables neither replaces the last backup nor the ledger.
    let good = machine.variables["BACKUP"].clone();
    machine.variables.insert("DATABASE", "template1".to_owned());
    machine.back_up(POSTGRESQL.back_up);
    machine.variables.insert("DATABASE", name.to_owned());
    assert!(!machine.paste(POSTGRESQL.restore).is_empty());
    assert_eq!(machine.pay("three", 3), "already");

    machine.variables.insert("BACKUP", good);
    machine.follow(POSTGRESQL.restore);
    assert_eq!(machine.state(), json!(["current", 120]));

    // Loading a backup again does not drop the database that is already loaded.
    let load = blocks(PAGE).into_iter().find(|block| block.heading == POSTGRESQL.restore).unwrap();
    machine.shell(load.text, &machine.root).unwrap();
    machine.shell(load.text, &machine.root).unwrap_err();
    machine.shell(&format!("dropdb {name}_restored"), &machine.root).unwrap();
}

#[test]
fn every_shell_block_of_the_page_is_followed() {
    let followed = [
        "Install with systemd",
        "Pin the ledger",
        "Upgrade",
        "Roll back",
        "Schedule backups",
        SQLITE.back_up,
        SQLITE.restore,
        POSTGRESQL.back_up,
        POSTGRESQL.restore,
    ];
    let others =
        blocks(PAGE).into_iter().filter(|block| block.language == "sh" && !followed.contains(&block.heading));
    // It needs a cluster; `deploy.rs` compares it with the StatefulSet.
    assert_eq!(others.map(|block| block.heading).collect::<Vec<_>>(), ["Install on Kubernetes"; 2]);
}

#[test]
fn the_commands_of_the_page_run_with_the_settings_of_the_service() {
    let unit = include_str!("../../../../deploy/systemd/firedrilld.service");
    let wrapper = include_str!("../../../../deploy/systemd/as-firedrill");
    let backup = include_str!("../../../../deploy/systemd/firedrill-backup.service");
    for name in ["User=", "Group=", "UMask=", "WorkingDirectory=", "EnvironmentFile="] {
        let setting = unit.lines().find(|line| line.starts_with(name)).unwrap();
        assert!(wrapper.contains(&format!("--property={setting} ")), "as-firedrill lacks {setting}");
        assert!(backup.lines().any(|line| line == setting), "firedrill-backup.service lacks {setting}");
    }

    for command in blocks(PAGE).iter().flat_map(|block| commands(block.text)) {
        for part in command.split("&&").map(|part| part.trim_start_matches([' ', '\\', '\n'])) {
            assert!(!part.contains("--config") || part.starts_with("as-firedrill "), "{command}");
        }
    }
}
