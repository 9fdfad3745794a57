//! Two profiles with one issuer and everything that removes or fools an issuer:
//! `issuance`, with and without fencing, and `fencing`, in which a majority has to consent and clocks are as accurate
//! as the fence requires.
//!
//! A seed draws the intervals of an issuance, short ones, in every relation that the configuration allows; a cluster;
//! then faults of processes, network, clocks and disks, most of them aimed at the issuer, singly and in bursts, and
//! occasionally as [`stories`], [`mishaps`] and [`deploys`] that random faults hardly ever produce. Some seeds are
//! reserved for plain [`splits`].
//!
//! Times are in ticks (Z) of about 0.777 s, because the relation of a fault to silence, check and pull matters.

mod contests;
mod deploys;
mod faults;
mod kinds;
mod mishaps;
mod settings;
mod split_seeds;
mod splits;
mod stories;

use std::collections::BTreeSet;

use firedrill_core::config::{Fencing as Fence, IssuanceConfig};
use firedrill_core::id::NodeId;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::window::Z;

use self::kinds::Kind;
use self::split_seeds::Split;
use super::Venue;
use super::calls::with_surroundings;
use super::coverage::{FENCING_GOALS, Goal, ISSUANCE_GOALS};
use super::profile::Profile;
use crate::planning::draw::Draw;
use crate::planning::planned::{self, Planned, one};
use crate::scenario::catalog::{between, needs_bytes, on};
use crate::scenario::hosts::{Seeds, made_up, plain};
use crate::scenario::model::{Action, Host, HostIx, LinkSpec, Scenario, Target, Value};

/// Longest drill, in ticks, unless its story needs a long spine: four minutes.
const TICKS_MAX: u64 = 310;
/// Of most drills, and of one in twenty.
const HOSTS_MAX: u64 = 5;
const HOSTS_MAX_RARE: u64 = 9;

/// One issuer and its failover.
#[derive(Debug)]
pub struct Issuance;

impl Profile for Issuance {
    fn name(&self) -> &'static str {
        "issuance"
    }

    fn about(&self) -> &'static str {
        "one issuer and its failover: crashes, partitions, clocks and disks, with and without fencing"
    }

    fn draw(&self, seed: u64, venue: Venue) -> Scenario {
        with_surroundings(Sketch::new(seed, venue, Theme::Issuance).scenario(seed), venue)
    }

    fn sometimes(&self) -> &'static [Goal] {
        ISSUANCE_GOALS
    }
}

/// Exclusion: a majority consents to every issuer.
#[derive(Debug)]
pub struct Fencing;

impl Profile for Fencing {
    fn name(&self) -> &'static str {
        "fencing"
    }

    fn about(&self) -> &'static str {
        "an issuer that a majority consents to: never two nodes able to seal at once, clocks within 1 %"
    }

    fn draw(&self, seed: u64, venue: Venue) -> Scenario {
        with_surroundings(Sketch::new(seed, venue, Theme::Fencing).scenario(seed), venue)
    }

    fn sometimes(&self) -> &'static [Goal] {
        FENCING_GOALS
    }
}

/// Which profile a drill is drawn for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Theme {
    Issuance,
    Fencing,
}

impl Theme {
    const fn name(self) -> &'static str {
        match self {
            Self::Issuance => "issuance",
            Self::Fencing => "fencing",
        }
    }
}

/// How long a probe may take, in milliseconds: short ones, and what is usual.
const PROBES_MS: [u64; 3] = [300, 500, 2000];

/// A drill to be.
struct Sketch {
    draw: Draw,
    theme: Theme,
    venue: Venue,
    config: IssuanceConfig,
    /// Which host is the configured issuer.
    issuer: HostIx,
    hosts: Vec<Host>,
    net: LinkSpec,
    limit_z: u64,
    kinds: Vec<Kind>,
    planned: Vec<Planned>,
    /// Its story leaves no room for random faults: among nodes of different settings, little is promised after them.
    is_complete: bool,
}

