"""The web console in Chromium: starts a server and runs the cases of web/test against it.

    tests/wire/test_console_browser.py PROGRAM [--cluster] [PART OF THE NAMES OF CASES]

With --cluster it starts three nodes, and runs web/test/cluster.ts.
CHROMIUM names the browser's program if that is not `chromium` in PATH.
"""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys

from cluster import Cluster
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
MODULES = ROOT / "web/node_modules"

chromium = shutil.which(os.environ.get("CHROMIUM", "chromium"))
if chromium is None:
    sys.exit("chromium is missing: tools/install-deps.sh test")
on_cluster = sys.argv[2:3] == ["--cluster"]
entry, names = ("cluster.ts", sys.argv[3:]) if on_cluster else ("main.ts", sys.argv[2:])
with contextlib.ExitStack() as stack:
    server = (stack.enter_context(Cluster(sys.argv[1], "--set", "cluster_election_timeout=5s")).leader() if on_cluster
              else stack.enter_context(Server(sys.argv[1], "--set", "metrics_history_interval=500ms")))
    script = f"{server.folder}/console_tests.cjs"
    subprocess.run([MODULES / ".bin/esbuild", ROOT / "web/test" / entry, "--bundle", "--platform=node",
                    "--packages=external", "--sourcemap=inline", "--log-level=warning", f"--outfile={script}"],
                   check=True)
    env = {**os.environ, "NODE_PATH": str(MODULES), "CHROMIUM": chromium, "RUSTDB_PORT": str(server.port),
           "RUSTDB_PROGRAM": server.program, "RUSTDB_FOLDER": server.folder, "RUSTDB_EXAMPLES": str(ROOT / "examples")}
    status = subprocess.run(["node", "--enable-source-maps", script, *names], env=env).returncode
sys.exit(status)
