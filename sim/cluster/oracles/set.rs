//! All oracles of nodes, and which of them a step is shown to.
//!
//! Nearly every step is routine: a round, or a frame that tells nothing new. Those take a short path, from which the compiler has
//! removed every oracle that waits for news.

use super::agreement::Agreement;
use super::sight::{Accepted, Changed, Sight, Subject};
use super::{Broken, Oracle, Rule, Subsystem, When, World};
use crate::scenario::model::HostIx;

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
    ($($subsystem:ident $module:ident :: $oracle:ident),* $(,)?) => {
        /// The rule of every oracle of nodes, safety first, in the order they are asked.
        pub(super) const NODE_RULES: &[(Subsystem, Rule)] = &[$((Subsystem::$subsystem, super::$module::$oracle::RULE)),*];

        /// Each oracle, unless it is turned off.
        #[derive(Debug)]
        pub(super) struct Set { $($module: Option<super::$module::$oracle>),* }

        impl Set {
            pub(super) fn new(world: &World) -> Self {
                Self { $($module: Some(super::$module::$oracle::new(world))),* }
            }

            pub(super) fn turn_off(&mut self, name: &str) {
                $(if name == super::$module::$oracle::RULE.name {
                    self.$module = None;
                })*
            }

            #[inline(always)]
            fn show<S: Subject>(&mut self, sight: &Sight<'_, S>, news: bool) -> Verdict {
                let Changed { active, document, issuance, .. } = sight.changed;
                let connections = sight.look.connections.is_some();
                $(
                    let when = super::$module::$oracle::WHEN;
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
                        verdict.map_err(|broken| (&super::$module::$oracle::RULE, broken))?;
                    }
                )*
                Ok(())
            }

            #[inline(always)]
            fn accepted<S: Subject>(&mut self, sight: &Sight<'_, S>, frame: Accepted) -> Verdict {
                $(if let Some(oracle) = &mut self.$module {
                    oracle.accepted(sight, frame).map_err(|broken| (&super::$module::$oracle::RULE, broken))?;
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
                    oracle.at_end(world, nodes).map_err(|broken| (&super::$module::$oracle::RULE, broken))?;
                })*
                Ok(())
            }
        }
    };
}

oracles! {
    Node no_alarm::NoAlarm,
    Node progress::Progress,
    Counters counter_monotonic::CounterMonotonic,
    Counters counter_bounded::CounterBounded,
    Counters cell_single_writer::CellSingleWriter,
    Gossip view_no_down::ViewNoDown,
    Gossip dead_leaves_view::DeadLeavesView,
    Gossip tables_bounded::TablesBounded,
    Gossip incarnation_rises::IncarnationRises,
    Gossip records_monotone::RecordsMonotone,
    Gossip left_by_own_word::LeftByOwnWord,
    Gossip late_round::LateRound,
    Gossip silent_buried::SilentBuried,
    Gossip rounds_paced::RoundsPaced,
    Gossip idle_gossip_bounded::IdleGossipBounded,
    Gossip no_false_suspicion::NoFalseSuspicion,
    Gossip seq_monotone::SeqMonotone,
    Gossip frame_cap::FrameCap,
    Gossip frames_authentic::FramesAuthentic,
    Gossip refused_unread::RefusedUnread,
    Gossip no_false_replay::NoFalseReplay,
    Gossip silence_alone::SilenceAlone,
    Gossip farewell_heard::FarewellHeard,
    Gossip tombstones_kept::TombstonesKept,
    Gossip incarnation_from_clock::IncarnationFromClock,
    Gossip refutation_told::RefutationTold,
    Gossip duplicate_told::DuplicateTold,
    Counters cell_follows_boot::CellFollowsBoot,
    Gossip folded_when_told::FoldedWhenTold,
    Gossip nudges_spaced::NudgesSpaced,
    Gossip unheard_redialled::UnheardRedialled,
    Gossip dials_paced::DialsPaced,
    Gossip farewell_first::FarewellFirst,
    Gossip departs_in_time::DepartsInTime,
    Gossip strangers_make_room::StrangersMakeRoom,
    Gossip idle_closed::IdleClosed,
    Gossip strikes_close::StrikesClose,
    Issuance seals_above_tip::SealsAboveTip,
    Issuance seals_one_by_one::SealsOneByOne,
    Issuance sealed_by_issuer::SealedByIssuer,
    Issuance holder_is_issuer::HolderIsIssuer,
    Issuance seals_caught_up::SealsCaughtUp,
    Issuance begins_complete::BeginsComplete,
    Issuance seals_by_sane_clock::SealsBySaneClock,
    Issuance only_future_aside::OnlyFutureAside,
    Issuance tip_in_time::TipInTime,
    Issuance numbers_once::NumbersOnce,
    Issuance one_row_a_window::OneRowAWindow,
    Issuance fold_exact::FoldExact,
    Issuance durable_first::DurableFirst,
    Issuance promoted_in_silence::PromotedInSilence,
    Issuance no_idle_takeover::NoIdleTakeover,
    Issuance promoted_by_rule::PromotedByRule,
    Issuance decided_by_answers::DecidedByAnswers,
    Issuance promotions_lapse::PromotionsLapse,
    Issuance unable_asks_nothing::UnableAsksNothing,
    Issuance outvoted_seals_nothing::OutvotedSealsNothing,
    Issuance calendars_apart::CalendarsApart,
    Issuance fence_excludes::FenceExcludes,
    Issuance epochs_once::EpochsOnce,
    Issuance supply_bounded::SupplyBounded,
    Issuance audit_exact::AuditExact,
    Gossip views_agree::ViewsAgree,
    Gossip documents_agree::DocumentsAgree,
    Counters counters_exact::CountersExact,
    Issuance leases_agree::LeasesAgree,
    Issuance spines_agree::SpinesAgree,
    Issuance issuer_seals::IssuerSeals,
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
