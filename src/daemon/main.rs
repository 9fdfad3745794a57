//! `firedrilld`: parse, call, exit code.

use std::io::{ErrorKind, IsTerminal as _, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use firedrill_core::config::{Problems, StoreUrl, StoreUrlError};
use firedrill_daemon::args::{Args, DEFAULT_LOG, LogFormat};
use firedrill_daemon::routers::Misrouted;
use firedrill_daemon::settings::{Settings, SettingsError};
use firedrill_daemon::{access, archive, database_url, reset, serve, settings, store};
use tracing_subscriber::EnvFilter;

/// Could not start, or stopped unexpectedly.
const FAILED: u8 = 1;
/// Bad usage or configuration; clap uses it too.
const USAGE: u8 = 2;

/// How long the end waits for a write to the archive's folder, which may hang.
const DISK_LIMIT: Duration = Duration::from_secs(2);

/// What cannot be combined with `--backup` or `--verify`.
const OTHER_COMMANDS: [&str; 11] = [
    "check",
    "keys",
    "seal",
    "remove_future_rows",
    "check_archive",
    "repair",
    "trust_unverified",
    "reset_rows",
    "restore_rows",
    "move_from",
    "accept_loss",
];

// Flags go here, since programs may name every field of `Args`. Clap would take a doc comment for the help's first line.
#[derive(Debug, Parser)]
#[command(name = "firedrilld")]
struct CommandLine {
    #[command(flatten)]
    args: Args,

    /// Add missing postings to statements and balances, and exit
    ///
    /// Use this when the log or POST /netting/reconcile reports such postings. Stop all nodes first, and run it once.
    /// If it finds rows that it cannot verify, it lists them, changes nothing, and exits with 1.
    #[arg(long, conflicts_with_all = ["check", "seal", "remove_future_rows", "check_archive"])]
    #[arg(conflicts_with_all = ["reset_rows", "restore_rows"])]
    repair: bool,

    /// With --repair, accept the rows that it cannot verify, and give them checksums
    ///
    /// Money moves as these rows say. Run --repair alone first, and compare each row that it lists with your callers' records.
    #[arg(long, requires = "repair")]
    #[arg(conflicts_with_all = ["check", "seal", "remove_future_rows", "check_archive", "reset_rows", "restore_rows", "move_from"])]
    trust_unverified: bool,

    /// Remove the issuance rows that cannot be trusted, and exit
    ///
    /// Use this on a stopped node that refuses to start because a row was altered or is missing. The original rows are
    /// saved in a backup table in the store, peers send them again, and the ledger is not changed.
    #[arg(long, conflicts_with_all = ["check", "seal", "remove_future_rows", "check_archive"])]
    reset_rows: bool,

    /// Restore issuance rows that no peer has from a saved table, and exit
    ///
    /// TABLE is the backup table that --reset-rows or --remove-future-rows reported. Altered rows are not restored. Stop
    /// the node first.
    #[arg(long, value_name = "TABLE")]
    #[arg(conflicts_with_all = ["check", "seal", "remove_future_rows", "check_archive", "reset_rows"])]
    restore_rows: Option<String>,

    /// Move an SQLite store into the PostgreSQL of store.url, and exit
    ///
    /// Stop all nodes first, and keep this node's cluster.node_id and store.secret. The target must not have data. The copy is
    /// verified before it is committed, and no node starts on the file afterwards. If the command is interrupted, run it again.
    #[arg(long, value_name = "FILE")]
    #[arg(conflicts_with_all = ["check", "seal", "remove_future_rows", "check_archive", "reset_rows", "restore_rows", "repair"])]
    move_from: Option<PathBuf>,

    /// Let the nodes use a ledger that is a copy, lacks transactions or replaces a lost one, and exit
    ///
    /// Run this once after a restore, or when nodes report loss_not_accepted or not_activated. Make sure first that no node uses
    /// another database. It prints the losses that it gives up, whose payments callers then have to repeat. With PostgreSQL, the
    /// nodes may be running, and one run covers all that refuse the ledger. If there is nothing to accept, it changes nothing.
    ///
    /// If the store has no ledger, or another one than this node has used, the command gives that whole ledger up. Check [store] url
    /// first, and stop the node.
    #[arg(long)]
    #[arg(conflicts_with_all = ["check", "seal", "remove_future_rows", "check_archive", "reset_rows", "restore_rows", "repair", "move_from", "trust_unverified"])]
    accept_loss: bool,

    /// Write a backup of the SQLite store, verify it, and exit
    ///
    /// The node may be running. PATH is a new file, or an existing folder, in which the file is named after the time. No file is
    /// ever overwritten. A backup that fails verification is kept, and the exit code is 1.
    #[arg(long, value_name = "PATH", conflicts_with_all = OTHER_COMMANDS, conflicts_with = "verify")]
    backup: Option<PathBuf>,

    /// Verify the store or a backup without changing it, and exit
    ///
    /// Checks checksums, chains, sums, issuance rows, identity and position, and exits with 1 if any is wrong. Nodes may be
    /// running. BACKUP is an SQLite file of any release, or the postgres:// URL of a restored dump. It needs no configuration
    /// except store.secret.
    #[arg(long, value_name = "BACKUP", conflicts_with_all = OTHER_COMMANDS)]
    verify: Option<Option<String>>,

    /// Print the token of a cluster that has none configured, and exit
    ///
    /// Payments and the control of issuance need it as a bearer token. It follows from the cluster's secret, so it is valid on every
    /// node, and changes with that secret. The node need not be running.
    #[arg(long, conflicts_with_all = OTHER_COMMANDS, conflicts_with_all = ["backup", "verify"])]
    print_token: bool,

    /// Forward requests for a scope to its owner, instead of answering 421
    ///
    /// For callers behind a load balancer. The caller's token is forwarded too, so all nodes need the same tokens.
    #[arg(long)]
    forward: bool,
}

fn main() -> ExitCode {
    let CommandLine {
        args,
        repair,
        trust_unverified,
        reset_rows,
        restore_rows,
        move_from,
        accept_loss,
        backup,
        verify,
        print_token,
        forward,
    } = CommandLine::parse();
    if args.keys {
        return answer(&settings::reference());
    }
    if let Some(file) = &args.check_archive {
        let secret = match settings::store_secret(args.config.as_deref(), std::env::vars_os()) {
            Ok(secret) => secret,
            Err(error) => return refuse(&error),
        };
        return match archive::check(file, secret.as_ref()) {
            Ok(text) => answer(&text),
            Err(error) => complain(&error, FAILED),
        };
    }
    let named_backup = match verify.as_ref().and_then(Option::as_deref).map(backup_url).transpose() {
        Ok(url) => url,
        Err(error) => return complain(&format_args!("--verify {error}"), USAGE),
    };
    let settings = match settings::load(args.config.as_deref(), std::env::vars_os()) {
        Ok(loaded) => loaded,
        Err(SettingsError::Disabled { .. }) if let Some(url) = &named_backup => {
            return verify_alone(&args, url);
        }
        Err(error) => return refuse(&error),
    };
    if print_token {
        return print_own_token(&settings);
    }
    // An empty RUST_LOG is treated as missing, and must not silence errors.
    let log = if args.log.trim().is_empty() { DEFAULT_LOG } else { &args.log };
    let filter = match EnvFilter::try_new(log) {
        Ok(filter) => filter,
        Err(error) => return complain(&format_args!("--log {:?}: {error}; such as info", args.log), USAGE),
    };
    let mut notes = settings.notes();
    match database_url::check(&settings.config) {
        Ok(of_url) => notes.extend(of_url),
        Err(error) if args.check => return complain(&format_args!("{}: {error}", Problems::CODE), USAGE),
        // Opening the store fails with the same words.
        Err(_) => {}
    }
    let misrouted = if forward { Misrouted::Forward } else { Misrouted::Refuse };
    if args.check {
        if let Err(error) = settings.check() {
            return refuse(&error);
        }
        if let Err(error) = store::check_settings(&settings.config) {
            return complain(&format_args!("{}: {error}", Problems::CODE), USAGE);
        }
        if let Err(error) = firedrill_daemon::tls::check(&settings.config, misrouted) {
            return complain(&format_args!("{}: {error}", Problems::CODE), USAGE);
        }
        let notes: String = notes.iter().map(|note| format!("  note: {note}\n")).collect();
        return answer(&format!("{}: the configuration is valid\n{notes}", settings.source_name));
    }
    start_logging(args.log_format, filter);
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return complain(&format_args!("cannot start the async runtime: {error}"), FAILED),
    };

    // These commands would create or change a store that a node refuses.
    let is_maintenance =
        args.remove_future_rows || args.seal || repair || reset_rows || restore_rows.is_some();
    if is_maintenance && let Err(error) = runtime.block_on(store::check_identity(&settings.config)) {
        return complain(&error, FAILED);
    }

    let done = if args.remove_future_rows {
        Some(runtime.block_on(store::remove_future_rows(&settings.config)))
    } else if repair && trust_unverified {
        Some(runtime.block_on(store::repair_trusting_unverified(&settings.config)))
    } else if repair {
        Some(runtime.block_on(store::repair(&settings.config)))
    } else if args.seal {
        Some(runtime.block_on(store::seal(&settings.config)))
    } else if let Some(file) = &move_from {
        let checked = runtime.block_on(store::check_move_source(file, &settings.config));
        Some(checked.and_then(|()| runtime.block_on(store::move_from(file, &settings.config))))
    } else if let Some(target) = &backup {
        Some(runtime.block_on(store::backup(&settings.config, target)))
    } else if verify.is_some() {
        Some(runtime.block_on(store::verify(&settings.config, named_backup.as_ref())))
    } else if accept_loss {
        Some(runtime.block_on(store::accept_loss(&settings.config)))
    } else if reset_rows {
        Some(runtime.block_on(reset::reset_rows(&settings.config)))
    } else {
        restore_rows.map(|copy| runtime.block_on(reset::restore_rows(&settings.config, &copy)))
    };
    // A node logs these when it starts.
    for note in notes.iter().filter(|_| done.is_some()) {
        tracing::warn!("{note}");
    }
    match done {
        Some(Ok(text)) => return answer(&text),
        Some(Err(error)) => return complain(&error, FAILED),
        None => {}
    }
    let served = runtime.block_on(serve::serve(&settings.config, settings.tokens, misrouted));
    runtime.shutdown_timeout(DISK_LIMIT);
    match served {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => complain(&error, FAILED),
    }
}

