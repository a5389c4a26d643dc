/*
 * sysinfo/function.c: signatures of functions as SQL shows them, from their pg_proc rows.
 */
#include <stdio.h>

#include "bind/routine/routine.h"
#include "catalog/objects/routine.h"
#include "sysinfo/sysinfo_int.h"

/* What pg_proc says of the arguments. */
typedef struct Arguments {
    const HeapValue *row;
    ArrayView inputs; /* oidvector */
    ArrayView all;    /* with OUT ones; n = 0: only inputs */
    ArrayView modes;
    ArrayView names;
    Str defaults; /* expressions of the last inputs, ", " between */
    uint32_t n_defaults;
} Arguments;

static Status arguments(SysRow *r, Oid fn, Arguments *out)
{
    CatRow row;
    TRY(sys_find(r, pg_proc_oid_index, fn, &row));
    *out = (Arguments){.row = row.values};
    if (row.values != NULL) {
        sys_array_of(&row.values[pg_proc_proargtypes], &out->inputs);
        sys_array_of(&row.values[pg_proc_proallargtypes], &out->all);
        sys_array_of(&row.values[pg_proc_proargmodes], &out->modes);
        sys_array_of(&row.values[pg_proc_proargnames], &out->names);
        if (row.values[pg_proc_proargdefaults].state == HEAP_PRESENT) {
            out->defaults = cat_get_str(&row.values[pg_proc_proargdefaults]);
            out->n_defaults = row.values[pg_proc_pronargdefaults].u16;
        }
    }
    return ST_OK;
}

static uint32_t count(const Arguments *a)
{
    return a->all.n > 0 ? a->all.n : a->inputs.n;
}

static Oid type_at(const Arguments *a, uint32_t i)
{
    Oid type;
    array_element(a->all.n > 0 ? &a->all : &a->inputs, i, &type);
    return type;
}

static char mode_at(const Arguments *a, uint32_t i)
{
    uint8_t mode = 'i';
    if (i < a->modes.n) {
        array_element(&a->modes, i, &mode);
    }
    return (char)mode;
}

static Str name_at(const Arguments *a, uint32_t i, StrView *keep)
{
    if (i >= a->names.n) {
        return (Str){0};
    }
    array_element(&a->names, i, keep);
    return strview_str(keep);
}

static bool is_input(char mode)
{
    return mode == 'i' || mode == 'b' || mode == 'v';
}

/* One argument as in CREATE FUNCTION. */
static Status put_argument(SysRow *r, const Arguments *a, uint32_t i, StrBuf *sb)
{
    StrView keep;
    Str name = name_at(a, i, &keep);
    char mode = mode_at(a, i);
    strbuf_puts(sb, mode == 'i' && a->row[pg_proc_prokind].u8 == 'p' ? "IN " : "");
    strbuf_puts(sb, mode == 'o' ? "OUT " : mode == 'b' ? "INOUT " : mode == 'v' ? "VARIADIC " : "");
    if (name.len > 0) {
        catalog_quote(name, sb);
        strbuf_putc(sb, ' ');
    }
    return sys_put_type(r, type_at(a, i), sb);
}

typedef struct Wanted {
    bool table; /* the columns of RETURNS TABLE alone */
    bool defaults;
} Wanted;

/* Arguments in order; an ordered-set aggregate's direct ones before ORDER BY. */
static Status put_arguments(SysRow *r, const Arguments *a, Wanted w, StrBuf *sb)
{
    const AggRow *agg = a->row[pg_proc_prokind].u8 == 'a' ? agg_row(cat_get_oid(&a->row[pg_proc_oid])) : NULL;
    int32_t direct = agg != NULL && agg->kind != 'n' ? agg->direct_args : -1;
    uint32_t printed = 0, inputs = 0;
    Str defaults = a->defaults;
    for (uint32_t i = 0; i < count(a); i++) {
        char mode = mode_at(a, i);
        inputs += is_input(mode);
        Str value = {0};
        if (is_input(mode) && inputs + a->n_defaults > a->inputs.n) {
            value = sys_next_expression(&defaults);
        }
        if ((mode == 't') != w.table) {
            continue;
        }
        if (direct >= 0 && printed == (uint32_t)direct) {
            strbuf_puts(sb, printed > 0 ? " ORDER BY " : "ORDER BY ");
        } else {
            strbuf_puts(sb, printed > 0 ? ", " : "");
        }
        TRY(put_argument(r, a, i, sb));
        if (w.defaults && value.len > 0) {
            strbuf_puts(sb, " DEFAULT ");
            TRY(sys_put_expression(r, value, sb));
        }
        printed++;
        /* A hypothetical-set aggregate over "any" shows its variadic argument on both sides. */
        if (direct >= 0 && printed == (uint32_t)direct && i + 1 == count(a)) {
            i--;
        }
    }
    return ST_OK;
}

SYS_SQL_FN(show_arguments)
{
    Arguments a;
    TRY(arguments(r, sys_oid(r, 0), &a));
    return a.row == NULL ? sys_null(r) : put_arguments(r, &a, (Wanted){.defaults = true}, &r->text);
}

