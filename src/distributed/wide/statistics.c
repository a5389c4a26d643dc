/*
 * distributed/wide/statistics.c: pg_stat_database, pg_stat_statements and the last logins over all groups with databases.
 *
 * Each group sends its figures as they lie in memory, and the asker checks the rights to see them.
 */
#include <stdlib.h>

#include "catalog/shard/database_owner.h"
#include "distributed/link/wire.h"
#include "distributed/wide/wide.h"
#include "session/core.h"
#include "session/replica/replica.h"
#include "session/stats/counts.h"

/* ---- pg_stat_database ---- */

/* The sums of the records of a database are its counts. */
typedef struct DatabaseRecord {
    uint64_t database;
    uint64_t n_sessions;
    DatabaseCounts counts;
} DatabaseRecord;

/* What one statement has learnt from other groups. The view calls a function for each of its cells. */
typedef struct CountsCache {
    GroupList asked;
    U64Map places; /* key_of -> index in `counts` */
    VEC(SysDatabaseCounts) counts;
} CountsCache;

static void put_session(void *answer, Session *s)
{
    if (!session_is_participant(s)) {
        const DatabaseRecord record = {.database = s->own->login.database, .n_sessions = 1};
        strbuf_append(answer, &record, sizeof record);
    }
}

Status wide_serve_database_counts(Session *s, Str request, StrBuf *answer)
{
    DatabaseEntries entries = {.budget = &s->budget};
    (void)request;
    answer->failed |= !database_counts_list(s->engine, &entries);
    for (size_t i = 0; i < entries.n; i++) {
        const DatabaseRecord record = {.database = entries.v[i].database, .counts = entries.v[i].counts};
        strbuf_append(answer, &record, sizeof record);
    }
    VEC_DONE(&entries);
    sessions_each(s->engine, put_session, answer);
    return ST_OK;
}

static uint64_t key_of(GroupId group, Oid database)
{
    return (uint64_t)group << 32 | database;
}

static Status add_record(Ctx *cx, CountsCache *cache, GroupId group, const DatabaseRecord *record)
{
    const uint64_t key = key_of(group, (Oid)record->database);
    uint64_t place = cache->counts.n;
    if (!u64map_get(&cache->places, key, &place) &&
        (!VEC_PUSH(&cache->counts, (SysDatabaseCounts){0}) || !u64map_put(&cache->places, key, place))) {
        return ctx_nomem(cx, sizeof(SysDatabaseCounts));
    }
    SysDatabaseCounts *sum = &cache->counts.v[place];
    sum->n_sessions += (uint32_t)record->n_sessions;
    for (unsigned i = 0; i < DATABASE_COUNTS; i++) {
        sum->counts.counts[i] += record->counts.counts[i];
    }
    if (record->counts.since_us != 0) {
        sum->counts.since_us = record->counts.since_us;
    }
    return ST_OK;
}

static Status fetch_counts(Ctx *cx, Session *s, CountsCache *cache, GroupId group, StrBuf *answer)
{
    const WideRequest request = {.service = WIDE_DATABASE_COUNTS, .patience = WIDE_BRIEFLY, .bytes = STR_LIT("")};
    TRY(wide_gather(cx, s, &(GroupList){1, {group}}, &request, "statistics", answer));
    group_list_add(&cache->asked, group);
    for (Str left = strbuf_str(answer); left.len > 0;) {
        DatabaseRecord record;
        TRY(wide_take(cx, &left, &record, sizeof record));
        TRY(add_record(cx, cache, group, &record));
    }
    return ST_OK;
}

void wide_session_ends(Session *s)
{
    CountsCache *cache = s->own->cluster.counts.cache;
    if (cache != NULL) {
        u64map_done(&cache->places);
        VEC_DONE(&cache->counts);
        mem_free(&s->budget, cache, sizeof *cache);
        s->own->cluster.counts.cache = NULL;
    }
}

