//! The part of a run after its time limit: recovery, the final reads, and the checks.

use std::ops::ControlFlow;
use std::time::Duration;

use firedrill_world::Instant;

use super::conductor::Conductor;
use super::levers::{Levers as _, Run};
use super::options::Phases;
use super::simulated::{Outage, Simulated};
use crate::model::record::EventKind;
use crate::model::scenario::Trigger;
use crate::running::orchestrator::Phase;
use crate::running::system::{System, When};

/// How long a recovered cluster has to stay so.
const STAYS_FOR: Duration = Duration::from_secs(1);

/// How often a cluster that recovers is looked at.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The pause between attempts once a recovery has taken its usual time.
const SLOW_RECOVERY_PAUSE: Duration = Duration::from_secs(15);

/// Once a recovery has taken its usual time, clients work and rest in turns. They rest no longer than in the situation "outage while idle".
const CLIENTS_WORK: Duration = Duration::from_secs(3);
const CLIENTS_REST: Duration = Duration::from_secs(30);

/// How often a request is repeated for clients that have ended.
const REPEAT_EVERY: Duration = Duration::from_secs(1);

/// How long clients try to read from a cluster that owes them no answer.
const WITHOUT_QUORUM: Duration = Duration::from_secs(10);

/// The recovery. Breaks when an invariant does.
pub(super) fn after_the_drill<'s, S: System>(
    conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>,
    phases: &mut Phases,
) -> Run {
    conductor.end_drill();
    conductor.levers.admit_clients(&mut conductor.agenda);
    let cluster = &mut conductor.levers;
    let now = cluster.now();
    cluster.end_drill();
    phases.drill_end = Some(now);
    phases.within = phases.within.saturating_add(cluster.allow_for_backlog());
    cluster.tell(None, EventKind::Phase, || {
        "the drill is over: faults end, and the system has to recover".to_owned()
    });
    wait_for_commands(conductor)?;
    resume(conductor, phases.within)?;
    recover(conductor, phases)?;
    conductor.pass_deadlines()?;
    read_back(conductor, phases.within)?;
    conductor.levers.hand_over_faults(now);
    conductor.levers.enter(Phase::Checks);
    wait_for_commands(conductor)?;
    conductor.levers.end_run();
    Run::Continue(())
}

fn wait_for_commands<'s, S: System>(conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>) -> Run {
    while !conductor.levers.advance() {
        conductor.run_to(conductor.levers.now().after(LOOK_EVERY))?;
    }
    Run::Continue(())
}

/// Clients go on until each service has answered them again, or the time for recovery is over.
fn resume<'s, S: System>(conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>, within: Duration) -> Run {
    if conductor.levers.resumes().is_none() {
        return Run::Continue(());
    }

    let began = conductor.levers.now();
    let mut repeats_at = began;
    let mut outages = conductor.levers.outages(None);
    while !outages.is_empty() || conductor.levers.awaits_requests() {
        let cluster = &mut conductor.levers;
        let now = cluster.now();
        if now.since(began) >= within {
            outages = resume_slowly(conductor, began)?;
            break;
        }

        cluster.note_outages(&outages);
        if now >= repeats_at {
            cluster.repeat_requests();
            repeats_at = now.after(REPEAT_EVERY);
        }
        conductor.run_to(now.after(LOOK_EVERY))?;
        outages = conductor.levers.outages(None);
    }

    conductor.levers.give_up_on(outages);
    conductor.levers.release_clients();
    Run::Continue(())
}

/// Uses the further time that a stack with a dependency has. Returns the outages that outlast it.
fn resume_slowly<'s, S: System>(
    conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>,
    began: Instant,
) -> ControlFlow<(), Vec<Outage>> {
    let deadline = began.after(conductor.levers.slow_recovery_limit());
    let mut outages = conductor.levers.outages(None);
    if outages.is_empty() || conductor.levers.now() >= deadline {
        return ControlFlow::Continue(outages);
    }

    conductor.levers.back_off(SLOW_RECOVERY_PAUSE);
    while !outages.is_empty() && conductor.levers.now() < deadline {
        conductor.levers.note_outages(&outages);
        conductor.levers.suspend_clients(true);
        conductor.run_to(conductor.levers.now().after(CLIENTS_REST))?;

        conductor.levers.suspend_clients(false);
        conductor.levers.repeat_requests();
        conductor.run_to(conductor.levers.now().after(CLIENTS_WORK))?;

        // A caller that has stopped asking says nothing of the service any more.
        let recently = conductor.levers.now().since(began).saturating_sub(CLIENTS_REST * 10);
        outages = conductor.levers.outages(Some(began.after(recently)));
    }

    let cluster = &mut conductor.levers;
    cluster.back_off(Duration::ZERO);
    if outages.is_empty() && cluster.outages(Some(began)).is_empty() {
        cluster.warn_of_slow_recovery(cluster.now().since(began));
    }
    ControlFlow::Continue(outages)
}

