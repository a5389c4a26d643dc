"""The links of Markdown pages: finding them, and checking that they lead somewhere."""
import os
import pathlib
import re
from collections.abc import Iterable, Iterator

# Code comes first, so that what looks like a link in it is passed over. The groups are None for code.
CODE_OR_LINK = re.compile(r"^ *```.*?^ *```|`[^`\n]*`|!?\[((?:[^][]|\[\])*)\]\(([^)\s]+)\)", re.MULTILINE | re.DOTALL)
FENCE = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)


def target_of(page: pathlib.Path, link: re.Match[str]) -> tuple[pathlib.Path, str] | None:
    """The file and the anchor; None for code, and for a link to another site."""
    if link[2] is None or re.match(r"[a-z]+:", link[2]):
        return None
    path, _, anchor = link[2].partition("#")
    return pathlib.Path(os.path.normpath(page.parent / path)) if path else page, anchor


def anchors(page: pathlib.Path) -> set[str]:
    """Those of the headings: lower case, without punctuation, with hyphens for spaces."""
    headings = re.findall(r"^#+ (.*)$", FENCE.sub("", page.read_text(encoding="utf-8")), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def broken(pages: Iterable[pathlib.Path]) -> Iterator[str]:
    """Describes each link whose file or heading does not exist."""
    for page in pages:
        for link in CODE_OR_LINK.finditer(page.read_text(encoding="utf-8")):
            if (target := target_of(page, link)) is not None:
                path, anchor = target
                if not path.exists() or (anchor and path.suffix == ".md" and anchor not in anchors(path)):
                    yield f"{page}: {link[2]}"
