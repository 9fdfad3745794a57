//! The built-in clients of `[visit]` and `[jobs]`.
//!
//! Each is one `async` function that talks to the world through an [`Io`](io::Io), and knows nothing of the simulator. `stack::agent` runs
//! that function on the client's host, and turns its requests into packets.
//!
//! Invariant: a request is addressed by the name of a service, so it can reach only a simulated host.

pub(crate) mod answer;
pub(crate) mod effects;
pub(crate) mod exchange;
pub(crate) mod http;
pub(crate) mod io;
mod jobs;
pub(crate) mod outside;
#[cfg(test)]
mod tests;
mod visit;

use std::collections::BTreeMap;

use firedrill::file::Problems;
use firedrill::scenario::stack::{BuiltIn, Load, Stack};

use self::effects::Effects;
use self::io::Io;
use self::jobs::Jobs;
use self::visit::RecordedVisit;

/// A built-in client whose files and requests have been read.
#[derive(Debug, Clone)]
pub(crate) enum Workload {
    Visit(Box<RecordedVisit>),
    Jobs(Box<Jobs>),
}

impl Workload {
    pub(crate) fn read(
        client: &BuiltIn,
        headers: &BTreeMap<String, String>,
        stack: &Stack,
        problems: &mut Problems,
    ) -> Option<Self> {
        match &client.load {
            Load::Visit(keys) => {
                Some(Self::Visit(Box::new(RecordedVisit::read(client, keys, stack, problems)?)))
            }
            Load::Jobs(keys) => Some(Self::Jobs(Box::new(Jobs::read(
                client,
                keys,
                headers,
                Effects::read(stack, problems),
                problems,
            )?))),
        }
    }

    /// The file that it has read, if any.
    pub(crate) fn file(&self) -> Option<&str> {
        match self {
            Self::Visit(visit) => visit.file(),
            Self::Jobs(_) => None,
        }
    }

    pub(crate) async fn run(self, io: Io) {
        let result = match self {
            Self::Visit(visit) => visit.run(&io).await,
            Self::Jobs(jobs) => jobs.run(&io).await,
        };

        if let Err(why) = result {
            io.notify(io::Notice::SetupFailed(why));
        }
    }
}

/// The credentials in the HAR file of a stack.
pub(crate) fn credentials_of(stack: &Stack) -> Vec<String> {
    let of_client = |client: &BuiltIn| match &client.load {
        Load::Visit(keys) => visit::credentials_of(keys),
        Load::Jobs(_) => Vec::new(),
    };
    stack.built_in.iter().flat_map(of_client).collect()
}
