/*
 * ddl/partition/bound.c: FOR VALUES: evaluates a bound, and checks it against the other partitions and against rows.
 */
#include "bind/stored/partition.h"
#include "catalog/rights/authorship.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/table/proof.h"
#include "expr/fold.h"
#include "session/access/code_privileges.h"

/* ---- values ---- */

static Status refuse_columns(void *ddl, AstNode *n)
{
    if (n->tag == AST_COLUMN_REF) {
        return ddl_fail(ddl, n->location, ST_FEATURE_NOT_SUPPORTED,
                        "cannot use column reference in partition bound expression");
    }
    return n->tag != AST_SUB_LINK ? ast_each_child(n, refuse_columns, ddl) : ST_OK;
}

static Status read_value(Ddl *d, const CatRelation *parent, unsigned key, AstNode *node, BoundValue *out)
{
    const CatKeyColumn *k = &parent->partitioning->key.columns[key];
    const char *name = k->attnum > 0 ? parent->columns[k->attnum - 1].name : "?column?";
    const ExprBuilder b = {d->cx, d->cx->arena, d->exec.registry};
    const Expr *value = NULL;
    TRY(refuse_columns(d, node));
    TRY(bind_partition_value(d->cx, &d->bind, name, &k->type, node, &value));
    TRY(expr_fold_now(&b, d->exec.facts, value, &value));
    if (!expr_is_const(value)) {
        return ddl_unsupported(d, node->location, "a volatile partition bound");
    }
    *out = expr_is_null_const(value) ? (BoundValue){.kind = BOUND_NULL} : (BoundValue){*value->u.value, BOUND_VALUE};
    return ST_OK;
}

static Status allocate_values(Ddl *d, uint32_t n, PartitionBound *out)
{
    out->values = ARENA_ARRAY(d->cx->arena, BoundValue, n);
    return out->values != NULL ? ST_OK : ctx_nomem(d->cx, n * sizeof *out->values);
}

/* ---- LIST ---- */

/* A value that is written twice counts once. */
static Status read_list(Ddl *d, const CatRelation *parent, const AstList *list, PartitionBound *out)
{
    Str *keys = ARENA_ARRAY(d->cx->arena, Str, list->count);
    TRY(keys != NULL ? allocate_values(d, list->count, out) : ctx_nomem(d->cx, list->count * sizeof *keys));
    for (uint32_t i = 0; i < list->count; i++) {
        BoundValue *v = &out->values[out->n_values];
        Str *key = &keys[out->n_values];
        bool repeated = false;
        *key = STR_LIT("");
        TRY(ctx_poll(d->cx));
        TRY(read_value(d, parent, 0, list->items[i], v));
        TRY(v->kind == BOUND_VALUE ? partition_key_of(d->cx, d->cx->arena, parent->partitioning, v, 1, key) : ST_OK);
        for (uint32_t k = 0; k < out->n_values && !repeated; k++) {
            repeated = str_eq(keys[k], *key);
        }
        out->n_values += !repeated;
    }
    return ST_OK;
}

/* ---- RANGE ---- */

static BoundKind kind_of(const AstNode *n)
{
    const AstNames *names = n->tag == AST_COLUMN_REF ? &((const AstColumnRef *)n)->names : NULL;
    return names == NULL || names->count != 1             ? BOUND_VALUE
           : str_eq(names->items[0], STR_LIT("minvalue")) ? BOUND_MINVALUE
           : str_eq(names->items[0], STR_LIT("maxvalue")) ? BOUND_MAXVALUE
                                                          : BOUND_VALUE;
}

static Status read_edge(Ddl *d, const CatRelation *parent, const AstList *list, BoundValue *out)
{
    for (uint32_t i = 0; i < list->count; i++) {
        out[i] = (BoundValue){.kind = kind_of(list->items[i])};
        TRY(out[i].kind == BOUND_VALUE ? read_value(d, parent, i, list->items[i], &out[i]) : ST_OK);
        if (out[i].kind == BOUND_NULL) {
            return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "cannot specify NULL in range bound");
        }
        if (i > 0 && out[i - 1].kind != BOUND_VALUE && out[i].kind != out[i - 1].kind) {
            const char *word = out[i - 1].kind == BOUND_MINVALUE ? "MINVALUE" : "MAXVALUE";
            return ddl_fail(d, list->items[i]->location, ST_DATATYPE_MISMATCH,
                            "every bound following %s must also be %s", word, word);
        }
    }
    return ST_OK;
}

