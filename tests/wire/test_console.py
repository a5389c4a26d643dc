"""The files of the web console as HTTP serves them, and the examples of its page of the manual.

    tests/wire/test_console.py PROGRAM with|without
"""
import gzip
import sys

import manual
import tap
import web
from server import Server

PATHS = ("/", "/console/console.js", "/console/console.css", "/console/notices.txt")


def get(path, **headers):
    fields = {name.replace("_", "-"): value for name, value in headers.items()}
    return web.request(server, "GET", path, headers=fields, user=None)


def files_are_served_with_and_without_gzip():
    packed = [get(path, accept_encoding="br, GZIP;q=0.5") for path in PATHS]
    assert sum(len(answer.body) for answer in packed) < 350_000
    for path, answer in zip(PATHS, packed):
        assert answer.headers["Content-Encoding"] == "gzip" and "accept-encoding" in answer.headers["Vary"]
        for accepted in ("identity", "gzip; q=0.0, br", "", ";,;"):
            plain = get(path, accept_encoding=accepted)
            assert plain.body == gzip.decompress(answer.body) and "Content-Encoding" not in plain.headers
    notices = get("/console/notices.txt").body.decode()
    assert all(name in notices for name in ("preact", "@codemirror/view", "uplot", "Open Font License"))


def a_client_that_has_a_file_does_not_get_it_again():
    tag = get("/").headers["ETag"]
    again = get("/", if_none_match=f'"other", {tag}')
    assert (again.status, again.body) == (304, b"")
    assert get("/", if_none_match='W/"other"').status == 200


def the_page_is_confined_and_gives_a_browser_nothing_to_attach():
    headers = get("/").headers
    policy = headers["Content-Security-Policy"]
    assert "default-src 'none'" in policy and "frame-ancestors 'none'" in policy and "unsafe" not in policy
    assert headers["X-Frame-Options"] == "DENY" and headers["X-Content-Type-Options"] == "nosniff"
    refused, admitted = web.query(server, "select 1", user=None), web.request(server, "POST", "/login")
    assert refused.headers["WWW-Authenticate"] == "Bearer" and admitted.status == 200
    assert not any("Set-Cookie" in fields for fields in (headers, refused.headers, admitted.headers))


def other_paths_are_not_found():
    for path in ("/console/", "/console/../rustdb.conf", "/console/console.js.gz"):
        assert get(path).status == 404, path


def the_examples_of_the_manual_run():
    manual.run("CONSOLE.md", server)


def a_build_without_the_console_says_so():
    answer = get("/")
    assert answer.sqlstate == "0A000" and "without the web console" in answer.json()["message"], answer


with Server(sys.argv[1]) as server:
    if sys.argv[2] == "without":
        tap.run(a_build_without_the_console_says_so)
    else:
        tap.run(
            files_are_served_with_and_without_gzip,
            a_client_that_has_a_file_does_not_get_it_again,
            the_page_is_confined_and_gives_a_browser_nothing_to_attach,
            other_paths_are_not_found,
            the_examples_of_the_manual_run,
        )
