/*
 * access/encoded/read_map.h: which pages of a row group are needed to read one value.
 *
 * A value is found in steps: the column's head, its NULLs, a code or an offset, and then the bytes. Each step could wait
 * for the disk. So each long column has a map, near the row group's start, that names all those pages for runs of rows.
 * It is only a hint. Row groups of releases before 0.5 have none, and those releases pass over it.
 */
#ifndef RDB_ACCESS_ENCODED_READ_MAP_H
#define RDB_ACCESS_ENCODED_READ_MAP_H

#include "access/encoded/row_group_format.h"

typedef struct ReadRun {
    uint32_t end_row;
    uint32_t pages[2]; /* as group_pages_of gives them, the low half first */
} ReadRun;
STATIC_ASSERT(sizeof(ReadRun) == 12, "on-disk format");

/* The runs that a column of this size has room for, wherever it lies: GroupColumn.n_runs. */
uint16_t read_map_runs(size_t column_bytes);
/* Writes the map of a column that has been placed. `group` has the row group's bytes, with COLUMN_SLACK more. */
void read_map_write(const GroupColumn *column, uint32_t n_rows, char *group);
/* Adds the pages for the row to group->missing. */
void read_map_request(Ctx *cx, const GroupReader *group, const GroupColumn *column, uint32_t row);

#endif
