/*
 * bind/binder.c: the statement as a whole: its memory, errors, parameters, held relations. See bind.h.
 *
 * Positions: every error of the binder carries the byte offset + 1 of an AST node; bind_statement alone turns it into
 * characters.
 */
#include <stdarg.h>

#include "base/guard.h"
#include "base/work.h"
#include "bind/modify/modify_int.h"
#include "bind/modify/settings_view.h"
#include "bind/param_domains.h"
#include "bind/routine/authors.h"
#include "bind/range/row_security.h"
#include "bind/routine/routine_int.h"
#include "bind/ship/ship.h"
#include "bind/routine/variable.h"
#include "bind/stored/query_text.h"
#include "os/thread.h"

void *bind_grow(Binder *b, void *v, uint32_t *cap, size_t item_bytes)
{
    uint32_t more = *cap == 0 ? 8 : *cap * 2;
    char *p = arena_alloc(b->c.b.arena, more * item_bytes);
    if (p == NULL) {
        (void)ctx_nomem(b->cx, more * item_bytes);
        return NULL;
    }
    if (*cap != 0) {
        memcpy(p, v, *cap * item_bytes);
    }
    *cap = more;
    return p;
}

Status bind_error(Binder *b, int32_t location, Status st, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    st = err_setv(b->cx->err, st, fmt, ap);
    va_end(ap);
    if (location >= 0) {
        err_position(b->cx->err, location + 1);
    }
    return st;
}

Status bind_unsupported(Binder *b, int32_t location, const char *what)
{
    return bind_error(b, location, ST_FEATURE_NOT_SUPPORTED, "%s is not supported", what);
}

Oid bind_stored_begin(Binder *b, Oid reader)
{
    Oid outer = b->reader;
    b->stored++;
    b->reader = reader;
    return outer;
}

Status bind_stored_end(Binder *b, Oid outer, Status st, int32_t location)
{
    b->stored--;
    b->reader = outer;
    if (st != ST_OK && b->stored == 0) {
        b->cx->err->position = 0;
        err_position(b->cx->err, location + 1);
    }
    return st;
}

