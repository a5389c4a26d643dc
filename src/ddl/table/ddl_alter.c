/*
 * ddl/table/ddl_alter.c: ALTER TABLE and its relatives.
 *
 * Subcommands run in passes, as in PostgreSQL: what is dropped first, then new columns, then what needs them. Each pass takes the
 * subcommands that belong to it in the order written.
 */
#include "catalog/define/filled.h"
#include "catalog/objects/publication.h"
#include "catalog/objects/record_domain.h"
#include "ddl/foreign/foreign.h"
#include "ddl/maintain/statistics_define.h"
#include "ddl/role/handover.h"
#include "ddl/table/alter_constraint.h"
#include "ddl/table/not_null.h"
#include "ddl/tablespace/tablespace.h"
#include "ddl/type/stored_records.h"
#include "ddl/table/typed_table.h"
#include "ddl/wrong_kind.h"
#include "expr/eval.h"
#include "expr/fold.h"
#include "parse/parse.h"
#include "ddl/ddl_int.h"
#include "ddl/table/history.h"
#include "ddl/index/index.h"
#include "ddl/trigger/table_part.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/routine/named.h"
#include "ddl/shard/place.h"
#include "ddl/shard/steps.h"
#include "session/trigger/event_trigger.h"
#include "types/text/database_bytes.h"

typedef enum Pass {
    PASS_DROP,
    PASS_TYPE,
    PASS_ADD_COLUMN,
    PASS_COLUMN,
    PASS_INDEX,
    PASS_CHECK,
    PASS_OTHER,
    PASS_COUNT
} Pass;

typedef struct Alter {
    Ddl *d;
    Oid oid;
    DdlColumn *added; /* new columns, whose constraints wait for their passes */
    uint32_t n_added;
} Alter;

static Status no_column(Alter *a, const CatRelation *rel, Str name, bool missing_ok)
{
    if (missing_ok) {
        session_notice(a->d->s, "NOTICE", ST_OK, NULL, "column \"%s\" of relation \"%s\" does not exist, skipping",
                       name.p, rel->name);
        return ST_OK;
    }
    return ddl_fail(a->d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", name.p,
                    rel->name);
}

/* ---- ADD COLUMN ---- */

/* A domain without checks takes every value but NULL. */
static const Expr *under_plain_domains(const Expr *e)
{
    while (e->kind == EXPR_DOMAIN && e->nargs == 1 && !e->u.domain->of_elements) {
        e = e->args[0];
    }
    return e;
}

/* The value of a default for rows that exist, when it is one value for all and may stand in the layout. */
static Status fill_value(Ddl *d, const CatRelation *rel, const Expr *e, const ValueType *type, HeapValue *out,
                         bool *out_known)
{
    ExprBuilder b = {d->cx, d->cx->arena, d->exec.registry};
    const Expr *folded = NULL;
    Vector v;
    *out_known = false;
    if (!expr_is_row_free(e)) {
        return ST_OK;
    }
    TRY(expr_fold(&b, d->exec.facts, under_plain_domains(e), &folded));
    if (!expr_is_const(folded) || expr_is_null_const(folded) || !vec_init(&v, (PhysType)type->phys, 1, d->cx->arena)) {
        return ST_OK;
    }
    FnCtx fx = {.cx = d->cx, .arena = d->cx->arena, .facts = d->exec.facts};
    Status st = ST_OK;
    if (vec_set_constant(&v, folded->u.value)) {
        st = vector_check_encoding(&fx, type, &v, NULL, 1);
        *out = heap_value_of(&v, 0, type);
        *out_known = true;
    }
    if (*out_known && type->phys == P_STR) { /* its bytes outlive the vector */
        const char *p = arena_copy(d->cx->arena, heap_view_ptr(&out->view), out->view.len);
        *out_known = p != NULL && heap_fill_fits(heap_newest(&rel->shape), out);
        *out = heap_string(p != NULL ? p : "", p != NULL ? out->view.len : 0);
    }
    vec_done(&v);
    return st;
}

static Status without_checks(Ddl *d, const CatRelation *rel, CatRelation *out)
{
    *out = *rel;
    out->constraints = ARENA_ARRAY(d->cx->arena, CatConstraint, rel->n_constraints + 1u);
    if (out->constraints == NULL) {
        return ctx_nomem(d->cx, rel->n_constraints * sizeof *rel->constraints);
    }
    out->n_constraints = 0;
    for (uint16_t i = 0; i < rel->n_constraints; i++) {
        if (rel->constraints[i].type != 'c') {
            out->constraints[out->n_constraints++] = rel->constraints[i];
        }
    }
    return ST_OK;
}

/* Defaults that differ from row to row, or are long: an UPDATE gives them to the rows there are. */
static Status fill_by_update(Ddl *d, const CatRelation *rel, Str column)
{
    CatRelation unchecked;
    StrBuf name;
    TRY(capture_alter(d->s, rel, FEED_REWRITTEN | CAPTURE_SILENT));
    TRY(without_checks(d, rel, &unchecked)); /* none reads the column, and old rows need not pass them */
    unchecked.n_triggers = 0; /* for users no row changes */
    unchecked.fires = (CatTriggerEvents){0};
    unchecked.publishing = NULL;
    const GivenRelations given = {&(BindGiven){.name = "t", .rel = &unchecked}, 1};
    strbuf_init(&name, d->cx->budget);
    catalog_quote(column, &name);
    const char *sql = name.failed ? NULL : ddl_text(d, "UPDATE t SET %s = DEFAULT", name.p);
    Status st = sql != NULL ? frame_query(d->s, &(FrameOptions){.over = &given}, sql, NULL, NULL, NULL)
                            : ctx_nomem(d->cx, name.len);
    strbuf_done(&name);
    return st == ST_OK ? catalog_note_filled(d->cx, d->v, rel->oid) : st;
}

/* About the NULL that the rows there are have in a new column. */
static Status domain_has_a_say(Ddl *d, const CatColumn *c, bool *out)
{
    CatDomain domain;
    TRY(catalog_has_domain(d->cx, d->v, &c->value_type, out));
    if (*out) {
        TRY(catalog_domain(d->cx, d->v, c->value_type.domain, &domain));
        *out = domain.default_text != NULL || domain.not_null || domain.n_checks > 0;
    }
    return ST_OK;
}

/* Is it NULL under casts, as in a column with a type modifier? */
static bool is_cast_null(const Expr *e)
{
    while (e->kind == EXPR_CALL && (e->u.call->is_typmod || e->u.call->relabel || e->op == EXPR_FORM_REP)) {
        e = e->args[0];
    }
    return expr_is_null_const(e);
}

