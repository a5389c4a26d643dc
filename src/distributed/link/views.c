/*
 * distributed/link/views.c: which snapshot a statement reads at in each group.
 *
 * Key idea: a snapshot of several groups takes one round. Each group holds a purge floor and tells what it has published, and the
 * snapshot is the greatest of those. A group learns the result with the first run that it gets. A statement at READ COMMITTED that
 * reads one group needs no round: that group takes its own snapshot, and keeps it for the statement's other runs.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "catalog/shard/database_owner.h"
#include "distributed/link/aligned.h"
#include "distributed/link/follower.h"
#include "plan/shard/split.h"
#include "distributed/batch.h"
#include "distributed/call/call.h"
#include "distributed/link/callback.h"
#include "distributed/link/confirm.h"
#include "feed/capture.h"
#include "txn/distributed.h"
#include "txn/shared/align.h"

/* ---- life ---- */

static bool is_kept_by(const struct ViewKept *kept)
{
    return kept->link->is_joined && kept->link->joins == kept->joins;
}

static struct ViewKept *find_kept(RemoteView *v, const Link *link)
{
    for (uint32_t i = 0; i < v->n_kept; i++) {
        if (v->kept[i].link == link) {
            return &v->kept[i];
        }
    }
    return NULL;
}

static void note_kept(RemoteView *v, Link *link)
{
    struct ViewKept *kept = find_kept(v, link);
    ASSERT(kept != NULL || v->n_kept < GROUPS_MAX);
    *(kept != NULL ? kept : &v->kept[v->n_kept++]) = (struct ViewKept){link, link->joins};
}

/* The participants hear of it with their next message. */
void view_release(RemoteView *v)
{
    if (--v->references > 0) {
        return;
    }
    for (uint32_t i = 0; i < v->n_kept; i++) {
        if (is_kept_by(&v->kept[i])) {
            wire_put_u8(&v->kept[i].link->steps, STEP_DROP_VIEW);
            wire_put_u32(&v->kept[i].link->steps, v->id);
        }
    }
    mem_free(&v->session->budget, v, sizeof *v);
}

void remote_view_end(Session *s, const void *owner)
{
    Coordinator *co = s->own->cluster.coordinator;
    for (size_t i = co->holds.n; i-- > 0;) {
        if (co->holds.v[i].owner == owner) {
            view_release(co->holds.v[i].view);
            co->holds.n--;
            memmove(&co->holds.v[i], &co->holds.v[i + 1], (co->holds.n - i) * sizeof *co->holds.v);
        }
    }
}

void views_release_all(Session *s)
{
    Coordinator *co = s->own->cluster.coordinator;
    while (co->holds.n > 0) {
        view_release(co->holds.v[--co->holds.n].view);
    }
}

static TxnView current_view(Txn *t)
{
    const TxnView now = txn_view_swap(t, (TxnView){0});
    (void)!txn_view_swap(t, now).command;
    return now;
}

static Status hold_new_view(Session *s, const void *owner, TxnNewerRows newer, RemoteView **out_view)
{
    Coordinator *co = NULL;
    TRY(coordinator_get(s, &co));
    RemoteView *v = VEC_RESERVE(&co->holds, 1) ? mem_alloc(&s->budget, sizeof *v) : NULL;
    if (v == NULL) {
        return ctx_nomem(&s->cx, sizeof *v);
    }
    const bool is_read_committed = txn_isolation(s->txn) == TXN_READ_COMMITTED;
    *v = (RemoteView){.ops = RUN_OPS,
                      .session = s,
                      .references = 1,
                      .local = current_view(s->txn),
                      .newer = is_read_committed ? TXN_NEWER_HIDDEN : newer};
    v->ops.arg = v;
    v->ops.here = session_group(s);
    v->ops.only = co->partial.group;
    v->id = is_read_committed || newer != TXN_NEWER_HIDDEN ? coordinator_new_id(co) : VIEW_OF_TRANSACTION;
    co->holds.v[co->holds.n++] = (ViewHold){owner, v};
    *out_view = v;
    return ST_OK;
}

/* ---- rounds ---- */

typedef struct Floors {
    RemoteView *view; /* NULL: they are for the transaction */
    Ts greatest;
    GroupList answered;
} Floors;

