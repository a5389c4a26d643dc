/*
 * session/trigger/transition.c: the targets of the statements that are under way, and their transition tables.
 *
 * Key idea: a statement and the foreign keys' actions that it causes count as one statement for each table and operation.
 * They share a TriggerTarget, so its statement triggers fire once and its transition tables have all their rows.
 */
#include "expr/long_ref.h"
#include "session/constraint/generations.h"
#include "session/core.h"

enum { TARGET_ARENA_BYTES = 1024 };

/* A trigger with transition tables that is running. */
typedef struct TriggerRun {
    const struct TriggerRun *outer;
    const CatTrigger *trigger;
    const TriggerTarget *target;
    uint64_t number;
} TriggerRun;

/* ---- targets ---- */

uint32_t statement_level(const Session *s)
{
    const Frame *f = s->own->frame;
    while (f->options.leaves_events) {
        f = f->parent;
    }
    return f->depth;
}

static Status new_target(Session *s, const CatRelation *rel, uint8_t event, uint32_t level)
{
    Triggers *all = &s->own->triggers;
    TriggerTarget *target = VEC_RESERVE(&all->targets, 1) ? mem_alloc0(&s->budget, sizeof *target) : NULL;
    if (target == NULL) {
        return ctx_nomem(&s->cx, sizeof *target);
    }
    target->rel = catalog_hold((CatRelation *)(uintptr_t)rel); /* only the reference count changes */
    target->event = event;
    target->level = level;
    arena_init(&target->arena, &s->budget, TARGET_ARENA_BYTES);
    for (const CatTrigger *t = rel->triggers; t < rel->triggers + rel->n_triggers; t++) {
        const bool fires = (t->type & event) != 0 && t->enabled != TRIGGER_DISABLED;
        target->old_rows.wanted |= fires && t->old_table != NULL;
        target->new_rows.wanted |= fires && t->new_table != NULL;
    }
    all->targets.v[all->targets.n++] = target;
    return ST_OK;
}

Status trigger_target(Session *s, const CatRelation *rel, uint8_t event, uint32_t *out_index)
{
    const Triggers *all = &s->own->triggers;
    const uint32_t level = statement_level(s);
    for (size_t i = all->targets.n; i-- > 0 && all->targets.v[i]->level == level;) {
        const TriggerTarget *target = all->targets.v[i];
        if (target->rel->oid == rel->oid && target->event == event && !target->closed) {
            *out_index = (uint32_t)i;
            return ST_OK;
        }
    }
    *out_index = (uint32_t)all->targets.n;
    return new_target(s, rel, event, level);
}

void triggers_forget(Session *s, uint32_t level)
{
    Triggers *all = &s->own->triggers;
    while (all->targets.n > 0 && all->targets.v[all->targets.n - 1]->level >= level) {
        TriggerTarget *target = all->targets.v[--all->targets.n];
        exec_kept_free(target->old_rows.kept);
        exec_kept_free(target->new_rows.kept);
        if (target->row.columns != NULL) {
            chunk_done(&target->row);
        }
        arena_done(&target->arena);
        catalog_release(target->rel);
        mem_free(&s->budget, target, sizeof *target);
    }
}

bool triggers_wait(const Session *s, Oid table)
{
    const Triggers *all = &s->own->triggers;
    for (size_t i = 0; i < all->targets.n; i++) {
        if (all->targets.v[i]->rel->oid == table) {
            return true;
        }
    }
    return false;
}

/* ---- collecting rows ---- */

static Status open_rows(Session *s, TriggerTarget *target, TransitionRows *rows)
{
    const CatRelation *rel = target->rel;
    const ExecEnv env = session_exec_env(s);
    ValueType *types = ARENA_ARRAY(&target->arena, ValueType, rel->n_columns + 1u);
    uint32_t n = 0;
    for (uint32_t i = 0; types != NULL && i < rel->n_columns; i++) {
        if (!rel->columns[i].dropped) {
            types[n++] = rel->columns[i].value_type;
        }
    }
    if (types == NULL || (target->row.columns == NULL && !chunk_init(&target->row, types, n, 1, &target->arena))) {
        return ctx_nomem(&s->cx, rel->n_columns * sizeof(Vector));
    }
    return exec_kept_new(&env, types, n, &rows->kept);
}

