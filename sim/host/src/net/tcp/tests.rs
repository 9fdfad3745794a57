//! Two ends of a stream, over networks of any quality.

use firedrill_world::Seed;
use proptest::prelude::*;

use super::*;

const fn ms(ms: u64) -> Instant {
    Instant::from_micros(ms * 1000)
}

/// What is under way, by when it arrives, with whom it is for.
struct Network {
    rng: firedrill_world::Rng,
    loss: u32,
    sent: u64,
    /// Segments of each end that were lost in a row.
    lost: [u32; 2],
    under_way: BTreeMap<(u64, u64), (usize, Segment)>,
}

impl Network {
    fn launch(&mut self, now: u64, from: usize, segments: &mut Vec<Segment>) {
        for segment in segments.drain(..) {
            self.sent += 1;
            // After a longer series of losses, a stream is right to give up.
            if self.rng.chance_ppm(self.loss * 10_000) && self.lost[from] < 4 {
                self.lost[from] += 1;
            } else {
                self.lost[from] = 0;
                let arrives = (now + self.rng.between(1, 9), self.sent);
                self.under_way.insert(arrives, (1 - from, segment));
            }
        }
    }
}

/// Sends `bytes` one way over a network that loses so many segments of a hundred, and delays the others. What arrived, and when the
/// last of it did; both ends have to learn that it is over.
fn carry(seed: u64, bytes: &[u8], loss: u32, chunk: usize) -> (Vec<u8>, u64) {
    let mut network =
        Network { rng: Seed::from_u64(seed).rng(), loss, sent: 0, lost: [0; 2], under_way: BTreeMap::new() };
    let mut segments = Vec::new();
    let mut ends = [Some(Stream::connect(ms(0), 1, Tuning::default(), &mut segments)), None];
    network.launch(0, 0, &mut segments);
    let (mut got, mut written, mut done_at) = (Vec::new(), 0, 0);
    for now in 0..2_000_000 {
        if let Some(end) = &mut ends[0] {
            end.tick(ms(now), &mut segments);
            while end.is_open() && written < bytes.len() {
                let next = &bytes[written..bytes.len().min(written + chunk)];
                let Ok(taken) = end.write(ms(now), next, &mut segments) else { break };
                written += taken;
            }
            if end.is_open() && written == bytes.len() {
                end.shut_down(ms(now), &mut segments);
            }
            network.launch(now, 0, &mut segments);
        }
        if let Some(end) = &mut ends[1] {
            end.tick(ms(now), &mut segments);
            let mut room = [0; 5_000];
            while end.is_readable() && !end.is_at_end() {
                let count = end.read(&mut room, false, &mut segments).expect("it is readable");
                got.extend(&room[..count]);
                done_at = now;
            }
            if end.is_at_end() {
                end.shut_down(ms(now), &mut segments);
            }
            network.launch(now, 1, &mut segments);
        }
        while let Some(first) = network.under_way.first_entry().filter(|first| first.key().0 <= now) {
            let (to, segment) = first.remove();
            match &mut ends[to] {
                Some(end) => end.receive(ms(now), &segment, &mut segments),
                end => *end = Some(Stream::accept(ms(now), &segment, Tuning::default(), &mut segments)),
            }
            network.launch(now, to, &mut segments);
        }
        if ends.iter().flatten().filter(|end| end.is_over()).count() == 2 {
            return (got, done_at);
        }
    }
    panic!("it never ends: {ends:?}");
}

#[test]
fn a_good_network_carries_a_megabyte_at_once() {
    let bytes: Vec<u8> = (0..1_000_000_u32).map(|byte| (byte % 251) as u8).collect();
    let (got, at) = carry(1, &bytes, 0, 100_000);
    assert!(got == bytes);
    assert!(at < 200, "{at} ms");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn everything_arrives_in_order_over_a_bad_network(
        seed: u64, length in 0..300_000_usize, loss in 0..30_u32, chunk in 1..70_000_usize,
    ) {
        let bytes: Vec<u8> = (0..=250).cycle().take(length).collect();
        let (got, _) = carry(seed, &bytes, loss, chunk.max(length / 50 + 1));
        prop_assert!(got == bytes);
    }
}

#[test]
fn a_peer_that_is_gone_ends_the_stream_after_a_quarter_of_an_hour() {
    let mut sent = Vec::new();
    let mut asks = Stream::connect(ms(0), 1, Tuning::default(), &mut sent);
    let mut answers = Stream::accept(ms(1), &sent.remove(0), Tuning::default(), &mut sent);
    asks.receive(ms(2), &sent.remove(0), &mut sent);
    answers.receive(ms(3), &sent.remove(0), &mut sent);
    asks.write(ms(4), b"hello", &mut sent).expect("it is open");
    while let Some(due) = asks.due() {
        asks.tick(due, &mut sent);
        assert!(due < ms(1_000_000));
    }
    assert_eq!(asks.take_error(), Some(Errno::TIMEDOUT));
    assert!(sent.len() > 10);
}
