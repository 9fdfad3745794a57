//! After the recovery: compares the view of each visit with the states that it may be in.
//!
//! A difference fails a check only if it persists, and has no innocent explanation. Three of those are tested, each with a visit that met
//! no fault: a value that has drifted, a list that is cut at the end of a page, and something that has expired.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::say::{moment, time};
use firedrill::scenario::stack::BuiltInCheck;
use firedrill_world::{Duration, Instant};

use super::learn::{Lesson, Mismatch, OLDEST_SAMPLE, play};
use super::model::{Difference, State, View};
use super::reading::{STATUS, TAG};
use super::session::{Server, Session};
use crate::workloads::io::{CheckOrder, Judgement};

/// How long the objects of a twin get to appear in a list.
const TWIN_SETTLES: Duration = Duration::from_secs(10);

/// A visit of the drill that has sent a write. Its times are those of the drill.
pub(super) struct Abandoned {
    pub(super) session: Session,
    began_at: Instant,
    /// When each write was sent, and acknowledged.
    pub(super) acknowledged: Vec<(Instant, Instant)>,
    /// When the next write was sent, and what came of it instead of the usual answer.
    pub(super) unknown: Option<(Instant, String)>,
}

/// A visit whose view fits none of its states.
struct Suspect {
    visit: Abandoned,
    view: View,
    /// Whether it is older than the samples were, so that a token or an object may have expired.
    is_old: bool,
    /// The facts that have changed in the same way for a visit of the set-up.
    expired: BTreeSet<(usize, String)>,
}

pub(super) struct Audit<'a> {
    server: &'a Server<'a>,
    lesson: &'a Lesson,
    reads: Vec<usize>,
    unsynced_for: Option<Duration>,
    /// `None` once they have been judged.
    visits: Option<Vec<Abandoned>>,
    failures: BTreeMap<BuiltInCheck, String>,
    /// The states for which a twin has been played: a new visit that stops there.
    twins: BTreeSet<State>,
    /// The facts that differ for a twin too.
    drifted: BTreeSet<(usize, String)>,
    /// For a read with a list of all visits, whether that list is complete.
    is_complete: BTreeMap<usize, bool>,
}

impl Abandoned {
    pub(super) const fn new(session: Session, began_at: Instant) -> Self {
        Self { session, began_at, acknowledged: Vec::new(), unknown: None }
    }

    /// The states that it may be in. The last one is the furthest.
    fn states(&self) -> Vec<State> {
        let writes = self.acknowledged.len();
        let whole = self.unknown.as_ref().map(|_| State { writes: writes + 1, lost_answer: true });
        [State::after(writes)].into_iter().chain(whole).collect()
    }

    fn furthest(&self) -> State {
        self.states().pop().expect("a visit has a state")
    }
}

impl<'a> Audit<'a> {
    pub(super) fn new(
        server: &'a Server<'a>,
        lesson: &'a Lesson,
        visits: Vec<Abandoned>,
        unsynced_for: Option<Duration>,
    ) -> Self {
        Self {
            server,
            lesson,
            reads: lesson.needed_reads(),
            unsynced_for,
            visits: Some(visits),
            failures: BTreeMap::new(),
            twins: BTreeSet::new(),
            drifted: BTreeSet::new(),
            is_complete: BTreeMap::new(),
        }
    }

    pub(super) async fn judge(&mut self, order: CheckOrder) -> Judgement {
        if order.check == BuiltInCheck::NewVisit {
            return self.await_new_visit(order).await;
        }

        if let Some(visits) = self.visits.take() {
            self.audit(visits, order.settles_within).await;
        }
        self.failures.get(&order.check).cloned().map_or(Judgement::Holds, Judgement::Fails)
    }

    async fn await_new_visit(&self, order: CheckOrder) -> Judgement {
        let io = self.server.io;
        let since = io.now();

        while let Err(why) = self.try_new_visit(order.settles_within).await {
            let Some(why) = why else { return Judgement::Undecided };
            if !io.back_off(since, order.recovers_within).await {
                return Judgement::Fails(format!(
                    "fails after the recovery: {why}; it was tried for {}",
                    time(order.recovers_within)
                ));
            }
        }

        let waited = io.now().since(since);
        if order.recovers_within > order.settles_within && waited > order.settles_within * 2 {
            io.warn(format!(
                "a new visit succeeded only after up to {} minutes; to fail on that, set `settle_within` in [liveness]",
                waited.as_secs().div_ceil(60)
            ));
        }
        Judgement::Holds
    }

