/*
 * feed/describe.c: a table's description as bytes, and back.
 */
#include "base/rng.h"
#include "catalog/partition/partition.h"
#include "feed/feed_int.h"
#include "os/thread.h"

enum { COLUMN_IN_KEY = 1, COLUMN_IN_IDENTITY = 2, COLUMN_GENERATED = 4, COLUMN_HAS_TEXT = 8, COLUMN_NOT_NULL = 16 };
/* A column's flags share one number with these fields, which earlier releases ignore. */
enum { COLUMN_TOP_ATTNUM_SHIFT = 8, COLUMN_DROPPED_FIELDS_SHIFT = 24 };
/* A table's flags and its owner share one number. Earlier releases ignore all but its two lowest bits. */
enum { TABLE_HAS_KEY = 1, TABLE_IS_PERMANENT = 2, TABLE_HAS_ROW_SECURITY = 4, TABLE_HAS_GRANTS = 8 };
enum { TABLE_OWNER_SHIFT = 8 };

/* ---- columns ---- */

const CatColumn *column_named(const CatRelation *rel, const char *name, int16_t attnum)
{
    for (unsigned step = 0; step < rel->n_columns; step++) {
        const CatColumn *c = &rel->columns[((unsigned)attnum - 1 + step) % rel->n_columns];
        if (!c->dropped && strcmp(c->name, name) == 0) {
            return c;
        }
    }
    return NULL;
}

static Status hash_attributes(Ctx *cx, CatView *v, const CatRelation *composite, uint32_t *io_hash)
{
    for (const CatColumn *c = composite->columns; c < composite->columns + composite->n_columns; c++) {
        uint32_t inner = 1;
        if (!c->dropped) {
            TRY(description_hash_dropped_fields(cx, v, &c->value_type, &inner));
        }
        if (inner != 0) {
            *io_hash = (uint32_t)mix64(mix64((uint64_t)*io_hash << 32 | inner) + (uint16_t)c->attnum) | 2;
        }
    }
    return ST_OK;
}

Status description_hash_dropped_fields(Ctx *cx, CatView *v, const ValueType *type, uint32_t *out_hash)
{
    CatObject o = {0};
    CatRelation *composite = NULL;
    *out_hash = 0;
    if (!type_is_composite_or_array(type)) {
        return ST_OK;
    }
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_poll(cx) : err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(catalog_object(cx, v, CAT_TYPE, type->domain, &o));
    if (o.element != 0) {
        TRY(catalog_object(cx, v, CAT_TYPE, o.element, &o));
    }
    if (o.kind == 'd') {
        ValueType base;
        TRY(catalog_domain_base(cx, v, o.oid, &base));
        return description_hash_dropped_fields(cx, v, &base, out_hash);
    }
    Status st = o.relation != 0 ? catalog_relation(cx, v, o.relation, &composite) : ST_UNDEFINED_TABLE;
    st = st == ST_OK ? hash_attributes(cx, v, composite, out_hash) : st == ST_UNDEFINED_TABLE ? ST_OK : st;
    catalog_release(composite);
    return st;
}

/* ---- encoding ---- */

typedef struct Encoding {
    Ctx *cx;
    CatView *view;
    const CatRelation *rel;
    StrBuf *out;
    char identity;
    const CatIndex *key, *identity_index; /* NULL = none */
    Str grants;
    CatRelation *top; /* a reference to the last of its ancestors; NULL = none */
} Encoding;

static Status find_keys(Encoding *e)
{
    CatRow row;
    HeapValue oid = cat_oid(e->rel->oid);
    TRY(cat_find_one(e->cx, e->view, pg_class_oid_index, &oid, 1, &row));
    e->identity = row.values != NULL ? (char)row.values[pg_class_relreplident].u8 : 'd';
    for (const CatIndex *x = e->rel->indexes; x < e->rel->indexes + e->rel->n_indexes; x++) {
        e->key = x->primary ? x : e->key;
        if (e->identity == 'i') {
            oid = cat_oid(x->oid);
            TRY(cat_find_one(e->cx, e->view, pg_index_indexrelid_index, &oid, 1, &row));
            e->identity_index = row.values != NULL && row.values[pg_index_indisreplident].u8 ? x : e->identity_index;
        }
    }
    if (e->identity == 'd' && e->key != NULL && e->key->immediate) {
        e->identity_index = e->key;
    }
    return ST_OK;
}

static bool index_has(const CatIndex *x, int16_t attnum)
{
    bool has = false;
    for (unsigned k = 0; x != NULL && k < x->n_keys; k++) {
        has |= x->columns[k].attnum == attnum;
    }
    return has;
}

/* Under an empty search path, so that the name is the same whoever writes. */
static Status put_type_name(const Encoding *e, Oid type)
{
    static const Oid catalog_only = OID_PG_CATALOG;
    const Oid *path = e->view->path;
    const unsigned n_path = e->view->n_path;
    StrBuf name;
    strbuf_init(&name, e->cx->budget);
    e->view->path = &catalog_only;
    e->view->n_path = 1;
    Status st = catalog_format_type(e->cx, e->view, type, -1, &name);
    e->view->path = path;
    e->view->n_path = n_path;
    st = st == ST_OK && name.failed ? ctx_nomem(e->cx, name.len) : st;
    put_name(e->out, name.p);
    strbuf_done(&name);
    return st;
}

