//! The files of the real machine, which lie read-only below every disk. This is the only code that opens them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Read;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::{FileExt, FileTypeExt, MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::sync::Arc;

use firedrill_world::WallTime;
use rustix::io::Errno;
use xxhash_rust::xxh3::Xxh3;

use super::bytecode::SourceTime;
use super::data::Data;
use super::inode::{Body, Device, Directory, Inode, Name};
use crate::abi::{Nanos, SECOND};

/// Real file descriptors that one disk keeps. Few, so that many nodes fit under a low `ulimit -n`.
const OPEN_MAX: usize = 4;
/// Where package managers install files. These keep their real times, by which Python and Java validate their caches.
const INSTALLED: [&str; 7] = ["/usr", "/etc", "/opt", "/lib", "/lib64", "/nix", "/gnu"];

/// The time of all other files, which a checkout gives whatever time it likes: a day before a drill begins.
pub(super) fn age() -> Nanos {
    Nanos::from(WallTime::AT_START.unix_micros()) * 1000 - 86_400 * SECOND
}

/// A regular file of the real machine.
#[derive(Debug, Clone)]
pub(crate) struct RealFile {
    pub(super) path: Arc<Path>,
    /// Its device and inode.
    pub(crate) id: (u64, u64),
    source_time: Option<SourceTime>,
    /// Whether it is in the cache of images, where the digest of its image stands for it.
    is_cached: bool,
}

impl RealFile {
    pub(super) fn cached(path: &Path) -> Self {
        // If it is gone, opening it will fail.
        let id = path.metadata().map_or((0, 0), |real| (real.dev(), real.ino()));
        Self { path: path.into(), id, source_time: None, is_cached: true }
    }
}

#[derive(Debug, Default)]
pub(super) struct Base {
    open: VecDeque<((u64, u64), Arc<File>)>,
}

thread_local! {
    /// The files that programs have opened in the run on this thread.
    static OPENED: RefCell<BTreeSet<Arc<Path>>> = const { RefCell::new(BTreeSet::new()) };
    /// The digests of its images.
    static IMAGES: RefCell<BTreeMap<String, String>> = const { RefCell::new(BTreeMap::new()) };
}

/// A new run begins on this thread.
pub(crate) fn forget_opened() {
    OPENED.take();
    IMAGES.take();
}

/// A file that firedrill reads itself, in place of a program.
pub(crate) fn note_opened(path: &Path) {
    OPENED.with_borrow_mut(|opened| opened.insert(path.into()));
}

pub(crate) fn note_image(source: &str, digest: &str) {
    IMAGES.with_borrow_mut(|images| images.insert(source.to_owned(), digest.to_owned()));
}

/// The files and images that the last run opened, each with a hash. Those in `folder` are named from there.
pub(crate) fn hash_opened(folder: &Path) -> BTreeMap<String, String> {
    let hashed = |path: &Arc<Path>| {
        let (mut file, mut hasher, mut chunk) = (File::open(path).ok()?, Xxh3::new(), vec![0; 1 << 16]);
        while let count @ 1.. = file.read(&mut chunk).ok()? {
            hasher.update(&chunk[..count]);
        }
        Some((
            path.strip_prefix(folder).unwrap_or(path).display().to_string(),
            format!("{:016x}", hasher.digest()),
        ))
    };
    OPENED.with_borrow(|opened| {
        opened.iter().filter_map(hashed).chain(IMAGES.with_borrow(Clone::clone)).collect()
    })
}

fn errno(error: &std::io::Error) -> Errno {
    Errno::from_io_error(error).unwrap_or(Errno::IO)
}

impl Base {
    pub(super) fn open(&mut self, file: &RealFile) -> Result<Arc<File>, Errno> {
        if let Some((_, open)) = self.open.iter().find(|(id, _)| *id == file.id) {
            return Ok(Arc::clone(open));
        }
        // It was a regular file when we looked. If it is a FIFO by now, do not wait for a writer.
        let open =
            File::options().read(true).custom_flags(libc::O_NONBLOCK | libc::O_NOFOLLOW).open(&file.path);
        let open = Arc::new(open.map_err(|error| errno(&error))?);
        self.open.truncate(OPEN_MAX - 1);
        self.open.push_front((file.id, Arc::clone(&open)));
        if !file.is_cached {
            OPENED.with_borrow_mut(|opened| opened.insert(Arc::clone(&file.path)));
        }
        Ok(open)
    }

