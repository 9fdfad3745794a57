//! Opens each image once in a process, so that all runs of a command have the same one.

use std::io::Write as _;
use std::sync::{Arc, OnceLock};

use firedrill_image::{Cache, Image, Progress};

/// A list that only grows. A campaign forks while other threads read it, and the child would inherit a mutex locked.
struct Opened {
    source: String,
    image: Arc<Image>,
    next: OnceLock<Box<Self>>,
}

static OPENED: OnceLock<Box<Opened>> = OnceLock::new();

pub(crate) fn open(source: &str) -> Result<Arc<Image>, String> {
    let mut slot = &OPENED;
    loop {
        match slot.get() {
            Some(opened) if opened.source == source => return Ok(Arc::clone(&opened.image)),
            Some(opened) => slot = &opened.next,
            None => {
                let image = Arc::new(load(source).map_err(|error| error.to_string())?);
                slot.get_or_init(|| {
                    Box::new(Opened { source: source.to_owned(), image, next: OnceLock::new() })
                });
            }
        }
    }
}

pub(crate) fn is_cached(digest: &str) -> bool {
    digest.starts_with("sha256:")
        && matches!(Cache::of_user().and_then(|cache| cache.find(digest)), Ok(Some(_)))
}

fn load(source: &str) -> Result<Image, firedrill_image::Error> {
    let cache = Cache::of_user()?;
    if source.starts_with("sha256:")
        && let Some(image) = cache.find(source)?
    {
        return Ok(image);
    }

    cache.open(source, &mut |Progress { layer, layers, bytes, .. }| {
        let megabytes = bytes.div_ceil(1_000_000);
        // Progress that cannot be shown is no reason to stop.
        let _ = writeln!(std::io::stderr(), "unpacking {source}: layer {layer} of {layers}, {megabytes} MB");
    })
}
