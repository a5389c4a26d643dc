"""TCP proxies between the nodes of a test's cluster, which hold back bytes as a partition does."""
import contextlib
import socket
import threading

from server import free_port


def shut(*sockets):
    for s in sockets:
        with contextlib.suppress(OSError):
            s.shutdown(socket.SHUT_RDWR)


class Network:
    """A node is known by its peer_host, from which it also connects. Held bytes arrive after heal(), as with TCP."""

    def __init__(self):
        self.changed = threading.Condition()
        self.cuts = set()  # (sender's host, receiver's host)
        self.listeners, self.connections = [], set()

    def put_before(self, address):
        """Listens on a node's advertised address, and returns the address on which the node itself is to listen."""
        host, port = address.split(":")
        listener = socket.create_server((host, int(port)))
        behind = next(p for p in iter(free_port, None) if p != int(port))
        self.listeners.append(listener)
        threading.Thread(target=self._accept, args=(listener, host, behind), daemon=True).start()
        return f"{host}:{behind}"

    def cut(self, sender, receiver):
        """One direction only."""
        with self.changed:
            self.cuts.add((sender.peer_host, receiver.peer_host))

    def separate(self, some, others):
        for a in some:
            for b in others:
                if a is not b:
                    self.cut(a, b)
                    self.cut(b, a)

    def heal(self):
        with self.changed:
            self.cuts.clear()
            self.changed.notify_all()

    def reset(self):
        """Breaks every connection; what was held back is lost."""
        shut(*list(self.connections))

    def close(self):
        shut(*self.listeners)
        self.reset()
        self.heal()

    def _accept(self, listener, host, port):
        with listener, contextlib.suppress(OSError):
            while True:
                near, (source, _) = listener.accept()
                threading.Thread(target=self._serve, args=(near, source, host, port), daemon=True).start()

    def _serve(self, near, source, host, port):
        with near, contextlib.suppress(OSError), socket.create_connection((host, port), None, (source, 0)) as far:
            for s in (near, far):
                s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.connections |= {near, far}
            back = threading.Thread(target=self._carry, args=(far, near, (host, source)), daemon=True)
            back.start()
            self._carry(near, far, (source, host))
            back.join()
            self.connections -= {near, far}

    def _carry(self, origin, target, direction):
        while True:
            try:
                data = origin.recv(1 << 16)
            except OSError:
                data = b""
            with self.changed:  # the end of a connection is held back too
                self.changed.wait_for(lambda: direction not in self.cuts)
            try:
                if not data:
                    target.shutdown(socket.SHUT_WR)
                    return
                target.sendall(data)
            except OSError:
                shut(origin, target)
                return