/* The fill of a column without a default of its own: that of its domain, if there is one. */
static Status domain_fill(Ddl *d, const CatRelation *rel, const CatColumn *c, HeapValue *out, bool *out_known)
{
    CatDomain domain = {0};
    BindDefinition value;
    AstNode *node = NULL;
    bool has_domain = false;
    TRY(catalog_has_domain(d->cx, d->v, &c->value_type, &has_domain));
    TRY(has_domain ? catalog_domain(d->cx, d->v, c->value_type.domain, &domain) : ST_OK);
    if (domain.default_text == NULL || domain.of_elements || domain.n_checks > 0) {
        return ST_OK;
    }
    TRY(parse_expr(&parse_stored, d->cx, domain.default_text, strlen(domain.default_text), &node));
    TRY(bind_definition(d->cx, &d->expressions, NULL, c, node, &value));
    /* The domain may be another role's, whose code must not run with our rights. */
    if (value.n_routines > 0 || value.n_types > 1 || (value.n_types == 1 && value.types[0] != c->type) ||
        expr_volatility(under_plain_domains(value.expr)) != 'i') {
        return ST_OK;
    }
    return fill_value(d, rel, value.expr, &c->value_type, out, out_known);
}

STATUS ddl_add_column(Ddl *d, const CatRelation *rel, const DdlColumn *definition)
{
    const Oid table = rel->oid;
    DdlColumn c = *definition;
    BindDefinition value = {0};
    HeapValue fill = heap_null();
    bool filled = false;
    int16_t attnum;
    bool computed = c.serial || c.identity != NULL || c.generated != NULL;
    CatColumn column = {.name = (char *)(uintptr_t)c.as_new.name.p, .type = c.as_new.type, .typmod = c.as_new.typmod};
    TRY(catalog_value_type(d->cx, d->v, column.type, column.typmod, &column.value_type));
    const bool has_rows = !cat_is_foreign(rel);
    TRY(has_rows && c.default_value == NULL && !computed ? domain_fill(d, rel, &column, &fill, &filled) : ST_OK);
    if (c.default_value != NULL) {
        TRY(bind_definition(d->cx, &d->expressions, NULL, &column, c.default_value->expr, &value));
        if (!expr_is_null_const(value.expr)) {
            c.as_new.default_text = value.text;
            TRY(ddl_replays(d) || !has_rows ? ST_OK : fill_value(d, rel, value.expr, &column.value_type, &fill, &filled));
            TRY(ddl_agree_on_value(d, &column.value_type, &fill, &filled));
        }
    }
    bool not_null = c.as_new.not_null;
    c.as_new.not_null = not_null && filled;
    c.as_new.fill = filled ? &fill : NULL;
    const Oid row_type = rel->row_type;
    TRY(bodies_admit_column(d, rel, c.as_new.name));
    TRY(capture_alter(d->s, rel, 0));
    TRY(catalog_add_column(d->cx, d->v, table, &c.as_new, &attnum));
    TRY(c.inherited > 0 ? ddl_set_column_origin(d, table, attnum, c.inherited, false) : ST_OK);
    TRY(ddl_row_type_grew(d, row_type, &c.as_new));
    TRY(ddl_default_depends(d, table, attnum, &value));
    TRY(ddl_column_sequence(d, table, attnum, &c));
    if (c.generated != NULL) {
        TRY(catalog_set_generated(d->cx, d->v, table, attnum, c.generated->generated_when));
        TRY(ddl_set_generated(d, table, attnum, c.generated->expr));
    }
    TRY(ddl_again(d, table, &rel));
    TRY(ddl_tune_new_column(d, rel, &rel->columns[attnum - 1], &c));
    bool demands = false;
    TRY(domain_has_a_say(d, &rel->columns[attnum - 1], &demands));
    if (((value.expr != NULL && !is_cast_null(value.expr)) || computed || demands) && !filled && has_rows) {
        TRY(event_triggers_before_rewrite(d->s, rel, REWRITE_DEFAULT));
        TRY(ddl_agree_on_fill(d, rel, &rel->columns[attnum - 1]));
        TRY(c.serial || c.identity != NULL ? ddl_lend_numbers(d, rel, attnum) : ST_OK);
        TRY(fill_by_update(d, rel, c.as_new.name));
    }
    if (not_null) {
        TRY(ddl_set_not_null(d, rel, &rel->columns[attnum - 1], true));
    }
    return ST_OK;
}

static Status add_column(Alter *a, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    Ddl *d = a->d;
    const AstColumnDef *def = AST_CAST(cmd->def, ColumnDef, COLUMN_DEF);
    if (ddl_column(rel, def->name) != NULL) {
        if (cmd->missing_ok) {
            session_notice(d->s, "NOTICE", ST_DUPLICATE_COLUMN, NULL,
                           "column \"%s\" of relation \"%s\" already exists, skipping", def->name.p, rel->name);
            return ST_OK;
        }
        return ddl_fail(d, -1, ST_DUPLICATE_COLUMN, "column \"%s\" of relation \"%s\" already exists", def->name.p,
                        rel->name);
    }
    DdlColumn *c = &a->added[a->n_added++];
    TRY(ddl_column_definition(d, rel->name, def, c));
    TRY(ddl_add_column(d, rel, c));
    return cat_is_foreign(rel) && def->fdw_options.count > 0
               ? foreign_column_set_options(d, rel, def->name, &def->fdw_options)
               : ST_OK;
}

static Pass pass_of_constraint(const AstConstraint *c)
{
    return c->kind == AST_CONSTRAINT_CHECK || c->kind == AST_CONSTRAINT_FOREIGN ? PASS_CHECK : PASS_INDEX;
}

static Status constrain_added(Alter *a, Pass pass)
{
    for (const DdlColumn *c = a->added; c < a->added + a->n_added; c++) {
        for (unsigned i = 0; i < c->n_keys_and_checks; i++) {
            if (pass_of_constraint(c->keys_and_checks[i]) == pass) {
                TRY(ddl_add_constraint(a->d, a->oid, c->keys_and_checks[i], c->as_new.name, true));
            }
        }
    }
    return ST_OK;
}

/* ---- other subcommands ---- */

static Status drop_default(Ddl *d, Oid table, int16_t attnum)
{
    const HeapValue key[] = {cat_oid(table), cat_int2(attnum)};
    CatRow row;
    TRY(cat_find_one(d->cx, d->v, pg_attrdef_adrelid_adnum_index, key, 2, &row));
    if (row.values != NULL) {
        const CatAddress dropped = {CLASS_DEFAULT, cat_get_oid(&row.values[pg_attrdef_oid]), 0};
        TRY(event_triggers_note_dropped(d->s, dropped, true, false));
    }
    return catalog_set_default(d->cx, d->v, table, attnum, (Str){"", 0});
}

static Status set_default(Alter *a, const CatRelation *rel, const CatColumn *c, AstNode *expr)
{
    Ddl *d = a->d;
    BindDefinition def;
    if (c->identity != '\0') {
        Status st = ddl_fail(d, -1, ST_SYNTAX_ERROR, "column \"%s\" of relation \"%s\" is an identity column", c->name,
                             rel->name);
        if (expr == NULL) {
            err_hint(d->cx->err, "Use ALTER TABLE ... ALTER COLUMN ... DROP IDENTITY instead.");
        }
        return st;
    }
    if (c->generated != '\0') {
        Status st = ddl_fail(d, -1, ST_SYNTAX_ERROR, "column \"%s\" of relation \"%s\" is a generated column", c->name,
                             rel->name);
        if (expr == NULL) {
            err_hint(d->cx->err, "Use ALTER TABLE ... ALTER COLUMN ... DROP EXPRESSION instead.");
        }
        return st;
    }
    if (expr == NULL) {
        return drop_default(d, a->oid, c->attnum);
    }
    TRY(bind_definition(d->cx, &d->expressions, NULL, c, expr, &def));
    return ddl_set_default(d, a->oid, c->attnum, &def);
}

