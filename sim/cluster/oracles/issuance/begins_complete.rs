//! No node begins to issue without the rows that it was told about: none is promoted, or seals its first row of a
//! boot, while it lacks a row that a peer's disk had when that peer last sent it some. It makes no difference whether
//! that peer is still alive, or this node was restarted since. A lone node never begins, so a restart is also judged by what the
//! node reports as missing before and after it.
//!
//! The oracles record themselves who was told about what: a node that sends rows reports everything that its disk has
//! and everything that it was told itself. Rows that were in transit then may be missing: that is the lag of
//! replication. So may rows that an operator gave up, the last few rows of a stream if no peer
//! in view had them when it last sent some, and rows about which a node was told without its disk having time to note it.

use std::collections::BTreeMap;

use firedrill_core::id::{Incarnation, Seq};
use firedrill_core::io::{Command, Event};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::writer::Written;
use firedrill_core::time::{Instant, micros};

use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::scenario::model::HostIx;
use crate::truth::broken::Broken;
use crate::truth::closing::lost_tail_max;
use crate::truth::look::Subject;
use crate::truth::sight::{Sight, Turn};
use crate::truth::world::World;

/// How many rows of each stream.
type Rows = BTreeMap<usize, usize>;

/// Which frame of a host.
type Frame = (Incarnation, Seq);

/// A host came to know of so many rows of a stream.
#[derive(Debug, Clone, Copy)]
struct Learned {
    at: Instant,
    /// The first frame that it made afterwards. An earlier one says nothing of them, however long it waits for a connection.
    next: Frame,
    rows: usize,
}

/// How many rows of each stream a host had come to, in order.
#[derive(Debug, Clone, Default)]
struct Growth(BTreeMap<usize, Vec<Learned>>);

impl Growth {
    fn learns(&mut self, (at, next): (Instant, Frame), stream: usize, rows: usize) {
        let learned = self.0.entry(stream).or_default();
        if learned.last().is_none_or(|last| last.rows < rows) {
            learned.push(Learned { at, next, rows });
        }
    }

    /// Everything that it could report in a frame that it made at a moment that is one frame delay ago, or earlier.
    fn told_at(&self, then: Instant, frame: Option<Frame>) -> impl Iterator<Item = (usize, usize)> {
        let is_in =
            move |learned: &Learned| learned.at <= then && frame.is_none_or(|frame| learned.next <= frame);
        let told = move |(stream, learned): (&usize, &Vec<Learned>)| {
            Some((*stream, learned[..learned.partition_point(is_in)].last()?.rows))
        };
        self.0.iter().filter_map(told)
    }
}

/// Records which nodes were told about which rows.
#[derive(Debug)]
pub(crate) struct BeginsComplete {
    hosts: Vec<Told>,
}

/// What one host can report, and what it was told.
#[derive(Debug, Clone, Default)]
struct Told {
    /// What it came to know of, and what of that came to be on its disk.
    learned: Growth,
    stored: Growth,
    /// What the disk of each host had when that host last sent it rows in this boot.
    offered: BTreeMap<HostIx, Vec<(usize, usize)>>,
    /// What it was told: since the last answer of its disk, since the one before, and earlier. Its note of it may have
    /// missed the write that was under way.
    fresh: Rows,
    ripe: Rows,
    noted: Rows,
    given_up: Rows,
    /// What the node reported as missing after its latest step.
    reported: Rows,
}

impl Told {
    fn disk_answered(&mut self) {
        let ripe = std::mem::replace(&mut self.ripe, std::mem::take(&mut self.fresh));
        ripe.into_iter().for_each(|(stream, rows)| raise(&mut self.noted, stream, rows));
    }

