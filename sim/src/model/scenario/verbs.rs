//! The verbs that every system has. A new one is a row here, and a function.

use std::time::Duration;

use firedrill_world::{DiskHealth, Fault, HostIx, Sieve, Way};

use super::args::Args;
use super::verb::{Act, Cast, LinkChange, Need, Objection, Setting, Verb, ways};
use crate::model::file::{Key, Kind, key, need};

/// Whom a verb acts on.
pub const WHO: Key = need("target", Kind::TARGET, "The hosts to act on.");
/// Who sends.
pub const FROM: Key = need("from", Kind::TARGET, "The sending hosts.");
/// Who receives.
pub const TO: Key = need("to", Kind::TARGET, "The receiving hosts.");

/// Which messages.
const ONLY: Key = key("only", Kind::MESSAGES, "The kinds of message to affect [default: all].");

/// What becomes of writes to a disk.
const DISKS: &[&str] = &["works", "full", "unsynced", "stalled"];

/// Every verb, by subject.
pub const VERBS: &[Verb] = &[
    Verb {
        name: "kill",
        keys: &[WHO],
        example: "kill = \"b\"",
        doc: "Cuts a host's power, so its process ends and peers are not notified. The host stays down until \
              `for` elapses or a step restarts it.",
        need: Need::Running,
        act: Act::Does(|args, _| args.hosts("target").iter().copied().map(Fault::Kill).collect()),
        ..Verb::PLAIN
    },
    Verb {
        name: "stop",
        keys: &[WHO],
        example: "stop = \"b\"",
        doc: "Shuts a node down gracefully: it is asked to exit, can notify its peers, and then goes down.",
        need: Need::Up,
        milder: &["kill"],
        act: Act::Does(|args, _| args.hosts("target").iter().copied().map(Fault::Stop).collect()),
        ..Verb::PLAIN
    },
    Verb {
        name: "restart",
        keys: &[
            WHO,
            key(
                "wall",
                Kind::OFFSET,
                "Reboots the machine too, and offsets its wall clock by this much (\"-56y\" sets it to \
                 1970). Without this key only the process restarts, and the boot-time clock shows how long \
                 it was down.",
            ),
            key("addr", Kind::ADDRESS, "Starts at this address from now on."),
            key("lose_disk", Kind::BOOL, "Starts with an empty disk."),
            key(
                "config",
                Kind::CONFIG,
                "Overrides its configuration from this boot on, key by key, as in a rolling change.",
            ),
        ],
        words: "restart {target}[, wall clock {wall}][, at {addr}][, with an empty disk{lose_disk}][, with {config}]",
        example: "restart = { target = \"a\", wall = \"-2h\" }",
        doc: "Restarts a host. If it is still up, it is killed first.",
        need: Need::Booted,
        check: one_address,
        act: Act::Does(|args, _| {
            let (wall_step_us, addr) = (args.offset_us("wall"), args.address("addr"));
            let lose_disk = args.truth("lose_disk");
            let start = |&host| Fault::Start { host, wall_step_us, addr, lose_disk };
            args.hosts("target").iter().map(start).collect()
        }),
        ..Verb::PLAIN
    },
    Verb {
        name: "add_node",
        keys: &[WHO],
        example: "add_node = \"d\"",
        doc: "Starts a host of `nodes.later` for the first time.",
        need: Need::New,
        act: Act::Does(|args, _| args.hosts("target").iter().copied().map(Fault::start).collect()),
        ..Verb::PLAIN
    },
    Verb {
        name: "pause",
        keys: &[WHO],
        example: "pause = \"b\"",
        doc: "Suspends a process, as in a long garbage collection pause. It handles no input and no timers.",
        need: Need::Running,
        ends: Some("resumes the process"),
        act: Act::Holds(|args, _| args.hosts("target").iter().copied().map(Setting::Paused).collect()),
        ..Verb::PLAIN
    },
    Verb {
        name: "resume",
        keys: &[WHO],
        example: "resume = \"b\"",
        doc: "Resumes a paused process. Overdue timers fire once.",
        need: Need::Paused,
        act: Act::Ends(
            |args, setting| matches!(setting, Setting::Paused(host) if args.hosts("target").contains(host)),
        ),
        ..Verb::PLAIN
    },
    Verb {
        name: "partition",
        keys: &[need("groups", Kind::GROUPS, "The groups of hosts.")],
        example: "partition = [[\"a\"], [\"b\", \"c\"]]",
        doc: "Partitions the network so that hosts can reach only their own group. Hosts that are not listed \
              form one additional group.",
        ends: Some("restores the links"),
        act: Act::Holds(partition),
        ..Verb::PLAIN
    },
    Verb {
        name: "isolate",
        keys: &[WHO],
        example: "isolate = \"b\"",
        doc: "Disconnects each target from all other hosts, including the other targets.",
        ends: Some("restores the links"),
        act: Act::Holds(|args, cast| {
            let (alone, all) = (args.hosts("target"), cast.all());
            let cut = |(a, b): &Way| alone.contains(a) || alone.contains(b);
            ways(&all, &all).into_iter().filter(cut).map(Setting::Cut).collect()
        }),
        ..Verb::PLAIN
    },
    Verb {
        name: "cut",
        keys: &[FROM, TO, ONLY],
        words: "cut {from} -> {to}[, only {only}]",
        example: "cut = { from = \"a\", to = \"b\" }",
        doc: "Drops all traffic in one direction. The opposite direction still works.",
        ends: Some("restores the links"),
        act: Act::Holds(|args, _| sifted(args, Setting::Cut, Sieve::Cut)),
        ..Verb::PLAIN
    },
    Verb {
        name: "hold",
        keys: &[FROM, TO, ONLY],
        words: "hold {from} -> {to}[, only {only}]",
        example: "hold = { from = \"a\", to = \"b\" }",
        doc: "Buffers messages in one direction until `release`.",
        ends: Some("releases the messages"),
        milder: &["cut"],
        act: Act::Holds(|args, _| sifted(args, Setting::Held, Sieve::Hold)),
        ..Verb::PLAIN
    },
    Verb {
        name: "release",
        keys: &[FROM, TO],
        words: "release {from} -> {to}",
        example: "release = { from = \"a\", to = \"b\" }",
        doc: "Delivers the messages that `hold` buffered, in order.",
        act: Act::Ends(|args, setting| {
            matches!(setting, Setting::Held((from, to)) | Setting::Sifted((from, to), Sieve::Hold, _)
                if args.hosts("from").contains(from) && args.hosts("to").contains(to))
        }),
        ..Verb::PLAIN
    },
    Verb {
        name: "link",
        keys: &[
            FROM,
            TO,
            key("latency", Kind::LATENCY, "The one-way delay of a frame. Must not be 0."),
            key("loss", Kind::SHARE, "Share of the frames that are dropped."),
            key("duplicate", Kind::SHARE, "Share of the frames that arrive twice."),
            key("reorder", Kind::SHARE, "Share of the frames that later ones overtake."),
            key("bandwidth", Kind::BANDWIDTH, "Bytes per second."),
        ],
        words: "link {from} -> {to}[, latency {latency}][, loss {loss}][, duplicate {duplicate}][, reorder {reorder}]\
                [, {bandwidth} bytes a second]",
        example: "link = { from = \"a\", to = \"b\", latency = \"50ms..200ms\", loss = \"10%\" }",
        doc: "Changes the properties of links. Properties that are not given keep their values.",
        ends: Some("restores the previous values"),
        one_of: &["latency", "loss", "duplicate", "reorder", "bandwidth"],
        milder: &["cut"],
        act: Act::Holds(|args, _| {
            let change = LinkChange {
                latency: args.range("latency"),
                loss_ppm: args.ppm("loss"),
                duplicate_ppm: args.ppm("duplicate"),
                reorder_ppm: args.ppm("reorder"),
                bandwidth: args.bandwidth("bandwidth"),
            };
            on_ways(args, |way| Setting::Link(way, change))
        }),
        ..Verb::PLAIN
    },
    Verb {
        name: "corrupt_frames",
        keys: &[FROM, TO, need("rate", Kind::SHARE, "Share of the frames to corrupt.")],
        words: "corrupt_frames {from} -> {to}, {rate}",
        example: "corrupt_frames = { from = \"a\", to = \"b\", rate = \"5%\" }",
        doc: "Flips a bit in frames in transit, if the system's messages are bytes.",
        ends: Some("ends the corruption"),
        act: Act::Holds(|args, _| {
            let ppm = args.ppm("rate").unwrap_or_default();
            on_ways(args, |way| Setting::Corrupt(way, ppm))
        }),
        ..Verb::PLAIN
    },
    Verb {
        name: "replay_frames",
        keys: &[
            FROM,
            TO,
            key(
                "captured",
                Kind::STRETCH,
                "Replays only frames that were sent in this time range [default: all so far].",
            ),
            ONLY,
            need("count", Kind::count(1, 100_000), "The maximum number of frames to replay, earliest first."),
        ],
        words: "replay_frames {from} -> {to}, {count} of {captured|0 s to now}[, only {only}]",
        example: "replay_frames = { from = \"b\", to = \"a\", captured = \"0s..5s\", count = 2 }",
        doc: "Sends captured frames again.",
        act: Act::Does(|args, cast| {
            let captured = args.range("captured").unwrap_or((Duration::ZERO, cast.now));
            let (only, count) = (args.kinds("only"), args.size("count"));
            let ways = ways(args.hosts("from"), args.hosts("to"));
            let replay = |(from, to)| Fault::Replay { from, to, captured, only: only.to_vec(), count };
            ways.into_iter().map(replay).collect()
        }),
        ..Verb::PLAIN
    },
    Verb {
        name: "heal",
        keys: &[need(
            "everything",
            Kind::FLAG,
            "Heals every link. To end a single fault, give its step a `for`.",
        )],
        example: "heal = true",
        doc: "Undoes partition, isolate, cut, hold and link on all links.",
        act: Act::Ends(|_, setting| {
            matches!(setting, Setting::Cut(_) | Setting::Held(_) | Setting::Sifted(..) | Setting::Link(..))
        }),
        ..Verb::PLAIN
    },
    Verb {
        name: "clock_step",
        keys: &[WHO, need("by", Kind::OFFSET, "The size of the step, with a leading sign.")],
        words: "clock_step {target} by {by}",
        example: "clock_step = { target = \"b\", by = \"-1h\" }",
        doc: "Steps the wall clock.",
        act: Act::Does(|args, _| {
            let by_us = args.offset_us("by").unwrap_or_default();
            args.hosts("target").iter().map(|&host| Fault::ClockStep { host, by_us }).collect()
        }),
        ..Verb::PLAIN
    },
    Verb {
        name: "clock_rate",
        keys: &[
            WHO,
            need(
                "rate",
                Kind::RATE,
                "The clock speed, from 0.5 to 2: 1 is normal, and 1.01 is one percent fast.",
            ),
        ],
        words: "clock_rate {target} at {rate}",
        example: "clock_rate = { target = \"b\", rate = \"1.01\" }",
        doc: "Makes the wall clock and the monotonic clock run fast or slow.",
        ends: Some("restores the normal rate"),
        act: Act::Holds(|args, _| {
            let ppm = args.ppm("rate").unwrap_or(1_000_000);
            args.hosts("target").iter().map(|&host| Setting::Rate(host, ppm)).collect()
        }),
        ..Verb::PLAIN
    },
    Verb {
        name: "clock_freeze",
        keys: &[WHO],
        example: "clock_freeze = \"b\"",
        doc: "Stops the wall clock.",
        ends: Some("resumes the clock from the time at which it stopped"),
        act: Act::Holds(|args, _| args.hosts("target").iter().copied().map(Setting::Frozen).collect()),
        ..Verb::PLAIN
    },
    Verb {
        name: "disk",
        keys: &[
            WHO,
            key(
                "state",
                Kind::choice(DISKS),
                "What happens to writes. For a slow disk, set `latency` instead, such as latency = \"2s\" \
                 [default: works].",
            ),
            key("latency", Kind::DURATION, "How long each write takes [default: 0s]."),
        ],
        words: "disk {target}: {state|slow}[, {latency} a write]",
        example: "disk = { target = \"a\", state = \"full\" }",
        doc: "Makes a disk slow, full (writes fail), stalled (writes hang) or unsynced (a power loss \
              discards everything written since this step).",
        ends: Some("restores the disk"),
        one_of: &["state", "latency"],
        act: Act::Holds(|args, _| {
            let latency = args.duration("latency").unwrap_or_default();
            let health = match args.text("state") {
                Some("full") => DiskHealth::Full(latency),
                Some("unsynced") => DiskHealth::Unsynced(latency),
                Some("stalled") => DiskHealth::Dead,
                _ => DiskHealth::Answers(latency),
            };
            args.hosts("target").iter().map(|&host| Setting::Disk(host, health)).collect()
        }),
        ..Verb::PLAIN
    },
];

