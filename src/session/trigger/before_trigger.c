/*
 * session/trigger/before_trigger.c: which triggers fire and how they are called; BEFORE and INSTEAD OF triggers, which fire at once.
 */
#include "access/ctid.h"
#include "expr/long_ref.h"
#include "session/core.h"
#include "session/routine.h"
#include "storage/object/page_owner.h"

enum { TRIGGER_KIND = TRIGGER_ROW | TRIGGER_BEFORE | TRIGGER_INSTEAD };

/* ---- rows ---- */

Status trigger_rows_new(Session *s, const CatRelation *rel, bool has_old, bool has_new, TriggerRows *out)
{
    const size_t n = rel->n_columns;
    ExprParam *values = arena_alloc(s->cx.arena, (2 * n + 1) * sizeof *values);
    if (values == NULL) {
        (void)ctx_nomem(&s->cx, 2 * n * sizeof *values);
        return ST_OUT_OF_MEMORY;
    }
    for (size_t i = 0; i < 2 * n; i++) {
        values[i] = (ExprParam){.is_null = true};
    }
    *out = (TriggerRows){.values = values, .old_row = has_old ? values : NULL, .new_row = has_new ? values + n : NULL};
    return ST_OK;
}

static Status read_row(Session *s, const CatRelation *rel, const HeapValue *row, ExprParam *out)
{
    for (uint32_t i = 0; row != NULL && i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        if (c->dropped || row[c->physical].state == HEAP_NULL) {
            continue;
        }
        HeapValue value = row[c->physical];
        if (value.state == HEAP_OVERFLOW) {
            TRY(long_ref_make(&s->cx, rel->oid, rel->table, s->cx.arena, &value));
        }
        memcpy(&out[i].value, value.bytes, sizeof out[i].value);
        out[i].is_null = false;
    }
    return ST_OK;
}

Status trigger_read_value(Session *s, const ValueType *type, Arena *arena, ExprParam *io_value)
{
    return param_is_long_ref(type, io_value) ? long_ref_read(&s->cx, s->txn, arena, &io_value->value.str) : ST_OK;
}

/* A row that is in no table has PostgreSQL's invalid ctid, and no tableoid. */
void trigger_system_columns(const CatRelation *rel, RowVersion version, ExprParam out[SYSTEM_COLUMN_COUNT])
{
    uint64_t ctid = ctid_make(UINT32_MAX, 0);
    Oid table = 0;
    if (!tid_eq(version.tid, TID_NONE)) {
        const uint32_t ordinal = object_page_ordinal(txn_table_object(rel->table), tid_page(version.tid));
        ctid = ctid_make(ordinal, tid_slot(version.tid) + 1);
        table = rel->oid;
    }
    for (uint32_t i = 0; i < SYSTEM_COLUMN_COUNT; i++) {
        out[i] = (ExprParam){0};
        switch (SYSTEM_COLUMNS[i].attribute) {
        case ATTRIBUTE_CTID: out[i].value.i64 = (int64_t)ctid; break;
        case ATTRIBUTE_XMIN: out[i].value.i32 = (int32_t)version.xmin; break;
        case ATTRIBUTE_XMAX: out[i].value.i32 = (int32_t)version.xmax; break;
        case ATTRIBUTE_TABLEOID: out[i].value.i32 = (int32_t)table; break;
        default: break; /* cmin and cmax are 0, as in a query */
        }
    }
}

Status trigger_rows_of(Session *s, const RowChange *change, TriggerRows *out)
{
    TRY(trigger_rows_new(s, change->rel, change->old_row != NULL, change->new_row != NULL, out));
    out->old_version = change->old_version;
    out->new_version = change->new_version;
    TRY(read_row(s, change->rel, change->old_row, out->values));
    return read_row(s, change->rel, change->new_row, out->values + change->rel->n_columns);
}

static void write_row(const CatRelation *rel, const ExprParam *values, const HeapValue *old_row, HeapValue *out_row)
{
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        if (c->dropped) {
            continue;
        }
        HeapValue *to = &out_row[c->physical];
        *to = (HeapValue){.view = {.len = 0}, .state = values[i].is_null ? HEAP_NULL : HEAP_PRESENT};
        if (param_is_long_ref(&c->value_type, &values[i])) {
            ASSERT(old_row != NULL && long_ref_names(&values[i].value.str, &old_row[c->physical]));
            *to = old_row[c->physical];
        } else if (!values[i].is_null) {
            memcpy(to->bytes, &values[i].value, phys_bytes((PhysType)c->value_type.phys));
        }
    }
}

