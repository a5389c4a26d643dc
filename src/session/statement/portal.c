/*
 * session/statement/portal.c: executions: made, run chunk by chunk, given way, closed.
 *
 * Any number of portals may have an execution underway. A transaction has one view at a time (snapshot and command number): that of the
 * statement begun last, which is own->portals.live's. The others keep theirs and run under it when they are asked for more (portals_give_way, advance).
 * So a row that nobody fetches is never computed, nor locked.
 */
#include "exec/resting.h"
#include "session/access/restoring.h"
#include "session/access/hidden_rows.h"
#include "session/core.h"
#include "session/access/authors.h"
#include "session/replica/offload.h"
#include "session/cluster/distribution.h"
#include "session/routine/called.h"
#include "session/statement/trial_run.h"
#include "session/statement/direct.h"
#include "session/plan_cache/plan_tables.h"
#include "session/plan_cache/validation.h"
#include "session/statement/loop_prefetch.h"
#include "settings/compatibility.h"

enum { PORTAL_ARENA_BYTES = 8192, FIRST_ROWS = 4, MORE_ROWS = 256 };

/* ---- life ---- */

static Portal *portal_empty(Session *s)
{
    SessionPrivate *own = s->own;
    Portal *p = own->portals.spare;
    if (p != NULL) {
        Arena arena = p->arena;
        own->portals.spare = NULL;
        memset(p, 0, sizeof *p);
        p->arena = arena;
    } else {
        p = mem_alloc0(&s->budget, sizeof *p);
        if (p != NULL) {
            arena_init(&p->arena, &s->budget, PORTAL_ARENA_BYTES);
        }
    }
    return p;
}

static void list_add(Session *s, Portal *p)
{
    p->next = s->own->portals.all;
    if (p->next != NULL) {
        p->next->prev = p;
    }
    s->own->portals.all = p;
}

static void list_remove(Session *s, Portal *p)
{
    if (p->next != NULL) {
        p->next->prev = p->prev;
    }
    if (p->prev != NULL) {
        p->prev->next = p->next;
    } else {
        s->own->portals.all = p->next;
    }
}

static Plan *executed_plan(const Portal *p)
{
    return UNLIKELY(p->env.remote == &REMOTE_UNNEEDED) ? p->plan->uncut : p->plan;
}

static void end_execution(Portal *p)
{
    SessionPrivate *own = p->session->own;
    p->changed = p->exec != NULL ? exec_rows_changed(p->exec) : p->changed;
    if (UNLIKELY(p->explained.is_on)) {
        auto_explain_end(p->session, p);
    }
    plan_end(p->session, executed_plan(p), p->exec, p->broken);
    p->exec = NULL;
    if (p->called != NULL) {
        called_routines_forget(p->session, p);
    }
    remote_plan_ends(p->session, p);
    if (p->aside) {
        txn_view_drop(p->session->txn); /* it is there still: S3 */
        p->aside = false;
    }
    own->portals.live = own->portals.live == p ? NULL : own->portals.live;
}

static void end_copy(Portal *p)
{
    if (p->copy != NULL) {
        portal_copy_ops(p)->free(p->copy);
        p->copy = NULL;
    }
}

void portal_close(Session *s, Portal *p)
{
    SessionPrivate *own = s->own;
    end_execution(p);
    if (UNLIKELY(p->is_measured) && !p->broken && (s->error.status == ST_OK || p->earlier_runs != NULL)) {
        stats_portal_ended(s, p); /* its client did not ask for all rows */
    }
    if (p->holder != NULL) {
        *p->holder = NULL;
    }
    end_copy(p);
    for (uint32_t i = 0; i < p->n_rows; i++) {
        chunk_done(p->rows[i]);
    }
    exec_kept_free(p->kept);
    exec_kept_free(p->passed);
    if (p->prefetch != NULL) {
        loop_prefetch_end(p);
    }
    list_remove(s, p);
    if (p->named.name != NULL) {
        names_remove(&own->portals.named, &p->named);
    }
    own->simple.portal = own->simple.portal == p ? NULL : own->simple.portal;
    own->portals.unnamed = own->portals.unnamed == p ? NULL : own->portals.unnamed;
    s->cx.arena = s->cx.arena == &p->arena ? &own->scratch : s->cx.arena;
    plan_drop(s, p->plan);
    source_release(s, p->statement != NULL ? p->statement->source : NULL);
    arena_reset(&p->arena);
    if (own->portals.spare == NULL) {
        own->portals.spare = p;
    } else {
        arena_done(&p->arena);
        mem_free(&s->budget, p, sizeof *p);
    }
}

bool portal_is_in_use(const Portal *p)
{
    return p->active || p->pinned || p == p->session->own->portals.running;
}

void portals_drop(Session *s, uint32_t level, const Portal *keep)
{
    for (Portal *p = s->own->portals.all, *next; p != NULL && p->level >= level; p = next) { /* newest first */
        next = p->next;
        if (p != keep && !p->held && !p->active && !p->pinned) {
            portal_close(s, p);
        }
    }
}

void portals_close_all(Session *s, const Portal *keep)
{
    /* Lowered code could put cursors of its own in the place of its caller's. */
    const Oid author = keep != NULL ? authors_lowered_for(s) : 0;
    for (Portal *p = s->own->portals.all, *next; p != NULL; p = next) {
        next = p->next;
        if (p != keep && !p->active && !p->pinned && (author == 0 || author == p->opened_for)) {
            portal_close(s, p);
        }
    }
}

/* ---- parameters ---- */

static Status count_params(Session *s, const Portal *p, uint32_t given, uint32_t needed)
{
    const char *name = p->statement->prepared != NULL ? p->statement->prepared->name : "";
    return given == needed ? ST_OK
                           : err_set(&s->error, ST_PROTOCOL_VIOLATION,
                                     "bind message supplies %u parameters, but prepared statement \"%s\" requires %u",
                                     given, name, needed);
}

