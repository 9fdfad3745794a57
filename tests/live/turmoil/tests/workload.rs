//! proptest chooses the workload, and firedrill the faults.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use firedrill_turmoil::drill;
use proptest::collection::vec;
use proptest::prelude::*;
use tokio::time::timeout;
use turmoil::Sim;
use turmoil::net::UdpSocket;

firedrill_turmoil::isolate!();

/// The amounts by their idempotency keys.
type Ledger = Rc<RefCell<BTreeMap<u8, u8>>>;

async fn serve(ledger: Ledger) -> turmoil::Result {
    let socket = UdpSocket::bind("0.0.0.0:1").await?;
    let mut request = [0; 2];

    loop {
        let (_, client) = socket.recv_from(&mut request).await?;
        ledger.borrow_mut().insert(request[0], request[1]);
        socket.send_to(&request, client).await?;
    }
}

fn bank(sim: &mut Sim<'static>, amounts: Vec<u8>) {
    let ledger = Ledger::default();
    let disk = Rc::clone(&ledger);
    sim.host("bank", move || serve(Rc::clone(&disk)));

    sim.client("customer", async move {
        let socket = UdpSocket::bind("0.0.0.0:1").await?;
        let mut reply = [0; 2];

        for (key, &amount) in (1..).zip(&amounts) {
            while reply[0] != key {
                socket.send_to(&[key, amount], "bank:1").await?;
                let _retried = timeout(Duration::from_millis(300), socket.recv_from(&mut reply)).await;
            }
        }
        assert!(ledger.borrow().values().eq(&amounts));
        Ok(())
    });
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(8))]

    #[test]
    fn every_deposit_is_booked_once(amounts in vec(1..100_u8, 1..10)) {
        drill(move |sim| bank(sim, amounts.clone())).fuzz(0..5);
    }
}
