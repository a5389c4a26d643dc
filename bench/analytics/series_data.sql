-- Readings of 500 sensors, made by DuckDB. :n is the number of rows. No sensor has two readings at one time.
insert into readings
select i % 500, timestamp '2024-01-01' + to_milliseconds(i * 2592000000 // :n),
  if(hash(i, 1) % 50 = 0, null, i % 500 + (hash(i, 2) % 4000) / 64), hash(i, 3) % 1000, (10000 + i // 5000 + hash(i, 4) % 500) * 0.01
from range(:n) t(i);
