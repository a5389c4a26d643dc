/*
 * ddl/index/ddl_index.c: CREATE INDEX.
 *
 * The table is locked in SHARE mode: readers and other builds go on, writers wait. CONCURRENTLY only creates the empty index here, and
 * leaves the rest to ddl_concurrent.c.
 */
#include <stdio.h>

#include "catalog/index_state.h"
#include "catalog/objects/libraries.h"
#include "ddl/locale/collation.h"
#include "ddl/tablespace/tablespace.h"
#include "parse/old_strings.h"
#include "os/thread.h"
#include "parse/parse.h"
#include "ddl/index/index.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/shard/place.h"
#include "session/access/restoring.h"
#include "session/engine/table_counts.h"
#include "session/in_use.h"

/* ---- progress ---- */

void ddl_begin_progress(Ddl *d, SysIndexCommand command, Oid table, Oid index)
{
    d->progress = (SysIndexProgress){.command = command, .table = table, .index = index};
    session_show_progress(d->s, &d->progress);
}

static void show_build(void *arg, const BuildProgress *build)
{
    Ddl *d = arg;
    SysIndexProgress shown = d->progress;
    shown.phase = SYS_INDEX_BUILDING;
    shown.step = (int32_t)build->step;
    shown.blocks_total = build->pages_total;
    shown.blocks_done = build->pages_done;
    shown.tuples_total = build->step != BUILD_SCANNING ? build->entries_total : 0;
    shown.tuples_done = build->entries_done;
    session_show_progress(d->s, &shown);
}

BuildObserver ddl_build_observer(Ddl *d, Oid index)
{
    d->progress.index = index;
    return (BuildObserver){show_build, d};
}

/* ---- making and filling ---- */

STATUS ddl_fill_index(Ddl *d, Oid table, Oid index)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, table, &rel));
    const CatIndex *x = catalog_index_of(rel, index);
    if (x == NULL) {
        return ddl_fail(d, -1, ST_INTERNAL, "index %u is not among those of its table", index);
    }
    TRY(x->computed != NULL ? restoring_admit_table(d->s, rel) : ST_OK);
    const BuildObserver observer = ddl_build_observer(d, index);
    const InUseFilling outer = in_use_set_filling(d->s, (InUseFilling){.table = table});
    ExecEnv env = d->exec;
    env.records_reads &= x->unique || x->exclusion != NULL; /* other builds tell the transaction nothing about the rows */
    const Status st = x->valid ? exec_build_index(&env, rel, (uint32_t)(x - rel->indexes), &observer) : ST_OK;
    (void)in_use_set_filling(d->s, outer);
    return st;
}

STATUS ddl_make_index(Ddl *d, Oid table, const CatIndexNew *x, const AstList *options, bool rows, Oid *out_oid)
{
    ddl_begin_progress(d, SYS_CREATE_INDEX, table, 0);
    TRY(catalog_create_index(d->cx, d->v, table, x, out_oid));
    table_counts_index_made(d->s, *out_oid);
    TRY(ddl_set_options(d, *out_oid, 'i', options, false));
    TRY(ddl_check_method(d, table, *out_oid, x->method != 0 ? x->method : METHOD_BTREE));
    if (x->expressions.len + x->predicate.len > 0) {
        const CatRelation *rel = NULL;
        TRY(ddl_again(d, table, &rel));
        TRY(libraries_note_index(d->cx, d->v, catalog_index_of(rel, *out_oid)));
    }
    TRY(x->unique ? ddl_check_placement(d, table) : ST_OK);
    return rows ? ddl_fill_index(d, table, *out_oid) : ST_OK;
}

/* ---- what the statement says ---- */

static Status check_table(Ddl *d, const CatRelation *rel)
{
    if (cat_is_table(rel)) {
        return ddl_own_relation(d, rel);
    }
    Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot create index on relation \"%s\"", rel->name);
    err_detail(d->cx->err, "This operation is not supported for %s.",
               rel->kind == 'v'   ? "views"
               : rel->kind == 'f' ? "foreign tables"
                                  : "indexes");
    return st;
}

