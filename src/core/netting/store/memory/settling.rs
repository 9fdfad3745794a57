//! What changes balances: settling a session, chunk by chunk or one movement after the other, transfers, and credits of
//! what was issued.
//!
//! Spec: src/core/spec/netting.md, Settle; Movements; What is issued.

use alloc::string::String;
use alloc::vec::Vec;

use super::super::{
    Answer, Balance, Balances, Basis, Entry, Mode, Outcome, Phase, Post, Reason, Rejection, Report, chunk_id,
    comp_id, first_broken, issued_id, movement_id, transfer_id,
};
use super::{LedgerState, Positions, balance, entry};
use crate::netting::movement::{Leg, Link, MINOR_MAX, Movement};
use crate::netting::names::{Account, Currency, SessionId};
use crate::netting::plan::Plan;
use crate::time::WallTime;

impl LedgerState {
    pub(super) fn post_chunk(
        &mut self,
        now: WallTime,
        id: &SessionId,
        chunk: u32,
        basis: Basis,
        legs: &[Leg],
    ) -> Answer {
        let follows =
            chunk.checked_sub(1).is_none_or(|before| self.postings.contains_key(&chunk_id(id, before)));
        let Some(session) = self.sessions.get(id) else { return Answer::UnknownSession };
        if session.phase != Phase::Netting {
            return Answer::Post(Post::Phase(session.phase));
        }
        if !(session.is_planned_from(basis) && follows) {
            return Answer::Post(Post::Lost);
        }
        let posting = chunk_id(id, chunk);
        if self.postings.contains_key(&posting) {
            return Answer::Post(Post::Already);
        }
        match self.post(now, posting, Some(id), legs) {
            Ok(()) => Answer::Post(Post::Posted),
            Err(NotPosted::Insufficient | NotPosted::Overflow) => {
                self.sessions.entry(id.clone()).and_modify(|session| session.phase = Phase::Replaying);
                Answer::Post(Post::Refused)
            }
            Err(NotPosted::Altered(account)) => Answer::Altered(account),
        }
    }

    pub(super) fn post_comp(&mut self, now: WallTime, id: &SessionId, chunk: u32) -> Answer {
        let Some(session) = self.sessions.get(id) else { return Answer::UnknownSession };
        if session.phase != Phase::Replaying {
            return Answer::Post(Post::Phase(session.phase));
        }
        if self.stands(id, chunk.saturating_add(1)) {
            return Answer::Post(Post::Lost);
        }
        let Some(legs) = self.postings.get(&chunk_id(id, chunk)) else { return Answer::Post(Post::Nothing) };
        let posting = comp_id(id, chunk);
        if self.postings.contains_key(&posting) {
            return Answer::Post(Post::Already);
        }
        let undone: Vec<Leg> = legs.iter().map(|leg| Leg { minor: -leg.minor, ..leg.clone() }).collect();
        match self.post(now, posting, Some(id), &undone) {
            Ok(()) => Answer::Post(Post::Posted),
            // A chunk before a refused one has credits only if that one was refused for an overflow.
            Err(NotPosted::Insufficient) => Answer::Post(Post::Refused),
            Err(NotPosted::Overflow) => Answer::Overflow,
            Err(NotPosted::Altered(account)) => Answer::Altered(account),
        }
    }

    /// Whether a chunk is in the ledger and was not undone.
    fn stands(&self, id: &SessionId, chunk: u32) -> bool {
        self.postings.contains_key(&chunk_id(id, chunk)) && !self.postings.contains_key(&comp_id(id, chunk))
    }

    pub(super) fn replay_one(&mut self, now: WallTime, id: &SessionId, seq: u64) -> Answer {
        let Some(session) = self.sessions.get(id) else { return Answer::UnknownSession };
        if session.phase != Phase::Replaying {
            return Answer::Post(Post::Phase(session.phase));
        }
        let entry_before = seq.checked_sub(1).and_then(|before| self.entries.get(&(id.clone(), before)));
        let (before, follows) = match seq {
            0 | 1 => (Some(Link::GENESIS), !self.stands(id, 0)),
            _ => (
                entry_before.map(|entry| entry.link),
                entry_before.is_none_or(|entry| entry.outcome.is_some()),
            ),
        };
        if !follows {
            return Answer::Post(Post::Lost);
        }
        let place = (id.clone(), seq);
        let Some(entry) = self.entries.get(&place) else { return Answer::Post(Post::Nothing) };
        if before.map(|link| link.then(&entry.movement)) != Some(entry.link) {
            return Answer::ChainBroken { seq };
        }
        match entry.outcome {
            Some(Outcome::Posted) => return Answer::Post(Post::Already),
            Some(Outcome::Rejected(_)) => return Answer::Post(Post::Refused),
            None => {}
        }
        let legs = entry.movement.legs().to_vec();
        let posted = if takes_reserved(&self.balances, self.positions.get(id), &legs) {
            Err(NotPosted::Insufficient)
        } else {
            self.post(now, movement_id(id, seq), Some(id), &legs)
        };
        let (outcome, answer) = match posted {
            Ok(()) => (Outcome::Posted, Post::Posted),
            Err(NotPosted::Insufficient) => (Outcome::Rejected(Reason::InsufficientFunds), Post::Refused),
            Err(NotPosted::Overflow) => (Outcome::Rejected(Reason::Overflow), Post::Refused),
            Err(NotPosted::Altered(account)) => return Answer::Altered(account),
        };
        self.entries.entry(place).and_modify(|entry| entry.outcome = Some(outcome));
        Answer::Post(answer)
    }

