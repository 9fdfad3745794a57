//! Users and groups, and what they may do.

use rustix::io::Errno;

use super::Kernel;
use super::capabilities::{ALL, Capabilities, Capability};
use crate::abi::{Ucred, require};
use crate::fs::Inode;

/// What `setresuid` and its like take for "leave it".
pub(crate) const UNCHANGED: u32 = u32::MAX;

/// The three user IDs of a process, or its three group IDs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Ids {
    pub(crate) real: u32,
    pub(crate) effective: u32,
    pub(crate) saved: u32,
}

impl Ids {
    const fn all(id: u32) -> Self {
        Self { real: id, effective: id, saved: id }
    }

    pub(crate) const fn to_array(self) -> [u32; 3] {
        [self.real, self.effective, self.saved]
    }

    /// `setresuid`
    pub(crate) fn set_all(&mut self, wanted: [u32; 3], is_root: bool) -> Result<(), Errno> {
        let own = self.to_array();
        require(is_root || wanted.iter().all(|id| *id == UNCHANGED || own.contains(id)), Errno::PERM)?;
        [self.real, self.effective, self.saved] =
            [0, 1, 2].map(|ix| if wanted[ix] == UNCHANGED { own[ix] } else { wanted[ix] });
        Ok(())
    }

    /// `setreuid`
    pub(crate) fn set_two(&mut self, real: u32, effective: u32, is_root: bool) -> Result<(), Errno> {
        require(is_root || [UNCHANGED, self.real, self.effective].contains(&real), Errno::PERM)?;
        let moves_saved = real != UNCHANGED || ![UNCHANGED, self.real].contains(&effective);
        self.set_all([real, effective, UNCHANGED], is_root)?;
        self.saved = if moves_saved { self.effective } else { self.saved };
        Ok(())
    }

    /// `setuid`
    pub(crate) fn set(&mut self, id: u32, is_root: bool) -> Result<(), Errno> {
        require(id != UNCHANGED, Errno::INVAL)?;
        require(is_root || id == self.real || id == self.saved, Errno::PERM)?;
        *self = if is_root { Self::all(id) } else { Self { effective: id, ..*self } };
        Ok(())
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Credentials {
    pub(crate) user: Ids,
    pub(crate) group: Ids,
    pub(crate) groups: Vec<u32>,
    pub(crate) capabilities: Capabilities,
}

impl Credentials {
    pub(super) fn of(user: u32) -> Self {
        Self::new(user, user, vec![user], ALL)
    }

    pub(crate) fn new(user: u32, group: u32, groups: Vec<u32>, bounding: u64) -> Self {
        Self {
            user: Ids::all(user),
            group: Ids::all(group),
            groups,
            capabilities: Capabilities::of(user, bounding),
        }
    }

    pub(crate) const fn can(&self, capability: Capability) -> bool {
        self.capabilities.effective & capability.bits() != 0
    }

    pub(crate) fn is_in(&self, group: u32) -> bool {
        self.group.effective == group || self.groups.contains(&group)
    }

    pub(crate) const fn owns(&self, inode: &Inode) -> bool {
        self.can(Capability::FOWNER) || self.user.effective == inode.uid || inode.is_owned_by_all
    }

    /// Whether permissions grant `wanted`, of `R_OK`, `W_OK` and `X_OK`.
    pub(crate) fn is_granted(&self, permissions: u32, (uid, gid): (u32, u32), wanted: i32) -> bool {
        let shift = if self.user.effective == uid { 6 } else { 3 * u32::from(self.is_in(gid)) };
        self.can(Capability::DAC_OVERRIDE) || (permissions >> shift).cast_signed() & wanted == wanted
    }

    pub(crate) fn check(&self, inode: &Inode, wanted: i32) -> Result<(), Errno> {
        // Not even root runs a file that nobody may run.
        let is_runnable = wanted & libc::X_OK == 0 || inode.is_directory() || inode.permissions & 0o111 != 0;
        let only_reads = wanted == libc::R_OK || inode.is_directory() && wanted & libc::W_OK == 0;
        let may_read_all = only_reads && self.can(Capability::DAC_READ_SEARCH);
        let owner = if inode.is_owned_by_all { self.user.effective } else { inode.uid };
        require(
            may_read_all || is_runnable && self.is_granted(inode.permissions, (owner, inode.gid), wanted),
            Errno::ACCESS,
        )
    }

    /// Whether it may send a signal to a process, or change its settings.
    pub(crate) fn controls(&self, other: &Self) -> bool {
        self.can(Capability::KILL)
            || [self.user.real, self.user.effective]
                .iter()
                .any(|id| [other.user.real, other.user.saved].contains(id))
    }
}

impl Kernel {
    pub(crate) fn credentials(&self) -> &Credentials {
        &self.process().credentials
    }

    pub(crate) fn ucred(&self) -> Ucred {
        Ucred {
            pid: self.current.pid,
            uid: self.credentials().user.effective,
            gid: self.credentials().group.effective,
        }
    }
}
