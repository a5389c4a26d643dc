/*
 * distributed/config/rows.c: see rows.h.
 */
#include "distributed/config/rows.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "session/engine/engine_int.h"

const SettingId CONFIG_BACKUP_SETTINGS[CONFIG_BACKUP_SETTINGS_COUNT] = {
    SETTING_archive_command, SETTING_archive_directory, SETTING_backup_directory, SETTING_backup_schedule};

ConfigNodeName config_node_name(uint32_t node)
{
    ConfigNodeName name;
    (void)snprintf(name.text, sizeof name.text, "%u", node);
    return name;
}

bool config_is_shared(const Engine *e)
{
    return feature_is_active(e->catalog, FEATURE_SHARED_CONFIG);
}

static ConfigRow row_of(const CatRow *stored)
{
    const HeapValue *v = stored->values;
    return (ConfigRow){.kind = (ConfigKind)v[rdb_config_kind].u32,
                       .name = cat_get_str(&v[rdb_config_name]),
                       .version = v[rdb_config_version].u64,
                       .node = v[rdb_config_node].u32,
                       .value =
                           v[rdb_config_value].state == HEAP_PRESENT ? cat_get_str(&v[rdb_config_value]) : (Str){0}};
}

static HeapValue name_value(Str name)
{
    return cat_str(name.len > 0 ? name : STR_LIT(""));
}

static Status find_stored(Ctx *cx, CatView *v, ConfigKind kind, Str name, CatRow *out_row)
{
    const HeapValue keys[] = {cat_int4((int32_t)kind), name_value(name)};
    return cat_find_one(cx, v, rdb_config_name_index, keys, ARRAY_LEN(keys), out_row);
}

static Str identity(const uint8_t *cluster)
{
    return (Str){(const char *)cluster, SURVEY_CLUSTER_BYTES};
}

/* C4 */
static Status read_version(Ctx *cx, CatView *v, const uint8_t *cluster, uint64_t *out_version)
{
    CatRow head;
    ASSERT(feature_is_active(v->catalog, FEATURE_SHARED_CONFIG));
    TRY(find_stored(cx, v, CONFIG_HEAD, STR_LIT(""), &head));
    *out_version = head.values != NULL && str_eq(row_of(&head).value, identity(cluster)) ? row_of(&head).version : 0;
    return ST_OK;
}

/* ---- reading ---- */

typedef struct Loading {
    const uint8_t *cluster;
    Arena *arena; /* NULL: only the version is wanted */
    ConfigRows rows;
} Loading;

static Status keep(Ctx *cx, Arena *arena, Str *io_text)
{
    char *copy = ARENA_ARRAY(arena, char, io_text->len + 1);
    if (copy == NULL) {
        return ctx_nomem(cx, io_text->len);
    }
    if (io_text->len > 0) {
        memcpy(copy, io_text->p, io_text->len);
    }
    copy[io_text->len] = '\0';
    io_text->p = copy;
    return ST_OK;
}

static Status add_row(Ctx *cx, Loading *l, const CatRow *stored)
{
    ConfigRows *rows = &l->rows;
    ConfigRow row = row_of(stored);
    TRY(keep(cx, l->arena, &row.name));
    if (stored->values[rdb_config_value].state == HEAP_PRESENT) {
        TRY(keep(cx, l->arena, &row.value));
    }
    if ((row.kind == CONFIG_SETTING || row.kind == CONFIG_RESET_ALL) && row.version > rows->alter_version) {
        rows->alter_version = row.version;
    }
    if ((row.kind == CONFIG_RELOAD || row.kind == CONFIG_RULES) && row.version > rows->reload_version) {
        rows->reload_version = row.version;
    }
    rows->at[rows->count++] = row;
    return ST_OK;
}

static Status load(void *arg, Ctx *cx, CatView *v)
{
    Loading *l = arg;
    CatRowSet set;
    TRY(read_version(cx, v, l->cluster, &l->rows.version));
    if (l->rows.version == 0 || l->arena == NULL) {
        return ST_OK;
    }
    TRY(cat_find(cx, v, rdb_config_name_index, NULL, 0, &set));
    l->rows.at = ARENA_ARRAY(l->arena, ConfigRow, set.n);
    if (l->rows.at == NULL) {
        return ctx_nomem(cx, set.n * sizeof *l->rows.at);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        TRY(add_row(cx, l, &set.rows[i]));
    }
    ASSERT(set.n > 0 && l->rows.at[0].kind == CONFIG_HEAD);
    l->rows.version = l->rows.at[0].version; /* A change may have committed between the two reads. */
    return ST_OK;
}

