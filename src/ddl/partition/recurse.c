/*
 * ddl/partition/recurse.c: ALTER TABLE on a table that has children or parents.
 *
 * A column or CHECK constraint is dropped from a child only if the child has it from nowhere else. New constraints are
 * passed on in constraint.c.
 */
#include "bind/range/hierarchy.h"
#include "catalog/upgrade/features.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/table/not_null.h"
#include "ddl/table_scope.h"

static Status invalid(Ddl *d, const char *what, const char *name)
{
    return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "%s \"%s\"", what, name);
}

static Status not_only(Ddl *d, const char *what)
{
    const Status st = ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                               "cannot %s from only the partitioned table when partitions exist", what);
    err_hint(d->cx->err, "Do not specify the ONLY keyword.");
    return st;
}

/* ---- the tables ---- */

/* Is the subcommand simply done to every table below the named one? */
static bool is_repeated(AstAlterKind kind)
{
    return kind == AST_ALTER_COLUMN_DEFAULT || kind == AST_ALTER_DROP_NOT_NULL || kind == AST_ALTER_DROP_EXPRESSION ||
           kind == AST_ALTER_SET_STATISTICS || kind == AST_ALTER_SET_STORAGE;
}

static bool reaches_children(const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    switch (cmd->kind) {
    case AST_ALTER_ADD_COLUMN:
    case AST_ALTER_DROP_COLUMN:
    case AST_ALTER_ALTER_COLUMN_TYPE:
    case AST_ALTER_SET_EXPRESSION:
    case AST_ALTER_SET_NOT_NULL:
    case AST_ALTER_DROP_CONSTRAINT:
    case AST_ALTER_VALIDATE_CONSTRAINT: return true;
    case AST_ALTER_ALTER_CONSTRAINT: return rel->partitioning != NULL;
    case AST_ALTER_ADD_CONSTRAINT: {
        const AstConstraint *c = AST_CAST(cmd->def, Constraint, CONSTRAINT);
        return rel->partitioning != NULL || c->kind == AST_CONSTRAINT_CHECK || c->kind == AST_CONSTRAINT_PRIMARY;
    }
    default: return is_repeated(cmd->kind);
    }
}

static Status just(Ddl *d, const CatRelation *rel, DdlTables *out)
{
    *out = (DdlTables){.v = arena_copy(d->cx->arena, &rel, sizeof rel), .n = 1};
    return out->v != NULL ? ST_OK : ctx_nomem(d->cx, sizeof rel);
}

static Status own_subtree(Ddl *d, const CatRelation *rel, LockMode mode, DdlTables *out)
{
    TRY(ddl_subtree(d, rel, mode, out));
    for (uint32_t i = 1; i < out->n; i++) {
        if (out->v[i]->persistence == 't' && out->v[i]->schema != d->v->temp) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot alter temporary tables of other sessions");
        }
        TRY(ddl_own_table_or_foreign(d, out->v[i]));
        TRY(ddl_not_in_use(d, out->v[i], "ALTER TABLE"));
    }
    return ST_OK;
}

STATUS ddl_altered_tables(Ddl *d, const CatRelation *rel, const AstList *commands, LockMode mode, DdlTables *out)
{
    bool reaches = false;
    for (uint32_t i = 0; i < commands->count && rel->n_children > 0 && !d->only; i++) {
        reaches |= reaches_children(rel, AST_CAST(commands->items[i], AlterTableCmd, ALTER_TABLE_CMD));
    }
    return reaches ? own_subtree(d, rel, mode, out) : just(d, rel, out);
}

/* Does tables->v[at] inherit the column or CHECK of this name also from a table that is not among them? */
static bool has_other_origin(const DdlTables *tables, uint32_t at, int inherited)
{
    const CatRelation *rel = tables->v[at];
    if (at == 0 || inherited <= 1) {
        return at == 0 && inherited > 0;
    }
    for (uint32_t i = 0; i < tables->n; i++) {
        inherited -= hierarchy_has_parent(rel, tables->v[i]->oid);
    }
    return inherited > 0;
}

/* ---- ADD COLUMN ---- */

