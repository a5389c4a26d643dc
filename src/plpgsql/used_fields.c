/*
 * plpgsql/used_fields.c: which columns of a query a record needs. The others may arrive as NULL (I7).
 */
#include "plpgsql/run.h"

/* Parameters, NEW and OLD are declared before FOUND. */
static bool uses_all_fields(const PlRun *run, const PlVar *var)
{
    return var->number < run->program->found->number || var->uses.n_whole > var->uses.n_returned || var->checks_domain;
}

static bool uses_column(const PlRun *run, const PlVar *var, const PlRow *row, uint32_t i)
{
    const PlShape *shape = var->shape != NULL ? pl_declared_shape(run, var) : row->shape;
    return i >= shape->n || !is_assigned_unseen(&row->types[i], &shape->types[i]) ||
           pl_names_field(var, shape->names[i]) ||
           (var->uses.n_returned > 0 && routine_caller_uses(run->call, i, &shape->types[i]));
}

/* A field that the body names, and that the type lacks, may be another one after a RENAME. */
static bool awaits_field(const PlVar *var, const PlShape *shape)
{
    for (const PlFieldName *field = var->uses.fields; field != NULL; field = field->next) {
        uint32_t i = 0;
        while (i < shape->n && !str_eq_ascii_nocase(str_from(shape->names[i]), str_from(field->name))) {
            i++;
        }
        if (i == shape->n) {
            return true;
        }
    }
    return false;
}

Status pl_used_columns(PlRun *run, const PlTarget *targets, const PlRow *row, const UsedColumns **out_used)
{
    const PlVar *var = targets != NULL && targets->field == NULL ? targets->var : NULL;
    UsedColumns *used;
    *out_used = NULL;
    if (var == NULL || !pl_is_record(var) || uses_all_fields(run, var) ||
        (var->shape != NULL && awaits_field(var, pl_declared_shape(run, var)))) {
        return ST_OK;
    }
    PL_SCRATCH_OR_RETURN(run, used, 0);
    PL_SCRATCH_OR_RETURN(run, used->is_used, row->n);
    for (; used->n < row->n; used->n++) {
        used->is_used[used->n] = uses_column(run, var, row, used->n);
        pl_variable(run, var)->skips_fields |= !used->is_used[used->n];
    }
    *out_used = used;
    return ST_OK;
}

Status pl_type_has_changed(PlRun *run, const PlVar *var)
{
    return err_set(&run->s->error, ST_DATATYPE_MISMATCH, "the type of variable \"%s\" has changed", var->name);
}

Status pl_assign_used(PlRun *run, const PlTarget *targets, const PlRow *row, const UsedColumns *used)
{
    const bool may_use_others = used != NULL && pl_variable(run, targets->var)->declared != NULL;
    for (uint32_t i = 0; may_use_others && i < row->n && i < pl_declared_shape(run, targets->var)->n; i++) {
        if (!column_is_used(used, i) && row->values[i].is_null && uses_column(run, targets->var, row, i)) {
            return pl_type_has_changed(run, targets->var);
        }
    }
    return pl_assign_row(run, targets, row);
}
