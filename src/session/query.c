/*
 * session/query.c: services for definitions and COPY (session_int.h), above all queries of their own.
 */
#include "session/core.h"
#include "txn/serial/serial.h"

/* Definitions read the newest rows under locks that keep writers out; only what fills a materialized view is a query like any other. */
static bool records_reads(const Session *s)
{
    const SessionPrivate *own = s->own;
    return own->block.isolation == ISOLATION_SERIALIZABLE && s->txn != NULL && txn_records_reads(s->txn) &&
           (!own->defining || own->refreshed != 0);
}

ExecEnv session_exec_env(Session *s)
{
    enum { FEW_ROWS = 2 };
    Engine *e = s->engine;
    DebugExecution debug = s->own->debug_execution;
    return (ExecEnv){.cx = &s->cx,
                     .txn = s->txn,
                     .records_reads = records_reads(s),
                     .registry = &e->registry,
                     .facts = &s->facts,
                     .view = &s->view,
                     .work_mem_bytes = s->own->work_mem_bytes,
                     .vector_size = debug == DEBUG_SMALL_VECTORS || debug == DEBUG_ALL ? FEW_ROWS : VECTOR_SIZE,
                     .all_hashes_equal = debug == DEBUG_EQUAL_HASHES || debug == DEBUG_ALL,
                     .spill_always = debug == DEBUG_FILES || debug == DEBUG_ALL,
                     .vfs = e->vfs,
                     .temp_number = &e->temp_number,
                     .references = &s->own->references.hooks,
                     .changed = table_changes_note,
                     .changed_arg = s,
                     .cursor_row = cursor_row,
                     .cursor_arg = s};
}

/* ---- rows as texts ---- */

static Status give_rows(Session *s, const Plan *p, const Chunk *c, StrBuf *text, SessionRow *row, void *arg)
{
    const LogicalColumns *columns = &p->physical->output;
    const Physical *root = p->physical->root;
    Str *values = ARENA_ARRAY(s->cx.arena, Str, columns->n + 1);
    size_t *ends = ARENA_ARRAY(s->cx.arena, size_t, columns->n + 1);
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    if (values == NULL || ends == NULL) {
        return ctx_nomem(&s->cx, columns->n * sizeof *values);
    }
    for (uint32_t r = 0; r < chunk_rows(c); r++) {
        uint32_t at = sel_row(c->sel, r);
        strbuf_reset(text);
        for (uint32_t i = 0; i < columns->n; i++) {
            if (!vec_is_null(&c->columns[i], at)) {
                TRY(type_out(&fx, &root->types[i], vec_at(&c->columns[i], at), text));
            }
            ends[i] = text->len;
        }
        if (text->failed) {
            return ctx_nomem(&s->cx, text->len);
        }
        for (uint32_t i = 0; i < columns->n; i++) {
            size_t begin = i > 0 ? ends[i - 1] : 0;
            values[i] = vec_is_null(&c->columns[i], at) ? (Str){0} : (Str){text->p + begin, ends[i] - begin};
        }
        TRY(row(arg, values, columns->n));
    }
    return ST_OK;
}

static Status run_rows(Session *s, Plan *p, const ExprParam *params, uint32_t n_params, SessionRow *row, void *arg,
                       uint64_t *out_changed)
{
    Exec *exec;
    StrBuf text;
    ExecEnv env = session_exec_env(s);
    env.params = params;
    env.n_params = n_params;
    plan_env(p, &env);
    TRY(plan_may_run(s, p));
    TRY(exec_start(&env, p->physical, &exec));
    strbuf_init(&text, &s->budget);
    Status st = ST_OK;
    for (ExecAnswer answer = EXEC_OUTPUT; st == ST_OK && answer != EXEC_DONE;) {
        Chunk *c = NULL;
        st = exec_next(exec, &c, &answer);
        if (st == ST_OK && c != NULL && row != NULL) {
            st = give_rows(s, p, c, &text, row, arg);
        }
    }
    strbuf_done(&text);
    *out_changed = exec_rows_changed(exec);
    exec_free(exec);
    return st;
}

Status plan_run(Session *s, Plan *p, TxnNewerRows newer, const ExprParam *params, uint32_t n_params, SessionRow *row,
                void *arg, uint64_t *out_changed)
{
    Arena arena, *outer = s->cx.arena;
    arena_init(&arena, &s->budget, 4096);
    s->cx.arena = &arena;
    TxnFresh saved = txn_fresh_begin_with(s->txn, newer);
    Status st = run_rows(s, p, params, n_params, row, arg, out_changed);
    txn_fresh_end(s->txn, saved);
    s->cx.arena = outer;
    arena_done(&arena);
    return st;
}

