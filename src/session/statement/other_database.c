/*
 * session/statement/other_database.c: see other_database.h.
 */
#include "session/statement/other_database.h"

#include "catalog/other_database.h"
#include "catalog/shard/transfer/watch.h"
#include "session/access/code_privileges.h"
#include "session/core.h"
#include "session/plan_cache/validation.h"
#include "session/routine/routine_int.h"
#include "settings/undo.h"

enum { PARAMS = 2 };

typedef struct Change {
    Frame *frame;
    Source *source;
    ExprParam params[PARAMS];
    bool is_elsewhere;
    FrameCounts counts;
} Change;

/* Executes the plan without triggers, foreign keys, change capture or statistics. */
static Status execute_unrecorded(Change *c, Plan *plan)
{
    Session *s = c->frame->session;
    const TxnFresh saved = txn_fresh_begin(s->txn);
    ExecEnv env = session_exec_env(s);
    Exec *exec = NULL;
    env.triggers = NULL;
    env.references = NULL;
    env.capture = NULL;
    env.tally = NULL;
    env.params = c->params;
    env.n_params = PARAMS;
    plan_env(plan, &env);
    Status st = exec_start(&env, plan->physical, &exec);
    if (st == ST_OK) {
        Chunk *chunk = NULL;
        for (ExecAnswer answer = EXEC_OUTPUT; st == ST_OK && answer != EXEC_DONE;) {
            st = exec_next(exec, &chunk, &answer);
            c->counts.rows += st == ST_OK && answer == EXEC_OUTPUT ? chunk_rows(chunk) : 0;
        }
        c->counts.changed = exec_rows_changed(exec);
        plan_end(s, plan, exec, true);
    }
    txn_fresh_end(s->txn, saved);
    return st;
}

static Status plan_and_execute(void *arg, Ctx *cx, CatView *v)
{
    static const Oid types[PARAMS] = {OID_TEXT, OID_TEXT};
    Change *c = arg;
    Session *s = c->frame->session;
    Plan *plan = NULL;
    (void)cx;
    Status st = plan_new(s, c->source->statements[0].tree, c->source->text, types, PARAMS, &plan);
    if (st == ST_OK) {
        st = c->is_elsewhere ? execute_unrecorded(c, plan)
                             : frame_execute(c->frame, plan, c->params, PARAMS, NULL, &c->counts);
        txn_next_command(v->txn);
        plan_drop(s, plan);
    }
    return st;
}

/* What the session has compiled or looked up holds in one database only. */
static void forget_database(Session *s)
{
    s->own->routines.is_stale = true;
    routines_forget_if_stale(s);
    source_cache_clear(s);
    s->own->names.are_old = true;
    plan_cache_invalidate(s);
}

static Status change_elsewhere(Change *c, Oid database)
{
    Session *s = c->frame->session;
    const bool was_read_only = s->own->block.read_only;
    const Oid temp = s->view.temp;
    frame_confine(c->frame);
    forget_database(s);
    s->own->block.read_only = true; /* for routines; execute_unrecorded does not ask */
    s->view.temp = 0;
    const Status st = catalog_in_database(&s->cx, &s->view, database, plan_and_execute, c);
    if (c->counts.changed > 0) {
        catalog_watch_note_unrecorded(s->view.catalog, database);
    }
    s->view.temp = temp;
    s->own->block.read_only = was_read_only;
    forget_database(s);
    return st;
}

Status session_change_in_database(Session *s, Oid database, const char *sql, const char *const params[2],
                                  uint64_t *out_rows)
{
    Change c = {.is_elsewhere = database != s->view.database};
    const FrameOptions options = {.role = OID_ADMIN,
                                  .catalog_path = true,
                                  .internal = true,
                                  .defines = true,
                                  .without_triggers = true,
                                  .stored_rows = c.is_elsewhere};
    for (size_t i = 0; i < PARAMS; i++) {
        c.params[i].value.str = strview_make(params[i], (uint32_t)strlen(params[i]));
    }
    TRY(frame_push(s, &options, &c.frame));
    const size_t mark = settings_mark(s->settings);
    Status st = code_privileges_impose(s, SETTING_LOCAL);
    if (st == ST_OK) {
        st = source_own(s, str_from(sql), &c.source);
    }
    if (st == ST_OK) {
        ASSERT(c.source->n == 1);
        st = c.is_elsewhere ? change_elsewhere(&c, database) : plan_and_execute(&c, &s->cx, &s->view);
        source_release(s, c.source);
    }
    settings_undo_to(s->settings, mark);
    facts_from_settings(s);
    TRY(frame_pop(c.frame, st));
    TRY(session_prepare(s));
    *out_rows = c.counts.changed > 0 ? c.counts.changed : c.counts.rows;
    return ST_OK;
}
