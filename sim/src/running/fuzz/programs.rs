//! What random drills of programs have beside those of every system.
//!
//! Programs have twice as many kinds of fault, and a drill of them takes seconds. So the seeds take turns with the kinds that only
//! programs have: each comes up twice or more within twenty drills.

use std::time::Duration;

use firedrill_world::{HostIx, Seed};

use super::draw::{Draw, Planned, fells, is_drawn};
use super::settings::{HostSettings, sole_survivors, survives};
use crate::file::{Table, values};
use crate::scenario::{
    Act, Action, Dialect, DrillSpec, FuzzOptions, SEEDS_A_BOOT, SHARED_BOOT, Target, shared_boot,
};

/// Faults whose damage shows when a program reads its files, or resolves its names, at its start.
const SHOW_AT_BOOT: [&str; 6] =
    ["disk", "fail_sync", "disk_error", "corrupt_file", "truncate_file", "dns_failure"];
/// Faults that matter only at certain moments, as a power loss does in the middle of a write. They come several times.
const REPEATED: [&str; 2] = ["restart", "reset"];
const REPETITIONS: usize = 4;
/// Faults that may leave a program stuck, which its next start would hide.
const HIDDEN_BY_RESTARTS: [&str; 4] = ["reset", "reset_mid_message", "half_open", "dns_failure"];
/// Faults that make a program give up its connections, so that none is left to be half open.
const END_CONNECTIONS: [&str; 3] = ["reset", "reset_mid_message", "delay_connection"];
/// Faults that only a program which serves its clients can feel.
const NEED_LOAD: [&str; 3] = ["starve", "delay_connection", "disk"];

/// Lets neighbouring seeds boot alike, up to the first moment at which a fault may come. Returns that moment.
pub(super) fn share_boot(scenario: &mut DrillSpec, calm: Duration) -> Duration {
    // A test may be over before, and eight seeds would try the same.
    let is_test = HostSettings::of_all(scenario).any(|host| host.ends);
    if !is_test && scenario.config.get(SHARED_BOOT).is_none() {
        let shared =
            Table::parse(&format!("{SHARED_BOOT} = \"{}\"", values::words(calm))).unwrap_or_default();
        scenario.config.entries.extend(shared.entries);
    }
    // A long boot has its faults too. The last seed takes them, as the others are done with the snapshot.
    let is_last = scenario.seed % SEEDS_A_BOOT == SEEDS_A_BOOT - 1;
    shared_boot(scenario).filter(|_| !is_last).map_or(calm, |until| until.max(calm))
}

/// The two faults whose turn it is with this seed.
pub(super) fn in_turn(
    scenario: &DrillSpec,
    words: &Dialect,
    (calm_ms, limit_ms): (u64, u64),
    tuning: &FuzzOptions,
) -> [Vec<Planned>; 2] {
    let mut draw = Draw { rng: Seed::from_u64(scenario.seed).fork("in turn").rng(), words };
    let mut kinds = kinds(scenario, &mut draw);
    kinds.retain(|fault| tuning.draws(fault.verb.name));
    if kinds.is_empty() {
        return Default::default();
    }
    let (round, place) = (scenario.seed / kinds.len() as u64, scenario.seed % kinds.len() as u64);
    // Each kind meets another one in each round.
    let turns = [place, (place + 1 + round % (kinds.len() as u64 - 1).max(1)) % kinds.len() as u64];
    let plan = |turn: u64| {
        let fault = kinds[usize::try_from(turn).unwrap_or(0)].clone();
        if fault.is("half_open") {
            return half_open(&fault, scenario.hosts.len(), round, (calm_ms, limit_ms), &mut draw);
        }
        let hosts = sole_survivors(scenario, &fault)
            .unwrap_or_else(|| (0..scenario.hosts.len()).map(HostIx).collect());
        planned(fault, hosts, (calm_ms, limit_ms), &mut draw)
    };
    turns.map(plan)
}

/// Whether another fault would hide what the first in turn does.
pub(super) fn hides(first: &[Planned], other: &Action) -> bool {
    let Some((_, _, first)) = first.first() else { return false };
    let restarts = other.is("restart") || fells(other.verb.name);

    restarts && HIDDEN_BY_RESTARTS.contains(&first.verb.name)
        || first.is("half_open") && END_CONNECTIONS.contains(&other.verb.name)
}

/// Until when other faults have to leave the programs alone, for the first in turn to show.
pub(super) fn undisturbed_until(first: &[Planned]) -> Duration {
    let needs_load = first.first().filter(|(_, _, first)| NEED_LOAD.contains(&first.verb.name));
    let Some((at_ms, lasts_ms, fault)) = needs_load else { return Duration::ZERO };

    // What is delayed may arrive only when the fault ends.
    let lasts_ms = lasts_ms.unwrap_or(0);
    Duration::from_millis(at_ms + if fault.is("delay_connection") { lasts_ms } else { lasts_ms / 2 })
}