/// What was acknowledged has to be there: clients read it once more.
fn read_back<'s, S: System>(
    conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>,
    within: Duration,
) -> Run {
    let within = if conductor.levers.has_quorum() { within } else { within.min(WITHOUT_QUORUM) };
    let until = conductor.levers.now().after(within);
    let mut differs = None;
    while conductor.levers.read_back() {
        conductor.levers.admit_clients(&mut conductor.agenda);
        // Many keys on many shards take long, so the time counts from the last key that was read.
        let (mut left, mut deadline) = (conductor.levers.keys_unread(), until);
        while !conductor.levers.is_read_back() && conductor.levers.now() < deadline {
            conductor.run_to(conductor.levers.now().after(LOOK_EVERY))?;
            if std::mem::replace(&mut left, conductor.levers.keys_unread()) > left {
                deadline = conductor.levers.now().after(within);
            }
        }
        if let Err(violation) = conductor.levers.check_read_back() {
            conductor.levers.break_off(*differs.unwrap_or(violation));
            return Run::Break(());
        }
        let Err(found) = conductor.levers.check_convergence() else { break };
        if conductor.levers.now() >= until {
            // The last round may have been cut short, and says less than the one before.
            conductor.levers.break_off(*differs.unwrap_or(found));
            return Run::Break(());
        }
        differs = Some(found);
    }
    conductor.levers.judge_history();
    Run::Continue(())
}

/// After the last fault: clients are answered again. Then they pause, and everything that has to hold again does, and goes on to.
fn recover<'s, S: System>(
    conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>,
    phases: &mut Phases,
) -> Run {
    let began = conductor.levers.now();
    let mut watched_until = None;
    let limit = conductor.levers.slow_recovery_limit();
    let mut is_slow = false;
    let mut since = None;

    loop {
        let cluster = &mut conductor.levers;
        let now = cluster.now();
        let until = watched_until.unwrap_or(began).after(phases.within);
        let clients = cluster.check_clients();
        if clients.is_ok() && cluster.has_traffic() {
            cluster.rest_clients();
        }
        match if cluster.has_traffic() { clients } else { cluster.check(When::Settled) } {
            Ok(()) => {
                let settled_at = *since.get_or_insert(now);
                if now.since(settled_at) >= STAYS_FOR
                    && watched_until.is_none()
                    && !cluster.on_probation().is_empty()
                {
                    watch_restarts(conductor, began, phases.within)?;

                    // A program that has left its loop at the last moment still has to get ready.
                    watched_until = Some(conductor.levers.now());
                    since = since.max(conductor.levers.last_start());
                } else if now.since(settled_at) >= STAYS_FOR {
                    phases.recovered = cluster.has_quorum().then(|| settled_at.since(cluster.last_fault));
                    phases.has_settled = true;
                    if !cluster.has_given_up_on_a_service() {
                        cluster.tell_recovery();
                    }
                    if is_slow {
                        cluster.back_off(Duration::ZERO);
                        cluster.warn_of_slow_recovery(settled_at.since(began));
                    }
                    return Run::Continue(());
                }
            }
            Err(violation) if now >= until && cluster.excuse(&violation) => since = None,
            Err(_) if now >= until && phases.within < limit => {
                cluster.back_off(SLOW_RECOVERY_PAUSE);
                phases.within = limit;
                is_slow = true;
                since = None;
            }
            Err(violation) if now >= until => {
                // A service that is not ready says more than the clients that it does not serve.
                let cause = cluster.is_stack().then(|| cluster.check(When::Settled).err()).flatten();
                cluster.break_off(*cause.unwrap_or(violation));
                return Run::Break(());
            }
            Err(_) => since = None,
        }
        conductor.run_to(conductor.levers.now().after(LOOK_EVERY))?;
    }
}

/// Goes on until each program that has failed lately has either stayed up, or is still failing after the time for recovery.
fn watch_restarts<'s, S: System>(
    conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>,
    began: Instant,
    within: Duration,
) -> Run {
    let deadline = began.after(within.max(conductor.levers.slow_recovery_limit()));
    let mut is_slow = false;
    loop {
        let cluster = &mut conductor.levers;
        let now = cluster.now();
        let suspects = cluster.on_probation();
        if suspects.is_empty() {
            break;
        }
        if let Some(violation) = suspects.iter().find_map(|host| cluster.crash_loop(*host, deadline)) {
            cluster.break_off(violation);
            return Run::Break(());
        }

        if !is_slow && (began.after(within)..deadline).contains(&now) {
            cluster.back_off(SLOW_RECOVERY_PAUSE);
            is_slow = true;
        }
        conductor.run_to(now.after(LOOK_EVERY))?;
    }

    if is_slow {
        conductor.levers.back_off(Duration::ZERO);
    }
    Run::Continue(())
}
