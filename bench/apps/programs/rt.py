"""Request Tracker: agents read their home page, searches and tickets, and open and answer tickets."""
import re
import urllib.parse

from clients.installs import unpacked

from apps.program import Command, Program
from apps.user import HOST, PASSWORD, USERS, User

QUEUES, TICKETS = 4, 60
API = "/REST/2.0"


class RT(Program):
    name, version, client = "RT", "5.0.3", "Perl, DBD::Pg"
    data = f"{TICKETS} tickets in {QUEUES} queues"
    visits = 2
    visit_counter = "select count(*) from tickets"
    has_short_requests = True

    def prepare(self) -> Command:
        root = unpacked(self.folder, f"request-tracker5={self.version}+*")
        home = root / "usr/share/request-tracker5"
        paths = (home / "lib/RT/Generated.pm").read_text(encoding="utf-8")
        paths = re.sub("'/(?=etc/|var/|usr/local/)", f"'{self.work}/", paths)
        self.append("lib/RT/Generated.pm", paths.replace("'/usr/", f"'{root}/usr/"))
        settings = {"rtname": "bench", "Organization": "bench.test", "DatabaseType": "Pg", "DatabaseHost": HOST,
                    "DatabasePort": self.db_port, "DatabaseName": self.database, "DatabaseUser": "postgres",
                    "WebDomain": HOST, "WebPort": self.port, "RestrictReferrer": 0, "MailCommand": "testfile",
                    "LogToSyslog": "", "LogToSTDERR": "error", "BcryptCost": 4}
        site = self.append("RT_SiteConfig.pm", "".join(f"Set(${k}, '{v}');\n" for k, v in settings.items()) + "1;\n")
        self.environment |= {"RT_SITE_CONFIG": str(site), "PERL5LIB": f"{self.work}/lib:{home}/lib",
                             "TMPDIR": str(self.work)}
        self.run("perl", root / "usr/sbin/rt-setup-database-5", "--action=init", "--skip-create", "--dba=postgres",
                 "--dba-password=unused")
        return ["perl", home / "libexec/rt-server", "--listen", f"{HOST}:{self.port}", "--max-workers", str(USERS),
                "--max-reqs-per-child", "10000"]

    def open_ticket(self, user: User) -> None:
        user.call("POST", f"{API}/ticket", Queue=f"queue{user.skewed(QUEUES)}", Subject=user.words(5),
                  Requestor=f"customer{user.skewed(20)}@bench.test", Owner=f"user{user.skewed(USERS)}",
                  Content=user.words(60), ContentType="text/plain")

    def fill(self, admin: User) -> None:
        admin.authorize("root", "password")
        for n in range(1, USERS + 1):
            admin.call("POST", f"{API}/user", Name=f"user{n}", Password=PASSWORD, Privileged=1,
                       EmailAddress=f"user{n}@bench.test")
        for n in range(1, QUEUES + 1):
            admin.call("POST", f"{API}/queue", Name=f"queue{n}")
        privileged, = self.column("select id from groups where name = 'Privileged'")
        for right in "SeeQueue", "ShowTicket", "ShowTicketComments", "CreateTicket", "OwnTicket", "ModifyTicket":
            self.multiply("acl", 1, "principaltype = 'Group' and objecttype = 'RT::System'", id="nextval('acl_id_seq')",
                          principalid=privileged, rightname=f"'{right}'")
        for _ in range(TICKETS):
            self.open_ticket(admin)

    def log_in(self, user: User) -> None:
        user.submit("/", 200, **{"user": user.name, "pass": PASSWORD})

    def visit(self, user: User) -> None:
        ticket = user.random.randint(1, TICKETS)
        search = urllib.parse.quote(f"Queue = 'queue{user.skewed(QUEUES)}' AND Status = '__Active__'")
        user.find("/", "(Logout)")
        user.get(f"/Search/Results.html?RowsPerPage=20&Query={search}", f"/Ticket/Display.html?id={ticket}",
                 f"/Helpers/TicketHistory?id={ticket}", f"/Ticket/Update.html?Action=Respond&id={ticket}")
        user.call("POST", f"{API}/ticket/{ticket}/correspond", Content=user.words(40), ContentType="text/plain")
        self.open_ticket(user)
