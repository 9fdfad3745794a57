//! No frame body exceeds the cap, and a document is cut only when it does.

use firedrill_core::io::Event;
use firedrill_core::limits::FRAME_BYTES_MAX;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Compares the bytes that leave with the cap.
#[derive(Debug)]
pub(crate) struct FrameCap;

impl FrameCap {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for FrameCap {
    const RULE: Rule = Rule {
        name: "frame_cap",
        invariant: "no frame body exceeds 65,536 bytes, and a document is split only if it does not fit",
        why: "A receiver closes the connection on a longer frame before it reads it. A sender that does not respect \
         the cap is cut off by everybody and considered dead; one that stops below the cap delays its peers for \
         nothing.",
        source: "src/core/spec/gossip.md, Wire and envelope (a sender holds the same cap)",
        liveness: false,
    };
    const WHEN: When = When::Active;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let (frames, bytes) = (sight.look.frames_sent, sight.look.bytes_sent);
        // The frames of a step carry one message or two of about its size, so their sum tells.
        if bytes > frames.saturating_mul(FRAME_BYTES_MAX as u64) {
            return Err(Broken::new(
                vec![sight.name()],
                format!("{} sent {frames} frames with {bytes} bytes of bodies in one step", sight.name()),
                format!(
                    "a body has at most {FRAME_BYTES_MAX} bytes: receivers close the connection above that"
                ),
            ));
        }
        for event in sight.news() {
            if let Event::Outgrown { body_bytes } = event
                && *body_bytes <= FRAME_BYTES_MAX
            {
                return Err(Broken::new(
                    vec![sight.name()],
                    format!("{} cut its document, whose frame would have {body_bytes} bytes", sight.name()),
                    format!("a body of up to {FRAME_BYTES_MAX} bytes is allowed"),
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::io::Event;

    use crate::oracles::testing::Bench;

    #[test]
    fn a_body_above_the_cap_fires() {
        let mut bench = Bench::new(&["a"]);
        bench.sent = (2, 2 * 65_536);
        bench.wake(0, 10).unwrap();
        bench.sent = (2, 2 * 65_536 + 2);
        assert_eq!(bench.wake(0, 11).unwrap_err().oracle, "frame_cap");
    }

    #[test]
    fn cutting_what_fits_fires() {
        let mut bench = Bench::new(&["a"]);
        bench.events(0, 10, &[Event::Outgrown { body_bytes: 65_537 }]).unwrap();
        let broken = bench.events(0, 11, &[Event::Outgrown { body_bytes: 65_536 }]).unwrap_err();
        assert_eq!(broken.oracle, "frame_cap");
    }
}
