//! The pages are correct: every command that README and docs print runs here as it is printed.
//!
//! A page is processed from top to bottom in its own folder, which has the repository's drills and a commit. If a
//! sentence says to save a block, it is saved. A command has to end with 0, or as its comment says (`# exit code 3`).
//! A text block shows what the command before it printed; a line that is `…` stands for omitted lines. Commands that
//! are not run as they are printed are in one table, with the reason; a command that no table knows fails the test.
//!
//! Absent: commands of real nodes (`firedrilld`, `curl`), which the daemon's own tests run: its binary is known there.

mod blocks;
mod commands;
mod json;
mod programs;
mod reference;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use blocks::{blocks, commands, without_comment};

/// What is not typed as it is printed: how a command begins, what is typed in place of that, and why.
const SHORTER: &[(&str, &str, &str)] = &[
    ("cargo run -- ", "firedrill ", "the command is built already"),
    ("cargo run --no-default-features -- ", "firedrill ", "the command is built already"),
    ("firedrill fuzz --sabotage all", "firedrill fuzz --sabotage all --help", "takes minutes"),
    (
        "firedrill fuzz --profile promises --seeds 0..10000",
        "firedrill fuzz --seeds 0..8 --profile promises",
        "time",
    ),
    (
        "firedrill fuzz --corpus corpus --until-quiet",
        "firedrill fuzz --corpus corpus --seeds 0..3 --until-quiet",
        "time",
    ),
    ("firedrill fuzz --faults", "firedrill fuzz --seeds 0..2 --faults", "time"),
    (
        "firedrill fuzz --profile promises --seeds 0..200",
        "firedrill fuzz --seeds 0..20 --profile promises",
        "time",
    ),
    ("firedrill fuzz --profile", "firedrill fuzz --seeds 0..20 --profile", "time"),
    ("firedrill why", "firedrill why --moments 40 --futures 50", "a busy machine would take fewer"),
];

/// What is not run at all: how a command begins, and why.
const ELSEWHERE: &[(&str, &str)] = &[
    ("cargo test", "this is one"),
    ("cargo install", "builds everything once more"),
    ("cargo build -p firedrill-daemon", "`cargo test` builds it"),
    ("cargo run -- run src/daemon", "the tests of the daemon play it"),
    ("src/daemon/drills/run", "needs servers; `.ci/run` plays a few drills"),
    ("FIREDRILLD_PREVIOUS=", "needs an earlier release; `.ci/nightly own-stack` builds one"),
    ("sim/host/benches/bugs/", "takes hours; `.ci/nightly bugs` runs a part"),
    ("sim/turmoil/benches/", "builds projects of its own; `.ci/nightly crates` runs them"),
    ("examples/service/start", "runs until it is stopped; `.ci/nightly service` uses it"),
    ("cd examples/", "needs servers; `.ci/nightly stacks` plays them"),
    ("./install", "needs servers; `.ci/nightly stacks` plays them"),
    ("firedrill run queue.toml", "needs servers; `.ci/nightly stacks` plays them"),
    ("firedrill fuzz queue.toml", "needs servers; `.ci/nightly stacks` plays them"),
    ("firedrill look shop.toml", "needs servers; tests/debuggers.rs and tests/stacks/look.rs do the same"),
    ("firedrill run redis.toml", "needs Redis; sim/host/tests/pages.rs compares its output"),
    ("firedrill run first-drill.toml", "needs a server; sim/host/tests drills one"),
    ("cargo run --release -p firedrill-daemon", "src/daemon/tests/page.rs"),
    ("export FIREDRILL_", "src/daemon/tests/page.rs"),
    ("export TOKEN=", "src/daemon/tests/page.rs"),
    ("firedrilld", "src/daemon/tests/page.rs"),
    ("curl ", "src/daemon/tests/page.rs"),
    ("openssl ", "src/daemon/tests/page.rs"),
    ("sqlite3 firedrill.db", "src/daemon/tests/page.rs"),
    ("cargo build --bin node", "`.ci/nightly driver` builds the same source"),
    ("export CLUSTER_SECRET=", "tests/live/three-nodes"),
    ("peers=", "tests/live/three-nodes"),
    ("target/debug/node ", "tests/live/three-nodes"),
    ("echo 'write ", "tests/live/three-nodes"),
    ("echo 'read ", "tests/live/three-nodes"),
    ("cargo fmt", ".ci/run"),
    ("cargo clippy", ".ci/run"),
    ("cargo deny", "needs a tool that not every machine has"),
    (".ci/", "runs the tests"),
    ("python3 .ci/coverage.py", "`.ci/nightly coverage`"),
    ("python3 .ci/mutants.py", "takes an hour"),
    ("FIREDRILL_TEST_", "this is a test"),
    ("UPDATE_", "writes what a test compares"),
    ("INSTA_UPDATE=", "writes what a test compares"),
];

