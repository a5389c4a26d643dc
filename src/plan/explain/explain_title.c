/*
 * plan/explain/explain_title.c: what PostgreSQL calls our nodes.
 */
#include "plan/explain/explain_int.h"
#include "plan/foreign/foreign_scan.h"
#include "plan/window_hashed.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/past_scan.h"
#include "plan/scan/source_scan.h"
#include "plan/shard/route.h"

static Title join_title(const Physical *n)
{
    enum { TYPES = 8, RIGHT_SEMI = 6, RIGHT_ANTI };
    static const char *const types[TYPES] = {"Inner", "Left", "Right",      "Full",
                                             "Semi",  "Anti", "Right Semi", "Right Anti"};
    static const char *const loops[] = {"Nested Loop",           "Nested Loop Left Join", "Nested Loop Right Join",
                                        "Nested Loop Full Join", "Nested Loop Semi Join", "Nested Loop Anti Join"};
    static const char *const hashes[TYPES] = {
        "Hash Join",      "Hash Left Join", "Hash Right Join",      "Hash Full Join",
        "Hash Semi Join", "Hash Anti Join", "Hash Right Semi Join", "Hash Right Anti Join"};
    static const char *const merges[TYPES] = {"Merge Join",      "Merge Left Join", "Merge Right Join",
                                              "Merge Full Join", "Merge Semi Join", "Merge Anti Join"};
    const PhysicalJoin *j = &n->u.join;
    unsigned k = !j->right_only ? (unsigned)j->kind : j->kind == LOGICAL_SEMI ? RIGHT_SEMI : RIGHT_ANTI;
    switch (n->kind) {
    case PHYSICAL_HASH_JOIN: return (Title){.type = "Hash Join", .text = hashes[k], .join_type = types[k]};
    case PHYSICAL_MERGE_JOIN: return (Title){.type = "Merge Join", .text = merges[k], .join_type = types[k]};
    default: return (Title){.type = "Nested Loop", .text = loops[k], .join_type = types[k]};
    }
}

static Title set_title(LogicalSetKind k)
{
    static const char *const commands[] = {"", "", "Intersect", "Intersect All", "Except", "Except All"};
    static const char *const texts[] = {
        "", "", "HashSetOp Intersect", "HashSetOp Intersect All", "HashSetOp Except", "HashSetOp Except All"};
    return (Title){.type = "SetOp", .text = texts[k], .strategy = "Hashed", .command = commands[k]};
}

static Title aggregate(const char *strategy, const char *text)
{
    return (Title){.type = "Aggregate", .text = text, .strategy = strategy};
}

static Title distinct_title(const Physical *n)
{
    bool sorted = n->left->kind == PHYSICAL_SORT;
    return sorted ? (Title){.type = "Unique", .text = "Unique"} : aggregate("Hashed", "HashAggregate");
}

static bool is_never_true(const Expr *e)
{
    bool never = expr_is_false(e) || expr_is_null_const(e);
    for (uint32_t i = 0; e->kind == EXPR_AND && i < e->nargs && !never; i++) {
        never = expr_is_false(e->args[i]) || expr_is_null_const(e->args[i]);
    }
    return never;
}

bool explain_is_empty_scan(const Physical *n)
{
    if (n->kind == PHYSICAL_MEMBER_SCAN) {
        return n->u.members->n_scans == 0;
    }
    /* build_scan puts such a scan under LIMIT 0, so it never runs. */
    return n->kind == PHYSICAL_LIMIT && physical_is_scan(n->left) && n->left->u.scan.condition != NULL &&
           is_never_true(n->left->u.scan.condition);
}

static Title foreign_title(ForeignCommand command)
{
    static const char *const texts[] = {"Foreign Scan", "Foreign Update", "Foreign Delete"};
    static const char *const operations[] = {"Select", "Update", "Delete"};
    return (Title){.type = "Foreign Scan", .text = texts[command], .operation = operations[command]};
}

