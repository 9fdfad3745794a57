//! The write by which a node finds out whether it can commit. It changes no value, and is not counted in the ledger's position.

use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;

use super::tables::Job;
use super::{Ledger, LedgerError};
use crate::store::columns::Done;
use crate::store::postgres::Priority;
use crate::store::sql::Sql;
use crate::store::table::Db;

const ON_POSTGRES: [&str; 3] = [
    // It gives way to a restore or a migration before the server would look for a deadlock.
    "SET LOCAL lock_timeout = '500ms'",
    // The locks that payments take on their tables. They do not conflict with each other.
    "LOCK TABLE sessions, movements, accounts, postings, lines, positions, ledger_writes IN ROW EXCLUSIVE MODE",
    // PostgreSQL writes a new version of the row, so the commit waits for the disk and for synchronous standbys.
    "UPDATE ledger_clock SET redating = redating",
];

impl Ledger {
    pub(in crate::store) async fn heartbeat(&self) -> Result<(), LedgerError> {
        self.carry_out(&Heartbeat).await
    }
}

struct Heartbeat;

impl Job for Heartbeat {
    type Output = ();

    fn priority(&self) -> Priority {
        Priority::HealthCheck
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<()> {
        // On SQLite, the transaction has already changed the file's stamp.
        if S::IS_SHARED {
            for statement in ON_POSTGRES {
                db.execute(statement, Vec::new()).await?;
            }
        }
        Ok(())
    }

    fn in_memory(&self, _memory: &mut LedgerState) {}
}
