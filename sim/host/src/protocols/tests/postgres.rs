//! Examples of PostgreSQL's protocol.

use super::Connection;

pub(super) const STARTUP: &[u8] = b"\0\0\0\x12\0\x03\0\0user\0app\0\0";
const SSL: &[u8] = b"\0\0\0\x08\x04\xd2\x16\x2f";
const GSSENC: &[u8] = b"\0\0\0\x08\x04\xd2\x16\x30";
const CANCEL: &[u8] = b"\0\0\0\x10\x04\xd2\x16\x2epid_key_";

pub(super) fn message(tag: u8, body: &str) -> Vec<u8> {
    let length = u32::try_from(body.len() + 4).unwrap();
    [&[tag], length.to_be_bytes().as_slice(), body.as_bytes()].concat()
}

/// One message for each tag, for those whose bodies do not matter.
pub(super) fn tags(tags: &str) -> Vec<u8> {
    tags.bytes().flat_map(|tag| message(tag, "")).collect()
}

pub(super) fn query(text: &str) -> Vec<u8> {
    message(b'Q', &format!("{text}\0"))
}

pub(super) fn parse(name: &str, text: &str) -> Vec<u8> {
    message(b'P', &format!("{name}\0{text}\0\0\0"))
}

pub(super) fn bind(portal: &str, statement: &str) -> Vec<u8> {
    message(b'B', &format!("{portal}\0{statement}\0\0\0\0\0\0\0"))
}

pub(super) fn execute(portal: &str) -> Vec<u8> {
    message(b'E', &format!("{portal}\0\0\0\0\0"))
}

pub(super) fn error(code: &str) -> Vec<u8> {
    message(b'E', &format!("SERROR\0VERROR\0C{code}\0MCannot\0\0"))
}

/// Parse, Bind, Describe and Execute of the unnamed statement. The server replies `12nC` or `12TC`.
fn run(text: &str) -> Vec<u8> {
    [parse("", text), bind("", ""), message(b'D', "P\0"), execute("")].concat()
}

pub(super) fn connected() -> Connection {
    let mut connection = Connection::default();
    connection
        .request(STARTUP, &["connect"])
        .reply(message(b'R', "\0\0\0\0"), &[])
        .reply(tags("SKZ"), &["Success"]);
    connection
}

#[test]
fn the_start_up_is_one_exchange() {
    Connection::default()
        .request(GSSENC, &["connect"])
        .reply("N", &[])
        .request(SSL, &[])
        .reply("N", &[])
        .request(STARTUP, &[])
        .reply(message(b'R', "\0\0\0\x03"), &[])
        .request(message(b'p', "secret\0"), &[])
        .reply([message(b'R', "\0\0\0\0"), tags("SK")].concat(), &[])
        .reply(tags("Z"), &["Success"])
        .request(tags("X"), &[])
        .close(&[]);
}

#[test]
fn a_start_up_fails_by_whose_turn_it_is() {
    let password = message(b'R', "\0\0\0\x03");
    Connection::default().request(STARTUP, &["connect"]).reply(error("57P03"), &["ServerError"]).close(&[]);
    Connection::default().request(SSL, &["connect"]).reply("Ecould not fork", &["ServerError"]);
    Connection::default().request(SSL, &["connect"]).close(&["Unanswered"]);
    Connection::default().request(SSL, &["connect"]).reply("N", &[]).close(&["Rejected"]);
    Connection::default()
        .request(SSL, &["connect"])
        .reply("N", &[])
        .request(STARTUP, &[])
        .close(&["Unanswered"]);
    Connection::default().request(STARTUP, &["connect"]).reply(&password, &[]).close(&["Rejected"]);
    Connection::default()
        .request(STARTUP, &["connect"])
        .reply(&password, &[])
        .request(tags("p"), &[])
        .close(&["Unanswered"]);
}

#[test]
fn encryption_and_replication_fall_back() {
    Connection::default()
        .request(SSL, &["connect"])
        .reply("S", &["Rejected"])
        .request(b"\x16\x03", &["bytes"]);
    connected()
        .request(query("START_REPLICATION"), &["START_REPLICATION"])
        .reply(tags("Wd"), &["Success"])
        .request(tags("d"), &["bytes"]);
}

#[test]
fn a_cancel_request_expects_no_reply() {
    Connection::default().request(CANCEL, &[]).close(&[]);
    Connection::default()
        .request(SSL, &["connect"])
        .reply("N", &[])
        .request(CANCEL, &["Rejected"])
        .close(&[]);
}

#[test]
fn a_query_ends_when_the_server_is_ready() {
    connected()
        .reply(tags("AN"), &[])
        .request(
            [query("SELECT 1; SELECT 2"), tags("F"), query("END")].concat(),
            &["SELECT ?; SELECT ?", "function call", "END"],
        )
        .reply(tags("TDCNTDC"), &[])
        .reply(tags("AZVZC"), &["Success", "Success"])
        .close(&["Unanswered"]);
}

