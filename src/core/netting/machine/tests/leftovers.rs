//! Sessions that an earlier boot or another node has left, with the default sweep.

use alloc::format;

use super::*;

impl Rig {
    /// A session with one movement, as another boot of `writer` leaves it.
    fn leave_session(&mut self, writer: &str, number: u64) -> SessionId {
        let scope = scope(&format!("old-{number}"));
        let session = SessionId::of(&scope, 1, number);
        let movements = vec![pay(&format!("k{number}"), "wallet:a", "wallet:b", 1)];

        self.store
            .handle(self.wall(), &Request::Open { session: session.clone(), scope, node: node(writer) });
        self.store.handle(self.wall(), &Request::Accept { session: session.clone(), movements });
        session
    }

    fn restart(&mut self) {
        self.netting = netting("a", &config(&["a"], None), 8, self.now);
        self.asks.clear();
        self.tell(NettingInput::Wake);
    }

    fn fail_requests(&mut self) {
        for (id, _) in core::mem::take(&mut self.asks) {
            self.tell(NettingInput::Answered(id, Err(Unavailable)));
        }
    }

    fn phase(&self, session: &SessionId) -> Phase {
        self.store.sessions[session].phase
    }

    fn last_orphans(&self) -> Option<Vec<SessionId>> {
        self.events.iter().rev().find_map(|event| {
            let NettingEvent::Swept(report) = event else { return None };
            Some(report.orphans.iter().map(|orphan| orphan.session.clone()).collect())
        })
    }
}

#[test]
fn a_node_settles_all_its_earlier_sessions_and_no_others_when_it_starts() {
    let mut rig = Rig::new(None);
    let own: Vec<SessionId> = (0..50).map(|number| rig.leave_session("a", number)).collect();
    let foreign = rig.leave_session("b", 50);

    rig.restart();
    rig.answer_all();

    assert!(own.iter().all(|session| rig.phase(session) == Phase::Settled));
    assert_eq!(rig.phase(&foreign), Phase::Open);

    rig.call(Call::Recover(foreign));
    rig.answer_all();
    check_books(&rig.store);
}

#[test]
fn it_retries_until_the_store_answers_and_keeps_the_sessions_of_this_boot_open() {
    let mut rig = Rig::new(None);
    let old = rig.leave_session("a", 0);
    rig.restart();
    rig.fail_requests();

    let call = rig.call(Call::OpenSession(scope("s")));
    rig.answer_all();
    rig.pass(RETRY_PAUSE);
    rig.answer_one();
    rig.fail_requests();
    assert_eq!(rig.phase(&old), Phase::Open);

    rig.pass(RETRY_PAUSE);
    rig.answer_all();
    let Ok(Reply::Opened(new)) = rig.reply(call) else { panic!("{:?}", rig.reply(call)) };
    assert_eq!((rig.phase(&old), rig.phase(new)), (Phase::Settled, Phase::Open));
}

#[test]
fn many_leftovers_do_not_delay_a_settlement_of_this_boot() {
    let mut rig = Rig::new(None);
    for number in 0..50 {
        rig.leave_session("a", number);
    }
    rig.restart();
    rig.record("new", 1);
    (0..4).for_each(|_| assert!(rig.answer_one()));

    let call = rig.call(Call::Settle(scope("s")));
    while !rig.replies.contains_key(&call) {
        assert!(rig.answer_one());
    }
    assert!(matches!(rig.reply(call), Ok(Reply::Settled(..))));
    assert!(rig.store.settled.len() < 10);
}

#[test]
fn a_session_that_reaches_the_store_after_the_restart_is_settled_later() {
    let mut rig = Rig::new(None);
    let late = rig.leave_session("a", 0);
    rig.pass(SECOND * 5);
    rig.answer_all();
    assert_eq!(rig.phase(&late), Phase::Settled);
}

#[test]
fn the_default_sweep_reports_only_sessions_that_are_too_old_for_a_live_writer() {
    let mut rig = Rig::new(None);
    let foreign = rig.leave_session("b", 0);
    rig.pass(EPOCH * 2);
    rig.answer_all();
    assert_eq!(rig.last_orphans(), Some(vec![]));

    rig.pass(SECOND * 5);
    rig.answer_all();
    assert_eq!(rig.last_orphans(), Some(vec![foreign.clone()]));
    assert_eq!(rig.phase(&foreign), Phase::Open);
}