/* ---- identity ---- */

static Status add_identity(Alter *a, const CatRelation *rel, const CatColumn *c, const AstConstraint *def)
{
    Ddl *d = a->d;
    TRY(ddl_identity_type(d, c));
    const char *problem = !c->not_null              ? "must be declared NOT NULL before identity can be added"
                          : c->identity != '\0'     ? "is already an identity column"
                          : c->default_text != NULL ? "already has a default value"
                                                    : NULL;
    if (problem != NULL) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "column \"%s\" of relation \"%s\" %s", c->name,
                        rel->name, problem);
    }
    return ddl_column_sequence(d, a->oid, c->attnum, &(DdlColumn){.identity = def});
}

static Status not_identity(Alter *a, const CatRelation *rel, const CatColumn *c, bool missing_ok)
{
    if (missing_ok) {
        session_notice(a->d->s, "NOTICE", ST_OK, NULL,
                       "column \"%s\" of relation \"%s\" is not an identity column, skipping", c->name, rel->name);
        return ST_OK;
    }
    return ddl_fail(a->d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                    "column \"%s\" of relation \"%s\" is not an identity column", c->name, rel->name);
}

/* SET GENERATED ALWAYS, and the sequence's own options. */
static Status set_identity(Alter *a, const CatColumn *c, const AstList *options)
{
    Ddl *d = a->d;
    AstList others = {.items = ARENA_ARRAY(d->cx->arena, AstNode *, options->count + 1u)};
    char identity = c->identity;
    if (others.items == NULL) {
        return ctx_nomem(d->cx, options->count * sizeof *others.items);
    }
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        if (str_eq(e->name, STR_LIT("generated"))) {
            identity = (char)AST_CAST(e->arg, Const, CONST)->ival;
        } else {
            others.items[others.count++] = options->items[i];
        }
    }
    if (identity != c->identity) {
        TRY(catalog_set_identity(d->cx, d->v, a->oid, c->attnum, identity));
    }
    return others.count > 0 ? ddl_alter_identity_sequence(d, a->oid, c->attnum, &others) : ST_OK;
}

/* The sequence is a part of the column no more, and then goes. */
static Status drop_identity_sequence(Ddl *d, Oid sequence, void *column)
{
    CatAddress a = {CLASS_RELATION, sequence, 0};
    TRY(catalog_independent(d->cx, d->v, a, *(const CatAddress *)column));
    return ddl_drop_objects(d, &a, 1, false);
}

static Status drop_identity(Alter *a, const CatColumn *c)
{
    CatAddress column = {CLASS_RELATION, a->oid, c->attnum};
    TRY(catalog_set_identity(a->d->cx, a->d->v, a->oid, c->attnum, '\0'));
    return ddl_each_sequence(a->d, a->oid, c->attnum, drop_identity_sequence, &column);
}

static Status drop_not_null(Alter *a, const CatRelation *rel, const CatColumn *c)
{
    if (c->identity != '\0') {
        return ddl_fail(a->d, -1, ST_SYNTAX_ERROR, "column \"%s\" of relation \"%s\" is an identity column", c->name,
                        rel->name);
    }
    for (uint32_t i = 0; i < rel->n_constraints; i++) {
        const CatConstraint *k = &rel->constraints[i];
        for (unsigned n = 0; k->type == 'p' && n < k->n_keys; n++) {
            if (k->keys[n] == c->attnum) {
                return ddl_fail(a->d, -1, ST_INVALID_TABLE_DEFINITION, "column \"%s\" is in a primary key", c->name);
            }
        }
    }
    if (rel->replica_identity == IDENTITY_INDEX && cat_in_identity(rel, c->attnum)) {
        return ddl_fail(a->d, -1, ST_INVALID_TABLE_DEFINITION, "column \"%s\" is in index used as replica identity",
                        c->name);
    }
    return not_null_drop(a->d, rel, c);
}

