//! A club whose form for a bill takes the ids of members in fields that are not named like ids.

use serde_json::{Value, json};

use super::{Moment, Scratch, Server, play, response};
use crate::workloads::http::{Request, Response};

#[derive(Default)]
struct Club {
    /// An id is a position plus 1.
    members: Vec<String>,
    bills: Vec<String>,
}

impl Club {
    /// Only the two latest members can share a bill.
    fn route(&mut self, method: &str, path: &str, body: &str) -> Response {
        let latest = self.members.len();
        let values = |name: &str| -> Vec<&str> {
            body.split('&').filter_map(|field| field.strip_prefix(name)?.strip_prefix('=')).collect()
        };

        match (method, path) {
            ("POST", "/members") => {
                self.members.push(values("name")[0].to_owned());
                response(200, "<p>Welcome</p>")
            }
            ("GET", "/form") => {
                let option = |id: usize| format!("<option value=\"{id}\">{}</option>", self.members[id - 1]);
                response(
                    200,
                    format!("<select name=\"payer\">{}{}</select>", option(latest - 1), option(latest)),
                )
            }
            ("POST", "/bills") => {
                let [first, second] = [latest - 1, latest].map(|id| id.to_string());
                if values("payer") != [&first]
                    || values("guest") != [&first, &second]
                    || values("amount") != ["2"]
                {
                    return response(422, "<p>Not a valid choice</p>");
                }
                self.bills.push(values("title")[0].to_owned());
                response(200, "<p>Booked</p>")
            }
            ("GET", "/bills") => response(200, json!(self.bills)),
            _ => response(404, ""),
        }
    }
}

impl Server for Club {
    fn serve(&mut self, request: &Request, _: Moment) -> Option<Response> {
        Some(self.route(&request.method, request.path(), std::str::from_utf8(&request.body).unwrap()))
    }
}

fn recording() -> Scratch {
    let mut club = Club::default();
    let requests = [
        ("POST", "/members", "name=Annabel"),
        ("POST", "/members", "name=Bernard"),
        ("GET", "/form", ""),
        ("POST", "/bills", "title=Groceries&payer=1&guest=1&guest=2&amount=2"),
        ("GET", "/bills", ""),
    ];

    let entries = Value::from_iter(requests.map(|(method, path, body)| {
        let answer = club.route(method, path, body);
        json!({
            "request": {
                "method": method, "url": format!("http://localhost{path}"), "postData": { "text": body },
                "headers": [{ "name": "Content-Type", "value": "application/x-www-form-urlencoded" }],
            },
            "response": { "status": answer.status, "content": { "text": answer.text() } },
        })
    }));
    Scratch::new(json!({ "log": { "entries": entries } }).to_string().as_bytes())
}

#[test]
fn several_ids_of_a_form_are_taken_from_its_options_and_an_equal_amount_is_not() {
    let file = recording();

    let outcome = play(&format!("[visit]\nhar = {:?}", file.0), &mut Club::default());

    assert_eq!(outcome.setup_failure, None);
    assert!(outcome.learned.requests[3].taken.iter().all(|taken| taken.from == 3), "{outcome:?}");
    assert_eq!(outcome.learned.requests[3].shown_by, [5]);
}

#[test]
fn a_refusal_lists_the_possible_sources() {
    let file = recording();
    let refusal = |carry: &str| {
        let section = format!("[visit]\nhar = {:?}\ncarry = [{carry}]", file.0);
        play(&section, &mut Club::default()).setup_failure.unwrap()
    };

    for wrong in ["{ request = 4, field = 'payer', from = 1 }", "{ request = 4, field = 'amount', from = 3 }"]
    {
        let refusal = refusal(wrong);
        assert!(refusal.contains("`guest` from 3, `payer` from 3"), "{refusal}");
    }
}
