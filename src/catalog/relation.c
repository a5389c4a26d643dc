/*
 * catalog/relation.c: a relation as one immutable object, made from its rows.
 */
#include "access/btree/btree_fill.h"
#include "base/sort.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/collation.h"
#include "catalog/objects/foreign.h"
#include "catalog/objects/constraint.h"
#include "catalog/objects/libraries.h"
#include "catalog/objects/nested_collation.h"
#include "catalog/relation_columns.h"
#include "catalog/rights/policy.h"
#include "catalog/objects/publication.h"
#include "catalog/objects/rule.h"
#include "catalog/objects/user_trigger.h"
#include "catalog/method/method.h"
#include "catalog/partition/partition.h"
#include "catalog/partition/referencing.h"
#include "catalog/shard/placement_int.h"
#include "storage/pool/damage.h"
#include "txn/freeze/freeze.h"
#include "types/array/array.h"

enum { OID_CLASS_CLASS = 1259, OID_CONSTRAINT_CLASS = 2606 };

typedef struct Load {
    Ctx *cx;
    CatView *v;
    Arena *arena; /* the entry's: what lives */
    CatRelation *rel;
    StorageRow storage;
    bool has_children;                   /* or has had */
    bool uncompressed[HEAP_COLUMNS_MAX]; /* by attnum - 1: STORAGE is PLAIN or EXTERNAL */
} Load;

static STATUS keep_text(Load *l, const HeapValue *v, char **out)
{
    *out = NULL;
    if (v->state == HEAP_NULL) {
        return ST_OK;
    }
    Str s = cat_get_str(v);
    *out = arena_strndup(l->arena, s.p, s.len);
    return *out != NULL ? ST_OK : ctx_nomem(l->cx, s.len);
}

/* Elements of an int2vector or int2[]. */
static STATUS keep_int2s(Load *l, const HeapValue *v, uint16_t *out_n, int16_t **out)
{
    *out_n = 0;
    *out = NULL;
    if (v->state == HEAP_NULL) {
        return ST_OK;
    }
    ArrayView a;
    StrView s;
    memcpy(&s, &v->view, sizeof s);
    array_view(&s, &a);
    *out = ARENA_ARRAY(l->arena, int16_t, a.n);
    if (*out == NULL) {
        return ctx_nomem(l->cx, a.n * sizeof **out);
    }
    for (uint32_t i = 0; i < a.n; i++) {
        array_element(&a, i, &(*out)[i]);
    }
    *out_n = (uint16_t)a.n;
    return ST_OK;
}

static Oid vector_oid(const HeapValue *v, unsigned i)
{
    ArrayView a;
    StrView s;
    Oid oid = 0;
    memcpy(&s, &v->view, sizeof s);
    array_view(&s, &a);
    if (i < a.n) {
        array_element(&a, i, &oid);
    }
    return oid;
}

/* ---- columns ---- */

static STATUS column_type(Load *l, CatColumn *c)
{
    Error own, *outer = l->cx->err;
    Status st = ST_UNDEFINED_OBJECT;
    err_clear(&own);
    if (!c->dropped) {
        l->cx->err = &own;
        st = catalog_value_type(l->cx, l->v, c->type, c->typmod, &c->value_type);
        l->cx->err = outer;
    }
    if (st == ST_UNDEFINED_OBJECT || st == ST_FEATURE_NOT_SUPPORTED) {
        /* Such a column is dropped, or is always NULL. The binder needs a type with code. */
        c->value_type =
            c->dropped ? (ValueType){.oid = c->type, .typmod = -1, .phys = P_STR} : value_type_of(OID_ANYARRAY);
        return ST_OK;
    }
    if (st != ST_OK) {
        err_copy(outer, &own);
    }
    return st;
}

/*
 * The collation C of a system catalog has no collator, even in a single-byte encoding: all databases share the
 * definitions of the catalogs' indexes, whose keys are bytes of UTF-8.
 */
static bool has_collator(const Load *l, Oid collation)
{
    return collation != COLLATION_C || l->rel->oid >= OID_FIRST_NORMAL;
}

