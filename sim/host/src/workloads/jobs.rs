//! `[jobs]`: submits jobs at a varying rate, keeps the ledger, and asks after the recovery how often each was done.
//!
//! Invariant: only a job whose submission was acknowledged has to be done. Any other may be done or not, but not more often than one
//! that was accepted.

mod audit;
mod effects;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use firedrill::file::Problems;
use firedrill::say::{shortened, time};
use firedrill::scenario::stack::{BuiltIn, BuiltInCheck, JobsKeys, Unparsed};
use firedrill_world::{Duration, Instant};

use self::audit::Audit;
use super::effects::{Effects, Verdicts};
use super::http::Response;
use super::io::{Framing, Io, Judgement, NO_ANSWER, NoAnswer, Notice, Outgoing, Task, join_all};
use crate::placeholders::{self, Syntax};
use crate::workloads::answer::{is_complaint, last_number, line};
use crate::workloads::exchange::{Around, Exchange, Speaks};

const EVERY: Duration = Duration::from_millis(500);
/// Far from any count, so that an id in an answer is not taken for one.
const FIRST_ID: u64 = 100_001;
/// How long the job of the set-up may take.
const FIRST_JOB_WITHIN: Duration = Duration::from_secs(120);
const QUOTED_MAX: usize = 120;
/// How identities and breakpoints name the two requests.
const SUBMIT: &str = "submit";
const COUNT: &str = "count";

/// The value of `submit` or `count`.
#[derive(Debug, Clone)]
enum Action {
    Request { service: String, exchange: Exchange },
    Command(String),
}

#[derive(Debug, Clone)]
pub(crate) struct Jobs {
    submit: Action,
    count: Action,
    /// Whether `count` lists all jobs, instead of counting one.
    lists_jobs: bool,
    value: Option<Around>,
    headers: BTreeMap<String, String>,
    client: BuiltIn,
    keys: JobsKeys,
    /// Before any learning.
    effects: Effects,
}

/// An entry of the ledger. Its times are those of the drill.
#[derive(Debug, Clone, Copy)]
struct Job {
    id: u64,
    sent_at: Instant,
    accepted_at: Option<Instant>,
}

/// What a request or a command has said.
enum Said {
    Text(String),
    /// 404, or nil.
    Nothing,
}

/// Why a request or a command has failed.
struct Refusal {
    /// The part that is the same in every drill, such as `status 503`.
    symptom: String,
    /// In words that follow the name of the key.
    how: String,
}

impl Refusal {
    fn new(symptom: &str, how: String) -> Self {
        Self { symptom: symptom.to_owned(), how }
    }

    fn unanswered(why: NoAnswer) -> Self {
        Self::new(NO_ANSWER, format!("gets {}", why.text()))
    }
}

impl Action {
    fn read((text, span): &Unparsed, service: Option<&String>, problems: &mut Problems) -> Option<Self> {
        if !JobsKeys::is_request(text) {
            return Some(Self::Command(text.clone()));
        }

        match Exchange::parse(text.clone(), &["id"]) {
            Ok(exchange) => Some(Self::Request { service: service?.clone(), exchange }),
            Err(why) => {
                problems.add(*span, format!("this request cannot be read: {why}"), "here");
                None
            }
        }
    }
}

impl Jobs {
    pub(super) fn read(
        client: &BuiltIn,
        keys: &JobsKeys,
        headers: &BTreeMap<String, String>,
        effects: Effects,
        problems: &mut Problems,
    ) -> Option<Self> {
        if !keys.submit.0.contains("{id}") {
            problems
                .add(keys.submit.1, "`submit` does not say which job it submits", "has no {id}")
                .help("write for example \"POST /jobs/{id}\"");
        }

        let value = keys.value.as_ref().and_then(|(pattern, span)| {
            Around::try_from(pattern.clone()).map_err(|why| _ = problems.add(*span, why, "here")).ok()
        });
        let submit = Action::read(&keys.submit, client.service.as_ref(), problems);
        let count =
            Action::read(&keys.count, keys.count_service.as_ref().or(client.service.as_ref()), problems);

        Some(Self {
            submit: submit?,
            count: count?,
            lists_jobs: !keys.count.0.contains("{id}"),
            value,
            headers: headers.clone(),
            client: client.clone(),
            keys: keys.clone(),
            effects,
        })
    }

