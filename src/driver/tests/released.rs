//! The logs that each release wrote. `tests/live/subjects/tests/driver.rs` in the repository's root describes the files.

use std::fs;
use std::path::{Path, PathBuf};

use crate::support::Cluster;

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).expect("the folder is there").map(|entry| entry.expect("an entry").path())
}

#[tokio::test]
async fn the_logs_of_each_release_give_back_every_record_and_take_more() {
    let releases = entries(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/released"));
    let folders = releases.map(|release| release.join("driver")).filter(|folder| folder.exists());
    let files = folders.flat_map(|folder| entries(&folder));
    let logs: Vec<_> = files.filter(|file| file.extension().is_some_and(|end| end == "bin")).collect();
    assert!(logs.len() >= 4, "logs are missing: {logs:?}");

    for log in logs {
        let text = fs::read_to_string(log.with_extension("txt")).unwrap();
        let mut lines = text.lines();
        let boots: u32 = lines.next().unwrap().parse().unwrap();
        let records: Vec<&[u8]> = lines.map(str::as_bytes).collect();

        let cluster = Cluster::new("released", 2);
        fs::create_dir_all(cluster.directory(1)).unwrap();
        fs::copy(&log, cluster.directory(1).join("log")).unwrap();

        let machine = cluster.start(1).await.stop().await;
        assert_eq!(machine.boot, boots, "{}", log.display());
        assert_eq!(machine.recovered, records, "{}", log.display());

        // The stop has appended a record.
        let machine = cluster.start(1).await.stop().await;
        assert_eq!(machine.recovered, [&records[..], &[b"stopped"]].concat(), "{}", log.display());
    }
}
