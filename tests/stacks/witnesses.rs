//! A cell is survived only if something would have noticed a failure, and fails only for its own fault.

use serde_json::{Value, json};

use super::situations::{cells, edited};
use super::{IDLE, Stack, assert_has, lines};

const PYTHON: &str = "/usr/bin/python3 -S witnesses.py";

/// How the services of a shop are arranged. Each has a `store`.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Layout {
    Direct,
    BehindApp,
    /// The client uses the store only for a moment, and then goes on with another.
    Early,
    /// A worker copies the orders from a queue to the store.
    Queue,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Check {
    Sound,
    /// It runs, and looks at nothing.
    Empty,
    Absent,
}

#[derive(Debug, Clone, Copy)]
struct Shop {
    layout: Layout,
    check: Check,
    /// An option of `witnesses.py` for all programs.
    protocol: &'static str,
    /// A service, and the option that plants a bug in it.
    bug: Option<(&'static str, &'static str)>,
}

const SHOP: Shop = Shop { layout: Layout::Direct, check: Check::Sound, protocol: "lines", bug: None };

impl Shop {
    fn command(self, role: &str) -> String {
        format!("{PYTHON} {role} {}", self.protocol)
    }

    fn service(self, name: &str, role: &str) -> String {
        let bug = self.bug.filter(|(service, _)| *service == name).map_or("", |(_, bug)| bug);
        let ready =
            if role.starts_with("worker") { "depends_on = ['queue']\n" } else { "ready.port = 8000\n" };
        format!("[service.{name}]\nprogram = '{} {bug}'\nrestart = 'always'\n{ready}", self.command(role))
    }

    fn stack(self) -> Stack {
        let (others, load, audit) = match self.layout {
            Layout::Direct => (String::new(), self.command("load to=store"), "audit to=store"),
            Layout::BehindApp => {
                (self.service("app", "app to=store"), self.command("load to=app"), "audit to=app")
            }
            Layout::Early => {
                let both =
                    format!("{}; {}", self.command("load to=store count=30"), self.command("load to=other"));
                (self.service("other", "store"), format!("sh -c \"{both}\""), "audit to=store")
            }
            Layout::Queue => {
                let others =
                    self.service("queue", "store") + &self.service("worker", "worker from=queue to=store");
                (others, self.command("load to=queue"), "audit of=queue to=store later")
            }
        };
        let check = match self.check {
            Check::Sound => {
                format!("[[check]]\nname = 'orders count once'\nafter_recovery = '{}'\n", self.command(audit))
            }
            Check::Empty => "[[check]]\nname = 'all is well'\nafter_recovery = 'true'\n".to_owned(),
            Check::Absent => String::new(),
        };

        let store = self.service("store", "store");
        Stack::new(&format!(
            "liveness.settle_within = '10s'\n{others}{store}[client.buyer]\nprogram = '{load}'\n{check}"
        ))
        .with("witnesses.py", include_str!("witnesses.py"))
    }
}

/// Plays so many rounds with these faults of one service.
fn campaign(stack: Stack, target: &str, faults: &str, seeds: &str) -> (i32, Value) {
    let text = format!("{}\n[fuzz]\ntargets = ['{target}']\n", stack.read("stack.toml"));
    let stack = stack.with("stack.toml", &text);

    let (code, out, err) = stack
        .call(&format!("fuzz stack.toml --faults {faults} --seeds {seeds} --shrink-for 0s --format json"));
    (code, serde_json::from_str(&out).unwrap_or_else(|_| panic!("{out}{err}")))
}

/// A round of power losses of one service.
fn power_losses(stack: Stack, target: &str) -> (i32, Value) {
    campaign(stack, target, "kill", "0..2")
}

fn controls(report: &Value) -> Vec<String> {
    let all = report["survival"]["controls"].as_array().map_or(&[][..], Vec::as_slice);
    all.iter()
        .map(|it| format!("{} {} {}", it["service"], it["harm"], it["noticed"]).replace('"', ""))
        .collect()
}

