//! The shop with tokio's own sockets, on the simulated Linux: `cargo test -p firedrill-host shop`.

#[path = "services.rs"]
mod services;

use firedrill_host::Sim;
use tokio::net;

fn shop(sends_keys: bool) -> Sim {
    Sim::new()
        .async_host("bank", services::bank)
        .async_host("shop", async || services::shop(sends_keys).await)
        .async_client("customer", services::customer)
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
    shop(true).fuzz(0..20);
}
