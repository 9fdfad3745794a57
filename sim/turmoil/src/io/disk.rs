//! The file system of one host, in memory. Its errors are those of Linux.
//!
//! turmoil's own file system keys the changes of a file by its path. A file that is renamed while it is open, or removed and created again,
//! then shows wrong contents without any fault. This one has inodes.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fmt;
use std::io::{self, ErrorKind};
use std::path::{Component, Path, PathBuf};

use firedrill_world::Rng;
use firedrill_world::crash::{self, Fate, Moment};

use super::contents::{Contents, Medium};

/// Files are kept in memory, also where they are sparse.
const FILE_BYTES_MAX: u64 = 1 << 30;
/// The share of power losses that lose all unsynced changes of directories. A missing sync of a directory shows only then.
const LOSES_ALL_NAMES_PPM: u32 = 550_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Inode(usize);

const ROOT: Inode = Inode(0);

/// What happens to the unsynced data of a host that goes down.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outage {
    /// Only its process ends, so the data stays.
    Process,
    /// Some of the data may survive.
    Power,
    /// All of it is lost, as in a crash of turmoil's.
    Total,
}

/// What an outage has changed.
pub(crate) enum Loss {
    /// A file has other bytes than before.
    Data { path: PathBuf, length_before: usize, length: usize },
    /// A name is gone, or leads to what it led to earlier.
    Name(PathBuf),
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Data { path, length_before, length } if length == length_before => {
                write!(f, "loses unsynced writes to {}", path.display())
            }
            Self::Data { path, length_before, length } => write!(
                f,
                "loses unsynced writes to {}, which had {length_before} bytes and now has {length}",
                path.display()
            ),
            Self::Name(path) => {
                write!(f, "loses a change of the name {}, as its directory was not synced", path.display())
            }
        }
    }
}

/// A name in a directory.
type Entry = (Inode, OsString);

/// Entries that change atomically, each with its new inode.
struct NameChange {
    moment: Moment,
    entries: Vec<(Entry, Option<Inode>)>,
}

pub(crate) struct Disk {
    medium: Medium,
    /// The moment of the next change.
    next: Moment,
    /// `None` is a directory.
    inodes: Vec<Option<Contents>>,
    names: BTreeMap<Entry, Inode>,
    durable_names: BTreeMap<Entry, Inode>,
    /// Oldest first.
    pending: Vec<NameChange>,
}

/// Where a path leads.
struct Resolved {
    /// The directories above its end, the root first.
    ancestors: Vec<Inode>,
    /// `None` for the root.
    entry: Option<Entry>,
    inode: Option<Inode>,
}

impl Disk {
    pub(super) fn new(medium: Medium) -> Self {
        Self {
            medium,
            next: 0,
            inodes: vec![None],
            names: BTreeMap::new(),
            durable_names: BTreeMap::new(),
            pending: Vec::new(),
        }
    }

    /// Returns a moment after all changes so far, and before all later ones.
    pub(crate) const fn tick(&mut self) -> Moment {
        self.next += 1;
        self.next - 1
    }

    /// A relative path begins at the root.
    fn resolve(&self, path: &Path) -> io::Result<Resolved> {
        if path.as_os_str().is_empty() {
            return Err(ErrorKind::NotFound.into());
        }

        let mut walked: Vec<Entry> = Vec::new();
        let mut inode = Some(ROOT);
        for component in path.components() {
            let directory = inode.ok_or(ErrorKind::NotFound)?;
            if !self.is_directory(directory) {
                return Err(ErrorKind::NotADirectory.into());
            }

            match component {
                Component::Normal(name) => {
                    let entry = (directory, name.to_owned());
                    inode = self.names.get(&entry).copied();
                    walked.push(entry);
                }
                Component::ParentDir => inode = Some(walked.pop().map_or(ROOT, |(parent, _)| parent)),
                Component::Prefix(_) | Component::RootDir | Component::CurDir => {}
            }
        }

        let ancestors = walked.iter().map(|(directory, _)| *directory).collect();
        Ok(Resolved { ancestors, entry: walked.pop(), inode })
    }

