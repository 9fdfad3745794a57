//! The model of a scenario. The reader builds it once, and generators, back ends and the shrinker work on it.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::{HostIx, LinkSpec};

use super::breakpoint::{Breakpoint, Trigger};
use super::clients::ClientLoad;
use super::demands::Demands;
use super::engine::EngineKind;
use super::expects::InFuzz;
use super::finding::{Anchors, FindingOptions, Variant};
use super::fuzz_options::FuzzOptions;
use super::model::{Campaign, Expect, Host, Start, Step};
use super::resumes::Resumes;
use super::stack::Stack;
use super::verb_table::VerbId;
use crate::model::file::{SourceFile, Table};
use crate::model::text::Secrets;
use crate::model::verdict::Waivers;

/// Everything that a scenario file specifies, parsed and checked.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct DrillSpec {
    /// Short name, unique in a folder.
    pub name: String,
    /// The story in a sentence or two.
    pub about: String,
    /// The seed to use unless the command names one.
    pub seed: u64,
    /// The seed of the random values that a turmoil test draws before its drill.
    #[doc(hidden)]
    pub input_seed: Option<u64>,
    /// The engine that the file or the command line has chosen for a state machine.
    pub(crate) engine: Option<EngineKind>,
    /// When faults are over and the cluster has to recover.
    pub time_limit: Duration,
    /// The hosts, in the order of the file.
    pub hosts: Vec<Host>,
    /// The services, clients, roles and checks, if the file has any.
    #[doc(hidden)]
    pub stack: Option<Stack>,
    /// The network when no fault acts on it.
    pub net: LinkSpec,
    /// Who asks the cluster, where the system says how.
    pub clients: ClientLoad,
    /// `[config]`: what every node is configured with.
    pub config: Table,
    /// `[config_for.X]`: what single hosts have instead.
    pub config_for: BTreeMap<String, Table>,
    /// The drill, in the order of the file.
    pub steps: Vec<Step<Trigger>>,
    /// What must hold.
    pub expects: Vec<Expect>,
    /// Invariants turned off, each with the reason.
    pub off: BTreeMap<String, String>,
    /// How long the cluster may take to recover; as long as the system says when `None`.
    pub settle_within: Option<Duration>,
    /// How long a service may fail every request of one kind after the last fault.
    pub(crate) resume_within: Option<Duration>,
    /// `None` unless the file has `[resumes]`.
    pub(crate) resumes: Option<Resumes>,
    /// Up to when all seeds give the same run.
    pub(crate) shared_until: Option<Duration>,
    /// How long the drill goes on after its last step, unless the time limit comes first.
    pub(crate) ends_after: Option<Duration>,
    /// The invariant that a defect breaks which is known and not fixed yet.
    pub fails: Option<String>,
    /// Random drills like this one that belong to its test.
    pub campaign: Option<Campaign>,
    /// Which faults those drills draw, and which failures they pass over.
    #[doc(hidden)]
    pub fuzz: FuzzOptions,
    /// What they do with each expectation of the file.
    pub(crate) in_fuzz: Vec<InFuzz>,
    pub(crate) finding: Option<FindingOptions>,
    /// Whether the file leaves the length of a random drill open.
    pub(crate) may_run_longer: bool,
    /// `None` unless it is a random drill of one situation.
    pub(crate) purpose: Option<Purpose>,
    /// `None` unless it is a random drill of a pair of faults.
    pub(crate) fault_pair: Option<FaultPair>,
    /// The secrets of programs that form no stack. A stack has its own.
    pub(crate) secrets_of_nodes: Secrets,
    /// What was read.
    pub files: Vec<SourceFile>,
}

