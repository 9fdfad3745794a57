//! Runs a [`Machine`](firedrill_machine::Machine) in production, on tokio.
//!
//! The driver gives a machine what a drill gives it: messages from its peers, durable records, timers, a seed and the requests of
//! clients. The package `firedrill-sim-driver` runs this same driver under drills.
//!
//! ```no_run
//! use firedrill_driver::{Config, Driver, Environment, Postcard};
//! # use firedrill_machine::{Effects, Input, Machine, Now, Startup};
//! # struct Node;
//! # impl Node { fn new(_: &Startup<'_, ()>) -> Self { Self } }
//! # impl Machine for Node {
//! #     type Message = (); type Request = &'static str; type Response = String; type Record = (); type Event = ();
//! #     fn handle(&mut self, _: Now, _: Input<Self>, _: &mut Effects<Self>) {}
//! # }
//!
//! # async fn serve() -> Result<(), Box<dyn std::error::Error>> {
//! let config = Config::new("a", ["a=10.0.0.1:7000", "b=10.0.0.2:7000", "c=10.0.0.3:7000"])?;
//! let environment = Environment::open("data")?;
//! let (driver, handle) = Driver::start(config, environment, Postcard, Node::new).await?;
//! let running = tokio::spawn(driver.run());
//!
//! println!("{}", handle.request("status").await?);
//!
//! handle.stop();
//! running.await??;
//! # Ok(())
//! # }
//! ```
//!
//! # Messages
//!
//! Messages from one peer arrive in order and at most once, but any of them may be lost. The driver drops messages when a connection
//! breaks, when a peer stays unreachable for a second, and when the [queue](Config::queue_bytes_max) for a peer is full. A machine
//! has to send again what matters.
//!
//! # Records
//!
//! `Persisted` with `Durable` follows the `fsync` that covers the record. A failed write, as on a full disk, is undone and reported as
//! `Refused`, and so are the writes that the machine has made before it heard of that. A failed `fsync` ends [`Driver::run`] with an
//! error, because a second one could succeed without writing anything.
//!
//! At a start, the driver reads the whole log into memory. It drops a torn tail and refuses other [damage](Error::Damaged). Use
//! [`Effects::checkpoint`](firedrill_machine::Effects::checkpoint) to keep the log short.
//!
//! # Security
//!
//! Without [a secret](Config::secret), anyone who reaches the port can send messages as any peer. With one, an outsider cannot forge,
//! alter, reorder or replay them. Nothing is encrypted: an outsider on the path can read, delay and drop messages, and a flood of
//! connections can keep peers out. Whoever has the secret can pose as any peer. The log's checksums detect accidents, not tampering.
//!
//! # Logging
//!
//! The driver reports connections, dropped messages and recovery as [`tracing`] events. Install a subscriber to see them.

mod clock;
mod codec;
mod config;
mod disk;
mod driver;
mod environment;
mod error;
mod handle;
mod inbound;
mod log;
mod outbound;
mod peers;
mod wire;

pub use clock::{Clock, Sleep, SystemClock};
pub use codec::{Codec, CodecError, Postcard};
pub use config::Config;
pub use disk::{Directory, Disk};
pub use driver::Driver;
pub use environment::Environment;
pub use error::Error;
#[doc(inline)]
pub use firedrill_io::{Listener, Net, TokioNet};
pub use handle::{Handle, RequestError};
