//! `explain` and `report`: one drill once more, as a story or as a page. Both end as `run` would.

use std::collections::BTreeMap;
use std::path::PathBuf;

use firedrill_world::micros;
use serde_json::Value;

use super::cli::{ExplainArgs, ReportArgs};
use super::context::Context;
use super::options::StoryFormat;
use super::played::Played;
use super::seeds::single_run;
use super::text::{self, Detail, Page};
use super::{files, json, look};
use crate::adapters::interface::Backend;
use crate::analysis::backend::{Drill, Focus, Halt, Head, Play};
use crate::model::exit::Exit;
use crate::output::terminal;
use crate::output::terminal::style::{BAD, FAINT, GOOD, STRONG, paint};
use crate::output::terminal::wrap::hanging;
use crate::running::stop::Stop;

/// Runs the drill that the arguments name and tells its story.
pub(super) fn explain(context: &mut Context<'_>, args: &ExplainArgs) -> Result<Exit, Halt> {
    tell(context, args).or_else(|halt| context.halted(&args.case.file, halt, args.format))
}

fn focus(args: &ExplainArgs, head: &Head) -> Result<Option<Focus>, String> {
    let nodes = look::hosts(head, &args.on)?.into_iter().map(|host| head.hosts[host.0].clone()).collect();
    let times_us = args.from.map_or(0, micros)..=args.until.map_or(u64::MAX, micros);
    if times_us.is_empty() {
        return Err("--until is before --from; exchange them".to_owned());
    }
    Ok((!args.on.is_empty() || args.from.or(args.until).is_some()).then_some(Focus { nodes, times_us }))
}

fn tell(context: &mut Context<'_>, args: &ExplainArgs) -> Result<Exit, Halt> {
    let case = single_run(context, &args.case.file, args.case.seed)?;
    let how = Play { focus: focus(args, &case.drill.head())?, ..context.how(&case, args.case.seed) };
    if how.focus.is_some() && !case.backend.is_foreign() {
        let advice = "`run --verbose` shows every line of our cluster";
        return Err(format!("--on, --from and --until are for programs and state machines; {advice}").into());
    }
    let cells = terminal::cells();

    // The story of programs takes several more runs. It continues from this one, which the pool remembers.
    let mut shown = None;
    if args.format != StoryFormat::Json && case.drill.inspected().is_some() {
        let first = Play { story: true, trace: true, record: false, may_reuse: true, ..how.clone() };
        let played = context.play(&case, "explain", &first, false)?;

        write!(
            context.out,
            "{}{}",
            text::header(&played, cells),
            Page { played: &played, detail: Detail::Reasons, cells }
        )?;
        context.out.flush()?;
        shown = Some(played);
    }
    let is_shown = shown.is_some();

    let began = crate::running::stop::now();
    let (outcome, story) = context.guarded(&case, "explain", &how, || case.drill.explain(&how))?;
    let played = match shown {
        Some(played) => played,
        None => context.played(&case, "explain", outcome, None, began.elapsed())?,
    };

    if case.backend.is_foreign() && story.second_digest != Some(played.outcome.record.digest) {
        context.play_steady(&case, "explain", &Play { story: false, may_reuse: true, ..how.clone() })?;

        if story.second_digest.is_some() && played.outcome.record.void.is_none() {
            if let Some(changed) = case.drill.changed_files(&how) {
                return Err(changed.into());
            }
            let advice = super::called::divergence_advice(None);
            return Err(Halt::NotDeterministic(format!(
                "not deterministic: two runs of seed {} have different digests\n{advice}",
                played.outcome.record.seed
            )));
        }
    }

    let Context { out, err, stop, .. } = context;
    if args.format == StoryFormat::Json {
        let mut document = json::run(&played);
        // A story is the same every time.
        document.as_object_mut().map(|fields| fields.remove("real_us"));
        debug_assert!(!story.fields.contains_key("verdict"), "a story has no verdict of its own");
        json::extend(&mut document, Value::Object(story.fields));
        story
            .more
            .into_iter()
            .for_each(|more| json::extend(&mut document, Value::Object(more(stop, &mut |_| {}))));
        writeln!(out, "{document}")?;
        return end(context, &played);
    }
    if !is_shown {
        write!(out, "{}", text::header(&played, cells))?;
    }
    if !story.has_reasons && !is_shown {
        write!(out, "{}", Page { played: &played, detail: Detail::Reasons, cells })?;
    }
    // What comes next takes many runs, and there is something to read meanwhile.
    write!(out, "{}", story.text)?;
    if story.has_reasons {
        write!(out, "{}", Page { played: &played, detail: Detail::Conclusion, cells })?;
    }
    out.flush()?;
    if let Some(more) = story.more {
        let mut written = Ok(());
        more(stop, &mut |text| {
            if written.is_ok() {
                written = write!(out, "{text}").and_then(|()| out.flush());
            }
        });
        written?;
    }
    let has_failed = played.exit() != Exit::Pass && case.recorded.is_none();
    let next = if has_failed && !super::called::is_test() && case.drill.inspected().is_some() {
        "This reproduces it. Replace `run` with `report` for a page, with `look` for a shell or a core file, or with \
         `explain --on NODE --from TIME` for every line:"
    } else if has_failed {
        "This reproduces it. Add --verbose for every line, or replace `run` with `report` for a page:"
    } else {
        "This reproduces it:"
    };
    writeln!(
        out,
        "\n  {}\n  {}\n{}",
        paint(STRONG, "Where to look next"),
        hanging(next, 2, cells),
        played.reproduce
    )?;
    text::void(&played).map_or(Ok(()), |void| write!(err, "{void}"))?;
    end(context, &played)
}

