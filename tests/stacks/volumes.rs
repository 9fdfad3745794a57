//! Volumes that services share while they run, and read-only mounts.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use super::compose::{service, stack, volume};
use super::images::printed;
use super::situations::edited;
use super::{Stack, assert_has};

/// `a` has the volume at /x, and `b` at /deep/y. Their scripts start with the drill.
fn pair(a: &str, b: &str, more: &str) -> Stack {
    let user = |script: &str, target| {
        service(
            &format!("sleep 1.5; {script}; sleep 1000"),
            json!({ "volumes": volume(target, false), "working_dir": target }),
        )
    };
    stack(&json!({ "a": user(a, "/x"), "b": user(b, "/deep/y") }), more)
}

/// Two clients that run the Python of this machine in one volume.
fn python_pair(a: &str, b: &str) -> Stack {
    let client = |name: &str, command: &str| {
        format!(
            "[client.{name}]
image = 'image.tar'
program = 'sh /start'
files.'/start' = '''alias python='/usr/bin/python3 -S'\n{command}\n'''
mounts = {{ '/usr' = '/usr', '/lib' = '/lib', '/lib64' = '/lib64', '/test' = '.' }}
shared_volumes.'/{name}'.name = 'data'
working_dir = '/{name}'
"
        )
    };

    let clients = client("a", a) + &client("b", b);
    Stack::new(&format!("liveness.settle_within = '1h'\nservice.idle.program = 'sleep 9999'\n{clients}"))
        .with_image(&json!({}), "")
}

fn bind(source: &str, target: &str) -> Value {
    json!({ "type": "bind", "source": source, "target": target })
}

/// `a` writes a file, renames it, and runs `after`. At each of its starts, `b` prints the size of that file.
fn after_a_power_loss(after: &str, steps: &str) -> Value {
    let writer = format!(
        "test -e /began || {{ touch /began; sync; mkdir d; echo one >d/new; mv d/new d/done; {after}; }}"
    );
    let reader = "sleep 0.1; echo = $(test -e d/done && wc -c <d/done || echo nothing)";
    let mut stack = pair(&writer, reader, &format!("[config]\npower_loss = 'lost'\n{steps}"));
    stack = edited(stack, "time_limit = '5s'", "time_limit = '60s'");
    stack.run(0)
}

#[tier::needs(busybox)]
#[test]
fn a_volume_loses_unsynced_writes_only_if_every_container_loses_power() {
    let restart = |hosts: &str, at: &str| format!("[[step]]\nat = '{at}'\nrestart = {hosts}\n");
    let both = restart("['a', 'b']", "1s");
    let is_spared = |run: &Value| run["basis"].to_string().contains("kept its unsynced writes");

    let lost = after_a_power_loss("true", &both);
    assert_eq!(printed(&lost), ["0 b 4", "2 b nothing"]);
    assert!(!is_spared(&lost));

    let in_turn = after_a_power_loss("true", &(restart("'a'", "1s") + &restart("'b'", "2s")));
    assert_eq!(printed(&in_turn), ["0 b 4", "3 b 4"]);
    assert!(is_spared(&in_turn));

    let written_back = after_a_power_loss("true", &restart("['a', 'b']", "50s"));
    assert_eq!(printed(&written_back), ["0 b 4", "51 b 4"]);

    for (sync, found) in
        [("sync", "2 b 4"), ("sync d/done d", "2 b 4"), ("sync d", "2 b 0"), ("sync d/done", "2 b nothing")]
    {
        assert_eq!(printed(&after_a_power_loss(sync, &both))[1], found, "{sync}");
    }
}

#[tier::needs(busybox)]
#[test]
fn separate_gives_each_host_its_own_volume() {
    assert_eq!(
        printed(&pair("touch a", "sleep 1; touch b; echo = *", "separate = ['static']").run(0)),
        ["1 b b"]
    );
}

