/*
 * session/stats/database_counts.c: what the sessions of each database have done, and the counts as SQL's functions get
 * them (counts.h).
 */
#include "session/core.h"
#include "session/stats/counts.h"

static int64_t now_us(void)
{
    return os_wall_us() - EPOCH_2000_US;
}

/* ---- by database ---- */

/* The values of Engine.ended. */
typedef struct KeptCounts {
    DatabaseCounts counts; /* first, so that others may read the value as DatabaseCounts */
    uint64_t busy_us;      /* It is neither reset, saved nor inherited. */
} KeptCounts;

static uint64_t busy_time(SessionPrivate *own, int64_t until_us)
{
    const struct Activity *a = &own->activity;
    spin_lock(&own->activity_lock);
    const int64_t running_us =
        a->active ? (a->wait_start_us != 0 ? a->wait_start_us : until_us) - a->state_change_us : 0;
    const int64_t busy_us = a->active_us + running_us - a->waited_us;
    spin_unlock(&own->activity_lock);
    return busy_us > 0 && !own->options.internal ? (uint64_t)busy_us : 0;
}

static void add_session(DatabaseCounts *to, Session *s, int64_t until_us)
{
    SessionPrivate *own = s->own;
    for (unsigned i = 0; i < COUNT_KINDS; i++) {
        to->counts[i] += count_read(&own->tally.counts[i]);
    }
    to->counts[DATABASE_SESSIONS]++;
    to->counts[DATABASE_CONFLICTS] += count_read(&own->stats.conflicts);
    spin_lock(&own->activity_lock);
    to->counts[DATABASE_SESSION_US] += (uint64_t)(until_us - own->activity.backend_start_us);
    to->counts[DATABASE_ACTIVE_US] += (uint64_t)own->activity.active_us;
    to->counts[DATABASE_IDLE_IN_TRANSACTION_US] += (uint64_t)own->activity.idle_in_transaction_us;
    spin_unlock(&own->activity_lock);
}

static void add_running_locked(Engine *e, Oid database, DatabaseCounts *to)
{
    const int64_t until_us = now_us();
    size_t cursor = 0;
    uint64_t pid = 0, value = 0;
    while (u64map_next(&e->sessions, &cursor, &pid, &value)) {
        Session *s = (Session *)(uintptr_t)value;
        if (s->own->login.database == database) {
            add_session(to, s, until_us);
        }
    }
}

static DatabaseCounts *peek_locked(Engine *e, Oid database)
{
    uint64_t found = 0;
    return u64map_get(&e->ended, database, &found) ? (DatabaseCounts *)(uintptr_t)found : NULL;
}

/* Returns the stored counts of the database, and creates them if needed. Returns NULL without memory. */
static DatabaseCounts *kept_locked(Engine *e, Oid database)
{
    DatabaseCounts *kept = peek_locked(e, database);
    if (kept != NULL) {
        return kept;
    }
    kept = mem_alloc0(&e->budget, sizeof(KeptCounts));
    if (kept == NULL || !u64map_put(&e->ended, database, (uintptr_t)kept)) {
        mem_free(&e->budget, kept, kept != NULL ? sizeof(KeptCounts) : 0);
        return NULL;
    }
    kept->since_us = e->stats.counted_since_us;
    return kept;
}

void session_note_end(Session *s, SessionEnd how)
{
    if (s->own->stats.end == SESSION_END_UNTOLD) {
        s->own->stats.end = how;
    }
}

static void count_end(DatabaseCounts *to, SessionEnd end)
{
    to->counts[DATABASE_ABANDONED] += end == SESSION_END_ABANDONED;
    to->counts[DATABASE_FATAL] += end == SESSION_END_FATAL;
    to->counts[DATABASE_KILLED] += end == SESSION_END_KILLED;
}

void database_counts_keep_locked(Session *s)
{
    DatabaseCounts *kept = kept_locked(s->engine, s->view.database);
    const int64_t end_us = now_us();
    if (kept != NULL) {
        add_session(kept, s, end_us);
        count_end(kept, s->own->stats.end);
        ((KeptCounts *)kept)->busy_us += busy_time(s->own, end_us);
    }
    add_session(&s->engine->all_ended, s, end_us);
}

DatabaseCounts database_counts_of(Engine *e, Oid database)
{
    mutex_lock(&e->sessions_mutex);
    const DatabaseCounts *kept = peek_locked(e, database);
    DatabaseCounts counts = kept != NULL ? *kept : (DatabaseCounts){.since_us = e->stats.counted_since_us};
    add_running_locked(e, database, &counts);
    mutex_unlock(&e->sessions_mutex);
    return counts;
}

DatabaseCounts database_counts_total(Engine *e)
{
    const int64_t until_us = now_us();
    size_t cursor = 0;
    uint64_t pid = 0, session = 0;
    mutex_lock(&e->sessions_mutex);
    DatabaseCounts counts = e->all_ended;
    while (u64map_next(&e->sessions, &cursor, &pid, &session)) {
        add_session(&counts, (Session *)(uintptr_t)session, until_us);
    }
    mutex_unlock(&e->sessions_mutex);
    return counts;
}

void database_counts_put(Engine *e, Oid database, const DatabaseCounts *saved)
{
    mutex_lock(&e->sessions_mutex);
    DatabaseCounts *kept = kept_locked(e, database);
    if (kept != NULL) {
        *kept = *saved;
    }
    mutex_unlock(&e->sessions_mutex);
}

