//! Our cluster as a back end of the command.

pub(crate) mod detection;
pub(crate) mod detection_page;
pub(crate) mod draws;
mod flags;
mod guards;
mod header;
mod interface;
mod issuance;
mod list;
mod loaded;
mod netting;
mod sabotages;
mod shipped;
mod story;

pub use self::interface::Cluster;
pub(crate) use self::loaded::{Loaded, halt};
pub use self::shipped::ship_scenarios;