static Status read_params(Session *s, Portal *p, const SessionValue *values, uint32_t n)
{
    const LogicalStatement *l = p->plan->logical;
    FnCtx fx = {.cx = &s->cx, .arena = &p->arena, .facts = &s->facts};
    if (p->plan->has_variables) {
        return frame_read_variables(s, p);
    }
    TRY(count_params(s, p, n, l->n_params));
    p->params = ARENA_ARRAY(&p->arena, ExprParam, n);
    if (p->params == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *p->params);
    }
    p->n_params = n;
    for (uint32_t i = 0; i < n; i++) {
        Str text = {values[i].p, values[i].len};
        const ValueType *t = &l->params[i];
        p->params[i].is_null = text.p == NULL;
        if (text.p != NULL && values[i].native) {
            ASSERT(text.len == phys_bytes((PhysType)t->phys));
            memcpy(&p->params[i].value, text.p, text.len);
            if (t->phys == P_STR && p->statement->is_cursor) { /* it outlives the caller's values */
                const StrView v = p->params[i].value.str;
                TRY(heap_str(&p->arena, strview_ptr(&v), v.len, &p->params[i].value.str) ? ST_OK
                                                                                         : ctx_nomem(&s->cx, v.len));
            }
        } else if (text.p != NULL) {
            TRY(values[i].binary ? type_recv(&fx, t, text, &p->arena, &p->params[i].value)
                                 : type_in(&fx, t, text, &p->arena, &p->params[i].value));
        }
    }
    return ST_OK;
}

/* A plan for the values at hand may need fewer partitions, so the statement waits only for those of such a plan. */
static Status lock_members(Session *s, Portal *p, Statement *st)
{
    bool is_current = false;
    if (LIKELY(p->plan->logical->late_env == NULL)) {
        return ST_OK;
    }
    const Status status = plan_lock_members(s, p->plan, p->params, LOCK_TRY, &is_current);
    if (status == ST_WOULD_BLOCK || (status == ST_OK && !is_current)) {
        return plan_with_params(s, st, p->params, &p->plan);
    }
    return status;
}

/* Replaces the portal's plan by the variant that suits its values. Decides whether that runs, on trial or not, or a custom plan does. */
static Status choose_plan(Session *s, Portal *p, const Statement *st, bool *out_is_custom)
{
    const PlanSettings *planning = &s->own->config.planning;
    if (planning->force_custom_plan || planning->force_generic_plan) {
        *out_is_custom = planning->force_custom_plan && p->n_params > 0;
        return ST_OK;
    }
    if (p->plan->physical->guards != NULL) {
        uint64_t lacking = 0;
        TRY(plan_choose_variant(s, st, p->params, trial_run_is_possible(p), &p->plan, &lacking));
        p->is_on_trial = lacking != 0;
        p->trial_account = trial_account(lacking);
    }
    const PhysicalPlan *physical = p->plan->physical;
    if ((physical->wants_params || physical->is_in_doubt) && p->n_params > 0) {
        const bool may_try = trial_run_is_possible(p);
        p->is_on_trial = may_try && trial_run_is_due(p->plan);
        /* EXPLAIN shows the plan that runs whenever the choice matters. A serializable transaction should read no more than it must. */
        const bool needs_best_plan = physical->wants_params || p->kind != PORTAL_PLANNED || p->plan->narrow_reads;
        *out_is_custom = may_try ? !p->is_on_trial : needs_best_plan;
    }
    return ST_OK;
}

Status portal_plan(Session *s, Portal *p, Statement *st, const SessionValue *values, uint32_t n)
{
    if (s->own->frame->first_plan != NULL) {
        TRY(first_plan_take(s, s->own->frame->first_plan, st, &p->plan));
        if (p->plan != NULL) { /* A plan for the values would analyse the statement again. */
            TRY(read_params(s, p, values, n));
            return lock_members(s, p, st);
        }
    }
    TRY(plan_get_or_outline(s, st, &p->plan));
    TRY(read_params(s, p, values, n));
    bool is_custom = false;
    TRY(choose_plan(s, p, st, &is_custom));
    if (is_custom) {
        statement_count_plan(st, true);
        return plan_for_params(s, st, p->params, &p->plan);
    }
    statement_count_plan(st, false);
    return lock_members(s, p, st);
}

/* A command plans its query when it runs; by then the message that brought the values is gone. */
static Status keep_values(Session *s, Portal *p, const SessionValue *values, uint32_t n)
{
    TRY(count_params(s, p, n, p->statement->n_params));
    SessionValue *kept = n > 0 ? arena_copy(&p->arena, values, n * sizeof *values) : NULL;
    for (uint32_t i = 0; i < n; i++) {
        if (kept == NULL ||
            (values[i].p != NULL && (kept[i].p = arena_strndup(&p->arena, values[i].p, values[i].len)) == NULL)) {
            return ctx_nomem(&s->cx, values[i].len);
        }
    }
    p->values = kept;
    return ST_OK;
}

/* A simple query has no values. Below level 0.6 it is planned all the same, and fails if it comes to read one. */
static bool lacks_parameter(const Session *s, const Plan *plan, const Statement *of)
{
    return !plan->has_variables && plan->logical->n_params > of->n_params &&
           (of->n_params > 0 || setting_has_behavior(s->settings, BEHAVIOR_required_parameters));
}