    /// `None` if only the last name of the path is missing.
    pub(crate) fn find(&self, path: &Path) -> io::Result<Option<Inode>> {
        Ok(self.resolve(path)?.inode)
    }

    pub(crate) fn lookup(&self, path: &Path) -> io::Result<Inode> {
        Ok(self.find(path)?.ok_or(ErrorKind::NotFound)?)
    }

    pub(crate) fn is_directory(&self, inode: Inode) -> bool {
        self.inodes[inode.0].is_none()
    }

    /// The entries of a directory, in the order of their names.
    pub(crate) fn list(&self, directory: Inode) -> impl Iterator<Item = (&OsString, Inode)> {
        let entries = self.names.range((directory, OsString::new())..);
        entries
            .take_while(move |((parent, _), _)| *parent == directory)
            .map(|((_, name), inode)| (name, *inode))
    }

    fn vacant_entry(&self, path: &Path) -> io::Result<Entry> {
        let Resolved { entry, inode, .. } = self.resolve(path)?;
        Ok(entry.filter(|_| inode.is_none()).ok_or(ErrorKind::AlreadyExists)?)
    }

    fn change_names(&mut self, entries: Vec<(Entry, Option<Inode>)>) {
        let change = NameChange { moment: self.tick(), entries };
        apply(&change, &mut self.names);
        self.pending.push(change);
    }

    pub(crate) fn create(&mut self, path: &Path, is_directory: bool) -> io::Result<Inode> {
        let entry = self.vacant_entry(path)?;
        let inode = Inode(self.inodes.len());

        self.inodes.push((!is_directory).then(|| Contents::new(self.medium)));
        self.change_names(vec![(entry, Some(inode))]);
        Ok(inode)
    }

    pub(crate) fn link(&mut self, original: &Path, link: &Path) -> io::Result<()> {
        let inode = self.lookup(original)?;
        let entry = self.vacant_entry(link)?;
        if self.is_directory(inode) {
            return Err(ErrorKind::PermissionDenied.into());
        }

        self.change_names(vec![(entry, Some(inode))]);
        Ok(())
    }

    pub(crate) fn remove(&mut self, path: &Path, is_directory: bool) -> io::Result<()> {
        let Resolved { entry, inode, .. } = self.resolve(path)?;
        self.check_removal(inode.ok_or(ErrorKind::NotFound)?, is_directory)?;

        self.change_names(vec![(entry.ok_or(ErrorKind::ResourceBusy)?, None)]);
        Ok(())
    }

    fn check_removal(&self, inode: Inode, is_directory: bool) -> io::Result<()> {
        let kind = match (self.is_directory(inode), is_directory) {
            (true, false) => ErrorKind::IsADirectory,
            (false, true) => ErrorKind::NotADirectory,
            _ if self.list(inode).next().is_some() => ErrorKind::DirectoryNotEmpty,
            _ => return Ok(()),
        };
        Err(kind.into())
    }

    pub(crate) fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let source = self.resolve(from)?;
        let target = self.resolve(to)?;
        let (old_entry, new_entry) = source.entry.zip(target.entry).ok_or(ErrorKind::ResourceBusy)?;
        let inode = source.inode.ok_or(ErrorKind::NotFound)?;

        if target.ancestors.contains(&inode) {
            return Err(ErrorKind::InvalidInput.into());
        }
        match target.inode {
            Some(replaced) if source.ancestors.contains(&replaced) => {
                return Err(ErrorKind::DirectoryNotEmpty.into());
            }
            Some(replaced) if replaced == inode => return Ok(()),
            Some(replaced) => self.check_removal(replaced, self.is_directory(inode))?,
            None => {}
        }

