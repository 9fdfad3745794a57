//! What clients send as a file says it, and what people are told when that does not work.

use firedrill::drill::Outcome;

use crate::calls::PYTHON;
use crate::{drill, play, told};

/// A server that answers every line by a function of Python, with more behind its `[config]`.
fn answers(answer: &str, speaks: &str) -> Outcome {
    let code = format!(
        "import socket
answer = lambda line: {answer}
print('2026-01-01 00:00:00,123 INFO listening', flush=True)
server = socket.create_server(('0.0.0.0', 9000))
while True:
  client = server.accept()[0]
  client.sendall(answer(client.recv(99).decode()).encode() + b'\\r\\n')
  client.close()"
    );
    play(
        &drill(
            1,
            &format!("{PYTHON} serve.py"),
            &format!("files = {{ \"serve.py\" = '''{code}''' }}\n{speaks}"),
        ),
        1,
    )
}

#[tier::needs(python)]
#[test]
fn a_request_that_is_never_carried_out_is_shown_with_its_answer() {
    let speaks = "write = \"TCP put {key} {length} {value}\"\nread = \"TCP get {key}\"\n";
    let outcome = answers("'END' if line.startswith('get') else 'ERROR'", speaks);
    let fact = outcome.violation.expect("no write is done").fact;
    let asked = fact.split_once("; a was asked \"TCP put ").unwrap_or_else(|| panic!("{fact}")).1;
    let (request, answer) = asked.split_once('"').expect("it ends");
    let [_, length, value] = request.split(' ').collect::<Vec<_>>()[..] else { panic!("{request}") };
    assert_eq!(length, value.len().to_string());
    let hint = ", and it says \"ERROR\"; no write was ever acknowledged, so the request may be wrong";
    assert_eq!(answer, hint);
}

#[tier::needs(python)]
#[test]
fn a_server_that_waits_for_more_than_a_request_has_says_nothing() {
    let speaks = "write = \"TCP put {key} {value}\"\nread = \"TCP get {key}\"\n";
    let outcome = answers("'END' if line.startswith('get') else client.recv(99).decode()", speaks);
    let fact = outcome.violation.expect("no write is done").fact;
    // Clients also came before it listened.
    assert!(fact.contains("; a was asked \"TCP ") && fact.contains(", and it says nothing;"), "{fact}");
}

#[tier::needs(python)]
#[test]
fn a_story_begins_with_the_boot_and_shows_each_time_once() {
    let speaks = "write = \"TCP put {key} {value}\"\nread = \"TCP get {key}\"\n\
                  [oracles.off]\nlinearizable = \"it stores nothing\"\n\
                  [[expect]]\nby = \"5s\"\nevent = { log = \"00:00:00,123 INFO\" }\n";
    let outcome = answers("'1'", speaks);
    let of_node = outcome.story.iter().filter(|entry| entry.node.is_some());
    let lines: Vec<&str> = of_node.map(|entry| &*entry.text).take(2).collect();
    assert_eq!(lines, ["boots", "INFO listening"]);
    assert_eq!(outcome.failure(), None, "a pattern still finds the time: {}", told(&outcome));
}

#[tier::needs(memcached)]
#[test]
fn clients_write_to_memcached_and_read_it() {
    let speaks =
        "write = \"TCP :11211 set {key} 0 0 {length}\\r\\n{value}\"\nread = \"TCP :11211 get {key}\"\n";
    let served = play(&drill(1, "memcached -l 0.0.0.0", speaks), 1);
    assert_eq!(served.failure(), None, "{}", told(&served));
    let answered = served.history.iter().filter(|call| call.answer.is_some() && !call.was_refused()).count();
    assert!(answered > served.history.len() / 2, "{answered} of {}", served.history.len());
    let power_loss = "[[step]]\nat = \"4s\"\nkill = \"a\"\n[[step]]\nat = \"5s\"\nrestart = \"a\"\n";
    let lost = play(&drill(1, "memcached -l 0.0.0.0", &format!("{speaks}{power_loss}")), 1);
    assert_eq!(lost.violation.map(|broken| broken.oracle), Some("linearizable"), "it has no disk");
}

#[tier::needs(python)]
#[test]
fn headers_are_sent_in_place_of_the_usual_ones() {
    let answer = "'HTTP/1.0 %d -\\r\\n' % (200 if 'X-Key: 7' in line and line.lower().count('host: ') == 1 and 'host: shop' in line else 401)";
    assert_eq!(answers(answer, "ready = 'GET /'\nheaders = { X-Key = '7', host = 'shop' }").failure(), None);
    assert!(answers(answer, "ready = 'GET /'").failure().is_some());
}

#[tier::needs(etcd)]
#[test]
fn clients_speak_the_v3_api_of_etcd() {
    let page = include_str!("../../../docs/reference/stacks.md");
    let speaks = page[page.find("write = 'POST :2379/v3").unwrap()..].split("```").next().unwrap();
    let program = "etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://a:2379";
    let outcome = play(&drill(1, program, speaks), 1);
    assert_eq!(outcome.violation, None);
    assert!(
        outcome
            .history
            .iter()
            .any(|read| matches!(read.answer, Some((_, firedrill::Answer::Value(Some(10..))))))
    );
}
