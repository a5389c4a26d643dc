/*
 * plpgsql/value.c: variables, and assignment to them.
 */
#include "base/arena_large.h"
#include "base/minmax.h"
#include "plpgsql/run.h"
#include "session/trigger/trigger_call.h"

/* ---- cells ---- */

Status pl_cell_copy(PlRun *run, PlCell *cell, const StrView *text)
{
    const uint32_t len = text->len;
    if (pl_is_head_of(cell, text)) {
        return ST_OK;
    }
    if (len <= cell->capacity) {
        memmove(cell->bytes, text->ptr, text->ptr == cell->bytes ? 0 : len);
    } else {
        const size_t capacity = (size_t)len + len / (len < SHARED_BYTES_MIN ? 2 : 8);
        char *bytes = mem_alloc(&run->s->budget, capacity);
        if (bytes == NULL) {
            return ctx_nomem(&run->s->cx, capacity);
        }
        memcpy(bytes, text->ptr, len);
        mem_free(&run->s->budget, cell->bytes, cell->capacity);
        cell->bytes = bytes;
        cell->capacity = capacity;
        run->longest_value = MAX(capacity, run->longest_value);
    }
    cell->v = (ExprParam){.value.str = strview_make(cell->bytes, len)};
    return ST_OK;
}

Status pl_read_reference(PlRun *run, PlCell *cell, const ValueType *type)
{
    if (cell->v.value.str.ptr != cell->bytes) {
        return trigger_read_value(run->s, type, &run->long_values, &cell->v);
    }
    /* A loop may assign the reference again and again, so the cell owns these bytes. */
    const ArenaMark mark = arena_mark(&run->long_values);
    ExprParam value = cell->v;
    TRY(trigger_read_value(run->s, type, &run->long_values, &value));
    TRY(pl_cell_copy(run, cell, &value.value.str));
    arena_rewind(&run->long_values, mark);
    return ST_OK;
}

void pl_forget_references(PlRun *run)
{
    long_cache_clear(&run->long_cache);
    for (uint32_t v = run->program->found->number; v < run->program->n_variables; v++) {
        for (uint32_t i = 0; i < run->variables[v].fields_capacity; i++) {
            run->variables[v].fields[i].v.is_null = true;
        }
    }
}

static void free_fields(PlRun *run, PlVariable *variable)
{
    for (uint32_t i = 0; i < variable->fields_capacity; i++) {
        mem_free(&run->s->budget, variable->fields[i].bytes, variable->fields[i].capacity);
    }
    mem_free(&run->s->budget, variable->fields, variable->fields_capacity * sizeof(PlCell));
}

void pl_variable_done(PlRun *run, PlVariable *variable)
{
    free_fields(run, variable);
    array_list_free(variable->cell.list);
    mem_free(&run->s->budget, variable->cell.bytes, variable->cell.capacity);
    *variable = (PlVariable){.cell.v.is_null = true, .system = variable->system}; /* bound sites rely on that */
}

Status pl_keep(PlRun *run, const ValueType *type, ExprParam *io_value)
{
    const StrView text = io_value->value.str;
    const bool is_long = type->phys == P_STR && !io_value->is_null && text.len > STRVIEW_INLINE;
    return !is_long || heap_str(run->s->cx.arena, text.ptr, text.len, &io_value->value.str)
               ? ST_OK
               : ctx_nomem(&run->s->cx, text.len);
}

Status pl_value_text(PlRun *run, const PlValue *value, Str *out_text)
{
    Session *s = run->s;
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    StrBuf text;
    *out_text = (Str){0};
    if (value->v.is_null) {
        return ST_OK;
    }
    strbuf_init(&text, &s->budget);
    Status st = type_out(&fx, value->type, &value->v.value, &text);
    if (st == ST_OK) {
        *out_text = (Str){text.failed ? NULL : arena_strndup(s->cx.arena, text.p, text.len), text.len};
        st = out_text->p != NULL ? ST_OK : ctx_nomem(&s->cx, text.len);
    }
    strbuf_done(&text);
    return st;
}

/* ---- records ---- */

Status pl_set_shape(PlRun *run, PlVariable *record, const PlShape *shape)
{
    const uint32_t n = shape != NULL ? shape->n : 0;
    TRY(shape != NULL && shape != record->shape ? pl_note_layouts(run, shape) : ST_OK);
    if (n > record->fields_capacity) {
        PlCell *fields = mem_alloc0(&run->s->budget, n * sizeof *fields);
        if (fields == NULL) {
            return ctx_nomem(&run->s->cx, n * sizeof *fields);
        }
        for (uint32_t i = 0; i < record->fields_capacity; i++) {
            fields[i] = record->fields[i];
        }
        mem_free(&run->s->budget, record->fields, record->fields_capacity * sizeof *fields);
        record->fields = fields;
        record->fields_capacity = n;
    }
    for (uint32_t i = 0; i < n; i++) {
        record->fields[i].v.is_null = true;
    }
    pl_forget_stored_row(record);
    record->shape = shape;
    record->cell.v.is_null = true;
    record->is_changed = true;
    return ST_OK;
}

