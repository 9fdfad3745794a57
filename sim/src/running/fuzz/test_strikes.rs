//! The faults by which a drill puts the hosts of a turmoil test into one [situation](super::situations).

use firedrill_world::HostIx;

use super::aims::{Aims, Begins, Fault, POWER_LOSS, RECOVERY_MS, SPLIT_MS, role, some_of};
use super::draw::Draw;
use super::rota::Pair;
use super::situations::{Course, Length};
use super::test_faults::TestFault;
use super::test_points::PointAim;
use super::timed::{Timed, millis};
use crate::model::scenario::{Action, Breakpoint, CallFilter, Facility, Operation, Target, Value, VerbId};

/// A test is short, and the retries of its clients are often limited.
const STRIKES_MAX: u64 = 4;
/// The share of reordered packets. Most have to be on time, or none would overtake another.
const REORDERED_PPM: [u32; 3] = [100_000, 250_000, 500_000];
/// How long after a restart the waiting requests arrive. A host may need a moment before it listens.
const EARLY_REQUEST_MS: [u64; 5] = [1, 1, 3, 10, 30];
/// Callers have to come back within an outage, and must not yet have given up that attempt.
const SHORT_OUTAGE_MS: (u64, u64) = (100, 600);
/// The key that ends the delay of a task early, and how long such a delay lasts at most.
const UNTIL_OVERTAKEN: &str = "until_overtaken";
const OVERTAKEN_WITHIN_MS: u64 = 9_000;

impl Aims {
    /// One strike at a point, and sometimes a second one during the recovery. Further strikes would miss their counts.
    pub(super) fn strikes_at(
        &self,
        timed: &Timed,
        pair: &Pair,
        point: PointAim,
        draw: &mut Draw<'_>,
    ) -> Vec<Fault> {
        let kind = pair.situation.on_turmoil.expect("a test has only situations that turmoil can express");
        let operation = point.breakpoint.operation;
        let is_power_loss = (kind == TestFault::PowerLoss).then_some(Value::Truth(true));
        let mut action =
            Action::new(pair.verb).with("target", Target::THERE).with_some(POWER_LOSS, is_power_loss);
        let mut lasts_ms = length_ms(pair, draw);

        // Most races need another task to pass, which may take as long as the timeout of a client.
        if kind == TestFault::DelayedTask && draw.one_in(4).is_none() {
            action = action.with(UNTIL_OVERTAKEN, Value::Truth(true));
            lasts_ms = OVERTAKEN_WITHIN_MS;
        } else if draw.one_in(2).is_some() {
            // Clients that can go on without the host have to outlast the fault.
            lasts_ms = lasts_ms.min(room_ms(timed));
        }

        let first = Fault {
            begins: Begins::At(point.breakpoint),
            ..Fault::timed(point.at_ms, lasts_ms, action.clone())
        };
        let mut faults = vec![first];
        if pair.verb.id() != VerbId::Kill || timed.intensity.is_some_and(|most| most <= 1) {
            return faults;
        }

        // A crash between two parts of a write ends the stream inside a message, without an error.
        if kind == TestFault::Crash
            && matches!(operation, Operation::Answer | Operation::Send)
            && let Some(short_writes) = timed.find(VerbId::ShortWrites).filter(|_| timed.intensity.is_none())
            && draw.one_in(2).is_some()
        {
            let short_writes = Action::new(short_writes).with("target", Target::Hosts(pair.hosts.clone()));
            faults.push(Fault::timed(0, millis(timed.end).max(1), short_writes));
        }

        // With replicas, the next call would be that of a host which is still up.
        let [host] = pair.hosts[..] else { return faults };
        let calls_of_start = timed.work.calls_of_start(host);
        let leaves_unsynced = kind == TestFault::Crash && self.loses_power && operation.is_on_file();

        let (operation, nth) = if draw.one_in(3).is_some() {
            (Operation::Any, draw.between((1, calls_of_start.len() as u64)))
        } else if leaves_unsynced {
            // The host may have recovered that data, and served it without a sync. It can be lost until the first sync after the start.
            action = action.with(POWER_LOSS, Value::Truth(true));
            let syncs_of_start = calls_of_start.iter().filter(|call| **call == Operation::Sync).count();
            (Operation::Sync, syncs_of_start as u64 + 1)
        } else {
            return faults;
        };
        let again = Breakpoint {
            operation,
            object: String::new(),
            filter: CallFilter::default(),
            nth,
            from: None,
            on: vec![host.0],
        };

        // The same estimate keeps it behind the step from which it counts.
        let second = Fault::timed(point.at_ms, lasts_ms.max(length_ms(pair, draw)), action);
        faults.push(Fault { begins: Begins::At(again), ..second });
        faults
    }