impl Sketch {
    fn new(seed: u64, venue: Venue, theme: Theme) -> Self {
        let mut draw = Draw::new(seed, theme.name());
        let fewest = if theme == Theme::Fencing { 3 } else { 2 };
        let rare = draw.one_in(20);
        let hosts =
            if rare { draw.between(HOSTS_MAX + 1, HOSTS_MAX_RARE) } else { draw.between(fewest, HOSTS_MAX) };
        let split = Split::of_seed(seed, fewest..=HOSTS_MAX);
        let hosts = usize::try_from(split.map_or(hosts, |split| split.hosts)).unwrap_or(2);
        let names: Vec<String> = (0..hosts).map(|ix| made_up(ix, hosts)).collect();
        let issuer = HostIx(draw.index(names.len()));
        let config = config(&mut draw, &names, issuer, theme);
        let push_ms = if venue == Venue::Turmoil { 500 } else { draw.pick(&[200, 500, 500, 1000]) };
        let mut hosts = plain(&names, names.len(), Seeds::All, push_ms, 5 * push_ms);
        for host in &mut hosts {
            host.issuance = Some(config.clone());
            // Clocks of a cluster that keeps time differ by less than a tick.
            if draw.one_in(3) {
                host.wall_offset_us = i64::try_from(draw.between(0, 700_000)).unwrap_or(0);
            }
        }
        let silences = draw.between(3, 9);
        let limit_z = (config.boot_grace_z.0 + silences * config.silence_z.0).clamp(20, TICKS_MAX);
        let net = net(&mut draw);
        let (kinds, planned) = (Vec::new(), Vec::new());
        let mut sketch = Self {
            draw,
            theme,
            venue,
            config,
            issuer,
            hosts,
            net,
            limit_z,
            kinds,
            planned,
            is_complete: false,
        };
        if let Some(split) = split {
            split.plan(&mut sketch);
            return sketch;
        }

        sketch.kinds = Kind::swarm(&mut sketch.draw);
        if theme == Theme::Fencing {
            sketch.fencing();
        } else {
            match sketch.draw.between(0, 11) {
                0..=3 => stories::tell(&mut sketch),
                4..=6 => mishaps::tell(&mut sketch),
                7 => deploys::rolling(&mut sketch),
                _ => {}
            }
        }
        if sketch.planned.is_empty() || (sketch.draw.one_in(2) && !sketch.is_complete) {
            sketch.faults();
        }
        let rotates = sketch.planned.iter().any(|planned| planned.action.is("rotate_secret"));
        if venue != Venue::Fast && !rotates && sketch.draw.one_in(6) {
            deploys::rotation(&mut sketch);
        }
        sketch
    }

    /// Additions for the drills of the fence: clock rates within its guarantee, a list that differs, promises of
    /// different lengths, a contest for them or a deploy, and in half of them one-way cuts and pauses.
    fn fencing(&mut self) {
        if self.draw.one_in(2) {
            let rate_ppm = [990_000, 995_000, 1_000_000, 1_005_000, 1_010_000];
            for host in 0..self.hosts.len() {
                let (target, rate_ppm) = (one(HostIx(host)), self.draw.pick(&rate_ppm));
                self.plan(1, None, on("clock_rate", target).with("rate", Value::Ppm(rate_ppm)));
            }
        }
        if self.draw.one_in(6) {
            self.foreign_list();
        }
        if self.draw.one_in(3) {
            self.fences_differ();
        }
        if self.draw.one_in(2) {
            contests::tell(self);
        } else if self.draw.one_in(3) {
            deploys::rolling(self);
        }
        // A little more than half, as some fall behind the end of the drill.
        if self.draw.between(1, 9) <= 5 {
            self.kinds.extend([Kind::Cut, Kind::Pause]);
            for kind in [Kind::Cut, Kind::Pause] {
                let at_ms = self.settled_ms() + self.draw.between(0, ms(self.config.silence_z.0));
                self.fault(kind, at_ms);
            }
            self.faults();
        }
    }