    /// The error has no reason if the visit has failed through no fault of the service.
    async fn try_new_visit(&self, settles_within: Duration) -> Result<(), Option<String>> {
        let Lesson { plan, model, .. } = self.lesson;
        let state = State::after(plan.writes().len());

        let session = match play(self.server, plan, state.writes, false).await {
            Ok(played) => played.session,
            Err(Mismatch { request, is_off_page: true, .. }) => {
                let request = plan.name(request);
                self.server
                    .io
                    .warn(format!("new visits are not judged: the list of {request} is longer than a page"));
                return Err(None);
            }
            Err(Mismatch { request, how, .. }) => return Err(Some(format!("{} {how}", plan.name(request)))),
        };

        let since = self.server.io.now();
        loop {
            let view = self.lesson.view(self.server, &session, state, &self.reads).await;
            let differences = model.differences(state, &view);

            let Some(difference) =
                differences.iter().find(|it| self.is_written(it) && !self.may_be_off_page(it))
            else {
                return Ok(());
            };
            if !self.server.io.back_off(since, settles_within).await {
                return Err(Some(format!(
                    "its writes are acknowledged, but {}",
                    self.describe(difference, &session)
                )));
            }
        }
    }

    async fn audit(&mut self, mut visits: Vec<Abandoned>, settles_within: Duration) {
        let io = self.server.io;
        if let Some(window) = self.unsynced_for {
            let is_unsynced = |(sent, acknowledged): &(Instant, Instant)| {
                io.precedes_power_loss(*sent, *acknowledged, window)
            };
            visits.retain(|visit| !visit.acknowledged.iter().any(is_unsynced));
        }

        let suspect = |visit: Abandoned| {
            let is_old = io.has_changed_clocks() || io.drill_time().since(visit.began_at) > OLDEST_SAMPLE;
            Suspect { visit, view: View::new(), is_old, expired: BTreeSet::new() }
        };
        let mut suspects = self.read_again(visits.into_iter().map(suspect).collect()).await;

        // An innocent explanation costs a few requests, and the wait for a store that lags costs a minute.
        for suspect in &mut suspects {
            self.seek_explanations(suspect).await;
        }
        suspects.retain(|suspect| !self.fits(suspect));

        let since = io.now();
        while !suspects.is_empty() && io.back_off(since, settles_within).await {
            suspects = self.read_again(suspects).await;
        }

        for mut suspect in suspects {
            self.seek_explanations(&mut suspect).await;
            if !self.fits(&suspect) {
                let (check, fact) = self.classify(&suspect);
                self.failures.entry(check).or_insert(fact);
            }
        }
    }

    /// Returns those that still fit no state.
    async fn read_again(&self, mut suspects: Vec<Suspect>) -> Vec<Suspect> {
        for Suspect { visit, view, .. } in &mut suspects {
            *view = self.lesson.view(self.server, &visit.session, visit.furthest(), &self.reads).await;
        }
        suspects.retain(|suspect| !self.fits(suspect));
        suspects
    }

    fn fits(&self, suspect: &Suspect) -> bool {
        suspect.visit.states().into_iter().any(|state| self.differences(suspect, state).is_empty())
    }

    /// Those without an explanation.
    fn differences(&self, suspect: &Suspect, state: State) -> Vec<Difference> {
        let mut differences = self.lesson.model.differences(state, &suspect.view);
        differences.retain(|it| {
            let fact = (it.read, it.path.clone());
            let is_off_page = self.may_be_off_page(it) && self.is_complete.get(&it.read) == Some(&false);
            !is_off_page && !self.drifted.contains(&fact) && !suspect.expired.contains(&fact)
        });

        // The fields that the visit has written say most, and of those its own names.
        let has_name =
            |it: &Difference| it.expected.values.iter().chain(&it.seen).any(|value| value.contains(TAG));
        differences.sort_by_key(|it| (!self.is_written(it), !has_name(it)));
        differences
    }

