//! The released [`Scenario`], and its conversions from and to [`DrillSpec`].
//!
//! The struct is exhaustive, and has no field for a stack, a breakpoint or the options of `[fuzz]`. Code that was written against
//! 0.1.2 copies and edits its fields and expects those to come along, so they stay where that release kept them.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::time::Duration;

use firedrill_world::{HostIx, LinkSpec};
use serde::{Deserialize, Serialize};

use crate::model::file::{Files, Problems, Report, Resolver, SourceFile, Table, Value};
use crate::model::scenario::stack::{self, SETUP, Stack, Surroundings};
use crate::model::scenario::{
    Breakpoint, Campaign, Capabilities, ClientLoad, Dialect, DrillSpec, Expect, FuzzOptions, Host, LOG,
    Operation, Pattern, Start, Step, Subject, Trigger, Vocabulary, fuzz_options,
};

/// The key of `config` that holds the sections of a stack.
const STACK_KEY: &str = "[stack]";
/// Begins the text of a pattern that holds a breakpoint. No line of a log contains it.
const BREAKPOINT_MARK: char = '\n';

/// A checked scenario.
#[derive(Debug, Clone)]
#[deprecated(since = "0.1.3", note = "use `DrillSpec`; `From` converts in both directions")]
pub struct Scenario {
    /// Short name, unique in a folder.
    pub name: String,
    /// The story in a sentence or two.
    pub about: String,
    /// The seed to use unless the command names one.
    pub seed: u64,
    /// When faults are over and the cluster has to recover.
    pub time_limit: Duration,
    /// The hosts, in the order of the file.
    pub hosts: Vec<Host>,
    /// The network when no fault acts on it.
    pub net: LinkSpec,
    /// Who asks the cluster, where the system says how.
    pub clients: ClientLoad,
    /// `[config]`: what every node is configured with.
    pub config: Table,
    /// `[config_for.X]`: what single hosts have instead.
    pub config_for: BTreeMap<String, Table>,
    /// The drill, in the order of the file.
    pub steps: Vec<Step>,
    /// What must hold.
    pub expects: Vec<Expect>,
    /// Invariants turned off, each with the reason.
    pub off: BTreeMap<String, String>,
    /// How long the cluster may take to recover; as long as the system says when `None`.
    pub settle_within: Option<Duration>,
    /// The invariant that a defect breaks which is known and not fixed yet.
    pub fails: Option<String>,
    /// Random drills like this one that belong to its test.
    pub campaign: Option<Campaign>,
    /// What was read.
    pub files: Vec<SourceFile>,
}

impl Scenario {
    /// Reads a scenario and what it includes from disk.
    ///
    /// # Errors
    /// A [`Report`] with everything that is wrong.
    pub fn load(path: &Path, words: &Vocabulary) -> Result<Self, Report> {
        Ok(Self::from(&DrillSpec::load(path, &dialect(words))?))
    }

    /// Reads a scenario from text. `path` is what messages call it; included paths are relative to it.
    ///
    /// # Errors
    /// A [`Report`] with everything that is wrong.
    pub fn parse(
        text: &str,
        path: &Path,
        resolver: &Resolver<'_>,
        words: &Vocabulary,
    ) -> Result<Self, Report> {
        Ok(Self::from(&DrillSpec::parse(text, path, resolver, &dialect(words))?))
    }

    /// The scenario as a file that begins with this comment, `# ` before each of its lines.
    pub fn to_toml(&self, comment: &str) -> String {
        // The options may name hosts that the caller has removed, and no field lets it remove them too.
        DrillSpec { fuzz: FuzzOptions::default(), ..self.into() }.to_toml(comment)
    }

    /// The name of a host.
    pub fn name_of(&self, host: HostIx) -> &str {
        self.hosts.get(host.0).map_or("?", |host| host.name.as_str())
    }

    /// The names of hosts, for people.
    pub fn names_of(&self, hosts: &[HostIx]) -> String {
        DrillSpec::from(self).names_of(hosts)
    }

    fn stack(&self) -> Option<Stack> {
        let Value::Table(sections) = &self.config.get(STACK_KEY)?.node.value else { return None };

        let read = |nodes| {
            let file = Surroundings { nodes, config: &self.config, config_for: &self.config_for };
            stack::read(sections, file, &mut Problems::default())
        };

        // The hosts of [nodes] are those that the sections do not add.
        let stack = read(&self.hosts);
        let Some(nodes) = stack.shorthand() else { return Some(stack) };
        let added = stack.hosts.len() - nodes.hosts.len();
        Some(read(&self.hosts[..self.hosts.len().saturating_sub(added)]))
    }

    /// The files that it was read from, if it was.
    fn sources(&self) -> Option<Files> {
        let own = self.files.first()?;
        let included = |path: &Path| {
            let file = self.files.iter().find(|file| Path::new(&file.path) == path);
            file.map(|file| file.text.to_string()).ok_or_else(|| io::ErrorKind::NotFound.into())
        };

        Some(Files::gather(Path::new(&own.path), own.text.to_string(), &included, &mut Problems::default()))
    }
}

