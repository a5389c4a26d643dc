/*
 * Spies on the nodes' logs. The linker puts them in front of some functions (meson.build), so they see every entry, vote and commit
 * index, also of nodes without an engine. They check Raft's safety properties (Ongaro 2014, figure 3.2) and what a restart must keep.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "simulator.h"
#include "storage/wal_format.h"

enum { SEGMENT_BYTES = 128 * 1024 };

/* A spy has no argument of its own. Each run is a process. */
static World *watched;

void spies_watch(World *w)
{
    watched = w;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming): the linker's names */
#define SPY(name) typeof(name) __real_##name, __wrap_##name
SPY(cluster_node_start);
SPY(entry_log_append);
SPY(entry_log_close);
SPY(entry_log_commit);
SPY(entry_log_open);
SPY(entry_log_set_vote);
SPY(entry_log_sync);
SPY(store_open);

static Machine *machine_of(const EntryLog *log, const Vfs *vfs)
{
    for (unsigned i = 0; watched != NULL && i < MACHINES; i++) {
        Machine *m = &watched->machines[i];
        if (vfs != NULL ? m->vfs == vfs : m->entry_log == log) {
            return m;
        }
    }
    return NULL;
}

static uint64_t key_of(uint64_t index, uint64_t term)
{
    return term << 32 | index;
}

/* ---- what holds in every group; home is 0 here ---- */

static void check_digest(World *w, uint64_t group, const Entry *e)
{
    const uint64_t key = group << 56 | key_of(e->index, e->term);
    const uint64_t digest = e->data.len > 0 ? wal_hash(e->data.p, e->data.len) : 0;
    uint64_t other = digest;
    if (u64map_get(&w->digest_of_entry, key, &other) && other != digest) {
        violation(w, "group %" PRIu64 " has two entries %" PRIu64 " of term %" PRIu64, group, e->index, e->term);
    }
    MUST_HAVE(u64map_put(&w->digest_of_entry, key, digest));
}

/* Returns whether no replica had committed the entry before. */
static bool check_committed(World *w, uint64_t group, EntryPosition entry)
{
    const uint64_t key = group << 56 | entry.index;
    uint64_t term = 0;
    if (u64map_get(&w->term_of_committed, key, &term) && term != entry.term) {
        violation(w, "group %" PRIu64 " has committed entry %" PRIu64 " with the terms %" PRIu64 " and %" PRIu64, group,
                  entry.index, term, entry.term);
    }
    MUST_HAVE(u64map_put(&w->term_of_committed, key, entry.term));
    return term == 0;
}

static uint64_t group_of(const EntryLog *log)
{
    uint64_t group = 0;
    return watched != NULL && u64map_get(&watched->group_of_log, (uintptr_t)log, &group) ? group : 0;
}

static void note_group(const EntryLog *log, const Vfs *vfs)
{
    const char *last = strrchr(vfs_root(vfs), '/');
    MUST_HAVE(u64map_put(&watched->group_of_log, (uintptr_t)log, last != NULL ? strtoull(last + 1, NULL, 10) : 0));
}

/* ---- the spies ---- */

/* Tiny segments are recycled within a run, and cost little to prepare. */
Status __wrap_store_open(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const StoreConfig *config,
                         const StoreRegistry *registry, bool create, Store **out_store)
{
    StoreConfig small = *config;
    small.wal_segment_bytes = SEGMENT_BYTES;
    return __real_store_open(cx, vfs, budget, log, &small, registry, create, out_store);
}

static void check_vote(Machine *m, EntryVote vote)
{
    const EntryVote old = m->vote;
    if (vote.term < old.term || (vote.term == old.term && old.vote != 0 && vote.vote != old.vote)) {
        violation(m->world,
                  "m%u had voted for %" PRIu64 " in term %" PRIu64 ", and now has %" PRIu64 " in term %" PRIu64,
                  m->number, old.vote, old.term, vote.vote, vote.term);
    }
    m->vote = vote;
}

Status __wrap_entry_log_set_vote(Ctx *cx, EntryLog *log, EntryVote vote)
{
    const Status st = __real_entry_log_set_vote(cx, log, vote);
    Machine *m = machine_of(log, NULL);
    if (st == ST_OK && m != NULL) {
        check_vote(m, vote);
    }
    return st;
}

static void note_synced(Machine *m, uint64_t index)
{
    m->synced_index = index > m->synced_index ? index : m->synced_index;
}

