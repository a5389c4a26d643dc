#!/usr/bin/python3
"""The archive for arm64, unpacked outside the checkout and run by qemu, beside the program for x86-64. Speaks TAP.

    tests/lib/test_arm64.py BUILD ARM64_BUILD [sql]

`make arm64-packages` has put the packages into BUILD/dist. With `sql` the archive runs the SQL files instead.
"""
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import zipfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tools/package"))
import portable  # noqa: E402
import tap  # noqa: E402
from cluster import Cluster, wait_until  # noqa: E402
from server import Server  # noqa: E402
from target import Target  # noqa: E402

BUILD, ARM64_BUILD = (pathlib.Path(name).resolve() for name in sys.argv[1:3])
X86, VERSION = str(BUILD / "rustdb"), portable.version_of(BUILD / "dist/rustdb-aarch64")

# Whatever is stored by a hash, an order or a computation in floating point.
SCHEMA = """
CREATE EXTENSION vector; CREATE EXTENSION pg_trgm; CREATE EXTENSION postgis;
CREATE TABLE t (id int, name text COLLATE "de-x-icu", flag "char", x float8, n numeric, doc jsonb, p point,
                v vector(20), body text, route geography) {};
CREATE INDEX ON t (id); CREATE INDEX ON t (name); CREATE INDEX ON t (flag); CREATE INDEX ON t (x);
CREATE INDEX ON t ((p <-> line '{{0.3,0.7,0.1}}')); CREATE INDEX ON t USING hash (n); CREATE INDEX ON t USING gin (doc);
CREATE INDEX ON t USING gin (name gin_trgm_ops); CREATE INDEX ON t USING gin (to_tsvector('german', name));
CREATE INDEX ON t USING gist (p); CREATE INDEX ON t USING hnsw (v vector_l2_ops);
CREATE INDEX ON t USING gist (route); CREATE INDEX ON t USING gist ((route::geometry));
CREATE TABLE h (name text, x float8) PARTITION BY HASH (name, x);
CREATE TABLE h0 PARTITION OF h FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE h1 PARTITION OF h FOR VALUES WITH (MODULUS 2, REMAINDER 1)"""
FILL = """
INSERT INTO t SELECT i, 'Häuser ' || md5(i::text), (i % 256 - 128)::"char",
    CASE i % 50 WHEN 0 THEN float8 'Infinity' * (i % 50) WHEN 1 THEN NULL ELSE i / 7::float8 END, i / 8.0,
    CASE WHEN i % 3 = 0 THEN jsonb_build_object('é', i % 10) END, point(i / 3.0, i % 17 / 7.0),
    ARRAY(SELECT hashint4(i * 20 + k) / 1e9 FROM generate_series(1, 20) k)::vector,
    CASE WHEN i % 200 = 0 THEN (SELECT string_agg(md5(i || '.' || k), '') FROM generate_series(1, 1000) k) END,
    ST_MakeLine(ST_Point(i % 997 / 7.0, i % 211 / 3.0), ST_Point(i % 997 / 7.0 + 9, i % 211 / 3.0))
FROM generate_series({0}, {1}) i;
INSERT INTO h SELECT name, x FROM t WHERE id BETWEEN {0} AND {1};
UPDATE t SET n = n + 1, p = p + '(1,1)' WHERE id % 7 = 0; DELETE FROM t WHERE id % 11 = {0} % 11"""
CONDITIONS = ["id BETWEEN 90 AND 3100", "name < 'häuser 4'", "flag > 'a'", "x = 'NaN'", "n = 100",
              "p <-> line '{0.3,0.7,0.1}' < 50", """doc @> '{"é": 3}'""", "name LIKE '%äuser a%'",
              "to_tsvector('german', name) @@ 'haus'", "p <@ box '(0,0),(500,1)'",
              "ST_DWithin(route, 'POINT(50 30)', 900000)",
              "ST_Crosses(route::geometry, 'SRID=4326;LINESTRING(0 1,90 60)')"]
