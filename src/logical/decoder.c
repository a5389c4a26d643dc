/*
 * logical/decoder.c: drives an output plugin from a reader of the event store, and checks rights (see decoder.h).
 */
#include "base/text/byte_encoding.h"
#include "base/try.h"
#include "catalog/objects/publication.h"
#include "catalog/objects/values.h"
#include "logical/dropped_access.h"
#include "logical/feed_access.h"
#include "logical/plugin.h"
#include "settings/value.h"
#include "txn/commit_queue.h"

enum { ARENA_BYTES = 2048, RIGHTS_MAX = 4096 };

const OutputPlugin *output_plugin_named(Str name)
{
    static const OutputPlugin *const plugins[] = {&PGOUTPUT_PLUGIN, &TEST_DECODING_PLUGIN, &WAL2JSON_PLUGIN};
    for (size_t i = 0; i < ARRAY_LEN(plugins); i++) {
        if (str_eq(name, str_from(plugins[i]->name))) {
            return plugins[i];
        }
    }
    return NULL;
}

/* ---- rights ---- */

typedef struct TableRights {
    FeedAccess *access;
    Lsn checked_for; /* the position of the last transaction for which they were checked */
    bool is_dropped;
    bool has_no_record;      /* it was dropped without a record of its grants */
    uint64_t checked_for_id; /* of a dropped table: the description of the last change that was checked */
} TableRights;

static void forget_rights(Decoder *d)
{
    uint64_t table, value;
    for (size_t cursor = 0; u64map_next(&d->rights, &cursor, &table, &value);) {
        TableRights *rights = (TableRights *)(uintptr_t)value;
        feed_access_free(rights->access);
        mem_free(&d->session->budget, rights, sizeof *rights);
    }
    u64map_clear(&d->rights);
}

static Status rights_on(Decoder *d, Oid table, TableRights **out_rights)
{
    uint64_t value = 0;
    if (!u64map_get(&d->rights, table, &value)) {
        if (d->rights.count >= RIGHTS_MAX) {
            forget_rights(d);
        }
        TableRights *rights = mem_alloc0(&d->session->budget, sizeof *rights);
        value = (uintptr_t)rights;
        if (rights == NULL || !u64map_put(&d->rights, table, value)) {
            mem_free(&d->session->budget, rights, sizeof *rights);
            return ctx_nomem(d->cx, sizeof *rights);
        }
    }
    *out_rights = (TableRights *)(uintptr_t)value;
    return ST_OK;
}

/* Only notes that a table has been dropped: authorize_dropped decides then. */
static Status check_rights(Decoder *d, Oid table, TableRights *rights)
{
    Status st = rights->access == NULL ? feed_access_new(d->session, &table, 1, &rights->access) : ST_OK;
    st = st == ST_OK ? feed_access_check(rights->access) : st;
    if (st != ST_UNDEFINED_TABLE) {
        rights->checked_for = d->commit->position;
        return st;
    }
    err_clear(d->cx->err);
    rights->is_dropped = true;
    return ST_OK;
}

static Status authorize_dropped(Decoder *d, Oid table, const FeedTable *changed, TableRights *rights)
{
    const FeedDropped *dropped = NULL;
    if (rights->checked_for.v == d->commit->position.v && rights->checked_for_id == changed->id) {
        return ST_OK;
    }
    if (!rights->has_no_record) {
        TRY(feed_find_dropped(d->cx, &d->session->view, &d->drops, table, &dropped));
    }
    rights->has_no_record = dropped == NULL;
    TRY(dropped_access_check(d->session, table, dropped, changed));
    rights->checked_for = d->commit->position;
    rights->checked_for_id = changed->id;
    return ST_OK;
}

Status decoder_authorize(Decoder *d, Oid table, FeedChange *io_change, bool *out_visible)
{
    TableRights *rights = NULL;
    *out_visible = d->superuser;
    if (d->superuser) {
        return ST_OK;
    }
    TRY(rights_on(d, table, &rights));
    ASSERT(rights != NULL);
    if (!rights->is_dropped && rights->checked_for.v != d->commit->position.v) {
        TRY(check_rights(d, table, rights));
    }
    if (rights->is_dropped) {
        *out_visible = true;
        return authorize_dropped(d, table, io_change->table, rights);
    }
    FeedChange asked = *io_change;
    asked.named = table;
    return feed_access_for_slot(rights->access, &asked, io_change, out_visible);
}

/* ---- for plugins ---- */

Status decoder_emit(Decoder *d, Lsn lsn)
{
    if (d->message.failed) {
        return ctx_nomem(d->cx, d->message.len);
    }
    const ByteEncoding *encoding = d->fx.facts->database_encoding;
    if (UNLIKELY(encoding != NULL) &&
        d->plugin != &PGOUTPUT_PLUGIN) { /* That one converts each field for its client. */
        d->message.len = byte_encoding_encode(encoding, strbuf_str(&d->message), d->message.p);
    }
    d->counts.bytes += d->message.len;
    const DecodedMessage message = {lsn.v != 0 ? lsn : d->change_lsn, lsn.v == 0, d->commit, strbuf_str(&d->message)};
    const Status st = d->emit(d->arg, &message);
    strbuf_reset(&d->message);
    return st;
}

bool change_needs_old_row(const FeedChange *change)
{
    const FeedTable *table = change->table;
    const bool always = change->op == FEED_DELETE || table->identity == IDENTITY_FULL;
    for (unsigned i = 0; i < table->n_columns; i++) {
        const FeedColumn *c = &table->columns[i];
        if (c->in_identity &&
            (always || !cat_same_value(&c->value_type, &change->old_row.values[i], &change->new_row.values[i]))) {
            return true;
        }
    }
    return false;
}

