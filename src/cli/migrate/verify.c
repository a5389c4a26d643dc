/*
 * cli/migrate/verify.c: compares the rows of both sides, as their servers write them.
 *
 * Key idea: the order of rows does not matter to a sum of their hashes. A row's key chooses one of many such sums. If some
 * sums differ, the table is read again, and only the rows of a few of them are kept and named.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/rng.h"
#include "base/text/scrub.h"
#include "cli/migrate/migrate.h"
#include "os/thread.h"
#include "types/text/encoding.h"

enum { BUCKETS = 1 << 16, BUCKETS_NAMED = 10, KEY_BYTES_SHOWN = 200, ROWS_PER_TURN = 1024, HOLD_US = SECOND_US };

/* The sender adds to it, and the receiver subtracts. */
typedef struct Sum {
    uint64_t hashes;
    int64_t rows;
} Sum;

typedef struct Suspect {
    Sum sum;
    const char *key;
} Suspect;

typedef struct Comparison {
    Job *job;
    SourceTable *table;
    bool is_silent; /* it only sets table->differs */
    Sum *buckets;
    bool names;            /* the second reading */
    VEC(Suspect) suspects; /* the keys of the buckets that are not zero */
    U64Map by_key;         /* subscripts in `suspects` */
} Comparison;

const char *difference_text(int64_t order)
{
    return order < 0 ? "it is missing in the target" : order > 0 ? "it is only in the target" : "it differs";
}

static bool is_zero(Sum sum)
{
    return sum.hashes == 0 && sum.rows == 0;
}

/* Without a key, the whole row is one. */
static Str key_of(const SourceTable *t, Str row)
{
    unsigned n_tabs = 0;
    size_t n = 0;
    while (n < row.len && row.p[n] != '\n' && (row.p[n] != '\t' || ++n_tabs != t->n_keys)) {
        n++;
    }
    return (Str){row.p, n};
}

static Status find_suspect(Comparison *x, Str key, uint64_t hash, Sum **out_sum)
{
    uint64_t at = x->suspects.n;
    if (!u64map_get(&x->by_key, hash, &at)) {
        char *text = arena_strndup(&x->job->receiver.arena, key.p, utf8_clip(key.p, key.len, KEY_BYTES_SHOWN));
        if (text == NULL || !u64map_put(&x->by_key, hash, at) || !VEC_PUSH(&x->suspects, (Suspect){.key = text})) {
            return err_set(&x->job->err, ST_OUT_OF_MEMORY, NULL);
        }
        utf8_scrub(text, strlen(text)); /* The rows may be in a single-byte encoding. */
        for (char *tab = text; (tab = strchr(tab, '\t')) != NULL;) {
            *tab = ',';
        }
    }
    *out_sum = &x->suspects.v[at].sum;
    return ST_OK;
}

/* Returns a hash of the members of a value that does not depend on their order. */
static uint64_t hash_members(Str value)
{
    uint64_t sum = 0;
    size_t start = 0;
    for (size_t at = 0; at <= value.len; at++) {
        const char c = at < value.len ? value.p[at] : ',';
        if (c == ',' || c == '{' || c == '}' || (c == ' ' && (at == 0 || value.p[at - 1] != ':'))) {
            sum += XXH3_64bits(value.p + start, at - start);
            start = at + 1;
        }
    }
    return sum;
}

/*
 * Returns the hash of a row, or of its first columns. jsonb, hstore and tsvector sort their members by their bytes,
 * which beyond ASCII are UTF-8 in the target but may be others in the source. Then that order must not count.
 */
static uint64_t hash_columns(const Comparison *x, Str row)
{
    const char *sorts = x->table->sorts_members;
    if (x->job->all->migration->source.encoding == ENC_UTF8 || strchr(sorts, '1') == NULL) {
        return XXH3_64bits(row.p, row.len);
    }
    uint64_t hash = 0;
    for (size_t at = 0, end = 0; at < row.len; at = end + 1) {
        for (end = at; end < row.len && row.p[end] != '\t' && row.p[end] != '\n';) {
            end++;
        }
        const Str value = {row.p + at, end - at};
        const bool ignores_order = *sorts == '1' && ascii_prefix(value) < value.len;
        hash = mix64(hash) ^ (ignores_order ? hash_members(value) : XXH3_64bits(value.p, value.len));
        sorts += *sorts != '\0';
    }
    return hash;
}

static Status take_row(Comparison *x, Str row, int sign)
{
    const Str key = key_of(x->table, row);
    const uint64_t key_hash = hash_columns(x, key);
    Sum *sum = &x->buckets[key_hash % BUCKETS];
    if (x->names && is_zero(*sum)) {
        return ST_OK;
    }
    TRY(x->names ? find_suspect(x, key, key_hash, &sum) : ST_OK);
    sum->hashes += (uint64_t)sign * hash_columns(x, row);
    sum->rows += sign;
    return ST_OK;
}

