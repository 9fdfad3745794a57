//! What stands behind a verb in a file, read into an [`Action`] by the keys of its row.

use firedrill_world::HostIx;

use super::action::Action;
use super::args::{Args, Target, Value};
use super::verb::Verb;
use crate::model::file::{
    Entry, Fields, Form, Key, Kind, Problems, Value as Written, mistyped, suggestion, texts,
};
use crate::model::ordering::Gather;

/// Who can be named.
pub trait Names {
    /// The hosts, in order.
    fn hosts(&self) -> Vec<&str>;

    /// A host or several, by name.
    fn named(&self, entry: &Entry, problems: &mut Problems) -> Option<Vec<HostIx>>;

    /// The kinds of message; none where the system names none.
    fn messages(&self) -> Vec<&'static str>;

    /// Whom an entry means: a host, several, or a symbol.
    fn target(&self, entry: &Entry, problems: &mut Problems) -> Option<Target>;
}

/// Reads a verb's values.
pub fn action(
    verb: &'static Verb,
    entry: &Entry,
    names: &dyn Names,
    problems: &mut Problems,
) -> Option<Action> {
    let before = problems.len();

    // A list in the place of one text is most likely meant for several keys, so the example helps more than the type of that text.
    let is_list = matches!(entry.node.value, Written::List(_)) && verb.keys.len() > 1;
    let alone = verb.alone().filter(|key| !(is_list && matches!(key.kind.form, Form::Text)));
    let is_flag = alone.is_some_and(|key| matches!(key.kind.form, Form::Flag));
    let fields = match (&entry.node.value, alone) {
        (Written::Table(table), _) if !is_flag => {
            Fields::open(table, verb.keys, &format!("`{}`", verb.name), entry.key_span, problems)
        }
        (_, Some(_)) => Fields::alone(entry, verb.keys),
        (other, None) => {
            let problem = format!("`{}` wants a table, not {}", verb.name, other.what());
            problems
                .add(entry.node.span, problem, "not a table")
                .help(format!("write for example: {}", verb.example));
            return None;
        }
    };
    let value = |key: &Key| Some((key.name, value(&fields, key, names, problems)?));
    let action = Action { verb, args: Args(verb.keys.iter().filter_map(value).gather()) };
    if problems.len() > before {
        return None;
    }
    if let Some(objection) = action.objection(names.hosts().len()) {
        let at =
            objection.key.and_then(|key| fields.entry(key)).map_or(entry.node.span, |entry| entry.key_span);
        problems.add(at, objection.problem, objection.label).help(objection.help);
        return None;
    }
    Some(action)
}

fn value(fields: &Fields<'_>, key: &Key, names: &dyn Names, problems: &mut Problems) -> Option<Value> {
    let name = key.name;
    Some(match key.kind.form {
        Form::Bool => Value::Truth(fields.bool(name, problems)?),
        Form::Flag => flag(fields.entry(name)?, key, problems)?,
        Form::Count(..) => Value::Count(fields.count(name, problems)?),
        Form::Duration => Value::Duration(fields.duration(name, problems)?),
        Form::Offset => Value::Offset(fields.offset_us(name, problems)?),
        Form::Latency => {
            let (low, high) = fields.latency(name, problems)?;
            Value::Range(low, high)
        }
        Form::Stretch => {
            let (low, high) = fields.stretch(name, problems)?;
            Value::Range(low, high)
        }
        Form::Share => Value::Ppm(fields.share_ppm(name, problems)?),
        Form::Rate => Value::Ppm(fields.rate_ppm(name, problems)?),
        Form::Bandwidth => Value::Bandwidth(fields.bandwidth(name, problems)?),
        Form::Address => Value::Address(fields.address(name, problems)?),
        Form::Choice(words) => Value::Text((*words.get(fields.choice(name, problems)?)?).to_owned()),
        Form::Host | Form::Hosts | Form::Target => {
            Value::Target(names.target(fields.entry(name)?, problems)?)
        }
        Form::Groups => Value::Groups(groups(fields.entry(name)?, names, problems)?),
        Form::Messages => Value::Kinds(kinds(fields.entry(name)?, names, problems)?),
        Form::Config => Value::Config(fields.table(name, problems)?.1.clone()),
        Form::Text
        | Form::Id
        | Form::When
        | Form::Texts
        | Form::Named(_)
        | Form::Table(_)
        | Form::Tables(_)
        | Form::Fact
        | Form::Event
        | Form::Own(_) => Value::Text(fields.text(name, problems)?.to_owned()),
    })
}

