//! Sends several statements to PostgreSQL in one message.
//!
//! sqlx waits for the reply to each statement with bound parameters. So a batch is a simple query that consists of `EXECUTE`s of
//! prepared statements, with their values as literals. The server takes a new snapshot for each, and skips the rest after an error.
//!
//! Invariant: the name of a prepared statement is a hash of its text, so it never stands for other SQL in another session.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::future::poll_fn;

use sqlx::postgres::{PgConnection, PgRow};
use sqlx::{AssertSqlSafe, Either, Executor as _};

use crate::store::instance::fingerprint;
use crate::store::sql::postgres::{Parameter, parameterised};
use crate::store::sql::{Rows, Statement, Value, read};

/// The statements that `PREPARE` takes. Others have no parameters, and are sent as they are.
const PREPARABLE: [&str; 5] = ["SELECT", "INSERT", "UPDATE", "DELETE", "WITH"];

/// The statements that a session has prepared for batches: their names, by their parameter types and text.
#[derive(Debug, Default)]
pub(super) struct Prepared(BTreeMap<String, String>);

/// One command of a simple query.
enum Command {
    Prepare { definition: String, name: String },
    Run,
}

/// The text of a simple query, and what its commands are.
#[derive(Default)]
struct Script {
    text: String,
    commands: Vec<Command>,
}

impl Prepared {
    /// See [`Batching::run_batch`](crate::store::sql::Batching::run_batch).
    pub(super) async fn run(
        &mut self,
        connection: &mut PgConnection,
        statements: Vec<Statement>,
        replies: &mut Vec<Rows>,
    ) -> Result<(), sqlx::Error> {
        let mut script = Script::default();
        for statement in statements {
            script.add(self, statement)?;
        }

        let mut results = Vec::new();
        let ended = run_commands(connection, script.text, &mut results).await;

        // A prepared statement outlasts the rollback of its transaction.
        let mut found = Vec::new();
        for (command, rows) in script.commands.into_iter().zip(results) {
            match command {
                Command::Prepare { definition, name } => drop(self.0.insert(definition, name)),
                Command::Run => found.push(rows),
            }
        }
        for rows in found {
            replies.push(read(&rows)?);
        }
        ended
    }

    /// The command that runs a statement, if the session has prepared it.
    pub(super) fn command_for(&self, statement: Statement) -> Option<String> {
        let mut script = Script::default();
        script.add(self, statement).ok()?;
        matches!(script.commands[..], [Command::Run]).then_some(script.text)
    }
}

impl Script {
    fn add(&mut self, prepared: &Prepared, statement: Statement) -> Result<(), sqlx::Error> {
        let (text, parameters) = parameterised(statement);
        assert!(!text.contains(';'), "replies are matched by their number: {text}");

        if !PREPARABLE.iter().any(|verb| text.starts_with(verb)) {
            assert!(parameters.is_empty(), "only a prepared statement has parameters: {text}");
            self.text.push_str(&text);
            self.end(Command::Run);
            return Ok(());
        }

        let types: Vec<&str> = parameters.iter().map(Parameter::type_name).collect();
        let definition =
            if types.is_empty() { format!("AS {text}") } else { format!("({}) AS {text}", types.join(", ")) };
        let name = match prepared.0.get(&definition) {
            Some(name) => name,
            None => &self.prepare(definition),
        };

        // Writing to a String cannot fail.
        let _ = write!(self.text, "EXECUTE {name}");
        for (index, parameter) in parameters.iter().enumerate() {
            self.text.push(if index == 0 { '(' } else { ',' });
            write_literal(&mut self.text, parameter)?;
        }
        if !parameters.is_empty() {
            self.text.push(')');
        }
        self.end(Command::Run);
        Ok(())
    }

    /// Prepares a statement, unless an earlier command does. Returns its name.
    fn prepare(&mut self, definition: String) -> String {
        let name = format!("firedrill_{:016x}", fingerprint(["statement", &definition]));
        let prepares_it =
            |command: &Command| matches!(command, Command::Prepare { name: other, .. } if *other == name);

        if !self.commands.iter().any(prepares_it) {
            let _ = write!(self.text, "PREPARE {name} {definition}");
            self.end(Command::Prepare { definition, name: name.clone() });
        }
        name
    }

    fn end(&mut self, command: Command) {
        self.text.push(';');
        self.commands.push(command);
    }
}

/// Runs a simple query, and appends the rows of each command that has succeeded to `results`.
pub(super) async fn run_commands(
    connection: &mut PgConnection,
    commands: String,
    results: &mut Vec<Vec<PgRow>>,
) -> Result<(), sqlx::Error> {
    let mut messages = connection.fetch_many(AssertSqlSafe(commands));
    let mut rows = Vec::new();

    while let Some(message) = poll_fn(|context| messages.as_mut().poll_next(context)).await {
        match message? {
            Either::Left(_completed) => results.push(std::mem::take(&mut rows)),
            Either::Right(row) => rows.push(row),
        }
    }
    Ok(())
}

/// Every value is a quoted string, which the server converts to the type of its parameter.
fn write_literal(out: &mut String, parameter: &Parameter) -> Result<(), sqlx::Error> {
    match parameter {
        Parameter::One(Value::Text(text)) => write_string(out, text),
        Parameter::One(Value::Int(number)) => write_string(out, &number.to_string()),
        Parameter::One(Value::NoText | Value::Nothing) => {
            out.push_str("NULL");
            Ok(())
        }
        Parameter::Array(values) => {
            let element = |value: &Value| match value {
                Value::Text(text) => format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"")),
                Value::Int(number) => number.to_string(),
                Value::NoText | Value::Nothing => "NULL".to_owned(),
            };
            let elements: Vec<String> = values.iter().map(element).collect();
            write_string(out, &format!("{{{}}}", elements.join(",")))
        }
    }
}

/// An escape string means the same under any `standard_conforming_strings` and `backslash_quote`. The session's encoding is UTF-8,
/// in which no other character contains the byte of a quote or a backslash.
fn write_string(out: &mut String, text: &str) -> Result<(), sqlx::Error> {
    if text.contains('\0') {
        return Err(sqlx::Error::Encode("PostgreSQL cannot store a text with a zero byte".into()));
    }

    out.push_str("E'");
    for character in text.chars() {
        if matches!(character, '\'' | '\\') {
            out.push(character);
        }
        out.push(character);
    }
    out.push('\'');
    Ok(())
}
