/*
 * session/access/hidden_rows.c: see hidden_rows.h.
 */
#include "session/access/hidden_rows.h"

#include <stdio.h>

#include "catalog/rights/authorship.h"
#include "session/core.h"
#include "session/plan_cache/validation.h"

/* ---- noting ---- */

static void note_hidden_row(Session *s, Str table)
{
    char *noted = s->own->access.hiding_table;
    ASSERT(table.len > 0);
    if (noted[0] == '\0') {
        (void)snprintf(noted, sizeof s->own->access.hiding_table, "%.*s", (int)table.len, table.p);
    }
}

static Status watch(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    ASSERT(fx->cx->session != NULL);
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const bool passes = !vec_is_null(args[0], row) && *(const uint8_t *)vec_at(args[0], row) != 0;
        if (!passes) {
            note_hidden_row(fx->cx->session, strview_str(vec_at(args[1], row)));
        }
        vec_set_not_null(out, row);
        *(uint8_t *)vec_at(out, row) = passes;
    }
    return ST_OK;
}

static const Oid WATCH_ARGS[] = {OID_BOOL, OID_TEXT};
/* It is volatile, so that only the session's own thread calls it, and only for the rows that the execution reads. */
static const FnRow WATCH = {.name = "watch_policy",
                            .src = "watch_policy",
                            .kind = 'f',
                            .volatility = 'v',
                            .parallel = 'u',
                            .language = 'i',
                            .nargs = ARRAY_LEN(WATCH_ARGS),
                            .rettype = OID_BOOL,
                            .args = WATCH_ARGS};
static const KernelDef WATCH_KERNEL = {
    .src = "watch_policy", .kernel = watch, .flags = FN_READS_SESSION | FN_RUNS_RESTRICTED | FN_ANY_ROLE};
static const FnCall WATCH_CALL = {
    .fn = &WATCH,
    .def = &WATCH_KERNEL,
    .kernel = watch,
    .nargs = ARRAY_LEN(WATCH_ARGS),
    .args = {{.oid = OID_BOOL, .typmod = -1, .phys = P_BOOL},
             {.oid = OID_TEXT, .collation = COLLATION_DEFAULT, .typmod = -1, .phys = P_STR}},
    .result = {.oid = OID_BOOL, .typmod = -1, .phys = P_BOOL}};

/* An author's procedure could commit after each probe, and so record which of them has failed. */
static bool author_may_commit(const Session *s)
{
    for (const Frame *f = s->own->frame; f->parent != NULL && f->parent->is_lowered; f = f->parent) {
        if (f->options.ends_transactions) {
            return true;
        }
    }
    return false;
}

/*
 * An author can make workers and live queries run again and again. Between groups the error would reach the author's
 * code, which could catch it.
 */
const FnCall *hidden_rows_watch(const Session *s)
{
    const bool is_automatic = session_is_automatic(s) || s->own->options.internal || s->sys.runs_live_query;
    const bool crosses_groups = session_is_participant(s) || !session_owns_database(s);
    return is_automatic || crosses_groups || author_may_commit(s) ? NULL : &WATCH_CALL;
}

/* ---- reporting ---- */

static Status report(Session *s)
{
    const char *table = s->own->access.hiding_table;
    ASSERT(table[0] != '\0');
    err_clear(&s->error);
    const Status st =
        err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                "the rows that row-level security allows in table \"%s\" depend on code_privileges", table);
    err_detail(&s->error, "Code that runs as its author has read the table, and a policy has hidden a row from it.");
    return authorship_explain(&s->error, st);
}

Status hidden_rows_check(Session *s)
{
    return LIKELY(s->own->access.hiding_table[0] == '\0') ? ST_OK : report(s);
}

/* A plan or a compiled expression may hold the result of an immutable function that the policy has misled. */
static void forget_plans(Session *s)
{
    plan_cache_invalidate(s);
    source_cache_clear(s);
}

Status hidden_rows_explain(Session *s, Status st)
{
    ASSERT(st != ST_OK);
    char *table = s->own->access.hiding_table;
    if (table[0] == '\0') {
        return st;
    }
    if (st != ST_QUERY_CANCELED && !session_ends_with(st)) {
        st = report(s);
    }
    forget_plans(s);
    table[0] = '\0';
    return st;
}
