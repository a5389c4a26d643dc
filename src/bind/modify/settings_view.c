/*
 * bind/modify/settings_view.c: see settings_view.h.
 */
#include "bind/modify/settings_view.h"

#include "parse/parse.h"

static bool assigns_setting(const AstUpdateStmt *q)
{
    const AstResTarget *target = AST_CAST(q->targets.items[0], ResTarget, RES_TARGET);
    return q->targets.count == 1 && str_eq(target->name, STR_LIT("setting")) && target->path.count == 0 &&
           q->from.count == 0 && q->returning.count == 0 && q->with == NULL;
}

Status bind_update_statement(Binder *b, AstUpdateStmt *q, Rows *out)
{
    static const char text[] = "SELECT pg_catalog.set_config(name, setting::pg_catalog.text, false) FROM pg_settings";
    const CatRelation *rel = NULL;
    AstStmtList *list = NULL;
    if (str_eq(q->relation->name, STR_LIT("pg_settings")) && assigns_setting(q)) {
        TRY(bind_hold(b, q->relation, LOCK_ACCESS_SHARE, ACL_UPDATE, &rel));
    }
    if (rel == NULL || rel->oid >= OID_FIRST_NORMAL) {
        return bind_modify(b, NULL, &q->node, out);
    }
    TRY(parse_sql(NULL, b->cx, text, sizeof text - 1, &list));
    AstSelectStmt *query = AST_CAST(list->items[0].stmt, SelectStmt, SELECT_STMT);
    AstFuncCall *call = AST_CAST(AST_CAST(query->targets.items[0], ResTarget, RES_TARGET)->value, FuncCall, FUNC_CALL);
    AST_CAST(call->args.items[1], TypeCast, TYPE_CAST)->arg =
        AST_CAST(q->targets.items[0], ResTarget, RES_TARGET)->value;
    query->from.items[0] = &q->relation->node;
    query->where = q->where;
    return bind_select(b, NULL, &query->node, true, out);
}
