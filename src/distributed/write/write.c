/*
 * distributed/write/write.c: reference tables, late checks and SET CONSTRAINTS across groups (see write.h).
 *
 * A request of CALL_APPLY is a byte, an ApplyKind, and then its bytes.
 */
#include "distributed/write/write.h"

#include "base/minmax.h"
#include "catalog/shard/placement.h"
#include "catalog/upgrade/features.h"
#include "distributed/events/events.h"
#include "exec/shard/copies.h"
#include "session/constraint/generations.h"
#include "session/core.h"
#include "distributed/link/callback.h"
#include "distributed/remote.h"
#include "distributed/write/relocate.h"

enum { BATCH_BYTES = 1024 * 1024 };

typedef enum ApplyKind {
    APPLY_ROWS = 1,        /* changes of reference tables (copies.h) */
    APPLY_SETTLE = 2,      /* the same, perhaps none; then the queued checks and triggers */
    APPLY_MODES = 3,       /* deferred_put_modes */
    APPLY_MARK = 4,        /* nothing; the answer is the end of the group's queue of events, a u64 */
    APPLY_SETTLE_FROM = 5, /* SettleFrom for each group that is called */
    APPLY_RELOCATED = 6,   /* rows that an UPDATE has taken to shards of the group (copies.h) */
    APPLY_GENERATION = 7,  /* a Generation for each group that is called; the answer is its new `next`, a u64 */
} ApplyKind;

/* A statement that has left checks or triggers in a group. */
typedef struct Unsettled {
    uint32_t level; /* the depth of its frame */
    GroupId group;
    uint64_t from;   /* where they begin in the group's queue; those before belong to enclosing statements */
    uint64_t next;   /* of references_settle_generation */
    bool is_settled; /* until the statement changes more there */
} Unsettled;

typedef struct SettleFrom {
    uint64_t group, from;
} SettleFrom;

typedef struct Generation {
    uint64_t group, from, next;
} Generation;

typedef struct ShardWrites {
    StrBuf rows;              /* a request that is not sent yet; empty = none */
    StrBuf relocated;         /* rows that have left their shards, and are not stored yet */
    bool has_members;         /* the members are locked, and: */
    GroupList members;        /* those beside home */
    VEC(Unsettled) unsettled; /* outer statements first */
    GroupList has_modes;      /* that know what SET CONSTRAINTS has said */
} ShardWrites;

static Status need(Session *s, ShardWrites **out_writes)
{
    if (s->own->cluster.shard_writes == NULL) {
        ShardWrites *w = mem_alloc0(&s->budget, sizeof *w);
        if (w == NULL) {
            (void)ctx_nomem(&s->cx, sizeof *w);
            return ST_OUT_OF_MEMORY;
        }
        strbuf_init(&w->rows, &s->budget);
        strbuf_init(&w->relocated, &s->budget);
        w->unsettled.budget = &s->budget;
        s->own->cluster.shard_writes = w;
    }
    *out_writes = s->own->cluster.shard_writes;
    return ST_OK;
}

static void forget_unsettled(ShardWrites *w, uint32_t level)
{
    while (w->unsettled.n > 0 && w->unsettled.v[w->unsettled.n - 1].level >= level) {
        w->unsettled.n--;
    }
}

void shard_writes_back(Session *s, bool ends)
{
    ShardWrites *w = s->own->cluster.shard_writes;
    strbuf_done(&w->rows);
    strbuf_init(&w->rows, &s->budget);
    strbuf_done(&w->relocated);
    strbuf_init(&w->relocated, &s->budget);
    w->has_members = false; /* the rollback may have released the lock */
    w->has_modes.n = 0;
    forget_unsettled(w, ends ? 0 : s->own->frame->depth);
}

void shard_writes_done(Session *s)
{
    strbuf_done(&s->own->cluster.shard_writes->rows);
    strbuf_done(&s->own->cluster.shard_writes->relocated);
    VEC_DONE(&s->own->cluster.shard_writes->unsettled);
    mem_free(&s->budget, s->own->cluster.shard_writes, sizeof(ShardWrites));
    s->own->cluster.shard_writes = NULL;
}

/* ---- SET CONSTRAINTS ---- */

