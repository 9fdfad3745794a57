//! The promises of `src/core/spec/gossip.md`.

use std::net::SocketAddr;
use std::time::Duration;

use firedrill_core::io::{CloseReason, Event};
use firedrill_core::wire::Reject;

use crate::oracles::promises::episode::Change;
use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::row::{Check, Due, Evidence, Needs, Promise, Simulates, Timed};
use crate::oracles::promises::settings::{Settings, millis, seconds};
use crate::oracles::promises::situation::{Situation, ms, offset};
use crate::planning::planned::one;
use crate::scenario::catalog::{action, between, on};
use crate::scenario::model::{Action, Host, HostIx, Target, Value};

const BOUNDS: &str = "src/core/spec/gossip.md, Bounds after a heal";
const CONNECTIONS: Needs = Needs::gossip(2..=3).on(Simulates::Connections);

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
    Promise {
        name: "views_form",
        claim: "Nodes that start together see each other.",
        source: BOUNDS,
        needs: Needs::gossip(2..=12),
        situation: |_| {},
        check: Check::Within(Timed {
            formula: "3 (p + L)",
            span: |settings| settings.rounds(3),
            due: views_form,
        }),
    },
    Promise {
        name: "ready_after_start",
        claim: "A node has caught up 3 rounds after it sees a peer, or after S if it stays alone.",
        source: "src/core/spec/gossip.md, Counters",
        needs: Needs::gossip(2..=4),
        situation: restart_alone_or_not,
        check: Check::Within(Timed {
            formula: "3 p, or S + p",
            span: |settings| settings.round(),
            due: ready_after_start,
        }),
    },
    Promise {
        name: "dead_member_leaves",
        claim: "A killed member of a small cluster leaves every view.",
        source: BOUNDS,
        needs: Needs::gossip(2..=5),
        situation: |situation| _ = situation.strike("kill"),
        check: Check::Within(Timed {
            formula: "S + L",
            span: |settings| settings.suspicion + settings.delay,
            due: |facts, host| dead_member_leaves(facts, host, false),
        }),
    },
    Promise {
        name: "dead_member_leaves_large",
        claim: "A killed member of a large cluster leaves every view.",
        source: "src/core/spec/gossip.md, Large clusters",
        needs: Needs::gossip(9..=14),
        situation: |situation| _ = situation.strike("kill"),
        check: Check::Within(Timed {
            formula: "max(S, 5 P) + 10 (p + L)",
            span: |settings| {
                settings.suspicion.max(settings.push * 5) + (settings.round() + settings.delay) * 10
            },
            due: |facts, host| dead_member_leaves(facts, host, true),
        }),
    },
    Promise {
        name: "goodbye_removes",
        claim: "A member of a small cluster that says goodbye leaves every view at once.",
        source: "src/core/spec/gossip.md, Departure",
        needs: Needs::gossip(2..=5),
        situation: |situation| _ = situation.strike("stop"),
        check: Check::Within(Timed { formula: "L", span: |settings| settings.delay, due: goodbye_removes }),
    },
    Promise {
        name: "departure_ends",
        claim: "A node is gone soon after its goodbye, even if its peers cannot be reached.",
        source: "src/core/spec/gossip.md, Departure",
        needs: CONNECTIONS,
        situation: stop_while_cut_off,
        check: Check::Within(Timed { formula: "250 ms", span: |_| millis(250), due: departure_ends }),
    },
    Promise {
        name: "restart_rejoins",
        claim: "A node that restarts or joins is in every view, and sees all others.",
        source: BOUNDS,
        needs: Needs::gossip(2..=10),
        situation: |situation| restart(situation, None),
        check: Check::Within(Timed {
            formula: "3 (p + L)",
            span: |settings| settings.rounds(3),
            due: restart_rejoins,
        }),
    },
    Promise {
        name: "earlier_clock_rejoins",
        claim: "A node that restarts with an earlier clock rejoins by refuting its old record.",
        source: BOUNDS,
        needs: Needs::gossip(2..=4),
        situation: |situation| restart(situation, Some(offset(3_600_000, false))),
        check: Check::Within(Timed {
            formula: "4 (p + L)",
            span: |settings| settings.rounds(4),
            due: earlier_clock_rejoins,
        }),
    },
    Promise {
        name: "moved_seeds_found",
        claim: "Nodes that all restart at new addresses find each other by their seeds' names.",
        source: BOUNDS,
        needs: Needs::gossip(2..=3),
        situation: move_all,
        check: Check::Within(Timed {
            formula: "10 s + 3 (p + L)",
            span: |settings| seconds(10) + settings.rounds(3),
            due: moved_seeds_found,
        }),
    },
    Promise {
        name: "only_seed_found",
        claim: "Running nodes find their only seed by its name when it returns at a new address, although it has no seed itself.",
        source: BOUNDS,
        needs: Needs::gossip(2..=3).on(Simulates::WholeNode),
        situation: move_the_only_seed,
        check: Check::Within(Timed {
            formula: "10 s + 3 (p + L)",
            span: |settings| seconds(10) + settings.rounds(3),
            due: only_seed_found,
        }),
    },
    Promise {
        name: "short_absence_heals",
        claim: "Views agree again after a partition or a pause of at most 20 S.",
        source: BOUNDS,
        needs: Needs::gossip(2..=10),
        situation: |situation| absence(situation, 2, 12),
        check: Check::Within(Timed {
            formula: "4 (p + L)",
            span: |settings| settings.rounds(4),
            due: |facts, host| absence_heals(facts, host, false),
        }),
    },
    Promise {
        name: "long_absence_heals",
        claim: "Views agree again after a partition or a pause that outlasts the tombstones.",
        source: BOUNDS,
        needs: Needs::gossip(2..=4),
        situation: |situation| absence(situation, 21, 45),
        check: Check::Within(Timed {
            formula: "2 S + 8 p + 4 L",
            span: |settings| settings.suspicion * 2 + settings.round() * 4 + settings.rounds(4),
            due: |facts, host| absence_heals(facts, host, true),
        }),
    },
    Promise {
        name: "half_open_recovers",
        claim: "A connection that silently delivers nothing is replaced, and the views stay or become complete.",
        source: "src/core/spec/gossip.md, Half open one way",
        needs: CONNECTIONS,
        situation: half_open,
        check: Check::Always(Timed {
            formula: "",
            span: |settings| half_open_bound(settings) + settings.suspicion,
            due: half_open_recovers,
        }),
    },
    Promise {
        name: "rotation_loses_nothing",
        claim: "No frame is refused while the secret is replaced in three stages.",
        source: "docs/cluster/operate.md, Replace the secret",
        needs: CONNECTIONS,
        situation: rotate,
        check: Check::Always(Timed {
            formula: "",
            span: |settings| settings.round() * 2,
            due: rotation_loses_nothing,
        }),
    },
    Promise {
        name: "silent_member_buried",
        claim: "A member is recorded as left after 10 S of silence.",
        source: "src/core/spec/gossip.md, Liveness",
        needs: Needs::gossip(2..=3),
        situation: |situation| kill_for(situation, 11),
        check: Check::Invariant {
            rule: "silent_buried",
            evidence: Evidence::Event(|event| matches!(event, Event::MemberConverted { .. })),
        },
    },
    Promise {
        name: "tombstone_pruned",
        claim: "A tombstone is kept for 10 S, and then pruned.",
        source: "src/core/spec/gossip.md, Tombstones and reap memory",
        needs: Needs::gossip(2..=3),
        situation: |situation| kill_for(situation, 22),
        check: Check::Invariant {
            rule: "tombstones_kept",
            evidence: Evidence::Event(|event| matches!(event, Event::MemberReaped { .. })),
        },
    },
    Promise {
        name: "duplicate_id_reported",
        claim: "Two hosts with the same id are reported.",
        source: "src/core/spec/gossip.md, Duplicate id",
        needs: Needs::gossip(2..=4),
        situation: twins,
        check: Check::Invariant {
            rule: "duplicate_told",
            evidence: Evidence::Event(|event| matches!(event, Event::DuplicateNodeId { .. })),
        },
    },
    Promise {
        name: "forged_frame_refused",
        claim: "A frame with a wrong MAC is refused, and the third closes its connection.",
        source: "src/core/spec/gossip.md, Receive path",
        needs: CONNECTIONS,
        situation: forge,
        check: Check::Invariant {
            rule: "frames_authentic",
            evidence: Evidence::Event(|event| matches!(event, Event::Rejected { reason: Reject::Mac, .. })),
        },
    },
    Promise {
        name: "replay_refused",
        claim: "A frame that is sent again is refused.",
        source: "src/core/spec/gossip.md, Receive path",
        needs: Needs::gossip(2..=3),
        situation: replay,
        check: Check::Invariant {
            rule: "seq_monotone",
            evidence: Evidence::Event(|event| {
                matches!(event, Event::Rejected { reason: Reject::Replay, .. })
            }),
        },
    },
    Promise {
        name: "idle_stranger_closed",
        claim: "A connection that delivers no frame within max(4 S, 10 s) is closed.",
        source: "src/core/spec/gossip.md, Idle limit",
        needs: Needs::gossip(1..=3).on(Simulates::Connections),
        situation: |situation| flood(situation, 3),
        check: Check::Invariant {
            rule: "idle_closed",
            evidence: Evidence::Event(|event| {
                matches!(event, Event::InboundClosed { reason: CloseReason::Idle, .. })
            }),
        },
    },
    Promise {
        name: "stranger_makes_room",
        claim: "At 128 inbound connections, a new one replaces the oldest stranger.",
        source: "src/core/spec/gossip.md, Oldest stranger makes room",
        needs: Needs::gossip(1..=3).on(Simulates::Connections),
        situation: |situation| flood(situation, 140),
        check: Check::Invariant {
            rule: "strangers_make_room",
            evidence: Evidence::Event(|event| {
                matches!(event, Event::InboundClosed { reason: CloseReason::Displaced, .. })
            }),
        },
    },
];

