/*
 * ddl/index/ddl_concurrent.c: building, rebuilding and dropping indexes while others read and write the table.
 *
 * Key idea: a statement looks at a table's definition after it has locked the table. So once a change is committed, and all who held the
 * lock at that moment have released it, everybody acts on the change. An index moves through the states of catalog/index_state.h one such
 * step at a time, and nobody who reads or writes rows ever waits for it. CONCURRENT_INDEXES.md has the protocol and its invariants C1 to C6.
 *
 * Each step is a transaction. SHARE UPDATE EXCLUSIVE, held by the session across all of them, keeps other definitions off the table.
 * In a cluster with several groups each is a distributed transaction, in which the members repeat what home does (shard/steps.h).
 */
#include "catalog/index_state.h"
#include "ddl/ddl_int.h"
#include "ddl/shard/steps.h"
#include "lock/lock_holders.h"
#include "session/access/restoring.h"
#include "session/access/safe_path.h"
#include "session/engine/table_counts.h"
#include "session/trigger/event_trigger.h"

typedef struct Job {
    Ddl *d;
    Oid table;
    LockTag lock;
    uint32_t n;
    Oid *indexes;         /* [n]: those that change their state */
    const Oid *originals; /* [n] in a rebuild: what they are copies of */
} Job;

/* ---- steps ---- */

/* Has the other members do the same. */
static Status repeat(const Job *j, DdlStepKind step, uint32_t first, uint32_t second)
{
    const uint32_t args[] = {j->table, first, second};
    return definition_send_step(j->d->s, step, args, ARRAY_LEN(args));
}

STATUS ddl_commit(Ddl *d)
{
    ASSERT(!ddl_replays(d));
    session_note_catalog_changes(d->s);
    TRY(session_commit_and_restart(d->s));
    d->exec = session_exec_env(d->s);
    return safe_path_renew(d->s);
}

/* READ COMMITTED whatever the session's default is, and without a snapshot: a step that waits does not hold up purge. */
STATUS ddl_begin_step(Ddl *d)
{
    TRY(session_begin_read_committed(d->s));
    d->exec = session_exec_env(d->s);
    return safe_path_renew(d->s);
}

STATUS ddl_commit_step(Ddl *d)
{
    session_note_catalog_changes(d->s);
    return session_commit(d->s);
}

static Status next_step(Ddl *d)
{
    TRY(ddl_commit_step(d));
    SYNC_POINT("index.step_committed");
    TRY(ddl_begin_step(d));
    return ctx_interrupted(d->cx);
}

static void show_wait(void *arg, uint32_t total, uint32_t done, int32_t pid)
{
    Ddl *d = arg;
    SysIndexProgress shown = d->progress;
    shown.lockers_total = total;
    shown.lockers_done = done;
    shown.locker_pid = pid;
    session_show_progress(d->s, &shown);
}

/* Commits the step and waits for those who may not have seen it: writers before a build, readers as well before a drop (C1). */
static Status publish(const Job *j, SysIndexPhase phase)
{
    Ddl *d = j->d;
    LockMode mode = phase == SYS_INDEX_WAIT_BEFORE_BUILD ? LOCK_SHARE : LOCK_ACCESS_EXCLUSIVE;
    TRY(next_step(d));
    d->progress.phase = phase;
    TRY(lock_wait_holders(d->cx, txn_lock_owner(d->v->txn), &j->lock, mode, show_wait, d));
    return repeat(j, STEP_AWAIT_HOLDERS, mode, 0);
}

static Status set_states(const Job *j, CatIndexState state)
{
    for (uint32_t i = 0; i < j->n; i++) {
        TRY(catalog_set_index_state(j->d->cx, j->d->v, j->table, j->indexes[i], state));
        TRY(repeat(j, STEP_INDEX_STATE, j->indexes[i], state));
    }
    return ST_OK;
}

/* The job's lock keeps it from being dropped. */
static Status find_index(const Job *j, Oid oid, const CatRelation **out_table, const CatIndex **out_index)
{
    TRY(ddl_again(j->d, j->table, out_table));
    *out_index = catalog_index_of(*out_table, oid);
    ASSERT(*out_index != NULL);
    return ST_OK;
}

