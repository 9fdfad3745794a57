//! Refuses the breakpoints that their back end could never hit.

use super::{
    BARRIER, Breakpoint, CALL, DURING, FIRST_START, FOLLOWS, KIND, LOG, MACHINE_OUTPUTS, Operation, PLACE,
};
use crate::model::file::{Problems, Table, Value};

/// The values of `follows` for a state machine: the inputs that it handles.
const MACHINE_INPUTS: [&str; 6] = ["boot", "timer", "message", "request", "write", "stop"];

impl Breakpoint {
    /// Reports the keys that the call of a state machine cannot have. Returns whether there is none.
    pub(in crate::model::scenario) fn has_keys_of_machine(table: &Table, problems: &mut Problems) -> bool {
        let is_call = |name: &str| {
            table.get(CALL).is_some_and(|call| matches!(&call.node.value, Value::Text(text) if text == name))
        };
        let objection = |key: &str| match key {
            "file" | "port" | LOG | BARRIER | PLACE | DURING | FIRST_START => {
                Some(format!("the calls of a state machine have no `{key}`"))
            }
            KIND if !is_call("message") => {
                Some(format!("of a state machine's calls, only `message` has a `{KIND}`"))
            }
            FOLLOWS if is_call("timer") => {
                Some(format!("`{FOLLOWS}` does not go with `timer`, which is an input itself"))
            }
            _ => None,
        };

        let mut fits = true;
        for entry in &table.entries {
            if let Some(problem) = objection(&entry.key) {
                problems.add(entry.key_span, problem, "one too many").help("remove it");
                fits = false;
            }
        }
        fits
    }

    /// Reports what a back end could never hit. `table` is what the breakpoint was read from.
    pub(in crate::model::scenario) fn check_fits(
        &self,
        table: &Table,
        is_of_machine: bool,
        problems: &mut Problems,
    ) {
        let mut refuse = |key: &str, problem: String, help: &str| {
            if let Some(entry) = table.get(key) {
                problems.add(entry.key_span, problem, "this would never come").help(help);
            }
        };
        let call = self.operation.name();

        if !is_of_machine {
            if matches!(self.operation, Operation::Message | Operation::Timer) {
                refuse(
                    CALL,
                    format!("only a state machine has the call `{call}`"),
                    "wait for `send`, `answer` or a `log` line",
                );
            } else if self.filter.follows.is_some() && MACHINE_OUTPUTS.contains(&self.operation) {
                refuse(FOLLOWS, format!("`{FOLLOWS}` does not go with `{call}`"), "remove it");
            }
            return;
        }

        if self.operation != Operation::Timer && !MACHINE_OUTPUTS.contains(&self.operation) {
            refuse(
                CALL,
                format!("a state machine has no call `{call}`"),
                "wait for `message`, `write`, `answer`, `timer` or `any`",
            );
        }
        if let Some(input) = self.filter.follows.as_deref().filter(|input| !MACHINE_INPUTS.contains(input)) {
            let help = format!("write one of {}", crate::model::file::list(MACHINE_INPUTS.into_iter()));
            refuse(FOLLOWS, format!("a state machine has no input `{input}`"), &help);
        }
    }
}