static STATUS load_column(Load *l, const HeapValue *r)
{
    int16_t attnum = (int16_t)r[pg_attribute_attnum].u16;
    if (attnum <= 0) {
        return ST_OK;
    }
    if (attnum > l->rel->n_columns || attnum > HEAP_COLUMNS_MAX) {
        return err_set(l->cx->err, ST_CORRUPTED, "relation %u has a column %d but only %u", l->rel->oid, attnum,
                       l->rel->n_columns);
    }
    CatColumn *c = &l->rel->columns[attnum - 1];
    l->uncompressed[attnum - 1] = r[pg_attribute_attstorage].u8 == 'p' || r[pg_attribute_attstorage].u8 == 'e';
    c->attnum = attnum;
    c->physical = (uint16_t)(attnum - 1);
    c->type = cat_get_oid(&r[pg_attribute_atttypid]);
    c->typmod = (int32_t)r[pg_attribute_atttypmod].u32;
    c->collation = cat_get_oid(&r[pg_attribute_attcollation]);
    c->not_null = r[pg_attribute_attnotnull].u8 != 0;
    c->dropped = r[pg_attribute_attisdropped].u8 != 0;
    c->is_local = r[pg_attribute_attislocal].u8 != 0;
    c->inherited = (int16_t)r[pg_attribute_attinhcount].u32;
    c->identity = (char)r[pg_attribute_attidentity].u8;
    c->generated = (char)r[pg_attribute_attgenerated].u8;
    Status st = column_type(l, c);
    if (st != ST_OK) {
        return st;
    }
    c->value_type.collation = c->collation;
    if (!c->dropped && c->value_type.phys == P_STR && has_collator(l, c->collation)) {
        st = catalog_collator(l->cx, l->v, c->collation, &c->value_type.collator);
    }
    return st == ST_OK ? keep_text(l, &r[pg_attribute_attname], &c->name) : st;
}

/* An identity column takes its values from the sequence that is a part of it; PostgreSQL has no pg_attrdef for it either. */
static STATUS identity_default(Load *l, CatColumn *c)
{
    CatDependency *d;
    uint32_t n;
    Status st = catalog_dependents(l->cx, l->v, (CatAddress){OID_CLASS_CLASS, l->rel->oid, c->attnum}, &d, &n);
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        if (d[i].type == 'i' && d[i].object.class_id == OID_CLASS_CLASS) {
            c->default_text = arena_printf(l->arena, "nextval('%u'::regclass)", d[i].object.oid);
            return c->default_text != NULL ? ST_OK : ctx_nomem(l->cx, 64);
        }
    }
    return st;
}

/* relation_read_columns does without this, since catalog_nested_collator calls it for each level of a type. */
static STATUS load_nested_collators(Load *l)
{
    for (unsigned i = 0; i < l->rel->n_columns && catalog_has_nested_collations(l->v); i++) {
        CatColumn *c = &l->rel->columns[i];
        if (!c->dropped && type_nests_texts(c->value_type.oid)) {
            TRY(catalog_nested_collator(l->cx, l->v, &c->value_type, &c->value_type.collator));
        }
    }
    return ST_OK;
}

static STATUS load_columns(Load *l, uint16_t n)
{
    CatRowSet set;
    HeapValue key = cat_oid(l->rel->oid);
    l->rel->n_columns = n;
    l->rel->columns = ARENA_ARRAY(l->arena, CatColumn, n);
    if (l->rel->columns == NULL) {
        return ctx_nomem(l->cx, n * sizeof *l->rel->columns);
    }
    Status st = cat_find(l->cx, l->v, pg_attribute_relid_attnum_index, &key, 1, &set);
    for (uint32_t i = 0; st == ST_OK && i < set.n; i++) {
        st = load_column(l, set.rows[i].values);
    }
    if (st == ST_OK) {
        st = cat_find(l->cx, l->v, pg_attrdef_adrelid_adnum_index, &key, 1, &set);
    }
    for (uint32_t i = 0; st == ST_OK && i < set.n; i++) {
        int16_t attnum = (int16_t)set.rows[i].values[pg_attrdef_adnum].u16;
        if (attnum > 0 && attnum <= n) {
            st = keep_text(l, &set.rows[i].values[pg_attrdef_adbin], &l->rel->columns[attnum - 1].default_text);
        }
    }
    for (unsigned i = 0; st == ST_OK && i < n; i++) {
        if (l->rel->columns[i].identity != '\0') {
            st = identity_default(l, &l->rel->columns[i]);
        }
    }
    for (unsigned i = 0; st == ST_OK && i < n; i++) {
        if (l->rel->columns[i].name == NULL) {
            st = err_set(l->cx->err, ST_CORRUPTED, "column %u of relation %u is missing", i + 1, l->rel->oid);
        }
    }
    return st;
}

/* ---- storage ---- */

/* A catalog table has one layout, in the order of its columns. */
static STATUS plain_shape(Load *l, Shape *out)
{
    unsigned n = l->rel->n_columns;
    out->n_columns = (uint16_t)n;
    out->columns = ARENA_ARRAY(l->arena, ShapeColumn, n);
    out->n_layouts = 1;
    out->layout_ids = ARENA_ARRAY(l->arena, uint32_t, 1);
    out->layout_columns = ARENA_ARRAY(l->arena, uint16_t, 1);
    if (out->columns == NULL || out->layout_ids == NULL || out->layout_columns == NULL) {
        return ctx_nomem(l->cx, n * sizeof *out->columns);
    }
    out->layout_ids[0] = 1;
    out->layout_columns[0] = (uint16_t)n;
    for (unsigned i = 0; i < n; i++) {
        out->columns[i] = (ShapeColumn){.attnum = (int16_t)(i + 1),
                                        .width = (uint8_t)width_of_phys(l->rel->columns[i].value_type.phys),
                                        .fill = heap_null()};
    }
    return ST_OK;
}

