//! Breakpoints: a step waits for a system call, for the nth line of a log, for a barrier of a turmoil test, or for a step of a state machine.

use std::time::Duration;

use firedrill_world::HostIx;
use serde::{Deserialize, Serialize};

use super::model::{Pattern, Start, Step};
use super::scene::{Scene, within_limit};
use crate::model::file::{Fields, Key, Kind, Problems, Span, Table, Value, Written, key};
use crate::model::text::say;

mod fit;
mod setup;

pub(super) use self::setup::check_first_starts;
pub(crate) use self::setup::count_steps_in_setup;

pub(super) const CALL: &str = "call";
pub(crate) const LOG: &str = "log";
pub(super) const BARRIER: &str = "barrier";
const KIND: &str = "kind";
const PLACE: &str = "place";
const DURING: &str = "during";
const FIRST_START: &str = "first_start";
const FOLLOWS: &str = "follows";
const GAP_MIN: &str = "gap_min";
const GAP_MAX: &str = "gap_max";

/// What a state machine does in answer to an input.
const MACHINE_OUTPUTS: [Operation; 4] =
    [Operation::Any, Operation::Message, Operation::Write, Operation::Answer];

/// `when = { … }` of a breakpoint.
#[doc(hidden)]
pub const BREAKPOINT: &[Key] = &[
    key(
        CALL,
        Kind::choice(&[
            "any", "write", "sync", "create", "rename", "remove", "truncate", "answer", "send", "request",
            "reply", "clock", "message", "timer",
        ]),
        "Suspends a program right after a system call of this kind, or during a sync. `answer` is a send on \
         a connection that the program accepted. For `request`, `reply` and `clock`, see [Breakpoints](stacks.md#breakpoints). \
         A state machine has `message` (it has sent one), `write` (its record is not durable yet), `answer` and `timer`.",
    ),
    key(LOG, Kind::TEXT, "Instead of `call`: waits for a program to print a line that contains this text."),
    key(
        BARRIER,
        Kind::TEXT,
        "Instead of `call`, in a turmoil test: waits for a task to trigger the barrier of this name.",
    ),
    key(
        "file",
        Kind::TEXT,
        "Part of the file's path, with `*` as a wildcard. For a rename, the new path is matched.",
    ),
    key(
        "port",
        Kind::count(1, 65_535),
        "The port of the server, for `answer`, `send`, `request` and `reply`.",
    ),
    key(
        KIND,
        Kind::TEXT,
        "For `request` and `reply`: the kind of the request, such as \"POST /orders/*/pay\". For a call on a file: the last two parts of its path, \
         with `*` for each word that has a digit, such as \"wal/*.log\". For `message`: its `frame_kind`.",
    ),
    key(
        PLACE,
        Kind::count(0, 65_535),
        "Instead of `kind`, for a protocol that is not decoded: the number by which `fuzz` knows a place in a sequence of requests.",
    ),
    key(
        FOLLOWS,
        Kind::TEXT,
        "For `clock`: the last system call that the thread has made, such as \"epoll_wait\". For `request` and `reply`: the previous \
         kind of request from the same host to that port. For a state machine: the input that it has handled, which is \"boot\", \"timer\", \
         \"message\", \"request\", \"write\" or \"stop\".",
    ),
    key(
        DURING,
        Kind::TEXT,
        "Counts a call only while this request of `[visit]` is in flight, such as \"POST /orders/*/pay\", or \"submit\" of `[jobs]`. \
         `nth` then counts within that request.",
    ),
    key(
        FIRST_START,
        Kind::BOOL,
        "Counts the calls that a program makes in the set-up, until it is ready for the first time. Such steps come first in the file, \
         and the steps that restart their hosts follow them with `after`.",
    ),
    key(
        GAP_MIN,
        Kind::DURATION,
        "Counts a call only if the previous matching one on its host was at least this long ago.",
    ),
    key(
        GAP_MAX,
        Kind::DURATION,
        "Counts a call only if the previous matching one on its host was at most this long ago.",
    ),
    key(
        "nth",
        Kind::count(1, 1 << 40),
        "Which matching call or line to stop at, counted across all hosts in `on` [default: 1].",
    ),
    key("from", Kind::DURATION, "The time at which counting starts [default: when the previous step fires]."),
    key("on", Kind::HOSTS, "Only on these hosts [default: all]."),
];

