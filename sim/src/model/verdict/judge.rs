//! The ruling on one piece of evidence, and the verdict on all of it.

use std::collections::BTreeMap;
use std::time::Duration;

use super::evidence::{Breach, Contact, Evidence, Process, Status, Strike, Termination};
use super::pattern;
use super::rules::{Cause, Scope};

/// A program that ends later than this after a fault has struck it has another reason.
pub const GIVES_UP_WITHIN: Duration = Duration::from_secs(10);
/// An abort skips the shutdown that makes an exit slow, so it follows its reason closely.
const ABORTS_WITHIN: Duration = Duration::from_secs(1);

/// What a file accepts by name.
#[derive(Debug, Clone, Default)]
pub struct Waivers<'a> {
    /// `[oracles.off]`
    pub off: Option<&'a BTreeMap<String, String>>,
    /// The patterns of `fails` and `known`.
    pub known: Vec<&'a str>,
    /// The names of the hosts. In a pattern, each stands for any host.
    pub hosts: Vec<&'a str>,
    /// The names of the run's checks and assertions. A pattern that is one of them means no other.
    pub names: Vec<&'a str>,
}

impl Waivers<'_> {
    fn turns_off(&self, name: &str) -> bool {
        self.off.is_some_and(|off| off.contains_key(name))
    }
}

/// What one piece of evidence means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ruling {
    /// It says nothing against the system.
    Harmless,
    /// The file accepts it.
    Waived,
    /// The rule of this cause excuses it.
    Excused(Cause),
    /// It is a known defect, by its position in [`Waivers::known`].
    Known(usize),
    /// The verdict is at least this severe.
    Counts(Verdict),
}

/// The result of a run or a campaign, from mild to severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// Everything was checked, and held.
    Pass,
    /// Only known defects showed.
    Known,
    /// Something was not checked.
    Incomplete,
    /// The user did not wait for the result.
    Interrupted,
    /// A failure may be the simulation's fault.
    Void,
    /// The system did not recover.
    Liveness,
    /// An invariant broke, or the drill did not go as its file requires.
    Violated,
    /// Runs do not repeat, so none of them proves anything.
    NotDeterministic,
}

/// The verdict on all evidence, whatever its order.
pub fn decide<'a>(evidence: impl IntoIterator<Item = Evidence<'a>>, waivers: &Waivers<'_>) -> Verdict {
    let mut verdict = Verdict::Pass;
    let mut is_completed = false;

    for piece in evidence {
        is_completed |= piece == Evidence::Completed;
        verdict = verdict.max(match judge(piece, waivers) {
            Ruling::Harmless | Ruling::Waived | Ruling::Excused(_) => Verdict::Pass,
            Ruling::Known(_) => Verdict::Known,
            Ruling::Counts(verdict) => verdict,
        });
    }

    if is_completed { verdict } else { verdict.max(Verdict::Incomplete) }
}

/// The ruling on one piece of evidence.
pub fn judge(evidence: Evidence<'_>, waivers: &Waivers<'_>) -> Ruling {
    match evidence {
        Evidence::Completed => Ruling::Harmless,
        Evidence::Violation(breach) => violation(&breach, waivers),
        Evidence::Deviation => Ruling::Counts(Verdict::Violated),
        Evidence::Termination(ended) => termination(ended, waivers),
        Evidence::FailedCheck { has_answered, strike } => failed_check(has_answered, strike, waivers),
        Evidence::MissingCheck { check, cause, is_random } => missing_check(check, cause, is_random, waivers),
        Evidence::Unsupported => Ruling::Counts(Verdict::Void),
        Evidence::Divergence => Ruling::Counts(Verdict::NotDeterministic),
        Evidence::Interruption => Ruling::Counts(Verdict::Interrupted),
    }
}