        self.change_names(vec![(old_entry, None), (new_entry, Some(inode))]);
        Ok(())
    }

    pub(crate) fn bytes(&self, inode: Inode) -> io::Result<&[u8]> {
        Ok(self.inodes[inode.0].as_ref().ok_or(ErrorKind::IsADirectory)?.bytes())
    }

    fn contents(&mut self, inode: Inode) -> &mut Contents {
        self.inodes[inode.0].as_mut().expect("a directory cannot be opened for writing")
    }

    pub(crate) fn write(&mut self, inode: Inode, offset: u64, bytes: &[u8]) -> io::Result<()> {
        check_length(offset.saturating_add(bytes.len() as u64))?;
        let moment = self.tick();
        self.contents(inode).write(moment, offset, bytes);
        Ok(())
    }

    pub(crate) fn set_length(&mut self, inode: Inode, length: u64) -> io::Result<()> {
        check_length(length)?;
        let moment = self.tick();
        self.contents(inode).set_length(moment, length);
        Ok(())
    }

    /// Ends a sync that has begun at this moment. The sync of a file does not make its name durable.
    pub(super) fn sync(&mut self, inode: Inode, began: Moment) {
        match &mut self.inodes[inode.0] {
            Some(contents) => contents.sync(began),
            None => self.sync_directory(inode, began),
        }
    }

    /// Makes the entries of a directory durable, with the earlier changes of the same entries and the creation of the directory itself.
    fn sync_directory(&mut self, directory: Inode, began: Moment) {
        let mut entries: BTreeSet<Entry> = BTreeSet::new();
        let mut directories = BTreeSet::from([directory]);
        let mut is_synced = vec![false; self.pending.len()];

        let earlier = self.pending.iter().zip(&mut is_synced).filter(|(change, _)| change.moment < began);
        for (NameChange { entries: change, .. }, is_synced) in earlier.rev() {
            if let [((parent, _), Some(created))] = change[..]
                && directories.contains(&created)
            {
                directories.insert(parent);
                *is_synced = true;
            }

            *is_synced |= change.iter().any(|(entry, _)| entry.0 == directory || entries.contains(entry));
            if *is_synced {
                entries.extend(change.iter().map(|(entry, _)| entry.clone()));
            }
        }

        for (change, is_synced) in std::mem::take(&mut self.pending).into_iter().zip(is_synced) {
            if is_synced { apply(&change, &mut self.durable_names) } else { self.pending.push(change) }
        }
    }

    pub(super) fn fail_sync(&mut self, inode: Inode, began: Moment) {
        let now = self.tick();
        self.inodes[inode.0].iter_mut().for_each(|contents| contents.fail_sync(began, now));
    }

    pub(super) fn suffer(&mut self, outage: Outage, rng: &mut Rng) -> Vec<Loss> {
        // The page cache outlives a process.
        if outage == Outage::Process {
            return Vec::new();
        }

        let fate = (outage == Outage::Total).then_some(Fate::Lost);
        let files_before = self.paths();
        let mut losses = Vec::new();

        for (index, contents) in self.inodes.iter_mut().enumerate() {
            let Some(contents) = contents.as_mut().filter(|contents| contents.has_unsynced()) else {
                continue;
            };
            let before = contents.bytes().to_vec();
            contents.lose_power(fate, rng);

            let path = files_before.iter().find(|(_, inode)| *inode == Inode(index));
            if let Some((path, _)) = path.filter(|_| contents.bytes() != before) {
                let length = contents.bytes().len();
                losses.push(Loss::Data { path: path.clone(), length_before: before.len(), length });
            }
        }

        self.lose_names(fate, rng);
        let files = self.paths();
        let changed: BTreeSet<&PathBuf> =
            files.symmetric_difference(&files_before).map(|(path, _)| path).collect();
        losses.extend(changed.into_iter().cloned().map(Loss::Name));
        losses
    }

    /// Every path below the root, with what it leads to.
    fn paths(&self) -> BTreeSet<(PathBuf, Inode)> {
        let mut paths = BTreeSet::new();
        let mut unlisted = vec![(PathBuf::from("/"), ROOT)];

        // Renames that were undone in part can leave a cycle.
        let mut listed = BTreeSet::new();
        while let Some((directory, inode)) = unlisted.pop() {
            if !listed.insert(inode) {
                continue;
            }
            for (name, inode) in self.list(inode) {
                paths.insert((directory.join(name), inode));
                unlisted.push((directory.join(name), inode));
            }
        }
        paths
    }

    fn lose_names(&mut self, fate: Option<Fate>, rng: &mut Rng) {
        let drawn = if rng.chance_ppm(LOSES_ALL_NAMES_PPM) { Fate::Lost } else { Fate::Mixed };
        let fate = fate.unwrap_or(drawn);

        let outlines: Vec<_> = self.pending.iter().map(|change| self.outline(change)).collect();
        let lost = crash::lost_names(&outlines, |_, changes| fate.reached(changes, rng));

        for change in self.pending.drain(..).filter(|change| !lost.contains(&change.moment)) {
            apply(&change, &mut self.durable_names);
        }
        self.names.clone_from(&self.durable_names);
    }

    fn outline(&self, change: &NameChange) -> crash::NameChange<Inode> {
        let mut directories: Vec<Inode> =
            change.entries.iter().map(|((directory, _), _)| *directory).collect();
        directories.dedup();

        let links_directory =
            change.entries.iter().any(|(_, inode)| inode.is_some_and(|inode| self.is_directory(inode)));
        let moves_directory = links_directory && directories.len() > 1;
        crash::NameChange { moment: change.moment, directories, moves_directory }
    }
}

