/*
 * session/statement/frame.c: the stack of frames, and running statements in them (frame.h).
 */
#include "os/thread.h"
#include "session/access/restoring.h"
#include "session/core.h"
#include "session/cluster/distribution.h"
#include "session/plan_cache/plan_tables.h"
#include "session/plan_cache/validation.h"
#include "settings/undo.h"
#include "txn/deferred.h"

enum { FRAME_ARENA_BYTES = 4096 };

static const Oid CATALOG_PATH[] = {OID_PG_CATALOG};

/* ---- who runs a statement ---- */

static Identity identity_of(const Session *s)
{
    return (Identity){.role = s->view.role,
                      .user = s->role,
                      .superuser = s->superuser,
                      .path = s->view.path,
                      .n_path = s->view.n_path};
}

static void set_path(Session *s, const Oid *path, unsigned n_path)
{
    s->view.path = path;
    s->view.n_path = n_path;
}

static void set_user(Session *s, Oid user, bool superuser)
{
    s->role = s->sys.role = user;
    s->superuser = superuser;
}

static bool runs_routine(const FrameOptions *o)
{
    return o->snapshot >= FRAME_AS_CLIENT && !o->savepoint;
}

static bool runs_function(const FrameOptions *o)
{
    return o->snapshot > FRAME_AS_CLIENT;
}

/* Switches the session to the role and the search path that the new frame's options ask for. */
static Status assume_identity(Session *s, Frame *f)
{
    FrameOptions *o = &f->options;
    ASSERT(!o->becomes_user || o->role != 0);
    if (runs_function(o) && o->role == 0 && s->view.role != s->role) { /* called by the action of a foreign key */
        o->role = s->view.role;
        o->becomes_user = true;
    }
    if (o->becomes_user) {
        f->user = o->role;
        f->author = 0;
    }
    if (o->becomes_user && o->role != s->role) {
        CatObject role;
        TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, o->role, &role));
        set_user(s, o->role, role.superuser);
        s->own->names.are_old = true; /* "$user", and which schemas may be searched */
    }
    if (o->role != 0) {
        s->view.role = o->role;
        f->caller = 0;
    }
    if (o->catalog_path) {
        set_path(s, CATALOG_PATH, ARRAY_LEN(CATALOG_PATH));
    } else if (runs_function(o)) {
        set_path(s, s->own->names.path.v, (unsigned)s->own->names.path.n);
    }
    return ST_OK;
}

/* Restores only what the frame has set: a SET ROLE or SET search_path in a DO block outlasts the block. */
static void restore_identity(Session *s, const Frame *f)
{
    if (f->options.becomes_user && s->role != f->outer.user) {
        set_user(s, f->outer.user, f->outer.superuser);
        s->own->names.are_old = true;
    }
    if (f->options.role != 0) {
        s->view.role = f->outer.role;
    }
    if (f->outer.path == CATALOG_PATH) {
        set_path(s, CATALOG_PATH, ARRAY_LEN(CATALOG_PATH));
    } else if (f->options.catalog_path) {
        set_path(s, s->own->names.path.v, (unsigned)s->own->names.path.n); /* the array may have moved */
    }
}

/* ---- the view of the statement below (R5) ---- */

static Status keep_view(Session *s, Frame *f)
{
    TRY(block_need(s));
    if (txn_snapshot_ts(s->txn).v == 0) { /* as when a trigger fires at COMMIT */
        txn_statement(s->txn);
    }
    f->read_only = f->options.snapshot == FRAME_READ_ONLY;
    f->outer_view = txn_nested_begin(s->txn, f->read_only);
    f->outer_live = s->own->portals.live;
    f->keeps_view = true;
    s->own->portals.live = NULL;
    return ST_OK;
}

static void restore_view(Session *s, const Frame *f)
{
    portals_give_way(s, NULL); /* a cursor that the function has opened */
    txn_nested_end(s->txn, f->outer_view);
    s->own->portals.live = f->outer_live;
}

/* ---- an owner's code, run for another role ---- */

void frame_confine(Frame *f)
{
    f->confined = true;
    f->settings_mark = settings_mark(f->session->settings);
}

Status frame_refuse_if_confined(Session *s, const char *action)
{
    return s->own->frame->confined
               ? err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "cannot %s within security-restricted operation", action)
               : ST_OK;
}

