/*
 * ddl/ddl_options.c: storage parameters, WITH (fillfactor = 70): checked as PostgreSQL does, kept in pg_class.reloptions.
 *
 * Apart from `history` (history.c), `incremental` and the placement (shard/place.c) nothing here reads them: pages always keep room for their own needs, and purge runs by itself. docs/internals/ARCHITECTURE.md lists them.
 * Those of a TOAST table (toast.x) are only checked: there is none. Those of a column are in pg_attribute.attoptions, for ANALYZE.
 */
#include <errno.h>
#include <float.h>
#include <fnmatch.h>
#include <math.h>
#include <stdlib.h>

#include "catalog/shard/oid_tape.h"
#include "ddl/index/index.h"
#include "ddl/table/history.h"
#include "ddl/shard/place.h"
#include "ddl/tablespace/tablespace.h"
#include "incremental/projection/projection.h"
#include "types/array/array.h"

typedef struct OptionDef {
    const char *name;
    OptionType type;
    double min, max;
    const char *kinds; /* of relations that have it; 't': TOAST tables, 'a': columns, 's': tablespaces. Indexes have IndexOptions */
} OptionDef;

static const OptionDef option_defs[] = {
    {"fillfactor", OPTION_INT, 10, 100, "r"},
    {"autovacuum_enabled", OPTION_BOOL, 0, 1, "rt"},
    {"user_catalog_table", OPTION_BOOL, 0, 1, "r"},
    {"history", OPTION_TEXT, 0, 0, "r"},
    {OPTION_DISTRIBUTED_BY, OPTION_TEXT, 0, 0, "r"},
    {OPTION_SHARDS, OPTION_INT, 1, SHARDS_MAX, "r"},
    {OPTION_REFERENCE, OPTION_BOOL, 0, 1, "r"},
    {"incremental", OPTION_BOOL, 0, 1, "m"},
    {"vacuum_truncate", OPTION_BOOL, 0, 1, "rt"},
    {"vacuum_index_cleanup", OPTION_CLEANUP, 0, 0, "rt"},
    {"toast_tuple_target", OPTION_INT, 128, 8160, "r"},
    {"parallel_workers", OPTION_INT, 0, 1024, "r"},
    {"autovacuum_vacuum_threshold", OPTION_INT, 0, INT32_MAX, "rt"},
    {"autovacuum_vacuum_insert_threshold", OPTION_INT, -1, INT32_MAX, "rt"},
    {"autovacuum_vacuum_max_threshold", OPTION_INT, -1, INT32_MAX, "rt"},
    {"vacuum_max_eager_freeze_failure_rate", OPTION_REAL, 0, 1, "rt"},
    {"autovacuum_analyze_threshold", OPTION_INT, 0, INT32_MAX, "r"},
    {"autovacuum_vacuum_cost_limit", OPTION_INT, 1, 10000, "rt"},
    {"autovacuum_freeze_min_age", OPTION_INT, 0, 1000000000, "rt"},
    {"autovacuum_freeze_max_age", OPTION_INT, 100000, 2000000000, "rt"},
    {"autovacuum_freeze_table_age", OPTION_INT, 0, 2000000000, "rt"},
    {"autovacuum_multixact_freeze_min_age", OPTION_INT, 0, 1000000000, "rt"},
    {"autovacuum_multixact_freeze_max_age", OPTION_INT, 10000, 2000000000, "rt"},
    {"autovacuum_multixact_freeze_table_age", OPTION_INT, 0, 2000000000, "rt"},
    {"log_autovacuum_min_duration", OPTION_INT, -1, INT32_MAX, "rt"},
    {"autovacuum_vacuum_cost_delay", OPTION_REAL, 0, 100, "rt"},
    {"autovacuum_vacuum_scale_factor", OPTION_REAL, 0, 100, "rt"},
    {"autovacuum_vacuum_insert_scale_factor", OPTION_REAL, 0, 100, "rt"},
    {"autovacuum_analyze_scale_factor", OPTION_REAL, 0, 100, "r"},
    {"security_barrier", OPTION_BOOL, 0, 1, "v"},
    {"security_invoker", OPTION_BOOL, 0, 1, "v"},
    {"check_option", OPTION_CHECK, 0, 0, "v"},
    {"seq_page_cost", OPTION_REAL, 0, DBL_MAX, "s"},
    {"random_page_cost", OPTION_REAL, 0, DBL_MAX, "s"},
    {"effective_io_concurrency", OPTION_INT, 0, 1000, "s"},
    {"maintenance_io_concurrency", OPTION_INT, 0, 1000, "s"},
    {"n_distinct", OPTION_REAL, -1, DBL_MAX, "a"},
    {"n_distinct_inherited", OPTION_REAL, -1, DBL_MAX, "a"},
    {"pg_attver", OPTION_REAL, 0, DBL_MAX, "a"}, /* PostgreSQL 15.20 sets it, and an older pg_dump writes it out */
};

