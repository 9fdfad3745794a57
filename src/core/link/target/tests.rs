//! One target with its surroundings, call by call.

use super::*;
use crate::limits::SEND_QUEUE_FRAMES;
use crate::rng::Seed;
use alloc::vec::Vec;

const S: Duration = Duration::from_millis(2500);
const ADDR: SocketAddr = SocketAddr::new(core::net::IpAddr::V4(core::net::Ipv4Addr::LOCALHOST), 7946);

/// A target with its surroundings; times are in milliseconds.
struct Bench {
    target: Target,
    next_link: LinkId,
    losses: Losses,
    dials: DialCounts,
    heard: Option<Instant>,
}

fn at(ms: u64) -> Instant {
    Instant::from_micros(ms * 1000)
}

fn frame(number: u8) -> Bytes {
    Bytes::copy_from_slice(&[number])
}

fn dial(link: u64) -> EndpointOutput {
    EndpointOutput::Dial { link: LinkId(link), addr: ADDR }
}

fn write(link: u64, number: u8) -> EndpointOutput {
    EndpointOutput::Write { link: LinkId(link), frame: frame(number) }
}

fn reset(link: u64, reason: ResetReason) -> [EndpointOutput; 2] {
    let event = EndpointOutput::Event(Event::LinkReset { addr: ADDR, reason });
    [EndpointOutput::CloseLink { link: LinkId(link) }, event]
}

impl Bench {
    fn new() -> Self {
        let target = Target::new(ADDR, Seed::from_u64(1).rng(), at(0));
        let (losses, dials) = (Losses::default(), DialCounts::default());
        Self { target, next_link: LinkId(0), losses, dials, heard: None }
    }

    /// Connected since 0 over link 0, with frame 0 written.
    fn up() -> Self {
        let mut bench = Self::new();
        assert_eq!(bench.send(0, Lane::Normal, 0), [dial(0)]);
        assert_eq!(bench.act(at(0), Target::connected), [write(0, 0)]);
        assert_eq!(bench.act(at(0), Target::written), []);
        bench
    }

