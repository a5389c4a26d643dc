/*
 * For tests that change rows by SQL: several sessions on one engine, statements that wait, workers in threads.
 */
#ifndef RDB_TEST_EXEC_CHANGE_FIXTURE_H
#define RDB_TEST_EXEC_CHANGE_FIXTURE_H

#include "sql_fixture.h"

#include "os/thread.h"

/* Every row has its entries and every entry its row. All transactions have ended. */
static inline void check_tables(Sql *s)
{
    TxnStats stats;
    check_store(&s->f);
    txn_stats(s->f.ts, &stats);
    assert_int_equal(stats.stale_tids, 0);
}

static inline void run(Sql *s, const char *sql)
{
    OK(&s->f, sql_run(s, sql, NULL, NULL));
}

static inline void table_t(Sql *s)
{
    sql_table(s, "t", "id int not null", "name text", "n int", NULL);
    sql_index(s, "t", "t_pkey", true, "id", NULL);
    sql_index(s, "t", "t_name", false, "name", NULL);
}

/* ---- against others ---- */

/* Another session on the same engine. */
static inline void second_open(Sql *a, Sql *b)
{
    memset(b, 0, sizeof *b);
    b->f.root = (Budget){0};
    budget_init(&b->f.root, "second", NULL, 0, 0);
    err_clear(&b->f.err);
    arena_init(&b->f.arena, &b->f.root, 65536);
    ctx_init(&b->f.cx, &b->f.err, &b->f.root, &b->f.arena);
    b->f.disk = a->f.disk;
    b->f.vfs = a->f.vfs;
    b->f.cat = a->f.cat;
    b->f.ts = a->f.ts;
    OK(&b->f, registry_init(&b->registry, &b->f.root, &b->f.err));
    b->view = view_of(&b->f, OID_POSTGRES_DB);
    b->view.path = a->view.path;
    b->view.n_path = a->view.n_path;
    b->catalog = bind_catalog(&b->view);
    b->plan = a->plan;
    b->vector_size = a->vector_size;
    b->work_mem_bytes = a->work_mem_bytes;
    b->next = a->next;
}

static inline void second_close(Sql *b)
{
    catalog_view_done(&b->view);
    registry_done(&b->registry);
    arena_done(&b->f.arena);
    budget_done(&b->f.root);
}

typedef struct Job {
    Sql *s;
    const char *sql;
    StrBuf text;
    Status st;
    OsThread *thread;
} Job;

static inline void run_job(void *arg)
{
    Job *j = arg;
    j->st = sql_run(j->s, j->sql, sql_text_sink, &j->text);
}

/* Starts the statement in its own thread and returns when it waits for a lock. */
static inline void start_waiting(Job *j, Sql *s, const char *sql)
{
    *j = (Job){.s = s, .sql = sql};
    strbuf_init(&j->text, &s->f.root);
    uint64_t waits = lockmgr_stats(txn_locks(s->f.ts)).waits;
    OK(&s->f, os_thread_start("second", run_job, j, &s->f.err, &j->thread));
    while (lockmgr_stats(txn_locks(s->f.ts)).waits == waits) {
        os_sleep_us(1000);
    }
}

static inline void finish(Job *j, Status st, const char *rows)
{
    os_thread_join(j->thread);
    if (j->st != st || strcmp(j->text.p, rows) != 0) {
        fprintf(stderr, "%s\n%s %s\n--- is\n%s--- should be\n%s", j->sql, status_name(j->st),
                j->st != ST_OK ? j->s->f.err.message : "", j->text.p, rows);
        fail();
    }
    strbuf_done(&j->text);
}

/* ---- many threads ---- */

enum { THREADS = 4, ROUNDS = 150 };

typedef struct Worker {
    Sql s;
    OsThread *thread;
    int number;
    int retries;
} Worker;

static inline void in_threads(Sql *s, Worker *w, void (*fn)(void *))
{
    for (int i = 0; i < THREADS; i++) {
        second_open(s, &w[i].s);
        w[i].number = i;
    }
    for (int i = 0; i < THREADS; i++) {
        OK(&s->f, os_thread_start("worker", fn, &w[i], &s->f.err, &w[i].thread));
    }
    for (int i = 0; i < THREADS; i++) {
        os_thread_join(w[i].thread);
        second_close(&w[i].s);
    }
}

#endif
