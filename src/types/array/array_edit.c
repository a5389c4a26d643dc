/*
 * types/array/array_edit.c: see array_edit.h; the layout is in array.h.
 */
#include "types/array/array_edit.h"

enum { LENGTH_OFFSET = 8, VALUES_OFFSET = 16 };

static bool view_plain(const ArrayBuffer *buffer, ArrayView *out)
{
    if (buffer->len <= VALUES_OFFSET) {
        return false;
    }
    const StrView array = strview_make(buffer->bytes, buffer->len);
    array_view(&array, out);
    return out->ndim == 1 && out->nulls == NULL;
}

static bool append(ArrayBuffer *buffer, const ArrayView *a, const void *value)
{
    const bool is_string = a->elem_phys == P_STR;
    const Str added = is_string ? strview_str(value) : (Str){value, phys_bytes((PhysType)a->elem_phys)};
    const size_t len = buffer->len + added.len + (is_string ? sizeof(uint32_t) : 0);
    const bool is_own = (uintptr_t)added.p - (uintptr_t)buffer->bytes < buffer->len;
    if (is_own || len > buffer->capacity || len > VALUE_BYTES_MAX || a->n >= ARRAY_ITEMS_MAX ||
        (int64_t)a->lower[0] + a->n >= INT32_MAX) {
        return false;
    }
    if (is_string) {
        const size_t ends_end = VALUES_OFFSET + (size_t)a->n * sizeof(uint32_t), bytes = buffer->len - ends_end;
        memmove(buffer->bytes + ends_end + sizeof(uint32_t), buffer->bytes + ends_end, bytes);
        store_u32(buffer->bytes + ends_end, (uint32_t)(bytes + added.len));
    }
    memcpy(buffer->bytes + len - added.len, added.p, added.len);
    store_u32(buffer->bytes + LENGTH_OFFSET, a->n + 1);
    buffer->len = (uint32_t)len;
    return true;
}

bool array_edit_append(ArrayBuffer *buffer, const void *value)
{
    ArrayView a;
    return view_plain(buffer, &a) && append(buffer, &a, value);
}

bool array_edit_put(ArrayBuffer *buffer, int32_t subscript, const void *value)
{
    ArrayView a;
    if (!view_plain(buffer, &a)) {
        return false;
    }
    const int64_t at = (int64_t)subscript - a.lower[0];
    if (at == a.n) {
        return append(buffer, &a, value);
    }
    if (at < 0 || at > a.n || a.elem_phys == P_STR) {
        return false;
    }
    const size_t width = phys_bytes((PhysType)a.elem_phys);
    memcpy(buffer->bytes + VALUES_OFFSET + (size_t)at * width, value, width);
    return true;
}
