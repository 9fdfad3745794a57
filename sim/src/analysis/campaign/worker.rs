//! A process that plays seed after seed for one thread of a campaign, and so keeps its snapshot.

use std::io::{self, BufRead, BufReader, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::system::Apart;

/// Plays a seed.
pub(super) type Plays<'a, T> = Box<dyn FnMut(u64) -> T + 'a>;

/// Lends `user` a function that has a seed played in another process, by what `start` makes there. It gives `None` once that
/// process is gone.
pub(super) fn with_worker<'a, T: Serialize + DeserializeOwned>(
    apart: Apart,
    start: &(dyn Fn() -> Plays<'a, T> + Sync),
    user: impl FnOnce(&mut dyn FnMut(u64) -> Option<T>),
) -> io::Result<()> {
    // The workers of other threads inherit these, so neither ever closes. An empty line stands for the end.
    let ((seeds, seeds_in), (results, results_in)) = (io::pipe()?, io::pipe()?);
    let mut serve = || {
        let mut play = start();
        for seed in BufReader::new(&seeds).lines().map_while(|line| line.ok()?.parse().ok()) {
            let _read_as_the_end =
                writeln!(&results_in, "{}", serde_json::to_string(&play(seed)).unwrap_or_default());
        }
        Vec::new()
    };
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let _read_as_the_end =
                std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| apart(&mut serve)));
            writeln!(&results_in)
        });
        let mut results =
            BufReader::new(&results).lines().map_while(|line| serde_json::from_str(&line.ok()?).ok()).fuse();
        user(&mut |seed| writeln!(&seeds_in, "{seed}").ok().and_then(|()| results.next()));
        writeln!(&seeds_in)
    })
}
