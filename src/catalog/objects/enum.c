/*
 * catalog/objects/enum.c: the labels of enum types: pg_enum, and rdb_enum with their keys.
 *
 * A key says for ever which label a stored value has (types/enum.h); pg_enum's enumsortorder is only what PostgreSQL shows, and is numbered anew
 * when it runs out of fractions. Who changes labels holds the type's lock, so that two do not choose the same key.
 */
#include "types/enum.h"

#include <stdlib.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/shard/oid_tape.h"

/* ---- reading ---- */

/* The key of a label, among those of its type; rows are ordered by the labels' OIDs. */
static const HeapValue *key_of(const CatRowSet *keys, Oid label)
{
    uint32_t low = 0, high = keys->n;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        Oid at = cat_get_oid(&keys->rows[mid].values[rdb_enum_label]);
        if (at == label) {
            return &keys->rows[mid].values[rdb_enum_key];
        }
        if (at < label) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return NULL;
}

static int by_key(const void *a, const void *b)
{
    return strview_cmp(&((const EnumLabel *)a)->key, &((const EnumLabel *)b)->key);
}

typedef struct NamePlace {
    Str name;
    uint32_t place;
} NamePlace;

static int by_name(const void *a, const void *b)
{
    return str_cmp(((const NamePlace *)a)->name, ((const NamePlace *)b)->name);
}

static STATUS order_names(Ctx *cx, Arena *a, EnumLabels *l)
{
    NamePlace *names = ARENA_ARRAY(cx->arena, NamePlace, l->n + 1u);
    uint32_t *order = ARENA_ARRAY(a, uint32_t, l->n + 1u);
    if (names == NULL || order == NULL) {
        return ctx_nomem(cx, l->n * sizeof *names);
    }
    for (uint32_t i = 0; i < l->n; i++) {
        names[i] = (NamePlace){l->v[i].name, i};
    }
    qsort(names, l->n, sizeof *names, by_name);
    for (uint32_t i = 0; i < l->n; i++) {
        order[i] = names[i].place;
    }
    l->by_name = order;
    return ST_OK;
}

static STATUS take_label(Ctx *cx, CatView *v, Arena *a, const HeapValue *row, const CatRowSet *keys, EnumLabel *out)
{
    Oid oid = cat_get_oid(&row[pg_enum_oid]);
    const HeapValue *key = key_of(keys, oid);
    uint64_t ignored;
    if (key == NULL) {
        return err_set(cx->err, ST_CORRUPTED, "enum label %u has no key", oid);
    }
    Str name = cat_get_str(&row[pg_enum_enumlabel]), bytes = cat_get_str(key);
    const char *copy = arena_strndup(a, name.p, name.len);
    if (copy == NULL || !heap_str(a, bytes.p, bytes.len, &out->key)) {
        return ctx_nomem(cx, name.len);
    }
    out->name = (Str){copy, name.len};
    out->is_new = u64map_get(&v->new_labels, oid, &ignored);
    return ST_OK;
}

static Status load_rows(Ctx *cx, CatView *v, CatEntry *e)
{
    CatRowSet rows = {0}, keys = {0};
    HeapValue type = cat_oid(e->oid);
    Status st = cat_find(cx, v, pg_enum_typid_label_index, &type, 1, &rows);
    st = st == ST_OK ? cat_find(cx, v, rdb_enum_type_index, &type, 1, &keys) : st;
    EnumLabel *labels = st == ST_OK ? ARENA_ARRAY(&e->arena, EnumLabel, rows.n + 1u) : NULL;
    if (labels == NULL) {
        return st == ST_OK ? ctx_nomem(cx, rows.n * sizeof *labels) : st;
    }
    for (uint32_t i = 0; st == ST_OK && i < rows.n; i++) {
        st = take_label(cx, v, &e->arena, rows.rows[i].values, &keys, &labels[i]);
    }
    if (st != ST_OK) {
        return st;
    }
    qsort(labels, rows.n, sizeof *labels, by_key);
    e->labels = (EnumLabels){.n = rows.n, .v = labels};
    return order_names(cx, &e->arena, &e->labels);
}

static Status load_labels(Ctx *cx, CatView *v, CatEntry *e)
{
    return load_consistently(cx, v, e, load_rows);
}

static CatKey labels_key(const CatView *v, Oid type)
{
    return (CatKey){.kind = ENTRY_ENUM, .database = v->database, .oid = type};
}

