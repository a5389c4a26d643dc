#!/usr/bin/python3
"""Runs each example of docs/connect/DRIVERS.md in a new database. Speaks TAP.

    tests/clients/drivers_manual.py PROGRAM NODE_FOLDER

NODE_FOLDER has the packages of package.json. `tools/install-deps.sh applications` installs the other drivers.
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import tap
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
RUNNERS = {"python": ("example.py", "/usr/bin/python3"), "js": ("example.mjs", "node"), "ruby": ("example.rb", "ruby"),
           "java": ("Example.java", "java", "-cp", "/usr/share/java/postgresql.jar"), "php": ("example.php", "php")}


def case_of(number, language, text):
    def case():
        admin.query(f"create database example_{number} owner ada")
        name, *command = RUNNERS[language]
        pathlib.Path(folder, name).write_text(text, encoding="utf-8")
        url = f"postgresql://ada:secret@{server.host}:{server.port}/example_{number}"
        done = subprocess.run([*command, name], cwd=folder, env={**os.environ, "DATABASE_URL": url}, text=True,
                              capture_output=True, timeout=200, check=False)
        assert (done.returncode, done.stdout) == (0, "pen\n"), done
    case.__name__ = f"{language}: {text.replace('<?php', '').strip().splitlines()[0]}"
    return case


page = (ROOT / "docs/connect/DRIVERS.md").read_text(encoding="utf-8")
examples = re.findall(r"^```(\w+)\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
assert {language for language, _ in examples} == set(RUNNERS)
with Server(sys.argv[1]) as server, tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
    os.symlink(pathlib.Path(sys.argv[2], "node_modules").resolve(), f"{folder}/node_modules")
    admin = server.connect()
    admin.query("create role ada login password 'secret'")
    tap.run(*(case_of(number, *example) for number, example in enumerate(examples)))