#[test]
fn the_sqlstate_decides_the_outcome() {
    let cases = [
        ("Rejected", ["22012", "23505", "42601", "40001", "25P02", "28P01"]),
        ("ServerError", ["08006", "53100", "57P01", "58030", "XX000", "25006"]),
    ];
    let mut connection = connected();
    for (outcome, codes) in cases {
        for code in codes {
            connection.request(query("END"), &["END"]).reply(error(code), &[outcome]).reply(tags("Z"), &[]);
        }
    }
}

#[test]
fn a_fatal_error_while_idle_answers_the_next_request() {
    connected().reply(error("57P01"), &[]).request(query("END"), &["END"]).close(&["ServerError"]);
}

#[test]
fn each_execute_has_the_kind_of_its_statement() {
    connected()
        .request(
            [parse("a", "SELECT pg_sleep($1)"), parse("b", "END"), tags("S")].concat(),
            &["PREPARE SELECT pg_sleep(?)", "PREPARE END"],
        )
        .reply(tags("11Z"), &["Success", "Success"])
        .request(
            [bind("p", "a"), bind("", "b"), execute(""), execute("p"), tags("H")].concat(),
            &["END", "SELECT pg_sleep(?) (may block)"],
        )
        .reply(tags("22CDs"), &["Success", "Success"])
        .request(
            [execute("p"), message(b'C', "Pp\0"), tags("S")].concat(),
            &["SELECT pg_sleep(?) (may block)"],
        )
        .reply(tags("DC3"), &[])
        .reply(tags("Z"), &["Success"])
        .request(tags("S"), &[])
        .reply(tags("Z"), &[])
        .request(execute("p"), &["EXECUTE *"]);
}

#[test]
fn a_flush_asks_to_prepare() {
    connected()
        .request([parse("a", "END"), message(b'D', "Sa\0")].concat(), &[])
        .request(tags("H"), &["PREPARE END"])
        .reply(tags("1t"), &[])
        .reply(tags("n"), &["Success"])
        .request(parse("b", "END"), &[])
        .reply(tags("1"), &[])
        .request(tags("H"), &["PREPARE END", "Success"]);
}

#[test]
fn an_error_skips_to_the_next_sync() {
    let pipeline = [run("a"), run("b"), run("c"), query("d"), tags("S"), run("e"), tags("S")];
    connected()
        .request(pipeline.concat(), &["a", "b", "c", "d", "e"])
        .reply([tags("12nC1"), error("53100")].concat(), &["Success", "ServerError"])
        .reply(tags("Z"), &["Rejected", "Rejected"])
        .reply(tags("12nCZ"), &["Success"]);
}

#[test]
fn an_error_may_arrive_before_its_execute_is_sent() {
    connected()
        .request(parse("", "a"), &[])
        .reply(error("53200"), &[])
        .request([bind("", ""), execute(""), run("b"), tags("S")].concat(), &["a", "b"])
        .reply(tags("Z"), &["ServerError", "Rejected"]);
}

#[test]
fn a_failed_commit_belongs_to_the_last_execute() {
    connected()
        .request([run("a"), tags("S")].concat(), &["a"])
        .reply(tags("12nC"), &[])
        .reply([error("40001"), tags("Z")].concat(), &["Rejected"]);
}

#[test]
fn an_error_does_not_reach_past_a_sync() {
    connected()
        .request([tags("S"), query("a")].concat(), &["a"])
        .reply([error("40001"), tags("Z")].concat(), &[])
        .reply(tags("CZ"), &["Success"]);
}

#[test]
fn a_sync_during_a_copy_has_no_reply() {
    let copy = [run("COPY"), tags("S")].concat();
    connected()
        .request(&copy, &["COPY"])
        .reply(tags("12nG"), &[])
        .request(tags("dSdcS"), &[])
        .reply(tags("CZ"), &["Success"])
        // The data does not wait for the server.
        .request([copy.clone(), tags("dcS")].concat(), &["COPY"])
        .reply(tags("12nGCZ"), &["Success"])
        // The server fails before the client has finished.
        .request(&copy, &["COPY"])
        .reply([tags("12nG"), error("22P04")].concat(), &["Rejected"])
        .request([tags("dfS"), query("COPY")].concat(), &["COPY"])
        .reply(tags("ZHdcC"), &[])
        .reply(tags("Z"), &["Success"]);
}

#[test]
fn statements_that_are_not_used_are_forgotten() {
    let mut connection = connected();
    connection
        .request([parse("used", "a"), parse("unused", "b"), tags("S")].concat(), &["PREPARE a", "PREPARE b"]);
    for index in 0..2100 {
        connection.request([parse(&index.to_string(), ""), bind("", "used"), execute("")].concat(), &["a"]);
    }
    connection.request([bind("", "unused"), execute("")].concat(), &["EXECUTE *"]);
}

#[test]
fn an_unexpected_message_falls_back() {
    connected().request("?", &["bytes"]);
    connected().request(b"Q\0\0\0\x03", &["bytes"]);
    connected().request(query("a"), &["a"]).reply("?", &["Rejected"]);
    connected().request(run("a"), &["a"]).reply(tags("2"), &["Rejected"]);
    connected().reply(tags("Z"), &[]).request(query("a"), &["bytes"]);
}