static Status put_type_names(const Encoding *e, const CatColumn *c)
{
    enum { OID_FIRST_NOT_BUILT_IN = 10000 };
    CatObject type = {0}, schema = {0};
    TRY(put_type_name(e, c->type));
    if (c->type >= OID_FIRST_NOT_BUILT_IN) {
        const Oid base = type_has_domain(&c->value_type) ? c->value_type.oid : c->type;
        TRY(catalog_object(e->cx, e->view, CAT_TYPE, base, &type));
        TRY(catalog_object(e->cx, e->view, CAT_SCHEMA, type.schema, &schema));
    }
    put_name(e->out, type.oid != 0 ? schema.name : NULL);
    put_name(e->out, type.oid != 0 ? type.name : NULL);
    return ST_OK;
}

static Status put_column(const Encoding *e, const CatColumn *c)
{
    const ValueType *t = &c->value_type;
    const bool in_identity = e->identity == 'f' || index_has(e->identity_index, c->attnum);
    const bool has_text = t->oid >= OID_FIRST_NORMAL || type_holds_records(t->oid);
    const CatColumn *in_top = e->top != NULL ? column_named(e->top, c->name, c->attnum) : NULL;
    uint32_t dropped_fields = 0;
    TRY(description_hash_dropped_fields(e->cx, e->view, t, &dropped_fields));
    const uint64_t numbers[] = {
        (index_has(e->key, c->attnum) ? COLUMN_IN_KEY : 0u) | (in_identity ? COLUMN_IN_IDENTITY : 0u) |
            (c->generated != '\0' ? COLUMN_GENERATED : 0u) | (has_text ? COLUMN_HAS_TEXT : 0u) |
            (c->not_null ? COLUMN_NOT_NULL : 0u) |
            (uint64_t)(in_top != NULL ? in_top->attnum : 0) << COLUMN_TOP_ATTNUM_SHIFT |
            (uint64_t)dropped_fields << COLUMN_DROPPED_FIELDS_SHIFT,
        (uint16_t)c->attnum,
        c->type,
        (uint32_t)c->typmod,
        t->oid,
        (uint32_t)t->typmod,
        t->phys,
        t->precision,
        (uint16_t)t->scale,
        t->domain,
    };
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        put_number(e->out, numbers[i]);
    }
    put_name(e->out, c->name);
    return put_type_names(e, c);
}

static Status put_head(Encoding *e)
{
    const CatRelation *rel = e->rel;
    CatObject schema;
    Oid *ancestors = NULL;
    uint32_t n = 0;
    TRY(catalog_object(e->cx, e->view, CAT_SCHEMA, rel->schema, &schema));
    TRY(table_ancestors(e->cx, e->view, rel, &ancestors, &n));
    put_number(e->out, rel->oid); /* catalog/objects/oid_window.c reads it too */
    put_number(e->out, rel->is_partition && n > 0 ? ancestors[n - 1] : rel->oid);
    strbuf_putc(e->out, rel->partitioning != NULL ? 'p' : rel->kind);
    strbuf_putc(e->out, e->identity);
    const unsigned flags = (e->key != NULL ? TABLE_HAS_KEY : 0u) | (is_permanent_table(rel) ? TABLE_IS_PERMANENT : 0u) |
                           (rel->row_security ? TABLE_HAS_ROW_SECURITY : 0u) |
                           (e->grants.len > 0 ? TABLE_HAS_GRANTS : 0u);
    put_number(e->out, (uint64_t)rel->owner << TABLE_OWNER_SHIFT | flags);
    if (e->grants.len > 0) {
        put_bytes(e->out, e->grants);
    }
    put_name(e->out, schema.oid != 0 ? schema.name : "");
    put_name(e->out, rel->name);
    put_number(e->out, n);
    for (uint32_t i = 0; i < n; i++) {
        put_number(e->out, ancestors[i]);
    }
    const Status st = n > 0 ? catalog_relation(e->cx, e->view, ancestors[n - 1], &e->top) : ST_OK;
    return st == ST_UNDEFINED_TABLE ? ST_OK : st;
}

static Status put_table(Encoding *e)
{
    const CatRelation *rel = e->rel;
    unsigned n_columns = 0;
    TRY(find_keys(e));
    TRY(put_head(e));
    for (unsigned i = 0; i < rel->n_columns; i++) {
        n_columns += !rel->columns[i].dropped;
    }
    put_number(e->out, n_columns);
    for (unsigned i = 0; i < rel->n_columns; i++) {
        if (!rel->columns[i].dropped) {
            TRY(put_column(e, &rel->columns[i]));
        }
    }
    return ST_OK;
}