static Status take_floor(void *floors, Link *link, Str answer)
{
    Floors *f = floors;
    WireReader r = {.left = answer};
    const uint64_t published = wire_take_u64(&r);
    TRY(wire_check(&link->session->cx, &r, true));
    f->greatest.v = MAX(published, f->greatest.v);
    group_list_add(&f->answered, link->group);
    if (f->view != NULL) {
        note_kept(f->view, link);
    }
    return ST_OK;
}

static Status ask_floors(Session *s, const GroupList *groups, const GroupList *needed, Floors *f)
{
    char step[1 + sizeof(uint32_t)] = {STEP_FLOOR};
    store_u32(step + 1, f->view != NULL ? f->view->id : VIEW_OF_TRANSACTION);
    const Broadcast b = {.groups = groups,
                         .needed = needed,
                         .how = SEND_JOINS,
                         .parts = {{step, sizeof step}},
                         .take = take_floor,
                         .arg = f};
    return link_broadcast(s, &b);
}

/* A follower that gets no aligned timestamp in time goes on as if the other groups were down, unless it needs one. */
static Status align(Session *s, const GroupList *needed, Floors *f)
{
    if (!engine_follows(s->engine)) {
        return txn_align(&s->cx, s->engine->txns, f->greatest, ALIGN_WITHOUT_LIMIT, &f->greatest);
    }
    const bool is_needed = follower_needs_others(needed);
    const Status st = follower_align(s, f->greatest, is_needed, &f->greatest);
    if (st == ST_OK || is_needed || memcmp(status_sqlstate(st), "08", 2) != 0) {
        return st;
    }
    err_clear(&s->error);
    f->greatest = txn_published(s->engine->txns);
    f->answered.n = 0;
    if (f->view != NULL) {
        f->view->n_kept = 0;
    }
    return ST_OK;
}

/* Afterwards the statement reads at f->greatest here, which never falls. */
static Status agree(Session *s, const GroupList *groups, const GroupList *needed, Floors *f)
{
    const Ts published = txn_hold_floor(s->txn);
    f->greatest = published.v > f->greatest.v ? published : f->greatest;
    Status st = ask_floors(s, groups, needed, f);
    st = st == ST_OK && txn_needs_alignment(s->txn) ? align(s, needed, f) : st;
    st = st == ST_OK ? txn_read_at(&s->cx, s->txn, f->greatest) : st;
    txn_release_floor(s->txn);
    return st;
}

/* A participant reaches no other group. */
static Status find_reachable(Session *s, GroupList *out_groups)
{
    out_groups->n = 0;
    if (s->engine->links == NULL || session_is_participant(s)) {
        return ST_OK;
    }
    TRY(catalog_database_groups(&s->cx, &s->view, out_groups));
    group_list_remove(out_groups, session_group(s));
    return out_groups->n > 0 && engine_follows(s->engine) ? follower_limit_groups(s, out_groups) : ST_OK;
}

/* ---- the snapshot of a transaction ---- */

static void note_asked(Coordinator *co, const GroupList *asked, const Floors *floors)
{
    for (uint32_t i = 0; i < asked->n; i++) {
        group_list_add(&co->asked, asked->v[i]);
        group_list_remove(&co->unasked, asked->v[i]);
    }
    for (size_t i = 0; i < co->links.n; i++) {
        if (co->links.v[i]->is_joined && group_list_has(&floors->answered, co->links.v[i]->group)) {
            co->links.v[i]->snapshot = SNAPSHOT_DUE;
        }
    }
}

Status remote_first_snapshot(Session *s, const Portal *running)
{
    Coordinator *co = NULL;
    GroupList others, first;
    ScopeChoice choice = SCOPE_ALL;
    Floors floors = {0};
    TRY(find_reachable(s, &others));
    if (others.n == 0) {
        return ST_OK;
    }
    TRY(coordinator_get(s, &co));
    const bool follows = engine_follows(s->engine);
    if (setting_on(s->settings, SETTING_cluster_single_group) && (follows || !txn_needs_alignment(s->txn))) {
        co->sharing = SHARING_SINGLE;
        co->snapshot = (Ts){0};
        return ST_OK;
    }
    TRY(scope_choose(s, &co->scope, running, &first, &choice));
    if (follows &&
        choice == SCOPE_CERTAIN) { /* It reads no distributed table, so the replica's own snapshot will do. */
        return ST_OK;
    }
    const GroupList *asked = choice == SCOPE_ALL ? &others : &first;
    if (choice == SCOPE_GUESSED) { /* so that earlier commits are unlikely to keep a further group from joining */
        floors.greatest = txn_now(s->engine->txns);
    }
    TRY(agree(s, asked, follows ? &first : &(GroupList){0}, &floors));
    co->sharing = SHARING_AGREED;
    co->snapshot = floors.greatest;
    co->unasked = others;
    note_asked(co, asked, &floors);
    return ST_OK;
}

