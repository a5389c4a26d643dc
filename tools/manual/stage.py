#!/usr/bin/python3
"""Copies the manual to a folder where it stands alone: for the package, and for the site.

    tools/manual/stage.py FOLDER

README.md is copied, and every page and picture that can be reached from it. A link to source code becomes plain text.
"""
import pathlib
import re
import shutil
import sys

import links

ROOT = pathlib.Path(__file__).resolve().parents[2]
COPIED = (".md", ".png", ".svg")


def stage_page(page: pathlib.Path, copy: pathlib.Path) -> list[pathlib.Path]:
    """Returns the files that the copy links to."""
    linked = []

    def keep_or_unlink(link: re.Match[str]) -> str:
        target = links.target_of(page, link)
        if target is None:
            return link[0]
        if target[0].suffix in COPIED:
            linked.append(target[0])
            return link[0]
        path = str(target[0].relative_to(ROOT))
        return f"`{path}`" if path.endswith(link[1].strip("`/")) else f"{link[1]} (`{path}` in the source)"

    copy.write_text(links.CODE_OR_LINK.sub(keep_or_unlink, page.read_text(encoding="utf-8")), encoding="utf-8")
    return linked


def stage(folder: pathlib.Path) -> None:
    waiting, done = [ROOT / "README.md"], set()
    while waiting:
        path = waiting.pop()
        if path not in done:
            done.add(path)
            copy = folder / path.relative_to(ROOT)
            copy.parent.mkdir(parents=True, exist_ok=True)
            if path.suffix == ".md":
                waiting += stage_page(path, copy)
            else:
                shutil.copyfile(path, copy)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    stage(pathlib.Path(sys.argv[1]))
