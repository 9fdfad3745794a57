//! `[[step]]`: when each fires, and what its one verb is.

use std::time::Duration;

use firedrill_world::HostIx;

use super::action::Action;
use super::args::{Target, Value};
use super::model::{Start, Step, StepIx};
use super::scene::{Ids, Scene, step, within_limit};
use super::values::action;
use super::verb::{Need, Verb};
use super::verb_table::VerbId;
use crate::model::file::values::words;
use crate::model::file::{
    Entry, Fields, Key, Kind, Problems, Span, Table, Value as Written, id, key, list, mistyped, text, wrong,
};

/// `[[step]]`, its one verb excepted.
pub const STEP: &[Key] = &[
    key("id", Kind::ID, "A name that `when` and `from` can refer to."),
    key("at", Kind::DURATION, "Fires at this time from the start."),
    key(
        "when",
        Kind::WHEN,
        "Fires when the named earlier step fires, or at the first matching event after the previous step.",
    ),
    key("after", Kind::DURATION, "Fires this long after `when`, or after the previous step."),
    key("for", Kind::DURATION, "Undoes the fault after this long."),
    key("every", Kind::DURATION, "Repeats the step at this interval."),
    key(
        "each_time",
        Kind::FLAG,
        "Fires at every event that matches `when`, not only the first. Without `after`, a step fires at most \
         once per instant, because it may cause the next matching event itself.",
    ),
    key(
        "until",
        Kind::DURATION,
        "The time after which `every` and `each_time` stop repeating the step. Required with `every` \
         [default: the time limit, for `each_time`].",
    ),
];

/// The ids of all steps, with their places. Two steps with one id are a problem.
pub fn ids(tables: &[(Span, &Table)], problems: &mut Problems) -> Ids {
    let mut ids = Ids::new();
    for (ix, (_, table)) in tables.iter().enumerate() {
        let Some(entry) = table.get("id") else { continue };
        let Some(name) = text(entry, Kind::ID, problems) else { continue };
        if let Err(why) = id(name) {
            wrong(entry, Kind::ID, &why, problems);
        } else if let Some((_, first)) = ids.get(name) {
            problems
                .add(entry.node.span, format!("two steps have the id `{name}`"), "the second")
                .also(*first, "the first")
                .help("ids are unique, over included files too");
        } else {
            ids.insert(name.to_owned(), (StepIx(ix), entry.node.span));
        }
    }
    ids
}

/// Every step, and the earliest moment that each can fire.
#[derive(Debug)]
pub struct Steps<E> {
    /// The steps, in the order of the file.
    pub steps: Vec<Step<E>>,
    /// The earliest moment of each, as far as the file tells.
    pub earliest: Vec<Duration>,
    /// The latest `at` so far: steps stand in the order they fire.
    latest_at: Option<(Duration, Span)>,
    /// Hosts of `nodes.later` that a step so far starts.
    added: Vec<HostIx>,
}

/// Reads every step.
pub fn steps<S: Scene>(tables: &[(Span, &Table)], scene: &S, problems: &mut Problems) -> Steps<S::Event> {
    steps_with(tables, scene, &Triggers { read: S::event, counts_from: |_| None }, problems)
}

/// How a table under `when` becomes a trigger of type `E`.
pub(super) struct Triggers<S, E> {
    pub(super) read: fn(&S, &Table, Span, &mut Problems) -> Option<E>,
    /// The moment from which a step waits for the trigger, unless that is when the step before it fires.
    pub(super) counts_from: fn(&E) -> Option<Duration>,
}

/// Reads every step, where steps can wait for more than events.
pub(super) fn steps_with<S: Scene, E>(
    tables: &[(Span, &Table)],
    scene: &S,
    triggers: &Triggers<S, E>,
    problems: &mut Problems,
) -> Steps<E> {
    let mut steps = Steps { steps: Vec::new(), earliest: Vec::new(), latest_at: None, added: Vec::new() };
    for (ix, (span, table)) in tables.iter().enumerate() {
        let step = steps.step(StepIx(ix), table, *span, scene, triggers, problems);
        steps.steps.extend(step);
    }
    for (host, place) in scene.later().into_iter().filter(|(host, _)| !steps.added.contains(host)) {
        let name = name(scene, host);
        problems
            .add(place, format!("no step starts `{name}`"), "it would never run")
            .help(format!("add a [[step]] with add_node = \"{name}\", or leave the host out"));
    }
    steps
}

