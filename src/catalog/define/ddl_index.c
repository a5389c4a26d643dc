/*
 * catalog/define/ddl_index.c: indexes and constraints.
 */
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/collation.h"
#include "catalog/method/method.h"
#include "catalog/partition/partition.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/objects/trigger.h"
#include "catalog/upgrade/features.h"
#include "txn/objects.h"
#include "types/array/array.h"

enum { OID_CLASS_CLASS = 1259, OID_CONSTRAINT_CLASS = 2606 };

/* ---- vectors ---- */

STATUS cat_vector(Ctx *cx, Oid elem, int32_t lower, const void *items, size_t item_bytes, unsigned n, HeapValue *out)
{
    ArrayBuilder b;
    StrView view;
    int32_t dims = (int32_t)n;
    array_builder_init(&b, cx->arena, elem);
    for (unsigned i = 0; i < n; i++) {
        if (!array_builder_add(&b, (const char *)items + i * item_bytes, true)) {
            return ctx_nomem(cx, item_bytes * n);
        }
    }
    Status st = array_builder_finish_dims(&b, cx, n == 0 ? 0 : 1, &dims, &lower, cx->arena, &view);
    if (st == ST_OK) {
        memcpy(&out->view, &view, sizeof view);
        out->state = HEAP_PRESENT;
    }
    return st;
}

static HeapValue text_or_null(Str s)
{
    return s.len == 0 ? heap_null() : cat_str(s);
}

/* ---- indexes ---- */

typedef struct IndexVectors {
    HeapValue keys, collations, classes, options;
    Oid class_oids[CAT_INDEX_COLUMNS_MAX], collation_oids[CAT_INDEX_COLUMNS_MAX];
} IndexVectors;

static Oid method_of(const CatIndexNew *x)
{
    return x->method != 0 ? x->method : METHOD_BTREE;
}

static Status no_default_class(Ctx *cx, const CatView *v, Oid method, Oid type)
{
    char text[TYPE_NAME_BYTES];
    type_name_text(type, text);
    Status st =
        err_set(cx->err, ST_UNDEFINED_OBJECT, "data type %s has no default operator class for access method \"%s\"",
                text, index_method(v->catalog, method)->name);
    err_hint(cx->err,
             "You must specify an operator class for the index or define a default operator class for the data type.");
    return st;
}

/* *io_class 0: the default one. It stays 0 if there is none. */
static STATUS method_class(Ctx *cx, CatView *v, Oid method, Oid type, Oid *io_class)
{
    char text[TYPE_NAME_BYTES];
    CatOpclass opclass;
    TRY(*io_class != 0 ? catalog_opclass(cx, v, *io_class, &opclass)
                       : catalog_opclass_default(cx, v, method, type, &opclass));
    *io_class = opclass.oid;
    const IndexClass *code = opclass.oid != 0 ? opclass_code(&opclass, type) : NULL;
    if (code == &INDEX_CLASS_ARRAY && !type_has_key(type_element(type))) {
        type_name_text(type_element(type), text);
        return err_set(cx->err, ST_UNDEFINED_FUNCTION, "could not identify a comparison function for type %s", text);
    }
    if (opclass.oid != 0 && code == NULL) {
        type_name_text(type, text);
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "operator class \"%s\" for data type %s is not supported",
                       opclass.name, text);
    }
    return ST_OK;
}

static STATUS key_class(Ctx *cx, CatView *v, const CatRelation *rel, Oid method, const CatKeyColumn *k, Oid *out_class,
                        Oid *out_collation)
{
    if (k->attnum < 0 || k->attnum > rel->n_columns || (k->attnum > 0 && rel->columns[k->attnum - 1].dropped)) {
        return err_set(cx->err, ST_UNDEFINED_COLUMN, "column %d of relation \"%s\" does not exist", k->attnum,
                       rel->name);
    }
    const CatColumn *c = k->attnum > 0 ? &rel->columns[k->attnum - 1] : NULL;
    Oid type = c != NULL ? c->value_type.oid : k->type.oid;
    *out_class = k->opclass;
    *out_collation = k->type.collation != 0 || c == NULL ? k->type.collation : c->collation;
    if (method != METHOD_BTREE) {
        TRY(method_class(cx, v, method, type, out_class));
    } else {
        const OpclassRow *row =
            *out_class != 0 ? opclass_by_oid(*out_class) : opclass_default(opclass_type(type), METHOD_BTREE);
        *out_class = row != NULL && type_has_key(type) ? row->oid : 0;
    }
    return *out_class != 0 ? ST_OK : no_default_class(cx, v, method, c != NULL ? c->type : type);
}

