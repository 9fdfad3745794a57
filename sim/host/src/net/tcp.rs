//! One end of a stream: what TCP promises to programs, over a network that loses, repeats and reorders.
//!
//! As Linux does it: segments are acknowledged late or with the next data, lost ones are sent again after 200 ms and then ever
//! later, and a peer that says nothing for a quarter of an hour ends the stream. Absent: congestion control and Nagle's algorithm.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use firedrill_world::{Duration, Instant};
use rustix::io::Errno;

use super::packet::{Flag, Segment};
use crate::kernel::earliest;

/// Bytes that each end keeps for its program, and for the network.
pub(crate) const BUFFER: usize = 256 * 1024;
const SEGMENT: usize = 16 * 1024;
/// How long an acknowledgement waits for data to go with.
const ACK_AFTER: Duration = Duration::from_millis(40);
const RESEND_AFTER: Duration = Duration::from_millis(200);
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(1);
const RESEND_AFTER_MAX: Duration = Duration::from_secs(120);
/// How often something is sent again before the stream has failed.
const TRIES: u32 = 15;
const TRIES_TO_OPEN: u32 = 6;
/// How long a closed stream waits for the end of its peer's: `tcp_fin_timeout`.
const FIN_TIMEOUT: Duration = Duration::from_secs(60);

/// What the options of a socket set.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tuning {
    pub(crate) send_buffer: usize,
    pub(crate) receive_buffer: usize,
    pub(crate) keep_alive: Option<KeepAlive>,
    /// `TCP_USER_TIMEOUT`
    pub(crate) user_timeout: Option<Duration>,
    /// `TCP_SYNCNT`
    pub(crate) tries_to_open: u32,
}

impl Default for Tuning {
    fn default() -> Self {
        Self {
            send_buffer: BUFFER,
            receive_buffer: BUFFER,
            keep_alive: None,
            user_timeout: None,
            tries_to_open: TRIES_TO_OPEN,
        }
    }
}

/// How a stream finds out that a silent peer is gone, if its program wants to know.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeepAlive {
    /// How long it may be silent.
    pub(crate) idle: Duration,
    /// How long it has for an answer to each question, and how many it gets.
    pub(crate) every: Duration,
    pub(crate) tries: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// We asked, and wait for the answer.
    Asked,
    /// We were asked, and wait to hear that our answer arrived.
    Answered,
    Open,
    /// With the reason, until the program has heard it.
    Failed(Option<Errno>),
}

/// One end of a stream.
#[derive(Debug)]
pub(crate) struct Stream {
    id: u32,
    state: State,
    /// Whether it was ever open.
    has_opened: bool,
    /// No program has it any more.
    is_closed: bool,
    /// Its program wants to read no more.
    pub(crate) is_read_shut: bool,
    tuning: Tuning,
    /// Since when something has waited for its acknowledgement.
    waits_since: Instant,
    /// What is not acknowledged, from `acknowledged` on.
    outgoing: VecDeque<u8>,
    acknowledged: u64,
    /// Up to where it was sent.
    sent: u64,
    /// The program writes no more; the peer was told so; it knows.
    is_shut: bool,
    end_sent: bool,
    end_acknowledged: bool,
    /// Whether it was shut before the peer's FIN arrived.
    is_active_close: bool,
    may_send: u64,
    /// Acknowledgements in a row that said nothing new.
    repeated: u32,
    /// What is sent again until everything before this is acknowledged.
    recovers: u64,
    /// What has arrived in order and nobody has read.
    incoming: VecDeque<u8>,
    arrived: u64,
    early: BTreeMap<u64, Arc<[u8]>>,
    /// Where the peer's stream ends.
    last: Option<u64>,
    /// The end of what we said that we would take.
    told: u64,
    owes: Option<Instant>,
    resends: Option<Instant>,
    tries: u32,
    /// When the peer was last heard, when to ask it whether it is there, and how often it was asked.
    heard: Instant,
    asks: Option<Instant>,
    asked: u32,
}

impl Stream {
    /// Asks for a stream.
    pub(crate) fn connect(now: Instant, id: u32, tuning: Tuning, out: &mut Vec<Segment>) -> Self {
        let mut stream = Self::new(now, id, tuning, State::Asked);
        stream.resends = Some(now.after(ASK_AGAIN_AFTER));
        out.push(stream.opening());
        stream
    }

