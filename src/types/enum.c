/*
 * types/enum.c: values of enum types: their keys, text, and the functions over them (see enum.h).
 */
#include "types/enum.h"

#include "types/array/array.h"
#include "types/io.h"
#include "types/kernels.h"
#include "types/text/text_format.h"

/* ---- keys ---- */

enum { DIGIT_MIN = 1, DIGIT_END = 256, DIGITS_CREATED = 254, APPEND_SHARE = 32 };

bool enum_key_valid(Str key)
{
    return key.len > 0 && memchr(key.p, 0, key.len) == NULL && (uint8_t)key.p[key.len - 1] != DIGIT_MIN;
}

/* Behind its end a key goes on with the smallest digit, for ever. */
static unsigned digit(const Str *key, size_t i)
{
    return key != NULL && i < key->len ? (uint8_t)key->p[i] : DIGIT_MIN;
}

/* A digit between, a + 1 < b. At an end it leaves most of the room to those that will be added there. */
static unsigned digit_between(unsigned a, unsigned b, bool at_begin, bool at_end)
{
    unsigned room = b - a - 2;
    return at_end ? a + 1 + room / APPEND_SHARE : at_begin ? b - 1 - room / APPEND_SHARE : a + 1 + room / 2;
}

void enum_key_between(const Str *low, const Str *high, StrBuf *out)
{
    size_t begin = out->len;
    bool at_begin = low == NULL, at_end = high == NULL;
    for (size_t i = 0;; i++) {
        ASSERT(high == NULL || i < high->len);
        unsigned a = digit(low, i), b = high != NULL ? digit(high, i) : DIGIT_END;
        ASSERT(a <= b);
        if (b - a > 1) {
            strbuf_putc(out, (char)digit_between(a, b, at_begin && !at_end, at_end));
            break;
        }
        strbuf_putc(out, (char)a);
        high = a < b ? NULL : high; /* whatever follows is below it */
        if (low != NULL && i >= low->len) {
            low = NULL;
        }
    }
    ASSERT(out->failed || enum_key_valid((Str){out->p + begin, out->len - begin}));
}

void enum_key_of(uint32_t i, uint32_t n, StrBuf *out)
{
    char key[8];
    size_t len = 0;
    uint64_t places = DIGITS_CREATED;
    while (places / (n + UINT64_C(1)) < 2) {
        places *= DIGITS_CREATED;
        len++;
    }
    len++;
    uint64_t place = (i + UINT64_C(1)) * (places / (n + UINT64_C(1)));
    for (size_t k = len; k-- > 0; place /= DIGITS_CREATED) {
        key[k] = (char)(DIGIT_MIN + place % DIGITS_CREATED);
    }
    while (key[len - 1] == DIGIT_MIN) {
        len--;
    }
    strbuf_append(out, key, len);
}

/* ---- labels ---- */

static bool has_labels(const FnCtx *fx)
{
    return fx->facts->names != NULL && fx->facts->names->enum_labels != NULL;
}

static Status labels_of(FnCtx *fx, Oid type, const EnumLabels **out)
{
    const NameHooks *names = fx->facts->names;
    return has_labels(fx) ? names->enum_labels(names->arg, fx, type, out)
                          : err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "labels of an enum are not known here");
}

/* The first label whose key is not below; n = there is none. */
static uint32_t place_of(const EnumLabels *l, const StrView *key)
{
    uint32_t low = 0, high = l->n;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        if (strview_cmp(&l->v[mid].key, key) < 0) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low;
}

static const EnumLabel *label_named(const EnumLabels *l, Str name)
{
    uint32_t low = 0, high = l->n;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        const EnumLabel *at = &l->v[l->by_name[mid]];
        int c = str_cmp(at->name, name);
        if (c == 0) {
            return at;
        }
        if (c < 0) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return NULL;
}

/* What was added by a transaction that could still take it back. */
static Status may_use(FnCtx *fx, Oid type, const EnumLabel *label)
{
    char name[TYPE_NAME_BYTES];
    if (!label->is_new) {
        return ST_OK;
    }
    type_name_text(type, name);
    Status st = err_set(fx->cx->err, ST_UNSAFE_NEW_ENUM_VALUE_USAGE, "unsafe use of new value \"%.*s\" of enum type %s",
                        (int)label->name.len, label->name.p, name);
    err_hint(fx->cx->err, "New enum values must be committed before they can be used.");
    return st;
}

/* ---- text ---- */

static Status key_in(FnCtx *fx, Str text, Arena *heap, StrView *out)
{
    char *key = arena_alloc(fx->arena, text.len / 2 + 1);
    size_t len = 0;
    if (key == NULL) {
        return ctx_nomem(fx->cx, text.len);
    }
    for (size_t i = 0; i + 1 < text.len; i += 2) {
        key[len++] = (char)(hex_digit(text.p[i]) << 4 | hex_digit(text.p[i + 1]));
    }
    if (text.len % 2 != 0 || !enum_key_valid((Str){key, len})) {
        return err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid key of an enum value: \"%.*s\"",
                       (int)text.len, text.p);
    }
    return heap_str(heap, key, len, out) ? ST_OK : ctx_nomem(fx->cx, len);
}

