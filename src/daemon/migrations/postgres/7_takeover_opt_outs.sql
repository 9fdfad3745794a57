-- Nodes that had take-over, and have since started without it. It does not begin again while there is a row.
CREATE TABLE IF NOT EXISTS takeover_opt_outs (
    node TEXT COLLATE "C" NOT NULL PRIMARY KEY
);
