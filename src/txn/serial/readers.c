/*
 * txn/serial/readers.c: the read sets that a transaction must respect if it takes a place before its commit.
 *
 * Key idea: reads may be forgotten, or never recorded, at any time, if the floor rises to their transaction's place. So the lists
 * decide only how many transactions fail, and never whether the result is serializable.
 *
 * S4  The reads of every serializable transaction that is not prepared and has a place above SerialReaders.floor are in a list.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "txn/serial/read_set.h"

enum {
    ENDED_SETS_MAX = 8, /* the ended transactions take the memory of so many full read sets */
    PREPARED_LOOK_US = 10000,
};

/* ---- lists ---- */

/* `older` NULL: at the start. */
static void insert_behind(ReadSetList *list, ReadSet *older, ReadSet *reads)
{
    ReadSet **link = older != NULL ? &older->newer : &list->oldest;
    reads->older = older;
    reads->newer = *link;
    *link = reads;
    *(reads->newer != NULL ? &reads->newer->older : &list->newest) = reads;
}

static void take_out(ReadSetList *list, const ReadSet *reads)
{
    *(reads->older != NULL ? &reads->older->newer : &list->oldest) = reads->newer;
    *(reads->newer != NULL ? &reads->newer->older : &list->newest) = reads->older;
}

/* ---- the floor ---- */

static void raise_floor(TxnSystem *ts, uint64_t least)
{
    uint64_t now = atomic_load(&ts->readers.floor);
    while (now < least && !atomic_compare_exchange_weak(&ts->readers.floor, &now, least)) {
    }
}

void txn_allow_reordering(TxnSystem *ts)
{
    ASSERT(ts->replayer == NULL);
    ts->readers.are_known = true;
}

void txn_retire_storage(Txn *t)
{
    raise_floor(t->ts, atomic_load(&t->ts->published));
}

void txn_read_unrecorded(Txn *t)
{
    note_commit_seen(t, atomic_load(&t->ts->published));
}

/* Could a running transaction still take a place at or below this one? */
static bool has_writer_below_locked(const TxnSystem *ts, uint64_t place)
{
    for (const ReadSet *reads = ts->readers.running.oldest; reads != NULL && reads->snapshot < place;
         reads = reads->newer) {
        if (!reads->modes.read_only) {
            return true;
        }
    }
    return false;
}

static bool has_prepared_at_locked(const TxnSystem *ts, uint64_t snapshot)
{
    for (const ReadSet *reads = ts->prepared_reads; reads != NULL; reads = reads->next) {
        if (reads->place <= snapshot) {
            return true;
        }
    }
    return false;
}

/* ---- ended transactions ---- */

static void drop_ended_locked(TxnSystem *ts, ReadSet *reads)
{
    take_out(&ts->readers.ended, reads);
    ts->readers.ended_bytes -= read_set_bytes(reads);
    read_set_free(ts, reads);
}

/* The two oldest become one, which counts as the later of them. */
static void merge_oldest_locked(TxnSystem *ts)
{
    ReadSet *oldest = ts->readers.ended.oldest;
    ReadSet *next = oldest->newer;
    ts->readers.ended_bytes -= read_set_bytes(oldest);
    read_set_merge(oldest, next);
    ts->readers.ended_bytes += read_set_bytes(oldest);
    oldest->place = MAX(next->place, oldest->place);
    oldest->ended_at = next->ended_at;
    drop_ended_locked(ts, next);
}

static void trim_ended_locked(TxnSystem *ts)
{
    const ReadSetList *ended = &ts->readers.ended;
    while (ended->oldest != NULL) {
        const bool is_full = ts->readers.ended_bytes > ENDED_SETS_MAX * ts->config.read_set_bytes;
        if (!has_writer_below_locked(ts, ended->oldest->place) || (is_full && ended->oldest->newer == NULL)) {
            raise_floor(ts, ended->oldest->place);
            drop_ended_locked(ts, ended->oldest);
        } else if (is_full) {
            merge_oldest_locked(ts);
        } else {
            return;
        }
    }
    ASSERT(ts->readers.ended_bytes == 0);
}

void readers_leave_locked(TxnSystem *ts, ReadSet *reads)
{
    if (reads->is_running) {
        reads->is_running = false;
        take_out(&ts->readers.running, reads);
        trim_ended_locked(ts);
    }
}

void readers_leave(TxnSystem *ts, ReadSet *reads)
{
    if (reads->is_running) {
        mutex_lock(&ts->serial_mutex);
        readers_leave_locked(ts, reads);
        mutex_unlock(&ts->serial_mutex);
    }
}

