/*
 * sysinfo/partition.c: partition keys, bounds and constraints as SQL, and the functions that walk a partition tree.
 */
#include <stdlib.h>

#include "bind/bind.h"
#include "catalog/method/family.h"
#include "catalog/objects/collation.h"
#include "catalog/partition/partition.h"
#include "expr/eval.h"
#include "sysinfo/sysinfo_int.h"
#include "types/portable_hash.h"

/* *out NULL: there is no such relation. */
static Status find_relation(SysRow *r, Oid oid, CatRelation **out)
{
    *out = NULL;
    const Status st = catalog_relation(r->cx, r->view, oid, out);
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(r->cx->err);
        *out = NULL;
        return ST_OK;
    }
    return st;
}

/* The first parent of a table or an index; 0: it has none. */
static Status parent_of(SysRow *r, Oid oid, Oid *out)
{
    CatRow row;
    TRY(sys_find2(r, pg_inherits_relid_seqno_index, cat_oid(oid), cat_int4(1), &row));
    *out = row.values != NULL ? cat_get_oid(&row.values[pg_inherits_inhparent]) : 0;
    return ST_OK;
}

/* ---- definitions ---- */

static Status put_class(SysRow *r, const CatRelation *rel, unsigned i)
{
    const CatIndex *key = &rel->partitioning->key;
    const CatKeyColumn *k = &key->columns[i];
    const Oid own_type = k->attnum > 0 ? rel->columns[k->attnum - 1].value_type.oid : key->computed->keys[i]->type.oid;
    CatOpclass opclass, visible;
    const OpclassRow *built_in = opclass_by_oid(k->opclass);
    if (built_in != NULL && built_in->is_default && own_type == k->type.oid) {
        return ST_OK;
    }
    TRY(catalog_opclass(r->cx, r->view, k->opclass, &opclass));
    TRY(catalog_opclass_named(r->cx, r->view, opclass.method, 0, str_from(opclass.name), &visible));
    strbuf_putc(&r->text, ' ');
    if (visible.oid != opclass.oid) {
        return sys_put_qualified(r, opclass.schema, str_from(opclass.name), &r->text);
    }
    catalog_quote(str_from(opclass.name), &r->text);
    return ST_OK;
}

static Status put_key(SysRow *r, const CatRelation *rel)
{
    const CatPartitioning *p = rel->partitioning;
    strbuf_puts(&r->text, p->strategy == PARTITION_RANGE  ? "RANGE ("
                          : p->strategy == PARTITION_LIST ? "LIST ("
                                                          : "HASH (");
    for (unsigned i = 0; i < p->key.n_keys; i++) {
        const CatKeyColumn *k = &p->key.columns[i];
        const Oid own =
            k->attnum > 0 ? rel->columns[k->attnum - 1].collation : p->key.computed->keys[i]->type.collation;
        bool found = false;
        strbuf_puts(&r->text, i > 0 ? ", " : "");
        TRY(catalog_index_key_text(r->cx, rel, &p->key, i, false, r->fx->facts, &r->text));
        if (k->type.collation != own && k->type.collation != 0) {
            strbuf_puts(&r->text, " COLLATE ");
            TRY(catalog_collation_text(r->cx, r->view, k->type.collation, &r->text, &found));
        }
        TRY(put_class(r, rel, i));
    }
    strbuf_putc(&r->text, ')');
    return ST_OK;
}

SYS_SQL_FN(get_partkeydef)
{
    CatRelation *rel = NULL;
    TRY(find_relation(r, sys_oid(r, 0), &rel));
    const Status st = rel != NULL && rel->partitioning != NULL ? put_key(r, rel) : sys_null(r);
    catalog_release(rel);
    return st;
}

typedef struct BoundOwner {
    Str bound;
    Oid table; /* 0: none has been found */
} BoundOwner;

static Status note_owner(void *arg, Ctx *cx, const CatRow *row)
{
    BoundOwner *o = arg;
    const HeapValue *bound = &row->values[pg_class_relpartbound];
    (void)cx;
    if (o->table == 0 && bound->state != HEAP_NULL && str_eq(cat_get_str(bound), o->bound)) {
        o->table = cat_get_oid(&row->values[pg_class_oid]);
    }
    return ST_OK;
}

