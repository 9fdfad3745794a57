-- The ledger's time: the database's clock when it was last looked at, what the ledger took for the time then, and whether rows
-- from a clock that was ahead still have to be dated back.
CREATE TABLE ledger_clock (
    one      INTEGER PRIMARY KEY CHECK (one = 1),
    wall_ms  INTEGER NOT NULL,
    at_ms    INTEGER NOT NULL,
    redating INTEGER NOT NULL,
    seal     INTEGER NOT NULL
) STRICT;

-- Spans of that time which no node's uptime confirms. Nothing ages in them.
CREATE TABLE ledger_gaps (
    from_ms  INTEGER NOT NULL PRIMARY KEY,
    until_ms INTEGER NOT NULL,
    seal     INTEGER NOT NULL
) STRICT;

-- Settings that give amounts their meaning, by their key in the configuration.
CREATE TABLE ledger_settings (
    name  TEXT    NOT NULL PRIMARY KEY,
    value TEXT    NOT NULL,
    seal  INTEGER NOT NULL
) STRICT;

-- Which copy of the ledger gave out the last number of a settled session. A restored one is another.
CREATE TABLE ledger_copy (
    one      INTEGER PRIMARY KEY CHECK (one = 1),
    identity TEXT    NOT NULL,
    seal     INTEGER NOT NULL
) STRICT;

-- Numbers of settled sessions that were left out after a restore, since what was lost may have had them.
CREATE TABLE ledger_forks (
    after_number INTEGER NOT NULL PRIMARY KEY,
    until_number INTEGER NOT NULL,
    seal         INTEGER NOT NULL
) STRICT;

-- Postings without a time. Only a shared database gets any, but every store is asked for them.
CREATE INDEX postings_untimed ON postings (id) WHERE at_ms = 0;
