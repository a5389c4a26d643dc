/*
 * types/text/icu_rules.h: how the rules of an ICU collation are stored.
 *
 * The stored catalogs are those of PostgreSQL 15 and have no column for them. So they follow the locale, as in "und;rules=&b<a", and
 * pg_dump 15 keeps them. The catalogs of later versions show the two apart (bind/range/version_shape.c).
 */
#ifndef RDB_TYPES_TEXT_ICU_RULES_H
#define RDB_TYPES_TEXT_ICU_RULES_H

#include <string.h>

#include "base/str.h"

#define ICU_RULES_MARK ";rules="

/* Takes the rules off a stored locale, and returns them; p is NULL if it has none. */
static inline Str icu_take_rules(Str *io_locale)
{
    const Str whole = *io_locale, mark = STR_LIT(ICU_RULES_MARK);
    const char *at = whole.len > 0 ? memmem(whole.p, whole.len, mark.p, mark.len) : NULL;
    if (at == NULL) {
        return (Str){0};
    }
    io_locale->len = (size_t)(at - whole.p);
    return (Str){at + mark.len, whole.len - io_locale->len - mark.len};
}

#endif
