/*
 * types/extensions/added_srfs.h: the set-returning functions of an extension whose code lies in a module above.
 *
 * That module gives registry_add_srfs one table with all of them, and the registry keeps the table's address.
 */
#ifndef RDB_TYPES_EXTENSIONS_ADDED_SRFS_H
#define RDB_TYPES_EXTENSIONS_ADDED_SRFS_H

#include "types/extensions/extension.h"

/* Returns the length of that table: the functions that give rows, and have neither a body nor a row in `srfs`. */
static inline uint32_t extension_added_srf_count(const Extension *x)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < x->n_functions; i++) {
        n += fn_gives_rows(&x->functions[i]) && x->functions[i].language != 's';
    }
    return n - x->n_srfs;
}

#endif