/// The story of a finding, and what its run from a new set-up has shown.
pub(super) struct Explanation {
    pub(super) text: String,
    /// The files of the real machine that the run has read, with their hashes.
    pub(super) files: BTreeMap<String, String>,
}

/// The story of a finding, for a file. It leaves out which steps the failure needs, as shrinking has shown that.
///
/// Once `stop_experiments` is due, it does without the comparison with other runs. `None` if `stop` is due first, or if the run does
/// not repeat.
pub(super) fn explanation(
    backend: &dyn Backend,
    drill: &dyn Drill,
    stop: &Stop,
    stop_experiments: &Stop,
) -> Option<Explanation> {
    let stop_experiments = Some(stop_experiments.clone());
    let how =
        Play { story: true, is_for_finding: true, stop_experiments, stop: stop.clone(), ..Play::default() };
    let (outcome, story) = drill.explain(&how).ok()?;
    if stop.is_due() || story.second_digest != Some(outcome.record.digest) {
        return None;
    }

    let played = Played::judge(backend.name(), drill.head(), &drill.demands(), outcome, None);
    let cells = terminal::cells();
    let reasons = Page { played: &played, detail: Detail::Reasons, cells };
    let text = format!("{}{reasons}{}", text::header(&played, cells), story.text);
    Some(Explanation { text: anstream::adapter::strip_str(&text).to_string(), files: story.files })
}

/// Runs the drill that the arguments name and writes its page.
pub(super) fn report(context: &mut Context<'_>, args: &ReportArgs) -> Result<Exit, Halt> {
    let case = single_run(context, &args.case.file, args.case.seed)?;
    let to = args.out.clone().unwrap_or_else(|| PathBuf::from(format!("{}.html", case.drill.head().name)));
    files::writable(&to)?;
    let how = Play { trace: true, may_reuse: true, ..context.how(&case, args.case.seed) };
    let played = context.play(&case, "report", &how, false)?;
    played
        .outcome
        .traced
        .iter()
        .try_for_each(|traced| files::put(&to, &traced.page(&played.summary(), None)))?;
    let verdict = paint(if played.exit() == Exit::Pass { GOOD } else { BAD }, played.conclusion.label());
    // Scripts for users' systems read the path alone, and those for the cluster the whole line.
    if case.backend.is_foreign() {
        writeln!(context.err, "{verdict}  {}", played.head.name)?;
        writeln!(context.out, "{}", to.display())?;
    } else {
        writeln!(context.out, "{verdict}  {}  {}", played.head.name, paint(FAINT, to.display()))?;
    }
    text::void(&played).map_or(Ok(()), |void| write!(context.err, "{void}"))?;
    end(context, &played)
}

/// The exit code. An explanation that Ctrl-C has cut short must not look complete.
fn end(context: &mut Context<'_>, played: &Played) -> Result<Exit, Halt> {
    if !context.stop.is_due() {
        return Ok(played.exit());
    }

    writeln!(context.err, "interrupted: the explanation lacks what further runs would have shown")?;
    Ok(Exit::Interrupted)
}