fn kinds(scenario: &DrillSpec, draw: &mut Draw<'_>) -> Vec<Action> {
    let (words, hosts, mut kinds) = (draw.words, scenario.hosts.len(), Vec::new());
    for verb in &words.verbs {
        let with =
            |key, values: &[&str]| values.iter().map(|value| Action::new(verb).with(key, *value)).collect();
        kinds.extend(match verb.name {
            "restart" => vec![Action::new(verb)],
            "disk" if survives(scenario, "unsynced") => with("state", &["full", "stalled", "unsynced"]),
            "disk" => with("state", &["full", "stalled"]),
            name if !matches!(verb.act, Act::Own) || !is_drawn(verb, words) && !survives(scenario, name) => {
                Vec::new()
            }
            "half_open" | "dns_failure" if hosts == 1 => Vec::new(),
            "disk_error" => with("only", &["read", "write"]),
            "delay_connection" => vec![Action::new(verb).with("by", draw.span(100, 1))],
            _ => vec![draw.action(verb, hosts)],
        });
    }
    kinds
}

/// A connection is half open at one end, and nobody knows which matters. A later strike at the other end would close it, so the hosts
/// take turns at being the last. That one is struck twice, as the peer finds out if it is about to send.
fn half_open(
    fault: &Action,
    hosts: usize,
    round: u64,
    (calm_ms, limit_ms): (u64, u64),
    draw: &mut Draw<'_>,
) -> Vec<Planned> {
    let mut moments = [(); REPETITIONS].map(|()| draw.between((calm_ms, limit_ms - limit_ms / 10)));
    moments.sort_unstable();

    let last = usize::try_from(round % hosts as u64).unwrap_or(0);
    let struck: [usize; REPETITIONS] = [last + 2, last + 1, last, last];
    let strike = |host: usize| fault.clone().with("target", Target::Hosts(vec![HostIx(host % hosts)]));
    moments.into_iter().zip(struck).map(|(at_ms, host)| (at_ms, None, strike(host))).collect()
}

/// A fault with its target and its time, and the restart that shows what it did.
fn planned(
    fault: Action,
    all: Vec<HostIx>,
    (calm_ms, limit_ms): (u64, u64),
    draw: &mut Draw<'_>,
) -> Vec<Planned> {
    // Early and long enough to be felt.
    let at_ms = draw.between((calm_ms, calm_ms.midpoint(limit_ms)));
    let lasts_ms = draw.between(((limit_ms - at_ms) / 4, (limit_ms - at_ms) * 3 / 4)).max(1);

    if REPEATED.contains(&fault.verb.name) {
        let one = all[draw.host(all.len()).0];
        let is_for_all = draw.one_in(3).is_some();
        let once = |_| {
            let target = Target::Hosts(if is_for_all { all.clone() } else { vec![one] });
            (draw.between((calm_ms, limit_ms - limit_ms / 10)), None, fault.clone().with("target", target))
        };
        return (0..REPETITIONS).map(once).collect();
    }
    // Nobody knows at which end a delay or half a message matters, and all hosts ask one name server.
    let is_for_all = ["delay_connection", "reset_mid_message", "dns_failure"].contains(&fault.verb.name)
        || draw.one_in(3).is_some();
    let target = Target::Hosts(if is_for_all { all } else { vec![all[draw.host(all.len()).0]] });
    let again = if fault.is("crash") {
        Some(Target::DOWN)
    } else {
        SHOW_AT_BOOT.contains(&fault.verb.name).then(|| target.clone())
    };
    let again = again.zip(draw.words.verb("restart"));
    // A power loss may happen to keep all that a disk lied about.
    let times = if fault.args.text("state") == Some("unsynced") { REPETITIONS } else { 1 };
    let restart = again.iter().cycle().take(times).map(|(again, restart)| {
        // A disk needs time to do its damage before the restart, and a name to be asked for after it.
        let after_ms = if fault.is("dns_failure") { (0, lasts_ms / 4) } else { (lasts_ms / 2, lasts_ms - 1) };
        (at_ms + draw.between(after_ms), None, Action::new(restart).with("target", again.clone()))
    });
    let restart: Vec<Planned> = restart.collect();

    // Clients whose requests the restart has swallowed ask again only after their timeout, and a lazy lookup waits for them.
    let rest_ms = (limit_ms - limit_ms / 10).saturating_sub(at_ms);
    let lasts_ms = if fault.is("dns_failure") { lasts_ms.max(rest_ms) } else { lasts_ms };
    std::iter::once((at_ms, fault.verb.lasts().then_some(lasts_ms), fault.with("target", target)))
        .chain(restart)
        .collect()
}
