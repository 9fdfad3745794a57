//! The document of the admin server: OpenAPI 3.1, written by hand; a test compares it with the routes.

use axum::http::header;
use axum::response::IntoResponse;

/// The document.
const DOCUMENT: &str = include_str!("openapi.json");

pub(crate) async fn serve() -> impl IntoResponse {
    ([(header::CONTENT_TYPE, "application/json")], DOCUMENT)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::{Value, json};

    use super::*;
    use crate::access::PAYMENT_ROUTES;
    use crate::admin;

    fn document() -> Value {
        serde_json::from_str(DOCUMENT).unwrap()
    }

    #[test]
    fn it_has_every_route_and_no_other() {
        let document = document();
        let told: BTreeSet<(String, String)> = document["paths"]
            .as_object()
            .unwrap()
            .iter()
            .flat_map(|(path, item)| {
                let methods = item.as_object().unwrap().keys().filter(|key| *key != "parameters");
                methods.map(|method| (method.clone(), path.clone()))
            })
            .collect();
        let routes: BTreeSet<(String, String)> =
            admin::routes().list.into_iter().map(|(method, path)| (method.into(), path.into())).collect();
        assert_eq!(told, routes);
    }

    #[test]
    fn it_says_which_token_each_request_needs() {
        let document = document();
        let [read, payment, write] = ["read", "payment", "write"].map(|token| json!({token: []}));
        let routes = admin::routes();
        for (method, path) in &routes.list {
            let is_open = routes.open.iter().any(|(open, _)| open == path);
            assert_eq!(is_open, path.starts_with("/health") || *path == "/metrics", "{path}");
            let needed = match *method {
                "get" if is_open => json!([{}, read, payment, write]),
                "get" => json!([read, payment, write]),
                "post" if PAYMENT_ROUTES.contains(path) => json!([payment, write]),
                _ => json!([write]),
            };
            assert_eq!(document["paths"][path][method]["security"], needed, "{method} {path}");
        }
    }

    #[test]
    fn every_response_allows_new_fields() {
        let document = document();
        for (method, path) in admin::routes().list {
            let mut waiting = vec![document["paths"][path][method].get("responses").unwrap()];
            while let Some(value) = waiting.pop() {
                for keyword in ["additionalProperties", "unevaluatedProperties"] {
                    assert_ne!(value[keyword], false, "{method} {path}: {value}");
                }

                waiting
                    .extend(value["$ref"].as_str().and_then(|reference| document.pointer(&reference[1..])));
                waiting.extend(value.as_object().into_iter().flat_map(|object| object.values()));
                waiting.extend(value.as_array().into_iter().flatten());
            }
        }
    }

    #[test]
    fn it_is_of_this_version_and_every_reference_leads_somewhere() {
        let document = document();
        assert_eq!(document["info"]["version"], env!("CARGO_PKG_VERSION"));
        assert_eq!(document["openapi"], "3.1.0");
        let mut waiting = vec![&document];
        let mut references = 0;
        while let Some(value) = waiting.pop() {
            if let Some(reference) = value.get("$ref").and_then(Value::as_str) {
                let pointer = reference.strip_prefix('#').unwrap();
                assert!(document.pointer(pointer).is_some(), "{reference}");
                references += 1;
            }
            waiting.extend(value.as_object().into_iter().flat_map(|object| object.values()));
            waiting.extend(value.as_array().into_iter().flatten());
        }
        assert!(references > 20, "{references}");
    }
}