Status portal_plan_query_of(Session *s, Portal *p, const Statement *of, const SessionValue *values, AstNode *query,
                            const GivenRelations *over)
{
    ASSERT(p->plan == NULL);
    const bool wants_values = !s->own->config.planning.force_generic_plan;
    const ExprParam *known = NULL; /* the first plan tells their types */
    for (bool is_current = false; !is_current;) {
        plan_drop(s, p->plan);
        p->plan = NULL;
        TRY(plan_new_unlocked(s, query, of->source->text, of->params, of->n_params, over, known, &p->plan));
        TRY(plan_may_run(s, p->plan));
        if (lacks_parameter(s, p->plan, of)) {
            return err_set(&s->error, ST_UNDEFINED_PARAMETER, "there is no parameter $%u", p->plan->logical->n_params);
        }
        const bool has_params = of->n_params > 0 || p->plan->has_variables;
        if (has_params && known == NULL) {
            TRY(read_params(s, p, values, of->n_params));
            if (wants_values && p->n_params > 0) {
                known = p->params;
                continue;
            }
        }
        TRY(plan_lock_members(s, p->plan, has_params ? p->params : NULL, LOCK_WAIT, &is_current));
    }
    return ST_OK;
}

Status portal_plan_query(Session *s, Portal *p, AstNode *query, const GivenRelations *over)
{
    return portal_plan_query_of(s, p, p->statement, p->values, query, over);
}

/* ---- making ---- */

static Status open_planned(Session *s, Portal *p, const SessionValue *values, uint32_t n_values)
{
    const bool calls = p->statement->tree->tag == AST_CALL_STMT; /* a command, whose arguments are planned */
    p->kind = calls ? PORTAL_COMMAND : PORTAL_PLANNED;
    TRY(session_prepare(s));
    TRY(portal_plan(s, p, p->statement, values, n_values));
    const LogicalColumns *output = plan_columns(p->plan);
    bool selects = p->statement->tree->tag == AST_SELECT_STMT;
    p->columns = selects || output->n > 0 ? output : NULL;
    p->modifies = !selects && !calls;
    return ST_OK;
}

static Status open_portal(Session *s, Portal *p, const SessionValue *values, uint32_t n_values)
{
    AstNode *tree = p->statement->tree;
    TRY(statement_firewall_admit(s, p->statement));
    TRY(restoring_note_statement(s, NULL));
    if (tree != NULL && tree->tag == AST_EXECUTE_STMT) {
        Statement *inner;
        SessionValue *args;
        const AstExecuteStmt *call = AST_CAST(tree, ExecuteStmt, EXECUTE_STMT);
        TRY(execute_args(s, call, p->statement->source->text, &p->arena, &inner, &args));
        (void)source_hold(inner->source);
        source_release(s, p->statement->source);
        p->statement = inner;
        return open_portal(s, p, args, inner->n_params);
    }
    if (tree == NULL) {
        p->kind = PORTAL_EMPTY;
        return ST_OK;
    }
    if (tree_is_planned(tree) || tree->tag == AST_CALL_STMT) {
        return open_planned(s, p, values, n_values);
    }
    TRY(keep_values(s, p, values, n_values));
    statement_count_plan(p->statement, false);
    p->kind = tree->tag == AST_COPY_STMT ? PORTAL_COPY : PORTAL_COMMAND;
    return command_columns(s, tree, &p->arena, &p->columns);
}

Status portal_open(Session *s, const char *name, Statement *st, const SessionValue *values, uint32_t n_values,
                   Portal **out)
{
    SessionPrivate *own = s->own;
    Portal *p = portal_empty(s);
    if (p == NULL) {
        return ctx_nomem(&s->cx, sizeof *p);
    }
    p->session = s;
    p->statement = st;
    p->level = own->block.savepoints_made;
    p->created_us = s->facts.statement_us;
    p->opened_for = authors_lowered_for(s);
    (void)source_hold(st->source);
    list_add(s, p);
    s->cx.arena = &p->arena;
    Status status = open_portal(s, p, values, n_values);
    if (status == ST_OK && name != NULL && name[0] != '\0') {
        const char *copy = arena_strdup(&p->arena, name);
        p->named.name = copy;
        if (copy == NULL || !names_add(&own->portals.named, &p->named)) {
            p->named.name = NULL;
            status = ctx_nomem(&s->cx, strlen(name));
        }
    }
    s->cx.arena = &own->scratch;
    if (status != ST_OK) {
        if (!source_is_tried_plain(st->source, &s->error)) {
            audit_statement_failed(s, p->statement, p);
        }
        portal_close(s, p);
        return status;
    }
    if (name != NULL && name[0] == '\0') {
        own->portals.unnamed = p;
    }
    *out = p;
    return ST_OK;
}

/* ---- rows that are ready ---- */

static Status new_rows(Portal *p, const ValueType *types, uint32_t n_columns, uint32_t capacity, Chunk **out)
{
    Ctx *cx = &p->session->cx;
    if (p->n_rows == p->rows_cap) {
        uint32_t cap = p->rows_cap == 0 ? 4 : p->rows_cap * 2;
        Chunk **more = ARENA_ARRAY(&p->arena, Chunk *, cap);
        if (more == NULL) {
            return ctx_nomem(cx, cap * sizeof *more);
        }
        if (p->n_rows > 0) {
            memcpy(more, p->rows, p->n_rows * sizeof *more);
        }
        p->rows = more;
        p->rows_cap = cap;
    }
    Chunk *c = ARENA_NEW(&p->arena, Chunk);
    if (c == NULL || !chunk_init(c, types, n_columns, capacity, &p->arena)) {
        return ctx_nomem(cx, sizeof *c);
    }
    p->rows[p->n_rows++] = c;
    *out = c;
    return ST_OK;
}