/* ---- values ---- */

STATUS ddl_option_text(Ddl *d, const AstDefElem *e, Str *out)
{
    const AstNode *n = e->arg;
    *out = STR_LIT("true");
    if (n == NULL) {
        return ST_OK;
    }
    switch (n->tag) {
    case AST_STRING: *out = ((const AstString *)n)->text; return ST_OK;
    case AST_STAR: *out = STR_LIT("*"); return ST_OK;
    case AST_TYPE_NAME: {
        const AstNames *names = &((const AstTypeName *)n)->names;
        *out = names->items[names->count - 1];
        return ST_OK;
    }
    case AST_NAME: {
        const AstNames *names = &((const AstName *)n)->names;
        *out = names->items[names->count - 1];
        return ST_OK;
    }
    case AST_CONST: {
        const AstConst *c = (const AstConst *)n;
        const char *p = c->kind == AST_CONST_INT    ? ddl_text(d, "%d", c->ival)
                        : c->kind == AST_CONST_BOOL ? (c->ival != 0 ? "true" : "false")
                                                    : c->text.p;
        *out = p != NULL ? str_from(p) : (Str){0};
        return p != NULL ? ST_OK : d->cx->err->status != ST_OK ? d->cx->err->status : ST_INTERNAL;
    }
    default: return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "unrecognized value of option \"%s\"", e->name.p);
    }
}

STATUS ddl_option_bool(Ddl *d, const AstDefElem *e, bool *out)
{
    static const char *const yes[] = {"true", "on", "1"}, *const no[] = {"false", "off", "0"};
    Str text;
    TRY(ddl_option_text(d, e, &text));
    for (unsigned i = 0; i < ARRAY_LEN(yes); i++) {
        if (str_eq_ascii_nocase(text, str_from(yes[i])) || str_eq_ascii_nocase(text, str_from(no[i]))) {
            *out = str_eq_ascii_nocase(text, str_from(yes[i]));
            return ST_OK;
        }
    }
    return ddl_fail(d, -1, ST_SYNTAX_ERROR, "%s requires a Boolean value", e->name.p);
}

static bool is_word(Str text, const char *const *words)
{
    for (; *words != NULL; words++) {
        if (str_eq_ascii_nocase(text, str_from(*words))) {
            return true;
        }
    }
    return false;
}

static Status bad_value(Ddl *d, const OptionDef *o, Str text)
{
    static const char *const types[] = {"boolean", "integer", "floating point", "enum", "enum", "string"};
    Status st = ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "invalid value for %s option \"%s\": %s", types[o->type],
                         o->name, text.p);
    if (o->type == OPTION_CLEANUP) {
        err_detail(d->cx->err, "Valid values are \"on\", \"off\", and \"auto\".");
    } else if (o->type == OPTION_CHECK) {
        err_detail(d->cx->err, "Valid values are \"local\" and \"cascaded\".");
    }
    return st;
}

static Status check_value(Ddl *d, const OptionDef *o, Str text)
{
    static const char *const bools[] = {"true", "false", "on", "off", "yes", "no", "1", "0", "t", "f", "y", "n", NULL};
    char *end;
    if (o->type == OPTION_BOOL || o->type == OPTION_CLEANUP) {
        bool good = is_word(text, bools) || (o->type == OPTION_CLEANUP && str_eq_ascii_nocase(text, STR_LIT("auto")));
        return good ? ST_OK : bad_value(d, o, text);
    }
    if (o->type == OPTION_CHECK) {
        static const char *const checks[] = {"local", "cascaded", NULL};
        return is_word(text, checks) ? ST_OK : bad_value(d, o, text);
    }
    errno = 0;
    double value = o->type == OPTION_INT ? (double)strtoll(text.p, &end, 10) : strtod(text.p, &end);
    if (errno != 0 || end == text.p || *end != '\0') {
        return bad_value(d, o, text);
    }
    if (value >= o->min && value <= o->max) {
        return ST_OK;
    }
    Status st =
        ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "value %s out of bounds for option \"%s\"", text.p, o->name);
    if (o->type == OPTION_INT) {
        err_detail(d->cx->err, "Valid values are between \"%.0f\" and \"%.0f\".", o->min, o->max);
    } else {
        err_detail(d->cx->err, "Valid values are between \"%f\" and \"%f\".", o->min, o->max);
    }
    return st;
}

