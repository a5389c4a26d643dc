"""The name server PowerDNS: look-ups that mostly miss its caches, and changes of records through its API."""
import socket
import struct

from clients.installs import unpacked

from apps.program import Command, Program
from apps.user import HOST, PASSWORD, USERS, User

ZONES, RECORDS = 500, 100_000
API = "/api/v1/servers/localhost/zones"
FOUND, NO_SUCH_NAME = 0, 3


class PowerDNS(Program):
    name, version, client = "PowerDNS", "4.7.3", "C++, libpq"
    data = f"{RECORDS:,} records in {ZONES} zones"
    visits = 5

    def prepare(self) -> Command:
        root = unpacked(self.folder, f"pdns-server={self.version}-*", f"pdns-backend-pgsql={self.version}-*")
        self.db.query((root / "usr/share/pdns-backend-pgsql/schema/schema.pgsql.sql").read_text(encoding="utf-8"))
        settings = {"module-dir": next(root.glob("usr/lib/*/pdns")), "socket-dir": self.work, "launch": "gpgsql",
                    "gpgsql-host": HOST, "gpgsql-port": self.db_port, "gpgsql-dbname": self.database,
                    "gpgsql-user": "postgres", "local-address": HOST, "local-port": self.port + 1, "api": "yes",
                    "api-key": PASSWORD, "webserver-address": HOST, "webserver-port": self.port,
                    "distributor-threads": USERS, "queue-limit": 0, "zone-cache-refresh-interval": 0,
                    "disable-syslog": "yes", "security-poll-suffix": ""}
        self.append("pdns.conf", "".join(f"{name}={value}\n" for name, value in settings.items()))
        return [root / "usr/sbin/pdns_server", f"--config-dir={self.work}"]

    def fill(self, admin: User) -> None:
        self.log_in(admin)
        admin.call("POST", API, name="zone1.test.", kind="Native", nameservers=["ns.zone1.test."])
        self.multiply("domains", ZONES - 1, name="'zone' || n + 1 || '.test'")
        zones = "select * from domains where id > 1"
        self.multiply("domainmetadata", zones, domain_id="s.id")
        for kind in "SOA", "NS":
            self.multiply("records", zones, f"type = '{kind}'", domain_id="s.id", name="s.name")
        self.multiply("records", f"select n, skew.skewed({ZONES}) as zone from generate_series(1, {RECORDS}) n",
                      domain_id="zone", name="format('host%s.zone%s.test', n, zone)", type="'A'",
                      content="'192.0.2.' || n % 256")
        self.hosts = self.column("select name from records where type = 'A' order by id")

    def log_in(self, user: User) -> None:
        user.headers["X-API-Key"] = PASSWORD

    def look_up(self, user: User, name: str, expected: int) -> None:
        """Asks for an A record (RFC 1035, section 4.1)."""
        labels = b"".join(bytes([len(label)]) + label for label in f"{name}.".encode().split(b"."))
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(60)
            udp.connect((HOST, self.port + 1))
            udp.send(struct.pack("!6H", user.number, 0, 1, 0, 0, 0) + labels + struct.pack("!2H", 1, 1))
            code = udp.recv(512)[3] & 15
        user.requests += 1
        if code != expected:
            raise RuntimeError(f"{name}: response code {code}")

    def visit(self, user: User) -> None:
        for host in user.random.sample(self.hosts, 90):
            self.look_up(user, host, FOUND)
        for host in user.random.sample(self.hosts, 10):
            self.look_up(user, f"no-{host}", NO_SUCH_NAME)
        user.get(f"{API}/zone{user.random.randint(2, ZONES)}.test.")
        host = user.random.choice(self.hosts)
        user.call("PATCH", f"{API}/{host.partition('.')[2]}.", rrsets=[{
            "name": f"{host}.", "type": "A", "ttl": 300, "changetype": "REPLACE",
            "records": [{"content": f"192.0.2.{user.number}", "disabled": False}]}])
