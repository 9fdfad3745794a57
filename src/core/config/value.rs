//! One value, converted from its type in a file or in the environment to its final type.
//!
//! Rules for a single value are checked here; rules that relate two values are in `read`.

use alloc::borrow::ToOwned;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::net::{IpAddr, SocketAddr};
use core::num::IntErrorKind;
use core::ops::{Range, RangeInclusive};

use toml::Spanned;
use toml::de::DeValue;

use super::{LedgerId, Secret, StoreUrl, StoreUrlError, Token, nearest};
use crate::facts::Facts;
use crate::id::{NameError, NodeId};
use crate::issuance::decimal::Decimal;
use crate::limits::SECRET_BYTES_MIN;
use crate::netting::names::{Account, Currency};

/// Most characters of a value that a message quotes.
const EXCERPT_CHARS_MAX: usize = 60;

/// A value as it was written.
#[derive(Clone, Copy)]
pub(super) enum Given<'a> {
    Toml(&'a Spanned<DeValue<'a>>),
    Env(&'a str),
}

/// What is wrong with a value, as the end of a sentence that begins with its key.
pub(super) struct Fault {
    /// Which entry of a list.
    pub(super) index: Option<usize>,
    /// The bytes of the entry, if it has its own.
    pub(super) span: Option<Range<usize>>,
    pub(super) message: String,
    pub(super) help: Option<String>,
}

impl Fault {
    fn new(message: String, help: Option<&str>) -> Self {
        Self { index: None, span: None, message, help: help.map(ToOwned::to_owned) }
    }
}

pub(super) type Parsed<T> = Result<T, Vec<Fault>>;

fn refuse<T>(message: String, help: Option<&str>) -> Parsed<T> {
    Err(Vec::from([Fault::new(message, help)]))
}

pub(super) fn boolean(given: Given<'_>) -> Parsed<bool> {
    const EXPECTED: &str = "must be true or false";
    match given {
        Given::Env("true") => Ok(true),
        Given::Env("false") => Ok(false),
        Given::Env(text) => refuse(format!("{EXPECTED}, not {}", quoted(text)), None),
        Given::Toml(value) => match value.get_ref().as_bool() {
            Some(value) => Ok(value),
            None => wrong_type(EXPECTED, value.get_ref(), bare_hint(value.get_ref())),
        },
    }
}

/// The reason for a number's bounds; empty if a bound needs none.
#[derive(Clone, Copy)]
pub(super) struct Why {
    pub(super) least: &'static str,
    pub(super) most: &'static str,
}

/// A whole number within `bounds`.
pub(super) fn integer(given: Given<'_>, bounds: RangeInclusive<u64>, why: Why) -> Parsed<u64> {
    const EXPECTED: &str = "must be a whole number";
    let (min, max) = bounds.into_inner();
    let (shown, parsed) = match given {
        Given::Env(text) => (text.to_owned(), text.parse::<i128>()),
        Given::Toml(value) => match value.get_ref().as_integer() {
            Some(number) => (number.to_string(), i128::from_str_radix(number.as_str(), number.radix())),
            None => return wrong_type(EXPECTED, value.get_ref(), bare_hint(value.get_ref())),
        },
    };
    match parsed.map_err(|error| *error.kind()) {
        Ok(number) if number < 0 => below(&shown, min),
        Ok(number) => match u64::try_from(number) {
            Ok(number) if number < min => {
                let help = format!("use {min} or more");
                refuse(format!("is {number}, but at least {min} is needed: {}", why.least), Some(&help))
            }
            Ok(number) if number <= max => Ok(number),
            Ok(_) | Err(_) => above(&shown, max, why),
        },
        Err(IntErrorKind::PosOverflow) => above(&shown, max, why),
        Err(IntErrorKind::NegOverflow) => below(&shown, min),
        Err(_) => refuse(format!("{EXPECTED}, not {}", quoted(&shown)), None),
    }
}

fn below<T>(shown: &str, min: u64) -> Parsed<T> {
    let help = format!("use {min} or more");
    refuse(format!("is {}, but must not be negative: at least {min} is needed", excerpt(shown)), Some(&help))
}