/* What an index statement says, as it is read. */
typedef struct IndexParts {
    Ddl *d;
    const CatRelation *rel;
    const IndexMethod *method;
    bool exclusion, deferrable; /* it is for such a constraint */
    CatKeyColumn keys[CAT_INDEX_COLUMNS_MAX];
    const char *names[CAT_INDEX_COLUMNS_MAX];
    StrBuf expressions;
    Str predicate;
    int16_t *reads; /* attributes in expressions, with repetitions */
    unsigned n_reads;
    BindDefinition definitions[CAT_INDEX_COLUMNS_MAX + 1]; /* expressions and predicate */
    unsigned n_definitions;
} IndexParts;

static Status note_definition(IndexParts *p, const BindDefinition *def)
{
    int16_t *reads = ARENA_ARRAY(p->d->cx->arena, int16_t, p->n_reads + def->n_attributes + 1u);
    if (reads == NULL) {
        return ctx_nomem(p->d->cx, def->n_attributes);
    }
    for (unsigned i = 0; i < p->n_reads + def->n_attributes; i++) {
        reads[i] = i < p->n_reads ? p->reads[i] : def->attributes[i - p->n_reads];
    }
    p->reads = reads;
    p->n_reads += def->n_attributes;
    p->definitions[p->n_definitions++] = *def;
    return ST_OK;
}

static Status refuse_system_column(const IndexParts *p, Str name)
{
    return ddl_is_system_column(name) && ddl_column(p->rel, name) == NULL
               ? ddl_fail(p->d, -1, ST_FEATURE_NOT_SUPPORTED, "index creation on system columns is not supported")
               : ST_OK;
}

static Status refuse_system_columns(void *arg, AstNode *n)
{
    if (n->tag == AST_COLUMN_REF) {
        const AstNames *names = &((const AstColumnRef *)n)->names;
        return names->count > 0 ? refuse_system_column(arg, names->items[names->count - 1]) : ST_OK;
    }
    return ast_each_child(n, refuse_system_columns, arg);
}

static Status read_part(IndexParts *p, AstNode *node, bool is_predicate, BindDefinition *out)
{
    TRY(refuse_system_columns(p, node));
    return bind_index_part(p->d->cx, &p->d->expressions, p->rel, node, is_predicate, out);
}

/* (a) is the column a. */
static Status read_expression(IndexParts *p, const AstIndexElem *e, CatKeyColumn *out)
{
    BindDefinition def;
    TRY(read_part(p, e->expr, false, &def));
    if (def.expr->kind == EXPR_COLUMN) {
        out->attnum = (int16_t)(def.expr->u.column + 1);
        out->type.collation = def.collation;
        return ST_OK;
    }
    if (e->expr->tag == AST_COLUMN_REF && type_holds_records(def.expr->type.oid)) {
        return ddl_unsupported(p->d, -1, "an index on whole rows");
    }
    const TypeRow *type = type_by_oid(type_declared(&def.expr->type));
    if (type != NULL && type->kind == 'p') {
        return ddl_fail(p->d, -1, ST_INVALID_TABLE_DEFINITION, "column \"%s\" has pseudo-type %s",
                        bind_index_column_name(e->expr), type->name);
    }
    strbuf_puts(&p->expressions, p->expressions.len > 0 ? ", " : "");
    strbuf_append(&p->expressions, def.text.p, def.text.len);
    out->type = def.expr->type;
    out->type.collation = def.collation;
    return p->expressions.failed ? ctx_nomem(p->d->cx, def.text.len) : note_definition(p, &def);
}

