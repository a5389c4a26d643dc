"""TLS from outside: who may connect how, certificates of both sides, reload, broken handshakes.

    tests/wire/test_tls.py PROGRAM
"""
import os
import pathlib
import random
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import time

import certificates
import server
import tap
from answers import wait_for_session, wait_until

PROGRAM = os.path.abspath(sys.argv[1])
SSL_REQUEST = struct.pack("!ii", 8, 80877103)
shared = ca = other_ca = folder = None
certs = {}


def client(program, password="", sql="select 1", user="postgres", shown=None, **more):
    """psql or the shell, with nothing of this machine's own settings. Returns (exit status, what it wrote)."""
    words = {"host": "localhost", "port": shared.port, "user": user, "dbname": "postgres", **more}
    if shown:
        words["sslcert"], words["sslkey"] = certs[shown]
    text = " ".join(f"{k}='{v}'" for k, v in words.items())
    command = ["psql", "-X"] if program == "psql" else [PROGRAM, "shell"]
    env = {"PATH": os.environ["PATH"], "HOME": folder, "LC_ALL": "C.UTF-8", "PGPASSWORD": password}
    done = subprocess.run([*command, "-A", "-t", "-c", sql, text], capture_output=True, text=True, env=env, timeout=60, check=False)
    return done.returncode, (done.stdout + done.stderr).strip()


def expect(got, status, text):
    assert got[0] == status and text in got[1], f"expected {status}, {text!r}; got {got}"


def both(status, text, *args, **more):
    for program in ("psql", "shell"):
        expect(client(program, *args, **more), status, text)


def rules(*lines):
    """Puts host rules in force."""
    text = "\n".join(["hostnossl all all all trust", *lines, ""])
    pathlib.Path(folder, "hba").write_text(text, encoding="utf-8")
    reload()


def set_conf(**settings):
    path = pathlib.Path(shared.data, "rustdb.conf")
    kept = [line for line in path.read_text(encoding="utf-8").splitlines() if line.split(" ")[0] not in settings]
    path.write_text("\n".join(kept + [f"{k} = '{v}'" for k, v in settings.items()]) + "\n", encoding="utf-8")


def reload():
    before = shared.log().count("host rules were read again")
    shared.process.send_signal(signal.SIGHUP)
    wait_for_log("host rules were read again", before + 1)


def wait_for_log(text, times=1):
    wait_until(lambda: shared.log().count(text) >= times, f"{text!r}, {times} times in the log")


def connect(context=None, alpn=None, direct=False, **more):
    """A socket that has shaken hands."""
    sock = socket.create_connection((shared.host, shared.port), 30)
    if not direct:
        sock.sendall(SSL_REQUEST)
        assert sock.recv(1) == b"S"
    context = context or ssl.create_default_context(cafile=str(ca.root))
    if alpn:
        context.set_alpn_protocols(alpn)
    return context.wrap_socket(sock, server_hostname="localhost", **more)


def log_in(sock):
    body = struct.pack("!i", 196608) + b"user\0postgres\0database\0postgres\0\0"
    sock.sendall(struct.pack("!i", len(body) + 4) + body)
    until_ready(sock)


def until_ready(sock):
    tail, total = b"", 0
    while not tail.endswith(b"Z\0\0\0\5I"):
        piece = sock.recv(1 << 16)
        assert piece, tail
        total += len(piece)
        tail = (tail + piece)[-6:]
    return total


def query(sock, sql):
    sock.sendall(b"Q" + struct.pack("!i", len(sql) + 5) + sql.encode() + b"\0")
    return until_ready(sock)


# ---- what clients ask for ----

def every_sslmode():
    seen = "select ssl::text || coalesce(version, '') from pg_stat_ssl where pid = pg_backend_pid()"
    both(0, "false", sql=seen, sslmode="disable")
    both(0, "trueTLSv1.3", sql=seen, sslmode="prefer")
    both(0, "trueTLSv1.3", sql=seen, sslmode="require")
    both(0, "trueTLSv1.3", sql=seen, sslmode="verify-ca", sslrootcert=ca.root)
    both(0, "trueTLSv1.3", sql=seen, sslmode="verify-full", sslrootcert=ca.root)
    both(0, "trueTLSv1.3", sql=seen, sslmode="verify-full", sslrootcert=ca.root, host="127.0.0.1")
    both(0, "false", sql=seen, sslmode="allow")


