//! Faults that only this cluster has: verbs beyond those of every system, and commands from operators to nodes.

use firedrill::drill::{Token, Trace};
use firedrill::scenario::{Args, ways};
use firedrill_core::config::Secret;
use firedrill_core::io::{Command, Reply};
use firedrill_core::netting::names::{Account, Scope};

use super::clients::euro;
use super::cluster::Cluster;
use super::standing::{Effect, Order};
use crate::engine::{Database, ExtraFault, Fault, OwnFault, StoreFault, Way};
use crate::scenario::model::{Action, FloodKind, HostIx, Scenario, StoreSpec, StoreState};

/// What `rotate_secret` replaces the configured secret with.
const NEXT_SECRET: &str = "the next secret for drills";

impl Cluster<'_, '_> {
    /// Carries out a verb of this cluster. Lasting effects are stored under the token.
    pub(super) fn act(&mut self, Action { verb, args }: &Action, token: Token) -> Vec<Trace> {
        let hosts = args.hosts("target");
        let told = match verb.name {
            "pause_issuance" => {
                self.standing.begin(token, Effect::Hush(hosts.to_vec()));
                self.operate(hosts, Order::Pause)
            }
            "resume_issuance" => self.operate(hosts, Order::Resume),
            "confirm_clock" => self.operate(hosts, Order::ConfirmClock),
            "accept_loss" => self.accept_loss(hosts),
            "call" => self.call_step(args),
            "fail_accept" => self.inject(hosts.iter().copied().map(ExtraFault::FailAccept)),
            "fail_lookups" => self.inject(hosts.iter().copied().map(ExtraFault::FailLookups)),
            "foreign_frames" => self.inject(hosts.iter().copied().map(ExtraFault::ForeignFrames)),
            "state_folder" => {
                self.standing.begin(token, Effect::StateFolder(hosts.to_vec()));
                self.inject(hosts.iter().map(|&host| ExtraFault::StateFolder { host, accepts_losses: false }))
            }
            "takeover" => self.inject([ExtraFault::Takeover]),
            "evict" => {
                let nodes: Vec<_> = hosts.iter().map(|host| self.scenario.hosts[host.0].id.clone()).collect();
                self.standing.begin(token, Effect::Eviction(nodes.clone()));
                self.inject(nodes.into_iter().map(|node| ExtraFault::Eviction { node, is_evicted: true }))
            }
            "backup_store" => self.inject([ExtraFault::Backup]),
            "tamper_balance" => {
                let Some(Ok(account)) = args.text("account").map(Account::new) else { return Vec::new() };
                self.standing.begin(token, Effect::Altered(account.clone()));
                self.inject([ExtraFault::Balance { account, currency: euro(), is_altered: true }])
            }
            "wrong_store" | "move_store" if self.engine.runs_whole_nodes() => {
                let database = match args.text("leads_to") {
                    Some("empty") => Database::Empty,
                    Some("copy") => Database::Copy,
                    Some("standby") => Database::Standby,
                    Some("original") => Database::Original,
                    _ => Database::Backup,
                };
                let effect = if database.is_current() {
                    Effect::Move
                } else {
                    Effect::WrongStore(hosts.to_vec(), database)
                };
                self.standing.begin(token, effect);
                self.inject(hosts.iter().map(|host| ExtraFault::Redirect(*host, database)))
            }
            "move_store" => false,
            "wrong_store" => {
                // To the core, a store that its node refuses is away.
                let away = StoreSpec { state: StoreState::Away, ..StoreSpec::GOOD };
                let faults = self.standing.begin(token, Effect::Store(hosts.to_vec(), away));
                return self.strike_all(&faults);
            }
            "store" => {
                let all = || (0..self.scenario.hosts.len()).map(HostIx).collect();
                let on = if args.0.contains_key("on") { args.hosts("on").to_vec() } else { all() };
                let faults = self.standing.begin(token, Effect::Store(on, StoreSpec::of(args)));
                return self.strike_all(&faults);
            }
            _ => return self.strike_all(&strikes(verb.name, args, self.scenario)),
        };
        vec![Trace::Acted(told)]
    }