static Status read_key(IndexParts *p, const AstIndexElem *e, CatKeyColumn *out)
{
    Ddl *d = p->d;
    *out = (CatKeyColumn){.desc = e->dir == AST_SORT_DESC};
    out->nulls_first = e->nulls == AST_NULLS_DEFAULT ? out->desc : e->nulls == AST_NULLS_FIRST;
    if (e->expr != NULL) { /* In a copy it has a name too. */
        TRY(read_expression(p, e, out));
    } else {
        const CatColumn *c = ddl_column(p->rel, e->name);
        if (c == NULL) {
            TRY(refuse_system_column(p, e->name));
            return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", e->name.p);
        }
        out->attnum = c->attnum;
    }
    if (out->attnum > 0) {
        Oid collation = out->type.collation;
        out->type = p->rel->columns[out->attnum - 1].value_type;
        out->type.collation = collation != 0 ? collation : out->type.collation;
    }
    TRY(e->collation.count > 0 ? ddl_collate_clause(d, &e->collation, &out->type, -1, &out->type.collation) : ST_OK);
    TRY(ddl_key_class(d, p->method, e, out->type.oid, &out->opclass));
    return ddl_check_key_collation(d, out);
}

static Status read_included(IndexParts *p, const AstIndexElem *e, CatKeyColumn *out)
{
    const char *what = e->expr != NULL                 ? "expressions are not supported in included columns"
                       : e->collation.count > 0        ? "including column does not support a collation"
                       : e->opclass.count > 0          ? "including column does not support an operator class"
                       : e->dir != AST_SORT_DEFAULT    ? "including column does not support ASC/DESC options"
                       : e->nulls != AST_NULLS_DEFAULT ? "including column does not support NULLS FIRST/LAST options"
                                                       : NULL;
    const CatColumn *c = e->expr == NULL ? ddl_column(p->rel, e->name) : NULL;
    if (what != NULL) {
        return ddl_fail(p->d, -1, e->expr != NULL ? ST_FEATURE_NOT_SUPPORTED : ST_INVALID_OBJECT_DEFINITION, "%s",
                        what);
    }
    if (c == NULL) {
        return ddl_fail(p->d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", e->name.p);
    }
    *out = (CatKeyColumn){.attnum = c->attnum};
    return ST_OK;
}

Status ddl_number_repeated_names(Ddl *d, const char **io_names, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const char *base = io_names[i];
        for (uint32_t k = 0, number = 1; k < i; k++) {
            if (strcmp(io_names[k], io_names[i]) == 0) { /* once more from the first one */
                char digits[16];
                int len = snprintf(digits, sizeof digits, "%u", number++);
                size_t most = utf8_clip(base, strlen(base), (size_t)(CAT_NAME_MAX - len));
                io_names[i] = ddl_text(d, "%.*s%s", (int)most, base, digits);
                if (io_names[i] == NULL) {
                    return ST_OUT_OF_MEMORY;
                }
                k = UINT32_MAX;
            }
        }
    }
    return ST_OK;
}

/* The index's columns are called after the table's, or after what computes them. */
static Status name_columns(IndexParts *p, const AstIndexStmt *q)
{
    uint32_t n = q->params.count + q->including.count;
    for (uint32_t i = 0; i < n; i++) {
        const AstList *list = i < q->params.count ? &q->params : &q->including;
        const AstIndexElem *e =
            AST_CAST(list->items[i < q->params.count ? i : i - q->params.count], IndexElem, INDEX_ELEM);
        p->names[i] = e->name.p != NULL ? e->name.p : bind_index_column_name(e->expr);
    }
    return ddl_number_repeated_names(p->d, p->names, n);
}

