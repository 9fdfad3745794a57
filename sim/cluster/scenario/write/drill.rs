//! Steps and expectations, written.

use firedrill::file::{Page, Written};
use std::collections::BTreeSet;

use firedrill_core::id::NodeId;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::election::Decision;

use super::netting;
use super::targets;
use crate::scenario::catalog::{About, METRIC_LABELS, ending_name, figure_name};
use crate::scenario::model::{
    Bound, EventPattern, Expect, Fact, HostIx, Moment, Scenario, Start, Step, StepIx, Window,
};

/// The drill of a scenario, ready to be written.
#[derive(Debug)]
pub(super) struct Drill<'s> {
    scenario: &'s Scenario,
    /// The steps in the order they are written.
    order: Vec<StepIx>,
    /// By step: its id, its own or one that others need.
    ids: Vec<Option<String>>,
}

impl<'s> Drill<'s> {
    pub(super) fn of(scenario: &'s Scenario) -> Self {
        let order = order(scenario);
        let ids = ids(scenario, &order);
        Self { scenario, order, ids }
    }

    pub(super) fn write_steps(&self, page: &mut Page) {
        let mut above = None;
        for &ix in &self.order {
            if let Some(step) = self.scenario.steps.get(ix.0) {
                self.step(ix, step, above, page);
            }
            above = Some(ix);
        }
    }

    pub(super) fn write_expects(&self, page: &mut Page) {
        for expect in &self.scenario.expects {
            self.expect(expect, page);
        }
    }

    fn id(&self, ix: StepIx) -> Written {
        Written::text(self.ids.get(ix.0).and_then(Option::as_deref).unwrap_or_default())
    }

    /// One step; `above` is the one directly above it.
    fn step(&self, ix: StepIx, step: &Step, above: Option<StepIx>, page: &mut Page) {
        page.section("[[step]]");
        if self.ids.get(ix.0).is_some_and(Option::is_some) {
            page.entry("id", &self.id(ix));
        }
        match &step.start {
            Start::At(at) => page.entry("at", &Written::duration(*at)),
            Start::AfterStep(other, delay) if above == Some(*other) => {
                page.entry("after", &Written::duration(*delay));
            }
            Start::AfterStep(_, delay) | Start::AfterEvent(_, delay) => {
                let when = match &step.start {
                    Start::AfterEvent(pattern, _) => event(self.scenario, pattern),
                    Start::AfterStep(other, _) => self.id(*other),
                    Start::At(_) => Written::duration(*delay),
                };
                page.entry("when", &when);
                if step.each_time {
                    page.entry("each_time", &Written::Atom("true".to_owned()));
                }
                if !delay.is_zero() {
                    page.entry("after", &Written::duration(*delay));
                }
            }
        }
        page.entry(step.action.verb.name, &step.action.written(name_of(self.scenario)));
        for (key, time) in [("for", step.lasts), ("every", step.every), ("until", step.until)] {
            if let Some(time) = time {
                page.entry(key, &Written::duration(time));
            }
        }
    }

    fn expect(&self, expect: &Expect, page: &mut Page) {
        page.section("[[expect]]");
        for (key, moment) in [("from", &expect.from), ("until", &expect.until)] {
            match moment {
                None => {}
                Some(Moment::At(at)) => page.entry(key, &Written::duration(*at)),
                Some(Moment::Step(step)) => page.entry(key, &self.id(*step)),
                Some(Moment::Event(pattern)) => page.entry(key, &event(self.scenario, pattern)),
            }
        }
        let (name, value) = fact(self.scenario, &expect.fact);
        let window = match expect.window {
            Window::By(by) => {
                page.entry("by", &Written::duration(by));
                page.entry(name, &value);
                return;
            }
            Window::Within(within) => {
                page.entry("within", &Written::duration(within));
                page.entry(name, &value);
                return;
            }
            Window::Every(every) => {
                page.entry("always", &Written::table([(name, value)]));
                page.entry("every", &Written::duration(every));
                return;
            }
            Window::Always => "always",
            Window::Never => "never",
            Window::AtEnd => "at_end",
            Window::Sometimes => "sometimes",
        };
        page.entry(window, &Written::table([(name, value)]));
    }
}

