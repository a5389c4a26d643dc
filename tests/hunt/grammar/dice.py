"""Seeded choices."""
import random
from collections.abc import Callable

Lazy = str | Callable[[], str]


class Dice(random.Random):
    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.names = 0
        self.biases: dict[str, float] = {}
        self.decks: dict[str, list[int]] = {}

    def chance(self, probability: float) -> bool:
        return self.random() < probability

    def wants(self, feature: str, probability: float) -> bool:
        """Each feature is frequent for a while and then rare, so that rare features meet each other."""
        if feature not in self.biases:
            self.biases[feature] = self.choice([.2, .2, .5, .5, 1, 1, 2, 5])
        return self.chance(min(probability * self.biases[feature], .75))

    def one(self, *choices: Lazy) -> str:
        choice = self.choice(choices)
        return choice if isinstance(choice, str) else choice()

    def deal(self, deck: str, *choices: Lazy) -> str:
        """As `one`, but no choice of this deck comes again before all have come."""
        if not self.decks.get(deck):
            self.decks[deck] = self.sample(range(len(choices)), len(choices))
        return self.one(choices[self.decks[deck].pop()])

    def maybe(self, probability: float, *choices: Lazy) -> str:
        return self.one(*choices) if self.chance(probability) else ""

    def number(self) -> int:
        return self.randrange(self.choice([3, 3, 5, 5, 5, 12, 12, 12, 40, 40, 300, 1500]))

    def name(self) -> str:
        self.names += 1
        return f"x{self.names}"

    def direction(self) -> str:
        return self.one("", "", "", "", " desc", " desc", " nulls first", " desc nulls last")