static STATUS make_vectors(Ctx *cx, CatView *v, const CatRelation *rel, const CatIndexNew *x, IndexVectors *out)
{
    int16_t keys[CAT_INDEX_COLUMNS_MAX], options[CAT_INDEX_COLUMNS_MAX];
    Oid *collations = out->collation_oids, *classes = out->class_oids;
    if (x->n_columns > CAT_INDEX_COLUMNS_MAX) {
        return err_set(cx->err, ST_TOO_MANY_COLUMNS, "cannot use more than 32 columns in an index");
    }
    for (unsigned i = 0; i < x->n_columns; i++) {
        keys[i] = x->columns[i].attnum;
        options[i] = (int16_t)((x->columns[i].desc ? 1 : 0) | (x->columns[i].nulls_first ? 2 : 0));
        if (i < x->n_keys) {
            Status st = key_class(cx, v, rel, method_of(x), &x->columns[i], &classes[i], &collations[i]);
            if (st != ST_OK) {
                return st;
            }
        }
    }
    Status st = cat_vector(cx, OID_INT2, 0, keys, sizeof keys[0], x->n_columns, &out->keys);
    if (st == ST_OK) {
        st = cat_vector(cx, OID_INT2, 0, options, sizeof options[0], x->n_keys, &out->options);
    }
    if (st == ST_OK) {
        st = cat_vector(cx, OID_OID, 0, classes, sizeof classes[0], x->n_keys, &out->classes);
    }
    return st == ST_OK ? cat_vector(cx, OID_OID, 0, collations, sizeof collations[0], x->n_keys, &out->collations) : st;
}

static STATUS index_row(Ctx *cx, CatView *v, Oid table, Oid oid, const CatIndexNew *x, const IndexVectors *vec)
{
    HeapValue r[CAT_COLUMNS_MAX];
    for (unsigned i = 0; i < v->catalog->columns[CAT_pg_index].n; i++) {
        r[i] = cat_bool(false);
    }
    r[pg_index_indexrelid] = cat_oid(oid);
    r[pg_index_indrelid] = cat_oid(table);
    r[pg_index_indnatts] = cat_int2((int16_t)x->n_columns);
    r[pg_index_indnkeyatts] = cat_int2((int16_t)x->n_keys);
    r[pg_index_indisunique] = cat_bool(x->unique);
    r[pg_index_indisprimary] = cat_bool(x->primary);
    r[pg_index_indnullsnotdistinct] = cat_bool(x->nulls_not_distinct);
    r[pg_index_indisexclusion] = cat_bool(x->exclusion);
    r[pg_index_indimmediate] = cat_bool(!x->deferrable);
    r[pg_index_indisvalid] = cat_bool(true);
    r[pg_index_indisready] = cat_bool(true);
    r[pg_index_indislive] = cat_bool(true);
    r[pg_index_indkey] = vec->keys;
    r[pg_index_indcollation] = vec->collations;
    r[pg_index_indclass] = vec->classes;
    r[pg_index_indoption] = vec->options;
    r[pg_index_indexprs] = text_or_null(x->expressions);
    r[pg_index_indpred] = text_or_null(x->predicate);
    return cat_insert(cx, v, CAT_pg_index, r);
}

/* Columns of the table that the index cannot be without; it goes when one of them goes. */
static STATUS index_depends(Ctx *cx, CatView *v, const CatRelation *rel, Oid oid, const CatIndexNew *x)
{
    bool *reads = ARENA_ARRAY(cx->arena, bool, rel->n_columns + 1u);
    bool has_plain_column = false;
    if (reads == NULL) {
        return ctx_nomem(cx, rel->n_columns);
    }
    for (unsigned i = 0; i < x->n_columns; i++) {
        reads[x->columns[i].attnum] = true;
        has_plain_column |= x->columns[i].attnum > 0;
    }
    for (unsigned i = 0; i < x->n_reads; i++) {
        reads[x->reads[i]] = true;
    }
    Status st = ST_OK;
    for (int16_t a = 1; st == ST_OK && a <= rel->n_columns; a++) {
        st = reads[a] ? depend_add(cx, v, OID_CLASS_CLASS, oid, 0, OID_CLASS_CLASS, rel->oid, a, 'a') : ST_OK;
    }
    return st == ST_OK && !has_plain_column ? depend_add(cx, v, OID_CLASS_CLASS, oid, 0, OID_CLASS_CLASS, rel->oid, 0, 'a') : st;
}