def a_wrong_server_is_found_out():
    for program, status in (("psql", 2), ("shell", 1)):
        expect(client(program, sslmode="verify-ca", sslrootcert=other_ca.root), status, "certificate verify failed")
        expect(client(program, sslmode="require", sslrootcert=other_ca.root), status, "certificate verify failed")
        expect(client(program, sslmode="verify-ca", sslrootcert="/nosuch"), status, "does not exist")
        # The name of the socket's address is none of the certificate's.
        expect(client(program, sslmode="verify-full", sslrootcert=ca.root, host="127.0.0.2"), status,
               "does not match host name" if program == "psql" else "IP address mismatch")
    assert client("shell", sslmode="verify-ca", sslrootcert=ca.root, host="127.0.0.2")[0] == 0


def a_certificate_names_its_host_by_the_rules_of_libpq():
    names = (("127.0.0.1", None, "127.0.0.1", True), ("x", "DNS:127.0.0.1", "127.0.0.1", True),
             ("127.0.0.1", "IP:127.0.0.3", "127.0.0.1", False), ("db.test", "DNS:other.test", "db.test", False),
             ("x", "DNS:*.test", "my_db.test", True), ("x", "DNS:*.test", "a.db.test", False),
             ("x", "DNS:d*.test", "db.test", False), ("DB.test", "IP:127.0.0.3", "db.test", True))
    for common_name, alternatives, host, is_accepted in names:
        certificate, key = ca.sign("named", common_name, alternatives)
        set_conf(ssl_cert_file=certificate, ssl_key_file=key)
        reload()
        for program in "psql", "shell":
            got = client(program, sslmode="verify-full", sslrootcert=ca.root, host=host, hostaddr="127.0.0.1")
            assert (got[0] == 0) == is_accepted, (program, common_name, alternatives, got)
    set_conf(ssl_cert_file=certs["server"][0], ssl_key_file=certs["server"][1])
    reload()


def the_shell_says_how_it_is_connected():
    expect(client("psql", sql="\\conninfo", sslmode="require"), 0, "TLS_AES_256_GCM_SHA384")  # 18 prints a table
    expect(client("shell", sql="\\conninfo", sslmode="require"), 0,
           "SSL connection (protocol: TLSv1.3, cipher: TLS_AES_256_GCM_SHA384, compression: off")
    uri = f"postgresql://postgres@localhost:{shared.port}/postgres?sslmode=verify-full&sslrootcert={ca.root}"
    done = subprocess.run([PROGRAM, "shell", uri, "-c", "\\conninfo"], capture_output=True, text=True, check=False)
    assert "TLSv1.3" in done.stdout, done
    done = subprocess.run([PROGRAM, "shell", uri + "&nosuch=1"], capture_output=True, text=True, check=False)
    assert 'invalid URI query parameter: "nosuch"' in done.stderr and done.returncode == 2, done


def passwords_are_bound_to_the_channel():
    admin = shared.connect()
    admin.query("create role bound login password 'secret'")
    rules("hostssl all bound all scram-sha-256", "hostssl all all all trust")
    both(0, "1", "secret", user="bound", sslmode="require", channel_binding="require")
    both(0, "1", "secret", user="bound", sslmode="require", channel_binding="disable")
    for program, status in (("psql", 2), ("shell", 1)):
        expect(client(program, "wrong", user="bound", sslmode="require"), status, "password authentication failed")
        expect(client(program, "secret", user="bound", sslmode="disable", channel_binding="require"), status, "channel binding")
    admin.query("drop role bound")
    admin.close()


# ---- what the host rules ask for ----

def rules_tell_encrypted_connections():
    rules("hostssl postgres all all reject")
    for program, status in (("psql", 2), ("shell", 1)):
        expect(client(program, sslmode="require"), status, "pg_hba.conf rejects connection")
        expect(client(program, sslmode="require"), status, "SSL encryption")
    both(0, "1", sslmode="prefer")  # goes on in clear
    rules("hostssl all all all trust")


