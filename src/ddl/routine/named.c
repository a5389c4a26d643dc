/*
 * ddl/routine/named.c: see named.h.
 */
#include "ddl/routine/named.h"

#include <ctype.h>

#include "base/map.h"
#include "bind/stored/change.h"
#include "catalog/upgrade/features.h"
#include "ddl/ddl.h"
#include "ddl/routine/routine_ddl.h"
#include "os/thread.h"

/* ---- in one text ---- */

static bool is_word_byte(char c)
{
    return isalnum((uint8_t)c) || c == '_';
}

/* Also inside a literal, where case may not matter. A name that needs escapes counts as found. */
static bool has_word(const char *text, Str word, bool is_bare)
{
    const size_t len = strlen(text);
    bool has = false;
    for (size_t i = 0; i < word.len; i++) {
        has |= strchr("'\"\\", word.p[i]) != NULL;
    }
    for (size_t at = 0; !has && at + word.len <= len; at++) {
        has = (at == 0 || !(is_word_byte(text[at - 1]) || (is_bare && text[at - 1] == '.'))) &&
              !is_word_byte(text[at + word.len]) && str_eq_ascii_nocase((Str){text + at, word.len}, word);
    }
    return has;
}

static bool has_name(const char *text, Str name)
{
    return has_word(text, name, false);
}

static bool would_see_column(const char *text, Str name)
{
    const bool has_star = strstr(text, ".*") != NULL || strstr(text, "SELECT *") != NULL || strstr(text, ", *") != NULL;
    return has_word(text, name, true) || strstr(text, "NATURAL") != NULL || strstr(text, ").*") != NULL ||
           (has_star && strstr(text, "JOIN") != NULL);
}

static bool is_any_text(const char *text, Str unused)
{
    (void)unused;
    return text[0] != '\0';
}

/* ---- in all that depends on an object ---- */

typedef struct Search {
    Ddl *d;
    bool (*notices)(const char *text, Str name);
    Str name;
    U64Map seen;
} Search;

static Status refuse(Ddl *d, CatAddress object)
{
    const ObjectClass *c = object_class_of_id(object.class_id);
    const char *kind = object.class_id == CLASS_REWRITE ? "rule" : "routine";
    CatRow row;
    TRY(object_row(d, c, object.oid, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const Str name = cat_get_str(&row.values[c->name]);
    const Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot change an object that %s %.*s uses by name",
                               kind, (int)name.len, name.p);
    err_detail(d->cx->err, "The %s is stored in the format of an earlier release.", kind);
    err_hint(d->cx->err, "Drop the %s first, and create it again afterwards.", kind);
    return st;
}

/* Values of a type reach a text through other types, columns of relations, and functions. */
static Status visit(Search *s, CatAddress object)
{
    Ddl *d = s->d;
    const uint64_t key = (uint64_t)object.class_id << 32 | object.oid;
    const HeapValue oid = cat_oid(object.oid);
    const char *text = "";
    uint64_t unused = 0;
    CatDependency *by = NULL;
    CatRow relation = {0};
    uint32_t n = 0;
    if (object.oid == 0 || u64map_get(&s->seen, key, &unused)) {
        return ST_OK;
    }
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_poll(d->cx) : err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(s->seen.count > 0 ? bind_named_text_of(d->cx, d->v, object, &text) : ST_OK);
    TRY(text[0] != '\0' && s->notices(text, s->name) ? refuse(d, object) : ST_OK);
    TRY(u64map_put(&s->seen, key, 0) ? ST_OK : ctx_nomem(d->cx, sizeof key));
    TRY(object.class_id == CLASS_RELATION ? cat_find_one(d->cx, d->v, pg_class_oid_index, &oid, 1, &relation) : ST_OK);
    if (relation.values != NULL) { /* a composite type does not depend on its relation */
        TRY(visit(s, (CatAddress){CLASS_TYPE, cat_get_oid(&relation.values[pg_class_reltype]), 0}));
    }
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){object.class_id, object.oid, 0}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(visit(s, by[i].object));
    }
    return ST_OK;
}

static Status search(Ddl *d, CatAddress object, bool (*notices)(const char *text, Str name), Str name)
{
    Search s = {.d = d, .notices = notices, .name = name};
    bool may_exist = false;
    TRY(feature_was_inactive(d->cx, d->v, FEATURE_BOUND_WRITES, &may_exist));
    u64map_init(&s.seen, d->cx->budget);
    const Status st = may_exist ? visit(&s, object) : ST_OK;
    u64map_done(&s.seen);
    return st;
}

Status bodies_release_name(Ddl *d, CatAddress object, Str name)
{
    return search(d, object, has_name, name);
}

Status bodies_admit_column(Ddl *d, const CatRelation *rel, Str name)
{
    return search(d, (CatAddress){CLASS_RELATION, rel->oid, 0}, would_see_column, name);
}

Status bodies_release_fields(Ddl *d, Oid type)
{
    return search(d, (CatAddress){CLASS_TYPE, type, 0}, is_any_text, (Str){0});
}

/* ---- from named text to bound text ---- */

/* Named text reads such a literal at each run, and a program may rely on that. Bound text would keep one moment. */
static Status refuse_moments(Ddl *d, const char *text)
{
    static const char *const words[] = {"'now'", "'today", "'tomorrow", "'yesterday"};
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (strcasestr(text, words[i]) != NULL) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "a literal such as 'now' would keep the present time");
        }
    }
    return ST_OK;
}

static Status bind_named(Ddl *d, CatAddress object)
{
    const char *text = "";
    CatRow row;
    TRY(object_row(d, object_class_of_id(object.class_id), object.oid, &row));
    TRY(bind_named_text_of(d->cx, d->v, object, &text));
    if (row.values == NULL || text[0] == '\0') {
        return ST_OK;
    }
    TRY(refuse_moments(d, text));
    session_types_changed(d->s);
    return object.class_id == CLASS_REWRITE ? rule_bind_named(d, &row) : routine_bind_named(d, &row);
}

Status ddl_bind_named(Session *s, CatAddress object)
{
    Ddl d;
    char tag[TAG_BYTES];
    const Status st = ddl_begin(&d, s, STR_LIT(""), tag);
    d.bind.text = NULL;
    return ddl_end(&d, st == ST_OK ? bind_named(&d, object) : st);
}
