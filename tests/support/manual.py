"""Runs the examples of a page of the manual against a server, in their order.

    outputs = manual.run("HTTP.md", server)

A ```sh block runs in bash, and a ```sql block in psql as the administrator; both must succeed. The port 5432 becomes
the server's. `rustdb` is the program under test, and `data` its data directory. Variables and files last from block
to block. If a ```text or ```json block follows directly, it is the expected output, in which `...` matches anything.
A block whose fence has another word, such as ```console, is not run.
"""
import os
import pathlib
import re
import subprocess
import tempfile

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
BLOCK = re.compile(r"^```(sh|sql)\n(.*?)^```\n(?:\n?```(?:text|json)\n(.*?)^```\n)?", re.MULTILINE | re.DOTALL)
SEPARATOR = "--- end of example ---"


def matches(expected, output):
    """White space does not count."""
    parts = (re.escape("".join(part.split())) for part in expected.split("..."))
    return re.fullmatch(".*".join(parts), "".join(output.split())) is not None


def run(page, server, env=None, before=None):
    """Returns the output of each block. `before` maps the beginning of a block to a command that runs first."""
    (path,) = DOCS.glob(f"*/{page}")
    blocks = BLOCK.findall(path.read_text(encoding="utf-8"))
    assert blocks, f"{page} has no examples"
    script = "set -e -o pipefail\n"
    for language, text, _ in blocks:
        text = re.sub(r"\b5432\b", str(server.port), text)
        script += "".join(f"{command}\n" for start, command in (before or {}).items() if text.startswith(start))
        script += text if language == "sh" else f"psql -X -q -v ON_ERROR_STOP=1 <<'END_OF_SQL'\n{text}END_OF_SQL\n"
        script += f"echo '{SEPARATOR}'\n"
    with tempfile.TemporaryDirectory(prefix="rustdb-manual-") as folder:
        os.mkdir(f"{folder}/bin")
        os.symlink(server.program, f"{folder}/bin/rustdb")
        os.symlink(server.data, f"{folder}/data")
        variables = {**os.environ, "PATH": f"{folder}/bin:{os.environ['PATH']}", "PGHOST": server.folder,
                     "PGPORT": str(server.port), "PGUSER": "postgres", "PGDATABASE": "", "no_proxy": "*",
                     **(env or {})}
        done = subprocess.run(["bash", "-c", script], cwd=folder, env=variables, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=300, check=False)
    outputs = done.stdout.split(SEPARATOR + "\n")
    assert done.returncode == 0, f"{page}: this example fails:\n{blocks[len(outputs) - 1][1]}{outputs[-1]}{done.stderr}"
    for (_, text, expected), output in zip(blocks, outputs):
        assert not expected or matches(expected, output), f"{page}:\n{text}gives\n{output}\nand not\n{expected}"
    return outputs[:-1]
