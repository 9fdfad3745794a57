-- `pg_restore --clean` of an older dump leaves what that dump does not know, so all of this may exist already.

-- The ledger's time: the database's clock when it was last looked at, what the ledger took for the time then, and whether rows
-- from a clock that was ahead still have to be dated back.
CREATE TABLE IF NOT EXISTS ledger_clock (
    one      BIGINT PRIMARY KEY CHECK (one = 1),
    wall_ms  BIGINT NOT NULL,
    at_ms    BIGINT NOT NULL,
    redating BIGINT NOT NULL,
    seal     BIGINT NOT NULL
);

-- Spans of that time which no node's uptime confirms. Nothing ages in them.
CREATE TABLE IF NOT EXISTS ledger_gaps (
    from_ms  BIGINT NOT NULL PRIMARY KEY,
    until_ms BIGINT NOT NULL,
    seal     BIGINT NOT NULL
);

-- Settings that give amounts their meaning, by their key in the configuration.
CREATE TABLE IF NOT EXISTS ledger_settings (
    name  TEXT COLLATE "C" NOT NULL PRIMARY KEY,
    value TEXT   NOT NULL,
    seal  BIGINT NOT NULL
);

-- Which copy of the ledger gave out the last number of a settled session. A restored one is another.
CREATE TABLE IF NOT EXISTS ledger_copy (
    one      BIGINT PRIMARY KEY CHECK (one = 1),
    identity TEXT   NOT NULL,
    seal     BIGINT NOT NULL
);

-- Numbers of settled sessions that were left out after a restore, since what was lost may have had them.
CREATE TABLE IF NOT EXISTS ledger_forks (
    after_number BIGINT NOT NULL PRIMARY KEY,
    until_number BIGINT NOT NULL,
    seal         BIGINT NOT NULL
);

-- A node that knows only version 1 of these tables posts without a time, a checksum or the lines of a statement.
CREATE INDEX postings_untimed ON postings (id) WHERE at_ms = 0;

-- Such a node writes nothing from here on. One that knows version 3 gives every row that it writes a new checksum, and goes on.
CREATE OR REPLACE FUNCTION refuse_older_node() RETURNS TRIGGER LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'a later version of firedrilld has upgraded this database, and refuses a row of % without a checksum: upgrade this node', TG_TABLE_NAME;
END
$$;

CREATE TRIGGER older_node_inserts BEFORE INSERT ON sessions FOR EACH ROW WHEN (NEW.seal = 0)
    EXECUTE FUNCTION refuse_older_node();
CREATE TRIGGER older_node_inserts BEFORE INSERT ON movements FOR EACH ROW WHEN (NEW.seal = 0)
    EXECUTE FUNCTION refuse_older_node();
CREATE TRIGGER older_node_inserts BEFORE INSERT ON postings FOR EACH ROW WHEN (NEW.seal = 0)
    EXECUTE FUNCTION refuse_older_node();
-- It changes a balance by an INSERT of the difference, with ON CONFLICT.
CREATE TRIGGER older_node_inserts BEFORE INSERT ON accounts FOR EACH ROW
    WHEN (NEW.seal = 0 AND (NEW.minor <> 0 OR NEW.reserved <> 0))
    EXECUTE FUNCTION refuse_older_node();

-- An operator may still correct a row by hand: nodes connect under this name.
CREATE TRIGGER older_node_updates BEFORE UPDATE ON sessions FOR EACH ROW
    WHEN (NEW.seal = OLD.seal AND current_setting('application_name') = 'firedrill'
          AND (NEW.phase, NEW.chunk_width, NEW.stamp_ms, NEW.taken) IS DISTINCT FROM (OLD.phase, OLD.chunk_width, OLD.stamp_ms, OLD.taken))
    EXECUTE FUNCTION refuse_older_node();
CREATE TRIGGER older_node_updates BEFORE UPDATE ON movements FOR EACH ROW
    WHEN (NEW.seal = OLD.seal AND current_setting('application_name') = 'firedrill' AND NEW.outcome IS DISTINCT FROM OLD.outcome)
    EXECUTE FUNCTION refuse_older_node();
