//! Connects to a PostgreSQL, and tells every way in which that fails, with its remedy.
//!
//! Messages name the server, the database and the user, never the url: it may hold a password.
//!
//! Invariant: a connection has one session of the server to itself, with [`SETTINGS`].

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;
use std::future::poll_fn;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use firedrill_runtime::{StoreError, refusal};
use sqlx::migrate::MigrateError;
use sqlx::postgres::{PgConnectOptions, PgConnection, PgPoolOptions, PgRow};
use sqlx::{AssertSqlSafe, ConnectOptions as _, Connection as _, Either, Executor as _, Row as _};
use tokio::sync::Mutex;
use tokio::time::timeout;

use super::confirm::confirmed;
use super::watch::{Backend, Watch};
use crate::database_url;
use crate::store::instance::{Instance, fingerprint};
use crate::store::of_another_version;
use crate::store::sql::{Rows, read};

/// How long to wait for a connection.
pub(super) const PATIENCE: Duration = Duration::from_secs(5);
/// How long to wait for a second one beside the first: less, so that this is told as the reason.
const SECOND_PATIENCE: Duration = Duration::from_secs(4);
/// The same while requests wait.
const SECOND_PATIENCE_LATER: Duration = Duration::from_secs(1);
/// How long a node may be idle within a transaction. One that is frozen or cut off then loses its locks, and the
/// others continue.
pub(in crate::store) const REST_MS_MAX: &str = "3000";
/// How long a transaction waits for a lock: longer than a node may be idle, shorter than its own caller waits.
const LOCK_MS_MAX: &str = "5000";

const NAME: &str = "firedrill";
const SESSION_MODE: &str = "in PgBouncer, set pool_mode = session for this database";
const NOT_SHOWN: &str = "(not shown)";

/// PostgreSQL's codes, as far as the advice differs.
pub(in crate::store) mod code {
    /// Errors that another transaction causes.
    pub(in crate::store) const CONTENTION: [&str; 4] =
        [UNIQUE_VIOLATION, SERIALIZATION_FAILURE, DEADLOCK, LOCK_TIMEOUT];
    pub(in crate::store) const UNIQUE_VIOLATION: &str = "23505";
    pub(in crate::store) const SERIALIZATION_FAILURE: &str = "40001";
    pub(in crate::store) const DEADLOCK: &str = "40P01";
    pub(in crate::store) const LOCK_TIMEOUT: &str = "55P03";
    pub(in crate::store) const STARTING: &str = "57P03";
    pub(super) const DIVISION_BY_ZERO: &str = "22012";
    pub(in crate::store) const READ_ONLY: &str = "25006";
    pub(super) const NO_STATEMENT: &str = "26000";
    /// The user does not exist, or may not connect from here.
    pub(super) const NOT_LET_IN: &str = "28000";
    pub(super) const WRONG_PASSWORD: &str = "28P01";
    pub(super) const NO_DATABASE: &str = "3D000";
    /// Also if the user may not use the one that exists.
    pub(super) const NO_SCHEMA: &str = "3F000";
    pub(in crate::store) const NO_PRIVILEGE: &str = "42501";
    pub(super) const STATEMENT_EXISTS: &str = "42P05";
    pub(super) const TABLE_EXISTS: &str = "42P07";
    pub(in crate::store) const TOO_MANY: &str = "53300";
}

/// What every session is set to: a server with any other setting is not meant for money.
const SETTINGS: [Setting; 15] = [
    // Nodes are found by this name, to which PgBouncer may have added the client's address.
    ("application_name", NAME),
    // As when it connected: a session that was reset may have the database's.
    ("client_encoding", "UTF8"),
    // Statements are written for the default meaning of literals and of `= NULL`.
    ("array_nulls", "on"),
    ("standard_conforming_strings", "on"),
    ("transform_null_equals", "off"),
    // A transaction that gives up on a lock goes on in the same session, and `storable_text` catches errors.
    ("exit_on_error", "off"),
    // A warning is the only sign that a commit has not reached the standbys.
    ("client_min_messages", "notice"),
    ("default_transaction_isolation", "read committed"),
    ("idle_in_transaction_session_timeout", REST_MS_MAX),
    ("lock_timeout", LOCK_MS_MAX),
    // The server keeps plans from when a table was new and small. So they must not read a whole table, and what seems costly
    // for that reason must not be compiled.
    ("enable_seqscan", "off"),
    ("jit", "off"),
    // The server notices within 11 s that a machine has gone. By default its sessions stay for two hours: they hold the lock on
    // its rows, count towards `max_connections`, and keep a restore, `--seal` and `--repair` out.
    ("tcp_keepalives_idle", "5"),
    ("tcp_keepalives_interval", "2"),
    ("tcp_keepalives_count", "3"),
];

