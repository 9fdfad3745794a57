//! The cells and drills of races. Their points are pairs of requests of the recorded visit.
//!
//! Absent: the interleavings of a pair. The client finds those when its step fires, so a finding does not depend on any statement.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use super::draw::at;
use super::rota::{CellPlan, Group, Rota};
use super::schedule::Pace;
use super::situations::{CONCURRENCY, Concern, Course, Pairing, Situation};
use super::survey::Survey;
use crate::model::ordering::OrderByKey;
use crate::model::record::{Learned, LearnedRequest};
use crate::model::scenario::stack::{BuiltIn, Load, Section};
use crate::model::scenario::{Action, DrillSpec, NamedRequest, Race, Step, Trigger, USERS, Value, VerbId};

/// A race takes no time of its drill, so a drill without other work can end at once.
const TIME_LIMIT_OF_RACES: Duration = Duration::from_millis(1);

impl<'a> Rota<'a> {
    pub(super) fn cells_of_concurrency(self, groups: &[Group<'_>]) -> Vec<CellPlan> {
        CONCURRENCY.iter().filter_map(|situation| self.cell_of_concurrency(situation, groups)).collect()
    }

    fn cell_of_concurrency(self, situation: &'static Situation, groups: &[Group<'_>]) -> Option<CellPlan> {
        let clients = &self.like.stack.as_ref()?.built_in;
        let visit = clients.iter().find(|client| matches!(client.load, Load::Visit(_)));
        let group = self.asked_group(visit.or(clients.first())?, groups)?;
        let verb = self.words.find(situation.verbs[0])?;

        let points = self.races(situation.course).len();
        if points == 0 && situation.course != Course::Overlap {
            return None;
        }

        let turns = (points as u64).clamp(1, situation.turns_max);
        let strikes = u32::try_from((points as u64).div_ceil(turns)).unwrap_or(u32::MAX);
        let is_admitted = group.hosts.iter().any(|host| self.admits(verb.id(), *host));

        Some(CellPlan {
            service: group.name.to_owned(),
            situation,
            procedure: None,
            verb,
            on_links: None,
            concern: Concern::Nothing,
            hosts: group.hosts.clone(),
            is_of_dependency: false,
            is_optional: false,
            volume_sharers: Vec::new(),
            spared_sharer: None,
            calls: Vec::new(),
            points,
            pace: Pace { strikes: strikes.min(situation.strikes_max), turns },
            obstacle: if is_admitted { None } else { Some("`faults` or `targets` rules it out") },
        })
    }

    /// The service that a client sends its requests to. Jobs that consist of commands name none, and count for the first one under test.
    fn asked_group<'g>(self, client: &BuiltIn, groups: &'g [Group<'g>]) -> Option<&'g Group<'g>> {
        let is_asked = |group: &&Group<'_>| match &client.service {
            Some(name) => {
                group.name == name || group.hosts.iter().any(|host| self.like.name_of(*host) == name)
            }
            None => group.service.is_some_and(|it| it.section == Section::Service && !it.is_dependency),
        };
        groups.iter().find(is_asked)
    }

    /// The pairs of requests that a situation races, the likeliest first.
    pub(super) fn races(self, course: Course) -> Vec<Race> {
        let Course::Race(pairing) = course else { return Vec::new() };
        let Some(survey) = self.survey else { return Vec::new() };
        let Some(learned) = survey.learned.as_deref() else { return Vec::new() };

        let race = |positions: [usize; 2]| Race {
            requests: positions.map(|position| name(learned, position)),
            has_two_visits: pairing == Pairing::TwoVisits,
        };
        pairs(survey, learned, pairing).into_iter().map(race).collect()
    }

    /// The steps of a cell's drill of this number, and the position of each step's pair.
    pub(super) fn plan_races(self, cell: &CellPlan, number: u64) -> (Vec<Step<Trigger>>, Vec<usize>) {
        let races = self.races(cell.situation.course);
        let positions = positions_in_turn(races.len(), cell.pace, number);

        let step = |position: &usize| at(Duration::ZERO, races[*position].to_action(cell.verb));
        (positions.iter().map(step).collect(), positions)
    }

    /// The step that lets several users work until the drill ends.
    pub(super) fn overlap_step(self, users: u64) -> Option<Step<Trigger>> {
        let verb = self.words.find(VerbId::Overlap)?;
        Some(at(Duration::ZERO, Action::new(verb).with(USERS, Value::Count(users))))
    }
}

/// How long a drill of races lasts. The file's own clients, checks and expectations may need their usual time to get any work done.
pub(super) fn time_limit_of_races(like: &DrillSpec) -> Duration {
    let is_only_visit = like.stack.as_ref().is_some_and(|stack| {
        stack.has_one_client() && stack.checks.iter().all(|check| check.built_in.is_some())
    });
    if is_only_visit && like.in_fuzz.is_empty() { TIME_LIMIT_OF_RACES } else { like.time_limit }
}

fn name(learned: &Learned, position: usize) -> NamedRequest {
    let label = &learned.requests[position].label;
    let namesakes = learned.requests[..=position].iter().filter(|request| request.label == *label);
    NamedRequest { label: label.clone(), nth: namesakes.count() as u64 }
}

