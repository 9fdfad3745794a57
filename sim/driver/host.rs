//! The program of one turmoil host: what a user's `main` does in production.

use std::future::poll_fn;
use std::io::ErrorKind;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use firedrill_driver::{Codec, Config, Driver, Environment, Error};
use firedrill_world::{Boot, Duration, HostIx, Machine, Seed, Source, Startup, Trigger};

use crate::clock::SimulatedClock;
use crate::disk::SimulatedDisk;
use crate::net::SimulatedNet;
use crate::probe::{NUMBER_BYTES, Probe, SharedBench, StrictCodec};
use crate::world::SharedWorld;

/// A driver cannot start on a full disk. A supervisor tries again after this time, which is systemd's default.
const RESTART_DELAY: Duration = Duration::from_millis(100);

pub(crate) struct Program<M: Machine> {
    pub(crate) host: HostIx,
    pub(crate) config: Config,
    pub(crate) codec: Arc<dyn Codec<M>>,
    pub(crate) bench: SharedBench<M>,
    pub(crate) world: SharedWorld,
}

impl<M: Machine + 'static> Program<M> {
    /// Runs one process. It never returns, so that turmoil goes on delivering to the host.
    pub(crate) async fn run(&self, seed: Seed) -> turmoil::Result {
        let waker = poll_fn(|context| Poll::Ready(context.waker().clone())).await;
        self.world.lock().hosts[self.host.0].main_task = Some(waker);

        // tokio would turn a panic into an error of the task, and the engine needs the original.
        let mut process = pin!(self.serve(seed));
        poll_fn(|context| {
            catch_unwind(AssertUnwindSafe(|| process.as_mut().poll(context))).unwrap_or_else(|panic| {
                self.bench.borrow_mut().panic.get_or_insert(panic);
                Poll::Ready(())
            })
        })
        .await;

        std::future::pending().await
    }

    async fn serve(&self, seed: Seed) {
        let mut attempt = 0;
        let driver = loop {
            match self.start(seed.fork_index("attempt", attempt)).await {
                Ok(driver) => break driver,
                Err(Error::Disk { error, .. }) if error.kind() == ErrorKind::StorageFull => {}
                Err(error) => self.fail("does not start", &error),
            }
            attempt += 1;
            self.world.sleep(self.host, RESTART_DELAY).await;
        };

        if let Err(error) = driver.run().await {
            self.fail("has failed", &error);
        }
    }

    fn fail(&self, how: &str, error: &Error) -> ! {
        panic!("the driver of host {} {how}: {error}", self.host.0)
    }

    async fn start(&self, seed: Seed) -> Result<Driver<Probe<M>>, Error> {
        let host = self.host;
        let addresses = Arc::clone(&self.bench.borrow().addresses);
        let net = SimulatedNet { world: self.world.clone(), host, addresses };
        let disk = SimulatedDisk { world: self.world.clone(), host };
        let clock = SimulatedClock { world: self.world.clone(), host };

        let environment = Environment::new(net, disk, clock, seed);
        let codec =
            StrictCodec { codec: Arc::clone(&self.codec), frame_bytes_max: self.config.frame_limit() };
        let (driver, handle) =
            Driver::start(self.config.clone().with_room_for(NUMBER_BYTES), environment, codec, |startup| {
                self.boot(startup)
            })
            .await?;

        let node = &mut self.bench.borrow_mut().nodes[host.0];
        if std::mem::take(&mut node.must_stop) {
            handle.stop();
        }
        node.handle = Some(handle);
        Ok(driver)
    }

    fn boot(&self, startup: &Startup<'_, M::Record>) -> Probe<M> {
        let host = self.host;
        let bench = &mut *self.bench.borrow_mut();

        bench.handling = Some((host, Trigger::Boot));
        let machine = (bench.factory)(Boot {
            host,
            boot: startup.boot,
            source: Source::of(host),
            addr: startup.hosts[host.0],
            now: startup.now,
            seed: startup.seed.clone(),
            recovered: startup.recovered,
            written_ago: None,
        });
        bench.handling = None;

        bench.machines[host.0] = Some(machine);
        Probe { host, bench: SharedBench::clone(&self.bench), world: self.world.clone() }
    }
}