static Status change_column(Alter *a, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    if (rel->index_of != 0) {
        return ddl_set_key_statistics(a->d, rel, cmd);
    }
    if (cmd->name.p == NULL) {
        return ddl_fail(a->d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot refer to non-index column by number");
    }
    const CatColumn *c = ddl_column(rel, cmd->name);
    if (c == NULL) {
        return no_column(a, rel, cmd->name, cmd->kind == AST_ALTER_DROP_COLUMN && cmd->missing_ok);
    }
    switch (cmd->kind) {
    case AST_ALTER_DROP_COLUMN: {
        CatAddress column = {CLASS_RELATION, a->oid, c->attnum};
        return ddl_drop_objects(a->d, &column, 1, cmd->behavior == AST_DROP_CASCADE);
    }
    case AST_ALTER_COLUMN_DEFAULT: return set_default(a, rel, c, cmd->def);
    case AST_ALTER_DROP_NOT_NULL: return drop_not_null(a, rel, c);
    case AST_ALTER_DROP_EXPRESSION: return ddl_drop_expression(a->d, rel, c, cmd->missing_ok);
    case AST_ALTER_ADD_IDENTITY: return add_identity(a, rel, c, AST_CAST(cmd->def, Constraint, CONSTRAINT));
    case AST_ALTER_SET_IDENTITY:
        return c->identity != '\0' ? set_identity(a, c, &AST_CAST(cmd->def, NodeList, NODE_LIST)->items)
                                   : not_identity(a, rel, c, false);
    case AST_ALTER_DROP_IDENTITY:
        return c->identity != '\0' ? drop_identity(a, c) : not_identity(a, rel, c, cmd->missing_ok);
    case AST_ALTER_SET_STATISTICS:
    case AST_ALTER_SET_OPTIONS:
    case AST_ALTER_RESET_OPTIONS:
    case AST_ALTER_SET_STORAGE:
    case AST_ALTER_SET_COMPRESSION: return ddl_tune_column(a->d, rel, c, cmd);
    default:
        return cmd->def != NULL ? not_null_add(a->d, rel, AST_CAST(cmd->def, Constraint, CONSTRAINT), cmd->name, true)
                                : ddl_set_not_null(a->d, rel, c, true);
    }
}

static Status drop_constraint(Alter *a, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    const CatConstraint *c = ddl_constraint_named(rel, cmd->name);
    if (c != NULL && c->type == 'f') { /* checks may be pending on the referenced side */
        const CatRelation *parent;
        TRY(ddl_again(a->d, c->ref_table, &parent));
        TRY(ddl_not_in_use(a->d, parent, "ALTER TABLE"));
    }
    if (c != NULL) {
        CatAddress constraint = {CLASS_CONSTRAINT, c->oid, 0};
        return ddl_drop_objects(a->d, &constraint, 1, cmd->behavior == AST_DROP_CASCADE);
    }
    if (cmd->missing_ok) {
        session_notice(a->d->s, "NOTICE", ST_OK, NULL, "constraint \"%s\" of relation \"%s\" does not exist, skipping",
                       cmd->name.p, rel->name);
        return ST_OK;
    }
    return ddl_fail(a->d, -1, ST_UNDEFINED_OBJECT, "constraint \"%s\" of relation \"%s\" does not exist", cmd->name.p,
                    rel->name);
}

static Status validate_constraint(Alter *a, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    const CatConstraint *c = ddl_constraint_named(rel, cmd->name);
    if (c == NULL) {
        return ddl_fail(a->d, -1, ST_UNDEFINED_OBJECT, "constraint \"%s\" of relation \"%s\" does not exist",
                        cmd->name.p, rel->name);
    }
    return c->type == 'f' || c->type == 'c'
               ? ddl_validate_constraint(a->d, a->oid, c)
               : ddl_fail(a->d, -1, ST_WRONG_OBJECT_TYPE,
                          "constraint \"%s\" of relation \"%s\" is not a foreign key or check constraint", cmd->name.p,
                          rel->name);
}

static Status give_sequence(Ddl *d, Oid sequence, void *owner)
{
    return catalog_set_owner(d->cx, d->v, sequence, *(const Oid *)owner);
}

static Status change_owner(Alter *a, const CatRelation *rel, const AstRoleSpec *spec)
{
    Oid owner;
    TRY(ddl_role(a->d, spec, &owner));
    if (owner == rel->owner) {
        return ST_OK;
    }
    TRY(ddl_may_give_in(a->d, owner, rel->schema));
    TRY(handover_object(a->d, (CatAddress){CLASS_RELATION, a->oid, 0}, rel->owner, owner));
    TRY(ddl_each_sequence(a->d, a->oid, 0, give_sequence, &owner));
    return catalog_set_owner(a->d->cx, a->d->v, a->oid, owner);
}

static Pass pass_of(const AstAlterTableCmd *cmd)
{
    switch (cmd->kind) {
    case AST_ALTER_DROP_COLUMN:
    case AST_ALTER_DROP_CONSTRAINT:
    case AST_ALTER_DROP_EXPRESSION:
    case AST_ALTER_DROP_IDENTITY:
    case AST_ALTER_DROP_NOT_NULL: return PASS_DROP;
    case AST_ALTER_ALTER_COLUMN_TYPE: return PASS_TYPE;
    case AST_ALTER_ADD_COLUMN: return PASS_ADD_COLUMN;
    case AST_ALTER_COLUMN_DEFAULT: return cmd->def == NULL ? PASS_DROP : PASS_CHECK;
    case AST_ALTER_SET_EXPRESSION:
    case AST_ALTER_SET_NOT_NULL: return PASS_COLUMN;
    case AST_ALTER_ADD_CONSTRAINT: return pass_of_constraint(AST_CAST(cmd->def, Constraint, CONSTRAINT));
    default: return PASS_OTHER;
    }
}

static Status cluster_on(Alter *a, const CatRelation *rel, Str name)
{
    const CatIndex *index = NULL;
    TRY(ddl_index_to_cluster(a->d, rel, name, &index));
    return catalog_flag_index(a->d->cx, a->d->v, rel, pg_index_indisclustered, index->oid);
}

static Status run_command(Alter *a, const AstAlterTableCmd *cmd)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(a->d, a->oid, &rel));
    TRY(capture_alter(a->d->s, rel, 0));
    switch (cmd->kind) {
    case AST_ALTER_ADD_COLUMN: return add_column(a, rel, cmd);
    case AST_ALTER_DROP_COLUMN:
    case AST_ALTER_COLUMN_DEFAULT:
    case AST_ALTER_DROP_NOT_NULL:
    case AST_ALTER_DROP_EXPRESSION:
    case AST_ALTER_ADD_IDENTITY:
    case AST_ALTER_SET_IDENTITY:
    case AST_ALTER_DROP_IDENTITY:
    case AST_ALTER_SET_STATISTICS:
    case AST_ALTER_SET_OPTIONS:
    case AST_ALTER_RESET_OPTIONS:
    case AST_ALTER_SET_STORAGE:
    case AST_ALTER_SET_COMPRESSION:
    case AST_ALTER_SET_NOT_NULL: return change_column(a, rel, cmd);
    case AST_ALTER_ADD_CONSTRAINT:
        return ddl_add_constraint(a->d, a->oid, AST_CAST(cmd->def, Constraint, CONSTRAINT), (Str){0}, true);
    case AST_ALTER_DROP_CONSTRAINT: return drop_constraint(a, rel, cmd);
    case AST_ALTER_VALIDATE_CONSTRAINT: return validate_constraint(a, rel, cmd);
    case AST_ALTER_ALTER_CONSTRAINT: return ddl_alter_constraint(a->d, rel, AST_CAST(cmd->def, Constraint, CONSTRAINT));
    case AST_ALTER_CHANGE_OWNER: return change_owner(a, rel, cmd->new_owner);
    case AST_ALTER_SET_REL_OPTIONS:
    case AST_ALTER_RESET_REL_OPTIONS:
        TRY(ddl_refuse_placement_options(a->d, rel->kind, &AST_CAST(cmd->def, NodeList, NODE_LIST)->items));
        return ddl_set_options(a->d, a->oid, rel->kind, &AST_CAST(cmd->def, NodeList, NODE_LIST)->items,
                               cmd->kind == AST_ALTER_RESET_REL_OPTIONS);
    case AST_ALTER_SET_TABLE_SPACE: return tablespace_move(a->d, a->oid, cmd->name);
    case AST_ALTER_SET_ACCESS_METHOD: return ddl_check_table_method(a->d, cmd->name);
    case AST_ALTER_SET_LOGGED: return ddl_set_persistence(a->d, rel, 'p');
    case AST_ALTER_SET_UNLOGGED: return ddl_set_persistence(a->d, rel, 'u');
    case AST_ALTER_CLUSTER_ON: return cluster_on(a, rel, cmd->name);
    case AST_ALTER_DROP_CLUSTER: return catalog_flag_index(a->d->cx, a->d->v, rel, pg_index_indisclustered, 0);
    case AST_ALTER_REPLICA_IDENTITY:
        return ddl_replica_identity(a->d, rel, AST_CAST(cmd->def, ReplicaIdentity, REPLICA_IDENTITY));
    case AST_ALTER_ENABLE_TRIG:
    case AST_ALTER_ENABLE_ALWAYS_TRIG:
    case AST_ALTER_ENABLE_REPLICA_TRIG:
    case AST_ALTER_DISABLE_TRIG:
    case AST_ALTER_ENABLE_TRIG_ALL:
    case AST_ALTER_DISABLE_TRIG_ALL:
    case AST_ALTER_ENABLE_TRIG_USER:
    case AST_ALTER_DISABLE_TRIG_USER: return ddl_enable_triggers(a->d, rel, cmd, !a->d->only);
    case AST_ALTER_ENABLE_ROW_SECURITY:
    case AST_ALTER_DISABLE_ROW_SECURITY:
    case AST_ALTER_FORCE_ROW_SECURITY:
    case AST_ALTER_NO_FORCE_ROW_SECURITY: return ddl_set_row_security(a->d, rel, cmd->kind);
    case AST_ALTER_ADD_OF: return typed_table_set(a->d, a->oid, AST_CAST(cmd->def, TypeName, TYPE_NAME));
    case AST_ALTER_DROP_OF: return typed_table_set(a->d, a->oid, NULL);
    case AST_ALTER_DROP_OIDS: return ST_OK; /* SET WITHOUT OIDS: there are none, in PostgreSQL 15 neither */
    case AST_ALTER_ENABLE_RULE:
    case AST_ALTER_ENABLE_ALWAYS_RULE:
    case AST_ALTER_ENABLE_REPLICA_RULE:
    case AST_ALTER_DISABLE_RULE: return ddl_enable_rule(a->d, rel, cmd);
    case AST_ALTER_GENERIC_OPTIONS:
        return foreign_table_set_options(a->d, rel, &AST_CAST(cmd->def, NodeList, NODE_LIST)->items);
    case AST_ALTER_ALTER_COLUMN_GENERIC_OPTIONS:
        return foreign_column_set_options(a->d, rel, cmd->name, &AST_CAST(cmd->def, NodeList, NODE_LIST)->items);
    default: return ddl_unsupported(a->d, -1, "this form of ALTER TABLE");
    }
}

