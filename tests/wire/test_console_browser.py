"""The web console in Chromium: starts a server and runs the cases of web/test against it.

    tests/wire/test_console_browser.py PROGRAM [PART OF THE NAMES OF CASES]

CHROMIUM names the browser's program if that is not `chromium` in PATH.
"""
import os
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests"))
from server import Server  # noqa: E402

MODULES = ROOT / "web/node_modules"

chromium = shutil.which(os.environ.get("CHROMIUM", "chromium"))
if chromium is None:
    sys.exit("chromium is missing: tools/install-deps.sh test")
with Server(sys.argv[1]) as server:
    script = f"{server.folder}/console_tests.cjs"
    subprocess.run([MODULES / ".bin/esbuild", ROOT / "web/test/main.ts", "--bundle", "--platform=node",
                    "--packages=external", "--sourcemap=inline", "--log-level=warning", f"--outfile={script}"],
                   check=True)
    env = {**os.environ, "NODE_PATH": str(MODULES), "CHROMIUM": chromium, "RUSTDB_PORT": str(server.port),
           "RUSTDB_PROGRAM": server.program, "RUSTDB_FOLDER": server.folder, "RUSTDB_EXAMPLES": str(ROOT / "examples")}
    status = subprocess.run(["node", "--enable-source-maps", script, *sys.argv[2:]], env=env).returncode
sys.exit(status)
