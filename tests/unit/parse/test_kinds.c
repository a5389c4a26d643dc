/*
 * One statement of each kind and each clause once; the syntax of PostgreSQL 16 and 17; their keywords as names; what is left of 18.
 */
#include "parse_fixture.h"

typedef struct Sample {
    const char *sql;
    AstTag tag;
} Sample;

static const Sample samples[] = {
    {"SELECT 1", AST_SELECT_STMT},
    {"INSERT INTO t VALUES (1)", AST_INSERT_STMT},
    {"UPDATE t SET a = 1", AST_UPDATE_STMT},
    {"DELETE FROM t", AST_DELETE_STMT},
    {"MERGE INTO t USING s ON a = b WHEN MATCHED THEN DELETE", AST_MERGE_STMT},
    {"COPY t FROM STDIN", AST_COPY_STMT},
    {"BEGIN", AST_TRANSACTION_STMT},
    {"PREPARE p AS SELECT 1", AST_PREPARE_STMT},
    {"EXECUTE p", AST_EXECUTE_STMT},
    {"DEALLOCATE p", AST_DEALLOCATE_STMT},
    {"DECLARE c CURSOR FOR SELECT 1", AST_DECLARE_CURSOR_STMT},
    {"CLOSE c", AST_CLOSE_PORTAL_STMT},
    {"FETCH ALL FROM c", AST_FETCH_STMT},
    {"SET a = 1", AST_VARIABLE_SET_STMT},
    {"SHOW a", AST_VARIABLE_SHOW_STMT},
    {"DISCARD ALL", AST_DISCARD_STMT},
    {"SET CONSTRAINTS ALL DEFERRED", AST_CONSTRAINTS_SET_STMT},
    {"EXPLAIN SELECT 1", AST_EXPLAIN_STMT},
    {"LOCK TABLE t", AST_LOCK_STMT},
    {"VACUUM t", AST_VACUUM_STMT},
    {"REINDEX TABLE t", AST_REINDEX_STMT},
    {"CLUSTER t", AST_CLUSTER_STMT},
    {"CHECKPOINT", AST_CHECKPOINT_STMT},
    {"LISTEN c", AST_LISTEN_STMT},
    {"UNLISTEN *", AST_UNLISTEN_STMT},
    {"LOAD 'auto_explain'", AST_LOAD_STMT},
    {"NOTIFY c, 'x'", AST_NOTIFY_STMT},
    {"DO 'x'", AST_DO_STMT},
    {"CALL f()", AST_CALL_STMT},
    {"CREATE TABLE t (a int PRIMARY KEY) PARTITION BY HASH (a)", AST_CREATE_STMT},
    {"ALTER TABLE t ADD COLUMN b int", AST_ALTER_TABLE_STMT},
    {"CREATE TABLE t AS SELECT 1", AST_CREATE_TABLE_AS_STMT},
    {"REFRESH MATERIALIZED VIEW v", AST_REFRESH_MATVIEW_STMT},
    {"CREATE VIEW v AS SELECT 1", AST_VIEW_STMT},
    {"CREATE INDEX ON t (a)", AST_INDEX_STMT},
    {"TRUNCATE t", AST_TRUNCATE_STMT},
    {"CREATE SEQUENCE s", AST_CREATE_SEQ_STMT},
    {"ALTER SEQUENCE s CYCLE", AST_ALTER_SEQ_STMT},
    {"DROP TABLE t", AST_DROP_STMT},
    {"ALTER TABLE t RENAME TO u", AST_RENAME_STMT},
    {"ALTER TABLE t SET SCHEMA s", AST_ALTER_SCHEMA_STMT},
    {"ALTER SCHEMA s OWNER TO r", AST_ALTER_OWNER_STMT},
    {"COMMENT ON TABLE t IS 'x'", AST_COMMENT_STMT},
    {"CREATE SCHEMA s", AST_CREATE_SCHEMA_STMT},
    {"CREATE DATABASE d", AST_CREATE_DATABASE_STMT},
    {"ALTER DATABASE d CONNECTION LIMIT 1", AST_ALTER_DATABASE_STMT},
    {"ALTER DATABASE d SET a = 1", AST_ALTER_DATABASE_SET_STMT},
    {"CREATE TABLESPACE s OWNER r LOCATION '/s'", AST_CREATE_TABLESPACE_STMT},
    {"ALTER TABLESPACE s RESET (seq_page_cost)", AST_ALTER_TABLESPACE_STMT},
    {"DROP TABLESPACE IF EXISTS s", AST_DROP_TABLESPACE_STMT},
    {"ALTER INDEX ALL IN TABLESPACE s OWNED BY r SET TABLESPACE t NOWAIT", AST_MOVE_ALL_STMT},
    {"DROP DATABASE d", AST_DROP_DATABASE_STMT},
    {"ALTER SYSTEM SET a = 1", AST_ALTER_SYSTEM_STMT},
    {"CREATE TYPE t AS (a int)", AST_COMPOSITE_TYPE_STMT},
    {"CREATE TYPE t AS ENUM ('a')", AST_CREATE_ENUM_STMT},
    {"ALTER TYPE t ADD VALUE 'b'", AST_ALTER_ENUM_STMT},
    {"CREATE TYPE t AS RANGE (subtype = int)", AST_CREATE_RANGE_STMT},
    {"ALTER TYPE t SET (storage = plain)", AST_ALTER_TYPE_STMT},
    {"CREATE DOMAIN d AS int", AST_CREATE_DOMAIN_STMT},
    {"ALTER DOMAIN d DROP NOT NULL", AST_ALTER_DOMAIN_STMT},
    {"CREATE AGGREGATE a (int) (sfunc = f, stype = int)", AST_DEFINE_STMT},
    {"CREATE ROLE r LOGIN", AST_CREATE_ROLE_STMT},
    {"ALTER ROLE r NOLOGIN", AST_ALTER_ROLE_STMT},
    {"ALTER ROLE r SET a = 1", AST_ALTER_ROLE_SET_STMT},
    {"DROP ROLE r", AST_DROP_ROLE_STMT},
    {"DROP OWNED BY r", AST_DROP_OWNED_STMT},
    {"REASSIGN OWNED BY r TO s", AST_REASSIGN_OWNED_STMT},
    {"GRANT SELECT ON t TO r", AST_GRANT_STMT},
    {"GRANT r TO s", AST_GRANT_ROLE_STMT},
    {"ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO r", AST_ALTER_DEFAULT_PRIVILEGES_STMT},
    {"CREATE FUNCTION f(a int) RETURNS int RETURN a", AST_CREATE_FUNCTION_STMT},
    {"ALTER FUNCTION f(int) STRICT", AST_ALTER_FUNCTION_STMT},
    {"CREATE TRIGGER g BEFORE INSERT ON t EXECUTE FUNCTION f()", AST_CREATE_TRIGGER_STMT},
    {"CREATE RULE r AS ON INSERT TO t DO INSTEAD NOTHING", AST_RULE_STMT},
    {"DROP SUBSCRIPTION s", AST_DROP_SUBSCRIPTION_STMT},
    {"DROP USER MAPPING FOR a SERVER s", AST_DROP_USER_MAPPING_STMT},
    {"CREATE DEFAULT CONVERSION s.c FOR 'a' TO 'b' FROM f", AST_DEFINE_STMT},
    {"CREATE LANGUAGE x HANDLER y", AST_DEFINE_STMT},
    {"ALTER TRIGGER g ON s.t NO DEPENDS ON EXTENSION e", AST_ALTER_EXTENSION_CONTENTS_STMT},
    {"CREATE ACCESS METHOD m TYPE INDEX HANDLER h", AST_UNSUPPORTED},
};

