//! What is altered behind a store's back, in an SQLite file and in PostgreSQL: it is refused, named, and can be restored.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::path::Path;

use firedrill_core::id::NodeId;
use firedrill_core::issuance::window::Calendar;
use firedrill_core::issuance::writer::{Batch, Written};
use firedrill_core::netting::names::{Account, Scope, SessionId};
use firedrill_core::netting::settle::{Next, Settle};
use firedrill_core::netting::store::{Accounts, Answer, Post, Request};
use firedrill_core::rng::{Rng, Seed};
use firedrill_daemon::store::{Ledger, Sqlite};
use firedrill_runtime::Store as _;
use sqlx::{AssertSqlSafe, Connection as _};

use crate::ledger::{ask, pay, wall};
use crate::support::{Backend, Daemon, cluster_env, firedrilld, postgres, run, scratch};
use crate::years::a_year;

/// The tables of a ledger, and the columns that identify a row.
const TABLES: [(&str, &[&str]); 7] = [
    ("sessions", &["id"]),
    ("movements", &["scope", "key"]),
    ("accounts", &["account", "currency"]),
    ("lines", &["account", "currency", "number"]),
    ("postings", &["id"]),
    ("results", &["number"]),
    ("positions", &["session", "account", "currency"]),
];

/// How many bits are flipped of each store: set `FIREDRILL_TEST_FLIPS` for more.
fn flips() -> u64 {
    std::env::var("FIREDRILL_TEST_FLIPS").map_or(150, |flips| flips.parse().unwrap())
}

/// A database that a test writes to behind the ledger's back.
pub(crate) enum Backdoor {
    Sqlite(sqlx::SqliteConnection),
    Postgres(sqlx::PgConnection),
}

impl Backdoor {
    async fn sqlite(file: &Path) -> Result<Self, sqlx::Error> {
        sqlx::SqliteConnection::connect(&format!("sqlite:{}", file.display())).await.map(Self::Sqlite)
    }

    /// How many rows a statement changed; none if the database refuses it.
    pub(crate) async fn write(&mut self, statement: &str) -> u64 {
        let statement = AssertSqlSafe(statement.to_owned());
        match self {
            Self::Sqlite(to) => {
                sqlx::query(statement).execute(to).await.map_or(0, |done| done.rows_affected())
            }
            Self::Postgres(to) => {
                sqlx::query(statement).execute(to).await.map_or(0, |done| done.rows_affected())
            }
        }
    }

    /// The texts that a statement returns.
    pub(crate) async fn read(&mut self, statement: &str) -> Result<Vec<String>, sqlx::Error> {
        let statement = AssertSqlSafe(statement.to_owned());
        match self {
            Self::Sqlite(from) => sqlx::query_scalar(statement).fetch_all(from).await,
            Self::Postgres(from) => sqlx::query_scalar(statement).fetch_all(from).await,
        }
    }

    /// The columns of a table, as the database has them: a checksum that forgets one is noticed. It may forget `turn`, which
    /// only says whose turn it is.
    async fn columns(&mut self, table: &str) -> Result<Vec<String>, sqlx::Error> {
        let columns = match self {
            Self::Sqlite(_) => format!("SELECT name FROM pragma_table_info('{table}') WHERE name <> 'turn'"),
            Self::Postgres(_) => format!(
                "SELECT CAST(column_name AS TEXT) FROM information_schema.columns \
                 WHERE table_name = '{table}' AND column_name <> 'turn' ORDER BY ordinal_position"
            ),
        };
        self.read(&columns).await
    }

    /// A value as SQL.
    const fn quoted(&self) -> &'static str {
        match self {
            Self::Sqlite(_) => "quote",
            Self::Postgres(_) => "quote_nullable",
        }
    }
}

fn account(name: &str) -> Account {
    Account::new(name).unwrap()
}

pub(crate) async fn transfer(ledger: &Ledger, key: &str, from: &str, to: &str, minor: i64) -> Answer {
    ask(ledger, &Request::Transfer(pay(key, from, to, minor))).await
}

/// A ledger with some of everything, and its back door.
pub(crate) async fn filled_ledger(backend: Backend, name: &str) -> (Ledger, Backdoor) {
    let (ledger, backdoor) = match backend {
        Backend::Sqlite => {
            let file = scratch(name).join("ledger.db");
            (Ledger::in_file(&file).await.unwrap(), Backdoor::sqlite(&file).await.unwrap())
        }
        Backend::Postgres => {
            let url = postgres(&name.replace('-', "_")).await;
            let ledger = Ledger::in_postgres(&url).await.unwrap();
            (ledger, Backdoor::Postgres(sqlx::PgConnection::connect(&url).await.unwrap()))
        }
    };

    fill(&ledger).await;
    (ledger, backdoor)
}

