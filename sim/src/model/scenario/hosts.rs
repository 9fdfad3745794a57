//! `[nodes]`: the hosts of a scenario.

use firedrill_world::HostIx;

use super::model::Host;
use super::scope::HOSTS_MAX;
use super::words::Vocabulary;
use crate::model::file::{Fields, Key, Kind, Problems, Span, Value, id, key, texts, values, wrong};

/// `[nodes]`.
pub(super) const NODES: &[Key] = &[
    key("names", Kind::TEXTS, "The hosts that run from the start, by name."),
    key(
        "count",
        Kind::count(1, HOSTS_MAX as u64),
        "The number of hosts, instead of `names`. They are named a, b, c … or n00, n01 …",
    ),
    key("later", Kind::TEXTS, "Hosts that do not start until an `add_node` step starts them."),
    key("wall", Kind::WALLS, "The initial offset of each host's wall clock."),
];

/// Host `n` of `many`: a, b, c …, or n00, n01 … when the letters do not suffice.
pub(crate) fn made_up(n: usize, many: usize) -> String {
    match u8::try_from(n) {
        Ok(n) if many <= 26 => char::from(b'a' + n).to_string(),
        _ => format!("n{n:02}"),
    }
}

/// Reads the hosts, and those of them that only a step starts, with the places of their names.
pub(super) fn hosts(
    top: &Fields<'_>,
    words: &Vocabulary,
    problems: &mut Problems,
) -> (Vec<Host>, Vec<(HostIx, Span)>) {
    let mut later = Vec::new();
    let Some((entry, table)) = top.table("nodes", problems) else { return (Vec::new(), later) };
    let fields = Fields::open(table, NODES, "[nodes]", entry.key_span, problems);
    let mut hosts: Vec<Host> = Vec::new();
    let host = |name: String, from_start| Host { name, from_start, wall_offset_us: 0 };
    if fields.entry("names").is_none() {
        let many = fields.size("count", problems).unwrap_or_default();
        hosts.extend((0..many).map(|n| host(made_up(n, many), true)));
    } else if let Some(count) = fields.entry("count") {
        problems
            .add(count.key_span, "`count` and `names` both say which hosts there are", "one too many")
            .help("keep `names`; `count` makes up names of its own");
    }
    for (key, from_start) in [("names", true), ("later", false)] {
        let Some(names) = fields.entry(key).and_then(|entry| texts(entry, Kind::TEXTS, false, problems))
        else {
            continue;
        };
        for (name, span) in names {
            let is_known = hosts.iter().any(|host| host.name == name);
            if let Err(why) = id(name) {
                problems
                    .add(span, format!("{name:?} cannot name a host: {why}"), "here")
                    .help(format!("a host's name is {}", Kind::ID.wants));
            } else if words.symbol(name).is_some() {
                problems
                    .add(span, format!("{name:?} cannot name a host: it is a symbol"), "means something else")
                    .help("choose another name; steps use this word for hosts chosen while the drill runs");
            } else if is_known {
                problems.add(span, format!("two hosts are called `{name}`"), "the second");
            } else {
                later.extend((!from_start).then_some((HostIx(hosts.len()), span)));
                hosts.push(host(name.to_owned(), from_start));
            }
        }
    }
    if hosts.is_empty() {
        problems
            .add(entry.key_span, "[nodes] names no host", "`names` or `count` is missing")
            .help("write names = [\"a\", \"b\", \"c\"], or count = 3");
    }
    if hosts.len() > HOSTS_MAX {
        problems.add(
            entry.key_span,
            format!("{} hosts are too many", hosts.len()),
            format!("at most {HOSTS_MAX}"),
        );
    }
    walls(&fields, &mut hosts, problems);
    (hosts, later)
}

/// How far wall clocks are off at the start.
fn walls(fields: &Fields<'_>, hosts: &mut [Host], problems: &mut Problems) {
    let Some((_, walls)) = fields.table("wall", problems) else { return };
    for entry in &walls.entries {
        let Some(host) = hosts.iter_mut().find(|host| host.name == entry.key) else {
            problems.add(entry.key_span, format!("unknown host `{}`", entry.key), "no host of this name");
            continue;
        };
        let offset = if let Value::Text(text) = &entry.node.value {
            values::offset_us(text)
        } else {
            Err(format!("it is {}", entry.node.value.what()))
        };
        match offset {
            Ok(us) => host.wall_offset_us = us,
            Err(why) => wrong(entry, Kind::OFFSET, &why, problems),
        }
    }
}
