/*
 * access/encoded/read_map.c: see read_map.h.
 */
#include "access/encoded/read_map.h"

#include "base/minmax.h"

enum { MAPPED_BYTES_MIN = PAGE_BYTES / 2, RUNS_MAX = 2 * GROUP_PAGES + 1 }; /* a shorter column is read whole */

/* At each boundary between pages, a span first reaches the next page, and then leaves the one before. */
uint16_t read_map_runs(size_t column_bytes)
{
    const size_t runs = 2 * (column_bytes / PAGE_BODY_BYTES + 2) + 1;
    return (uint16_t)(column_bytes < MAPPED_BYTES_MIN ? 0 : MIN(runs, RUNS_MAX));
}

/* Of each span. No span moves backwards from row to row, so rows with the same pages are consecutive. */
typedef struct RowPages {
    uint64_t of_span[COLUMN_SPANS_MAX];
} RowPages;

static RowPages pages_for(const GroupColumn *c, const char *group, uint32_t n_rows, uint32_t row)
{
    ColumnSpan spans[COLUMN_SPANS_MAX];
    RowPages pages = {0};
    const unsigned n = column_value_spans((Str){group + c->offset, c->bytes}, n_rows, row, spans);
    for (unsigned i = 0; i < n; i++) {
        pages.of_span[i] = group_pages_of(c->offset + spans[i].from, c->offset + spans[i].to);
    }
    return pages;
}

static ReadRun run_from(const GroupColumn *c, const char *group, uint32_t n_rows, uint32_t first)
{
    const RowPages pages = pages_for(c, group, n_rows, first);
    uint32_t last = first, end = n_rows;
    while (end - last > 1) {
        const uint32_t middle = last + (end - last) / 2;
        const RowPages other = pages_for(c, group, n_rows, middle);
        *(memcmp(&pages, &other, sizeof pages) == 0 ? &last : &end) = middle;
    }
    uint64_t all = 0;
    for (unsigned i = 0; i < COLUMN_SPANS_MAX; i++) {
        all |= pages.of_span[i];
    }
    return (ReadRun){end, {(uint32_t)all, (uint32_t)(all >> 32)}};
}

void read_map_write(const GroupColumn *column, uint32_t n_rows, char *group)
{
    ReadRun run = {0};
    for (size_t i = 0; i < column->n_runs && run.end_row < n_rows; i++) {
        run = run_from(column, group, n_rows, run.end_row);
        memcpy(group + column->map + i * sizeof run, &run, sizeof run);
    }
}

void read_map_request(Ctx *cx, const GroupReader *group, const GroupColumn *column, uint32_t row)
{
    ReadRun runs[RUNS_MAX];
    QuietCtx quiet;
    if (column->bytes < MAPPED_BYTES_MIN) {
        (void)group_read_ahead(group->missing, group, column->offset, column->offset + column->bytes);
        return;
    }
    if (column->n_runs > RUNS_MAX ||
        group_read(quiet_ctx(&quiet, cx), group, column->map, column->n_runs * (uint32_t)sizeof *runs, runs) != ST_OK) {
        return;
    }
    for (const ReadRun *run = runs; run < runs + column->n_runs; run++) {
        if (row < run->end_row) {
            group_read_pages_ahead(group->missing, group, run->pages[0] | (uint64_t)run->pages[1] << 32);
            return;
        }
    }
}
