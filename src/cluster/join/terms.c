/*
 * cluster/join/terms.c: the terms on which nodes must agree.
 */
#include "bind/ship/ship.h"
#include "catalog/upgrade/upgrade.h"
#include "cluster/join.h"
#include "distributed/link/wire.h"
#include "storage/copy/at_rest.h"
#include "storage/wal_format.h"
#include "types/text/collator.h"

/* What a node writes and sends while a format is active. The row of a released format never changes. */
static const struct Versions {
    uint32_t log, store, fragments, links;
} versions[] = {
    [3 - CATALOG_FORMAT_OLDEST_ACTIVE] = {.log = 2, .store = 2, .fragments = 1, .links = 1},
    [4 - CATALOG_FORMAT_OLDEST_ACTIVE] = {.log = 2, .store = 2, .fragments = 1, .links = 1},
    [5 - CATALOG_FORMAT_OLDEST_ACTIVE] = {.log = 2, .store = 2, .fragments = 1, .links = 1},
    [6 - CATALOG_FORMAT_OLDEST_ACTIVE] = {.log = 2, .store = 2, .fragments = 1, .links = 1},
    [7 - CATALOG_FORMAT_OLDEST_ACTIVE] = {.log = 2, .store = 2, .fragments = 1, .links = 1},
    [8 - CATALOG_FORMAT_OLDEST_ACTIVE] = {.log = 2, .store = 2, .fragments = 1, .links = 1},
};
STATIC_ASSERT(ARRAY_LEN(versions) == CATALOG_FORMAT - CATALOG_FORMAT_OLDEST_ACTIVE + 1, "one row for each format");

unsigned join_terms(int format, PeerTerm out_terms[PEER_TERMS_MAX])
{
    ASSERT(format >= CATALOG_FORMAT_OLDEST_ACTIVE && format <= CATALOG_FORMAT);
    const struct Versions *used = &versions[format - CATALOG_FORMAT_OLDEST_ACTIVE], *oldest = &versions[0];
    const uint32_t icu = (uint32_t)collator_library_version();
    const StoreFormats store = store_formats();
    const PeerTerm terms[] = {
        {"catalog format", (uint32_t)format, CATALOG_FORMAT_OLDEST, CATALOG_FORMAT},
        {"log format", used->log, WAL_FORMAT_OLDEST, WAL_FORMAT},
        {"store format", used->store, store.oldest, store.newest},
        {"format of fragments", used->fragments, oldest->fragments, SHIP_FORMAT},
        {"format of links", used->links, oldest->links, LINK_FORMAT},
        {"collation library (ICU)", icu, icu, icu}, /* index keys of two releases cannot be compared */
    };
    for (size_t i = 0; format == CATALOG_FORMAT && i < ARRAY_LEN(terms); i++) {
        ASSERT(terms[i].used == terms[i].newest); /* A new version of anything needs a new format, and its row. */
    }
    memcpy(out_terms, terms, sizeof terms);
    return ARRAY_LEN(terms);
}
