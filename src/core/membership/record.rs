//! How two records of one member merge.
//!
//! The higher incarnation wins; at equal incarnation, left beats alive; at equal status, the greater address and
//! then the greater facts win, only to keep the merge commutative.
//!
//! Spec: src/core/spec/gossip.md, Membership merge.

use crate::wire::message::MemberRecord;

/// Whether `new` replaces `present`.
pub(crate) fn supersedes(new: &MemberRecord, present: &MemberRecord) -> bool {
    let order = |record: &MemberRecord| (record.incarnation, record.status);
    (order(new), &new.addr, &new.facts) > (order(present), &present.addr, &present.facts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::Facts;
    use crate::id::Incarnation;
    use crate::wire::message::{Addr, RecordStatus};
    use proptest::prelude::*;

    fn record() -> impl Strategy<Value = MemberRecord> {
        (0..3u64, any::<bool>(), "[ab]{0,1}").prop_map(|(incarnation, left, addr)| MemberRecord {
            addr: Addr::new(&addr),
            incarnation: Incarnation(incarnation),
            status: if left { RecordStatus::Left } else { RecordStatus::Alive },
            facts: Facts::default(),
        })
    }

    fn merged(a: &MemberRecord, b: &MemberRecord) -> MemberRecord {
        if supersedes(b, a) { b.clone() } else { a.clone() }
    }

    proptest! {
        #[test]
        fn merge_is_commutative_associative_idempotent(a in record(), b in record(), c in record()) {
            prop_assert_eq!(merged(&a, &b), merged(&b, &a));
            prop_assert_eq!(merged(&merged(&a, &b), &c), merged(&a, &merged(&b, &c)));
            prop_assert_eq!(merged(&a, &a), a);
        }

        #[test]
        fn a_higher_incarnation_wins_whatever_it_says(a in record(), b in record()) {
            prop_assume!(a.incarnation > b.incarnation);
            prop_assert_eq!(merged(&a, &b), a.clone());
        }
    }

    #[test]
    fn left_beats_alive_at_one_incarnation() {
        let alive = MemberRecord {
            addr: Addr::new("z"),
            incarnation: Incarnation(1),
            status: RecordStatus::Alive,
            facts: Facts::default(),
        };
        let left = MemberRecord { addr: Addr::new("a"), status: RecordStatus::Left, ..alive.clone() };
        assert!(supersedes(&left, &alive) && !supersedes(&alive, &left));
    }
}