static STATUS load_storage(Load *l)
{
    CatRelation *rel = l->rel;
    Shape s;
    Status st = storage_find(l->cx, l->v, rel->shared ? 0 : l->v->database, rel->oid, &l->storage);
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? err_set(l->cx->err, ST_CORRUPTED, "relation %u has no storage", rel->oid) : st;
    }
    TRY(storage_load_filled_at(l->cx, l->v, &l->storage, rel));
    bool *dropped = ARENA_ARRAY(l->cx->arena, bool, rel->n_columns + 1);
    if (dropped == NULL) {
        return ctx_nomem(l->cx, rel->n_columns);
    }
    if (l->storage.shape.n_columns == 0) {
        st = plain_shape(l, &s);
    } else { /* once more, into memory that lives: fills of strings are pointed to */
        st = shape_decode(l->cx, l->arena, &l->storage.row.values[rdb_storage_layouts], &s);
    }
    if (st != ST_OK) {
        return st;
    }
    for (unsigned i = 0; i < s.n_columns; i++) {
        int attnum = s.columns[i].attnum;
        if (attnum > rel->n_columns) {
            return err_set(l->cx->err, ST_CORRUPTED, "the layouts of relation %u name a column %d", rel->oid, attnum);
        }
        if (attnum > 0) {
            rel->columns[attnum - 1].physical = (uint16_t)i;
            /* Only once the drop has committed: its undo could need the values (heap.h). */
            uint64_t ignored;
            dropped[attnum] = rel->columns[attnum - 1].dropped &&
                              !u64map_get(&l->v->dropped_columns, cat_column_key(rel->oid, attnum), &ignored);
        }
    }
    st = shape_build(l->cx, l->arena, &s, dropped, &rel->shape);
    rel->object = l->storage.storage.object;
    st = st == ST_OK ? txn_table_open(l->cx, l->v->catalog->ts, rel->object, &rel->table) : st;
    if (st == ST_OK) {
        txn_table_set_relation(rel->table, rel->shared ? 0 : l->v->database, rel->oid, rel->name);
        if (rel->oid >= OID_FIRST_NORMAL) {
            txn_table_allow_freezing(rel->table);
        }
        for (unsigned i = 0; i < s.n_columns; i++) {
            if (s.columns[i].attnum > 0 && l->uncompressed[s.columns[i].attnum - 1]) {
                txn_table_skip_compression(rel->table, i);
            }
        }
    } else if (status_is_damage(st)) {
        err_context(l->cx->err, "opening table \"%s\"", rel->name);
    }
    return st;
}

/* ---- indexes ---- */

static STATUS load_key_columns(Load *l, const HeapValue *r, CatIndex *x)
{
    uint16_t n, n_options;
    int16_t *keys, *options;
    Status st = keep_int2s(l, &r[pg_index_indkey], &n, &keys);
    if (st == ST_OK) {
        st = keep_int2s(l, &r[pg_index_indoption], &n_options, &options);
    }
    x->n_columns = n;
    x->n_keys = r[pg_index_indnkeyatts].u16;
    x->columns = ARENA_ARRAY(l->arena, CatKeyColumn, n);
    if (st == ST_OK && x->columns == NULL) {
        st = ctx_nomem(l->cx, n * sizeof *x->columns);
    }
    for (unsigned i = 0; st == ST_OK && i < n; i++) {
        int option = i < n_options ? options[i] : 0;
        CatKeyColumn *k = &x->columns[i];
        *k = (CatKeyColumn){.attnum = keys[i],
                            .desc = (option & 1) != 0,
                            .nulls_first = (option & 2) != 0,
                            .opclass = vector_oid(&r[pg_index_indclass], i)};
        if (keys[i] > l->rel->n_columns || keys[i] < 0 || x->n_keys > n || n > CAT_INDEX_COLUMNS_MAX) {
            st = err_set(l->cx->err, ST_CORRUPTED, "index %u names a column %d", x->oid, keys[i]);
        } else if (keys[i] > 0) {
            k->type = l->rel->columns[keys[i] - 1].value_type;
            k->physical = l->rel->columns[keys[i] - 1].physical;
        }
        if (st == ST_OK && i < x->n_keys) {
            k->type.collation = vector_oid(&r[pg_index_indcollation], i);
            k->type.collator = NULL;
            if (has_collator(l, k->type.collation)) {
                st = index_key_load_collator(l->cx, l->v, k);
            }
        }
    }
    return st;
}

