-- `pg_restore --clean` of an older dump leaves what that dump does not know, so all of this may exist already.

-- How many transactions each node has committed. Concurrent transactions of one node use different slots, so that none waits for
-- another's commit. The sum is the position of the ledger.
CREATE TABLE IF NOT EXISTS ledger_writes (
    node   TEXT COLLATE "C" NOT NULL,
    slot   BIGINT NOT NULL,
    writes BIGINT NOT NULL CHECK (writes > 0),
    PRIMARY KEY (node, slot)
);

-- The system identifier, which a server shares with its physical replicas, and the timeline, which changes with each promotion and
-- point-in-time recovery. Either is NULL on a server that does not reveal it.
CREATE OR REPLACE FUNCTION current_timeline(OUT system_id BIGINT, OUT timeline TEXT) LANGUAGE plpgsql AS $$
BEGIN
    BEGIN
        system_id := (pg_control_system()).system_identifier;
    EXCEPTION WHEN OTHERS THEN NULL;
    END;
    BEGIN
        timeline := left(pg_walfile_name(pg_current_wal_lsn()), 8);
    EXCEPTION WHEN OTHERS THEN NULL;
    END;
END
$$;

-- The timeline on which the last settled session got its number.
CREATE TABLE IF NOT EXISTS ledger_timeline (
    one       BIGINT PRIMARY KEY CHECK (one = 1),
    system_id BIGINT,
    timeline  TEXT
);
INSERT INTO ledger_timeline SELECT 1, system_id, timeline FROM current_timeline() ON CONFLICT (one) DO NOTHING;

-- The rows of ledger_forks that may have been written after another node had already reused lost numbers.
CREATE TABLE IF NOT EXISTS ledger_late_forks (
    after_number BIGINT NOT NULL PRIMARY KEY
);

-- A currency that took over the credits from an exhausted one, and how much of the supply was credited before it, in its own
-- minor units.
CREATE TABLE IF NOT EXISTS ledger_currencies (
    currency TEXT COLLATE "C" NOT NULL PRIMARY KEY,
    replaces TEXT   NOT NULL,
    carried  BIGINT NOT NULL,
    seal     BIGINT NOT NULL
);
