//! Stacks through the command. Their services are shell lines, so that the tests are quick; `examples` has real servers.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod accept;
mod aiming;
mod assertions;
mod blame;
mod built_in;
mod campaigns;
mod causes;
mod checks;
mod compose;
mod compose_start;
mod diagnostics;
mod drivers;
mod failover;
mod findings;
mod first_minute;
mod images;
mod language;
mod look;
mod machine;
mod outside;
mod points;
mod pool;
mod procedures;
mod races;
mod ready_made;
mod resumes;
mod secrets;
mod services;
mod shorthand;
mod situations;
mod stuck;
mod suspects;
mod visits;
mod volumes;
mod witnesses;
mod work;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

pub(crate) use self::causes::{answers_before_it_syncs, charges_twice};
pub(crate) use self::situations::fears_two_faults;
pub(crate) use self::suspects::waits_for_a_job;

/// A service that does nothing.
pub(crate) const IDLE: &str = "program = 'sleep 1000'";

/// For a campaign whose client does not use the network.
pub(crate) const NO_REQUESTS: &str = "oracles.off.meets_work = 'the client sends nothing'";

/// The folder of a test, with `stack.toml` in it.
pub(crate) struct Stack(pub(crate) PathBuf);

impl Stack {
    pub(crate) fn new(text: &str) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR"))
            .join(std::thread::current().name().unwrap().replace("::", "-"));
        let _absent = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        Self(folder).with("stack.toml", &format!("name = 'stack'\nabout = '-'\ntime_limit = '5s'\n{text}"))
    }

    pub(crate) fn with(self, name: &str, text: &str) -> Self {
        fs::write(self.0.join(name), text).unwrap();
        self
    }

    /// For a test of something else than the table, whose programs do no work.
    pub(crate) fn judging_nothing(self) -> Self {
        let text = format!("include = ['lenient.toml']\n{}", self.read("stack.toml"));
        self.with("lenient.toml", "fuzz.must_judge = 'nothing'").with("stack.toml", &text)
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).unwrap()
    }

    /// The exit code, standard output and standard error.
    pub(crate) fn call(&self, args: &str) -> (i32, String, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_firedrill"));
        let output = command
            .args(args.split(' '))
            .current_dir(&self.0)
            .env_remove("GITHUB_STEP_SUMMARY")
            .env("FIREDRILL_CACHE", self.0.join("cache"))
            .output()
            .unwrap();
        let [out, err] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        (output.status.code().unwrap(), out, err)
    }

    #[track_caller]
    pub(crate) fn json(&self, args: &str, exit_code: i32) -> Value {
        let (code, out, err) = self.call(&format!("{args} --format json"));
        assert_eq!(code, exit_code, "{out}{err}");
        serde_json::from_str(&out).unwrap()
    }

    #[track_caller]
    pub(crate) fn run(&self, exit_code: i32) -> Value {
        self.json("run stack.toml", exit_code)
    }
}

/// The lines of a story with this in them, each as `SECOND HOST TEXT`.
fn lines(run: &Value, part: &str) -> Vec<String> {
    let line = |entry: &Value| {
        let [node, text] = ["node", "text"].map(|key| entry[key].as_str().unwrap_or("-"));
        text.contains(part).then(|| format!("{} {node} {text}", entry["at_us"].as_u64().unwrap() / 1_000_000))
    };
    run["timeline"].as_array().unwrap().iter().filter_map(line).collect()
}

#[track_caller]
pub(crate) fn assert_has(value: &Value, part: &str) {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    assert!(text.contains(part), "{part:?} is not in {text}");
}