    /// Answers somebody who asks for one.
    pub(crate) fn accept(now: Instant, asked: &Segment, tuning: Tuning, out: &mut Vec<Segment>) -> Self {
        let mut stream = Self::new(now, asked.stream, tuning, State::Answered);
        stream.may_send = asked.takes;
        stream.resends = Some(now.after(ASK_AGAIN_AFTER));
        out.push(stream.opening());
        stream
    }

    fn new(now: Instant, id: u32, tuning: Tuning, state: State) -> Self {
        Self {
            id,
            state,
            has_opened: false,
            is_closed: false,
            is_read_shut: false,
            tuning,
            waits_since: now,
            outgoing: VecDeque::new(),
            acknowledged: 0,
            sent: 0,
            is_shut: false,
            end_sent: false,
            end_acknowledged: false,
            is_active_close: false,
            may_send: 0,
            repeated: 0,
            recovers: 0,
            incoming: VecDeque::new(),
            arrived: 0,
            early: BTreeMap::new(),
            last: None,
            told: 0,
            owes: None,
            resends: None,
            tries: 0,
            heard: now,
            asks: tuning.keep_alive.map(|wanted| now.after(wanted.idle)),
            asked: 0,
        }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.state == State::Open
    }

    /// Whether only the last packet of the handshake is missing. The peer may have sent its request already.
    pub(crate) fn is_syn_received(&self) -> bool {
        self.state == State::Answered
    }

    pub(crate) const fn id(&self) -> u32 {
        self.id
    }

    /// Whether no program has it any more.
    pub(crate) const fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// `TCP_KEEPIDLE`, if keepalive is on.
    pub(crate) fn keepalive_idle(&self) -> Option<Duration> {
        self.tuning.keep_alive.map(|keep_alive| keep_alive.idle)
    }

    pub(crate) const fn has_opened(&self) -> bool {
        self.has_opened
    }

    /// Why it failed, until that is taken.
    pub(crate) const fn error(&self) -> Option<Errno> {
        if let State::Failed(why) = self.state { why } else { None }
    }

    pub(crate) const fn take_error(&mut self) -> Option<Errno> {
        if let State::Failed(why) = &mut self.state { why.take() } else { None }
    }

    /// Bytes that the peer has not acknowledged.
    pub(crate) fn unacknowledged(&self) -> usize {
        self.outgoing.len()
    }

    /// Whether the peer has everything that was written, and the end.
    pub(crate) const fn is_delivered(&self) -> bool {
        self.has_failed() || self.end_acknowledged
    }

    pub(crate) const fn has_failed(&self) -> bool {
        matches!(self.state, State::Failed(_))
    }

    /// Nothing is left to read, and nothing more will arrive.
    #[cfg(test)]
    fn is_at_end(&self) -> bool {
        self.has_failed() || self.incoming.is_empty() && self.last == Some(self.arrived)
    }

    /// The peer writes no more.
    pub(crate) fn has_ended(&self) -> bool {
        self.has_failed() || self.last.is_some_and(|last| self.arrived >= last)
    }

    #[cfg(test)]
    fn is_readable(&self) -> bool {
        !self.incoming.is_empty() || self.has_ended()
    }

    pub(crate) fn awaits_data(&self) -> bool {
        self.incoming.is_empty() && !self.has_ended() && !self.is_read_shut
    }

    pub(crate) fn is_writable(&self) -> bool {
        self.has_failed() || self.is_open() && self.outgoing.len() < self.tuning.send_buffer
    }

    pub(crate) fn unread(&self) -> usize {
        self.incoming.len()
    }

    /// How many bytes have arrived in order.
    pub(super) const fn arrived(&self) -> u64 {
        self.arrived
    }

    /// The bytes from this position on. The program must not have read them yet.
    pub(super) fn arrived_since(&self, position: u64) -> [&[u8]; 2] {
        let read = self.arrived - self.incoming.len() as u64;
        let skipped = position.saturating_sub(read) as usize;

        let (front, back) = self.incoming.as_slices();
        [&front[skipped.min(front.len())..], &back[skipped.saturating_sub(front.len())..]]
    }

    pub(crate) const fn is_shut(&self) -> bool {
        self.is_shut
    }

    /// Both sides have said everything and know it.
    pub(crate) fn is_over(&self) -> bool {
        self.has_failed() || self.end_acknowledged && self.has_ended()
    }

    /// The end that closes first goes through TIME_WAIT, unless the connection is reset.
    pub(super) const fn needs_time_wait(&self) -> bool {
        self.is_active_close && !self.has_failed()
    }

