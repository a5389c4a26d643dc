-- Made by DuckDB. :n is the number of facts. Keys have 100, :n / 100 or :n values, in no order. A tenth of them finds no partner.
insert into facts
select 'key' || hash(i, 1) % 100, 'key' || hash(hash(i), 2) % 100, 'key' || (1000000000 + hash(i + :n, 3) % (:n // 100)),
  hash(i + 2 * :n) % 100, hash(i + 3 * :n) % 100, hash(i + 4 * :n) % (:n // 100), i * 7919 % :n,
  1 + hash(i + 5 * :n) % 5, 1 + hash(i + 6 * :n) % 15, (hash(i + 7 * :n) % 100000000) / 1e6
from range(:n) t(i);
insert into few_keys select i + 10, (hash(i) % 1000) / 8 from range(100) t(i);
insert into many_keys select i + :n // 1000, 'key' || (1000000000 + i + :n // 1000), (hash(i) % 1000) / 8 from range(:n // 100) t(i);
insert into own_keys select i * 104729 % :n + :n // 10, 'key' || i, (hash(i) % 1000) / 8 from range(:n) t(i);
