//! Faults that stand, and what ending one of them leaves behind.
//!
//! Faults nest: a way stays cut until every fault that cuts it has ended, and where faults give different values (a clock rate,
//! the loss of a link) the one begun last counts. Ending one therefore comes to the [`Fault`]s that bring the cluster to what
//! still stands.
//!
//! Absent: the cluster. Whoever conducts the drill applies the faults.

use std::collections::BTreeMap;

use firedrill_world::{DiskHealth, Fault, HostIx, LinkSpec, Sieve, Way};

use crate::model::scenario::Setting;

/// Names a standing fault, by how many began before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Token(pub usize);

/// Everything that stands, in the order in which it began.
#[derive(Debug)]
pub struct Standing {
    net: LinkSpec,
    usual: DiskHealth,
    faults: BTreeMap<Token, Vec<Setting>>,
    begun: usize,
}

impl Standing {
    /// Nothing stands: links and disks are as usual.
    pub const fn new(net: LinkSpec, disk: DiskHealth) -> Self {
        Self { net, usual: disk, faults: BTreeMap::new(), begun: 0 }
    }

    /// Lets these stand: the settings of one verb, all of one kind.
    pub fn begin(&mut self, settings: Vec<Setting>) -> (Token, Vec<Fault>) {
        let token = Token(self.begun);
        self.begun += 1;
        self.faults.insert(token, settings.clone());
        (token, self.changes(&settings, true))
    }

    /// Everything that stands, oldest first.
    pub fn tokens(&self) -> Vec<Token> {
        self.faults.keys().copied().collect()
    }

    /// Whether it still stands; something like `heal` may have ended it already.
    pub fn stands(&self, token: Token) -> bool {
        self.faults.contains_key(&token)
    }

    /// Ends one fault.
    pub fn end(&mut self, token: Token) -> Vec<Fault> {
        let ended = self.faults.remove(&token).unwrap_or_default();
        self.changes(&ended, false)
    }

    /// Ends whatever is like this, whoever began it.
    pub fn end_where(&mut self, ends: impl Fn(&Setting) -> bool) -> Vec<Fault> {
        let mut changes = Vec::new();
        for token in self.tokens() {
            let Some(settings) = self.faults.get_mut(&token) else { continue };
            let ended: Vec<Setting> = settings.extract_if(.., |setting| ends(setting)).collect();
            if !ended.is_empty() && settings.is_empty() {
                self.faults.remove(&token);
            }
            changes.extend(self.changes(&ended, false));
        }
        changes
    }

    /// A host that went down is no longer paused, also when it comes back.
    pub fn forget_pause(&mut self, host: HostIx) {
        self.faults
            .values_mut()
            .for_each(|settings| settings.retain(|setting| *setting != Setting::Paused(host)));
    }

    /// Brings what these are about to what stands now, when they begin or end.
    fn changes(&self, about: &[Setting], begin: bool) -> Vec<Fault> {
        // What others hold stays as it is.
        let moved = || about.iter().filter(|setting| begin || !self.all().any(|other| other == *setting));
        let ways = || moved().filter_map(Setting::way).collect::<Vec<Way>>();
        let hosts = || moved().filter_map(Setting::host);
        let on_ways = |begun: fn(Vec<Way>) -> Fault, ended: fn(Vec<Way>) -> Fault| {
            let change = if begin { begun } else { ended };
            Some(ways()).filter(|ways| !ways.is_empty()).map(change).into_iter().collect()
        };
        match about.first() {
            None => Vec::new(),
            Some(Setting::Cut(_)) => on_ways(Fault::Block, Fault::Unblock),
            Some(Setting::Held(_)) => on_ways(Fault::Hold, Fault::Release),
            Some(Setting::Sifted(..)) => sieves(moved(), begin),
            Some(Setting::Paused(_)) => {
                hosts().map(if begin { Fault::Pause } else { Fault::Resume }).collect()
            }
            Some(Setting::Frozen(_)) => {
                hosts().map(|host| Fault::ClockFreeze { host, frozen: begin }).collect()
            }
            Some(Setting::Rate(..)) => about
                .iter()
                .filter_map(Setting::host)
                .map(|host| Fault::ClockRate { host, rate_ppm: self.rate(host) })
                .collect(),
            Some(Setting::Disk(..)) => about
                .iter()
                .filter_map(Setting::host)
                .map(|host| Fault::Disk { host, disk: self.disk(host) })
                .collect(),
            Some(Setting::Corrupt(..)) => self.corruption(about),
            Some(Setting::Link(..)) => self.links(about),
        }
    }

