//! The functions and types of `tokio::fs`. Each waits until its host may go on, makes the blocking call, and yields.
//!
//! tokio makes such calls on another thread, so other tasks run during each of them.

use std::future::poll_fn;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, ReadBuf};

use super::blocking::{self, Metadata, ReadDir};
use super::{file, host};
use crate::io::HostIo;

/// As `tokio::fs::File`. A write reports its error only from the next write or `flush`, and never from a sync.
#[derive(Debug)]
pub struct File {
    inner: file::File,
    background: Mutex<Background>,
}

/// What tokio's other thread would be doing for a file.
#[derive(Debug)]
struct Background {
    /// Whether the next call has to yield first, because it would wait for that thread.
    is_busy: bool,
    /// Whether a read or a seek has yielded already.
    has_waited: bool,
    write_error: Option<io::Error>,
}

/// As `tokio::fs::OpenOptions`.
#[derive(Debug, Clone, Default)]
pub struct OpenOptions(file::OpenOptions);

async fn until_ready(host: &HostIo) {
    poll_fn(|context| host.poll_ready(context)).await;
}

async fn until_disk_answers(host: &HostIo) {
    poll_fn(|context| host.poll_disk(context)).await;
}

/// Lets the other tasks run once.
fn yield_once<T>(context: &Context<'_>) -> Poll<T> {
    context.waker().wake_by_ref();
    Poll::Pending
}

/// Makes a blocking call. It has its effect even if the future is dropped while it yields.
async fn in_background<T>(host: &HostIo, call: impl FnOnce() -> T) -> T {
    until_ready(host).await;
    let result = call();

    let mut has_yielded = false;
    poll_fn(
        |context| {
            if std::mem::replace(&mut has_yielded, true) { Poll::Ready(()) } else { yield_once(context) }
        },
    )
    .await;
    result
}

impl OpenOptions {
    /// All options are off.
    pub fn new() -> Self {
        Self::default()
    }

    /// Allows reads.
    pub const fn read(&mut self, read: bool) -> &mut Self {
        self.0.read(read);
        self
    }

    /// Allows writes.
    pub const fn write(&mut self, write: bool) -> &mut Self {
        self.0.write(write);
        self
    }

    /// Allows writes, and puts each at the end of the file.
    pub const fn append(&mut self, append: bool) -> &mut Self {
        self.0.append(append);
        self
    }

    /// Empties a file that exists.
    pub const fn truncate(&mut self, truncate: bool) -> &mut Self {
        self.0.truncate(truncate);
        self
    }

    /// Creates the file if it is missing.
    pub const fn create(&mut self, create: bool) -> &mut Self {
        self.0.create(create);
        self
    }

    /// Creates the file, and fails if it exists.
    pub const fn create_new(&mut self, create_new: bool) -> &mut Self {
        self.0.create_new(create_new);
        self
    }

    /// Opens a file on the disk of the running host.
    pub async fn open<P: AsRef<Path>>(&self, path: P) -> io::Result<File> {
        in_background(&host(), || self.0.open(path)).await.map(File::from_std)
    }
}

impl File {
    /// Opens a file for reading.
    pub async fn open<P: AsRef<Path>>(path: P) -> io::Result<Self> {
        Self::options().read(true).open(path).await
    }

    /// Opens a file for writing. It is created, or emptied.
    pub async fn create<P: AsRef<Path>>(path: P) -> io::Result<Self> {
        Self::options().write(true).create(true).truncate(true).open(path).await
    }

    /// Creates a file for reading and writing, and fails if it exists.
    pub async fn create_new<P: AsRef<Path>>(path: P) -> io::Result<Self> {
        Self::options().read(true).write(true).create_new(true).open(path).await
    }

    /// The same as [`OpenOptions::new`].
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    /// Wraps a file with blocking calls.
    pub const fn from_std(file: file::File) -> Self {
        Self {
            inner: file,
            background: Mutex::new(Background { is_busy: false, has_waited: false, write_error: None }),
        }
    }

    /// The same file with blocking calls. As in turmoil, this is not `async`.
    pub fn into_std(self) -> file::File {
        self.inner
    }

    /// Makes the contents durable. The name of a new file needs a sync of its directory.
    pub async fn sync_all(&self) -> io::Result<()> {
        let host = &self.inner.host;
        let began = in_background(host, || self.inner.begin_sync()).await?;

        let latency = host.sync_latency();
        if !latency.is_zero() {
            tokio::time::sleep(latency).await;
        }

        until_disk_answers(host).await;
        self.inner.finish_sync(began)
    }

    /// The same as [`sync_all`](Self::sync_all), since the length is the only metadata.
    pub async fn sync_data(&self) -> io::Result<()> {
        self.sync_all().await
    }

    /// Truncates the file, or extends it with zeros.
    pub async fn set_len(&self, size: u64) -> io::Result<()> {
        in_background(&self.inner.host, || self.inner.set_len(size)).await
    }

