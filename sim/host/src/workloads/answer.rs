//! Reads the answers of protocols that have lines, and finds the number in an answer.

/// The errors by which Redis and memcached say that they have not run a command.
const REFUSALS: &str = "-MOVED -ASK -TRYAGAIN -CLUSTERDOWN -CROSSSLOT -READONLY -MASTERDOWN -NOREPLICAS -LOADING -BUSY -MISCONF \
    -OOM -NOAUTH -NOPERM -DENIED -WRONGTYPE -NOSCRIPT -EXECABORT CLIENT_ERROR NOT_STORED";

/// Whether a line of no known protocol reports an error. To a read it may be the way to say that nothing is there.
pub(crate) fn is_complaint(line: &str) -> bool {
    let line = line.trim_start().to_ascii_lowercase();
    ["err", "fail"].iter().any(|word| line.starts_with(word))
}

/// Reads an answer of Redis or memcached, whose value may follow on a second line. Returns the equivalent HTTP status and the value,
/// or `None` if the answer is incomplete.
pub(crate) fn line(answer: &[u8]) -> Option<(u16, String)> {
    let text = std::str::from_utf8(answer).ok()?;
    let (first, rest) = text.split_once('\n')?;
    let next = || rest.split_once('\n').map(|(value, _)| (200, value.to_owned()));

    match first.split_whitespace().collect::<Vec<_>>()[..] {
        ["$-1"] => Some((404, String::new())),
        [word, ..] if REFUSALS.split(' ').any(|refusal| refusal == word) => Some((400, String::new())),
        // Key, flags and length. Other servers may have the value there.
        ["VALUE", _, _, _, ..] => next(),
        [word, ..] if word.starts_with('$') => next(),
        // After any other error, the command may or may not have run.
        [word, ..]
            if is_error(word)
                || word.starts_with('-')
                || word.starts_with("ERR")
                || word == "SERVER_ERROR" =>
        {
            Some((500, String::new()))
        }
        _ => Some((200, first.trim_end().to_owned())),
    }
}

/// Custom protocols write `err` or `error` in any case, and often with a colon.
fn is_error(word: &str) -> bool {
    ["err", "error"].iter().any(|error| word.trim_end_matches(':').eq_ignore_ascii_case(error))
}

/// The value that a text gives: its last number. Clients write none with a sign or a fraction.
pub(crate) fn last_number(text: &str) -> Option<u64> {
    let end = text.trim_end_matches(|char: char| !char.is_ascii_digit());
    let before = end.trim_end_matches(|char: char| char.is_ascii_digit());

    // In `key-7` and `v1.7`, these characters only separate.
    let prefix = before.strip_suffix('-').or_else(|| {
        let whole = before.strip_suffix('.')?;
        Some(whole.trim_end_matches(|char: char| char.is_ascii_digit())).filter(|rest| *rest != whole)
    });
    let is_negative_or_fraction = prefix.is_some_and(|prefix| !prefix.ends_with(char::is_alphanumeric));

    if is_negative_or_fraction { None } else { end[before.len()..].parse().ok() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_digits_of_a_negative_number_or_a_fraction_are_no_value() {
        assert_eq!(["-41", "7.41", "{\"value\":-41}"].map(last_number), [None; 3]);
        assert_eq!(["key-41", "v1.41", "It is 41.", "no.41"].map(last_number), [Some(41); 4]);
    }

    #[test]
    fn lines_are_read_as_memcached_writes_them() {
        let status = |answer: &str| line(answer.as_bytes()).map(|(status, _)| status);
        assert_eq!(line(b"STORED\r\n"), Some((200, "STORED".to_owned())));
        assert_eq!((line(b"VALUE 3 0 2\r\n"), status("NOT_STORED\r\n")), (None, Some(400)));
        assert_eq!(line(b"VALUE 3 0 2\r\n17\r\nEND\r\n"), Some((200, "17\r".to_owned())));
        assert_eq!(line(b"VALUE 17\n"), Some((200, "VALUE 17".to_owned())));
        let errors = ["ERROR\r\n", "CLIENT_ERROR bad data chunk\r\n", "SERVER_ERROR out of memory\r\n"];
        assert_eq!(errors.map(status), [Some(500), Some(400), Some(500)]);
        assert_eq!(
            ["error: timeout\n", "Err 7\n", "errors 7\n"].map(status),
            [Some(500), Some(500), Some(200)]
        );
    }

    #[test]
    fn lines_are_read_as_redis_writes_them() {
        assert_eq!(line(b"+OK\r\n"), Some((200, "+OK".to_owned())));
        assert_eq!(line(b"$2\r\n17\r\n"), Some((200, "17\r".to_owned())));
        assert_eq!((line(b"$2\r\n"), line(b"$-1\r\n")), (None, Some((404, String::new()))));
        assert_eq!(line(b"-READONLY You can't write\r\n"), Some((400, String::new())));
        assert_eq!(line(b"-ERR timeout\r\n"), Some((500, String::new())), "it may have been done");
        let around =
            crate::workloads::exchange::Around::try_from("\"value\":\"{value}\"".to_owned()).unwrap();
        let answer = "{\"node\":{\"value\":\"x\",\"value\":\"17\",\"createdIndex\":9}}";
        assert_eq!((around.find(answer), around.find("{\"value\":17}")), (Some(17), None));
        assert_eq!(
            (last_number("17\r"), last_number("{\"key\":\"3\",\"value\":17}"), last_number("-")),
            (Some(17), Some(17), None)
        );
    }
}
