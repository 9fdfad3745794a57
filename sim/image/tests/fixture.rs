//! Builds layers and images in a scratch directory, and inspects opened images.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};

use firedrill_image::{Cache, Error, Image, Kind, NodeId};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tar::{EntryType, Header};

/// A tar archive under construction.
pub(crate) struct Tar(tar::Builder<Vec<u8>>);

impl Tar {
    pub(crate) fn new() -> Self {
        Self(tar::Builder::new(Vec::new()))
    }

    pub(crate) fn entry(
        mut self,
        kind: EntryType,
        path: &[u8],
        data: &[u8],
        edit: impl FnOnce(&mut Header),
    ) -> Self {
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(0o755);
        header.set_size(data.len() as u64);
        edit(&mut header);
        self.0.append_data(&mut header, OsStr::from_bytes(path), data).unwrap();
        self
    }

    pub(crate) fn file(self, path: &str, data: impl AsRef<[u8]>) -> Self {
        self.entry(EntryType::Regular, path.as_bytes(), data.as_ref(), |_| {})
    }

    pub(crate) fn directory(self, path: &str) -> Self {
        self.entry(EntryType::Directory, path.as_bytes(), b"", |_| {})
    }

    pub(crate) fn symlink(self, path: &str, target: &str) -> Self {
        self.entry(EntryType::Symlink, path.as_bytes(), b"", |header| header.set_link_name(target).unwrap())
    }

    pub(crate) fn hard_link(self, path: &str, target: &str) -> Self {
        self.entry(EntryType::Link, path.as_bytes(), b"", |header| header.set_link_name(target).unwrap())
    }

    /// Adds records for the next entry.
    pub(crate) fn pax(mut self, records: &[(&str, &[u8])]) -> Self {
        self.0.append_pax_extensions(records.iter().copied()).unwrap();
        self
    }

    pub(crate) fn finish(self) -> Vec<u8> {
        self.0.into_inner().unwrap()
    }
}

/// A directory for one test, with a cache in `cache` and an OCI layout in `oci`.
pub(crate) struct Scratch(pub(crate) PathBuf);