/// All views have to be complete. That is due once for the whole cluster, so it is charged to the first node.
fn views_agree(facts: &Facts, host: HostIx) -> Option<Due> {
    let is_first = facts.running.iter().next() == Some(host);
    (is_first && facts.running.len() > 1 && facts.is_plain())
        .then(|| Due::new(facts.gossip.changed_at, facts.are_views_complete()))
}

fn views_form(facts: &Facts, host: HostIx) -> Option<Due> {
    if !facts.gossip.is_first_start() || !facts.are_seeds(facts.starters) {
        return None;
    }
    views_agree(facts, host)
}

fn restart_alone_or_not(situation: &mut Situation) {
    let host = situation.host();
    let victims = if situation.draw.one_in(2) { Target::ALL } else { one(host) };

    let at_ms = situation.when_calm(on("kill", victims)) + situation.draw.between(1, 3_000);
    situation.at(at_ms, on("restart", one(host)));
    situation.wait_until(at_ms + ms(situation.settings.suspicion + situation.settings.rounds(6)));
}

fn ready_after_start(facts: &Facts, host: HostIx) -> Option<Due> {
    let process = facts.process(host);
    let is_undisturbed = facts.active().contains(host) && process.awake_since == process.booted_at;
    if !is_undisturbed || !facts.is_uniform || !facts.has_right_rates {
        return None;
    }

    let due = Due::new(process.booted_at, process.has_caught_up);
    match process.met_peer_at {
        None => Some(due.plus(facts.settings.ready_alone() - facts.settings.round())),
        // A round counts only with a peer in view, and one round ends the wait of a node that is alone again.
        Some(met_at)
            if facts.gossip.changed_at <= met_at
                && process.view.len() > 1
                && facts.is_plain()
                && !facts.is_cut() =>
        {
            Some(Due { since: met_at, ..due }.plus(facts.settings.ready_with_peer() - facts.settings.round()))
        }
        Some(_) => None,
    }
}