Status bind_deeper(Binder *b)
{
    return os_stack_ok(OS_STACK_RESERVE) ? ctx_work(b->cx, WORK_NODE)
                                         : err_set(b->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
}

Status bind_new_column(Binder *b, Scope *s, RangeItem *item, const char *name, ColumnId *out_id)
{
    ColumnOwner owner = {.scope = s, .item = item, .name = name};
    *out_id = b->owners.n;
    return PUSH(b, &b->owners, owner);
}

Status bind_logical(Binder *b, LogicalKind kind, Logical *left, Logical *right, Logical **out)
{
    Logical *l = ARENA_NEW(b->c.b.arena, Logical);
    if (l == NULL) {
        return ctx_nomem(b->cx, sizeof *l);
    }
    l->kind = kind;
    l->left = left;
    l->right = right;
    *out = l;
    return ST_OK;
}

/* One of those that came with the environment: it is locked by whoever gave it. */
static Status find_given(const BindCatalog *c, Str schema, Str name, const CatRelation **out)
{
    for (uint32_t i = 0; i < c->n_given && schema.p == NULL; i++) {
        if (!c->given[i].is_transition && str_eq(name, str_from(c->given[i].name))) {
            *out = catalog_hold((CatRelation *)(uintptr_t)c->given[i].rel); /* only the reference count changes */
            return ST_OK;
        }
    }
    return ST_NOT_FOUND;
}

Status bind_is_here(Binder *b, Str database, bool *out)
{
    const BindCatalog *c = b->env->catalog;
    *out = database.p == NULL;
    return *out || c->is_database == NULL ? ST_OK : c->is_database(c->arg, b->cx, database, out);
}

Status bind_hold(Binder *b, const AstRangeVar *rv, LockMode mode, AclMode want, const CatRelation **out_rel)
{
    const BindCatalog *c = b->env->catalog;
    const CatRelation *rel;
    bool here;
    TRY(bind_is_here(b, rv->catalog, &here));
    if (!here) {
        return bind_error(b, rv->node.location, ST_FEATURE_NOT_SUPPORTED,
                          "cross-database references are not implemented: \"%s.%s.%s\"", rv->catalog.p, rv->schema.p,
                          rv->name.p);
    }
    /* What the text of a view does not qualify is of pg_catalog, whatever the search path. */
    Str schema = rv->schema.p == NULL && b->stored > 0 ? STR_LIT("pg_catalog") : rv->schema;
    Oid oid = b->stored > 0 && c->relation_by_oid != NULL ? query_text_relation(rv) : 0;
    Status st = oid != 0 ? c->relation_by_oid(c->arg, b->cx, oid, b->notes != NULL ? 0 : mode, &rel)
                         : find_given(c, schema, rv->name, &rel);
    st = st == ST_NOT_FOUND ? c->relation(c->arg, b->cx, schema, rv->name, mode, &rel) : st;
    if (st != ST_OK) {
        err_position(b->cx->err, rv->node.location + 1);
        return st;
    }
    st = PUSH(b, &b->relations, rel);
    if (st != ST_OK) {
        c->release(c->arg, rel);
        return st;
    }
    *out_rel = rel;
    TRY(PUSH(b, &b->wanted, b->reader == READER_ANY ? 0 : want));
    TRY(PUSH(b, &b->as, b->reader));
    TRY(PUSH(b, &b->lock_modes, mode));
    return author_names_relation(b);
}

Status bind_uses(Binder *b, Oid table, int16_t attribute, AclMode mode)
{
    CatColumnUse use = {table, attribute, mode, b->reader};
    return b->reader == READER_ANY || table == 0 ? ST_OK : PUSH(b, &b->uses, use);
}

Status bind_reads(Binder *b, Oid table, int16_t attribute)
{
    for (uint32_t i = 0; i < b->changed.n && b->reader != READER_ANY; i++) {
        const Changed *c = &b->changed.v[i];
        bool same = b->relations.v[c->first]->oid == table && b->as.v[c->first] == b->reader;
        for (uint32_t at = c->first; same && at < c->first + c->n; at++) {
            b->wanted.v[at] |= b->as.v[at] != READER_ANY ? ACL_SELECT : 0;
        }
    }
    return bind_uses(b, table, attribute, ACL_SELECT);
}

Status bind_query_of(Binder *b, Frame *frame, const Rows *rows, LogicalQuery **out)
{
    LogicalQuery *q = ARENA_NEW(b->c.b.arena, LogicalQuery);
    LogicalCte *ctes = ARENA_ARRAY(b->c.b.arena, LogicalCte, frame->ctes.n + 1u);
    if (q == NULL || ctes == NULL) {
        return ctx_nomem(b->cx, sizeof *q);
    }
    for (uint32_t i = 0; i < frame->ctes.n; i++) {
        const CteEntry *e = frame->ctes.v[i];
        bool writes = e->query->root->kind == LOGICAL_MODIFY;
        if (e->scans.n == 0 && !writes) {
            const UnreadCte unread = {.owner = q, .query = e->query};
            TRY(PUSH(b, &b->unread, unread));
            continue; /* nobody reads it, so it is not run */
        }
        if (e->scans.n == 1 && e->once) {
            Logical *l = e->scans.v[0];
            const Expr **exprs = ARENA_ARRAY(b->c.b.arena, const Expr *, l->columns.n + 1u);
            if (exprs == NULL) {
                return ctx_nomem(b->cx, sizeof *exprs);
            }
            for (uint32_t k = 0; k < l->columns.n; k++) {
                TRY(expr_column(&b->c.b, l->u.cte_scan.attributes[k], &l->columns.v[k].type, -1, &exprs[k]));
            }
            l->kind = LOGICAL_PROJECT;
            l->left = e->query->root;
            l->u.project = (LogicalExprs){exprs, l->columns.n};
            continue;
        }
        ctes[q->n_ctes++] =
            (LogicalCte){.name = e->name, .query = e->query, .number = e->number, .recursive = e->recursive};
    }
    q->ctes = ctes;
    q->root = rows->root;
    q->output = (LogicalColumns){rows->columns, rows->n};
    *out = q;
    return ST_OK;
}

/* ---- parameters ---- */

static Status param_type(void *arg, uint32_t number, Oid type, int32_t location)
{
    Binder *b = arg;
    ValueType *t = &b->params.v[number - 1];
    if (t->oid == OID_UNKNOWN) {
        return bind_value_type(b, type, -1, t);
    }
    if (t->oid != type && type_declared(t) != type) {
        Status st =
            bind_error(b, location, ST_AMBIGUOUS_PARAMETER, "inconsistent types deduced for parameter $%u", number);
        err_detail(b->cx->err, "%s versus %s", type_text(type_declared(t)).s, type_text(type).s);
        return st;
    }
    return ST_OK;
}

static Status extend_param_domains(Binder *b)
{
    while (b->param_domains.n < b->params.n) {
        TRY(PUSH(b, &b->param_domains, 0));
    }
    return ST_OK;
}

/* Only the use that gives the parameter its type counts. */
static Status param_domain(void *arg, uint32_t number, Oid domain)
{
    Binder *b = arg;
    ASSERT(number >= 1 && number <= b->params.n);
    if (b->params.v[number - 1].oid == OID_UNKNOWN) {
        TRY(extend_param_domains(b));
        b->param_domains.v[number - 1] = domain;
    }
    return ST_OK;
}

static Status no_param(void *arg, uint32_t number, Oid type, int32_t location)
{
    (void)type;
    return bind_error(arg, location, ST_UNDEFINED_PARAMETER, "there is no parameter $%u", number);
}

Coercer bind_coercer(Binder *b)
{
    return (Coercer){.b = {b->cx, b->cx->arena, b->env->registry},
                     .facts = b->env->facts,
                     .param_type = no_param,
                     .domain = bind_domain,
                     .composite = bind_composite,
                     .counterpart = bind_counterpart,
                     .param_arg = b,
                     .view = b->env->catalog != NULL ? b->env->catalog->view : NULL};
}

static Status given_params(Binder *b)
{
    for (uint32_t i = 0; i < b->env->n_params; i++) {
        Oid oid = b->env->param_types[i];
        ValueType t = value_type_of(OID_UNKNOWN);
        if (oid != 0 && oid != OID_UNKNOWN) {
            TRY(bind_value_type(b, oid, -1, &t));
        }
        TRY(PUSH(b, &b->params, t));
    }
    return ST_OK;
}

static Status check_params(Binder *b)
{
    for (uint32_t i = 0; i < b->params.n; i++) {
        if (b->params.v[i].oid == OID_UNKNOWN) {
            return bind_error(b, -1, ST_INDETERMINATE_DATATYPE, "could not determine data type of parameter $%u",
                              i + 1);
        }
    }
    return ST_OK;
}

/* ---- statements ---- */

static const char *statement_name(const AstNode *n)
{
    return n->tag == AST_UNSUPPORTED ? ((const AstUnsupported *)n)->feature.p : ast_tag_name((AstTag)n->tag);
}

/* What is to be bound: a statement, or the rows of COPY FROM. */
typedef struct Root {
    AstNode *stmt;
    const AstCopyStmt *copy;
} Root;

static Status bind_rows(Binder *b, const Root *root, Rows *out)
{
    AstNode *stmt = root->stmt;
    if (stmt == NULL) {
        return bind_copy_rows(b, root->copy, out);
    }
    if (b->env->params_are_rows) {
        return bind_insert_of_rows(b, stmt, out);
    }
    switch (stmt->tag) {
    case AST_SELECT_STMT: return bind_select(b, NULL, stmt, true, out);
    case AST_UPDATE_STMT: return bind_update_statement(b, (AstUpdateStmt *)stmt, out);
    case AST_INSERT_STMT:
    case AST_DELETE_STMT:
    case AST_MERGE_STMT: return bind_modify(b, NULL, stmt, out);
    case AST_CALL_STMT: return routine_bind_call_statement(b, (const AstCallStmt *)stmt, out);
    default: return bind_unsupported(b, stmt->location, statement_name(stmt));
    }
}

static Status bind_root(Binder *b, const Root *root, LogicalStatement *out)
{
    Frame frame = {0};
    Rows rows;
    LogicalQuery *q;
    b->frame = &frame;
    TRY(given_params(b));
    TRY(author_enter_statement(b));
    TRY(bind_rows(b, root, &rows));
    TRY(routine_type_statement(b, &rows));
    TRY(check_params(b));
    if (b->param_domains.n > 0) {
        TRY(extend_param_domains(b));
    }
    TRY(bind_query_of(b, &frame, &rows, &q));
    *out = (LogicalStatement){
        .query = q, .params = b->params.v, .n_params = b->params.n, .read_only = !b->writes, .changes = b->changes};
    out->row_by_row = b->volatile_calls + b->changes > 1;
    out->reads_source = b->reads_source;
    out->inlines_routine = b->has_inlined;
    out->call = b->call;
    if (b->env->is_cursor && root->stmt != NULL && root->stmt->tag == AST_SELECT_STMT) {
        TRY(bind_places(b, q->root, out));
    }
    TRY(row_security_finish(b, out));
    TRY(author_check_relations(b));
    out->depends_on_role |= b->depends_on_role;
    TRY(bind_finish(b, out));
    out->next_column = b->owners.n;
    return ST_OK;
}

/* What stored expressions need of an environment, without the parts that end with the call. NULL: no memory. */
static const BindEnv *lasting_env(Ctx *cx, const BindEnv *env)
{
    BindEnv kept = *env;
    kept.catalog = NULL;
    kept.text = NULL;
    kept.text_len = 0;
    kept.param_types = NULL;
    kept.n_params = 0;
    kept.variables = NULL;
    kept.rewrite = NULL;
    return arena_copy(cx->arena, &kept, sizeof kept);
}

static Status bind_whole(Ctx *cx, const BindEnv *env, const Root *root, LogicalStatement **out, const Oid **out_domains)
{
    Binder b = {.cx = cx, .env = env, .next_range = 1, .inlines = true};
    b.c = bind_coercer(&b);
    b.stored = env->variables != NULL && env->variables->conflict == BIND_STORED_QUERY;
    b.c.params_are_literals = env->params_are_literals;
    b.c.param_type = param_type;
    b.c.param_domain = param_domain;
    LogicalStatement *s = ARENA_NEW(cx->arena, LogicalStatement);
    Status st = s == NULL ? ctx_nomem(cx, sizeof *s) : GUARDED(cx, bind_root(&b, root, s));
    if (st != ST_OK) {
        for (uint32_t i = 0; i < b.relations.n; i++) {
            env->catalog->release(env->catalog->arg, b.relations.v[i]);
        }
        if (cx->err->position > 0) {
            cx->err->position = parse_position(env->text, env->text_len, cx->err->position - 1);
        }
        return st;
    }
    s->relations = b.relations.v;
    s->hierarchies = b.hierarchies;
    s->lock_modes = b.lock_modes.v;
    s->wanted = b.wanted.v;
    s->as = b.as.v;
    s->uses = b.uses.v;
    s->n_uses = b.uses.n;
    s->n_relations = b.relations.n;
#ifdef RDB_SLOW_CHECKS
    /* It asserts what must hold; what it returns is a want of memory or stack of its own. */
    st = logical_check(cx, s);
    st = st == ST_OK ? ship_round_trip(cx, env, &s) : st;
    if (st != ST_OK) {
        logical_release(env->catalog, s);
        return st;
    }
#endif
    if (env->locks_late && s->hierarchies != NULL) {
        s->late_env = lasting_env(cx, env);
        if (s->late_env == NULL) {
            logical_release(env->catalog, s);
            return ctx_nomem(cx, sizeof *env);
        }
    }
    *out = s;
    if (out_domains != NULL) {
        *out_domains = b.param_domains.v;
    }
    return ST_OK;
}

Status bind_statement(Ctx *cx, const BindEnv *env, AstNode *stmt, LogicalStatement **out)
{
    return bind_whole(cx, env, &(Root){.stmt = stmt}, out, NULL);
}

Status bind_statement_with_domains(Ctx *cx, const BindEnv *env, AstNode *stmt, LogicalStatement **out,
                                   const Oid **out_domains)
{
    return bind_whole(cx, env, &(Root){.stmt = stmt}, out, out_domains);
}

Status bind_copy_from(Ctx *cx, const BindEnv *env, const AstCopyStmt *copy, LogicalStatement **out)
{
    return bind_whole(cx, env, &(Root){.copy = copy}, out, NULL);
}

void logical_release(const BindCatalog *catalog, LogicalStatement *s)
{
    for (uint32_t i = 0; s != NULL && i < s->n_relations; i++) {
        catalog->release(catalog->arg, s->relations[i]);
    }
    if (s != NULL) {
        s->n_relations = 0;
    }
}