/* Runs the steps with the table locked for the session, and commits the last one. */
static Status run_locked(Job *j, Status (*steps)(const Job *j))
{
    Ddl *d = j->d;
    LockOwner *owner = txn_lock_owner(d->v->txn); /* the session's: it outlives the transaction */
    j->lock = lock_tag_table(d->v->database, j->table);
    ASSERT(lock_held(owner, &j->lock, LOCK_SHARE_UPDATE_EXCLUSIVE));
    TRY(lock_acquire_session(d->cx, owner, &j->lock, LOCK_SHARE_UPDATE_EXCLUSIVE, LOCK_WAIT, -1));
    Status st = steps(j);
    st = st == ST_OK ? ddl_commit(d) : st;
    if (st != ST_OK) { /* the failed step is undone before others can get at the table */
        session_abort(d->s);
    }
    bool released = lock_release_session(owner, &j->lock, LOCK_SHARE_UPDATE_EXCLUSIVE);
    ASSERT(released);
    return st;
}

/* The table's shards do not move between the steps either. */
static Status run(Job *j, Status (*steps)(const Job *j))
{
    Ddl *d = j->d;
    const CatRelation *table = NULL;
    LockOwner *owner = txn_lock_owner(d->v->txn);
    TRY(ddl_again(d, j->table, &table));
    if (!cat_is_distributed(table) || definition_others(d->s) == NULL) {
        return run_locked(j, steps);
    }
    const LockTag colocation = catalog_colocation_tag(d->v, table->placement->colocation.id);
    TRY(lock_acquire_session(d->cx, owner, &colocation, LOCK_SHARE, LOCK_WAIT, -1));
    const Status st = run_locked(j, steps);
    const bool released = lock_release_session(owner, &colocation, LOCK_SHARE);
    ASSERT(released);
    return st;
}

/* ---- building ---- */

static Status merge(const Job *j, Oid oid)
{
    Ddl *d = j->d;
    const CatRelation *table = NULL;
    const CatIndex *x = NULL;
    Ts snapshot;
    TRY(find_index(j, oid, &table, &x));
    TRY(x->computed != NULL ? restoring_admit_table(d->s, table) : ST_OK);
    const BuildObserver observer = ddl_build_observer(d, oid);
    ArenaMark mark = arena_mark(d->cx->arena);
    TRY(exec_merge_index(&d->exec, table, (uint32_t)(x - table->indexes), &observer, &snapshot));
    arena_rewind(d->cx->arena, mark);
    return catalog_set_index_valid_from(d->cx, d->v, j->table, oid, snapshot);
}

static Status fill(const Job *j, Oid oid)
{
    TRY(merge(j, oid));
    TRY(repeat(j, STEP_MERGE_INDEX, oid, 0));
    return next_step(j->d);
}

/*
 * After a failed build writers should neither pay for the indexes nor be refused by them. The error stays that of the build; should this
 * fail too, they stay ready, as they do after a crash.
 */
static void abandon(const Job *j)
{
    Ddl *d = j->d;
    Error cause;
    err_copy(&cause, d->cx->err);
    session_abort(d->s);
    err_clear(d->cx->err);
    block_begin(d->s);
    /* Relaxed, both: only this thread reads it. */
    uint32_t masked = atomic_exchange_explicit(&d->cx->intr_masked, UINT32_MAX, memory_order_relaxed);
    if (ddl_begin_step(d) == ST_OK && set_states(j, CAT_INDEX_LIVE) == ST_OK) {
        const Status st = ddl_commit_step(d);
        (void)st; /* `cause` is what the client hears */
    }
    atomic_store_explicit(&d->cx->intr_masked, masked, memory_order_relaxed);
    err_copy(d->cx->err, &cause);
}

/* Takes new, empty indexes to where they are complete but not yet valid. */
static Status build(const Job *j)
{
    TRY(set_states(j, CAT_INDEX_LIVE));
    TRY(publish(j, SYS_INDEX_WAIT_BEFORE_BUILD)); /* C2: nobody changes their columns in place any more */
    TRY(set_states(j, CAT_INDEX_READY));
    TRY(publish(j, SYS_INDEX_WAIT_BEFORE_BUILD)); /* C3: nobody inserts a row without its entries any more */
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < j->n; i++) {
        st = fill(j, j->indexes[i]);
    }
    if (st != ST_OK) {
        abandon(j);
    }
    return st;
}

