//! Where random drills can aim: the calls and rare lines of a run without faults, and of the restart that ends it.
//!
//! Absent: any knowledge of a server. A point is known by its operation and by the shape of its path, port or line.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use firedrill_world::{HostIx, micros};
use serde::{Deserialize, Serialize};

use super::activity::{Activity, Routine};
use super::backend::TestRules;
use super::draw::at;
use super::stack::offered;
use crate::model::ordering::OrderByKey;
use crate::model::record::{Call, CallerSpan, Event, EventKind, Learned, Record, ServiceWork, UsualRequest};
use crate::model::scenario::stack::Service;
use crate::model::scenario::{
    Action, Breakpoint, Dialect, DrillSpec, Facility, Operation, RESUMES, Resumes, STAYS_UP, Target, VerbId,
};

/// How long the programs are watched after their restart.
const RECOVERY: Duration = Duration::from_secs(5);
/// No budget ends the survey, so it sees only the beginning of a long drill.
pub(super) const OBSERVED_MAX: Duration = Duration::from_secs(60);
/// State machines have no long periods of their own, and may handle millions of inputs in a minute.
const OBSERVED_OF_MACHINES: Duration = Duration::from_secs(20);
/// What a host does more often than this is routine.
const RARE_MAX: usize = 4;
/// How many of a point's moments are kept for each host.
const MOMENTS_MAX: usize = 16;
/// How many kinds of request are judged for each listener. Every finding lists them.
const KINDS_MAX: usize = 12;

/// Fewer requests than this may only open a subscription, after which the service works without being asked.
const SHORT_WORK_REQUESTS: u64 = 8;

/// The fewest and most characters by which a line is known.
const PHRASE: (usize, usize) = (8, 48);

/// When in the life of a process something happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    Boot,
    Service,
    Recovery,
    /// Only after a fault, perhaps of another host.
    Reaction,
}

/// Calls or lines that are alike.
#[derive(Debug, Clone)]
pub(super) struct Point {
    pub(super) phase: Phase,
    pub(super) operation: Operation,
    /// As a breakpoint has it.
    pub(super) object: String,
    /// For a state machine, the input that it has handled.
    pub(super) follows: Option<String>,
    /// The first moments at which each host came by, in microseconds.
    pub(super) seen: Vec<(usize, Vec<u64>)>,
}

impl Point {
    pub(super) fn is_rare(&self) -> bool {
        self.seen.iter().all(|(_, moments)| moments.len() <= RARE_MAX)
    }
}

/// How far a system has aged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Age {
    /// How long its load ran. 0 if even a short run would have cost too much.
    pub(crate) ran_us: u64,
    /// Whether the budget ended it, and not the lack of new points or the file's `age`.
    pub(crate) is_limited_by_cost: bool,
    /// How many rare points it has shown.
    #[serde(default)]
    pub(crate) points: usize,
    /// The rule that broke without any fault, and ended it early.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) failure: Option<String>,
}

/// A kind of file operation that no ordinary drill can count on, or the sync that follows it.
#[derive(Debug, Clone)]
pub(super) struct RarePoint {
    pub(super) moments: Vec<RareMoment>,
}

#[derive(Debug, Clone)]
pub(super) struct RareMoment {
    pub(super) host: HostIx,
    /// When the call was made.
    pub(super) at: Duration,
    pub(super) breakpoint: Breakpoint,
    /// From the call to the fault.
    pub(super) delay: Duration,
}

/// A packet of a turmoil test.
#[derive(Debug, Clone, Copy)]
pub(super) struct Packet {
    pub(super) sent: Duration,
    pub(super) ends: [HostIx; 2],
}

impl Packet {
    pub(super) fn joins(self, one: HostIx, other: HostIx) -> bool {
        self.ends == [one, other] || self.ends == [other, one]
    }
}

/// One time that a host has come by a point.
pub(super) struct Sighting {
    pub(super) phase: Phase,
    pub(super) call: Call,
}

