//! `[visit]`: repeats a recorded visit with fresh names, and checks after the recovery what became of its writes.
//!
//! ```text
//! HAR file or command ─► recording ─► plan ─► sessions ─► readings ─► model ─► accounts ─► audit
//! ```
//!
//! A [`Plan`](plan::Plan) says which values are fresh, and which are carried from answers. A [`Session`](session::Session) is one visit.
//! The *view* of a session is its answers to all recorded reads. In the set-up, [`learn`] abandons visits after each write, and reads their
//! views later. That gives the [`Model`](model::Model), with which the [`audit`] compares the views of the drill's visits.
//! A [`race`] compares the views after two concurrent requests with those after their serial orders instead.
//!
//! Invariant: nothing is judged that was not the same in every fault-free sample.

mod account;
mod audit;
mod counters;
mod credentials;
mod drill;
mod har;
mod ids;
mod learn;
mod locator;
mod model;
mod nesting;
mod parts;
mod plan;
mod play;
mod race;
mod reading;
mod recording;
mod search;
mod session;
mod sources;
mod summary;
mod transcript;
mod users;
mod words;

use std::sync::Arc;

use firedrill::file::Problems;
use firedrill::scenario::stack::{BuiltIn, Recorded, Stack, VisitKeys};
use firedrill_world::Duration;

use self::audit::Audit;
use self::recording::Recording;
use self::session::Server;
pub(super) use self::transcript::show_request;
use super::effects::Effects;
use super::io::{Io, Notice};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(600);
/// The default of `every` spreads a visit over this time, within these bounds.
const VISIT_TAKES: Duration = Duration::from_millis(2_500);
const EVERY_MIN: Duration = Duration::from_millis(50);
const EVERY_MAX: Duration = Duration::from_millis(250);

#[derive(Debug, Clone)]
pub(crate) struct RecordedVisit {
    client: BuiltIn,
    keys: Arc<VisitKeys>,
    /// Before any learning.
    effects: Effects,
    /// `None` if a command is recorded in the set-up.
    recording: Option<Arc<Recording>>,
}

pub(super) fn credentials_of(keys: &VisitKeys) -> Vec<String> {
    let Recorded::Har((path, _)) = &keys.recorded else { return Vec::new() };
    har::load(path, keys).map(|recording| credentials::find(&recording)).unwrap_or_default()
}

impl RecordedVisit {
    pub(super) fn read(
        client: &BuiltIn,
        keys: &VisitKeys,
        stack: &Stack,
        problems: &mut Problems,
    ) -> Option<Self> {
        let effects = Effects::read(stack, problems);
        let mut visit =
            Self { client: client.clone(), keys: Arc::new(keys.clone()), effects, recording: None };
        let Recorded::Har((path, span)) = &keys.recorded else { return Some(visit) };

        let recording = har::load(path, keys).map_err(|error| {
            problems.add(*span, format!("{path} {}", error.why), "this file").help(error.help);
        });
        let recording = recording.ok()?;

        // The deprecated `Scenario` has no place for secrets.
        let secrets = &stack.composed.secrets;
        if credentials::find(&recording).iter().any(|credential| secrets.mask(credential) == *credential) {
            problems
                .add(*span, format!("the credentials in {path} cannot be masked"), "this file")
                .help("run the drill with the command, or read it with `DrillSpec::load`");
        }

        visit.recording = Some(recording);
        Some(visit)
    }

    /// The HAR file, for the list of files that a run has read.
    pub(crate) fn file(&self) -> Option<&str> {
        match &self.keys.recorded {
            Recorded::Har((path, _)) => Some(path),
            Recorded::Command(_) => None,
        }
    }

    pub(super) async fn run(&self, io: &Io) -> Result<(), String> {
        let service = self.client.service.clone().expect("a scenario without a service is refused");
        let recording = match &self.recording {
            Some(recording) => Arc::clone(recording),
            None => Arc::new(self.record(io, &service).await?),
        };

        let port = self.keys.port.map_or_else(|| io.port_of(&service, recording.port), Ok)?;
        let usual_every = (VISIT_TAKES / recording.entries.len() as u32).clamp(EVERY_MIN, EVERY_MAX);
        let every = self.client.every.unwrap_or(usual_every);
        let server = Server::new(io, service, port, self.client.patience, every);

        let lesson = learn::learn(&server, &recording, &self.keys, self.effects.clone()).await?;
        summary::report(io, &recording, &lesson);

        io.await_drill().await;
        let visits = users::work(&server, &lesson).await;

        let mut audit = Audit::new(&server, &lesson, visits, self.client.unsynced_for);
        loop {
            let order = io.next_check().await;
            let judgement = audit.judge(order).await;
            io.notify(Notice::Judged(judgement));
        }
    }

    async fn record(&self, io: &Io, service: &str) -> Result<Recording, String> {
        let Recorded::Command(command) = &self.keys.recorded else {
            unreachable!("a HAR file has been read")
        };
        let port = io.port_of(service, self.keys.port)?;
        let advice = format!("its requests have to go to http://{service}:{port}, without TLS");

        let (ending, captured) = io.run(command.clone(), COMMAND_TIMEOUT, Some(service.to_owned())).await;
        if !ending.is_success() {
            let advice = if captured.is_empty() { format!("; {advice}") } else { String::new() };
            return Err(ending.failure() + &advice);
        }
        if captured.is_empty() {
            return Err(format!(
                "runs `{}`, which sends no HTTP request to {service}; {advice}",
                ending.command
            ));
        }

        Recording::of_command(captured, &self.keys).map_err(|error| {
            format!("runs `{}`, whose recording {}; {}", ending.command, error.why, error.help)
        })
    }
}
