//! Gives some drills of any profile unusual values: names that need escapes, and other rates and calendars.

use firedrill_core::issuance::decimal::Decimal;

use crate::planning::draw::Draw;
use crate::scenario::engines::WALL_AT_START;
use crate::scenario::model::Scenario;
use crate::scenario::unusual_names::{PREFIXES, rename};

/// The rate that profiles draw, in the units of a [`Decimal`].
pub(super) const USUAL_RATE: u128 = 999_999_999_999;
const RATES: [u128; 4] = [1, 1_000_000_000_000, 12_050_000_000_000, 1_234_567_890_123_456];

pub(super) fn vary(drill: &mut Scenario) {
    let mut draw = Draw::new(drill.seed, "unusual");
    if draw.one_in(6) {
        rename(drill, draw.pick(&PREFIXES));
    }

    let rate = if draw.one_in(3) { draw.pick(&RATES) } else { USUAL_RATE };
    // A clock that is set back by an hour then shows a time before the genesis.
    let age_ms = draw.between(600_000, 1_800_000);
    let genesis_ms = if draw.one_in(4) { WALL_AT_START.unix_ms().unsigned_abs() - age_ms } else { 0 };

    // A story that gives one host other settings keeps them.
    for config in drill.hosts.iter_mut().flat_map(|host| host.issuances_mut()) {
        if config.rate.units() == USUAL_RATE {
            config.rate = Decimal::from_units(rate);
        }
        if config.genesis_ms == 0 {
            config.genesis_ms = genesis_ms;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fuzz::Venue;
    use crate::fuzz::profiles::PROFILES;
    use crate::scenario::LoadOptions;
    use crate::scenario::engines::EngineKind;

    #[test]
    fn unusual_names_survive_as_a_finding() {
        for profile in PROFILES {
            for prefix in PREFIXES {
                let mut drill = profile.draw(1, Venue::Fast);
                rename(&mut drill, prefix);

                let options = LoadOptions::for_engine(EngineKind::Event);
                let read =
                    Scenario::parse(&drill.to_toml(), "drawn.toml".as_ref(), &firedrill::file::read, options)
                        .unwrap();
                for (read, drawn) in read.hosts.iter().zip(&drill.hosts) {
                    assert_eq!(read.node_config(), drawn.node_config(), "{}, {prefix:?}", profile.name());
                }
            }
        }
    }
}
