//! Words of the netting, as they are written in a file: defaults are left out.

use firedrill::file::Written;
use firedrill_core::netting::names::{Account, Currency, Scope};

use crate::scenario::catalog::phase_name;
use crate::scenario::model::{Bound, PhaseName, Transfers};

/// The value of `transfer`.
pub(super) fn transfers(transfers: Transfers) -> Written {
    let usual = Transfers::USUAL;
    let counts = [
        ("scopes", u64::from(transfers.scopes), u64::from(usual.scopes)),
        ("wallets", u64::from(transfers.wallets), u64::from(usual.wallets)),
        ("fund", u64::from(transfers.fund), u64::from(usual.fund)),
        ("most", u64::from(transfers.most), u64::from(usual.most)),
    ];
    let shares = [
        ("hot", transfers.hot_ppm, usual.hot_ppm),
        ("repeats", transfers.repeats_ppm, usual.repeats_ppm),
        ("conflicts", transfers.conflicts_ppm, usual.conflicts_ppm),
        ("withdrawals", transfers.withdrawals_ppm, usual.withdrawals_ppm),
    ];
    let counts = counts.into_iter().filter(|(_, own, usual)| own != usual);
    let shares = shares.into_iter().filter(|(_, own, usual)| own != usual);
    let entries = counts
        .map(|(key, own, _)| (key, Written::number(own)))
        .chain(shares.map(|(key, own, _)| (key, Written::share(own))));
    Written::table(entries)
}

/// The value of `balance`.
pub(super) fn balance(account: &Account, currency: &Currency, reserved: bool, value: Bound<i64>) -> Written {
    let minor = |minor: i64| Written::Atom(minor.to_string());
    let value = match value {
        Bound::Equals(value) => ("equals", minor(value)),
        Bound::AtLeast(value) => ("at_least", minor(value)),
        Bound::AtMost(value) => ("at_most", minor(value)),
        Bound::Truth => ("equals", Written::text("truth")),
    };
    let currency =
        (currency.as_str() != Transfers::CURRENCY).then(|| ("currency", Written::text(currency.as_str())));
    let reserved = reserved.then(|| ("reserved", Written::Atom("true".to_owned())));
    let account = ("account", Written::text(account.as_str()));
    Written::table([account].into_iter().chain(currency).chain(reserved).chain([value]))
}

/// The value of `session`.
pub(super) fn session(
    scope: Option<&Scope>,
    writer: Option<Written>,
    phase: PhaseName,
    value: (&'static str, Written),
) -> Written {
    let scope = scope.map(|scope| ("scope", Written::text(scope.as_str())));
    let writer = writer.map(|writer| ("writer", writer));
    let phase = ("phase", Written::text(phase_name(phase)));
    Written::table([phase].into_iter().chain(scope).chain(writer).chain([value]))
}