static Status read_parts(IndexParts *p, const AstIndexStmt *q)
{
    BindDefinition def;
    if (q->where != NULL) {
        TRY(read_part(p, q->where, true, &def));
        if (!expr_is_true(def.expr)) {
            TRY(note_definition(p, &def));
            p->predicate = def.text;
        }
    }
    for (uint32_t i = 0; i < q->params.count; i++) {
        TRY(read_key(p, AST_CAST(q->params.items[i], IndexElem, INDEX_ELEM), &p->keys[i]));
    }
    for (uint32_t i = 0; i < q->including.count; i++) {
        TRY(read_included(p, AST_CAST(q->including.items[i], IndexElem, INDEX_ELEM), &p->keys[q->params.count + i]));
    }
    return name_columns(p, q);
}

static Status index_name(IndexParts *p, const AstIndexStmt *q, Str *out)
{
    char joined[DDL_JOINED_BYTES];
    *out = q->name;
    if (q->name.p != NULL) {
        return ST_OK;
    }
    ddl_join_names(p->names, q->params.count + q->including.count, joined);
    return ddl_choose_name(p->d, p->rel->schema, p->rel->name, joined, p->exclusion ? "excl" : "idx",
                           p->exclusion ? DDL_NAME_INDEX_OF_CONSTRAINT : DDL_NAME_RELATION, out);
}

static Status exists_already(Ddl *d, const CatRelation *rel, const AstIndexStmt *q, bool *out)
{
    Oid other = 0;
    if (q->name.p != NULL) {
        TRY(catalog_relation_oid(d->cx, d->v, rel->schema, q->name, &other));
    }
    *out = other != 0;
    if (*out && q->if_not_exists) {
        session_notice(d->s, "NOTICE", ST_DUPLICATE_TABLE, NULL, "relation \"%s\" already exists, skipping", q->name.p);
        return ST_OK;
    }
    return *out ? ddl_fail(d, -1, ST_DUPLICATE_TABLE, "relation \"%s\" already exists", q->name.p) : ST_OK;
}

static Status make_index(IndexParts *p, const AstIndexStmt *q, Oid *out_oid)
{
    Ddl *d = p->d;
    bool exists;
    Oid oid;
    TRY(read_parts(p, q));
    TRY(exists_already(d, p->rel, q, &exists));
    if (exists) {
        return ST_OK;
    }
    CatIndexNew x = {.method = p->method->oid,
                     .exclusion = p->exclusion,
                     .deferrable = p->deferrable,
                     .unique = q->unique,
                     .nulls_not_distinct = q->nulls_not_distinct,
                     .columns = p->keys,
                     .names = p->names,
                     .n_columns = q->params.count + q->including.count,
                     .n_keys = q->params.count,
                     .expressions = strbuf_str(&p->expressions),
                     .predicate = p->predicate,
                     .reads = p->reads,
                     .n_reads = p->n_reads};
    TRY(index_name(p, q, &x.name));
    bool concurrent = q->concurrent && p->rel->persistence != 't'; /* nobody else writes a temporary table */
    TRY(ddl_make_index(d, p->rel->oid, &x, &q->options, !concurrent && !p->exclusion, &oid));
    TRY(tablespace_place(d, oid, q->tablespace, 0));
    TRY(ddl_set_class_options(d, p->rel->oid, oid, &q->params));
    *out_oid = oid;
    for (unsigned i = 0; i < p->n_definitions; i++) {
        TRY(ddl_depends_on_named(d, (CatAddress){CLASS_RELATION, oid, 0}, &p->definitions[i]));
    }
    /* That of an exclusion constraint is passed on with the constraint. */
    TRY(p->exclusion ? ST_OK : ddl_pass_on_indexes(d, p->rel, q->relation == NULL || q->relation->inherit));
    return concurrent ? ddl_build_concurrently(d, p->rel->oid, oid) : ST_OK;
}

static Status define_index(IndexParts *p, const AstIndexStmt *q, Oid *out_oid)
{
    Ddl *d = p->d;
    TRY(ddl_check_tablespace(d, q->tablespace));
    if (q->params.count + q->including.count > CAT_INDEX_COLUMNS_MAX) {
        return ddl_fail(d, -1, ST_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
                        CAT_INDEX_COLUMNS_MAX);
    }
    TRY(ddl_index_method(d, q, p->exclusion, &p->method));
    strbuf_init(&p->expressions, d->cx->budget);
    Status st = make_index(p, q, out_oid);
    strbuf_done(&p->expressions);
    return st;
}

