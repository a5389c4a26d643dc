/*
 * distributed/write/write.c: reference tables, late checks and SET CONSTRAINTS across groups (see write.h).
 *
 * A request of CALL_APPLY is a byte, an ApplyKind, and then its bytes.
 */
#include "distributed/write/write.h"

#include "catalog/shard/placement.h"
#include "exec/shard/copies.h"
#include "session/core.h"
#include "distributed/remote.h"

enum { BATCH_BYTES = 1024 * 1024, LEVELS = 64 };

typedef enum ApplyKind {
    APPLY_ROWS = 1,   /* changes of reference tables (copies.h) */
    APPLY_SETTLE = 2, /* the same, perhaps none; then the queued checks and triggers */
    APPLY_MODES = 3,  /* deferred_put_modes */
} ApplyKind;

typedef struct ShardWrites {
    StrBuf rows;       /* a request that is not sent yet; empty = none */
    bool has_members;  /* the members are locked, and: */
    GroupList members; /* those beside home */
    GroupList unsettled;
    uint64_t levels;     /* a bit for the depth of each frame whose statement has left something in `unsettled` */
    GroupList has_modes; /* that know what SET CONSTRAINTS has said */
} ShardWrites;

static Status need(Session *s, ShardWrites **out_writes)
{
    if (s->own->shard_writes == NULL) {
        ShardWrites *w = mem_alloc0(&s->budget, sizeof *w);
        if (w == NULL) {
            (void)ctx_nomem(&s->cx, sizeof *w);
            return ST_OUT_OF_MEMORY;
        }
        strbuf_init(&w->rows, &s->budget);
        s->own->shard_writes = w;
    }
    *out_writes = s->own->shard_writes;
    return ST_OK;
}

void shard_writes_back(Session *s, bool ends)
{
    ShardWrites *w = s->own->shard_writes;
    strbuf_done(&w->rows);
    strbuf_init(&w->rows, &s->budget);
    w->has_members = false; /* the rollback may have released the lock */
    w->has_modes.n = 0;
    if (ends) {
        w->unsettled.n = 0;
        w->levels = 0;
    }
}

void shard_writes_done(Session *s)
{
    strbuf_done(&s->own->shard_writes->rows);
    mem_free(&s->budget, s->own->shard_writes, sizeof(ShardWrites));
    s->own->shard_writes = NULL;
}

/* ---- SET CONSTRAINTS ---- */

static Status tell_modes(Session *s, ShardWrites *w, const GroupList *groups)
{
    GroupList untold = {0};
    StrBuf request;
    for (uint32_t i = 0; i < groups->n && s->own->deferred.states.n > 0; i++) {
        if (!group_list_has(&w->has_modes, groups->v[i])) {
            group_list_add(&w->has_modes, groups->v[i]);
            group_list_add(&untold, groups->v[i]);
        }
    }
    if (LIKELY(untold.n == 0)) {
        return ST_OK;
    }
    strbuf_init(&request, &s->budget);
    strbuf_putc(&request, APPLY_MODES);
    deferred_put_modes(s, &request);
    const Status st = request.failed ? ctx_nomem(&s->cx, request.len)
                      : request.len == 1
                          ? ST_OK
                          : remote_call(s, &untold, CALL_APPLY, CALL_FIRES_TRIGGERS, strbuf_str(&request), NULL, NULL);
    strbuf_done(&request);
    return st;
}

Status shard_writes_modes_set(Session *s, bool checks)
{
    ShardWrites *w = s->own->shard_writes;
    RemoteUse use;
    w->has_modes.n = 0;
    remote_use(s, &use);
    return checks ? tell_modes(s, w, &use.writers) : ST_OK;
}

/* ---- sending ---- */

/* The statements of foreign keys belong to the one that caused them. */
static unsigned level_of(const Session *s)
{
    const Frame *f = s->own->frame;
    while (f->options.leaves_events) {
        f = f->parent;
    }
    return f->depth < LEVELS ? f->depth : LEVELS - 1;
}

static void leave_unsettled(Session *s, ShardWrites *w, GroupId group)
{
    group_list_add(&w->unsettled, group);
    w->levels |= UINT64_C(1) << level_of(s);
}

static Status send_rows(Session *s, ShardWrites *w)
{
    const Status st = remote_call(s, &w->members, CALL_APPLY, CALL_WRITES, strbuf_str(&w->rows), NULL, NULL);
    strbuf_reset(&w->rows);
    return st;
}

Status shard_writes_send(Session *s)
{
    ShardWrites *w = s->own->shard_writes;
    return w->rows.len > 0 ? send_rows(s, w) : ST_OK;
}

