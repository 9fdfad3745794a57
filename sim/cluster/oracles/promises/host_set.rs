//! A set of hosts that fits into a word, because conditions are evaluated thousands of times in a drill.

use crate::scenario::model::HostIx;

/// Promises are checked in clusters up to this size. The cost grows with the cube of the size.
pub(super) const HOSTS_MAX: usize = 16;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct HostSet(u16);

impl HostSet {
    pub(super) const fn contains(self, host: HostIx) -> bool {
        self.0 & (1 << host.0) != 0
    }

    pub(super) const fn with(self, host: HostIx) -> Self {
        Self(self.0 | (1 << host.0))
    }

    pub(super) const fn without(self, host: HostIx) -> Self {
        Self(self.0 & !(1 << host.0))
    }

    pub(super) const fn minus(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    pub(super) const fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    pub(super) const fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(super) fn iter(self) -> impl Iterator<Item = HostIx> {
        let mut rest = self.0;
        std::iter::from_fn(move || {
            let lowest = (rest != 0).then_some(HostIx(rest.trailing_zeros() as usize))?;
            rest &= rest - 1;
            Some(lowest)
        })
    }

    pub(super) fn filter(self, keeps: impl Fn(HostIx) -> bool) -> Self {
        self.iter().filter(|host| keeps(*host)).collect()
    }
}

impl FromIterator<HostIx> for HostSet {
    fn from_iter<I: IntoIterator<Item = HostIx>>(hosts: I) -> Self {
        hosts.into_iter().fold(Self::default(), Self::with)
    }
}
