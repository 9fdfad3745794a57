//! The faults that act on whole messages, and the record of the traffic.
//!
//! TCP neither duplicates nor reorders, and knows no kinds of message. So that a scenario means the same on both engines, such faults
//! strike between the receiving driver and its machine.

use std::collections::VecDeque;

use firedrill_world::{
    Duration, FaultId, FaultLog, HostIx, Instant, LinkSpec, Machine, Passage, Rng, Seed, Sieve, Stats, Way,
    micros,
};

/// How much later than the longest latency a reordered message may arrive, as a multiple of it. The event engine has the same.
const REORDER_LATENCIES_MAX: u64 = 10;

pub(crate) struct Messages<M: Machine> {
    /// By sender, and then by receiver.
    links: Vec<Vec<Link<M>>>,
    /// For each host, what its driver has received and its machine has not, by the time at which it is due.
    inboxes: Vec<VecDeque<Parcel<M>>>,
    sent: u64,
    pub(crate) stats: Stats,
    /// `None` unless the traffic is recorded.
    pub(crate) passages: Option<Vec<Passage>>,
    seed: Seed,
}

struct Link<M: Machine> {
    spec: LinkSpec,
    /// The fault that has set `spec`.
    fault: Option<FaultId>,
    /// Made at first use.
    rng: Option<Rng>,
    /// What the sending driver was given and the receiving one has not delivered, by number.
    in_flight: VecDeque<(u64, Passage)>,
    filters: Vec<Filter>,
    held: Vec<Parcel<M>>,
}

/// A cut or a hold.
#[derive(Clone, Copy)]
pub(crate) struct Filter {
    pub(crate) how: Sieve,
    /// `None` applies to all messages.
    pub(crate) kind: Option<&'static str>,
    pub(crate) fault: FaultId,
}

struct Parcel<M: Machine> {
    message: M::Message,
    /// `passage.ended` is the time at which the message is due.
    passage: Passage,
}

/// What a link does to one message.
#[derive(Default)]
struct LinkFaults {
    is_lost: bool,
    is_duplicated: bool,
    /// `None` unless the message is reordered.
    delay: Option<Duration>,
}

impl<M: Machine> Messages<M> {
    pub(crate) fn new(hosts: usize, net: &LinkSpec, seed: Seed) -> Self {
        let link = |_| Link {
            spec: *net,
            fault: None,
            rng: None,
            in_flight: VecDeque::new(),
            filters: Vec::new(),
            held: Vec::new(),
        };
        Self {
            links: (0..hosts).map(|_| (0..hosts).map(link).collect()).collect(),
            inboxes: (0..hosts).map(|_| VecDeque::new()).collect(),
            sent: 0,
            stats: Stats::default(),
            passages: None,
            seed,
        }
    }

    fn link(&mut self, (from, to): Way) -> &mut Link<M> {
        &mut self.links[from.0][to.0]
    }

    /// The number of the next message that a machine sends.
    pub(crate) const fn next_number(&mut self) -> u64 {
        self.sent += 1;
        self.sent
    }

    pub(crate) fn note_sent(&mut self, now: Instant, (from, to): Way, number: u64, message: &M::Message) {
        let bytes = M::frame_bytes(message).unwrap_or(0);
        self.stats.bytes_sent += bytes as u64;

        let kind = M::frame_kind(message);
        let passage = Passage {
            from,
            to,
            kind,
            bytes,
            sent: now,
            ended: now,
            lost: false,
            held: false,
            copy: false,
            corrupted: false,
        };
        self.link((from, to)).in_flight.push_back((number, passage));
    }

    /// Applies the faults of its link to a message that the driver has delivered. If it is delayed, returns the time at which it is due.
    pub(crate) fn receive(
        &mut self,
        now: Instant,
        way: Way,
        number: u64,
        message: M::Message,
        faults: &mut FaultLog,
    ) -> Option<Instant> {
        let passage = Passage { ended: now, ..self.take_in_flight(way, number) };

        let LinkFaults { is_lost, is_duplicated, delay } = self.draw_faults(way, &message, faults);
        if is_lost {
            self.lose(passage);
            return None;
        }

        let copy = is_duplicated
            .then(|| Parcel { message: message.clone(), passage: Passage { copy: true, ..passage } });
        let due = delay.map(|delay| now.after(delay));

        self.filter(Parcel { message, passage: Passage { ended: due.unwrap_or(now), ..passage } }, faults);
        if let Some(copy) = copy {
            self.filter(copy, faults);
        }
        due
    }

    fn draw_faults(&mut self, (from, to): Way, message: &M::Message, faults: &mut FaultLog) -> LinkFaults {
        let Link { spec, fault, rng, .. } = &mut self.links[from.0][to.0];
        let is_reliable = spec.loss_ppm == 0 && spec.duplicate_ppm == 0 && spec.reorder_ppm == 0;
        if is_reliable || M::frame_bytes(message).is_none() {
            return LinkFaults::default();
        }

        let rng = rng.get_or_insert_with(|| {
            self.seed.fork_index("from", from.0 as u64).fork_index("to", to.0 as u64).rng()
        });
        let is_lost = rng.chance_ppm(spec.loss_ppm);
        let is_duplicated = rng.chance_ppm(spec.duplicate_ppm);
        let is_reordered = rng.chance_ppm(spec.reorder_ppm);
        let delay_us = rng.between(0, micros(spec.latency_max).saturating_mul(REORDER_LATENCIES_MAX));

        if let Some(fault) = *fault
            && (is_lost || is_duplicated || is_reordered)
        {
            faults.mark(fault);
        }
        let delay = if is_reordered { Some(Duration::from_micros(delay_us)) } else { None };
        LinkFaults { is_lost, is_duplicated, delay }
    }