static Status tell_modes(Session *s, ShardWrites *w, const GroupList *groups)
{
    GroupList untold = {0};
    StrBuf request;
    for (uint32_t i = 0; i < groups->n && s->own->references.deferred.states.n > 0; i++) {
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
    ShardWrites *w = s->own->cluster.shard_writes;
    RemoteUse use;
    w->has_modes.n = 0;
    remote_use(s, &use);
    return checks ? tell_modes(s, w, &use.writers) : ST_OK;
}

/* ---- sending ---- */

static Status take_mark(void *out_from, GroupId group, Str answer)
{
    (void)group;
    *(uint64_t *)out_from = answer.len == sizeof(uint64_t) ? load_u64(answer.p) : 0;
    return ST_OK;
}

/* Before the statement changes anything in the group. */
static Status leave_unsettled(Session *s, ShardWrites *w, GroupId group)
{
    static const char mark[] = {APPLY_MARK};
    Unsettled own = {.level = statement_level(s), .group = group};
    size_t at = w->unsettled.n;
    while (at > 0 && w->unsettled.v[at - 1].group != group) {
        at--;
    }
    if (at > 0 && w->unsettled.v[at - 1].level >= own.level) {
        w->unsettled.v[at - 1].is_settled = false;
        return ST_OK;
    }
    if (at > 0 && feature_is_active(s->engine->catalog, FEATURE_EVENT_MARKS)) {
        TRY(remote_call(s, &(GroupList){1, {group}}, CALL_APPLY, 0, (Str){mark, 1}, take_mark, &own.from));
    }
    return VEC_PUSH(&w->unsettled, own) ? ST_OK : ctx_nomem(&s->cx, sizeof own);
}

/* The message is the count of the members in a byte, their ids, and the request for them. */
static Status send_rows_to_coordinator(Session *s, ShardWrites *w)
{
    StrBuf message;
    strbuf_init(&message, &s->budget);
    wire_put_u8(&message, w->members.n);
    strbuf_append(&message, w->members.v, w->members.n * sizeof *w->members.v);
    strbuf_append(&message, w->rows.p, w->rows.len);
    strbuf_reset(&w->rows); /* first, because a callback pushes a frame, which sends what waits */
    const Status st = message.failed ? ctx_nomem(&s->cx, message.len) : callback_copy(s, strbuf_str(&message));
    strbuf_done(&message);
    return st;
}

static Status send_rows(Session *s, ShardWrites *w)
{
    if (session_is_participant(s)) {
        return send_rows_to_coordinator(s, w);
    }
    const Status st = remote_call(s, &w->members, CALL_APPLY, CALL_WRITES, strbuf_str(&w->rows), NULL, NULL);
    strbuf_reset(&w->rows);
    return st;
}

/* The buffer is emptied first, because a callback pushes a frame, which comes here again. */
static Status send_relocated(Session *s, ShardWrites *w)
{
    StrBuf rows = w->relocated;
    strbuf_init(&w->relocated, &s->budget);
    const Status st =
        session_is_participant(s) ? callback_relocate(s, strbuf_str(&rows)) : relocated_route(s, strbuf_str(&rows));
    strbuf_done(&rows);
    return st;
}

Status shard_writes_send(Session *s)
{
    ShardWrites *w = s->own->cluster.shard_writes;
    TRY(w->rows.len > 0 ? send_rows(s, w) : ST_OK);
    return w->relocated.len > 0 ? send_relocated(s, w) : ST_OK;
}

static Status settle_groups(Session *s, const ShardWrites *w, size_t first)
{
    char request[1 + GROUPS_MAX * sizeof(SettleFrom)] = {APPLY_SETTLE};
    GroupList groups = {0};
    for (const Unsettled *u = w->unsettled.v + first; u < w->unsettled.v + w->unsettled.n; u++) {
        if (!group_list_has(&groups, u->group)) {
            memcpy(request + 1 + groups.n * sizeof(SettleFrom), &(SettleFrom){u->group, u->from}, sizeof(SettleFrom));
            group_list_add(&groups, u->group);
            request[0] = (char)(u->from != 0 ? APPLY_SETTLE_FROM : request[0]);
        }
    }
    const Str bytes = {request, request[0] == APPLY_SETTLE ? 1 : 1 + groups.n * sizeof(SettleFrom)};
    return remote_call(s, &groups, CALL_APPLY, CALL_WRITES | CALL_FIRES_TRIGGERS, bytes, NULL, NULL);
}

/* The first of the statement's entries for the group, which holds its place. */
static Unsettled *entry_of(const ShardWrites *w, size_t first, GroupId group)
{
    while (first < w->unsettled.n && w->unsettled.v[first].group != group) {
        first++;
    }
    ASSERT(first < w->unsettled.n);
    return &w->unsettled.v[first];
}

typedef struct Settling {
    ShardWrites *writes;
    size_t first;
} Settling;

static Status take_next(void *arg, GroupId group, Str answer)
{
    const Settling *settling = arg;
    Unsettled *u = entry_of(settling->writes, settling->first, group);
    TRY(take_mark(&u->next, group, answer));
    u->is_settled &= u->next == 0;
    return ST_OK;
}

static Status settle_generation(Session *s, ShardWrites *w, size_t first, bool *out_has_more)
{
    char request[1 + GROUPS_MAX * sizeof(Generation)] = {APPLY_GENERATION};
    GroupList groups = {0};
    for (Unsettled *u = w->unsettled.v + first; u < w->unsettled.v + w->unsettled.n; u++) {
        if (!u->is_settled && !group_list_has(&groups, u->group)) {
            const Unsettled *place = entry_of(w, first, u->group);
            const Generation one = {u->group, place->from, place->next};
            memcpy(request + 1 + groups.n * sizeof one, &one, sizeof one);
            group_list_add(&groups, u->group);
        }
        u->is_settled = true;
    }
    const Str bytes = {request, 1 + groups.n * sizeof(Generation)};
    TRY(remote_call(s, &groups, CALL_APPLY, CALL_WRITES | CALL_FIRES_TRIGGERS, bytes, take_next,
                    &(Settling){w, first}));
    for (size_t i = first; i < w->unsettled.n; i++) {
        *out_has_more |= !w->unsettled.v[i].is_settled;
    }
    return ST_OK;
}

/*
 * Every group gets the changed rows before any fires a trigger, because that trigger may read another group's copy. The
 * groups stay in the list meanwhile, so that the trigger's statements leave the events of later groups alone (W4).
 */
Status shard_writes_settle(Session *s, bool *out_has_more)
{
    ShardWrites *w = s->own->cluster.shard_writes;
    const uint32_t level = statement_level(s);
    TRY(shard_writes_send(s));
    size_t first = w->unsettled.n;
    while (first > 0 && w->unsettled.v[first - 1].level >= level) {
        first--;
    }
    *out_has_more = false;
    const Status st = first == w->unsettled.n ? ST_OK
                      : feature_is_active(s->engine->catalog, FEATURE_EVENT_GENERATIONS)
                          ? settle_generation(s, w, first, out_has_more)
                          : settle_groups(s, w, first);
    if (!*out_has_more) {
        forget_unsettled(w, level);
    }
    return st;
}

/* ---- the executor's hooks ---- */

static bool reaches_members(const Session *s)
{
    return !session_is_participant(s) || callback_is_allowed(s);
}

static Status opens(void *arg, const CatRelation *rel, GroupId *out_here)
{
    Session *s = arg;
    const Frame *f = s->own->frame;
    const bool builds_index = f->options.defines;
    const bool rewrites = builds_index || (f->defines && f->options.internal && !f->options.leaves_events);
    *out_here = rewrites ? 0 : session_group(s);
    if (rewrites || !cat_is_reference(rel) || (*out_here == GROUP_HOME && reaches_members(s))) {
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
    TRY(reaches_members(s) ? ST_OK : participant_refuse(s, "change a reference table"));
    TRY(w->has_members ? ST_OK : lock_members(s, w));
    ASSERT_SLOW(lock_held(txn_lock_owner(s->view.txn), (LockTag[]){catalog_members_tag()}, LOCK_SHARE)); /* W3 */
    TRY(w->rows.len >= BATCH_BYTES ? send_rows(s, w) : ST_OK);
    for (uint32_t i = 0; may_act && !session_is_participant(s) && i < w->members.n; i++) {
        TRY(leave_unsettled(s, w, w->members.v[i]));
    }
    if (w->members.n > 0 && w->rows.len == 0) {
        TRY(session_is_participant(s) ? ST_OK : tell_modes(s, w, &w->members));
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
    TRY(waits ? leave_unsettled(s, w, group) : ST_OK);
    return tell_modes(s, w, &(GroupList){1, {group}});
}

static Status relocations(void *arg, StrBuf **out_rows)
{
    Session *s = arg;
    ShardWrites *w = NULL;
    if (s->engine->links == NULL) {
        *out_rows = NULL;
        return ST_OK;
    }
    if (!feature_is_active(s->engine->catalog, FEATURE_RELOCATIONS)) {
        return placement_refuse(&s->cx, "Upgrade all nodes first.",
                                "cannot change a distribution key while the cluster has an older format");
    }
    if (session_is_participant(s) && !callback_is_allowed(s)) {
        return placement_refuse(&s->cx, "Use an UPDATE statement of its own.",
                                "cannot change a distribution key here, in group %u", session_group(s));
    }
    TRY(need(s, &w));
    TRY(w->relocated.len >= BATCH_BYTES ? shard_writes_send(s) : ST_OK);
    *out_rows = &w->relocated;
    return ST_OK;
}

const ExecShardWrites shard_write_hooks = {.opens = opens,
                                           .copies = copies,
                                           .changes_in = changes_in,
                                           .relocations = relocations,
                                           .relocated = references_copy_changed,
                                           .learn_demand = events_learn_demand,
                                           .note_forwarded = events_note_forwarded};

Status shard_writes_relocate(Session *s, GroupId group, StrBuf *request)
{
    ASSERT(request->len > 1 && group != session_group(s));
    request->p[0] = APPLY_RELOCATED;
    TRY(changes_in(s, group, true));
    return remote_call(s, &(GroupList){1, {group}}, CALL_APPLY, CALL_WRITES, strbuf_str(request), NULL, NULL);
}

/* ---- in a participant ---- */

/* Home checks the deferrable keys of a reference table. */
static Status ignore_repeated(void *arg, const CatRelation *rel, unsigned index, BTreeBytes key, Tid tid)
{
    (void)arg, (void)rel, (void)index, (void)key, (void)tid;
    return ST_OK;
}

static Status apply_copies(Session *s, Str changes)
{
    const ExecReferences references = {.arg = s, .changed = references_copy_changed, .repeated = ignore_repeated};
    ExecEnv env = session_exec_env(s);
    env.references = &references;
    return copies_apply(&env, changes);
}

/* Home's participant holds the members' lock (W3), so its list counts. */
Status shard_writes_pass_on(Session *s, Str changes)
{
    WireReader r = {.left = changes};
    GroupList members = {0};
    const unsigned n = wire_take_u8(&r);
    for (unsigned i = 0; i < n && i < GROUPS_MAX; i++) {
        group_list_add(&members, wire_take_u32(&r));
    }
    TRY(wire_check(&s->cx, &r, members.n == n && r.left.len > 1 && session_group(s) != GROUP_HOME));
    group_list_remove(&members, session_group(s));
    for (uint32_t i = 0; i < members.n; i++) {
        TRY(changes_in(s, members.v[i], true));
    }
    TRY(remote_call(s, &members, CALL_APPLY, CALL_WRITES, r.left, NULL, NULL));
    return apply_copies(s, (Str){r.left.p + 1, r.left.len - 1});
}

static Status settle_from(Session *s, Str list)
{
    Frame *frame = s->own->frame;
    const uint64_t events_from = frame->events_from;
    for (SettleFrom one; list.len >= sizeof one; list = (Str){list.p + sizeof one, list.len - sizeof one}) {
        memcpy(&one, list.p, sizeof one);
        frame->events_from = one.group == session_group(s) && one.from > events_from ? one.from : frame->events_from;
    }
    const Status st = references_settle(s);
    frame->events_from = events_from;
    return st;
}

static Status serve_generation(Session *s, Str list, StrBuf *answer)
{
    Frame *frame = s->own->frame;
    const uint64_t events_from = frame->events_from;
    Generation own = {0};
    for (; list.len >= sizeof own && own.group != session_group(s);
         list = (Str){list.p + sizeof own, list.len - sizeof own}) {
        memcpy(&own, list.p, sizeof own);
    }
    if (own.group != session_group(s) || own.next > check_queue_end(&s->own->references.events)) {
        return err_set(&s->error, ST_PROTOCOL_VIOLATION, "malformed request to settle events");
    }
    frame->events_from = MAX(own.from, events_from);
    const Status st = references_settle_generation(s, &own.next);
    frame->events_from = events_from;
    TRY(st);
    strbuf_append(answer, &own.next, sizeof own.next);
    return s->own->cluster.shard_writes != NULL ? shard_writes_send(s) : ST_OK;
}

static Status put_mark(Session *s, StrBuf *answer)
{
    const uint64_t end = check_queue_end(&s->own->references.events);
    strbuf_append(answer, &end, sizeof end);
    return ST_OK;
}

Status shard_apply(Session *s, Str request, StrBuf *answer)
{
    const Str bytes = request.len > 0 ? (Str){request.p + 1, request.len - 1} : request;
    switch (request.len > 0 ? *request.p : 0) {
    case APPLY_ROWS: return apply_copies(s, bytes);
    case APPLY_SETTLE: TRY(apply_copies(s, bytes)); return references_settle(s);
    case APPLY_MODES: return deferred_take_modes(s, bytes);
    case APPLY_MARK: return put_mark(s, answer);
    case APPLY_SETTLE_FROM: return settle_from(s, bytes);
    case APPLY_GENERATION: return serve_generation(s, bytes, answer);
    case APPLY_RELOCATED: return relocated_store(s, bytes);
    default: return err_set(&s->error, ST_PROTOCOL_VIOLATION, "malformed change of a reference table");
    }
}
