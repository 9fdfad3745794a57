//! The characters that a database can store.
//!
//! The server converts every text to the encoding of its database, and fails the statement if that lacks a character. One statement
//! has the movements of many callers, so a node has to refuse such a name before it sends it.
//!
//! Spec: src/core/spec/netting.md, Movements.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use sqlx::postgres::PgConnection;
use tracing::info;

/// The byte sequences that one statement tests, few enough for a short `statement_timeout`.
const TESTED_MAX: usize = 4_096;

#[derive(Debug)]
pub(super) enum Charset {
    Unicode,
    /// ASCII, and these.
    Limited(BTreeSet<char>),
}

impl Charset {
    /// Asks the server, whose conversion tables decide. The ledger's tables have to be up to date.
    pub(super) async fn read(connection: &mut PgConnection) -> Result<Self, sqlx::Error> {
        const ENCODING: &str = "SELECT current_setting('server_encoding'), pg_encoding_max_length(encoding) \
                                FROM pg_database WHERE datname = current_database()";
        const DECODE: &str = "SELECT storable_text(encoded) FROM unnest($1) AS encoded";

        let (encoding, bytes_max): (String, i32) =
            sqlx::query_as(ENCODING).fetch_one(&mut *connection).await?;
        // SQL_ASCII stores the bytes that it is given.
        if matches!(encoding.as_str(), "UTF8" | "SQL_ASCII") {
            return Ok(Self::Unicode);
        }

        let mut storable = BTreeSet::new();
        for tested in byte_sequences(bytes_max).chunks(TESTED_MAX) {
            let texts: Vec<Option<String>> =
                sqlx::query_scalar(DECODE).bind(tested).fetch_all(&mut *connection).await?;

            // A few sequences stand for a pair of characters, whose second cannot be stored alone.
            storable.extend(texts.into_iter().flatten().filter_map(|text| text.parse::<char>().ok()));
        }

        info!(encoding, "calls are refused if a name has a character that the database's encoding lacks");
        Ok(Self::Limited(storable))
    }

    pub(super) fn contains(&self, character: char) -> bool {
        match self {
            Self::Unicode => true,
            Self::Limited(storable) => character.is_ascii() || storable.contains(&character),
        }
    }
}

/// All that may be a character beyond ASCII, in an encoding whose characters have at most this many bytes. Apart from UTF-8, the
/// multibyte encodings that a database can have are those of the EUC family.
fn byte_sequences(bytes_max: i32) -> Vec<Vec<u8>> {
    const GRAPHIC: RangeInclusive<u8> = 0xA1..=0xFE;
    const SINGLE_SHIFT_2: u8 = 0x8E;
    const SINGLE_SHIFT_3: u8 = 0x8F;
    /// The planes of EUC_TW that PostgreSQL accepts.
    const PLANES: RangeInclusive<u8> = 0xA1..=0xA7;

    if bytes_max == 1 {
        return (0x80..=0xFF).map(|byte| vec![byte]).collect();
    }

    let mut prefixes = vec![vec![SINGLE_SHIFT_2]];
    for row in GRAPHIC {
        prefixes.push(vec![row]);
        if bytes_max == 3 {
            prefixes.push(vec![SINGLE_SHIFT_3, row]);
        }
        if bytes_max == 4 {
            prefixes.extend(PLANES.map(|plane| vec![SINGLE_SHIFT_2, plane, row]));
        }
    }
    prefixes.iter().flat_map(|prefix| GRAPHIC.map(move |cell| [prefix, &[cell][..]].concat())).collect()
}
