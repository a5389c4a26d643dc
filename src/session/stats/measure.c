/*
 * session/stats/measure.c: what each statement has used, for the histogram of durations and for pg_stat_statements.
 *
 * A statement is charged with all that the session has used since its mark, which then moves on. So a statement costs
 * one reading of the counters, at its end. Times are monotonic, so setting the system's clock does not change them.
 */
#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "session/core.h"
#include "settings/compatibility.h"

static const CountKind TALLIED[USAGE_COUNTS] = {
    [USAGE_PAGES_HIT] = COUNT_PAGES_HIT,   [USAGE_PAGES_READ] = COUNT_PAGES_READ,
    [USAGE_TEMP_BYTES] = COUNT_TEMP_BYTES, [USAGE_WAL_RECORDS] = COUNT_WAL_RECORDS,
    [USAGE_WAL_BYTES] = COUNT_WAL_BYTES,
};

/* ---- the session ---- */

void stats_session_init(Session *s)
{
    statement_buffer_init(&s->own->stats.buffer, &s->engine->budget);
}

void stats_read_settings(Session *s)
{
    enum { QUERY_ID_OFF = 3 }; /* among the words of compute_query_id */
    SessionStats *stats = &s->own->stats;
    stats->shows_query_id = setting_i64(s->settings, SETTING_compute_query_id) != QUERY_ID_OFF;
    stats->track =
        stats->shows_query_id ? (StatsTrack)setting_i64(s->settings, SETTING_pg_stat_statements_track) : TRACK_NONE;
    stats->tracks_utility = setting_on(s->settings, SETTING_pg_stat_statements_track_utility);
    stats->tracks_planning =
        stats->track != TRACK_NONE && setting_on(s->settings, SETTING_pg_stat_statements_track_planning);
}

void stats_session_rest(Session *s)
{
    statement_buffer_release(&s->engine->stats.statements, &s->own->stats.buffer);
}

/* ---- measuring ---- */

/* Fills all but the rows with what was used since the mark, and moves the mark to now. */
static inline void advance(const Session *s, StatsMark *mark, StatementUsage *out_usage)
{
    const int64_t now_us = os_monotonic_us();
    out_usage->us = now_us > mark->us ? (uint64_t)(now_us - mark->us) : 0; /* stats_planned moves the mark */
    mark->us = now_us;
#pragma GCC unroll 8
    for (unsigned i = 0; i < USAGE_COUNTS; i++) {
        const uint64_t count = count_read(&s->own->tally.counts[TALLIED[i]]);
        out_usage->counts[i] = count - mark->counts[i];
        mark->counts[i] = count;
    }
}

StatsMark stats_mark(const Session *s)
{
    StatsMark mark = {0};
    StatementUsage ignored;
    advance(s, &mark, &ignored);
    return mark;
}

void stats_logged_in(Session *s)
{
    s->own->stats.is_logged_in = true;
    s->own->stats.mark = stats_mark(s);
    s->own->stats.is_due = false;
}

static void add_usage(StatementUsage *to, const StatementUsage *from)
{
    to->us += from->us;
    to->rows += from->rows;
    for (unsigned i = 0; i < USAGE_COUNTS; i++) {
        to->counts[i] += from->counts[i];
    }
}

/* ---- pg_stat_statements ---- */

/* Drivers parse the same text again for each execution, and hashing it is much cheaper than normalizing it. */
static uint64_t recall_fingerprint(Session *s, Statement *st)
{
    const uint64_t hash = XXH3_64bits_withSeed(st->text.p, st->text.len, load_u64(s->engine->secret));
    KnownText *known = &s->own->stats.known_texts[hash % KNOWN_TEXTS];
    if (known->hash == hash) {
        st->fingerprint = known->fingerprint;
    }
    *known = (KnownText){hash, statement_fingerprint(st)};
    return known->fingerprint;
}

static inline uint64_t fingerprint_of(Session *s, Statement *st)
{
    return LIKELY(st->fingerprint != 0) ? st->fingerprint : recall_fingerprint(s, st);
}

static inline StatementKey key_of(Session *s, Statement *st, bool is_nested)
{
    return (StatementKey){
        .fingerprint = fingerprint_of(s, st), .role = s->role, .database = s->view.database, .is_nested = is_nested};
}

/* Applications name the origin of a query in a comment. Those of other statements may lie beside a password. */
static void add_to_table(Session *s, const Statement *st, const StatementKey *key, const StatementSums *sums)
{
    const size_t entries_max = (size_t)server_setting(s->engine->settings, SETTING_pg_stat_statements_max).i;
    const StatementText text = {.sql = st->text,
                                .keeps_comments = st->tree != NULL && tree_is_planned(st->tree) &&
                                                  setting_has_behavior(s->settings, BEHAVIOR_query_comments)};
    statement_table_add(&s->engine->stats.statements, &s->own->stats.buffer, key, text, sums, entries_max);
}

static inline void count_execution(Session *s, Statement *st, bool is_nested, const StatementUsage *usage)
{
    const StatementKey key = key_of(s, st, is_nested);
    if (UNLIKELY(!statement_buffer_add(&s->own->stats.buffer, &key, usage))) {
        StatementSums sums = {0};
        statement_sums_add(&sums, usage);
        add_to_table(s, st, &key, &sums);
    }
}