/*
 * Returns the column of `rel` that corresponds to column `c` of its ancestor. A partition or a child has the columns of
 * its ancestor under the same names, and mostly at the same places.
 */
static const CatColumn *column_in(const CatRelation *rel, const CatRelation *ancestor, const CatColumn *c)
{
    if (rel == ancestor) {
        return c;
    }
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const CatColumn *own = &rel->columns[((uint32_t)c->attnum - 1 + i) % rel->n_columns];
        if (!own->dropped && strcmp(own->name, c->name) == 0) {
            return own;
        }
    }
    UNREACHABLE();
}

/* Appends a row of the relation `from` to a transition table, in the columns of the target, if that table is wanted. */
static Status add_row(Session *s, TriggerTarget *target, TransitionRows *rows, const CatRelation *from,
                      const HeapValue *row)
{
    const CatRelation *rel = target->rel;
    if (!rows->wanted || row == NULL) {
        return ST_OK;
    }
    TRY(rows->kept == NULL ? open_rows(s, target, rows) : ST_OK);
    for (uint32_t i = 0, n = 0; i < rel->n_columns; i++) {
        if (rel->columns[i].dropped) {
            continue;
        }
        HeapValue value = row[column_in(from, rel, &rel->columns[i])->physical];
        Vector *column = &target->row.columns[n++];
        if (value.state == HEAP_OVERFLOW) {
            vec_reset(column);
            TRY(long_ref_make(&s->cx, from->oid, from->table, &column->heap, &value));
        }
        heap_value_show(column, 0, &value);
    }
    target->row.count = 1;
    return exec_kept_add(rows->kept, &target->row, 0, 1);
}

Status trigger_target_add(Session *s, TriggerTarget *target, const RowChange *change)
{
    TRY(add_row(s, target, &target->old_rows, change->rel, change->old_row));
    return add_row(s, target, &target->new_rows, change->rel, change->new_row);
}

/* ---- reading them ---- */

Status trigger_invoke_with_tables(Session *s, const CatTrigger *t, TriggerTarget *target, const TriggerRows *rows,
                                  TriggerCall *call)
{
    Triggers *all = &s->own->triggers;
    const TriggerRun run = {all->running, t, target, ++all->n_runs};
    const char *names[] = {t->old_table, t->new_table};
    BindGiven given[ARRAY_LEN(names)];
    GivenRelations tables = {given, 0};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (names[i] != NULL) {
            given[tables.n++] = (BindGiven){.name = names[i], .rel = target->rel, .is_transition = true};
        }
    }
    target->closed = true;
    call->tables = &tables;
    all->running = &run;
    const Status st = trigger_invoke(s, t, rows, call);
    all->running = run.outer;
    call->tables = NULL;
    return st;
}

static bool has_types(const CatRelation *rel, const ValueType *types, uint32_t n_columns)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const ValueType *own = &rel->columns[i].value_type;
        if (rel->columns[i].dropped) {
            continue;
        }
        if (n == n_columns || own->oid != types[n].oid || own->phys != types[n].phys || own->scale != types[n].scale) {
            return false;
        }
        n++;
    }
    return n == n_columns;
}

Status triggers_transition_table(void *arg, const char *name, const ValueType *types, uint32_t n_columns,
                                 ExecKept **out_rows, uint64_t *out_serial)
{
    Session *s = arg;
    const TriggerRun *run = s->own->triggers.running;
    const bool is_old = run != NULL && run->trigger->old_table != NULL && strcmp(run->trigger->old_table, name) == 0;
    const bool is_new = run != NULL && run->trigger->new_table != NULL && strcmp(run->trigger->new_table, name) == 0;
    if (!(is_old || is_new) || !has_types(run->target->rel, types, n_columns)) {
        return err_set(&s->error, ST_UNDEFINED_TABLE, "relation \"%s\" does not exist", name);
    }
    *out_rows = is_old ? run->target->old_rows.kept : run->target->new_rows.kept;
    *out_serial = run->number;
    return ST_OK;
}