static Status check_new_column(Ddl *d, const CatRelation *rel, const AstColumnDef *def)
{
    if (rel->is_partition) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot add column to a partition");
    }
    if (rel->n_children == 0 || ddl_column(rel, def->name) != NULL) {
        return ST_OK;
    }
    const bool shares_identity = rel->partitioning != NULL && feature_is_active(d->v->catalog, FEATURE_DDL_OF_18);
    for (uint32_t i = 0; i < def->constraints.count && !shares_identity; i++) {
        if (AST_CAST(def->constraints.items[i], Constraint, CONSTRAINT)->kind == AST_CONSTRAINT_IDENTITY) {
            return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                            "cannot recursively add identity column to table that has child tables");
        }
    }
    return d->only ? ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "column must be added to child tables too") : ST_OK;
}

static Status merge_new_column(Ddl *d, const CatColumn *c, const CatRelation *child, const CatColumn *own)
{
    const bool same_type = own->type == c->type && own->typmod == c->typmod;
    if (!same_type || own->collation != c->collation) {
        return ddl_fail(d, -1, same_type ? ST_COLLATION_MISMATCH : ST_DATATYPE_MISMATCH,
                        "child table \"%s\" has different %s for column \"%s\"", child->name,
                        same_type ? "collation" : "type", c->name);
    }
    session_notice(d->s, "NOTICE", ST_OK, NULL, "merging definition of column \"%s\" for child \"%s\"", c->name,
                   child->name);
    return ddl_set_column_origin(d, child->oid, own->attnum, own->inherited + 1, own->is_local);
}

static Status pass_on_column(Ddl *d, Oid table, Str name)
{
    const CatRelation *rel = NULL, *child = NULL;
    DdlTables children;
    TRY(ddl_again(d, table, &rel));
    TRY(ddl_children(d, rel, LOCK_ACCESS_EXCLUSIVE, &children));
    const CatColumn *c = ddl_column(rel, name);
    for (uint32_t i = 0; i < children.n; i++) {
        const TableScope scope = table_scope_begin(d);
        DdlColumn column;
        TRY(ddl_again(d, children.v[i]->oid, &child)); /* it may be below one of its siblings too */
        const CatColumn *own = ddl_column(child, name);
        if (own != NULL) {
            TRY(merge_new_column(d, c, child, own));
            continue;
        }
        CatColumn with_default = *c; /* The rows of a partition draw their values from the parent's identity. */
        with_default.identity = '\0';
        TRY(ddl_inherited_column(d, &with_default, &column));
        TRY(ddl_add_column(d, child, &column));
        TRY(child->n_children > 0 ? pass_on_column(d, child->oid, name) : ST_OK);
        table_scope_end(d, scope);
    }
    return ST_OK;
}

/* From now on the partitions find the identity in their parent. */
static Status drop_identity_defaults(Ddl *d, const DdlTables *tables, Str name)
{
    const AstAlterTableCmd drop = {.node = {AST_ALTER_TABLE_CMD, -1}, .kind = AST_ALTER_COLUMN_DEFAULT, .name = name};
    const CatRelation *root = NULL;
    TRY(ddl_again(d, tables->v[0]->oid, &root));
    for (uint32_t i = 1; i < tables->n && ddl_column(root, name)->identity != '\0'; i++) {
        TRY(ddl_alter_one(d, tables->v[i]->oid, &drop));
    }
    return ST_OK;
}

/* ---- DROP COLUMN, DROP CONSTRAINT ---- */

typedef struct Dropping {
    Ddl *d;
    Str name;
    bool is_column;
    VEC(CatAddress) objects;
} Dropping;

static Status collect(Dropping *p, const CatRelation *rel);

static Status disinherit(Dropping *p, Oid oid)
{
    Ddl *d = p->d;
    const CatRelation *child = NULL;
    TRY(ddl_again(d, oid, &child));
    const CatColumn *c = p->is_column ? ddl_column(child, p->name) : NULL;
    const CatConstraint *k = p->is_column ? NULL : ddl_constraint_named(child, p->name);
    if (c == NULL && (k == NULL || k->type != 'c')) {
        return ST_OK;
    }
    const int inherited = (c != NULL ? c->inherited : k->inherited) - 1;
    const bool is_local = (c != NULL ? c->is_local : k->is_local) || (d->only && inherited == 0);
    if (inherited == 0 && !is_local) {
        return collect(p, child);
    }
    return c != NULL ? ddl_set_column_origin(d, oid, c->attnum, inherited, is_local)
                     : ddl_set_check_origin(d, oid, k->oid, inherited, is_local);
}