static inline bool is_query(const Portal *p)
{
    return LIKELY(p->kind == PORTAL_PLANNED) || (p->kind == PORTAL_ROWS && tree_is_planned(p->statement->tree));
}

/* As in PostgreSQL, EXECUTE counts for the statement that it runs, and PREPARE and DEALLOCATE do not count. */
static bool tracks_command(const Session *s, const Portal *p)
{
    const AstTag tag = p->statement->tree->tag;
    return s->own->stats.tracks_utility && tag != AST_PREPARE_STMT && tag != AST_DEALLOCATE_STMT;
}

/* The number that ends the tag of COPY, FETCH or CREATE TABLE AS; 0 for other commands. */
static uint64_t rows_of_command(const Portal *p)
{
    const char *blank = strrchr(p->tag, ' ');
    return blank != NULL ? strtoull(blank + 1, NULL, 10) : 0;
}

void stats_nested_ended(Session *s, Portal *p, const StatsMark *begin, uint64_t rows)
{
    StatsMark mark = *begin;
    StatementUsage usage;
    if (p->kind != PORTAL_EMPTY && (is_query(p) || tracks_command(s, p))) {
        advance(s, &mark, &usage);
        usage.rows = is_query(p) ? rows : rows_of_command(p);
        count_execution(s, p->statement, true, &usage);
    }
}

void stats_planned(Session *s, Statement *st, const StatsMark *begin)
{
    const Frame *frame = s->own->frame;
    const bool is_nested = frame->parent != NULL;
    if (is_nested && (s->own->stats.track != TRACK_ALL || frame->options.snapshot != FRAME_AS_CLIENT)) {
        return;
    }
    StatsMark mark = *begin;
    StatementUsage usage;
    StatementSums sums = {0};
    advance(s, &mark, &usage);
    statement_times_add(&sums.plans, usage.us);
    const StatementKey key = key_of(s, st, is_nested);
    add_to_table(s, st, &key, &sums);
    if (!is_nested) {
        s->own->stats.mark.us += (int64_t)usage.us; /* it is not counted again as execution */
    }
}

/* ---- portals ---- */

void stats_portal_begins(Session *s, Portal *p)
{
    SessionStats *stats = &s->own->stats;
    p->is_measured = p->kind != PORTAL_EMPTY && !s->own->entry.automatic;
    if (stats->shows_query_id && p->is_measured) { /* relaxed: shown, no more */
        atomic_store_explicit(&stats->query_id, fingerprint_of(s, p->statement), memory_order_relaxed);
    }
}

void stats_portal_suspended(Session *s, Portal *p)
{
    StatementUsage usage;
    advance(s, &s->own->stats.mark, &usage);
    usage.rows = is_query(p) ? p->run_rows : 0;
    s->own->stats.is_due = false;
    if (p->earlier_runs == NULL) {
        p->earlier_runs = ARENA_NEW(&p->arena, StatementUsage);
    }
    if (p->earlier_runs != NULL) {
        add_usage(p->earlier_runs, &usage);
    }
}

void stats_portal_ended(Session *s, Portal *p)
{
    SessionStats *stats = &s->own->stats;
    StatementUsage usage;
    p->is_measured = false;
    /* A suspended portal is closed by another statement, whose usage is not its own. */
    if (LIKELY(p->done) || p->earlier_runs == NULL) {
        advance(s, &stats->mark, &usage);
        usage.rows = !is_query(p) ? rows_of_command(p) : p->columns != NULL ? p->run_rows : p->changed;
        stats->is_due = false;
    } else {
        usage = (StatementUsage){0};
    }
    if (UNLIKELY(p->earlier_runs != NULL)) {
        add_usage(&usage, p->earlier_runs);
    }
    histogram_record(s->engine->stats.durations, usage.us);
    if (stats->track != TRACK_NONE && (is_query(p) || tracks_command(s, p))) {
        count_execution(s, p->statement, false, &usage);
    }
}

void stats_failed(Session *s)
{
    SessionStats *stats = &s->own->stats;
    StatementUsage usage;
    stats_count_error(s->engine, &s->error);
    advance(s, &stats->mark, &usage);
    if (stats->is_due) {
        stats->is_due = false;
        histogram_record(s->engine->stats.durations, usage.us);
    }
}

/* ---- for the functions of SQL ---- */

static StatementTable *table_of(void *session)
{
    return &((Session *)session)->engine->stats.statements;
}

static Status read_table(void *arg, Ctx *cx, bool with_texts, StatementRows *out_rows)
{
    return statement_table_read(cx, table_of(arg), with_texts, out_rows);
}

static StatementTableInfo table_info(void *arg)
{
    return statement_table_info(table_of(arg));
}

static void reset_table(void *arg, const StatementKey *filter)
{
    statement_table_reset(table_of(arg), filter, os_wall_us() - EPOCH_2000_US);
}

const SysStatementStats STATEMENT_STATS = {.read = read_table, .info = table_info, .reset = reset_table};