QUERIES = [
    *(f"SELECT md5(string_agg(t::text, '' ORDER BY id)) FROM t WHERE {condition}" for condition in CONDITIONS),
    "SELECT md5(string_agg((p <-> line '{0.3,0.7,0.1}')::text, '' ORDER BY id)) FROM t",
    "SELECT corr(p[0], p[1] ORDER BY id), count(DISTINCT x) FROM t",
    "SELECT id FROM t ORDER BY v <-> (SELECT v FROM t WHERE id = 5) LIMIT 1",
    "SELECT (SELECT md5(string_agg(name, '' ORDER BY name)) FROM h0)",
]
STEPS = [FILL.format(1, 3000), "VACUUM FREEZE", FILL.format(3001, 3400)]
MORE = FILL.format(3401, 3800)


def run(*command):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=1800)
    assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout


def address(server):
    return "--host", server.host, "--port", server.port, "-U", "postgres"


def do(server, *statements, **more):
    with contextlib.closing(server.connect(timeout=900, **more)) as connection:
        return [connection.query(sql)[-1].rows for sql in statements]


def answers(server, **more):
    found = do(server, *(f"SET enable_seqscan = off; {sql}" for sql in QUERIES), **more)
    assert all(rows[0][0] is not None for rows in found), found
    return found


def expected_answers():
    """Of x86-64 alone: after STEPS, and after MORE."""
    with Server(X86) as server:
        do(server, SCHEMA.format(""), *STEPS)
        first = answers(server)
        do(server, MORE)
        return first, answers(server)


def the_packages_are_for_arm64_and_any_page_size():
    for binary in portable.binaries_in(FOLDER):
        listing = run("env", "LC_ALL=C", "readelf", "--wide", "--file-header", "--segments", binary)
        segments = re.findall(r"LOAD +(\w+) (\w+)", listing)
        assert "AArch64" in listing and segments, binary
        assert all((int(at, 16) - int(offset, 16)) % 65536 == 0 for offset, at in segments), binary
    program = (FOLDER / "bin/rustdb").read_bytes()
    (wheel,) = (BUILD / "dist").glob(f"rustdb-{VERSION}-*manylinux_*_aarch64.whl")
    with zipfile.ZipFile(wheel) as package:
        assert package.read("rustdb/native/bin/rustdb") == program
    with tarfile.open(BUILD / f"dist/rustdb-{VERSION}-linux-arm64.tgz") as package:
        assert json.load(package.extractfile("package/package.json"))["cpu"] == ["arm64"]
        assert package.extractfile("package/packages/node/native/bin/rustdb").read() == program


def python_for_arm64_uses_the_wheel():
    """The sysroot has Python as a library."""
    work, system = TOP / "python", Target(ARM64_BUILD)
    zipfile.ZipFile(*(BUILD / "dist").glob(f"rustdb-{VERSION}-*_aarch64.whl")).extractall(work)
    (work / "main.c").write_text(
        "int Py_BytesMain(int, char **); int main(int n, char **v) { return Py_BytesMain(n, v); }")
    run(*system.compiler, work / "main.c", "-lpython{}.{}".format(*sys.version_info), "-Wl,--allow-shlib-undefined",
        "-o", work / "python")
    code = "import rustdb; print(rustdb.connect().execute('SELECT version()').fetchone())"
    assert "aarch64" in run("env", f"PYTHONHOME={system.root}/usr", f"PYTHONPATH={work}", *system.emulator,
                            work / "python", "-c", code)


def it_serves_pgbench():
    with Server(ARM) as server:
        assert b"aarch64" in do(server, "SELECT version()")[0][0][0]
        run("pgbench", *address(server), "-i", "-q", "postgres")
        report = run("pgbench", *address(server), "-M", "prepared", "-c", 4, "-t", 200, "postgres")
        assert "processed: 800/800" in report, report
        sums = do(server, "SELECT sum(abalance) FROM pgbench_accounts", "SELECT sum(delta) FROM pgbench_history")
        assert sums[0] == sums[1]


