//! Walks paths through the disk and `/proc`, and opens what they lead to.

use std::rc::Rc;

use rustix::io::Errno;

use super::Kernel;
use super::procfs::Node;
use crate::abi::{Fd, NAME_MAX, PAGE, Stat, Timespec, require};
use crate::file::device::{Console, Special};
use crate::file::pipe::{Pipe, PipeEnd};
use crate::file::regular::{Directory, Entry, Generated, PathOnly, Regular};
use crate::file::{File, OpenFile};
use crate::fs::{ALIASES, Body, Device, FileSystem, Ino, MountId, Name, Position};

/// How many symbolic links one path may pass.
const LINKS_MAX: u32 = 40;

/// Something that a path leads to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Place {
    Disk {
        ino: Ino,
        mount: Option<MountId>,
        /// Whether it was reached through [`ALIASES`], and so has its path there.
        is_aliased: bool,
    },
    /// Below `/proc` or `/sys`, by its whole path.
    Generated(String),
}

impl Place {
    pub(crate) const fn on_disk(ino: Ino) -> Self {
        Self::Disk { ino, mount: None, is_aliased: false }
    }

    pub(crate) const fn ino(&self) -> Option<Ino> {
        if let Self::Disk { ino, .. } = self { Some(*ino) } else { None }
    }

    pub(crate) const fn position(&self) -> Option<Position> {
        if let Self::Disk { ino, mount, .. } = *self { Some(Position { ino, mount }) } else { None }
    }

    /// A new entry of this directory.
    pub(crate) fn with(&self, ino: Ino) -> Self {
        self.moved_to(Position { ino, mount: self.position().and_then(|position| position.mount) })
    }

    const fn moved_to(&self, Position { ino, mount }: Position) -> Self {
        Self::Disk { ino, mount, is_aliased: matches!(self, Self::Disk { is_aliased: true, .. }) }
    }
}

/// The last step of a path.
pub(crate) struct Lookup {
    pub(crate) parent: Place,
    /// Empty for the root.
    pub(crate) name: Name,
    pub(crate) found: Option<Place>,
    /// Whether the path ends with a slash.
    pub(crate) wants_directory: bool,
}

/// Whether a symbolic link at the end of a path is followed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Follow {
    No,
    Yes,
    /// Unless a slash follows it, as no file can be made there.
    ToCreate,
}

enum Link {
    Text(Vec<u8>),
    /// One of `/proc`, which leads to an object whatever that is called.
    Jump(Place),
}

impl Kernel {
    /// The place of a file descriptor, or the working directory.
    pub(crate) fn place_of(&self, fd: Fd) -> Result<Option<Place>, Errno> {
        if fd == Fd::CWD {
            Ok(Some(self.process().cwd.clone()))
        } else {
            Ok(self.any_file(fd)?.object.place())
        }
    }

    /// Walks a path up to its last name, which need not exist.
    pub(crate) fn lookup(&mut self, from: Fd, path: &[u8], follow: Follow) -> Result<Lookup, Errno> {
        require(!path.is_empty(), Errno::NOENT)?;
        let start = if path[0] == b'/' {
            self.process().root.clone()
        } else {
            self.place_of(from)?.ok_or(Errno::NOTDIR)?
        };
        self.walk(start, path, follow, &mut 0)
    }

    /// What a path leads to.
    pub(crate) fn resolve_path(&mut self, from: Fd, path: &[u8], follows: bool) -> Result<Place, Errno> {
        let Lookup { found, wants_directory, .. } =
            self.lookup(from, path, if follows || path.ends_with(b"/") { Follow::Yes } else { Follow::No })?;
        let found = found.ok_or(Errno::NOENT)?;
        require(!wants_directory || self.kind(&found) == libc::S_IFDIR, Errno::NOTDIR).map(|()| found)
    }

