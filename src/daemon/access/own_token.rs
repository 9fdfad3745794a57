//! The token of a node that has none configured.
//!
//! It is derived from the cluster's secret, so every node accepts it without any exchange, and it changes when the secret does. It
//! gives its holder nothing that the secret would not, and does not reveal the secret.
//!
//! Spec: docs/cluster/run.md, Lock the port.

use std::path::{Path, PathBuf};

use firedrill_core::config::{ClusterConfig, Config, Secret, Token};
use firedrill_runtime::{StoreError, load_secrets, refusal};
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use tokio::sync::watch;
use tracing::{info, warn};

use super::Tokens;
use crate::files;
use crate::state_folder::{StateFolder, replace_file};

/// All releases in a cluster have to derive the same token, so this must not change.
const PURPOSE: &[u8] = b"firedrill admin token";

/// The token of a cluster whose nodes have none configured. This serves `firedrilld --print-token`, and may change.
#[doc(hidden)]
pub fn own_token(secret: &Secret) -> String {
    let mut mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).expect("HMAC takes a key of any length");
    mac.update(PURPOSE);
    mac.finalize().into_bytes().iter().map(|byte| format!("{byte:02x}")).collect()
}

/// A node's own token, and the file from which its callers read it.
#[derive(Debug)]
pub(crate) struct OwnToken {
    cluster: ClusterConfig,
    /// None on a node with neither issuance nor netting, where no call needs a token.
    file: Option<PathBuf>,
}

impl OwnToken {
    /// Writes the token into the state folder, and logs where.
    pub(crate) fn publish(config: &Config) -> Result<Self, StoreError> {
        let mut own = Self { cluster: config.cluster.clone(), file: None };
        if config.issuance.is_none() && config.netting.is_none() {
            return Ok(own);
        }

        let file = StateFolder::open(config)?.file("token");
        write(&file, &config.cluster.secret)?;
        info!(token_file = %file.display(), "payments and the control of issuance need the bearer token in this file");

        own.file = Some(file);
        Ok(own)
    }

    /// The tokens of all secrets that the node accepts, so that callers have time to follow a new one.
    pub(super) fn tokens(&self) -> Tokens {
        tokens_of(&self.cluster)
    }

    /// Replaces the tokens whenever `cluster.secrets_file` changes. It never returns.
    pub(super) async fn follow(&self, tokens: &watch::Sender<Tokens>) {
        // A pipe can be read only once.
        if !self.cluster.secrets_file.as_ref().is_some_and(|file| Path::new(file).is_file()) {
            return std::future::pending().await;
        }

        let cluster = self.cluster.clone();
        let file = self.file.clone();
        let read = move || {
            let mut cluster = cluster.clone();
            load_secrets(&mut cluster)?;

            if let Some(Err(why)) = file.as_ref().map(|file| write(file, &cluster.secret)) {
                warn!(%why, "the file has an outdated token: use `firedrilld --print-token`");
            }
            Ok(tokens_of(&cluster))
        };
        let replace = |new: Tokens| tokens.send_replace(new.clone()) != new;
        files::follow("the tokens of the admin server", read, replace).await;
    }
}

fn tokens_of(cluster: &ClusterConfig) -> Tokens {
    let secrets = std::iter::once(&cluster.secret).chain(&cluster.accepted_secrets);
    Tokens::for_writing(
        secrets.map(|secret| Token::new(&own_token(secret)).expect("64 hexadecimal digits are a token")),
    )
}

/// Leaves a file alone that has the token already, so that a node can restart on a full disk.
fn write(file: &Path, secret: &Secret) -> Result<(), StoreError> {
    let line = own_token(secret) + "\n";
    if std::fs::read_to_string(file).is_ok_and(|found| found == line) {
        return Ok(());
    }
    replace_file(file, &line).map_err(|why| StoreError(refusal::writing(file, &why)))
}
