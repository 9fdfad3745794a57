//! `[outside.NAME]`: a service on the internet that the stack calls, and the keys by which the calls to a service are judged.
//!
//! Each section becomes a dependency of the stack, so faults, points and the rule `resumes` treat it like any other.
//! Absent: the stand-in and the checks themselves. They are in the package that plays programs.

use serde::{Deserialize, Serialize};

use super::keys::{ANSWER, DELIVERIES, DELIVERY, HOST, IDEMPOTENCY_KEY, KEYS_OF_ANSWER, NO_EFFECT, STAND_IN};
use super::{BuiltInCheck, Section, Service, Stack, Unparsed};
use crate::model::file::{Entry, Fields, Kind, Problems, Table, Value, entry_table, text, texts};

/// The keys that every outside service gets. A provider does not lose its data, so it gets no crash and no power loss.
const DEFAULTS: &str = r#"
    dependency = true
    faults = ["network", "stop", "pause"]
"#;
/// The program of a stand-in's host, which gives `stop` and `pause` a process to act on.
const IDLE_PROGRAM: &str = "program = 'sleep infinity'";

/// What the application promises about the calls that its writes cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the values of the key")]
pub enum Delivery {
    ExactlyOnce,
    AtLeastOnce,
    AtMostOnce,
    BestEffort,
}

impl Delivery {
    const ALL: [Self; DELIVERIES.len()] =
        [Self::ExactlyOnce, Self::AtLeastOnce, Self::AtMostOnce, Self::BestEffort];

    pub(crate) const fn name(self) -> &'static str {
        DELIVERIES[self as usize]
    }

    /// Whether a violation of one of [`BuiltInCheck::OF_EFFECTS`] is a failure.
    pub fn demands(self, check: BuiltInCheck) -> bool {
        assert!(BuiltInCheck::OF_EFFECTS.contains(&check));

        match self {
            Self::ExactlyOnce => true,
            Self::AtLeastOnce => check != BuiltInCheck::NoRepeatedEffect,
            Self::AtMostOnce => check != BuiltInCheck::NoLostEffect,
            Self::BestEffort => false,
        }
    }
}

/// The keys of a service by which its calls are judged.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the keys of the section")]
pub struct EffectKeys {
    pub delivery: Option<Delivery>,
    pub no_effect: Vec<Unparsed>,
    pub idempotency_key: Option<String>,
}

/// What makes a service an outside one.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outside {
    /// The host names for its certificate.
    pub names: Vec<String>,
    /// The routes of its stand-in. `None` if it runs a real server.
    pub answers: Option<Vec<Answer>>,
}

/// An entry of `answer`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the keys of the entry")]
pub struct Answer {
    pub route: Unparsed,
    pub status: u16,
    pub headers: Vec<(String, Unparsed)>,
    pub body: Unparsed,
}

impl EffectKeys {
    pub(super) fn read(fields: &Fields<'_>, problems: &mut Problems) -> Self {
        let routes =
            fields.entry(NO_EFFECT.name).and_then(|entry| texts(entry, Kind::TEXTS, false, problems));

        Self {
            delivery: fields.choice(DELIVERY.name, problems).map(|position| Delivery::ALL[position]),
            no_effect: routes.into_iter().flatten().map(|(route, span)| (route.to_owned(), span)).collect(),
            idempotency_key: fields.text(IDEMPOTENCY_KEY.name, problems).map(str::to_owned),
        }
    }
}

impl Service {
    /// Whether the built-in clients follow its calls. Only they can tell a mock of a provider from a store.
    #[doc(hidden)]
    pub const fn may_have_effects(&self) -> bool {
        self.effects.delivery.is_some()
            || self.outside.is_some()
            || (self.is_dependency && !self.is_ready_made)
    }

    pub(super) fn is_stand_in(&self) -> bool {
        self.outside.as_ref().is_some_and(|outside| outside.answers.is_some())
    }
}