/* A stored bound does not name its types, and callers may pass 0 or the parent in place of the partition. */
static Status find_owner(SysRow *r, Str bound, Oid *io_table)
{
    BoundOwner o = {.bound = bound};
    CatRow row;
    TRY(sys_find(r, pg_class_oid_index, *io_table, &row));
    TRY(row.values != NULL ? note_owner(&o, r->cx, &row) : ST_OK);
    TRY(o.table == 0 ? cat_scan(r->cx, r->view, CAT_pg_class, note_owner, &o) : ST_OK);
    *io_table = o.table;
    return ST_OK;
}

Status sys_put_partition_bound(SysRow *r, Str bound, Oid table)
{
    CatRelation *parent = NULL;
    Oid oid = 0;
    TRY(find_owner(r, bound, &table));
    TRY(parent_of(r, table, &oid));
    TRY(oid != 0 ? find_relation(r, oid, &parent) : ST_OK);
    const CatPartitioning *p = parent != NULL ? parent->partitioning : NULL;
    const uint32_t at = p != NULL ? partition_number(p, table) : PARTITION_NONE;
    const Status st =
        at != PARTITION_NONE ? partition_bound_text(r->fx, p, &p->partitions[at].bound, &r->text) : sys_null(r);
    catalog_release(parent);
    return st;
}

static Status put_condition(SysRow *r, const CatRelation *rel, StrBuf *stored)
{
    bool any = false;
    Str shown = {0};
    TRY(partition_condition(r->cx, r->view, rel, stored, &any));
    if (!any) {
        return sys_null(r);
    }
    BindCatalog catalog = bind_catalog(r->view);
    const BindEnv env = {.catalog = &catalog, .registry = r->fx->call->registry, .facts = r->fx->facts};
    TRY(bind_shown(r->cx, &env, rel, strbuf_str(stored), false, &shown));
    strbuf_append(&r->text, shown.p, shown.len);
    return ST_OK;
}

SYS_SQL_FN(get_partition_constraintdef)
{
    CatRelation *rel = NULL;
    StrBuf stored;
    TRY(find_relation(r, sys_oid(r, 0), &rel));
    strbuf_init(&stored, r->cx->budget);
    const Status st =
        rel != NULL && rel->kind != 'i' && rel->is_partition ? put_condition(r, rel, &stored) : sys_null(r);
    strbuf_done(&stored);
    catalog_release(rel);
    return st;
}

/* ---- satisfies_hash_partition(parent, modulus, remainder, values) ---- */

enum { FIRST_KEY_ARGUMENT = 3 };

/* Adds the hashes of the arguments, of which CatPartitioning.hashed computes some. */
static Status add_computed(SysRow *r, const CatPartitioning *p, ExprState *state, uint64_t *io_hash)
{
    const CatComputed *computed = p->hashed.computed;
    ExprValue values[FN_CALL_ARGS] = {0};
    Vector inputs[FN_CALL_ARGS] = {0};
    const Vector *hashes[FN_CALL_ARGS];
    uint64_t null_bit = 1;
    for (unsigned i = 0; i < computed->n_inputs; i++) {
        unsigned k = 0;
        while (p->key.columns[k].attnum != computed->inputs[i] + 1) {
            k++;
        }
        const void *value = r->args[FIRST_KEY_ARGUMENT + k];
        inputs[i] =
            (Vector){.phys = p->key.columns[k].type.phys, .capacity = 1, .data = &values[i], .nulls = &null_bit};
        if (value != NULL) {
            memcpy(&values[i], value, phys_bytes((PhysType)inputs[i].phys));
            inputs[i].nulls = NULL;
        }
    }
    TRY(expr_project(state, &(Chunk){.columns = inputs, .ncolumns = computed->n_inputs, .count = 1}, NULL, 1, hashes));
    for (unsigned k = 0, n = 0; k < p->key.n_keys; k++) {
        const Vector *hash = p->hashed.columns[k].attnum == 0 ? hashes[n++] : NULL;
        const void *value = r->args[FIRST_KEY_ARGUMENT + k];
        if (hash != NULL && !vec_is_null(hash, 0)) {
            portable_hash_combine(*(const uint64_t *)hash->data, io_hash);
        } else if (hash == NULL && value != NULL) {
            TRY(portable_hash_add(r->cx, &r->fx->call->args[FIRST_KEY_ARGUMENT + k], value, io_hash));
        }
    }
    return ST_OK;
}

