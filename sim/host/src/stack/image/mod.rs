//! Turns the keys of a service that has an `image` into its [`Container`](crate::container::Container).

mod account;
pub(crate) mod cache;
pub(crate) mod keys;
