/*
 * catalog/method/covering.c: see covering.h.
 */
#include "catalog/method/covering.h"

#include "access/heap/heap_width.h"
#include "catalog/catalog_int.h"
#include "catalog/method/method.h"
#include "catalog/narrow_key.h"
#include "types/key_decode.h"

enum { FIELD_ABSENT, FIELD_NULL, FIELD_SHORT, FIELD_LONG = 255, FIELD_HEAD_BYTES_MAX = 3 };

STATIC_ASSERT(CAT_INDEX_COLUMNS_MAX <= 32, "IndexReader.wanted has a bit for each column");

const Shape *index_new_shape(const Catalog *c, Oid method, unsigned n_included)
{
    static uint32_t id = 1; /* neither is ever written */
    static uint16_t no_columns;
    static const Shape marked = {.n_layouts = 1, .layout_ids = &id, .layout_columns = &no_columns};
    const IndexOps *ops = index_method(c, method)->ops;
    return ops->gets_payloads != NULL && ops->gets_payloads(c, n_included) ? &marked : NULL;
}

void index_holds_columns(const CatRelation *rel, const CatIndex *x, bool *io_physical)
{
    catalog_index_reads(rel, x, io_physical);
    for (unsigned k = x->n_keys; x->has_payloads && k < x->n_columns; k++) {
        io_physical[x->columns[k].physical] = true;
    }
}

/* ---- payloads ---- */

/* False: the value is left out. */
static bool put_field(const CatKeyColumn *c, const HeapValue *v, StrBuf *out)
{
    Str bytes = {"", 0};
    if (v->state == HEAP_PRESENT) {
        bytes = c->type.phys == P_STR ? (Str){heap_view_ptr(&v->view), v->view.len}
                                      : (Str){(const char *)v->bytes, phys_bytes((PhysType)c->type.phys)};
    }
    if (v->state == HEAP_OVERFLOW || bytes.len > HEAP_INLINE_MAX ||
        out->len + FIELD_HEAD_BYTES_MAX + bytes.len > BTREE_ENTRY_MAX) {
        return false;
    }
    const bool is_long = FIELD_SHORT + bytes.len >= FIELD_LONG;
    uint8_t head[FIELD_HEAD_BYTES_MAX] = {FIELD_LONG};
    if (is_long) {
        store_u16(head + 1, (uint16_t)bytes.len);
    } else {
        head[0] = (uint8_t)(v->state == HEAP_NULL ? FIELD_NULL : FIELD_SHORT + bytes.len);
    }
    strbuf_append(out, head, is_long ? sizeof head : 1);
    strbuf_append(out, bytes.p, bytes.len);
    return true;
}

/* Returns where the payload ends. */
static size_t put_payload(const CatIndex *x, const HeapValue *row, StrBuf *out)
{
    IndexReader keys;
    size_t end = out->len;
    index_reader_init(&keys, x);
    for (unsigned k = x->n_columns; k-- > keys.n_decodable;) {
        const CatKeyColumn *c = &x->columns[k];
        if (c->attnum > 0 && put_field(c, &row[c->physical], out)) {
            end = out->len;
        } else {
            strbuf_putc(out, FIELD_ABSENT);
        }
    }
    return end;
}

Status index_make_entry(Ctx *cx, const CatIndex *x, const HeapValue *row, Tid tid, StrBuf *io_key, BTreeEntry *out)
{
    const size_t key_len = io_key->len, end = x->has_payloads ? put_payload(x, row, io_key) : key_len;
    if (io_key->failed) {
        return ctx_nomem(cx, end);
    }
    const uint8_t *p = (const uint8_t *)io_key->p;
    *out = (BTreeEntry){{p, (uint32_t)key_len}, tid, {p + key_len, (uint32_t)(end - key_len)}};
    return ST_OK;
}

static bool fixed_value(const CatKeyColumn *c, const uint8_t *p, uint32_t len, HeapValue *out)
{
    const unsigned width = width_of_phys(c->type.phys);
    for (unsigned stored = width; stored >= HEAP_W1; stored--) {
        if (heap_width_bytes(stored) == len) {
            *out = (HeapValue){.state = HEAP_PRESENT};
            memcpy(out->bytes, p, len);
            return stored == width || heap_resize_value(stored, &(HeapColumn){.width = (uint8_t)width}, out);
        }
    }
    return false;
}

