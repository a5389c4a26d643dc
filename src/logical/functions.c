/*
 * logical/functions.c: the SQL functions that create, read, advance and drop slots, and pg_logical_emit_message.
 *
 * None of what they do to a slot is undone by a rollback.
 */
#include "logical/functions.h"

#include "base/try.h"
#include "catalog/objects/routine.h"
#include "feed/limit.h"
#include "session/audit/audit.h"
#include "session/feed/feeds.h"
#include "logical/decoder.h"
#include "logical/message_spool.h"
#include "types/array/array.h"
#include "types/text/database_bytes.h"

Status logical_caller(FnCtx *fx, Session **out_session)
{
    *out_session = fx->cx->session;
    return *out_session != NULL ? ST_OK
                                : err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED,
                                          "function %s outside of a session is not supported", fx->call->fn->name);
}

static Status privileged_caller(FnCtx *fx, Session **out_session)
{
    bool superuser = false;
    TRY(logical_caller(fx, out_session));
    return slots_may_use(*out_session, &superuser);
}

static bool bool_at(const void *value)
{
    return *(const uint8_t *)value != 0;
}

static Lsn lsn_at(const void *value)
{
    return (Lsn){load_u64(value)};
}

/* ---- slots ---- */

static Status create_slot(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    Slot *slot = NULL;
    TRY(privileged_caller(fx, &s));
    TRY(bool_at(values[3]) ? slot_refuse_two_phase(s) : ST_OK);
    TRY(slot_create(s, strview_str(values[0]), strview_str(values[1]), bool_at(values[2]), &slot));
    const Lsn position = feed_consumer_position(slot_consumer(slot));
    slot_release(slot);
    return srf_add(fx, state, (const void *[]){values[0], &position.v});
}

/* A commit whose client has not waited for the log is to be found all the same. */
static Status await_commits(Session *s)
{
    return wal_wait(&s->cx, engine_store(s->engine), feed_last_position(engine_feed(s->engine)));
}

static Status advance(Session *s, Slot *slot, Lsn to)
{
    FeedConsumer *consumer = slot_consumer(slot);
    const Lsn from = feed_consumer_position(consumer);
    TRY(slot_check_readable(s, slot));
    if (lsn_lt(to, from)) {
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot advance replication slot to %X/%X, minimum is %X/%X", (uint32_t)(to.v >> 32),
                       (uint32_t)to.v, (uint32_t)(from.v >> 32), (uint32_t)from.v);
    }
    TRY(session_audit_action(s, AUDIT_ADMIN, str_from(slot_name(slot))));
    to = lsn_min(to, wal_end(engine_store(s->engine)));
    TRY(wal_wait(&s->cx, engine_store(s->engine), to));
    feed_consumer_advance(consumer, to);
    return feed_consumer_def(consumer)->durable ? feed_consumer_save(&s->cx, consumer) : ST_OK;
}

static Status advance_slot(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    Slot *slot = NULL;
    TRY(privileged_caller(fx, &s));
    if (lsn_at(values[1]).v == 0) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "invalid target WAL LSN");
    }
    TRY(slot_acquire(s, strview_str(values[0]), &slot));
    const Status st = advance(s, slot, lsn_at(values[1]));
    const Lsn position = feed_consumer_position(slot_consumer(slot));
    slot_release(slot);
    return st == ST_OK ? srf_add(fx, state, (const void *[]){values[0], &position.v}) : st;
}

/* ---- changes ---- */

typedef struct Reading {
    FnCtx *fx;
    MessageSpool *spool;
    bool as_bytes, consumes;
    int64_t rows, rows_wanted; /* it stops at the first commit after so many; 0 = all */
} Reading;

static Status spool_message(Reading *r, const DecodedMessage *m)
{
    Str data = m->data;
    if (!r->as_bytes) {
        TRY(text_from_database_bytes(r->fx->cx, fn_encoding(r->fx), r->fx->cx->arena, &data));
    }
    if (data.len > VALUE_BYTES_MAX) {
        return err_set(r->fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "too much output for sql interface");
    }
    if (!r->as_bytes && (!utf8_valid(data.p, data.len, NULL) || memchr(data.p, '\0', data.len) != NULL)) {
        (void)err_set(r->fx->cx->err, ST_CHARACTER_NOT_IN_REPERTOIRE, "a logical message is not valid text");
        err_hint(r->fx->cx->err, "Read it with pg_logical_slot_get_binary_changes.");
        return ST_CHARACTER_NOT_IN_REPERTOIRE;
    }
    r->rows++;
    return message_spool_add(r->fx->cx, r->spool, &(SpooledMessage){m->lsn, (uint32_t)m->commit->xid.v, data});
}