/* narrow_key.h. The key of a numeric does not depend on its width. */
static void load_key_widths(const Shape *built_for, CatIndex *x)
{
    for (unsigned i = 0; i < built_for->n_columns && i < x->n_keys; i++) {
        CatKeyColumn *k = &x->columns[i];
        const unsigned width = built_for->columns[i].width;
        if ((k->type.oid == OID_INT4 || k->type.oid == OID_INT8) && width >= HEAP_W2 &&
            width < width_of_phys(k->type.phys)) {
            k->narrow_bytes = (uint8_t)heap_width_bytes(width);
        }
    }
}

static STATUS load_index(Load *l, const HeapValue *r, CatIndex *x)
{
    CatRow class_row;
    StorageRow s;
    x->oid = cat_get_oid(&r[pg_index_indexrelid]);
    x->is_temporal = r[pg_index_indisunique].u8 != 0 && r[pg_index_indisexclusion].u8 != 0;
    x->unique = r[pg_index_indisunique].u8 != 0 && !x->is_temporal;
    x->primary = r[pg_index_indisprimary].u8 != 0;
    x->valid = r[pg_index_indisvalid].u8 != 0;
    x->ready = r[pg_index_indisready].u8 != 0;
    x->nulls_not_distinct = r[pg_index_indnullsnotdistinct].u8 != 0;
    x->immediate = r[pg_index_indimmediate].u8 != 0;
    x->clustered = r[pg_index_indisclustered].u8 != 0;
    x->replica_identity = r[pg_index_indisreplident].u8 != 0;
    HeapValue key = cat_oid(x->oid);
    Status st = load_key_columns(l, r, x);
    if (st == ST_OK) {
        st = keep_text(l, &r[pg_index_indexprs], &x->expressions);
    }
    if (st == ST_OK) {
        st = keep_text(l, &r[pg_index_indpred], &x->predicate);
    }
    if (st == ST_OK) {
        st = cat_find_one(l->cx, l->v, pg_class_oid_index, &key, 1, &class_row);
    }
    if (st == ST_OK && class_row.values == NULL) {
        st = err_set(l->cx->err, ST_CORRUPTED, "index %u is in no pg_class", x->oid);
    }
    if (st == ST_OK) {
        x->method = cat_get_oid(&class_row.values[pg_class_relam]);
        st = keep_text(l, &class_row.values[pg_class_relname], &x->name);
    }
    if (st == ST_OK) {
        st = storage_find(l->cx, l->v, l->rel->shared ? 0 : l->v->database, x->oid, &s);
        st = st == ST_NOT_FOUND ? err_set(l->cx->err, ST_CORRUPTED, "index %u has no storage", x->oid) : st;
    }
    if (st == ST_OK) {
        x->ref = (BTreeRef){s.storage.object, s.storage.root};
        x->valid_from = s.valid_from;
        load_key_widths(&s.shape, x);
        x->has_payloads = s.shape.n_layouts > 0;
        st = btree_open(l->cx, txn_store(l->v->catalog->ts), x->ref, &x->tree);
        if (st == ST_OK) {
            object_set_name(btree_object(x->tree), "index", x->name);
            if (!x->unique) {
                btree_expect_repeats(x->tree);
            }
        } else if (status_is_damage(st)) {
            err_context(l->cx->err, "opening index \"%s\" of table \"%s\"", x->name, l->rel->name);
        }
    }
    st = st == ST_OK ? index_load_computed(l->cx, l->v, l->arena, l->rel, x) : st;
    st = st == ST_OK ? index_load_earlier_keys(l->cx, l->v, l->arena, l->rel, &s, x->method == METHOD_BTREE, x) : st;
    st = st == ST_OK ? index_load_version(l->cx, x, s.icu_version) : st;
    if (st == ST_OK && storage_has_other_stamp(s.row.values)) {
        x->stale_icu = STALE_BY_LIBRARY;
    }
    return st == ST_OK ? index_load_method(l->cx, l->v, l->arena, &class_row.values[pg_class_reloptions], x) : st;
}

/* No count of a CatRelation wraps round. A definition that goes too far fails when it loads the relation again. */
static STATUS check_count(const Load *l, uint32_t n, const char *what)
{
    return n <= UINT16_MAX
               ? ST_OK
               : err_set(l->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "table \"%s\" has too many %s", l->rel->name, what);
}

static STATUS load_indexes(Load *l)
{
    CatRowSet set;
    HeapValue key = cat_oid(l->rel->oid);
    Status st = cat_find(l->cx, l->v, pg_index_indrelid_index, &key, 1, &set);
    if (st != ST_OK) {
        return st;
    }
    TRY(check_count(l, set.n, "indexes"));
    l->rel->indexes = ARENA_ARRAY(l->arena, CatIndex, set.n);
    if (l->rel->indexes == NULL) {
        return ctx_nomem(l->cx, set.n * sizeof *l->rel->indexes);
    }
    for (uint32_t i = 0; st == ST_OK && i < set.n; i++) {
        st = load_index(l, set.rows[i].values, &l->rel->indexes[i]);
        l->rel->n_indexes++; /* also when it failed: its tree may be open */
    }
    if (st == ST_OK) {
        indexes_arrange(l->rel);
    }
    return st;
}

