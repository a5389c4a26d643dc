"""Encryption, the archive and backups on real nodes, across failovers.

    tests/cluster/test_cluster_storage.py PROGRAM

tests/unit/storage/test_failover.c has the cases that need a leader to stop at an exact point.
"""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
from typing import Any

import tap
from cluster import Cluster, Node, wait_until
from pgwire import PgError
from restoring import Archiving, rustdb

PROGRAM = os.path.abspath(sys.argv[1])
SECRET = "the combination is 4711"
ROWS = "select string_agg(i::text, ' ' order by i) from t"


def value(node: Node, sql: str, **more: Any) -> Any:
    return node.rows(sql, **more)[0][0]


def fail_over(cluster: Cluster) -> Node:
    old = cluster.leader()
    old.kill()
    new: Node = cluster.leader()
    old.start()
    return new


def is_archived(leader: Node) -> bool:
    warnings: list[Any] = []
    with contextlib.closing(leader.connect()) as connection:
        connection.on_notice = warnings.append
        connection.query("select pg_switch_wal()")
    return not warnings


def back_up(node: Node, to: pathlib.Path) -> pathlib.Path:
    rustdb(PROGRAM, "backup", "--host", node.host, "--port", node.port, "-U", "postgres", "--to", to)
    return to


def restored_rows(backup: pathlib.Path, *words: Any) -> Any:
    with Archiving(PROGRAM, "--set", "archive_directory=", "--key-file", str(key)) as copy:
        copy.restore(backup, "--key-file", key, *words)
        return copy.start().value(ROWS)


def is_encrypted(node: Node, key_id: str) -> bool:
    nodes.leader().rows("select pg_switch_wal(); checkpoint")  # old log goes when it is archived, at a checkpoint
    return bool(node.rows("select state, key_id from rustdb_encryption", cluster_route="local") == [("on", key_id)])


def name_key_file(node: Node, name: str = "master.key") -> None:
    with open(pathlib.Path(node.data, "rustdb.conf"), "a", encoding="utf-8") as conf:
        conf.write(f"encryption_key_file = '{folder / name}'\n")
    node.process.send_signal(signal.SIGHUP)


def is_refused_for(node: Node, call: str) -> bool:
    try:
        node.rows(f"select {call}")
    except PgError as e:
        return e.sqlstate == "55000" and f"node {node.node_id()} lacks the master key" in str(e.fields["M"])
    raise AssertionError(f"{call} has made a key that {node} cannot open")


def encryption_is_turned_on_at_every_node() -> None:
    leader, (follower, forgotten) = nodes.leader(), nodes.followers()
    name_key_file(leader)
    name_key_file(follower)
    leader.rows(f"create table t (i int, note text); insert into t values (1, '{SECRET}')")
    back_up(follower, folder / "clear")
    wait_until(lambda: is_refused_for(forgotten, "rustdb_encrypt()"), "the reload")
    (folder / "other.key").touch(0o600)
    (folder / "other.key").write_text("f" * 64 + "\n", encoding="ascii")
    name_key_file(forgotten, "other.key")
    wait_until(lambda: value(forgotten, "show encryption_key_file", cluster_route="local"), "the other key")
    wait_until(lambda: is_refused_for(forgotten, "rustdb_create_key('early')"), "the refusal of the other key")
    number = forgotten.node_id()
    forgotten.pause()
    wait_until(lambda: value(leader, f"select status from rustdb_nodes where id = {number}") == "down", "its silence")
    key_id = value(leader, "select rustdb_encrypt()")
    forgotten.resume()
    wait_until(lambda: "lacks the master key" in forgotten.log(), "the complaint of the node without a key")
    name_key_file(forgotten)
    for node in nodes.nodes:
        wait_until(lambda: is_encrypted(node, key_id), f"the conversion of {node}")
        for file in [pathlib.Path(node.data, "data"), *pathlib.Path(node.data, "wal").iterdir()]:
            assert SECRET.encode() not in file.read_bytes(), file
    forgotten.kill()
    forgotten.start()  # its keyring is not sealed with the key that it had before


