-- A retailer's star schema, made by DuckDB. :n is the number of sales in stores. Values are functions of row numbers.
create macro pick(i, salt, n) as (hash(i, salt) % n::ubigint)::bigint;
create macro mostly(i, salt, x) as if(pick(i, salt, 25) = 0, null, x);
create macro item(i) as floor(pow(pick(i, 1, 1000000) * 1e-6, 1.5) * (:n // 160))::int;

insert into days select i, d, year(d), quarter(d), month(d), (year(d) - 2020) * 12 + month(d) - 1, i // 7, dayofweek(d)
  from (select i, date '2020-01-01' + i::int as d from range(7300) t(i));
insert into items select i, 'I' || lpad((i // 2)::text, 15, '0'), 'category ' || pick(i, 1, 10), 'class ' || pick(i, 1, 100),
  'brand ' || pick(i, 1, 700), pick(i, 2, 1000), 1 + pick(i, 3, 10000) * 0.01 from range(:n // 160) t(i);
insert into stores select i, 'store ' || i, 'S' || i % 5 from range(12) t(i);
insert into customers select i, 'customer ' || pick(i, 1, :n // 40), ['M', 'F'][1 + i % 2], ['M', 'S', 'D', 'W', 'U'][1 + pick(i, 2, 5)],
  ['Primary', 'Secondary', 'College', 'Degree', 'Unknown'][1 + pick(i, 3, 5)], 'city ' || pick(i, 4, 700), 'S' || pick(i, 4, 50)
  from range(:n // 30) t(i);
insert into store_sales select ticket, item(i), mostly(ticket, 2, pick(ticket, 3, 1825)), mostly(ticket, 4, pick(ticket, 5, :n // 30)),
  mostly(ticket, 6, pick(ticket, 7, 12)), mostly(i, 8, 1 + pick(i, 9, 100)), mostly(i, 10, 1 + pick(i, 11, 20000) * 0.01),
  pick(i, 12, 5000) * (i % 4 = 0)::int * 0.01, pick(i, 13, 60000) * 0.01 - 300
  from (select i, (i + pick(i // 40, 14, 9)) // 10 as ticket from range(:n) t(i));
insert into returns select ticket, item_id, sold_on + pick(rowid, 1, 90), customer_id, store_id, price * 2
  from store_sales where pick(rowid, 2, 10) = 0;
insert into web_sales select i // 8, item(-i), pick(i // 8, 2, 1825), pick(i // 8, 2, 1825) + pick(i, 3, 60),
  mostly(i // 8, 4, pick(i // 8, 15, :n // 30)), pick(i, 6, 5), 1 + pick(i, 7, 100), 1 + pick(i, 8, 30000) * 0.01,
  pick(i, 9, 9000) * 0.01, pick(i, 10, 4000) * 0.01, pick(i, 11, 80000) * 0.01 - 400 from range(:n // 2) t(i);
insert into inventory select 7 * w, 2 * i + w % 2, h, mostly(i * 5 + h, w, pick(i * 5 + h, w + 1000, 1000))
  from range(130) a(w), range(:n // 320) b(i), range(5) c(h) order by w, h, i;
