//! Runs the service on real sockets, with the store of its configuration.

use std::error::Error;
use std::io::IsTerminal as _;
use std::process::ExitCode;

use firedrill_daemon::routers::{self, Authentication, Misrouted};
use firedrill_daemon::settings::{self, Settings};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> ExitCode {
    tracing_subscriber::fmt().with_ansi(std::io::stdout().is_terminal()).init();

    if let Err(why) = run().await {
        tracing::error!("{why}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

async fn run() -> Result<(), Box<dyn Error>> {
    let Settings { config, .. } = settings::load(None, std::env::vars_os())?;
    let tokens = Authentication::tokens(&config.server)?;
    let listener = TcpListener::bind(config.server.bind_addr).await?;

    let mut terminate = signal(SignalKind::terminate())?;
    let stop = async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = tokio::signal::ctrl_c() => {}
        }
    };

    let node = firedrill_daemon::open(&config).await?;
    let app = service::routes(&node).nest("/admin", routers::admin(&node, tokens, Misrouted::Forward));
    tokio::spawn(service::report(node.handle(), |report| tracing::info!(?report)));

    Ok(service::serve(node, listener, app, stop).await?)
}