Status enum_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    const EnumLabels *labels;
    char name[TYPE_NAME_BYTES];
    if (t->typmod == ENUM_BY_KEY || !has_labels(fx)) {
        return key_in(fx, text, heap, out);
    }
    Status st = check_utf8(fx->cx->err, text);
    st = st == ST_OK ? labels_of(fx, t->oid, &labels) : st;
    const EnumLabel *label = st == ST_OK ? label_named(labels, text) : NULL;
    if (st == ST_OK && label == NULL) {
        type_name_text(t->oid, name);
        return err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input value for enum %s: \"%.*s\"", name,
                       (int)text.len, text.p);
    }
    st = st == ST_OK ? may_use(fx, t->oid, label) : st;
    if (st == ST_OK && !heap_str(heap, strview_ptr(&label->key), label->key.len, out)) {
        st = ctx_nomem(fx->cx, label->key.len);
    }
    return st;
}

Status enum_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    const EnumLabels *labels;
    const StrView *key = value;
    if (!has_labels(fx)) {
        for (uint32_t i = 0; i < key->len; i++) {
            strbuf_printf(sb, "%02x", (uint8_t)strview_ptr(key)[i]);
        }
        return ST_OK;
    }
    Status st = labels_of(fx, t->oid, &labels);
    if (st != ST_OK) {
        return st;
    }
    uint32_t at = place_of(labels, key);
    if (at == labels->n || !strview_eq(&labels->v[at].key, key)) {
        return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid internal value for enum: %u", t->oid);
    }
    strbuf_append(sb, labels->v[at].name.p, labels->v[at].name.len);
    return ST_OK;
}

/* ---- functions ---- */

/* The same for all rows: NULL arguments only say of which type. */
static Status one_label(FnCtx *fx, bool last, Vector *out)
{
    Oid type = fx->call->result.oid;
    const EnumLabels *labels;
    StrView key;
    Status st = labels_of(fx, type, &labels);
    if (st == ST_OK && labels->n == 0) {
        char name[TYPE_NAME_BYTES];
        type_name_text(type, name);
        return err_set(fx->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "enum %s contains no values", name);
    }
    const EnumLabel *label = st == ST_OK ? &labels->v[last ? labels->n - 1 : 0] : NULL;
    st = st == ST_OK ? may_use(fx, type, label) : st;
    if (st == ST_OK && !heap_str(&out->heap, strview_ptr(&label->key), label->key.len, &key)) {
        st = ctx_nomem(fx->cx, label->key.len);
    }
    if (st == ST_OK) {
        ((StrView *)out->data)[0] = key;
        out->kind = VEC_CONSTANT;
    }
    return st;
}

KERNEL_FN(k_enum_first)
{
    (void)args;
    (void)sel;
    (void)n;
    return one_label(fx, false, out);
}
KERNEL_FN(k_enum_last)
{
    (void)args;
    (void)sel;
    (void)n;
    return one_label(fx, true, out);
}

/* The labels from..to as an array; a bound that is NULL is none. */
static Status range(FnCtx *fx, const StrView *from, const StrView *to, Arena *heap, StrView *out)
{
    Oid type = type_element(fx->call->result.oid);
    const EnumLabels *labels;
    ArrayBuilder b;
    Status st = labels_of(fx, type, &labels);
    if (st != ST_OK) {
        return st;
    }
    array_builder_init(&b, fx->arena, type);
    for (uint32_t i = from != NULL ? place_of(labels, from) : 0; i < labels->n; i++) {
        const EnumLabel *label = &labels->v[i];
        if (to != NULL && strview_cmp(&label->key, to) > 0) {
            break;
        }
        st = may_use(fx, type, label);
        if (st != ST_OK) {
            return st;
        }
        if (!array_builder_add(&b, &label->key, true)) {
            return ctx_nomem(fx->cx, sizeof *label);
        }
    }
    int32_t dims = (int32_t)b.n, lower = 1;
    return array_builder_finish_dims(&b, fx->cx, b.n > 0, &dims, &lower, heap, out);
}

KERNEL_FN(k_enum_range_all)
{
    (void)args;
    (void)sel;
    (void)n;
    Status st = range(fx, NULL, NULL, &out->heap, out->data);
    out->kind = st == ST_OK ? VEC_CONSTANT : out->kind;
    return st;
}

KERNEL_FN(k_enum_range_bounds)
{
    StrView *results = out->data;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        const StrView *from = vec_is_null(args[0], row) ? NULL : vec_at(args[0], row);
        const StrView *to = vec_is_null(args[1], row) ? NULL : vec_at(args[1], row);
        FAIL_IF(range(fx, from, to, &out->heap, &results[row]));
    }
    return ST_OK;
}

KERNEL_LIST(enum_kernel_list, K("enum_first", k_enum_first, FN_READS_CATALOG),
            K("enum_last", k_enum_last, FN_READS_CATALOG), K("enum_range_all", k_enum_range_all, FN_READS_CATALOG),
            K("enum_range_bounds", k_enum_range_bounds, FN_READS_CATALOG))
