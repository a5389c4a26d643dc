/*
 * tests/fuzz/bind_fuzz_ship.c: any bytes as a statement, a chunk or parameters from another group. What is taken can be put
 * again, and no relation stays held.
 *
 * The first byte says which. Random bytes seldom get far into a statement, so it may also choose one of a few good statements,
 * which the other bytes then change: each three are a position and a new value.
 *
 * Canary: with RDB_FUZZ_CANARY set, a statement that is taken counts as a failure.
 */
#include <stdlib.h>

#include "bind/ship/ship.h"
#include "parse/parse.h"
#include "types/numeric/num_kernels.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const STATEMENTS[] = {
    "select a, sum(c * 1.5 + 1), grouping(a), array_agg(b order by c) filter (where b like 'x%') from t group by "
    "rollup (a)",
    "select rank() over (partition by b order by a range 1 preceding), (array[a, 2])[1], nullif(b, 'x')::varchar(3) "
    "from t",
    "with recursive r(n) as (select 1 union select n + 1 from r) select distinct * from r, generate_series(1, n) limit "
    "5",
    "select row(a, b), case a when 1 then c end from t where a = any (select a from t) or a in (1, 2) order by 2 for "
    "update",
    "insert into t values (1, 'a', 2), (2, default, 3) on conflict do nothing returning a, ctid",
    "merge into t using (select 1 k) s on a = k when matched then update set b = b || 'x' when not matched then insert "
    "values (k)",
};

static CatColumn columns[] = {
    {.name = (char *)"a", .type = OID_INT4, .typmod = -1, .attnum = 1},
    {.name = (char *)"b", .type = OID_TEXT, .typmod = -1, .attnum = 2, .physical = 1},
    {.name = (char *)"c", .type = OID_NUMERIC, .typmod = (10 << 16 | 2) + 4, .attnum = 3, .physical = 2}};
static const CatRelation table = {
    .oid = 20001, .name = (char *)"t", .kind = 'r', .n_columns = ARRAY_LEN(columns), .columns = columns};

static void check(bool ok)
{
    if (!ok) {
        abort();
    }
}

static Status by_oid(void *held, Ctx *cx, Oid oid, LockMode mode, const CatRelation **out_rel)
{
    (void)mode;
    if (oid != table.oid) {
        return err_set(cx->err, ST_UNDEFINED_TABLE, NULL);
    }
    ++*(int *)held;
    *out_rel = &table;
    return ST_OK;
}

static Status by_name(void *held, Ctx *cx, Str schema, Str name, LockMode mode, const CatRelation **out_rel)
{
    (void)schema;
    (void)name;
    return by_oid(held, cx, table.oid, mode, out_rel);
}

static void release(void *held, const CatRelation *rel)
{
    (void)rel;
    --*(int *)held;
}

static void take_statement(Ctx *cx, const BindEnv *env, Str bytes, StrBuf *again)
{
    LogicalStatement *s = NULL;
    if (ship_take_statement(cx, env, bytes, &s) == ST_OK) {
        check(getenv("RDB_FUZZ_CANARY") == NULL);
        const Status st = ship_put_statement(cx, s, again);
        check(st == ST_OK || st == ST_FEATURE_NOT_SUPPORTED || st == ST_OUT_OF_MEMORY ||
              st == ST_STATEMENT_TOO_COMPLEX);
        logical_release(env->catalog, s);
    }
}

static void take_changed(Ctx *cx, const BindEnv *env, const char *sql, Str changes, StrBuf *again)
{
    AstStmtList *list = NULL;
    LogicalStatement *s = NULL;
    StrBuf bytes;
    strbuf_init(&bytes, cx->budget);
    check(parse_sql(NULL, cx, sql, strlen(sql), &list) == ST_OK);
    check(bind_statement(cx, env, list->items[0].stmt, &s) == ST_OK);
    check(ship_put_statement(cx, s, &bytes) == ST_OK);
    logical_release(env->catalog, s);
    for (size_t at = 0; at + 3 <= changes.len; at += 3) {
        bytes.p[load_u16(changes.p + at) % bytes.len] = changes.p[at + 2];
    }
    take_statement(cx, env, strbuf_str(&bytes), again);
    strbuf_done(&bytes);
}

static void take_rows(Ctx *cx, bool are_params, Str bytes, StrBuf *again)
{
    const ValueType types[] = {num_form(12, 2), value_type_of(OID_TEXT), value_type_of(OID_NUMERIC),
                               value_type_of(OID_INT2)};
    ExprParam params[ARRAY_LEN(types)];
    Chunk *chunk = NULL;
    if (are_params && ship_take_params(cx, types, ARRAY_LEN(types), &bytes, params) == ST_OK) {
        check(ship_put_params(cx, types, params, ARRAY_LEN(types), again) == ST_OK);
    } else if (!are_params && ship_take_chunk(cx, cx->arena, types, ARRAY_LEN(types), &bytes, &chunk) == ST_OK) {
        check(ship_put_chunk(cx, types, ARRAY_LEN(types), chunk, again) == ST_OK);
    }
}

static const Registry *registry_once(Error *err)
{
    static Budget budget;
    static Registry registry;
    if (registry.budget == NULL) {
        budget_init(&budget, "registry", NULL, 0, 0);
        check(registry_init(&registry, &budget, err) == ST_OK);
        for (size_t i = 0; i < ARRAY_LEN(columns); i++) {
            check(value_type(columns[i].type, columns[i].typmod, err, &columns[i].value_type) == ST_OK);
        }
    }
    return &registry;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { RAW_STATEMENT = ARRAY_LEN(STATEMENTS), CHUNK, PARAMS, CHOICES };
    static Error err;
    int held = 0;
    Budget budget;
    Arena arena;
    Ctx cx;
    StrBuf again;
    if (size == 0) {
        return 0;
    }
    const BindCatalog catalog = {.arg = &held, .relation = by_name, .relation_by_oid = by_oid, .release = release};
    const BindEnv env = {.catalog = &catalog, .registry = registry_once(&err), .facts = &session_facts_default};
    const Str bytes = {(const char *)data + 1, size - 1};
    const unsigned choice = data[0] % (unsigned)CHOICES;
    budget_init(&budget, "fuzz", NULL, 256 << 20, 0);
    arena_init(&arena, &budget, 4096);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, &arena);
    strbuf_init(&again, &budget);
    if (choice < RAW_STATEMENT) {
        take_changed(&cx, &env, STATEMENTS[choice], bytes, &again);
    } else if (choice == RAW_STATEMENT) {
        take_statement(&cx, &env, bytes, &again);
    } else {
        take_rows(&cx, choice == PARAMS, bytes, &again);
    }
    check(held == 0);
    strbuf_done(&again);
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}
