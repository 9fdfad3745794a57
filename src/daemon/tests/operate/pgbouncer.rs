//! A real PgBouncer between the node and its PostgreSQL.

use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use serde_json::json;
use sqlx::postgres::PgConnectOptions;
use sqlx::{Connection as _, Executor as _, PgConnection};

use super::{ISSUANCE, NETTING, ended, execute, node, user_and_host, uses_both_stores};
use crate::ledger::pay;
use crate::support::{Daemon, eventually, free_addr, postgres, scratch, scratched};

/// Where Debian puts it, which is not on the path of every user.
const DEBIAN: &str = "/usr/sbin/pgbouncer";

/// A PgBouncer in front of a new database, killed when dropped.
struct PgBouncer {
    child: Child,
    url: String,
    /// The url of the database itself.
    direct: String,
}

impl PgBouncer {
    async fn start(name: &str, settings: &str) -> Self {
        let direct = postgres(name).await;
        let program = if std::path::Path::new(DEBIAN).exists() { DEBIAN } else { "pgbouncer" };
        let (user, server) = user_and_host(&direct);
        let (host, port) = server.rsplit_once(':').unwrap();
        let (dir, addr) = (scratch(name), free_addr());
        // It refuses to run as root.
        let run_as = if rustix::process::geteuid().is_root() { "user = nobody" } else { "" };
        let text = format!(
            "[databases]\n{name} = host={host} port={port} user={user}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {}\n\
             unix_socket_dir =\nauth_type = any\nadmin_users = {user}\n{run_as}\n{settings}\n",
            addr.port()
        );
        std::fs::write(dir.join("pgbouncer.ini"), text).unwrap();
        let child =
            Command::new(program).arg(dir.join("pgbouncer.ini")).stderr(Stdio::null()).spawn().unwrap();
        let started = Self { child, url: format!("postgres://{user}@{addr}/{name}"), direct };
        eventually("PgBouncer listens", || TcpStream::connect(addr).ok());
        started
    }

    /// Changes its configuration while it runs. No connection ends by that.
    async fn switch(&self, name: &str, from: &str, to: &str) {
        let file = scratched(name).join("pgbouncer.ini");
        std::fs::write(&file, std::fs::read_to_string(&file).unwrap().replace(from, to)).unwrap();
        self.command("RELOAD").await;
    }

    async fn command(&self, command: &'static str) {
        let (user, host) = user_and_host(&self.url);
        // Its console takes no startup parameters that it does not know.
        let console: PgConnectOptions = format!("postgres://{user}@{host}/pgbouncer").parse().unwrap();
        let mut console = PgConnection::connect_with(&console.extra_float_digits(None)).await.unwrap();
        console.execute(command).await.unwrap();
    }
}

impl Drop for PgBouncer {
    fn drop(&mut self) {
        let _ = (self.child.kill(), self.child.wait());
    }
}

/// Records the settings under which the node writes, and gives its sessions other ones to begin with.
const WITNESS: &str = r#"
    CREATE TABLE public.seen (written TEXT, settings TEXT);
    CREATE FUNCTION public.see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO public.seen VALUES (TG_TABLE_NAME, concat_ws(', ', current_setting('synchronous_commit'),
            current_setting('default_transaction_isolation'), current_setting('idle_in_transaction_session_timeout'),
            current_setting('lock_timeout'), current_setting('tcp_keepalives_idle')));
        RETURN NULL;
    END $$;
    CREATE TRIGGER see AFTER INSERT ON postings FOR EACH ROW EXECUTE FUNCTION public.see();
    CREATE TRIGGER see AFTER INSERT OR UPDATE ON "issuance a".spine FOR EACH ROW EXECUTE FUNCTION public.see();"#;

