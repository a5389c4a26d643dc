/*
 * ddl/trigger/check_trigger.c: the refusals of CREATE TRIGGER, in PostgreSQL's order and words (see check_trigger.h).
 */
#include "ddl/trigger/check_trigger.h"

#include "catalog/upgrade/features.h"
#include "os/thread.h"

static Status wrong_relation(Ddl *d, const CatRelation *rel, const char *is, const char *detail)
{
    const Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is a %s", rel->name, is);
    err_detail(d->cx->err, "%s", detail);
    return st;
}

static const char *kind_in_plural(char kind)
{
    switch (kind) {
    case 'm': return "materialized views";
    case 'S': return "sequences";
    case 'i': return "indexes";
    default: return "composite types";
    }
}

Status trigger_check_relation(Ddl *d, const CatRelation *rel, uint8_t type)
{
    const bool instead = (type & TRIGGER_INSTEAD) != 0;
    if (rel->kind != 'r' && rel->kind != 'v' && rel->kind != 'f') {
        const Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "relation \"%s\" cannot have triggers", rel->name);
        err_detail(d->cx->err, "This operation is not supported for %s.", kind_in_plural(rel->kind));
        return st;
    }
    if (rel->kind == 'r' && instead) {
        return wrong_relation(d, rel, "table", "Tables cannot have INSTEAD OF triggers.");
    }
    if (rel->kind == 'f' && instead) {
        return wrong_relation(d, rel, "foreign table", "Foreign tables cannot have INSTEAD OF triggers.");
    }
    if (rel->kind == 'v' && !instead && (type & TRIGGER_ROW) != 0) {
        return wrong_relation(d, rel, "view", "Views cannot have row-level BEFORE or AFTER triggers.");
    }
    if (rel->kind == 'v' && (type & TRIGGER_TRUNCATE) != 0) {
        return wrong_relation(d, rel, "view", "Views cannot have TRUNCATE triggers.");
    }
    return rel->oid >= OID_FIRST_NORMAL
               ? ST_OK
               : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied: \"%s\" is a system catalog", rel->name);
}

static Status refuse(Ddl *d, Status st, const char *message)
{
    return message != NULL ? ddl_fail(d, -1, st, "%s", message) : ST_OK;
}

Status trigger_check_form(Ddl *d, const AstCreateTriggerStmt *q, uint8_t type)
{
    if (q->row && (type & TRIGGER_TRUNCATE) != 0) {
        return refuse(d, ST_FEATURE_NOT_SUPPORTED, "TRUNCATE FOR EACH ROW triggers are not supported");
    }
    return refuse(d, ST_FEATURE_NOT_SUPPORTED,
                  (type & TRIGGER_INSTEAD) == 0 ? NULL
                  : !q->row                     ? "INSTEAD OF triggers must be FOR EACH ROW"
                  : q->when != NULL             ? "INSTEAD OF triggers cannot have WHEN conditions"
                  : q->columns.count > 0        ? "INSTEAD OF triggers cannot have column lists"
                                                : NULL);
}

/* ---- REFERENCING ---- */

static Status may_have_transitions(Ddl *d, const AstCreateTriggerStmt *q, const CatRelation *rel, uint8_t type)
{
    const unsigned events = type & TRIGGER_EVENTS;
    if (rel->kind == 'v') {
        return wrong_relation(d, rel, "view", "Triggers on views cannot have transition tables.");
    }
    if (rel->kind == 'f') {
        return wrong_relation(d, rel, "foreign table", "Triggers on foreign tables cannot have transition tables.");
    }
    if (q->row && rel->n_parents > 0) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "ROW triggers with transition tables are not supported on %s",
                        rel->is_partition ? "partitions" : "inheritance children");
    }
    if ((type & TRIGGER_BEFORE) != 0) {
        return refuse(d, ST_INVALID_OBJECT_DEFINITION,
                      "transition table name can only be specified for an AFTER trigger");
    }
    return refuse(d, ST_FEATURE_NOT_SUPPORTED,
                  (events & TRIGGER_TRUNCATE) != 0 ? "TRUNCATE triggers with transition tables are not supported"
                  : (events & (events - 1)) != 0
                      ? "transition tables cannot be specified for triggers with more than one event"
                  : q->columns.count > 0 ? "transition tables cannot be specified for triggers with column lists"
                                         : NULL);
}

static Status read_transition(Ddl *d, const AstTriggerTransition *t, CatTrigger *io)
{
    const char **name = t->is_new ? &io->new_table : &io->old_table;
    const char *which = t->is_new ? "NEW" : "OLD";
    if ((io->type & (TRIGGER_UPDATE | (t->is_new ? TRIGGER_INSERT : TRIGGER_DELETE))) == 0) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "%s TABLE can only be specified for %s or UPDATE trigger",
                        which, t->is_new ? "an INSERT" : "a DELETE");
    }
    if (*name != NULL) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "%s TABLE cannot be specified multiple times", which);
    }
    *name = t->name.p;
    return ST_OK;
}

