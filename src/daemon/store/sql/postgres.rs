//! Statements to PostgreSQL. Lists of rows go there column by column, so that their length changes no statement.
//!
//! Invariant: values are bound parameters. The text of a statement is shown in `pg_stat_activity`, and logged with every error.

mod combined;

use sqlx::postgres::{PgArguments, PgConnection};
use sqlx::{Arguments as _, AssertSqlSafe};

use self::combined::Combined;
use super::{Batching, Lookup, Rows, Sql, Statement, Value, arguments, read};
use crate::store::postgres::confirmed;

/// An INSERT of so few rows lists their values, which the server executes faster than it takes arrays apart.
const LISTED_ROWS_MAX: usize = 2;

/// The value of one `$n`.
enum Parameter {
    One(Value),
    Array(Vec<Value>),
}

impl Parameter {
    fn is_text(&self) -> bool {
        let is_text = |value: &Value| matches!(value, Value::Text(_) | Value::NoText);
        match self {
            Self::One(value) => is_text(value),
            Self::Array(values) => values.iter().any(is_text),
        }
    }

    fn type_name(&self) -> &'static str {
        match (self, self.is_text()) {
            (Self::One(_), true) => "TEXT",
            (Self::One(_), false) => "BIGINT",
            (Self::Array(_), true) => "TEXT[]",
            (Self::Array(_), false) => "BIGINT[]",
        }
    }
}

impl Sql for PgConnection {
    const IS_SHARED: bool = true;
    const LOCK: &'static str = " FOR UPDATE";
    const NOW_MS: &'static str = "SELECT CAST(floor(extract(epoch FROM clock_timestamp()) * 1000) AS BIGINT)";
    const SNAPSHOT: &'static str = "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY";
    const RANDOM: &'static str = "SELECT CAST(random() * 9007199254740991 AS BIGINT)";
    const TABLES: &'static str =
        "SELECT CAST(tablename AS TEXT) FROM pg_tables WHERE schemaname = current_schema() ORDER BY 1";
    const WHOLE: &'static str = "SELECT CAST(CAST(bool_and(to_regclass(name) IS NOT NULL) AS INT) AS BIGINT) FROM unnest(ARRAY[\
        'sessions_pkey', 'sessions_open', 'movements_pkey', 'movements_entry', 'accounts_pkey', 'lines_pkey', 'postings_pkey', \
        'positions_pkey', 'results_pkey', 'results_session_key', 'settled_pkey', 'archived_pkey', 'sealed_pkey', 'swept_pkey', \
        'ledger_clock_pkey', 'ledger_gaps_pkey', 'ledger_settings_pkey', 'ledger_copy_pkey', 'ledger_forks_pkey', \
        'ledger_writes_pkey', 'ledger_timeline_pkey', 'ledger_late_forks_pkey', 'ledger_currencies_pkey']) AS name";
    /// `xmin` is the transaction that wrote a row. Vacuum keeps it, and nobody writes this row again.
    const IDENTITY: &'static str = "SELECT CAST(pg_database.oid AS TEXT) || ':' || CAST(_sqlx_migrations.xmin AS TEXT) \
        FROM pg_database, _sqlx_migrations WHERE datname = current_database() AND version = 1";

    async fn fetch(&mut self, statement: String, parameters: Vec<Value>) -> Result<Rows, sqlx::Error> {
        run(self, statement, arguments(parameters)?).await
    }

    async fn select_among(
        &mut self,
        columns: &str,
        from: &str,
        among: Rows,
        rest: &str,
    ) -> Result<Rows, sqlx::Error> {
        let (among, arrays) = unnested(among);
        run(self, format!("SELECT {columns} {from} ({among}) {rest}"), bound(arrays)?).await
    }

    async fn look_up(&mut self, lookup: Lookup) -> Result<Rows, sqlx::Error> {
        let (text, arrays) = parameterised(Statement::Lookup(lookup));
        run(self, text, bound(arrays)?).await
    }

    async fn lock(&mut self, tables: &str) -> Result<(), sqlx::Error> {
        self.execute(format!("LOCK TABLE {tables} IN EXCLUSIVE MODE"), Vec::new()).await
    }

    async fn commit(&mut self) -> Result<(), sqlx::Error> {
        confirmed(self.execute("COMMIT".to_owned(), Vec::new())).await
    }

    async fn insert(&mut self, into: &str, rows: Rows, or: &str) -> Result<(), sqlx::Error> {
        let insert = Statement::Insert { into: into.to_owned(), rows, or: or.to_owned() };
        Combined::of(vec![insert]).run(self).await.map(drop)
    }
}

impl Batching for PgConnection {
    type Sql = Self;

    fn sql(&mut self) -> &mut Self {
        self
    }