    fn walk(
        &mut self,
        mut parent: Place,
        path: &[u8],
        follow: Follow,
        links: &mut u32,
    ) -> Result<Lookup, Errno> {
        let mut names = path.split(|byte| *byte == b'/').filter(|name| !name.is_empty()).peekable();
        let wants_directory = path.ends_with(b"/");
        let follows = follow == Follow::Yes || follow == Follow::ToCreate && !wants_directory;
        while let Some(name) = names.next() {
            let is_last = names.peek().is_none();
            let mut found = self.step_into(&parent, name)?;
            if let Some(link) =
                found.as_ref().filter(|_| follows || !is_last).and_then(|found| self.link(found))
            {
                *links += 1;
                require(*links <= LINKS_MAX, Errno::LOOP)?;
                match link {
                    Link::Jump(place) => found = Some(place),
                    Link::Text(target) => {
                        let start = if target.starts_with(b"/") {
                            self.process().root.clone()
                        } else {
                            parent.clone()
                        };
                        let lookup =
                            self.walk(start, &target, if is_last { follow } else { Follow::Yes }, links)?;
                        if is_last {
                            return Ok(Lookup {
                                wants_directory: wants_directory || lookup.wants_directory,
                                ..lookup
                            });
                        }
                        found = lookup.found;
                    }
                }
            }
            if is_last {
                return Ok(Lookup { parent, name: name.to_vec(), found, wants_directory });
            }
            parent = found.ok_or(Errno::NOENT)?;
        }
        Ok(Lookup { found: Some(parent.clone()), parent, name: Name::new(), wants_directory })
    }

    fn step_into(&mut self, directory: &Place, name: &[u8]) -> Result<Option<Place>, Errno> {
        require(self.kind(directory) == libc::S_IFDIR, Errno::NOTDIR)?;
        let (ino, mount, is_aliased) = match directory {
            Place::Disk { ino, mount, is_aliased } => (*ino, *mount, *is_aliased),
            Place::Generated(path) => return Ok(self.step_into_generated(path, name)),
        };
        self.credentials().check(&self.fs[ino], libc::X_OK)?;
        require(name.len() <= NAME_MAX, Errno::NAMETOOLONG)?;
        if name == b"." || name == b".." && self.process().root.ino() == Some(ino) {
            return Ok(Some(directory.clone()));
        }
        if name == b".." {
            return Ok(Some(directory.moved_to(self.fs.parent_of(Position { ino, mount }).0)));
        }
        let is_alias = |level: &usize| {
            ALIASES[*level].as_bytes() == name
                && self
                    .fs
                    .aliased
                    .get(level + 1)
                    .map_or(ino == FileSystem::ROOT, |above| is_aliased && ino == *above)
        };
        if let Some(level) = (0..ALIASES.len()).find(is_alias).filter(|_| self.fs.root.is_none()) {
            return Ok(Some(Place::Disk { ino: self.fs.aliased[level], mount: None, is_aliased: true }));
        }
        if is_aliased {
            self.fs.show_neighbour(ino, name);
        }
        Ok(self.fs.enter(Position { ino, mount }, name).map(|found| match self.fs[found.ino].body {
            Body::Generated => Place::Generated(format!("/{}", String::from_utf8_lossy(name))),
            Body::File(_)
            | Body::Directory(_)
            | Body::Symlink(_)
            | Body::Device(_)
            | Body::Fifo
            | Body::Socket => directory.moved_to(found),
        }))
    }

    fn step_into_generated(&self, directory: &str, name: &[u8]) -> Option<Place> {
        let path = match name {
            b"." => directory.to_owned(),
            b".." => directory.rsplit_once('/')?.0.to_owned(),
            name => format!("{directory}/{}", std::str::from_utf8(name).ok()?),
        };
        if path.is_empty() {
            Some(Place::on_disk(FileSystem::ROOT))
        } else {
            self.node(&path).map(|_| Place::Generated(path))
        }
    }

    fn link(&self, place: &Place) -> Option<Link> {
        match place {
            Place::Disk { ino, .. } => {
                if let Body::Symlink(target) = &self.fs[*ino].body {
                    Some(Link::Text(target.clone()))
                } else {
                    None
                }
            }
            Place::Generated(path) => match self.node(path)? {
                Node::Link(target) => Some(Link::Text(target.into_bytes())),
                Node::Jump(place) => Some(Link::Jump(place)),
                // A pipe or a socket has no other place, so that stands for it.
                Node::Descriptor(file) => Some(Link::Jump(
                    file.object.place().unwrap_or_else(|| Place::Generated(format!("{path}/file"))),
                )),
                Node::Directory(_) | Node::File | Node::Object(_) => None,
            },
        }
    }

    /// `readlink`
    pub(crate) fn link_target(&self, place: &Place) -> Option<Vec<u8>> {
        Some(match self.link(place)? {
            Link::Text(target) => target,
            Link::Jump(target) => match self.object_at(&target) {
                Some(file) => file.object.name().into_bytes(),
                None if target.ino().is_some_and(|ino| self.fs[ino].links == 0) => {
                    [self.path_of(&target), b" (deleted)".to_vec()].concat()
                }
                None => self.path_of(&target),
            },
        })
    }

