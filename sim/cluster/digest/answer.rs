//! The answers of the netting's store, as bytes for the digest.
//!
//! Patterns name every field, so a new one cannot be forgotten here.
//!
//! Absent: `Hash`, whose bytes differ between platforms and versions of Rust, and `Debug`, which is slow.

use firedrill_core::netting::movement::{Leg, Link};
use firedrill_core::netting::names::SessionId;
use firedrill_core::netting::store::{
    Answer, Balance, Entry, Journal, Line, Outcome, Post, Rejection, Report, SettledSession, Unsettled,
    Verdict,
};

use super::State;

impl State {
    pub(super) fn answer(&mut self, answer: &Answer) {
        match answer {
            Answer::Opened { superseded } => self.named(0, superseded.as_ref().map_or("", SessionId::as_str)),
            Answer::Verdicts(verdicts) => self.list(1, verdicts.iter(), Self::verdict),
            Answer::Closed { phase, chunk_width } => {
                self.counted(2, [*phase as u64, u64::from(*chunk_width)])
            }
            Answer::Young => self.kind(3),
            Answer::Journal(Journal { phase, chunk_width, taken, head, entries }) => {
                self.list(4, entries.iter(), Self::entry);
                self.numbers([*phase as u64, chunk_width.map_or(u64::MAX, u64::from), *taken]);
                self.link(head);
            }
            Answer::Post(Post::Posted) => self.kind(5),
            Answer::Post(Post::Already) => self.kind(6),
            Answer::Post(Post::Refused) => self.kind(7),
            Answer::Post(Post::Nothing) => self.kind(8),
            Answer::Post(Post::Phase(phase)) => self.counted(9, [*phase as u64]),
            Answer::Post(Post::Lost) => self.kind(10),
            Answer::Finished(report) => {
                self.kind(11);
                self.report(report);
            }
            Answer::Unfinished { phase } => self.counted(12, [*phase as u64]),
            Answer::Unsettled(sessions) => self.list(13, sessions.iter(), Self::unsettled),
            Answer::Reconciled { accounts, adjusted, open } => {
                self.counted(14, [*accounts, *adjusted, *open])
            }
            Answer::Credited { minor } => self.counted(15, [minor.cast_unsigned()]),
            Answer::Balances(accounts) => self.list(16, accounts.iter(), |bytes, (account, balances)| {
                bytes.text(account.as_str());
                bytes.list(0, balances.iter(), |bytes, (currency, Balance { minor, reserved })| {
                    bytes.text(currency.as_str());
                    bytes.numbers([minor.cast_unsigned(), reserved.cast_unsigned()]);
                });
            }),
            Answer::Statement(lines) => self.list(17, lines.iter(), Self::line),
            Answer::Settled(sessions) => self.list(18, sessions.iter(), Self::settled),
            Answer::Altered(account) => self.named(19, account.as_str()),
            Answer::UnknownSession => self.kind(20),
            Answer::NameTaken => self.kind(21),
            Answer::Overflow => self.kind(22),
            Answer::ChainBroken { seq } => self.counted(23, [*seq]),
        }
    }

    fn verdict(&mut self, verdict: &Verdict) {
        match verdict {
            Verdict::Accepted { session, seq, outcome } => {
                self.named(0, session.as_str());
                self.number(*seq);
                self.outcome(*outcome);
            }
            Verdict::Rejected(reason) => self.counted(1, [*reason as u64]),
            Verdict::Altered(account) => self.named(2, account.as_str()),
            Verdict::Pending => self.kind(3),
            Verdict::Conflict => self.kind(4),
            Verdict::Closed => self.kind(5),
        }
    }

    fn outcome(&mut self, outcome: Option<Outcome>) {
        match outcome {
            None => self.kind(0),
            Some(Outcome::Posted) => self.kind(1),
            Some(Outcome::Rejected(reason)) => self.counted(2, [reason as u64]),
        }
    }

    fn entry(&mut self, Entry { seq, movement, link, outcome }: &Entry) {
        self.number(*seq);
        self.text(movement.key().as_str());
        self.list(0, movement.legs().iter(), |bytes, Leg { account, currency, minor }| {
            bytes.text(account.as_str());
            bytes.text(currency.as_str());
            bytes.number(minor.cast_unsigned());
        });
        self.link(link);
        self.outcome(*outcome);
    }

    fn report(&mut self, Report { mode, postings, rejected, journal_head, netted }: &Report) {
        self.list(*mode as u8, rejected.iter(), |bytes, Rejection { key, reason }| {
            bytes.named(*reason as u8, key.as_str());
        });
        self.numbers([*postings, *netted]);
        self.link(journal_head);
    }

    fn unsettled(&mut self, Unsettled { session, phase, age_ms }: &Unsettled) {
        self.named(*phase as u8, session.as_str());
        self.number(*age_ms);
    }

    fn settled(&mut self, SettledSession { number, session, report }: &SettledSession) {
        self.number(*number);
        self.text(session.as_str());
        self.report(report);
    }

    fn line(&mut self, Line { number, posting, minor, balance, at_ms }: &Line) {
        self.text(posting);
        self.numbers([*number, minor.cast_unsigned(), balance.cast_unsigned(), at_ms.cast_unsigned()]);
    }

    fn link(&mut self, link: &Link) {
        self.bytes(link.as_bytes());
    }

    fn named(&mut self, kind: u8, name: &str) {
        self.kind(kind);
        self.text(name);
    }

    fn counted<const COUNT: usize>(&mut self, kind: u8, numbers: [u64; COUNT]) {
        self.kind(kind);
        self.numbers(numbers);
    }

    fn list<T>(&mut self, kind: u8, items: impl ExactSizeIterator<Item = T>, write: impl Fn(&mut Self, T)) {
        self.counted(kind, [items.len() as u64]);
        items.for_each(|item| write(self, item));
    }
}
