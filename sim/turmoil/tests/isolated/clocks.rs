//! Code that waits for a clock. `tests/live/turmoil` tests the time-stamp counter, which needs `unsafe`.

use std::time::{Duration, Instant, SystemTime};

use firedrill_turmoil::drill;

use crate::common::fails;

fn client<F: Future<Output = turmoil::Result> + 'static>(test: fn() -> F) -> firedrill_turmoil::Drill {
    drill(move |sim| sim.client("client", test()))
}

#[test]
fn a_busy_wait_ends_and_a_few_readings_do_not_move_the_clock() {
    client(|| async {
        let began = Instant::now();
        assert!((0..500).all(|_| began.elapsed().is_zero()));
        while began.elapsed() < Duration::from_micros(50) {}
        assert!(began.elapsed() < Duration::from_micros(51));

        let began = SystemTime::now();
        while began.elapsed()? < Duration::from_secs(2) {}
        Ok(())
    })
    .run();
}

#[test]
fn a_stack_overflow_is_still_reported_by_std() {
    #[expect(unconditional_recursion, reason = "it has to overflow")]
    fn descend(frame: &[u8; 65_536]) -> u8 {
        let own = std::hint::black_box(*frame);
        descend(&own) + own[0]
    }

    fails(&["client ends the process", "SIGABRT"], || {
        client(|| async { Err(descend(&[0; _]).to_string().into()) }).run()
    });
}
