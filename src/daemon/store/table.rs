//! Tables whose rows carry a checksum ([`Seals`]), and how they are read and written.

use std::fmt::Write as _;

use super::columns::{Done, Failure};
use super::seals::Seals;
use super::sql::{Lookup, Rows, Sql, Statement, Value};

/// Most rows in one statement: databases limit the number of parameters.
pub(super) const LIST_MAX: usize = 1_024;

/// A table. Its rows have one more column: `seal`, the checksum over all of these.
#[derive(Debug)]
pub(super) struct Table {
    pub(super) name: &'static str,
    /// The columns that identify a row come first.
    pub(super) columns: &'static [&'static str],
    /// How many those are.
    pub(super) keys: usize,
}

impl Table {
    /// All columns and the checksum.
    fn list(&self) -> String {
        format!("{}, seal", self.columns.join(", "))
    }

    /// The same for a SELECT. In the tables of release 0.1.0, the columns that came later read as 0.
    fn selected(&self, seals: &Seals) -> String {
        const LATER: [&str; 5] = ["seal", "at_ms", "lines", "line_ms", "repeats"];
        if !seals.is_first_release() {
            return self.list();
        }

        let columns = self.columns.iter().copied().chain(["seal"]);
        let columns =
            columns.map(|column| if LATER.contains(&column) { "CAST(0 AS BIGINT)" } else { column });
        columns.collect::<Vec<_>>().join(", ")
    }

    /// A row, unless it is not what was written.
    pub(super) fn sound(&self, (row, is_true): (Vec<Value>, bool)) -> Done<Vec<Value>> {
        if is_true { Ok(row) } else { Err(Failure::Untrue(self.name_of(&row))) }
    }

    /// Which row this is, in words.
    pub(super) fn name_of(&self, row: &[Value]) -> String {
        let mut text = format!("the row of {}", self.name);
        for (place, (column, value)) in self.columns.iter().zip(row).take(self.keys).enumerate() {
            let before = if place == 0 { " with" } else { "," };
            let column = column.trim_matches('"');
            // Writing to a String cannot fail.
            let _ = match value {
                Value::Text(text_of) => write!(text, "{before} {column} {text_of}"),
                Value::Int(number) => write!(text, "{before} {column} {number}"),
                Value::NoText | Value::Nothing => write!(text, "{before} no {column}"),
            };
        }
        text
    }
}

/// The tables as one transaction sees them.
pub(super) struct Db<'a, S> {
    pub(super) sql: &'a mut S,
    pub(super) seals: &'a Seals,
}

/// The rows of statements that were sent together, in their order.
pub(super) struct Replies(std::vec::IntoIter<Rows>);

impl Replies {
    /// The rows of the next statement.
    pub(super) fn rows(&mut self) -> Rows {
        self.0.next().expect("each statement has a reply")
    }
}

