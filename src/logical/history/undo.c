/*
 * logical/history/undo.c: the function rustdb_undo, and the steps that it makes of a transaction's events (see undo_int.h).
 */
#include <stdarg.h>
#include <stdio.h>

#include "base/minmax.h"
#include "catalog/objects/trigger.h"
#include "catalog/rights/role_rights.h"
#include "catalog/shard/whole.h"
#include "feed/format.h"
#include "logical/functions.h"
#include "session/audit/audit.h"
#include "logical/history/undo_int.h"
#include "types/portable_hash.h"
#include "types/srf.h"

enum { OID_RUSTDB_UNDO = 15340, BATCH_ROWS = 64, BATCH_BYTES = 256 * 1024, REASON_BYTES = 320 };

static const char UNDO_HINT[] = "Undo the changes with statements of your own, or restore a backup to that moment.";

Status undo_refuse(const Undo *u, const char *fmt, ...)
{
    char reason[REASON_BYTES];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(reason, sizeof reason, fmt, args);
    va_end(args);
    return err_set(&u->s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot undo transaction %lld: %s",
                   (long long)u->xid.v, reason);
}

/* ---- tables ---- */

static Status must_have_history(const Undo *u, const FeedTable *described, Lsn position)
{
    FeedHistory history;
    TRY(feed_history(&u->s->cx, u->feed, &u->s->view, described->oid, &history));
    return history.window_us == 0 || history.whole_after.v > position.v
               ? undo_refuse(u, "table \"%s\" has no history that reaches back to it", described->name)
               : ST_OK;
}

static Status open_relation(const Undo *u, Oid oid, const char *name, CatRelation **out_rel)
{
    Session *s = u->s;
    const Status st = catalog_open_oid(&s->cx, &s->view, oid, LOCK_ACCESS_SHARE, out_rel);
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(&s->error);
        return undo_refuse(u, "table \"%s\" has been dropped", name);
    }
    return st;
}

/* Privileges and policies of partitions are usually those of their root. */
static Status choose_named(const Undo *u, UndoTable *t)
{
    Session *s = u->s;
    t->named = catalog_hold(t->rel);
    while (t->named->is_partition) {
        CatRelation *parent = NULL;
        TRY(open_relation(u, t->named->parents[0], t->rel->name, &parent));
        catalog_release(t->named);
        t->named = parent;
    }
    const Status st = t->named != t->rel ? catalog_may_use(&s->cx, &s->view, t->named, ACL_SELECT) : ST_OK;
    if (st != ST_INSUFFICIENT_PRIVILEGE) {
        return st;
    }
    err_clear(&s->error);
    catalog_release(t->named);
    t->named = catalog_hold(t->rel);
    return ST_OK;
}

static Status find_key(const Undo *u, UndoTable *t)
{
    for (uint16_t i = 0; i < t->rel->n_indexes; i++) {
        t->key = t->rel->indexes[i].primary ? &t->rel->indexes[i] : t->key;
    }
    if (t->key == NULL) {
        return undo_refuse(u, "table \"%s\" has no primary key", t->rel->name);
    }
    return t->key->immediate ? ST_OK : undo_refuse(u, "the primary key of table \"%s\" is deferrable", t->rel->name);
}

Status undo_refuse_triggers(const Undo *u, const CatRelation *rel, const char *reason)
{
    const Status st = err_set(&u->s->error, ST_INSUFFICIENT_PRIVILEGE, "must be owner of table %s", rel->name);
    err_detail(&u->s->error, "Only an owner can undo changes against the triggers of a table: %s.", reason);
    return st;
}

/* An owner could disable the triggers. For any other caller they must consent in a trial (undo_apply.c). */
static Status note_triggers(const Undo *u, const CatRelation *rel, UndoTable *t)
{
    Session *s = u->s;
    bool fires = false, may_fire_late = false, owns = false;
    for (uint16_t i = 0; i < rel->n_triggers; i++) {
        const bool is_enabled = trigger_fires(rel->triggers[i].enabled, false);
        fires |= is_enabled;
        may_fire_late |= is_enabled && rel->triggers[i].deferrable;
    }
    if (!fires || u->dry_run) {
        return ST_OK;
    }
    TRY(catalog_acts_as_owner(&s->cx, &s->view, s->role, rel->oid, rel->owner, &owns));
    t->is_guarded |= !owns;
    return !owns && may_fire_late ? undo_refuse_triggers(u, rel, "a trigger is deferrable") : ST_OK;
}

