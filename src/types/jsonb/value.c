/*
 * types/jsonb/value.c: reading and making the stored form (jsonb.h).
 */
#include "base/arena_large.h"
#include "base/sort.h"
#include "types/jsonb/jsonb.h"
#include "types/jsonb/packed.h"

/* ---- scalars ---- */

int64_t jsonb_integer(Str v)
{
    ASSERT(jsonb_form(v) == JSONB_INTEGER && v.len >= 2 && v.len <= 9);
    const unsigned unused_bits = 8 * (9 - (unsigned)v.len);
    return (int64_t)(load_few(v.p + 1, v.len - 1) << unused_bits) >> unused_bits;
}

Status jsonb_number(FnCtx *fx, Str v, Num *out)
{
    if (jsonb_form(v) == JSONB_INTEGER) {
        return num_from_i128(fx->cx, fx->arena, jsonb_integer(v), 0, out);
    }
    const StrView view = strview_make(v.p + 1, (uint32_t)v.len - 1);
    return num_from_view(fx->cx, fx->arena, &view, out);
}

const char *jsonb_type_name(Str v)
{
    static const char *const names[] = {"null", "boolean", "boolean", "number", "number", "string", "array", "object"};
    return names[jsonb_form(v)];
}

Str jsonb_constant(JsonbForm form)
{
    static const char bytes[] = {JSONB_NULL, JSONB_FALSE, JSONB_TRUE, JSONB_ARRAY, 1, 0, JSONB_OBJECT, 1, 0};
    ASSERT(form <= JSONB_TRUE || form >= JSONB_ARRAY);
    return form <= JSONB_TRUE ? (Str){bytes + form, 1} : (Str){bytes + (form == JSONB_ARRAY ? 3 : 6), 3};
}

static Status too_large(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "a jsonb value exceeds the maximum of %u bytes",
                   VALUE_BYTES_MAX);
}

static Status make_scalar(FnCtx *fx, JsonbForm form, Str payload, Str *out)
{
    if (payload.len >= VALUE_BYTES_MAX) {
        return too_large(fx);
    }
    char *p = arena_alloc(fx->arena, payload.len + 1);
    if (p == NULL) {
        return ctx_nomem(fx->cx, payload.len);
    }
    p[0] = (char)form;
    if (payload.len > 0) {
        memcpy(p + 1, payload.p, payload.len);
    }
    *out = (Str){p, payload.len + 1};
    return ST_OK;
}

Status jsonb_of_string(FnCtx *fx, Str text, Str *out)
{
    return make_scalar(fx, JSONB_STRING, text, out);
}

Status jsonb_of_integer(FnCtx *fx, int64_t i, Str *out)
{
    char bytes[8];
    store_u64(bytes, (uint64_t)i);
    return make_scalar(fx, JSONB_INTEGER, (Str){bytes, (size_t)(8 - __builtin_clrsbll(i) / 8)}, out);
}

Status jsonb_of_number(FnCtx *fx, const Num *number, Str *out)
{
    StrView view;
    int64_t i = 0;
    ASSERT(!num_is_special(number));
    if (number->dscale == 0 && num_to_i64(number, &i)) {
        return jsonb_of_integer(fx, i, out);
    }
    TRY(num_to_view(fx->cx, fx->arena, number, &view));
    return make_scalar(fx, JSONB_NUMBER, strview_str(&view), out);
}

/* ---- members ---- */

static int compare_keys(Str a, Str b)
{
    return a.len != b.len ? (a.len < b.len ? -1 : 1) : a.len == 0 ? 0 : memcmp(a.p, b.p, a.len);
}

