-- Queries of a web analytics service, of the kinds that ClickBench has. Each order is total.
-- Q1
select count(*) from hits;
-- Q2
select count(*) from hits where advertiser <> 0;
-- Q3
select sum(advertiser), count(*), avg(width) from hits;
-- Q4
select avg(visitor) from hits;
-- Q5
select count(distinct visitor) from hits;
-- Q6
select count(distinct phrase) from hits;
-- Q7
select min(day), max(day), min(bytes), max(load_ms) from hits;
-- Q8
select advertiser, count(*) from hits where advertiser <> 0 group by 1 order by 2 desc, 1;
-- Q9
select region, count(distinct visitor) from hits group by 1 order by 2 desc, 1 limit 10;
-- Q10
select region, sum(advertiser), count(*), avg(width), count(distinct visitor) from hits group by 1 order by 3 desc, 1 limit 10;
-- Q11
select phone, count(distinct visitor) from hits where phone <> '' group by 1 order by 2 desc, 1 limit 10;
-- Q12
select os, phone, count(distinct visitor) from hits where phone <> '' group by 1, 2 order by 3 desc, 1, 2 limit 10;
-- Q13
select phrase, count(*) from hits where phrase <> '' group by 1 order by 2 desc, 1 limit 10;
-- Q14
select phrase, count(distinct visitor) from hits where phrase <> '' group by 1 order by 2 desc, 1 limit 10;
-- Q15
select engine, phrase, count(*) from hits where phrase <> '' group by 1, 2 order by 3 desc, 1, 2 limit 10;
-- Q16
select visitor, count(*) from hits group by 1 order by 2 desc, 1 limit 10;
-- Q17
select visitor, phrase, count(*) from hits group by 1, 2 order by 3 desc, 1, 2 limit 10;
-- Q18
select visitor, extract(minute from seen), phrase, count(*) from hits group by 1, 2, 3 order by 4 desc, 1, 2, 3 limit 10;
-- Q19
select count(*), min(seen) from hits where address between 435090000 and 435190000;
-- Q20
select count(*) from hits where url like '%stagru%';
-- Q21
select phrase, min(url), count(*) from hits where url like '%lomi%' and phrase <> '' group by 1 order by 3 desc, 1 limit 10;
-- Q22
select phrase, min(url), min(title), count(distinct visitor) from hits where title like '%Gosta%' and url not like '%.org%' and phrase <> '' group by 1 order by 4 desc, 1 limit 10;
-- Q23
select count(*) from hits where title ilike '%gosta%';
-- Q24
select * from hits where url like '%lomi%' order by seen desc, id limit 10;
-- Q25
select * from hits order by load_ms desc, id limit 10;
-- Q26
select phrase from hits where phrase <> '' order by phrase limit 10;
-- Q27
select site, avg(length(url)), count(*) from hits group by 1 having count(*) > 1000 order by 2 desc, 1 limit 25;
-- Q28
select regexp_replace(referrer, '^https?://([^/]+)/.*$', '\1'), avg(length(referrer)), count(*) from hits where referrer <> '' group by 1 order by 3 desc, 1 limit 25;
-- Q29
select sum(width), sum(width + 1), sum(width + 2), sum(height * 2), sum(bytes), sum(bytes / 1024), sum(load_ms), sum(load_ms + os) from hits;
-- Q30
select engine, address, count(*), sum(is_refresh::int), avg(width) from hits where phrase <> '' group by 1, 2 order by 3 desc, 1, 2 limit 10;
-- Q31
select id, address, count(*), avg(width) from hits group by 1, 2 order by 3 desc, 1 limit 10;
-- Q32
select url, count(*) from hits group by 1 order by 2 desc, 1 limit 10;
-- Q33
select address, address - 1, address - 2, count(*) from hits group by 1, 2, 3 order by 4 desc, 1 limit 10;
-- Q34
select url, count(*) from hits where site = 3 and day between '2024-07-05' and '2024-07-20' and not is_refresh group by 1 order by 2 desc, 1 limit 10;
-- Q35
select title, count(*) from hits where site = 3 and day >= '2024-07-25' and is_link and not is_download group by 1 order by 2 desc, 1 limit 10 offset 100;
-- Q36
select source, engine, case when engine = 0 and advertiser = 0 then referrer else '' end, url, count(*) from hits where site = 3 and not is_refresh group by 1, 2, 3, 4 order by 5 desc, 1, 2, 3, 4 limit 10 offset 1000;
-- Q37
select date_trunc('minute', seen), count(*) from hits where site < 10 and day in ('2024-07-14', '2024-07-15') group by 1 order by 1 limit 10 offset 100;
-- Q38
select date_trunc('hour', seen), count(*) filter (where status >= 400), avg(load_ms) from hits group by 1 order by 1;
-- Q39
select campaign, country, sum(revenue), count(*) from hits where campaign is not null and revenue is not null group by 1, 2 order by 3 desc, 1, 2 limit 20;
-- Q40
select language, count(*) from (select language, row_number() over (partition by visit order by seen, id) as n from hits) firsts where n = 1 group by 1 order by 1;
