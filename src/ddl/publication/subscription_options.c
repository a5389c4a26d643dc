/*
 * ddl/publication/subscription_options.c: the WITH clauses of the statements on subscriptions.
 */
#include "ddl/publication/subscription.h"

static bool is_word(Str text, const char *word)
{
    return str_eq_ascii_nocase(text, str_from(word));
}

static Status read_text(Ddl *d, const AstDefElem *e, const char **out)
{
    Str text = STR_LIT("");
    TRY(e->arg != NULL ? ddl_option_text(d, e, &text)
                       : ddl_fail(d, -1, ST_SYNTAX_ERROR, "%s requires a parameter", e->name.p));
    *out = ddl_text(d, "%.*s", (int)text.len, text.p);
    return *out != NULL ? ST_OK : ST_OUT_OF_MEMORY;
}

Status subscription_check_slot_name(Ddl *d, const char *name)
{
    const size_t len = strlen(name);
    if (len > 0 && len <= CAT_NAME_MAX && strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_") == len) {
        return ST_OK;
    }
    const Status st = ddl_fail(d, -1, len > CAT_NAME_MAX ? ST_NAME_TOO_LONG : ST_INVALID_NAME,
                               "replication slot name \"%s\" %s", name,
                               len == 0             ? "is too short"
                               : len > CAT_NAME_MAX ? "is too long"
                                                    : "contains invalid character");
    err_hint(d->cx->err,
             "Replication slot names may only contain lower case letters, numbers, and the underscore character.");
    return st;
}

static Status read_slot_name(Ddl *d, const AstDefElem *e, CatSubscription *io_sub)
{
    TRY(read_text(d, e, &io_sub->slot));
    io_sub->slot = strcmp(io_sub->slot, "none") != 0 ? io_sub->slot : NULL;
    return io_sub->slot != NULL ? subscription_check_slot_name(d, io_sub->slot) : ST_OK;
}

static Status read_lsn(Ddl *d, const AstDefElem *e, CatSubscription *io_sub)
{
    const char *text = NULL;
    TRY(read_text(d, e, &text));
    io_sub->skip_lsn = lsn_from_text(text);
    return io_sub->skip_lsn != 0 || strcmp(text, "none") == 0
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "invalid WAL location (LSN): %s", text);
}

static Status read_synchronous_commit(Ddl *d, const AstDefElem *e, CatSubscription *io_sub)
{
    static const char *const words[][2] = {{"off", "off"},
                                           {"false", "off"},
                                           {"on", "on"},
                                           {"true", "on"},
                                           {"local", "local"},
                                           {"remote_write", "remote_write"},
                                           {"remote_apply", "remote_apply"}};
    const char *text = NULL;
    TRY(read_text(d, e, &text));
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (is_word(str_from(text), words[i][0])) {
            io_sub->synchronous_commit = words[i][1];
            return ST_OK;
        }
    }
    return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "invalid value for parameter \"synchronous_commit\": \"%s\"",
                    text);
}

/* `parallel` is the default of PostgreSQL 18, whose dumps name it. The outcome is that of `on`. */
static Status read_streaming(Ddl *d, const AstDefElem *e, CatSubscription *io_sub)
{
    Str text = STR_LIT("");
    TRY(e->arg != NULL ? ddl_option_text(d, e, &text) : ST_OK);
    io_sub->streaming = is_word(text, "parallel");
    return io_sub->streaming ? ST_OK : ddl_option_bool(d, e, &io_sub->streaming);
}

static Status read_origin(Ddl *d, const AstDefElem *e, CatSubscription *io_sub)
{
    const char *text = NULL;
    TRY(read_text(d, e, &text));
    io_sub->only_local = is_word(str_from(text), "none");
    return io_sub->only_local || is_word(str_from(text), "any")
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "unrecognized origin value: \"%s\"", text);
}

static Status read_off_only(Ddl *d, const AstDefElem *e, CatSubscription *io_sub)
{
    bool on = false;
    (void)io_sub;
    TRY(ddl_option_bool(d, e, &on));
    return on ? ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "%s = true is not supported", e->name.p) : ST_OK;
}

typedef struct OptionDef {
    const char *name;
    unsigned group;
    bool *out; /* of a plain Boolean; otherwise: */
    Status (*read)(Ddl *d, const AstDefElem *e, CatSubscription *io_sub);
} OptionDef;

Status subscription_read_options(Ddl *d, const AstList *list, unsigned allowed, CatSubscription *io_sub,
                                 SubscriptionOptions *out)
{
    bool for_other_roles = false; /* it means nothing for a superuser's subscription, in PostgreSQL too */
    const OptionDef defs[] = {{"connect", OPTION_CONNECT, &out->connect, NULL},
                              {"enabled", OPTION_ENABLED, &io_sub->enabled, NULL},
                              {"create_slot", OPTION_CREATE_SLOT, &out->create_slot, NULL},
                              {"copy_data", OPTION_COPY_DATA, &out->copy_data, NULL},
                              {"refresh", OPTION_REFRESH, &out->refresh, NULL},
                              {"lsn", OPTION_LSN, NULL, read_lsn},
                              {"slot_name", OPTION_SLOT_NAME, NULL, read_slot_name},
                              {"binary", OPTIONS_STORED, &io_sub->binary, NULL},
                              {"disable_on_error", OPTIONS_STORED, &io_sub->disable_on_error, NULL},
                              {"password_required", OPTIONS_STORED, &for_other_roles, NULL},
                              {"streaming", OPTIONS_STORED, NULL, read_streaming},
                              {"synchronous_commit", OPTIONS_STORED, NULL, read_synchronous_commit},
                              {"origin", OPTIONS_STORED, NULL, read_origin},
                              {"two_phase", OPTIONS_STORED, NULL, read_off_only},
                              {"run_as_owner", OPTIONS_STORED, &io_sub->run_as_owner, NULL},
                              {"failover", OPTIONS_STORED, NULL, read_off_only}};
    bool seen[ARRAY_LEN(defs)] = {false};
    *out = (SubscriptionOptions){0, true, true, true, true};
    for (uint32_t i = 0; i < list->count; i++) {
        const AstDefElem *e = AST_CAST(list->items[i], DefElem, DEF_ELEM);
        size_t k = 0;
        while (k < ARRAY_LEN(defs) && !((defs[k].group & allowed) != 0 && str_eq(e->name, str_from(defs[k].name)))) {
            k++;
        }
        if (k == ARRAY_LEN(defs)) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "unrecognized subscription parameter: \"%s\"", e->name.p);
        }
        if (seen[k]) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options");
        }
        seen[k] = true;
        out->given |= defs[k].group;
        TRY(defs[k].out != NULL ? ddl_option_bool(d, e, defs[k].out) : defs[k].read(d, e, io_sub));
    }
    return ST_OK;
}