/*
 * The groups stay in the list while an enclosing statement has something there. Every group gets the changed rows
 * before any fires a trigger, because that trigger may read another group's copy.
 */
Status shard_writes_settle(Session *s)
{
    static const char settle[] = {APPLY_SETTLE};
    ShardWrites *w = s->own->shard_writes;
    const unsigned level = level_of(s);
    TRY(shard_writes_send(s));
    if (w->levels >> level == 0) {
        return ST_OK;
    }
    const GroupList groups = w->unsettled;
    w->levels &= (UINT64_C(1) << level) - 1;
    w->unsettled.n = w->levels != 0 ? groups.n : 0;
    return remote_call(s, &groups, CALL_APPLY, CALL_WRITES | CALL_FIRES_TRIGGERS, (Str){settle, 1}, NULL, NULL);
}

/* ---- the executor's hooks ---- */

static Status opens(void *arg, const CatRelation *rel, GroupId *out_here)
{
    Session *s = arg;
    const Frame *f = s->own->frame;
    const bool builds_index = f->options.defines;
    const bool rewrites = builds_index || (f->defines && f->options.internal && !f->options.leaves_events);
    *out_here = rewrites ? 0 : session_group(s);
    if (rewrites || !cat_is_reference(rel) || (*out_here == GROUP_HOME && !session_is_participant(s))) {
        return ST_OK;
    }
    const Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "cannot change reference table \"%s\" from group %u",
                              rel->name, *out_here);
    err_hint(&s->error,
             session_is_participant(s)
                 ? "Change it with a statement of its own, not in a trigger or function that runs in a shard."
                 : "Connect with cluster_route = leader to change it.");
    return st;
}

/*
 * A group that becomes a member before the lock is granted has copied the table without this transaction's rows. The
 * members are read after the lock, so that group is sent all of these rows.
 */
static Status lock_members(Session *s, ShardWrites *w)
{
    TRY(catalog_lock_members(&s->cx, &s->view, false));
    TRY(catalog_member_groups(&s->cx, &s->view, &w->members));
    group_list_remove(&w->members, GROUP_HOME);
    w->has_members = true;
    return ST_OK;
}

static Status copies(void *arg, bool may_act, StrBuf **out_rows)
{
    Session *s = arg;
    ShardWrites *w = NULL;
    TRY(need(s, &w));
    TRY(w->has_members ? ST_OK : lock_members(s, w));
    TRY(w->rows.len >= BATCH_BYTES ? send_rows(s, w) : ST_OK);
    for (uint32_t i = 0; may_act && i < w->members.n; i++) {
        leave_unsettled(s, w, w->members.v[i]);
    }
    if (w->members.n > 0 && w->rows.len == 0) {
        TRY(tell_modes(s, w, &w->members));
        strbuf_putc(&w->rows, APPLY_ROWS);
    }
    *out_rows = w->members.n > 0 ? &w->rows : NULL;
    return ST_OK;
}

static Status changes_in(void *arg, GroupId group, bool waits)
{
    Session *s = arg;
    ShardWrites *w = NULL;
    TRY(need(s, &w));
    s->own->capture.wrote_uncaptured = true; /* this group's events are not all that the transaction did */
    if (waits) {
        leave_unsettled(s, w, group);
    }
    return tell_modes(s, w, &(GroupList){1, {group}});
}

const ExecShardWrites shard_write_hooks = {.opens = opens, .copies = copies, .changes_in = changes_in};

/* ---- in a participant ---- */

/* Home checks the deferrable keys of a reference table. */
static Status ignore_repeated(void *arg, const CatRelation *rel, unsigned index, BTreeBytes key, Tid tid)
{
    (void)arg, (void)rel, (void)index, (void)key, (void)tid;
    return ST_OK;
}

Status shard_apply(Session *s, Str request, StrBuf *answer)
{
    (void)answer;
    if (request.len == 0 || *request.p < APPLY_ROWS || *request.p > APPLY_MODES) {
        return err_set(&s->error, ST_PROTOCOL_VIOLATION, "malformed change of a reference table");
    }
    const Str bytes = {request.p + 1, request.len - 1};
    if (*request.p == APPLY_MODES) {
        return deferred_take_modes(s, bytes);
    }
    const ExecReferences references = {.arg = s, .changed = references_copy_changed, .repeated = ignore_repeated};
    ExecEnv env = session_exec_env(s);
    env.references = &references;
    TRY(copies_apply(&env, bytes));
    return *request.p == APPLY_SETTLE ? references_settle(s) : ST_OK;
}
