//! The list of all profiles.

use super::gossip::Gossip;
use super::issuance::{Fencing, Issuance};
use super::netting::{self, All, Netting};
use super::profile::Profile;
use super::rotation::Promises;
use crate::sabotage::Sabotage;

/// Every profile there is.
pub const PROFILES: &[&dyn Profile] =
    &[&Gossip, &Issuance, &Fencing, &Netting, &All, &netting::Takeover, &Promises];

/// The profile whose drills can show a guard.
pub fn profile_of(sabotage: &Sabotage) -> &'static dyn Profile {
    PROFILES.iter().copied().find(|profile| profile.name() == sabotage.profile).unwrap_or(PROFILES[0])
}