    /// Every setting that stands, the one begun last at the end.
    fn all(&self) -> impl Iterator<Item = &Setting> {
        self.faults.values().flatten()
    }

    fn rate(&self, host: HostIx) -> u32 {
        let rate = |setting: &Setting| {
            if let Setting::Rate(of, ppm) = setting { (*of == host).then_some(*ppm) } else { None }
        };
        self.all().filter_map(rate).last().unwrap_or(1_000_000)
    }

    fn disk(&self, host: HostIx) -> DiskHealth {
        let health = |setting: &Setting| {
            if let Setting::Disk(of, health) = setting { (*of == host).then_some(*health) } else { None }
        };
        self.all().filter_map(health).last().unwrap_or(self.usual)
    }

    /// Gives each way the corruption that stands last; ways that get the same do so together.
    fn corruption(&self, about: &[Setting]) -> Vec<Fault> {
        let mut by_rate: BTreeMap<u32, Vec<Way>> = BTreeMap::new();
        for way in about.iter().filter_map(Setting::way) {
            let rate = |setting: &Setting| {
                if let Setting::Corrupt(of, ppm) = setting { (*of == way).then_some(*ppm) } else { None }
            };
            by_rate.entry(self.all().filter_map(rate).last().unwrap_or(0)).or_default().push(way);
        }
        by_rate.into_iter().map(|(ppm, ways)| Fault::Corrupt(ways, ppm)).collect()
    }

    /// Gives each way the net under every change that stands, oldest first; ways that get the same do so together.
    fn links(&self, about: &[Setting]) -> Vec<Fault> {
        let mut by_spec: Vec<(LinkSpec, Vec<Way>)> = Vec::new();
        for way in about.iter().filter_map(Setting::way) {
            let change = |setting: &Setting| {
                if let Setting::Link(of, change) = setting { (*of == way).then_some(*change) } else { None }
            };
            let spec = self.all().filter_map(change).fold(self.net, |base, change| change.over(base));
            match by_spec.iter_mut().find(|(known, _)| *known == spec) {
                Some((_, ways)) => ways.push(way),
                None => by_spec.push((spec, vec![way])),
            }
        }
        by_spec.into_iter().map(|(spec, ways)| Fault::Link(ways, spec)).collect()
    }
}

