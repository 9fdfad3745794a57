//! The small languages inside strings: durations, clock offsets, shares, bandwidths.
//!
//! Each reads one string and says, when it cannot, what is wrong with it; what the value should look like is
//! told by [`super::Kind`].

use std::time::Duration;

use super::written;

/// Longest duration a scenario may name: a year. Longer ones are typing errors.
pub const DURATION_MAX: Duration = Duration::from_secs(366 * 24 * 3600);
/// Farthest that a clock may be off: a hundred years. Machines come back in 1970, or beyond 2038.
pub const OFFSET_MAX: Duration = Duration::from_secs(36_525 * 24 * 3600);
/// One whole, in parts per million.
pub const MILLION: u64 = 1_000_000;

/// A duration such as `90s`, `1m30s`, `250ms`, `6min`: a digit first, a unit always, whole microseconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    length(text, DURATION_MAX, "a year")
}

/// A duration that is not longer than this.
fn length(text: &str, most: Duration, in_words: &str) -> Result<Duration, String> {
    if text.is_empty() {
        return Err("it is empty".into());
    }
    if text.starts_with(['+', '-']) {
        return Err("it has a sign; only clock offsets have one".into());
    }
    if text.chars().all(|c| c.is_ascii_digit() || c == '.' || c == '_') {
        let meant = ["s", "ms"].map(|unit| format!("{text}{unit}"));
        return Err(format!(
            "it has no unit{}",
            did_you_mean(&meant, |meant| length(meant, most, in_words).is_ok())
        ));
    }
    if !text.starts_with(|c: char| c.is_ascii_digit()) {
        return Err("it does not begin with a digit".into());
    }
    let duration = humantime::parse_duration(text).map_err(|error| error.to_string())?;
    if duration > most {
        return Err(format!("it is longer than {in_words}"));
    }
    if !duration.subsec_nanos().is_multiple_of(1000) {
        return Err("it is finer than a microsecond, the resolution of every clock here".into());
    }
    Ok(duration)
}

/// A clock offset such as `+1h` or `-250ms`, in microseconds: a sign first, then a duration.
pub fn offset_us(text: &str) -> Result<i64, String> {
    let (negative, rest) = match text.split_at_checked(1) {
        Some(("+", rest)) => (false, rest),
        Some(("-", rest)) => (true, rest),
        _ => {
            let meant = ["+", "-"].map(|sign| format!("{sign}{text}"));
            return Err(format!("it has no sign{}", did_you_mean(&meant, |meant| offset_us(meant).is_ok())));
        }
    };
    let off = length(rest, OFFSET_MAX, "a hundred years")?;
    let micros = i64::try_from(off.as_micros()).map_err(|_| "it is too long".to_string())?;
    Ok(if negative { -micros } else { micros })
}

/// Two durations, `1ms..20ms`; the first must not exceed the second.
pub fn span(text: &str) -> Result<(Duration, Duration), String> {
    let (low, high) = text.split_once("..").ok_or("it has no \"..\" between two durations")?;
    let low = duration(low.trim()).map_err(|why| format!("{low:?} is not a duration: {why}"))?;
    let high = duration(high.trim()).map_err(|why| format!("{high:?} is not a duration: {why}"))?;
    if low > high {
        return Err("it runs backwards; write the shorter one first".into());
    }
    Ok((low, high))
}

/// A latency, `5ms` or `1ms..20ms`; never 0.
pub fn latency(text: &str) -> Result<(Duration, Duration), String> {
    let (low, high) = if text.contains("..") {
        span(text)?
    } else {
        let only = duration(text)?;
        (only, only)
    };
    if low.is_zero() {
        return Err("it begins at 0; a frame would arrive at the moment it was sent".into());
    }
    Ok((low, high))
}

