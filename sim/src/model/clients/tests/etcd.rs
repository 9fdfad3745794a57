//! Jepsen's histories of etcd, from the test data of Porcupine, get their published verdicts.
//!
//! `FIREDRILL_TEST_HISTORIES` names a folder with the `etcd_*.log` files, and `linearizable.tsv`: a name, a tab, `true` or `false`.

use std::collections::BTreeMap;
use std::fs::read_to_string;
use std::path::PathBuf;

use super::at;
use super::workloads::entry;
use crate::model::clients::{Entry, HistoryError, Op, Reply, judge};
use crate::model::scenario::Workload;

fn parse(log: &str) -> Vec<Entry> {
    let (mut history, mut open) = (Vec::new(), BTreeMap::new());
    for (now, line) in (0..).zip(log.lines()) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [_, _, _, client, kind, function, values @ ..] = &words[..] else { panic!("{line}") };
        let values: Vec<u64> =
            values.iter().filter_map(|it| it.trim_matches(['[', ']']).parse().ok()).collect();
        let reply = match (*kind, *function) {
            (":invoke", _) => {
                let op = match values[..] {
                    [from, to] => Op::Cas { key: 0, from, to },
                    [value] => Op::Write { key: 0, value },
                    _ => Op::Read { key: 0 },
                };
                open.insert(*client, history.len());
                history.push(entry(op, now, now, Reply::Unknown));
                continue;
            }
            (":ok", ":read") => Reply::Value(values.first().copied()),
            (":ok", _) => Reply::Done,
            (":fail", ":cas") => Reply::Rejected,
            _ => continue,
        };
        history[open[client]].reply = Some((at(now), reply));
    }
    history
}

#[test]
#[ignore = "runs in `.ci/nightly histories`, which downloads its data"]
fn public_histories_get_their_published_verdicts() {
    let folder = std::env::var_os("FIREDRILL_TEST_HISTORIES").expect("`.ci/histories` makes the folder");
    let folder = PathBuf::from(folder);
    let verdicts = read_to_string(folder.join("linearizable.tsv")).unwrap();
    let verdicts: Vec<_> = verdicts.lines().filter(|line| line.starts_with("etcd_")).collect();
    assert!(!verdicts.is_empty());
    for (file, published) in verdicts.iter().map(|line| line.split_once('\t').unwrap()) {
        let history = parse(&read_to_string(folder.join(file)).unwrap());
        let verdict = judge(Workload::CasRegister, &history, &[], &|_| String::new());
        assert!(
            matches!((&verdict, published), (Ok(()), "true") | (Err(HistoryError::Broken(_)), "false")),
            "{file}: {verdict:?}"
        );
    }
}
