#!/usr/bin/python3
"""Makes the calls of calls.py with some numbers replaced by extreme ones. Each must end, and not by an internal error.

    tests/clients/spatial/extremes.py PROGRAM [--seed N] [--seconds N]
"""
import argparse
import importlib
import random
import re
import sys
import threading
import time

import calls

EXTREMES = ("0", "-0.0", "1", "-1", "90", "-90", "180", "-180", "360", "1e-320", "1e-30", "1e-9", "1e9", "1e19", "1e39",
            "-1e39", "1e160", "1.7e308", "-1.7e308", "2147483647", "-2147483648", "NaN", "Infinity")
NUMBER = re.compile(r"(?<![\w.=])-?\d+(?:\.\d+)?(?:e[-+]?\d+)?\b")
PATIENCE_SECONDS = 60


def spoil(rng, call):
    """Equal numbers get the same replacement, so rings stay closed."""
    share = rng.choice((0.03, 0.2, 0.9))
    chosen = {number: rng.choice(EXTREMES) for number in NUMBER.findall(call) if rng.random() < share}

    def replace(match):
        number = chosen.get(match[0], match[0])
        if call.count("'", 0, match.start()) % 2:
            return number
        return f"'{number}'::float8" if number.isalpha() else f" {number}"
    return NUMBER.sub(replace, call)


def random_calls(rng):
    files = [vars(importlib.import_module(path.stem)) for path in sorted(calls.HERE.glob("calls_*.py"))]
    templates = [(entry if isinstance(entry, str) else entry[0], calls.GENERATORS | names.get("GENERATORS", {}))
                 for names in files for entry in names["TEMPLATES"]]
    while True:
        yield spoil(rng, calls.fill(rng, *rng.choice(templates)))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=int, default=120)
    options = parser.parse_args()
    stream, end = random_calls(random.Random(options.seed)), time.monotonic() + options.seconds
    n_answers = n_errors = 0
    with calls.server.Server(options.program, "--set", "memory_limit=512MB") as ours:
        cursor = calls.open_cursor(host="127.0.0.1", port=ours.port)
        cursor.execute("set statement_timeout = '300ms'")
        while time.monotonic() < end:
            call, watchdog = next(stream), threading.Timer(PATIENCE_SECONDS, ours.process.kill)
            watchdog.daemon = True
            watchdog.start()
            answer = calls.answer(cursor, call)
            watchdog.cancel()
            assert isinstance(answer, str) or not answer.pgcode.startswith("XX"), (call, answer)
            n_answers += isinstance(answer, str)
            n_errors += not isinstance(answer, str)
    print(f"{n_answers} answers, {n_errors} errors")
    return n_answers == 0


if __name__ == "__main__":
    sys.exit(main())