/* Errors point at the first column in which two edges differ, or at the first of all. */
static int32_t differing_at(const CatPartitioning *p, const AstList *written, const BoundValue *a, const BoundValue *b)
{
    for (unsigned i = 0; i < p->key.n_keys; i++) {
        if (a[i].kind != b[i].kind ||
            (a[i].kind == BOUND_VALUE && type_cmp(&p->key.columns[i].type, &a[i].value, &b[i].value) != 0)) {
            return written->items[i]->location;
        }
    }
    return written->items[0]->location;
}

/* "(1, MAXVALUE)", in the arena. */
static Status edge_text(Ddl *d, const CatPartitioning *p, BoundValue *edge, const char **out)
{
    const PartitionBound list = {.strategy = PARTITION_LIST, .values = edge, .n_values = p->key.n_keys};
    FnCtx fx = {.cx = d->cx, .arena = d->cx->arena, .facts = d->exec.facts};
    StrBuf text;
    strbuf_init(&text, d->cx->budget);
    const Status st = partition_bound_text(&fx, p, &list, &text);
    *out = st == ST_OK ? ddl_text(d, "%s", strchr(text.p, '(')) : NULL;
    strbuf_done(&text);
    return st == ST_OK && *out == NULL ? ST_OUT_OF_MEMORY : st;
}

static Status empty_range(Ddl *d, const CatPartitioning *p, const char *name, const AstList *written, BoundValue *edges)
{
    const char *lower = NULL, *upper = NULL;
    TRY(edge_text(d, p, edges, &lower));
    TRY(edge_text(d, p, edges + p->key.n_keys, &upper));
    const Status st = ddl_fail(d, differing_at(p, written, edges, edges + p->key.n_keys), ST_INVALID_OBJECT_DEFINITION,
                               "empty range bound specified for partition \"%s\"", name);
    err_detail(d->cx->err, "Specified lower bound %s is greater than or equal to upper bound %s.", lower, upper);
    return st;
}

static Status read_range(Ddl *d, const CatRelation *parent, const char *name, const AstPartitionBound *spec,
                         PartitionBound *out)
{
    const CatPartitioning *p = parent->partitioning;
    const unsigned n = p->key.n_keys;
    Str lower = {0}, upper = {0};
    if (spec->lower.count != n || spec->upper.count != n) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "%s must specify exactly one value per partitioning column",
                        spec->lower.count != n ? "FROM" : "TO");
    }
    out->n_values = 2 * n;
    TRY(allocate_values(d, out->n_values, out));
    TRY(read_edge(d, parent, &spec->lower, out->values));
    TRY(read_edge(d, parent, &spec->upper, out->values + n));
    TRY(partition_key_of(d->cx, d->cx->arena, p, out->values, n, &lower));
    TRY(partition_key_of(d->cx, d->cx->arena, p, out->values + n, n, &upper));
    return str_cmp(lower, upper) < 0 ? ST_OK : empty_range(d, p, name, &spec->lower, out->values);
}

/* ---- HASH ---- */

static Status read_hash(Ddl *d, const CatPartitioning *p, const AstPartitionBound *spec, PartitionBound *out)
{
    if (spec->modulus <= 0) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                        "modulus for hash partition must be an integer value greater than zero");
    }
    if (spec->remainder >= spec->modulus) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "remainder for hash partition must be less than modulus");
    }
    out->modulus = (uint32_t)spec->modulus;
    out->remainder = (uint32_t)spec->remainder;
    for (uint32_t i = 0; i < p->n_partitions; i++) {
        const uint32_t other = p->partitions[i].bound.modulus;
        const CatRelation *sibling = NULL;
        const bool is_nearest = i + 1 == p->n_partitions || p->partitions[i + 1].bound.modulus > out->modulus;
        if (is_nearest && other % out->modulus != 0 && out->modulus % other != 0) {
            TRY(ddl_again(d, p->partitions[i].oid, &sibling));
            const Status st = ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                                       "every hash partition modulus must be a factor of the next larger modulus");
            err_detail(d->cx->err, "The new modulus %u is not %s %u, the modulus of existing partition \"%s\".",
                       out->modulus, other < out->modulus ? "divisible by" : "a factor of", other, sibling->name);
            return st;
        }
    }
    return ST_OK;
}

