//! How a session's movements become a few postings: positions, in chunks that balance.
//!
//! Everything that a session moves is added up by account and currency. Debits come first: money is taken before it is
//! given, so a refused chunk has only debits before it, and undoing those only gives back. Each chunk of positions
//! gets one leg per currency on the clearing account, which makes it balance; over all chunks these add up to zero.
//!
//! A plan depends only on the movements and the width: a settle that is resumed plans the same chunks.
//!
//! Spec: src/core/spec/netting.md, Settle.

#[cfg(test)]
mod tests;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::movement::{Leg, Movement};
use super::names::{Account, Currency};

/// A sum left the range of an amount. Nothing was posted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("the sum of {account} in {currency} is {sum} minor units, beyond what an amount holds")]
pub struct Overflow {
    /// Whose sum.
    pub account: Account,
    /// Of what.
    pub currency: Currency,
    /// How much it is.
    pub sum: i128,
}

/// The chunks of a settle, each balanced, in the order in which they are posted.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Plan {
    chunks: Vec<Vec<Leg>>,
}

impl Plan {
    /// Plans `movements` in chunks of at most `width` positions.
    ///
    /// # Errors
    /// [`Overflow`] when what an account moves in total is beyond an amount.
    pub fn of<'a>(movements: impl IntoIterator<Item = &'a Movement>, width: u16) -> Result<Self, Overflow> {
        let (debits, credits) = positions(movements)?;
        let positions = [debits, credits].concat();
        let chunks = positions.chunks(usize::from(width.max(1))).map(balanced);
        Ok(Self { chunks: chunks.collect::<Result<_, _>>()? })
    }

    /// The legs of each chunk.
    pub fn chunks(&self) -> &[Vec<Leg>] {
        &self.chunks
    }
}

/// What each account gains or loses, without those that do neither: debits and credits, each by account and currency.
fn positions<'a>(
    movements: impl IntoIterator<Item = &'a Movement>,
) -> Result<(Vec<Leg>, Vec<Leg>), Overflow> {
    let mut sums = BTreeMap::<(&Account, &Currency), i128>::new();
    for leg in movements.into_iter().flat_map(Movement::legs) {
        *sums.entry((&leg.account, &leg.currency)).or_default() += i128::from(leg.minor);
    }
    let legs = sums
        .into_iter()
        .filter(|(_, sum)| *sum != 0)
        .map(|((account, currency), sum)| leg(account, currency, sum));
    Ok(legs.collect::<Result<Vec<_>, _>>()?.into_iter().partition(|leg| leg.minor < 0))
}

/// A chunk of positions with its legs on the clearing account.
fn balanced(positions: &[Leg]) -> Result<Vec<Leg>, Overflow> {
    let mut sums = BTreeMap::<&Currency, i128>::new();
    for leg in positions {
        *sums.entry(&leg.currency).or_default() += i128::from(leg.minor);
    }
    let clearing = Account::clearing();
    let balancing =
        sums.into_iter().filter(|(_, sum)| *sum != 0).map(|(currency, sum)| leg(&clearing, currency, -sum));
    let mut legs = positions.to_vec();
    for leg in balancing {
        legs.push(leg?);
    }
    Ok(legs)
}

fn leg(account: &Account, currency: &Currency, sum: i128) -> Result<Leg, Overflow> {
    let (account, currency) = (account.clone(), currency.clone());
    match i64::try_from(sum) {
        // What can be posted can be undone.
        Ok(minor) if minor != i64::MIN => Ok(Leg { account, currency, minor }),
        _ => Err(Overflow { account, currency, sum }),
    }
}
