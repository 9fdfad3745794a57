//! The file in which a node remembers which ledger receives the cluster's issued currency.
//!
//! Spec: src/core/spec/netting.md, What is issued.

use std::io::ErrorKind;
use std::path::PathBuf;

use firedrill_runtime::node::backend::{Query, Recipient, RecipientRecord};
use firedrill_runtime::{Clock as _, StoreError, SystemClock, refusal};
use tokio::task::spawn_blocking;

use crate::state_folder::{StateFolder, replace_file};

/// The file `NODE.credit` of a state folder, which has one line with a [`Recipient`].
#[derive(Debug, Clone)]
pub(super) struct RecipientFile {
    path: PathBuf,
    recorded: Recipient,
}

impl RecipientFile {
    pub(super) fn read(folder: &StateFolder) -> Result<Self, StoreError> {
        let path = folder.file("credit");
        let recorded = match std::fs::read_to_string(&path) {
            Ok(text) => {
                Recipient::parse(text.trim_end()).ok_or_else(|| format!("{} is damaged", path.display()))
            }
            Err(why) if why.kind() == ErrorKind::NotFound => Ok(Recipient::default()),
            Err(why) => Err(refusal::reading(&path, &why)),
        };

        let recorded = recorded.map_err(|why| {
            StoreError(format!(
                "{why}; remove that file, and the node learns again from its peers which ledger is credited"
            ))
        })?;
        Ok(Self { path, recorded })
    }

    /// Makes `ledger` the recipient, in place of every earlier one.
    pub(super) fn replace(&self, ledger: u64) -> Result<(), StoreError> {
        // Peers may know a later generation than this node does. That was a time too, and an earlier one.
        let now_s = u32::try_from(SystemClock::new().now().wall.unix_ms() / 1_000).unwrap_or_default();
        let generation = now_s.max(self.recorded.generation.saturating_add(1));
        self.write(Recipient { generation, ledger })
    }

    fn write(&self, recipient: Recipient) -> Result<(), StoreError> {
        let written = replace_file(&self.path, &format!("{}\n", recipient.encode()));
        written.map_err(|why| StoreError(refusal::writing(&self.path, &why)))
    }
}

impl RecipientRecord for RecipientFile {
    fn recorded(&self) -> Recipient {
        self.recorded
    }

    fn save(&self, recipient: Recipient) -> Query<'_, ()> {
        let file = self.clone();
        Box::pin(async move {
            spawn_blocking(move || file.write(recipient)).await.map_err(|why| StoreError(why.to_string()))?
        })
    }
}