static STATUS index_columns(Ctx *cx, CatView *v, const CatRelation *rel, Oid oid, const CatIndexNew *x,
                            const IndexVectors *vec)
{
    Status st = ST_OK;
    for (unsigned i = 0; st == ST_OK && i < x->n_columns; i++) {
        int16_t attnum = x->columns[i].attnum;
        const char *name = x->names != NULL ? x->names[i] : rel->columns[attnum - 1].name;
        ValueType t = x->columns[i].type;
        if (attnum > 0) {
            t = rel->columns[attnum - 1].value_type;
            t.typmod = rel->columns[attnum - 1].typmod;
        }
        if (i < x->n_keys) {
            t.collation = vec->collation_oids[i];
        }
        st = attribute_add(cx, v, oid, (int16_t)(i + 1), str_from(name), &t, false, false);
    }
    return st == ST_OK ? index_depends(cx, v, rel, oid, x) : st;
}

/* Classes of extensions can be dropped. */
static STATUS depend_on_classes(Ctx *cx, CatView *v, Oid oid, const IndexVectors *vec, unsigned n_keys)
{
    for (unsigned i = 0; i < n_keys; i++) {
        const CatAddress index = {OID_CLASS_CLASS, oid, 0}, opclass = {CLASS_OPERATOR_CLASS, vec->class_oids[i], 0};
        TRY(opclass.oid >= OID_FIRST_NORMAL ? catalog_depend(cx, v, index, opclass, 'n') : ST_OK);
        TRY(catalog_depend_on_collation(cx, v, index, vec->collation_oids[i]));
    }
    return ST_OK;
}

static STATUS index_storage(Ctx *cx, CatView *v, const CatRelation *table, Oid oid, const Shape *shape)
{
    BTreeRef ref;
    Status st = txn_create_index_as(cx, v->txn, txn_logging_of(table->object), &ref);
    if (st != ST_OK) {
        return st;
    }
    CatStorage s = {ref.object, ref.root};
    TxnFresh fresh = txn_fresh_begin(v->txn);
    Ts now = txn_snapshot_ts(v->txn);
    txn_fresh_end(v->txn, fresh);
    return storage_add(cx, v, v->database, oid, &s, now, shape);
}

static STATUS create_index(Ctx *cx, CatView *v, const CatRelation *rel, const CatIndexNew *x, Oid *out_oid)
{
    Oid oid = 0, other;
    IndexVectors vec;
    Status st = check_name(cx, x->name);
    if (st == ST_OK) {
        st = catalog_relation_oid(cx, v, rel->schema, x->name, &other);
    }
    if (st == ST_OK && other != 0) {
        st = err_set(cx->err, ST_DUPLICATE_TABLE, "relation \"%.*s\" already exists", (int)x->name.len, x->name.p);
    }
    if (st == ST_OK) {
        st = make_vectors(cx, v, rel, x, &vec);
    }
    if (st == ST_OK) {
        st = catalog_draw_oid(cx, v, &oid);
    }
    if (st == ST_OK) {
        st = cat_changed_relation(cx, v, rel->oid);
    }
    if (st == ST_OK) {
        st = class_add(cx, v, oid, rel->schema, x->name, 0, method_of(x), 'i', x->n_columns);
    }
    if (st == ST_OK && rel->owner != v->role) {
        st = class_update(cx, v, oid, pg_class_relowner, cat_oid(rel->owner));
    }
    if (st == ST_OK && rel->persistence == 'u') {
        st = class_update(cx, v, oid, pg_class_relpersistence, cat_char('u'));
    }
    if (st == ST_OK) {
        st = index_columns(cx, v, rel, oid, x, &vec);
    }
    if (st == ST_OK) {
        st = index_row(cx, v, rel->oid, oid, x, &vec);
    }
    if (st == ST_OK) {
        st = depend_on_classes(cx, v, oid, &vec, x->n_keys);
    }
    if (st == ST_OK) {
        st = index_storage(cx, v, rel, oid, index_new_shape(v->catalog, method_of(x), x->n_columns - x->n_keys));
    }
    *out_oid = oid;
    return st;
}