static Status create_steps(const Job *j)
{
    TRY(build(j));
    return set_states(j, CAT_INDEX_VALID);
}

STATUS ddl_build_concurrently(Ddl *d, Oid table, Oid index)
{
    if (ddl_replays(d)) {
        return ST_OK;
    }
    TRY(definition_send_text(d->s, (Str){0}));
    ddl_begin_progress(d, SYS_CREATE_INDEX_CONCURRENTLY, table, index);
    return run(&(Job){.d = d, .table = table, .indexes = &index, .n = 1}, create_steps);
}

/* ---- dropping ---- */

static Status drop(Ddl *d, Oid oid)
{
    const CatRelation *index = NULL;
    TRY(ddl_open_oid(d, oid, LOCK_ACCESS_EXCLUSIVE, &index));
    table_changes_dropped(d->s, index);
    return catalog_drop_index(d->cx, d->v, oid);
}

/* Drops indexes that the current step leaves invalid (C6). */
static Status retire(const Job *j)
{
    TRY(publish(j, SYS_INDEX_WAIT_BEFORE_DEAD));
    TRY(set_states(j, CAT_INDEX_DEAD));
    TRY(publish(j, SYS_INDEX_WAIT_BEFORE_DROP));
    for (uint32_t i = 0; i < j->n; i++) {
        TRY(drop(j->d, j->indexes[i]));
        TRY(repeat(j, STEP_DROP_INDEX, j->indexes[i], 0));
    }
    return ST_OK;
}

static Status drop_steps(const Job *j)
{
    const CatRelation *table = NULL;
    const CatIndex *x = NULL;
    TRY(find_index(j, j->indexes[0], &table, &x));
    TRY(x->valid ? set_states(j, CAT_INDEX_READY) : ST_OK);
    return retire(j);
}

STATUS ddl_drop_concurrently(Ddl *d, Oid table, Oid index)
{
    const CatAddress dropped = {CLASS_RELATION, index, 0};
    TRY(ddl_check_droppable(d, dropped));
    TRY(event_triggers_note_dropped(d->s, dropped, true, false));
    return run(&(Job){.d = d, .table = table, .indexes = &index, .n = 1}, drop_steps);
}

/* ---- rebuilding ---- */

static Str text_or_empty(const char *text)
{
    return str_from(text != NULL ? text : "");
}

/* The copy depends on the same columns and types as its original, but belongs to no constraint. */
static Status copy_dependencies(Ddl *d, Oid original, Oid copy)
{
    CatDependency *on;
    uint32_t n;
    const CatAddress address = {CLASS_RELATION, copy, 0};
    TRY(catalog_dependencies(d->cx, d->v, (CatAddress){CLASS_RELATION, original, 0}, &on, &n));
    for (uint32_t i = 0; i < n; i++) {
        if (on[i].type != 'i' && on[i].type != 'P') {
            TRY(catalog_independent(d->cx, d->v, address, on[i].object)); /* its key columns are recorded already */
            TRY(catalog_depend(d->cx, d->v, address, on[i].object, on[i].type));
        }
    }
    return ST_OK;
}

static Status create_copy(const Job *j, Oid original, Oid *out_copy)
{
    Ddl *d = j->d;
    const CatRelation *table = NULL, *index = NULL;
    const CatIndex *x = NULL;
    const char *names[CAT_INDEX_COLUMNS_MAX];
    TRY(ddl_open_oid(d, original, LOCK_SHARE_UPDATE_EXCLUSIVE, &index));
    TRY(find_index(j, original, &table, &x));
    for (unsigned i = 0; i < x->n_columns; i++) {
        names[i] = index->columns[i].name;
    }
    CatIndexNew copy = {.method = x->method,
                        .unique = x->unique,
                        .nulls_not_distinct = x->nulls_not_distinct,
                        .deferrable = !x->immediate,
                        .columns = x->columns,
                        .names = names,
                        .n_columns = x->n_columns,
                        .n_keys = x->n_keys,
                        .expressions = text_or_empty(x->expressions),
                        .predicate = text_or_empty(x->predicate)};
    TRY(ddl_choose_name(d, table->schema, x->name, NULL, "ccnew", DDL_NAME_RELATION, &copy.name));
    TRY(catalog_create_index(d->cx, d->v, j->table, &copy, out_copy));
    return copy_dependencies(d, original, *out_copy);
}