/// The positions of the requests of each pair, the likeliest pair first.
fn pairs(survey: &Survey, learned: &Learned, pairing: Pairing) -> Vec<[usize; 2]> {
    let requests = &learned.requests;
    let writes = || (0..requests.len()).filter(|position| requests[*position].is_write);
    // `needs` and `shown_by` count requests from 1.
    let needs = |later: usize, earlier: usize| requests[later].needs.contains(&(earlier + 1));

    let mut pairs: Vec<[usize; 2]> = Vec::new();
    for write in writes() {
        match pairing {
            Pairing::Twice | Pairing::TwoVisits => pairs.push([write, write]),
            Pairing::TwoWrites => {
                // A write that uses the object of another can only meet a repetition of that. This matters if both also change
                // something older, such as a balance.
                let share_older = |other: usize| {
                    let mut reads = requests[write].shown_by.iter();
                    reads.any(|read| requests[other].shown_by.contains(read) && !needs(read - 1, write))
                };
                let others =
                    writes().filter(|other| *other > write && (!needs(*other, write) || share_older(*other)));
                pairs.extend(others.map(|other| [write, other]));
            }
            Pairing::ReadAndWrite => {
                let can_come_first =
                    |read: &usize| !writes().any(|other| other >= write && needs(*read, other));
                let reads = requests[write].shown_by.iter().map(|number| number - 1);
                pairs.extend(reads.filter(can_come_first).map(|read| [read, write]));
            }
        }
    }

    let likelihood =
        |pair: [usize; 2]| likelihood(survey, learned, pairing, pair.map(|position| &requests[position]));
    pairs.order_by_key(|pair| (needs(pair[1], pair[0]), Reverse(likelihood(*pair))));
    pairs
}

/// The signs of a race, the strongest first. They order the pairs of a row and leave none out, since two requests can share a table
/// that no read shows.
fn likelihood(
    survey: &Survey,
    learned: &Learned,
    pairing: Pairing,
    [first, second]: [&LearnedRequest; 2],
) -> Vec<bool> {
    let first_path = first.request.split_once(' ').map_or("", |(_, path)| path);
    let second_path = second.request.split_once(' ').map_or("", |(_, path)| path);
    let moves_shared_number =
        second.shown_by.iter().any(|read| !learned.requests[read - 1].counted.is_empty());
    let is_shown = !second.shown_by.is_empty();

    // Two deletions may both succeed, and a deletion hides what the other request has done.
    let has_no_deletion = [first, second].iter().all(|request| !request.request.starts_with("DELETE "));

    match pairing {
        Pairing::Twice => vec![has_no_deletion, is_shown],
        Pairing::TwoVisits => vec![moves_shared_number, has_no_deletion, is_shown],
        Pairing::TwoWrites => {
            let shares_read = first.shown_by.iter().any(|read| second.shown_by.contains(read));
            vec![has_no_deletion, shares_read, first_path == second_path, first.label == second.label]
        }
        Pairing::ReadAndWrite => {
            // A read with a cache calls one host more than other reads do.
            let callees = |read: &LearnedRequest| survey.callees.get(&read.label).map_or(0, BTreeSet::len);
            let mut reads = learned.requests.iter().filter(|request| !request.is_write);
            let may_have_cache = reads.any(|other| callees(other) < callees(first));

            vec![
                may_have_cache,
                first_path == second_path,
                second_path.starts_with(first_path),
                moves_shared_number,
            ]
        }
    }
}

/// The pairs of a cell's drill of this number, out of `count`.
///
/// A campaign may begin with any round. So if one round cannot hold all pairs, every round gives half of its places to the likeliest
/// pairs, and the other half rotates through the remaining pairs. A drill begins with its likeliest pair.
fn positions_in_turn(count: usize, Pace { strikes, turns }: Pace, number: u64) -> Vec<usize> {
    let count = count as u64;
    let places = turns * u64::from(strikes);
    let fixed = if count <= places { count } else { places / 2 };
    let round = number / turns;

    let position = |strike: u64| {
        let place = strike * turns + number % turns;
        let Some(further) = place.checked_sub(fixed) else { return Some(place) };

        let passed = u128::from(round) * u128::from(places - fixed) + u128::from(further);
        let offset = passed.checked_rem(u128::from(count - fixed))?;
        Some(fixed + u64::try_from(offset).expect("it is less than a count"))
    };
    let positions = (0..u64::from(strikes)).filter_map(position);
    positions.map(|position| usize::try_from(position).expect("it is less than a length")).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::{Pace, positions_in_turn};

    proptest! {
        #[test]
        fn every_round_has_the_likeliest_pair_and_further_rounds_reach_all(
            count in 1..200_usize,
            turns in 1..7_u64,
            first_round in 0..u64::MAX / 100,
        ) {
            let pace = Pace { strikes: 2, turns };
            let of_round = |round: u64| (0..turns).flat_map(move |turn| positions_in_turn(count, pace, round * turns + turn));

            let first: Vec<usize> = of_round(first_round).collect();
            prop_assert!(first.contains(&0));
            prop_assert_eq!(BTreeSet::from_iter(&first).len(), count.min(2 * usize::try_from(turns).unwrap()), "a round repeats no pair");

            let rounds = first_round..first_round + (count as u64).div_ceil(turns);
            prop_assert_eq!(rounds.flat_map(of_round).collect::<BTreeSet<_>>(), BTreeSet::from_iter(0..count));
        }
    }
}
