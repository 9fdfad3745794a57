//! The user's code and options, and what a first call of that code shows of the test.

use std::any::TypeId;
use std::time::{Duration, SystemTime};

use firedrill::in_test::Test;
use firedrill::scenario::SYMBOLS;
use firedrill_world::{LinkSpec, Seed};
use serde::{Deserialize, Serialize};
use turmoil::{Builder, Sim};

use crate::barriers::Barriers;
use crate::context::Context;
use crate::hosts::{self, Host};
use crate::io::{Medium, RunIo};
use crate::{clock, logs, panics, teardown};

/// turmoil's own limit must never end a run.
const FOR_EVER: Duration = Duration::from_secs(u32::MAX as u64);
/// 2026-01-01, as on the other engines. turmoil would take the real time.
const EPOCH: Duration = Duration::from_secs(1_767_225_600);

type AddsHosts = Box<dyn Fn(&mut Sim<'static>, &mut Context) + Send + Sync>;
type SetsOptions = Box<dyn Fn(&mut Builder) -> &mut Builder + Send + Sync>;

/// The methods of [`Drill`](crate::Drill) describe the fields.
pub(crate) struct Setup {
    pub(crate) hosts: AddsHosts,
    /// The type of that closure, which is the same each time that a loop creates it.
    pub(crate) identity: TypeId,
    pub(crate) builder: SetsOptions,
    pub(crate) compares_contents: bool,
    pub(crate) spared: Vec<String>,
    pub(crate) tolerated_panics: Vec<String>,
    pub(crate) enter_disk: Option<teardown::EnterDisk>,
    pub(crate) duration: Option<Duration>,
    pub(crate) hang_timeout: Duration,
    pub(crate) loses_power: bool,
    pub(crate) medium: Medium,
    pub(crate) barriers: Vec<Barriers>,
}

/// What is the same in every run of a test.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Layout {
    pub(crate) hosts: Vec<Host>,
    pub(crate) roles: Vec<String>,
    /// Whether it checks something beside what its clients do.
    pub(crate) has_checks: bool,
}

impl Setup {
    pub(crate) fn build(
        &self,
        net: LinkSpec,
        window: u16,
        removes_fail_rate: bool,
        seed: &Seed,
    ) -> (Sim<'static>, Context) {
        let mut builder = Builder::new();
        builder.epoch(SystemTime::UNIX_EPOCH + EPOCH).tcp_capacity(window.into());
        builder.min_message_latency(net.latency_min).max_message_latency(net.latency_max);
        clock::set_epoch(EPOCH);

        let mut sim =
            (self.builder)(&mut builder).rng_seed(seed.rng().u64()).simulation_duration(FOR_EVER).build();
        clock::set_epoch(sim.since_epoch());
        if removes_fail_rate {
            sim.set_fail_rate(0.0);
        }

        let mut context = Context::new(seed.fork("setup"));
        (self.hosts)(&mut sim, &mut context);
        (sim, context)
    }

    /// Calls the setup for a simulation that is thrown away. The error says why the test cannot be drilled.
    pub(crate) fn layout(&self) -> Result<Layout, String> {
        if self.sets_latency() {
            return Err(
                "`builder` sets a latency, which scenario files and reports would not know of; write it as \
                        .scenario(\"[net]\\nlatency = '1ms..100ms'\")"
                    .to_owned(),
            );
        }

        let seed = Seed::from_u64(1);
        let io = RunIo::new(&seed, self.medium);
        let layout = logs::listening(Vec::new(), false, || {
            let build = || {
                io.enter(|| {
                    panics::guarded(|| self.build(LinkSpec::DEFAULT, crate::window::USUAL, false, &seed))
                })
            };
            // A panic that a task has caught fails the first run, if it is not tolerated.
            let (built, _) = panics::tolerating(vec![String::new()], build);
            let (sim, context) = built.map_err(|failure| format!("the setup {}", failure.describe()))?;

            let roles = context.roles.iter().map(|role| role.name.to_owned()).collect();
            let hosts = io.enter(|| teardown::dropping(|| hosts::of(sim)));
            Ok::<_, String>(Layout { hosts, roles, has_checks: context.has_checks() })
        })?;

        if !panics::are_seen() {
            return Err("a panic hook has replaced firedrill's, so a panic in a spawned task would pass; let it call the \
                        hook that `take_hook` returns"
                .to_owned());
        }
        layout.check().map(|()| layout)
    }

    /// Whether the user's options set a latency. The builder does not tell, but it refuses a minimum above the maximum.
    fn sets_latency(&self) -> bool {
        [Duration::ZERO, FOR_EVER].into_iter().any(|latency| {
            let mut builder = Builder::new();
            let builder = (self.builder)(builder.min_message_latency(latency).max_message_latency(latency));
            if latency.is_zero() {
                builder.max_message_latency(latency)
            } else {
                builder.min_message_latency(latency)
            };
            panics::caught(|| drop(builder.build())).is_err()
        })
    }
}

impl Layout {
    pub(crate) fn describe(&self, test: &mut Test) {
        test.hosts = self.hosts.iter().map(|host| host.name.clone()).collect();
        test.clients =
            self.hosts.iter().filter(|host| host.is_client).map(|host| host.name.clone()).collect();
    }

    fn check(&self) -> Result<(), String> {
        let clients = || self.hosts.iter().filter(|host| host.is_client);
        if self.hosts.is_empty() {
            return Err(
                "the test has no client and no host; add them with `sim.client` and `sim.host`".to_owned()
            );
        }
        if clients().count() > 0 && clients().all(|client| !client.is_running) {
            return Err("every client has ended inside the setup, so no fault could strike; remove `sim.run()` from it, \
                        and return the assertions that follow as a closure"
                .to_owned());
        }

        for (index, role) in self.roles.iter().enumerate() {
            let is_taken = self.hosts.iter().any(|host| host.name == *role)
                || SYMBOLS.iter().any(|symbol| symbol.name == role)
                || self.roles[..index].contains(role);
            if is_taken || hosts::name_in_files(role) != *role {
                return Err(format!(
                    "a role cannot be called `{role}`; choose one word that names no host, no other role and no target such as `all`"
                ));
            }
        }
        Ok(())
    }
}
