//! What expectations demand, and what steps wait for.

use firedrill_core::netting::names::{Account, Currency, Scope};
use firedrill_drills::scenario::model::{HOLDER, PhaseName, SUCCESSOR};

use super::*;

#[test]
fn every_fact_and_every_event_reads_as_its_example_shows() {
    let money = "[config.netting]\n[[workload]]\ntransfer = {}\nevery = \"1s\"\n";
    let workload = format!("{ISSUANCE}{money}[[workload]]\nincrement = \"sightings\"\nevery = \"1s\"\n");
    for fact in catalog::FACTS {
        let rest = format!("{workload}[[expect]]\nby = \"10s\"\n{}\n", fact.example);
        assert_eq!(messages(&rest), [""; 0], "{}", fact.name);
    }
    for event in catalog::events() {
        let rest = format!("{workload}[[expect]]\nsometimes = {{ event = {} }}\n", event.example);
        assert_eq!(messages(&rest), [""; 0], "{}", event.name);
    }
}

#[test]
fn facts_about_money_carry_their_values() {
    let drill = read(&format!(
        "{HEAD}{ABC}{}",
        r#"[config.netting]
[[workload]]
transfer = { wallets = 4, scopes = 2 }
every = "1s"
[[step]]
when = { settle_failed = "b" }
after = "1s"
pause = "b"
[[expect]]
by = "60s"
session = { phase = "unsettled", scope = "s1", writer = "c", at_most = 2 }
[[expect]]
at_end = { balance = { account = "external:bank", at_least = -4000 } }
[[expect]]
never = { balance = { account = "wallet:3", currency = "USD", reserved = true, equals = 7 } }
"#
    ));
    let Start::AfterEvent(event, _) = &drill.steps[0].start else { panic!("an event") };
    assert_eq!((event.event.name, event.on), ("settle_failed", Some(HostIx(1))));
    let facts: Vec<&Fact> = drill.expects.iter().map(|expect| &expect.fact).collect();
    let (scope, writer) = (Scope::new("s1").ok(), NodeId::new("c").ok());
    let value = Bound::AtMost(2);
    assert_eq!(facts[0], &Fact::Session { scope, writer, phase: PhaseName::Unsettled, value });
    let balance = |account, currency, reserved, value| Fact::Balance {
        account: Account::new(account).unwrap(),
        currency: Currency::new(currency).unwrap(),
        reserved,
        value,
    };
    assert_eq!(facts[1], &balance("external:bank", "EUR", false, Bound::AtLeast(-4000)));
    assert_eq!(facts[2], &balance("wallet:3", "USD", true, Bound::Equals(7)));
}

#[test]
fn facts_and_symbols_of_the_issuance_carry_their_values() {
    let drill = read(&format!(
        "{HEAD}{ABC}{ISSUANCE}{}",
        r#"[[step]]
at = "10s"
partition = ["holder"]
[[step]]
when = { promoted = "b", epoch = 1 }
pause_issuance = "successor"
for = "5s"
[[expect]]
by = "60s"
lease = { holder = "b", epoch = 1 }
[[expect]]
sometimes = { decision = { on = "c", is = "successor_is_b" } }
[[expect]]
at_end = { audit = { figure = "supply", at_most = "7.999999999992", on = ["a", "b"] } }
[[expect]]
at_end = { audit = { figure = "amount_sum", equals = 2 } }
[[expect]]
never = { sealed_by = "a" }
[[expect]]
sometimes = { event = { sealed = "b", epoch = 1, elapsed = 8 } }
"#
    ));
    assert_eq!(drill.steps[0].action, catalog::action("partition").with("groups", vec![HOLDER]));
    assert_eq!(drill.steps[1].action, catalog::on("pause_issuance", SUCCESSOR));
    let b = NodeId::new("b").ok();
    let facts: Vec<&Fact> = drill.expects.iter().map(|expect| &expect.fact).collect();
    assert_eq!(facts[0], &Fact::Lease { on: Vec::new(), holder: b.clone(), epoch: Some(Epoch(1)) });
    let Fact::Decision { on, decision, successor } = facts[1] else { panic!("a decision") };
    assert_eq!(
        (Decision::NAMES[*decision], on.as_slice(), successor),
        ("successor_is", &[HostIx(2)][..], &b)
    );
    let supply = Bound::AtMost(7_999_999_999_992);
    let on = vec![HostIx(0), HostIx(1)];
    assert_eq!(facts[2], &Fact::Audit { on, figure: AuditFigure::Supply, value: supply });
    let two = Bound::Equals(2_000_000_000_000);
    assert_eq!(facts[3], &Fact::Audit { on: Vec::new(), figure: AuditFigure::AmountSum, value: two });
    let Fact::Event(pattern) = facts[4] else { panic!("an event") };
    assert_eq!((pattern.event.name, pattern.on, pattern.epoch), ("sealed", Some(HostIx(0)), None));
    let Fact::Event(pattern) = facts[5] else { panic!("an event") };
    assert_eq!((pattern.epoch, pattern.elapsed), (Some(Epoch(1)), Some(8)));
}
