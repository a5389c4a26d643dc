/*
 * catalog/toast.c: see toast.h.
 */
#include "catalog/toast.h"

#include "base/rng.h"
#include "base/try.h"
#include "types/array/array.h"
#include "types/jsonb/jsonb.h"

/* Counts distinct runs by their hashes. A collision only lowers the bound. */
typedef struct Runs {
    uint64_t seen[(UINT16_MAX + 1) / 64];
    size_t n;
    size_t enough; /* bytes */
} Runs;

static size_t bytes_of(const Runs *r)
{
    return r->n * 2 / 3;
}

static inline void add_run(Runs *r, uint64_t run)
{
    const uint16_t hash = (uint16_t)mix64(run);
    r->n += (r->seen[hash / 64] >> hash % 64 & 1) == 0;
    r->seen[hash / 64] |= UINT64_C(1) << hash % 64;
}

static void add_bytes(Runs *r, Str bytes)
{
    for (size_t i = 0; i + sizeof(uint32_t) <= bytes.len && bytes_of(r) <= r->enough; i++) {
        add_run(r, load_u32(bytes.p + i));
    }
}

bool toast_has_same_bytes(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR || type == OID_BPCHAR || type == OID_BYTEA || type == OID_JSON;
}

size_t toast_bytes_min(Str bytes, size_t enough)
{
    Runs r = {.enough = enough};
    add_bytes(&r, bytes);
    return bytes_of(&r);
}

/* A number that has not occurred before needs a literal or a new match, whatever its form. So it counts as one run. */
static void add_number(Runs *r, Str number)
{
    uint64_t hash = number.len;
    for (size_t i = 0; i < number.len; i++) {
        hash = mix64(hash ^ (uint8_t)number.p[i]);
    }
    add_run(r, hash);
}

/* Only keys and strings have the same bytes in PostgreSQL. The depth is at most JSONB_DEPTH_MAX. */
static void add_jsonb(Runs *r, Str value)
{
    if (jsonb_form(value) == JSONB_STRING) {
        add_bytes(r, jsonb_string(value));
    } else if (jsonb_is_number(value)) {
        add_number(r, value);
    } else if (jsonb_is_container(value)) {
        const JsonbList list = jsonb_list(value);
        for (uint32_t i = 0; i < list.n && bytes_of(r) <= r->enough; i++) {
            if (list.n_keys > 0) {
                add_bytes(r, jsonb_key(&list, i));
            }
            add_jsonb(r, jsonb_item(&list, i));
        }
    }
}

size_t toast_jsonb_bytes_min(Str value, size_t enough)
{
    ASSERT(value.len > 0);
    Runs r = {.enough = enough};
    add_jsonb(&r, value);
    return bytes_of(&r);
}

static bool has_tuple_target(const HeapValue *options)
{
    const Str name = STR_LIT("toast_tuple_target=");
    StrView bytes, option;
    ArrayView array;
    if (options->state != HEAP_PRESENT) {
        return false;
    }
    memcpy(&bytes, &options->view, sizeof bytes);
    array_view(&bytes, &array);
    for (uint32_t i = 0; i < array.n; i++) {
        array_element(&array, i, &option);
        const Str text = strview_str(&option);
        if (text.len > name.len && memcmp(text.p, name.p, name.len) == 0) {
            return true;
        }
    }
    return false;
}

Status toast_keeps_huge_values(Ctx *cx, CatView *v, Oid table, int16_t attnum, bool *out_keeps)
{
    const HeapValue key[] = {cat_oid(table), cat_int2(attnum)};
    CatRow column, class;
    TRY(cat_find_one(cx, v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &column));
    TRY(cat_find_one(cx, v, pg_class_oid_index, key, 1, &class));
    ASSERT(column.values != NULL && class.values != NULL); /* the caller has locked the table */
    *out_keeps =
        column.values[pg_attribute_attcompression].u8 == 'l' &&
        (column.values[pg_attribute_attstorage].u8 == 'm' || has_tuple_target(&class.values[pg_class_reloptions]));
    return ST_OK;
}
