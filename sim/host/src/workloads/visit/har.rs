//! Reads a HAR file as browsers, Playwright and mitmproxy save it.
//!
//! Only the method and the URL of a request and the status of its answer are required. Recorders differ in everything else.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::Read;
use std::sync::Arc;
use std::time::SystemTime;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use firedrill::scenario::stack::VisitKeys;
use serde_json::Value;

use super::parts::percent_encode;
use super::recording::{Recording, Unusable};
use crate::workloads::http::{Headers, Request, Response, gunzip};

const FILE_BYTES_MAX: u64 = 64 << 20;
const HOW_TO_SAVE: &str = "save it again, with the content of the answers";

/// What a recording depends on.
type Version = (String, u64, Option<SystemTime>, [Vec<String>; 4]);

thread_local! {
    /// A campaign reads its scenario for each drill.
    static LAST: RefCell<Option<(Version, Arc<Recording>)>> = const { RefCell::new(None) };
}

pub(super) fn load(path: &str, keys: &VisitKeys) -> Result<Arc<Recording>, Unusable> {
    let unreadable = |error: std::io::Error| {
        Unusable::new(
            format!("cannot be read: {error}"),
            "paths count from the directory in which you call firedrill",
        )
    };

    let metadata = std::fs::metadata(path).map_err(unreadable)?;
    if !metadata.is_file() {
        return Err(Unusable::new("is no regular file", "name a HAR file"));
    }
    if metadata.len() > FILE_BYTES_MAX {
        return Err(Unusable::new(
            format!(
                "has {} MiB, and the limit is {} MiB",
                metadata.len().div_ceil(1 << 20),
                FILE_BYTES_MAX >> 20
            ),
            "record a shorter visit, or filter out static files before you save it",
        ));
    }

    let filters =
        [Vec::from_iter(keys.origin.clone()), keys.skip.clone(), keys.reads.clone(), keys.writes.clone()];
    let version = (path.to_owned(), metadata.len(), metadata.modified().ok(), filters);
    if let Some((_, recording)) = LAST.with_borrow(|last| last.clone().filter(|(known, _)| *known == version))
    {
        return Ok(recording);
    }

    let mut bytes = Vec::new();
    let file = std::fs::File::open(path).map_err(unreadable)?;
    file.take(FILE_BYTES_MAX).read_to_end(&mut bytes).map_err(unreadable)?;

    let recording = Arc::new(parse(&bytes, keys)?);
    LAST.set(Some((version, Arc::clone(&recording))));
    Ok(recording)
}

/// The text of a file in UTF-8 or UTF-16, with or without a byte order mark.
fn decode(bytes: &[u8]) -> Result<String, Unusable> {
    let convert = "convert it to UTF-8, for example with iconv";
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes.as_chunks().0.iter().copied().map(unit).collect();
        String::from_utf16(&units).map_err(|_| Unusable::new("is not valid UTF-16", convert))
    };

    let text = match bytes {
        [b'P', b'K', 3, 4, ..] => {
            return Err(Unusable::new(
                "is a ZIP archive",
                "let Playwright write a file whose name ends in .har",
            ));
        }
        [0x1f, 0x8b, ..] => return Err(Unusable::new("is compressed with gzip", "unpack it")),
        [0xff, 0xfe, 0, 0, ..] | [_, 0, 0, 0, ..] | [0, 0, ..] => {
            return Err(Unusable::new("is in UTF-32", convert));
        }
        [0xff, 0xfe, ..] | [_, 0, ..] => utf16(bytes, u16::from_le_bytes)?,
        [0xfe, 0xff, ..] | [0, ..] => utf16(bytes, u16::from_be_bytes)?,
        _ => String::from_utf8(bytes.to_vec()).map_err(|error| {
            let valid = &bytes[..error.utf8_error().valid_up_to()];
            let line = valid.iter().filter(|byte| **byte == b'\n').count() + 1;
            Unusable::new(
                format!("has an encoding other than UTF-8 or UTF-16, as line {line} shows"),
                convert,
            )
        })?,
    };
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

