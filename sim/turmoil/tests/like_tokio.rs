//! Without faults, the types of `fs` and `net` give the same results as tokio's on real files and sockets.
#![cfg(target_os = "linux")]

use std::io::{self, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use proptest::collection::vec;
use proptest::prelude::*;
use tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};

/// Few names, so that operations meet. Any of them may become a file or a directory.
const PATHS: [&str; 6] = ["a", "b", "d", "d/a", "d/e", "d/e/a"];
const SLOTS: usize = 2;

#[derive(Debug, Clone)]
enum FileOp {
    /// The bits are read, write, append, truncate, create and create_new.
    Open(usize, &'static str, u8),
    Clone(usize),
    Write(usize, Vec<u8>),
    Read(usize, u64),
    Seek(usize, SeekFrom),
    SetLength(usize, u64),
    Sync(usize),
    OnPath(u8, &'static str),
    OnPaths(u8, &'static str, &'static str),
}

fn file_op() -> impl Strategy<Value = FileOp> {
    let path = || proptest::sample::select(&PATHS[..]);
    let mode = prop_oneof![3 => Just(0b01_0011), 2 => Just(0b01_0101), 1 => Just(0b01_1011), 3 => 0..64_u8];
    let position = prop_oneof![
        (0..20_u64).prop_map(SeekFrom::Start),
        (-9..9_i64).prop_map(SeekFrom::End),
        (-9..9_i64).prop_map(SeekFrom::Current),
    ];

    prop_oneof![
        3 => (0..SLOTS, path(), mode).prop_map(|(slot, path, mode)| FileOp::Open(slot, path, mode)),
        1 => (0..SLOTS).prop_map(FileOp::Clone),
        4 => (0..SLOTS, vec(1..=255_u8, 1..8)).prop_map(|(slot, bytes)| FileOp::Write(slot, bytes)),
        2 => (0..SLOTS, 1..12_u64).prop_map(|(slot, most)| FileOp::Read(slot, most)),
        2 => (0..SLOTS, position).prop_map(|(slot, position)| FileOp::Seek(slot, position)),
        1 => (0..SLOTS, 0..20_u64).prop_map(|(slot, length)| FileOp::SetLength(slot, length)),
        1 => (0..SLOTS).prop_map(FileOp::Sync),
        6 => (0..9_u8, path()).prop_map(|(call, path)| FileOp::OnPath(call, path)),
        3 => (0..3_u8, path(), path()).prop_map(|(call, from, to)| FileOp::OnPaths(call, from, to)),
    ]
}

fn shown<T: std::fmt::Debug>(result: io::Result<T>) -> String {
    format!("{:?}", result.map_err(|error| error.kind()))
}

/// Plays operations with one module `fs`, and returns their results and then all contents.
macro_rules! play_files {
    ($fs:path, $root:expr, $ops:expr) => {{
        use $fs as fs;

        let root: &Path = $root;
        let mut files: [Option<fs::File>; SLOTS] = [None, None];
        let mut results = Vec::new();
        fs::create_dir_all(root.join("d")).await.unwrap();

        for op in $ops {
            let slot = match &op {
                FileOp::Clone(slot) | FileOp::Sync(slot) => Some(*slot),
                FileOp::Write(slot, _)
                | FileOp::Read(slot, _)
                | FileOp::Seek(slot, _)
                | FileOp::SetLength(slot, _) => Some(*slot),
                FileOp::Open(..) | FileOp::OnPath(..) | FileOp::OnPaths(..) => None,
            };
            let file = slot.and_then(|slot| files[slot].as_mut());

            let result = match (op, file) {
                (FileOp::Open(slot, path, mode), _) => {
                    let has = |bit: u8| mode & (1 << bit) != 0;
                    let mut options = fs::OpenOptions::new();
                    options
                        .read(has(0))
                        .write(has(1))
                        .append(has(2))
                        .truncate(has(3))
                        .create(has(4))
                        .create_new(has(5));

                    // The length of a directory, and a position in it, depend on the file system.
                    let opened = options.open(root.join(path)).await;
                    let is_file = fs::metadata(root.join(path)).await.is_ok_and(|it| it.is_file());
                    shown(opened.map(|file| files[slot] = is_file.then_some(file)))
                }
                (FileOp::OnPath(call, path), _) => {
                    let path = root.join(path);
                    match call {
                        0 => shown(fs::create_dir(path).await),
                        1 => shown(fs::create_dir_all(path).await),
                        2 => shown(fs::remove_file(path).await),
                        3 => shown(fs::remove_dir(path).await),
                        4 => shown(fs::remove_dir_all(path).await),
                        5 => shown(fs::write(path, "whole").await),
                        6 => shown(fs::read(path).await),
                        7 => shown(fs::try_exists(path).await),
                        _ => shown(fs::read_dir(path).await.map(drop)),
                    }
                }
                (FileOp::OnPaths(call, from, to), _) => {
                    let (from, to) = (root.join(from), root.join(to));
                    match call {
                        0 => shown(fs::rename(from, to).await),
                        1 => shown(fs::hard_link(from, to).await),
                        _ => shown(fs::copy(from, to).await),
                    }
                }
                (_, None) => continue,
                (FileOp::Clone(slot), Some(file)) => {
                    let clone = file.try_clone().await;
                    shown(clone.map(|clone| files[(slot + 1) % SLOTS] = Some(clone)))
                }
                // tokio reports the result of a write only at the next call.
                (FileOp::Write(_, bytes), Some(file)) => {
                    shown(file.write_all(&bytes).await.and(file.flush().await))
                }
                (FileOp::Read(_, most), Some(file)) => {
                    let mut bytes = Vec::new();
                    shown(file.take(most).read_to_end(&mut bytes).await.map(|_| bytes))
                }
                (FileOp::Seek(_, position), Some(file)) => shown(file.seek(position).await),
                (FileOp::SetLength(_, length), Some(file)) => shown(file.set_len(length).await),
                (FileOp::Sync(_), Some(file)) => {
                    shown(file.sync_all().await.and(file.metadata().await.map(|it| it.len())))
                }
            };
            results.push(result);
        }

        for path in PATHS {
            results.push(shown(fs::read(root.join(path)).await));
        }
        results
    }};
}

#[derive(Debug, Clone)]
enum SocketOp {
    Write(Vec<u8>),
    /// Reads at most so many of the bytes that are under way.
    Read(usize),
    Peek,
    ShutDown,
    SplitAndReunite,
}

fn socket_op() -> impl Strategy<Value = (usize, SocketOp)> {
    let op = prop_oneof![
        8 => vec(any::<u8>(), 0..30).prop_map(SocketOp::Write),
        8 => (1..40_usize).prop_map(SocketOp::Read),
        2 => Just(SocketOp::Peek),
        1 => Just(SocketOp::ShutDown),
        2 => Just(SocketOp::SplitAndReunite),
    ];
    (0..2_usize, op)
}

/// Plays operations on both ends of one connection. None of them waits for bytes that were not sent.
macro_rules! play_sockets {
    ($net:path, $ops:expr) => {{
        use $net as net;

        let listener = net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (client, accepted) = tokio::join!(net::TcpStream::connect(address), listener.accept());
        let (client, (server, peer)) = (client.unwrap(), accepted.unwrap());
        let mut results = vec![
            shown(client.peer_addr().map(|it| it == address)),
            shown(client.local_addr().map(|it| it == peer)),
        ];

        let mut ends = [Some(client), Some(server)];
        let mut unread = [0_usize; 2];
        let mut is_shut_down = [false; 2];
        for (own, op) in $ops {
            let other = 1 - own;
            let mut stream = ends[own].take().unwrap();
            let would_wait = unread[own] == 0 && !is_shut_down[other];

            match op {
                SocketOp::Write(bytes) => {
                    let written = stream.write_all(&bytes).await;
                    unread[other] += if written.is_ok() { bytes.len() } else { 0 };
                    results.push(shown(written));
                }
                SocketOp::Read(_) | SocketOp::Peek if would_wait => {}
                SocketOp::Read(most) => {
                    let mut bytes = vec![0; most.min(unread[own]).max(1)];
                    results
                        .push(shown(stream.read_exact(&mut bytes).await.map(|count| unread[own] -= count)));
                    results.push(format!("{bytes:?}"));
                }
                SocketOp::Peek => {
                    let mut byte = [0];
                    results.push(shown(stream.peek(&mut byte).await.map(|count| (count, byte))));
                }
                SocketOp::ShutDown => {
                    results.push(shown(stream.shutdown().await));
                    is_shut_down[own] = true;
                }
                SocketOp::SplitAndReunite => {
                    let (reader, writer) = stream.into_split();
                    stream = reader.reunite(writer).unwrap();
                }
            }
            ends[own] = Some(stream);
        }

        // Dropping the half that writes ends the other side's reads.
        let [client, server] = ends.map(Option::unwrap);
        let ((_reader, writer), mut server) = (client.into_split(), server);
        drop(writer);
        let mut rest = Vec::new();
        results.push(shown(server.read_to_end(&mut rest).await.map(|_| rest)));
        results
    }};
}

fn natively<T>(test: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_io().build().unwrap().block_on(test)
}

fn in_a_drill<F: Future<Output = Vec<String>> + 'static>(
    test: impl Fn() -> F + Send + Sync + 'static,
) -> Vec<String> {
    let results = Arc::new(Mutex::new(Vec::new()));
    let shared = Arc::clone(&results);

    let drill = firedrill_turmoil::drill(move |sim| {
        let (played, shared) = (test(), Arc::clone(&shared));
        sim.client("client", async move {
            let own = played.await;
            *shared.lock().unwrap() = own;
            Ok(())
        });
    });
    drill.play_without_faults(0..1);
    std::mem::take(&mut results.lock().unwrap())
}

proptest! {
    #[test]
    fn files_agree_with_real_ones(ops in vec(file_op(), 1..60)) {
        let root = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("like-tokio-{}", std::process::id()));
        let real = natively(async { play_files!(tokio::fs, &root, ops.clone()) });
        std::fs::remove_dir_all(&root).unwrap();

        let simulated = in_a_drill(move || {
            let ops = ops.clone();
            async move { play_files!(firedrill_turmoil::fs::shim::tokio::fs, Path::new("/root"), ops) }
        });
        prop_assert_eq!(simulated, real);
    }

    #[test]
    fn streams_agree_with_real_ones(ops in vec(socket_op(), 1..40)) {
        let real = natively(async { play_sockets!(tokio::net, ops.clone()) });

        let simulated = in_a_drill(move || {
            let ops = ops.clone();
            async move { play_sockets!(firedrill_turmoil::net, ops) }
        });
        prop_assert_eq!(simulated, real);
    }
}
