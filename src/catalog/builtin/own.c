/*
 * catalog/builtin/own.c: the catalog rows of RustDB's own functions and views, derived from their definitions in
 * types/own_functions.def and own_views.def, and those of its roles. The rows are those that initdb makes for
 * PostgreSQL's.
 */
#include <stdarg.h>

#include "base/try.h"
#include "catalog/builtin/rows_int.h"

enum { CLASS_TYPE = 1247, CLASS_FUNCTION = 1255, CLASS_RELATION = 1259, CLASS_RULE = 2618 };
enum { LANGUAGE_INTERNAL = 12 };

#define READ_BY_ALL "{postgres=arwdDxt/postgres,=r/postgres}"
#define READ_BY_ADMIN "{postgres=arwdDxt/postgres}"

typedef struct OwnFunction {
    Oid oid;
    const char *comment;
} OwnFunction;

typedef struct OwnColumn {
    const char *name;
    Oid type;
} OwnColumn;

typedef struct OwnView {
    Oid oid;
    unsigned n_columns;
    const char *name, *acl, *comment;
    const OwnColumn *columns;
} OwnView;

static const OwnFunction functions[] = {
#define OWN_FUNCTION(oid, name, comment, ...) {oid, comment},
#include "types/own_functions.def"
#undef OWN_FUNCTION
};

static const OwnView views[] = {
#define OWN_VIEW(oid, name, readers, comment, query, ...)                                                              \
    {oid,     sizeof((OwnColumn[]){__VA_ARGS__}) / sizeof(OwnColumn),                                                  \
     #name,   readers,                                                                                                 \
     comment, (const OwnColumn[]){__VA_ARGS__}},
#include "catalog/builtin/own_views.def"
#undef OWN_VIEW
};

/* Passes a row, written as for builtin_text_rows, if it belongs to the table that is asked for. */
PRINTF_LIKE(3, 4) static Status row(const BuiltinRows *to, CatTableNo table, const char *format, ...)
{
    StrBuf text;
    va_list args;
    if (table != to->table) {
        return ST_OK;
    }
    strbuf_init(&text, to->cx->budget);
    va_start(args, format);
    strbuf_vprintf(&text, format, args);
    va_end(args);
    strbuf_putc(&text, '\n');
    Status st = text.failed ? ctx_nomem(to->cx, text.len) : builtin_text_rows(to, strbuf_str(&text));
    strbuf_done(&text);
    return st;
}

static char flag(bool value)
{
    return value ? 't' : 'f';
}

/* ---- functions ---- */

/* The fields proargtypes to proargnames. */
static void put_arguments(const FnRow *fn, StrBuf *out)
{
    strbuf_puts(out, "\\e");
    for (unsigned i = 0; i < fn->nargs; i++) {
        strbuf_printf(out, i > 0 ? " %u" : "%u", fn->args[i]);
    }
    if (fn->all_args == NULL) {
        strbuf_puts(out, "|~|~");
    } else {
        for (unsigned i = 0; fn->all_args[i] != 0; i++) {
            strbuf_printf(out, "%s%u", i > 0 ? "," : "|{", fn->all_args[i]);
        }
        for (unsigned i = 0; fn->all_args[i] != 0; i++) {
            strbuf_printf(out, "%s%c", i > 0 ? "," : "}|{", fn->modes[i]);
        }
        strbuf_putc(out, '}');
    }
    if (fn->arg_names == NULL) {
        strbuf_puts(out, "|~");
    } else {
        strbuf_printf(out, "|{%s}", fn->arg_names);
    }
}

static Status function_row(const BuiltinRows *to, const FnRow *fn)
{
    StrBuf arguments;
    strbuf_init(&arguments, to->cx->budget);
    put_arguments(fn, &arguments);
    Status st = arguments.failed
                    ? ctx_nomem(to->cx, arguments.len)
                    : row(to, CAT_pg_proc, "%u|%s|%d|%d|%d|1|%d|%u|0|%c|f|%c|%c|%c|%c|%c|%u|%u|%u|%s|%s|~|%s|~|~|~|~",
                          fn->oid, fn->name, OID_PG_CATALOG, OID_ADMIN, LANGUAGE_INTERNAL, fn->rows, fn->variadic,
                          fn->kind, flag(fn->flags & FN_LEAKPROOF), flag(fn->flags & FN_STRICT),
                          flag(fn->flags & FN_RETSET), fn->volatility, fn->parallel, fn->nargs, fn->ndefaults,
                          fn->rettype, arguments.p, fn->defaults != NULL ? fn->defaults : "~", fn->src);
    strbuf_done(&arguments);
    return st;
}

