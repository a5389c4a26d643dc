/*
 * types/array/array_list.c: see array_list.h; the layout of a value is in array.h.
 *
 * The bytes of a new element go behind all others. When there is no room, those that are still in use move to twice the space.
 */
#include "types/array/array_list.h"

enum { DIMENSIONS_OFFSET = 4, FLAGS_OFFSET = 6, LENGTH_OFFSET = 8, LOWER_OFFSET = 12, HEAD_BYTES = 16 };
enum { FLAG_NULLS = 1, SPARE_BYTES = 64 };
#define NULL_LEN UINT32_MAX

typedef struct Item {
    uint32_t at, len; /* in `bytes` */
} Item;
STATIC_ASSERT(3 * (uint64_t)VALUE_BYTES_MAX + SPARE_BYTES < UINT32_MAX, "Item.at reaches all bytes");

struct ArrayList {
    char head[HEAD_BYTES];
    Budget *budget;
    uint32_t width; /* of an element; 0 = it is a string */
    int32_t lower;
    Item *items;
    uint32_t n, items_max, n_nulls;
    char *bytes;
    size_t end, capacity, live_bytes;
};

static Str bytes_of(const ArrayList *list, const void *value)
{
    return list->width == 0 ? strview_str(value) : (Str){value, list->width};
}

/* ---- reading ---- */

StrView array_list_head(const ArrayList *list)
{
    return strview_make(list->head, HEAD_BYTES);
}

int64_t array_list_end(const ArrayList *list)
{
    return (int64_t)list->lower + list->n;
}

bool array_list_get(const ArrayList *list, int32_t subscript, void *out_value)
{
    const int64_t i = (int64_t)subscript - list->lower;
    if (i < 0 || i >= list->n || list->items[i].len == NULL_LEN) {
        return false;
    }
    const Item item = list->items[i];
    if (list->width == 0) {
        *(StrView *)out_value = strview_make(list->bytes + item.at, item.len);
    } else {
        memcpy(out_value, list->bytes + item.at, item.len);
    }
    return true;
}

uint32_t array_list_pack(const ArrayList *list, char *out_bytes)
{
    const size_t null_bytes = list->n_nulls > 0 ? (list->n + 7) / 8 : 0;
    uint8_t *nulls = (uint8_t *)out_bytes + HEAD_BYTES;
    char *ends = out_bytes + HEAD_BYTES + null_bytes;
    char *values = ends + (list->width == 0 ? list->n * sizeof(uint32_t) : 0), *to = values;
    memcpy(out_bytes, list->head, HEAD_BYTES);
    store_u16(out_bytes + FLAGS_OFFSET, null_bytes > 0 ? FLAG_NULLS : 0);
    memset(nulls, 0, null_bytes);
    for (uint32_t i = 0; i < list->n; i++) {
        const Item item = list->items[i];
        if (item.len == NULL_LEN) {
            nulls[i / 8] |= (uint8_t)(1u << i % 8);
            memset(to, 0, list->width);
            to += list->width;
        } else {
            memcpy(to, list->bytes + item.at, item.len);
            to += item.len;
        }
        if (list->width == 0) {
            store_u32(ends + i * sizeof(uint32_t), (uint32_t)(to - values));
        }
    }
    return (uint32_t)(to - out_bytes);
}

/* ---- changing ---- */

size_t array_list_bytes_after(const ArrayList *list, int64_t subscript, const void *value)
{
    const int64_t i = subscript - list->lower;
    if (i < 0 || i >= ARRAY_ITEMS_MAX || subscript >= INT32_MAX - 1) {
        return 0;
    }
    const size_t n = i < list->n ? list->n : (size_t)i + 1, added = value != NULL ? bytes_of(list, value).len : 0;
    const size_t values = list->width != 0 ? n * list->width : n * sizeof(uint32_t) + list->live_bytes + added;
    const size_t bytes = HEAD_BYTES + (n + 7) / 8 + values;
    return bytes <= VALUE_BYTES_MAX ? bytes : 0;
}

