//! Steps that name a `[[procedure]]`. They take its host, command and timeout from the stack, so a finding follows edits to those.

use super::{Stack, table};
use crate::model::file::values::words;
use crate::model::file::{Problems, Span, Table, Value, suggestion};

/// The keys of `run` that a procedure supplies.
pub(crate) const KEYS_OF_PROCEDURE: [&str; 3] = ["on", "command", "timeout"];

impl Stack {
    /// Returns a step with those keys added, or as it is if it names no procedure.
    pub(crate) fn with_procedure(&self, step: &Table, problems: &mut Problems) -> Table {
        let mut step = step.clone();
        for entry in step.entries.iter_mut().filter(|entry| entry.key == "run") {
            if let Value::Table(run) = &mut entry.node.value
                && let Some(named) = run.get("procedure").map(|entry| entry.node.clone())
                && let Value::Text(name) = &named.value
            {
                self.add_keys_of_procedure(name, named.span, run, problems);
            }
        }
        step
    }

    fn add_keys_of_procedure(&self, name: &str, span: Span, run: &mut Table, problems: &mut Problems) {
        for own in run.entries.extract_if(.., |entry| KEYS_OF_PROCEDURE.contains(&entry.key.as_str())) {
            problems
                .add(own.key_span, format!("`{}` comes from the procedure `{name}`", own.key), "not here")
                .help("leave it out, or leave out `procedure` to run a command of your own");
        }

        let values = match self.procedures.iter().find(|procedure| procedure.name == name) {
            Some(procedure) => {
                [self.hosts[procedure.host.0].0.clone(), procedure.command.clone(), words(procedure.timeout)]
            }
            None => {
                let names = || self.procedures.iter().map(|procedure| procedure.name.as_str());
                let help = if self.procedures.is_empty() {
                    "add it as a [[procedure]]; if it is gone for good, delete this drill".to_owned()
                } else {
                    suggestion(name, names, "the procedures")
                };
                problems
                    .add(span, format!("unknown procedure `{name}`"), "the stack has none of this name")
                    .help(help);

                // Valid values, so that the missing keys are not reported too.
                ["all", "true", "1s"].map(str::to_owned)
            }
        };
        run.merge(table(span, KEYS_OF_PROCEDURE.into_iter().zip(values.map(Value::Text))));
    }
}
