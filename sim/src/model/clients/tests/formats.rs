//! The lines of drivers, and the exports.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::workloads::entry;
use crate::model::clients::{self, History, Op, Reply, TxnStep, parse_reply, request_line};
use crate::model::scenario::Workload;

/// Operations, each with the value of a driver's reply.
fn samples() -> Vec<(Workload, Op, &'static str)> {
    let steps =
        vec![TxnStep::Read { key: 2 }, TxnStep::Append { key: 1, value: 7 }, TxnStep::Read { key: 1 }];
    let samples = [
        ("register", Op::Read { key: 1 }, "null"),
        ("cas-register", Op::Cas { key: 1, from: 3, to: 7 }, "true"),
        ("cas-register", Op::Cas { key: 1, from: 3, to: 7 }, "false"),
        ("set", Op::Add { value: 7 }, "null"),
        ("set", Op::ReadAll, "[7,3]"),
        ("log", Op::Append { value: 7 }, "null"),
        ("log", Op::ReadAll, "[7,3]"),
        ("queue", Op::Enqueue { value: 7 }, "null"),
        ("queue", Op::Dequeue, "7"),
        ("queue", Op::Dequeue, "null"),
        ("bank", Op::Transfer { from: 0, to: 1, amount: 20 }, "true"),
        ("bank", Op::ReadAll, "[-20,220]"),
        ("lock", Op::Acquire { key: 1 }, "9"),
        ("lock", Op::Acquire { key: 1 }, "null"),
        ("lock", Op::Release { key: 1, token: 9 }, "true"),
        ("list-append", Op::Txn { steps }, "[[],[3,7]]"),
    ];
    samples.map(|(name, op, value)| (serde_json::from_value(json!(name)).unwrap(), op, value)).into()
}

#[test]
fn every_operation_has_its_line_and_its_exports() {
    let mut text = String::new();
    for (workload, op, value) in samples() {
        let reply = parse_reply(workload, &op, &format!(r#"{{"status":"done","value":{value}}}"#)).unwrap();
        text += &format!("{} {value} {reply:?}\n", request_line(&op));
        let history = History { workload, entries: vec![entry(op, 0, 1, reply)] };
        let porcupine: Value = serde_json::from_str(&clients::json(&history)).unwrap();
        text += &format!(
            "{}{} {}\n\n",
            clients::edn(&history),
            porcupine[0]["Input"]["op"],
            porcupine[0]["Output"]
        );
    }
    insta::assert_snapshot!(text);
}

#[test]
fn an_unknown_operation_of_any_workload_completes_as_info_with_the_value_of_its_invocation() {
    for (workload, op, _) in samples() {
        let unknown = entry(op.clone(), 0, 0, Reply::Unknown);
        let later = clients::Entry { client: unknown.client + 1, ..entry(op, 1, 2, Reply::Refused) };
        let text = clients::edn(&History { workload, entries: vec![unknown, later] });

        let lines: Vec<_> = text.lines().map(|line| line.split_once(":type ").unwrap()).collect();
        let [invoked, _, failed, completed] = lines[..] else { panic!("{text}") };
        assert_eq!(completed.0, failed.0.replace(":index 2", ":index 3"));
        assert_eq!(completed.1, invoked.1.replace(":invoke", ":info"));
    }
}

#[test]
fn a_bad_reply_says_what_was_expected() {
    let parse = |line| parse_reply(Workload::Queue, &Op::Dequeue, line);
    assert_eq!(parse(r#"{"status":"refused","error":"no leader"}"#), Ok(Reply::Refused));
    assert_eq!(parse(r#"{"status":"unknown"}"#), Ok(Reply::Unknown));
    for (line, expected) in [
        ("connecting", "one JSON object"),
        (r#"{"status":"ok"}"#, r#""done", "refused" or "unknown""#),
        (r#"{"status":"done"}"#, "null if the queue is empty"),
        (r#"{"status":"done","value":"7"}"#, "a whole number"),
        (r#"{"status":"done","result":7}"#, "no fields but"),
    ] {
        let error = parse(line).unwrap_err();
        assert!(error.contains(expected) && error.contains(line), "{error}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(500))]

    #[test]
    fn garbage_gives_an_error_or_a_reply_that_fits(
        line in r#"(?s).{0,300}|\{"status":"done","value":\[{0,2}(null|true|-?[0-9]{1,21}|1\.5|"x"|\],\[|,){0,2}\]{0,2}\}"#
    ) {
        for (workload, op, _) in samples() {
            match parse_reply(workload, &op, &line) {
                Ok(reply) => prop_assert!(workload.fits(&op, &reply)),
                Err(error) => prop_assert!(error.starts_with("expected ") && !error.contains(['\n', '\x1b'])),
            }
        }
    }
}