Str jsonb_field(Str v, Str key)
{
    if (jsonb_form(v) != JSONB_OBJECT) {
        return (Str){0};
    }
    const JsonbList l = jsonb_list(v);
    for (uint32_t low = 0, high = l.n; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        const int order = compare_keys(jsonb_key(&l, middle), key);
        if (order == 0) {
            return jsonb_item(&l, middle);
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return (Str){0};
}

Str jsonb_element(Str v, int64_t index)
{
    if (jsonb_form(v) != JSONB_ARRAY) {
        return (Str){0};
    }
    const JsonbList l = jsonb_list(v);
    index += index < 0 ? l.n : 0;
    return index >= 0 && index < l.n ? jsonb_item(&l, (uint32_t)index) : (Str){0};
}

bool jsonb_index_of(Str step, int32_t *out_index)
{
    size_t i = 0;
    while (i < step.len && ascii_space(step.p[i])) {
        i++;
    }
    const bool negative = i < step.len && step.p[i] == '-';
    i += i < step.len && (negative || step.p[i] == '+');
    int64_t n = 0;
    bool valid = i < step.len;
    for (; valid && i < step.len; i++) {
        n = 10 * n + (step.p[i] - '0');
        valid = ascii_digit(step.p[i]) && n <= (int64_t)INT32_MAX + negative;
    }
    if (valid) {
        *out_index = (int32_t)(negative ? -n : n);
    }
    return valid;
}

void jsonb_walk(JsonbWalk *w, Str v)
{
    w->root = v;
    w->value = w->key = (Str){0};
    w->depth = 0;
    w->first = true;
}

bool jsonb_walk_next(JsonbWalk *w)
{
    if (w->root.p != NULL) {
        w->value = w->root;
        w->root.p = NULL;
        return true;
    }
    if (w->value.p != NULL && jsonb_is_container(w->value)) {
        ASSERT(w->depth < JSONB_DEPTH_MAX); /* J1 */
        w->open[w->depth].container = w->value.p;
        w->open[w->depth++].next = 0;
    }
    if (w->depth == 0) {
        return false;
    }
    const Str container = {w->open[w->depth - 1].container, 0};
    const JsonbList l = jsonb_list(container);
    const uint32_t i = w->open[w->depth - 1].next++;
    w->first = i == 0;
    w->key = i < l.n_keys ? jsonb_key(&l, i) : (Str){0};
    w->value = i < l.n ? jsonb_item(&l, i) : (Str){0};
    w->ends_object = jsonb_form(container) == JSONB_OBJECT;
    w->depth -= i == l.n;
    return true;
}

/* ---- containers ---- */

Status jsonb_add(FnCtx *fx, JsonbMembers *m, Str key, Str value)
{
    if (m->n == m->cap) {
        if (m->cap >= VALUE_BYTES_MAX / 4) {
            return too_large(fx);
        }
        const size_t bytes = m->cap * sizeof *m->v;
        const uint32_t cap = m->cap == 0 ? 4 : (uint32_t)(arena_grown_size(bytes) / sizeof *m->v);
        JsonbMember *v = arena_grow(fx->arena, m->v, bytes, cap * sizeof *v);
        if (v == NULL) {
            return ctx_nomem(fx->cx, cap * sizeof *v);
        }
        m->v = v;
        m->cap = cap;
    }
    m->v[m->n++] = (JsonbMember){key, value};
    return ctx_work(fx->cx, 8);
}

Status jsonb_add_range(FnCtx *fx, JsonbMembers *m, const JsonbList *l, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        TRY(jsonb_add(fx, m, i < l->n_keys ? jsonb_key(l, i) : (Str){0}, jsonb_item(l, i)));
    }
    return ST_OK;
}

/* A merge sort, because it is stable and can be interrupted. `spare` has room for half of them. */
static Status sort_members(Ctx *cx, JsonbMember *v, uint32_t n, JsonbMember *spare)
{
    const uint32_t half = n / 2;
    if (n < 2) {
        return ST_OK;
    }
    TRY(sort_members(cx, v, half, spare));
    TRY(sort_members(cx, v + half, n - half, spare));
    if (compare_keys(v[half - 1].key, v[half].key) > 0) {
        memcpy(spare, v, half * sizeof *v);
        for (uint32_t left = 0, right = half, to = 0; left < half; to++) {
            v[to] = right < n && compare_keys(v[right].key, spare[left].key) < 0 ? v[right++] : spare[left++];
        }
    }
    return ctx_work(cx, 8 * (size_t)n);
}

static Status order_members(FnCtx *fx, JsonbMember *v, uint32_t *io_n)
{
    JsonbMember few[16];
    const uint32_t n = *io_n;
    JsonbMember *spare = n / 2 <= ARRAY_LEN(few) ? few : arena_alloc(fx->arena, n / 2 * sizeof *spare);
    if (spare == NULL) {
        return ctx_nomem(fx->cx, n / 2 * sizeof *spare);
    }
    TRY(sort_members(fx->cx, v, n, spare));
    *io_n = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (i + 1 == n || compare_keys(v[i].key, v[i + 1].key) != 0) {
            v[(*io_n)++] = v[i];
        }
    }
    return ST_OK;
}

