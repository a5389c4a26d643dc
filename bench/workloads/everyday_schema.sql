-- A shop with a blog, an event log and a job queue. :n is the number of users; all other sizes follow from it.
-- Values are computed from row numbers, so that every server has the same ones.
create table tenants (id int primary key, name text not null, plan text not null);
create table users (
  id bigint primary key, tenant_id int not null, email varchar(254) not null, name varchar(100) not null,
  active bool not null, staff bool not null, manager_id bigint, created_at timestamptz not null, deleted_at timestamptz);
create table profiles (user_id bigint primary key, bio text, country char(2) not null);
create table categories (id int primary key, parent_id int, name text not null, path text not null);
create table products (
  id bigint primary key, category_id int not null, sku text not null, name text not null, price numeric(10, 2) not null,
  stock int not null);
create table orders (
  id bigint primary key, tenant_id int not null, user_id bigint not null, status text not null, total numeric(12, 2) not null,
  coupon text, created_at timestamptz not null, shipped_at timestamptz);
create table order_items (order_id bigint, line int, product_id bigint not null, quantity int not null, primary key (order_id, line));
create table old_orders (like orders);
create table posts (id bigint primary key, author_id bigint not null, title text not null, score int not null, published_at timestamptz);
create table comments (id bigint primary key, post_id bigint not null, user_id bigint not null, body text not null, created_at timestamptz not null);
create table tags (id int primary key, name text not null);
create table post_tags (post_id bigint, tag_id int, primary key (post_id, tag_id));
create table messages (id bigint primary key, sender_id bigint not null, recipient_id bigint not null, seen bool not null, sent_at timestamptz not null);
create table events (id bigint primary key, user_id bigint not null, kind text not null, subject_type text not null, subject_id bigint not null, at timestamptz not null);
create table jobs (id bigint primary key, queue text not null, state text not null, priority int not null, run_at timestamptz not null, locked_at timestamptz);
create view all_orders as select * from orders union all select * from old_orders;
create view order_details as
  select o.*, u.email, p.country, t.name as tenant from orders o
  left join users u on u.id = o.user_id left join profiles p on p.user_id = o.user_id left join tenants t on t.id = o.tenant_id;
create view user_totals as select user_id, count(*) as orders, sum(total) as spent from orders group by user_id;

insert into tenants select i, 'tenant ' || i, (array['free', 'team', 'business'])[1 + i % 3] from generate_series(1, 50) i;
insert into users
  select i, 1 + i % 50, 'User' || i || '@example.org', 'name ' || i * 7919 % :n, i % 10 <> 0, i % 500 = 0, nullif(i / 10, 0),
         timestamptz '2024-01-01 UTC' + i * (interval '360 days' / :n), case when i % 200 = 0 then timestamptz '2024-12-01 UTC' end
  from generate_series(1::bigint, :n) i;
insert into profiles select i, 'about ' || i, (array['DE', 'US', 'FR', 'JP', 'BR'])[1 + i % 5] from generate_series(1, :n) i where i % 4 <> 0;
insert into categories select i, nullif(i / 5, 0), 'category ' || i, '/' || i / 25 || '/' || i / 5 || '/' || i from generate_series(1, 200) i;
insert into products select i, 1 + i * 31 % 200, 'SKU-' || 100000 + i, 'product ' || i, 1 + i * 7919 % 50000 / 100.0, i * 13 % 300
  from generate_series(1::bigint, :n / 2) i;
insert into orders
  select i, 1 + (1 + i * 7919 % :n) % 50, 1 + i * 7919 % :n,
         case when i % 997 = 0 then 'disputed' when i > :n * 4.9 then 'open' when i % 20 = 0 then 'cancelled' else 'shipped' end,
         i * 104729 % 100000 / 100.0, case when i % 300 = 0 then 'SAVE' || i % 7 end,
         timestamptz '2024-01-01 UTC' + i / 2 * (interval '144 days' / :n),
         case when i <= :n * 4.9 then timestamptz '2024-01-03 UTC' + i * (interval '72 days' / :n) end
  from generate_series(1::bigint, :n * 5) i;
insert into order_items select i / 2 + 1, i % 2, 1 + i * 104729 % (:n / 2), 1 + i % 4 from generate_series(0::bigint, :n * 10 - 1) i;
insert into old_orders select -id, tenant_id, user_id, 'shipped', total, null, created_at - interval '366 days', null from orders where id <= :n * 2;
insert into posts
  select i, 1 + i * 104729 % (:n / 5), 'post ' || i, i * 7919 % 1000,
         case when i % 10 <> 0 then timestamptz '2024-01-01 UTC' + i / 3 * (interval '1080 days' / :n) end
  from generate_series(1::bigint, :n) i;
insert into comments
  select i, 1 + i * 7919 % (:n * 9 / 10), 1 + i * 104729 % :n, 'comment ' || i, timestamptz '2024-01-01 UTC' + i * (interval '90 days' / :n)
  from generate_series(1::bigint, :n * 4) i;
insert into tags select i, 'tag' || i from generate_series(1, 300) i;
insert into post_tags select i / 2 + 1, 1 + i * 7 % 300 from generate_series(0, :n * 2 - 1) i;
insert into messages
  select i, 1 + i * 7919 % (:n / 2), 1 + i / 3 * 104729 % (:n / 2), i % 30 <> 0, timestamptz '2024-01-01 UTC' + i * (interval '120 days' / :n)
  from generate_series(1::bigint, :n * 3) i;
insert into events
  select i, 1 + i * 7919 % :n, case when i % 1000 = 0 then 'error' else (array['view', 'view', 'click', 'login'])[1 + i % 4] end,
         (array['Post', 'Order', 'User'])[1 + i % 3], 1 + i * 104729 % :n, timestamptz '2024-01-01 UTC' + i * (interval '60 days' / :n)
  from generate_series(1::bigint, :n * 6) i;
insert into jobs
  select i, (array['default', 'mail', 'reports'])[1 + i % 3], case when i > :n * 1.8 then 'ready' when i % 400 = 0 then 'running' else 'done' end,
         i % 5, timestamptz '2024-12-01 UTC' + i * (interval '10 days' / :n), case when i % 400 = 0 then timestamptz '2024-12-02 UTC' end
  from generate_series(1::bigint, :n * 2) i;

create unique index on users (email);
create index on users (lower(email));
create index on users (name varchar_pattern_ops);
create index on users (tenant_id, created_at);
create index on users (manager_id);
create index on users (deleted_at);
create index on users (staff);
create index on categories (parent_id);
create unique index on products (sku);
create index on products (category_id, price);
create index on products (price);
create index on orders (user_id);
create index on orders (created_at);
create index on orders (status, created_at);
create index on orders (tenant_id, id);
create index on orders (coupon);
create index on orders (shipped_at);
create index on order_items (product_id);
create unique index on old_orders (id);
create index on old_orders (user_id);
create index on old_orders (created_at);
create index on posts (author_id);
create index on posts (published_at, id);
create index on posts (score desc, id);
create index on comments (post_id, created_at);
create index on comments (user_id);
create unique index on tags (name);
create index on post_tags (tag_id);
create index on messages (sender_id);
create index on messages (recipient_id, sent_at);
create index on events (at);
create index on events (user_id, at);
create index on events (subject_type, subject_id);
create index on events (kind);
create index on jobs (queue, priority desc, run_at) where state = 'ready';
create index on jobs (state, run_at);
create index on jobs (locked_at) where locked_at is not null;
