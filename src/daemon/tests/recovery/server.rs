//! A PostgreSQL that belongs to one test, which can copy it and make the copy take over.

use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::Command;

use super::{block_on, outcome, sql};
use crate::support::{free_addr, postgres};

/// PostgreSQL refuses to run as root.
const NOBODY: u32 = 65534;

/// The data folders `primary` and `copy`, whose servers are stopped when this is dropped.
pub(super) struct Server {
    programs: PathBuf,
    dir: PathBuf,
    port: u16,
}

impl Server {
    /// Starts a primary from the programs of the server that the other tests use.
    pub(super) fn start(name: &str) -> Self {
        let shared = block_on(postgres(name));
        let programs = sql(&shared, "SELECT setting FROM pg_config WHERE name = 'BINDIR'").remove(0).into();

        // Not in the target folder, which the server's user may be unable to reach.
        let dir = std::env::temp_dir().join(format!("firedrill-{name}-{}", std::process::id()));
        std::fs::create_dir(&dir).unwrap();
        std::fs::set_permissions(&dir, std::fs::Permissions::from_mode(0o777)).unwrap();

        let server = Self { programs, dir, port: free_addr().port() };
        server.run(
            "initdb",
            &["--no-sync", "--auth=trust", "--encoding=UTF8", "--username=firedrill", "primary"],
        );
        server.serve("primary", server.port);
        server
    }

    pub(super) fn url(&self) -> String {
        url_at(self.port)
    }

    pub(super) fn log(&self) -> String {
        std::fs::read_to_string(self.dir.join("log")).unwrap()
    }

    /// Makes a standby that receives nothing after this moment.
    pub(super) fn make_standby(&self) {
        self.make_snapshot();
        std::fs::write(self.dir.join("copy/standby.signal"), "").unwrap();
    }

    /// Makes a physical copy, which stays on the timeline of the original when it is started.
    pub(super) fn make_snapshot(&self) {
        self.run(
            "pg_basebackup",
            &["--dbname", &self.url(), "--pgdata=copy", "--no-sync", "--checkpoint=fast"],
        );
    }

    /// The primary crashes, and the copy takes its address.
    pub(super) fn fail_over(&self) {
        self.run("pg_ctl", &["-D", "primary", "-m", "immediate", "stop"]);
        self.promote_at(self.port);
    }

    /// Restarts the server that has the address, which after a failover is the copy.
    pub(super) fn crash_and_recover(&self) {
        let data = if self.dir.join("primary/postmaster.pid").exists() { "primary" } else { "copy" };
        self.run("pg_ctl", &["-D", data, "-m", "immediate", "stop"]);
        self.serve(data, self.port);
    }

    /// Starts the copy beside the primary, and returns its URL.
    pub(super) fn serve_copy(&self) -> String {
        let port = free_addr().port();
        self.serve("copy", port);
        url_at(port)
    }

    /// Promotes the standby while the primary goes on, and returns its URL.
    pub(super) fn serve_promoted(&self) -> String {
        let port = free_addr().port();
        self.promote_at(port);
        url_at(port)
    }

    fn promote_at(&self, port: u16) {
        self.serve("copy", port);
        if self.dir.join("copy/standby.signal").exists() {
            self.run("pg_ctl", &["-D", "copy", "promote"]);
        }
    }

    fn serve(&self, data: &str, port: u16) {
        let options = format!("-F -h 127.0.0.1 -p {port} -c unix_socket_directories=");
        self.run("pg_ctl", &["-D", data, "-l", "log", "-o", &options, "start"]);
    }

    fn command(&self, program: &str, args: &[&str]) -> Command {
        let mut command = Command::new(self.programs.join(program));
        command.args(args).current_dir(&self.dir).env_clear().env("HOME", &self.dir);
        if rustix::process::geteuid().is_root() {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }

    fn run(&self, program: &str, args: &[&str]) {
        let (code, output) = outcome(self.command(program, args));
        assert_eq!(code, 0, "{program}: {output}");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        for data in ["primary", "copy"] {
            let _not_running = self.command("pg_ctl", &["-D", data, "-m", "immediate", "stop"]).output();
        }
        let _gone = std::fs::remove_dir_all(&self.dir);
    }
}

fn url_at(port: u16) -> String {
    format!("postgres://firedrill@127.0.0.1:{port}/postgres")
}
