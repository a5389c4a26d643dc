"""libpq's keywords in our own client: the shell and subscriptions.

    tests/wire/test_connection_strings.py PROGRAM
"""
import os
import pathlib
import subprocess
import sys

import certificates
import oracle
import server
import tap
from answers import value, wait_until

THEIRS = oracle.address("postgres")


def shell(address, sql="select current_user", **variables):
    environment = {name: text for name, text in os.environ.items() if not name.startswith("PG")}
    done = subprocess.run([sys.argv[1], "shell", "-At", "-c", sql, address], stdin=subprocess.DEVNULL, text=True,
                          capture_output=True, env={**environment, "HOME": ours.folder, **variables}, check=False)
    return (done.stdout + done.stderr).strip()


def private_file(name, text):
    path = pathlib.Path(ours.folder, name)
    path.write_text(text, encoding="utf-8")
    path.chmod(0o600)
    return path


def prepare_md5_role():
    c = oracle.connect()
    c.query("set password_encryption = md5; create user old replication password 'a:b'; create publication p")
    pathlib.Path(value(c, "show hba_file")).write_text("local all old md5\nlocal all all trust\n", encoding="ascii")
    c.query("select pg_reload_conf()")
    wait_until(lambda: "none was given" in shell(f"{THEIRS} user=old"), "the rules are in force")


def md5_is_answered_unless_more_is_required():
    old = f"{THEIRS} user=old password=a:b"
    assert shell(old) == shell(f"{old} require_auth=none,md5") == shell(f"{old} require_auth=!password") == "old"
    assert "authentication failed" in shell(f"{old}c")
    assert "requested a hashed password" in shell(f"{old} require_auth=!md5")
    assert "channel binding required" in shell(f"{old} channel_binding=require")
    assert "did not complete" in shell(f"{THEIRS} require_auth=scram-sha-256")
    assert "requirepeer specifies" in shell(f"{THEIRS} requirepeer=no-such-user")
    assert shell(f"{THEIRS} requirepeer={pathlib.Path(oracle.HOST).owner()}") == "postgres"


def passwords_and_services_come_from_files():
    passwords = private_file(".pgpass", "# a comment\n\nother:*:*:*:x\n*:1:*:*:x\n*:*:\\*:*:x\n*:*:*:new:x\n"
                                        f"{oracle.HOST}:{oracle.PORT}:postgres:old:a\\:b\r\n*:*:*:*:x")
    private_file(".pg_service.conf", f"[bad]\nsesame\n[shop]\n # a comment\n host={oracle.HOST} \nport={oracle.PORT}\n"
                                     "dbname=postgres\nuser=old\n[next]\npassword=x\n")
    assert shell("service=shop", PGUSER="other") == "old"
    assert shell("user=postgres", PGSERVICE="shop") == "postgres"
    assert shell(f"{THEIRS} service=bad").endswith('.pg_service.conf", line 2')
    assert 'service "sho" not found' in shell(f"{THEIRS} service=sho")
    c = ours.connect()
    c.query(f"create subscription s connection '{THEIRS} user=old passfile={passwords}' publication p")
    c.query("drop subscription s")
    passwords.chmod(0o640)
    assert "group or world access" in shell("service=shop")


def a_host_of_the_wanted_kind_is_chosen():
    oracle.connect().query("create user reader; alter user reader set default_transaction_read_only = on")
    ours.connect().query("create user reader")
    hosts = (f"host={ours.folder}/none,{oracle.HOST},127.0.0.1 port=1,{oracle.PORT},{ours.port}"
             " user=reader dbname=postgres")
    for kind, port in (("any", oracle.PORT), ("read-only", oracle.PORT), ("read-write", ours.port),
                       ("primary", oracle.PORT), ("prefer-standby", oracle.PORT)):
        assert shell(f"{hosts} target_session_attrs={kind}", "show port") == str(port), kind
    assert "not in hot standby" in shell(f"{hosts} target_session_attrs=standby")
    assert "authentication failed" in shell(f"{hosts} user=old password=x")
    wait_until(lambda: shell(f"{hosts} load_balance_hosts=random", "show port") == str(ours.port), "the last is chosen")


def tls_options_take_effect():
    authority = certificates.Authority(ours.folder, "root")
    certificate, key = authority.sign("server", "db.invalid", "DNS:db.invalid")
    shown, locked = authority.sign("client", "postgres", passphrase="sesame")
    with server.Server(sys.argv[1], "--set", "ssl=on", "--set", f"ssl_cert_file={certificate}",
                       "--set", f"ssl_key_file={key}", "--set", f"ssl_ca_file={authority.root}") as s:
        address = (f"host=db.invalid hostaddr=127.0.0.1 port={s.port} sslmode=verify-full keepalives_idle=5"
                   f" sslrootcert={authority.root} sslcert={shown} sslkey={locked}")
        facts = "select version, client_dn is not null from pg_stat_ssl where pid = pg_backend_pid()"
        assert shell(f"{address} sslpassword=sesame", facts) == "TLSv1.3|t"
        assert shell(f"{address} sslcertmode=disable ssl_max_protocol_version=TLSv1.2", facts) == "TLSv1.2|f"
        assert "requires a passphrase" in shell(address)
        assert "SSL error" in shell(f"{address} sslpassword=sesame host=other.invalid sslsni=0")
        assert "SSL error" in shell(f"{address} sslpassword=sesame sslcrldir={ours.folder}")


def what_cannot_be_honoured_is_refused():
    for option in ("gssencmode=require", "sslcertmode=require", "min_protocol_version=3.2", "scram_client_key=sesame"):
        answer = shell(f"{THEIRS} {option}")
        assert f'"{option.split("=")[0]}" is not supported' in answer and "sesame" not in answer, answer
    for option in ("keepalives=x", "target_session_attrs=x", "require_auth=md5,!none", "hostaddr=x", "port=0"):
        assert f"invalid {option.split('=')[0]}" in shell(f"{THEIRS} {option}"), option
    assert "2 port numbers to 1 hosts" in shell(f"{THEIRS} port=1,2")


def a_question_mark_belongs_to_the_password_or_begins_the_parameters():
    ours.connect().query("""create user asker password 'wh?y=no'; create user "a@b" """)
    at = f"{ours.host}:{ours.port}"
    assert shell(f"postgresql://asker:wh?y=no@{at}/postgres") == "asker"
    assert shell(f"postgresql://{at}?dbname=postgres&user=a@b") == "a@b"
    assert "secret" not in shell(f"postgresql://asker:100%secret@{at}/postgres")


with server.Server(sys.argv[1]) as ours:
    prepare_md5_role()
    tap.run(md5_is_answered_unless_more_is_required, passwords_and_services_come_from_files,
            a_host_of_the_wanted_kind_is_chosen, tls_options_take_effect, what_cannot_be_honoured_is_refused,
            a_question_mark_belongs_to_the_password_or_begins_the_parameters)