STATUS ddl_alter_one(Ddl *d, Oid table, const AstAlterTableCmd *cmd)
{
    ASSERT(cmd->kind != AST_ALTER_ADD_COLUMN);
    return run_command(&(Alter){.d = d, .oid = table}, cmd);
}

static Status run_with_children(Alter *a, const DdlTables *tables, const AstAlterTableCmd *written)
{
    const CatRelation *rel = NULL;
    AstAlterTableCmd cmd = *written;
    bool done = false;
    TRY(ddl_again(a->d, a->oid, &rel));
    TRY(not_null_alter(a->d, tables, rel, &cmd, &done));
    if (done) {
        return ST_OK;
    }
    TRY(ddl_before_subcommand(a->d, tables, rel, &cmd, &done));
    TRY(done ? ST_OK : run_command(a, &cmd));
    return ddl_after_subcommand(a->d, tables, rel, &cmd);
}

static Status run_passes(Ddl *d, const CatRelation *rel, const AstAlterTableStmt *q, LockMode mode)
{
    DdlTables tables;
    Alter a = {.d = d, .oid = rel->oid, .added = ARENA_ARRAY(d->cx->arena, DdlColumn, q->commands.count + 1u)};
    if (a.added == NULL) {
        return ctx_nomem(d->cx, q->commands.count * sizeof *a.added);
    }
    d->expressions.text = NULL;
    d->only = !q->relation->inherit;
    TRY(ddl_altered_tables(d, rel, &q->commands, mode, &tables));
    for (unsigned pass = 0; pass < PASS_COUNT; pass++) {
        TRY(pass == PASS_TYPE ? ddl_alter_types_of_all(d, &tables, &q->commands) : constrain_added(&a, (Pass)pass));
        for (uint32_t i = 0; i < q->commands.count && pass != PASS_TYPE; i++) {
            const AstAlterTableCmd *cmd = AST_CAST(q->commands.items[i], AlterTableCmd, ALTER_TABLE_CMD);
            TRY(pass_of(cmd) == pass ? run_with_children(&a, &tables, cmd) : ST_OK);
        }
    }
    return ST_OK;
}

/* ---- the statement ---- */

static bool index_takes(const AstNode *n)
{
    const AstAlterTableCmd *cmd = AST_CAST(n, AlterTableCmd, ALTER_TABLE_CMD);
    return cmd->kind == AST_ALTER_SET_REL_OPTIONS || cmd->kind == AST_ALTER_RESET_REL_OPTIONS ||
           cmd->kind == AST_ALTER_SET_TABLE_SPACE || cmd->kind == AST_ALTER_SET_STATISTICS;
}

STATUS ddl_open_or_skip(Ddl *d, const AstRangeVar *rv, bool missing_ok, LockMode mode, const CatRelation **out_rel)
{
    Oid oid;
    bool no_schema;
    *out_rel = NULL;
    TRY(ddl_lookup(d, rv->schema, rv->name, &oid, &no_schema));
    if (missing_ok && oid == 0) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "relation \"%s\" does not exist, skipping", rv->name.p);
        return ST_OK;
    }
    return ddl_open_owned(d, rv, mode, out_rel);
}

static Status own_index(Ddl *d, const CatRelation *rel)
{
    const CatRelation *table = NULL;
    if (rel->kind != 'i') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not an index", rel->name);
    }
    TRY(ddl_must_own(d, rel->oid, rel->owner, "index", rel->name));
    TRY(ddl_again(d, rel->index_of, &table));
    return ddl_own_relation(d, table);
}

/* ALTER SEQUENCE ... OWNER TO, also as ALTER TABLE. */
static Status alter_sequence(Ddl *d, const CatRelation *rel, const AstList *commands)
{
    CatDependency owner;
    Alter a = {.d = d, .oid = rel->oid};
    TRY(ddl_own_relation(d, rel));
    TRY(ddl_sequence_owner(d, rel->oid, &owner));
    for (uint32_t i = 0; i < commands->count; i++) {
        const AstAlterTableCmd *cmd = AST_CAST(commands->items[i], AlterTableCmd, ALTER_TABLE_CMD);
        if (cmd->kind == AST_ALTER_SET_LOGGED || cmd->kind == AST_ALTER_SET_UNLOGGED) {
            TRY(ddl_again(d, rel->oid, &rel));
            TRY(ddl_set_persistence(d, rel, cmd->kind == AST_ALTER_SET_LOGGED ? 'p' : 'u'));
            continue;
        }
        if (cmd->kind != AST_ALTER_CHANGE_OWNER) {
            return ddl_refuse_action(d, rel, cmd->kind);
        }
        Oid new_owner;
        TRY(ddl_role(d, cmd->new_owner, &new_owner));
        if (owner.type != '\0' && new_owner != rel->owner) { /* it has its table's */
            const CatRelation *table = NULL;
            TRY(ddl_again(d, owner.object.oid, &table));
            Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot change owner of sequence \"%s\"", rel->name);
            err_detail(d->cx->err, "Sequence \"%s\" is linked to table \"%s\".", rel->name, table->name);
            return st;
        }
        TRY(change_owner(&a, rel, cmd->new_owner));
    }
    return ST_OK;
}

/* A table, or a view or a foreign table, which have fewer of the subcommands. */
static Status own_altered(Ddl *d, const CatRelation *rel, const AstList *commands)
{
    if (rel->kind != 'v' && rel->kind != 'm' && !cat_is_foreign(rel)) {
        return ddl_own_table(d, rel);
    }
    TRY(ddl_own_relation(d, rel));
    for (uint32_t i = 0; i < commands->count; i++) {
        const AstAlterTableCmd *cmd = AST_CAST(commands->items[i], AlterTableCmd, ALTER_TABLE_CMD);
        TRY(cat_is_foreign(rel) ? foreign_table_takes(d, rel, cmd) : ddl_view_takes(d, rel, cmd));
    }
    return ST_OK;
}