    /// One host is configured with another electorate.
    fn foreign_list(&mut self) {
        let host = self.draw.index(self.hosts.len());
        let stranger = NodeId::new("stranger").expect("a word is a node id");
        if let Some(config) = &mut self.hosts[host].issuance {
            config.eligible.insert(stranger);
        }
    }

    /// Each host would promise for a time of its own, within what the configuration allows, and for another one once it
    /// has restarted.
    fn fences_differ(&mut self) {
        let (least, most) = (self.fence_least_z(), self.config.fence_z.0);
        for host in &mut self.hosts {
            host.restarted.clone_from(&host.issuance);
            for config in host.issuances_mut() {
                config.fence_z = Z(self.draw.between(least, most));
            }
        }
    }

    /// The shortest fence that the configuration allows.
    fn fence_least_z(&self) -> u64 {
        let (most, probes_ms) = (self.config.fence_z.0, u128::from(2 * self.config.probe_timeout_ms));
        (1..most).find(|fence| Z(*fence).duration().as_millis() >= probes_ms).unwrap_or(most)
    }

    /// Faults that come singly or in bursts, mostly once somebody issues.
    fn faults(&mut self) {
        let IssuanceConfig {
            boot_grace_z: Z(grace),
            pull_z: Z(pull),
            check_z: Z(check),
            silence_z: Z(silence),
            ..
        } = self.config;
        let mut at_z = if self.draw.one_in(8) {
            self.draw.between(0, grace)
        } else {
            grace + self.draw.between(2, 3 * pull)
        };
        for _ in 0..self.draw.between(1, 7) {
            if at_z >= self.limit_z {
                break;
            }
            let kind = self.kinds[self.draw.index(self.kinds.len())];
            let at_ms = self.within(at_z);
            self.fault(kind, at_ms);
            at_z += match self.draw.between(0, 9) {
                0 | 1 => 0,
                2..=4 => self.draw.between(1, pull + check),
                5..=7 => self.draw.between(1, silence),
                _ => self.draw.between(silence, 2 * silence),
            };
        }
    }

    /// A moment within this tick, in milliseconds.
    fn within(&mut self, z: u64) -> u64 {
        ms(z) + self.draw.between(0, 776)
    }

    fn plan(&mut self, at_ms: u64, lasts_ms: Option<u64>, action: Action) {
        self.planned.push(Planned { at_ms, lasts_ms, action });
    }

    /// A host: the configured issuer in four of ten cases.
    fn host(&mut self) -> HostIx {
        if self.draw.between(0, 9) < 4 { self.issuer } else { HostIx(self.draw.index(self.hosts.len())) }
    }

    /// Two different hosts.
    fn way(&mut self) -> (HostIx, HostIx) {
        let (from, many) = (self.host(), self.hosts.len());
        (from, HostIx((from.0 + 1 + self.draw.index(many - 1)) % many))
    }

    /// A moment when somebody issues and everybody has pulled.
    fn settled_ms(&mut self) -> u64 {
        let (grace, pull) = (self.config.boot_grace_z.0, self.config.pull_z.0);
        let more = self.draw.between(2, 2 * pull + 4);
        self.within(grace + pull + more)
    }

    /// From the death of an issuer to rows of its successor, and a little more.
    fn takeover_z(&self) -> u64 {
        let config = &self.config;
        config.silence_z.0 + config.check_z.0 + 2 * config.pull_z.0 + 4
    }

    fn others(&self) -> Vec<HostIx> {
        (0..self.hosts.len()).map(HostIx).filter(|host| *host != self.issuer).collect()
    }

    /// A host other than the configured issuer.
    fn replica(&mut self) -> HostIx {
        let others = self.others();
        self.draw.pick(&others)
    }

