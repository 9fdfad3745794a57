//! The situations in which netting has to refuse a request: conflicts, missing funds, and a ledger that was altered or lost.

use crate::oracles::promises::situation::{Situation, deposit, ms, store};
use crate::planning::planned::{call, one};
use crate::scenario::catalog::{action, on};
use crate::scenario::model::{Action, HostIx, Target, Value};

/// Plans steps one after another on a healthy cluster without other clients.
pub(super) fn script(situation: &mut Situation, steps: impl IntoIterator<Item = Action>) {
    situation.is_scripted = true;
    let mut at_ms = situation.calm_ms();

    for step in steps {
        let pause_ms = if step.is("restart") { ms(situation.settings.verification()) } else { 100 };
        situation.at(at_ms, step);
        at_ms += pause_ms;
    }
}

pub(super) fn reuse_a_key(situation: &mut Situation) {
    let op = situation.draw.pick(&["record", "transfer"]);
    let first = deposit(op).with("key", "order");
    let between = situation.draw.pick(&[0, 1, 2]);
    let between = [call("settle"), on("restart", Target::ALL)].into_iter().take(between);

    let repeats =
        [first.clone(), first.clone().with("amount", Value::Count(6)), first.clone(), call("balances")];
    script(situation, [first].into_iter().chain(between).chain(repeats));
}

pub(super) fn overdraw(situation: &mut Situation) {
    let op = situation.draw.pick(&["record", "transfer"]);
    let spend = |key: &str, amount| call(op).with("key", key).with("amount", Value::Count(amount));
    let lookup = call(if op == "record" { "find_movement" } else { "find_transfer" }).with("key", "too-much");

    let fund = deposit("transfer");
    let steps = [
        fund.clone(),
        spend("too-much", 6),
        spend("exact", 5),
        spend("one-more", 1),
        fund.clone(),
        fund,
        spend("too-much", 6),
        lookup,
    ];
    script(situation, steps);
}

pub(super) fn spend_pending_money(situation: &mut Situation) {
    let spend = call("batch")
        .with("amount", Value::Count(5))
        .with("count", Value::Count(situation.draw.between(2, 4)));
    let settle = call("settle").with("scope", "s1");
    script(situation, [deposit("record").with("scope", "s1"), spend.clone(), settle, spend]);
}

pub(super) fn batch_into_a_closed_session(situation: &mut Situation) {
    // A request with one movement has no order.
    situation.require(situation.netting().batch_max > 1, "a batch_max above 1");
    situation.configure(|netting| netting.batch_max = netting.batch_max.max(2));

    let batch = call("batch")
        .with("amount", Value::Count(5))
        .with("count", Value::Count(situation.draw.between(2, 9)));

    situation.is_scripted = true;
    let mut at_ms = situation.calm_ms();
    situation.at(at_ms, deposit("transfer"));

    // At least one of two nodes is not the writer, and closes the session behind its back.
    for (closer, is_queued) in [(0, true), (1, true), (0, false), (1, false)] {
        let opener = deposit("record").with("key", format!("opener-{at_ms}").as_str());
        situation.at(at_ms + 100, opener.clone());
        situation.at(at_ms + 200, call("recover").with("on", one(HostIx(closer))));

        // The batch queues behind a repeated key, so that one request carries all of it. Otherwise its first movement goes alone.
        at_ms += 300;
        if is_queued {
            situation.at(at_ms, opener);
        }
        situation.at(at_ms, batch.clone());
    }
}

pub(super) fn change_the_list(situation: &mut Situation) {
    situation.is_scripted = true;
    let newcomer = situation.newcomer();
    let at_ms = situation.when_calm(on("add_node", one(newcomer)));

    // The new list takes up to 3 s to reach each node.
    for round_ms in [at_ms - 200, at_ms + 1_500, at_ms + 3_500] {
        for scope in ["s0", "s1", "s2"] {
            situation.at(round_ms, deposit("record").with("scope", scope).with("on", Target::ALL));
        }
    }
}

pub(super) fn alter_a_journal(situation: &mut Situation) {
    let payment = deposit("record").with("key", "altered");
    let tamper = action("tamper_journal").with("scope", "s0");
    script(situation, [payment, tamper, call("settle"), call("recover"), call("sweep"), call("balances")]);
}

pub(super) fn alter_a_balance(situation: &mut Situation) {
    let tamper = action("tamper_balance").with("account", "wallet:0");
    let spend = call(situation.draw.pick(&["record", "transfer"]));
    let other = deposit("transfer").with("payee", "wallet:1");
    let read = call("balances").with("account", "wallet:0");
    script(
        situation,
        [deposit("transfer"), tamper, spend.clone(), other, read.clone(), call("reconcile"), spend, read],
    );
}

pub(super) fn lose_a_settlement(situation: &mut Situation) {
    situation.is_scripted = true;
    let at_ms = situation.when_calm(deposit("transfer")) + 100;

    situation.during(at_ms, 2_510, store("unsynced"));
    situation.at(at_ms + 100, deposit("record"));
    situation.at(at_ms + 200, deposit("transfer").with("on", Target::ALL));
    situation.at(at_ms + 300, call("settle"));
    situation.at(at_ms + 600, call("settlements"));
    // Most polls of a follower find nothing new.
    if situation.draw.one_in(2) {
        situation.at(at_ms + 1_000, call("settlements"));
    }
    situation.at(at_ms + 2_500, action("crash_store").with("crash", Value::Truth(true)));

    // A later settlement must not pass for the lost one.
    situation.accepts_losses_ms = Some(at_ms + 4_000);
    let back_ms = at_ms + 6_000 + ms(situation.settings.verification());
    if situation.draw.one_in(2) {
        situation.at(back_ms, deposit("record"));
        situation.at(back_ms + 100, call("settle"));
    }
    situation.at(back_ms + 300, call("settlements"));
    situation.at(back_ms + 1_500, call("settlements"));

    // The reference model trusts health only long after the crash.
    let quiet_ms = at_ms + 31_000 + ms(situation.settings.suspicion);
    situation.at(quiet_ms, call("status").with("on", Target::ALL));
}