    /// Whether rows that it lacks were the last of their stream, no more than are sealed in two pulls, of an issuer that is out of
    /// view, and on the disk of no peer in view when that one last sent it some. It cannot tell a member that is cut off from one that
    /// is dead, nor one that has not answered yet from one that only counts.
    fn is_lost_tail<S: Subject>(
        &self,
        sight: &Sight<'_, S>,
        turn: &Turn<'_>,
        (stream, rows): (usize, usize),
    ) -> bool {
        let is_there = |host: HostIx| {
            let host = sight.world.host(host);
            host.running().is_some() && sight.told().view.contains(&host.peer)
        };
        let has_offered = |(host, offered): (&HostIx, &Vec<(usize, usize)>)| {
            is_there(*host)
                && offered.iter().any(|(other, stored)| *other == stream && *stored >= rows)
                && turn.all_rows.holdings(*host).of(stream).1 >= rows
        };
        let lacks = rows.saturating_sub(turn.holdings.of(stream).0);
        // A view that changed in this step may have done so after the rows were given up.
        let issuer = sight.world.peer(&turn.all_rows.streams()[stream].origin.node);
        let sees_issuer = !sight.changed.view && issuer.is_some_and(|peer| sight.told().view.contains(&peer));
        lacks as u64 <= lost_tail_max(turn.issuance.config())
            && !sees_issuer
            && !self.offered.iter().any(has_offered)
    }

    /// Everything that it knows to exist, except for what was given up.
    fn wanted(&self) -> impl Iterator<Item = (usize, usize)> {
        let told = [&self.fresh, &self.ripe, &self.noted].into_iter().flatten();
        told.map(|(stream, rows)| (*stream, *rows))
            .filter(|(stream, rows)| self.given_up.get(stream).is_none_or(|given_up| rows > given_up))
    }
}

fn raise(rows: &mut Rows, stream: usize, to: usize) {
    let most = rows.entry(stream).or_default();
    *most = to.max(*most);
}

impl BeginsComplete {
    pub(crate) fn new(world: &World) -> Self {
        Self { hosts: vec![Told::default(); world.hosts().len()] }
    }

    /// A boot knows what its disk has; nothing that it was told, if the disk was replaced or lost data.
    fn boots(&mut self, host: HostIx, turn: &Turn<'_>) {
        let durable = |stream: &usize| turn.holdings.of(*stream).1;
        let lost = turn.holdings.ever_durable.iter().any(|(stream, most)| durable(stream) < *most);
        let told = std::mem::take(&mut self.hosts[host.0]);
        if !lost {
            let Told { noted, given_up, reported, .. } = told;
            self.hosts[host.0] = Told { noted, given_up, reported, ..Told::default() };
        }
    }

    /// A boot has to report the rows that the previous boot reported as missing, and had time to note.
    fn check_memory<S: Subject>(&mut self, sight: &Sight<'_, S>, turn: &Turn<'_>) -> Result<(), Box<Broken>> {
        let told = &mut self.hosts[sight.look.host.0];
        let reported = turn.holdings.says_missing.iter().filter_map(|(origin, seq)| {
            Some((turn.all_rows.stream_of(origin)?, usize::try_from(seq.0).ok()?))
        });
        let earlier = std::mem::replace(&mut told.reported, reported.collect());
        if !sight.changed.boot || turn.all_rows.ever_twice() {
            return Ok(());
        }

        let forgotten = told.wanted().find(|(stream, rows)| {
            let is_missing = turn.holdings.of(*stream).0 < *rows;
            is_missing && earlier.get(stream) >= Some(rows) && !told.reported.contains_key(stream)
        });
        let Some((stream, rows)) = forgotten else { return Ok(()) };

        let origin = &turn.all_rows.streams()[stream].origin;
        Err(Broken::new(
            vec![sight.name()],
            format!("{} restarts, and reports no missing rows of {origin}", sight.name()),
            format!("it has {} of them, and knew of {rows} before its restart", turn.holdings.of(stream).0),
        ))
    }