/// A share such as `0.1%`, in parts per million; 0% to 100%, at most four decimals.
pub fn share_ppm(text: &str) -> Result<u32, String> {
    let Some(number) = text.strip_suffix('%') else {
        // `0.3` may be a fraction of 1 or a percentage without its sign.
        let fraction = decimal(text, 6)
            .ok()
            .and_then(|ppm| u32::try_from(ppm).ok())
            .filter(|ppm| (1..1_000_000).contains(ppm))
            .map(written::share);
        let meant: Vec<String> = fraction.into_iter().chain([format!("{text}%")]).collect();
        return Err(format!("it has no \"%\"{}", did_you_mean(&meant, |meant| share_ppm(meant).is_ok())));
    };
    let ppm = decimal(number.trim_end(), 4)?;
    match u32::try_from(ppm) {
        Ok(ppm) if u64::from(ppm) <= MILLION => Ok(ppm),
        _ => Err("it is more than 100%".into()),
    }
}

/// A clock rate such as `1.01`, in parts per million of true time; 0.5 to 2, at most six decimals.
pub fn rate_ppm(text: &str) -> Result<u32, String> {
    let ppm = decimal(text, 6)?;
    match u32::try_from(ppm) {
        Ok(ppm) if (500_000..=2_000_000).contains(&ppm) => Ok(ppm),
        _ => Err("it is outside 0.5 to 2".into()),
    }
}

/// A bandwidth such as `1MB/s` or `256KiB/s`, in bytes a second; above 0.
pub fn bandwidth(text: &str) -> Result<u64, String> {
    const UNITS: [(&str, u64); 7] = [
        ("KiB/s", 1024),
        ("MiB/s", 1024 * 1024),
        ("kB/s", 1000),
        ("KB/s", 1000),
        ("MB/s", 1_000_000),
        ("GB/s", 1_000_000_000),
        ("B/s", 1),
    ];
    let found = UNITS.iter().find_map(|(unit, bytes)| text.strip_suffix(unit).map(|n| (n, *bytes)));
    let (number, bytes) = found.ok_or("its unit is none of B/s, kB/s, MB/s, GB/s, KiB/s, MiB/s")?;
    let micros = decimal(number.trim_end(), 6)?;
    let total = u128::from(micros) * u128::from(bytes) / u128::from(MILLION);
    match u64::try_from(total) {
        Ok(0) => Err("it is below one byte a second; use a cut to let nothing through".into()),
        Ok(total) => Ok(total),
        Err(_) => Err("it is too large".into()),
    }
}

/// A decimal number times ten to the `places`, without passing through floating point.
fn decimal(text: &str, places: usize) -> Result<u64, String> {
    let (whole, part) = text.split_once('.').unwrap_or((text, ""));
    let digits = |part: &str| part.chars().all(|c| c.is_ascii_digit());
    if whole.is_empty() || !digits(whole) || !digits(part) || (part.is_empty() && text.contains('.')) {
        return Err(format!("{text:?} is not a plain decimal number"));
    }
    if part.len() > places {
        return Err(format!("it has more than {places} decimals"));
    }
    format!("{whole}{part:0<places$}").parse().map_err(|_| "it is too large".to_string())
}

/// What was likely meant, as the end of a sentence; nothing where that could not stand there either.
fn did_you_mean(meant: &[String], reads: impl Fn(&str) -> bool) -> String {
    let meant: Vec<String> =
        meant.iter().filter(|meant| reads(meant)).map(|meant| format!("{meant:?}")).collect();
    match meant.is_empty() {
        true => String::new(),
        false => format!("; did you mean {}?", meant.join(" or ")),
    }
}

/// A duration in the shortest words, for messages.
pub fn words(duration: Duration) -> String {
    humantime::format_duration(duration).to_string()
}

#[cfg(test)]
mod tests {
    use firedrill_world::{HostClock, Instant, WallTime};
    use proptest::prelude::*;

    use super::*;

    const MOST_US: i64 = 1_000_000 * OFFSET_MAX.as_secs().cast_signed();

    #[test]
    fn durations_begin_with_a_digit_and_carry_a_unit() {
        assert_eq!(duration("90s"), Ok(Duration::from_secs(90)));
        assert_eq!(duration("1m30s"), Ok(Duration::from_secs(90)));
        assert_eq!(duration("6min"), Ok(Duration::from_secs(360)));
        assert_eq!(duration("250ms"), Ok(Duration::from_millis(250)));
        for wrong in ["", "90", "1.5", "s", "ninety", "-1s", "+1s", "1ns", "2000y", "1 parsec"] {
            assert!(duration(wrong).is_err(), "{wrong:?}");
        }
    }