/// Puts the steps of a scenario in the order in which they are written, each with the id that others need there. The
/// random choice for a symbol depends on the place and the id of its step, so a scenario that was read from several
/// files has to run like the single file.
pub(in crate::scenario) fn put_in_order(scenario: &mut Scenario) {
    let order = order(scenario);
    if order.is_sorted() {
        return;
    }
    let mut ids = ids(scenario, &order);
    let place = |ix: StepIx| StepIx(order.iter().position(|&old| old == ix).unwrap_or(ix.0));
    let mut steps = Vec::with_capacity(order.len());
    for &StepIx(ix) in &order {
        let mut step = scenario.steps[ix].clone();
        step.id = ids[ix].take();
        if let Start::AfterStep(other, _) = &mut step.start {
            *other = place(*other);
        }
        steps.push(step);
    }
    scenario.steps = steps;
    for expect in &mut scenario.expects {
        for moment in [&mut expect.from, &mut expect.until] {
            if let Some(Moment::Step(step)) = moment {
                *step = place(*step);
            }
        }
    }
}

/// The steps in their order if that is the order in which they fire, as the reader requires within one file;
/// otherwise, if an include changed the order, sorted by the moment from which they count.
///
/// A step that waits for an event stays right behind the step before it, from which on it waits.
fn order(scenario: &Scenario) -> Vec<StepIx> {
    let steps = &scenario.steps;
    let at = |step: &Step| if let Start::At(at) = step.start { Some(at) } else { None };
    let mut order: Vec<StepIx> = (0..steps.len()).map(StepIx).collect();
    if steps.iter().filter_map(at).is_sorted() {
        return order;
    }
    let mut moments = Vec::with_capacity(steps.len());
    for step in steps {
        let moment = match &step.start {
            Start::At(at) => *at,
            Start::AfterStep(other, _) => moments.get(other.0).copied().unwrap_or_default(),
            Start::AfterEvent(..) => moments.last().copied().unwrap_or_default(),
        };
        moments.push(moment);
    }
    order.sort_by_key(|ix| moments.get(ix.0).copied());
    order
}

/// The ids that steps have, and one for every other step that something refers to by more than its place.
fn ids(scenario: &Scenario, order: &[StepIx]) -> Vec<Option<String>> {
    let steps = &scenario.steps;
    let mut ids: Vec<Option<String>> = steps.iter().map(|step| step.id.clone()).collect();
    let mut taken: BTreeSet<String> = ids.iter().flatten().cloned().collect();
    let mut needed: Vec<StepIx> = Vec::new();
    for (place, ix) in order.iter().enumerate() {
        let above = place.checked_sub(1).and_then(|place| order.get(place));
        if let Some(Start::AfterStep(other, _)) = steps.get(ix.0).map(|step| &step.start)
            && above != Some(other)
        {
            needed.push(*other);
        }
    }
    for expect in &scenario.expects {
        for moment in [&expect.from, &expect.until] {
            if let Some(Moment::Step(step)) = moment {
                needed.push(*step);
            }
        }
    }
    for ix in needed {
        if let (Some(id @ None), Some(step)) = (ids.get_mut(ix.0), steps.get(ix.0)) {
            let name = step.action.verb.name;
            let numbered = (2..).map(|n| format!("{name}-{n}"));
            let fresh = std::iter::once(name.to_owned()).chain(numbered).find(|name| !taken.contains(name));
            taken.extend(fresh.clone());
            *id = fresh;
        }
    }
    ids
}

/// The names of hosts.
fn name_of<'s>(scenario: &'s Scenario) -> impl Fn(HostIx) -> &'s str {
    |host| scenario.hosts.get(host.0).map_or("", |host| host.name.as_str())
}

