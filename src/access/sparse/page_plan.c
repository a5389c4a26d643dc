/*
 * access/sparse/page_plan.c: see page_plan.h.
 */
#include "access/sparse/page_plan.h"

#include "access/sparse/tuple.h"
#include "base/minmax.h"
#include "storage/store_feature.h"

enum {
    SLOT_BYTES = 5,          /* stamp and generation */
    HEADROOM_BYTES = 12,     /* a timestamp or a short word */
    ARRAY_PERCENT_MAX = 125, /* of a column's bytes in tuples */
    VIEWS_PERCENT_MAX = 140, /* of a row's bytes with a tuple */
    STRING_SLACK_SHARE = 16, /* a page without tuples leaves this part of its strings for updates that lengthen them */
    RESIZE_BYTES_MIN = PAGE_BYTES / 32,
};

/* A long fill is kept once in a page, beside an array that is made when the first row differs. */
static bool has_long_fill(const HeapColumn *col)
{
    return heap_out_of_line(col->width, &col->fill) > 0;
}

/* ---- samples ---- */

static void begin_row(RowSample *s, const HeapLayout *l)
{
    if (s->n_rows == 0) {
        memset(s, 0, offsetof(RowSample, n_values) + l->n_columns);
    }
    s->n_rows++;
}

static inline void add_value(RowSample *s, unsigned c, const HeapColumn *col, const HeapValue *v)
{
    if (v->state == HEAP_NULL || col->dropped) {
        return;
    }
    if (col->width == HEAP_STRING) {
        if (UNLIKELY(has_long_fill(col)) && heap_value_eq(HEAP_STRING, v, &col->fill)) {
            return;
        }
        s->string_bytes += heap_payload_bytes(HEAP_STRING, v);
        s->out_of_line_bytes += heap_out_of_line(HEAP_STRING, v);
        s->has_long_value |= v->state == HEAP_OVERFLOW;
    }
    s->n_values[c]++;
}

void row_sample_add_page(RowSample *sample, const HeapPage *p)
{
    for (unsigned slot = p->n_slots; slot-- > 0 && sample->n_rows < SAMPLE_ROWS && !p->packed;) {
        if (!heap_bit(heap_used_const(p->page), slot)) {
            continue;
        }
        TupleCursor cursor = TUPLE_NOT_OPENED;
        HeapValue v;
        begin_row(sample, p->layout);
        for (unsigned c = 0; c < p->layout->n_columns && heap_peek(p, slot, c, &cursor, &v); c++) {
            add_value(sample, c, &p->layout->columns[c], &v);
        }
    }
}

static void add_rows(RowSample *s, const HeapLayout *l, const HeapValue *const *rows, uint32_t n)
{
    for (uint32_t i = 0; i < n && i < SAMPLE_ROWS; i++) {
        begin_row(s, l);
        for (unsigned c = 0; c < l->n_columns; c++) {
            add_value(s, c, &l->columns[c], &rows[i][c]);
        }
    }
}

/* ---- headroom ---- */

/* An entry of HeapTable.growth has a column above GROWTH_BITS, and below them bytes for each row, in GROWTH_UNITS. */
enum { GROWTH_BITS = 20, GROWTH_MASK = (1 << GROWTH_BITS) - 1, GROWTH_UNITS = 256, GROWTH_DECAY_PAGES = 32 };
STATIC_ASSERT(HEAP_INLINE_MAX *GROWTH_UNITS * 7 / 4 <= GROWTH_MASK, "an entry rises to 1.5 times a value's bytes");

static uint32_t growth_entry(const HeapTable *t, unsigned i)
{
    return atomic_load_explicit(&t->growth[i], memory_order_relaxed); /* relaxed, as the stores: an estimate */
}