impl<E> Steps<E> {
    fn step<S: Scene>(
        &mut self,
        ix: StepIx,
        table: &Table,
        span: Span,
        scene: &S,
        triggers: &Triggers<S, E>,
        problems: &mut Problems,
    ) -> Option<Step<E>> {
        let before = problems.len();
        let words: Vec<&'static str> = scene.verbs().iter().map(|verb| verb.name).collect();
        let fields = Fields::open_with(table, STEP, &words, "a step", span, problems);
        let typo = problems.len() > before;
        let start = self.start(ix, &fields, span, scene, triggers, problems);
        self.note_earliest(start.as_ref(), &fields, scene, triggers, problems);
        let lasts = fields.period("for", problems);
        let each_time = each_time(&fields, start.as_ref(), problems);
        let (every, until) = repeats(&fields, self.earliest.get(ix.0).copied(), scene, problems);
        self.over_in_time(&fields, lasts, (every, until), scene, problems);
        let (verb, entry) = one_verb(table, scene.verbs(), span, typo, problems)?;
        ends_by_itself(verb, entry, &fields, scene.verbs(), problems);
        let refused = scene.refuses(verb, entry, problems);
        let action = action(verb, entry, scene, problems).filter(|_| !refused)?;
        self.comes_and_goes(&action, entry, scene, problems);
        if action.args.targets().any(|target| *target == Target::THERE)
            && !matches!(start, None | Some(Start::AfterEvent(..)))
        {
            problems
                .add(entry.node.span, "no event says where `there` is", "where?")
                .help("`there` is where the event of `when` happened; name a host, or wait for an event");
        }
        let id = table.get("id").and_then(|entry| {
            if let Written::Text(id) = &entry.node.value { Some(id.clone()) } else { None }
        });
        Some(Step { id, start: start?, action, lasts, each_time, every, until, span })
    }

    /// `at`, or `when` with or without `after`, or `after` alone.
    fn start<S: Scene>(
        &mut self,
        ix: StepIx,
        fields: &Fields<'_>,
        span: Span,
        scene: &S,
        triggers: &Triggers<S, E>,
        problems: &mut Problems,
    ) -> Option<Start<E>> {
        let after = fields.duration("after", problems);
        match (fields.entry("at"), fields.entry("when"), fields.entry("after")) {
            (Some(at), Some(other), _) | (Some(at), None, Some(other)) => {
                problems
                    .add(
                        other.key_span,
                        format!("`{}` and `at` both say when the step fires", other.key),
                        "the second",
                    )
                    .also(at.key_span, "the first")
                    .help(
                        "`at` counts from the start; `after` is a delay from `when` or from the step before",
                    );
                None
            }
            (Some(at), None, None) => {
                let moment = fields.duration("at", problems)?;
                within_limit(scene, Some(moment), at.node.span, "`at`", problems);
                self.in_order(moment, at, problems);
                Some(Start::At(moment))
            }
            (None, Some(when), _) => {
                when_fires(ix, when, after.unwrap_or_default(), scene, triggers, problems)
            }
            (None, None, Some(entry)) => match ix.0.checked_sub(1) {
                Some(before) => Some(Start::AfterStep(StepIx(before), after?)),
                None => {
                    problems
                        .add(entry.key_span, "the first step has no step before it", "after what?")
                        .help("write `at`; it counts from the start of the run");
                    None
                }
            },
            (None, None, None) => {
                problems
                    .add(span, "a step does not say when it fires", "no `at`, `when` or `after`")
                    .help("write for example: at = \"10s\"; or `when`, with the id of a step or an event");
                None
            }
        }
    }

    /// Steps stand in the order they fire: the story reads from top to bottom.
    fn in_order(&mut self, at: Duration, entry: &Entry, problems: &mut Problems) {
        match self.latest_at {
            // Included steps stand first whatever their moment, so only one file is compared.
            Some((latest, place)) if at < latest && place.file == entry.node.span.file => {
                problems
                    .add(
                        entry.node.span,
                        format!(
                            "this step fires at {}, before one that comes before it in the file",
                            words(at)
                        ),
                        "earlier",
                    )
                    .also(place, format!("fires at {}", words(latest)))
                    .help(
                        "put the steps in the order they fire; `when` and `after` refer to the step before",
                    );
            }
            _ => self.latest_at = Some((at, entry.node.span)),
        }
    }

    /// The earliest moment the step can fire, as far as the file tells.
    fn note_earliest<S: Scene>(
        &mut self,
        start: Option<&Start<E>>,
        fields: &Fields<'_>,
        scene: &S,
        triggers: &Triggers<S, E>,
        problems: &mut Problems,
    ) {
        let last = self.earliest.last().copied().unwrap_or_default();
        let earliest = match start {
            Some(Start::At(at)) => *at,
            Some(Start::AfterStep(step, after)) => {
                self.earliest.get(step.0).copied().unwrap_or_default().saturating_add(*after)
            }
            Some(Start::AfterEvent(event, after)) => {
                (triggers.counts_from)(event).unwrap_or(last).saturating_add(*after)
            }
            None => last,
        };
        if let Some(entry) = fields.entry("after").filter(|_| start.is_some()) {
            within_limit(
                scene,
                Some(earliest),
                entry.node.span,
                "the earliest moment of this step,",
                problems,
            );
        }
        // What is wrong with this moment is said once, not again of everything that counts from it.
        let beyond = scene.time_limit().is_some_and(|limit| earliest > limit);
        self.earliest.push(if beyond { Duration::ZERO } else { earliest });
    }

