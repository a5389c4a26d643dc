/*
 * contrib/ts_rewrite.c: the form of ts_rewrite that runs a query, whose rows are pairs of a target and its substitute.
 */
#include "contrib/contrib_int.h"
#include "session/core.h"
#include "types/search/search.h"

enum { RULE_ARENA_BYTES = 4096 };

typedef struct Rewriting {
    FnCtx fx;     /* its arena is that of one rule */
    StrBuf query; /* after the rules so far, in stored form */
} Rewriting;

static Status keep_query(Rewriting *r, Str query)
{
    if (query.p != r->query.p) {
        strbuf_reset(&r->query);
        strbuf_append(&r->query, query.p, query.len);
    }
    return r->query.failed ? ctx_nomem(r->fx.cx, query.len) : ST_OK;
}

static Status apply_rules(void *arg, const LogicalColumns *columns, const Chunk *chunk)
{
    Rewriting *r = arg;
    const Vector *targets = &chunk->columns[0], *substitutes = &chunk->columns[1];
    (void)columns;
    for (uint32_t i = 0; i < chunk_rows(chunk); i++) {
        const uint32_t row = sel_row(chunk->sel, i);
        Str rewritten;
        if (vec_is_null(targets, row) || vec_is_null(substitutes, row)) {
            continue;
        }
        arena_reset(r->fx.arena);
        TRY(ts_rewrite(&r->fx, strbuf_str(&r->query), strview_str(vec_at(targets, row)),
                       strview_str(vec_at(substitutes, row)), &rewritten));
        TRY(keep_query(r, rewritten));
    }
    return ST_OK;
}

static Status check_columns(void *arg, const LogicalColumns *columns)
{
    const Rewriting *r = arg;
    return columns != NULL && columns->n == 2 && columns->v[0].type.oid == OID_TSQUERY &&
                   columns->v[1].type.oid == OID_TSQUERY
               ? ST_OK
               : err_set(r->fx.cx->err, ST_INVALID_PARAMETER_VALUE, "ts_rewrite query must return two tsquery columns");
}

static Status run_rules(TsCall *c, Rewriting *r)
{
    const RowSink sink = {.begin = check_columns, .take = apply_rules, .arg = r};
    Frame *f = NULL;
    TRY(keep_query(r, ts_arg(c, 0)));
    TRY(native_frame(c->fx, "ts_rewrite", &f));
    TRY(frame_pop(f, native_query(c->fx->cx->session, f, ts_arg(c, 1), &sink)));
    return ts_sort_query(c->fx, strbuf_str(&r->query), &c->result);
}

TS_FUNCTION(rewrite_by_query)
{
    if (ts_count(ts_arg(c, 0)) == 0) {
        c->result = ts_arg(c, 0);
        return ST_OK;
    }
    Arena arena;
    Rewriting r = {.fx = *c->fx};
    arena_init(&arena, c->fx->cx->budget, RULE_ARENA_BYTES);
    r.fx.arena = &arena;
    strbuf_init(&r.query, c->fx->cx->budget);
    const Status st = run_rules(c, &r);
    strbuf_done(&r.query);
    arena_done(&arena);
    return st;
}

static Status register_sql(Ctx *cx, Engine *e)
{
    enum {
        USES = FN_READS_STORAGE | FN_READS_SESSION | FN_HAS_EFFECTS | FN_ASKS_PRIVILEGES
    }; /* the query may call anything */
    static const KernelDef kernels[] = {
        {.src = "tsquery_rewrite_query", .kernel = k_rewrite_by_query, .flags = USES, .since_format = 7}};
    return registry_add_kernels(parts_registry(e), kernels, ARRAY_LEN(kernels), cx->err);
}

const EnginePart TS_REWRITE_PART = {.steps[STEP_REGISTER] = register_sql};
