//! `why` on a real program, whose futures are played in processes of their own.

use std::fs;
use std::path::Path;

use firedrill::command;
use firedrill::exit::Exit;
use firedrill_host::Programs;

use crate::examples::mini_redis;

/// Short, and with a server that starts fast: it is played hundreds of times.
const DRILL: &str = r#"
name = "forgets"
about = "A server that keeps everything in memory is paused, which does no harm, and then restarted."
time_limit = "500ms"
nodes.count = 1
config = { program = "SERVER", write = "REDIS SET {key} {value}", read = "REDIS GET {key}" }
step = [{ at = "100ms", pause = "a", for = "10ms" }, { at = "300ms", restart = "a" }]
"#;

#[tier::ci]
#[test]
fn lost_writes_are_traced_to_the_restart_and_the_page_has_what_clients_were_told() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let [file, page] =
        ["why-program.toml", "why-program.html"].map(|name| folder.join(name).display().to_string());
    fs::write(&file, DRILL.replace("SERVER", &mini_redis())).unwrap();
    let args = ["why", &file, "--moments=2", "--futures=20", "--report", &page].map(str::to_owned);
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let exit = command::run(&Programs, folder, args, &mut out, &mut err);
    assert_eq!(exit, Exit::Violated, "{}", String::from_utf8_lossy(&err));

    // Where lines break depends on the terminal.
    let said = String::from_utf8_lossy(&out).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(said.contains("decided by step 2 (restart a at 300 ms). It was too late at 0.300 s"), "{said}");
    assert!(said.contains("\"a: boots\" does not happen"), "stories come back from the processes: {said}");

    let page = fs::read_to_string(page).expect("the page is written");
    let chain =
        page.split_once("\"chain\":[").and_then(|(_, rest)| rest.split_once("}]")).expect("it has a chain").0;
    let links =
        ["on a: done", "restart a", "is down", "boots", "nothing is there"].map(|link| chain.rfind(link));
    assert!(links[0].is_some() && links.is_sorted(), "{chain}");
}
