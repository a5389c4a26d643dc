/*
 * contrib/pg_cron/due.c: what the scheduler of a cluster leaves to the next leader (C6).
 *
 * Once a minute it stores that minute and the jobs that are due, in one transaction, and only then starts them. A run removes its
 * job before the command begins. So the next leader starts the stored jobs and those of the later minutes, and no others.
 */
#include "base/testing/planted.h"
#include "catalog/upgrade/features.h"
#include "contrib/pg_cron/cron.h"
#include "session/engine/engine_int.h"

enum { CLOCK_ID = 1, LOG_POLL_US = 1000 };

bool cron_stores_due_jobs(const Engine *e)
{
    return e->replica != NULL && feature_is_active(e->catalog, FEATURE_DUE_JOBS);
}

static Status load(void *arg, Ctx *cx, CatView *v)
{
    DueJobs *due = arg;
    const HeapValue id = cat_int4(CLOCK_ID);
    CatRow clock;
    CatRowSet jobs;
    TRY(cat_find_one(cx, v, rdb_cron_clock_id_index, &id, 1, &clock));
    if (clock.values != NULL) {
        due->clock = (CronClock){(int64_t)clock.values[rdb_cron_clock_utc_minute].u64,
                                 (int64_t)clock.values[rdb_cron_clock_local_minute].u64};
    }
    TRY(cat_find(cx, v, rdb_cron_due_job_index, NULL, 0, &jobs));
    for (uint32_t i = 0; i < jobs.n; i++) {
        const HeapValue *row = jobs.rows[i].values;
        const JobKey key = {cat_get_oid(&row[rdb_cron_due_dbid]), (int64_t)row[rdb_cron_due_job].u64};
        TRY(VEC_PUSH(&due->keys, key) ? ST_OK : ctx_nomem(cx, sizeof key));
    }
    return ST_OK;
}

Status cron_due_load(Engine *e, Error *err, DueJobs *io_due)
{
    return cron_transact(e, load, io_due, err, &(Lsn){0});
}

static Status set_due(Ctx *cx, CatView *v, JobKey key, bool is_due)
{
    const HeapValue values[] = {[rdb_cron_due_dbid] = cat_oid(key.database), [rdb_cron_due_job] = heap_i64(key.id)};
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_cron_due_job_index, values, ARRAY_LEN(values), &row));
    if ((row.values != NULL) == is_due) {
        return ST_OK;
    }
    return is_due ? cat_insert(cx, v, CAT_rdb_cron_due, values) : cat_delete(cx, v, CAT_rdb_cron_due, &row);
}

typedef struct Saving {
    const DueJobs *added, *removed;
} Saving;

static Status save(void *arg, Ctx *cx, CatView *v)
{
    const Saving *s = arg;
    const HeapValue clock[] = {[rdb_cron_clock_id] = cat_int4(CLOCK_ID),
                               [rdb_cron_clock_utc_minute] = heap_i64(s->added->clock.utc_minute),
                               [rdb_cron_clock_local_minute] = heap_i64(s->added->clock.local_minute)};
    CatRow row;
    for (size_t i = 0; i < s->removed->keys.n; i++) {
        TRY(set_due(cx, v, s->removed->keys.v[i], false));
    }
    for (size_t i = 0; i < s->added->keys.n; i++) {
        TRY(set_due(cx, v, s->added->keys.v[i], true));
    }
    TRY(cat_find_one(cx, v, rdb_cron_clock_id_index, clock, 1, &row));
    return row.values != NULL ? cat_update(cx, v, CAT_rdb_cron_clock, &row, clock)
                              : cat_insert(cx, v, CAT_rdb_cron_clock, clock);
}

Status cron_due_save(Engine *e, const DueJobs *added, const DueJobs *removed, Error *err)
{
    return cron_transact(e, save, &(Saving){added, removed}, err, &(Lsn){0});
}

static Status take(void *key, Ctx *cx, CatView *v)
{
    return set_due(cx, v, *(const JobKey *)key, PLANTED("job_stays_due"));
}

/* The command may commit in another group alone, so it is not enough that its commit follows this one in the log. */
Status cron_due_take(CronWorker *w, JobKey key, Error *err)
{
    Store *store = engine_store(w->engine);
    Lsn gate = LSN_NONE;
    TRY(cron_transact(w->engine, take, &key, err, &gate));
    for (; lsn_lt(wal_durable(store), gate); os_sleep_us(LOG_POLL_US)) {
        TRY(atomic_load(&w->is_stopping) ? ST_END : engine_state(w->engine, err));
        wal_request(store, gate);
    }
    return ST_OK;
}