void readers_end_locked(Txn *t, uint64_t place)
{
    TxnSystem *ts = t->ts;
    ReadSet *reads = t->reads;
    t->reads = NULL;
    readers_leave_locked(ts, reads);
    if (read_set_is_empty(reads)) {
        read_set_free(ts, reads);
        return;
    }
    reads->place = place;
    reads->ended_at = atomic_load(&ts->published);
    ASSERT(place <= reads->ended_at);
    insert_behind(&ts->readers.ended, ts->readers.ended.newest, reads);
    ts->readers.ended_bytes += read_set_bytes(reads);
    trim_ended_locked(ts);
}

/* ---- for a transaction that moves ---- */

void readers_overtake_locked(TxnSystem *ts, uint64_t place)
{
    for (ReadSet *reads = ts->readers.running.newest; reads != NULL && reads->snapshot >= place; reads = reads->older) {
        reads->is_overtaken = true;
    }
}

/* A running transaction would find the conflict at its own commit. As in PostgreSQL the writer fails in its place. */
void readers_collect_locked(TxnSystem *ts, uint64_t place, ReadSet *into)
{
    for (ReadSet *reads = ts->readers.running.newest; reads != NULL && reads->snapshot >= place; reads = reads->older) {
        read_set_merge(into, reads);
    }
    for (ReadSet *reads = ts->readers.ended.newest; reads != NULL && reads->ended_at >= place; reads = reads->older) {
        if (reads->place >= place) {
            read_set_merge(into, reads);
        }
    }
}

/* ---- running transactions ---- */

void txn_set_serial_modes(Txn *t, TxnSerialModes modes)
{
    ASSERT(t->snapshot == 0);
    if (modes.read_only && !t->ts->readers.are_known) {
        txn_forgo_validation(t);
    } else if (t->reads != NULL) {
        t->reads->modes = modes;
    }
}

/* Only an imported snapshot is not the newest. */
static void join_locked(Txn *t)
{
    ReadSet *older = t->ts->readers.running.newest;
    while (older != NULL && older->snapshot > t->snapshot) {
        older = older->older;
    }
    ASSERT(!t->reads->is_running);
    t->reads->snapshot = t->snapshot;
    t->reads->is_running = true;
    insert_behind(&t->ts->readers.running, older, t->reads);
    if (t->reads->modes.deferrable) {
        raise_floor(t->ts, t->snapshot);
    }
}

void readers_join_imported(Txn *t)
{
    if (t->ts->readers.are_known) {
        mutex_lock(&t->ts->serial_mutex);
        join_locked(t);
        t->reads->is_overtaken = true;
        mutex_unlock(&t->ts->serial_mutex);
    }
}

/* A snapshot is safe if no transaction that it does not see has or can get a place at or below it. */
static bool is_safe_locked(const TxnSystem *ts, const ReadSet *reads)
{
    return !reads->is_overtaken && !has_prepared_at_locked(ts, reads->snapshot) &&
           (reads->snapshot <= atomic_load(&ts->readers.floor) || !has_writer_below_locked(ts, reads->snapshot));
}

/* Under the mutex no serializable transaction commits between the snapshot and the entry in the list. */
static void begin_statement_locked(Txn *t)
{
    TxnSystem *ts = t->ts;
    if (t->snapshot == 0) {
        snapshot_take(t);
        t->first_snapshot = t->snapshot;
        join_locked(t);
    }
    /* An importer of its snapshot may need the commits since. */
    if (t->reads->modes.read_only && t->reads->is_running && t->exports == NULL && is_safe_locked(ts, t->reads)) {
        raise_floor(ts, t->reads->snapshot);
        readers_leave_locked(ts, t->reads);
        read_set_free(ts, t->reads);
        t->reads = NULL;
        atomic_store(&ts->slots[t->slot].validates, false);
    }
}

void readers_begin_statement(Txn *t)
{
    /* The statements of routines are too many to take the mutex for each. */
    if (t->ts->readers.are_known && (t->snapshot == 0 || (t->reads->modes.read_only && t->kept_views == 0))) {
        mutex_lock(&t->ts->serial_mutex);
        begin_statement_locked(t);
        mutex_unlock(&t->ts->serial_mutex);
    }
}

static bool try_safe_snapshot(Txn *t)
{
    mutex_lock(&t->ts->serial_mutex);
    const bool is_free = !has_prepared_at_locked(t->ts, FLOOR_OF_COMMIT);
    if (is_free) {
        begin_statement_locked(t);
    }
    mutex_unlock(&t->ts->serial_mutex);
    return is_free;
}

Status txn_await_safe_snapshot(Ctx *cx, Txn *t)
{
    ASSERT(t->snapshot == 0);
    if (t->reads == NULL || !t->reads->modes.read_only || !t->reads->modes.deferrable) {
        return ST_OK;
    }
    while (!try_safe_snapshot(t)) {
        ctx_wait_begin(cx, WAIT_DECISION);
        os_sleep_us(PREPARED_LOOK_US);
        ctx_wait_end(cx);
        TRY(ctx_interrupted(cx));
    }
    ASSERT(t->reads == NULL);
    return ST_OK;
}
