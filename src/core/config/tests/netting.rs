//! `[netting]`, `[netting.sweep]` and `[store]`: the rules that are their own.

use super::*;

#[test]
fn netting_that_is_off_is_absent_whatever_else_is_given() {
    assert_eq!(
        parse("[netting]\nnodes = ['a=10.0.1.7:3000']\n[netting.sweep]\nlimit = 3").unwrap().netting,
        None
    );
    assert_eq!(parse("[netting]\nenabled = false").unwrap().netting, None);
}

#[test]
fn the_defaults_of_netting_are_those_that_its_keys_name() {
    let keys = keys_of("netting").chain(keys_of("netting.sweep"));
    let given = keys.filter(|key| !["enabled", "nodes"].contains(&key.name));
    let written_out: String = given
        .filter_map(|key| Some(format!("{} = {}\n", key.path().strip_prefix("netting.")?, key.default?)))
        .collect();
    let config = parse(&netting(&written_out)).unwrap().netting.unwrap();
    assert_eq!(Some(&config), parse(&netting("")).unwrap().netting.as_ref());
    assert_eq!((config.epoch_max_age_ms, config.batch_max, config.chunk_width), (60_000, 512, 16));
    assert_eq!(config.sweep, SweepConfig { settle_older_than_ms: None, limit: 100, every_ms: 60_000 });
    assert_eq!(parse("").unwrap().store.url.to_string(), "sqlite:firedrill.db");
}

#[test]
fn netting_needs_a_name_that_is_in_the_list_and_a_list() {
    let problems = parse("[netting]\nenabled = true").unwrap_err();
    let told: Vec<_> = problems.iter().map(|p| (p.key.as_str(), &p.place)).collect();
    assert_eq!(told, [("cluster.node_id", &Place::Missing), ("netting.nodes", &Place::Missing)]);
    assert!(problems.iter().all(|p| p.message.contains("netting.enabled is true (line 2)")), "{problems}");

    let stranger = problem(&netting("").replace("'a'\n", "'c'\n"));
    assert_eq!((stranger.key.as_str(), line(&stranger.place)), ("cluster.node_id", 1));
    assert!(
        stranger.message.contains("\"c\", which is not among the 1 of netting.nodes (line 4)"),
        "{stranger}"
    );
    let empty = problem(&netting("").replace("['a=10.0.1.7:3000']", "[]"));
    assert_eq!((empty.key.as_str(), line(&empty.place)), ("netting.nodes", 4));
}

#[test]
fn the_bound_of_the_sweep_is_twice_the_age_of_a_session() {
    assert!(parse(&netting("sweep.settle_older_than_ms = 120000")).is_ok());
    let problem = problem(&netting("sweep.settle_older_than_ms = 119999"));
    assert_eq!((problem.key.as_str(), line(&problem.place)), ("netting.sweep.settle_older_than_ms", 5));
    for phrase in ["is 119999 (line 5)", "2 x netting.epoch_max_age_ms = 2 x 60000 (the default) = 120000"] {
        assert!(problem.message.contains(phrase), "{phrase}: {problem}");
    }
    assert_eq!(
        problem.help.as_deref(),
        Some("raise settle_older_than_ms to 120000 or more, or lower epoch_max_age_ms to 59999 or less")
    );
    let own = "epoch_max_age_ms = 1000\n[netting.sweep]\nsettle_older_than_ms = ";
    assert!(parse(&netting(&format!("{own}2000"))).is_ok());
    assert!(parse(&netting(&format!("{own}1999"))).is_err());
}

