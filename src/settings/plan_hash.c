/*
 * settings/plan_hash.c: see plan_hash.h.
 */
#include "settings/plan_hash.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

static const SettingId marked[] = {
#define ID_IF_AFFECTS_PLANS(id) id,
#define ID_IF_false(id)
#define SETTING(name, type, context, unit, category, text, boot, min, max, enums, report, inert, secret, plans)        \
    ID_IF_##plans(SETTING_##name)
#define DOTTED_SETTING(prefix, name, type, context, unit, category, text, boot, min, max, enums, report, inert,        \
                       secret, plans)                                                                                  \
    ID_IF_##plans(SETTING_##prefix##_##name)
#include "settings/settings.def"
#undef DOTTED_SETTING
#undef SETTING
};

static uint64_t value_bits(const SessionSettings *s, SettingId id, uint64_t seed)
{
    if (setting_defs[id].type == SETTING_STRING) {
        const Str text = setting_str(s, id);
        return XXH3_64bits_withSeed(text.p, text.len, seed);
    }
    if (setting_defs[id].type == SETTING_REAL) {
        const double real = setting_real(s, id);
        return load_u64(&real);
    }
    return (uint64_t)setting_i64(s, id);
}

uint64_t settings_plan_hash(const SessionSettings *s, uint64_t seed)
{
    uint64_t values[ARRAY_LEN(marked)];
    for (size_t i = 0; i < ARRAY_LEN(marked); i++) {
        values[i] = value_bits(s, marked[i], seed);
    }
    return XXH3_64bits_withSeed(values, sizeof values, seed);
}