    /// Its length and type.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        in_background(&self.inner.host, || self.inner.metadata()).await
    }

    /// Another handle with the same cursor.
    pub async fn try_clone(&self) -> io::Result<Self> {
        in_background(&self.inner.host, || self.inner.try_clone()).await.map(Self::from_std)
    }

    /// Reads at an offset, and leaves the cursor alone.
    pub async fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        in_background(&self.inner.host, || self.inner.read_from(buffer, offset)).await
    }

    /// Writes at an offset, and leaves the cursor alone. On a full disk it may take only a part of the bytes.
    pub async fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        let written = in_background(&self.inner.host, || self.inner.write_to(bytes, offset)).await?;
        Ok(written.count)
    }

    fn background(&self) -> MutexGuard<'_, Background> {
        self.background.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for the last write, and returns its error.
    fn poll_last_write(&self, context: &Context<'_>) -> Poll<io::Result<()>> {
        if std::mem::take(&mut self.background().is_busy) {
            return yield_once(context);
        }
        ready!(self.inner.host.poll_ready(context));

        let error = self.background().write_error.take();
        Poll::Ready(error.map_or(Ok(()), |error| Err(self.inner.host.deliver_late(error))))
    }

    /// Yields once before each call whose result has to come from the other thread.
    fn poll_turn(&self, context: &Context<'_>) -> Poll<()> {
        if !std::mem::replace(&mut self.background().has_waited, true) {
            return yield_once(context);
        }
        ready!(self.inner.host.poll_ready(context));

        self.background().has_waited = false;
        Poll::Ready(())
    }
}

impl AsyncRead for File {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        ready!(self.poll_turn(context));

        let count = (&self.inner).read(buffer.initialize_unfilled())?;
        buffer.advance(count);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for File {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.poll_last_write(context))?;
        let write_error = (&self.inner).write_all(bytes).err();

        let mut background = self.background();
        background.is_busy = true;
        background.write_error = write_error;
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_last_write(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_flush(context)
    }
}

impl AsyncSeek for File {
    fn start_seek(self: Pin<&mut Self>, position: SeekFrom) -> io::Result<()> {
        (&self.inner).seek(position).map(drop)
    }

    fn poll_complete(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<u64>> {
        ready!(self.poll_turn(context));
        Poll::Ready((&self.inner).stream_position())
    }
}

/// Defines functions that make one blocking call.
macro_rules! single_calls {
    ($($name:ident($($path:ident),+) -> $result:ty;)*) => {$(
        #[doc = concat!("As `tokio::fs::", stringify!($name), "`.")]
        pub async fn $name($($path: impl AsRef<Path>),+) -> io::Result<$result> {
            in_background(&host(), || blocking::$name($($path),+)).await
        }
    )*};
}

single_calls! {
    create_dir(path) -> ();
    remove_file(path) -> ();
    remove_dir(path) -> ();
    rename(from, to) -> ();
    hard_link(original, link) -> ();
    metadata(path) -> Metadata;
    read(path) -> Vec<u8>;
    read_to_string(path) -> String;
    read_dir(path) -> ReadDir;
}

/// As `tokio::fs::create_dir_all`.
pub async fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    until_ready(&host()).await;
    for directory in blocking::missing_directories(path.as_ref())? {
        match create_dir(directory).await {
            // Another task may have been quicker.
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            result => result?,
        }
    }
    Ok(())
}

/// As `tokio::fs::remove_dir_all`.
pub async fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let mut directories = vec![path.as_ref().to_owned()];

    while let Some(directory) = directories.last() {
        match read_dir(directory).await?.next().transpose()? {
            Some(entry) if entry.file_type()?.is_dir() => directories.push(entry.path()),
            Some(entry) => remove_file(entry.path()).await?,
            None => {
                remove_dir(directory).await?;
                directories.pop();
            }
        }
    }
    Ok(())
}

/// As `tokio::fs::try_exists`.
pub async fn try_exists(path: impl AsRef<Path>) -> io::Result<bool> {
    match metadata(path).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        result => result.map(|_| true),
    }
}

/// Makes the entries of a directory durable, like [`File::sync_all`] on that directory.
pub async fn sync_dir(path: impl AsRef<Path>) -> io::Result<()> {
    File::open(path).await?.sync_all().await
}

/// As `tokio::fs::write`. It does not sync.
pub async fn write(path: impl AsRef<Path>, contents: impl AsRef<[u8]>) -> io::Result<()> {
    let file = File::create(path).await?;
    in_background(&host(), || (&file.inner).write_all(contents.as_ref())).await
}

/// As `tokio::fs::copy`.
pub async fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<u64> {
    until_ready(&host()).await;
    let mut source = blocking::open_to_copy(from.as_ref())?;
    let target = File::create(to).await?;

    in_background(&host(), || {
        let mut bytes = Vec::new();
        source.read_to_end(&mut bytes)?;
        (&target.inner).write_all(&bytes)?;
        Ok(bytes.len() as u64)
    })
    .await
}
