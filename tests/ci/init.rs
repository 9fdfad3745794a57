//! The drills and workflows that `init` writes.

use std::fs;

use super::{ended, firedrill, folder, out, output, root, yaml};

#[test]
fn what_init_writes_runs_at_once() {
    let folder = folder("init");
    let run = |arguments: &[&str]| output(firedrill(arguments).current_dir(&folder));
    let wrote = run(&["init"]);
    ended(&wrote, 0);
    assert_eq!(out(&wrote).matches("wrote").count(), 4, "{}", out(&wrote));

    let workflow = yaml(&folder.join(".github/workflows/drills.yml").to_string_lossy());
    assert_eq!(workflow["permissions"], serde_json::json!({ "contents": "read" }));
    assert!(workflow.to_string().contains("fuzz scenarios/failover.toml --profile promises"));
    // `workflows` runs its steps.
    ended(&run(&["run", "scenarios"]), 0);

    // The change that it proposes shows a failure.
    let drill = folder.join("scenarios/first-drill.toml");
    let text = fs::read_to_string(&drill).expect("the drill is there");
    assert!(out(&wrote).contains("`by = \"13s\"` to \"11s\"") && text.contains("by = \"13s\""));
    let changed = text.replace("by = \"13s\"", "by = \"11s\"");
    fs::write(&drill, &changed).expect("it can be changed");
    ended(&run(&["run", "scenarios/first-drill.toml"]), 1);

    let again = run(&["init"]);
    ended(&again, 0);
    assert!(out(&again).contains("kept      scenarios/first-drill.toml") && out(&again).contains("--force"));
    assert_eq!(fs::read_to_string(&drill).expect("it is there"), changed, "it was written over");
    let forced = run(&["init", "--force"]);
    assert!(out(&forced).contains("replaced  scenarios/first-drill.toml"), "{}", out(&forced));
    assert_eq!(fs::read_to_string(&drill).expect("it is there"), text);
    let nowhere = run(&["init", "firedrill.toml/below"]);
    ended(&nowhere, 2);
    assert!(String::from_utf8_lossy(&nowhere.stderr).contains("cannot be written"));
}

#[tier::ci]
#[test]
fn no_drill_that_init_writes_has_a_warning() {
    let has_programs = cfg!(all(target_os = "linux", target_arch = "x86_64"));
    let programs = has_programs.then_some((&["init", "--program", "sleep 1000"][..], "."));

    for (init, drills) in [(&["init"][..], "scenarios")].into_iter().chain(programs) {
        let folder = folder(&format!("init-warnings-{}", init.len()));
        let run = |arguments: &[&str]| output(firedrill(arguments).current_dir(&folder));
        ended(&run(init), 0);

        let paths = fs::read_dir(folder.join(drills))
            .expect("the folder is there")
            .flatten()
            .map(|entry| entry.path());
        let files: Vec<_> = paths.filter(|path| path.extension().is_some_and(|it| it == "toml")).collect();
        assert!(!files.is_empty());

        for file in &files {
            let file = file.to_string_lossy();
            for command in [&["run", &file][..], &["fuzz", &file, "--seeds", "0..3"]] {
                let annotations = out(&run(&[command, &["--format", "github"]].concat()));
                // Until its `write` and `read` are filled in, a campaign of programs has nothing to judge by.
                let is_blind = drills == "." && command[0] == "fuzz";
                let first = if is_blind {
                    "::error title=every shard%3A nothing_ran::no situation was judged"
                } else {
                    "::notice"
                };
                assert!(annotations.starts_with(first), "{command:?}: {annotations}");
            }
        }
    }
}

#[test]
fn init_does_not_claim_that_a_workflow_which_it_kept_runs_the_new_drills() {
    let folder = folder("init-second-workflow");
    let run = |arguments: &[&str]| out(&output(firedrill(arguments).current_dir(&folder)));
    assert!(run(&["init"]).contains("The workflow plays"));

    let second = run(&["init", "--program", "./server"]);
    assert!(second.contains("CI may not run these drills"), "{second}");
    assert!(!second.contains("The workflow plays"), "{second}");

    let workflows = folder.join(".github/workflows");
    fs::rename(workflows.join("drills.yml"), workflows.join("cluster.yml")).expect("it can be renamed");
    assert!(run(&["init", "--program", "./server"]).contains("The workflow plays"));
}

