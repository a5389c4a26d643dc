/*
 * exec/parallel/shared_sort.h: a sorter's entries put in order by several threads. Private.
 */
#ifndef RDB_EXEC_PARALLEL_SHARED_SORT_H
#define RDB_EXEC_PARALLEL_SHARED_SORT_H

#include "exec/sort/sorter.h"

/* sort_range of all entries, with helpers if there are enough of both. `spare` has room for as many. */
STATUS shared_sort(Sorter *s, SortEntry *spare);

#endif