/// What a program does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the words of `call`")]
pub enum Operation {
    Any,
    Write,
    Sync,
    Create,
    Rename,
    Remove,
    Truncate,
    Answer,
    Send,
    Log,
    Request,
    Reply,
    Clock,
    Barrier,
    /// A host of a turmoil test has opened a stream that can have faults. No step can wait for that.
    #[doc(hidden)]
    Connect,
    Message,
    Timer,
}

impl Operation {
    /// In the order of the words of `call`.
    const CALLS: [Self; 14] = [
        Self::Any,
        Self::Write,
        Self::Sync,
        Self::Create,
        Self::Rename,
        Self::Remove,
        Self::Truncate,
        Self::Answer,
        Self::Send,
        Self::Request,
        Self::Reply,
        Self::Clock,
        Self::Message,
        Self::Timer,
    ];

    pub(crate) fn name(self) -> &'static str {
        let position = Self::CALLS.iter().position(|call| *call == self);
        position.map_or(self.key(), |position| BREAKPOINT[0].kind.words()[position])
    }

    pub(crate) const fn is_on_network(self) -> bool {
        matches!(self, Self::Answer | Self::Send | Self::Request | Self::Reply | Self::Message)
    }

    /// Whether it is one end of an exchange between two hosts.
    pub(crate) const fn is_of_exchange(self) -> bool {
        matches!(self, Self::Request | Self::Reply)
    }

    /// Whether it is a system call that changes a file or sends data. `any` stands for these.
    pub(crate) const fn is_output(self) -> bool {
        !matches!(
            self,
            Self::Log
                | Self::Request
                | Self::Reply
                | Self::Clock
                | Self::Barrier
                | Self::Connect
                | Self::Timer
        )
    }

    /// Whether it is a step of a host's own work: an output, a barrier or a timer.
    pub(crate) const fn is_step(self) -> bool {
        self.is_output() || matches!(self, Self::Barrier | Self::Timer)
    }

    pub(crate) const fn is_on_file(self) -> bool {
        self.is_output() && !self.is_on_network()
    }

    /// The key that narrows it down.
    const fn key(self) -> &'static str {
        match self {
            Self::Log => LOG,
            Self::Barrier => BARRIER,
            Self::Answer | Self::Send | Self::Request | Self::Reply | Self::Connect => "port",
            Self::Clock => FOLLOWS,
            Self::Message => KIND,
            Self::Any
            | Self::Write
            | Self::Sync
            | Self::Create
            | Self::Rename
            | Self::Remove
            | Self::Truncate
            | Self::Timer => "file",
        }
    }

    /// What a story says once a program has done it.
    pub(crate) fn done(self, object: &str, request: Option<&RequestKind>) -> String {
        let request = match request {
            Some(RequestKind::Decoded(kind)) => format!("`{kind}`"),
            Some(RequestKind::Place(_)) | None => "a request".to_owned(),
        };

        match self {
            Self::Request => format!("has sent {request} to port {object}, where it is not yet read"),
            Self::Reply => format!("has written the reply to {request} on port {object}"),
            Self::Clock => format!("is in the middle of a computation, after the system call {object}"),
            Self::Message => format!("has sent `{object}`"),
            Self::Timer => "has handled its timer".to_owned(),
            // A state machine has neither files nor ports.
            Self::Write if object.is_empty() => "has begun a write".to_owned(),
            Self::Answer if object.is_empty() => "has answered a client".to_owned(),
            Self::Write => format!("has written to {object}"),
            Self::Sync => format!("is syncing {object}"),
            Self::Create => format!("has created {object}"),
            Self::Rename => format!("has renamed a file to {object}"),
            Self::Remove => format!("has removed {object}"),
            Self::Truncate => format!("has set the length of {object}"),
            Self::Answer => format!("has answered on port {object}"),
            Self::Send => format!("has sent to port {object}"),
            Self::Barrier => format!("is at the barrier {object}"),
            Self::Any | Self::Log | Self::Connect => object.to_owned(),
        }
    }
}

