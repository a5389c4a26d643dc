/*
 * session/query.c: services for definitions and COPY (services.h).
 */
#include "catalog/method/method.h"
#include "catalog/shard/oid_tape.h"
#include "session/core.h"
#include "session/resources/sizing.h"
#include "session/statement/foreign_tables.h"
#include "txn/serial/serial.h"

/*
 * Definitions read the newest rows under locks that keep writers out. That does not do for what fills a materialized view, nor behind a
 * savepoint: a rollback to it frees the locks, and the transaction still knows what it has read.
 */
static bool records_reads(const Session *s)
{
    const SessionPrivate *own = s->own;
    if (own->block.isolation != ISOLATION_SERIALIZABLE || s->txn == NULL || !txn_records_reads(s->txn)) {
        return false;
    }
    if (own->frame->defines && own->frame->options.refreshed == 0 && own->block.savepoints.n == 0) {
        txn_read_unrecorded(s->txn);
        return false;
    }
    return true;
}

/* Helpers get the processors that the session's own thread leaves. Forced, there are two on any machine. */
static ExecParallel parallel_of(const Session *s)
{
    enum { FORCED_HELPERS = 2 };
    Engine *e = s->engine;
    ExecParallel p = s->own->config.parallel;
    const uint32_t most = !e->has_threads ? 0 : p.forced ? FORCED_HELPERS : engine_processors(e) - 1;
    p.crew = governor_crew(e->governor);
    p.helpers_of_engine = p.helpers_of_engine < most ? p.helpers_of_engine : most;
    p.helpers = p.helpers < p.helpers_of_engine ? p.helpers : p.helpers_of_engine;
    return p;
}

/* Unlike in PostgreSQL the page is not changed: this session's scans skip it, and it stays an error for others. */
static bool skips_damaged_page(void *arg, Ctx *cx)
{
    Session *s = arg;
    if (!setting_on(s->settings, SETTING_zero_damaged_pages)) {
        return false;
    }
    session_notice(s, "WARNING", ST_CORRUPTED, NULL, "%s; its rows are skipped", cx->err->message);
    err_clear(cx->err);
    return true;
}

ExecEnv session_exec_env(Session *s)
{
    enum { FEW_ROWS = 2 };
    Engine *e = s->engine;
    DebugExecution debug = s->own->config.debug_execution;
    return (ExecEnv){.cx = &s->cx,
                     .txn = s->txn,
                     .records_reads = records_reads(s),
                     .efforts = index_efforts(e->catalog, s->settings),
                     .registry = &e->registry,
                     .facts = &s->facts,
                     .view = &s->view,
                     .work_mem_bytes =
                         s->own->config.work_mem_is_auto ? WORK_MEM_MOST_BYTES : s->own->config.work_mem_bytes,
                     .work_mem_sure_bytes = s->own->config.work_mem_is_auto ? s->own->config.work_mem_bytes : 0,
                     .vector_size = debug == DEBUG_SMALL_VECTORS || debug == DEBUG_ALL ? FEW_ROWS : VECTOR_SIZE,
                     .threshold_divisor = s->own->config.threshold_divisor,
                     .all_hashes_equal = debug == DEBUG_EQUAL_HASHES || debug == DEBUG_ALL,
                     .spill_always = debug == DEBUG_FILES || debug == DEBUG_ALL,
                     .vfs = e->vfs,
                     .temp_quota = &s->own->temp_quota,
                     .references = &s->own->references.hooks,
                     .triggers = &s->own->triggers.hooks,
                     .capture = &s->own->capture.hooks,
                     .capture_serial = feed_capture_serial(e->feed),
                     .describe_foreign = foreign_tables_describe,
                     .tally = &s->own->changes.tally,
                     .parallel = parallel_of(s),
                     .as_of = as_of_moment(s),
                     .past = &as_of_past,
                     .group = session_group(s),
                     .cursor_row = cursor_row,
                     .cursor_arg = s,
                     .skips_damaged = skips_damaged_page,
                     .damaged_arg = s};
}

Status session_temp_create(Session *s, Error *err, TempFile **out_file)
{
    return temp_create(s->engine->vfs, &s->own->temp_quota, err, out_file);
}

bool session_is_automatic(const Session *s)
{
    return s->own->entry.automatic;
}

/* ---- permissions ---- */

Status session_has_role(Session *s, Oid role, bool *out)
{
    *out = s->superuser || role == s->role;
    return *out ? ST_OK : catalog_is_member(&s->cx, &s->view, s->role, role, CAT_PRIVILEGED, out);
}

Status session_must_be_superuser(Session *s, const char *text)
{
    return s->superuser ? ST_OK : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "%s", text);
}

/* ---- transactions of their own ---- */

Status session_prevent_block(Session *s, const char *command)
{
    const Block *b = &s->own->block;
    if (tape_replays(&s->view) || (session_is_participant(s) && s->view.oid_tape != NULL)) { /* The coordinator has asked. */
        return ST_OK;
    }
    if (b->state == BLOCK_NONE && s->own->frame->in_routine) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION, "%s cannot be executed from a function", command);
    }
    if (b->state != BLOCK_NONE) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION, "%s cannot run inside a transaction block", command);
    }
    /* Others before the same Sync: they would be committed with it. */
    if (b->pipelined || b->statements - b->only_bound > 1) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION, "%s cannot be executed within a pipeline", command);
    }
    if (s->own->portals.running != NULL) { /* nor may those behind it roll it back */
        s->own->portals.running->ends_text = true;
    }
    return ST_OK;
}

Status session_commit_and_restart(Session *s)
{
    const Portal *running = s->own->portals.running;
    TRY(block_commit(s, running));
    TRY(session_prepare(s));
    return block_statement(s, running);
}

Status session_begin_read_committed(Session *s)
{
    block_begin(s);
    s->own->block.isolation = ISOLATION_READ_COMMITTED;
    return session_prepare(s);
}

void session_note_definitions(Session *s)
{
    s->own->block.defined = s->view.has_untracked_change = true;
}

void session_note_catalog_changes(Session *s)
{
    s->own->block.defined = true;
}

Status session_commit(Session *s)
{
    return block_commit(s, s->own->portals.running);
}

void session_abort(Session *s)
{
    block_abort(s, s->own->portals.running);
}