def certificates_instead_of_passwords():
    admin = shared.connect()
    admin.query("create role anna login")
    rules("hostssl all all all cert")
    seen = "select client_dn, client_serial > 0, issuer_dn from pg_stat_ssl where pid = pg_backend_pid()"
    both(0, "/O=Tests/CN=anna|t|/CN=ca", sql=seen, user="anna", shown="anna", sslmode="require")
    for program, status in (("psql", 2), ("shell", 1)):
        expect(client(program, user="anna", sslmode="require"), status, "connection requires a valid client certificate")
        expect(client(program, user="postgres", shown="anna", sslmode="require"), status,
               'certificate authentication failed for user "postgres"')
        assert client(program, user="anna", shown="stranger", sslmode="require")[0] == status
    wait_for_log("certificate verify failed: ")
    rules("hostssl all all all trust clientcert=verify-ca")
    both(0, "1", user="postgres", shown="anna", sslmode="require")
    rules("hostssl all all all trust clientcert=verify-full")
    both(0, "1", user="anna", shown="anna", sslmode="require")
    for program, status in (("psql", 2), ("shell", 1)):
        expect(client(program, shown="anna", sslmode="require"), status, '"trust" authentication failed for user "postgres"')
    admin.query('create role "CN=anna,O=Tests" login')
    rules("hostssl all all all cert clientname=DN")
    both(0, "1", user="CN=anna,O=Tests", shown="anna", sslmode="require")
    set_conf(ssl_crl_file=ca.revoke(certs["anna"][0]))
    reload()
    assert client("psql", user="CN=anna,O=Tests", shown="anna", sslmode="require")[0] == 2
    wait_for_log("certificate verify failed: certificate revoked")
    set_conf(ssl_crl_file="")
    rules("hostssl all all all trust")
    admin.query('drop role anna, "CN=anna,O=Tests"')
    admin.close()


# ---- settings ----

def new_certificates_without_a_restart():
    old = connect()
    log_in(old)
    serial = old.getpeercert()["serialNumber"]
    set_conf(ssl_cert_file=certs["second"][0], ssl_key_file=certs["second"][1])
    reload()
    new = connect()
    assert new.getpeercert()["serialNumber"] != serial
    bad = [(certs["second"][0], certs["anna"][1], "key values mismatch"), ("/nosuch", certs["anna"][1], "could not load server certificate"),
           (*certs["locked"], "requires a passphrase")]
    for crt, key, why in bad:
        set_conf(ssl_cert_file=crt, ssl_key_file=key)
        reload()
        wait_for_log(why)
        again = connect()
        assert again.getpeercert()["serialNumber"] == new.getpeercert()["serialNumber"]
        again.close()
    os.chmod(certs["server"][1], 0o644)
    set_conf(ssl_cert_file=certs["server"][0], ssl_key_file=certs["server"][1])
    reload()
    wait_for_log("has group or world access")
    os.chmod(certs["server"][1], 0o600)
    set_conf(ssl="off")
    reload()
    both(0, "f", sql="select ssl from pg_stat_ssl where pid = pg_backend_pid()")
    for program, status in (("psql", 2), ("shell", 1)):
        expect(client(program, sslmode="require"), status, "server does not support SSL, but SSL was required")
    set_conf(ssl="on")
    reload()
    assert query(old, "select 1") > 10  # whoever was there has noticed nothing
    assert connect().getpeercert()["serialNumber"] == serial


def versions_and_ciphers():
    only_old = ssl.create_default_context(cafile=str(ca.root))
    only_old.maximum_version = ssl.TLSVersion.TLSv1_2
    expect((0, connect(only_old).version()), 0, "TLSv1.2")
    set_conf(ssl_min_protocol_version="TLSv1.3")
    reload()
    try:
        connect(only_old)
        raise AssertionError("TLS 1.2 was accepted")
    except ssl.SSLError:
        pass
    wait_for_log("unsupported protocol")
    set_conf(ssl_min_protocol_version="TLSv1.2", ssl_max_protocol_version="TLSv1.2", ssl_ciphers="ECDHE-ECDSA-AES128-GCM-SHA256")
    reload()
    expect((0, connect().cipher()[0]), 0, "ECDHE-ECDSA-AES128-GCM-SHA256")
    set_conf(ssl_min_protocol_version="TLSv1.3", ssl_max_protocol_version="TLSv1.2")
    reload()
    wait_for_log("could not set SSL protocol version range")
    set_conf(ssl_min_protocol_version="TLSv1.2", ssl_max_protocol_version="", ssl_ciphers="HIGH:MEDIUM:+3DES:!aNULL")
    reload()