fn read_answer(entry: &Entry, problems: &mut Problems) -> Option<Answer> {
    let route = (entry.key.clone(), entry.key_span);
    let span = entry.node.span;
    if let Value::Text(body) = &entry.node.value {
        return Some(Answer { route, status: 200, headers: Vec::new(), body: (body.clone(), span) });
    }

    let kind = Kind { wants: "a body in quotes, or a table such as { status = 202 }", ..Kind::CONFIG };
    let fields =
        Fields::open(entry_table(entry, kind, problems)?, KEYS_OF_ANSWER, "an answer", span, problems);

    let mut headers = Vec::new();
    for header in fields.table("headers", problems).iter().flat_map(|(_, table)| &table.entries) {
        let is_token = header.key.chars().all(|char| char.is_ascii_alphanumeric() || "-_".contains(char));
        let is_framing =
            ["content-length", "transfer-encoding"].contains(&header.key.to_ascii_lowercase().as_str());
        if !is_token || is_framing {
            problems
                .add(header.key_span, format!("an answer cannot have the header {:?}", header.key), "here")
                .help("write a name of letters, digits and `-`; the stand-in sets the length itself");
        }
        headers
            .push((header.key.clone(), (text(header, Kind::TEXT, problems)?.to_owned(), header.node.span)));
    }

    let status = fields.count("status", problems).and_then(|status| status.try_into().ok());
    let body = fields.text("body", problems).unwrap_or_default().to_owned();
    let body_span = fields.entry("body").map_or(span, |body| body.node.span);
    Some(Answer { route, status: status.unwrap_or(200), headers, body: (body, body_span) })
}

impl Stack {
    /// Adds the service of a section.
    pub(super) fn add_outside(&mut self, (entry, section): (&Entry, &Table), problems: &mut Problems) {
        const OWN_KEYS: [&str; 2] = [HOST.name, ANSWER.name];

        let is_real = ["program", "image"].iter().any(|key| section.get(key).is_some());

        // The other keys of a real server are those of any service, which `add_service` checks.
        let mut own = section.clone();
        own.entries.retain(|entry| !is_real || OWN_KEYS.contains(&entry.key.as_str()));
        let fields =
            Fields::open(&own, STAND_IN, "an outside service without a `program`", entry.key_span, problems);

        if is_real && let Some(answer) = fields.entry(ANSWER.name) {
            problems
                .add(
                    answer.key_span,
                    "an outside service with a `program` has no stand-in",
                    "would have no effect",
                )
                .help("remove one of the two");
        }
        let routes = fields.table(ANSWER.name, problems).map_or(&[][..], |(_, routes)| &routes.entries);
        let answers = routes.iter().filter_map(|route| read_answer(route, problems)).collect();

        // Unknown keys of a stand-in have been reported above, and must not be reported again.
        let mut table = section.clone();
        table.entries.retain(|entry| {
            !OWN_KEYS.contains(&entry.key.as_str())
                && (is_real || STAND_IN.iter().any(|key| key.name == entry.key))
        });
        for defaults in [DEFAULTS, if is_real { "" } else { IDLE_PROGRAM }, super::defaults::DEPENDENCY] {
            super::defaults::lay_under(&mut table, defaults, entry.key_span);
        }
        self.add_service(Section::Service, (entry, &table), problems);

        let before = self.aliases.len();
        if let Some(host) = fields.entry(HOST.name) {
            self.add_aliases(&entry.key, host, problems);
        }
        let mut names: Vec<String> = self.aliases[before..].iter().map(|(name, _)| name.clone()).collect();
        names.push(entry.key.clone());

        let service = self.services.last_mut().expect("one was just added");
        service.outside = Some(Outside { names, answers: if is_real { None } else { Some(answers) } });
    }

    /// Services may call an outside one as they start, so they wait for it, unless it depends on them.
    pub(super) fn wait_for_outside(&mut self) {
        let places = 0..self.services.len();
        let (outside, others): (Vec<usize>, Vec<usize>) =
            places.partition(|place| self.services[*place].outside.is_some());

        for caller in others {
            for &callee in &outside {
                if !self.waits_for(callee, caller) && !self.waits_for(caller, callee) {
                    self.services[caller].depends_on.push(callee);
                }
            }
        }
    }

    /// Reports each `delivery` in a stack without a built-in client, since only the writes of such a client are checked against it.
    pub(super) fn check_deliveries(&self, problems: &mut Problems) {
        if !self.built_in.is_empty() {
            return;
        }
        for entry in self.services.iter().filter_map(|service| service.table.get(DELIVERY.name)) {
            problems
                .add(entry.key_span, "nothing would check this `delivery`", "needs [visit] or [jobs]")
                .help("add one of those sections, or remove this key");
        }
    }
}
