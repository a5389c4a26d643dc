/*
 * plpgsql/row.c: rows on their way into variables and results, and the shapes of records.
 */
#include "base/rng.h"
#include "plpgsql/run.h"
#include "types/array/record.h"

/* ---- shapes (I2) ---- */

typedef struct KnownShape {
    PlShape shape;
    const struct KnownShape *same_hash;
} KnownShape;

/* How a record keeps a value of this type. A numeric in fixed form could not take every other numeric. */
static ValueType field_type(const ValueType *t)
{
    ValueType kept = t->oid == OID_UNKNOWN ? value_type_of(OID_TEXT) : *t;
    if (kept.oid == OID_NUMERIC) {
        kept = (ValueType){.oid = OID_NUMERIC, .typmod = t->typmod, .phys = P_STR, .domain = t->domain};
    }
    return kept;
}

static uint64_t shape_hash(const PlShape *shape)
{
    uint64_t hash = shape->composite;
    for (uint32_t i = 0; i < shape->n; i++) {
        for (const char *c = shape->names[i]; *c != '\0'; c++) {
            hash = hash * 31 + (uint8_t)*c;
        }
        hash = mix64(hash + field_type(&shape->types[i]).oid);
    }
    return hash >> 1;
}

static bool is_shape_of(const PlShape *known, const PlShape *like)
{
    bool same = known->composite == like->composite && known->n == like->n;
    for (uint32_t i = 0; same && i < like->n; i++) {
        const ValueType t = field_type(&like->types[i]), *k = &known->types[i];
        same = k->oid == t.oid && k->typmod == t.typmod && k->domain == t.domain && k->collation == t.collation &&
               strcmp(known->names[i], like->names[i]) == 0;
    }
    return same;
}

static KnownShape *copy_shape(Arena *arena, const PlShape *like)
{
    KnownShape *known = ARENA_NEW(arena, KnownShape);
    const char **names = ARENA_ARRAY(arena, const char *, like->n + 1u);
    ValueType *types = ARENA_ARRAY(arena, ValueType, like->n + 1u);
    if (known == NULL || names == NULL || types == NULL) {
        return NULL;
    }
    for (uint32_t i = 0; i < like->n; i++) {
        types[i] = field_type(&like->types[i]);
        names[i] = arena_strdup(arena, like->names[i]);
        if (names[i] == NULL) {
            return NULL;
        }
    }
    known->shape = (PlShape){like->composite, like->n, names, types};
    return known;
}

Status pl_shape(PlRun *run, const PlShape *like, const PlShape **out_shape)
{
    const uint64_t hash = shape_hash(like);
    uint64_t first = 0;
    (void)u64map_get(&run->shapes, hash, &first);
    for (const KnownShape *known = (const KnownShape *)(uintptr_t)first; known != NULL; known = known->same_hash) {
        if (is_shape_of(&known->shape, like)) {
            *out_shape = &known->shape;
            return ST_OK;
        }
    }
    KnownShape *made = copy_shape(&run->arena, like);
    if (made == NULL || !u64map_put(&run->shapes, hash, (uintptr_t)made)) {
        (void)ctx_nomem(&run->s->cx, like->n * sizeof(ValueType));
        return ST_OUT_OF_MEMORY;
    }
    made->same_hash = (const KnownShape *)(uintptr_t)first;
    *out_shape = &made->shape;
    return ST_OK;
}

Status pl_present_shape(PlRun *run, Oid type, const PlShape **out_shape)
{
    uint64_t known = 0;
    PlShape read;
    if (u64map_get(&run->composites, type, &known)) {
        *out_shape = (const PlShape *)(uintptr_t)known;
        return ST_OK;
    }
    TRY(pl_composite_shape(run->s, run->s->cx.arena, type, &read));
    TRY(pl_shape(run, &read, out_shape));
    return u64map_put(&run->composites, type, (uintptr_t)*out_shape) ? ST_OK : ctx_nomem(&run->s->cx, sizeof known);
}

/* ---- rows of statements ---- */

Status pl_row_of_columns(PlRun *run, const LogicalColumns *columns, const PlTarget *targets, PlRow *out_row)
{
    const uint32_t n = columns->n;
    ValueType *types;
    const char **names;
    PL_SCRATCH_OR_RETURN(run, types, n);
    PL_SCRATCH_OR_RETURN(run, names, n);
    *out_row = (PlRow){.n = n, .types = types};
    PL_SCRATCH_OR_RETURN(run, out_row->values, n);
    for (uint32_t i = 0; i < n; i++) {
        types[i] = columns->v[i].type;
        names[i] = columns->v[i].name;
    }
    pl_row_clear(out_row);
    const bool needs_shape =
        targets != NULL && targets->field == NULL && pl_is_record(targets->var) && targets->var->shape == NULL;
    return needs_shape ? pl_shape(run, &(PlShape){.n = n, .names = names, .types = types}, &out_row->shape) : ST_OK;
}