static Status open_table(Undo *u, const FeedTable *described, Lsn position, UndoTable *t)
{
    Session *s = u->s;
    bool found = false;
    TRY(open_relation(u, described->oid, described->name, &t->rel));
    TRY(choose_named(u, t));
    TRY(catalog_may_use(&s->cx, &s->view, t->named, ACL_SELECT));
    TRY(note_triggers(u, t->rel, t));
    TRY(note_triggers(u, t->named, t));
    TRY(whole_require_table(&s->cx, &s->view, t->rel, "rustdb_undo", UNDO_HINT));
    TRY(must_have_history(u, described, position));
    if (s->own->capture.feed != NULL && feed_capture_has_rewritten(s->own->capture.feed, t->rel->oid)) {
        return undo_refuse(u, "the current transaction has rewritten table \"%s\"", t->rel->name);
    }
    TRY(find_key(u, t));
    TRY(feed_access_new(s, &t->named->oid, 1, &t->access));
    TRY(feed_access_check(t->access));
    strbuf_reset(&u->bytes);
    TRY(catalog_relation_text(&s->cx, &s->view, t->rel->oid, &u->bytes, &found));
    t->name = u->bytes.failed ? NULL : arena_strndup(u->arena, u->bytes.p, u->bytes.len);
    t->rows[0] = ARENA_ARRAY(u->arena, HeapValue, t->rel->n_columns);
    t->rows[1] = ARENA_ARRAY(u->arena, HeapValue, t->rel->n_columns);
    return t->name != NULL && t->rows[0] != NULL && t->rows[1] != NULL
               ? ST_OK
               : ctx_nomem(&s->cx, t->rel->n_columns * sizeof(HeapValue));
}

static Status table_of(Undo *u, const FeedTable *described, Lsn position, uint64_t *out_number)
{
    if (u64map_get(&u->table_numbers, described->oid, out_number)) {
        return ST_OK;
    }
    *out_number = u->tables.n;
    if (!VEC_PUSH(&u->tables, (UndoTable){0}) || !u64map_put(&u->table_numbers, described->oid, *out_number)) {
        return ctx_nomem(&u->s->cx, sizeof(UndoTable));
    }
    return open_table(u, described, position, &u->tables.v[*out_number]);
}

/* ---- rows and keys ---- */

/* For each column a byte that says whether it has a value; then a fixed value, or a string behind its length. */
static void undo_row_put(const CatRelation *rel, const HeapValue *values, StrBuf *out)
{
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        const HeapValue *v = &values[i];
        const bool present = !rel->columns[i].dropped && v->state == HEAP_PRESENT;
        ASSERT(v->state != HEAP_OVERFLOW);
        strbuf_putc(out, present ? 1 : 0);
        if (present && rel->columns[i].value_type.phys == P_STR) {
            strbuf_append(out, &v->view.len, sizeof v->view.len);
            strbuf_append(out, heap_view_ptr(&v->view), v->view.len);
        } else if (present) {
            strbuf_append(out, v->bytes, phys_bytes((PhysType)rel->columns[i].value_type.phys));
        }
    }
}

void undo_row_get(const CatRelation *rel, const StrView *bytes, HeapValue *out_values)
{
    const char *p = strview_ptr(bytes);
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        const PhysType phys = (PhysType)rel->columns[i].value_type.phys;
        if (*p++ == 0) {
            out_values[i] = heap_null();
        } else if (phys == P_STR) {
            out_values[i] = heap_string(p + sizeof(uint32_t), load_u32(p));
            p += sizeof(uint32_t) + load_u32(p);
        } else {
            memset(&out_values[i], 0, sizeof out_values[i]);
            memcpy(out_values[i].bytes, p, phys_bytes(phys));
            out_values[i].state = HEAP_PRESENT;
            p += phys_bytes(phys);
        }
    }
    ASSERT(p == strview_ptr(bytes) + bytes->len);
}

Status undo_key_hash(Undo *u, const UndoTable *table, const HeapValue *row, uint64_t *out_hash)
{
    Session *s = u->s;
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    strbuf_reset(&u->bytes);
    for (const CatKeyColumn *c = table->key->columns; c < table->key->columns + table->key->n_keys; c++) {
        cat_key_append(c, &row[c->attnum - 1], &u->bytes);
    }
    TRY(u->bytes.failed ? ctx_nomem(&s->cx, u->bytes.len) : ST_OK);
    TRY(portable_hash_bytes(&fx, strbuf_str(&u->bytes), table->rel->oid, out_hash));
    *out_hash >>= 1;
    return ST_OK;
}

