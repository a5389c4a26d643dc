"""A cluster of RustDB processes for a test: private folders, free ports, stopped at the end."""
import contextlib
import http.client
import os
import pathlib
import random
import re
import signal

import answers
from partitions import Network
from server import Server, free_port
from pgwire import PgError

PATIENCE_SECONDS = 90


def wait_until(condition, what, seconds=PATIENCE_SECONDS):
    """The first true value of condition(). A node that is not there, or refuses, counts as false."""
    try:
        return answers.wait_until(condition, what, seconds, ignoring=(OSError, PgError))
    except answers.WaitError as error:
        raise TimeoutError(error) from None


def restart_steps():
    """From the manual: the query for the nodes, the check, the check before format 6, and the shell's commands."""
    root = pathlib.Path(__file__).resolve().parents[2]
    page = (root / "docs/cluster/CLUSTER_UPGRADES.md").read_text(encoding="utf-8")
    return re.findall(r"```console\n(?:=> )?(.*?)```", page.split("## The steps")[1].split("\n## ")[0], re.DOTALL)


def prolong_hold(connection):
    """A switchover holds new transactions back until this connection closes, because it is within a message.

    An open transaction would not do: a switchover waits for that before it holds any."""
    connection.send_query("COPY no_such_table FROM STDIN")
    connection.sock.sendall(b"d\0\0\1\0the first bytes of CopyData")
    with contextlib.suppress(PgError):
        connection.read_results()


class Node(Server):
    """Clients reach it at host and port, and its peers at `address`, which is a loopback address of its own."""

    def __init__(self, program, *options, peer_host, network=None, data=None):
        self.peer_host = peer_host
        self.address = f"{peer_host}:{free_port()}"
        if network:
            options += ("--set", f"cluster_listen_address={network.put_before(self.address)}")
        super().__init__(program, "--cluster", self.address, *options, data=data)

    def __repr__(self):
        return f"node {self.address}"

    def join_with(self, token):
        path = pathlib.Path(self.folder, "token")
        path.write_text(token + "\n", encoding="utf-8")
        if "--join" not in self.options:
            self.options += ("--join", str(path))

    def start(self, seconds=PATIENCE_SECONDS):
        """Returns when the node serves reads, which takes a majority; launch() does not wait."""
        self.launch()
        wait_until(lambda: self.check_alive() or self.role(), f"the start of {self}", seconds)
        return self

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def check_alive(self):
        if not self.is_running():
            raise RuntimeError(f"{self} has ended with status {self.process.returncode}:\n{self.log()[-3000:]}")

    def local(self, **more):
        """A connection that this node serves itself."""
        return self.connect(cluster_route="local", **more)

    def rows(self, sql, **more):
        """The rows of the last statement as tuples of text, from a connection of its own."""
        with contextlib.closing(self.connect(**more)) as connection:
            return [tuple(v and v.decode() for v in row) for row in connection.query(sql)[-1].rows]

    def role(self):
        """"leader" or "follower", as the node itself sees it. Raises what a login raises."""
        (standby,), = self.rows("SELECT pg_is_in_recovery()", cluster_route="local", timeout=2)
        return "follower" if standby == "t" else "leader"

    def page(self, path):
        """The text of an answer with the status 200; None for any other, or if none comes within two seconds."""
        with (contextlib.suppress(OSError, http.client.HTTPException),
              contextlib.closing(http.client.HTTPConnection(self.host, self.port, timeout=2)) as connection):
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.read().decode() if answer.status == 200 else None
        return None

    def is_ready(self, query=""):
        return self.page("/ready" + query) is not None

    def confirm(self):
        """Lets the only node of a new cluster take writes. The programs of earlier releases need no call."""
        if self.rows("SELECT FROM pg_proc WHERE proname = 'rustdb_confirm_cluster'"):
            self.rows("SELECT rustdb_confirm_cluster()")

    def node_id(self):
        """It names the route, so that a drained node answers too."""
        (number,), = self.rows(f"SELECT id FROM rustdb_nodes WHERE address = '{self.address}'", cluster_route="leader")
        return int(number)

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)
        # On a busy machine its threads run on for a while. A node that has ended meanwhile is no child any more.
        with contextlib.suppress(ChildProcessError):
            os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def reports_holding_replay(leader, followers, table):
    """A reader on each follower keeps a lock for which replay waits, for up to max_standby_streaming_delay."""
    with contextlib.ExitStack() as readers:
        for node in followers:
            reader = wait_until(lambda: node.local(timeout=PATIENCE_SECONDS), f"a login at {node}")
            readers.enter_context(contextlib.closing(reader)).query(f"BEGIN; SELECT count(*) FROM {table}")
        leader.rows(f"TRUNCATE {table}", timeout=PATIENCE_SECONDS)
        yield


