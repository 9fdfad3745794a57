//! A system's run as the [`Outcome`] that the command shows.

use firedrill_world::HostIx;

use crate::analysis::artifact::Mark;
use crate::analysis::backend::{Head, Outcome, Recording, Settings, StepText, Wording};
use crate::model::outcome::Applied;
use crate::model::record::trail::happening;
use crate::model::record::{Event, Record};
use crate::model::scenario::{Breakpoint, DrillSpec, EngineKind, Target, VerbId, describe};
use crate::model::text::say::{Fact, span};
use crate::output::terminal::setting;

pub(crate) fn head(scenario: &DrillSpec) -> Head {
    Head {
        name: scenario.name.clone(),
        about: scenario.about.clone(),
        seed: scenario.seed,
        hosts: scenario.hosts.iter().map(|host| host.name.clone()).collect(),
        steps: scenario.steps.len(),
        files: scenario.files.clone(),
        flags: flags(scenario),
    }
}

pub(crate) fn outcome(scenario: &DrillSpec, engine: &str, mut record: Record) -> Outcome {
    record.review_expectations(scenario);

    let steps: Vec<StepText> =
        scenario.steps.iter().map(|step| (describe::step(scenario, step), step.span)).collect();
    let ineffective = record.idle.iter().map(|step| steps[*step].clone()).collect();
    let restarts_any = |step: &&usize| {
        let action = &scenario.steps[**step].action;
        action.does(VerbId::Restart) && action.args.targets().any(|target| *target == Target::DOWN)
    };
    let idle_restarts = record.idle.iter().filter(restarts_any).map(|step| steps[*step].clone()).collect();
    let is_at_point =
        |step: &usize| Breakpoint::of_step(&scenario.steps[*step]).is_some_and(Breakpoint::names_kind);
    let at_points = (0..steps.len()).filter(is_at_point).collect();
    let wording = Wording {
        header: header(scenario, record.seed),
        steps,
        ineffective,
        idle_restarts,
        verbs: scenario.steps.iter().map(|step| step.action.verb.id()).collect(),
        at_points,
        is_stack: scenario.is_stack(),
        ..Wording::default()
    };
    let recording = recording(scenario, &mut record);

    let settings = Settings::from([("engine".to_owned(), engine.into())]);
    Outcome {
        settings,
        flags: flags(scenario),
        wording,
        recording,
        ..Outcome::new(record, scenario.off.clone())
    }
}

fn flags(scenario: &DrillSpec) -> String {
    scenario.engine.map(EngineKind::flag).unwrap_or_default()
}

fn recording(scenario: &DrillSpec, record: &mut Record) -> Recording {
    let faults = record.story.iter().filter(|event| event.kind.is_fault());
    let applied =
        |event: &Event| Applied { at_us: event.at_us, by: "the drill".to_owned(), fault: event.text.clone() };

    let marks = std::mem::take(&mut record.marks);
    let labels = std::mem::take(&mut record.labels);
    let hosts = head(scenario).hosts;

    Recording {
        schedule: faults.map(applied).collect(),
        trail: marks.iter().map(|mark| Mark::new(mark.digest.into(), HostIx(mark.host))).collect(),
        happenings: Some(Box::new(move |event| happening(&marks, &labels, event, &hosts))),
        ..Recording::default()
    }
}

fn header(scenario: &DrillSpec, seed: u64) -> Vec<Fact> {
    let limit = span(scenario.time_limit);
    let faults_end = match scenario.ends_after {
        Some(delay) => format!("{} after the last step, or at {limit}", span(delay)),
        None => format!("at {limit}"),
    };
    let mut facts = vec![
        ("seed", seed.to_string()),
        ("nodes", setting::nodes(&head(scenario).hosts)),
        ("network", setting::network(&scenario.net)),
        ("faults end", faults_end),
    ];
    facts.extend(scenario.engine.map(|engine| ("engine", engine.name().to_owned())));
    facts
}