static Status take_turn(Comparison *x, Endpoint *c, int sign, bool *io_is_done)
{
    int64_t n = 0;
    while (!*io_is_done && n < ROWS_PER_TURN) {
        Str row = {"", 0};
        const Status st = client_copy_next(c->client, -1, c->err, &row);
        *io_is_done = st == ST_END;
        TRY(st == ST_OK ? take_row(x, row, sign) : st == ST_END ? ST_OK : endpoint_outcome(c, st));
        n += st == ST_OK;
    }
    if (sign > 0 && !x->names) {
        report_advance(x->job->report, n);
        atomic_fetch_add(&x->job->all->rows_compared, n);
    }
    return ST_OK;
}

static Status read_both(Comparison *x)
{
    Job *job = x->job;
    bool sender_is_done = false, receiver_is_done = false;
    TRY(table_read(job->all->migration, &job->sender, x->table, x->table->compared, true));
    TRY(table_read(job->all->migration, &job->receiver, x->table, x->table->compared, false));
    while (!sender_is_done || !receiver_is_done) {
        TRY(take_turn(x, &job->sender, 1, &sender_is_done));
        TRY(take_turn(x, &job->receiver, -1, &receiver_is_done));
    }
    return ST_OK;
}

static Status compare(Comparison *x)
{
    Arena *arena = &x->job->receiver.arena;
    unsigned n_buckets = 0;
    TRY(x->buckets != NULL ? read_both(x) : err_set(&x->job->err, ST_OUT_OF_MEMORY, NULL));
    for (Sum *sum = x->buckets; sum < x->buckets + BUCKETS; sum++) {
        if (!is_zero(*sum) && ++n_buckets > BUCKETS_NAMED) {
            *sum = (Sum){0};
        }
    }
    x->table->differs = n_buckets > 0;
    if (n_buckets == 0 || x->is_silent) {
        return ST_OK;
    }
    Migration *m = x->job->all->migration;
    const char *advice = x->table->state == TABLE_JOBS
                             ? "Run start again to copy the jobs."
                             : sql_format(arena, "Run start --copy-again '%s', or give --accept 'ROWS of %s'.",
                                          x->table->name, x->table->label);
    x->names = true;
    TRY(read_both(x));
    for (size_t i = 0; i < x->suspects.n; i++) {
        const Suspect *s = &x->suspects.v[i];
        if (!is_zero(s->sum)) {
            report_difference(m, sql_format(arena, "ROW (%s) of %s", s->key, x->table->label),
                              difference_text(m->is_back ? s->sum.rows : -s->sum.rows), advice);
            advice = NULL;
        }
    }
    if (n_buckets > BUCKETS_NAMED) {
        report_finding(x->job->report, SEVERITY_ERROR, sql_format(arena, "TABLE %s", x->table->label),
                       arena_printf(arena, "at least %u more rows differ", n_buckets - BUCKETS_NAMED), NULL);
    }
    return ST_OK;
}

static Status compare_table(Job *job, SourceTable *t, bool is_silent)
{
    Comparison x = {.job = job,
                    .table = t,
                    .is_silent = is_silent,
                    .buckets = ARENA_ARRAY(&job->sender.arena, Sum, BUCKETS),
                    .suspects.budget = &job->receiver.budget};
    u64map_init(&x.by_key, &job->receiver.budget);
    const Status st = compare(&x);
    u64map_done(&x.by_key);
    VEC_DONE(&x.suspects);
    return st;
}

static Status name_rows(Job *job, SourceTable *t)
{
    return compare_table(job, t, false);
}

static Status mark_table(Job *job, SourceTable *t)
{
    return compare_table(job, t, true);
}

/* ---- both sides at one position (M4) ---- */

static Status take_receivers_snapshots(Jobs *jobs)
{
    for (Job *job = jobs->v; job < jobs->v + jobs->n; job++) {
        TRY(RUN(&job->receiver, BEGIN_SNAPSHOT "; SELECT FROM pg_database"));
    }
    return ST_OK;
}

/* The subscription waits from before the snapshot is taken, so it cannot be past it. */
static Status compare_tables(Migration *m, const Tables *tables, bool at_position, Jobs *io_jobs)
{
    TRY(at_position ? follow_pause(m, "0/1") : ST_OK);
    TRY(jobs_open(m, tables, at_position, io_jobs));
    if (io_jobs->lsn != NULL) {
        TRY(follow_pause(m, io_jobs->lsn));
        TRY(follow_await(m, io_jobs->lsn));
    }
    TRY(take_receivers_snapshots(io_jobs));
    TRY(at_position ? follow_pause(m, NULL) : ST_OK);
    return jobs_run(io_jobs, "comparing rows", name_rows);
}

