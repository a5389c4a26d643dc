-- What only a dump of version 18 keeps.
CREATE SCHEMA eighteen;
SET search_path = eighteen;
CREATE TABLE old_name (id serial PRIMARY KEY, a int CONSTRAINT needs_a NOT NULL, b int NOT NULL NO INHERIT, c text,
                       d int CHECK (d > 0), twice int GENERATED ALWAYS AS (2 * a) NOT NULL);
ALTER TABLE old_name RENAME TO parent;
CREATE TABLE child (a int NOT NULL, e int NOT NULL, NOT NULL d) INHERITS (parent);
INSERT INTO parent (a, b) VALUES (1, 2);
INSERT INTO child (a, d, e) VALUES (3, 4, 5);
ALTER TABLE parent ADD CONSTRAINT later NOT NULL c NOT VALID;
COMMENT ON CONSTRAINT later ON parent IS 'not valid';
COMMENT ON CONSTRAINT child_e_not_null ON child IS 'implied';
CREATE TABLE whole (k int NOT NULL, n int, next int GENERATED ALWAYS AS (k + 1) VIRTUAL) PARTITION BY LIST (k);
CREATE TABLE one PARTITION OF whole FOR VALUES IN (1);
CREATE TABLE two (k int NOT NULL, n int NOT NULL, next int GENERATED ALWAYS AS (k + 1));
ALTER TABLE whole ATTACH PARTITION two FOR VALUES IN (2);
INSERT INTO whole VALUES (1, NULL), (2, 2);
ALTER TABLE whole ADD NOT NULL n NOT VALID;
CREATE TABLE price (sku int4range, valid daterange, cents int CHECK (cents > 0) NOT ENFORCED,
                    name text COLLATE pg_unicode_fast, PRIMARY KEY (sku, valid WITHOUT OVERLAPS));
CREATE TABLE offer (sku int4range, valid daterange, parent int REFERENCES parent NOT ENFORCED,
                    FOREIGN KEY (sku, PERIOD valid) REFERENCES price);
INSERT INTO price VALUES ('[1,2)', '[2030-01-01,)', -1, 'x');
INSERT INTO offer VALUES ('[1,2)', '[2031-01-01,)', 99);
CREATE COLLATION fast (provider = builtin, locale = 'PG_UNICODE_FAST');
CREATE DOMAIN needed AS int CONSTRAINT is_given NOT NULL;
COMMENT ON CONSTRAINT is_given ON DOMAIN needed IS 'named';
CREATE PUBLICATION with_generated FOR TABLE price WITH (publish_generated_columns = stored);
ALTER DEFAULT PRIVILEGES GRANT SELECT ON LARGE OBJECTS TO PUBLIC;
