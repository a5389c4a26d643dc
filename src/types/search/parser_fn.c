/*
 * types/search/parser_fn.c: ts_token_type and ts_parse, which show the one parser to clients such as pg_dump.
 */
#include "types/search/config.h"
#include "types/search/search.h"
#include "types/srf_rows.h"

static Status check_parser(FnCtx *fx, const void *value)
{
    if (fx->call->args[0].phys != P_STR) {
        return *(const Oid *)value == OID_TS_PARSER
                   ? ST_OK
                   : err_set(fx->cx->err, ST_UNDEFINED_OBJECT, "text search parser with OID %u does not exist",
                             *(const Oid *)value);
    }
    const Str name = strview_str(value);
    return str_eq_ascii_nocase(name, STR_LIT("default")) || str_eq_ascii_nocase(name, STR_LIT("pg_catalog.default"))
               ? ST_OK
               : err_set(fx->cx->err, ST_UNDEFINED_OBJECT, "text search parser \"%.*s\" does not exist", (int)name.len,
                         name.p);
}

Status ts_token_type_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    TRY(check_parser(fx, values[0]));
    for (int32_t type = 1; type <= TS_TOKEN_TYPES; type++) {
        const char *description = NULL, *alias = ts_token_alias((unsigned)type, &description);
        const StrView texts[] = {strview_make(alias, (uint32_t)strlen(alias)),
                                 strview_make(description, (uint32_t)strlen(description))};
        TRY(srf_add(fx, state, (const void *[]){&type, &texts[0], &texts[1]}));
    }
    return ST_OK;
}

Status ts_parse_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    TsTokenizer tokens = {.fx = fx, .text = strview_str(values[1])};
    TsToken token;
    TRY(check_parser(fx, values[0]));
    TRY(ts_next_token(&tokens, &token));
    while (token.type != TOKEN_NONE) {
        const int32_t type = (int32_t)token.type;
        const StrView text = strview_make(token.text.p, (uint32_t)token.text.len);
        TRY(srf_add(fx, state, (const void *[]){&type, &text}));
        TRY(ts_next_token(&tokens, &token));
    }
    return ST_OK;
}
