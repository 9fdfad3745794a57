//! `[jobs]` against a queue that gives each job a chosen fate.

use std::collections::BTreeMap;

use firedrill::orchestrator::InjectedFault;
use firedrill::scenario::stack::BuiltInCheck::{self, NoDuplicatedJob, NoLostJob, NoSlowJob, NoStuckJob};
use firedrill_world::{Duration, Instant};

use super::{Moment, Server, play, response};
use crate::workloads::http::{Request, Response};

const POWER_LOSS_AT: u64 = 15;

/// What becomes of a job that is submitted in this second of the drill: how often it is done, and after how many seconds.
type Fate = fn(u64) -> (u64, u64);

struct Queue {
    fate: Fate,
    /// Whether a job that is never done is done once another is submitted after the drill.
    wakes_with_next: bool,
    jobs: BTreeMap<u64, (u64, Instant)>,
    submitted_at: Vec<Instant>,
    /// The requests for the count of one job.
    questions: usize,
}

impl Queue {
    const fn new(fate: Fate) -> Self {
        Self { fate, wakes_with_next: false, jobs: BTreeMap::new(), submitted_at: Vec::new(), questions: 0 }
    }
}

impl Server for Queue {
    fn serve(&mut self, request: &Request, moment: Moment) -> Option<Response> {
        let id = request.path().rsplit('/').next()?.parse().unwrap_or_default();
        let times_done = |(times, done_at): &(u64, Instant)| if *done_at <= moment.now { *times } else { 0 };

        if request.path() == "/done" {
            let done =
                self.jobs.iter().flat_map(|(id, job)| std::iter::repeat_n(*id, times_done(job) as usize));
            return Some(response(200, format!("{:?}", Vec::from_iter(done))));
        }
        if request.method == "GET" {
            self.questions += 1;
            return Some(response(
                200,
                format!("{{\"times\": {}, \"id\": {id}}}", self.jobs.get(&id).map_or(0, times_done)),
            ));
        }

        if self.wakes_with_next && !moment.has_faults {
            self.jobs.values_mut().for_each(|(times, _)| *times = 1);
        }
        let (times, delay) = moment.in_drill.map_or((1, 0), |time| (self.fate)(time.as_secs()));
        self.jobs.insert(id, (times, moment.now.after(Duration::from_secs(delay))));
        self.submitted_at.extend(moment.has_faults.then_some(moment.now));

        // Some answers are lost, and the jobs of those may be lost too.
        if moment.has_faults && id % 5 == 0 {
            self.jobs.retain(|other, _| *other != id || id % 10 == 0);
            return None;
        }
        Some(response(202, ""))
    }

    fn faults(&self) -> Vec<InjectedFault> {
        let at = Instant::ZERO.after(Duration::from_secs(POWER_LOSS_AT));
        vec![InjectedFault { verb: "kill", hosts: vec!["web".to_owned()], at, until: at }]
    }
}

fn section(delivery: &str, keys: &str) -> String {
    format!("[jobs]\nsubmit = 'POST /jobs/{{id}}'\ncount = 'GET /done'\ndelivery = '{delivery}'\n{keys}")
}

fn failed(delivery: &str, keys: &str, fate: Fate) -> Vec<BuiltInCheck> {
    play(&section(delivery, keys), &mut Queue::new(fate)).failed()
}

#[test]
fn each_failure_has_its_own_check_and_the_delivery_says_which_count() {
    let lost: Fate = |second| (u64::from(second >= 10), 0);
    let doubled: Fate = |second| (1 + u64::from(second < 10), 0);
    let slow: Fate = |_| (1, 100);
    let stuck: Fate = |second| (u64::from(second < 10), 0);

    assert_eq!(failed("exactly-once", "within = '1s'", |_| (1, 0)), []);
    assert_eq!(failed("exactly-once", "", lost), [NoLostJob]);
    assert_eq!(failed("at-least-once", "", lost), [NoLostJob]);
    assert_eq!(failed("at-most-once", "", lost), []);
    assert_eq!(failed("exactly-once", "", doubled), [NoDuplicatedJob]);
    assert_eq!(failed("at-most-once", "", doubled), [NoDuplicatedJob]);
    assert_eq!(failed("at-least-once", "", doubled), []);
    assert_eq!(failed("at-least-once", "within = '30s'", slow), [NoSlowJob]);
    assert_eq!(failed("at-least-once", "within = '101s'", slow), []);
    assert_eq!(failed("at-least-once", "", stuck), [NoStuckJob]);
    assert_eq!(failed("at-most-once", "", stuck), [NoStuckJob]);
}