/// The server sends keepalives only on an idle connection. This also ends a session whose answer is not acknowledged, which
/// otherwise takes 15 minutes, or not read, which otherwise lasts for as long as the node is frozen. On Linux it replaces the count of
/// keepalives, and the first one that is due after it ends an idle session. PostgreSQL 11 does not have the setting.
const SET_USER_TIMEOUT: &str = "SELECT set_config('tcp_user_timeout', '10000', false) \
                                WHERE current_setting('tcp_user_timeout', true) IS NOT NULL;";

/// Keeps bound values, which are those of payments, out of the errors in the server's log. PostgreSQL 12 never logs them there.
const HIDE_PARAMETERS: &str = "SELECT set_config('log_parameter_max_length_on_error', '0', false) \
                               WHERE current_setting('log_parameter_max_length_on_error', true) IS NOT NULL;";

/// Makes commits wait at least for the disks of the primary and its synchronous standbys. Only `remote_apply` waits for more.
/// Each transaction repeats this, because a session's own value would hide a change of the server's. It has to follow
/// [`RESET_SYNCHRONOUS_COMMIT`].
const SET_SYNCHRONOUS_COMMIT: &str = "set_config('synchronous_commit', \
                                      CASE current_setting('synchronous_commit') WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END, false)";
const RESET_SYNCHRONOUS_COMMIT: &str = "RESET synchronous_commit;";
const HAS_STANDBYS: &str = "current_setting('synchronous_standby_names') <> ''";

/// Gives a session a mark that no other has had, and reads it.
const SET_MARK: &str =
    "SELECT set_config('firedrill.session', pg_backend_pid() || ' ' || clock_timestamp(), false)";
const MARK: &str = "SELECT current_setting('firedrill.session', true)";
/// Tells the database from those on other servers and beside it. A physical copy differs in nothing but the server's start.
pub(super) const DATABASE: &str = "SELECT to_char(pg_postmaster_start_time() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US ') || oid \
                        FROM pg_database WHERE datname = current_database()";
/// Changes when the tables are restored in place, which ends no session.
const TABLES: &str = "COALESCE(to_regclass('_sqlx_migrations')::OID::BIGINT, 0)";

/// A name, and a value without quotes.
type Setting = (&'static str, &'static str);

/// Where and how to connect.
#[derive(Clone)]
pub(super) struct Options {
    sqlx: PgConnectOptions,
    /// The statements that prepare a session. They are no startup parameters: PgBouncer refuses those, or drops them without a word.
    set: String,
    /// No part of the url may be shown.
    is_ambiguous: bool,
    /// Locked while it is found out, so that only one connection takes a second one for that.
    sessions: Arc<Mutex<Sessions>>,
    pub(super) watch: Watch,
}

impl Options {
    /// With these settings, too.
    fn options(mut self, settings: impl IntoIterator<Item = Setting>) -> Self {
        self.set.extend(settings.into_iter().map(|(name, value)| format!("SET {name} = '{value}';")));
        self
    }

    /// Makes an open session and all later ones use only this schema, whose name is quoted.
    pub(super) async fn pin_schema(
        &mut self,
        session: &mut Session,
        schema: &str,
    ) -> Result<(), sqlx::Error> {
        let statement = format!("SET search_path TO {schema};");
        self.set.push_str(&statement);
        session.connection.execute(AssertSqlSafe(statement)).await.map(drop)
    }

