/*
 * logical/history/undo_apply.c: running the steps of an undo as statements of the caller (see undo_int.h).
 *
 * An UPDATE sets only the columns that the transaction changed, so it needs no more privileges than that did.
 *
 * The steps fire no trigger, since what triggers did is undone with the rest. If a table is guarded, a *trial* goes first:
 * the same steps with triggers, which are then rolled back. It shows that the caller gains nothing by passing the triggers.
 */
#include "base/minmax.h"
#include "base/observe/relation_tally.h"
#include "catalog/objects/values.h"
#include "logical/history/undo_int.h"
#include "types/portable_hash.h"

enum { STATEMENTS_MAX = 256 }; /* that are kept with their plans */

typedef struct Applying {
    Undo *u;
    Frame *frame;
    U64Map sources; /* by a hash of their text */
    bool is_trial;
    uint64_t n_guarded; /* rows of guarded tables that the trial's steps have changed */
    /* Of one step: */
    StrBuf sql;
    const CatColumn **columns; /* of each parameter */
    const HeapValue **values;
    uint32_t n_params;
} Applying;

/* ---- the text of a step ---- */

static void put_parameter(Applying *a, const CatColumn *column, const HeapValue *row)
{
    a->columns[a->n_params] = column;
    a->values[a->n_params++] = &row[column->attnum - 1];
    strbuf_printf(&a->sql, "$%u", a->n_params);
}

static void put_assignment(Applying *a, const char *before, const CatColumn *column, const HeapValue *row)
{
    strbuf_puts(&a->sql, before);
    catalog_quote(str_from(column->name), &a->sql);
    strbuf_puts(&a->sql, " = ");
    put_parameter(a, column, row);
}

static Status put_table(Applying *a, const char *command, const UndoTable *t, bool only)
{
    Session *s = a->u->s;
    CatObject schema;
    TRY(catalog_object(&s->cx, &s->view, CAT_SCHEMA, t->named->schema, &schema));
    strbuf_printf(&a->sql, "%s %s", command, only && t->named == t->rel ? "ONLY " : "");
    catalog_quote(str_from(schema.name), &a->sql);
    strbuf_putc(&a->sql, '.');
    catalog_quote(str_from(t->named->name), &a->sql);
    return ST_OK;
}

static void put_where(Applying *a, const UndoTable *t, const HeapValue *row)
{
    for (uint16_t k = 0; k < t->key->n_keys; k++) {
        put_assignment(a, k == 0 ? " WHERE " : " AND ", &t->rel->columns[t->key->columns[k].attnum - 1], row);
    }
    if (t->named != t->rel) { /* the key may be the partition's own */
        strbuf_printf(&a->sql, " AND tableoid = '%u'", t->rel->oid);
    }
}

static bool is_written(const CatColumn *column)
{
    return !column->dropped && column->generated == '\0';
}

static Status put_insert(Applying *a, const UndoTable *t, const HeapValue *row)
{
    const CatColumn *end = t->rel->columns + t->rel->n_columns;
    const char *before = " (";
    TRY(put_table(a, "INSERT INTO", t, false));
    for (const CatColumn *c = t->rel->columns; c < end; c++) {
        if (is_written(c)) {
            strbuf_puts(&a->sql, before);
            catalog_quote(str_from(c->name), &a->sql);
            before = ", ";
        }
    }
    for (const CatColumn *c = t->rel->columns; c < end; c++) {
        if (is_written(c)) {
            strbuf_puts(&a->sql, a->n_params == 0 ? ") OVERRIDING SYSTEM VALUE VALUES (" : ", ");
            put_parameter(a, c, row);
        }
    }
    strbuf_puts(&a->sql, a->n_params == 0 ? " DEFAULT VALUES" : ")");
    return ST_OK;
}

/* Leaves the text empty if the rows do not differ. */
static Status put_update(Applying *a, const UndoTable *t, const HeapValue *found, const HeapValue *restored)
{
    TRY(put_table(a, "UPDATE", t, true));
    for (uint16_t i = 0; i < t->rel->n_columns; i++) {
        const CatColumn *c = &t->rel->columns[i];
        if (is_written(c) && !cat_same_value(&c->value_type, &found[i], &restored[i])) {
            put_assignment(a, a->n_params == 0 ? " SET " : ", ", c, restored);
        }
    }
    if (a->n_params == 0) {
        strbuf_reset(&a->sql);
    } else {
        put_where(a, t, found);
    }
    return ST_OK;
}

static Status put_step(Applying *a, const UndoStep *step)
{
    const UndoTable *t = step->table;
    HeapValue *found = t->rows[0], *restored = t->rows[1];
    strbuf_reset(&a->sql);
    a->n_params = 0;
    if (step->found != NULL) {
        undo_row_get(t->rel, step->found, found);
    }
    if (step->restored == NULL) {
        TRY(put_table(a, "DELETE FROM", t, true));
        put_where(a, t, found);
        return ST_OK;
    }
    undo_row_get(t->rel, step->restored, restored);
    return step->found == NULL ? put_insert(a, t, restored) : put_update(a, t, found, restored);
}

