/*
 * ddl/table/ddl_like.c: LIKE in CREATE TABLE.
 *
 * Names, types and NOT NULL of the columns are copied as if they had been written there. All else that INCLUDING names is added once the table
 * is there, from the definitions that the catalog has of it, by the ways that statements take.
 */
#include "catalog/index_text.h"
#include "ddl/maintain/statistics_define.h"
#include "ddl/role/handover.h"
#include "ddl/table/not_null.h"
#include "ddl/tablespace/tablespace.h"
#include "parse/parse.h"
#include "ddl/index/index.h"
#include "ddl/partition/hierarchy.h"

STATUS ddl_like_open(Ddl *d, const AstTableLike *like, DdlLike *out)
{
    Status st = ddl_open(d, like->relation, LOCK_ACCESS_SHARE, &out->from);
    if (st != ST_OK) {
        err_position(d->cx->err, parse_position(d->text.p, d->text.len, like->relation->node.location));
        return st;
    }
    out->options = like->options;
    if (strchr("rvmcf", out->from->kind) == NULL) {
        st = ddl_fail(d, like->relation->node.location, ST_WRONG_OBJECT_TYPE,
                      "relation \"%s\" is invalid in LIKE clause", out->from->name);
        err_detail(d->cx->err, "This operation is not supported for %s.",
                   out->from->kind == 'i' ? "indexes" : "sequences");
        return st;
    }
    return out->from->kind == 'c' ? ddl_keep_type(d, out->from->row_type) : catalog_may_use(d->cx, d->v, out->from, ACL_SELECT);
}

/* ---- columns ---- */

static Status note_oid(Ddl *d, Oid oid, void *arg)
{
    (void)d;
    *(Oid *)arg = oid;
    return ST_OK;
}

/* A sequence of its own, that counts in the same way. */
static Status copy_identity(Ddl *d, const DdlLike *like, const CatColumn *from, int16_t attnum)
{
    Oid oid = 0;
    const CatRelation *rel = NULL;
    AstStmtList *list;
    TRY(ddl_each_sequence(d, like->from->oid, from->attnum, note_oid, &oid));
    TRY(ddl_again(d, oid, &rel));
    const CatSequence *q = rel->sequence;
    const char *text =
        ddl_text(d, "CREATE SEQUENCE s INCREMENT %lld MINVALUE %lld MAXVALUE %lld START %lld CACHE %lld %s",
                 (long long)q->increment, (long long)q->min, (long long)q->max, (long long)q->start,
                 (long long)q->cache, q->cycle ? "CYCLE" : "NO CYCLE");
    TRY(text != NULL ? parse_sql(NULL, d->cx, text, strlen(text), &list) : ST_OUT_OF_MEMORY);
    const AstConstraint identity = {.node = {AST_CONSTRAINT, -1},
                                    .kind = AST_CONSTRAINT_IDENTITY,
                                    .generated_when = from->identity,
                                    .options = AST_CAST(list->items[0].stmt, CreateSeqStmt, CREATE_SEQ_STMT)->options};
    return ddl_column_sequence(d, like->table, attnum, &(DdlColumn){.identity = &identity});
}

static Status copy_default(Ddl *d, const DdlLike *like, const CatColumn *from, const CatColumn *to)
{
    AstNode *n = NULL;
    BindDefinition def;
    bool wanted = like->options & (from->generated != '\0' ? AST_LIKE_GENERATED : AST_LIKE_DEFAULTS);
    if (from->identity != '\0') {
        return like->options & AST_LIKE_IDENTITY ? copy_identity(d, like, from, to->attnum) : ST_OK;
    }
    if (from->default_text == NULL || !wanted) {
        return ST_OK;
    }
    TRY(parse_expr(&parse_stored, d->cx, from->default_text, strlen(from->default_text), &n));
    if (from->generated != '\0') {
        return ddl_set_generated(d, like->table, to->attnum, n);
    }
    TRY(bind_definition(d->cx, &d->expressions, NULL, to, n, &def));
    return ddl_set_default(d, like->table, to->attnum, &def);
}

