/*
 * expr/long_serial.h: tells the entries of long caches apart (long_ref.h). Private.
 */
#ifndef RDB_EXPR_LONG_SERIAL_H
#define RDB_EXPR_LONG_SERIAL_H

#include "types/value.h"

/*
 * Returns a number that no other entry of any cache in the process has had. `value` is what long_cache_read gave for a
 * reference, and must still be pinned.
 */
uint64_t long_value_serial(const StrView *value);

#endif
