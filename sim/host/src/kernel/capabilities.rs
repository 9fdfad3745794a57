//! The capability sets of a process, as capabilities(7) describes them.
//!
//! Absent: secure bits other than `keep_caps`, the inheritable set of a file, and sets that differ between threads.

use rustix::io::Errno;
pub(crate) use rustix::thread::CapabilitySet as Capability;

use super::credentials::Ids;
use crate::abi::require;

/// All that Linux 6.1 has.
pub(crate) const ALL: u64 = (1 << 41) - 1;

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Capabilities {
    pub(crate) effective: u64,
    pub(crate) permitted: u64,
    pub(crate) inheritable: u64,
    pub(crate) ambient: u64,
    pub(crate) bounding: u64,
    /// `PR_SET_KEEPCAPS`
    pub(crate) survive_setuid: bool,
}

impl Capabilities {
    pub(super) fn of(user: u32, bounding: u64) -> Self {
        let permitted = if user == 0 { bounding } else { 0 };
        Self { effective: permitted, permitted, bounding, ..Self::default() }
    }

    /// `capset`
    pub(crate) fn set(&mut self, [effective, permitted, inheritable]: [u64; 3]) -> Result<(), Errno> {
        let may_add_any = self.effective & Capability::SETPCAP.bits() != 0;
        let may_inherit = self.inheritable | self.bounding & if may_add_any { ALL } else { self.permitted };
        let excess = effective & !permitted | permitted & !self.permitted | inheritable & !may_inherit;
        require(excess == 0, Errno::PERM)?;

        *self = Self {
            effective,
            permitted,
            inheritable,
            ambient: self.ambient & permitted & inheritable,
            ..*self
        };
        Ok(())
    }

    /// The user IDs have changed. Mirrors Linux's `cap_emulate_setxuid`.
    pub(crate) fn follow_setuid(&mut self, old: Ids, new: Ids) {
        if old.to_array().contains(&0) && !new.to_array().contains(&0) {
            self.ambient = 0;
            if !self.survive_setuid {
                self.permitted = 0;
                self.effective = 0;
            }
        }

        match (old.effective, new.effective) {
            (0, 1..) => self.effective = 0,
            (1.., 0) => self.effective = self.permitted,
            _ => {}
        }
    }

    /// The process executes a file that grants the capabilities `of_file`, and may have changed its IDs.
    pub(super) const fn follow_exec(&mut self, user: Ids, of_file: u64, has_changed_ids: bool) {
        if of_file != 0 || has_changed_ids {
            self.ambient = 0;
        }

        let is_root = user.real == 0 || user.effective == 0;
        let granted = if is_root { self.bounding | self.inheritable } else { self.bounding & of_file };
        self.permitted = granted | self.ambient;
        self.effective = if user.effective == 0 || of_file != 0 { self.permitted } else { self.ambient };
        self.survive_setuid = false;
    }
}
