//! Examples of HTTP.

use super::{Connection, Protocol, first_request};

const GET: &str = "GET / HTTP/1.1\r\nHost: shop\r\n\r\n";
const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

fn after_get() -> Connection {
    let mut connection = Connection::default();
    connection.request(GET, &["GET /"]);
    connection
}

#[test]
fn the_kind_has_no_values() {
    let cases = [
        ("POST /orders/17/pay?token=abc", "POST /orders/*/pay"),
        ("GET /users/ada@example.org/a%20b/", "GET /users/*/*/"),
        ("GET /abcdefghijklmnopqrs/abcdefghijklmnopqrst", "GET /abcdefghijklmnopqrs/*"),
        ("GET /cart;session=abc/grün#top", "GET /*/*"),
        ("GET http://ada:secret@shop/orders?a=/b", "GET /orders"),
        ("GET http://ada:secret@shop", "GET /"),
        ("CONNECT shop:443", "CONNECT *"),
        ("OPTIONS *", "OPTIONS *"),
    ];
    for (line, kind) in cases {
        let request = first_request(format!("{line} HTTP/1.1\r\n\r\n"));
        assert_eq!((request.protocol, request.kind.as_str()), (Protocol::Http, kind));
    }
}

#[test]
fn a_long_kind_is_cut() {
    let kind_of = |segments: usize| first_request(format!("GET {} HTTP/1.1\n\n", "/a".repeat(segments))).kind;
    assert_eq!(kind_of(38), format!("GET {}", "/a".repeat(38)));
    assert_eq!(kind_of(39), format!("GET {}/…", "/a".repeat(37)));
}

#[test]
fn the_status_decides_the_outcome() {
    let cases = [
        ("Success", [200, 201, 302, 399].as_slice()),
        ("Rejected", &[400, 404, 409, 499]),
        ("ServerError", &[408, 429, 500, 503]),
    ];
    for (outcome, statuses) in cases {
        for status in statuses {
            after_get().reply(format!("HTTP/1.1 {status} \r\ncontent-length: 0\r\n\r\n"), &[outcome]);
        }
    }
}

#[test]
fn pipelined_requests_end_with_the_last_byte_of_their_bodies() {
    let post = format!("POST /a HTTP/1.1\r\nContent-Length: {}\r\n\r\n{GET}\r\n", GET.len());
    Connection::default()
        .request(format!("{post}{GET}{GET}"), &["POST /a", "GET /", "GET /"])
        .reply("HTTP/1.1 500 Oops\r\nContent-Length: 2\r\n\r\nn", &[])
        .reply(format!("o{OK}HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\no"), &["ServerError", "Success"])
        .close(&["Unanswered"]);
}

#[test]
fn chunks_are_skipped_in_both_directions() {
    let chunked = "Content-Length: 1\r\nTransfer-Encoding: gzip, Chunked\r\n\r\nA;x=y\r\n0\r\n\r\n56789\r\n0\r\nSum: 1\r\n";
    Connection::default()
        .request(format!("PUT /a HTTP/1.1\r\n{chunked}\r\n{GET}"), &["PUT /a", "GET /"])
        .reply(format!("HTTP/1.1 200 OK\r\n{chunked}"), &[])
        .reply("\r\n", &["Success"])
        .reply(format!("HTTP/1.1 200 OK\r\n{chunked}"), &[])
        .close(&["Unanswered"]);
}

#[test]
fn the_close_ends_a_body_without_a_length() {
    after_get()
        .request(GET, &["GET /"])
        .reply(format!("HTTP/1.0 503 Busy\n\n{OK}"), &[])
        .close(&["ServerError", "Unanswered"]);
    after_get().reply("HTTP/1.0 200 OK\r\n", &[]).close(&["Unanswered"]);
}

#[test]
fn some_responses_have_no_body() {
    Connection::default()
        .request(format!("HEAD / HTTP/1.1\r\n\r\n{GET}{GET}"), &["HEAD /", "GET /", "GET /"])
        .reply("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", &["Success"])
        .reply("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\n\r\n", &[])
        .reply("HTTP/1.1 204 No Content\r\n\r\n", &["Success"])
        .reply("HTTP/1.1 304 Not Modified\r\nContent-Length: 9\r\n\r\n", &["Success"]);
}

#[test]
fn a_response_may_overtake_the_body_of_its_request() {
    Connection::default()
        .request("POST /a HTTP/1.1\r\nContent-Length: 4\r\n\r\nab", &["POST /a"])
        .reply(OK, &["Success"])
        .request(format!("cd{GET}"), &["GET /"]);
}

#[test]
fn a_stream_of_events_counts_at_its_head() {
    let events = "GET /events HTTP/1.1\r\nAccept: text/plain, text/event-stream;q=0.9\r\n\r\n";
    Connection::default()
        .request(format!("{events}{GET}"), &["GET /events (may block)", "GET /"])
        .reply("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", &["Success"])
        .reply("1\r\na\r\n0\r\n\r\n", &[])
        .reply("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n", &["Success"])
        .close(&[]);
}

#[test]
fn another_protocol_follows_an_upgrade_or_a_tunnel() {
    let upgrade = "GET /chat HTTP/1.1\r\nUpgrade: websocket\r\n\r\n";
    Connection::default()
        .request(upgrade, &["GET /chat (may block)"])
        .reply(OK, &["Success"])
        .request(upgrade, &["GET /chat (may block)"])
        .reply("HTTP/1.1 101 Switching Protocols\r\n\r\n", &["Success"])
        .request(GET, &["bytes"]);
    Connection::default()
        .request("CONNECT shop:80 HTTP/1.1\r\n\r\n", &["CONNECT *"])
        .reply("HTTP/1.1 200 OK\r\n\r\n", &["Success"])
        .request(GET, &["bytes"]);
}

#[test]
fn unclear_framing_falls_back() {
    let long = format!("Cookie: {}", "a".repeat(64 * 1024));
    for field in ["Content-Length: x", "Content-Length: 1, 2", "Transfer-Encoding: gzip", "no colon", &long] {
        after_get().request(format!("POST / HTTP/1.1\r\n{field}\r\n\r\n"), &["Rejected", "bytes"]);
    }
    for chunk in ["x\r\n", "1\r\nab\r\n"] {
        after_get()
            .reply(format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{chunk}"), &["Rejected"]);
    }
    after_get().reply(OK, &["Success"]).reply(OK, &[]).request(GET, &["bytes"]);
}
