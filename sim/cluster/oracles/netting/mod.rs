//! Oracles of money: what must hold of every transaction of the store, every request to it, and every reply.
//!
//! They see the store from outside. Each is shown a transaction with its request, its answer and the resulting content
//! of the store, and keeps its own account of what must follow. [`MoneyTracker`] has what several of them need: the
//! sessions according to the transactions, and the list by which each node writes.
//!
//! Spec: src/core/spec/netting.md, Invariants.

mod accepted_kept;
mod auditor;
mod balanced;
mod chain_heeded;
mod covered;
mod issued_once;
mod keys_kept;
mod lists_hold;
mod none_starves;
mod one_session_open;
mod owner_writes;
mod phases_forward;
mod posted_once;
mod rejected_for_cause;
mod rerecorded;
mod reserved_exactly;
mod sessions_rotate;
mod sessions_settle;
mod swept_old;
mod told_as_stored;
mod tracker;

use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::Instant;

use self::auditor::{Auditor, Verdict};
use self::tracker::MoneyTracker;
use super::rule::Rule;
use crate::engine::{Step, Transaction};
use crate::scenario::model::HostIx;
use crate::truth::all_rows::AllRows;
use crate::truth::broken::Broken;
use crate::truth::world::World;

macro_rules! auditors {
    ($($module:ident :: $oracle:ident),* $(,)?) => {
        /// The rule of every oracle of money, in the order they are asked.
        pub(super) const RULES: &[Rule] = &[$($module::$oracle::RULE),*];

        #[derive(Debug)]
        pub(in crate::oracles) struct Audit {
            tracker: MoneyTracker,
            $($module: Option<$module::$oracle>),*
        }

        impl Audit {
            pub(super) fn new(world: &World) -> Self {
                Self { tracker: MoneyTracker::new(world), $($module: Some($module::$oracle::default())),* }
            }

            pub(super) fn turn_off(&mut self, name: &str) {
                $(if name == $module::$oracle::RULE.name {
                    self.$module = None;
                })*
            }

            pub(super) fn transacted(&mut self, transaction: &Transaction<'_>) -> Result<(), (Rule, Box<Broken>)> {
                $(if let Some(oracle) = &mut self.$module {
                    oracle.transacted(&self.tracker, transaction).map_err(|broken| ($module::$oracle::RULE, broken))?;
                })*
                self.tracker.transacted(transaction);
                Ok(())
            }

            pub(super) fn had(&mut self, store: &LedgerState) {
                self.tracker.had(store);
            }

            pub(super) fn went_back(&mut self, store: &LedgerState) {
                self.tracker.went_back(store);
                $(if let Some(oracle) = &mut self.$module {
                    oracle.went_back(&self.tracker, store);
                })*
            }

            pub(super) fn stepped(&mut self, world: &World, step: &Step<'_>) -> Result<(), (Rule, Box<Broken>)> {
                if !self.tracker.stepped(step) {
                    return Ok(());
                }
                $(if let Some(oracle) = &mut self.$module {
                    oracle.stepped(&self.tracker, world, step).map_err(|broken| ($module::$oracle::RULE, broken))?;
                })*
                Ok(())
            }

            pub(super) fn down(&mut self, host: HostIx) {
                self.tracker.down(host);
                $(if let Some(oracle) = &mut self.$module {
                    oracle.down(host);
                })*
            }

            pub(super) fn at_end(&mut self, world: &World, store: &LedgerState) -> Result<(), (Rule, Box<Broken>)> {
                $(if let Some(oracle) = &mut self.$module {
                    oracle.at_end(&self.tracker, world, store).map_err(|broken| ($module::$oracle::RULE, broken))?;
                })*
                Ok(())
            }

                        /// Whether what was issued has been credited by the end.
            pub(super) fn credited(&self, world: &World, rows: &AllRows, at: Instant, store: &LedgerState) -> Result<(), (Rule, Box<Broken>)> {
                if self.sessions_settle.is_none() {
                    return Ok(());
                }
                issued_once::is_complete(world, rows, at, store).map_err(|broken| (sessions_settle::SessionsSettle::RULE, broken))
            }

            /// Takes in what was ever issued, by these rows.
            pub(super) fn issued(&mut self, world: &World, rows: &AllRows) {
                self.tracker.set_issued(issued_once::issued(world, rows));
            }

            /// Whether every session that has to be settled is, and what was issued is credited.
            pub(super) fn settled(&self, world: &World, rows: &AllRows, at: Instant, store: &LedgerState) -> Verdict {
                sessions_settle::settled(&self.tracker, world, store)?;
                issued_once::is_complete(world, rows, at, store)
            }
        }
    };
}

auditors! {
    balanced::Balanced,
    covered::Covered,
    posted_once::PostedOnce,
    reserved_exactly::ReservedExactly,
    keys_kept::KeysKept,
    accepted_kept::AcceptedKept,
    issued_once::IssuedOnce,
    phases_forward::PhasesForward,
    one_session_open::OneSessionOpen,
    owner_writes::OwnerWrites,
    lists_hold::ListsHold,
    sessions_rotate::SessionsRotate,
    told_as_stored::ToldAsStored,
    rejected_for_cause::RejectedForCause,
    rerecorded::Rerecorded,
    chain_heeded::ChainHeeded,
    swept_old::SweptOld,
    none_starves::NoneStarves,
    sessions_settle::SessionsSettle,
}
