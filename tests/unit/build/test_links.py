"""Every link of every page leads to a file and a heading, and the table of contents has every page of the manual."""

import pathlib
import sys
import tempfile

import tap

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tools/manual"))
import links  # noqa: E402
import stage  # noqa: E402


def fail_on(problems):
    problems = list(problems)
    assert not problems, "\n".join(problems)


def links_lead_somewhere():
    folders = ("bench", "docs", "examples", "proto", "src", "tests", "tools")
    pages = [*ROOT.glob("*.md"), *ROOT.glob("web/*.md"), *(p for f in folders for p in (ROOT / f).rglob("*.md"))]
    fail_on(links.broken(page for page in pages if "node_modules" not in page.parts))


def the_contents_have_every_page():
    contents = (ROOT / "docs/README.md").read_text(encoding="utf-8")
    pages = (ROOT / "docs").glob("*/*.md")
    fail_on(str(page) for page in pages if f"]({page.parent.name}/{page.name})" not in contents)


def the_copy_stands_alone():
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        stage.stage(pathlib.Path(folder))
        assert len(list(pathlib.Path(folder).glob("docs/*/*.md"))) == len(list(ROOT.glob("docs/*/*.md")))
        fail_on(links.broken(pathlib.Path(folder).rglob("*.md")))


def broken_links_are_found():
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        page = pathlib.Path(folder, "a.md")
        page.write_text("# A `b`, c\n[1](#a-b-c) [`2`](a.md#d) `[3](code)` [4\n5](b.md) [6](https://x)\n"
                        "```\n# d\n[7](code)\n```\n", encoding="utf-8")
        assert list(links.broken([page])) == [f"{page}: a.md#d", f"{page}: b.md"]


tap.run(links_lead_somewhere, the_contents_have_every_page, the_copy_stands_alone, broken_links_are_found)
