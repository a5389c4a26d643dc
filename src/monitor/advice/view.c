/*
 * monitor/advice/view.c: rustdb_get_index_advice, and the form of its rows.
 */
#include "monitor/advice/advice_int.h"
#include "types/array/array.h"

enum { KIND, TABLE, INDEX, REASON, COMMAND, BYTES, SCANS, SINCE, SAVED, QUERY_IDS, STATEMENTS, SPEEDUPS, COLUMNS };

typedef struct StatementCells {
    StrView query_ids, texts, speedups;
    double saved_ms;
} StatementCells;

static StrView view_of(Str text)
{
    return strview_make(text.p, (uint32_t)text.len);
}

static Status list_statements(Ctx *cx, const Advice *advice, StatementCells *out)
{
    ArrayBuilder query_ids, texts, speedups;
    array_builder_init(&query_ids, cx->arena, OID_INT8);
    array_builder_init(&texts, cx->arena, OID_TEXT);
    array_builder_init(&speedups, cx->arena, OID_FLOAT8);
    for (uint32_t i = 0; i < advice->n_statements; i++) {
        const AdvisedStatement *st = &advice->statements[i];
        const StrView text = view_of(st->row->text);
        const double speedup = st->cost_share > 0 ? 1 / st->cost_share : 0;
        out->saved_ms += (1 - st->cost_share) * (double)st->row->sums.executions.total_us / 1000;
        if (!array_builder_add(&query_ids, &st->row->key.fingerprint, true) ||
            !array_builder_add(&texts, &text, true) || !array_builder_add(&speedups, &speedup, true)) {
            return ctx_nomem(cx, st->row->text.len);
        }
    }
    TRY(array_builder_finish(&query_ids, cx, cx->arena, &out->query_ids));
    TRY(array_builder_finish(&texts, cx, cx->arena, &out->texts));
    return array_builder_finish(&speedups, cx, cx->arena, &out->speedups);
}

Status advice_add(const Advisor *a, const Advice *advice)
{
    const StrView kind = view_of(str_from(advice->kind)), reason = view_of(str_from(advice->reason));
    const StrView command = view_of(str_from(advice->command != NULL ? advice->command : ""));
    const void *cells[COLUMNS] = {[KIND] = &kind,
                                  [TABLE] = advice->table != 0 ? &advice->table : NULL,
                                  [INDEX] = advice->index != 0 ? &advice->index : NULL,
                                  [REASON] = &reason,
                                  [COMMAND] = advice->command != NULL ? &command : NULL,
                                  [BYTES] = advice->index_bytes,
                                  [SCANS] = advice->scans,
                                  [SINCE] = advice->since_us != 0 ? &advice->since_us : NULL};
    StatementCells listed = {0};
    if (advice->n_statements > 0) {
        const bool gains = advice->statements[0].cost_share > 0;
        TRY(list_statements(&a->s->cx, advice, &listed));
        cells[QUERY_IDS] = &listed.query_ids;
        cells[STATEMENTS] = &listed.texts;
        cells[SAVED] = gains ? &listed.saved_ms : NULL;
        cells[SPEEDUPS] = gains ? &listed.speedups : NULL;
    }
    return srf_add(a->fx, a->rows, cells);
}

Status advice_put_name(const Advisor *a, Oid schema, const char *name, StrBuf *out)
{
    CatObject found;
    TRY(catalog_object(&a->s->cx, &a->s->view, CAT_SCHEMA, schema, &found));
    catalog_quote(str_from(found.name), out);
    strbuf_putc(out, '.');
    catalog_quote(str_from(name), out);
    return ST_OK;
}

static Status advise(const Advisor *a)
{
    TRY(advise_on_missing(a));
    return advise_on_surplus(a);
}

static Status get_index_advice(FnCtx *fx, SrfState *state, const void *const *values)
{
    enum { ARENA_BYTES = 16384 };
    Session *s = fx->cx->session;
    Arena arena;
    (void)values;
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "rustdb_index_advice can be read only in a session");
    }
    const Advisor a = {s, fx, state};
    Arena *outer = s->cx.arena;
    arena_init(&arena, &s->budget, ARENA_BYTES);
    s->cx.arena = &arena;
    const Status st = GUARDED(&s->cx, advise(&a));
    s->cx.arena = outer;
    arena_done(&arena);
    return st;
}

void advice_register(Registry *registry)
{
    static const SrfDef srfs[] = {{.fn = 16080, .rows = get_index_advice, .flags = FN_READS_SESSION},
                                  {.fn = 16322, .rows = statement_plan_rows, .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
}