static bool reserve_items(ArrayList *list, uint32_t n)
{
    if (n <= list->items_max) {
        return true;
    }
    const size_t more = (size_t)n + n / 2;
    Item *items = mem_realloc(list->budget, list->items, list->items_max * sizeof *items, more * sizeof *items);
    if (items != NULL) {
        list->items = items;
        list->items_max = (uint32_t)more;
    }
    return items != NULL;
}

static Item add_bytes(ArrayList *list, Str element)
{
    const Item item = {(uint32_t)list->end, (uint32_t)element.len};
    ASSERT(list->end + element.len <= list->capacity);
    memcpy(list->bytes + item.at, element.p, element.len);
    list->end += element.len;
    return item;
}

/* The old space is freed last, since the element may lie in it. The spare room also pays for the pass over the items. */
static bool move_and_add(ArrayList *list, Str element, Item *out_item)
{
    const ArrayList old = *list;
    const size_t capacity = 2 * (old.live_bytes + element.len) + old.n + SPARE_BYTES;
    char *bytes = mem_alloc(list->budget, capacity);
    if (bytes == NULL) {
        return false;
    }
    list->bytes = bytes;
    list->capacity = capacity;
    list->end = 0;
    for (Item *item = list->items; item < list->items + list->n; item++) {
        *item = item->len != NULL_LEN ? add_bytes(list, (Str){old.bytes + item->at, item->len}) : *item;
    }
    *out_item = add_bytes(list, element);
    mem_free(list->budget, old.bytes, old.capacity);
    return true;
}

bool array_list_put(ArrayList *list, int64_t subscript, const void *value)
{
    ASSERT(subscript >= list->lower && subscript - list->lower < ARRAY_ITEMS_MAX);
    const uint32_t i = (uint32_t)(subscript - list->lower);
    const Str element = value != NULL ? bytes_of(list, value) : (Str){0};
    Item item = {.len = NULL_LEN};
    if (!reserve_items(list, i + 1)) {
        return false;
    }
    if (value != NULL && list->end + element.len < list->capacity) {
        item = add_bytes(list, element);
    } else if (value != NULL && !move_and_add(list, element, &item)) {
        return false;
    }
    for (; list->n <= i; list->n++, list->n_nulls++) {
        list->items[list->n].len = NULL_LEN;
    }
    const bool was_null = list->items[i].len == NULL_LEN;
    list->live_bytes += element.len - (was_null ? 0 : list->items[i].len);
    list->n_nulls = list->n_nulls - was_null + (value == NULL);
    list->items[i] = item;
    store_u32(list->head + LENGTH_OFFSET, list->n);
    return true;
}

/* ---- life ---- */

ArrayList *array_list_new(Budget *budget, const ArrayView *array)
{
    ASSERT(array->ndim == 1);
    ArrayList *list = mem_alloc0(budget, sizeof *list);
    if (list == NULL) {
        return NULL;
    }
    list->budget = budget;
    list->width = array->elem_phys == P_STR ? 0 : (uint32_t)phys_bytes((PhysType)array->elem_phys);
    list->lower = array->lower[0];
    store_u32(list->head, array->elem);
    store_u16(list->head + DIMENSIONS_OFFSET, 1);
    store_u32(list->head + LOWER_OFFSET, (uint32_t)list->lower);
    for (uint32_t i = 0; i < array->n; i++) {
        uint64_t value[2] VALUE_ALIGNED;
        array_element(array, i, value);
        if (!array_list_put(list, (int64_t)list->lower + i, array_is_null(array, i) ? NULL : value)) {
            array_list_free(list);
            return NULL;
        }
    }
    return list;
}

void array_list_free(ArrayList *list)
{
    if (list != NULL) {
        mem_free(list->budget, list->items, list->items_max * sizeof *list->items);
        mem_free(list->budget, list->bytes, list->capacity);
        mem_free(list->budget, list, sizeof *list);
    }
}
