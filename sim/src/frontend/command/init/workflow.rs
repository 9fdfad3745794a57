//! The workflow for GitHub Actions. Every back end has the same steps, and only their commands differ.

use super::source::Git;
use crate::adapters::interface::Template;

/// What a workflow drills.
#[derive(Debug, Clone, Copy)]
pub(super) enum Subject<'a> {
    /// Our cluster, with the path of the drill that campaigns start from.
    Cluster(&'a str),
    /// Programs, with the same.
    Programs(&'a str),
    StateMachine,
    /// The tests of this test target.
    Turmoil(&'a str),
}

impl Subject<'_> {
    /// The folder whose findings the workflow plays. It is where `keep` puts them.
    pub(super) fn regressions(self) -> String {
        match self {
            Self::Cluster(_) | Self::Programs(_) | Self::StateMachine => "scenarios/regressions".to_owned(),
            Self::Turmoil(target) => format!("tests/drills/{}/TEST", target.replace('-', "_")),
        }
    }
}

/// The shell scripts of the steps.
struct Scripts {
    play: String,
    fuzz: String,
    pages: String,
}

impl Scripts {
    /// For a back end with one command, and one campaign.
    fn of_command(command: &str, play: &str, fuzz: &str) -> Self {
        let fuzz = format!(
            r#"mkdir -p findings
{command} {fuzz} "${{options[@]}}" \
  --keep findings --report findings/campaign.html --format github"#
        );
        let pages = format!(
            r#"# A page of programs takes several runs, so it is written only for the findings, which have an artifact.
for artifact in findings/*.json; do
  finding=${{artifact%.json}}.toml
  page=${{finding%.toml}}.html
  {command} report "$finding" --out "$page" || test -s "$page"
done"#
        );
        Self { play: play.to_owned(), fuzz, pages }
    }

    /// Each test is a command of its own, and plays its kept findings whenever it runs.
    fn of_tests(target: &str) -> Self {
        let cargo = format!("cargo test -q --test {target}");

        // The paths of an artifact must not have colons.
        let fuzz = format!(
            r#"tests=$({cargo} -- --list | sed -n 's/: test$//p')
status=0
for test in ${{tests:?the target has no tests}}; do
  folder=findings/${{test//::/.}}
  mkdir -p "$folder"
  {cargo} -- --exact "$test" -- --drill fuzz "${{options[@]}}" \
    --keep "$folder" --report "$folder/campaign.html" --format github || status=$?
done
if ! compgen -G 'findings/*/campaign.html' >/dev/null; then
  echo "::error::no test of {target} has played a campaign"
  exit 1
fi
exit "$status""#
        );
        let pages = format!(
            r#"for finding in findings/*/*.toml; do
  test=$(basename "$(dirname "$finding")")
  page=${{finding%.toml}}.html
  {cargo} -- --exact "${{test//./::}}" -- --drill report "$finding" --out "$page" || test -s "$page"
done"#
        );
        Self { play: format!("cargo test --test {target}"), fuzz, pages }
    }
}

/// The steps that install the command. Without a source, they take it from a variable of the repository.
fn install(source: Option<&Git>) -> String {
    // A JSON string is a YAML string.
    let url = source.map(|git| serde_json::Value::from(&*git.url).to_string());
    let rev = source.and_then(|git| git.rev.as_deref());

    include_str!("install.yml")
        .replace("@KEY@", rev.unwrap_or("1"))
        .replace("@REV@", &rev.map(|rev| format!(" --rev {rev}")).unwrap_or_default())
        .replace("@URL@", url.as_deref().unwrap_or("${{ vars.FIREDRILL_GIT }}"))
}

/// `build` has the steps that provide the user's programs, if those are known.
pub(super) fn workflow(subject: Subject<'_>, source: Option<&Git>, build: Option<&str>) -> Template {
    let install = match subject {
        Subject::Cluster(_) => install(source),
        Subject::Programs(_) => install(source) + build.unwrap_or("# Build or install your programs here."),
        Subject::StateMachine | Subject::Turmoil(_) => {
            "# cargo fetches firedrill, as Cargo.toml says.".to_owned()
        }
    };
    let scripts = match subject {
        Subject::Cluster(drill) => Scripts::of_command(
            "firedrill",
            "firedrill run scenarios --format github",
            &format!("fuzz {drill} --profile promises"),
        ),
        Subject::Programs(drill) => {
            let kept = subject.regressions();
            let play = format!("mkdir -p {kept}\nfiredrill run {drill} {kept} --format github");
            Scripts::of_command("firedrill", &play, &format!("fuzz {drill}"))
        }
        Subject::StateMachine => {
            Scripts::of_command("cargo drill", "cargo drill run scenarios --format github", "fuzz")
        }
        Subject::Turmoil(target) => Scripts::of_tests(target),
    };

    // A test target has a campaign for each test.
    let has_many = matches!(subject, Subject::Turmoil(_));
    let indented = |text: &str, depth| text.trim_end().replace('\n', &format!("\n{}", " ".repeat(depth)));
    let text = include_str!("drills.yml")
        .replace("@BUDGET@", if has_many { "1min" } else { "3min" })
        .replace("@SHRINK_FOR@", if has_many { "30s" } else { "2min" })
        .replace("@NIGHTLY_SHRINK_FOR@", if has_many { "2min" } else { "15min" })
        .replace("@NIGHTLY_BUDGET@", if has_many { "10min" } else { "60min" })
        .replace("@PLAY@", &indented(&scripts.play, 10))
        .replace("@FUZZ@", &indented(&scripts.fuzz, 10))
        .replace("@PAGES@", &indented(&scripts.pages, 10))
        .replace("@INSTALL@", &indented(&install, 6));

    Template::new(".github/workflows/drills.yml", "drills and fuzzing on every push and every night", text)
}