/* ---- one trigger ---- */

static bool names_updated_column(const CatTrigger *t, const bool *updated)
{
    for (uint16_t i = 0; i < t->n_columns; i++) {
        if (updated[t->columns[i] - 1]) {
            return true;
        }
    }
    return t->n_columns == 0;
}

Status trigger_is_due(Session *s, const CatTrigger *t, uint8_t kind, const RowChange *change, const TriggerRows *rows,
                      bool *out_due)
{
    *out_due = (t->type & TRIGGER_KIND) == kind && (t->type & change->event) != 0 &&
               trigger_fires(t->enabled, session_is_replica(s)) &&
               (change->updated == NULL || names_updated_column(t, change->updated));
    return *out_due && t->when != NULL ? trigger_when_holds(s, change->rel, t, rows, out_due) : ST_OK;
}

TriggerCall trigger_call_of(Session *s, const CatRelation *rel, const CatTrigger *t, uint8_t event,
                            const TriggerRows *rows)
{
    return (TriggerCall){.trigger = t->oid,
                         .name = t->name,
                         .relation = rel,
                         .operation = event == TRIGGER_INSERT   ? TRIGGER_OP_INSERT
                                      : event == TRIGGER_UPDATE ? TRIGGER_OP_UPDATE
                                      : event == TRIGGER_DELETE ? TRIGGER_OP_DELETE
                                                                : TRIGGER_OP_TRUNCATE,
                         .timing = (t->type & TRIGGER_BEFORE) != 0    ? TRIGGER_TIMING_BEFORE
                                   : (t->type & TRIGGER_INSTEAD) != 0 ? TRIGGER_TIMING_INSTEAD
                                                                      : TRIGGER_TIMING_AFTER,
                         .for_each_row = (t->type & TRIGGER_ROW) != 0,
                         .args = t->args,
                         .n_args = t->n_args,
                         .old_row = rows->old_row,
                         .new_row = rows->new_row,
                         .old_version = rows->old_version,
                         .new_version = rows->new_version,
                         .arena = s->cx.arena};
}

Status trigger_invoke(Session *s, const CatTrigger *t, const TriggerRows *rows, TriggerCall *call)
{
    s->sys.trigger_depth++;
    const Status st = t->function < OID_FIRST_NORMAL ? trigger_call_builtin(s, t->function, rows, call)
                                                     : routine_call_trigger(s, t->function, call->relation, call);
    s->sys.trigger_depth--;
    return st;
}

/* ---- row triggers ---- */

/* They have not been computed yet, and will be after the last trigger. */
static void clear_generated(const CatRelation *rel, ExprParam *io_row)
{
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        io_row[i].is_null |= rel->columns[i].generated != '\0';
    }
}

/*
 * Fires the BEFORE or INSTEAD OF row triggers for one change. Each gets as NEW what the one before it has returned, and
 * the final row goes to io_new_row. *out_skip is set if one returns NULL.
 */
static Status fire_row(Session *s, const RowChange *change, HeapValue *io_new_row, bool *out_skip)
{
    const CatRelation *rel = change->rel;
    const uint8_t kind = TRIGGER_ROW | (rel->kind == 'v' ? TRIGGER_INSTEAD : TRIGGER_BEFORE);
    TriggerRows rows;
    bool changed = false;
    TRY(trigger_rows_of(s, change, &rows));
    for (const CatTrigger *t = rel->triggers; t < rel->triggers + rel->n_triggers && !*out_skip; t++) {
        bool due = false;
        TRY(trigger_is_due(s, t, kind, change, &rows, &due));
        if (!due) {
            continue;
        }
        TriggerCall call = trigger_call_of(s, rel, t, change->event, &rows);
        call.updated = change->updated;
        if (change->event == TRIGGER_UPDATE && t->function >= OID_FIRST_NORMAL) {
            clear_generated(rel, rows.values + rel->n_columns);
        }
        TRY(trigger_invoke(s, t, &rows, &call));
        *out_skip = call.result == NULL;
        if (call.result != NULL && rows.new_row != NULL && call.result != rows.new_row) {
            memcpy(rows.values + rel->n_columns, call.result, rel->n_columns * sizeof *call.result);
            changed = true;
        }
    }
    if (changed && !*out_skip) {
        write_row(rel, rows.new_row, change->old_row, io_new_row);
    }
    return ST_OK;
}