    /// Legs of a session are in the ledger: for its wallets, that much less is reserved, or more.
    fn posted(&mut self, id: &SessionId, legs: &[Leg]) {
        for Leg { account, currency, minor } in legs.iter().filter(|leg| leg.account.is_wallet()) {
            let positions = self.positions.entry(id.clone()).or_default();
            let position = positions.entry((account.clone(), currency.clone())).or_default();
            let before = position.reserved();
            position.posted = position.posted.saturating_add(*minor);
            let change = position.reserved() - before;
            entry(&mut self.balances, account, currency).reserved += change;
        }
    }

    pub(super) fn finish(&mut self, now: WallTime, id: &SessionId, basis: Basis, chunks: u32) -> Answer {
        let Some(session) = self.sessions.get(id) else { return Answer::UnknownSession };
        if let Some(report) = &session.report {
            return Answer::Finished(report.clone());
        }
        let unfinished = Answer::Unfinished { phase: session.phase };
        if !session.is_planned_from(basis) {
            return unfinished;
        }
        let is_posted = |name: String| self.postings.contains_key(&name);
        let is_undone = |chunk: &u32| is_posted(comp_id(id, *chunk));
        let (mode, is_complete) = match session.phase {
            Phase::Netting => (Mode::Netted, (0..chunks).all(|chunk| is_posted(chunk_id(id, chunk)))),
            Phase::Replaying => {
                // What becomes of movements is read from the journal.
                if let Some(seq) = first_broken(self.entries_of(id), session.taken, session.head) {
                    return Answer::ChainBroken { seq };
                }
                let is_gone = |chunk| !is_posted(chunk_id(id, chunk)) || is_undone(&chunk);
                let is_decided = |entry: &Entry| entry.outcome.is_some();
                (Mode::Replayed, (0..chunks).all(is_gone) && self.entries_of(id).all(is_decided))
            }
            Phase::Open | Phase::Settled => return unfinished,
        };
        if !is_complete {
            return unfinished;
        }
        let undone = (0..chunks).filter(is_undone).count() as u64;
        let places = self.positions.get(id).into_iter().flatten();
        let mut reserved = places.filter(|(_, position)| position.reserved() > 0);
        if let Some(((account, _), _)) = reserved.find(|(place, _)| self.altered.contains(place)) {
            return Answer::Altered(account.clone());
        }
        let mut rejected = Vec::new();
        let all = (id.clone(), 0)..=(id.clone(), u64::MAX);
        for (_, entry) in self.entries.range_mut(all) {
            if let Outcome::Rejected(reason) = *entry.outcome.get_or_insert(Outcome::Posted) {
                rejected.push(Rejection { key: entry.movement.key().clone(), reason });
            }
        }
        for ((account, currency), position) in self.positions.remove(id).unwrap_or_default() {
            if position.reserved() > 0 {
                self::entry(&mut self.balances, &account, &currency).reserved -= position.reserved();
            }
        }
        let Some(session) = self.sessions.get_mut(id) else { return Answer::UnknownSession };
        let netted = session.taken - rejected.len() as u64;
        let postings = match mode {
            Mode::Netted => chunks.into(),
            Mode::Replayed => 2 * undone + netted,
        };
        let report = Report { mode, postings, rejected, journal_head: session.head, netted };
        (session.phase, session.stamp) = (Phase::Settled, now);
        session.report = Some(report.clone());
        self.turns.retain(|one| one != id);
        self.settled.push(id.clone());
        Answer::Finished(report)
    }

    /// How many chunks the settle of a session has; none when it cannot be planned.
    fn chunks(&self, id: &SessionId) -> Option<u32> {
        let width = self.sessions.get(id)?.chunk_width?;
        let plan = Plan::of(self.entries_of(id).map(|entry| &entry.movement), width).ok()?;
        u32::try_from(plan.chunks().len()).ok()
    }