/* Text is made of many values of one type: the entry of the last one is kept while nobody has changed anything in its bucket. */
STATUS catalog_enum_labels(Ctx *cx, CatView *v, Oid type, const EnumLabels **out)
{
    CatEntry *e = v->last_enum;
    if (e != NULL && e->oid == type && v->changed.count == 0 &&
        cache_unchanged(v->catalog, e->hash, v->last_enum_seq)) {
        note_read(v, e->hash);
        *out = &e->labels;
        return ST_OK;
    }
    CatKey key = labels_key(v, type);
    uint64_t seq = cache_seq(v->catalog, cache_hash(&key)); /* before the entry is looked for: K1 */
    Status st = cat_entry(cx, v, &key, load_labels, &e);
    if (st == ST_OK) {
        cache_release(v->last_enum);
        v->last_enum = e;
        v->last_enum_seq = seq;
        *out = &e->labels;
    }
    return st;
}

/* ---- changing ---- */

static STATUS check_label(Ctx *cx, Str label)
{
    if (label.len <= CAT_NAME_MAX) {
        return ST_OK;
    }
    Status st = err_set(cx->err, ST_INVALID_NAME, "invalid enum label \"%.*s\"", (int)label.len, label.p);
    err_detail(cx->err, "Labels must be %d bytes or less.", CAT_NAME_MAX);
    return st;
}

static STATUS duplicate_label(Ctx *cx, Oid type, Str label)
{
    Status st = err_set(cx->err, ST_UNIQUE_VIOLATION,
                        "duplicate key value violates unique constraint \"pg_enum_typid_label_index\"");
    err_detail(cx->err, "Key (enumtypid, enumlabel)=(%u, %.*s) already exists.", type, (int)label.len, label.p);
    err_object(cx->err, "pg_catalog", "pg_enum", NULL, "pg_enum_typid_label_index");
    err_routine(cx->err, "_bt_check_unique");
    return st;
}

static STATUS insert_label(Ctx *cx, CatView *v, Oid type, Str label, float order, const StrBuf *key, Oid *out_oid)
{
    CatRow same;
    HeapValue named[2] = {cat_oid(type), cat_str(label)};
    Status st = check_label(cx, label);
    st = st == ST_OK && key->failed ? ctx_nomem(cx, key->len) : st;
    st = st == ST_OK ? cat_find_one(cx, v, pg_enum_typid_label_index, named, 2, &same) : st;
    if (st == ST_OK && same.values != NULL) {
        return duplicate_label(cx, type, label);
    }
    st = st == ST_OK ? catalog_draw_oid(cx, v, out_oid) : st;
    if (st != ST_OK) {
        return st;
    }
    HeapValue row[] = {cat_oid(*out_oid), cat_oid(type), cat_float4(order), cat_str(label)};
    HeapValue key_row[] = {cat_oid(type), cat_oid(*out_oid), cat_str((Str){key->p, key->len})};
    st = cat_insert(cx, v, CAT_pg_enum, row);
    return st == ST_OK ? cat_insert(cx, v, CAT_rdb_enum, key_row) : st;
}

STATUS enum_create_labels(Ctx *cx, CatView *v, Oid type, const Str *labels, uint32_t n)
{
    Oid oid;
    StrBuf key;
    CatKey changed = labels_key(v, type);
    Status st = cat_changed(cx, v, &changed);
    strbuf_init(&key, cx->budget);
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        strbuf_reset(&key);
        enum_key_of(i, n, &key);
        st = insert_label(cx, v, type, labels[i], (float)(i + 1), &key, &oid);
    }
    strbuf_done(&key);
    return st;
}

STATUS enum_drop_labels(Ctx *cx, CatView *v, Oid type)
{
    HeapValue key = cat_oid(type);
    CatKey changed = labels_key(v, type);
    Status st = cat_changed(cx, v, &changed);
    st = st == ST_OK ? delete_where(cx, v, pg_enum_typid_label_index, &key, 1) : st;
    return st == ST_OK ? delete_where(cx, v, rdb_enum_type_index, &key, 1) : st;
}

/* PostgreSQL's numbers between which a new one goes; next 0: behind all. */
typedef struct Orders {
    float before, next;
} Orders;

static STATUS orders_at(Ctx *cx, CatView *v, Oid type, uint32_t place, Orders *out)
{
    CatRowSet rows;
    HeapValue key = cat_oid(type);
    Status st = cat_find(cx, v, pg_enum_typid_sortorder_index, &key, 1, &rows);
    if (st == ST_OK) {
        ASSERT(place <= rows.n);
        out->before = place > 0 ? rows.rows[place - 1].values[pg_enum_enumsortorder].f32 : 0;
        out->next = place < rows.n ? rows.rows[place].values[pg_enum_enumsortorder].f32 : 0;
    }
    return st;
}

