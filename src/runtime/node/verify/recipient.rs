//! Decides which ledger receives the issued currency.
//!
//! A credit is the supply less what its ledger has received so far, so a second ledger would receive the whole supply again. The
//! cluster therefore agrees on one [`Recipient`]. Every node that has issuance rows gossips the greatest one that it has heard of, and
//! keeps it in its state folder. A node gets rows only from such peers, so it has heard of the recipient before it has anything to credit.
//!
//! Invariant: a node sends a credit only while its own ledger is the recipient.
//!
//! Spec: src/core/spec/netting.md, What is issued.

use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use firedrill_core::config::Config;
use firedrill_core::facts::Facts;
use tokio::sync::SetOnce;
use tracing::{debug, warn};

use super::PAUSE;
use crate::ClusterHandle;
use crate::node::backend::{Query, Stores};
use crate::task::sleep;

/// The name of the fact.
const FACT: &str = "firedrill.credit";

/// The ledger that receives the issued currency. Of two, the greater is valid.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Recipient {
    /// 0 for a ledger that only applies for the credits, 1 from its first credit on, and more if an operator has replaced the recipient.
    pub generation: u32,
    /// The id of the ledger, or 0 for none.
    pub ledger: u64,
}

impl Recipient {
    const fn is_chosen(self) -> bool {
        self.generation > 0
    }

    /// The text sorts as the value does, because gossip keeps the greater of two texts.
    pub fn encode(self) -> String {
        format!("{:08x}.{:016x}", self.generation, self.ledger)
    }

    /// The inverse of [`Recipient::encode`].
    pub fn parse(text: &str) -> Option<Self> {
        let (generation, ledger) = text.split_once('.')?;
        let generation = u32::from_str_radix(generation, 16).ok()?;
        let ledger = u64::from_str_radix(ledger, 16).ok()?;

        let recipient = Self { generation, ledger };
        (recipient.encode() == text).then_some(recipient)
    }

    fn published_in(facts: &Facts) -> Option<Self> {
        facts.get(FACT).and_then(Self::parse)
    }
}

/// Where a node keeps the recipient for its next start.
pub trait RecipientRecord: Send + Sync + 'static {
    /// What an earlier process has recorded, or the default.
    fn recorded(&self) -> Recipient;

    /// Records it durably.
    fn save(&self, recipient: Recipient) -> Query<'_, ()>;
}

/// What one node knows of the recipient.
pub(crate) struct Choice {
    /// The ledger that this node would credit. None if it only passes the choice on.
    candidate: Option<Candidate>,
    record: Option<Arc<dyn RecipientRecord>>,
    known: Mutex<Known>,
    cluster: SetOnce<ClusterHandle>,
}

#[derive(Debug, Clone, Copy)]
struct Candidate {
    ledger: u64,
    /// A ledger in memory ends with its process, so the cluster must not remember it.
    is_durable: bool,
}

#[derive(Debug, Default)]
struct Known {
    /// What this node publishes.
    recipient: Recipient,
    /// Whether a member applies with another ledger, while none is chosen.
    has_rival: bool,
}

impl Known {
    /// Merges what the members publish.
    fn hear(&mut self, published: impl IntoIterator<Item = Recipient>) {
        let mut has_rival = false;
        for other in published {
            if other.is_chosen() {
                self.recipient = self.recipient.max(other);
            } else {
                has_rival |= ![0, self.recipient.ledger].contains(&other.ledger);
            }
        }
        self.has_rival = has_rival && !self.recipient.is_chosen();
    }

    /// Whether the candidate may be credited. The first credit chooses it.
    fn admit(&mut self, candidate: Candidate) -> bool {
        let is_admitted = self.recipient.ledger == candidate.ledger && !self.has_rival;
        if is_admitted && candidate.is_durable {
            self.recipient.generation = self.recipient.generation.max(1);
        }
        is_admitted
    }
}

