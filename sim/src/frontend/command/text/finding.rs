//! The findings of a campaign for a terminal: each failure with its evidence, its faults and the next commands.

use std::fmt;

use crate::analysis::campaign::{Failed, Found};
use crate::frontend::command::called::{is_test, name};
use crate::frontend::command::cases::{CampaignResult, first_and_more, noun};
use crate::frontend::command::shell::quoted;
use crate::frontend::command::warnings::is_under_test_harness;
use crate::model::record::ShownExchange;
use crate::model::scenario::FaultSet;
use crate::model::verdict::split_request;
use crate::output::terminal::race::write_race;
use crate::output::terminal::style::{BAD, FAINT, STRONG, paint, plural};
use crate::output::terminal::wrap::{INDENT, hanging};

/// Writes the findings of one campaign.
pub(super) struct FindingWriter<'a> {
    pub(super) result: &'a CampaignResult<'a>,
    /// The width of the terminal.
    pub(super) cells: usize,
}

impl FindingWriter<'_> {
    /// One cause: the violation, the evidence, the faults that it needs, and what to do next.
    pub(super) fn failed(&self, f: &mut fmt::Formatter<'_>, failed: &Failed) -> fmt::Result {
        let cells = self.cells;
        let headline =
            failed.found.as_ref().map_or(failed.failure.to_string(), |found| found.headline(&failed.failure));
        writeln!(f, "\n  {}", paint(BAD, format!("✗ {}", hanging(&headline, 4, cells))))?;

        if let Some(race) = failed.found.as_ref().and_then(|found| found.race.as_ref()) {
            writeln!(f)?;
            write_race(f, race, 4, cells)?;
            writeln!(f)?;
        }

        let mut line = |label: &str, value: &str| self.detail(f, label, value);
        for (label, text) in failed.found.iter().flat_map(|found| ShownExchange::facts(&found.exchanges)) {
            line(label, &paint(STRONG, text).to_string())?;
        }
        if let Some(found) = &failed.found
            && let Some(needs) = &found.needs
        {
            let caveat = if found.cut_short { ", or fewer faults: shrinking did not finish" } else { "" };
            line("needs", &format!("{}{caveat}", needs.explained()))?;
        }
        let unit = if self.result.report.crash_points().is_some() { "runs" } else { "seeds" };
        line(unit, &failed_seeds(failed))?;
        failed.paths().into_iter().try_for_each(|path| line("corpus", path))?;
        if !failed.hung.is_empty() {
            let hung = first_and_more(&failed.hung);
            line("hangs", &format!("the drill of seed {hung} never ended: play it alone, under a debugger"))?;
        }
        if let Some(found) = &failed.found {
            let venue = self.result.has_venues().then(|| self.result.venue(&found.venue).0);
            line("drill", &shrunk(found, venue))?;
        }
        for (needs, seeds) in &failed.unshrunk {
            let which = format!("{} {}", noun(seeds.len(), "seed"), first_and_more(seeds));
            line("also", &format!("after {needs}, in {which}; FIREDRILL_SEED={} shrinks that", seeds[0]))?;
        }

        write_identity(f, failed)?;
        self.next_commands(f, failed)
    }

    /// One labelled line of a finding.
    fn detail(&self, f: &mut fmt::Formatter<'_>, label: &str, value: &str) -> fmt::Result {
        let label = paint(FAINT, format!("{label:<width$}", width = INDENT - 4));
        writeln!(f, "    {label}{}", hanging(value, INDENT, self.cells))
    }

    /// A finding that differs from an earlier one only in its faults. It is often the same bug, so its evidence is left to its story.
    pub(super) fn further_cause(
        &self,
        f: &mut fmt::Formatter<'_>,
        failed: &Failed,
        found: &Found,
    ) -> fmt::Result {
        let needs = found.needs.as_ref().map(FaultSet::explained).unwrap_or_default();
        let headline = format!("✗ The same failure after {needs}");
        writeln!(f, "\n  {}", paint(BAD, hanging(&headline, 4, self.cells)))?;
        self.detail(f, "seeds", &failed_seeds(failed))?;
        if found.cut_short || found.unstable || found.changed_files.is_some() {
            self.detail(f, "drill", &shrunk(found, None))?;
        }
        write_identity(f, failed)?;

        let Some(drill) = self.result.lost.and_then(|_| self.result.path(found, "toml")) else {
            return self.again(f, failed);
        };
        let arguments = format!("{}{}", quoted(&drill), self.flags(found));
        if found.cut_short {
            writeln!(f, "    {} shrink {arguments}", name())?;
        }
        writeln!(f, "    {} explain {arguments}", name())
    }

    /// The flags that make a command play a finding as the campaign did.
    fn flags(&self, found: &Found) -> String {
        let mut flags = self.result.venue(&found.venue).1.to_owned();
        flags.extend(self.result.report.sabotage.as_ref().map(|guard| format!(" --sabotage {guard}")));
        flags
    }

    fn next_commands(&self, f: &mut fmt::Formatter<'_>, failed: &Failed) -> fmt::Result {
        let Some(found) = &failed.found else { return self.again(f, failed) };
        let path = |extension| self.result.lost.and_then(|_| self.result.path(found, extension));
        let (Some(drill), Some(artifact)) = (path("toml"), path("json")) else {
            return self.again(f, failed);
        };

        // The message of a test ends with its commands.
        if is_under_test_harness() {
            return writeln!(f, "    {}{drill}", paint(FAINT, "file      "));
        }

        let flags = self.flags(found);
        let name = name();
        let drill = quoted(&drill);

        if found.cut_short {
            writeln!(f, "    {name} shrink {drill}{flags}")?;
        }
        if let Some(story) = path("txt").filter(|_| found.is_explained) {
            writeln!(f, "    {}{story}", paint(FAINT, "story     "))?;
        }
        writeln!(f, "    {name} explain {drill}{flags}")?;
        if !found.unrecorded {
            writeln!(f, "    {name} replay {}", quoted(&artifact))?;
        }
        // A test says below where its findings belong.
        if !is_test() {
            writeln!(f, "    {name} keep {drill}")?;
        }
        Ok(())
    }

    pub(super) fn unexplained(&self, f: &mut fmt::Formatter<'_>, failed: &Failed) -> fmt::Result {
        let seeds = failed.unexplained();
        let Some(first) = seeds.first() else { return Ok(()) };

        let text = format!(
            "Not analysed, and perhaps of another cause: {} in {} {}",
            failed.failure,
            noun(seeds.len(), "seed"),
            first_and_more(&seeds)
        );
        if is_under_test_harness() {
            let text = format!("{text}; FIREDRILL_SEED={first} shrinks that");
            return writeln!(f, "\n  {} {}", paint(BAD, "✗"), hanging(&text, 4, self.cells));
        }

        writeln!(f, "\n  {} {}", paint(BAD, "✗"), hanging(&text, 4, self.cells))?;
        self.result.command_of_seed(*first).iter().try_for_each(|command| writeln!(f, "    {command}"))
    }

    pub(super) fn unconfirmed(&self, f: &mut fmt::Formatter<'_>, failed: &Failed) -> fmt::Result {
        let Some(first) = failed.unconfirmed.first() else { return Ok(()) };

        let text = format!(
            "{} {} seemed stuck as seed {} did, and firedrill did not wait for a late recovery. This waits in full:",
            noun(failed.unconfirmed.len(), "Seed"),
            first_and_more(&failed.unconfirmed),
            failed.seeds[0],
        );
        writeln!(f, "\n  {} {}", paint(FAINT, "?"), hanging(&text, 4, self.cells))?;
        self.result.command_of_seed(*first).iter().try_for_each(|command| writeln!(f, "    {command}"))
    }

    /// The command that plays a seed again, when there is no file for it.
    fn again(&self, f: &mut fmt::Formatter<'_>, failed: &Failed) -> fmt::Result {
        match self.result.command(failed) {
            Some(command) => writeln!(f, "    {command}"),
            None => Ok(()),
        }
    }
}

