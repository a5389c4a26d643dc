"""Wagtail's starter site: editors browse, search and publish pages, and read them through the site and its API."""
from apps.program import Command, Program
from apps.user import HOST, PASSWORD, USERS, User

SECTIONS, PAGES = 10, 10_000
HOME = 3  # the id of the home page; those of the sections follow
SETTINGS = """
DEBUG = False
DATABASES = {{"default": {{"ENGINE": "django.db.backends.postgresql", "HOST": "{host}", "PORT": {port},
                           "NAME": "{database}", "USER": "postgres", "CONN_MAX_AGE": None}}}}
INSTALLED_APPS = list(dict.fromkeys([*INSTALLED_APPS, "django.contrib.postgres", "wagtail.api.v2", "rest_framework"]))
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
EMAIL_BACKEND = "django.core.mail.backends.dummy.EmailBackend"
WAGTAIL_ENABLE_UPDATE_CHECK = False
WAGTAIL_GRAVATAR_PROVIDER_URL = None
LOGGING = {{"version": 1, "disable_existing_loggers": False, "root": {{"handlers": ["log"]}},
            "handlers": {{"log": {{"class": "logging.StreamHandler"}}}}}}
"""
URLS = """
from wagtail.api.v2 import router, views
api = router.WagtailAPIRouter("wagtailapi")
api.register_endpoint("pages", views.PagesAPIViewSet)
urlpatterns.insert(0, path("api/", api.urls))
"""
SETUP = f"""
from django.contrib.auth.models import Group, User
from django.core.management import call_command
call_command("migrate")
for n in range({USERS + 1}):
    User.objects.create_user(f"user{{n}}", password="{PASSWORD}").groups.add(Group.objects.get(name="Moderators"))
"""


class Wagtail(Program):
    name, version, client = "Wagtail", "7.3.1", "Python, Django, psycopg2"
    data = f"{PAGES:,} pages in {SECTIONS} sections, with revisions, a log and a search index"
    visits = 2
    visit_counter = "select count(*) from wagtailcore_page"

    def prepare(self) -> Command:
        programs = self.from_conda(f"wagtail={self.version}", "django=6.0.3", "python=3.12", "psycopg2=2.9.11")
        self.run(programs / "wagtail", "start", "cms", self.work)
        self.append("cms/settings/dev.py", SETTINGS.format(host=HOST, port=self.db_port, database=self.database))
        self.append("cms/urls.py", URLS)
        self.run(programs / "python", "manage.py", "shell", "--command", SETUP)
        return [programs / "python", "manage.py", "runserver", "--noreload", f"{HOST}:{self.port}"]

    def publish(self, user: User, path: str, slug: str) -> None:
        user.submit(path, 302, csrfmiddlewaretoken=user.cookies["csrftoken"], title=user.words(5), slug=slug,
                    **{"action-publish": "yes", "comments-TOTAL_FORMS": 0, "comments-INITIAL_FORMS": 0})

    def fill(self, admin: User) -> None:
        self.log_in(admin)
        for n in range(1, SECTIONS + 1):
            self.publish(admin, f"/admin/pages/add/home/homepage/{HOME}/", f"section{n}")
        time = f"skew.moment(n, {PAGES})"
        self.multiply("wagtailcore_page", f"""
            select * from (select n, {HOME} + skew.skewed({SECTIONS}) id, skew.words(5) words
                           from generate_series(1, {PAGES}) n) r join wagtailcore_page using (id) order by n""",
                      path="s.path || lpad(upper(to_hex(n)), 4, '0')", depth="4", title="words", draft_title="words",
                      slug="'page' || n", url_path="s.url_path || 'page' || n || '/'", live="n % 10 > 0",
                      translation_key="md5(n::text)::uuid", owner_id=f"1 + skew.skewed({USERS})",
                      first_published_at=time, last_published_at=time, latest_revision_created_at=time,
                      search_description="skew.words(25)")
        pages = "select * from wagtailcore_page where depth = 4"
        self.multiply("home_homepage", pages, page_ptr_id="s.id")
        self.multiply("wagtailcore_revision", pages, object_id="s.id", object_str="s.title", user_id="s.owner_id",
                      created_at="s.last_published_at",
                      content="content || jsonb_build_object('pk', s.id, 'title', s.title, 'slug', s.slug)")
        self.db.query("""
            update wagtailcore_page p set latest_revision_id = r.id, live_revision_id = case when live then r.id end
            from wagtailcore_revision r where r.object_id::int = p.id and depth = 4;
            update wagtailcore_page p set numchild = (select count(*) - 1 from wagtailcore_page where path ^@ p.path)
            where depth = 3""")
        self.multiply("wagtailcore_pagelogentry",
                      f"select * from ({pages}) p, unnest(array['create', 'edit', 'publish']) verb order by id",
                      page_id="s.id", label="s.title", action="'wagtail.' || verb", user_id="s.owner_id",
                      timestamp="s.last_published_at", revision_id="s.latest_revision_id", uuid="s.translation_key")
        vector = "setweight(to_tsvector(s.title), 'B')"
        self.multiply("wagtailsearch_indexentry", pages, object_id="s.id", title=vector, autocomplete=vector)
        self.pages = [line.split() for line in self.column("""
            select concat_ws(' ', id, slug, substr(url_path, length('/home/'))) from wagtailcore_page
            where depth = 4 and live order by id""")]

    def log_in(self, user: User) -> None:
        user.get("/admin/login/")
        user.submit("/admin/login/", 302, csrfmiddlewaretoken=user.cookies["csrftoken"], username=user.name,
                    password=PASSWORD)

    def visit(self, user: User) -> None:
        section, word = HOME + user.skewed(SECTIONS), f"word{user.random.randint(50, 500)}"
        page, slug, _ = user.random.choice(self.pages)
        user.get(*(path for _, _, path in user.random.sample(self.pages, 8)), f"/search/?query={word}",
                 f"/api/pages/?child_of={section}&order=-first_published_at&offset={20 * user.skewed(50) - 20}",
                 f"/api/pages/{page}/", "/admin/", f"/admin/pages/{section}/?p={user.skewed(3)}",
                 f"/admin/pages/search/?q={word}", f"/admin/pages/{page}/history/", f"/admin/pages/{page}/edit/")
        self.publish(user, f"/admin/pages/{page}/edit/", slug)
        self.publish(user, f"/admin/pages/add/home/homepage/{section}/", f"new{user.random.getrandbits(40)}")
