//! The rules by which a node decides, so that a simulation can replace them.
//!
//! Each decision that the machines of this package look up here has its own function, and [`Rules::PROTOCOL`] names
//! them all: production knows no other rules. The testbed runs nodes with one rule replaced, to check that its oracles
//! notice the consequences.
//!
//! Absent: any decision. Each is next to its machine.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::net::SocketAddr;

use crate::config::{ClusterConfig, IssuanceConfig, NettingConfig};
use crate::id::{ClusterName, Incarnation, NodeId, Seq};
use crate::io::{Lane, Outbox};
use crate::issuance::audit::{Audit, AuditError};
use crate::issuance::election::{self, Ballot, Condition, Decision, Field, Fitness};
use crate::issuance::fence::{self, Claimant, Elector, Handled, Intent, Reply, Request};
use crate::issuance::machine::{Issuance, Spans};
use crate::issuance::present::Vouched;
use crate::issuance::row::{Origin, Row, Stamped};
use crate::issuance::seal::{self, Role, SealDecision, SealView};
use crate::issuance::shared::{Conflict, Difference};
use crate::issuance::spine::{Entry, Fold, Spine, Taken};
use crate::limits::{
    DEPARTURE, DIAL_BACKOFF_MAX, FRAME_BYTES_MAX, INBOUND_MAX, PAGE_BYTES_MAX, PUSH_JITTER_PERCENT,
    REFUTATION_LEAP_MAX, SEND_QUEUE_FRAMES, Timing,
};
use crate::link::{Credit, Frame};
use crate::membership::decisions as members;
use crate::membership::supersedes;
use crate::metrics::Table;
use crate::netting::machine::{Netting, NettingInput, NettingOutput, Patience};
use crate::node::{Freshness, Node, Watermarks};
use crate::time::{Duration, Instant, Now, WallTime};
use crate::wire::envelope::{self, Key};
use crate::wire::inventory::Beat;
use crate::wire::message::{Document, MemberRecord};
use crate::wire::{Header, Reject};

pub use crate::membership::{Places, Teller};
pub use crate::part::Turn;

/// What a node goes by.
#[derive(Clone, Copy)]
pub struct Rules {
    // The receive path: what a node believes of a frame.
    /// Whose frame it is, and what it says.
    pub open: fn(&[u8], &Key, &ClusterName) -> Opened,
    /// What it is by its head alone.
    pub judge: fn(&NodeId, Option<(Incarnation, Seq)>, &Header) -> Freshness,
    /// Whether it lifts its sender's watermark, if the reap memory refused it or not.
    pub lifts_watermark: fn(bool) -> bool,
    /// What becomes of the watermark of a member that is forgotten.
    pub forget_watermark: fn(&mut Watermarks, &NodeId),
    /// Most rows of a table.
    pub room: fn(Table) -> usize,

    // Members.
    /// When silence and other things are long enough.
    pub timing: fn(&ClusterConfig) -> Timing,
    /// The incarnation of a boot.
    pub boot: fn(WallTime) -> Incarnation,
    /// Whether a record replaces another.
    pub supersedes: fn(&MemberRecord, &MemberRecord) -> bool,
    /// What is written of a member that had no record.
    pub first_record: fn(&MemberRecord, Option<Incarnation>, Teller) -> Option<MemberRecord>,
    /// Whether the note of a pruned member refuses an incarnation.
    pub note_refuses: fn(Incarnation, Incarnation) -> bool,
    /// Since when a member is recorded as left.
    pub tombstone_since: fn(Option<Instant>, Instant, bool) -> Instant,
    /// Whether a tombstone goes when its time is over, if its subject is heard or not.
    pub is_pruned: fn(bool) -> bool,
    /// Whether a frame of one incarnation is a sign of life, by that of the record.
    pub is_heard: fn(Incarnation, Incarnation) -> bool,
    /// Whether a push that others speak of came after the last one known.
    pub is_later_beat: fn(Beat, Beat) -> bool,
    /// Whether a member is out of the view before it is silent.
    pub is_gone: fn(bool, bool) -> bool,
    /// From when the silence runs that buries a member, by when it was heard and its incarnation adopted.
    pub refreshed_at: fn(Instant, Instant) -> Instant,
    /// Whether a record about a node itself is refuted.
    pub refutes: fn(&MemberRecord, &MemberRecord) -> bool,
    /// Where the refutation goes.
    pub refutes_to: fn(Incarnation, Incarnation, u64) -> Incarnation,
    /// How far it may leap.
    pub refutation_leap_max: u64,
    /// The number of its first frame.
    pub first_seq: fn(Seq) -> Seq,
    /// Which cell increments go to after it.
    pub cell: fn(Incarnation, Incarnation, bool) -> Incarnation,
    /// How two values of a cell merge.
    pub merge_cells: fn(u64, u64) -> u64,
    /// Whether a node folds its earlier boots, by whether the document needs the room and all members have told what they know.
    pub folds: fn(bool) -> bool,

