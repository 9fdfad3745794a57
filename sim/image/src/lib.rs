//! Turns a container image into a verified, cached index of its files.
//!
//! This crate is an internal part of `firedrill-host`, and has no stable API. Start at [`Cache::open`].
//!
//! Nothing is unpacked under a name from an archive: contents are stored under their hashes, and names, owners and modes exist
//! only in the index. So nothing here needs root.
//!
//! Absent: a registry client, a builder, eviction from the cache, and threads, because the caller forks.
//!
//! # Example
//!
//! ```no_run
//! let cache = firedrill_image::Cache::of_user()?;
//! let image = cache.open("web.tar", &mut |progress| eprintln!("layer {}", progress.layer))?;
//!
//! println!("{} runs {:?}", image.digest, image.config.cmd);
//! # Ok::<(), firedrill_image::Error>(())
//! ```

#![cfg(unix)]

mod archive;
mod bundle;
mod cache;
mod compression;
mod config;
mod engine;
mod error;
mod hash;
mod image;
mod index;
mod layer;
mod limits;
mod manifest;
mod path;
mod source;
mod sparse;
mod store;
mod tree;
mod usage;

pub use cache::{Cache, Progress};
pub use config::{Config, HealthCheck};
pub use error::Error;
pub use hash::ContentHash;
pub use image::Image;
pub use tree::{Kind, Node, NodeId};