/// The situation that a random drill tries. Files do not record it.
#[derive(Debug, Clone)]
pub(crate) struct Purpose {
    pub(crate) service: String,
    pub(crate) situation: String,
    /// The situation has come about if a step with this verb had an effect.
    pub(crate) verb: VerbId,
    /// Whether a procedure takes the place of the fault.
    pub(crate) is_procedure: bool,
    /// Whether the file has not asked for the situation, so that its failure is only reported.
    pub(crate) is_optional: bool,
    /// Whether hosts stay down on purpose.
    pub(crate) loses_members: bool,
    /// Whether the fault lasts for many minutes.
    pub(crate) is_silence: bool,
    /// Whether a power loss follows the fault of the situation.
    pub(crate) adds_power_loss: bool,
    /// Whether the run ends with its clients, as that of a test does, even in the middle of a fault.
    pub(crate) ends_with_clients: bool,
    /// The steady calls of the survey that came from the struck service or went to it.
    pub(crate) calls: Vec<ServiceCall>,
    /// The breakpoint of each strike, with the position of its point among those of the cell.
    pub(crate) points: Vec<(Breakpoint, usize)>,
    /// For each step of a drill of races, the position of its pair of requests among those of the cell.
    pub(crate) races: Vec<usize>,
}

/// The pair of faults that a random drill tries. Files do not record it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FaultPair {
    /// Its position among all pairs of the campaign.
    pub(crate) position: usize,
    /// The names of the two verbs.
    pub(crate) first: &'static str,
    pub(crate) second: &'static str,
}

/// Two services, of which one sends requests to the other.
#[derive(Debug, Clone)]
pub(crate) struct ServiceCall {
    pub(crate) caller: String,
    pub(crate) callee: String,
}

impl DrillSpec {
    /// How long a slow recovery is waited for, in a stack that has a dependency and no `settle_within`.
    #[doc(hidden)]
    pub fn slow_recovery_limit(&self) -> Option<Duration> {
        // Enough for the retransmission timeout of TCP, and for the 15 minutes after which several job queues deliver a job again.
        const LIMIT: Duration = Duration::from_secs(20 * 60);

        // A client that waits for that timeout has not followed a failover.
        const LIMIT_WITH_FAILOVER: Duration = Duration::from_secs(10 * 60);

        let dependencies = self.stack.as_ref()?.services.iter().filter(|service| service.is_dependency);
        let limits = dependencies.map(|service| {
            if service.fails_over || service.may_lose > 0 { LIMIT_WITH_FAILOVER } else { LIMIT }
        });
        if self.settle_within.is_some() { None } else { limits.min() }
    }

    /// After how long a stack that has not recovered is suspected to be stuck. Only a run that waits in full can confirm that.
    pub(crate) fn suspected_after(&self) -> Option<Duration> {
        Some(self.slow_recovery_limit()? / 10)
    }

    /// The same drill, which fails as soon as its stack is suspected to be stuck. `None` if it has no long wait.
    pub(crate) fn hurried(&self) -> Option<Self> {
        Some(Self { settle_within: Some(self.suspected_after()?), ..self.clone() })
    }

    pub(crate) fn has_periodic_checks(&self) -> bool {
        self.stack.iter().flat_map(|stack| &stack.checks).any(|check| check.every.is_some())
    }

    /// The same drill with another seed.
    #[must_use]
    pub fn with_seed(self, seed: u64) -> Self {
        Self { seed, ..self }
    }

    #[doc(hidden)]
    pub const fn is_stack(&self) -> bool {
        self.stack.is_some()
    }

    /// Whether a set-up phase comes before the first moment of the drill.
    #[doc(hidden)]
    pub fn has_setup(&self) -> bool {
        self.stack.as_ref().is_some_and(|stack| stack.has_setup)
    }

    /// How many of its steps fire in the set-up.
    #[doc(hidden)]
    pub fn steps_in_setup(&self) -> usize {
        super::breakpoint::count_steps_in_setup(&self.steps)
    }

    /// The values that no output may show.
    #[doc(hidden)]
    pub fn secrets(&self) -> &Secrets {
        self.stack.as_ref().map_or(&self.secrets_of_nodes, |stack| &stack.composed.secrets)
    }

