//! The users of a visit during the drill, and the experiments for which they pause.

use std::cell::{Cell, RefCell};

use firedrill::orchestrator::ClientCall;

use super::counters;
use super::drill::{self, DrillVisit};
use super::learn::{Lesson, SETTLED_AFTER};
use super::model::{Difference, State};
use super::play::{Names, advance, play};
use super::race;
use super::session::{Server, Session};
use crate::workloads::io::{Mailbox, Notice, RaceOrder, RaceVerdict, Task, USERS_MAX, join_all};

struct Users<'a> {
    server: &'a Server<'a>,
    lesson: &'a Lesson,
    visits: RefCell<Vec<DrillVisit>>,
    /// How many users are in the middle of a visit.
    busy: Cell<usize>,
    /// Whether visits that overlap leave each other alone. `None` until a step asks for several users.
    are_independent: Cell<Option<bool>>,
    is_paused: Cell<bool>,
}

enum Experiment {
    Race(Box<RaceOrder>),
    Independence,
}

/// Plays visits until the drill is over. Returns those that have sent a write.
pub(super) async fn work(server: &Server<'_>, lesson: &Lesson) -> Vec<DrillVisit> {
    let users = Users {
        server,
        lesson,
        visits: RefCell::default(),
        busy: Cell::new(0),
        are_independent: Cell::new(None),
        is_paused: Cell::new(false),
    };

    // Experiments come first, so that one at the start of the drill has no visit to wait for.
    let mut tasks: Vec<Task<'_>> = vec![Box::pin(users.experiment())];
    for number in 0..USERS_MAX {
        tasks.push(Box::pin(users.user(number)));
    }
    join_all(tasks).await;

    users.visits.take()
}

impl Users<'_> {
    async fn user(&self, number: usize) {
        let io = self.server.io;
        let is_wanted = |mailbox: &Mailbox| {
            number == 0 || number <= mailbox.further_users && self.are_independent.get() == Some(true)
        };

        // The second user keeps step with the first, so that equal requests meet. The others begin later, so that different ones do.
        let mut is_late = number > 1;
        loop {
            io.until(|mailbox| {
                (mailbox.is_drill_over || is_wanted(mailbox) && !self.is_paused.get()).then_some(())
            })
            .await;
            if io.is_drill_over() {
                return;
            }
            if std::mem::take(&mut is_late) {
                let requests = io.draw(1, self.lesson.plan.requests.len() as u64).await;
                drill::pause(self.server, self.server.every * requests as u32).await;
                continue;
            }

            self.busy.set(self.busy.get() + 1);
            let visit = drill::visit(self.server, self.lesson).await;
            self.busy.set(self.busy.get() - 1);
            self.visits.borrow_mut().extend(visit);
        }
    }

    async fn experiment(&self) {
        let io = self.server.io;
        // `None` keeps waiting, and `Some(None)` ends the loop.
        let next = |mailbox: &mut Mailbox| {
            if let Some(order) = mailbox.race.take() {
                Some(Some(Experiment::Race(Box::new(order))))
            } else if mailbox.further_users > 0 && self.are_independent.get().is_none() {
                Some(Some(Experiment::Independence))
            } else if mailbox.is_drill_over {
                Some(None)
            } else {
                None
            }
        };

        while let Some(experiment) = io.until(next).await {
            self.is_paused.set(true);
            match experiment {
                Experiment::Race(order) => self.race(&order).await,
                Experiment::Independence => self.test_independence().await,
            }
            self.is_paused.set(false);
        }
    }

    /// Waits for the visits that have begun. Only an experiment sends requests from then on.
    async fn take_over(&self) {
        let io = self.server.io;
        io.until(|_| (self.busy.get() == 0).then_some(())).await;
        io.mailbox().is_experimenting = true;
    }

    async fn race(&self, order: &RaceOrder) {
        let io = self.server.io;
        let verdict = race::play(self.server, self.lesson, order, &|| Box::pin(self.take_over())).await;
        io.mailbox().is_experimenting = false;

        let has_overlapped = matches!(verdict, RaceVerdict::Holds | RaceVerdict::Fails(_));
        io.notify(Notice::Raced(verdict));
        io.call(ClientCall::EndRace { has_overlapped });
    }

    /// Visits that share an account, or that take the newest id from a list, disturb each other without any race. The checks would
    /// blame the service for that.
    async fn test_independence(&self) {
        let io = self.server.io;
        let work = async {
            self.take_over().await;
            self.alternate().await
        };

        let result = io.in_copy(Box::pin(work)).await.unwrap_or(Err("the run ends".to_owned()));
        if let Err(why) = &result {
            io.notify(Notice::RaceWarning(format!(
                "visits do not overlap, as two that take turns disturb each other: {why}; let each visit create an account of its own"
            )));
        }
        self.are_independent.set(Some(result.is_ok()));
    }

    /// Plays two visits that take turns with their requests, and compares their views with the model.
    async fn alternate(&self) -> Result<(), String> {
        let Self { server, lesson, .. } = self;
        let plan = &lesson.plan;
        let counts = counters::read(server, lesson).await;

        let mut sessions = [(); 2].map(|()| server.begin_session(plan));
        for index in 0..plan.requests.len() {
            // Whoever comes first in one turn comes last in the next, as it may when both send at once.
            sessions.reverse();
            for session in &mut sessions {
                let sent = advance(server, plan, session, index, Names::InReadsById).await;
                sent.map_err(|_| format!("{} does not go as it was recorded", plan.name(index)))?;
            }
            server.io.sleep(server.every).await;
        }
        server.io.sleep(SETTLED_AFTER).await;

        let later_counts = counters::read(server, lesson).await;
        for (counter, (before, after)) in lesson.counters.iter().zip(counts.into_iter().zip(later_counts)) {
            if before.zip(after).is_some_and(|(before, after)| !counter.is_moved_by_visits(after - before, 2))
            {
                return Err(format!("`{}` differs", counter.name()));
            }
        }

        let mut differences = Vec::new();
        for session in &sessions {
            differences.extend(self.differences(session).await);
        }
        if differences.is_empty() {
            return Ok(());
        }

        // What a visit lacks even if it is alone, as on a list that is longer than a page, is no disturbance.
        let alone = play(server, plan, plan.writes().len(), Names::Nowhere)
            .await
            .map_err(|_| "a later visit fails")?;
        server.io.sleep(SETTLED_AFTER).await;
        let usual = self.differences(&alone.session).await;

        match differences.iter().find(|difference| !usual.contains(difference)) {
            Some(difference) => Err(format!("{} differs", plan.name(difference.read))),
            None => Ok(()),
        }
    }

    /// How the view of a complete visit differs from the model.
    async fn differences(&self, session: &Session) -> Vec<Difference> {
        let Self { server, lesson, .. } = self;
        let state = State::after(lesson.plan.writes().len());

        let view = lesson.view(server, session, state, &lesson.needed_reads()).await;
        lesson.model.differences(state, &view)
    }
}
