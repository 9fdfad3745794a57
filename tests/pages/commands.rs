//! `docs/reference/commands.md`, generated from the command's own help.

use std::process::Command;

const HEAD: &str = "\
# Commands

Every command with its options. `firedrill help COMMAND` adds examples and exit codes. A state machine has the same commands behind
`cargo drill`, without the options for the cluster that comes with firedrill.

This page is generated from the code. To regenerate it: `UPDATE_DOCS=1 cargo test --test suite reference`.
";

/// What the command prints on standard output.
pub(super) fn printed(arguments: &[&str]) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_firedrill"));
    command.args(arguments).env_clear().env("COLUMNS", "120");
    String::from_utf8(command.output().expect("the command starts").stdout).expect("it prints text")
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn the_reference_of_the_commands_is_their_help() {
    let all = printed(&["-h"]);
    let list = all.split_once("Commands:\n").and_then(|(_, rest)| rest.split("\n\n").next()).unwrap();
    let mut page = HEAD.to_owned();
    for name in
        list.lines().filter(|line| !line.starts_with("   ")).filter_map(|line| line.split_whitespace().next())
    {
        let help = printed(&[name, "-h"]);
        let (about, usage) = help.split_once("\n\n").unwrap();
        let is_reference = |block: &&str| block.starts_with("Usage:") || !block.contains("\n  firedrill ");
        let blocks: Vec<&str> = usage.trim_end().split("\n\n").take_while(is_reference).collect();
        let lines: Vec<&str> =
            blocks.iter().flat_map(|block| block.lines().map(str::trim_end).chain([""])).collect();
        page += &format!("\n## `{name}`\n\n{about}.\n\n```text\n{}```\n", lines.join("\n"));
    }
    super::reference::compare("docs/reference/commands.md", &page);
}
