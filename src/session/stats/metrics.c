/*
 * session/stats/metrics.c: the life of an engine's statistics, and the events that it counts itself.
 */
#include "base/testing/code_paths.h"
#include "session/core.h"
#include "session/stats/counts.h"
#include "storage/seal/encryption.h"

static const char STATEMENTS_FILE[] = "rustdb.statements";

enum { SAVE_ARENA_BYTES = 65536 };

/* A fixed list, so that every series exists from the start and no label holds a SQLSTATE that a user has chosen. */
static const char *const ERROR_CLASS_NAMES[] = {"08", "0A", "0L", "21", "22", "23", "24", "25", "26",   "28",
                                                "2B", "2D", "34", "3B", "3D", "3F", "40", "42", "44",   "53",
                                                "54", "55", "57", "58", "72", "F0", "P0", "XX", "other"};
STATIC_ASSERT(ARRAY_LEN(ERROR_CLASS_NAMES) == ERROR_CLASSES, "a counter for each class");

/* ---- pg_stat_statements.save ---- */

static bool saves_statements(Engine *e)
{
    return server_setting(e->settings, SETTING_pg_stat_statements_save).i != 0;
}

/*
 * Loads the saved entries of pg_stat_statements. The file is removed, so that a crash does not bring back what was
 * reset since, and no statement text outlasts a change of the data key.
 */
static void load_statements(Engine *e)
{
    Error err;
    StrBuf bytes;
    err_clear(&err);
    strbuf_init(&bytes, &e->budget);
    Status st = directory_read(e->vfs, STATEMENTS_FILE, &bytes, &err);
    if (st == ST_OK) {
        const size_t entries_max = (size_t)server_setting(e->settings, SETTING_pg_stat_statements_max).i;
        if (saves_statements(e) && (side_unseal(store_keyring(engine_store(e)), &bytes) != UNSEALED_OK ||
                                    !statement_table_decode(&e->stats.statements, strbuf_str(&bytes), entries_max))) {
            log_line(e->log, LOG_WARNING, "ignoring invalid data in file \"%s\"", STATEMENTS_FILE);
        }
        st = vfs_unlink(e->vfs, STATEMENTS_FILE, &err);
    }
    if (st != ST_OK && st != ST_FILE_NOT_FOUND) {
        log_error(e->log, LOG_WARNING, &err, "reading the statistics of statements");
    }
    strbuf_done(&bytes);
}

/* Writes the entries of pg_stat_statements to their file. A failure is logged. */
static void save_statements(Engine *e)
{
    Ctx cx;
    Error err;
    Arena arena;
    StrBuf bytes;
    err_clear(&err);
    arena_init(&arena, &e->budget, SAVE_ARENA_BYTES);
    ctx_init(&cx, &err, &e->budget, &arena);
    strbuf_init(&bytes, &e->budget);
    Status st = statement_table_encode(&cx, &e->stats.statements, &bytes);
    if (st == ST_OK) {
        side_seal(store_keyring(engine_store(e)), &bytes);
        st = bytes.failed ? ctx_nomem(&cx, bytes.len)
                          : directory_write(e->vfs, STATEMENTS_FILE, strbuf_str(&bytes), &err);
    }
    if (st != ST_OK) {
        log_error(e->log, LOG_WARNING, &err, "saving the statistics of statements");
    }
    strbuf_done(&bytes);
    arena_done(&arena);
}

/* ---- life ---- */

void stats_init(Engine *e)
{
    metrics_init(&e->stats.registry, &e->budget);
    statement_table_init(&e->stats.statements, &e->budget, e->start_us);
}

Status stats_open(Engine *e, Error *err)
{
    e->stats.durations = histogram_new(&e->stats.registry, "rustdb_query_duration_seconds", NULL,
                                       "Time from the arrival of a statement to its last row or its error.", 1e-6);
    e->stats.past_scans = counter_new(&e->stats.registry, "rustdb_past_scans_total", NULL,
                                      "Tables that statements have read under as_of.");
    e->stats.undos =
        counter_new(&e->stats.registry, "rustdb_undos_total", NULL, "Calls of rustdb_undo that have applied changes.");
    e->stats.paths = COUNTS_CODE_PATHS ? code_paths_new(&e->budget) : NULL;
    if (e->stats.durations == NULL || e->stats.past_scans == NULL || e->stats.undos == NULL ||
        (COUNTS_CODE_PATHS && e->stats.paths == NULL)) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    e->stats.counted_since_us = e->start_us;
    counts_load(e);
    load_statements(e);
    const Status removed = vfs_unlink(e->vfs, "rustdb.statements.new", NULL);
    (void)removed; /* only a stop that was cut short leaves it */
    return ST_OK;
}

void stats_done(Engine *e, bool is_clean_stop)
{
    const bool saves = (is_clean_stop || atomic_load(&e->stats.are_kept)) && e->stats.durations != NULL;
    if (saves && saves_statements(e)) {
        save_statements(e);
    }
    if (saves) {
        counts_save(e);
    }
    statement_table_done(&e->stats.statements);
    code_paths_free(&e->budget, e->stats.paths);
    metrics_done(&e->stats.registry);
}

Metrics *engine_metrics(Engine *e)
{
    return &e->stats.registry;
}

/* ---- events; relaxed, since a count publishes nothing ---- */

void engine_count_login(Engine *e, ClientProtocol protocol, LoginOutcome outcome)
{
    ASSERT(protocol < CLIENT_PROTOCOLS && outcome < LOGIN_OUTCOMES);
    atomic_fetch_add_explicit(&e->stats.logins[protocol][outcome], 1, memory_order_relaxed);
}

const char *stats_error_class(unsigned index)
{
    ASSERT(index < ERROR_CLASSES);
    return ERROR_CLASS_NAMES[index];
}

void stats_count_error(Engine *e, const Error *err)
{
    unsigned index = 0;
    while (index < ERROR_CLASSES - 1 && memcmp(err->sqlstate, ERROR_CLASS_NAMES[index], 2) != 0) {
        index++;
    }
    atomic_fetch_add_explicit(&e->stats.errors[index], 1, memory_order_relaxed);
}