static Status add_message(void *arg, const DecodedMessage *m)
{
    Reading *r = arg;
    const ArenaMark mark = arena_mark(r->fx->cx->arena);
    const Status st = spool_message(r, m);
    arena_rewind(r->fx->cx->arena, mark);
    return st;
}

static Status read_options(Ctx *cx, const StrView *array, DecoderRequest *out)
{
    ArrayView a;
    array_view(array, &a);
    if (a.ndim > 1 || a.n % 2 != 0) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "array must %s",
                       a.ndim > 1 ? "be one-dimensional" : "have even number of elements");
    }
    DecoderOption *options = ARENA_ARRAY(cx->arena, DecoderOption, a.n / 2 + 1);
    for (uint32_t i = 0; options != NULL && i < a.n; i++) {
        StrView item;
        if (array_is_null(&a, i)) {
            return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "array must not contain nulls");
        }
        array_element(&a, i, &item);
        const char *text = arena_strndup(cx->arena, strview_ptr(&item), item.len);
        *(i % 2 == 0 ? &options[i / 2].name : &options[i / 2].value) = text;
        options = text != NULL ? options : NULL;
    }
    out->options = options;
    out->n_options = a.n / 2;
    return options != NULL ? ST_OK : ctx_nomem(cx, array->len);
}

static Status decode_all(Session *s, Slot *slot, Decoder *d, Reading *r)
{
    DecoderStep step = DECODER_INSIDE;
    if (decoder_is_binary(d) && !r->as_bytes) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                       "logical decoding output plugin \"%s\" produces binary output, but function \"%s\" expects "
                       "textual data",
                       slot_plugin(slot), r->fx->call->fn->name);
    }
    while (step == DECODER_INSIDE || (step == DECODER_COMMITTED && (r->rows_wanted <= 0 || r->rows < r->rows_wanted))) {
        TRY(ctx_poll(&s->cx));
        TRY(decoder_step(d, &step));
    }
    if (r->consumes) {
        feed_consumer_advance(slot_consumer(slot), decoder_position(d));
    }
    return ST_OK;
}

/* The rows are collected outside the scratch arena, which each step of the decoder rewinds. */
static Status decode(Session *s, Slot *slot, const DecoderRequest *request, Reading *r)
{
    enum { SCRATCH_BYTES = 8192 };
    Arena scratch, *outer = s->cx.arena;
    Decoder *d = NULL;
    arena_init(&scratch, &s->budget, SCRATCH_BYTES);
    s->cx.arena = &scratch;
    Status st = decoder_new(s, slot, request, &d);
    st = st == ST_OK ? decode_all(s, slot, d, r) : st;
    decoder_free(d);
    s->cx.arena = outer;
    arena_done(&scratch);
    return st;
}

/* Decodes all that is asked for into r->spool, which the caller frees. So the slot advances even under a LIMIT. */
static Status spool_changes(Reading *r, const void *const *values)
{
    DecoderRequest request = {.emit = add_message, .arg = r};
    Session *s = NULL;
    Slot *slot = NULL;
    TRY(privileged_caller(r->fx, &s));
    if (values[0] == NULL || values[3] == NULL) {
        return err_set(&s->error, ST_NULL_VALUE_NOT_ALLOWED, "%s must not be null",
                       values[0] == NULL ? "slot name" : "options array");
    }
    TRY(read_options(r->fx->cx, values[3], &request));
    TRY(await_commits(s));
    request.until = wal_durable(engine_store(s->engine)); /* or busy writers could keep it going for ever */
    if (values[1] != NULL && lsn_at(values[1]).v != 0) {
        request.until = lsn_min(request.until, lsn_at(values[1]));
    }
    r->rows_wanted = values[2] != NULL ? *(const int32_t *)values[2] : 0;
    TRY(message_spool_new(s, &r->spool));
    TRY(slot_acquire(s, strview_str(values[0]), &slot));
    const Status st = decode(s, slot, &request, r);
    slot_release(slot);
    return st;
}

/* The state of the four functions, and the row that they have given last. */
typedef struct ChangeRows {
    MessageSpool *spool;
    SpooledMessage message;
    StrView data;
    const void *values[3];
} ChangeRows;

