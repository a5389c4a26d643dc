"""Many clients beside few: how much of its throughput a server keeps when most of its sessions wait for row locks."""
import pathlib
import re
import statistics
import subprocess
import tempfile

FEW, MANY, SHARE = "tps with few", "tps with many", "many / few"
UPDATE = "update pgbench_branches set bbalance = bbalance + 1 where bid = 1;\n"
# In a block the row stays locked for a round trip to the client, so every client queues for it.
HOT_ROW = {"single statements": UPDATE, "transaction blocks": f"begin;\n{UPDATE}commit;\n"}


def steady_rate(db, seconds, clients, arguments):
    """Transactions a second after a warm-up.

    pgbench connects its clients one by one and prepares each statement with a blocking call, while its other clients hold their locks.
    With hundreds of clients that takes seconds, which say nothing about the server.
    """
    warm_up = seconds // 2 + 1
    done = subprocess.run(["pgbench", "-h", db.host, "-p", str(db.port), "-U", "postgres", "-n", "-c", str(clients), "-j", "2", "-M", "prepared",
                           "-P", "1", "-T", str(warm_up + seconds + 1), *arguments, "postgres"], capture_output=True, text=True, check=False)
    rates = [float(tps) for at, tps in re.findall(r"^progress: ([\d.]+) s, ([\d.]+) tps", done.stderr, re.MULTILINE) if float(at) > warm_up]
    if done.returncode != 0 or not rates:
        raise RuntimeError(f"pgbench on {db.name}: {done.stderr[-1000:]}")
    return statistics.mean(rates)


def compare(db, seconds, few, many, script=None):
    """Runs a pgbench script, or TPC-B, with both numbers of clients."""
    with tempfile.TemporaryDirectory(prefix="rustdb-bench-") as folder:
        arguments = []
        if script is not None:
            path = pathlib.Path(folder, "script.sql")
            path.write_text(script, encoding="ascii")
            arguments = ["-f", str(path)]
        with_few, with_many = (steady_rate(db, seconds, clients, arguments) for clients in (few, many))
    return {FEW: with_few, MANY: with_many, SHARE: with_many / with_few}