/// Two sessions, of which one is settled; transfers, one of them refused; and a movement that was.
async fn fill(ledger: &Ledger) {
    for (key, wallet) in [("1", "wallet:ann"), ("2", "wallet:bob")] {
        assert_eq!(transfer(ledger, key, "external:bank", wallet, 100).await, Answer::Post(Post::Posted));
    }
    assert_eq!(transfer(ledger, "3", "wallet:cy", "wallet:bob", 1).await, Answer::Post(Post::Refused));
    for n in 1..=2 {
        let scope = Scope::new(&format!("s{n}")).unwrap();
        let (session, node) = (SessionId::of(&scope, 1, n), NodeId::new("a").unwrap());
        ask(ledger, &Request::Open { session: session.clone(), scope, node }).await;
        let movements = (1..=6).map(|key| {
            let (from, to) =
                if key % 2 == 0 { ("wallet:ann", "wallet:bob") } else { ("wallet:bob", "wallet:cy") };
            pay(&key.to_string(), from, to, key * 9)
        });
        ask(ledger, &Request::Accept { session: session.clone(), movements: movements.collect() }).await;
        if n == 2 {
            return;
        }
        let (mut settle, mut request) = Settle::begin(session, 2, None);
        while let Next::Ask(next) = settle.answered(Ok(ask(ledger, &request).await)) {
            request = next;
        }
    }
}

/// What a complete inspection finds.
pub(crate) async fn inspect(ledger: &Ledger) -> Vec<String> {
    let mut inspector = ledger.inspector().await;
    let mut found = Vec::new();
    loop {
        match inspector.step().await {
            Ok((wrong, is_last)) => {
                found.extend(wrong);
                if is_last {
                    return found;
                }
            }
            Err(why) => return vec![why.to_string()],
        }
    }
}

#[tier::each_store]
#[tokio::test]
async fn a_balance_that_was_altered_cannot_be_spent_and_is_restored_from_its_statement(backend: Backend) {
    let (ledger, mut backdoor) = filled_ledger(backend, "altered-balance").await;
    assert_eq!(inspect(&ledger).await, Vec::<String>::new());
    let before = ask(&ledger, &Request::Balances(Accounts::After(None))).await;
    let altering = "UPDATE accounts SET minor = minor + 1000000 WHERE account = 'wallet:ann'";
    assert_eq!(backdoor.write(altering).await, 1);

    let altered = Answer::Altered(account("wallet:ann"));
    assert_eq!(transfer(&ledger, "4", "wallet:ann", "wallet:cy", 5_000).await, altered);
    let named = Request::Balances(Accounts::Named(vec![account("wallet:ann")]));
    assert_eq!(ask(&ledger, &named).await, altered);
    let Answer::Balances(page) = ask(&ledger, &Request::Balances(Accounts::After(None))).await else {
        panic!("it hides the others");
    };
    assert!(page[&account("wallet:ann")].is_empty() && !page[&account("wallet:bob")].is_empty());
    let posted = transfer(&ledger, "5", "external:bank", "wallet:bob", 1).await;
    assert_eq!(posted, Answer::Post(Post::Posted), "others go on");
    assert_eq!(transfer(&ledger, "6", "wallet:bob", "external:bank", 1).await, posted);
    let found = inspect(&ledger).await;
    assert_eq!(found, ["the row of accounts with account wallet:ann, currency EUR"]);

    let restored = ask(&ledger, &Request::Reconcile).await;
    assert!(matches!(restored, Answer::Reconciled { adjusted: 1, .. }), "{restored:?}");
    assert_eq!(ask(&ledger, &Request::Balances(Accounts::After(None))).await, before);
    assert_eq!(inspect(&ledger).await, Vec::<String>::new());
    let refused = transfer(&ledger, "4", "wallet:ann", "wallet:cy", 5_000).await;
    assert_eq!(refused, Answer::Post(Post::Refused), "it never had as much");
}

