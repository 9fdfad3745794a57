//! What each verb does, as the columns of one table. [`Verb`] is a released type, so it cannot hold them.

use firedrill::scenario::Verb;

/// The properties of one verb.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Properties {
    pub(crate) verb: &'static str,
    pub(crate) role: Role,
    pub(crate) host: HostEffect,
    pub(crate) clock: ClockEffect,
    pub(crate) needs: Needs,
    /// Whether the protocol has to survive the fault in any configuration. Drills that are like a file draw these by default.
    pub(crate) is_default_fault: bool,
}

/// What a verb is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// A fault that `--faults` can select. A planned operation has no kind, so only its name selects it.
    Fault { kind: Option<&'static str>, object: Object },
    /// A fault that only profiles draw.
    ProfileFault,
    /// Ends a fault.
    EndsFault,
    /// A command of an operator.
    Command,
    /// A call or a setting, which random drills keep from the file that they are like.
    Workload,
}

/// What a fault acts on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Object {
    Host,
    /// Two hosts.
    Link,
    /// A host that issues. Nothing else writes to a disk.
    Issuer,
    /// The requests of a host to the store of the netting.
    StoreClient,
    Store,
    /// A session with movements in it.
    Journal,
    /// A host of `nodes.later`.
    Latecomer,
    EveryHost,
}

/// What a verb does to the process of its target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HostEffect {
    None,
    /// Takes it down until a restart.
    TakesDown,
    /// Takes it down, and out of the cluster.
    Removes,
    Boots,
}

/// What a verb does to the clock of its target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClockEffect {
    None,
    /// Can only make it fall behind.
    Freezes,
    /// Can move it in either direction.
    Moves,
}

/// What an engine has to simulate for a verb.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Needs {
    Nothing,
    /// Real bytes, which the fast wire does not have.
    Bytes,
    /// The store verification of a whole node, which only turmoil runs.
    WholeNode(Omission),
}

/// What the event engine does with a step that needs the whole node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Omission {
    /// It does not make the call.
    Call,
    /// It injects a milder fault.
    Substituted,
    /// It leaves the step out.
    Skipped,
}

/// One row for each verb. Random drills pick faults by position, so a different order changes the drill of every seed.
pub(crate) const TABLE: &[Properties] = &[
    fault("partition", "network", Object::Link).by_default(),
    fault("isolate", "network", Object::Link).by_default(),
    fault("cut", "network", Object::Link).by_default(),
    fault("hold", "network", Object::Link).by_default(),
    fault("link", "network", Object::Link),
    fault("corrupt_frames", "network", Object::Link).needs(Needs::Bytes),
    fault("replay_frames", "network", Object::Link),
    fault("half_open", "network", Object::Link).needs(Needs::Bytes),
    fault("forge_frames", "network", Object::Link).needs(Needs::Bytes),
    fault("flood", "network", Object::Host).needs(Needs::Bytes),
    fault("kill", "power", Object::Host).host(HostEffect::TakesDown).by_default(),
    fault("restart", "power", Object::Host).host(HostEffect::Boots).by_default(),
    fault("crash_store", "power", Object::Store),
    fault("stop", "process", Object::Host).host(HostEffect::TakesDown).by_default(),
    fault("pause", "process", Object::Host).by_default(),
    fault("disk", "disk", Object::Issuer),
    fault("store", "disk", Object::StoreClient),
    fault("tamper_journal", "disk", Object::Journal),
    fault("clock_step", "clock", Object::Host).clock(ClockEffect::Moves),
    fault("clock_rate", "clock", Object::Host).clock(ClockEffect::Moves),
    fault("clock_freeze", "clock", Object::Host).clock(ClockEffect::Freezes),
    fault("store_clock_step", "clock", Object::Store),
    operation("add_node", Object::Latecomer).host(HostEffect::Boots),
    operation("remove_node", Object::Host).host(HostEffect::Removes),
    operation("rotate_secret", Object::EveryHost).needs(Needs::Bytes),
    operation("pause_issuance", Object::Issuer),
    row("evict", Role::ProfileFault),
    row("fail_accept", Role::ProfileFault).needs(Needs::Bytes),
    row("fail_lookups", Role::ProfileFault).needs(Needs::WholeNode(Omission::Skipped)),
    row("foreign_frames", Role::ProfileFault).needs(Needs::Bytes),
    row("move_store", Role::ProfileFault).needs(Needs::WholeNode(Omission::Skipped)),
    row("tamper_balance", Role::ProfileFault),
    row("wrong_store", Role::ProfileFault).needs(Needs::WholeNode(Omission::Substituted)),
    row("heal", Role::EndsFault),
    row("release", Role::EndsFault),
    row("resume", Role::EndsFault),
    row("resume_issuance", Role::EndsFault),
    row("accept_loss", Role::Command),
    row("backup_store", Role::Command),
    row("confirm_clock", Role::Command),
    row("burst", Role::Workload),
    row("call", Role::Workload),
    row("state_folder", Role::Workload).needs(Needs::WholeNode(Omission::Skipped)),
    row("takeover", Role::Workload),
];

impl Properties {
    /// The row of a verb. Released code can build a step with a verb of its own, which has none of the properties.
    pub(crate) fn of(verb: &Verb) -> Self {
        Self::named(verb.name).unwrap_or(row(verb.name, Role::Command))
    }

    pub(crate) fn named(verb: &str) -> Option<Self> {
        TABLE.iter().find(|row| row.verb == verb).copied()
    }

    const fn host(self, host: HostEffect) -> Self {
        Self { host, ..self }
    }

    const fn clock(self, clock: ClockEffect) -> Self {
        Self { clock, ..self }
    }

    const fn needs(self, needs: Needs) -> Self {
        Self { needs, ..self }
    }

    const fn by_default(self) -> Self {
        Self { is_default_fault: true, ..self }
    }
}

const fn row(verb: &'static str, role: Role) -> Properties {
    Properties {
        verb,
        role,
        host: HostEffect::None,
        clock: ClockEffect::None,
        needs: Needs::Nothing,
        is_default_fault: false,
    }
}

const fn fault(verb: &'static str, kind: &'static str, object: Object) -> Properties {
    row(verb, Role::Fault { kind: Some(kind), object })
}

const fn operation(verb: &'static str, object: Object) -> Properties {
    row(verb, Role::Fault { kind: None, object })
}

#[cfg(test)]
mod tests {
    use super::TABLE;
    use crate::scenario::catalog::verbs;

    #[test]
    fn every_verb_has_exactly_one_row() {
        let mut rows: Vec<_> = TABLE.iter().map(|row| row.verb).collect();
        let mut known: Vec<_> = verbs().iter().map(|verb| verb.name).collect();
        rows.sort_unstable();
        known.sort_unstable();

        assert_eq!(rows, known);
    }
}
