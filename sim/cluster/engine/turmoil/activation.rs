//! Which simulated databases are activated, and the votes of nodes to activate a copy.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use firedrill_core::id::NodeId;
use firedrill_runtime::node::backend::{Ballot, Instance, Site};

use crate::engine::Database;

const fn site(database: Database) -> Site {
    Site(database as u64)
}

/// The records of activation of all databases.
#[derive(Default)]
pub(super) struct Activations {
    /// The database that was activated last, among those that lack no transaction.
    latest: Database,
    /// The site that each database records, once that database exists. The original and the empty one always have their own.
    copy: Option<Site>,
    standby: Option<Site>,
    backup: Option<Site>,
    votes: Vec<Vote>,
}

struct Vote {
    instance: Instance,
    node: NodeId,
    /// The vote ends when its node drops the session, as an advisory lock ends with its connection.
    session: Weak<()>,
}

impl Activations {
    fn record(&mut self, database: Database) -> Option<&mut Option<Site>> {
        match database {
            Database::Original | Database::Empty => None,
            Database::Copy => Some(&mut self.copy),
            Database::Standby => Some(&mut self.standby),
            Database::Backup => Some(&mut self.backup),
        }
    }

    /// The site that a database records. A copy comes into being when it is first used.
    pub(super) fn recorded_site(&mut self, database: Database) -> Site {
        let latest = site(self.latest);
        self.record(database).map_or(site(database), |record| *record.get_or_insert(latest))
    }

    pub(super) fn is_copy(&mut self, database: Database) -> bool {
        self.recorded_site(database) != site(database)
    }

    /// A new backup replaces the previous one.
    pub(super) fn back_up(&mut self) {
        self.backup = Some(site(self.latest));
    }

    pub(super) fn activate(&mut self, database: Database) {
        if let Some(record) = self.record(database) {
            *record = Some(site(database));
        }
        if database.is_current() {
            self.latest = database;
        }
    }

    /// Casts a vote, which lasts for as long as `session`. Returns whether that has activated the database.
    pub(super) fn vote(&mut self, database: Database, ballot: &Ballot, session: &Arc<()>) -> bool {
        self.votes.retain(|vote| vote.session.strong_count() > 0 && vote.node != ballot.node);
        let session = Arc::downgrade(session);
        self.votes.push(Vote { instance: ballot.instance, node: ballot.node.clone(), session });

        let here = self.votes.iter().filter(|vote| vote.instance == ballot.instance);
        let voting: BTreeSet<NodeId> = here.map(|vote| vote.node.clone()).collect();
        let is_carried = ballot.is_carried_by(&voting);
        if is_carried {
            self.activate(database);
        }
        is_carried
    }
}