static Status expand_columns(Ddl *d, const DdlLike *like)
{
    const CatRelation *now = NULL;
    for (uint16_t i = 0; i < like->from->n_columns; i++) { /* none may read another, wherever it stands */
        const CatColumn *c = &like->from->columns[i];
        if (!c->dropped && c->generated != '\0' && like->options & AST_LIKE_GENERATED) {
            TRY(ddl_again(d, like->table, &now));
            const int16_t attnum = ddl_column(now, str_from(c->name))->attnum;
            TRY(catalog_set_generated(d->cx, d->v, like->table, attnum, c->generated));
        }
    }
    TRY(ddl_again(d, like->table, &now));
    for (uint16_t i = 0; i < like->from->n_columns; i++) {
        const CatColumn *c = &like->from->columns[i];
        if (c->dropped) {
            continue;
        }
        const CatColumn *to = ddl_column(now, str_from(c->name));
        TRY(copy_default(d, like, c, to));
        if (like->options & AST_LIKE_COMMENTS) {
            TRY(ddl_copy_comment(d, (CatAddress){CLASS_RELATION, like->from->oid, c->attnum},
                                 (CatAddress){CLASS_RELATION, like->table, to->attnum}));
        }
    }
    return ST_OK;
}

/* ---- constraints and indexes ---- */

static Status copy_check(Ddl *d, const DdlLike *like, const CatConstraint *k)
{
    const CatRelation *now = NULL;
    AstConstraint check = {.node = {AST_CONSTRAINT, -1},
                           .kind = AST_CONSTRAINT_CHECK,
                           .name = str_from(k->name),
                           .fk_match = k->match,
                           .not_enforced = k->not_enforced,
                           .no_inherit = k->no_inherit};
    TRY(parse_expr(&parse_stored, d->cx, k->text, strlen(k->text), &check.expr));
    TRY(ddl_add_constraint(d, like->table, &check, (Str){0}, false));
    TRY(ddl_again(d, like->table, &now));
    for (uint16_t i = 0; i < now->n_constraints && like->options & AST_LIKE_COMMENTS; i++) {
        if (strcmp(now->constraints[i].name, k->name) == 0) {
            TRY(ddl_copy_comment(d, (CatAddress){CLASS_CONSTRAINT, k->oid, 0},
                                 (CatAddress){CLASS_CONSTRAINT, now->constraints[i].oid, 0}));
        }
    }
    return ST_OK;
}

/* The statement that would make the index, for the new table and without its name. */
static Status index_statement(Ddl *d, const DdlLike *like, const CatIndex *x, AstIndexStmt **out)
{
    const CatRelation *now = NULL;
    Str schema;
    AstRangeVar *rv = ARENA_NEW(d->cx->arena, AstRangeVar);
    TRY(rv != NULL ? ddl_index_definition(d, x->oid, out) : ctx_nomem(d->cx, sizeof *rv));
    TRY(ddl_again(d, like->table, &now));
    TRY(ddl_schema_text(d, now->schema, &schema));
    *rv = (AstRangeVar){.node = {AST_RANGE_VAR, -1}, .schema = schema, .name = str_from(now->name), .inherit = true};
    (*out)->relation = rv;
    (*out)->name = (Str){0};
    return ST_OK;
}

static Status copy_key(Ddl *d, const DdlLike *like, const CatConstraint *k, const CatIndex *x)
{
    Str *names = ARENA_ARRAY(d->cx->arena, Str, x->n_columns + 1u);
    if (names == NULL) {
        return ctx_nomem(d->cx, x->n_columns * sizeof *names);
    }
    for (uint16_t i = 0; i < x->n_columns; i++) {
        names[i] = str_from(like->from->columns[x->columns[i].attnum - 1].name);
    }
    AstConstraint key = {.node = {AST_CONSTRAINT, -1},
                         .kind = k->type == 'p' ? AST_CONSTRAINT_PRIMARY : AST_CONSTRAINT_UNIQUE,
                         .keys = {names, x->n_keys},
                         .including = {names + x->n_keys, (uint32_t)(x->n_columns - x->n_keys)},
                         .nulls_not_distinct = x->nulls_not_distinct,
                         .has_period = k->has_period,
                         .deferrable = k->deferrable,
                         .init_deferred = k->deferred};
    return ddl_add_constraint(d, like->table, &key, (Str){0}, like->rows);
}

/*
 * The text that is shown of an index may mean other operators and casts, so the copy takes the stored expressions. `keys` are
 * index elements, or pairs that begin with one. Nodes of release 0.2 do not do so, and all groups must store the same.
 */
