//! `[issuance]`: the rules that are its own.

use super::*;

#[test]
fn issuance_that_is_off_is_absent_whatever_else_is_given() {
    let off = parse("[issuance]\nissuer = 'a'\nsilence_z = 100").unwrap();
    assert_eq!((off.issuance, off.idle), (None, Vec::from(["issuance"])), "and that it is off is told");
    let said_so = parse("[issuance]\nenabled = false\nissuer = 'a'").unwrap();
    assert_eq!((said_so.issuance, said_so.idle), (None, Vec::new()), "unless somebody said so");
}

#[test]
fn the_defaults_of_issuance_are_those_that_its_keys_name() {
    let lines = keys_of("issuance").filter(|key| key.name != "enabled");
    let written_out: String =
        lines.filter_map(|key| Some(format!("{} = {}\n", key.name, key.default?))).collect();
    let config = parse(&issuance(&written_out)).unwrap().issuance.unwrap();
    assert_eq!(Some(&config), parse(&issuance("")).unwrap().issuance.as_ref());
    assert_eq!((config.silence_z, config.rate.to_string()), (Z(60), "0.999999999999".into()));
    assert!(config.eligible.is_empty());
}

#[test]
fn only_an_explicit_failover_can_be_without_a_fence() {
    const TWO: &str = "eligible = ['a', 'b']";
    const THREE: &str = "eligible = ['a', 'b', 'c']";
    for (eligible, keys, failover, fencing, has_new_defaults) in [
        ("", "", false, Fencing::None, true),
        (TWO, "", false, Fencing::None, true),
        (THREE, "", true, Fencing::Majority, true),
        (THREE, "fencing = 'none'", false, Fencing::None, true),
        (THREE, "fencing = 'majority'", true, Fencing::Majority, false),
        (THREE, "failover = false", false, Fencing::None, false),
        (THREE, "failover = true", true, Fencing::None, false),
        ("", "failover = true", true, Fencing::None, false),
        (THREE, "failover = true\nfencing = 'majority'", true, Fencing::Majority, false),
    ] {
        let config = parse(&issuance(&format!("{eligible}\n{keys}"))).unwrap().issuance.unwrap();
        let read = (config.failover, config.fencing, config.has_new_defaults);
        assert_eq!(read, (failover, fencing, has_new_defaults), "{eligible} {keys}");
    }
}

#[test]
fn the_default_fence_follows_from_the_silence_and_the_probes() {
    let read =
        |lines: &str| issuance(&format!("eligible = ['a', 'b', 'c']\npull_z = 1\ncheck_z = 1\n{lines}"));
    let fence_z = |lines: &str| parse(&read(lines)).unwrap().issuance.unwrap().fence_z.0;
    assert_eq!(
        ["", "silence_z = 12", "silence_z = 8", "silence_z = 40000000"].map(fence_z),
        [45, 9, 6, 111_196]
    );
    assert_eq!(fence_z("silence_z = 57\nprobe_timeout_ms = 17482"), 45);

    let problem = problem(&read("silence_z = 7"));
    let help = problem.help.unwrap();
    assert!(
        help.starts_with("raise silence_z, from which fence_z follows, or lower probe_timeout_ms"),
        "{help}"
    );
    assert!(help.contains("fencing is on because issuance.eligible lists 3 or more nodes"), "{help}");
}

#[test]
fn issuance_needs_its_issuer_and_a_name_that_lasts() {
    let problems = parse("[issuance]\nenabled = true").unwrap_err();
    let told: Vec<_> = problems.iter().map(|p| (p.key.as_str(), &p.place)).collect();
    assert_eq!(told, [("cluster.node_id", &Place::Missing), ("issuance.issuer", &Place::Missing)]);
    assert!(problems.iter().all(|p| p.message.contains("issuance.enabled is true (line 2)")), "{problems}");
}

#[test]
fn a_silence_that_pulls_and_checks_fill_shows_its_numbers() {
    let problem = problem(&issuance("silence_z = 41\ncheck_z = 21"));
    assert_eq!((problem.key.as_str(), line(&problem.place)), ("issuance.silence_z", 5));
    for phrase in [
        "issuance.silence_z is 41 (line 5)",
        "pull_z + check_z = 20 + 21 = 41",
        "2 x width + 2 x pull_z = 2 x 1 + 2 x 20 = 42",
        "check_z: line 6",
        "pull_z: the default",
    ] {
        assert!(problem.message.contains(phrase), "{phrase}: {problem}");
    }
    assert_eq!(problem.help.as_deref(), Some("raise silence_z to 42 or more, or lower the others"));
}