fn above<T>(shown: &str, max: u64, why: Why) -> Parsed<T> {
    let bound = match max {
        u64::MAX => format!("at most {max} fits 64 bits"),
        _ => format!("at most {max} is allowed: {}", why.most),
    };
    refuse(format!("is {}, but {bound}", excerpt(shown)), Some(&format!("use {max} or less")))
}

/// The secret: any string. Its length matters only when the cluster is enabled, which is a relation.
pub(super) fn secret(given: Given<'_>) -> Parsed<Secret> {
    match given {
        Given::Env(text) => Ok(Secret::new(text)),
        Given::Toml(value) => match value.get_ref().as_str() {
            Some(text) => Ok(Secret::new(text)),
            None => {
                let found = value.get_ref().type_str();
                let message = format!("must be a string, but is of type {found} (its value is not shown)");
                refuse(message, Some("put it in double quotes"))
            }
        },
    }
}

/// A name, checked by the type it becomes.
pub(super) fn name<T>(given: Given<'_>, new: fn(&str) -> Result<T, NameError>) -> Parsed<T> {
    named(text(given, NAME_EXPECTED)?, new).map_err(single)
}

const NAME_EXPECTED: &str = "must be a string";

fn named<T>(text: &str, new: fn(&str) -> Result<T, NameError>) -> Result<T, Fault> {
    let help = "choose a plain name, such as web-1 or eu-staging";
    new(text).map_err(|error| Fault::new(format!("{} {error}", quoted(text)), Some(help)))
}

/// An account that money may be moved to.
pub(super) fn account(given: Given<'_>) -> Parsed<Account> {
    const HELP: &str = "name an account, such as wallet:treasury";
    let text = text(given, NAME_EXPECTED)?;
    match Account::new(text) {
        Ok(account) if account.is_own() => {
            refuse(format!("{} is the ledger's own account", quoted(text)), Some(HELP))
        }
        Ok(account) => Ok(account),
        Err(error) => refuse(format!("{} {error}", quoted(text)), Some(HELP)),
    }
}

/// A currency.
pub(super) fn currency(given: Given<'_>) -> Parsed<Currency> {
    let text = text(given, NAME_EXPECTED)?;
    Currency::new(text)
        .or_else(|error| refuse(format!("{} {error}", quoted(text)), Some("name a currency, such as EUR")))
}

/// An address to listen at.
pub(super) fn listen_addr(given: Given<'_>) -> Parsed<SocketAddr> {
    address(text(given, ADDRESS_EXPECTED)?).map_err(single)
}

/// Where a node is dialled.
pub(super) enum Dialled {
    Addr(SocketAddr),
    /// A host name with a port.
    Name(String),
}

/// An address or a host name that others dial.
pub(super) fn dial_addr(given: Given<'_>) -> Parsed<Dialled> {
    dialled(text(given, ADDRESS_EXPECTED)?).map_err(single)
}

fn dialled(text: &str) -> Result<Dialled, Fault> {
    if is_named(text) {
        return Ok(Dialled::Name(text.to_ascii_lowercase()));
    }
    if !text.contains('[') && text.parse::<IpAddr>().is_err() && text.contains(char::is_alphabetic) {
        let help = "write a host name and a port, such as web-1.internal:7946";
        return Err(Fault::new(format!("{ADDRESS_EXPECTED}, not {}", quoted(text)), Some(help)));
    }
    dialable(text).map(Dialled::Addr)
}

/// An amount above zero, written as a string: a number in the file would have been read as a float.
pub(super) fn amount(given: Given<'_>) -> Parsed<Decimal> {
    const EXPECTED: &str = "must be a decimal in quotes, such as \"0.5\"";
    const HELP: &str = "use a decimal above 0 with at most 12 places, such as \"0.5\"";
    let text = match given {
        Given::Toml(value) if value.get_ref().is_integer() || value.get_ref().is_float() => {
            return wrong_type(
                EXPECTED,
                value.get_ref(),
                Some("put it in double quotes, so that it stays exact"),
            );
        }
        Given::Toml(_) | Given::Env(_) => text(given, EXPECTED)?,
    };
    match text.parse() {
        Ok(Decimal::ZERO) => refuse(format!("is {}, but must be above 0", quoted(text)), Some(HELP)),
        Ok(amount) => Ok(amount),
        Err(error) => refuse(format!("{} {error}", quoted(text)), Some(HELP)),
    }
}