/* ---- constraints ---- */

static STATUS load_exclusion(Load *l, const HeapValue *operators, Oid index)
{
    for (CatIndex *x = l->rel->indexes; x < l->rel->indexes + l->rel->n_indexes; x++) {
        if (x->oid != index) {
            continue;
        }
        x->exclusion = ARENA_ARRAY(l->arena, const OperRow *, x->n_keys);
        if (x->exclusion == NULL) {
            return ctx_nomem(l->cx, x->n_keys * sizeof(void *));
        }
        for (unsigned k = 0; k < x->n_keys; k++) {
            x->exclusion[k] = operators->state == HEAP_PRESENT ? oper_by_oid(vector_oid(operators, k)) : NULL;
            if (x->exclusion[k] == NULL) {
                return err_set(l->cx->err, ST_CORRUPTED, "the constraint of index %u names no operator", index);
            }
        }
    }
    return ST_OK;
}

static STATUS load_constraint(Load *l, const HeapValue *r, CatConstraint *c)
{
    c->oid = cat_get_oid(&r[pg_constraint_oid]);
    c->type = (char)r[pg_constraint_contype].u8;
    c->deferrable = r[pg_constraint_condeferrable].u8 != 0;
    c->deferred = r[pg_constraint_condeferred].u8 != 0;
    c->validated = r[pg_constraint_convalidated].u8 != 0;
    c->not_enforced = cat_row_is_not_enforced(r);
    c->has_period = c->type != 'x' && r[pg_constraint_conexclop].state != HEAP_NULL;
    c->no_inherit = r[pg_constraint_connoinherit].u8 != 0;
    c->is_local = r[pg_constraint_conislocal].u8 != 0;
    c->inherited = (int16_t)r[pg_constraint_coninhcount].u32;
    c->parent = cat_get_oid(&r[pg_constraint_conparentid]);
    c->match = (char)r[pg_constraint_confmatchtype].u8;
    c->index = cat_get_oid(&r[pg_constraint_conindid]);
    c->ref_table = cat_get_oid(&r[pg_constraint_confrelid]);
    Status st = keep_text(l, &r[pg_constraint_conname], &c->name);
    if (st == ST_OK) {
        st = keep_text(l, &r[pg_constraint_conbin], &c->text);
    }
    if (st == ST_OK) {
        st = keep_int2s(l, &r[pg_constraint_conkey], &c->n_keys, &c->keys);
    }
    if (st == ST_OK) {
        st = keep_int2s(l, &r[pg_constraint_confkey], &c->n_ref_keys, &c->ref_keys);
    }
    if (c->type != 'f') {
        const bool excludes = c->type == 'x' || c->has_period;
        return st == ST_OK && excludes ? load_exclusion(l, &r[pg_constraint_conexclop], c->index) : st;
    }
    l->rel->has_foreign_key = true;
    c->on_update = (char)r[pg_constraint_confupdtype].u8;
    c->on_delete = (char)r[pg_constraint_confdeltype].u8;
    st = st == ST_OK ? triggers_load(l->cx, l->v, c) : st;
    return st == ST_OK ? keep_int2s(l, &r[pg_constraint_confdelsetcols], &c->n_reset_keys, &c->reset_keys) : st;
}

STATUS catalog_is_partitions_copy(Ctx *cx, CatView *v, const HeapValue *row, bool *out)
{
    CatRow whole = {0};
    Status st = cat_get_oid(&row[pg_constraint_conparentid]) != 0
                    ? cat_find_one(cx, v, pg_constraint_oid_index, &row[pg_constraint_conparentid], 1, &whole)
                    : ST_OK;
    *out = st == ST_OK && whole.values != NULL &&
           cat_get_oid(&whole.values[pg_constraint_conrelid]) != cat_get_oid(&row[pg_constraint_conrelid]);
    return st;
}

/* At least all that depends on the table's columns. Each child depends on the table as a whole, and those are not read. */
static STATUS find_column_dependents(Load *l, CatDependency **out, uint32_t *out_n)
{
    if (!l->has_children) {
        return catalog_dependents(l->cx, l->v, (CatAddress){OID_CLASS_CLASS, l->rel->oid, 0}, out, out_n);
    }
    CatDependency **some = ARENA_ARRAY(l->cx->arena, CatDependency *, l->rel->n_columns + 1u);
    uint32_t *counts = ARENA_ARRAY(l->cx->arena, uint32_t, l->rel->n_columns + 1u), n = 0;
    if (some == NULL || counts == NULL) {
        return ctx_nomem(l->cx, l->rel->n_columns * sizeof *some);
    }
    for (int32_t i = 0; i < l->rel->n_columns; i++) {
        TRY(catalog_dependents(l->cx, l->v, (CatAddress){OID_CLASS_CLASS, l->rel->oid, i + 1}, &some[i], &counts[i]));
        n += counts[i];
    }
    CatDependency *all = ARENA_ARRAY(l->cx->arena, CatDependency, n + 1u);
    if (all == NULL) {
        return ctx_nomem(l->cx, n * sizeof *all);
    }
    for (uint32_t i = 0, at = 0; i < l->rel->n_columns; at += counts[i++]) {
        memcpy(all + at, some[i], counts[i] * sizeof *all);
    }
    *out = all;
    *out_n = n;
    return ST_OK;
}

