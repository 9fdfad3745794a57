//! Innocent explanations of a difference. Each is tested with a visit that has met no fault: a value that has drifted, a list that is cut
//! at the end of a page, and something that has expired.

use std::collections::BTreeSet;

use firedrill::scenario::stack::BuiltInCheck;
use firedrill_world::Duration;

use super::{Audit, Audited};
use crate::workloads::io::CheckOrder;
use crate::workloads::visit::model::{Difference, State};
use crate::workloads::visit::play::{Names, play};
use crate::workloads::visit::reading::STATUS;
use crate::workloads::visit::transcript::Transcript;

/// How long the objects of a *twin*, a new visit that stops in the same state as an audited one, get to appear in a list.
pub(super) const TWIN_SETTLES: Duration = Duration::from_secs(10);

impl Audit<'_> {
    fn give_up_on(&self, Difference { read, path, .. }: &Difference, why: &str) {
        let what = if path == STATUS { "the status" } else { path };
        self.server.io.warn(format!("{what} of {} is not judged: {why}", self.lesson.plan.name(*read)));
    }

    pub(super) async fn seek_explanations(&mut self, audited: &mut Audited, order: CheckOrder) {
        if self.fits(audited) {
            return;
        }

        // The outage has failed a check already, and would only be reported again as a lost write.
        let mut reads = audited.view.values().filter_map(|reading| reading.transcript.as_ref());
        if self.failures.contains_key(&BuiltInCheck::NewVisit) && reads.any(Transcript::is_unserved) {
            audited.unreadable = Some("the service does not answer their reads");
            return;
        }
        self.excuse_lost_session(audited, order).await;

        for state in audited.visit.states() {
            if self.fits(audited) {
                return;
            }

            let differences = self.differences(audited, state);
            let is_untested_list =
                |it: &Difference| self.may_be_off_page(it) && !self.is_complete.contains_key(&it.read);
            let lists: BTreeSet<usize> =
                differences.iter().filter(|it| is_untested_list(it)).map(|it| it.read).collect();
            let may_have_drifted =
                differences.iter().any(|it| !self.is_written(it)) && !self.twins.contains(&state);

            if may_have_drifted || !lists.is_empty() {
                self.play_twin(audited, state, lists).await;
            }
            if audited.is_old {
                self.ask_witness(audited, state).await;
            }
        }
    }

    /// A list is complete if it takes the objects of another visit, and drops nothing for them.
    async fn play_twin(&mut self, audited: &Audited, state: State, lists: BTreeSet<usize>) {
        let Audited { visit, .. } = audited;
        let server = self.server;
        let lesson = self.lesson;
        self.twins.insert(state);

        let before = lesson.view(server, &visit.session, visit.furthest(), &self.reads).await;
        let played = play(server, &lesson.plan, state.writes, Names::Nowhere).await.ok();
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
    async fn ask_witness(&self, audited: &mut Audited, state: State) {
        let lesson = self.lesson;
        let view = lesson.view(self.server, &lesson.witnesses[&state], state, &self.reads).await;
        let of_witness = lesson.model.differences(state, &view);

        for difference in self.differences(audited, state) {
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
                audited.expired.insert((difference.read, difference.path));
            }
        }
    }
}
