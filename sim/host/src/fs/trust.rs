//! Adds the authority of outside services to each bundle of CA certificates, when a host first looks that file up.
//!
//! Many clients bring a bundle of their own, so bundles are known by their content. The real file never changes.

use super::{FileSystem, Ino};
use crate::tls::authority;

const EXTENSIONS: [&str; 4] = [".pem", ".crt", ".cer", ".bundle"];
/// The chain of a server has at most a handful of certificates, and a bundle has dozens.
const CERTIFICATES_MIN: usize = 8;
/// Mozilla's bundle has about 250 KiB.
const BYTES_MAX: u64 = 4 << 20;

impl FileSystem {
    /// `ino` has just been read from below the disk, under this name.
    pub(super) fn extend_if_bundle(&mut self, ino: Ino, name: &[u8]) {
        let has_extension = || EXTENSIONS.iter().any(|extension| name.ends_with(extension.as_bytes()));
        if !self.trusts_authority || !has_extension() {
            return;
        }
        let Some(length) = self.data(ino).map(|data| data.length).filter(|length| *length <= BYTES_MAX)
        else {
            return;
        };

        let content = self.peek(ino, 0, length as usize);
        let certificates = String::from_utf8_lossy(&content).matches("-----BEGIN CERTIFICATE-----").count();
        if certificates >= CERTIFICATES_MIN {
            self.edit(ino, |data, base| data.write(length, authority::pem().as_bytes(), base));
            // Otherwise the faults of a disk would take the bundle for a file that a program has written.
            self[ino].ctime = super::base::age();
        }
    }
}
