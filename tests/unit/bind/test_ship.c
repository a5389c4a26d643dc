/*
 * Statements, parameters and chunks come back from their bytes as they were, and damaged bytes are refused.
 */
#include "bind/ship/ship.h"
#include "bind_fixture.h"
#include "types/numeric/num_kernels.h"

static const struct TreeCase {
    const char *sql, *tree;
} cases[] = {
#define TREE_CASE(s, t) {s, t},
#include "trees.def"
};

/* ---- statements ---- */

static Status relation_by_oid(void *arg, Ctx *cx, Oid oid, LockMode mode, const CatRelation **out)
{
    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        if (tables[i].oid == oid) {
            return fake_relation(arg, cx, (Str){0}, str_from(tables[i].name), mode, out);
        }
    }
    return err_set(cx->err, ST_UNDEFINED_TABLE, NULL);
}

static BindCatalog catalog_of(Fixture *f)
{
    return (BindCatalog){
        .arg = f, .relation = fake_relation, .relation_by_oid = relation_by_oid, .release = fake_release};
}

static LogicalStatement *bound(Fixture *f, const char *sql)
{
    const BindCatalog catalog = catalog_of(f);
    const BindEnv env = {.catalog = &catalog,
                         .registry = &f->registry,
                         .facts = &session_facts_default,
                         .text = sql,
                         .text_len = strlen(sql)};
    AstStmtList *list;
    LogicalStatement *s;
    assert_int_equal(parse_sql(NULL, &f->cx, sql, strlen(sql), &list), ST_OK);
    assert_int_equal(bind_statement(&f->cx, &env, list->items[0].stmt, &s), ST_OK);
    f->held = 0; /* the tables are static */
    return s;
}

static StrBuf bytes_of(Fixture *f, const LogicalStatement *s)
{
    StrBuf bytes;
    strbuf_init(&bytes, &f->root);
    assert_int_equal(ship_put_statement(&f->cx, s, &bytes), ST_OK);
    return bytes;
}

/* Whatever the outcome, nothing stays held. */
static Status take(Fixture *f, Str bytes, LogicalStatement **out)
{
    const BindCatalog catalog = catalog_of(f);
    const BindEnv env = {.catalog = &catalog, .registry = &f->registry, .facts = &session_facts_default};
    err_clear(&f->err);
    const Status st = ship_take_statement(&f->cx, &env, bytes, out);
    assert_int_equal(f->held, st == ST_OK ? (*out)->n_relations : 0);
    f->held = 0;
    return st;
}

static void a_statement_keeps_its_tree_and_always_has_the_same_bytes(void **state)
{
    Fixture *f = *state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        StrBuf first = bytes_of(f, bound(f, cases[i].sql)), second = bytes_of(f, bound(f, cases[i].sql)), tree;
        LogicalStatement *taken;
        assert_true(str_eq(strbuf_str(&first), strbuf_str(&second)));
        assert_int_equal(take(f, strbuf_str(&first), &taken), ST_OK);
        memset(first.p, 0, first.len); /* the statement outlives its bytes */
        strbuf_init(&tree, &f->root);
        assert_int_equal(logical_dump(&f->cx, taken, &tree), ST_OK);
        expect_text(&tree, cases[i].tree);
        strbuf_done(&first);
        strbuf_done(&second);
    }
}

static void shared_subtrees_travel_once(void **state)
{
    Fixture *f = *state;
    const ExprBuilder b = {&f->cx, &f->arena, &f->registry};
    LogicalStatement *s = bound(f, "select 1 from t where a > 0"), *taken;
    const Expr **condition = &s->query->root->left->u.filter.condition;
    for (unsigned i = 0; i < 60; i++) {
        assert_int_equal(expr_and(&b, (const Expr *[]){*condition, *condition}, 2, condition), ST_OK);
    }
    StrBuf bytes = bytes_of(f, s);
    assert_true(bytes.len < 1000);
    assert_int_equal(take(f, strbuf_str(&bytes), &taken), ST_OK);
    const Expr *e = taken->query->root->left->u.filter.condition;
    assert_ptr_equal(e->args[0], e->args[1]);
    assert_int_equal(e->hash, (*condition)->hash);
    strbuf_done(&bytes);
}

static void a_temporary_table_is_refused_only_if_the_tree_names_it(void **state)
{
    Fixture *f = *state;
    LogicalStatement *s = bound(f, "select t.b from u, t"), *taken;
    StrBuf bytes;
    strbuf_init(&bytes, &f->root);
    tables[1].persistence = 't';
    const Status whole = ship_put_statement(&f->cx, s, &bytes);
    s->query->root->left = s->query->root->left->right;
    strbuf_reset(&bytes);
    const Status part = ship_put_statement(&f->cx, s, &bytes);
    tables[1].persistence = '\0';
    assert_int_equal(whole, ST_FEATURE_NOT_SUPPORTED);
    assert_int_equal(part, ST_OK);
    assert_int_equal(take(f, strbuf_str(&bytes), &taken), ST_OK);
    assert_int_equal(taken->n_relations, 1);
    assert_ptr_equal(taken->relations[taken->query->root->left->u.scan.held], &tables[0]);
    strbuf_done(&bytes);
}