    pub(crate) fn demands(&self) -> Demands {
        Demands {
            fails: self.fails.clone(),
            campaign: self.campaign.clone(),
            in_fuzz: self.in_fuzz.clone(),
            finding: self.finding.clone(),
            anchors: self.anchors(),
        }
    }

    fn anchors(&self) -> Option<Anchors> {
        self.stack.as_ref().filter(|stack| !stack.built_in.is_empty())?;

        let breakpoints: Vec<&Breakpoint> = self.steps.iter().filter_map(Breakpoint::of_step).collect();
        let positions =
            (0..self.steps.len()).filter(|step| Breakpoint::of_step(&self.steps[*step]).is_some());
        Some(Anchors {
            breakpoints: positions.collect(),
            nth_max: breakpoints.iter().map(|point| point.nth).max().unwrap_or_default(),
            is_tied: !breakpoints.is_empty() && breakpoints.iter().all(|point| point.filter.during.is_some()),
            is_in_setup: self.steps_in_setup() > 0,
        })
    }

    /// The drill with the seed that is `offset` after `seed`, and with the jitter of a finding.
    pub(crate) fn neighbour(&self, seed: u64, offset: u64) -> Self {
        let jitter = self.finding.as_ref().map(|finding| finding.jitter).unwrap_or_default();
        self.variant(Variant::new(seed, offset, jitter))
    }

    pub(crate) fn variant(&self, Variant { seed, delay, shift }: Variant) -> Self {
        let mut drill = self.clone().with_seed(seed);
        let postpone = |moment: &mut Duration| *moment = moment.saturating_add(delay);

        for step in &mut drill.steps {
            if let Start::At(at) = &mut step.start {
                postpone(at);
            }
            step.until.iter_mut().for_each(postpone);
            // One that counts from the start waits for a call of the boot.
            Breakpoint::edit(step, |point| {
                point.from.iter_mut().filter(|from| !from.is_zero()).for_each(postpone)
            });
        }
        postpone(&mut drill.time_limit);

        let waiting = drill.steps.iter_mut().filter(|step| Breakpoint::of_step(step).is_some());
        for (position, step) in waiting.enumerate() {
            if shift.moves(position) {
                Breakpoint::edit(step, |point| {
                    point.nth = point.nth.saturating_add_signed(shift.distance(point.nth)).max(1)
                });
            }
        }
        drill
    }

    /// No step fires at a breakpoint from this moment on. Random drills restart whoever is down a millisecond before their end, and
    /// a fault at the first call of that boot would leave it down.
    pub(crate) const fn end_of_breakpoints(&self) -> Duration {
        self.time_limit.saturating_sub(Duration::from_millis(1))
    }

    /// Whether it does anything to the system, by a step or by a network that loses packets.
    #[doc(hidden)]
    pub const fn has_faults(&self) -> bool {
        !self.steps.is_empty() || self.net.loss_ppm > 0
    }

    /// The invariants that it turns off, and the defect that `fails` names.
    pub(crate) fn waivers(&self) -> Waivers<'_> {
        Waivers {
            off: Some(&self.off),
            known: Vec::from_iter(self.fails.as_deref()),
            hosts: self.host_names(),
            names: self.stack.iter().flat_map(|stack| &stack.checks).map(|check| &*check.name).collect(),
        }
    }

    /// The name of a host.
    pub fn name_of(&self, host: HostIx) -> &str {
        self.hosts.get(host.0).map_or("?", |host| host.name.as_str())
    }

    /// The names of all hosts.
    pub(crate) fn host_names(&self) -> Vec<&str> {
        self.hosts.iter().map(|host| host.name.as_str()).collect()
    }

    /// The names of hosts, for people.
    pub fn names_of(&self, hosts: &[HostIx]) -> String {
        if hosts.is_empty() {
            return "nobody".to_owned();
        }
        hosts.iter().map(|host| self.name_of(*host)).collect::<Vec<_>>().join(", ")
    }
}
