/*
 * settings/compatibility.c: the table of behaviors (see compatibility.h).
 */
#include "settings/compatibility.h"

#include <string.h>

#include "settings/settings.h"

static const struct {
    const char *name, *level;
} behaviors[] = {
#define BEHAVIOR(name, level, ...) {#name, level},
#include "settings/compatibility.def"
#undef BEHAVIOR
};

/* Its place among the values of the setting, which ascend. An unknown level comes last. */
static int64_t place_of(Str level)
{
    int64_t place = 0;
    for (const char *word = setting_defs[SETTING_compatibility_level].enums; *word != '\0'; place++) {
        const size_t len = strcspn(word, ",");
        if (str_eq(level, (Str){word, len})) {
            break;
        }
        word += len + (word[len] == ',');
    }
    return place;
}

bool level_number_has_behavior(int64_t level, Behavior behavior)
{
    ASSERT(behavior < BEHAVIOR_COUNT);
    return level >= place_of(str_from(behaviors[behavior].level));
}

bool setting_has_behavior(const SessionSettings *s, Behavior behavior)
{
    return level_number_has_behavior(setting_i64(s, SETTING_compatibility_level), behavior);
}

bool level_has_behavior(Str level, Behavior behavior)
{
    return level_number_has_behavior(place_of(level), behavior);
}

Behavior behavior_named(const char *name)
{
    Behavior behavior = 0;
    while (behavior < BEHAVIOR_COUNT && strcmp(behaviors[behavior].name, name) != 0) {
        behavior++;
    }
    return behavior;
}