static Status check_option(Ddl *d, const AstDefElem *e, char kind, const IndexOption *known, bool reset, Str *out_value)
{
    if (e->name_space.p != NULL) {
        if (!str_eq(e->name_space, STR_LIT("toast")) || kind == 'i' || kind == 'a' || kind == 's') {
            return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "unrecognized parameter namespace \"%s\"",
                            e->name_space.p);
        }
        kind = 't';
    }
    if (reset && e->arg != NULL) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "RESET must not include values for parameters");
    }
    for (const IndexOption *o = known; o != NULL && o->name != NULL; o++) {
        if (fnmatch(o->name, e->name.p, FNM_EXTMATCH) == 0) {
            TRY(ddl_option_text(d, e, out_value));
            return reset ? ST_OK : check_value(d, &(OptionDef){e->name.p, o->type, o->min, o->max, ""}, *out_value);
        }
    }
    for (unsigned i = 0; i < ARRAY_LEN(option_defs); i++) {
        const OptionDef *o = &option_defs[i];
        if (str_eq(e->name, str_from(o->name)) &&
            (strchr(o->kinds, kind) != NULL || (kind == 'm' && strchr(o->kinds, 'r') != NULL))) {
            TRY(ddl_option_text(d, e, out_value));
            return reset || o->type == OPTION_TEXT ? ST_OK : check_value(d, o, *out_value);
        }
    }
    return reset ? ST_OK : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", e->name.p);
}

/* ---- the array "name=value" ---- */

static bool has_name(Str entry, Str name)
{
    return entry.len > name.len && entry.p[name.len] == '=' && memcmp(entry.p, name.p, name.len) == 0;
}

static bool is_named(const AstList *options, Str entry)
{
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        if (e->name_space.p == NULL && has_name(entry, e->name)) {
            return true;
        }
    }
    return false;
}

/* The entries in a column of a catalog's row; none if either is not there. *out looks into *out_bytes. */
static void entries_of(const CatRow *row, unsigned column, StrView *out_bytes, ArrayView *out)
{
    *out = (ArrayView){0};
    if (row->values != NULL && row->values[column].state == HEAP_PRESENT) {
        Str bytes = cat_get_str(&row->values[column]);
        *out_bytes = strview_make(bytes.p, (uint32_t)bytes.len);
        array_view(out_bytes, out);
    }
}

static Status keep_others(Ddl *d, const CatRow *row, unsigned column, const AstList *options, ArrayBuilder *b)
{
    ArrayView old;
    StrView view;
    entries_of(row, column, &view, &old);
    for (uint32_t i = 0; i < old.n; i++) {
        StrView entry;
        array_element(&old, i, &entry);
        if (!is_named(options, strview_str(&entry)) && !array_builder_add(b, &entry, true)) {
            return ctx_nomem(d->cx, entry.len);
        }
    }
    return ST_OK;
}

/* What that column becomes by SET or RESET. */
static Status changed_options(Ddl *d, const CatRow *row, unsigned column, char kind, const IndexOption *known,
                              const AstList *options, bool reset, HeapValue *out)
{
    ArrayBuilder b;
    StrView view;
    array_builder_init(&b, d->cx->arena, OID_TEXT);
    TRY(keep_others(d, row, column, options, &b));
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        Str value;
        if (kind == 'r' && e->name_space.p == NULL && !reset && str_eq(e->name, STR_LIT("oids"))) {
            bool has_oids = false;
            TRY(ddl_option_bool(d, e, &has_oids));
            TRY(has_oids ? ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "tables declared WITH OIDS are not supported") : ST_OK);
            continue;
        }
        TRY(check_option(d, e, kind, known, reset, &value));
        for (uint32_t k = 0; !reset && k < i; k++) {
            const AstDefElem *before = AST_CAST(options->items[k], DefElem, DEF_ELEM);
            if (str_eq(e->name, before->name) && (e->name_space.p == NULL) == (before->name_space.p == NULL)) {
                return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "parameter \"%s\" specified more than once",
                                e->name.p);
            }
        }
        if (!reset && e->name_space.p == NULL && !placement_is_option(e->name)) { /* catalog_place_table adds those */
            const char *text = ddl_text(d, "%s=%s", e->name.p, value.p);
            if (text == NULL) {
                return ST_OUT_OF_MEMORY;
            }
            StrView entry = strview_make(text, (uint32_t)strlen(text));
            if (!array_builder_add(&b, &entry, false)) {
                return ctx_nomem(d->cx, entry.len);
            }
        }
    }
    TRY(array_builder_finish(&b, d->cx, d->cx->arena, &view));
    *out = b.n > 0 ? cat_str(strview_str(&view)) : heap_null();
    return ST_OK;
}