fn violation(breach: &Breach<'_>, waivers: &Waivers<'_>) -> Ruling {
    if waivers.turns_off(breach.rule) && !breach.has_ended_run {
        return Ruling::Waived;
    }

    let names_message = |known: &str, message: &str| {
        let part = pattern::parts(known).2;
        let means_another = breach.is_name && part != message && waivers.names.contains(&part);
        pattern::matches(known, &Breach { message, ..*breach }, &waivers.hosts) && !means_another
    };
    let names_it = |known| {
        names_message(known, breach.message)
            || breach.masked.is_some_and(|masked| names_message(known, masked))
    };

    match waivers.known.iter().copied().position(names_it) {
        Some(position) => Ruling::Known(position),
        None if breach.liveness => Ruling::Counts(Verdict::Liveness),
        None => Ruling::Counts(Verdict::Violated),
    }
}

fn termination(ended: Termination, waivers: &Waivers<'_>) -> Ruling {
    let strike =
        ended.strike.filter(|strike| strike.cause.rule().excuses_exits && strike.age <= GIVES_UP_WITHIN);

    match ended.status {
        Status::Expected => Ruling::Harmless,
        Status::Failure | Status::Abort | Status::Crash | Status::Panic if waivers.turns_off("stays_up") => {
            Ruling::Waived
        }
        Status::Abort | Status::Crash if waivers.turns_off("no_crash") => failure(ended, strike, waivers),
        Status::Failure => failure(ended, strike, waivers),
        Status::Abort => {
            let own = strike.filter(|strike| strike.contact != Contact::Program);
            after_strike(own, ABORTS_WITHIN, waivers)
        }
        Status::Crash | Status::Panic => Ruling::Counts(Verdict::Violated),
    }
}

/// An end that is no crash.
fn failure(ended: Termination, strike: Option<Strike>, waivers: &Waivers<'_>) -> Ruling {
    match ended.process {
        // Its parent sees the exit status, and decides what it means.
        Process::Other => Ruling::Waived,
        Process::Service | Process::Client if ended.is_stopped => Ruling::Excused(Cause::Stopped),
        // A later failure is more likely the result of its test, which no restart takes back.
        Process::Client => after_strike(strike, ABORTS_WITHIN, waivers),
        Process::Service => {
            let ruling = after_strike(strike, GIVES_UP_WITHIN, waivers);
            if ended.is_restarted && matches!(ruling, Ruling::Counts(_)) { Ruling::Waived } else { ruling }
        }
    }
}

/// An end that only a fault can excuse. If the link to the fault is doubtful, the program is neither blamed nor passed.
fn after_strike(strike: Option<Strike>, within: Duration, waivers: &Waivers<'_>) -> Ruling {
    match strike {
        Some(strike) if strike.contact != Contact::Remote && strike.age <= within => {
            Ruling::Excused(strike.cause)
        }
        Some(_) => missing_check("stays_up", None, false, waivers),
        None => Ruling::Counts(Verdict::Violated),
    }
}

fn failed_check(has_answered: bool, strike: Option<Strike>, waivers: &Waivers<'_>) -> Ruling {
    match strike.filter(|strike| strike.cause.rule().excuses_exits && strike.contact != Contact::Remote) {
        Some(strike) => Ruling::Excused(strike.cause),
        None if !has_answered => missing_check("check", None, false, waivers),
        None if waivers.turns_off("check") => Ruling::Waived,
        None => Ruling::Counts(Verdict::Violated),
    }
}

fn missing_check(check: &str, cause: Option<Cause>, is_random: bool, waivers: &Waivers<'_>) -> Ruling {
    let is_excused = |cause: &Cause| match cause.rule().missing_checks {
        Scope::Never => false,
        Scope::RandomDrills => is_random,
        Scope::Always => true,
    };

    match cause.filter(is_excused) {
        Some(cause) => Ruling::Excused(cause),
        None if waivers.turns_off(check) || waivers.turns_off("checked") => Ruling::Waived,
        None => Ruling::Counts(Verdict::Incomplete),
    }
}
