/*
 * session/trigger/builtin.c: the trigger functions of pg_catalog that users name in CREATE TRIGGER.
 */
#include "access/numeric_view.h"
#include "expr/long_ref.h"
#include "session/core.h"
#include "types/search/search.h"

typedef Status BuiltinTrigger(Session *s, const TriggerRows *rows, TriggerCall *call);

/* ---- suppress_redundant_updates_trigger ---- */

static bool same_bytes(const CatColumn *c, const ExprParam *a, const ExprParam *b)
{
    if (a->is_null || b->is_null) {
        return a->is_null == b->is_null;
    }
    if (c->value_type.oid == OID_NUMERIC && c->value_type.phys == P_STR) { /* A reference is never of the dense kind. */
        const HeapView x = heap_view(strview_ptr(&a->value.str), a->value.str.len);
        const HeapView y = heap_view(strview_ptr(&b->value.str), b->value.str.len);
        return numeric_views_match(&x, &y);
    }
    return c->value_type.phys == P_STR ? str_eq(strview_str(&a->value.str), strview_str(&b->value.str))
                                       : memcmp(&a->value, &b->value, phys_bytes((PhysType)c->value_type.phys)) == 0;
}

/* Long values are read only if neither their references nor their lengths decide. */
static Status is_unchanged(Session *s, const CatColumn *c, ExprParam was, ExprParam is, bool *out_is_same)
{
    if (param_is_long_ref(&c->value_type, &was) && !is.is_null && !is_long_ref(&is.value.str) &&
        long_ref_length(&was.value.str) == is.value.str.len) {
        TRY(trigger_read_value(s, &c->value_type, s->cx.arena, &was));
    }
    *out_is_same = same_bytes(c, &was, &is);
    return ST_OK;
}

static Status suppress_redundant_updates(Session *s, const TriggerRows *rows, TriggerCall *call)
{
    const char *misuse = call->operation != TRIGGER_OP_UPDATE    ? "on update"
                         : call->timing != TRIGGER_TIMING_BEFORE ? "before update"
                         : !call->for_each_row                   ? "for each row"
                                                                 : NULL;
    if (misuse != NULL) {
        return err_set(&s->error, ST_TRIGGER_PROTOCOL_VIOLATED, "suppress_redundant_updates_trigger: must be called %s",
                       misuse);
    }
    call->result = NULL;
    for (uint32_t i = 0; i < call->relation->n_columns && call->result == NULL; i++) {
        bool is_same = false;
        TRY(is_unchanged(s, &call->relation->columns[i], rows->old_row[i], rows->new_row[i], &is_same));
        call->result = is_same ? NULL : rows->new_row;
    }
    return ST_OK;
}

/* ---- tsvector_update_trigger(vector column, configuration or its column, text columns...) ---- */

enum { VECTOR_ARG, CONFIGURATION_ARG, FIRST_TEXT_ARG };

/*
 * Finds the column that trigger argument `arg` names, and checks its type. `role` begins the error message, and 0 as
 * `type` stands for text or varchar.
 */
static Status find_column(Session *s, const TriggerCall *call, uint32_t arg, const char *role, Oid type,
                          const CatColumn **out)
{
    const CatRelation *rel = call->relation;
    const char *name = call->args[arg];
    const CatColumn *c = rel->columns, *end = c + rel->n_columns;
    while (c < end && (c->dropped || strcmp(c->name, name) != 0)) {
        c++;
    }
    if (c == end) {
        return err_set(&s->error, ST_UNDEFINED_COLUMN, "%scolumn \"%s\" does not exist", role, name);
    }
    const Oid is = c->value_type.oid;
    if (type != 0 ? is != type : is != OID_TEXT && is != OID_VARCHAR) {
        return err_set(&s->error, ST_DATATYPE_MISMATCH, "column \"%s\" is not of %s type", name,
                       type == 0              ? "a character"
                       : type == OID_TSVECTOR ? "tsvector"
                                              : "regconfig");
    }
    *out = c;
    return ST_OK;
}

/* The texts are parsed as one document, so that positions run on from column to column. */
static void put_document(const TriggerCall *call, StrBuf *out)
{
    strbuf_puts(out, ", pg_catalog.concat_ws(' '");
    for (uint32_t i = FIRST_TEXT_ARG; i < call->n_args; i++) {
        strbuf_puts(out, ", new.");
        catalog_quote(str_from(call->args[i]), out);
    }
    strbuf_puts(out, "))");
}

