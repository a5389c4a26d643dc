/*
 * How statements are executed: their plans as EXPLAIN shows them (plans.def), and that every failed allocation is answered.
 *
 * With statements as arguments the program prints their plans as entries of plans.def.
 */
#include "../bind/bind_fixture.h"
#include "plan/explain/explain.h"

static const char *const statements[] = {
#define TREE_CASE(s, t) s,
#include "../bind/trees.def"
};

static const struct PlanCase {
    const char *sql, *plan;
} cases[] = {
#define PLAN_CASE(s, t) {s, t},
#include "plans.def"
};

/* create index t_b on t(b, c desc); u has a unique index on a. */
static CatKeyColumn key_pkey[] = {{.attnum = 1}};
static CatKeyColumn key_b[] = {{.attnum = 2}, {.attnum = 3, .desc = true, .nulls_first = true}};
static CatIndex indexes_t[] = {
    {.oid = 20011,
     .name = (char *)"t_pkey",
     .unique = true,
     .primary = true,
     .valid = true,
     .n_keys = 1,
     .n_columns = 1,
     .columns = key_pkey},
    {.oid = 20012, .name = (char *)"t_b", .valid = true, .n_keys = 2, .n_columns = 2, .columns = key_b},
};
static CatIndex indexes_u[] = {
    {.oid = 20013,
     .name = (char *)"u_a",
     .unique = true,
     .valid = true,
     .n_keys = 1,
     .n_columns = 1,
     .columns = key_pkey},
};

static void table_size(void *arg, const CatRelation *r, double *out_pages, double *out_rows)
{
    (void)arg;
    *out_pages = r->oid == 20001 ? 1000 : 10;
    *out_rows = r->oid == 20001 ? 100000 : 500;
}

static int setup_indexes(void **state)
{
    int failed = setup(state);
    for (size_t i = 0; i < ARRAY_LEN(key_b); i++) {
        key_b[i].type = columns_t[i + 1].value_type;
    }
    key_pkey[0].type = columns_t[0].value_type;
    tables[0].indexes = indexes_t;
    tables[0].n_indexes = ARRAY_LEN(indexes_t);
    tables[1].indexes = indexes_u;
    tables[1].n_indexes = ARRAY_LEN(indexes_u);
    return failed;
}

/* COPY FROM, too: as an INSERT. */
static Status bind_any(Fixture *f, const BindEnv *env, AstNode *stmt, LogicalStatement **out)
{
    const AstCopyStmt *copy = stmt->tag == AST_COPY_STMT ? (const AstCopyStmt *)stmt : NULL;
    return copy != NULL ? bind_copy_from(&f->cx, env, copy, out) : bind_statement(&f->cx, env, stmt, out);
}

/* The plan as text; `json` for the other format. */
static Status plan_text(Fixture *f, const char *sql, bool json, StrBuf *out)
{
    static const PlanStatistics statistics = {.relation = table_size};
    const ExplainOptions options = {.format = json ? EXPLAIN_JSON : EXPLAIN_TEXT, .costs = json};
    AstStmtList *list;
    LogicalStatement *s;
    PhysicalPlan *plan;
    err_clear(&f->err);
    arena_reset(&f->arena);
    BindCatalog catalog = {.arg = f, .relation = fake_relation, .release = fake_release};
    BindEnv env = {.catalog = &catalog,
                   .registry = &f->registry,
                   .facts = &session_facts_default,
                   .text = sql,
                   .text_len = strlen(sql)};
    Status st = parse_sql(NULL, &f->cx, sql, strlen(sql), &list);
    st = st != ST_OK ? st : bind_any(f, &env, list->items[0].stmt, &s);
    if (st != ST_OK) {
        return st;
    }
    st = plan_statement(&f->cx, s, &plan_settings_default, &statistics, &f->registry, &plan);
    if (st == ST_OK) {
        plan_check(plan);
        st = plan_explain(&f->cx, plan, &options, out);
        plan_release(plan);
    }
    logical_release(&catalog, s);
    return st;
}

static void statements_have_these_plans(void **state)
{
    Fixture *f = *state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        StrBuf sb;
        strbuf_init(&sb, &f->root);
        Status st = plan_text(f, cases[i].sql, false, &sb);
        if (st != ST_OK) {
            fail_msg("%s: %s %s", cases[i].sql, f->err.sqlstate, f->err.message);
        }
        expect_text(&sb, cases[i].plan);
    }
}

static void all_that_binds_is_planned_or_refused(void **state)
{
    Fixture *f = *state;
    for (size_t i = 0; i < ARRAY_LEN(statements); i++) {
        StrBuf sb;
        strbuf_init(&sb, &f->root);
        Status st = plan_text(f, statements[i], i % 2, &sb);
        strbuf_done(&sb);
        if (st != ST_OK && st != ST_FEATURE_NOT_SUPPORTED) {
            fail_msg("%s: %s %s", statements[i], f->err.sqlstate, f->err.message);
        }
    }
}

static void a_failed_allocation_is_an_error(void **state)
{
    Fixture *f = *state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        MemFault fault = {.countdown = -1};
        f->root.fault = &fault;
        for (int64_t n = 1;; n++) {
            StrBuf sb;
            strbuf_init(&sb, &f->root);
            arena_done(&f->arena);
            arena_init(&f->arena, &f->root, 256);
            atomic_store(&fault.countdown, n);
            Status st = plan_text(f, cases[i].sql, n % 2, &sb);
            bool fired = atomic_load(&fault.countdown) <= 0;
            atomic_store(&fault.countdown, -1);
            strbuf_done(&sb);
            assert_int_equal(f->held, 0);
            if (st != (fired ? ST_OUT_OF_MEMORY : ST_OK)) {
                fail_msg("%s: allocation %d: %s", cases[i].sql, (int)n, status_name(st));
            }
            if (!fired) {
                break;
            }
        }
        f->root.fault = NULL;
    }
}

static void put_literal(const char *s)
{
    for (putchar('"'); *s != '\0'; s++) {
        if (*s == '\n') {
            printf(s[1] != '\0' ? "\\n\"\n          \"" : "\\n");
        } else {
            printf(*s == '"' || *s == '\\' ? "\\%c" : "%c", *s);
        }
    }
    putchar('"');
}

static int print_plans(int n, char **sql)
{
    void *state;
    int failed = setup_indexes(&state);
    for (int i = 0; i < n && !failed; i++) {
        StrBuf sb;
        strbuf_init(&sb, &((Fixture *)state)->root);
        Status st = plan_text(state, sql[i], false, &sb);
        printf("PLAN_CASE(");
        put_literal(sql[i]);
        printf(",\n          ");
        put_literal(st == ST_OK ? sb.p : ((Fixture *)state)->err.message);
        printf(")\n");
        strbuf_done(&sb);
    }
    return failed || teardown(&state);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(statements_have_these_plans, setup_indexes, teardown),
        cmocka_unit_test_setup_teardown(all_that_binds_is_planned_or_refused, setup_indexes, teardown),
        cmocka_unit_test_setup_teardown(a_failed_allocation_is_an_error, setup_indexes, teardown),
    };
    return argc > 1 ? print_plans(argc - 1, argv + 1) : cmocka_run_group_tests(tests, NULL, NULL);
}