/// Cuts and holds of single kinds of message, or their ends; what is the same on several ways together.
fn sieves<'s>(moved: impl Iterator<Item = &'s Setting>, stands: bool) -> Vec<Fault> {
    let mut ways: BTreeMap<(Sieve, &'static str), Vec<Way>> = BTreeMap::new();
    for setting in moved {
        if let Setting::Sifted(way, how, kind) = setting {
            ways.entry((*how, kind)).or_default().push(*way);
        }
    }
    ways.into_iter().map(|((how, kind), ways)| Fault::Sift { ways, kind, how, stands }).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::model::scenario::LinkChange;

    const A: HostIx = HostIx(0);
    const B: HostIx = HostIx(1);
    const C: HostIx = HostIx(2);

    fn standing() -> Standing {
        Standing::new(LinkSpec::DEFAULT, DiskHealth::GOOD)
    }

    fn cut(ways: &[Way]) -> Vec<Setting> {
        ways.iter().copied().map(Setting::Cut).collect()
    }

    #[test]
    fn a_way_stays_cut_until_every_cut_over_it_has_ended() {
        let mut standing = standing();
        let (wide, _) = standing.begin(cut(&[(A, B), (A, C)]));
        let (narrow, begun) = standing.begin(cut(&[(A, B)]));
        assert_eq!(begun, [Fault::Block(vec![(A, B)])]);
        assert_eq!(standing.end(wide), [Fault::Unblock(vec![(A, C)])]);
        assert_eq!(standing.end(narrow), [Fault::Unblock(vec![(A, B)])]);
        assert_eq!(standing.end(narrow), []);
    }

    #[test]
    fn healing_ends_network_faults_and_nothing_else() {
        let mut standing = standing();
        let (partition, _) = standing.begin(cut(&[(A, B)]));
        standing.begin(vec![Setting::Held((B, C))]);
        let (pause, _) = standing.begin(vec![Setting::Paused(C)]);
        let healed = standing.end_where(|setting| setting.way().is_some());
        assert_eq!(healed, [Fault::Unblock(vec![(A, B)]), Fault::Release(vec![(B, C)])]);
        assert!(!standing.stands(partition) && standing.stands(pause));
        assert_eq!(standing.end_where(|_| true), [Fault::Resume(C)]);
    }

    #[test]
    fn ending_a_link_change_brings_back_the_one_below_it() {
        let mut standing = standing();
        let loss = LinkChange { loss_ppm: Some(500), ..LinkChange::default() };
        let slow = LinkChange { latency: Some((Duration::from_secs(1), Duration::from_secs(1))), ..loss };
        standing.begin(vec![Setting::Link((A, B), loss)]);
        let (slow, begun) = standing.begin(vec![Setting::Link((A, B), slow), Setting::Link((B, A), slow)]);
        assert_eq!(begun.len(), 1, "both directions get the same: {begun:?}");
        let lossy = LinkSpec { loss_ppm: 500, ..LinkSpec::DEFAULT };
        let plain = LinkSpec::DEFAULT;
        assert_eq!(standing.end(slow), [Fault::Link(vec![(A, B)], lossy), Fault::Link(vec![(B, A)], plain)]);
    }

    #[test]
    fn of_nested_clock_rates_the_last_begun_counts() {
        let mut standing = standing();
        let (first, _) = standing.begin(vec![Setting::Rate(A, 900_000)]);
        let (second, _) = standing.begin(vec![Setting::Rate(A, 2_000_000)]);
        assert_eq!(standing.end(first), [Fault::ClockRate { host: A, rate_ppm: 2_000_000 }]);
        assert_eq!(standing.end(second), [Fault::ClockRate { host: A, rate_ppm: 1_000_000 }]);
    }

    #[test]
    fn a_disk_is_good_again_when_nothing_ails_it_any_more() {
        let mut standing = standing();
        let (full, slow) = (DiskHealth::Full(Duration::ZERO), DiskHealth::Answers(Duration::from_secs(1)));
        let (first, _) = standing.begin(vec![Setting::Disk(A, full)]);
        let (second, begun) = standing.begin(vec![Setting::Disk(A, slow)]);
        assert_eq!(begun, [Fault::Disk { host: A, disk: slow }]);
        assert_eq!(standing.end(second), [Fault::Disk { host: A, disk: full }]);
        assert_eq!(standing.end(first), [Fault::Disk { host: A, disk: DiskHealth::GOOD }]);
    }

    #[test]
    fn a_release_takes_its_ways_out_of_every_hold() {
        let mut standing = standing();
        let (hold, _) = standing.begin(vec![Setting::Held((A, B)), Setting::Held((A, C))]);
        let released = standing.end_where(|setting| *setting == Setting::Held((A, B)));
        assert_eq!(released, [Fault::Release(vec![(A, B)])]);
        assert_eq!(standing.end(hold), [Fault::Release(vec![(A, C)])]);
    }

    #[test]
    fn two_pauses_of_one_host_both_have_to_end() {
        let mut standing = standing();
        let (long, _) = standing.begin(vec![Setting::Paused(A), Setting::Paused(B)]);
        let (short, _) = standing.begin(vec![Setting::Paused(A)]);
        assert_eq!(standing.end(short), []);
        standing.forget_pause(B);
        assert_eq!(standing.end(long), [Fault::Resume(A)]);
    }
}
