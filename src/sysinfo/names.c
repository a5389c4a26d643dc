/*
 * sysinfo/names.c: names of types, roles and encodings; to_reg*: OIDs of names that may not exist.
 */
#include <stdio.h>

#include "sysinfo/sysinfo_int.h"

/* ---- types ---- */

/* Not strict: without a typmod char is "character", with -1 it is "bpchar" (and bit likewise), as psql relies on. */
SYS_FN(format_type)
{
    if (r->args[0] == NULL) {
        return sys_null(r);
    }
    Oid type = sys_oid(r, 0);
    int32_t typmod = r->args[1] != NULL ? sys_i32(r, 1) : -1;
    Oid scalar = type_element(type) != 0 ? type_element(type) : type;
    if (r->args[1] != NULL && typmod < 0 && (scalar == OID_BPCHAR || scalar == OID_BIT)) {
        strbuf_printf(&r->text, "%s%s", scalar == OID_BIT ? "\"bit\"" : "bpchar", scalar != type ? "[]" : "");
        return ST_OK;
    }
    return catalog_format_type(r->cx, r->view, type, typmod, &r->text);
}

SYS_FN(type_of_argument)
{
    r->value.oid = type_declared(&r->fx->call->args[0]);
    return ST_OK;
}

/* ---- roles ---- */

SYS_FN(user_by_id)
{
    return sys_put_role(r, sys_oid(r, 0), &r->text);
}

/* ---- names to OIDs ---- */

/* As the cast to the reg type, but NULL for what does not exist. Wrong syntax stays an error. */
SYS_FN(to_reg)
{
    const NameHooks *names = r->fx->facts->names;
    Str text = sys_str(r, 0);
    if (names == NULL) {
        return sys_null(r);
    }
    Status st = names->reg_in(names->arg, r->fx, r->fx->call->result.oid, text, &r->value.oid);
    switch (st) {
    case ST_UNDEFINED_TABLE:
    case ST_UNDEFINED_OBJECT:
    case ST_UNDEFINED_FUNCTION:
    case ST_AMBIGUOUS_FUNCTION:
    case ST_INVALID_SCHEMA_NAME: err_clear(r->cx->err); return sys_null(r);
    default: return st;
    }
}

/* text::regclass: the function behind the cast. */
SYS_FN(text_regclass)
{
    const NameHooks *names = r->fx->facts->names;
    return names == NULL
               ? sys_fail(r, ST_FEATURE_NOT_SUPPORTED, "names of relations outside of a session are not supported")
               : names->reg_in(names->arg, r->fx, OID_REGCLASS, sys_str(r, 0), &r->value.oid);
}

/* information_schema's specific names: "name_oid", the name cut so that both fit. */
SYS_FN(name_with_oid)
{
    char suffix[16];
    Str name = sys_str(r, 0);
    int len = snprintf(suffix, sizeof suffix, "_%u", sys_oid(r, 1));
    strbuf_append(&r->text, name.p, utf8_clip(name.p, name.len, CAT_NAME_MAX - (size_t)len));
    strbuf_puts(&r->text, suffix);
    return ST_OK;
}

/* ---- encodings ---- */

/* PostgreSQL's numbers. Only UTF8 can be a database's; all can stand in catalogs and be asked for. */
static const char *const encodings[] = {
    "SQL_ASCII",     "EUC_JP",  "EUC_CN",  "EUC_KR",  "EUC_TW",     "EUC_JIS_2004", "UTF8",
    "MULE_INTERNAL", "LATIN1",  "LATIN2",  "LATIN3",  "LATIN4",     "LATIN5",       "LATIN6",
    "LATIN7",        "LATIN8",  "LATIN9",  "LATIN10", "WIN1256",    "WIN1258",      "WIN866",
    "WIN874",        "KOI8R",   "WIN1251", "WIN1252", "ISO_8859_5", "ISO_8859_6",   "ISO_8859_7",
    "ISO_8859_8",    "WIN1250", "WIN1253", "WIN1254", "WIN1255",    "WIN1257",      "KOI8U",
    "SJIS",          "BIG5",    "GBK",     "UHC",     "GB18030",    "JOHAB",        "SHIFT_JIS_2004",
};
static const struct Alias {
    const char *name;
    int32_t encoding;
} aliases[] = {{"unicode", 6},      {"iso88591", 8},     {"iso88592", 9},     {"iso88593", 10},
               {"iso88594", 11},    {"iso88599", 12},    {"iso885910", 13},   {"iso885913", 14},
               {"iso885914", 15},   {"iso885915", 16},   {"iso885916", 17},   {"win", 23},
               {"windows1251", 23}, {"windows1252", 24}, {"windows1250", 29}, {"koi8", 22}};

