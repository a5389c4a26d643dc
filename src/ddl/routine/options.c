/*
 * ddl/routine/options.c: the options of CREATE FUNCTION and ALTER FUNCTION, as columns of pg_proc.
 */
#include <stdlib.h>

#include "catalog/shard/oid_tape.h"
#include "ddl/routine/routine_ddl.h"
#include "session/access/setting_rights.h"
#include "settings/value.h"

/* ---- SET ---- */

/* In the words in which it is kept, checked as SET would. */
static Status check_setting(Ddl *d, Str name, Str *io_value, char buf[CANONICAL_BYTES])
{
    const SettingId id = setting_find(name);
    SettingValue unused;
    StrBuf canonical;
    if (id == SETTING_COUNT) {
        return memchr(name.p, '.', name.len) != NULL
                   ? ST_OK
                   : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"", name.p);
    }
    if (setting_defs[id].context != SETTING_USER && setting_defs[id].context != SETTING_SUSET) {
        return ddl_fail(d, -1, ST_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be changed now", name.p);
    }
    if (id == SETTING_session_authorization || strncmp(setting_defs[id].name, "transaction_", 12) == 0) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "parameter \"%s\" cannot be set for a function", name.p);
    }
    TRY(session_may_set(d->s, name, SETTING_FOR_OTHERS));
    TRY(setting_canonical(d->s, name, io_value, buf));
    strbuf_init(&canonical, d->cx->budget);
    const Status st = setting_read(&setting_defs[id], *io_value, &canonical, d->cx->err, &unused);
    strbuf_done(&canonical);
    return st;
}

/* "name=value", in the arena. */
static Status setting_entry(Ddl *d, const AstVariableSetStmt *set, const char **out)
{
    const SettingId id = setting_find(set->name);
    char buf[CANONICAL_BYTES];
    StrBuf text;
    strbuf_init(&text, d->cx->budget);
    Status st = ST_OK;
    if (set->kind != AST_SET_CURRENT) {
        st = set_arguments(d->s, set, &text);
    } else if (id == SETTING_COUNT || !setting_defs[id].secret || d->s->superuser) {
        (void)session_show(d->s, set->name, &text); /* check_setting refuses a name that is none */
    } else {
        st = ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to set parameter \"%s\"", set->name.p);
    }
    Str value = text.len > 0 ? strbuf_str(&text) : STR_LIT("");
    st = st == ST_OK ? tape_agree_text(d->cx, d->v, &value) : st; /* FROM CURRENT */
    st = st == ST_OK ? check_setting(d, set->name, &value, buf) : st;
    if (st == ST_OK) {
        *out =
            ddl_text(d, "%s=%.*s", id != SETTING_COUNT ? setting_defs[id].name : set->name.p, (int)value.len, value.p);
        st = *out != NULL ? ST_OK : ST_OUT_OF_MEMORY;
    }
    strbuf_done(&text);
    return st;
}

static Status read_set(Ddl *d, const AstVariableSetStmt *set, HeapValue *io_config)
{
    const char **old = NULL, *entry = NULL;
    uint32_t n_old = 0, n = 0;
    if (set->kind == AST_SET_MULTI) {
        return ddl_unsupported(d, -1, "SET TRANSACTION in the definition of a function");
    }
    TRY(set->kind != AST_SET_RESET_ALL ? catalog_text_array(d->cx, io_config, &old, &n_old) : ST_OK);
    TRY(set->kind == AST_SET_VALUE || set->kind == AST_SET_CURRENT ? setting_entry(d, set, &entry) : ST_OK);
    StrView *entries = ARENA_ARRAY(d->cx->arena, StrView, n_old + 1U);
    if (entries == NULL) {
        return ctx_nomem(d->cx, n_old * sizeof *entries);
    }
    for (uint32_t i = 0; i <= n_old; i++) {
        const bool is_replaced = i == n_old || str_eq_ascii_nocase((Str){old[i], strcspn(old[i], "=")}, set->name);
        const char *kept = is_replaced ? entry : old[i];
        entry = is_replaced ? NULL : entry;
        if (kept != NULL) {
            entries[n++] = strview_make(kept, (uint32_t)strlen(kept));
        }
    }
    *io_config = heap_null();
    return n > 0 ? catalog_array_value(d->cx, OID_TEXT, 1, entries, n, io_config) : ST_OK;
}

