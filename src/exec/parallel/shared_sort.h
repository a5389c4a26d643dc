/*
 * exec/parallel/shared_sort.h: a sorter's entries put in order by several threads. Private.
 */
#ifndef RDB_EXEC_PARALLEL_SHARED_SORT_H
#define RDB_EXEC_PARALLEL_SHARED_SORT_H

#include "exec/sort/sorter.h"

/*
 * Sorts all entries of `s` as sort_range does, on several threads if there are enough entries and helpers. `spare` must
 * have room for as many entries.
 */
STATUS shared_sort(Sorter *s, SortEntry *spare);

#endif