static int by_dependent_oid(const void *a, const void *b, void *unused)
{
    const Oid x = ((const CatDependency *)a)->object.oid, y = ((const CatDependency *)b)->object.oid;
    (void)unused;
    return (x > y) - (x < y);
}

/* Adds a constraint to the table's references, of which there are at most `most`, if it is a foreign key to the table. */
static STATUS add_reference(Load *l, Oid constraint, uint32_t most)
{
    CatRelation *rel = l->rel;
    const HeapValue key = cat_oid(constraint);
    CatRow row;
    bool is_copy = false;
    TRY(cat_find_one(l->cx, l->v, pg_constraint_oid_index, &key, 1, &row));
    if (row.values == NULL || cat_get_oid(&row.values[pg_constraint_confrelid]) != rel->oid) {
        return ST_OK;
    }
    TRY(catalog_is_partitions_copy(l->cx, l->v, row.values, &is_copy));
    if (is_copy) {
        return ST_OK;
    }
    TRY(check_count(l, rel->n_references + 1u, "foreign keys that reference it"));
    if (rel->references == NULL) {
        rel->references = ARENA_ARRAY(l->arena, CatReference, most);
        if (rel->references == NULL) {
            return ctx_nomem(l->cx, most * sizeof *rel->references);
        }
    }
    rel->references[rel->n_references++] = (CatReference){constraint, cat_get_oid(&row.values[pg_constraint_conrelid])};
    return ST_OK;
}

/*
 * Foreign keys depend on the columns that they reference, so pg_depend leads to them. The oldest comes first, as
 * PostgreSQL fires their triggers: what one of them cascades may be what the next looks for.
 */
static STATUS load_references(Load *l)
{
    CatDependency *d;
    uint32_t n;
    Oid previous = 0; /* A key of several columns has a dependency for each. */
    TRY(find_column_dependents(l, &d, &n));
    TRY(sort_array(l->cx, d, n, sizeof *d, by_dependent_oid, NULL));
    for (uint32_t i = 0; i < n; i++) {
        if (d[i].object.class_id == OID_CONSTRAINT_CLASS && d[i].type == 'n' && d[i].object.oid != previous) {
            previous = d[i].object.oid;
            TRY(add_reference(l, previous, n));
        }
    }
    return ST_OK;
}

static STATUS load_constraints(Load *l)
{
    CatRowSet set;
    HeapValue key = cat_oid(l->rel->oid);
    Status st = cat_find(l->cx, l->v, pg_constraint_conrelid_contypid_conname_index, &key, 1, &set);
    if (st != ST_OK) {
        return st;
    }
    TRY(check_count(l, set.n, "constraints"));
    l->rel->constraints = ARENA_ARRAY(l->arena, CatConstraint, set.n);
    if (l->rel->constraints == NULL) {
        return ctx_nomem(l->cx, set.n * sizeof *l->rel->constraints);
    }
    for (uint32_t i = 0; st == ST_OK && i < set.n; i++) {
        st = load_constraint(l, set.rows[i].values, &l->rel->constraints[i]);
    }
    l->rel->n_constraints = (uint16_t)(st == ST_OK ? set.n : 0);
    return st == ST_OK && l->rel->oid >= OID_FIRST_NORMAL ? load_references(l) : st;
}

/* ---- views ---- */

/* The query of a system view is a fact; that of another stands in its rule. */
static STATUS load_view_text(Load *l)
{
    CatRow row;
    char *text = NULL;
    CatRelation *rel = l->rel;
    const CatViewFact *fact = cat_view_fact(rel->oid);
    HeapValue key[2] = {cat_oid(rel->oid), cat_text(VIEW_RULE)};
    if (fact != NULL) {
        rel->view_text = fact->text;
        return ST_OK;
    }
    Status st = cat_find_one(l->cx, l->v, pg_rewrite_rel_rulename_index, key, 2, &row);
    if (st == ST_OK && row.values != NULL) {
        st = keep_text(l, &row.values[pg_rewrite_ev_action], &text);
        rel->view_text = text;
    }
    return st;
}

/* ---- the whole ---- */

