-- A forum for many teams, which row-level security keeps apart.
create table people (id serial primary key, team int not null, name text not null, profile jsonb);
create table topics (
    id serial primary key, team int not null, author_id int not null references people, title text not null,
    body text, tags text[], closed boolean not null default false, created_at timestamptz not null default now());
create table replies (
    id serial primary key, team int not null, topic_id int not null references topics,
    author_id int not null references people, body text not null, created_at timestamptz not null default now());
create index on people (team);
create index on topics (team, created_at);
create index on topics (author_id);
create index on replies (topic_id);
create index on replies (author_id);

create function current_team() returns int language sql stable as $$ select current_setting('jwt.claims.team')::int $$;
create function topics_summary(t topics) returns text language sql stable as $$ select left(t.body, 60) $$;
create function search_topics(word text) returns setof topics language sql stable as $$
    select * from topics where title ilike '%' || word || '%' order by created_at desc
$$;

alter table people enable row level security;
alter table topics enable row level security;
alter table replies enable row level security;
create policy own_team on people using (team = current_team());
create policy own_team on topics using (team = current_team());
create policy own_team on replies using (team = current_team());
grant select, insert, update on people, topics, replies to team_member;
grant usage on all sequences in schema public to team_member;
