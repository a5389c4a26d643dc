"""The job queue pg-boss: workers send, fetch, complete and fail jobs, in queues with a backlog and a history."""
import json
import pathlib
import uuid
from typing import Any

from clients.installs import node_modules

from apps.program import Command, Program
from apps.user import HOST, User

QUEUES, JOBS = 8, 50_000


def boss(user: User, method: str, *values: object) -> Any:
    """Calls need not take turns, as the client makes the keys."""
    return json.loads(user.request("POST", f"/{method}", json.dumps({"values": values})) or "null")


class PgBoss(Program):
    name, version, client = "pg-boss", "10.4.2", "Node, node-postgres"
    data = f"{JOBS:,} jobs in {QUEUES} queues, of which a twentieth wait"
    visits = 40
    visit_counter = "select count(*) / 2 from pgboss.job"

    def prepare(self) -> Command:
        self.environment["NODE_PATH"] = str(node_modules(self.installs / "node"))
        return ["node", pathlib.Path(__file__).with_suffix(".js"), self.db_url, HOST, str(self.port)]

    def fill(self, admin: User) -> None:
        for n in range(1, QUEUES + 1):
            boss(admin, "createQueue", f"queue{n}", {"retryLimit": 2, "retryDelay": 3600})
        boss(admin, "send", "queue1", {})
        time, is_done = f"now() - ({JOBS} - n) * interval '0.1 s'", f"n < {JOBS} * 0.95"
        self.multiply("pgboss.job", JOBS, id="md5(n::text)::uuid", name=f"'queue' || skew.skewed({QUEUES})",
                      data="jsonb_build_object('account', n, 'text', skew.words(15))", created_on=time,
                      start_after=time, state=f"case when {is_done} then 'completed' else state end",
                      started_on=f"case when {is_done} then {time} end",
                      completed_on=f"case when {is_done} then {time} end")

    def visit(self, user: User) -> None:
        queue = f"queue{user.skewed(QUEUES)}"
        for _ in range(2):
            key = uuid.UUID(int=user.random.getrandbits(128))
            boss(user, "send", queue, {"account": user.number, "text": user.words(15)}, {"id": str(key)})
        for job in boss(user, "fetch", queue, {"batchSize": 2}):
            boss(user, "fail" if user.random.random() < 0.1 else "complete", queue, job["id"], {"by": user.name})
        boss(user, "getJobById", queue, str(key))
        if user.random.random() < 0.1:
            boss(user, "getQueueSize", queue)
        if user.random.random() < 0.01:
            boss(user, "countStates")