static Status collect(Dropping *p, const CatRelation *rel)
{
    Ddl *d = p->d;
    DdlTables children;
    const CatAddress object = p->is_column ? (CatAddress){CLASS_RELATION, rel->oid, ddl_column(rel, p->name)->attnum}
                                           : (CatAddress){CLASS_CONSTRAINT, ddl_constraint_named(rel, p->name)->oid, 0};
    if (p->is_column && ddl_in_partition_key(rel, (int16_t)object.sub)) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                        "cannot drop column \"%s\" because it is part of the partition key of relation \"%s\"",
                        p->name.p, rel->name);
    }
    if (d->only && rel->partitioning != NULL && rel->n_children > 0) {
        return not_only(d, p->is_column ? "drop column" : "remove constraint");
    }
    TRY(ddl_children(d, rel, LOCK_ACCESS_EXCLUSIVE, &children));
    for (uint32_t i = 0; i < children.n; i++) {
        TRY(disinherit(p, children.v[i]->oid));
    }
    return VEC_PUSH(&p->objects, object) ? ST_OK : ctx_nomem(d->cx, sizeof object);
}

static Status drop_from_all(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    Dropping p = {d, cmd->name, cmd->kind == AST_ALTER_DROP_COLUMN, {.budget = d->cx->budget}};
    Status st = collect(&p, rel);
    st = st == ST_OK ? ddl_drop_objects(d, p.objects.v, (uint32_t)p.objects.n, cmd->behavior == AST_DROP_CASCADE) : st;
    VEC_DONE(&p.objects);
    return st;
}

/* ---- other subcommands ---- */

static Status check_drop_not_null(Ddl *d, const CatRelation *rel, const CatColumn *c)
{
    const CatRelation *parent = NULL;
    if (d->only && rel->partitioning != NULL && rel->n_children > 0) {
        return not_only(d, "remove constraint");
    }
    TRY(rel->is_partition ? ddl_open_oid(d, rel->parents[0], LOCK_ACCESS_SHARE, &parent) : ST_OK);
    return parent != NULL && ddl_column(parent, str_from(c->name))->not_null
               ? ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "column \"%s\" is marked NOT NULL in parent table",
                          c->name)
               : ST_OK;
}

static Status before_column(Ddl *d, const CatRelation *rel, const CatColumn *c, const AstAlterTableCmd *cmd,
                            bool *out_done)
{
    switch (cmd->kind) {
    case AST_ALTER_DROP_COLUMN:
        *out_done = true;
        return c->inherited > 0 ? invalid(d, "cannot drop inherited column", c->name) : drop_from_all(d, rel, cmd);
    case AST_ALTER_DROP_NOT_NULL: return check_drop_not_null(d, rel, c);
    default:
        if (d->only && rel->n_children > 0) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                            "ALTER TABLE / DROP EXPRESSION must be applied to child tables too");
        }
        return c->inherited > 0 ? ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                                           "cannot drop generation expression from inherited column")
                                : ST_OK;
    }
}

static Status validate_below(Ddl *d, const DdlTables *tables, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    if (d->only && rel->n_children > 0) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "constraint must be validated on child tables too");
    }
    for (uint32_t i = 1; i < tables->n; i++) {
        const TableScope scope = table_scope_begin(d);
        TRY(ddl_alter_one(d, tables->v[i]->oid, cmd));
        table_scope_end(d, scope);
    }
    return ST_OK;
}

static Status before_constraint(Ddl *d, const DdlTables *tables, const CatRelation *rel, const CatConstraint *k,
                                const AstAlterTableCmd *cmd, bool *out_done)
{
    const bool children_have_it = k->type == 'c' && !k->no_inherit;
    if (cmd->kind == AST_ALTER_VALIDATE_CONSTRAINT) {
        return k->validated       ? ST_OK
               : children_have_it ? validate_below(d, tables, rel, cmd)
                                  : ddl_set_in_parts(d, k->oid, pg_constraint_convalidated, cat_bool(true));
    }
    if (k->inherited > 0) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                        "cannot drop inherited constraint \"%s\" of relation \"%s\"", k->name, rel->name);
    }
    *out_done = children_have_it;
    return children_have_it ? drop_from_all(d, rel, cmd) : ST_OK;
}

