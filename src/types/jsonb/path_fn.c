/*
 * types/jsonb/path_fn.c: the SQL functions and operators of jsonpath.
 *
 * Their arguments are the document, the path, and, but for the operators, the variables and `silent`.
 */
#include "types/jsonb/path.h"
#include "types/srf_rows.h"

enum { NODES_BYTES = 4096 };

struct PathCache {
    SiteObject site; /* first */
    Budget *budget;
    Arena nodes;
    Str text;
    Path path;
};

void path_free(void *self)
{
    PathCache *p = self;
    if (p != NULL) {
        path_done(&p->path);
        arena_done(&p->nodes);
        mem_free(p->budget, p, sizeof *p);
    }
}

Status path_use(FnCtx *fx, Str text, PathCache **io_last)
{
    if (*io_last != NULL && str_eq((*io_last)->text, text)) {
        return ST_OK;
    }
    path_free(*io_last);
    *io_last = NULL;
    PathCache *p = mem_alloc0(fx->cx->budget, sizeof *p);
    if (p == NULL) {
        (void)ctx_nomem(fx->cx, sizeof *p);
        return ST_OUT_OF_MEMORY;
    }
    p->site.free = path_free;
    p->budget = fx->cx->budget;
    arena_init(&p->nodes, p->budget, NODES_BYTES);
    p->text = (Str){arena_copy(&p->nodes, text.p, text.len), text.len};
    FnCtx own = *fx;
    own.arena = &p->nodes;
    const Status st = p->text.p != NULL ? path_parse(&own, p->text, &p->path) : ctx_nomem(fx->cx, text.len);
    if (st != ST_OK) {
        path_free(p);
        return st;
    }
    *io_last = p;
    return ST_OK;
}

const Path *path_cached(const PathCache *cache)
{
    return &cache->path;
}

void path_keep(FnCtx *fx, PathCache *cache)
{
    if (fx->site != NULL) {
        *fx->site = cache;
    } else {
        path_free(cache);
    }
}

static PathCall call_of(const FnCtx *fx, const void *const *values)
{
    const Str name = str_from(fx->call->fn->name);
    const bool is_operator = fx->call->nargs == 2;
    return (PathCall){.root = strview_str(values[0]),
                      .variables = is_operator ? (Str){0} : strview_str(values[2]),
                      .is_silent = is_operator || *(const uint8_t *)values[3] != 0,
                      .uses_zone = memcmp(name.p + name.len - 3, "_tz", 3) == 0};
}

/* ---- functions of one result ---- */

typedef enum Wanted { WANT_EXISTS, WANT_MATCH, WANT_FIRST, WANT_ARRAY } Wanted;

/* The result of the boolean functions is a jsonb boolean here. p NULL is NULL. */
static Status evaluate(FnCtx *fx, const Path *path, PathCall call, Wanted wanted, Str *out)
{
    JsonbMembers found = {0};
    call.wants_first = wanted == WANT_EXISTS;
    const Status st = path_run(fx, path, &call, &found);
    TRY(st == ST_NOT_FOUND ? ST_OK : st);
    const Str first = found.n > 0 ? found.v[0].value : (Str){0};
    switch (wanted) {
    case WANT_ARRAY: return jsonb_make(fx, JSONB_ARRAY, found.v, found.n, out);
    case WANT_FIRST: *out = first; return ST_OK;
    case WANT_EXISTS:
        *out = st == ST_OK ? jsonb_constant(found.n > 0 ? JSONB_TRUE : JSONB_FALSE) : (Str){0};
        return ST_OK;
    case WANT_MATCH: break;
    }
    const bool is_truth = found.n == 1 && jsonb_form(first) <= JSONB_TRUE;
    *out = is_truth && jsonb_form(first) != JSONB_NULL ? first : (Str){0};
    return is_truth || call.is_silent
               ? ST_OK
               : err_set(fx->cx->err, ST_SINGLETON_SQL_JSON_ITEM_REQUIRED, "single boolean result is expected");
}

static Status evaluate_row(FnCtx *fx, const Vector *const *args, uint32_t row, Wanted wanted, PathCache **io_last,
                           Vector *out)
{
    const void *values[4] = {0};
    const ArenaMark mark = arena_mark(fx->arena);
    Str result = {0};
    for (unsigned i = 0; i < ARRAY_LEN(values); i++) {
        values[i] = vec_at(args[i < fx->call->nargs ? i : 0], row);
    }
    TRY(path_use(fx, strview_str(values[1]), io_last));
    TRY(evaluate(fx, &(*io_last)->path, call_of(fx, values), wanted, &result));
    if (result.p == NULL) {
        vec_set_null(out, row);
    } else if (wanted <= WANT_MATCH) {
        *(uint8_t *)vec_at(out, row) = jsonb_form(result) == JSONB_TRUE;
    } else if (!heap_str(&out->heap, result.p, result.len, vec_at(out, row))) {
        return ctx_nomem(fx->cx, result.len);
    }
    arena_rewind(fx->arena, mark);
    return ST_OK;
}

static Status evaluate_rows(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Wanted wanted,
                            Vector *out)
{
    PathCache *last = fx->site != NULL ? *fx->site : NULL;
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        st = evaluate_row(fx, args, sel_row(sel, i), wanted, &last, out);
        st = st == ST_OK ? st : fn_fail(fx, sel_row(sel, i), st);
    }
    path_keep(fx, last);
    return st;
}

#define PATH_KERNEL(name, wanted)                                                                                      \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        return evaluate_rows(fx, args, sel, n, wanted, out);                                                           \
    }
PATH_KERNEL(k_exists, WANT_EXISTS)
PATH_KERNEL(k_match, WANT_MATCH)
PATH_KERNEL(k_first, WANT_FIRST)
PATH_KERNEL(k_array, WANT_ARRAY)

/* ---- the set ---- */

static Status add_items(FnCtx *fx, SrfState *state, const Path *path, const PathCall *call)
{
    JsonbMembers found = {0};
    const Status st = path_run(fx, path, call, &found);
    TRY(st == ST_NOT_FOUND ? ST_OK : st);
    for (uint32_t i = 0; i < found.n; i++) {
        const StrView item = strview_make(found.v[i].value.p, (uint32_t)found.v[i].value.len);
        TRY(srf_add(fx, state, (const void *[]){&item}));
        TRY(ctx_work(fx->cx, 64 + item.len));
    }
    return ST_OK;
}

Status jsonb_path_query_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    const PathCall call = call_of(fx, values);
    PathCache *parsed = NULL;
    TRY(path_use(fx, strview_str(values[1]), &parsed));
    const Status st = add_items(fx, state, &parsed->path, &call);
    path_free(parsed);
    return st;
}

KERNEL_LIST(jsonb_path_kernel_list, K("jsonb_path_exists", k_exists, KERNEL_SITE),
            K("jsonb_path_exists_opr", k_exists, KERNEL_SITE),
            K("jsonb_path_exists_tz", k_exists, KERNEL_SITE | FN_READS_SETTINGS),
            K("jsonb_path_match", k_match, KERNEL_SITE), K("jsonb_path_match_opr", k_match, KERNEL_SITE),
            K("jsonb_path_match_tz", k_match, KERNEL_SITE | FN_READS_SETTINGS),
            K("jsonb_path_query_first", k_first, KERNEL_SITE),
            K("jsonb_path_query_first_tz", k_first, KERNEL_SITE | FN_READS_SETTINGS),
            K("jsonb_path_query_array", k_array, KERNEL_SITE),
            K("jsonb_path_query_array_tz", k_array, KERNEL_SITE | FN_READS_SETTINGS))
