//! The properties of each verb of the testbed: what it needs, whom it can hit, whether it lasts, and what ends it.
//!
//! A [`Verb`](super::Verb) has the syntax of a verb and its action, and belongs to a back end. Everything else asks this table, so a new
//! fault is a row here and a `Verb` in each back end that can inject it.

/// The kinds of fault that `faults` can name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FaultKind {
    Network,
    Power,
    Process,
    Disk,
    Clock,
    Failover,
    Race,
}

impl FaultKind {
    pub(crate) const ALL: [Self; 7] =
        [Self::Network, Self::Power, Self::Process, Self::Disk, Self::Clock, Self::Failover, Self::Race];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Network => "network",
            Self::Power => "power",
            Self::Process => "process",
            Self::Disk => "disk",
            Self::Clock => "clock",
            Self::Failover => "failover",
            Self::Race => "race",
        }
    }
}

/// What a host has to use for a fault to strike inside its work. Every program does; a turmoil test may not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Facility {
    Streams,
    Files,
    Barriers,
}

/// What a fault acts on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Victim {
    /// The links between hosts, so it needs more than one.
    Links,
    /// The connections or the tasks of a host, which may be a client or spared.
    Work,
    /// A process or its machine. Clients and spared hosts never get such a fault.
    Host,
}

/// What ends the effect of a verb.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    /// The effect is instantaneous.
    AtOnce,
    /// `for`, or the end of the drill.
    Lifted,
    /// As `Lifted`, but a node may give up meanwhile, as many do when their disk fails.
    LiftedOrGivesUp,
    /// The effect is instantaneous, but a node may give up when it meets the damage.
    MayGiveUp,
    /// Its host is down until a step or a supervisor starts it again.
    Restart,
}

/// When random drills may have a verb by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Eligibility {
    Always,
    /// The verb is no fault, or only follows another verb.
    Never,
    /// A healthy machine does not have the fault, so `survives` has to name it.
    Survives,
    /// The service has `failover = true`.
    FailsOver,
    /// The system says that it survives damaged messages.
    CorruptMessages,
    /// The system says that it survives replayed messages.
    ReplayedMessages,
    /// With programs, only scripted steps and controls use the verb.
    Scripted,
    /// A survey has shown that a dependency answers HTTP.
    AnswersHttp,
    /// The stack has a built-in client, whose requests it needs.
    BuiltInClient,
}

/// One row of the table.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Properties {
    /// `None` if the verb is no fault, or one that `faults` cannot select.
    pub(crate) kind: Option<FaultKind>,
    pub(crate) needs: Option<Facility>,
    pub(crate) victim: Victim,
    pub(crate) ending: Ending,
    pub(crate) eligibility: Eligibility,
    /// Whether it can take away what was acknowledged before it.
    pub(crate) endangers_data: bool,
    /// Whether the machine loses its unsynced data.
    pub(crate) cuts_power: bool,
    /// Whether writes fail or are not stored while it lasts.
    pub(crate) fails_writes: bool,
    /// Whether work goes on while it lasts, only later or in smaller pieces.
    pub(crate) only_slows: bool,
    /// The verb that stands for it in the identity of a failure.
    pub(crate) counts_as: Option<VerbId>,
    /// What happens to the victim, for the reader of a finding. Empty if the name of the verb says that.
    pub(crate) meaning: &'static str,
}

impl Properties {
    const fn meaning(self, meaning: &'static str) -> Self {
        Self { meaning, ..self }
    }
}

const OTHER: Properties = Properties {
    kind: None,
    needs: None,
    victim: Victim::Host,
    ending: Ending::AtOnce,
    eligibility: Eligibility::Always,
    endangers_data: false,
    cuts_power: false,
    fails_writes: false,
    only_slows: false,
    counts_as: None,
    meaning: "",
};
const NO_FAULT: Properties = Properties { eligibility: Eligibility::Never, ..OTHER };
const LINKS: Properties =
    Properties { kind: Some(FaultKind::Network), victim: Victim::Links, ending: Ending::Lifted, ..OTHER };
