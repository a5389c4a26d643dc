/*
 * ddl/foreign/options.c: the clause OPTIONS, and the call of a wrapper's validator.
 */
#include "catalog/objects/routine.h"
#include "ddl/foreign/foreign.h"
#include "ddl/routine/routine_ddl.h"
#include "ddl/shard/steps.h"
#include "session/statement/script.h"

typedef struct OptionList {
    ForeignOption *v; /* has room for all that the statement may add */
    uint32_t n;
} OptionList;

static Status apply_change(Ddl *d, const AstDefElem *e, OptionList *io)
{
    const bool adds = e->action == AST_DEF_ADD || e->action == AST_DEF_UNSPEC;
    uint32_t at = 0;
    Str value;
    while (at < io->n && strcmp(io->v[at].name, e->name.p) != 0) {
        at++;
    }
    if (adds && at < io->n) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "option \"%s\" provided more than once", e->name.p);
    }
    if (!adds && at == io->n) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "option \"%s\" not found", e->name.p);
    }
    if (e->action == AST_DEF_DROP) {
        io->n--;
        memmove(&io->v[at], &io->v[at + 1], (io->n - at) * sizeof *io->v);
        return ST_OK;
    }
    if (strchr(e->name.p, '=') != NULL) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "invalid option name \"%s\": must not contain \"=\"",
                        e->name.p);
    }
    TRY(ddl_option_text(d, e, &value));
    io->v[at] = (ForeignOption){e->name.p, value.p};
    io->n += adds;
    return ST_OK;
}

/* Builds the text[], which is empty but not NULL if there are no options. */
static Status as_array(Ddl *d, const OptionList *options, HeapValue *out)
{
    StrView *entries = ARENA_ARRAY(d->cx->arena, StrView, options->n + 1U);
    if (entries == NULL) {
        return ctx_nomem(d->cx, options->n * sizeof *entries);
    }
    for (uint32_t i = 0; i < options->n; i++) {
        const char *entry = ddl_text(d, "%s=%s", options->v[i].name, options->v[i].value);
        if (entry == NULL) {
            return ST_OUT_OF_MEMORY;
        }
        entries[i] = strview_make(entry, (uint32_t)strlen(entry));
    }
    return catalog_array_value(d->cx, OID_TEXT, 1, entries, options->n, out);
}

/* ---- the validator ---- */

static Status put_call(Ddl *d, Oid validator, Oid class_id, StrBuf *sql)
{
    CatRow function;
    Str schema;
    TRY(object_row(d, &ROUTINE_CLASS, validator, &function));
    if (function.values == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_FUNCTION, "function with OID %u does not exist", validator);
    }
    TRY(ddl_schema_text(d, cat_get_oid(&function.values[pg_proc_pronamespace]), &schema));
    strbuf_puts(sql, "SELECT ");
    catalog_quote(schema, sql);
    strbuf_puts(sql, ".");
    catalog_quote(cat_get_str(&function.values[pg_proc_proname]), sql);
    strbuf_printf(sql, "($1::text[], %u::oid)", class_id);
    return sql->failed ? ctx_nomem(d->cx, sql->len) : ST_OK;
}

/* The options are a parameter, so that no statement text contains a password. */
static Status call_validator(Ddl *d, Oid validator, Oid class_id, const HeapValue *options, StrBuf *sql)
{
    const Str array = cat_get_str(options);
    const ExprParam param = {.value.str = strview_make(array.p, (uint32_t)array.len)};
    TRY(put_call(d, validator, class_id, sql));
    return script_run_own(d->s, strbuf_str(sql), &param, 1);
}

static Status validate(Ddl *d, Oid validator, Oid class_id, const HeapValue *options)
{
    StrBuf sql;
    strbuf_init(&sql, d->cx->budget);
    const Status st = call_validator(d, validator, class_id, options, &sql);
    strbuf_done(&sql);
    return st;
}

Status foreign_change_options(Ddl *d, Oid class_id, Oid validator, const AstList *changes, HeapValue *io_options)
{
    ForeignOptions old;
    HeapValue array = {0};
    TRY(foreign_options_read(d->cx, d->cx->arena, io_options, &old));
    const size_t n_max = (size_t)old.n + changes->count;
    OptionList options = {ARENA_ARRAY(d->cx->arena, ForeignOption, n_max + 1), old.n};
    if (options.v == NULL) {
        return ctx_nomem(d->cx, n_max * sizeof *options.v);
    }
    memcpy(options.v, old.v, old.n * sizeof *old.v);
    for (uint32_t i = 0; i < changes->count; i++) {
        TRY(ctx_poll(d->cx));
        TRY(apply_change(d, AST_CAST(changes->items[i], DefElem, DEF_ELEM), &options));
    }
    TRY(as_array(d, &options, &array));
    if (validator != 0 && !ddl_replays(d)) { /* The home group has accepted the options. */
        TRY(validate(d, validator, class_id, &array));
    }
    *io_options = options.n > 0 ? array : heap_null();
    return ST_OK;
}