uint32_t page_plan_headroom(const HeapTable *t, const HeapLayout *l, const HeapValue *row, bool has_tuples)
{
    uint32_t units = 0;
    for (unsigned i = 0; i < HEAP_GROWING_COLUMNS && i < l->n_columns; i++) {
        const uint32_t entry = growth_entry(t, i), column = entry >> GROWTH_BITS;
        if (entry != 0 && column < l->n_columns && row[column].state == HEAP_NULL) {
            units += entry & GROWTH_MASK;
        }
    }
    return (has_tuples ? HEADROOM_BYTES : 0) + units / GROWTH_UNITS;
}

static unsigned count_nulls(const HeapPage *p, unsigned column)
{
    HeapSelection rows;
    (void)heap_select_live(p, &rows);
    return heap_filter(p, &(HeapPredicate){.column = (uint16_t)column, .test = HEAP_IS_NULL}, 1, &rows, NULL);
}

static uint32_t expected_growth(const HeapTable *t, const HeapPage *p, bool is_exact)
{
    uint32_t bytes = 0;
    for (unsigned i = 0; i < HEAP_GROWING_COLUMNS && i < p->n_columns; i++) {
        const uint32_t entry = growth_entry(t, i), column = entry >> GROWTH_BITS, units = entry & GROWTH_MASK;
        if (units >= GROWTH_UNITS && column < p->layout->n_columns) {
            bytes += units * (is_exact ? count_nulls(p, column) : p->n_used) / GROWTH_UNITS;
        }
    }
    return bytes;
}

uint32_t page_plan_held(const HeapTable *t, const HeapPage *p)
{
    const uint32_t least = heap_has_tuples(p->page) ? p->n_used * (uint32_t)HEADROOM_BYTES : 0;
    const uint32_t most = least + expected_growth(t, p, false);
    return most == least || most <= heap_free_bytes(p) / 2 ? most : least + expected_growth(t, p, true);
}

void page_plan_note_growth(HeapTable *t, const HeapPage *p, unsigned slot, const uint16_t *columns,
                           const HeapValue *values, unsigned n)
{
    TupleCursor cursor = TUPLE_NOT_OPENED;
    HeapValue old;
    for (unsigned i = 0; i < n && columns[i] < p->n_columns && heap_peek(p, slot, columns[i], &cursor, &old); i++) {
        if (old.state != HEAP_NULL || values[i].state == HEAP_NULL) {
            continue;
        }
        const uint32_t column = columns[i], entry = growth_entry(t, column % HEAP_GROWING_COLUMNS);
        const uint32_t needed = (1 + heap_payload_bytes(p->layout->columns[column].width, &values[i])) * GROWTH_UNITS;
        const uint32_t known = entry >> GROWTH_BITS == column ? entry & GROWTH_MASK : 0;
        if (known < needed) { /* with this much more for each of its rows, the page would have had room */
            atomic_store_explicit(&t->growth[column % HEAP_GROWING_COLUMNS],
                                  column << GROWTH_BITS | (known + 1 + needed / (p->n_used + 1U)),
                                  memory_order_relaxed);
        }
    }
}

static void forget_some_growth(HeapTable *t)
{
    for (unsigned i = 0; i < HEAP_GROWING_COLUMNS; i++) {
        const uint32_t entry = growth_entry(t, i), units = entry & GROWTH_MASK;
        if (units > 0) {
            /* A few bytes cost little, and must outlast the load of the next batch of rows. */
            const uint32_t less = units > HEADROOM_BYTES * GROWTH_UNITS ? units / GROWTH_DECAY_PAGES : 1;
            atomic_store_explicit(&t->growth[i], entry - less, memory_order_relaxed);
        }
    }
}

/* ---- a new page ---- */

/* What the sampled rows would take together. */
typedef struct Estimate {
    uint32_t bytes;
    uint32_t n_arrays;
} Estimate;