static Status sql_by_name(Session *s, const TriggerCall *call, StrBuf *out)
{
    const char *name = call->args[CONFIGURATION_ARG];
    if (strchr(name, '.') == NULL) { /* the result must not depend on the search path */
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE,
                       "text search configuration name \"%s\" must be schema-qualified", name);
    }
    strbuf_puts(out, "pg_catalog.to_tsvector(E'");
    for (const char *c = name; *c != '\0'; c++) {
        strbuf_puts(out, *c == '\'' || *c == '\\' ? "\\" : "");
        strbuf_putc(out, *c);
    }
    strbuf_puts(out, "'::pg_catalog.regconfig");
    put_document(call, out);
    return ST_OK;
}

static Status sql_by_column(Session *s, const TriggerCall *call, StrBuf *out)
{
    (void)s;
    strbuf_puts(out, "pg_catalog.to_tsvector(new.");
    catalog_quote(str_from(call->args[CONFIGURATION_ARG]), out);
    put_document(call, out);
    return ST_OK;
}

static Status check_tsvector_call(Session *s, const TriggerCall *call)
{
    const char *misuse = !call->for_each_row                     ? "must be fired for row"
                         : call->timing != TRIGGER_TIMING_BEFORE ? "must be fired BEFORE event"
                         : call->new_row == NULL                 ? "must be fired for INSERT or UPDATE"
                         : call->n_args <= FIRST_TEXT_ARG
                             ? "arguments must be tsvector_field, ts_config, text_field1, ...)"
                             : NULL;
    return misuse == NULL ? ST_OK : err_set(&s->error, ST_INTERNAL, "tsvector_update_trigger: %s", misuse);
}

static Status check_configuration_column(Session *s, const TriggerCall *call)
{
    const CatColumn *c = NULL;
    TRY(find_column(s, call, CONFIGURATION_ARG, "configuration ", OID_REGCONFIG, &c));
    ASSERT(c != NULL);
    return call->new_row[c->attnum - 1].is_null
               ? err_set(&s->error, ST_NULL_VALUE_NOT_ALLOWED, "configuration column \"%s\" must not be null", c->name)
               : ST_OK;
}

/*
 * Recomputes the tsvector column of NEW from its text columns. An UPDATE that sets none of the texts leaves the vector
 * as it is.
 */
static Status update_tsvector(Session *s, const TriggerRows *rows, TriggerCall *call, TriggerSql *sql)
{
    const CatColumn *vector = NULL, *text = NULL;
    bool needed = call->updated == NULL;
    TRY(check_tsvector_call(s, call));
    TRY(find_column(s, call, VECTOR_ARG, "tsvector ", OID_TSVECTOR, &vector));
    TRY(sql == sql_by_column ? check_configuration_column(s, call) : ST_OK);
    for (uint32_t i = FIRST_TEXT_ARG; i < call->n_args; i++) {
        TRY(find_column(s, call, i, "", 0, &text));
        ASSERT(text != NULL);
        needed = needed || call->updated[text->attnum - 1];
    }
    call->result = rows->new_row;
    if (!needed) {
        return ST_OK;
    }
    const size_t bytes = call->relation->n_columns * sizeof *rows->new_row;
    ExprParam *result = arena_copy(call->arena, rows->new_row, bytes);
    call->result = result;
    return result != NULL ? trigger_compute(s, call, sql, rows, &result[vector->attnum - 1]) : ctx_nomem(&s->cx, bytes);
}

static Status tsvector_by_name(Session *s, const TriggerRows *rows, TriggerCall *call)
{
    return update_tsvector(s, rows, call, sql_by_name);
}

static Status tsvector_by_column(Session *s, const TriggerRows *rows, TriggerCall *call)
{
    return update_tsvector(s, rows, call, sql_by_column);
}

/* ---- the table ---- */

Status trigger_call_builtin(Session *s, Oid function, const TriggerRows *rows, TriggerCall *call)
{
    static const struct {
        const char *name;
        BuiltinTrigger *run;
    } functions[] = {{"suppress_redundant_updates_trigger", suppress_redundant_updates},
                     {"tsvector_update_trigger", tsvector_by_name},
                     {"tsvector_update_trigger_column", tsvector_by_column}};
    const FnRow *fn = fn_by_oid(function);
    for (size_t i = 0; fn != NULL && i < ARRAY_LEN(functions); i++) {
        if (strcmp(fn->name, functions[i].name) == 0) {
            return functions[i].run(s, rows, call);
        }
    }
    return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "function \"%s\" as the trigger of a user is not supported",
                   fn != NULL ? fn->name : "?");
}
