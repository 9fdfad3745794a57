//! Pushes in large clusters: a few in each round, however many members there are.
//!
//! In a small cluster every push has the whole document and goes to everybody. That costs n² documents a round, so above
//! [`WHOLE_MAX`] members a node asks one other in each round for what it lacks, and answers whoever has asked it since its last
//! push. Every push has the sender's [inventory](crate::wire::inventory), which shows what it lacks and who has lived lately, and
//! what changed in its document in the last rounds. So news spreads like a rumour, and who misses it asks for it.
//!
//! Spec: src/core/spec/gossip.md, Large clusters.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem;
use core::net::SocketAddr;

use super::Node;
use crate::id::{Incarnation, NodeId};
use crate::io::{Lane, NodeOutput, Outbox};
use crate::limits::{FAREWELLS, NEWS_ROUNDS, WHOLE_MAX};
use crate::map::SharedMap;
use crate::replica;
use crate::rng::Rng;
use crate::time::Instant;
use crate::wire::inventory::{Beat, Inventory, count_sums, find_from};
use crate::wire::message::{Document, Folds, Measure, MemberRecord, Message};
use crate::{fold, foreign};

/// So many of its own beats a node remembers, to recognise them in what others have.
const BEATS_KEPT: usize = 64;

/// What a node keeps from push to push in a large cluster.
#[derive(Debug, Clone)]
pub(super) struct Gossip {
    /// The number of the last push.
    beat: Beat,
    /// Who has asked for what it lacks, with what it has; `None` if it pushes its whole document.
    asked: BTreeMap<NodeId, Option<Arc<Inventory>>>,
    /// The document as it was in the last rounds, the oldest first.
    past: VecDeque<Arc<Document>>,
    /// Where the last push of a small cluster went.
    pub(super) told_whole: Option<Arc<[SocketAddr]>>,
    /// What our own counts added up to at our last beats, since those of earlier boots were last corrected.
    own_counts: VecDeque<(Beat, u16)>,
    /// What the counts in the document add up to.
    sums: CountSums,
    pub(super) picks: Rng,
}

/// What the counts in one version of the document add up to.
#[derive(Debug, Clone, Default)]
struct CountSums {
    version: Option<u64>,
    /// One for each member, and the last one for all nodes without a record.
    members: Vec<u16>,
    /// The counts of this node's earlier boots.
    earlier: u64,
}

impl Gossip {
    pub(super) fn new(picks: Rng) -> Self {
        Self {
            beat: Beat::NONE,
            asked: BTreeMap::new(),
            past: VecDeque::new(),
            told_whole: None,
            own_counts: VecDeque::new(),
            sums: CountSums::default(),
            picks,
        }
    }

    fn pick(&mut self, from: &[SocketAddr]) -> Option<SocketAddr> {
        let last = from.len().checked_sub(1)?;
        let place = usize::try_from(self.picks.between(0, last as u64)).unwrap_or(0);
        from.get(place).copied()
    }
}

impl Node {
    /// Whether every push has the whole document and goes to everybody.
    pub(super) fn pushes_whole(&self) -> bool {
        self.replica.get().members.len() <= WHOLE_MAX || !self.knows_folding()
    }

    /// What a push shows beside its document. One that the reap memory refused may be a replay, and says nothing of others.
    pub(super) fn overhear(
        &mut self,
        now: Instant,
        (sender, incarnation): (&NodeId, Incarnation),
        inventory: Option<&Arc<Inventory>>,
        refused: bool,
    ) {
        if !self.pushes_whole() && inventory.is_none_or(|inventory| inventory.asks) {
            self.gossip.asked.insert(sender.clone(), inventory.cloned());
        }
        if let Some(inventory) = inventory.filter(|_| !refused) {
            self.membership.overhear(now, self.replica.get(), inventory, &mut self.notes);
            let own = self.membership.own_sum();
            let mut own = inventory.items.iter().filter(|item| item.record == own);
            if own.any(|item| self.gossip.own_counts.contains(&(item.beat, item.counts))) {
                self.membership.confirm_counts(sender, incarnation);
            }
        }
    }

