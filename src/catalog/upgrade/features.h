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

/* The format that has introduced the feature. For code that knows a format, but has no catalog. */
int feature_format(Feature feature);
bool feature_is_active(const Catalog *c, Feature feature);
/* Fails with 55000 unless the feature is active. The message begins with the feature's noun and `name`. */
STATUS feature_require(const Catalog *c, Feature feature, const char *name, Error *err);
/* Has the directory ever had a format without the feature? Unlike the others, this reads the catalog. */
STATUS feature_was_inactive(Ctx *cx, CatView *v, Feature feature, bool *out_was);

#endif
