"""Sockets on loopback, and Unix sockets."""

import os
import select
import socket
import struct
import time
from socket import AF_INET, AF_INET6, AF_UNIX, SOCK_DGRAM, SOL_SOCKET

from probe import attempt, case, in_child, spawn, tell, until, wait


def pair():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return socket.create_connection(server.getsockname()), server.accept()[0]


def events(one):
    poll = select.poll()
    poll.register(one, select.POLLIN | select.POLLOUT | select.POLLRDHUP)
    return sum(events for _, events in poll.poll(0))


def settled(one):
    time.sleep(0.02)
    return events(one)


@case
def ends_of_a_stream():
    one, other = pair()
    other.close()
    tell(settled(one), one.recv(9), one.send(b"x"), settled(one), attempt(one.send, b"x"), attempt(one.getpeername))
    one, other = pair()
    one.send(b"unread")
    settled(other)
    other.close()
    tell(settled(one), attempt(one.recv, 9), attempt(one.recv, 9), attempt(one.send, b"x"))
    one, other = pair()
    other.setsockopt(SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    other.close()
    tell(settled(one), one.getsockopt(SOL_SOCKET, socket.SO_ERROR), events(one), attempt(one.shutdown, socket.SHUT_WR))
    one, other = pair()
    one.shutdown(socket.SHUT_WR)
    tell(
        attempt(one.send, b"x"),
        other.recv(9),
        other.send(b"back"),
        one.recv(9),
        one.shutdown(socket.SHUT_RD),
        one.recv(9),
    )
    one, other = pair()
    child = spawn(lambda keep=other: keep.sendall(bytes(1 << 20)))
    other.close()
    tell(len(one.makefile("rb").read()), wait(child))


@case
def connecting():
    unheard, one = socket.socket(), socket.socket()
    unheard.bind(("127.0.0.1", 0))
    tell(
        events(one),
        attempt(one.recv, 1),
        attempt(one.send, b"x"),
        attempt(one.accept),
        attempt(one.connect, unheard.getsockname()),
    )
    one.setblocking(False)
    tell(one.connect_ex(unheard.getsockname()), settled(one), one.getsockopt(SOL_SOCKET, socket.SO_ERROR))
    unheard.listen(1)
    waiting = [socket.create_connection(unheard.getsockname()) for _ in "12"]
    tell(
        attempt(socket.create_connection, unheard.getsockname(), 0.1),
        attempt(waiting[0].connect, unheard.getsockname()),
    )
    unheard.close()
    tell(attempt(waiting[1].recv, 1))
    server = socket.create_server(("127.0.0.1", 0))
    server.setsockopt(SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 20_000))
    tell(attempt(server.accept), server.shutdown(socket.SHUT_RD), attempt(server.accept))


@case
def sharing_a_port():
    def bound(ip, port, option=None):
        one = socket.socket()
        if option:
            one.setsockopt(SOL_SOCKET, option, 1)
        return one, attempt(one.bind, (ip, port)) or attempt(one.listen, 99)

    for option in None, socket.SO_REUSEADDR, socket.SO_REUSEPORT:
        first, _ = bound("127.0.0.1", 0, option)
        port = first.getsockname()[1]
        (second, error), (_, elsewhere) = bound("127.0.0.1", port, option), bound("127.0.0.2", port, option)
        tell(error, elsewhere, attempt(first.bind, ("127.0.0.1", 0)))
    clients = [socket.create_connection(("127.0.0.1", port)) for _ in range(40)]
    tell(len(select.select([first, second], [], [], 1)[0]), len(clients), bound("192.0.2.1", 0)[1])


@case
def ipv6():
    server = socket.create_server(("::1", 0), family=AF_INET6)
    port = server.getsockname()[1]
    tell(
        attempt(socket.create_connection, ("127.0.0.1", port)), socket.create_connection(("::1", port)).getsockname()[0]
    )
    server, mapped = socket.create_server(("127.0.0.1", port)), socket.socket(AF_INET6)
    mapped.connect(("::ffff:127.0.0.1", port))
    tell(
        mapped.getpeername()[0],
        server.accept()[1][0],
        attempt(server.setsockopt, socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1),
    )


@case
def options():
    one, other = pair()
    for level, name, value in [
        (socket.IPPROTO_TCP, socket.TCP_NODELAY, 5),
        (socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 0),
        (socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 900),
        (socket.IPPROTO_IP, socket.IP_TTL, 9),
        (SOL_SOCKET, socket.SO_RCVBUF, 10_000),
        (SOL_SOCKET, socket.SO_TYPE, 1),
        (SOL_SOCKET, socket.SO_RCVLOWAT, 3),
    ]:
        tell(attempt(one.setsockopt, level, name, value), one.getsockopt(level, name))
    tell(
        other.send(b"12"),
        settled(one),
        other.send(b"3"),
        settled(one),
        one.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1),
    )
    tell(attempt(socket.socket(AF_UNIX).setsockopt, socket.IPPROTO_TCP, socket.TCP_NODELAY, 1))


