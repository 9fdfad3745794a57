-- How many transactions each node has committed, as in PostgreSQL. The sum is the position of the ledger.
CREATE TABLE ledger_writes (
    node   TEXT    NOT NULL,
    slot   INTEGER NOT NULL,
    writes INTEGER NOT NULL CHECK (writes > 0),
    PRIMARY KEY (node, slot)
) STRICT, WITHOUT ROWID;

-- One row that every transaction changes, so that a write-ahead log shows which state of the file it continues. The last three
-- columns are read from the raw pages of the log, and have to stay last.
CREATE TABLE file_stamp (
    one      INTEGER PRIMARY KEY CHECK (one = 1),
    -- Drawn by each process that opens the file.
    run      INTEGER NOT NULL,
    commits  INTEGER NOT NULL,
    tag      BLOB    NOT NULL,
    previous BLOB    NOT NULL,
    latest   BLOB    NOT NULL
) STRICT;

-- The node that last started on this file. Its issuance rows can be moved to PostgreSQL only under that id.
CREATE TABLE used_by (
    one  INTEGER PRIMARY KEY CHECK (one = 1),
    node TEXT NOT NULL
) STRICT;
