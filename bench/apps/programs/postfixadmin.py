"""PostfixAdmin: administrators of mail domains list, search, edit and add addresses. Each request connects anew."""
import shutil

from clients.installs import detached, unpacked

from apps.program import Command, Program
from apps.user import HOST, PASSWORD, USERS, User

MAILBOXES = 100
TOKEN = r'name="token" value="(\w+)"'


class PostfixAdmin(Program):
    name, version, client = "PostfixAdmin", "3.3.13", "PHP, PDO"
    data = f"{USERS} domains with {MAILBOXES} mailboxes each"
    visits = 4
    visit_counter = "select count(*) from alias"
    has_short_requests = True

    def prepare(self) -> Command:
        root = unpacked(self.folder, f"postfixadmin={self.version}-*")
        site = self.work / "site"
        shutil.copytree(detached(root / "usr/share/postfixadmin"), site)
        shutil.copy(root / "etc/postfixadmin/config.inc.php", site)
        (site / "templates_c").mkdir()
        self.append("site/dbconfig.inc.php", "<?php $dbtype = $dbuser = $dbpass = $dbname = '';")
        settings = {"database_type": "pgsql", "database_host": HOST, "database_port": self.db_port,
                    "database_name": self.database, "database_user": "postgres", "encrypt": "md5crypt",
                    "emailcheck_resolve_domain": "NO", "smtp_server": HOST, "smtp_port": self.port + 1}
        self.append("site/config.local.php", "<?php\n$CONF['configured'] = true;\n" +
                    "".join(f"$CONF['{name}'] = '{value}';\n" for name, value in settings.items()))
        self.run("php", site / "public/upgrade.php")
        self.db.query("insert into domain (domain) values ('ALL')")  # as the page setup.php does
        self.run("php", site / "scripts/postfixadmin-cli.php", "admin", "add", "user0@admin.test", "--superadmin", "1",
                 "--active", "1", "--password", PASSWORD, "--password2", PASSWORD)
        return ["php", "-d", f"session.save_path={self.work}", "-S", f"{HOST}:{self.port}", "-t", site / "public"]

    def save(self, user: User, table: str, **values: object) -> None:
        fields = {f"value[{name}]".replace("_list]", "][]"): value for name, value in values.items()}
        user.submit(f"/edit.php?table={table}", 302, token=user.token, table=table, **fields, **{"value[active]": 1})

    def fill(self, admin: User) -> None:
        self.log_in(admin)
        secret = {"password": PASSWORD, "password2": PASSWORD}
        for n in range(1, USERS + 1):
            domain = f"domain{n}.test"
            self.save(admin, "domain", domain=domain, aliases=0, mailboxes=0, password_expiry=365, default_aliases=1)
            self.save(admin, "admin", username=f"user{n}@admin.test", domains_list=domain, **secret)
        self.save(admin, "mailbox", local_part="first", domain="domain1.test", name="First", welcome_mail=0, **secret)
        boxes = f"select domain, 'box' || n as box from domain, generate_series(1, {MAILBOXES}) n where domain <> 'ALL'"
        address = "box || '@' || s.domain"
        self.multiply("mailbox", boxes, username=address, local_part="box", domain="s.domain", name="skew.words(2)")
        self.multiply("alias", boxes, address=address, goto=address, domain="s.domain")

    def log_in(self, user: User) -> None:
        user.submit("/login.php", 302, token=user.find("/login.php", TOKEN), fUsername=f"{user.name}@admin.test",
                    fPassword=PASSWORD, lang="en")
        user.token = user.find("/edit.php?table=adminpassword", TOKEN)

    def visit(self, user: User) -> None:
        domain = f"domain{user.number}.test"
        box = f"box{user.random.randint(1, MAILBOXES)}"
        user.get("/main.php", "/list.php?table=domain", f"/list-virtual.php?domain={domain}",
                 f"/list-virtual.php?search[_]={box}", f"/edit.php?table=mailbox&edit={box}@{domain}",
                 f"/viewlog.php?fDomain={domain}", f"/edit.php?table=alias&domain={domain}")
        self.save(user, "alias", localpart=f"list{user.random.getrandbits(40)}", domain=domain, goto=f"{box}@{domain}")
