#!/usr/bin/python3
"""The checker on histories made by hand, and on random ones beside a search through all serial orders. Speaks TAP."""
import itertools
import random
import re
import sys

import checker
from model import History, Outcome, Predicate, Read, Row, Savepoint, Transaction, Write

NAMES = "xyzn"  # n does not exist at first, the others have the value 0
ENDS = {"c": (Outcome.COMMITTED, True), "a": (Outcome.ABORTED, False), "lost": (Outcome.COMMITTED, False), "phantom": (Outcome.ABORTED, True),
        "kept": (Outcome.UNKNOWN, True), "gone": (Outcome.UNKNOWN, False)}  # what the client was told, and whether the receipt is there
SAVEPOINTS = {"save": Savepoint.SET, "release": Savepoint.RELEASE, "undo": Savepoint.ROLL_BACK}
ODD = Predicate(tags=range(1, 2))


def row(text):
    return Row(NAMES.index(text[0]), NAMES.index(text[0]), int(text[1:]) % 2, text[1:])


def parse(text):
    """The notation of the literature. T1 writes 5 to x: w1(x5); reads it: r1(x5); deletes it: d1(x); asks for the rows with odd values: p1(x5,y7);
    for their names only: i1(x5,y7); only begins: b1."""
    transactions, receipts, tick = {}, set(), itertools.count(1).__next__
    for verb, number, argument in re.findall(r"([a-z]+)(\d+)(?:\((.*?)\))?", text):
        t = transactions.setdefault(number, Transaction(int(number), tick()))
        if verb in ("r", "p", "i"):
            rows = [row(r)._replace(value=None) if verb == "i" else row(r) for r in argument.split(",") if r]
            t.operations.append(Read(None if verb == "r" else ODD, rows))
        elif verb in ("w", "d"):
            t.operations.append(Write(NAMES.index(argument[0]), row(argument) if verb == "w" else None, tick()))
            t.has_receipt = True
        elif verb in SAVEPOINTS:
            t.operations.append(SAVEPOINTS[verb])
        elif verb != "b":
            t.outcome, is_durable = ENDS[verb]
            t.committing, t.ended = tick(), tick()
            if is_durable and t.has_receipt:
                receipts.add(t.id)
    return History([row("x0"), row("y0"), row("z0")], list(transactions.values()), receipts)


# What it is, the history, and its violations. Snapshot isolation allows those whose names begin with G2.
CASES = [
    ("serial transactions", "r1(x0) w1(x1) c1 r2(x1) w2(x2) c2 r3(x2) c3", []),
    ("an old snapshot", "r1(x0) w2(x1) w2(y1) c2 r1(y0) p1() c1", []),
    ("dirty write", "w1(x1) w2(x2) w2(y2) w1(y1) c1 c2", ["G0"]),
    ("aborted read", "w1(x1) r2(x1) a1 c2", ["G1a"]),
    ("intermediate read", "w1(x1) r2(x1) w1(x2) c1 c2", ["G1b"]),
    ("circular information flow", "w1(x1) w2(y1) r1(y1) r2(x1) c1 c2", ["dirty read", "G1c"]),
    ("a read before the commit", "w1(x1) r2(x1) c2 c1", ["dirty read"]),
    ("lost update", "r1(x0) r2(x0) w1(x1) c1 w2(x2) c2", ["G-single"]),
    ("read skew", "r1(x0) w2(x1) w2(y1) c2 r1(y1) c1", ["G-single"]),
    ("read skew in an aborted transaction", "r1(x0) w2(x1) w2(y1) c2 r1(y1) a1", ["G-single"]),
    ("long fork", "b3 b4 w1(x1) w2(y1) c1 c2 r3(x1,y0) r4(x0,y1) c3 c4", ["G-nonadjacent"]),
    ("write skew", "r1(y0) r2(x0) w1(x1) w2(y1) c1 c2", ["G2-item"]),
    ("write skew that was refused", "r1(y0) r2(x0) w1(x1) w2(y1) c1 a2", []),
    ("write skew by deletes", "r1(y0) r2(x0) d1(x) d2(y) c1 c2", ["G2-item"]),
    ("write skew on a predicate", "p1() p2() w1(n1) c1 w2(x1) c2", ["G2"]),
    ("writes outside a predicate", "p1() p2() w1(n2) w2(x2) c1 c2", []),
    ("read-only anomaly", "r1(x0,y0) w2(y1) c2 r3(x0,y1) c3 w1(x1) c1", ["G2-item"]),
    ("a phantom appears", "p1() w2(n1) c2 p1(n1) c1", ["G-single"]),
    ("a phantom appears in an index", "i1() w2(n1) c2 i1(n1) c1", ["G-single"]),
    ("a row disappears", "w3(x1) c3 p1(x1) d2(x) c2 p1() c1", ["G-single"]),
    ("a row comes and goes after the snapshot", "b1 w2(n1) w2(x2) c2 d3(n) c3 p1() r1(x0) c1", []),
    ("a row comes and goes before the snapshot", "b1 w2(n1) c2 d3(n) w3(x2) c3 p1() r1(x2) c1", []),
    ("a scan misses a row", "w1(x1) c1 p2() c2", ["impossible read"]),
    ("an index keeps a deleted row", "w1(x1) c1 d2(x) c2 i3(x1) c3", ["impossible read"]),
    ("a scan returns a row twice", "w1(x1) c1 p2(x1,x1) c2", ["wrong result"]),
    ("stale read", "w1(x1) c1 r3(y0) c3 r2(x0) c2", ["G-single-realtime"]),
    ("serializable only against real time", "r1(x0) w2(x1) c2 r3(y0) c3 w1(y1) c1", ["G2-item-realtime"]),
    ("a value from nowhere", "r1(x9) c1", ["garbage read"]),
    ("an own write is not seen", "w1(x1) r1(x0) c1", ["own write not seen"]),
    ("an own insert is not seen", "w1(n1) p1() c1", ["own write not seen"]),
    ("nested savepoints", "w1(x1) save1 save1 w1(x2) release1 r1(x2) undo1 r1(x1) c1 r2(x1) c2", []),
    ("a write survives its savepoint", "save1 w1(x1) undo1 c1 r2(x1) c2", ["G1a"]),
    ("a read counts although its savepoint was rolled back", "save1 r1(y0) undo1 r2(x0) w1(x1) w2(y1) c1 c2", ["G2-item"]),
    ("lost commit", "w1(x1) lost1 r2(x0) c2", ["lost commit"]),
    ("phantom commit", "w1(x1) phantom1 r2(x1) c2", ["phantom commit"]),
    ("unknown outcomes go either way", "w1(x1) kept1 w2(y1) gone2 r3(x1,y0) c3", []),
    ("half a transaction survives", "w1(x1) w1(y1) kept1 r2(x1,y0) c2", ["G-single"]),
    ("a commit is seen and then lost", "w1(x1) gone1 r2(x1) c2", ["G1a"]),
]