static void end_confinement(Session *s, const Frame *f)
{
    if (f->confined && !f->parent->confined && settings_mark(s->settings) > f->settings_mark) {
        settings_undo_to(s->settings, f->settings_mark);
        facts_from_settings(s);
    }
}

/* ---- the stack ---- */

void frames_init(Session *s)
{
    s->own->root_frame = (Frame){.session = s};
    s->own->frame = &s->own->root_frame;
    in_use_reset(s);
}

static void free_top(Session *s)
{
    Frame *f = s->own->frame;
    if (runs_function(&f->options) && f->keeps_view) {
        restore_view(s, f);
    }
    end_confinement(s, f);
    restore_identity(s, f);
    s->own->frame = f->parent;
    catalog_record_reads(&s->view, f->outer_reads);
    s->cx.arena = f->outer_arena;
    arena_done(&f->arena);
    mem_free(&s->budget, f, sizeof *f);
}

void frames_abandon(Session *s)
{
    while (s->own->frame->parent != NULL) {
        free_top(s);
        s->cx.arena = &s->own->scratch; /* the outer arena may have been on the stack that was left */
    }
    s->own->frame->computing = NULL;
    in_use_reset(s);
    s->own->access.n_safe_paths = s->own->access.n_maintained = 0;
    s->own->frame->caller = 0;
    s->own->frame->filters_rows = false;
    s->view.oid_tape = NULL;
    s->view.former_owner = 0;
    session_record_reads(s);
    for (Portal *p = s->own->portals.all; p != NULL; p = p->next) {
        p->active = p->pinned = false;
    }
}

const Portal *frames_portal(const Session *s)
{
    const Frame *f = s->own->frame;
    while (f->parent != NULL && f->portal == NULL) {
        f = f->parent;
    }
    return f->portal != NULL ? f->portal : s->own->portals.running;
}

const Plan *frames_plan(const Frame *f)
{
    while (f->plan == NULL && f->portal == NULL && f->computing == NULL && f->parent != NULL) {
        f = f->parent;
    }
    const Portal *portal = f->computing != NULL ? f->computing : frames_portal(f->session);
    if (f->plan != NULL || portal == NULL) {
        return f->plan;
    }
    return portal->copy != NULL ? portal_copy_ops(portal)->plan(portal->copy) : portal->plan;
}

/* Initializes the fields that a new frame takes over from its parent, as far as its options allow. */
static void inherit(Frame *f, const Frame *parent)
{
    const FrameOptions *o = &f->options;
    f->user = parent->user;
    f->is_lowered = parent->is_lowered;
    f->author = parent->author;
    f->caller = parent->caller;
    f->filters_rows = parent->filters_rows;
    f->serves_key = parent->serves_key || o->serves_key;
    f->restores = parent->parent != NULL ? parent->restores : restoring_is_on(f->session);
    f->confined = parent->confined;
    f->n_defined = runs_function(o) ? f->session->own->in_use.defined.n : parent->n_defined;
    if (o->refreshed != 0) {
        frame_confine(f);
    }
    f->written = UINT64_MAX;
    f->in_routine = parent->in_routine || runs_routine(o);
    f->tables = runs_routine(o) ? o->over : NULL;
    if (runs_function(o)) {
        f->restricted = false;
        return;
    }
    f->keeps_view = parent->keeps_view;
    if (o->snapshot == FRAME_AS_CLIENT && o->savepoint) {
        f->read_only = parent->read_only;
        f->outer_view = parent->outer_view;
        f->tables = parent->tables;
    }
}

