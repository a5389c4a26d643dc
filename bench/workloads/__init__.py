"""The data and the statements that the benchmarks run."""
