"""Holds, fails or kills a server at the steps of distributed commits, and skews its groups' clocks.

Only a build with slow checks heeds it (src/distributed/commit/faults.c)."""
import contextlib
import pathlib
import subprocess

from cluster import wait_until

OF_COORDINATORS = ("marked", "prepared", "raised", "decided", "durable", "forget")
OF_PARTICIPANTS = ("prepare", "raise", "finish", "finished", "committed")
SKEWS_MS = (0, 3, -3, 3_600_000, -3_600_000)
GROUPS_MAX = 64  # each growth of a cluster takes new ids
KILL_SECONDS = 3


class Steps:
    """To be made before the server starts. The clock of group G is (G - 1) * skew_ms ahead."""

    def __init__(self, server, skew_ms=3_600_000):
        self.server, self.folder = server, pathlib.Path(server.folder, "steps")
        self.folder.mkdir()
        self.has_killed = False
        server.environment |= {"RDB_COMMIT_FAULTS": str(self.folder), "RDB_CLOCK_SKEW_MS": str(skew_ms)}

    def file(self, step, group, action):
        return self.folder / f"{step}.{group}.{action}"

    @contextlib.contextmanager
    def doing(self, action, *places):
        """`places` are pairs of a step and a group."""
        for step, group in places:
            self.file(step, group, "held").unlink(missing_ok=True)
            self.file(step, group, action).touch()
        try:
            yield
        finally:
            for step, group in places:
                self.file(step, group, action).unlink(missing_ok=True)

    def await_held(self, step, group):
        wait_until(self.file(step, group, "held").exists, f"the step {step} in group {group}")

    @contextlib.contextmanager
    def killing_at(self, step):
        """In any group. Afterwards `has_killed` tells whether the server has come to the step."""
        files = [self.file(step, group, "kill") for group in range(1, GROUPS_MAX + 1)]
        for file in files:
            file.touch()
        try:
            yield
        finally:
            self.has_killed = False
            for file in files:
                try:
                    file.unlink()
                except FileNotFoundError:
                    self.has_killed = True

    def skew_at_random(self, random):
        """Chooses other clocks for the server's next start."""
        self.server.environment["RDB_CLOCK_SKEW_MS"] = str(random.choice(SKEWS_MS))

    def kill_at_random(self, random):
        """Gives the server a while to die at some step."""
        with self.killing_at(random.choice(OF_COORDINATORS + OF_PARTICIPANTS)):
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.server.process.wait(KILL_SECONDS)
        self.skew_at_random(random)
