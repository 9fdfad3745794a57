//! Selects one image of a bundle, by tag and platform, from OCI's `index.json` or Docker's `manifest.json`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::bundle::Bundle;
use crate::config::{ConfigFile, Platform};
use crate::error::{Error, Result};
use crate::hash::ContentHash;
use crate::limits::{CANDIDATES_BYTES_MAX, MANIFESTS_MAX, METADATA_BYTES_MAX};
use crate::path;

const OCI_INDEX: &str = "index.json";
const DOCKER_MANIFEST: &str = "manifest.json";
const NAME_ANNOTATIONS: [&str; 2] = ["org.opencontainers.image.ref.name", "io.containerd.image.name"];
const CONFIG_TYPES: [&str; 2] =
    ["application/vnd.oci.image.config.v1+json", "application/vnd.docker.container.image.v1+json"];

/// An image for our platform, with a blob for each of its `diff_ids`.
pub(crate) struct Manifest {
    pub(crate) config: ConfigFile,
    pub(crate) layers: Vec<Blob>,
}

impl Manifest {
    pub(crate) fn select(bundle: &Bundle, tag: Option<&str>) -> Result<Self> {
        let manifest = match (bundle.contains(DOCKER_MANIFEST), bundle.contains(OCI_INDEX)) {
            // Newer versions of Docker write both. The index may omit untagged images, and the other file platforms.
            (true, true) => {
                from_docker(bundle, tag).or_else(|error| from_oci(bundle, tag).map_err(|_| error))
            }
            (true, false) => from_docker(bundle, tag),
            (false, true) => from_oci(bundle, tag),
            (false, false) => Err(Error::new(
                format!("not an image: it has neither {OCI_INDEX} nor {DOCKER_MANIFEST}"),
                "Use an OCI layout, or an archive from `docker save` (not `docker export`)",
            )),
        }?;

        let blobs = manifest.layers.len();
        let diff_ids = manifest.config.diff_ids.len();
        if blobs != diff_ids {
            return Err(Error::damaged(format!(
                "the manifest lists {blobs} layers, and the configuration {diff_ids}"
            )));
        }
        Ok(manifest)
    }
}

/// A file of a bundle, with its digest if the format records one.
pub(crate) struct Blob {
    pub(crate) name: String,
    pub(crate) digest: Option<ContentHash>,
}

impl Blob {
    /// Docker records digests only in names: `blobs/sha256/HASH` or `HASH.json`.
    fn named(name: &str) -> Self {
        let hex = name.strip_prefix("blobs/sha256/").or(name.strip_suffix(".json")).unwrap_or(name);
        Self { name: name.to_owned(), digest: ContentHash::parse(hex) }
    }

    fn read(&self, bundle: &Bundle) -> Result<Vec<u8>> {
        let mut file = bundle.open(&self.name)?;
        if file.limit() > METADATA_BYTES_MAX {
            return Err(self.locate(Error::too_large(format!("{} MiB of JSON", METADATA_BYTES_MAX >> 20))));
        }

        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(|why| self.locate(Error::damaged(why)))?;
        if let Some(digest) = self.digest {
            ContentHash::of(&bytes).verify(digest, "digest").map_err(|error| self.locate(error))?;
        }
        Ok(bytes)
    }

    fn parse<T: DeserializeOwned>(&self, bundle: &Bundle) -> Result<T> {
        serde_json::from_slice(&self.read(bundle)?).map_err(|why| self.locate(Error::damaged(why)))
    }