    /// No rows pass these ways, and everything else does.
    fn drop_pages(&mut self, at_ms: u64, lasts_ms: u64, from: Target, to: Target) {
        self.plan(at_ms, Some(lasts_ms), between("cut", from, to).with("only", Value::Kinds(vec!["page"])));
    }

    fn lengthen(&mut self, until_ms: u64) {
        self.last_until(until_ms.min(ms(TICKS_MAX - 2)));
    }

    fn last_until(&mut self, until_ms: u64) {
        self.limit_z = self.limit_z.max(until_ms * 1_287 / 1_000_000 + 2);
    }

    fn scenario(self, seed: u64) -> Scenario {
        let drill = planned::drill(self.theme.name(), seed, ms(self.limit_z), self.planned);
        let needs_full = drill.steps.iter().any(|step| needs_bytes(step.action.verb));
        Scenario { hosts: self.hosts, net: self.net, needs_full, ..drill }
    }
}

/// An issuance for a drill of another profile.
pub(super) fn drawn(draw: &mut Draw, names: &[String], issuer: HostIx) -> IssuanceConfig {
    config(draw, names, issuer, Theme::Issuance)
}

/// Short intervals, in every relation that is allowed.
fn config(draw: &mut Draw, names: &[String], issuer: HostIx, theme: Theme) -> IssuanceConfig {
    let id = |name: &String| NodeId::new(name).expect("a letter is a node id");
    let width = draw.pick(&[1, 1, 1, 2, 3]);
    let pull = draw.pick(&[1, 2, 4, 8]);
    let check = draw.pick(&[1, 2, 4, 8]);
    let silence_min = (pull + check + 1).max(2 * width + 2 * pull);
    let silence = silence_min + draw.pick(&[0, 1, 4, 12]);
    let mut eligible = BTreeSet::new();
    if names.len() > 2 && draw.one_in(4) {
        eligible = names.iter().filter(|_| !draw.one_in(4)).map(id).collect();
        eligible.insert(id(&names[issuer.0]));
    }
    let fence = silence * 8 / 10;
    // A fence lasts two of them at the least.
    let fence_ms = Z(fence).duration().as_millis();
    let probes: Vec<u64> = PROBES_MS.into_iter().filter(|probe| fence_ms >= 2 * u128::from(*probe)).collect();
    let fenced = names.len() > 2 && (theme == Theme::Fencing || draw.one_in(3)) && !probes.is_empty();
    if fenced && eligible.len() < 3 {
        eligible = names.iter().map(id).collect();
    }
    IssuanceConfig {
        issuer: id(&names[issuer.0]),
        width,
        rate: Decimal::from_units(super::unusual::USUAL_RATE),
        genesis_ms: 0,
        max_elapsed_per_seal: draw.pick(&[1, 8, 8, 8]),
        catchup_max_z: draw.pick(&[0, 0, 20, 1000]),
        failover: fenced || !draw.one_in(16),
        has_new_defaults: false,
        silence_z: Z(silence),
        boot_grace_z: Z(draw.pick(&[1, 4, 8, 16])),
        check_z: Z(check),
        pull_z: Z(pull),
        probe_timeout_ms: if fenced { draw.pick(&probes) } else { draw.pick(&PROBES_MS) },
        eligible,
        fencing: if fenced { Fence::Majority } else { Fence::None },
        fence_z: Z(fence.max(1)),
        // As if half of the clusters were old: their rows are joined within the drill.
        detail_z: Z(if silence.is_multiple_of(2) { silence } else { 5000 }),
    }
}

/// A network that by itself fools nobody: probes and pulls come back in time.
fn net(draw: &mut Draw) -> LinkSpec {
    let latency_min = draw.millis(1, 10);
    let latency_max = latency_min + draw.millis(0, 40);
    let loss_ppm = if draw.one_in(4) { draw.percent_ppm(1, 5) } else { 0 };
    LinkSpec { latency_min, latency_max, loss_ppm, ..LinkSpec::DEFAULT }
}