static Status refuse_late_group(Session *s)
{
    s->own->cluster.coordinator->scope.has_misguessed = true;
    const Status st = err_set(&s->error, ST_SERIALIZATION_FAILURE,
                              "could not serialize access, because the snapshot does not cover a further group");
    err_detail(&s->error, "The transaction has taken its snapshot only in the groups of its first statement.");
    err_hint(&s->error, "Retry the transaction, or set cluster_snapshot_groups to \"auto\".");
    return st;
}

Status snapshot_cover(Session *s, const GroupList *groups)
{
    Coordinator *co = s->own->cluster.coordinator;
    if (co == NULL || co->unasked.n == 0) {
        return ST_OK;
    }
    GroupList late = {0};
    Floors floors = {.greatest = co->snapshot};
    for (uint32_t i = 0; i < groups->n; i++) {
        if (group_list_has(&co->unasked, groups->v[i])) {
            group_list_add(&late, groups->v[i]);
        }
    }
    TRY(ask_floors(s, &late, NULL, &floors));
    if (PLANTED("late_group_reads_ahead")) {
        co->snapshot = floors.greatest;
    }
    TRY(floors.greatest.v > co->snapshot.v ? refuse_late_group(s) : ST_OK); /* K10 */
    note_asked(co, &late, &floors);
    return ST_OK;
}

Status remote_export_snapshot(Session *s)
{
    Coordinator *co = s->own->cluster.coordinator;
    GroupList groups = {0};
    if (co->has_exported || co->sharing == SHARING_SINGLE || s->txn == NULL || !txn_has_exports(s->txn)) {
        return ST_OK;
    }
    TRY(snapshot_cover(s, &co->unasked));
    co->has_exported = true;
    for (size_t i = 0; i < co->links.n; i++) {
        if (co->links.v[i]->snapshot != SNAPSHOT_NONE) {
            group_list_add(&groups, co->links.v[i]->group);
        }
    }
    const char step = STEP_EXPORT;
    return link_broadcast(
        s, &(Broadcast){.groups = &groups, .needed = &(GroupList){0}, .how = SEND_JOINS, .parts = {{&step, 1}}});
}

static Status take_import(void *arg, Link *link, Str answer)
{
    (void)arg;
    link->snapshot = answer.len == 1 && answer.p[0] == 1 ? SNAPSHOT_TAKEN : SNAPSHOT_NONE;
    return ST_OK;
}

Status snapshot_import_into(Session *s, const GroupList *groups, const GroupList *needed)
{
    char step[1 + sizeof(uint64_t)] = {STEP_IMPORT};
    store_u64(step + 1, s->own->cluster.coordinator->snapshot.v);
    const Broadcast b = {
        .groups = groups, .needed = needed, .how = SEND_JOINS, .parts = {{step, sizeof step}}, .take = take_import};
    return link_broadcast(s, &b);
}

Status remote_import_snapshot(Session *s)
{
    Coordinator *co = NULL;
    GroupList others;
    TRY(find_reachable(s, &others));
    if (others.n == 0) {
        return ST_OK;
    }
    TRY(coordinator_get(s, &co));
    co->sharing = SHARING_IMPORTED;
    co->snapshot = txn_snapshot_ts(s->txn);
    return snapshot_import_into(s, &others, &(GroupList){0});
}

/* Under cluster_single_group the first group that a statement uses becomes the transaction's. */
static Status admit_single(Session *s, Coordinator *co, GroupId group)
{
    if (co->asked.n == 0) {
        group_list_add(&co->asked, group);
    }
    if (co->asked.v[0] == group) {
        return ST_OK;
    }
    const Status st =
        err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                "the transaction has its snapshot in group %u, and cannot use group %u", co->asked.v[0], group);
    err_hint(&s->error, "Turn cluster_single_group off.");
    return st;
}