    fn locate(&self, error: Error) -> Error {
        error.at(path::quote(self.name.as_bytes()))
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DockerImage {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Option<Vec<String>>,
}

fn from_docker(bundle: &Bundle, tag: Option<&str>) -> Result<Manifest> {
    let images: Vec<DockerImage> = Blob::named(DOCKER_MANIFEST).parse(bundle)?;
    let mut candidates = Candidates::default();

    for image in candidates.filter_by_tag(images, tag, |image| image.repo_tags.clone().unwrap_or_default())? {
        let config = ConfigFile::parse(candidates.count(Blob::named(&image.config), bundle)?.read(bundle)?)?;
        let layers = image.layers.iter().flatten().map(|name| Blob::named(name)).collect();
        if candidates.admits(&config.platform) {
            candidates.images.push(Manifest { config, layers });
        }
    }
    candidates.choose()
}

/// An index or a manifest. Their own `mediaType` is optional, so the fields tell them apart.
#[derive(Deserialize)]
struct OciDocument {
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Descriptor {
    media_type: String,
    digest: ContentHash,
    platform: Option<Platform>,
    annotations: Option<BTreeMap<String, String>>,
}

impl Descriptor {
    fn blob(&self) -> Blob {
        Blob::named(&format!("blobs/sha256/{}", self.digest.hex()))
    }

    fn names(&self) -> Vec<String> {
        NAME_ANNOTATIONS.iter().filter_map(|key| self.annotations.as_ref()?.get(*key).cloned()).collect()
    }

    /// The specification asks to ignore other media types in an index.
    fn is_document(&self) -> bool {
        let prefixes = ["application/vnd.oci.image.", "application/vnd.docker.distribution.manifest."];
        prefixes.iter().any(|prefix| self.media_type.starts_with(prefix))
            && self.media_type.ends_with("+json")
    }
}

fn from_oci(bundle: &Bundle, tag: Option<&str>) -> Result<Manifest> {
    let index: OciDocument = Blob::named(OCI_INDEX).parse(bundle)?;
    let mut candidates = Candidates::default();
    let mut pending =
        candidates.filter_by_tag(index.manifests.unwrap_or_default(), tag, Descriptor::names)?;
    let mut visited = BTreeSet::new();

    while let Some(descriptor) = pending.pop() {
        // The blobs of other platforms are often absent.
        let is_admitted = descriptor.platform.as_ref().is_none_or(|platform| candidates.admits(platform));
        if !is_admitted || !descriptor.is_document() || !visited.insert(descriptor.digest) {
            continue;
        }
        if visited.len() > MANIFESTS_MAX {
            return Err(Error::too_large(format!("{MANIFESTS_MAX} manifests")));
        }

        let document: OciDocument = candidates.count(descriptor.blob(), bundle)?.parse(bundle)?;
        pending.extend(document.manifests.unwrap_or_default());
        let Some(config) = document.config.filter(|config| CONFIG_TYPES.contains(&&*config.media_type))
        else {
            continue;
        };

        let mut config = ConfigFile::parse(candidates.count(config.blob(), bundle)?.read(bundle)?)?;
        if candidates.admits(&config.platform) {
            // Sometimes only the index records the variant.
            config.platform = descriptor.platform.unwrap_or(config.platform);
            let layers = document.layers.iter().flatten().map(Descriptor::blob).collect();
            candidates.images.push(Manifest { config, layers });
        }
    }
    candidates.choose()
}

/// The images that could be meant, and what an error should say about the others.
#[derive(Default)]
struct Candidates {
    images: Vec<Manifest>,
    tags: BTreeSet<String>,
    other_platforms: BTreeSet<String>,
    json_bytes: u64,
}

impl Candidates {
    /// Counts a document that is about to be read.
    fn count(&mut self, blob: Blob, bundle: &Bundle) -> Result<Blob> {
        self.json_bytes += bundle.open(&blob.name)?.limit();
        if self.json_bytes > CANDIDATES_BYTES_MAX {
            let limit = format!("{} MiB for all manifests and configurations", CANDIDATES_BYTES_MAX >> 20);
            return Err(blob.locate(Error::too_large(limit)));
        }
        Ok(blob)
    }

    fn filter_by_tag<T>(
        &mut self,
        mut entries: Vec<T>,
        tag: Option<&str>,
        names: fn(&T) -> Vec<String>,
    ) -> Result<Vec<T>> {
        self.tags = entries.iter().flat_map(names).collect();
        let Some(tag) = tag else { return Ok(entries) };

        let is_exact = self.tags.contains(tag);
        let matches = |name: &String| if is_exact { name == tag } else { abbreviates(tag, name) };
        entries.retain(|entry| names(entry).iter().any(matches));
        if entries.is_empty() {
            return Err(self.tag_error(&format!("no image has the tag `{tag}`")));
        }
        Ok(entries)
    }

    fn admits(&mut self, platform: &Platform) -> bool {
        if !platform.is_supported() && !platform.is_attestation() {
            self.other_platforms.insert(platform.to_string());
        }
        platform.is_supported()
    }

    fn choose(mut self) -> Result<Manifest> {
        let lowest = self.images.iter().map(|image| image.config.platform.level().to_owned()).min();
        self.images.retain(|image| Some(image.config.platform.level()) == lowest.as_deref());

        match self.images.pop() {
            Some(image) if self.images.iter().all(|other| other.config.json == image.config.json) => {
                Ok(image)
            }
            Some(_) => Err(self.tag_error("several images match")),
            None if self.other_platforms.is_empty() => Err(Error::damaged("it lists no image")),
            None => Err(Error::new(
                format!("built for {}, but firedrill runs only linux/amd64", list(&self.other_platforms)),
                "Build or pull the image with `--platform linux/amd64`",
            )),
        }
    }

    fn tag_error(&self, problem: &str) -> Error {
        if self.tags.is_empty() {
            return Error::new(
                format!("{problem}, and there are no tags"),
                "Save one image alone, and give only its path",
            );
        }
        Error::new(format!("{problem}; the tags are {}", list(&self.tags)), "Select one with `PATH:TAG`")
    }
}

/// Whether `short` is the tag of `name`, or `name` without its registry or `:latest`.
fn abbreviates(short: &str, name: &str) -> bool {
    let name = format!("/{name}");
    [format!(":{short}"), format!("/{short}"), format!("/{short}:latest")]
        .iter()
        .any(|end| name.ends_with(end))
}

fn list(items: &BTreeSet<String>) -> String {
    items.iter().map(|item| item.escape_debug().to_string()).collect::<Vec<_>>().join(", ")
}