def tls_without_asking():
    c = connect(direct=True, alpn=["postgresql"])
    log_in(c)
    assert query(c, "select 1") > 10
    c.close()
    for alpn, why in ((["smtp"], "no application protocol"),):
        try:
            c = connect(direct=True, alpn=alpn)
            c.recv(1)
        except (ssl.SSLError, ConnectionError):
            pass
        wait_for_log(why)
    expect(client("shell", sslmode="require", sslnegotiation="direct"), 0, "1")


# ---- bytes ----

def much_goes_both_ways():
    c = connect()
    log_in(c)
    query(c, "create table big (t text)")
    query(c, "insert into big select repeat(md5(g::text), 100) from generate_series(1, 5000) g")
    assert query(c, "select t from big") > 5000 * 3200
    value = "x" * 5_000_000
    assert query(c, f"select '{value}'") > len(value)
    c.sendall(b"".join(b"Q" + struct.pack("!i", 13) + b"select 1\0" for _ in range(2000)))  # in a row, in few records
    got = b""
    while got.count(b"Z\0\0\0\5I") < 2000:
        got += c.recv(1 << 16)
    # Who reads slowly holds nobody up, and gets everything in the end.
    sql = b"select t from big, generate_series(1, 10)\0"
    c.sendall(b"Q" + struct.pack("!i", len(sql) + 4) + sql)
    time.sleep(0.5)
    other = connect()
    log_in(other)
    assert query(other, "select 1") > 10
    assert until_ready(c) > 50000 * 3200
    query(c, "drop table big")
    c.close()
    # Byte by byte, as records of one byte each.
    c = connect()
    log_in(c)
    for byte in b"Q" + struct.pack("!i", 13) + b"select 1\0":
        c.sendall(bytes([byte]))
    assert until_ready(c) > 10


def statements_are_cancelled_over_tls():
    p = subprocess.Popen([PROGRAM, "shell", f"host=localhost port={shared.port} sslmode=require", "-c", "select pg_sleep(60)"],
                         stderr=subprocess.PIPE, text=True)
    c = shared.connect()
    wait_for_session(c, "wait_event = 'PgSleep'")
    c.close()
    p.send_signal(signal.SIGINT)
    assert "canceling statement due to user request" in p.communicate(timeout=60)[1]


# ---- broken ones ----

def broken_handshakes_do_no_harm():
    hello = ssl_hello()
    seed = random.randrange(1 << 30)
    print(f"# seed {seed}")
    rng = random.Random(seed)
    before = shared.log().count("could not accept SSL connection")
    socks, asked = [], 0
    for i in range(300):
        data = bytearray(hello)
        for _ in range(rng.randrange(1, 20)):
            data[rng.randrange(len(data))] = rng.randrange(256)
        data = rng.choice([bytes(data), rng.randbytes(rng.randrange(1, 4000)), hello[:rng.randrange(len(hello))],
                           b"\x16\x03\x01" + rng.randbytes(rng.randrange(1, 20000)), hello + rng.randbytes(3000)])
        sock = socket.create_connection((shared.host, shared.port), 30)
        if i % 3 != 0:
            sock.sendall(SSL_REQUEST)
            assert sock.recv(1) == b"S"
            asked += 1
        elif data[:1] != b"\x16":
            data = b"\x16" + data
        try:
            sock.sendall(data)
            if i % 2 == 0:
                sock.shutdown(socket.SHUT_WR)
        except OSError:
            pass
        socks.append(sock)
    for sock in socks:
        sock.close()
    wait_for_log("could not accept SSL connection", before + asked)
    time.sleep(0.2)
    logged = shared.log().count("could not accept SSL connection") - before
    assert asked <= logged <= 300, logged  # one line each; who never asked may be gone before his first byte is read
    both(0, "1", sslmode="require")


