/*
 * distributed/link/callback_send.c: the participant's side of a callback (see callback.h).
 */
#include "base/testing/planted.h"
#include "bind/ship/ship.h"
#include "distributed/call/call.h"
#include "distributed/link/callback.h"
#include "distributed/link/participant_int.h"
#include "expr/failure.h"
#include "settings/undo.h"
#include "txn/distributed.h"

/* ---- names ---- */

NamesBefore names_before(const Session *s)
{
    return (NamesBefore){s->view, s->view.path == s->own->names.path.v, settings_mark(s->settings)};
}

void names_undo_settings(Session *s, const NamesBefore *before)
{
    if (settings_mark(s->settings) > before->settings_mark) {
        settings_undo_to(s->settings, before->settings_mark);
        facts_from_settings(s);
    }
}

Status names_restore(Session *s, const NamesBefore *before, Status st)
{
    st = st == ST_OK ? session_prepare(s) : st;
    s->view.role = before->view.role;
    if (!before->had_own_path) {
        s->view.path = before->view.path;
        s->view.n_path = before->view.n_path;
    }
    return st;
}

/* ---- which statements ---- */

static bool has_other(const GroupList *groups, GroupId here)
{
    return groups->n > (group_list_has(groups, here) ? 1u : 0u);
}

static bool writes_reference_table(const LogicalStatement *l)
{
    for (uint32_t i = 0; i < l->n_relations; i++) {
        if (cat_is_reference(l->relations[i]) && l->lock_modes[i] >= LOCK_ROW_EXCLUSIVE) {
            return true;
        }
    }
    return false;
}

/* Transition tables, and the places to which a cursor scrolls back, exist only here. */
bool callback_is_due(const Session *s, const Portal *portal, const RemoteReach *reach)
{
    const Participant *p = s->own->cluster.participant;
    const GroupId here = session_group(s);
    return p->calling.is_allowed && portal->kind == PORTAL_PLANNED && s->own->frame->tables == NULL &&
           !(portal->scrolls && portal->plan->physical->n_places > 0) &&
           (has_other(&reach->reads, here) || has_other(&reach->writes, here) ||
            writes_reference_table(portal->plan->logical));
}

/* ---- the message ---- */

void participant_note_undo(Session *s, uint32_t savepoint)
{
    call_note_undo(s);
    Calling *c = &s->own->cluster.participant->calling;
    c->undone = c->undone == 0 || savepoint < c->undone ? savepoint : c->undone;
}

static void put_savepoints(const Session *s, const Calling *c, StrBuf *out)
{
    const Block *b = &s->own->block;
    ASSERT(c->first_savepoint <= b->savepoints.n); /* K7 */
    wire_put_u32(out, PLANTED("callback_forgets_undo") ? 0 : c->undone);
    wire_put_u32(out, (uint32_t)(b->savepoints.n - c->first_savepoint));
    for (size_t i = c->first_savepoint; i < b->savepoints.n; i++) {
        wire_put_u32(out, b->savepoints.v[i].number);
    }
}

/* A participant knows only the numbers that it has taken during this statement (sysinfo/sequences.c). */
void callback_put_sequences(const Session *s, StrBuf *out)
{
    const SysSequences *taken = &s->sys.sequences;
    const bool is_current = taken->statement_us == s->facts.statement_us;
    size_t cursor = 0;
    uint64_t oid = 0, value = 0;
    wire_put_u32(out, is_current ? taken->last : 0);
    while (is_current && u64map_next(&taken->values, &cursor, &oid, &value)) {
        wire_put_u32(out, (Oid)oid);
        wire_put_u64(out, value);
    }
    wire_put_u32(out, 0);
}

static Status put_statement(Session *s, const Portal *portal, StrBuf *out)
{
    const Frame *f = s->own->frame;
    const LogicalStatement *l = portal->plan->logical;
    const Oid caller = session_state_caller(s);
    wire_put_u8(out, (f->read_only ? CALLBACK_READ_ONLY : 0u) | (f->confined ? CALLBACK_CONFINED : 0u) |
                         (f->is_lowered ? CALLBACK_LOWERED : 0u) | (caller != 0 ? CALLBACK_CALLER : 0u));
    wire_put_u32(out, s->role);
    wire_put_u32(out, f->author);
    if (caller != 0) {
        wire_put_u32(out, caller);
    }
    wire_put_u32(out, f->read_only ? f->outer_view.view.command : 0);
    wire_put_u32(out, (uint32_t)s->sys.trigger_depth);
    wire_put_u32(out, f->rows_wanted == 0 || f->rows_wanted > UINT32_MAX ? UINT32_MAX : (uint32_t)f->rows_wanted);
    callback_put_sequences(s, out);
    session_state_put_lent_settings(s, 0, out);
    const size_t begin = wire_field_begin(out);
    TRY(ship_put_statement(&s->cx, l, out));
    wire_field_end(out, begin);
    return ship_put_params(&s->cx, l->params, portal->params, l->n_params, out);
}

/* A callback has a statement, or rows, or neither. */
typedef struct Callback {
    Portal *portal;
    Str rows;
    unsigned row_flags;
} Callback;