const PARTITION: Properties = Properties { counts_as: Some(VerbId::Partition), ..LINKS };
const STREAMS: Properties = Properties { needs: Some(Facility::Streams), victim: Victim::Work, ..LINKS };
const POWER: Properties =
    Properties { kind: Some(FaultKind::Power), endangers_data: true, cuts_power: true, ..OTHER };
const PROCESS: Properties = Properties { kind: Some(FaultKind::Process), ending: Ending::Lifted, ..OTHER };
const EXIT: Properties = Properties { ending: Ending::Restart, endangers_data: true, ..PROCESS };
const DISK: Properties = Properties {
    kind: Some(FaultKind::Disk),
    needs: Some(Facility::Files),
    ending: Ending::LiftedOrGivesUp,
    fails_writes: true,
    ..OTHER
};
const DAMAGE: Properties = Properties {
    ending: Ending::MayGiveUp,
    eligibility: Eligibility::Survives,
    endangers_data: true,
    fails_writes: false,
    ..DISK
};
const CLOCK: Properties = Properties { kind: Some(FaultKind::Clock), ending: Ending::Lifted, ..OTHER };
const FAILOVER: Properties =
    Properties { kind: Some(FaultKind::Failover), eligibility: Eligibility::FailsOver, ..OTHER };
const RACE: Properties = Properties {
    kind: Some(FaultKind::Race),
    victim: Victim::Work,
    eligibility: Eligibility::BuiltInClient,
    ..OTHER
};

/// Defines [`VerbId`] from rows of a variant, its name and its properties.
macro_rules! table {
    ($($id:ident $name:literal => $properties:expr,)*) => {
        /// A verb that the testbed knows, whichever back end has it.
        #[doc(hidden)]
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum VerbId {
            $(#[doc = concat!("`", $name, "`.")] $id,)*
            /// A verb that only one system has.
            Own,
        }

        impl VerbId {
            /// All rows, in the order in which messages list them.
            pub(crate) const ALL: &[Self] = &[$(Self::$id),*];

            /// The verb of this name.
            pub fn of(name: &str) -> Self {
                match name {
                    $($name => Self::$id,)*
                    _ => Self::Own,
                }
            }

            /// Empty for [`Self::Own`].
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$id => $name,)*
                    Self::Own => "",
                }
            }

            pub(crate) const fn properties(self) -> Properties {
                match self {
                    $(Self::$id => $properties,)*
                    Self::Own => OTHER,
                }
            }
        }
    };
}

