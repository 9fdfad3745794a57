//! The server of the crate `mini-redis`, which calls it like this.

use mini_redis::{DEFAULT_PORT, Result, server};
use tokio::net::TcpListener;
use tokio::signal::ctrl_c;

#[tokio::main]
async fn main() -> Result<()> {
    let listener = TcpListener::bind(format!("0.0.0.0:{DEFAULT_PORT}")).await?;
    server::run(listener, ctrl_c()).await
}
