//! Reads the stamps in a write-ahead log, without applying it. SQLite's "Database File Format" specifies the log.
//!
//! Invariant: exactly those frames count that SQLite's recovery would apply.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read};

/// Precedes the two stamps in the row of `file_stamp`. It is not valid UTF-8, so no key or account name can imitate it.
pub(super) const TAG: &[u8; 8] = b"\xffstamp\xff\xfe";

const MAGIC_LITTLE_ENDIAN: u32 = 0x377f_0682;
const MAGIC_BIG_ENDIAN: u32 = 0x377f_0683;
const LOCK_BYTE_OFFSET: u32 = 1 << 30;

/// A random value that identifies the state of a file after one transaction.
pub(super) type Stamp = [u8; 8];

/// The committed transactions of a log.
#[derive(Default)]
struct Committed {
    stamps: BTreeSet<Stamp>,
    has_every_page: bool,
}

/// The stamps before and after each committed transaction. None if the log has no such transaction.
pub(super) fn stamps(log: impl Read) -> io::Result<Option<BTreeSet<Stamp>>> {
    Ok(read(log)?.map(|committed| committed.stamps))
}

/// The previous and the latest stamp, if this is the page of `file_stamp`. The only row of a table lies at the end of its page.
pub(super) fn stamps_in(page: &[u8]) -> Option<[Stamp; 2]> {
    match page.as_chunks().0 {
        [.., tag, previous, latest] if tag == TAG => Some([*previous, *latest]),
        _ => None,
    }
}

/// Whether the log rewrites the whole database, as `VACUUM` does.
pub(super) fn has_every_page(log: impl Read) -> io::Result<bool> {
    Ok(read(log)?.is_some_and(|committed| committed.has_every_page))
}

fn read(mut log: impl Read) -> io::Result<Option<Committed>> {
    let mut header = [[0; 4]; 8];
    if !fill(&mut log, header.as_flattened_mut())? {
        return Ok(None);
    }

    let [magic, _version, page_size, _checkpoint, salt_1, salt_2, sum_1, sum_2] =
        header.map(u32::from_be_bytes);
    let word = match magic {
        MAGIC_LITTLE_ENDIAN => u32::from_le_bytes,
        MAGIC_BIG_ENDIAN => u32::from_be_bytes,
        _ => return Ok(None),
    };
    let mut sums = checksum([0, 0], &header[..6], word);
    if sums != [sum_1, sum_2] || !page_size.is_power_of_two() || !(512..=65_536).contains(&page_size) {
        return Ok(None);
    }

    let mut committed = None::<Committed>;
    // SQLite never writes the page with its lock bytes.
    let mut pages = BTreeSet::from([LOCK_BYTE_OFFSET / page_size + 1]);
    let mut first_missing_page = 1;
    let mut pending = BTreeSet::new();
    let mut frame = [[0; 4]; 6];
    let mut page = vec![[0; 4]; page_size as usize / 4];
    while fill(&mut log, frame.as_flattened_mut())? && fill(&mut log, page.as_flattened_mut())? {
        let [page_number, pages_after_commit, salts_and_sums @ ..] = frame.map(u32::from_be_bytes);
        sums = checksum(checksum(sums, &frame[..2], word), &page, word);
        if salts_and_sums != [salt_1, salt_2, sums[0], sums[1]] {
            // A torn write, or a frame from before the last checkpoint.
            break;
        }

        pending.extend(stamps_in(page.as_flattened()).into_iter().flatten());

        pages.insert(page_number);
        while pages.remove(&first_missing_page) {
            first_missing_page += 1;
        }

        if pages_after_commit > 0 {
            let committed = committed.get_or_insert_default();
            committed.stamps.extend(std::mem::take(&mut pending));
            committed.has_every_page |= first_missing_page > pages_after_commit;
        }
    }
    Ok(committed)
}

/// The latest commit that this process has made in a log which is in use.
///
/// SQLite draws new salts whenever it restarts the log, and copies them into each frame. Until then, the log only grows.
#[derive(Debug, Default)]
pub(super) struct Tail {
    salts: [u32; 2],
    frames: u64,
}

impl Tail {
    /// Whether the log has lost that commit, because an older copy has overwritten it.
    pub(super) fn is_gone(&self, log: &File) -> io::Result<bool> {
        let Some(header) = words_at(log, 0)? else { return Ok(false) };
        if self.frames == 0 || header[4..] != self.salts || is_commit(log, header, self.frames)?.is_some() {
            return Ok(false);
        }

        // Another connection may have restarted the log just now.
        Ok(words_at(log, 0)? == Some(header))
    }

    /// Moves on to the latest commit. That has to be synced: the frames of a failed sync can vanish without any copy.
    pub(super) fn advance(&mut self, log: &File) -> io::Result<()> {
        let Some(header @ [.., salt_1, salt_2]) = words_at(log, 0)? else { return Ok(()) };
        let salts = [salt_1, salt_2];
        if salts != self.salts {
            *self = Self { salts, frames: 0 };
        }

        // This runs after every transaction, so it is an exponential search instead of a read of each frame.
        let mut last = self.frames;
        let mut step = 1;
        let mut has_overshot = false;
        while step > 0 {
            let frame = is_commit(log, header, last + step)?;
            has_overshot |= frame.is_none();
            if frame.is_some() {
                last += step;
            }
            if frame == Some(true) {
                self.frames = last;
            }
            step = if has_overshot { step / 2 } else { step * 2 };
        }
        Ok(())
    }
}

