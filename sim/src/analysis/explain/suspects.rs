//! Tells causes from coincidences by experiment: the run is played again with a suspect repaired.
//!
//! Every power loss takes unsynced data and leaves half-open connections, and most of that is harmless. A suspect is called the cause
//! only if the drill passes without it.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_world::HostIx;
use serde::Serialize;

use crate::model::ordering::OrderByKey;
use crate::model::outcome::{Entry, EntryKind};
use crate::model::record::Record;
use crate::model::scenario::DrillSpec;
use crate::model::scenario::stack::CHECK;
use crate::model::text::say::{seconds, time};
use crate::model::text::{Secrets, inert};
use crate::running::inspect::{ForgottenBy, HalfOpen, Loss, Repair, Sync};

/// Replays for one kind of suspect: somebody waits for the answer.
const REPLAYS_MAX: usize = 8;
/// Suspects of one kind that are shown. A power loss takes many pages that a database restores from its log.
const SHOWN_MAX: usize = 3;

/// How sure it is that a suspect caused the failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Certainty {
    /// The drill passes when it is repaired.
    Confirmed,
    /// The same, but a correct program would have coped with it.
    Trigger,
    /// No replay has decided it.
    Guess,
    /// The drill fails in the same way when it is repaired.
    NoDifference,
}

/// Something that may have caused a failure, as `explain` and the page show it.
#[derive(Debug, Serialize)]
pub(crate) struct Suspect {
    pub(crate) certainty: Certainty,
    pub(crate) title: String,
    pub(crate) events: Vec<Entry>,
    /// Sentences: the circumstances, and the result of the replay.
    pub(crate) notes: Vec<String>,
}

impl Suspect {
    pub(crate) fn new(certainty: Certainty, what: &str, events: Vec<Entry>, notes: Vec<String>) -> Self {
        let label = match certainty {
            Certainty::Confirmed => "Cause",
            Certainty::Trigger => "Trigger",
            Certainty::Guess => "Possible cause (a guess)",
            Certainty::NoDifference => "Not the cause, or not the only one",
        };

        // Programs choose their paths, their names and what they send.
        let events =
            events.into_iter().map(|event| Entry { text: inert::line(&event.text), ..event }).collect();
        let notes = notes.iter().map(|note| inert::line(note)).collect();
        Self { certainty, title: inert::line(&format!("{label}: {what}")), events, notes }
    }
}

/// What a run fails with, in enough detail to see whether a repair has changed anything. The default is a pass.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Symptoms {
    violation: Option<(&'static str, String)>,
    missed: Vec<String>,
    unfired: Vec<usize>,
}

impl Symptoms {
    pub(crate) fn of(record: &Record) -> Self {
        if record.has_passed() {
            return Self::default();
        }

        let missed = record.expectations.iter().filter(|expectation| !expectation.has_held());
        // A repair often changes what services print, as a reset does.
        let own_fact = record.violation.as_ref().and_then(|broken| broken.own_fact.clone());
        Self {
            violation: record.reported_violation().map(|it| (it.oracle, own_fact.unwrap_or(it.fact))),
            missed: missed.map(|expectation| expectation.text.clone()).collect(),
            unfired: record.unfired.clone(),
        }
    }
}

/// What repairing some suspects does to a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Effect {
    Untested,
    Passes,
    /// The drill passes, but the replays ran out before each suspect was shown to matter.
    PassesWithAll,
    FailsDifferently,
    FailsAlike,
}

impl Effect {
    const fn certainty(self) -> Certainty {
        match self {
            Self::Passes => Certainty::Confirmed,
            Self::Untested | Self::PassesWithAll | Self::FailsDifferently => Certainty::Guess,
            Self::FailsAlike => Certainty::NoDifference,
        }
    }