fn is_out_of_views(facts: &Facts, host: HostIx) -> bool {
    facts.running.without(host).iter().all(|viewer| !facts.process(viewer).view.contains(host))
}

fn dead_member_leaves(facts: &Facts, host: HostIx, is_large: bool) -> Option<Due> {
    let (before, changes) = facts.gossip.since_healthy()?;
    let only_kills = changes.iter().all(|change| matches!(change, Change::Kill(_)));

    // Members of a large cluster pass on the beats of a dead one, and tell them again after a heal.
    let is_sole = !is_large
        || (changes.len() == 1 && before.running.len() == facts.settings.hosts && !facts.has_had_absence);
    let applies = facts.settings.is_large() == is_large && only_kills && is_sole && !facts.running.is_empty();
    if !applies || !changes.contains(&Change::Kill(host)) {
        return None;
    }
    Some(Due::new(facts.process(host).down_at?, is_out_of_views(facts, host)))
}

fn goodbye_removes(facts: &Facts, host: HostIx) -> Option<Due> {
    let (before, changes) = facts.gossip.since_healthy()?;
    if changes != [Change::Stop(host)] || before.running.len() < 2 || facts.settings.is_large() {
        return None;
    }
    Some(Due::new(facts.process(host).goodbye_at?, is_out_of_views(facts, host)))
}

