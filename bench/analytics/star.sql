-- Reports on a retailer's star schema, in the shapes that TPC-DS has. Each order is total.
-- Q1
select year, brand, sum(price) from store_sales join days on day_id = sold_on join items using (item_id) where maker = 28 and
  month = 11 group by 1, 2 order by 1, 3 desc, 2 limit 100;
-- Q2
select code, avg(quantity), avg(price), avg(discount) from store_sales join days on day_id = sold_on join items using (item_id)
  join customers using (customer_id) where gender = 'M' and marital = 'S' and education = 'College' and year = 2021 group by 1
  order by 1 limit 100;
-- Q3
select s.name, sum(price) filter (where weekday = 0), sum(case when weekday = 1 then price end), sum(case when weekday = 6 then
  price end) from store_sales join days on day_id = sold_on join stores s using (store_id) where year = 2022 group by 1 order by 1;
-- Q4
with totals as (select customer_id, store_id, sum(amount) as total from returns join days on day_id = returned_on where year =
  2021 group by 1, 2) select t.customer_id, t.store_id from totals t where total > (select 1.2 * avg(total) from totals o where
  o.store_id = t.store_id) order by 1, 2 limit 100;
-- Q5
select state, count(*) from store_sales join days on day_id = sold_on join customers using (customer_id) join items i using
  (item_id) where month_number = (select min(month_number) from days where year = 2022) and list_price > 1.2 * (select
  avg(list_price) from items j where j.category = i.category) group by 1 order by 2, 1;
-- Q6
select sum(discount) from web_sales w join items using (item_id) join days on day_id = sold_on where maker < 20 and date between
  '2021-01-27' and '2021-04-27' and discount > (select 1.3 * avg(discount) from web_sales v join days on day_id = v.sold_on where
  v.item_id = w.item_id and date between '2021-01-27' and '2021-04-27');
-- Q7
select gender, marital, education, count(*) from customers c where state in ('S1', 'S2', 'S3') and exists (select 1 from
  store_sales s join days on day_id = sold_on where s.customer_id = c.customer_id and year = 2022 and month <= 4) and (exists
  (select 1 from web_sales w join days on day_id = sold_on where w.customer_id = c.customer_id and year = 2022) or exists (select
  1 from returns r where r.customer_id = c.customer_id and amount > 200)) group by 1, 2, 3 order by 1, 2, 3;
-- Q8
select city, sum(price) from web_sales w join customers using (customer_id) join days on day_id = sold_on where quarter = 2 and
  year = 2021 and (city in ('city 7', 'city 19') or item_id in (select item_id from items where maker in (2, 3, 5))) group by 1
  order by 1 limit 100;
-- Q9
select education, count(*) from customers c where exists (select 1 from store_sales s join days on day_id = sold_on where
  s.customer_id = c.customer_id and year = 2021 and month between 4 and 6) and not exists (select 1 from web_sales w join days on
  day_id = sold_on where w.customer_id = c.customer_id and year = 2021) group by 1 order by 1;
-- Q10
select year, s.item_id, sum(s.quantity) from store_sales s left join returns r on r.ticket = s.ticket and r.item_id = s.item_id
  join days on day_id = sold_on where r.ticket is null group by 1, 2 order by 3 desc, 1, 2 limit 100;
-- Q11
select count(distinct order_id), sum(shipping), sum(profit) from web_sales w join days on day_id = shipped_on where date between
  '2021-02-01' and '2021-04-01' and exists (select 1 from web_sales v where v.order_id = w.order_id and v.warehouse <>
  w.warehouse) and not exists (select 1 from returns r where r.ticket = w.order_id);
-- Q12
select count(*) from customers where customer_id not in (select customer_id from web_sales where sold_on > 900 and customer_id is
  not null);
-- Q13
select category, class, brand, avg(on_hand) from inventory join days on day_id = counted_on join items using (item_id) where year
  = 2021 group by rollup (category, class, brand) order by 4, 1, 2, 3 limit 100;
-- Q14
select code, state, grouping(state), avg(quantity), avg(price) from store_sales join days on day_id = sold_on join stores using
  (store_id) join items using (item_id) where year = 2022 and state in ('S1', 'S2') group by rollup (code, state) order by 1, 2
  limit 100;
-- Q15
select category, class, sum(profit), rank() over (partition by grouping(category) + grouping(class), case when grouping(class) = 0
  then category end order by sum(profit)) from store_sales join days on day_id = sold_on join items using (item_id) where year =
  2021 group by rollup (category, class) order by 1, 2;
-- Q16
select * from (select category, class, brand, year, quarter, store_id, total, rank() over (partition by category order by total
  desc) as place from (select category, class, brand, year, quarter, store_id, sum(price * quantity) as total from store_sales
  join days on day_id = sold_on join items using (item_id) where year = 2022 group by rollup (category, class, brand, year,
  quarter, store_id)) sums) ranked where place <= 10 order by 1, 8, 2, 3, 4, 5, 6;
-- Q17
select code, class, sum(price), sum(price) * 100 / sum(sum(price)) over (partition by class) from web_sales join items using
  (item_id) join days on day_id = sold_on where category in ('category 1', 'category 4') and date between '2020-02-22' and
  '2020-03-22' group by 1, 2 order by 2, 1 limit 100;