Status __wrap_entry_log_sync(Ctx *cx, EntryLog *log)
{
    const Status st = __real_entry_log_sync(cx, log);
    Machine *m = machine_of(log, NULL);
    if (st == ST_OK && m != NULL) {
        note_synced(m, entry_log_bounds(log).synced.index);
    }
    return st;
}

/* The leader counts itself before its sync. The voters may just have become one more, so the bound is that of one fewer. */
static void check_majority(const World *w, EntryLog *log, EntryPosition entry)
{
    EntryMembers members;
    uint64_t leader = 0, voters = 0, followers = 0;
    if (!u64map_get(&w->leader_of_term, entry.term, &leader)) {
        return;
    }
    entry_log_members(log, &members);
    for (uint64_t i = 0; i < members.n; i++) {
        voters += members.v[i].is_voter;
    }
    for (const Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        followers += m->number != leader && m->synced_index >= entry.index;
    }
    if (followers < (voters - 1) / 2) {
        violation(w, "entry %" PRIu64 " is committed, and only %" PRIu64 " followers have synced it", entry.index,
                  followers);
    }
}

/* Without the commit index that came with its last entry, a replica could overlook two changes of the members. */
Status __wrap_entry_log_open(Ctx *cx, Vfs *vfs, Budget *budget, Log *sink, const EntryLogConfig *config,
                             EntryLog **out_log)
{
    const Status st = __real_entry_log_open(cx, vfs, budget, sink, config, out_log);
    Machine *m = machine_of(NULL, vfs);
    if (st != ST_OK || watched == NULL) {
        return st;
    }
    note_group(*out_log, vfs);
    if (m == NULL) {
        return ST_OK;
    }
    m->entry_log = *out_log;
    const EntryBounds bounds = entry_log_bounds(*out_log);
    uint64_t commit = 0;
    check_vote(m, entry_log_vote(*out_log));
    if (u64map_get(&m->commit_of_entry, key_of(bounds.last.index, bounds.last.term), &commit) &&
        bounds.commit < commit) {
        violation(m->world,
                  "m%u has entry %" PRIu64 ", which came with the commit index %" PRIu64 ", and knows of %" PRIu64,
                  m->number, bounds.last.index, commit, bounds.commit);
    }
    m->compared_index = bounds.base.index;
    note_synced(m, bounds.synced.index);
    return ST_OK;
}

Status __wrap_cluster_node_start(const NodeOptions *options, Error *err, ClusterNode **out_node)
{
    NodeOptions own = *options;
    if (watched != NULL && watched->has_databases && options->entry != NULL) {
        tenant_watch_replica(watched, &own);
    }
    return __real_cluster_node_start(&own, err, out_node);
}

/* The address may be used again by the founding of a group, which appends to a log that it has not opened. */
void __wrap_entry_log_close(EntryLog *log)
{
    Machine *m = machine_of(log, NULL);
    if (m != NULL) {
        m->entry_log = NULL;
    }
    if (watched != NULL) {
        (void)u64map_remove(&watched->group_of_log, (uintptr_t)log, NULL);
    }
    __real_entry_log_close(log);
}

Status __wrap_entry_log_append(Ctx *cx, EntryLog *log, const Entry *entries, size_t n, uint64_t commit)
{
    Machine *m = machine_of(log, NULL);
    for (size_t i = 0; (m != NULL || group_of(log) != 0) && i < n; i++) {
        check_digest(watched, group_of(log), &entries[i]);
    }
    for (const Entry *e = entries; m != NULL && e < entries + n; e++) {
        const uint64_t key = key_of(e->index, e->term);
        uint64_t earlier = UINT64_MAX;
        const uint64_t covered = commit < e->index ? commit : e->index;
        (void)u64map_get(&m->commit_of_entry, key, &earlier);
        MUST_HAVE(u64map_put(&m->commit_of_entry, key, earlier < covered ? earlier : covered));
    }
    return __real_entry_log_append(cx, log, entries, n, commit);
}

void __wrap_entry_log_commit(EntryLog *log, uint64_t commit)
{
    Machine *m = machine_of(log, NULL);
    EntryPosition position;
    __real_entry_log_commit(log, commit);
    if (group_of(log) != 0 && entry_log_position(log, commit, &position)) {
        (void)check_committed(watched, group_of(log), position);
    }
    while (m != NULL && m->compared_index < commit) {
        if (entry_log_position(log, ++m->compared_index, &position) && check_committed(m->world, 0, position)) {
            check_majority(m->world, log, position);
        }
    }
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming) */
