/*
 * cli/migrate/verify.c: compares the rows of both sides, as their servers write them.
 *
 * Key idea: the order of rows does not matter to a sum of their hashes. A row's key chooses one of many such sums. If some
 * sums differ, the table is read again, and only the rows of a few of them are kept and named.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "cli/migrate/migrate.h"

enum { BUCKETS = 1 << 16, BUCKETS_NAMED = 10, KEY_BYTES_SHOWN = 200, ROWS_PER_TURN = 1024 };

/* The source adds to it, and the target subtracts. */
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
    const SourceTable *table;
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
        char *text = arena_strndup(&x->job->target.arena, key.p, utf8_clip(key.p, key.len, KEY_BYTES_SHOWN));
        if (text == NULL || !u64map_put(&x->by_key, hash, at) || !VEC_PUSH(&x->suspects, (Suspect){.key = text})) {
            return err_set(&x->job->err, ST_OUT_OF_MEMORY, NULL);
        }
        for (char *tab = text; (tab = strchr(tab, '\t')) != NULL;) {
            *tab = ',';
        }
    }
    *out_sum = &x->suspects.v[at].sum;
    return ST_OK;
}

static Status take_row(Comparison *x, Str row, int sign)
{
    const Str key = key_of(x->table, row);
    const uint64_t key_hash = XXH3_64bits(key.p, key.len);
    Sum *sum = &x->buckets[key_hash % BUCKETS];
    if (x->names && is_zero(*sum)) {
        return ST_OK;
    }
    TRY(x->names ? find_suspect(x, key, key_hash, &sum) : ST_OK);
    sum->hashes += (uint64_t)sign * XXH3_64bits(row.p, row.len);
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
    const char *sql = sql_format(&job->source.arena, "COPY (SELECT %s FROM ONLY %s %s) TO STDOUT", x->table->compared,
                                 x->table->name, x->table->filter);
    bool source_is_done = false, target_is_done = false;
    TRY(endpoint_copy(&job->source, sql));
    TRY(endpoint_copy(&job->target, sql));
    while (!source_is_done || !target_is_done) {
        TRY(take_turn(x, &job->source, 1, &source_is_done));
        TRY(take_turn(x, &job->target, -1, &target_is_done));
    }
    return ST_OK;
}

static Status compare(Comparison *x)
{
    Arena *arena = &x->job->target.arena;
    unsigned n_buckets = 0;
    TRY(x->buckets != NULL ? read_both(x) : err_set(&x->job->err, ST_OUT_OF_MEMORY, NULL));
    for (Sum *sum = x->buckets; sum < x->buckets + BUCKETS; sum++) {
        if (!is_zero(*sum) && ++n_buckets > BUCKETS_NAMED) {
            *sum = (Sum){0};
        }
    }
    if (n_buckets == 0) {
        return ST_OK;
    }
    x->names = true;
    TRY(read_both(x));
    for (size_t i = 0; i < x->suspects.n; i++) {
        const Suspect *s = &x->suspects.v[i];
        if (!is_zero(s->sum)) {
            report_finding(x->job->report, SEVERITY_ERROR, sql_format(arena, "ROW (%s) of %s", s->key, x->table->label),
                           difference_text(-s->sum.rows), NULL);
        }
    }
    if (n_buckets > BUCKETS_NAMED) {
        report_finding(x->job->report, SEVERITY_ERROR, sql_format(arena, "TABLE %s", x->table->label),
                       arena_printf(arena, "at least %u more rows differ", n_buckets - BUCKETS_NAMED), NULL);
    }
    return ST_OK;
}

static Status compare_table(Job *job, const SourceTable *t)
{
    Comparison x = {.job = job,
                    .table = t,
                    .buckets = ARENA_ARRAY(&job->source.arena, Sum, BUCKETS),
                    .suspects.budget = &job->target.budget};
    u64map_init(&x.by_key, &job->target.budget);
    const Status st = compare(&x);
    u64map_done(&x.by_key);
    VEC_DONE(&x.suspects);
    return st;
}

/* M4: the subscription waits from before the snapshot is taken, so it cannot be past it. */
static Status compare_tables(Migration *m, const Tables *tables, bool at_position, Jobs *io_jobs)
{
    TRY(at_position ? follow_pause(m, "0/1") : ST_OK);
    TRY(jobs_open(m, tables, at_position, io_jobs));
    if (io_jobs->lsn != NULL) {
        TRY(follow_pause(m, io_jobs->lsn));
        TRY(follow_await(m, io_jobs->lsn));
    }
    for (Job *job = io_jobs->v; job < io_jobs->v + io_jobs->n; job++) {
        TRY(RUN(&job->target, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT FROM rustdb_migrate.state"));
    }
    TRY(at_position ? follow_pause(m, NULL) : ST_OK);
    return jobs_run(io_jobs, "comparing rows", compare_table);
}

Status verify_all(Migration *m, bool is_final)
{
    const bool at_position = !is_final && !m->is_offline;
    const unsigned errors_before = report_error_count(m->report);
    Tables tables;
    Jobs jobs = {0};
    TRY(tables_to_move(m, &tables));
    for (size_t i = 0; !is_final && i < tables.n; i++) {
        if (tables.v[i].is_copied_last) {
            report_finding(m->report, SEVERITY_NOTE, sql_format(&m->arena, "TABLE %s", tables.v[i].label),
                           "it is not followed; finish copies and compares it", NULL);
        }
    }
    if (!is_final) {
        tables_keep(&tables, false);
    }
    const Status st = compare_tables(m, &tables, at_position, &jobs);
    jobs_close(&jobs);
    TRY(st);
    TRY(at_position ? ST_OK : large_objects_compare(m, false));
    report_number(m->report, "tables_compared", (int64_t)tables.n);
    report_number(m->report, "rows_compared", atomic_load(&jobs.rows_compared));
    return report_error_count(m->report) == errors_before
               ? ST_OK
               : err_set(&m->err, ST_DATA_EXCEPTION, "the target differs from the source");
}

Status migrate_verify(Migration *m)
{
    TRY(state_open_started(m, true));
    return m->stage == STAGE_STARTED
               ? verify_all(m, false)
               : err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "this migration is %s", stage_name(m->stage));
}
