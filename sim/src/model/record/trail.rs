//! Every input of a run, short enough to keep them all.

use firedrill_world::{HostIx, Instant, Trigger};

use crate::model::outcome::Happening;
use crate::model::scenario::DrillSpec;
use crate::model::text::say::counted;

/// How many inputs of a run are kept to be compared.
const MARKS_MAX: usize = 1 << 20;

/// One input of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark {
    pub(crate) at: Instant,
    pub(crate) host: usize,
    pub(crate) trigger: Trigger,
    pub(crate) frames: u64,
    /// The fingerprint of the run so far.
    pub(crate) digest: u64,
}

impl Mark {
    /// An event of another engine, with the fingerprint of the run up to it.
    #[doc(hidden)]
    pub const fn new(at: Instant, host: HostIx, digest: u64) -> Self {
        Self { at, host: host.0, trigger: Trigger::Deliver, frames: 0, digest }
    }

    /// What it was, as the input with this number.
    pub(crate) fn happening(&self, event: usize, hosts: &[String]) -> Happening {
        let node = hosts.get(self.host).map_or("?", String::as_str);
        let frames = usize::try_from(self.frames).ok().filter(|frames| *frames > 0);
        let sends =
            frames.map_or_else(String::new, |frames| format!(", which sends {}", counted(frames, "message")));
        Happening {
            event,
            at_us: self.at.as_micros(),
            node: node.to_owned(),
            text: happens(self.trigger, node) + &sends,
        }
    }

    /// Its moment and what it was, if it is of a kind that no story shows: a timer, or the answer of a disk.
    pub(crate) fn untold(&self, scenario: &DrillSpec) -> Option<(Instant, String)> {
        let is_untold = matches!(self.trigger, Trigger::Wake | Trigger::Persisted(_));
        is_untold.then(|| (self.at, happens(self.trigger, scenario.name_of(HostIx(self.host)))))
    }
}

/// The inputs of a run, where they are kept.
#[derive(Debug, Default)]
pub(crate) struct Trail(Option<Vec<Mark>>);

impl Trail {
    pub(crate) fn new(kept: bool) -> Self {
        Self(kept.then(Vec::new))
    }

    /// Keeps an input. Off, it costs a comparison.
    pub(crate) fn add(&mut self, mark: impl FnOnce() -> Mark) {
        if let Some(marks) = self.0.as_mut().filter(|marks| marks.len() < MARKS_MAX) {
            marks.push(mark());
        }
    }

    pub(crate) fn into_marks(self) -> Vec<Mark> {
        self.0.unwrap_or_default()
    }
}

/// What an input is to a node.
pub(crate) fn happens(trigger: Trigger, name: &str) -> String {
    match trigger {
        Trigger::Boot => format!("{name} boots"),
        Trigger::Wake => format!("{name} is woken by a timer"),
        Trigger::Deliver => format!("a message reaches {name}"),
        Trigger::Request(_) => format!("a client asks {name}"),
        Trigger::Stop => format!("{name} is asked to stop"),
        Trigger::Persisted(_) => format!("the disk answers {name}"),
        Trigger::Answered(_) => format!("a service answers {name}"),
    }
}

/// What the input with this number was.
pub(crate) fn happening(
    marks: &[Mark],
    labels: &[String],
    event: usize,
    hosts: &[String],
) -> Option<Happening> {
    let happening = marks.get(event)?.happening(event, hosts);
    Some(Happening { text: labels.get(event).cloned().unwrap_or(happening.text), ..happening })
}
