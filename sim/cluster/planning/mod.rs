//! What every generator of drills needs: randomness, and a way to plan steps.

pub(crate) mod draw;
pub(crate) mod planned;
