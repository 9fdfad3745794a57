//! The tests of this package, in one binary.
