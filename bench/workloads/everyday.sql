-- Statements of the sort that ORMs, job queues and dashboards send, over everyday_schema.sql. Each has a line with its name, and behind a
-- colon the values of its parameters. The order of its rows is not compared, so a LIMIT has an ORDER BY that settles which rows it keeps.

-- ---- Django ----

-- get by key
select * from users where id = 421 limit 21;
-- get by folded email: 'user421@example.org'
select * from users where lower(email) = lower($1) limit 21;
-- startswith: 'name 123%'
select * from users where name::text like $1 order by id limit 20;
-- select_related, newest first
select o.*, u.* from orders o inner join users u on (o.user_id = u.id) order by o.id desc limit 25;
-- select_related over three tables
select c.*, p.title, u.name, pr.country from comments c inner join posts p on (c.post_id = p.id) inner join users u on (c.user_id = u.id)
left outer join profiles pr on (u.id = pr.user_id) order by c.id desc limit 25;
-- admin list with a tie-breaker
select o.*, u.email from orders o inner join users u on (o.user_id = u.id) order by o.created_at desc, o.id desc limit 100;
-- admin list, fifth page
select o.*, u.email from orders o inner join users u on (o.user_id = u.id) where o.status = 'shipped'
order by o.created_at desc, o.id desc limit 100 offset 400;
-- prefetch_related
select * from order_items where order_id in (11, 52, 93, 134, 175, 216, 257, 298, 339, 380, 421, 462, 503, 544, 585, 626);
-- prefetch through a link table
select pt.post_id, t.* from tags t inner join post_tags pt on (t.id = pt.tag_id) where pt.post_id in (3, 30, 300, 301, 302, 303, 304, 305);
-- exists()
select 1 as a from orders o inner join users u on (o.user_id = u.id) where u.active and o.status = 'shipped' limit 1;
-- annotate a count
select u.*, count(o.id) as n from users u left outer join orders o on (u.id = o.user_id) group by u.id order by u.id desc limit 20;
-- annotate two distinct counts
select p.*, count(distinct c.id), count(distinct pt.tag_id) from posts p left outer join comments c on (p.id = c.post_id)
left outer join post_tags pt on (p.id = pt.post_id) group by p.id order by p.id limit 20;
-- annotate, in the order of another column
select p.id, p.title, count(c.id) from posts p left outer join comments c on (p.id = c.post_id) group by p.id order by p.score desc, p.id limit 10;
-- annotate a subquery
select u.*, (select u0.total from orders u0 where u0.user_id = u.id order by u0.created_at desc, u0.id limit 1) as last_total
from users u order by u.id limit 20;
-- filter by Exists
select u.* from users u where exists (select 1 as a from orders u0 where u0.user_id = u.id and u0.total > 500 limit 1) order by u.id limit 20;
-- exclude over a relation
select p.* from posts p where not exists (select 1 as a from comments u1 where u1.post_id = p.id and u1.id % 2 = 0 limit 1) order by p.id limit 20;
-- distinct over a link table
select distinct p.* from posts p inner join post_tags pt on (p.id = pt.post_id) where pt.tag_id < 150 order by p.id desc limit 20;
-- Q or Q
select * from users where email = 'User77@example.org' or name = 'name 77' or id = 78;
-- in a queryset
select * from orders where user_id in (select u0.id from users u0 where u0.staff and u0.tenant_id = 1);
-- count of a paginator
select count(*) as __count from orders where tenant_id = 7 and status = 'open';
-- count of a sliced queryset
select count(*) from (select o.id from orders o inner join users u on (o.user_id = u.id) limit 1000) subquery;
-- aggregate Min and Max
select min(created_at), max(created_at) from orders;
-- boolean filter
select * from users where staff order by id;
-- isnull=False
select * from users where deleted_at is not null;
-- cursor pagination
select * from posts where published_at < '2024-03-01 UTC' order by published_at desc, id desc limit 21;

-- ---- Rails ----