void database_counts_inherit(Engine *e, Oid database, const DatabaseCounts *from)
{
    mutex_lock(&e->sessions_mutex);
    DatabaseCounts *kept = kept_locked(e, database);
    if (kept != NULL) {
        for (unsigned i = 0; i < DATABASE_COUNTS; i++) {
            kept->counts[i] += from->counts[i];
        }
        kept->since_us = from->since_us;
    }
    mutex_unlock(&e->sessions_mutex);
}

bool database_counts_list(Engine *e, DatabaseEntries *out)
{
    uint64_t key = 0, value = 0;
    mutex_lock(&e->sessions_mutex);
    const bool has_room = VEC_RESERVE(out, e->ended.count + e->sessions.count);
    for (size_t cursor = 0; has_room && u64map_next(&e->ended, &cursor, &key, &value);) {
        out->v[out->n++] = (DatabaseEntry){key, *(const DatabaseCounts *)(uintptr_t)value};
    }
    for (size_t cursor = 0; has_room && u64map_next(&e->sessions, &cursor, &key, &value);) {
        Session *s = (Session *)(uintptr_t)value;
        const DatabaseCounts *kept = peek_locked(e, s->own->login.database);
        DatabaseEntry entry = {.database = s->own->login.database,
                               .counts.since_us = kept != NULL ? kept->since_us : e->stats.counted_since_us};
        add_session(&entry.counts, s, now_us());
        out->v[out->n++] = entry;
    }
    mutex_unlock(&e->sessions_mutex);
    return has_room;
}

bool database_busy_times(Engine *e, U64Map *out)
{
    const int64_t until_us = now_us();
    uint64_t key = 0, value = 0;
    bool has_room = true;
    mutex_lock(&e->sessions_mutex);
    for (size_t cursor = 0; has_room && u64map_next(&e->ended, &cursor, &key, &value);) {
        has_room = u64map_put(out, key, ((const KeptCounts *)(uintptr_t)value)->busy_us);
    }
    for (size_t cursor = 0; has_room && u64map_next(&e->sessions, &cursor, &key, &value);) {
        SessionPrivate *own = ((Session *)(uintptr_t)value)->own;
        uint64_t sum = 0;
        (void)u64map_get(out, own->login.database, &sum);
        has_room = u64map_put(out, own->login.database, sum + busy_time(own, until_us));
    }
    mutex_unlock(&e->sessions_mutex);
    return has_room;
}

void database_counts_done(Engine *e)
{
    uint64_t database = 0, kept = 0;
    for (size_t cursor = 0; u64map_next(&e->ended, &cursor, &database, &kept);) {
        mem_free(&e->budget, (KeptCounts *)(uintptr_t)kept, sizeof(KeptCounts));
    }
    u64map_done(&e->ended);
}

void sessions_forget_counts(Engine *e, Oid database)
{
    uint64_t found = 0;
    mutex_lock(&e->sessions_mutex);
    if (u64map_remove(&e->ended, database, &found)) {
        mem_free(&e->budget, (KeptCounts *)(uintptr_t)found, sizeof(KeptCounts));
    }
    mutex_unlock(&e->sessions_mutex);
}

/* ---- for the functions of SQL ---- */

static Engine *engine_of(void *session)
{
    return ((Session *)session)->engine;
}

static DatabaseCounts read_database(void *arg, Oid database)
{
    return database_counts_of(engine_of(arg), database);
}

static TableCounts read_table(void *arg, Oid relation)
{
    return table_counts_of(arg, relation);
}

static void look_again(void *arg)
{
    SessionPrivate *own = ((Session *)arg)->own;
    own->changes.collected_us = 0;
    own->cluster.counts.statement_us = 0;
}

static uint64_t in_transaction(void *arg, Oid relation, RelationCount kind)
{
    return relation_count_in_transaction(relation_tally_peek(&((Session *)arg)->own->changes.tally, relation), kind);
}

/*
 * Resets the counts of the session's database. Running sessions keep theirs, so the stored counts become their
 * negative.
 */
static void reset_database(void *arg)
{
    Session *s = arg;
    Engine *e = s->engine;
    DatabaseCounts running = {0};
    table_counts_reset(s, 0);
    mutex_lock(&e->sessions_mutex);
    DatabaseCounts *kept = kept_locked(e, s->view.database);
    add_running_locked(e, s->view.database, &running);
    if (kept != NULL) {
        for (unsigned i = 0; i < DATABASE_COUNTS; i++) {
            kept->counts[i] = 0 - running.counts[i];
        }
        kept->since_us = now_us();
    }
    mutex_unlock(&e->sessions_mutex);
}

static void reset_table(void *arg, Oid relation)
{
    table_counts_reset(arg, relation);
}

static SharedCounts last_reset(void *arg, SharedView view)
{
    Engine *e = engine_of(arg);
    mutex_lock(&e->tables_mutex);
    SharedCounts counts = e->stats.resets[view];
    mutex_unlock(&e->tables_mutex);
    if (counts.since_us == 0) {
        counts.since_us = e->start_us;
    }
    return counts;
}

static void reset_shared(void *arg, SharedView view, SharedCounts now)
{
    Engine *e = engine_of(arg);
    now.since_us = now_us();
    mutex_lock(&e->tables_mutex);
    e->stats.resets[view] = now;
    mutex_unlock(&e->tables_mutex);
}

const SysCounts SESSION_COUNTS = {.database = read_database,
                                  .table = read_table,
                                  .look_again = look_again,
                                  .in_transaction = in_transaction,
                                  .reset_database = reset_database,
                                  .reset_table = reset_table,
                                  .last_reset = last_reset,
                                  .reset_shared = reset_shared};
