//! HAR files as they are saved, and their credentials.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use firedrill::file::Problems;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::app::{App, api_visit, form_visit};
use super::{Scratch, play, scenario};
use crate::workloads::Workload;
use crate::workloads::http::Request;

/// What the service gets from a file.
fn requests(bytes: &[u8]) -> Vec<Request> {
    let file = Scratch::new(bytes);
    let mut app = App::new(0, &[]);

    assert_eq!(play(&format!("[visit]\nhar = {:?}", file.0), &mut app).failed(), []);
    app.requests
}

fn error(bytes: &[u8]) -> Option<String> {
    error_of(&Scratch::new(bytes))
}

fn error_of(file: &Scratch) -> Option<String> {
    let scenario = scenario(&format!("[visit]\nhar = {:?}", file.0));
    let stack = scenario.stack.as_ref().unwrap();

    let mut problems = Problems::default();
    let workload =
        Workload::read(&stack.built_in[0], &std::collections::BTreeMap::new(), stack, &mut problems);
    let report = problems.finish(&scenario.files, workload).err()?;
    Some(format!("{report:?}"))
}

fn entries(har: &mut Value) -> &mut Vec<Value> {
    har["log"]["entries"].as_array_mut().unwrap()
}

#[test]
fn encodings_and_line_ends_give_the_same_visit() {
    let text = serde_json::to_string_pretty(&api_visit("/users", &[])).unwrap();
    let utf16 =
        |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    let marked = format!("\u{feff}{text}");

    let expected = requests(text.as_bytes());
    for variant in [
        marked.clone().into_bytes(),
        text.replace('\n', "\r\n").into_bytes(),
        text.replace('\n', "\r").into_bytes(),
        text.replace('é', "\\u00e9").into_bytes(),
        utf16(&marked, u16::to_le_bytes),
        utf16(&marked, u16::to_be_bytes),
        utf16(&text, u16::to_le_bytes),
    ] {
        assert!(requests(&variant) == expected);
    }
}

#[test]
fn what_recorders_add_or_spell_otherwise_gives_the_same_visit() {
    let plain = form_visit();
    let mut saved = plain.clone();

    for (second, entry) in entries(&mut saved).iter_mut().enumerate() {
        entry["startedDateTime"] = format!("2026-01-01T10:00:{second:02}.5+01:00").into();
        let encoded = BASE64_STANDARD.encode(entry["response"]["content"]["text"].as_str().unwrap());
        entry["response"]["content"] = json!({ "text": encoded, "encoding": "base64" });

        let headers = entry["request"]["headers"].as_array_mut().unwrap();
        for (name, value) in
            [(":authority", "localhost:3000"), ("accept-encoding", "br"), ("content-length", "1")]
        {
            headers.push(json!({ "name": name, "value": value }));
        }
    }

    let other = |method: &str, url: &str, status: i64| {
        json!({
            "startedDateTime": "2026-01-01T10:00:01+01:00",
            "request": { "method": method, "url": url },
            "response": { "status": status, "content": { "text": "LONE" } },
        })
    };
    entries(&mut saved).reverse();
    entries(&mut saved).extend([
        other("GET", "http://localhost:3000/app.css?v=1", 200),
        other("OPTIONS", "http://localhost:3000/page", 204),
        other("GET", "http://localhost:3000/aborted", -1),
        other("POST", "https://analytics.example/collect", 204),
        other("GET", "ws://localhost:3000/live", 101),
        other("GET", "data:image/png;base64,AAAA", 200),
    ]);

    let saved = saved.to_string().replace("LONE", "\\ud800 \\\\ud800 \\ud83d\\ude00");
    assert!(requests(saved.as_bytes()) == requests(plain.to_string().as_bytes()));
}

#[test]
fn a_form_that_is_saved_as_its_fields_is_put_together() {
    let mut har = form_visit();
    let fields =
        json!([{ "name": "username", "value": "alice" }, { "name": "password", "value": "correct horse" }]);
    entries(&mut har)[0]["request"]["postData"] = json!({ "params": fields });

    assert_eq!(
        requests(har.to_string().as_bytes())[0].body,
        b"username=alicezq00001&password=correct%20horse"
    );
}

