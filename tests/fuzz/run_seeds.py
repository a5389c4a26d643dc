#!/usr/bin/python3
"""Runs a fuzzer once on its seeds, and on fixed random inputs, since many have no seeds. Speaks TAP.

    tests/fuzz/run_seeds.py FUZZER_PROGRAM
"""
import os
import pathlib
import random
import subprocess
import sys
import tempfile

import tap

HERE = pathlib.Path(__file__).resolve().parent
FUZZER = pathlib.Path(sys.argv[1]).resolve()
RANDOM_INPUTS = 100
STRIDES = {"lib_fuzz_sql": 10}  # All its seeds take minutes, and repeat the statements of the SQL files.


def random_input(number: int) -> bytes:
    """Every other one has small bytes, which pass more often for kinds and lengths."""
    rng = random.Random(number)
    return bytes(rng.choices(range(256) if number % 2 else (0, 0, 0, 0, 1, 2, 3, 8), k=number * number // 8))


def no_input_fails() -> None:
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as name:
        folder = pathlib.Path(name)
        subprocess.run([sys.executable, HERE / "seeds.py", FUZZER.name, folder], check=True)
        for number in range(RANDOM_INPUTS):
            (folder / f"random-{number}").write_bytes(random_input(number))
        inputs = sorted(os.listdir(folder))[::STRIDES.get(FUZZER.name, 1)]
        done = subprocess.run([FUZZER, *inputs], cwd=folder, env=os.environ | {"TMPDIR": name}, capture_output=True,
                              text=True, errors="replace", check=False)
        _, *runs = done.stderr.split("Running: ")
        assert runs, done.stderr
        last, report = runs[-1].split("\n", 1)
        assert done.returncode == 0, f"{last}: {(folder / last).read_bytes()[:1000]!r}\n{report[:5000]}"
        assert len(runs) == len(inputs)
        print(f"# {len(inputs)} inputs")


tap.run(no_input_fails)
