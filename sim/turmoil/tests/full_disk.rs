//! On a full disk, the files of `fs` give the same results as tokio's on a full tmpfs.
#![cfg(target_os = "linux")]

use std::io::SeekFrom;
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};

use firedrill_world::Seed;
use tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};

use crate::common::sleep;

/// Names the mounted tmpfs for the test's own child process.
const MOUNT: &str = "FIREDRILL_TEST_SMALL_DISK";
const PAGE: usize = 4_096;
/// The first append crosses the end of the file's only page.
const FIRST_LENGTH: usize = PAGE - 50;
const APPEND: [u8; 100] = [2; 100];

/// Plays the calls of a seed on a file whose disk is full once `fill` has ended, and returns their results.
macro_rules! play {
    ($fs:path, $path:expr, $fill:expr, $seed:expr) => {{
        use $fs as fs;

        fs::write($path, [1; FIRST_LENGTH]).await.unwrap();
        let mut file = fs::OpenOptions::new().read(true).append(true).open($path).await.unwrap();
        $fill;

        let mut rng = Seed::from_u64($seed).rng();
        let mut results = Vec::new();
        for _ in 0..12 {
            let call = rng.between(0, 8);
            let result = match call {
                0..=2 => file.write_all(&APPEND).await.map(|()| 0),
                3 => file.flush().await.map(|()| 0),
                4 => file.sync_data().await.map(|()| 0),
                5 => file.seek(SeekFrom::End(-60)).await,
                6 => file.read_to_end(&mut Vec::new()).await.map(|count| count as u64),
                7 => file.try_clone().await.map(|_| 0),
                _ => file.shutdown().await.map(|()| 0),
            };
            results.push((call, result.map_err(|error| error.kind())));
        }

        file.sync_all().await.unwrap();
        (results, fs::read($path).await.unwrap().len())
    }};
}

#[tier::needs(unshare)]
#[test]
fn files_agree_with_real_ones_on_a_full_disk() {
    let Some(mount) = std::env::var_os(MOUNT) else { return rerun_with_a_small_disk() };
    let path = Path::new(&mount).join("file");
    let ballast = Path::new(&mount).join("ballast");
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();

    let mut has_failed = false;
    for seed in 0..100 {
        let real = runtime.block_on(async {
            play!(tokio::fs, &path, std::fs::write(&ballast, [1; 32 * PAGE]).unwrap_err(), seed)
        });
        std::fs::remove_file(&ballast).unwrap();
        has_failed |= real.0.iter().any(|(_, result)| result.is_err());

        let simulated = Arc::new(Mutex::new(None));
        let shared = Arc::clone(&simulated);
        let test = firedrill_turmoil::drill(move |sim| {
            let shared = Arc::clone(&shared);
            sim.client("client", async move {
                let played = play!(firedrill_turmoil::fs::shim::tokio::fs, "/file", sleep(10).await?, seed);
                *shared.lock().unwrap() = Some(played);
                // The fault has to have an effect, also for a seed without a write.
                firedrill_turmoil::fs::shim::tokio::fs::write("/other", "x").await.unwrap_err();
                Ok(())
            });
        });
        test.sector_bytes(PAGE)
            .scenario("step = [{ at = '5ms', disk = { target = 'client', state = 'full' } }]")
            .run();

        assert_eq!(simulated.lock().unwrap().take(), Some(real), "seed {seed}");
    }
    assert!(has_failed);
}

fn rerun_with_a_small_disk() {
    let mount = Path::new(env!("CARGO_TARGET_TMPDIR")).join("small-disk");
    std::fs::create_dir_all(&mount).unwrap();

    let script = format!(
        "mount -t tmpfs -o size=64k none \"${MOUNT}\" && exec \"$0\" --include-ignored on_a_full_disk"
    );
    let mut command = Command::new("unshare");
    command.args(["-rm", "sh", "-c", &script]).arg(std::env::current_exe().unwrap()).env(MOUNT, &mount);

    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
}