-- find_each: 5000, 1000
select * from orders where id > $1 order by id asc limit $2;
-- first of an association: 421, 1
select * from orders where user_id = $1 order by id asc limit $2;
-- last in a tenant: 7, 1
select * from orders where tenant_id = $1 order by id desc limit $2;
-- page by parameters: 25, 50
select o.* from orders o inner join users u on u.id = o.user_id where u.deleted_at is null order by o.id desc limit $1 offset $2;
-- polymorphic association: 'Post', 421
select * from events where subject_type = $1 and subject_id = $2;
-- polymorphic preload
select * from events where subject_type in ('Post', 'Order') and subject_id in (1, 2, 3, 421, 422, 423);
-- polymorphic or
select * from events where (subject_type = 'Post' and subject_id in (5, 6, 7)) or (subject_type = 'User' and subject_id = 9);
-- has_many through: 421
select p.* from products p inner join order_items i on p.id = i.product_id inner join orders o on i.order_id = o.id where o.user_id = $1;
-- eager_load finds its page
select distinct p.score as alias_0, p.id from posts p left outer join comments c on c.post_id = p.id order by p.score desc, p.id limit 10;
-- where.missing
select u.* from users u left outer join profiles p on p.user_id = u.id where p.user_id is null order by u.id limit 20;
-- counts of some parents
select count(*) as count_all, post_id from comments where post_id in (1, 2, 3, 4, 5, 6, 7, 8, 9, 10) group by post_id;
-- uniqueness validation: 'User421@example.org', 7, 1
select 1 as one from users where email = $1 and id != $2 limit $3;
-- rare value by parameter: 'disputed'
select * from orders where status = $1;
-- recent rows by parameter: '2024-12-24 UTC'
select kind, count(*) from events where at >= $1 group by kind;
-- composite keys
select * from order_items where (order_id = 5 and line = 0) or (order_id = 500 and line = 1) or (order_id = 901 and line = 0);
-- update_all with a limit
update orders set coupon = 'LATE' where id in (select id from orders where status = 'open' order by created_at, id limit 10);
-- delete_all in batches
delete from events where id in (select id from events where at < '2024-02-01 UTC' order by at limit 100);
-- cache key of a collection: 421
select count(*) as size, max(created_at) as timestamp from orders where user_id = $1;

-- ---- Prisma, Sequelize, TypeORM ----

-- findMany in a list: 1, 20, 300, 4000, 0
select * from users where id in ($1, $2, $3, $4) offset $5;
-- cursor from a subquery: 3000, 20, 1
select * from orders where id >= (select id from orders where id = $1) order by id asc limit $2 offset $3;
-- cursor of two columns from subqueries: 1501
select * from posts where (published_at = (select published_at from posts where id = $1) and id <= (select id from posts where id = $1))
or published_at < (select published_at from posts where id = $1) order by published_at desc, id desc limit 20;
-- relation filter some
select * from users where (id) in (select t0.id from users t0 inner join orders j0 on j0.user_id = t0.id where j0.status = 'disputed' and t0.id is not null);
-- relation filter by a left join: 'User421@example.org'
select o.* from orders o left join users j1 on j1.id = o.user_id where j1.email = $1 and j1.id is not null;
-- relation count
select p.*, coalesce(a.n, 0) from posts p left join (select post_id, count(*) as n from comments where 1 = 1 group by post_id) a
on p.id = a.post_id where p.author_id = 42;
-- relation count of a page
select p.*, coalesce(a.n, 0) from posts p left join (select post_id, count(*) as n from comments group by post_id) a on p.id = a.post_id
order by p.id desc limit 20;
-- nested read by lateral
select u.id, o.data from users u left join lateral (select coalesce(json_agg(t.total order by t.id), '[]') as data
from (select id, total from orders where user_id = u.id order by id desc limit 3) t) o on true order by u.id limit 20;
-- count around an offset: 7, 0
select count(*) from (select id from users where tenant_id = $1 offset $2) sub;
-- compound keys in a list
select * from post_tags where (post_id, tag_id) in ((1, 1), (1, 8), (2, 15), (40, 247), (500, 3));
-- include with a limit
select p.*, c.id, c.body from (select * from posts order by score desc, id limit 10) p left outer join comments c on p.id = c.post_id;
-- distinct ids of a page
select distinct d.o_id as ids, d.o_created from (select o.id as o_id, o.created_at as o_created, i.line as i_line from orders o
left join order_items i on i.order_id = o.id) d order by d.o_created desc, o_id desc limit 20;
-- findAndCount with unused joins
select count(*) from orders o left join users u on u.id = o.user_id left join profiles p on p.user_id = u.id where o.status = 'open';
-- array of keys: '{1,20,300,4000}'
select * from orders where user_id = any ($1::bigint[]);
-- join with unnest
select p.* from unnest(array[7, 70, 700]) with ordinality k (id, n) join products p on p.id = k.id;
-- join with values
select i.* from order_items i join (values (5, 0), (500, 1), (901, 0)) v (o, l) on i.order_id = v.o and i.line = v.l;

-- ---- Hibernate, jOOQ, Entity Framework ----

-- optional filters: null, 'SAVE3'
select * from orders where ($1::bigint is null or user_id = $1) and ($2::text is null or coupon = $2);
-- optional filter by coalesce: 'SKU-100421'
select * from products where sku = coalesce($1, sku);
-- like with concatenation: 'SKU-10042'
select * from products where sku like ($1 || '%') escape '!';
-- seek by a row: '2024-06-01 UTC', 99999, 20
select * from posts where (published_at, id) < ($1, $2) order by published_at desc, id desc fetch first $3 rows only;
-- seek spelled out
select * from posts where score < 500 or (score = 500 and id > 700) order by score desc, id fetch first 20 rows only;
-- seek in a category
select * from products where category_id = 7 and (price, id) > (100, 0) order by price, id limit 10;
-- seek over a join
select p.*, u.name from posts p join users u on u.id = p.author_id where (p.published_at, p.id) > ('2024-06-01 UTC', 0)
order by p.published_at, p.id limit 20;
-- join fetch by key: 421
select * from orders o left join order_items i on o.id = i.order_id left join products p on p.id = i.product_id
left join categories c on c.id = p.category_id where o.id = $1;
-- nulls last
select * from orders where shipped_at is not null order by shipped_at desc nulls last limit 10;
-- one column of a view
select id, total from order_details where coupon = 'SAVE2';
-- page of a view
select * from order_details order by id desc limit 20;
-- grouped view by key: 421
select * from user_totals where user_id = $1;
-- grouped view joined
select u.name, t.* from users u join user_totals t on t.user_id = u.id where u.manager_id = 42;
-- first groups
select * from user_totals order by user_id limit 20;
-- union view, newest
select * from all_orders order by created_at desc, id limit 20;
-- union view joined
select o.* from users u join all_orders o on o.user_id = u.id where u.email = 'User421@example.org';
-- union view, extremes
select min(id), max(id), max(created_at) from all_orders;
-- subtree
with recursive team as (select id from users where id = 42 union all select u.id from users u join team t on u.manager_id = t.id)
select count(*) from team;