fn apply(change: &NameChange, names: &mut BTreeMap<Entry, Inode>) {
    for (entry, inode) in &change.entries {
        match inode {
            Some(inode) => names.insert(entry.clone(), *inode),
            None => names.remove(entry),
        };
    }
}

fn check_length(length: u64) -> io::Result<()> {
    if length > FILE_BYTES_MAX {
        return Err(io::Error::new(ErrorKind::FileTooLarge, "a simulated file can have at most 1 GiB"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use firedrill_world::Seed;

    use super::*;

    fn survivors(disk: &mut Disk, paths: &[&'static str]) -> Vec<&'static str> {
        disk.suffer(Outage::Total, &mut Seed::from_u64(1).rng());
        paths.iter().copied().filter(|path| disk.lookup(Path::new(path)).is_ok()).collect()
    }

    #[test]
    fn the_sync_of_a_directory_keeps_its_own_entries_and_no_others() {
        let mut disk = Disk::new(Medium { append_unit: 1, orders_appends: false });
        let paths = ["/a", "/a/b", "/a/other", "/a/b/file"];
        let inodes = paths.map(|path| disk.create(Path::new(path), path != "/a/b/file").unwrap());

        disk.sync(inodes[1], Moment::MAX);
        assert_eq!(survivors(&mut disk, &paths), ["/a", "/a/b", "/a/b/file"]);
    }

    #[test]
    fn a_rename_between_directories_is_atomic_and_needs_a_sync() {
        for (is_synced, expected) in [(false, vec![]), (true, vec!["/to/file"])] {
            let mut disk = Disk::new(Medium { append_unit: 1, orders_appends: false });
            let [_, to] = ["/from", "/to"].map(|path| disk.create(Path::new(path), true).unwrap());
            disk.sync(ROOT, Moment::MAX);

            let file = disk.create(Path::new("/from/file"), false).unwrap();
            disk.rename(Path::new("/from/file"), Path::new("/to/file")).unwrap();
            disk.sync(if is_synced { to } else { file }, Moment::MAX);
            assert_eq!(survivors(&mut disk, &["/from/file", "/to/file"]), expected);
        }
    }
}
