//! Services from images. Each test packs one around a static BusyBox, in the format of `docker save`.

use std::process::Command;

use serde_json::{Value, json};

use super::{Stack, assert_has, lines};

const LAYER: &str = r#"
    rm -rf root; mkdir -p root/bin root/etc root/app/modules root/var root/run; cd root
    cp /bin/busybox bin
    for name in sh cat sleep; do ln -s busybox bin/$name; done
    printf 'root:x:0:0::/root:\napp:x:70:71::/srv:\n' >etc/passwd
    printf 'app:x:71:\nstaff:x:50:other,app\n' >etc/group
    echo packed >app/modules/one; ln app/modules/one app/two; touch -d @1234567 app/two
    ln -s /run var/run
    chmod -R u=rwX,go=rX .
    eval "$0"
    tar -cf ../layer.tar --owner 0 --group 0 *; sha256sum ../layer.tar"#;

impl Stack {
    fn shell(&self, script: &str, argument: &str) -> String {
        let output =
            Command::new("sh").args(["-ec", script, argument]).current_dir(&self.0).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Writes `image.tar`. `edit` is a shell command that runs in its root.
    pub(super) fn with_image(self, config: &Value, edit: &str) -> Self {
        let layer = format!("sha256:{}", &self.shell(LAYER, edit)[..64]);
        let config = json!({ "architecture": "amd64", "os": "linux", "config": config, "rootfs": { "type": "layers", "diff_ids": [layer] } });
        let manifest =
            json!([{ "Config": "config.json", "RepoTags": ["test:latest"], "Layers": ["layer.tar"] }]);

        let stack =
            self.with("config.json", &config.to_string()).with("manifest.json", &manifest.to_string());
        stack.shell("tar -cf image.tar manifest.json config.json layer.tar", "");
        stack
    }

    #[track_caller]
    pub(super) fn assert_refused(&self, command: &str, part: &str) {
        let (code, out, err) = self.call(command);
        let said = format!("{out}{err}").replace('│', " ").split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(code == 2 && said.contains(part), "{code}: {out}{err}");
    }
}

/// A service `box` whose program is a script, and further keys.
fn script(text: &str, more: &str) -> Stack {
    Stack::new(&format!(
        "[service.box]\nimage = 'image.tar'\nprogram = 'sh -e /start'\nfiles.'/start' = '''{text}\n'''\n{more}"
    ))
}

/// The lines that begin with `=`, each as `SECOND HOST TEXT`.
pub(super) fn printed(run: &Value) -> Vec<String> {
    lines(run, "= ").iter().map(|line| line.replace("= ", "")).collect()
}

#[tier::needs(busybox)]
#[test]
fn an_image_gives_its_command_environment_user_and_directory() {
    let config = json!({
        "Entrypoint": ["sh", "-c", "echo = $0 $$ $PPID $(id -u) $(id -G) $PWD $HOME $A $(hostname)"],
        "Cmd": ["{node}"], "Env": ["A=image"], "User": "app", "WorkingDir": "/app",
    });
    let overrides =
        "program = '{node}'\nuser = '5:staff'\nworking_dir = '/new'\nenv.A = 'own'\nhostname = 'h'";
    let services =
        [("a", ""), ("b", overrides), ("c", "entrypoint = 'sh -c \"echo = $0 $PPID\"'\ninit = true")];
    let services =
        services.map(|(name, keys)| format!("[service.{name}]\nimage = 'image.tar'\nends = true\n{keys}\n"));

    let mut printed = printed(&Stack::new(&services.concat()).with_image(&config, "").run(0));
    printed.sort();
    assert_eq!(
        printed,
        ["0 a {node} 1 0 70 71 50 /app /srv image a", "0 b b 1 0 5 50 /new / own h", "0 c sh 1"]
    );
}

#[tier::needs(busybox)]
#[test]
fn only_the_image_and_the_mounts_are_there_and_writes_stay_inside() {
    let text = "echo = $(ls /); test ! -e /drill -a ! -e /_cwd
        stat -c '= %h %Y %u' /app/two; echo changed >/app/two; echo = $(cat /app/modules/one)
        echo = $(cat /src/outside) $(ls /src/..); echo overwritten >/src/outside";
    let stack =
        script(text, "ends = true\nmounts.'/src' = '.'").with("outside", "real").with_image(&json!({}), "");

    let root = "app bin dev etc proc run src start sys var";
    let expected =
        [root, "2 1234567 0", "changed", &format!("real {root}")].map(|line| format!("0 box {line}"));
    assert_eq!(printed(&stack.run(0)), expected);
    assert_eq!(stack.read("outside"), "real");
}

#[tier::needs(busybox)]
#[test]
fn a_restart_empties_tmpfs_and_keeps_the_rest() {
    let text = "echo = $(ls /run /data); touch /run/lost /data/kept; sync; exec sleep 100";
    let keys = "tmpfs = ['/var/run']\nrestart = 'always'\n[[step]]\nat = '1s'\ncrash = 'box'\n[[step]]\nat = '3s'\nrestart = 'box'";
    let run = script(text, keys).with_image(&json!({ "Volumes": { "/data": {} } }), "").run(0);
    assert_eq!(printed(&run), ["0 box /data: /run:", "2 box /data: kept /run:", "3 box /data: kept /run:"]);
}

#[tier::needs(busybox)]
#[test]
fn the_first_process_adopts_orphans_and_gets_only_signals_that_it_handles() {
    let text = "trap 'echo = stopped; exit' USR1; kill -TERM 1; kill -KILL 1; kill -STOP 1
        (sh -c 'sleep 0.1; echo = $(grep PPid /proc/$$/status) >/proc/1/fd/1' >/dev/null &)
        sleep 100 & wait";
    let steps = "[[step]]\nat = '2s'\nstop = 'box'\n[[step]]\nat = '3s'\nrestart = 'box'";
    let run = script(text, steps).with_image(&json!({ "StopSignal": "SIGUSR1" }), "").run(0);
    assert_eq!(printed(&run), ["0 box PPid: 1", "2 box stopped", "3 box PPid: 1"]);

    let daemon = script("sleep 100 &", "").with_image(&json!({}), "");
    assert_has(&daemon.run(3)["violation"], "box exits with code 0");
}

#[tier::needs(busybox)]
#[test]
fn a_hang_suspends_the_first_process_too() {
    // The shell waits in `read`, because a stopped child would also hold it up.
    let text = "mkfifo /idle; exec 3<>/idle; while :; do read -t 1 <&3 || echo = works; done";
    let run = script(text, "[[step]]\nat = '2500ms'\nhang = 'box'").with_image(&json!({}), "").run(0);
    assert_eq!(printed(&run), ["0 box works", "1 box works", "2 box works"]);
}

#[tier::needs(busybox)]
#[test]
fn root_has_the_capabilities_of_docker() {
    let text =
        "echo = $(grep CapEff /proc/self/status) $(chown 5 /app && echo chown) $(hostname x && echo admin)";
    for (keys, expected) in
        [("", "a80425fb chown"), ("cap_drop = ['ALL']\ncap_add = ['sys_admin']", "00200000 admin")]
    {
        let run = script(text, &format!("ends = true\n{keys}")).with_image(&json!({}), "").run(0);
        assert_eq!(printed(&run), [format!("0 box CapEff: 00000000{expected}")]);
    }
}

#[tier::needs(busybox)]
#[test]
fn the_name_server_knows_the_names_of_the_drill_and_denies_others() {
    let text = "ask() { echo = $(nslookup $1 2>&1 | grep -o 'Address: 10.*\\|NXDOMAIN\\|refused\\| box$' | head -1); }
        ask BOX.; ask db.internal; ask $(hostname -i); ask nobody; sleep 3.5; ask box; exec sleep 100";
    let keys = "aliases = ['db.internal']\n[[step]]\nat = '2s'\ndns_failure = 'box'\nfor = '2s'";
    let run = script(text, keys).with_image(&json!({}), "").run(0);
    assert_eq!(
        printed(&run)[..4],
        ["0 box Address: 10.0.0.1", "0 box Address: 10.0.0.1", "0 box box", "0 box NXDOMAIN"]
    );
    assert!(printed(&run)[4..].iter().all(|line| line.ends_with("refused")), "{run}");
}

#[tier::needs(busybox)]
#[test]
fn a_health_check_keeps_its_interval_and_needs_no_shell() {
    let config = json!({ "Cmd": ["sleep", "1000"], "Healthcheck": { "Test": ["CMD", "cat", "/etc/passwd"], "Interval": 70_000_000_000_u64 } });
    let stack = |keys: &str, check: &str| {
        let text = format!(
            "[service.box]\nimage = 'image.tar'\n{keys}\n[[check]]\nname = 'it'\nafter_recovery = '{check}'"
        );
        Stack::new(&text).with_image(&config, "rm bin/sh")
    };

    // The recovery does not wait for the interval, which is longer than its limit.
    for (keys, took) in [
        ("[[step]]\nat = '4s'\nrestart = 'box'", "took 71."),
        ("health_check.start_period = '1min'", "took 6."),
    ] {
        assert_has(&stack(keys, "cat /app/two").run(0)["timeline"], took);
    }
    assert_eq!(
        stack("", "cat /app/two").call("look stack.toml --at 1s --on box -- cat /app/two").1,
        "packed\n"
    );
    stack("", "cat /app/two && cat /none").assert_refused("run stack.toml", "Without a shell");
}

#[tier::needs(busybox)]
#[test]
fn what_a_container_cannot_have_is_refused() {
    for (keys, message) in [
        ("user = 'nobody'", "/etc/passwd of the image has no `nobody`"),
        ("stop_signal = 'SIGNONE'", "is no signal"),
        ("cap_add = ['MAGIC']", "is no capability"),
        ("mounts.data = '.'", "nothing can be mounted at \"data\""),
        ("mounts.'/data' = 'none'", "none cannot be mounted"),
        ("root = true", "`root` does not go with `image`"),
        ("entrypoint = 'none'", "none cannot be loaded"),
        (
            "[[step]]\nat = '1s'\nrestart = { target = 'box', config.tmpfs = ['/x'] }",
            "another image or other mounts",
        ),
        ("[client.other]\nuser = 'app'", "`user` is a setting of a container"),
    ] {
        script("sleep 100", keys).with_image(&json!({}), "").assert_refused("run stack.toml", message);
    }
}

#[tier::needs(busybox)]
#[test]
fn an_artifact_keeps_its_image_and_a_finding_follows_the_name() {
    let stack = script("test ! -e /started || test -e /fixed; >/started; busybox sync; sleep 999", "")
        .with_image(&json!({}), "");
    assert_eq!(
        stack.call("fuzz stack.toml --faults kill --fail-fast --seeds 1..9 --shrink-for 0s --keep found").0,
        1
    );
    assert_eq!(stack.call("run found").0, 1);

    let stack = stack.with_image(&json!({}), "touch fixed");
    assert_eq!(stack.call("run found").0, 0);

    stack.shell("rm image.tar", "");
    let (code, out, err) = stack.call("replay found");
    assert!(code == 0 && out.contains("image.tar as recorded") && !out.contains("differs"), "{out}{err}");
}
