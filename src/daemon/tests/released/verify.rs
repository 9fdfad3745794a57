//! `firedrilld --verify` and `--backup` on the store of each release.

use std::path::Path;

use super::{command, name, postgres_copy, sqlite_copy, start, stores_with};
use crate::recovery::{block_on, contents, exits, outcome, sql};

fn run(store: &Path, url: &str, args: &[&str]) -> (i32, String) {
    let mut command = command("verify", store);
    command.env("FIREDRILL_STORE__URL", url).args(args);
    outcome(command)
}

fn passes_until_altered(store: &Path, url: &str) {
    let is_first = name(store.parent().unwrap()) == "0.1.0";
    let version = || sql(url, "SELECT CAST(MAX(version) AS TEXT) FROM _sqlx_migrations");

    let before = version();
    let (code, said) = run(store, url, &["--verify"]);
    assert_eq!((code, said.contains("not checked: checksums")), (0, is_first), "{said}");
    assert_eq!(version(), before);

    if is_first {
        let mut keyed = command("verify", store);
        keyed.env("FIREDRILL_STORE__SECRET", "a-store-secret-for-tests").args(["--verify", url]);
        exits(outcome(keyed), 1, &["the store has no checksums"]);
    }

    // The balances still add up to zero.
    sql(url, "UPDATE accounts SET minor = 2 * minor");
    let finding = if is_first { "not the sums of their postings" } else { "the row of accounts" };
    exits(run(store, url, &["--verify"]), 1, &[finding]);

    sql(url, "DELETE FROM movements WHERE seq = 1");
    exits(run(store, url, &["--verify"]), 1, &["entry 1 of session"]);
}

#[tier::ci]
#[test]
fn the_sqlite_file_of_each_release_is_backed_up_unchanged_and_passes_until_it_is_altered() {
    for store in stores_with("store.db") {
        let url = sqlite_copy("verify", &store);
        let folder = Path::new(url.trim_start_matches("sqlite:")).parent().unwrap();

        let before = contents(folder);
        let has_position = !["0.1.0", "0.1.1", "0.1.2", "0.1.3"].contains(&name(store.parent().unwrap()));
        let position = if has_position { "  position: " } else { "not checked: the position" };
        exits(run(&store, &url, &["--verify"]), 0, &["issuance rows: ", position]);
        exits(run(&store, &url, &["--backup", "backup.db"]), 0, &["backup.db passed"]);
        assert!(contents(folder) == before, "{url} was changed");

        passes_until_altered(&store, &url);
    }
}

#[tier::ci]
#[test]
fn the_sqlite_file_of_each_release_passes_after_an_upgrade() {
    for store in stores_with("store.db") {
        let url = sqlite_copy("upgraded", &store);
        start("upgraded", &store, &url).stop();

        let mut verify = command("upgraded", &store);
        verify.env("FIREDRILL_STORE__URL", url).arg("--verify");
        exits(outcome(verify), 0, &["position: "]);
    }
}

#[tier::ci]
#[test]
fn the_postgresql_dump_of_each_release_passes_until_it_is_altered() {
    for store in stores_with("store.sql") {
        let url = block_on(postgres_copy("verify", &store));
        passes_until_altered(&store, &url);
    }
}
