//! Node `a` serves a store over HTTPS. Every node passes the plain requests of clients on to it.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, ClientConnection, RootCertStore, ServerConfig, ServerConnection, StreamOwned};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

static DISK: Mutex<()> = Mutex::new(());

fn main() -> Result<()> {
    let certificate = CertificateDer::from_pem_file("opt/certificate.pem")?;
    let mut roots = RootCertStore::empty();
    roots.add(certificate.clone())?;

    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder =
        ClientConfig::builder_with_provider(provider.clone()).with_safe_default_protocol_versions()?;
    let client = Arc::new(builder.with_root_certificates(roots).with_no_client_auth());

    if std::env::args().nth(1).as_deref() == Some("a") {
        let key = PrivateKeyDer::from_pem_file("opt/key.pem")?;
        let builder = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
        let server = builder.with_no_client_auth().with_single_cert(vec![certificate], key)?;
        thread::spawn(move || listen(8443, &Arc::new(server), serve));
    }
    listen(8000, &client, forward)
}

fn listen<C: Send + Sync + 'static>(
    port: u16,
    config: &Arc<C>,
    handle: fn(Arc<C>, TcpStream) -> Result<()>,
) -> Result<()> {
    for stream in TcpListener::bind(("0.0.0.0", port))?.incoming() {
        let config = Arc::clone(config);
        thread::spawn(move || handle(config, stream?));
    }
    Ok(())
}

fn read_head(stream: impl Read) -> Result<String> {
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        if reader.read_line(&mut head)? == 0 {
            return Err("the request ends early".into());
        }
    }
    Ok(head)
}

fn forward(config: Arc<ClientConfig>, mut client: TcpStream) -> Result<()> {
    let request = read_head(&client)?;
    let socket = TcpStream::connect("a:8443")?;
    socket.set_read_timeout(Some(Duration::from_secs(1)))?;

    let mut store = StreamOwned::new(ClientConnection::new(config, "a".try_into()?)?, socket);
    store.write_all(request.as_bytes())?;
    io::copy(&mut store, &mut client)?;
    Ok(())
}

fn serve(config: Arc<ServerConfig>, socket: TcpStream) -> Result<()> {
    let mut stream = StreamOwned::new(ServerConnection::new(config)?, socket);
    let request = read_head(&mut stream)?;
    let target = request.split([' ', '/']).nth(2).ok_or("the request has no path")?;

    let value = access(target)?;
    stream
        .write_all(format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{value}", value.len()).as_bytes())?;
    stream.conn.send_close_notify();
    Ok(stream.flush()?)
}

/// Reads `KEY`, or writes `KEY?VALUE`.
fn access(target: &str) -> io::Result<String> {
    let _exclusive = DISK.lock();
    let Some((key, value)) = target.split_once('?') else {
        return Ok(fs::read_to_string(format!("k{target}")).unwrap_or_default());
    };

    fs::write("new", value)?;
    File::open("new")?.sync_all()?;
    fs::rename("new", format!("k{key}"))?;
    File::open(".")?.sync_all()?;
    Ok(value.to_owned())
}
