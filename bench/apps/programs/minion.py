"""The job queue Minion: workers enqueue, take and finish jobs, behind a large backlog."""
import pathlib

from clients.installs import unpacked

from apps.program import Command, Program
from apps.user import USERS, User

JOBS = 30_000


class Minion(Program):
    name, version, client = "Minion", "10.25", "Perl, DBD::Pg"
    data = f"{JOBS:,} jobs that all wait"
    visits = 25
    visit_counter = "select count(*) from minion_jobs"

    def prepare(self) -> Command:
        root = unpacked(self.folder, f"libminion-perl={self.version}+*")
        self.environment |= {"PERL5LIB": str(root / "usr/share/perl5"), "DATABASE_URL": self.db_url}
        return ["perl", pathlib.Path(__file__).with_suffix(".pl"), "prefork", "--mode", "production",
                "--listen", self.url, "--workers", str(USERS), "--keep-alive-timeout", "0",
                "--pid-file", self.work / "pid"]

    def fill(self, admin: User) -> None:
        admin.call("POST", "/enqueue", text=admin.words(15), priority=0)
        time = f"now() - ({JOBS} - n) * interval '0.1 s'"
        self.multiply("minion_jobs", JOBS, args="jsonb_build_array(skew.words(15))", created=time, delayed=time,
                      priority="skew.skewed(3) - 1")

    def visit(self, user: User) -> None:
        job = user.call("POST", "/enqueue", text=user.words(15), priority=user.skewed(3) - 1)
        user.call("POST", "/work", fails=user.random.random() < 0.1)
        user.get(f"/job/{job}")
        if user.random.random() < 0.02:
            user.get("/stats")