def ssl_hello():
    out = ssl.MemoryBIO()
    obj = ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), out, server_hostname="localhost")
    try:
        obj.do_handshake()
    except ssl.SSLWantReadError:
        pass
    return out.read()


def clear_text_behind_the_request_is_refused():
    sock = socket.create_connection((shared.host, shared.port), 30)
    sock.sendall(SSL_REQUEST + b"x")
    got = sock.recv(1000)
    assert b"received unencrypted data after SSL request" in got, got


def a_handshake_has_its_time():
    set_conf(authentication_timeout="1s")
    reload()
    sock = socket.create_connection((shared.host, shared.port), 30)
    sock.sendall(SSL_REQUEST)
    assert sock.recv(1) == b"S"
    assert sock.recv(1) == b""  # the socket would time out before the default of 60 s
    wait_for_log("timeout expired")
    set_conf(authentication_timeout="60s")
    reload()


def a_start_with_tls_makes_a_certificate():
    with server.Server(PROGRAM, "--tls") as s:
        crt = os.path.join(s.data, "server.crt")
        assert os.stat(os.path.join(s.data, "server.key")).st_mode & 0o777 == 0o600
        env = {"PATH": os.environ["PATH"], "HOME": folder}
        for host in ("localhost", "127.0.0.1"):
            done = subprocess.run(["psql", "-XAtc", "select 1", f"host={host} port={s.port} user=postgres dbname=postgres sslmode=verify-full "
                                                                f"sslrootcert={crt}"], capture_output=True, text=True, env=env, check=False)
            assert done.stdout == "1\n", done
        before = pathlib.Path(crt).read_bytes()
        s.stop()
        s.start()
        assert pathlib.Path(crt).read_bytes() == before


def a_server_that_starts_says_so_over_tls():
    with server.Server(PROGRAM, "--tls") as s:
        s.stop()
        secret = pathlib.Path(s.data, "rustdb.secret")
        secret.unlink()
        os.mkfifo(secret)  # nobody writes it: the engine never opens
        try:
            s.start(seconds=2)
        except RuntimeError:
            for mode in ("require", "disable"):
                expect(client("psql", port=s.port, sslmode=mode), 2, "the database system is starting up")
        else:
            raise AssertionError("it started")


def a_bad_certificate_stops_the_start():
    s = server.Server(PROGRAM, "--set", "ssl=on")
    try:
        s.start()
        raise AssertionError("it started")
    except RuntimeError as e:
        assert 'could not load server certificate file "' in str(e), e
    finally:
        shutil.rmtree(s.folder)


def main():
    global shared, ca, other_ca, folder
    with tempfile.TemporaryDirectory() as folder:
        ca, other_ca = certificates.Authority(folder, "ca"), certificates.Authority(folder, "other")
        names = "DNS:localhost,IP:127.0.0.1"
        certs.update(server=ca.sign("server", "localhost", names), second=ca.sign("second", "localhost", names), anna=ca.sign("anna", "anna"),
                     locked=ca.sign("locked", "localhost", passphrase="secret"), stranger=other_ca.sign("stranger", "anna"))
        pathlib.Path(folder, "hba").write_text("host all all all trust\n", encoding="ascii")
        with server.Server(PROGRAM, "--set", f"hba_file={folder}/hba", "--listen", "127.0.0.1,127.0.0.2") as s:
            shared = s
            set_conf(ssl="on", ssl_cert_file=certs["server"][0], ssl_key_file=certs["server"][1], ssl_ca_file=ca.root)
            reload()
            tap.run(
                a_certificate_names_its_host_by_the_rules_of_libpq,
                every_sslmode, a_wrong_server_is_found_out, the_shell_says_how_it_is_connected, passwords_are_bound_to_the_channel,
                rules_tell_encrypted_connections, certificates_instead_of_passwords, new_certificates_without_a_restart, versions_and_ciphers,
                tls_without_asking, much_goes_both_ways, statements_are_cancelled_over_tls, broken_handshakes_do_no_harm,
                clear_text_behind_the_request_is_refused, a_handshake_has_its_time, a_start_with_tls_makes_a_certificate,
                a_server_that_starts_says_so_over_tls, a_bad_certificate_stops_the_start,
            )


main()