    fn object_at(&self, place: &Place) -> Option<Rc<OpenFile>> {
        if let Place::Generated(path) = place
            && let Some(Node::Object(file)) = self.node(path)
        {
            Some(file)
        } else {
            None
        }
    }

    /// How a file is shown whose path nobody remembers: by its alias if it lies in the drill's directory.
    pub(super) fn usual_place(&self, ino: Ino) -> Place {
        let work = self.fs.aliased[0];
        Place::Disk {
            ino,
            mount: None,
            is_aliased: self.fs.root.is_none() && work != FileSystem::ROOT && self.fs.is_within(ino, work),
        }
    }

    /// The absolute path of a place.
    pub(crate) fn path_of(&self, place: &Place) -> Vec<u8> {
        let (mut ino, mut mount, is_aliased) = match place {
            Place::Disk { ino, mount, is_aliased } => (*ino, *mount, *is_aliased),
            Place::Generated(path) => return path.clone().into_bytes(),
        };
        let mut names: Vec<&[u8]> = Vec::new();
        while Some(ino) != self.process().root.ino() || is_aliased && ino == FileSystem::ROOT {
            if let Some(level) =
                self.fs.aliased.iter().position(|aliased| *aliased == ino).filter(|_| is_aliased)
            {
                names.extend(ALIASES[level..].iter().map(|name| name.as_bytes()));
                break;
            }
            if ino == FileSystem::ROOT {
                break;
            }
            let (parent, name) = self.fs.parent_of(Position { ino, mount });
            names.push(name);
            Position { ino, mount } = parent;
        }
        names.reverse();
        [b"/", &names.join(&b'/')[..]].concat()
    }

    /// Its `S_IFMT` bits.
    pub(crate) fn kind(&self, place: &Place) -> u32 {
        match place {
            Place::Disk { ino, .. } => self.fs[*ino].kind(),
            Place::Generated(path) => match self.node(path) {
                Some(Node::Directory(_)) => libc::S_IFDIR,
                Some(Node::Link(_) | Node::Jump(_) | Node::Descriptor(_)) => libc::S_IFLNK,
                Some(Node::Object(file)) => file.object.identity().0,
                Some(Node::File) | None => libc::S_IFREG,
            },
        }
    }

