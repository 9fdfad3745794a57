//! The log of a machine's records.
//!
//! Invariants: at most one batch is not synced, and it is the last in the file. A file gets the name `log` only once it is durable.
//! Nothing is written or reported after a failed sync.

mod format;
mod writer;

use std::io::{self, ErrorKind};

use firedrill_machine::{Rng, Written};
use tracing::warn;

pub(crate) use self::format::Owner;
use self::format::{Contents, Entry, Header, Unreadable};
pub(crate) use self::writer::{Change, Writer};
use crate::codec::CodecError;
use crate::disk::Disk;
use crate::error::Error;

const LOG: &str = "log";
/// A checkpoint is written here, and then renamed.
const NEXT_LOG: &str = "log.new";

pub(crate) struct Log<D> {
    disk: D,
    header: Header,
    /// The length of the file, all of which is durable.
    length: usize,
    boot: u32,
    salts: Rng,
}

impl<D: Disk> Log<D> {
    /// Recovers or creates the log, and records one more boot in it. A log that is refused stays as it is.
    pub(crate) async fn open<R>(
        disk: D,
        owner: Owner,
        salts: Rng,
        decode: impl Fn(&[u8]) -> Result<R, CodecError>,
    ) -> Result<(Self, Vec<R>), Error> {
        let mut log = Self { disk, header: Header { owner, salt: 0 }, length: 0, boot: 0, salts };

        let bytes = match log.disk.read(LOG).await {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == ErrorKind::NotFound => {
                warn!(directory = %log.disk.path().display(), "there is no log, so this node starts without records");
                log.try_replace(&[]).await?.map_err(|error| log.failed("write", NEXT_LOG, error))?;
                return Ok((log, Vec::new()));
            }
            Err(error) => return Err(log.failed("read", LOG, error)),
        };
        let contents = log.parse(&bytes)?;

        let mut records = Vec::with_capacity(contents.records.len());
        for (index, record) in contents.records.iter().enumerate() {
            records.push(decode(record).map_err(|error| Error::Decode {
                path: log.disk.path().join(LOG),
                index,
                error,
            })?);
        }

        log.header.salt = contents.header.salt;
        log.length = contents.length;
        log.boot = contents.boot.saturating_add(1);
        log.make_durable(&bytes, &contents).await?;

        log.try_append(&[Entry::Boot(log.boot)]).await?.map_err(|error| log.failed("write", LOG, error))?;
        Ok((log, records))
    }

    pub(crate) const fn boot(&self) -> u32 {
        self.boot
    }

    fn parse<'a>(&self, bytes: &'a [u8]) -> Result<Contents<'a>, Error> {
        let path = self.disk.path().join(LOG);

        match format::parse(bytes) {
            Ok(contents) if contents.header.owner == self.header.owner => Ok(contents),
            Ok(contents) => {
                let Owner { name, position } = contents.header.owner;
                Err(Error::OtherNode { path, name, position })
            }
            Err(Unreadable::Version(version)) => Err(Error::Version { path, version }),
            Err(Unreadable::Damaged { offset, reason }) => Err(Error::Damaged { path, offset, reason }),
        }
    }

    /// After a crash of the process alone, what was read may exist only in the page cache. The machine is about to rely on it.
    async fn make_durable(&mut self, bytes: &[u8], contents: &Contents<'_>) -> Result<(), Error> {
        self.remove_next_log().await.map_err(|error| self.failed("remove", NEXT_LOG, error))?;
        self.sync_directory().await?;

        if contents.length < bytes.len() {
            warn!(
                bytes = bytes.len() - contents.length,
                "dropped the torn tail of the log; a crash leaves one, but if the file was cut by other means, durable records are lost"
            );
            self.truncate().await?;
        }

        // Linux marks the pages of a failed sync as clean, so only writing them again brings them to the disk.
        if let Some(offset) = contents.last_append {
            let batch = bytes[offset..contents.length].to_vec();
            let written = self.disk.write(LOG, offset as u64, batch).await;
            written.map_err(|error| self.failed("write", LOG, error))?;
        }
        self.sync(LOG).await
    }

    /// Appends records with one write and one sync.
    pub(crate) async fn append(&mut self, records: &[Vec<u8>]) -> Result<Written, Error> {
        let entries: Vec<_> = records.iter().map(|record| Entry::Record(record)).collect();
        Ok(outcome(self.try_append(&entries).await?))
    }

    /// Replaces all records atomically.
    pub(crate) async fn replace(&mut self, records: &[Vec<u8>]) -> Result<Written, Error> {
        Ok(outcome(self.try_replace(records).await?))
    }

    /// The inner error is a refused write, after which the log is as it was. After the outer error, the log must not be used.
    async fn try_append(&mut self, entries: &[Entry<'_>]) -> Result<io::Result<()>, Error> {
        let batch = format::batch(self.header.salt, self.length, entries);
        let batch_length = batch.len();

        if let Err(error) = self.disk.write(LOG, self.length as u64, batch).await {
            // A part may have been written. If it could return after a power loss, it would mix with the next batch.
            self.truncate().await?;
            self.sync(LOG).await?;
            return Ok(Err(error));
        }

        self.sync(LOG).await?;
        self.length += batch_length;
        Ok(Ok(()))
    }

    /// Has the two kinds of error that [`Self::try_append`] has.
    async fn try_replace(&mut self, records: &[Vec<u8>]) -> Result<io::Result<()>, Error> {
        let header = Header { owner: self.header.owner.clone(), salt: self.salts.u64() };
        let mut entries = vec![Entry::Boot(self.boot)];
        entries.extend(records.iter().map(|record| Entry::Record(record)));

        let mut bytes = header.encode();
        bytes.extend(format::batch(header.salt, bytes.len(), &entries));
        let length = bytes.len();

        if let Err(error) = self.write_next_log(bytes).await {
            // This only frees space. The next checkpoint and the next start remove the file too.
            let _ = self.remove_next_log().await;
            return Ok(Err(error));
        }
        self.sync(NEXT_LOG).await?;

        self.disk.rename(NEXT_LOG, LOG).await.map_err(|error| self.failed("rename", NEXT_LOG, error))?;
        self.sync_directory().await?;

        self.header = header;
        self.length = length;
        Ok(Ok(()))
    }

    async fn write_next_log(&mut self, bytes: Vec<u8>) -> io::Result<()> {
        self.remove_next_log().await?;
        self.disk.write(NEXT_LOG, 0, bytes).await
    }

    async fn remove_next_log(&mut self) -> io::Result<()> {
        match self.disk.remove(NEXT_LOG).await {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }

    async fn truncate(&mut self) -> Result<(), Error> {
        self.disk.truncate(LOG, self.length as u64).await.map_err(|error| self.failed("truncate", LOG, error))
    }

    async fn sync(&mut self, name: &'static str) -> Result<(), Error> {
        self.disk.sync(name).await.map_err(|error| Error::Sync { path: self.disk.path().join(name), error })
    }

    async fn sync_directory(&mut self) -> Result<(), Error> {
        self.disk
            .sync_directory()
            .await
            .map_err(|error| Error::Sync { path: self.disk.path().to_owned(), error })
    }

    fn failed(&self, operation: &'static str, name: &str, error: io::Error) -> Error {
        Error::Disk { operation, path: self.disk.path().join(name), error }
    }
}

fn outcome(written: io::Result<()>) -> Written {
    let Err(error) = written else { return Written::Durable };
    warn!(%error, "the disk has refused a write");
    Written::Refused
}