static Status admit_to_transaction(const Request *r)
{
    Link *link = r->link;
    Session *s = link->session;
    Coordinator *co = s->own->cluster.coordinator;
    if (link->snapshot != SNAPSHOT_NONE) {
        return ST_OK;
    }
    if (co->sharing == SHARING_SINGLE) {
        TRY(admit_single(s, co, link->group));
        link->snapshot = SNAPSHOT_DUE;
        return ST_OK;
    }
    if (co->sharing == SHARING_IMPORTED) {
        const Status st =
            err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "the imported snapshot does not cover group %u", link->group);
        err_hint(&s->error,
                 "Export it with pg_export_snapshot() at REPEATABLE READ or above, while all groups are up.");
        return st;
    }
    return group_list_has(&co->asked, link->group) ? link_refuse(r, "The transaction has no snapshot there.")
                                                   : fragment_refuse_moved(s);
}

/* ---- the view of a statement ---- */

Status view_admit(RemoteView *v, const Request *r, Ts *out_snapshot)
{
    *out_snapshot = (Ts){0};
    TRY(txn_isolation(v->session->txn) != TXN_READ_COMMITTED ? admit_to_transaction(r) : ST_OK);
    if (!group_list_has(&v->shared, r->link->group)) {
        return ST_OK;
    }
    const struct ViewKept *kept = find_kept(v, r->link);
    *out_snapshot = (Ts){v->local.snapshot};
    return kept != NULL && is_kept_by(kept) ? ST_OK : link_refuse(r, "The statement has no snapshot there.");
}

void view_note_start(RemoteView *v, Link *link)
{
    if (v->id != VIEW_OF_TRANSACTION) {
        note_kept(v, link);
    }
}

/* A function that is not volatile reads under the view of the statement that calls it. */
static RemoteView *find_callers_view(Session *s, const RemoteReach *reach)
{
    const Coordinator *co = s->own->cluster.coordinator;
    const TxnView now = current_view(s->txn);
    for (size_t i = co != NULL && s->own->frame->read_only ? co->holds.n : 0; i-- > 0;) {
        RemoteView *v = co->holds.v[i].view;
        bool covers = v->is_open && v->local.snapshot == now.snapshot && v->local.command == now.command;
        for (uint32_t k = 0; covers && k < reach->reads.n; k++) {
            covers = reach->reads.v[k] == v->ops.here || group_list_has(&v->shared, reach->reads.v[k]);
        }
        if (covers) {
            return v;
        }
    }
    return NULL;
}

static Status share(Session *s, RemoteView *v, const RemoteReach *reach, const GroupList *others)
{
    Floors floors = {.view = v};
    v->is_open = reach->is_open;
    v->shared = reach->is_open ? *others : reach->reads;
    group_list_remove(&v->shared, v->ops.here);
    TRY(agree(s, &v->shared, &reach->reads, &floors));
    v->local.snapshot = floors.greatest.v;
    return ST_OK;
}

Status remote_view_of_newest(Session *s, const void *owner, const GroupList *needed)
{
    GroupList others;
    RemoteView *v = NULL;
    TRY(find_reachable(s, &others));
    TRY(hold_new_view(s, owner, TXN_NEWER_SEEN, &v));
    ASSERT(v != NULL);
    return share(s, v, &(RemoteReach){.reads = *needed, .is_open = true}, &others);
}

/* Is the plan a single chain of operators, exactly one of which calls other groups? Then no fragment starts twice. */
static bool has_one_run(const PhysicalPlan *plan)
{
    uint32_t n = 0;
    for (const Physical *node = plan->root; node != NULL; node = node->left) {
        n += node->kind == PHYSICAL_REMOTE || node->kind == PHYSICAL_ROUTE;
        if (node->right != NULL ||
            (node->left == NULL) != (node->kind == PHYSICAL_REMOTE || node->kind == PHYSICAL_RESULT)) {
            return false;
        }
    }
    return n == 1 && plan->n_subplans == 0 && plan->n_ctes == 0;
}

void session_foresee_batch(Session *s, const Portal *last)
{
    if (UNLIKELY(s->own->cluster.coordinator != NULL)) {
        s->own->cluster.coordinator->last_of_batch = last;
    }
}