#[tier::each_store]
#[tokio::test]
async fn rows_that_are_missing_or_come_from_a_backup_are_found(backend: Backend) {
    const LAST: &str = "number = (SELECT lines FROM accounts WHERE account = 'wallet:bob')";
    let (ledger, mut backdoor) = filled_ledger(backend, "altered-rows").await;
    for statement in [
        "DELETE FROM accounts WHERE account = 'wallet:bob'",
        "DELETE FROM lines WHERE account = 'wallet:bob' AND number = 1",
        &format!("DELETE FROM lines WHERE account = 'wallet:bob' AND {LAST}"),
        "DELETE FROM postings WHERE id = 'tx_1'",
        "DELETE FROM postings WHERE id LIKE 'net%'",
        "DELETE FROM movements WHERE scope = 's1' AND seq = 2",
        "DELETE FROM sessions WHERE scope = 's2'",
    ] {
        assert_eq!(inspect(&ledger).await, Vec::<String>::new());
        assert!(backdoor.write(statement).await > 0, "{statement}");
        assert!(!inspect(&ledger).await.is_empty(), "{statement}");
        // Nothing brings them back: the next one gets a new ledger.
        for (table, ..) in TABLES {
            backdoor.write(&format!("DELETE FROM {table}")).await;
        }
        fill(&ledger).await;
    }
    for statement in ["DELETE FROM positions WHERE session LIKE 'sess:s2:%'", "DELETE FROM results"] {
        assert!(backdoor.write(statement).await > 0, "{statement}");
        assert!(!inspect(&ledger).await.is_empty(), "{statement}");
    }
    // An account as it was before a payment.
    let column = |name| format!("SELECT CAST({name} AS TEXT) FROM accounts WHERE account = 'wallet:ann'");
    let mut old = Vec::new();
    for name in ["minor", "reserved", "lines", "line_ms", "seal"] {
        old.push(format!("{name} = {}", backdoor.read(&column(name)).await.unwrap()[0]));
    }
    transfer(&ledger, "9", "wallet:ann", "external:bank", 1).await;
    let restoring = format!("UPDATE accounts SET {} WHERE account = 'wallet:ann'", old.join(", "));
    assert_eq!(backdoor.write(&restoring).await, 1);
    let spent_again = transfer(&ledger, "10", "wallet:ann", "external:bank", 1).await;
    assert_eq!(spent_again, Answer::Altered(account("wallet:ann")), "{restoring}");
    let last = "DELETE FROM lines WHERE account = 'wallet:ann' AND posting = 'tx_9'";
    assert_eq!(backdoor.write(last).await, 1);
    let found = inspect(&ledger).await;
    assert!(found.contains(&"the lines of posting tx_9".to_owned()), "{found:?}");
}

#[tier::each_store]
#[tokio::test]
async fn a_payment_whose_posting_was_removed_is_not_made_again(backend: Backend) {
    let (ledger, mut backdoor) = filled_ledger(backend, "altered-posting").await;
    assert_eq!(backdoor.write("DELETE FROM postings WHERE id = 'tx_1'").await, 1);
    let again = Request::Transfer(pay("1", "external:bank", "wallet:ann", 100));
    let why = ledger.handle(wall(), &again).await.unwrap_err().to_string();
    assert!(why.contains("posting tx_1 is missing, but not its lines"), "{why}");

    // The operator has to know which row to copy from a backup.
    let found = inspect(&ledger).await;
    assert!(found.iter().any(|row| row.ends_with("or its posting tx_1")), "{found:?}");
}

#[tier::each_store]
#[tokio::test]
async fn an_account_that_was_made_up_has_nothing_whatever_is_done_to_restore_it(backend: Backend) {
    let (ledger, mut backdoor) = filled_ledger(backend, "altered-account").await;
    let made_up = "INSERT INTO accounts (account, currency, minor, reserved, lines, line_ms, seal) \
                       VALUES ('wallet:eve', 'EUR', 1000000, 0, 0, 0, 1)";
    assert_eq!(backdoor.write(made_up).await, 1);
    let spend = || transfer(&ledger, "eve", "wallet:eve", "external:bank", 5);
    assert_eq!(spend().await, Answer::Altered(account("wallet:eve")));
    ask(&ledger, &Request::Reconcile).await;
    assert_eq!(spend().await, Answer::Post(Post::Refused));
}