    /// Refuses a new connection whose session is somebody else's, too.
    async fn check_sessions(&self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        let mut sessions = self.sessions.lock().await;
        let found = match *sessions {
            Sessions::Own => None,
            Sessions::Unknown => look_for_pooler(connection, &self.sqlx, SECOND_PATIENCE).await?,
            // The node's own connections may fill a pooler.
            Sessions::InDoubt => look_for_pooler(connection, &self.sqlx, SECOND_PATIENCE_LATER)
                .await?
                .filter(|found| matches!(found, Pooler::Shares)),
        };
        if let Some(why) = found {
            return Err(why.into());
        }
        *sessions = Sessions::Own;
        Ok(())
    }

    /// A connection was lost, so the next one looks for a pooler again.
    pub(super) async fn doubt_sessions(&self) {
        *self.sessions.lock().await = Sessions::InDoubt;
    }
}

impl fmt::Debug for Options {
    /// sqlx would show the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options").finish_non_exhaustive()
    }
}

/// Reads the url.
pub(super) fn options(url: &str) -> Result<Options, StoreError> {
    // PgBouncer refuses `extra_float_digits`, and no column holds a float.
    let sqlx = database_url::parse(url)?.application_name(NAME).extra_float_digits(None);
    // The node reports a slow store itself.
    let sqlx = sqlx.disable_statement_logging();
    let is_ambiguous = database_url::is_ambiguous(url);
    let set = format!(
        "{SET_USER_TIMEOUT}{HIDE_PARAMETERS}{RESET_SYNCHRONOUS_COMMIT} SELECT {SET_SYNCHRONOUS_COMMIT};"
    );
    let sessions = Arc::new(Mutex::new(Sessions::Unknown));
    let watch = Watch::new(&sqlx);
    Ok(Options { sqlx, set, is_ambiguous, sessions, watch }.options(SETTINGS))
}

/// A connection, and the mark that it left in its session.
///
/// sqlx gives prepared statements the same names on every connection. In the session of another one, a name would stand for other
/// SQL, and a pooler that is switched to transaction mode hands sessions around without ending any connection.
#[derive(Debug)]
pub(in crate::store) struct Session {
    pub(super) connection: PgConnection,
    mark: Option<String>,
    /// The answer to [`DATABASE`].
    pub(super) database: String,
    /// The value of [`TABLES`] when its latest transaction began.
    tables: i64,
    /// The id of its process on the server when its latest transaction began.
    pub(super) process: i64,
    /// Whether commits waited for synchronous standbys when its latest transaction began.
    pub(super) has_standbys: bool,
    /// The names of the queries that it has prepared for the beginning of a transaction.
    prepared: BTreeSet<String>,
    /// The result of the statement with which its latest transaction began.
    pub(super) first_rows: Option<Result<Rows, sqlx::Error>>,
}

impl Session {
    /// Connects once.
    pub(super) async fn connect(options: &Options) -> Result<Self, sqlx::Error> {
        Self::prepare(PgConnection::connect_with(&options.sqlx).await?, options).await
    }

    /// Connects, and waits for a server that is just starting, as a pool of sqlx does.
    pub(super) async fn await_server(options: &Options) -> Result<Self, sqlx::Error> {
        let pool = PgPoolOptions::new().acquire_timeout(PATIENCE).connect_lazy_with(options.sqlx.clone());
        let connection = pool.acquire().await?.detach();

        let prepared = timeout(PATIENCE + SECOND_PATIENCE, Self::prepare(connection, options)).await;
        prepared.map_err(|_| sqlx::Error::PoolTimedOut)?
    }

    async fn prepare(mut connection: PgConnection, options: &Options) -> Result<Self, sqlx::Error> {
        options.check_sessions(&mut connection).await?;
        // In transaction mode, a pooler does not reset the session of a client that has gone.
        if last_text(&mut connection, MARK.to_owned()).await?.is_some_and(|mark| !mark.is_empty()) {
            connection.execute("DISCARD ALL").await?;
        }

        // The checks at both ends of every transaction are planned once. An error in the second skips the COMMIT behind it.
        let checks = format!(
            "PREPARE firedrill_begin AS {MARK}, {TABLES}, pg_backend_pid()::BIGINT, {HAS_STANDBYS}, {SET_SYNCHRONOUS_COMMIT}; \
             PREPARE firedrill_commit (BIGINT) AS SELECT 1 / ({TABLES} = $1)::INT;"
        );
        let mark = last_text(&mut connection, format!("{}{checks}{SET_MARK}", options.set)).await?;
        let database = last_text(&mut connection, DATABASE.to_owned()).await?.unwrap_or_default();
        let process = server_process(&mut connection).await?;
        options.watch.follow(Backend { process, database: database.clone() });

        Ok(Self {
            connection,
            mark,
            database,
            tables: 0,
            process: 0,
            has_standbys: false,
            prepared: BTreeSet::new(),
            first_rows: None,
        })
    }