/* ---- the bound among its siblings ---- */

/* Where the value is written that reaches into the other partition. */
static Status locate_overlap(Ddl *d, const CatPartitioning *p, const AstPartitionBound *spec,
                             const PartitionBound *bound, const Partition *other, int32_t *io_location)
{
    if (bound->strategy == PARTITION_RANGE) {
        Str lower = {0};
        TRY(partition_key_of(d->cx, d->cx->arena, p, bound->values, p->key.n_keys, &lower));
        *io_location = str_cmp(lower, other->lower) >= 0
                           ? differing_at(p, &spec->lower, bound->values, other->bound.values)
                           : differing_at(p, &spec->upper, bound->values + p->key.n_keys, other->bound.values);
    }
    uint32_t found = PARTITION_NONE;
    for (uint32_t i = 0; spec->list.count == bound->n_values && i < bound->n_values && found == PARTITION_NONE; i++) {
        const PartitionBound one = {.strategy = PARTITION_LIST, .values = &bound->values[i], .n_values = 1};
        TRY(partition_overlap(d->cx, p, &one, &found));
        *io_location = spec->list.items[i]->location;
    }
    return ST_OK;
}

static Status check_overlap(Ddl *d, const CatPartitioning *p, const char *name, const AstPartitionBound *spec,
                            const PartitionBound *bound)
{
    const bool is_default = bound->strategy == PARTITION_DEFAULT;
    const CatRelation *sibling = NULL;
    uint32_t other = p->fallback;
    TRY(is_default ? ST_OK : partition_overlap(d->cx, p, bound, &other));
    if (other == PARTITION_NONE) {
        return ST_OK;
    }
    int32_t location = spec->node.location;
    TRY(locate_overlap(d, p, spec, bound, &p->partitions[other], &location));
    TRY(ddl_again(d, p->partitions[other].oid, &sibling));
    return ddl_fail(d, location, ST_INVALID_OBJECT_DEFINITION, "partition \"%s\" %s partition \"%s\"", name,
                    is_default ? "conflicts with existing default" : "would overlap", sibling->name);
}

STATUS ddl_read_bound(Ddl *d, const CatRelation *parent, const char *name, const AstPartitionBound *spec,
                      PartitionBound *out)
{
    const CatPartitioning *p = parent->partitioning;
    *out = (PartitionBound){.strategy = spec->is_default ? PARTITION_DEFAULT : p->strategy};
    if (spec->is_default && p->strategy == PARTITION_HASH) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                        "a hash-partitioned table may not have a default partition");
    }
    if (!spec->is_default && spec->strategy != p->strategy) {
        return ddl_fail(d, spec->node.location, ST_INVALID_TABLE_DEFINITION,
                        "invalid bound specification for a %s partition",
                        p->strategy == PARTITION_HASH   ? "hash"
                        : p->strategy == PARTITION_LIST ? "list"
                                                        : "range");
    }
    switch (out->strategy) {
    case PARTITION_RANGE: TRY(read_range(d, parent, name, spec, out)); break;
    case PARTITION_LIST: TRY(read_list(d, parent, &spec->list, out)); break;
    case PARTITION_HASH: TRY(read_hash(d, p, spec, out)); break;
    default: break;
    }
    return check_overlap(d, p, name, spec, out);
}

/* ---- rows ---- */

