"""The command `rustdb` of the package: runs the program that came with it."""
import os
import sys

from .native import PROGRAM


def main() -> None:
    os.execv(PROGRAM, ["rustdb", *sys.argv[1:]])


if __name__ == "__main__":
    main()
