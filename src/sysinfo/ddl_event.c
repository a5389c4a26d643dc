/*
 * sysinfo/ddl_event.c: the functions that show objects' identities (identify.h): pg_identify_object, and those by which an
 * event trigger learns what its command has done.
 */
#include "sysinfo/identify.h"
#include "sysinfo/sysinfo_int.h"
#include "types/srf.h"

enum { CELLS_MAX = 12 };

/* A row on its way into srf_add. */
typedef struct Cells {
    const void *values[CELLS_MAX];
    StrView views[CELLS_MAX];
    uint32_t n;
} Cells;

static void add_value(Cells *c, const void *value)
{
    ASSERT(c->n < CELLS_MAX);
    c->values[c->n++] = value;
}

static void add_text(Cells *c, const char *text)
{
    if (text != NULL) {
        c->views[c->n] = strview_make(text, (uint32_t)strlen(text));
    }
    add_value(c, text != NULL ? &c->views[c->n] : NULL);
}

static Status add_texts(Ctx *cx, Cells *c, const char *const *texts, uint32_t n)
{
    ArrayBuilder b;
    array_builder_init(&b, cx->arena, OID_TEXT);
    for (uint32_t i = 0; i < n; i++) {
        const StrView text = strview_make(texts[i], (uint32_t)strlen(texts[i]));
        TRY(array_builder_add(&b, &text, false) ? ST_OK : ctx_nomem(cx, text.len));
    }
    TRY(array_builder_finish(&b, cx, cx->arena, &c->views[c->n]));
    add_value(c, &c->views[c->n]);
    return ST_OK;
}

/* GRANT and REVOKE have no one object. */
static void add_address(Cells *c, const CatAddress *a)
{
    add_value(c, a->oid != 0 ? &a->class_id : NULL);
    add_value(c, a->oid != 0 ? &a->oid : NULL);
    add_value(c, a->oid != 0 ? &a->sub : NULL);
}

/* NULL for an object whose catalog has no column for a schema. */
static const char *own_schema(const ObjectIdentity *is)
{
    const CatTableNo table = cat_table_number(is->address.class_id);
    const bool in_table =
        table == CAT_pg_trigger || table == CAT_pg_policy || table == CAT_pg_rewrite || table == CAT_pg_attrdef;
    return in_table ? NULL : is->schema;
}

/* ---- pg_identify_object ---- */

static Status add_quoted(Ctx *cx, Cells *c, const char *name)
{
    StrBuf text;
    strbuf_init(&text, cx->budget);
    catalog_quote(str_from(name != NULL ? name : ""), &text);
    const char *quoted = text.failed ? NULL : arena_strndup(cx->arena, text.p, text.len);
    strbuf_done(&text);
    add_text(c, name != NULL ? quoted : NULL);
    return quoted != NULL ? ST_OK : ctx_nomem(cx, CAT_NAME_MAX);
}

/* The values are the class, the OID and the column. */
static Status identify_given(SysRow *r, const void *const *values, ObjectIdentity *out)
{
    const CatAddress object = {*(const Oid *)values[0], *(const Oid *)values[1], *(const int32_t *)values[2]};
    TRY(sysinfo_identify(r->cx, r->view, object, out));
    return out->type != NULL ? ST_OK
                             : err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED,
                                       "the identity of an object of class %u is not supported", object.class_id);
}

static Status identify_object(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    ObjectIdentity is;
    Cells c = {.n = 0};
    TRY(sys_begin(fx, &r));
    TRY(identify_given(&r, values, &is));
    /* Here a column has its table's name. */
    const CatTableNo table = cat_table_number(is.address.class_id);
    add_text(&c, is.type);
    TRY(add_quoted(r.cx, &c, is.identity != NULL ? own_schema(&is) : NULL));
    TRY(add_quoted(r.cx, &c, is.identity == NULL ? NULL : table == CAT_pg_class ? is.names[1] : is.name));
    add_text(&c, is.identity);
    return srf_add(fx, state, c.values);
}

static Status identify_as_address(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    ObjectIdentity is;
    Cells c = {.n = 0};
    TRY(sys_begin(fx, &r));
    TRY(identify_given(&r, values, &is));
    add_text(&c, is.type);
    if (is.identity != NULL) {
        TRY(add_texts(r.cx, &c, is.names, is.n_names));
        TRY(add_texts(r.cx, &c, is.args, is.n_args));
    }
    return srf_add(fx, state, c.values);
}

