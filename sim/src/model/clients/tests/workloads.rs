//! Each checker against brute force on short histories, and on long ones of a correct system.

use firedrill_world::{HostIx, Rng, Seed};

use super::at;
use super::model::{Model, WORKLOADS};
use crate::model::clients::judge::cas_registers;
use crate::model::clients::{
    BANK_OPENING_BALANCE, Entry, Generator, HistoryError, Op, Phase, Reply, TxnStep, judge, judge_eventual,
};
use crate::model::scenario::{ClientLoad, Workload};

pub(super) fn entry(op: Op, asked: u64, ended: u64, reply: Reply) -> Entry {
    let reply = (reply != Reply::Unknown).then_some((at(ended), reply));
    Entry { client: 0, host: HostIx(0), op, asked: at(asked), reply }
}

fn name(_: HostIx) -> String {
    "a".to_owned()
}

/// Operations on the model, one a microsecond, each reaching up to `spread` both ways. A fifth are unknown. So many of a million
/// are faulty: lost, repeated, out of order, or carried out though refused.
fn history(
    workload: Workload,
    len: u64,
    spread: u64,
    faulty_ppm: u32,
    rng: &mut Rng,
    mut draw: impl FnMut(&[Entry], &mut Rng) -> Op,
) -> (Vec<Entry>, Model) {
    let (mut model, mut history) = (Model::new(workload), Vec::new());
    for mut now in spread..spread + len {
        let op = draw(&history, rng);
        let mut reply = match rng.between(0, 9) {
            0 => Reply::Unknown,
            1 => {
                model.apply(&op);
                now = now.saturating_sub(rng.between(0, 10 * spread)).max(spread);
                Reply::Unknown
            }
            _ if rng.chance_ppm(faulty_ppm / 2) => model.clone().apply(&op),
            _ => model.apply(&op),
        };
        match rng.chance_ppm(faulty_ppm).then(|| rng.between(0, 9)) {
            Some(0) => reply = Reply::Refused,
            Some(1) => drop(model.apply(&op)),
            Some(_) => now = rng.between(spread, spread + len),
            None => {}
        }
        history.push(entry(op, now - rng.between(0, spread), now + rng.between(0, spread), reply));
    }
    history.sort_by_key(|entry| entry.asked);
    (history, model)
}

/// The operations that a drill would draw, on one shared key.
fn generated(workload: Workload) -> impl FnMut(&[Entry], &mut Rng) -> Op {
    let mut generator = Generator::new(workload, ClientLoad { keys: 1, ..ClientLoad::USUAL });
    move |history, rng| {
        if let Some(last) = history.last() {
            generator.observe((history.len() - 1) % 3, last);
        }
        generator.next(
            history.len() % 3,
            generator.key(rng),
            Phase { must_write: false, is_recovering: false },
            rng,
        )
    }
}

/// Tries every order that real time allows. `step` says whether an operation can come next.
fn some_order<S: Clone>(left: &[&Entry], state: &S, step: &impl Fn(&mut S, &Entry) -> bool) -> bool {
    let Some(end) = left.iter().filter(|it| it.reply.is_some()).map(|it| it.ended()).min() else {
        return true;
    };
    (0..left.len()).filter(|ix| left[*ix].asked <= end).any(|ix| {
        let (mut rest, mut state) = (left.to_vec(), state.clone());
        step(&mut state, rest.remove(ix)) && some_order(&rest, &state, step)
    })
}

/// `case` gives a history, whose last entry is its final read, and whether it is valid.
fn agrees(workload: Workload, case: impl Fn(&mut Rng) -> (Vec<Entry>, bool)) {
    const SEEDS: u64 = 2_000;
    let mut valid = 0;
    for seed in 0..SEEDS {
        let (history, is_valid) = case(&mut Seed::from_u64(seed).rng());
        let verdict = judge(workload, &history, &history[history.len() - 1..], &name);
        let is_right = matches!((&verdict, is_valid), (Ok(()), true) | (Err(HistoryError::Broken(_)), false));
        assert!(is_right, "seed {seed}: {verdict:?} for {history:?}");
        valid += u64::from(is_valid);
    }
    assert!((SEEDS / 10..SEEDS * 9 / 10).contains(&valid), "{valid} are valid");
}

fn agrees_on_linearizability(workload: Workload, draw: impl Fn(u64, &mut Rng) -> Op) {
    agrees(workload, |rng| {
        let (history, _) =
            history(workload, 8, rng.between(0, 2), 300_000, rng, |all, rng| draw(all.len() as u64, rng));
        let step = |model: &mut Model, entry: &Entry| {
            let reply = model.apply(&entry.op);
            entry.served().is_none_or(|served| *served == reply)
        };
        let took_part: Vec<_> = history.iter().filter(|entry| !entry.was_refused()).collect();
        let is_valid = some_order(&took_part, &Model::new(workload), &step);
        (history, is_valid)
    });
}

#[test]
fn compare_and_set_agrees_with_brute_force() {
    for is_unique in [true, false] {
        agrees_on_linearizability(Workload::CasRegister, |ix, rng| {
            let (from, to) = match is_unique {
                true => (ix.saturating_sub(rng.between(0, 2)), ix + 1),
                false => (rng.between(0, 2), rng.between(0, 3)),
            };
            match rng.between(0, 3) {
                0 => Op::Read { key: 0 },
                1 => Op::Write { key: 0, value: to },
                _ => Op::Cas { key: 0, from, to },
            }
        });
    }
}

