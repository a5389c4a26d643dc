/*
 * parquet/nested.c: lists, structs and maps are put together from the levels of their leaves.
 *
 * The first leaf of a field tells whether the field is null, is empty, or goes on. Every entry that is taken must have the
 * levels that follow from this, so leaves that disagree are an error, and never shift values into other rows.
 */
#include "parquet/reader_int.h"
#include "types/array/array.h"
#include "types/jsonb/jsonb.h"

typedef struct Assembly {
    FnCtx *fx;
    LeafReader *leaves;
    uint32_t first_leaf;
    Str metadata; /* of the variant that is being read */
} Assembly;

static LeafReader *leaf_at(const Assembly *a, uint32_t leaf)
{
    return &a->leaves[leaf - a->first_leaf];
}

/* ---- entries ---- */

static Status refill(LeafReader *r)
{
    uint32_t n = VECTOR_SIZE;
    TRY(ctx_poll(r->pages.cx));
    TRY(parquet_leaf_limit(r, &n));
    TRY(parquet_leaf_read(r, n));
    parquet_leaf_look_up(r);
    r->at = 0;
    return ST_OK;
}

static inline Status peek(LeafReader *r, uint32_t *out_definition)
{
    TRY(r->at == r->n ? refill(r) : ST_OK);
    *out_definition = r->values.nulls != NULL ? r->definitions[r->at] : r->leaf->definition_max;
    return ST_OK;
}

/* Of the next entry; 0 at the end of the chunk. */
static inline Status next_repetition(LeafReader *r, uint32_t *out_repetition)
{
    TRY(r->at == r->n && r->page_left + r->chunk_left > 0 ? refill(r) : ST_OK);
    *out_repetition = r->at < r->n ? r->repetitions[r->at] : 0;
    return ST_OK;
}

static Status take(const Assembly *a, const ParquetField *f, uint32_t repetition, uint32_t definition)
{
    for (uint32_t i = f->first_leaf; i < f->end_leaf; i++) {
        LeafReader *r = leaf_at(a, i);
        uint32_t own = 0;
        TRY(peek(r, &own));
        if (own != definition || r->repetitions[r->at++] != repetition) {
            return parquet_damaged(a->fx->cx, "the levels of a nested column disagree");
        }
    }
    return ST_OK;
}

/* *out_value is NULL for a null, and is valid until the leaf is looked at again. */
static Status take_value(const Assembly *a, const ParquetField *f, uint32_t repetition, const void **out_value)
{
    LeafReader *r = leaf_at(a, f->first_leaf);
    uint32_t definition = 0;
    TRY(peek(r, &definition));
    *out_value = definition == f->definition ? vec_at(&r->values, r->at) : NULL;
    return take(a, f, repetition, definition);
}

Status parquet_skip_rows(LeafReader *r, uint64_t n)
{
    while (n > 0) {
        uint32_t level = 0;
        TRY(peek(r, &level));
        r->at++;
        TRY(next_repetition(r, &level));
        n -= level == 0;
    }
    return ST_OK;
}

/* ---- jsonb; p NULL is a field that is null ---- */

static Status read_json(Assembly *a, const ParquetField *f, uint32_t repetition, Str *out);

static Str or_null(Str value)
{
    return value.p != NULL ? value : jsonb_constant(JSONB_NULL);
}

static Status read_struct(Assembly *a, const ParquetField *f, uint32_t repetition, Str *out)
{
    JsonbMembers members = {0};
    for (const ParquetField *child = f->children; child < f->children + f->n_children; child++) {
        Str value;
        TRY(read_json(a, child, repetition, &value));
        if (value.p != NULL || child->kind != FIELD_SHREDDED) {
            TRY(jsonb_add(a->fx, &members, child->name, or_null(value)));
        }
    }
    return jsonb_make(a->fx, JSONB_OBJECT, members.v, members.n, out);
}

static Status read_items(Assembly *a, const ParquetField *f, uint32_t repetition, JsonbMembers *io)
{
    do {
        Str key = {0}, value;
        if (f->kind == FIELD_MAP) {
            TRY(read_json(a, &f->children[0], repetition, &key));
            TRY(jsonb_text(a->fx, or_null(key), &key));
            TRY(key.p != NULL ? ST_OK : parquet_damaged(a->fx->cx, "the key of a map is null"));
        }
        TRY(read_json(a, &f->children[f->n_children - 1], repetition, &value));
        TRY(jsonb_add(a->fx, io, key, or_null(value)));
        TRY(next_repetition(leaf_at(a, f->first_leaf), &repetition));
    } while (repetition == f->repetition);
    return ST_OK;
}