/// Whether the frame with this number, counted from 1, ends a transaction. None if the log has not reached it.
fn is_commit(log: &File, header: [u32; 6], number: u64) -> io::Result<Option<bool>> {
    const HEADER_BYTES: u64 = 32;
    const FRAME_HEADER_BYTES: u64 = 24;

    let [_, _, page_size, _, salts @ ..] = header;
    let offset = HEADER_BYTES + (number - 1) * (FRAME_HEADER_BYTES + u64::from(page_size));
    let frame = words_at(log, offset)?.filter(|frame| frame[2..4] == salts);
    Ok(frame.map(|[_, pages_after_commit, ..]| pages_after_commit > 0))
}

/// None if the log ends before them.
fn words_at(log: &File, offset: u64) -> io::Result<Option<[u32; 6]>> {
    #[cfg(unix)]
    let read_at = std::os::unix::fs::FileExt::read_at;
    #[cfg(windows)]
    let read_at = std::os::windows::fs::FileExt::seek_read;

    let mut words = [[0; 4]; 6];
    let is_complete = read_at(log, words.as_flattened_mut(), offset)? == size_of_val(&words);
    Ok(is_complete.then(|| words.map(u32::from_be_bytes)))
}

/// Returns false if the log ends before `buffer` is full.
fn fill(log: &mut impl Read, buffer: &mut [u8]) -> io::Result<bool> {
    match log.read_exact(buffer) {
        Err(why) if why.kind() == io::ErrorKind::UnexpectedEof => Ok(false),
        read => read.map(|()| true),
    }
}

fn checksum([mut first, mut second]: [u32; 2], words: &[[u8; 4]], word: fn([u8; 4]) -> u32) -> [u32; 2] {
    let (pairs, rest) = words.as_chunks();
    debug_assert!(rest.is_empty(), "the checksum covers pairs of words");

    for [even, odd] in pairs {
        first = first.wrapping_add(word(*even)).wrapping_add(second);
        second = second.wrapping_add(word(*odd)).wrapping_add(first);
    }
    [first, second]
}

#[cfg(test)]
mod tests {
    use std::fs;

    use firedrill_core::rng::Seed;
    use sqlx::{Connection as _, SqliteConnection};

    use super::*;
    use crate::store::Seals;
    use crate::store::sqlite::{BEGIN_WRITE, File};

    async fn latest(connection: &mut SqliteConnection) -> Stamp {
        let stamp: Vec<u8> =
            sqlx::query_scalar("SELECT latest FROM file_stamp").fetch_one(connection).await.unwrap();
        stamp.try_into().unwrap()
    }

    #[tokio::test]
    async fn a_damaged_log_has_the_stamps_of_the_transactions_that_sqlite_recovers() {
        let dir = std::env::temp_dir().join(format!("firedrill-wal-{}", std::process::id()));
        fs::create_dir_all(&dir).unwrap();
        let mut file = File::open(&dir.join("a.db"), Seals::default()).await.unwrap();

        // The row grows when `commits` needs another byte.
        let connection = file.connection().await.unwrap();
        let mut history = vec![latest(connection).await];
        for _ in 0..12 {
            let mut transaction = connection.begin_with(BEGIN_WRITE).await.unwrap();
            let change = "UPDATE swept SET times = times + 1; UPDATE file_stamp SET commits = commits * 16";
            sqlx::raw_sql(change).execute(&mut *transaction).await.unwrap();
            transaction.commit().await.unwrap();
            history.push(latest(connection).await);
        }
        let database = fs::read(dir.join("a.db")).unwrap();
        let log = fs::read(dir.join("a.db-wal")).unwrap();
        file.disconnect().await;

        // Each of these transactions wrote two frames.
        for commits in 1..=12 {
            let mut tail = Tail::default();
            for (commits, has_grown) in [(commits, true), (commits - 1, false), (12, true)] {
                fs::write(dir.join("tail"), &log[..32 + commits * 2 * (24 + 4_096)]).unwrap();
                let log = fs::File::open(dir.join("tail")).unwrap();
                assert_eq!(tail.is_gone(&log).unwrap(), !has_grown);
                tail.advance(&log).unwrap();
            }
        }

        assert_eq!(stamps(&log[..]).unwrap(), Some(history.iter().copied().collect()));

        let mut rng = Seed::from_u64(1).rng();
        for case in 0..60 {
            let at = usize::try_from(rng.between(0, if case % 5 == 0 { 60 } else { 100_000 })).unwrap();
            let mut damaged = log.clone();
            if case % 2 == 0 {
                damaged.truncate(at);
            } else {
                damaged[at] ^= 1 << rng.between(0, 7);
            }
            fs::write(dir.join("b.db"), &database).unwrap();
            fs::write(dir.join("b.db-wal"), &damaged).unwrap();

            let mut copy =
                SqliteConnection::connect(&format!("sqlite:{}/b.db", dir.display())).await.unwrap();
            let recovered = latest(&mut copy).await;
            copy.close().await.unwrap();

            let commits = history.iter().position(|stamp| *stamp == recovered).unwrap();
            let expected = (commits > 0).then(|| history[..=commits].iter().copied().collect());
            assert_eq!(stamps(&damaged[..]).unwrap(), expected, "case {case}, byte {at}");
        }
        fs::remove_dir_all(&dir).unwrap();
    }
}
