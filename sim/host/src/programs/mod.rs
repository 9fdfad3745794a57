//! Ordinary programs as a system that scenario files can drill.

mod linux;

use std::any::Any;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};

use firedrill::orchestrator::{ASSERTS, RAN};
use firedrill::scenario::stack::Stack;
use firedrill::scenario::stack::{ASSERTION, CHECK, COMMAND, FIRST_START, SETUP};
use firedrill::system::Linux;
use firedrill::{About, Answer, Apart, Belief, Boot, Clients, Invariants, Note, Role, Sort, System, Words};

use crate::fs::{Disk, folder};
use crate::kernel::{End, Launch};
use crate::net::packet::Hosts;
use crate::platform::alone::{Alone, apart};
use crate::stack::config::{Config, Place, Restart};
use crate::stack::dependencies::{all_are_ready, all_have_ended};
use crate::stack::environment::environment;
use crate::stack::host::{Ask, Host, Seen, SharedDisk};
use crate::stack::orchestrator::{DRIVER, NO_CRASH, STAYS_UP};
use crate::stack::proof::HOST_VAR;
use crate::stack::visit::Told;
use crate::workloads::Workload;

/// Runs a program on every node: `[config]` says which.
#[derive(Debug, Clone, Copy, Default)]
pub struct Programs;

impl System for Programs {
    type Node = Host;
    type Config = Config;

    fn boot(&self, boot: Boot<'_, Self>) -> Host {
        let ip = |address: &SocketAddr| match address.ip() {
            IpAddr::V4(ip) => ip,
            IpAddr::V6(_) => Ipv4Addr::UNSPECIFIED,
        };
        let names = boot.names.iter().cloned().zip(boot.hosts.iter().map(ip)).collect();
        let (mut hosts, config) = (Hosts::new(names, boot.host), boot.config.clone());
        hosts.balance(config.member.iter().flat_map(|member| member.services.clone()));
        hosts.aliases = config.member.iter().flat_map(|member| member.aliases.clone()).collect();
        hosts.container_names =
            config.member.iter().flat_map(|member| member.container_names.clone()).collect();
        hosts.may_move = config.member.as_ref().is_some_and(|member| member.has_failover);
        if let Some(file) = config.workload.as_ref().and_then(Workload::file) {
            crate::fs::note_opened(&folder().join(file));
        }
        let place = Place::of(&hosts, &config);
        let of_image = config.container().into_iter().flat_map(|container| container.args.clone());
        let disk = boot.recovered.last().cloned().unwrap_or_else(|| new_disk(&config, &place, &hosts));
        let launch = Launch {
            program: Arc::clone(&config.program.program),
            args: of_image.chain(config.program.args.iter().map(|arg| place.fill(arg))).collect(),
            environment: environment(&config, &place),
            folder: folder(),
            disk,
            hosts: hosts.clone(),
        };
        Host::start(launch, config, boot.hosts.to_vec(), boot.seed.rng(), boot.now)
    }

    fn words(words: &mut Words<Self>) {
        crate::stack::faults::VERBS.iter().for_each(|verb| words.fault(verb));
        words.line("log", "A program printed a line that contains this text. Begin with `kernel:` to match a note of the kernel.", |seen| {
            if let Seen::Line(line) = seen { Some(About::Line(line.clone())) } else { None }
        });
        words.line(
            "ends",
            "A program ended. The text matches how it ended, such as `exits with code 1`.",
            |seen| match seen {
                Seen::End(end, _) => Some(About::Line(end.to_string())),
                Seen::Line(_) | Seen::Forgets(_) | Seen::Unsupported(_) => None,
            },
        );
        let forgets = "A power loss undid the creation, rename or removal of files because their directory \
                       was not synced. The text matches the lost change, such as `renamed new.conf to \
                       node.conf`.";
        words.line("forgets", forgets, |seen| match seen {
            Seen::Forgets(names) => Some(About::Line(names.clone())),
            Seen::Line(_) | Seen::End(..) | Seen::Unsupported(_) => None,
        });
        [ASSERTS, RAN].into_iter().for_each(|row| words.reported(row));
        [SETUP, FIRST_START, CHECK, ASSERTION, COMMAND, DRIVER, STAYS_UP, NO_CRASH]
            .into_iter()
            .for_each(|row| words.invariant(row));
        words.fact("ready", "Whether the program's `ready` probe succeeds.", Sort::Truth, |host| {
            Belief::Truth(host.was_last_ready())
        });
        words.fact("state", "The program's responses to the requests in `state`.", Sort::Text, |host| {
            Belief::Text(host.state())
        });
    }

    fn invariants(invariants: &mut Invariants<Self>) {
        invariants.supported("supported", "the simulated machine can do what programs need", |cluster| {
            for (host, seen) in cluster.events() {
                if let Seen::Unsupported(what) = seen {
                    return Err(format!("{} {what}", cluster.blame(*host)));
                }
            }
            Ok(())
        });
        invariants.settled("ends", "every program that `ends` has done so", all_have_ended);
        invariants.only_for(|config| config.ends);
        invariants.settled("ready", "every program can serve again", all_are_ready);
        // Nobody knows whether a program can serve without the others.
        invariants.only_for(|config| config.ready.is_some()).needs_every_node();
    }