/* ---- the others ---- */

static Status read_flag(Ddl *d, const AstDefElem *e, HeapValue *out)
{
    bool is_set = false;
    TRY(ddl_option_bool(d, e, &is_set));
    *out = cat_bool(is_set);
    return ST_OK;
}

static Status read_leakproof(Ddl *d, const AstDefElem *e, HeapValue *out)
{
    TRY(read_flag(d, e, out));
    return out->u8 != 0 ? session_must_be_superuser(d->s, "only superuser can define a leakproof function") : ST_OK;
}

static Status read_volatility(Ddl *d, const AstDefElem *e, HeapValue *out)
{
    Str word;
    TRY(ddl_option_text(d, e, &word));
    *out = cat_char(word.p[0]);
    return ST_OK;
}

static Status read_parallel(Ddl *d, const AstDefElem *e, HeapValue *out)
{
    Str word;
    TRY(ddl_option_text(d, e, &word));
    *out = cat_char(word.p[0]);
    return str_eq(word, STR_LIT("safe")) || str_eq(word, STR_LIT("restricted")) || str_eq(word, STR_LIT("unsafe"))
               ? ST_OK
               : ddl_fail(d, -1, ST_SYNTAX_ERROR, "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE");
}

static Status read_estimate(Ddl *d, const AstDefElem *e, HeapValue *out)
{
    Str number;
    TRY(ddl_option_text(d, e, &number));
    *out = cat_float4(strtof(number.p, NULL));
    return out->f32 > 0 ? ST_OK
                        : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "%s must be positive",
                                   e->name.p[0] == 'c' ? "COST" : "ROWS");
}

static Status read_settings(Ddl *d, const AstDefElem *e, HeapValue *io)
{
    return read_set(d, AST_CAST(e->arg, VariableSetStmt, VARIABLE_SET_STMT), io);
}

static const struct Option {
    const char *name;
    uint8_t column;
    bool of_procedures;
    Status (*read)(Ddl *d, const AstDefElem *e, HeapValue *io); /* NULL: the caller reads it, or it is not built */
} OPTIONS[] = {
    {"as", 0, true, NULL},
    {"language", 0, true, NULL},
    {"transform", 0, true, NULL},
    {"window", 0, false, NULL},
    {"support", 0, false, NULL},
    {"set", pg_proc_proconfig, true, read_settings},
    {"security", pg_proc_prosecdef, true, read_flag},
    {"volatility", pg_proc_provolatile, false, read_volatility},
    {"strict", pg_proc_proisstrict, false, read_flag},
    {"leakproof", pg_proc_proleakproof, false, read_leakproof},
    {"cost", pg_proc_procost, false, read_estimate},
    {"rows", pg_proc_prorows, false, read_estimate},
    {"parallel", pg_proc_proparallel, false, read_parallel},
};

Status routine_read_options(Ddl *d, const AstList *options, HeapValue *io_row, RoutineSource *out_source)
{
    bool seen[ARRAY_LEN(OPTIONS)] = {false};
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        const struct Option *o = OPTIONS;
        while (!str_eq(e->name, str_from(o->name))) {
            o++;
            ASSERT(o < OPTIONS + ARRAY_LEN(OPTIONS)); /* the grammar has no others */
        }
        if (io_row[pg_proc_prokind].u8 == 'p' && !o->of_procedures) {
            return ddl_fail(d, e->node.location, ST_INVALID_FUNCTION_DEFINITION,
                            "invalid attribute in procedure definition");
        }
        if (seen[o - OPTIONS] && o->read != read_settings) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options");
        }
        seen[o - OPTIONS] = true;
        if (o->read != NULL) {
            TRY(o->read(d, e, &io_row[o->column]));
        } else if (str_eq(e->name, STR_LIT("as"))) {
            out_source->as = e;
        } else if (str_eq(e->name, STR_LIT("language"))) {
            out_source->language = e;
        } else {
            return ddl_fail(d, e->node.location, ST_FEATURE_NOT_SUPPORTED,
                            "the option %s of a function is not supported", o->name);
        }
    }
    return io_row[pg_proc_prorows].f32 == 0 || io_row[pg_proc_proretset].u8 != 0
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                          "ROWS is not applicable when function does not return a set");
}
