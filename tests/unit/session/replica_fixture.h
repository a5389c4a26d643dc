/*
 * Three replicas on simulated disks, with a thread in the place of Raft: it copies the leader's entries to every log and commits them.
 * The test says who leads.
 */
#ifndef RDB_TEST_REPLICA_FIXTURE_H
#define RDB_TEST_REPLICA_FIXTURE_H

#include <pthread.h>

#include "session/replica/replica.h"
#include "sql_fixture.h"
#include "storage/entries/entry_log.h"

enum { REPLICAS = 3, PATIENCE_US = 60 * 1000 * 1000 };

typedef struct Replica {
    SimDisk *disk;
    Vfs *vfs;
    EntryLog *log;
    Engine *engine;
    Session *session; /* of the superuser */
} Replica;

typedef struct Group {
    Sql q; /* its budgets, context and answer */
    Replica nodes[REPLICAS];
    pthread_mutex_t mutex; /* whoever holds it is Raft; guards the next two */
    Replica *leader;
    uint64_t term;
    OsThread *thread;
    _Atomic uint32_t work;
    _Atomic bool stop;
} Group;

#define MUST(err, call) ((call) == ST_OK ? (void)0 : sql_fail(#call, (err)))
#define ON(g, node, text, expected) SQL_AS(&(g)->q, (g)->nodes[node].session, text, expected)

static inline void group_commit_locked(Group *g, Str data)
{
    Ctx cx;
    Error err;
    err_clear(&err);
    ctx_init(&cx, &err, &g->q.root, NULL);
    const Entry entry = {.index = entry_log_bounds(g->nodes[0].log).last.index + 1, .term = g->term, .data = data};
    for (Replica *n = g->nodes; n < g->nodes + REPLICAS; n++) {
        MUST(&err, entry_log_append(&cx, n->log, &entry, 1, entry.index - 1));
        MUST(&err, entry_log_sync(&cx, n->log));
    }
    for (Replica *n = g->nodes; n < g->nodes + REPLICAS; n++) {
        entry_log_commit(n->log, entry.index);
    }
}

static inline void group_wake(void *arg)
{
    Group *g = arg;
    atomic_fetch_add(&g->work, 1);
    os_unpark(&g->work, 1);
}

static inline void group_main(void *arg)
{
    Group *g = arg;
    for (uint32_t seen = atomic_load(&g->work); !atomic_load(&g->stop); seen = atomic_load(&g->work)) {
        pthread_mutex_lock(&g->mutex);
        const Str data = g->leader != NULL ? entry_log_peek(g->leader->log, g->term) : (Str){0};
        if (data.len > 0) {
            entry_log_taken(g->leader->log);
            group_commit_locked(g, data);
        }
        pthread_mutex_unlock(&g->mutex);
        if (data.len == 0) {
            os_park(&g->work, seen, 10 * 1000);
        }
    }
}

static inline Session *group_session(Group *g, int node, const char *user, const char *database)
{
    g->q.engine = g->nodes[node].engine;
    return sql_session_as(&g->q, user, database);
}

static inline void group_open_engine(Group *g, int node)
{
    static const char *const settings[][2] = {
        {"buffer_pool_size", "16MB"}, {"max_connections", "20"},          {"undo_memory", "4MB"},
        {"direct_io", "off"},         {"max_prepared_transactions", "4"}, {"max_standby_streaming_delay", "50"}};
    Replica *n = &g->nodes[node];
    const EngineOptions o = {.vfs = n->vfs,
                             .budget = &g->q.root,
                             .log = g->q.log,
                             .settings = settings[0],
                             .n_settings = ARRAY_LEN(settings),
                             .entry_log = n->log,
                             .recover_to = entry_log_bounds(n->log).readable.end};
    MUST(&g->q.err, engine_open(&o, &g->q.err, &n->engine));
    n->session = group_session(g, node, "postgres", "postgres");
}

/* As a node does with an engine that has lost the lead or failed. The test has closed its other sessions there. */
static inline void group_restart(Group *g, int node)
{
    Replica *n = &g->nodes[node];
    engine_depose(n->engine, "the test ends this engine");
    session_close(n->session);
    engine_close(n->engine, false);
    group_open_engine(g, node);
}