    fn config_keys() -> &'static [(&'static str, &'static str)] {
        crate::stack::keys::KEYS
    }

    fn role(config: &Config) -> Role {
        let mut role = Role::default();
        // The hosts of a test share one binary, whose name changes with every build.
        let of_test =
            config.env.get(HOST_VAR).map(|host| host.trim_end_matches(|char: char| !char.is_alphabetic()));
        (role.kind, role.ends) = (of_test.unwrap_or(&config.program.name).to_owned(), config.ends);
        if let Some(member) = config.member.as_ref().filter(|_| !config.is_shorthand()) {
            role.kind.clone_from(&member.service);
        }
        role.is_supervised = config.restart != Restart::No;
        role.has_stop_grace = config.stop_grace().is_some();
        let has_driver = config.member.as_ref().is_some_and(|member| member.has_driver);
        role.lacks = match (&config.write, &config.read) {
            (Some(_), _) if has_driver => {
                Some("has `write`, but clients speak through the driver; leave out one".to_owned())
            }
            (Some(_), None) => Some("has `write` and no `read`; add it".to_owned()),
            (None, Some(_)) => Some("has `read` and no `write`; add it".to_owned()),
            (Some(write), Some(read)) => {
                let needs = [("write", write, "{key}"), ("write", write, "{value}"), ("read", read, "{key}")];
                let lacks = needs
                    .into_iter()
                    .find(|(_, request, word)| !request.text.replace(":base64}", "}").contains(word));
                lacks.map(|(name, _, word)| format!("has no {word} in `{name}`; add it"))
            }
            (None, None) => None,
        };
        role
    }

    fn note(seen: &Seen) -> Option<Note> {
        match seen {
            Seen::End(End::Exit(0), _) => Some(Note::Finished),
            Seen::Forgets(_) => Some(Note::BY_POSIX),
            Seen::Line(_) | Seen::End(..) | Seen::Unsupported(_) => None,
        }
    }

    fn took_request(host: &Host) -> bool {
        host.took_request()
    }

    fn clients() -> Option<Clients<Host>> {
        Some(Clients::of_registers(Ask::Write, Ask::Read, |told| match told {
            Told::Done => Answer::Written,
            Told::Value(value) => Answer::Value(*value),
            Told::Refused => Answer::Refused,
            Told::Unknown | Told::Says(_) => Answer::Unknown,
        }))
    }

    fn unserved(host: &Host) -> Option<String> {
        host.unserved()
    }

    fn last_read(host: &Host) -> Option<String> {
        host.last_read.clone()
    }

    /// Programs may depend on their addresses, which are the same in every run only if no other run has some.
    fn alone() -> Box<dyn Any> {
        crate::fs::forget_opened();
        crate::fs::Volumes::reset();
        Box::new(Alone::wait())
    }

    fn files_read() -> BTreeMap<String, String> {
        crate::fs::hash_opened(&folder())
    }

    fn linux() -> Option<&'static dyn Linux<Host, Config>> {
        Some(&linux::SimulatedKernel)
    }

    fn apart() -> Option<Apart> {
        Some(apart)
    }

    /// Whether a cluster serves without some of its nodes is not for us to know.
    fn quorum(nodes: usize) -> usize {
        nodes
    }

    fn serves_clients(config: &Config) -> bool {
        config.write.is_some() && config.read.is_some()
    }
}

/// A disk with the files that the configuration gives.
fn new_disk(config: &Config, place: &Place<'_>, hosts: &Hosts) -> SharedDisk {
    let mut disk = Disk::default();
    disk.fs.trusts_authority = config.trusts_authority();
    match config.container() {
        Some(container) => {
            crate::fs::note_image(&container.source, &container.root.image.digest);
            crate::fs::note_image(&Stack::image_key(hosts.own_name()), &container.root.image.digest);

            disk.fs.sharing_host = (!container.root.shared.is_empty()).then_some(hosts.own_index());
            disk.fs.attach_volumes();
            disk.fs.format_container(&container.root, container.credentials.user.real);

            // Otherwise the set-up does this, in the order of the dependencies.
            if config.starts_at_boot() {
                disk.fs.populate_volumes();
            }
        }
        None => disk.fs.format(config.user(), &folder()),
    }
    for (name, text) in &config.files {
        disk.fs.install_file(name.as_ref(), &place.fill(text));
    }
    disk.fs.detach_volumes();
    Arc::new(Mutex::new(disk))
}

/// The command's back end for programs. `Sim` uses the same generic code, so creating it here compiles that code only once.
#[inline(never)]
pub fn backend() -> Box<dyn firedrill::backend::Backend> {
    Box::new(firedrill::systems::programs(Programs))
}