fn stop_while_cut_off(situation: &mut Situation) {
    let (host, at_ms) = situation.strike("isolate");
    let wait_ms = situation.draw.between(1, ms(situation.settings.suspicion * 2));
    situation.at(at_ms + wait_ms, on("stop", one(host)));
}

fn departure_ends(facts: &Facts, host: HostIx) -> Option<Due> {
    let process = facts.process(host);
    let goodbye_at = process.goodbye_at?;
    let is_undisturbed = !facts.is_paused(host) && process.awake_since <= goodbye_at && facts.has_right_rates;
    is_undisturbed.then(|| Due::new(goodbye_at, process.down_at.is_some()))
}

fn restart(situation: &mut Situation, wall: Option<Value>) {
    let verb = situation.draw.pick(&["kill", "stop"]);
    let (host, at_ms) = situation.strike(verb);

    let suspicion_ms = ms(situation.settings.suspicion);
    let longest_ms =
        if wall.is_some() { 8 * suspicion_ms } else { situation.draw.pick(&[1, 3, 25]) * suspicion_ms };
    let down_ms = situation.draw.between(300, longest_ms);
    situation.at(at_ms + down_ms, on("restart", one(host)).with_some("wall", wall));
}

/// The boot with which an episode ends, if nothing else happened but the end of that host's previous boot.
fn sole_boot(facts: &Facts) -> Option<Change> {
    match *facts.gossip.since_healthy()?.1 {
        [boot] => Some(boot),
        [
            Change::Kill(ended) | Change::Stop(ended),
            boot @ (Change::Start(host) | Change::Reboot(host, _) | Change::Move(host)),
        ] if ended == host => Some(boot),
        _ => None,
    }
}

fn restart_rejoins(facts: &Facts, host: HostIx) -> Option<Due> {
    let (Change::Start(started) | Change::Join(started)) = sole_boot(facts)? else { return None };
    // A node finds only its seeds by itself, and latecomers are nobody's seeds.
    if !facts.has_right_clocks || !facts.are_seeds(facts.running.without(started)) {
        return None;
    }
    views_agree(facts, host)
}

