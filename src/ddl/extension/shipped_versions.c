/*
 * ddl/extension/shipped_versions.c: the versions that PostgreSQL 13 to 18 can install of the built-in extensions.
 *
 * Scripts and migrations name them. Each stands for the one version that is built in.
 */
#include <stdio.h>

#include "ddl/extension/extension.h"

/* All versions are 1.N, for each N from `first` to `last`. An extension that has only ever had one needs no row. */
static const struct {
    const char *extension;
    unsigned first, last;
} shipped[] = {
    {"amcheck", 0, 5},
    {"btree_gin", 0, 3},
    {"btree_gist", 2, 8},
    {"citext", 4, 8},
    {"cube", 2, 5},
    {"earthdistance", 1, 2},
    {"fuzzystrmatch", 1, 2},
    {"hstore", 4, 8},
    {"intarray", 2, 5},
    {"isn", 1, 3},
    {"lo", 1, 2},
    {"ltree", 1, 3},
    {"pg_buffercache", 2, 6},
    {"pg_prewarm", 1, 2},
    {"pg_stat_statements", 4, 12},
    {"pg_trgm", 3, 6},
    {"pgcrypto", 3, 4},
    {"pgstattuple", 4, 5},
    {"postgres_fdw", 0, 2},
};

bool extension_version_is_shipped(const char *extension, const char *version)
{
    for (size_t i = 0; i < ARRAY_LEN(shipped); i++) {
        for (unsigned n = shipped[i].first; strcmp(shipped[i].extension, extension) == 0 && n <= shipped[i].last; n++) {
            char text[sizeof "1.4294967295"];
            (void)snprintf(text, sizeof text, "1.%u", n);
            if (strcmp(text, version) == 0) {
                return true;
            }
        }
    }
    return false;
}