/* SHARE locks do not exclude each other: another build may set the flag first, and then a second look finds nothing to change. */
static STATUS note_has_index(Ctx *cx, CatView *v, Oid table)
{
    Status st = class_update(cx, v, table, pg_class_relhasindex, cat_bool(true));
    if (st == ST_SERIALIZATION_FAILURE) {
        err_clear(cx->err);
        st = class_update(cx, v, table, pg_class_relhasindex, cat_bool(true));
    }
    return st;
}

STATUS catalog_create_index(Ctx *cx, CatView *v, Oid table, const CatIndexNew *index, Oid *out_oid)
{
    CatRelation *rel;
    Status st = catalog_relation(cx, v, table, &rel);
    if (st != ST_OK) {
        return st;
    }
    st = create_index(cx, v, rel, index, out_oid);
    if (st == ST_OK) {
        st = note_has_index(cx, v, table);
    }
    catalog_release(rel);
    return st;
}

STATUS index_set(Ctx *cx, CatView *v, Oid index, const CatSet *sets, unsigned n)
{
    CatRow row;
    HeapValue key = cat_oid(index);
    Status st = cat_find_one(cx, v, pg_index_indexrelid_index, &key, 1, &row);
    ASSERT(st != ST_OK || row.values != NULL);
    return st == ST_OK ? cat_set(cx, v, CAT_pg_index, &row, sets, n) : st;
}

STATUS catalog_mark_index(Ctx *cx, CatView *v, Oid table, Oid oid, bool primary, bool deferrable)
{
    const CatSet sets[] = {{pg_index_indisprimary, cat_bool(primary)}, {pg_index_indimmediate, cat_bool(!deferrable)}};
    Status st = cat_changed_relation(cx, v, table);
    return st == ST_OK ? index_set(cx, v, oid, sets, ARRAY_LEN(sets)) : st;
}

static Status class_still_fits(Ctx *cx, const CatOpclass *opclass, const CatColumn *column)
{
    char text[TYPE_NAME_BYTES];
    const OpclassRow *order = opclass->method == METHOD_BTREE ? opclass_by_oid(opclass->oid) : NULL;
    const Oid type = column->value_type.oid;
    if (order != NULL ? opclass_orders(order, type) : opclass_accepts(opclass, type)) {
        return ST_OK;
    }
    type_name_text(column->type, text);
    return err_set(cx->err, ST_DATATYPE_MISMATCH, "operator class \"%s\" does not accept data type %s", opclass->name,
                   text);
}

/* A class that was the old type's default becomes the new one's; another must do for both. */
static STATUS retyped_vectors(Ctx *cx, CatView *v, const CatRelation *rel, const CatIndex *x, bool keeps_collations,
                              IndexVectors *out)
{
    CatKeyColumn keys[CAT_INDEX_COLUMNS_MAX];
    ASSERT(x->n_columns <= ARRAY_LEN(keys));
    memcpy(keys, x->columns, x->n_columns * sizeof *keys);
    for (unsigned i = 0; i < x->n_keys; i++) {
        CatOpclass opclass = {0};
        Oid collation;
        TRY(keys[i].attnum > 0 ? catalog_opclass(cx, v, keys[i].opclass, &opclass) : ST_OK);
        keys[i].type.collation = keeps_collations ? keys[i].type.collation : 0; /* 0: the column's */
        if (opclass.is_default) {
            keys[i].opclass = 0;
            TRY(key_class(cx, v, rel, x->method, &keys[i], &keys[i].opclass, &collation));
        } else if (opclass.oid != 0) {
            TRY(class_still_fits(cx, &opclass, &rel->columns[keys[i].attnum - 1]));
        }
    }
    CatIndexNew as_new = {.method = x->method, .columns = keys, .n_columns = x->n_columns, .n_keys = x->n_keys};
    return make_vectors(cx, v, rel, &as_new, out);
}

