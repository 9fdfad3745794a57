//! Real threads and runtimes around a drill.

use std::sync::mpsc;
use std::time::{Duration, Instant, SystemTime};

use crate::common::sleep;
use crate::repeats::client;

const TIMEOUT: Duration = Duration::from_millis(3);

fn waits_twice() {
    let began = Instant::now();
    let wall = SystemTime::now();

    let (_sender, receiver) = mpsc::channel::<()>();
    receiver.recv_timeout(TIMEOUT).unwrap_err();
    std::thread::sleep(TIMEOUT);

    assert_eq!(began.elapsed(), TIMEOUT * 2);
    assert_eq!(wall.elapsed().unwrap(), TIMEOUT * 2);
}

#[test]
fn a_timed_wait_expires_and_moves_only_the_clocks_of_its_caller() {
    client(|| async {
        let began = Instant::now();
        tokio::task::spawn_blocking(waits_twice).await?;
        std::thread::spawn(waits_twice).join().unwrap();
        assert_eq!(began.elapsed(), Duration::ZERO);

        waits_twice();
        sleep(10).await?;
        assert_eq!(began.elapsed(), Duration::from_millis(10));
        Ok(())
    })
    .run();
}

#[test]
fn a_blocking_task_ends_before_its_host_goes_on_and_always_on_the_same_worker() {
    client(|| async {
        let mut workers = Vec::new();
        for _ in 0..50 {
            let task = tokio::task::spawn_blocking(|| std::thread::current().id());
            assert!(task.is_finished());
            workers.push(task.await?);
        }

        workers.dedup();
        assert_eq!(workers.len(), 1);
        Ok(())
    })
    .run();
}

#[tier::ci]
#[test]
fn a_thread_that_spins_does_not_stop_the_simulation() {
    client(|| async {
        let (sender, receiver) = mpsc::channel();
        let thread = std::thread::spawn(move || while receiver.try_recv().is_err() {});

        sleep(5).await?;
        sender.send(())?;
        assert!(thread.join().is_ok());
        Ok(())
    })
    .run();
}

#[tokio::test]
async fn a_drill_works_in_an_async_test() {
    assert!(client(|| sleep(5)).run().failure().is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_is_found_in_an_async_test_with_workers() {
    crate::common::fails(&["client fails: wrong"], || client(|| async { Err("wrong".into()) }).run());
}