    /// Answers those who have asked. In a round it also asks; between rounds it has news, and tells somebody in any case.
    #[inline(never)]
    pub(super) fn push_some(&mut self, is_round: bool, out: &mut Outbox<NodeOutput>) {
        self.gossip.beat = self.gossip.beat.next();
        let has_grown = is_round && self.gossip.past.is_empty();
        let news = self.news(is_round);
        let inventory = self.inventory();
        let partners = self.membership.partners(self.replica.get());

        let mut up_to_date = Vec::new();
        let mut answered = Vec::new();
        for (id, theirs) in mem::take(&mut self.gossip.asked) {
            let document = self.replica.get();
            let Some(addr) = document.members.get(&id).and_then(|record| record.addr.socket()) else {
                continue;
            };
            answered.push(addr);
            match theirs {
                None => self.tell(&[addr], Document::clone(document), &inventory, out),
                Some(theirs) => match lacking(document, &inventory, &theirs, &news) {
                    Some(lacking) => self.tell(&[addr], lacking, &inventory, out),
                    None => up_to_date.push(addr),
                },
            }
        }
        if has_grown {
            // They may still take the cluster for small, and expect a push in every round.
            let before = self.gossip.told_whole.take().unwrap_or_default();
            let unseen = partners.unseen.iter().filter(|addr| before.contains(addr));
            up_to_date.extend(partners.seen.iter().chain(unseen).filter(|addr| !answered.contains(addr)));
        } else if !is_round && answered.is_empty() {
            up_to_date.extend(self.gossip.pick(partners.listeners()));
        }
        self.tell(&up_to_date, news.clone(), &inventory, out);
        for addr in &partners.foreign {
            self.tell(&[*addr], Document::clone(self.replica.get()), &inventory, out);
        }
        if is_round {
            let question = Arc::new(Inventory { asks: true, ..Inventory::clone(&inventory) });
            if let Some(unseen) = self.gossip.pick(&partners.unseen) {
                // Whoever lives there may have to refute what is said of it, and may not be heard when it asks.
                let lives_there = |(_, record): &(&_, &MemberRecord)| record.addr.socket() == Some(unseen);
                let mut news = news.clone();
                let records = self.replica.get().members.iter().filter(lives_there);
                news.members.extend(records.map(|(id, record)| (id.clone(), record.clone())));
                self.tell(&[unseen], news, &question, out);
            }
            if let Some(seen) = self.gossip.pick(&partners.seen) {
                self.tell(&[seen], news, &question, out);
            }
        }
    }

    /// Last words, to some members: they pass them on.
    pub(super) fn say_goodbye_to_some(&mut self, out: &mut Outbox<NodeOutput>) {
        self.gossip.beat = Beat::GOODBYE;
        let mut partners = self.membership.partners(self.replica.get()).listeners().to_vec();
        while partners.len() > FAREWELLS {
            let Some(place) = self.gossip.pick(&partners) else { break };
            partners.retain(|addr| *addr != place);
        }

        let inventory = self.inventory();
        let state = self.last_state(&inventory);
        let targets: Arc<[SocketAddr]> = partners.into();
        let (plain, tailored) = self.tailor(Arc::clone(&targets), &state);
        let tailored = tailored.into_iter().map(|(addr, state)| (Arc::from([addr]), state));
        for (targets, state) in [(plain, state)].into_iter().chain(tailored) {
            let message = push_with(state, &inventory);
            let measure = message.measure();
            self.send_among(targets, Lane::Farewell, message, measure, out);
        }
        self.send_among(targets, Lane::Farewell, Message::Leave {}, Message::Leave {}.measure(), out);
    }

    /// What the last push carries. Nobody can ask for the rest afterwards, so it has as many counts as fit into one frame.
    fn last_state(&mut self, inventory: &Arc<Inventory>) -> Document {
        let own = of_one(self.replica.get(), self.id());
        let mut news = self.news(false);
        news.members.extend(own.members.clone());

        let mut all = news.clone();
        add_counts(&mut all, self.replica.get(), |_| true);
        let current = foreign::without(&own, |cell| cell.incarnation != self.cell_incarnation());

        let fits = |state: &Document| self.fits(push_with(state.clone(), inventory).measure());
        [all, news, own.clone()].into_iter().find(fits).or(current).unwrap_or(own)
    }

    /// Whether a message of this length fits a frame.
    pub(super) fn fits(&self, measure: Measure) -> bool {
        self.body_bytes(measure) <= self.rules.frame_bytes_max
    }