fn print_own_token(settings: &Settings) -> ExitCode {
    if settings.tokens.is_some() {
        let why = "[server] has tokens, so the node has none of its own: use one of those";
        return complain(&format_args!("{}: {why}", settings.source_name), USAGE);
    }
    answer(&(access::own_token(&settings.config.cluster.secret) + "\n"))
}

/// Reads the argument of `--verify`. Clap's own error would repeat it, with its password.
fn backup_url(text: &str) -> Result<StoreUrl, StoreUrlError> {
    if text.contains("://") || text.starts_with("sqlite:") {
        text.parse()
    } else {
        Ok(StoreUrl::Sqlite(text.to_owned()))
    }
}

/// Verifies a backup on a machine that has no node's configuration.
fn verify_alone(args: &Args, url: &StoreUrl) -> ExitCode {
    let secret = match settings::store_secret(args.config.as_deref(), std::env::vars_os()) {
        Ok(secret) => secret,
        Err(error) => return refuse(&error),
    };
    start_logging(args.log_format, EnvFilter::new(&args.log));

    match tokio::runtime::Runtime::new()
        .map(|runtime| runtime.block_on(store::verify_alone(url, secret.as_ref())))
    {
        Ok(Ok(report)) => answer(&report),
        Ok(Err(error)) => complain(&error, FAILED),
        Err(error) => complain(&format_args!("cannot start the async runtime: {error}"), FAILED),
    }
}

/// Prints the requested text.
fn answer(text: &str) -> ExitCode {
    match std::io::stdout().lock().write_all(text.as_bytes()) {
        Ok(()) => ExitCode::SUCCESS,
        // The reader has seen enough, as in `firedrilld --keys | head`.
        Err(error) if error.kind() == ErrorKind::BrokenPipe => ExitCode::SUCCESS,
        Err(error) => complain(&format_args!("cannot write the answer: {error}"), FAILED),
    }
}

fn refuse(error: &SettingsError) -> ExitCode {
    complain(&format_args!("{}: {error}", error.code()), USAGE)
}

fn complain(error: &dyn std::fmt::Display, code: u8) -> ExitCode {
    #[expect(clippy::print_stderr, reason = "before logging starts, and for people who read no logs")]
    {
        eprintln!("firedrilld: {error}");
    }
    ExitCode::from(code)
}

fn start_logging(format: LogFormat, filter: EnvFilter) {
    let lines = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .with_ansi(std::io::stderr().is_terminal());
    match format {
        LogFormat::Text => lines.init(),
        LogFormat::Json => lines.json().init(),
    }
}