Status portal_add_row(Portal *p, const Str *values)
{
    const LogicalColumns *columns = p->columns;
    Chunk *c = p->n_rows > 0 ? p->rows[p->n_rows - 1] : NULL;
    if (c == NULL || c->count == c->capacity) {
        ValueType *types = ARENA_ARRAY(&p->arena, ValueType, columns->n);
        if (types == NULL) {
            return ctx_nomem(&p->session->cx, columns->n * sizeof *types);
        }
        for (uint32_t i = 0; i < columns->n; i++) {
            types[i] = columns->v[i].type;
        }
        TRY(new_rows(p, types, columns->n, c == NULL ? FIRST_ROWS : MORE_ROWS, &c));
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        Vector *v = &c->columns[i];
        if (values[i].p == NULL) {
            vec_set_null(v, c->count);
        } else if (!heap_str(&v->heap, values[i].p, values[i].len, vec_at(v, c->count))) {
            return ctx_nomem(&p->session->cx, values[i].len);
        }
    }
    c->count++;
    return ST_OK;
}

Status portal_keep(Portal *p, const ValueType *types, const Chunk *from, uint32_t skip, uint32_t n)
{
    if (p->kept == NULL) {
        const ExecEnv env = session_exec_env(p->session);
        uint32_t n_places = p->scrolls ? p->plan->physical->n_places : 0;
        TRY(exec_kept_new(&env, types, p->columns->n + n_places, &p->kept));
    }
    return exec_kept_add(p->kept, from, skip, n);
}

static Status keep_rest(Portal *p, const Chunk *c, uint32_t skip)
{
    return portal_keep(p, p->plan->physical->root->types, c, skip, chunk_rows(c) - skip);
}

typedef struct Step {
    Portal *portal;
    Chunk **out_chunk;
    ExecAnswer *out_answer;
} Step;

static Status make_step(void *arg)
{
    const Step *step = arg;
    Portal *p = step->portal;
    return LIKELY(p->feed == NULL) ? exec_next(p->exec, step->out_chunk, step->out_answer)
                                   : param_rows_next(p, step->out_chunk, step->out_answer);
}

/* The query of a cursor is code of the role that has opened it. */
static Status next_of_execution(Portal *p, Chunk **out_chunk, ExecAnswer *out_answer)
{
    Session *s = p->session;
    Step step = {p, out_chunk, out_answer};
    if (LIKELY(p->plan == NULL || p->plan->key.names.role == s->role)) {
        return make_step(&step);
    }
    const AuthoredCode code = {.author = p->plan->key.names.role, .is_cursor = true, .is_binding = p->opened_for != 0};
    return authors_run(s, &code, make_step, &step);
}

Status portal_advance(Portal *p, Chunk **out_chunk, ExecAnswer *out_answer)
{
    Txn *txn = p->session->txn;
    Frame *frame = p->session->own->frame;
    Portal *outer = frame->computing;
    Status st = ST_OK;
    exec_follow_settings(p->exec, settings_serial(p->session->settings));
    frame->computing = p;
    if (!p->aside) {
        st = next_of_execution(p, out_chunk, out_answer);
    } else {
        const TxnView others = txn_view_swap(txn, p->view);
        st = next_of_execution(p, out_chunk, out_answer);
        p->view = txn_view_swap(txn, others);
    }
    frame->computing = outer;
    return st;
}

Status portal_collect(Portal *p)
{
    Session *s = p->session;
    Arena *outer = s->cx.arena;
    const bool was_active = p->active;
    s->cx.arena = &p->arena;
    p->active = true;
    auto_explain_resume(&p->explained);
    Status st = p->chunk != NULL && p->given < chunk_rows(p->chunk) ? keep_rest(p, p->chunk, p->given) : ST_OK;
    exec_want(p->exec, UINT32_MAX);
    for (ExecAnswer answer = EXEC_OUTPUT; st == ST_OK && answer != EXEC_DONE;) {
        Chunk *c = NULL;
        st = portal_advance(p, &c, &answer);
        if (st == ST_OK && c != NULL && p->columns != NULL) {
            st = keep_rest(p, c, 0);
        }
    }
    st = st == ST_OK ? references_settle(s) : st;
    st = st == ST_OK ? portal_audit(s, p) : st;
    s->cx.arena = outer;
    p->active = was_active;
    if (st != ST_OK) {
        return st; /* the transaction fails, and the portal with it */
    }
    end_execution(p);
    p->kind = PORTAL_ROWS;
    p->chunk = NULL;
    p->given = 0;
    return ST_OK;
}

void portals_give_way(Session *s, const Portal *running)
{
    Portal *live = s->own->portals.live;
    if (live != NULL && live != running) {
        live->view = txn_view_keep(s->txn);
        live->aside = true;
        s->own->portals.live = NULL;
    }
}

Status portal_hold(Portal *p)
{
    if (p->exec != NULL) {
        TRY(portal_collect(p));
    }
    end_execution(p); /* one that scrolls has kept its view */
    p->held = true;
    p->held_by = p->session->own->block.n_ended;
    return ST_OK;
}

Status portals_hold(Session *s)
{
    for (Portal *p = s->own->portals.all; p != NULL; p = p->next) {
        if (p->holds && !p->held && !p->broken) {
            TRY(portal_hold(p));
        }
    }
    return ST_OK;
}

void portals_unhold(Session *s)
{
    for (Portal *p = s->own->portals.all; p != NULL; p = p->next) {
        p->held &= p->held_by != s->own->block.n_ended;
    }
}

/* ---- running ---- */