    /// Pushes `state`, or to each target as much of it as that may have.
    fn tell(
        &mut self,
        targets: &[SocketAddr],
        mut state: Document,
        inventory: &Arc<Inventory>,
        out: &mut Outbox<NodeOutput>,
    ) {
        if targets.is_empty() {
            return;
        }
        state.members.insert(self.id().clone(), self.membership.own_record().clone());
        let marks = foreign::marks_to_push(self.replica.get().folds());
        state.folds.get_or_insert_default().extend(marks.map(|(key, mark)| (key.clone(), mark)));
        let (targets, tailored) = self.tailor(targets.into(), &state);
        if !targets.is_empty() {
            self.tell_as(targets, state, inventory, out);
        }
        for (addr, tailored) in tailored {
            self.tell_as(Arc::from([addr]), tailored, inventory, out);
        }
    }

    /// Pushes `state`, which may be too long for one frame: then the inventory goes ahead, and a part of it follows.
    fn tell_as(
        &mut self,
        targets: Arc<[SocketAddr]>,
        state: Document,
        inventory: &Arc<Inventory>,
        out: &mut Outbox<NodeOutput>,
    ) {
        let message = push_with(state.clone(), inventory);
        let measure = message.measure();
        if self.fits(measure) {
            return self.send_among(targets, Lane::Gossip, message, measure, out);
        }
        let members = [(self.id().clone(), self.membership.own_record().clone())].into();
        let alone = Document { members, folds: Some(Folds::new()), ..Document::default() };
        let alone = push_with(alone, inventory);
        let measure = alone.measure();
        self.send_among(Arc::clone(&targets), Lane::Gossip, alone, measure, out);
        // It has an inventory, or it would be taken for a push of a small cluster.
        let part = push_with(self.next_part(&state), &Arc::default());
        let measure = part.measure();
        self.send_among(targets, Lane::Gossip, part, measure, out);
    }

    /// What changed in the document in the last rounds.
    fn news(&mut self, is_round: bool) -> Document {
        let now = self.replica.shared();
        let before = self.gossip.past.front().map(Arc::clone);
        if is_round {
            if self.gossip.past.len() >= NEWS_ROUNDS {
                self.gossip.past.pop_front();
            }
            self.gossip.past.push_back(Arc::clone(&now));
        }
        let Some(before) = before else { return of_one(&now, self.id()) };
        if Arc::ptr_eq(&before, &now) { Document::default() } else { changes(&before, &now) }
    }

    /// The cluster is small: everybody gets everything.
    pub(super) fn rest_gossip(&mut self) {
        self.membership.forget_beats();
        if !(self.gossip.past.is_empty() && self.gossip.asked.is_empty()) {
            self.gossip.past.clear();
            self.gossip.asked.clear();
        }
    }

    /// What earlier boots of this node counted, as far as is known here.
    fn earlier_count(&self) -> u64 {
        let current = self.cell_incarnation();
        let earlier = fold::cells(self.replica.get(), self.id());
        earlier
            .filter(|(cell, _)| cell.incarnation != current)
            .fold(0, |sum, (_, count)| sum.saturating_add(*count))
    }

    /// What this node has.
    fn inventory(&mut self) -> Arc<Inventory> {
        if self.gossip.sums.version != Some(self.replica.version()) {
            let earlier = self.earlier_count();
            if earlier != self.gossip.sums.earlier {
                self.gossip.own_counts.clear();
                self.membership.unconfirm_counts();
            }
            let members = count_sums(self.replica.get());
            self.gossip.sums = CountSums { version: Some(self.replica.version()), members, earlier };
        }
        let items = self.membership.items(self.gossip.beat, &self.gossip.sums.members);
        let own = self.membership.own_sum();
        let own_counts = items.iter().find(|item| item.record == own).map_or(0, |item| item.counts);
        if self.gossip.own_counts.len() >= BEATS_KEPT {
            self.gossip.own_counts.pop_front();
        }
        self.gossip.own_counts.push_back((self.gossip.beat, own_counts));
        Arc::new(Inventory { asks: false, items })
    }
}

fn push_with(state: Document, inventory: &Arc<Inventory>) -> Message {
    Message::StatePush { state: Arc::new(state), inventory: Some(Arc::clone(inventory)) }
}