-- Q18
with monthly as (select brand, store_id, year, month, sum(price) as total, avg(sum(price)) over (partition by brand, store_id,
  year) as usual, rank() over (partition by brand, store_id order by year, month) as n from store_sales join days on day_id =
  sold_on join items using (item_id) where month_number between 11 and 24 group by 1, 2, 3, 4) select m.brand, m.store_id,
  m.month, m.total, b.total, a.total from monthly m, monthly b, monthly a where m.brand = b.brand and m.store_id = b.store_id and
  m.n = b.n + 1 and m.brand = a.brand and m.store_id = a.store_id and m.n = a.n - 1 and m.year = 2021 and m.total > 1.1 * m.usual
  order by m.total desc, 1, 2, 3 limit 100;
-- Q19
with web as (select item_id, sold_on, sum(sum(price)) over (partition by item_id order by sold_on) as so_far from web_sales where
  sold_on between 365 and 729 group by 1, 2), shop as (select item_id, sold_on, sum(sum(price)) over (partition by item_id order
  by sold_on) as so_far from store_sales where sold_on between 365 and 729 group by 1, 2) select count(*) from (select
  max(web.so_far) over w as a, max(shop.so_far) over w as b from web full join shop using (item_id, sold_on) window w as
  (partition by item_id order by sold_on)) both_channels where a > b;
-- Q20
with yearly as (select customer_id, year, 's' as channel, sum(price - discount) as total from store_sales join days on day_id =
  sold_on group by 1, 2 union all select customer_id, year, 'w', sum(price - discount) from web_sales join days on day_id =
  sold_on group by 1, 2) select s1.customer_id from yearly s1, yearly s2, yearly w1, yearly w2 where s2.customer_id =
  s1.customer_id and w1.customer_id = s1.customer_id and w2.customer_id = s1.customer_id and s1.channel = 's' and s2.channel = 's'
  and w1.channel = 'w' and w2.channel = 'w' and s1.year = 2021 and s2.year = 2022 and w1.year = 2021 and w2.year = 2022 and
  s1.total > 0 and w1.total > 0 and w2.total * s1.total > s2.total * w1.total order by 1 limit 100;
-- Q21
with weekly as (select week, store_id, sum(price) as total from store_sales join days on day_id = sold_on group by 1, 2) select
  a.store_id, a.week, a.total / b.total from weekly a join weekly b on b.store_id = a.store_id and b.week = a.week + 52 where
  a.week between 10 and 60 order by 1, 2 limit 100;
-- Q22
with frequent as (select item_id from store_sales group by item_id, sold_on having count(*) > 4), spent as (select customer_id,
  sum(quantity * price) as total from store_sales group by 1) select sum(quantity * price) from web_sales join days on day_id =
  sold_on where year = 2021 and month = 2 and item_id in (select item_id from frequent) and customer_id in (select customer_id
  from spent where total > 0.4 * (select max(total) from spent where customer_id is not null));
-- Q23
with spread as (select warehouse, item_id, month, stddev_samp(on_hand) as deviation, avg(on_hand) as mean from inventory join days
  on day_id = counted_on where year = 2021 group by 1, 2, 3) select a.warehouse, a.item_id, a.mean, b.mean from spread a join
  spread b using (warehouse, item_id) where a.month = 1 and b.month = 2 and a.deviation > 0.8001 * a.mean and b.deviation > 0.8001
  * b.mean order by 1, 2 limit 100;
-- Q24
select count(*) from (select name, date from store_sales join days on day_id = sold_on join customers using (customer_id) where
  year = 2021 intersect select name, date from web_sales join days on day_id = sold_on join customers using (customer_id) where
  year = 2021) both_channels;
-- Q25
select count(*) from (select customer_id, item_id from store_sales where sold_on between 365 and 729 except select customer_id,
  item_id from web_sales) only_in_stores;
-- Q26
select (select avg(discount) from store_sales where quantity between 1 and 20), (select avg(profit) from store_sales where
  quantity between 21 and 40), (select count(*) from store_sales where quantity between 41 and 60), (select count(distinct price)
  from store_sales where quantity between 61 and 65 and (price between 10 and 20 or discount > 30));
-- Q27
select avg(quantity), sum(profit) from store_sales join customers using (customer_id) join days on day_id = sold_on where year =
  2021 and ((marital = 'M' and education = 'Primary' and price between 100 and 150) or (marital = 'S' and education = 'College'
  and price between 50 and 100)) and ((state in ('S1', 'S5') and profit between 0 and 200) or (state in ('S7', 'S9') and profit
  between 50 and 250));
-- Q28
select code, st.name, sum(s.profit), sum(amount), sum(w.profit) from store_sales s join returns r on (r.ticket, r.item_id) =
  (s.ticket, s.item_id) join web_sales w on w.customer_id = r.customer_id join days d1 on d1.day_id = s.sold_on join days d2 on
  d2.day_id = returned_on join days d3 on d3.day_id = w.sold_on join items i on i.item_id = s.item_id join stores st on
  st.store_id = s.store_id where d1.year = 2021 and d1.month = 4 and d2.year = 2021 and d3.year = 2021 and d3.month between 4 and
  10 group by 1, 2 order by 1, 2 limit 100;
-- Q29
select name, ticket, lines from (select ticket, customer_id, count(*) as lines from store_sales join days on day_id = sold_on
  where weekday in (0, 6) group by 1, 2) tickets join customers using (customer_id) where lines between 9 and 12 order by 1, 2
  limit 100;
-- Q30
select code, w.warehouse, count(*) from web_sales w join inventory v on v.item_id = w.item_id and v.warehouse = w.warehouse join
  days d1 on d1.day_id = sold_on join days d2 on d2.day_id = counted_on and d2.week = d1.week join items i on i.item_id =
  w.item_id where on_hand < quantity and shipped_on > sold_on + 5 and d1.year = 2021 group by 1, 2 order by 3 desc, 1, 2 limit 100;