/* False: it holds no value. A malformed field ends the payload. */
static bool take_field(const CatKeyColumn *c, BTreeBytes *io_payload, HeapValue *out)
{
    const uint8_t *p = io_payload->p;
    const uint32_t left = io_payload->len, head = left > 0 && p[0] == FIELD_LONG ? FIELD_HEAD_BYTES_MAX : 1;
    uint32_t len = 0;
    if (left >= head && p[0] >= FIELD_SHORT) {
        len = p[0] == FIELD_LONG ? load_u16(p + 1) : (uint32_t)(p[0] - FIELD_SHORT);
    }
    if (head + len > left) {
        io_payload->len = 0;
        return false;
    }
    *io_payload = (BTreeBytes){p + head + len, left - head - len};
    if (p[0] < FIELD_SHORT) {
        *out = heap_null();
        return p[0] == FIELD_NULL;
    }
    if (c->type.phys != P_STR) {
        return fixed_value(c, p + head, len, out);
    }
    *out = heap_string((const char *)p + head, len);
    return true;
}

bool index_payload_agrees(const CatIndex *x, BTreeBytes payload, const HeapValue *row)
{
    for (unsigned k = x->n_columns; x->has_payloads && k-- > 0;) {
        const CatKeyColumn *c = &x->columns[k];
        HeapValue value;
        if (take_field(c, &payload, &value) &&
            (c->attnum == 0 || !heap_value_eq(width_of_phys(c->type.phys), &value, &row[c->physical]))) {
            return false;
        }
    }
    return true;
}

/* ---- reading ---- */

void index_reader_init(IndexReader *r, const CatIndex *x)
{
    *r = (IndexReader){.index = x};
    for (; x->sections == NULL && r->n_decodable < x->n_keys; r->n_decodable++) {
        r->forms[r->n_decodable] = (uint8_t)type_key_form(&x->columns[r->n_decodable].type);
        if (r->forms[r->n_decodable] == KEY_FORM_OPAQUE) {
            break;
        }
    }
}

int index_reader_want(IndexReader *r, int16_t attnum)
{
    ASSERT(attnum > 0);
    for (int k = r->index->has_payloads ? r->index->n_columns : r->n_decodable; k-- > 0;) {
        if (r->index->columns[k].attnum == attnum) {
            r->wanted |= UINT32_C(1) << k;
            r->n_decoded = k < r->n_decodable && k >= r->n_decoded ? (uint8_t)(k + 1) : r->n_decoded;
            return k;
        }
    }
    return -1;
}

static void complement(uint8_t *p, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        p[i] = (uint8_t)~p[i];
    }
}

/* The inverse of cat_key_append. Returns the bytes taken, or 0. */
static size_t take_key(const CatKeyColumn *c, KeyForm form, uint8_t *p, size_t len, HeapValue *out)
{
    if (len == 0) {
        return 0;
    }
    if (UNLIKELY(c->narrow_bytes != 0)) {
        return narrow_key_decode(c, p, len, out);
    }
    if (p[0] != 1) {
        *out = heap_null();
        return 1;
    }
    Str rest = {(const char *)p + 1, len - 1};
    *out = (HeapValue){.state = HEAP_PRESENT};
    complement(p + 1, c->desc ? rest.len : 0);
    if (!type_key_decode(&c->type, form, &rest, out->bytes)) {
        return 0;
    }
    complement(p + len - rest.len, c->desc ? rest.len : 0);
    return len - rest.len;
}

bool index_reader_read(const IndexReader *r, uint8_t *bytes, uint32_t key_len, uint32_t payload_len,
                       HeapValue out_values[CAT_INDEX_COLUMNS_MAX])
{
    const CatIndex *x = r->index;
    BTreeBytes payload = {bytes + key_len, payload_len};
    uint32_t missing = r->wanted;
    for (size_t k = 0, at = 0; k < r->n_decoded; k++) {
        const size_t taken = take_key(&x->columns[k], (KeyForm)r->forms[k], bytes + at, key_len - at, &out_values[k]);
        if (taken == 0) {
            return false;
        }
        at += taken;
        missing &= ~(UINT32_C(1) << k);
    }
    for (unsigned k = x->n_columns; missing != 0 && k-- > r->n_decodable;) {
        missing &= ~((uint32_t)take_field(&x->columns[k], &payload, &out_values[k]) << k);
    }
    return missing == 0;
}