    // Pushes and connections.
    /// Where pushes go.
    pub targets: fn(&Places<'_>) -> BTreeSet<SocketAddr>,
    /// What is pushed of a document that has outgrown the frame.
    pub part: fn(&mut Turn, &Document, &NodeId, Incarnation) -> Document,
    /// How far rounds are jittered, in percent of the interval.
    pub push_jitter_percent: (u64, u64),
    /// Longest frame body.
    pub frame_bytes_max: usize,
    /// Most frames that wait for one peer.
    pub send_queue_frames: usize,
    /// Which lane is written first.
    pub lanes: [Lane; 2],
    /// Longest pause after failed dials.
    pub dial_backoff_max: Duration,
    /// How long a departure may take.
    pub departure: Duration,
    /// Most inbound connections.
    pub inbound_max: usize,
    /// What a frame proves of its connection.
    pub credit: fn(Credit, Frame) -> Credit,
    /// Whether a connection makes room for a newcomer.
    pub makes_room: fn(Credit) -> bool,

    // What nodes do not do. There is no decision to replace, so a simulation has to be able to ask for it.
    /// The payload of a replay is read.
    pub replays_are_read: bool,
    /// Members enter the view when others speak of them.
    pub hearsay_enters: bool,
    /// A refutation waits for the next round.
    pub refutations_wait: bool,
    /// Nobody is told that two hosts have one id.
    pub duplicates_untold: bool,
    /// What a connection that breaks says of the peer.
    pub link_broke: fn(&mut Node, Instant, SocketAddr),

    // Issuance: who seals, and what.
    /// How long an issuance goes on with something.
    pub spans: fn(&IssuanceConfig) -> Spans,
    /// What a node is to the spine.
    pub role: fn(&SealView<'_>) -> Role,
    /// Whether it seals the window of its clock.
    pub seal: for<'a> fn(&SealView<'a>, Role) -> SealDecision<'a>,
    /// How its stream is numbered.
    pub stream: fn(Incarnation, Option<Incarnation>, u64) -> Incarnation,
    /// Whether it waits for rows that are missing, though it may issue already.
    pub waits_for_rows: fn(bool, bool) -> bool,
    /// The latest time that is not in the future, by the present and how far clocks may be apart.
    pub horizon: fn(Vouched, Duration) -> Option<WallTime>,
    /// How long ago a moment was.
    pub passed: fn(Now, Now) -> Duration,
    /// What a difference between the settings of two nodes means.
    pub conflict: fn(&Difference, bool) -> Option<Conflict>,

    // Issuance: rows.
    /// Whether anybody listens to a boot, by what documents have told of.
    pub introduced: fn(Option<Incarnation>, Incarnation) -> bool,
    /// What becomes of rows that a peer sent.
    pub take_rows: fn(&mut Spine, Vec<Stamped>) -> Taken,
    /// Whether a row is repeated by another after so many repeats, and both may become one once they are old.
    pub repeats: fn(&Row, u64, &Row) -> bool,
    /// Whether a row wins its window from another.
    pub row_wins: fn(&Entry<'_>, &Entry<'_>) -> bool,
    /// Whether a row moves the lease.
    pub lease_yields: fn(&Fold, &Row) -> bool,
    /// The rows that a peer is sent.
    pub page: Paging,
    /// Most of a page that may tell where streams end, in bytes.
    pub heads_bytes_max: usize,
    /// What rows add up to.
    pub audit: for<'a> fn(&mut dyn Iterator<Item = Entry<'a>>) -> Result<Audit, AuditError>,

