/*
 * distributed/define/replay.c: a member's side of a definition (see definition.h).
 *
 * The statement's function is called directly. So no event trigger fires, and neither the firewall nor the audit log hears of it:
 * home has done all that.
 */
#include "catalog/shard/groups.h"
#include "catalog/upgrade/upgrade.h"
#include "distributed/define/shared_objects.h"
#include "session/cluster/distribution.h"
#include "session/replica/replica_int.h"
#include "distributed/define/request.h"

enum { FORMAT_WAIT_US = 30 * 1000 * 1000, FORMAT_POLL_US = 10 * 1000 };

typedef struct Replay {
    DefineHeader header;
    Str body;
} Replay;

static Status malformed(Session *s)
{
    return err_set(&s->error, ST_PROTOCOL_VIOLATION, "malformed definition from another group");
}

static Status run_statement(Session *s, Statement *statement)
{
    const CommandDef *command = statement != NULL ? s->engine->commands[statement->tree->tag] : NULL;
    if (command == NULL || (command->flags & COMMAND_DEFINES) == 0 || command->run == NULL ||
        statement->tree->tag == AST_SELECT_STMT || tree_creates_table_as(statement->tree) ||
        (s->view.database == 0 && definition_scope(statement->tree) == DEFINES_IN_DATABASE)) {
        return malformed(s);
    }
    Portal portal = {.session = s, .kind = PORTAL_COMMAND, .statement = statement};
    return command->run(s, &portal, statement->tree);
}

static Status run_text(Session *s, void *arg)
{
    const Replay *replay = arg;
    Source *source = NULL;
    Status st = source_new(s, replay->body, &source);
    s->view.creating_extension = replay->header.extension;
    st = st == ST_OK ? run_statement(s, source_only_statement(source)) : st;
    s->view.creating_extension = 0;
    source_release(s, source);
    return st;
}

static Status run_step(Session *s, void *arg)
{
    const Replay *replay = arg;
    if (replay->body.len % sizeof(uint32_t) != 0) {
        return malformed(s);
    }
    const uint32_t *args = arena_copy(s->cx.arena, replay->body.p, replay->body.len);
    return args != NULL
               ? s->engine->ddl->run_step(s, replay->header.step, args, (uint32_t)(replay->body.len / sizeof *args))
               : ctx_nomem(&s->cx, replay->body.len);
}

static bool is_text(const DefineHeader *header)
{
    return header->kind == DEFINE_TEXT || header->kind == DEFINE_RECORD;
}

static bool records(const DefineHeader *header)
{
    return header->kind == DEFINE_RECORD || header->kind == DEFINE_RECORD_STEP;
}

static Status define(Session *s, void *arg)
{
    Replay *replay = arg;
    return command_define_with(s, is_text(&replay->header) ? run_text : run_step, replay);
}

static Status run_with_tape(Session *s, Replay *replay, Str recorded)
{
    OidTape tape = {.replays = true, .left = recorded}, *outer = s->view.oid_tape;
    TRY(session_prepare(s)); /* the role's search path */
    s->view.oid_tape = &tape;
    const Status st = define(s, replay);
    s->view.oid_tape = outer;
    if (st != ST_OK) {
        s->error.position = 0; /* of another text than the client's */
        return st;
    }
    return tape.left.len == 0 && tape.digest == replay->header.digest ? ST_OK : tape_diverged(&s->cx);
}

static Status run_and_record(Session *s, Replay *replay, StrBuf *answer)
{
    TRY(session_prepare(s));
    return definition_record(s, define, replay, answer);
}

/* A session of a placed database has participants without a database, which can run only what needs none. */
static bool is_well_formed(const Session *s, const DefineHeader *header)
{
    const bool is_known = header->kind >= DEFINE_TEXT && header->kind <= DEFINE_RECORD_STEP;
    const bool needs_no_database =
        is_text(header) || (header->kind != DEFINE_LOCK && header->step == SHARED_STEP_STAND_IN);
    return is_known && (s->view.database != 0 || needs_no_database);
}

static Status lock_table(Session *s, Str body)
{
    DefineLock lock;
    CatRelation *rel = NULL;
    if (body.len != sizeof lock) {
        return malformed(s);
    }
    memcpy(&lock, body.p, sizeof lock);
    if (lock.mode < LOCK_ACCESS_SHARE || lock.mode >= LOCK_MODE_END) {
        return malformed(s);
    }
    TRY(catalog_open_oid_wait(&s->cx, &s->view, lock.table, (LockMode)lock.mode,
                              lock.is_nowait ? LOCK_NOWAIT : LOCK_WAIT, &rel));
    catalog_release(rel);
    return ST_OK;
}

/* G8. The upgrade holds the lock on the members until it has also bound the rules and routines. */
static Status await_format(Session *s, int format)
{
    const Catalog *catalog = s->engine->catalog;
    const int64_t end_us = os_monotonic_us() + FORMAT_WAIT_US;
    while (catalog_active_format(catalog) < format) {
        if (os_monotonic_us() > end_us) {
            return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "group %u is not yet upgraded to format %d",
                           session_group(s), format);
        }
        TRY(ctx_poll(&s->cx));
        ctx_wait_begin(&s->cx, WAIT_SLEEP);
        os_sleep_us(FORMAT_POLL_US);
        ctx_wait_end(&s->cx);
    }
    return catalog_lock_members(&s->cx, &s->view, false);
}

Status definition_serve(Session *s, Str request, StrBuf *answer)
{
    Replay replay;
    Frame *frame = NULL;
    if (request.len < sizeof replay.header) {
        return malformed(s);
    }
    memcpy(&replay.header, request.p, sizeof replay.header);
    const DefineHeader *header = &replay.header;
    const size_t left = request.len - sizeof *header;
    if (header->body_bytes > left || header->role == 0 || !is_well_formed(s, header)) {
        return malformed(s);
    }
    replay.body = (Str){request.p + sizeof *header, header->body_bytes};
    TRY(replica_await_settled(s));
    TRY(await_format(s, header->format));
    if (header->kind == DEFINE_LOCK) {
        return lock_table(s, replay.body);
    }
    TRY(frame_push(s, &(FrameOptions){.role = header->role, .becomes_user = true}, &frame));
    const Str tape = {replay.body.p + replay.body.len, left - replay.body.len};
    return frame_pop(frame, records(header) ? run_and_record(s, &replay, answer) : run_with_tape(s, &replay, tape));
}