    /// Whether a segment continues what has arrived.
    pub(super) const fn expects(&self, segment: &Segment) -> bool {
        segment.stream == self.id && segment.at == self.arrived
    }

    pub(crate) fn tune(&mut self, now: Instant, tuning: Tuning) {
        self.asks = tuning.keep_alive.map(|wanted| now.max(self.heard.after(wanted.idle)));
        self.tuning = tuning;
    }

    /// Asks a peer that has been silent for too long whether it is there.
    fn ask_peer(&mut self, now: Instant, out: &mut Vec<Segment>) {
        let Some(KeepAlive { idle, every, tries }) = self.tuning.keep_alive else { return };
        if self.heard.after(idle) > now {
            self.asks = Some(self.heard.after(idle));
        } else if self.is_under_way() {
            // What is sent again and again finds out too.
            self.asks = Some(now.after(every));
        } else if self
            .tuning
            .user_timeout
            .map_or(self.asked >= tries, |most| self.asked > 0 && now.since(self.heard) >= most)
        {
            self.state = State::Failed(Some(Errno::TIMEDOUT));
        } else {
            self.asked += 1;
            self.asks = Some(now.after(every));
            self.probe(out);
        }
    }

    fn probe(&mut self, out: &mut Vec<Segment>) {
        out.push(Segment { flag: Flag::Probe, ..self.segment(self.sent, 0, false) });
    }

    /// Takes what the program writes, as far as there is room.
    pub(crate) fn write(
        &mut self,
        now: Instant,
        data: &[u8],
        out: &mut Vec<Segment>,
    ) -> Result<usize, Errno> {
        match self.state {
            State::Failed(_) => return Err(self.take_error().unwrap_or(Errno::PIPE)),
            _ if self.is_shut => return Err(Errno::PIPE),
            State::Asked | State::Answered => return Err(Errno::AGAIN),
            State::Open => {}
        }
        let taken = data.len().min(self.tuning.send_buffer.saturating_sub(self.outgoing.len()));
        if taken == 0 && !data.is_empty() {
            return Err(Errno::AGAIN);
        }
        if self.outgoing.is_empty() {
            self.waits_since = now;
        }
        self.outgoing.extend(&data[..taken]);
        self.send(now, out);
        Ok(taken)
    }

    /// Gives the program what has arrived; nothing at the end of the stream.
    pub(crate) fn read(
        &mut self,
        into: &mut [u8],
        peek: bool,
        out: &mut Vec<Segment>,
    ) -> Result<usize, Errno> {
        if self.incoming.is_empty() && !into.is_empty() {
            if self.last == Some(self.arrived) {
                return Ok(0);
            }
            return match (self.take_error(), self.has_ended()) {
                (Some(why), _) => Err(why),
                (None, true) => Ok(0),
                (None, false) => Err(Errno::AGAIN),
            };
        }
        let count = into.len().min(self.incoming.len());
        let (front, back) = self.incoming.as_slices();
        let first = count.min(front.len());
        into[..first].copy_from_slice(&front[..first]);
        into[first..count].copy_from_slice(&back[..count - first]);
        if !peek {
            self.incoming.drain(..count);
            // Whoever was told to stop has to hear that it can go on.
            if self.told < self.arrived + SEGMENT as u64
                && self.takes() >= self.told + self.tuning.receive_buffer as u64 / 2
                && self.is_open()
            {
                self.say(out);
            }
        }
        Ok(count)
    }

    /// The program writes no more.
    pub(crate) fn shut_down(&mut self, now: Instant, out: &mut Vec<Segment>) {
        if !self.is_shut && !self.has_failed() {
            self.is_shut = true;
            self.is_active_close = !self.has_ended();
            self.send(now, out);
        }
    }

    /// The program is gone. What it did not read was in vain, and the peer is told.
    pub(crate) fn close(&mut self, now: Instant, out: &mut Vec<Segment>) {
        (self.is_closed, self.heard) = (true, now);
        if self.incoming.is_empty() && self.is_open() {
            self.shut_down(now, out);
        } else {
            self.abort(out);
        }
    }

    /// Ends it at once, with a reset.
    pub(crate) fn abort(&mut self, out: &mut Vec<Segment>) {
        if !self.is_over() {
            out.push(Segment::reset(self.id));
        }
        self.state = State::Failed(None);
    }