/* Holds back the writers of one table of the target until the source has its changes, and both snapshots are taken. */
static Status compare_held(Migration *m, const Tables *one, Jobs *io_jobs)
{
    const int64_t end_us = os_monotonic_us() + (int64_t)m->to.wait_s * SECOND_US;
    bool has_arrived = false;
    TRY(jobs_open(m, one, false, io_jobs));
    do {
        TRY(follow_catch_up(m));
        Endpoint *holder = &io_jobs->v->sender;
        TRY(RUN(holder, "ROLLBACK"));
        TRY(endpoint_run_politely(
            holder,
            sql_format(&m->arena,
                       BEGIN_SNAPSHOT "; SAVEPOINT unlocked; LOCK ONLY %s IN SHARE MODE; SELECT FROM pg_database",
                       one->v->name)));
        TRY(way_back_await(m, HOLD_US, &has_arrived));
        TRY(has_arrived ? take_receivers_snapshots(io_jobs) : ST_OK);
        TRY(RUN(holder, "ROLLBACK TO unlocked"));
    } while (!has_arrived && os_monotonic_us() < end_us);
    return has_arrived
               ? jobs_run(io_jobs, "comparing rows", name_rows)
               : err_set(&m->err, ST_OBJECT_IN_USE, "the source lags too far behind to compare %s", one->v->name);
}

/* PostgreSQL's subscription cannot pause at a position. So a table that seems to differ is compared again. */
static Status compare_tables_back(Migration *m, const Tables *tables, Jobs *io_jobs)
{
    TRY(follow_catch_up(m));
    TRY(jobs_open(m, tables, false, io_jobs));
    TRY(take_receivers_snapshots(io_jobs));
    TRY(jobs_run(io_jobs, "comparing rows", mark_table));
    jobs_close(io_jobs);
    for (SourceTable *t = tables->v; t < tables->v + tables->n; t++) {
        const Tables one = {t, 1};
        Jobs jobs = {0};
        const Status st = t->differs ? compare_held(m, &one, &jobs) : ST_OK;
        jobs_close(&jobs);
        TRY(st);
    }
    return ST_OK;
}

/* ---- the step ---- */

/* An interrupted switch may have handed the jobs over, and a crash makes the sender's sequences skip values. */
static bool is_switching(const Migration *m)
{
    return m->stage == STAGE_FINISHING || m->stage == STAGE_RETURNING;
}

static Status choose_tables(Migration *m, bool is_final, Tables *out_tables)
{
    size_t n = 0;
    TRY(tables_to_move(m, is_switching(m) ? TABLE_PRESENT - TABLE_JOBS : TABLE_PRESENT, out_tables));
    for (const SourceTable *t = out_tables->v; t < out_tables->v + out_tables->n; t++) {
        const char *rows = sql_format(&m->arena, "ROWS of %s", t->label);
        if (is_accepted(m, rows) || (!is_final && t->state == TABLE_NEW)) {
            report_difference(m, rows, "they are not compared", "The table is new. Run start again to follow it.");
        } else if (!is_final && t->state == TABLE_COPIED_LAST) {
            report_finding(
                m->report, SEVERITY_NOTE, sql_format(&m->arena, "TABLE %s", t->label),
                sql_format(&m->arena, "it is not followed; %s copies and compares it", m->is_back ? "back" : "finish"),
                NULL);
        } else {
            out_tables->v[n++] = *t;
        }
    }
    out_tables->n = n;
    return ST_OK;
}

/* An altered table that has proved equal needs no new copy, unless the subscription has marked it as stale since. */
Status verify_data(Migration *m, bool is_final)
{
    const bool is_in_use = !is_final && (m->is_back || !m->is_offline);
    Tables tables;
    Jobs jobs = {0};
    TRY(choose_tables(m, is_final, &tables));
    const Status st =
        is_in_use && m->is_back ? compare_tables_back(m, &tables, &jobs) : compare_tables(m, &tables, is_in_use, &jobs);
    jobs_close(&jobs);
    TRY(st);
    for (const SourceTable *t = tables.v; t < tables.v + tables.n; t++) {
        if (t->state == TABLE_ALTERED && !t->differs) {
            TRY(table_confirm_version(m, t));
        }
    }
    TRY(is_in_use ? ST_OK : large_objects_compare(m, false));
    TRY(is_switching(m) ? ST_OK : sequences_compare(m, is_final));
    report_number(m->report, "tables_compared", (int64_t)tables.n);
    report_number(m->report, "rows_compared", atomic_load(&jobs.rows_compared));
    return ST_OK;
}

Status verify_outcome(Migration *m)
{
    return report_error_count(m->report) == 0
               ? ST_OK
               : err_set(&m->err, ST_DATA_EXCEPTION, "the target differs from the source");
}

Status migrate_verify(Migration *m)
{
    TRY(state_open_started(m));
    TRY(m->stage == STAGE_STARTED ? follow_tables(m, TABLE_NEW | TABLE_ABSENT) : way_back_require(m));
    TRY(definitions_compare(m, SEVERITY_ERROR));
    TRY(m->is_back ? way_back_report_code(m) : ST_OK);
    TRY(verify_data(m, false));
    return verify_outcome(m);
}
