//! Fuzzing: drills drawn from seeds, and campaigns of many of them.
//!
//! [`run_campaign`] plays a range of seeds, and [`draw_drill`] gives the drill of one seed again. This campaign tests the `Store` of
//! [the front page](crate#example), and [shrinks](crate::shrink) its first failure:
//!
//! ```
//! # use firedrill::{Answer, Boot, Clients, Effects, Input, Machine, Now, System, Words};
//! # #[derive(Clone)]
//! # enum Request { Write(u64, u64), Read(u64) }
//! # struct Node(std::collections::BTreeMap<u64, u64>);
//! # impl Machine for Node {
//! #     type Request = Request; type Response = Answer; type Message = (); type Record = (); type Event = ();
//! #     fn handle(&mut self, _: Now, input: Input<Self>, effects: &mut Effects<Self>) {
//! #         let Input::Request { id, request } = input else { return };
//! #         effects.respond(id, match request {
//! #             Request::Read(key) => Answer::Value(self.0.get(&key).copied()),
//! #             Request::Write(key, value) => { self.0.insert(key, value); Answer::Written }
//! #         });
//! #     }
//! # }
//! # #[derive(Clone)]
//! # struct Store;
//! # impl System for Store {
//! #     type Node = Node; type Config = ();
//! #     fn boot(&self, _: Boot<'_, Self>) -> Node { Node(Default::default()) }
//! #     fn clients() -> Option<Clients<Node>> { Some(Clients::of_registers(Request::Write, Request::Read, Answer::clone)) }
//! # }
//! use firedrill::drill::Options;
//! use firedrill::fuzz::{Limits, draw_drill, run_campaign};
//! use firedrill::seeds::Seeds;
//! use firedrill::shrink::{ShrinkLimits, shrink_drill};
//!
//! let limits = Limits { fail_fast: true, ..Limits::default() };
//! let played = run_campaign(&Store, Seeds { from: 0, to: 100 }, None, limits);
//! let found = played.found.first().expect("the store loses data");
//!
//! let drill = draw_drill(found.seed, Words::<Store>::of_system().dialect(), None);
//! let shrunk = shrink_drill(&Store, &drill, &found.failure, Options::default(), ShrinkLimits::default())?;
//!
//! assert!(shrunk.expect("the seed fails again").scenario.steps.len() <= drill.steps.len());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod activity;
mod ageing;
mod aimed;
mod aims;
mod confine;
mod controls;
mod crash_points;
mod draw;
mod drill;
mod gaps;
mod points;
mod possible;
mod programs;
mod recovery;
mod rota;
mod schedule;
mod settings;
mod situations;
mod spare;
mod stack;
mod strikes;
mod survey;
mod test_faults;
mod test_points;
mod test_rota;
mod test_strikes;
mod timed;
mod timing;

pub(crate) use self::aims::Aims;
pub(crate) use self::confine::confine;
pub(crate) use self::controls::{Control, Extent, Harm};
pub(crate) use self::crash_points::CrashPoints;
pub use self::draw::faults;
pub(crate) use self::draw::{GOES_DOWN, may_end_below_quorum};
pub use self::drill::draw_drill;
pub(crate) use self::drill::drawn;
pub(crate) use self::possible::possible_faults;
pub(crate) use self::programs::SeedOrder;
pub(crate) use self::recovery::Recovery;
pub(crate) use self::rota::{Pair, Rota};
pub(crate) use self::settings::clients;
pub(crate) use self::situations::{POWER_LOSS, describe_situation};
pub(crate) use self::spare::spare;
pub(crate) use self::stack::fit_to_stack;
pub(crate) use self::survey::{Age, Survey, shape};
pub(crate) use self::test_points::TestWork;
pub(crate) use self::test_rota::{TestPairs, TestRota};
pub(crate) use self::timed::Timed;
#[expect(deprecated, reason = "released items keep their paths")]
pub use crate::frontend::compat::functions::{campaign, campaign_with, draw};
pub use crate::frontend::library::campaign::{
    Found, Limits, Pace, Played, Progress, aimed_campaign, run_campaign, run_campaign_with,
};
