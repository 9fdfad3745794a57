//! Brings one or two new visits to the moment at which they can send both requests of a race.

use firedrill::record::Side;
use serde::{Deserialize, Serialize};

use crate::workloads::io::RaceOrder;
use crate::workloads::visit::learn::Lesson;
use crate::workloads::visit::plan::Plan;
use crate::workloads::visit::play::{Names, advance};
use crate::workloads::visit::session::{Server, Session};

/// Words by which a request that is no `DELETE` says that it deletes something.
const DELETING_WORDS: [&str; 6] = ["delete", "remove", "destroy", "logout", "signout", "revoke"];

/// Where two different writes of a visit meet. Each was valid in its own place, and may be refused in that of the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Placement {
    /// The later write is brought forward, with the requests that it needs.
    Early,
    /// The earlier write is put off, with the requests that need it.
    Late,
    /// The visit goes on as recorded, and the earlier write is sent a second time, as a new payment during the refund of the last one.
    Repeated,
}

impl Placement {
    /// The placements to try, until the requests are accepted in one.
    pub(super) fn all(plan: &Plan, requests: [usize; 2], has_two_visits: bool) -> Vec<Self> {
        let earlier = requests[0].min(requests[1]);
        let later = requests[0].max(requests[1]);
        let is_write = |index: usize| plan.requests[index].is_write;

        if has_two_visits || earlier == later || !is_write(earlier) || !is_write(later) {
            vec![Self::Early]
        } else if plan.needs(later).contains(&earlier) {
            vec![Self::Repeated]
        } else if (earlier + 1..later).any(is_write) {
            vec![Self::Early, Self::Late, Self::Repeated]
        } else {
            vec![Self::Early, Self::Repeated]
        }
    }
}

/// How the second request differs from the first, beyond what its step says.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Variant {
    pub(super) has_other_replica: bool,
    /// One write with two idempotency keys is two attempts of the user, and with one key a retry.
    pub(super) has_other_key: bool,
}

/// Two requests that are ready to be sent. Its arrays are indexed by [`Side`].
#[derive(Clone)]
pub(super) struct Pair<'a> {
    pub(super) server: &'a Server<'a>,
    pub(super) lesson: &'a Lesson,
    pub(super) order: &'a RaceOrder,
    /// Their positions in the visit.
    pub(super) requests: [usize; 2],
    pub(super) sessions: [Session; 2],
    pub(super) variant: Variant,
}

impl<'a> Pair<'a> {
    pub(super) async fn prepare(
        server: &'a Server<'a>,
        lesson: &'a Lesson,
        order: &'a RaceOrder,
        requests: [usize; 2],
        placement: Placement,
    ) -> Result<Self, String> {
        let plan = &lesson.plan;
        let writes: Vec<usize> =
            requests.into_iter().filter(|index| plan.requests[*index].is_write).collect();
        let Some(&write) = writes.iter().min() else { return Err("neither request is a write".to_owned()) };

        // Replicas may differ in their caches, and each trial has to see the same one.
        server.replica.set(Some(0));

        // A read is exposed only while it fills a cache. Another visit's write empties those that all visits share.
        let has_read = writes.len() == 1;
        if has_read {
            play_requests(server, plan, (0..=write).collect(), has_read).await?;
        }

        let mut sessions = if order.race.has_two_visits {
            let [first, second] = requests.map(|index| (0..index).collect());
            [
                play_requests(server, plan, first, has_read).await?,
                play_requests(server, plan, second, has_read).await?,
            ]
        } else {
            let session =
                play_requests(server, plan, requests_before(plan, requests, write, placement)?, has_read)
                    .await?;
            [session.clone(), session]
        };

        // The earlier write has been sent once already, and its second attempt must not look like a retry.
        if placement == Placement::Repeated {
            let repeating = if requests[1] == write { Side::B } else { Side::A };
            sessions[repeating.index()].renew_idempotency_keys(server);
        }

        if (0..2).any(|side| sessions[side].render(plan, requests[side]).is_none()) {
            return Err("a request lacks a value that an answer gives".to_owned());
        }
        Ok(Self { server, lesson, order, requests, sessions, variant: Variant::default() })
    }

    pub(super) fn variants(&self) -> Vec<Variant> {
        let mut variants = vec![Variant::default()];
        if self.is_repetition() && self.lesson.plan.requests[self.requests[0]].has_idempotency_key() {
            variants.push(Variant { has_other_key: true, ..Variant::default() });
        }
        if self.order.has_replicas {
            let on_one: Vec<Variant> = variants.clone();
            variants.extend(on_one.into_iter().map(|variant| Variant { has_other_replica: true, ..variant }));
        }
        variants
    }