    /// The names under which a settle of the session posts, and undoes.
    pub fn postings_of(&self, id: &SessionId) -> Vec<String> {
        let chunks = 0..self.chunks(id).unwrap_or(0);
        let mut names: Vec<String> =
            chunks.flat_map(|chunk| [chunk_id(id, chunk), comp_id(id, chunk)]).collect();
        if self.sessions.get(id).is_some_and(|session| session.phase == Phase::Replaying) {
            names.extend(self.entries_of(id).map(|entry| movement_id(id, entry.seq)));
        }
        names
    }

    pub(super) fn transfer(&mut self, now: WallTime, movement: &Movement) -> Answer {
        let id = transfer_id(movement.key());
        if let Some(legs) = self.postings.get(&id) {
            return if **legs == *movement.legs() { Answer::Post(Post::Already) } else { Answer::NameTaken };
        }
        if let Some(legs) = self.refused.get(&id) {
            return if **legs == *movement.legs() { Answer::Post(Post::Refused) } else { Answer::NameTaken };
        }
        match self.post(now, id.clone(), None, movement.legs()) {
            Ok(()) => Answer::Post(Post::Posted),
            Err(NotPosted::Insufficient) => {
                // Whoever paid another way since must not pay again because the wallet was filled.
                self.refused.insert(id, movement.legs().to_vec());
                Answer::Post(Post::Refused)
            }
            Err(NotPosted::Overflow) => Answer::Overflow,
            Err(NotPosted::Altered(account)) => Answer::Altered(account),
        }
    }

    /// What was credited before is what [`Account::issuance`] owes. So it makes no difference who asks, or how often.
    pub(super) fn credit(
        &mut self,
        now: WallTime,
        account: &Account,
        currency: &Currency,
        issued: i64,
    ) -> Answer {
        let owing = Account::issuance();
        let before = balance(&self.balances, &owing, currency).minor.saturating_neg();
        // A posting may not move more; the next one moves the rest.
        let minor = issued.saturating_sub(before).min(MINOR_MAX);
        if minor <= 0 {
            return Answer::Credited { minor: 0 };
        }
        let leg =
            |account: &Account, minor| Leg { account: account.clone(), currency: currency.clone(), minor };
        let legs = [leg(&owing, -minor), leg(account, minor)];
        match self.post(now, issued_id(currency, before + minor), None, &legs) {
            Ok(()) => Answer::Credited { minor },
            Err(NotPosted::Insufficient | NotPosted::Overflow) => Answer::Overflow,
            Err(NotPosted::Altered(account)) => Answer::Altered(account),
        }
    }

    /// Enters a posting into the ledger, completely or not at all; one of a session changes what is reserved for that.
    fn post(
        &mut self,
        now: WallTime,
        id: String,
        session: Option<&SessionId>,
        legs: &[Leg],
    ) -> Result<(), NotPosted> {
        for Leg { account, currency, minor } in legs {
            if self.altered.contains(&(account.clone(), currency.clone())) {
                return Err(NotPosted::Altered(account.clone()));
            }
            let has = balance(&self.balances, account, currency).minor;
            let after = has.checked_add(*minor).ok_or(NotPosted::Overflow)?;
            if after < 0 && *minor < 0 && account.is_wallet() {
                return Err(NotPosted::Insufficient);
            }
        }
        for Leg { account, currency, minor } in legs {
            // It was computed above: an account has one leg a currency.
            let balance = entry(&mut self.balances, account, currency);
            balance.minor += minor;
            let statement = self.statements.entry((account.clone(), currency.clone())).or_default();
            statement.add(now.unix_ms(), id.clone(), *minor, balance.minor);
        }
        if let Some(session) = session {
            self.posted(session, legs);
        }
        self.postings.insert(id, legs.to_vec());
        Ok(())
    }
}

/// Why legs were not posted.
enum NotPosted {
    Insufficient,
    Overflow,
    /// The balance of this account is not what was written.
    Altered(Account),
}

/// Whether legs of a session take more than is free and than `own`, its positions, reserve: that is for other sessions.
fn takes_reserved(balances: &Balances, own: Option<&Positions>, legs: &[Leg]) -> bool {
    legs.iter().filter(|leg| leg.account.is_wallet()).any(|Leg { account, currency, minor }| {
        let own = own.and_then(|own| own.get(&(account.clone(), currency.clone())));
        let own = own.map_or(0, |position| position.reserved());
        let Balance { minor: all, reserved } = balance(balances, account, currency);
        -minor > own.max(all.saturating_sub(reserved - own))
    })
}
