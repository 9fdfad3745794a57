//! `init --driver`: a stack, and a driver with a case for each operation of its workload.

use crate::adapters::interface::{Starter, Template};

/// An operation, its fields, and what the driver returns for it.
type Case = (&'static str, &'static str, &'static str);

const WRITE: Case = ("write", "key value", "nothing");
const READ: Case = ("read", "key", "the number, or None");

fn cases(workload: &str) -> &'static [Case] {
    match workload {
        "cas-register" => &[WRITE, READ, ("cas", "key from to", "whether the key had the value `from`")],
        "set" => &[("add", "value", "nothing"), ("read", "", "a list of all numbers")],
        "log" => &[("append", "value", "nothing"), ("read", "", "a list of all numbers, oldest first")],
        "queue" => &[("enqueue", "value", "nothing"), ("dequeue", "", "the oldest number, or None")],
        "bank" => &[
            ("transfer", "from to amount", "whether the funds sufficed"),
            ("read", "", "the balances of accounts 0 to 4, which `bootstrap` opens with 100 each"),
        ],
        "lock" => {
            &[("acquire", "key", "the fencing token, or None if busy"), ("release", "key token", "nothing")]
        }
        "list-append" => {
            &[("txn", "steps", "a list for each step whose op is read; the others append their value")]
        }
        _ => &[WRITE, READ],
    }
}

pub(super) fn starter(workload: &str, program: Option<&str>) -> Starter {
    let case = |(op, fields, returns): &Case| {
        // `from` is a keyword of Python.
        let field = |name: &str| format!(", \"{name}\": {}", if name == "from" { "from_" } else { name });
        let fields: String = fields.split_whitespace().map(field).collect();
        format!(
            "        case {{\"op\": \"{op}\"{fields}}}:\n            raise NotImplementedError  # return {returns}\n"
        )
    };
    let driver =
        include_str!("driver.txt").replace("CASES", &cases(workload).iter().map(case).collect::<String>());
    let program = toml::Value::from(program.unwrap_or("./server")).to_string();
    let stack = include_str!("stack.toml").replace("WORKLOAD", workload).replace("PROGRAM", &program);
    Starter {
        templates: vec![
            Template::new("stack.toml", "your server, which loses power", stack),
            Template::new("driver.py", "its driver, to fill in", driver),
        ],
        next: &[
            ("run DRILL", "what happens, and what your programs print"),
            ("fuzz DRILL", "random drills of it"),
        ],
        program: None,
        advice: "Call firedrill in the folder of these files. The workflow has a place for the step that installs your server.",
    }
}