/// Whom a node dials for first contact.
#[derive(Debug, Clone, Default)]
pub(super) struct Seeds {
    pub(super) addrs: Vec<SocketAddr>,
    /// Host names with ports.
    pub(super) names: Vec<String>,
}

/// A list of addresses and host names to dial. Bad entries are named by their index.
pub(super) fn seeds(given: Given<'_>) -> Parsed<Seeds> {
    const EXPECTED: &str =
        "must be a list of addresses, such as [\"10.0.1.8:7946\", \"web-1.internal:7946\"]";
    let mut seeds = Seeds::default();
    list(given, EXPECTED, ADDRESS_EXPECTED, |text| {
        if text.contains(char::is_whitespace) && text.contains(char::is_alphabetic) && !text.contains('[') {
            let help = "separate them by commas, such as web-1.internal:7946,web-2.internal:7946";
            return Err(Fault::new(format!("{ADDRESS_EXPECTED}, not {}", quoted(text)), Some(help)));
        }
        match dialled(text)? {
            Dialled::Addr(addr) => seeds.addrs.push(addr),
            Dialled::Name(name) => seeds.names.push(name),
        }
        Ok(())
    })?;
    Ok(seeds)
}

/// Facts about this node, each `name=value`. Bad entries are named by their index.
pub(super) fn facts(given: Given<'_>) -> Parsed<Facts> {
    const EXPECTED: &str = "must be a list of facts, such as [\"http=10.0.1.7:3000\", \"zone=b\"]";
    const ENTRY: &str = "must be a fact such as \"zone=b\"";
    let mut facts = BTreeMap::new();
    list(given, EXPECTED, ENTRY, |text| {
        let Some((name, value)) = text.split_once('=').filter(|(name, _)| !name.trim().is_empty()) else {
            return Err(Fault::new(format!("{ENTRY}, not {}", quoted(text)), None));
        };
        match facts.insert(name.trim().to_owned(), value.trim().to_owned()) {
            None => Ok(()),
            Some(_) => Err(Fault::new(format!("names {} again", quoted(name)), Some("give each fact once"))),
        }
    })?;
    Facts::new(facts).or_else(|long| refuse(long.to_string(), Some("leave out what others can ask for")))
}

