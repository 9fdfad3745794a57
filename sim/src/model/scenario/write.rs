//! The way back: a scenario as a file that a person likes to read.
//!
//! Reading it again gives the same scenario. Defaults are left out, and what includes held stands in the one file.

use firedrill_world::HostIx;

use super::args::Target;
use super::breakpoint::Trigger;
use super::clients::write_clients;
use super::header::SEED_DEFAULT;
use super::model::{Campaign, Expect, Fact, Host, Moment, Pattern, Start, Step, StepIx, Subject, Window};
use super::net::write_net;
use super::spec::DrillSpec;
use super::stack::{self, SYMBOL_MARK};
use crate::model::file::{Page, Table, Written as Text, bare};

impl DrillSpec {
    /// The scenario as a file that begins with this comment, `# ` before each of its lines.
    pub fn to_toml(&self, comment: &str) -> String {
        self.write(comment, None)
    }

    /// The same for a drill that differs from the file that it was drawn or shrunk from only in what it does. A stack is named,
    /// so that a fix of it reaches the drill.
    pub(crate) fn to_finding(&self, comment: &str) -> String {
        self.write(comment, stack::source(&self.files).filter(|_| self.is_stack()))
    }

    fn write(&self, comment: &str, stack: Option<&str>) -> String {
        let mut page = Page::default();
        page.comment(comment);
        page.entry("name", &Text::text(&self.name));
        page.entry("about", &Text::text(&self.about));
        if self.seed != SEED_DEFAULT {
            page.entry("seed", &Text::number(self.seed));
        }
        if let Some(seed) = self.input_seed {
            page.entry("input_seed", &Text::number(seed));
        }
        if let Some(engine) = self.engine {
            page.entry("engine", &Text::text(engine.name()));
        }
        page.entry("time_limit", &Text::duration(self.time_limit));
        self.ends_after.iter().for_each(|after| page.entry("ends_after", &Text::duration(*after)));
        self.shared_until.iter().for_each(|until| page.entry("shared_until", &Text::duration(*until)));
        self.fails.iter().for_each(|invariant| page.entry("fails", &Text::text(invariant)));
        match stack {
            Some(path) => page.entry("stack", &Text::text(path)),
            None => self.write_setting(&mut page),
        }
        self.resumes.iter().for_each(|resumes| resumes.write(&mut page));
        if let Some(Campaign { seeds, finds }) = &self.campaign {
            page.section("[fuzz]");
            page.entry("seeds", &Text::number(*seeds));
            finds.iter().for_each(|invariant| page.entry("finds", &Text::text(invariant)));
            self.fuzz.write(|host| self.name_of(host), &mut page);
        }
        (0..self.steps.len()).for_each(|ix| self.write_step(ix, &mut page));
        self.expects.iter().for_each(|expect| self.write_expect(expect, &mut page));
        page.finish()
    }

    fn write_setting(&self, page: &mut Page) {
        if let Some(stack) = &self.stack {
            if let Some(nodes) = stack.shorthand() {
                write_nodes(self.hosts.get(..nodes.hosts.len()).unwrap_or(&self.hosts), page);
            }
            stack::write_sections(&stack.sections, page);
        } else {
            write_nodes(&self.hosts, page);
        }
        write_table("config", &self.config, page);
        for (host, table) in &self.config_for {
            write_table(&format!("config_for.{}", bare(host)), table, page);
        }
        write_net(&self.net, page);
        write_clients(&self.clients, page);
        if !self.off.is_empty() {
            page.section("[oracles.off]");
            self.off.iter().for_each(|(name, reason)| page.entry(&bare(name), &Text::text(reason)));
        }
        if self.settle_within.or(self.resume_within).is_some() {
            page.section("[liveness]");
            self.settle_within
                .iter()
                .for_each(|within| page.entry("settle_within", &Text::duration(*within)));
            self.resume_within
                .iter()
                .for_each(|within| page.entry("resume_within", &Text::duration(*within)));
        }
    }

    fn write_step(&self, ix: usize, page: &mut Page) {
        let Step { start, action, lasts, each_time, every, until, .. } = &self.steps[ix];
        page.section("[[step]]");
        self.id_of(ix).iter().for_each(|id| page.entry("id", &Text::text(id)));
        match start {
            Start::At(at) => page.entry("at", &Text::duration(*at)),
            Start::AfterStep(before, after) if before.0 + 1 == ix => {
                page.entry("after", &Text::duration(*after))
            }
            Start::AfterStep(before, after) => {
                page.entry("when", &Text::text(&self.id_of(before.0).unwrap_or_default()));
                page.entry("after", &Text::duration(*after));
            }
            Start::AfterEvent(trigger, after) => {
                page.entry("when", &self.trigger(trigger));
                if *each_time {
                    page.entry("each_time", &Text::Atom("true".to_owned()));
                }
                if !after.is_zero() {
                    page.entry("after", &Text::duration(*after));
                }
            }
        }
        let mut action = action.clone();
        for target in action.args.targets_mut() {
            if let Some(service) = self.stack.as_ref().and_then(|stack| stack.service(target.symbol()?)) {
                *target = Target::Symbol(format!("{SYMBOL_MARK}{}", service.name).into());
            }
        }
        page.entry(action.verb.name, &action.written(|host| self.name_of(host)));
        for (key, span) in [("for", lasts), ("every", every), ("until", until)] {
            span.iter().for_each(|span| page.entry(key, &Text::duration(*span)));
        }
    }