/* ST_RETRY: shards have moved since the plan was made. */
static Status try_begin_planned(Session *s, Portal *p)
{
    TRY(session_prepare(s));
    if (p->plan->locked_serial != s->own->block.serial) { /* there was a definition since Bind */
        Plan *now;
        TRY(plan_get_unlocked(s, p->statement, &now));
        bool same = now == p->plan || now->physical->output.n == p->plan->physical->output.n;
        plan_drop(s, p->plan);
        p->plan = now;
        if (!same) {
            return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "cached plan must not change result type");
        }
        TRY(lock_members(s, p, p->statement));
        p->columns = p->columns != NULL ? &p->plan->physical->output : NULL;
    }
    if (block_is_read_only(s)) {
        TRY(block_may_change(s, p->plan->logical, tree_command(s, p->statement->tree)));
    }
    TRY(block_statement(s, p));
    if (UNLIKELY(p->plan->is_rewritten)) {
        return rewritten_run(s, p);
    }
    p->env = session_exec_env(s);
    p->env.params = p->params;
    p->env.n_params = p->n_params;
    s->own->portals.live = p;
    const Status st = remote_plan_begins(s, p->plan, p, TXN_NEWER_HIDDEN, &p->env);
    if (UNLIKELY(st == ST_END)) {
        s->own->portals.live = NULL;
        p->kind = PORTAL_ROWS;
        return ST_OK;
    }
    TRY(st);
    TRY(UNLIKELY(s->own->log.explains) ? auto_explain_start(s, p) : plan_start(s, executed_plan(p), &p->env, &p->exec));
    if (UNLIKELY(p->statement->is_cursor)) { /* Thousands may stay open. */
        exec_trim(p->exec);
    }
    return ST_OK;
}

static Status begin_planned(Session *s, Portal *p)
{
    Status st = try_begin_planned(s, p);
    while (UNLIKELY(st == ST_RETRY) && s->engine->links != NULL && s->error.status == ST_OK) { /* once for each change of a map */
        s->own->portals.live = NULL;
        TRY(ctx_poll(&s->cx));
        st = try_begin_planned(s, p);
    }
    return st;
}

static Status begin_copy(Session *s, Portal *p)
{
    const AstCopyStmt *stmt = AST_CAST(p->statement->tree, CopyStmt, COPY_STMT);
    TRY(session_prepare(s));
    TRY(block_statement(s, p));
    TRY(portal_copy_ops(p)->open(s, stmt, p->statement->source->text, &p->copy));
    if (!portal_copy_ops(p)->uses_client(p->copy)) {
        TRY(portal_copy_ops(p)->run(p->copy));
        p->copy_done = true;
    }
    return ST_OK;
}

static Status begin(Session *s, Portal *p)
{
    p->begun = true;
    if (UNLIKELY(s->own->log.statements != LOG_STATEMENT_NONE) && !s->own->frame->in_routine) {
        session_log_statement(s, p->statement->tree, p);
    }
    audit_portal_begins(s, p);
    TRY(restoring_note_statement(s, p->statement->tree));
    switch (p->kind) {
    case PORTAL_PLANNED:
        if (p->exec == NULL) {
            return begin_planned(s, p);
        }
        s->own->block.only_bound--; /* begin_at_bind */
        break;
    case PORTAL_COPY: return begin_copy(s, p);
    case PORTAL_COMMAND: TRY(command_run(s, p)); return portal_audit(s, p);
    case PORTAL_EMPTY:
    case PORTAL_ROWS: break;
    }
    return ST_OK;
}

/* "SELECT 5", without the cost of a format: every statement passes here. */
static void counted_tag(Portal *p, const char *verb, uint64_t n)
{
    char digits[20];
    size_t len = strlen(verb), i = sizeof digits;
    do {
        digits[--i] = (char)('0' + n % 10);
        n /= 10;
    } while (n != 0);
    memcpy(p->tag, verb, len);
    p->tag[len] = ' ';
    memcpy(p->tag + len + 1, digits + i, sizeof digits - i);
    p->tag[len + 1 + sizeof digits - i] = '\0';
}

static void make_tag(Portal *p, uint64_t rows)
{
    if (p->kind == PORTAL_COPY) {
        counted_tag(p, "COPY", portal_copy_ops(p)->rows(p->copy));
    } else if (p->kind != PORTAL_COMMAND && p->plan != NULL) {
        const AstNode *tree = p->statement->tree;
        const char *verb = tree->tag == AST_INSERT_STMT   ? "INSERT 0"
                           : tree->tag == AST_UPDATE_STMT ? "UPDATE"
                           : tree->tag == AST_DELETE_STMT ? "DELETE"
                           : tree->tag == AST_MERGE_STMT  ? "MERGE"
                                                          : "SELECT";
        /* What gives rows counts those of the last run, also with RETURNING. */
        counted_tag(p, verb, p->columns == NULL ? p->changed : rows);
    }
}

const char *portal_tag_when_read(Portal *p)
{
    ASSERT(p->exec == NULL);
    const uint32_t in_chunk = p->chunk != NULL ? chunk_rows(p->chunk) - p->given : 0;
    make_tag(p, p->run_rows + in_chunk + exec_kept_count(p->kept) - p->kept_at);
    return p->tag;
}

/* The last row is out: gives back what the execution held, and ends what was implicit. */
static Status finish(Session *s, Portal *p)
{
    if (p == s->own->portals.running) {
        TRY(hidden_rows_check(s));
    }
    TRY(portal_audit(s, p));
    end_execution(p);
    if (UNLIKELY(s->own->cluster.coordinator != NULL)) {
        TRY(distribution(s)->export_snapshot(s));
    }
    make_tag(p, p->run_rows);
    end_copy(p);
    p->done = true;
    if (s->txn != NULL && s->own->portals.live == NULL && !s->own->frame->keeps_view) { /* a cursor may go on reading */
        txn_statement_end(s->txn);
    }
    if (UNLIKELY(s->own->log.logs_durations) && !s->own->frame->in_routine) {
        session_log_duration(s, p);
    }
    if (p == s->own->portals.running) { /* the end of a cursor is not that of the FETCH */
        role_turn_end(&s->own->role_share);
        timer_disarm(&s->own->timers, TIMER_STATEMENT);
    }
    s->own->block.pipelined |= s->own->block.begun && p->kind != PORTAL_EMPTY;
    BlockState state = s->own->block.state;
    TRY(p->ends_text && !p->held && (state == BLOCK_NONE || state == BLOCK_IMPLICIT) ? block_commit(s, p) : ST_OK);
    if (p->is_measured) {
        stats_portal_ended(s, p);
    }
    return ST_OK;
}

