//! A visit whose session is gone signs in again, as its user would. A lost session is no lost write, but a lost account is.

use super::excuses::TWIN_SETTLES;
use super::{Audit, Audited};
use crate::workloads::io::CheckOrder;
use crate::workloads::visit::model::State;
use crate::workloads::visit::parts::Role;
use crate::workloads::visit::plan::{Plan, Substitute, Template};
use crate::workloads::visit::play::{MismatchKind, Names, play, redo};
use crate::workloads::visit::session::Session;
use crate::workloads::visit::words::names_credential;

const CANNOT_SIGN_IN: &str =
    "their sessions are gone, and they cannot sign in again; record a sign-in after the sign-up";

/// What comes of a write that a visit without faults sends again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Repetition {
    /// It succeeds, and the view stays the same, as for a sign-in.
    KeepsView,
    /// It succeeds, and has another effect.
    ChangesView,
    /// The service refuses it, as it does a second sign-up.
    Refused,
    /// The visit itself has failed.
    Unknown,
}

/// What comes of an attempt to get a new session.
pub(super) enum SignIn {
    Done(Session),
    /// The account exists, but the visit has no request that opens it.
    AccountExists,
    AccountLost,
    Unknown,
}

/// The writes among the first `count` that may begin a session, the latest first.
fn sign_in_candidates(plan: &Plan, count: usize) -> Vec<usize> {
    let is_password = |template: &Template| {
        template.part.role == Role::Field
            && template.substitutes.is_empty()
            && names_credential(&template.part.name)
    };

    // The requests whose answers give a value that a header or a cookie carries, such as a token.
    let headers = plan.requests.iter().flat_map(|request| request.templates());
    let headers = headers.filter(|it| matches!(it.part.role, Role::Header | Role::Cookie));
    let given_by: Vec<usize> = headers
        .flat_map(|template| &template.substitutes)
        .filter_map(|(_, it)| {
            if let Substitute::Variable(variable) = it {
                Some(plan.variables[*variable].request)
            } else {
                None
            }
        })
        .collect();

    let writes = plan.writes().into_iter().take(count).rev();
    writes
        .filter(|write| plan.requests[*write].templates().any(is_password) || given_by.contains(write))
        .collect()
}

impl Audit<'_> {
    /// Lets a twin that is in `state` send a write again.
    pub(super) async fn repetition(&mut self, write: usize, state: State) -> Repetition {
        if let Some(known) = self.repetitions.get(&(write, state)) {
            return *known;
        }

        let server = self.server;
        let lesson = self.lesson;
        let Ok(played) = play(server, &lesson.plan, state.writes, Names::Nowhere).await else {
            return Repetition::Unknown;
        };
        let twin =
            if state.lost_answer { played.unanswered.expect("it has sent a write") } else { played.session };

        let repetition = match redo(server, &lesson.plan, &twin, write).await {
            Ok(twin) => {
                server.io.sleep(TWIN_SETTLES).await;
                let view = lesson.view(server, &twin, state, &self.reads).await;
                let mut differences = lesson.model.differences(state, &view);
                differences.retain(|it| self.is_written(it) && !self.may_be_off_page(it));
                if differences.is_empty() { Repetition::KeepsView } else { Repetition::ChangesView }
            }
            Err(mismatch) if mismatch.kind == MismatchKind::Refused => Repetition::Refused,
            Err(_) => Repetition::Unknown,
        };
        self.repetitions.insert((write, state), repetition);
        repetition
    }

    /// `acknowledged` is the number of the visit's writes that have succeeded.
    pub(super) async fn sign_in(&mut self, session: &Session, acknowledged: usize) -> SignIn {
        let server = self.server;
        let plan = &self.lesson.plan;
        let mut outcome = SignIn::Unknown;

        for write in sign_in_candidates(plan, acknowledged) {
            let repetition = self.repetition(write, State::after(acknowledged)).await;
            if !matches!(repetition, Repetition::KeepsView | Repetition::Refused) {
                continue;
            }

            // The account is gone if a sign-in fails, or if a second sign-up succeeds although it is normally refused.
            match (repetition, redo(server, plan, session, write).await) {
                (Repetition::KeepsView, Ok(session)) => return SignIn::Done(session),
                (Repetition::KeepsView, Err(_)) | (_, Ok(_)) => return SignIn::AccountLost,
                (_, Err(_)) => outcome = SignIn::AccountExists,
            }
        }
        outcome
    }

    pub(super) async fn excuse_lost_session(&mut self, audited: &mut Audited, order: CheckOrder) {
        let differences = self.differences(audited, State::after(audited.visit.acknowledged.len()));
        let mut reads = differences.iter().filter_map(|it| audited.view[&it.read].transcript.as_ref());
        if !reads.any(|read| read.is_signed_out()) || audited.has_tried_sign_in {
            return;
        }
        audited.has_tried_sign_in = true;

        let io = self.server.io;
        match self.sign_in(&audited.visit.session, audited.visit.acknowledged.len()).await {
            SignIn::Done(session) => {
                io.warn("a visit had lost its session, and signed in again".to_owned());
                audited.visit.session = session;
                self.read_again(audited).await;
            }
            SignIn::AccountLost => {}
            // No service may lose its data, and the user has no way back to the account.
            SignIn::Unknown if !order.has_disposable => {}
            SignIn::AccountExists | SignIn::Unknown => {
                io.warn(format!("some visits are not judged: {CANNOT_SIGN_IN}"));
                audited.unreadable = Some(CANNOT_SIGN_IN);
            }
        }
    }
}
