//! What a system brings to be drilled: how a node boots, its words, and what must always hold.
//!
//! Implement [`System`], as in [the example on the front page](crate#example). Of its functions, only [`System::boot`] has no default.

pub(crate) mod calls;
mod linux;
mod simulator;

pub(crate) use self::calls::Calls;
#[doc(hidden)]
pub use self::calls::{CallWatch, Watched};
#[doc(hidden)]
pub use self::linux::Linux;
pub use self::simulator::Engine;
pub(crate) use self::simulator::Simulation;
#[doc(hidden)]
pub use self::simulator::{Factory, Plan, Simulator};

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::time::Duration;

use firedrill_world::{HostIx, Instant, Machine, Now, Seed, Source, Startup};
use serde::de::DeserializeOwned;

use crate::model::clients::Clients;
use crate::model::file::Table;
use crate::model::scenario::stack::Stack;
use crate::model::scenario::{
    ANSWERS, ANSWERS_CLIENTS, Args, BOOTS, Belief, CHECKED, CONVERGES, Capabilities, Dialect, DrillSpec,
    EXITS, EventRow, FactRow, InvariantRow, LINEARIZABLE, MessageRow, STAYS_UP, SettingRow, Severe, Sort,
    SymbolRow, Verb, Vocabulary, WORKLOAD,
};

/// A cluster of state machines that scenario files can drill.
pub trait System: Clone + Send + Sync + 'static {
    /// One process.
    type Node: Machine<Event: Clone + Debug>;
    /// What `[config]` and `[config_for.b]` of a scenario say; `()` where nothing can be configured.
    type Config: DeserializeOwned + Clone + Send;

    /// Starts a node.
    fn boot(&self, boot: Boot<'_, Self>) -> Self::Node;

    /// What files can say of this system beside what they can say of every one.
    fn words(_words: &mut Words<Self>) {}

    /// The keys of its configuration and what they mean, for `list`.
    fn config_keys() -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// What must hold. Called for each run, so an invariant may remember what it saw.
    fn invariants(_invariants: &mut Invariants<Self>) {}

    /// How clients use it. Every drill has some then: none of their answers may contradict another, what was acknowledged has to
    /// be there in the end, and they have to be answered again once faults are over.
    fn clients() -> Option<Clients<Self::Node>> {
        None
    }

    /// The engine that runs the nodes in their production driver, on turmoil. With one, `--engine turmoil` works, and campaigns and
    /// `cargo test` use both engines. Return `Some(firedrill_sim_driver::engine(codec))`.
    fn turmoil() -> Option<Engine<Self::Node>> {
        None
    }

    /// Whether nodes of this configuration have clients: some programs serve nobody.
    #[doc(hidden)]
    fn serves_clients(_config: &Self::Config) -> bool {
        true
    }

    /// What a client was last refused, in words that follow the name of the node: people are told when nobody is served, as then the
    /// request may be wrong. Only systems whose requests come from files need this.
    #[doc(hidden)]
    fn unserved(_node: &Self::Node) -> Option<String> {
        None
    }

    /// The last read of a client and its answer, in words that follow the name of the node. Shown when no read returns a written
    /// value; only systems whose requests come from files need this.
    #[doc(hidden)]
    fn last_read(_node: &Self::Node) -> Option<String> {
        None
    }

    /// Whether the node itself refused the last request, and not its operating system. A node that served clients before has to
    /// take their requests again once faults are over.
    #[doc(hidden)]
    fn took_request(_node: &Self::Node) -> bool {
        true
    }

    /// What nodes of this configuration are for, where they are not all alike.
    #[doc(hidden)]
    fn role(_config: &Self::Config) -> Role {
        Role::default()
    }

    /// What an event means for the verdict, if anything.
    #[doc(hidden)]
    fn note(_event: &<Self::Node as Machine>::Event) -> Option<Note> {
        None
    }

    /// Which severe faults it claims to survive: random drills leave the others out.
    fn survives() -> &'static [Severe] {
        &[]
    }

    /// How many of so many nodes have to run for clients to be answered: a majority, unless the system says otherwise. Random
    /// drills may end with the others still down, and what only those had is missing then.
    fn quorum(nodes: usize) -> usize {
        nodes / 2 + 1
    }

    /// Blocks until no other simulation runs in this process that would disturb this one. Held while a drill is played.
    #[doc(hidden)]
    fn alone() -> Box<dyn Any> {
        Box::new(())
    }

    /// Does some work of a campaign in a process of its own, and gives back what it says. Threads are enough for most systems.
    #[doc(hidden)]
    fn apart() -> Option<Apart> {
        None
    }

    /// The files of the real machine that nodes read in the last run on this thread, each with a hash of its content.
    #[doc(hidden)]
    fn files_read() -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    /// The simulated kernel, if the nodes are Linux programs.
    #[doc(hidden)]
    fn linux() -> Option<&'static dyn Linux<Self::Node, Self::Config>> {
        None
    }

    /// How long the cluster may take to recover after the last fault, unless a file says otherwise: a minute.
    fn settles_within() -> Duration {
        Duration::from_secs(60)
    }
}