/* An object may have some members in `typed_value` and the others in `value`. */
static Status unite(FnCtx *fx, Str more, Str *io)
{
    if (io->p == NULL || more.p == NULL) {
        *io = io->p != NULL ? *io : more;
        return ST_OK;
    }
    if (jsonb_form(more) != JSONB_OBJECT || jsonb_form(*io) != JSONB_OBJECT) {
        return parquet_damaged(fx->cx, "a variant has two values");
    }
    const JsonbList first = jsonb_list(*io), second = jsonb_list(more);
    JsonbMembers members = {0};
    TRY(jsonb_add_range(fx, &members, &first, 0, first.n));
    TRY(jsonb_add_range(fx, &members, &second, 0, second.n));
    return jsonb_make(fx, JSONB_OBJECT, members.v, members.n, io);
}

static Status read_variant(Assembly *a, const ParquetField *f, uint32_t repetition, Str *out)
{
    const ParquetField *child = f->children;
    const void *bytes = NULL;
    if (f->kind == FIELD_VARIANT) {
        TRY(take_value(a, child++, repetition, &bytes));
        a->metadata = bytes != NULL ? strview_str(bytes) : STR_LIT("");
    }
    for (; child < f->children + f->n_children; child++) {
        Str part = {0};
        if (str_eq(child->name, STR_LIT("value"))) {
            TRY(take_value(a, child, repetition, &bytes));
            TRY(bytes != NULL ? parquet_variant_to_jsonb(a->fx, a->metadata, strview_str(bytes), &part) : ST_OK);
        } else {
            TRY(read_json(a, child, repetition, &part));
        }
        TRY(unite(a->fx, part, out));
    }
    return ST_OK;
}

static Status read_json(Assembly *a, const ParquetField *f, uint32_t repetition, Str *out)
{
    LeafReader *first = leaf_at(a, f->first_leaf);
    JsonbMembers items = {0};
    uint32_t definition = 0;
    *out = (Str){0};
    TRY(peek(first, &definition));
    if (definition < f->definition) {
        return take(a, f, repetition, f->definition - 1);
    }
    switch (f->kind) {
    case FIELD_LEAF:
        TRY(jsonb_of_value(a->fx, &first->leaf->type, vec_at(&first->values, first->at), out));
        return take(a, f, repetition, definition);
    case FIELD_STRUCT: return read_struct(a, f, repetition, out);
    case FIELD_LIST:
    case FIELD_MAP:
        TRY(definition == f->definition ? take(a, f, repetition, definition) : read_items(a, f, repetition, &items));
        return jsonb_make(a->fx, f->kind == FIELD_MAP ? JSONB_OBJECT : JSONB_ARRAY, items.v, items.n, out);
    default: return read_variant(a, f, repetition, out);
    }
}

/* ---- arrays ---- */

/* An array has its numerics in variable form. */
static Status add_element(FnCtx *fx, const ValueType *type, const void *value, ArrayBuilder *io)
{
    StrView number;
    if (value != NULL && type->precision > 0) {
        const Int128 digits = type->phys == P_I64 ? *(const int64_t *)value : *(const Int128 *)value;
        Num n;
        TRY(num_from_i128(fx->cx, fx->arena, digits, type->scale, &n));
        TRY(num_to_view(fx->cx, fx->arena, &n, &number));
        value = &number;
    }
    TRY(parquet_limit(fx->cx, io->n + 1, ARRAY_ITEMS_MAX, "elements in a list"));
    return array_builder_add(io, value, true) ? ST_OK : ctx_nomem(fx->cx, io->bytes);
}

static Status read_array(const Assembly *a, const ParquetField *f, uint32_t row, Vector *out)
{
    LeafReader *r = a->leaves;
    uint32_t definition = 0, repetition = 0;
    ArrayBuilder elements;
    array_builder_init(&elements, a->fx->arena, r->leaf->type.oid);
    TRY(peek(r, &definition));
    TRY(definition <= f->definition ? take(a, f, 0, definition) : ST_OK);
    if (definition < f->definition) {
        vec_set_null(out, row);
        return ST_OK;
    }
    for (bool has_more = definition > f->definition; has_more; has_more = repetition > 0) {
        const void *value = NULL;
        TRY(take_value(a, f->children, repetition, &value));
        TRY(add_element(a->fx, &r->leaf->type, value, &elements));
        TRY(next_repetition(r, &repetition));
    }
    return array_builder_finish(&elements, a->fx->cx, &out->heap, vec_at(out, row));
}

static Status read_document(Assembly *a, const ParquetField *f, uint32_t row, Vector *out)
{
    Str value;
    TRY(read_json(a, f, 0, &value));
    if (value.p == NULL) {
        vec_set_null(out, row);
        return ST_OK;
    }
    return heap_str(&out->heap, value.p, value.len, vec_at(out, row)) ? ST_OK : ctx_nomem(a->fx->cx, value.len);
}

Status parquet_assemble(FnCtx *fx, const ParquetField *field, LeafReader *leaves, uint32_t n, Vector *out)
{
    Assembly a = {.fx = fx, .leaves = leaves, .first_leaf = field->first_leaf};
    vec_reset(out);
    for (uint32_t row = 0; row < n; row++) {
        const ArenaMark mark = arena_mark(fx->arena);
        TRY(field_is_array(field) ? read_array(&a, field, row, out) : read_document(&a, field, row, out));
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}