/// A fact's word and its value.
fn fact(scenario: &Scenario, fact: &Fact) -> (&'static str, Written) {
    let on = |on: &[HostIx]| (!on.is_empty()).then(|| ("on", targets::hosts(scenario, on)));
    match fact {
        Fact::View { on: whose, members } => {
            let members = Written::List(members.iter().map(|id| member(scenario, id)).collect());
            let value = match on(whose) {
                None => members,
                Some(on) => Written::table([on, ("members", members)]),
            };
            ("view", value)
        }
        Fact::Counter { on: whose, name, value } => {
            let entries = [("name", Written::text(name.as_str())), bound(*value)];
            ("counter", Written::table(entries.into_iter().chain(on(whose))))
        }
        Fact::Event(pattern) => match rows_of(pattern) {
            Some(host) => ("sealed_by", targets::host(scenario, host)),
            None => ("event", event(scenario, pattern)),
        },
        Fact::Metric { on: whose, name, label, value } => {
            let label = label.as_ref().and_then(|(label, value)| {
                METRIC_LABELS
                    .into_iter()
                    .find(|known| known == label)
                    .map(|known| (known, Written::text(value)))
            });
            let entries = std::iter::once(("name", Written::text(name)))
                .chain(label)
                .chain([bound(*value)])
                .chain(on(whose));
            ("metric", Written::table(entries))
        }
        Fact::Lease { on: whose, holder, epoch } => {
            let holder = holder.as_ref().map(|id| ("holder", member(scenario, id)));
            let epoch = epoch.map(|epoch| ("epoch", Written::number(epoch.0)));
            ("lease", Written::table(holder.into_iter().chain(epoch).chain(on(whose))))
        }
        Fact::Claim(_, claim) => (claim.subject, claim.written(name_of(scenario))),
        Fact::Decision { on: whose, decision, successor } => {
            let name = Decision::NAMES.get(*decision).copied().unwrap_or_default();
            let word = match successor {
                Some(id) => format!("{name}_{}", member_name(scenario, id)),
                None => name.to_owned(),
            };
            ("decision", Written::table(on(whose).into_iter().chain([("is", Written::text(&word))])))
        }
        Fact::Audit { on: whose, figure, value } => {
            let (key, reading) = bound(*value);
            let reading = match value {
                Bound::Equals(places) | Bound::AtLeast(places) | Bound::AtMost(places)
                    if figure.is_amount() =>
                {
                    Written::text(&Decimal::from_units(u128::from(*places)).to_string())
                }
                Bound::Equals(_) | Bound::AtLeast(_) | Bound::AtMost(_) | Bound::Truth => reading,
            };
            let figure = ("figure", Written::text(figure_name(*figure)));
            ("audit", Written::table([figure, (key, reading)].into_iter().chain(on(whose))))
        }
        Fact::Balance { account, currency, reserved, value } => {
            ("balance", netting::balance(account, currency, *reserved, *value))
        }
        Fact::Session { scope, writer, phase, value } => {
            let writer = writer.as_ref().map(|id| member(scenario, id));
            ("session", netting::session(scope.as_ref(), writer, *phase, bound(*value)))
        }
    }
}

/// The host whose rows an event means, when it means any row of it.
fn rows_of(pattern: &EventPattern) -> Option<HostIx> {
    let EventPattern { event, rejected: _, subject, on: _, reason, epoch, elapsed } = pattern;
    let any = subject.is_none() && reason.is_none() && epoch.is_none() && elapsed.is_none();
    pattern.on.filter(|_| any && event.name == "sealed")
}

fn bound(bound: Bound) -> (&'static str, Written) {
    match bound {
        Bound::Equals(value) => ("equals", Written::number(value)),
        Bound::AtLeast(value) => ("at_least", Written::number(value)),
        Bound::AtMost(value) => ("at_most", Written::number(value)),
        Bound::Truth => ("equals", Written::text("truth")),
    }
}

/// An event: what happened to which member, seen where, and why.
fn event(scenario: &Scenario, pattern: &EventPattern) -> Written {
    let host = pattern.on.map(|host| targets::host(scenario, host));
    let anybody = || Written::text("any");
    let (what, on) = match (pattern.event.about, pattern.rejected) {
        (About::Host, _) => (host.unwrap_or_else(anybody), None),
        (About::Reason, Some(reason)) => (Written::text(reason.name()), host),
        (About::Member | About::Reason, _) => {
            (pattern.subject.as_ref().map_or_else(anybody, |id| member(scenario, id)), host)
        }
    };
    let reason = pattern.reason.map(|reason| ("reason", Written::text(ending_name(reason))));
    let epoch = pattern.epoch.map(|epoch| ("epoch", Written::number(epoch.0)));
    let elapsed = pattern.elapsed.map(|elapsed| ("elapsed", Written::number(elapsed)));
    let beside = on.map(|on| ("on", on)).into_iter().chain(reason).chain(epoch).chain(elapsed);
    Written::table(std::iter::once((pattern.event.name, what)).chain(beside))
}

/// A member: the name of the first host with the id.
fn member(scenario: &Scenario, id: &NodeId) -> Written {
    Written::text(member_name(scenario, id))
}

fn member_name<'s>(scenario: &'s Scenario, id: &'s NodeId) -> &'s str {
    let host = scenario.hosts.iter().find(|host| host.id == *id);
    host.map_or(id.as_str(), |host| host.name.as_str())
}