/// What a run without faults has shown.
#[derive(Debug, Clone, Default)]
pub struct Survey {
    pub(super) points: Vec<Point>,
    pub(super) activity: Activity,
    /// The activity during the work of each service that is idle for much of the drill, with the hosts of that service.
    pub(super) short_activities: Vec<(Vec<HostIx>, Activity)>,
    pub(super) services: Vec<ServiceWork>,
    /// What its services have answered.
    pub(super) usual_requests: Vec<UsualRequest>,
    /// How the recorded visit is played, if there is one.
    pub(super) learned: Option<Box<Learned>>,
    /// The hosts that services call for each request of that visit, by its label.
    pub(super) callees: BTreeMap<String, BTreeSet<usize>>,
    /// Whether built-in clients or a driver made requests.
    pub(super) has_history: bool,
    /// When the programs had started, and how long it ran without a fault.
    pub(super) booted_us: u64,
    pub(super) limit_us: u64,
    /// What [a longer run](super::ageing) has added, if there was one.
    pub(super) rare_points: Vec<RarePoint>,
    pub(crate) age: Option<Age>,
    /// Whether the surveyed cluster of state machines has more nodes than its quorum.
    pub(super) has_spare_nodes: bool,
    /// The remaining fields are those of [a turmoil test](super::survey_of_test).
    pub(super) test: Option<TestRules>,
    /// In the order in which they were sent.
    pub(super) packets: Vec<Packet>,
    /// What each host uses.
    pub(super) facilities: Vec<(HostIx, Facility)>,
}

impl Survey {
    /// The drill to learn from. It runs each command that the file offers.
    pub(crate) fn drill(like: &DrillSpec, spared: &[HostIx], words: &Dialect) -> DrillSpec {
        let stack = &like.stack;
        let limit = observed(like, words);
        let commands = stack.iter().flat_map(|stack| offered(stack, words));
        let mut steps: Vec<_> = commands.map(|command| at(limit / 2, command)).collect();
        let may_restart = |host: &HostIx| {
            like.hosts[host.0].from_start
                && stack.as_ref().map_or(!spared.contains(host), |stack| {
                    stack.admits(VerbId::Kill, *host) || stack.admits(VerbId::Crash, *host)
                })
        };
        // The recovery of a dependency is not under test, and its start is expensive.
        let is_dependency = |host: &HostIx| {
            stack.as_ref().and_then(|stack| stack.service_of(*host)).is_some_and(|it| it.is_dependency)
        };
        let hosts: Vec<HostIx> = (0..like.hosts.len())
            .map(HostIx)
            .filter(|host| may_restart(host) && !is_dependency(host))
            .collect();
        if let Some(restart) = words.find(VerbId::Restart).filter(|_| !hosts.is_empty()) {
            steps.push(at(limit, Action::new(restart).with("target", Target::Hosts(hosts))));
        }
        DrillSpec {
            time_limit: limit.saturating_add(RECOVERY),
            // Nobody asks for its verdict.
            settle_within: Some(Duration::from_millis(1)),
            // A seed has the same steps on both engines.
            engine: None,
            resumes: None,
            shared_until: None,
            ends_after: None,
            steps,
            expects: Vec::new(),
            ..like.clone()
        }
    }

    pub(crate) const fn is_of_test(&self) -> bool {
        self.test.is_some()
    }

    /// Whether the usual work comes by a point all the time.
    pub(super) fn is_routine(&self, point: &Point) -> bool {
        let likeness = (point.operation, &point.object, &point.follows);
        self.activity
            .routines
            .iter()
            .any(|routine| (routine.operation, &routine.object, &routine.follows) == likeness)
    }

    /// A drill without faults whose clients end as soon as each `GET` has succeeded, so that the testbed repeats those. `None` without any.
    pub(crate) fn repetition_drill(&self, like: &DrillSpec, words: &Dialect) -> Option<DrillSpec> {
        let reads = self.usual_requests.iter().filter(|request| request.is_read);
        let all_read_at =
            Duration::from_millis(reads.map(|request| request.first_read_us).max()? / 1_000 + 100);
        let resumes = self.resumes(like)?;

        let stack = like.stack.as_ref()?;
        let clients: Vec<HostIx> = stack.client_programs().flat_map(|client| client.hosts.clone()).collect();
        let kill = words.find(VerbId::Kill).filter(|_| !clients.is_empty());
        let end_clients =
            kill.map(|kill| at(all_read_at, Action::new(kill).with("target", Target::Hosts(clients))));

        Some(DrillSpec {
            time_limit: all_read_at + Duration::from_millis(100),
            settle_within: Some(RECOVERY),
            resumes: Some(resumes),
            shared_until: None,
            ends_after: None,
            steps: Vec::from_iter(end_clients),
            expects: Vec::new(),
            ..like.clone()
        })
    }

