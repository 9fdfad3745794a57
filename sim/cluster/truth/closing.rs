//! What must be true of the issuance once the cluster has settled, and whether it is: one lease, one spine, and a node
//! that issues.
//!
//! A node issues if rows of the present, by true time, become durable where they were sealed. This is required
//! wherever it is possible, whatever clocks did before. With failover: where a node with a right clock holds the
//! lease, or may issue and has company: another such node runs, or it has heard of one since its boot. Without
//! failover: where the configured issuer runs and has a right clock. If half of the clocks are wrong, rows of any time
//! are accepted, since nobody can tell which clocks are right.
//!
//! Not required: on an empty spine without the configured issuer; without a majority of the electorate where a fence
//! needs one; where an operator paused a node; of a node that is alone, or among wrong clocks, below a tip from the
//! future; of a node that waits for rows that were on a disk and are on none that runs, unless they are few enough to
//! do without; where more than half of the clocks are wrong, or one of two is after two had agreed on a wrong time. If nodes differ in settings that they have to share, most
//! of all hosts have to run and have the same ones.
//!
//! Spec: src/core/spec/issuance.md, Election; What partitions do.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::{Fencing, IssuanceConfig};
use firedrill_core::id::NodeId;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::row::{Lease, Stamped};
use firedrill_core::issuance::spine::{Entry, Spine};
use firedrill_core::issuance::window::{Window, Z};
use firedrill_core::time::{Instant, micros};

use super::all_rows::{AllRows, Holdings};
use super::clocks::{Clocks, latest_window};
use super::tracker::Tracker;
use super::world::World;
use crate::engine::true_window;
use crate::scenario::model::HostIx;
use crate::truth::broken::{Broken, clock};

/// Slack on top of a pull for what lies between a row that is durable here and durable there: two frames, two disks.
const PULL_SLACK: Duration = Duration::from_secs(2);
/// Windows that may pass until the next row is durable.
const WINDOWS_BETWEEN_ROWS: u64 = 3;
/// Windows before the tip whose rows are compared one by one, so that a difference can be named.
const COMPARED_WINDOWS: u64 = 10_000;

type Verdict = Result<(), Box<Broken>>;

/// How the three demands fare.
#[derive(Debug, Clone)]
pub struct Closing {
    /// One lease.
    pub leases: Verdict,
    /// One spine.
    pub spines: Verdict,
    /// Somebody issues.
    pub seals: Verdict,
}

impl Closing {
    /// Nothing is demanded where no node issues.
    pub const NOTHING: Self = Self { leases: Ok(()), spines: Ok(()), seals: Ok(()) };
}

/// A host that takes part, with what it holds.
type Member<'a> = (HostIx, &'a Holdings, &'a IssuanceConfig);

/// The hosts that run an issuance and are neither held nor leaving.
fn members<'a>(world: &'a World, all_rows: &'a AllRows) -> Vec<Member<'a>> {
    let hosts = world.hosts().iter().enumerate();
    let takes_part =
        hosts.filter(|(_, host)| host.running().is_some() && host.paused_since.is_none() && !host.departs);
    let holdings = |position| {
        let holdings = all_rows.holdings(HostIx(position));
        holdings.config.as_ref().map(|config| (HostIx(position), holdings, config))
    };
    let members: Vec<Member<'_>> = takes_part.filter_map(|(position, _)| holdings(position)).collect();
    // Nodes that count windows differently have no rows in common.
    like_most(&members, |config| (config.width, config.genesis_ms)).unwrap_or_default()
}

/// Those that are configured like most of them.
fn like_most<'a, T: PartialEq>(
    members: &[Member<'a>],
    settings: impl Fn(&'a IssuanceConfig) -> T,
) -> Option<Vec<Member<'a>>> {
    let like = |one: &Member<'a>| -> Vec<Member<'a>> {
        members.iter().filter(|other| settings(one.2) == settings(other.2)).copied().collect()
    };
    members.iter().map(like).find(|like| like.len() * 2 > members.len())
}

/// Whether the cluster has settled as far as its issuance goes; cheap, asked again and again.
///
/// # Errors
/// Which nodes contradict which.
pub fn settled(world: &World, tracker: &Tracker, at: Instant) -> Verdict {
    let all_rows = tracker.all_rows();
    let members = members(world, all_rows);
    let alike = comparable(all_rows, &members);
    leases(world, alike)?;
    seals(world, all_rows, tracker.clocks(), &members, at)?;
    rows(world, all_rows, alike, at)
}