/// What the nodes of one configuration are for. The simulated Linux reports it.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Role {
    /// The kind of node, such as the name of its program: a part of a failure's identity.
    pub kind: String,
    /// Whether it has to [finish](Note::Finished), as a test does. Random drills spare it, and the cluster does not need it.
    pub ends: bool,
    /// Why clients cannot use it although its configuration asks for them, in words that follow its name.
    pub lacks: Option<String>,
    /// Whether `stop` ends it within a bounded time, so that `restart = "down"` can wait for that.
    #[doc(hidden)]
    pub has_stop_grace: bool,
    /// Whether it starts again by itself after a `crash`.
    #[doc(hidden)]
    pub is_supervised: bool,
}

/// What an event means for the verdict. The simulated Linux reports it.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Note {
    /// The node has done its work, with success.
    Finished,
    /// The simulation refused the node this call.
    Refused(String),
    /// The simulation did what this line of `[config]` may rule out. A failure is tried with it too.
    Strict(&'static str),
    /// The node ends, and a fault excuses that from this invariant.
    Excused(&'static str),
}

impl Note {
    /// A disk did what POSIX allows and ext4 may not do.
    #[doc(hidden)]
    pub const BY_POSIX: Self = Self::Strict("file_system = \"ext4\"");
}

/// Does some work of a campaign in a process of its own, as the simulated Linux has to.
pub type Apart = fn(&mut (dyn FnMut() -> Vec<u8> + Send)) -> Vec<u8>;

/// What a new node is given.
pub struct Boot<'a, S: System> {
    /// Which host.
    pub host: HostIx,
    /// Which boot of it, from 0.
    pub boot: u32,
    /// Where every host listens, by its position; this one at `hosts[host.0]`.
    pub hosts: &'a [SocketAddr],
    /// The names of all hosts, by their positions.
    pub names: &'a [String],
    /// How peers answer it.
    pub source: Source,
    /// Both its clocks.
    pub now: Now,
    /// The randomness of this boot.
    pub seed: Seed,
    /// How it is configured.
    pub config: &'a S::Config,
    /// What it had made durable, in order.
    pub recovered: &'a [<S::Node as Machine>::Record],
    /// How long ago it wrote the last of that; none when the machine has restarted since.
    pub written_ago: Option<Duration>,
}

impl<'a, S: System> Boot<'a, S> {
    /// The part that the production driver gives a machine too, so that one constructor serves both.
    pub fn startup(&self) -> Startup<'a, <S::Node as Machine>::Record> {
        let mut startup = Startup::new(self.host, self.hosts);
        startup.boot = self.boot;
        startup.now = self.now;
        startup.seed = self.seed.clone();
        startup.recovered = self.recovered;
        startup
    }
}

/// What an event is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum About {
    /// The host that it happens on.
    Itself,
    /// Another one.
    Host(HostIx),
    /// A line of text, for events of [`Words::line`].
    Line(String),
}