    /// Begins a transaction with this statement, unless that is in another session than its own. After a failure it must not be used.
    pub(super) async fn begin(&mut self, begin: &str) -> Result<(), sqlx::Error> {
        self.begin_reading(begin, None).await
    }

    /// Like [`Session::begin`], and then runs `first`, a query without parameters. Its failure is one of the transaction, not of
    /// the session.
    pub(super) async fn begin_reading(
        &mut self,
        begin: &str,
        first: Option<&str>,
    ) -> Result<(), sqlx::Error> {
        let mut commands = format!("{begin}; {RESET_SYNCHRONOUS_COMMIT} EXECUTE firedrill_begin;");
        let own_commands = commands.matches(';').count();
        self.first_rows = None;

        // Nothing is prepared before the mark is checked, since it would stay behind in a shared session.
        let first = first.map(|query| (format!("firedrill_{:016x}", fingerprint(["query", query])), query));
        if let Some((name, _)) = &first
            && self.prepared.contains(name)
        {
            commands.extend(["EXECUTE ", name]);
        }

        let mut results = Vec::new();
        let ended = run_commands(&mut self.connection, commands, &mut results).await;
        let Some(row) = results.get(own_commands - 1).and_then(|rows| rows.first()) else {
            let why = ended.err().unwrap_or(sqlx::Error::RowNotFound);
            return Err(if has_code(&why, &[code::NO_STATEMENT]) { Pooler::Shares.into() } else { why });
        };
        if row.try_get::<Option<String>, _>(0)? != self.mark {
            return Err(Pooler::Shares.into());
        }

        self.tables = row.try_get(1)?;
        self.process = row.try_get(2)?;
        self.has_standbys = row.try_get(3)?;

        self.first_rows = match first {
            None => return ended,
            Some((name, _)) if self.prepared.contains(&name) => {
                Some(ended.and_then(|()| read(results.get(own_commands).ok_or(sqlx::Error::RowNotFound)?)))
            }
            Some((name, query)) => {
                ended?;
                Some(self.prepare_and_run(name, query).await)
            }
        };
        Ok(())
    }

    async fn prepare_and_run(&mut self, name: String, query: &str) -> Result<Rows, sqlx::Error> {
        let execute = format!("EXECUTE {name}");
        self.connection.execute(AssertSqlSafe(format!("PREPARE {name} AS {query}"))).await?;

        // A prepared statement outlasts the rollback of its transaction.
        self.prepared.insert(name);
        read(&self.connection.fetch_all(AssertSqlSafe(execute)).await?)
    }

    /// What its latest transaction began on.
    pub(super) fn instance(&self) -> Instance {
        Instance(fingerprint([&self.database, &self.tables.to_string()]))
    }

    /// Commits, unless the transaction has waited for the locks of a restore, and then gone on with the restored tables.
    pub(super) async fn commit(&mut self) -> Result<(), sqlx::Error> {
        let statements = format!("EXECUTE firedrill_commit ({}); COMMIT", self.tables);

        match confirmed(self.connection.execute(AssertSqlSafe(statements))).await {
            Err(sqlx::Error::Database(why)) if why.code().as_deref() == Some(code::DIVISION_BY_ZERO) => {
                Err(sqlx::Error::Protocol("the tables were restored during the transaction".to_owned()))
            }
            done => done.map(drop),
        }
    }
}