impl<S: Sql> Db<'_, S> {
    /// The statement of [`Db::find_each`]. Pass its rows to [`Db::checked`].
    pub(super) fn selection(&self, table: &Table, which: &str, values: Vec<Value>) -> Statement {
        let from = format!("FROM {} {which}", table.name);
        Statement::Select { columns: table.selected(self.seals), from, values }
    }

    /// A lookup of whole rows. Pass them to [`Db::checked`].
    pub(super) fn lookup(&self, table: &Table, condition: &'static str, keys: Rows) -> Lookup {
        Lookup { columns: table.selected(self.seals), table: table.name, condition, keys, locks: false }
    }

    /// Runs statements in order, in as few round trips as the connection needs.
    pub(super) async fn fetch_each(&mut self, statements: Vec<Statement>) -> Done<Replies> {
        // A lookup takes no statement if it has no keys, and several if it has many.
        let mut parts = Vec::new();
        let mut part_counts = Vec::new();
        for statement in statements {
            let before = parts.len();
            if let Statement::Lookup(mut lookup) = statement {
                let mut keys = std::mem::take(&mut lookup.keys).into_iter().peekable();
                while keys.peek().is_some() {
                    let keys = keys.by_ref().take(LIST_MAX).collect();
                    parts.push(Statement::Lookup(Lookup { keys, ..lookup.clone() }));
                }
            } else {
                parts.push(statement);
            }
            part_counts.push(parts.len() - before);
        }

        let mut found = self.sql.fetch_each(parts).await?.into_iter();
        let replies = part_counts.into_iter().map(|count| found.by_ref().take(count).flatten().collect());
        Ok(Replies(replies.collect::<Vec<_>>().into_iter()))
    }

    /// The rows that a [`Lookup`] with this condition finds, each with whether it is what was written.
    pub(super) async fn look_up(
        &mut self,
        table: &Table,
        condition: &'static str,
        keys: Rows,
    ) -> Done<Vec<(Vec<Value>, bool)>> {
        let lookup = Statement::Lookup(self.lookup(table, condition, keys));
        let rows = self.fetch_each(vec![lookup]).await?.rows();
        Ok(self.checked(table, rows))
    }

    /// The rows that a statement returns, whatever they are.
    pub(super) async fn fetch(&mut self, statement: &str, values: Vec<Value>) -> Done<Rows> {
        Ok(self.sql.fetch(statement.to_owned(), values).await?)
    }

    pub(super) async fn execute(&mut self, statement: &str, values: Vec<Value>) -> Done<()> {
        Ok(self.sql.execute(statement.to_owned(), values).await?)
    }

    /// The rows of a table that `which` selects: a WHERE, and what may come after it.
    ///
    /// # Errors
    /// Also the first row that is not what was written.
    pub(super) async fn find(&mut self, table: &Table, which: &str, values: Vec<Value>) -> Done<Rows> {
        let rows = self.find_each(table, which, values).await?;
        rows.into_iter().map(|row| table.sound(row)).collect()
    }

    /// The same, each with whether it is what was written.
    pub(super) async fn find_each(
        &mut self,
        table: &Table,
        which: &str,
        values: Vec<Value>,
    ) -> Done<Vec<(Vec<Value>, bool)>> {
        let rows = self
            .sql
            .select(&table.selected(self.seals), &format!("FROM {} {which}", table.name), values)
            .await?;
        Ok(self.checked(table, rows))
    }

    /// The rows of a table that have these values in these columns, each with whether it is what was written. `rest` may order and
    /// lock them.
    pub(super) async fn find_among(
        &mut self,
        table: &Table,
        columns: &str,
        among: Rows,
        rest: &str,
    ) -> Done<Vec<(Vec<Value>, bool)>> {
        let rows = self.select_among(&table.selected(self.seals), table.name, columns, among, rest).await?;
        Ok(self.checked(table, rows))
    }

    /// Selects something of the rows of a table that have these values in these columns.
    pub(super) async fn select_among(
        &mut self,
        selected: &str,
        table: &str,
        columns: &str,
        among: Rows,
        rest: &str,
    ) -> Done<Rows> {
        let from = format!("FROM {table} WHERE ({columns}) IN");
        let (mut among, mut found) = (among.into_iter().peekable(), Vec::new());
        while among.peek().is_some() {
            let next = among.by_ref().take(LIST_MAX).collect();
            found.extend(self.sql.select_among(selected, &from, next, rest).await?);
        }
        Ok(found)
    }

    /// Each row without its checksum, and with whether it is what was written.
    pub(super) fn checked(&self, table: &Table, rows: Rows) -> Vec<(Vec<Value>, bool)> {
        let checked = rows.into_iter().map(|mut row| {
            let seal = row.pop();
            let is_true = self.seals.accepts(table.name, &row, seal);
            (row, is_true)
        });
        checked.collect()
    }

    /// The next rows of a table after one, by their keys.
    pub(super) async fn page(
        &mut self,
        table: &Table,
        after: Option<&[Value]>,
        limit: usize,
    ) -> Done<Vec<(Vec<Value>, bool)>> {
        let keys = table.columns[..table.keys].join(", ");
        let next = match after {
            Some(_) => {
                let places: Vec<String> = (1..=table.keys).map(|place| format!("${place}")).collect();
                format!("WHERE ({keys}) > ({}) ", places.join(", "))
            }
            None => String::new(),
        };
        let which = format!("{next}ORDER BY {keys} LIMIT {limit}");
        self.find_each(table, &which, after.unwrap_or_default().to_vec()).await
    }

    /// Adds rows. One that exists is an error.
    pub(super) async fn insert(&mut self, table: &Table, rows: Rows) -> Done<()> {
        self.write(table, rows, "").await
    }

    /// Adds rows, and replaces those that exist if `condition` holds: nothing, or a WHERE.
    pub(super) async fn put(&mut self, table: &Table, rows: Rows, condition: &str) -> Done<()> {
        let others = table.columns[table.keys..].iter().chain(&["seal"]);
        let changes: Vec<String> = others.map(|column| format!("{column} = excluded.{column}")).collect();
        let keys = table.columns[..table.keys].join(", ");
        let or = format!(" ON CONFLICT ({keys}) DO UPDATE SET {} {condition}", changes.join(", "));
        self.write(table, rows, &or).await
    }

    /// Changes a row that exists.
    pub(super) async fn update(&mut self, table: &Table, mut row: Vec<Value>) -> Done<()> {
        row.push(Value::Int(self.seals.seal(table.name, &row)));
        let is = |(place, column): (usize, &&str)| format!("{column} = ${}", place + 1);
        let mut columns = table.columns.iter().chain(&["seal"]).enumerate();
        let keys: Vec<String> = columns.by_ref().take(table.keys).map(is).collect();
        let others: Vec<String> = columns.map(is).collect();
        let statement =
            format!("UPDATE {} SET {} WHERE {}", table.name, others.join(", "), keys.join(" AND "));
        Ok(self.sql.write(Statement::Write { text: statement, values: row }).await?)
    }

    async fn write(&mut self, table: &Table, rows: Rows, or: &str) -> Done<()> {
        let into = format!("INSERT INTO {} ({})", table.name, table.list());
        let mut rows = rows.into_iter().peekable();
        while rows.peek().is_some() {
            let sealed = rows.by_ref().take(LIST_MAX).map(|mut row| {
                row.push(Value::Int(self.seals.seal(table.name, &row)));
                row
            });
            let insert = Statement::Insert { into: into.clone(), rows: sealed.collect(), or: or.to_owned() };
            self.sql.write(insert).await?;
        }
        Ok(())
    }
}