class Cluster:
    """with Cluster("build/rustdb", "--set", "work_mem=64kB") as c: c.leader().rows("select 1")

    `proxied` sends the traffic between nodes through c.network (partitions.py). `first` is the folder of an
    existing server that becomes the first node. A failed test prints the end of each node's log."""

    def __init__(self, program, *options, size=3, proxied=False, first=None):
        self.program, self.options, self.size, self.first = os.path.abspath(program), options, size, first
        self.network = Network() if proxied else None
        self.nodes = []
        own = random.SystemRandom()
        self.subnet = f"127.{own.randrange(1, 255)}.{own.randrange(255)}"

    def new_node(self, *options, data=None):
        """A node that has not been started."""
        host = f"{self.subnet}.{len(self.nodes) + 1}"
        self.nodes.append(Node(self.program, *self.options, *options, peer_host=host, network=self.network, data=data))
        return self.nodes[-1]

    def invite(self, *options):
        """A node that has its token, and joins when it is started."""
        leader, node = self.leader(), self.new_node(*options)
        node.join_with(leader.rows(f"SELECT rustdb_add_node('{node.address}')")[0][0])
        return node

    def add_node(self, *options):
        node = self.invite(*options).start()
        self.settle()
        return node

    def settle(self, seconds=PATIENCE_SECONDS):
        """Waits until the manager has finished its jobs."""
        wait_until(lambda: self.leader().rows("SELECT rustdb_cluster_wait()", timeout=seconds),
                   "the cluster's jobs", seconds)

    def running(self):
        return [node for node in self.nodes if node.is_running()]

    def leader(self, among=None):
        """Waits for a leader; `among` leaves out nodes that are paused or cut off."""
        def find():
            for node in among or self.running():
                with contextlib.suppress(OSError, PgError):
                    if node.role() == "leader":
                        return node
            return None
        return wait_until(find, "a leader")

    def followers(self):
        leader = self.leader()
        return [node for node in self.running() if node is not leader]

    def logs(self, lines=25):
        started = [node for node in self.nodes if node.process]
        return [f"{node}: {line}" for node in started for line in node.log().splitlines()[-lines:]]

    def __enter__(self):
        try:
            self.new_node(data=self.first).start()
            self.leader()
            if self.size == 1 and self.first is None:
                self.nodes[0].confirm()
            joining = [self.invite() for _ in range(self.size - 1)]
            for node in joining:
                node.start()
            self.settle()
            return self
        except BaseException as e:
            self.__exit__(type(e), e, None)
            raise

    def __exit__(self, kind, value, trace):
        if kind and not (kind is SystemExit and not value.code):  # tap.run exits also when all is well
            print(*(f"# {line}" for line in self.logs()), sep="\n")
        for node in self.running():
            node.kill()
        reports = [line for node in self.nodes if node.process for line in node.sanitizer_report()]
        for node in self.nodes:
            node.__exit__(kind, value, trace)
        if self.network:
            self.network.close()
        if reports and not kind:
            raise RuntimeError("\n".join(reports))