-- ---- job queues ----

-- take one job
select id from jobs where state = 'ready' and queue = 'mail' order by priority desc, run_at limit 1 for update skip locked;
-- take one job by parameters: 'ready', 'mail'
select id from jobs where state = $1 and queue = $2 order by priority desc, run_at limit 1 for update skip locked;
-- claim a batch
with next as (select id from jobs where state = 'ready' and run_at <= '2025-01-01 UTC' order by run_at, id limit 10 for update skip locked)
update jobs j set state = 'running', locked_at = '2025-01-01 UTC' from next where j.id = next.id returning j.id;
-- claim by a subquery
update jobs set state = 'running' where id = (select id from jobs where state = 'ready' order by run_at limit 1 for update skip locked) returning id;
-- several states
select id from jobs where state in ('ready', 'running') and run_at < '2024-12-02 UTC';
-- rescue stuck jobs
update jobs set state = 'ready', locked_at = null where locked_at < '2024-12-03 UTC';
-- purge by ctid
delete from jobs where ctid in (select ctid from jobs where state = 'done' limit 100);
-- oldest of each state
select s, (select min(run_at) from jobs where state = s) from unnest(array['ready', 'running', 'done']) s;
-- depth of the queues
select queue, count(*) from jobs where state = 'ready' group by queue;

-- ---- feeds and dashboards ----

-- conversation
select * from messages where (sender_id = 21 and recipient_id = 42) or (sender_id = 42 and recipient_id = 21) order by sent_at desc limit 50;
-- inbox and outbox: 42
select * from messages where sender_id = $1 or recipient_id = $1 order by sent_at desc limit 20;
-- messages of a team
select m.id from users u join messages m on m.sender_id = u.id or m.recipient_id = u.id where u.manager_id = 42;
-- feed of two kinds
select 'order' as kind, id, created_at as at from orders union all select 'event', id, at from events order by at desc, id limit 20;
-- latest event of some users
select distinct on (user_id) * from events where user_id in (1, 2, 3, 421) order by user_id, at desc;
-- latest event, first users
select distinct on (user_id) * from events order by user_id, at desc limit 20;
-- cheapest three in each category
select c.name, p.* from categories c cross join lateral (select sku, price from products where category_id = c.id order by price, id limit 3) p
where c.parent_id = 7;
-- top comments by a window
select * from (select c.*, row_number() over (partition by post_id order by created_at desc) as n from comments c where post_id between 10 and 30) s
where n <= 2;
-- orders by day
select date_trunc('day', created_at), count(*), sum(total) from orders where created_at >= '2024-12-01 UTC' and created_at < '2024-12-08 UTC' group by 1;
-- days without gaps
select d, count(e.id) from generate_series(timestamptz '2024-12-01 UTC', '2024-12-07 UTC', '1 day') d
left join events e on e.at >= d and e.at < d + interval '1 day' group by d;
-- last hour of the log
select kind, count(*) from events where at > (select max(at) - interval '1 hour' from events) group by kind;
-- newest errors
select e.*, u.email from events e join users u on u.id = e.user_id where e.kind = 'error' order by e.at desc limit 10;
-- tiles
select (select count(*) from orders where status = 'open'), (select max(id) from users), exists (select from events where kind = 'error');
-- funnel of a week
select count(*) filter (where kind = 'view'), count(*) filter (where kind = 'click'), count(distinct user_id) from events
where at between '2024-06-01 UTC' and '2024-06-08 UTC';
-- best sellers of a week
select p.name, sum(i.quantity) as sold from orders o join order_items i on i.order_id = o.id join products p on p.id = i.product_id
where o.created_at >= '2024-12-20 UTC' group by p.id order by sold desc, p.id limit 10;
-- two windows of time
select count(*) from events where at between '2024-03-01 UTC' and '2024-03-02 UTC' or at between '2024-09-01 UTC' and '2024-09-02 UTC';
-- distinct values
select distinct status from orders order by status limit 2;
-- revenue by plan
select t.plan, sum(o.total) from orders o join tenants t on t.id = o.tenant_id group by t.plan;
