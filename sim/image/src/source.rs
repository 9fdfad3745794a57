//! Decides what the user's text names, and gets a bundle from there.
//!
//! A project often has a directory `redis` beside the image `redis:7`. So text is a path only if it is written like one, or if an
//! OCI layout or an archive is there.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::archive::BLOCK_BYTES;
use crate::bundle::Bundle;
use crate::compression::{Compression, decompress};
use crate::engine::EngineImage;
use crate::error::{Error, Result};
use crate::hash::ContentHash;
use crate::limits::ARCHIVE_BYTES_MAX;
use crate::manifest::Manifest;
use crate::store::Writer;

const ARCHIVE_SUFFIXES: [&str; 4] = [".tar", ".tgz", ".tar.gz", ".tar.zst"];

pub(crate) struct Source<'a> {
    location: Location<'a>,
    tag: Option<&'a str>,
}

enum Location<'a> {
    /// A directory or an uncompressed archive.
    Seekable(&'a Path),
    Compressed(&'a Path),
    Engine(EngineImage),
}

/// What identifies the image of a source without reading its layers.
#[derive(Clone, Copy)]
pub(crate) enum Identity {
    Digest(ContentHash),
    /// A key under which the store may remember the digest.
    Key(ContentHash),
}

impl<'a> Source<'a> {
    pub(crate) fn resolve(text: &'a str) -> Result<Self> {
        // Both paths and tags can contain colons. The longest path wins.
        let splits = text.rmatch_indices(':').map(|(colon, _)| (&text[..colon], Some(&text[colon + 1..])));
        for (path, tag) in [(text, None)].into_iter().chain(splits) {
            if let Some(location) = Location::on_disk(path) {
                return Ok(Self { location, tag });
            }
        }

        let path = text.split(':').next().unwrap_or(text);
        if is_written_as_path(path) {
            let path = std::path::absolute(path).unwrap_or_else(|_| path.into());
            let why = fs::metadata(&path)
                .err()
                .unwrap_or_else(|| io::Error::other("not a regular file or directory"));
            return Err(Error::unreadable(&path, why));
        }

        // An engine would take a leading dash for an option.
        if !text.starts_with(|first: char| first.is_ascii_alphanumeric()) {
            return Err(Error::new(
                "not a valid image name",
                "Give a name such as `redis:7`, or a path such as `./app.tar`",
            ));
        }
        Ok(Self { location: Location::Engine(EngineImage::inspect(text)?), tag: None })
    }

    pub(crate) fn identity(&self) -> Result<Identity> {
        match &self.location {
            Location::Seekable(path) => {
                let manifest = Manifest::select(&Bundle::at(path)?, self.tag)?;
                Ok(Identity::Digest(ContentHash::of(&manifest.config.json)))
            }
            Location::Compressed(path) => {
                // No program can write to a file and keep its ctime.
                let file = fs::metadata(path).map_err(|why| Error::unreadable(path, why))?;
                let version = (file.dev(), file.ino(), file.len(), file.ctime(), file.ctime_nsec(), self.tag);
                Ok(Identity::Key(ContentHash::of(format!("{version:?}").as_bytes())))
            }
            Location::Engine(image) => Ok(Identity::Key(image.id)),
        }
    }

    /// The bundle may be a temporary file of `writer`.
    pub(crate) fn fetch(&self, writer: &Writer) -> Result<(Bundle, Manifest)> {
        let bundle = match &self.location {
            Location::Seekable(path) => Bundle::at(path)?,
            Location::Compressed(path) => decompress_archive(path, writer)?,
            Location::Engine(image) => {
                let (path, file) = writer.create("archive")?;
                image.save(file)?;
                Bundle::at(&path)?
            }
        };

        let manifest = Manifest::select(&bundle, self.tag)?;
        Ok((bundle, manifest))
    }
}

impl<'a> Location<'a> {
    fn on_disk(text: &'a str) -> Option<Self> {
        let path = Path::new(text);
        let is_image = if path.is_file() {
            let start = first_block(path).unwrap_or_default();
            if Compression::detect(&start).is_some() {
                return Some(Self::Compressed(path));
            }
            start.get(257..262) == Some(b"ustar")
        } else if path.is_dir() {
            path.join("oci-layout").exists()
        } else {
            return None;
        };
        (is_image || is_written_as_path(text)).then_some(Self::Seekable(path))
    }
}

fn is_written_as_path(text: &str) -> bool {
    text.starts_with(['.', '/']) || ARCHIVE_SUFFIXES.iter().any(|suffix| text.ends_with(suffix))
}

fn first_block(path: &Path) -> io::Result<Vec<u8>> {
    let mut block = Vec::new();
    File::open(path)?.take(BLOCK_BYTES).read_to_end(&mut block)?;
    Ok(block)
}

/// Manifests usually follow the layers, so one pass over the stream would not do.
fn decompress_archive(path: &Path, writer: &Writer) -> Result<Bundle> {
    let mut compressed = File::open(path).map_err(|why| Error::unreadable(path, why))?;
    let mut input = decompress(&mut compressed)?.take(ARCHIVE_BYTES_MAX + 1);
    let (temporary, file) = writer.create("archive")?;
    writer.copy(&mut input, &file)?;

    if input.limit() == 0 {
        return Err(Error::too_large(format!("{} GiB for a decompressed archive", ARCHIVE_BYTES_MAX >> 30)));
    }
    Bundle::at(&temporary)
}