static Status function_rows(const BuiltinRows *to, const OwnFunction *f)
{
    const AggRow *agg = to->table == CAT_pg_aggregate ? agg_row(f->oid) : NULL;
    TRY(to->table == CAT_pg_proc ? function_row(to, fn_by_oid(f->oid)) : ST_OK);
    TRY(agg != NULL ? row(to, CAT_pg_aggregate, "%u|n|0|0|0|0|0|0|0|0|0|f|f|r|r|%u|%u|0|0|0|~|~", f->oid,
                          agg->sort_operator, agg->trans_type)
                    : ST_OK);
    return row(to, CAT_pg_description, "%u|%d|0|%s", f->oid, CLASS_FUNCTION, f->comment);
}

/* ---- views ---- */

static Status column_row(const BuiltinRows *to, const OwnView *view, unsigned at)
{
    const TypeRow *type = type_by_oid(view->columns[at].type);
    ASSERT(type != NULL);
    return row(to, CAT_pg_attribute, "%u|%s|%u|-1|%d|%u|0|-1|-1|%c|%c|%c|\\e|f|f|f|\\e|\\e|f|t|0|%u|~|~|~|~", view->oid,
               view->columns[at].name, type->oid, type->len, at + 1, flag(type->byval), type->align, type->storage,
               type->collation);
}

/* The numbers in the rows of pg_type are PostgreSQL's functions for arrays and for records. */
static Status view_rows(const BuiltinRows *to, const OwnView *view)
{
    const Oid oid = view->oid, array = oid + 1, type = oid + 2, rule = oid + 3;
    TRY(row(to, CAT_pg_class, "%u|%s|%d|%u|0|%d|0|0|0|0|-1|0|0|f|f|p|v|%u|0|t|f|f|f|f|t|n|f|0|3|1|%s|~|~", oid,
            view->name, OID_PG_CATALOG, type, OID_ADMIN, view->n_columns, view->acl));
    for (unsigned i = 0; i < view->n_columns; i++) {
        TRY(column_row(to, view, i));
    }
    TRY(row(to, CAT_pg_type, "%u|_%s|%d|%d|-1|f|b|A|f|t|,|0|6179|%u|0|750|751|2400|2401|0|0|3816|d|x|f|0|-1|0|0|~|~|~",
            array, view->name, OID_PG_CATALOG, OID_ADMIN, type));
    TRY(row(to, CAT_pg_type, "%u|%s|%d|%d|-1|f|c|C|f|t|,|%u|0|0|%u|2290|2291|2402|2403|0|0|0|d|x|f|0|-1|0|0|~|~|~",
            type, view->name, OID_PG_CATALOG, OID_ADMIN, oid, array));
    TRY(row(to, CAT_pg_rewrite, "%u|" VIEW_RULE "|%u|1|O|t|<>|<>", rule, oid));
    TRY(row(to, CAT_pg_depend, "%d|%u|0|%d|%u|0|i", CLASS_TYPE, array, CLASS_TYPE, type));
    TRY(row(to, CAT_pg_depend, "%d|%u|0|%d|%u|0|i", CLASS_TYPE, type, CLASS_RELATION, oid));
    TRY(row(to, CAT_pg_depend, "%d|%u|0|%d|%u|0|i", CLASS_RULE, rule, CLASS_RELATION, oid));
    TRY(row(to, CAT_pg_init_privs, "%u|%d|0|i|%s", oid, CLASS_RELATION, view->acl));
    return row(to, CAT_pg_description, "%u|%d|0|%s", oid, CLASS_RELATION, view->comment);
}

/* ---- roles ---- */