Status description_encode(Ctx *cx, Feed *f, CatView *v, const CatRelation *rel, Str grants, StrBuf *out)
{
    Encoding e = {.cx = cx, .view = v, .rel = rel, .out = out, .grants = grants};
    const Status st = put_table(&e);
    catalog_release(e.top);
    TRY(st);
    TRY(f->describe != NULL && is_permanent_table(rel) ? f->describe(cx, v, rel, out) : ST_OK);
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

/* ---- decoding ---- */

static void take_column(Input *in, FeedColumn *c)
{
    const uint64_t flags = take_number(in);
    c->in_key = (flags & COLUMN_IN_KEY) != 0;
    c->in_identity = (flags & COLUMN_IN_IDENTITY) != 0;
    c->generated = (flags & COLUMN_GENERATED) != 0;
    c->not_null = (flags & COLUMN_NOT_NULL) != 0;
    c->has_text = (flags & COLUMN_HAS_TEXT) != 0;
    c->top_attnum = (int16_t)(flags >> COLUMN_TOP_ATTNUM_SHIFT);
    c->dropped_fields = (uint32_t)(flags >> COLUMN_DROPPED_FIELDS_SHIFT);
    c->attnum = (int16_t)take_number(in);
    c->type = (Oid)take_number(in);
    c->typmod = (int32_t)take_number(in);
    c->value_type.oid = (Oid)take_number(in);
    c->value_type.typmod = (int32_t)take_number(in);
    c->value_type.phys = (uint8_t)take_number(in);
    c->value_type.precision = (uint8_t)take_number(in);
    c->value_type.scale = (int16_t)take_number(in);
    c->value_type.domain = (Oid)take_number(in);
    c->name = take_name(in);
    c->type_name = take_name(in);
    c->type_schema = take_optional_name(in);
    c->type_base = take_optional_name(in);
    in->failed |= c->value_type.phys >= PHYS_COUNT || c->attnum < 1;
}

static Status take_lists(Ctx *cx, Arena *arena, Input *in, FeedTable *t)
{
    t->n_ancestors = take_count(in);
    Oid *ancestors = ARENA_ARRAY(arena, Oid, t->n_ancestors + 1);
    TRY(ancestors != NULL ? ST_OK : ctx_nomem(cx, t->n_ancestors * sizeof *ancestors));
    for (uint32_t i = 0; i < t->n_ancestors; i++) {
        ancestors[i] = (Oid)take_number(in);
    }
    t->n_columns = (uint16_t)take_count(in);
    FeedColumn *columns = ARENA_ARRAY(arena, FeedColumn, t->n_columns + 1u);
    TRY(columns != NULL ? ST_OK : ctx_nomem(cx, t->n_columns * sizeof *columns));
    for (unsigned i = 0; i < t->n_columns; i++) {
        take_column(in, &columns[i]);
    }
    t->ancestors = ancestors;
    t->columns = columns;
    return ST_OK;
}

/* Reads what precedes the names. */
static void take_head(Input *in, Described *d)
{
    FeedTable *t = &d->table;
    t->oid = (Oid)take_number(in);
    t->root = (Oid)take_number(in);
    t->kind = (char)take_byte(in);
    t->identity = (char)take_byte(in);
    const uint64_t flags = take_number(in);
    t->has_key = (flags & TABLE_HAS_KEY) != 0;
    t->has_row_security = (flags & TABLE_HAS_ROW_SECURITY) != 0;
    t->owner = (Oid)(flags >> TABLE_OWNER_SHIFT);
    d->is_permanent = (flags & TABLE_IS_PERMANENT) != 0;
    d->grants = (flags & TABLE_HAS_GRANTS) != 0 ? take_bytes(in) : (Str){0};
}

bool description_has_same_schema(Str a, Str b)
{
    Input rest_a = input_of(a), rest_b = input_of(b);
    Described x, y;
    take_head(&rest_a, &x);
    take_head(&rest_b, &y);
    return x.table.oid == y.table.oid && x.table.root == y.table.root && x.table.kind == y.table.kind &&
           x.table.identity == y.table.identity && x.table.has_key == y.table.has_key &&
           x.is_permanent == y.is_permanent &&
           str_eq((Str){rest_a.at, (size_t)(rest_a.end - rest_a.at)},
                  (Str){rest_b.at, (size_t)(rest_b.end - rest_b.at)});
}

Status description_decode(Ctx *cx, Arena *arena, uint64_t id, Str bytes, const Described **out)
{
    Described *d = ARENA_NEW(arena, Described);
    const char *copy = arena_strndup(arena, bytes.p, bytes.len);
    if (d == NULL || copy == NULL) {
        return ctx_nomem(cx, bytes.len);
    }
    Input in = input_of((Str){copy, bytes.len});
    FeedTable *t = &d->table;
    t->id = id;
    take_head(&in, d);
    t->schema = take_name(&in);
    t->name = take_name(&in);
    TRY(take_lists(cx, arena, &in, t));
    t->published = (Str){in.at, (size_t)(in.end - in.at)};
    if (in.failed) {
        return feed_damaged(cx, "the description of a table");
    }
    *out = d;
    return ST_OK;
}
