/*
 * contrib/pg_cron/groups.c: what a scheduler needs of the databases of other groups (WIDE_CRON), at both ends.
 *
 * A request is a Head and three texts, each with its zero byte. The group that serves it works in a thread of its own,
 * because that opens sessions, and ends the thread when the asker has gone.
 */
#include <stdio.h>

#include "catalog/shard/database_owner.h"
#include "contrib/pg_cron/cron.h"
#include "session/cluster/cluster_wide.h"
#include "session/cluster/links.h"
#include "session/engine/engine_int.h"
#include "session/services.h"
#include "session/worker.h"

enum { TEXTS = 3, ARENA_BYTES = 4096, POLL_US = 20 * 1000 };

/* The numbers are sent. */
typedef enum Errand {
    ERRAND_NEW_PID = 1,
    ERRAND_RUN = 2,       /* the texts are the user, the database and the command */
    ERRAND_DATABASES = 3, /* those that have the extension */
    ERRAND_QUERY = 4,     /* the texts are its parameters */
} Errand;

typedef struct Head {
    int64_t number; /* of the job, or a CronQuery */
    uint32_t errand;
    Oid oid; /* the job's login role, or the database of the query */
    int32_t pid;
    uint32_t unused;
} Head;

/* A CronDatabase as it is sent. */
typedef struct DatabaseRecord {
    Oid oid;
    uint16_t is_template, runs_jobs;
} DatabaseRecord;

GroupId cron_own_group(const Engine *e)
{
    return e->links != NULL ? e->links->here : GROUP_HOME;
}

Status cron_group_of(Ctx *cx, CatView *v, Oid database, GroupId *out_group)
{
    CatDatabaseOwner row;
    TRY(catalog_database_owner(cx, v, database, &row));
    *out_group = row.owner != OWNER_NONE ? row.owner : GROUP_HOME;
    return ST_OK;
}

/* ---- asking ---- */

static Status ask(Ctx *cx, Engine *e, GroupId group, Head head, const char *const texts[TEXTS], StrBuf *answer)
{
    StrBuf bytes;
    strbuf_init(&bytes, cx->budget);
    strbuf_append(&bytes, &head, sizeof head);
    for (unsigned i = 0; i < TEXTS; i++) {
        strbuf_puts(&bytes, texts != NULL && texts[i] != NULL ? texts[i] : "");
        strbuf_putc(&bytes, '\0');
    }
    const WideRequest request = {WIDE_CRON, head.errand == ERRAND_RUN ? WIDE_ONCE : WIDE_REPEATS, strbuf_str(&bytes)};
    const Status st = bytes.failed ? ctx_nomem(cx, bytes.len) : wide_ask(cx, e, group, &request, answer);
    strbuf_done(&bytes);
    return st;
}

/* The answer is in cx->arena, and a zero byte follows it. */
static Status ask_into_arena(Ctx *cx, Engine *e, GroupId group, Head head, const char *const texts[TEXTS], Str *out)
{
    StrBuf answer;
    strbuf_init(&answer, cx->budget);
    Status st = ask(cx, e, group, head, texts, &answer);
    if (st == ST_OK) {
        *out = (Str){arena_strndup(cx->arena, answer.p, answer.len), answer.len};
        st = out->p != NULL ? ST_OK : ctx_nomem(cx, answer.len);
    }
    strbuf_done(&answer);
    return st;
}

Status cron_pid_in_group(Ctx *cx, Engine *e, GroupId group, int32_t *out_pid)
{
    Str answer;
    TRY(ask_into_arena(cx, e, group, (Head){.errand = ERRAND_NEW_PID}, NULL, &answer));
    return wide_take(cx, &answer, out_pid, sizeof *out_pid);
}

Status cron_execute_in_group(Ctx *cx, Engine *e, GroupId group, CronCommand *io)
{
    const Head head = {.errand = ERRAND_RUN, .number = io->job, .oid = io->login_role, .pid = io->pid};
    Str message;
    TRY(ask_into_arena(cx, e, group, head, (const char *[]){io->user, io->database, io->text}, &message));
    (void)snprintf(io->message, sizeof io->message, "%s", message.p);
    return ST_OK;
}

Status cron_query_in_group(Ctx *cx, Engine *e, const CronDatabase *database, CronQuery query,
                           const char *const params[2], const char **out_answer)
{
    const Head head = {.errand = ERRAND_QUERY, .number = query, .oid = database->oid};
    Str answer;
    TRY(ask_into_arena(cx, e, database->group, head, (const char *[]){params[0], params[1], NULL}, &answer));
    *out_answer = answer.p;
    return ST_OK;
}

static Status list_owners(void *out_groups, Ctx *cx, CatView *v)
{
    CatDatabaseOwner *placed = NULL;
    uint32_t n = 0;
    TRY(catalog_placed_databases(cx, v, &placed, &n));
    group_list_add(out_groups, GROUP_HOME);
    for (uint32_t i = 0; i < n; i++) {
        group_list_add(out_groups, placed[i].owner);
    }
    return ST_OK;
}

static Status add_databases_of(Ctx *cx, Engine *e, GroupId group, CronDatabases *io_all)
{
    Str left;
    TRY(ask_into_arena(cx, e, group, (Head){.errand = ERRAND_DATABASES}, NULL, &left));
    while (left.len > 0) {
        DatabaseRecord record;
        TRY(wide_take(cx, &left, &record, sizeof record));
        const CronDatabase database = {record.oid, group, record.is_template != 0, record.runs_jobs != 0};
        if (!VEC_PUSH(io_all, database)) {
            return ctx_nomem(cx, sizeof database);
        }
    }
    return ST_OK;
}