type Event<S> = <<S as System>::Node as Machine>::Event;
/// What an event is about, where it is the one that a word means.
type ReadsEvent<S> = fn(&Event<S>) -> Option<About>;
/// What a node holds for true.
type ReadsNode<S, T> = fn(&<S as System>::Node) -> T;
/// What a verb asks.
type MakesRequest<S> = fn(&Args) -> <<S as System>::Node as Machine>::Request;

/// The words of a system, each with the function that gives it its meaning.
pub struct Words<S: System> {
    pub(crate) dialect: Dialect,
    pub(crate) events: Vec<ReadsEvent<S>>,
    pub(crate) facts: Vec<ReadsNode<S, Belief>>,
    pub(crate) symbols: Vec<(&'static str, ReadsNode<S, bool>)>,
    pub(crate) requests: Vec<(&'static str, MakesRequest<S>)>,
}

impl<S: System> Words<S> {
    /// All words of a system.
    pub fn of_system() -> Self {
        let mut words = Self {
            dialect: Dialect {
                vocabulary: Vocabulary::default(),
                capabilities: S::linux().map_or(Capabilities::MACHINES, |_| Capabilities::LINUX),
                credentials_of: Some(|stack| S::linux().map_or_else(Vec::new, |it| it.credentials_of(stack))),
            },
            events: Vec::new(),
            facts: Vec::new(),
            symbols: Vec::new(),
            requests: Vec::new(),
        };
        S::words(&mut words);
        words.dialect.events.extend([BOOTS, EXITS]);
        if let Some(clients) = S::clients() {
            words.dialect.clients = true;
            words.dialect.events.push(ANSWERS);
            words.dialect.invariants.extend([ANSWERS_CLIENTS, CONVERGES]);
            words.dialect.invariants.extend((!clients.is_eventual).then_some(LINEARIZABLE));
            words.dialect.invariants.push(WORKLOAD);
        }
        let own = Invariants::<S>::of_system();
        words.dialect.invariants.extend(own.iter().map(|invariant| invariant.row));
        if words.dialect.invariants.iter().all(|row| row.name != STAYS_UP.name) {
            words.dialect.invariants.push(STAYS_UP);
        }
        if S::linux().is_some() {
            words.dialect.invariants.extend([
                crate::model::scenario::WORK_LIMIT,
                crate::model::scenario::MEETS_WORK,
                crate::model::scenario::RESUMES,
            ]);
        }
        words.dialect.invariants.push(CHECKED);
        words.dialect.survives = S::survives();
        // Random drills must not end with a node down that an invariant needs.
        words.dialect.quorum = if own.iter().any(|rule| rule.needs_all) { |nodes| nodes } else { S::quorum };
        words
    }

    /// An event that steps can wait for and expectations can demand. Its name follows that of the host in a story: `sees`.
    /// `about` says whom a reported event is about, and `None` for every event that this word does not mean.
    pub fn event(
        &mut self,
        name: &'static str,
        doc: &'static str,
        about: fn(&Event<S>) -> Option<About>,
    ) -> &mut Self {
        self.dialect.events.push(EventRow::new(name, doc));
        self.events.push(about);
        self
    }

    /// An event that is a line of text, such as one of a log. Files name a part of it: `when = { log = "became leader" }`.
    pub fn line(
        &mut self,
        name: &'static str,
        doc: &'static str,
        line: fn(&Event<S>) -> Option<About>,
    ) -> &mut Self {
        self.dialect.events.push(EventRow { name, doc, has_text: true });
        self.events.push(line);
        self
    }

    /// Something that a node holds for true: expectations can demand it, and people are shown it.
    pub fn fact(
        &mut self,
        name: &'static str,
        doc: &'static str,
        sort: Sort,
        read: fn(&S::Node) -> Belief,
    ) -> &mut Self {
        self.dialect.facts.push(FactRow { name, doc, sort });
        self.facts.push(read);
        self
    }

    /// A word for hosts that steps can act on, such as `leader`: those of which this is true when the step fires.
    pub fn target(&mut self, name: &'static str, doc: &'static str, is: fn(&S::Node) -> bool) -> &mut Self {
        self.dialect.symbols.push(SymbolRow { name, doc });
        self.symbols.push((name, is));
        self
    }

    /// A kind of message, by the name that [`Machine::frame_kind`] gives it. Steps can cut, hold and replay messages of one kind
    /// alone: `only = "vote"`.
    pub fn message(&mut self, name: &'static str, doc: &'static str) -> &mut Self {
        self.dialect.messages.push(MessageRow { name, doc });
        self
    }

    /// A setting that nodes of one cluster may have different values of, as while a change is rolled out. Random drills try these,
    /// written as in a file: `words.setting("election_ticks", &["10", "20"])`.
    ///
    /// # Panics
    /// If a value is no TOML.
    pub fn setting(&mut self, name: &'static str, values: &[&str]) -> &mut Self {
        let table = |value: &&str| {
            let text = format!("{name} = {value}");
            Table::parse(&text).unwrap_or_else(|why| panic!("the setting `{text}` is not TOML: {why}"))
        };
        self.dialect.settings.push(SettingRow { name, values: values.iter().map(table).collect() });
        self
    }

    /// A verb that asks the nodes it names something. Its row acts by [`Act::Own`](crate::model::scenario::Act::Own).
    pub fn verb(&mut self, verb: &'static Verb, request: MakesRequest<S>) -> &mut Self {
        self.dialect.verbs.push(verb);
        self.requests.push((verb.name, request));
        self
    }

    /// A verb whose fault lives inside the nodes it names: see [`Linux::inject_fault`].
    #[doc(hidden)]
    pub fn fault(&mut self, verb: &'static Verb) {
        self.dialect.verbs.push(verb);
    }

    /// An event that comes from [reports](Linux::reports).
    #[doc(hidden)]
    pub fn reported(&mut self, row: EventRow) {
        self.line(row.name, row.doc, |_| None);
    }

    /// An invariant that the [orchestrator](Linux::orchestrator) checks.
    #[doc(hidden)]
    pub fn invariant(&mut self, row: InvariantRow) {
        self.dialect.invariants.push(row);
    }

    /// What files can say.
    pub const fn vocabulary(&self) -> &Vocabulary {
        &self.dialect.vocabulary
    }

    /// The dialect in which the files of this system are read.
    pub const fn dialect(&self) -> &Dialect {
        &self.dialect
    }
}

/// When an invariant is looked at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum When {
    /// After every input that a node handles.
    Always,
    /// Once the last fault is over: it has to hold within the time that the cluster may take to recover, and to go on so.
    Settled,
    /// After every input, too; but it is about the simulation, not about the cluster.
    Supported,
}

/// What an invariant says of the cluster as it is.
type Check<S> = Box<dyn FnMut(&Cluster<'_, S>) -> Result<(), String>>;

/// Something that must hold.
pub(crate) struct Invariant<S: System> {
    /// Its name, a word with underscores, and what it demands.
    pub(crate) row: InvariantRow,
    /// When it is looked at.
    pub(crate) when: When,
    pub(crate) check: Check<S>,
    /// Whether it says anything about nodes of this configuration.
    pub(crate) applies: fn(&S::Config) -> bool,
    /// Whether it need not hold while a node is down.
    pub(crate) needs_all: bool,
}

/// Whether a system has an invariant of this name itself.
pub(crate) fn judges<S: System>(own: &[Invariant<S>], row: InvariantRow) -> bool {
    own.iter().any(|invariant| invariant.row.name == row.name)
}

/// What must hold in a system.
pub struct Invariants<S: System>(Vec<Invariant<S>>);

impl<S: System> Invariants<S> {
    /// All invariants of a system.
    pub(crate) fn of_system() -> Vec<Invariant<S>> {
        let mut invariants = Self(Vec::new());
        S::invariants(&mut invariants);
        invariants.0
    }

    /// Something that holds after every input. The error says what was seen instead.
    pub fn always(
        &mut self,
        name: &'static str,
        demands: &'static str,
        check: impl FnMut(&Cluster<'_, S>) -> Result<(), String> + 'static,
    ) -> &mut Self {
        self.add(When::Always, name, demands, Box::new(check))
    }

    /// Something that holds again once the last fault is over, clients have been answered, and none of them asks. The error says
    /// what is still in the way.
    pub fn settled(
        &mut self,
        name: &'static str,
        demands: &'static str,
        check: impl FnMut(&Cluster<'_, S>) -> Result<(), String> + 'static,
    ) -> &mut Self {
        self.add(When::Settled, name, demands, Box::new(check))
    }

    /// Something that the simulation has to be able to do for nodes. Once it is not, the run goes on, as a node may do without. But if
    /// it fails then, that says nothing of the system: it has no outcome, and is refused like a file with a mistake. The first line
    /// of the error says what was missing, and the others what to do.
    pub fn supported(
        &mut self,
        name: &'static str,
        demands: &'static str,
        check: impl FnMut(&Cluster<'_, S>) -> Result<(), String> + 'static,
    ) -> &mut Self {
        self.add(When::Supported, name, demands, Box::new(check))
    }

    /// The invariant that was added last is about nodes of such a configuration. Without one, no verdict claims to rest on it.
    pub fn only_for(&mut self, applies: fn(&S::Config) -> bool) -> &mut Self {
        self.0.last_mut().into_iter().for_each(|invariant| invariant.applies = applies);
        self
    }

    /// The invariant that was added last need not hold while a node is down. If it does not, the run is incomplete.
    pub fn needs_every_node(&mut self) -> &mut Self {
        self.0.last_mut().into_iter().for_each(|invariant| invariant.needs_all = true);
        self
    }

    fn add(&mut self, when: When, name: &'static str, demands: &'static str, check: Check<S>) -> &mut Self {
        self.0.push(Invariant {
            row: InvariantRow { name, demands },
            when,
            check,
            applies: |_| true,
            needs_all: false,
        });
        self
    }
}

/// The cluster at one moment, as an invariant sees it.
pub struct Cluster<'a, S: System> {
    pub(crate) scenario: &'a DrillSpec,
    pub(crate) sim: &'a Simulation<S::Node>,
    pub(crate) events: &'a [(HostIx, Event<S>)],
    /// The host that an invariant has named as the culprit.
    pub(crate) blamed: std::sync::OnceLock<HostIx>,
}

impl<S: System> Cluster<'_, S> {
    /// True time of the run.
    pub fn now(&self) -> Instant {
        self.sim.now()
    }

    /// What the clocks of a host read now: what a node holds for true depends on them where it is about time.
    pub fn clock(&self, host: HostIx) -> Now {
        self.sim.clock(host).unwrap_or_default()
    }

    /// Every node that runs, paused or not.
    pub fn running(&self) -> impl Iterator<Item = (HostIx, &S::Node)> {
        (0..self.scenario.hosts.len())
            .filter_map(|host| Some((HostIx(host), self.sim.machine(HostIx(host))?)))
    }

    /// How many hosts there are, running or not.
    pub const fn size(&self) -> usize {
        self.scenario.hosts.len()
    }

    /// What was reported since the last look, and by whom. Only for invariants of [`Invariants::always`], which look after every
    /// input: one that is checked later can remember what they saw.
    pub const fn events(&self) -> &[(HostIx, Event<S>)] {
        self.events
    }

    /// The services, in a drill of programs that has any.
    #[doc(hidden)]
    pub const fn stack(&self) -> Option<&Stack> {
        self.scenario.stack.as_ref()
    }

    /// The name of a host, for messages.
    pub fn name(&self, host: HostIx) -> &str {
        self.scenario.name_of(host)
    }

    /// Names the culprit of the violation that the invariant is about to return, and gives its name.
    #[doc(hidden)]
    pub fn blame(&self, host: HostIx) -> &str {
        self.name(*self.blamed.get_or_init(|| host))
    }

    /// The names of several.
    pub fn names(&self, hosts: &[HostIx]) -> String {
        self.scenario.names_of(hosts)
    }
}
