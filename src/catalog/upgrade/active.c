/*
 * catalog/upgrade/active.c: the active format (see upgrade.h). It is the newest format in rdb_upgrade, which all
 * replicas of a group share, while the root file only says what its own replica has verified.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "catalog/upgrade/upgrade_int.h"
#include "storage/store_feature.h"
#include "txn/freeze/freeze.h"

/* RustDB's own built-in objects get their OIDs from the ranges of their format. A later range is cut out of the
 * unused OIDs of an earlier one. */
static const struct {
    int format;
    Oid first, last;
} builtin_ranges[] = {{4, 16000, 16383}, {5, 16010, 16079}, {5, 16163, 16199}, {6, 16270, 16299}, {6, 16310, 16349},
                      {7, 16244, 16259}, {7, 15800, 15899}, {7, 15910, 15989}, {8, 15220, 15299}};
STATIC_ASSERT(CATALOG_FORMAT == 8, "a new format needs a range");

int catalog_format_of_builtin(Oid oid)
{
    int format = CATALOG_FORMAT_OLDEST_ACTIVE;
    for (size_t i = 0; i < ARRAY_LEN(builtin_ranges); i++) {
        format = oid >= builtin_ranges[i].first && oid <= builtin_ranges[i].last ? builtin_ranges[i].format : format;
    }
    return format;
}

int catalog_active_format(const Catalog *c)
{
    return atomic_load(&c->active_format);
}

static const Feature store_features[STORE_FEATURE_COUNT] = {
    [STORE_OBJECT_SLOTS] = FEATURE_OBJECT_SLOTS,   [STORE_PATCHES] = FEATURE_FROZEN_DELETES,
    [STORE_CHAIN_TAGS] = FEATURE_CHAIN_TAGS,       [STORE_COMPACT_PAGES] = FEATURE_COMPACT_PAGES,
    [STORE_SHARED_KEYS] = FEATURE_SHARED_KEYS,     [STORE_SHARED_VALUES] = FEATURE_SHARED_VALUES,
    [STORE_FREED_PAGES] = FEATURE_FREED_PAGES,     [STORE_BACKUP_STATUS] = FEATURE_BACKUP_STATUS,
    [STORE_CLOCK_RECORDS] = FEATURE_CLOCK_RECORDS,
};

void storage_format_allow(TxnSystem *ts, int format)
{
    if (format >= feature_format(FEATURE_SPARE_ROW_GROUPS)) {
        txn_allow_freezing_again(ts);
    }
    for (StoreFeature f = 0; f < STORE_FEATURE_COUNT; f++) {
        if (format >= feature_format(store_features[f])) {
            store_allow(txn_store(ts), f);
        }
    }
}

void active_format_set(Catalog *c, int format)
{
    atomic_store(&c->active_format, format);
    storage_format_allow(c->ts, format);
}

Status catalog_require_format(const Catalog *c, int format, const char *kind, const char *name, Error *err)
{
    if (format <= CATALOG_FORMAT_OLDEST_ACTIVE || format <= catalog_active_format(c)) {
        return ST_OK;
    }
    const Status st = err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "%s \"%s\" cannot be used until all nodes of the cluster are upgraded", kind, name);
    err_detail(err, "It needs format %d, and the cluster has format %d.", format, catalog_active_format(c));
    return st;
}

void catalog_keep_format(Catalog *c, int format)
{
    ASSERT(c->shared == NULL && format >= CATALOG_FORMAT_OLDEST_ACTIVE && format < CATALOG_FORMAT);
    c->kept_format = format;
}

Status catalog_follow_format(Ctx *cx, Catalog *c)
{
    int newest = 0;
    TRY(catalog_active_format(c) < CATALOG_FORMAT ? history_newest(cx, c, &newest) : ST_OK);
    if (newest > catalog_active_format(c)) {
        active_format_set(c, MIN(newest, CATALOG_FORMAT));
    }
    return ST_OK;
}