static STATUS retype_index(Ctx *cx, CatView *v, const CatRelation *rel, const CatIndex *x, bool keeps_collations)
{
    IndexVectors vec;
    Status st = retyped_vectors(cx, v, rel, x, keeps_collations, &vec);
    for (unsigned i = 0; st == ST_OK && i < x->n_keys; i++) {
        st = catalog_independent(cx, v, (CatAddress){OID_CLASS_CLASS, x->oid, 0},
                                 (CatAddress){CLASS_OPERATOR_CLASS, x->columns[i].opclass, 0});
    }
    st = st == ST_OK ? depend_on_classes(cx, v, x->oid, &vec, x->n_keys) : st;
    for (unsigned i = 0; st == ST_OK && i < x->n_columns; i++) {
        if (x->columns[i].attnum > 0) {
            const CatColumn *c = &rel->columns[x->columns[i].attnum - 1];
            ValueType t = c->value_type;
            t.typmod = c->typmod;
            if (i < x->n_keys) {
                t.collation = vec.collation_oids[i];
            }
            st = attribute_retype(cx, v, x->oid, (int16_t)(i + 1), &t);
        }
    }
    if (st != ST_OK) {
        return st;
    }
    const CatSet sets[] = {{pg_index_indclass, vec.classes}, {pg_index_indcollation, vec.collations}};
    return index_set(cx, v, x->oid, sets, ARRAY_LEN(sets));
}

STATUS catalog_retype_index(Ctx *cx, CatView *v, Oid table, Oid index, bool keeps_collations)
{
    CatRelation *rel;
    Status st = catalog_relation(cx, v, table, &rel);
    if (st != ST_OK) {
        return st;
    }
    st = cat_changed_relation(cx, v, table);
    for (unsigned i = 0; st == ST_OK && i < rel->n_indexes; i++) {
        if (rel->indexes[i].oid == index) {
            st = retype_index(cx, v, rel, &rel->indexes[i], keeps_collations);
        }
    }
    catalog_release(rel);
    return st;
}

static STATUS shape_for_rebuild(Ctx *cx, CatView *v, Oid oid, const Shape **out_shape)
{
    const HeapValue key = cat_oid(oid);
    CatRow index, relation;
    TRY(cat_find_one(cx, v, pg_index_indexrelid_index, &key, 1, &index));
    TRY(cat_find_one(cx, v, pg_class_oid_index, &key, 1, &relation));
    ASSERT(index.values != NULL && relation.values != NULL);
    *out_shape = index_new_shape(v->catalog, cat_get_oid(&relation.values[pg_class_relam]),
                                 index.values[pg_index_indnatts].u16 - index.values[pg_index_indnkeyatts].u16);
    return ST_OK;
}

STATUS catalog_reset_index(Ctx *cx, CatView *v, Oid oid)
{
    const Shape *shape = NULL;
    CatRelation *rel;
    StorageRow old;
    BTreeRef ref;
    Status st = catalog_relation(cx, v, oid, &rel);
    if (st != ST_OK) {
        return st;
    }
    st = cat_changed_relation(cx, v, rel->index_of);
    if (st == ST_OK) {
        st = storage_find(cx, v, v->database, oid, &old);
    }
    if (st == ST_OK) {
        st = shape_for_rebuild(cx, v, oid, &shape);
    }
    if (st == ST_OK) {
        st = txn_create_index_as(cx, v->txn, txn_logging_of(old.storage.object), &ref);
    }
    if (st == ST_OK) {
        CatStorage s = {ref.object, ref.root};
        TxnFresh fresh = txn_fresh_begin(v->txn);
        Ts now = txn_snapshot_ts(v->txn);
        txn_fresh_end(v->txn, fresh);
        old.results = storage_active_results(v->catalog);
        st = storage_replace(cx, v, &old, &s, now, shape);
    }
    if (st == ST_OK) {
        st = storage_free(cx, v, rel, old.storage.object);
    }
    catalog_release(rel);
    return st;
}