/* Whole chunks as they are; of others a selection. */
static Status give(Portal *p, uint64_t max_rows, Chunk **out_chunk)
{
    uint32_t rows = chunk_rows(p->chunk), n = rows - p->given;
    if (max_rows != 0 && n > max_rows - p->run_rows) {
        n = (uint32_t)(max_rows - p->run_rows);
    }
    p->slice = *p->chunk;
    if (n < rows) {
        if (p->slice_rows == NULL) {
            p->slice_rows = ARENA_ARRAY(&p->arena, uint16_t, VECTOR_SIZE);
            if (p->slice_rows == NULL) {
                return ctx_nomem(&p->session->cx, VECTOR_SIZE * sizeof(uint16_t));
            }
        }
        for (uint32_t i = 0; i < n; i++) {
            p->slice_rows[i] = (uint16_t)sel_row(p->chunk->sel, p->given + i);
        }
        p->slice.sel = p->slice_rows;
        p->slice.sel_count = n;
    }
    p->given += n;
    p->run_rows += n;
    *out_chunk = &p->slice;
    return n > 0 && p->exec != NULL && p->plan->physical->n_places > 0
               ? cursor_note_row(p, p->chunk, sel_row(p->chunk->sel, p->given - 1))
               : ST_OK;
}

/* The next chunk that has rows, or NULL at the end. */
static Status fetch(Portal *p, uint64_t max_rows)
{
    p->chunk = NULL;
    p->given = 0;
    if (p->rows_at < p->n_rows) {
        p->chunk = p->rows[p->rows_at++];
        return ST_OK;
    }
    if (p->kept_at < exec_kept_count(p->kept)) {
        TRY(exec_kept_read(p->kept, p->kept_at, &p->chunk, &p->given));
        p->kept_at += chunk_rows(p->chunk) - p->given;
        return ST_OK;
    }
    if (p->exec == NULL) {
        return ST_OK;
    }
    uint64_t wanted = max_rows == 0 ? UINT32_MAX : max_rows - p->run_rows;
    exec_want(p->exec, wanted < UINT32_MAX ? (uint32_t)wanted : UINT32_MAX);
    for (ExecAnswer answer = EXEC_OUTPUT; answer != EXEC_DONE;) {
        Chunk *c = NULL;
        TRY(portal_advance(p, &c, &answer));
        ASSERT(answer != EXEC_BLOCKED); /* only COPY's executions wait for rows */
        if (c != NULL && p->columns != NULL) {
            p->chunk = c;
            return ST_OK;
        }
    }
    return references_settle(p->session);
}

static Status fetch_timed(Portal *p, uint64_t max_rows)
{
    auto_explain_resume(&p->explained);
    const Status st = fetch(p, max_rows);
    auto_explain_pause(&p->explained);
    return st;
}

/* Before each step: commands, and rows that are ready, come without any operator that would poll. */
static Status check_interrupts(Session *s)
{
    return UNLIKELY(interrupts_pending(s)) ? ctx_interrupted(&s->cx) : ST_OK;
}

/* role_max_statements. COMMIT and ROLLBACK free locks, so transaction control never queues. */
static Status take_turn(Session *s, const Portal *p)
{
    const AstNode *tree = p->statement->tree;
    const bool counts = p == s->own->portals.running && tree != NULL && tree->tag != AST_TRANSACTION_STMT;
    return counts && s->own->role_share.turn == TURN_NONE ? role_turn_await(s) : ST_OK;
}

/* In a cluster, a follower may compute the rows in place of the execution. */
static Status offer_to_follower(Session *s, Portal *p)
{
    bool is_done = false;
    auto_explain_resume(&p->explained);
    TRY(offload_try(s, p, &is_done));
    if (is_done) {
        p->explained.analyzes = false;
        end_execution(p);
        p->kind = PORTAL_ROWS;
    }
    return ST_OK;
}

static Status next(Session *s, Portal *p, uint64_t max_rows, Chunk **out_chunk, PortalState *out_state)
{
    *out_chunk = NULL;
    *out_state = PORTAL_DONE;
    /* Repeating the tag of a statement without a result would claim that it ran again. */
    bool spent = p->done && p->told && p->columns == NULL && p->kind != PORTAL_EMPTY;
    if (p->broken || spent) {
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "portal \"%s\" cannot be run",
                       p->named.name != NULL ? p->named.name : "");
    }
    if (p->done) {
        if (p->columns != NULL && p->told) { /* run once more */
            p->run_rows = 0;
            make_tag(p, p->run_rows);
        }
        p->told = true;
        return ST_OK;
    }
    TRY(check_interrupts(s));
    TRY(UNLIKELY(s->own->role_share.statements_max != 0) ? take_turn(s, p) : ST_OK);
    if (!p->begun) {
        TRY(block_admits(s, p->statement->tree));
        if (p == s->own->portals.running) {
            stats_portal_begins(s, p);
        }
        TRY(begin(s, p));
        TRY(UNLIKELY(s->engine->cluster != NULL) && max_rows == 0 && p->exec != NULL && p->env.remote == NULL ? offer_to_follower(s, p) : ST_OK);
        /* A SELECT can have rows before its WITH has changed any, and its audit record needs the transaction's id. */
        if ((max_rows != 0 || (p->audit.due != 0 && !p->modifies)) && p->exec != NULL && p->plan->logical->changes) {
            TRY(portal_collect(p)); /* changes are made in full, however few of their rows are asked for */
        }
    }
    if (p->copy != NULL && !p->copy_done) {
        *out_state = portal_copy_ops(p)->is_from(p->copy) ? PORTAL_WANTS_COPY : PORTAL_HAS_COPY;
        return ST_OK;
    }
    if (max_rows != 0 && p->run_rows == max_rows) {
        if (p == s->own->portals.running) {
            TRY(hidden_rows_check(s));
        }
        if (p->is_measured) {
            stats_portal_suspended(s, p);
        }
        p->run_rows = 0;
        *out_state = PORTAL_SUSPENDED;
        if (p == s->own->portals.running) {
            session_idle(s);
        }
        return ST_OK;
    }
    if (UNLIKELY(p->is_on_trial) && p->exec != NULL && p->plan->physical->may_be_abandoned) {
        TRY(trial_run(p, max_rows));
    }
    if (p->chunk == NULL || p->given == chunk_rows(p->chunk)) {
        TRY(UNLIKELY(p->explained.is_on) ? fetch_timed(p, max_rows) : fetch(p, max_rows));
    }
    if (p->chunk != NULL) {
        /* Rows may outlive their transaction, but writing an enum or a regclass needs one. Direct callers have session_write_value. */
        if (UNLIKELY(s->txn == NULL) && p->kept != NULL && p->holder == NULL) {
            TRY(block_admits(s, p->statement->tree));
            TRY(session_prepare(s));
        }
        TRY(portal_audit(s, p));
        *out_state = PORTAL_READY;
        return give(p, max_rows, out_chunk);
    }
    p->told = true;
    return finish(s, p);
}