#[tier::needs(pgbouncer, postgres)]
#[tokio::test]
async fn in_session_mode_a_node_works_and_keeps_its_settings_and_its_lock() {
    // The second one drops startup parameters without a word.
    for (name, settings) in [
        ("pgbouncer_plain", ""),
        ("pgbouncer_ignoring", "ignore_startup_parameters = options,extra_float_digits"),
    ] {
        let pooler = PgBouncer::start(name, settings).await;
        let careless = ["synchronous_commit = off", "default_transaction_isolation = serializable"];
        execute(&pooler.direct, &careless.map(|it| format!("ALTER DATABASE {name} SET {it};")).concat())
            .await;
        let start = || Daemon::spawn(node(name, &[ISSUANCE, NETTING], &pooler.url));
        uses_both_stores(&start(), "before the kill");
        execute(&pooler.direct, WITNESS).await;
        let running = start();
        uses_both_stores(&running, "after the kill");

        let mut direct = PgConnection::connect(&pooler.direct).await.unwrap();
        let (mut seen, began) = (Vec::<(String, String)>::new(), crate::support::now());
        while seen.len() < 2 && began.elapsed() < crate::support::PATIENCE {
            tokio::time::sleep(crate::support::PUSH).await;
            seen = sqlx::query_as("SELECT DISTINCT * FROM seen ORDER BY 1")
                .fetch_all(&mut direct)
                .await
                .unwrap();
        }
        // A payment shortens the lock timeout for its own transaction.
        let expected = [("postings", "250ms"), ("spine", "5s")].map(|(table, lock_timeout)| {
            (table.to_owned(), format!("on, read committed, 3s, {lock_timeout}, 5"))
        });
        assert_eq!(seen, expected);
        let locks = "SELECT count(*) FROM pg_locks JOIN pg_database ON oid = database \
                     WHERE locktype = 'advisory' AND mode = 'ExclusiveLock' AND datname = current_database()";
        assert_eq!(sqlx::query_scalar::<_, i64>(locks).fetch_one(&mut direct).await.unwrap(), 1);
    }
}

#[tier::needs(pgbouncer, postgres)]
#[tokio::test]
async fn in_other_modes_a_node_does_not_start_and_says_what_to_set() {
    for (name, settings) in [
        ("pgbouncer_transaction", "pool_mode = transaction"),
        ("pgbouncer_statement", "pool_mode = statement"),
        (
            "pgbouncer_round",
            "pool_mode = transaction\nserver_round_robin = 1\nignore_startup_parameters = options,extra_float_digits",
        ),
    ] {
        let pooler = PgBouncer::start(name, settings).await;
        // Two sessions in the pool, so that there is something to go round.
        if name.ends_with("round") {
            let mut one = PgConnection::connect(&pooler.url).await.unwrap();
            let transaction = one.begin().await.unwrap();
            execute(&pooler.url, "SELECT 1").await;
            transaction.commit().await.unwrap();
        }
        for parts in [ISSUANCE, NETTING] {
            let (code, said) = ended(node(name, &[parts], &pooler.url));
            assert!(code == 1 && said.contains("set pool_mode = session"), "{name}: {said}");
        }
        let mut direct = PgConnection::connect(&pooler.direct).await.unwrap();
        let tables = sqlx::query_scalar::<_, i64>("SELECT count(*) FROM pg_stat_user_tables");
        assert_eq!(tables.fetch_one(&mut direct).await.unwrap(), 0, "{name}");
    }
}

#[tier::needs(pgbouncer, postgres)]
#[tokio::test]
async fn a_running_node_says_what_to_set_when_the_mode_changes() {
    const NAME: &str = "pgbouncer_changed";
    let pooler = PgBouncer::start(NAME, "pool_mode = session").await;
    let running = Daemon::spawn(node(NAME, &[ISSUANCE, NETTING], &pooler.url));
    uses_both_stores(&running, "before");
    let switch = async |from: &str, to: &str| {
        pooler.switch(NAME, from, to).await;
        let others = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity \
                      WHERE datname = current_database() AND pid <> pg_backend_pid()";
        execute(&pooler.direct, others).await;
    };
    switch("= session", "= transaction").await;
    // Of the ledger's pool and of the rows. Colliding prepared statements, which later PgBouncers prevent, say other words.
    let is_told = |line: &str| {
        line.contains("shares the server's sessions") && line.contains("set pool_mode = session")
    };
    for is_of_rows in [true, false] {
        let is_it = |line: &str| is_told(line) && line.contains("a write failed") == is_of_rows;
        eventually("the log says what to set", || running.log().lines().any(is_it).then_some(()));
    }
    eventually("netting is not ready", || (running.get("/health/netting").status == 503).then_some(()));
    switch("= transaction", "= session").await;
    eventually("netting is ready", || (running.get("/health/netting").status == 200).then_some(()));
    uses_both_stores(&running, "after");
}

/// Warns during the commit of a posting, as the server does when the wait for a standby is cancelled.
const WARN_AT_COMMIT: &str = "
    CREATE FUNCTION public.warn() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        RAISE WARNING 'Warten auf synchrone Replikation wird storniert';
        RETURN NULL;
    END $$;
    CREATE CONSTRAINT TRIGGER warn AFTER INSERT ON postings INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION public.warn();";