static Status change_links(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    if (cmd->kind == AST_ALTER_ADD_INHERIT || cmd->kind == AST_ALTER_DROP_INHERIT) {
        const AstRangeVar *parent = AST_CAST(cmd->def, RangeVar, RANGE_VAR);
        return cmd->kind == AST_ALTER_ADD_INHERIT ? ddl_add_inherit(d, rel, parent) : ddl_drop_inherit(d, rel, parent);
    }
    const AstPartitionCmd *partition = AST_CAST(cmd->def, PartitionCmd, PARTITION_CMD);
    return cmd->kind == AST_ALTER_ATTACH_PARTITION
               ? ddl_attach_partition(d, rel, partition)
               : ddl_detach_partition(d, rel, partition, cmd->kind == AST_ALTER_DETACH_PARTITION_FINALIZE);
}

static Status refuse_storage_options(Ddl *d, const AstAlterTableCmd *cmd)
{
    const AstList *options = &AST_CAST(cmd->def, NodeList, NODE_LIST)->items;
    for (uint32_t i = 0; i < options->count; i++) {
        const Str name = AST_CAST(options->items[i], DefElem, DEF_ELEM)->name;
        if (!str_eq(name, STR_LIT("history"))) {
            return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", name.p);
        }
    }
    return ST_OK;
}

/* All tables of a hierarchy keep one expression. From the bottom up, since a parent checks its foreign keys over its partitions. */
static Status set_expression(Ddl *d, const DdlTables *tables, const AstAlterTableCmd *cmd)
{
    for (uint32_t i = 0; i < tables->n; i++) {
        const CatColumn *c = ddl_column(tables->v[i], cmd->name);
        if (c != NULL && (has_other_origin(tables, i, c->inherited) || (d->only && tables->v[i]->n_children > 0))) {
            return ddl_unsupported(d, -1, "SET EXPRESSION for only some of the tables that share a column");
        }
    }
    for (uint32_t i = tables->n; i-- > 0;) {
        TRY(ddl_set_expression(d, tables->v[i]->oid, cmd->name, cmd->def));
    }
    return ST_OK;
}

STATUS ddl_before_subcommand(Ddl *d, const DdlTables *tables, const CatRelation *rel, const AstAlterTableCmd *cmd,
                             bool *out_done)
{
    *out_done = false;
    switch (cmd->kind) {
    case AST_ALTER_ADD_INHERIT:
    case AST_ALTER_DROP_INHERIT:
    case AST_ALTER_ATTACH_PARTITION:
    case AST_ALTER_DETACH_PARTITION:
    case AST_ALTER_DETACH_PARTITION_FINALIZE: *out_done = true; return change_links(d, rel, cmd);
    case AST_ALTER_SET_EXPRESSION: *out_done = true; return set_expression(d, tables, cmd);
    case AST_ALTER_ADD_COLUMN: return check_new_column(d, rel, AST_CAST(cmd->def, ColumnDef, COLUMN_DEF));
    case AST_ALTER_DROP_COLUMN:
    case AST_ALTER_DROP_NOT_NULL:
    case AST_ALTER_DROP_EXPRESSION: {
        const CatColumn *c = ddl_column(rel, cmd->name);
        return c != NULL ? before_column(d, rel, c, cmd, out_done) : ST_OK;
    }
    case AST_ALTER_DROP_CONSTRAINT:
    case AST_ALTER_VALIDATE_CONSTRAINT: {
        const CatConstraint *k = ddl_constraint_named(rel, cmd->name);
        return k != NULL ? before_constraint(d, tables, rel, k, cmd, out_done) : ST_OK;
    }
    case AST_ALTER_SET_REL_OPTIONS: return rel->partitioning != NULL ? refuse_storage_options(d, cmd) : ST_OK;
    case AST_ALTER_SET_LOGGED:
    case AST_ALTER_SET_UNLOGGED: *out_done = rel->partitioning != NULL; return ST_OK; /* it has no rows */
    default: return ST_OK;
    }
}

