//! Settled sessions as they come: whoever waits for results follows these, and does not ask for each movement.
//!
//! All sessions of the store are numbered in the order in which they were settled, whichever node did it. An answer says where
//! the next one continues, so nothing is left out, whatever happens in between. If the store no longer has the session that a
//! follower saw last, as after a restore, the follower is told so.

use std::fmt;
use std::time::Duration;

use firedrill_core::netting::names::SessionId;
use firedrill_core::netting::store::memory::Session;
use firedrill_core::netting::store::{Answer, Request, SettledSession};
use sha2::{Digest as _, Sha256};
use tokio::time::Instant;

use super::error::{CONFUSED, CallError};
use super::handle::{NodeHandle, Stage};
use super::meter::Operation;
use crate::task::sleep;

/// How often the store is asked while a caller waits.
const PAUSE: Duration = Duration::from_millis(250);

/// The session that a follower saw last. Store it as text once you have handled its [`Settlements`]. The default is the beginning.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Cursor {
    number: u64,
    mark: Option<Mark>,
}

impl Cursor {
    /// The place after the session with this number. Unlike the cursor of an answer, it cannot detect a restored disk.
    pub const fn after(number: u64) -> Self {
        Self { number, mark: None }
    }

    /// The number of the session.
    pub const fn number(self) -> u64 {
        self.number
    }

    /// Reads what `to_string` has written: `17`, or `17-` and sixteen hexadecimal digits.
    pub fn parse(text: &str) -> Option<Self> {
        let (number, mark) = match text.split_once('-') {
            Some((number, mark)) => (number, Some(Mark::from_str_radix(mark, 16).ok()?)),
            None => (text, None),
        };
        // One that was cut short must not pass for a changed history.
        Some(Self { number: number.parse().ok()?, mark }).filter(|cursor| cursor.to_string() == text)
    }

    /// Refuses one that is not part of this history, whose first mark is that of its number.
    fn check(self, history: &History) -> Result<(), CallError> {
        let Self { number, mark } = self;
        let fork = history.forks.iter().find(|(after, until)| *after < number && number <= *until);
        if let Some((after, _)) = fork {
            let resume = Some(*after).filter(|after| !history.late_forks.contains(after));
            return Err(CallError::HistoryChanged { number, resume });
        }
        let is_another = mark.zip(history.marks[0]).is_some_and(|(seen, found)| seen != found);
        if is_another {
            return Err(CallError::HistoryChanged { number, resume: None });
        }
        if number > history.last {
            return Err(CallError::HistoryChanged {
                number,
                resume: history.is_copy.then_some(history.last),
            });
        }
        Ok(())
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.number)?;
        self.mark.map_or(Ok(()), |mark| write!(f, "-{mark:016x}"))
    }
}

/// The next sessions of the feed.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Settlements {
    /// In the order in which they were settled, by any node.
    pub sessions: Vec<SettledSession>,
    /// How many sessions before these were archived before the follower saw them.
    pub skipped: u64,
    /// Where the next call continues.
    pub next: Cursor,
}

/// The feed of settlements.
impl NodeHandle {
    /// The sessions that were settled after `from`. If there are none, it waits for one for at most `wait`.
    pub async fn settlements(&self, from: Cursor, wait: Duration) -> Result<Settlements, CallError> {
        self.follow(from, wait, true).await
    }

    /// Without `wants_mark`, the next cursor is a bare number. This serves `firedrill-daemon`, and may change.
    #[doc(hidden)]
    pub async fn follow(
        &self,
        from: Cursor,
        wait: Duration,
        wants_mark: bool,
    ) -> Result<Settlements, CallError> {
        let after = from.number;
        let began = Instant::now();

        loop {
            let answer = self.read(Operation::Settled, Request::Settled { after }).await?;
            let Answer::Settled(sessions) = answer else { return Err(CONFUSED) };
            let last = sessions.last().map_or(after, |session| session.number);

            let attempt = self.attempt()?;
            let marked = [from.mark.map_or(0, |_| after), if wants_mark { last } else { 0 }];
            let history = attempt.query(attempt.netting.backend.history(marked)).await?;
            drop(attempt);
            from.check(&history).inspect_err(|why| self.meter().called(Operation::Settled, why.code()))?;

            // A node that stops does not wait for what may never come.
            if !sessions.is_empty() || began.elapsed() >= wait || self.stage() > Stage::Serving {
                let skipped =
                    sessions.first().map_or(0, |first| history.sessions_between(after, first.number));
                return Ok(Settlements {
                    sessions,
                    skipped,
                    next: Cursor { number: last, mark: history.marks[1] },
                });
            }
            sleep(PAUSE).await;
        }
    }
}

/// Tells a settled session from any other that had its number, also from itself in another history.
pub type Mark = u64;

/// The mark of a settled session.
pub fn mark(id: &SessionId, session: &Session) -> Mark {
    let digest = Sha256::digest(format!("{id}\n{}\n{}", session.head, session.stamp.unix_ms()));
    Mark::from_be_bytes(std::array::from_fn(|byte| digest[byte]))
}

/// What a follower has to know about the numbers.
#[derive(Debug, Default)]
pub struct History {
    /// The last one.
    pub last: u64,
    /// Whether it was restored since it gave that out, and so will fork there.
    pub is_copy: bool,
    /// Those that were left out: after the first of a pair, up to the second.
    pub forks: Vec<(u64, u64)>,
    /// The beginnings of those forks before which the histories may have parted already.
    pub late_forks: Vec<u64>,
    /// Of the sessions that were asked for, unless they have left.
    pub marks: [Option<Mark>; 2],
}

impl History {
    fn sessions_between(&self, after: u64, before: u64) -> u64 {
        let forks = self.forks.iter().filter(|(from, until)| *from >= after && *until < before);
        (before - after - 1).saturating_sub(forks.map(|(from, until)| until - from).sum())
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::rng::Seed;

    use super::*;

    #[test]
    fn a_cursor_is_read_as_it_was_written_and_in_no_other_form() {
        let mut rng = Seed::from_u64(1).rng();
        for _ in 0..200 {
            let mark = rng.between(0, u64::MAX - 1) >> rng.between(0, 63);
            let cursor = Cursor { number: rng.between(0, 1 << 50), mark: Some(mark) };
            let text = cursor.to_string();
            assert_eq!(Cursor::parse(&text), Some(cursor));
            let cut = usize::try_from(rng.between(1, 16)).unwrap();
            assert_eq!(Cursor::parse(&text[..text.len() - cut]), None, "{text} less {cut}");
        }
        assert_eq!(Cursor::parse("0"), Some(Cursor { number: 0, mark: None }));
        for text in ["", "-", "-1", "+1", "x", "1-x", "1-é", "99999999999999999999"] {
            assert_eq!(Cursor::parse(text), None, "{text}");
        }
    }
}