STATUS index_drop(Ctx *cx, CatView *v, Oid oid)
{
    CatRelation *rel;
    HeapValue key = cat_oid(oid);
    Status st = catalog_relation(cx, v, oid, &rel);
    if (st != ST_OK) {
        return st;
    }
    st = cat_changed_relation(cx, v, rel->index_of);
    if (st == ST_OK) {
        st = delete_where(cx, v, pg_index_indexrelid_index, &key, 1);
    }
    if (st == ST_OK) {
        st = class_drop(cx, v, rel);
    }
    catalog_release(rel);
    return st;
}

STATUS catalog_drop_index(Ctx *cx, CatView *v, Oid oid)
{
    CatRowSet set;
    HeapValue key[4] = {cat_oid(OID_CLASS_CLASS), cat_oid(oid)};
    Status st = cat_find(cx, v, pg_depend_depender_index, key, 2, &set);
    for (uint32_t i = 0; st == ST_OK && i < set.n; i++) {
        if ((char)set.rows[i].values[pg_depend_deptype].u8 == 'i') {
            st = err_set(cx->err, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                         "cannot drop index %u because a constraint requires it", oid);
            err_hint(cx->err, "You can drop the constraint instead.");
        }
    }
    return st == ST_OK ? index_drop(cx, v, oid) : st;
}

/* ---- constraints ---- */

static STATUS constraint_row(Ctx *cx, CatView *v, const CatRelation *rel, Oid oid, const CatConstraintNew *c)
{
    HeapValue r[CAT_COLUMNS_MAX];
    cat_blank(v, CAT_pg_constraint, r);
    bool foreign = c->type == 'f';
    r[pg_constraint_oid] = cat_oid(oid);
    r[pg_constraint_conname] = cat_str(c->name);
    r[pg_constraint_connamespace] = cat_oid(rel->schema);
    r[pg_constraint_contype] = cat_char(c->type);
    r[pg_constraint_condeferrable] = cat_bool(c->deferrable);
    r[pg_constraint_condeferred] = cat_bool(c->deferred);
    r[pg_constraint_convalidated] = cat_bool(!c->not_valid && !c->not_enforced);
    r[pg_constraint_conrelid] = cat_oid(rel->oid);
    r[pg_constraint_conindid] = cat_oid(c->index);
    r[pg_constraint_confrelid] = cat_oid(c->ref_table);
    r[pg_constraint_confupdtype] = cat_char(foreign ? c->on_update : ' ');
    r[pg_constraint_confdeltype] = cat_char(foreign ? c->on_delete : ' ');
    r[pg_constraint_confmatchtype] = cat_char(c->match != '\0' ? c->match : ' ');
    r[pg_constraint_conislocal] = cat_bool(true);
    r[pg_constraint_connoinherit] = cat_bool(c->type != 'c' || c->no_inherit);
    r[pg_constraint_conbin] = text_or_null(c->text);
    Status st = cat_vector(cx, OID_INT2, 1, c->keys, sizeof *c->keys, c->n_keys, &r[pg_constraint_conkey]);
    if (st == ST_OK && foreign) {
        st = cat_vector(cx, OID_INT2, 1, c->ref_keys, sizeof *c->ref_keys, c->n_keys, &r[pg_constraint_confkey]);
    }
    if (st == ST_OK && c->not_enforced) {
        st = cat_vector(cx, OID_OID, 1, NULL, sizeof(Oid), 0, &r[pg_constraint_conppeqop]);
    }
    if (st == ST_OK && c->operators != NULL) {
        st = cat_vector(cx, OID_OID, 1, c->operators, sizeof *c->operators, c->n_keys, &r[pg_constraint_conexclop]);
    }
    if (st == ST_OK && c->n_reset_keys > 0) {
        st = cat_vector(cx, OID_INT2, 1, c->reset_keys, sizeof *c->reset_keys, c->n_reset_keys,
                        &r[pg_constraint_confdelsetcols]);
    }
    return st == ST_OK ? cat_insert(cx, v, CAT_pg_constraint, r) : st;
}

/* An index of a constraint depends on the table's columns through the constraint. */
static STATUS forget_columns(Ctx *cx, CatView *v, Oid index)
{
    CatRowSet set;
    const HeapValue key[] = {cat_oid(OID_CLASS_CLASS), cat_oid(index)};
    TRY(cat_find(cx, v, pg_depend_depender_index, key, ARRAY_LEN(key), &set));
    for (uint32_t i = 0; i < set.n; i++) {
        if (set.rows[i].values[pg_depend_deptype].u8 == 'a') {
            TRY(cat_delete(cx, v, CAT_pg_depend, &set.rows[i]));
        }
    }
    return ST_OK;
}

