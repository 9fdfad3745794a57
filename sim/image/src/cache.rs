//! Opens images, and unpacks the layers that the store lacks. Opening a cached image takes no lock and needs no write access.

use std::collections::BTreeMap;
use std::env;
use std::path::PathBuf;

use crate::bundle::Bundle;
use crate::config::ConfigFile;
use crate::error::{Error, Result};
use crate::hash::{ContentHash, HashingReader};
use crate::image::Image;
use crate::layer;
use crate::manifest::Blob;
use crate::source::{Identity, Source};
use crate::store::{Store, Writer};
use crate::tree::Tree;
use crate::usage::Usage;

/// A directory of unpacked images, which processes can share.
#[derive(Debug)]
#[non_exhaustive]
pub struct Cache {
    store: Store,
}

/// Announces a layer that is about to be unpacked.
#[derive(Debug)]
#[non_exhaustive]
pub struct Progress {
    /// The position of the layer, from 1.
    pub layer: usize,
    /// The number of layers in the image, including cached ones.
    pub layers: usize,
    /// The size of the layer in its source.
    pub bytes: u64,
}

impl Cache {
    /// The directory `images` in `$FIREDRILL_CACHE`, else in `$XDG_CACHE_HOME/firedrill`, else in `~/.cache/firedrill`.
    pub fn of_user() -> Result<Self, Error> {
        let variable = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        // The XDG specification declares relative paths invalid.
        let xdg = variable("XDG_CACHE_HOME").filter(|path| path.is_absolute());

        let base = variable("FIREDRILL_CACHE")
            .or_else(|| Some(xdg?.join("firedrill")))
            .or_else(|| Some(env::home_dir()?.join(".cache/firedrill")))
            .ok_or_else(|| {
                Error::new(
                    "there is no home directory for the image cache",
                    "Set FIREDRILL_CACHE to a directory",
                )
            })?;
        Ok(Self::at(base.join("images")))
    }

    /// The cache in this directory, which is created when it is first written.
    pub fn at(dir: PathBuf) -> Self {
        Self { store: Store::new(&std::path::absolute(&dir).unwrap_or(dir)) }
    }

    /// Opens an image, and calls `progress` before each layer that is not cached, or is damaged in the cache.
    ///
    /// `source` is `PATH` or `PATH:TAG` of an OCI layout or a `docker save` archive, or a name that `docker` or `podman` has.
    /// Paths are relative to the current directory. Unpacking waits for any other process that unpacks into this cache.
    pub fn open(&self, source: &str, progress: &mut dyn FnMut(Progress)) -> Result<Image, Error> {
        let image = Source::resolve(source).and_then(|source| self.open_source(&source, progress));
        image.map_err(|error| error.at(format!("image `{source}`")))
    }

    /// Finds an image that was opened before, by its [`Image::digest`]. Fails if it has been damaged since.
    pub fn find(&self, digest: &str) -> Result<Option<Image>, Error> {
        let hash = ContentHash::try_from(digest.to_owned())
            .map_err(|why| Error::new(why, "Identify the image by `sha256:` and 64 hexadecimal digits"))?;
        if !self.store.has_config(hash) {
            return Ok(None);
        }

        let image = self.load(Identity::Digest(hash)).and_then(|image| image.ok_or_else(|| self.damaged()));
        image.map(Some).map_err(|error| error.at(format!("image `{digest}`")))
    }

    fn damaged(&self) -> Error {
        Error::new(
            format!("files in the cache at {} are damaged or missing", self.store.root.display()),
            "Run a drill that names the image's source, which unpacks it again",
        )
    }

    fn open_source(&self, source: &Source, progress: &mut dyn FnMut(Progress)) -> Result<Image> {
        let identity = source.identity()?;
        if let Some(image) = self.load(identity)? {
            return Ok(image);
        }

        // The previous holder of the lock may have unpacked this very image.
        let mut writer = self.store.lock()?;
        if let Some(image) = self.load(identity)? {
            return Ok(image);
        }

        let config = self.import(source, &mut writer, progress)?;
        let image = self.assemble(&config)?.ok_or_else(|| self.damaged())?;
        writer.commit_config(&config.json)?;
        if let Identity::Key(key) = identity {
            writer.commit_source(key, &image.digest)?;
        }
        Ok(image)
    }

    /// Returns an image if all of it is in the store.
    fn load(&self, identity: Identity) -> Result<Option<Image>> {
        let digest = match identity {
            Identity::Digest(digest) => Some(digest),
            Identity::Key(key) => self.store.source(key),
        };

        match digest.and_then(|digest| ConfigFile::parse(self.store.config(digest)?).ok()) {
            Some(config) => self.assemble(&config),
            None => Ok(None),
        }
    }

    /// Applies cached layers, with one in memory at a time. Returns `None` if one is missing.
    fn assemble(&self, config: &ConfigFile) -> Result<Option<Image>> {
        let layers = config.diff_ids.len();
        let mut tree = Tree::new();
        let mut usage = Usage::default();

        for (layer, &diff_id) in (1..).zip(&config.diff_ids) {
            let Some(index) = self.store.layer(diff_id) else { return Ok(None) };
            // The release that cached this image may have had other limits.
            usage.add_cached_layer(index.usage);
            let result = usage.check().and_then(|()| tree.apply(index.changes()));
            result.map_err(|error| error.at(format!("layer {layer} of {layers}")))?;
        }
        Ok(Some(Image::new(config, tree, &self.store)))
    }

    /// Unpacks the layers that the store lacks, and stops as soon as the image exceeds a limit.
    fn import(
        &self,
        source: &Source,
        writer: &mut Writer,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<ConfigFile> {
        let (bundle, manifest) = source.fetch(writer)?;
        let layers = manifest.layers.len();
        let mut usage = Usage::default();
        // Saves verifying a repeated layer each time.
        let mut verified = BTreeMap::new();

        for (layer, (blob, &diff_id)) in (1..).zip(manifest.layers.iter().zip(&manifest.config.diff_ids)) {
            let cached = verified.get(&diff_id).copied().or_else(|| Some(self.store.layer(diff_id)?.usage));
            let result = if let Some(cached) = cached {
                verified.insert(diff_id, cached);
                usage.add_cached_layer(cached);
                usage.check()
            } else {
                let announce = |bytes| progress(Progress { layer, layers, bytes });
                import_layer(&bundle, blob, diff_id, writer, &mut usage, announce)
            };
            result.map_err(|error| error.at(format!("layer {layer} of {layers}")))?;
        }
        Ok(manifest.config)
    }
}

fn import_layer(
    bundle: &Bundle,
    blob: &Blob,
    diff_id: ContentHash,
    writer: &mut Writer,
    usage: &mut Usage,
    announce: impl FnOnce(u64),
) -> Result<()> {
    let mut file = bundle.open(&blob.name)?;
    announce(file.limit());

    // A pass of its own keeps damaged data from the decoders, and names the real cause. An uncompressed layer needs none.
    if let Some(digest) = blob.digest.filter(|digest| *digest != diff_id) {
        HashingReader::new(bundle.open(&blob.name)?).finish()?.verify(digest, "digest")?;
    }

    layer::unpack(&mut file, diff_id, writer, usage)
}
