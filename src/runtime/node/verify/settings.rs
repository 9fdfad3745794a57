//! The settings that give a ledger's amounts their meaning. A node whose values differ from the ledger's does not start.
//!
//! Spec: src/core/spec/netting.md, What is issued.

use firedrill_core::config::{Config, CreditConfig};
use firedrill_core::issuance::decimal::{Decimal, PLACES};
use firedrill_core::issuance::row::Stamped;
use firedrill_core::issuance::spine::Spine;

use crate::StoreError;
use crate::node::backend::Stores;

/// A setting of this node that the ledger keeps.
pub struct Setting {
    /// Its key in the configuration.
    pub name: &'static str,
    /// This node's value.
    pub value: String,
    /// What another value would do.
    harm: &'static str,
}

impl Setting {
    /// The key of the currency.
    pub const CURRENCY: &str = "netting.credit.currency";
    /// The key of its decimal places.
    pub const PLACES: &str = "netting.credit.places";

    /// Why the node cannot use a ledger that has stored this value; none if it can.
    pub fn conflict(&self, stored: &str) -> Option<String> {
        let Self { name, value, harm } = self;
        (stored != value)
            .then(|| format!("{name} = {stored}, and this node has {value}, so {harm}: set it to {stored}"))
    }
}

/// What a node that credits the issued supply has to agree on with its ledger.
pub struct CreditTerms {
    /// The settings to store or to compare.
    pub settings: Vec<Setting>,
    /// The node's `[netting.credit]`.
    pub credit: CreditConfig,
    /// What the rows of this node issue.
    pub supply: Decimal,
}

impl CreditTerms {
    fn of(config: &Config, credit: &CreditConfig, supply: Decimal) -> Self {
        const OTHER_SUM: &str = "what was credited would count as part of another issuance";

        let mut all = vec![
            (Setting::CURRENCY, credit.currency.to_string(), "everything issued would be credited once more"),
            (Setting::PLACES, credit.places.to_string(), "every amount would be off by a power of ten"),
        ];
        if let Some(issuance) = &config.issuance {
            all.push(("issuance.genesis_ms", issuance.genesis_ms.to_string(), OTHER_SUM));
            all.push(("issuance.width", issuance.width.to_string(), OTHER_SUM));
        }

        let settings = all.into_iter().map(|(name, value, harm)| Setting { name, value, harm }).collect();
        Self { settings, credit: credit.clone(), supply }
    }
}

/// Makes sure that the settings and the rows of this node go on from what the ledger has credited.
pub(in crate::node) async fn prepare_credits(config: &Config, stores: &mut Stores) -> Result<(), StoreError> {
    let credit = config.netting.as_ref().and_then(|netting| netting.credit.as_ref());
    let Some((credit, ledger)) = credit.zip(stores.ledger.as_ref()) else { return Ok(()) };

    let supply = match &mut stores.rows {
        Some(store) => supply(&store.load().await?.rows),
        None => Decimal::ZERO,
    };
    let kept = ledger.keep_terms(CreditTerms::of(config, credit, supply)).await;
    kept.map_err(|why| StoreError(format!("{}: {why}", config.store.url)))?;

    // An altered balance is no reason not to start: the running node reports it, and can reconcile it.
    if let Some(rows) = &stores.rows_backend
        && let Ok(Some(credited)) = ledger.credited(credit).await
        && credited > supply
    {
        rows.inherit(config, credited).await?;
    }
    Ok(())
}

/// What these rows issue together; a window that several of them cover counts once.
pub fn supply(rows: &[Stamped]) -> Decimal {
    let Some(first) = rows.first() else { return Decimal::ZERO };
    let (spine, _) = Spine::from_rows(first.origin.node.clone(), rows.to_vec());

    let winners = spine.winning_streaks().map(|entry| entry.to_stamped());
    let amounts = winners.map(|streak| streak.row.amount().units().saturating_mul(streak.rows().into()));
    Decimal::from_units(amounts.fold(0, u128::saturating_add))
}

/// One minor unit of a currency with so many places, in the units of a [`Decimal`].
pub fn minor_unit(places: u8) -> u128 {
    (usize::from(places)..PLACES).fold(1, |unit, _| unit * 10)
}

/// A number of minor units as an amount; zero if it is negative.
pub fn amount(minor: i64, places: u8) -> Decimal {
    Decimal::from_units(u128::try_from(minor).unwrap_or(0) * minor_unit(places))
}

/// The largest supply that a currency with so many places can be credited with.
pub fn capacity(places: u8) -> Decimal {
    amount(i64::MAX, places)
}
