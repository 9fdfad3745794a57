//! Scenarios that are well-formed but could show nothing: refused, with advice.

use std::path::Path;

use firedrill_drills::engine::EngineKind;
use firedrill_drills::scenario::{LoadOptions, Scenario};
use miette::{Diagnostic as _, GraphicalTheme};

const ISSUANCE: &str = "[config.issuance]\nissuer = \"a\"\nfailover = true\n";

/// What is wrong with a scenario of three hosts and a minute, each as `message: help`; nothing where it is valid.
fn told(rest: &str) -> Vec<String> {
    let text = format!(
        "name = \"drill\"\nabout = \"A story.\"\ntime_limit = \"60s\"\n\
         [nodes]\nnames = [\"a\", \"b\", \"c\"]\n{rest}"
    );
    let resolver = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let options = LoadOptions::for_engine(EngineKind::Event);
    let report = match Scenario::parse(&text, Path::new("drill.toml"), &resolver, options) {
        Ok(_) => return Vec::new(),
        Err(report) => report,
    };
    assert!(!report.render(GraphicalTheme::unicode_nocolor(), 100).is_empty());
    let told = report.problems().iter().map(|problem| {
        let help = problem.help().map(|help| help.to_string()).unwrap_or_default();
        assert!(problem.place().is_some() && !help.is_empty(), "{problem}: {help}");
        format!("{problem}: {help}")
    });
    told.collect()
}

/// The only problem, which says all of this.
fn says(rest: &str, phrases: &[&str]) {
    let told = told(rest);
    assert_eq!(told.len(), 1, "{rest}: {told:#?}");
    for phrase in phrases {
        assert!(told[0].contains(phrase), "{phrase}: {}", told[0]);
    }
}

fn valid(rest: &str) {
    assert_eq!(told(rest), Vec::<String>::new(), "{rest}");
}

#[test]
fn an_issuer_that_no_host_bears_is_refused() {
    let nobody =
        ["`issuer` names \"zed\", but no host has this node id", "the node ids are `a`, `b` and `c`"];
    says("[config.issuance]\nissuer = \"zed\"", &nobody);
    says("[config_for.b.issuance]\nissuer = \"zed\"", &nobody);
    says("[config.issuance]\nissuer = \"a\"\n[config_for.b.issuance]\nissuer = \"zed\"", &nobody);
    let renamed = "[config_for.a.cluster]\nnode_id = \"alpha\"\n[config.issuance]\nissuer = ";
    says(&format!("{renamed}\"a\""), &["no host has this node id", "the node ids are `alpha`, `b` and `c`"]);
    says(&format!("{renamed}\"alpa\""), &["did you mean `alpha`?", "`nodes.later`"]);
    valid(&format!("{renamed}\"alpha\""));
}

#[test]
fn an_issuer_may_come_later() {
    valid("later = [\"d\"]\n[config.issuance]\nissuer = \"d\"\n[[step]]\nat = \"20s\"\nadd_node = \"d\"");
}

#[test]
fn an_elector_that_no_host_bears_stands_in_the_list_of_some_hosts_only() {
    let strange = "[config.issuance]\nissuer = \"a\"\neligible = [\"a\", \"b\", \"alfa\"]";
    says(strange, &["`eligible` names \"alfa\", but no host has this node id", "config_for"]);
    let one =
        format!("{ISSUANCE}eligible = [\"a\", \"b\"]\n[config_for.c.issuance]\neligible = [\"a\", \"d\"]");
    valid(&one);
    // Nobody is left whose list is another.
    says("[config_for.c.issuance]\nissuer = \"c\"\neligible = [\"c\", \"d\"]", &["`eligible` names \"d\""]);
}