impl From<&Scenario> for DrillSpec {
    fn from(scenario: &Scenario) -> Self {
        let mut config = scenario.config.clone();
        config.entries.retain(|entry| entry.key != STACK_KEY);

        let mut drill = Self {
            config,
            stack: scenario.stack(),
            steps: scenario.steps.iter().map(|step| convert_step(step, decode_trigger)).collect(),
            fuzz: FuzzOptions::default(),
            in_fuzz: Vec::new(),
            finding: None,
            may_run_longer: false,
            input_seed: None,
            resume_within: None,
            engine: None,
            purpose: None,
            fault_pair: None,
            secrets_of_nodes: crate::model::text::Secrets::default(),
            resumes: None,
            shared_until: None,
            ends_after: None,
            name: scenario.name.clone(),
            about: scenario.about.clone(),
            seed: scenario.seed,
            time_limit: scenario.time_limit,
            hosts: scenario.hosts.clone(),
            net: scenario.net,
            clients: scenario.clients,
            config_for: scenario.config_for.clone(),
            expects: scenario.expects.clone(),
            off: scenario.off.clone(),
            settle_within: scenario.settle_within,
            fails: scenario.fails.clone(),
            campaign: scenario.campaign.clone(),
            files: scenario.files.clone(),
        };

        if scenario.campaign.is_some()
            && let Some(files) = scenario.sources()
        {
            drill.fuzz = fuzz_options(&files, &drill);
        }
        drill
    }
}

impl From<&DrillSpec> for Scenario {
    fn from(drill: &DrillSpec) -> Self {
        let mut config = drill.config.clone();
        if let Some(Stack { sections, .. }) = &drill.stack {
            config.merge(stack::table(config.span, [(STACK_KEY, Value::Table(sections.clone()))]));
        }

        Self {
            config,
            steps: drill.steps.iter().map(|step| convert_step(step, encode_trigger)).collect(),
            name: drill.name.clone(),
            about: drill.about.clone(),
            seed: drill.seed,
            time_limit: drill.time_limit,
            hosts: drill.hosts.clone(),
            net: drill.net,
            clients: drill.clients,
            config_for: drill.config_for.clone(),
            expects: drill.expects.clone(),
            off: drill.off.clone(),
            settle_within: drill.settle_within,
            fails: drill.fails.clone(),
            campaign: drill.campaign.clone(),
            files: drill.files.clone(),
        }
    }
}

/// A vocabulary declares no capabilities. Of the released back ends, only the simulated Linux has a set-up.
pub(super) fn dialect(words: &Vocabulary) -> Dialect {
    let is_linux = words.invariants.contains(&SETUP);
    let capabilities = if is_linux { Capabilities::LINUX } else { Capabilities::default() };
    Dialect { vocabulary: words.clone(), capabilities, credentials_of: None }
}

fn convert_step<A: Clone, B>(step: &Step<A>, convert: fn(A) -> B) -> Step<B> {
    let Step { id, start, action, lasts, each_time, every, until, span } = step.clone();
    let start = match start {
        Start::At(at) => Start::At(at),
        Start::AfterStep(before, delay) => Start::AfterStep(before, delay),
        Start::AfterEvent(trigger, delay) => Start::AfterEvent(convert(trigger), delay),
    };

    Step { id, start, action, lasts, each_time, every, until, span }
}

/// The JSON form that a breakpoint has in a pattern.
#[derive(Serialize, Deserialize)]
struct EncodedBreakpoint {
    operation: Operation,
    object: String,
    #[serde(default)]
    filter: crate::model::scenario::CallFilter,
    nth: u64,
    from: Option<Duration>,
    on: Vec<usize>,
}

fn encode_trigger(trigger: Trigger) -> Pattern {
    match trigger {
        Trigger::Event(pattern) => pattern,
        Trigger::Breakpoint(Breakpoint { operation, object, filter, nth, from, on }) => {
            let json = serde_json::to_string(&EncodedBreakpoint { operation, object, filter, nth, from, on })
                .expect("it has no maps");
            let event = if operation == Operation::Log { LOG } else { "call" };
            Pattern { event, about: Subject::Text(format!("{BREAKPOINT_MARK}{json}")), on: None }
        }
    }
}

fn decode_trigger(pattern: Pattern) -> Trigger {
    if let Subject::Text(text) = &pattern.about
        && let Some(json) = text.strip_prefix(BREAKPOINT_MARK)
        && let Ok(EncodedBreakpoint { operation, object, filter, nth, from, on }) = serde_json::from_str(json)
    {
        // A host that the caller has set overrides those of the file.
        let on = pattern.on.map_or(on, |host| vec![host.0]);
        return Trigger::Breakpoint(Breakpoint { operation, object, filter, nth, from, on });
    }

    Trigger::Event(pattern)
}
