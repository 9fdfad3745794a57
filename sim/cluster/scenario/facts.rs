//! Facts and events: what expectations require and what steps wait for.

use firedrill::file::{self, Entry, Fields, Problems, Table, Value, list, nearest, suggestion};
use firedrill::scenario::{Names, claim};
use firedrill_core::id::CounterName;
use firedrill_core::issuance::window::Epoch;
use firedrill_core::metrics::{IssuanceMetrics, Metrics};
use firedrill_core::wire::Reject;

use super::bounds::{bound, on};
use super::catalog::{self, About, FactName, Kind};
use super::issuance;
use super::model::{Ending, EventPattern, Fact, Span};
use super::netting;
use super::scope::Scope;

/// Reads one fact.
pub(super) fn fact(
    fact: &'static catalog::Fact,
    entry: &Entry,
    scope: &Scope<'_>,
    problems: &mut Problems,
) -> Option<Fact> {
    if let FactName::Lease | FactName::Belief(..) | FactName::SealedBy | FactName::Decision | FactName::Audit =
        fact.fact
        && fact.name != catalog::READY
        && scope.lacks_issuance(fact.name, entry.key_span, problems)
    {
        return None;
    }
    if let FactName::Balance | FactName::Session = fact.fact
        && scope.lacks_netting(fact.name, entry.key_span, problems)
    {
        return None;
    }
    match fact.fact {
        FactName::View => view(entry, scope, problems),
        FactName::Event => {
            let table = file::entry_table(entry, Kind::EVENT, problems)?;
            event(table, entry.key_span, scope, problems).map(Fact::Event)
        }
        FactName::Counter => counter(entry, scope, problems),
        FactName::Metric => metric(entry, scope, problems),
        FactName::Lease => issuance::lease(entry, scope, problems),
        FactName::Belief(sort, _) => {
            claim(fact.name, sort, entry, scope, problems).map(|claim| Fact::Claim(fact, claim))
        }
        FactName::SealedBy => {
            let event = catalog::events().find(|event| event.name == "sealed")?;
            pattern(event, entry, None, scope, problems).map(Fact::Event)
        }
        FactName::Decision => issuance::decision(entry, scope, problems),
        FactName::Audit => issuance::audit(entry, scope, problems),
        FactName::Balance => netting::balance(entry, scope, problems),
        FactName::Session => netting::session(entry, scope, problems),
    }
}

fn view(entry: &Entry, scope: &Scope<'_>, problems: &mut Problems) -> Option<Fact> {
    let (on, members) = match &entry.node.value {
        Value::Table(table) => {
            let fields = Fields::open(table, catalog::VIEW, "`view`", entry.key_span, problems);
            (on(&fields, scope, problems), fields.entry("members")?)
        }
        Value::List(_) => (Some(Vec::new()), entry),
        Value::Text(_) | Value::Int(_) | Value::Float(_) | Value::Bool(_) | Value::Date => {
            file::mistyped(entry, catalog::kinds::MEMBERS, problems);
            return None;
        }
    };
    if matches!(members.node.value, Value::Text(_)) {
        file::mistyped(members, catalog::kinds::MEMBERS, problems);
        return None;
    }
    let mut ids: Vec<_> =
        scope.named(members, problems)?.into_iter().filter_map(|host| scope.id(host)).collect();
    ids.sort();
    ids.dedup();
    Some(Fact::View { on: on?, members: ids })
}

fn counter(entry: &Entry, scope: &Scope<'_>, problems: &mut Problems) -> Option<Fact> {
    let table = file::entry_table(entry, Kind::table(catalog::COUNTER), problems)?;
    let fields = Fields::open(table, catalog::COUNTER, "`counter`", entry.key_span, problems);
    let on = on(&fields, scope, problems);
    let value = bound(&fields, "counter", entry.key_span, problems);
    let name = fields.text("name", problems)?;
    if !scope.counters.iter().any(|counter| counter == name) {
        let known = || scope.counters.iter().map(String::as_str);
        let help = match scope.counters.is_empty() {
            true => "add a [[workload]] that increments it".to_owned(),
            false => suggestion(name, known, "the counters"),
        };
        let span = fields.entry("name")?.node.span;
        problems.add(span, format!("no workload increments the counter `{name}`"), "always 0").help(help);
    }
    Some(Fact::Counter { on: on?, name: CounterName::new(name).ok()?, value: value? })
}