#[tier::ci]
#[test]
fn a_cell_is_judged_only_if_a_check_notices_the_loss_of_its_data() {
    let behind_app = Shop { layout: Layout::BehindApp, ..SHOP };
    let (code, sound) = power_losses(behind_app.stack(), "app");
    assert_eq!((code, cells(&sound, "survived")), (0, vec!["app power loss".to_owned()]));
    assert_eq!(controls(&sound), ["store data_loss true"]);

    let empty = Shop { check: Check::Empty, ..behind_app };
    let (code, unjudged) = power_losses(empty.stack(), "app");
    assert_eq!((code, cells(&unjudged, "not_judged")), (4, vec!["app power loss".to_owned()]));
    assert_eq!(unjudged["survival"]["mixed"]["survived"], 0);

    let cache = edited(empty.stack(), "[service.store]", "[service.store]\ndisposable = true");
    let (_, declared) = power_losses(cache, "app");
    assert_eq!(cells(&declared, "survived"), ["app power loss"]);
    assert!(controls(&declared).is_empty());
    assert_eq!(declared["survival"]["disposable"], json!(["store"]));
}

#[tier::nightly]
#[test]
fn a_check_has_to_notice_lost_orders_and_not_only_a_lost_account() {
    let noticed = |client: &str, check: &str| {
        let stack = edited(SHOP.stack(), "py load", &format!("py {client}"));
        let stack = edited(stack, "py audit", &format!("py {check}"));
        let stack = edited(stack, "[service.store]", "[service.store]\ndependency = true");
        controls(&campaign(stack, "store", "kill", "0..1").1)
    };

    assert_eq!(noticed("sign_up_and_load", "new_order"), ["store data_loss false"]);
    assert_eq!(noticed("write_once", "audit"), ["store data_loss true"]);
}

#[tier::nightly]
#[test]
fn a_file_can_require_that_its_cells_are_judged() {
    let stack = edited(
        Shop { check: Check::Absent, ..SHOP }.stack(),
        "liveness.",
        "fuzz.require_judged = true\nliveness.",
    );
    let (code, text, _) = stack.call("fuzz stack.toml --faults kill --seeds 0..2");
    let words = Value::from(text.split_whitespace().collect::<Vec<_>>().join(" "));

    assert_eq!(code, 4, "{text}");
    assert_has(&words, "no check noticed the control in which store lost its data; add a [[check]]");
    assert_has(&words, "1 situation could not be judged");
    assert!(!stack.0.join("findings").exists(), "a control gives no finding");

    let sound = edited(SHOP.stack(), "liveness.", "fuzz.require_judged = true\nliveness.");
    sound.json("fuzz stack.toml --faults kill --seeds 0..2", 0);
    sound.json("fuzz stack.toml --faults kill,stop --seeds 0..1", 4);
}

#[tier::nightly]
#[test]
fn the_cells_of_a_queue_need_a_check_that_notices_its_backlog_and_its_worker() {
    let queue = Shop { layout: Layout::Queue, ..SHOP };
    let (_, sound) = power_losses(queue.stack(), "queue");
    assert_eq!(controls(&sound), ["queue data_loss true", "worker hang true"]);

    let unchecked = edited(
        Shop { check: Check::Empty, ..queue }.stack(),
        "liveness.",
        "config.disposable = true\nliveness.",
    );
    let (_, report) = power_losses(unchecked, "queue");
    assert_eq!(controls(&report), ["worker hang false"]);
    assert_eq!(cells(&report, "not_judged"), ["queue power loss"]);
}

#[tier::ci]
#[test]
fn an_app_that_replies_but_no_longer_calls_its_store_has_not_survived() {
    // The check goes past the app, and the errors of the app are replies like any other in this protocol.
    let deploys = |bug| {
        let stack = edited(
            Shop { layout: Layout::BehindApp, bug, ..SHOP }.stack(),
            "audit to=app",
            "audit of=app to=store",
        );
        campaign(stack, "store", "stop", "0..2").1
    };
    assert_eq!(cells(&deploys(None), "survived"), ["store deploy"]);
    assert_eq!(cells(&deploys(Some(("app", "gives-up"))), "not_judged"), ["store deploy"]);
}

