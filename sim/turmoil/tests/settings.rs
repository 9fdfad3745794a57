//! The keys of a scenario have their effect in a turmoil test, or are reported.

use crate::fails;
use crate::shop::shop;

#[test]
fn what_turmoil_cannot_honour_is_refused() {
    for (scenario, says) in [
        ("engine = 'event'", "is for the cluster that comes with firedrill"),
        ("clients.count = 1", "how clients use it"),
        ("config.size = 1", "cannot express `config`"),
        ("config_for.shop.size = 1", "cannot express `config_for`"),
        ("workload = []", "unknown key"),
        ("service.db.program = 'db'", "unknown key"),
        ("fuzz.faults = ['clock']", "`clock`, which these drills cannot have"),
        ("fuzz = { faults = ['kill'], targets = ['bank'] }", "`kill`, which these drills cannot have"),
    ] {
        fails(&[says], || shop(true).scenario(scenario).fuzz(0..1));
    }
}

#[test]
fn faults_and_targets_confine_the_random_drills() {
    let with = |fuzz: &str| {
        let stays_up = "expect = [{ from = '1ms', never.event.boots = 'shop', in_fuzz = 'every' }]";
        shop(true).scenario(&format!("{stays_up}\n{fuzz}")).fuzz(0..8);
    };

    with("fuzz.faults = ['network']");
    with("fuzz.targets = ['bank']");
    fails(&["never"], || with("fuzz = { faults = ['kill'], intensity = 1 }"));
}

#[test]
fn a_test_passes_if_it_finds_what_it_is_told_to() {
    shop(false).scenario("fuzz.finds = 'no_panic'").fuzz(0..20);
    fails(&["one order is charged once"], || shop(false).scenario("fuzz.finds = 'ends'").fuzz(0..20));
    fails(&["never reached"], || shop(true).scenario("fuzz.finds = 'no_panic'").fuzz(0..2));
}