static uint32_t depth_of(Str v)
{
    return jsonb_is_container(v) ? (uint32_t)((uint8_t)v.p[0] >> 5) << 8 | (uint8_t)v.p[1] : 0;
}

static char *store_count(char *p, size_t count, uint32_t width)
{
    const uint32_t value = (uint32_t)count;
    memcpy(p, &value, width); /* its low bytes come first */
    return p + width;
}

/* An array or object that is being written. */
typedef struct Container {
    JsonbForm form;
    uint32_t n, depth, width;
    size_t data_bytes;
    char *p, *ends, *data; /* the value; where the next offset goes; the first key or value */
    size_t end;            /* bytes of `data` that are written */
} Container;

/* Counts a member, before container_begin. The key of an array's member is empty. */
static inline void container_count(Container *c, size_t key_bytes, Str value)
{
    c->n++;
    c->data_bytes += key_bytes + value.len;
    c->depth = c->depth > depth_of(value) ? c->depth : depth_of(value) + 1;
}

/* Allocates the value for the members that were counted, and writes its head. */
static inline __attribute__((always_inline)) Status container_begin(FnCtx *fx, Container *c, Arena *heap)
{
    if (c->depth > JSONB_DEPTH_MAX) {
        return err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, "a jsonb value is nested deeper than %d levels",
                       JSONB_DEPTH_MAX);
    }
    /* A value has at least one byte, so the width that holds the offsets holds the count too. */
    const uint32_t shift = c->data_bytes <= UINT8_MAX ? 0 : c->data_bytes <= UINT16_MAX ? 1 : 2;
    c->width = 1u << shift;
    const size_t n_parts = c->form == JSONB_OBJECT ? 2 * (size_t)c->n : c->n, head_bytes = 2 + (1 + n_parts) * c->width;
    if (head_bytes + c->data_bytes > VALUE_BYTES_MAX) {
        return too_large(fx);
    }
    c->p = arena_alloc_value(heap, head_bytes + c->data_bytes);
    if (c->p == NULL) {
        return ctx_nomem(fx->cx, head_bytes + c->data_bytes);
    }
    c->p[0] = (char)((uint32_t)c->form | shift << 3 | c->depth >> 8 << 5);
    c->p[1] = (char)c->depth;
    c->ends = store_count(c->p + 2, c->n, c->width);
    c->data = c->p + head_bytes;
    return ST_OK;
}

/* Writes the next key or value. All keys come first. */
static inline void container_put(Container *c, Str part)
{
    ASSERT(c->data != NULL);
    if (part.len > 0) {
        memcpy(c->data + c->end, part.p, part.len);
    }
    c->end += part.len;
    c->ends = store_count(c->ends, c->end, c->width);
}

static inline Str container_value(const Container *c)
{
    return (Str){c->p, (size_t)(c->data - c->p) + c->data_bytes};
}

Status jsonb_make(FnCtx *fx, JsonbForm form, JsonbMember *members, uint32_t n, Str *out)
{
    const bool is_object = form == JSONB_OBJECT;
    Container c = {.form = form, .depth = 1};
    ASSERT(is_object || form == JSONB_ARRAY);
    if (is_object) {
        TRY(order_members(fx, members, &n));
    }
    for (uint32_t i = 0; i < n; i++) {
        container_count(&c, is_object ? members[i].key.len : 0, members[i].value);
    }
    TRY(container_begin(fx, &c, fx->arena));
    for (uint32_t i = 0; is_object && i < n; i++) {
        container_put(&c, members[i].key);
    }
    for (uint32_t i = 0; i < n; i++) {
        container_put(&c, members[i].value);
    }
    *out = container_value(&c);
    return ctx_work(fx->cx, out->len);
}

