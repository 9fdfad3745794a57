//! Invariants, goals, roles, generators and histories.

use std::cell::Cell;
use std::future::pending;
use std::rc::Rc;
use std::time::Duration;

use firedrill_turmoil::{Context, Drill, Op, Reply, Workload, drill_with};

use crate::{fails, sleep};

/// A host without clients, whose counter goes from 0 to 99 in as many milliseconds.
fn counter(watch: fn(&mut Context, Rc<Cell<u64>>)) -> Drill {
    drill_with(move |sim, context| {
        let count = Rc::new(Cell::new(0));
        watch(context, Rc::clone(&count));
        sim.host("server", move || {
            let count = Rc::clone(&count);
            async move {
                for number in 0..100 {
                    count.set(number);
                    sleep(1).await?;
                }
                pending().await
            }
        });
    })
    .time_limit(Duration::from_millis(50))
    .simulation_duration(Duration::from_millis(150))
}

#[test]
fn an_invariant_sees_every_step() {
    let test = counter(|context, count| {
        context.always("lucky", move || if count.get() == 77 { Err("it is 77".into()) } else { Ok(()) });
    });
    fails(&["Assertion \"lucky\" failed: it is 77", "0.077 s"], || test.run());
}

#[test]
fn a_campaign_has_to_reach_its_goals() {
    counter(|context, count| context.sometimes("99", move || count.get() == 99)).fuzz(0..3);

    let test = counter(|context, count| context.sometimes("overflows", move || count.get() == 100));
    fails(&["never reached: overflows"], || test.fuzz(0..3));
}

#[test]
fn a_step_strikes_whoever_has_the_role() {
    let test = |role, leader: &'static str| {
        drill_with(move |sim, context| {
            sim.host("a", pending);
            sim.host("b", pending);
            sim.client("client", sleep(20));
            context.role(role, move |host| host == leader);
        })
        .scenario("step = [{ at = '5ms', kill = 'leader' }]")
    };

    assert!(test("leader", "b").run().story.iter().any(|entry| entry.text == "kill b"));
    fails(&["INCOMPLETE", "no host was `leader`"], || test("leader", "nobody").run());
    fails(&["a role cannot be called `a`"], || test("a", "b").run());
}

#[test]
fn the_generator_of_the_setup_follows_the_seed() {
    let end = |seed| {
        let test = drill_with(|sim, context| sim.client("client", sleep(context.rng().between(1, 200))));
        test.scenario(&format!("seed = {seed}")).run().end
    };
    assert_eq!(end(1), end(1));
    assert_ne!(end(1), end(2));
}

#[test]
fn a_recorded_history_is_judged() {
    let play = |operations: Vec<(Op, Reply)>| {
        let test = drill_with(move |sim, context| {
            let history = context.history(Workload::Register);
            let operations = operations.clone();
            sim.client("client", async move {
                operations.into_iter().for_each(|(op, reply)| history.invoke(op).complete(reply));
                Ok(())
            });
        });
        test.run()
    };
    let write = |value| (Op::Write { key: 0, value }, Reply::Done);
    let unknown = |value| (Op::Write { key: 0, value }, Reply::Unknown);
    let read = |value| (Op::Read { key: 0 }, Reply::Value(Some(value)));

    assert_eq!(play(vec![write(1), unknown(2), read(1), read(2)]).history.len(), 4);
    play(vec![write(1), read(1), write(2), write(1), read(1)]);
    fails(&["Lost or inconsistent data"], || play(vec![write(1), write(2), read(1)]));
    fails(&["Lost or inconsistent data"], || play(vec![write(1), write(1), write(2), read(1)]));
    fails(&["INCOMPLETE", "no operation was acknowledged"], || play(vec![unknown(1)]));
    fails(&["INCOMPLETE", "not of the workload"], || play(vec![(Op::Dequeue, Reply::Done)]));
}

#[test]
fn a_drill_in_which_clients_give_up_leaves_the_history_to_other_drills() {
    let test = drill_with(|sim, context| {
        let history = context.history(Workload::Register);
        sim.host("server", || async {
            turmoil::net::TcpListener::bind("0.0.0.0:1").await?.accept().await?;
            pending().await
        });
        sim.client("client", async move {
            let read = history.invoke(Op::Read { key: 0 });
            let connect = turmoil::net::TcpStream::connect("server:1");
            if let Ok(Ok(_)) = tokio::time::timeout(Duration::from_millis(150), connect).await {
                read.complete(Reply::Value(None));
            }
            Ok(())
        });
    });
    test.fuzz(0..20);
}

#[test]
fn a_hook_may_crash_hosts_but_not_add_any() {
    let test = |hook: fn(&mut turmoil::Sim<'static>)| {
        drill_with(move |sim, context| {
            sim.host("server", pending);
            sim.client("client", sleep(20));
            context.after_step(hook);
        })
    };

    let restarts = test(|sim| match sim.elapsed().as_millis() {
        5 => sim.crash("server"),
        9 => sim.bounce("server"),
        _ => {}
    });
    let story = restarts.run().story;
    let changes = story.iter().filter(|entry| entry.node.as_deref() == Some("server"));
    assert_eq!(changes.map(|entry| entry.at_us).collect::<Vec<_>>(), [0, 5_000, 9_000]);
    assert!(story.iter().any(|entry| entry.at_us == 5_000 && entry.text == "is down"));

    fails(&["INCOMPLETE", "added a host"], || test(|sim| sim.client("late", pending())).run());
}
