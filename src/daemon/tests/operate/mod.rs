//! What an operator does: database URLs, backup and restore, the files in `deploy`.
