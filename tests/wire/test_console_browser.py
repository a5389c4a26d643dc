"""The web console in a browser: starts a server and runs the cases of web/test against it.

    tests/wire/test_console_browser.py PROGRAM [--cluster | --firefox] [PART OF THE NAMES OF CASES]

With --cluster it starts three nodes, and runs web/test/cluster.ts.
With --firefox it runs the cases of web/test/firefox.ts in Firefox.
CHROMIUM and FIREFOX name the browsers' programs if those are not `chromium` and `firefox-esr` or `firefox` in PATH.
"""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from cluster import Cluster
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
MODULES = ROOT / "web/node_modules"

ENTRIES = {"--cluster": "cluster.ts", "--firefox": "firefox.ts"}
PROGRAMS = {"chromium": ["chromium"], "firefox": ["firefox-esr", "firefox"]}
# One role must give its password, as the case about tokens needs.
HOST_RULES = """
host all warden 127.0.0.1/32 scram-sha-256
host all,replication all 127.0.0.1/32 trust
local all,replication all trust
"""

mode = sys.argv[2] if sys.argv[2:] and sys.argv[2] in ENTRIES else None
entry, names = (ENTRIES[mode], sys.argv[3:]) if mode else ("main.ts", sys.argv[2:])
on_cluster = mode == "--cluster"
browser = "firefox" if mode == "--firefox" else "chromium"
candidates = [os.environ[browser.upper()]] if browser.upper() in os.environ else PROGRAMS[browser]
program = next(filter(None, map(shutil.which, candidates)), None)
if program is None:
    sys.exit(f"{browser} is missing: tools/install-deps.sh test")
with contextlib.ExitStack() as stack:
    rules = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()), "pg_hba.conf")
    rules.write_text(HOST_RULES, encoding="utf-8")
    options = ["--set", "metrics_history_interval=500ms", "--set", f"hba_file={rules}"]
    server = (stack.enter_context(Cluster(sys.argv[1], "--set", "cluster_election_timeout=5s")).leader() if on_cluster
              else stack.enter_context(Server(sys.argv[1], *options)))
    script = f"{server.folder}/console_tests.cjs"
    # Playwright 1.65 and later cannot open a page in Firefox ESR 153, which lacks emulation.setMediaFeaturesOverride.
    aliases = ["--alias:playwright-core=playwright-core-esr"] if browser == "firefox" else []
    subprocess.run([MODULES / ".bin/esbuild", ROOT / "web/test" / entry, "--bundle", "--platform=node",
                    "--packages=external", "--sourcemap=inline", "--log-level=warning", f"--outfile={script}",
                    *aliases], check=True)
    env = {**os.environ, "NODE_PATH": str(MODULES), "RUSTDB_BROWSER": browser, "RUSTDB_BROWSER_PROGRAM": program,
           "RUSTDB_PORT": str(server.port), "RUSTDB_PROGRAM": server.program, "RUSTDB_FOLDER": server.folder,
           "RUSTDB_EXAMPLES": str(ROOT / "examples")}
    status = subprocess.run(["node", "--enable-source-maps", script, *names], env=env).returncode
sys.exit(status)
