//! The `tracing` subscriber of a run. It learns which host is running from the span that turmoil enters for each.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Write as _};
use std::net::{IpAddr, SocketAddr};
use std::sync::{LazyLock, Mutex, OnceLock, PoisonError};

use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::Interest;
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

use crate::watch;

/// What hosts and turmoil reported.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Heard {
    /// An event of a host.
    Line {
        host: usize,
        /// Its level, message and fields.
        text: String,
        /// Where it stands in the code. `None` keeps it out of the digest: a line of another thread has no fixed moment, and whether the
        /// `log` crate is heard may depend on other tests.
        line: Option<u32>,
        /// Only `RUST_LOG` asks for it, so nothing but the story may depend on it.
        is_detail: bool,
    },
    /// An event of a host that nobody will read.
    Unread,
    /// A link dropped or held a packet.
    Stopped { from: IpAddr, to: IpAddr, is_dropped: bool },
    /// `Sim::crash` was called for a host.
    Crashed(IpAddr),
}

struct Listener {
    /// Their names in turmoil. The first call of the setup, which has no list yet, adds them as they run.
    hosts: Vec<String>,
    learns_hosts: bool,
    wants_lines: bool,
    heard: Vec<Heard>,
}

thread_local! {
    static LISTENER: RefCell<Option<Listener>> = const { RefCell::new(None) };
    static HOST: Cell<Option<usize>> = const { Cell::new(None) };
    static HAS_RECEIVED_PROBE: Cell<bool> = const { Cell::new(false) };
}

/// The target by which a run finds out whether the `log` crate is forwarded to it.
pub(crate) const PROBE_TARGET: &str = "firedrill::probe";

/// The lines of the other threads of a forked run, if it listens to them.
static FROM_OTHER_THREADS: OnceLock<Mutex<Vec<Heard>>> = OnceLock::new();

/// With a single dispatcher, `tracing` asks the default one of whichever thread first reaches a call site, and caches its answer for all
/// threads. Another test on bare turmoil would turn that call site off.
static DISPATCHES: LazyLock<[Dispatch; 2]> = LazyLock::new(|| [Dispatch::new(Logs), Dispatch::new(Logs)]);

/// Targets with their levels, by `RUST_LOG`. It can add to the events from INFO up, and take none away.
static DETAILS: LazyLock<Vec<(String, LevelFilter)>> = LazyLock::new(|| {
    let directive =
        |text: &str| match text.trim().split_once('=') {
            Some((target, level)) => Some((target.to_owned(), level.parse().ok()?)),
            None if text.trim().is_empty() => None,
            None => Some(text.trim().parse().map_or_else(
                |_| (text.trim().to_owned(), LevelFilter::TRACE),
                |level| (String::new(), level),
            )),
        };
    std::env::var("RUST_LOG").unwrap_or_default().split(',').filter_map(directive).collect()
});

/// Listens while a run is played. Without `wants_lines`, the events of hosts cost next to nothing.
pub(crate) fn listening<T>(hosts: Vec<String>, wants_lines: bool, run: impl FnOnce() -> T) -> T {
    LISTENER.set(Some(Listener { learns_hosts: hosts.is_empty(), hosts, wants_lines, heard: Vec::new() }));
    HOST.set(None);
    LazyLock::force(&DETAILS);
    let done = tracing::dispatcher::with_default(&DISPATCHES[0], run);
    LISTENER.set(None);
    done
}

/// What was heard since the last call.
pub(crate) fn take() -> Vec<Heard> {
    let mut heard = LISTENER.with_borrow_mut(|listener| {
        listener.as_mut().map(|it| std::mem::take(&mut it.heard)).unwrap_or_default()
    });

    if let Some(lines) = FROM_OTHER_THREADS.get() {
        heard.append(&mut lines.lock().unwrap_or_else(PoisonError::into_inner));
    }
    heard
}

/// Also listens on the threads that this process starts from now on. Their lines count for the host that is running.
pub(crate) fn listen_on_other_threads() {
    FROM_OTHER_THREADS.get_or_init(Mutex::default);
}

pub(crate) fn listen_on_new_thread() {
    if FROM_OTHER_THREADS.get().is_some() {
        std::mem::forget(tracing::dispatcher::set_default(&DISPATCHES[0]));
    }
}

pub(crate) fn is_default_subscriber() -> bool {
    tracing::dispatcher::get_default(Dispatch::is::<Logs>)
}

/// Whether `send` asks our subscriber about [`PROBE_TARGET`].
pub(crate) fn receives_probe(send: impl FnOnce() -> bool) -> bool {
    HAS_RECEIVED_PROBE.set(false);
    send() && HAS_RECEIVED_PROBE.get()
}

pub(crate) fn wants_details() -> bool {
    !DETAILS.is_empty()
}

pub(crate) fn is_wanted(target: &str, level: Level) -> bool {
    let directives = DETAILS.iter().filter(|(prefix, _)| target.starts_with(prefix));
    let most_specific = directives.max_by_key(|(prefix, _)| prefix.len());
    level <= Level::INFO || most_specific.is_some_and(|(_, filter)| level <= *filter)
}