    #[test]
    fn clock_offsets_carry_a_sign() {
        assert_eq!(offset_us("+1h"), Ok(3_600_000_000));
        assert_eq!(offset_us("-250ms"), Ok(-250_000));
        assert!(offset_us("1h").unwrap_err().contains("\"+1h\""));
    }

    #[test]
    fn a_clock_can_be_off_by_a_hundred_years() {
        let shows = |text| WallTime::AT_START.offset_micros(offset_us(text).unwrap()).unix_ms();
        assert_eq!(shows("-56y"), 0, "back to where Unix time begins");
        assert!(shows("+12y1month") > i64::from(i32::MAX) * 1_000, "beyond 2038");
        assert_eq!(offset_us("-101y").unwrap_err(), "it is longer than a hundred years");
        assert_eq!(duration("2y").unwrap_err(), "it is longer than a year");
    }

    #[test]
    fn what_is_suggested_can_be_read() {
        assert_eq!(duration("90").unwrap_err(), "it has no unit; did you mean \"90s\" or \"90ms\"?");
        assert_eq!(duration("99999999").unwrap_err(), "it has no unit; did you mean \"99999999ms\"?");
        assert_eq!(duration("9".repeat(30).as_str()).unwrap_err(), "it has no unit");
        assert_eq!(offset_us("99999999h").unwrap_err(), "it has no sign");
        assert_eq!(offset_us("soon").unwrap_err(), "it has no sign");
        assert_eq!(share_ppm("7").unwrap_err(), "it has no \"%\"; did you mean \"7%\"?");
        assert_eq!(share_ppm("700").unwrap_err(), "it has no \"%\"");
        assert_eq!(share_ppm("0.3").unwrap_err(), "it has no \"%\"; did you mean \"30%\" or \"0.3%\"?");
    }

    #[test]
    fn latency_is_one_duration_or_a_range_and_never_zero() {
        let ms = Duration::from_millis;
        assert_eq!(latency("5ms"), Ok((ms(5), ms(5))));
        assert_eq!(latency("1ms..20ms"), Ok((ms(1), ms(20))));
        for wrong in ["0ms", "0s..5ms", "20ms..1ms", "1..2ms", "1ms.."] {
            assert!(latency(wrong).is_err(), "{wrong:?}");
        }
    }

    #[test]
    fn shares_rates_and_bandwidths_are_exact() {
        assert_eq!(share_ppm("0.1%"), Ok(1000));
        assert_eq!(share_ppm("100%"), Ok(1_000_000));
        assert!(share_ppm("100.1%").is_err() && share_ppm("0.1").is_err() && share_ppm("-1%").is_err());
        assert_eq!(rate_ppm("1.01"), Ok(1_010_000));
        assert!(rate_ppm("0.4").is_err() && rate_ppm("2.1").is_err() && rate_ppm("1.").is_err());
        assert_eq!(bandwidth("1MB/s"), Ok(1_000_000));
        assert_eq!(bandwidth("1.5KiB/s"), Ok(1536));
        assert!(bandwidth("0B/s").is_err() && bandwidth("1Mbit").is_err());
    }

    proptest! {
        #[test]
        fn no_text_panics(text in "\\PC*") {
            let _ = (duration(&text), offset_us(&text), latency(&text), share_ppm(&text), rate_ppm(&text));
            let _ = (bandwidth(&text), span(&text));
        }

        #[test]
        fn no_clock_that_a_file_sets_overflows(off in -MOST_US..=MOST_US, by in -MOST_US..=MOST_US, run_us in 0..=MOST_US) {
            let mut clock = HostClock::new(WallTime::AT_START.offset_micros(off));
            let at = Instant::from_micros(run_us.unsigned_abs());
            clock.step(at, by);
            let shows = clock.read(at).wall.unix_micros();
            prop_assert_eq!(shows, WallTime::AT_START.unix_micros() + off + by + run_us);
        }

        #[test]
        fn what_is_said_in_words_reads_back(micros in 1_u64..31_000_000_000_000) {
            let duration = Duration::from_micros(micros);
            prop_assert_eq!(super::duration(&words(duration)), Ok(duration));
        }
    }
}
