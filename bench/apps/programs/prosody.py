"""The chat server Prosody: clients log in, fetch their contacts and history, send messages, and leave."""
import base64
import socket

from clients.installs import unpacked

from apps.program import Command, Program
from apps.user import HOST, PASSWORD, User

DOMAIN, ACCOUNTS, CONTACTS, MESSAGES = "chat.test", 30, 10, 20


class Stream:
    """A client's connection (RFC 6120)."""

    def __init__(self, port: int, user: User) -> None:
        self.socket, self.user = socket.create_connection((HOST, port), timeout=600), user
        self.open()

    def exchange(self, text: str, end: str) -> str:
        """Returns what the server sends up to `end`. Requests take turns, since most of them store something."""
        with self.user.changing:
            self.socket.sendall(text.encode())
            answer = ""
            while end not in answer:
                received = self.socket.recv(1 << 16)
                if not received or b"<failure" in received:
                    raise RuntimeError(f"{text}: {answer}{received.decode()}")
                answer += received.decode()
        self.user.requests += 1
        return answer

    def open(self) -> None:
        self.exchange(f"<stream:stream to='{DOMAIN}' version='1.0' xmlns='jabber:client' "
                      "xmlns:stream='http://etherx.jabber.org/streams'>", "</stream:features>")

    def ask(self, kind: str, query: str, before: str = "") -> None:
        key = f"'q{self.user.requests}'"
        answer = self.exchange(f"{before}<iq type='{kind}' id={key}>{query}</iq>", f"id={key}")
        if "<service-unavailable" in answer or "<internal-server-error" in answer:
            raise RuntimeError(f"{query}: {answer}")

    def send(self, stanza: str) -> None:
        self.ask("get", "<ping xmlns='urn:xmpp:ping'/>", stanza)

    def log_in(self, name: str) -> None:
        secret = base64.b64encode(f"\0{name}\0{PASSWORD}".encode()).decode()
        self.exchange(f"<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='PLAIN'>{secret}</auth>", "<success")
        self.open()
        self.ask("set", "<bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/>")

    def chat(self) -> None:
        self.send(f"<message type='chat' to='user{self.user.skewed(ACCOUNTS)}@{DOMAIN}'>"
                  f"<body>{self.user.words(10)}</body></message>")

    def add_contact(self, number: int) -> None:
        self.ask("set", f"<query xmlns='jabber:iq:roster'><item jid='user{number}@{DOMAIN}' "
                        f"name='{self.user.words(2)}'/></query>")

    def close(self) -> None:
        self.exchange("</stream:stream>", "</stream:stream>")
        self.socket.close()


class Prosody(Program):
    name, version, client = "Prosody", "0.12.3", "Lua, LuaDBI"
    data = f"{ACCOUNTS} accounts with {CONTACTS} contacts, and {ACCOUNTS * MESSAGES} messages"
    visits = 4
    has_short_requests = True

    def prepare(self) -> Command:
        root = unpacked(self.folder, f"prosody={self.version}-*")
        start = (root / "usr/bin/prosody").read_text(encoding="utf-8").replace("'/usr/lib/", f"'{root}/usr/lib/")
        for folder in "/etc/prosody", "/var/lib/prosody":
            start = start.replace(folder, str(self.work))
        self.append("prosody.cfg.lua", f"""
            run_as_root = true; log = {{ warn = "*console" }}
            interfaces = {{ "{HOST}" }}; c2s_ports = {{ {self.port} }}; http_ports = {{}}; https_ports = {{}}
            modules_enabled = {{ "roster", "saslauth", "disco", "carbons", "pep", "private", "blocklist", "vcard4",
                                 "vcard_legacy", "ping", "register", "mam" }}
            modules_disabled = {{ "s2s", "s2s_auth_certs" }}
            allow_registration = true; c2s_require_encryption = false; allow_unencrypted_plain_auth = true
            authentication = "internal_hashed"; storage = "sql"
            sql = {{ driver = "PostgreSQL", host = "{HOST}", port = {self.db_port}, database = "{self.database}",
                     username = "postgres", password = "unused" }}
            VirtualHost "{DOMAIN}"
            """)
        return ["lua5.4", self.append("start.lua", start), "-F"]

    def fill(self, admin: User) -> None:
        for n in range(1, ACCOUNTS + 1):
            stream = Stream(self.port, admin)
            stream.ask("set", f"<query xmlns='jabber:iq:register'><username>user{n}</username>"
                              f"<password>{PASSWORD}</password></query>")
            stream.close()
        for n in range(1, ACCOUNTS + 1):
            stream = Stream(self.port, admin)
            stream.log_in(f"user{n}")
            stream.ask("set", f"<vCard xmlns='vcard-temp'><FN>{admin.words(2)}</FN></vCard>")
            for contact in range(CONTACTS):
                stream.add_contact(1 + (n + contact) % ACCOUNTS)
            for _ in range(MESSAGES):
                stream.chat()
            stream.close()

    def visit(self, user: User) -> None:
        stream = Stream(self.port, user)
        stream.log_in(user.name)
        for query in ("<query xmlns='jabber:iq:roster'/>", "<blocklist xmlns='urn:xmpp:blocking'/>",
                      "<vCard xmlns='vcard-temp'/>",
                      "<query xmlns='jabber:iq:private'><x xmlns='storage:rosternotes'/></query>"):
            stream.ask("get", query)
        stream.send("<presence/>")
        stream.ask("set", "<query xmlns='urn:xmpp:mam:2'><set xmlns='http://jabber.org/protocol/rsm'>"
                          "<max>20</max><before/></set></query>")
        for _ in range(10):
            stream.chat()
        stream.add_contact(user.random.randint(user.number + 1, ACCOUNTS))
        stream.close()