def keys_go_on_after_a_failover() -> None:
    nodes.leader().rows("insert into t values (2); select rustdb_create_key('k')")
    sealed = value(nodes.leader(), "select rustdb_seal('tea', 'k')")
    key.write_text("a new passphrase\n" + key.read_text(encoding="ascii"), encoding="ascii")
    old = nodes.leader()
    leader = fail_over(nodes)
    assert "the keyring is now sealed with the first key" in old.log()
    leader.process.send_signal(signal.SIGHUP)  # the third node is not told, and finds the passphrase in the file
    wait_until(lambda: "the keyring is now sealed with the first key" in leader.log(), "the reload")
    assert value(leader, f"select convert_from(rustdb_unseal('{sealed}'), 'UTF8')") == "tea"
    key_id = value(leader, "select rustdb_encrypt('chacha20-poly1305')")
    for node in nodes.nodes:
        wait_until(lambda: is_encrypted(node, key_id), f"the conversion of {node}")


def the_archive_of_several_leaders_is_restored() -> None:
    sealed = back_up(nodes.leader(), folder / "sealed")
    nodes.leader().rows("insert into t values (3)")
    position = value(nodes.leader(), "select pg_current_wal_lsn()")
    leader = fail_over(nodes)
    leader.rows("insert into t values (4)")
    wait_until(lambda: is_archived(leader), "the archive")
    assert "the archive is intact" in rustdb(PROGRAM, "archive", "verify", archive)
    assert restored_rows(folder / "clear", "--archive", archive) == "1 2 3 4"
    rustdb(PROGRAM, "archive", "prune", archive, "--backup", sealed)
    assert restored_rows(sealed, "--archive", archive, "--to-lsn", position) == "1 2 3"


def other_programs_refuse_a_nodes_directory() -> None:
    node = nodes.followers()[0]
    assert node.stop() == 0
    log = {file: file.read_bytes() for file in pathlib.Path(node.data, "wal").iterdir()}
    assert "belongs to a node of a cluster" in rustdb(PROGRAM, "repair", "--yes", node.data, status=1)
    assert "belongs to a node of a cluster" in rustdb(PROGRAM, "shell", "-c", "select 1", "--data", node.data, status=1)
    assert "all is well" in rustdb(PROGRAM, "check", node.data)
    assert all(file.read_bytes() == content for file, content in log.items() if file.exists())
    assert value(node.start(), ROWS, cluster_route="local") == "1 2 3 4"


def damage_that_a_backup_finds_is_healed() -> None:
    """No statement finds it, because the page stays in the buffer pool."""
    def backup_fails() -> bool:
        leader.rows("checkpoint")
        with open(pathlib.Path(leader.data, "data"), "r+b") as data:
            for found in re.finditer(b"cold" * 9, data.read()):
                os.pwrite(data.fileno(), b"warm", found.start())
        command = [PROGRAM, "backup", "--host", leader.host, "--port", str(leader.port), "-U", "postgres",
                   "--to", tempfile.mkdtemp(dir=folder)]
        return subprocess.run(command, capture_output=True, check=False).returncode != 0

    leader = nodes.leader()
    former = leader.node_id()
    leader.rows("create table cold with (autovacuum_enabled = off) as select repeat('cold', 9) as note")
    wait_until(backup_fails, "damage that no write of the page has covered")
    wait_until(lambda: leader.node_id() > former, "the new id")
    nodes.settle()
    assert value(leader, "table cold", cluster_route="local") == "cold" * 9


with tempfile.TemporaryDirectory() as name:
    folder = pathlib.Path(name)
    key, archive = folder / "master.key", folder / "archive"
    key.touch(0o600)
    key.write_text("0123456789abcdef" * 4 + "\n", encoding="ascii")
    with Cluster(PROGRAM, "--set", f"archive_directory={archive}") as nodes:
        tap.run(damage_that_a_backup_finds_is_healed, encryption_is_turned_on_at_every_node,
                keys_go_on_after_a_failover, the_archive_of_several_leaders_is_restored,
                other_programs_refuse_a_nodes_directory)
