/*
 * session/access/restoring.c: see restoring.h.
 */
#include "session/access/restoring.h"

#include <stdio.h>

#include "catalog/partition/partition.h"
#include "catalog/rights/loan.h"
#include "catalog/rights/role_rights.h"
#include "catalog/upgrade/features.h"
#include "session/access/authors.h"
#include "session/core.h"
#include "session/reuse.h"
#include "session/transaction/two_phase.h"
#include "types/user_fn.h"

/* Every dump begins with this SET. A default does not count, because the owner of the database can set one. */
bool restoring_is_on(const Session *s)
{
    bool waits = false;
    if (s->own->cluster.participant != NULL) {
        return s->own->access.loaded_table != 0;
    }
    return s->own->names.user_superuser && !setting_on(s->settings, SETTING_check_function_bodies) &&
           strcmp(setting_source(s->settings, SETTING_check_function_bodies, &waits), "session") == 0;
}

/* ---- code under a loan ---- */

static bool runs_code(Ctx *cx)
{
    const Session *s = cx->session;
    return s == NULL || s->own->frame->is_lowered || s->own->frame->confined || s->own->frame->in_routine;
}

Status restoring_refuse(Session *s, const char *what)
{
    return UNLIKELY(s->sys.holds_loan) && runs_code(&s->cx) ? sysinfo_refuse_in_live_query(&s->sys, &s->error, what)
                                                            : ST_OK;
}

static void confine(Session *s, bool is_confined)
{
    static const bool always = true;
    SessionPrivate *own = s->own;
    s->sys.holds_loan = is_confined;
    s->sys.read_only = is_confined ? &always : own->as_of.is_set ? &own->as_of.is_set : &own->block.read_only;
}

static bool runs_code_of_table(const Session *s)
{
    return (s->own->frame->is_lowered || s->own->frame->confined) && s->sys.trigger_depth == 0 &&
           s->sys.ddl_event == NULL;
}

Status restoring_enter_definer(Session *s, Oid owner)
{
    bool is_protected = false;
    TRY(runs_code_of_table(s) ? authors_is_protected(s, owner, &is_protected) : ST_OK);
    confine(s, s->sys.holds_loan || is_protected);
    return ST_OK;
}

static bool is_within_call(const Frame *f)
{
    while (f != NULL && !f->options.is_restoring_call) {
        f = f->parent;
    }
    return f != NULL;
}

Status restoring_call(Session *s, Status (*work)(void *arg), void *arg)
{
    Frame *frame = NULL;
    if (s->own->cluster.participant != NULL || !runs_code_of_table(s) || is_within_call(s->own->frame)) {
        return work(arg);
    }
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_VOLATILE, .savepoint = true, .is_restoring_call = true},
                   &frame));
    const Status st = work(arg);
    return frame_pop(frame, st == ST_OK && s->sys.holds_loan ? frame_undo(frame) : st);
}

/* Would a statement of the frame leave nothing behind? The code of a table in another group knows of no loan. */
static bool leaves_nothing(const Frame *f, const LogicalStatement *l)
{
    bool is_undone = !l->read_only && is_within_call(f);
    for (uint32_t i = 0; is_undone && i < l->n_relations; i++) {
        is_undone = l->relations[i]->placement == NULL;
    }
    return l->read_only || is_undone;
}

/* Code that has borrowed in another group calls back to the coordinator, which has not heard of the loan. */
Status restoring_admit_plan(Session *s, const LogicalStatement *l)
{
    if (!s->sys.holds_loan && runs_code_of_table(s)) {
        CatRelation *rel = NULL;
        TRY(catalog_relation(&s->cx, &s->view, s->own->access.loaded_table, &rel));
        confine(s, rel->placement != NULL);
        catalog_release(rel);
    }
    return leaves_nothing(s->own->frame, l) ? ST_OK : restoring_refuse(s, "a change of rows");
}

Status restoring_admit_table(Session *s, const CatRelation *table)
{
    bool generates = table->n_children > 0; /* they may have generated columns of their own */
    for (uint16_t i = 0; i < table->n_columns; i++) {
        generates |= table->columns[i].generated != '\0';
    }
    const Status st = generates ? catalog_check_loans(&s->cx, &s->view, table->oid, 0) : ST_OK;
    if (st != ST_INSUFFICIENT_PRIVILEGE || s->own->access.loaded_table == 0) {
        return st;
    }
    err_clear(&s->error);
    confine(s, true);
    return ST_OK;
}

