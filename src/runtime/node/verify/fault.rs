//! What a verification can find wrong, in the words that health, metrics and the log share.

/// A fault of the store that the node cannot repair.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    LedgerMissing,
    LedgerReplaced,
    LedgerBehind,
    LedgerMoved,
    LedgerCopied,
    LossNotAccepted,
    NotActivated,
    PeersDiffer,
    CreditedElsewhere,
    IssuerGone,
    CreditsAhead,
    CurrencyExhausted,
    CreditAccountFull,
    RowsUnwritable,
    PositionUnwritable,
}

impl Fault {
    pub(crate) const ALL: [Self; 15] = [
        Self::LedgerMissing,
        Self::LedgerReplaced,
        Self::LedgerBehind,
        Self::LedgerMoved,
        Self::LedgerCopied,
        Self::LossNotAccepted,
        Self::NotActivated,
        Self::PeersDiffer,
        Self::CreditedElsewhere,
        Self::IssuerGone,
        Self::CreditsAhead,
        Self::CurrencyExhausted,
        Self::CreditAccountFull,
        Self::RowsUnwritable,
        Self::PositionUnwritable,
    ];

    /// Causes that earlier releases reported. Their series stay at 0, so that queries and alerts keep working.
    pub(crate) const RETIRED_CAUSES: [&str; 1] = ["seeds_silent"];

    /// Its label in health and metrics.
    pub(crate) const fn cause(self) -> &'static str {
        match self {
            Self::LedgerMissing => "ledger_missing",
            Self::LedgerReplaced => "ledger_replaced",
            Self::LedgerBehind => "ledger_behind",
            Self::LedgerMoved => "ledger_moved",
            Self::LedgerCopied => "ledger_copied",
            Self::LossNotAccepted => "loss_not_accepted",
            Self::NotActivated => "not_activated",
            Self::PeersDiffer => "peers_differ",
            Self::CreditedElsewhere => "credited_elsewhere",
            Self::IssuerGone => "issuer_gone",
            Self::CreditsAhead => "credits_ahead",
            Self::CurrencyExhausted => "currency_exhausted",
            Self::CreditAccountFull => "credit_account_full",
            Self::RowsUnwritable => "rows_unwritable",
            Self::PositionUnwritable => "position_unwritable",
        }
    }

    /// What is wrong, and what to do. It names no host and no account, because health answers without a token.
    pub(crate) const fn message(self) -> &'static str {
        match self {
            Self::LedgerMissing => {
                "this is not the ledger that had the money, or its accounts were deleted: stop the node, and put the ledger back or \
                 correct [store] url"
            }
            Self::LedgerReplaced => {
                "the database no longer holds the ledger that this node opened: wait for a restore to end, or let [store] url \
                 lead to the right database again. To go on with this one, stop every node, run `firedrilld --accept-loss` for each, then \
                 start them"
            }
            Self::LedgerBehind => {
                "the database lacks transactions that the cluster has committed, so it is an outdated copy or another ledger: \
                 let [store] url lead to the original again. To give those transactions up, stop every node, run `firedrilld \
                 --accept-loss`, then start them all with this url"
            }
            Self::LedgerMoved => {
                "this SQLite file is an old copy of a ledger that a peer has in a PostgreSQL: name that PostgreSQL in [store] url, \
                 and restart the node"
            }
            Self::LedgerCopied => {
                "a peer has a copy of this SQLite file, so money could be spent on both: find out which file is the real ledger, and \
                 stop the other node. Each file may have payments that the other lacks, which callers then have to repeat"
            }
            Self::LossNotAccepted => {
                "the database lacks transactions that this node or a peer has seen: let [store] url lead to the \
                 original again. Only if no node uses another database any more, give those transactions up: run `firedrilld \
                 --accept-loss` once, with this node's configuration"
            }
            Self::PositionUnwritable => {
                "the position of the ledger cannot be recorded, so a later start may serve an outdated copy: the log names the \
                 file and the error"
            }
            Self::PeersDiffer => {
                "nodes of this cluster use different databases. During a move or a failover, this ends when the last node has \
                 followed. Otherwise find out which is the real ledger, and restart the other nodes with its [store] url. Each \
                 database may have payments that the other lacks, which callers then have to repeat"
            }
            Self::NotActivated => {
                "the database is a copy of the ledger or a promoted standby, and other nodes may still use the original: if this is a \
                 mistake, correct [store] url. During a move, this ends when most nodes in the table ledger_members have followed. \
                 Otherwise make sure that no node uses the original, and run `firedrilld --accept-loss` \
                 once to activate this database"
            }
            Self::CreditedElsewhere => {
                "another ledger of this cluster receives the issued currency, which must not be credited twice: correct [store] url, \
                 or remove [netting.credit] from the nodes of the wrong ledger. Only if that other ledger is lost for good, stop this \
                 node, and run `firedrilld --accept-loss`, after which this ledger receives the whole supply"
            }
            Self::IssuerGone => {
                "credits have stopped, because the holder in /lease was renamed or removed, and a node does not take over alone: \
                 restart with the holder's id in cluster.node_id, issuance.issuer and netting.nodes. With failover, you can \
                 instead connect a second node that may issue"
            }
            Self::CreditsAhead => {
                "credits have stopped, because the ledger was credited with more than the issuance rows add up to: bring back a \
                 node that has the missing rows. If they are lost, restart without [netting.credit] until the supply in /audit \
                 exceeds the credited amount in the log"
            }
            Self::CurrencyExhausted => {
                "credits have stopped, because the supply has outgrown the currency: restart each node with a new \
                 netting.credit.currency and fewer netting.credit.places. The new currency gets what is not credited yet"
            }
            Self::CreditAccountFull => {
                "credits have stopped, because the account cannot hold more: transfer money out of it, or restart with another \
                 netting.credit.account"
            }
            Self::RowsUnwritable => {
                "the issuance rows cannot be written: the log has the database's error. If the database was restored or \
                 replaced, restart this node"
            }
        }
    }
}