/* The time of the transaction or the statement, which the column may have rounded to seconds. `zone` converts a time. */
static void put_or_current(Applying *a, const CatColumn *c, const char *zone)
{
    static const char *const spans[][2] = {{"now", "now"}, {"statement_timestamp", "clock_timestamp"}};
    for (size_t i = 0; i < ARRAY_LEN(spans); i++) {
        strbuf_puts(&a->sql, " OR ");
        catalog_quote(str_from(c->name), &a->sql);
        strbuf_printf(&a->sql, " BETWEEN (%s()%s) - interval '1s' AND (%s()%s) + interval '1s'", spans[i][0], zone,
                      spans[i][1], zone);
    }
}

/* Finds the row if it has the restored values. A trigger may have put the time of the change into it. */
static Status put_comparison(Applying *a, const UndoTable *t, const HeapValue *restored)
{
    strbuf_reset(&a->sql);
    a->n_params = 0;
    TRY(put_table(a, "SELECT FROM", t, true));
    put_where(a, t, restored);
    for (const CatColumn *c = t->rel->columns; c < t->rel->columns + t->rel->n_columns; c++) {
        if (is_written(c)) {
            strbuf_puts(&a->sql, " AND (ROW(");
            catalog_quote(str_from(c->name), &a->sql);
            strbuf_puts(&a->sql, ")::text = ROW(");
            put_parameter(a, c, restored);
            strbuf_puts(&a->sql, ")::text");
            if (c->value_type.oid == OID_TIMESTAMPTZ) {
                put_or_current(a, c, "");
            } else if (c->value_type.oid == OID_TIMESTAMP) {
                put_or_current(a, c, "::timestamp");
                put_or_current(a, c, " AT TIME ZONE 'UTC'");
            }
            strbuf_puts(&a->sql, ")");
        }
    }
    return ST_OK;
}

/* ---- its statement ---- */

static void forget_sources(Applying *a)
{
    uint64_t hash = 0, source = 0;
    for (size_t cursor = 0; u64map_next(&a->sources, &cursor, &hash, &source);) {
        source_release(a->u->s, (Source *)(uintptr_t)source);
    }
    u64map_clear(&a->sources);
}

static Status new_source(Applying *a, uint64_t hash, Source **out_source)
{
    Session *s = a->u->s;
    Source *source = NULL;
    TRY(source_own(s, strbuf_str(&a->sql), &source));
    Oid *types = ARENA_ARRAY(&source->arena, Oid, a->n_params);
    if (types == NULL || !u64map_put(&a->sources, hash, (uintptr_t)source)) {
        source_release(s, source);
        return ctx_nomem(&s->cx, a->n_params * sizeof *types);
    }
    for (uint32_t i = 0; i < a->n_params; i++) {
        types[i] = a->columns[i]->type;
    }
    source->statements[0].given = types;
    source->statements[0].n_given = a->n_params;
    *out_source = source;
    return ST_OK;
}

static Status find_source(Applying *a, Source **out_source)
{
    Session *s = a->u->s;
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    uint64_t hash = 0, known = 0;
    TRY(portable_hash_bytes(&fx, strbuf_str(&a->sql), 0, &hash));
    const bool found = u64map_get(&a->sources, hash >> 1, &known);
    if (found && str_eq(((Source *)(uintptr_t)known)->text, strbuf_str(&a->sql))) {
        *out_source = (Source *)(uintptr_t)known;
        return ST_OK;
    }
    if (found || a->sources.count == STATEMENTS_MAX) {
        forget_sources(a);
    }
    return new_source(a, hash >> 1, out_source);
}

static Status execute(Applying *a, Plan *plan, FrameCounts *out_counts)
{
    Session *s = a->u->s;
    ExprParam *params = ARENA_ARRAY(s->cx.arena, ExprParam, a->n_params);
    TRY(params != NULL ? ST_OK : ctx_nomem(&s->cx, a->n_params * sizeof *params));
    for (uint32_t i = 0; i < a->n_params; i++) {
        TRY(references_param(s, &a->columns[i]->value_type, a->values[i], &plan->logical->params[i], &params[i]));
    }
    return frame_execute(a->frame, plan, params, a->n_params, NULL, out_counts);
}

static Status row_missed(const Applying *a, const UndoTable *t, bool has_policies)
{
    if (has_policies) {
        return err_set(&a->u->s->error, ST_INSUFFICIENT_PRIVILEGE,
                       "cannot undo transaction %llu: row-level security protects one of its rows in table \"%s\"",
                       (unsigned long long)a->u->xid.v, t->named->name);
    }
    return undo_refuse(a->u, "one of its rows is no longer in table \"%s\"", t->rel->name);
}