fn metric(entry: &Entry, scope: &Scope<'_>, problems: &mut Problems) -> Option<Fact> {
    let table = file::entry_table(entry, Kind::table(catalog::METRIC), problems)?;
    let fields = Fields::open(table, catalog::METRIC, "`metric`", entry.key_span, problems);
    let on = on(&fields, scope, problems);
    let value = bound(&fields, "metric", entry.key_span, problems);
    let name = fields.text("name", problems)?;
    let label = label(&fields, name, problems)?;
    Some(Fact::Metric { on: on?, name: name.to_owned(), label, value: value? })
}

/// The label that picks one series of the metric: demanded where it has several, refused where it has none.
fn label(fields: &Fields<'_>, name: &str, problems: &mut Problems) -> Option<Option<(String, String)>> {
    let (metrics, issuance) = (Metrics::default(), IssuanceMetrics::default());
    let series = || metrics.series().chain(issuance.series());
    let place = fields.entry("name")?.node.span;
    let labels: Vec<_> = series().filter(|series| series.name == name).map(|series| series.label).collect();
    if labels.is_empty() {
        let mut names: Vec<&'static str> = series().map(|series| series.name).collect();
        names.dedup();
        if ["firedrill_cluster_folds_blocked", "firedrill_cluster_nodes_folded"].contains(&name) {
            problems
                .add(place, format!("drills do not count `{name}`"), "a metric of real nodes")
                .help("use an expectation about `cells`, or call `status` with `shows` on turmoil");
            return None;
        }
        if name.starts_with("firedrill_netting_") {
            problems
                .add(place, format!("drills do not count `{name}`"), "a metric of real nodes")
                .help("use an expectation about `balance` or `session` instead");
            return None;
        }
        problems.add(place, format!("unknown metric `{name}`"), "no node exports it").help(suggestion(
            name,
            || names.iter().copied(),
            "the metrics",
        ));
        return None;
    }
    let wanted = labels.iter().flatten().next().map(|(label, _)| *label);
    for other in catalog::METRIC_LABELS {
        if let Some(entry) = fields.entry(other).filter(|_| wanted != Some(other)) {
            problems
                .add(entry.key_span, format!("`{name}` has no `{other}`"), "not a label of this metric")
                .help("remove it");
        }
    }
    let Some(wanted) = wanted else { return Some(None) };
    let known = || labels.iter().flatten().map(|(_, value)| *value);
    if fields.entry(wanted).is_none() {
        problems
            .add(place, format!("`{name}` has a series for each {wanted}"), format!("`{wanted}` is missing"))
            .help(format!("add `{wanted}`: one of {}", list(known())));
        return None;
    }
    let value = fields.text(wanted, problems)?;
    if !known().any(|known| known == value) {
        let span = fields.entry(wanted)?.node.span;
        problems.add(span, format!("`{name}` has no {wanted} `{value}`"), "no such series").help(suggestion(
            value,
            known,
            "the choices",
        ));
        return None;
    }
    Some(Some((wanted.to_owned(), value.to_owned())))
}

/// Keys that may accompany an event's name.
const BESIDE: [&str; 4] = ["on", "reason", "epoch", "elapsed"];

/// Reads `{ EVENT = WHO, on = WHERE, reason = WHY, epoch = NUMBER }`.
pub(super) fn event(
    table: &Table,
    place: Span,
    scope: &Scope<'_>,
    problems: &mut Problems,
) -> Option<EventPattern> {
    let known = |name: &str| catalog::events().find(|event| event.name == name);
    let mut found = None;
    let mut refused = false;
    for entry in table.entries.iter().filter(|entry| !BESIDE.contains(&entry.key.as_str())) {
        match (known(&entry.key), found) {
            (Some(event), None) => found = Some((event, entry)),
            (Some(_), Some((_, first))) => {
                let first: &Entry = first;
                problems
                    .add(entry.key_span, "an event pattern names two events", "the second")
                    .also(first.key_span, "the first")
                    .help("one event at a time");
                refused = true;
            }
            (None, _) => {
                unknown_event(entry, problems);
                refused = true;
            }
        }
    }
    let Some((event, entry)) = found else {
        if !refused {
            problems
                .add(place, "an event pattern names no event", "no event")
                .help(format!("the events are {}", list(catalog::events().map(|event| event.name))));
        }
        return None;
    };
    let reason = ending(event, table.get("reason"), problems);
    let epoch = number(event, event.beside.contains(&"epoch"), table.get("epoch"), problems);
    let elapsed = number(event, event.beside.contains(&"elapsed"), table.get("elapsed"), problems);
    let pattern = pattern(event, entry, table.get("on"), scope, problems)?;
    let (reason, epoch, elapsed) = (reason?, epoch?.map(Epoch), elapsed?);
    (!refused).then_some(EventPattern { reason, epoch, elapsed, ..pattern })
}

