/*
 * cli/describe/pattern.c: psql's patterns, [[database.]schema.]name, as conditions of a query.
 *
 * Each part is a regular expression in which * and ? are wildcards and letters are folded to lower case. Within double
 * quotes every character stands for itself.
 */
#include <ctype.h>

#include "cli/describe/describe_int.h"

enum { PARTS_MAX = 3 };

/* Spellings that the grammar accepts, but that are neither in pg_type nor printed by format_type. */
static const char *const TYPE_ALIASES[][2] = {
    {"int", "int4"},
    {"int[]", "_int4"},
    {"int2[]", "_int2"},
    {"int4[]", "_int4"},
    {"int8[]", "_int8"},
    {"float", "float8"},
    {"float[]", "_float8"},
    {"float4[]", "_float4"},
    {"float8[]", "_float8"},
    {"decimal", "numeric"},
    {"decimal[]", "_numeric"},
    {"bool[]", "_bool"},
    {"varbit[]", "_varbit"},
    {"varchar[]", "_varchar"},
    {"time[]", "_time"},
    {"timetz[]", "_timetz"},
    {"timestamp[]", "_timestamp"},
    {"timestamptz[]", "_timestamptz"},
};

static const char *resolve_type_alias(const char *pattern)
{
    for (size_t i = 0; i < ARRAY_LEN(TYPE_ALIASES); i++) {
        if (strcasecmp(pattern, TYPE_ALIASES[i][0]) == 0) {
            return TYPE_ALIASES[i][1];
        }
    }
    return pattern;
}

/* Returns the number of parts, which may exceed the PARTS_MAX that are stored. */
static size_t split_at_dots(const char *pattern, Str out_parts[PARTS_MAX])
{
    size_t n = 0;
    bool quoted = false;
    for (const char *p = pattern;; p++) {
        quoted ^= *p == '"';
        if (*p == '\0' || (*p == '.' && !quoted)) {
            out_parts[n++ % PARTS_MAX] = (Str){pattern, (size_t)(p - pattern)};
            pattern = p + 1;
        }
        if (*p == '\0') {
            return n;
        }
    }
}

/* Appends a part as a regular expression, or as a plain name if `target` is NULL. */
static void translate(Encoding encoding, Str part, const PatternTarget *target, StrBuf *out)
{
    bool quoted = false;
    for (const char *p = part.p, *end = p + part.len; p < end; p++) {
        const size_t bytes = step_bytes(encoding, (Str){p, (size_t)(end - p)});
        if (bytes > 1) {
            strbuf_append(out, p, bytes);
            p += bytes - 1;
        } else if (*p == '"' && quoted && p[1] == '"') {
            strbuf_putc(out, *p++);
        } else if (*p == '"') {
            quoted = !quoted;
        } else if (target != NULL && !quoted && (*p == '*' || *p == '?')) {
            strbuf_puts(out, *p == '*' ? ".*" : ".");
        } else {
            if (target != NULL && ispunct((unsigned char)*p) &&
                (quoted || target->names == NAMES_OF_OPERATORS || *p == '$' || (*p == '[' && p[1] == ']'))) {
                strbuf_putc(out, '\\');
            }
            strbuf_putc(out, quoted ? *p : (char)tolower((unsigned char)*p));
        }
    }
}

static bool is_current_database(Shell *s, Str part)
{
    StrBuf name;
    strbuf_init(&name, &s->budget);
    translate(s->link->encoding, part, NULL, &name);
    const bool same = strcmp(name.p, s->database) == 0;
    strbuf_done(&name);
    return same;
}

static void append_match(Expansion *e, const PatternTarget *target, Str part, const char *name, const char *other_name)
{
    if (str_eq(part, STR_LIT("*"))) {
        return; /* It also matches NULL. */
    }
    const Encoding encoding = e->shell->link->encoding;
    const char *const names[] = {name, other_name};
    StrBuf regex;
    strbuf_init(&regex, e->text.budget);
    strbuf_puts(&regex, "^(");
    translate(encoding, part, target, &regex);
    strbuf_puts(&regex, ")$");
    for (size_t i = 0; i < ARRAY_LEN(names) && names[i] != NULL; i++) {
        template_append(e, i == 0 ? " AND (" : " OR ");
        template_append(e, names[i]);
        template_append(e, " OPERATOR(@~) ");
        append_quoted_in(encoding, &e->text, strbuf_str(&regex), '\'');
        template_append(e, " COLLATE @default");
    }
    template_append(e, ")");
    e->text.failed |= regex.failed;
    strbuf_done(&regex);
}

bool pattern_append(Expansion *e, const PatternTarget *target, const char *pattern)
{
    pattern = pattern == NULL ? "*" : target->names == NAMES_OF_TYPES ? resolve_type_alias(pattern) : pattern;
    Str parts[PARTS_MAX] = {str_from(pattern)};
    const size_t n = target->names == NAMES_OF_SETTINGS ? 1 : split_at_dots(pattern, parts);
    const size_t n_max = target->schema != NULL ? PARTS_MAX : target->names == NAMES_OF_SCHEMAS ? 2 : 1;
    if (n > n_max) {
        say_wrong(e->shell, "improper qualified name (too many dotted names): %s", pattern);
        return false;
    }
    if (n > 1 && n == n_max && !is_current_database(e->shell, parts[0])) {
        say_wrong(e->shell, "cross-database references are not implemented: %s", pattern);
        return false;
    }
    append_match(e, target, parts[n - 1], target->name, target->other_name);
    if (n > 1 && target->schema != NULL) {
        append_match(e, target, parts[n - 2], target->schema, NULL);
    } else if (target->visible != NULL) {
        template_append(e, " AND ");
        template_append(e, target->visible);
    }
    return true;
}