    /// No drill is held to a request whose repetition failed in that drill, since a server may ignore the testbed for reasons of its own.
    pub(crate) fn drop_unrepeatable(&mut self, repeated: &Record) {
        let failed: Vec<&UsualRequest> =
            repeated.usual_requests.iter().filter(|request| request.fails_repetition).collect();
        for request in &mut self.usual_requests {
            request.fails_repetition =
                failed.iter().any(|it| (&it.listener, &it.kind) == (&request.listener, &request.kind));
        }
    }

    /// The activity at which the faults of these replicas aim.
    pub(super) fn activity_of(&self, hosts: &[HostIx]) -> &Activity {
        let is_theirs = |replicas: &[HostIx]| hosts.iter().all(|host| replicas.contains(host));
        let short = self.short_activities.iter().find(|(replicas, _)| is_theirs(replicas));
        short.map_or(&self.activity, |(_, activity)| activity)
    }

    pub(super) fn work_of(&self, service: &str) -> Option<&ServiceWork> {
        self.services.iter().find(|work| work.name == service)
    }

    /// Whether a caller's requests went on into the last third of the drill.
    pub(super) const fn is_steady(&self, caller: &CallerSpan) -> bool {
        caller.requests > 1 && caller.last_us > self.limit_us / 3 * 2
    }

    /// The services that these hosts kept calling.
    pub(super) fn steady_callees(&self, hosts: &[HostIx]) -> Vec<String> {
        let is_theirs = |caller: &CallerSpan| hosts.contains(&caller.host) && self.is_steady(caller);
        let callees = self.services.iter().filter(|work| work.callers.iter().any(is_theirs));
        callees.map(|work| work.name.clone()).collect()
    }

    /// What a random drill has to answer again. A file that accepts services which do not recover gets no such rule.
    pub(super) fn resumes(&self, drill: &DrillSpec) -> Option<Resumes> {
        let is_waived =
            [RESUMES.name, STAYS_UP.name, "ready"].iter().any(|rule| drill.off.contains_key(*rule));
        (drill.is_stack() && !is_waived).then(|| most_frequent(&self.usual_requests))
    }

    /// The points at which any of these hosts did this, in any phase.
    pub(super) fn points_of<'a>(
        &'a self,
        hosts: &'a [HostIx],
        operation: Operation,
    ) -> impl Iterator<Item = &'a Point> {
        let is_theirs = |point: &&Point| point.seen.iter().any(|(host, _)| hosts.contains(&HostIx(*host)));
        self.points.iter().filter(move |point| point.operation == operation).filter(is_theirs)
    }

    /// The routines by which other hosts send requests to these.
    pub(super) fn requests_to(&self, hosts: &[HostIx]) -> Vec<&Routine> {
        let is_request = |routine: &&Routine| {
            routine.operation == Operation::Send
                && hosts != [routine.host]
                && self.points_of(hosts, Operation::Answer).any(|answer| answer.object == routine.object)
        };
        self.activity_of(hosts).routines.iter().filter(is_request).collect()
    }
}

/// How long the survey runs without a fault.
pub(super) fn observed(like: &DrillSpec, words: &Dialect) -> Duration {
    like.time_limit.min(if words.capabilities.programs { OBSERVED_MAX } else { OBSERVED_OF_MACHINES })
}

/// The lines of a story as calls, by their constant parts.
pub(super) fn lines(like: &DrillSpec, record: &Record) -> Vec<Call> {
    let names = like.host_names();

    let call = |entry: &Event| {
        Some(Call {
            at_us: entry.at_us,
            host: names.iter().position(|name| Some(*name) == entry.node.as_deref())?,
            operation: Operation::Log,
            object: phrase(&entry.text, &names)?,
            exchange: None,
            site: String::new(),
            during: None,
            follows: None,
        })
    };
    record.story.iter().filter(|entry| entry.kind == EventKind::Output).filter_map(call).collect()
}

pub(super) fn gather_points(sightings: impl Iterator<Item = Sighting>) -> Vec<Point> {
    let mut points: BTreeMap<_, BTreeMap<usize, Vec<u64>>> = BTreeMap::new();
    for Sighting { phase, call } in sightings {
        let moments = points
            .entry((phase, call.operation, call.object, call.follows))
            .or_default()
            .entry(call.host)
            .or_default();
        if moments.len() < MOMENTS_MAX {
            moments.push(call.at_us);
        }
    }

    let point = |((phase, operation, object, follows), seen): (_, BTreeMap<_, _>)| Point {
        phase,
        operation,
        object,
        follows,
        seen: seen.into_iter().collect(),
    };
    points.into_iter().map(point).collect()
}