def names(text, serializable):
    return [violation.name for violation in checker.check(parse(text), serializable)]


def random_history(rng):
    """Four transactions under snapshot isolation.

    An odd value stays odd. Otherwise a predicate can have the same result in two states, and a history with a cycle has a serial order by chance."""
    state, snapshots, writes, words = {"x": 0, "y": 0, "z": 0}, {}, {}, []
    turns = rng.sample([1, 2, 3, 4] * 4, 16)
    for turn, t in enumerate(turns, 1):
        snapshot, own, name = snapshots.setdefault(t, dict(state)), writes.setdefault(t, {}), rng.choice("xyz")
        view = snapshot | own
        if t not in turns[turn:]:
            wins = all(state[n] == snapshot[n] for n in own)
            state |= own if wins else {}
            words.append(f"{'c' if wins else 'a'}{t}")
        elif rng.random() < 0.3:
            words.append(f"p{t}({','.join(f'{n}{v}' for n, v in view.items() if v % 2)})")
        else:
            words.append(f"r{t}({name}{view[name]})")
            if rng.random() < 0.4:
                own[name] = 2 * turn + (view[name] % 2 or rng.randrange(2))
                words.append(f"w{t}({name}{own[name]})")
    return " ".join(words)


def is_serial_order(initial, order):
    state = {r.id: r for r in initial}
    for operation in (o for t in order for o in t.operations):
        if isinstance(operation, Write):
            state[operation.id] = operation.row
        elif operation.rows != (list(filter(ODD.matches, state.values())) if operation.predicate else [state[r.id] for r in operation.rows]):
            return False
    return all(a.began < b.ended for a, b in itertools.combinations(order, 2))


def compare_with_search():
    """The histories on which checker and search disagree, and the verdicts that occurred."""
    disputed, verdicts = [], set()
    for seed in range(1000):
        text = random_history(random.Random(seed))
        history = parse(text)
        orders = itertools.permutations(t for t in history.transactions if t.outcome is Outcome.COMMITTED)
        serializable = any(is_serial_order(history.initial, order) for order in orders)
        verdicts.add(serializable)
        if names(text, False) or bool(names(text, True)) == serializable:
            disputed.append(text)
    return disputed, verdicts


def tests():
    """(name, result, expected result)"""
    for name, text, expected in CASES:
        yield name, (names(text, True), names(text, False)), (expected, [e for e in expected if not e.startswith("G2")])
    (violation,) = checker.check(parse("r1(y0) r2(z0) r3(x0) r2(x0) w1(x1) w2(y1) w3(z1) c1 c2 c3"), True)
    yield "the shorter of two cycles is reported", {t.id for t in violation.transactions}, {1, 2}
    yield "random histories beside a search", compare_with_search(), ([], {False, True})


def main():
    results = list(tests())
    print(f"1..{len(results)}")
    for number, (name, result, expected) in enumerate(results, 1):
        print(f"ok {number} - {name}" if result == expected else f"# {result}, expected {expected}\nnot ok {number} - {name}")
    return int(any(result != expected for _, result, expected in results))


if __name__ == "__main__":
    sys.exit(main())
