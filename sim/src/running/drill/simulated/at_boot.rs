//! The faults [inside nodes](super::inside) that a node has to hear of when it boots.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use firedrill_world::{FaultId, HostIx};

use crate::model::scenario::Action;
use crate::running::drill::standing::Token;
use crate::running::system::System;

pub(super) struct Inside {
    pub(super) token: Token,
    pub(super) host: HostIx,
    pub(super) id: FaultId,
    pub(super) action: Action,
}

#[derive(Clone, Default)]
pub(super) struct AtBoot(Arc<Mutex<Vec<Inside>>>);

impl AtBoot {
    pub(super) fn faults(&self) -> MutexGuard<'_, Vec<Inside>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn hand_to<S: System>(&self, host: HostIx, node: &mut S::Node) {
        self.faults().retain(|fault| {
            if fault.host == host {
                inject_fault::<S>(node, fault.id, Some(&fault.action));
            }
            fault.host != host || fault.action.verb.lasts()
        });
    }
}

pub(super) fn inject_fault<S: System>(node: &mut S::Node, id: FaultId, action: Option<&Action>) {
    if let Some(linux) = S::linux() {
        linux.inject_fault(node, id, action);
    }
}