pub(super) fn parse(bytes: &[u8], keys: &VisitKeys) -> Result<Recording, Unusable> {
    let text = decode(bytes)?;
    if text.trim().is_empty() {
        return Err(Unusable::new("is empty", HOW_TO_SAVE));
    }

    // The message of serde_json has a position, and quotes nothing from the file.
    let file: Value = serde_json::from_str(&without_lone_surrogates(&text)).map_err(|error| {
        let what = if error.is_eof() { "is cut short" } else { "is not JSON" };
        Unusable::new(format!("{what}: {error}"), HOW_TO_SAVE)
    })?;
    let Some(entries) = file["log"]["entries"].as_array() else {
        return Err(Unusable::new("is no HAR file: it lacks the list `log.entries`", HOW_TO_SAVE));
    };

    let mut entries: Vec<(usize, &Value)> = entries.iter().enumerate().collect();
    let started = |entry: &Value| entry["startedDateTime"].as_str().and_then(without_zone).map(str::to_owned);
    if entries.iter().all(|(_, entry)| started(entry).is_some()) {
        entries.sort_by_cached_key(|(_, entry)| started(entry));
    }

    let mut all = Vec::new();
    for (index, entry) in entries {
        let unusable = |lack| Unusable::new(format!("lacks {lack} in its entry {}", index + 1), HOW_TO_SAVE);
        all.extend(read_entry(entry).map_err(unusable)?);
    }

    let origin = choose_origin(&all, keys)?;
    let port = origin.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
    let mut recording = Recording { port, ..Recording::default() };
    for (host, request, response) in all {
        if host == origin {
            recording.add(request, response, keys);
        } else {
            recording.leave_out("other hosts");
        }
    }
    recording.finish()
}

/// One file has one time zone, but not always the same number of decimals.
fn without_zone(time: &str) -> Option<&str> {
    let (date, clock) = time.split_once('T')?;
    let length = clock.find(['Z', '+', '-']).unwrap_or(clock.len());
    Some(&time[..date.len() + 1 + length])
}

/// Browsers write binary content as a JavaScript string, whose escapes need not be valid Unicode.
fn without_lone_surrogates(text: &str) -> String {
    let surrogate = |text: &str| u16::from_str_radix(text.strip_prefix("\\u")?.get(..4)?, 16).ok();
    let mut clean = String::with_capacity(text.len());
    let mut rest = text;

    while let Some(start) = rest.find('\\') {
        clean.push_str(&rest[..start]);
        rest = &rest[start..];

        let next = rest.get(6..).and_then(surrogate);
        let length = match surrogate(rest) {
            Some(0xd800..0xdc00) if matches!(next, Some(0xdc00..0xe000)) => 12,
            Some(0xd800..0xe000) => {
                clean.push('\u{fffd}');
                rest = &rest[6..];
                continue;
            }
            _ if rest[1..].starts_with('\\') => 2,
            _ => 1,
        };
        clean.push_str(&rest[..length]);
        rest = &rest[length..];
    }
    clean + rest
}

fn choose_origin(all: &[(String, Request, Response)], keys: &VisitKeys) -> Result<String, Unusable> {
    // For each host: its writes that answer with something, as beacons do not; all its writes; and its requests.
    let mut scores: BTreeMap<&str, (usize, usize, usize)> = BTreeMap::new();
    for (host, request, response) in all {
        let is_write = !["GET", "HEAD", "OPTIONS", "CONNECT"].contains(&request.method.as_str());
        let has_answer = !response.body.is_empty() || response.headers.get("location").is_some();

        let score = scores.entry(host).or_default();
        score.0 += usize::from(is_write && has_answer);
        score.1 += usize::from(is_write);
        score.2 += 1;
    }

    let Some(origin) = &keys.origin else {
        let best = scores.iter().max_by_key(|(_, score)| **score);
        return Ok(best.map(|(host, _)| (*host).to_owned()).unwrap_or_default());
    };

    let wanted = origin.rsplit("://").next().unwrap_or(origin).trim_end_matches('/').to_ascii_lowercase();
    if !scores.contains_key(wanted.as_str()) {
        let hosts: Vec<&str> = scores.into_keys().collect();
        return Err(Unusable::new(
            format!("has no request to {origin}"),
            format!("its hosts are {}", hosts.join(", ")),
        ));
    }
    Ok(wanted)
}