Status portal_start(Session *s, Portal *p)
{
    Arena *outer = s->cx.arena;
    s->cx.arena = &p->arena;
    p->active = true;
    Status st = begin(s, p);
    p->active = false;
    s->cx.arena = outer;
    if (st != ST_OK) {
        audit_statement_failed(s, p->statement, p);
    }
    return st;
}

/* next, for a portal that runs inside another statement. */
static Status step(Session *s, Portal *p, uint64_t max_rows, Chunk **out_chunk)
{
    Arena *outer = s->cx.arena;
    PortalState state;
    if (p->active || p == s->own->portals.running) {
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "portal \"%s\" cannot be run",
                       p->named.name != NULL ? p->named.name : "");
    }
    s->cx.arena = &p->arena;
    p->active = true;
    Status st = next(s, p, max_rows, out_chunk, &state);
    st = st == ST_OK && p->keeps_passed && *out_chunk != NULL ? cursor_note_passed(p, *out_chunk) : st;
    p->active = false;
    s->cx.arena = outer;
    if (st != ST_OK) { /* it stopped half-way: ROLLBACK TO does not make it go on */
        audit_statement_failed(s, p->statement, p);
        p->broken = true;
        end_execution(p);
    }
    p->position += st == ST_OK && *out_chunk != NULL ? chunk_rows(*out_chunk) : 0;
    return st;
}

Status portal_take(Session *s, Portal *p, uint64_t n, Portal *to, uint64_t *out_n)
{
    Chunk *c = NULL;
    *out_n = 0;
    do {
        TRY(step(s, p, n, &c));
        if (c != NULL) {
            *out_n += chunk_rows(c);
            TRY(to != NULL ? portal_keep(to, p->plan->physical->root->types, c, 0, chunk_rows(c)) : ST_OK);
        }
    } while (c != NULL);
    return ST_OK;
}

Status portal_pull(Session *s, Portal *p, uint64_t n, const Chunk **out_chunk)
{
    Chunk *c = NULL;
    TRY(step(s, p, n, &c));
    p->run_rows = 0;
    *out_chunk = c;
    return ST_OK;
}

/* What ran and failed can never go on, also where a savepoint keeps the portal. */
static Status leave(Session *s, Portal *p, Status st)
{
    s->cx.arena = &s->own->scratch;
    s->own->portals.running = NULL;
    if (p->copy != NULL && st == ST_OK && portal_copy_ops(p)->is_from(p->copy) && !p->copy_done) {
        ctx_note_wait(&s->cx, WAIT_CLIENT);
    }
    if (st != ST_OK) {
        audit_statement_failed(s, p->statement, p);
        p->broken = true;
        end_execution(p);
        portal_add_error_parameters(s, p);
        const char *command = p->statement->tree != NULL ? tree_command(s, p->statement->tree) : NULL;
        st = session_leave(s, st); /* it may free the portal */
        s->own->log.failed_command = command;
        return st;
    }
    return ST_OK;
}

static void enter(Session *s, Portal *p)
{
    session_enter(s);
    ctx_note_wait(&s->cx, WAIT_NONE);
    s->cx.arena = &p->arena;
    s->own->portals.running = p;
}

Status portal_next(Portal *p, uint64_t max_rows, Chunk **out_chunk, PortalState *out_state)
{
    Session *s = p->session;
    enter(s, p);
    p->keeps_passed &= p->scrolls; /* These rows are not copied. */
    return leave(s, p, SESSION_GUARDED(s, next(s, p, max_rows, out_chunk, out_state)));
}

/* ---- COPY ---- */

bool portal_is_copy_from(const Portal *p, bool *out_binary, uint32_t *out_columns)
{
    bool is = p->copy != NULL && portal_copy_ops(p)->is_from(p->copy);
    if (is) {
        *out_binary = portal_copy_ops(p)->is_binary(p->copy);
        *out_columns = portal_copy_ops(p)->columns(p->copy);
    }
    return is;
}

bool portal_is_copy_to(const Portal *p, bool *out_binary, uint32_t *out_columns)
{
    bool is = p->copy != NULL && !portal_copy_ops(p)->is_from(p->copy);
    if (is) {
        *out_binary = portal_copy_ops(p)->is_binary(p->copy);
        *out_columns = portal_copy_ops(p)->columns(p->copy);
    }
    return is;
}

