//! What an oracle sees of one step: the node, the world, and what earlier steps showed.

use firedrill_core::io::Event;
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::issuance::spine::Streak;

use super::all_rows::{AllRows, Holdings};
use super::tracker::{Held, HostTracker, Tracker};
use super::world::{Host, World};
pub use crate::truth::look::{Accepted, Changed, Connections, Look, Subject};
use crate::truth::peer::PeerIx;

/// A step in which a node's issuance did something.
#[derive(Clone, Copy)]
pub struct Turn<'a> {
    /// The issuance after the step.
    pub issuance: &'a Issuance,
    /// All rows that any spine ever held.
    pub all_rows: &'a AllRows,
    /// What this node holds of them.
    pub holdings: &'a Holdings,
    pub(crate) events: &'a [Event],
}

impl<'a> Turn<'a> {
    /// The rows of one stream of this node's spine, from one position to another. [`AllRows`] keep the first row that
    /// anybody had under a number; two boots that began with one incarnation may have given it twice, so a node is
    /// judged by its own.
    pub fn rows(&self, place: usize, (from, to): (usize, usize)) -> impl Iterator<Item = Streak> + use<'a> {
        let stream = self.issuance.spine().streams().get(place);
        stream.into_iter().flat_map(move |rows| rows.streaks(from as u64..to as u64))
    }

    /// What the issuance reported, in order.
    pub fn events(&self) -> impl Iterator<Item = &'a IssuanceEvent> + use<'a> {
        self.events.iter().filter_map(
            |event| {
                if let Event::Issuance(event) = event { Some(event) } else { None }
            },
        )
    }
}

/// One step as an oracle sees it: the node, the truth, and what earlier steps showed.
pub struct Sight<'a, S> {
    /// The step.
    pub look: &'a Look<'a, S>,
    /// The truth.
    pub world: &'a World,
    /// What the steps so far showed, including this one.
    pub tracker: &'a Tracker,
    /// What the step changed.
    pub changed: Changed,
}

impl<'a, S: Subject> Sight<'a, S> {
    /// The truth about the host of the step.
    pub fn host(&self) -> &'a Host {
        self.world.host(self.look.host)
    }

    /// What the steps of this host showed.
    pub fn told(&self) -> &'a HostTracker {
        self.tracker.host(self.look.host)
    }

    /// The same as [`Sight::news`], each event with the index of the id it is about.
    pub fn news_by_peer(&self) -> impl Iterator<Item = (&'a Event, Option<PeerIx>)> {
        self.news().iter().zip(self.tracker.subjects().iter().copied())
    }

    /// The step's events, or none if it has no news.
    pub fn news(&self) -> &'a [Event] {
        if self.changed.news { self.look.events } else { &[] }
    }

    /// The records that the step changed: whose, before, after.
    pub fn records(&self) -> &'a [(PeerIx, Option<Held>, Option<Held>)] {
        self.tracker.record_changes()
    }

    /// The node's issuance and the oracles' own record of it, where it did something in this step.
    pub fn turn(&self) -> Option<Turn<'a>> {
        if !self.changed.issuance {
            return None;
        }
        let (look, all_rows) = (self.look, self.tracker.all_rows());
        let issuance = look.node.issuance()?;
        Some(Turn { issuance, all_rows, holdings: all_rows.holdings(look.host), events: look.events })
    }

    /// The name of the host.
    pub fn name(&self) -> String {
        String::from(self.world.name(self.look.host))
    }
}
