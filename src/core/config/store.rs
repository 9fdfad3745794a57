//! Where the database is. Only those parts of it are shown that are known to hold no secret.

use alloc::borrow::ToOwned as _;
use alloc::string::String;
use core::fmt;
use core::str::FromStr;

/// A database. `Debug` and `Display` leave out its password, and every parameter that might hold a secret.
#[derive(Clone, PartialEq, Eq)]
pub enum StoreUrl {
    /// `sqlite::memory:`: nothing survives the process.
    Memory,
    /// `sqlite:FILE`: one file, for one node.
    Sqlite(String),
    /// `postgres://…`: the whole url, password included.
    Postgres(String),
}

/// Why a text does not name a database. The text itself is not repeated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum StoreUrlError {
    /// It begins with none of the schemes.
    #[error("names no known database (its value is not shown): it must begin with sqlite: or postgres://")]
    Scheme,
    /// `sqlite:` and nothing more.
    #[error("names no file after sqlite:")]
    NoFile,
    /// A PostgreSQL url without a host or a database.
    #[error("names no {0} (its value is not shown)")]
    Incomplete(&'static str),
    /// The text after the host is not a port, or a character in the password ended it early.
    #[error(
        "has a port that is not a number (its value is not shown); in a password, @ is written %40, / is %2F and : is %3A"
    )]
    Port,
}

impl StoreUrl {
    /// Whether a part of a password may stand where the user, the host, the database or a parameter belongs, because a
    /// character in it was not escaped or a `?` is missing. Such a url may work, but no part of it should be shown.
    pub fn is_ambiguous(&self) -> bool {
        let Self::Postgres(url) = self else { return false };
        let Parts { user, host, path, query, fragment, .. } = Parts::of(url);
        let is_stray = |parameter: &str| {
            let name = parameter.split('=').next().unwrap_or_default();
            // A second `=` is another parameter behind a wrong separator, and errors of the server repeat these values.
            let hides_another = PUBLIC.contains(&name)
                && parameter.replace("%3D", "=").replace("%3d", "=").matches('=').count() > 1;
            hides_another || (parameter.contains('@') && (path.is_empty() || !WITH_AT.contains(&name)))
        };
        user.is_some_and(|user| user.contains("%3A") || user.contains("%3a") || user.contains('='))
            || host.contains('=')
            || path.contains(['@', '='])
            || query.split('&').any(is_stray)
            || fragment.contains('@')
    }
}

impl Default for StoreUrl {
    /// A file of the working directory.
    fn default() -> Self {
        Self::Sqlite("firedrill.db".to_owned())
    }
}

impl FromStr for StoreUrl {
    type Err = StoreUrlError;

    fn from_str(text: &str) -> Result<Self, StoreUrlError> {
        if let Some(file) = text.strip_prefix("sqlite:") {
            let file = file.strip_prefix("//").unwrap_or(file);
            return match file {
                "" => Err(StoreUrlError::NoFile),
                ":memory:" => Ok(Self::Memory),
                file => Ok(Self::Sqlite(file.to_owned())),
            };
        }
        let rest = ["postgres://", "postgresql://"].into_iter().find_map(|scheme| text.strip_prefix(scheme));
        let rest = rest.ok_or(StoreUrlError::Scheme)?;
        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        // A socket's directory is given as a parameter.
        let host = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
        if host.is_empty() && !query.split('&').any(|parameter| parameter.starts_with("host=")) {
            return Err(StoreUrlError::Incomplete("host"));
        }
        // A list of hosts is for whoever connects to refuse.
        let host = host.rsplit_once(',').map_or(host, |(_, last)| last);
        let port = host.rsplit_once(':').filter(|_| !host.ends_with(']')).map(|(_, port)| port);
        if port.is_some_and(|port| port.parse::<u16>().is_err()) {
            return Err(StoreUrlError::Port);
        }
        if path.is_empty() {
            return Err(StoreUrlError::Incomplete("database"));
        }
        Ok(Self::Postgres(text.to_owned()))
    }
}

impl fmt::Display for StoreUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Memory => f.write_str("sqlite::memory:"),
            Self::Sqlite(file) => write!(f, "sqlite:{file}"),
            Self::Postgres(_) if self.is_ambiguous() => f.write_str("postgres://(not shown)"),
            Self::Postgres(url) => Parts::of(url).fmt(f),
        }
    }
}

impl fmt::Debug for StoreUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "StoreUrl({self})")
    }
}

/// The parameters that are shown.
const PUBLIC: [&str; 7] = ["dbname", "host", "hostaddr", "port", "ssl-mode", "sslmode", "user"];
/// Parameters in whose value an `@` is to be expected.
const WITH_AT: [&str; 4] = ["application_name", "password", "sslpassword", "user"];