static STATUS load_parts(Load *l, uint16_t n_columns)
{
    CatRelation *rel = l->rel;
    Status st = load_columns(l, n_columns);
    st = st == ST_OK ? load_nested_collators(l) : st;
    if (st == ST_OK && (rel->kind == 'v' || rel->kind == 'm')) {
        st = load_view_text(l);
    }
    if (st == ST_OK && cat_is_table(rel)) {
        st = load_storage(l);
        if (st == ST_OK) {
            st = load_indexes(l);
        }
        return st == ST_OK ? load_constraints(l) : st;
    }
    if (st == ST_OK && cat_is_foreign(rel)) {
        return load_constraints(l);
    }
    if (st == ST_OK && rel->kind == 'i') {
        CatRow row;
        HeapValue key = cat_oid(rel->oid);
        st = cat_find_one(l->cx, l->v, pg_index_indexrelid_index, &key, 1, &row);
        if (st == ST_OK && row.values != NULL) {
            rel->index_of = cat_get_oid(&row.values[pg_index_indrelid]);
        }
    }
    if (st == ST_OK && rel->kind == 'S') {
        return sequence_load(l->cx, l->v, l->arena, rel);
    }
    return st;
}

/* Is one of them "name=yes", in whatever way that is written? */
static bool has_option(const HeapValue *options, const char *name, const char *const *yes, unsigned n_yes)
{
    ArrayView a;
    StrView s;
    size_t len = strlen(name);
    if (options->state != HEAP_PRESENT) {
        return false;
    }
    memcpy(&s, &options->view, sizeof s);
    array_view(&s, &a);
    for (uint32_t i = 0; i < a.n; i++) {
        StrView option;
        array_element(&a, i, &option);
        Str text = strview_str(&option);
        if (text.len <= len || text.p[len] != '=' || memcmp(text.p, name, len) != 0) {
            continue;
        }
        Str value = {text.p + len + 1, text.len - len - 1};
        for (unsigned k = 0; k < n_yes; k++) {
            if (str_eq_ascii_nocase(value, str_from(yes[k]))) {
                return true;
            }
        }
    }
    return false;
}

static void load_view_options(CatRelation *rel, const HeapValue *options)
{
    static const char *const yes[] = {"true", "on", "yes", "1", "t", "y"}, *const local[] = {"local"},
                             *const cascaded[] = {"cascaded"};
    rel->security_barrier = has_option(options, "security_barrier", yes, ARRAY_LEN(yes));
    rel->security_invoker = has_option(options, "security_invoker", yes, ARRAY_LEN(yes));
    rel->check_option = has_option(options, "check_option", local, 1)      ? 'l'
                        : has_option(options, "check_option", cascaded, 1) ? 'c'
                                                                           : '\0';
}