static Status run_text(Applying *a, FrameCounts *out_counts, bool *out_has_policies)
{
    Session *s = a->u->s;
    Source *source = NULL;
    Plan *plan = NULL;
    TRY(a->sql.failed ? ctx_nomem(&s->cx, a->sql.len) : ST_OK);
    TRY(txn_check_commands(&s->cx, s->txn));
    TRY(find_source(a, &source));
    ASSERT(source != NULL);
    TRY(frame_plan(a->frame, &source->statements[0], &plan));
    *out_has_policies = plan->logical->secured != NULL;
    const Status st = execute(a, plan, out_counts);
    plan_drop(s, plan);
    return st;
}

static Status check_tried_step(Applying *a, const UndoStep *step, uint64_t n_changed)
{
    FrameCounts counts = {0};
    bool has_policies = false;
    a->n_guarded++;
    if (n_changed == 1 && step->restored != NULL) {
        TRY(put_comparison(a, step->table, step->table->rows[1]));
        TRY(run_text(a, &counts, &has_policies));
        n_changed = counts.rows;
    }
    return n_changed == 1 ? ST_OK
                          : undo_refuse_triggers(a->u, step->table->rel, "a row is skipped or gets other values");
}

static Status apply_step(Applying *a, const UndoStep *step)
{
    FrameCounts counts = {0};
    bool has_policies = false;
    TRY(put_step(a, step));
    if (a->sql.len == 0 && !a->sql.failed) {
        return ST_OK;
    }
    TRY(run_text(a, &counts, &has_policies));
    if (a->is_trial) {
        return step->table->is_guarded ? check_tried_step(a, step, counts.changed) : ST_OK;
    }
    return counts.changed == 1 ? ST_OK : row_missed(a, step->table, has_policies);
}

static Status apply_steps(Applying *a)
{
    Session *s = a->u->s;
    size_t params_max = 0;
    for (size_t i = 0; i < a->u->tables.n; i++) {
        const size_t n = (size_t)a->u->tables.v[i].rel->n_columns + CAT_INDEX_COLUMNS_MAX;
        params_max = MAX(n, params_max);
    }
    a->columns = ARENA_ARRAY(s->cx.arena, const CatColumn *, params_max);
    a->values = ARENA_ARRAY(s->cx.arena, const HeapValue *, params_max);
    TRY(a->columns != NULL && a->values != NULL ? ST_OK : ctx_nomem(&s->cx, params_max * sizeof(void *)));
    for (uint64_t left = exec_kept_count(a->u->steps); left > 0; left--) {
        const ArenaMark mark = arena_mark(s->cx.arena);
        UndoStep step;
        TRY(ctx_poll(&s->cx));
        TRY(undo_step(a->u, left - 1, &step));
        TRY(apply_step(a, &step));
        arena_rewind(s->cx.arena, mark);
    }
    return references_settle(s);
}

/* ---- the trial ---- */

/* The rows that the session has changed, but for those in the unguarded tables that the undo puts right anyway. */
static uint64_t count_changes(const Undo *u)
{
    uint64_t n = 0, number = 0;
    for (RelationCounts *c = relation_tally_first(&u->s->own->changes.tally); c != NULL; c = c->next) {
        if (!u64map_get(&u->table_numbers, c->relation, &number) || u->tables.v[number].is_guarded) {
            n += c->n[RELATION_INSERTED] + c->n[RELATION_UPDATED] + c->n[RELATION_DELETED];
        }
    }
    return n;
}

static Status try_steps(Applying *a, const UndoTable *guarded)
{
    const uint64_t before = count_changes(a->u);
    const Status st = apply_steps(a);
    if (st == ST_RAISE_EXCEPTION) {
        Error cause;
        err_copy(&cause, &a->u->s->error);
        err_clear(&a->u->s->error);
        return undo_refuse_triggers(a->u, guarded->rel, cause.message);
    }
    TRY(st);
    return count_changes(a->u) - before == a->n_guarded
               ? frame_undo(a->frame)
               : undo_refuse_triggers(a->u, guarded->rel, "other rows would change too");
}

/* A trial if `guarded` is not NULL. */
static Status run_steps(Undo *u, const UndoTable *guarded)
{
    Applying a = {.u = u, .is_trial = guarded != NULL};
    const FrameOptions options = {.snapshot = FRAME_REFUSES_NEWER,
                                  .catalog_path = true,
                                  .savepoint = a.is_trial,
                                  .leaves_events = true,
                                  .without_triggers = !a.is_trial};
    TRY(frame_push(u->s, &options, &a.frame));
    u64map_init(&a.sources, &u->s->budget);
    strbuf_init(&a.sql, &u->s->budget);
    const Status st = guarded != NULL ? try_steps(&a, guarded) : apply_steps(&a);
    forget_sources(&a);
    u64map_done(&a.sources);
    strbuf_done(&a.sql);
    return frame_pop(a.frame, st);
}

Status undo_apply(Undo *u)
{
    const UndoTable *guarded = NULL;
    for (size_t i = 0; guarded == NULL && i < u->tables.n; i++) {
        guarded = u->tables.v[i].is_guarded ? &u->tables.v[i] : NULL;
    }
    TRY(guarded != NULL ? run_steps(u, guarded) : ST_OK);
    return run_steps(u, NULL);
}