SYS_FN(encoding_to_char)
{
    int32_t e = sys_i32(r, 0);
    strbuf_puts(&r->text, e >= 0 && e < (int32_t)ARRAY_LEN(encodings) ? encodings[e] : "");
    return ST_OK;
}

/* Letters and digits only, in lower case. */
static Str clean_name(Str name, char *buf, size_t cap)
{
    size_t n = 0;
    for (size_t i = 0; i < name.len && n < cap; i++) {
        char c = name.p[i];
        if ((c >= '0' && c <= '9') || (c >= 'a' && c <= 'z')) {
            buf[n++] = c;
        } else if (c >= 'A' && c <= 'Z') {
            buf[n++] = (char)(c + 'a' - 'A');
        }
    }
    return (Str){buf, n};
}

SYS_FN(char_to_encoding)
{
    char wanted[CAT_NAME_MAX], have[CAT_NAME_MAX];
    Str name = clean_name(sys_str(r, 0), wanted, sizeof wanted);
    r->value.i32 = -1;
    for (size_t i = 0; i < ARRAY_LEN(encodings); i++) {
        if (str_eq(name, clean_name(str_from(encodings[i]), have, sizeof have))) {
            r->value.i32 = (int32_t)i;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(aliases); i++) {
        if (str_eq(name, str_from(aliases[i].name))) {
            r->value.i32 = aliases[i].encoding;
        }
    }
    return ST_OK;
}

/* Bytes of a character at most. */
SYS_FN(encoding_max_length)
{
    static const uint8_t many[] = {1, 3, 3, 3, 4, 3, 4, 4}; /* those before LATIN1 */
    int32_t e = sys_i32(r, 0);
    if (e < 0 || e >= (int32_t)ARRAY_LEN(encodings)) {
        return sys_null(r);
    }
    r->value.i32 = e < (int32_t)ARRAY_LEN(many) ? many[e] : e < 35 ? 1 : e == 39 ? 4 : e == 40 ? 3 : 2;
    return ST_OK;
}

SYS_FN(database_encoding)
{
    strbuf_puts(&r->text, "UTF8");
    return ST_OK;
}

SYS_FN(client_encoding)
{
    bool found;
    return r->session->setting(r->session->arg, r->cx, STR_LIT("client_encoding"), &r->text, &found);
}

static const KernelDef kernels[] = {
    SYS("format_type", format_type),
    SYS("nameconcatoid", name_with_oid),
    SYS("pg_encoding_max_length_sql", encoding_max_length),
    SYS("pg_typeof", type_of_argument),
    SYS("pg_get_userbyid", user_by_id),
    SYS("to_regclass", to_reg),
    SYS("to_regtype", to_reg),
    SYS("to_regproc", to_reg),
    SYS("to_regprocedure", to_reg),
    SYS("to_regoper", to_reg),
    SYS("to_regoperator", to_reg),
    SYS("to_regnamespace", to_reg),
    SYS("to_regrole", to_reg),
    SYS("to_regcollation", to_reg),
    SYS("text_regclass", text_regclass),
    SYS("PG_encoding_to_char", encoding_to_char),
    SYS("PG_char_to_encoding", char_to_encoding),
    SYS("getdatabaseencoding", database_encoding),
    SYS("pg_client_encoding", client_encoding),
};
const SysList sys_names_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
