/*
 * access/encoded/read_map.h: which pages of a row group are needed to read one value.
 *
 * A value is found in steps: the column's head, its NULLs, a code or an offset, and then the bytes. Each step could
 * wait for the disk. So each long column has a map, near the row group's start, that names all those pages for runs of
 * rows. The map is only a hint for read-ahead. Row groups of releases before 0.5 have none, and those releases ignore
 * it.
 */
#ifndef RDB_ACCESS_ENCODED_READ_MAP_H
#define RDB_ACCESS_ENCODED_READ_MAP_H

#include "access/encoded/row_group_format.h"

/* An entry of a map: the pages that the rows from the previous run's end_row to end_row - 1 need. */
typedef struct ReadRun {
    uint32_t end_row;
    uint32_t pages[2]; /* as group_pages_of gives them, the low half first */
} ReadRun;
STATIC_ASSERT(sizeof(ReadRun) == 12, "on-disk format");

/*
 * Returns how many runs to reserve for the map of a column of this size, wherever it lies (GroupColumn.n_runs). A short
 * column gets 0.
 */
uint16_t read_map_runs(size_t column_bytes);

/*
 * Computes the map of a column whose offset is final, and writes it into `group` at column->map. `group` holds the row
 * group's bytes, followed by COLUMN_SLACK more.
 */
void read_map_write(const GroupColumn *column, uint32_t n_rows, char *group);

/*
 * Requests read-ahead, on the stream group->missing, of the pages that hold the column's value for `row`. A short
 * column is requested whole. Errors are ignored.
 */
void read_map_request(Ctx *cx, const GroupReader *group, const GroupColumn *column, uint32_t row);

#endif
