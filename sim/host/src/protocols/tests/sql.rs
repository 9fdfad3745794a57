//! Examples of the kinds of SQL statements.

use super::postgres::{connected, message, query};

#[track_caller]
fn assert_kinds(cases: &[(&str, &str)]) {
    let mut connection = connected();
    for (statement, kind) in cases {
        connection.request(query(statement), &[kind]);
    }
}

#[test]
fn literals_and_comments_are_removed() {
    assert_kinds(&[
        ("INSERT INTO orders (id, total) VALUES ($1, 9.5e-3);", "INSERT INTO orders (id, total) VALUES (?)"),
        ("/* a /* b */ c */ SELECT\n\tcount( * ) -- d\n FROM t.u", "SELECT count(*) FROM t.u"),
        (r"SELECT 'it''s', E'a\'b', 'c\', x'1F', U&'d', .5, 0xFF, e", "SELECT ?, e"),
        ("SELECT E'a'\n'b\\' c', d", "SELECT ?, d"),
        ("SELECT $$a'b$$ || $x$ $$ c $x$, a$b", "SELECT ? || ?, a$b"),
        (r#"SELECT "it's ""a"" -- b" FROM t"#, r#"SELECT "it's ""a"" -- b" FROM t"#),
        ("ALTER ROLE app PASSWORD 'unterminated", "ALTER ROLE app PASSWORD ?"),
        ("SET app.key TO secret; SET b = \"c\"; END", "SET app.key TO ?; SET b = ?; END"),
        ("SELECT \"a\nb\u{202e}ü\"", "SELECT \"a\u{fffd}b\u{fffd}ü\""),
        ("-- ping", ";"),
    ]);
}

#[test]
fn the_kind_is_the_same_for_any_value() {
    for value in
        ["5", "-5", " -5.0", "NULL", "true", "$2::numeric(9, 2)[]", "'now'::timestamp with time zone"]
    {
        let statement =
            format!("UPDATE t SET a={value}, b = b + {value} WHERE c IN ({value},{value}) AND d IS NULL");
        assert_kinds(&[(&statement, "UPDATE t SET a = ?, b = b + ? WHERE c IN (?) AND d IS NULL")]);
    }
    assert_kinds(&[("SELECT -1, a -1, (b)-1", "SELECT ?, a - ?, (b) - ?")]);
}

#[test]
fn lists_and_rows_collapse() {
    assert_kinds(&[
        (
            "VALUES (1, now()), (DEFAULT, f(2)),(3, now()) RETURNING a, (b)",
            "VALUES (?, now()) RETURNING a, (b)",
        ),
        ("SELECT (a, b) IN ((1, 2), (3, 4),(5, 6)), ARRAY[1,2]", "SELECT (a, b) IN ((?)), ARRAY[?]"),
    ]);
}

#[test]
fn a_statement_beyond_the_limit_has_the_kind_of_a_short_one() {
    for padding in 0..10 {
        let rows = format!("{}VALUES {}(1, 'ab')", " ".repeat(padding), "(1, 'ab'), ".repeat(1600));
        assert_kinds(&[(&rows, "VALUES (?)")]);
    }
    assert_kinds(&[(&format!("SELECT f('{}')", "ü".repeat(9000)), "SELECT f(?)")]);
}

#[test]
fn generated_names_are_removed() {
    assert_kinds(&[
        ("SAVEPOINT \"s140234_x1\"", "SAVEPOINT *"),
        ("ROLLBACK TO SAVEPOINT __asyncpg_savepoint_a__", "ROLLBACK TO SAVEPOINT *"),
        ("DECLARE c1 CURSOR FOR SELECT md5(a), sha256(b)", "DECLARE * CURSOR FOR SELECT md5(a), sha256(b)"),
        ("FETCH FORWARD 10 FROM c1; CLOSE c1", "FETCH FORWARD ? FROM *; CLOSE *"),
        ("EXECUTE s1(1); EXECUTE pay(1)", "EXECUTE *(?); EXECUTE pay(?)"),
        ("DROP TABLE tmp_17, \"log_2026_01\", t84731", "DROP TABLE tmp_*, \"log_*\", *"),
    ]);
}

#[test]
fn sleeps_and_locks_may_block() {
    assert_kinds(&[
        ("SELECT pg_catalog.PG_SLEEP(1)", "SELECT pg_catalog.PG_SLEEP(?) (may block)"),
        ("SELECT pg_advisory_xact_lock(1)", "SELECT pg_advisory_xact_lock(?) (may block)"),
        ("BEGIN; lock t", "BEGIN; lock t (may block)"),
        ("SELECT pg_try_advisory_lock(1), lock, 'pg_sleep'", "SELECT pg_try_advisory_lock(?), lock, ?"),
    ]);

    let name = "a".repeat(400);
    assert_kinds(&[(&format!("{name}, pg_sleep(1)"), &format!("{}… (may block)", &name[..79]))]);
}

#[test]
fn the_server_says_whether_backslashes_escape() {
    connected()
        .reply(message(b'S', "standard_conforming_strings\0off\0"), &[])
        .request(query(r"SELECT 'it\'s secret'"), &["SELECT ?"]);
}
