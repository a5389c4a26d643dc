/*
 * bind/stored/named_text.c: recognising and showing named text (change.h). It is shown without being bound, so a dump has
 * it even if it no longer binds.
 */
#include <stdlib.h>

#include "bind/routine/routine.h"
#include "bind/stored/change.h"
#include "bind/stored/query_text.h"
#include "parse/scan.h"

static bool has_named_target(const AstNode *statement)
{
    switch (statement->tag) {
    case AST_INSERT_STMT: return !query_text_is_target(((const AstInsertStmt *)statement)->relation);
    case AST_UPDATE_STMT: return !query_text_is_target(((const AstUpdateStmt *)statement)->relation);
    case AST_DELETE_STMT: return !query_text_is_target(((const AstDeleteStmt *)statement)->relation);
    case AST_MERGE_STMT: return !query_text_is_target(((const AstMergeStmt *)statement)->relation);
    default: return false;
    }
}

bool bind_is_named_change(const AstNode *statement)
{
    const AstWithClause *with = statement->tag == AST_SELECT_STMT ? ((const AstSelectStmt *)statement)->with : NULL;
    bool is = has_named_target(statement);
    for (uint32_t i = 0; with != NULL && i < with->ctes.count; i++) {
        is |= has_named_target(AST_CAST(with->ctes.items[i], CommonTableExpr, COMMON_TABLE_EXPR)->query);
    }
    return is;
}

static Status append_text(Ctx *cx, Str more, const char **io_text)
{
    *io_text = arena_printf(cx->arena, "%s%.*s;", *io_text, (int)more.len, more.p);
    return *io_text != NULL ? ST_OK : ctx_nomem(cx, more.len);
}

static Status text_of_routine(Ctx *cx, const HeapValue *row, const char **io_text)
{
    AstStmtList *list = NULL;
    if (row[pg_proc_prosqlbody].state != HEAP_PRESENT) {
        return ST_OK;
    }
    const Str body = cat_get_str(&row[pg_proc_prosqlbody]);
    char *text = arena_strndup(cx->arena, body.p, body.len);
    if (text == NULL) {
        return ctx_nomem(cx, body.len);
    }
    TRY(parse_sql(&parse_stored, cx, text, body.len, &list));
    for (const AstRawStmt *s = list->items; s < list->items + list->count; s++) {
        if (bind_is_named_change(s->stmt)) {
            *io_text = text;
        } else {
            memset(text + s->begin, ' ', s->len);
        }
    }
    return ST_OK;
}

static Status text_of_rule(Ctx *cx, const HeapValue *row, const char **io_text)
{
    CatRule rule;
    TRY(rule_of_row(cx, cx->arena, row, &rule));
    if (rule.event == RULE_SELECT || rule_is_bound(&rule)) {
        return ST_OK;
    }
    TRY(rule.condition != NULL ? append_text(cx, str_from(rule.condition), io_text) : ST_OK);
    return rule.actions != NULL ? append_text(cx, str_from(rule.actions), io_text) : ST_OK;
}

Status bind_named_text_of(Ctx *cx, CatView *view, CatAddress object, const char **out_text)
{
    const bool is_routine = object.class_id == cat_table_defs[CAT_pg_proc].oid;
    const HeapValue key = cat_oid(object.oid);
    CatRow row = {0};
    *out_text = "";
    if (object.oid >= OID_FIRST_NORMAL && (is_routine || object.class_id == cat_table_defs[CAT_pg_rewrite].oid)) {
        TRY(cat_find_one(cx, view, is_routine ? pg_proc_oid_index : pg_rewrite_oid_index, &key, 1, &row));
    }
    return row.values == NULL ? ST_OK : (is_routine ? text_of_routine : text_of_rule)(cx, row.values, out_text);
}

static Status put_function(Ctx *cx, CatView *view, Oid function, StrBuf *out)
{
    const FnRow *fn = NULL;
    CatObject schema = {0};
    TRY(catalog_routine(cx, view, function, &fn));
    if (user_fn(fn) == NULL) {
        return err_set(cx->err, ST_UNDEFINED_FUNCTION, "function with OID %u does not exist", function);
    }
    TRY(catalog_object(cx, view, CAT_SCHEMA, user_fn(fn)->schema, &schema));
    catalog_quote(str_from(schema.name), out);
    strbuf_putc(out, '.');
    catalog_quote(str_from(fn->name), out);
    return ST_OK;
}

Status bind_named_shown(Ctx *cx, CatView *view, Str text, StrBuf *out)
{
    const Str pin = STR_LIT(".pg_catalog.\"#");
    Scanner scanner = scan_begin(text.p, text.len);
    size_t done = 0;
    for (ScanToken t = scan_next(&scanner); t.kind != SCAN_END; t = scan_next(&scanner)) {
        const size_t end = t.begin + t.len;
        if (t.begin >= done && text.len - end > pin.len && str_eq((Str){text.p + end, pin.len}, pin)) {
            char *quote = NULL;
            strbuf_append(out, text.p + done, t.begin - done);
            TRY(put_function(cx, view, (Oid)strtoul(text.p + end + pin.len, &quote, 10), out));
            done = (size_t)(quote + 1 - text.p);
        }
    }
    strbuf_append(out, text.p + done, text.len - done);
    return ST_OK;
}