Title explain_title(const Physical *n)
{
    static const char *const operations[] = {"Insert", "Update", "Delete"};
    static const char *const names[PHYSICAL_KIND_COUNT] = {
        [PHYSICAL_INPUT] = "Input",
        [PHYSICAL_SEQ_SCAN] = "Seq Scan",
        [PHYSICAL_INDEX_SCAN] = "Index Scan",
        [PHYSICAL_FUNCTION_SCAN] = "Function Scan",
        [PHYSICAL_SOURCE_SCAN] = "Source Scan",
        [PHYSICAL_CTE_SCAN] = "CTE Scan",
        [PHYSICAL_WORK_SCAN] = "WorkTable Scan",
        [PHYSICAL_PAST_SCAN] = "Past Scan",
        [PHYSICAL_SET_PROJECT] = "ProjectSet",
        [PHYSICAL_FILTER] = "Result", /* the only ones that are shown as nodes are tested once */
        [PHYSICAL_WINDOW] = "WindowAgg",
        [PHYSICAL_SORT] = "Sort",
        [PHYSICAL_LIMIT] = "Limit",
        [PHYSICAL_SWITCH] = "Result", /* only one directly below another is shown as a node */
        [PHYSICAL_APPEND] = "Append",
        [PHYSICAL_MERGE_APPEND] = "Merge Append",
        [PHYSICAL_RECURSIVE] = "Recursive Union",
        [PHYSICAL_LOCK_ROWS] = "LockRows",
        [PHYSICAL_REMOTE] = "Remote",
        [PHYSICAL_ROUTE] = "Route",
    };
    if (explain_is_empty_scan(n)) {
        return (Title){.type = "Result", .text = "Result"};
    }
    const char *name = names[n->kind];
    switch (n->kind) {
    case PHYSICAL_SEQ_SCAN: name = n->u.scan.cursor != NULL ? "Tid Scan" : n->u.scan.bounds.n > 0 ? "Tid Range Scan" : name; break;
    case PHYSICAL_BITMAP_SCAN: name = is_tid_scan(n) ? "Tid Scan" : "Bitmap Heap Scan"; break;
    case PHYSICAL_WINDOW: name = window_is_hashed(n) ? "HashWindowAgg" : name; break;
    case PHYSICAL_SORT: name = n->u.sort.n_presorted > 0 ? "Incremental Sort" : name; break;
    case PHYSICAL_MEMBER_SCAN: name = n->u.members->n_keys > 0 ? "Merge Append" : "Append"; break;
    case PHYSICAL_RESULT: name = n->u.result.n_rows == 1 ? "Result" : "Values Scan"; break;
    case PHYSICAL_NESTED_LOOP:
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_MERGE_JOIN: return join_title(n);
    case PHYSICAL_FOREIGN_SCAN: return foreign_title(n->u.foreign->query.command);
    case PHYSICAL_SET_OPERATION: return set_title(n->u.set_operation.kind);
    case PHYSICAL_DISTINCT: return distinct_title(n);
    case PHYSICAL_AGGREGATE:
        for (uint32_t i = 0; i < n->u.aggregate.n_grouping_sets; i++) {
            if (n->u.aggregate.grouping_sets[i] == 0) {
                return aggregate("Mixed", "MixedAggregate");
            }
        }
        return n->u.aggregate.sorted       ? aggregate("Sorted", "GroupAggregate")
               : n->u.aggregate.n_keys > 0 ? aggregate("Hashed", "HashAggregate")
                                           : aggregate("Plain", "Aggregate");
    case PHYSICAL_MODIFY:
        name = operations[n->u.modify.kind];
        return (Title){.type = "ModifyTable", .text = name, .operation = name};
    case PHYSICAL_MERGE_INTO: return (Title){.type = "ModifyTable", .text = "Merge", .operation = "Merge"};
    default: break;
    }
    return (Title){.type = name, .text = name};
}