static void damaged_statements_are_refused_or_whole(void **state)
{
    Fixture *f = *state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i += 3) {
        StrBuf bytes = bytes_of(f, bound(f, cases[i].sql));
        LogicalStatement *taken;
        for (size_t at = 0; at < bytes.len; at++) {
            static const char changes[] = {1, 2, 0x10, (char)0x80};
            assert_int_equal(take(f, (Str){bytes.p, at}, &taken), ST_PROTOCOL_VIOLATION);
            for (size_t k = 0; k < sizeof changes; k++) {
                bytes.p[at] ^= changes[k];
                const Status st = take(f, strbuf_str(&bytes), &taken);
                assert_true(st == ST_OK || st == ST_PROTOCOL_VIOLATION || st == ST_UNDEFINED_TABLE);
                bytes.p[at] ^= changes[k];
            }
            arena_reset(&f->arena);
        }
        strbuf_done(&bytes);
    }
}

static void a_failed_allocation_is_an_error(void **state)
{
    Fixture *f = *state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i += 5) {
        const LogicalStatement *s = bound(f, cases[i].sql);
        MemFault fault = {.countdown = -1};
        for (int64_t n = 1; n == 1 || atomic_load(&fault.countdown) == 0; n++) {
            LogicalStatement *taken;
            StrBuf bytes;
            Arena arena;
            strbuf_init(&bytes, &f->root);
            arena_init(&arena, &f->root, 64);
            f->cx.arena = &arena;
            f->root.fault = &fault;
            atomic_store(&fault.countdown, n);
            const uint64_t fired = atomic_load(&fault.fired);
            Status st = ship_put_statement(&f->cx, s, &bytes);
            st = st == ST_OK ? take(f, strbuf_str(&bytes), &taken) : st;
            f->root.fault = NULL;
            f->cx.arena = &f->arena;
            arena_done(&arena);
            strbuf_done(&bytes);
            assert_int_equal(st, atomic_load(&fault.fired) > fired ? ST_OUT_OF_MEMORY : ST_OK);
            atomic_store(&fault.countdown, st == ST_OK ? -1 : 0);
        }
    }
}

/* ---- rows ---- */

enum { ROWS = 200, COLUMNS = 7 };
static const char LETTERS[] = "the quick brown fox jumps over the lazy dog";

static void fill(Fixture *f, ValueType types[COLUMNS], Chunk *c)
{
    static const Oid oids[COLUMNS] = {OID_BOOL, OID_INT2, OID_INT4, OID_INT8, OID_UUID, OID_TEXT, OID_TEXT};
    for (unsigned k = 0; k < COLUMNS; k++) {
        types[k] = value_type_of(oids[k]);
    }
    assert_true(chunk_init(c, types, COLUMNS, ROWS, &f->arena));
    c->count = ROWS;
    for (uint32_t row = 0; row < ROWS; row++) {
        for (unsigned k = 0; k + 1 < COLUMNS; k++) {
            Vector *v = &c->columns[k];
            memset(vec_at(v, row), (int)(row * 7 + k), phys_bytes((PhysType)v->phys));
            if (k % 2 == 1 && row % 5 == k % 5) {
                vec_set_null(v, row);
            } else if (v->phys == P_STR) {
                *(StrView *)vec_at(v, row) = strview_make(LETTERS + row % 9, row % 30);
            }
        }
    }
    const StrView constant = strview_make(LETTERS, 20);
    assert_true(vec_set_constant(&c->columns[COLUMNS - 1], &constant));
}

static void expect_rows(const Chunk *got, const Chunk *wanted)
{
    assert_null(got->sel);
    assert_int_equal(got->count, chunk_rows(wanted));
    for (uint32_t k = 0; k < COLUMNS && got->count > 0; k++) {
        const Vector *g = &got->columns[k], *w = &wanted->columns[k];
        vec_check(g, got->count);
        for (uint32_t i = 0; i < got->count; i++) {
            const uint32_t row = sel_row(wanted->sel, i);
            assert_int_equal(vec_is_null(g, i), vec_is_null(w, row));
            assert_true(vec_is_null(g, i) ||
                        (g->phys == P_STR ? strview_eq(vec_at(g, i), vec_at(w, row))
                                          : memcmp(vec_at(g, i), vec_at(w, row), phys_bytes((PhysType)g->phys)) == 0));
        }
    }
}