/* Is the statement its whole transaction, and is its one remote run the only thing that can write or fail? */
static bool may_commit_with_run(const Session *s, const Plan *p, const void *owner, const RemoteReach *reach)
{
    const Portal *portal = s->own->portals.running;
    if (portal != owner || !link_is_whole_transaction(s, portal) || portal->kind != PORTAL_PLANNED ||
        portal->columns != NULL || reach->writes.n != 1) {
        return false;
    }
    for (uint32_t i = 0; i < p->logical->n_relations; i++) {
        if (p->logical->relations[i]->fires.after_statement != 0) {
            return false;
        }
    }
    return true;
}

/* At READ COMMITTED a statement can have taken its snapshot before it waited for the move, as COPY does. */
static Status check_map(Session *s, const LogicalStatement *l, const ShardUse *shards)
{
    Ts converted_at = {0};
    for (uint32_t i = 0; i < l->n_relations; i++) {
        const CatPlacement *placement = l->relations[i]->placement;
        converted_at =
            placement != NULL && placement->converted_at.v > converted_at.v ? placement->converted_at : converted_at;
    }
    const Ts moved_at = fragment_valid_from(l), valid_from = moved_at.v > converted_at.v ? moved_at : converted_at;
    const Ts snapshot = txn_snapshot_ts(s->txn);
    if (snapshot.v >= valid_from.v || PLANTED("stale_map")) {
        return ST_OK;
    }
    if (txn_isolation(s->txn) != TXN_READ_COMMITTED || s->own->frame->read_only || engine_follows(s->engine)) {
        bool have_stayed = false;
        TRY(snapshot.v >= converted_at.v ? shards_have_stayed(s, l, shards, &have_stayed) : ST_OK);
        return have_stayed ? ST_OK : fragment_refuse_moved(s);
    }
    const Ts published = txn_hold_floor(s->txn);
    const Status st = txn_read_at(&s->cx, s->txn, published.v > valid_from.v ? published : valid_from);
    txn_release_floor(s->txn);
    return st;
}

static Status admit_reach(Session *s, const RemoteReach *reach)
{
    Coordinator *co = s->own->cluster.coordinator;
    for (uint32_t i = 0; co != NULL && co->sharing == SHARING_SINGLE && i < reach->reads.n + reach->writes.n; i++) {
        TRY(admit_single(s, co, i < reach->reads.n ? reach->reads.v[i] : reach->writes.v[i - reach->reads.n]));
    }
    return ST_OK;
}

static Status hold_view(Session *s, const void *owner, RemoteView *v)
{
    if (!VEC_PUSH(&s->own->cluster.coordinator->holds, ((ViewHold){owner, v}))) {
        return ctx_nomem(&s->cx, sizeof(ViewHold));
    }
    v->references++;
    return ST_OK;
}

/* A lone group takes its snapshot when the fragment arrives. For a cursor that is the first FETCH, which is too late. */
static bool reads_remotely_later(const Session *s, const void *owner, const RemoteReach *reach)
{
    const Portal *portal = s->own->portals.live;
    return portal == owner && (portal->statement->is_cursor || s->own->frame->opens_cursor) && reach->reads.n == 1 &&
           reach->reads.v[0] != session_group(s);
}

/* 0: it uses several, or none. */
static GroupId only_group(const RemoteReach *reach)
{
    const GroupId reader = reach->reads.n > 0 ? reach->reads.v[0] : 0;
    const GroupId writer = reach->writes.n > 0 ? reach->writes.v[0] : reader;
    return reach->reads.n <= 1 && reach->writes.n <= 1 && (reader == 0 || reader == writer) ? writer : 0;
}

/*
 * A session that reaches no others learns only the shards: all else in `out_reach` is about talking to other groups. ST_END:
 * the participant's coordinator has run the statement.
 */