static Status read_changes(Reading *r, SrfState *state, const void *const *values)
{
    ChangeRows *rows = *srf_own(state) = ARENA_NEW(srf_arena(state), ChangeRows);
    if (rows == NULL) {
        return ctx_nomem(r->fx->cx, sizeof *rows);
    }
    const Status st = spool_changes(r, values);
    if (st != ST_OK) {
        message_spool_free(r->spool);
        return st;
    }
    *rows = (ChangeRows){.spool = r->spool, .values = {&rows->message.lsn.v, &rows->message.xid, &rows->data}};
    return ST_OK;
}

static Status next_change(FnCtx *fx, SrfState *state, const void *const **out_values)
{
    ChangeRows *rows = *srf_own(state);
    TRY(message_spool_next(fx->cx, rows->spool, &rows->message));
    rows->data = strview_make(rows->message.data.p, (uint32_t)rows->message.data.len);
    *out_values = rows->values;
    return ST_OK;
}

static void end_changes(SrfState *state)
{
    const ChangeRows *rows = *srf_own(state);
    if (rows != NULL) {
        message_spool_free(rows->spool);
        *srf_own(state) = NULL;
    }
}

static Status get_changes(FnCtx *fx, SrfState *state, const void *const *values)
{
    return read_changes(&(Reading){.fx = fx, .consumes = true}, state, values);
}

static Status get_binary_changes(FnCtx *fx, SrfState *state, const void *const *values)
{
    return read_changes(&(Reading){.fx = fx, .consumes = true, .as_bytes = true}, state, values);
}

static Status peek_changes(FnCtx *fx, SrfState *state, const void *const *values)
{
    return read_changes(&(Reading){.fx = fx}, state, values);
}

static Status peek_binary_changes(FnCtx *fx, SrfState *state, const void *const *values)
{
    return read_changes(&(Reading){.fx = fx, .as_bytes = true}, state, values);
}

/* ---- functions of one value ---- */

typedef Status RowFn(FnCtx *fx, const Vector *const *args, uint32_t row, void *out_value);

static Status each_row(RowFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const ArenaMark mark = arena_mark(fx->cx->arena);
        memset(vec_at(out, row), 0, phys_bytes((PhysType)out->phys));
        const Status st = fn(fx, args, row, vec_at(out, row));
        arena_rewind(fx->cx->arena, mark);
        if (st != ST_OK) {
            return fn_fail(fx, row, st);
        }
    }
    return ST_OK;
}

Status logical_call_rows(SuperuserFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n,
                         Vector *out)
{
    const FnRow *function = fx->call->fn;
    Session *s = NULL;
    TRY(logical_caller(fx, &s));
    TRY(catalog_may_call_restricted(&s->cx, &s->view, fx->call->fn, s->role, 0));
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        SuperuserCall call = {.name = function->name, .result = vec_at(out, row)};
        ASSERT(function->nargs <= ARRAY_LEN(call.values));
        for (unsigned k = 0; k < function->nargs; k++) {
            call.values[k] = vec_is_null(args[k], row) ? NULL : vec_at(args[k], row);
        }
        memset(call.result, 0, phys_bytes((PhysType)out->phys));
        const ArenaMark mark = arena_mark(fx->cx->arena);
        const Status st = fn(s, &call);
        arena_rewind(fx->cx->arena, mark);
        if (st != ST_OK) {
            return fn_fail(fx, row, st);
        }
        if (call.is_null) {
            vec_set_null(out, row);
        }
    }
    return ST_OK;
}

static Status drop_one(FnCtx *fx, const Vector *const *args, uint32_t row, void *out_value)
{
    Session *s = NULL;
    Slot *slot = NULL;
    (void)out_value;
    TRY(privileged_caller(fx, &s));
    TRY(slot_acquire(s, strview_str(vec_at(args[0], row)), &slot));
    return slot_drop(s, slot);
}

/* Any role may emit messages, so only those that could drop a slot may bring it to its loss by them. */
static Status admit_message(Session *s, size_t bytes)
{
    bool superuser = false;
    if (feed_has_room_for_message(engine_feed(s->engine), s->view.database, bytes)) {
        return ST_OK;
    }
    const Status st = slots_may_use(s, &superuser);
    if (st != ST_INSUFFICIENT_PRIVILEGE) {
        return st;
    }
    err_clear(&s->error);
    (void)err_set(&s->error, ST_CONFIGURATION_LIMIT,
                  "logical messages would take more than a quarter of max_event_store_size");
    err_hint(&s->error, "Let the replication slots catch up, or drop those that are not read.");
    return ST_CONFIGURATION_LIMIT;
}