STATUS ddl_exclusion_index(Ddl *d, const CatRelation *rel, const AstIndexStmt *q, bool deferrable, Oid *out_index)
{
    IndexParts p = {.d = d, .rel = rel, .exclusion = true, .deferrable = deferrable};
    return define_index(&p, q, out_index);
}

STATUS ddl_create_index(Ddl *d, const AstIndexStmt *q)
{
    IndexParts p = {.d = d};
    Oid oid = 0;
    if (q->concurrent) {
        TRY(session_prevent_block(d->s, "CREATE INDEX CONCURRENTLY"));
    }
    TRY(ddl_open_owned(d, q->relation, q->concurrent ? LOCK_SHARE_UPDATE_EXCLUSIVE : LOCK_SHARE, &p.rel));
    TRY(check_table(d, p.rel));
    TRY(ddl_not_in_use(d, p.rel, "CREATE INDEX"));
    if (q->concurrent && p.rel->partitioning != NULL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot create index on partitioned table \"%s\" concurrently",
                        p.rel->name);
    }
    return define_index(&p, q, &oid);
}

/* ---- the statement that would make an index ---- */

static Status keep_text(void *arg, const Str *values, uint32_t n)
{
    StrBuf *sb = arg;
    (void)n;
    strbuf_append(sb, values[0].p, values[0].len);
    return ST_OK;
}

static Status pin_operators(void *ddl, AstNode *n)
{
    const Ddl *d = ddl;
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ST_OK : err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    if (n->tag == AST_CASE_EXPR) {
        ((AstCaseExpr *)n)->stored = true;
    } else if (n->tag == AST_OP_EXPR) {
        AstOpExpr *e = (AstOpExpr *)n;
        e->stored = e->kind == AST_OP_NULLIF || e->kind == AST_OP_DISTINCT || e->kind == AST_OP_NOT_DISTINCT ||
                    (e->left != NULL && e->left->tag == AST_ROW_EXPR && e->right->tag == AST_ROW_EXPR);
    }
    return ast_each_child(n, pin_operators, ddl);
}

/* Where the text cannot name an operator's schema, it means a built-in operator or an extension's, as stored text does. */
STATUS ddl_parse_answer(Ddl *d, const char *query, AstNode **out_statement)
{
    StrBuf sb;
    AstStmtList *list = NULL;
    TRY(query != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    strbuf_init(&sb, d->cx->budget);
    Status st = frame_query_exactly(d->s, query, keep_text, &sb);
    if (st == ST_OK && !sb.failed && !setting_on(d->s->settings, SETTING_standard_conforming_strings)) {
        StrBuf old = sb;
        strbuf_init(&sb, d->cx->budget);
        old_strings_read(strbuf_str(&old), &sb);
        strbuf_done(&old);
    }
    const char *text = st == ST_OK && !sb.failed ? arena_strndup(d->cx->arena, sb.p, sb.len) : NULL;
    st = st == ST_OK && text == NULL ? ctx_nomem(d->cx, sb.len) : st;
    strbuf_done(&sb);
    TRY(st);
    TRY(parse_sql(NULL, d->cx, text, strlen(text), &list));
    *out_statement = list->items[0].stmt;
    return pin_operators(d, *out_statement);
}

STATUS ddl_index_definition(Ddl *d, Oid index, AstIndexStmt **out)
{
    AstNode *statement = NULL;
    TRY(ddl_parse_answer(d, ddl_text(d, "SELECT pg_get_indexdef('%u'::oid)", index), &statement));
    *out = AST_CAST(statement, IndexStmt, INDEX_STMT);
    return ST_OK;
}