/* Options that change what statements may do wait for those that run. */
static LockMode lock_of_options(const AstList *options)
{
    static const char *const strong[] = {"security_barrier", "security_invoker", "check_option", "user_catalog_table",
                                         "history"};
    for (uint32_t i = 0; i < options->count; i++) {
        for (unsigned k = 0; k < ARRAY_LEN(strong); k++) {
            if (str_eq(AST_CAST(options->items[i], DefElem, DEF_ELEM)->name, str_from(strong[k]))) {
                return LOCK_ACCESS_EXCLUSIVE;
            }
        }
    }
    return LOCK_SHARE_UPDATE_EXCLUSIVE;
}

/* As weak as the change allows (AlterTableGetLockLevel): what takes long, checking the rows that are there, keeps nobody from reading them. */
static LockMode lock_of(const AstAlterTableCmd *cmd)
{
    switch (cmd->kind) {
    case AST_ALTER_SET_REL_OPTIONS:
    case AST_ALTER_RESET_REL_OPTIONS: return lock_of_options(&AST_CAST(cmd->def, NodeList, NODE_LIST)->items);
    case AST_ALTER_SET_OPTIONS:
    case AST_ALTER_RESET_OPTIONS:
    case AST_ALTER_CLUSTER_ON:
    case AST_ALTER_DROP_CLUSTER:
    case AST_ALTER_SET_STATISTICS:
    case AST_ALTER_ATTACH_PARTITION:
    case AST_ALTER_DETACH_PARTITION_FINALIZE:
    case AST_ALTER_VALIDATE_CONSTRAINT: return LOCK_SHARE_UPDATE_EXCLUSIVE;
    case AST_ALTER_DETACH_PARTITION:
        return AST_CAST(cmd->def, PartitionCmd, PARTITION_CMD)->concurrent ? LOCK_SHARE_UPDATE_EXCLUSIVE
                                                                           : LOCK_ACCESS_EXCLUSIVE;
    case AST_ALTER_ENABLE_TRIG:
    case AST_ALTER_ENABLE_ALWAYS_TRIG:
    case AST_ALTER_ENABLE_REPLICA_TRIG:
    case AST_ALTER_DISABLE_TRIG:
    case AST_ALTER_ENABLE_TRIG_ALL:
    case AST_ALTER_DISABLE_TRIG_ALL:
    case AST_ALTER_ENABLE_TRIG_USER:
    case AST_ALTER_DISABLE_TRIG_USER: return LOCK_SHARE_ROW_EXCLUSIVE;
    case AST_ALTER_ADD_CONSTRAINT:
        return AST_CAST(cmd->def, Constraint, CONSTRAINT)->kind == AST_CONSTRAINT_FOREIGN ? LOCK_SHARE_ROW_EXCLUSIVE
                                                                                          : LOCK_ACCESS_EXCLUSIVE;
    default: return LOCK_ACCESS_EXCLUSIVE;
    }
}

/* Returns the kind of relation that ALTER VIEW, MATERIALIZED VIEW or FOREIGN TABLE demands, and 0 for other statements. */
static char demanded_kind(AstObjectKind kind)
{
    return kind == AST_OBJECT_VIEW ? 'v' : kind == AST_OBJECT_MATVIEW ? 'm' : kind == AST_OBJECT_FOREIGN_TABLE ? 'f' : '\0';
}

STATUS ddl_alter_table(Ddl *d, const AstAlterTableStmt *q)
{
    LockMode mode = LOCK_SHARE_UPDATE_EXCLUSIVE;
    const CatRelation *rel = NULL;
    bool for_index = true, index = q->object_kind == AST_OBJECT_INDEX;
    if (q->object_kind == AST_OBJECT_TYPE) {
        return ddl_alter_attributes(d, q);
    }
    const char demanded = demanded_kind(q->object_kind);
    if (!index && demanded == '\0' && q->object_kind != AST_OBJECT_TABLE && q->object_kind != AST_OBJECT_SEQUENCE) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "altering a %s is not supported",
                        ast_object_name(q->object_kind));
    }
    for (uint32_t i = 0; i < q->commands.count; i++) {
        LockMode needed = lock_of(AST_CAST(q->commands.items[i], AlterTableCmd, ALTER_TABLE_CMD));
        for_index &= index_takes(q->commands.items[i]);
        mode = needed > mode ? needed : mode;
    }
    TRY(ddl_open_or_skip(d, q->relation, q->missing_ok, mode, &rel));
    if (rel == NULL) {
        return ST_OK;
    }
    TRY(typed_table_admit(d, rel->oid, &q->commands));
    if (rel->kind == 'i' && !for_index) {
        const AstAlterTableCmd *cmd = AST_CAST(q->commands.items[0], AlterTableCmd, ALTER_TABLE_CMD);
        return cmd->kind == AST_ALTER_ATTACH_PARTITION && index
                   ? ddl_attach_index(d, rel, AST_CAST(cmd->def, PartitionCmd, PARTITION_CMD)->name)
                   : ddl_refuse_action(d, rel, cmd->kind);
    }
    if (rel->kind == 'S') {
        return alter_sequence(d, rel, &q->commands);
    }
    if (q->object_kind == AST_OBJECT_SEQUENCE) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", rel->name);
    }
    if (demanded != '\0' && rel->kind != demanded) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a %s", rel->name, ast_object_name(q->object_kind));
    }
    TRY(rel->kind == 'i' || index ? own_index(d, rel) : own_altered(d, rel, &q->commands));
    TRY(ddl_not_in_use(d, rel, "ALTER TABLE"));
    TRY(ddl_persistence_once(d, &q->commands));
    return run_passes(d, rel, q, mode);
}

/* ---- RENAME ---- */

typedef struct RenameRefs {
    Str from, to;
} RenameRefs;

/* In a stored CHECK columns stand by their bare names. */
static Status rename_refs(void *arg, AstNode *n)
{
    const RenameRefs *r = arg;
    if (n->tag == AST_COLUMN_REF) {
        AstNames *names = &((AstColumnRef *)n)->names;
        if (names->count == 1 && str_eq(names->items[0], r->from)) {
            names->items[0] = r->to;
        }
    }
    return ast_each_child(n, rename_refs, arg);
}

static Status rename_in_checks(Ddl *d, const CatRelation *old, const CatColumn *c, Str name)
{
    const CatRelation *now = NULL;
    RenameRefs refs = {str_from(c->name), name};
    TRY(ddl_again(d, old->oid, &now));
    for (uint32_t i = 0; i < old->n_constraints; i++) {
        const CatConstraint *k = &old->constraints[i];
        AstNode *n = NULL;
        bool names_it = false;
        for (unsigned j = 0; j < k->n_keys; j++) {
            names_it |= k->keys[j] == c->attnum;
        }
        if (k->type != 'c' || !names_it) {
            continue;
        }
        TRY(parse_expr(&parse_stored, d->cx, k->text, strlen(k->text), &n));
        TRY(rename_refs(&refs, n));
        TRY(ddl_store_check(d, now, k, n, false));
    }
    return ST_OK;
}

