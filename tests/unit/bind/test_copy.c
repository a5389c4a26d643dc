/*
 * COPY FROM as an INSERT of rows from outside.
 */
#include "bind_fixture.h"

/* Binds `copy ... from stdin` and dumps it. */
static Status bind_copy(Fixture *f, const char *sql, StrBuf *sb)
{
    AstStmtList *list;
    LogicalStatement *s;
    BindCatalog catalog = {.arg = f, .relation = fake_relation, .release = fake_release};
    err_clear(&f->err);
    arena_reset(&f->arena);
    assert_int_equal(parse_sql(NULL, &f->cx, sql, strlen(sql), &list), ST_OK);
    const AstCopyStmt *copy = AST_CAST(list->items[0].stmt, CopyStmt, COPY_STMT);
    BindEnv env = {.catalog = &catalog,
                   .registry = &f->registry,
                   .facts = &session_facts_default,
                   .text = sql,
                   .text_len = strlen(sql)};
    Status st = bind_copy_from(&f->cx, &env, copy, &s);
    if (st == ST_OK) {
        st = logical_dump(&f->cx, s, sb);
        logical_release(&catalog, s);
    }
    assert_int_equal(f->held, 0);
    return st;
}

static void expect_tree(Fixture *f, const char *sql, const char *tree)
{
    StrBuf sb;
    strbuf_init(&sb, &f->root);
    assert_int_equal(bind_copy(f, sql, &sb), ST_OK);
    expect_text(&sb, tree);
}

static void expect_error(Fixture *f, const char *sql, const char *sqlstate, const char *message)
{
    assert_int_not_equal(bind_copy(f, sql, NULL), ST_OK);
    assert_string_equal(f->err.sqlstate, sqlstate);
    assert_string_equal(f->err.message, message);
}

static void rows_come_in_the_order_named_and_defaults_fill_the_rest(void **state)
{
    expect_tree(*state, "copy t from stdin",
                "query ()\n"
                "  modify insert t 1=c3 2=c4 3=c5 [] ->\n"
                "    input -> c3 c4 c5\n");
    expect_tree(*state, "copy t (c, a) from stdin",
                "query ()\n"
                "  modify insert t 1=c4 2='x'::text 3=c3 [] ->\n"
                "    input -> c3 c4\n");
}

static void wrong_columns_are_refused_as_postgres_does(void **state)
{
    expect_error(*state, "copy t (x) from stdin", "42703", "column \"x\" of relation \"t\" does not exist");
    expect_error(*state, "copy t (a, a) from stdin", "42701", "column \"a\" specified more than once");
    expect_error(*state, "copy x from stdin", "42P01", "relation \"x\" does not exist");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(rows_come_in_the_order_named_and_defaults_fill_the_rest, setup, teardown),
        cmocka_unit_test_setup_teardown(wrong_columns_are_refused_as_postgres_does, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