#[tier::ci]
#[test]
fn faults_aim_at_a_service_whose_work_ends_early() {
    let shop = Shop { layout: Layout::Early, bug: Some(("store", "twice")), ..SHOP };
    let (_, report) = campaign(shop.stack(), "store", "reset,cut", "0..7");
    assert!(cells(&report, "failed").contains(&"store lost reply".to_owned()), "{}", report["survival"]);
}

#[tier::ci]
#[test]
fn a_failure_goes_to_the_cell_of_the_fault_that_it_needs() {
    let failed_cells = |check: &str| {
        let writer = "sh -c 'echo >>starts; sync; while sleep 0.1; do date >>log; sync log || true; done'";
        let stack = Stack::new(&format!(
            "service.db.program = \"{writer}\"\ncheck = [{{ name = 'sound', after_recovery = '{check}' }}]"
        ));
        let (code, report) = campaign(stack, "db", "power,fail_sync", "0..5");
        assert_eq!(code, 1);

        let all = report["survival"]["cells"].as_array().unwrap();
        let failed = all.iter().filter(|cell| cell["failed"] != 0);
        failed.map(|cell| json!([cell["situation"], cell["failed"]])).collect::<Vec<_>>()
    };

    // The drill of the failed syncs has power losses too.
    assert_eq!(failed_cells("test $(wc -l <starts) = 1"), [json!(["power loss", 2])]);
    assert!(failed_cells("false").is_empty());
}

#[tier::nightly]
#[test]
fn a_shared_volume_loses_power_with_all_its_hosts_or_its_cell_is_not_judged() {
    let sharing = |bug, backup_faults: &str| {
        let volume = "image = 'image.tar'\nshared_volumes.'/data'.name = 'data'\n";
        let python = "mounts = { '/usr' = '/usr', '/lib' = '/lib', '/lib64' = '/lib64', '/test' = '.' }\nworking_dir = '/test'\n";
        let backup =
            format!("[service.backup]\n{IDLE}\n{volume}{backup_faults}\n[service.store]\n{volume}{python}");

        let stack = edited(Shop { bug, ..SHOP }.stack(), "[service.store]\n", &backup);
        let stack = edited(stack, "py store", "py store in=/data").with_image(&json!({}), "");
        stack.json(
            "fuzz stack.toml --faults kill --seeds 0..5 --shrink-for 0s",
            i32::from(bug.is_some() && backup_faults.is_empty()),
        )
    };
    let is_store = |report: &Value, result| cells(report, result).contains(&"store power loss".to_owned());

    let no_sync = Some(("store", "no-sync"));
    assert!(is_store(&sharing(None, ""), "survived"));
    assert!(is_store(&sharing(no_sync, ""), "failed"));

    let spared = sharing(no_sync, "faults = []");
    assert!(is_store(&spared, "not_judged"));
    assert_has(&spared["survival"], "\"spared_sharer\":\"backup\"");
}

#[tier::ci]
#[test]
fn the_files_of_a_corpus_displace_no_cell() {
    let stack = Stack::new(&format!("service.db = {{ {IDLE} }}")).judging_nothing();
    let fuzz = "fuzz stack.toml --faults stop,pause,kill --corpus corpus --seeds 0..7";
    assert_eq!(stack.json(fuzz, 0)["survival"]["round"], 7);

    let again = stack.json(fuzz, 0);
    assert!(again["corpora"][0]["files"].as_u64() > Some(0));
    assert_eq!(cells(&again, "inconclusive"), ["db deploy", "db power loss", "db long pause"]);
}