    fn is_written(&self, difference: &Difference) -> bool {
        self.lesson.model.reads[&difference.read].written.contains(&difference.path)
    }

    fn may_be_off_page(&self, difference: &Difference) -> bool {
        let is_paged = self.lesson.model.reads[&difference.read].paged.contains(&difference.path);
        is_paged && difference.seen.len() < difference.expected.values.len()
    }

    fn give_up_on(&self, Difference { read, path, .. }: &Difference, why: &str) {
        let what = if path == STATUS { "the status" } else { path };
        self.server.io.warn(format!("{what} of {} is not judged: {why}", self.lesson.plan.name(*read)));
    }

    async fn seek_explanations(&mut self, suspect: &mut Suspect) {
        for state in suspect.visit.states() {
            if self.fits(suspect) {
                return;
            }

            let differences = self.differences(suspect, state);
            let is_open =
                |it: &Difference| self.may_be_off_page(it) && !self.is_complete.contains_key(&it.read);
            let lists: BTreeSet<usize> =
                differences.iter().filter(|it| is_open(it)).map(|it| it.read).collect();
            let may_have_drifted =
                differences.iter().any(|it| !self.is_written(it)) && !self.twins.contains(&state);

            if may_have_drifted || !lists.is_empty() {
                self.play_twin(suspect, state, lists).await;
            }
            if suspect.is_old {
                self.ask_witness(suspect, state).await;
            }
        }
    }

    /// A list is complete if it takes the objects of another visit, and drops nothing for them.
    async fn play_twin(&mut self, suspect: &Suspect, state: State, lists: BTreeSet<usize>) {
        let Suspect { visit, .. } = suspect;
        let (server, lesson) = (self.server, self.lesson);
        self.twins.insert(state);

        let before = lesson.view(server, &visit.session, visit.furthest(), &self.reads).await;
        let played = play(server, &lesson.plan, state.writes, false).await.ok();
        server.io.sleep(TWIN_SETTLES).await;
        let after = lesson.view(server, &visit.session, visit.furthest(), &self.reads).await;

        for read in lists {
            let names =
                before.get(&read).zip(after.get(&read)).map(|(before, after)| (&before.names, &after.names));
            let is_complete = names.is_some_and(|(before, after)| before.is_subset(after) && before != after);

            self.is_complete.insert(read, is_complete);
            if !is_complete {
                let request = lesson.plan.name(read);
                server.io.warn(format!(
                    "what is missing from {request} is not judged: its list is longer than a page"
                ));
            }
        }

        let twin = played
            .and_then(|played| if state.lost_answer { played.unanswered } else { Some(played.session) });
        let Some(twin) = twin else { return };
        let view = lesson.view(server, &twin, state, &self.reads).await;

        for difference in lesson.model.differences(state, &view) {
            if !self.is_written(&difference) && !self.may_be_off_page(&difference) {
                self.give_up_on(&difference, "it has changed for new visits too; add it to `ignore`");
                self.drifted.insert((difference.read, difference.path));
            }
        }
    }

    /// A visit of the set-up is older than any other, and its writes were durable before the first fault.
    async fn ask_witness(&self, suspect: &mut Suspect, state: State) {
        let lesson = self.lesson;
        let view = lesson.view(self.server, &lesson.witnesses[&state], state, &self.reads).await;
        let of_witness = lesson.model.differences(state, &view);

        for difference in self.differences(suspect, state) {
            // A token that was issued while a clock was wrong may be invalid, although an older one is not.
            let is_refusal = |status: &String| {
                status.starts_with(['3', '4']) && !["404", "410"].contains(&status.as_str())
            };
            let is_signed_out = difference.path == STATUS && difference.seen.iter().all(is_refusal);

            if of_witness.contains(&difference) || is_signed_out && self.server.io.has_changed_clocks() {
                self.give_up_on(
                    &difference,
                    "it may have expired, in a visit that is minutes old or met a clock fault",
                );
                suspect.expired.insert((difference.read, difference.path));
            }
        }
    }

    fn describe(&self, difference: &Difference, session: &Session) -> String {
        format!("{} {}", self.lesson.plan.name(difference.read), difference.describe(&session.tag))
    }