/// Takes an event of a host. `line` is that of [`Heard::Line`].
pub(crate) fn hear_line(level: Level, line: Option<u32>, text: impl FnOnce() -> String) {
    let is_detail = level > Level::INFO;
    let wants_lines = LISTENER.try_with(|listener| listener.borrow().as_ref().map(|it| it.wants_lines));

    watch::as_own_code(|| match wants_lines.ok().flatten() {
        Some(false) => hear(Heard::Unread),
        Some(true) => {
            if let Some(host) = HOST.get() {
                hear(Heard::Line { host, text: text(), line, is_detail });
            }
        }
        None => {
            if let Some(lines) = FROM_OTHER_THREADS.get() {
                let heard =
                    Heard::Line { host: watch::host().unwrap_or(0), text: text(), line: None, is_detail };
                lines.lock().unwrap_or_else(PoisonError::into_inner).push(heard);
            }
        }
    });
}

/// The host that is running, or ran last.
pub(crate) fn host() -> Option<usize> {
    HOST.get()
}

/// Says whose code runs next, where turmoil enters no span.
pub(crate) fn set_host(host: Option<usize>) {
    HOST.set(host);
    watch::set_host(host);
}

fn hear(heard: Heard) {
    LISTENER.with_borrow_mut(|listener| listener.as_mut().map(|listener| listener.heard.push(heard)));
}

/// A test in `tests/turmoil.rs` is a crate of that name too, but its targets are its module paths.
fn is_turmoil(metadata: &Metadata<'_>) -> bool {
    if metadata.is_span() {
        return metadata.target() == "turmoil::sim";
    }
    metadata.target() == "turmoil" && metadata.module_path().is_some_and(|path| path.starts_with("turmoil::"))
}

/// Whether an event of turmoil's says that a host is crashed or bounced.
fn is_of_life(metadata: &Metadata<'_>) -> bool {
    metadata.module_path() == Some("turmoil::sim") && metadata.fields().field("addr").is_some()
}

struct Logs;

impl Subscriber for Logs {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        if self.enabled(metadata) { Interest::always() } else { Interest::never() }
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        if is_turmoil(metadata) {
            return metadata.name() == "node"
                || metadata.module_path() == Some("turmoil::top")
                || is_of_life(metadata);
        }
        if metadata.target() == PROBE_TARGET {
            HAS_RECEIVED_PROBE.set(true);
        }

        metadata.is_event() && is_wanted(metadata.target(), *metadata.level())
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        if is_turmoil(span.metadata()) {
            span.record(&mut NodeName);
        }
        Id::from_u64(1)
    }

    fn event(&self, event: &Event<'_>) {
        let metadata = event.metadata();
        if is_turmoil(metadata) && is_of_life(metadata) {
            let mut line = Line(String::new());
            event.record(&mut line);
            if let Some(ip) = line.0.strip_prefix(" Crash addr=").and_then(|ip| ip.parse().ok()) {
                hear(Heard::Crashed(ip));
            }
        } else if is_turmoil(metadata) {
            let mut packet = Packet::default();
            event.record(&mut packet);
            if let Packet { is_dropped: Some(is_dropped), from: Some(from), to: Some(to) } = packet {
                hear(Heard::Stopped { from, to, is_dropped });
            }
        } else {
            hear_line(*metadata.level(), metadata.line(), || {
                let mut line = Line(metadata.level().to_string());
                event.record(&mut line);
                line.0
            });
        }
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

/// Reads turmoil's span `node`.
struct NodeName;

impl Visit for NodeName {
    fn record_str(&mut self, _: &Field, name: &str) {
        let find = |listener: &mut Listener| {
            if listener.learns_hosts && listener.hosts.iter().all(|host| host != name) {
                listener.hosts.push(name.to_owned());
            }
            listener.hosts.iter().position(|host| host == name)
        };
        set_host(LISTENER.with_borrow_mut(|listener| listener.as_mut().and_then(find)));
    }

    fn record_debug(&mut self, _: &Field, _: &dyn fmt::Debug) {}
}

/// Reads an event of a host.
struct Line(String);

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let _may_be_cut = match field.name() {
            "message" => write!(self, " {value:?}"),
            name if name.starts_with("log.") => Ok(()),
            name => write!(self, " {name}={value:?}"),
        };
    }
}

impl fmt::Write for Line {
    /// A bug may log a buffer of a gigabyte. Formatting that would look like a task that does not yield.
    fn write_str(&mut self, text: &str) -> fmt::Result {
        const BYTES_MAX: usize = 64 << 10;

        let room = BYTES_MAX.saturating_sub(self.0.len());
        self.0.push_str(&text[..text.floor_char_boundary(room)]);
        if text.len() > room { Err(fmt::Error) } else { Ok(()) }
    }
}

/// Reads an event of a link. Its message comes first, and most say "Send": then nothing else is formatted.
#[derive(Default)]
struct Packet {
    is_dropped: Option<bool>,
    from: Option<IpAddr>,
    to: Option<IpAddr>,
}

impl Visit for Packet {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let ip = || format!("{value:?}").parse().ok().map(|address: SocketAddr| address.ip());
        match (field.name(), self.is_dropped) {
            ("message", _) => write!(self, "{value:?}").unwrap_or_default(),
            ("src", Some(_)) => self.from = ip(),
            ("dst", Some(_)) => self.to = ip(),
            _ => {}
        }
    }
}

impl fmt::Write for Packet {
    /// Takes the message, which is a literal and so comes in one piece.
    fn write_str(&mut self, message: &str) -> fmt::Result {
        self.is_dropped = matches!(message, "Hold" | "Drop").then(|| message == "Drop");
        Ok(())
    }
}