/* What a scan or a change is of: names for " on t x". */
static void target_of(const Explain *x, const Physical *n, const char **out_key, const char **out_name,
                      const char **out_alias)
{
    *out_name = NULL;
    *out_alias = NULL;
    *out_key = "Relation Name";
    switch (n->kind) {
    case PHYSICAL_SEQ_SCAN:
    case PHYSICAL_INDEX_SCAN:
    case PHYSICAL_BITMAP_SCAN:
        *out_name = n->u.scan.relation->name;
        *out_alias = n->u.scan.alias;
        break;
    case PHYSICAL_PAST_SCAN:
        *out_name = n->u.past->table->relation->name;
        *out_alias = n->u.past->table->alias;
        break;
    case PHYSICAL_FOREIGN_SCAN:
        *out_name = n->u.foreign->query.relation->rel->name;
        *out_alias = n->u.foreign->alias;
        break;
    case PHYSICAL_ROUTE: *out_name = n->u.route->logical->relation->name; break;
    case PHYSICAL_MODIFY: *out_name = n->u.modify.relation->name; break;
    case PHYSICAL_MERGE_INTO:
        *out_name = n->u.merge_into.relation->name;
        *out_alias = n->u.merge_into.alias;
        break;
    case PHYSICAL_CTE_SCAN:
    case PHYSICAL_WORK_SCAN:
        *out_key = "CTE Name";
        *out_name = x->plan->ctes[n->u.cte.number].name;
        break;
    case PHYSICAL_SOURCE_SCAN:
        *out_key = "Function Name";
        *out_alias = n->u.source->logical->u.source->alias;
        *out_name = n->u.source->logical->u.source->call->u.call->call.fn->name;
        break;
    case PHYSICAL_FUNCTION_SCAN:
        *out_key = "Function Name";
        *out_alias = n->u.functions.alias;
        *out_name =
            n->u.functions.n == 1 && n->u.functions.v[0].def != NULL ? n->u.functions.v[0].fn.fn->name : *out_alias;
        break;
    case PHYSICAL_RESULT: *out_alias = n->u.result.n_rows == 1 ? NULL : "*VALUES*"; break;
    default: break;
    }
}

static const CatRelation *relation_of(const Physical *n)
{
    return physical_is_scan(n) ? n->u.scan.relation
           : n->kind == PHYSICAL_PAST_SCAN                                ? n->u.past->table->relation
           : n->kind == PHYSICAL_FOREIGN_SCAN ? n->u.foreign->query.relation->rel
           : n->kind == PHYSICAL_ROUTE                                    ? n->u.route->logical->relation
           : n->kind == PHYSICAL_MODIFY                                   ? n->u.modify.relation
           : n->kind == PHYSICAL_MERGE_INTO                               ? n->u.merge_into.relation
                                                                          : NULL;
}

/* Of the relation, with VERBOSE and where somebody knows the names of schemas. */
static Status put_schema(Explain *x, const Physical *n)
{
    const CatRelation *rel = relation_of(n);
    const SessionFacts *facts = x->o->facts;
    FnCtx fx = {.cx = x->cx, .arena = x->cx->arena, .facts = facts};
    StrBuf name;
    bool found = false;
    if (!x->o->verbose || rel == NULL || facts == NULL || facts->names == NULL) {
        return ST_OK;
    }
    strbuf_init(&name, x->cx->budget);
    Status st = facts->names->reg_out(facts->names->arg, &fx, OID_REGNAMESPACE, rel->schema, &name, &found);
    if (st == ST_OK && found && is_text(x)) {
        strbuf_append(x->out, name.p, name.len);
        strbuf_putc(x->out, '.');
    } else if (st == ST_OK && found) {
        explain_text(x, "Schema", name.p);
    }
    x->out->failed |= name.failed;
    strbuf_done(&name);
    return st;
}

static Status put_members(Explain *x, const Physical *n, const char *key, const char *name, const char *alias)
{
    if (n->kind == PHYSICAL_INDEX_SCAN) {
        explain_text(x, "Scan Direction", n->u.scan.backward ? "Backward" : "Forward");
        explain_text(x, "Index Name", n->u.scan.relation->indexes[n->u.scan.index].name);
    }
    if (name != NULL) {
        explain_text(x, key, name);
    }
    TRY(put_schema(x, n));
    if (name != NULL || alias != NULL) {
        explain_text(x, "Alias", alias != NULL ? alias : name);
    }
    return ST_OK;
}

Status explain_target(Explain *x, const Physical *n)
{
    const char *key;
    const char *name;
    const char *alias;
    target_of(x, n, &key, &name, &alias);
    if (!is_text(x)) {
        return put_members(x, n, key, name, alias);
    }
    if (n->kind == PHYSICAL_INDEX_SCAN) {
        strbuf_puts(x->out, n->u.scan.backward ? " Backward using " : " using ");
        catalog_quote(str_from(n->u.scan.relation->indexes[n->u.scan.index].name), x->out);
    }
    if (name != NULL || alias != NULL) {
        strbuf_puts(x->out, " on ");
        TRY(put_schema(x, n));
        catalog_quote(str_from(name != NULL ? name : alias), x->out);
    }
    if (name != NULL && alias != NULL && strcmp(name, alias) != 0) {
        strbuf_putc(x->out, ' ');
        catalog_quote(str_from(alias), x->out);
    }
    return ST_OK;
}
