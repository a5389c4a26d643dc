/*
 * session/engine/last_login.c: when each role last logged in.
 *
 * A login only puts its time into a map. The times move to the table rdb_login in the background and when the engine
 * closes, so a crash loses the most recent ones. Nothing else writes that table, so saving never waits for a lock.
 * In a cluster each node knows its own logins and those that leaders have saved, so the later of the two times counts.
 */
#include "session/engine/last_login.h"

#include "base/try.h"
#include "session/engine/engine_int.h"
#include "txn/replay/replay.h"

void last_logins_init(LastLogins *l, Budget *budget)
{
    mutex_init(&l->mutex, RANK_TASK);
    u64map_init(&l->unsaved, budget);
}

void last_logins_done(LastLogins *l)
{
    u64map_done(&l->unsaved);
    mutex_done(&l->mutex);
}

void engine_note_login(Engine *e, uint32_t role)
{
    LastLogins *l = &e->last_logins;
    mutex_lock(&l->mutex);
    const bool noted = u64map_put(&l->unsaved, role, (uint64_t)(os_wall_us() - EPOCH_2000_US));
    mutex_unlock(&l->mutex);
    (void)noted; /* without memory the role keeps its earlier time */
}

/* The map is asked first: a time leaves it only after the table has it. */
Status last_login_of(Ctx *cx, Engine *e, CatView *v, Oid role, HeapValue *out_time)
{
    LastLogins *l = &e->last_logins;
    const HeapValue key = cat_oid(role);
    uint64_t time = 0;
    CatRow row;
    mutex_lock(&l->mutex);
    const bool is_unsaved = u64map_get(&l->unsaved, role, &time);
    mutex_unlock(&l->mutex);
    TRY(cat_find_one(cx, v, rdb_login_role_index, &key, 1, &row));
    const HeapValue saved = row.values != NULL ? row.values[rdb_login_last_login] : heap_null();
    const bool is_later = is_unsaved && (e->replica == NULL || row.values == NULL || time > saved.u64);
    *out_time = is_later ? heap_i64((int64_t)time) : saved;
    return ST_OK;
}

/* ---- saving ---- */

typedef struct Login {
    Oid role;
    uint64_t time;
} Login;
typedef VEC(Login) Logins;

static bool copy_unsaved(LastLogins *l, Logins *out)
{
    bool copied = true;
    size_t at = 0;
    uint64_t role, time;
    mutex_lock(&l->mutex);
    while (copied && u64map_next(&l->unsaved, &at, &role, &time)) {
        copied = VEC_PUSH(out, ((Login){(Oid)role, time}));
    }
    mutex_unlock(&l->mutex);
    return copied;
}

/*
 * Removes the saved login times from the map of unsaved ones. A role that has logged in again since the copy was made
 * stays in the map.
 */
static void forget_saved(LastLogins *l, const Logins *saved)
{
    mutex_lock(&l->mutex);
    for (size_t i = 0; i < saved->n; i++) {
        uint64_t time;
        if (u64map_get(&l->unsaved, saved->v[i].role, &time) && time == saved->v[i].time) {
            (void)u64map_remove(&l->unsaved, saved->v[i].role, NULL);
        }
    }
    mutex_unlock(&l->mutex);
}

static Status delete_if_dropped(void *arg, Ctx *cx, const CatRow *row)
{
    CatObject role;
    TRY(catalog_object(cx, arg, CAT_ROLE, cat_get_oid(&row->values[rdb_login_role]), &role));
    return role.oid == 0 ? cat_delete(cx, arg, CAT_rdb_login, row) : ST_OK;
}

static Status write_rows(void *arg, Ctx *cx, CatView *v)
{
    const Logins *logins = arg;
    for (size_t i = 0; i < logins->n; i++) {
        const HeapValue values[] = {cat_oid(logins->v[i].role), heap_i64((int64_t)logins->v[i].time)};
        CatRow row;
        TRY(cat_find_one(cx, v, rdb_login_role_index, values, 1, &row));
        if (row.values != NULL && txn_is_replicated(catalog_txns(v->catalog)) &&
            row.values[rdb_login_last_login].u64 > logins->v[i].time) {
            continue;
        }
        TRY(row.values != NULL ? cat_update(cx, v, CAT_rdb_login, &row, values)
                               : cat_insert(cx, v, CAT_rdb_login, values));
    }
    return cat_scan(cx, v, CAT_rdb_login, delete_if_dropped, v);
}

void last_logins_save(Engine *e)
{
    Logins logins = {.budget = &e->budget};
    const bool may_write = e->replica == NULL || (!engine_follows(e) && engine_state(e, NULL) == ST_OK);
    if (may_write && copy_unsaved(&e->last_logins, &logins) && logins.n > 0) {
        Ctx cx;
        Error err;
        Lsn gate;
        err_clear(&err);
        ctx_init(&cx, &err, &e->budget, NULL);
        Status st = engine_transact(&cx, e, write_rows, &logins, &gate);
        if (st == ST_OK) {
            forget_saved(&e->last_logins, &logins);
            st = wal_wait(&cx, txn_store(e->txns), gate);
        }
        if (st != ST_OK && st != ST_CRASH_SHUTDOWN) { /* why an engine has stopped is in the log already */
            log_error(e->log, LOG_WARNING, &err, "saving the times of the last logins");
        }
    }
    VEC_DONE(&logins);
}
