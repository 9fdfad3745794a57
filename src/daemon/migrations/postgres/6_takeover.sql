-- `pg_restore --clean` of an older dump leaves what that dump does not know, so all of this may exist already.

-- The nodes that own scopes, as a JSON array. There is a row only while take-over is active.
CREATE TABLE IF NOT EXISTS takeover_list (
    one     BIGINT PRIMARY KEY CHECK (one = 1),
    version BIGINT NOT NULL CHECK (version > 0),
    nodes   TEXT   NOT NULL
);

-- The latest heartbeat of each node that has take-over enabled, by the database's clock.
CREATE TABLE IF NOT EXISTS takeover_nodes (
    node     TEXT COLLATE "C" NOT NULL PRIMARY KEY,
    at_ms    BIGINT NOT NULL,
    boot     BIGINT NOT NULL,
    has_left BIGINT NOT NULL,
    rejoins  BIGINT NOT NULL CHECK (rejoins >= 0)
);
