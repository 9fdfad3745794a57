//! All oracles of nodes, and which of them a step is shown to.
//!
//! Nearly every step is routine: a round, or a frame that tells nothing new. Those take a short path, from which the compiler has
//! removed every oracle that waits for news.

use super::rule::{Oracle, Rule, When};
use super::subsystem::Subsystem;
use crate::scenario::model::HostIx;
use crate::truth::agreement::Agreement;
use crate::truth::broken::Broken;
use crate::truth::look::{Accepted, Changed, Subject};
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// The first rule that is broken, and how.
type Verdict = Result<(), (&'static Rule, Box<Broken>)>;

impl Set {
    /// Shows a step to the oracles that watch for such a one.
    #[inline(always)]
    pub(super) fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Verdict {
        if sight.changed.news {
            return self.show_news(sight);
        }
        self.show(sight, false)?;
        for frame in sight.tracker.accepted() {
            self.accepted(sight, *frame)?;
        }
        Ok(())
    }

    #[inline(never)]
    fn show_news<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Verdict {
        self.show(sight, true)
    }
}

/// Out of line, so that steps which do not ask stay short.
#[inline(never)]
fn ask<S: Subject>(oracle: &mut impl Oracle, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
    oracle.after(sight)
}

macro_rules! oracles {
    ($($folder:ident :: $module:ident :: $oracle:ident),* $(,)?) => {
        /// The rule of every oracle of nodes, safety first, in the order they are asked.
        pub(super) const NODE_RULES: &[(Subsystem, Rule)] = &[$((super::$folder::SUBSYSTEM, super::$folder::$module::$oracle::RULE)),*];

        /// Each oracle, unless it is turned off.
        #[derive(Debug)]
        pub(super) struct Set { $($module: Option<super::$folder::$module::$oracle>),* }

        impl Set {
            pub(super) fn new(world: &World) -> Self {
                Self { $($module: Some(super::$folder::$module::$oracle::new(world))),* }
            }

            pub(super) fn turn_off(&mut self, name: &str) {
                $(if name == super::$folder::$module::$oracle::RULE.name {
                    self.$module = None;
                })*
            }

            #[inline(always)]
            fn show<S: Subject>(&mut self, sight: &Sight<'_, S>, news: bool) -> Verdict {
                let Changed { active, document, issuance, .. } = sight.changed;
                let connections = sight.look.connections.is_some();
                $(
                    let when = super::$folder::$module::$oracle::WHEN;
                    let is_shown = match when {
                        When::Always => true,
                        When::News => news,
                        When::Active => news || active,
                        When::Document => document,
                        When::Turn => issuance,
                        When::Connections => connections,
                    };
                    if is_shown && let Some(oracle) = &mut self.$module {
                        let verdict = if matches!(when, When::Always) { oracle.after(sight) } else { ask(oracle, sight) };
                        verdict.map_err(|broken| (&super::$folder::$module::$oracle::RULE, broken))?;
                    }
                )*
                Ok(())
            }

            #[inline(always)]
            fn accepted<S: Subject>(&mut self, sight: &Sight<'_, S>, frame: Accepted) -> Verdict {
                $(if let Some(oracle) = &mut self.$module {
                    oracle.accepted(sight, frame).map_err(|broken| (&super::$folder::$module::$oracle::RULE, broken))?;
                })*
                Ok(())
            }

            pub(super) fn down(&mut self, world: &World, host: HostIx) {
                $(if let Some(oracle) = &mut self.$module {
                    oracle.down(world, host);
                })*
            }

            pub(super) fn at_end(&mut self, world: &World, nodes: &Agreement) -> Verdict {
                $(if let Some(oracle) = &mut self.$module {
                    oracle.at_end(world, nodes).map_err(|broken| (&super::$folder::$module::$oracle::RULE, broken))?;
                })*
                Ok(())
            }
        }
    };
}

oracles! {
    node::no_alarm::NoAlarm,
    node::progress::Progress,
    counters::counter_monotonic::CounterMonotonic,
    counters::counter_bounded::CounterBounded,
    counters::cell_single_writer::CellSingleWriter,
    gossip::view_no_down::ViewNoDown,
    gossip::dead_leaves_view::DeadLeavesView,
    gossip::tables_bounded::TablesBounded,
    gossip::incarnation_rises::IncarnationRises,
    gossip::records_monotone::RecordsMonotone,
    gossip::left_by_own_word::LeftByOwnWord,
    gossip::late_round::LateRound,
    gossip::silent_buried::SilentBuried,
    gossip::rounds_paced::RoundsPaced,
    gossip::idle_gossip_bounded::IdleGossipBounded,
    gossip::no_false_suspicion::NoFalseSuspicion,
    gossip::seq_monotone::SeqMonotone,
    gossip::frame_cap::FrameCap,
    gossip::frames_authentic::FramesAuthentic,
    gossip::refused_unread::RefusedUnread,
    gossip::no_false_replay::NoFalseReplay,
    gossip::silence_alone::SilenceAlone,
    gossip::farewell_heard::FarewellHeard,
    gossip::tombstones_kept::TombstonesKept,
    gossip::incarnation_from_clock::IncarnationFromClock,
    gossip::refutation_told::RefutationTold,
    gossip::duplicate_told::DuplicateTold,
    counters::cell_follows_boot::CellFollowsBoot,
    gossip::folded_when_told::FoldedWhenTold,
    gossip::nudges_spaced::NudgesSpaced,
    gossip::unheard_redialled::UnheardRedialled,
    gossip::dials_paced::DialsPaced,
    gossip::farewell_first::FarewellFirst,
    gossip::departs_in_time::DepartsInTime,
    gossip::strangers_make_room::StrangersMakeRoom,
    gossip::idle_closed::IdleClosed,
    gossip::strikes_close::StrikesClose,
    issuance::seals_above_tip::SealsAboveTip,
    issuance::seals_one_by_one::SealsOneByOne,
    issuance::sealed_by_issuer::SealedByIssuer,
    issuance::holder_is_issuer::HolderIsIssuer,
    issuance::seals_caught_up::SealsCaughtUp,
    issuance::begins_complete::BeginsComplete,
    issuance::seals_by_sane_clock::SealsBySaneClock,
    issuance::only_future_aside::OnlyFutureAside,
    issuance::tip_in_time::TipInTime,
    issuance::numbers_once::NumbersOnce,
    issuance::one_row_a_window::OneRowAWindow,
    issuance::fold_exact::FoldExact,
    issuance::durable_first::DurableFirst,
    issuance::promoted_in_silence::PromotedInSilence,
    issuance::no_idle_takeover::NoIdleTakeover,
    issuance::promoted_by_rule::PromotedByRule,
    issuance::decided_by_answers::DecidedByAnswers,
    issuance::promotions_lapse::PromotionsLapse,
    issuance::unable_asks_nothing::UnableAsksNothing,
    issuance::outvoted_seals_nothing::OutvotedSealsNothing,
    issuance::calendars_apart::CalendarsApart,
    issuance::fence_excludes::FenceExcludes,
    issuance::epochs_once::EpochsOnce,
    issuance::supply_bounded::SupplyBounded,
    issuance::audit_exact::AuditExact,
    gossip::views_agree::ViewsAgree,
    gossip::documents_agree::DocumentsAgree,
    counters::counters_exact::CountersExact,
    issuance::leases_agree::LeasesAgree,
    issuance::spines_agree::SpinesAgree,
    issuance::issuer_seals::IssuerSeals,
}

#[cfg(test)]
mod tests {
    use firedrill_core::id::Incarnation;

    use crate::oracles::testing::{Bench, Puppet, node_id};

    #[test]
    fn a_node_cannot_hide_a_mistake_by_reporting_nothing() {
        let caught = |mistake: fn(&mut Puppet)| {
            let mut bench = Bench::new(&["a", "b"]);
            bench.wake(0, 10).unwrap();
            mistake(&mut bench.nodes[0]);
            bench.wake(0, 20).unwrap_err().oracle
        };
        assert_eq!(caught(|node| node.incarnation.0 -= 1), "incarnation_rises");
        assert_eq!(caught(|node| node.cell_incarnation.0 += 1), "cell_follows_boot");
        assert_eq!(caught(|node| node.payloads_read += 1), "refused_unread");
        assert_eq!(caught(|node| node.sizes.watermarks = usize::MAX), "tables_bounded");
        assert_eq!(caught(|node| node.show("b")), "view_no_down");
        let folds_its_cell = |node: &mut Puppet| {
            node.document.folds = Some([(node_id("a"), Incarnation(2000))].into());
        };
        assert_eq!(caught(folds_its_cell), "cell_follows_boot");
    }

    #[test]
    fn a_boot_is_news_even_if_all_its_numbers_are_zero() {
        let mut bench = Bench::strict(&["a"]);
        bench.kill(0, 10);
        assert_eq!(bench.boot(0, 20, 0).unwrap_err().oracle, "incarnation_from_clock");
    }

    #[test]
    fn every_frame_of_a_routine_step_is_judged() {
        let mut bench = Bench::new(&["a", "b"]);
        let twice = [bench.accepted(1, 5), bench.accepted(1, 5)];
        assert_eq!(bench.events(0, 10, &twice).unwrap_err().oracle, "seq_monotone");
    }

    #[test]
    fn the_last_look_finds_what_moved_no_version() {
        let mut bench = Bench::new(&["a"]);
        bench.nodes[0].document.folds = Some([(node_id("a"), Incarnation(2000))].into());
        assert_eq!(bench.at_end().unwrap_err().oracle, "cell_follows_boot");
    }
}
