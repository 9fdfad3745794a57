//! Tells apart the requests of a protocol that is not decoded, by their places in the sequence that a connection repeats.
//!
//! A count of requests would lose its phase at the first fault. So a place is known by what the request and its predecessor look like.

use xxhash_rust::xxh3::xxh3_64;

/// Most protocols begin a request with its verb and the name of a table or a queue.
const BYTES_READ: usize = 96;
const WORDS_MAX: usize = 4;
/// Shorter runs of letters are common in binary data.
const LETTERS_MIN: usize = 3;
/// Requests that look alike are told apart up to this far into a run of them.
const REPEATS_MAX: u8 = 8;
/// The type and major version of a TLS record with application data.
const ENCRYPTED: [u8; 2] = [0x17, 3];

/// The requests so far on one connection.
#[derive(Debug, Default)]
pub(crate) struct Sequence {
    previous: u64,
    repeats: u8,
}

impl Sequence {
    /// The place of the request that begins with these bytes.
    pub(crate) fn next(&mut self, request: &[u8]) -> u16 {
        let own = outline(request);
        let previous = std::mem::replace(&mut self.previous, own);
        self.repeats = if own == previous { REPEATS_MAX.min(self.repeats + 1) } else { 0 };

        let place = [&previous.to_le_bytes()[..], &own.to_le_bytes(), &[self.repeats]].concat();
        xxh3_64(&place) as u16
    }
}

/// A hash of the first words before any quoted literal, or else of the rough size.
fn outline(request: &[u8]) -> u64 {
    let readable =
        if request.starts_with(&ENCRYPTED) { &[] } else { &request[..request.len().min(BYTES_READ)] };
    let before_literal = readable.split(|byte| *byte == b'\'').next().unwrap_or_default();

    // A word with a digit is a number or an id.
    let tokens = before_literal.split(|byte| !byte.is_ascii_alphanumeric());
    let words =
        tokens.filter(|token| token.len() >= LETTERS_MIN && token.iter().all(u8::is_ascii_alphabetic));
    let words: Vec<&[u8]> = words.take(WORDS_MAX).collect();
    if !words.is_empty() {
        return xxh3_64(&words.join(&b' '));
    }

    // Eight classes for each doubling, so that a longer number mostly stays in its class.
    let size = request.len() as u64;
    let shift = size.max(1).ilog2().saturating_sub(3).max(2);
    (size >> shift << shift) + 1
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::Sequence;

    fn places<R: AsRef<[u8]>>(requests: impl IntoIterator<Item = R>) -> Vec<u16> {
        let mut sequence = Sequence::default();
        requests.into_iter().map(|request| sequence.next(request.as_ref())).collect()
    }

    fn distinct(places: &[u16]) -> usize {
        BTreeSet::from_iter(places).len()
    }

    #[test]
    fn a_place_recurs_whatever_the_literals_and_differs_from_the_other_places() {
        let visit = |id: u32, name: &str| {
            [
                format!("INSERT order {id} '{name}'"),
                "COMMIT".to_owned(),
                format!("INSERT line a{id}"),
                "COMMIT".to_owned(),
            ]
        };
        let places = places([visit(9, "ann"), visit(10, "bob"), visit(1_000, "charlotte")].concat());

        assert_eq!(places[4..8], places[8..]);
        assert_eq!(distinct(&places[4..]), 4);
    }

    #[test]
    fn encrypted_requests_are_known_by_their_sizes() {
        let record = |(size, noise): (usize, u8)| [&[0x17, 3, 3][..], &vec![noise; size]].concat();
        let sizes = [40, 90, 40, 40, 300];
        let places = places(sizes.repeat(3).into_iter().zip(b'a'..).map(record));

        assert_eq!(places[5..10], places[10..]);
        assert_eq!(distinct(&places[5..]), 5);
    }

    #[test]
    fn an_endless_run_of_like_requests_has_one_place() {
        assert_eq!(distinct(&places(["PING"; 300])[10..]), 1);
    }
}