/// Runs a simple query, and appends the rows of each command that has succeeded to `results`.
async fn run_commands(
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

/// What the last of these statements returns. None of them is prepared.
pub(super) async fn last_text(
    connection: &mut PgConnection,
    statements: String,
) -> Result<Option<String>, sqlx::Error> {
    connection.fetch_all(AssertSqlSafe(statements)).await?.last().map_or(Ok(None), |row| row.try_get(0))
}

/// Without a prepared statement, which would stay behind in a shared session.
async fn server_process(connection: &mut PgConnection) -> Result<i32, sqlx::Error> {
    connection.fetch_one("SELECT pg_backend_pid()").await?.try_get(0)
}

/// Whether the server has reported one of these errors.
pub(in crate::store) fn has_code(why: &sqlx::Error, codes: &[&str]) -> bool {
    why.as_database_error().and_then(|why| why.code()).is_some_and(|code| codes.contains(&&*code))
}

/// What is known of whether each connection has a session to itself.
#[derive(Clone, Copy, PartialEq)]
enum Sessions {
    Unknown,
    Own,
    /// It had, but a connection has failed since: a pooler may have been restarted in another mode.
    InDoubt,
}

/// What is wrong with a pooler between the node and the server, and what to do.
#[derive(Debug, thiserror::Error)]
enum Pooler {
    #[error(
        "a pooler shares the server's sessions among its clients, so the node would lose the settings and locks that protect \
         its data; {SESSION_MODE}"
    )]
    Shares,
    #[error(
        "it serves one connection, but a second one waits; in PgBouncer, raise pool_size to 9 for each node, or to its store.max_connections"
    )]
    Full,
}

impl From<Pooler> for sqlx::Error {
    fn from(why: Pooler) -> Self {
        Self::Configuration(Box::new(why))
    }
}

/// Whether a pooler hands out the server's sessions by the transaction or by the statement.
///
/// No statement tells the mode, so two connections ask by turns which server process they have. An idle pooler gives both the
/// same one; a busy one, or one that goes round, gives another one to a connection that asks twice in a row.
async fn look_for_pooler(
    first: &mut PgConnection,
    options: &PgConnectOptions,
    patience: Duration,
) -> Result<Option<Pooler>, sqlx::Error> {
    const ROUNDS: usize = 4;
    let ours = server_process(first).await?;
    let second = async {
        let mut second = PgConnection::connect_with(options).await?;
        Ok::<_, sqlx::Error>((server_process(&mut second).await?, second))
    };
    let (theirs, mut second) = match timeout(patience, second).await {
        Err(_) => return Ok(Some(Pooler::Full)),
        // The server itself counts our connections.
        Ok(Err(sqlx::Error::Database(why))) if why.code().is_some_and(|code| code == code::TOO_MANY) => {
            return Ok(None);
        }
        Ok(second) => second?,
    };
    for _ in 0..ROUNDS {
        let again =
            [server_process(first).await?, server_process(first).await?, server_process(&mut second).await?];
        if ours == theirs || again != [ours, ours, theirs] {
            return Ok(Some(Pooler::Shares));
        }
    }
    second.close().await.map(|()| None)
}