/// Whether a text is a host name with a port. What is all digits and dots is a mistaken address.
fn is_named(text: &str) -> bool {
    let Some((host, port)) = text.rsplit_once(':') else { return false };
    let is_part = |part: &str| {
        !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    let has_port = port.parse::<u16>().is_ok_and(|port| port != 0);
    has_port
        && host.bytes().any(|byte| byte.is_ascii_alphabetic())
        && host.strip_suffix('.').unwrap_or(host).split('.').all(is_part)
}

/// A set of node ids, written as a list without duplicates. Bad entries are named by their index.
pub(super) fn node_ids(given: Given<'_>) -> Parsed<BTreeSet<NodeId>> {
    let mut ids = BTreeSet::new();
    list(given, "must be a list of node ids, such as [\"a\", \"b\", \"c\"]", NAME_EXPECTED, |text| {
        let id = named(text, NodeId::new)?;
        if ids.insert(id) {
            Ok(())
        } else {
            Err(Fault::new(format!("names {} again", quoted(text)), Some("name each node once")))
        }
    })?;
    Ok(ids)
}

/// Nodes, each `node`, or `node=address` with the address at which others reach it. Bad entries are named by their index.
pub(super) fn node_addrs(given: Given<'_>) -> Parsed<BTreeMap<NodeId, Option<SocketAddr>>> {
    const EXPECTED: &str = "must be a list of nodes, such as [\"a\", \"b\"]";
    const ENTRY: &str = "must be a node such as \"a\"";
    let mut nodes = BTreeMap::new();
    list(given, EXPECTED, ENTRY, |text| {
        let (node, addr) = match text.rsplit_once('=') {
            Some((node, addr)) => (named(node.trim(), NodeId::new)?, Some(dialable(addr.trim())?)),
            None => (named(text.trim(), NodeId::new)?, None),
        };
        if node.as_str().contains('\n') {
            let help = "choose a plain name, such as web-1";
            return Err(Fault::new(format!("{} contains a line break", quoted(node.as_str())), Some(help)));
        }
        match nodes.insert(node.clone(), addr) {
            None => Ok(()),
            Some(_) => {
                Err(Fault::new(format!("names {} again", quoted(node.as_str())), Some("name each node once")))
            }
        }
    })?;
    Ok(nodes)
}

/// Where a database is. The value is not repeated: it may contain a password.
pub(super) fn store_url(given: Given<'_>) -> Parsed<StoreUrl> {
    const HELP: &str = "use sqlite:FILE, sqlite::memory: or postgres://USER:PASSWORD@HOST/DATABASE";
    let text = match given {
        Given::Env(text) => text,
        Given::Toml(value) => match value.get_ref().as_str() {
            Some(text) => text,
            None => {
                let found = value.get_ref().type_str();
                return refuse(
                    format!("must be a url, but is of type {found} (its value is not shown)"),
                    Some(HELP),
                );
            }
        },
    };
    text.parse().or_else(|why: StoreUrlError| refuse(format!("{why}"), Some(HELP)))
}

/// Names of a host. Bad entries are named by their index.
pub(super) fn host_names(given: Given<'_>) -> Parsed<BTreeSet<String>> {
    const EXPECTED: &str = "must be a list of host names, such as [\"firedrill.internal\"]";
    const ENTRY: &str = "must be a host name such as \"firedrill.internal\"";
    let names = list(given, EXPECTED, ENTRY, |text| {
        let is_name = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
        if !text.is_empty() && text.bytes().all(is_name) {
            return Ok(text.trim_end_matches('.').to_ascii_lowercase());
        }
        let help = "write only the name, without scheme, port or path; IP addresses need no entry";
        Err(Fault::new(format!("{ENTRY}, not {}", quoted(text)), Some(help)))
    })?;
    Ok(names.into_iter().collect())
}

/// The daemon's TLS library checks the syntax.
pub(super) fn certificate_name(given: Given<'_>) -> Parsed<String> {
    text(given, "must be a DNS name in double quotes").map(ToOwned::to_owned)
}

/// Bearer tokens. The values are not repeated.
pub(super) fn tokens(given: Given<'_>) -> Parsed<Vec<Token>> {
    hidden(given, "token", |text| Token::new(text).map_err(|why| Fault::new(why.to_string(), Some(GENERATE))))
}

/// Secrets, none of which is ever shown.
pub(super) fn secrets(given: Given<'_>) -> Parsed<Vec<Secret>> {
    hidden(given, "secret", |text| match secret_problem(text) {
        Some(message) => Err(Fault::new(message, Some(GENERATE))),
        None => Ok(Secret::new(text)),
    })
}

/// What is wrong with a secret, if anything is.
pub fn secret_problem(text: &str) -> Option<String> {
    let bytes = text.len();
    (bytes < SECRET_BYTES_MIN).then(|| {
        format!(
            "is {bytes} bytes long, but at least {SECRET_BYTES_MIN} are needed: a short secret can be guessed, and anyone \
             who has it can be a member"
        )
    })
}

/// How to make a token or a secret.
const GENERATE: &str = "generate one: openssl rand -hex 32";

/// A list of strings that are never shown.
fn hidden<T>(given: Given<'_>, what: &str, parse: impl FnMut(&str) -> Result<T, Fault>) -> Parsed<Vec<T>> {
    if let Given::Toml(value) = given
        && !value.get_ref().as_array().is_some_and(|entries| entries.iter().all(|one| one.get_ref().is_str()))
    {
        let message = "must be a list of strings (its value is not shown)".to_owned();
        let help = format!("put each {what} in double quotes, and all of them in square brackets");
        return refuse(message, Some(&help));
    }
    list(given, "", "", parse)
}

/// The path of a file.
pub(super) fn file_path(given: Given<'_>) -> Parsed<String> {
    match text(given, "must be the path of a file in double quotes")? {
        "" => refuse("is empty".to_owned(), Some("name a file, or remove the key")),
        path => Ok(path.to_owned()),
    }
}

pub(super) fn folder_path(given: Given<'_>) -> Parsed<String> {
    match text(given, "must be the path of a folder in double quotes")? {
        "" => refuse("is empty".to_owned(), Some("name a folder, or remove the key")),
        path => Ok(path.to_owned()),
    }
}

pub(super) fn ledger_id(given: Given<'_>) -> Parsed<LedgerId> {
    const HELP: &str = "copy ledger_id from /health of a node that runs on the right ledger";
    let text = text(given, NAME_EXPECTED)?;
    text.trim().parse().or_else(|error| refuse(format!("{} {error}", quoted(text)), Some(HELP)))
}

/// A list whose entries are strings that `parse` accepts.
fn list<T>(
    given: Given<'_>,
    expected: &str,
    entry_expected: &str,
    mut parse: impl FnMut(&str) -> Result<T, Fault>,
) -> Parsed<Vec<T>> {
    let mut entries = Vec::new();
    let mut faults = Vec::new();
    let mut take = |span: Option<Range<usize>>, entry: Result<T, Fault>| match entry {
        Ok(entry) => entries.push(entry),
        Err(fault) => faults.push(Fault { index: Some(entries.len() + faults.len()), span, ..fault }),
    };
    match given {
        Given::Env(list) => list.split(',').for_each(|entry| take(None, parse(entry.trim()))),
        Given::Toml(value) => {
            let Some(array) = value.get_ref().as_array() else {
                let help = value.get_ref().is_str().then_some("put it in square brackets");
                return wrong_type(expected, value.get_ref(), help);
            };
            for entry in array {
                let wrong_type = || wrong_type_fault(entry_expected, entry.get_ref(), None);
                let text = entry.get_ref().as_str().ok_or_else(wrong_type);
                take(Some(entry.span()), text.and_then(&mut parse));
            }
        }
    }
    if faults.is_empty() { Ok(entries) } else { Err(faults) }
}

/// One of a few words.
pub(super) fn choice<T: Copy>(given: Given<'_>, words: &[(&str, T)]) -> Parsed<T> {
    let known = || words.iter().map(|(word, _)| quoted(word)).collect::<Vec<_>>().join(" or ");
    let text = text(given, &format!("must be {}", known()))?;
    match words.iter().find(|(word, _)| *word == text) {
        Some((_, meaning)) => Ok(*meaning),
        None => {
            let near = nearest(text, words.iter().map(|(word, _)| *word));
            let help = near.map(|near| format!("did you mean {}?", quoted(near)));
            refuse(format!("must be {}, not {}", known(), quoted(text)), help.as_deref())
        }
    }
}

/// Whether an address stands for every address of a host, IPv4 written as IPv6 included.
pub(super) fn is_wildcard(addr: SocketAddr) -> bool {
    addr.ip().to_canonical().is_unspecified()
}

const ADDRESS_EXPECTED: &str = "must be an address such as \"10.0.1.7:7946\"";

fn dialable(text: &str) -> Result<SocketAddr, Fault> {
    let addr = address(text)?;
    let why = match (is_wildcard(addr), addr.port() == 0) {
        (false, false) => return Ok(addr),
        (true, false) => "is a wildcard, which no peer can dial",
        (false, true) => "has port 0, which no peer can dial",
        (true, true) => "is a wildcard with port 0; no peer can dial either",
    };
    let help = "set the address and port at which other nodes can reach this one, such as 10.0.1.7:7946";
    Err(Fault::new(format!("{} {why}", quoted(text)), Some(help)))
}

fn address(text: &str) -> Result<SocketAddr, Fault> {
    let addr = text.parse().ok().or_else(|| bracketed_ipv4(text));
    addr.ok_or_else(|| Fault::new(format!("{ADDRESS_EXPECTED}, not {}", quoted(text)), address_hint(text)))
}

/// Reads `[10.0.1.7]:7946`, so that a template such as `[$(IP)]:7946` works with an address of either family.
fn bracketed_ipv4(text: &str) -> Option<SocketAddr> {
    let (host, port) = text.strip_prefix('[')?.split_once("]:")?;
    format!("{host}:{port}").parse().ok().map(SocketAddr::V4)
}

/// What is probably wrong with a text that is not an address.
fn address_hint(text: &str) -> Option<&'static str> {
    if text.contains('"') {
        return Some("in an environment variable, separate addresses by commas, without brackets and quotes");
    }
    if text.is_empty() {
        return Some("remove the empty part, or write an IP address and a port");
    }
    if text.parse::<IpAddr>().is_ok() {
        return Some("add a port, such as :7946 (an IPv6 address goes in square brackets before it)");
    }
    let (host, port) = text.rsplit_once(':').unwrap_or((text, ""));
    let bare_ip = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>().is_ok();
    if bare_ip && port.parse::<u16>().is_err() {
        Some("the port must be a number from 0 to 65535")
    } else if bare_ip {
        Some("an IPv6 address goes in square brackets, such as [::1]:7946")
    } else if host.contains(|c: char| c.is_ascii_alphabetic()) {
        Some("only advertise_addr and seed_peers take host names: write the IP address")
    } else {
        None
    }
}

