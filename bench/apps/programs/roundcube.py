"""The webmail client Roundcube: users poll their inbox, complete addresses and edit contacts.

Each request connects anew. The database has sessions, preferences and contacts. Mail is in an IMAP server, for which a
stand-in with empty folders serves.
"""
import shutil
import socketserver
import threading

from clients.installs import unpacked

from apps.program import Command, Program
from apps.user import HOST, PASSWORD, USERS, User

CONTACTS = 200
TOKEN = r'"request_token":"(\w+)"'
FOLDER = '() "/" INBOX'
UNTAGGED = {"CAPABILITY": "CAPABILITY IMAP4rev1", "LIST": f"LIST {FOLDER}", "LSUB": f"LSUB {FOLDER}",
            "SELECT": "0 EXISTS", "STATUS": "STATUS INBOX (MESSAGES 0 UNSEEN 0)", "SEARCH": "SEARCH", "UID": "SEARCH",
            "LOGOUT": "BYE"}


class EmptyMailbox(socketserver.StreamRequestHandler):
    """Answers each IMAP command with success (RFC 3501)."""

    def handle(self) -> None:
        self.wfile.write(b"* OK ready\r\n")
        for line in self.rfile:
            tag, command, *_ = line.decode().split()
            untagged = f"* {UNTAGGED[command]}\r\n" if command in UNTAGGED else ""
            self.wfile.write(f"{untagged}{tag} OK done\r\n".encode())


class MailServer(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True


class Roundcube(Program):
    name, version, client = "Roundcube", "1.6.5", "PHP, PDO"
    data = f"{USERS} users with {CONTACTS} contacts each"
    visits = 5
    visit_counter = "select count(*) from contacts"
    has_short_requests = True

    def prepare(self) -> Command:
        root = unpacked(self.folder, f"roundcube-core={self.version}+*")
        site = self.work / "site"
        shutil.copytree(root / "usr/share/roundcube", site, symlinks=True)
        shutil.copytree(root / "etc/roundcube", site / "config")
        self.db.query((site / "SQL/postgres.initial.sql").read_text(encoding="utf-8"))
        settings = {"db_dsnw": f"pgsql://postgres@{HOST}:{self.db_port}/{self.database}", "imap_auth_type": "IMAP",
                    "imap_host": f"{HOST}:{self.port + 1}", "smtp_host": f"{HOST}:{self.port + 1}",
                    "log_driver": "stdout", "temp_dir": self.work, "session_lifetime": 600}
        self.append("site/config/config.inc.php",
                    "<?php\n" + "".join(f"$config['{name}'] = '{value}';\n" for name, value in settings.items()))
        first = self.append("first.php", f"<?php define('INSTALL_PATH', '{site}/');")
        self.mail = MailServer((HOST, self.port + 1), EmptyMailbox)
        threading.Thread(target=self.mail.serve_forever, daemon=True).start()
        return ["php", "-d", f"auto_prepend_file={first}", "-S", f"{HOST}:{self.port}", "-t", site]

    def close(self) -> None:
        self.mail.shutdown()
        self.mail.server_close()

    def act(self, user: User, task: str, action: str, **fields: object) -> str:
        answer = user.submit(f"/?_task={task}&_action={action}", 200, _token=user.token, **fields)
        if "session_error" in answer or '\\"error\\"' in answer:
            raise RuntimeError(answer)
        return answer

    def add_contact(self, user: User) -> None:
        """A failure has the status 200 too."""
        page = self.act(user, "addressbook", "save", _source=0, _framed=1, _firstname=user.words(1),
                        _surname=user.words(1),
                        **{"_email[]": f"{user.random.getrandbits(40)}@mail.test", "_subtype_email[]": "home"})
        if 'display_message("Successfully saved' not in page:
            raise RuntimeError("the contact was not saved")

    def fill(self, admin: User) -> None:
        self.log_in(admin)
        self.add_contact(admin)
        self.multiply("users", USERS, user_id="nextval('users_seq')", username="'user' || n")
        users = "select * from users where user_id > 1"
        self.multiply("identities", users, identity_id="nextval('identities_seq')", user_id="s.user_id")
        self.multiply("contacts", f"select user_id, n from ({users}) u, generate_series(1, {CONTACTS}) n order by 1, 2",
                      contact_id="nextval('contacts_seq')", user_id="s.user_id", name="skew.words(2)",
                      surname="skew.words(1)", email="n || '@mail.test'", words="' ' || skew.words(4)")

    def log_in(self, user: User) -> None:
        user.submit("/?_task=login", 302, _token=user.find("/", TOKEN), _action="login", _user=user.name,
                    _pass=PASSWORD)
        user.token = user.headers["X-Roundcube-Request"] = user.find("/?_task=mail", TOKEN)

    def visit(self, user: User) -> None:
        contact = 1 + (user.number - 1) * CONTACTS + user.random.randint(1, CONTACTS)
        user.find("/?_task=mail&_mbox=INBOX", '"task":"(mail)"')
        user.get("/?_task=mail&_action=list&_mbox=INBOX&_remote=1", "/?_task=mail&_action=getunread&_remote=1")
        for _ in range(2):
            self.act(user, "mail", "refresh", _mbox="INBOX", _remote=1)
            self.act(user, "mail", "autocomplete", _search=user.words(1), _remote=1)
        user.get("/?_task=addressbook", "/?_task=addressbook&_action=list&_source=0&_remote=1",
                 f"/?_task=addressbook&_action=show&_source=0&_framed=1&_cid={contact}",
                 "/?_task=settings&_action=identities")
        self.add_contact(user)
