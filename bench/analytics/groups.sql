-- The groupings and joins of work with data frames. Large results are summed up, so that sending them does not count.
-- Q1
select few, sum(small) from facts group by 1;
-- Q2
select count(*), max(total) from (select sum(small) as total from facts group by few, other) g;
-- Q3
select count(*), max(total), max(mean) from (select sum(small) as total, avg(amount) as mean from facts group by many) g;
-- Q4
select few_id, avg(small), avg(medium), avg(amount) from facts group by 1;
-- Q5
select count(*), max(a), max(b), max(c) from (select sum(small) as a, sum(medium) as b, sum(amount) as c from facts group by many_id) g;
-- Q6
select max(middle), max(spread) from (select percentile_cont(0.5) within group (order by amount) as middle, stddev(amount) as spread
  from facts group by few_id, other_id) g;
-- Q7
select sum(width) from (select max(small) - min(medium) as width from facts group by many) g;
-- Q8
select sum(amount) from (select amount, row_number() over (partition by many_id order by amount desc) as place from facts) r where place <= 2;
-- Q9
select max(r * r) from (select corr(small, medium) as r from facts group by other, few_id) g;
-- Q10
select max(total), max(n) from (select sum(amount) as total, count(*) as n from facts group by few, other, many, few_id, other_id, many_id) g;
-- Q11
select sum(amount), sum(weight) from facts join few_keys using (few_id);
-- Q12
select sum(amount), sum(weight) from facts join many_keys using (many_id);
-- Q13
select sum(amount), sum(weight) from facts left join many_keys using (many_id);
-- Q14
select sum(amount), sum(weight) from facts join many_keys using (many);
-- Q15
select sum(amount), sum(weight), max(label) from facts join own_keys using (own_id);
