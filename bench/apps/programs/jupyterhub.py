"""JupyterHub's API: users get tokens, start and stop servers and report activity, and a service lists them."""
import datetime

from apps.program import Command, Program
from apps.user import HOST, PASSWORD, User

ACCOUNTS, GROUPS = 5000, 50
# The hub runs alone. It routes nothing, and gives its own address as that of every user's server.
SETTINGS = """
from jupyterhub import proxy, spawner

class NoProxy(proxy.Proxy):
    should_start = False
    async def add_route(self, *_): pass
    async def delete_route(self, *_): pass
    async def get_all_routes(self): return dict()

class NoSpawner(spawner.Spawner):
    status = 0
    async def start(self):
        self.status = None
        return "{url}"
    async def stop(self, now=False): self.status = 0
    async def poll(self): return self.status

hub = c.JupyterHub
hub.proxy_class, hub.spawner_class, hub.authenticator_class = NoProxy, NoSpawner, "null"
hub.hub_bind_url, hub.bind_url, hub.db_url = "{url}", "{public_url}", "{db_url}"
hub.services = [dict(name="bench", api_token="{token}")]
hub.load_roles = [dict(name="admin", services=["bench"])]
hub.tornado_settings = dict(slow_spawn_timeout=600, slow_stop_timeout=600)
hub.log_level = "WARN"
"""


class JupyterHub(Program):
    name, version, client = "JupyterHub", "5.4.6", "Python, SQLAlchemy, psycopg2"
    data = f"{ACCOUNTS:,} users in {GROUPS} groups, with {4 * ACCOUNTS:,} tokens"
    visits = 4

    def prepare(self) -> Command:
        programs = self.from_conda(f"jupyterhub-base={self.version}", "sqlalchemy=2.0", "python=3.12",
                                   "psycopg2=2.9.11")
        settings = SETTINGS.format(url=self.url, public_url=f"http://{HOST}:{self.port + 1}", db_url=self.db_url,
                                   token=PASSWORD)
        return [programs / "jupyterhub", "--config", self.append("settings.py", settings)]

    def fill(self, admin: User) -> None:
        self.log_in(admin)
        admin.call("POST", "/hub/api/users/user0")
        admin.call("POST", "/hub/api/users/user0/tokens")
        admin.call("POST", "/hub/api/groups", groups=[f"group{n}" for n in range(1, GROUPS + 1)])
        admin.call("POST", "/hub/api/groups/group1/users", users=["user0"])
        self.multiply("users", ACCOUNTS, name="'user' || n", cookie_id="md5(n::text)",
                      last_activity=f"skew.moment(n * 7919 % {ACCOUNTS}, {ACCOUNTS})")
        users = "select id from users where id > 1"
        self.multiply("user_role_map", users, user_id="s.id")
        self.multiply("user_group_map", users, user_id="s.id", group_id=f"skew.skewed({GROUPS})")
        self.db.query(f"insert into spawners (user_id, name) select id, '' from ({users}) u")
        self.multiply("api_tokens", 4 * ACCOUNTS, "user_id = 1", user_id=f"skew.skewed({ACCOUNTS})",
                      prefix="left(md5(n::text), 4)", hashed="left(hashed, -32) || md5(n::text)")

    def log_in(self, user: User) -> None:
        user.headers["Authorization"] = f"token {PASSWORD}"

    def visit(self, user: User) -> None:
        account = f"/hub/api/users/user{user.random.randrange(1, ACCOUNTS // 10) * 10 + user.number}"
        user.get(f"/hub/api/users?limit=20&offset={20 * user.skewed(100) - 20}", "/hub/api/users?state=active",
                 "/hub/api/users?limit=20&sort=-last_activity", f"/hub/api/groups/group{user.skewed(GROUPS)}")
        token = user.call("POST", f"{account}/tokens", expires_in=3600)
        user.headers["Authorization"] = f"token {token['token']}"
        user.call("POST", f"{account}/server")
        for _ in range(3):
            now = datetime.datetime.now(datetime.timezone.utc).isoformat()
            user.get("/hub/api/user")
            user.call("POST", f"{account}/activity", last_activity=now, servers={"": {"last_activity": now}})
        user.get(account, f"{account}/tokens")
        user.call("DELETE", f"{account}/server")
        self.log_in(user)
        user.call("DELETE", f"{account}/tokens/{token['id']}")