/* Stops the present leader's engine, which stays open, and promotes a follower. */
static inline void group_elect(Group *g, int node)
{
    Replica *n = &g->nodes[node];
    pthread_mutex_lock(&g->mutex);
    g->term++;
    for (Replica *each = g->nodes; each < g->nodes + REPLICAS; each++) {
        MUST(&g->q.err, entry_log_set_vote(&g->q.cx, each->log, (EntryVote){g->term, (uint64_t)node + 1}));
    }
    group_commit_locked(g, (Str){0});
    const Lsn end = entry_log_bounds(n->log).last.end;
    MUST(&g->q.err, entry_log_lead(n->log, g->term, &g->q.err));
    g->leader = n;
    pthread_mutex_unlock(&g->mutex);
    MUST(&g->q.err, engine_promote(n->engine, end, &g->q.err));
}

/* Commits all that the leader has logged. */
static inline Lsn group_flush(Group *g)
{
    Store *store = engine_store(g->leader->engine);
    const Lsn end = wal_end(store);
    MUST(&g->q.err, wal_wait(&g->q.cx, store, end));
    return end;
}

/* The same, and waits until the followers that work have replayed it. */
static inline void group_sync(Group *g)
{
    const Lsn end = group_flush(g);
    for (Replica *n = g->nodes; n < g->nodes + REPLICAS; n++) {
        if (engine_state(n->engine, NULL) == ST_OK) {
            MUST(&g->q.err, engine_wait_replayed(&g->q.cx, n->engine, end, PATIENCE_US));
        }
    }
}

/* Runs a text that must succeed, and does not wait for the log. */
static inline void group_run(Group *g, Session *s, const char *text)
{
    strbuf_reset(&g->q.answer);
    if (sql_run(s, text, &g->q.answer) != ST_OK) {
        fail_msg("%s: %s", text, g->q.answer.p);
    }
}

static inline void group_write(Group *g, const char *text)
{
    group_run(g, g->leader->session, text);
    group_sync(g);
}

static inline void group_fail_over(Group *g, int node)
{
    const int old = (int)(g->leader - g->nodes);
    group_elect(g, node);
    group_restart(g, old);
    group_sync(g);
}

/* Makes a cluster of the directory that g->q has, whose engine is closed. Nobody leads yet. */
static inline void group_start(Group *g)
{
    static const EntryMembers members = {.n = 1, .v = {{.id = 1, .is_voter = 1, .address = "first:1"}}};
    Sql *q = &g->q;
    EntryLogConfig config;
    entry_log_config_default(&config);
    config.direct_io = false;
    config.ring_bytes = 4 << 20;
    MUST(&q->err, simdisk_vfs(q->disk, &q->err, &q->vfs));
    MUST(&q->err, entry_log_convert(&q->cx, q->vfs, &q->root, q->log, &config, &members));
    vfs_free(q->vfs);
    pthread_mutex_init(&g->mutex, NULL);
    g->leader = NULL;
    g->term = 1;
    atomic_init(&g->work, 0);
    atomic_init(&g->stop, false);
    for (int i = 0; i < REPLICAS; i++) {
        Replica *n = &g->nodes[i];
        MUST(&q->err, simdisk_survivor(q->disk, 0, &q->err, &n->disk));
        MUST(&q->err, simdisk_vfs(n->disk, &q->err, &n->vfs));
        MUST(&q->err, entry_log_open(&q->cx, n->vfs, &q->root, q->log, &config, &n->log));
        entry_log_on_records(n->log, group_wake, g);
        group_open_engine(g, i);
    }
    MUST(&q->err, os_thread_start("raft", group_main, g, &q->err, &g->thread));
}

static inline void group_found(Group *g)
{
    group_start(g);
    group_elect(g, 0);
    group_sync(g);
}

static inline void group_open(Group *g)
{
    sql_open(&g->q);
    session_close(g->q.session);
    sql_close_engine(&g->q, true);
    group_found(g);
}

static inline void group_close(Group *g)
{
    for (Replica *n = g->nodes; n < g->nodes + REPLICAS; n++) {
        session_close(n->session);
        engine_close(n->engine, false);
    }
    atomic_store(&g->stop, true);
    group_wake(g);
    os_thread_join(g->thread);
    for (Replica *n = g->nodes; n < g->nodes + REPLICAS; n++) {
        entry_log_on_records(n->log, NULL, NULL);
        entry_log_close(n->log);
        vfs_free(n->vfs);
        simdisk_free(n->disk);
    }
    pthread_mutex_destroy(&g->mutex);
    sql_done(&g->q);
}

/* Asks until the answer comes, for what a background thread brings about. */
static inline void group_await(Group *g, Session *s, const char *text, const char *expected)
{
    const int64_t until_us = os_monotonic_us() + PATIENCE_US;
    while (strcmp(sql_answer_of(&g->q, s, text), expected) != 0 && os_monotonic_us() < until_us) {
        os_sleep_us(2000);
    }
    assert_string_equal(g->q.answer.p, expected);
}

#endif