Status config_version(Ctx *cx, Engine *e, const uint8_t cluster[SURVEY_CLUSTER_BYTES], uint64_t *out_version)
{
    Loading l = {.cluster = cluster};
    TRY(engine_transact(cx, e, load, &l, NULL));
    *out_version = l.rows.version;
    return ST_OK;
}

Status config_load(Ctx *cx, Engine *e, const uint8_t cluster[SURVEY_CLUSTER_BYTES], ConfigRows *out_rows)
{
    Loading l = {.cluster = cluster, .arena = cx->arena};
    ASSERT(cx->arena != NULL);
    TRY(engine_transact(cx, e, load, &l, NULL));
    *out_rows = l.rows;
    return ST_OK;
}

static int compare_rows(const void *left, const void *right)
{
    const ConfigRow *a = left, *b = right;
    return a->kind != b->kind ? (int)a->kind - (int)b->kind : str_cmp(a->name, b->name);
}

const ConfigRow *config_find(const ConfigRows *rows, ConfigKind kind, const char *name)
{
    const ConfigRow key = {.kind = kind, .name = str_from(name)};
    return rows->count > 0 ? bsearch(&key, rows->at, rows->count, sizeof key, compare_rows) : NULL;
}

/* ---- writing ---- */

typedef struct Storing {
    const ClusterSurvey *survey;
    const ConfigRow *changes;
    uint32_t count;
} Storing;

static bool is_outdated_by(const Storing *s, const ConfigRow *change, const ConfigRow *row)
{
    switch (row->kind) {
    case CONFIG_SETTING: return change->kind == CONFIG_RESET_ALL;
    case CONFIG_IN_USE:
        return change->kind == CONFIG_SETTING && change->value.len == 0 && str_eq(change->name, row->name);
    case CONFIG_REPORT: return survey_member(s->survey, row->node) == NULL;
    default: return false;
    }
}

/* `change` NULL: all rows. */
static Status delete_outdated(Ctx *cx, CatView *v, const Storing *s, const ConfigRow *change)
{
    CatRowSet set;
    TRY(cat_find(cx, v, rdb_config_name_index, NULL, 0, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const ConfigRow row = row_of(&set.rows[i]);
        if (change == NULL || is_outdated_by(s, change, &row)) {
            TRY(cat_delete(cx, v, CAT_rdb_config, &set.rows[i]));
        }
    }
    return ST_OK;
}

static Status put(Ctx *cx, CatView *v, const ConfigRow *row, uint64_t version)
{
    CatRow old;
    ASSERT(row->kind < CONFIG_KINDS && row->name.len <= CONFIG_NAME_BYTES_MAX);
    TRY(find_stored(cx, v, row->kind, row->name, &old));
    const HeapValue values[] = {cat_int4((int32_t)row->kind), name_value(row->name), heap_i64((int64_t)version),
                                cat_int4((int32_t)row->node), row->value.p != NULL ? cat_str(row->value) : heap_null()};
    return old.values != NULL ? cat_update(cx, v, CAT_rdb_config, &old, values)
                              : cat_insert(cx, v, CAT_rdb_config, values);
}

static Status store_one(Ctx *cx, CatView *v, const Storing *s, const ConfigRow *change, uint64_t version)
{
    if (change->kind == CONFIG_IN_USE) { /* The operator may have just ended the use, and not reloaded yet. */
        CatRow setting;
        TRY(find_stored(cx, v, CONFIG_SETTING, change->name, &setting));
        if (setting.values != NULL && row_of(&setting).version > change->version) {
            return ST_OK;
        }
    }
    TRY(delete_outdated(cx, v, s, change));
    return put(cx, v, change, version);
}

static Status store(void *arg, Ctx *cx, CatView *v)
{
    const Storing *s = arg;
    uint64_t version = 0;
    TRY(read_version(cx, v, s->survey->cluster, &version));
    if (version == 0) {
        TRY(delete_outdated(cx, v, s, NULL));
    }
    for (uint32_t i = 0; i < s->count; i++) {
        TRY(store_one(cx, v, s, &s->changes[i], version + 1));
    }
    return put(cx, v, &(ConfigRow){.kind = CONFIG_HEAD, .value = identity(s->survey->cluster)}, version + 1);
}

Status config_store(Ctx *cx, Engine *e, const ClusterSurvey *survey, const ConfigRow *changes, uint32_t count,
                    Lsn *out_gate)
{
    ASSERT(!engine_follows(e));
    return engine_transact(cx, e, store, &(Storing){survey, changes, count}, out_gate);
}
