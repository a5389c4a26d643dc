"""The server and the system around it: other releases of its libraries, and a service manager. Needs cc.

    tests/wire/test_system.py PROGRAM
"""
import contextlib
import os
import re
import socket
import subprocess
import sys

import tap
import web
from cluster import Cluster
from server import Server

PROGRAM = sys.argv[1]
OTHER_ICU = """
#include <unicode/uversion.h>
void u_getVersion(UVersionInfo v) { v[0] = U_ICU_VERSION_MAJOR_NUM + 1, v[1] = v[2] = v[3] = 0; }
"""
OTHER_STEMMERS = """
const char *sb_stemmer_stem(void *stemmer, const char *word, int bytes) { return "x"; }
int sb_stemmer_length(void *stemmer) { return 1; }
"""


def rows(server, sql, database="postgres"):
    with contextlib.closing(server.connect(database=database)) as c:
        return [[value.decode() for value in row] for row in c.query(sql)[-1].rows]


def restart_with_library(server, source):
    library = f"{server.folder}/other.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", library], input=source, text=True, check=True)
    server.stop()
    server.environment = {"LD_PRELOAD": library,
                          "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
    server.start()


def stale_count(server):
    text = web.request(server, "GET", "/metrics", user=None).body.decode()
    return int(re.search(r"^rustdb_stale_indexes (\d+)", text, re.MULTILINE)[1])


def another_icu_is_told_at_the_start_in_a_view_and_in_a_metric():
    with Server(PROGRAM) as server:
        rows(server, "CREATE DATABASE shop")
        for database in "postgres", "shop":
            rows(server, 'CREATE TABLE t (id int UNIQUE, a text COLLATE "de-x-icu" UNIQUE, b text UNIQUE)', database)
        rows(server, "CREATE INDEX late ON t (id) WHERE a > 'm'", "shop")
        assert stale_count(server) == 0 and rows(server, "TABLE rustdb_stale_indexes") == []
        restart_with_library(server, OTHER_ICU)
        warned = re.findall(r'WARNING.*database "(\w+)" has (\d+) index.*ICU', server.log())
        assert sorted(warned) == [("postgres", "1"), ("shop", "2")], server.log()
        stale = rows(server, "SELECT *, built_with_icu ~ '^[0-9]+[.][0-9]+$' FROM rustdb_stale_indexes", "shop")
        assert [(row[0], row[1], row[3]) for row in stale] == [("t_a_key", "t", "t"), ("late", "t", "t")], stale
        assert stale_count(server) == 3
        rows(server, "REINDEX TABLE t", "shop")
        assert stale_count(server) == 1 and rows(server, "TABLE rustdb_stale_indexes", "shop") == []


def stems_do_not_depend_on_the_system():
    with Server(PROGRAM) as server:
        restart_with_library(server, OTHER_STEMMERS)
        assert rows(server, "SELECT strip(to_tsvector('english', 'university organization added evening')),"
                            " strip(to_tsvector('dutch', 'lopen'))") == [["'ad' 'even' 'organ' 'univers'", "'lop'"]]


def launch_and_await_readiness(server, in_abstract_namespace):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        name = f"{server.folder}/manager"
        manager.bind("\0" + name if in_abstract_namespace else name)
        manager.settimeout(120)
        server.environment = {"NOTIFY_SOCKET": "@" + name if in_abstract_namespace else name}
        server.launch()
        assert manager.recv(100) == b"READY=1"


def the_service_manager_hears_when_connections_are_taken():
    server = Server(PROGRAM)
    with contextlib.ExitStack() as stack:
        stack.push(server)
        launch_and_await_readiness(server, False)
        assert rows(server, "SELECT 1") == [["1"]]


def a_node_without_a_majority_does_not_hold_the_service_manager_up():
    with Cluster(PROGRAM, size=2) as cluster:
        nodes = cluster.running()
        for node in nodes:
            node.kill()
        launch_and_await_readiness(nodes[0], True)
        nodes[0].kill()


tap.run(
    another_icu_is_told_at_the_start_in_a_view_and_in_a_metric,
    stems_do_not_depend_on_the_system,
    the_service_manager_hears_when_connections_are_taken,
    a_node_without_a_majority_does_not_hold_the_service_manager_up,
)