Status portal_copy_data(Portal *p, const char *data, size_t len)
{
    Session *s = p->session;
    enter(s, p);
    Status st = check_interrupts(s);
    return leave(s, p, st == ST_OK ? SESSION_GUARDED(s, portal_copy_ops(p)->write(p->copy, data, len)) : st);
}

Status portal_copy_catch_up(Portal *p)
{
    Session *s = p->session;
    enter(s, p);
    Status st = check_interrupts(s);
    if (st == ST_OK) {
        st = SESSION_GUARDED(s, portal_copy_ops(p)->catch_up(p->copy));
    }
    return leave(s, p, st);
}

Status portal_copy_end(Portal *p, const char *failure)
{
    Session *s = p->session;
    enter(s, p);
    Status st = failure != NULL ? err_set(&s->error, ST_QUERY_CANCELED, "COPY from stdin failed: %s", failure)
                                : SESSION_GUARDED(s, portal_copy_ops(p)->finish(p->copy));
    if (st == ST_OK) {
        p->copy_done = true;
        st = SESSION_GUARDED(s, finish(s, p));
    }
    return leave(s, p, st);
}

Status portal_copy_next(Portal *p, Str *out_data)
{
    Session *s = p->session;
    enter(s, p);
    Status st = check_interrupts(s);
    st = st == ST_OK ? SESSION_GUARDED(s, portal_copy_ops(p)->read(p->copy, out_data)) : st;
    st = st == ST_OK && UNLIKELY(p->audit.due != 0) ? SESSION_GUARDED(s, audit_portal_record(s, p)) : st;
    if (st == ST_OK && out_data->len == 0) {
        p->copy_done = true;
        st = SESSION_GUARDED(s, finish(s, p));
    }
    return leave(s, p, st);
}

/* ---- small things ---- */

const LogicalColumns *portal_columns(const Portal *p)
{
    return p->columns;
}

const char *portal_tag(const Portal *p)
{
    return p->tag;
}

char *portal_tag_buffer(Portal *p)
{
    return p->tag;
}

Str portal_source_text(const Portal *p)
{
    return p->statement->source->text;
}

void *portal_note(Portal *p, size_t bytes)
{
    if (p->note == NULL) {
        p->note = arena_alloc0(&p->arena, bytes);
    }
    return p->note;
}

Status portal_find(Session *s, const char *name, Portal **out)
{
    Portal *p = name[0] == '\0' ? s->own->portals.unnamed : (Portal *)(void *)names_find(&s->own->portals.named, name);
    if (p == NULL && name[0] != '\0' && s->own->block.state == BLOCK_FAILED) { /* The failure has closed it. */
        return err_set(&s->error, ST_IN_FAILED_SQL_TRANSACTION,
                       "current transaction is aborted, commands ignored until end of transaction block");
    }
    if (p == NULL) {
        return err_set(&s->error, ST_INVALID_CURSOR_NAME, "portal \"%s\" does not exist", name);
    }
    *out = p;
    return ST_OK;
}

Status session_portal(Session *s, const char *name, Portal **out_portal)
{
    session_enter(s);
    return session_leave(s, portal_find(s, name, out_portal));
}

Status session_execute(Session *s, const char *name, Portal **out_portal)
{
    TRY(session_portal(s, name, out_portal));
    Portal *p = *out_portal;
    if (s->own->request.underway && !p->begun) {
        interrupts_statement_begins(s); /* Bind has done the rest */
    } else {
        session_running_prepared(s, p->statement);
    }
    /* Refused before it runs, the portal can go on after ROLLBACK TO. */
    return UNLIKELY(s->own->block.state == BLOCK_FAILED) ? session_leave(s, block_admits(s, p->statement->tree))
                                                         : ST_OK;
}

void session_close_portal(Session *s, const char *name)
{
    Portal *p = name[0] == '\0' ? s->own->portals.unnamed : (Portal *)(void *)names_find(&s->own->portals.named, name);
    if (p != NULL) {
        portal_close(s, p);
    }
}

/* A query that changes nothing has its view and uses its tables from Bind on, as in PostgreSQL. All else begins with Execute. */
static Status begin_at_bind(Session *s, const Statement *st, Portal *p)
{
    if (p->kind != PORTAL_PLANNED || st->tree->tag != AST_SELECT_STMT || p->plan->logical->changes) {
        return ST_OK;
    }
    s->cx.arena = &p->arena;
    Status status = begin_planned(s, p);
    s->cx.arena = &s->own->scratch;
    if (status != ST_OK) {
        audit_statement_failed(s, st, p);
        portal_close(s, p);
        return status;
    }
    s->own->block.only_bound++;
    return ST_OK;
}

static Status bind(Session *s, const char *portal, const char *statement, const SessionValue *params, uint32_t n_params,
                   Portal **out_portal)
{
    Statement *st;
    TRY(statement_find(s, statement, &st));
    session_running_prepared(s, st);
    TRY(block_admits(s, st->tree));
    if (portal[0] == '\0') {
        session_close_portal(s, portal);
    } else if (names_find(&s->own->portals.named, portal) != NULL) {
        return err_set(&s->error, ST_DUPLICATE_CURSOR, "cursor \"%s\" already exists", portal);
    } else {
        cursor_wants_places(s, st);
    }
    Portal *p = NULL;
    TRY(portal_open(s, portal, st, params, n_params, &p));
    TRY(begin_at_bind(s, st, p));
    if (UNLIKELY(s->own->log.logs_durations)) {
        session_log_bind(s, p);
    }
    *out_portal = p;
    return ST_OK;
}

Status session_bind(Session *s, const char *portal, const char *statement, const SessionValue *params,
                    uint32_t n_params, Portal **out_portal)
{
    session_settings_refresh(s->settings);
    session_enter(s);
    return session_leave(s, SESSION_GUARDED(s, bind(s, portal, statement, params, n_params, out_portal)));
}