/// Its commands are for root on a server. `src/daemon/tests/operate/handbook.rs` runs them below a folder of its own.
const FOR_ROOT: &str = "docs/cluster/operate.md";

/// Common tools that the pages use besides the command.
const TOOLS: [&str; 5] = ["cd", "cp", "mkdir", "rm", "sed"];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// README, CONTRIBUTING, everything under docs and the specifications, by path from the root.
fn pages() -> Vec<String> {
    let (mut pages, mut folders) = (
        vec!["README.md".to_owned(), "CONTRIBUTING.md".to_owned()],
        vec!["docs".to_owned(), "src/core/spec".to_owned()],
    );
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root().join(&folder)).expect("a folder of pages can be read") {
            let entry = entry.expect("an entry can be read");
            let path = format!("{folder}/{}", entry.file_name().to_string_lossy());
            if entry.path().is_dir() {
                folders.push(path);
            } else if path.ends_with(".md") {
                pages.push(path);
            }
        }
    }
    pages.retain(|page| root().join(page).exists());
    pages.sort();
    pages
}

fn read(page: &str) -> String {
    fs::read_to_string(root().join(page)).expect("a page can be read")
}

/// A folder as a reader's clone has it: a commit, what is deployed, and of the drills those that some page names. All of
/// them take their time, and are played by other tests.
fn clone_for(page: &str) -> PathBuf {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("pages").join(page.replace('/', "-"));
    if folder.exists() {
        fs::remove_dir_all(&folder).expect("an old folder can be removed");
    }
    let text: String = pages().iter().map(|page| read(page)).collect();
    let named = text.split(|c: char| c.is_whitespace() || "`()".contains(c));
    let named = named.filter(|word| word.starts_with("scenarios/") && word.ends_with(".toml"));
    for file in named.chain(["deploy/fuzz-shard.sh"]).filter(|file| root().join(file).exists()) {
        let copy = folder.join(file);
        fs::create_dir_all(copy.parent().expect("a file is in a folder")).expect("a folder can be made");
        fs::copy(root().join(file), copy).expect("a file can be copied");
    }
    let script = "git init --quiet && git -c user.name=a -c user.email=a@b -c commit.gpgsign=false commit --quiet \
                  --allow-empty -m first";
    // With fixed dates, `--seed-from-commit` plays the same seeds in every run of this test.
    let dates = ["GIT_AUTHOR_DATE", "GIT_COMMITTER_DATE"].map(|name| (name, "2026-01-01T00:00:00Z"));
    let made = Command::new("sh")
        .args(["-c", script])
        .current_dir(&folder)
        .env_remove("GIT_DIR")
        .envs(dates)
        .status();
    assert!(made.is_ok_and(|status| status.success()), "there is no scratch copy for {page}");
    folder
}

/// What to type for a printed command; nothing when another test does it.
fn typed(command: &str) -> Result<Option<String>, String> {
    if ELSEWHERE.iter().any(|(begins, _)| command.starts_with(begins)) {
        return Ok(None);
    }
    let mut typed = command.to_owned();
    for (begins, instead, _) in SHORTER {
        if let Some(rest) = typed.strip_prefix(begins) {
            typed = format!("{instead}{rest}");
        }
    }
    let first = typed.split_whitespace().find(|word| !word.contains('=')).unwrap_or("");
    let is_known = first == "firedrill" || first.starts_with("deploy/") || TOOLS.contains(&first);
    if is_known { Ok(Some(typed)) } else { Err(format!("{command}: no test knows this command")) }
}