/// The final verdict, over whole spines.
pub fn close(world: &World, tracker: &Tracker, at: Instant, spines: &[Option<Spine>]) -> Closing {
    let all_rows = tracker.all_rows();
    let members = members(world, all_rows);
    let alike = comparable(all_rows, &members);
    Closing {
        leases: leases(world, alike),
        seals: seals(world, all_rows, tracker.clocks(), &members, at),
        spines: rows(world, all_rows, alike, at).and_then(|()| winners(world, alike, at, spines)),
    }
}

/// Which nodes have to have one spine: all of them, or none once two boots that began with one incarnation gave two
/// rows one number (the "boots a millisecond apart" rule).
fn comparable<'a, 'b>(all_rows: &AllRows, members: &'a [Member<'b>]) -> &'a [Member<'b>] {
    if all_rows.ever_twice() { &[] } else { members }
}

/// Every node names one lease.
fn leases(world: &World, members: &[Member<'_>]) -> Verdict {
    let Some(((first, reference, _), others)) = members.split_first() else { return Ok(()) };
    let Some((host, holdings, _)) =
        others.iter().find(|(_, holdings, _)| holdings.told_lease != reference.told_lease)
    else {
        return Ok(());
    };
    let tell = |host: HostIx, lease: &Option<Lease>| match lease {
        Some(Lease { epoch, holder }) => {
            format!("{} considers {holder} the holder of epoch {epoch}", world.name(host))
        }
        None => format!("{} knows of no lease", world.name(host)),
    };
    Err(Broken::new(
        vec![world.name(*first).to_owned(), world.name(*host).to_owned()],
        tell(*first, &reference.told_lease),
        tell(*host, &holdings.told_lease),
    ))
}

/// Somebody issues, where that can be demanded.
fn seals(world: &World, all_rows: &AllRows, clocks: &Clocks, members: &[Member<'_>], at: Instant) -> Verdict {
    if !is_due(world, all_rows, clocks, members, at) {
        return Ok(());
    }
    let present = clocks.most_are_right(world) || members.iter().all(|(host, ..)| clocks.is_right(*host));
    let issues = |(_, holdings, config): &Member<'_>| {
        let pace = Z(config.width.saturating_mul(WINDOWS_BETWEEN_ROWS)).duration();
        holdings.sealed.is_some_and(|(sealed, window)| {
            sealed.after(pace.saturating_add(PULL_SLACK)) >= at
                && (!present || is_present(world, config, window, sealed))
        })
    };
    if members.iter().any(issues) {
        return Ok(());
    }
    let last = members
        .iter()
        .filter_map(|(_, holdings, config)| Some((holdings.sealed?, *config)))
        .max_by_key(|(last, _)| *last);
    let issuers = members.iter().filter(|(_, holdings, _)| holdings.issues);
    let issuers: Vec<&str> = issuers.map(|(host, ..)| world.name(*host)).collect();
    Err(Broken::new(
        members.iter().map(|(host, ..)| world.name(*host).to_owned()).collect(),
        match last {
            Some(((last, window), config)) if !is_present(world, config, window, last) => {
                let present = true_window(config, last);
                format!("the last row was sealed at {} for window {window}, in window {present}", clock(last))
            }
            Some(((last, _), _)) => format!("at {} nobody has sealed since {}", clock(at), clock(last)),
            None => format!("at {} no running node has sealed anything", clock(at)),
        },
        match issuers.is_empty() {
            true => String::from("a node that may be elected runs, but no node is issuer"),
            false => format!("the role of {} is issuer", issuers.join(" and ")),
        },
    ))
}

/// Whether a row was sealed for about the window that was current then. An issuer's clock may be `silence_z` from the present, and
/// that may come from a clock that is a quarter of it off, by a reading that was under way twice.
fn is_present(world: &World, config: &IssuanceConfig, window: Window, sealed: Instant) -> bool {
    let silence = config.silence_z.duration();
    let off = silence + silence / 4 + world.frame_delay_max().min(silence / 4) * 2;
    let off = Z::within(off).0 / config.width.max(1) + WINDOWS_BETWEEN_ROWS;
    window.0.abs_diff(true_window(config, sealed).0) <= off
}

/// Whether an issuer can be demanded.
fn is_due(world: &World, all_rows: &AllRows, clocks: &Clocks, members: &[Member<'_>], at: Instant) -> bool {
    let configs = (0..world.hosts().len()).filter_map(|host| all_rows.holdings(HostIx(host)).config.as_ref());
    let configs: Vec<_> = configs.map(shared).collect();
    let Some(most) = like_most(members, shared) else { return false };
    let Some((_, _, config)) = most.first() else { return false };
    // A node that is down may have told others that they are wrong.
    if configs.iter().any(|other| *other != shared(config)) && most.len() * 2 <= configs.len() {
        return false;
    }
    let members = &most[..];
    if members.iter().any(|(_, holdings, _)| holdings.paused) {
        return false;
    }
    let id = |host: HostIx| &world.host(host).facts.id;
    let supported = members.iter().filter(|(host, ..)| config.eligible.contains(id(*host))).count();
    if config.fencing == Fencing::Majority && supported * 2 <= config.eligible.len() {
        return false;
    }
    // Of two clocks, the one that has left a time that both had agreed on is never trusted, though it may be the right one.
    let stands_alone = clocks.outvoted() && clocks.is_one_against_one(world);
    let able = || {
        let waits = |holdings| waits_for_lost_rows(all_rows, members, holdings);
        let in_time = |member: &&Member<'_>| {
            clocks.is_right(member.0)
                && (clocks.most_are_right(world)
                    || (clocks.half_are_right(world) && is_above_tip(world, member, at) && !stands_alone))
        };
        members.iter().filter(in_time).filter(move |(_, holdings, _)| !waits(holdings))
    };
    let is_configured = |(host, ..): &Member<'_>| *id(*host) == config.issuer;
    let is_empty = members.iter().all(|(_, holdings, _)| holdings.tip.is_none() && holdings.lease.is_none());
    if !config.failover || (is_empty && !members.iter().any(is_configured)) {
        return able().any(is_configured);
    }
    if is_empty && able().any(is_configured) {
        return true;
    }
    // The holder of the lease needs nobody's vote.
    let holds = |(host, holdings, _): &Member<'_>| {
        holdings.lease.as_ref().is_some_and(|lease| lease.holder == *id(*host))
    };
    let may = |id: &NodeId| config.eligible.is_empty() || config.eligible.contains(id);
    let candidates = || able().filter(|(host, ..)| may(id(*host)));
    let heard_another = |(host, holdings, _): &Member<'_>| {
        holdings.heard.iter().any(|other| other != id(*host) && may(other))
    };
    able().any(holds) || candidates().count() > 1 || candidates().any(heard_another)
}

