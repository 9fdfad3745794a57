//! What holds for any bytes: no panic, one end for each request, the same result however they are cut, and bounded memory.

use std::sync::LazyLock;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};

use super::super::exchange::KIND_CHARS_MAX;
use super::postgres::{STARTUP, bind, error, execute, message, parse, query, tags};
use super::redis::{commands, confirmation};
use super::{Decoder, Segment, decode, exchanges, recorded};

static RECORDED: LazyLock<Vec<Vec<Segment>>> = LazyLock::new(recorded::connections);

fn request(bytes: impl Into<Vec<u8>>) -> Segment {
    Segment { is_request: true, bytes: bytes.into() }
}

fn reply(bytes: impl Into<Vec<u8>>) -> Segment {
    Segment { is_request: false, bytes: bytes.into() }
}

fn sizes() -> impl Strategy<Value = Vec<usize>> {
    vec(1..40_usize, 1..6)
}

fn assert_invariants(segments: &[Segment], sizes: &[usize]) {
    let progress = decode(segments, &[usize::MAX]);
    assert_eq!(decode(segments, sizes), progress);
    assert_eq!(decode(segments, &[1]), progress);

    for (request, _) in exchanges(progress) {
        assert!(request.kind.chars().count() <= KIND_CHARS_MAX, "{request:?}");
        assert!(!request.kind.contains(char::is_control), "{request:?}");
    }
}

#[derive(Debug, Clone)]
enum Mutation {
    Replace(Index, u8),
    Insert(Index, u8),
    Truncate(Index),
    Repeat,
    SendEarlier,
}

fn mutation() -> impl Strategy<Value = Mutation> {
    let byte = || prop_oneof![any::<u8>(), select(b"\0\r\n -019*$".as_slice())];
    prop_oneof![
        (any::<Index>(), byte()).prop_map(|(at, byte)| Mutation::Replace(at, byte)),
        (any::<Index>(), byte()).prop_map(|(at, byte)| Mutation::Insert(at, byte)),
        any::<Index>().prop_map(Mutation::Truncate),
        Just(Mutation::Repeat),
        Just(Mutation::SendEarlier),
    ]
}

fn mutate(segments: &mut [Segment], index: usize, mutation: Mutation) {
    let bytes = &mut segments[index].bytes;
    match mutation {
        Mutation::Replace(at, byte) => *at.get_mut(bytes) = byte,
        Mutation::Insert(at, byte) => bytes.insert(at.index(bytes.len()), byte),
        Mutation::Truncate(at) => bytes.truncate(at.index(bytes.len()) + 1),
        Mutation::Repeat => bytes.extend_from_within(..),
        Mutation::SendEarlier => segments.swap(index, index.saturating_sub(1)),
    }
}

/// Well-formed messages in any order reach states that changed bytes rarely do.
fn postgres_messages() -> Vec<Segment> {
    let requests =
        [query("a"), parse("", "b"), bind("", ""), execute(""), message(b'D', "S\0"), message(b'C', "S\0")];
    let mut messages = Vec::from(requests.map(request));
    messages.extend(["S", "H", "c", "p"].map(tags).map(request));
    messages.extend(["1", "12C", "G", "Z", "R"].map(tags).map(reply));
    messages.push(reply(error("57P01")));
    messages
}

fn redis_messages() -> Vec<Segment> {
    let requests = ["GET k", "MULTI", "EXEC", "RESET", "SUBSCRIBE a b", "UNSUBSCRIBE", "CLIENT REPLY SKIP"];
    let mut messages = Vec::from(requests.map(commands).map(request));
    messages.push(request("ping\n"));
    messages.extend([":1\r\n", "-OOM\r\n", "*2\r\n", "|1\r\n", ">0\r\n"].map(reply));
    messages.extend([confirmation('*', "subscribe", 1), confirmation('>', "unsubscribe", 0)].map(reply));
    messages
}

