//! What words look like: tags of visits, ids, and the names of fields.

use std::ops::Range;

const TAG_PREFIX: &str = "zq";
const TAG_DIGITS: usize = 5;

/// The last words of fields whose values a user makes up.
const NAMES: [&str; 30] = [
    "name",
    "username",
    "nickname",
    "login",
    "handle",
    "user",
    "email",
    "mail",
    "title",
    "slug",
    "label",
    "subject",
    "text",
    "content",
    "body",
    "description",
    "comment",
    "message",
    "note",
    "notes",
    "summary",
    "caption",
    "id",
    "key",
    "sku",
    "url",
    "filename",
    "displayname",
    "task",
    "todo",
];
const IDS: [&str; 8] = ["id", "ids", "pk", "uid", "iid", "number", "ident", "index"];
/// Parts of the names of credentials, and words that are too short to look for inside others.
const CREDENTIALS: [&str; 15] = [
    "passw",
    "passphrase",
    "passcode",
    "secret",
    "token",
    "authorization",
    "session",
    "cookie",
    "apikey",
    "accesskey",
    "masterkey",
    "privatekey",
    "signature",
    "credential",
    "csrf",
];
const CREDENTIAL_WORDS: [&str; 8] = ["pass", "pwd", "pw", "pin", "otp", "auth", "jwt", "sig"];

/// What a visit appends to its fresh names. Letters and digits survive escaping, slugs and most validation.
pub(super) fn tag(number: u32) -> String {
    format!("{TAG_PREFIX}{number:0TAG_DIGITS$}")
}

/// The places of the tags of all visits in a text, in any case.
pub(super) fn tags(text: &str) -> impl Iterator<Item = Range<usize>> {
    let length = TAG_PREFIX.len() + TAG_DIGITS;
    let windows = text.as_bytes().windows(length).enumerate();

    windows.filter_map(move |(start, window)| {
        let (prefix, digits) = window.split_at(TAG_PREFIX.len());
        let is_tag =
            prefix.eq_ignore_ascii_case(TAG_PREFIX.as_bytes()) && digits.iter().all(u8::is_ascii_digit);
        is_tag.then_some(start..start + length)
    })
}

/// The word that ends with each tag in a text, and that tag, both in lower case.
pub(super) fn tagged_words(text: &str) -> impl Iterator<Item = (String, String)> {
    tags(text).map(|tag| {
        let start = text[..tag.start].trim_end_matches(char::is_alphanumeric).len();
        (text[start..tag.start].to_lowercase(), text[tag].to_ascii_lowercase())
    })
}

/// The places at which `word` is no part of a longer word.
pub(super) fn occurrences<'t>(text: &'t str, word: &'t str) -> impl Iterator<Item = Range<usize>> + 't {
    let places = text.match_indices(word).map(|(start, _)| start..start + word.len());

    places.filter(|place| {
        let continues = |outer: Option<char>, inner: Option<char>| {
            outer.is_some_and(|char| char.is_alphanumeric() || char == '_')
                && inner.is_some_and(char::is_alphanumeric)
        };
        !place.is_empty()
            && !continues(text[..place.start].chars().next_back(), word.chars().next())
            && !continues(text[place.end..].chars().next(), word.chars().next_back())
    })
}

pub(super) fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

pub(super) fn is_uuid(text: &str) -> bool {
    let lengths = text.split('-').map(str::len);
    lengths.eq([8, 4, 4, 4, 12]) && text.chars().all(|char| char == '-' || char.is_ascii_hexdigit())
}

/// Whether a text looks generated: it has a digit, or a capital after its start, and no space.
pub(super) fn is_opaque(text: &str) -> bool {
    let is_mixed = text.chars().skip(1).any(char::is_uppercase) && text.contains(char::is_lowercase);
    let is_random = is_mixed || text.contains(|char: char| char.is_ascii_digit()) || text.len() >= 20;
    text.len() >= 6 && is_random && !text.contains(char::is_whitespace)
}

/// Whether a value has a year or a Unix time in it. It may then stay the same for a day, and change with a clock step.
pub(super) fn looks_like_time(text: &str) -> bool {
    let is_time = |digits: &str| match digits.len() {
        4 | 8 => digits.starts_with("20"),
        10 | 13 | 16 | 19 => digits.starts_with('1'),
        _ => false,
    };
    text.split(|char: char| !char.is_ascii_digit()).any(is_time) || text.contains(" ago")
}

/// The words of a name such as `projectId` or `todo[due_at]`, in lower case.
pub(super) fn name_words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut follows_lowercase = false;
    for char in name.chars() {
        if char.is_uppercase() && follows_lowercase {
            spaced.push(' ');
        }
        spaced.extend(char.to_lowercase());
        follows_lowercase = char.is_lowercase();
    }

    spaced
        .split(|char: char| !char.is_alphabetic())
        .filter(|word| !word.is_empty())
        .map(str::to_owned)
        .collect()
}

fn ends_with_one_of(name: &str, words: &[&str]) -> bool {
    name_words(name).last().is_some_and(|last| words.contains(&last.as_str()))
}

pub(super) fn names_id(name: &str) -> bool {
    ends_with_one_of(name, &IDS)
}

pub(super) fn names_text(name: &str) -> bool {
    ends_with_one_of(name, &NAMES) && !names_credential(name)
}

pub(super) fn names_idempotency_key(name: &str) -> bool {
    name.to_ascii_lowercase().contains("idempoten")
}

pub(super) fn names_credential(name: &str) -> bool {
    let words = name_words(name);
    let joined = words.concat();
    CREDENTIALS.iter().any(|part| joined.contains(part))
        || words.iter().any(|word| CREDENTIAL_WORDS.contains(&word.as_str()))
}

/// What a name such as `project_id` or `projects` stands for, without its plural. Empty for a bare `id`.
pub(super) fn noun(name: &str) -> String {
    let last = name_words(name).into_iter().rfind(|word| !IDS.contains(&word.as_str())).unwrap_or_default();
    last.trim_end_matches('s').trim_end_matches(['e', 'i', 'y']).to_owned()
}