/* ---- containers of packed lists ---- */

/* Returns the key or value whose length stands at `p`. */
static Str packed_at(const char *p)
{
    return (Str){p + sizeof(uint32_t), load_u32(p)};
}

static Str packed_after(Str part)
{
    return packed_at(part.p + part.len);
}

static Status make_packed_array(FnCtx *fx, Str list, Arena *heap, Str *out)
{
    Container c = {.form = JSONB_ARRAY, .depth = 1};
    for (size_t at = 0; at < list.len; at += sizeof(uint32_t) + load_u32(list.p + at)) {
        container_count(&c, 0, packed_at(list.p + at));
        TRY(ctx_work(fx->cx, 8));
    }
    TRY(container_begin(fx, &c, heap));
    for (size_t at = 0; at < list.len; at += sizeof(uint32_t) + load_u32(list.p + at)) {
        container_put(&c, packed_at(list.p + at));
        TRY(ctx_work(fx->cx, 8 + load_u32(list.p + at)));
    }
    *out = container_value(&c);
    return ST_OK;
}

/* Orders the positions of keys in the packed list `arg` by key, and those of equal keys as they came. */
static int compare_positions(const void *a, const void *b, void *arg)
{
    const char *list = ((const Str *)arg)->p;
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    const int order = compare_keys(packed_at(list + x), packed_at(list + y));
    return order != 0 ? order : (x > y) - (x < y);
}

/* Writes the position of each key to `out_keys`, unless that is NULL, and returns their number. */
static uint32_t find_keys(Str list, uint32_t *out_keys)
{
    uint32_t n = 0;
    for (size_t at = 0; at < list.len; n++) {
        if (out_keys != NULL) {
            out_keys[n] = (uint32_t)at;
        }
        const Str value = packed_after(packed_at(list.p + at));
        at = (size_t)(value.p + value.len - list.p);
    }
    return n;
}

/* `keys` has the positions of the n keys. */
static Status make_packed_object(FnCtx *fx, Str list, uint32_t *keys, uint32_t n, Arena *heap, Str *out)
{
    Container c = {.form = JSONB_OBJECT, .depth = 1};
    TRY(sort_array(fx->cx, keys, n, sizeof *keys, compare_positions, &list));
    for (uint32_t i = 0; i < n; i++) {
        const Str key = packed_at(list.p + keys[i]);
        if (i + 1 == n || compare_keys(key, packed_at(list.p + keys[i + 1])) != 0) {
            keys[c.n] = keys[i];
            container_count(&c, key.len, packed_after(key));
        }
        TRY(ctx_work(fx->cx, WORK_CACHE_MISS));
    }
    TRY(container_begin(fx, &c, heap));
    for (size_t i = 0; i < 2 * (size_t)c.n; i++) {
        const Str part = i < c.n ? packed_at(list.p + keys[i]) : packed_after(packed_at(list.p + keys[i - c.n]));
        container_put(&c, part);
        TRY(ctx_work(fx->cx, WORK_CACHE_MISS + part.len));
    }
    *out = container_value(&c);
    return ST_OK;
}

Status jsonb_make_packed(FnCtx *fx, JsonbForm form, Str list, Arena *heap, Str *out)
{
    ASSERT((form == JSONB_ARRAY || form == JSONB_OBJECT) && list.len <= UINT32_MAX);
    if (form == JSONB_ARRAY) {
        return make_packed_array(fx, list, heap, out);
    }
    const uint32_t n = find_keys(list, NULL);
    uint32_t *keys = arena_alloc(fx->arena, n * sizeof *keys);
    if (keys == NULL) {
        return ctx_nomem(fx->cx, n * sizeof *keys);
    }
    return make_packed_object(fx, list, keys, find_keys(list, keys), heap, out);
}

Status jsonb_each_row(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out,
                      JsonbRowFn *fn)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const ArenaMark mark = arena_mark(fx->arena);
        Str result = {0};
        FAIL_IF(fn(fx, args, row, &result));
        if (result.p == NULL) {
            vec_set_null(out, row);
        } else if (!heap_str(&out->heap, result.p, result.len, vec_at(out, row))) {
            NOMEM();
        }
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}
