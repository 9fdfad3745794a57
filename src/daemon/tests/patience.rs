//! The HTTP client of these tests waits for a slow node, and not for one that is stuck.

use std::io::{self, BufRead as _, BufReader, ErrorKind, Write as _};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use crate::support::read_response;

/// Reads from a server that responds only after its metrics were read once for each of these counts of store requests.
fn read_from_slow_server(counts: &'static [u32]) -> io::Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let mut client = TcpStream::connect(listener.local_addr()?)?;
    client.set_read_timeout(Some(Duration::from_millis(10)))?;
    let (mut request, _) = listener.accept()?;

    std::thread::spawn(move || {
        for (position, count) in counts.iter().enumerate() {
            let (mut scrape, _) = listener.accept()?;
            // Closing a socket with unread data would reset the connection.
            BufReader::new(&scrape).lines().map_while(Result::ok).find(String::is_empty);

            if position + 1 == counts.len() {
                request.write_all(b"done")?;
                request.shutdown(std::net::Shutdown::Write)?;
            }
            writeln!(scrape, "firedrill_netting_store_requests_total {count}")?;
        }
        io::Result::Ok(())
    });

    let mut text = String::new();
    read_response(&mut client, &mut text)?;
    Ok(text)
}

#[test]
fn the_client_outlasts_its_timeout_while_the_node_completes_store_requests() {
    assert_eq!(read_from_slow_server(&[1, 2, 3]).unwrap(), "done");
}

#[test]
fn the_client_gives_up_on_a_node_without_progress() {
    let error = read_from_slow_server(&[1, 2, 2, 3]).unwrap_err();
    assert!(matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut), "{error}");
}