#[test]
fn both_bounds_of_the_silence_hold_on_their_own() {
    let accepts = |lines: &str| parse(&issuance(lines)).is_ok();
    assert!(accepts("silence_z = 42") && !accepts("silence_z = 41"));
    assert!(accepts("silence_z = 42\ncheck_z = 21") && !accepts("silence_z = 42\ncheck_z = 22"));
    assert!(accepts("silence_z = 60\nwidth = 10") && !accepts("silence_z = 60\nwidth = 11"));
    let blamed = problem(&issuance("\nwidth = 11"));
    assert_eq!((blamed.key.as_str(), line(&blamed.place)), ("issuance.silence_z", 6));
    let hopeless = problem(&issuance("pull_z = 40000000"));
    assert_eq!(hopeless.help.as_deref(), Some("lower pull_z, check_z or width"));
}

#[test]
fn the_issuer_is_one_of_the_eligible() {
    let problem = problem(&issuance("eligible = ['b', 'c']"));
    assert_eq!((problem.key.as_str(), line(&problem.place)), ("issuance.issuer", 4));
    assert!(problem.message.contains("\"a\", which is not in issuance.eligible (line 5)"), "{problem}");
    assert!(parse(&issuance("eligible = ['b', 'a']")).is_ok());
}

#[test]
fn an_eligible_node_is_named_once_and_by_a_valid_id() {
    let problems = parse(&issuance("eligible = ['a', 'b#', 'a', 3, '']")).unwrap_err();
    let told: Vec<_> = problems.iter().map(|p| p.key.as_str()).collect();
    let [one, two, three, four] = [1, 2, 3, 4].map(|index| format!("issuance.eligible[{index}]"));
    assert_eq!(told, [one, two, three, four]);
    assert!(problems.as_slice()[1].message.ends_with("names \"a\" again"), "{problems}");
    let variable = "FIREDRILL_ISSUANCE__ELIGIBLE";
    assert!(env_problem(variable, "a, b, a").message.contains("issuance.eligible[2] names \"a\" again"));
    assert_eq!(problem(&issuance("issuer = 'x#y'").replace("issuer = 'a'\n", "")).key, "issuance.issuer");
}

#[test]
fn a_fence_needs_an_electorate_of_three() {
    let fenced = "fencing = 'majority'";
    let missing = problem(&issuance(fenced));
    assert_eq!((missing.key.as_str(), line(&missing.place)), ("issuance.eligible", 5));
    assert!(missing.message.contains("names 0 nodes (the default)"), "{missing}");
    let two = problem(&issuance(&format!("{fenced}\neligible = ['a', 'b']")));
    assert!(two.message.contains("names 2 nodes (line 6)"), "{two}");
    assert!(parse(&issuance(&format!("{fenced}\neligible = ['a', 'b', 'c']"))).is_ok());
}

#[test]
fn a_fence_runs_out_well_before_the_silence() {
    let fenced = "fencing = 'majority'\neligible = ['a', 'b', 'c']\n";
    let accepts = |lines: &str| parse(&issuance(&format!("{fenced}{lines}"))).is_ok();
    assert!(accepts("fence_z = 48") && !accepts("fence_z = 49"));
    assert!(accepts("fence_z = 45\nsilence_z = 57") && !accepts("fence_z = 45\nsilence_z = 56"));
    let problem = problem(&issuance(&format!("{fenced}fence_z = 49")));
    assert_eq!((problem.key.as_str(), line(&problem.place)), ("issuance.fence_z", 7));
    assert!(problem.message.contains("at most 0.8 x silence_z = 0.8 x 60 (the default) = 48"), "{problem}");
    assert!(parse(&issuance("fence_z = 1000")).is_ok(), "without fencing it is not used");
}

#[test]
fn a_fence_outlasts_the_questions_that_follow_a_promise() {
    let fenced = "fencing = 'majority'\neligible = ['a', 'b', 'c']\n";
    let accepts = |lines: &str| parse(&issuance(&format!("{fenced}{lines}"))).is_ok();
    // A tick lasts 777 ms.
    assert!(accepts("fence_z = 6") && !accepts("fence_z = 5"));
    assert!(accepts("probe_timeout_ms = 18648") && !accepts("probe_timeout_ms = 18649"));
    let problem = problem(&issuance(&format!("{fenced}fence_z = 5")));
    assert_eq!((problem.key.as_str(), line(&problem.place)), ("issuance.fence_z", 7));
    assert!(problem.message.contains("2 x probe_timeout_ms = 2 x 2000 (the default) = 4000 ms"), "{problem}");
    assert!(parse(&issuance("fence_z = 1")).is_ok(), "without fencing it is not used");
}

#[test]
fn a_fence_without_failover_is_refused() {
    let lines = "fencing = 'majority'\neligible = ['a', 'b', 'c']\nfailover = false";
    let problem = problem(&issuance(lines));
    assert_eq!(problem.key, "issuance.fencing");
    assert!(problem.message.contains("issuance.failover is false (line 7)"), "{problem}");
}

