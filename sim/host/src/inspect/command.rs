//! Runs a command or a shell on a node, with the standard streams of firedrill. All nodes run on meanwhile.

use std::io::{self, IsTerminal as _, Read as _, Write as _};

use firedrill::inspect::Held;
use firedrill::say::time;
use firedrill_world::{Duration, Fault, Flow, Handled, HostIx, HostState, Observer};

use super::{Unjudged, power_on};
use crate::kernel::End;
use crate::stack::host::{Awaits, Host};

/// How much simulated time a command may take after its last input.
const TIMEOUT: Duration = Duration::from_secs(60);
/// A program that waits for its input and for a socket gets this long to hear from the socket.
const QUIET: Duration = Duration::from_secs(1);
/// What a pipe takes at once.
const INPUT_BYTES: usize = 4096;

struct EachInput;

impl Observer<Host> for EachInput {
    fn handled(&mut self, _: &Handled<'_, Host>) -> Flow {
        Flow::Stop
    }
}

/// Returns how it has ended, unless with success.
pub(super) fn run(
    held: &mut Held<'_, Host>,
    host: HostIx,
    args: Vec<String>,
) -> Result<Option<String>, String> {
    let node = held.scenario.name_of(host);
    let note = match held.sim.state(host) {
        HostState::Up => None,
        HostState::Paused => Some("is paused, and goes on for the command"),
        HostState::Down => Some("is down, and boots for the command, without its program"),
    };
    let unwritten = |error: io::Error| format!("what the command prints cannot be written: {error}");
    note.map_or(Ok(()), |note| writeln!(held.err, "note: {node} {note}")).map_err(unwritten)?;
    held.sim.apply(&Fault::Resume(host), &mut Unjudged);
    power_on(held.sim, host);
    // The shell finds the program by `PATH`. There is no terminal, so there is no job control.
    let script = match (args.is_empty(), io::stdin().is_terminal()) {
        (false, _) => "exec \"$@\"".to_owned(),
        (true, false) => "exec sh".to_owned(),
        (true, true) => format!("export PS1='{node}$ '; exec sh -i +m"),
    };
    // An image may have no shell, and its kernel searches `PATH` by itself.
    let is_direct = !args.is_empty()
        && held.sim.machine_mut(host).is_some_and(|machine| machine.kernel().container.is_some());
    let shell = ["/bin/sh", "-c", &script, "sh"].map(str::to_owned).into_iter().filter(|_| !is_direct);
    let line = shell.chain(args).collect();
    held.sim.change_machine(host, |machine| machine.invite(line));
    let (mut fed, mut heard) = (held.sim.now(), held.sim.now());
    loop {
        held.sim.run_until(held.sim.now().after(QUIET), &mut EachInput);
        let now = held.sim.now();
        let Some(machine) = held.sim.machine(host) else {
            return Ok(Some(format!("is ended, as {node} goes down")));
        };
        let Some(guest) = machine.guest() else { continue };
        let (end, awaits) = (guest.end.clone(), machine.guest_awaits());
        if guest.has_output() {
            let mut output = Default::default();
            held.sim.change_machine(host, |machine| output = machine.take_guest_output());
            let [out, err]: [Vec<u8>; 2] = output;
            // Our own streams would strip what is not text.
            let written = io::stdout().write_all(&out).and_then(|()| io::stdout().flush());
            match written.and_then(|()| io::stderr().write_all(&err)) {
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(None),
                written => written.map_err(unwritten)?,
            }
            heard = now;
        } else if let Some(end) = end {
            return Ok((end != End::Exit(0)).then(|| end.to_string()));
        } else if awaits == Some(Awaits::OnlyInput) || awaits.is_some() && now.since(heard) >= QUIET {
            let mut input = [0; INPUT_BYTES];
            let count = io::stdin().read(&mut input).unwrap_or(0);
            held.sim.change_machine(host, |machine| machine.feed_guest(&input[..count]));
            (fed, heard) = (now, now);
        } else if now.since(fed) >= TIMEOUT {
            return Ok(Some(format!("does not end within {} of simulated time", time(TIMEOUT))));
        }
        if held.stop.is_due() {
            return Ok(Some("is interrupted".to_owned()));
        }
    }
}
