//! What the operating system's random bytes are in a binary with `isolate!`.
//!
//! In a run, they depend on the run's seed. Before a drill, they depend on the *input seed* and on the name of the test, so the test and
//! its fork servers draw the same values, whichever other tests run beside it. A fork server without an input seed has the fixed
//! sequence that the findings of 0.1.3 were made with.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Mutex, OnceLock, PoisonError};

use firedrill::in_test::INPUT_SEED_VAR;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::sys;

/// Requests are counted apart by their length, up to this many words. A library that seeds a static draws only in the first test that
/// uses it, and should not shift the values of other libraries.
const LENGTHS: usize = 10;

static PROCESS: OnceLock<Process> = OnceLock::new();
/// Whether all threads draw from [`SHARED_POSITION`].
static IS_SHARED: AtomicBool = AtomicBool::new(true);
static SHARED_POSITION: AtomicU64 = AtomicU64::new(0);
static IS_IN_RUN: AtomicBool = AtomicBool::new(false);

thread_local! {
    static STREAM: Cell<Option<Stream>> = const { Cell::new(None) };
}

struct Process {
    input_seed: u64,
    main_thread_name: [u8; 16],
}

/// The random bytes of one thread.
#[derive(Clone, Copy)]
pub(super) struct Stream {
    key: u64,
    /// The words drawn so far, for each length of request.
    positions: [u64; LENGTHS],
    children: u64,
    /// Shared by a test and the threads that it starts.
    has_drawn: &'static AtomicBool,
}

impl Stream {
    /// `None` if std may not have set up the calling thread yet. An allocator can ask for random bytes that early.
    fn current() -> Option<Self> {
        static MAIN_HAS_DRAWN: AtomicBool = AtomicBool::new(false);

        if let Some(stream) = STREAM.get() {
            return Some(stream);
        }

        let process = PROCESS.get()?;
        if sys::is_main_thread() {
            return Some(Self::new(process.input_seed, &MAIN_HAS_DRAWN));
        }
        (sys::short_thread_name() != process.main_thread_name).then(|| Self::by_name(process.input_seed))
    }

    const fn new(key: u64, has_drawn: &'static AtomicBool) -> Self {
        Self { key, positions: [0; LENGTHS], children: 0, has_drawn }
    }

    fn by_name(input_seed: u64) -> Self {
        static NAMESAKES: Mutex<BTreeMap<u64, u64>> = Mutex::new(BTreeMap::new());

        // The allocations below may draw too.
        STREAM.set(Some(Self::unrelated()));

        let key = xxh3_64_with_seed(std::thread::current().name().unwrap_or_default().as_bytes(), input_seed);
        let mut namesakes = NAMESAKES.lock().unwrap_or_else(PoisonError::into_inner);
        let number = namesakes.entry(key).or_default();
        *number += 1;

        Self::new(mix(key, *number), Box::leak(Box::default()))
    }

    /// For firedrill's own work, which differs between a test and its fork servers.
    pub(super) fn unrelated() -> Self {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        static IGNORED: AtomicBool = AtomicBool::new(false);

        let input_seed = PROCESS.get().map_or(0, |process| process.input_seed);
        Self::new(mix(!input_seed, COUNT.fetch_add(1, Relaxed)), &IGNORED)
    }

    fn next_word(&mut self, request_bytes: usize) -> u64 {
        let length = request_bytes.div_ceil(size_of::<u64>()).min(LENGTHS - 1);
        self.positions[length] += 1;
        self.has_drawn.store(true, Relaxed);

        mix(mix(self.key, length as u64), self.positions[length])
    }
}

fn mix(key: u64, number: u64) -> u64 {
    xxh3_64_with_seed(&number.to_le_bytes(), key)
}

/// Runs before `main`.
pub(super) fn init(entropy: u64) {
    // The first drill reports an invalid value. A TOML integer has only 63 bits.
    let chosen = chosen_seed().ok().flatten();
    let input_seed = chosen.unwrap_or(entropy >> 1);

    PROCESS.get_or_init(|| Process { input_seed, main_thread_name: sys::short_thread_name() });
    IS_SHARED.store(sys::started_as_server() && chosen.is_none(), Relaxed);
}

fn chosen_seed() -> Result<Option<u64>, String> {
    let Some(text) = std::env::var_os(INPUT_SEED_VAR).filter(|text| !text.is_empty()) else {
        return Ok(None);
    };

    let seed = text.to_string_lossy().trim().parse();
    seed.map(Some).map_err(|_| format!("{INPUT_SEED_VAR} must be a non-negative integer, but it is {text:?}; use the seed that the test printed"))
}

/// The input seed, if the calling test has drawn from it.
pub(super) fn input_seed() -> Result<Option<u64>, String> {
    chosen_seed()?;

    let has_drawn = STREAM.get().is_some_and(|stream| stream.has_drawn.load(Relaxed));
    Ok(PROCESS.get().filter(|_| has_drawn).map(|process| process.input_seed))
}

pub(super) fn has_fixed_sequence() -> bool {
    IS_SHARED.load(Relaxed)
}

/// How many words the calling thread has drawn.
pub(super) fn words_drawn() -> u64 {
    STREAM.get().map_or(0, |stream| stream.positions.iter().sum())
}

pub(super) fn begin_run(seed: u64) {
    SHARED_POSITION.store(seed, Relaxed);
    IS_SHARED.store(true, Relaxed);
    IS_IN_RUN.store(true, Relaxed);
}

pub(super) fn fill(buffer: &mut [u8]) {
    let current = if IS_IN_RUN.load(Relaxed) { None } else { Stream::current() };
    let mut stream = current.unwrap_or_else(Stream::unrelated);

    let length = buffer.len();
    for chunk in buffer.chunks_mut(size_of::<u64>()) {
        let own = stream.next_word(length);
        let word = if IS_SHARED.load(Relaxed) {
            xxh3_64(&SHARED_POSITION.fetch_add(1, Relaxed).to_le_bytes())
        } else {
            own
        };
        chunk.copy_from_slice(&word.to_le_bytes()[..chunk.len()]);
    }

    STREAM.set(current.and(Some(stream)));
}

/// The stream of a thread that the calling one starts. The main thread starts the tests, in an order that must not matter.
pub(super) fn stream_for_child() -> Option<Stream> {
    if IS_IN_RUN.load(Relaxed) || sys::is_main_thread() {
        return None;
    }

    let mut parent = Stream::current()?;
    parent.children += 1;
    STREAM.set(Some(parent));

    Some(Stream::new(mix(!parent.key, parent.children), parent.has_drawn))
}

pub(super) fn replace_stream(stream: Option<Stream>) -> Option<Stream> {
    STREAM.replace(stream)
}
