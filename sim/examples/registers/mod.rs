//! Replicated registers on turmoil, with bugs that can be planted one at a time. Its binary needs `firedrill_turmoil::isolate!();`.

mod client;
mod protocol;
mod server;

use std::rc::Rc;
use std::time::Duration;

use firedrill_turmoil::{Drill, Workload, drill_with};

use self::protocol::{Bug, SERVERS};
use self::server::Machine;

type Machines = [Rc<Machine>; SERVERS.len()];

fn registers(bug: Option<Bug>, scenario: &str) -> Drill {
    drill_with(move |sim, context| {
        let machines = Machines::default();
        for (index, machine) in machines.clone().into_iter().enumerate() {
            sim.host(SERVERS[index], move || server::serve(index, Rc::clone(&machine), bug));
        }

        let history = context.history(Workload::Register);
        for client in 0..2 {
            sim.client(format!("client-{client}"), client::run(client, context.rng(), history.clone(), bug));
        }

        let shared = machines.clone();
        context.role("leader", move |host| {
            SERVERS.iter().zip(&shared).any(|(name, machine)| *name == host && machine.is_leader.get())
        });
        context.always("a version counts only writes that it has", move || {
            machines.iter().try_for_each(|it| counts_writes(it))
        });
    })
    .builder(|builder| builder.tick_duration(Duration::from_millis(5)))
    .scenario(&format!("net.latency = '5ms..30ms'\n{scenario}"))
}

/// A deposed leader may have missed some writes of a session, so its version can be lower.
fn counts_writes(machine: &Machine) -> turmoil::Result {
    let state = machine.state.borrow();
    if machine.is_saving.get() || state.version.1 <= state.sessions.values().sum::<u64>() {
        Ok(())
    } else {
        Err(format!("a disk has {state:?}").into())
    }
}

#[test]
fn survives_random_drills() {
    registers(None, "").fuzz(0..4);
}

/// Each of these tests passes if its campaign breaks the rule.
macro_rules! planted {
    ($($test:ident: $bug:ident breaks $rule:literal,)*) => {$(
        #[test]
        #[ignore = "slow"]
        fn $test() {
            registers(Some(Bug::$bug), concat!("fuzz.finds = '", $rule, "'")).fuzz(0..200);
        }
    )*};
}

planted! {
    planted_stale_leader: StaleLeader breaks "linearizable",
    planted_wall_clock_lease: WallClockLease breaks "linearizable",
    planted_half_open_connection: HalfOpenConnection breaks "ends",
    planted_torn_save: TornSave breaks "assertion",
    planted_early_acknowledgement: EarlyAcknowledgement breaks "linearizable",
    planted_duplicate_write: DuplicateWrite breaks "assertion",
    planted_stale_candidate: StaleCandidate breaks "linearizable",
    planted_lazy_save: LazySave breaks "linearizable",
    planted_uptime_panic: UptimePanic breaks "no_panic",
}