static Status find_reach(Session *s, const Plan *p, const void *owner, const ExecEnv *env, bool reaches_others,
                         RemoteReach *out_reach, GroupId *out_only)
{
    const SplitStatement *split = p->physical->statement->split;
    const ExecRemote here = {.here = session_group(s)};
    ExecEnv asking = *env;
    RemoteReach reach = {0};
    asking.remote = &here;
    TRY(reaches_others || (split != NULL && split->is_cut) ? exec_remote_reach(&asking, p->physical, &reach) : ST_OK);
    const Coordinator *co = s->own->cluster.coordinator;
    TRY(co != NULL && co->partial.group != 0 ? partial_read_narrow(s, p, &reach) : ST_OK);
    *out_only = only_group(&reach);
    TRY(call_note_statement(s, p, &reach));
    if (session_is_participant(s) && owner == s->own->portals.live && owner != NULL &&
        callback_is_due(s, s->own->portals.live, &reach)) {
        TRY(callback_run(s, s->own->portals.live));
        return ST_END;
    }
    *out_reach = reaches_others ? reach : (RemoteReach){.shards = reach.shards};
    return reaches_others ? admit_reach(s, out_reach) : ST_OK;
}

/* A statement without `split` refers to the rows of one group, and the code that made it has locked their shards. */
static Status lock_shards(Session *s, const Plan *p, const void *owner, const ShardUse *shards)
{
    const Portal *portal = s->own->portals.live;
    bool is_current = true;
    TRY(p->physical->statement->split != NULL ? shards_lock(s, p->logical, shards, &is_current) : ST_OK);
    if (!is_current) {
        const Coordinator *co = s->own->cluster.coordinator;
        const bool replans = portal == owner ? portal->kind == PORTAL_PLANNED : co != NULL && co->replans == owner;
        return replans ? ST_RETRY : fragment_refuse_moved(s);
    }
    return check_map(s, p->logical, shards);
}

/* All rows that have a bearing on the statement are in this group, so it needs no fragments. */
static Status run_uncut(Session *s, const void *owner, ExecEnv *env)
{
    const Portal *portal = s->own->portals.live;
    bool has_uncut = false;
    if (portal != NULL && portal == owner && portal->kind == PORTAL_PLANNED && !portal->statement->takes_rows &&
        portal->plan == portal->statement->plan && !s->own->log.explains) {
        TRY(plan_uncut(s, portal->plan, &has_uncut));
    }
    env->remote = has_uncut ? &REMOTE_UNNEEDED : env->remote;
    return ST_OK;
}

Status remote_view_begin(Session *s, const Plan *p, const void *owner, TxnNewerRows newer, ExecEnv *env)
{
    GroupList others;
    RemoteReach reach;
    TRY(find_reachable(s, &others));
    GroupId only = 0;
    TRY(find_reach(s, p, owner, env, others.n > 0, &reach, &only));
    RemoteView *v = find_callers_view(s, &reach);
    reach.shards.is_keyed &= v == NULL; /* The view tells participants of no shards. */
    TRY(engine_follows(s->engine) ? follower_lock_tables(s, p->logical, &reach.reads) : ST_OK);
    TRY(lock_shards(s, p, owner, &reach.shards));
    env->capture_serial = feed_capture_serial(s->engine->feed); /* A move may have begun to capture meanwhile (V1). */
    const bool takes_snapshot = txn_isolation(s->txn) == TXN_READ_COMMITTED || newer != TXN_NEWER_HIDDEN;
    const bool is_single =
        s->own->cluster.coordinator != NULL && s->own->cluster.coordinator->sharing == SHARING_SINGLE;
    const bool needs_round =
        takes_snapshot && !is_single && (reach.is_open || reach.reads.n > 1 || reads_remotely_later(s, owner, &reach));
    const SplitStatement *split = p->physical->statement->split;
    if ((split == NULL || !split->is_cut) && !needs_round) {
        return ST_OK;
    }
    TRY(only == session_group(s) && reach.shards.is_keyed && !needs_round ? run_uncut(s, owner, env) : ST_OK);
    if (env->remote == &REMOTE_UNNEEDED) {
        return ST_OK;
    }
    if (v != NULL) {
        TRY(hold_view(s, owner, v));
    } else {
        TRY(hold_new_view(s, owner, newer, &v));
        TRY(needs_round ? share(s, v, &reach, &others) : ST_OK);
        TRY(needs_round && engine_follows(s->engine) ? follower_check_map(s, p->logical) : ST_OK);
        v->shards = reach.shards;
        v->has_one_run = !reach.is_open && has_one_run(p->physical);
        v->confirms = v->has_one_run && only != 0 && s->own->frame->depth == 0 && confirm_may_delegate(s, p);
        v->may_commit = v->has_one_run && may_commit_with_run(s, p, owner, &reach);
    }
    env->remote = &v->ops;
    return ST_OK;
}
