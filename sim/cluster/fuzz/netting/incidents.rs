//! Incidents that an operator deals with: a deploy, an outage, a wrong URL, an altered balance.
//!
//! Each takes a whole drill, without random faults. A node promises to detect a wrong store only while it hears its peers, and
//! `reconcile` is meant for a cluster that is quiesced.
//!
//! Spec: docs/cluster/recovery.md, Limits.

use std::ops::Range;
use std::time::Duration;

use super::{Sketch, Theme};
use crate::fuzz::Venue;
use crate::planning::draw::Draw;
use crate::planning::planned::{call, repeat};
use crate::planning::planned::{one, store};
use crate::scenario::catalog::{action, on};
use crate::scenario::model::{HostIx, Scenario, StoreSpec, Target, Value, owner};

/// Long enough for health to have to report a fault.
const OUTAGE_MS: u64 = 19_000;

/// Plans an incident, and returns the milliseconds in which clients are active.
type Incident = fn(&mut Sketch) -> Range<u64>;

/// The drill of this seed, if it is an incident.
pub(super) fn draw(seed: u64, venue: Venue) -> Option<Scenario> {
    let mut draw = Draw::new(seed, "incident");
    let (one_in, incidents): (u64, &[Incident]) = if venue == Venue::Turmoil {
        (
            3,
            &[
                reconciled,
                deploy,
                deploy,
                outage,
                lossy_failover,
                refused_loss,
                redirected,
                started_elsewhere,
                restored,
                moved,
                stray,
            ],
        )
    } else {
        (12, &[reconciled, reconciled, reconciled, backlog])
    };
    if !draw.one_in(one_in) {
        return None;
    }

    let mut sketch = Sketch::new(seed, Theme::Netting);
    sketch.planned.clear();
    sketch.hosts.retain(|host| host.from_start);
    sketch.workloads[0].every = Duration::from_millis(200);

    let active = draw.pick(incidents)(&mut sketch);
    sketch.workloads[0].from = Duration::from_millis(active.start);
    sketch.workloads[0].until = Some(Duration::from_millis(active.end));

    let limit_ms = sketch.limit_ms;
    let mut drill = sketch.scenario(seed);
    repeat(&mut drill, call("any"), active.start, 170, active.end);
    if venue == Venue::Turmoil {
        repeat(&mut drill, call("status").with("on", Target::ALL), active.start, 2_900, limit_ms);
    }
    Some(drill)
}

/// A writer dies, perhaps while it settles. Once the clients are quiet, an operator reconciles the ledger.
fn reconciled(sketch: &mut Sketch) -> Range<u64> {
    let quiet_ms = sketch.epoch_ms + sketch.draw.between(300, 1_500);
    let latency = sketch.draw.millis(1, 200);
    let scope = sketch.scope();
    sketch.plan(1, Some(quiet_ms), store(Target::ALL, StoreSpec { latency, ..StoreSpec::GOOD }));
    sketch.plan(quiet_ms, None, on("kill", owner(&scope)));

    if sketch.draw.one_in(4) {
        sketch.plan(quiet_ms, None, action("tamper_journal").with("scope", scope.as_str()));
    }

    // Without automatic sweeps, orphans keep reservations for `reconcile` to rebuild.
    for netting in sketch.hosts.iter_mut().filter_map(|host| host.netting.as_mut()) {
        netting.sweep.settle_older_than_ms = None;
    }

    // Clients repeat a pending payment for ten seconds.
    let mut at_ms = quiet_ms + 12_000 + sketch.epoch_ms;
    if sketch.draw.one_in(2) {
        sketch.plan(at_ms, None, action("tamper_balance").with("account", "wallet:0"));
        at_ms += OUTAGE_MS;
    }

    let recover = call("recover").with("scope", scope.as_str());
    for step in [call("sweep"), call("reconcile"), call("balances"), recover, call("balances")] {
        sketch.plan(at_ms, None, step);
        at_ms += 500;
    }
    sketch.limit_ms = at_ms + OUTAGE_MS;
    100..quiet_ms
}

/// One batch is larger than a session, and than the queue of a scope.
fn backlog(sketch: &mut Sketch) -> Range<u64> {
    let count = sketch.draw.between(4_090, 4_200);
    sketch.plan(500, None, call("batch").with("count", Value::Count(count)));
    sketch.limit_ms = 3_000;
    100..sketch.limit_ms
}

/// Nodes are stopped and started, while calls are in flight to a slow store.
fn deploy(sketch: &mut Sketch) -> Range<u64> {
    let latency = sketch.draw.millis(5, 150);
    sketch.plan(1, None, store(Target::ALL, StoreSpec { latency, ..StoreSpec::GOOD }));

    for round in 0..2 {
        let host = sketch.host();
        let at_ms = round * 8_000 + sketch.draw.between(1_000, 2_500);
        for op in ["transfer", "batch", "record"] {
            let before_ms = sketch.draw.between(10, 40);
            sketch.plan(at_ms - before_ms, None, call(op).with("on", one(host)));
        }
        sketch.plan(at_ms, None, on("stop", one(host)));
        sketch.plan(at_ms + 10, None, call("status").with("on", one(host)));
        sketch.plan(at_ms + 6_000, None, on("restart", one(host)));
    }
    sketch.limit_ms = 18_000;
    100..12_000
}

