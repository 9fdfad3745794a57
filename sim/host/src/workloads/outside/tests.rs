//! The stand-in with bytes for input. `tests/stacks/outside.rs` has real clients.

use std::path::Path;

use firedrill::file::Problems;
use firedrill::scenario::{Capabilities, Dialect, DrillSpec, Vocabulary};
use proptest::prelude::*;
use serde_json::json;

use super::template::Template;
use super::*;

const SECTION: &str = r#"
[outside.pay]
host = "api.pay.example"
answer."POST /v1/charges" = '{"id": "ch_{id}", "amount": {request.amount}, "note": "for {request.meta.order}"}'
answer."GET /v1/charges/{id}" = '{"id": "{id}"}'
answer."GET /v1/charges/latest" = "latest"
answer."PUT /files/**" = { status = 204, headers = { ETag = "{number}" } }
answer."POST /?Action=Send" = "<sent>{request.Text}</sent>"
"#;

struct Harness {
    routes: Routes,
    memory: Memory,
    troubles: Vec<OutsideTrouble>,
}

impl Harness {
    fn new() -> Self {
        let mut dialect = Dialect::from(Vocabulary::default());
        dialect.capabilities = Capabilities::LINUX;
        let drill = DrillSpec::parse(
            SECTION,
            Path::new("stack.toml"),
            &|path| std::fs::read_to_string(path),
            &dialect,
        );

        let service = drill.unwrap().stack.unwrap().services.remove(0);
        let routes = Routes::read(&service.outside.unwrap().answers.unwrap(), None, &mut Problems::default());
        Self { routes, memory: Memory::default(), troubles: Vec::new() }
    }

    /// All bytes that one connection gets, and whether it is closed.
    fn converse<'b>(&mut self, pieces: impl IntoIterator<Item = &'b [u8]>) -> (Vec<u8>, bool) {
        let Self { routes, memory, troubles } = self;
        let mut service = Service { routes, memory, host: 0, unix_seconds: 0, troubles };
        let mut conversation = Conversation::default();

        let replies: Vec<_> =
            pieces.into_iter().flat_map(|piece| conversation.receive(piece, &mut service)).collect();
        (replies.concat(), conversation.is_over())
    }

    fn ask(&mut self, line: &str, headers: &str, body: &str) -> Response {
        let request = format!("{line} HTTP/1.1\r\n{headers}Content-Length: {}\r\n\r\n{body}", body.len());
        let (reply, is_over) = self.converse([request.as_bytes()]);

        assert!(!is_over);
        Response::parse(&reply, false, false).unwrap().0
    }
}