    /// `number` counts the earlier drills of the pair.
    pub(super) fn strikes(&self, timed: &Timed, pair: &Pair, number: u64, draw: &mut Draw<'_>) -> Vec<Fault> {
        let kind = pair.situation.on_turmoil.expect("a test has only situations that turmoil can express");
        let count = u64::from(pair.situation.strikes).min(timed.intensity.unwrap_or(STRIKES_MAX));

        // Some tests wait for a fault to end, and others go on without the host.
        let is_held_up = draw.one_in(2).is_some();
        let mut faults: Vec<Fault> = Vec::new();
        let mut companions = Vec::new();

        for index in 0..count {
            let host = draw.one_of(&pair.hosts);
            let held_up_ms: u64 =
                if is_held_up { faults.iter().map(|fault| fault.lasts_ms).sum() } else { 0 };
            let earliest_ms =
                faults.last().map_or(0, |last| last.at_ms + last.lasts_ms + draw.between((1, RECOVERY_MS)));

            let at_ms = (work_ms(timed, host, index, count, draw) + held_up_ms).max(earliest_ms);
            let mut lasts_ms = length_ms(pair, draw);
            let ends_in_restart = matches!(kind, TestFault::Crash | TestFault::PowerLoss)
                || pair.situation.course == Course::ThenPowerLoss;
            if ends_in_restart && (!is_held_up || index == 0 && count > 1) {
                // Only clients that outlast the restart can see what was lost.
                lasts_ms = lasts_ms.min(room_ms(timed));
            }
            let mut fault = Fault::timed(at_ms, lasts_ms, self.action(timed, pair, kind, host, draw));

            if pair.situation.course == Course::FirstStart {
                fault.at_ms = draw.between((1, (millis(timed.end) / 4).min(RECOVERY_MS)));
            } else if pair.situation.course == Course::AgainInRecovery {
                match faults.last() {
                    Some(last) if index % 2 == 1 && last.is_timed() => {
                        fault.at_ms = earliest_ms;
                        fault.actions.clone_from(&last.actions);
                    }
                    _ => self.perhaps_aim_at_line(&mut fault, pair, draw),
                }
            } else if stops_no_work(kind) && index == 0 {
                // The test needs no undisturbed start.
                fault.at_ms /= 4;
            }

            // A restart hides what a fault did to the running host, so every second drill has none after its first strike.
            let is_alone = timed.intensity.is_some() || index == 0 && number % 2 == 1;

            // A request during the recovery is nothing without its companions.
            if !is_alone || kind == TestFault::EarlyRequest {
                companions.extend(self.companions(timed, pair, &fault, draw));
            }
            faults.push(fault);
        }

        faults.extend(companions);
        faults
    }

    /// The other faults that a situation needs around a strike.
    fn companions(&self, timed: &Timed, pair: &Pair, strike: &Fault, draw: &mut Draw<'_>) -> Vec<Fault> {
        let victim = Target::Hosts(strike.actions[0].args.hosts("target").to_vec());
        let inbound = |verb| Action::new(verb).with("from", Target::ALL).with("to", victim.clone());
        let end_ms = strike.at_ms + strike.lasts_ms;
        let mut faults = Vec::new();

        if pair.situation.on_turmoil == Some(TestFault::EarlyRequest) {
            let held_ms = strike.lasts_ms + draw.one_of(&EARLY_REQUEST_MS);
            faults.extend(
                timed.find(VerbId::Hold).map(|hold| Fault::timed(strike.at_ms, held_ms, inbound(hold))),
            );

            // A request follows its connection by one latency, which may be longer than the recovery.
            let least = timed.like.net.latency_min;
            let quick = timed
                .find(VerbId::Link)
                .map(|link| inbound(link).with("latency", Value::Range(least, least)));
            faults.extend(quick.map(|quick| Fault::timed(end_ms, RECOVERY_MS, quick)));
        }

        if pair.situation.course == Course::ThenPowerLoss
            && let Some(kill) = timed.find(VerbId::Kill)
        {
            let is_power_loss = self.loses_power.then_some(Value::Truth(true));
            let kill = Action::new(kill).with("target", victim).with_some(POWER_LOSS, is_power_loss);

            // Before the fault ends, the data is still unsynced. Afterwards, the host may believe that a retry has synced it.
            let later_ms = draw.between((1, RECOVERY_MS.min(room_ms(timed))));
            faults.push(Fault::timed(
                draw.one_of(&[end_ms - 1, end_ms + later_ms]),
                millis(draw.span(10, 1)).min(room_ms(timed)),
                kill,
            ));
        }
        faults
    }

    fn perhaps_aim_at_line(&self, fault: &mut Fault, pair: &Pair, draw: &mut Draw<'_>) {
        if draw.one_in(2).is_some()
            && let Some((line, from_ms)) = self.line(&pair.hosts, fault.at_ms, draw)
            && !line.on.is_empty()
        {
            fault.at_ms = from_ms;
            fault.begins = Begins::CountedFromItsTime(line);
            fault.actions =
                fault.actions.drain(..).map(|action| action.with("target", Target::THERE)).collect();
        }
    }

