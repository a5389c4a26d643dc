-- A web log, made by DuckDB. :n is the number of rows. Values are functions of the row number.
-- pick() is uniform, and skewed() follows Zipf's law roughly: the first values are by far the most frequent.
create macro pick(i, salt, n) as (hash(i, salt) % n::ubigint)::bigint;
create macro skewed(i, salt, n) as floor(pow(n, pick(i, salt, 1000000) * 1e-6))::bigint - 1;
create macro syllable(k) as ['ka', 'lo', 'mi', 'ren', 'sta', 'ul', 'vo', 'bre', 'dan', 'ei', 'fos', 'gru', 'hal', 'ix', 'jo', 'ne',
  'or', 'pla', 'qui', 'ser', 'tum', 'wes', 'ya', 'zen', 'ach', 'bi', 'cor', 'du', 'ést', 'fri', 'Go', 'the'][1 + k % 32];
create macro word(k) as syllable(k) || syllable(k // 32 + k) || if(k < 1024, '', syllable(k // 1024)) || if(k < 32768, '', syllable(k // 32768));
create macro page_url(site, page) as 'https://' || word(site) || ['.com', '.org', '.net', '.example'][1 + site % 4] || '/' ||
  word(skewed(page, 1, 300)) || '/' || word(pick(page, 2, 200000)) || if(page % 3 = 0, '?id=' || page, '.html');

insert into hits
select hash(i, 0) >> 1, timestamp '2024-07-01' + to_seconds(i * 2592000 // :n), date '2024-07-01' + (i * 30 // :n)::int,
  site, hash(visitor, 1) >> 1, hash(visitor, i // 20000) >> 1, pick(visitor, 2, 2000000000), skewed(visitor, 3, 5000),
  upper(syllable(skewed(visitor, 4, 32))[1:2]), page_url(site, page),
  word(skewed(page, 3, 100000)) || ' ' || word(skewed(page, 4, 100000)) || ' ' || word(skewed(page, 5, 5000)) || ' | ' || word(site),
  if(pick(i, 5, 5) = 0, '', page_url(skewed(i, 6, 20000), skewed(i, 7, :n // 10))),
  if(pick(i, 8, 8) > 0, '', word(skewed(i, 9, 200000)) || if(i % 3 = 0, '', ' ' || word(skewed(i, 10, 2000)))),
  if(pick(i, 8, 8) > 0, 0, 1 + skewed(i, 11, 40)), if(pick(i, 12, 100) > 0, 0, 1 + skewed(i, 13, 20)),
  if(pick(i, 14, 20) > 0, null, word(skewed(i, 15, 500)) || '-' || skewed(i, 16, 50)), skewed(i, 17, 10) - 1,
  'Mozilla/5.0 (' || word(skewed(visitor, 5, 40)) || ') ' || word(skewed(visitor, 6, 12)) || '/' || 90 + skewed(visitor, 7, 40) || '.0',
  skewed(visitor, 8, 30), if(visitor % 16 > 0, '', word(skewed(visitor, 9, 170))),
  [1920, 1366, 1536, 390, 1440, 360, 2560, 1280][1 + skewed(visitor, 10, 9)], 600 + 8 * skewed(visitor, 11, 120),
  ['en', 'de', 'es', 'fr', 'ja', 'pt', 'ru', 'zh'][1 + skewed(visitor, 12, 9)],
  [200, 304, 302, 404, 500][1 + skewed(i, 18, 6) * (pick(i, 19, 5) = 0)::int], 200 + skewed(i, 20, 2000000), skewed(i, 21, 30000),
  pick(i, 22, 9) = 0, pick(i, 23, 14) = 0, pick(i, 24, 500) = 0, if(pick(i, 25, 200) > 0, null, pick(i, 26, 50000) * 0.01)
from (select i, skewed(i // 40, 30, 20000) as site, skewed(i, 31, :n // 2) as page,
        if(i % 10 = 0, skewed(i, 32, :n // 6), pick(i // 5, 33, :n // 5)) as visitor from range(:n) t(i));