/* The options have been checked. */
static Status set_incremental(Ddl *d, Oid view, const AstList *options, bool reset)
{
    static const char *const yes[] = {"true", "on", "yes", "1", "t", "y", NULL};
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        Str value = {0};
        if (e->name_space.p == NULL && str_eq(e->name, STR_LIT("incremental"))) {
            TRY(ddl_option_text(d, e, &value));
            return projection_set(d->s, view, !reset && is_word(value, yes));
        }
    }
    return ST_OK;
}

STATUS ddl_set_options(Ddl *d, Oid relation, char kind, const AstList *options, bool reset)
{
    CatRow row;
    HeapValue key = cat_oid(relation), value = heap_null();
    if (options->count == 0) {
        return ST_OK;
    }
    TRY(cat_find_one(d->cx, d->v, pg_class_oid_index, &key, 1, &row));
    const IndexOption *known = NULL;
    if ((kind == 'i' || kind == 'I') && row.values != NULL) {
        kind = 'i';
        known = index_method(d->v->catalog, cat_get_oid(&row.values[pg_class_relam]))->options;
    }
    TRY(changed_options(d, &row, pg_class_reloptions, kind, known, options, reset, &value));
    TRY(kind == 'm' ? ddl_refuse_placement_options(d, kind, options) : ST_OK);
    TRY(kind == 'r' || kind == 'm' ? ddl_set_history(d, relation, options, reset) : ST_OK);
    TRY(kind == 'm' && !tape_replays(d->v) ? set_incremental(d, relation, options, reset) : ST_OK);
    return catalog_set_relation(d->cx, d->v, relation, pg_class_reloptions, value);
}

/* ---- of columns ---- */

static Status find_attribute(Ddl *d, Oid relation, int16_t attnum, CatRow *out)
{
    const HeapValue key[] = {cat_oid(relation), cat_int2(attnum)};
    return cat_find_one(d->cx, d->v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), out);
}

STATUS ddl_set_column_options(Ddl *d, Oid relation, int16_t attnum, const AstList *options, bool reset)
{
    CatRow row;
    HeapValue value = heap_null();
    TRY(find_attribute(d, relation, attnum, &row));
    TRY(changed_options(d, &row, pg_attribute_attoptions, 'a', NULL, options, reset, &value));
    return catalog_set_attribute(d->cx, d->v, relation, attnum, pg_attribute_attoptions, value);
}

STATUS ddl_set_key_options(Ddl *d, Oid index, int16_t attnum, const IndexOption *known, const AstList *options)
{
    HeapValue value = heap_null();
    TRY(changed_options(d, &(CatRow){0}, pg_attribute_attoptions, 'i', known, options, false, &value));
    return catalog_set_attribute(d->cx, d->v, index, attnum, pg_attribute_attoptions, value);
}

STATUS ddl_tablespace_options(Ddl *d, const CatRow *row, const AstList *options, bool reset, HeapValue *out_options)
{
    return changed_options(d, row, pg_tablespace_spcoptions, 's', NULL, options, reset, out_options);
}

STATUS ddl_column_distinct(Ddl *d, Oid relation, int16_t attnum, float *io_distinct)
{
    const Str name = STR_LIT("n_distinct");
    CatRow row;
    ArrayView entries;
    StrView bytes, element;
    TRY(find_attribute(d, relation, attnum, &row));
    entries_of(&row, pg_attribute_attoptions, &bytes, &entries);
    for (uint32_t i = 0; i < entries.n; i++) {
        array_element(&entries, i, &element);
        Str entry = strview_str(&element);
        if (has_name(entry, name)) {
            const char *text = ddl_text(d, "%.*s", (int)entry.len, entry.p);
            if (text == NULL) {
                return ST_OUT_OF_MEMORY;
            }
            double given = fmin(strtod(text + name.len + 1, NULL), (double)FLT_MAX);
            *io_distinct = given != 0 ? (float)given : *io_distinct;
        }
    }
    return ST_OK;
}