static STATUS update_order(Ctx *cx, CatView *v, const CatRow *row, float order)
{
    const CatSet set = {pg_enum_enumsortorder, cat_float4(order)};
    return cat_set(cx, v, CAT_pg_enum, row, &set, 1);
}

/* 1, 2, 3, ...: the last one first, so that no number is there twice. */
static STATUS number_anew(Ctx *cx, CatView *v, Oid type)
{
    CatRowSet rows;
    HeapValue key = cat_oid(type);
    Status st = cat_find(cx, v, pg_enum_typid_sortorder_index, &key, 1, &rows);
    for (uint32_t i = rows.n; st == ST_OK && i-- > 0;) {
        st = update_order(cx, v, &rows.rows[i], (float)(i + 1));
    }
    return st;
}

static STATUS order_between(Ctx *cx, CatView *v, Oid type, uint32_t place, float *out)
{
    Orders o;
    for (bool again = false;; again = true) {
        Status st = orders_at(cx, v, type, place, &o);
        if (st != ST_OK) {
            return st;
        }
        *out = o.next == 0 ? o.before + 1 : place == 0 ? o.next - 1 : (o.before + o.next) / 2;
        if (again || (*out != o.before && *out != o.next)) {
            return ST_OK;
        }
        st = number_anew(cx, v, type);
        if (st != ST_OK) {
            return st;
        }
    }
}

/* Raises *io_low to the last key of a removed label between the two. p NULL is the end of the range. */
static STATUS pass_removed_keys(Ctx *cx, CatView *v, Oid type, Str *io_low, Str high)
{
    CatRowSet keys;
    const HeapValue key = cat_oid(type);
    TRY(cat_find(cx, v, rdb_enum_type_index, &key, 1, &keys));
    for (uint32_t i = 0; i < keys.n; i++) {
        const Str used = cat_get_str(&keys.rows[i].values[rdb_enum_key]);
        if ((io_low->p == NULL || str_cmp(used, *io_low) > 0) && (high.p == NULL || str_cmp(used, high) < 0)) {
            *io_low = used;
        }
    }
    return ST_OK;
}

STATUS catalog_add_enum_label(Ctx *cx, CatView *v, Oid type, Str label, uint32_t place)
{
    const EnumLabels *l;
    Str ends[2];
    StrBuf key;
    Oid oid;
    float order;
    CatKey changed = labels_key(v, type);
    Status st = catalog_enum_labels(cx, v, type, &l);
    if (st != ST_OK) {
        return st;
    }
    ASSERT(place <= l->n);
    strbuf_init(&key, cx->budget);
    for (uint32_t i = 0; i < 2; i++) {
        ends[i] = place + i > 0 && place + i <= l->n ? strview_str(&l->v[place + i - 1].key) : (Str){0};
    }
    TRY(pass_removed_keys(cx, v, type, &ends[0], ends[1]));
    enum_key_between(ends[0].p != NULL ? &ends[0] : NULL, place < l->n ? &ends[1] : NULL, &key);
    st = cat_changed(cx, v, &changed);
    st = st == ST_OK ? order_between(cx, v, type, place, &order) : st;
    st = st == ST_OK ? insert_label(cx, v, type, label, order, &key, &oid) : st;
    if (st == ST_OK && !u64map_put(&v->new_labels, oid, 1)) {
        st = ctx_nomem(cx, sizeof oid);
    }
    strbuf_done(&key);
    return st;
}

STATUS catalog_remove_enum_label(Ctx *cx, CatView *v, Oid type, Oid label)
{
    const HeapValue key = cat_oid(label);
    CatKey changed = labels_key(v, type);
    TRY(cat_changed(cx, v, &changed));
    return delete_where(cx, v, pg_enum_oid_index, &key, 1);
}

STATUS catalog_rename_enum_label(Ctx *cx, CatView *v, Oid type, Str label, Str name)
{
    CatRow row;
    HeapValue named[2] = {cat_oid(type), cat_str(label)};
    const CatSet set = {pg_enum_enumlabel, cat_str(name)};
    CatKey changed = labels_key(v, type);
    Status st = check_label(cx, name);
    st = st == ST_OK ? cat_changed(cx, v, &changed) : st;
    st = st == ST_OK ? cat_find_one(cx, v, pg_enum_typid_label_index, named, 2, &row) : st;
    if (st != ST_OK) {
        return st;
    }
    ASSERT(row.values != NULL);
    return cat_set(cx, v, CAT_pg_enum, &row, &set, 1);
}