impl Choice {
    /// Adds the fact to those that a node boots with. Returns none if the node has no part in the choice.
    ///
    /// `boot_id` stands for the id of a ledger in memory.
    pub(crate) fn reserve(config: &mut Config, stores: &Stores, boot_id: u64) -> Option<Arc<Self>> {
        config.issuance.as_ref()?;
        let credits = config.netting.as_ref().is_some_and(|netting| netting.credit.is_some());
        let candidate = match &stores.ledger {
            Some(ledger) if credits => Some(Candidate {
                ledger: ledger.id().map_or(boot_id, i64::cast_unsigned),
                is_durable: ledger.id().is_some(),
            }),
            Some(_) | None => None,
        };
        let record = stores.recipient.clone();
        if candidate.is_none() && record.is_none() {
            return None;
        }

        let applied = Recipient { generation: 0, ledger: candidate.map_or(0, |candidate| candidate.ledger) };
        let recipient = record.as_ref().map(|record| record.recorded()).unwrap_or_default().max(applied);

        let facts = &mut config.cluster.facts;
        *facts = facts.clone().or_with(FACT, recipient.encode());
        if facts.get(FACT).is_none() {
            let bytes = FACT.len() + recipient.encode().len();
            warn!(
                "this node cannot tell its peers which ledger is credited: leave {bytes} bytes of cluster.facts free for the fact {FACT}"
            );
        }

        let known = Mutex::new(Known { recipient, has_rival: false });
        Some(Arc::new(Self { candidate, record, known, cluster: SetOnce::new() }))
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Merges what the members publish now, applies `change`, and publishes the result.
    fn update<T>(&self, cluster: &ClusterHandle, change: impl FnOnce(&mut Known) -> T) -> T {
        let members = cluster.members();
        let mut known = self.known();
        let before = known.recipient;

        known.hear(members.iter().filter_map(|member| Recipient::published_in(&member.facts)));
        let result = change(&mut known);

        debug_assert!(known.recipient >= before, "a fact can only rise");
        if known.recipient != before {
            cluster.raise_fact(FACT, known.recipient.encode());
        }
        result
    }

    /// Whether this node may send a credit to its ledger now.
    pub(crate) async fn admits_credit(&self) -> bool {
        let Some(candidate) = self.candidate else { return false };

        // The rows that are to be credited may have arrived since the last look at the members.
        self.update(self.cluster.wait().await, |known| known.admit(candidate))
    }

    /// Whether the cluster has chosen another ledger than the one that this node would credit.
    pub(super) fn has_chosen_another(&self) -> bool {
        let recipient = self.known().recipient;
        recipient.is_chosen() && self.candidate.is_some_and(|candidate| candidate.ledger != recipient.ledger)
    }

    /// Whether credits wait because nodes apply with different ledgers.
    pub(super) fn has_rival(&self) -> bool {
        self.known().has_rival
    }

    /// Follows the members, and records what they have chosen.
    pub(super) async fn watch(self: Arc<Self>, cluster: ClusterHandle) -> Infallible {
        assert!(self.cluster.set(cluster.clone()).is_ok(), "a node has one such task");
        let mut saved = self.known().recipient;

        loop {
            let recipient = self.update(&cluster, |known| known.recipient);
            if let Some(record) = &self.record
                && recipient != saved
            {
                match record.save(recipient).await {
                    Ok(()) => saved = recipient,
                    // The position file is in the same folder, and its failure is reported.
                    Err(why) => debug!(%why, "the recipient of the credits could not be recorded"),
                }
            }
            sleep(PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::rng::Seed;

    use super::*;

    const fn recipient(generation: u32, ledger: u64) -> Recipient {
        Recipient { generation, ledger }
    }

    /// Whether a node with the ledger 5 credits it after it has heard these members, and what it publishes then.
    fn decide(published: &[Recipient], is_durable: bool) -> (bool, Recipient) {
        let mut known = Known { recipient: recipient(0, 5), has_rival: false };
        known.hear(published.iter().copied());
        (known.admit(Candidate { ledger: 5, is_durable }), known.recipient)
    }

    #[test]
    fn the_first_credit_chooses_a_ledger_that_has_no_rival() {
        assert_eq!(decide(&[recipient(0, 0), recipient(0, 5)], true), (true, recipient(1, 5)));
        assert_eq!(decide(&[], false), (true, recipient(0, 5)));

        for rival in [4, 6] {
            assert_eq!(decide(&[recipient(0, rival)], true), (false, recipient(0, 5)));
        }
    }

    #[test]
    fn a_chosen_ledger_excludes_others_until_a_later_generation_replaces_it() {
        assert_eq!(decide(&[recipient(1, 4)], true), (false, recipient(1, 4)));
        assert_eq!(decide(&[recipient(0, 6), recipient(1, 5)], true), (true, recipient(1, 5)));
        assert_eq!(decide(&[recipient(2, 5), recipient(1, 6)], true), (true, recipient(2, 5)));
    }

    #[test]
    fn the_text_round_trips_sorts_as_the_value_and_is_refused_when_damaged() {
        let mut rng = Seed::from_u64(1).rng();
        let mut draw =
            || recipient(u32::try_from(rng.between(0, 20)).unwrap(), rng.u64() >> rng.between(0, 63));

        for cut in (0..25).cycle().take(300) {
            let one = draw();
            let other = draw();
            let text = one.encode();

            assert_eq!(Recipient::parse(&text), Some(one));
            assert_eq!(text.cmp(&other.encode()), one.cmp(&other));
            assert_eq!(Recipient::parse(&text[..cut]), None);
            assert_eq!(Recipient::parse(&format!("{}+{}", &text[..cut], &text[cut + 1..])), None);
        }
    }
}
