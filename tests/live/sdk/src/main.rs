//! Makes one assertion of each kind, from two threads. The argument names the one that fails.

use antithesis_sdk::prelude::*;
use serde_json::json;

fn main() {
    antithesis_init();
    let fails = std::env::args().nth(1).unwrap_or_default();
    let other = std::thread::spawn(|| assert_reachable!("reachable", &json!({})));
    assert_sometimes!(true, "sometimes", &json!({}));
    assert_sometimes!(false, "never", &json!({}));
    other.join().expect("it does not panic");
    assert_always!(fails != "always", "always", &json!({ "account": 7 }));
    if fails == "unreachable" {
        assert_unreachable!("unreachable", &json!({ "account": 7 }));
    }
}
