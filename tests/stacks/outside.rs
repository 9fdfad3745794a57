//! Outside services and error replies, with real clients. `sim/host/src/workloads` tests the stand-in and the count of effects alone.

use serde_json::Value;

use super::situations::{cells, edited};
use super::{IDLE, Stack, assert_has, lines};

const PAY: &str = r#"
[outside.pay]
host = "api.pay.example"
answer."POST /v1/charges" = '{"number": {number}, "amount": {request.amount}}'
"#;

/// Prints the status, `Retry-After` and the body of each charge.
const CHARGE: &str = r#"charge() { curl -sS -w ' %{http_code} %header{retry-after}\n' "$1/v1/charges" -d amount=5 -H "Idempotency-Key: $2"; }"#;

/// A mock that prints each request that it carries out.
const MOCK: &str = "from http.server import *
class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        print('carried out', len(self.rfile.read(int(self.headers['Content-Length']))))
        self.wfile.write(b'HTTP/1.0 200 OK\\r\\nContent-Length: 2\\r\\n\\r\\nok')
    def log_message(self, *_): pass
HTTPServer(('', 9000), Handler).serve_forever()";

fn with_client(sections: &str, script: &str) -> Stack {
    Stack::new(&format!("client.user.program = 'sh -e user.sh'\n{sections}"))
        .with("user.sh", &format!("{CHARGE}\n{script}"))
        .with("mock.py", MOCK)
}

/// What the client has printed, without times.
fn printed(run: &Value) -> Vec<String> {
    let of_user = |line: String| Some(line.split_once(" user ")?.1.trim().to_owned());
    lines(run, "")
        .into_iter()
        .filter_map(of_user)
        .filter(|line| !["boots", "exits with code 0"].contains(&line.as_str()))
        .collect()
}

/// `examples/checkout`, with one of its bugs.
fn checkout(bug: &str) -> Stack {
    let text =
        include_str!("../../examples/checkout/checkout.toml").replace("shop.py", &format!("shop.py {bug}"));
    let stack = Stack::new(&format!("{}age = '0s'", text.replace("./visit.sh", "sh visit.sh")))
        .with("shop.py", include_str!("../../examples/checkout/shop.py"))
        .with("visit.sh", include_str!("../../examples/checkout/visit.sh"));
    edited(stack, "time_limit = '5s'", "time_limit = '12s'")
}

fn with_steps(stack: Stack, steps: &str) -> Stack {
    let text = format!("step = [{steps}]\n{}", stack.read("stack.toml"));
    stack.with("stack.toml", &text)
}