/* Each clause and expression once; what is written back equals the text. */
static const char *const queries[] = {
    "WITH RECURSIVE c (a) AS MATERIALIZED (SELECT 1) SELECT DISTINCT ON (a) a AS b, t.*, $1 FROM ONLY s.t AS t (x) "
    "LEFT "
    "JOIN u USING (a) CROSS JOIN LATERAL (SELECT 1) AS v WHERE (a = 1) AND (NOT ((b IS NULL) OR (c IS TRUE))) GROUP BY "
    "a, ROLLUP (b, c), () HAVING count(*) > 1 WINDOW w AS (PARTITION BY a ORDER BY b DESC NULLS LAST) ORDER BY 1 "
    "OFFSET 2 LIMIT 3 "
    "FOR UPDATE OF t SKIP LOCKED",
    "(SELECT 1) UNION ALL (VALUES (1, DEFAULT))",
    "SELECT 1 ORDER BY 1 FETCH FIRST (2) ROWS WITH TIES",
    "SELECT sum(DISTINCT a ORDER BY b) FILTER (WHERE c) OVER (w ROWS BETWEEN 1 PRECEDING AND CURRENT ROW EXCLUDE TIES)",
    "SELECT 1, 1.5, 'a''b', b'01', x'1f', true, NULL, (-1) + 2, a OPERATOR(s.+) b, a IN (1, 2), a BETWEEN 1 AND 2, a "
    "LIKE "
    "b ESCAPE c, a IS DISTINCT FROM b, NULLIF(a, b), a = ANY (b)",
    "SELECT CASE a WHEN 1 THEN 2 ELSE 3 END, COALESCE(a, b), GREATEST(a, b), ROW(1, 2), (1, 2), ARRAY[1, 2], (a)[1 : "
    "2].b, "
    "f(VARIADIC a), f(b => 1), a COLLATE \"C\", CURRENT_TIMESTAMP(3), GROUPING(a), EXISTS (SELECT 1), a IN (SELECT 1), "
    "ARRAY(SELECT 1), CAST(a AS character varying(3)[]), EXTRACT('year' FROM a), a AT TIME ZONE b",
    "SELECT 1 FROM ROWS FROM (f(1) AS (a integer), g(2)) WITH ORDINALITY AS x, t TABLESAMPLE bernoulli(1) REPEATABLE "
    "(2)",
    "INSERT INTO t (a, b[1]) OVERRIDING SYSTEM VALUE SELECT 1 ON CONFLICT (a) WHERE b DO UPDATE SET (a, b) = ROW(1, 2) "
    "RETURNING *",
    "MERGE INTO t USING s ON a WHEN NOT MATCHED BY SOURCE THEN DELETE RETURNING MERGE_ACTION(), a AT LOCAL",
    "SELECT JSON_OBJECT('a' : b FORMAT JSON ENCODING UTF8 ABSENT ON NULL WITH UNIQUE KEYS RETURNING text FORMAT JSON), "
    "JSON_ARRAY(1, 2 NULL ON NULL), JSON_ARRAY(SELECT 1 RETURNING jsonb), JSON(a WITH UNIQUE KEYS), JSON_SCALAR(1), "
    "JSON_SERIALIZE(a RETURNING bytea), a IS JSON OBJECT WITH UNIQUE KEYS FROM (SELECT 1)",
    "SELECT JSON_OBJECTAGG(a : b ABSENT ON NULL) FILTER (WHERE c), JSON_ARRAYAGG(a ORDER BY b NULL ON NULL) OVER w",
    "SELECT JSON_QUERY(a, '$' PASSING 1 AS x RETURNING text WITH CONDITIONAL WRAPPER KEEP QUOTES EMPTY ARRAY ON EMPTY "
    "DEFAULT 1 ON ERROR), JSON_EXISTS(a, b UNKNOWN ON ERROR), JSON_VALUE(a, b)",
    "SELECT 1 FROM JSON_TABLE(a, '$' AS p COLUMNS (n FOR ORDINALITY, e boolean EXISTS PATH '$.e', NESTED PATH '$.a' "
    "COLUMNS (v text FORMAT JSON PATH '$' NULL ON EMPTY)) ERROR ON ERROR) AS j",
};