#[test]
fn a_genesis_that_no_clock_reaches_is_refused() {
    // A run begins at 1767225600000.
    let genesis = |ms: u64, rest: &str| format!("{ISSUANCE}genesis_ms = {ms}\n{rest}");
    let refused = ["before the genesis during the whole run", "clocks begin at 1767225600000 ms"];
    says(&genesis(4_000_000_000_000, ""), &refused);
    says(&genesis(1_767_225_660_001, ""), &refused);
    valid(&genesis(1_767_225_660_000, ""));
    let step = "[[step]]\nat = \"10s\"\nclock_step = { target = \"a\", by = \"+1m\" }";
    valid(&genesis(1_767_225_700_000, step));
    valid(&genesis(1_767_225_700_000, "[config_for.b.issuance]\ngenesis_ms = 0"));
    let walls = |walls: &str| format!("wall = {{ {walls} }}\n{}", genesis(1_767_225_700_000, ""));
    valid(&walls("b = \"+1m\""));
    says(&walls("b = \"+10s\""), &refused);
}

#[test]
fn a_row_of_a_host_that_cannot_seal_is_not_expected() {
    let sealed = "[[expect]]\nby = \"30s\"\nsealed_by = \"c\"";
    let with = |issuance: &str| format!("{ISSUANCE}{issuance}\n{sealed}");
    valid(&with(""));
    says(
        &with("eligible = [\"a\", \"b\"]"),
        &["cannot hold: `c` never seals: it is not in `eligible`", "`never`"],
    );
    says(
        &with("").replace("failover = true", ""),
        &["`failover` is off, and the issuer is `a`", "set failover = true"],
    );
    says(
        &with("[config_for.c.issuance]\nenabled = false"),
        &["`c` never seals: it takes no part in issuance"],
    );
    let eligible = format!("{ISSUANCE}eligible = [\"a\", \"b\"]\n[[expect]]\n");
    let refused = ["`c` never seals"];
    says(&format!("{eligible}sometimes = {{ event = {{ promoted = \"c\" }} }}"), &refused);
    says(&format!("{eligible}at_end = {{ lease = {{ holder = \"c\", epoch = 1 }} }}"), &refused);
    for open in [
        "never = { sealed_by = \"c\" }",
        "never = { lease = { holder = \"c\" } }",
        "sometimes = { sealed_by = \"b\" }",
        "sometimes = { sealed_by = \"any\" }",
    ] {
        valid(&format!("{eligible}{open}"));
    }
}

#[test]
fn who_is_down_for_good_is_asked_nothing() {
    let killed = "[[step]]\nid = \"end\"\nat = \"20s\"\nkill = \"a\"\n";
    let refused = |expect: &str| {
        let phrases =
            ["cannot hold: this is checked from", "`a` is down for good since 20s", "restart = \"a\""];
        says(&format!("{killed}[[expect]]\n{expect}"), &phrases);
    };
    refused("at_end = { view = { on = \"a\", members = [\"b\", \"c\"] } }");
    refused("from = \"21s\"\nby = \"30s\"\nview = { on = \"a\", members = [\"b\", \"c\"] }");
    refused("from = \"21s\"\nalways = { view = { on = \"a\", members = [\"b\", \"c\"] } }");
    refused("from = \"21s\"\nsometimes = { event = { down = \"b\", on = \"a\" } }");
    refused("from = \"21s\"\nby = \"30s\"\nevent = { started = \"a\" }");
    for open in [
        "at_end = { view = { on = [\"a\", \"b\"], members = [\"b\", \"c\"] } }",
        "at_end = { view = [\"b\", \"c\"] }",
        "from = \"end\"\nsometimes = { event = { down = \"b\", on = \"a\" } }",
        "from = \"21s\"\nnever = { event = { down = \"b\", on = \"a\" } }",
        "from = \"21s\"\nby = \"30s\"\nevent = { down = \"a\", on = \"b\" }",
        "by = \"30s\"\nview = { on = \"a\", members = [\"a\", \"b\", \"c\"] }",
        "at_end = { event = { down = \"b\", on = \"a\" } }",
    ] {
        valid(&format!("{killed}[[expect]]\n{open}"));
    }
}