    /// `repaired` says what the replay did for one suspect, of `count`.
    fn sentence(self, repaired: &str, count: usize) -> String {
        let result = match self {
            Self::Untested => return "No replay has tested this.".to_owned(),
            Self::Passes | Self::PassesWithAll => "passes",
            Self::FailsDifferently => "still fails, but differently",
            Self::FailsAlike => "fails in the same way",
        };
        let others = if count > 1 { format!(", and {} more like it", count - 1) } else { String::new() };
        format!("Replayed with {repaired}{others}, the drill {result}.")
    }
}

/// Repairs all suspects, and then drops those that make no difference to the result. The likeliest has to come first.
fn narrow<T: Clone>(
    suspects: &mut Vec<T>,
    original: &Symptoms,
    replay: impl Fn(&[T]) -> Option<Symptoms>,
) -> Effect {
    if suspects.is_empty() {
        return Effect::Untested;
    }
    let Some(repaired) = replay(suspects) else { return Effect::Untested };
    if repaired == *original {
        return Effect::FailsAlike;
    }

    // The suspects from `open` on are known to matter. The first attempt keeps only the likeliest.
    let mut open = suspects.len();
    let mut dropped = open - 1;
    for _ in 1..REPLAYS_MAX {
        if open == 0 || suspects.len() == 1 {
            break;
        }

        dropped = dropped.clamp(1, open.min(suspects.len() - 1));
        let fewer = [&suspects[..open - dropped], &suspects[open..]].concat();
        let Some(result) = replay(&fewer) else { break };

        if result == repaired {
            *suspects = fewer;
            open -= dropped;
            dropped = dropped.min(open.div_ceil(2));
        } else if dropped == 1 {
            open -= 1;
            dropped = open;
        } else {
            dropped /= 2;
        }
    }

    if repaired != Symptoms::default() {
        Effect::FailsDifferently
    } else if open == 0 || suspects.len() == 1 {
        Effect::Passes
    } else {
        Effect::PassesWithAll
    }
}

/// A failed run, and a way to play it again.
pub(crate) struct Experiment<'a> {
    pub(crate) scenario: &'a DrillSpec,
    pub(crate) record: &'a Record,
    pub(crate) failed_us: u64,
    /// If the failure names a write: the syncs that its node began and completed before it acknowledged that write.
    pub(crate) syncs_of_write: Option<Vec<&'a Sync>>,
    /// `None` if the replay was interrupted, or has no verdict.
    pub(crate) replay: &'a dyn Fn(Repair) -> Option<Symptoms>,
}