    fn on_reset(&mut self) {
        self.state = State::Failed(match (self.state, self.has_ended(), self.is_shut) {
            (State::Asked, ..) => Some(Errno::CONNREFUSED),
            // Both have said everything, and the peer has forgotten the stream.
            (_, true, true) if self.outgoing.is_empty() => None,
            (_, true, false) => Some(Errno::PIPE),
            _ => Some(Errno::CONNRESET),
        });
    }

    /// Takes what the peer says.
    pub(crate) fn receive(&mut self, now: Instant, segment: &Segment, out: &mut Vec<Segment>) {
        let has_news = !segment.data.is_empty() && segment.at + segment.data.len() as u64 > self.arrived;
        let is_unwanted = has_news && (self.is_closed || self.is_shut && self.is_read_shut);
        match (segment.flag, self.state) {
            (_, State::Failed(_)) => return,
            (Flag::Reset, _) => return self.on_reset(),
            _ if is_unwanted => {
                self.abort(out);
                return self.state = State::Failed(Some(Errno::CONNRESET));
            }
            (Flag::Open, State::Asked) if segment.has.is_some() => self.open(),
            (Flag::Open, State::Answered) => return out.push(self.opening()),
            (Flag::Open, State::Open) => return self.say(out),
            (_, State::Asked) => return,
            (_, State::Answered) => self.open(),
            (_, State::Open) => {}
        }
        (self.tries, self.heard, self.asked) = (0, now, 0);
        self.may_send = self.may_send.max(segment.takes);
        if let Some(has) = segment.has {
            self.acknowledge(now, has, segment, out);
        }
        let is_new = self.take(segment);
        if segment.flag != Flag::None
            || segment.ends
            || is_new.is_some_and(|in_order| !in_order || self.owes.is_some())
        {
            self.say(out);
        } else if is_new.is_some() {
            self.owes = Some(now.after(ACK_AFTER));
        }
        self.send(now, out);
    }

    /// When [`Stream::tick`] has something to do.
    pub(crate) fn due(&self) -> Option<Instant> {
        earliest([self.owes, self.resends, self.asks.filter(|_| self.is_open()), self.gives_up()])
            .filter(|_| !self.has_failed())
    }

    /// When it stops waiting for its peer, however often it has tried.
    fn gives_up(&self) -> Option<Instant> {
        if self.is_closed && self.end_acknowledged {
            return Some(self.heard.after(FIN_TIMEOUT));
        }
        let waits = !self.outgoing.is_empty() || self.state == State::Asked;
        self.tuning.user_timeout.filter(|_| waits).map(|most| self.waits_since.after(most))
    }

    /// Does what is due.
    pub(crate) fn tick(&mut self, now: Instant, out: &mut Vec<Segment>) {
        if !self.has_failed() && self.gives_up().is_some_and(|due| due <= now) {
            self.state = State::Failed(Some(Errno::TIMEDOUT));
            return;
        }
        if self.owes.is_some_and(|due| due <= now) {
            self.say(out);
        }
        if self.is_open() && self.asks.is_some_and(|due| due <= now) {
            self.ask_peer(now, out);
        }
        if self.resends.is_none_or(|due| due > now) || self.has_failed() {
            return;
        }
        self.tries += 1;
        let (first, most) =
            if self.is_open() { (RESEND_AFTER, TRIES) } else { (ASK_AGAIN_AFTER, self.tuning.tries_to_open) };
        if self.tries > most {
            self.state = State::Failed(Some(Errno::TIMEDOUT));
            return;
        }
        match self.state {
            State::Open if self.is_under_way() => self.resend(out),
            State::Open => self.probe(out),
            State::Asked | State::Answered => out.push(self.opening()),
            State::Failed(_) => {}
        }
        self.resends = Some(now.after((first * 2_u32.pow(self.tries.min(TRIES))).min(RESEND_AFTER_MAX)));
    }

    fn open(&mut self) {
        (self.state, self.has_opened, self.resends, self.tries) = (State::Open, true, None, 0);
    }

    fn opening(&mut self) -> Segment {
        self.told = self.takes();
        let has = (self.state == State::Answered).then_some(0);
        Segment {
            stream: self.id,
            at: 0,
            data: Arc::default(),
            ends: false,
            has,
            takes: self.told,
            flag: Flag::Open,
        }
    }

    /// The place behind everything that the program wrote.
    fn end(&self) -> u64 {
        self.acknowledged + self.outgoing.len() as u64
    }

