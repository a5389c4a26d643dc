"""The examples of the manual run as written, each page on a new server.

    tests/wire/test_manual.py PROGRAM

A page whose examples need more than that is run by the test of its feature, and is left out here.
"""
import os
import pathlib
import re
import sys

import manual
import server
import tap

TESTS = pathlib.Path(__file__).resolve().parents[1]
SETTINGS = {"KEYS.md": ["--set", f"encryption_key_command=echo {os.urandom(32).hex()}"]}


def case_of(page):
    def case():
        with server.Server(sys.argv[1], *SETTINGS.get(page, [])) as running:
            manual.run(page, running)
    case.__name__ = page
    return case


elsewhere = {page for test in TESTS.rglob("*.py")
             for page in re.findall(r'manual\.run\("(\w+\.md)"', test.read_text(encoding="utf-8"))}
tap.run(*(case_of(page.name) for page in sorted(manual.DOCS.glob("*/*.md"))
          if page.name not in elsewhere and manual.BLOCK.search(page.read_text(encoding="utf-8"))))
