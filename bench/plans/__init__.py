"""The benchmark of generated queries; run.py is its command."""
