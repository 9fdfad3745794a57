//! What a drill without faults costs beside the same test on bare turmoil: `cargo bench -p firedrill-turmoil`.
#![expect(clippy::print_stdout, clippy::disallowed_methods, reason = "it prints real times")]

use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use turmoil::net::{TcpListener, TcpStream};
use turmoil::{Builder, Sim};

const SEEDS: u64 = 10;

/// Each client sends 50 requests of 1 kB, and waits this long between them.
fn setup(sim: &mut Sim<'_>, clients: usize, pause: Duration) {
    sim.host("server", || async {
        let listener = TcpListener::bind("0.0.0.0:9000").await?;
        loop {
            let (mut stream, mut request) = (listener.accept().await?.0, [0; 1_000]);
            tokio::spawn(async move {
                while stream.read_exact(&mut request).await.is_ok() && stream.write_u8(1).await.is_ok() {}
            });
        }
    });
    for client in 0..clients {
        sim.client(format!("client-{client}"), async move {
            let mut stream = TcpStream::connect("server:9000").await?;
            for _ in 0..50 {
                stream.write_all(&[7; 1_000]).await?;
                stream.read_u8().await?;
                tracing::info!("answered");
                tokio::time::sleep(pause).await;
            }
            Ok(())
        });
    }
}

/// The best of twenty for each, in turns: other load on the machine only ever adds time.
fn times(plays: [&dyn Fn(); 2]) -> [Duration; 2] {
    let mut best = [Duration::MAX; 2];
    for turn in (0..2).cycle().take(40) {
        let began = Instant::now();
        plays[turn]();
        best[turn] = best[turn].min(began.elapsed());
    }
    best
}

pub(crate) fn main() {
    // A fork server runs this function too, and has to get to each drill without delay.
    let is_server = std::env::var_os("FIREDRILL_FORK_SERVER").is_some();

    for (clients, pause_ms) in [(1, 0), (1, 20), (5, 0), (5, 20), (5, 200)] {
        let pause = Duration::from_millis(pause_ms);
        let bare = || {
            for seed in (0..SEEDS).filter(|_| !is_server) {
                let mut builder = Builder::new();
                builder
                    .min_message_latency(Duration::from_millis(1))
                    .max_message_latency(Duration::from_millis(5));
                let mut sim = builder.simulation_duration(Duration::from_secs(60)).rng_seed(seed).build();
                setup(&mut sim, clients, pause);
                sim.run().expect("it passes");
            }
        };
        let drilled = || {
            let drill = firedrill_turmoil::drill(move |sim| setup(sim, clients, pause));
            drill.scenario("[net]\nlatency = '1ms..5ms'").play_without_faults(0..SEEDS);
        };
        let [bare, drilled] = times([&bare, &drilled]);
        if is_server {
            continue;
        }

        let ratio = drilled.as_secs_f64() / bare.as_secs_f64();
        println!(
            "{clients} clients, {pause_ms} ms apart: bare {bare:.1?}, drilled {drilled:.1?}, {ratio:.2} x"
        );
    }
}