SYS_FN(show_identity)
{
    Arguments a;
    TRY(arguments(r, sys_oid(r, 0), &a));
    return a.row == NULL ? sys_null(r) : put_arguments(r, &a, (Wanted){0}, &r->text);
}

static Status put_result(SysRow *r, const Arguments *a, StrBuf *sb)
{
    bool table = false;
    for (uint32_t i = 0; i < a->modes.n; i++) {
        table |= mode_at(a, i) == 't';
    }
    if (table) {
        strbuf_puts(sb, "TABLE(");
        TRY(put_arguments(r, a, (Wanted){.table = true}, sb));
        strbuf_putc(sb, ')');
        return ST_OK;
    }
    strbuf_puts(sb, a->row[pg_proc_proretset].u8 ? "SETOF " : "");
    return sys_put_type(r, cat_get_oid(&a->row[pg_proc_prorettype]), sb);
}

SYS_FN(show_result)
{
    Arguments a;
    TRY(arguments(r, sys_oid(r, 0), &a));
    return a.row == NULL || a.row[pg_proc_prokind].u8 == 'p' ? sys_null(r) : put_result(r, &a, &r->text);
}

SYS_SQL_FN(show_default)
{
    Arguments a;
    uint32_t inputs = 0;
    int32_t wanted = sys_i32(r, 1);
    TRY(arguments(r, sys_oid(r, 0), &a));
    if (a.row == NULL || wanted < 1 || wanted > (int32_t)count(&a) || !is_input(mode_at(&a, (uint32_t)wanted - 1))) {
        return sys_null(r);
    }
    for (int32_t i = 0; i < wanted; i++) {
        inputs += is_input(mode_at(&a, (uint32_t)i));
    }
    if (inputs + a.n_defaults <= a.inputs.n) {
        return sys_null(r);
    }
    Str value = {0};
    for (uint32_t i = a.inputs.n - a.n_defaults; i < inputs; i++) {
        value = sys_next_expression(&a.defaults);
    }
    return sys_put_expression(r, value, &r->text);
}

/* ---- the whole definition ---- */

static Status put_properties(SysRow *r, const HeapValue *row, StrBuf *sb)
{
    char volatility = (char)row[pg_proc_provolatile].u8, parallel = (char)row[pg_proc_proparallel].u8;
    size_t before = sb->len;
    strbuf_puts(sb, row[pg_proc_prokind].u8 == 'w' ? " WINDOW" : "");
    strbuf_puts(sb, volatility == 'i' ? " IMMUTABLE" : volatility == 's' ? " STABLE" : "");
    strbuf_puts(sb, parallel == 's' ? " PARALLEL SAFE" : parallel == 'r' ? " PARALLEL RESTRICTED" : "");
    strbuf_puts(sb, row[pg_proc_proisstrict].u8 ? " STRICT" : "");
    strbuf_puts(sb, row[pg_proc_prosecdef].u8 ? " SECURITY DEFINER" : "");
    strbuf_puts(sb, row[pg_proc_proleakproof].u8 ? " LEAKPROOF" : "");
    float cost = row[pg_proc_procost].f32, rows = row[pg_proc_prorows].f32;
    Oid language = cat_get_oid(&row[pg_proc_prolang]);
    if (cost != (language == 12 || language == 13 ? 1.0f : 100.0f)) { /* internal and C functions cost 1 */
        strbuf_printf(sb, " COST %g", (double)cost);
    }
    if (rows > 0 && rows != 1000.0f) {
        strbuf_printf(sb, " ROWS %g", (double)rows);
    }
    Oid support = cat_get_oid(&row[pg_proc_prosupport]);
    if (support != 0) {
        bool found;
        strbuf_puts(sb, " SUPPORT ");
        TRY(r->fx->facts->names->reg_out(r->fx->facts->names->arg, r->fx, OID_REGPROC, support, sb, &found));
    }
    strbuf_puts(sb, sb->len > before ? "\n" : "");
    return ST_OK;
}

static void put_literal(Str text, StrBuf *sb)
{
    strbuf_putc(sb, '\'');
    for (size_t i = 0; i < text.len; i++) {
        strbuf_puts(sb, text.p[i] == '\'' ? "'" : "");
        strbuf_putc(sb, text.p[i]);
    }
    strbuf_putc(sb, '\'');
}

/* A list of names, as search_path has it, becomes a literal for each. */
static void put_name_list(const char *list, StrBuf *sb)
{
    bool quoted = false;
    strbuf_putc(sb, '\'');
    for (const char *c = list; *c != '\0'; c++) {
        if (*c == '"' && !(quoted && c[1] == '"')) {
            quoted = !quoted;
        } else if (*c == ',' && !quoted) {
            strbuf_puts(sb, "', '");
        } else if (*c != ' ' || quoted) {
            c += *c == '"';
            strbuf_puts(sb, *c == '\'' ? "'" : "");
            strbuf_putc(sb, *c);
        }
    }
    strbuf_putc(sb, '\'');
}

