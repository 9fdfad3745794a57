//! The `tracing` subscriber of a run. It learns which host is running from the span that turmoil enters for each.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Write as _};
use std::net::{IpAddr, SocketAddr};
use std::sync::LazyLock;

use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::Interest;
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

/// What hosts and turmoil reported.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Heard {
    /// An event of a host.
    Line {
        host: usize,
        /// Its level, message and fields.
        text: String,
        /// Where it stands in the code.
        line: u32,
        /// Only `RUST_LOG` asks for it, so nothing but the story may depend on it.
        is_detail: bool,
    },
    /// An event of a host that nobody will read.
    Unread,
    /// A link dropped or held a packet.
    Stopped { from: IpAddr, to: IpAddr, is_dropped: bool },
}

struct Listener {
    /// Their names in turmoil.
    hosts: Vec<String>,
    wants_lines: bool,
    heard: Vec<Heard>,
}

thread_local! {
    static LISTENER: RefCell<Option<Listener>> = const { RefCell::new(None) };
    static HOST: Cell<Option<usize>> = const { Cell::new(None) };
}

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
    LISTENER.set(Some(Listener { hosts, wants_lines, heard: Vec::new() }));
    HOST.set(None);
    let done = tracing::dispatcher::with_default(&DISPATCHES[0], run);
    LISTENER.set(None);
    done
}

/// What was heard since the last call.
pub(crate) fn take() -> Vec<Heard> {
    LISTENER.with_borrow_mut(|listener| {
        listener.as_mut().map(|it| std::mem::take(&mut it.heard)).unwrap_or_default()
    })
}

/// The host that is running, or ran last.
pub(crate) fn host() -> Option<usize> {
    HOST.get()
}

/// Says whose code runs next, where turmoil enters no span.
pub(crate) fn set_host(host: Option<usize>) {
    HOST.set(host);
    crate::watch::set_host(host);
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

struct Logs;

impl Subscriber for Logs {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        if self.enabled(metadata) { Interest::always() } else { Interest::never() }
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        if is_turmoil(metadata) {
            return metadata.name() == "node" || metadata.module_path() == Some("turmoil::top");
        }
        let directives = DETAILS.iter().filter(|(target, _)| metadata.target().starts_with(target));
        let level = directives.max_by_key(|(target, _)| target.len()).map(|(_, level)| *level);
        metadata.is_event() && *metadata.level() <= level.unwrap_or(LevelFilter::OFF).max(LevelFilter::INFO)
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        if is_turmoil(span.metadata()) {
            span.record(&mut NodeName);
        }
        Id::from_u64(1)
    }

    fn event(&self, event: &Event<'_>) {
        let metadata = event.metadata();
        if is_turmoil(metadata) {
            let mut packet = Packet::default();
            event.record(&mut packet);
            if let Packet { is_dropped: Some(is_dropped), from: Some(from), to: Some(to) } = packet {
                hear(Heard::Stopped { from, to, is_dropped });
            }
        } else if LISTENER.with_borrow(|listener| listener.as_ref().is_some_and(|it| !it.wants_lines)) {
            hear(Heard::Unread);
        } else if let Some(host) = HOST.get() {
            let mut line = Line(metadata.level().to_string());
            event.record(&mut line);
            let is_detail = *metadata.level() > Level::INFO;
            hear(Heard::Line { host, text: line.0, line: metadata.line().unwrap_or(0), is_detail });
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
        let find = |listener: &Listener| listener.hosts.iter().position(|host| host == name);
        set_host(LISTENER.with_borrow(|listener| listener.as_ref().and_then(find)));
    }

    fn record_debug(&mut self, _: &Field, _: &dyn fmt::Debug) {}
}

/// Reads an event of a host.
struct Line(String);

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        // Writing to a string never fails.
        let _ = match field.name() {
            "message" => write!(self.0, " {value:?}"),
            name if name.starts_with("log.") => Ok(()),
            name => write!(self.0, " {name}={value:?}"),
        };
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
