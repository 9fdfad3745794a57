//! The shop on turmoil: `cargo test -p firedrill-turmoil shop`.

#[path = "services.rs"]
mod services;

use firedrill_turmoil::{Drill, drill};
use turmoil::net;

pub(crate) fn shop(sends_keys: bool) -> Drill {
    drill(move |sim| {
        sim.host("bank", || async { Ok(services::bank().await?) });
        sim.host("shop", move || async move { Ok(services::shop(sends_keys).await?) });
        sim.client("customer", async {
            services::customer().await;
            Ok(())
        });
    })
    .spare("bank")
}

#[test]
#[should_panic(expected = "one order is charged once")]
#[ignore = "slow"]
fn a_retry_charges_twice() {
    shop(false).fuzz(0..20);
}

#[test]
fn with_idempotency_keys_it_does_not() {
    shop(true).fuzz(0..50);
}