void pl_row_read(PlRow *row, const Chunk *chunk, uint32_t at)
{
    for (uint32_t i = 0; i < row->n; i++) {
        const Vector *column = &chunk->columns[i];
        ASSERT(column->phys == row->types[i].phys);
        row->values[i].is_null = vec_is_null(column, at);
        memcpy(&row->values[i].value, vec_at(column, at), phys_bytes((PhysType)column->phys));
    }
}

void pl_row_clear(PlRow *row)
{
    for (uint32_t i = 0; i < row->n; i++) {
        row->values[i].is_null = true;
    }
}

/* ---- records ---- */

static Status field_name(PlRun *run, const RecordField *field, uint32_t i, const char **out_name)
{
    Arena *scratch = run->s->cx.arena;
    *out_name = field->name.p != NULL ? arena_strndup(scratch, field->name.p, field->name.len)
                                      : arena_printf(scratch, "f%u", i + 1);
    return *out_name != NULL ? ST_OK : ctx_nomem(&run->s->cx, CAT_NAME_MAX);
}

Status pl_row_of_record(PlRun *run, const PlValue *record, PlRow *out_row)
{
    const PlShape *shape = NULL;
    TRY(record->type->domain != 0 ? pl_present_shape(run, record->type->domain, &shape) : ST_OK);
    *out_row = (PlRow){.shape = shape};
    if (record->v.is_null) {
        return ST_OK;
    }
    ExprParam kept = record->v; /* it may lie in a field of the record that takes it */
    TRY(pl_keep(run, record->type, &kept));
    RecordWalk walk = record_walk(&kept.value);
    const uint32_t n = shape != NULL ? shape->n : walk.left;
    ValueType *types;
    const char **names;
    PL_SCRATCH_OR_RETURN(run, types, n);
    PL_SCRATCH_OR_RETURN(run, names, n);
    PL_SCRATCH_OR_RETURN(run, out_row->values, n);
    for (uint32_t i = 0; i < n; i++) {
        RecordField field = {.is_null = true};
        const bool is_there = record_next(&walk, &field);
        types[i] = shape != NULL && (!is_there || shape->types[i].oid == field.type.oid) ? shape->types[i] : field.type;
        out_row->values[i].is_null = field.is_null;
        memcpy(&out_row->values[i].value, field.value, sizeof field.value);
        TRY(shape == NULL ? field_name(run, &field, i, &names[i]) : ST_OK);
    }
    out_row->n = n;
    out_row->types = types;
    return shape == NULL ? pl_shape(run, &(PlShape){.n = n, .names = names, .types = types}, &out_row->shape) : ST_OK;
}

static Status row_of_variable(PlRun *run, const PlVar *var, PlValue *out_value, PlRow *out_row)
{
    const PlVariable *record = pl_variable(run, var);
    const PlShape *shape = record->shape;
    *out_value = (PlValue){record->cell.v, &var->type};
    *out_row = (PlRow){.shape = shape};
    if (record->cell.v.is_null) {
        return ST_OK;
    }
    out_row->n = shape->n;
    out_row->types = shape->types;
    PL_SCRATCH_OR_RETURN(run, out_row->values, shape->n);
    for (uint32_t i = 0; i < shape->n; i++) {
        out_row->values[i] = record->fields[i].v;
    }
    return ST_OK;
}

/* NEW or OLD, without packing the fields into a record, which would read their long values. */
static Status chosen_row(PlRun *run, const PlExpr *expr, PlValue *out_value, PlRow *out_row)
{
    const PlVar *const *rows = run->program->trigger;
    PlValue is_new = {0};
    if (expr->preferred != NULL) {
        is_new.v.value.b = (expr->preferred == rows[PL_NEW]) != pl_variable(run, expr->preferred)->cell.v.is_null;
    } else {
        TRY(pl_eval(run, expr->chooses_new, &run->program->boolean, &is_new));
    }
    TRY(row_of_variable(run, rows[!is_new.v.is_null && is_new.v.value.b ? PL_NEW : PL_OLD], out_value, out_row));
    out_value->v.is_null |= is_new.v.is_null;
    return ST_OK;
}

Status pl_eval_row(PlRun *run, const PlExpr *expr, PlValue *out_value, PlRow *out_row)
{
    if (expr->variable != NULL && pl_is_record(expr->variable)) {
        return row_of_variable(run, expr->variable, out_value, out_row);
    }
    if (expr->preferred != NULL || expr->chooses_new != NULL) {
        return chosen_row(run, expr, out_value, out_row);
    }
    TRY(pl_eval(run, expr, NULL, out_value));
    *out_row = (PlRow){0};
    return out_value->type->oid == OID_RECORD ? pl_row_of_record(run, out_value, out_row) : ST_OK;
}
