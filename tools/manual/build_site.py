#!/usr/bin/python3
"""Builds the manual as a web site, with MkDocs. The navigation is that of docs/README.md.

    tools/manual/build_site.py FOLDER

The site is FOLDER/site. It loads nothing from other hosts, and can be read from files; its search needs a web server.
"""
import json
import pathlib
import re
import shutil
import subprocess
import sys

import stage

STYLE = """.wy-nav-content { max-width: 60em; }
.rst-content table { margin-bottom: 24px; }
.rst-content td, .rst-content th { padding: 6px 12px; text-align: left; }
.rst-content table td, .rst-content table th, .rst-content code { white-space: normal; }
.rst-content pre code { white-space: pre; }
"""


def navigation() -> list[object]:
    """A section for each heading of the table of contents, with the pages that its list items begin with."""
    entries: list[object] = [{"RustDB": "README.md"}, {"Contents": "docs/README.md"}, {"Releases": "CHANGELOG.md"},
                             {"Benchmarks": "bench/README.md"}]
    for section in (stage.ROOT / "docs/README.md").read_text(encoding="utf-8").split("\n## ")[1:]:
        pages = re.findall(r"^- \[(.*?)\]\((\w+/\w+\.md)\)", section, re.MULTILINE)
        entries.append({section.splitlines()[0]: [{title: f"docs/{path}"} for title, path in pages]})
    return entries


def build(folder: pathlib.Path) -> None:
    pages = folder / "pages"
    shutil.rmtree(pages, ignore_errors=True)
    stage.stage(pages)
    (pages / "manual.css").write_text(STYLE, encoding="utf-8")
    settings = {"site_name": "RustDB", "docs_dir": "pages", "site_dir": "site", "use_directory_urls": False,
                "theme": {"name": "readthedocs", "highlightjs": False}, "extra_css": ["manual.css"],
                "nav": navigation()}
    (folder / "mkdocs.yml").write_text(json.dumps(settings, indent=1), encoding="utf-8")  # JSON is YAML
    subprocess.run([sys.executable, "-m", "mkdocs", "build", "--quiet", "--strict"], cwd=folder, check=True)
    print(f"The manual is at {folder / 'site/index.html'}")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    build(pathlib.Path(sys.argv[1]))
