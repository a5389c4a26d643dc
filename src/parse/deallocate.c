/*
 * parse/deallocate.c: see deallocate.h.
 */
#include "parse/deallocate.h"

#include "parse/parse.h"

/* Returns whether the text is an identifier in lower case with a digit. No keyword has one. */
static bool is_numbered_name(Str name)
{
    bool has_digit = false;
    for (size_t i = 0; i < name.len; i++) {
        const char c = name.p[i];
        if (i > 0 && c >= '0' && c <= '9') {
            has_digit = true;
        } else if (c != '_' && (c < 'a' || c > 'z')) {
            return false;
        }
    }
    return has_digit;
}

/* Returns whether the text is some printable ASCII between double quotes. */
static bool is_quoted_name(Str name)
{
    if (name.len < 3 || name.p[0] != '"' || name.p[name.len - 1] != '"') {
        return false;
    }
    for (size_t i = 1; i + 1 < name.len; i++) {
        if (name.p[i] < ' ' || name.p[i] > '~' || name.p[i] == '"') {
            return false;
        }
    }
    return true;
}

Str deallocated_name_of_candidate(Str text)
{
    const Str keyword = STR_LIT("deallocate ");
    ASSERT(text.len > keyword.len);
    const Str name = {text.p + keyword.len, text.len - keyword.len};
    if (name.len > PARSE_IDENT_BYTES_MAX || !str_eq_ascii_nocase((Str){text.p, keyword.len}, keyword)) {
        return (Str){0};
    }
    if (is_quoted_name(name)) {
        return (Str){name.p + 1, name.len - 2};
    }
    return is_numbered_name(name) ? name : (Str){0};
}