static unsigned capacity_for(const HeapLayout *l, const RowSample *s, Estimate e)
{
    enum { ARRAY_PADDING_BYTES = 16 };
    const uint32_t overhead = heap_used_at(l->n_columns) + ARRAY_PADDING_BYTES * (e.n_arrays + 2);
    const uint32_t bytes = e.bytes + s->n_rows * SLOT_BYTES + s->n_rows * (e.n_arrays + 2) / 8;
    ASSERT(bytes > 0);
    const uint32_t capacity = overhead < PAGE_BODY_END ? (PAGE_BODY_END - overhead) * s->n_rows / bytes : 0;
    return capacity < 1 ? 1 : MIN(capacity, HEAP_SLOTS_MAX);
}

static void add_array(Estimate *e, const RowSample *s, unsigned width)
{
    e->bytes += s->n_rows * heap_width_bytes(width);
    e->n_arrays++;
}

static Estimate estimate_arrays(const HeapLayout *l, const RowSample *s)
{
    Estimate e = {.bytes = s->out_of_line_bytes + s->out_of_line_bytes / STRING_SLACK_SHARE};
    for (unsigned c = 0; c < l->n_columns; c++) {
        if (s->n_values[c] > 0) {
            add_array(&e, s, l->columns[c].width);
        }
    }
    return e;
}

/*
 * Chooses the sparse columns of a page with tuples and about `capacity` slots: all strings, and each column whose
 * array would be too large for its values. *out_has_optional: there is such a column.
 */
static Estimate estimate_tuples(const HeapLayout *l, const RowSample *s, unsigned capacity, PagePlan *plan,
                                bool *out_has_optional)
{
    Estimate e = {.bytes = s->string_bytes + s->n_rows * HEAP_TUPLE_REF_BYTES};
    *out_has_optional = false;
    for (unsigned c = 0; c < l->n_columns; c++) {
        const HeapColumn *col = &l->columns[c];
        if (col->dropped || (has_long_fill(col) && s->n_values[c] == 0)) {
            continue;
        }
        const uint32_t entry_bytes = s->n_values[c] * (1 + heap_width_bytes(col->width));
        const bool is_optional =
            heap_array_bytes(col->width, capacity) * s->n_rows * 100 > entry_bytes * capacity * ARRAY_PERCENT_MAX;
        if (has_long_fill(col) || (!is_optional && col->width != HEAP_STRING)) {
            add_array(&e, s, col->width);
            continue;
        }
        *out_has_optional |= is_optional;
        plan->has_tuples = true;
        heap_bit_set(plan->sparse, c);
        e.bytes += col->width == HEAP_STRING ? s->n_values[c] : entry_bytes;
    }
    return e;
}

/* It errs towards false: it counts an array for a long fill. */
static bool first_tuple_fits(const HeapLayout *l, const HeapValue *row, const PagePlan *plan)
{
    uint32_t bytes = heap_arrays_at(l->n_columns, plan->capacity) + heap_refs_bytes(plan->capacity);
    TupleWriter tuple = {0};
    for (unsigned c = 0; c < l->n_columns; c++) {
        const HeapColumn *col = &l->columns[c];
        if (col->dropped) {
            continue;
        }
        if (!heap_bit(plan->sparse, c)) {
            bytes += heap_array_room(col, plan->capacity) + heap_out_of_line(col->width, &row[c]);
        } else if (row[c].state != HEAP_NULL) {
            (void)tuple_add(&tuple, c, col->width, heap_payload_bytes(col->width, &row[c]));
        }
    }
    return bytes + tuple.len <= PAGE_BODY_END;
}

/* Lowers the capacity until the row fits. */
static bool make_room(const HeapLayout *l, const HeapValue *row, PagePlan *plan)
{
    for (; plan->capacity > 0; plan->capacity = plan->capacity * 3 / 4) {
        if (plan->has_tuples ? first_tuple_fits(l, row, plan) : heap_first_row_fits(l, row, plan->capacity)) {
            return true;
        }
    }
    return false;
}

