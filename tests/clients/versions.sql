-- What versions.py dumps besides dump_restore.sql: rare objects, and what only later versions have.
\connect postgres
CREATE TYPE span AS (lo int, hi int);
CREATE DOMAIN ordered AS span CHECK ((VALUE).lo <= (VALUE).hi);
CREATE TABLE spans OF span (lo PRIMARY KEY, hi DEFAULT 9);
CREATE FUNCTION identity_hash(int, bigint) RETURNS bigint IMMUTABLE STRICT LANGUAGE sql AS 'SELECT $1::bigint';
CREATE OPERATOR CLASS identity_ops FOR TYPE int USING hash AS OPERATOR 1 =, FUNCTION 2 identity_hash(int, bigint);
CREATE TABLE spread (id int, o ordered, os ordered[]) PARTITION BY HASH (id identity_ops);
CREATE TABLE spread0 PARTITION OF spread FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE spread1 PARTITION OF spread FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO spread VALUES (1, '(1,2)', '{"(3,4)"}'), (2, NULL, NULL);

SELECT :SERVER_VERSION_NUM >= 160000 AS has_16, :SERVER_VERSION_NUM >= 170000 AS has_17 \gset
\if :has_16
CREATE VIEW as_json AS SELECT JSON_OBJECT('lo'::text: lo) AS o FROM spans;
\endif
\if :has_17
CREATE COLLATION own (provider = icu, locale = 'und', rules = '&a < g'); -- conda-forge's 16 has no ICU
CREATE TABLE waits AS SELECT interval 'infinity' AS i;
GRANT MAINTAIN ON waits TO PUBLIC;
\endif
