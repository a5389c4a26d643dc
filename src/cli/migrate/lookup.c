/*
 * cli/migrate/lookup.c: finds the entries of an object in a sorted script (see definitions.h).
 */
#include <stdlib.h>

#include "cli/migrate/definitions.h"

/*
 * Returns the part of an entry's name that identifies it. For the privileges on a function, that excludes the last OUT
 * parameters, because a function of a built-in extension may have some that it lacks in PostgreSQL.
 */
static Str identity_of(const Entry *e)
{
    Str name = str_from(e->object);
    if (!text_begins(e->object, "ACL ") || name.p[name.len - 1] != ')') {
        return name;
    }
    name.len--;
    for (size_t at = name.len; at-- > 0;) {
        if (name.p[at] != ',' && name.p[at] != '(') {
            continue;
        }
        if (!text_begins(name.p + at, name.p[at] == ',' ? ", OUT " : "(OUT ")) {
            break;
        }
        name.len = at + (name.p[at] == '(');
    }
    return name;
}

static int by_object(const void *a, const void *b)
{
    return str_cmp(identity_of(a), identity_of(b));
}

static int by_text(const void *a, const void *b)
{
    const int order = by_object(a, b);
    return order != 0 ? order : strcmp(((const Entry *)a)->sql, ((const Entry *)b)->sql);
}

Status script_append(Migration *m, Script *io_script, Entry e)
{
    return VEC_PUSH(io_script, e) ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

Status script_append_sorted(Migration *m, const Script *from, Script *io_script)
{
    for (size_t i = 0; i < from->n; i++) {
        TRY(script_append(m, io_script, from->v[i]));
    }
    script_sort(io_script);
    return ST_OK;
}

void script_sort(Script *io_script)
{
    if (io_script->n > 0) {
        qsort(io_script->v, io_script->n, sizeof(Entry), by_text);
    }
}

bool entries_share_object(const Entry *a, const Entry *b)
{
    return by_object(a, b) == 0;
}

const Entry *script_find(const Script *sorted, const Entry *e)
{
    const Entry *found = sorted->n > 0 ? bsearch(e, sorted->v, sorted->n, sizeof *e, by_object) : NULL;
    while (found != NULL && found > sorted->v && entries_share_object(found - 1, e)) {
        found--;
    }
    return found;
}

bool script_has_text(const Script *sorted, const Entry *e)
{
    return sorted->n > 0 && bsearch(e, sorted->v, sorted->n, sizeof *e, by_text) != NULL;
}

/* Returns the entry after `e` if it belongs to the same object, and else NULL. */
static const Entry *next_of_object(const Script *sorted, const Entry *e)
{
    return e + 1 < sorted->v + sorted->n && entries_share_object(e, e + 1) ? e + 1 : NULL;
}

const char *script_text(Migration *m, const Script *sorted, const Entry *e)
{
    const char *text = "";
    for (e = script_find(sorted, e); e != NULL; e = next_of_object(sorted, e)) {
        text = sql_format(&m->arena, "%s%s", text, e->sql);
    }
    return text;
}

static bool has_all_of_object(const Script *whole, const Script *part, const Entry *e)
{
    e = script_find(part, e);
    while (e != NULL && script_has_text(whole, e)) {
        e = next_of_object(part, e);
    }
    return e == NULL;
}

bool scripts_agree(const Script *x, const Script *y, const Entry *e)
{
    return has_all_of_object(x, y, e) && has_all_of_object(y, x, e);
}
