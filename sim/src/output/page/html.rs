//! A page: one file with its data, its style and its scripts.

use std::fmt::Write as _;

use serde::Serialize;

/// What every kind of page looks like.
const STYLE: &str = include_str!("style.css");
/// What every kind of page can do.
pub const COMMON: &str = include_str!("common.js");
/// A page around data and scripts.
pub fn html(title: &str, data: &impl Serialize, scripts: &[&str]) -> String {
    // Plain data: it always has a text. Without this sign nothing in it can end the script it stands in.
    let data = serde_json::to_string(data).unwrap_or_default().replace('<', "\\u003c");
    let mut page = String::with_capacity(data.len() + 200_000);
    let title = title.replace('&', "&amp;").replace('<', "&lt;");
    let _ = write!(
        page,
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <link rel=\"icon\" href=\"data:,\">\n<title>{title} · firedrill</title>\n<style>\n{STYLE}</style>\n</head>\n\
         <body>\n<noscript>This page draws with JavaScript; everything it needs is in the file.</noscript>\n\
         <script id=\"data\" type=\"application/json\">{data}</script>\n<script type=\"module\">\n"
    );
    for script in scripts {
        page.push_str(script);
        page.push('\n');
    }
    page.push_str("</script>\n</body>\n</html>\n");
    page
}
