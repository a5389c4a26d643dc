/*
 * monitor/samples/functions.c: rustdb_metric_history and rustdb_statement_history. They hold one file in memory at a time.
 */
#include "monitor/samples/sample_file.h"
#include "monitor/monitor_int.h"

enum { OID_METRIC_HISTORY = 16320, OID_STATEMENT_HISTORY = 16321, COLUMNS_BEFORE_FIGURES = 3 };

typedef struct Scan {
    int64_t since_us, until_us;
    Oid viewer;
    bool sees_all;
    SampleFile file;
    uint32_t next_slot, next_sample, next_statement;
    const Sample *sample; /* in `file` */
    /* The current row. */
    uint8_t flag;
    double ms[FIGURES];
    StrView query;
    const void *cells[COLUMNS_BEFORE_FIGURES + FIGURES];
} Scan;

/* ---- scanning; ST_END follows the last ---- */

static Status next_file(Session *s, Scan *scan)
{
    if (scan->next_slot == SAMPLE_SLOTS) {
        return ST_END;
    }
    TRY(ctx_poll(&s->cx));
    scan->next_sample = 0;
    const Status st = sample_file_read(&s->cx, engine_store(s->engine), scan->next_slot++, &scan->file);
    if (st == ST_CORRUPTED) {
        s->sys.warn(s, s->error.message);
        err_clear(&s->error);
    }
    return st == ST_CORRUPTED || st == ST_END ? ST_OK : st;
}

static Status next_sample(Session *s, Scan *scan)
{
    scan->sample = NULL;
    scan->next_statement = 0;
    while (scan->sample == NULL) {
        while (scan->next_sample == scan->file.samples.n) {
            TRY(next_file(s, scan));
        }
        const Sample *sample = &scan->file.samples.v[scan->next_sample++];
        scan->sample = sample->end_us > scan->since_us && sample->start_us < scan->until_us ? sample : NULL;
    }
    return ST_OK;
}

static Status next_statement(Session *s, Scan *scan, const SampledStatement **out_statement)
{
    while (scan->sample == NULL || scan->next_statement == scan->sample->n_statements) {
        TRY(next_sample(s, scan));
    }
    *out_statement = &scan->sample->statements[scan->next_statement++];
    return ST_OK;
}

static Status find_text(Session *s, Scan *scan, const StatementKey *key, StrBuf *out)
{
    const SampledStatement *found = NULL;
    do {
        TRY(next_statement(s, scan, &found));
    } while (found->is_cut || memcmp(&found->key, key, offsetof(StatementKey, is_nested)) != 0);
    strbuf_append(out, sample_file_text(&scan->file, found).p, found->text_len);
    return ST_OK;
}

Status samples_find_text(Session *s, const StatementKey *key, StrBuf *out)
{
    Scan scan = {.since_us = INT64_MIN, .until_us = INT64_MAX};
    sample_file_init(&scan.file, &s->budget);
    const Status st = find_text(s, &scan, key, out);
    sample_file_done(&scan.file);
    return st;
}

/* ---- rows ---- */

static Status start_scan(FnCtx *fx, SrfState *state, const void *const *args, Oid role_that_sees_all)
{
    Session *s = fx->cx->session;
    bool sees_all = false;
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "this function needs a session");
    }
    TRY(catalog_is_member(fx->cx, &s->view, s->view.role, role_that_sees_all, CAT_PRIVILEGED, &sees_all));
    Scan *scan = ARENA_NEW(srf_arena(state), Scan);
    if (scan == NULL) {
        return ctx_nomem(fx->cx, sizeof *scan);
    }
    *scan = (Scan){.since_us = args[0] != NULL ? *(const int64_t *)args[0] : INT64_MIN,
                   .until_us = args[1] != NULL ? *(const int64_t *)args[1] : INT64_MAX,
                   .viewer = s->view.role,
                   .sees_all = sees_all};
    sample_file_init(&scan->file, &s->budget);
    *srf_own(state) = scan;
    return ST_OK;
}

static Status start_metrics(FnCtx *fx, SrfState *state, const void *const *args)
{
    TRY(start_scan(fx, state, args, ROLE_MONITOR));
    const Scan *scan = *srf_own(state);
    return scan->sees_all ? ST_OK
                          : err_set(fx->cx->err, ST_INSUFFICIENT_PRIVILEGE,
                                    "must have privileges of pg_monitor to read the metrics history");
}

static Status start_statements(FnCtx *fx, SrfState *state, const void *const *args)
{
    return start_scan(fx, state, args, ROLE_READ_ALL_STATS);
}

static void end_scan(SrfState *state)
{
    Scan *scan = *srf_own(state);
    if (scan != NULL) {
        sample_file_done(&scan->file);
    }
}

static Status next_metric_row(FnCtx *fx, SrfState *state, const void *const **out_values)
{
    Scan *scan = *srf_own(state);
    TRY(next_sample(fx->cx->session, scan));
    scan->flag = scan->sample->is_idle != 0;
    scan->cells[0] = &scan->sample->start_us;
    scan->cells[1] = &scan->sample->end_us;
    scan->cells[2] = &scan->flag;
    for (unsigned i = 0; i < FIGURES; i++) {
        const int64_t *figure = &scan->sample->figures[i];
        const bool is_time = i == FIGURE_STATEMENT_US || i == FIGURE_CPU_US || i == FIGURE_P99_US;
        const void *cell = is_time ? (const void *)&scan->ms[i] : figure;
        scan->ms[i] = (double)*figure / 1000;
        scan->cells[COLUMNS_BEFORE_FIGURES + i] = *figure >= 0 ? cell : NULL;
    }
    *out_values = scan->cells;
    return ST_OK;
}

static Status next_statement_row(FnCtx *fx, SrfState *state, const void *const **out_values)
{
    Scan *scan = *srf_own(state);
    const SampledStatement *st = NULL;
    TRY(next_statement(fx->cx->session, scan, &st));
    const bool may_see = scan->sees_all || st->key.role == scan->viewer;
    const Str text = may_see ? sample_file_text(&scan->file, st) : STR_LIT("<insufficient privilege>");
    scan->query = strview_make(text.p, (uint32_t)text.len);
    scan->flag = st->key.is_nested == 0;
    scan->ms[0] = (double)st->total_us / 1000;
    scan->ms[1] = (double)st->max_us / 1000;
    const void *const cells[] = {&scan->sample->start_us,
                                 &scan->sample->end_us,
                                 &st->key.role,
                                 &st->key.database,
                                 &scan->flag,
                                 may_see ? &st->key.fingerprint : NULL,
                                 &scan->query,
                                 &st->calls,
                                 &scan->ms[0],
                                 &scan->ms[1],
                                 &st->rows,
                                 &st->counts[USAGE_PAGES_HIT],
                                 &st->counts[USAGE_PAGES_READ],
                                 &st->counts[USAGE_TEMP_BYTES],
                                 &st->counts[USAGE_WAL_RECORDS],
                                 &st->counts[USAGE_WAL_BYTES]};
    memcpy(scan->cells, cells, sizeof cells);
    *out_values = scan->cells;
    return ST_OK;
}

void samples_register(Registry *registry)
{
    static const SrfDef srfs[] = {
        {OID_METRIC_HISTORY, start_metrics, .next_row = next_metric_row, .end = end_scan, .flags = FN_READS_SESSION},
        {OID_STATEMENT_HISTORY, start_statements, .next_row = next_statement_row, .end = end_scan,
         .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
}
