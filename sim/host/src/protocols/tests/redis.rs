//! Examples of Redis's protocol.

use super::super::codec::PIPELINE_MAX;
use super::Connection;

/// Encodes commands that are separated by `; `.
pub(super) fn commands(text: &str) -> String {
    let encode = |command: &str| {
        let words: Vec<_> = command.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
        format!("*{}\r\n{}", words.len(), words.concat())
    };
    text.split("; ").map(encode).collect()
}

/// The reply to a change of a subscription, as an array (`*`) or a push (`>`).
pub(super) fn confirmation(marker: char, name: &str, count: usize) -> String {
    format!("{marker}3\r\n${}\r\n{name}\r\n$1\r\nc\r\n:{count}\r\n", name.len())
}

fn after(text: &str, expected: &[&str]) -> Connection {
    let mut connection = Connection::default();
    connection.request(commands(text), expected);
    connection
}

#[test]
fn the_kind_is_the_command_with_its_subcommand() {
    after(
        "set key value; Client setName worker; AUTH secret; JSON.GET key; COMMAND; s3cret; CONFIG s3cret",
        &["SET", "CLIENT SETNAME", "AUTH", "JSON.GET", "COMMAND", "?", "CONFIG ?"],
    );
}

#[test]
fn blocking_commands_may_block_outside_transactions() {
    after("blpop q 0; WAIT 1 0; LPOP q", &["BLPOP (may block)", "WAIT (may block)", "LPOP"]);
    after("XREAD COUNT 1 block 0 STREAMS s $; XREAD STREAMS block 0", &["XREAD (may block)", "XREAD"]);
    after("XREADGROUP GROUP streams c BLOCK 0 STREAMS s >", &["XREADGROUP (may block)"]);
    after("XREADGROUP GROUP block block STREAMS s >", &["XREADGROUP"]);
    after("MULTI; BLPOP q 0; EXEC; BLPOP q 0", &["MULTI", "BLPOP", "EXEC", "BLPOP (may block)"]);
}

#[test]
fn the_error_code_decides_the_outcome() {
    let server_errors = "LOADING READONLY MISCONF OOM BUSY MASTERDOWN CLUSTERDOWN TRYAGAIN NOREPLICAS";
    for code in server_errors.split(' ') {
        after("GET k", &["GET"]).reply(format!("-{code} because\r\n"), &["ServerError"]);
    }
    for error in ["ERR no OOM", "WRONGTYPE", "NOSCRIPT", "MOVED 1 db:6379", "BUSYGROUP exists"] {
        after("GET k", &["GET"]).reply(format!("-{error}\r\n"), &["Rejected"]);
    }

    let errors = [
        "!7\r\nLOADING\r\n",
        "-ERR max number of clients reached\r\n",
        "-ERR Error running script (call to f_1): @user_script:1: -READONLY You can't write\r\n",
    ];
    for error in errors {
        after("GET k", &["GET"]).reply(error, &["ServerError"]);
    }
}

#[test]
fn a_reply_of_any_type_ends_with_its_last_byte() {
    let replies = [
        "+OK\r\n",
        "$-1\r\n",
        "*-1\r\n",
        "*0\r\n",
        "$0\r\n\r\n",
        "$6\r\n-OOM\r\n\r\n",
        "*2\r\n*2\r\n:1\r\n*0\r\n-OOM\r\n",
        "%2\r\n_\r\n#t\r\n,1.5\r\n~2\r\n(1\r\n=5\r\ntxt:a\r\n",
        "|1\r\n+ttl\r\n:1\r\n*2\r\n|1\r\n+ttl\r\n:1\r\n:1\r\n>1\r\n+push\r\n:2\r\n",
        ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n:1\r\n",
        &commands("message a b"),
        &confirmation('*', "subscribe", 1),
    ];
    let mut connection = Connection::default();
    for reply in replies {
        let (start, last) = reply.split_at(reply.len() - 1);
        connection.request(commands("GET k"), &["GET"]).reply(start, &[]).reply(last, &["Success"]);
    }
}

#[test]
fn only_the_first_inline_command_is_strict() {
    Connection::default()
        .request("GET /key\r\n", &["GET"])
        .request(format!("\r\nconfig  get a\n{}", commands("PING")), &["CONFIG GET", "PING"])
        .reply(":1\r\n:2\r\n", &["Success", "Success"])
        .request("stats\r\n", &["Rejected", "bytes"]);
}