static Status put_callback(Session *s, const Callback *c, StrBuf *out)
{
    wire_put_u8(out, ANSWER_CALLBACK);
    wire_put_u32(out, txn_last_command(s->txn));
    const size_t begin = wire_field_begin(out);
    participant_put_notices(s, out);
    wire_field_end(out, begin);
    put_savepoints(s, &s->own->cluster.participant->calling, out);
    TRY(c->portal != NULL ? put_statement(s, c->portal, out) : ST_OK);
    if (c->rows.len > 0) {
        wire_put_u8(out, CALLBACK_ROWS | c->row_flags);
        strbuf_append(out, c->rows.p, c->rows.len);
    }
    return out->failed ? ctx_nomem(&s->cx, out->len) : ST_OK;
}

/* ---- the reply ---- */

static Status keep_rows(Session *s, Portal *portal, Str bytes)
{
    const ValueType *types = portal->plan->physical->root->types;
    const ArenaMark mark = arena_mark(s->cx.arena);
    Chunk *chunk = NULL;
    Status st = ship_take_chunk(&s->cx, s->cx.arena, types, portal->columns->n, &bytes, &chunk);
    st = st == ST_OK && chunk_rows(chunk) > 0 ? portal_keep(portal, types, chunk, 0, chunk_rows(chunk)) : st;
    arena_rewind(s->cx.arena, mark);
    return st;
}

/* The statement may have taken numbers of other sequences too, so those are no longer known. */
static Status take_drawn(Session *s, WireReader *r)
{
    SysSequences *taken = &s->sys.sequences;
    const Oid oid = wire_take_u32(r);
    const uint64_t value = wire_take_u64(r);
    TRY(wire_check(&s->cx, r, oid != 0));
    u64map_clear(&taken->values);
    taken->last = oid;
    taken->statement_us = s->facts.statement_us;
    return u64map_put(&taken->values, oid, value) ? ST_OK : ctx_nomem(&s->cx, sizeof value);
}

static Status take_reply(Session *s, Portal *portal, WireReader *r)
{
    for (;;) {
        const uint8_t item = wire_take_u8(r);
        if (item == ITEM_ERROR) {
            return wire_take_error(r, &s->error);
        }
        if (item == ITEM_DRAWN || item == ITEM_SETTINGS) {
            TRY(item == ITEM_SETTINGS ? call_need_client(s) : ST_OK);
            TRY(item == ITEM_DRAWN ? take_drawn(s, r) : session_state_borrow_settings(s, r));
            continue;
        }
        if (item == ITEM_DONE) {
            const uint64_t changed = wire_take_u64(r);
            if (portal != NULL) {
                portal->changed = changed;
            }
            return wire_check(&s->cx, r, true);
        }
        const Str rows = wire_take_field(r);
        TRY(wire_check(&s->cx, r, item == ITEM_ROWS && portal != NULL && portal->columns != NULL));
        ASSERT(portal != NULL);
        TRY(keep_rows(s, portal, rows));
    }
}

/* ---- calling back ---- */

/* In a frame of its own, whose view of the transaction nested requests may change. */
static Status exchange(Session *s, Portal *portal, StrBuf *message, const NamesBefore *before)
{
    WireReader reply;
    TRY(wal_wait(&s->cx, engine_store(s->engine), session_gate(s))); /* K2 */
    const Status st = participant_call_back(s->own->cluster.participant, message, &reply);
    names_undo_settings(s, before);
    TRY(st);
    return take_reply(s, portal, &reply);
}

static Status call_back(Session *s, Callback c)
{
    const NamesBefore before = names_before(s);
    Frame *frame = NULL;
    StrBuf message;
    TRY(call_note_callback(s, c.portal));
    strbuf_init(&message, &s->budget);
    Status st = put_callback(s, &c, &message);
    st = st == ST_OK ? frame_push(s, &(FrameOptions){.snapshot = FRAME_VOLATILE}, &frame) : st;
    st = st == ST_OK ? names_restore(s, &before, frame_pop(frame, exchange(s, c.portal, &message, &before))) : st;
    strbuf_done(&message);
    return st;
}

Status callback_run(Session *s, Portal *portal)
{
    ASSERT(s->own->cluster.participant->calling.is_allowed && portal->kept == NULL);
    if (!portal->plan->logical->read_only) {
        expr_note_effect();
    }
    return call_back(s, (Callback){.portal = portal});
}

bool callback_is_allowed(const Session *s)
{
    return s->own->cluster.participant->calling.is_allowed;
}

static Status send_rows(Session *s, Str rows, unsigned flags)
{
    ASSERT(callback_is_allowed(s) && rows.len > 0);
    const bool is_of_fragment = s->own->frame == s->own->cluster.participant->calling.changing;
    return call_back(s, (Callback){.rows = rows, .row_flags = flags | (is_of_fragment ? CALLBACK_FRAGMENT : 0u)});
}

Status callback_relocate(Session *s, Str rows)
{
    return send_rows(s, rows, 0);
}

Status callback_copy(Session *s, Str changes)
{
    return send_rows(s, changes, CALLBACK_COPIES);
}

Status callback_finish(Session *s)
{
    const Calling *c = &s->own->cluster.participant->calling;
    return c->has_told_savepoints && c->undone != 0 ? call_back(s, (Callback){0}) : ST_OK;
}