static Status hash_by_classes(SysRow *r, const CatPartitioning *p, uint64_t *out_hash)
{
    const ExprEnv env = {.facts = r->fx->facts};
    ExprState *state = NULL;
    *out_hash = 0;
    Status st = expr_state_new(r->cx, p->hashed.computed->key_program, &env, 1, r->cx->arena, &state);
    st = st == ST_OK ? add_computed(r, p, state, out_hash) : st;
    expr_state_free(state);
    return st;
}

static Status hash_arguments(SysRow *r, const CatRelation *rel, uint64_t *io_hash)
{
    const CatPartitioning *p = rel->partitioning;
    if (p == NULL || p->strategy != PARTITION_HASH) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "\"%s\" is not a hash partitioned table", rel->name);
    }
    if (r->n_args - FIRST_KEY_ARGUMENT != p->key.n_keys) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE,
                       "number of partitioning columns (%u) does not match number of partition keys provided (%u)",
                       p->key.n_keys, r->n_args - FIRST_KEY_ARGUMENT);
    }
    for (unsigned i = 0; i < p->key.n_keys; i++) {
        const ValueType *given = &r->fx->call->args[FIRST_KEY_ARGUMENT + i];
        const void *value = r->args[FIRST_KEY_ARGUMENT + i];
        if (opclass_type(given->oid) != opclass_type(p->key.columns[i].type.oid) || !portable_hash_knows(given)) {
            return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE,
                           "column %u of the partition key has another type than the supplied value", i + 1);
        }
        TRY(value != NULL ? portable_hash_add(r->cx, given, value, io_hash) : ST_OK);
    }
    return p->hashed.n_keys > 0 ? hash_by_classes(r, p, io_hash) : ST_OK;
}

static Status satisfies_row(SysRow *r)
{
    CatRelation *rel = NULL;
    uint64_t hash = 0;
    r->value.b = false;
    if (r->args[0] == NULL || r->args[1] == NULL || r->args[2] == NULL) {
        return ST_OK;
    }
    const int32_t modulus = sys_i32(r, 1), remainder = sys_i32(r, 2);
    if (modulus <= 0) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE,
                        "modulus for hash partition must be an integer value greater than zero");
    }
    if (remainder < 0 || remainder >= modulus) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE,
                        remainder < 0
                            ? "remainder for hash partition must be an integer value greater than or equal to zero"
                            : "remainder for hash partition must be less than modulus");
    }
    TRY(catalog_relation(r->cx, r->view, sys_oid(r, 0), &rel));
    const Status st = hash_arguments(r, rel, &hash);
    catalog_release(rel);
    r->value.b = hash % (uint32_t)modulus == (uint32_t)remainder;
    return st;
}

static Status satisfies_hash_partition(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n,
                                       Vector *out)
{
    if (fx->call->nargs > FN_CALL_ARGS) {
        return fn_fail(fx, sel_row(sel, 0),
                       err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "too many partition keys provided"));
    }
    return sys_run_as_owner(satisfies_row, fx, args, sel, n, out);
}

/* ---- trees of tables or of indexes ---- */

typedef struct Node {
    Oid oid, parent; /* oid 0: it is neither partitioned nor a partition */
    uint8_t is_leaf;
    int32_t level;
} Node;