static bool is_within_write(const Session *s)
{
    for (const Frame *f = s->own->frame; f->in_routine; f = f->parent) {
        const Plan *plan = f->portal != NULL ? f->portal->plan : f->plan;
        if ((f->portal != NULL && f->portal->kind != PORTAL_PLANNED) ||
            (plan != NULL && !leaves_nothing(f, plan->logical))) {
            return true;
        }
    }
    return false;
}

/* ---- lending ---- */

/* The loaded table, and those through which its rows are read or in which they end. */
typedef struct Family {
    Session *session;
    const Loan *loan;
    VEC(Oid) tables;
    bool stores_results;
} Family;

/*
 * Notes in f->stores_results whether a generated column may store what user code has read. An immutable expression
 * reads nothing if it names only columns and built-in objects, on which nothing depends.
 */
static Status note_generated(Family *f, Oid expression)
{
    Session *s = f->session;
    CatDependency *on = NULL;
    uint32_t n = 0;
    TRY(catalog_dependencies(&s->cx, &s->view, (CatAddress){cat_table_defs[CAT_pg_attrdef].oid, expression, 0}, &on,
                             &n));
    for (uint32_t i = 0; i < n; i++) {
        f->stores_results |= on[i].object.class_id != cat_table_defs[CAT_pg_class].oid;
    }
    return ST_OK;
}

static ExprVisit note_call(void *arg, const Expr *e)
{
    Family *f = arg;
    const bool calls =
        e->kind == EXPR_CALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF || e->kind == EXPR_ANY_ALL;
    f->stores_results |= calls && user_fn(e->u.call->call.fn) != NULL;
    return f->stores_results ? EXPR_STOP : EXPR_DESCEND;
}

/* An index that is being built has no dependencies yet. */
static Status note_key(Family *f, const CatIndex *key)
{
    for (uint32_t i = 0; key->computed != NULL && i <= key->n_keys; i++) {
        const Expr *e = i < key->n_keys ? key->computed->keys[i] : key->computed->predicate;
        TRY(e != NULL ? expr_walk(e, note_call, f, &f->session->error) : ST_OK);
    }
    return ST_OK;
}

static Status note_stored_results(Family *f, const CatRelation *rel, bool routes)
{
    Session *s = f->session;
    TRY(routes && rel->partitioning != NULL ? note_key(f, partition_routing_key(rel->partitioning)) : ST_OK);
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        const HeapValue key[] = {cat_oid(rel->oid), cat_int2(rel->columns[i].attnum)};
        CatRow row = {0};
        if (rel->columns[i].generated != '\0') {
            TRY(cat_find_one(&s->cx, &s->view, pg_attrdef_adrelid_adnum_index, key, ARRAY_LEN(key), &row));
        }
        TRY(row.values != NULL ? note_generated(f, cat_get_oid(&row.values[pg_attrdef_oid])) : ST_OK);
    }
    for (uint16_t i = 0; i < rel->n_indexes; i++) {
        TRY(note_key(f, &rel->indexes[i]));
    }
    return ST_OK;
}

/* Adds the table, and then all above it or all below it. */
static Status gather(Family *f, bool upwards)
{
    Session *s = f->session;
    size_t next = f->tables.n;
    bool is_noted = VEC_PUSH(&f->tables, s->own->access.loaded_table);
    for (; is_noted && next < f->tables.n; next++) {
        CatRelation *rel = NULL;
        TRY(catalog_relation(&s->cx, &s->view, f->tables.v[next], &rel));
        const uint32_t n = upwards ? rel->n_parents : rel->partitioning != NULL ? rel->n_children : 0;
        const Status st = note_stored_results(f, rel, !upwards);
        for (uint32_t i = 0; is_noted && i < n; i++) {
            is_noted = VEC_PUSH(&f->tables, upwards ? rel->parents[i] : rel->children[i]);
        }
        catalog_release(rel);
        TRY(st);
    }
    return is_noted ? ST_OK : ctx_nomem(&s->cx, f->tables.n * sizeof(Oid));
}

static Status record_all(void *arg, Ctx *cx, CatView *v)
{
    const Family *f = arg;
    for (size_t i = 0; i < f->tables.n; i++) {
        bool has = false;
        TRY(catalog_has_loan(cx, v, f->tables.v[i], f->loan, &has));
        TRY(has ? ST_OK : catalog_record_loan(cx, v, f->session->view.database, f->tables.v[i], f->loan));
    }
    return ST_OK;
}

/*
 * Records the loan for the table and its relatives, unless that is done already. It uses a transaction of its own,
 * which no exception block rolls back and which precedes the load's commit in the WAL.
 */