/* False if arrays alone are the better choice. They hold `array_capacity` rows. */
static bool plan_tuples(const HeapTable *t, const HeapLayout *l, const HeapValue *row, const RowSample *s,
                        unsigned array_capacity, PagePlan *out_plan)
{
    bool has_optional = false;
    *out_plan = (PagePlan){0};
    Estimate e = estimate_tuples(l, s, array_capacity, out_plan, &has_optional);
    e.bytes += s->n_rows * page_plan_headroom(t, l, row, true);
    out_plan->capacity = capacity_for(l, s, e);
    const bool pays =
        has_optional || s->has_long_value || out_plan->capacity * 100 > array_capacity * VIEWS_PERCENT_MAX;
    return out_plan->has_tuples && pays && make_room(l, row, out_plan);
}

void page_plan_new(HeapTable *t, const HeapLayout *l, const HeapValue *const *rows, uint32_t n, RowSample *sample,
                   PagePlan *out_plan)
{
    ASSERT(n > 0);
    add_rows(sample, l, rows, n);
    forget_some_growth(t);
    const unsigned capacity = capacity_for(l, sample, estimate_arrays(l, sample));
    if (l->id != HEAP_LAYOUT_PACKED && store_allows(object_store(t->object), STORE_COMPACT_PAGES) &&
        plan_tuples(t, l, rows[0], sample, capacity, out_plan)) {
        return;
    }
    out_plan->has_tuples = false;
    out_plan->capacity = capacity;
    const bool fits = make_room(l, rows[0], out_plan);
    ASSERT(fits); /* by heap_row_plan */
}

/* ---- a page that has too many slots, or too few ---- */

/* Where the page's arrays would end. */
static uint32_t arrays_end_at(const HeapPage *p, unsigned capacity)
{
    const HeapDir *dir = heap_dir_const(p->page);
    uint32_t end = heap_arrays_at(p->n_columns, capacity) + (heap_has_tuples(p->page) ? heap_refs_bytes(capacity) : 0);
    for (unsigned c = 0; c < p->n_columns; c++) {
        end += dir[c].offset != 0 && heap_dir_ok(p->page, &dir[c]) ? heap_array_bytes(dir[c].width, capacity) : 0;
    }
    return end;
}

unsigned page_plan_resize(const HeapPage *p, const HeapInsert *refused)
{
    const HeapHead *h = heap_head_const(p->page);
    const unsigned n_rows = p->n_used + 1U, least = MAX(p->n_slots, n_rows);
    const uint32_t strings = (uint32_t)PAGE_BODY_END - h->strings_start - h->garbage + refused->refused_bytes;
    const uint32_t slack = refused->has_tuples ? 0 : strings / STRING_SLACK_SHARE, headroom = refused->headroom + slack;
    const uint32_t slot_bytes = (h->arrays_end - heap_used_at(p->n_columns)) / p->capacity + 1;
    const uint32_t unused = refused->room + (uint32_t)(p->capacity - p->n_slots) * slot_bytes;
    if (least > HEAP_SLOTS_MAX || unused < headroom + RESIZE_BYTES_MIN) {
        return 0;
    }
    const uint32_t available = h->arrays_end + refused->room;
    const uint32_t needed = arrays_end_at(p, least) + refused->refused_bytes + headroom;
    if (needed > available) {
        return 0;
    }
    const uint32_t row_bytes = slot_bytes + (strings + slack) / n_rows + refused->headroom;
    unsigned more = (available - needed) / row_bytes;
    more = least + more < HEAP_SLOTS_MAX ? more : HEAP_SLOTS_MAX - least;
    while (arrays_end_at(p, least + more) + refused->refused_bytes + headroom > available) {
        more = more * 7 / 8; /* arrays are padded */
    }
    return least + more;
}

unsigned page_plan_shrink(const HeapPage *p)
{
    const unsigned unused = (unsigned)p->capacity - p->n_slots;
    return unused > p->capacity / 16U ? p->n_slots + unused / 8 : 0;
}