static Status run_and_settle(Session *s, Plan *p, SessionRow *row, void *arg, uint64_t *out_changed)
{
    const bool users_query = s->own->refreshed != 0 && s->own->refreshes_query;
    TRY(plan_run(s, p, users_query ? TXN_NEWER_HIDDEN : TXN_NEWER_SEEN, NULL, 0, row, arg, out_changed));
    return references_settle(s);
}

/* Who asks, and where names are looked for. */
typedef struct Asker {
    Oid role;
    const Oid *path;
    unsigned n_path;
} Asker;

static Asker asker_of(const CatView *v)
{
    return (Asker){v->role, v->path, v->n_path};
}

static void ask_as(CatView *v, const Asker *a)
{
    v->role = a->role;
    v->path = a->path;
    v->n_path = a->n_path;
}

static Status query(Session *s, const char *sql, const GivenRelations *over, const Asker *caller, SessionRow *row,
                    void *arg, uint64_t *out_changed)
{
    Source *source;
    Plan *p;
    TRY(source_own(s, str_from(sql), &source));
    ASSERT(source->n == 1);
    Status st = plan_new_over(s, source->statements[0].tree, source->text, NULL, 0, over, &p);
    if (st == ST_OK) {
        /* A materialized view reads what its owner may read, also through views that ask for their reader's rights. */
        s->view.role = s->own->refreshed != 0 ? caller->role : s->view.role;
        st = plan_may_run(s, p);  /* nothing is asked while it runs, */
        ask_as(&s->view, caller); /* when functions in it, of DEFAULT or CHECK, are the caller's */
        st = st == ST_OK ? run_and_settle(s, p, row, arg, out_changed) : st;
        plan_drop(s, p);
    }
    source_release(s, source);
    return st;
}

static Status own_query(Session *s, const char *sql, const GivenRelations *relations, SessionRow *row, void *arg,
                        uint64_t *out_changed)
{
    static const Oid catalog_path[] = {OID_PG_CATALOG};
    const Asker caller = asker_of(&s->view), own = {OID_ADMIN, catalog_path, 1};
    ask_as(&s->view, &own);
    s->own->own_queries++;
    Status st = query(s, sql, relations, &caller, row, arg, out_changed);
    s->own->own_queries--;
    ask_as(&s->view, &caller);
    return st;
}

Status session_query(Session *s, const char *sql, SessionRow *row, void *arg)
{
    return session_query_over(s, sql, NULL, row, arg);
}

Status session_query_over(Session *s, const char *sql, const GivenRelations *relations, SessionRow *row, void *arg)
{
    uint64_t changed;
    return own_query(s, sql, relations, row, arg, &changed);
}

Status session_refresh(Session *s, Oid view, bool from_query, const char *sql, uint64_t *out_rows)
{
    ASSERT(s->own->refreshed == 0);
    s->own->refreshed = view;
    s->own->refreshes_query = from_query;
    Status st = own_query(s, sql, NULL, NULL, NULL, out_rows);
    s->own->refreshed = 0;
    return st;
}

/* ---- permissions ---- */

Status session_has_role(Session *s, Oid role, bool *out)
{
    *out = s->superuser || role == s->role;
    return *out ? ST_OK : catalog_is_member(&s->cx, &s->view, s->role, role, CAT_PRIVILEGED, out);
}

Status session_must_own(Session *s, Oid owner, const char *kind, const char *name)
{
    bool is;
    TRY(session_has_role(s, owner, &is));
    return is ? ST_OK : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "must be owner of %s %s", kind, name);
}

Status session_must_be_superuser(Session *s, const char *text)
{
    return s->superuser ? ST_OK : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "%s", text);
}

/* ---- transactions of their own ---- */

Status session_prevent_block(Session *s, const char *command)
{
    const Block *b = &s->own->block;
    if (b->state != BLOCK_NONE) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION, "%s cannot run inside a transaction block", command);
    }
    /* Others before the same Sync: they would be committed with it. */
    if (b->pipelined || b->statements - b->only_bound > 1) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION, "%s cannot be executed within a pipeline", command);
    }
    if (s->own->running != NULL) { /* nor may those behind it roll it back */
        s->own->running->ends_text = true;
    }
    return ST_OK;
}

Status session_commit_and_restart(Session *s)
{
    const Portal *running = s->own->running;
    TRY(block_commit(s, running));
    TRY(session_prepare(s));
    return block_statement(s, running);
}