static Status take_expressions(Ddl *d, const CatIndex *x, const AstList *keys, AstNode **io_where)
{
    AstNode *row = NULL;
    if (d->s->facts.has_older_nodes) {
        return ST_OK;
    }
    const char *text = ddl_text(d, "ROW(%s)", x->expressions != NULL ? x->expressions : "");
    TRY(text != NULL ? parse_expr(&parse_stored, d->cx, text, strlen(text), &row) : ST_OUT_OF_MEMORY);
    const AstList *stored = &AST_CAST(row, RowExpr, ROW_EXPR)->args;
    for (uint32_t k = 0, n = 0; k < keys->count; k++) {
        AstNode *key = keys->items[k];
        key = key->tag == AST_NODE_LIST ? ((AstNodeList *)key)->items.items[0] : key;
        AstIndexElem *e = AST_CAST(key, IndexElem, INDEX_ELEM);
        if (x->columns[k].attnum == 0) {
            ASSERT(n < stored->count);
            e->name = e->expr != NULL ? str_from(bind_index_column_name(e->expr)) : e->name;
            e->expr = stored->items[n++];
        }
    }
    return x->predicate != NULL ? parse_expr(&parse_stored, d->cx, x->predicate, strlen(x->predicate), io_where) : ST_OK;
}

static Status copy_index(Ddl *d, const DdlLike *like, const CatIndex *x)
{
    const CatRelation *before = NULL, *now = NULL;
    AstIndexStmt *stmt = NULL;
    Oid tablespace = 0;
    const CatConstraint *k = ddl_constraint_of_index(like->from, x->oid);
    if (catalog_index_takes_row(x)) {
        const Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot convert whole-row table reference");
        err_detail(d->cx->err, "Index \"%s\" contains a whole-row table reference.", x->name);
        return st;
    }
    TRY(ddl_again(d, like->table, &before));
    if (k != NULL && k->type == 'x') {
        AstConstraint *clause = NULL;
        TRY(ddl_constraint_definition(d, k->oid, &clause));
        TRY(take_expressions(d, x, &clause->exclusions, &clause->where));
        TRY(ddl_add_constraint(d, like->table, clause, (Str){0}, like->rows));
    } else if (k != NULL) {
        TRY(copy_key(d, like, k, x));
    } else {
        TRY(index_statement(d, like, x, &stmt));
        TRY(take_expressions(d, x, &stmt->params, &stmt->where));
        TRY(ddl_create_index(d, stmt));
    }
    TRY(tablespace_of(d, x->oid, &tablespace));
    if (!(like->options & AST_LIKE_COMMENTS) && tablespace == 0) {
        return ST_OK;
    }
    TRY(ddl_again(d, like->table, &now));
    for (uint16_t i = 0; i < now->n_indexes; i++) {
        bool is_new = true;
        for (uint16_t n = 0; n < before->n_indexes; n++) {
            is_new &= before->indexes[n].oid != now->indexes[i].oid;
        }
        if (is_new && tablespace != 0) {
            TRY(tablespace_set(d, now->indexes[i].oid, tablespace));
        }
        if (is_new && (like->options & AST_LIKE_COMMENTS)) {
            TRY(ddl_copy_comment(d, (CatAddress){CLASS_RELATION, x->oid, 0},
                                 (CatAddress){CLASS_RELATION, now->indexes[i].oid, 0}));
        }
    }
    return ST_OK;
}

STATUS ddl_copy_index(Ddl *d, const CatRelation *from, const CatIndex *x, Oid table)
{
    return copy_index(d, &(DdlLike){.from = from, .table = table, .rows = true}, x);
}

STATUS ddl_like_expand(Ddl *d, const DdlLike *like)
{
    const CatRelation *from = like->from;
    TRY(handover_copy(d, from, like->table, (uint32_t)like->options));
    TRY(expand_columns(d, like));
    TRY(not_null_keep_names(d, from, like->table));
    for (uint16_t i = 0; i < from->n_constraints && like->options & AST_LIKE_CONSTRAINTS; i++) {
        TRY(from->constraints[i].type == 'c' ? copy_check(d, like, &from->constraints[i]) : ST_OK);
    }
    for (uint16_t i = 0; i < from->n_indexes && like->options & AST_LIKE_INDEXES; i++) {
        TRY(copy_index(d, like, &from->indexes[i]));
    }
    return like->options & AST_LIKE_STATISTICS ? ddl_copy_statistics(d, like) : ST_OK;
}