/// Whether a node rightly says that it lacks rows: they were on some disk, and are on none that runs.
fn waits_for_lost_rows(all_rows: &AllRows, members: &[Member<'_>], holdings: &Holdings) -> bool {
    holdings.says_missing.iter().any(|(origin, seq)| {
        let Some(stream) = all_rows.stream_of(origin) else { return false };
        let existed = all_rows.streams()[stream].known() as u64 >= seq.0;
        let most = members.iter().map(|(_, other, _)| other.of(stream).1 as u64).max().unwrap_or_default();
        let few = holdings.config.as_ref().map_or(0, lost_tail_max);
        existed && seq.0.saturating_sub(most) > few
    })
}

/// Rows that an issuer may take with it when it dies, and that its successor does without: those of two pulls.
pub(crate) fn lost_tail_max(config: &IssuanceConfig) -> u64 {
    2 * config.pull_z.0.div_ceil(config.width) + 1
}

/// What all nodes have to share.
type Shared<'a> = (&'a NodeId, u64, Decimal, u64, bool, &'a BTreeSet<NodeId>, Fencing);

fn shared(config: &IssuanceConfig) -> Shared<'_> {
    let IssuanceConfig { issuer, width, rate, genesis_ms, failover, eligible, fencing, .. } = config;
    (issuer, *width, *rate, *genesis_ms, *failover, eligible, *fencing)
}

/// Whether a row of the present would be above the tip that a node has.
fn is_above_tip(world: &World, (host, holdings, config): &Member<'_>, at: Instant) -> bool {
    holdings.tip.is_none_or(|tip| tip <= latest_window(world.host(*host), config, at))
}