static Status record(Family *f)
{
    Session *s = f->session;
    bool has_all = true;
    TRY(gather(f, true));
    TRY(gather(f, false));
    for (size_t i = 0; f->stores_results && has_all && i < f->tables.n; i++) {
        TRY(catalog_has_loan(&s->cx, &s->view, f->tables.v[i], f->loan, &has_all));
    }
    if (has_all) {
        return ST_OK;
    }
    TRY(engine_transact(&s->cx, s->engine, record_all, f, NULL));
    engine_announce_definitions(s->engine, DID_DEFINE); /* other sessions ask for their privileges again */
    return ST_OK;
}

static Status awaits_grants(Session *s, const Loan *loan, bool *out_awaits)
{
    const bool is_schema = loan->attnum == LOAN_SCHEMA;
    const HeapValue key = cat_oid(loan->object);
    AclMode allowed = 0;
    CatRow row;
    TRY(cat_find_one(&s->cx, &s->view, is_schema ? pg_namespace_oid_index : pg_class_oid_index, &key, 1, &row));
    if (row.values != NULL) {
        const HeapValue *acl = is_schema ? &row.values[pg_namespace_nspacl] : &row.values[pg_class_relacl];
        const CatSecured object = {is_schema ? 'n' : 'r', loan->object, OID_ADMIN, acl};
        const AclMode wanted = is_schema ? ACL_USAGE : ACL_SELECT;
        TRY(acl->state != HEAP_PRESENT
                ? catalog_rights(&s->cx, &s->view, &object, ROLE_READONLY, wanted, &allowed, NULL)
                : ST_OK);
    }
    *out_awaits = allowed != 0;
    return ST_OK;
}

static Status lend(Ctx *cx, const Loan *loan, bool *out_is_lent)
{
    Session *s = cx->session;
    if (s == NULL || s->own->access.loaded_table == 0 || !runs_code(cx) || s->sys.trigger_depth > 0 ||
        s->sys.ddl_event != NULL || is_within_write(s)) {
        return ST_OK;
    }
    TRY(awaits_grants(s, loan, out_is_lent));
    if (!*out_is_lent) {
        return ST_OK;
    }
    Family family = {.session = s, .loan = loan, .tables.budget = &s->budget};
    confine(s, true);
    const Status st = record(&family);
    VEC_DONE(&family.tables);
    return st;
}

/* ---- loads ---- */

static const Lender LENDER = {lend, runs_code};

/* In a restore that is one transaction, the code of the next table could fetch what they hold. */
static void close_cursors_of_code(Session *s)
{
    for (Portal *p = s->own->portals.all, *next; p != NULL; p = next) {
        next = p->next;
        if (p->plan != NULL && p->plan->key.names.role != s->role && !portal_is_in_use(p)) {
            portal_close(s, p);
        }
    }
}

static void end_loans(Session *s)
{
    if (s->sys.holds_loan) {
        close_cursors_of_code(s);
        confine(s, false);
        s->own->routines.is_stale = true; /* L4 */
        s->own->names.are_old = true;
        source_cache_clear(s);
    }
}

void restoring_follow_settings(Session *s)
{
    const Str digits = setting_str(s->settings, SETTING_restoring_table);
    const bool is_given =
        server_setting(s->engine->settings, SETTING_restoring_table).s.len > 0; /* by a file, for all */
    Oid table = 0;
    if (s->sys.holds_loan) { /* a change of as_of chooses SysSession.read_only anew */
        confine(s, true);
    }
    if (s->own->cluster.participant == NULL || is_given) {
        return;
    }
    for (size_t i = 0; i < digits.len; i++) {
        table = 10 * table + (Oid)(digits.p[i] - '0');
    }
    if (table != s->own->access.loaded_table) {
        end_loans(s);
        s->own->access.loaded_table = table;
        s->view.lender = table != 0 ? &LENDER : NULL;
    }
}

/* The columns that must have a value, lest a default runs. */
static uint32_t count_given(const CatRelation *rel)
{
    uint32_t n = 0;
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        n += !rel->columns[i].dropped && rel->columns[i].generated == '\0';
    }
    return n;
}

static bool is_constant_row(const AstList *row, const CatRelation *rel)
{
    uint32_t n_defaults = 0;
    for (uint32_t i = 0; i < row->count; i++) {
        const AstTag tag = row->items[i]->tag;
        n_defaults += tag == AST_SET_TO_DEFAULT;
        if (tag != AST_CONST && tag != AST_PARAM_REF && tag != AST_SET_TO_DEFAULT) {
            return false;
        }
    }
    return row->count - n_defaults == count_given(rel);
}