/// The first part of a picture that is not in what was printed, behind the part before it.
fn not_in<'a>(told: &str, picture: &'a str) -> Option<&'a str> {
    // One line shows how fast the machine was, and differs.
    let is_speed = |line: &&str| !line.contains(" simulated in ");
    let told = told.lines().filter(is_speed).fold(String::new(), |text, line| text + line + "\n");
    let mut rest = told.as_str();
    picture.split("…\n").find(|part| {
        let part = part.lines().filter(is_speed).fold(String::new(), |text, line| text + line + "\n");
        match rest.split_once(&part) {
            Some((_, behind)) => rest = behind,
            None => return true,
        }
        false
    })
}

/// Works through a page and gives what did not go as it says, and how many commands ran.
fn work_through(page: &str) -> (Vec<String>, usize) {
    let (text, mut offences, mut ran) = (read(page), Vec::new(), 0);
    let mut folder = clone_for(page);
    let bin = Path::new(env!("CARGO_BIN_EXE_firedrill")).parent().expect("it is in a folder");
    let path = format!("{}:{}", bin.display(), std::env::var("PATH").unwrap_or_default());
    // What the last command printed, unless something else was typed for it.
    let mut printed_last: Option<String> = None;
    for block in blocks(&text) {
        if let Some(file) = block.saved_as {
            fs::write(folder.join(file), block.text).expect("what a page says to save can be saved");
        }
        if let ("text", Some(told)) = (block.language, &printed_last)
            && let Some(part) = not_in(told, block.text)
        {
            offences
                .push(format!("{page}: under {:?} the picture is of another run:\n{part}", block.heading));
        }
        if block.language != "sh" {
            continue;
        }
        for printed in commands(block.text) {
            let (command, comment) = without_comment(&printed);
            let typed = match typed(command) {
                Ok(Some(typed)) => typed,
                Ok(None) => {
                    printed_last = None;
                    continue;
                }
                Err(unknown) => {
                    offences.push(format!("{page}: {unknown}"));
                    continue;
                }
            };
            let expected = comment.split("exit code ").nth(1).map_or(0, |code| {
                let digits: String = code.chars().take_while(char::is_ascii_digit).collect();
                digits.parse().expect("a comment names an exit code by its number")
            });
            let mut shell = Command::new("sh");
            shell
                .args(["-c", &typed])
                .current_dir(&folder)
                .env("PATH", &path)
                .env_remove("GITHUB_STEP_SUMMARY");
            let output = shell.output().expect("a shell starts");
            ran += 1;
            if let Some(into) = typed.strip_prefix("cd ") {
                folder.push(into);
            }
            if output.status.code() != Some(expected) {
                let told = [&*output.stdout, &*output.stderr].concat();
                let told = String::from_utf8_lossy(&told);
                offences.push(format!("{page}: {typed}: {}, not {expected}\n{told}", output.status));
            }
            let is_as_printed = typed == command || command.starts_with("cargo run ");
            printed_last = is_as_printed.then(|| String::from_utf8_lossy(&output.stdout).into_owned());
        }
    }
    (offences, ran)
}

#[tier::ci]
#[cfg(unix)]
#[test]
fn every_command_of_the_pages_does_what_it_says() {
    let pages: Vec<_> = pages().into_iter().filter(|page| page != FOR_ROOT).collect();
    let worked: Vec<_> = std::thread::scope(|scope| {
        let threads: Vec<_> = pages.iter().map(|page| scope.spawn(|| work_through(page))).collect();
        threads.into_iter().map(|thread| thread.join().expect("a page can be worked through")).collect()
    });
    let ran: usize = worked.iter().map(|(_, ran)| ran).sum();
    let offences: Vec<_> = worked.into_iter().flat_map(|(offences, _)| offences).collect();
    assert!(
        offences.is_empty(),
        "\n\n{}\n\nFix the page, or say in this file's tables why not.",
        offences.join("\n\n")
    );
    assert!(ran > 40, "only {ran} commands ran: does the search still work?");
}