#[tier::needs(busybox)]
#[test]
fn the_first_image_by_dependencies_fills_a_volume_that_others_may_only_read() {
    let after = json!({ "web": { "condition": "service_started" } });
    let services = json!({
    "proxy": service("echo = $(ls /srv) $(touch /srv/new 2>&1); sleep 100", json!({ "volumes": volume("/srv", true), "depends_on": after })),
    "web": service("touch /app/made; sleep 100", json!({ "volumes": volume("/app", false) })),
    });

    assert_eq!(
        printed(&stack(&services, "").with_image(&json!({}), "mkdir srv; touch srv/welcome").run(0)),
        ["0 proxy made modules two touch: /srv/new: Read-only file system"]
    );
}

#[tier::needs(busybox)]
#[test]
fn bind_mounts_that_overlap_are_shared_except_for_what_is_mounted_inside() {
    let private = json!({ "type": "volume", "target": "/app/modules" });
    let services = json!({
    "a": service("cd /app; echo up >media/load; touch modules/own; echo = modules/*; sleep 100", json!({ "volumes": [bind("src", "/app"), private] })),
    "b": service("sleep 2.5; echo = $(cat /media/load); sleep 100", json!({ "volumes": [bind("src/media", "/media")] })),
    "c": service("sleep 3.5; echo = $(find /all -type f); sleep 100", json!({ "volumes": [bind("./src/", "/all")] })),
    });
    let stack = stack(&services, "");
    fs::create_dir_all(stack.0.join("src/media")).unwrap();

    assert_eq!(printed(&stack.run(0)), ["0 a modules/one modules/own", "1 b up", "2 c /all/media/load"]);
    assert!(!stack.0.join("src/media/load").exists());
}

/// Linux gives these results for the same mounts, made with `mount --bind`.
#[tier::needs(busybox)]
#[test]
fn each_mount_of_a_shared_directory_has_its_own_access_and_path() {
    let read_only =
        |source, target| json!({ "type": "bind", "source": source, "target": target, "read_only": true });
    let mounts = [
        bind("src", "/app"),
        read_only("src/config", "/app/config"),
        read_only("src/file", "/app/file"),
        read_only("src", "/view"),
        bind("src", "/again"),
    ];
    let script = "files='new old ../new ../file /view/new /view/config/new /again/config/new /again/file'
        echo = $(for f in $files; do touch $f 2>/dev/null && echo $f; done)
        echo = $(ln /view/file /app/link 2>&1)
        echo = $(cd -P /view/config/..; pwd -P) $(grep ' ro,' /proc/mounts | cut -d ' ' -f 2)
        sleep 100";
    let services = json!({
        "a": service(script, json!({ "volumes": mounts, "working_dir": "/app/config" })),
        "b": service("sleep 100", json!({ "volumes": [bind("src", "/app")] })),
    });
    let stack = stack(&services, "[[step]]\nat = '1s'\nrestart = 'a'");
    fs::create_dir_all(stack.0.join("src/config")).unwrap();

    let run = stack.with("src/file", "").with("src/config/old", "").run(0);
    let each_boot = [
        "../new /again/config/new /again/file",
        "ln: /app/link: Invalid cross-device link",
        "/view /app/config /app/file /view",
    ];
    assert_eq!(
        printed(&run),
        [0, 1].map(|second| each_boot.map(|line| format!("{second} a {line}"))).concat()
    );
}

#[tier::needs(busybox)]
#[test]
fn a_part_of_a_named_volume_is_read_only_if_it_is_mounted() {
    let with_client = |mount: &str| {
        let client = format!(
            "[client.c]
image = 'image.tar'
program = 'sh -c \"touch /v/new && echo = $(touch /v/modules/new 2>&1)\"'
read_only_paths = ['/v/modules']
shared_volumes.'/v'.name = 'static'
{mount}"
        );
        stack(&json!({ "web": service("sleep 100", json!({ "volumes": volume("/app", false) })) }), &client)
    };

    let run = with_client("shared_volumes.'/v/modules' = { name = 'static', subpath = 'modules' }").run(0);
    assert_eq!(printed(&run), ["0 c touch: /v/modules/new: Read-only file system"]);
    with_client("").assert_refused("run stack.toml", "only a part of the shared volume at /v");
}

