"""TCP proxies between the nodes of a test's cluster, which hold back bytes as a partition does.

One thread serves all connections. Five nodes with shards have hundreds, and as many threads would spend a busy
machine's time on the interpreter's lock."""
import asyncio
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
        self.cuts = set()  # (sender's host, receiver's host)
        self.listeners, self.connections, self.tasks = [], set(), set()
        self.loop, self.healed = asyncio.new_event_loop(), None
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

    def put_before(self, address):
        """Listens on a node's advertised address, and returns the address on which the node itself is to listen."""
        host, port = address.split(":")
        behind = free_port()
        self.forward(host, int(port), lambda: behind)
        return f"{host}:{behind}"

    def forward(self, host, port, choose_port):
        """Passes each connection on to the port that the function returns, on the same host."""
        listener = socket.create_server((host, port))
        listener.setblocking(False)
        self.listeners.append(listener)
        self.loop.call_soon_threadsafe(self.loop.add_reader, listener, self._accept, listener, host, choose_port)

    def cut(self, sender, receiver):
        """One direction only."""
        self.cuts.add((sender.peer_host, receiver.peer_host))

    def separate(self, some, others):
        for a in some:
            for b in others:
                if a is not b:
                    self.cut(a, b)
                    self.cut(b, a)

    def heal(self):
        self.cuts.clear()
        self.loop.call_soon_threadsafe(self._wake)

    def reset(self):
        """Breaks every connection; what was held back is lost."""
        shut(*list(self.connections))

    def close(self):
        asyncio.run_coroutine_threadsafe(self._close(), self.loop).result()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()

    async def _close(self):
        for listener in self.listeners:
            self.loop.remove_reader(listener)
            listener.close()
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)

    def _wake(self):
        if self.healed:
            self.healed.set()
            self.healed = None

    def _accept(self, listener, host, choose_port):
        with contextlib.suppress(OSError):  # in the end BlockingIOError
            while True:
                near, (source, _) = listener.accept()
                task = self.loop.create_task(self._serve(near, source, host, choose_port()))
                self.tasks.add(task)
                task.add_done_callback(self.tasks.discard)

    async def _serve(self, near, source, host, port):
        with near, contextlib.suppress(OSError), socket.socket() as far:
            for s in (near, far):
                s.setblocking(False)
                s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            far.bind((source, 0))
            await self.loop.sock_connect(far, (host, port))
            self.connections |= {near, far}
            await asyncio.gather(self._carry(near, far, (source, host)), self._carry(far, near, (host, source)),
                                 return_exceptions=True)
            self.connections -= {near, far}

    async def _carry(self, origin, target, direction):
        while True:
            try:
                data = await self.loop.sock_recv(origin, 1 << 16)
            except OSError:
                data = b""
            while direction in self.cuts:  # the end of a connection is held back too
                self.healed = self.healed or asyncio.Event()
                await self.healed.wait()
            try:
                if not data:
                    target.shutdown(socket.SHUT_WR)
                    return
                await self.loop.sock_sendall(target, data)
            except OSError:
                shut(origin, target)
                return
            await asyncio.sleep(0)  # neither call above yields while its socket is ready
