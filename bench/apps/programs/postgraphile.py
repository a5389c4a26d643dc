"""PostGraphile on the forum of postgraphile.sql: nested pages, counts, a search and mutations, with a team's token."""
import base64
import hmac
import json
import pathlib
from typing import Any

from clients.installs import node_modules

from apps.program import Command, Program
from apps.user import HOST, PASSWORD, User

TEAMS, TOPICS = 50, 20_000
PAGE = """query($after: Cursor) { allTopics(first: 20, after: $after, orderBy: CREATED_AT_DESC) {
    pageInfo { endCursor hasNextPage }
    nodes { id title summary tags personByAuthorId { name } repliesByTopicId { totalCount } } } }"""
COUNT = "{ allTopics(condition: {closed: false}) { totalCount } }"
TOPIC = """query($id: Int!) { topicById(id: $id) { title body personByAuthorId { name profile }
    repliesByTopicId(first: 20) { nodes { body createdAt personByAuthorId { name } } } } }"""
PERSON = """query($id: Int!) { personById(id: $id) { name
    topicsByAuthorId(first: 10, orderBy: ID_DESC) { totalCount nodes { title } }
    repliesByAuthorId(first: 10, orderBy: ID_DESC) { nodes { body topicByTopicId { title } } } } }"""
SEARCH = "query($word: String) { searchTopics(word: $word, first: 10) { nodes { id title } } }"
REPLY = "mutation($reply: ReplyInput!) { createReply(input: {reply: $reply}) { reply { id body } } }"
CLOSE = "mutation($id: Int!) { updateTopicById(input: {id: $id, topicPatch: {closed: true}}) { topic { closed } } }"


def signed(**claims: object) -> str:
    def encoded(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")
    text = b".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "HS256"}, claims))
    return (text + b"." + encoded(hmac.digest(PASSWORD.encode(), text, "sha256"))).decode()


def ask(user: User, query: str, **variables: object) -> Any:
    answer = json.loads(user.request("POST", "/graphql", json.dumps({"query": query, "variables": variables})))
    user.connection.close()  # Node would close it while the user waits for a turn.
    if "errors" in answer:
        raise RuntimeError(answer["errors"])
    return answer["data"]


class PostGraphile(Program):
    name, version, client = "PostGraphile", "4.14.1", "Node, node-postgres"
    data = f"{TOPICS:,} topics of {TEAMS} teams, with replies, under row-level security"
    visits = 10
    visit_counter = "select count(*) from replies"
    roles = ("team_member",)

    def prepare(self) -> Command:
        self.db.query(pathlib.Path(__file__).with_suffix(".sql").read_text(encoding="utf-8"))
        return ["node", node_modules(self.installs / "node") / "postgraphile/cli.js", "--connection", self.db_url,
                "--host", HOST, "--port", str(self.port), "--jwt-secret", PASSWORD, "--default-role", *self.roles,
                "--disable-graphiql", "--disable-query-log"]

    def fill(self, admin: User) -> None:
        author = f"team + {TEAMS} * (skew.skewed(40) - 1)"
        self.db.query(f"""
            insert into people (team, name, profile)
            select n % {TEAMS} + 1, skew.words(2), jsonb_build_object('about', skew.words(10))
            from generate_series(0, {40 * TEAMS - 1}) n;
            insert into topics (team, author_id, title, body, tags, closed, created_at)
            select team, {author}, skew.words(6), skew.words(40), string_to_array(skew.words(2), ' '),
                   random() < 0.7, skew.moment(n, {TOPICS})
            from (select n, skew.skewed({TEAMS}) team from generate_series(1, {TOPICS}) n) t;
            insert into replies (team, topic_id, author_id, body, created_at)
            select team, id, {author}, skew.words(15), created_at from topics, generate_series(1, id % 7)""")

    def visit(self, user: User) -> None:
        team = user.skewed(TEAMS)
        person = team + TEAMS * (user.skewed(40) - 1)
        user.headers["Authorization"] = "Bearer " + signed(aud="postgraphile", team=team)
        page = ask(user, PAGE)["allTopics"]
        ask(user, PAGE, after=page["pageInfo"]["endCursor"])
        ask(user, COUNT)
        for topic in user.random.sample(page["nodes"], 4):
            ask(user, TOPIC, id=topic["id"])
        ask(user, PERSON, id=person)
        ask(user, SEARCH, word=user.words(1))
        with user.changing:
            ask(user, REPLY, reply={"team": team, "topicId": topic["id"], "authorId": person, "body": user.words(15)})
            ask(user, CLOSE, id=topic["id"])