#[tier::needs(busybox)]
#[test]
fn a_check_does_not_pass_on_a_directory_that_was_misspelt() {
    let from_client = |mount: &str| {
        let mounts = json!([volume("/named", false)[0], bind("absent", "/bound")]);
        let script = "mkdir /named/out /bound/out; touch /named/out/bad /bound/out/bad; sleep 100";
        let client = format!(
            "[client.c]
image = 'image.tar'
program = 'sleep 1'
shared_volumes.'/v' = {{ {mount} }}
[[check]]
name = 'clean'
after_recovery = 'test ! -e /v/bad'"
        );
        stack(&json!({ "web": service(script, json!({ "volumes": mounts })) }), &client)
    };

    for correct in ["name = 'static', subpath = 'out'", "source = 'absent/out'"] {
        assert_has(&from_client(correct).run(1)["violation"], "clean");
    }
    for missing in ["name = 'static', subpath = 'uot'", "source = 'absent/uot'"] {
        from_client(missing).assert_refused("run stack.toml", "c cannot mount /v: ");
        from_client(missing).assert_refused("run stack.toml", "[client.c] ·");
    }
    for unrelated in ["source = '/no/such/directory'", "source = 'root'"] {
        from_client(unrelated).assert_refused("run stack.toml", "nothing else shares the directory");
    }
    from_client("name = 'static', subpath = 'new', create = true").run(0);
}

#[tier::needs(busybox)]
#[test]
fn a_mount_inside_one_mount_of_a_directory_is_not_in_the_others() {
    let script =
        "mkdir -p /c/in; touch /a/in/a /a/only/a /b/in/b /c/in/c; echo = $(find /a /b /c -type f); sleep 100";
    let mounts = ["/a", "/b", "/c"].map(|target| volume(target, false)[0].clone());
    let services =
        json!({ "a": service(script, json!({ "volumes": mounts, "tmpfs": ["/a/in", "/a/only", "/b/in"] })) });

    let run = stack(&services, "[[step]]\nat = '1s'\nrestart = 'a'").run(0);
    assert_eq!(printed(&run), [0, 1].map(|second| format!("{second} a /a/in/a /a/only/a /b/in/b /c/in/c")));
}

#[tier::needs(busybox)]
#[test]
fn each_start_creates_a_working_directory_that_was_removed() {
    let job = |top: &str| {
        service(
            &format!("touch file; echo = $(pwd -P); cd /; rm -r {top}/job; sync; sleep 100"),
            json!({ "volumes": volume("/v", false), "tmpfs": ["/t"], "working_dir": format!("{top}/job/in") }),
        )
    };
    let services = json!({ "a": job("/app"), "b": job("/v"), "c": job("/t") });

    let run = stack(&services, "[[step]]\nat = '1s'\nrestart = ['a', 'b', 'c']").run(0);
    assert_eq!(printed(&run)[3..], ["1 a /app/job/in", "1 b /v/job/in", "1 c /t/job/in"]);
}

#[tier::needs(busybox)]
#[test]
fn a_missing_subpath_of_compose_is_refused_unless_no_service_can_create_it() {
    let mut part = volume("/v", false);
    part[0]["volume"] = json!({ "subpath": "out" });
    let of_part = service("sleep 100", json!({ "volumes": part }));
    let of_whole = service("sleep 100", json!({ "volumes": volume("/v", false) }));

    stack(&json!({ "a": of_whole, "b": of_part }), "")
        .assert_refused("run stack.toml", "b cannot mount /v: out in the volume `static` does not exist");
    assert_has(
        &stack(&json!({ "a": of_part, "b": of_part }), "").run(0)["basis"],
        "no service can create the subpath out",
    );
}

#[tier::needs(busybox)]
#[test]
fn mounts_that_are_copies_or_match_nothing_get_a_warning() {
    let with_mounts = |mounts: Value| service("sleep 100", json!({ "volumes": mounts }));
    let services = json!({
        "a": with_mounts(json!([bind("root/etc", "/v")])),
        "b": with_mounts(json!([bind("root/etc", "/v")])),
        "twice": with_mounts(json!([bind("root/run", "/one"), bind("root/run", "/two")])),
        "nested": with_mounts(json!([bind("root/app", "/v"), bind("root/app/modules", "/v/modules")])),
    });
    let client = "[client.c]
image = 'image.tar'
program = 'sleep 1'
mounts = { '/copy' = 'root/etc', '/fine' = 'root/bin' }
read_only_paths = ['/fine', '/cpy']";

    let basis = &stack(&services, client).run(0)["basis"];
    for warning in ["/copy of `c` is a copy", "of `c` has /cpy", "/one and /two of `twice` overlap"] {
        assert_has(basis, warning);
    }
    assert!(!["/fine", "`nested`"].iter().any(|harmless| basis.to_string().contains(harmless)), "{basis}");
}

