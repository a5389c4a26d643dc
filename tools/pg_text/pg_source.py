#!/usr/bin/python3
"""The pinned release of PostgreSQL from which the build takes text. As a program, it fetches and unpacks it.

Stored tsvectors and indexes depend on its stop words and its rules for unaccent: see extract.py before changing it.
"""
import fnmatch
import hashlib
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile

VERSION = "15.18"
SHA256 = "11df0df97fe3ea4ba9a791faaf39cee1d2fe571e78885b5b55d8517d27c323b4"
ARCHIVE = f"postgresql-15_{VERSION}.orig.tar.bz2"
URL = f"https://ftp.postgresql.org/pub/source/v{VERSION}/postgresql-{VERSION}.tar.bz2"

# Only these are unpacked. The last two are for tests/unit/build/test_own_text.py.
MEMBERS = """
    contrib/*.control contrib/unaccent/unaccent.rules src/backend/catalog/*.sql src/backend/catalog/sql_features.txt
    src/backend/snowball/*.sql.in src/backend/snowball/stopwords/*.stop src/backend/tsearch/wparser_def.c
    src/bin/initdb/initdb.c src/include/catalog/*.dat src/pl/plpgsql/src/plpgsql.control
    src/backend/utils/misc/guc.c src/bin/psql/describe.c""".split()

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDER = ROOT / "subprojects" / f"postgresql-{VERSION}-{hashlib.sha256(' '.join(MEMBERS).encode()).hexdigest()[:8]}"


def unpack(archive: pathlib.Path, folder: pathlib.Path) -> None:
    wanted = re.compile("|".join(map(fnmatch.translate, MEMBERS)))
    with tarfile.open(archive) as tar:
        for member in tar:
            name = member.name.partition("/")[2]
            if wanted.match(name) and (content := tar.extractfile(member)):
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                (folder / name).write_bytes(content.read())


def fetch() -> None:
    """FOLDER appears whole or not at all."""
    if FOLDER.exists():
        return
    with tempfile.TemporaryDirectory(prefix="postgresql-", dir=FOLDER.parent) as work:
        if subprocess.call([ROOT / "tools/fetch_archive.sh", work, ARCHIVE, SHA256, "bookworm", URL]) != 0:
            sys.exit(1)
        unpacked = pathlib.Path(work, "unpacked")
        unpack(pathlib.Path(work, ARCHIVE), unpacked)
        try:
            unpacked.rename(FOLDER)
        except OSError:
            if not FOLDER.exists():  # otherwise another build was faster
                raise


def read(name: str) -> str:
    return (FOLDER / name).read_text(encoding="utf-8")


def read_all(pattern: str) -> dict[str, str]:
    """The texts of the matching files, by their names without the suffix."""
    return {path.stem: path.read_text(encoding="utf-8") for path in sorted(FOLDER.glob(pattern))}


def catalog_data(table: str) -> list[dict[str, str]]:
    """The entries of a catalog's .dat file, each of the form { key => 'value', ... }."""
    entries = re.findall(r"^\{.*?\},$", read(f"src/include/catalog/{table}.dat"), re.M | re.S)
    fields = (re.findall(r"(\w+) =>\s*'((?:[^'\\]|\\.)*)'", entry) for entry in entries)
    return [{key: re.sub(r"\\(['\\])", r"\1", value) for key, value in pairs} for pairs in fields]


def script(name: str) -> str:
    """One of the SQL scripts that initdb runs, without its comments."""
    text = read(f"src/backend/catalog/{name}.sql")
    return re.sub(r"('[^']*')|\s*--[^\n]*|\s*/\*.*?\*/", lambda match: match[1] or "", text, flags=re.S)


if __name__ == "__main__":
    fetch()
