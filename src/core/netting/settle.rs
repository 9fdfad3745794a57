//! One settle: from a session to its postings, as a machine that asks the store and waits.
//!
//! Close, read, post chunk by chunk, finish. A refused chunk changes the mode: chunks are undone in reverse, each
//! movement is posted or rejected alone, and then the session is finished. Every step is safe to repeat, and every
//! answer may show that another settle of the session is further along: the machine continues from there. So it does
//! not matter how often, where, or up to which step a session was settled before.
//!
//! The journal's chain is checked before anything is posted. If the store lost something that it had reported, as
//! after a failover to a lagging copy, the next step detects it and the settle ends: it has to begin again.
//!
//! Absent: when to settle, what to do about a failure, and the store.
//!
//! Spec: src/core/spec/netting.md, Settle.

#[cfg(test)]
mod tests;

use super::error::NettingError;
use super::movement::Link;
use super::names::SessionId;
use super::plan::Plan;
use super::store::{Answer, Basis, Journal, Phase, Post, Report, Request, Unavailable, first_broken};

/// A settle under way: [`Settle::begin`], then [`Settle::answered`] until it is no [`Next::Ask`].
#[derive(Debug, Clone)]
pub struct Settle {
    session: SessionId,
    older_than_ms: Option<u64>,
    stage: Stage,
    plan: Plan,
    entries: u64,
    basis: Basis,
}

/// What was asked last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Closing,
    Reading,
    Posting {
        chunk: u32,
    },
    Undoing {
        chunk: u32,
    },
    Replaying {
        seq: u64,
    },
    Finishing {
        /// Every movement was posted or rejected alone before.
        replayed: bool,
    },
}

/// What follows from an answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// Ask this, and give the answer to [`Settle::answered`].
    Ask(Request),
    /// The session is settled.
    Settled(Report),
    /// It is too young to be settled by somebody else than its writer; nothing was done.
    Young,
    /// It is not settled. What was posted stays, and a later settle goes on from it.
    Failed(NettingError),
}

impl Settle {
    /// Begins with a request. With `older_than_ms` only a session whose newest movement is older is settled, by the
    /// store's clock.
    pub fn begin(session: SessionId, chunk_width: u16, older_than_ms: Option<u64>) -> (Self, Request) {
        let basis = Basis { head: Link::GENESIS, chunk_width };
        let (stage, plan, entries) = (Stage::Closing, Plan::default(), 0);
        let settle = Self { session, older_than_ms, stage, plan, entries, basis };
        let request = settle.request();
        (settle, request)
    }

    /// The session that is settled.
    pub const fn session(&self) -> &SessionId {
        &self.session
    }

    /// Takes the answer to what was asked last.
    pub fn answered(&mut self, answer: Result<Answer, Unavailable>) -> Next {
        let answer = match answer {
            Ok(Answer::UnknownSession) => {
                return Next::Failed(NettingError::UnknownSession(self.session.clone()));
            }
            Ok(Answer::Overflow) => {
                let what = "an account would be beyond what an amount holds".into();
                return Next::Failed(NettingError::Overflow { session: self.session.clone(), what });
            }
            // It was altered since it was read.
            Ok(Answer::ChainBroken { seq }) => {
                return Next::Failed(NettingError::ChainBroken { session: self.session.clone(), seq });
            }
            Ok(Answer::Altered(account)) => return Next::Failed(NettingError::Altered(account)),
            Ok(answer) => answer,
            Err(Unavailable) => return Next::Failed(NettingError::Unavailable),
        };
        match (self.stage, answer) {
            (Stage::Closing, Answer::Young) => Next::Young,
            (Stage::Closing, Answer::Closed { .. }) => self.ask(Stage::Reading),
            (Stage::Reading, Answer::Journal(journal)) => self.read(&journal),
            (Stage::Posting { chunk }, Answer::Post(post)) => match post {
                Post::Posted | Post::Already => self.post(chunk + 1),
                Post::Refused => self.go_on(Phase::Replaying),
                Post::Phase(phase) => self.turned(phase),
                Post::Lost => self.lost(),
                Post::Nothing => Next::Failed(NettingError::Confused),
            },
            (Stage::Undoing { chunk }, Answer::Post(post)) => {
                match post {
                    Post::Posted | Post::Already | Post::Nothing => self.undo(chunk),
                    Post::Phase(phase) => self.turned(phase),
                    Post::Lost => self.lost(),
                    Post::Refused => {
                        let what = "money that has to be taken back first has been spent, and the session waits for it".into();
                        Next::Failed(NettingError::Overflow { session: self.session.clone(), what })
                    }
                }
            }
            (Stage::Replaying { seq }, Answer::Post(post)) => match post {
                Post::Posted | Post::Already | Post::Refused => self.replay(seq + 1),
                Post::Phase(phase) => self.turned(phase),
                Post::Nothing | Post::Lost => self.lost(),
            },
            (Stage::Finishing { .. }, Answer::Finished(report)) => Next::Settled(report),
            (Stage::Finishing { replayed: false }, Answer::Unfinished { phase: Phase::Replaying }) => {
                self.turned(Phase::Replaying)
            }
            (Stage::Finishing { .. }, Answer::Unfinished { .. }) => self.lost(),
            _ => Next::Failed(NettingError::Confused),
        }
    }