Status trigger_read_transitions(Ddl *d, const AstCreateTriggerStmt *q, const CatRelation *rel, CatTrigger *io)
{
    if (q->transitions.count > 0 && q->row && rel->partitioning != NULL) {
        const Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "\"%s\" is a partitioned table", rel->name);
        err_detail(d->cx->err, "ROW triggers with transition tables are not supported on partitioned tables.");
        return st;
    }
    for (uint32_t i = 0; i < q->transitions.count; i++) {
        const AstTriggerTransition *t = AST_CAST(q->transitions.items[i], TriggerTransition, TRIGGER_TRANSITION);
        if (!t->is_table) {
            const Status st =
                refuse(d, ST_FEATURE_NOT_SUPPORTED, "ROW variable naming in the REFERENCING clause is not supported");
            err_hint(d->cx->err, "Use OLD TABLE or NEW TABLE for naming transition tables.");
            return st;
        }
        TRY(may_have_transitions(d, q, rel, io->type));
        TRY(read_transition(d, t, io));
    }
    const bool same = io->old_table != NULL && io->new_table != NULL && strcmp(io->old_table, io->new_table) == 0;
    return refuse(d, ST_INVALID_OBJECT_DEFINITION,
                  same ? "OLD TABLE name and NEW TABLE name cannot be the same" : NULL);
}

/* ---- WHEN ---- */

typedef struct WhenWalk {
    Ddl *d;
    const CatRelation *rel;
    uint8_t type;
} WhenWalk;

/* A BEFORE trigger sees NEW before its generated columns are computed. `column` NULL: the whole row. */
static Status check_generated(const WhenWalk *w, const CatColumn *column, int32_t location)
{
    bool generated = column != NULL && column->generated != '\0';
    for (uint16_t i = 0; column == NULL && i < w->rel->n_columns; i++) {
        generated |= !w->rel->columns[i].dropped && w->rel->columns[i].generated != '\0';
    }
    if (!generated) {
        return ST_OK;
    }
    const Status st = ddl_fail(w->d, location, ST_INVALID_OBJECT_DEFINITION,
                               "BEFORE trigger's WHEN condition cannot reference NEW generated columns");
    if (column != NULL) {
        err_detail(w->d->cx->err, "Column \"%s\" is a generated column.", column->name);
    } else {
        err_detail(w->d->cx->err, "A whole-row reference is used and the table contains generated columns.");
    }
    return st;
}

/* The condition has been bound, so the reference is to OLD or NEW, a column of one, or a call on one: new.f. */
static Status check_reference(const WhenWalk *w, const AstColumnRef *ref)
{
    const int32_t at = ref->node.location;
    const bool is_new = str_eq(ref->names.items[0], STR_LIT("new"));
    const bool before_new = is_new && (w->type & TRIGGER_BEFORE) != 0;
    const CatColumn *column = ref->names.count > 1 ? ddl_column(w->rel, ref->names.items[1]) : NULL;
    if ((w->type & TRIGGER_ROW) == 0) {
        return ddl_fail(w->d, at, ST_INVALID_OBJECT_DEFINITION,
                        "statement trigger's WHEN condition cannot reference column values");
    }
    if ((w->type & (is_new ? TRIGGER_DELETE : TRIGGER_INSERT)) != 0) {
        return ddl_fail(w->d, at, ST_INVALID_OBJECT_DEFINITION,
                        "%s trigger's WHEN condition cannot reference %s values", is_new ? "DELETE" : "INSERT",
                        is_new ? "NEW" : "OLD");
    }
    if (ref->names.count > 1 && column == NULL && ddl_is_system_column(ref->names.items[1])) {
        return before_new ? ddl_fail(w->d, at, ST_FEATURE_NOT_SUPPORTED,
                                     "BEFORE trigger's WHEN condition cannot reference NEW system columns")
                          : feature_require(w->d->v->catalog, FEATURE_WHEN_SYSTEM_COLUMNS, ref->names.items[1].p,
                                            w->d->cx->err);
    }
    return before_new ? check_generated(w, column, at) : ST_OK;
}

static Status visit(void *arg, AstNode *node)
{
    const WhenWalk *w = arg;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(w->d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    return node->tag == AST_COLUMN_REF ? check_reference(w, (const AstColumnRef *)node)
                                       : ast_each_child(node, visit, arg);
}

Status trigger_check_when(Ddl *d, const CatRelation *rel, uint8_t type, AstNode *when)
{
    return visit(&(WhenWalk){d, rel, type}, when);
}
