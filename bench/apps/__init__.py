"""The benchmark of real programs; run.py is its command."""
