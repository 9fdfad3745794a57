//! The record of the traffic, where one is wanted: see [`Traffic`].

use firedrill_machine::{Instant, Source};

use super::{Sim, host_number};
use crate::network::Fate;
use crate::service::{Service, Uses};
use crate::traffic::Passage;

impl<M: Uses<S>, S: Service> Sim<M, S> {
    /// Records frames from now on.
    pub fn record_traffic(&mut self) {
        self.traffic = Some(Box::default());
    }

    /// Ends the recording, and discards it.
    #[doc(hidden)]
    pub fn forget_traffic(&mut self) {
        self.traffic = None;
    }

    /// Takes the recorded frames that ended before a moment.
    pub fn take_traffic(&mut self, before: Instant) -> Vec<Passage> {
        self.traffic.as_mut().map_or_else(Vec::new, |traffic| traffic.take(before))
    }

    /// A message is put on its link.
    pub(crate) fn tap(&mut self, from: u32, to: u32, message: &M::Message, fate: &Fate) {
        if let (Some(traffic), Some(bytes)) = (&mut self.traffic, M::frame_bytes(message)) {
            traffic.sent(self.now, (from, to), (M::frame_kind(message), bytes), *fate);
        }
    }

    /// A message did not reach its process.
    pub(crate) fn tap_swallowed(&mut self, from: Source, to: u32) {
        if let Some(traffic) = &mut self.traffic {
            traffic.swallowed(self.now, from.0, to);
        }
    }

    /// A hold lets a message go.
    pub(crate) fn tap_released(&mut self, from: usize, to: usize, message: &M::Message) {
        if let Some(traffic) = &mut self.traffic
            && M::frame_bytes(message).is_some()
        {
            traffic.released(host_number(from), host_number(to));
        }
    }
}
