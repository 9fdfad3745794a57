//! Connects to a PostgreSQL, and tells every way in which that fails, with its remedy.
//!
//! Messages name the server, the database and the user, never the url: it may hold a password.

use std::borrow::Cow;
use std::time::Duration;

use firedrill_runtime::{StoreError, refusal};
use sqlx::Connection as _;
use sqlx::migrate::MigrateError;
use sqlx::postgres::{PgConnectOptions, PgConnection, PgPool, PgPoolOptions};

use crate::store::of_another_version;

/// Most connections of one node.
const CONNECTIONS_MAX: u32 = 8;
/// How long to wait for one.
pub(super) const PATIENCE: Duration = Duration::from_secs(5);
/// How long a node may be idle within a transaction. One that is frozen or cut off then loses its locks, and the
/// others continue.
pub(in crate::store) const REST_MS_MAX: &str = "3000";
/// How long a transaction waits for a lock: longer than a node may be idle, shorter than its own caller waits.
const LOCK_MS_MAX: &str = "5000";

/// PostgreSQL's codes, as far as the advice differs.
mod code {
    /// The user does not exist, or may not connect from here.
    pub(super) const NOT_LET_IN: &str = "28000";
    pub(super) const WRONG_PASSWORD: &str = "28P01";
    pub(super) const NO_DATABASE: &str = "3D000";
    pub(super) const NO_PRIVILEGE: &str = "42501";
    pub(super) const TABLE_EXISTS: &str = "42P07";
    pub(super) const TOO_MANY: &str = "53300";
}

/// Where and how to connect.
pub(super) type Options = PgConnectOptions;

/// How to connect: a server with any other setting is not meant for money.
pub(super) fn options(url: &str) -> Result<PgConnectOptions, StoreError> {
    let options: PgConnectOptions = url.parse().map_err(|_| {
        StoreError(
            "[store] url cannot be read (its value is not shown): the form is \
             postgres://USER:PASSWORD@HOST:PORT/DATABASE, optionally followed by ? and parameters of PostgreSQL, \
             such as sslmode=disable"
                .to_owned(),
        )
    })?;
    Ok(options.application_name("firedrill").options([
        ("synchronous_commit", "on"),
        ("default_transaction_isolation", "read committed"),
        ("idle_in_transaction_session_timeout", REST_MS_MAX),
        ("lock_timeout", LOCK_MS_MAX),
        // The server keeps plans from when a table was new and small. So they must not read a whole table, and what seems costly
        // for that reason must not be compiled.
        ("enable_seqscan", "off"),
        ("jit", "off"),
    ]))
}

/// One connection.
pub(super) async fn connect(options: &Options) -> Result<PgConnection, sqlx::Error> {
    PgConnection::connect_with(options).await
}

/// The connections of the ledger.
pub(super) async fn pool(options: &PgConnectOptions) -> Result<PgPool, StoreError> {
    let pool = PgPoolOptions::new().max_connections(CONNECTIONS_MAX).acquire_timeout(PATIENCE);
    pool.connect_with(options.clone()).await.map_err(|why| Server { options }.problem(&why))
}

/// What messages refer to.
pub(super) struct Server<'a> {
    pub(super) options: &'a PgConnectOptions,
}

impl Server<'_> {
    pub(super) fn not_migrated(&self, why: &MigrateError) -> StoreError {
        #[expect(clippy::wildcard_enum_match_arm, reason = "the variants are sqlx's and open-ended")]
        match why {
            MigrateError::Execute(why) | MigrateError::ExecuteMigration(why, _) => self.problem(why),
            why => {
                let database = format!("the database {} of [store] url", self.database());
                of_another_version(&database, "another database", why)
            }
        }
    }

    pub(super) fn problem(&self, why: &sqlx::Error) -> StoreError {
        let (why, what_to_do) = self.told(why);
        let (host, port) = (self.options.get_host(), self.options.get_port());
        StoreError(format!("cannot use the PostgreSQL of [store] url, at {host}:{port}: {why}; {what_to_do}"))
    }

    /// Why, and what to do.
    pub(super) fn told(&self, why: &sqlx::Error) -> (String, Cow<'static, str>) {
        const LOOK: &str = "check that it is running, and check the host and port";
        #[expect(clippy::wildcard_enum_match_arm, reason = "the variants are sqlx's and open-ended")]
        match why {
            sqlx::Error::PoolTimedOut => (format!("nobody answered in {}", seconds(PATIENCE)), LOOK.into()),
            sqlx::Error::Io(why) => (refusal::connecting(why).into_owned(), LOOK.into()),
            sqlx::Error::Tls(why) => (
                format!("the url asks for TLS, but TLS is not available ({why})"),
                "correct sslmode and the certificates, or remove sslmode on a network that you trust".into(),
            ),
            sqlx::Error::Database(said) => {
                let code = said.code().unwrap_or_default();
                self.refused(&code, said.message())
            }
            why => (why.to_string(), LOOK.into()),
        }
    }

    /// Refusals by the server itself.
    fn refused(&self, code: &str, said: &str) -> (String, Cow<'static, str>) {
        let (user, database) = (self.options.get_username(), self.database());
        match code {
            code::WRONG_PASSWORD => {
                (format!("it refuses the password of user {user}"), "correct the password in the url".into())
            }
            code::NOT_LET_IN => (
                format!("it does not admit user {user} ({said})"),
                "check the user, and the server's pg_hba.conf".into(),
            ),
            code::NO_DATABASE => {
                (format!("it has no database {database}"), "create it, or correct the name in the url".into())
            }
            code::NO_PRIVILEGE => (
                format!("user {user} may not create tables in the database {database} ({said})"),
                format!("GRANT CREATE, USAGE ON SCHEMA public TO {user}, or name another user").into(),
            ),
            code::TABLE_EXISTS => (
                format!("the database {database} belongs to another program ({said})"),
                "name a database that only firedrill uses".into(),
            ),
            code::TOO_MANY => (
                format!("it has no free connection ({said})"),
                format!("raise its max_connections: a node uses up to {CONNECTIONS_MAX}").into(),
            ),
            _ => (format!("it says: {said}"), "its log may say more".into()),
        }
    }

    /// If no user is named, PostgreSQL uses the name of the operating system's user.
    pub(super) fn database(&self) -> &str {
        self.options.get_database().unwrap_or_else(|| self.options.get_username())
    }
}

fn seconds(span: Duration) -> String {
    format!("{} s", span.as_secs())
}
