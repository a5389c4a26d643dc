/*
 * session/routine/marked.c: calls of functions without a body that have an author (UserFn.author).
 *
 * The registry leads such a call here in place of the function's own kernel, which then runs through authors_run. These are
 * built-in functions that use the rights of their caller, and the functions of an index, for which no statement has asked.
 */
#include "catalog/objects/routine.h"
#include "session/access/authors.h"
#include "session/routine/routine_int.h"

static Status may_execute(Session *s, const UserFn *u)
{
    const HeapValue key = cat_oid(u->row.oid);
    CatRow row;
    if (u->row.oid < OID_FIRST_NORMAL || s->superuser) { /* built-in functions ask by themselves */
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(s->cx.arena);
    Status st = cat_find_one(&s->cx, &s->view, pg_proc_oid_index, &key, 1, &row);
    if (st == ST_OK && row.values != NULL) {
        st = catalog_may_execute(&s->cx, &s->view, row.values);
    }
    arena_rewind(s->cx.arena, mark);
    return st;
}

static Status run_marked(FnCtx *fx, const FnCall *call, Status (*work)(void *arg), void *arg)
{
    const UserFn *u = user_fn(call->fn);
    Session *s = fx->cx->session;
    if (s == NULL) { /* nobody's rights can be used */
        return work(arg);
    }
    /* A kernel of `types` uses no rights, and is marked only to ask for EXECUTE. */
    const KernelDef *def = call->def;
    const bool uses_rights = def == NULL || registry_kernel_is_added(call->registry, def);
    TRY(may_execute(s, u));
    return authors_run(
        s, &(AuthoredCode){.author = uses_rights ? u->author : 0, .built_in = &u->row, .is_binding = true}, work, arg);
}

/* ---- values ---- */

static Status author_may_use(Session *s, Oid sequence, AclMode any)
{
    const Oid role = s->view.role;
    CatRelation *rel = NULL;
    TRY(catalog_relation(&s->cx, &s->view, sequence, &rel));
    s->view.role = s->own->frame->author;
    const Status st = catalog_may_use_for_any(&s->cx, &s->view, rel, any);
    s->view.role = role;
    catalog_release(rel);
    return st;
}

/*
 * Checks the author's privileges on the sequences that the call uses, because in restricted code the kernel checks only
 * the starter's.
 */
static Status author_may_use_sequences(Session *s, const KernelCall *c)
{
    const uint32_t properties = c->fx->call->nargs > 0 ? fn_call_properties(c->fx->call) : 0;
    const AclMode any = properties & FN_DRAWS             ? ACL_USAGE | ACL_UPDATE
                        : properties & FN_READS_LAST_DRAW ? ACL_USAGE | ACL_SELECT
                        : properties & FN_SETS_SEQUENCE   ? ACL_UPDATE
                                                          : 0;
    for (uint32_t i = 0; any != 0 && i < c->n; i++) {
        TRY(author_may_use(s, *(const Oid *)vec_at(c->args[0], sel_row(c->sel, i)), any));
    }
    return ST_OK;
}

static Status call_kernel(void *arg)
{
    const KernelCall *c = arg;
    Session *s = c->fx->cx->session;
    const bool is_restricted = s != NULL && s->own->frame->author != 0;
    TRY(is_restricted ? author_may_use_sequences(s, c) : ST_OK);
    FnCall own = *c->fx->call;
    own.kernel = own.def->kernel;
    TRY(own.def->resolve != NULL ? own.def->resolve(&own, c->fx->cx->err) : ST_OK);
    return own.kernel(c->fx, c->args, c->sel, c->n, c->out);
}

Status marked_call(KernelCall *c)
{
    return run_marked(c->fx, c->fx->call, call_kernel, c);
}

/* ---- sets ---- */

typedef struct MarkedSet {
    FnCtx *fx; /* of the step that is being made */
    const FnCall *call;
    const SrfDef *def; /* the function's own */
    Arena *arena;
    const void *const *arguments;
    SrfState *own;
    Chunk row;
    Vector *columns[SRF_COLUMNS_MAX];
    const void *values[SRF_COLUMNS_MAX];
} MarkedSet;

static Status start_own(void *arg)
{
    MarkedSet *set = arg;
    return srf_start(set->fx, set->call, set->def, set->arguments, set->arena, &set->own);
}

void marked_set_end(SrfState *state)
{
    MarkedSet *set = *srf_own(state);
    if (set != NULL) {
        srf_end(set->own);
        chunk_done(&set->row);
        *srf_own(state) = NULL;
    }
}

Status marked_set_start(FnCtx *fx, SrfState *state, const void *const *values)
{
    ValueType types[SRF_COLUMNS_MAX];
    Str names[SRF_COLUMNS_MAX];
    const uint32_t n = srf_columns(fx->call, types, names, SRF_COLUMNS_MAX);
    const SrfDef *def = srf_of_kernel(&fx->cx->session->engine->registry, fx->call->fn);
    if (def == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s is not supported", fx->call->fn->name);
    }
    MarkedSet *set = ARENA_NEW(srf_arena(state), MarkedSet);
    if (set == NULL || !chunk_init(&set->row, types, n, 1, srf_arena(state))) {
        return ctx_nomem(fx->cx, sizeof *set);
    }
    set->fx = fx;
    set->call = fx->call;
    set->def = def;
    set->arena = srf_arena(state);
    set->arguments = values;
    for (uint32_t i = 0; i < n; i++) {
        set->columns[i] = &set->row.columns[i];
    }
    *srf_own(state) = set;
    const Status st = run_marked(fx, set->call, start_own, set);
    if (st != ST_OK) {
        marked_set_end(state);
    }
    return st;
}

static Status next_own(void *arg)
{
    MarkedSet *set = arg;
    return srf_next(set->fx, set->own, set->columns, 1, &set->row.count);
}

Status marked_set_next(FnCtx *fx, SrfState *state, const void *const **out_values)
{
    MarkedSet *set = *srf_own(state);
    set->fx = fx;
    chunk_reset(&set->row);
    TRY(run_marked(fx, set->call, next_own, set));
    if (set->row.count == 0) {
        marked_set_end(state);
        return ST_END;
    }
    for (uint32_t i = 0; i < set->row.ncolumns; i++) {
        set->values[i] = vec_is_null(set->columns[i], 0) ? NULL : vec_at(set->columns[i], 0);
    }
    *out_values = set->values;
    return ST_OK;
}
