"""What the benchmarks share: the servers that they compare, figures with aims, and the writers of reports."""

import pathlib

REPORTS = pathlib.Path(__file__).resolve().parents[1] / "reports"
