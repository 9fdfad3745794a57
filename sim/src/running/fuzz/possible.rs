//! The faults that the generators can draw for a scenario.

use firedrill_world::HostIx;

use super::draw::is_drawn;
use super::settings::survives;
use crate::model::scenario::stack::FaultVerb;
use crate::model::scenario::{Dialect, DrillSpec, Verb, VerbId};

/// The faults of random drills with the hosts of `like`, whatever its `faults` in `[fuzz]` selects.
pub(crate) fn possible_faults(words: &Dialect, like: Option<&DrillSpec>) -> Vec<FaultVerb> {
    let is_for_programs = |verb: &Verb| {
        let has_built_in_client =
            like.and_then(|like| like.stack.as_ref()).is_some_and(|stack| !stack.built_in.is_empty());

        verb.id() == VerbId::Restart
            || verb.id().needs_built_in_client() && has_built_in_client
            || verb.id().needs_http() && like.is_some_and(DrillSpec::is_stack)
            || like.is_some_and(|like| survives(like, verb.name) || like.is_stack() && verb.id().is_opt_in())
    };

    words
        .verbs
        .iter()
        .filter(|verb| is_drawn(verb, words) || words.capabilities.programs && is_for_programs(verb))
        .filter(|verb| like.is_none_or(|like| has_target(like, verb.id())))
        .filter_map(|verb| FaultVerb::common(verb.name))
        .collect()
}

fn has_target(like: &DrillSpec, verb: VerbId) -> bool {
    let Some(stack) = &like.stack else { return true };
    let admitted: Vec<HostIx> =
        (0..stack.hosts.len()).map(HostIx).filter(|host| stack.admits(verb, *host)).collect();
    match &like.fuzz.targets {
        Some(targets) => targets.iter().any(|host| admitted.contains(host)),
        None => !admitted.is_empty() || stack.roles.iter().any(|role| role.admits(verb, &admitted)),
    }
}
