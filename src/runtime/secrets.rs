//! The cluster's secrets: read from `[cluster] secrets_file` at the start, and again while the node runs.

use std::convert::Infallible;
use std::path::Path;

use firedrill_core::config::{ClusterConfig, Secret, secret_problem};

use crate::files::{self, LinesError};
use crate::handle::ClusterHandle;

/// Replaces `secret` and `accepted_secrets` with the content of `secrets_file`, if the configuration names one.
///
/// [`Cluster`](crate::Cluster) and [`Driver`](crate::Driver) do this themselves. Call it to check a configuration without starting a
/// node, or in a driver of your own.
///
/// # Errors
/// [`LinesError`] if the file cannot be read, is empty, or has a secret that is too short.
pub fn load_secrets(cluster: &mut ClusterConfig) -> Result<(), LinesError> {
    if let Some(file) = &cluster.secrets_file {
        (cluster.secret, cluster.accepted_secrets) = read(Path::new(file))?;
    }
    Ok(())
}

/// Replaces the secrets of a node whenever the file changes. `cluster` has the secrets that the node started with.
pub(crate) async fn follow(cluster: ClusterConfig, node: ClusterHandle) -> Infallible {
    if let Some(file) = cluster.secrets_file {
        let mut known = (cluster.secret, cluster.accepted_secrets);
        let read = move || read(Path::new(&file));

        files::follow("the secrets of the cluster", read, |new| {
            let is_new = new != known;
            if is_new {
                node.replace_secrets(&new.0, &new.1);
                known = new;
            }
            is_new
        })
        .await;
    }
    std::future::pending().await
}

/// The first line signs, and the others are accepted.
fn read(file: &Path) -> Result<(Secret, Vec<Secret>), LinesError> {
    let mut secrets = files::lines(file, "[cluster] secrets_file", "secret", parse)?;
    let first = secrets.remove(0);
    Ok((first, secrets))
}

fn parse(line: &str) -> Result<Secret, String> {
    let secret = Secret::new(line);
    if secret.is_empty() {
        return Err(
            "has only zero bytes, as in a file that a power loss has damaged: write it again".to_owned()
        );
    }
    secret_problem(line).map_or(Ok(secret), Err)
}
