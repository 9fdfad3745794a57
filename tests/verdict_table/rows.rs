//! For each verdict, a drill that has it on each back end that can give it.

use firedrill::drill::{Conclusion, FailureKind};

use super::backends::Backend::{self, Cluster, Programs, System, Turmoil};

/// The commands that give a row its verdict.
pub(super) enum Scope {
    /// `run`, `explain`, `report` and the library.
    Drill,
    /// `run --twice`.
    Twice,
    /// `fuzz` and `merge`.
    Campaign,
    /// `run`, in the formats that need no finished run.
    Unfinished,
}

pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) conclusion: Conclusion,
    /// The value of `verdict` in JSON.
    pub(super) key: &'static str,
    /// Whether the verdict comes with a warning, or with a check that did not run.
    pub(super) has_caveat: bool,
    pub(super) scopes: &'static [Scope],
    pub(super) drills: &'static [(Backend, &'static str)],
}

const fn everywhere(text: &'static str) -> [(Backend, &'static str); 4] {
    [(Cluster, text), (System, text), (Programs, text), (Turmoil, text)]
}

const SILENT_PARTITIONS: &str = "fuzz.faults = ['partition']";
const NO_TRIGGER: &str = "step = [{ when.exits = 'a', restart = 'b' }]\n[finding]\nseeds = 2";