/* The expressions of generated columns name others as checks do. */
static Status rename_in_generated(Ddl *d, const CatRelation *old, const CatColumn *c, Str name)
{
    RenameRefs refs = {str_from(c->name), name};
    const CatRelation *now = NULL;
    d->expressions.text = NULL;
    TRY(ddl_again(d, old->oid, &now));
    for (uint16_t i = 0; i < old->n_columns; i++) {
        const CatColumn *g = &old->columns[i];
        AstNode *n = NULL;
        BindDefinition def;
        if (g->generated == '\0' || g->dropped) {
            continue;
        }
        TRY(parse_expr(&parse_stored, d->cx, g->default_text, strlen(g->default_text), &n));
        TRY(rename_refs(&refs, n));
        TRY(ddl_generated_value(d, now, &now->columns[i], n, &d->expressions, &def));
        TRY(catalog_reword_default(d->cx, d->v, old->oid, g->attnum, def.text));
    }
    return ST_OK;
}

static Status rename_column(Ddl *d, const CatRelation *rel, const AstRenameStmt *q)
{
    const CatColumn *c = ddl_column(rel, q->old_name);
    if (c == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", q->old_name.p);
    }
    if (ddl_column(rel, q->new_name) != NULL) {
        return ddl_fail(d, -1, ST_DUPLICATE_COLUMN, "column \"%s\" of relation \"%s\" already exists", q->new_name.p,
                        rel->name);
    }
    TRY(typed_table_refuse(d, rel->oid, "rename column of"));
    TRY(bodies_release_name(d, (CatAddress){CLASS_RELATION, rel->oid, 0}, q->old_name));
    TRY(bodies_admit_column(d, rel, q->new_name));
    TRY(capture_alter(d->s, rel, 0));
    TRY(catalog_rename_column(d->cx, d->v, rel->oid, c->attnum, q->new_name));
    TRY(rename_in_checks(d, rel, c, q->new_name));
    TRY(ddl_reword_statistics(d, rel->oid, rename_refs, &(RenameRefs){q->old_name, q->new_name}));
    TRY(rename_in_generated(d, rel, c, q->new_name));
    return stored_records_reindex(d, rel->row_type);
}

/* A constraint and its index have one name. */
static Status rename_constraint(Ddl *d, const CatRelation *rel, const CatConstraint *c, Str name)
{
    TRY(bodies_release_name(d, (CatAddress){CLASS_RELATION, rel->oid, 0}, str_from(c->name)));
    TRY(not_null_release_name(d, rel->oid, name));
    if (c->index != 0 && c->type != 'f') {
        TRY(catalog_rename_relation(d->cx, d->v, c->index, name));
    }
    return catalog_rename_constraint(d->cx, d->v, rel->oid, c->oid, name);
}

static Status rename_table_constraint(Ddl *d, const CatRelation *rel, const AstRenameStmt *q)
{
    const CatConstraint *c = ddl_constraint_named(rel, q->old_name);
    return c != NULL ? rename_constraint(d, rel, c, q->new_name)
                     : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "constraint \"%s\" for table \"%s\" does not exist",
                                q->old_name.p, rel->name);
}

static Status rename_part(Ddl *d, const CatRelation *rel, const AstRenameStmt *q)
{
    DdlTables tables;
    bool done = false;
    if (q->kind == AST_OBJECT_COLUMN) {
        TRY(not_null_keep_names(d, rel, rel->oid));
    } else {
        TRY(not_null_rename(d, rel, q, &done));
    }
    if (done) {
        return ST_OK;
    }
    TRY(ddl_renamed_tables(d, rel, q, &tables));
    for (uint32_t i = 0; i < tables.n; i++) {
        TRY(q->kind == AST_OBJECT_COLUMN ? rename_column(d, tables.v[i], q) : rename_table_constraint(d, tables.v[i], q));
    }
    return ST_OK;
}

/* Whoever gives a relation another name must be able to make one in its schema. */
static Status rename_whole(Ddl *d, const CatRelation *rel, Str name)
{
    TRY(ddl_may_create_in(d, rel->schema));
    TRY(bodies_release_name(d, (CatAddress){CLASS_RELATION, rel->oid, 0}, str_from(rel->name)));
    TRY(capture_alter(d->s, rel, 0));
    TRY(not_null_keep_names(d, rel, rel->oid));
    return catalog_rename_relation(d->cx, d->v, rel->oid, name);
}

static Status rename_index(Ddl *d, const CatRelation *index, Str name)
{
    const CatRelation *table = NULL;
    TRY(own_index(d, index));
    TRY(ddl_may_create_in(d, index->schema));
    TRY(ddl_again(d, index->index_of, &table));
    for (uint32_t i = 0; i < table->n_constraints; i++) {
        if (table->constraints[i].index == index->oid && table->constraints[i].type != 'f') {
            return rename_constraint(d, table, &table->constraints[i], name);
        }
    }
    return catalog_rename_relation(d->cx, d->v, index->oid, name);
}

static Status rename_relation(Ddl *d, const AstRenameStmt *q)
{
    const CatRelation *rel = NULL;
    LockMode mode = q->kind == AST_OBJECT_INDEX ? LOCK_SHARE_UPDATE_EXCLUSIVE : LOCK_ACCESS_EXCLUSIVE;
    TRY(ddl_open_or_skip(d, q->relation, q->missing_ok, mode, &rel));
    if (rel == NULL) {
        return ST_OK;
    }
    if (rel->kind == 'i' && (q->kind == AST_OBJECT_INDEX || q->kind == AST_OBJECT_TABLE)) {
        return rename_index(d, rel, q->new_name);
    }
    if (q->kind == AST_OBJECT_INDEX) {
        return own_index(d, rel); /* it is none: says so */
    }
    if (q->kind == AST_OBJECT_SEQUENCE && rel->kind != 'S') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", rel->name);
    }
    if (rel->kind == 'S' && (q->kind == AST_OBJECT_SEQUENCE || q->kind == AST_OBJECT_TABLE)) {
        TRY(ddl_own_relation(d, rel));
        return rename_whole(d, rel, q->new_name);
    }
    bool view = rel->kind == 'v' || rel->kind == 'm';
    if (demanded_kind(q->kind) != '\0' && rel->kind != demanded_kind(q->kind)) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a %s", rel->name, ast_object_name(q->kind));
    }
    TRY(view && q->kind != AST_OBJECT_TABCONSTRAINT ? ddl_own_relation(d, rel) : ddl_own_table_or_foreign(d, rel));
    bool whole = q->kind == AST_OBJECT_TABLE || demanded_kind(q->kind) != '\0';
    return whole ? rename_whole(d, rel, q->new_name) : rename_part(d, rel, q);
}