/// The store takes no writes for a long time, and is then repaired.
fn outage(sketch: &mut Sketch) -> Range<u64> {
    let state = sketch.draw.pick(&["read_only", "away"]);
    let nodes = sketch.some();
    sketch.plan(2_000, Some(OUTAGE_MS), action("store").with("state", state).with("on", nodes));

    sketch.limit_ms = 53_000;
    100..sketch.draw.pick(&[1_500, 4_000])
}

/// A standby that lags takes over. Followers of the feed and health both have to notice.
fn lossy_failover(sketch: &mut Sketch) -> Range<u64> {
    let lag_ms = sketch.draw.between(1_000, 3_000);
    sketch.plan(2_000, Some(lag_ms + 10), action("store").with("state", "unsynced"));
    sketch.plan(2_100, None, call("transfer").with("on", Target::ALL));
    sketch.plan(2_400, None, call("settle"));
    sketch.plan(2_700, None, call("settlements"));
    sketch.plan(2_000 + lag_ms, None, action("crash_store").with("crash", Value::Truth(true)));

    sketch.limit_ms = 41_000;
    100..10_000
}

/// Takes a backup that is outdated by the returned time.
fn back_up(sketch: &mut Sketch) -> u64 {
    let at_ms = sketch.draw.between(1_000, 2_000);
    sketch.plan(at_ms, None, action("backup_store").with("backup", Value::Truth(true)));
    sketch.plan(at_ms + 100, None, call("transfer"));
    at_ms + sketch.draw.between(2_000, 3_000)
}

/// The database is replaced or restored under running nodes, and later put back.
fn redirected(sketch: &mut Sketch) -> Range<u64> {
    let at_ms = back_up(sketch);
    let leads_to = sketch.draw.pick(&["empty", "backup"]);
    let nodes = if sketch.draw.one_in(2) { Target::ALL } else { sketch.some() };
    sketch.plan(at_ms, Some(OUTAGE_MS), on("wrong_store", nodes).with("leads_to", leads_to));

    sketch.limit_ms = at_ms + OUTAGE_MS + 34_000;
    100..at_ms + 4_000
}

/// A node restarts with the wrong URL, and later with the right one.
fn started_elsewhere(sketch: &mut Sketch) -> Range<u64> {
    let at_ms = back_up(sketch);
    let leads_to = sketch.draw.pick(&["empty", "backup"]);
    let host = sketch.host();
    let ending = sketch.draw.pick(&["kill", "stop"]);

    sketch.plan(at_ms - 500, None, on(ending, one(host)));
    // After a long outage, the peers take longest to dial it.
    let at_ms = at_ms + sketch.draw.pick(&[0, 1]) * sketch.draw.between(16_000, 22_000);
    sketch.plan(at_ms, Some(OUTAGE_MS), on("wrong_store", one(host)).with("leads_to", leads_to));
    sketch.plan(at_ms, None, on("restart", one(host)));
    sketch.plan(at_ms + OUTAGE_MS + 10, None, on("restart", one(host)));

    sketch.limit_ms = at_ms + OUTAGE_MS + 2_000;
    100..at_ms + 7_000
}

/// A node starts alone on an empty database, and then meets the cluster. Only that node may stop serving.
fn stray(sketch: &mut Sketch) -> Range<u64> {
    let host = sketch.host();
    sketch.plan(2_000, Some(7_000), on("isolate", one(host)));
    sketch.plan(2_000, Some(28_000), on("wrong_store", one(host)).with("leads_to", "empty"));
    sketch.plan(2_000, None, on("restart", one(host)));
    sketch.plan(30_010, None, on("restart", one(host)));

    sketch.limit_ms = 32_000;
    24_000..28_000
}

/// Nodes with state folders refuse a standby that lags, even after a restart, until an operator accepts the loss.
fn refused_loss(sketch: &mut Sketch) -> Range<u64> {
    let active = lossy_failover(sketch);
    sketch.plan(1, Some(7_000 + OUTAGE_MS), on("state_folder", Target::ALL));

    if sketch.draw.one_in(2) {
        let nodes = sketch.some();
        sketch.plan(5_100, None, on("restart", nodes));
    }
    sketch.limit_ms = OUTAGE_MS + 40_000;
    active
}

/// All nodes restart on the wrong database at once, so only their state folders can tell.
fn restored(sketch: &mut Sketch) -> Range<u64> {
    let at_ms = back_up(sketch);
    let leads_to = sketch.draw.pick(&["empty", "backup"]);
    sketch.plan(1, None, on("state_folder", Target::ALL));

    sketch.plan(at_ms, Some(OUTAGE_MS), on("wrong_store", Target::ALL).with("leads_to", leads_to));
    sketch.plan(at_ms, None, on("restart", Target::ALL));
    sketch.plan(at_ms + OUTAGE_MS + 10, None, on("restart", Target::ALL));

    sketch.limit_ms = at_ms + OUTAGE_MS + 2_000;
    100..at_ms + 7_000
}

/// A new URL is rolled out while clients pay, with or without restarts.
fn moved(sketch: &mut Sketch) -> Range<u64> {
    let leads_to = sketch.draw.pick(&["copy", "standby"]);
    let restarts = sketch.draw.one_in(2);

    let mut at_ms = 2_000;
    for host in (0..sketch.hosts.len()).map(HostIx) {
        at_ms += sketch.draw.between(100, 7_000);
        sketch.plan(at_ms, None, on("move_store", one(host)).with("leads_to", leads_to));
        if restarts {
            sketch.plan(at_ms, None, on("restart", one(host)));
        }
    }

    sketch.limit_ms = at_ms + 37_000;
    100..at_ms + 2_000
}