    fn act(&mut self, now: Instant, act: impl FnOnce(&mut Target, &mut Turn<'_>)) -> Vec<EndpointOutput> {
        let mut out = Outbox::new();
        let (next_link, losses, dials) = (&mut self.next_link, &mut self.losses, &mut self.dials);
        let turn =
            &mut Turn { now, suspicion: S, rules: &Rules::PROTOCOL, next_link, losses, dials, out: &mut out };
        act(&mut self.target, turn);
        out.drain().collect()
    }

    fn send(&mut self, ms: u64, lane: Lane, number: u8) -> Vec<EndpointOutput> {
        self.act(at(ms), |target, turn| target.send(lane, frame(number), turn))
    }

    fn wake(&mut self, now: Instant) -> Vec<EndpointOutput> {
        let heard = self.heard;
        self.act(now, |target, turn| target.wake(|| heard, turn))
    }

    fn awaits_farewell(&mut self, ms: u64, left_ms: Option<u64>) -> bool {
        let mut awaits = false;
        self.act(at(ms), |target, turn| awaits = target.awaits_farewell(left_ms.map(at), turn));
        awaits
    }

    fn deadline(&self) -> Option<Instant> {
        self.target.deadline(S)
    }
}

#[test]
fn nothing_is_dialled_without_something_to_write() {
    let mut bench = Bench::new();
    assert_eq!(bench.deadline(), None);
    assert_eq!(bench.wake(at(10)), []);
}

#[test]
fn failed_dials_back_off_doubling_to_two_seconds_with_jitter_and_start_over_once_connected() {
    let mut bench = Bench::new();
    bench.send(0, Lane::Normal, 0);
    let (mut now, mut distinct) = (at(0), alloc::collections::BTreeSet::new());
    for base_ms in [50, 100, 200, 400, 800, 1600, 2000, 2000, 2000] {
        assert_eq!(bench.act(now, Target::broken), []);
        let due = bench.deadline().unwrap();
        let percent = micros(due.since(now)) / (base_ms * 10);
        assert!((80..=120).contains(&percent), "{percent} % of {base_ms} ms");
        distinct.insert(percent);
        assert_eq!(bench.wake(Instant::from_micros(due.as_micros() - 1)), []);
        assert_eq!(bench.wake(due).len(), 1);
        now = due;
    }
    assert!(distinct.len() > 3, "every pause draws anew");
    bench.act(now, Target::connected);
    bench.send(micros(now.since(at(0))) / 1000, Lane::Normal, 1);
    bench.act(now, Target::broken);
    assert!(bench.deadline().unwrap() <= now.after(DIAL_BACKOFF_MIN * 6 / 5));
}

#[test]
fn a_dial_is_given_up_after_two_seconds() {
    let mut bench = Bench::new();
    bench.send(0, Lane::Normal, 0);
    assert_eq!(bench.deadline(), Some(at(2000)));
    assert_eq!(bench.wake(at(1999)), []);
    assert_eq!(bench.wake(at(2000)), reset(0, ResetReason::DialTimeout));
    let due = bench.deadline().unwrap();
    assert_eq!(bench.wake(due), [dial(1)]);
    assert_eq!(bench.act(due, Target::connected), [write(1, 0)], "the frame waited");
}

#[test]
fn a_write_is_given_up_after_two_seconds_and_its_frame_is_lost() {
    let mut bench = Bench::up();
    bench.heard = Some(at(2000));
    assert_eq!(bench.send(1, Lane::Normal, 1), [write(0, 1)]);
    assert_eq!(bench.send(2, Lane::Normal, 2), [], "one write at a time");
    assert_eq!(bench.wake(at(2000)), []);
    assert_eq!(bench.wake(at(2001)), reset(0, ResetReason::WriteTimeout));
    assert_eq!(bench.losses, Losses { frames: 1, farewell: false });
    let due = bench.deadline().unwrap();
    assert_eq!(bench.wake(due), [dial(1)]);
    assert_eq!(bench.act(due, Target::connected), [write(1, 2)], "what was queued outlives the link");
}

#[test]
fn the_newest_frame_is_dropped_when_the_queue_is_full() {
    let mut bench = Bench::new();
    for number in 0..70 {
        bench.send(0, Lane::Normal, number);
    }
    assert_eq!(bench.target.queued(), SEND_QUEUE_FRAMES);
    assert_eq!(bench.losses, Losses { frames: 6, farewell: false });
    let mut written = bench.act(at(1), Target::connected);
    for _ in 1..SEND_QUEUE_FRAMES {
        written.extend(bench.act(at(1), Target::written));
    }
    assert!(written.iter().eq((0..64).map(|number| write(0, number)).collect::<Vec<_>>().iter()));
}

#[test]
fn last_words_are_written_ahead_of_the_queue() {
    let mut bench = Bench::up();
    assert_eq!(bench.send(1, Lane::Normal, 1), [write(0, 1)]);
    for number in 2..70 {
        bench.send(1, Lane::Normal, number);
    }
    bench.losses = Losses::default();
    for number in [100, 101, 102, 103, 104] {
        bench.send(2, Lane::Farewell, number);
    }
    assert_eq!(bench.losses, Losses { frames: 1, farewell: true }, "the lane holds four");
    assert_eq!(bench.act(at(3), Target::written), [write(0, 100)]);
    assert_eq!(bench.act(at(3), Target::written), [write(0, 101)]);
    assert_eq!(bench.act(at(3), Target::written), [write(0, 102)]);
    assert_eq!(bench.act(at(3), Target::written), [write(0, 103)]);
    assert!(bench.target.farewell_pending(), "a farewell being written is still pending");
    assert_eq!(bench.act(at(3), Target::written), [write(0, 2)]);
    assert!(!bench.target.farewell_pending());
}

#[test]
fn a_silent_peer_is_dialled_anew_at_once_and_again_every_suspicion_timeout() {
    let mut bench = Bench::up();
    let just_over = |ms: u64| Instant::from_micros(ms * 1000 + 1);
    assert_eq!(bench.deadline(), Some(just_over(2500)));
    assert_eq!(bench.wake(at(2500)), [], "exactly S is not above S");
    let mut expected = reset(0, ResetReason::PeerSilent).to_vec();
    expected.push(dial(1));
    assert_eq!(bench.wake(just_over(2500)), expected);

    assert_eq!(bench.act(at(3000), Target::connected), []);
    bench.heard = Some(at(100));
    assert_eq!(bench.wake(at(3001)), [], "an old frame does not count against a new connection");
    assert_eq!(bench.deadline(), Some(just_over(5500)), "silence runs from the connect");
    let mut expected = reset(1, ResetReason::PeerSilent).to_vec();
    expected.push(dial(2));
    assert_eq!(bench.wake(just_over(5500)), expected);
}

/// Fails every dial from `ms` for 150 s. When it was told that nobody can be reached, in seconds.
fn told(bench: &mut Bench, ms: u64) -> Vec<u64> {
    let (mut now, mut told) = (at(ms), Vec::new());
    while now < at(ms + 150_000) {
        bench.act(now, |target, turn| target.dial_failed(DialError::Refused, turn));
        now = bench.deadline().unwrap();
        let unreachable = EndpointOutput::Event(Event::Unreachable { addr: ADDR, why: DialError::Refused });
        if bench.wake(now).contains(&unreachable) {
            told.push(now.as_micros() / 1_000_000);
        }
    }
    told
}

#[test]
fn an_unreachable_peer_is_told_after_a_suspicion_timeout_and_again_once_a_minute() {
    let mut bench = Bench::new();
    bench.send(0, Lane::Normal, 0);
    let told = told(&mut bench, 0);
    assert!(matches!(told[..], [2..6, 62..68, 122..130]), "{told:?}");
    let Dials { made, failed, failing, .. } = bench.target.dials();
    assert_eq!((made, failing), (failed + 1, Some(DialError::Refused)));
    assert_eq!((bench.dials.made, bench.dials.failed), (made, [failed, 0, 0, 0]));
    bench.act(at(200_000), Target::connected);
    assert_eq!(bench.target.dials().failing, None);
}

#[test]
fn that_a_member_is_down_explains_why_it_cannot_be_reached() {
    let mut bench = Bench::up();
    bench.heard = Some(at(0));
    for number in [1, 2] {
        bench.send(1, Lane::Normal, number);
    }
    assert!(told(&mut bench, 1).is_empty());
}

#[test]
fn whoever_could_not_be_reached_for_a_suspicion_timeout_is_told_no_farewell() {
    let mut bench = Bench::new();
    bench.send(0, Lane::Normal, 0);
    bench.act(at(0), |target, turn| target.dial_failed(DialError::Refused, turn));
    assert!(bench.awaits_farewell(2500, None), "it may still have this node in its view");
    assert!(!bench.awaits_farewell(2501, None));
}

#[test]
fn whoever_has_left_is_told_no_farewell_unless_it_is_back() {
    let mut bench = Bench::up();
    assert!(bench.awaits_farewell(10, None));
    assert!(!bench.awaits_farewell(10, Some(5)), "the connection is that of the boot that left");
    bench.act(at(10), Target::broken);
    assert!(!bench.awaits_farewell(11, Some(5)));
    bench.send(200, Lane::Normal, 1);
    bench.act(at(201), Target::connected);
    assert!(bench.awaits_farewell(202, Some(5)), "somebody has taken a connection since");
}

#[test]
fn a_frame_heard_postpones_the_reset() {
    let mut bench = Bench::up();
    bench.heard = Some(at(2400));
    assert_eq!(bench.wake(at(2501)), []);
    assert_eq!(bench.deadline(), Some(Instant::from_micros(4_900_001)));
    assert_eq!(bench.wake(Instant::from_micros(4_900_001)).len(), 3);
}

#[test]
fn a_target_closed_counts_all_it_held() {
    let mut bench = Bench::up();
    for number in 1..4 {
        bench.send(1, Lane::Normal, number);
    }
    bench.send(1, Lane::Farewell, 9);
    let Bench { target, mut next_link, mut losses, mut dials, .. } = bench;
    let mut out = Outbox::new();
    let turn = &mut Turn {
        now: at(2),
        rules: &Rules::PROTOCOL,
        suspicion: S,
        next_link: &mut next_link,
        losses: &mut losses,
        dials: &mut dials,
        out: &mut out,
    };
    target.close(turn);
    assert_eq!(out.as_slice(), [EndpointOutput::CloseLink { link: LinkId(0) }]);
    assert_eq!(losses, Losses { frames: 4, farewell: true });
}

#[test]
fn a_target_that_comes_up_after_long_is_not_sent_the_frames_of_long_ago() {
    let mut bench = Bench::new();
    for number in 0..3 {
        bench.send(0, Lane::Normal, number);
    }
    bench.act(at(1), |target, turn| target.dial_failed(DialError::Refused, turn));
    assert_eq!(bench.target.queued(), 3, "a short outage loses nothing");
    bench.wake(at(3_000));
    bench.act(at(3_001), |target, turn| target.dial_failed(DialError::Refused, turn));
    assert!(bench.wake(at(4_000)).contains(&dial(2)));
    assert_eq!(bench.act(at(4_001), Target::connected), [write(2, 2)]);
    assert_eq!(bench.losses.frames, 2);
}
