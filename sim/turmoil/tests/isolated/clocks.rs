//! Code that waits for a clock, or reads the processor's counter.

use std::time::{Duration, Instant, SystemTime};

use firedrill_turmoil::drill;

use crate::common::{fails, sleep};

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

#[cfg(target_arch = "x86_64")]
#[expect(unsafe_code, reason = "std has no safe way to read the counter")]
#[test]
fn the_time_stamp_counter_follows_simulated_time_and_programs_still_start() {
    // SAFETY: every x86-64 processor has this instruction.
    fn counter() -> u64 {
        unsafe { std::arch::x86_64::_rdtsc() }
    }

    client(|| async {
        let began = counter();
        sleep(1).await?;
        let a_millisecond = counter() - began;
        sleep(999).await?;

        assert_eq!(counter() - began, a_millisecond * 1_000);
        tracing::info!(began);

        let spun = counter();
        while counter() - spun < a_millisecond {}
        assert!(std::process::Command::new("true").status()?.success());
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