/// Nothing but `true`.
fn flag(entry: &Entry, key: &Key, problems: &mut Problems) -> Option<Value> {
    if matches!(entry.node.value, Written::Bool(true)) {
        return Some(Value::Truth(true));
    }
    let word = &entry.key;
    problems
        .add(entry.node.span, format!("`{word}` takes nothing but true"), "write true")
        .help(format!("write {word} = true. {}", key.doc));
    None
}

/// Kinds of message, each once.
fn kinds(entry: &Entry, names: &dyn Names, problems: &mut Problems) -> Option<Vec<&'static str>> {
    let known = names.messages();
    if known.is_empty() {
        problems
            .add(entry.key_span, "this system does not name its kinds of message", "of which kind?")
            .help("leave it out, or name them: `Words::message` says how");
        return None;
    }
    let (mut kinds, before) = (Vec::new(), problems.len());
    for (name, span) in texts(entry, Kind::MESSAGES, true, problems)? {
        match known.iter().find(|kind| **kind == name) {
            Some(kind) if kinds.contains(kind) => {
                problems.add(span, format!("`{name}` is named twice"), "once more");
            }
            Some(kind) => kinds.push(*kind),
            None => {
                problems
                    .add(span, format!("unknown kind of message `{name}`"), "nobody sends any")
                    .help(suggestion(name, || known.iter().copied(), "the kinds of message"));
            }
        }
    }
    if kinds.is_empty() && problems.len() == before {
        problems
            .add(entry.node.span, format!("`{}` names no kind of message", entry.key), "empty")
            .help("leave it out to mean all of them");
    }
    Some(kinds)
}

/// The sides of a partition: lists of hosts, none empty, nobody on two; or a symbol.
fn groups(entry: &Entry, names: &dyn Names, problems: &mut Problems) -> Option<Vec<Target>> {
    let Written::List(items) = &entry.node.value else {
        mistyped(entry, Kind::GROUPS, problems);
        return None;
    };
    let known = names.hosts();
    let mut groups = Vec::with_capacity(items.len());
    let mut placed: Vec<(HostIx, crate::model::file::Span)> = Vec::new();
    for item in items {
        let is_symbol =
            matches!(&item.value, Written::Text(word) if word != "all" && !known.contains(&word.as_str()));
        if matches!(&item.value, Written::List(hosts) if hosts.is_empty()) {
            problems
                .add(item.span, "a group of this partition is empty", "nobody")
                .help("leave the group out; whoever is in no group forms one more");
            continue;
        }
        if !is_symbol && !matches!(item.value, Written::List(_)) {
            problems
                .add(item.span, "a partition is made of groups, each a list of hosts", "not a group")
                .help("write for example: partition = [[\"a\"], [\"b\", \"c\"]]");
            continue;
        }
        let group = Entry { key: entry.key.clone(), key_span: entry.key_span, node: item.clone() };
        let Some(group) = names.target(&group, problems) else { continue };
        if let Some(symbol) = group.symbol().filter(|_| items.len() > 1) {
            let problem = format!("`{symbol}` cannot be combined with other groups");
            problems
                .add(item.span, problem, "drawn while the drill runs")
                .help(format!("write partition = [\"{symbol}\"]; whoever is in no group forms one more"));
        }
        for host in group.hosts() {
            if let Some((_, first)) = placed.iter().find(|(other, _)| other == host) {
                let name = known.get(host.0).copied().unwrap_or_default();
                problems
                    .add(item.span, format!("`{name}` is in two groups"), "the second")
                    .also(*first, "the first")
                    .help("a host is on one side of a partition only");
            }
        }
        placed.extend(group.hosts().iter().map(|host| (*host, item.span)));
        groups.push(group);
    }
    Some(groups)
}