    /// A fault is over before it fires again, and before the liveness phase.
    fn over_in_time<S: Scene>(
        &self,
        fields: &Fields<'_>,
        lasts: Option<Duration>,
        (every, until): (Option<Duration>, Option<Duration>),
        scene: &S,
        problems: &mut Problems,
    ) {
        let (Some(lasts), Some(entry)) = (lasts, fields.entry("for")) else { return };
        let last_start = until.max(self.earliest.last().copied());
        let end = last_start.map(|start| start.saturating_add(lasts));
        within_limit(scene, end, entry.node.span, "the end of this fault,", problems);
        if let (Some(every), Some(other)) = (every, fields.entry("every"))
            && lasts > every
        {
            problems
                .add(
                    entry.node.span,
                    format!("the fault lasts {} but returns every {}", words(lasts), words(every)),
                    "longer",
                )
                .also(other.node.span, "shorter")
                .help("let it end before it fires again");
        }
    }

    /// Hosts of `nodes.later`: started once, by `add_node`, before anything is done to them.
    fn comes_and_goes<S: Scene>(
        &mut self,
        action: &Action,
        entry: &Entry,
        scene: &S,
        problems: &mut Problems,
    ) {
        let later = scene.later();
        let late = |host: &HostIx| later.iter().any(|(later, _)| later == host);
        let name = |host: &HostIx| name(scene, *host);
        let Some(Value::Target(target)) = action.args.0.get("target") else { return };
        if action.verb.need == Need::Nothing {
            return;
        }
        if action.verb.need != Need::New {
            for host in target.hosts().iter().filter(|host| late(host) && !self.added.contains(host)) {
                problems
                    .add(entry.node.span, format!("`{}` does not run yet", name(host)), "not started")
                    .help(format!("put a step with add_node = \"{}\" before this one", name(host)));
            }
            return;
        }
        if target.symbol().is_some() {
            problems
                .add(entry.node.span, format!("`{}` does not take a symbol", entry.key), "whom?")
                .help("symbols choose among hosts that are up; name hosts of `nodes.later`");
        }
        for host in target.hosts() {
            if !late(host) {
                problems
                    .add(entry.node.span, format!("`{}` runs from the start", name(host)), "nothing to add")
                    .help("`add_node` starts hosts of `nodes.later`; `restart` starts what was killed");
            } else if self.added.contains(host) {
                problems
                    .add(entry.node.span, format!("`{}` has been added before", name(host)), "a second time")
                    .help("to start it again, write restart");
            } else {
                self.added.push(*host);
            }
        }
    }
}

/// The id of an earlier step, or an event.
fn when_fires<S: Scene, E>(
    ix: StepIx,
    entry: &Entry,
    after: Duration,
    scene: &S,
    triggers: &Triggers<S, E>,
    problems: &mut Problems,
) -> Option<Start<E>> {
    match &entry.node.value {
        Written::Table(table) => (triggers.read)(scene, table, entry.key_span, problems)
            .map(|event| Start::AfterEvent(event, after)),
        Written::Text(id) => {
            let step = step(id, entry, scene, problems)?;
            if step >= ix {
                let which = if step == ix { "this very step" } else { "a later step" };
                let place = scene.ids().get(id).map(|(_, place)| *place);
                let problem =
                    problems.add(entry.node.span, format!("`when` names {which}"), "has to stand above");
                problem.help("put the steps in the order they fire");
                if let Some(place) = place {
                    problem.also(place, "stands here");
                }
                return None;
            }
            Some(Start::AfterStep(step, after))
        }
        Written::Int(_) | Written::Float(_) | Written::Bool(_) | Written::Date | Written::List(_) => {
            mistyped(entry, Kind::WHEN, problems);
            None
        }
    }
}