@case
def datagrams():
    one, other = socket.socket(AF_INET, SOCK_DGRAM), socket.socket(AF_INET, SOCK_DGRAM)
    one.bind(("127.0.0.1", 0))
    tell(attempt(other.send, b"x"), attempt(other.sendto, bytes(65_508), one.getsockname()), attempt(one.listen))
    for name in socket.IP_RECVTOS, 12:
        one.setsockopt(socket.IPPROTO_IP, name, 1)
    other.sendmsg([b"marked"], [(socket.IPPROTO_IP, socket.IP_TTL, struct.pack("i", 7))], 0, one.getsockname())
    tell(one.recvmsg(2, 99)[:3])


@case
def unix_sockets():
    server, client = socket.socket(AF_UNIX), socket.socket(AF_UNIX)
    tell(attempt(client.connect, "door"), server.bind("door"), attempt(client.connect, "door"), server.listen())
    os.rename("door", "moved")
    tell(attempt(socket.socket(AF_UNIX, SOCK_DGRAM).connect, "moved"), client.connect("moved"), client.getpeername())
    accepted, name = server.accept()
    tell(
        repr(name),
        struct.unpack("3i", accepted.getsockopt(SOL_SOCKET, socket.SO_PEERCRED, 12))[:2] == (os.getpid(), os.getuid()),
    )

    def send_a_pipe():
        reader, writer = os.pipe()
        os.write(writer, b"through the pipe")
        client.send(b"a")
        socket.send_fds(client, [b"b"], [reader, reader])
        client.send(b"c")

    in_child(send_a_pipe)
    data, fds, flags, _ = socket.recv_fds(accepted, 9, 1)
    tell(data, flags, os.read(fds[0], 99), os.read(fds[0], 99), accepted.recv(9))
    accepted.send(b"unread")
    client.close()
    tell(events(accepted), attempt(accepted.recv, 9), accepted.recv(9), attempt(accepted.send, b"x"))
    one, other = socket.socketpair(AF_UNIX, socket.SOCK_SEQPACKET)
    tell(one.send(b"first"), one.send(b"second"), other.recv(2), one.close(), other.recv(9), other.recv(9))
    box, sender = socket.socket(AF_UNIX, SOCK_DGRAM), socket.socket(AF_UNIX, SOCK_DGRAM)
    tell(box.bind("box"), sender.bind("sender"), sender.connect("box"), sender.send(b"x"), box.recvfrom(9))
    tell(box.close(), attempt(sender.send, b"x"), attempt(sender.send, b"x"))


@case
def epoll():
    (one, other), poll, outer = socket.socketpair(), select.epoll(), select.epoll()
    outer.register(poll, select.EPOLLIN)
    for mode in 0, select.EPOLLET, select.EPOLLONESHOT:
        poll.register(one, select.EPOLLIN | mode)
        for step in other.send, len, other.send:
            step(b"x")
            tell(len(outer.poll(0)), [events for _, events in poll.poll(0)])
        tell(attempt(poll.register, one), poll.unregister(one), attempt(poll.modify, one, 0), one.recv(9))
    tell(attempt(poll.register, outer), attempt(poll.register, poll), attempt(poll.register, os.open(".", os.O_RDONLY)))
    copy = one.dup()
    poll.register(one, select.EPOLLOUT)
    tell(one.close(), len(poll.poll(0)), copy.close(), until(lambda: not poll.poll(0)))


def with_option(option: int) -> socket.socket:
    one = socket.socket()
    one.setsockopt(SOL_SOCKET, option, 1)
    return one


def served_port(option: int, ending: str) -> int:
    """The port of a server that has had one connection, and is gone."""
    with with_option(option) as server:
        server.bind(("127.0.0.1", 0))
        server.listen()
        client = socket.create_connection(server.getsockname())
        accepted = server.accept()[0]
        port: int = server.getsockname()[1]

    if ending == "reset":
        accepted.setsockopt(SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    for end in (client, accepted) if ending == "client first" else (accepted, client):
        end.close()
        time.sleep(0.02)
    return port


@case
def time_wait() -> None:
    # The first has nothing to do with ports.
    options = socket.SO_KEEPALIVE, socket.SO_REUSEADDR, socket.SO_REUSEPORT
    for ending in "server first", "client first", "reset":
        for old in options:
            for new in options:
                port = served_port(old, ending)
                for host in "127.0.0.1", "127.0.0.2":
                    with with_option(new) as again:
                        tell(ending, old, new, host, attempt(again.bind, (host, port)) or attempt(again.listen))
