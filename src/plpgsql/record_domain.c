/*
 * plpgsql/record_domain.c: checks results and variables of a domain over a composite type.
 *
 * Both are kept field by field, so the fields are put together for the domain's conditions.
 */
#include "plpgsql/run.h"
#include "types/array/record.h"

static Status convert_fields(PlRun *run, const ValueType *domain, PlValue *record, const PlRow *fields, StrBuf *bytes)
{
    ExprParam unused;
    if (fields->values != NULL) {
        record_begin(fields->n, false, bytes);
        for (uint32_t i = 0; i < fields->n; i++) {
            record_put(&fields->types[i], NULL, fields->values[i].is_null ? NULL : &fields->values[i].value, bytes);
        }
        if (bytes->failed || bytes->len > VALUE_BYTES_MAX) {
            return ctx_nomem(&run->s->cx, bytes->len);
        }
        record->v = (ExprParam){.value.str = strview_make(bytes->p, (uint32_t)bytes->len)};
    }
    return pl_convert_slowly(run, record, domain, &unused);
}

Status pl_check_record(PlRun *run, const ValueType *domain, Oid base, const ValueType *types, const ExprParam *values,
                       uint32_t n)
{
    ValueType plain = *domain;
    StrBuf bytes;
    plain.domain = base;
    strbuf_init(&bytes, &run->s->budget);
    const PlRow fields = {.n = n, .types = types, .values = (ExprParam *)(uintptr_t)values};
    const Status st = convert_fields(run, domain, &(PlValue){{.is_null = true}, &plain}, &fields, &bytes);
    strbuf_done(&bytes);
    return st;
}

Status pl_check_variable(PlRun *run, const PlVar *var, const ExprParam *values)
{
    if (LIKELY(!var->checks_domain)) {
        return ST_OK;
    }
    const PlShape *shape = pl_declared_shape(run, var);
    return pl_check_record(run, &var->type, shape->composite, shape->types, values, shape->n);
}

Status pl_check_field(PlRun *run, const PlVar *var, uint32_t field, ExprParam *io_value)
{
    PlVariable *record = pl_variable(run, var);
    const PlShape *shape = record->shape;
    ExprParam *values = NULL;
    if (LIKELY(!var->checks_domain)) {
        return ST_OK;
    }
    TRY(pl_keep(run, &shape->types[field], io_value));
    PL_SCRATCH_OR_RETURN(run, values, shape->n);
    for (uint32_t i = 0; i < shape->n; i++) {
        TRY(pl_cell_read(run, &record->fields[i], &shape->types[i]));
        values[i] = i == field ? *io_value : record->fields[i].v;
    }
    return pl_check_record(run, &var->type, shape->composite, shape->types, values, shape->n);
}
