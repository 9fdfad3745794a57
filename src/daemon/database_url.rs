//! What a PostgreSQL url in `[store] url` asks for, and which of that sqlx does not do.
//!
//! Invariant: no value of a parameter is in a message or in the log.
//!
//! Absent: lists of hosts. Only whoever runs the servers knows which one is the primary, and two nodes that chose
//! differently would keep two ledgers.

use firedrill_core::config::{Config, StoreUrl};
use firedrill_runtime::{StoreError, refusal};
use percent_encoding::percent_decode_str;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use tracing::Dispatch;

/// The parameters that have an effect, besides `options[NAME]`.
const USED: [&str; 17] = [
    "dbname",
    "host",
    "hostaddr",
    "options",
    "password",
    "port",
    "ssl-ca",
    "ssl-cert",
    "ssl-key",
    "ssl-mode",
    "ssl-root-cert",
    "sslcert",
    "sslkey",
    "sslmode",
    "sslrootcert",
    "statement-cache-capacity",
    "user",
];

/// The parameters that name a file.
const FILES: [&str; 7] =
    ["ssl-ca", "ssl-cert", "ssl-key", "ssl-root-cert", "sslcert", "sslkey", "sslrootcert"];

/// What holds in place of a parameter that has no effect.
const INSTEAD: [(&str, &str); 9] = [
    ("application_name", "a node always calls itself firedrill"),
    ("channel_binding", "to be sure of the server, set sslmode=verify-full"),
    ("connect_timeout", "a node waits 5 s for a connection"),
    ("passfile", "name the file in the environment variable PGPASSFILE"),
    ("requiressl", "set sslmode=require"),
    ("ssl", "set sslmode=require"),
    ("sslcrl", "a node does not check whether a certificate was revoked"),
    ("sslpassword", "the file of sslkey has to be unencrypted"),
    ("target_session_attrs", "the host has to lead to the primary"),
];

const ONE_HOST: &str =
    "name one host that leads to the primary, such as a DNS name or a proxy that follows a failover";

/// Reads the url of the database that this configuration uses, without connecting. Returns a note for each part of it that
/// does not do what it does in `psql`.
///
/// # Errors
/// [`StoreError`]: a node cannot start with this url.
pub fn check(config: &Config) -> Result<Vec<String>, StoreError> {
    match &config.store.url {
        StoreUrl::Postgres(url) if config.issuance.is_some() || config.netting.is_some() => notes(url),
        StoreUrl::Postgres(_) | StoreUrl::Sqlite(_) | StoreUrl::Memory => Ok(Vec::new()),
    }
}

fn notes(url: &str) -> Result<Vec<String>, StoreError> {
    let options = parse(url)?;
    if is_ambiguous(url) {
        return Ok(vec![format!("[store] url {AMBIGUOUS}")]);
    }
    let mut notes = Vec::new();
    // What follows a password may be the rest of it.
    let mut follows_password = false;
    for (number, parameter) in (1..).zip(parameters(url)) {
        let name = name_of(parameter);
        let may_be_secret = follows_password;
        follows_password |= name.contains("password");
        notes.extend(unreadable(parameter));
        if USED.contains(&name)
            || ["options[", "options%5B", "options%5b"].iter().any(|it| name.starts_with(it))
        {
            continue;
        }
        let is_letter = |byte: u8| byte.is_ascii_alphabetic() || b"_-".contains(&byte);
        notes.push(match INSTEAD.iter().find(|(known, _)| *known == name) {
            Some((_, instead)) => format!("[store] url: the parameter {name} is ignored: {instead}"),
            None if !may_be_secret && parameter.contains('=') && !name.is_empty() && name.bytes().all(is_letter) => {
                format!("[store] url: the parameter {name} is ignored: correct its name, or remove it")
            }
            None => format!(
                "[store] url: parameter number {number} is ignored (it is not shown): if it is the rest of a password, \
                 write & as %26"
            ),
        });
    }
    let count = |name: &str| parameters(url).filter(|parameter| name_of(parameter) == name).count();
    if count("host") > 1 || count("hostaddr") > 1 {
        notes.push(format!("[store] url names several hosts, and only the last one is used: {ONE_HOST}"));
    }
    let has_root = ["sslrootcert", "ssl-root-cert", "ssl-ca"].into_iter().any(|name| count(name) > 0);
    match options.get_ssl_mode() {
        PgSslMode::Allow => notes.push("[store] url: sslmode=allow never uses TLS: set sslmode=prefer".to_owned()),
        PgSslMode::Prefer | PgSslMode::Require if has_root => notes.push(
            "[store] url: the parameter sslrootcert is ignored, and the server is not verified: set sslmode=verify-full \
             or verify-ca"
                .to_owned(),
        ),
        PgSslMode::Disable | PgSslMode::Prefer | PgSslMode::Require | PgSslMode::VerifyCa | PgSslMode::VerifyFull => {}
    }
    if url.contains('#') {
        notes.push("[store] url: everything from # on is ignored: in a password, write # as %23".to_owned());
    }
    Ok(notes)
}

/// A note if the parameter names a file that cannot be read. No error: without TLS, a node never opens it.
fn unreadable(parameter: &str) -> Option<String> {
    let (name, value) = parameter.split_once('=').filter(|(name, _)| FILES.contains(name))?;
    let value = value.replace('+', " ");
    let why = std::fs::read(&*percent_decode_str(&value).decode_utf8_lossy()).err()?;
    Some(format!(
        "[store] url: the file of {name} cannot be used: {}; correct its path",
        refusal::using(&why)
    ))
}