    /// Whether something was sent that the peer has not acknowledged.
    const fn is_under_way(&self) -> bool {
        self.sent > self.acknowledged || self.end_sent && !self.end_acknowledged
    }

    /// The place up to which there is room.
    fn takes(&self) -> u64 {
        self.told.max(self.arrived + self.tuning.receive_buffer.saturating_sub(self.incoming.len()) as u64)
    }

    fn acknowledge(&mut self, now: Instant, has: u64, segment: &Segment, out: &mut Vec<Segment>) {
        let (data, ends) = (has.min(self.sent), has > self.end() && self.end_sent);
        if data > self.acknowledged || ends && !self.end_acknowledged {
            let bytes = usize::try_from(data - self.acknowledged).unwrap_or(usize::MAX);
            self.outgoing.drain(..bytes);
            (self.acknowledged, self.end_acknowledged, self.repeated) = (data, ends, 0);
            self.waits_since = now;
            self.resends = self.is_under_way().then(|| now.after(RESEND_AFTER));
            if data < self.recovers {
                self.resend(out);
            }
        } else if self.is_under_way() && segment.data.is_empty() && !segment.ends {
            self.repeated += 1;
            if self.repeated == 3 {
                self.recovers = self.sent;
                self.resend(out);
            }
        }
    }

    /// Takes data. Whether it was the next; nothing when there is none.
    fn take(&mut self, segment: &Segment) -> Option<bool> {
        let end = segment.at + segment.data.len() as u64;
        if segment.ends {
            self.last = Some(end);
        }
        if segment.data.is_empty() && !segment.ends {
            return None;
        }
        let is_next = segment.at == self.arrived;
        if is_next && end <= self.takes() {
            self.incoming.extend(&segment.data[..]);
            self.arrived = end;
        } else if end > self.arrived && end <= self.takes() {
            self.early.insert(segment.at, Arc::clone(&segment.data));
        }
        while let Some(first) = self.early.first_entry().filter(|first| *first.key() <= self.arrived) {
            let (at, data) = first.remove_entry();
            let known = usize::try_from(self.arrived - at).unwrap_or(usize::MAX).min(data.len());
            self.incoming.extend(&data[known..]);
            self.arrived += (data.len() - known) as u64;
        }
        Some(is_next && self.early.is_empty())
    }

    /// Sends what is new and may be sent.
    fn send(&mut self, now: Instant, out: &mut Vec<Segment>) {
        if !self.is_open() {
            return;
        }
        loop {
            let length = self.end().min(self.may_send).saturating_sub(self.sent).min(SEGMENT as u64);
            let ends = self.is_shut && !self.end_sent && self.sent + length == self.end();
            if length == 0 && !ends {
                break;
            }
            let segment = self.segment(self.sent, length, ends);
            self.sent += length;
            self.end_sent |= ends;
            out.push(segment);
        }
        if self.resends.is_none() && (self.is_under_way() || self.sent < self.end()) {
            self.resends = Some(now.after(RESEND_AFTER));
        }
    }

    /// Sends again what the peer lacks first.
    fn resend(&mut self, out: &mut Vec<Segment>) {
        let length = (self.sent - self.acknowledged).min(SEGMENT as u64);
        let ends = self.end_sent && self.acknowledged + length == self.end();
        let segment = self.segment(self.acknowledged, length, ends);
        out.push(segment);
    }

    /// Says what has arrived.
    pub(super) fn say(&mut self, out: &mut Vec<Segment>) {
        let segment = self.segment(self.sent, 0, false);
        out.push(segment);
    }

    /// A part of what the program wrote, with all that the peer has to know.
    fn segment(&mut self, at: u64, length: u64, ends: bool) -> Segment {
        let place = |at: u64| usize::try_from(at - self.acknowledged).unwrap_or(usize::MAX);
        let (front, back) = self.outgoing.as_slices();
        let (from, to, middle) = (place(at), place(at + length), front.len());
        let front = &front[from.min(middle)..to.min(middle)];
        let back = &back[from.max(middle) - middle..to.max(middle) - middle];
        let data = if back.is_empty() { front.into() } else { [front, back].concat().into() };
        let has = self.arrived + u64::from(self.last == Some(self.arrived));
        (self.told, self.owes) = (self.takes(), None);
        Segment { stream: self.id, at, data, ends, has: Some(has), takes: self.told, flag: Flag::None }
    }
}

#[cfg(test)]
mod tests;