/// What tells the requests to one port apart.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RequestKind {
    /// The request without its literals.
    Decoded(String),
    /// In a protocol that is not decoded, a hash of the outlines of the request and of the one before it on its connection.
    Place(u16),
}

/// Further conditions on the calls that a breakpoint counts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CallFilter {
    pub(crate) request: Option<RequestKind>,
    /// As [`file_kind`] gives it. Unlike `file`, it tells a directory from the files in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) file_kind: Option<String>,
    /// The request of a built-in client that has to be in flight.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) during: Option<String>,
    /// As [`Call::follows`](crate::model::record::Call::follows).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) follows: Option<String>,
    /// Whether it counts the calls of the set-up, before their program is ready.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) first_start: bool,
    /// Bounds on the time since the previous matching call of the same host.
    pub(crate) gap_min: Option<Duration>,
    pub(crate) gap_max: Option<Duration>,
}

impl CallFilter {
    /// `gap` is `None` for the first matching call.
    pub(crate) fn admits_gap(&self, gap: Option<Duration>) -> bool {
        let is_long_enough = self.gap_min.is_none_or(|least| gap.is_some_and(|gap| gap >= least));
        let is_short_enough = self.gap_max.is_none_or(|most| gap.is_some_and(|gap| gap <= most));
        is_long_enough && is_short_enough
    }

    fn read(fields: &Fields<'_>, operation: Operation, problems: &mut Problems) -> Self {
        let fits = |key: &str| match key {
            KIND => operation.is_of_exchange() || operation.is_on_file() || operation == Operation::Message,
            PLACE => operation.is_of_exchange() && fields.entry(KIND).is_none(),
            _ => operation != Operation::Log,
        };
        for entry in [KIND, PLACE, DURING, FIRST_START, GAP_MIN, GAP_MAX]
            .into_iter()
            .filter(|key| !fits(key))
            .filter_map(|key| fields.entry(key))
        {
            let other = if operation.is_of_exchange() { KIND } else { operation.name() };
            problems
                .add(entry.key_span, format!("`{}` does not go with `{other}`", entry.key), "one too many")
                .help("remove it");
        }

        // Some operations have one of these keys as their object.
        let mut text =
            |key| if key == operation.key() { None } else { fields.text(key, problems).map(str::to_owned) };
        let follows = text(FOLLOWS);
        let kind = text(KIND);
        let (file_kind, request_kind) = if operation.is_on_file() { (kind, None) } else { (None, kind) };
        let place = fields.count(PLACE, problems).and_then(|place| u16::try_from(place).ok());
        let gap_min = fields.duration(GAP_MIN, problems);
        let gap_max = fields.duration(GAP_MAX, problems);

        if let Some(entry) = fields.entry(GAP_MAX).filter(|_| gap_max.is_some() && gap_max < gap_min) {
            problems
                .add(entry.node.span, "`gap_max` is less than `gap_min`", "no call can match")
                .help("exchange them");
        }
        let request = request_kind.map(RequestKind::Decoded).or(place.map(RequestKind::Place));
        let during = fields.text(DURING, problems).map(str::to_owned);
        let first_start = fields.bool(FIRST_START, problems).unwrap_or(false);
        Self { request, file_kind, during, follows, first_start, gap_min, gap_max }
    }
}

