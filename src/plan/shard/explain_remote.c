/*
 * plan/shard/explain_remote.c: what EXPLAIN says of where a fragment runs.
 */
#include "plan/explain/explain_int.h"
#include "plan/shard/remote_plan.h"

static void put_property(Explain *x, const char *label, const StrBuf *text)
{
    x->out->failed |= text->failed;
    if (text->len == 0 || text->failed) {
        return;
    }
    if (is_text(x)) {
        explain_indent(x);
        strbuf_printf(x->out, "%s: %s\n", label, text->p);
    } else {
        explain_text(x, label, text->p);
    }
}

static Status put_keys(Explain *x, const PhysicalRemote *remote, StrBuf *out)
{
    const LogicalRemote *l = remote->logical;
    const bool is_array = l->groups == REMOTE_OF_ARRAY;
    strbuf_puts(out, is_array ? "the groups of " : "the group of ");
    for (uint32_t i = 0; i < l->n_keys; i++) {
        const CatRelation *rel = l->keys[i].relation;
        strbuf_puts(out, i > 0 ? " and " : "");
        catalog_quote(str_from(rel->columns[rel->placement->key - 1].name), out);
        strbuf_puts(out, is_array ? " = ANY (" : " = ");
        TRY(explain_expr(x, remote->call.values.exprs[l->keys[i].value], out));
        strbuf_puts(out, is_array ? ")" : "");
    }
    strbuf_puts(out, l->n_keys > 1 ? ", if that is one" : "");
    return ST_OK;
}

static Status put_groups(Explain *x, const Physical *n, StrBuf *out)
{
    const LogicalRemote *l = n->u.remote->logical;
    if (l->groups == REMOTE_FIXED) {
        strbuf_printf(out, "%u", l->group);
    } else if (l->groups == REMOTE_OF_INPUT) {
        strbuf_printf(out, "the groups of the keys in %s", l->call.fragment->inputs[l->input].name);
    } else if (l->groups == REMOTE_ALL) {
        const GroupList *groups = &l->relation->placement->colocation.groups;
        for (uint32_t i = 0; i < groups->n; i++) {
            strbuf_printf(out, "%s%u", i > 0 ? ", " : "", groups->v[i]);
        }
    }
    return l->n_keys > 0 ? put_keys(x, n->u.remote, out) : ST_OK;
}

/* Unless they are the statement's own. */
static Status put_parameters(Explain *x, const Physical *n, StrBuf *out)
{
    const PhysicalCall *call = &n->u.remote->call;
    for (uint32_t i = 0; i < call->fragment->statement->n_params; i++) {
        const Expr *e = call->values.exprs[i];
        if (e->kind != EXPR_PARAM || e->op != EXPR_PARAM_EXTERN || e->u.number != i + 1) {
            strbuf_printf(out, "%s$%u := ", out->len > 0 ? ", " : "", i + 1);
            TRY(explain_expr(x, e, out));
        }
    }
    return ST_OK;
}

static Status put_inputs(Explain *x, const Physical *n, StrBuf *out)
{
    const PhysicalCall *call = &n->u.remote->call;
    (void)x;
    for (uint32_t i = 0; i < call->fragment->n_inputs; i++) {
        strbuf_printf(out, "%s%s %s", i > 0 ? ", " : "", call->fragment->inputs[i].name,
                      call->inputs[i].key != CALL_NO_KEY ? "by key" : "to all");
    }
    return ST_OK;
}

static Status put_order(Explain *x, const Physical *n, StrBuf *out)
{
    const LogicalRemote *l = n->u.remote->logical;
    for (uint32_t i = 0; i < l->n_order; i++) {
        const RemoteOrder *o = &l->order[i];
        const Expr column = {.kind = EXPR_COLUMN, .type = o->type, .u.column = n->ids[o->column]};
        strbuf_puts(out, i > 0 ? ", " : "");
        TRY(explain_expr(x, &column, out));
        strbuf_puts(out, o->direction.descending ? " DESC" : "");
        if (o->direction.nulls_first != o->direction.descending) {
            strbuf_puts(out, o->direction.nulls_first ? " NULLS FIRST" : " NULLS LAST");
        }
    }
    return ST_OK;
}

static Status put_rows(Explain *x, const Physical *n, StrBuf *out)
{
    ExplainActual a = {0};
    if (x->o->actual != NULL) {
        x->o->actual(x->o->arg, n->id, &a);
    }
    for (uint32_t i = 0; a.by_group != NULL && i < a.by_group->n; i++) {
        strbuf_printf(out, "%s%u: %.0f", i > 0 ? ", " : "", a.by_group->v[i].group, (double)a.by_group->v[i].rows);
    }
    return ST_OK;
}

Status explain_remote(Explain *x, const Physical *n)
{
    static const struct {
        const char *label;
        Status (*put)(Explain *x, const Physical *n, StrBuf *out);
    } properties[] = {{"Groups", put_groups},
                      {"Parameters", put_parameters},
                      {"Inputs", put_inputs},
                      {"Merge Key", put_order},
                      {"Rows by Group", put_rows}};
    StrBuf text;
    Status st = ST_OK;
    strbuf_init(&text, x->cx->budget);
    for (size_t i = 0; i < ARRAY_LEN(properties) && st == ST_OK; i++) {
        strbuf_reset(&text);
        st = properties[i].put(x, n, &text);
        put_property(x, properties[i].label, &text);
    }
    strbuf_done(&text);
    return st;
}
