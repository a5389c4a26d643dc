/*
 * contrib/validator.c: see validator.h.
 */
#include "contrib/validator.h"

static const char *const CONNECTION_KEYWORDS[] = {
#define KEYWORD(id, name, ...) name,
#include "client/keywords.def"
#undef KEYWORD
};

static bool is_among(const char *name, const char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

Oid connection_keyword_class(const char *name)
{
    static const char *const credentials[] = {"user", "password", "sslpassword"};
    static const char *const reserved[] = {"client_encoding", "fallback_application_name", "replication",
                                           "sslkeylogfile",   "scram_client_key",          "scram_server_key"};
    if (is_among(name, reserved, ARRAY_LEN(reserved)) || strncmp(name, "oauth_", strlen("oauth_")) == 0) {
        return 0;
    }
    return is_among(name, credentials, ARRAY_LEN(credentials)) ? FOREIGN_CLASS_MAPPING : FOREIGN_CLASS_SERVER;
}

static void put_valid_names(const Validator *validator, Oid class_id, StrBuf *out)
{
    for (size_t i = 0; validator->takes_connection_options && i < ARRAY_LEN(CONNECTION_KEYWORDS); i++) {
        if (class_id != 0 && connection_keyword_class(CONNECTION_KEYWORDS[i]) == class_id) {
            strbuf_printf(out, "%s%s", out->len > 0 ? ", " : "", CONNECTION_KEYWORDS[i]);
        }
    }
    for (const OptionRule *rule = validator->rules; rule->name != NULL; rule++) {
        if (rule->class_id == class_id) {
            strbuf_printf(out, "%s%s", out->len > 0 ? ", " : "", rule->name);
        }
    }
}

static Status refuse_unknown(SysRow *r, const Validator *validator, Oid class_id, const char *name)
{
    StrBuf valid;
    strbuf_init(&valid, r->cx->budget);
    put_valid_names(validator, class_id, &valid);
    const Status st = err_set(r->cx->err, validator->unknown_option, "invalid option \"%s\"", name);
    if (valid.len == 0) {
        err_hint(r->cx->err, "There are no valid options in this context.");
    } else if (!valid.failed) {
        err_hint(r->cx->err, "Valid options in this context are: %s", valid.p);
    }
    strbuf_done(&valid);
    return st;
}

static Status check_option(SysRow *r, const Validator *validator, Oid class_id, const ForeignOption *option)
{
    for (const OptionRule *rule = validator->rules; rule->name != NULL; rule++) {
        if (rule->class_id == class_id && strcmp(rule->name, option->name) == 0) {
            return rule->check != NULL ? rule->check(r, option) : ST_OK;
        }
    }
    const bool is_keyword = validator->takes_connection_options &&
                            is_among(option->name, CONNECTION_KEYWORDS, ARRAY_LEN(CONNECTION_KEYWORDS));
    return is_keyword && class_id != 0 && connection_keyword_class(option->name) == class_id
               ? ST_OK
               : refuse_unknown(r, validator, class_id, option->name);
}

Status validator_check(SysRow *r, const Validator *validator, ForeignOptions *out_options)
{
    const HeapValue array = cat_str(sys_str(r, 0));
    ForeignOptions options;
    TRY(foreign_options_read(r->cx, r->cx->arena, &array, &options));
    for (uint32_t i = 0; i < options.n; i++) {
        TRY(check_option(r, validator, sys_oid(r, 1), &options.v[i]));
    }
    *out_options = options;
    return ST_OK;
}

Status option_read_bool(Error *err, const ForeignOption *option, bool *out_value)
{
    const Str value = str_from(option->value);
    const bool is_true = str_eq_ascii_nocase(value, STR_LIT("true")) || str_eq_ascii_nocase(value, STR_LIT("on"));
    if (!is_true && !str_eq_ascii_nocase(value, STR_LIT("false")) && !str_eq_ascii_nocase(value, STR_LIT("off"))) {
        return err_set(err, ST_SYNTAX_ERROR, "%s requires a Boolean value", option->name);
    }
    *out_value = is_true;
    return ST_OK;
}

Status option_is_bool(SysRow *r, const ForeignOption *option)
{
    bool unused = false;
    return option_read_bool(r->cx->err, option, &unused);
}
