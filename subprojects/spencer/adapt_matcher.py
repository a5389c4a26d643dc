#!/usr/bin/python3
"""Writes the engine's rege_dfa.c with the changes that the headers of port/ cannot make.

    adapt_matcher.py SOURCE OUTPUT

They bound the cache of states, and let a search through a long text be interrupted. See port/matcher.h.
"""
import pathlib
import sys

# The text, how often it occurs, and what takes its place.
CHANGES = (("nss = cnfa->nstates * 2;", 1, "nss = cached_state_sets(cnfa->nstates, cnfa->ncolors);"),
           ("\t\t\tss = css->outs[co];", 6, "\t\t\tss = IS_TIME_TO_POLL(cp) ? NULL : css->outs[co];"),
           ("if (css->outs[co] != NULL)", 1,
            "if (css->outs[co] != NULL && !(IS_TIME_TO_POLL(cp - 1) && CANCEL_REQUESTED(v->re)))"))


def main(source: pathlib.Path, output: pathlib.Path) -> None:
    text = source.read_text(encoding="utf-8")
    for old, count, new in CHANGES:
        if text.count(old) != count:
            sys.exit(f"{source} does not have {old!r} {count} times")
        text = text.replace(old, new)
    output.write_text('#include "matcher.h"\n' + text, encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]))
