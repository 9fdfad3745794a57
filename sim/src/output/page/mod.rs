//! One HTML file that shows one run: no network, no other file, under 2 MB beside the log of programs. And the same run [for other tools](Drawing).
//!
//! Here the run becomes data; everything that is seen of it is drawn by the scripts beside this file, in the browser.
//! Lists of many things go as columns, times as differences, and texts once each: that is a third of the size.
//!
//! The same run gives the same bytes, so no clock is read and no path of this machine is in it that was not given.

pub(crate) mod campaign;
mod columns;
mod drawing;
mod html;
mod mermaid;
mod perfetto;
mod programs;
mod render;
mod run;
mod summary;
pub mod thin;

pub use crate::frontend::library::{export, of_drill};
pub use crate::model::record::legend::{Frames, Leads, Legend, Sign};
#[doc(inline)]
pub use crate::model::record::{Drawing, trace};
pub use html::{COMMON, html};
pub(crate) use programs::{Line, LineKind, Programs};
pub use render::page;
#[doc(hidden)]
pub use render::page_of_run;
pub(crate) use run::{legend, of_system, trace as trace_of};
pub use summary::{Believed, Explanation, Summary};

#[expect(deprecated, reason = "released items keep their paths")]
pub use crate::frontend::compat::functions::{draw_page as draw, of_run};
