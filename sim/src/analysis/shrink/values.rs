//! The numbers in the values of a verb.

use std::time::Duration;

use super::numbers::{COUNTS, OFFSETS, SHARES, TIMES};
use crate::model::file::{Form, Key};
use crate::model::scenario::Value;

/// In what a value is counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// Whole things.
    Count,
    /// Microseconds, either way.
    Offset,
    /// Parts per million.
    Share,
    /// Microseconds.
    Time,
}

impl Unit {
    /// None where a smaller number would be no milder, as with clock rates.
    pub const fn of(key: &Key) -> Option<Self> {
        let form = key.kind.form;
        if let Form::Count(..) = form {
            Some(Self::Count)
        } else if let Form::Offset = form {
            Some(Self::Offset)
        } else if let Form::Share = form {
            Some(Self::Share)
        } else if let Form::Duration | Form::Latency = form {
            Some(Self::Time)
        } else {
            None
        }
    }

    /// The least worth trying.
    pub const fn floor(self) -> u64 {
        match self {
            Self::Count | Self::Offset => 1,
            Self::Time => 1_000,
            Self::Share => 10_000,
        }
    }

    /// The steps in which people count it.
    pub const fn grains(self) -> &'static [u64] {
        match self {
            Self::Count => COUNTS,
            Self::Offset => OFFSETS,
            Self::Share => SHARES,
            Self::Time => TIMES,
        }
    }
}

/// Shows the number in a value to `change`, where there is one.
pub fn visit(value: &mut Value, change: &mut dyn FnMut(&mut u64)) {
    match value {
        Value::Offset(us) => signed(us, change),
        Value::Count(count) => change(count),
        Value::Ppm(ppm) => share(ppm, change),
        Value::Duration(long) => time(long, change),
        Value::Range(low, high) => {
            time(high, change);
            *low = (*low).min(*high);
        }
        Value::Truth(_)
        | Value::Text(_)
        | Value::Bandwidth(_)
        | Value::Address(_)
        | Value::Target(_)
        | Value::Groups(_)
        | Value::Kinds(_)
        | Value::Config(_) => {}
    }
}

/// A time, in microseconds.
pub fn time(time: &mut Duration, change: &mut dyn FnMut(&mut u64)) {
    let mut us = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
    change(&mut us);
    *time = Duration::from_micros(us);
}

/// A share, in parts per million.
pub fn share(ppm: &mut u32, change: &mut dyn FnMut(&mut u64)) {
    let mut number = u64::from(*ppm);
    change(&mut number);
    // More than everything is not a share.
    *ppm = u32::try_from(number.min(1_000_000)).unwrap_or(*ppm);
}

/// A number whose sign stays.
pub fn signed(number: &mut i64, change: &mut dyn FnMut(&mut u64)) {
    let mut size = number.unsigned_abs();
    change(&mut size);
    let size = i64::try_from(size).unwrap_or(i64::MAX);
    *number = if *number < 0 { -size } else { size };
}