/* The columns of the primary key as a jsonb object in cx->arena. */
static Status key_object(const Undo *u, const UndoTable *t, const FeedChange *change, HeapValue *out_value)
{
    Session *s = u->s;
    const FeedRow *row = change->old_row.values != NULL ? &change->old_row : &change->new_row;
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    FeedColumn columns[CAT_INDEX_COLUMNS_MAX];
    HeapValue values[CAT_INDEX_COLUMNS_MAX];
    Str texts[CAT_INDEX_COLUMNS_MAX];
    FeedTable key = *change->table;
    ASSERT(row->values != NULL);
    key.columns = columns;
    key.n_columns = 0;
    for (uint16_t i = 0; i < change->table->n_columns; i++) {
        const FeedColumn *c = &change->table->columns[i];
        bool in_key = false;
        for (uint16_t k = 0; k < t->key->n_keys; k++) {
            in_key |= t->key->columns[k].attnum == c->attnum;
        }
        if (in_key) {
            columns[key.n_columns] = *c;
            columns[key.n_columns].name = t->rel->columns[c->attnum - 1].name;
            values[key.n_columns] = row->values[i];
            texts[key.n_columns++] = c->has_text ? row->texts[i] : (Str){0};
        }
    }
    const FeedChange only_key = {.op = FEED_INSERT, .table = &key, .new_row = {values, texts}};
    return feed_change_jsonb(&fx, &only_key, true, s->cx.arena, out_value);
}

/* ---- from changes to steps ---- */

static Status put_cell(Undo *u, unsigned column, HeapValue value)
{
    const uint16_t at = (uint16_t)u->batch.count;
    Vector *v = &u->batch.columns[column];
    heap_value_show(v, at, &value);
    return v->phys != P_STR || vec_own_strings(v, &at, 1) ? ST_OK : ctx_nomem(&u->s->cx, value.view.len);
}

static Status put_row(Undo *u, const UndoTable *t, const FeedChange *change, unsigned column, uint64_t *out_hash)
{
    const FeedRow *row = column == STEP_FOUND ? &change->new_row : &change->old_row;
    if (row->values == NULL) {
        return put_cell(u, column, heap_null());
    }
    TRY(feed_row_in(&u->s->cx, &u->s->view, change->table, row, t->rel, t->rows[0]));
    TRY(undo_key_hash(u, t, t->rows[0], out_hash));
    strbuf_reset(&u->bytes);
    undo_row_put(t->rel, t->rows[0], &u->bytes);
    if (u->bytes.failed || u->bytes.len > VALUE_BYTES_MAX) {
        return ctx_nomem(&u->s->cx, u->bytes.len);
    }
    return put_cell(u, column, cat_str(strbuf_str(&u->bytes)));
}

static Status keep_batch(Undo *u)
{
    TRY(u->batch.count > 0 ? exec_kept_add(u->steps, &u->batch, 0, u->batch.count) : ST_OK);
    chunk_reset(&u->batch);
    return ST_OK;
}

/* Even a dry run shows keys, so the caller must be allowed to see both rows. */
static Status must_see(const Undo *u, const UndoTable *t, const FeedChange *change)
{
    FeedChange asked = *change, shown;
    bool visible = false;
    asked.named = t->named->oid;
    asked.op = change->op == FEED_TRUNCATED_ROW ? FEED_DELETE : change->op;
    TRY(feed_access_filter(t->access, &asked, &shown, &visible));
    return visible && shown.op == asked.op
               ? ST_OK
               : err_set(&u->s->error, ST_INSUFFICIENT_PRIVILEGE,
                         "cannot undo transaction %lld: row-level security hides one of its rows in table \"%s\"",
                         (long long)u->xid.v, t->named->name);
}

static Status add_step(Undo *u, const FeedChange *change, Lsn position)
{
    uint64_t number = 0, found = 0, restored = 0;
    HeapValue key;
    TRY(table_of(u, change->table, position, &number));
    const UndoTable *t = &u->tables.v[number];
    TRY(must_see(u, t, change));
    TRY(put_cell(u, STEP_TABLE, cat_int4((int32_t)number)));
    TRY(put_row(u, t, change, STEP_FOUND, &found));
    TRY(put_row(u, t, change, STEP_RESTORED, &restored));
    ((uint64_t *)u->batch.columns[STEP_FOUND_HASH].data)[u->batch.count] =
        change->new_row.values != NULL ? found : restored;
    ((uint64_t *)u->batch.columns[STEP_RESTORED_HASH].data)[u->batch.count] =
        change->old_row.values != NULL ? restored : found;
    TRY(key_object(u, t, change, &key));
    TRY(put_cell(u, STEP_KEY, key));
    const size_t bytes =
        u->batch.columns[STEP_FOUND].heap.total_bytes + u->batch.columns[STEP_RESTORED].heap.total_bytes;
    return ++u->batch.count == u->batch.capacity || bytes > BATCH_BYTES ? keep_batch(u) : ST_OK;
}