/* The original takes the new tree and keeps all that refers to it. The copy takes the old tree, which writers maintain if they did so far. */
static Status swap(const Job *j, Oid original, Oid copy)
{
    Ddl *d = j->d;
    const CatRelation *table = NULL, *index = NULL;
    const CatIndex *x = NULL;
    Str name;
    TRY(ddl_open_oid(d, original, LOCK_SHARE_UPDATE_EXCLUSIVE, &index));
    TRY(ddl_open_oid(d, copy, LOCK_SHARE_UPDATE_EXCLUSIVE, &index));
    TRY(find_index(j, original, &table, &x));
    TRY(catalog_swap_index_trees(d->cx, d->v, j->table, original, copy));
    TRY(catalog_set_index_state(d->cx, d->v, j->table, original, CAT_INDEX_VALID));
    TRY(catalog_set_index_state(d->cx, d->v, j->table, copy, x->ready ? CAT_INDEX_READY : CAT_INDEX_LIVE));
    TRY(ddl_choose_name(d, table->schema, x->name, NULL, "ccold", DDL_NAME_RELATION, &name));
    return catalog_rename_relation(d->cx, d->v, copy, name);
}

static Status rebuild_steps(const Job *j)
{
    for (uint32_t i = 0; i < j->n; i++) {
        TRY(create_copy(j, j->originals[i], &j->indexes[i]));
        TRY(repeat(j, STEP_COPY_INDEX, j->originals[i], 0));
        ddl_begin_progress(j->d, SYS_REINDEX_CONCURRENTLY, j->table, j->indexes[i]);
    }
    TRY(build(j));
    for (uint32_t i = 0; i < j->n; i++) {
        TRY(swap(j, j->originals[i], j->indexes[i]));
        TRY(repeat(j, STEP_SWAP_INDEX, j->originals[i], j->indexes[i]));
    }
    return retire(j);
}

STATUS ddl_rebuild_concurrently(Ddl *d, Oid table, const Oid *indexes, uint32_t n)
{
    Job j = {.d = d, .table = table, .indexes = ARENA_ARRAY(d->cx->arena, Oid, n), .originals = indexes, .n = n};
    return j.indexes != NULL ? run(&j, rebuild_steps) : ctx_nomem(d->cx, n * sizeof *j.indexes);
}

/* ---- in the other members ---- */

Status step_index_state(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    (void)n_args;
    return args[1] <= CAT_INDEX_VALID
 ? catalog_set_index_state(d->cx, d->v, table->oid, args[0], (CatIndexState)args[1]) : tape_diverged(d->cx);
}

Status step_await_holders(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    const LockTag tag = lock_tag_table(d->v->database, table->oid);
    const LockMode mode = args[0] == LOCK_SHARE ? LOCK_SHARE : LOCK_ACCESS_EXCLUSIVE;
    (void)n_args;
    txn_statement_end(d->v->txn); /* see begin_step */
    const Status st = lock_wait_holders(d->cx, txn_lock_owner(d->v->txn), &tag, mode, show_wait, d);
    txn_statement(d->v->txn);
    return st;
}

Status step_merge_index(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    (void)n_args;
    return merge(&(Job){.d = d, .table = table->oid}, args[0]);
}

Status step_copy_index(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    Oid copy = 0;
    (void)n_args;
    return create_copy(&(Job){.d = d, .table = table->oid}, args[0], &copy);
}

Status step_swap_index(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    (void)n_args;
    return swap(&(Job){.d = d, .table = table->oid}, args[0], args[1]);
}

Status step_drop_index(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    (void)table;
    (void)n_args;
    return drop(d, args[0]);
}