/// What is said of a url for which [`is_ambiguous`] holds.
pub(crate) const AMBIGUOUS: &str = "may have a password where the host, the database or a parameter belongs, so messages leave those \
                         out: in a password, write / as %2F, ? as %3F, # as %23 and @ as %40, and begin the parameters with ?";

/// Whether a part of a password may have been read as the user, the host or the database.
pub(crate) fn is_ambiguous(url: &str) -> bool {
    StoreUrl::Postgres(url.to_owned()).is_ambiguous()
}

/// The url as sqlx reads it.
pub(crate) fn parse(url: &str) -> Result<PgConnectOptions, StoreError> {
    let several =
        || StoreError(format!("[store] url has a list of hosts, but a node connects to one: {ONE_HOST}"));
    match silently(url) {
        // With `hostaddr` or a socket, nobody looks the host up.
        Some(options) if options.get_host().contains(',') && is_looked_up(url, &options) => Err(several()),
        Some(options) => Ok(options),
        None if has_list(url) => Err(several()),
        None => {
            let is_wrong =
                |parameter: &&str| silently(&format!("postgres://host/database?{parameter}")).is_none();
            Err(StoreError(match parameters(url).find(is_wrong).map(name_of).filter(|name| USED.contains(name)) {
                Some(name @ ("sslmode" | "ssl-mode")) => format!(
                    "[store] url has an unknown value for {name} (it is not shown): use disable, prefer, require, \
                     verify-ca or verify-full"
                ),
                Some(name) => format!("[store] url has a wrong value for {name} (it is not shown): correct it"),
                None => "[store] url cannot be read (its value is not shown): the form is \
                         postgres://USER:PASSWORD@HOST:PORT/DATABASE?NAME=VALUE; in a password, write / as %2F, ? as %3F \
                         and # as %23"
                    .to_owned(),
            }))
        }
    }
}

/// sqlx logs the value of every parameter that it does not know, and every malformed line of `.pgpass`.
fn silently(url: &str) -> Option<PgConnectOptions> {
    tracing::dispatcher::with_default(&Dispatch::none(), || url.parse().ok())
}

fn is_looked_up(url: &str, options: &PgConnectOptions) -> bool {
    options.get_socket().is_none()
        && std::env::var_os("PGHOSTADDR").is_none()
        && !parameters(url).any(|parameter| name_of(parameter) == "hostaddr")
}

/// Whether it has several hosts, addresses or ports, as libpq writes them.
fn has_list(url: &str) -> bool {
    let authority = url.split('/').nth(2).unwrap_or_default();
    let is_list = |parameter: &str| {
        ["host", "hostaddr", "port"].contains(&name_of(parameter)) && parameter.contains(',')
    };
    let hosts = authority.rsplit('@').next().unwrap_or_default();
    !is_ambiguous(url) && (hosts.contains(',') || parameters(url).any(is_list))
}

/// Each `NAME=VALUE`, as it is written.
fn parameters(url: &str) -> impl Iterator<Item = &str> {
    let url = url.split('#').next().unwrap_or_default();
    url.split_once('?').unwrap_or_default().1.split('&').filter(|parameter| !parameter.is_empty())
}

fn name_of(parameter: &str) -> &str {
    parameter.split('=').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sqlx_uses_the_parameters_that_are_not_named_and_ignores_the_others() {
        let read = |query: &str| format!("{:?}", silently(&format!("postgres://a:b@h/d?{query}")));
        for name in USED.into_iter().chain(["options[x]", "options%5Bx%5D"]) {
            assert_ne!(read(&format!("{name}=7")), read(""), "{name}");
        }
        // A node replaces the first one after sqlx has read it.
        for (name, _) in &INSTEAD[1..] {
            assert_eq!(read(&format!("{name}=7")), read(""), "{name}");
        }
    }

    #[test]
    fn a_file_that_cannot_be_read_is_named_by_its_parameter() {
        for name in FILES {
            let said = |file: &str| {
                notes(&format!("postgres://db/ledger?sslmode=verify-full&{name}={file}")).unwrap()
            };
            assert_eq!(said("Cargo%2Etoml"), [""; 0]);
            assert!(said("none.crt")[0].contains(&format!("the file of {name} cannot be used")));
        }
    }

    #[test]
    fn a_user_that_has_swallowed_a_password_is_not_shown() {
        for url in
            ["postgres://db/ledger?user=ann;password=hunter2", "postgres://ann;password=hunter2@db/ledger"]
        {
            assert!(is_ambiguous(url), "{url}");
        }
    }

    #[test]
    fn whatever_stands_around_a_password_no_message_has_it() {
        let signs = ["", "/", "?", "#", "@", ":", "&", ",", "=", ";", "%", " "];
        for [one, other] in signs.into_iter().flat_map(|one| signs.map(|other| [one, other])) {
            for url in [
                format!("postgres://ann:hunter2{one}hunter2{other}hunter2@db/ledger"),
                format!("postgres://ann:4711{one}hunter2{other}hunter2@db/ledger"),
                format!("postgres://db/ledger?sslpassword=hunter2{one}hunter2{other}hunter2"),
                format!("postgres://db/ledger?sslmode=require{one}password=hunter2{other}hunter2"),
                format!("postgres://db/ledger?password=4711{one}hunterZ{other}4711"),
                format!("postgres://db/ledger{one}password=hunter2{other}hunter2"),
            ] {
                let said = format!("{:?} {}", notes(&url), StoreUrl::Postgres(url.clone()));
                assert!(!said.contains("hunter") && !said.contains("4711"), "{url}: {said}");
            }
        }
    }
}
