"""Random SQL on RustDB, compared with PostgreSQL. README.md has the design."""