/// A url, divided as RFC 3986 does, without the password of its user.
struct Parts<'a> {
    scheme: &'a str,
    user: Option<&'a str>,
    /// With its port.
    host: &'a str,
    path: &'a str,
    query: &'a str,
    fragment: &'a str,
}

impl<'a> Parts<'a> {
    fn of(url: &'a str) -> Self {
        let cut = |text: &'a str, at: char| text.split_once(at).unwrap_or((text, ""));
        let (scheme, rest) = url.split_once("://").unwrap_or(("", url));
        let (rest, fragment) = cut(rest, '#');
        let (rest, query) = cut(rest, '?');
        let (authority, path) = cut(rest, '/');
        let (user, host) = match authority.rsplit_once('@') {
            Some((user, host)) => (Some(cut(user, ':').0), host),
            None => (None, authority),
        };
        Self { scheme, user, host, path, query, fragment }
    }
}

impl fmt::Display for Parts<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { scheme, user, host, path, query, .. } = self;
        write!(f, "{scheme}://")?;
        if let Some(user) = user {
            write!(f, "{user}@")?;
        }
        write!(f, "{host}/{path}")?;
        // A second `=` is another parameter behind a wrong separator.
        let is_public = |parameter: &&str| {
            parameter
                .split_once('=')
                .is_some_and(|(name, value)| PUBLIC.contains(&name) && !value.contains('='))
        };
        for (place, parameter) in query.split('&').filter(is_public).enumerate() {
            write!(f, "{}{parameter}", if place == 0 { '?' } else { '&' })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::string::ToString as _;

    use super::*;

    #[test]
    fn a_database_is_read_and_shown_without_its_password() {
        for (text, shown) in [
            ("sqlite:firedrill.db", "sqlite:firedrill.db"),
            ("sqlite:///var/lib/firedrill.db", "sqlite:/var/lib/firedrill.db"),
            ("sqlite::memory:", "sqlite::memory:"),
            ("postgres://[::1]/ledger", "postgres://[::1]/ledger"),
            ("postgres://ann:hunter2@db:5432/ledger", "postgres://ann@db:5432/ledger"),
            ("postgres://ann:hunter2@@db/ledger", "postgres://ann@db/ledger"),
            (
                "postgresql://db/ledger?sslmode=require&password=hunter2",
                "postgresql://db/ledger?sslmode=require",
            ),
            (
                "postgres:///ledger?host=/run/postgresql&Password=hunter2",
                "postgres:///ledger?host=/run/postgresql",
            ),
            ("postgres://ann@db/ledger?passwordx=hunter2&port=1", "postgres://ann@db/ledger?port=1"),
            ("postgres://db/ledger?sslpassword=hunter2@&user=ann@corp", "postgres://db/ledger?user=ann@corp"),
            ("postgres://db/ledger?pass%77ord=hunter2&token=hunter2&sslkey=hunter2", "postgres://db/ledger"),
            ("postgres://db/ledger?options=-c%20app.key%3Dhunter2#hunter2", "postgres://db/ledger"),
            ("postgres://db/ledger?user=ann;password=hunter2", "postgres://(not shown)"),
            ("postgres://ann:hunter2@a:1,b/ledger", "postgres://ann@a:1,b/ledger"),
            ("postgres://ann:hunter2?x@db/ledger", "postgres://(not shown)"),
            ("postgres://ann:hunter2#x@db/ledger", "postgres://(not shown)"),
            ("postgres://ann:x@hunter2/x@db/ledger", "postgres://(not shown)"),
            ("postgres://ann%3Ahunter2@db/ledger", "postgres://(not shown)"),
            ("postgres://db/ledger&password=hunter2", "postgres://(not shown)"),
        ] {
            let url: StoreUrl = text.parse().unwrap();
            assert_eq!(url.to_string(), shown);
            assert!(!format!("{url:?}").contains("hunter2"));
        }
    }

    #[test]
    fn what_names_no_database_is_refused_and_not_repeated() {
        for (text, why) in [
            ("", StoreUrlError::Scheme),
            ("firedrill.db", StoreUrlError::Scheme),
            ("mysql://ann:hunter2@db/ledger", StoreUrlError::Scheme),
            ("sqlite:", StoreUrlError::NoFile),
            ("postgres://", StoreUrlError::Incomplete("host")),
            ("postgres://ann:hunter2@/ledger", StoreUrlError::Incomplete("host")),
            ("postgres://db", StoreUrlError::Incomplete("database")),
            ("postgres://db/?a=b", StoreUrlError::Incomplete("database")),
            ("postgres://ann:hunter2@db:x/ledger", StoreUrlError::Port),
            ("postgres://ann:hunter2/@db/ledger", StoreUrlError::Port),
        ] {
            assert_eq!(text.parse::<StoreUrl>(), Err(why), "{text}");
            assert!(!why.to_string().contains("hunter2"));
        }
    }
}