    fn follow<S: Subject>(&mut self, sight: &Sight<'_, S>, turn: &Turn<'_>) {
        let (me, at) = (sight.look.host, sight.look.at);
        let moment = (at, (sight.look.node.incarnation(), sight.look.node.next_seq()));
        if sight.changed.boot {
            self.boots(me, turn);
        }
        for gain in &turn.holdings.gained {
            self.hosts[me.0].learned.learns(moment, gain.stream, gain.durable.1);
            self.hosts[me.0].stored.learns(moment, gain.stream, gain.durable.1);
        }
        match sight.look.cause {
            Cause::Disk(Written::Durable) => self.hosts[me.0].disk_answered(),
            Cause::Command(Command::AcceptLoss) => {
                let wanted: Vec<_> = self.hosts[me.0].wanted().collect();
                wanted.into_iter().for_each(|(stream, rows)| {
                    raise(&mut self.hosts[me.0].given_up, stream, rows);
                });
            }
            Cause::Boot
            | Cause::Wake
            | Cause::Disk(Written::Refused)
            | Cause::Frame(_)
            | Cause::Wire
            | Cause::Command(_)
            | Cause::Call(..)
            | Cause::Answered(_) => {}
        }
        let mut frame = None;
        for event in sight.look.events {
            if let Event::Accepted { incarnation, seq, .. } = event {
                frame = Some((*incarnation, *seq));
            }
            let Event::Issuance(event) = event else { continue };
            if matches!(event, IssuanceEvent::LossAccepted { .. }) {
                let told = &self.hosts[me.0];
                let gone: Vec<_> =
                    told.wanted().filter(|wanted| told.is_lost_tail(sight, turn, *wanted)).collect();
                gone.into_iter()
                    .for_each(|(stream, rows)| raise(&mut self.hosts[me.0].given_up, stream, rows));
            }
            let IssuanceEvent::Replicated { from, .. } = event else { continue };
            // Of two hosts with one id nobody can say which one sent them.
            let sender = sight.world.peer(from).map(|peer| sight.world.hosts_of(peer));
            let Some(&[sender]) = sender else { continue };
            if is_old(sight) {
                continue;
            }
            let then = at.as_micros().saturating_sub(micros(sight.world.frame_delay_max()));
            let then = Instant::from_micros(then);
            let offered = self.hosts[sender.0].stored.told_at(then, frame).collect();
            self.hosts[me.0].offered.insert(sender, offered);

            let told = self.hosts[sender.0].learned.told_at(then, frame);
            let lacking: Vec<_> = told.filter(|(stream, rows)| *rows > turn.holdings.of(*stream).0).collect();
            for (stream, rows) in lacking {
                raise(&mut self.hosts[me.0].fresh, stream, rows);
                self.hosts[me.0].learned.learns(moment, stream, rows);
            }
        }
    }
}

/// Whether a frame that arrives now may have been sent longer ago than frames take: kept by a fault, or by a host that
/// was held.
fn is_old<S: Subject>(sight: &Sight<'_, S>) -> bool {
    let (world, at) = (sight.world, sight.look.at);
    let late = |moment: Option<Instant>| {
        moment.is_some_and(|moment| moment.after(world.frame_delay_max().saturating_mul(2)) >= at)
    };
    late(world.stale_at()) || late(sight.host().resumed_at)
}