/* ---- event triggers ---- */

static Status ddl_commands(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    (void)values;
    TRY(sys_begin(fx, &r));
    const uint8_t in_extension = r.view->creating_extension != 0;
    const DdlEvent *e = r.session->ddl_event;
    if (e == NULL) {
        return sys_fail(&r, ST_EVENT_TRIGGER_PROTOCOL_VIOLATED,
                        "pg_event_trigger_ddl_commands() can only be called in an event trigger function");
    }
    for (size_t i = 0; i < e->n_commands; i++) {
        const DdlObject *o = &e->commands[i];
        Cells c = {.n = 0};
        add_address(&c, &o->is.address);
        add_text(&c, o->tag);
        add_text(&c, o->is.type);
        add_text(&c, own_schema(&o->is));
        add_text(&c, o->is.identity);
        add_value(&c, &in_extension);
        add_value(&c, NULL); /* the command, which only functions in C can read */
        TRY(srf_add(fx, state, c.values));
    }
    return ST_OK;
}

static Status add_dropped(FnCtx *fx, SrfState *state, const DdlObject *o)
{
    Cells c = {.n = 0};
    add_address(&c, &o->is.address);
    add_value(&c, &o->original);
    add_value(&c, &o->normal);
    add_value(&c, &o->is.is_temporary);
    add_text(&c, o->is.type);
    add_text(&c, cat_table_number(o->is.address.class_id) != CAT_pg_rewrite ? o->is.schema : NULL);
    add_text(&c, o->is.name);
    add_text(&c, o->is.identity);
    TRY(add_texts(fx->cx, &c, o->is.names, o->is.n_names));
    TRY(add_texts(fx->cx, &c, o->is.args, o->is.n_args));
    return srf_add(fx, state, c.values);
}

static Status dropped_objects(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    (void)values;
    TRY(sys_begin(fx, &r));
    const DdlEvent *e = r.session->ddl_event;
    if (e == NULL || !e->is_drop) {
        return sys_fail(&r, ST_EVENT_TRIGGER_PROTOCOL_VIOLATED,
                        "pg_event_trigger_dropped_objects() can only be called in a sql_drop event trigger function");
    }
    for (size_t i = 0; i < e->n_dropped; i++) {
        TRY(add_dropped(fx, state, &e->dropped[i]));
    }
    return ST_OK;
}

static Status need_rewrite(SysRow *r, const char *function)
{
    const DdlEvent *e = r->session->ddl_event;
    return e != NULL && e->rewrite.table != 0
               ? ST_OK
               : err_set(r->cx->err, ST_EVENT_TRIGGER_PROTOCOL_VIOLATED,
                         "%s() can only be called in a table_rewrite event trigger function", function);
}

SYS_FN(rewrite_oid)
{
    TRY(need_rewrite(r, "pg_event_trigger_table_rewrite_oid"));
    r->value.i32 = (int32_t)r->session->ddl_event->rewrite.table;
    return ST_OK;
}

SYS_FN(rewrite_reason)
{
    TRY(need_rewrite(r, "pg_event_trigger_table_rewrite_reason"));
    r->value.i32 = r->session->ddl_event->rewrite.reason;
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("pg_event_trigger_table_rewrite_oid", rewrite_oid, FN_READS_SESSION | FN_ANY_ROLE, .since_format = 7),
    SYS("pg_event_trigger_table_rewrite_reason", rewrite_reason, FN_READS_SESSION | FN_ANY_ROLE, .since_format = 7),
};

static const SrfDef srfs[] = {
    {.fn = 3839, .rows = identify_object, .flags = FN_READS_CATALOG}, /* pg_identify_object */
    {.fn = 3382,
     .rows = identify_as_address,
     .flags = FN_READS_CATALOG,
     .since_format = 4},                                                         /* pg_identify_object_as_address */
    {.fn = 4568, .rows = ddl_commands, .flags = FN_READS_SESSION | FN_ANY_ROLE}, /* pg_event_trigger_ddl_commands */
    {.fn = 3566,
     .rows = dropped_objects,
     .flags = FN_READS_SESSION | FN_ANY_ROLE}, /* pg_event_trigger_dropped_objects */
};
const SysList sys_ddl_event_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