#[test]
fn a_log_agrees_with_brute_force() {
    agrees_on_linearizability(Workload::Log, |value, rng| {
        if rng.chance_ppm(500_000) { Op::ReadAll } else { Op::Append { value } }
    });
}

#[test]
fn a_queue_agrees_with_brute_force() {
    agrees_on_linearizability(Workload::Queue, |value, rng| {
        if rng.chance_ppm(550_000) { Op::Dequeue } else { Op::Enqueue { value } }
    });
}

#[test]
fn transactions_of_one_step_agree_with_brute_force() {
    agrees_on_linearizability(Workload::ListAppend, |value, rng| {
        let key = rng.between(0, 1);
        Op::Txn {
            steps: vec![if rng.chance_ppm(500_000) {
                TxnStep::Read { key }
            } else {
                TxnStep::Append { key, value }
            }],
        }
    });
}

#[test]
fn a_lock_agrees_with_brute_force() {
    agrees(Workload::Lock, |rng| {
        let (history, _) = history(Workload::Lock, 14, 2, 300_000, rng, generated(Workload::Lock));
        let token =
            |entry: &Entry| if let Reply::Token(token) = entry.served()? { Some(*token) } else { None };
        let grants: Vec<_> = history.iter().filter(|entry| token(entry).is_some()).collect();
        let is_valid =
            some_order(&grants, &None, &|last, entry| std::mem::replace(last, token(entry)) < *last);
        (history, is_valid)
    });
}

#[test]
fn a_bank_agrees_with_brute_force() {
    agrees(Workload::Bank, |rng| {
        let (mut history, mut model) =
            history(Workload::Bank, 30, 2, 150_000, rng, generated(Workload::Bank));
        let mut possible = vec![vec![BANK_OPENING_BALANCE; 5]];
        for entry in history.iter().filter(|it| matches!(it.reply, None | Some((_, Reply::Done)))) {
            let Op::Transfer { from, to, amount } = entry.op else { continue };
            let without = if entry.reply.is_none() { possible.clone() } else { Vec::new() };
            for balances in &mut possible {
                balances[usize::try_from(from).unwrap()] -= amount;
                balances[usize::try_from(to).unwrap()] += amount;
            }
            possible.extend(without);
        }
        let last = model.apply(&Op::ReadAll);
        let is_valid = possible.into_iter().any(|balances| Reply::Balances(balances) == last);
        history.push(entry(Op::ReadAll, 99, 99, last));
        (history, is_valid)
    });
}

#[test]
fn every_read_of_a_bank_is_balanced() {
    for (balances, fact) in [
        (vec![80, 100, 100, 100, 100], "add up to 480"),
        (vec![-20, 220, 100, 100, 100], "account 0 is overdrawn"),
        (vec![99, 101, 100, 100, 100], "a part of a transfer"),
        (vec![500], "number of accounts"),
        (vec![i64::MAX; 5], "add up to"),
    ] {
        let verdict =
            judge(Workload::Bank, &[entry(Op::ReadAll, 0, 1, Reply::Balances(balances))], &[], &name);
        assert!(
            matches!(&verdict, Err(HistoryError::Broken(found)) if found.fact.contains(fact)),
            "{verdict:?}"
        );
    }
}

#[test]
fn final_reads_of_an_eventual_system_have_to_be_equal() {
    let transfer = Op::Transfer { from: 0, to: 1, amount: 20 };
    for (workload, op, replies) in [
        (Workload::Log, Op::Append { value: 1 }, [vec![], vec![1]].map(Reply::List)),
        (Workload::Bank, transfer, [vec![100; 5], vec![80, 120, 100, 100, 100]].map(Reply::Balances)),
    ] {
        let (history, last) =
            ([entry(op, 0, 0, Reply::Unknown)], replies.map(|it| entry(Op::ReadAll, 5, 6, it)));
        let passes = |last| judge_eventual(workload, &history, last, true, &name).is_ok();
        assert_eq!([&last[..1], &last[1..], &last[..]].map(passes), [true, true, false]);
    }
}

#[test]
fn long_histories_of_a_correct_system_with_many_unknown_operations_pass() {
    let searches = (1..10).map(|seed| (Workload::CasRegister, 5_000, seed));
    for (workload, len, seed) in WORKLOADS.map(|it| (it, 1_000, 0)).into_iter().chain(searches) {
        let (history, _) =
            history(workload, len, 3 + 3 * seed, 0, &mut Seed::from_u64(seed).rng(), generated(workload));
        let verdict = judge(workload, &history, &history[history.len() - 10..], &name);
        assert!(verdict.is_ok(), "{workload:?}, seed {seed}: {verdict:?}");
    }
}

#[test]
fn a_search_that_grows_too_large_does_not_pass() {
    let workload = Workload::CasRegister;
    let (history, _) = history(workload, 100, 3, 0, &mut Seed::from_u64(1).rng(), generated(workload));
    assert!(matches!(cas_registers(&history, 100, &name), Err(HistoryError::Undecided(_))));
}
