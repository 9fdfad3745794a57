//! What has to hold for every combination of inputs. The rules name inputs and results only, and none follows the order of `judge`.

use alloc::vec::Vec;

use super::*;

const LEDGERS: [Ledger; 4] =
    [Ledger::Absent, Ledger::Unusable("away"), Ledger::Impaired("frozen"), Ledger::Sound];
const LISTINGS: [Listing; 6] = [
    Listing::Inactive,
    Listing::Listed,
    Listing::Starting,
    Listing::Reached,
    Listing::InDoubt,
    Listing::Unreached,
];
const FLAGS: u32 = 6;

fn all_inputs() -> Vec<(Condition, Standing)> {
    let mut inputs = Vec::new();
    for flags in 0..1_u32 << FLAGS {
        let flag = |bit: u32| flags & (1 << bit) != 0;

        for ledger in LEDGERS {
            let condition = Condition {
                is_stopping: flag(0),
                has_caught_up: flag(1),
                holds_rollout: flag(2),
                has_invalid_certificate: flag(3),
                ledger,
            };
            inputs
                .extend(LISTINGS.map(|listing| {
                    (condition, Standing { listing, is_split: flag(4), is_evicted: flag(5) })
                }));
        }
    }
    inputs
}

#[track_caller]
fn assert_always(rule: impl Fn(Condition, Standing, Service) -> bool) {
    assert_where(|_, _| true, rule);
}

#[track_caller]
fn assert_where(
    applies: impl Fn(Condition, Standing) -> bool,
    rule: impl Fn(Condition, Standing, Service) -> bool,
) {
    let mut inputs = all_inputs();
    inputs.retain(|(condition, standing)| applies(*condition, *standing));
    assert!(!inputs.is_empty(), "the rule applies to no input");

    for (condition, standing) in inputs {
        let service = judge(condition, standing);
        assert!(rule(condition, standing, service), "{condition:?}, {standing:?} gives {service:?}");
    }
}

fn cannot_be_called(condition: Condition, standing: Standing) -> bool {
    condition.has_invalid_certificate || matches!(standing.listing, Listing::InDoubt | Listing::Unreached)
}

fn commits(ledger: Ledger) -> bool {
    matches!(ledger, Ledger::Impaired(_) | Ledger::Sound)
}

fn gives_scopes_up(service: Service) -> bool {
    matches!(service.ownership, Ownership::Withdraws | Ownership::HandsOver)
}

fn fails_every_probe(service: Service) -> bool {
    service.ready.is_some() && service.commit.is_some() && service.netting.is_some()
}

#[test]
fn a_node_that_cannot_be_called_owns_no_scopes_and_fails_every_probe() {
    assert_where(cannot_be_called, |_, standing, service| {
        let has_scopes = matches!(standing.listing, Listing::Inactive | Listing::Listed);
        let ends_without =
            if has_scopes { gives_scopes_up(service) } else { service.ownership != Ownership::Claims };
        ends_without && fails_every_probe(service)
    });
}

#[test]
fn a_stopping_node_hands_over_and_fails_every_probe() {
    assert_where(
        |condition, _| condition.is_stopping,
        |_, _, service| service.ownership == Ownership::HandsOver && fails_every_probe(service),
    );
}

#[test]
fn only_a_stop_gives_scopes_up_for_good() {
    assert_always(|condition, _, service| condition.is_stopping || service.ownership != Ownership::HandsOver);
}

#[test]
fn an_eviction_makes_no_node_ready_and_leaves_one_ready_unless_it_is_split_off() {
    assert_where(
        |_, standing| standing.is_evicted,
        |condition, standing, service| {
            let before = judge(condition, Standing { is_evicted: false, ..standing });
            service.ready.is_none() == (before.ready.is_none() && !standing.is_split)
        },
    );
}

#[test]
fn a_split_alone_takes_no_node_out_of_service() {
    assert_where(
        |_, standing| standing.is_split && !standing.is_evicted,
        |condition, standing, service| service == judge(condition, Standing { is_split: false, ..standing }),
    );
}

#[test]
fn an_evicted_node_gets_no_calls_and_its_probation_does_not_run() {
    assert_where(
        |_, standing| standing.is_evicted,
        |_, _, service| {
            service.commit.is_some() && !matches!(service.ownership, Ownership::Claims | Ownership::Waits)
        },
    );
}

#[test]
fn a_node_claims_scopes_exactly_while_a_load_balancer_sends_it_calls() {
    assert_always(|_, _, service| (service.ownership == Ownership::Claims) == service.commit.is_none());
}

#[test]
fn no_calls_go_to_a_node_that_cannot_commit_or_has_not_heard_from_take_over() {
    assert_where(
        |condition, standing| !commits(condition.ledger) || standing.listing == Listing::Starting,
        |_, _, service| service.commit.is_some(),
    );
}

#[test]
fn a_fault_of_the_shared_ledger_moves_no_scopes_and_makes_no_node_unready() {
    assert_where(
        |condition, _| condition.ledger != Ledger::Absent,
        |condition, standing, service| {
            let without_fault = judge(Condition { ledger: Ledger::Sound, ..condition }, standing);
            let stays_ready = without_fault.ready.is_some() || service.ready.is_none();
            stays_ready && gives_scopes_up(service) == gives_scopes_up(without_fault)
        },
    );
}

#[test]
fn a_rollout_waits_for_a_node_that_is_behind_or_could_learn_whether_it_is_reached() {
    assert_where(
        |condition, standing| {
            let is_about_to_learn = standing.listing == Listing::Starting && commits(condition.ledger);
            !condition.has_caught_up || condition.holds_rollout || is_about_to_learn
        },
        |_, _, service| service.ready.is_some(),
    );
}

#[test]
fn an_impaired_ledger_fails_only_the_probe_for_monitoring() {
    assert_where(
        |condition, _| matches!(condition.ledger, Ledger::Impaired(_)),
        |condition, standing, service| {
            let sound = judge(Condition { ledger: Ledger::Sound, ..condition }, standing);
            service.netting.is_some() && service == Service { netting: service.netting, ..sound }
        },
    );
}

#[test]
fn monitoring_sees_whatever_a_load_balancer_sees_and_only_an_eviction_silences_its_alert() {
    assert_always(|_, standing, service| {
        let is_reported = service.commit.is_none() || service.netting == service.commit;
        is_reported && service.is_evicted == standing.is_evicted
    });
}

#[test]
fn a_probe_fails_only_for_a_reason_that_is_true() {
    assert_always(|condition, standing, service| {
        let is_true = |problem| match problem {
            Problem::NoNetting => condition.ledger == Ledger::Absent,
            Problem::Stopping => condition.is_stopping,
            Problem::CatchingUp => !condition.has_caught_up,
            Problem::HoldsRollout => condition.holds_rollout,
            Problem::InvalidCertificate => condition.has_invalid_certificate,
            Problem::AwaitsPeers => standing.listing == Listing::Starting,
            Problem::Unreached => {
                standing.is_split || matches!(standing.listing, Listing::InDoubt | Listing::Unreached)
            }
            Problem::Evicted => standing.is_evicted,
            Problem::Ledger(why) => {
                [Ledger::Unusable(why), Ledger::Impaired(why)].contains(&condition.ledger)
            }
        };
        [service.ready, service.commit, service.netting].into_iter().flatten().all(is_true)
    });
}