/// Pieces of SQL that begin, end or separate tokens.
#[rustfmt::skip]
const SQL_PIECES: &[&str] = &[
    "'", "E'", "\\", "\"", "$", "$a$", "--", "/*", "*/", "\n", " ", "(", ")", "[", ",", ";", "::", ".", "-", "=", "1", "e", "_", "ü",
    "VALUES", "SET", "CLOSE",
];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    #[test]
    fn arbitrary_bytes_keep_the_invariants(
        start in select([b"".as_slice(), b"GET / HTTP/1.1\r\n\r\n", b"PING\r\n", STARTUP].to_vec()),
        rest in vec((any::<bool>(), vec(any::<u8>(), 0..20)), 0..6),
        sizes in sizes(),
    ) {
        let mut segments = vec![request(start)];
        segments.extend(rest.into_iter().map(|(is_request, bytes)| Segment { is_request, bytes }));
        assert_invariants(&segments, &sizes);
    }

    #[test]
    fn mutated_recordings_keep_the_invariants(
        connection in any::<Index>(),
        mutations in vec((any::<Index>(), mutation()), 0..4),
        sizes in sizes(),
    ) {
        let mut segments = connection.get(&RECORDED).clone();
        for (segment, mutation) in mutations {
            let index = segment.index(segments.len());
            mutate(&mut segments, index, mutation);
        }
        assert_invariants(&segments, &sizes);
    }

    #[test]
    fn a_flood_after_any_start_is_not_kept(
        connection in any::<Index>(),
        end in any::<Index>(),
        cut in any::<Index>(),
        byte in any::<u8>(),
    ) {
        let segments = connection.get(&RECORDED);
        let mut start = segments[..=end.index(segments.len())].to_vec();
        let last = start.len() - 1;
        mutate(&mut start, last, Mutation::Truncate(cut));

        let flood = Segment { is_request: start[last].is_request, bytes: vec![byte; 66 * 1024] };
        prop_assert!(stops_growing(&start, &[flood], 1));
    }

    #[test]
    fn messages_in_any_order_keep_the_invariants(
        postgres in vec(select(postgres_messages()), 0..24),
        redis in vec(select(redis_messages()), 0..24),
        sizes in sizes(),
    ) {
        assert_invariants(&[vec![request(STARTUP), reply(tags("Z"))], postgres].concat(), &sizes);
        assert_invariants(&[vec![request("PING\r\n")], redis].concat(), &sizes);
    }

    #[test]
    fn any_sql_keeps_the_invariants(pieces in vec(select(SQL_PIECES), 0..40), sizes in sizes()) {
        assert_invariants(&[request(STARTUP), request(query(&pieces.concat()))], &sizes);
    }

    #[test]
    fn no_quoted_value_changes_the_kind(pieces in vec(select(SQL_PIECES), 0..12)) {
        let value = pieces.concat();
        let standard = format!("'{}'", value.replace('\'', "''"));
        let escaped = format!("E'{}'", value.replace('\\', "\\\\").replace('\'', "\\'"));

        for literal in [standard, escaped, format!("$tag${value}$tag$")] {
            let segments = [request(STARTUP), request(query(&format!("SELECT {literal} FROM t")))];
            let (request, _) = exchanges(decode(&segments, &[usize::MAX])).remove(1);
            prop_assert_eq!(request.kind, "SELECT ? FROM t");
        }
    }
}

/// Whether the decoder stops growing while it gets `round` again and again. Its `Debug` output shows all that it holds.
fn stops_growing(start: &[Segment], round: &[Segment], rounds: usize) -> bool {
    let mut decoder = Decoder::default();
    let mut size_after = |segments: &[Segment], repeats: usize| {
        for segment in segments.iter().cycle().take(segments.len() * repeats) {
            let send = if segment.is_request { Decoder::request_bytes } else { Decoder::reply_bytes };
            send(&mut decoder, &segment.bytes, &mut Vec::new());
        }
        format!("{decoder:?}").len()
    };

    size_after(start, 1);
    let earlier = size_after(round, rounds);
    let later = size_after(round, rounds);

    // Counters gain digits.
    later <= earlier + 16
}

#[test]
fn nothing_endless_is_kept() {
    let get = || request("GET / HTTP/1.1\r\n\r\n");
    let ping = || request("PING\r\n");
    let starts = [
        vec![request("GET /")],
        vec![request("GET ")],
        vec![request("POST / HTTP/1.1\r\nContent-Length: 999999999\r\n\r\n")],
        vec![request("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n")],
        vec![get(), reply("HTTP/1.1 200 ")],
        vec![get(), reply("HTTP/1.1 200 OK\r\n\r\n")],
        vec![request("*")],
        vec![request("*1\r\n$999999999\r\n")],
        vec![ping(), reply("+")],
        vec![ping(), reply("!999999999\r\n")],
        vec![request(STARTUP), request(b"Q\x10\0\0\0")],
        vec![request(STARTUP), request(b"B\x10\0\0\0")],
        vec![request(STARTUP), reply(b"E\x10\0\0\0")],
        vec![request(STARTUP), reply(b"D\x10\0\0\0")],
    ];
    for start in starts {
        let filler = Segment { is_request: start.last().unwrap().is_request, bytes: vec![b'1'; 1024] };
        assert!(stops_growing(&start, &[filler], 70), "{start:?}");
    }

    assert!(stops_growing(&[ping()], &[reply("*1\r\n")], 1000));
    assert!(stops_growing(&[request(STARTUP)], &[request(tags("S"))], 17_000));
    assert!(stops_growing(&[], &[get()], 17_000));
}