fn text<'a>(given: Given<'a>, expected: &str) -> Parsed<&'a str> {
    match given {
        Given::Env(text) => Ok(text),
        Given::Toml(value) => match value.get_ref().as_str() {
            Some(text) => Ok(text),
            None => wrong_type(expected, value.get_ref(), None),
        },
    }
}

fn wrong_type<T>(expected: &str, value: &DeValue<'_>, help: Option<&str>) -> Parsed<T> {
    Err(single(wrong_type_fault(expected, value, help)))
}

fn wrong_type_fault(expected: &str, value: &DeValue<'_>, help: Option<&str>) -> Fault {
    Fault::new(format!("{expected}, but is {}", found(value)), help)
}

fn single(fault: Fault) -> Vec<Fault> {
    Vec::from([fault])
}

fn bare_hint(value: &DeValue<'_>) -> Option<&'static str> {
    let DeValue::String(text) = value else { return None };
    let has_unit =
        text.starts_with(|c: char| c.is_ascii_digit()) && !text.ends_with(|c: char| c.is_ascii_digit());
    Some(if has_unit { "write only the number, without quotes and unit" } else { "write it without quotes" })
}

/// The type of a value, and the value if it fits on the line. Never for a secret.
fn found(value: &DeValue<'_>) -> String {
    let shown = match value {
        DeValue::String(text) => quoted(text),
        DeValue::Integer(number) => excerpt(&number.to_string()),
        DeValue::Float(number) => excerpt(number.as_str()),
        DeValue::Boolean(value) => value.to_string(),
        DeValue::Datetime(value) => value.to_string(),
        DeValue::Array(_) => return "a list".to_owned(),
        DeValue::Table(_) => return "a table".to_owned(),
    };
    format!("the {} {shown}", value.type_str())
}

/// A text in quotes, with control characters escaped and a long end cut off.
pub(super) fn quoted(text: &str) -> String {
    match text.char_indices().nth(EXCERPT_CHARS_MAX) {
        Some((end, _)) => format!("{:?}... ({} bytes)", &text[..end], text.len()),
        None => format!("{text:?}"),
    }
}

/// A number as it was written, with a long end cut off.
fn excerpt(number: &str) -> String {
    match number.char_indices().nth(EXCERPT_CHARS_MAX) {
        Some((end, _)) => format!("{}...", &number[..end]),
        None => number.to_owned(),
    }
}
