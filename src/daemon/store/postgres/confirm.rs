//! Tells a commit that PostgreSQL has confirmed from one that it has only completed.
//!
//! A commit is written locally, and then waits for the synchronous standbys. If somebody cancels that wait, the server cannot undo
//! the commit. It sends a warning and reports success (`SyncRepWaitForLSN`), although a failover would lose the transaction.
//! Nothing else shows this to a user without privileges, and sqlx passes warnings only to `tracing`. So a commit runs under a
//! subscriber of its own, which works whatever the process logs.
//!
//! Absent: a look at the warning's text, which depends on `lc_messages`. A commit has no other reason to warn.
//!
//! Spec: docs/cluster/operate.md, With a synchronous standby.

use std::cell::Cell;
use std::fmt;
use std::sync::LazyLock;

use tracing::field::Field;
use tracing::instrument::WithSubscriber as _;
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

/// The target under which sqlx logs the server's notices.
const NOTICES: &str = "sqlx::postgres::notice";

/// While only one subscriber exists, `tracing` asks the current thread's default whether a call site is of interest, and caches the
/// answer. In a process that logs nothing, a warning outside a commit would then hide all later ones. So there are two.
static LISTENERS: LazyLock<[Dispatch; 2]> = LazyLock::new(|| [Listener, Listener].map(Dispatch::new));

tokio::task_local! {
    /// The text of the warning that the running commit has received.
    static WARNING: Cell<Option<String>>;
}

/// Runs a statement that commits, and fails if the standbys may lack its transaction. The outcome is then unknown.
pub(in crate::store) async fn confirmed<T>(
    commit: impl Future<Output = Result<T, sqlx::Error>>,
) -> Result<T, sqlx::Error> {
    let watched = async {
        let output = commit.with_subscriber(LISTENERS[0].clone()).await?;
        let Some(warning) = WARNING.with(Cell::take) else { return Ok(output) };

        Err(sqlx::Error::Protocol(format!(
            "PostgreSQL did not confirm a commit ({warning}), so a failover may lose it: check the synchronous standby in \
             pg_stat_replication"
        )))
    };
    WARNING.scope(Cell::new(None), watched).await
}

/// Stores the server's warnings in [`WARNING`], and ignores everything else.
struct Listener;

impl Subscriber for Listener {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == NOTICES && *metadata.level() <= Level::WARN
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::WARN)
    }

    fn event(&self, event: &Event<'_>) {
        if !self.enabled(event.metadata()) {
            return;
        }

        let mut text = String::new();
        event.record(&mut |_: &Field, value: &dyn fmt::Debug| text = format!("{value:?}"));
        WARNING.with(|warning| warning.set(Some(text)));
    }

    // No span is enabled.
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
