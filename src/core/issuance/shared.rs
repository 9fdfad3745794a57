//! The settings that the nodes of one issuance share: how they travel, and how two nodes differ.
//!
//! They travel as text by key, with each request for rows. A key that only one of two versions knows is not compared,
//! so a cluster can be upgraded node by node. `silence_z` travels with them unless it has its default, and may differ.
//!
//! Release 0.1.6 has other defaults for `failover` and `fencing`, and would stop sealing if most peers reported today's. A node
//! with the new defaults therefore sends those two under keys that 0.1.6 does not know.
//!
//! Absent: what a node does about a difference; the machine decides that.
//!
//! Spec: src/core/spec/issuance.md, Settings that differ.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use serde::{Deserialize, Serialize};

use super::election::Electorate;
use super::window::Z;
use crate::config::{Fencing, IssuanceConfig, SILENCE_Z};
use crate::id::NodeId;
use crate::wire::message::{Measure, Sink};

/// Most names of a list that travels in full; of a longer one, only the digest does.
const NAMES_MAX: usize = 64;
/// The key that travels and is not compared.
const SILENCE: &str = "silence_z";
/// The keys whose defaults changed after 0.1.6, each with the name under which a new default travels.
const NEW_DEFAULTS: [(&str, &str); 2] = [("failover", "default_failover"), ("fencing", "default_fencing")];
/// Sent by a node that has met a peer with the new defaults, to show that it compares them.
const COMPARES_DEFAULTS: &str = "compares_defaults";

/// The shared settings of one node: each key of `[issuance]` with its value, as people write it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Settings(Arc<BTreeMap<String, String>>);

/// A key that two nodes have different values for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The key, as it stands in `[issuance]`.
    pub key: String,
    /// The value of the node that tells.
    pub here: String,
    /// The value of its peer.
    pub there: String,
}

/// The consequence of a difference between two nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Conflict {
    /// They follow the same lease, and its holder issues on its own terms.
    Terms,
    /// They would issue side by side.
    Issuer,
    /// In addition, their windows have different times: a row of one means nothing to the other.
    Calendar,
}

impl Settings {
    /// The keys that travel.
    pub const KEYS: [&'static str; 7] =
        ["issuer", "width", "rate", "genesis_ms", "failover", "eligible", "fencing"];

    /// What a node tells of its configuration.
    pub fn of(config: &IssuanceConfig) -> Self {
        let fencing = match config.fencing {
            Fencing::None => "none",
            Fencing::Majority => "majority",
        };
        let eligible = if config.eligible.len() <= NAMES_MAX {
            config.eligible.iter().map(NodeId::as_str).collect::<Vec<_>>().join(", ")
        } else {
            let digest = Electorate::new(config.eligible.clone()).digest();
            format!("{} nodes, digest {:016x}", config.eligible.len(), digest.0)
        };
        let values = [
            config.issuer.to_string(),
            config.width.to_string(),
            config.rate.to_string(),
            config.genesis_ms.to_string(),
            config.failover.to_string(),
            eligible,
            String::from(fencing),
        ];
        let mut settings: BTreeMap<_, _> = Self::KEYS.map(String::from).into_iter().zip(values).collect();
        if config.silence_z.0 != SILENCE_Z {
            settings.insert(String::from(SILENCE), config.silence_z.0.to_string());
        }
        if config.has_new_defaults {
            for (key, new_key) in NEW_DEFAULTS {
                let value = settings.remove(key).expect("both keys travel");
                settings.insert(String::from(new_key), value);
            }
        }
        Self(Arc::new(settings))
    }

    /// The value of a key, under whichever name it travels.
    fn get(&self, key: &str) -> Option<&str> {
        let as_default = || self.0.get(NEW_DEFAULTS.iter().find(|(old_key, _)| *old_key == key)?.1);
        self.0.get(key).or_else(as_default).map(String::as_str)
    }

    /// Whether the node has the new defaults of `failover` and `fencing`.
    pub(crate) fn has_new_defaults(&self) -> bool {
        NEW_DEFAULTS.iter().any(|(_, new_key)| self.0.contains_key(*new_key))
    }

    /// Adds the sign that this node is later than 0.1.6.
    pub(crate) fn announce_release(&mut self) {
        if !self.0.contains_key(COMPARES_DEFAULTS) {
            Arc::make_mut(&mut self.0).insert(String::from(COMPARES_DEFAULTS), String::from("true"));
        }
    }

    /// Whether these may be the defaults of a node of 0.1.6: failover without fencing, and no sign of a later release.
    pub(crate) fn has_old_defaults(&self) -> bool {
        self.get("failover") == Some("true")
            && self.get("fencing") == Some("none")
            && !self.0.contains_key(COMPARES_DEFAULTS)
    }

    /// The `silence_z` of the node.
    pub(crate) fn silence(&self) -> Z {
        Z(self.0.get(SILENCE).and_then(|ticks| ticks.parse().ok()).unwrap_or(SILENCE_Z))
    }

    /// Where a peer has another value. Keys that only one of the two tells are left out.
    pub fn differences(&self, peer: &Self) -> Vec<Difference> {
        if self == peer {
            return Vec::new();
        }

        let mut keys = Self::KEYS;
        keys.sort_unstable();
        let both = keys.into_iter().filter_map(|key| Some((key, self.get(key)?, peer.get(key)?)));
        both.filter(|(_, here, there)| here != there)
            .map(|(key, here, there)| Difference { key: key.into(), here: here.into(), there: there.into() })
            .collect()
    }

    /// Bytes that it takes in a message, as they stand in an envelope.
    pub(crate) fn escaped_bytes(&self) -> usize {
        let mut measure = Measure::default();
        self.encode(&mut measure);
        measure.escaped_bytes
    }

    pub(crate) fn encode(&self, out: &mut impl Sink) {
        out.raw("{");
        for (position, (key, value)) in self.0.iter().enumerate() {
            if position > 0 {
                out.raw(",");
            }
            out.string(key);
            out.raw(":");
            out.string(value);
        }
        out.raw("}");
    }
}

impl Difference {
    /// Whether the default of this key changed after 0.1.6.
    pub(crate) fn is_in_new_default(&self) -> bool {
        NEW_DEFAULTS.iter().any(|(key, _)| self.key == *key)
    }

