//! Whole messages of HTTP/1.1, as the built-in clients write and read them.

use std::borrow::Cow;
use std::io::Read;

use httparse::Status;
use serde_json::Value;

const HEADERS_MAX: usize = 128;
/// A body that expands to more than this is cut.
const DECODED_BYTES_MAX: u64 = 16 << 20;

/// Header fields in their order. Names are compared without regard to case.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Headers(pub(crate) Vec<(String, String)>);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Request {
    pub(crate) method: String,
    /// The path with its query.
    pub(crate) target: String,
    pub(crate) headers: Headers,
    pub(crate) body: Vec<u8>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) headers: Headers,
    /// Without its transfer coding, and without gzip.
    pub(crate) body: Vec<u8>,
}

impl Headers {
    pub(super) fn of(parsed: &[httparse::Header<'_>]) -> Self {
        let field = |header: &httparse::Header<'_>| {
            (header.name.to_owned(), String::from_utf8_lossy(header.value).trim().to_owned())
        };
        Self(parsed.iter().map(field).collect())
    }

    pub(crate) fn all<'h>(&'h self, name: &str) -> impl Iterator<Item = &'h str> {
        self.0.iter().filter(move |(own, _)| own.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.all(name).next()
    }

    /// The body at the start of `rest`, and the bytes that it takes. `until_end` is the length of a body that has none of its own.
    fn body(&self, rest: &[u8], until_end: Option<usize>) -> Option<(Vec<u8>, usize)> {
        if self.get("transfer-encoding").is_some_and(|coding| coding.to_ascii_lowercase().contains("chunked"))
        {
            return unchunked(rest);
        }

        let length = self.get("content-length").and_then(|length| length.parse().ok()).or(until_end)?;
        Some((rest.get(..length)?.to_vec(), length))
    }
}

impl Request {
    /// The first request in these bytes, and its length. `None` until it is complete.
    pub(crate) fn parse(bytes: &[u8]) -> Option<(Self, usize)> {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Request::new(&mut headers);
        let Status::Complete(head_length) = head.parse(bytes).ok()? else { return None };

        let headers = Headers::of(head.headers);
        let (body, length) = headers.body(&bytes[head_length..], Some(0))?;
        let request = Self { method: head.method?.to_owned(), target: head.path?.to_owned(), headers, body };
        Some((request, head_length + length))
    }

    pub(crate) fn path(&self) -> &str {
        self.target.split_once('?').map_or(&self.target, |(path, _)| path)
    }

    /// The only request of a connection.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let mut head = format!("{} {} HTTP/1.1\r\n", self.method, self.target);
        for (name, value) in &self.headers.0 {
            head.extend([name, ": ", value, "\r\n"]);
        }
        if !self.body.is_empty() || !["GET", "HEAD"].contains(&self.method.as_str()) {
            head += &format!("Content-Length: {}\r\n", self.body.len());
        }
        head += "Connection: close\r\n\r\n";

        [head.as_bytes(), &self.body].concat()
    }
}

impl Response {
    /// The first final response in these bytes, and its length. `None` until it is complete.
    pub(crate) fn parse(bytes: &[u8], is_to_head: bool, has_ended: bool) -> Option<(Self, usize)> {
        let mut start = 0;
        loop {
            let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
            let mut head = httparse::Response::new(&mut headers);
            let Status::Complete(head_length) = head.parse(&bytes[start..]).ok()? else { return None };
            start += head_length;

            let status = head.code?;
            if status == 100 || (102..200).contains(&status) {
                continue;
            }

            let headers = Headers::of(head.headers);
            let rest = &bytes[start..];
            let (body, length) = if is_to_head || [101, 204, 304].contains(&status) {
                (Vec::new(), 0)
            } else {
                headers.body(rest, has_ended.then_some(rest.len()))?
            };

            let body = if headers.get("content-encoding") == Some("gzip") { gunzip(body) } else { body };
            return Some((Self { status, headers, body }, start + length));
        }
    }

    /// An error in the shape that most APIs give it.
    pub(crate) fn error(status: u16, message: &str) -> Self {
        let body =
            serde_json::json!({ "error": { "type": "api_error", "message": message }, "message": message });
        let headers = Headers(vec![("Content-Type".to_owned(), "application/json".to_owned())]);
        Self { status, headers, body: body.to_string().into_bytes() }
    }