/// What a document says of one node: its record and its counts.
fn of_one(document: &Document, id: &NodeId) -> Document {
    let record = document.members.get(id).map(|record| (id.clone(), record.clone()));
    let mut part = Document { members: record.into_iter().collect(), ..Document::default() };
    add_counts(&mut part, document, |node| node == id);
    part
}

/// Adds the counts of some nodes, with their folds.
fn add_counts(part: &mut Document, whole: &Document, of: impl Fn(&NodeId) -> bool) {
    for (name, cells) in &whole.counters {
        let cells = cells.iter().filter(|(cell, _)| of(&cell.node));
        let mut cells = cells.map(|(cell, value)| (cell.clone(), *value)).peekable();
        if cells.peek().is_some() {
            part.counters.get_or_default(name.clone()).extend(cells);
        }
    }
    add_folds(part, whole);
}

/// The entries of `now` that `before` had not or had otherwise, with the folds of their nodes.
fn changes(before: &Document, now: &Document) -> Document {
    let mut news = Document {
        members: new_entries(&before.members, &now.members).collect(),
        counters: SharedMap::new(),
        folds: Some(new_entries(before.folds(), now.folds()).collect()),
    };
    for (name, cells) in &now.counters {
        let had = before.counters.get(name);
        if had.is_some_and(|had| had.shares(cells)) {
            continue;
        }
        let cells = had.map_or_else(|| cells.clone(), |had| new_entries(had, cells).collect());
        if !cells.is_empty() {
            news.counters.insert(name.clone(), cells);
        }
    }
    add_folds(&mut news, now);
    news
}

/// What `now` has and `before` had not, or had otherwise.
fn new_entries<K: Ord + Clone, V: PartialEq + Clone>(
    before: &SharedMap<K, V>,
    now: &SharedMap<K, V>,
) -> impl Iterator<Item = (K, V)> {
    let mut new = Vec::new();
    if !before.shares(now) {
        replica::compare(before, now, |key, had, has| {
            if had != Some(has) {
                new.push((key.clone(), has.clone()));
            }
        });
    }
    new.into_iter()
}

/// A cell never travels without the fold of its node: a receiver would add a sum to what it is the sum of.
fn add_folds(part: &mut Document, whole: &Document) {
    let owners: BTreeSet<&NodeId> =
        part.counters.values().flat_map(|cells| cells.keys().map(|cell| &cell.node)).collect();
    let folds = owners.into_iter().filter_map(|id| Some((id.clone(), *whole.folds().get(id)?)));
    let folds: Vec<_> = folds.collect();
    part.folds.get_or_insert_default().extend(folds);
}

/// What somebody lacks of our document who has `theirs`, with the news; `None` if it lacks nothing else.
fn lacking(document: &Document, ours: &Inventory, theirs: &Inventory, news: &Document) -> Option<Document> {
    let fresh: BTreeSet<&NodeId> =
        news.counters.values().flat_map(|cells| cells.keys().map(|cell| &cell.node)).collect();
    let mut lacking = news.clone();
    let mut counts: BTreeSet<&NodeId> = BTreeSet::new();
    let (mut is_known, mut next) = (true, 0);
    for ((id, record), our) in document.members.iter().zip(&ours.items) {
        let place = find_from(&theirs.items, next, |item| item.record == our.record);
        next = place.map_or(next, |place| place + 1);
        match place.map(|place| theirs.items[place]) {
            None => {
                is_known = false;
                lacking.members.insert(id.clone(), record.clone());
            }
            // At one beat a member had one count. Of different beats the later one may differ by news, which travels anyway.
            Some(their) if their.counts != our.counts => {
                if their.beat == our.beat || !fresh.contains(id) {
                    counts.insert(id);
                }
            }
            Some(_) => {}
        }
    }
    let rest = is_known
        && ours.items.len() == theirs.items.len()
        && ours.items.last().map(|item| item.counts) != theirs.items.last().map(|item| item.counts);
    if lacking.members.len() == news.members.len() && counts.is_empty() && !rest {
        return None;
    }
    let is_lacking = |id: &NodeId| counts.contains(id) || (rest && !document.members.contains_key(id));
    add_counts(&mut lacking, document, is_lacking);
    Some(lacking)
}