static void chunks_keep_their_selected_rows(void **state)
{
    Fixture *f = *state;
    ValueType types[COLUMNS];
    Chunk c, *taken;
    StrBuf bytes;
    fill(f, types, &c);
    strbuf_init(&bytes, &f->root);
    static const uint32_t steps[] = {0, 1, 3, 199, ROWS};
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        c.sel = steps[i] > 0 ? c.sel_words : NULL;
        c.sel_count = 0;
        for (uint32_t row = steps[i]; c.sel != NULL && row < ROWS; row += steps[i]) {
            c.sel[c.sel_count++] = (uint16_t)row;
        }
        strbuf_reset(&bytes);
        assert_int_equal(ship_put_chunk(&f->cx, types, COLUMNS, &c, &bytes), ST_OK);
        Str rest = strbuf_str(&bytes);
        assert_int_equal(ship_take_chunk(&f->cx, &f->arena, types, COLUMNS, &rest, &taken), ST_OK);
        assert_int_equal(rest.len, 0);
        expect_rows(taken, &c);
        for (size_t len = 0; len < bytes.len; len += 1 + len / 16) {
            rest = (Str){bytes.p, len};
            assert_int_equal(ship_take_chunk(&f->cx, &f->arena, types, COLUMNS, &rest, &taken), ST_PROTOCOL_VIOLATION);
        }
    }
    strbuf_done(&bytes);
    chunk_done(&c);
}

static Chunk *sent_as(Fixture *f, const Chunk *c, ValueType from, ValueType to, StrBuf *bytes)
{
    Chunk *taken;
    strbuf_reset(bytes);
    assert_int_equal(ship_put_chunk(&f->cx, &from, 1, c, bytes), ST_OK);
    Str rest = strbuf_str(bytes);
    assert_int_equal(ship_take_chunk(&f->cx, &f->arena, &to, 1, &rest, &taken), ST_OK);
    return taken;
}

static void numerics_come_in_the_receivers_representation(void **state)
{
    Fixture *f = *state;
    const ValueType narrow = num_form(10, 2), wide = num_form(30, 4), variable = value_type_of(OID_NUMERIC);
    Chunk c;
    StrBuf bytes;
    strbuf_init(&bytes, &f->root);
    assert_true(chunk_init(&c, &narrow, 1, 3, &f->arena));
    memcpy(c.columns[0].data, (int64_t[]){-12345, 0, NUM_NAN_I64}, 3 * sizeof(int64_t));
    vec_set_null(&c.columns[0], 1);
    c.count = 3;
    const Vector *v = &sent_as(f, sent_as(f, &c, narrow, variable, &bytes), variable, wide, &bytes)->columns[0];
    assert_true(*(const Int128 *)vec_at(v, 0) == -1234500);
    assert_true(vec_is_null(v, 1));
    assert_true(*(const Int128 *)vec_at(v, 2) == NUM_NAN_I128);
    strbuf_done(&bytes);
}

static void parameters_keep_their_values(void **state)
{
    Fixture *f = *state;
    const ValueType types[] = {value_type_of(OID_INT8), value_type_of(OID_TEXT), value_type_of(OID_TEXT)};
    const ExprParam given[] = {{.value.i64 = -5}, {.is_null = true}, {.value.str = strview_make(LETTERS, 30)}};
    ExprParam taken[3];
    StrBuf bytes;
    strbuf_init(&bytes, &f->root);
    assert_int_equal(ship_put_params(&f->cx, types, given, 3, &bytes), ST_OK);
    for (size_t len = 0; len <= bytes.len; len++) {
        Str rest = {bytes.p, len};
        assert_int_equal(ship_take_params(&f->cx, types, 3, &rest, taken),
                         len < bytes.len ? ST_PROTOCOL_VIOLATION : ST_OK);
    }
    assert_true(!taken[0].is_null && taken[0].value.i64 == -5 && taken[1].is_null);
    assert_true(strview_eq(&taken[2].value.str, &given[2].value.str));
    strbuf_done(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_statement_keeps_its_tree_and_always_has_the_same_bytes, setup, teardown),
        cmocka_unit_test_setup_teardown(shared_subtrees_travel_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_temporary_table_is_refused_only_if_the_tree_names_it, setup, teardown),
        cmocka_unit_test_setup_teardown(damaged_statements_are_refused_or_whole, setup, teardown),
        cmocka_unit_test_setup_teardown(a_failed_allocation_is_an_error, setup, teardown),
        cmocka_unit_test_setup_teardown(chunks_keep_their_selected_rows, setup, teardown),
        cmocka_unit_test_setup_teardown(numerics_come_in_the_receivers_representation, setup, teardown),
        cmocka_unit_test_setup_teardown(parameters_keep_their_values, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