static Status before_row(void *arg, const RowChange *change, Arena *arena, HeapValue *io_new_row, bool *out_skip)
{
    Session *s = arg;
    Arena *outer = s->cx.arena;
    *out_skip = false;
    s->cx.arena = arena;
    const Status st = fire_row(s, change, io_new_row, out_skip);
    s->cx.arena = outer;
    return st;
}

/* ---- statement triggers ---- */

/* Calls the statement-level triggers of this timing that are due for the change. */
static Status fire_statement(Session *s, const RowChange *change, uint8_t kind)
{
    const CatRelation *rel = change->rel;
    const TriggerRows none = {0};
    for (const CatTrigger *t = rel->triggers; t < rel->triggers + rel->n_triggers; t++) {
        bool due = false;
        TRY(trigger_is_due(s, t, kind, change, &none, &due));
        if (!due) {
            continue;
        }
        const ArenaMark mark = arena_mark(s->cx.arena);
        TriggerCall call = trigger_call_of(s, rel, t, change->event, &none);
        call.updated = change->updated;
        const Status st = trigger_invoke(s, t, &none, &call);
        arena_rewind(s->cx.arena, mark);
        TRY(st);
        if (call.result != NULL && kind == TRIGGER_BEFORE) {
            return err_set(&s->error, ST_TRIGGER_PROTOCOL_VIOLATED, "BEFORE STATEMENT trigger cannot return a value");
        }
    }
    return ST_OK;
}

static Status before_statement(void *arg, const RowChange *change)
{
    Session *s = arg;
    uint32_t index = 0;
    TRY(trigger_target(s, change->rel, change->event, &index));
    TriggerTarget *target = s->own->triggers.targets.v[index];
    if (target->before_fired) {
        return ST_OK;
    }
    target->before_fired = true;
    return fire_statement(s, change, TRIGGER_BEFORE);
}

/*
 * Fires the BEFORE or AFTER TRUNCATE triggers of the tables. The targets keep the triggers from altering or dropping
 * any of the tables (triggers_wait).
 */
static Status fire_truncate(Session *s, const CatRelation *const *tables, size_t n, bool before)
{
    bool held = false;
    for (size_t i = 0; i < n; i++) {
        const RowChange change = {.rel = tables[i], .target = tables[i], .event = TRIGGER_TRUNCATE};
        const CatTriggerEvents *fires = &tables[i]->fires;
        if (((before ? fires->before_statement : fires->after_statement) & TRIGGER_TRUNCATE) == 0) {
            continue;
        }
        uint32_t unused = 0;
        for (size_t k = 0; k < n && !held; k++) {
            TRY(trigger_target(s, tables[k], TRIGGER_TRUNCATE, &unused));
        }
        held = true;
        TRY(fire_statement(s, &change, before ? TRIGGER_BEFORE : 0));
    }
    return references_settle(s);
}

/* No table is half emptied while the triggers run, so they may change the rows of all. */
Status triggers_truncate(Session *s, const CatRelation *const *tables, size_t n, bool before)
{
    in_use_allow_changes(s, true);
    const Status st = fire_truncate(s, tables, n, before);
    in_use_allow_changes(s, false);
    return st;
}

/* ---- the session's part ---- */

void triggers_init(Session *s)
{
    Triggers *t = &s->own->triggers;
    t->hooks = (ExecTriggers){.arg = s,
                              .before_statement = before_statement,
                              .after_statement = triggers_after_statement,
                              .before_row = before_row,
                              .after_row = triggers_after_row,
                              .reads_ctid = triggers_read_ctid,
                              .transition_table = triggers_transition_table};
    t->targets.budget = &s->budget;
    u64map_init(&t->expressions, &s->budget);
}

void triggers_done(Session *s)
{
    Triggers *t = &s->own->triggers;
    triggers_forget(s, 0);
    trigger_expressions_clear(s);
    VEC_DONE(&t->targets);
    u64map_done(&t->expressions);
}