fn earlier_clock_rejoins(facts: &Facts, host: HostIx) -> Option<Due> {
    let Change::Reboot(started, ..0) = sole_boot(facts)? else { return None };

    // The peers have to hold the old record, and to know its address.
    let has_record = facts.hosts[started.0].last_downtime? < facts.settings.suspicion * 9;
    if !has_record || !facts.are_seeds(facts.running) || facts.boots() > facts.settings.hosts + 1 {
        return None;
    }
    views_agree(facts, host)
}

fn restart_elsewhere(host: HostIx) -> Action {
    let number = u8::try_from(100 + host.0).expect("the cluster is small");
    on("restart", one(host)).with("addr", Value::Address(SocketAddr::from(([192, 168, 0, number], 7946))))
}

fn move_all(situation: &mut Situation) {
    situation.require_seed_names();
    let mut at_ms = situation.when_calm(on("kill", Target::ALL));

    for host in 0..situation.hosts.len() {
        at_ms += situation.draw.between(1, 2_000);
        situation.at(at_ms, restart_elsewhere(HostIx(host)));
    }
}

fn moved_seeds_found(facts: &Facts, host: HostIx) -> Option<Due> {
    let (_, changes) = facts.gossip.since_healthy()?;
    let only_moves = changes.iter().all(|change| matches!(change, Change::Kill(_) | Change::Move(_)));
    let have_moved = facts.running.iter().all(|node| changes.contains(&Change::Move(node)));

    if !facts.has_seed_names
        || !facts.has_right_clocks
        || !only_moves
        || !have_moved
        || !facts.are_seeds(facts.running)
    {
        return None;
    }
    views_agree(facts, host)
}

/// A node that starts looks up its seeds anyway. Only one that keeps running depends on the later lookups.
fn move_the_only_seed(situation: &mut Situation) {
    let seed = HostIx(0);
    let address = situation.hosts[seed.0].listens_at();
    let seeds_of = |host: &Host| if host.listens_at() == address { Vec::new() } else { vec![address] };

    situation.require_seed_names();
    let is_only_seed = situation.hosts.iter().all(|host| host.config.seed_peers == seeds_of(host));
    situation.require(is_only_seed, "nodes.seeds = \"first\"");
    for host in &mut situation.hosts {
        host.config.seed_peers = seeds_of(host);
    }

    // Any lookup may be the last that works, so the seed moves after one, two or three of them.
    let verb = situation.draw.pick(&["kill", "stop"]);
    let at_ms = situation.when_calm(on(verb, one(seed))) + situation.draw.between(300, 25_000);
    situation.at(at_ms, restart_elsewhere(seed));
}

fn only_seed_found(facts: &Facts, host: HostIx) -> Option<Due> {
    let Change::Move(moved) = sole_boot(facts)? else { return None };

    let is_only_seed = facts.seeds.len() == 1 && facts.seeds.contains(moved);
    if !is_only_seed || !facts.has_seed_names || facts.has_failed_lookups || !facts.has_right_clocks {
        return None;
    }
    views_agree(facts, host)
}

/// A partition or a pause of so many suspicion timeouts.
fn absence(situation: &mut Situation, shortest: u64, longest: u64) {
    let host = situation.host();
    let fault = if situation.draw.one_in(3) { on("pause", one(host)) } else { situation.partition() };

    let suspicion_ms = ms(situation.settings.suspicion.max(situation.settings.push * 5));
    let lasts_ms = situation.draw.between(shortest * suspicion_ms, longest * suspicion_ms);
    let at_ms = situation.calm_ms();
    situation.during(at_ms, lasts_ms, fault);
}

fn absence_heals(facts: &Facts, host: HostIx, is_long: bool) -> Option<Due> {
    let ([Change::Cut, Change::Heal] | [Change::Pause(_), Change::Resume(_)]) =
        facts.gossip.since_healthy()?.1
    else {
        return None;
    };

    // Dead connections prolong the absence.
    let apart = facts.gossip.changed_at.since(facts.gossip.began_at) + facts.settings.rounds(0);
    if (apart > facts.settings.suspicion * 20) != is_long || facts.is_cut() || !facts.are_seeds(facts.running)
    {
        return None;
    }
    views_agree(facts, host)
}

