//! The valid tokens, from the configuration and from files that change while the node runs.
//!
//! Invariant: naming a file locks the port, even if the file has no token.
//!
//! Spec: docs/cluster/run.md, Lock the port.

use std::collections::BTreeMap;
use std::path::Path;

use firedrill_core::config::{ServerConfig, Token};
use firedrill_runtime::NodeHandle;
use tokio::sync::watch;
use tracing::warn;

use super::Role;
use crate::files::{self, LinesError};

/// The tokens that are valid now. If all their files are empty, no request that needs a token is allowed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tokens(BTreeMap<Role, Vec<Token>>);

impl Tokens {
    /// The tokens of the configuration and its files; none if it names neither, which is only allowed on loopback.
    ///
    /// # Errors
    /// [`LinesError`] says what is wrong with which file.
    pub fn load(config: &ServerConfig) -> Result<Option<Self>, LinesError> {
        let tokens = Source::read(config).add_to(None)?;
        let tokens = Source::payment(config).add_to(tokens)?;
        Source::write(config).add_to(tokens)
    }

    /// Tokens that may do everything.
    pub(super) fn for_writing(tokens: impl Iterator<Item = Token>) -> Self {
        Self([(Role::Write, tokens.collect())].into())
    }

    /// A note for each role whose file is empty, and that has no other token.
    pub(crate) fn notes(&self) -> impl Iterator<Item = String> {
        let empty = self.0.iter().filter(|(_, tokens)| tokens.is_empty());
        empty.map(|(role, _)| {
            format!(
                "{} has no token, so the port stays locked for that role: write one into it",
                role.file_key()
            )
        })
    }

    /// What the sender of a token may do. It is compared with every token, so that the time taken reveals nothing.
    pub(super) fn role_of(&self, sent: &[u8]) -> Option<Role> {
        let is_among = |tokens: &[Token]| tokens.iter().fold(false, |found, token| found | token.is(sent));
        self.0.iter().filter(|(_, tokens)| is_among(tokens)).map(|(role, _)| *role).max()
    }
}

impl Role {
    const fn file_key(self) -> &'static str {
        match self {
            Self::Read => "[server] read_tokens_file",
            Self::Payment => "[server] payment_tokens_file",
            Self::Write => "[server] write_tokens_file",
        }
    }
}

/// Where the tokens of one role come from.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    role: Role,
    listed: &'a [Token],
    file: Option<&'a str>,
}

impl<'a> Source<'a> {
    pub(super) fn read(config: &'a ServerConfig) -> Self {
        Self { role: Role::Read, listed: &config.read_tokens, file: config.read_tokens_file.as_deref() }
    }

    pub(super) fn payment(config: &'a ServerConfig) -> Self {
        let file = config.payment_tokens_file.as_deref();
        Self { role: Role::Payment, listed: &config.payment_tokens, file }
    }

    pub(super) fn write(config: &'a ServerConfig) -> Self {
        Self { role: Role::Write, listed: &config.write_tokens, file: config.write_tokens_file.as_deref() }
    }

    fn add_to(self, others: Option<Tokens>) -> Result<Option<Tokens>, LinesError> {
        let in_file = match self.file {
            Some(file) => read_file(Path::new(file), self.role)?,
            None if self.listed.is_empty() => return Ok(others),
            None => Vec::new(),
        };

        let mut tokens = others.unwrap_or(Tokens(BTreeMap::new()));
        tokens.0.insert(self.role, [self.listed, &in_file].concat());
        Ok(Some(tokens))
    }

    /// Replaces the tokens of this role whenever its file changes. It never returns.
    pub(super) async fn follow(self, tokens: &watch::Sender<Tokens>, node: &NodeHandle) {
        let Self { role, listed, file } = self;

        // A pipe can be read only once, and would look empty from then on.
        let is_pipe = |path: &Path| path.metadata().is_ok_and(|file| !file.is_file() && !file.is_dir());
        let Some(path) = file.map(Path::new).filter(|path| !is_pipe(path)) else {
            return std::future::pending().await;
        };

        let read = {
            let path = path.to_owned();
            let node = node.clone();
            move || {
                let in_file = read_file(&path, role);
                node.meter().token_file_read(role.file_key(), in_file.is_ok());
                in_file
            }
        };

        let mut was_empty = false;
        let replace = |in_file: Vec<Token>| {
            // A program that rewrites the file truncates it first, so one empty read revokes nothing.
            let is_first_empty_read =
                !std::mem::replace(&mut was_empty, in_file.is_empty()) && in_file.is_empty();
            if is_first_empty_read {
                return false;
            }

            let new = [listed, &in_file].concat();
            let has_changed =
                tokens.send_if_modified(|tokens| tokens.0.insert(role, new.clone()) != Some(new));
            if has_changed && in_file.is_empty() {
                warn!(file = %path.display(), "the file is empty, so its tokens are revoked");
            }
            has_changed
        };
        files::follow("the tokens of the admin server", read, replace).await;
    }
}

fn read_file(path: &Path, role: Role) -> Result<Vec<Token>, LinesError> {
    match files::lines(path, role.file_key(), "token", Token::new) {
        Err(LinesError::Empty { .. }) => Ok(Vec::new()),
        tokens => tokens,
    }
}