/// The last two parts of a path, with `*` for each number or id.
#[doc(hidden)]
pub fn file_kind(path: &str) -> String {
    let tail = path.rmatch_indices('/').nth(1).map_or(path, |(slash, _)| &path[slash + 1..]);

    let mut kind = String::new();
    for part in tail.split_inclusive(|char: char| !char.is_alphanumeric()) {
        let word = part.trim_end_matches(|char: char| !char.is_alphanumeric());
        let varies = word.contains(char::is_numeric);
        kind.push_str(if varies { "*" } else { word });
        kind.push_str(&part[word.len()..]);
    }
    kind
}

/// What a step waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Trigger {
    /// An event that a node reports.
    Event(Pattern),
    /// A system call of a program, or the nth line of its log.
    Breakpoint(Breakpoint),
}

impl Trigger {
    pub(crate) const fn breakpoint(&self) -> Option<&Breakpoint> {
        if let Self::Breakpoint(breakpoint) = self { Some(breakpoint) } else { None }
    }

    /// The hosts that it watches. Empty if it watches all.
    pub(crate) fn hosts(&self) -> Vec<HostIx> {
        match self {
            Self::Event(pattern) => Vec::from_iter(pattern.on),
            Self::Breakpoint(breakpoint) => breakpoint.on.iter().copied().map(HostIx).collect(),
        }
    }

    pub(crate) fn watch_only(&mut self, host: HostIx) {
        match self {
            Self::Event(pattern) => pattern.on = Some(host),
            Self::Breakpoint(breakpoint) => breakpoint.on = vec![host.0],
        }
    }
}

/// A point in the execution of a program, such as `when = { call = "sync", file = "wal", nth = 3 }`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Breakpoint {
    pub(crate) operation: Operation,
    /// The `file`, `port`, `follows` or `log`; empty for any.
    pub(crate) object: String,
    pub(crate) filter: CallFilter,
    pub(crate) nth: u64,
    /// Without it, calls count once the step before has fired.
    pub(crate) from: Option<Duration>,
    /// Empty for any host.
    pub(crate) on: Vec<usize>,
}

impl Breakpoint {
    pub(crate) const fn of_step(step: &Step<Trigger>) -> Option<&Self> {
        if let Start::AfterEvent(trigger, _) = &step.start { trigger.breakpoint() } else { None }
    }

    /// Changes the breakpoint of a step, if it has one.
    pub(crate) fn edit(step: &mut Step<Trigger>, change: impl FnOnce(&mut Self)) {
        if let Start::AfterEvent(Trigger::Breakpoint(breakpoint), _) = &mut step.start {
            change(breakpoint);
        }
    }

    /// What it waits for.
    #[doc(hidden)]
    pub const fn operation(&self) -> Operation {
        self.operation
    }

    pub(crate) fn names_file(&self) -> bool {
        self.operation.is_on_file() && (!self.object.is_empty() || self.filter.file_kind.is_some())
    }

    pub(crate) fn forget_file(&mut self) {
        self.object.clear();
        self.filter.file_kind = None;
    }

    /// Makes a breakpoint whose `file` is a [`file_kind`] wait for that kind alone.
    pub(crate) fn at_file_kind(mut self) -> Self {
        if self.names_file() {
            self.filter.file_kind = Some(std::mem::take(&mut self.object));
        }
        self
    }

    /// Whether it waits for one kind of request, file or message, or for a call in one request of a client.
    pub(crate) const fn names_kind(&self) -> bool {
        // A fix may well send the same message after another input, as when a vote waits for its write.
        let names_message = matches!(self.operation, Operation::Message)
            && !self.object.is_empty()
            && self.filter.follows.is_none();

        self.filter.request.is_some()
            || self.filter.file_kind.is_some()
            || self.filter.during.is_some()
            || names_message
    }

    /// Whether a step waits for a call in the set-up.
    pub(crate) fn is_in_first_start(step: &Step<Trigger>) -> bool {
        Self::of_step(step).is_some_and(|breakpoint| breakpoint.filter.first_start)
    }