fn half_open(situation: &mut Situation) {
    let from = situation.host();
    let others = situation.others(from);
    let to = situation.draw.pick(&others);

    let at_ms = situation.when_calm(between("half_open", one(from), one(to)));
    if situation.draw.one_in(2) {
        situation.at(at_ms, between("half_open", one(to), one(from)));
    }
}

fn half_open_bound(settings: &Settings) -> Duration {
    settings.round() + seconds(2) + settings.rounds(4)
}

/// Views need not break at all, so there is no time to measure.
fn half_open_recovers(facts: &Facts, host: HostIx) -> Option<Due> {
    let (_, changes) = facts.gossip.since_healthy()?;
    if !changes.iter().all(|change| *change == Change::HalfOpen) || !facts.are_seeds(facts.starters) {
        return None;
    }

    let due = views_agree(facts, host)?;
    Some(Due { holds: due.holds || facts.now <= due.since.after(half_open_bound(&facts.settings)), ..due })
}

fn rotate(situation: &mut Situation) {
    let mut at_ms = situation.calm_ms();

    for stage in ["install", "use", "remove"] {
        for host in (0..situation.hosts.len()).map(HostIx) {
            situation.at(at_ms, on("rotate_secret", one(host)).with("stage", stage));
            at_ms += ms(situation.settings.delay * 2)
                + situation.draw.between(1, ms(situation.settings.round() * 2));
        }
    }
}

fn rotation_loses_nothing(facts: &Facts, host: HostIx) -> Option<Due> {
    let (_, changes) = facts.gossip.since_healthy()?;
    if !changes.iter().all(|change| *change == Change::Rotate) || facts.has_strangers {
        return None;
    }

    let due = views_agree(facts, host)?;
    Some(Due { holds: due.holds && facts.refused_mac_at < Some(facts.gossip.began_at), ..due })
}

fn kill_for(situation: &mut Situation, suspicions: u32) {
    let (_, at_ms) = situation.strike("kill");
    situation.wait_until(at_ms + ms(situation.settings.suspicion * suspicions));
}

fn twins(situation: &mut Situation) {
    let twin = situation.newcomer();
    let id = situation.hosts[0].id.clone();
    situation.hosts[twin.0].config.node_id = Some(id.clone());
    situation.hosts[twin.0].id = id;

    // The daemon does not start on the rows of a running node, so a twin can only gossip.
    situation.hosts[twin.0].issuance = None;
    situation.hosts[twin.0].netting = None;

    let at_ms = situation.when_calm(on("add_node", one(twin)));
    let end_ms = at_ms + ms(situation.settings.suspicion * 3);
    situation.at(end_ms, on("kill", one(twin)));
}

fn forge(situation: &mut Situation) {
    let frames = situation.draw.between(1, 7);
    let forgery = action("forge_frames").with("sender", one(HostIx(0))).with("to", one(HostIx(1)));
    situation.when_calm(forgery.with("count", Value::Count(frames)));
}

fn replay(situation: &mut Situation) {
    let frames = situation.draw.between(1, 20);
    situation.when_calm(
        between("replay_frames", one(HostIx(0)), one(HostIx(1))).with("count", Value::Count(frames)),
    );
}

fn flood(situation: &mut Situation, connections: u64) {
    let send = situation.draw.pick(&["silent", "half_frame"]);
    let flood = action("flood").with("to", one(HostIx(0))).with("connections", Value::Count(connections));

    let at_ms = situation.when_calm(flood.with("send", send));
    situation.wait_until(at_ms + ms(seconds(10).max(situation.settings.suspicion * 4)));
}
