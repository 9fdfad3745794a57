//! Drills of ordinary programs: a scenario whose `[config]` names a program is for the simulated machine, whatever else this
//! command drills.

use std::ffi::OsString;
use std::io::Write;
use std::path::Path;

use firedrill::exit::Exit;
use firedrill::file::nearest;

/// The commands that know such files.
const COMMANDS: [&str; 8] = ["run", "fuzz", "shrink", "explain", "why", "report", "replay", "validate"];
/// How deep files may include each other before nobody looks further.
const INCLUDES: usize = 4;

/// Does what the arguments say, if they are about programs.
pub(super) fn play(args: &[OsString], out: &mut dyn Write, err: &mut dyn Write) -> Option<Exit> {
    let words: Vec<String> = args.iter().skip(1).map(|arg| arg.to_string_lossy().into_owned()).collect();
    let is_known = words.first().is_some_and(|word| COMMANDS.contains(&word.as_str()));
    let about_programs = is_known && words.iter().any(|word| names_program(Path::new(word), INCLUDES));
    about_programs.then(|| run(words, out, err))
}

/// Calls the command of simulated programs.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub(super) fn run(words: Vec<String>, out: &mut dyn Write, err: &mut dyn Write) -> Exit {
    firedrill::command::run(&firedrill_host::Programs, Path::new("."), words, out, err)
}

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub(super) fn run(_words: Vec<String>, _out: &mut dyn Write, err: &mut dyn Write) -> Exit {
    // Where this cannot be written, only the exit code is left.
    let _ = writeln!(
        err,
        "error: drilling programs needs Linux on x86-64. On other systems, use a container:\n  \
         docker run --rm -it -v \"$PWD:/drills\" -w /drills rust:1-bookworm\n\
         On an ARM machine, run it in a virtual machine that emulates x86-64:\n  \
         colima start --arch x86_64"
    );
    Exit::Invalid
}

/// Whether a scenario file, or the first of a folder, names a program to run.
fn names_program(path: &Path, depth: usize) -> bool {
    if path.is_dir() {
        let files = std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
        let scenario =
            files.filter(|file| file.extension().is_some_and(|extension| extension == "toml")).min();
        return scenario.is_some_and(|file| names_program(&file, depth));
    }
    if path.extension().is_none_or(|extension| extension != "toml") {
        return false;
    }
    let text = std::fs::read_to_string(path).unwrap_or_default();
    let Ok(file) = text.parse::<toml::Table>() else { return false };
    // A misspelt `program` is one, too: whoever knows programs says what is wrong. Our own cluster has tables there.
    let is_program =
        |(key, value): (&String, &toml::Value)| value.is_str() && nearest(key, ["program"]).is_some();
    let config = file.get("config").and_then(toml::Value::as_table);
    let included = file.get("include").and_then(toml::Value::as_array).into_iter().flatten();
    let mut included = included.filter_map(toml::Value::as_str).map(|name| path.with_file_name(name));
    config.is_some_and(|config| config.iter().any(is_program))
        || depth > 0 && included.any(|file| names_program(&file, depth - 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_program_is_still_about_a_program() {
        let file = std::env::temp_dir().join(format!("firedrill-names-{}.toml", std::process::id()));
        let is_program = |config: &str| {
            std::fs::write(&file, format!("[config]\n{config}\n")).expect("a file can be written");
            names_program(&file, INCLUDES)
        };
        assert!(is_program("program = './kv'") && is_program("programm = './kv'"));
        assert!(!is_program("cluster.push_interval_ms = 500") && !is_program("ready = 'GET /'"));
        std::fs::remove_file(&file).expect("it was written");
    }
}