    pub(super) async fn run(&self, io: &Io) -> Result<(), String> {
        let mut ledger = Vec::new();
        let reading = self.try_first_job(io, &mut ledger).await?;
        let effects = self.learn_effects(io, &mut ledger, reading).await?;

        io.await_drill().await;
        self.submit_until_over(io, &mut ledger).await;

        let mut order = io.next_check().await;
        let failures = Audit::new(self, io, ledger.clone(), order).run().await;
        let mut of_effects = Verdicts::default();
        loop {
            let judgement = if order.check == BuiltInCheck::CountEffects {
                // Without the counts, no effect could be told to be lost.
                of_effects = self.audit_effects(io, &effects, &ledger, order).await.unwrap_or_else(|why| {
                    Verdicts::unread(&format!("cannot count jobs: `count` {}", why.how))
                });
                Judgement::Undecided
            } else if BuiltInCheck::OF_EFFECTS.contains(&order.check) {
                of_effects.of(order.check)
            } else {
                failures
                    .get(&order.check)
                    .map_or(Judgement::Holds, |failure| Judgement::Fails(vec![failure.clone()]))
            };

            io.notify(Notice::Judged(judgement));
            order = io.next_check().await;
        }
    }

    /// Shows that `count` tells a job that was done from one that was not. Otherwise no later answer would mean anything.
    ///
    /// Returns the time before that job, in which the client has only counted.
    async fn try_first_job(&self, io: &Io, ledger: &mut Vec<Job>) -> Result<RangeInclusive<Instant>, String> {
        const ADVICE: &str =
            "`count` has to give 0 before a job is done, and 1 afterwards; `value` says where that number is";

        let times_done = async || match self.counts(io, &[FIRST_ID]).await {
            Ok(counts) => Ok(counts[&FIRST_ID]),
            Err(why) => Err(format!("cannot count jobs without faults: `count` {}", why.how)),
        };
        let began_at = io.now();
        let before = times_done().await?;
        let reading = began_at..=io.now();
        if before != 0 {
            return Err(format!(
                "finds job {FIRST_ID} done {before} times before it was submitted; {ADVICE}"
            ));
        }

        self.submit(io, ledger)
            .await
            .map_err(|why| format!("cannot submit a job without faults: `submit` {}", why.how))?;
        let since = io.now();
        while io.back_off(since, FIRST_JOB_WITHIN).await {
            match times_done().await? {
                0 => {}
                1 => return Ok(reading),
                _ if self.keys.may_repeat => return Ok(reading),
                times => {
                    return Err(format!("finds its first job done {times} times without faults; {ADVICE}"));
                }
            }
        }
        Err(format!(
            "finds its first job not done after {} without faults; {ADVICE}, and a 404 counts as 0",
            time(FIRST_JOB_WITHIN)
        ))
    }

    /// Bursts build up a backlog. Idle spells let connections and workers wait, and leave a job without a successor.
    async fn submit_until_over(&self, io: &Io, ledger: &mut Vec<Job>) {
        let every = self.client.every.unwrap_or(EVERY);

        for spell in 0.. {
            let kind = io.draw(0, 5).await;
            let is_burst = kind == 0;
            for _ in 0..io.draw(4, 8).await {
                if io.is_drill_over() {
                    return;
                }
                let is_accepted = self.submit_for_each_user(io, ledger).await;
                io.idle(if is_burst && is_accepted { every / 20 } else { every }).await;
            }

            if kind == 1 && spell > 0 {
                io.idle(every * io.draw(4, 12).await as u32).await;
            }
        }
    }

    /// Submits one job for each user, all at the same time. Returns whether all were accepted.
    async fn submit_for_each_user(&self, io: &Io, ledger: &mut Vec<Job>) -> bool {
        let users = 1 + io.mailbox().further_users as u64;
        let first_id = FIRST_ID + ledger.len() as u64;
        let jobs = RefCell::new(BTreeMap::new());

        let submit = |id: u64| -> Task<'_> {
            let jobs = &jobs;
            Box::pin(async move {
                let (job, _) = self.submit_job(io, id).await;
                jobs.borrow_mut().insert(id, job);
            })
        };
        join_all((first_id..first_id + users).map(submit).collect()).await;

