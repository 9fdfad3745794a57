//! Whom a step acts on, settled at the moment it fires.
//!
//! Names and `all` take every host that the verb can act on. `any`, `minority` and `majority` draw from those that are up (a
//! restart: from those that are down, if any is), with a generator forked for this firing of this step, so that another step
//! more or less draws nothing else.

use firedrill_world::{HostIx, HostState, Rng};

use crate::model::ordering::OrderByKey;
use crate::model::scenario::stack::ANY_OF;
use crate::model::scenario::{Action, Need, Target, Value};

/// Whether a symbol that draws, or means everybody, may take a host.
type Among<'a> = &'a dyn Fn(&str, HostIx) -> bool;

/// The hosts at the moment a step fires.
pub struct Hosts<'a> {
    /// What each is doing, and whether it ever ran.
    pub states: Vec<(HostState, bool)>,
    /// Whether a host is meant by a symbol of the system.
    pub is: &'a dyn Fn(&str, HostIx) -> bool,
}

impl Hosts<'_> {
    fn meets(&self, host: HostIx, need: Need) -> bool {
        let Some(&(state, booted)) = self.states.get(host.0) else { return false };
        match need {
            Need::Nothing => true,
            Need::Up => state == HostState::Up,
            Need::Running => state != HostState::Down,
            Need::Paused => state == HostState::Paused,
            Need::Booted => booted,
            Need::New => !booted,
        }
    }

    fn those(&self, need: Need) -> Vec<HostIx> {
        (0..self.states.len()).map(HostIx).filter(|&host| self.meets(host, need)).collect()
    }

    /// Whether it ran and does no more.
    fn is_down(&self, host: HostIx) -> bool {
        self.states[host.0] == (HostState::Down, true)
    }

    /// Whom a symbol may draw: those up; where the verb wants somebody who is down, those that are.
    fn urn(&self, need: Need, is_meant: impl Fn(HostIx) -> bool) -> Vec<HostIx> {
        match need {
            Need::Nothing | Need::Up | Need::Running => self.those(Need::Up),
            Need::Paused | Need::New => self.those(need),
            Need::Booted => {
                let booted = self.those(Need::Booted);
                let gone: Vec<HostIx> =
                    booted.iter().copied().filter(|host| self.is_down(*host) && is_meant(*host)).collect();
                if gone.is_empty() { self.those(Need::Up) } else { gone }
            }
        }
    }

    /// Settles a target. Symbols draw nobody of `taken`.
    fn resolve(
        &self,
        target: &Target,
        (need, among): (Need, Among<'_>),
        taken: &[HostIx],
        rng: &mut Rng,
    ) -> Vec<HostIx> {
        let symbol = match target {
            Target::Hosts(hosts) => {
                return hosts.iter().copied().filter(|&host| self.meets(host, need)).collect();
            }
            Target::Symbol(symbol) if symbol == "all" => {
                return self.those(need).into_iter().filter(|host| among(symbol, *host)).collect();
            }
            Target::Symbol(symbol) if symbol == "down" => {
                return self.those(need).into_iter().filter(|host| self.is_down(*host)).collect();
            }
            Target::Symbol(symbol) => symbol.as_ref(),
        };
        let mut urn = self.urn(need, |host| among(symbol, host));
        urn.retain(|host| among(symbol, *host));
        let count = match symbol {
            any if any.starts_with(ANY_OF) => 1,
            "any" => 1,
            "minority" => urn.len().saturating_sub(1) / 2,
            "majority" => urn.len() / 2 + 1,
            own => {
                let meant = self.those(need).into_iter().filter(|&host| (self.is)(own, host));
                return meant.filter(|host| !taken.contains(host)).collect();
            }
        };
        urn.retain(|host| !taken.contains(host));
        draw(urn, count, rng)
    }

    /// Puts hosts in place of every symbol, and leaves out those that the verb cannot act on. A symbol that stands behind others
    /// draws nobody of them, unless it is the receiving end of a link and nobody else is left.
    pub fn settle(&self, action: &Action, rng: &mut Rng) -> Action {
        self.settle_among(action, &|_, _| true, rng)
    }

    pub(super) fn settle_among(&self, action: &Action, among: Among<'_>, rng: &mut Rng) -> Action {
        let (mut settled, mut taken) = (action.clone(), Vec::new());
        // Both ends of a link: who sends is drawn first, as people write it.
        let mut values: Vec<(&str, &mut Value)> =
            settled.args.0.iter_mut().map(|(key, value)| (*key, value)).collect();
        values.order_by_key(|(key, _)| *key == "to");
        for (key, value) in values {
            for target in value.targets_mut() {
                let mut hosts = self.resolve(target, (action.verb.need, among), &taken, rng);
                // With `from = "all"`, the receiver is one of the senders, and has links to the others.
                if hosts.is_empty() && key == "to" && taken.len() > 1 {
                    hosts = self.resolve(target, (action.verb.need, among), &[], rng);
                }

                taken.extend(&hosts);
                *target = Target::Hosts(hosts);
            }
        }
        settled
    }
}