static Status rename_schema(Ddl *d, Str old_name, Str new_name)
{
    CatObject o, other;
    CatRow row;
    TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, old_name, &o));
    if (o.oid == 0) {
        return ddl_fail(d, -1, ST_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", old_name.p);
    }
    TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, new_name, &other));
    if (other.oid != 0) {
        return ddl_fail(d, -1, ST_DUPLICATE_SCHEMA, "schema \"%s\" already exists", new_name.p);
    }
    TRY(ddl_must_own(d, o.oid, o.owner, "schema", o.name));
    if (new_name.len >= 3 && memcmp(new_name.p, "pg_", 3) == 0) {
        Status st = ddl_fail(d, -1, ST_RESERVED_NAME, "unacceptable schema name \"%s\"", new_name.p);
        err_detail(d->cx->err, "The prefix \"pg_\" is reserved for system schemas.");
        return st;
    }
    HeapValue key = cat_oid(o.oid);
    TRY(ddl_lock_object(d, CAT_SCHEMA, o.oid, LOCK_ACCESS_EXCLUSIVE)); /* An extension's script may be using the name. */
    TRY(bodies_release_name(d, (CatAddress){CLASS_NAMESPACE, o.oid, 0}, old_name));
    TRY(cat_find_one(d->cx, d->v, pg_namespace_oid_index, &key, 1, &row));
    if (row.values == NULL) { /* It was dropped while we waited. */
        return ddl_fail(d, -1, ST_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", old_name.p);
    }
    session_types_changed(d->s); /* all plans go: their qualified names may mean something else now */
    const CatSet set = {pg_namespace_nspname, cat_str(new_name)};
    return cat_set(d->cx, d->v, CAT_pg_namespace, &row, &set, 1);
}

STATUS ddl_rename(Ddl *d, const AstRenameStmt *q)
{
    const char *tag = q->kind == AST_OBJECT_INDEX                                         ? "ALTER INDEX"
                      : q->kind == AST_OBJECT_SEQUENCE                                    ? "ALTER SEQUENCE"
                      : q->kind == AST_OBJECT_VIEW || q->relation_kind == AST_OBJECT_VIEW ? "ALTER VIEW"
                      : q->kind == AST_OBJECT_MATVIEW || q->relation_kind == AST_OBJECT_MATVIEW
                          ? "ALTER MATERIALIZED VIEW"
                      : q->kind == AST_OBJECT_FOREIGN_TABLE || q->relation_kind == AST_OBJECT_FOREIGN_TABLE
                          ? "ALTER FOREIGN TABLE"
                      : q->kind == AST_OBJECT_SCHEMA                                        ? "ALTER SCHEMA"
                      : q->kind == AST_OBJECT_DATABASE                                      ? "ALTER DATABASE"
                      : q->kind == AST_OBJECT_ROLE                                          ? "ALTER ROLE"
                      : q->kind == AST_OBJECT_TYPE || q->kind == AST_OBJECT_ATTRIBUTE       ? "ALTER TYPE"
                      : q->kind == AST_OBJECT_DOMAIN || q->kind == AST_OBJECT_DOMCONSTRAINT ? "ALTER DOMAIN"
                                                                                            : "ALTER TABLE";
    ddl_tag(d->tag, tag);
    switch (q->kind) {
    case AST_OBJECT_TABLE:
    case AST_OBJECT_VIEW:
    case AST_OBJECT_MATVIEW:
    case AST_OBJECT_FOREIGN_TABLE:
    case AST_OBJECT_INDEX:
    case AST_OBJECT_SEQUENCE:
    case AST_OBJECT_COLUMN:
    case AST_OBJECT_TABCONSTRAINT: return rename_relation(d, q);
    case AST_OBJECT_SCHEMA: return rename_schema(d, q->old_name, q->new_name);
    case AST_OBJECT_DATABASE: return database_rename(d, q->old_name, q->new_name);
    case AST_OBJECT_ROLE: return role_rename(d, q->old_name, q->new_name);
    case AST_OBJECT_TYPE:
    case AST_OBJECT_DOMAIN:
        return ddl_rename_type(d, &AST_CAST(q->object, Name, NAME)->names, q->kind == AST_OBJECT_DOMAIN, q->new_name);
    case AST_OBJECT_ATTRIBUTE: return ddl_rename_attribute(d, q);
    case AST_OBJECT_DOMCONSTRAINT:
        return ddl_rename_domain_constraint(d, &AST_CAST(q->object, Name, NAME)->names, q->old_name, q->new_name);
    default:
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "renaming a %s is not supported", ast_object_name(q->kind));
    }
}

/* ---- OWNER TO, of what is no table ---- */

STATUS ddl_set_schema_owner(Ddl *d, Oid schema, Oid owner)
{
    CatRow row;
    HeapValue key = cat_oid(schema);
    TRY(cat_find_one(d->cx, d->v, pg_namespace_oid_index, &key, 1, &row));
    if (cat_get_oid(&row.values[pg_namespace_nspowner]) != owner) {
        TRY(catalog_may_use_object(d->cx, d->v, CAT_DATABASE, d->v->database, ACL_CREATE));
    }
    CatSet sets[] = {{pg_namespace_nspowner, cat_oid(owner)}, {pg_namespace_nspacl, row.values[pg_namespace_nspacl]}};
    TRY(acl_change_owner(d->cx, d->v, cat_get_oid(&row.values[pg_namespace_nspowner]), owner, &sets[1].value));
    return cat_set(d->cx, d->v, CAT_pg_namespace, &row, sets, ARRAY_LEN(sets));
}

static Status set_schema_owner(Ddl *d, Str name, Oid owner)
{
    CatObject o;
    TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, name, &o));
    if (o.oid == 0) {
        return ddl_fail(d, -1, ST_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", name.p);
    }
    TRY(ddl_must_own(d, o.oid, o.owner, "schema", o.name));
    TRY(ddl_may_give_to(d, owner));
    return ddl_set_schema_owner(d, o.oid, owner);
}

STATUS ddl_alter_owner(Ddl *d, const AstAlterOwnerStmt *q)
{
    Oid owner;
    if (q->kind != AST_OBJECT_SCHEMA && q->kind != AST_OBJECT_DATABASE && q->kind != AST_OBJECT_TYPE &&
        q->kind != AST_OBJECT_DOMAIN) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "changing the owner of a %s is not supported",
                        ast_object_name(q->kind));
    }
    const AstNames *names = &AST_CAST(q->object, Name, NAME)->names;
    ddl_tag(d->tag, q->kind == AST_OBJECT_SCHEMA   ? "ALTER SCHEMA"
                    : q->kind == AST_OBJECT_TYPE   ? "ALTER TYPE"
                    : q->kind == AST_OBJECT_DOMAIN ? "ALTER DOMAIN"
                                                   : "ALTER DATABASE");
    TRY(ddl_role(d, q->new_owner, &owner));
    if (q->kind == AST_OBJECT_TYPE || q->kind == AST_OBJECT_DOMAIN) {
        return ddl_set_type_owner(d, names, q->kind == AST_OBJECT_DOMAIN, owner);
    }
    return q->kind == AST_OBJECT_SCHEMA ? set_schema_owner(d, names->items[0], owner)
                                        : database_set_owner(d, names->items[0], owner);
}
