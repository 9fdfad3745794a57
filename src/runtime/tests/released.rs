//! The paths of 0.1.5 still compile, although some of their items are now defined in `firedrill-io`.

#![expect(unused_imports, reason = "the imports are the test")]

use firedrill_runtime::{
    Bound, Clock, Cluster, ClusterHandle, CommandError, Counter, Departure, Driver, Ledger, LinesError,
    Listener, MemberEvent, MemberEvents, MemoryLedger, MemoryStore, Net, Node, NodeHandle, Observer,
    StartError, Store, StoreError, StoreFuture, SystemClock, TokioNet, UnusedKey, Uptime,
};
