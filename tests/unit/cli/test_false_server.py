"""The shell beside servers that lie or hang: it must not take them for the one that knows the password, nor be held by them.

    tests/unit/cli/test_false_server.py PROGRAM
"""
import os
import signal
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time

import certificates
import tap
from answers import wait_until

PROGRAM = os.path.abspath(sys.argv[1])
SSL_REQUEST = 80877103
folder = certificate = None


def message(kind, body=b""):
    return kind.encode() + struct.pack("!i", len(body) + 4) + body


def asks(what, body=b""):
    return message("R", struct.pack("!i", what) + body)


SCRAM = asks(10, b"SCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0")
WELCOME = asks(0) + message("K", struct.pack("!ii", 1, 2)) + message("Z", b"I")


class FalseServer:
    """Answers a start-up packet, then each message, with the next of `answers`; after that it is silent."""

    def __init__(self, *answers, tls=False):
        self.answers, self.tls = answers, tls
        self.seen, self.connections, self.hangs = [], [], False
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self):
        while True:
            try:
                sock, _ = self.listener.accept()
            except OSError:
                return
            self.connections.append(sock)  # so that it stays open
            threading.Thread(target=self.serve, args=(sock,), daemon=True).start()

    def serve(self, sock):
        answers = list(self.answers)
        try:
            while (data := sock.recv(65536)) and not self.hangs:
                code = struct.unpack("!i", data[4:8])[0] if len(data) == 8 else 0
                if code == SSL_REQUEST:
                    sock.sendall(b"S" if self.tls else b"N")
                    if self.tls:
                        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                        context.load_cert_chain(*certificate)
                        sock = context.wrap_socket(sock, server_side=True)
                else:
                    self.seen.append(data)
                    if answers:
                        sock.sendall(answers.pop(0))
        except OSError:
            pass

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.close()


def start(server, **words):
    where = " ".join(f"{k}={v}" for k, v in {"host": "localhost", "port": server.port, "user": "anna", **words}.items())
    env = {"PATH": os.environ["PATH"], "HOME": folder, "LC_ALL": "C.UTF-8", "PGPASSWORD": "secret"}
    return subprocess.Popen([PROGRAM, "shell", "-c", "select 1", where], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=env)


def refused(text, server, **words):
    shell = start(server, **words)
    try:
        said, _ = shell.communicate(timeout=60)
    finally:
        shell.kill()
    assert shell.returncode != 0 and text in said, f"expected {text!r}; got {shell.returncode}, {said!r}"
    assert not any(isinstance(m, bytes) and m.startswith(b"Q") for m in server.seen), "it was asked a query"


def a_server_must_prove_itself():
    with FalseServer(SCRAM, WELCOME) as s:
        refused("server did not complete authentication", s)
    first = asks(11, b"r=nonsense,s=c2FsdA==,i=4096")
    with FalseServer(SCRAM, first, WELCOME) as s:
        refused("nonce mismatch", s)


def binding_must_be_proved():
    for answers in ((WELCOME,), (SCRAM, WELCOME)):
        with FalseServer(*answers, tls=True) as s:
            refused("channel binding required", s, channel_binding="require")
    with FalseServer(SCRAM, WELCOME) as s:
        refused("channel binding required", s, channel_binding="require")


def a_login_has_its_order():
    ready = message("K", struct.pack("!ii", 1, 2)) + message("Z", b"I")
    for answers in ((ready,), (SCRAM, ready), (SCRAM, SCRAM), (asks(11, b"r=x"),), (asks(12, b"v=x"),), (asks(0) + asks(10, b"SCRAM-SHA-256\0\0"),)):
        with FalseServer(*answers) as s:
            refused("the server", s)


def the_roots_of_the_system_are_not_for_clear_text():
    with FalseServer(WELCOME) as s:
        refused("server does not support SSL, but SSL was required", s, sslrootcert="system")
        refused('weak sslmode "prefer"', s, sslrootcert="system", sslmode="prefer")
        refused('weak sslmode "disable"', s, sslrootcert="system", sslmode="disable")
        assert not s.seen


def a_server_that_hangs_does_not_hold_the_shell():
    with FalseServer(WELCOME) as s:
        shell = start(s)
        wait_until(lambda: len(s.seen) == 2)
        s.hangs = True
        shell.send_signal(signal.SIGINT)
        wait_until(lambda: len(s.connections) == 2)
        time.sleep(0.2)
        shell.send_signal(signal.SIGTERM)  # while the shell waits for an answer to its request to cancel
        try:
            shell.communicate(timeout=5)
        finally:
            shell.kill()


def main():
    global folder, certificate
    with tempfile.TemporaryDirectory() as folder:
        certificate = certificates.Authority(folder, "ca").sign("server", "localhost", "DNS:localhost")
        tap.run(a_server_must_prove_itself, binding_must_be_proved, a_login_has_its_order, the_roots_of_the_system_are_not_for_clear_text,
                a_server_that_hangs_does_not_hold_the_shell)


main()
