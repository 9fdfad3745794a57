//! The simulator for any [`Machine`], in the time and seed types of `firedrill-core`.

mod bridge;
mod machine;
mod sim;

pub use firedrill_drills::engine::event::{EventEngine, EventOptions, FastNode, FullNode};
pub use firedrill_world::{
    DiskHealth as StoreHealth, Source as Station, WriteId as Token, Written as Outcome,
};
pub use machine::{
    Arrival, Ask, Boot, Effects, Handled, Input, Machine, NoStore, Observer, SharedStore, Trigger,
};
pub use sim::{EventSim, HostSpec};