#[test]
fn a_file_that_cannot_be_used_is_refused_with_the_cause() {
    let whole = api_visit("/users", &[]).to_string();
    let latin1: Vec<u8> = whole.chars().map(|char| char as u8).collect();
    let entry = json!({ "request": { "method": "GET", "url": "http://a/" }, "response": { "status": 200 } });
    let long = json!({ "log": { "entries": vec![entry; 201] } }).to_string();

    for (bytes, cause) in [
        (&b" \n"[..], "is empty"),
        (&whole.as_bytes()[..200], "is cut short"),
        (b"<html>", "is not JSON"),
        (b"{}", "lacks the list `log.entries`"),
        (br#"{"log": {"entries": []}}"#, "has no request to play"),
        (br#"{"log": {"entries": [{"request": {"method": "GET"}}]}}"#, "lacks `request.url` in its entry 1"),
        (b"PK\x03\x04", "is a ZIP archive"),
        (&latin1, "an encoding other than UTF-8 or UTF-16, as line 1 shows"),
        (long.as_bytes(), "has 201 requests to play, and the limit is 200"),
    ] {
        let error = error(bytes).unwrap();
        assert!(error.contains(cause), "{cause}: {error}");
    }
}

#[test]
fn a_large_file_is_refused_unread() {
    let file = Scratch::new(b"large");
    std::fs::File::options().write(true).open(&file.0).unwrap().set_len(1 << 40).unwrap();

    assert!(error_of(&file).unwrap().contains("the limit is 64 MiB"));
}

#[test]
fn recorded_credentials_are_secrets_in_each_spelling() {
    let mut har = form_visit();
    let basic = format!("Basic {}", BASE64_STANDARD.encode("alice:open sesame"));
    let headers =
        json!([{ "name": "Authorization", "value": basic }, { "name": "X-Api-Key", "value": "k-123456" }]);
    entries(&mut har)[1]["request"]["headers"] = headers;

    let file = Scratch::new(har.to_string().as_bytes());
    let drill = scenario(&format!("[visit]\nhar = {:?}", file.0));
    let mask = |text: &str| drill.secrets().mask(text).into_owned();

    assert_eq!(
        mask("correct horse, correct+horse, open sesame, k-123456, alice"),
        "***, ***, ***, ***, alice"
    );
    for user in ["alice", "alicezq00001", "alicezq000001", "alicezq0000001"] {
        assert!(mask(&BASE64_STANDARD.encode(format!("{user}:open sesame"))).ends_with("***"), "{user}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// The requests are planned and sent too, since that cuts them into parts and searches the answers.
    #[test]
    fn no_edit_of_a_file_causes_a_panic(
        edits in prop::collection::vec((0..9_usize, 0..5_usize, r#"([/?&=%:;"\\{}\[\]<> .@-]|é|1|id|Bob|zq00001|%C3|\r\n){0,14}"#), 1..4),
    ) {
        let mut har = form_visit();
        for (position, place, text) in edits {
            let entries = entries(&mut har);
            let position = position % entries.len();
            let entry = &mut entries[position];
            match place {
                0 => entry["request"]["url"] = format!("http://localhost:3000/{text}").into(),
                1 => entry["request"]["postData"]["text"] = text.into(),
                2 => entry["request"]["postData"]["text"] = json!({ "name": text, &text: [1, text] }).to_string().into(),
                3 => entry["request"]["headers"] = json!([{ "name": "X-Id", "value": text }, { "name": text, "value": "" }]),
                _ => entry["response"]["content"]["text"] = text.into(),
            }
        }

        let bytes = har.to_string().into_bytes();
        if error(&bytes).is_none() {
            let file = Scratch::new(&bytes);
            play(&format!("[visit]\nhar = {:?}", file.0), &mut App::new(0, &[]));
        }
    }

    #[test]
    fn any_bytes_are_refused_with_a_message(bytes: Vec<u8>) {
        prop_assert!(error(&bytes).is_some());
    }
}