Status decoder_option_bool(Decoder *d, const DecoderOption *option, bool *out_value)
{
    *out_value = true;
    return option->value == NULL || setting_read_bool(str_from(option->value), out_value)
               ? ST_OK
               : err_set(d->cx->err, ST_INVALID_PARAMETER_VALUE, "could not parse value \"%s\" for parameter \"%s\"",
                         option->value, option->name);
}

/* ---- the life of a decoder ---- */

/* The highest position of a transaction whose commit record begins below `lsn`. */
static Lsn last_position_begun_below(Lsn lsn)
{
    const uint64_t record_bytes = LSN_MAX.v - commit_record_start(LSN_MAX).v;
    return (Lsn){lsn.v + record_bytes - 1};
}

static Status start(Decoder *d, const DecoderRequest *request)
{
    Session *s = d->session;
    FeedConsumer *consumer = slot_consumer(d->slot);
    TRY(slot_check_readable(s, d->slot));
    d->state = arena_alloc0(&d->arena, d->plugin->state_bytes);
    if (d->state == NULL) {
        return ctx_nomem(d->cx, d->plugin->state_bytes);
    }
    TRY(d->plugin->start(d, request->options, request->n_options));
    d->position = lsn_max(request->after, feed_consumer_position(consumer));
    d->until = request->until.v != 0 ? lsn_max(request->until, d->position) : LSN_MAX;
    const Lsn until = request->until.v != 0 ? last_position_begun_below(d->until) : LSN_NONE;
    const FeedQuery query = {.after = d->position, .until = until, .consumer = consumer};
    TRY(feed_reader_new(d->cx, engine_feed(s->engine), &s->view, &query, &d->reader));
    return wal_wait(d->cx, engine_store(s->engine), d->position);
}

Status decoder_new(Session *s, Slot *slot, const DecoderRequest *request, Decoder **out_decoder)
{
    Decoder *d = mem_alloc(&s->budget, sizeof *d);
    if (d == NULL) {
        return ctx_nomem(&s->cx, sizeof *d);
    }
    *d = (Decoder){.session = s,
                   .cx = &s->cx,
                   .fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts},
                   .plugin = output_plugin_named(str_from(slot_plugin(slot))),
                   .slot = slot,
                   .emit = request->emit,
                   .arg = request->arg};
    arena_init(&d->arena, &s->budget, ARENA_BYTES);
    strbuf_init(&d->message, &s->budget);
    u64map_init(&d->rights, &s->budget);
    feed_drops_init(&d->drops, &s->budget);
    const Status st = start(d, request);
    if (st != ST_OK) {
        decoder_free(d);
        return st;
    }
    *out_decoder = d;
    return ST_OK;
}

void decoder_report(Decoder *d)
{
    slot_count(d->slot, &d->counts);
    d->counts = (SlotCounts){0};
}

void decoder_free(Decoder *d)
{
    if (d == NULL) {
        return;
    }
    decoder_report(d);
    if (d->state != NULL) {
        d->plugin->stop(d);
    }
    if (d->reader != NULL) {
        feed_reader_free(d->reader);
    }
    forget_rights(d);
    u64map_done(&d->rights);
    feed_drops_done(&d->drops);
    strbuf_done(&d->message);
    arena_done(&d->arena);
    mem_free(&d->session->budget, d, sizeof *d);
}

static Status next_transaction(Decoder *d)
{
    TRY(feed_next_commit(d->cx, &d->session->view, d->reader, &d->commit));
    if (d->commit != NULL &&
        lsn_lt(d->commit->record, d->position)) { /* the start lies inside its commit record (G6) */
        d->position = d->commit->position;
        TRY(feed_next_commit(d->cx, &d->session->view, d->reader, &d->commit));
    }
    d->first_lsn = LSN_NONE;
    if (d->commit == NULL) {
        d->position = lsn_max(d->position, lsn_min(feed_reader_position(d->reader), d->until));
        return slot_check_readable(d->session, d->slot);
    }
    return slots_may_use(d->session, &d->superuser);
}

static Status step(Decoder *d, DecoderStep *out_step)
{
    const FeedChange *change = NULL;
    TRY(d->commit == NULL ? next_transaction(d) : ST_OK);
    if (d->commit == NULL) {
        *out_step = DECODER_CAUGHT_UP;
        return ST_OK;
    }
    TRY(feed_next_change(d->cx, &d->session->view, d->reader, &change));
    if (change != NULL) {
        *out_step = DECODER_INSIDE;
        d->first_lsn = d->first_lsn.v != 0 ? d->first_lsn : change->lsn;
        d->change_lsn = change->lsn;
        d->counts.changes++;
        return d->only_local && feed_change_has_origin(d->reader) ? ST_OK : d->plugin->change(d, change);
    }
    *out_step = DECODER_COMMITTED;
    TRY(d->plugin->commit(d));
    d->position = d->commit->position;
    d->commit = NULL;
    d->counts.transactions++;
    return ST_OK;
}

Status decoder_step(Decoder *d, DecoderStep *out_step)
{
    Arena *scratch = d->cx->arena;
    const ArenaMark mark = arena_mark(scratch);
    d->fx.arena = scratch;
    Status st = step(d, out_step);
    arena_rewind(scratch, mark);
    if (st == ST_SNAPSHOT_TOO_OLD && feed_consumer_is_lost(slot_consumer(d->slot))) {
        st = slot_check_readable(d->session, d->slot); /* says why, and what to do */
    }
    return st;
}

Lsn decoder_position(const Decoder *d)
{
    return d->position;
}

bool decoder_is_binary(const Decoder *d)
{
    return d->is_binary;
}
