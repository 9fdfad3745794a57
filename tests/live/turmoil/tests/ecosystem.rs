//! hyper, tonic and quanta in a drill, with the streams of `firedrill_turmoil::net`.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use firedrill_turmoil::drill;
use firedrill_turmoil::net::{TcpListener, TcpStream};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{sleep, timeout};
use tonic::transport::server::Connected;
use tonic::transport::{Endpoint, Server};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

firedrill_turmoil::isolate!();

/// tonic's server needs a trait of its own, as it does for turmoil's stream.
struct Accepted(TcpStream);

impl Connected for Accepted {
    type ConnectInfo = ();

    fn connect_info(&self) {}
}

impl AsyncRead for Accepted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl AsyncWrite for Accepted {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}

async fn serve() -> turmoil::Result {
    let accept = |listener: TcpListener| async {
        let accepted = listener.accept().await.map(|(stream, _)| Accepted(stream));
        Some((accepted, listener))
    };
    let incoming = futures_util::stream::unfold(TcpListener::bind("0.0.0.0:50051").await?, accept);

    let (_reporter, service) = tonic_health::server::health_reporter();
    Ok(Server::builder().add_service(service).serve_with_incoming(incoming).await?)
}

/// Returns the status of the server. The connector runs hyper's HTTP/2 client on our stream.
async fn check() -> turmoil::Result<i32> {
    let connector =
        tower::service_fn(|_| async { TcpStream::connect("server:50051").await.map(TokioIo::new) });
    let channel = Endpoint::from_static("http://server:50051").connect_with_connector(connector).await?;
    Ok(HealthClient::new(channel).check(HealthCheckRequest::default()).await?.into_inner().status)
}

fn grpc(attempts: u32) -> firedrill_turmoil::Drill {
    drill(move |sim| {
        sim.host("server", serve);
        sim.client("client", async move {
            for _ in 0..attempts {
                if let Ok(Ok(status)) = timeout(Duration::from_secs(2), check()).await {
                    assert_eq!(status, 1);
                    return Ok(());
                }
                sleep(Duration::from_millis(200)).await;
            }
            Err("no call has succeeded".into())
        });
    })
}

#[test]
fn a_call_of_tonic_survives_short_reads_and_writes_at_the_first_attempt() {
    let steps = "step = [{ at = '0ms', short_reads = 'all' }, { at = '0ms', short_writes = 'all' }]";
    assert!(grpc(1).scenario(steps).run().idle.is_empty());
}

#[test]
fn tonic_passes_a_round() {
    grpc(1_000).fuzz(0..60);
}

#[test]
fn quanta_calibrates_in_a_host_and_follows_simulated_time() {
    drill(|sim| {
        sim.client("client", async {
            let began = quanta::Instant::now();
            sleep(Duration::from_secs(5)).await;

            assert!(
                began.elapsed().abs_diff(Duration::from_secs(5)) < Duration::from_millis(1),
                "{:?}",
                began.elapsed()
            );
            tracing::info!(elapsed = ?began.elapsed());
            Ok(())
        });
    })
    .run();
}

#[cfg(target_arch = "x86_64")]
#[test]
fn the_time_stamp_counter_follows_simulated_time_and_programs_still_start() {
    fn counter() -> u64 {
        // SAFETY: every x86-64 processor has this instruction.
        unsafe { std::arch::x86_64::_rdtsc() }
    }

    drill(|sim| {
        sim.client("client", async {
            let began = counter();
            sleep(Duration::from_millis(1)).await;
            let a_millisecond = counter() - began;
            sleep(Duration::from_millis(999)).await;

            assert_eq!(counter() - began, a_millisecond * 1_000);
            tracing::info!(began);

            let spun = counter();
            while counter() - spun < a_millisecond {}
            assert!(std::process::Command::new("true").status()?.success());
            Ok(())
        });
    })
    .run();
}