    fn action(
        &self,
        timed: &Timed,
        pair: &Pair,
        kind: TestFault,
        host: HostIx,
        draw: &mut Draw<'_>,
    ) -> Action {
        // Any server may have a role, and the result has to count for this service.
        let role = if pair.hosts == self.servers(timed) { role(draw) } else { None };
        let victim = match (draw.between((1, 6)), role) {
            (1, _) if pair.verb.id().harms_host() => Target::Hosts(pair.hosts.clone()),
            (2..=4, Some(role)) => role,
            _ => Target::Hosts(vec![host]),
        };

        let action = Action::new(pair.verb);
        match kind {
            TestFault::Pause | TestFault::DelayedTask => unreachable!("no drill has these without a point"),
            TestFault::EarlyRequest => action.with("target", Target::Hosts(vec![host])),
            TestFault::Disk | TestFault::FailedSync => {
                let host = draw.one_of(&timed.work.users(Facility::Files, &pair.hosts));
                (pair.situation.values)(action, draw).with("target", Target::Hosts(vec![host]))
            }
            TestFault::ShortReads | TestFault::ShortWrites | TestFault::Truncation => {
                // Clients have no cells of their own, and the same bugs in their framing.
                let clients = draw.one_in(2).map(|()| timed.work.users(Facility::Streams, &self.clients));
                action
                    .with("target", Target::Hosts([pair.hosts.clone(), clients.unwrap_or_default()].concat()))
            }
            TestFault::Crash | TestFault::Reset => action.with("target", victim),
            TestFault::PowerLoss => action.with("target", victim).with(POWER_LOSS, Value::Truth(true)),
            TestFault::ClockStep => (pair.situation.values)(action, draw).with("target", victim),
            TestFault::Partition if action.does(VerbId::Isolate) => action.with("target", victim),
            TestFault::Partition => {
                // A server that is cut off together with a client can give stale answers.
                let clients = if pair.hosts.len() > 1 { some_of(&self.clients, draw) } else { Vec::new() };
                action.with("groups", Value::Groups(vec![Target::Hosts([vec![host], clients].concat())]))
            }
            TestFault::CutInbound => action.with("from", Target::ALL).with("to", victim),
            TestFault::CutOutbound => action.with("from", victim).with("to", Target::ALL),
            TestFault::Latency => {
                let usual = timed.like.net;
                let longest = usual.latency_max.saturating_add(draw.span(100, 1));
                action
                    .with("from", Target::ALL)
                    .with("to", victim)
                    .with("latency", Value::Range(usual.latency_min, longest))
            }
            TestFault::Reordering => {
                let reorder = Value::Ppm(draw.one_of(&REORDERED_PPM));
                action.with("from", Target::ALL).with("to", Target::ALL).with("reorder", reorder)
            }
        }
    }
}

/// A moment just before a packet of this host, in the strike's part of the run without faults.
fn work_ms(timed: &Timed, host: HostIx, index: u64, count: u64, draw: &mut Draw<'_>) -> u64 {
    let end_ms = millis(timed.end);
    let from_ms = end_ms * index / count;
    let until_ms = end_ms * (index + 1) / count;

    let packets = timed.traffic.iter().filter(|packet| packet.from == host || packet.to == host);
    let moments: Vec<u64> = packets
        .map(|packet| packet.sent.as_micros() / 1_000)
        .filter(|at_ms| (from_ms..=until_ms).contains(at_ms))
        .collect();
    if moments.is_empty() { draw.between((from_ms, until_ms)) } else { draw.one_of(&moments) }
}

/// A part of the run without faults that leaves time for more.
fn room_ms(timed: &Timed) -> u64 {
    (millis(timed.end) / 4).max(2)
}

const fn stops_no_work(kind: TestFault) -> bool {
    matches!(
        kind,
        TestFault::Latency | TestFault::Reordering | TestFault::ShortReads | TestFault::ShortWrites
    )
}

fn length_ms(pair: &Pair, draw: &mut Draw<'_>) -> u64 {
    match pair.situation.on_turmoil.expect("a test has only situations that turmoil can express") {
        TestFault::ClockStep | TestFault::Reset => 1,
        TestFault::Crash | TestFault::PowerLoss | TestFault::DelayedTask => millis(draw.span(10, 2)),
        TestFault::EarlyRequest => draw.between(SHORT_OUTAGE_MS),
        TestFault::Disk if pair.situation.length == Length::Long => draw.between(SPLIT_MS),
        TestFault::CutInbound
        | TestFault::CutOutbound
        | TestFault::Truncation
        | TestFault::Disk
        | TestFault::FailedSync => millis(draw.span(100, 1)),
        TestFault::Pause
        | TestFault::Partition
        | TestFault::Latency
        | TestFault::Reordering
        | TestFault::ShortReads
        | TestFault::ShortWrites => draw.between((SPLIT_MS.1 / 3, SPLIT_MS.1)),
    }
}
