//! What a node of a large cluster has, member by member, so that a receiver sees who of the two knows more.
//!
//! It travels as text: base64 of 8 bytes for each member, in the order of ids, and 8 for the counts of nodes without a record.
//! A question mark in front asks the receiver for what the sender lacks.
//!
//! Spec: src/core/spec/gossip.md, Large clusters.

use alloc::string::String;
use alloc::vec::Vec;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::id::NodeId;
use crate::wire::message::{Document, MemberRecord, Sink, encode_member};

/// What a node has of a member and its counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Item {
    /// The sum of the member's id and record: equal sums mean one record. 0 stands for all nodes without one.
    pub record: u32,
    /// The last push of the member that the node knows of.
    pub beat: Beat,
    /// The sum of the member's counts.
    pub counts: u16,
}

/// The number of a push. It says that its member lived, whoever passes it on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Beat(pub u16);

impl Beat {
    /// None is known.
    pub const NONE: Self = Self(0);
    /// The member itself said that it leaves.
    pub const GOODBYE: Self = Self(u16::MAX);
    /// So much older than the latest one a beat may be that is still under way. Anything older is taken for a later one, whose
    /// number began anew.
    const AGE_MAX: u16 = 1024;

    /// The number after this one.
    pub const fn next(self) -> Self {
        if self.0 >= Self::GOODBYE.0 - 1 { Self(1) } else { Self(self.0 + 1) }
    }

    /// Whether this one came after `known`.
    pub const fn is_after(self, known: Self) -> bool {
        const NUMBERS: u16 = Beat::GOODBYE.0 - 1;
        let age = if known.0 >= self.0 { known.0 - self.0 } else { NUMBERS - (self.0 - known.0) };
        age > Self::AGE_MAX
    }
}

/// What a node has.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Inventory {
    /// Whether it asks for what it lacks.
    pub asks: bool,
    /// One for each record of its document, in the order of ids, and the last one for all nodes without a record.
    pub items: Vec<Item>,
}

impl Inventory {
    /// Bytes of an item in the text.
    const ITEM_BYTES: usize = 8;

    /// How long the text is.
    pub fn text_bytes(&self) -> usize {
        usize::from(self.asks) + (self.items.len() * Self::ITEM_BYTES * 4).div_ceil(3)
    }

    /// As it travels.
    pub fn to_text(&self) -> String {
        let item = |item: &Item| {
            let mut bytes = [0; Self::ITEM_BYTES];
            bytes[..4].copy_from_slice(&item.record.to_be_bytes());
            bytes[4..6].copy_from_slice(&item.beat.0.to_be_bytes());
            bytes[6..].copy_from_slice(&item.counts.to_be_bytes());
            bytes
        };
        let bytes: Vec<u8> = self.items.iter().flat_map(item).collect();
        let mut text = String::from(if self.asks { "?" } else { "" });
        STANDARD_NO_PAD.encode_string(bytes, &mut text);
        text
    }

    /// Reads what [`Inventory::to_text`] wrote; `None` for anything else.
    pub fn parse(text: &str) -> Option<Self> {
        let (asks, text) = text.strip_prefix('?').map_or((false, text), |text| (true, text));
        let bytes = STANDARD_NO_PAD.decode(text).ok()?;
        let (items, []) = bytes.as_chunks::<{ Self::ITEM_BYTES }>() else { return None };
        let item = |&[a, b, c, d, e, f, g, h]: &[u8; Self::ITEM_BYTES]| Item {
            record: u32::from_be_bytes([a, b, c, d]),
            beat: Beat(u16::from_be_bytes([e, f])),
            counts: u16::from_be_bytes([g, h]),
        };
        Some(Self { asks, items: items.iter().map(item).collect() })
    }
}

impl Serialize for Inventory {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_text())
    }
}

impl<'de> Deserialize<'de> for Inventory {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::parse(&text)
            .ok_or_else(|| de::Error::custom("an inventory is base64 of 8 bytes for each member"))
    }
}

/// Where the entry is in the list. The search begins at `from`: in lists of the same order, what follows what was found last is next.
pub(crate) fn find_from<T>(list: &[T], from: usize, is_it: impl Fn(&T) -> bool) -> Option<usize> {
    let (before, after) = list.split_at(from.min(list.len()));
    let place = after.iter().position(&is_it).map(|place| before.len() + place);
    place.or_else(|| before.iter().position(&is_it))
}

/// The sum of a member's record: FNV-1a, as peers trust each other.
pub(crate) fn record_sum(id: &NodeId, record: &MemberRecord) -> u32 {
    let mut sum = Sum::default();
    encode_member(id, record, &mut sum);
    // 0 means something else.
    let [a, b, c, d, ..] = (sum.0 ^ (sum.0 << 32)).to_be_bytes();
    u32::from_be_bytes([a, b, c, d]).max(1)
}