/* Returns the cache of the running statement, or NULL without memory. */
static CountsCache *cache_of(Session *s)
{
    if (s->own->cluster.counts.statement_us != s->facts.statement_us) {
        wide_session_ends(s);
        s->own->cluster.counts.statement_us = s->facts.statement_us;
    }
    CountsCache *cache = s->own->cluster.counts.cache;
    if (cache == NULL && (cache = mem_alloc0(&s->budget, sizeof *cache)) != NULL) {
        u64map_init(&cache->places, &s->budget);
        cache->counts.budget = &s->budget;
        s->own->cluster.counts.cache = cache;
    }
    return cache;
}

/* Finds the group that counts for a database. A follower shows only what it has counted itself. */
static Status find_counting_group(Ctx *cx, Session *s, Oid database, GroupId *out_group)
{
    CatDatabaseOwner row;
    *out_group = session_group(s);
    if (session_is_participant(s) || engine_follows(s->engine)) {
        return ST_OK;
    }
    TRY(catalog_database_owner(cx, &s->view, database, &row));
    if (row.owner != OWNER_NONE) {
        *out_group = row.owner;
    } else if (session_defers_to_home(s)) {
        *out_group = GROUP_HOME;
    }
    return ST_OK;
}

Status wide_database_counts(void *session, Ctx *cx, Oid database, SysDatabaseCounts *out_counts, bool *out_is_elsewhere)
{
    Session *s = session;
    GroupId group = 0;
    uint64_t place = 0;
    TRY(find_counting_group(cx, s, database, &group));
    *out_is_elsewhere = group != session_group(s);
    if (!*out_is_elsewhere) {
        return ST_OK;
    }
    CountsCache *cache = cache_of(s);
    if (cache == NULL) {
        return ctx_nomem(cx, sizeof *cache);
    }
    if (!group_list_has(&cache->asked, group)) {
        StrBuf answer;
        strbuf_init(&answer, cx->budget);
        const Status st = fetch_counts(cx, s, cache, group, &answer);
        strbuf_done(&answer);
        TRY(st);
    }
    const bool is_known = u64map_get(&cache->places, key_of(group, database), &place);
    *out_counts = is_known ? cache->counts.v[place] : (SysDatabaseCounts){0};
    return ST_OK;
}

/* ---- pg_stat_statements ---- */

/* Its text follows. */
typedef struct StatementRecord {
    StatementKey key;
    StatementSums sums;
    uint64_t text_bytes;
} StatementRecord;

Status wide_serve_statements(Session *s, Str request, StrBuf *answer)
{
    StatementRows rows;
    uint8_t with_texts = 0;
    TRY(wide_take(&s->cx, &request, &with_texts, sizeof with_texts));
    TRY(statement_table_read(&s->cx, &s->engine->stats.statements, with_texts != 0, &rows));
    for (const StatementRow *row = rows.v; row < rows.v + rows.n; row++) {
        const StatementRecord record = {row->key, row->sums, row->text.len};
        strbuf_append(answer, &record, sizeof record);
        strbuf_append(answer, row->text.p, row->text.len);
    }
    return ST_OK;
}

static int by_key(const void *a, const void *b)
{
    return memcmp(&((const StatementRow *)a)->key, &((const StatementRow *)b)->key, sizeof(StatementKey));
}

/* Several groups have a statement after its database has moved, and monitors take the key for unique. */
static void merge_equal_keys(StatementRows *rows)
{
    size_t n = 0;
    qsort(rows->v, rows->n, sizeof *rows->v, by_key);
    for (size_t i = 0; i < rows->n; i++) {
        if (n > 0 && by_key(&rows->v[n - 1], &rows->v[i]) == 0) {
            statement_sums_merge(&rows->v[n - 1].sums, &rows->v[i].sums);
        } else {
            rows->v[n++] = rows->v[i];
        }
    }
    rows->n = n;
}