    pub(super) fn with(&self, variant: Variant) -> Self {
        let mut pair = Self { variant, ..self.clone() };
        if variant.has_other_key {
            pair.sessions[Side::B.index()].renew_idempotency_keys(self.server);
        }
        pair
    }

    /// This pair with a judged read in place of one request. `None` if that side's session can send no such read.
    pub(super) fn with_read_as(&self, side: Side) -> Option<Self> {
        let session = &self.sessions[side.index()];
        let mut reads = self.lesson.model.reads.keys().copied();

        let mut pair = self.clone();
        pair.requests[side.index()] =
            reads.find(|read| session.render(&self.lesson.plan, *read).is_some())?;
        Some(pair)
    }

    /// Whether exchanging the two requests would change nothing but names.
    pub(super) fn is_symmetric(&self) -> bool {
        self.requests[0] == self.requests[1]
    }

    /// Whether one user sends one request twice.
    pub(super) fn is_repetition(&self) -> bool {
        self.is_symmetric() && !self.order.race.has_two_visits
    }

    /// Whether exchanging the two requests would not even change names.
    pub(super) fn is_mirror_image(&self) -> bool {
        self.is_repetition() && self.variant == Variant::default() && self.revealing_write().is_none()
    }

    /// If no read shows either request at once, the next write that a read does show. A sign-in may reveal what a sign-up has stored.
    pub(super) fn revealing_write(&self) -> Option<usize> {
        let writes = self.lesson.plan.writes();
        let is_shown =
            |position: usize| self.lesson.model.reads.values().any(|read| read.shows(position + 1));
        let mut shown =
            (0..writes.len()).filter(|position| is_shown(*position)).map(|position| writes[position]);

        if shown.clone().any(|write| self.requests.contains(&write)) {
            return None;
        }
        shown.find(|write| *write > self.last_write())
    }

    /// The position in the visit of the later write of the two.
    pub(super) fn last_write(&self) -> usize {
        let writes = self.requests.into_iter().filter(|index| self.lesson.plan.requests[*index].is_write);
        writes.max().expect("a pair has a write")
    }

    pub(super) fn is_write(&self, side: Side) -> bool {
        self.lesson.plan.requests[self.requests[side.index()]].is_write
    }

    pub(super) fn is_recorded_as_refused(&self, side: Side) -> bool {
        self.lesson.plan.requests[self.requests[side.index()]].entry.is_refused()
    }

    pub(super) fn is_deletion(&self, side: Side) -> bool {
        let label = self.label(side).to_lowercase().replace(['-', '_'], "");
        DELETING_WORDS.iter().any(|word| label.contains(word))
    }

    pub(super) fn label(&self, side: Side) -> String {
        self.lesson.plan.label(self.requests[side.index()])
    }

    pub(super) fn name(&self, side: Side) -> String {
        format!("`{}`", self.label(side))
    }
}

/// The requests that one visit sends before both of a race. `write` is the earlier write of the two.
fn requests_before(
    plan: &Plan,
    requests: [usize; 2],
    write: usize,
    placement: Placement,
) -> Result<Vec<usize>, String> {
    let last = requests[0].max(requests[1]);
    let needed = plan.needs(last);
    if needed.contains(&write) && placement != Placement::Repeated {
        return Err(format!("{} needs what {} creates", plan.name(last), plan.name(write)));
    }

    let is_sent = |index: &usize| match placement {
        Placement::Early => *index != write && needed.contains(index),
        Placement::Late => *index != write && !plan.needs(*index).contains(&write),
        Placement::Repeated => true,
    };
    Ok((0..write).chain((write..last).filter(is_sent)).collect())
}

/// Plays these requests of a new visit. With `keeps_caches_cold`, it leaves out the reads that give nothing to later requests.
async fn play_requests(
    server: &Server<'_>,
    plan: &Plan,
    requests: Vec<usize>,
    keeps_caches_cold: bool,
) -> Result<Session, String> {
    let mut session = server.begin_session(plan);

    for index in requests {
        let request = &plan.requests[index];
        let gives_something = plan.variables.iter().any(|variable| variable.request == index)
            || request.entry.response.cookies().next().is_some();
        if keeps_caches_cold && !request.is_write && !gives_something {
            continue;
        }

        let sent = advance(server, plan, &mut session, index, Names::Nowhere).await;
        sent.map_err(|mismatch| {
            format!("before it, {} gets {}", plan.name(index), mismatch.transcript.outcome())
        })?;
        server.io.sleep(server.every).await;
    }
    Ok(session)
}