    async fn run_batch(
        &mut self,
        statements: Vec<Statement>,
        replies: &mut Vec<Rows>,
    ) -> Result<(), sqlx::Error> {
        let mut statements = statements.into_iter().peekable();

        while let Some(first) = statements.next() {
            let mut group = vec![first];
            while let Some(next) = statements.next_if(|next| Combined::admits(&group, next)) {
                group.push(next);
            }

            match <[Statement; 1]>::try_from(group) {
                Ok([only]) => replies.push(only.run(self).await?),
                Err(group) => replies.extend(Combined::of(group).run(self).await?),
            }
        }
        Ok(())
    }
}

async fn run(sql: &mut PgConnection, statement: String, arguments: PgArguments) -> Result<Rows, sqlx::Error> {
    read(&sqlx::query_with(AssertSqlSafe(statement), arguments).fetch_all(sql).await?)
}

/// The text of a statement, and its parameters.
fn parameterised(statement: Statement) -> (String, Vec<Parameter>) {
    let each = |values: Vec<Value>| values.into_iter().map(Parameter::One).collect();

    match statement {
        Statement::Plain { text, values } | Statement::Write { text, values } => (text, each(values)),
        Statement::Select { columns, from, values } => (format!("SELECT {columns} {from}"), each(values)),
        Statement::Lookup(lookup) => looked_up(lookup),
        Statement::Insert { into, rows, or } if rows.len() <= LISTED_ROWS_MAX => {
            let mut numbers = 1..;
            let listed = rows.iter().map(|row| {
                let places: Vec<String> = numbers.by_ref().take(row.len()).map(|n| format!("${n}")).collect();
                format!("({})", places.join(", "))
            });
            let listed = listed.collect::<Vec<_>>().join(", ");
            (format!("{into} VALUES {listed} {or}"), each(rows.into_iter().flatten().collect()))
        }
        Statement::Insert { into, rows, or } => {
            let (rows, arrays) = unnested(rows);
            (format!("{into} {rows} {or}"), arrays)
        }
    }
}

fn looked_up(Lookup { columns, table, condition, keys, locks }: Lookup) -> (String, Vec<Parameter>) {
    let arrays = by_column(keys);

    let unnested = unnest(&arrays);
    let names = (1..=arrays.len()).map(|number| format!("column{number}")).collect::<Vec<_>>().join(", ");

    // OFFSET keeps the planner from turning the loop over the keys into a join.
    let lock = if locks { PgConnection::LOCK } else { "" };
    let text = format!(
        "SELECT found.* FROM {unnested} AS wanted ({names}), \
         LATERAL (SELECT {columns} FROM {table} WHERE {condition} OFFSET 0{lock}) AS found"
    );
    (text, arrays)
}

/// A query of these rows, column by column. However many there are, PostgreSQL parses and plans it once.
fn unnested(rows: Rows) -> (String, Vec<Parameter>) {
    let arrays = by_column(rows);
    (format!("SELECT * FROM {}", unnest(&arrays)), arrays)
}

/// A call of `unnest` with these parameters.
fn unnest(arrays: &[Parameter]) -> String {
    // A subquery hides the length of an array. If the server saw that it is short, it would plan the statement anew each time.
    let hidden =
        (1..).zip(arrays).map(|(number, array)| format!("(SELECT ${number}::{})", array.type_name()));
    format!("unnest({})", hidden.collect::<Vec<_>>().join(", "))
}

fn by_column(rows: Rows) -> Vec<Parameter> {
    let width = rows.first().map_or(0, Vec::len);
    let mut columns = vec![Vec::with_capacity(rows.len()); width];
    for row in rows {
        columns.iter_mut().zip(row).for_each(|(column, value)| column.push(value));
    }
    columns.into_iter().map(Parameter::Array).collect()
}

/// Parameters, as sqlx takes them.
fn bound(parameters: Vec<Parameter>) -> Result<PgArguments, sqlx::Error> {
    let text = |value| if let Value::Text(text) = value { Some(text) } else { None };
    let number = |value| if let Value::Int(number) = value { Some(number) } else { None };

    let mut arguments = PgArguments::default();
    for parameter in parameters {
        let added = match (parameter.is_text(), parameter) {
            (true, Parameter::One(value)) => arguments.add(text(value)),
            (false, Parameter::One(value)) => arguments.add(number(value)),
            (true, Parameter::Array(values)) => {
                arguments.add(values.into_iter().map(text).collect::<Vec<_>>())
            }
            (false, Parameter::Array(values)) => {
                arguments.add(values.into_iter().map(number).collect::<Vec<_>>())
            }
        };
        added.map_err(sqlx::Error::Encode)?;
    }
    Ok(arguments)
}