    /// `is_last` announces that the server closes the connection.
    pub(crate) fn to_bytes(&self, is_to_head: bool, is_last: bool) -> Vec<u8> {
        let mut head =
            format!("HTTP/1.1 {} {}\r\n", self.status, if self.status < 400 { "OK" } else { "Error" });
        for (name, value) in &self.headers.0 {
            head.extend([name, ": ", value, "\r\n"]);
        }

        let may_have_body = ![204, 304].contains(&self.status);
        if may_have_body {
            head += &format!("Content-Length: {}\r\n", self.body.len());
        }
        head += if is_last { "Connection: close\r\n\r\n" } else { "\r\n" };

        let body: &[u8] = if may_have_body && !is_to_head { &self.body } else { &[] };
        [head.as_bytes(), body].concat()
    }

    pub(crate) fn text(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.body)
    }

    /// The body, if it is an object or an array of JSON, whatever the content type says.
    /// Whether its JSON reports a failure, as GraphQL and JSON-RPC do with status 200.
    pub(crate) fn reports_error(&self) -> bool {
        let Some(json) = self.json() else { return false };

        let has_message =
            ["error", "errors"].iter().any(|key| has_string(&json[key], &|text| !text.is_empty()));
        let denies_success = ["ok", "success"].iter().any(|key| json[key] == false);
        has_message || denies_success
    }

    pub(crate) fn json(&self) -> Option<serde_json::Value> {
        let body = self.body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&self.body).trim_ascii_start();
        if matches!(body.first(), Some(b'{' | b'[')) { serde_json::from_slice(body).ok() } else { None }
    }

    /// The names and values of the cookies that it sets.
    pub(crate) fn cookies(&self) -> impl Iterator<Item = (&str, &str)> {
        // Some recorders join several of these headers with line breaks.
        let lines = self.headers.all("set-cookie").flat_map(str::lines);
        let pairs = lines.filter_map(|line| line.split(';').next()?.split_once('='));
        pairs.map(|(name, value)| (name.trim(), value.trim()))
    }
}

/// A body that is not gzip after all is left as it is.
pub(super) fn gunzip(body: Vec<u8>) -> Vec<u8> {
    let mut plain = Vec::new();
    let decoded = flate2::read::GzDecoder::new(&body[..]).take(DECODED_BYTES_MAX).read_to_end(&mut plain);
    if decoded.is_ok() { plain } else { body }
}

/// A body that comes in chunks, and the bytes that it takes. `None` until the last chunk is there.
fn unchunked(bytes: &[u8]) -> Option<(Vec<u8>, usize)> {
    let mut body = Vec::new();
    let mut position = 0;
    loop {
        let Status::Complete((start, length)) = httparse::parse_chunk_size(bytes.get(position..)?).ok()?
        else {
            return None;
        };
        let start = position + start;
        let end = start.checked_add(usize::try_from(length).ok()?)?;

        body.extend(bytes.get(start..end)?);
        position = end + "\r\n".len();
        if length == 0 {
            return Some((body, position.min(bytes.len())));
        }
    }
}

/// Whether any string in a value passes a test.
pub(crate) fn has_string(value: &Value, test: &dyn Fn(&str) -> bool) -> bool {
    match value {
        Value::String(text) => test(text),
        Value::Array(elements) => elements.iter().any(|element| has_string(element, test)),
        Value::Object(fields) => fields.values().any(|field| has_string(field, test)),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn parsed(bytes: &[u8], has_ended: bool) -> Option<(u16, String)> {
        Response::parse(bytes, false, has_ended)
            .map(|(response, _)| (response.status, response.text().into()))
    }

    #[test]
    fn answers_are_read_once_they_are_complete() {
        let plain = b"HTTP/1.1 200 OK\r\nContent-Length: 12\r\n\r\n{\"value\":17}";
        assert_eq!(parsed(plain, false), Some((200, "{\"value\":17}".to_owned())));
        assert_eq!(parsed(&plain[..plain.len() - 1], true), None);

        let chunked = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n17\r\n1\r\n8\r\n0\r\n\r\n";
        assert_eq!(parsed(chunked, false), Some((200, "178".to_owned())));

        let continued = b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n";
        assert_eq!(parsed(continued, false), Some((204, String::new())));

        let open = b"HTTP/1.0 404 Not Found\r\n\r\nnothing";
        assert_eq!((parsed(open, false), parsed(open, true)), (None, Some((404, "nothing".to_owned()))));
    }

    proptest! {
        #[test]
        fn a_message_never_ends_behind_its_bytes(chunks in "([0-9a-f]{1,17}|\r\n|x|;){0,12}") {
            let bytes = format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{chunks}");
            let length = Response::parse(bytes.as_bytes(), false, true).map(|(_, length)| length);
            prop_assert!(length <= Some(bytes.len()));
        }
    }
}