#[tier::needs(busybox)]
#[test]
fn a_database_inside_a_mounted_checkout_keeps_its_own_disk() {
    let mut db = service(
        "sleep 1.5; echo = has $(cat /data/row); echo row >/data/row; sleep 100",
        json!({ "volumes": [bind("./db", "/data")] }),
    );
    db["image"] = "redis".into();
    let services =
        json!({ "db": db, "web": service("sleep 100", json!({ "volumes": [bind(".", "/app")] })) });
    let run = stack(
        &services,
        "[service.db]\nimage = 'image.tar'\ndependency = true\n[[step]]\nat = '1s'\nrestart = 'db'",
    )
    .run(0);

    assert_eq!(printed(&run), ["0 db has", "2 db has"]);
    assert_has(&run["basis"], "/data of `db` is on its own disk");
}

#[tier::needs(busybox)]
#[test]
fn a_read_only_container_writes_only_to_its_mounts() {
    let script = "echo = $(for d in / /app /run /dev /dev/shm /x; do touch $d/f 2>/dev/null && echo $d; done) $(chmod 0 /app/two 2>&1); sleep 100";
    let services = json!({ "a": service(script, json!({ "read_only": true, "tmpfs": ["/run"], "volumes": volume("/x", false) })) });

    let run = stack(&services, "[[step]]\nat = '1s'\nrestart = 'a'").run(0);
    assert_eq!(
        printed(&run),
        [0, 1]
            .map(|second| format!("{second} a /run /dev /dev/shm /x chmod: /app/two: Read-only file system"))
    );
    assert_eq!(
        printed(&stack(&services, "ignore = ['a.read_only']").run(0)),
        ["0 a / /app /run /dev /dev/shm /x"]
    );
}

#[tier::needs(busybox)]
#[test]
fn a_fifo_between_two_containers_has_no_verdict() {
    pair("mkfifo pipe; cat pipe", "sleep 1; echo >pipe", "")
        .assert_refused("run stack.toml", "shares the FIFO pipe with a");
    pair("mkfifo pipe; cat pipe & echo >pipe", "true", "").run(0);
}

#[tier::needs(busybox, python)]
#[test]
fn a_unix_socket_between_two_containers_has_no_verdict() {
    let start = "python -c 'import _socket, time; s = _socket.socket(1)";
    python_pair(
        &format!("{start}; s.bind(\"sock\"); s.listen(); time.sleep(2)'"),
        &format!("sleep 1; {start}; s.connect(\"sock\")'"),
    )
    .assert_refused("run stack.toml", "shares the Unix socket sock with a");
}

#[tier::needs(busybox, python)]
#[test]
fn a_lock_blocks_another_container_until_its_holder_unlocks_or_dies() {
    let lock = "python -c 'import fcntl, time; f = open(\"lock\", \"w\"); fcntl.flock(f, 2); print(\"= locked\"); time.sleep(3)'";
    let stack = python_pair(lock, &format!("sleep 1; {lock}"));
    assert_eq!(printed(&stack.run(0)), ["0 a locked", "3 b locked"]);

    let killed = stack.read("stack.toml") + "[[step]]\nat = '2s'\nkill = 'a'\nfor = '2s'";
    assert_eq!(
        printed(&stack.with("stack.toml", &killed).run(0)),
        ["0 a locked", "2 b locked", "5 a locked"]
    );
}

