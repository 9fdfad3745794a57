-- `pg_restore --clean` of an older dump leaves what that dump does not know, so all of this may exist already.

-- Where the ledger may take payments. `database` is the object id of the database, and the transaction that created the tables.
-- A dump or a promoted replica has other values than its row, until it is activated.
CREATE TABLE IF NOT EXISTS ledger_activation (
    one       BIGINT PRIMARY KEY CHECK (one = 1),
    database  TEXT NOT NULL,
    system_id BIGINT,
    timeline  TEXT
);
INSERT INTO ledger_activation
SELECT 1, CAST(pg_database.oid AS TEXT) || ':' || CAST(_sqlx_migrations.xmin AS TEXT), system_id, timeline
FROM pg_database, _sqlx_migrations, current_timeline() WHERE datname = current_database() AND version = 1
ON CONFLICT (one) DO NOTHING;

-- The nodes of which a majority can activate a copy. Only an operator deletes a row.
CREATE TABLE IF NOT EXISTS ledger_members (
    node TEXT COLLATE "C" NOT NULL PRIMARY KEY
);

-- What nodes had seen when they refused this ledger, as JSON. `acceptance` is the id in ledger_acceptances that gave those
-- transactions up, or 0 while none has.
CREATE TABLE IF NOT EXISTS ledger_losses (
    acceptance BIGINT NOT NULL,
    node       TEXT COLLATE "C" NOT NULL,
    report     TEXT COLLATE "C" NOT NULL
);