/// The identity is there to be copied into `known`, so it stays on one line.
fn write_identity(f: &mut fmt::Formatter<'_>, failed: &Failed) -> fmt::Result {
    if failed.identity.is_empty() {
        return Ok(());
    }
    writeln!(f, "    {}{}", paint(FAINT, "identity  "), failed.identity)
}

/// Explains the labels of the findings. `None` if they have no identity.
pub(super) fn legend(failures: &[Failed]) -> Option<String> {
    if failures.iter().all(|failed| failed.identity.is_empty()) {
        return None;
    }

    let names_request = failures.iter().any(|failed| split_request(&failed.identity).1.is_some());
    let brackets =
        if names_request { ", and the brackets name a request and its wrong field or status" } else { "" };
    let commands = if is_under_test_harness() {
        ""
    } else {
        " `explain` tells the story of a finding, `replay` shows its recorded run, and `keep` makes it a regression test."
    };
    Some(format!(
        "`needs` lists the faults without which the drill passes. `identity` names the failure for all seeds: `_` or `*` stands for \
         a value that varies{brackets}. To go on in spite of a failure, copy its identity into the list `known` of the scenario's [fuzz]; without its `after …`, it also accepts that failure after other faults.{commands}"
    ))
}

fn failed_seeds(failed: &Failed) -> String {
    match failed.causes.first().filter(|group| !group.likely.is_empty()) {
        Some(group) => {
            let analysed = first_and_more(&group.seeds);
            format!("{analysed}; with these faults too, but not analysed: {}", first_and_more(&group.likely))
        }
        None => first_and_more(&failed.seeds),
    }
}

fn shrunk(found: &Found, venue: Option<&str>) -> String {
    let mut text = format!("seed {}", found.seed);
    text.extend(venue.map(|venue| format!(" on {venue}")));

    if found.steps.1 < found.steps.0 {
        text.push_str(&format!(", {} shrunk to {}", plural(found.steps.0, "step"), found.steps.1));
    } else {
        text.push_str(&format!(", {}", plural(found.steps.1, "step")));
    }
    if found.hosts.1 < found.hosts.0 {
        text.push_str(&format!(", on {} of its {} hosts", found.hosts.1, found.hosts.0));
    }
    if found.cut_short {
        text.push_str("; shrinking was cut short");
    }
    if found.unstable {
        text.push_str("; unstable: the failure does not repeat");
    }

    text.extend(
        found.changed_files.iter().map(|changed| format!("; {changed}, and it no longer fails that way")),
    );
    text.extend(
        found.rate.map(|rate| format!("; it fails with {} of {} other seeds", rate.failed, rate.played)),
    );
    text
}