#[test]
fn init_adds_its_machine_to_an_existing_library_once() {
    let folder = folder("init-library");
    let manifest = "[package]\nname = \"my-core\"\n\n[dependencies]\ntokio = \"1\"\n";
    fs::write(folder.join("Cargo.toml"), manifest).unwrap();
    fs::create_dir(folder.join("src")).unwrap();
    fs::write(folder.join("src/lib.rs"), "pub fn mine() {}\n\n#[cfg(test)]\nmod tests {\n}\n").unwrap();

    for _ in 0..2 {
        let run = output(firedrill(&["init", "--system"]).current_dir(&folder));
        ended(&run, 0);
        assert!(String::from_utf8_lossy(&run.stdout).contains("cargo add tokio --features io-util,"));

        let read = |path: &str| fs::read_to_string(folder.join(path)).unwrap();
        assert_eq!(
            read("src/lib.rs"),
            "pub fn mine() {}\n\npub mod registers;\n\n#[cfg(test)]\nmod tests {\n}\n"
        );
        assert!(read("tests/drills.rs").contains("use my_core::registers::"));
        read("Cargo.toml").parse::<toml::Table>().unwrap();
    }
}

/// That the files run is shown in `sim`, whose test target `starter` they are.
#[test]
fn init_makes_a_package_ready_for_drills_of_its_own_system() {
    let folder = folder("init-system");
    let run = || output(firedrill(&["init", "--system"]).current_dir(&folder));
    let read = |path: &str| fs::read_to_string(folder.join(path)).expect("the file is there");
    let refused = |with: &str| {
        let refused = run();
        ended(&refused, 2);
        let said = String::from_utf8_lossy(&refused.stderr).into_owned();
        assert!(said.contains(with), "{said}");
        assert!(!folder.join("tests").exists(), "nothing is written beside a package that cannot use it");
    };
    refused("run `cargo init` first");
    fs::write(folder.join("Cargo.toml"), "[workspace]\nmembers = []").expect("it can be written");
    refused("has no [package]");

    let manifest = "[package]\nname = \"mine\"\n\n[dev-dependencies]\ninsta = \"1\"";
    fs::write(folder.join("Cargo.toml"), manifest).expect("it can be written");
    ended(&run(), 0);
    let starter = root().join("sim/examples/starter");
    let ours = |path: &str| fs::read_to_string(starter.join(path)).expect("the starter is there");
    let imported = |path: &str| {
        ours(path).replace("pub mod registers;\n\n", "").replace("use registers", "use mine::registers")
    };
    assert_eq!(read("tests/drills.rs"), imported("drills.rs").replace("examples/starter/", ""));
    assert_eq!(read("src/bin/node.rs"), imported("node.rs"));
    assert_eq!(read("src/registers.rs"), ours("registers.rs"));
    assert_eq!(read("src/lib.rs"), "pub mod registers;\n");
    assert_eq!(
        read("scenarios/power-loss.toml"),
        format!("backend = \"system\"\n{}", ours("scenarios/power-loss.toml"))
    );
    let changed = read("Cargo.toml");
    let parsed: toml::Table = changed.parse().expect("the manifest is still valid");
    assert_eq!(parsed["test"][0]["name"].as_str(), Some("drills"));
    assert_eq!(parsed["test"][0]["harness"].as_bool(), Some(false));
    let dependencies = parsed["dev-dependencies"].as_table().expect("there are some");
    assert_eq!(dependencies.keys().collect::<Vec<_>>(), ["firedrill", "firedrill-sim-driver", "insta"]);
    assert!(read(".cargo/config.toml").contains("drill = \"test "));

    ended(&run(), 0);
    assert_eq!(read("Cargo.toml"), changed, "a second time changes nothing");
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_program_needs_nothing_but_its_command_line() {
    let folder = folder("init-program");
    let run = |arguments: &[&str]| output(firedrill(arguments).current_dir(&folder));
    let wrote = run(&["init", "--program", "/bin/sleep 1000"]);
    ended(&wrote, 0);
    assert!(out(&wrote).contains("run first-drill.toml"), "{}", out(&wrote));
    let passed = run(&["run", "first-drill.toml"]);
    ended(&passed, 0);
    assert!(out(&passed).contains("PASS") && out(&passed).contains("kill"), "{}", out(&passed));

    // What ends by itself is noticed, and every command knows such files.
    let text = fs::read_to_string(folder.join("first-drill.toml")).expect("the drill is there");
    fs::write(folder.join("ends.toml"), text.replace("sleep 1000", "sleep 4")).expect("it can be written");
    let failed = run(&["explain", "ends.toml"]);
    ended(&failed, 1);
    assert!(
        out(&failed).contains("stays_up") && out(&failed).contains("exits with code 0"),
        "{}",
        out(&failed)
    );
    ended(&run(&["fuzz", "ends.toml", "--seeds", "0..3"]), 1);
    ended(&run(&["report", "first-drill.toml"]), 0);
    ended(&run(&["list", "programs"]), 0);
}