static Status role_rows(const BuiltinRows *to)
{
    static const struct {
        Oid oid;
        const char *name;
        Oid member_of[4]; /* ends with 0 */
    } roles[] = {
        {ROLE_READONLY, "pg_readonly", {0}},
        {ROLE_REGULAR, "pg_regular", {ROLE_READONLY}},
        {ROLE_DEVELOPER, "pg_developer", {ROLE_REGULAR, ROLE_MONITOR}},
        {ROLE_ADMINISTRATOR, "pg_administrator", {ROLE_DEVELOPER, ROLE_SIGNAL_BACKEND, ROLE_CHECKPOINT}},
        {ROLE_MAINTAIN, "pg_maintain", {0}},
        {ROLE_FORMER_OWNER, "pg_former_owner", {0}},
        /* Dumps of PostgreSQL 16 to 18 grant these. They allow nothing here. */
        {16076, "pg_create_subscription", {0}},
        {16077, "pg_use_reserved_connections", {0}},
        {16078, "pg_signal_autovacuum_worker", {0}},
    };
    for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
        TRY(row(to, CAT_pg_authid, "%u|%s|f|t|f|f|f|f|f|-1|~|~", roles[i].oid, roles[i].name));
        for (const Oid *of = roles[i].member_of; *of != 0; of++) {
            TRY(row(to, CAT_pg_auth_members, "%u|%u|%d|f", *of, roles[i].oid, OID_ADMIN));
        }
    }
    return ST_OK;
}

/* ---- collations ---- */

/* Those that initdb finds on a system with the usual locales. A new locale goes at the end: the OIDs follow this order. Then those of PostgreSQL 16 to 18. */
static Status libc_collation_rows(const BuiltinRows *to)
{
    enum { FIRST_OID = 14500 };
    static const char locales[][6] = {"bg_BG", "ca_ES", "cs_CZ", "da_DK", "de_AT", "de_CH", "de_DE", "el_GR", "en_AU",
                                      "en_CA", "en_GB", "en_IE", "en_IN", "en_NZ", "en_US", "es_AR", "es_ES", "es_MX",
                                      "et_EE", "fi_FI", "fr_BE", "fr_CA", "fr_CH", "fr_FR", "he_IL", "hr_HR", "hu_HU",
                                      "id_ID", "is_IS", "it_IT", "ja_JP", "ko_KR", "lt_LT", "lv_LV", "nb_NO", "nl_BE",
                                      "nl_NL", "pl_PL", "pt_BR", "pt_PT", "ro_RO", "ru_RU", "sk_SK", "sl_SI", "sr_RS",
                                      "sv_SE", "th_TH", "tr_TR", "uk_UA", "vi_VN", "zh_CN", "zh_TW"};
    for (unsigned i = 0; i < 2 * ARRAY_LEN(locales); i++) {
        const char *name = locales[i / 2];
        TRY(row(to, CAT_pg_collation, "%u|%s%s|%d|%d|c|t|6|%s.utf8|%s.utf8|~|~", FIRST_OID + i, name,
                i % 2 == 0 ? ".utf8" : "", OID_PG_CATALOG, OID_ADMIN, name, name));
    }
    TRY(row(to, CAT_pg_collation, "16230|pg_c_utf8|%d|%d|c|t|6|C.utf8|C.utf8|~|~", OID_PG_CATALOG, OID_ADMIN));
    TRY(row(to, CAT_pg_collation, "15880|pg_unicode_fast|%d|%d|c|t|6|PG_UNICODE_FAST|PG_UNICODE_FAST|~|~",
            OID_PG_CATALOG, OID_ADMIN));
    return row(to, CAT_pg_collation, "16231|unicode|%d|%d|i|t|-1|~|~|und|~", OID_PG_CATALOG, OID_ADMIN);
}

Status builtin_own_rows(const BuiltinRows *to)
{
    TRY(libc_collation_rows(to));
    TRY(role_rows(to));
    for (size_t i = 0; i < ARRAY_LEN(functions); i++) {
        TRY(function_rows(to, &functions[i]));
    }
    for (size_t i = 0; i < ARRAY_LEN(views); i++) {
        TRY(view_rows(to, &views[i]));
    }
    return ST_OK;
}
