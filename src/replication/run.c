/*
 * replication/run.c: the life of a replication command, and its messages to the client.
 */
#include "replication/run.h"

#include <stdio.h>

#include "base/try.h"
#include "replication/logical.h"
#include "session/audit/audit.h"
#include "session/foreign_command.h"

enum { ARENA_BYTES = 4096, MESSAGE_BYTES_MAX = 10000, WATCH_US = 1000 * 1000 };

/* ---- messages ---- */

static Lsn gate_of(const Replication *r)
{
    return lsn_max(r->gate, session_gate(r->session));
}

Status repl_send_result(Replication *r, const ReplColumn *columns, const Str *values, uint32_t n)
{
    ASSERT(r->copy == REPL_COPY_NONE);
    TRY(r->output->columns(r->owner, gate_of(r), columns, n, &r->session->error));
    return r->output->row(r->owner, gate_of(r), values, n, &r->session->error);
}

Status repl_send_complete(Replication *r, const char *tag)
{
    ASSERT(r->copy == REPL_COPY_NONE);
    return r->output->complete(r->owner, gate_of(r), tag, &r->session->error);
}

Status repl_begin_copy(Replication *r, ReplCopy mode)
{
    ASSERT(r->copy == REPL_COPY_NONE && mode != REPL_COPY_NONE && !r->awaits_client);
    TRY(r->output->copy_begin(r->owner, gate_of(r), mode == REPL_COPY_BOTH, &r->session->error));
    r->copy = mode;
    r->awaits_client = mode == REPL_COPY_BOTH;
    return ST_OK;
}

Status repl_send_data(Replication *r, Str head, Str body)
{
    ASSERT(r->copy != REPL_COPY_NONE);
    return r->output->copy_data(r->owner, gate_of(r), head, body, &r->session->error);
}

Status repl_end_copy(Replication *r)
{
    ASSERT(r->copy != REPL_COPY_NONE);
    r->copy = REPL_COPY_NONE;
    return r->output->copy_end(r->owner, gate_of(r), &r->session->error);
}

bool repl_has_room(const Replication *r)
{
    return r->output->has_room(r->owner);
}

void repl_wake(Replication *r)
{
    session_wake(r->session);
}

Str repl_lsn_text(Lsn lsn, char out_text[REPL_LSN_TEXT_BYTES])
{
    (void)snprintf(out_text, REPL_LSN_TEXT_BYTES, "%X/%X", (unsigned)(lsn.v >> 32), (unsigned)(lsn.v & UINT32_MAX));
    return str_from(out_text);
}

/* ---- the life of a command ---- */

static void end_command(Replication *r, Status outcome)
{
    const ReplCommandDef *def = r->def;
    r->def = NULL;
    if (def != NULL && def->end != NULL) {
        def->end(r, outcome);
    }
    r->command = NULL;
    r->state = NULL;
    r->copy = REPL_COPY_NONE;
    r->awaits_client = r->client_is_done = r->is_done = false;
    strbuf_reset(&r->message);
    arena_reset(&r->arena);
}

typedef struct Call {
    Replication *r;
    Status (*work)(struct Call *call);
    Str bytes;
    bool more, has_room, is_sql;
    ReplNext next;
} Call;

/* A command that fails ends while its transaction still exists. */
static Status work_or_end(void *arg)
{
    Call *call = arg;
    const Status st = call->work(call);
    if (st != ST_OK) {
        end_command(call->r, st);
    }
    return st;
}

static Status run_call(Call *call)
{
    const Status st = session_foreign_call(call->r->session, work_or_end, call);
    if (st != ST_OK) {
        end_command(call->r, st); /* after a failed assertion it has not ended yet */
    }
    return st;
}

static Status refuse_command(Replication *r, const ReplCommand *command)
{
    return err_set(&r->session->error, ST_FEATURE_NOT_SUPPORTED, "%s is not supported",
                   command->kind == REPL_TIMELINE_HISTORY ? "TIMELINE_HISTORY" : "this replication command");
}

/* For the statement firewall. Clients name other slots and positions from run to run, so those do not count. */
static const char *const KIND_NAMES[REPL_KINDS] = {
    [REPL_IDENTIFY_SYSTEM] = "IDENTIFY_SYSTEM",
    [REPL_BASE_BACKUP] = "BASE_BACKUP",
    [REPL_CREATE_PHYSICAL_SLOT] = "CREATE_REPLICATION_SLOT PHYSICAL",
    [REPL_CREATE_LOGICAL_SLOT] = "CREATE_REPLICATION_SLOT LOGICAL",
    [REPL_READ_SLOT] = "READ_REPLICATION_SLOT",
    [REPL_DROP_SLOT] = "DROP_REPLICATION_SLOT",
    [REPL_START_PHYSICAL] = "START_REPLICATION PHYSICAL",
    [REPL_START_LOGICAL] = "START_REPLICATION LOGICAL",
    [REPL_TIMELINE_HISTORY] = "TIMELINE_HISTORY",
};