/// Follows the verb of a step that found no host to act on.
pub(crate) const NO_NODE: &str = " (no node ";

/// The line of the timeline for a step whose targets have all come to nothing.
pub(super) fn without_target(written: &Action, settled: &Action, names: &[&str]) -> Option<String> {
    let target = written.args.targets().next().filter(|_| settled.args.named().next().is_none())?;

    let reason = match target {
        _ if *target == Target::DOWN => "is down".to_owned(),
        Target::Symbol(symbol) => format!("matches `{symbol}`"),
        Target::Hosts(hosts) => {
            let state = match written.verb.need {
                Need::Nothing | Need::Running => "down",
                Need::Up => "down or paused",
                Need::Paused => "not paused",
                Need::Booted => "not started yet",
                Need::New => "started already",
            };
            let who =
                crate::model::text::say::names(hosts.iter().filter_map(|host| names.get(host.0).copied()));
            format!("to act on: {who} {} {state}", if hosts.len() == 1 { "is" } else { "are" })
        }
    };
    Some(format!("{}{NO_NODE}{reason})", written.verb.name))
}

/// `count` of the urn (all of it, if it holds fewer), in the order of the file.
fn draw(mut urn: Vec<HostIx>, count: usize, rng: &mut Rng) -> Vec<HostIx> {
    let count = count.min(urn.len());
    for filled in 0..count {
        let last = urn.len() - 1;
        let pick = usize::try_from(rng.between(filled as u64, last as u64)).unwrap_or(filled);
        urn.swap(filled, pick);
    }
    urn.truncate(count);
    urn.sort_unstable();
    urn
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_world::Seed;

    use HostState::{Down, Paused, Up};

    fn hosts(states: &[(HostState, bool)]) -> Hosts<'static> {
        Hosts { states: states.to_vec(), is: &|_, _| false }
    }

    fn resolve(hosts: &Hosts<'_>, target: &Target, need: Need, seed: u64) -> Vec<usize> {
        let mut rng = Seed::from_u64(seed).rng();
        hosts.resolve(target, (need, &|_, _| true), &[], &mut rng).into_iter().map(|host| host.0).collect()
    }

    #[test]
    fn a_minority_is_fewer_than_half_and_a_majority_more() {
        for (up, minority, majority) in [(1, 0, 1), (2, 0, 2), (3, 1, 2), (4, 1, 3), (5, 2, 3)] {
            let hosts = hosts(&vec![(Up, true); up]);
            assert_eq!(resolve(&hosts, &Target::MINORITY, Need::Up, 7).len(), minority, "of {up}");
            assert_eq!(resolve(&hosts, &Target::MAJORITY, Need::Up, 7).len(), majority, "of {up}");
        }
    }

    #[test]
    fn symbols_draw_only_those_that_are_up_and_every_one_of_them() {
        let hosts = hosts(&[(Up, true), (Down, true), (Paused, true), (Up, true), (Down, false)]);
        let drawn: Vec<usize> =
            (0..40).flat_map(|s| resolve(&hosts, &Target::ANY, Need::Running, s)).collect();
        assert_eq!(drawn.len(), 40);
        assert!(drawn.iter().all(|host| [0, 3].contains(host)) && drawn.contains(&0) && drawn.contains(&3));
    }

    #[test]
    fn a_drawn_restart_takes_who_is_down() {
        let hosts = hosts(&[(Up, true), (Down, true), (Down, false)]);
        assert_eq!(resolve(&hosts, &Target::ANY, Need::Booted, 1), [1]);
        assert_eq!(resolve(&hosts, &Target::ALL, Need::Booted, 1), [0, 1]);
        assert_eq!(resolve(&hosts, &Target::ALL, Need::New, 1), [2]);
    }

    #[test]
    fn a_named_host_that_the_verb_cannot_act_on_is_left_out() {
        let hosts = hosts(&[(Down, true), (Up, true)]);
        let both = Target::Hosts(vec![HostIx(0), HostIx(1)]);
        assert_eq!(resolve(&hosts, &both, Need::Up, 1), [1]);
        assert_eq!(resolve(&hosts, &both, Need::Paused, 1), [0; 0]);
        assert_eq!(resolve(&hosts, &both, Need::Nothing, 1), [0, 1]);
    }

    #[test]
    fn a_second_draw_leaves_out_the_first() {
        let hosts = hosts(&[(Up, true), (Up, true)]);
        let mut rng = Seed::from_u64(3).rng();
        let first = hosts.resolve(&Target::ANY, (Need::Nothing, &|_, _| true), &[], &mut rng);
        let second = hosts.resolve(&Target::ANY, (Need::Nothing, &|_, _| true), &first, &mut rng);
        assert_ne!(first, second);
        assert_eq!(second.len(), 1);
    }
}
