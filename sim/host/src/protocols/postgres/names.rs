//! The prepared statements or the portals of a connection, by name.
//!
//! Many are dropped without a Close message: portals by the end of their transaction, statements by `DEALLOCATE`. A healthy
//! connection would reach any limit on their number, so the names that have not been used for longest are forgotten instead.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::super::exchange::{Protocol, Request};

/// The most names in each of the two generations. The statement caches of common drivers hold 100 to 1,000.
const GENERATION_NAMES_MAX: usize = 1024;
/// PostgreSQL ignores the rest of a name: `NAMEDATALEN - 1`.
const NAME_BYTES_MAX: usize = 63;

#[derive(Debug, Default)]
pub(super) struct Names {
    recent: BTreeMap<Vec<u8>, Arc<Request>>,
    /// What `recent` held when it was last full, without the names that have been used since.
    older: BTreeMap<Vec<u8>, Arc<Request>>,
}

impl Names {
    pub(super) fn insert(&mut self, name: &[u8], statement: Arc<Request>) {
        if self.recent.len() == GENERATION_NAMES_MAX {
            self.older = std::mem::take(&mut self.recent);
        }
        self.older.remove(significant(name));
        self.recent.insert(significant(name).to_vec(), statement);
    }

    /// The statement of this name. If it is forgotten, or SQL created it with `PREPARE` or `DECLARE`, its kind is `EXECUTE *`.
    pub(super) fn get(&mut self, name: &[u8]) -> Arc<Request> {
        if let Some(statement) = self.recent.get(significant(name)) {
            return Arc::clone(statement);
        }

        let Some(statement) = self.older.remove(significant(name)) else {
            return Arc::new(Request::new(Protocol::Postgres, "EXECUTE *", false));
        };
        self.insert(name, Arc::clone(&statement));
        statement
    }

    pub(super) fn remove(&mut self, name: &[u8]) {
        self.recent.remove(significant(name));
        self.older.remove(significant(name));
    }
}

fn significant(name: &[u8]) -> &[u8] {
    &name[..name.len().min(NAME_BYTES_MAX)]
}