#[test]
fn who_may_come_back_may_be_asked() {
    let asked = "[[expect]]\nat_end = { view = { on = \"a\", members = [\"b\", \"c\"] } }";
    for steps in [
        "at = \"20s\"\nkill = \"any\"",
        "when = { down = \"b\" }\nkill = \"a\"",
        "at = \"20s\"\nkill = \"a\"\n[[step]]\nat = \"20s\"\nrestart = \"a\"",
        "at = \"20s\"\nkill = \"a\"\n[[step]]\nat = \"30s\"\nrestart = \"any\"",
        "at = \"20s\"\nkill = \"a\"\n[[step]]\nafter = \"5s\"\nrestart = [\"b\", \"a\"]",
        "at = \"10s\"\nevery = \"5s\"\nuntil = \"30s\"\nrestart = \"a\"\n[[step]]\nat = \"20s\"\nkill = \"a\"",
        "at = \"60s\"\nkill = \"a\"",
    ] {
        valid(&format!("[[step]]\n{steps}\n{asked}"));
    }
    for steps in [
        "at = \"10s\"\nrestart = \"a\"\n[[step]]\nat = \"20s\"\nkill = \"a\"",
        "at = \"10s\"\nkill = \"a\"\n[[step]]\nat = \"20s\"\nremove_node = \"a\"",
        "at = \"20s\"\nstop = [\"a\", \"b\"]\n[[step]]\nat = \"30s\"\nrestart = \"b\"",
    ] {
        says(&format!("[[step]]\n{steps}\n{asked}"), &["`a` is down for good since 20s"]);
    }
}

#[test]
fn a_number_beyond_its_bounds_is_told_them() {
    let huge = "99999999999999999999";
    let expect = |fact: &str| format!("{ISSUANCE}[[expect]]\nsometimes = {{ {fact} }}");
    says(
        &expect(&format!("event = {{ sealed = \"a\", epoch = {huge} }}")),
        &["`epoch` is a whole number, from 0"],
    );
    says(
        &expect(&format!("audit = {{ figure = \"rows\", at_least = {huge} }}")),
        &["`at_least` is a whole number, from 0 to 18446744073709551615"],
    );
    says(&expect("audit = { figure = \"supply\", at_least = 18446745 }"), &["from 0 to 18446744"]);
    says(
        &format!("[[workload]]\nincrement = \"x\"\nevery = \"1s\"\nby = {huge}"),
        &["`by` is a whole number, from 1 to 9223372036854775807"],
    );
    says("[[workload]]\nincrement = \"x\"\nevery = \"1s\"\nby = 0", &["`by` is a whole number, at least 1"]);
    for rate in [huge, &huge.repeat(9), "\"99999999\""] {
        says(
            &format!("[[step]]\nat = \"1s\"\nclock_rate = {{ target = \"a\", rate = {rate} }}"),
            &["it is ", "wants a clock rate from 0.5 to 2"],
        );
    }
}

#[test]
fn a_suggestion_is_one_that_helps() {
    let step = |verb: &str| format!("[[step]]\nat = \"1s\"\n{verb}");
    let clock = told(&step("clock_step = { target = \"a\", by = \"99999999h\" }"));
    assert!(
        clock.len() == 1 && !clock[0].contains("+99999999h") && clock[0].contains("\"+1h\""),
        "{clock:?}"
    );
    says(
        &step("disk = { target = \"a\", state = \"slow\" }"),
        &["For a slow disk, set `latency`", "latency = \"2s\"", "`works`, `full`, `unsynced` and `stalled`"],
    );
    let event = |event: &str| format!("[[expect]]\nsometimes = {{ event = {{ {event} }} }}");
    says(&event("down = \"zzz\""), &["the hosts and symbols are `a`, `b`, `c` and `any`"]);
    says(&event("down = \"minority\""), &["the hosts and symbols are `a`, `b`, `c` and `any`"]);
    says(&event("down = \"anny\""), &["did you mean `any`?"]);
    says(&event("down = 3"), &["such as \"a\", or \"any\""]);
    says(&event("down = \"any\", on = \"any\""), &["the hosts are `a`, `b` and `c`"]);
}