    /// The kind of a call that it watches, if it waits for another kind.
    pub(crate) fn other_kind(&self, object: &str, request: Option<&RequestKind>) -> Option<String> {
        if let Some(wanted) = &self.filter.file_kind {
            return Some(file_kind(object)).filter(|kind| kind != wanted);
        }

        if self.operation == Operation::Message {
            return (!self.matches(object)).then(|| object.to_owned());
        }

        match (&self.filter.request, request) {
            (Some(RequestKind::Decoded(wanted)), Some(RequestKind::Decoded(kind))) if kind != wanted => {
                Some(kind.clone())
            }
            _ => None,
        }
    }

    /// Whether it is about such operations of this host.
    pub(crate) fn watches(&self, host: HostIx, operation: Operation) -> bool {
        let is_any = self.operation == Operation::Any
            && operation.is_output()
            && (!self.names_file() || !operation.is_on_network());
        (self.operation == operation || is_any) && (self.on.is_empty() || self.on.contains(&host.0))
    }

    /// Whether it is about this path, port or line.
    pub(crate) fn matches(&self, object: &str) -> bool {
        if self.operation.is_on_network() || matches!(self.operation, Operation::Clock | Operation::Barrier) {
            return self.object.is_empty() || self.object == object;
        }
        if self.filter.file_kind.as_ref().is_some_and(|kind| *kind != file_kind(object)) {
            return false;
        }

        let mut parts = self.object.trim_start_matches("./").split('*');
        parts.try_fold(object, |rest, part| Some(rest.split_once(part)?.1)).is_some()
    }

    /// Whether an event of a file says more than a [`Pattern`] can.
    pub(super) fn is_in(table: &Table) -> bool {
        let has = |key| table.get(key).is_some();
        let is_on_several = table.get("on").is_some_and(|on| matches!(on.node.value, Value::List(_)));
        has(CALL) || has(BARRIER) || has(LOG) && (has("nth") || has("from") || is_on_several)
    }

    pub(super) fn read(
        table: &Table,
        place: Span,
        scope: &impl Scene,
        problems: &mut Problems,
    ) -> Option<Self> {
        let fields = Fields::open(table, BREAKPOINT, "a breakpoint", place, problems);
        let operation = match fields.entry(CALL) {
            Some(_) => Operation::CALLS[fields.choice(CALL, problems)?],
            None if fields.entry(BARRIER).is_some() => Operation::Barrier,
            None => Operation::Log,
        };
        let own = operation.key();
        let may_follow = operation.is_of_exchange() || MACHINE_OUTPUTS.contains(&operation);
        for other in [LOG, BARRIER, "file", "port", FOLLOWS]
            .into_iter()
            .filter(|key| *key != own && !(*key == FOLLOWS && may_follow))
            .filter_map(|key| fields.entry(key))
        {
            problems
                .add(
                    other.key_span,
                    format!("`{}` does not go with `{}`", other.key, operation.name()),
                    "one too many",
                )
                .help(format!("narrow it down with `{own}`"));
        }
        let object = match own {
            "port" => fields.count(own, problems).map(|port| port.to_string()),
            _ => fields.text(own, problems).map(str::to_owned),
        };
        let from = fields.duration("from", problems);
        fields
            .entry("from")
            .iter()
            .for_each(|entry| within_limit(scope, from, entry.node.span, "`from`", problems));
        let on =
            fields.entry("on").filter(|on| !matches!(&on.node.value, Value::Text(name) if name == "any"));
        let hosts = on.map_or(Some(Vec::new()), |on| scope.named(on, problems))?;
        if let Some(on) = on.filter(|_| hosts.is_empty() && problems.is_empty()) {
            problems.add(on.node.span, "`on` names no host", "empty");
        }
        Some(Self {
            operation,
            object: object.unwrap_or_default(),
            filter: CallFilter::read(&fields, operation, problems),
            nth: fields.count("nth", problems).unwrap_or(1),
            from,
            on: hosts.iter().map(|host| host.0).collect(),
        })
    }