static bool inserts_constants(const AstInsertStmt *q, const CatRelation *rel)
{
    const AstSelectStmt *rows = q->source != NULL ? AST_CAST(q->source, SelectStmt, SELECT_STMT) : NULL;
    bool is = rows != NULL && rows->values.count > 0 && rows->with == NULL && q->with == NULL &&
              q->returning.count == 0 && (q->on_conflict == NULL || q->on_conflict->targets.count == 0);
    for (uint32_t i = 0; is && i < rows->values.count; i++) {
        is = is_constant_row(&AST_CAST(rows->values.items[i], NodeList, NODE_LIST)->items, rel);
    }
    return is;
}

static bool is_load(const AstNode *tree, const CatRelation *rel)
{
    const bool is_plain = rel->kind == 'r' && rel->n_triggers == 0 && rel->n_rules == 0;
    switch (tree->tag) {
    case AST_COPY_STMT: {
        const AstCopyStmt *q = (const AstCopyStmt *)tree;
        return is_plain && q->is_from && q->where == NULL && q->options.count == 0 &&
               (q->columns.count == 0 || q->columns.count == count_given(rel));
    }
    case AST_INSERT_STMT: return is_plain && inserts_constants((const AstInsertStmt *)tree, rel);
    case AST_ALTER_TABLE_STMT: {
        const AstList *commands = &((const AstAlterTableStmt *)tree)->commands;
        const AstAlterTableCmd *cmd = AST_CAST(commands->items[0], AlterTableCmd, ALTER_TABLE_CMD);
        return commands->count == 1 &&
               (cmd->kind == AST_ALTER_ADD_CONSTRAINT || cmd->kind == AST_ALTER_ATTACH_PARTITION);
    }
    default: return true;
    }
}

static const AstRangeVar *target_of(const AstNode *tree)
{
    switch (tree->tag) {
    case AST_COPY_STMT: return ((const AstCopyStmt *)tree)->relation;
    case AST_INSERT_STMT: return ((const AstInsertStmt *)tree)->relation;
    case AST_INDEX_STMT: return ((const AstIndexStmt *)tree)->relation;
    case AST_ALTER_TABLE_STMT: return ((const AstAlterTableStmt *)tree)->relation;
    default: return NULL;
    }
}

/*
 * Sets *out_table to the statement's table if the statement is a load, and otherwise leaves it 0. A dump qualifies all
 * names.
 */
static Status find_load(Session *s, const AstNode *tree, Oid *out_table)
{
    const AstRangeVar *name = target_of(tree);
    CatRelation *rel = NULL;
    CatObject schema;
    Oid oid = 0;
    if (name == NULL || name->schema.p == NULL || s->own->block.state == BLOCK_FAILED ||
        !feature_is_active(s->view.catalog, FEATURE_AUTHORS)) {
        return ST_OK;
    }
    TRY(session_prepare(s));
    TRY(catalog_object_named(&s->cx, &s->view, CAT_SCHEMA, 0, name->schema, &schema));
    TRY(schema.oid != 0 && s->superuser ? catalog_relation_oid(&s->cx, &s->view, schema.oid, name->name, &oid) : ST_OK);
    if (oid == 0) {
        return ST_OK;
    }
    TRY(catalog_relation(&s->cx, &s->view, oid, &rel));
    *out_table = is_load(tree, rel) ? oid : 0;
    catalog_release(rel);
    return ST_OK;
}

static Status tell_groups(Session *s, Oid table)
{
    char text[16] = "";
    if (table != 0) {
        (void)snprintf(text, sizeof text, "%u", table);
    }
    return str_eq(setting_str(s->settings, SETTING_restoring_table), str_from(text))
               ? ST_OK
               : setting_put(s->settings, SETTING_restoring_table, str_from(text), &s->error);
}

Status restoring_note_statement(Session *s, const AstNode *tree)
{
    SessionPrivate *own = s->own;
    const bool is_on = restoring_is_on(s);
    Oid table = 0;
    if (LIKELY(!is_on && s->view.lender == NULL) || own->frame->parent != NULL || own->cluster.participant != NULL) {
        return ST_OK;
    }
    end_loans(s);
    own->access.loaded_table = 0;
    TRY(is_on && tree != NULL ? find_load(s, tree, &table) : ST_OK);
    TRY(tell_groups(s, table));
    own->access.loaded_table = table;
    s->view.lender = table != 0 ? &LENDER : NULL;
    return ST_OK;
}
