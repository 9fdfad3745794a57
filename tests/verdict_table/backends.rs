//! One system under test for each back end, and the command that plays its drills.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use firedrill::drill::Conclusion;
use firedrill::{Answer, Boot, Clients, Effects, Input, Invariants, Machine, Now, System};

/// The variable that tells the test binary, started again, to be the command of a Rust system.
const DEFECT: &str = "VERDICT_TABLE_DEFECT";

/// Differs between two runs in one process.
static BOOTS: AtomicU64 = AtomicU64::new(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Backend {
    Cluster,
    System,
    Programs,
    Turmoil,
}

/// A state machine with the defect that its configuration names.
#[derive(Clone)]
pub(super) struct Subjects;

pub(super) struct Subject {
    defect: String,
    values: BTreeMap<u64, u64>,
}

impl Machine for Subject {
    type Message = ();
    /// A key, and the value to write.
    type Request = (u64, Option<u64>);
    type Response = Answer;
    type Record = ();
    type Event = u64;

    fn handle(&mut self, _: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        assert_ne!(self.defect, "panics");
        if self.defect == "differs" {
            effects.event(BOOTS.fetch_add(1, Ordering::Relaxed));
        }

        let Input::Request { id, request: (key, value) } = input else { return };
        self.values.extend(value.map(|value| (key, value)));
        let read = Answer::Value(self.values.get(&key).copied());
        effects.respond(id, if value.is_some() { Answer::Written } else { read });
    }
}

impl System for Subjects {
    type Node = Subject;
    type Config = BTreeMap<String, String>;

    fn boot(&self, boot: Boot<'_, Self>) -> Subject {
        Subject { defect: boot.config.get("defect").cloned().unwrap_or_default(), values: BTreeMap::new() }
    }

    fn invariants(invariants: &mut Invariants<Self>) {
        invariants.settled("catches_up", "every node catches up", |cluster| {
            if cluster.running().any(|(_, node)| node.defect == "lags") {
                Err("a node lags".to_owned())
            } else {
                Ok(())
            }
        });
    }

    fn clients() -> Option<Clients<Subject>> {
        Some(Clients::of_registers(|key, value| (key, Some(value)), |key| (key, None), Answer::clone))
    }

    fn serves_clients(config: &Self::Config) -> bool {
        config.contains_key("serves")
    }
}

#[test]
fn command_of_the_state_machine() {
    let Ok(line) = std::env::var("COMMAND_LINE") else { return };
    let arguments = line.split(' ').map(str::to_owned);

    let mut out = fs::File::create("output").unwrap();
    let exit =
        firedrill::command::run(&Subjects, Path::new("."), arguments, &mut out, &mut std::io::stderr());
    std::process::exit(exit.code().into());
}

#[test]
fn command_of_the_turmoil_test() {
    let Ok(defect) = std::env::var(DEFECT) else { return };

    let test = firedrill_turmoil::drill(move |sim| {
        sim.host("a", std::future::pending);
        sim.host("b", std::future::pending);

        let defect = defect.clone();
        sim.client("client", async move {
            let lag_ms =
                if defect == "differs" { 100 * (BOOTS.fetch_add(1, Ordering::Relaxed) % 7) } else { 0 };
            tokio::time::sleep(Duration::from_millis(5_000 + lag_ms)).await;

            assert_ne!(defect, "panics");
            if defect == "lags" {
                std::future::pending::<()>().await;
            }
            Ok(())
        });
    });
    test.builder(|builder| builder.tick_duration(Duration::from_millis(50))).fuzz(0..1);
}

pub(super) struct Output {
    pub(super) code: u8,
    pub(super) printed: String,
    pub(super) errors: String,
}

/// A folder with one `drill.toml`.
pub(super) struct Project {
    pub(super) backend: Backend,
    folder: PathBuf,
    defect: String,
}

impl Project {
    /// A turmoil test has no `[config]`, so its defect goes from the text to its environment.
    pub(super) fn new(backend: Backend, name: &str, text: &str) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("verdict-table/{name}-{backend:?}"));
        let _absent = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();

        let mut project = Self { backend, folder, defect: String::new() };
        let mut file = String::new();
        for line in text.lines().map(str::trim) {
            match line.strip_prefix("config.defect = ") {
                Some(defect) if backend == Backend::Turmoil => project.defect = defect.replace('\'', ""),
                _ => file.extend([line, "\n"]),
            }
        }

        let has = |key| file.contains(key);
        let limit = if has("time_limit") { "" } else { "time_limit = '5s'\n" };
        let nodes = if has("nodes.count") || has("service.") || backend == Backend::Turmoil {
            ""
        } else {
            "nodes.count = 2\n"
        };
        let program = if backend == Backend::Programs && !has("program = ") {
            "config.program = 'sleep 1000'\n"
        } else {
            ""
        };
        // These programs do no work, so no cell of theirs can be judged.
        let lenient = if backend == Backend::Programs { "fuzz.must_judge = 'nothing'\n" } else { "" };
        project.write("drill.toml", &format!("{limit}{nodes}{program}{lenient}{file}"));
        project
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.folder.join(name), text).unwrap();
    }

    pub(super) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.join(name)).unwrap_or_default()
    }

    /// Reads a file and removes it, so that no later command seems to have written it.
    pub(super) fn take(&self, name: &str) -> String {
        let text = self.read(name);
        let _absent = fs::remove_file(self.folder.join(name));
        text
    }

    fn command(&self, line: &str) -> Command {
        let again = |test: &str| {
            let mut command = Command::new(std::env::current_exe().unwrap());
            command.args(["--exact", &format!("verdict_table::backends::{test}"), "--nocapture"]);
            command
        };

        let mut command = match self.backend {
            Backend::Cluster | Backend::Programs => Command::new(env!("CARGO_BIN_EXE_firedrill")),
            Backend::System => again("command_of_the_state_machine"),
            Backend::Turmoil => again("command_of_the_turmoil_test"),
        };
        match self.backend {
            Backend::Cluster | Backend::Programs => command.args(line.split(' ')),
            Backend::System => command.env("COMMAND_LINE", line),
            Backend::Turmoil => command
                .args(["--", "--drill"])
                .args(line.split(' '))
                .env(DEFECT, &self.defect)
                .env("FIREDRILL_OUTPUT", "output"),
        };

        command.current_dir(&self.folder).env_remove("GITHUB_STEP_SUMMARY").env_remove("CARGO_PKG_NAME");
        command.env("FIREDRILL_CACHE", self.folder.join("cache"));
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    fn finish(&self, output: std::process::Output) -> Output {
        let plain = |text: &str| anstream::adapter::strip_str(text).to_string();
        let printed = match self.backend {
            Backend::Cluster | Backend::Programs => String::from_utf8(output.stdout).unwrap(),
            Backend::System | Backend::Turmoil => self.take("output"),
        };

        let code = u8::try_from(output.status.code().unwrap()).unwrap();
        Output { code, printed: plain(&printed), errors: plain(&String::from_utf8_lossy(&output.stderr)) }
    }

    pub(super) fn call(&self, line: &str) -> Output {
        self.finish(self.command(line).output().unwrap())
    }

    /// The same, with Ctrl-C if the row is about that.
    pub(super) fn call_for(&self, line: &str, conclusion: Conclusion) -> Output {
        if conclusion != Conclusion::Interrupted {
            return self.call(line);
        }

        // A signal that comes before its handler kills the process. The next attempt waits longer.
        for wait_ms in [300, 1_000, 5_000, 20_000] {
            let child = self.command(line).spawn().unwrap();
            std::thread::sleep(Duration::from_millis(wait_ms));
            Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap();

            let output = child.wait_with_output().unwrap();
            if output.status.signal().is_none() {
                return self.finish(output);
            }
        }
        panic!("`{line}` does not handle SIGINT");
    }
}