#[tier::each_store]
#[tokio::test]
async fn an_altered_line_concerns_its_account_alone_and_nothing_is_made_of_it(backend: Backend) {
    let (ledger, mut backdoor) = filled_ledger(backend, "altered-line").await;
    for wallet in ["wallet:dan", "wallet:eve"] {
        let funded = transfer(&ledger, &format!("fund {wallet}"), "external:bank", wallet, 100).await;
        assert_eq!(funded, Answer::Post(Post::Posted));
    }
    let altered = "UPDATE lines SET balance = balance + 1 WHERE account = 'wallet:dan'";
    assert_eq!(backdoor.write(altered).await, 1);
    let (dan, all) = (Accounts::Named(vec![account("wallet:dan")]), Accounts::After(None));
    let (dan, all) = (Request::Balances(dan), Request::Balances(all));
    for _ in 0..2 {
        assert_eq!(ask(&ledger, &dan).await, Answer::Altered(account("wallet:dan")));
        let Answer::Balances(page) = ask(&ledger, &all).await else { panic!("no page") };
        assert_eq!((page[&account("wallet:dan")].len(), page[&account("wallet:eve")].len()), (0, 1));
        assert!(matches!(ask(&ledger, &Request::Reconcile).await, Answer::Reconciled { .. }));
    }
    let paid = transfer(&ledger, "on", "wallet:eve", "external:bank", 5).await;
    assert_eq!(paid, Answer::Post(Post::Posted));
    let corrected = "UPDATE lines SET balance = balance - 1 WHERE account = 'wallet:dan'";
    assert_eq!(backdoor.write(corrected).await, 1);
    let paid = transfer(&ledger, "dan", "wallet:dan", "external:bank", 100).await;
    assert_eq!(paid, Answer::Post(Post::Posted), "he has what he had");
    let last = "DELETE FROM lines WHERE account = 'wallet:eve' AND number = 2";
    assert_eq!(backdoor.write(last).await, 1);
    ask(&ledger, &Request::Reconcile).await;
    let eve = Request::Balances(Accounts::Named(vec![account("wallet:eve")]));
    assert_eq!(ask(&ledger, &eve).await, Answer::Altered(account("wallet:eve")), "a payment is not undone");
}

/// Everything in these tables, as text.
async fn content(backdoor: &mut Backdoor) -> Result<Vec<String>, sqlx::Error> {
    let mut content = Vec::new();
    for (table, _) in TABLES {
        let quote = backdoor.quoted();
        let columns = backdoor.columns(table).await?;
        let columns: Vec<String> = columns.iter().map(|column| format!("{quote}({column})")).collect();
        let statement = format!("SELECT {} FROM {table} ORDER BY 1", columns.join(" || ' ' || "));
        content.extend(backdoor.read(&statement).await?);
    }
    Ok(content)
}

/// A value of SQL with a flipped bit: of a number, or of a letter.
fn flipped(value: &str, rng: &mut Rng) -> Option<String> {
    if let Ok(number) = value.trim_matches('\'').parse::<i64>() {
        let other = (number ^ (1 << rng.between(0, 62))).to_string();
        return Some(value.replace(&number.to_string(), &other));
    }
    let mut text = value.strip_prefix('\'')?.strip_suffix('\'')?.replace("''", "'").into_bytes();
    let place = usize::try_from(rng.between(0, text.len().checked_sub(1)? as u64)).unwrap();
    text[place] ^= 1 << rng.between(0, 5);
    let text = String::from_utf8(text).ok().filter(|text| !text.contains(char::is_control))?;
    Some(format!("'{}'", text.replace('\'', "''")))
}

#[tier::each_store]
#[tier::ci]
#[tokio::test]
async fn no_flipped_bit_in_a_table_is_overlooked(backend: Backend) {
    let (ledger, mut backdoor) = filled_ledger(backend, "altered-tables").await;
    let mut rng = Seed::from_u64(1).rng();
    let before = content(&mut backdoor).await.unwrap();
    let mut noticed = 0;
    while noticed < flips() {
        let mut pick = |list: usize| usize::try_from(rng.between(0, list as u64 - 1)).unwrap();
        let (table, keys) = TABLES[pick(TABLES.len())];
        let columns = backdoor.columns(table).await.unwrap();
        let column = &columns[pick(columns.len())];
        let quote = backdoor.quoted();
        let conditions = keys.iter().map(|key| format!("'{key} = ' || {quote}({key})"));
        let rows = format!(
            "SELECT {} FROM {table} ORDER BY 1",
            conditions.collect::<Vec<_>>().join(" || ' AND ' || ")
        );
        let rows = backdoor.read(&rows).await.unwrap();
        let row = &rows[pick(rows.len())];
        let value =
            backdoor.read(&format!("SELECT {quote}({column}) FROM {table} WHERE {row}")).await.unwrap();
        let Some(other) = flipped(&value[0], &mut rng) else { continue };
        let altering = format!("UPDATE {table} SET {column} = {other} WHERE {row}");
        if backdoor.write(&altering).await == 0 {
            continue;
        }
        let found = inspect(&ledger).await;
        assert!(!found.is_empty(), "nobody noticed: {altering}; it was {}", value[0]);
        noticed += 1;
        let altered = row.replace(&format!("{column} = {}", value[0]), &format!("{column} = {other}"));
        let back = format!("UPDATE {table} SET {column} = {} WHERE {altered}", value[0]);
        assert_eq!(backdoor.write(&back).await, 1, "{back}");
    }
    assert_eq!(content(&mut backdoor).await.unwrap(), before);
    assert_eq!(inspect(&ledger).await, Vec::<String>::new());
}

