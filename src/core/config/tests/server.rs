//! Who may use the admin server: when tokens are needed, what a token is, and that none is printed.

use super::*;

#[test]
fn beyond_loopback_a_token_is_needed_and_any_kind_will_do() {
    for open in ["0.0.0.0:3000", "[::]:0", "10.0.1.7:3000", "[::ffff:10.0.1.7]:3000"] {
        let bind = format!("[server]\nbind_addr = '{open}'\nallow_plain_http = true\n");
        let problem = problem(&bind);
        assert_eq!((problem.key.as_str(), line(&problem.place)), ("server.bind_addr", 2));
        assert!(problem.message.contains("there is no token"), "{problem}");
        assert!(problem.help.is_some_and(|help| help.contains("FIREDRILL_SERVER__WRITE_TOKENS")));
        assert!(parse(&format!("{bind}write_tokens = []")).is_err(), "an empty list is none");
        for key in ["read_tokens", "write_tokens"] {
            assert!(parse(&format!("{bind}{key} = ['0123456789abcdef']")).is_ok());
            assert!(parse(&format!("{bind}{key}_file = 'tokens'")).is_ok());
        }
    }
    for own in ["127.0.0.1:3000", "127.8.8.8:0", "[::1]:3000", "[::ffff:127.0.0.1]:3000"] {
        assert!(parse(&format!("server.bind_addr = '{own}'")).is_ok(), "{own}");
    }
}

#[test]
fn beyond_loopback_plain_http_has_to_be_chosen() {
    let open = "[server]\nbind_addr = '0.0.0.0:3000'\nwrite_tokens = ['0123456789abcdef']\n";

    for choice in ["", "allow_plain_http = false"] {
        let problem = problem(&format!("{open}{choice}"));
        assert_eq!((problem.key.as_str(), line(&problem.place)), ("server.allow_plain_http", 2));
        assert!(problem.message.contains("clear text"), "{problem}");
    }
    for choice in ["allow_plain_http = true", "tls_cert_file = 'node.crt'\ntls_key_file = 'node.key'"] {
        assert!(parse(&format!("{open}{choice}")).is_ok(), "{choice}");
    }
}

#[test]
fn a_token_that_could_be_guessed_or_not_be_sent_is_named_by_its_place_and_not_shown() {
    for (token, why) in [
        ("hunter2", "is 7 characters long, but at least 16 are needed"),
        ("", "is 0 characters long"),
        ("hunter2 hunter2 hunter2", "has a character that tokens cannot contain"),
        ("hunter2hunter2hunter2é", "has a character that tokens cannot contain"),
    ] {
        let problem = problem(&format!("[server]\nwrite_tokens = ['0123456789abcdef', '{token}']"));
        assert_eq!(problem.key, "server.write_tokens[1]");
        assert!(problem.message.contains(why), "{problem}");
        assert!(!format!("{problem} {problem:?}").contains("hunter2"), "{problem}");
    }
}

#[test]
fn a_token_is_in_no_message_and_no_debug() {
    for wrong in ["'hunter2hunter2hunter2'", "['0123456789abcdef', ['hunter2hunter2hunter2']]", "[hunter2]"] {
        let problems = parse(&format!("[server]\nread_tokens = {wrong}")).unwrap_err();
        assert!(!format!("{problems} {problems:?}").contains("hunter2"), "{problems}");
    }
    let config = parse("server.read_tokens = ['hunter2hunter2hunter2']").unwrap();
    assert!(config.server.read_tokens[0].is(b"hunter2hunter2hunter2"));
    assert!(!config.server.read_tokens[0].is(b"hunter2hunter2hunter3"));
    assert!(!config.server.read_tokens[0].is(b"hunter2hunter2hunter"));
    assert!(!format!("{config:?} {config:#?}").contains("hunter2"));
}

#[test]
fn a_host_is_a_name_alone() {
    for wrong in ["http://web", "web:3000", "web/", "", "we b", "[::1]"] {
        let problem = problem(&format!("server.hosts = ['web', '{wrong}']"));
        assert_eq!(problem.key, "server.hosts[1]");
    }
}