/// Ticks in milliseconds, rounded up.
const fn ms(z: u64) -> u64 {
    (z * 1_000_000).div_ceil(1_287)
}

/// These hosts.
fn hosts(hosts: impl IntoIterator<Item = HostIx>) -> Target {
    Target::Hosts(hosts.into_iter().collect())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// The seeds that are not reserved for splits.
    fn random_seeds() -> impl Iterator<Item = u64> {
        (0..).filter(|seed| Split::of_seed(*seed, 2..=HOSTS_MAX).is_none())
    }

    #[test]
    fn intervals_keep_the_rules_of_the_configuration() {
        let (mut fenced, mut long) = (0, 0);
        for seed in 0..2_000 {
            let scenario = Issuance.draw(seed, Venue::Fast);
            let config = scenario.hosts[0].issuance.clone().unwrap();
            let (silence, pull, check) = (config.silence_z.0, config.pull_z.0, config.check_z.0);
            assert!(silence > pull + check && silence >= 2 * config.width + 2 * pull, "seed {seed}");
            if config.fencing == Fence::Majority {
                fenced += 1;
                assert!(config.eligible.len() >= 3 && config.fence_z.0 * 10 <= silence * 8, "seed {seed}");
                assert!(config.failover && config.eligible.contains(&config.issuer), "seed {seed}");
            }
            assert!(scenario.time_limit <= Duration::from_millis(ms(3 * TICKS_MAX)), "seed {seed}");
            long += usize::from(scenario.time_limit > Duration::from_millis(ms(TICKS_MAX)));
        }
        assert!(long < 100, "{long}");
        assert!((300..700).contains(&fenced), "{fenced}");
    }

    #[test]
    fn drills_of_the_fence_keep_its_claim_and_half_of_them_cut_one_way_and_pause() {
        let (mut both, mut fences_differ) = (0, 0);
        for seed in random_seeds().take(1_000) {
            let scenario = Fencing.draw(seed, Venue::Fast);
            let fences =
                scenario.hosts.iter().filter_map(|host| host.issuance.as_ref()).map(|config| config.fence_z);
            fences_differ += usize::from(fences.collect::<BTreeSet<_>>().len() > 1);
            let does = |verb: &str| scenario.steps.iter().any(|step| step.action.is(verb));
            for step in scenario.steps.iter().filter(|step| step.action.is("clock_rate")) {
                let rate_ppm = step.action.args.ppm("rate").expect("a rate");
                assert!((990_000..=1_010_000).contains(&rate_ppm), "seed {seed}: {rate_ppm}");
            }
            both += usize::from(does("cut") && does("pause"));
            for config in scenario.hosts.iter().filter_map(|host| host.issuance.as_ref()) {
                assert_eq!(config.fencing, Fence::Majority, "seed {seed}");
            }
        }
        assert!((500..750).contains(&both), "{both}");
        assert!(fences_differ > 150, "{fences_differ}");
    }

    #[test]
    fn both_profiles_draw_quick_deploys_and_replace_secrets_where_frames_are_signed() {
        for profile in [&Issuance as &dyn Profile, &Fencing] {
            let drills = |venue| random_seeds().take(300).map(move |seed| profile.draw(seed, venue));
            let count =
                |drill: &Scenario, verb| drill.steps.iter().filter(|step| step.action.is(verb)).count();
            let deploys = drills(Venue::Fast).filter(|drill| count(drill, "stop") >= drill.hosts.len());
            assert!(deploys.count() > 15, "{}", profile.name());
            let rotations = |venue| drills(venue).filter(|drill| count(drill, "rotate_secret") > 0).count();
            assert!(rotations(Venue::Full) > 30 && rotations(Venue::Fast) == 0, "{}", profile.name());
        }
    }

    #[test]
    fn turmoil_is_given_large_clusters_too() {
        assert!(
            (0..300)
                .any(|seed| Issuance.draw(seed, Venue::Turmoil).hosts.len()
                    > firedrill_core::limits::WHOLE_MAX)
        );
    }
}