STATUS ddl_after_subcommand(Ddl *d, const DdlTables *tables, const CatRelation *before, const AstAlterTableCmd *cmd)
{
    if (cmd->kind == AST_ALTER_ADD_COLUMN && before->n_children > 0) {
        const Str name = AST_CAST(cmd->def, ColumnDef, COLUMN_DEF)->name;
        if (ddl_column(before, name) != NULL) {
            return ST_OK;
        }
        TRY(pass_on_column(d, before->oid, name));
        return drop_identity_defaults(d, tables, name);
    }
    for (uint32_t i = 1; i < tables->n && is_repeated(cmd->kind); i++) {
        bool stays = false;
        if (cmd->kind == AST_ALTER_DROP_NOT_NULL) {
            TRY(not_null_stays(d, tables->v[i]->oid, cmd->name, &stays));
        }
        if (!stays) {
            const TableScope scope = table_scope_begin(d);
            TRY(ddl_alter_one(d, tables->v[i]->oid, cmd));
            table_scope_end(d, scope);
        }
    }
    return ST_OK;
}

/* ---- ALTER COLUMN TYPE ---- */

static Status check_retype(Ddl *d, const DdlTables *tables, uint32_t at, Str name)
{
    const CatRelation *rel = tables->v[at];
    const CatColumn *c = ddl_column(rel, name);
    if (c == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", name.p,
                        rel->name);
    }
    if (has_other_origin(tables, at, c->inherited)) {
        return invalid(d, "cannot alter inherited column", c->name);
    }
    if (ddl_in_partition_key(rel, c->attnum)) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                        "cannot alter column \"%s\" because it is part of the partition key of relation \"%s\"",
                        c->name, rel->name);
    }
    return d->only && rel->n_children > 0
               ? ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                          "type of inherited column \"%s\" must be changed in child tables too", c->name)
               : ST_OK;
}

/* From the bottom up: a parent checks its foreign keys over all its partitions, and attaches their new indexes. */
STATUS ddl_alter_types_of_all(Ddl *d, const DdlTables *tables, const AstList *commands)
{
    bool any = false;
    for (uint32_t i = 0; i < commands->count; i++) {
        const AstAlterTableCmd *cmd = AST_CAST(commands->items[i], AlterTableCmd, ALTER_TABLE_CMD);
        for (uint32_t k = 0; k < tables->n && cmd->kind == AST_ALTER_ALTER_COLUMN_TYPE; k++) {
            any = true;
            TRY(check_retype(d, tables, k, cmd->name));
        }
    }
    /* Triggers may read the tables, so they fire while parents and children still have the same types. */
    for (uint32_t i = 0; any && i < tables->n; i++) {
        TRY(ddl_announce_retyping(d, tables->v[i], commands));
    }
    for (uint32_t i = tables->n; any && i-- > 0;) {
        const TableScope scope = table_scope_begin(d);
        TRY(ddl_alter_types(d, tables->v[i], commands));
        table_scope_end(d, scope);
    }
    return ST_OK;
}

/* ---- RENAME ---- */

/* From how many parents the table inherits what is renamed; -1: it has no such thing that children would have too. */
static int origins_of_renamed(const CatRelation *rel, const AstRenameStmt *q)
{
    if (q->kind == AST_OBJECT_COLUMN) {
        const CatColumn *c = ddl_column(rel, q->old_name);
        return c != NULL ? c->inherited : -1;
    }
    const CatConstraint *k = ddl_constraint_named(rel, q->old_name);
    return k != NULL && k->type == 'c' && !k->no_inherit ? k->inherited : -1;
}

STATUS ddl_renamed_tables(Ddl *d, const CatRelation *rel, const AstRenameStmt *q, DdlTables *out)
{
    const char *what = q->kind == AST_OBJECT_COLUMN ? "column" : "constraint";
    if (origins_of_renamed(rel, q) < 0) {
        return just(d, rel, out);
    }
    if (!q->relation->inherit && rel->n_children > 0) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "inherited %s \"%s\" must be renamed in child tables too",
                        what, q->old_name.p);
    }
    TRY(own_subtree(d, rel, LOCK_ACCESS_EXCLUSIVE, out));
    for (uint32_t i = 0; i < out->n; i++) {
        if (has_other_origin(out, i, origins_of_renamed(out->v[i], q))) {
            return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "cannot rename inherited %s \"%s\"", what,
                            q->old_name.p);
        }
    }
    return ST_OK;
}