static Status take_change(Undo *u, const FeedChange *change, Lsn position)
{
    switch (change->op) {
    case FEED_MESSAGE: return ST_OK;
    case FEED_SCHEMA: return undo_refuse(u, "it created, altered or dropped table \"%s\"", change->table->name);
    case FEED_TRUNCATE: return change->table->kind == 'p' ? ST_OK : must_have_history(u, change->table, position);
    default: return add_step(u, change, position);
    }
}

static Status take_changes(Undo *u, FeedReader *reader, const FeedTransaction *txn)
{
    Ctx *cx = &u->s->cx;
    if (txn->wrote_uncaptured) {
        TRY(whole_require_database(cx, &u->s->view, "undoing a transaction with changes that home has not recorded",
                                   UNDO_HINT));
        return undo_refuse(u, "it also changed a table that has no history");
    }
    for (;;) {
        const FeedChange *change = NULL;
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(ctx_poll(cx));
        TRY(feed_next_change(cx, &u->s->view, reader, &change));
        if (change == NULL) {
            return keep_batch(u);
        }
        TRY(take_change(u, change, txn->commit.position));
        arena_rewind(cx->arena, mark);
    }
}

static Status make_steps(Undo *u, Lsn *out_position)
{
    static const Oid oids[STEP_COLUMNS] = {OID_INT4, OID_BYTEA, OID_BYTEA, OID_INT8, OID_INT8, OID_JSONB};
    Session *s = u->s;
    const ExecEnv env = session_exec_env(s);
    ValueType types[STEP_COLUMNS];
    FeedTransaction txn;
    FeedReader *reader = NULL;
    for (unsigned i = 0; i < STEP_COLUMNS; i++) {
        types[i] = value_type_of(oids[i]);
    }
    if (!chunk_init(&u->batch, types, STEP_COLUMNS, MIN(env.vector_size, BATCH_ROWS), u->arena)) {
        return ctx_nomem(&s->cx, BATCH_ROWS * sizeof(StrView));
    }
    TRY(exec_kept_new(&env, types, STEP_COLUMNS, &u->steps));
    TRY((int64_t)u->xid.v > 0 ? feed_reader_of(&s->cx, u->feed, &s->view, u->xid, &txn, &reader) : ST_OK);
    if (reader == NULL) {
        const Status st = undo_refuse(u, "no changes of it are recorded");
        err_detail(&s->error, "It has not committed, changed no table with history, or is older than the history.");
        return st;
    }
    const Status st = take_changes(u, reader, &txn);
    feed_reader_free(reader);
    *out_position = txn.commit.position;
    return st;
}

Status undo_step(Undo *u, uint64_t number, UndoStep *out_step)
{
    const Chunk *page = NULL;
    uint32_t at = 0;
    TRY(exec_kept_read(u->steps, number, &page, &at));
    const Vector *c = page->columns;
    *out_step = (UndoStep){
        .table = &u->tables.v[*(const int32_t *)vec_at(&c[STEP_TABLE], at)],
        .found = vec_is_null(&c[STEP_FOUND], at) ? NULL : vec_at(&c[STEP_FOUND], at),
        .restored = vec_is_null(&c[STEP_RESTORED], at) ? NULL : vec_at(&c[STEP_RESTORED], at),
        .key = vec_at(&c[STEP_KEY], at),
        .hashes = {*(const uint64_t *)vec_at(&c[STEP_FOUND_HASH], at),
                   *(const uint64_t *)vec_at(&c[STEP_RESTORED_HASH], at)},
    };
    return ST_OK;
}

/* ---- the work ---- */

/* A step may have failed because of a transaction that it waited for. That is reported as the conflict that it is. */
static Status check_again(Undo *u, Lsn checked, Status applied)
{
    Error cause;
    if (applied != ST_OK && applied != ST_UNIQUE_VIOLATION && applied != ST_OBJECT_NOT_IN_PREREQUISITE_STATE) {
        return applied;
    }
    err_copy(&cause, &u->s->error);
    err_clear(&u->s->error);
    TRY(undo_find_conflicts(u, checked, feed_last_position(u->feed)));
    err_copy(&u->s->error, &cause);
    return applied;
}