#[tier::ci]
#[test]
fn a_finding_is_stale_once_its_check_is_deleted() {
    let check = "check = [{ name = 'one start', after_recovery = 'test $(wc -l <starts) = 1' }]";
    let stack =
        Stack::new(&format!("service.db.program = \"sh -c 'echo >>starts; exec sleep 1000'\"\n{check}"));
    let report = stack.json("fuzz stack.toml --faults stop --seeds 0..2 --fail-fast", 1);

    let run = format!("run findings/{}.toml", report["failures"][0]["found"]["name"].as_str().unwrap());
    stack.json(&run, 1);
    assert_eq!(edited(stack, check, "").json(&run, 4)["verdict_label"], "STALE");
}

#[test]
fn a_program_that_hangs_stays_ready_until_it_is_restarted() {
    let stack = Stack::new(
        "service.db = { program = \"sh -c 'while sleep 1; do echo works; done'\", ready.run = 'test ! -e hung' }
step = [{ at = '1500ms', hang = 'db' }, { at = '2s', run = { on = 'db', command = 'touch hung; echo runs' } }]",
    );
    let run = stack.run(0);
    assert!(lines(&run, "works").last().unwrap().as_str() < "2", "{run}");
    assert!(lines(&run, "runs").contains(&"2 db runs".to_owned()));

    assert_has(&run["basis"], "db counts as ready");

    let restarted =
        edited(stack, "} }]", "} }, { at = '3s', crash = 'db' }, { at = '4s', restart = 'down' }]");
    assert_eq!(restarted.run(3)["violation"]["oracle"], "ready");
}

/// A bug, the layouts that have its service, and the cell that has to show it.
struct Planted {
    bug: (&'static str, &'static str),
    layouts: &'static [Layout],
    target: &'static str,
    faults: &'static str,
    situation: &'static str,
    /// Whether `resumes` finds it without a check.
    needs_no_check: bool,
}

const STORES: &[Layout] = &[Layout::Direct, Layout::BehindApp, Layout::Early];
const NO_SYNC: Planted = Planted {
    bug: ("store", "no-sync"),
    layouts: STORES,
    target: "store",
    faults: "kill",
    situation: "power loss",
    needs_no_check: false,
};
const MATRIX: &[Planted] = &[
    NO_SYNC,
    Planted { bug: ("store", "twice"), faults: "reset,cut", situation: "lost reply", ..NO_SYNC },
    Planted {
        bug: ("app", "buffers"),
        layouts: &[Layout::BehindApp],
        target: "app",
        faults: "crash",
        situation: "crash",
        ..NO_SYNC
    },
    Planted {
        bug: ("app", "hangs"),
        layouts: &[Layout::BehindApp],
        faults: "stop",
        situation: "deploy",
        needs_no_check: true,
        ..NO_SYNC
    },
    Planted {
        bug: ("worker", "hangs"),
        layouts: &[Layout::Queue],
        target: "queue",
        faults: "stop",
        situation: "deploy",
        ..NO_SYNC
    },
];

#[tier::nightly]
#[test]
fn with_a_sound_check_each_bug_fails_its_cell_and_without_one_that_cell_is_not_green() {
    let mut wrong = Vec::new();
    for planted in MATRIX {
        let shops = planted
            .layouts
            .iter()
            .flat_map(|layout| ["lines", "http"].map(|protocol| Shop { layout: *layout, protocol, ..SHOP }));
        let shops = shops
            .flat_map(|shop| [Check::Sound, Check::Empty, Check::Absent].map(|check| Shop { check, ..shop }));

        for shop in shops.flat_map(|shop| [shop, Shop { bug: Some(planted.bug), ..shop }]) {
            let (code, report) = campaign(shop.stack(), planted.target, planted.faults, "0..7");
            let cell = format!("{} {}", planted.target, planted.situation);
            let says = |result| cells(&report, result).contains(&cell);

            let is_right = match (shop.bug, shop.check) {
                (None, Check::Sound) => code == 0 && says("survived"),
                (None, _) => matches!(code, 0 | 4) && says("not_judged") && !says("survived"),
                (Some(_), check) if check == Check::Sound || planted.needs_no_check => says("failed"),
                (Some(_), _) => !says("survived"),
            };
            wrong.extend((!is_right).then(|| format!("{shop:?} exits with {code}: {}", report["survival"])));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}
