"""Gitea: an organisation's members read dashboards and lists of issues, and open, discuss and close issues."""
import os
import shutil

from harness.systems import run_as

from apps.program import Command, Program
from apps.user import HOST, PASSWORD, USERS, User

REPOSITORIES, ISSUES = 20, 20_000
SETTINGS = """
[server]
HTTP_ADDR = {host}
HTTP_PORT = {port}
DOMAIN = {host}
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = postgres
HOST = {host}:{db_port}
NAME = {database}
USER = postgres
MAX_IDLE_CONNS = 16
[security]
INSTALL_LOCK = true
DISABLE_WEBHOOKS = true
PASSWORD_HASH_ALGO = pbkdf2$1000$50
[picture]
DISABLE_GRAVATAR = true
ENABLE_FEDERATED_AVATAR = false
[indexer]
ISSUE_INDEXER_TYPE = db
[mailer]
ENABLED = false
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Warn
"""


class Gitea(Program):
    name, version, client = "Gitea", "1.25.5", "Go, XORM, lib/pq"
    data = f"{ISSUES:,} issues in {REPOSITORIES} repositories, with comments, labels and feeds"
    visits = 3
    visit_counter = "select count(*) from issue"

    def prepare(self) -> Command:
        program = self.from_conda(f"gitea={self.version}") / "gitea"
        settings = self.append("app.ini", SETTINGS.format(host=HOST, port=self.port, db_port=self.db_port,
                                                          database=self.database))
        if os.geteuid() == 0:  # Gitea does not run as root.
            for path in self.work, settings:
                shutil.chown(path, "postgres")
        gitea = run_as("postgres", program, "--work-path", self.work, "--config", settings)
        self.run(*gitea, "migrate")
        self.run(*gitea, "admin", "user", "create", "--admin", "--username=chief", f"--password={PASSWORD}",
                 "--email=chief@example.invalid")
        return [*gitea, "web"]

    def fill(self, admin: User) -> None:
        admin.authorize("chief", PASSWORD)
        admin.call("POST", "/api/v1/orgs", username="acme")
        team = admin.call("POST", "/api/v1/orgs/acme/teams", name="staff", permission="write",
                          includes_all_repositories=True, units=["repo.code", "repo.issues", "repo.pulls"])
        for n in range(1, USERS + 1):
            admin.call("POST", "/api/v1/admin/users", username=f"user{n}", email=f"user{n}@example.invalid",
                       password=PASSWORD, must_change_password=False)
            admin.call("PUT", f"/api/v1/teams/{team['id']}/members/user{n}")
            admin.call("POST", "/api/v1/orgs/acme/labels", name=f"label{n}", color="#336699")
        for n in range(1, REPOSITORIES + 1):
            admin.call("POST", "/api/v1/orgs/acme/repos", name=f"repo{n}", private=n % 3 == 0)
        admin.call("POST", "/api/v1/repos/acme/repo1/issues", title="First", labels=[1], assignees=["user1"])
        admin.call("POST", "/api/v1/repos/acme/repo1/issues/1/comments", body="First")
        member, time = f"2 + skew.skewed({USERS})", f"extract(epoch from skew.moment(n, {ISSUES}))"
        self.multiply("issue", f"""
            select *, row_number() over (partition by repo order by n) number
            from (select n, skew.skewed({REPOSITORIES}) repo from generate_series(1, {ISSUES}) n) r order by n""",
                      repo_id="repo", index="number + 1", poster_id=member, name="skew.words(6)", num_comments="2",
                      content="skew.words(40)", is_closed="random() < 0.7", created_unix=time, updated_unix=time)
        issues = "select * from issue where id > 1"
        self.multiply("comment", "select * from issue, generate_series(1, 2) order by id", "type = 0",
                      issue_id="s.id", poster_id=member, content="skew.words(20)", created_unix="s.created_unix",
                      updated_unix="s.created_unix")
        self.multiply("issue_label", issues, issue_id="s.id", label_id=f"skew.skewed({USERS})")
        self.multiply("issue_assignees", f"{issues} and id % 3 = 0", issue_id="s.id", assignee_id=member)
        self.multiply("issue_user", issues, issue_id="s.id", uid="s.poster_id")
        self.multiply("action", "select * from issue, unnest(array[2, poster_id]) reader order by id", "op_type = 6",
                      user_id="reader", act_user_id="s.poster_id", repo_id="s.repo_id",
                      content="s.index || '|' || s.name", created_unix="s.created_unix")
        self.db.query("""
            delete from issue_index;
            insert into issue_index select repo_id, max(index) from issue group by 1;
            update repository r set (num_issues, num_closed_issues) =
                (select count(*), count(*) filter (where is_closed) from issue where repo_id = r.id)""")

    def log_in(self, user: User) -> None:
        user.submit("/user/login", 303, user_name=user.name, password=PASSWORD)

    def visit(self, user: User) -> None:
        issues = f"/acme/repo{user.skewed(REPOSITORIES)}/issues"
        api = f"/api/v1/repos{issues}"
        user.headers.clear()
        user.get("/", "/issues", "/notifications", "/explore/repos", "/acme", f"/{user.name}?tab=activity", issues,
                 f"{issues}?state=closed&page={user.skewed(5)}", f"{issues}?labels={user.skewed(USERS)}",
                 *(f"{issues}/{user.random.randint(2, 100)}" for _ in range(4)))
        user.authorize(user.name, PASSWORD)
        user.get(f"{api}?limit=20")
        issue = user.call("POST", api, title=user.words(6), body=user.words(40), labels=[user.skewed(USERS)])
        user.call("POST", f"{api}/{user.random.randint(2, 100)}/comments", body=user.words(20))
        user.call("PATCH", f"{api}/{issue['number']}", state="closed")