static STATUS constraint_depends(Ctx *cx, CatView *v, Oid table, Oid oid, const CatConstraintNew *c)
{
    Status st = ST_OK;
    for (unsigned i = 0; st == ST_OK && i < c->n_keys; i++) {
        st = depend_add(cx, v, OID_CONSTRAINT_CLASS, oid, 0, OID_CLASS_CLASS, table, c->keys[i], 'a');
    }
    for (unsigned i = 0; st == ST_OK && c->type == 'c' && i < c->n_keys; i++) { /* its expression reads them */
        st = depend_add(cx, v, OID_CONSTRAINT_CLASS, oid, 0, OID_CLASS_CLASS, table, c->keys[i], 'n');
    }
    if (st == ST_OK && c->type == 'c' && c->n_keys == 0) {
        st = depend_add(cx, v, OID_CONSTRAINT_CLASS, oid, 0, OID_CLASS_CLASS, table, 0, 'a');
    }
    if (st == ST_OK && c->index != 0 && c->type != 'f') { /* the index goes with its constraint, and only so */
        st = forget_columns(cx, v, c->index);
        if (st == ST_OK) {
            st = depend_add(cx, v, OID_CLASS_CLASS, c->index, 0, OID_CONSTRAINT_CLASS, oid, 0, 'i');
        }
    }
    for (unsigned i = 0; st == ST_OK && c->type == 'f' && i < c->n_keys; i++) {
        st = depend_add(cx, v, OID_CONSTRAINT_CLASS, oid, 0, OID_CLASS_CLASS, c->ref_table, c->ref_keys[i], 'n');
    }
    return st == ST_OK && c->type == 'f'
               ? depend_add(cx, v, OID_CONSTRAINT_CLASS, oid, 0, OID_CLASS_CLASS, c->index, 0, 'n')
               : st;
}

/* A CatRelation counts its constraints, and the foreign keys that reference it, in 16 bits. */
static STATUS check_room(Ctx *cx, CatView *v, const CatRelation *rel, const CatConstraintNew *c)
{
    CatRelation *referenced = NULL;
    if (rel->n_constraints == UINT16_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "table \"%s\" can have at most %d constraints", rel->name,
                       UINT16_MAX);
    }
    if (c->type != 'f') {
        return ST_OK;
    }
    TRY(catalog_relation(cx, v, c->ref_table, &referenced));
    const Status st = referenced->n_references < UINT16_MAX
                          ? ST_OK
                          : err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                                    "at most %d foreign keys can reference table \"%s\"", UINT16_MAX, referenced->name);
    catalog_release(referenced);
    return st;
}

static STATUS add_constraint(Ctx *cx, CatView *v, const CatRelation *rel, const CatConstraintNew *c, Oid *out_oid)
{
    TRY(check_room(cx, v, rel, c));
    CatRow row;
    HeapValue key[3] = {cat_oid(rel->oid), cat_oid(0), cat_str(c->name)};
    Status st = check_name(cx, c->name);
    if (st == ST_OK) {
        st = cat_find_one(cx, v, pg_constraint_conrelid_contypid_conname_index, key, 3, &row);
    }
    if (st == ST_OK && row.values != NULL) {
        st = err_set(cx->err, ST_DUPLICATE_OBJECT, "constraint \"%.*s\" for relation \"%s\" already exists",
                     (int)c->name.len, c->name.p, rel->name);
    }
    if (st == ST_OK) {
        st = catalog_draw_oid(cx, v, out_oid);
    }
    if (st == ST_OK) {
        st = cat_changed_relation(cx, v, rel->oid);
    }
    if (st == ST_OK && c->type == 'f') {
        st = cat_changed_relation(cx, v, c->ref_table); /* it knows who references it */
    }
    if (st == ST_OK) {
        st = constraint_row(cx, v, rel, *out_oid, c);
    }
    if (st == ST_OK) {
        st = constraint_depends(cx, v, rel->oid, *out_oid, c);
    }
    if (st == ST_OK && c->type == 'f') {
        st = catalog_add_triggers(cx, v, *out_oid);
    }
    if (st == ST_OK && c->type == 'f') { /* where psql and pg_dump look before they ask for foreign keys */
        st = class_update(cx, v, rel->oid, pg_class_relhastriggers, cat_bool(true));
        if (st == ST_OK && c->ref_table != rel->oid) {
            st = class_update(cx, v, c->ref_table, pg_class_relhastriggers, cat_bool(true));
        }
    }
    if (st == ST_OK && c->type == 'c') {
        unsigned checks = 1;
        for (unsigned i = 0; i < rel->n_constraints; i++) {
            checks += rel->constraints[i].type == 'c';
        }
        st = class_update(cx, v, rel->oid, pg_class_relchecks, cat_int2((int16_t)checks));
    }
    return st;
}

