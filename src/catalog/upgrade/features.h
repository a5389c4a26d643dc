/*
 * catalog/upgrade/features.h: whether something that a format has introduced may be stored or sent (upgrade.h has the
 * term *active format*). Any thread; no waiting.
 */
#ifndef RDB_CATALOG_UPGRADE_FEATURES_H
#define RDB_CATALOG_UPGRADE_FEATURES_H

#include "catalog/upgrade/upgrade.h"

typedef enum Feature {
#define FEATURE(name, format, noun, description) FEATURE_##name,
#include "catalog/upgrade/features.def"
#undef FEATURE
} Feature;

/* Returns the format that introduced the feature. It serves code that knows a format, but has no catalog. */
int feature_format(Feature feature);
/* Returns whether the catalog's active format is at least the one that introduced the feature. */
bool feature_is_active(const Catalog *c, Feature feature);
/* Fails with 55000 unless the feature is active. The message begins with the feature's noun and `name`. */
STATUS feature_require(const Catalog *c, Feature feature, const char *name, Error *err);
/* Sets *out_was to whether the directory has ever had a format without the feature. It reads the catalog tables. */
STATUS feature_was_inactive(Ctx *cx, CatView *v, Feature feature, bool *out_was);

#endif
