//! turmoil's barriers as points of a drill.
//!
//! They need a feature of turmoil that this package does not turn on. So only a macro names them, and the test compiles it.

use std::any::{Any, TypeId};
use std::fmt::{self, Debug};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use firedrill::drill::Token;
use firedrill_world::HostIx;

use crate::io::HostIo;

/// Names the types of the events that hosts pass to `turmoil::barriers::trigger`, for [`Drill::barriers`](crate::Drill::barriers).
///
/// Each type needs `Debug`. A barrier is named by its variant or its string.
///
/// ```
/// #[derive(Debug)]
/// enum Step {
///     Checked { balance: u64 },
/// }
///
/// firedrill_turmoil::drill(|sim| {
///     sim.client("client", async {
///         turmoil::barriers::trigger(Step::Checked { balance: 5 }).await;
///         assert!(turmoil::elapsed().as_secs() >= 2);
///         Ok(())
///     });
/// })
/// .barriers(firedrill_turmoil::barriers!(Step))
/// .scenario("step = [{ when = { barrier = 'Checked' }, delay_task = 'there', for = '2s' }]")
/// .run();
/// ```
#[macro_export]
macro_rules! barriers {
    ($($event:ty),+ $(,)?) => {
        $crate::Barriers::new(|| {
            ::std::vec![$({
                use $crate::turmoil::barriers::{Barrier, Reaction};

                let mut barrier = Barrier::<$event>::build(Reaction::Suspend, $crate::BarrierWatch::suspends);
                $crate::BarrierWatch::new::<$event>(move || $crate::BarrierWatch::take_ready(barrier.wait()))
            }),+]
        })
    };
}

/// The barriers of a test. [`barriers!`] creates this.
#[derive(Debug, Clone, Copy)]
pub struct Barriers(fn() -> Vec<BarrierWatch>);

/// A task that waits at a barrier until this is dropped.
type Suspended = Box<dyn Any>;

/// The barrier of one type of event, in one run.
#[doc(hidden)]
pub struct BarrierWatch {
    event_type: TypeId,
    take: Box<dyn FnMut() -> Option<Suspended>>,
}

/// The tasks of a run that are at barriers.
#[derive(Default)]
pub(crate) struct Suspensions {
    watches: Vec<BarrierWatch>,
    tasks: Vec<Task>,
}

struct Task {
    host: HostIx,
    /// The fault that holds it. Without one, it goes on in the next tick.
    token: Option<Token>,
    until_overtaken: bool,
    _suspended: Suspended,
}

impl Barriers {
    #[doc(hidden)]
    pub const fn new(install: fn() -> Vec<BarrierWatch>) -> Self {
        Self(install)
    }
}

impl Debug for BarrierWatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BarrierWatch").finish_non_exhaustive()
    }
}

impl BarrierWatch {
    pub fn new<E: Any>(take: impl FnMut() -> Option<Suspended> + 'static) -> Self {
        Self { event_type: TypeId::of::<E>(), take: Box::new(take) }
    }

    /// The condition of the barrier: whether a step waits for this event.
    pub fn suspends<E: Any + Debug>(event: &E) -> bool {
        HostIo::current()
            .is_some_and(|host| host.reach_barrier(TypeId::of::<E>(), || name(&format!("{event:?}"))))
    }

    pub fn take_ready<T: Any>(wait: impl Future<Output = Option<T>>) -> Option<Suspended> {
        match pin!(wait).poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(task) => Some(Box::new(task?)),
            Poll::Pending => None,
        }
    }
}

/// The text of a string, or the name of a variant or a type.
fn name(debug: &str) -> String {
    let name = match debug.strip_prefix('"') {
        Some(text) => text.trim_end_matches('"'),
        None => debug.split(['(', ' ']).find(|word| !word.is_empty()).unwrap_or_default(),
    };
    name.to_owned()
}

impl Suspensions {
    /// Call it after the setup, so that the test's own barriers come first.
    pub(crate) fn install(barriers: &[Barriers]) -> Self {
        Self { watches: barriers.iter().flat_map(|Barriers(install)| install()).collect(), tasks: Vec::new() }
    }

    pub(crate) const fn is_watching(&self) -> bool {
        !self.watches.is_empty()
    }

    /// Takes the tasks that were suspended in a tick, in that order.
    pub(crate) fn collect(&mut self, suspended: Vec<(HostIx, TypeId)>) {
        for (host, event_type) in suspended {
            let watch = self.watches.iter_mut().find(|watch| watch.event_type == event_type);
            let suspended = watch.and_then(|watch| (watch.take)());
            let task = |_suspended| Task { host, token: None, until_overtaken: false, _suspended };
            self.tasks.extend(suspended.map(task));
        }
    }

    /// Keeps the tasks of a host that have just been suspended. Returns whether there is one.
    pub(crate) fn delay(&mut self, host: HostIx, token: Token, until_overtaken: bool) -> bool {
        let mut has_task = false;
        for task in self.tasks.iter_mut().filter(|task| task.host == host && task.token.is_none()) {
            task.token = Some(token);
            task.until_overtaken = until_overtaken;
            has_task = true;
        }
        has_task
    }

    pub(crate) fn release(&mut self, token: Option<Token>) {
        self.tasks.retain(|task| task.token != token);
    }

    /// Another task of this host has passed a barrier. Returns whether a task has waited for that.
    pub(crate) fn release_overtaken(&mut self, host: HostIx) -> bool {
        self.tasks.extract_if(.., |task| task.host == host && task.until_overtaken).count() > 0
    }

    /// Forgets the tasks of a host that has crashed.
    pub(crate) fn forget(&mut self, host: HostIx) {
        self.tasks.retain(|task| task.host != host);
    }

    pub(crate) fn holds_a_task(&self) -> bool {
        self.tasks.iter().any(|task| task.token.is_some())
    }
}