#[test]
fn a_moment_beyond_the_limit_is_told_once_and_not_of_what_counts_from_it() {
    let late = "[[step]]\nid = \"x\"\nat = \"2min\"\npause = \"a\"\nfor = \"10s\"\n\
                [[step]]\nafter = \"1s\"\nkill = \"b\"\n\
                [[expect]]\nfrom = \"x\"\nby = \"50s\"\nevent = { down = \"b\" }";
    says(late, &["lies beyond the time limit of 1m"]);
}

#[test]
fn words_that_people_try_lead_to_those_that_say_it_here() {
    says("[[step]]\nat = \"2s\"\ncrash = \"a\"", &["unknown key `crash`", "did you mean `kill`?"]);
    let event = "[[expect]]\nby = \"9s\"\nevent = { exploded = \"b\" }";
    says(event, &["the events are `started`", "and `nodes_set`"]);
}

#[test]
fn settings_of_a_restart_are_refused_where_a_node_may_not_start_with_them() {
    let restart = |when: &str, target: &str, config: &str| {
        format!("[[step]]\n{when}\nrestart = {{ target = \"{target}\", config = {{ {config} }} }}\n")
    };
    let (early, late) = ("at = '5s'", "at = '9s'");
    let (patient, slow) = ("cluster.suspicion_timeout_ms = 9000", "cluster.push_interval_ms = 3000");
    for (steps, says) in [
        (restart(late, "b", slow), "`b` would not start: cluster.suspicion_timeout_ms"),
        (restart(early, "a", patient) + &restart(late, "b", slow), "`b` would not start"),
        (restart(early, "any", patient) + &restart(late, "b", slow), "`b` would not start"),
        (restart(early, "b", patient) + &restart("when = { boots = 'a' }", "b", slow), "`b` would not start"),
        (restart(late, "b", "cluster.node_id = 'z'"), "`cluster.node_id` is not a setting that a restart"),
        (
            restart(late, "b", "issuance.enabled = false"),
            "`issuance.enabled` is not a setting that a restart",
        ),
        (restart(late, "b", "store.url = 'x'"), "`store` is not a setting that a restart"),
        (restart(late, "b", "netting.batch_max = 3"), "`b` takes no part in netting"),
        (restart(late, "b", "issuance.issuer = 'zz'"), "no host has this node id"),
        (restart(late, "b", "issuance.pul_z = 3"), "pul_z"),
        (restart(late, "b", "issuance = 3"), "issuance"),
    ] {
        let told = told(&format!("{ISSUANCE}{steps}"));
        assert!(told.len() == 1 && told[0].contains(says), "{steps}{told:?}");
    }

    let read = |rest: String| {
        let text = format!("name = 'x'\nabout = '-'\ntime_limit = '60s'\nnodes.count = 3\n{ISSUANCE}{rest}");
        let options = LoadOptions::for_engine(EngineKind::Event);
        Scenario::parse(&text, Path::new("x.toml"), &|_: &Path| unreachable!(), options).unwrap().to_toml()
    };
    assert!(
        read(restart(early, "b", patient) + &restart(late, "b", slow)).contains("push_interval_ms = 3000")
    );
    let rolling = |at: &str, until: &str| format!("at = '{at}'\nevery = '2s'\nuntil = '{until}'");
    read(restart(&rolling("1s", "5s"), "next", patient) + &restart(&rolling("9s", "13s"), "next", slow));
    read(restart(early, "all", patient) + &restart(late, "any", slow));
    let too_few = restart(&rolling("1s", "3s"), "next", patient) + &restart(late, "all", slow);
    assert!(told(&too_few)[0].contains("would not start"));
    assert_eq!(
        read("[liveness]\nsettle_within = '3s'".to_owned()),
        read("[liveness]\nextra_time = '3s'".to_owned())
    );
}