static Status read_node(SysRow *r, Oid oid, int32_t level, Node *out)
{
    CatRow row;
    *out = (Node){.level = level};
    TRY(sys_find(r, pg_class_oid_index, oid, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const char kind = (char)row.values[pg_class_relkind].u8;
    const bool is_partition = row.values[pg_class_relispartition].u8 != 0;
    out->is_leaf = kind == cat_plain_kind(kind);
    out->oid = is_partition || !out->is_leaf ? oid : 0;
    return is_partition ? parent_of(r, oid, &out->parent) : ST_OK;
}

SYS_FN(partition_root)
{
    Node n = {.parent = sys_oid(r, 0)};
    while (n.parent != 0) {
        TRY(read_node(r, n.parent, 0, &n));
    }
    r->value.oid = n.oid;
    return n.oid != 0 ? ST_OK : sys_null(r);
}

static Status partition_ancestors(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    Node n = {.parent = *(const Oid *)values[0]};
    TRY(sys_begin(fx, &r));
    while (n.parent != 0) {
        TRY(read_node(&r, n.parent, 0, &n));
        TRY(n.oid != 0 ? srf_add(fx, state, (const void *[]){&n.oid}) : ST_OK);
    }
    return ST_OK;
}

typedef VEC(Node) Nodes;

static Status push_node(SysRow *r, Nodes *queue, Oid oid, int32_t level)
{
    Node n;
    TRY(read_node(r, oid, level, &n));
    return n.oid == 0 || VEC_PUSH(queue, n) ? ST_OK : ctx_nomem(r->cx, sizeof n);
}

static int compare_oids(const void *a, const void *b)
{
    const Oid x = *(const Oid *)a, y = *(const Oid *)b;
    return (x > y) - (x < y);
}

static Status list_tree(SysRow *r, SrfState *state, Oid root, Nodes *queue)
{
    TRY(push_node(r, queue, root, 0));
    for (size_t i = 0; i < queue->n; i++) {
        const Node n = queue->v[i];
        Oid *children = NULL;
        uint32_t n_children = 0;
        TRY(srf_add(r->fx, state, (const void *[]){&n.oid, n.parent != 0 ? &n.parent : NULL, &n.is_leaf, &n.level}));
        TRY(n.is_leaf ? ST_OK : catalog_children(r->cx, r->view, n.oid, &children, &n_children));
        if (n_children > 1) {
            qsort(children, n_children, sizeof *children, compare_oids);
        }
        for (uint32_t k = 0; k < n_children; k++) {
            TRY(push_node(r, queue, children[k], n.level + 1));
        }
    }
    return ST_OK;
}

static Status partition_tree(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    Nodes queue = {.budget = fx->cx->budget};
    TRY(sys_begin(fx, &r));
    const Status st = list_tree(&r, state, *(const Oid *)values[0], &queue);
    VEC_DONE(&queue);
    return st;
}

SYS_FN(inherited_identity)
{
    char identity = '\0';
    for (Oid at = sys_oid(r, 0); at != 0 && identity == '\0';) {
        CatRelation *rel = NULL;
        TRY(find_relation(r, at, &rel));
        if (rel == NULL) {
            break;
        }
        for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
            identity = str_eq(sys_str(r, 1), str_from(c->name)) ? c->identity : identity;
        }
        at = rel->is_partition && rel->index_of == 0 ? rel->parents[0] : 0;
        catalog_release(rel);
    }
    r->value.b = (uint8_t)identity;
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("rustdb_inherited_identity", inherited_identity, FN_READS_CATALOG | FN_ASKS_PRIVILEGES | FN_ANY_GROUP),
    SYS("pg_get_partkeydef", get_partkeydef, FN_READS_CATALOG),
    SYS("pg_get_partition_constraintdef", get_partition_constraintdef, FN_READS_CATALOG),
    SYS("satisfies_hash_partition", satisfies_hash_partition),
    SYS("pg_partition_root", partition_root),
};

static const SrfDef srfs[] = {{.fn = 3423, .rows = partition_tree, .flags = FN_READS_CATALOG | FN_ANY_ROLE},
                              {.fn = 3425, .rows = partition_ancestors, .flags = FN_READS_CATALOG | FN_ANY_ROLE}};

const SysList sys_partition_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