/// Whether a step fires at every event, which needs events to wait for and no other way to fire again.
fn each_time<E>(fields: &Fields<'_>, start: Option<&Start<E>>, problems: &mut Problems) -> bool {
    let Some(entry) = fields.entry("each_time") else { return false };
    if fields.bool("each_time", problems) == Some(false) {
        wrong(entry, Kind::FLAG, "a step fires once unless it says otherwise", problems);
    }
    if let Some(Start::At(_) | Start::AfterStep(..)) = start {
        problems
            .add(entry.key_span, "`each_time` has no event to wait for", "each time of what?")
            .help("write for example when = { down = \"any\" }; to fire again after a time, write `every`");
    }
    if let Some(every) = fields.entry("every") {
        problems
            .add(entry.key_span, "`each_time` and `every` both say when the step fires again", "the second")
            .also(every.key_span, "the first")
            .help("write two steps");
    }
    true
}

/// `every` and `until`, which go together.
fn repeats<S: Scene>(
    fields: &Fields<'_>,
    start: Option<Duration>,
    scene: &S,
    problems: &mut Problems,
) -> (Option<Duration>, Option<Duration>) {
    let every = fields.period("every", problems);
    let until = fields.duration("until", problems);
    match (fields.entry("every"), fields.entry("until")) {
        (Some(entry), None) => {
            problems
                .add(entry.key_span, "`every` has no `until`", "when does it stop?")
                .help("add `until`, a moment of the run");
        }
        (None, Some(entry)) if fields.entry("each_time").is_none() => {
            problems
                .add(entry.key_span, "`until` has no `every`", "nothing repeats")
                .help("`until` ends an `every` or an `each_time`; to end a fault, write `for`");
        }
        (_, Some(entry)) => {
            within_limit(scene, until, entry.node.span, "`until`", problems);
            if let (Some(until), Some(start)) = (until, start)
                && until < start
            {
                problems
                    .add(
                        entry.node.span,
                        format!("this ends at {}, before it begins at {}", words(until), words(start)),
                        "too early",
                    )
                    .help("`until` counts from the start of the run");
            }
        }
        (None, None) => {}
    }
    (every, until)
}

/// The one verb of a step. `typo` says that a key of it is unknown, which may be the verb.
fn one_verb<'t>(
    table: &'t Table,
    verbs: &[&'static Verb],
    span: Span,
    typo: bool,
    problems: &mut Problems,
) -> Option<(&'static Verb, &'t Entry)> {
    let verb = |entry: &'t Entry| Some((*verbs.iter().find(|verb| verb.name == entry.key)?, entry));
    let found: Vec<_> = table.entries.iter().filter_map(verb).collect();
    match found.as_slice() {
        [only] => Some(*only),
        [] => {
            if !typo {
                let verbs = list(verbs.iter().map(|verb| verb.name));
                problems.add(span, "a step does nothing", "no verb").help(format!("the verbs are {verbs}"));
            }
            None
        }
        [(_, first), (_, second), ..] => {
            problems
                .add(
                    second.key_span,
                    format!("a step does both `{}` and `{}`", first.key, second.key),
                    "the second verb",
                )
                .also(first.key_span, "the first verb")
                .help("one verb a step; two steps may fire at the same moment");
            None
        }
    }
}

/// Refuses `for` on a verb that cannot be undone.
fn ends_by_itself(
    verb: &Verb,
    entry: &Entry,
    fields: &Fields<'_>,
    verbs: &[&'static Verb],
    problems: &mut Problems,
) {
    let Some(given) = fields.entry("for").filter(|_| !verb.takes_for()) else { return };
    let help = if verb.id() == VerbId::Stop {
        "a node that went down stays down; add a step with `restart`".to_owned()
    } else {
        format!(
            "`for` goes with {}",
            list(verbs.iter().filter(|verb| verb.takes_for()).map(|verb| verb.name))
        )
    };
    problems
        .add(given.key_span, format!("`{}` does not end by itself", verb.name), "cannot be undone")
        .also(entry.key_span, "the verb")
        .help(help);
}

/// The name of a host.
fn name<S: Scene>(scene: &S, host: HostIx) -> String {
    scene.hosts().get(host.0).copied().unwrap_or_default().to_owned()
}

/// The earliest moment at which each step can fire, as far as the file tells.
pub fn earliest<E>(steps: &[Step<E>]) -> Vec<Duration> {
    earliest_from(steps, |_| None)
}

/// The same, if some steps wait for their event `from` a moment of their own.
pub(super) fn earliest_from<E>(
    steps: &[Step<E>],
    from: impl Fn(&Step<E>) -> Option<Duration>,
) -> Vec<Duration> {
    let mut moments: Vec<Duration> = Vec::with_capacity(steps.len());
    for step in steps {
        moments.push(match &step.start {
            Start::At(at) => *at,
            Start::AfterStep(before, after) => {
                moments.get(before.0).copied().unwrap_or_default().saturating_add(*after)
            }
            Start::AfterEvent(_, after) => {
                from(step).or(moments.last().copied()).unwrap_or_default().saturating_add(*after)
            }
        });
    }
    moments
}