Status cron_add_other_groups(Ctx *cx, Engine *e, CronDatabases *io_all)
{
    GroupList others = {0};
    if (e->links == NULL) {
        return ST_OK;
    }
    TRY(cron_transact(e, list_owners, &others, cx->err, &(Lsn){0}));
    group_list_remove(&others, cron_own_group(e));
    for (uint32_t i = 0; i < others.n; i++) {
        TRY(add_databases_of(cx, e, others.v[i], io_all));
    }
    return ST_OK;
}

/* ---- serving ---- */

typedef struct Work {
    CronWorker worker;
    Head head;
    const char *texts[TEXTS];
    StrBuf answer;
    _Atomic uint32_t has_ended; /* parked on */
    Status status;
    Error err;
} Work;

/* The asker records the outcome in its own log, so the job's commit must be durable first. */
static Status work_on_run(Ctx *cx, Work *w)
{
    Engine *e = w->worker.engine;
    CronCommand command = {.job = w->head.number,
                           .user = w->texts[0],
                           .database = w->texts[1],
                           .text = w->texts[2],
                           .login_role = w->head.oid,
                           .pid = w->head.pid};
    TRY(cron_execute(cx, &w->worker, &command));
    strbuf_puts(&w->answer, command.message);
    return engine_await_log(cx, e, wal_end(engine_store(e)));
}

static Status work_on_query(Ctx *cx, Work *w)
{
    const char *answer = NULL;
    TRY(cron_query_here(cx, &w->worker, w->head.oid, (CronQuery)w->head.number, w->texts, &answer));
    strbuf_puts(&w->answer, answer);
    return ST_OK;
}

static void work_main(void *work)
{
    Work *w = work;
    Budget *budget = &w->worker.engine->budget;
    Arena arena;
    Ctx cx;
    arena_init(&arena, budget, ARENA_BYTES);
    ctx_init(&cx, &w->err, budget, &arena);
    cx.intr = &w->worker.intr;
    w->status = w->head.errand == ERRAND_RUN ? work_on_run(&cx, w) : work_on_query(&cx, w);
    arena_done(&arena);
    atomic_store(&w->worker.is_done, true);
    atomic_store(&w->has_ended, 1);
    os_unpark(&w->has_ended, 1);
}

static Status await_work(Session *s, Work *w)
{
    Status st = ST_OK;
    TRY(os_thread_start("cron job", work_main, w, &s->error, &w->worker.thread));
    while (st == ST_OK && atomic_load(&w->has_ended) == 0) {
        ctx_wait_begin(&s->cx, WAIT_SLEEP);
        os_park(&w->has_ended, 0, POLL_US);
        ctx_wait_end(&s->cx);
        st = ctx_poll(&s->cx);
    }
    cron_end_worker(&w->worker);
    TRY(st);
    if (session_ends_with(w->status)) { /* It has ended the job's session, and is not to end the participant. */
        return err_set(&s->error, ST_QUERY_CANCELED, "%s", w->err.message);
    }
    if (w->status != ST_OK) {
        err_copy(&s->error, &w->err);
    }
    return w->status;
}

static Status serve_work(Session *s, const Head *head, Str texts, StrBuf *answer)
{
    Work w = {.worker.engine = s->engine, .head = *head};
    for (unsigned i = 0; i < TEXTS; i++) {
        const char *end = texts.len > 0 ? memchr(texts.p, '\0', texts.len) : NULL;
        TRY(wide_check(&s->cx, end != NULL));
        ASSERT(end != NULL);
        w.texts[i] = texts.p;
        texts = (Str){end + 1, texts.len - (size_t)(end + 1 - texts.p)};
    }
    err_clear(&w.err);
    strbuf_init(&w.answer, &s->engine->budget);
    const Status st = await_work(s, &w);
    strbuf_append(answer, w.answer.p, w.answer.len);
    answer->failed |= w.answer.failed;
    strbuf_done(&w.answer);
    return st;
}

static Status serve_databases(Session *s, StrBuf *answer)
{
    const Str only = server_setting(s->engine->settings, SETTING_cron_database_name).s;
    CronDatabases all;
    const Status st = cron_find_databases(s->engine, only, &s->error, &all);
    for (size_t i = 0; i < all.n; i++) {
        const DatabaseRecord record = {all.v[i].oid, all.v[i].is_template, all.v[i].runs_jobs};
        strbuf_append(answer, &record, sizeof record);
    }
    VEC_DONE(&all);
    return st;
}

Status cron_serve(Session *s, Str request, StrBuf *answer)
{
    Head head;
    TRY(wide_take(&s->cx, &request, &head, sizeof head));
    TRY(wide_check(&s->cx, s->engine->has_threads));
    switch (head.errand) {
    case ERRAND_NEW_PID: strbuf_append(answer, &(int32_t){engine_new_pid(s->engine)}, sizeof(int32_t)); return ST_OK;
    case ERRAND_DATABASES: return serve_databases(s, answer);
    case ERRAND_RUN: TRY(wide_check(&s->cx, head.pid > 0)); break;
    case ERRAND_QUERY: TRY(wide_check(&s->cx, head.number == CRON_ORIGINALS || head.number == CRON_REMOVED)); break;
    default: return wide_check(&s->cx, false);
    }
    return serve_work(s, &head, request, answer);
}
