//! Unknown protocols, and telling them from the known ones.

use super::{Connection, Protocol, Request, first_request};

#[test]
fn a_request_lasts_until_the_next_reply_bytes() {
    Connection::default()
        .request(b"\x16\x03\x01", &["bytes"])
        .request("more", &[])
        .reply("", &[])
        .reply("one", &["Success"])
        .reply("two", &[])
        .request("", &[])
        .request("again", &["bytes"])
        .close(&["Unanswered"]);

    let request = Request { protocol: Protocol::Bytes, kind: String::new(), may_block: false };
    assert_eq!(first_request("?"), request);
}

#[test]
fn a_server_that_speaks_first_is_not_decoded() {
    Connection::default().reply("220 ready\r\n", &[]).request("GET / HTTP/1.1\r\n\r\n", &["bytes"]);
}

#[test]
fn a_similar_protocol_is_ruled_out_by_its_first_wrong_byte() {
    let starts: &[&[u8]] = &[
        b"PUT  ",
        b"GET  ",
        b"g",
        b"GETS",
        b"GET 1\n",
        b"GET /key\n",
        b"PUT k",
        b"PUT /key\r",
        b"PING\n",
        b"GET key HTTP/",
        b"OPTIONS * R",
        b"GET / HTTP/2",
        b"PRI",
        b"\r",
        b"*h",
        b"*1\r\n+",
        b"*1\r\n$1\r\nab",
        b"\0\x01",
        b"\0\0\0\x07",
        b"\0\0\xff\xff",
        b"\0\0\0\x20\0\x12",
        b"\0\0\0\x20\0\x03\0\0\0",
    ];
    for start in starts {
        let (last, plausible) = start.split_last().unwrap();
        Connection::default().request(plausible, &[]).request([*last], &["bytes"]).reply("OK", &["Success"]);
    }
}

#[test]
fn short_text_messages_are_bytes() {
    for message in ["PUT           1\n", "GET           1\n", "get k\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"]
    {
        Connection::default()
            .request(message, &["bytes"])
            .reply("1\n", &["Success"])
            .request(message, &["bytes"]);
    }
}

#[test]
fn a_reply_or_the_close_decides_an_ambiguous_start() {
    Connection::default().request("GET", &[]).reply("1", &["bytes", "Success"]);
    Connection::default().request(b"\0\0", &[]).close(&["bytes", "Unanswered"]);
}

#[test]
fn a_fallback_rejects_what_is_open() {
    Connection::default()
        .request("GET /a HTTP/1.1\r\n\r\nGET /b HTTP/1.1\r\n\r\n", &["GET /a", "GET /b"])
        .reply("?", &["Rejected", "Rejected"])
        .request("GET /c HTTP/1.1\r\n\r\n", &["bytes"]);
    Connection::default()
        .request("PING\r\n?", &["PING", "Rejected", "bytes"])
        .reply("+PONG\r\n", &["Success"]);
}

#[test]
fn nothing_happens_after_the_close() {
    Connection::default().close(&[]).request("?", &[]);
    Connection::default()
        .request("PING\r\n", &["PING"])
        .close(&["Unanswered"])
        .close(&[])
        .reply("+PONG\r\n", &[])
        .request("PING\r\n", &[]);
}