#[test]
fn fencing_is_one_of_two_words() {
    let problem = problem(&issuance("fencing = 'majorty'"));
    assert!(problem.message.contains("must be \"none\" or \"majority\", not \"majorty\""), "{problem}");
    assert_eq!(problem.help.as_deref(), Some("did you mean \"majority\"?"));
}

#[test]
fn a_rate_is_an_exact_positive_decimal() {
    let says = |value: &str, phrase: &str| {
        let problem = problem(&issuance(&format!("rate = {value}")));
        assert_eq!(problem.key, "issuance.rate");
        assert!(problem.help.is_some(), "{problem}");
        assert!(problem.to_string().contains(phrase), "{problem}");
    };
    says("0.5", "put it in double quotes, so that it stays exact");
    says("1", "put it in double quotes");
    says("'0.0'", "\"0.0\", but must be above 0");
    says("'-1'", "carries the sign '-'");
    says("'0.0000000000001'", "has 13 decimal places");
    says("'1e3'", "has an exponent");
    assert!(env_problem("FIREDRILL_ISSUANCE__RATE", "0").message.contains("must be above 0"));
}

#[test]
fn a_row_that_covers_the_most_windows_fits_an_amount() {
    let problem =
        problem(&issuance("rate = '340282366920938463463374607'\ncatchup_max_z = 9\nfailover = true"));
    assert_eq!((problem.key.as_str(), line(&problem.place)), ("issuance.rate", 5));
    assert!(problem.message.contains("times the 9 windows"), "{problem}");
    let one = "rate = '340282366920938463463374607'\nmax_elapsed_per_seal = 1";
    assert!(parse(&issuance(one)).is_ok());
    assert!(parse(&issuance(&format!("{one}\nfailover = false\ncatchup_max_z = 9"))).is_ok(), "unused");
}

/// Keys that are whole numbers, with their least and their most.
const NUMBERS: [(&str, u64, u64); 11] = [
    ("width", 1, 40_000_000),
    ("genesis_ms", 0, 253_402_300_799_999),
    ("max_elapsed_per_seal", 1, 40_000_000),
    ("catchup_max_z", 0, 40_000_000),
    ("silence_z", 0, 40_000_000),
    ("boot_grace_z", 1, 40_000_000),
    ("check_z", 1, 40_000_000),
    ("pull_z", 1, 40_000_000),
    ("probe_timeout_ms", 10, 86_400_000),
    ("fence_z", 1, 111_196),
    ("detail_z", 1, 40_000_000),
];

#[test]
fn every_number_has_bounds_that_its_rule_names() {
    let mut told = Vec::new();
    for key in keys_of("issuance") {
        let Kind::U64 { min, max } = key.kind else { continue };
        told.push((key.name, min, max));
        assert!(key.rule.contains(&max.to_string()), "{}: {}", key.path(), key.rule);
    }
    assert_eq!(told, NUMBERS);
}

#[test]
fn counts_and_times_have_their_least() {
    for (key, least, _) in NUMBERS.into_iter().filter(|(_, least, _)| *least > 0) {
        let problem = problem(&issuance(&format!("{key} = {}", least - 1)));
        assert!(problem.message.contains(&format!("but at least {least} is needed: ")), "{problem}");
        assert_eq!(problem.help, Some(format!("use {least} or more")));
        assert!(parse(&issuance(&format!("{key} = {least}"))).is_ok() || key == "silence_z");
    }
}

#[test]
fn counts_and_times_have_their_most() {
    for (key, _, most) in NUMBERS {
        for beyond in [u128::from(most) + 1, u128::from(u64::MAX), u128::from(u64::MAX) + 1] {
            let variable = format!("FIREDRILL_ISSUANCE__{}", key.to_ascii_uppercase());
            let problem = env_problem(&variable, &beyond.to_string());
            assert_eq!(problem.key, format!("issuance.{key}"));
            let says = format!("is {beyond}, but at most {most} is allowed: ");
            assert!(problem.message.contains(&says), "{problem}");
            assert!(!problem.message.ends_with(": "), "a bound has its reason: {problem}");
            assert_eq!(problem.help, Some(format!("use {most} or less")));
        }
        assert_eq!(problem(&issuance(&format!("{key} = {}", most + 1))).key, format!("issuance.{key}"));
        // The others as large as the silence needs them.
        let text = match key {
            "width" | "pull_z" => format!("{key} = {}\nsilence_z = {most}", most / 2 - 20),
            "check_z" => format!("check_z = {}\nsilence_z = {most}", most - 21),
            _ => format!("{key} = {most}"),
        };
        assert!(parse(&issuance(&text)).is_ok(), "{text}");
    }
}

#[test]
fn the_longest_promise_lasts_a_day() {
    assert_eq!(Z(111_196).duration().as_millis() / 1000, 86_399);
}