impl Scratch {
    pub(crate) fn new() -> Self {
        static NEXT: AtomicUsize = AtomicUsize::new(0);
        let name = format!("image-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let scratch = Self(PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name));
        scratch.write("oci/oci-layout", r#"{"imageLayoutVersion":"1.0.0"}"#);
        scratch
    }

    pub(crate) fn path(&self, name: &str) -> String {
        self.0.join(name).to_str().unwrap().to_owned()
    }

    pub(crate) fn write(&self, name: &str, data: impl AsRef<[u8]>) {
        let path = self.0.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, data).unwrap();
    }

    pub(crate) fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.path(name)).unwrap()
    }

    #[track_caller]
    pub(crate) fn shell(&self, script: &str) {
        let output = Command::new("sh").args(["-ec", script]).current_dir(&self.0).output().unwrap();
        assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    }

    /// Stores a blob in the layout, and returns its descriptor.
    pub(crate) fn blob(&self, kind: &str, data: impl AsRef<[u8]>) -> Value {
        let data = data.as_ref();
        self.write(&format!("oci/blobs/sha256/{}", hex(data)), data);
        json!({"mediaType": format!("application/vnd.oci.image.{kind}"), "digest": digest(data), "size": data.len()})
    }

    pub(crate) fn manifest(&self, config: &Value, blobs: &[Vec<u8>]) -> Value {
        let config = self.blob("config.v1+json", config.to_string());
        let layers: Vec<_> = blobs.iter().map(|blob| self.blob("layer.v1.tar", blob)).collect();
        self.blob(
            "manifest.v1+json",
            json!({"schemaVersion": 2, "config": config, "layers": layers}).to_string(),
        )
    }

    pub(crate) fn index(&self, manifests: &[Value]) {
        self.write("oci/index.json", json!({"schemaVersion": 2, "manifests": manifests}).to_string());
    }

    /// Makes these layers the layout's only image, with the tag `t`.
    pub(crate) fn layout(&self, layers: &[Vec<u8>]) {
        self.index(&[tagged(self.manifest(&config(layers), layers), "t")]);
    }

    pub(crate) fn cache(&self) -> Cache {
        Cache::at(self.0.join("cache"))
    }

    /// The files in one directory of the cache.
    pub(crate) fn cached(&self, directory: &str) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.0.join("cache/v1").join(directory));
        entries.into_iter().flatten().map(|entry| entry.unwrap().path()).collect()
    }

    pub(crate) fn open(&self, source: &str) -> Result<Image, Error> {
        self.cache().open(&self.path(source), &mut |_| {})
    }

    /// Opens a source, and returns the numbers of the layers that were not cached.
    pub(crate) fn unpacked(&self, source: &str) -> Vec<usize> {
        let mut layers = Vec::new();
        self.cache().open(&self.path(source), &mut |progress| layers.push(progress.layer)).unwrap();
        layers
    }

    /// Opens an image of these layers, and checks that the cache returns the same.
    pub(crate) fn stack<const N: usize>(&self, layers: [Tar; N]) -> Result<Image, Error> {
        self.layout(&layers.map(Tar::finish));
        let cold = self.open("oci")?;
        let warm = self.cache().find(&cold.digest).unwrap().unwrap();
        assert_eq!(format!("{cold:?}"), format!("{warm:?}"));
        Ok(warm)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

pub(crate) fn hex(data: impl AsRef<[u8]>) -> String {
    Sha256::digest(data).iter().map(|byte| format!("{byte:02x}")).collect()
}

pub(crate) fn digest(data: impl AsRef<[u8]>) -> String {
    format!("sha256:{}", hex(data))
}

pub(crate) fn gzip(data: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(data).unwrap();
    encoder.finish().unwrap()
}

pub(crate) fn zstd(data: &[u8]) -> Vec<u8> {
    ruzstd::encoding::compress_to_vec(data, ruzstd::encoding::CompressionLevel::Fastest)
}

/// A layer with one file, whose content is its name.
pub(crate) fn layer(name: &str) -> Vec<u8> {
    Tar::new().file(name, name).finish()
}

pub(crate) fn config(layers: &[Vec<u8>]) -> Value {
    let diff_ids: Vec<_> = layers.iter().map(digest).collect();
    json!({"os": "linux", "architecture": "amd64", "rootfs": {"type": "layers", "diff_ids": diff_ids}})
}

pub(crate) fn tagged(mut descriptor: Value, tag: &str) -> Value {
    descriptor["annotations"] = json!({"org.opencontainers.image.ref.name": tag});
    descriptor
}

/// An archive in Docker's old format, which has this layer twice.
pub(crate) fn docker_archive(layer: &[u8]) -> Vec<u8> {
    let config = config(&[layer.to_vec(), layer.to_vec()]).to_string();
    let name = format!("{}.json", hex(&config));
    let manifest =
        json!([{"Config": name, "RepoTags": ["team/app:latest"], "Layers": ["1/layer.tar", "2/layer.tar"]}]);

    let layers = Tar::new().symlink("1/layer.tar", "../2/layer.tar").file("2/layer.tar", layer);
    layers.file(&name, config).file("manifest.json", manifest.to_string()).finish()
}

/// Every path below the root.
pub(crate) fn paths(image: &Image) -> BTreeMap<String, NodeId> {
    let mut paths = BTreeMap::new();
    let mut pending = vec![(String::new(), Image::ROOT)];
    while let Some((prefix, id)) = pending.pop() {
        let Kind::Directory(entries) = &image.node(id).kind else { continue };
        for (name, &child) in entries {
            let path = format!("{prefix}{}", name.escape_ascii());
            pending.push((format!("{path}/"), child));
            paths.insert(path, child);
        }
    }
    paths
}

/// The tree on one line: `directory/ file=content link->target`.
pub(crate) fn listing(image: &Image) -> String {
    let describe = |(path, id)| match &image.node(id).kind {
        Kind::Directory(_) => format!("{path}/"),
        Kind::File { content, size } => {
            let data = fs::read(image.content_path(content)).unwrap();
            assert_eq!(data.len() as u64, *size);
            format!("{path}={}", data.escape_ascii())
        }
        Kind::Symlink(target) => format!("{path}->{}", target.escape_ascii()),
        special @ (Kind::Fifo | Kind::Device) => format!("{path}:{special:?}"),
    };
    paths(image).into_iter().map(describe).collect::<Vec<_>>().join(" ")
}

#[track_caller]
pub(crate) fn assert_fails<T: std::fmt::Debug>(result: Result<T, Error>, expected: &str) {
    let message = result.unwrap_err().to_string();
    assert!(message.contains(expected), "{expected:?} is not in {message:?}");
}