static void every_kind_of_statement_has_its_tag(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
        assert_int_equal(must_parse_one(*state, samples[i].sql)->tag, samples[i].tag);
    }
}

static void every_clause_is_written_back(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(queries); i++) {
        assert_string_equal(text_of(*state, must_parse_one(*state, queries[i])), queries[i]);
    }
}

static void expect_text(Fixture *f, const char *sql, const char *text)
{
    assert_string_equal(text_of(f, must_parse_one(f, sql)), text);
}

static void newer_keywords_are_still_names(void **state)
{
    Fixture *f = *state;
    expect_text(f, "select system_user, format json from system_user",
                "SELECT \"system_user\", format AS json FROM \"system_user\"");
    expect_text(f, "select json_value(a), merge_action(1) from json_table(1)",
                "SELECT \"json_value\"(a), \"merge_action\"(1) FROM \"json_table\"(1)");
    expect_text(f, "select json_object(a, b)", "SELECT json_object(a, b)");
    must_parse(f, "create function json_exists(json, text) returns json_scalar return 1; create role system_user");
    expect_error(f, "select json_value(a) from from", "42601", 27, "syntax error at or near \"from\"", NULL);
    expect_error(f, "select json_value(a, b returning int) from from", "42601", 44, "syntax error at or near \"from\"",
                 NULL);
}

static void numbers_are_made_plain(void **state)
{
    expect_text(*state,
                "select 1_000, 0x_FF, 0o17, 0b101, 0xFFFFFFFF, -0x8000000000000000, 1_0.2_5e1_0, 0x1_0000000000000000",
                "SELECT 1000, 255, 15, 5, 4294967295, -9223372036854775808, 10.25e10, 0x10000000000000000");
}

static void comments_do_not_part_words(void **state)
{
    expect_text(*state, "select a not /* x */ in (1) order by 1 nulls -- y\n first",
                "SELECT a NOT IN (1) ORDER BY 1 NULLS FIRST");
}

static void syntax_of_18_is_named(void **state)
{
    static const char *const cases[][2] = {
        {"alter table t add unique (a) not enforced", "NOT ENFORCED"},
        {"create schema s create table t (a int, primary key (a, b without overlaps))", "WITHOUT OVERLAPS"},
        {"create schema s create table t (a int, foreign key (a, period b) references u)", "PERIOD"},
    };
    Fixture *f = *state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AstStmtList *list;
        assert_int_equal(try_parse(f, cases[i][0], &list), ST_FEATURE_NOT_SUPPORTED);
        assert_non_null(strstr(f->err.message, cases[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_kind_of_statement_has_its_tag), TEST(every_clause_is_written_back),
        TEST(newer_keywords_are_still_names),      TEST(numbers_are_made_plain),
        TEST(comments_do_not_part_words),          TEST(syntax_of_18_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
