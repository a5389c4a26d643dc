"""Redmine: developers read projects and lists of issues, open and discuss issues, and log their time."""
import json
import shutil

from clients.installs import detached, unpacked

from apps.program import Command, Program
from apps.user import HOST, PASSWORD, USERS, User

PROJECTS, ISSUES = 10, 20_000
DEVELOPER = 4  # a role of the default data


class Redmine(Program):
    name, version, client = "Redmine", "5.0.4", "Ruby, Rails, pg"
    data = f"{ISSUES:,} issues in {PROJECTS} projects, with notes, watchers and time entries"
    visits = 2
    visit_counter = "select count(*) from issues"

    def prepare(self) -> Command:
        source = detached(unpacked(self.folder, f"redmine={self.version}-*") / "usr/share/redmine")
        detached(source / "config")
        shutil.copytree(source, self.work, symlinks=True, dirs_exist_ok=True)
        settings = {"database": {"adapter": "postgresql", "url": self.db_url, "pool": 2 * USERS},
                    "configuration": {"email_delivery": {"delivery_method": "test", "perform_deliveries": False}}}
        for name, values in settings.items():
            self.append(f"instances/default/config/{name}.yml", json.dumps({"production": values}))
        self.append("Gemfile.local", "gem 'pg'\ngem 'webrick'\n")
        self.environment |= {"RAILS_ENV": "production", "REDMINE_LANG": "en", "SECRET_KEY_BASE": PASSWORD,
                             "RAILS_LOG_TO_STDOUT": "yes"}
        self.run("bundle", "install", "--local")
        for task in "db:migrate", "redmine:load_default_data":
            self.run("ruby", "bin/rake", task)
        self.db.query("""
            update users set must_change_passwd = false;
            insert into settings (name, value) values ('rest_api_enabled', '1'), ('notified_events', '--- []')""")
        return ["ruby", "bin/rails", "server", "--using", "webrick", "--binding", HOST, "--port", str(self.port)]

    def fill(self, admin: User) -> None:
        admin.authorize("admin", "admin")
        users = [admin.call("POST", "/users.json", user={
            "login": f"user{n}", "password": PASSWORD, "firstname": "User", "lastname": str(n),
            "mail": f"user{n}@example.invalid"})["user"]["id"] for n in range(1, USERS + 1)]
        for n in range(1, PROJECTS + 1):
            admin.call("POST", "/projects.json", project={"name": f"p{n}", "identifier": f"p{n}", "is_public": n % 2})
            admin.call("POST", f"/projects/p{n}/memberships.json",
                       membership={"user_ids": users, "role_ids": [DEVELOPER]})
        self.work_on(admin, 1, 1)
        admin.call("POST", "/issues/1/watchers.json", user_id=users[0])
        member, time = f"{users[0] - 1} + skew.skewed({USERS})", f"skew.moment(n, {ISSUES})"
        self.multiply("issues", ISSUES, project_id=f"skew.skewed({PROJECTS})", tracker_id="skew.skewed(3)",
                      subject="skew.words(6)", description="skew.words(40)", status_id="6 - skew.skewed(5)",
                      author_id=member, assigned_to_id=f"case when n % 3 = 0 then {member} end", root_id="n + 1",
                      created_on=time, updated_on=time)
        self.multiply("journals", "select * from issues, generate_series(1, id % 5)", journalized_id="s.id",
                      user_id=member, notes="skew.words(20)", created_on="s.created_on")
        self.multiply("journal_details", "select id from journals where id % 2 = 0", journal_id="s.id")
        self.multiply("watchers", "select id from issues where id % 4 = 0", watchable_id="s.id", user_id=member)
        self.multiply("time_entries", "select * from issues where id % 2 = 0", issue_id="s.id", user_id=member,
                      project_id="s.project_id", spent_on="s.created_on", created_on="s.created_on")

    def work_on(self, user: User, project: int, issue: int) -> None:
        user.call("POST", "/issues.json",
                  issue={"project_id": project, "subject": user.words(6), "description": user.words(40)})
        user.call("PUT", f"/issues/{issue}.json", issue={"notes": user.words(20), "done_ratio": 50})
        user.call("POST", "/time_entries.json", time_entry={"issue_id": issue, "hours": 1.5, "activity_id": 9})

    def log_in(self, user: User) -> None:
        user.submit("/login", 302, username=user.name, password=PASSWORD,
                    authenticity_token=user.find("/login", r'name="csrf-token" content="(.*?)"'))
        user.authorize(user.name, PASSWORD)
        user.headers["Connection"] = "close"  # WEBrick would close it while the user waits for a turn.

    def visit(self, user: User) -> None:
        number, issues = user.skewed(PROJECTS), user.random.sample(range(1, ISSUES), 3)
        project = f"/projects/p{number}"
        user.get("/my/page", project, f"{project}/issues?set_filter=1&page={user.skewed(5)}",
                 f"{project}/issues.json?assigned_to_id=me&sort=updated_on:desc", f"{project}/time_entries",
                 f"{project}/issues/report", *(f"/issues/{issue}" for issue in issues),
                 f"{project}/search?issues=1&titles_only=1&q=word{user.random.randint(500, 999)}")
        self.work_on(user, number, issues[0])