impl Experiment<'_> {
    /// Tests what disks have lost, the likeliest first. Leaves in `losses` what may have caused the failure.
    pub(crate) fn test_losses(&self, losses: &mut Vec<Loss>) -> Vec<Suspect> {
        let file_of = |loss: &Loss| (loss.node.clone(), loss.real_path.clone());
        let mut all = BTreeSet::new();
        let mut files: Vec<_> = losses.iter().map(file_of).filter(|file| all.insert(file.clone())).collect();

        let effect = narrow(&mut files, &Symptoms::of(self.record), |kept| {
            let except = all.iter().filter(|file| !kept.contains(file)).cloned().collect();
            (self.replay)(Repair::KeepData { except })
        });

        let mut suspects = Vec::new();
        let (effect, count) = if effect == Effect::FailsAlike {
            // No disk can keep the data that was to follow a truncation and was never written, so the replay says nothing of that.
            losses.retain(|loss| loss.is_truncation);
            files.retain(|file| losses.iter().all(|loss| file_of(loss) != *file));
            suspects.extend(harmless_losses(&files, self.scenario.secrets()));
            (Effect::Untested, losses.len())
        } else {
            losses.retain(|loss| files.contains(&file_of(loss)));
            (effect, files.len())
        };

        losses.truncate(SHOWN_MAX);
        losses.order_by_key(|loss| (loss.lost_us, loss.written_us));
        suspects.extend(losses.iter().map(|loss| {
            let what = format!("{} lost unsynced changes to {}", loss.node, loss.path);
            let result = effect.sentence(&format!("{} kept intact", loss.path), count);

            let excuse = self.why_it_may_be_lost(loss).filter(|_| effect == Effect::Passes);
            let certainty = if excuse.is_some() { Certainty::Trigger } else { effect.certainty() };
            Suspect::new(certainty, &what, loss.story.clone(), [result].into_iter().chain(excuse).collect())
        }));
        suspects
    }

    /// Any power loss can take the write that is under way, and no sync would help. If that breaks a program, its recovery is wrong.
    fn why_it_may_be_lost(&self, loss: &Loss) -> Option<String> {
        if loss.answers > 0 || loss.affects_older {
            return None;
        }

        let unanswered = format!("But {} answered no request after it wrote these bytes", loss.node);
        let Some(syncs) = &self.syncs_of_write else {
            return (!loss.has_told_others)
                .then(|| format!("{unanswered}. {}", self.where_to_look(&loss.node)));
        };

        let sync = syncs.iter().rfind(|sync| sync.path == loss.path)?;
        Some(format!(
            "{unanswered}, and the file was synced at {} s, before the missing write was acknowledged. So that write probably \
             reached the disk: look at the recovery.",
            seconds(sync.until_us)
        ))
    }

    /// Who is to blame for the loss of data that a node never acknowledged.
    fn where_to_look(&self, node: &str) -> String {
        const CLIENTS: &str = "a client that counts an unanswered request as done";

        let host = self.scenario.hosts.iter().position(|host| host.name == node).map(HostIx);
        let service = host.and_then(|host| self.scenario.stack.as_ref()?.service_of(host));
        let has_failed_itself = self
            .record
            .violation
            .as_ref()
            .is_some_and(|broken| broken.culprit == host && broken.oracle != CHECK.name);

        if has_failed_itself {
            "Unless it relied on them in another way, look at its recovery.".to_owned()
        } else if service.is_some_and(|service| service.is_dependency || service.is_ready_made) {
            format!("So it never promised to keep them: look for {CLIENTS}.")
        } else {
            format!("Look for {CLIENTS}, or else look at its recovery.")
        }
    }

    /// Tests half-open connections. Leaves in `connections` those that are worth showing.
    pub(crate) fn test_connections(&self, connections: &mut Vec<HalfOpen>) -> Vec<Suspect> {
        let reset_us = self.moment_of_reset();
        connections.retain(|it| it.forgotten_us < self.failed_us);

        // One that ended before the reset would not be tested, and has kept nobody from recovering.
        connections.retain(|it| it.until_us.is_none_or(|until_us| until_us > reset_us.unwrap_or(0)));
        connections.order_by_key(|it| (it.is_server, it.until_us.is_some(), std::cmp::Reverse(it.since_us)));

        let effect = narrow(connections, &Symptoms::of(self.record), |reset| {
            let connections = reset.iter().map(|it| (it.host, it.id)).collect();
            (self.replay)(Repair::ResetConnections { from_us: reset_us?, connections })
        });
        let count = connections.len();

        // Every server waits for its dead clients. That matters only if they hold something, such as a lock.
        if matches!(effect, Effect::Untested | Effect::FailsAlike) {
            connections.retain(|it| !it.is_server);
        }
        connections.truncate(SHOWN_MAX);

        let result = effect.sentence("this connection reset", count);
        connections.iter().map(|it| self.describe(it, effect.certainty(), &result)).collect()
    }

    /// A reset changes the timing of all that follows, and a race could pass for that reason alone. So it comes after the last fault,
    /// and a violation before that is not tested. Only an expectation, which has a deadline, gets its reset at once.
    fn moment_of_reset(&self) -> Option<u64> {
        if self.record.violation.is_none() && self.record.gap().is_none() {
            return Some(0);
        }
        self.record.drill_end.map(|end| end.as_micros()).filter(|end_us| *end_us < self.failed_us)
    }

    fn describe(&self, connection: &HalfOpen, certainty: Certainty, result: &str) -> Suspect {
        let HalfOpen { node, pid, command, call, port, peer, peer_port, .. } = connection;
        let event = |at_us, node: &str, kind, text| Entry { at_us, node: Some(node.to_owned()), kind, text };

        let sent =
            connection.last_sent.as_ref().map(|sent| format!("; it last sent: {sent}")).unwrap_or_default();
        let begins = format!(
            "process {pid} ({command}) starts to wait for data on {node}:{port} -> {peer}:{peer_port}{sent}"
        );
        let forgets = match connection.forgotten_by {
            ForgottenBy::PowerLoss => "loses power and forgets the connection; no FIN or RST is sent",
            ForgottenBy::Fault => "drops the connection by the fault `half_open`; no FIN or RST is sent",
            ForgottenBy::Close => "has closed the connection or timed out; no FIN or RST gets through",
        };
        let until_us = connection.until_us.filter(|until_us| *until_us < self.failed_us);
        let ends = if until_us.is_some() { "stops waiting" } else { "is still waiting" };
        let until_us = until_us.unwrap_or(self.failed_us);
        let waited = seconds(until_us.saturating_sub(connection.since_us));

        let mut events = vec![
            event(connection.since_us, node, EntryKind::Event, begins),
            event(connection.forgotten_us, peer, EntryKind::Fault, forgets.to_owned()),
            event(until_us, node, EntryKind::Event, format!("{ends} in {call}, after {waited} s")),
        ];
        events.order_by_key(|event| event.at_us);

        let keepalive = match connection.keepalive_us {
            None => "TCP keepalive is off. Turn it on, or reconnect when a read takes too long.".to_owned(),
            Some(idle_us) => format!(
                "TCP keepalive is on, and first probes after {} of silence (TCP_KEEPIDLE).",
                time(Duration::from_micros(idle_us))
            ),
        };
        let what = match connection.is_server {
            true => format!("{node} waits on a half-open connection from its client on {peer}"),
            false => format!("{node} waits on a half-open connection to {peer}:{peer_port}"),
        };
        Suspect::new(certainty, &what, events, vec![keepalive, result.to_owned()])
    }
}