pub(super) const ROWS: &[Row] = &[
    Row {
        name: "pass",
        conclusion: Conclusion::Pass,
        key: "pass",
        has_caveat: false,
        scopes: &[Scope::Drill, Scope::Twice, Scope::Campaign],
        drills: &everywhere("fuzz.faults = ['kill']"),
    },
    Row {
        name: "warning",
        conclusion: Conclusion::Pass,
        key: "pass",
        has_caveat: true,
        scopes: &[Scope::Drill],
        drills: &everywhere(
            "step = [{ at = '2s', restart = 'a' }]\nexpect = [{ by = '3s', event.boots = 'a' }]",
        ),
    },
    Row {
        name: "supervised",
        conclusion: Conclusion::Pass,
        key: "pass",
        has_caveat: true,
        scopes: &[Scope::Drill, Scope::Campaign],
        drills: &[(
            Programs,
            "config.program = \"sh -c 'test -e ran && exec sleep 1000; touch ran; sync; sleep 1'\"\nconfig.restart = 'always'\nfuzz.faults = ['kill']",
        )],
    },
    Row {
        name: "waived",
        conclusion: Conclusion::Pass,
        key: "pass",
        has_caveat: false,
        scopes: &[Scope::Campaign],
        drills: &[
            (
                Cluster,
                "nodes.count = 2\nconfig.cluster.seed_peers = []\nfuzz.faults = ['partition']\noracles.off = { checked = 'on purpose', views_agree = 'no seeds' }",
            ),
            (System, "fuzz.faults = ['partition']\noracles.off.checked = 'on purpose'"),
            (Programs, "fuzz.faults = ['partition']\noracles.off.checked = 'on purpose'"),
            (Turmoil, "fuzz.faults = ['partition']\noracles.off.checked = 'on purpose'"),
        ],
    },
    Row { name: "waived-check", conclusion: Conclusion::Pass, key: "pass", has_caveat: false, scopes: &[Scope::Drill, Scope::Campaign],
drills: &[(Programs, "check = [{ name = 'runs', after_recovery = 'no-such-command' }]\nservice.a.program = 'sleep 1000'
oracles.off.checked = 'on purpose'")], },
Row { name: "known",
        conclusion: Conclusion::Known(FailureKind::Safety),
        key: "safety",
        has_caveat: false,
        scopes: &[Scope::Drill],
        drills: &[
            (System, "fails = 'no_panic'\nconfig.defect = 'panics'"),
            (Programs, "fails = 'stays_up'\nconfig.program = 'false'"),
            (Turmoil, "fails = 'no_panic'\nconfig.defect = 'panics'"),
        ],
    },
    Row {
        name: "known-liveness",
        conclusion: Conclusion::Known(FailureKind::Liveness),
        key: "liveness",
        has_caveat: false,
        scopes: &[Scope::Drill],
        drills: &[
            (Cluster, "fails = 'views_agree'\nconfig_for.a.cluster.secret = 'another secret of this node'"),
            (System, "fails = 'catches_up'\nconfig.defect = 'lags'"),
        ],
    },
    Row {
        name: "safety",
        conclusion: Conclusion::Fail(FailureKind::Safety),
        key: "safety",
        has_caveat: false,
        scopes: &[Scope::Drill, Scope::Campaign],
        drills: &[
            (System, "config.defect = 'panics'"),
            (Programs, "config.program = 'false'"),
            (Turmoil, "config.defect = 'panics'"),
        ],
    },
    Row {
        name: "wrong-result",
        conclusion: Conclusion::Fail(FailureKind::Safety),
        key: "safety",
        has_caveat: false,
        scopes: &[Scope::Drill],
        drills: &[(
            Cluster,
            "engine = 'turmoil'\ntick = '10ms'\nstep = [{ at = '1s', call = { op = 'status', on = 'a', shows = 'no such text' } }]",
        )],
    },
    Row {
        name: "liveness",
        conclusion: Conclusion::Fail(FailureKind::Liveness),
        key: "liveness",
        has_caveat: false,
        scopes: &[Scope::Drill, Scope::Campaign],
        drills: &[
            (Cluster, "fuzz.faults = ['pause']\nconfig_for.a.cluster.secret = 'another secret of this node'"),
            (System, "fuzz.faults = ['pause']\nconfig.defect = 'lags'"),
            (Programs, "fuzz.faults = ['pause']\nconfig.ready.run = 'false'\nliveness.settle_within = '2s'"),
            (Turmoil, "fuzz.faults = ['partition']\nconfig.defect = 'lags'\nliveness.settle_within = '2s'"),
        ],
    },
    Row {
        name: "expectation",
        conclusion: Conclusion::Fail(FailureKind::Expectation),
        key: "expectation",
        has_caveat: false,
        scopes: &[Scope::Drill, Scope::Campaign],
        drills: &everywhere(
            "fuzz.faults = ['kill']\nstep = [{ at = '2s', restart = 'a' }]
            expect = [{ never.event.boots = 'any', from = '1ms', in_fuzz = 'every' }]",
        ),
    },
    Row {
        name: "fixed", conclusion: Conclusion::Fail(FailureKind::Expectation), key: "expectation", has_caveat: true,
        scopes: &[Scope::Drill],
        drills: &[
            (Cluster, "fails = 'views_agree'"),
            (System, "fails = 'no_panic'"),
            (Programs, "fails = 'stays_up'"),
            (Turmoil, "fails = 'no_panic'"),
        ],
    },
    Row {
        name: "incomplete",
        conclusion: Conclusion::Incomplete,
        key: "incomplete",
        has_caveat: true,
        scopes: &[Scope::Drill],
        drills: &[
            (
                Cluster,
                "engine = 'event'\nstep = [{ at = '1s', call = { op = 'status', on = 'a', shows = 'UP' } }]",
            ),
            (System, "nodes.count = 1\nconfig.serves = 'registers'\nstep = [{ at = '2s', kill = 'a' }]"),
            (
                Programs,
                "check = [{ name = 'runs', after_recovery = 'no-such-command' }]\nservice.a.program = 'sleep 1000'",
            ),
            (
                Turmoil,
                "config.defect = 'lags'\nliveness.settle_within = '2s'\nstep = [{ at = '1s', kill = 'a' }]",
            ),
        ],
    },
    Row {
        name: "no-effect",
        conclusion: Conclusion::Incomplete,
        key: "incomplete",
        has_caveat: true,
        scopes: &[Scope::Campaign],
        drills: &[
            (
                Cluster,
                "config.cluster.seed_peers = []\nfuzz.faults = ['partition']\noracles.off.views_agree = 'no seeds'",
            ),
            (System, SILENT_PARTITIONS),
            (Programs, SILENT_PARTITIONS),
            (Turmoil, SILENT_PARTITIONS),
        ],
    },
    Row {
        name: "stale",
        conclusion: Conclusion::Stale,
        key: "stale",
        has_caveat: false,
        scopes: &[Scope::Drill],
        drills: &[
            (Cluster, "step = [{ when.down = 'a', restart = 'b' }]\n[finding]\nseeds = 2"),
            (System, NO_TRIGGER),
            (Programs, NO_TRIGGER),
            (Turmoil, NO_TRIGGER),
        ],
    },
    Row {
        name: "no-verdict",
        conclusion: Conclusion::NoVerdict,
        key: "invalid",
        has_caveat: false,
        scopes: &[Scope::Drill, Scope::Campaign],
        // Only programs can need something that is not simulated.
        drills: &[(Programs, "config.program = 'unshare --user true'")],
    },
    Row {
        name: "not-deterministic",
        conclusion: Conclusion::NotDeterministic,
        key: "not_deterministic",
        has_caveat: false,
        scopes: &[Scope::Twice],
        // The cluster and programs have no source of randomness but the seed.
        drills: &[(System, "config.defect = 'differs'"), (Turmoil, "config.defect = 'differs'")],
    },
    Row {
        name: "interrupted",
        conclusion: Conclusion::Interrupted,
        key: "interrupted",
        has_caveat: false,
        scopes: &[Scope::Unfinished],
        // Only the binary handles Ctrl-C.
        drills: &[
            (Cluster, "time_limit = '20d'\nnodes.count = 9"),
            (Programs, "time_limit = '20d'\nconfig.program = \"sh -c 'while sleep 1; do :; done'\""),
        ],
    },
];
