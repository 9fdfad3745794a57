//! The faults by which a drill puts the hosts of a turmoil test into one [situation](super::situations).

use firedrill_world::HostIx;

use super::aims::{Aims, Fault, POWER_LOSS, RECOVERY_MS, SPLIT_MS, role, some_of};
use super::draw::Draw;
use super::rota::Pair;
use super::situations::{Course, TestFault};
use super::timed::{Timed, acts_on_hosts, millis};
use crate::model::scenario::{Action, Target, Value};

/// A test is short, and the retries of its clients are often limited.
const STRIKES_MAX: u64 = 4;
/// The share of reordered packets. Most have to be on time, or none would overtake another.
const REORDERED_PPM: [u32; 3] = [100_000, 250_000, 500_000];

impl Aims {
    pub(super) fn strikes(&self, timed: &Timed, pair: &Pair, draw: &mut Draw<'_>) -> Vec<Fault> {
        let kind = pair.situation.on_turmoil.expect("a test has only situations that turmoil can express");
        let count = u64::from(pair.situation.strikes).min(timed.intensity.unwrap_or(STRIKES_MAX));

        // Some tests wait for a fault to end, and others go on without the host.
        let is_held_up = draw.one_in(2).is_some();
        let mut faults: Vec<Fault> = Vec::new();

        for index in 0..count {
            let host = draw.one_of(&pair.hosts);
            let held_up_ms: u64 =
                if is_held_up { faults.iter().map(|fault| fault.lasts_ms).sum() } else { 0 };
            let earliest_ms =
                faults.last().map_or(0, |last| last.at_ms + last.lasts_ms + draw.between((1, RECOVERY_MS)));

            let at_ms = (work_ms(timed, host, index, count, draw) + held_up_ms).max(earliest_ms);
            let mut fault = Fault {
                at_ms,
                lasts_ms: length_ms(kind, draw),
                actions: vec![self.action(timed, pair, kind, host, draw)],
                line: None,
            };

            if pair.situation.course == Course::FirstStart {
                fault.at_ms = draw.between((1, (millis(timed.end) / 4).min(RECOVERY_MS)));
            } else if pair.situation.course == Course::AgainInRecovery {
                match faults.last() {
                    Some(last) if index % 2 == 1 && last.line.is_none() => {
                        fault.at_ms = earliest_ms;
                        fault.actions.clone_from(&last.actions);
                    }
                    _ => self.perhaps_aim_at_line(&mut fault, pair, draw),
                }
            } else if matches!(kind, TestFault::Latency | TestFault::Reordering) && index == 0 {
                // These stop no work, so the test needs no undisturbed start.
                fault.at_ms /= 4;
            }
            faults.push(fault);
        }
        faults
    }

    fn perhaps_aim_at_line(&self, fault: &mut Fault, pair: &Pair, draw: &mut Draw<'_>) {
        if draw.one_in(2).is_some()
            && let Some((line, from_ms)) = self.line(&pair.hosts, fault.at_ms, draw)
            && !line.on.is_empty()
        {
            fault.at_ms = from_ms;
            fault.line = Some(line);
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
            (1, _) if acts_on_hosts(pair.verb) => Target::Hosts(pair.hosts.clone()),
            (2..=4, Some(role)) => role,
            _ => Target::Hosts(vec![host]),
        };

        let action = Action::new(pair.verb);
        match kind {
            TestFault::Crash => action.with("target", victim),
            TestFault::PowerLoss => action.with("target", victim).with(POWER_LOSS, Value::Truth(true)),
            TestFault::ClockStep => (pair.situation.values)(action, draw).with("target", victim),
            TestFault::Partition if action.is("isolate") => action.with("target", victim),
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

fn length_ms(kind: TestFault, draw: &mut Draw<'_>) -> u64 {
    match kind {
        TestFault::ClockStep => 1,
        TestFault::Crash | TestFault::PowerLoss => millis(draw.span(10, 2)),
        TestFault::CutInbound | TestFault::CutOutbound => millis(draw.span(100, 1)),
        TestFault::Partition | TestFault::Latency | TestFault::Reordering => {
            draw.between((SPLIT_MS.1 / 3, SPLIT_MS.1))
        }
    }
}
