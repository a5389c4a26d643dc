/*
 * sysinfo/names.c: names of types, roles and encodings; to_reg*: OIDs of names that may not exist.
 */
#include <stdio.h>

#include "base/text/encoding_name.h"
#include "catalog/type_text.h"
#include "sysinfo/sysinfo_int.h"
#include "types/text/database_bytes.h"

/* ---- types ---- */

/* Not strict: without a typmod char is "character", with -1 it is "bpchar" (and bit likewise), as psql relies on. */
SYS_FN(format_type)
{
    if (r->args[0] == NULL) {
        return sys_null(r);
    }
    Oid type = sys_oid(r, 0);
    return r->args[1] != NULL ? catalog_format_exact_type(r->cx, r->view, type, sys_i32(r, 1), &r->text)
                              : catalog_format_type(r->cx, r->view, type, -1, &r->text);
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

SYS_FN(encoding_to_char)
{
    int32_t e = sys_i32(r, 0);
    strbuf_puts(&r->text, e >= 0 && e < ENC_COUNT ? encoding_name((Encoding)e) : "");
    return ST_OK;
}

SYS_FN(char_to_encoding)
{
    Encoding e;
    r->value.i32 = encoding_find(sys_str(r, 0), &e) ? (int32_t)e : -1;
    return ST_OK;
}

/* Bytes of a character at most. */
SYS_FN(encoding_max_length)
{
    int32_t e = sys_i32(r, 0);
    if (e < 0 || e >= ENC_COUNT) {
        return sys_null(r);
    }
    r->value.i32 = (int32_t)encoding_char_bytes_max((Encoding)e);
    return ST_OK;
}

SYS_FN(database_encoding)
{
    strbuf_puts(&r->text, encoding_name(byte_encoding_id(fn_encoding(r->fx))));
    return ST_OK;
}

SYS_FN(client_encoding)
{
    bool found;
    return r->session->setting(r->session->arg, r->cx, STR_LIT("client_encoding"), &r->text, &found);
}

SYS_FN(types_of_vector)
{
    ArrayView types;
    array_view(r->args[0], &types);
    for (uint32_t i = 0; i < types.n; i++) {
        Oid type = 0;
        array_element(&types, i, &type);
        strbuf_puts(&r->text, i > 0 ? ", " : "");
        TRY(sys_put_type(r, type, &r->text));
    }
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("format_type", format_type, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("nameconcatoid", name_with_oid),
    SYS("pg_encoding_max_length_sql", encoding_max_length),
    SYS("pg_typeof", type_of_argument, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_userbyid", user_by_id, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS_F4("oidvectortypes", types_of_vector, FN_READS_CATALOG),
    SYS("to_regclass", to_reg, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("to_regtype", to_reg, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("to_regproc", to_reg, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("to_regprocedure", to_reg, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("to_regoper", to_reg, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("to_regoperator", to_reg, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("to_regnamespace", to_reg, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("to_regrole", to_reg, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("to_regcollation", to_reg, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("text_regclass", text_regclass, FN_READS_CATALOG | FN_ANY_ROLE | FN_ANY_GROUP),
    SYS("PG_encoding_to_char", encoding_to_char, FN_READS_CATALOG),
    SYS("PG_char_to_encoding", char_to_encoding, FN_READS_CATALOG),
    SYS("getdatabaseencoding", database_encoding, FN_READS_CATALOG),
    SYS("pg_client_encoding", client_encoding, FN_READS_SESSION),
};
const SysList sys_names_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
