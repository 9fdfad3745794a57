-- A currency that took over the credits from an exhausted one, and how much of the supply was credited before it, in its own
-- minor units.
CREATE TABLE ledger_currencies (
    currency TEXT    NOT NULL PRIMARY KEY,
    replaces TEXT    NOT NULL,
    carried  INTEGER NOT NULL,
    seal     INTEGER NOT NULL
) STRICT;
