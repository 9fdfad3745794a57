//! All oracles of nodes, and which of them a step is shown to.
//!
//! Nearly every step is routine: a round, or a frame that tells nothing new. Those take a short path, from which the compiler has
//! removed every oracle that waits for news.

use super::agreement::Agreement;
use super::sight::{Accepted, Changed, Sight, Subject};
use super::{Broken, Oracle, Rule, When, World};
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
    ($($module:ident :: $oracle:ident),* $(,)?) => {
        /// The rule of every oracle of nodes, safety first, in the order they are asked.
        pub(super) const NODE_RULES: &[Rule] = &[$(super::$module::$oracle::RULE),*];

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
    no_alarm::NoAlarm,
    progress::Progress,
    counter_monotonic::CounterMonotonic,
    counter_bounded::CounterBounded,
    cell_single_writer::CellSingleWriter,
    view_no_down::ViewNoDown,
    dead_leaves_view::DeadLeavesView,
    tables_bounded::TablesBounded,
    incarnation_rises::IncarnationRises,
    records_monotone::RecordsMonotone,
    left_by_own_word::LeftByOwnWord,
    late_round::LateRound,
    silent_buried::SilentBuried,
    rounds_paced::RoundsPaced,
    idle_gossip_bounded::IdleGossipBounded,
    no_false_suspicion::NoFalseSuspicion,
    seq_monotone::SeqMonotone,
    frame_cap::FrameCap,
    frames_authentic::FramesAuthentic,
    refused_unread::RefusedUnread,
    no_false_replay::NoFalseReplay,
    silence_alone::SilenceAlone,
    farewell_heard::FarewellHeard,
    tombstones_kept::TombstonesKept,
    incarnation_from_clock::IncarnationFromClock,
    refutation_told::RefutationTold,
    duplicate_told::DuplicateTold,
    cell_follows_boot::CellFollowsBoot,
    folded_when_told::FoldedWhenTold,
    nudges_spaced::NudgesSpaced,
    unheard_redialled::UnheardRedialled,
    dials_paced::DialsPaced,
    farewell_first::FarewellFirst,
    departs_in_time::DepartsInTime,
    strangers_make_room::StrangersMakeRoom,
    idle_closed::IdleClosed,
    strikes_close::StrikesClose,
    seals_above_tip::SealsAboveTip,
    seals_one_by_one::SealsOneByOne,
    sealed_by_issuer::SealedByIssuer,
    holder_is_issuer::HolderIsIssuer,
    seals_caught_up::SealsCaughtUp,
    begins_complete::BeginsComplete,
    seals_by_sane_clock::SealsBySaneClock,
    only_future_aside::OnlyFutureAside,
    tip_in_time::TipInTime,
    numbers_once::NumbersOnce,
    one_row_a_window::OneRowAWindow,
    fold_exact::FoldExact,
    durable_first::DurableFirst,
    promoted_in_silence::PromotedInSilence,
    no_idle_takeover::NoIdleTakeover,
    promoted_by_rule::PromotedByRule,
    decided_by_answers::DecidedByAnswers,
    promotions_lapse::PromotionsLapse,
    unable_asks_nothing::UnableAsksNothing,
    outvoted_seals_nothing::OutvotedSealsNothing,
    calendars_apart::CalendarsApart,
    fence_excludes::FenceExcludes,
    epochs_once::EpochsOnce,
    supply_bounded::SupplyBounded,
    audit_exact::AuditExact,
    views_agree::ViewsAgree,
    documents_agree::DocumentsAgree,
    counters_exact::CountersExact,
    leases_agree::LeasesAgree,
    spines_agree::SpinesAgree,
    issuer_seals::IssuerSeals,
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