fn on_ways(args: &Args, setting: impl Fn(Way) -> Setting) -> Vec<Setting> {
    ways(args.hosts("from"), args.hosts("to")).into_iter().map(setting).collect()
}

/// Cuts or holds: everything, or the kinds of message that `only` names.
fn sifted(args: &Args, all: fn(Way) -> Setting, how: Sieve) -> Vec<Setting> {
    let only = args.kinds("only");
    if only.is_empty() {
        return on_ways(args, all);
    }
    only.iter().flat_map(|kind| on_ways(args, |way| Setting::Sifted(way, how, kind))).collect()
}

/// Every direction between hosts of different groups; whoever is in none forms one more.
fn partition(args: &Args, cast: Cast) -> Vec<Setting> {
    let groups = args.groups("groups");
    let group_of = |host: HostIx| groups.iter().position(|group| group.contains(&host));
    let all = cast.all();
    let parted = ways(&all, &all).into_iter().filter(|&(a, b)| group_of(a) != group_of(b));
    parted.map(Setting::Cut).collect()
}

fn one_address(args: &Args) -> Option<Objection> {
    let several = args.address("addr").is_some() && args.hosts("target").len() > 1;
    several.then(|| Objection {
        key: Some("addr"),
        problem: "several hosts cannot start at one address".to_owned(),
        label: "one address",
        help: "restart them one by one".to_owned(),
    })
}
