/*
 * cli/restore/histories.c: see histories.h.
 */
#include "cli/restore/histories.h"

#include <stdio.h>

#include "base/try.h"
#include "distributed/backup/backup.h"
#include "session/replica/reads.h"
#include "session/worker.h"

/* For each table: its name, the statement that ends its history, and the one that begins it. */
enum { TEXT_NAME, TEXT_END, TEXT_BEGIN, TEXTS_OF_TABLE };
static const char TABLES[] =
    "SELECT unnest(ARRAY[oid::regclass::text, format('ALTER TABLE %s RESET (history)', oid::regclass),"
    "  format('ALTER TABLE %s SET (history = %L)', oid::regclass, option_value)])"
    " FROM pg_class, pg_options_to_table(reloptions) WHERE option_name = 'history'";

/* A prepared transaction may hold a lock for ever. */
static Status run_statement(Ctx *cx, Engine *e, const char *database, const char *sql, Texts *io_texts)
{
    const SessionOptions options = {.application_name = "restore",
                                    .database = database,
                                    WORKER_SETTINGS("search_path", "", "event_triggers", "off", "lock_timeout", "10s")};
    Session *s = NULL;
    TRY(session_open_worker(e, 0, &options, cx->err, &s));
    const Status st = texts_collect(cx, s, sql, io_texts);
    if (st != ST_OK && cx->err->status == ST_OK) {
        err_copy(cx->err, session_error(s));
    }
    session_close(s);
    return st;
}

static Status end_listed(Ctx *cx, Engine *owner, const char *database, Texts *texts, EndedHistories *io_ended)
{
    TRY(run_statement(cx, owner, database, TABLES, texts));
    for (size_t i = 0; i < texts->n; i += TEXTS_OF_TABLE) {
        TRY(run_statement(cx, owner, database, texts->v[i + TEXT_END], texts));
        (void)fprintf(stderr,
                      "The history of table %s in database \"%s\" is not restored. A restore with --group keeps it.\n",
                      texts->v[i + TEXT_NAME], database);
        if (!VEC_PUSH(io_ended, ((EndedHistory){database, texts->v[i + TEXT_BEGIN]}))) {
            return ctx_nomem(cx, sizeof(EndedHistory));
        }
    }
    return ST_OK;
}

/* RestoredDatabaseFn */
static Status end_in_database(void *ended, Ctx *cx, Engine *owner, const char *database)
{
    Texts texts = {.budget = cx->budget};
    const Status st = end_listed(cx, owner, database, &texts, ended);
    VEC_DONE(&texts);
    if (st != ST_OK) {
        err_hint(cx->err, "Database \"%s\" cannot move with its histories. Restore each group with --group.", database);
    }
    return st;
}

Status histories_end(Ctx *cx, Engine *home, EndedHistories *io_ended)
{
    return restore_each_database_with_history(cx, home, end_in_database, io_ended);
}

Status histories_begin_again(Ctx *cx, Engine *home, const EndedHistories *ended)
{
    for (size_t i = 0; i < ended->n; i++) {
        const EndedHistory *h = &ended->v[i];
        Texts none = {.budget = cx->budget};
        GroupId owner = 0;
        TRY(engine_database_owner(cx, home, str_from(h->database), &owner));
        if (owner == GROUP_HOME) {
            TRY(run_statement(cx, home, h->database, h->statement, &none));
        } else {
            (void)fprintf(stderr, "When database \"%s\" has moved, run in it: %s\n", h->database, h->statement);
        }
        ASSERT(none.n == 0);
    }
    return ST_OK;
}
