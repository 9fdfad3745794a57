//! The entries of `answer`: which requests each one matches, and what it replies.

use firedrill::file::Problems;
use firedrill::scenario::stack::{Answer, Unparsed};

use super::fields::{Fields, decode};
use super::template::Template;
use crate::workloads::http::Request;

/// Requests such as `POST /v1/customers/{customer}/cards?type=visa`, or all of them for `*`.
#[derive(Debug, Clone, Default)]
pub(crate) struct Pattern {
    /// `None` matches any.
    method: Option<String>,
    segments: Vec<Segment>,
    /// Whether the path may go on after those segments.
    has_rest: bool,
    /// The values that fields must have.
    conditions: Vec<(String, String)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Segment {
    Text(String),
    /// `*`, or a name in braces.
    Any(Option<String>),
}

#[derive(Debug, Clone)]
pub(super) struct Route {
    pattern: Pattern,
    pub(super) status: u16,
    pub(super) headers: Vec<(String, Template)>,
    pub(super) body: Template,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Routes {
    /// The more specific ones first.
    all: Vec<Route>,
    /// The name that the file gives to the idempotency key.
    pub(super) idempotency_key: Option<String>,
}

fn segments_of(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|segment| !segment.is_empty())
}

impl Pattern {
    pub(crate) fn read((text, span): &Unparsed, problems: &mut Problems) -> Option<Self> {
        let pattern = Self::parse(text);
        if pattern.is_none() {
            problems.add(*span, format!("{text:?} is no route"), "here").help(
                "write a method and a path, such as \"POST /v1/charges\" or \"GET /v1/charges/{charge}\"",
            );
        }
        pattern
    }

    pub(in crate::workloads) fn parse(text: &str) -> Option<Self> {
        if text == "*" {
            return Some(Self { has_rest: true, ..Self::default() });
        }

        let (method, target) = text.split_once(' ')?;
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let is_method = !method.is_empty() && method.bytes().all(|byte| byte.is_ascii_uppercase());
        if !is_method || !path.starts_with('/') || path.contains(' ') {
            return None;
        }

        let mut pattern = Self { method: Some(method.to_owned()), ..Self::default() };
        for segment in segments_of(path) {
            let name = segment.strip_prefix('{').and_then(|rest| rest.strip_suffix('}'));
            match name {
                _ if pattern.has_rest => return None,
                Some(name) => pattern.segments.push(Segment::Any(Some(name.to_owned()))),
                None if segment == "**" => pattern.has_rest = true,
                None if segment == "*" => pattern.segments.push(Segment::Any(None)),
                None if segment.contains(['{', '}', '*']) => return None,
                None => pattern.segments.push(Segment::Text(decode(segment))),
            }
        }

        for condition in query.split('&').filter(|condition| !condition.is_empty()) {
            let (name, value) = condition.split_once('=').unwrap_or((condition, ""));
            pattern.conditions.push((name.to_owned(), value.to_owned()));
        }
        Some(pattern)
    }

    pub(crate) fn matches(&self, request: &Request, fields: &Fields) -> bool {
        let mut actual = segments_of(request.path());
        let fits = |segment: &Segment| match (segment, actual.next()) {
            (_, None) => false,
            (Segment::Text(text), Some(actual)) => *text == decode(actual),
            (Segment::Any(_), Some(_)) => true,
        };
        let has_path = self.segments.iter().all(fits) && (self.has_rest || actual.next().is_none());

        let holds = |(name, value): &(String, String)| fields.get(name).is_some_and(|it| it.text == *value);
        has_path
            && self.method.as_ref().is_none_or(|method| *method == request.method)
            && self.conditions.iter().all(holds)
    }

    fn names(&self) -> impl Iterator<Item = (usize, &str)> {
        self.segments.iter().enumerate().filter_map(|(position, segment)| match segment {
            Segment::Any(name) => Some((position, name.as_deref()?)),
            Segment::Text(_) => None,
        })
    }

    /// The most specific route wins. The order in the file cannot decide, since a finding may have its keys sorted.
    fn specificity(&self) -> impl Ord + use<> {
        let texts = self.segments.iter().filter(|segment| matches!(segment, Segment::Text(_))).count();
        (texts, !self.has_rest, self.segments.len(), self.conditions.len(), self.method.is_some())
    }
}

impl Route {
    fn read(answer: &Answer, problems: &mut Problems) -> Option<Self> {
        let pattern = Pattern::read(&answer.route, problems)?;
        let names: Vec<&str> = pattern.names().map(|(_, name)| name).collect();

        let has_type = answer.headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("content-type"));
        let mut template = |(text, span): &Unparsed, is_body| {
            let parsed = if is_body && !has_type {
                Template::of_body(text, &names)
            } else {
                Template::of_any(text, &names)
            };
            parsed
                .map_err(|why| _ = problems.add(*span, format!("this answer cannot be read: {why}"), "here"))
                .ok()
        };

        let body = template(&answer.body, true)?;
        let mut headers = Vec::new();
        for (name, value) in &answer.headers {
            headers.push((name.clone(), template(value, false)?));
        }
        if !has_type {
            headers.push(("Content-Type".to_owned(), Template::literal(body.media_type())));
        }
        Some(Self { pattern, status: answer.status, headers, body })
    }
}

impl Routes {
    pub(crate) fn read(answers: &[Answer], idempotency_key: Option<String>, problems: &mut Problems) -> Self {
        // Routes that are equally specific are ordered by their text, so that the order in the file never matters.
        let mut sorted: Vec<&Answer> = answers.iter().collect();
        sorted.sort_by_key(|answer| &answer.route.0);

        let mut all: Vec<Route> =
            sorted.into_iter().filter_map(|answer| Route::read(answer, problems)).collect();
        all.sort_by_key(|route| std::cmp::Reverse(route.pattern.specificity()));
        Self { all, idempotency_key }
    }

    /// The route of a request. The segments that it names become fields, with their braces.
    pub(super) fn find(&self, request: &Request, fields: &mut Fields) -> Option<&Route> {
        let route = self.all.iter().find(|route| route.pattern.matches(request, fields))?;

        let segments: Vec<&str> = segments_of(request.path()).collect();
        for (position, name) in route.pattern.names() {
            fields.add_text(&format!("{{{name}}}"), &decode(segments[position]));
        }
        Some(route)
    }
}

/// A route that would match a request of this kind. The answer to a request for one object has that object's id.
pub(super) fn suggest(kind: &str) -> String {
    kind.strip_suffix('*').map_or_else(|| kind.to_owned(), |collection| format!("{collection}{{id}}"))
}
