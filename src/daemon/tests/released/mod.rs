//! What earlier releases stored and answered, against this version.
