//! Which simulated databases are activated, the votes of nodes for the others, and the operator who steps in for them.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use firedrill_core::id::NodeId;
use firedrill_runtime::node::backend::{Activation, Ballot, Instance, Served, Site};
use firedrill_world::HostIx;

use super::fabric::State;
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
    /// The vote ends when its node drops this, as a lock ends with its connection.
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

    fn activate(&mut self, database: Database) {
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

impl State {
    pub(super) fn members(&mut self, database: Database) -> &mut BTreeSet<NodeId> {
        if database.is_current() {
            return &mut self.databases.members;
        }
        &mut self.databases.wrong(database).expect("a URL leads only to a database that exists").members
    }

    pub(super) fn activation(&mut self, database: Database) -> Activation {
        let site = self.databases.activations.recorded_site(database);
        Activation { site, members: self.members(database).clone() }
    }

    /// Completes a move as the manual says: once no node reaches another database, the operator runs `--accept-loss` if nodes may be
    /// unable to activate the new one. While a state folder refuses losses, the operator does not run that command.
    pub(super) fn activate_for(&mut self, host: HostIx, served: Option<&Served>) {
        let place = &self.hosts[host.0];
        let database = place.database;
        let has_operator = place.state_folder.as_ref().is_none_or(|folder| folder.accepts_losses);
        if !has_operator || !database.is_current() || !self.databases.activations.is_copy(database) {
            return;
        }

        let server = self.server.as_ref().expect("only a cluster with netting uses the store");
        let is_other_in_use = self.hosts.iter().enumerate().any(|(peer, place)| {
            place.up
                && place.database != database
                && place.database.is_current()
                && !server.is_away(HostIx(peer))
        });

        let original = self.databases.activations.recorded_site(database);
        let has_evidence = served.is_some_and(|served| served.activation.site == original);
        let are_all_here = self.hosts.iter().all(|place| place.up && place.database == database);
        let can_vote = has_evidence && are_all_here;
        if !is_other_in_use && !can_vote {
            self.databases.activations.activate(database);
        }
    }
}
