//! The values of a request by name, whether they are in its path, its query, a form, JSON or a header.

use percent_encoding::percent_decode_str;
use serde_json::Value;

use crate::protocols::http_route;
use crate::workloads::http::{Request, gunzip};

/// Names of idempotency keys without that word: those of PayPal, of most of AWS, and of SQS.
const OTHER_KEY_NAMES: [&str; 3] = ["paypal-request-id", "clienttoken", "messagededuplicationid"];

/// The fields by which the protocols of AWS tell operations apart that all have one path.
const OPERATION_FIELDS: [&str; 2] = ["X-Amz-Target", "Action"];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Field {
    /// The levels of a nested field are joined by dots, as in `metadata.order` or `items.0.price`.
    pub(crate) name: String,
    pub(crate) text: String,
    /// Whether it is a number, a boolean or null in JSON. A form has no types, so its numbers count too.
    pub(super) is_literal: bool,
}

/// In the order in which a name is looked up.
#[derive(Debug, Clone, Default)]
pub(crate) struct Fields(pub(crate) Vec<Field>);

pub(super) fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

impl Fields {
    pub(crate) fn of(request: &Request) -> Self {
        let mut fields = Self::default();

        let is_compressed = request.headers.get("content-encoding") == Some("gzip");
        let body = if is_compressed { gunzip(request.body.clone()) } else { request.body.clone() };
        let text = String::from_utf8_lossy(&body);
        let is_form =
            request.headers.get("content-type").is_some_and(|it| it.contains("x-www-form-urlencoded"));

        // curl calls any body a form.
        match serde_json::from_slice(&body) {
            Ok(json @ (Value::Object(_) | Value::Array(_))) => fields.add_json("", &json),
            _ if is_form => fields.add_form(&text),
            _ => fields.add_text("body", &text),
        }

        if let Some((_, query)) = request.target.split_once('?') {
            fields.add_form(query);
        }
        for (name, value) in &request.headers.0 {
            fields.add_text(name, value);
        }
        fields.add_text("path", &decode(request.path()));
        fields
    }

    pub(super) fn add_text(&mut self, name: &str, text: &str) {
        self.0.push(Field { name: name.to_owned(), text: text.to_owned(), is_literal: false });
    }

    fn add_form(&mut self, form: &str) {
        for pair in form.split('&').filter(|pair| !pair.is_empty()) {
            let pair = pair.replace('+', " ");
            let (name, value) = pair.split_once('=').unwrap_or((&pair, ""));

            let text = decode(value);
            let is_literal = serde_json::from_str::<serde_json::Number>(&text).is_ok();
            self.0.push(Field { name: decode(name).replace('[', ".").replace(']', ""), text, is_literal });
        }
    }

    /// serde_json refuses more than 128 levels, which bounds the recursion.
    fn add_json(&mut self, name: &str, value: &Value) {
        let inner = |key: &str| if name.is_empty() { key.to_owned() } else { format!("{name}.{key}") };

        match value {
            Value::Object(members) => {
                members.iter().for_each(|(key, member)| self.add_json(&inner(key), member))
            }
            Value::Array(elements) => {
                for (index, element) in elements.iter().enumerate() {
                    self.add_json(&inner(&index.to_string()), element);
                }
            }
            Value::String(text) => self.add_text(name, text),
            Value::Null | Value::Bool(_) | Value::Number(_) => {
                self.0.push(Field { name: name.to_owned(), text: value.to_string(), is_literal: true });
            }
        }
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Field> {
        self.0.iter().find(|field| field.name.eq_ignore_ascii_case(name))
    }

    /// The route of their request without its ids, such as `POST /v1/charges/*/capture` or `POST /?Action=SendMessage`.
    pub(crate) fn kind(&self, request: &Request) -> String {
        let route = http_route(&request.method, &request.target);
        let is_name =
            |text: &str| text.chars().all(|char| char.is_ascii_alphanumeric() || "._".contains(char));
        let mut operations = self.0.iter().filter(|field| OPERATION_FIELDS.contains(&field.name.as_str()));

        match operations.find(|field| is_name(&field.text)) {
            Some(Field { name, text, .. }) if !route.ends_with('*') => format!("{route}?{name}={text}"),
            _ => route,
        }
    }

    /// The value of the field `own_name` if the file names one, and otherwise of one with a usual name.
    pub(crate) fn idempotency_key(&self, own_name: Option<&str>) -> Option<&str> {
        let has_usual_name = |field: &&Field| {
            let name = field.name.to_ascii_lowercase();
            name.contains("idempoten") || OTHER_KEY_NAMES.contains(&name.as_str())
        };
        let field = own_name.map_or_else(|| self.0.iter().find(has_usual_name), |name| self.get(name))?;

        let is_constant = ["null", "true", "false"].contains(&field.text.as_str());
        if is_constant || field.text.is_empty() { None } else { Some(&field.text) }
    }
}
