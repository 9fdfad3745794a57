//! Finds the credentials in a recording, in each spelling that a request gives them.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine as _};

use super::parts::{self, Encoding, Part, Role, percent_encode};
use super::recording::Recording;
use super::words::{is_opaque, name_words, names_credential};

/// As for the values of a `.env`: masking a shorter text would garble every log.
const CHARS_MIN: usize = 6;

pub(super) fn find(recording: &Recording) -> Vec<String> {
    let mut credentials = BTreeSet::new();

    let places = recording.entries.iter().flat_map(|entry| parts::split(&entry.request));
    let mut parts: Vec<Part> = places.flat_map(|(_, parts)| parts).collect();
    let in_urls: Vec<Part> = parts.iter().flat_map(|part| parts::of_url(&part.text)).collect();
    parts.extend(in_urls);
    let in_texts: Vec<Part> = parts.iter().flat_map(|part| parts::quoted(&part.text)).collect();
    parts.extend(in_texts);

    for part in parts.into_iter().filter(is_credential) {
        if part.encoding == Encoding::Basic {
            let (user, password) = part.text.split_once(':').unwrap_or_default();
            // Some services take a key in place of the user.
            let secret = if password.len() <= 1 { user } else { password };
            credentials.extend(base64_spellings(secret));
            credentials.insert(secret.to_owned());
        } else {
            // `Bearer` is no secret, and its token may be printed without it.
            let scheme_and_token = part.text.split_once(' ').filter(|_| part.role == Role::Header);
            let secret = scheme_and_token.map_or(&*part.text, |(_, token)| token);
            credentials.extend([secret.to_owned(), percent_encode(secret)]);
        }
        credentials.extend((part.raw != part.text).then_some(part.raw));
    }

    let trimmed = credentials.iter().map(|credential| credential.trim());
    trimmed.filter(|credential| credential.len() >= CHARS_MIN).map(str::to_owned).collect()
}

pub(super) fn is_credential(part: &Part) -> bool {
    let is_called_key = name_words(&part.name).last().is_some_and(|word| word == "key");

    match part.role {
        Role::Syntax | Role::Key => false,
        Role::Cookie => part.text.len() >= 12 || is_opaque(&part.text) || names_credential(&part.name),
        Role::Header => names_credential(&part.name) || is_called_key,
        Role::Field => names_credential(&part.name) || is_called_key && part.text.len() >= 16,
        Role::Segment => names_credential(&part.name) && is_opaque(&part.text),
    }
}

/// A fresh user name shifts the password inside a Basic token. These are the characters that depend on the password alone.
fn base64_spellings(secret: &str) -> impl Iterator<Item = String> {
    (0..3).filter_map(|skipped| Some(BASE64_STANDARD.encode(secret.as_bytes().get(skipped..)?)))
}
