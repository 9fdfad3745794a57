//! Randomness: one seed, forked by label.
//!
//! A fork depends only on the parent seed and the label, so one more draw in one place moves nothing in
//! another. The generator is ChaCha8, the same on every platform.
//!
//! A seed can [branch](Seed::branch): every generator that comes from it draws other numbers from then on, wherever it is kept.
//!
//! Absent: the operating system's randomness.

use std::sync::{Arc, OnceLock};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng as _, SeedableRng as _};
use sha2::{Digest as _, Sha256};

/// 32 bytes that all draws of a run, or of a part of it, come from.
#[derive(Clone, PartialEq, Eq)]
pub struct Seed {
    bytes: [u8; 32],
    salt: Salt,
}

/// What draws are mixed with once their seed has branched. All its forks and generators share it.
type Salt = Option<Arc<Salts>>;

#[derive(Debug, Default, PartialEq, Eq)]
struct Salts {
    /// Set by [`Seed::part`], when a run leaves the beginning that it has shared with other seeds.
    own: OnceLock<u64>,
    /// Set by [`Seed::branch`].
    future: OnceLock<u64>,
}

impl Salts {
    fn iter(&self) -> impl Iterator<Item = &u64> {
        self.own.get().into_iter().chain(self.future.get())
    }
}

impl std::fmt::Debug for Seed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Seed(..)")
    }
}

impl Seed {
    /// A seed from 32 bytes.
    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self { bytes, salt: None }
    }

    /// Its 32 bytes, to seed a generator of another kind. They differ once the seed has branched, but a generator that was made
    /// before that goes on as it was.
    pub fn to_bytes(&self) -> [u8; 32] {
        let salts = self.salt.iter().flat_map(|salts| salts.iter());
        salts.fold(self.bytes, |bytes, salt| Self::from_bytes(bytes).fork_index("branch", *salt).bytes)
    }

    /// A seed from a number, such as the one that `--seed` takes.
    pub fn from_u64(number: u64) -> Self {
        Self::from_bytes(Sha256::digest(number.to_be_bytes()).into())
    }

    /// The same seed, able to branch.
    #[must_use]
    pub fn branchable(self) -> Self {
        Self { salt: Some(Arc::default()), ..self }
    }

    /// From now on, all generators from the same [branchable](Self::branchable) seed draw the numbers of this future. Only the
    /// first call counts.
    pub fn branch(&self, future: u64) {
        if let Some(salt) = &self.salt {
            salt.future.get_or_init(|| mix(future));
        }
    }

    /// From now on, all those generators draw the numbers of the run of seed `number`, which has shared this seed's run so far. Only the
    /// first call counts, and the seed can still [branch](Self::branch).
    #[doc(hidden)]
    pub fn part(&self, number: u64) {
        if let Some(salt) = &self.salt {
            salt.own.get_or_init(|| mix(!number));
        }
    }

    /// An independent seed for the purpose that `label` names.
    #[must_use]
    pub fn fork(&self, label: &str) -> Self {
        let mut hash = Sha256::new();
        hash.update(self.bytes);
        hash.update(label.as_bytes());
        Self { bytes: hash.finalize().into(), salt: self.salt.clone() }
    }

    /// An independent seed for the `index`-th thing of the kind that `label` names.
    #[must_use]
    pub fn fork_index(&self, label: &str, index: u64) -> Self {
        let mut hash = Sha256::new();
        hash.update(self.bytes);
        hash.update(label.as_bytes());
        hash.update([0]);
        hash.update(index.to_be_bytes());
        Self { bytes: hash.finalize().into(), salt: self.salt.clone() }
    }

    /// A generator that draws from this seed.
    pub fn rng(&self) -> Rng {
        Rng { stream: ChaCha8Rng::from_seed(self.bytes), salt: self.salt.clone() }
    }
}

/// A stream of draws from one [`Seed`].
#[derive(Debug, Clone)]
pub struct Rng {
    stream: ChaCha8Rng,
    salt: Salt,
}

impl Rng {
    /// A number over the whole range.
    pub fn u64(&mut self) -> u64 {
        let draw = self.stream.next_u64();
        self.salt.as_deref().map_or(draw, |salts| salts.iter().fold(draw, |draw, salt| mix(draw ^ salt)))
    }

    /// A number in `low..=high`. `low` itself when the range is empty.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        let Some(width) = high.checked_sub(low) else { return low };
        let draw = self.u64();
        match width.checked_add(1) {
            // Multiply-shift: the bias is at most width / 2^64.
            Some(span) => low + high_half(draw, span),
            None => draw,
        }
    }

    /// True with probability `per_million` in a million.
    pub fn chance_ppm(&mut self, per_million: u32) -> bool {
        per_million > 0 && high_half(self.u64(), 1_000_000) < u64::from(per_million)
    }
}

/// The finaliser of SplitMix64: one to one, and every bit that goes in changes half of those that come out.
const fn mix(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

/// `a * b / 2^64`.
fn high_half(a: u64, b: u64) -> u64 {
    let product = (u128::from(a) * u128::from(b)) >> 64;
    product as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forks_depend_on_the_label_alone() {
        let seed = Seed::from_u64(7);
        let mut used = seed.rng();
        used.u64();
        assert_eq!(seed.fork("a").rng().u64(), seed.fork("a").rng().u64());
        assert_ne!(seed.fork("a").rng().u64(), seed.fork("b").rng().u64());
        assert_ne!(seed.fork_index("a", 0).rng().u64(), seed.fork_index("a", 1).rng().u64());
    }

    #[test]
    fn a_branch_changes_the_later_draws_of_generators_that_exist_already() {
        let draws = |seed: Seed, future| {
            let mut rng = seed.fork("network").fork_index("link", 3).rng();
            let before = rng.u64();
            seed.fork("drill").branch(future);
            (before, rng.u64())
        };
        let usual = draws(Seed::from_u64(7), 0);
        let [one, other] = [0, 1].map(|future| draws(Seed::from_u64(7).branchable(), future));
        assert_eq!((one.0, other.0), (usual.0, usual.0));
        assert!(one.1 != usual.1 && other.1 != usual.1 && one.1 != other.1);
    }

    #[test]
    fn between_keeps_its_ends() {
        let mut rng = Seed::from_u64(1).rng();
        let draws: Vec<u64> = (0..200).map(|_| rng.between(3, 5)).collect();
        assert!((3..=5).all(|n| draws.contains(&n)) && draws.iter().all(|n| (3..=5).contains(n)));
        assert_eq!(rng.between(9, 3), 9);
        rng.between(0, u64::MAX);
        assert!(!rng.chance_ppm(0) && rng.chance_ppm(1_000_000));
    }
}
