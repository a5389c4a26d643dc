"""An S3 service on 127.0.0.1 that keeps the bucket "vault" in memory, and whose answers a test can replace."""
import base64
import collections
import hashlib
import http.server
import os
import re
import threading
import urllib.parse
from typing import Any, Callable, Optional

Request = collections.namedtuple("Request", "method key query headers body")
Answer = tuple[int, Any]  # the body is bytes, or pieces that are sent without a Content-Length


def xml(name: str, **children: Any) -> bytes:
    return f"<{name}>{''.join(f'<{k}>{v}</{k}>' for k, v in children.items())}</{name}>".encode()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def respond(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        path = url.path if self.headers["host"].startswith("vault.") else url.path.removeprefix("/vault")
        request = Request(self.command, urllib.parse.unquote(path[1:]), dict(urllib.parse.parse_qsl(url.query, True)),
                          self.headers, self.rfile.read(int(self.headers["content-length"] or 0)))
        self.server.seen.append(request._replace(body=None))
        status, body = self.server.override(request) or self.server.answer(request)
        self.send_response(status)
        self.send_header(*(("content-length", len(body)) if isinstance(body, bytes) else ("connection", "close")))
        self.end_headers()
        for piece in [] if self.command == "HEAD" else [body] if isinstance(body, bytes) else body:
            self.wfile.write(piece)

    do_DELETE = do_GET = do_HEAD = do_POST = do_PUT = respond

    def log_message(self, *words: Any) -> None:
        """The requests are in `seen`."""


class Service(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.endpoint = f"http://127.0.0.1:{self.server_port}"
        self.objects: dict[str, bytes] = {}
        self.parts: dict[str, dict[str, bytes]] = collections.defaultdict(dict)
        self.keeps_folders = False  # in listings, after their last object is deleted
        self.seen: list[Request] = []
        self.override: Callable[[Request], Optional[Answer]] = lambda request: None
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def use(self) -> "Service":
        """Makes it the service of all programs that start from now on."""
        for name in [name for name in os.environ if re.match("AWS_|RUSTDB_S3_|.*_proxy$", name, re.IGNORECASE)]:
            del os.environ[name]
        os.environ.update(AWS_ENDPOINT_URL=self.endpoint, AWS_ACCESS_KEY_ID="mock", AWS_SECRET_ACCESS_KEY="mock")
        return self

    def handle_error(self, *words: Any) -> None:
        """Clients hang up when they stop."""

    def keys(self, pattern: str) -> list[str]:
        return sorted(key for key in list(self.objects) if re.search(pattern, key))

    def listing(self, query: dict[str, str]) -> bytes:
        encode = urllib.parse.quote_plus if "encoding-type" in query else str
        entries = set()
        gone = [(r.key, None) for r in list(self.seen) if self.keeps_folders and r.method == "DELETE"]
        for key, content in [*self.objects.items(), *gone]:
            if "delimiter" in query and (folder := re.match(re.escape(query["prefix"]) + "[^/]*/", key)):
                entries.add(xml("CommonPrefixes", Prefix=encode(folder[0])))
            elif content is not None and key.startswith(query["prefix"]):
                entries.add(xml("Contents", Key=encode(key), Size=len(content)))
        entries.add(f"<EncodingType>{query.get('encoding-type', '')}</EncodingType>".encode())
        return b"<ListBucketResult>" + b"".join(sorted(entries)) + b"</ListBucketResult>"

    def answer(self, r: Request) -> Answer:
        """As a bucket with Object Lock, it takes no upload without a checksum."""
        if r.method == "PUT":
            if r.headers["content-md5"] != base64.b64encode(hashlib.md5(r.body).digest()).decode():
                return 400, xml("Error", Code="BadDigest")
            (self.parts[r.key] if r.query else self.objects)[r.query.get("partNumber", r.key)] = r.body
            return 200, b""
        if r.method == "DELETE":
            (self.parts if r.query else self.objects).pop(r.key, None)
            return 204, b""
        if "uploads" in r.query:
            return 200, xml("InitiateMultipartUploadResult" if r.key else "ListMultipartUploadsResult", UploadId=1)
        if r.method == "POST":
            self.objects[r.key] = b"".join(self.parts.pop(r.key).values())
            return 200, xml("CompleteMultipartUploadResult")
        if not r.key:
            return 200, self.listing(r.query)
        content = self.objects.get(r.key)
        if content is None:
            return 404, xml("Error", Code="NoSuchKey")
        bounds = [int(bound) for bound in re.findall(r"\d+", r.headers["range"] or "")]
        return (206, content[bounds[0]:bounds[1] + 1]) if bounds else (200, content)