        let jobs = jobs.take();
        ledger.extend(jobs.values());
        jobs.values().all(|job| job.accepted_at.is_some())
    }

    async fn submit(&self, io: &Io, ledger: &mut Vec<Job>) -> Result<u64, Refusal> {
        let (job, result) = self.submit_job(io, FIRST_ID + ledger.len() as u64).await;
        ledger.push(job);
        result
    }

    async fn submit_job(&self, io: &Io, id: u64) -> (Job, Result<u64, Refusal>) {
        let sent_at = io.drill_time();
        let began_at = io.now();

        let result = match self.perform(io, &self.submit, id).await {
            Ok(Said::Text(_)) => Ok(id),
            Ok(Said::Nothing) => Err(Refusal::new("status 404", "gets 404 or nil".to_owned())),
            Err(why) => Err(why),
        };
        io.note_write(id, effects::STEP, began_at, io.now().since(began_at) >= self.client.patience);
        io.print(match &result {
            Ok(_) => format!("job {id} is accepted"),
            Err(why) => format!("job {id} has an unknown outcome: `submit` {}", why.how),
        });

        (Job { id, sent_at, accepted_at: result.is_ok().then(|| io.drill_time()) }, result)
    }

    /// As [`Self::counts`], but asks again after a failure, for up to `limit`.
    async fn counts_within(
        &self,
        io: &Io,
        ids: &[u64],
        limit: Duration,
    ) -> Result<BTreeMap<u64, u64>, Refusal> {
        let since = io.now();
        loop {
            let counts = self.counts(io, ids).await;
            if counts.is_ok() || !io.back_off(since, limit).await {
                return counts;
            }
        }
    }

    /// How often each of these jobs was done.
    async fn counts(&self, io: &Io, ids: &[u64]) -> Result<BTreeMap<u64, u64>, Refusal> {
        let ask = async |id| self.perform(io, &self.count, id).await;
        let mut counts: BTreeMap<u64, u64> = ids.iter().map(|id| (*id, 0)).collect();

        if self.lists_jobs {
            let Said::Text(list) = ask(0).await? else { return Ok(counts) };
            for id in list.split(|char: char| !char.is_ascii_digit()).filter_map(|word| word.parse().ok()) {
                counts.entry(id).and_modify(|count| *count += 1);
            }
            return Ok(counts);
        }

        for (id, count) in &mut counts {
            let Said::Text(text) = ask(*id).await? else { continue };
            let number = self.value.as_ref().map_or_else(|| last_number(&text), |value| value.find(&text));
            let is_blank = ["", "null"].contains(&text.trim());
            *count = number.or(is_blank.then_some(0)).ok_or_else(|| {
                Refusal::new(
                    "no number",
                    format!("gives no number: {:?}", shortened(text.trim(), QUOTED_MAX)),
                )
            })?;
        }
        Ok(counts)
    }

    async fn perform(&self, io: &Io, action: &Action, id: u64) -> Result<Said, Refusal> {
        let value_of = |word: &str| (word == "id").then(|| id.to_string());

        let (service, exchange) = match action {
            Action::Request { service, exchange } => (service, exchange),
            Action::Command(command) => {
                // Its host replaces the other placeholders, and removes escapes.
                let command = command.replace("{id}", &id.to_string());
                let (ending, _) = io.run(command, self.client.patience, None).await;
                if !ending.is_success() {
                    return Err(Refusal::new("an error", ending.how));
                }
                return Ok(Said::Text(ending.output));
            }
        };

        let exchange = exchange.filled(|text| placeholders::expand(text, Syntax::Request, value_of));
        let port = exchange.port.map_or_else(|| io.port_of(service, None), Ok);
        let port = port.map_err(|why| Refusal::new(NO_ANSWER, why))?;
        let framing = match &exchange.speaks {
            Speaks::Http { method, .. } => Framing::Http { is_head: method == "HEAD" },
            Speaks::Lines(_) | Speaks::Redis(_) => Framing::Line,
        };
        let bytes = exchange.to_bytes(&format!("{service}:{port}"), &self.headers);

        let timeout = self.client.patience;
        let label = io.is_working().then(|| SUBMIT.to_owned());
        let outgoing =
            Outgoing { service: service.clone(), replica: None, port, bytes, framing, timeout, label };
        let answer = io.send(outgoing).await.map_err(Refusal::unanswered)?;
        understand(&answer, framing)
    }
}

fn understand(answer: &[u8], framing: Framing) -> Result<Said, Refusal> {
    let quoted = |text: &str| format!("{:?}", shortened(text.trim(), QUOTED_MAX));

    if let Framing::Http { is_head } = framing {
        let (response, _) = Response::parse(answer, is_head, true).expect("the connection has parsed it");
        return match response.status {
            200..300 if response.reports_error() => {
                Err(Refusal::new("an error", format!("gets an error: {}", quoted(&response.text()))))
            }
            200..300 => Ok(Said::Text(response.text().into_owned())),
            404 => Ok(Said::Nothing),
            status => {
                let symptom = format!("status {status}");
                Err(Refusal::new(&symptom, format!("gets {symptom}: {}", quoted(&response.text()))))
            }
        };
    }

    match line(answer).expect("the connection has parsed it") {
        (200, text) if !is_complaint(&text) => Ok(Said::Text(text)),
        (404, _) => Ok(Said::Nothing),
        _ => Err(Refusal::new("an error", format!("gets {}", quoted(&String::from_utf8_lossy(answer))))),
    }
}