    /// Applies faults, and returns whether any of them changed something.
    pub(super) fn inject(&mut self, faults: impl IntoIterator<Item = ExtraFault>) -> bool {
        let mut acted = false;

        for fault in faults {
            self.engine.flush(&mut self.observer);
            if !self.engine.inject(&fault) {
                continue;
            }

            acted = true;
            self.applied += 1;
            self.last_fault = self.engine.now();
            self.log.injected(self.last_fault, &fault, self.scenario);
            if let Some(model) = &mut self.observer.calls.model {
                model.extra_fault(&self.observer.world, self.last_fault, &fault);
            }
            let at = self.last_fault;
            self.observer.monitor(|monitor, world| monitor.extra_fault(world, at, &fault));
        }
        acted
    }

    pub(super) fn strike_all(&mut self, faults: &[Fault]) -> Vec<Trace> {
        faults.iter().map(|fault| Trace::Fault(self.strike(fault))).collect()
    }

    /// The operator sends commands to nodes; returns whether that changed anything for a node that received one. A
    /// node that does not run receives none, and has forgotten earlier ones when it runs again.
    pub(super) fn operate(&mut self, hosts: &[HostIx], order: Order) -> bool {
        let mut acted = false;
        for &host in hosts {
            let (changes, command, told) = match order {
                Order::Pause => {
                    self.hushed.insert(host);
                    (true, Command::PauseIssuance { paused: true }, "pause the issuance of")
                }
                Order::Resume => {
                    let hushed = self.hushed.remove(&host);
                    (hushed, Command::PauseIssuance { paused: false }, "resume the issuance of")
                }
                Order::ConfirmClock => (true, Command::ConfirmClock, "confirm the clock of"),
            };
            if let Some(Ok(_)) = self.engine.command(host, command, &mut self.observer) {
                acted |= changes;
                self.note_word(told, host);
            }
        }
        acted
    }

    /// The operator has nodes give up what they lack; whether any of them lacked something.
    fn accept_loss(&mut self, hosts: &[HostIx]) -> bool {
        let mut acted = false;
        for &host in hosts {
            let reply = self.engine.command(host, Command::AcceptLoss, &mut self.observer);
            if let Some(Ok(Reply::LossAccepted { rows: 1.. })) = reply {
                acted = true;
                self.note_word("accept the loss in", host);
            }
        }
        acted
    }

    /// A node took the operator's word.
    fn note_word(&mut self, told: &str, host: HostIx) {
        self.last_fault = self.engine.now();
        self.log.told(self.last_fault, told, host, self.scenario);
    }
}

/// The faults of a verb that strikes once.
fn strikes(verb: &str, args: &Args, scenario: &Scenario) -> Vec<Fault> {
    let on_ways = |from| ways(args.hosts(from), args.hosts("to"));
    let faults: Vec<OwnFault> = match verb {
        "half_open" => Some(on_ways("from"))
            .filter(|ways| !ways.is_empty())
            .map(OwnFault::HalfOpen)
            .into_iter()
            .collect(),
        "forge_frames" => {
            let forge = |(sender, to): Way| {
                let sender = scenario.hosts.get(sender.0)?.id.clone();
                Some(OwnFault::Forge { sender, to, count: args.size("count") })
            };
            on_ways("sender").into_iter().filter_map(forge).collect()
        }
        "flood" => {
            let garbage = FloodKind::of(args.text("send").unwrap_or_default());
            let flood = |&to| OwnFault::Flood { to, connections: args.size("connections"), garbage };
            args.hosts("to").iter().map(flood).collect()
        }
        "rotate_secret" => {
            let rotate = |&host: &HostIx| {
                let (old, next) = (scenario.hosts[host.0].config.secret.clone(), Secret::new(NEXT_SECRET));
                let (signs, accepts) = match args.text("stage") {
                    Some("install") => (old, vec![next]),
                    Some("use") => (next, vec![old]),
                    _ => (next, Vec::new()),
                };
                OwnFault::Secrets { host, signs, accepts }
            };
            args.hosts("target").iter().map(rotate).collect()
        }
        "crash_store" => vec![OwnFault::Store(StoreFault::Crash)],
        "store_clock_step" => {
            let by_us = args.offset_us("by").unwrap_or_default();
            vec![OwnFault::Store(StoreFault::ClockStep(by_us))]
        }
        "tamper_journal" => {
            let scope = args.text("scope").and_then(|scope| Scope::new(scope).ok());
            scope.map(|scope| OwnFault::Store(StoreFault::Tamper(scope))).into_iter().collect()
        }
        unknown => unreachable!("`{unknown}` has a row and does nothing"),
    };
    faults.into_iter().map(Fault::Own).collect()
}