/// The first and the last request of a service, if they span much less than the work of the whole stack.
pub(super) fn short_work(
    like: &DrillSpec,
    record: &Record,
    service: &Service,
    whole: &Activity,
) -> Option<RangeInclusive<u64>> {
    let mut spans = record.services.iter().find(|work| work.name == service.name)?.callers.clone();
    if spans.is_empty() {
        // Nobody calls a worker, whose work is the requests that it sends.
        let all = record.services.iter().flat_map(|work| &work.callers);
        spans.extend(all.filter(|caller| service.hosts.contains(&caller.host)));
    }

    // The survey runs longer than a random drill, which would drop a fault that comes after its time limit.
    let limit = like.time_limit.min(OBSERVED_MAX);
    spans.retain(|span| span.first_us < micros(limit));
    let first_us = spans.iter().map(|span| span.first_us).min()?;
    let last_us = spans.iter().map(|span| span.last_us).max()?.min(micros(limit) - 1);

    let whole_takes = whole.short_work.as_ref().map_or(limit, |work| *work.end() - *work.start());
    let is_short = last_us - first_us < micros(whole_takes) / 4 * 3;

    // Random drills run the file's commands at other times than the survey does.
    let has_commands = like.stack.as_ref().is_some_and(|stack| !stack.commands.is_empty());
    let may_follow_command = has_commands && first_us >= micros(limit / 2);

    let requests: u64 = spans.iter().map(|span| span.requests).sum();
    let keeps_sending =
        whole.of_hosts(&service.hosts).iter().any(|routine| routine.operation.is_on_network());
    let is_subscription = requests < SHORT_WORK_REQUESTS && keeps_sending;

    (is_short && !may_follow_command && !is_subscription).then_some(first_us..=last_us)
}

fn most_frequent(requests: &[UsualRequest]) -> Resumes {
    let mut requests: Vec<&UsualRequest> =
        requests.iter().filter(|request| !request.fails_repetition).collect();
    requests.order_by_key(|request| u64::MAX - request.successes);

    let mut resumes = Resumes::default();
    for UsualRequest { listener, kind, .. } in requests {
        let kinds = resumes.0.entry(listener.clone()).or_default();
        if kinds.len() < KINDS_MAX {
            kinds.push(kind.clone());
        }
    }
    resumes
}

pub(super) fn hosts(point: &Point) -> Vec<usize> {
    point.seen.iter().map(|(host, _)| *host).collect()
}

/// The port of a call, or the end of its path with `*` for each number or id.
pub(crate) fn shape(Call { operation, object, .. }: &Call) -> String {
    if !operation.is_on_file() {
        return object.clone();
    }
    crate::model::scenario::file_kind(object)
}

/// The longest run of words in a line that has no number and no host in it.
fn phrase(line: &str, hosts: &[&str]) -> Option<String> {
    let is_plain = |char: char| char.is_ascii_alphanumeric() || [' ', '_', '-'].contains(&char);
    let varies = |word: &&str| word.contains(char::is_numeric) || word.len() > 1 && hosts.contains(word);
    let runs = line.split(|char| !is_plain(char)).flat_map(|clause| {
        clause.split(' ').collect::<Vec<_>>().split(varies).map(|run| run.join(" ")).collect::<Vec<_>>()
    });
    // A single word is more often the name of a logger than a message.
    let longest = runs.max_by_key(|run| (run.trim().contains(' '), run.trim().len()))?;
    let longest = longest.trim();
    (longest.len() >= PHRASE.0).then(|| longest[..longest.len().min(PHRASE.1)].to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_is_known_by_what_does_not_vary() {
        let call = |path: &str| Call {
            at_us: 0,
            host: 0,
            operation: Operation::Sync,
            object: path.to_owned(),
            exchange: None,
            site: String::new(),
            during: None,
            follows: None,
        };
        assert_eq!(shape(&call("db-1.data/member/wal/00af-0001.wal")), "wal/*-*.wal");
        assert_eq!(shape(&call("journal")), "journal");
        let phrase = |line| phrase(line, &["db-1", "web"]);
        assert_eq!(phrase("[raft] 8e9e05 became leader at term 2").as_deref(), Some("became leader at term"));
        assert_eq!(phrase("org.LongNameOfALogger: web lost its peer").as_deref(), Some("lost its peer"));
        assert_eq!(phrase("17 ms, größer"), None);
    }
}
