"""The data of bench/vectors.py: generators of vectors, and exact nearest neighbours."""
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.float32]
Ids = NDArray[np.int64]
Random = np.random.Generator
NEAREST = 10
BLOCK_ROWS = 10000


def normal(rng: Random, *shape: int) -> Floats:
    return rng.standard_normal(shape, dtype=np.float32)


# A generator takes its distribution from `model`, and draws a vector for each of the times, which go from 0 to 1.

def clusters(model: Random, rng: Random, times: Floats, dimensions: int) -> Floats:
    """300 overlapping clusters whose sizes follow Zipf's law. Each has its own spread, and its own long axes."""
    count = 300
    weights = 1 / np.arange(1, count + 1)
    axes = model.permuted(np.tile(np.arange(1, dimensions + 1) ** -0.6, (count, 1)), axis=1)
    spreads = axes * model.uniform(0.5, 1.5, (count, 1))
    centres = normal(model, count, dimensions) * 2 / dimensions ** 0.5
    chosen = rng.choice(count, len(times), p=weights / weights.sum())
    return np.asarray(centres[chosen] + spreads[chosen] * normal(rng, len(times), dimensions), np.float32)


def embed(model: Random, rng: Random, points: Floats, dimensions: int) -> Floats:
    bent = np.tanh(points @ normal(model, points.shape[1], 64) / 4) @ normal(model, 64, dimensions) / 8
    return np.asarray(bent + 0.3 * normal(model, dimensions) + 0.05 * normal(rng, len(points), dimensions), np.float32)


def manifold(model: Random, rng: Random, times: Floats, dimensions: int) -> Floats:
    """A curved surface of 16 dimensions without clusters, away from the origin, with a little noise."""
    return embed(model, rng, normal(rng, len(times), 16), dimensions)


def drift(model: Random, rng: Random, times: Floats, dimensions: int) -> Floats:
    """Such a surface, over which the centre of new rows moves by about 16 standard deviations."""
    points = normal(rng, len(times), 16) + np.outer(4 * times - 2, normal(model, 16))
    return embed(model, rng, points, dimensions)


@dataclass(frozen=True)
class VectorSet:
    generator: Callable[[Random, Random, Floats, int], Floats]
    rows: int
    dimensions: int
    metric: str  # l2 or cosine

    @property
    def name(self) -> str:
        return f"{self.generator.__name__}-{self.rows}x{self.dimensions}-{self.metric}"

    def draw(self, count: int, seed: int | None) -> Floats:
        rng, times = np.random.default_rng(seed), np.linspace(0, 1, count, dtype=np.float32)
        drawn = np.concatenate([self.generator(np.random.default_rng(0), rng, block, self.dimensions)
                                for block in np.split(times, range(BLOCK_ROWS, count, BLOCK_ROWS))])
        if self.metric == "cosine":  # Then both distances give one order.
            drawn /= np.linalg.norm(drawn, axis=1, keepdims=True)
        return drawn


SETS = [VectorSet(clusters, 100_000, 128, "l2"), VectorSet(drift, 100_000, 384, "cosine"),
        VectorSet(manifold, 100_000, 1536, "cosine"), VectorSet(clusters, 1_000_000, 128, "l2")]


def exact(vectors: Floats, queries: Floats, every: int = 1) -> Ids:
    """For each query the nearest among the rows whose numbers are multiples of `every`."""
    some = np.ascontiguousarray(vectors[::every])
    squares, count = np.einsum("ij,ij->i", some, some), min(NEAREST, len(some))
    return np.concatenate([np.argpartition(squares - 2 * (part @ some.T), count - 1)[:, :count] * every
                           for part in np.array_split(queries, 8)])


def binary(vector: Floats) -> bytes:
    return len(vector).to_bytes(2, "big") + bytes(2) + vector.astype(">f4").tobytes()


def copy_blocks(ids: range, vectors: Floats) -> Iterator[bytes]:
    """Rows of an integer and a vector, as whole inputs for COPY's binary format."""
    dimensions = vectors.shape[1]
    for at in range(0, len(ids), BLOCK_ROWS):
        some = ids[at:at + BLOCK_ROWS]
        rows = np.zeros(len(some), f">i2,>i4,>i4,>i4,>i2,>i2,({dimensions},)>f4")
        for field, value in enumerate((2, 4, some, 4 + 4 * dimensions, dimensions, 0, vectors[some])):
            rows[f"f{field}"] = value
        yield b"PGCOPY\n\xff\r\n\0" + bytes(8) + rows.tobytes() + b"\xff\xff"
