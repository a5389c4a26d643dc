/*
 * plpgsql/layout.c: keeps variables in step with composite types that gain or lose attributes during a call (I5 of run.h).
 *
 * Key idea: the instance has the layout of each composite type that a variable holds, as of its epoch. A new epoch reads them again and
 * converts the values whose layout differs.
 */
#include "catalog/objects/layout.h"

#include "plpgsql/run.h"

enum { LAYOUTS_ARENA_BYTES = 1024 };

void pl_layouts_init(PlLayouts *layouts, Budget *budget)
{
    arena_init(&layouts->arena, budget, LAYOUTS_ARENA_BYTES);
    u64map_init(&layouts->by_type, budget);
}

void pl_layouts_done(PlLayouts *layouts)
{
    u64map_done(&layouts->by_type);
    arena_done(&layouts->arena);
}

Status pl_layout(PlRun *run, const ValueType *type, const RecordLayout **out_layout)
{
    Session *s = run->s;
    uint64_t known = 0;
    if (!type_is_composite_or_array(type) || u64map_get(&run->layouts.by_type, type->domain, &known)) {
        *out_layout = (const RecordLayout *)(uintptr_t)known;
        return ST_OK;
    }
    TRY(catalog_layout(&s->cx, &s->view, &run->layouts.arena, type, out_layout));
    return u64map_put(&run->layouts.by_type, type->domain, (uintptr_t)*out_layout) ? ST_OK
                                                                                   : ctx_nomem(&s->cx, sizeof known);
}

static ValueType type_of_shape(const PlShape *shape)
{
    return (ValueType){.oid = OID_RECORD, .typmod = -1, .phys = P_STR, .domain = shape->composite};
}

Status pl_note_layouts(PlRun *run, const PlShape *shape)
{
    const ValueType whole = type_of_shape(shape);
    const RecordLayout *unused = NULL;
    for (uint32_t i = 0; i < shape->n; i++) {
        TRY(pl_layout(run, &shape->types[i], &unused));
    }
    return pl_layout(run, &whole, &unused);
}

/* ---- a new epoch ---- */

static Status change_of(PlRun *run, const PlLayouts *old, const ValueType *type, LayoutChange *out)
{
    uint64_t was = 0;
    (void)u64map_get(&old->by_type, type->domain, &was);
    out->was = (const RecordLayout *)(uintptr_t)was;
    return pl_layout(run, type, &out->now);
}

static Status update_cell(PlRun *run, const PlLayouts *old, const ValueType *type, PlCell *cell)
{
    Ctx *cx = &run->s->cx;
    LayoutChange change = {0};
    ExprParam value = {0};
    TRY(change_of(run, old, type, &change));
    if (cell->v.is_null || !layout_has_changed(change)) {
        return ST_OK;
    }
    pl_cell_pack(cell);
    TRY(pl_cell_read(run, cell, type));
    TRY(record_reshape(cx, change, type->oid, &cell->v.value.str, cx->arena, &value.value.str));
    return pl_cell_set(run, cell, type, &value);
}

/* A field whose type has changed is converted as an assignment would. */
static Status move_fields(PlRun *run, const PlVar *var, LayoutChange change)
{
    PlVariable *record = pl_variable(run, var);
    const PlShape *was = record->shape, *now = NULL;
    const ExprParam whole = record->cell.v;
    ExprParam *values;
    ASSERT(change.was != NULL && change.now != NULL);
    TRY(pl_present_shape(run, was->composite, &now));
    if (was->n != change.was->n || now->n != change.now->n) {
        return pl_type_has_changed(run, var);
    }
    PL_SCRATCH_OR_RETURN(run, values, now->n);
    for (uint32_t i = 0; i < now->n; i++) {
        const uint32_t from = layout_field(change.was, change.now->attnums[i]);
        values[i].is_null = true;
        if (from != RESHAPE_NO_FIELD && !record->fields[from].v.is_null) {
            TRY(pl_cell_read(run, &record->fields[from], &was->types[from]));
            TRY(pl_convert(run, &(PlValue){record->fields[from].v, &was->types[from]}, &now->types[i], &values[i]));
            TRY(pl_keep(run, &now->types[i], &values[i]));
        } else if (from != RESHAPE_NO_FIELD && record->skips_fields && !whole.is_null &&
                   pl_names_field(var, now->names[i]) && !pl_names_field(var, was->names[from])) {
            return pl_type_has_changed(run, var); /* I7 */
        }
    }
    record->declared = var->shape != NULL ? now : NULL;
    PlSystemRow *system = record->system;
    TRY(pl_set_shape(run, record, now));
    record->system = system;
    record->cell.v = whole;
    for (uint32_t i = 0; i < now->n; i++) {
        TRY(pl_cell_set(run, &record->fields[i], &now->types[i], &values[i]));
    }
    return ST_OK;
}

static Status update_variable(PlRun *run, const PlLayouts *old, const PlVar *var)
{
    PlVariable *variable = pl_variable(run, var);
    if (!pl_is_record(var)) {
        return update_cell(run, old, &var->type, &variable->cell);
    }
    TRY(variable->shape == NULL ? pl_clear(run, var) : ST_OK);
    const PlShape *shape = variable->shape;
    if (shape == NULL) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < shape->n; i++) {
        TRY(update_cell(run, old, &shape->types[i], &variable->fields[i]));
    }
    const ValueType whole = type_of_shape(shape);
    LayoutChange change = {0};
    TRY(change_of(run, old, &whole, &change));
    run->is_outdated |= layout_has_changed(change);
    return layout_has_changed(change) ? move_fields(run, var, change) : ST_OK;
}

/* The caller has bound the result's fields by their places. */
static Status check_result(PlRun *run, const PlLayouts *old)
{
    const Routine *r = run->call->routine;
    for (uint32_t i = 0; i <= r->n_columns; i++) {
        LayoutChange change = {0};
        TRY(change_of(run, old, i < r->n_columns ? &r->column_types[i] : &r->result, &change));
        if (layout_has_changed(change)) {
            return err_set(&run->s->error, ST_DATATYPE_MISMATCH,
                           "the attributes of the result type of %s have changed during the call",
                           run->program->signature);
        }
    }
    return ST_OK;
}

static Status update_variables(PlRun *run, const PlLayouts *old, bool has_values)
{
    TRY(run->call != NULL ? check_result(run, old) : ST_OK);
    for (const PlVar *var = run->program->newest; var != NULL; var = var->older) {
        if (type_holds_records(var->type.oid)) {
            TRY(has_values ? ST_OK : pl_clear(run, var));
            TRY(update_variable(run, old, var));
        }
    }
    return ST_OK;
}

Status pl_renew_layouts(PlRun *run, bool has_values)
{
    PlLayouts old = run->layouts;
    pl_layouts_init(&run->layouts, &run->s->budget);
    if (!has_values) {
        u64map_clear(&old.by_type);
    }
    const Status st = update_variables(run, &old, has_values);
    pl_layouts_done(&old);
    run->has_mixed_layouts = st != ST_OK;
    return st;
}
