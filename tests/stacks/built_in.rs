//! `[visit]` and `[jobs]` with real programs. `sim/host/src/workloads/tests` has the rules by which they judge.

use serde_json::json;

use super::situations::{cells, edited};
use super::{IDLE, Stack, assert_has, lines};

/// `examples/notes`, with one of its bugs.
pub(super) fn notes(bug: &str) -> Stack {
    let text = include_str!("../../examples/notes/notes.toml")
        .replace("python3 web.py", &format!("python3 web.py {bug}"));
    let stack = Stack::new(&text.replace("./visit.sh", "sh visit.sh"))
        .with("web.py", include_str!("../../examples/notes/web.py"))
        .with("store.py", include_str!("../../examples/notes/store.py"))
        .with("visit.sh", include_str!("../../examples/notes/visit.sh"));
    edited(stack, "time_limit = '5s'", "")
}

/// Jobs are lines of a file on the client's own host.
const JOBS: &str = "[jobs]\nsubmit = 'echo {id} >>jobs.txt'\ncount = 'cat jobs.txt'\nsetup = ': >jobs.txt'\ndelivery = 'exactly-once'\n";

#[tier::ci]
#[test]
fn each_planted_bug_of_the_notes_fails_its_check() {
    let bugs = [
        ("lost", "acknowledged writes last"),
        ("half", "an unacknowledged write is whole or absent"),
        ("double", "no write appears twice"),
    ];
    let played = if tier::is_nightly!() { bugs.len() } else { 1 };

    for (bug, check) in &bugs[..played] {
        let report = notes(bug).json("fuzz stack.toml --faults reset --seeds 0..7 --shrink-for 0s", 1);
        assert_has(&report["failures"], &format!("check on visit: {check}"));
    }
}

#[tier::nightly]
#[test]
fn the_correct_notes_get_judged_cells_without_a_client_or_a_check() {
    let report = notes("").json("fuzz stack.toml --faults kill --seeds 0..4", 0);
    assert_has(&report["survival"]["controls"], "acknowledged writes last");
    assert!(cells(&report, "survived").contains(&"store power loss".to_owned()), "{report}");

    let unread = notes("")
        .with("visit.sh", "curl web:8000/users --json '{\"name\": \"al\", \"password\": \"secret\"}'");
    let report = unread.json("fuzz stack.toml --faults kill --seeds 0..4", 4);
    assert!(!cells(&report, "survived").contains(&"store power loss".to_owned()), "{report}");
}

#[tier::ci]
#[test]
fn a_har_file_goes_only_to_the_service_and_its_credentials_are_masked() {
    let server = "from http.server import *
class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        print('got', self.headers['Host'], self.headers['Authorization'])
        self.wfile.write(b'HTTP/1.0 200 OK\\r\\n\\r\\nhello')
HTTPServer(('', 8000), Handler).serve_forever()";
    let request = json!({
        "method": "GET",
        "url": "https://shop.example/hello?api_key=key-7f3a9c21",
        "headers": [{ "name": "authorization", "value": "Bearer hunter2-hunter2" }],
    });
    let har = json!({ "log": { "entries": [{ "request": request, "response": { "status": 200 } }] } });

    let stack = Stack::new(
        "service.web = { program = 'python3 -S web.py', ready.port = 8000 }\nvisit.har = 'shop.har'\n\
         check = [{ name = 'fails', after_recovery = 'false' }]",
    );
    let stack = stack.with("web.py", server).with("shop.har", &har.to_string());

    let run = stack.run(1);
    assert!(!lines(&run, "got shop.example Bearer ***").is_empty());
    assert_has(&run["warnings"], "writes are not judged");
    assert_eq!(run["basis"]["learned"]["requests"][0]["request"], "GET /hello");

    let (_, text, progress) = stack.call("fuzz stack.toml --seeds 0..1 --shrink-for 0s --keep found");
    let files = std::fs::read_dir(stack.0.join("found")).unwrap();
    let saved: String = files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    assert!(saved.contains("shop.har"));
    for output in [run.to_string(), text, progress, saved] {
        assert!(!output.contains("hunter2") && !output.contains("7f3a9c21"), "{output}");
    }
}

