//! Chooses the process whose core file is asked for, and writes that file.

use std::path::Path;

use firedrill::inspect::Held;
use firedrill_world::HostIx;

use crate::abi::Pid;
use crate::observe::core::Core;
use crate::observe::processes::{command_line, living};
use crate::observe::recording::record;
use crate::stack::host::Host;

/// Writes the core of the process that is `wanted`, or of the main one; or of one that has crashed, if there is none such.
pub(super) fn write(
    held: &mut Held<'_, Host>,
    host: HostIx,
    path: &Path,
    wanted: Option<&str>,
) -> Result<(), String> {
    let is_wanted = |pid: Pid, command: &str| {
        wanted.is_none_or(|wanted| {
            wanted.parse().map_or_else(|_| command.contains(wanted), |id: Pid| id == pid)
        })
    };
    let (mut all, mut core) = (Vec::new(), None);
    if let Some(kernel) = &mut held.sim.machine_mut(host).map(Host::kernel) {
        all = living(kernel).into_iter().map(|pid| (pid, command_line(kernel, pid))).collect();
        let found = all.iter().find(|(pid, command)| {
            is_wanted(*pid, command) && (wanted.is_some() || kernel.processes[pid].job.is_none())
        });
        core = found.and_then(|(pid, _)| {
            let first = *kernel.processes[pid].threads.first()?;
            Some(Core::of(kernel, *pid, (first, 0)))
        });
    }
    let crashed =
        || record(|recording| recording.core.take())?.filter(|core| is_wanted(core.pid, &core.command));
    let Some(core) = core.or_else(crashed) else {
        let node = held.scenario.name_of(host);
        let all: String = all.iter().map(|(pid, command)| format!("\n  {pid} {command}")).collect();
        return Err(match wanted {
            Some(wanted) if !all.is_empty() => {
                format!("{node} has no process `{wanted}` at that moment; name one of these:{all}")
            }
            Some(_) | None => format!("{node} has no process at that moment; name an earlier one with --at"),
        });
    };
    core.save(path).map_err(|error| format!("{} cannot be written: {error}", path.display()))?;
    // The file is there, whoever listens.
    let _ =
        writeln!(held.err, "process {} is `{}`; open its core with", core.pid, core.command.escape_debug());
    let _ = writeln!(held.out, "{}", core.gdb(path));
    Ok(())
}
