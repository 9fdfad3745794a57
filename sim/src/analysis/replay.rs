//! Replays a recorded run and checks whether it is the same run.
//!
//! The drill of the [`Artifact`] runs as it is stored. First the schedule is compared (what was done to the cluster),
//! then every event (the trail), then the results. If a run differs, it is run once more, to find out which of two
//! very different things happened:
//!
//! - the two new runs are identical: the program behaves differently from the one that recorded, because its code
//!   changed ([`Comparison::Changed`]). The recorded failure may be gone with it.
//! - they differ too: the run is not deterministic ([`Comparison::NotDeterministic`]).
//!
//! An artifact of format 1 has digests of another function, so its events are compared by their hosts alone.
//!
//! The second run also shows what the first event that differs is. A scenario without a recording is compared with itself.

use super::artifact::{Artifact, FORMAT, Mark, Told, first_difference, missed_lines};
use super::backend::{Drill, Halt, Head, Outcome, Play};
use crate::model::outcome::{Applied, Failure, Happening};
use crate::running::pool::all_at_once;

/// Whether a run is the one that was recorded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Comparison {
    /// Fault for fault and event for event the same, with the same end.
    Reproduced,
    /// The program behaves differently now, the same every time.
    Changed(Difference),
    /// Two runs of now differ from each other.
    NotDeterministic(Difference),
}

/// Where two runs part. What is `None` does not differ.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    /// The first fault that differs.
    pub fault: Option<FaultDifference>,
    /// The first event that differs.
    pub event: Option<EventDifference>,
    /// Why either run failed, where it did.
    pub failures: (Option<Failure>, Option<Failure>),
    /// The digest of either run.
    pub digests: (String, String),
}

/// The first fault that differs, in either run; `None` where the run applied no more.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultDifference {
    /// Which fault, counted from 0.
    pub index: usize,
    /// In the run that came first, the recording as a rule.
    pub one: Option<Applied>,
    /// In the run that is compared with it.
    pub other: Option<Applied>,
}

/// The first event that differs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventDifference {
    /// Which event, counted from 0.
    pub index: usize,
    /// Events of either run.
    pub events: (usize, usize),
    /// The node of the run that came first, the recording as a rule; `None` where it was over by then.
    pub one: Option<String>,
    /// The node of the run that is compared with it; `None` where it was over by then.
    pub other: Option<String>,
    /// What the event was in a run of now, where there was one.
    pub happening: Option<Happening>,
}

/// What a run is compared by.
#[derive(Debug, Clone)]
struct Run<'a> {
    schedule: &'a [Applied],
    trail: &'a [Mark],
    digest: String,
    failure: Option<Failure>,
}

impl<'a> Run<'a> {
    fn of(Outcome { record, recording, .. }: &'a Outcome) -> Self {
        Self {
            schedule: &recording.schedule,
            trail: &recording.trail,
            digest: record.digest_text(),
            failure: record.reported_failure(),
        }
    }

    fn recorded(artifact: &'a Artifact) -> Self {
        Self {
            schedule: &artifact.schedule,
            trail: &artifact.trail,
            digest: artifact.digest.clone(),
            failure: artifact.failure.clone(),
        }
    }
}

/// The artifact of a run that was [recorded](Play::record). `scenario` is the text of its drill.
pub fn record(scenario: String, head: &Head, outcome: Outcome) -> Artifact {
    let expectations = outcome.missed().map(|expectation| (&*expectation.text, expectation.seen.as_deref()));
    let missed = missed_lines(expectations, outcome.unfired().into_iter().map(|(step, _)| step.as_str()));

    let Outcome { record, settings, recording, .. } = outcome;
    Artifact {
        format: FORMAT,
        firedrill: env!("CARGO_PKG_VERSION").to_owned(),
        missed,
        failure: record.reported_failure(),
        violation: record.reported_violation().as_ref().map(Told::from),
        path: head.path().to_owned(),
        seed: record.seed,
        settings,
        digest: record.digest_text(),
        events: recording.trail.len() as u64,
        scenario,
        files: recording.files,
        schedule: recording.schedule,
        trail: recording.trail,
    }
}