impl Oracle for BeginsComplete {
    const RULE: Rule = Rule {
        name: "begins_complete",
        invariant: "no node begins to issue while it lacks rows that a peer had stored at their last \
                    exchange",
        why: "Rows that a new issuer lacks are issued again, or lost without notice. Once it has sealed, nobody can \
         tell which.",
        source: "src/core/spec/issuance.md, Missing rows",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        self.follow(sight, &turn);
        self.check_memory(sight, &turn)?;

        let began = turn.events().find_map(|event| {
            if let IssuanceEvent::Promoted { epoch } = event {
                Some(format!("promotes itself at epoch {epoch}"))
            } else if let IssuanceEvent::Sealing { window, .. } = event
                && turn.holdings.sealed.is_none()
            {
                Some(format!("seals its first row since its boot, for window {window}"))
            } else {
                None
            }
        });
        // Where two boots gave one number to two rows, streams do not compare.
        let Some(began) = began.filter(|_| !turn.all_rows.ever_twice()) else { return Ok(()) };
        let lacks =
            self.hosts[sight.look.host.0].wanted().find(|(stream, rows)| turn.holdings.of(*stream).0 < *rows);
        let Some((stream, rows)) = lacks else { return Ok(()) };
        let (has, origin) = (turn.holdings.of(stream).0, &turn.all_rows.streams()[stream].origin);
        Err(Broken::new(
            vec![sight.name()],
            format!("{} {began}", sight.name()),
            format!("it has {has} rows of {origin}, and was sent some by a peer that knew of {rows}"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::io::Event;

    use super::*;
    use crate::oracles::testing::{Bench, mint, node_id, promoted, row, stamped};

    fn rows(count: u64) -> Vec<firedrill_core::issuance::row::Stamped> {
        (1..=count).map(|seq| stamped("a.1", seq, row(8 + seq, 9 + seq, 1, 0, "a"))).collect()
    }

    /// b has one row of the three that a had when it sent it.
    fn sent_one_of_three() -> Bench {
        let mut bench = Bench::new(&["a", "b"]);
        bench.turn_off_all(&["promoted_in_silence", "promoted_by_rule", "late_round", "durable_first"]);
        bench.take(0, 2, mint("a", rows(3))).unwrap();
        bench.nodes[1].issuance = Some(mint("b", rows(1)));
        let sent = IssuanceEvent::Replicated { from: node_id("a"), rows: 1 };
        bench.events(1, 60_000, &[Event::Issuance(sent)]).unwrap();
        bench
    }

    /// The same, and a is dead.
    fn bench() -> Bench {
        let mut bench = sent_one_of_three();
        bench.kill(0, 60_100);
        bench
    }

    #[test]
    fn a_successor_that_lacks_rows_of_a_dead_peer_fires() {
        let told = bench().events(1, 99_000, &[promoted(1)]).unwrap_err();
        assert_eq!(told.oracle, "begins_complete");
        assert_eq!(told.contradiction, "it has 1 rows of a.1, and was sent some by a peer that knew of 3");
    }

    #[test]
    fn a_restart_changes_nothing_once_its_disk_has_answered() {
        for (answers, fires) in [(0, false), (2, true)] {
            let mut bench = bench();
            // Invariants of the issuance are shown the steps in which it did something.
            let did = [Event::Issuance(IssuanceEvent::TipSilent {})];
            (0..answers).for_each(|_| bench.disk_with(1, 60_200, Written::Durable, &did).unwrap());
            bench.kill(1, 60_300);
            bench.boot_with(1, 61_000, 70_000, Some(mint("b", rows(1)))).unwrap();
            assert_eq!(bench.events(1, 99_000, &[promoted(1)]).is_err(), fires);
        }
    }

    #[test]
    fn a_tail_is_given_up_only_when_the_peer_that_has_it_is_gone() {
        for (is_gone, fires) in [(true, false), (false, true)] {
            let mut bench = sent_one_of_three();
            bench.turn_off_all(&["view_no_down", "dead_leaves_view", "silent_buried"]);
            bench.nodes[1].show("a");
            if is_gone {
                bench.kill(0, 60_100);
            }
            bench.events(1, 61_000, &[Event::Issuance(IssuanceEvent::LossAccepted { rows: 2 })]).unwrap();
            let fired = bench.events(1, 99_000, &[promoted(1)]).err().map(|told| told.oracle);
            assert_eq!(fired, fires.then_some("begins_complete"));
        }
    }

    #[test]
    fn a_tail_is_not_given_up_while_its_issuer_is_in_view() {
        let mut bench = sent_one_of_three();
        bench.turn_off_all(&["view_no_down", "dead_leaves_view", "silent_buried"]);
        bench.nodes[1].show("a");
        bench.events(1, 60_050, &[]).unwrap();
        bench.kill(0, 60_100);
        bench.events(1, 61_000, &[Event::Issuance(IssuanceEvent::LossAccepted { rows: 2 })]).unwrap();
        assert_eq!(bench.events(1, 99_000, &[promoted(1)]).unwrap_err().oracle, "begins_complete");
    }

    #[test]
    fn who_has_the_rows_or_was_told_to_do_without_them_may_begin() {
        let mut complete = bench();
        complete.take(1, 61_000, mint("b", rows(3))).unwrap();
        complete.events(1, 99_000, &[promoted(1)]).unwrap();
        let mut accepted = bench();
        let loss = Event::Issuance(IssuanceEvent::LossAccepted { rows: 2 });
        accepted.command(1, 61_000, &Command::AcceptLoss, &[loss]).unwrap();
        accepted.events(1, 99_000, &[promoted(1)]).unwrap();
    }
}
