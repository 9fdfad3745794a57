//! Looks for rows of the ledger that were altered, as long as the node runs: at its start for a moment as fast as it can, then
//! slowly. Meanwhile it stores the node's uptime, by which rows age.
//!
//! Spec: src/core/spec/netting.md, What is altered; Time.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use firedrill_runtime::node::backend::Meter;
use tokio::time::{Instant, sleep};
use tracing::{debug, error};

use crate::store::Ledger;

/// How long it does nothing else at the start.
const HURRY: Duration = Duration::from_secs(2);
/// Between two pages, afterwards.
const PAUSE: Duration = Duration::from_millis(500);
/// Between the end and the next beginning.
const REST: Duration = Duration::from_secs(600);
/// Most rows that the log names each time.
const NAMED_MAX: usize = 20;

/// Between two looks at the store's clock.
const TICK: Duration = Duration::from_secs(2);

/// Does so for ever.
pub(crate) async fn inspect(ledger: &Ledger, meter: &Meter) -> Infallible {
    tokio::select! {
        biased;
        never = tick(ledger) => never,
        never = look(ledger, meter) => never,
    }
}

async fn tick(ledger: &Ledger) -> Infallible {
    loop {
        sleep(TICK).await;
        if let Err(why) = ledger.tick().await {
            debug!(%why, "the ledger's time cannot be stored now");
        }
    }
}

async fn look(ledger: &Ledger, meter: &Meter) -> Infallible {
    let mut inspector = ledger.inspector().await;
    let (began, mut found) = (Instant::now(), BTreeSet::new());
    loop {
        let pause = match inspector.step().await {
            Ok((wrong, is_last)) => {
                for row in wrong {
                    if found.len() < NAMED_MAX && !found.contains(&row) {
                        error!(%row, "altered behind the ledger's back: what needs it is refused");
                    }
                    found.insert(row);
                }
                meter.altered(found.len(), is_last);
                if is_last {
                    found.clear();
                    REST
                } else if began.elapsed() < HURRY {
                    Duration::ZERO
                } else {
                    PAUSE
                }
            }
            Err(why) => {
                debug!(%why, "the ledger cannot be inspected now");
                PAUSE
            }
        };
        sleep(pause).await;
    }
}
