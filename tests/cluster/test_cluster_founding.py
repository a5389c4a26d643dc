"""The first node: what it does after the loss of its directory, and how its keys lie on the disk.

    tests/cluster/test_cluster_founding.py PROGRAM
"""
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile

import tap
from cluster import Cluster, Node, wait_until
from logins import sqlstate_of

PROGRAM = os.path.abspath(sys.argv[1])
REFUSAL = "a cluster already has a node at"


def is_refused(node, message):
    seen = node.log().count(message)
    node.launch()
    return node.process.wait(90) != 0 and node.log().count(message) > seen


def a_first_node_without_its_directory_founds_no_second_cluster():
    with Cluster(PROGRAM, size=2) as cluster:
        first, second = cluster.nodes
        assert not pathlib.Path(first.data, "rustdb.founder").exists()
        first.kill()
        shutil.rmtree(first.data)
        assert is_refused(first, REFUSAL) and "--join on an empty directory" in first.log()

        shutil.rmtree(first.data)
        second.pause()  # now nobody calls in time
        first.start()
        host, port = first.address.split(":")
        for context in ssl.create_default_context(), ssl._create_unverified_context():  # a stranger ends no node
            with contextlib.suppress(OSError), socket.create_connection((host, int(port))) as connection:
                context.wrap_socket(connection, server_hostname="example.invalid").close()
        assert first.rows("SELECT pg_sleep(0.3), 1")[0][1] == "1"
        second.resume()
        assert first.process.wait(90) != 0 and "does not go on as a cluster of its own" in first.log()
        second.kill()
        assert is_refused(first, REFUSAL)
        pathlib.Path(first.data, "rustdb.founder").unlink()
        assert first.start().role()


def a_cluster_on_an_empty_directory_takes_writes_once_it_is_confirmed():
    with Node(PROGRAM, peer_host="127.0.0.1") as node:
        for _ in range(2):
            for write in "CREATE TABLE t ()", "SELECT lo_create(0)", "CREATE ROLE app":
                assert sqlstate_of(node.rows, write) == "25006", write
            assert node.rows("SHOW transaction_read_only") == [("on",)] and not node.is_ready()
            node.kill()
            node.start()
        assert [node.rows("SELECT rustdb_confirm_cluster()") for _ in range(2)] == [[("t",)], [("f",)]]
        node.kill()
        node.start().rows("CREATE TABLE t ()")
        wait_until(node.is_ready, "readiness")


def the_keys_of_an_encrypted_node_are_sealed():
    def identity(node):
        return pathlib.Path(node.data, "rustdb.node").read_bytes()

    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "key")
        file.touch(0o600)
        old, new, newest = "an old passphrase", os.urandom(32).hex(), os.urandom(32).hex()
        file.write_text(old, encoding="ascii")
        with Cluster(PROGRAM, "--key-file", str(file), size=2) as cluster:
            first, second = cluster.nodes
            for node, other in (first, second), (second, first):
                assert identity(node).startswith(b"RDBNODE2") and other.address.encode() not in identity(node)

            file.write_text(f"{new}\n{old}", encoding="ascii")  # at a reload, and at a start
            before = identity(first)
            first.process.send_signal(signal.SIGHUP)
            wait_until(lambda: identity(first) != before, "the new seal")
            second.kill()
            second.start()
            for node in cluster.nodes:
                node.kill()

            file.write_text(f"{newest}\n{new}", encoding="ascii")  # by a tool
            for node in cluster.nodes:
                subprocess.run([PROGRAM, "check", "--key-file", file, node.data], capture_output=True, check=True)
            file.write_text(new, encoding="ascii")
            assert is_refused(first, "wrong master key")
            file.write_text(newest, encoding="ascii")
            first.launch()
            assert second.start().rows("SELECT count(*) FROM rustdb_nodes") == [("2",)]


tap.run(a_cluster_on_an_empty_directory_takes_writes_once_it_is_confirmed,
        a_first_node_without_its_directory_founds_no_second_cluster, the_keys_of_an_encrypted_node_are_sealed)
