/*
 * types/opclass/box_histogram.c: see box_histogram.h.
 */
#include "types/opclass/box_histogram.h"

#include <float.h>

#include "base/sort.h"
#include "base/try.h"
#include "types/array/array.h"

enum { CELL_BOXES_MIN = 8 };

typedef struct Cell {
    float low[AXES], high[AXES];
    float half[AXES];
    float part;
} Cell;
enum { CELL_NUMBERS = 7 };
STATIC_ASSERT(sizeof(Cell) == CELL_NUMBERS * sizeof(float), "it is stored");

typedef struct Building {
    Ctx *cx;
    ArrayBuilder numbers;
    uint32_t n_values;
} Building;

/* Limits a coordinate so that sums of two fit a float4. */
static double limited(double coordinate)
{
    const double most = FLT_MAX / 4;
    return coordinate > most ? most : coordinate < -most ? -most : coordinate;
}

static double centre(const Rect *box, unsigned axis)
{
    return (limited(box->low[axis]) + limited(box->high[axis])) / 2;
}

static int compare_centres(const void *a, const void *b, void *axis)
{
    const double x = centre(a, *(unsigned *)axis), y = centre(b, *(unsigned *)axis);
    return (x > y) - (x < y);
}

/* The limits are rounded outwards, so that a search for a point of the sample finds its cell. */
static Cell cell_of(const Rect *boxes, uint32_t n, uint32_t n_values)
{
    Cell cell = {.part = (float)((double)n / n_values)};
    for (unsigned axis = 0; axis < AXES; axis++) {
        double low = INFINITY, high = -INFINITY, halves = 0;
        for (uint32_t i = 0; i < n; i++) {
            const double at = centre(&boxes[i], axis);
            low = fmin(low, at);
            high = fmax(high, at);
            halves += limited(boxes[i].high[axis]) - at;
        }
        cell.low[axis] = nextafterf((float)low, -INFINITY);
        cell.high[axis] = nextafterf((float)high, INFINITY);
        cell.half[axis] = (float)(halves / n);
    }
    return cell;
}

static Status add_cell(Building *b, const Cell *cell)
{
    float numbers[CELL_NUMBERS];
    memcpy(numbers, cell, sizeof numbers);
    for (unsigned i = 0; i < CELL_NUMBERS; i++) {
        if (!array_builder_add(&b->numbers, &numbers[i], true)) {
            return ctx_nomem(b->cx, sizeof numbers);
        }
    }
    return ST_OK;
}

/* Halves the boxes along the axis on which their centres spread more. The depth is the logarithm of `cells`. */
static Status divide(Building *b, Rect *boxes, uint32_t n, uint32_t cells)
{
    const Cell cell = cell_of(boxes, n, b->n_values);
    if (cells < 2 || n < 2 * CELL_BOXES_MIN) {
        return add_cell(b, &cell);
    }
    unsigned axis = cell.high[AXIS_X] - cell.low[AXIS_X] >= cell.high[AXIS_Y] - cell.low[AXIS_Y] ? AXIS_X : AXIS_Y;
    TRY(ctx_poll(b->cx));
    TRY(sort_array(b->cx, boxes, n, sizeof *boxes, compare_centres, &axis));
    TRY(divide(b, boxes, n / 2, cells / 2));
    return divide(b, boxes + n / 2, n - n / 2, cells / 2);
}

Status box_histogram_make(Ctx *cx, Rect *boxes, uint32_t n, uint32_t n_values, uint32_t cells_max, StrView *out)
{
    Building b = {.cx = cx, .n_values = n_values};
    ASSERT(n > 0 && n <= n_values);
    array_builder_init(&b.numbers, cx->arena, OID_FLOAT4);
    TRY(divide(&b, boxes, n, cells_max));
    return array_builder_finish(&b.numbers, cx, cx->arena, out);
}

/* Returns the part of the cell's extent on one axis in which the centre of a box that meets `query` may lie. */
static double covered(const Cell *cell, const Rect *query, unsigned axis)
{
    const double low = query->low[axis] - cell->half[axis], high = query->high[axis] + cell->half[axis];
    const double first = cell->low[axis], last = cell->high[axis];
    if (high < first || low > last) {
        return 0;
    }
    const bool is_one_coordinate = last - first <= 4 * FLT_EPSILON * fabs(last) + FLT_MIN;
    return is_one_coordinate ? 1 : (fmin(high, last) - fmax(low, first)) / (last - first);
}

double box_histogram_estimate(const StrView *histogram, const Rect *query)
{
    ArrayView numbers;
    double sum = 0;
    array_view(histogram, &numbers);
    for (uint32_t i = 0; i + CELL_NUMBERS <= numbers.n; i += CELL_NUMBERS) {
        Cell cell;
        memcpy(&cell, numbers.values + (size_t)i * sizeof(float), sizeof cell);
        const double across = covered(&cell, query, AXIS_X);
        if (across > 0) {
            sum += cell.part * across * covered(&cell, query, AXIS_Y);
        }
    }
    return sum;
}
