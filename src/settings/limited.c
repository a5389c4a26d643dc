/*
 * settings/limited.c: refuses the values of parameters that the server cannot honour (limited.def).
 */
#include "settings/value.h"

typedef struct Limit {
    const char *accepted; /* NULL = every value */
    const char *reason;
} Limit;

static const Limit limits[SETTING_COUNT] = {
#define LIMITED(name, accepted, reason) [SETTING_##name] = {accepted, reason},
#include "settings/limited.def"
#undef LIMITED
};

const char *setting_accepted_values(SettingId id)
{
    return limits[id].accepted;
}

Str setting_list_next(Str *io_list)
{
    const char *comma = memchr(io_list->p, ',', io_list->len);
    const size_t len = comma != NULL ? (size_t)(comma - io_list->p) : io_list->len;
    const Str item = str_trim((Str){io_list->p, len});
    *io_list = comma != NULL ? (Str){comma + 1, io_list->len - len - 1} : (Str){io_list->p, 0};
    return item.len >= 2 && item.p[0] == '"' && item.p[item.len - 1] == '"' ? (Str){item.p + 1, item.len - 2} : item;
}

bool setting_list_has(Str list, Str item)
{
    while (list.len > 0) {
        if (str_eq_ascii_nocase(setting_list_next(&list), item)) {
            return true;
        }
    }
    return false;
}

static bool is_accepted(const SettingDef *d, const SettingValue *value, Str accepted)
{
    if (d->type == SETTING_STRING) {
        for (Str rest = value->s; rest.len > 0;) {
            const Str item = setting_list_next(&rest);
            if (item.len > 0 && !setting_list_has(accepted, item)) {
                return false;
            }
        }
        return true;
    }
    ASSERT(d->type == SETTING_BOOL || d->type == SETTING_ENUM);
    Str words = str_from(d->type == SETTING_BOOL ? "off,on" : d->enums);
    for (int64_t i = 0; i < value->i; i++) {
        (void)setting_list_next(&words);
    }
    return setting_list_has(accepted, setting_list_next(&words));
}

Status setting_within_limits(const SettingDef *d, Str text, const SettingValue *value, Error *err)
{
    const Limit *limit = &limits[d - setting_defs];
    if (limit->accepted == NULL || is_accepted(d, value, str_from(limit->accepted))) {
        return ST_OK;
    }
    Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "setting \"%s\" to \"%.*s\" is not supported", d->name,
                        (int)text.len, text.p);
    err_detail(err, "%s", limit->reason);
    if (limit->accepted[0] != '\0') {
        err_hint(err, "Supported values: %s.", limit->accepted);
    }
    return st;
}