#[tier::needs(pgbouncer, postgres)]
#[tokio::test]
async fn a_warning_at_commit_in_any_language_makes_the_outcome_unknown() {
    const NAME: &str = "pgbouncer_warning";
    let pooler = PgBouncer::start(NAME, "").await;
    execute(&pooler.direct, &format!("ALTER DATABASE {NAME} SET client_min_messages = error")).await;
    let running = Daemon::spawn(node(NAME, &[NETTING], &pooler.url));
    execute(&pooler.direct, WARN_AT_COMMIT).await;

    let transfer = json!(pay("warned", "external:bank", "wallet:bob", 1));
    assert_eq!(running.post_json("/netting/transfers", &transfer).status, 503);
    running.logs("Replikation wird storniert");
    assert_eq!(running.post_json("/netting/transfers", &transfer).json()["outcome"], "already");
}

/// Records whose session each posting is written in.
const OWNERS: &str = "
    CREATE TABLE public.owners (mark TEXT);
    CREATE FUNCTION public.see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO public.owners VALUES (current_setting('firedrill.session', true));
        RETURN NULL;
    END $$;
    CREATE TRIGGER see AFTER INSERT ON postings FOR EACH ROW EXECUTE FUNCTION public.see();";

#[tier::needs(pgbouncer, postgres)]
#[tokio::test]
async fn no_statement_runs_in_the_session_of_another_connection_when_the_mode_changes() {
    const NAME: &str = "pgbouncer_crossed";
    // After RECONNECT, PgBouncer may wait for server_login_retry.
    let settings =
        "pool_mode = session\nserver_login_retry = 1\nignore_startup_parameters = extra_float_digits";
    let pooler = PgBouncer::start(NAME, settings).await;
    let running = Daemon::spawn(node(NAME, &[ISSUANCE, NETTING], &pooler.url));
    uses_both_stores(&running, "before");
    execute(&pooler.direct, OWNERS).await;
    let pay = |n: i64| {
        let movement = json!(pay(&format!("key-{n}"), "external:bank", "wallet:bob", 1));
        running.post_json("/netting/transfers", &movement).status
    };
    pooler.switch(NAME, "= session", "= transaction").await;
    let sent = 10;
    let mut answers = Vec::new();
    for n in 1..=sent {
        answers.push(pay(n));
        // As a connection of another node does. It gets the session that was given back last.
        execute(&pooler.url, "SET firedrill.session = 'another'").await;
    }
    let mut direct = PgConnection::connect(&pooler.direct).await.unwrap();
    let crossed = sqlx::query_scalar::<_, i64>("SELECT count(*) FROM owners WHERE mark = 'another'");
    assert_eq!(crossed.fetch_one(&mut direct).await.unwrap(), 0, "{answers:?}");
    assert!(answers.contains(&503), "{answers:?}");
    let log = running.log();
    let is_trouble = |line: &&str| line.contains(" why=") && line.contains("ERROR");
    assert!(log.lines().filter(is_trouble).all(|line| line.contains("set pool_mode = session")), "{log}");

    pooler.switch(NAME, "= transaction", "= session").await;
    pooler.command("RECONNECT").await;
    for n in 1..=sent {
        eventually("a repeated transfer is answered", || (pay(n) == 200).then_some(()));
    }
    let tip = running.get("/lease").json()["tip"].clone();
    eventually("a row is sealed", || (running.get("/lease").json()["tip"] != tip).then_some(()));
    let balances = running.get("/netting/balances?account=wallet:bob").json();
    assert_eq!(balances["balances"]["wallet:bob"]["EUR"]["minor"], sent);
}

#[tier::needs(pgbouncer, postgres)]
#[tokio::test]
async fn options_that_it_refuses_and_a_pool_that_is_too_small_are_named() {
    let pooler = PgBouncer::start("pgbouncer_small", "default_pool_size = 1").await;
    let url = format!("{}?options=-c%20work_mem%3D8MB", pooler.url);
    let (_, said) = ended(node("pgbouncer_small", &[NETTING], &url));
    assert!(said.contains("remove it from the url"), "{said}");
    // It takes the node's whole patience.
    if tier::is_nightly!() {
        let (_, said) = ended(node("pgbouncer_small", &[NETTING], &pooler.url));
        assert!(said.contains("raise pool_size to 9 for each node"), "{said}");
    }
}
