-- A service with many tenants: random keys, and documents beside an indexed state.
create table job (
    id uuid primary key, tenant_id uuid not null, kind text not null, state text not null, attempts smallint not null,
    payload jsonb not null, output jsonb, error text, worker_id uuid, started_at timestamptz, finished_at timestamptz,
    created_at timestamptz not null);
create index on job (state, created_at);
create index on job (tenant_id);

create table article (
    id uuid primary key, tenant_id uuid not null, path text not null, title text not null, status text not null,
    body text not null, draft_body text, metadata jsonb, published_at timestamptz, created_at timestamptz not null,
    unique (tenant_id, path));
create index on article (status);
create index on article (lower(title));
create index on article using gin (metadata);

create table attachment (
    id uuid primary key, article_id uuid not null references article, name text not null, is_scanned boolean not null,
    data bytea not null, extracted_text text, created_at timestamptz not null);
create index on attachment (article_id);

create table delivery (
    id bigint generated always as identity, tenant_id uuid not null, url text not null, status int, address inet,
    request jsonb not null, response jsonb, created_at timestamptz, primary key (id, created_at))
    partition by range (created_at);
create index on delivery (tenant_id, created_at);