/* What the relation's row in pg_class says by itself. */
static STATUS load_class(Load *l, Oid oid, const HeapValue **out_row)
{
    CatRow row;
    CatRelation *rel = l->rel;
    HeapValue key = cat_oid(oid);
    TRY(cat_find_one(l->cx, l->v, pg_class_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_UNDEFINED_TABLE;
    }
    const HeapValue *r = *out_row = row.values;
    rel->oid = oid;
    rel->schema = cat_get_oid(&r[pg_class_relnamespace]);
    rel->owner = cat_get_oid(&r[pg_class_relowner]);
    rel->row_type = cat_get_oid(&r[pg_class_reltype]);
    rel->kind = cat_plain_kind((char)r[pg_class_relkind].u8);
    rel->persistence = (char)r[pg_class_relpersistence].u8;
    const uint32_t plain_pages = r[pg_class_relallvisible].u32; /* statistics/page_counts.h */
    rel->stat_pages = plain_pages > 0 ? plain_pages : r[pg_class_relpages].u32;
    rel->stat_rows = r[pg_class_reltuples].f32;
    rel->shared = r[pg_class_relisshared].u8 != 0;
    rel->populated = r[pg_class_relispopulated].u8 != 0;
    if (rel->kind == 'v') {
        load_view_options(rel, &r[pg_class_reloptions]);
    }
    l->has_children = r[pg_class_relhassubclass].u8 != 0;
    rel->has_acl = r[pg_class_relacl].state == HEAP_PRESENT;
    /* relaxed: only that two loads differ matters. */
    rel->version = atomic_fetch_add_explicit(&l->v->catalog->version, 1, memory_order_relaxed) + 1;
    return keep_text(l, &r[pg_class_relname], &rel->name);
}

static Status load_relation(Ctx *cx, CatView *v, CatEntry *e)
{
    Load l = {.cx = cx, .v = v, .arena = &e->arena, .rel = &e->rel};
    CatRelation *rel = l.rel;
    const HeapValue *r = NULL;
    TRY(load_class(&l, e->oid, &r));
    Status st = load_parts(&l, r[pg_class_relnatts].u16);
    if (st == ST_OK && r[pg_class_relhastriggers].u8 != 0) {
        st = user_triggers_load(cx, v, l.arena, rel);
    }
    if (st == ST_OK && r[pg_class_relhasrules].u8 != 0 && rel->oid >= OID_FIRST_NORMAL) {
        st = rules_load(cx, v, l.arena, rel);
    }
    rel->row_security = r[pg_class_relrowsecurity].u8 != 0;
    rel->force_row_security = r[pg_class_relforcerowsecurity].u8 != 0;
    st = st == ST_OK && rel->row_security ? policies_load(cx, v, l.arena, rel) : st;
    rel->replica_identity = (char)r[pg_class_relreplident].u8;
    st = st == ST_OK ? inheritance_load(cx, v, l.arena, rel, r) : st;
    st = st == ST_OK ? placement_load(cx, v, l.arena, rel, r) : st;
    return st == ST_OK ? publishing_load(cx, v, l.arena, rel) : st;
}

/* All the rows of one entry are read by one snapshot, so that they belong together. */
Status load_consistently(Ctx *cx, CatView *v, CatEntry *e, CatLoad *load)
{
    ArenaMark mark = arena_mark(cx->arena);
    TxnFresh fresh = txn_fresh_begin(v->txn);
    v->fresh++;
    Status st = load(cx, v, e);
    v->fresh--;
    txn_fresh_end(v->txn, fresh);
    arena_rewind(cx->arena, mark);
    return st;
}

static Status load_whole(Ctx *cx, CatView *v, CatEntry *e)
{
    return load_consistently(cx, v, e, load_relation);
}

STATUS catalog_relation(Ctx *cx, CatView *v, Oid oid, CatRelation **out_rel)
{
    CatEntry *e;
    Status st =
        cat_entry(cx, v, &(CatKey){.kind = ENTRY_RELATION, .database = v->database, .oid = oid}, load_whole, &e);
    if (st == ST_OK) {
        v->used_temp |= e->rel.persistence == 't';
        *out_rel = &e->rel;
    }
    return st;
}

void catalog_release(CatRelation *rel)
{
    cache_release(rel != NULL ? rel->entry : NULL);
}

CatRelation *catalog_hold(CatRelation *rel)
{
    atomic_fetch_add_explicit(&rel->entry->refs, 1, memory_order_relaxed); /* the caller has one */
    return rel;
}

/* ---- a part of a referencing table ---- */

/* The entry comes with the OID of its one constraint. */
static Status load_referencing(Ctx *cx, CatView *v, CatEntry *e)
{
    Load l = {.cx = cx, .v = v, .arena = &e->arena, .rel = &e->rel};
    const HeapValue *r = NULL, key = cat_oid(e->rel.constraints->oid);
    CatRow constraint;
    TRY(load_class(&l, e->oid, &r));
    TRY(load_columns(&l, r[pg_class_relnatts].u16));
    TRY(placement_load(cx, v, l.arena, l.rel, r));
    TRY(cat_find_one(cx, v, pg_constraint_oid_index, &key, 1, &constraint));
    l.rel->n_constraints = constraint.values != NULL;
    return constraint.values != NULL ? load_constraint(&l, constraint.values, l.rel->constraints) : ST_OK;
}

/* The entry never enters the cache. A table that may have no room for another constraint comes whole, so that they can be counted. */
STATUS referencing_load(Ctx *cx, CatView *v, const CatReference *reference, CatRelation **out_rel)
{
    const HeapValue table = cat_oid(reference->table);
    uint64_t n_constraints_max = 0;
    TRY(cat_count_entries(cx, v, pg_constraint_conrelid_contypid_conname_index, &table, 1, &n_constraints_max));
    if (n_constraints_max >= UINT16_MAX) {
        return catalog_relation(cx, v, reference->table, out_rel);
    }
    CatEntry *e =
        cache_entry_new(v->catalog, &(CatKey){.kind = ENTRY_RELATION, .database = v->database, .oid = reference->table});
    if (e == NULL) {
        return ctx_nomem(cx, sizeof *e);
    }
    e->rel.constraints = arena_copy(&e->arena, &(CatConstraint){.oid = reference->constraint}, sizeof(CatConstraint));
    const Status st = e->rel.constraints != NULL ? load_consistently(cx, v, e, load_referencing)
                                                 : ctx_nomem(cx, sizeof(CatConstraint));
    if (st != ST_OK) {
        cache_release(e);
        return st;
    }
    v->used_temp |= e->rel.persistence == 't';
    *out_rel = &e->rel;
    return ST_OK;
}

Status relation_read_columns(Ctx *cx, CatView *v, Oid oid, CatRelation *out)
{
    Load l = {.cx = cx, .v = v, .arena = cx->arena, .rel = out};
    const HeapValue *row = NULL;
    ASSERT(v->fresh > 0); /* I1 */
    *out = (CatRelation){0};
    TRY(load_class(&l, oid, &row));
    return load_columns(&l, row[pg_class_relnatts].u16);
}