    /// Leaves zeros where the file cannot be read any more.
    pub(super) fn read(&mut self, file: &RealFile, mut offset: u64, mut into: &mut [u8]) {
        let Ok(open) = self.open(file) else { return };
        while !into.is_empty()
            && let Ok(count @ 1..) = open.read_at(into, offset)
        {
            if let Some(time) = file.source_time {
                time.apply(offset, &mut into[..count]);
            }
            (offset, into) = (offset + count as u64, &mut into[count..]);
        }
    }
}

/// What a real directory has under a name, without what differs from machine to machine for no reason. `owner` is the user of
/// the node.
pub(super) fn inode(directory: &Path, name: &[u8], owner: u32) -> Option<Inode> {
    let path = directory.join(OsStr::from_bytes(name));
    let real = path.symlink_metadata().ok()?;
    let kind = real.file_type();
    if super::temporary::is_of_running_server(&path, kind) {
        return None;
    }
    let body = if kind.is_dir() {
        Body::Directory(Directory::over(Some(path.as_path().into())))
    } else if kind.is_file() {
        let source_time = if is_installed(&path) { None } else { SourceTime::of(&path) };
        Body::File(Data::over(
            RealFile {
                path: path.as_path().into(),
                id: (real.dev(), real.ino()),
                source_time,
                is_cached: false,
            },
            real.len(),
        ))
    } else if kind.is_symlink() {
        Body::Symlink(fs::read_link(&path).ok()?.into_os_string().into_vec())
    } else if kind.is_fifo() {
        Body::Fifo
    } else if kind.is_socket() {
        Body::Socket
    } else {
        Body::Device(Device::Absent)
    };
    let time = time_of(&path, &real);
    // The umask of whoever made the file decides whether others may write.
    let is_shared = real.mode() & libc::S_ISVTX != 0 || kind.is_symlink();
    let permissions = real.mode() & if is_shared { 0o1777 } else { 0o755 };
    // A node may write anywhere. For root it matters which files belong to the accounts of services.
    let account = |id: u32| if owner == 0 && id < 1000 { id } else { owner };
    let permissions = if kind.is_dir() { permissions | 0o700 } else { permissions };
    Some(Inode::new(body, permissions, (account(real.uid()), account(real.gid())), time))
}

/// The time that a real file has in a drill.
pub(super) fn time_of(path: &Path, real: &fs::Metadata) -> Nanos {
    if real.is_file() && is_installed(path) { Nanos::from(real.mtime()) * SECOND } else { age() }
}

fn is_installed(path: &Path) -> bool {
    is_in_python(path) || is_in_system(path, &std::env::current_dir().unwrap_or_default())
}

/// A project can itself be in a system directory, such as `/opt/app` or `/usr/src/app`. Its files are not the system's.
fn is_in_system(path: &Path, working_dir: &Path) -> bool {
    let Some(root) = INSTALLED.iter().map(Path::new).find(|root| path.starts_with(root)) else {
        return false;
    };
    let has_project = working_dir.starts_with(root) && working_dir != root;
    !(has_project && path.starts_with(working_dir))
}

/// Whether a path lies in the library of a virtual environment or of another Python.
fn is_in_python(path: &Path) -> bool {
    path.as_os_str().as_bytes().windows(12).any(|part| part == b"/lib/python3")
}

pub(super) fn names(directory: &Path) -> impl Iterator<Item = Name> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.file_name().into_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_project_in_a_system_directory_is_not_installed_software() {
        for (path, working_dir, expected) in [
            ("/opt/app/main.py", "/opt/app", false),
            ("/usr/src/app/lib/main.py", "/usr/src/app", false),
            ("/srv/app/main.py", "/srv/app", false),
            ("/opt/app-jdk/lib/modules", "/opt/app", true),
            ("/usr/lib/jvm/modules", "/usr/src/app", true),
            ("/usr/lib/jvm/modules", "/usr", true),
            ("/usr/lib/jvm/modules", "/", true),
        ] {
            assert_eq!(
                is_in_system(Path::new(path), Path::new(working_dir)),
                expected,
                "{path} from {working_dir}"
            );
        }
    }
}
