//! The state from which the episodes of one drill are drawn, and the steps by which a back end injects a fault and ends it.

use std::time::Duration;

use firedrill_world::{HostIx, Seed};

use super::activity::Activity;
use super::backend::Backend;
use super::draw::{Draw, millis};
use super::episode::{Episode, MILLISECOND};
use super::rota::Rota;
use super::survey::Survey;
use crate::model::file::Form;
use crate::model::scenario::stack::Stack;
use crate::model::scenario::{Action, Start, StepIx, Target, Trigger, Value, VerbId};

/// On turmoil, the key that makes a `kill` silent and lets it lose unsynced data.
pub(super) const POWER_LOSS_KEY: &str = "power_loss";

/// Draws the episodes of one drill.
pub(super) struct Planner<'a> {
    pub(super) draw: Draw<'a>,
    /// `rota.like` is the drill that is being planned, which has no faults yet.
    pub(super) rota: Rota<'a>,
    pub(super) backend: Backend<'a>,
    pub(super) stack: Option<&'a Stack>,
    /// Empty if no survey was made.
    pub(super) survey: &'a Survey,
    /// The work at which strikes aim.
    pub(super) activity: &'a Activity,
    /// See [`Rota::equivalent_hosts`].
    equivalent_hosts: Vec<Vec<HostIx>>,
    /// No fault comes before this, except in a boot.
    pub(super) calm: Duration,
    /// When the work ends if there is no fault.
    pub(super) horizon: Duration,
}

impl<'a> Planner<'a> {
    pub(super) fn new(rota: Rota<'a>, survey: &'a Survey, calm: Duration) -> Self {
        let backend = rota.backend();

        Self {
            draw: Draw { rng: Seed::from_u64(rota.like.seed).fork("aim").rng(), words: rota.words },
            rota,
            backend,
            stack: rota.like.stack.as_ref(),
            survey,
            activity: &survey.activity,
            equivalent_hosts: rota.equivalent_hosts(),
            calm,
            horizon: backend.test().map_or(rota.like.time_limit, |rules| rules.end),
        }
    }

    /// The hosts that share the points of this one. A survey may have had more hosts than the drill.
    pub(super) fn equivalent_hosts(&self, host: HostIx) -> &[HostIx] {
        self.equivalent_hosts.get(host.0).map_or(&[], Vec::as_slice)
    }

    /// The hosts that may have a fault, and run the same program as this one.
    pub(super) fn replicas(&self, verb: VerbId, host: HostIx) -> Vec<HostIx> {
        let service = self.stack.and_then(|stack| stack.service_of(host));
        let mut hosts = self.rota.victims(verb);

        if self.backend.merges_replicas() {
            hosts.retain(|other| self.equivalent_hosts(host).contains(other));
        } else if let Some(service) = service {
            hosts.retain(|other| service.hosts.contains(other));
        }
        hosts
    }

    /// The client programs that may be suspended. One that lists its own `faults` gets no others.
    pub(super) fn pausable_clients(&self) -> Vec<HostIx> {
        let Some(stack) = self.stack else { return Vec::new() };

        let mut hosts = Vec::new();
        for client in stack.client_programs() {
            let is_allowed = |host: &&HostIx| {
                self.rota.tuning.admits(VerbId::Pause, **host)
                    && (client.table.get("faults").is_none() || stack.admits(VerbId::Pause, **host))
            };
            hosts.extend(client.hosts.iter().filter(is_allowed));
        }
        hosts
    }

    /// Whether the file leaves the number of faults open, so that a strike may bring others along.
    pub(super) const fn may_add_faults(&self) -> bool {
        self.rota.tuning.intensity.is_none()
    }

    /// A whole number of milliseconds between two durations.
    pub(super) fn moment(&mut self, earliest: Duration, latest: Duration) -> Duration {
        Duration::from_millis(self.draw.between((millis(earliest), millis(latest))))
    }

    /// A random part of a duration, in whole milliseconds.
    pub(super) fn share(&mut self, whole: Duration, (least_percent, most_percent): (u32, u32)) -> Duration {
        self.moment(whole * least_percent / 100, whole * most_percent / 100)
    }

    /// The longest outage that the clients of a test outlast even if they go on without the host. Only then can they see what was lost.
    pub(super) fn short_outage(&self) -> Duration {
        Duration::from_millis(millis(self.horizon) / 4).max(MILLISECOND * 2)
    }

