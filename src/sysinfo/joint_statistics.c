/*
 * sysinfo/joint_statistics.c: pg_get_statisticsobjdef and its kin, pg_mcv_list_items.
 */
#include "bind/bind.h"
#include "catalog/statistics/joint_statistics.h"

#include "sysinfo/sysinfo_int.h"

/* ---- definitions ---- */

static void put_kinds(unsigned kinds, StrBuf *out)
{
    const char *before = " (";
    for (unsigned k = 0; k < JOINT_KINDS; k++) {
        if ((kinds >> k & 1) != 0) {
            strbuf_printf(out, "%s%s", before, joint_kind_names[k]);
            before = ", ";
        }
    }
    strbuf_putc(out, ')');
}

/* Takes the next of the stored expressions, as pg_get_expr shows it. */
static Status next_shown(SysRow *r, const CatRelation *rel, Str *io_list, bool pretty, Str *out)
{
    const BindCatalog catalog = bind_catalog(r->view);
    const BindEnv env = {.catalog = &catalog, .registry = r->fx->call->registry, .facts = r->fx->facts};
    return bind_shown(r->cx, &env, rel, sys_next_expression(io_list), pretty, out);
}

/* A simple call of a function needs no parentheses of its own. */
static bool is_call(Str text)
{
    const size_t name = strspn(text.p, "abcdefghijklmnopqrstuvwxyz0123456789_.");
    const char *closes = memchr(text.p, ')', text.len);
    return name > 0 && name < text.len && text.p[name] == '(' && closes == text.p + text.len - 1;
}

static Status put_columns(SysRow *r, const CatJointDefinition *of)
{
    CatRelation *rel = NULL;
    TRY(catalog_relation(r->cx, r->view, of->table, &rel));
    for (unsigned i = 0; i < of->n_columns; i++) {
        strbuf_puts(&r->text, i > 0 ? ", " : "");
        catalog_quote(str_from(rel->columns[of->attnums[i] - 1].name), &r->text);
    }
    Status st = ST_OK;
    for (Str list = of->expressions, text = {0}; list.len > 0 && st == ST_OK;) {
        strbuf_puts(&r->text, of->n_columns > 0 || text.p != NULL ? ", " : "");
        st = next_shown(r, rel, &list, true, &text);
        if (st == ST_OK) {
            strbuf_printf(&r->text, is_call(text) ? "%.*s" : "(%.*s)", (int)text.len, text.p);
        }
    }
    catalog_release(rel);
    return st;
}

static Status put_definition(SysRow *r, bool whole)
{
    CatJointDefinition of;
    CatRow row;
    bool found = false;
    TRY(sys_find(r, pg_statistic_ext_oid_index, sys_oid(r, 0), &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    joint_read_definition(row.values, &of);
    if (!whole) {
        return put_columns(r, &of);
    }
    strbuf_puts(&r->text, "CREATE STATISTICS ");
    TRY(sys_put_qualified(r, cat_get_oid(&row.values[pg_statistic_ext_stxnamespace]),
                          cat_get_str(&row.values[pg_statistic_ext_stxname]), &r->text));
    if (of.kinds != JOINT_ALL_KINDS && of.kinds != 0) {
        put_kinds(of.kinds, &r->text);
    }
    strbuf_puts(&r->text, " ON ");
    TRY(put_columns(r, &of));
    strbuf_puts(&r->text, " FROM ");
    return catalog_relation_text(r->cx, r->view, of.table, &r->text, &found);
}

SYS_FN(get_definition)
{
    return put_definition(r, true);
}

SYS_FN(get_columns)
{
    return put_definition(r, false);
}

static Status list_expressions(SysRow *r, const CatRelation *rel, Str list)
{
    ArrayBuilder texts;
    array_builder_init(&texts, r->cx->arena, OID_TEXT);
    for (Str text = {0}; list.len > 0;) {
        TRY(next_shown(r, rel, &list, false, &text));
        const StrView view = strview_make(text.p, (uint32_t)text.len);
        TRY(array_builder_add(&texts, &view, true) ? ST_OK : ctx_nomem(r->cx, text.len));
    }
    return sys_set_array(r, &texts);
}

SYS_FN(get_expressions)
{
    CatJointDefinition of = {0};
    CatRelation *rel = NULL;
    CatRow row;
    TRY(sys_find(r, pg_statistic_ext_oid_index, sys_oid(r, 0), &row));
    if (row.values != NULL) {
        joint_read_definition(row.values, &of);
    }
    if (of.expressions.len == 0) {
        return sys_null(r);
    }
    TRY(catalog_relation(r->cx, r->view, of.table, &rel));
    const Status st = list_expressions(r, rel, of.expressions);
    catalog_release(rel);
    return st;
}

/* ---- pg_mcv_list_items ---- */

static Status add_text(SysRow *r, const ArrayView *column, uint32_t i, ArrayBuilder *texts)
{
    uint64_t value[2] VALUE_ALIGNED;
    ValueType type;
    StrBuf text;
    if (array_is_null(column, i)) {
        return array_builder_add(texts, NULL, false) ? ST_OK : ctx_nomem(r->cx, sizeof value);
    }
    TRY(catalog_value_type(r->cx, r->view, column->elem, -1, &type));
    array_element(column, i, value);
    strbuf_init(&text, r->cx->budget);
    Status st = type_out(r->fx, &type, value, &text);
    const StrView view = strview_make(text.len > 0 ? text.p : "", (uint32_t)text.len);
    if (st == ST_OK && (text.failed || !array_builder_add(texts, &view, true))) {
        st = ctx_nomem(r->cx, text.len);
    }
    strbuf_done(&text);
    return st;
}

static Status add_item(SysRow *r, SrfState *state, const JointCommon *common, uint32_t i)
{
    ArrayBuilder texts, nulls;
    StrView text_array, null_array;
    double fraction = 0, base = 0;
    array_builder_init(&texts, r->cx->arena, OID_TEXT);
    array_builder_init(&nulls, r->cx->arena, OID_BOOL);
    for (unsigned c = 0; c < common->n_columns; c++) {
        const uint8_t is_null = array_is_null(&common->values[c], i);
        TRY(array_builder_add(&nulls, &is_null, true) ? add_text(r, &common->values[c], i, &texts)
                                                      : ctx_nomem(r->cx, 1));
    }
    TRY(array_builder_finish(&texts, r->cx, r->cx->arena, &text_array));
    TRY(array_builder_finish(&nulls, r->cx, r->cx->arena, &null_array));
    array_element(&common->fractions, i, &fraction);
    array_element(&common->base_fractions, i, &base);
    return srf_add(r->fx, state, (const void *[]){&i, &text_array, &null_array, &fraction, &base});
}

static Status list_items(FnCtx *fx, SrfState *state, const void *const *values)
{
    JointCommon common;
    SysRow r;
    TRY(sys_begin(fx, &r));
    joint_read_common(strview_str(values[0]), &common);
    for (uint32_t i = 0; common.n_columns > 0 && i < common.fractions.n; i++) {
        TRY(add_item(&r, state, &common, i));
    }
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("pg_get_statisticsobjdef", get_definition, FN_READS_CATALOG),
    SYS("pg_get_statisticsobjdef_columns", get_columns, FN_READS_CATALOG),
    SYS("pg_get_statisticsobjdef_expressions", get_expressions, FN_READS_CATALOG),
};
static const SrfDef srfs[] = {{.fn = 3427, .rows = list_items, .flags = FN_READS_CATALOG}};
const SysList sys_joint_statistics_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