/// The host, the request and its answer. `None` for a URL that is not HTTP. The error names what is missing.
fn read_entry(entry: &Value) -> Result<Option<(String, Request, Response)>, &'static str> {
    let recorded = &entry["request"];
    let url = recorded["url"].as_str().ok_or("`request.url`")?;
    let method = recorded["method"].as_str().ok_or("`request.method`")?.to_ascii_uppercase();
    let status = &entry["response"]["status"];
    let status = status.as_i64().or_else(|| status.as_str()?.parse().ok()).ok_or("`response.status`")?;

    let Some(address) = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://")) else {
        return Ok(None);
    };
    let address = address.split('#').next().unwrap_or(address);
    let (authority, target) = address.split_at(address.find(['/', '?']).unwrap_or(address.len()));
    let host = authority.rsplit('@').next().unwrap_or(authority).to_ascii_lowercase();

    let target = if target.starts_with('/') { target.to_owned() } else { format!("/{target}") };
    let target = target.split_inclusive(|char: char| !char.is_ascii_graphic()).map(escape_last).collect();
    let mut request = Request { method, target, headers: headers(&recorded["headers"]), body: Vec::new() };

    // HTTP/2 has `:authority` instead, and a header for each cookie.
    let mut cookies: Vec<String> = request.headers.all("cookie").map(str::to_owned).collect();
    if cookies.is_empty() {
        cookies.extend(pairs(&recorded["cookies"]).map(|(name, value)| format!("{name}={value}")));
    }
    request.headers.0.retain(|(name, _)| !["host", "cookie"].contains(&name.to_ascii_lowercase().as_str()));
    request.headers.0.insert(0, ("Host".to_owned(), host.clone()));
    request.headers.0.extend((!cookies.is_empty()).then(|| ("Cookie".to_owned(), cookies.join("; "))));

    add_body(&mut request, &recorded["postData"]);
    Ok(Some((host, request, read_response(&entry["response"], status))))
}

fn escape_last(piece: &str) -> String {
    match piece.char_indices().next_back() {
        Some((start, last)) if !last.is_ascii_graphic() => {
            piece[..start].to_owned() + &percent_encode(&piece[start..])
        }
        _ => piece.to_owned(),
    }
}

fn pairs(list: &Value) -> impl Iterator<Item = (&str, &str)> {
    let list = list.as_array().into_iter().flatten();
    list.filter_map(|pair| Some((pair["name"].as_str()?, pair["value"].as_str().unwrap_or_default())))
}

/// Without the pseudo-headers of HTTP/2.
fn headers(list: &Value) -> Headers {
    let fields = pairs(list).filter(|(name, _)| !name.is_empty() && !name.starts_with(':'));
    let lines = fields.flat_map(|(name, value)| value.split('\n').map(move |line| (name, line.trim())));
    Headers(lines.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
}

fn content(content: &Value) -> Vec<u8> {
    let text = content["text"].as_str().unwrap_or_default();
    let is_base64 = ["encoding", "_encoding"].iter().any(|key| content[key].as_str() == Some("base64"));

    let decoded = is_base64.then(|| BASE64_STANDARD.decode(text.split_whitespace().collect::<String>()).ok());
    decoded.flatten().unwrap_or_else(|| text.as_bytes().to_vec())
}

fn add_content_type(headers: &mut Headers, content: &Value) {
    let mime_type = content["mimeType"].as_str().unwrap_or_default();
    if headers.get("content-type").is_none() && !mime_type.is_empty() {
        headers.0.push(("Content-Type".to_owned(), mime_type.to_owned()));
    }
}

fn add_body(request: &mut Request, posted: &Value) {
    request.body = content(posted);
    add_content_type(&mut request.headers, posted);

    // Recorders store a compressed body as its text.
    if !request.body.starts_with(&[0x1f, 0x8b]) {
        request.headers.0.retain(|(name, _)| !name.eq_ignore_ascii_case("content-encoding"));
    }
    if !request.body.is_empty() {
        return;
    }

    let content_type = request.headers.get("content-type").unwrap_or_default();
    let Some((_, boundary)) = content_type.split_once("boundary=") else {
        let field = |(name, value)| format!("{}={}", percent_encode(name), percent_encode(value));
        request.body = pairs(&posted["params"]).map(field).collect::<Vec<_>>().join("&").into_bytes();
        return;
    };

    let boundary = boundary.trim_matches('"');
    let mut body = String::new();
    for (name, value) in pairs(&posted["params"]) {
        body +=
            &format!("--{boundary}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n");
    }
    request.body = format!("{body}--{boundary}--\r\n").into_bytes();
}

fn read_response(recorded: &Value, status: i64) -> Response {
    let mut headers = headers(&recorded["headers"]);
    add_content_type(&mut headers, &recorded["content"]);

    if headers.get("set-cookie").is_none() {
        let cookie = |(name, value)| ("Set-Cookie".to_owned(), format!("{name}={value}"));
        headers.0.extend(pairs(&recorded["cookies"]).map(cookie));
    }
    if let Some(url) = recorded["redirectURL"].as_str().filter(|url| !url.is_empty())
        && headers.get("location").is_none()
    {
        headers.0.push(("Location".to_owned(), url.to_owned()));
    }

    // An aborted request has the status 0 or -1.
    Response {
        status: status.try_into().unwrap_or_default(),
        headers,
        body: gunzip(content(&recorded["content"])),
    }
}