    pub(super) fn written<'n>(&self, name: impl Fn(HostIx) -> &'n str) -> Written {
        let Self { operation, object, filter, nth, from, on } = self;
        let request = filter.request.as_ref().map(|request| match request {
            RequestKind::Decoded(kind) => (KIND, Written::text(kind)),
            RequestKind::Place(place) => (PLACE, Written::number(u64::from(*place))),
        });
        let object = match operation.key() == "port" {
            true => Written::Atom(object.clone()),
            false => Written::text(object),
        };
        let on = match on[..] {
            [only] => Written::text(name(HostIx(only))),
            _ => Written::texts(on.iter().map(|host| name(HostIx(*host)))),
        };
        let keys = [
            Operation::CALLS.contains(operation).then(|| (CALL, Written::text(operation.name()))),
            (!self.object.is_empty() || *operation == Operation::Barrier)
                .then_some((operation.key(), object)),
            request,
            filter.file_kind.as_ref().map(|kind| (KIND, Written::text(kind))),
            filter.follows.as_ref().map(|previous| (FOLLOWS, Written::text(previous))),
            filter.during.as_ref().map(|request| (DURING, Written::text(request))),
            filter.first_start.then(|| (FIRST_START, Written::Atom("true".to_owned()))),
            filter.gap_min.map(|gap| (GAP_MIN, Written::duration(gap))),
            filter.gap_max.map(|gap| (GAP_MAX, Written::duration(gap))),
            (*nth > 1).then(|| ("nth", Written::number(*nth))),
            from.map(|from| ("from", Written::duration(from))),
            (!self.on.is_empty()).then_some(("on", on)),
        ];
        Written::table(keys.into_iter().flatten())
    }

    /// `sync number 3 of wal on a from 2 s on`
    pub(crate) fn say<'n>(&self, name: impl Fn(HostIx) -> &'n str) -> String {
        let value = |key: &str| match key {
            "what" if self.operation == Operation::Any => Some(CALL.to_owned()),
            "what" if self.operation == Operation::Clock => Some("repeated clock reading".to_owned()),
            "what" => Some(self.operation.name().to_owned()),
            KIND if self.operation == Operation::Message => {
                (!self.object.is_empty()).then(|| format!("`{}`", self.object))
            }
            FOLLOWS if self.operation != Operation::Clock => {
                self.filter.follows.as_ref().map(|previous| format!("`{previous}`"))
            }
            KIND => self.filter.request.as_ref().map(|request| match request {
                RequestKind::Decoded(kind) => format!("`{kind}`"),
                RequestKind::Place(place) => format!("in place {place}"),
            }),
            DURING => self.filter.during.as_ref().map(|request| format!("`{request}`")),
            FIRST_START => self.filter.first_start.then(|| "its first start".to_owned()),
            GAP_MIN => self.filter.gap_min.map(say::time),
            GAP_MAX => self.filter.gap_max.map(say::time),
            "file" if self.filter.file_kind.is_some() => self.filter.file_kind.clone(),
            "nth" => (self.nth > 1).then(|| self.nth.to_string()),
            "on" => (!self.on.is_empty()).then(|| say::names(self.on.iter().map(|host| name(HostIx(*host))))),
            "from" => self.from.map(say::time),
            key => (key == self.operation.key() && !self.object.is_empty()).then(|| self.object.clone()),
        };
        say::phrase(
            "{what}[ \"{log}\"][ {barrier}][ {kind}][ number {nth}][ of {file}][ at port {port}][ after {follows}]\
             [ at least {gap_min} after the last][ at most {gap_max} after the last][ on {on}][ during {during}][ in {first_start}][ from {from} on]",
            value,
        )
    }
}

/// As [`earliest`](super::earliest), where a breakpoint may count from a moment of its own.
pub(crate) fn earliest_with_breakpoints(steps: &[Step<Trigger>]) -> Vec<Duration> {
    super::steps::earliest_from(steps, |step| Breakpoint::of_step(step)?.from)
}