    /// What it means. The configured issuer matters only while no row names another.
    pub fn conflict(&self, issuer_matters: bool) -> Option<Conflict> {
        match self.key.as_str() {
            "width" | "genesis_ms" => Some(Conflict::Calendar),
            "failover" | "fencing" => Some(Conflict::Issuer),
            "issuer" => issuer_matters.then_some(Conflict::Issuer),
            _ => Some(Conflict::Terms),
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, here, there } = self;
        write!(f, "issuance.{key} is {there:?} there and {here:?} here")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Differing, KEYS};

    fn config(more: &str) -> IssuanceConfig {
        let text = format!("[cluster]\nnode_id = \"a\"\n[issuance]\nenabled = true\nissuer = \"a\"\n{more}");
        crate::config::Config::parse(&text, &BTreeMap::new()).unwrap().issuance.unwrap()
    }

    #[test]
    fn every_key_that_the_configuration_calls_compared_travels_and_no_other() {
        let compared = KEYS
            .iter()
            .filter(|key| key.section == "issuance" && matches!(key.differing, Differing::Compared(_)));
        assert_eq!(compared.map(|key| key.name).collect::<Vec<_>>(), Settings::KEYS);
    }

    #[test]
    fn a_difference_is_told_with_both_values_and_a_key_of_one_version_alone_is_none() {
        let here = Settings::of(&config("eligible = [\"b\", \"a\"]"));
        let mut there = Settings::of(&config("rate = \"2.5\"\neligible = [\"a\", \"b\"]"));
        Arc::make_mut(&mut there.0).insert(String::from("later"), String::from("1"));
        Arc::make_mut(&mut there.0).remove("width");
        let told: Vec<String> =
            here.differences(&there).iter().map(|difference| difference.to_string()).collect();
        assert_eq!(told, [r#"issuance.rate is "2.5" there and "0.999999999999" here"#]);
        assert_eq!(here.differences(&here.clone()), []);
    }

    #[test]
    fn a_silence_travels_and_is_no_difference() {
        let [short, default, long] =
            [50, 60, 90].map(|ticks| Settings::of(&config(&format!("silence_z = {ticks}"))));
        assert_eq!([&short, &default, &long].map(Settings::silence), [Z(50), Z(60), Z(90)]);
        assert_eq!(short.differences(&long), []);
    }

    #[test]
    fn a_list_of_any_length_leaves_room_in_a_frame() {
        let long = |last: char| {
            let names = (0..500).map(|n| format!("\"{n:0>63}{last}\"")).collect::<Vec<_>>().join(", ");
            Settings::of(&config(&format!("eligible = [\"a\", {names}]")))
        };
        assert!(long('x').escaped_bytes() < 1_000);
        assert_eq!(long('x').differences(&long('y')).len(), 1);
    }
}
