-- Queries of monitoring: buckets of time, percentiles and windows.
-- Q1
select date_trunc('hour', taken), count(*), avg(level), max(load) from readings group by 1 order by 1;
-- Q2
select count(*), max(n), sum(total) from (select count(*) as n, sum(load) as total from readings group by floor(extract(epoch from taken) / 300)) buckets;
-- Q3
select count(*), max(high - low) from (select min(price) as low, max(price) as high from readings group by sensor, date_trunc('day', taken)) days;
-- Q4
select extract(dow from taken), extract(hour from taken), avg(load) from readings group by 1, 2 order by 1, 2;
-- Q5
select sensor, percentile_cont(0.5) within group (order by level), percentile_cont(0.99) within group (order by level) from readings group by 1 order by 1;
-- Q6
select distinct on (sensor) sensor, load from readings order by sensor, taken desc;
-- Q7
select max(share) from (select load::float8 / sum(load) over () as share from readings) shares;
-- Q8
select count(*) from (select load, avg(load) over (partition by sensor) as usual from readings) r where load > 1.9 * usual;
-- Q9
select max(mean), max(spread) from (select avg(level) over w as mean, stddev(level) over w as spread from readings
  window w as (partition by sensor order by taken rows 19 preceding)) moving;
-- Q10
select max(step), min(step) from (select load - lag(load) over (partition by sensor order by taken) as step from readings) steps;
-- Q11
select max(total) from (select sum(price) over (partition by sensor order by taken) as total from readings) running;
-- Q12
select max(n) from (select sum(load) over (partition by sensor order by taken range interval '1 hour' preceding) as n from readings) hours;
-- Q13
select sum(load) from (select load, row_number() over (partition by sensor order by price desc, taken) as place from readings) r where place <= 3;
-- Q14
select count(*) from (select stddev(level) as spread, avg(level) as mean from readings group by sensor, date_trunc('hour', taken)) hours
where spread > 0.3001 * mean;