/// What messages refer to.
pub(super) struct Server<'a> {
    pub(super) options: &'a Options,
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
        let Options { sqlx, is_ambiguous, .. } = self.options;
        let place = match sqlx.get_socket() {
            _ if *is_ambiguous => NOT_SHOWN.to_owned(),
            Some(folder) => format!("{}:{}", folder.display(), sqlx.get_port()),
            None => format!("{}:{}", sqlx.get_host(), sqlx.get_port()),
        };
        StoreError(format!("cannot use the PostgreSQL of [store] url, at {place}: {why}; {what_to_do}"))
    }

    /// Why, and what to do.
    pub(super) fn told(&self, why: &sqlx::Error) -> (String, Cow<'static, str>) {
        const LOOK: &str = "check that it is running, and check the host and port";
        #[expect(clippy::wildcard_enum_match_arm, reason = "the variants are sqlx's and open-ended")]
        let (why, what_to_do) = match why {
            // Both quote names from the url.
            sqlx::Error::Tls(_) if self.options.is_ambiguous => ("TLS fails".to_owned(), LOOK.into()),
            sqlx::Error::Database(said) if self.options.is_ambiguous => (
                format!("it refuses with code {}", said.code().unwrap_or_default()),
                "its log says more".into(),
            ),
            sqlx::Error::Configuration(why) => match why.to_string().split_once("; ") {
                Some((told, what_to_do)) if why.is::<Pooler>() => (told.to_owned(), what_to_do.to_owned().into()),
                _ => (why.to_string(), "correct sslcert and sslkey; the key has to be unencrypted".into()),
            },
            sqlx::Error::Io(why) if matches!(why.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => (
                format!("a file cannot be used: {}", refusal::using(why)),
                "check sslrootcert, sslcert and sslkey, or the folder of the socket and that the server is running".into(),
            ),
            // rustls reports through the socket.
            sqlx::Error::Io(why) if why.to_string().starts_with("invalid peer certificate") => (
                if self.options.is_ambiguous { "TLS fails".to_owned() } else { why.to_string() },
                "set sslrootcert in the url to the file of the authority that signed the server's certificate, and use a host \
                 that the certificate names"
                    .into(),
            ),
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
        };
        if self.options.is_ambiguous {
            return (why, format!("{what_to_do}. The url {}", database_url::AMBIGUOUS).into());
        }
        (why, what_to_do)
    }

    /// Refusals by the server itself, or by a pooler.
    fn refused(&self, code: &str, said: &str) -> (String, Cow<'static, str>) {
        let (user, database) = (self.options.sqlx.get_username(), self.database());
        match code {
            code::WRONG_PASSWORD => (
                format!("it refuses the password of user {user}"),
                "correct the password in the url, or in a .pgpass that only its owner can read".into(),
            ),
            code::NOT_LET_IN => (
                format!("it does not admit user {user} ({said})"),
                "check the user, and the server's pg_hba.conf".into(),
            ),
            code::NO_DATABASE => {
                (format!("it has no database {database}"), "correct the name in the url, or restore the database; create it only for a first start".into())
            }
            code::NO_PRIVILEGE | code::NO_SCHEMA => self.not_allowed(said),
            code::TABLE_EXISTS => (
                format!("the database {database} belongs to another program ({said})"),
                "name a database that only firedrill uses".into(),
            ),
            code::TOO_MANY => (
                format!("it has no free connection ({said})"),
                "raise its max_connections: a node uses up to 9, unless you set store.max_connections".into(),
            ),
            code::READ_ONLY => (format!("it only reads ({said})"), "name the primary in the url, not a standby".into()),
            code::STATEMENT_EXISTS | code::NO_STATEMENT => (
                format!("its session was also used by another client ({said})"),
                format!("{SESSION_MODE}, and leave server_reset_query = DISCARD ALL").into(),
            ),
            _ if said.starts_with("unsupported startup parameter") => (
                format!("a pooler does not pass the parameter options on ({said})"),
                "remove it from the url and from PGOPTIONS, and give the user these settings with ALTER ROLE … SET".into(),
            ),
            _ => (format!("it says: {said}"), "its log may say more".into()),
        }
    }

    /// All grants at once, so that the next start does not fail for another one.
    fn not_allowed(&self, said: &str) -> (String, Cow<'static, str>) {
        const OF_ANOTHER: [&str; 4] = [
            "must be owner of",
            "permission denied for table",
            "permission denied for function",
            "permission denied for schema",
        ];
        let (user, database) = (self.options.sqlx.get_username(), self.database());
        let (role, named) = (identifier(user), identifier(database));
        if OF_ANOTHER.iter().any(|words| said.starts_with(words)) && !said.ends_with("schema public") {
            return (
                format!("the tables in the database {database} belong to another user than {user} ({said})"),
                format!(
                    "name their owner in the url, or let {user} act as that owner: GRANT OWNER TO {role}"
                )
                .into(),
            );
        }
        (
            format!("user {user} may not create tables in the database {database} ({said})"),
            format!(
                "run this in that database, as its owner: GRANT CONNECT, CREATE ON DATABASE {named} TO {role}; GRANT CREATE, \
                 USAGE ON SCHEMA public TO {role}"
            )
            .into(),
        )
    }

    /// If no database is named, PostgreSQL uses the name of the user.
    pub(super) fn database(&self) -> &str {
        let Options { sqlx, is_ambiguous, .. } = self.options;
        if *is_ambiguous { NOT_SHOWN } else { sqlx.get_database().unwrap_or_else(|| sqlx.get_username()) }
    }
}

/// A name as SQL writes it. Always in quotes: it may be a keyword, such as `user`.
fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

fn seconds(span: Duration) -> String {
    format!("{} s", span.as_secs())
}
