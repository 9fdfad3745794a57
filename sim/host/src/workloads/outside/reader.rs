//! Reads whole requests from a connection, in whatever pieces they arrive. It looks at each byte once.

use crate::protocols::{Body, HEADERS_MAX, Head, declared_body};
use crate::workloads::http::{Headers, Request};

/// Why the rest of a connection cannot be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unreadable {
    Malformed,
    HeadTooLarge,
    BodyTooLarge,
}

impl Unreadable {
    pub(super) const fn status(self) -> u16 {
        match self {
            Self::Malformed => 400,
            Self::HeadTooLarge => 431,
            Self::BodyTooLarge => 413,
        }
    }

    pub(crate) const fn text(self) -> &'static str {
        match self {
            Self::Malformed => "the request is not HTTP/1.1",
            Self::HeadTooLarge => "the head of the request is larger than 64 KiB",
            Self::BodyTooLarge => "the body of the request is larger than 16 MiB",
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Reader {
    body_bytes_max: usize,
    /// Whether a larger body is an error. Otherwise it is cut.
    refuses_large_body: bool,
    head: Head,
    /// The request whose head has been read, and what is left of its body.
    open: Option<(Request, Body)>,
    expects_continue: bool,
    closes_connection: bool,
}

impl Reader {
    pub(super) fn refusing_above(body_bytes_max: usize) -> Self {
        Self { body_bytes_max, refuses_large_body: true, ..Self::default() }
    }

    pub(crate) fn cutting_at(body_bytes_max: usize) -> Self {
        Self { body_bytes_max, ..Self::default() }
    }

    /// Consumes bytes up to the end of the first request that they complete, and returns that request.
    pub(crate) fn read(&mut self, input: &mut &[u8]) -> Result<Option<Request>, Unreadable> {
        while self.open.is_none() {
            if input.is_empty() {
                return Ok(None);
            }
            self.read_line_of_head(input)?;
        }
        let (request, body) = self.open.as_mut().expect("the loop has waited for it");

        let mut is_too_large = matches!(body, Body::Sized(left) if *left > self.body_bytes_max);
        let mut keep = |data: &[u8]| {
            let room = self.body_bytes_max - request.body.len();
            is_too_large |= data.len() > room;
            request.body.extend(&data[..data.len().min(room)]);
        };
        let is_complete = body.read(input, &mut keep).map_err(|_| Unreadable::Malformed)?;

        if is_too_large && self.refuses_large_body {
            return Err(Unreadable::BodyTooLarge);
        }
        if !is_complete {
            return Ok(None);
        }

        self.expects_continue = false;
        Ok(self.open.take().map(|(request, _)| request))
    }

    /// Whether the client waits for `100 Continue` before it sends the body. That is said once for each request.
    pub(super) fn take_expectation(&mut self) -> bool {
        std::mem::take(&mut self.expects_continue)
    }

    /// Whether the latest request is the last one of its connection.
    pub(super) const fn closes_connection(&self) -> bool {
        self.closes_connection
    }

    fn read_line_of_head(&mut self, input: &mut &[u8]) -> Result<(), Unreadable> {
        let is_first_line = !self.head.bytes().contains(&b'\n');

        // Some clients send an empty line after a body: RFC 9112, section 2.2.
        if self.head.bytes().is_empty() && matches!(input[0], b'\r' | b'\n') {
            *input = &input[1..];
            return Ok(());
        }
        let is_complete = self.head.read_line(input).map_err(|_| Unreadable::HeadTooLarge)?;

        // Parse the first line at once, because a client of another protocol may never send the empty line that ends a head.
        let has_request_line = is_first_line && self.head.bytes().ends_with(b"\n");
        if !is_complete && !has_request_line {
            return Ok(());
        }

        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Request::new(&mut headers);
        if head.parse(self.head.bytes()).map_err(|_| Unreadable::Malformed)?.is_partial() {
            return if is_complete { Err(Unreadable::Malformed) } else { Ok(()) };
        }

        let body = match declared_body(head.headers) {
            Ok(None) => Body::Sized(0),
            Ok(Some(Body::UntilClose)) | Err(_) => return Err(Unreadable::Malformed),
            Ok(Some(body)) => body,
        };
        let request = Request {
            method: head.method.unwrap_or_default().to_owned(),
            target: head.path.unwrap_or_default().to_owned(),
            headers: Headers::of(head.headers),
            body: Vec::new(),
        };

        let has = |name, value: &str| request.headers.all(name).any(|own| own.eq_ignore_ascii_case(value));
        self.expects_continue = has("expect", "100-continue");
        self.closes_connection = has("connection", "close") || head.version == Some(0);

        self.head.clear();
        self.open = Some((request, body));
        Ok(())
    }
}