    // Issuance: elections and the fence.
    /// Who may follow an issuer.
    pub field: fn(&Issuance) -> Field,
    /// Who does.
    pub elect: fn(&Ballot<'_>) -> Decision,
    /// Whether a promotion ends that is not sealed.
    pub lapses: fn(&Condition) -> bool,
    /// What a node wants of the fence.
    pub intent: fn(Role, Fitness, Option<&Decision>) -> Intent,
    /// What an elector does about a request.
    pub vote: fn(&mut Elector, Instant, &NodeId, &Request) -> Handled,
    /// What a claimant makes of the reply.
    pub count_vote: fn(&mut Claimant, &NodeId, &Reply) -> bool,
    /// How much of a promise its holder relies on, in percent.
    pub relied_on_percent: u64,
    /// How long a claimant without a majority waits, in percent of a fence.
    pub claim_pause_percent: (u64, u64),

    // Netting.
    /// How patient the netting is.
    pub patience: fn(&NettingConfig) -> Patience,
    /// What the netting does about an input.
    pub net: fn(&mut Netting, Instant, NettingInput, &mut Outbox<NettingOutput>),
}

/// A guard that has no field in [`Rules`], which is released and cannot grow. A simulation passes it to [`Node::turn_off`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Guard {
    /// Nobody folds while a peer that does not fold may still run.
    UnfoldedRemembered,
    /// Such a peer is sent no sum.
    SumsWithheld,
    /// An issuer that returns waits for those who may be up, not only for those in view.
    ReturnWaits,
    /// A successor does not tell the issuer that it has no later rows while its first one is under way.
    SuccessorAnswersLate,
    /// An issuer's goodbye ends when rows of its next boot arrive.
    GoodbyeEndsWithRows,
    /// Nobody folds before the document needs the room.
    FoldedForRoom,
}

impl Guard {
    /// The guard of this name, as `firedrill list sabotages` spells it.
    pub fn named(name: &str) -> Option<Self> {
        Some(match name {
            "unfolded_remembered" => Self::UnfoldedRemembered,
            "sums_withheld" => Self::SumsWithheld,
            "return_waits" => Self::ReturnWaits,
            "successor_answers_late" => Self::SuccessorAnswersLate,
            "goodbye_ends_with_rows" => Self::GoodbyeEndsWithRows,
            "folded_for_room" => Self::FoldedForRoom,
            _ => return None,
        })
    }
}

/// The head of a frame and its payload, or why it is refused.
type Opened = Result<(Header, String), Reject>;

/// As [`Spine::page`].
type Paging =
    fn(&Spine, (Option<&Origin>, Option<&Origin>), &BTreeMap<Origin, Seq>, usize) -> (Vec<Stamped>, bool);

impl Rules {
    /// Those of the protocol.
    pub const PROTOCOL: Self = Self {
        open: envelope::open,
        judge: Freshness::of,
        lifts_watermark: |refused| !refused,
        forget_watermark: Watermarks::forget,
        room: Table::room,

        timing: ClusterConfig::timing,
        boot: Node::boot,
        supersedes,
        first_record: members::first_record,
        note_refuses: members::note_refuses,
        tombstone_since: members::tombstone_since,
        is_pruned: members::is_pruned,
        is_heard: members::is_heard,
        is_later_beat: |known, beat| known == Beat::NONE || beat.is_after(known),
        is_gone: members::is_gone,
        refreshed_at: members::refreshed_at,
        refutes: members::refutes,
        refutes_to: members::refutes_to,
        refutation_leap_max: REFUTATION_LEAP_MAX,
        first_seq: Node::first_seq,
        cell: members::cell,
        merge_cells: u64::max,
        folds: |may_fold| may_fold,

        targets: |places| places.targets(),
        part: Turn::next,
        push_jitter_percent: PUSH_JITTER_PERCENT,
        frame_bytes_max: FRAME_BYTES_MAX,
        send_queue_frames: SEND_QUEUE_FRAMES,
        lanes: [Lane::Farewell, Lane::Normal],
        dial_backoff_max: DIAL_BACKOFF_MAX,
        departure: DEPARTURE,
        inbound_max: INBOUND_MAX,
        credit: Credit::after,
        makes_room: Credit::makes_room,

        replays_are_read: false,
        hearsay_enters: false,
        refutations_wait: false,
        duplicates_untold: false,
        link_broke: |_, _, _| {},

        spans: Spans::of,
        role: seal::role,
        seal: seal::decide,
        stream: Issuance::stream,
        waits_for_rows: Issuance::waits_for_rows,
        horizon: Vouched::horizon,
        passed: Now::since,
        conflict: Difference::conflict,

        introduced: Node::is_introduced,
        take_rows: |spine, rows| spine.take(rows),
        repeats: Row::is_repeated_by,
        row_wins: |one, other| one.precedes(other),
        lease_yields: Fold::yields_to,
        page: Spine::page,
        heads_bytes_max: PAGE_BYTES_MAX / 4,
        audit: |rows| Audit::of(rows),

        field: Issuance::candidates,
        elect: election::elect,
        lapses: Condition::lapses,
        intent: fence::intent,
        vote: Elector::handle,
        count_vote: Claimant::answered,
        relied_on_percent: fence::RELIED_ON_PERCENT,
        claim_pause_percent: fence::CLAIM_PAUSE_PERCENT,

        patience: Patience::of,
        net: Netting::handle,
    };
}

impl fmt::Debug for Rules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The addresses of functions differ from run to run.
        f.write_str("Rules(..)")
    }
}