/// Whether a node refuses the file, or names what is wrong with it.
async fn is_noticed(file: &Path, rows: &Batch) -> bool {
    let Ok(mut store) = Sqlite::open(file, Calendar::new(0, 1)).await else { return true };
    let found = store.load().await;
    store.close().await;
    drop(store);
    let Ok(found) = found else { return true };
    assert!(found.rows == rows.rows, "other rows were accepted");
    let Ok(ledger) = Ledger::in_file(file).await else { return true };
    let found = inspect(&ledger).await;
    ledger.close().await;
    !found.is_empty()
}

#[tier::nightly]
#[tokio::test]
async fn no_flipped_bit_in_a_file_changes_money_or_rows() {
    let dir = scratch("altered-file");
    let (file, copy) = (dir.join("sound.db"), dir.join("flipped.db"));
    let mut rows = a_year("a");
    rows.truncate(200);
    let rows = Batch { rows, ..Batch::default() };
    let mut store = Sqlite::open(&file, Calendar::new(0, 1)).await.unwrap();
    assert_eq!(store.persist(rows.clone()).await, Written::Durable);
    store.close().await;
    drop(store);
    let ledger = Ledger::in_file(&file).await.unwrap();
    fill(&ledger).await;
    ledger.close().await;
    drop(ledger);
    assert!(!is_noticed(&file, &rows).await);

    let sound = std::fs::read(&file).unwrap();
    let before = content(&mut Backdoor::sqlite(&file).await.unwrap()).await.unwrap();
    let (mut rng, mut noticed) = (Seed::from_u64(2).rng(), 0);
    for _ in 0..flips() {
        let bit = usize::try_from(rng.between(0, sound.len() as u64 * 8 - 1)).unwrap();
        let mut bytes = sound.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        for left in ["-wal", "-shm"] {
            let _none = std::fs::remove_file(dir.join(format!("flipped.db{left}")));
        }
        std::fs::write(&copy, bytes).unwrap();
        if is_noticed(&copy, &rows).await {
            noticed += 1;
            continue;
        }
        let after = content(&mut Backdoor::sqlite(&copy).await.unwrap()).await.unwrap();
        assert!(after == before, "bit {bit} changed something, and nobody noticed");
    }
    assert!(noticed > 0);
}

#[test]
fn a_store_belongs_to_the_secret_with_which_it_was_sealed() {
    let file = scratch("altered-secret").join("ledger.db");
    let node = |secret: Option<&str>| {
        let mut command = firedrilld("altered-secret-node");
        command.envs(cluster_env("a", &[]));
        for (key, value) in [("NETTING__ENABLED", "true"), ("NETTING__NODES", "a")] {
            command.env(format!("FIREDRILL_{key}"), value);
        }
        command.env("FIREDRILL_STORE__URL", format!("sqlite:{}", file.display()));
        secret.map(|secret| command.env("FIREDRILL_STORE__SECRET", secret));
        command
    };
    let why = |secret| String::from_utf8(run(node(secret)).stderr).unwrap();
    let (first, second) = (Some("the first secret of the store"), Some("the second secret of the store"));

    let pay = serde_json::json!({"key": "1", "legs": [
        {"account": "external:bank", "currency": "EUR", "minor": -5},
        {"account": "wallet:ann", "currency": "EUR", "minor": 5},
    ]});
    assert_eq!(Daemon::spawn(node(None)).post_json("/netting/transfers", &pay).status, 200);
    assert!(why(first).contains("or without one: set the same as before"), "{}", why(first));
    for (before, after) in [(None, first), (first, second)] {
        let mut seal = node(after);
        let sealed = run({
            seal.arg("--seal");
            seal
        });
        assert!(sealed.status.success(), "{sealed:?}");
        assert!(why(before).contains("made with another [store] secret"), "{}", why(before));
        let balance = Daemon::spawn(node(after)).get("/netting/balances?account=wallet:ann").json();
        assert_eq!(balance["balances"]["wallet:ann"]["EUR"]["minor"], 5);
    }
}