static Status put_settings(SysRow *r, const HeapValue *row, StrBuf *sb)
{
    const char **settings = NULL;
    uint32_t n = 0;
    TRY(catalog_text_array(r->cx, &row[pg_proc_proconfig], &settings, &n));
    for (uint32_t i = 0; i < n; i++) {
        const Str name = {settings[i], strcspn(settings[i], "=")};
        const char *value = name.p + name.len + (name.p[name.len] != '\0');
        strbuf_puts(sb, " SET ");
        catalog_quote(name, sb);
        strbuf_puts(sb, " TO ");
        if (str_eq(name, STR_LIT("search_path")) || str_eq(name, STR_LIT("temp_tablespaces"))) {
            put_name_list(value, sb);
        } else {
            put_literal(str_from(value), sb);
        }
        strbuf_putc(sb, '\n');
    }
    return ST_OK;
}

/* Those of built-in functions are stored as they are shown. */
static Status put_sql_body(SysRow *r, const HeapValue *row, StrBuf *sb)
{
    const Str body = cat_get_str(&row[pg_proc_prosqlbody]);
    const BindCatalog catalog = bind_catalog(r->view);
    const BindEnv env = {.catalog = &catalog, .registry = r->fx->call->registry, .facts = r->fx->facts};
    const UserFn *u = NULL;
    if (cat_get_oid(&row[pg_proc_oid]) < OID_FIRST_NORMAL) {
        strbuf_append(sb, body.p, body.len);
        return ST_OK;
    }
    TRY(catalog_routine_of_row(r->cx, r->view, row, &u));
    return bind_body_shown(r->cx, &env, u, body, sb);
}

/* The body between dollar quotes that it does not contain. */
static void put_body(Str source, const char *tag, StrBuf *sb)
{
    char quote[64];
    snprintf(quote, sizeof quote, "$%s", tag);
    for (size_t n = strlen(quote); n + 2 < sizeof quote && memmem(source.p, source.len, quote, n) != NULL; n++) {
        quote[n] = 'x';
        quote[n + 1] = '\0';
    }
    strbuf_printf(sb, "%s$", quote);
    strbuf_append(sb, source.p, source.len);
    strbuf_printf(sb, "%s$\n", quote);
}

SYS_SQL_FN(show_definition)
{
    Arguments a;
    CatRow language;
    TRY(arguments(r, sys_oid(r, 0), &a));
    if (a.row == NULL) {
        return sys_null(r);
    }
    Str name = cat_get_str(&a.row[pg_proc_proname]);
    bool procedure = a.row[pg_proc_prokind].u8 == 'p';
    if (a.row[pg_proc_prokind].u8 == 'a') {
        return err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "\"%.*s\" is an aggregate function", (int)name.len, name.p);
    }
    strbuf_printf(&r->text, "CREATE OR REPLACE %s ", procedure ? "PROCEDURE" : "FUNCTION");
    TRY(sys_put_qualified(r, cat_get_oid(&a.row[pg_proc_pronamespace]), name, &r->text));
    strbuf_putc(&r->text, '(');
    TRY(put_arguments(r, &a, (Wanted){.defaults = true}, &r->text));
    strbuf_puts(&r->text, ")\n");
    if (!procedure) {
        strbuf_puts(&r->text, " RETURNS ");
        TRY(put_result(r, &a, &r->text));
        strbuf_putc(&r->text, '\n');
    }
    TRY(sys_find(r, pg_language_oid_index, cat_get_oid(&a.row[pg_proc_prolang]), &language));
    strbuf_puts(&r->text, " LANGUAGE ");
    if (language.values != NULL) {
        catalog_quote(cat_get_str(&language.values[pg_language_lanname]), &r->text);
    }
    strbuf_putc(&r->text, '\n');
    TRY(put_properties(r, a.row, &r->text));
    TRY(put_settings(r, a.row, &r->text));
    if (a.row[pg_proc_prosqlbody].state == HEAP_PRESENT) {
        TRY(put_sql_body(r, a.row, &r->text));
        strbuf_putc(&r->text, '\n');
        return ST_OK;
    }
    strbuf_puts(&r->text, "AS ");
    if (a.row[pg_proc_probin].state == HEAP_PRESENT) { /* the name of an extension, which has no quote in it */
        const Str library = cat_get_str(&a.row[pg_proc_probin]);
        strbuf_printf(&r->text, "'%.*s', ", (int)library.len, library.p);
    }
    put_body(cat_get_str(&a.row[pg_proc_prosrc]), procedure ? "procedure" : "function", &r->text);
    return ST_OK;
}

SYS_SQL_FN(show_sql_body)
{
    CatRow row;
    TRY(sys_find(r, pg_proc_oid_index, sys_oid(r, 0), &row));
    if (row.values == NULL || row.values[pg_proc_prosqlbody].state != HEAP_PRESENT) {
        return sys_null(r);
    }
    return put_sql_body(r, row.values, &r->text);
}

static const KernelDef kernels[] = {
    SYS("pg_get_function_arguments", show_arguments, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_function_identity_arguments", show_identity, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_function_result", show_result, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_function_arg_default", show_default, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_functiondef", show_definition, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_function_sqlbody", show_sql_body, FN_READS_CATALOG | FN_ANY_ROLE),
};
const SysList sys_function_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
