//! Sockets: what a program sends and how it reads that, compared with what Linux does.

use std::process::Command;

use crate::calls::PYTHON;
use crate::{drill, play, told};

/// What a Python program prints is the same on this machine itself and in a simulation.
fn assert_as_on_linux(code: &str) {
    let code = format!("{PRELUDE}{code}\ntell('the end')");
    let real = Command::new(PYTHON).args(["-c", &code]).output().expect("there is a Python");
    let real = String::from_utf8_lossy(&[real.stdout, real.stderr].concat()).into_owned();
    let files = format!("ends = true\nfiles = {{ \"ask.py\" = '''{code}''' }}");
    let simulated = told(&play(&drill(1, &format!("{PYTHON} -u ask.py"), &files), 1));
    let simulated: Vec<&str> = simulated.lines().filter(|line| line.starts_with('=')).collect();
    assert_eq!(simulated, real.lines().collect::<Vec<_>>());
    assert_eq!(simulated.last(), Some(&"= the end"));
}

const PRELUDE: &str = "import os, socket, threading, time
def tell(*said): print('=', *said, flush=True)
def attempt(action, *args):
  try: return action(*args)
  except OSError as error: return error.strerror or 'timed out'
def datagrams():
  one = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
  one.bind(('127.0.0.1', 0))
  one.settimeout(.5)
  return one
def stream():
  server = socket.create_server(('127.0.0.1', 0))
  client = socket.create_connection(server.getsockname())
  return client, server.accept()[0]
PEEK, ALL, NOW, CUT = socket.MSG_PEEK, socket.MSG_WAITALL, socket.MSG_DONTWAIT, socket.MSG_TRUNC
";

#[tier::needs(python)]
#[test]
fn a_program_reads_as_much_as_it_asks_for_and_may_look_first() {
    let code = "client, server = stream()
def send(socket, *texts):
  for text in texts:
    time.sleep(.05)
    socket.sendall(text)
def later(*args): threading.Thread(target=send, args=args).start()
later(server, b'HEAD', b'BODY', b'rest')
tell(client.recv(8, ALL), client.recv(2, PEEK), client.recv(9), attempt(client.recv, 9, NOW))
one, other = bytearray(3), bytearray(4)
later(server, b'12345', b'67')
tell(client.recvmsg_into([one, other], 0, ALL)[0], one, other)
later(server, b'end')
threading.Thread(target=lambda: (time.sleep(.2), server.close())).start()
tell(client.recv(9, ALL), client.recv(9, ALL))
big = 3_000_000
client, server = stream()
sent = []
sends = threading.Thread(target=lambda: sent.append(os.write(server.fileno(), bytes(big))))
sends.start()
tell('got', len(client.recv(big, ALL)))
sends.join()
tell('sent', sent)
one, other = socket.socketpair()
later(other, b'12', b'34')
tell(one.recv(4, ALL))
other.send(b'5')
tell(one.recv(9, PEEK), one.recv(9), attempt(one.recv, 9, NOW))
one, other = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
other.send(b'first')
other.sendmsg([b'sec', b'ond'])
tell(one.recv(2), one.recv(9, PEEK), one.recv(9))";
    assert_as_on_linux(code);
}

#[tier::needs(python)]
#[test]
fn a_datagram_stays_whole() {
    let code = "one, other = datagrams(), datagrams()
other.connect(one.getsockname())
other.sendmsg([b'012', b'345'])
os.writev(other.fileno(), [b'67', b'89'])
pieces = [bytearray(4), bytearray(9)]
tell(one.recv(9, PEEK), one.recvmsg_into(pieces)[0], pieces)
tell(one.recv_into(bytearray(1), 1, PEEK | CUT), one.recvmsg(3)[::2], attempt(one.recv, 9))
tell(other.send(b''), one.recvfrom(9)[0])";
    assert_as_on_linux(code);
}

#[tier::needs(python)]
#[test]
fn a_closed_port_of_the_own_machine_refuses_datagrams_at_every_address() {
    let code = "own = socket.gethostbyname(socket.gethostname())
port = datagrams().getsockname()[1]
for host in '127.0.0.1', own:
  one = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
  one.settimeout(.5)
  one.connect((host, port))
  one.send(b'x')
  tell(attempt(one.recv, 9))
one, other = datagrams(), datagrams()
one.connect(('127.0.0.1', port))
other.connect(one.getsockname())
other.send(b'x')
tell('who hears another', attempt(other.recv, 9))
one = datagrams()
twin = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) if os.path.exists('/proc/net/if_inet6') else datagrams()
if twin.family == socket.AF_INET6:
  twin.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
  attempt(twin.bind, ('::', one.getsockname()[1]))
twin.close()
datagrams().sendto(b'still there', one.getsockname())
tell(attempt(one.recv, 99))";
    assert_as_on_linux(code);
}

#[tier::needs(python)]
#[test]
fn who_sends_datagrams_to_a_closed_port_of_another_machine_is_told() {
    let code = "import socket, time
one = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
one.settimeout(1)
if socket.gethostname() == 'a':
  for port in 7000, 7001:
    one.connect(('b', port))
    one.send(b'x')
    try: print(port, 'has', one.recv(9), flush=True)
    except OSError as error: print(port, error.strerror, flush=True)
else:
  one.bind(('', 7000))
  one.sendto(b'answer', one.recvfrom(9)[1])
  time.sleep(2)";
    let files = format!("ends = true\nfiles = {{ \"ask.py\" = '''{code}''' }}");
    let told = told(&play(&drill(2, &format!("{PYTHON} -u ask.py"), &files), 1));
    assert!(told.contains("7000 has b'answer'\n7001 Connection refused\n"), "{told}");
}

#[tier::needs(python)]
#[test]
fn what_clients_ask_a_paused_server_waits_for_it() {
    let code = "import socket, time
server, last = socket.create_server(('', 9000)), time.monotonic()
while True:
  client = server.accept()[0]
  if time.monotonic() - last > 3: print('goes on at', round(time.monotonic(), 3), flush=True)
  last = time.monotonic()
  client.recv(99)
  client.sendall(b'1\\n')
  client.close()";
    let speaks = "write = \"TCP set {key} {value}\"\nread = \"TCP get {key}\"\n";
    let more = "[oracles.off]\nlinearizable = \"it stores nothing\"\n[[step]]\nat = \"3s\"\npause = \"a\"\nfor = \"4s\"\n";
    let files = format!("files = {{ \"serve.py\" = '''{code}''' }}\n{speaks}{more}");
    let outcome = play(&drill(1, &format!("{PYTHON} serve.py"), &files), 1);
    assert!(told(&outcome).contains("goes on at 1007.0\n"), "{}", told(&outcome));
    assert_eq!((outcome.failure(), outcome.idle.len()), (None, 0));
}
