//! Every test that uses the simulator from outside, in one binary: each further one would be linked on its own.

mod register;
mod released;