    pub(crate) fn stat(&mut self, place: &Place) -> Stat {
        if let Some(file) = self.object_at(place) {
            return file.stat(self);
        }
        let path = match place {
            Place::Disk { ino, .. } => return self.fs.stat(*ino),
            Place::Generated(path) => path,
        };
        let (kind, time) = (self.kind(place), Timespec::of(self.clock.wall()));
        let permissions = if kind == libc::S_IFREG {
            0o444 | u32::from(super::procfs::is_writable(path)) << 7
        } else {
            0o555
        };
        let (uid, gid) = self.owner_of_generated(path);
        let ino =
            path.bytes().fold(7_u32, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into())).into();
        Stat {
            dev: 0x16,
            ino,
            nlink: 1,
            mode: kind | permissions,
            uid,
            gid,
            blksize: PAGE,
            atime: time,
            mtime: time,
            ctime: time,
            ..Stat::default()
        }
    }

    pub(crate) fn is_read_only(&self, place: &Place) -> bool {
        place.position().is_some_and(|position| self.fs.is_read_only(position))
    }

    pub(crate) fn is_same_mount(&self, from: &Place, to: &Place) -> bool {
        match (from.position(), to.position()) {
            (Some(from), Some(to)) => self.fs.is_same_mount(from, to),
            (from, to) => from.is_none() && to.is_none(),
        }
    }

    /// Fails unless the current process has these permissions, of `R_OK`, `W_OK` and `X_OK`.
    pub(crate) fn check_access(&mut self, place: &Place, wanted: i32) -> Result<(), Errno> {
        if let Some(ino) = place.ino() {
            // Writing to a device, a FIFO or a socket changes no file system.
            if wanted & libc::W_OK != 0 && matches!(self.fs[ino].kind(), libc::S_IFREG | libc::S_IFDIR) {
                require(!self.is_read_only(place), Errno::ROFS)?;
            }
            return self.credentials().check(&self.fs[ino], wanted);
        }
        require((self.stat(place).mode >> 6).cast_signed() & wanted == wanted, Errno::ACCESS)
    }

    pub(crate) fn entries(&mut self, directory: &Place) -> Vec<Entry> {
        let mut places = vec![(b".".to_vec(), directory.clone())];
        places.extend(self.step_into(directory, b"..").ok().flatten().map(|parent| (b"..".to_vec(), parent)));
        match directory {
            // The list includes what is mounted inside other mounts of this directory.
            &Place::Disk { ino, mount, .. } if ino.is_shared() => {
                for (name, _) in self.fs.list(ino) {
                    let found = self.fs.enter(Position { ino, mount }, &name);
                    places.extend(found.map(|found| (name, directory.moved_to(found))));
                }
            }
            Place::Disk { ino, .. } => {
                places.extend(self.fs.list(*ino).into_iter().map(|(name, ino)| (name, Place::on_disk(ino))))
            }
            Place::Generated(path) => {
                let names = if let Some(Node::Directory(list)) = self.node(path) {
                    list(self, path)
                } else {
                    Vec::new()
                };
                places.extend(
                    names
                        .into_iter()
                        .map(|name| (name.clone().into_bytes(), Place::Generated(format!("{path}/{name}")))),
                );
            }
        }
        let entry = |(name, place): (Name, Place)| {
            let Stat { ino, mode, .. } = self.stat(&place);
            (name, ino, mode & libc::S_IFMT)
        };
        places.into_iter().map(entry).collect()
    }

    /// Opens what is at a place. The caller has checked its permissions.
    pub(crate) fn open_place(&mut self, place: Place, flags: i32) -> Result<Rc<OpenFile>, Errno> {
        let writes = flags & libc::O_ACCMODE != libc::O_RDONLY;
        if let Some(file) = self.object_at(&place) {
            return match (file.as_kind::<PipeEnd>(), file.as_kind::<Console>()) {
                (Some(end), _) => Ok(PipeEnd::open(self, &end.pipe, flags, None)),
                (_, Some(console)) => Ok(self.open_console(console.outlet)),
                _ => Err(Errno::NXIO),
            };
        }
        let pin = place.ino().map(|ino| self.fs[ino].pin());
        let object: Rc<dyn File> = match (self.kind(&place), pin, &place) {
            (_, pin, _) if flags & libc::O_PATH != 0 => Rc::new(PathOnly { place, _pin: pin }),
            (libc::S_IFLNK, ..) => return Err(Errno::LOOP),
            (libc::S_IFDIR, ..) => Rc::new(Directory::new(place)),
            (_, _, Place::Generated(path)) => Rc::new(Generated::new(path.clone())),
            (libc::S_IFREG, Some(pin), _) => {
                self.fs.real_file(pin.ino())?;
                self.fs.report(pin.ino(), libc::IN_OPEN);
                Rc::new(Regular::new(pin, place, writes, &self.fs))
            }
            (libc::S_IFIFO, Some(pin), _) => {
                self.claim_endpoint(pin.ino(), "the FIFO")?;
                let known = self.files.fifos.get(&pin.ino()).and_then(std::rc::Weak::upgrade);
                let is_unheard = known.as_ref().is_none_or(|pipe| pipe.readers.open.get() == 0);
                require(
                    !(is_unheard
                        && flags & (libc::O_ACCMODE | libc::O_NONBLOCK) == libc::O_WRONLY | libc::O_NONBLOCK),
                    Errno::NXIO,
                )?;
                let pipe = known.unwrap_or_else(|| Pipe::new(self));
                self.files.fifos.insert(pin.ino(), Rc::downgrade(&pipe));
                return Ok(PipeEnd::open(self, &pipe, flags, Some((place, pin))));
            }
            (_, pin, _) => match pin.as_ref().map(|pin| &self.fs[pin.ino()].body) {
                Some(Body::Device(Device::Pseudoterminals)) => {
                    self.refuse("opens a pseudoterminal", Errno::NXIO);
                    return Err(Errno::NXIO);
                }
                Some(Body::Device(
                    device @ (Device::Null | Device::Zero | Device::Full | Device::Random),
                )) => Rc::new(Special { device: *device, place, _pin: pin.ok_or(Errno::NXIO)? }),
                _ => return Err(Errno::NXIO),
            },
        };
        Ok(self.files.open(object, flags))
    }
}
