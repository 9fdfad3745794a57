//! Turns what was done to the cluster into spans with a beginning, an end and a name.
//!
//! The drill describes an action in words, then applies its faults one by one. An action lasts while any of them is
//! active: a partition until the last pair of hosts hears each other again, a kill until the host is started.

use std::collections::BTreeSet;

use firedrill::page::trace::Span;
use firedrill::scenario::{Action, StepIx};
use firedrill_world::Sieve;

use crate::engine::{Fault, OwnFault, StoreFault};
use crate::scenario::catalog::properties::{Properties, Role};
use crate::scenario::model::{DiskHealth, HostIx, Scenario, StoreSpec};

/// Something that a fault changes, and another changes back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Lever {
    Power(HostIx),
    Process(HostIx),
    Disk(HostIx),
    Rate(HostIx),
    Freeze(HostIx),
    Store(HostIx),
    Block(HostIx, HostIx),
    Hold(HostIx, HostIx),
    Sieve(HostIx, HostIx, Sieve, &'static str),
    Link(HostIx, HostIx),
    Corrupt(HostIx, HostIx),
}

/// An act that is under way, or over.
#[derive(Debug)]
struct Act {
    step: StepIx,
    span: Span,
    /// What it holds.
    levers: BTreeSet<Lever>,
    /// It held something, or was asked to end.
    lasted: bool,
    over: bool,
}

/// What was done so far.
#[derive(Debug, Default)]
pub(super) struct Faults {
    acts: Vec<Act>,
}

impl Faults {
    /// The `for` of a step has expired.
    pub(super) fn expire(&mut self, at_us: u64, step: StepIx) {
        // What holds a lever ends with the fault that lets it go.
        if let Some(act) = self.acts.iter_mut().find(|act| !act.over && act.step == step)
            && act.levers.is_empty()
        {
            act.end(at_us);
        }
    }

    /// A step fires on the hosts that `action` names.
    pub(super) fn begin(&mut self, at_us: u64, step: StepIx, action: &Action, text: &str) {
        let verb = action.verb.name.to_owned();
        if verb == "resume_issuance" {
            self.acts
                .iter_mut()
                .filter(|act| act.span.verb == "pause_issuance")
                .for_each(|act| act.end(at_us));
        }

        let lanes = action.args.named().map(|host| host.0).collect();
        let span =
            Span { from_us: at_us, until_us: at_us, text: text.to_owned(), verb, lanes, momentary: false };
        self.acts.push(Act { step, span, levers: BTreeSet::new(), lasted: false, over: false });
    }

    /// A fault is applied.
    pub(super) fn fault(&mut self, at_us: u64, fault: &Fault, scenario: &Scenario) {
        let (levers, begins) = levers(fault, scenario);
        for act in self.acts.iter_mut().filter(|act| !act.over) {
            let before = act.levers.len();
            act.levers.retain(|lever| !levers.contains(lever));
            if act.levers.is_empty() && before > 0 {
                act.end(at_us);
            }
        }
        if !begins {
            return;
        }
        // What follows from no act is the drill's own end of it.
        let Some(act) = self.acts.last_mut().filter(|act| act.span.from_us == at_us) else { return };
        for lever in &levers {
            let store = scenario.hosts.len();
            let touched = match lever {
                Lever::Store(host) => vec![host.0, store],
                Lever::Power(host)
                | Lever::Process(host)
                | Lever::Disk(host)
                | Lever::Rate(host)
                | Lever::Freeze(host) => vec![host.0],
                Lever::Block(from, to)
                | Lever::Hold(from, to)
                | Lever::Sieve(from, to, ..)
                | Lever::Link(from, to)
                | Lever::Corrupt(from, to) => vec![from.0, to.0],
            };
            act.span.lanes.extend(touched);
        }
        act.levers.extend(levers);
        act.lasted = true;
        act.over = false;
    }

    /// All spans, by their beginning.
    pub(super) fn finish(self, end_us: u64) -> Vec<Span> {
        let close = |mut act: Act| {
            act.span.momentary = !act.lasted;
            if act.lasted && !act.over {
                act.span.until_us = end_us;
            }
            act.span.lanes.sort_unstable();
            act.span.lanes.dedup();
            act.span
        };
        // A fault that only ends another one is shown where that one ends.
        let ends = |span: &Span| {
            span.momentary && Properties::named(&span.verb).is_some_and(|row| row.role == Role::EndsFault)
        };
        self.acts.into_iter().map(close).filter(|span| !ends(span)).collect()
    }
}

impl Act {
    fn end(&mut self, at_us: u64) {
        (self.span.until_us, self.over, self.lasted) = (at_us, true, true);
    }
}

/// What a fault moves, and whether away from how it was.
fn levers(fault: &Fault, scenario: &Scenario) -> (BTreeSet<Lever>, bool) {
    let pairs = |pairs: &[(HostIx, HostIx)], lever: fn(HostIx, HostIx) -> Lever| {
        pairs.iter().map(|(from, to)| lever(*from, *to)).collect::<BTreeSet<_>>()
    };
    let one = |lever: Lever| BTreeSet::from([lever]);
    match fault {
        Fault::Kill(host) | Fault::Stop(host) => (one(Lever::Power(*host)), true),
        Fault::Start { host, .. } => (one(Lever::Power(*host)), false),
        Fault::Pause(host) => (one(Lever::Process(*host)), true),
        Fault::Resume(host) => (one(Lever::Process(*host)), false),
        Fault::Disk { host, disk } => (one(Lever::Disk(*host)), *disk != DiskHealth::GOOD),
        Fault::ClockRate { host, rate_ppm } => (one(Lever::Rate(*host)), *rate_ppm != 1_000_000),
        Fault::ClockFreeze { host, frozen } => (one(Lever::Freeze(*host)), *frozen),
        Fault::Own(OwnFault::Store(StoreFault::Way { host, spec })) => {
            (one(Lever::Store(*host)), *spec != StoreSpec::GOOD)
        }
        Fault::Block(all) => (pairs(all, Lever::Block), true),
        Fault::Unblock(all) => (pairs(all, Lever::Block), false),
        Fault::Hold(all) => (pairs(all, Lever::Hold), true),
        Fault::Release(all) => (pairs(all, Lever::Hold), false),
        Fault::Sift { ways, kind, how, stands } => {
            (ways.iter().map(|(from, to)| Lever::Sieve(*from, *to, *how, kind)).collect(), *stands)
        }
        Fault::Link(all, spec) => (pairs(all, Lever::Link), *spec != scenario.net),
        Fault::Corrupt(all, rate_ppm) => (pairs(all, Lever::Corrupt), *rate_ppm > 0),
        Fault::Own(OwnFault::Store(StoreFault::Crash | StoreFault::ClockStep(_) | StoreFault::Tamper(_)))
        | Fault::ClockStep { .. }
        | Fault::Replay { .. }
        | Fault::Own(
            OwnFault::HalfOpen(_)
            | OwnFault::Forge { .. }
            | OwnFault::Flood { .. }
            | OwnFault::Secrets { .. },
        ) => (BTreeSet::new(), false),
    }
}
