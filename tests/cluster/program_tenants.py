"""Tenants of growth_soak.py whose applications are the real programs of bench/apps."""
import contextlib
import itertools
import math
import pathlib
import random
import sys
import tempfile
import threading
import time

from cluster import wait_until
from tenants import Entry, Tenant, bounds, has_success_since, say

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "bench"), str(ROOT / "tests")]
from apps.programs import PROGRAMS  # noqa: E402
from apps.recording import serving  # noqa: E402
from apps.user import HOST, User  # noqa: E402

BY_NAME = {program.name.lower(): program for program in reversed(PROGRAMS)}  # the small ones first
PORTS = 3  # of a tenant: one for its load balancer, and two for its program
MOVES_DURING_VISITS = 2
PAUSE_PER_VISIT_SECOND, PAUSE_SECONDS_MAX = 50, 20
INSTALLING = {program.client: threading.Lock() for program in PROGRAMS}  # Programs with one client may share a folder.


class ProgramTenant(Tenant):
    """One user visits the program. The program connects through a load balancer, which takes any running member."""
    entry_seconds, migration_seconds = 1.5, 180

    def __init__(self, soak, name, kind, installs, port):
        super().__init__(soak, name)
        self.kind, self.installs, self.port = kind, installs, port
        self.visits, self.user, self.is_logged_in = {}, User(port + 1, 1), False
        self.moves = self.restarts = 0
        self.resources = soak.resources.enter_context(contextlib.ExitStack())
        self.cluster.network.forward(HOST, port, self._choose_port)

    def _choose_port(self):
        return random.choice([node for node in self.soak.members if node.is_running()]).port

    def _set_up(self):
        """The database moves all the time, and nothing may fail."""
        work = pathlib.Path(self.resources.enter_context(tempfile.TemporaryDirectory(prefix="rustdb-app-")))
        self.log = work / "program.log"
        with contextlib.closing(self.cluster.leader().connect(database=self.name, timeout=600)) as db, self._moving():
            self.program = self.kind(self.installs, work, db, self.port, self.port + 1, self.name)
            moves = {}
            for step in self._install, self._fill, self._visit_across_moves:
                before = self.moves
                step()
                moves[step.__name__.strip("_")] = self.moves - before
        say(f"{self.name} has made {self.user.requests} requests; moves during its steps: {moves}")

    @contextlib.contextmanager
    def _moving(self):
        def move():
            while not done.is_set():
                with self.soak.reporting(f"a move of {self.name}"):
                    self.soak.move(self.name)
                    self.moves += 1
                done.wait(0.2)

        done, mover = threading.Event(), threading.Thread(target=move, daemon=True)
        mover.start()
        try:
            yield
        finally:
            done.set()
            mover.join()

    def _install(self):
        """This runs the program's migrations."""
        with INSTALLING[self.kind.client]:
            self.command = self.program.prepare()
        self.resources.callback(self.program.close)
        self._start_program()

    def _start_program(self):
        self.process = self.resources.enter_context(serving(self.command, self.program.port, self.log,
                                                            cwd=self.program.work, env=self.program.environment))

    def _fill(self):
        admin = User(self.program.port, 0)
        with contextlib.closing(admin.connection):
            self.program.fill(admin)
        self.program.db.query("ANALYZE")
        self.counter_after_fill = int(self.program.column(self.kind.visit_counter or "SELECT 0")[0])

    def _visit_across_moves(self):
        goal = self.moves + MOVES_DURING_VISITS

        def has_moved():
            with self.soak.reporting(f"a visit to {self.name} during moves"):
                self._visit()
            return self.moves >= goal
        wait_until(has_moved, f"the moves of {self.name}", 300)

    def _visit(self):
        """After a failure, the user logs in anew."""
        entry = self.visits[len(self.visits)] = Entry(time.time())
        was_logged_in, self.is_logged_in = self.is_logged_in, False
        with contextlib.closing(self.user.connection):
            if not was_logged_in:
                self.user.cookies.clear()
                self.user.headers.clear()
                self.program.log_in(self.user)
            self.program.visit(self.user)
        entry.acknowledged, self.is_logged_in = time.time(), True

    def _pause_seconds(self):
        """A program that is quick gets more visits."""
        shortest = min(visit.acknowledged - visit.sent for visit in self.visits.values())
        longest_pause = min(PAUSE_PER_VISIT_SECOND * shortest, PAUSE_SECONDS_MAX) if self.is_logged_in else 1
        return 1 + random.uniform(0.5, 1) * longest_pause

    def _run_application(self):
        """A program that ends when it loses a connection is started again, as a service manager would do."""
        while not self.ended.wait(self._pause_seconds()):
            try:
                if self.process.poll() is not None:
                    say(f"{self.name} has ended with the status {self.process.returncode}")
                    self.restarts += 1
                    self._start_program()
                self._visit()
            except Exception as error:
                say(f"a visit to {self.name} has failed: {error!r:.200}")

    def has_served_since(self, moment):
        return super().has_served_since(moment) and has_success_since(self.visits, moment)

    def _check_application(self, rows, moment):
        if not moment:
            failures = sum(visit.acknowledged == math.inf for visit in self.visits.values())
            say(f"{self.name}: {self.user.requests} requests in {len(self.visits)} visits, of which {failures} have "
                f"failed; {self.restarts} restarts")
        if not self.kind.visit_counter:
            return 0
        found = int(rows(self.kind.visit_counter)[0][0]) - self.counter_after_fill
        promised, possible = map(len, bounds(self.visits, moment))
        assert promised <= found <= possible, f"{self.name} has {found} visits, not {promised} to {possible}"
        return promised


def program_tenants(soak, options):
    """Programs run more than once if there are more databases."""
    names = list(itertools.islice(itertools.cycle(options.programs or BY_NAME), options.databases))
    for role in {role for name in names for role in BY_NAME[name].roles}:
        soak.ask(f"CREATE ROLE {role}")
    return [ProgramTenant(soak, f"tenant_{number}_{name.replace('-', '_')}", BY_NAME[name], options.keep / "programs",
                          options.port + PORTS * number) for number, name in enumerate(names)]