/// Plays a drill, and compares the run with its recording or, without one, with a second run.
///
/// # Errors
/// Why a run has no outcome.
pub fn replay(
    drill: &dyn Drill,
    recorded: Option<&Artifact>,
    play: &Play,
) -> Result<(Outcome, Comparison), Halt> {
    let play =
        Play { record: true, seed: play.seed.or(recorded.map(|recorded| recorded.seed)), ..play.clone() };
    let independent = Play { story: false, trace: false, may_reuse: false, ..play.clone() };
    let is_parallel = play.has_two_jobs && recorded.is_none() && drill.inspected().is_some();
    let plays: &[&Play] = if is_parallel { &[&play, &independent] } else { &[&play] };
    let mut runs = all_at_once(plays, |play| drill.play(play)).into_iter();

    let mut outcome = runs.next().expect("one was asked for")?;
    let hosts = drill.head().hosts;
    let changed = recorded.and_then(|recorded| {
        let compare = if recorded.has_comparable_digests() { compare } else { compare_without_digests };
        compare(Run::recorded(recorded), Run::of(&outcome), &hosts)
    });
    // A run without a verdict may have been ended by a limit of real time, at another moment each time.
    if changed.is_none() && (recorded.is_some() || outcome.record.void.is_some()) {
        return Ok((outcome, Comparison::Reproduced));
    }
    let tell_event = changed.as_ref().and_then(|changed| Some(changed.event.as_ref()?.index));
    let again = runs.next().unwrap_or_else(|| drill.play(&Play { tell_event, ..independent }))?;
    if again.record.void.is_some() && outcome.record.void.is_none() && recorded.is_none() {
        // Its worker may have died, which is no fault of the system.
        return Ok((again, Comparison::Reproduced));
    }

    // A run from a snapshot does not know which files it has read.
    if outcome.recording.files.is_empty() {
        outcome.recording.files.clone_from(&again.recording.files);
    }

    let told = |mut difference: Difference| {
        difference
            .event
            .iter_mut()
            .for_each(|event| event.happening = again.recording.happening(event.index));
        difference
    };
    let finding = match (compare(Run::of(&outcome), Run::of(&again), &hosts), changed) {
        (Some(difference), _) => Comparison::NotDeterministic(told(difference)),
        (None, Some(difference)) => Comparison::Changed(told(difference)),
        (None, None) => Comparison::Reproduced,
    };
    if matches!(finding, Comparison::NotDeterministic(_)) {
        if let Some(changed) = drill.changed_files(&play) {
            return Err(changed.into());
        }
        outcome.recording.differing_call =
            drill.inspected().and_then(|programs| programs.first_differing_call(&play));
    }
    Ok((outcome, finding))
}

/// As [`compare`], by faults, the host of each event, and the result.
fn compare_without_digests(one: Run<'_>, other: Run<'_>, names: &[String]) -> Option<Difference> {
    let hosts = |run: &Run<'_>| -> Vec<Mark> {
        run.trail.iter().map(|mark| Mark::from_bits(mark.host().0 as u64)).collect()
    };
    let difference = compare(
        Run { trail: &hosts(&one), digest: String::new(), ..one },
        Run { trail: &hosts(&other), digest: String::new(), ..other },
        names,
    )?;
    Some(Difference { digests: (one.digest, other.digest), ..difference })
}

/// The artifacts of releases say "restart nobody" for a step that found no host.
fn is_same_fault(recorded: Option<&Applied>, now: Option<&Applied>) -> bool {
    let is_reworded = |(recorded, now): (&Applied, &Applied)| {
        recorded.at_us == now.at_us
            && recorded.fault.contains("nobody")
            && now.fault.contains(crate::running::drill::NO_NODE)
    };
    recorded == now || recorded.zip(now).is_some_and(is_reworded)
}

/// Where two runs of one scenario part; `None` when they are one and the same.
fn compare(one: Run<'_>, other: Run<'_>, names: &[String]) -> Option<Difference> {
    let longer = one.schedule.len().max(other.schedule.len());
    let fault = (0..longer).find(|&index| !is_same_fault(one.schedule.get(index), other.schedule.get(index)));
    let fault = fault.map(|index| FaultDifference {
        index,
        one: one.schedule.get(index).cloned(),
        other: other.schedule.get(index).cloned(),
    });
    let node = |trail: &[Mark], index: usize| names.get(trail.get(index)?.host().0).cloned();
    let event = first_difference(one.trail, other.trail).map(|index| EventDifference {
        index,
        events: (one.trail.len(), other.trail.len()),
        one: node(one.trail, index),
        other: node(other.trail, index),
        happening: None,
    });
    let differs =
        fault.is_some() || event.is_some() || one.digest != other.digest || one.failure != other.failure;
    differs.then_some(Difference {
        fault,
        event,
        failures: (one.failure, other.failure),
        digests: (one.digest, other.digest),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_artifact_may_say_restart_nobody() {
        let applied = |fault: &str| Applied { at_us: 1, by: "the drill".to_owned(), fault: fault.to_owned() };
        let is_same = |recorded, now| is_same_fault(Some(&applied(recorded)), Some(&applied(now)));

        assert!(is_same("restart nobody", "restart (no node is down)"));
        assert!(!is_same("restart a", "restart (no node is down)"));
        assert!(!is_same("restart nobody", "restart a"));
    }
}
