//! The timed waits of parking_lot and of C code expire, and take as long as they should.

use std::time::{Duration, Instant};

firedrill_turmoil::isolate!();

const TIMEOUT: Duration = Duration::from_millis(2);

fn deadline() -> libc::timespec {
    let time = std::time::UNIX_EPOCH.elapsed().unwrap() + TIMEOUT;
    libc::timespec { tv_sec: time.as_secs().cast_signed(), tv_nsec: time.subsec_nanos().into() }
}

fn waits() {
    let began = Instant::now();
    assert!(
        parking_lot::Condvar::new().wait_for(&mut parking_lot::Mutex::new(()).lock(), TIMEOUT).timed_out()
    );

    let mut mutex = libc::PTHREAD_MUTEX_INITIALIZER;
    let mut condition = libc::PTHREAD_COND_INITIALIZER;

    // SAFETY: each object is initialised before its use, and does not move.
    unsafe {
        libc::pthread_mutex_lock(&raw mut mutex);
        assert_eq!(
            libc::pthread_cond_timedwait(&raw mut condition, &raw mut mutex, &deadline()),
            libc::ETIMEDOUT
        );

        let mut semaphore = std::mem::zeroed();
        libc::sem_init(&raw mut semaphore, 0, 0);
        assert_eq!(libc::sem_timedwait(&raw mut semaphore, &deadline()), -1);
    }
    assert_eq!(began.elapsed(), TIMEOUT * 3);
}

#[test]
fn timed_waits_expire() {
    firedrill_turmoil::drill(|sim| {
        sim.client("client", async { Ok(tokio::task::spawn_blocking(waits).await?) })
    })
    .run();
}
