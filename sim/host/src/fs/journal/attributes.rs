//! Modes, owners and extended attributes, which are durable with the next commit of the journal. Both models treat them as ext4 does.
//!
//! Absent: times, which a power loss does not take back.

use std::collections::{BTreeMap, VecDeque};

use super::{Loss, Moment, NAME_CHANGES_MAX};
use crate::fs::{FileSystem, Ino, Pin};

/// What an inode had before a change.
pub(super) struct AttributeChange {
    pub(super) moment: Moment,
    pub(super) pin: Pin,
    old: Attributes,
}

#[derive(PartialEq, Eq)]
struct Attributes {
    permissions: u32,
    owner: (u32, u32),
    xattrs: BTreeMap<Vec<u8>, Vec<u8>>,
}

impl FileSystem {
    fn attributes(&self, ino: Ino) -> Attributes {
        let inode = &self[ino];
        Attributes {
            permissions: inode.permissions,
            owner: (inode.uid, inode.gid),
            xattrs: inode.xattrs.clone(),
        }
    }

    /// Comes before a change of an inode's attributes.
    pub(crate) fn note_attributes(&mut self, ino: Ino) {
        if !self[ino].is_journaled() {
            return;
        }

        let pin = self[ino].pin();
        let old = self.attributes(ino);

        let journal = self.journal_for_change(ino);
        let moment = journal.tick();
        journal.attributes.push_back(AttributeChange { moment, pin, old });
        if journal.attributes.len() > NAME_CHANGES_MAX {
            journal.attributes.pop_front();
        }
    }

    pub(super) fn undo_attributes(&mut self, lost: VecDeque<AttributeChange>, loss: &mut Loss) {
        for AttributeChange { pin, old, .. } in lost.into_iter().rev() {
            let ino = pin.ino();
            if self[ino].links > 0
                && self.attributes(ino) != old
                && !self.protection.covers(|| self.shown_path(ino))
            {
                loss.files.push(format!(
                    "{} loses a change of its mode, owner or attributes",
                    self.shown_path(ino)
                ));

                let inode = &mut self[ino];
                inode.permissions = old.permissions;
                (inode.uid, inode.gid) = old.owner;
                inode.xattrs = old.xattrs;
            }
        }
    }
}