    /// The driver delivers messages in order and at most once, so any earlier message that is still in flight has been lost.
    fn take_in_flight(&mut self, way: Way, number: u64) -> Passage {
        while let Some((earliest, passage)) =
            self.link(way).in_flight.pop_front_if(|(earliest, _)| *earliest <= number)
        {
            if earliest == number {
                return passage;
            }
            self.lose(passage);
        }
        panic!(
            "firedrill-driver has delivered a message twice, out of order or to the wrong host; please report this"
        )
    }

    /// Holds a message, drops it, or puts it into the inbox of its receiver.
    fn filter(&mut self, parcel: Parcel<M>, faults: &mut FaultLog) {
        let Passage { from, to, kind, ended, .. } = parcel.passage;
        let link = self.link((from, to));

        let mut matches = |how| {
            let mut has_matched = false;
            for filter in &link.filters {
                if filter.how == how && filter.kind.is_none_or(|only| only == kind) {
                    faults.mark(filter.fault);
                    has_matched = true;
                }
            }
            has_matched
        };

        if matches(Sieve::Hold) {
            link.held.push(parcel);
        } else if matches(Sieve::Cut) {
            self.lose(parcel.passage);
        } else {
            let inbox = &mut self.inboxes[to.0];
            inbox.insert(inbox.partition_point(|other| other.passage.ended <= ended), parcel);
        }
    }

    /// When the last reordered message is due.
    pub(crate) fn delayed_until(&self) -> Instant {
        let last_parcels = self.inboxes.iter().filter_map(VecDeque::back);
        last_parcels.map(|parcel| parcel.passage.ended).fold(Instant::ZERO, Instant::max)
    }

    pub(crate) fn has_due(&self, now: Instant, host: HostIx) -> bool {
        self.inboxes[host.0].front().is_some_and(|parcel| parcel.passage.ended <= now)
    }

    /// The next message for a machine, with its sender.
    pub(crate) fn pop_due(&mut self, now: Instant, host: HostIx) -> Option<(HostIx, M::Message)> {
        let Parcel { message, passage } =
            self.inboxes[host.0].pop_front_if(|parcel| parcel.passage.ended <= now)?;
        self.stats.frames_delivered += 1;
        self.record(Passage { ended: now, ..passage });
        Some((passage.from, message))
    }

    /// Drops the messages for a host whose machine is gone.
    pub(crate) fn empty_inbox(&mut self, host: HostIx) {
        for parcel in std::mem::take(&mut self.inboxes[host.0]) {
            self.lose(parcel.passage);
        }
    }

    pub(crate) fn set_spec(&mut self, way: Way, spec: &LinkSpec, fault: FaultId) {
        let link = self.link(way);
        link.spec = *spec;
        link.fault = Some(fault);
    }

    pub(crate) fn add_filter(&mut self, way: Way, filter: Filter) {
        self.link(way).filters.push(filter);
    }

    /// Removes a filter, and releases the messages that no other filter holds. Returns whether there was such a filter.
    pub(crate) fn remove_filter(
        &mut self,
        now: Instant,
        way: Way,
        like: Filter,
        faults: &mut FaultLog,
    ) -> bool {
        let link = self.link(way);
        let removed =
            link.filters.extract_if(.., |filter| (filter.how, filter.kind) == (like.how, like.kind)).count();

        for Parcel { message, passage } in std::mem::take(&mut link.held) {
            self.filter(Parcel { message, passage: Passage { ended: now, held: true, ..passage } }, faults);
        }
        removed > 0
    }

    /// Takes the record of the traffic. At the end of a run, what has not arrived counts as lost.
    pub(crate) fn take_passages(&mut self, before: Instant) -> Vec<Passage> {
        let Some(passages) = &mut self.passages else { return Vec::new() };

        if before == Instant::FAR_FUTURE {
            for link in self.links.iter().flatten() {
                passages.extend(link.in_flight.iter().map(|(_, passage)| Passage { lost: true, ..*passage }));
                passages.extend(link.held.iter().map(|parcel| Passage {
                    lost: true,
                    held: true,
                    ..parcel.passage
                }));
            }
        }

        passages.sort_by_key(|passage| passage.ended);
        passages.drain(..passages.partition_point(|passage| passage.ended < before)).collect()
    }

    fn lose(&mut self, passage: Passage) {
        self.stats.frames_lost += 1;
        self.record(Passage { lost: true, ..passage });
    }

    fn record(&mut self, passage: Passage) {
        if let Some(passages) = &mut self.passages {
            passages.push(passage);
        }
    }
}