#[tier::needs(python)]
#[test]
fn a_command_that_sends_nothing_to_the_service_is_told_its_address() {
    let web = "service.web = { program = 'python3 -S -m http.server 8080', ready.port = 8080 }";
    let run = Stack::new(&format!("{web}\nvisit.command = 'true'")).run(3);
    assert_has(
        &run["violation"]["fact"],
        "sends no HTTP request to web; its requests have to go to http://web:8080",
    );
}

#[test]
fn jobs_can_be_commands() {
    let run = Stack::new(&format!("[service.db]\n{IDLE}\n{JOBS}")).run(0);
    assert_eq!(lines(&run, "job 100002 is accepted"), ["0 jobs job 100002 is accepted"]);
    assert_eq!(run["basis"]["properties"]["no job is lost"]["held"], 1);

    let step = "[[step]]\nat = '2s'\nrun = { on = 'jobs', command = 'sed -i 2d jobs.txt' }";
    let run = Stack::new(&format!("[service.db]\n{IDLE}\n{JOBS}{step}")).run(1);
    assert_eq!(run["identity"], "check on jobs: no job is lost [request: count, not done]");
    assert_has(&run["violation"]["fact"], "job 100002 (accepted at");
}

#[test]
fn a_client_that_a_step_has_restarted_checks_nothing() {
    let run =
        Stack::new(&format!("[service.db]\n{IDLE}\n{JOBS}[[step]]\nat = '2s'\nrestart = 'jobs'")).run(4);
    assert_has(&run["basis"]["skipped"], "as a step has restarted jobs");
}

#[test]
fn sections_that_cannot_work_are_refused() {
    for (sections, error) in [
        ("visit = {}", "needs either `har` or `command`"),
        ("visit.har = 'none.har'", "none.har cannot be read"),
        ("visit = { command = 'true', service = 'dc' }", "unknown service `dc`"),
        ("service.b.program = 'true'\nvisit.command = 'true'", "does not say which service"),
        ("client.visit = {}\nvisit.command = 'true'", "the name `visit` is taken"),
        ("jobs = { submit = 'POST /jobs', count = 'true', delivery = 'at-most-once' }", "has no {id}"),
        (
            "jobs = { submit = 'POST {id}', count = 'true', delivery = 'at-most-once' }",
            "this request cannot be read",
        ),
    ] {
        let (code, _, err) =
            Stack::new(&format!("service.db.program = 'true'\n{sections}")).call("run stack.toml");
        assert!(code == 2 && err.contains(error), "{sections}: {err}");
    }
}

#[test]
fn a_check_reads_the_faults_with_their_hosts_and_times() {
    let run = Stack::new(&format!(
        "step = [{{ at = '1s', kill = 'any db' }}, {{ at = '2s', restart = 'down' }}, {{ at = '3s', pause = 'db', for = '500ms' }}]\n\
         check = [{{ name = 'shows', after_recovery = 'cat /run/drill-faults; cat began' }}]\n\
         client.user.program = \"sh -c 'date +began=%s >began'\"\n[service.db]\n{IDLE}"
    ))
    .run(0);

    let parsed =
        |line: &String| serde_json::from_str::<serde_json::Value>(&line[line.find('{').unwrap()..]).unwrap();
    let faults: Vec<_> = lines(&run, "\"verb\"").iter().map(parsed).collect();
    let fields: Vec<_> =
        faults.iter().map(|it| json!([it["verb"], it["hosts"], it["at"], it["until"]])).collect();
    assert_eq!(fields, [json!(["kill", ["db"], 1.0, 2.0]), json!(["pause", ["db"], 3.0, 3.5])]);

    let began: f64 = lines(&run, "began=")[0].rsplit('=').next().unwrap().parse().unwrap();
    assert!((1.0..2.0).contains(&(faults[0]["unix_at"].as_f64().unwrap() - began)));
}