#[test]
fn exec_has_the_outcome_of_its_transaction() {
    let cases = [
        ("+QUEUED\r\n*1\r\n_\r\n", ["Success", "Success"]),
        ("+QUEUED\r\n*-1\r\n", ["Success", "Rejected"]),
        ("+QUEUED\r\n*1\r\n-WRONGTYPE\r\n", ["Success", "Rejected"]),
        ("+QUEUED\r\n-EXECABORT Transaction discarded because of: OOM\r\n", ["Success", "ServerError"]),
        ("-READONLY\r\n-EXECABORT\r\n", ["ServerError", "ServerError"]),
        ("-ERR\r\n-EXECABORT\r\n", ["Rejected", "Rejected"]),
    ];
    let mut connection = Connection::default();
    for (replies, outcomes) in cases {
        connection.request(commands("MULTI; INCR k; EXEC"), &["MULTI", "INCR", "EXEC"]);
        connection.reply("+OK\r\n", &["Success"]).reply(replies, &outcomes);
    }
}

#[test]
fn a_subscription_ends_with_its_last_confirmation() {
    for marker in ['*', '>'] {
        let confirm = |name: &str, count: usize| confirmation(marker, name, count);
        let message = commands("message c hello").replacen('*', &marker.to_string(), 1);
        after("SUBSCRIBE a b; PSUBSCRIBE c*", &["SUBSCRIBE (may block)", "PSUBSCRIBE (may block)"])
            .reply(confirm("subscribe", 1), &[])
            .reply(confirm("subscribe", 2) + &message + &confirm("psubscribe", 3), &["Success", "Success"])
            .request(
                commands("PING; UNSUBSCRIBE; PUNSUBSCRIBE; LRANGE l 0 2"),
                &["PING", "UNSUBSCRIBE", "PUNSUBSCRIBE", "LRANGE"],
            )
            .reply(&message, &[])
            .reply(commands("pong "), &["Success"])
            .reply(confirm("unsubscribe", 2), &[])
            .reply(confirm("unsubscribe", 1), &["Success"])
            .reply(confirm("punsubscribe", 0), &["Success"])
            .reply(commands("message c hello"), &["Success"]);
    }
}

#[test]
fn an_array_is_a_message_only_while_subscribed_in_resp2() {
    let asked = ["SUBSCRIBE (may block)", "RESET", "LRANGE"];
    let message = commands("message c hello");
    after("SUBSCRIBE c; RESET; LRANGE l 0 2", &asked)
        .reply(confirmation('*', "subscribe", 1) + "+RESET\r\n" + &message, &["Success"; 3]);
    after("SUBSCRIBE c; LRANGE l 0 2", &[asked[0], asked[2]])
        .reply(confirmation('>', "subscribe", 1) + &message, &["Success"; 2]);
    after("SUBSCRIBE a b", &asked[..1]).reply("-NOAUTH\r\n", &["Rejected"]);
}

#[test]
fn commands_without_replies_are_no_exchanges() {
    after("CLIENT REPLY SKIP; SET k v; GET k", &["GET"]);
    after(
        "CLIENT REPLY off; CLIENT REPLY SKIP; DEL k; DEL k; CLIENT REPLY ON; GET k",
        &["CLIENT REPLY", "GET"],
    );
    after("CLIENT REPLY OFF; RESET; CLIENT REPLY OFF now; GET k", &["RESET", "CLIENT REPLY", "GET"]);
    after("CLIENT REPLY OFF; SET k v", &[]).close(&[]);
}

#[test]
fn replication_and_monitoring_fall_back() {
    after("PING; PSYNC ? -1", &["PING", "Rejected", "bytes"]).reply("+FULLRESYNC", &["Success"]);
    after("MONITOR", &["MONITOR (may block)"]).reply("+OK\r\n", &["Success"]).request("PING\r\n", &["bytes"]);
}

#[test]
fn an_unexpected_reply_falls_back() {
    for reply in ["VALUE", "$?", "$1\r\nab", "*-2\r\n", "%18446744073709551615\r\n"] {
        after("GET k", &["GET"]).reply(reply, &["Rejected"]);
    }
    after("GET k", &["GET"]).reply(":1\r\n:2\r\n", &["Success"]).request("PING\r\n", &["bytes"]);
}

#[test]
fn too_many_open_requests_fall_back() {
    let ping = commands("PING");
    let ends = [vec!["Rejected"; PIPELINE_MAX], vec!["bytes"]].concat();
    Connection::default()
        .request(ping.repeat(PIPELINE_MAX), &vec!["PING"; PIPELINE_MAX])
        .request(ping, &ends);
}
