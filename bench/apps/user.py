"""A user of a program: an HTTP connection, cookies, and seeded choices."""
import base64
import http.client
import json
import random
import re
import threading
import urllib.parse
from typing import Any

HOST = "127.0.0.1"
USERS = 8
PASSWORD = "a-long-password-4711"
# The changes at each port take turns, so that a replay in the recorded order generates the same keys.
CHANGING: dict[int, threading.Lock] = {}


class User:
    def __init__(self, port: int, number: int) -> None:
        self.number, self.name = number, f"user{number}"
        self.random = random.Random(number)
        self.connection = http.client.HTTPConnection(HOST, port, timeout=600)
        self.headers: dict[str, str] = {}
        self.cookies: dict[str, str] = {}
        self.token = ""  # against cross-site requests
        self.requests = 0
        self.changing = CHANGING.setdefault(port, threading.Lock())

    def skewed(self, count: int) -> int:
        """As the function of skew.sql."""
        return 1 if self.random.random() < 0.5 else int((count + 1) ** self.random.random())

    def words(self, count: int) -> str:
        return " ".join(f"word{int(5000 ** self.random.random())}" for _ in range(count))

    def authorize(self, name: str, password: str) -> None:
        self.headers["Authorization"] = "Basic " + base64.b64encode(f"{name}:{password}".encode()).decode()

    def request(self, method: str, path: str, body: str | None = None, kind: str = "application/json",
                status: int | None = None) -> str:
        """Fails unless the status is the given one, or else 2xx. It follows no redirect."""
        headers = {**self.headers, "Cookie": "; ".join(map("=".join, self.cookies.items()))}
        self.connection.request(method, path, body, headers if body is None else {**headers, "Content-Type": kind})
        response = self.connection.getresponse()
        text = response.read().decode(errors="replace")
        for cookie in response.headers.get_all("Set-Cookie", []):
            name, _, value = cookie.partition(";")[0].partition("=")
            self.cookies[name] = value
        self.requests += 1
        if response.status not in (range(200, 300) if status is None else [status]):
            raise RuntimeError(f"{method} {path}: {response.status} {text[:300]}")
        return text

    def get(self, *paths: str) -> None:
        for path in paths:
            self.request("GET", path)

    def find(self, path: str, pattern: str) -> str:
        """The pattern's first group in that page."""
        match = re.search(pattern, self.request("GET", path))
        if match is None:
            raise RuntimeError(f"{path} does not match {pattern}")
        return match[1]

    def call(self, method: str, path: str, /, **fields: object) -> Any:
        """Makes a change through a JSON API."""
        with self.changing:
            return json.loads(self.request(method, path, json.dumps(fields)) or "null")

    def submit(self, path: str, status: int, /, **fields: object) -> str:
        """Posts a form."""
        with self.changing:
            body = urllib.parse.urlencode(fields)
            return self.request("POST", path, body, "application/x-www-form-urlencoded", status)