#[test]
fn a_job_that_only_the_next_one_wakes_is_stuck() {
    let mut queue = Queue { wakes_with_next: true, ..Queue::new(|second| (u64::from(second >= 10), 0)) };
    let outcome = play(&section("at-least-once", ""), &mut queue);

    assert!(outcome.failures[&NoStuckJob].contains("until another job came"), "{outcome:?}");
}

#[test]
fn a_power_loss_excuses_only_the_jobs_just_before_it() {
    let window = "unsynced_for = '8s'";

    assert_eq!(
        failed("at-least-once", "", |second| (u64::from(!(8..POWER_LOSS_AT).contains(&second)), 0)),
        [NoLostJob]
    );
    assert_eq!(
        failed("at-least-once", window, |second| (u64::from(!(8..POWER_LOSS_AT).contains(&second)), 0)),
        []
    );
    assert_eq!(failed("at-least-once", window, |second| (u64::from(second >= 5), 0)), [NoLostJob]);
    assert_eq!(
        failed("at-least-once", window, |second| (u64::from(!(POWER_LOSS_AT..25).contains(&second)), 0)),
        [NoLostJob]
    );
}

#[test]
fn the_rate_has_bursts_and_idle_spells() {
    let mut queue = Queue::new(|_| (1, 0));
    play(&section("at-least-once", "every = '100ms'"), &mut queue);

    let gaps: Vec<u128> =
        queue.submitted_at.windows(2).map(|pair| pair[1].since(pair[0]).as_millis()).collect();
    assert!(gaps.iter().any(|gap| *gap < 20) && gaps.iter().any(|gap| *gap > 400), "{gaps:?}");
}

#[test]
fn a_count_that_reads_the_wrong_number_fails_the_set_up() {
    let by_id = section("exactly-once", "").replace("/done", "/jobs/{id}");
    let why = play(&by_id, &mut Queue::new(|_| (1, 0))).setup_failure.unwrap();
    assert!(why.contains("before it was submitted") && why.contains("`value`"), "{why}");

    let with_value = by_id + "value = '\"times\": {value}'";
    assert_eq!(
        play(&with_value, &mut Queue::new(|second| (1 + u64::from(second < 10), 0))).failed(),
        [NoDuplicatedJob]
    );
}

#[test]
fn a_long_wait_asks_only_for_the_oldest_job_and_still_names_all_that_are_missing() {
    let by_id = section("at-least-once", "value = '\"times\": {value}'").replace("/done", "/jobs/{id}");

    let mut stuck = Queue::new(|_| (0, 0));
    assert_eq!(play(&by_id, &mut stuck).failed(), [NoStuckJob]);
    assert!(stuck.questions < stuck.submitted_at.len() * 2, "{} requests", stuck.questions);

    // Later jobs overtake the first ones.
    let slow_at_first: Fate = |second| (1, if second < 3 { 100 } else { 0 });
    assert_eq!(play(&by_id, &mut Queue::new(slow_at_first)).failed(), []);

    let outcome = play(&format!("{by_id}\nwithin = '30s'"), &mut Queue::new(slow_at_first));
    let late = outcome.failures[&NoSlowJob].split(" and ").nth(1).and_then(|rest| rest.split(' ').next());
    assert!(late.is_some_and(|more| more.parse::<usize>().unwrap() < 20), "{outcome:?}");
}