/// The sums of the counts of each member, in the order of ids, and of all other nodes.
pub(crate) fn count_sums(document: &Document) -> Vec<u16> {
    let mut sums = alloc::vec![0_u64; document.members.len() + 1];
    let others = document.members.len();
    for (name, cells) in &document.counters {
        let named = Sum::of(|sum| sum.text(name.as_str()));
        let mut members = document.members.keys().enumerate().peekable();
        for (cell, value) in cells {
            while members.next_if(|(_, id)| **id < cell.node).is_some() {}
            let of = members.peek().filter(|(_, id)| **id == cell.node).map_or(others, |(place, _)| *place);
            // Added up, so that no order matters.
            let counted = Sum::of(|sum| {
                sum.number(named);
                sum.number(cell.incarnation.0);
                sum.number(*value);
                if of == others {
                    sum.text(cell.node.as_str());
                }
            });
            sums[of] = sums[of].wrapping_add(counted);
        }
    }
    let mut members = document.members.keys().enumerate().peekable();
    for (id, up_to) in document.folds() {
        while members.next_if(|(_, member)| *member < id).is_some() {}
        let of = members.peek().filter(|(_, member)| *member == id).map_or(others, |(place, _)| *place);
        sums[of] = sums[of].wrapping_add(Sum::of(|sum| sum.number(up_to.0)));
    }
    let short = |sum: u64| {
        let [a, b, ..] = (sum ^ (sum << 16) ^ (sum << 32) ^ (sum << 48)).to_be_bytes();
        u16::from_be_bytes([a, b])
    };
    sums.into_iter().map(short).collect()
}

/// FNV-1a over a text.
#[derive(Debug)]
struct Sum(u64);

impl Default for Sum {
    fn default() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl Sum {
    const PRIME: u64 = 0x0100_0000_01b3;

    fn of(write: impl FnOnce(&mut Self)) -> u64 {
        let mut sum = Self::default();
        write(&mut sum);
        sum.0 ^ (sum.0 >> 29)
    }
}

impl Sink for Sum {
    fn raw(&mut self, text: &str) {
        for byte in text.bytes() {
            self.0 = (self.0 ^ u64::from(byte)).wrapping_mul(Self::PRIME);
        }
    }

    fn text(&mut self, text: &str) {
        // With its length, so that no two lists of names make one text.
        self.number(text.len() as u64);
        self.raw(text);
    }

    fn number(&mut self, number: u64) {
        self.0 = (self.0 ^ number).wrapping_mul(Self::PRIME).rotate_left(29);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::{Cell, CounterName, Incarnation};
    use crate::wire::message::{Addr, Folds, RecordStatus};
    use proptest::prelude::*;

    fn document(members: &[&str], cells: &[(&str, u64, u64)]) -> Document {
        let mut document = Document { folds: Some(Folds::new()), ..Document::default() };
        for id in members {
            let record = MemberRecord {
                addr: Addr::default(),
                incarnation: Incarnation(1),
                status: RecordStatus::Alive,
                facts: crate::facts::Facts::default(),
            };
            document.members.insert(NodeId::new(id).unwrap(), record);
        }
        for (node, boot, value) in cells {
            let cell = Cell { node: NodeId::new(node).unwrap(), incarnation: Incarnation(*boot) };
            let counter = CounterName::new("c").unwrap();
            document.counters.get_or_default(counter).insert(cell, *value);
        }
        document
    }

    proptest! {
        #[test]
        fn what_was_written_is_read(asks: bool, items: Vec<(u32, u16, u16)>) {
            let item = |(record, beat, counts)| Item { record, beat: Beat(beat), counts };
            let inventory = Inventory { asks, items: items.into_iter().map(item).collect() };
            prop_assert_eq!(inventory.to_text().len(), inventory.text_bytes());
            prop_assert_eq!(Inventory::parse(&inventory.to_text()), Some(inventory));
        }

        #[test]
        fn a_later_beat_is_later_wherever_numbers_begin_anew(start in 1..u16::MAX, more in 1..30_000_u16) {
            let later = (0..more).fold(Beat(start), |beat, _| beat.next());
            prop_assert!(later != Beat::NONE && later != Beat::GOODBYE && later.is_after(Beat(start)));
            prop_assert!(more > Beat::AGE_MAX || !Beat(start).is_after(later));
        }
    }

    #[test]
    fn text_that_is_no_inventory_is_refused() {
        for text in ["AAAAAAA", "AAAAAAAAAA!", "??", "\u{e9}"] {
            assert_eq!(Inventory::parse(text), None, "{text}");
        }
    }

    #[test]
    fn each_member_has_the_sum_of_its_own_counts_and_the_last_one_is_of_all_others() {
        let some = count_sums(&document(&["a", "c"], &[("a", 1, 5), ("b", 1, 5), ("c", 1, 5), ("c", 2, 5)]));
        assert_eq!(some.len(), 3);
        let changed = |cells| {
            let sums = count_sums(&document(&["a", "c"], cells));
            some.iter().zip(sums).map(|(old, new)| *old != new).collect::<Vec<_>>()
        };
        assert_eq!(changed(&[("a", 1, 6), ("b", 1, 5), ("c", 1, 5), ("c", 2, 5)]), [true, false, false]);
        assert_eq!(changed(&[("a", 1, 5), ("b", 2, 5), ("c", 1, 5), ("c", 2, 5)]), [false, false, true]);
        assert_eq!(changed(&[("a", 1, 5), ("bb", 1, 5), ("c", 2, 5), ("c", 1, 5)]), [false, false, true]);
        let mut folded = document(&["a", "c"], &[("a", 1, 5)]);
        let before = count_sums(&folded);
        folded.folds.get_or_insert_default().insert(NodeId::new("c").unwrap(), Incarnation(1));
        let after = count_sums(&folded);
        assert!(before[0] == after[0] && before[1] != after[1] && before[2] == after[2]);
    }
}