Status frame_push(Session *s, const FrameOptions *options, Frame **out_frame)
{
    Frame *parent = s->own->frame;
    if (parent->depth == FRAME_DEPTH_MAX || !os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(&s->error, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(s->txn != NULL ? txn_write_deferred(&s->cx, s->txn) : ST_OK); /* the frame's statements may see their rows */
    TRY(UNLIKELY(s->own->cluster.shard_writes != NULL) && !options->leaves_events ? distribution(s)->writes_send(s)
                                                                                  : ST_OK);
    Frame *f = mem_alloc(&s->budget, sizeof *f);
    if (f == NULL) {
        return ctx_nomem(&s->cx, sizeof *f);
    }
    *f = (Frame){.session = s,
                 .parent = parent,
                 .depth = parent->depth + 1,
                 .options = *options,
                 .restricted = parent->restricted || options->internal,
                 .defines = parent->defines || options->defines,
                 .events_from = check_queue_end(&s->own->references.events),
                 .outer_reads = runs_routine(options) ? session_record_routine_reads(s) : s->view.reads,
                 .outer = identity_of(s),
                 .outer_arena = s->cx.arena};
    arena_init(&f->arena, &s->budget, FRAME_ARENA_BYTES);
    s->own->frame = f;
    s->cx.arena = &f->arena;
    inherit(f, parent);
    Status st = runs_function(options) ? keep_view(s, f) : ST_OK;
    if (st == ST_OK) {
        st = assume_identity(s, f);
    }
    if (st == ST_OK && options->savepoint) {
        st = block_inner_begin(s);
        f->has_savepoint = st == ST_OK;
    }
    if (st != ST_OK) {
        free_top(s);
        return st;
    }
    *out_frame = f;
    return ST_OK;
}

static Status end_savepoint(Frame *f, bool undo)
{
    ASSERT(f->has_savepoint);
    f->has_savepoint = false;
    Session *s = f->session;
    TRY(block_inner_end(s, undo, s->own->portals.running));
    if (s->own->config.serial != settings_serial(s->settings)) { /* a SET has been undone */
        facts_follow_settings(s);
    }
    return ST_OK;
}

Status frame_undo(Frame *f)
{
    Session *s = f->session;
    ASSERT(f == s->own->frame);
    if (s->error.status == ST_QUERY_CANCELED) {
        interrupts_forget(s); /* the interrupt has become this error, which the caller catches */
    }
    TRY(end_savepoint(f, true));
    err_clear(&s->error);
    s->own->audit.error_recorded = false;
    return ST_OK;
}

/* A failure of the rollback takes the place of the error that caused it. */
static Status undo_failed(Frame *f, Status st)
{
    Error cause;
    err_copy(&cause, &f->session->error);
    TRY(end_savepoint(f, true));
    err_copy(&f->session->error, &cause);
    return st;
}

Status frame_pop(Frame *f, Status st)
{
    Session *s = f->session;
    while (UNLIKELY(s->own->guard.failed) && s->own->frame != f) {
        free_top(s); /* a failed assertion has jumped over its pop */
    }
    ASSERT(f == s->own->frame && f->parent != NULL); /* R1 */
    if (f->has_savepoint && !session_ends_with(st)) {
        st = st == ST_OK ? end_savepoint(f, false) : undo_failed(f, st);
    }
    free_top(s);
    return st;
}

/* ---- statements ---- */

/*
 * Plans the statement for one execution, and checks the privileges of `checked_role`. A plan that depends on the
 * frame's options is not kept with the statement.
 */
static Status plan_once(Frame *f, Statement *st, Oid checked_role, Plan **out_plan)
{
    Session *s = f->session;
    Plan *p;
    TRY(plan_new_over(s, st->tree, st->source->text, st->given, st->n_given, f->options.over, &p));
    s->view.role = checked_role;
    Status status = plan_may_run(s, p);
    if (status != ST_OK) {
        plan_drop(s, p);
        return status;
    }
    *out_plan = p;
    return ST_OK;
}

/*
 * Gets the statement's cached plan, after locking its shards. The query of a foreign key skips that, because the change
 * that caused it has locked them.
 */
static Status plan_kept(Frame *f, Statement *st, bool locks_members, Plan **out_plan)
{
    for (bool is_current = f->session->engine->links == NULL || (f->options.internal && f->options.leaves_events);
         !is_current;) {
        Plan *p = NULL;
        TRY(plan_get_unlocked(f->session, st, &p));
        const Status status = plan_lock_shards(f->session, p, &is_current);
        plan_drop(f->session, p);
        TRY(status);
    }
    return (locks_members ? plan_get : plan_get_unlocked)(f->session, st, out_plan);
}

static Status plan_in_frame(Frame *f, Statement *st, bool locks_members, Plan **out_plan)
{
    Session *s = f->session;
    const FrameOptions *o = &f->options;
    /* The query of a materialized view may inline SQL functions, whose names need the owner's search path and privileges. */
    TRY(o->refreshes_query ? session_prepare(s) : ST_OK);
    const Identity running = identity_of(s);
    ASSERT(f == s->own->frame && o->snapshot < FRAME_AS_CLIENT);
    if (o->internal && !o->refreshes_query) {
        s->view.role = OID_ADMIN;
        set_path(s, CATALOG_PATH, ARRAY_LEN(CATALOG_PATH));
    }
    /* A materialized view reads what its owner may read, also through views that ask for their reader's rights. */
    const Oid checked_role = o->refreshed != 0 ? running.role : s->view.role;
    const bool reusable = o->over == NULL && o->refreshed == 0;
    Status status = reusable ? plan_kept(f, st, locks_members, out_plan) : plan_once(f, st, checked_role, out_plan);
    s->view.role = running.role;
    set_path(s, running.path, running.n_path);
    return status;
}

Status frame_plan(Frame *f, Statement *st, Plan **out_plan)
{
    return plan_in_frame(f, st, true, out_plan);
}

Status frame_plan_unlocked(Frame *f, Statement *st, Plan **out_plan)
{
    return plan_in_frame(f, st, false, out_plan);
}

static Status drain(Exec *exec, const PhysicalPlan *plan, const ChunkSink *sink, FrameCounts *out_counts)
{
    uint64_t rows = 0;
    for (ExecAnswer answer = EXEC_OUTPUT; answer != EXEC_DONE;) {
        Chunk *chunk = NULL;
        TRY(exec_next(exec, &chunk, &answer));
        if (chunk != NULL) {
            rows += chunk_rows(chunk);
            TRY(sink != NULL ? sink->take(sink->arg, plan, chunk) : ST_OK);
        }
    }
    *out_counts = (FrameCounts){.rows = rows, .changed = exec_rows_changed(exec)};
    return ST_OK;
}

/*
 * Runs a plan to its end under the frame's snapshot, and then its constraint events unless the frame leaves them to its
 * parent. With `keeps_operators` the executor is cached for the next run.
 */
static Status execute(Frame *f, Plan *p, const ExprParam *params, uint32_t n_params, const ChunkSink *sink,
                      bool keeps_operators, FrameCounts *out_counts)
{
    static const TxnNewerRows newer_rows[] = {[FRAME_SEES_NEWEST] = TXN_NEWER_SEEN,
                                              [FRAME_SEES_SNAPSHOT] = TXN_NEWER_HIDDEN,
                                              [FRAME_REFUSES_NEWER] = TXN_NEWER_REFUSED};
    Session *s = f->session;
    Exec *exec = NULL;
    ASSERT(f == s->own->frame && f->options.snapshot < ARRAY_LEN(newer_rows));
    if (UNLIKELY(s->own->cluster.coordinator != NULL)) {
        distribution(s)->before_statement(s);
    }
    const TxnFresh saved = txn_fresh_begin_with(s->txn, newer_rows[f->options.snapshot]);
    ExecEnv env = session_exec_env(s);
    if (f->options.without_triggers) {
        env.triggers = NULL;
    }
    env.params = params;
    env.n_params = n_params;
    plan_env(p, &env);
    Status st = remote_plan_begins(s, p, f, newer_rows[f->options.snapshot], &env);
    st = st != ST_OK ? st : keeps_operators ? plan_start(s, p, &env, &exec) : exec_start(&env, p->physical, &exec);
    if (st == ST_OK) {
        f->plan = p;
        st = drain(exec, p->physical, sink, out_counts);
        f->plan = NULL;
        plan_end(s, p, exec, st != ST_OK || !keeps_operators);
    }
    remote_plan_ends(s, f);
    txn_fresh_end(s->txn, saved);
    return st == ST_OK && !f->options.leaves_events ? references_settle(s) : st;
}

Status frame_execute(Frame *f, Plan *p, const ExprParam *params, uint32_t n_params, const ChunkSink *sink,
                     FrameCounts *out_counts)
{
    return execute(f, p, params, n_params, sink, false, out_counts);
}

Status frame_execute_often(Frame *f, Plan *p, const ExprParam *params, uint32_t n_params, FrameCounts *out_counts)
{
    return execute(f, p, params, n_params, NULL, true, out_counts);
}
