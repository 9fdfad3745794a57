-- `pg_restore --clean` of an older dump leaves what that dump does not know, so all of this may exist already.

-- The tables in which the ledger is activated, by the object ids of the database and of two tables. It replaces the comparison of
-- `ledger_activation.database`, which also changes when a tool such as pg_repack rewrites the tables in place. A copy gets no row here.
CREATE TABLE IF NOT EXISTS ledger_site (
    one    BIGINT PRIMARY KEY CHECK (one = 1),
    tables TEXT NOT NULL
);
INSERT INTO ledger_site
SELECT 1, concat_ws(':', pg_database.oid, to_regclass('_sqlx_migrations')::OID, to_regclass('ledger_activation')::OID)
FROM pg_database, _sqlx_migrations, ledger_activation
WHERE datname = current_database() AND version = 1
  AND database = CAST(pg_database.oid AS TEXT) || ':' || CAST(_sqlx_migrations.xmin AS TEXT)
ON CONFLICT (one) DO NOTHING;

-- An activation writes this row, and crash recovery removes it. So a base backup or a snapshot of a running server lacks it.
CREATE UNLOGGED TABLE IF NOT EXISTS ledger_unlogged (
    one BIGINT PRIMARY KEY CHECK (one = 1)
);
INSERT INTO ledger_unlogged VALUES (1) ON CONFLICT DO NOTHING;

-- A hash of the URL with which each node last served the ledger. It tells a crash of the server from a snapshot at another address.
CREATE TABLE IF NOT EXISTS ledger_addresses (
    node    TEXT COLLATE "C" NOT NULL PRIMARY KEY,
    address BIGINT NOT NULL
);