/* That of the bound, if there is one, and with `ancestors` the partition constraint of `rel`. NULL: all rows pass. */
static Status condition_text(Ddl *d, const CatRelation *rel, const PartitionBound *bound, bool ancestors,
                             const char **out)
{
    StrBuf sb;
    bool any = false;
    *out = NULL;
    strbuf_init(&sb, d->cx->budget);
    /* ddl_any_row searches pg_catalog alone, so all other names need their schemas. */
    static const Oid CATALOG_PATH[] = {OID_PG_CATALOG};
    const Oid *path = d->v->path;
    const unsigned n_path = d->v->n_path;
    d->v->path = CATALOG_PATH;
    d->v->n_path = ARRAY_LEN(CATALOG_PATH);
    Status st = ancestors && rel->is_partition ? partition_condition(d->cx, d->v, rel, &sb, &any) : ST_OK;
    st = st == ST_OK && bound != NULL ? partition_bound_condition(d->cx, d->v, rel, bound, &sb, &any) : st;
    d->v->path = path;
    d->v->n_path = n_path;
    if (st == ST_OK && any) {
        *out = sb.failed ? NULL : arena_strndup(d->cx->arena, sb.p, sb.len);
        st = *out != NULL ? ST_OK : ctx_nomem(d->cx, sb.len);
    }
    strbuf_done(&sb);
    return st;
}

STATUS ddl_partition_condition(Ddl *d, const CatRelation *partition, const char **out)
{
    return condition_text(d, partition, NULL, true, out);
}

/* The first of the tables with a row for which the condition, of the parent's key, is `wanted`; NULL: none has one. */
static Status find_rows(Ddl *d, const CatRelation *parent, const DdlTables *tables, const char *condition, bool wanted,
                        const CatRelation **out)
{
    Oid author = 0;
    TRY(catalog_relation_author(d->cx, d->v, parent, &author));
    author = code_privileges_binding_author(d->s, author, parent->owner);
    *out = NULL;
    for (uint32_t i = 0; i < tables->n && *out == NULL; i++) {
        bool any = false;
        if (tables->v[i]->partitioning == NULL) {
            const char *sql = wanted ? condition : ddl_text(d, "NOT (%s)", condition);
            TRY(ddl_any_row_where(d, author, tables->v[i], sql, &any));
        }
        *out = any ? tables->v[i] : NULL;
    }
    return ST_OK;
}

static Status violated(Ddl *d, const CatRelation *table, bool is_default)
{
    Str schema;
    TRY(ddl_schema_text(d, table->schema, &schema));
    const Status st =
        is_default ? ddl_fail(d, -1, ST_CHECK_VIOLATION,
                              "updated partition constraint for default partition \"%s\" would be violated by some row",
                              table->name)
                   : ddl_fail(d, -1, ST_CHECK_VIOLATION,
                              "partition constraint of relation \"%s\" is violated by some row", table->name);
    err_object(d->cx->err, schema.p, table->name, NULL, NULL);
    return st;
}

STATUS ddl_check_default_rows(Ddl *d, const CatRelation *parent, const PartitionBound *bound)
{
    const uint32_t at = parent->partitioning->fallback;
    const CatRelation *fallback = NULL, *found = NULL;
    const char *condition = NULL;
    DdlTables tables;
    if (at == PARTITION_NONE) {
        return ST_OK;
    }
    TRY(ddl_open_oid(d, parent->children[at], LOCK_ACCESS_EXCLUSIVE, &fallback));
    TRY(ddl_subtree(d, fallback, LOCK_ACCESS_EXCLUSIVE, &tables));
    TRY(condition_text(d, parent, bound, false, &condition));
    TRY(find_rows(d, parent, &tables, condition != NULL ? condition : "true", true, &found));
    return found != NULL ? violated(d, found, true) : ST_OK;
}

STATUS ddl_check_partition_rows(Ddl *d, const CatRelation *parent, const PartitionBound *bound, const DdlTables *tables)
{
    const CatRelation *found = NULL;
    const char *condition = NULL;
    TRY(condition_text(d, parent, bound, true, &condition));
    TRY(condition != NULL ? find_rows(d, parent, tables, condition, false, &found) : ST_OK);
    return found != NULL ? violated(d, found, false) : ST_OK;
}
