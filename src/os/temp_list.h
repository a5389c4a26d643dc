/*
 * os/temp_list.h: lists the temporary files, most of which have no name in their directory.
 */
#ifndef RDB_OS_TEMP_LIST_H
#define RDB_OS_TEMP_LIST_H

#include "os/temp.h"

typedef struct TempFacts {
    uint64_t number; /* its name in the directory "temp" */
    uint64_t size_bytes;
    int64_t modified_us; /* since 1970 */
} TempFacts;

/* Copies the facts of up to `max` files of temp_create that exist now. Returns how many exist, which may be more. */
size_t temp_list(Vfs *v, TempFacts *out_files, size_t max);

#endif