table! {
    Partition "partition" => LINKS,
    Isolate "isolate" => PARTITION,
    Cut "cut" => PARTITION,
    Hold "hold" => PARTITION,
    Link "link" => Properties { only_slows: true, ..LINKS }.meaning("a slow or lossy network"),
    CorruptFrames "corrupt_frames" => Properties { eligibility: Eligibility::CorruptMessages, ..LINKS },
    ReplayFrames "replay_frames" => Properties { ending: Ending::AtOnce, eligibility: Eligibility::ReplayedMessages, ..LINKS },
    Reset "reset" => Properties { ending: Ending::AtOnce, ..STREAMS }.meaning("a reset of open connections"),
    ResetMidMessage "reset_mid_message" => STREAMS.meaning("a connection reset within a message"),
    HalfOpen "half_open" => Properties { ending: Ending::AtOnce, ..STREAMS }.meaning("connections that break silently"),
    DelayConnection "delay_connection" => Properties { only_slows: true, ..STREAMS },
    ShortReads "short_reads" => Properties { only_slows: true, ..STREAMS }.meaning("reads that return fewer bytes"),
    ShortWrites "short_writes" => Properties { only_slows: true, ..STREAMS }.meaning("writes that accept fewer bytes"),
    ErrorReply "error_reply" => Properties { victim: Victim::Work, eligibility: Eligibility::AnswersHttp, ..LINKS }.meaning("an HTTP error as the answer"),
    DnsFailure "dns_failure" => Properties { victim: Victim::Host, ending: Ending::LiftedOrGivesUp, ..LINKS },
    Kill "kill" => Properties { ending: Ending::Restart, ..POWER }.meaning("a power loss"),
    Restart "restart" => Properties { eligibility: Eligibility::Never, counts_as: Some(VerbId::Kill), ..POWER },
    Crash "crash" => EXIT.meaning("SIGKILL"),
    Stop "stop" => EXIT.meaning("a graceful shutdown"),
    Pause "pause" => PROCESS.meaning("a frozen process"),
    Starve "starve" => Properties { only_slows: true, ..PROCESS }.meaning("threads that wait for the CPU"),
    DelayTask "delay_task" => Properties { needs: Some(Facility::Barriers), victim: Victim::Work, ..PROCESS },
    Disk "disk" => DISK.meaning("a slow, full or failing disk"),
    FailSync "fail_sync" => DISK.meaning("a failed fsync"),
    DiskError "disk_error" => Properties { eligibility: Eligibility::Survives, ..DISK },
    CorruptFile "corrupt_file" => DAMAGE,
    TruncateFile "truncate_file" => DAMAGE,
    ClockStep "clock_step" => Properties { ending: Ending::AtOnce, ..CLOCK }.meaning("a jump of the clock"),
    ClockRate "clock_rate" => CLOCK.meaning("a clock that runs fast or slow"),
    ClockFreeze "clock_freeze" => CLOCK,
    Failover "failover" => Properties { endangers_data: true, cuts_power: true, ..FAILOVER }.meaning("a move to a new address"),
    ReadOnly "read_only" => Properties { ending: Ending::Lifted, ..FAILOVER }.meaning("a database that refuses writes"),
    Race "race" => RACE.meaning("two requests at once"),
    Overlap "overlap" => Properties { ending: Ending::Lifted, ..RACE }.meaning("several users at once"),
    Hang "hang" => Properties { eligibility: Eligibility::Scripted, ..OTHER },
    Run "run" => Properties { eligibility: Eligibility::Scripted, ..OTHER },
    AddNode "add_node" => NO_FAULT,
    Resume "resume" => NO_FAULT,
    Release "release" => Properties { victim: Victim::Links, ..NO_FAULT },
    Heal "heal" => Properties { victim: Victim::Links, ..NO_FAULT },
}

impl VerbId {
    /// Whether it is a fault that `faults` can select.
    pub(crate) const fn is_fault(self) -> bool {
        self.properties().kind.is_some()
    }

    pub(crate) fn is_of_kind(self, kind: FaultKind) -> bool {
        self.properties().kind == Some(kind)
    }

    /// Whether its host is down afterwards.
    pub(crate) const fn takes_down(self) -> bool {
        matches!(self.properties().ending, Ending::Restart)
    }

    /// Whether a node may end by itself because of it.
    pub(crate) const fn may_give_up(self) -> bool {
        matches!(self.properties().ending, Ending::LiftedOrGivesUp | Ending::MayGiveUp)
    }

    /// Whether its host may be down afterwards, for either reason.
    pub(crate) const fn may_take_down(self) -> bool {
        self.takes_down() || self.may_give_up()
    }

    /// Whether random drills use it only with `failover = true`.
    pub(crate) const fn is_opt_in(self) -> bool {
        matches!(self.properties().eligibility, Eligibility::FailsOver)
    }

    /// Whether it acts through the built-in clients, and so names no host.
    pub(crate) const fn needs_built_in_client(self) -> bool {
        matches!(self.properties().eligibility, Eligibility::BuiltInClient)
    }

    /// Whether it acts on decoded HTTP requests.
    pub(crate) const fn needs_http(self) -> bool {
        matches!(self.properties().eligibility, Eligibility::AnswersHttp)
    }

    /// Whether it harms a process or its machine. Clients and spared hosts get only the other faults.
    pub const fn harms_host(self) -> bool {
        matches!(self.properties().victim, Victim::Host)
    }

    /// Whether the machine loses its unsynced data.
    pub const fn cuts_power(self) -> bool {
        self.properties().cuts_power
    }

    /// Whether it makes a clock wrong.
    pub fn changes_clock(self) -> bool {
        self.is_of_kind(FaultKind::Clock)
    }

    /// Whether it lasts until `for` is over.
    pub const fn lasts(self) -> bool {
        matches!(self.properties().ending, Ending::Lifted | Ending::LiftedOrGivesUp)
    }
}
