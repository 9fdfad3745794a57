//! Strangers: one more machine on turmoil's network, whose visitors run the scripts of the event engine.
//!
//! A visitor knows only the port, and acts blindly. No link rule applies to it.

use std::net::{IpAddr, Ipv4Addr};

use firedrill_world::Duration;
use tokio::io::AsyncWriteExt as _;

use super::fabric::Fabric;
use super::net::connect;
use super::visit::Visit;

/// turmoil's address of the strangers' machine.
pub(super) const STRANGERS: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 255, 0, 1));

/// The strangers' machine.
pub(super) async fn run(fabric: Fabric) -> turmoil::Result {
    loop {
        let (visits, wanted) = {
            let mut state = fabric.lock();
            (std::mem::take(&mut state.visits), std::sync::Arc::clone(&state.visits_wanted))
        };
        for visit in visits {
            tokio::spawn(visit.act(fabric.clone()));
        }
        wanted.notified().await;
    }
}

impl Visit {
    async fn act(self, fabric: Fabric) {
        let begin = tokio::time::Instant::now();
        let sleep_until = |at: Duration| fabric.sleep(at.saturating_sub(begin.elapsed()));
        sleep_until(self.dial).await;
        let Ok(mut stream) = connect(&fabric, self.to, false).await else { return };
        fabric.lock().faults.mark(self.fault);
        for (at, bytes) in self.sends {
            sleep_until(at).await;
            if stream.write_all(&bytes).await.is_err() {
                return;
            }
        }
        match self.close {
            Some(at) => sleep_until(at).await,
            None => std::future::pending().await,
        }
    }
}
