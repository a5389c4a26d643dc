"""Fixtures that give each test a fresh copy of a prepared database. pytest finds them once the package is installed.

    @pytest.fixture(scope="session")
    def rustdb_template(rustdb_template):
        migrate(rustdb_template.url)
        return rustdb_template

    def test_orders(rustdb_url): ...
"""
from collections.abc import Iterator

import pytest

from .server import Database, Server, start


@pytest.fixture(scope="session")
def rustdb_server() -> Iterator[Server]:
    """One throw-away server for the run, or for each worker of pytest-xdist."""
    with start() as server:
        yield server


@pytest.fixture(scope="session")
def rustdb_template(rustdb_server: Server) -> Database:
    """The database that tests get copies of. Override it to fill it, and close your connections afterwards."""
    return rustdb_server.create_database()


@pytest.fixture
def rustdb_database(rustdb_template: Database) -> Iterator[Database]:
    """A copy of rustdb_template for this test alone."""
    with rustdb_template.copy() as database:
        yield database


@pytest.fixture
def rustdb_url(rustdb_database: Database) -> str:
    """The URL of rustdb_database."""
    return rustdb_database.url