    /// The id of a step: its own, or one made up where others need it.
    fn id_of(&self, ix: usize) -> Option<String> {
        let needs = |(other, step): (usize, &Step<Trigger>)| matches!(&step.start, Start::AfterStep(before, _) if before.0 == ix && other != ix + 1);
        let is_needed = self.steps.iter().enumerate().any(needs)
            || self
                .expects
                .iter()
                .any(|Expect { from, until, .. }| [from, until].contains(&&Some(Moment::Step(StepIx(ix)))));
        self.steps.get(ix)?.id.clone().or_else(|| is_needed.then(|| format!("step-{}", ix + 1)))
    }

    fn write_expect(&self, Expect { window, from, until, fact, .. }: &Expect, page: &mut Page) {
        page.section("[[expect]]");
        for (key, moment) in [("from", from), ("until", until)] {
            match moment {
                Some(Moment::At(at)) => page.entry(key, &Text::duration(*at)),
                Some(Moment::Step(step)) => {
                    page.entry(key, &Text::text(&self.id_of(step.0).unwrap_or_default()));
                }
                Some(Moment::Event(event)) => page.entry(key, &self.pattern(event)),
                None => {}
            }
        }
        let (name, value) = match fact {
            Fact::Event(pattern) => ("event", self.pattern(pattern)),
            Fact::Claim(claim) => (claim.subject, claim.written(|host| self.name_of(host))),
        };
        let fact = |value| Text::Table(vec![(name.to_owned(), value)]);
        match window {
            Window::By(by) => {
                page.entry("by", &Text::duration(*by));
                page.entry(name, &value);
            }
            Window::Within(within) => {
                page.entry("within", &Text::duration(*within));
                page.entry(name, &value);
            }
            Window::Always => page.entry("always", &fact(value)),
            Window::Every(every) => {
                page.entry("always", &fact(value));
                page.entry("every", &Text::duration(*every));
            }
            Window::Never => page.entry("never", &fact(value)),
            Window::AtEnd => page.entry("at_end", &fact(value)),
            Window::Sometimes => page.entry("sometimes", &fact(value)),
        }
    }

    fn trigger(&self, trigger: &Trigger) -> Text {
        match trigger {
            Trigger::Event(pattern) => self.pattern(pattern),
            Trigger::Breakpoint(breakpoint) => breakpoint.written(|host| self.name_of(host)),
        }
    }

    fn pattern(&self, Pattern { event, about, on }: &Pattern) -> Text {
        let one = |host: &Option<HostIx>| host.map_or_else(|| Text::text("any"), |host| self.host(host));
        let about = match about {
            Subject::Any => Text::text("any"),
            Subject::Host(host) => self.host(*host),
            Subject::Text(text) => Text::text(text),
        };
        let about = [(*event, about)];
        Text::table(about.into_iter().chain(on.is_some().then(|| ("on", one(on)))))
    }

    fn host(&self, host: HostIx) -> Text {
        Text::text(self.name_of(host))
    }
}

fn write_nodes(hosts: &[Host], page: &mut Page) {
    page.section("[nodes]");
    for (key, from_start) in [("names", true), ("later", false)] {
        let names = hosts.iter().filter(|host| host.from_start == from_start);
        let names: Vec<&str> = names.map(|host| host.name.as_str()).collect();
        if !names.is_empty() {
            page.entry(key, &Text::texts(names));
        }
    }
    let off = hosts.iter().filter(|host| host.wall_offset_us != 0);
    let walls: Vec<_> = off.map(|host| (bare(&host.name), Text::offset(host.wall_offset_us))).collect();
    if !walls.is_empty() {
        page.entry("wall", &Text::Table(walls));
    }
}

/// A table of the system's own, section by section.
fn write_table(name: &str, table: &Table, page: &mut Page) {
    if table.entries.is_empty() {
        return;
    }
    page.section(&format!("[{name}]"));
    table.entries.iter().for_each(|entry| page.entry(&bare(&entry.key), &Text::of(&entry.node.value)));
}
