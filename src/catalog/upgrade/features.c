/*
 * catalog/upgrade/features.c: see features.h.
 */
#include "catalog/upgrade/features.h"

#include "base/try.h"

#define FEATURE(name, format, noun, description)                                                                       \
    STATIC_ASSERT((format) > CATALOG_FORMAT_OLDEST_ACTIVE && (format) <= CATALOG_FORMAT, "the format of " #name);
#include "catalog/upgrade/features.def"
#undef FEATURE

static const struct {
    int format;
    const char *noun;
} features[] = {
#define FEATURE(name, format, noun, description) {format, noun},
#include "catalog/upgrade/features.def"
#undef FEATURE
};

int feature_format(Feature feature)
{
    ASSERT((size_t)feature < ARRAY_LEN(features));
    return features[feature].format;
}

bool feature_is_active(const Catalog *c, Feature feature)
{
    return catalog_active_format(c) >= feature_format(feature);
}

Status feature_require(const Catalog *c, Feature feature, const char *name, Error *err)
{
    const int format = feature_format(feature);
    ASSERT(features[feature].noun != NULL);
    return catalog_require_format(c, format, features[feature].noun, name, err);
}

Status feature_was_inactive(Ctx *cx, CatView *v, Feature feature, bool *out_was)
{
    const HeapValue key = cat_int4(feature_format(feature) - 1);
    CatRow earlier;
    TRY(cat_find_one(cx, v, rdb_upgrade_format_index, &key, 1, &earlier));
    *out_was = earlier.values != NULL || !feature_is_active(v->catalog, feature);
    return ST_OK;
}
