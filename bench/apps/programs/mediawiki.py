"""MediaWiki: editors read pages, histories and recent changes, search and edit. Each request connects anew."""
import json

from clients.installs import detached, unpacked

from apps.program import Command, Program
from apps.user import HOST, PASSWORD, USERS, User

PAGES, REVISIONS = 5000, 30_000
SETTINGS = """
$wgEnableEmail = $wgPingback = $wgUseInstantCommons = false;
$wgMainCacheType = CACHE_ACCEL;
$wgCacheDirectory = __DIR__ . '/cache';
$wgRateLimits = [];
$wgShowExceptionDetails = true;
"""


def token(user: User, kind: str) -> str:
    answer = json.loads(user.request("GET", f"/api.php?action=query&meta=tokens&type={kind}&format=json"))
    return str(answer["query"]["tokens"][f"{kind}token"])


def act(user: User, action: str, **fields: object) -> None:
    answer = user.submit("/api.php", 200, action=action, format="json", **fields)
    if '"Success"' not in answer and '"PASS"' not in answer:
        raise RuntimeError(answer)


class MediaWiki(Program):
    name, version, client = "MediaWiki", "1.39", "PHP, pgsql"
    data = f"{PAGES:,} pages with {REVISIONS:,} revisions, links and categories"
    visits = 2
    visit_counter = "select count(*) from mediawiki.revision"

    def prepare(self) -> Command:
        root = unpacked(self.folder, f"mediawiki=1:{self.version}.*", f"mediawiki-classes=1:{self.version}.*")
        wiki = detached(root / "usr/share/mediawiki")
        self.run("php", wiki / "maintenance/install.php", "--dbtype=postgres", f"--dbserver={HOST}",
                 f"--dbport={self.db_port}", f"--dbname={self.database}", "--dbuser=postgres", "--dbpass=unused",
                 f"--pass={PASSWORD}", f"--confpath={self.work}", f"--server={self.url}", "--scriptpath=",
                 "--skins=Vector", "Wiki", "User0")
        self.environment["MW_CONFIG_FILE"] = str(self.append("LocalSettings.php", SETTINGS))
        return ["php", "-S", f"{HOST}:{self.port}", "-t", wiki]

    def edit(self, user: User, page: int) -> None:
        text = f"{user.words(60)} [[Page{user.skewed(PAGES)}]] [[Category:Topic{user.skewed(50)}]]"
        act(user, "edit", title=f"Page{page}", text=text, summary=user.words(4), token=user.token)

    def fill(self, admin: User) -> None:
        self.log_in(admin)
        for n in range(1, USERS + 1):
            act(admin, "createaccount", username=f"User{n}", password=PASSWORD, retype=PASSWORD,
                createreturnurl=self.url, createtoken=token(admin, "createaccount"))
        self.edit(admin, 0)
        self.db.query("set search_path = mediawiki")
        # The main page and Page0 have the first two pages, revisions and texts.
        self.multiply("page", PAGES, page_title="'Page' || n", page_random="random()", page_is_new="0",
                      page_latest=f"2 + {REVISIONS - PAGES} + n")
        self.multiply("text", PAGES, old_text=f"skew.words(60) || ' [[Page' || skew.skewed({PAGES}) || ']]'")
        self.multiply("content", PAGES, content_address="'tt:' || n + 2")
        first_actor, = self.column("select actor_id - 1 from actor where actor_name = 'User1'")
        self.multiply("revision", REVISIONS, rev_actor=f"{first_actor} + skew.skewed({USERS})",
                      rev_timestamp=f"skew.moment(n, {REVISIONS})", rev_page=f"""
            2 + case when n > {REVISIONS - PAGES} then n - {REVISIONS - PAGES} else skew.skewed({PAGES}) end""")
        revisions = "select * from revision where rev_id > 2"
        self.multiply("slots", revisions, slot_revision_id="rev_id", slot_origin="rev_id", slot_content_id="rev_page")
        self.multiply("revision_comment_temp", revisions, revcomment_rev="rev_id")
        self.multiply("recentchanges", f"{revisions} and rev_timestamp > now() - interval '80 days'", "rc_type = 1",
                      rc_timestamp="rev_timestamp", rc_actor="rev_actor", rc_title="'Page' || rev_page - 2",
                      rc_cur_id="rev_page", rc_this_oldid="rev_id")
        pages = "select * from page where page_id > 2"
        self.multiply("pagelinks", f"""
            select distinct page_id, skew.skewed({PAGES}) target from ({pages}) p, generate_series(1, 10)
            order by 1, 2""", pl_from="page_id", pl_title="'Page' || target")
        self.multiply("categorylinks", pages, cl_from="page_id", cl_to="'Topic' || skew.skewed(50)",
                      cl_sortkey="upper(page_title)")

    def log_in(self, user: User) -> None:
        act(user, "clientlogin", username=user.name, password=PASSWORD, loginreturnurl=self.url,
            logintoken=token(user, "login"))
        user.token = token(user, "csrf")

    def visit(self, user: User) -> None:
        number = user.skewed(PAGES)
        page, linked = f"Page{number}", f"Page{min(number, 100)}"  # A page that nothing links to would give 404.
        titles = [page, *(f"Page{user.random.randint(1, PAGES)}" for _ in range(3)), f"{page}&action=history",
                  f"Special:WhatLinksHere/{linked}", "Special:RecentChanges", "Special:Watchlist",
                  f"Special:Contributions/User{user.skewed(USERS)}",
                  f"Special:Search&fulltext=1&search=word{user.random.randint(50, 500)}"]
        user.get(*(f"/index.php?title={title}" for title in titles),
                 f"/api.php?action=query&format=json&list=categorymembers&cmtitle=Category:Topic{user.skewed(50)}")
        self.edit(user, user.random.randint(1, PAGES))