#[test]
fn a_node_is_named_once_and_if_it_has_an_address_then_one_that_can_be_dialled() {
    let list = "nodes = ['a=10.0.1.7:3000', 'b', 'c=0.0.0.0:1', 'd#=10.0.1.7:1', 'a=10.0.1.9:1', 5, 'e=10.0.1.7:0', '=10.0.1.7:1']";
    let problems = parse(&format!("[netting]\n{list}")).unwrap_err();
    let told: Vec<(&str, &str)> = problems.iter().map(|p| (p.key.as_str(), p.message.as_str())).collect();
    assert_eq!(told.len(), 6, "{problems}");
    for (place, (index, phrase)) in [
        (2, "\"0.0.0.0:1\" is a wildcard"),
        (3, "\"d#\" contains '#'"),
        (4, "names \"a\" again"),
        (5, "but is the integer 5"),
        (6, "has port 0"),
        (7, "\"\" is blank"),
    ]
    .into_iter()
    .enumerate()
    {
        assert_eq!(told[place].0, format!("netting.nodes[{index}]"));
        assert!(told[place].1.contains(phrase), "{phrase}: {}", told[place].1);
    }
    assert!(
        env_problem("FIREDRILL_NETTING__NODES", "a=10.0.1.7:1,a=10.0.1.7:2")
            .message
            .contains("names \"a\" again")
    );
}

#[test]
fn a_mistake_in_the_inner_section_is_told_with_its_place() {
    let unknown = problem("[netting.sweep]\nlimt = 3");
    assert_eq!((unknown.key.as_str(), line(&unknown.place)), ("netting.sweep.limt", 2));
    assert_eq!(unknown.help.as_deref(), Some("did you mean limit?"));
    let table = problem("[netting]\nsweep = 3");
    assert_eq!(table.message, "netting.sweep must be a table, but is of type integer");
    assert_eq!(problem("[netting]\nlimit = 3").help.as_deref(), Some("limit belongs in [netting.sweep]"));
    let variable = env_problem("FIREDRILL_NETTING__SWEEP__LIMT", "3");
    assert_eq!(variable.help.as_deref(), Some("did you mean FIREDRILL_NETTING__SWEEP__LIMIT?"));
    let flat = env_problem("FIREDRILL_NETTING_SWEEP__LIMIT", "3");
    assert!(flat.help.as_deref().unwrap().contains("FIREDRILL_NETTING__SWEEP__LIMIT"), "{flat}");
}

#[test]
fn a_database_is_named_by_its_url_and_its_password_is_not_repeated() {
    let problem = problem("[store]\nurl = 'mysql://ann:hunter2@db/ledger'");
    assert_eq!((problem.key.as_str(), line(&problem.place)), ("store.url", 2));
    assert!(problem.help.as_deref().unwrap().contains("postgres://"), "{problem}");
    for text in [
        "[store]\nurl = ['hunter2']",
        "[store]\nurl = 'hunter2'",
        "[store]\nulr = 'postgres://a:hunter2@db/l'",
    ] {
        let problems = parse(text).unwrap_err();
        assert!(!format!("{problems} {problems:?}").contains("hunter2"), "{problems}");
    }
    let config = parse("[store]\nurl = 'postgres://a:hunter2@db/l'").unwrap();
    assert!(!format!("{config:?}").contains("hunter2"));
}

#[test]
fn what_is_issued_is_credited_in_a_currency() {
    let missing = problem(&netting("credit.account = 'wallet:treasury'"));
    assert_eq!((missing.key.as_str(), &missing.place), ("netting.credit.currency", &Place::Missing));
    assert!(missing.message.contains("\"wallet:treasury\" (line 5)"), "{missing}");
    for own in ["platform:issuance", "platform:netting_clearing"] {
        let own = problem(&netting(&format!("credit = {{ account = '{own}', currency = 'ZEQ' }}")));
        assert!(own.message.ends_with("is the ledger's own account"), "{own}");
    }
    let config = parse(&netting("credit = { account = 'wallet:treasury', currency = 'ZEQ' }")).unwrap();
    assert_eq!(config.netting.unwrap().credit.map(|credit| credit.places), Some(2));
}

#[test]
fn mistakes_in_the_guards_of_the_store_are_explained() {
    for (line, expected) in [
        ("ledger_id = 'ff'", "16 hexadecimal digits"),
        ("ledger_id = '+f00000000000001'", "16 hexadecimal digits"),
        ("ledger_id = 1000000000000001", "must be a string"),
        ("state_folder = ''", "name a folder"),
        ("max_connections = 2", "need one each"),
        ("ledgerid = 'ff'", "did you mean ledger_id?"),
    ] {
        let problem = problem(&format!("[store]\n{line}"));
        assert!(problem.to_string().contains(expected), "{problem}");
    }
}