    /// The check that a suspect fails, and the fact.
    fn classify(&self, suspect: &Suspect) -> (BuiltInCheck, String) {
        let Suspect { visit, .. } = suspect;
        let session = &visit.session;
        let furthest = visit.furthest();
        let from_acknowledged = self.differences(suspect, State::after(visit.acknowledged.len()));
        let from_furthest = self.differences(suspect, furthest);

        let repeated =
            from_furthest.iter().find_map(|it| Some((it, self.repeated_write(it, furthest.writes)?)));
        if let Some((difference, write)) = repeated {
            let fact = format!(
                "finds a write twice: {}; {}",
                self.describe(difference, session),
                self.history(visit, write)
            );
            return (BuiltInCheck::WritesAppearOnce, fact);
        }

        // A read that fails after an unacknowledged write has probably stumbled over a part of that write.
        let is_failure = |it: &Difference| it.path == STATUS && !it.seen[0].starts_with(['2', '3', '4']);
        let is_lost =
            |it: &&Difference| visit.unknown.is_none() || from_furthest.contains(it) && !is_failure(it);
        if let Some(difference) = from_acknowledged.iter().find(is_lost) {
            let write = self.last_change(difference, visit.acknowledged.len());
            let history = write.map(|write| format!("; {}", self.history(visit, write))).unwrap_or_default();

            if write.is_some() || visit.unknown.is_none() {
                // The deletion would have removed only one of the two.
                let is_undeleted = difference.expected.values.is_empty();
                let what = if is_undeleted {
                    "a lost deletion, or an object that was created twice"
                } else {
                    "a lost write"
                };
                let fact = format!("finds {what}: {}{history}", self.describe(difference, session));
                return (BuiltInCheck::WritesLast, fact);
            }
        }

        let fact = format!(
            "finds half a write: {}, but {}; {}",
            self.describe(&from_acknowledged[0], session),
            self.describe(&from_furthest[0], session),
            self.history(visit, furthest.writes)
        );
        (BuiltInCheck::WritesAreWhole, fact)
    }

    /// The values of a fact after so many writes.
    fn values_after(&self, Difference { read, path, .. }: &Difference, writes: usize) -> Option<&[String]> {
        Some(&self.lesson.model.reads[read].states.get(&State::after(writes))?.get(path)?.values)
    }

    /// The number of the last write, up to `writes`, that has changed a fact.
    fn last_change(&self, difference: &Difference, writes: usize) -> Option<usize> {
        (1..=writes)
            .rfind(|write| self.values_after(difference, write - 1) != self.values_after(difference, *write))
    }

    /// The number of a write whose second application explains a difference: it has added an element, or added to a number.
    fn repeated_write(&self, difference: &Difference, writes: usize) -> Option<usize> {
        let number = |values: &[String]| if let [only] = values { only.parse::<f64>().ok() } else { None };
        let expected = &difference.expected.values;

        (1..=writes).find(|write| {
            let before = self.values_after(difference, write - 1).unwrap_or_default();
            let after = self.values_after(difference, *write).unwrap_or_default();

            let is_added =
                after.len() > before.len() && !expected.is_empty() && difference.seen.len() > expected.len();
            let step = number(after).zip(number(before)).map(|(after, before)| after - before);
            let excess =
                number(&difference.seen).zip(number(expected)).map(|(seen, expected)| seen - expected);
            difference.path != STATUS && (is_added || step.is_some() && step == excess)
        })
    }

    /// What became of a write of a visit, by its number.
    fn history(&self, visit: &Abandoned, write: usize) -> String {
        let request = self.lesson.plan.name(self.lesson.plan.writes()[write - 1]);
        let tag = &visit.session.tag;

        match (visit.acknowledged.get(write - 1), &visit.unknown) {
            (Some((_, at)), _) => {
                format!("{request} of visit {tag} was acknowledged at {}", moment(at.as_micros()))
            }
            (None, Some((at, outcome))) => {
                format!(
                    "{request} of visit {tag} was sent once at {}, and got {outcome}",
                    moment(at.as_micros())
                )
            }
            (None, None) => unreachable!("a visit has sent each write of its furthest state"),
        }
    }
}
