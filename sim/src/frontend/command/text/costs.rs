//! The programs that took most of a run's CPU time.

use std::cmp::Reverse;

use crate::model::ordering::OrderByKey;
use crate::model::text::inert;
use crate::model::text::say::counted;
use crate::running::cost::{Cost, Costs, Program};

const ROWS_MAX: usize = 15;

/// Empty if no program ran.
pub(in crate::frontend::command) fn costs(costs: &Costs) -> String {
    if costs.is_empty() {
        return String::new();
    }

    let mut rows = Vec::from_iter(costs);
    rows.order_by_key(|(_, cost)| Reverse(cost.cpu));

    let mut text = "\n  Real CPU time of one run, with its set-up\n".to_owned();
    for (Program { host, name, is_command }, Cost { cpu, starts }) in rows.iter().take(ROWS_MAX) {
        let name = inert::line(name);
        let part = if *is_command { ", in checks and commands" } else { "" };
        let unit = if *starts == 1 { "start " } else { "starts" };
        text += &format!("  {:8.3} s {starts:5} {unit}  {name} on {host}{part}\n", cpu.as_secs_f64());
    }
    if rows.len() > ROWS_MAX {
        text += &format!("  and {}\n", counted(rows.len() - ROWS_MAX, "cheaper program"));
    }
    text
}
