/*
 * types/datetime/relative_times.h: telling whether some work has read a text such as 'now' or 'today'.
 */
#ifndef RDB_TYPES_DATETIME_RELATIVE_TIMES_H
#define RDB_TYPES_DATETIME_RELATIVE_TIMES_H

#include <stdint.h>

uint64_t relative_times_read(void); /* so far, by the calling thread */

#endif
