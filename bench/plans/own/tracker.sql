-- An issue tracker with many tenants: permissions through teams, labels, documents and a log in hash partitions.
create table account (
    id bigint primary key, name text not null, kind text not null, country text, settings jsonb not null,
    created_at timestamptz not null);

create table person (
    id bigint primary key, account_id bigint not null references account, email text not null, name varchar(80) not null,
    role text not null, is_active boolean not null, locked_at timestamptz, created_at timestamptz not null);
create unique index on person (lower(email));
create index on person (name varchar_pattern_ops);
create index on person (account_id);

create table team (
    id bigint primary key, account_id bigint not null references account, name text not null, is_public boolean not null);
create index on team (account_id);

create table membership (
    team_id bigint references team, person_id bigint references person, role text not null,
    primary key (team_id, person_id));
create index on membership (person_id);

create table project (
    id bigint primary key, team_id bigint not null references team, account_id bigint not null references account,
    name text not null, state text not null, is_public boolean not null, budget numeric(12, 2), topics text[] not null,
    created_at timestamptz not null);
create index on project (team_id);
create index on project (account_id, created_at);

create table task (
    id bigint primary key, project_id bigint not null references project, account_id bigint not null references account,
    assignee_id bigint references person, title text not null, status text not null, priority int not null,
    minutes int not null, tags text[] not null, fields jsonb not null, due_on date, closed_at timestamptz,
    created_at timestamptz not null, updated_at timestamptz not null);
create index on task (project_id, status);
create index on task (assignee_id);
create index on task (account_id, updated_at);
create index on task (created_at);
create index on task (priority, id) where closed_at is null;
create index on task using gin (tags);
create index on task using gin (fields jsonb_path_ops);

create table label (id int primary key, name text not null unique, kind text not null);

create table task_label (label_id int references label, task_id bigint references task, primary key (label_id, task_id));
create index on task_label (task_id);

create table remark (
    id bigint primary key, task_id bigint not null references task, author_id bigint not null references person,
    body text not null, words tsvector not null, is_hidden boolean not null, created_at timestamptz not null);
create index on remark (task_id, created_at);
create index on remark (author_id);
create index on remark using gin (words);

create table hook (
    id bigint primary key, project_id bigint not null references project, status int not null, long_payload jsonb not null,
    created_at timestamptz not null);
create index on hook (project_id);
create index on hook ((long_payload ->> 'ref'));

create table activity (
    id bigint, account_id bigint references account, task_id bigint not null references task, kind text not null,
    details jsonb, created_at timestamptz not null, primary key (account_id, id)) partition by hash (account_id);
create index on activity (task_id);
create index on activity (created_at);
select format('create table activity_%s partition of activity for values with (modulus 8, remainder %1$s)', n)
from generate_series(0, 7) n \gexec