/// The timeline mentions these losses, so the reader has to learn that they were tested.
fn harmless_losses(files: &[(String, String)], secrets: &Secrets) -> Option<Suspect> {
    let (node, path) = files.first()?;
    let path = secrets.mask(path);
    let result = Effect::FailsAlike.sentence(&format!("{path} on {node} kept intact"), files.len());
    Some(Suspect::new(Certainty::NoDifference, "unsynced data that was lost", Vec::new(), vec![result]))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Narrows down so many suspects, in a drill that passes only if all `causes` are repaired.
    fn narrowed(count: usize, causes: &[usize]) -> (Effect, Vec<usize>) {
        let failure = || Symptoms { unfired: vec![0], ..Symptoms::default() };
        let mut suspects: Vec<usize> = (0..count).collect();

        let effect = narrow(&mut suspects, &failure(), |repaired| {
            Some(if causes.iter().all(|cause| repaired.contains(cause)) {
                Symptoms::default()
            } else {
                failure()
            })
        });
        (effect, suspects)
    }

    #[test]
    fn only_suspects_that_matter_are_confirmed() {
        for cause in 0..6 {
            assert_eq!(narrowed(6, &[cause]), (Effect::Passes, vec![cause]));
        }
        assert_eq!(narrowed(100, &[0]), (Effect::Passes, vec![0]));
        assert_eq!(narrowed(3, &[0, 2]), (Effect::Passes, vec![0, 2]));
        assert_eq!(narrowed(3, &[7]).0, Effect::FailsAlike);
        assert_eq!(narrowed(100, &[3, 50, 97]).0, Effect::PassesWithAll);
    }
}