#[test]
fn no_page_speaks_of_a_command_that_this_version_lacks() {
    let commands = ["Commands", "More commands"].map(commands::commands_under).concat();
    let (mut lacking, mut seen) = (Vec::new(), 0);
    for page in pages().into_iter().chain(["CHANGELOG.md".to_owned()]) {
        let text = read(&page);
        let words = text.split("`firedrill ").skip(1).filter_map(|rest| rest.split(['`', ' ', '\n']).next());
        for word in words.filter(|word| word.starts_with(|c: char| c.is_ascii_lowercase())) {
            seen += 1;
            if !commands.iter().any(|command| command == word) {
                lacking.push(format!("{page}: firedrill {word}"));
            }
        }
    }
    assert!(seen > 15, "only {seen} commands are named: does the search still work?");
    assert!(lacking.is_empty(), "`firedrill help` lists no such command:\n{}", lacking.join("\n"));
}

/// Without a file or a profile, `fuzz` tests only gossip. A job that copies such a command stays green whatever happens to the ledger.
#[test]
fn a_campaign_for_ci_says_what_it_fuzzes() {
    let help = ["ci", "seeds", "fuzz", "merge"]
        .map(|topic| (format!("help {topic}"), commands::printed(&["help", topic])));
    let pages = pages().into_iter().map(|page| (page.clone(), read(&page)));

    let mut seen = 0;
    let mut offences = Vec::new();
    for (place, text) in pages.chain(help) {
        for line in text.lines().map(str::trim).filter(|line| line.starts_with("firedrill fuzz ")) {
            let is_for_ci =
                ["--budget", "--seed-from-commit", "--shard"].iter().any(|flag| line.contains(flag));
            let has_subject = line.contains(".toml") || line.contains("--profile");

            seen += usize::from(is_for_ci);
            if is_for_ci && !has_subject {
                offences.push(format!("{place}: {line}"));
            }
        }
    }

    assert!(seen > 10, "only {seen} campaigns for CI: does the search still work?");
    assert!(offences.is_empty(), "\n\n{}\n\nAdd a file, or `--profile promises`.", offences.join("\n"));
}

#[test]
fn a_command_that_nobody_knows_is_told() {
    assert!(typed("frobnicate --all").is_err());
    assert_eq!(typed("curl -s localhost:3000/members"), Ok(None));
    assert_eq!(typed("cargo run -- list"), Ok(Some("firedrill list".to_owned())));
}

/// The links of a page that lead into the repository.
fn links(text: &str) -> Vec<&str> {
    let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    links.filter(|link| !link.contains("://")).collect()
}

/// A heading as GitHub makes an anchor of it.
fn anchor(heading: &str) -> String {
    let letters = heading.trim().to_lowercase();
    letters
        .chars()
        .filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'))
        .collect::<String>()
        .replace(' ', "-")
}

#[test]
fn every_link_between_pages_leads_somewhere_and_the_index_has_every_page() {
    let (mut offences, mut seen) = (Vec::new(), 0);
    for page in pages() {
        let folder = Path::new(&page).parent().expect("a page is in a folder").to_path_buf();
        let text = read(&page);
        for link in links(&text) {
            seen += 1;
            let (file, part) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { root().join(&page) } else { root().join(&folder).join(file) };
            let headings = fs::read_to_string(&target).unwrap_or_default();
            let mut headings = headings.lines().filter(|line| line.starts_with('#'));
            let has_part =
                part.is_empty() || headings.any(|line| anchor(line.trim_start_matches('#')) == part);
            if !target.exists() || !has_part {
                offences.push(format!("{page}: {link} leads nowhere"));
            }
        }
    }
    let index = read("docs/README.md");
    for page in pages().iter().filter_map(|page| page.strip_prefix("docs/")) {
        if page != "README.md" && !links(&index).contains(&page) {
            offences.push(format!("docs/README.md does not lead to {page}"));
        }
    }
    assert!(seen > 30, "only {seen} links: does the search still work?");
    assert!(offences.is_empty(), "\n\n{}\n", offences.join("\n"));
}