static Status take_statements(Ctx *cx, Str records, StatementRows *io_rows)
{
    StatementRows all = {ARENA_ARRAY(cx->arena, StatementRow, io_rows->n + records.len / sizeof(StatementRecord) + 1),
                         0};
    if (all.v == NULL) {
        return ctx_nomem(cx, records.len);
    }
    for (; all.n < io_rows->n; all.n++) {
        all.v[all.n] = io_rows->v[all.n];
    }
    while (records.len > 0) {
        StatementRecord record;
        TRY(wide_take(cx, &records, &record, sizeof record));
        TRY(wide_check(cx, record.text_bytes <= records.len));
        const Str text = {arena_strndup(cx->arena, records.p, record.text_bytes), record.text_bytes};
        if (text.p == NULL) {
            return ctx_nomem(cx, text.len);
        }
        all.v[all.n++] = (StatementRow){record.key, record.sums, text};
        records = (Str){records.p + text.len, records.len - text.len};
    }
    merge_equal_keys(&all);
    *io_rows = all;
    return ST_OK;
}

Status wide_add_statements(void *session, Ctx *cx, bool with_texts, StatementRows *io_rows)
{
    const uint8_t flag = with_texts;
    const WideRequest request = {.service = WIDE_STATEMENTS, .patience = WIDE_BRIEFLY, .bytes = WIDE_BYTES(flag)};
    GroupList others;
    StrBuf records;
    TRY(wide_other_owners(cx, session, &others));
    strbuf_init(&records, cx->budget);
    Status st = wide_gather(cx, session, &others, &request, "statements", &records);
    if (st == ST_OK && records.len > 0) {
        st = take_statements(cx, strbuf_str(&records), io_rows);
    }
    strbuf_done(&records);
    return st;
}

Status wide_serve_reset_statements(Session *s, Str request, StrBuf *answer)
{
    StatementKey filter;
    (void)answer;
    TRY(wide_take(&s->cx, &request, &filter, sizeof filter));
    s->sys.statement_stats->reset(s, &filter);
    return ST_OK;
}

Status wide_reset_statements(void *session, Ctx *cx, const StatementKey *filter)
{
    const WideRequest request = {
        .service = WIDE_RESET_STATEMENTS, .patience = WIDE_BRIEFLY, .bytes = WIDE_BYTES(*filter)};
    GroupList others;
    TRY(wide_other_owners(cx, session, &others));
    return wide_gather(cx, session, &others, &request, "statements", NULL);
}

/* ---- rustdb_users.last_login ---- */

typedef struct LoginRecord {
    uint64_t role, time;
} LoginRecord;

Status wide_serve_last_logins(Session *s, Str request, StrBuf *answer)
{
    CatRowSet roles;
    (void)request;
    TRY(block_need(s));
    TRY(cat_find(&s->cx, &s->view, pg_authid_oid_index, NULL, 0, &roles));
    for (const CatRow *row = roles.rows; row < roles.rows + roles.n; row++) {
        const Oid role = cat_get_oid(&row->values[pg_authid_oid]);
        HeapValue time;
        TRY(last_login_of(&s->cx, s->engine, &s->view, role, &time));
        if (time.state == HEAP_PRESENT) {
            strbuf_append(answer, &(LoginRecord){role, time.u64}, sizeof(LoginRecord));
        }
    }
    return ST_OK;
}

static Status take_logins(Ctx *cx, Str records, U64Map *io_times)
{
    while (records.len > 0) {
        LoginRecord record;
        uint64_t known = 0;
        TRY(wide_take(cx, &records, &record, sizeof record));
        (void)u64map_get(io_times, (Oid)record.role, &known);
        if (record.time > known && !u64map_put(io_times, (Oid)record.role, record.time)) {
            return ctx_nomem(cx, sizeof record);
        }
    }
    return ST_OK;
}

Status wide_last_logins(void *session, Ctx *cx, U64Map *io_times)
{
    const WideRequest request = {.service = WIDE_LAST_LOGINS, .patience = WIDE_BRIEFLY, .bytes = STR_LIT("")};
    GroupList others;
    StrBuf records;
    TRY(wide_other_owners(cx, session, &others));
    strbuf_init(&records, cx->budget);
    Status st = wide_gather(cx, session, &others, &request, "logins", &records);
    if (st == ST_OK) {
        st = take_logins(cx, strbuf_str(&records), io_times);
    }
    strbuf_done(&records);
    return st;
}
