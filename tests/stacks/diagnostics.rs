//! The messages for mistakes in a stack, a breakpoint or `[fuzz]`.

use super::{IDLE, Stack};

const MISTAKES: &[&str] = &[
    "service.web = { program = 'sleep 1', depends_on = ['dbb'] }",
    "service.web = { program = 'sleep 1', depends_on = ['web'] }",
    "service.web = { program = 'sleep 1', replica = 2 }",
    "service.web = { program = 'sleep 1 && true' }",
    "service.web = { program = 'sleep {nod}' }",
    "service.web = { program = 'sleep 1', faults = ['netwerk'], survives = [] }",
    "service.web = { ready = 'GET /' }",
    "service.any.program = 'sleep 1'",
    "nodes.count = 2",
    "config.faults = []",
    "config_for.db.faults = ['klock']",
    "driver = { program = 'cat', workload = 'sets' }",
    "role.leader = { request = 'pg_isready' }",
    "role.leader = { run = 'true', request = 'GET /' }",
    "check = [{ name = 'x', after_recovery = 'true', every = '1s', on = 'web' }]",
    "command = [{ run = 'true' }]",
    "oracles.off = { setup = 'slow', chek = 'typo' }",
    "liveness.settle = '1s'",
    "step = [{ when = { call = 'fsync' }, kill = 'db' }]",
    "step = [{ when = { call = 'sync', port = 1 }, kill = 'db' }]",
    "step = [{ when = { call = 'sync', on = [] }, kill = 'db' }]",
    "step = [{ when = { log = 'x', nth = 0, on = 'web' }, kill = 'db' }]",
    "step = [{ when = { call = 'any', from = '4s' }, after = '2s', kill = 'db' }]",
    "expect = [{ never = { event = { call = 'sync' } } }]",
    "fuzz = 3",
    "fuzz = { seed = 3, aim = 'no' }",
    "fuzz = { faults = ['partiton'], targets = ['web'] }",
    "fuzz = { faults = [] }",
    "fuzz = { intensity = 0, known = ['stay_up: x'], finds = 'chek' }",
];

#[test]
fn mistakes_are_reported_at_their_place() {
    let mut messages = String::new();
    for mistake in MISTAKES {
        let (code, _, err) =
            Stack::new(&format!("service.db.{IDLE}\n{mistake}\n")).call("validate stack.toml");
        assert_eq!(code, 2, "{mistake}");
        messages.push_str(&err);
    }

    insta::assert_snapshot!(messages);
}
