//! Examples below the help of each subcommand, as this system's command is called.

use std::fmt::Write as _;

use clap::Command;

use super::called::name;

/// A subcommand, and lines to type with what each of them does.
type Examples = (&'static str, &'static [(&'static str, &'static str)]);

const EXAMPLES: &[Examples] = &[
    (
        "run",
        &[
            ("run", "every drill, a line each"),
            ("run scenarios/split.toml", "one drill with its story"),
            ("run scenarios/split.toml --watch", "the same, slow enough to follow"),
            ("run scenarios/split.toml --seeds 0..100", "until a seed fails"),
            ("run --format junit > drills.xml", "for CI"),
        ],
    ),
    (
        "fuzz",
        &[
            (
                "fuzz scenarios/split.toml",
                "1,000 random drills with the nodes and the configuration of a file",
            ),
            ("fuzz scenarios/split.toml --budget 5min", "as many as that time allows"),
            ("fuzz scenarios/split.toml --seeds 4711", "one of them again"),
            (
                "fuzz --corpus corpus --until-quiet",
                "until nothing new comes; the next one goes on from there",
            ),
            ("fuzz --budget 5min --seed-from-commit", "other seeds for every commit, as for CI"),
        ],
    ),
    (
        "shrink",
        &[("shrink scenarios/split.toml --out small.toml", "the fewest steps and nodes that fail alike")],
    ),
    (
        "explain",
        &[
            ("explain findings/no-panic-7.toml", "what broke, and which steps it takes"),
            ("explain scenarios/split.toml --seed 7 --format json", "the same for programs"),
        ],
    ),
    (
        "why",
        &[
            ("why findings/no-panic-7.toml", "when it was too late"),
            ("why scenarios/split.toml --seed 7 --report why.html", "with a page that shows it"),
        ],
    ),
    ("report", &[("report scenarios/split.toml --out split.html", "a page that needs no server")]),
    ("replay", &[("replay scenarios", "is every drill the same the second time?")]),
    ("schema", &[("schema > scenarios/schema.json", "for editors that know TOML")]),
];

/// The command line with its examples.
pub(super) fn with_examples(cli: Command) -> Command {
    EXAMPLES.iter().fold(cli, |cli, (subcommand, lines)| {
        cli.mut_subcommand(subcommand, |subcommand| subcommand.after_help(told(lines)))
    })
}

fn told(lines: &[(&str, &str)]) -> String {
    let width = lines.iter().map(|(line, _)| line.len()).max().unwrap_or(0);
    let mut text = "Examples:".to_owned();
    for (line, what) in lines {
        // Writing to a string never fails.
        let _ = write!(text, "\n  {} {line:<width$}  {what}", name());
    }
    text
}
