//! A private CA, made with the openssl command.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::scratch;

pub(super) const VALID: &str = "-startdate 20200101000000Z -enddate 21000101000000Z";
pub(super) const VALID_UNTIL_S: u64 = 4_102_444_800;
pub(super) const EXPIRED: &str = "-startdate 20200101000000Z -enddate 20210101000000Z";
pub(super) const FUTURE: &str = "-startdate 20990101000000Z -enddate 21000101000000Z";
pub(super) const LOOPBACK: &str = "IP:127.0.0.1";

const REQUEST: &str = "req -config ca.cnf -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
/// Only `openssl ca` can set both dates in every version, and it needs this file.
const CONFIG: &str = "
[req]
distinguished_name = names
[names]
commonName = supplied
[ca]
default_ca = own
[own]
database = index
serial = serial
new_certs_dir = .
certificate = ca.crt
private_key = ca.key
default_md = sha256
policy = names
unique_subject = no
copy_extensions = copy
x509_extensions = leaf
[root]
basicConstraints = critical,CA:TRUE
keyUsage = keyCertSign
subjectKeyIdentifier = hash
[leaf]
authorityKeyIdentifier = keyid
";

pub(super) struct Authority {
    name: String,
    folder: PathBuf,
}

impl Authority {
    pub(super) fn new(name: &str) -> Self {
        let authority = Self { name: name.to_owned(), folder: scratch(&format!("tls-{name}")) };
        for (file, text) in [("ca.cnf", CONFIG), ("index", ""), ("serial", "01")] {
            fs::write(authority.folder.join(file), text).unwrap();
        }
        authority.openssl(&format!(
            "{REQUEST} -x509 -extensions root -subj /CN={name} -keyout ca.key -out ca.crt"
        ));
        authority
    }

    /// A folder for a node, with `tls.crt`, `tls.key` and `ca.crt`.
    pub(super) fn issue(&self, node: &str, names: &str, dates: &str) -> PathBuf {
        self.openssl(&format!(
            "{REQUEST} -subj /CN=node -addext subjectAltName={names} -keyout tls.key -out tls.csr"
        ));
        self.openssl(&format!("ca -config ca.cnf -batch -notext {dates} -in tls.csr -out tls.crt"));

        let folder = scratch(&format!("tls-{}-{node}", self.name));
        copy(&["tls.crt", "tls.key", "ca.crt"], &self.folder, &folder);
        folder
    }

    /// Gives the CA's own certificate other dates, under the same key.
    pub(super) fn redate(&self, dates: &str) {
        self.openssl(&format!("req -config ca.cnf -new -key ca.key -subj /CN={} -out ca.csr", self.name));
        self.openssl(&format!(
            "ca -config ca.cnf -batch -notext -selfsign -extensions root {dates} -in ca.csr -out ca.crt"
        ));
    }

    fn openssl(&self, args: &str) {
        let output =
            Command::new("openssl").args(args.split(' ')).current_dir(&self.folder).output().unwrap();
        assert!(output.status.success(), "{args}: {output:?}");
    }
}

/// The dates of a certificate that expires after this many seconds.
pub(super) fn expiring_in(seconds: u64) -> String {
    let script =
        format!("import time; print(time.strftime('%Y%m%d%H%M%SZ', time.gmtime(time.time() + {seconds})))");
    let output = Command::new("python3").args(["-c", &script]).output().unwrap();
    format!("-startdate 20200101000000Z -enddate {}", String::from_utf8(output.stdout).unwrap().trim())
}

pub(super) fn copy(files: &[&str], from: &Path, to: &Path) {
    for file in files {
        fs::copy(from.join(file), to.join(file)).unwrap();
    }
}