#[test]
fn an_answer_has_fresh_ids_and_the_values_of_json_or_of_a_form() {
    let mut harness = Harness::new();
    let form = "Content-Type: application/x-www-form-urlencoded\r\n";

    let first =
        harness.ask("POST /v1/charges", "", r#"{"amount": 5, "meta": {"order": "a\"b"}}"#).json().unwrap();
    let second = harness.ask("POST /v1/charges", form, "amount=7&meta%5Border%5D=c+d").json().unwrap();

    assert_eq!([&first["amount"], &first["note"]], [&json!(5), &json!("for a\"b")]);
    assert_eq!([&second["amount"], &second["note"]], [&json!(7), &json!("for c d")]);
    assert_ne!(first["id"], second["id"]);
    assert_eq!(harness.troubles, []);
}

#[test]
fn the_most_specific_route_answers() {
    let mut harness = Harness::new();

    assert_eq!(harness.ask("GET /v1/charges/ch_9", "", "").text(), r#"{"id": "ch_9"}"#);
    assert_eq!(harness.ask("GET /v1/charges/latest", "", "").text(), "latest");
    assert_eq!(harness.ask("PUT /files/2026/a.pdf", "", "x").headers.get("etag"), Some("3"));
    assert_eq!(harness.ask("POST /?Action=Send&Text=a%3Cb", "", "").text(), "<sent>a&lt;b</sent>");
}

#[test]
fn a_repeated_idempotency_key_gets_the_first_answer() {
    let mut harness = Harness::new();
    let mut charge =
        |key: &str| harness.ask("POST /v1/charges", &format!("Idempotency-Key: {key}\r\n"), "{}");

    let [first, other, again] = [charge("a"), charge("b"), charge("a")];

    assert_eq!(first, again);
    assert_ne!(first, other);
}

#[test]
fn a_missing_route_or_field_is_reported() {
    let mut harness = Harness::new();

    assert_eq!(harness.ask("DELETE /v1/charges/ch_9", "", "").status, 404);
    assert_eq!(harness.ask("POST /?Action=List", "", "").status, 404);
    assert_eq!(
        harness.ask("POST /v1/charges", "", r#"{"meta": {"order": 1}}"#).json().unwrap()["amount"],
        json!(null)
    );

    let no_route =
        |kind: &str, route: &str| OutsideTrouble::NoRoute { kind: kind.to_owned(), route: route.to_owned() };
    let no_field =
        OutsideTrouble::NoField { kind: "POST /v1/charges".to_owned(), field: "amount".to_owned() };
    assert_eq!(
        harness.troubles,
        [
            no_route("DELETE /v1/charges/*", "DELETE /v1/charges/{id}"),
            no_route("POST /?Action=List", "POST /?Action=List"),
            no_field
        ]
    );
}

#[test]
fn a_client_that_waits_is_told_to_continue() {
    let head = b"PUT /files/a HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n";
    let (reply, _) = Harness::new().converse([&head[..], b"a", b"b"]);

    assert!(reply.starts_with(b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 "));
}

#[test]
fn an_oversized_or_malformed_request_costs_only_its_connection() {
    let put = "PUT /files/a HTTP/1.1\r\n";
    let huge_chunk =
        format!("{put}Transfer-Encoding: chunked\r\n\r\n2000000\r\n{}", "x".repeat(BODY_BYTES_MAX + 1));

    let mut harness = Harness::new();
    for (request, status) in [
        ("EHLO shop.example\r\n".to_owned(), 400),
        ("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_owned(), 400),
        (format!("{put}Content-Length: -1\r\n\r\n"), 400),
        (format!("{put}Transfer-Encoding: chunked\r\n\r\nxyz\r\n"), 400),
        (format!("{put}Cookie: {}", "x".repeat(70_000)), 431),
        (format!("{put}Content-Length: 99999999999\r\n\r\n"), 413),
        (huge_chunk, 413),
    ] {
        let (reply, is_over) = harness.converse([request.as_bytes()]);

        assert_eq!((Response::parse(&reply, false, false).unwrap().0.status, is_over), (status, true));
        assert_eq!(harness.ask("PUT /files/a", "", "x").status, 204);
    }
}

#[test]
fn a_typo_in_an_answer_is_refused() {
    assert!(Template::of_body(r#"{"a": {amount}}"#, &[]).unwrap_err().contains("{request.amount}"));
    assert!(Template::of_body(r#"{"a": 1,}"#, &[]).unwrap_err().contains("not JSON"));
}

const REQUESTS: &str = "POST /v1/charges HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{\"amo\r\n8\r\nunt\": 5}\r\n0\r\n\r\n\r\n\
    POST /?Action=Send HTTP/1.1\r\nContent-Type: x-www-form-urlencoded\r\nContent-Length: 8\r\n\r\nText=%41\
    GET /v1/charges/7 HTTP/1.1\r\nConnection: close\r\n\r\n";

proptest! {
    #[test]
    fn replies_to_damaged_requests_do_not_depend_on_how_those_are_cut(
        edits in prop::collection::vec((0..REQUESTS.len(), any::<u8>()), 0..4),
        piece in 1..40_usize,
    ) {
        let mut bytes = REQUESTS.as_bytes().to_vec();
        edits.iter().for_each(|(position, byte)| bytes[*position] = *byte);

        let (whole, _) = Harness::new().converse([&bytes[..]]);
        let (in_pieces, _) = Harness::new().converse(bytes.chunks(piece));

        prop_assert_eq!(&whole, &in_pieces);
        if edits.is_empty() {
            prop_assert_eq!(String::from_utf8_lossy(&whole).matches("HTTP/1.1 200").count(), 3);
        }
    }

    #[test]
    fn an_accepted_json_answer_stays_json_with_any_value(
        text in r#"(\{|\}|\[|\]|"a"|"|:|,|\\|é|\{request.a\}|"\{request.a\}"){0,7}"#,
        value in ".{0,6}",
    ) {
        let text = format!("[{text}]");
        if let Ok(template) = Template::of_body(&text, &[]) {
            let request = Request { body: json!({ "a": value }).to_string().into_bytes(), ..Request::default() };
            let fresh = Fresh { number: 1, salt: 0, unix_seconds: 1 };
            let filled = template.fill(fresh, &Fields::of(&request), &mut Vec::new());

            // A placeholder behind a backslash would complete an escape.
            prop_assume!(!text.contains("\\{"));
            prop_assert!(serde_json::from_str::<serde_json::Value>(&filled).is_ok(), "{}", filled);
        }
    }

    #[test]
    fn any_route_is_refused_or_can_be_matched(route in r"(GET |POST |/|\*|\{|\}|\?|=|&|%|é|a){0,10}", target in r"(/|\?|=|%|é|a){0,8}") {
        let request = Request { method: "GET".to_owned(), target, ..Request::default() };

        if let Some(pattern) = Pattern::parse(&route) {
            let is_match = pattern.matches(&request, &Fields::of(&request));
            prop_assert!(!is_match || !route.starts_with("POST "));
        }
    }
}