STATUS catalog_add_foreign_key(Ctx *cx, CatView *v, const CatRelation *table, const CatConstraintNew *key, Oid *out_oid)
{
    ASSERT(key->type == 'f');
    return add_constraint(cx, v, table, key, out_oid);
}

STATUS catalog_add_constraint(Ctx *cx, CatView *v, Oid table, const CatConstraintNew *constraint, Oid *out_oid)
{
    CatRelation *rel;
    Status st = catalog_relation(cx, v, table, &rel);
    if (st == ST_OK) {
        st = add_constraint(cx, v, rel, constraint, out_oid);
        catalog_release(rel);
    }
    return st;
}

STATUS constraint_delete(Ctx *cx, CatView *v, const CatRow *row)
{
    Oid oid = cat_get_oid(&row->values[pg_constraint_oid]);
    Oid table = cat_get_oid(&row->values[pg_constraint_conrelid]);
    Oid referenced = cat_get_oid(&row->values[pg_constraint_confrelid]);
    Status st = cat_changed_relation(cx, v, table);
    if (st == ST_OK && referenced != 0) {
        st = cat_changed_relation(cx, v, referenced);
    }
    if (st == ST_OK && referenced != 0) {
        st = delete_where(cx, v, pg_trigger_tgconstraint_index, &row->values[pg_constraint_oid], 1);
    }
    if (st == ST_OK) {
        st = depend_drop(cx, v, OID_CONSTRAINT_CLASS, oid);
    }
    return st == ST_OK ? cat_delete(cx, v, CAT_pg_constraint, row) : st;
}

/* pg_dump trusts pg_class.relchecks: it fails, or crashes, when it finds another number of checks. */
STATUS recount_checks(Ctx *cx, CatView *v, Oid table)
{
    CatRowSet rows;
    HeapValue key = cat_oid(table);
    unsigned checks = 0;
    Status st = cat_find(cx, v, pg_constraint_conrelid_contypid_conname_index, &key, 1, &rows);
    for (uint32_t i = 0; st == ST_OK && i < rows.n; i++) {
        checks += rows.rows[i].values[pg_constraint_contype].u8 == 'c';
    }
    return st == ST_OK ? class_update(cx, v, table, pg_class_relchecks, cat_int2((int16_t)checks)) : st;
}

STATUS catalog_drop_constraint(Ctx *cx, CatView *v, Oid table, Oid constraint)
{
    CatRow row;
    HeapValue key = cat_oid(constraint);
    Status st = cat_find_one(cx, v, pg_constraint_oid_index, &key, 1, &row);
    if (st == ST_OK && row.values == NULL) {
        st = err_set(cx->err, ST_UNDEFINED_OBJECT, "constraint %u of relation %u does not exist", constraint, table);
    }
    if (st != ST_OK) {
        return st;
    }
    char type = (char)row.values[pg_constraint_contype].u8;
    Oid index = cat_get_oid(&row.values[pg_constraint_conindid]);
    st = constraint_delete(cx, v, &row);
    if (st == ST_OK && type == 'c') {
        st = recount_checks(cx, v, table);
    }
    if (st != ST_OK || (type != 'p' && type != 'u' && type != 'x')) {
        return st;
    }
    key = cat_oid(index); /* In release 0.3, dropping an INCLUDE column left the constraint without its index. */
    TRY(cat_find_one(cx, v, pg_index_indexrelid_index, &key, 1, &row));
    return row.values != NULL ? index_drop(cx, v, index) : ST_OK;
}