/// The tip of one pull ago: what was sealed by then is everywhere by now.
fn tip_of_one_pull_ago(world: &World, members: &[Member<'_>], at: Instant) -> Option<Window> {
    let pull =
        members.iter().map(|(host, _, config)| world.host(*host).true_time(config.pull_z.duration())).max();
    let frames = world.frame_delay_max().saturating_mul(2);
    let ago = pull.unwrap_or_default().saturating_add(frames).saturating_add(PULL_SLACK);
    // Of those that run: what a dead node alone knew is nobody's. Below a tip from the future rows are still sealed.
    let then = Instant::from_micros(at.as_micros().saturating_sub(micros(ago)));
    let tips = members.iter().filter_map(|(_, holdings, config)| {
        let now = true_window(config, then).0.saturating_add(WINDOWS_BETWEEN_ROWS);
        holdings.tip_at(then).filter(|tip| tip.0 <= now)
    });
    let tip = tips.max()?;
    // An issuer that has set that row aside seals below it, and what it sealed since is still on its way.
    let seals_below =
        |holdings: &Holdings| holdings.sealed.is_some_and(|(sealed, window)| sealed > then && window <= tip);
    let below = members.iter().filter(|(_, holdings, _)| seals_below(holdings));
    below.map(|(_, holdings, _)| holdings.tip_at(then)).fold(Some(tip), Option::min)
}

/// Every node has every row up to there that any of them has.
fn rows(world: &World, all_rows: &AllRows, members: &[Member<'_>], at: Instant) -> Verdict {
    let Some(tip) = tip_of_one_pull_ago(world, members, at) else { return Ok(()) };
    for (number, stream) in all_rows.streams().iter().enumerate() {
        let below = stream.up_to(tip);
        let durable = |(_, holdings, _): &&Member<'_>| holdings.of(number).1;
        let Some(most) = members.iter().max_by_key(durable) else { return Ok(()) };
        let wanted = durable(&most).min(below);
        if let Some(lacks) = members.iter().find(|member| durable(member) < wanted) {
            let (has, lacking) = (world.name(most.0), world.name(lacks.0));
            return Err(Broken::new(
                vec![lacking.to_owned(), has.to_owned()],
                format!("{lacking} has {} rows of {}", durable(&lacks), stream.origin),
                format!("{has} has {wanted} up to window {tip}, the tip of one pull ago"),
            ));
        }
    }
    Ok(())
}

/// On every node the same rows count and the same have lost, up to there.
fn winners(world: &World, members: &[Member<'_>], at: Instant, spines: &[Option<Spine>]) -> Verdict {
    let Some(tip) = tip_of_one_pull_ago(world, members, at) else { return Ok(()) };
    let spine = |host: HostIx| spines.get(host.0).and_then(Option::as_ref);
    // By one node or another, rows may be joined by now.
    let plain = |entry: Entry<'_>| {
        let row = Arc::new(entry.row.without_phase());
        Stamped::one(entry.origin.clone(), entry.seq, row)
    };
    // Of a long history, the last rows one by one, and the sum of the others.
    let old = Window(tip.0.saturating_sub(COMPARED_WINDOWS));
    let counted = |spine: &Spine| -> Vec<Stamped> {
        spine.winners_from(old).take_while(|entry| entry.row.window <= tip).map(plain).collect()
    };
    let lost = |spine: &Spine| -> Vec<Stamped> {
        spine.superseded().filter(|entry| entry.row.window <= tip).map(plain).collect()
    };
    let mut spines = members.iter().filter_map(|(host, ..)| Some((*host, spine(*host)?)));
    let Some((first, reference)) = spines.next() else { return Ok(()) };
    let (theirs, their_lost) = (counted(reference), lost(reference));
    for (host, spine) in spines {
        for (what, one, other) in
            [("counts", &theirs, counted(spine)), ("has lost", &their_lost, lost(spine))]
        {
            let place = one.iter().zip(&other).position(|(one, other)| one != other);
            let Some(place) =
                place.or_else(|| (one.len() != other.len()).then(|| one.len().min(other.len())))
            else {
                continue;
            };
            let tell = |host: HostIx, rows: &[Stamped]| match rows.get(place) {
                Some(Stamped { origin, seq, row, .. }) => {
                    format!(
                        "{} {what} number {} of {origin} at window {}",
                        world.name(host),
                        seq.0,
                        row.window
                    )
                }
                None => format!("{} {what} nothing more up to window {tip}", world.name(host)),
            };
            return Err(Broken::new(
                vec![world.name(first).to_owned(), world.name(host).to_owned()],
                tell(first, one),
                tell(host, &other),
            ));
        }
        if reference.digest(old) != spine.digest(old) {
            let fact = format!("the digest of {} up to window {old} is one", world.name(first));
            let contradiction = format!("that of {} is another", world.name(host));
            let both = vec![world.name(first).to_owned(), world.name(host).to_owned()];
            return Err(Broken::new(both, fact, contradiction));
        }
    }
    Ok(())
}