    /// Points an action at its victim. A fault of links gets those of one direction.
    pub(super) fn aimed_at(&mut self, action: Action, target: Target) -> Action {
        let Some(key) = action.verb.keys.first() else { return action };

        if let Form::Groups = key.kind.form {
            let side = self.side_of_partition(target);
            action.with(key.name, Value::Groups(vec![side]))
        } else if key.name == "from" && self.draw.one_in(2).is_some() {
            action.with("from", target).with("to", Target::ALL)
        } else if key.name == "from" {
            action.with("from", Target::ALL).with("to", target)
        } else if let Form::Target = key.kind.form {
            action.with(key.name, target)
        } else {
            // A verb of the system's own may take its hosts in any form, which have been drawn already.
            action
        }
    }

    fn side_of_partition(&mut self, target: Target) -> Target {
        let Target::Hosts(mut side) = target else { return target };

        // A replica that is cut off together with a client can give stale answers.
        if let Some(rules) = self.backend.test()
            && side.iter().any(|host| self.equivalent_hosts(*host).len() > side.len())
        {
            side.extend(self.draw.minority_of(&rules.clients));
        }

        // The other side needs at least one host.
        side.truncate(self.rota.like.hosts.len() - 1);
        Target::Hosts(side)
    }

    /// Adds a fault that is over after `lasts`, and returns its position. If it takes hosts down, a step starts them again.
    pub(super) fn add_fault(
        &mut self,
        episode: &mut Episode,
        start: Start<Trigger>,
        action: Action,
        lasts: Duration,
    ) -> StepIx {
        let takes_down = action.verb.id().takes_down();
        let fault = episode.add(start, action, lasts);

        if takes_down {
            self.bring_back(episode, fault, lasts, Target::DOWN);
        }
        fault
    }

    /// Ends the outage that a step has begun.
    pub(super) fn bring_back(
        &self,
        episode: &mut Episode,
        fault: StepIx,
        lasts: Duration,
        mut target: Target,
    ) {
        let step = &mut episode.steps[fault.0];

        // In a test, `restart = "down"` would also start the clients that have ended.
        if self.backend.test().is_some() {
            if step.action.does(VerbId::Kill) {
                step.lasts = Some(lasts.max(MILLISECOND));
                return;
            }
            target = Target::Hosts(step.action.args.hosts("target").to_vec());
        }

        if let Some(restart) = self.draw.words.find(VerbId::Restart) {
            episode.add(
                Start::AfterStep(fault, lasts),
                Action::new(restart).with("target", target),
                Duration::ZERO,
            );
        }
    }

    /// Starts the hosts that have given up during a fault. A test with points does that by itself.
    pub(super) fn start_whoever_gave_up(&self, episode: &mut Episode, start: Start<Trigger>) {
        if self.backend.test().is_none()
            && let Some(restart) = self.draw.words.find(VerbId::Restart)
        {
            episode.add(start, Action::new(restart).with("target", Target::DOWN), Duration::ZERO);
        }
    }

    /// Cuts the power of these hosts for a moment. Returns whether the file allows that.
    pub(super) fn cycle_power(
        &mut self,
        episode: &mut Episode,
        start: Start<Trigger>,
        target: Target,
    ) -> bool {
        let id = if self.backend.test().is_some() { VerbId::Kill } else { VerbId::Restart };
        let is_allowed = target.hosts().iter().all(|host| self.rota.admits(id, *host));
        if !is_allowed {
            return false;
        }
        let Some(verb) = self.draw.words.find(id) else { return false };

        let action = self.with_power_loss(Action::new(verb).with("target", target));
        let lasts =
            if id == VerbId::Kill { self.draw.span(10, 1).min(self.short_outage()) } else { Duration::ZERO };
        self.add_fault(episode, start, action, lasts);
        true
    }

    /// Makes the `kill` of a test a power loss, if the test allows that. Any other `kill` is one already.
    pub(super) fn with_power_loss(&self, action: Action) -> Action {
        if action.does(VerbId::Kill) && self.backend.test().is_some_and(|rules| rules.loses_power) {
            action.with(POWER_LOSS_KEY, Value::Truth(true))
        } else {
            action
        }
    }
}