    fn read(&mut self, journal: &Journal) -> Next {
        if let Some(seq) = first_broken(&journal.entries, journal.taken, journal.head) {
            return Next::Failed(NettingError::ChainBroken { session: self.session.clone(), seq });
        }
        // To close it has kept a width.
        let Some(chunk_width) = journal.chunk_width else { return self.lost() };
        self.basis = Basis { head: journal.head, chunk_width };
        let movements = journal.entries.iter().map(|entry| &entry.movement);
        match Plan::of(movements, chunk_width) {
            Ok(plan) => self.plan = plan,
            Err(why) => return Next::Failed(NettingError::overflow(&self.session, &why)),
        }
        self.entries = journal.entries.len() as u64;
        self.go_on(journal.phase)
    }

    /// Another settle has brought the session into this phase, perhaps from another journal than this one knows.
    fn turned(&mut self, phase: Phase) -> Next {
        match phase {
            Phase::Open => self.lost(),
            Phase::Netting | Phase::Replaying => self.ask(Stage::Reading),
            Phase::Settled => self.go_on(phase),
        }
    }

    /// Goes on with a session of which the plan is known.
    fn go_on(&mut self, phase: Phase) -> Next {
        match phase {
            Phase::Open => self.lost(),
            Phase::Netting => self.post(0),
            Phase::Replaying => self.undo(self.chunks()),
            Phase::Settled => self.ask(Stage::Finishing { replayed: false }),
        }
    }

    /// The store had told of what it has not got: whatever it has now is settled from the beginning.
    fn lost(&self) -> Next {
        Next::Failed(NettingError::Lost(self.session.clone()))
    }

    fn chunks(&self) -> u32 {
        u32::try_from(self.plan.chunks().len()).unwrap_or(u32::MAX)
    }

    /// Posts from `chunk` on.
    fn post(&mut self, chunk: u32) -> Next {
        self.ask(if chunk < self.chunks() {
            Stage::Posting { chunk }
        } else {
            Stage::Finishing { replayed: false }
        })
    }

    /// Undoes the chunks below `upto`, from the last to the first.
    fn undo(&mut self, upto: u32) -> Next {
        match upto.checked_sub(1) {
            Some(chunk) => self.ask(Stage::Undoing { chunk }),
            None => self.replay(1),
        }
    }

    /// Posts or rejects the movements from `seq` on.
    fn replay(&mut self, seq: u64) -> Next {
        self.ask(if seq <= self.entries {
            Stage::Replaying { seq }
        } else {
            Stage::Finishing { replayed: true }
        })
    }

    fn ask(&mut self, stage: Stage) -> Next {
        self.stage = stage;
        Next::Ask(self.request())
    }

    /// The request of a stage.
    fn request(&self) -> Request {
        let session = self.session.clone();
        match self.stage {
            Stage::Closing => {
                let (chunk_width, older_than_ms) = (self.basis.chunk_width, self.older_than_ms);
                Request::Close { session, chunk_width, older_than_ms }
            }
            Stage::Reading => Request::Journal { session },
            Stage::Posting { chunk } => {
                // A chunk is asked for only below their number.
                let legs = self.plan.chunks().get(chunk as usize).cloned().unwrap_or_default();
                Request::PostChunk { session, chunk, basis: self.basis, legs }
            }
            Stage::Undoing { chunk } => Request::PostComp { session, chunk },
            Stage::Replaying { seq } => Request::ReplayOne { session, seq },
            Stage::Finishing { .. } => Request::Finish { session, basis: self.basis, chunks: self.chunks() },
        }
    }
}