#[tier::needs(busybox, python)]
#[test]
fn record_locks_of_two_containers_detect_their_deadlock() {
    let cross = |own: u8| {
        format!(
            "python -c 'import fcntl, time; f = open(\"lock\", \"w\"); fcntl.lockf(f, 2, 1, {own}); time.sleep(1 + {own}); \
             fcntl.lockf(f, 2, 1, 1 - {own})'; echo = $?"
        )
    };

    let mut ends = printed(&python_pair(&cross(0), &cross(1)).run(0));
    ends.sort();
    assert_eq!(ends, ["2 a 0", "2 b 1"]);
}

#[tier::needs(busybox, python)]
#[test]
fn inotify_reports_what_another_container_does() {
    let watch = "python -c 'import ctypes, os; c = ctypes.CDLL(None); fd = c.inotify_init(); c.inotify_add_watch(fd, b\".\", 0x80); \
                 print(\"=\", os.read(fd, 99)[16:20].decode())'";

    assert_eq!(printed(&python_pair(watch, "touch new; sleep 2; mv new done; sleep 2").run(0)), ["2 a done"]);
}

#[tier::ci]
#[test]
fn seeded_operations_of_two_services_agree_with_two_native_processes() {
    let first = std::env::var("FIREDRILL_TEST_FIRST_SEED").ok().map(|seed| seed.parse::<u64>().unwrap());
    let seeds = first.map_or("0 10".to_owned(), |first| format!("{first} {}", first + 300));
    let stack = python_pair(
        &format!("sleep 1; python /test/operations.py compare {seeds}"),
        "python /test/operations.py serve",
    )
    .with("operations.py", include_str!("volume_operations.py"));

    let mut native = Command::new("/usr/bin/python3");
    native.args(["operations.py", "record"]).args(seeds.split(' ')).current_dir(&stack.0);
    let expected = String::from_utf8(native.output().unwrap().stdout).unwrap();
    assert!(expected.contains("EAGAIN"), "no locks conflict: {expected}");

    assert_has(&stack.with("expected", &expected).run(0)["timeline"], "= agreed");
}

#[tier::needs(busybox)]
#[test]
fn a_check_sees_the_volume_from_a_client_or_from_a_finished_job() {
    let check = "[[check]]\nname = 'clean'\nafter_recovery = 'test ! -e /v/bad'";
    let web = |volumes: Value| service("sleep 2; touch /v/bad; sleep 100", json!({ "volumes": volumes }));
    let from_client = |volumes, mount: &str| {
        stack(
            &json!({ "web": web(volumes) }),
            &format!(
                "[client.c]\nimage = 'image.tar'\nprogram = 'sleep 1'\nshared_volumes.'/v'.{mount}\n{check}"
            ),
        )
    };

    assert_has(&from_client(volume("/v", false), "name = 'static'").run(1)["violation"], "clean");
    assert_has(&from_client(json!([bind(".", "/v")]), "source = '.'").run(1)["violation"], "clean");
    from_client(volume("/v", false), "name = 'statik'")
        .assert_refused("run stack.toml", "nothing else mounts");

    let mut services = json!({ "job": service("true", json!({ "volumes": volume("/v", false) })), "web": web(volume("/v", false)) });
    services["web"]["depends_on"] = json!({ "job": { "condition": "service_completed_successfully" } });
    assert_has(&stack(&services, check).run(1)["violation"], "clean");
}

#[tier::needs(busybox)]
#[test]
fn a_job_that_nothing_awaits_runs_beside_the_users_of_its_volume() {
    let job = "until test -e up; do sleep 1; done; echo = done; exit";

    assert_eq!(printed(&pair(job, "touch up", "[service.a]\nends = true").run(0)), ["0 a done"]);
}

#[tier::needs(busybox)]
#[test]
fn a_subpath_is_resolved_when_its_container_starts() {
    let mut part = volume("/app/config", true);
    part[0]["volume"] = json!({ "subpath": "made" });
    let services = json!({
    "a": service("echo = generated >/v/made; sleep 100", json!({ "volumes": volume("/v", false) })),
    "b": service("cat /app/config; sleep 100", json!({ "volumes": part, "depends_on": { "a": { "condition": "service_started" } } })),
    });

    assert_eq!(printed(&stack(&services, "").run(0)), ["0 b generated"]);
}