static void note_assigned(PlVariable *record)
{
    record->cell.v = (ExprParam){.value.b = true};
    record->is_changed = true;
}

const PlShape *pl_declared_shape(const PlRun *run, const PlVar *var)
{
    const PlShape *changed = pl_variable(run, var)->declared;
    return changed != NULL ? changed : var->shape;
}

Status pl_clear(PlRun *run, const PlVar *var)
{
    return pl_set_shape(run, pl_variable(run, var), pl_declared_shape(run, var));
}

Status pl_borrow_row(PlRun *run, const PlVar *var, const CatRelation *rel, const ExprParam *values)
{
    PlVariable *record = pl_variable(run, var);
    uint32_t n = 0;
    TRY(pl_clear(run, var));
    for (uint16_t i = 0; values != NULL && i < rel->n_columns; i++) {
        if (!rel->columns[i].dropped) {
            ASSERT(n < var->shape->n);
            record->fields[n++].v = values[i];
        }
    }
    record->cell.v = (ExprParam){.value.b = true, .is_null = values == NULL};
    record->is_changed = false;
    return ST_OK;
}

Status pl_unassigned(PlRun *run, const PlVar *var)
{
    (void)err_set(&run->s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "record \"%s\" is not assigned yet", var->name);
    err_detail(&run->s->error, "The tuple structure of a not-yet-assigned record is indeterminate.");
    return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

Status pl_find_field(PlRun *run, const PlVar *var, const char *name, uint32_t *out_field)
{
    const PlShape *shape = pl_variable(run, var)->shape;
    if (shape == NULL) {
        return pl_unassigned(run, var);
    }
    for (uint32_t i = 0; i < shape->n; i++) {
        if (shape->names[i][0] == name[0] && strcmp(shape->names[i], name) == 0) {
            *out_field = i;
            return ST_OK;
        }
    }
    (void)err_set(&run->s->error, ST_UNDEFINED_COLUMN, "record \"%s\" has no field \"%s\"", var->name, name);
    return ST_UNDEFINED_COLUMN;
}

/* ---- assignment ---- */

static Status find_assigned_field(PlRun *run, const PlTarget *target, uint32_t *out_field)
{
    const Status st = pl_find_field(run, target->var, target->field, out_field);
    if (st != ST_UNDEFINED_COLUMN || system_column_named(target->field) == SYSTEM_COLUMN_COUNT) {
        return st;
    }
    err_clear(&run->s->error);
    return err_set(&run->s->error, ST_FEATURE_NOT_SUPPORTED, "cannot assign to system column \"%s\"", target->field);
}

static Status check_not_null(PlRun *run, const PlVar *var, bool is_null)
{
    return !is_null || !var->not_null
               ? ST_OK
               : err_set(&run->s->error, ST_NULL_VALUE_NOT_ALLOWED,
                         "null value cannot be assigned to variable \"%s\" declared NOT NULL", var->name);
}

static Status store(PlRun *run, PlCell *cell, const ValueType *type, const PlValue *value)
{
    ExprParam converted;
    TRY(pl_convert(run, value, type, &converted));
    return pl_cell_set(run, cell, type, &converted);
}

static PlValue value_at(const PlRun *run, const PlRow *row, uint32_t i)
{
    return i < row->n ? (PlValue){row->values[i], &row->types[i]} : (PlValue){{.is_null = true}, &run->program->text};
}

/* Converts the values of a row to the fields of `shape`. *out_values is scratch memory. */
static Status convert_row(PlRun *run, const PlVar *var, const PlShape *shape, const PlRow *row, ExprParam **out_values)
{
    ExprParam *values = NULL;
    PL_SCRATCH_OR_RETURN(run, values, shape->n);
    for (uint32_t i = 0; i < shape->n; i++) {
        const PlValue value = value_at(run, row, i);
        values[i] = value.v;
        /* The columns of a query become a record as they are: an outer join may have made a domain's value NULL. */
        if ((var->shape != NULL || !value.v.is_null) && !pl_fits(&value, &shape->types[i])) {
            TRY(pl_convert_slowly(run, &value, &shape->types[i], &values[i]));
            TRY(pl_keep(run, &shape->types[i], &values[i]));
        }
    }
    *out_values = values;
    return ST_OK;
}

/* The variable keeps its value if a conversion or its domain refuses the row. */
static Status store_row(PlRun *run, const PlVar *var, const PlRow *row)
{
    PlVariable *record = pl_variable(run, var);
    const PlShape *shape = var->shape != NULL ? pl_declared_shape(run, var) : row->shape;
    ExprParam *values = NULL;
    ASSERT(shape != NULL);
    const ArenaMark mark = arena_mark(run->s->cx.arena); /* A loop assigns all its rows within one statement. */
    TRY(convert_row(run, var, shape, row, &values));
    TRY(pl_check_variable(run, var, values));
    TRY(shape != record->shape ? pl_set_shape(run, record, shape) : ST_OK);
    note_assigned(record);
    pl_forget_stored_row(record);
    for (uint32_t i = 0; i < shape->n; i++) {
        TRY(pl_cell_set(run, &record->fields[i], &shape->types[i], &values[i]));
    }
    arena_rewind(run->s->cx.arena, mark);
    return ST_OK;
}

/* `value` has the field's type. */
static Status store_field(PlRun *run, const PlVar *var, uint32_t field, ExprParam value)
{
    PlVariable *record = pl_variable(run, var);
    TRY(pl_check_field(run, var, field, &value));
    note_assigned(record);
    return pl_cell_set(run, &record->fields[field], &record->shape->types[field], &value);
}

/* `row` is set if the value is a record that is not NULL, or has a composite type. */
static Status store_record(PlRun *run, const PlVar *var, const PlValue *value, const PlRow *row)
{
    if (value->v.is_null) {
        TRY(check_not_null(run, var, true));
        TRY(pl_check_variable(run, var, NULL));
        return pl_set_shape(run, pl_variable(run, var), var->shape != NULL ? pl_declared_shape(run, var) : row->shape);
    }
    if (value->type->oid == OID_RECORD) {
        return store_row(run, var, row);
    }
    if (var->type.domain == 0) {
        return err_set(&run->s->error, ST_FEATURE_NOT_SUPPORTED,
                       "input of anonymous composite types is not implemented");
    }
    PlValue record = {.type = &var->type};
    PlRow fields = {0};
    TRY(pl_convert(run, value, &var->type, &record.v));
    TRY(pl_row_of_record(run, &record, &fields));
    return store_row(run, var, &fields);
}

Status pl_assign(PlRun *run, const PlTarget *target, const PlValue *value)
{
    const PlVar *var = target->var;
    PlVariable *variable = pl_variable(run, var);
    if (target->field != NULL) {
        uint32_t field = 0;
        TRY(find_assigned_field(run, target, &field));
        ExprParam converted;
        TRY(pl_convert(run, value, &variable->shape->types[field], &converted));
        return store_field(run, var, field, converted);
    }
    if (pl_is_record(var)) {
        PlRow row = {0};
        TRY(value->type->oid == OID_RECORD ? pl_row_of_record(run, value, &row) : ST_OK);
        return store_record(run, var, value, &row);
    }
    TRY(check_not_null(run, var, value->v.is_null));
    return store(run, &variable->cell, &var->type, value);
}

Status pl_assign_text(PlRun *run, const PlTarget *target, const char *text)
{
    const PlValue value = {{.value.str = strview_make(text, (uint32_t)strlen(text))}, &run->program->text};
    return pl_assign(run, target, &value);
}

Status pl_assign_row(PlRun *run, const PlTarget *targets, const PlRow *row)
{
    if (targets->field == NULL && pl_is_record(targets->var)) {
        return store_row(run, targets->var, row);
    }
    for (uint32_t i = 0; targets != NULL; targets = targets->next, i++) {
        const PlValue value = value_at(run, row, i);
        TRY(pl_assign(run, targets, &value));
    }
    return ST_OK;
}

Status pl_assign_no_row(PlRun *run, const PlTarget *targets, const PlRow *row)
{
    const PlVar *var = targets->var;
    if (targets->field != nullptr || !pl_is_record(var)) {
        return pl_assign_row(run, targets, &(PlRow){});
    }
    TRY(pl_set_shape(run, pl_variable(run, var), var->shape != nullptr ? pl_declared_shape(run, var) : row->shape));
    note_assigned(pl_variable(run, var));
    return ST_OK;
}

Status pl_assign_expr(PlRun *run, const PlTarget *target, const AstIndirection *part, const PlExpr *expr)
{
    const PlVar *var = target->var;
    PlVariable *variable = pl_variable(run, var);
    PlValue value = {0};
    if (!pl_is_record(var)) {
        TRY(pl_eval_to(run, expr, &(BindDestination){&var->type, part}, &variable->cell, &value));
        TRY(check_not_null(run, var, value.v.is_null));
        return pl_cell_set(run, &variable->cell, &var->type, &value.v);
    }
    if (target->field != NULL) {
        uint32_t field = 0;
        TRY(find_assigned_field(run, target, &field));
        const ValueType *type = &variable->shape->types[field];
        PlCell *edited = var->checks_domain ? NULL : &variable->fields[field]; /* in place, so before any check */
        TRY(pl_eval_to(run, expr, &(BindDestination){type, part}, edited, &value));
        return store_field(run, var, field, value.v);
    }
    if (part != NULL) {
        return err_set(&run->s->error, ST_DATATYPE_MISMATCH,
                       "cannot subscript type %s because it does not support subscripting",
                       type_text(type_declared(&var->type)).s);
    }
    PlRow row = {0};
    PlSystemRow *copied = expr->variable != NULL ? pl_variable(run, expr->variable)->system : NULL;
    TRY(pl_eval_row(run, expr, &value, &row));
    TRY(store_record(run, var, &value, &row));
    if (copied != NULL) {
        variable->system = copied;
    }
    return ST_OK;
}