static Status begin_command(Call *call)
{
    Replication *r = call->r;
    Session *s = r->session;
    if (!repl_is_command(call->bytes)) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                       "cannot execute SQL commands in WAL sender for physical replication");
    }
    ReplCommand *command = ARENA_ARRAY(&r->arena, ReplCommand, 1);
    TRY(command != NULL ? repl_parse(call->bytes, &r->arena, &s->error, command) : ctx_nomem(&s->cx, sizeof *command));
    if (command->kind == REPL_SHOW) {
        call->is_sql = true;
        end_command(r, ST_OK);
        return ST_OK;
    }
    TRY(session_foreign_admit(s, str_from(KIND_NAMES[command->kind])));
    const ReplCommandDef *def = repl_command_def(r, command);
    if (def == NULL) {
        return refuse_command(r, command);
    }
    if (def->needs_database && !r->has_database) {
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "logical decoding requires a database connection");
    }
    TRY(def->is_audited ? session_audit_action(s, AUDIT_ADMIN, str_from(command->name)) : ST_OK);
    r->state = arena_alloc0(&r->arena, def->state_bytes + 1);
    if (r->state == NULL) {
        return ctx_nomem(&s->cx, def->state_bytes);
    }
    r->command = command;
    r->def = def;
    r->is_done = def->step == NULL;
    return def->begin(r);
}

static bool is_show(Str text)
{
    text = str_trim(text);
    return text.len >= 4 && memcmp(text.p, "SHOW", 4) == 0;
}

Status replication_submit(Replication *r, Str text, bool *out_is_sql)
{
    ASSERT(r->def == NULL);
    repl_end_export(r);
    if (r->has_database && (!repl_is_command(text) || is_show(text))) {
        *out_is_sql = true;
        return ST_OK;
    }
    Call call = {.r = r, .work = begin_command, .bytes = text};
    session_foreign_begin(r->session, text);
    TRY(run_call(&call));
    *out_is_sql = call.is_sql;
    return ST_OK;
}

static Status take_step(Call *call)
{
    Replication *r = call->r;
    TRY(ctx_poll(&r->session->cx));
    if (!r->is_done && !call->has_room) {
        call->next = (ReplNext){REPL_WAIT, WATCH_US};
        return r->def->watch != NULL ? r->def->watch(r) : ST_OK;
    }
    if (!r->is_done) {
        TRY(r->def->step(r, &call->next));
        r->is_done = call->next.step == REPL_DONE;
    }
    if (!r->is_done) {
        return ST_OK;
    }
    TRY(r->copy != REPL_COPY_NONE ? repl_end_copy(r) : ST_OK);
    if (r->awaits_client && !r->client_is_done) {
        call->next = (ReplNext){REPL_WAIT, 0};
        return ST_OK;
    }
    call->next = (ReplNext){REPL_DONE, 0};
    TRY(repl_send_complete(r, r->def->tag));
    end_command(r, ST_OK);
    return ST_OK;
}

Status replication_step(Replication *r, bool has_room, ReplNext *out_next)
{
    ASSERT(r->def != NULL);
    Call call = {.r = r, .work = take_step, .has_room = has_room, .next = {REPL_MORE, 0}};
    TRY(run_call(&call));
    *out_next = call.next;
    return ST_OK;
}

static Status take_piece(Call *call)
{
    Replication *r = call->r;
    if (r->message.len + call->bytes.len > MESSAGE_BYTES_MAX) {
        return err_set(&r->session->error, ST_PROTOCOL_VIOLATION, "a standby message has more than %d bytes",
                       MESSAGE_BYTES_MAX);
    }
    strbuf_append(&r->message, call->bytes.p, call->bytes.len);
    if (r->message.failed) {
        return ctx_nomem(&r->session->cx, call->bytes.len);
    }
    if (!call->more) {
        TRY(r->def->receive != NULL ? r->def->receive(r, strbuf_str(&r->message)) : ST_OK);
        strbuf_reset(&r->message);
    }
    return ST_OK;
}

Status replication_receive(Replication *r, Str piece, bool more)
{
    ASSERT(r->def != NULL && r->awaits_client);
    return run_call(&(Call){.r = r, .work = take_piece, .bytes = piece, .more = more});
}

void replication_client_done(Replication *r)
{
    r->client_is_done = true;
}

void replication_abandon(Replication *r)
{
    end_command(r, session_error(r->session)->status);
}

/* ---- the connection ---- */

Replication *replication_open(Session *s, const ReplOutput *output, void *owner)
{
    Replication *r = mem_alloc0(&s->budget, sizeof *r);
    if (r != NULL) {
        r->session = s;
        r->has_database = s->view.database != 0;
        r->output = output;
        r->owner = owner;
        arena_init(&r->arena, &s->budget, ARENA_BYTES);
        strbuf_init(&r->message, &s->budget);
    }
    return r;
}

void replication_close(Replication *r)
{
    if (r != NULL) {
        end_command(r, ST_CONNECTION_FAILURE);
        repl_end_export(r);
        strbuf_done(&r->message);
        arena_done(&r->arena);
        mem_free(&r->session->budget, r, sizeof *r);
    }
}