#[tier::ci]
#[test]
fn a_stand_in_answers_with_and_without_tls_and_remembers_keys_through_an_outage() {
    let script = "charge https://api.pay.example a; charge http://api.pay.example:8080 b; sleep 4; charge https://api.pay.example:8443 a";
    let run =
        with_steps(with_client(PAY, script), "{ at = '1s', stop = 'pay' }, { at = '3s', restart = 'pay' }")
            .run(0);

    let answer = |number| format!(r#"{{"number": {number}, "amount": 5}} 200"#);
    assert_eq!(printed(&run), [answer(1), answer(2), answer(1)]);
}

#[tier::ci]
#[test]
fn only_a_bundle_gets_the_authority_and_only_inside_the_drill() {
    let bundle = std::fs::read_to_string("/etc/ssl/certs/ca-certificates.crt").unwrap();
    let one = bundle.split_inclusive("-----END CERTIFICATE-----\n").next().unwrap();
    let script = "get() { curl -s -o /dev/null --capath /none --cacert $1 https://api.pay.example/v1/charges -d amount=1 && echo ok || echo $?; }
        get own.pem; get pinned.pem; get /run/drill-ca.pem";

    let stack = with_client(PAY, script).with("own.pem", &bundle).with("pinned.pem", one);
    let run = stack.run(0);

    assert_eq!(printed(&run), ["ok", "60", "ok"]);
    assert_has(&run["basis"]["skipped"], "user has rejected the certificate of pay");
    assert_eq!(stack.read("own.pem"), bundle);
}

#[tier::ci]
#[test]
fn the_lines_that_run_prints_make_a_call_work() {
    let mut stack = with_client(
        &format!("service.idle.{IDLE}\n"),
        "curl -sSf https://api.shipping.example/v2/labels -d x=1",
    );

    for expected in ["[outside.shipping]\nhost = \"api.shipping.example\"", "answer.\"POST /v2/labels\" = "] {
        let (code, out, _) = stack.call("run stack.toml");
        let (_, advice) = out.split_once("fill in the answers:\n\n").unwrap();
        let proposed: Vec<&str> = advice.lines().take_while(|line| !line.is_empty()).map(str::trim).collect();

        assert_eq!(code, 1);
        assert!(proposed.join("\n").contains(expected), "{out}");

        let text = stack.read("stack.toml");
        let new_lines = proposed.iter().filter(|line| !text.contains(**line)).map(|line| format!("{line}\n"));
        stack = stack.with("stack.toml", &new_lines.fold(text.clone(), |text, line| text + &line));
    }
    stack.run(0);
}

#[tier::ci]
#[test]
fn an_oversized_or_malformed_request_costs_only_its_connection() {
    let script = "head -c 17000000 /dev/zero | curl -s -o /dev/null -w '%{http_code}\\n' -H Expect: --data-binary @- https://api.pay.example/v1/charges
        curl -s -o /dev/null -w '%{http_code}\\n' -X 'NO GOOD' https://api.pay.example/
        curl -s -o /dev/null http://api.pay.example:443/ || echo refused
        charge https://api.pay.example a";

    let run = with_client(PAY, script).run(0);

    assert_eq!(printed(&run), ["413", "400", "refused", r#"{"number": 1, "amount": 5} 200"#]);
    assert_has(&run["basis"]["skipped"], "larger than 16 MiB");
}

#[tier::ci]
#[test]
fn a_real_server_gets_the_plaintext_and_its_errors_come_before_or_after_its_work() {
    let outside =
        "outside.pay = { host = 'api.pay.example', program = 'python3 -S mock.py', ready.port = 9000 }";
    let dependency = "service.pay = { program = 'python3 -S mock.py', ready.port = 9000, dependency = true }";
    let steps = "{ at = '0s', error_reply = { target = 'pay', status = 429, times = 1, kind = 'POST /v1/charges' } },
        { at = '0s', error_reply = { target = 'pay', kind = 'GET /other' }, for = '1s' },
        { when = { log = 'carried out' }, after = '500ms', error_reply = { target = 'pay', status = 500, after_effect = true, times = 1 } }";

    for (section, url) in [(outside, "https://api.pay.example"), (dependency, "http://pay:9000")] {
        let script = format!(
            "charge {url} a; charge {url} b; sleep 1; charge {url} c; head -c 900000 /dev/zero | curl -sS --data-binary @- {url}/big; echo"
        );
        let run = with_steps(with_client(section, &script), steps).run(0);

        let endings: Vec<String> =
            printed(&run).iter().map(|line| line.rsplit('}').next().unwrap().trim().to_owned()).collect();
        assert_eq!(endings, ["429 1", "ok 200", "500", "ok"]);
        assert_eq!(lines(&run, "carried out 8").len(), 2);
        assert_eq!(lines(&run, "carried out 900000").len(), 1);
    }
}

#[tier::nightly]
#[test]
fn each_planted_bug_of_the_checkout_fails_its_check() {
    for (bug, faults, check) in [
        ("double", "error_reply", "no outside effect happens twice"),
        ("lost", "error_reply", "no outside effect is lost"),
        ("ignored", "error_reply", "no outside effect is lost"),
        ("orphan", "error_reply", "no outside effect happens without its write being stored"),
    ] {
        let report =
            checkout(bug).json(&format!("fuzz stack.toml --faults {faults} --seeds 0..3 --shrink-for 0s"), 1);
        assert_has(&report["failures"], &format!("check on visit: {check}"));
    }
}

#[tier::ci]
#[test]
fn the_correct_checkout_survives_error_replies() {
    let report = checkout("").json("fuzz stack.toml --faults error_reply --seeds 0..3", 0);

    assert_eq!(cells(&report, "survived"), ["mail error reply", "payments error reply"]);
    assert_has(&report["basis"]["properties"], "no outside effect happens twice");
}

#[tier::ci]
#[test]
fn without_a_delivery_a_double_charge_is_reported_and_does_not_fail() {
    let stack = edited(checkout("double"), "delivery = \"exactly-once\"", "");
    let report = stack.json("fuzz stack.toml --faults error_reply --seeds 0..3", 0);

    assert_eq!(cells(&report, "reported"), ["payments error reply"]);
    assert_has(&report["reported_effects"], "POST /orders: payments POST /v1/charges twice");
}

#[tier::ci]
#[test]
fn a_failure_shows_its_calls_without_their_credentials() {
    let stack = checkout("double");
    let shop = stack.read("shop.py").replace(r#""currency": "eur""#, r#""api_key": "sk_live_51Hx9""#);
    let step =
        "{ at = '1s', error_reply = { target = 'payments', status = 500, after_effect = true, times = 1 } }";

    let (code, out, _) = with_steps(stack.with("shop.py", &shop), step).call("run stack.toml");

    assert_eq!(code, 1, "{out}");
    assert_eq!(out.matches("payments: POST /v1/charges").count(), 2, "{out}");
    assert!(out.contains("\"***\"") && !out.contains("sk_live"), "{out}");
}

#[tier::ci]
#[test]
fn the_calls_of_jobs_to_a_mock_are_counted_too() {
    let text = "service.mail = { program = 'python3 -S mock.py', ready.port = 9000, dependency = true, delivery = 'exactly-once' }
        [jobs]
        submit = 'curl -sSf --retry 1 mail:9000/send -d job={id} && echo {id} >>jobs.txt'
        count = 'cat jobs.txt'
        setup = ': >jobs.txt'
        delivery = 'exactly-once'";
    let stack = |error: &str| {
        with_steps(Stack::new(text).with("mock.py", MOCK), &format!("{{ at = '1s', error_reply = {error} }}"))
    };

    stack("{ target = 'mail', times = 1 }").run(0);
    let run = stack("{ target = 'mail', status = 500, after_effect = true, times = 1 }").run(1);
    assert_has(&run["violation"], "finds an outside effect twice: `POST /send` of mail");
}

#[tier::ci]
#[test]
fn a_count_that_fails_now_and_then_hides_no_lost_effect_of_a_job() {
    let text = "service.mail = { program = 'python3 -S mock.py', ready.port = 9000, dependency = true, delivery = 'at-least-once' }
        [jobs]
        submit = 'curl -sS mail:9000/send -d job={id}; echo {id} >>jobs.txt'
        count = 'sh count.sh'
        setup = ': >jobs.txt'
        delivery = 'at-least-once'
        [liveness]
        settle_within = '5s'";
    // After the three jobs of the set-up, every second call fails.
    let count =
        "test $(wc -l <jobs.txt) -gt 3 && rm answered 2>/dev/null && exit 1; touch answered; cat jobs.txt";

    let stack = Stack::new(text).with("mock.py", MOCK).with("count.sh", count);
    let run = with_steps(stack, "{ at = '1s', error_reply = { target = 'mail', times = 1 } }").run(1);
    assert_has(&run["violation"], "no outside effect is lost");
}

#[test]
fn a_delivery_that_nothing_is_tied_to_does_not_pass() {
    let jobs = "jobs = { submit = 'echo {id} >>jobs.txt', count = 'cat jobs.txt', setup = ': >jobs.txt', delivery = 'exactly-once' }";
    let run = Stack::new(&format!("{jobs}\n{PAY}delivery = 'exactly-once'")).run(4);

    assert_has(&run["basis"]["skipped"], "the `delivery` of pay is not judged");
}

#[tier::ci]
#[test]
fn retries_without_a_pause_get_a_warning_and_pass() {
    for (pause, is_storm) in [("", true), ("sleep 0.1;", false)] {
        let text = format!(
            "service.worker.program = \"bash -c 'while :; do : 2>/dev/null </dev/tcp/pay/1 || true; {pause} done 2>/dev/null'\"\nservice.pay.{IDLE}"
        );
        let run = Stack::new(&text).run(0);

        assert_eq!(
            run["basis"]["skipped"].to_string().contains("worker seems to retry without a pause"),
            is_storm,
            "{}",
            run["basis"]
        );
    }
}

#[test]
fn a_file_chooses_its_date_and_a_certificate_from_the_future_names_it() {
    let script = "date -u +%F; echo 'verify failed: certificate is not yet valid'";

    for (key, date) in [("", "2026-01-01"), ("config.date = '2031-05-17'\n", "2031-05-17")] {
        let run = with_client(&format!("{key}service.idle.{IDLE}"), script).run(0);

        assert_eq!(printed(&run)[0], date);
        assert_has(&run["basis"]["skipped"], &format!("the drill begins on {date}"));
    }
}

#[test]
fn mistakes_in_these_sections_are_explained() {
    for (text, expected) in [
        ("outside.pay.answer.'GET /' = 'x'", "needs `host`"),
        ("outside.pay.host = 'https://api.pay.example'", "is no host name"),
        ("outside.pay = { host = 'a.example', answer.'/v1/charges' = 'x' }", "is no route"),
        ("outside.pay = { host = 'a.example', answer.'GET /' = '{\"a\": {amount}}' }", "{request.amount}"),
        ("outside.pay = { host = 'a.example', answers.'GET /' = 'x' }", "unknown key `answers`"),
        ("outside.pay = { host = 'a.example', program = 'true', answer.'GET /' = 'x' }", "has no stand-in"),
        (
            "outside.pay = { host = 'a.example', delivery = 'at-most-once' }",
            "nothing would check this `delivery`",
        ),
        ("outside.pay.host = 'a.example'\nconfig.date = '2027-02-30'", "`date` must be a day"),
        (
            "outside.pay.host = 'a.example'\nstep = [{ at = '1s', error_reply = { target = 'pay', after_effect = true } }]",
            "has had no effect",
        ),
    ] {
        let (code, _, err) = Stack::new(text).call("run stack.toml");
        assert!(code == 2 && err.contains(expected), "{text}: {err}");
    }
}
