/*
 * catalog/upgrade/defaults.c: see defaults.h.
 */
#include "catalog/upgrade/defaults.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/rights/administrators.h"
#include "catalog/upgrade/features.h"

typedef struct KeptDefault {
    int first_format, last_format; /* of the directories that keep it */
    const char *name, *value;
} KeptDefault;

static const KeptDefault KEPT[] = {
    {2, 4, "compatibility_level", "0.3"},   {5, 5, "compatibility_level", "0.4"},
    {4, 5, "code_privileges", "author"}, /* releases 0.1 and 0.2 ran code with its caller's privileges */
    {2, 4, "cluster_move_sessions", "off"}, {2, 4, "cluster_session_wait", "-1"},
    {2, 5, "cluster_drain_clients", "off"}, {6, 6, "compatibility_level", "0.5"},
    {2, 6, "log_format", "text"}, /* these releases ignored log_line_prefix and log_destination */
};

static Status each_kept(int format, DefaultVisitor *visit, void *arg)
{
    ASSERT(format >= CATALOG_FORMAT_OLDEST);
    for (const KeptDefault *k = KEPT; k < KEPT + ARRAY_LEN(KEPT); k++) {
        if (format >= k->first_format && format <= k->last_format) {
            TRY(visit(arg, str_from(k->name), str_from(k->value)));
        }
    }
    return ST_OK;
}

/* ---- reading ---- */

Status catalog_each_default(Ctx *cx, CatView *v, DefaultVisitor *visit, void *arg)
{
    const int format = catalog_active_format(v->catalog); /* read once, because it may rise meanwhile */
    CatRowSet set;
    TRY(each_kept(format, visit, arg));
    if (format < feature_format(FEATURE_STORED_DEFAULTS)) {
        return ST_OK;
    }
    TRY(cat_find(cx, v, rdb_default_name_index, NULL, 0, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *row = set.rows[i].values;
        TRY(visit(arg, cat_get_str(&row[rdb_default_name]), cat_get_str(&row[rdb_default_value])));
    }
    return ST_OK;
}

typedef struct Wanted {
    Str name, value;
} Wanted;

static Status take_if_wanted(void *arg, Str name, Str value)
{
    Wanted *wanted = arg;
    if (str_eq(name, wanted->name)) {
        wanted->value = value;
    }
    return ST_OK;
}

Status catalog_default(Ctx *cx, CatView *v, const char *name, Str *out_value)
{
    Wanted wanted = {.name = str_from(name)};
    TRY(catalog_each_default(cx, v, take_if_wanted, &wanted));
    *out_value = wanted.value;
    return ST_OK;
}

/* ---- writing ---- */

Status catalog_add_default(Ctx *cx, CatView *v, const char *name, const char *value)
{
    const HeapValue row[] = {cat_text(name), cat_text(value)};
    CatRow old;
    TRY(cat_find_one(cx, v, rdb_default_name_index, row, 1, &old));
    return old.values == NULL ? cat_insert(cx, v, CAT_rdb_default, row) : ST_OK;
}

typedef struct Keeping {
    Ctx *cx;
    CatView *view;
} Keeping;

static Status keep(void *arg, Str name, Str value)
{
    const Keeping *k = arg;
    log_line(k->view->catalog->log, LOG_NOTICE, "upgrade: keeping the behaviour of the earlier release: %s = %s",
             name.p, value.p);
    return catalog_add_default(k->cx, k->view, name.p, value.p);
}

Status keep_defaults_of_format(Ctx *cx, CatView *v, int format)
{
    if (format < feature_format(FEATURE_STORED_DEFAULTS)) {
        TRY(note_present_administrators(cx, v));
    }
    return each_kept(format, keep, &(Keeping){cx, v});
}
