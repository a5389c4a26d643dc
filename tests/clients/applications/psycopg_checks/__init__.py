"""Our own checks of the server through psycopg 3.

A check is a generator that takes a Client and yields pairs of a label and what it has observed. No expected value
stands here: run.py runs the checks on PostgreSQL too, and requires the same observations.
"""
import hashlib

from . import sessions, statements, values
from .client import Client

SCHEMA = """
create extension hstore; create extension citext; create schema other;
create type mood as enum ('calm', 'müde', 'a,b', ' ');
create type other."Odd Name" as enum ('x');
create type pair as (label text, amount int8);
create type nest as (head pair, days daterange, moods mood[]);
create type nothing as ();
create type wordrange as range (subtype = text, collation = "C");
create type other.realrange as range (subtype = float8);
create domain positive as int check (value > 0);
create domain code as varchar(3) not null;
"""


def shorten(thing):
    text = ascii(thing)
    return text if len(text) < 700 else f"{text[:600]}... {hashlib.sha1(text.encode()).hexdigest()}"


def run():
    with Client.open() as c:
        c.execute(SCHEMA)
    for check in values.CHECKS + statements.CHECKS + sessions.CHECKS:
        with Client.open() as c:
            c.execute("drop table if exists item cascade; create table item (id int primary key, note varchar(20))")
            c.notices.clear()
            for label, observed in check(c):
                print(f"{check.__name__}: ok - {shorten(label)} gives {shorten(observed)}")