static Status run(Undo *u)
{
    char object[sizeof "transaction " + 20];
    Lsn position = LSN_NONE;
    TRY(make_steps(u, &position));
    const Lsn checked = feed_last_position(u->feed);
    TRY(undo_find_conflicts(u, position, checked));
    if (u->dry_run) {
        return ST_OK;
    }
    TRY(check_again(u, checked, undo_apply(u)));
    counter_add(u->s->engine->stats.undos, 1);
    (void)snprintf(object, sizeof object, "transaction %lld", (long long)u->xid.v);
    return session_audit_change(u->s, AUDIT_ADMIN, str_from(object));
}

/* The result needs only the names of the tables. */
static void close_tables(Undo *u)
{
    for (UndoTable *t = u->tables.v; t < u->tables.v + u->tables.n; t++) {
        feed_access_free(t->access);
        catalog_release(t->named);
        catalog_release(t->rel);
        *t = (UndoTable){.name = t->name};
    }
}

/* ---- the function ---- */

typedef struct UndoCall {
    Undo undo;
    uint64_t left; /* steps that have not been shown */
    StrView name, op;
    int64_t conflict;
    const void *cells[4];
} UndoCall;

static void undo_end(SrfState *state)
{
    UndoCall *call = *srf_own(state);
    if (call != NULL) {
        Undo *u = &call->undo;
        close_tables(u);
        VEC_DONE(&u->tables);
        u64map_done(&u->table_numbers);
        exec_kept_free(u->steps);
        exec_kept_free(u->conflicts);
        chunk_done(&u->batch);
        strbuf_done(&u->bytes);
        *srf_own(state) = NULL;
    }
}

static Status undo_start(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = fx->cx->session;
    const bool dry_run = *(const uint8_t *)values[1] != 0;
    Frame *frame = NULL;
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "function rustdb_undo outside of a session is not supported");
    }
    TRY(dry_run ? ST_OK : block_may_write(s, "rustdb_undo()"));
    if (s->view.role != s->role) { /* A foreign key's action does not lend the rights of the table's owner for this. */
        return err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "permission denied for function rustdb_undo");
    }
    UndoCall *call = ARENA_NEW(srf_arena(state), UndoCall);
    if (call == NULL) {
        return ctx_nomem(&s->cx, sizeof *call);
    }
    Undo *u = &call->undo;
    *u = (Undo){.s = s,
                .feed = engine_feed(s->engine),
                .xid = {*(const uint64_t *)values[0]},
                .dry_run = dry_run,
                .arena = srf_arena(state),
                .tables.budget = &s->budget};
    u64map_init(&u->table_numbers, &s->budget);
    strbuf_init(&u->bytes, &s->budget);
    *srf_own(state) = call;
    Status st = frame_push(s, &(FrameOptions){.snapshot = FRAME_VOLATILE}, &frame);
    st = st == ST_OK ? frame_pop(frame, run(u)) : st;
    close_tables(u);
    call->left = exec_kept_count(u->steps);
    if (st != ST_OK) {
        undo_end(state);
    }
    return st;
}

static Status undo_next(FnCtx *fx, SrfState *state, const void *const **out_values)
{
    UndoCall *call = *srf_own(state);
    UndoStep step;
    (void)fx;
    if (call->left == 0) {
        undo_end(state);
        return ST_END;
    }
    TRY(undo_step(&call->undo, --call->left, &step));
    if (call->undo.conflicts != NULL) {
        const Chunk *page = NULL;
        uint32_t at = 0;
        TRY(exec_kept_read(call->undo.conflicts, call->left, &page, &at));
        call->conflict = *(const int64_t *)vec_at(&page->columns[0], at);
    }
    const char *op = feed_op_name(step.found == NULL ? FEED_INSERT : step.restored == NULL ? FEED_DELETE : FEED_UPDATE);
    call->name = strview_make(step.table->name, (uint32_t)strlen(step.table->name));
    call->op = strview_make(op, (uint32_t)strlen(op));
    call->cells[0] = &call->name;
    call->cells[1] = &call->op;
    call->cells[2] = step.key;
    call->cells[3] = call->conflict != 0 ? &call->conflict : NULL;
    *out_values = call->cells;
    return ST_OK;
}

void undo_register(Registry *registry)
{
    static const SrfDef def = {.fn = OID_RUSTDB_UNDO, .start = undo_start, .next_row = undo_next, .end = undo_end};
    registry_add_srfs(registry, &def, 1);
}