def moves(writer, reader, is_encrypted):
    """The reader recovers the directory after a kill, and restores a backup. It changes both, and the writer checks."""
    work = pathlib.Path(tempfile.mkdtemp(dir=TOP))
    (work / "key").write_text(os.urandom(32).hex())
    (work / "key").chmod(0o600)
    (work / "restored").mkdir()
    key = ["--key-file", str(work / "key")] if is_encrypted else []
    with Server(writer, *key, data=str(work)) as server:
        do(server, SCHEMA.format(""), *STEPS[:-1], "CHECKPOINT", STEPS[-1])
        server.kill()
    shutil.copytree(work / "data", work / "killed/data")
    with Server(writer, *key, data=str(work)) as server:
        run(writer, "backup", "-q", *address(server), "--to", work / "backup")
    run(reader, "restore", "-q", "--backup", work / "backup", "--data", work / "restored/data", *key)
    for folder in work / "killed", work / "restored":
        with Server(reader, *key, data=str(folder)) as server:
            assert answers(server) == EXPECTED[0]
            do(server, MORE)
            assert answers(server) == EXPECTED[1]
        run(writer, "check", *key, folder / "data")


def directories_and_backups_move_to_arm64():
    for is_encrypted in False, True:
        moves(X86, ARM, is_encrypted)


def directories_and_backups_move_to_x86():
    for is_encrypted in False, True:
        moves(ARM, X86, is_encrypted)


def own_answers(node):
    """A follower refuses reads while its replay is far behind, as it can be under emulation."""
    return wait_until(lambda: answers(node, cluster_route="local"), f"the answers of {node}", 600)


def mixed_cluster(placement):
    with Cluster(X86, "--set", "cluster_election_timeout=10s", size=2) as cluster:
        cluster.program = ARM
        arm = cluster.invite().start(600)
        cluster.settle(600)
        do(cluster.leader(), SCHEMA.format(placement))
        cluster.settle(600)
        do(cluster.leader(), *STEPS)
        assert own_answers(arm) == EXPECTED[0]
        do(arm, f"SELECT rustdb_switchover({arm.node_id()})")
        wait_until(lambda: arm.role() == "leader", "the lead of the arm64 node")
        cluster.settle(600)
        do(arm, MORE)
        for node in cluster.nodes:
            assert own_answers(node) == EXPECTED[1], node
        assert not placement or arm.rows(f"SELECT FROM rustdb_shards WHERE node = {arm.node_id()}")


def a_cluster_mixes_processors():
    mixed_cluster("")


def shards_mix_processors():
    mixed_cluster("WITH (distributed_by = 'id', shards = 6)")


def with_glibc_only():
    """The emulator sees no other library of the sysroot, so the archive must bring them."""
    system, root = Target(ARM64_BUILD), TOP / "glibc"
    (root / "lib").mkdir(parents=True)
    for library in system.path("/lib/aarch64-linux-gnu").iterdir():
        if portable.GLIBC.fullmatch(library.name):
            shutil.copy(library, root / "lib")
    system.emulator[system.emulator.index("-L") + 1] = str(root)
    return system


with tempfile.TemporaryDirectory(prefix="rustdb-test-") as top:
    TOP = pathlib.Path(top).resolve()
    run("tar", "-xf", BUILD / f"dist/rustdb-{VERSION}-linux-aarch64.tar.gz", "-C", TOP)
    FOLDER = TOP / f"rustdb-{VERSION}"
    ARM = str(with_glibc_only().launcher(FOLDER / "bin/rustdb", TOP))
    if sys.argv[3:] == ["sql"]:
        sys.exit(subprocess.call([sys.executable, ROOT / "tests/sql/run.py", ARM]))
    EXPECTED = expected_answers()
    tap.run(the_packages_are_for_arm64_and_any_page_size, python_for_arm64_uses_the_wheel, it_serves_pgbench,
            directories_and_backups_move_to_arm64, directories_and_backups_move_to_x86, a_cluster_mixes_processors,
            shards_mix_processors)
