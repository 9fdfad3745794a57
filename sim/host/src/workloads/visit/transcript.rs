//! A request with its answer, as a finding shows them.

use firedrill::record::{ExchangeRole, ShownExchange};

use super::credentials::is_credential;
use super::parts::{self, Place};
use crate::workloads::http::{Request, Response};
use crate::workloads::io::{NO_ANSWER, NoAnswer};

/// Words in the error of an RPC that refuses a session. Such an answer has status 200.
const SIGN_IN_WORDS: [&str; 8] =
    ["auth", "forbidden", "sign in", "signed in", "log in", "login", "session", "token"];

#[derive(Debug, Clone)]
pub(super) struct Transcript {
    pub(super) request: Request,
    pub(super) answer: Result<Response, NoAnswer>,
}

impl Transcript {
    /// What came of the request, without anything that differs from one drill to the next.
    pub(super) fn symptom(&self) -> String {
        match &self.answer {
            Ok(response) if response.status < 300 && response.reports_error() => "an error".to_owned(),
            Ok(response) => format!("status {}", response.status),
            Err(_) => NO_ANSWER.to_owned(),
        }
    }

    /// The [symptom](Self::symptom), or the reason why there was no answer.
    pub(super) fn outcome(&self) -> String {
        self.answer.as_ref().map_or_else(|why| why.text().to_owned(), |_| self.symptom())
    }

    /// Whether the service asks the user to sign in, or redirects to a page that may do so.
    pub(super) fn is_signed_out(&self) -> bool {
        let Ok(response) = &self.answer else { return false };
        let text = response.text().to_lowercase();

        let is_refused_rpc = response.reports_error() && SIGN_IN_WORDS.iter().any(|word| text.contains(word));
        [401, 403, 302, 303, 307].contains(&response.status) || response.status < 300 && is_refused_rpc
    }

    /// Whether the service could not serve the request, so that the answer says nothing about its data.
    pub(super) fn is_unserved(&self) -> bool {
        self.answer.as_ref().map_or(true, |response| response.status >= 500)
    }

    /// Headers and credentials are left out.
    pub(super) fn shown(&self, role: ExchangeRole) -> ShownExchange {
        let answer = match &self.answer {
            Ok(response) => format!("{} {}", response.status, response.text()),
            Err(why) => why.text().to_owned(),
        };
        ShownExchange { role, request: show_request(&self.request), answer, focus: String::new() }
    }
}

/// The method, the target and the body, without credentials.
pub(in crate::workloads) fn show_request(request: &Request) -> String {
    let mut shown = request.method.clone();
    for (place, parts) in parts::split(request) {
        if matches!(place, Place::Target | Place::Body) {
            shown.push(' ');
            shown.extend(parts.iter().map(|part| if is_credential(part) { "***" } else { &part.raw }));
        }
    }
    shown
}