static Status emit_one(FnCtx *fx, const Vector *const *args, uint32_t row, void *out_value)
{
    const Str prefix = strview_str(vec_at(args[1], row));
    Str content = strview_str(vec_at(args[2], row));
    Session *s = NULL;
    TRY(logical_caller(fx, &s));
    if (fx->call->args[2].oid != OID_BYTEA) {
        TRY(text_to_database_bytes(fx->cx, fn_encoding(fx), fx->arena, &content));
    }
    TRY(admit_message(s, prefix.len + content.len));
    return session_emit_message(s, bool_at(vec_at(args[0], row)), prefix, content, out_value);
}

static Status reset_one(FnCtx *fx, const Vector *const *args, uint32_t row, void *out_value)
{
    const Str name = vec_is_null(args[0], row) ? (Str){NULL, 0} : strview_str(vec_at(args[0], row));
    Session *s = NULL;
    (void)out_value;
    TRY(logical_caller(fx, &s));
    TRY(catalog_may_call_restricted(&s->cx, &s->view, fx->call->fn, s->role, 0));
    return slots_reset_counts(s->engine, name)
               ? ST_OK
               : err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "replication slot \"%.*s\" does not exist",
                         (int)name.len, name.p);
}

static Status drop_slot(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return each_row(drop_one, fx, args, sel, n, out);
}

static Status emit_message(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return each_row(emit_one, fx, args, sel, n, out);
}

static Status reset_statistics(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return each_row(reset_one, fx, args, sel, n, out);
}

/* A slot is a row of a catalog, and its changes wait in the event store, so it has no files to list. */
static Status list_slot_files(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    const Str name = strview_str(values[0]);
    SlotInfo *slots = NULL;
    uint32_t n = 0;
    (void)state;
    TRY(logical_caller(fx, &s));
    TRY(catalog_may_call_restricted(fx->cx, &s->view, fx->call->fn, s->sys.role, 0));
    TRY(slots_list(fx->cx, s->engine, &slots, &n));
    for (uint32_t i = 0; i < n; i++) {
        if (str_eq(name, str_from(slots[i].name))) {
            return ST_OK;
        }
    }
    return err_set(fx->cx->err, ST_UNDEFINED_OBJECT, "replication slot \"%.*s\" does not exist", (int)name.len, name.p);
}

Status logical_register(Registry *registry, Error *err)
{
    static const KernelDef kernels[] = {
        {.src = "pg_drop_replication_slot", .kernel = drop_slot},
        {.src = "pg_logical_emit_message_text", .kernel = emit_message, .flags = FN_HAS_EFFECTS},
        {.src = "pg_logical_emit_message_bytea", .kernel = emit_message, .flags = FN_HAS_EFFECTS},
        {.src = "pg_stat_reset_replication_slot", .kernel = reset_statistics}};
    static const SrfDef srfs[] = {
        {.fn = 3099, .rows = logical_sender_rows, .flags = FN_READS_SESSION}, /* pg_stat_get_wal_senders */
        {.fn = 3781, .rows = logical_slot_rows, .flags = FN_READS_SESSION},   /* pg_get_replication_slots */
        /* pg_logical_slot_get_changes, and its relatives */
        {.fn = 3782, .start = get_changes, .next_row = next_change, .end = end_changes},
        {.fn = 3783, .start = get_binary_changes, .next_row = next_change, .end = end_changes},
        {.fn = 3784, .start = peek_changes, .next_row = next_change, .end = end_changes},
        {.fn = 3785, .start = peek_binary_changes, .next_row = next_change, .end = end_changes},
        {.fn = 3786, .rows = create_slot},  /* pg_create_logical_replication_slot */
        {.fn = 3878, .rows = advance_slot}, /* pg_replication_slot_advance */
        {.fn = 6169, .rows = logical_slot_statistics, .flags = FN_READS_SESSION}, /* pg_stat_get_replication_slot */
        {.fn = 6272, .rows = list_slot_files, .flags = FN_READS_SESSION, .since_format = 7}, /* pg_ls_replslotdir */
    };
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
    return registry_add_kernels(registry, kernels, ARRAY_LEN(kernels), err);
}