/// An optional number next to an event that accepts one; `None` if it was refused.
fn number(
    event: &catalog::Event,
    takes_it: bool,
    entry: Option<&Entry>,
    problems: &mut Problems,
) -> Option<Option<u64>> {
    let Some(entry) = entry else { return Some(None) };
    if !takes_it {
        problems
            .add(entry.key_span, format!("`{}` has no `{}`", event.name, entry.key), "one too many")
            .help("remove it");
        return None;
    }
    let Value::Int(number) = entry.node.value else {
        file::mistyped(entry, Kind::count(0, i64::MAX.unsigned_abs()), problems);
        return None;
    };
    let number = number.and_then(|number| u64::try_from(number).ok());
    if number.is_none() {
        file::out_of_range(entry, (0, u64::MAX), problems);
    }
    number.map(Some)
}

/// The optional `reason` of an event about a connection; `None` when it was refused.
fn ending(event: &catalog::Event, reason: Option<&Entry>, problems: &mut Problems) -> Option<Option<Ending>> {
    let Some(entry) = reason else { return Some(None) };
    let known = || event.reasons().iter().map(|(name, _)| *name);
    if event.reasons().is_empty() {
        let with = catalog::events().filter(|event| !event.reasons().is_empty());
        let help = match event.about {
            About::Reason => format!("`{}` already implies its reason: {}", event.name, event.example),
            About::Member | About::Host => {
                format!("remove it; events with a reason are {}", list(with.map(|event| event.name)))
            }
        };
        problems.add(entry.key_span, format!("`{}` has no `reason`", event.name), "one too many").help(help);
        return None;
    }
    let value = file::text(entry, Kind::TEXT, problems)?;
    let ending = event.reasons().iter().find(|(name, _)| *name == value).map(|(_, ending)| *ending);
    if ending.is_none() {
        let what = format!("`{}` has no reason `{value}`", event.name);
        problems.add(entry.node.span, what, "no such reason").help(suggestion(value, known, "the reasons"));
    }
    ending.map(Some)
}

fn unknown_event(entry: &Entry, problems: &mut Problems) {
    let known = || catalog::events().map(|event| event.name);
    let help = match nearest(&entry.key, BESIDE) {
        Some(beside) => format!("did you mean `{beside}`?"),
        None => suggestion(&entry.key, known, "the events"),
    };
    problems
        .add(entry.key_span, format!("unknown event `{}`", entry.key), "there is no event with this name")
        .help(help);
}

fn pattern(
    event: &'static catalog::Event,
    entry: &Entry,
    on: Option<&Entry>,
    scope: &Scope<'_>,
    problems: &mut Problems,
) -> Option<EventPattern> {
    if event.is_of_issuance() && scope.lacks_issuance(event.name, entry.key_span, problems) {
        return None;
    }
    if event.is_of_netting() && scope.lacks_netting(event.name, entry.key_span, problems) {
        return None;
    }
    let seen_on = match (on, event.about) {
        (Some(on), About::Host) => {
            problems
                .add(on.key_span, format!("`{}` has no `on`", event.name), "one too many")
                .help(format!("`{}` already names its host: {}", event.name, event.example));
            return None;
        }
        (Some(on), About::Member | About::Reason) => {
            let name = file::text(on, Kind::HOST, problems);
            name.and_then(|name| scope.host(name, on.node.span, problems)).map(Some)
        }
        (None, _) => Some(None),
    };
    let kind = if event.about == About::Reason { Kind::TEXT } else { Kind::HOST_OR_ANY };
    let value = file::text(entry, kind, problems)?;
    let pattern = |rejected, subject, on: Option<_>| {
        on.map(|on| EventPattern { event, rejected, subject, on, reason: None, epoch: None, elapsed: None })
    };
    match event.about {
        About::Reason => {
            let known = || Reject::ALL.into_iter().map(Reject::name);
            let reason = Reject::ALL.into_iter().find(|reason| reason.name() == value);
            if reason.is_none() {
                problems
                    .add(entry.node.span, format!("no frame is rejected as `{value}`"), "no such reason")
                    .help(suggestion(value, known, "the reasons"));
            }
            pattern(Some(reason?), None, seen_on)
        }
        About::Member | About::Host if value == "any" => pattern(None, None, seen_on),
        About::Member => {
            let host = scope.host_or_any(value, entry.node.span, problems)?;
            pattern(None, Some(scope.id(host)?), seen_on)
        }
        About::Host => {
            let host = scope.host_or_any(value, entry.node.span, problems)?;
            pattern(None, None, Some(Some(host)))
        }
    }
}
