//! Settled sessions as they come: whoever waits for results follows these, and does not ask for each movement.
//!
//! All sessions of the store are numbered in the order in which they were settled, whichever node did it. An answer says where
//! the next one continues, so nothing is left out, whatever happens in between. If the store no longer has the session that a
//! follower saw last, as after a restore, the follower is told so.

use std::fmt;
use std::time::Duration;

use axum::extract::State;
use firedrill_core::netting::store::{Answer as Answered, Request, SettledSession};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::meter::Operation;
use super::read::Asked;
use super::refusal::Refusal;
use super::{Answer, answered, at_the_door, confused, on, read_ledger};
use crate::admin::{Admin, Json};
use crate::store::{History, Mark};

/// How often the store is asked while a caller waits.
const PAUSE: Duration = Duration::from_millis(250);

/// The session that a follower saw last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Cursor {
    pub(super) number: u64,
    pub(super) mark: Option<Mark>,
}

impl Cursor {
    /// Reads `17`, or `17-` and sixteen hexadecimal digits.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (number, mark) = match text.split_once('-') {
            Some((number, mark)) => (number, Some(Mark::from_str_radix(mark, 16).ok()?)),
            None => (text, None),
        };
        // One that was cut short must not pass for a changed history.
        Some(Self { number: number.parse().ok()?, mark }).filter(|cursor| cursor.to_string() == text)
    }

    /// Refuses one that is not part of this history, whose first mark is that of its number.
    fn check(self, history: &History) -> Result<(), Refusal> {
        let Self { number, mark } = self;
        let fork = history.forks.iter().find(|(after, until)| *after < number && number <= *until);
        if let Some((after, _)) = fork {
            let resume = Some(*after).filter(|after| !history.late_forks.contains(after));
            return Err(Refusal::history_changed(number, resume));
        }
        let is_another = mark.zip(history.marks[0]).is_some_and(|(seen, found)| seen != found);
        if is_another {
            return Err(Refusal::history_changed(number, None));
        }
        if number > history.last {
            return Err(Refusal::history_changed(number, Some(history.last).filter(|_| history.is_copy)));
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

#[derive(Debug, Serialize)]
pub(super) struct SettledAnswer {
    sessions: Vec<SettledSession>,
    /// How many were settled before these, and have left the database since.
    skipped: u64,
    /// Pass it as `after`.
    next: u64,
    /// Pass it as `cursor`; only if the request had one.
    #[serde(skip_serializing_if = "Option::is_none")]
    cursor: Option<String>,
}

pub(super) async fn settled(State(admin): State<Admin>, asked: Asked) -> Answer<SettledAnswer> {
    let (from, has_cursor, wait) = at_the_door(&admin, Operation::Settled, || {
        asked.no_body()?;
        asked.settled()
    })?;
    let (after, until) = (from.number, Instant::now() + wait);
    loop {
        let answer = read_ledger(&admin, Operation::Settled, Request::Settled { after }).await?;
        let Answered::Settled(sessions) = answer else { return Err(confused()) };
        let next = sessions.last().map_or(after, |session| session.number);
        let marked = [from.mark.map_or(0, |_| after), if has_cursor { next } else { 0 }];
        let history = answered(&admin, on(&admin)?.store.history(marked)).await?;
        at_the_door(&admin, Operation::Settled, || from.check(&history))?;
        // A node that stops does not wait for what may never come.
        if !sessions.is_empty() || Instant::now() >= until || *admin.stopping.borrow() {
            let skipped = sessions.first().map_or(0, |first| {
                let forks =
                    history.forks.iter().filter(|(from, until)| *from >= after && *until < first.number);
                (first.number - after - 1).saturating_sub(forks.map(|(from, until)| until - from).sum())
            });
            let cursor = has_cursor.then(|| Cursor { number: next, mark: history.marks[1] }.to_string());
            return Ok(Json(SettledAnswer { sessions, skipped, next, cursor }));
        }
        sleep(PAUSE).await;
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
