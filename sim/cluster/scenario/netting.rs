//! Words of the netting: the workload `transfer`, the faults of the store, and the facts about it.

use firedrill::file::{self, Entry, Fields, Problems, Value, suggestion};
use firedrill_core::netting::names::{Account, Currency, Scope as MoneyScope, TextError};

use super::bounds::{bound, one_bound};
use super::catalog::{self, Kind, PHASES};
use super::model::{Bound, Fact, Host, Span, Transfers};
use super::scope::{Scope, named};

/// `{ wallets = 16, scopes = 4 }`; every key has a default.
pub(super) fn transfers(entry: &Entry, scope: &Scope<'_>, problems: &mut Problems) -> Option<Transfers> {
    let table = file::entry_table(entry, Kind::table(catalog::TRANSFER), problems)?;
    if scope.lacks_netting("transfer", entry.key_span, problems) {
        return None;
    }
    let fields = Fields::open(table, catalog::TRANSFER, "`transfer`", entry.key_span, problems);
    let usual = Transfers::USUAL;
    let small = |count: Option<u64>, usual: u16| count.and_then(|n| u16::try_from(n).ok()).unwrap_or(usual);
    let large = |count: Option<u64>, usual: u32| count.and_then(|n| u32::try_from(n).ok()).unwrap_or(usual);
    Some(Transfers {
        scopes: small(fields.count("scopes", problems), usual.scopes),
        wallets: small(fields.count("wallets", problems), usual.wallets),
        hot_ppm: fields.share_ppm("hot", problems).unwrap_or(usual.hot_ppm),
        fund: large(fields.count("fund", problems), usual.fund),
        most: large(fields.count("most", problems), usual.most),
        repeats_ppm: fields.share_ppm("repeats", problems).unwrap_or(usual.repeats_ppm),
        conflicts_ppm: fields.share_ppm("conflicts", problems).unwrap_or(usual.conflicts_ppm),
        withdrawals_ppm: fields.share_ppm("withdrawals", problems).unwrap_or(usual.withdrawals_ppm),
    })
}

/// The accounts that change as something is issued.
pub(super) fn credited(hosts: &[Host]) -> Vec<Account> {
    let credits = hosts.iter().filter_map(|host| host.netting.as_ref()?.credit.as_ref());
    let accounts = credits.flat_map(|credit| [credit.account.clone(), Account::issuance()]);
    accounts.collect()
}

/// `{ account = "wallet:0", equals = 250 }`.
pub(super) fn balance(entry: &Entry, scope: &Scope<'_>, problems: &mut Problems) -> Option<Fact> {
    let table = file::entry_table(entry, Kind::table(catalog::BALANCE), problems)?;
    let fields = Fields::open(table, catalog::BALANCE, "`balance`", entry.key_span, problems);
    let value = minor(&fields, entry.key_span, problems);
    let reserved = match fields.entry("reserved") {
        Some(_) => fields.bool("reserved", problems),
        None => Some(false),
    };
    let currency = match fields.entry("currency") {
        Some(entry) => own_name(entry, "currency", Currency::new, problems),
        None => Currency::new(Transfers::CURRENCY).ok(),
    };
    let entry = fields.entry("account")?;
    let account = own_name(entry, "account", Account::new, problems)?;
    if !scope.credited.contains(&account) {
        let accounts = |transfers: &Transfers| transfers.accounts().collect();
        is_moved(entry, account.as_str(), "account", accounts, &scope.paid.accounts, scope, problems)?;
    }
    Some(Fact::Balance { account, currency: currency?, reserved: reserved?, value: value? })
}

/// `{ phase = "unsettled", writer = "c", equals = 0 }`.
pub(super) fn session(entry: &Entry, scope: &Scope<'_>, problems: &mut Problems) -> Option<Fact> {
    let table = file::entry_table(entry, Kind::table(catalog::SESSION), problems)?;
    let fields = Fields::open(table, catalog::SESSION, "`session`", entry.key_span, problems);
    let value = bound(&fields, "session", entry.key_span, problems);
    let phase = fields.choice("phase", problems).and_then(|word| PHASES.get(word)).copied();
    let writer = match fields.entry("writer") {
        Some(writer) => {
            let name = file::text(writer, Kind::HOST, problems)?;
            Some(scope.id(scope.host(name, writer.node.span, problems)?)?)
        }
        None => None,
    };
    let of = match fields.entry("scope") {
        Some(entry) => {
            let of = own_name(entry, "scope", MoneyScope::new, problems)?;
            is_moved(
                entry,
                of.as_str(),
                "scope",
                |transfers| transfers.scopes().collect(),
                &scope.paid.scopes,
                scope,
                problems,
            )?;
            Some(of)
        }
        None => None,
    };
    Some(Fact::Session { scope: of, writer, phase: phase?, value: value? })
}

/// Exactly one of `equals`, `at_least`, `at_most`, in minor units.
fn minor(fields: &Fields<'_>, place: Span, problems: &mut Problems) -> Option<Bound<i64>> {
    let only = one_bound(fields, "balance", place, problems)?;
    let Value::Int(number) = only.node.value else {
        file::mistyped(only, catalog::kinds::MINOR, problems);
        return None;
    };
    let Some(minor) = number.and_then(|number| i64::try_from(number).ok()) else {
        file::wrong(only, catalog::kinds::MINOR, "no account holds that much", problems);
        return None;
    };
    Some(match only.key.as_str() {
        "at_least" => Bound::AtLeast(minor),
        "at_most" => Bound::AtMost(minor),
        _ => Bound::Equals(minor),
    })
}

/// Whether some workload or call moves money there; what nobody touches says nothing.
fn is_moved(
    entry: &Entry,
    name: &str,
    what: &str,
    moved: impl Fn(&Transfers) -> Vec<String>,
    by_calls: &[String],
    scope: &Scope<'_>,
    problems: &mut Problems,
) -> Option<()> {
    let Some(transfers) = &scope.transfers else { return Some(()) };
    let known: Vec<String> = transfers.iter().flat_map(moved).chain(by_calls.iter().cloned()).collect();
    if known.iter().any(|known| known == name) {
        return Some(());
    }
    let help = match known.is_empty() {
        true => "add a [[workload]] with transfer = { wallets = 16 }".to_owned(),
        false => suggestion(name, || known.iter().map(String::as_str), &format!("the {what}s")),
    };
    let problem = format!("no workload moves money of the {what} `{name}`");
    problems.add(entry.node.span, problem, "nothing happens there").help(help);
    None
}

/// The name that is an entry's value.
fn own_name<T>(
    entry: &Entry,
    what: &str,
    make: impl Fn(&str) -> Result<T, TextError>,
    problems: &mut Problems,
) -> Option<T> {
    named(entry, file::text(entry, Kind::TEXT, problems)?, what, make, problems)
}
