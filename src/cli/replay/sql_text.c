/*
 * cli/replay/sql_text.c: see sql_text.h.
 */
#include "cli/replay/sql_text.h"

#include "os/thread.h"
#include "parse/parse.h"

enum { ARENA_BYTES = 8 * 1024 };

/* ---- the syntax tree ---- */

AstNode *sql_tree_parse(SqlTree *tree, Budget *budget, Str sql)
{
    static const ParseEnv env = {0};
    AstStmtList *statements = NULL;
    Ctx cx;
    tree->statements = (AstStmtList){0};
    tree->is_parsed = false;
    arena_init(&tree->arena, budget, ARENA_BYTES);
    err_clear(&tree->err);
    ctx_init(&cx, &tree->err, budget, &tree->arena);
    char *text = arena_strndup(&tree->arena, sql.len > 0 ? sql.p : "", sql.len);
    if (text == NULL) {
        return NULL;
    }
    if (!utf8_valid(text, sql.len, NULL)) {
        for (size_t i = 0; i < sql.len; i++) {
            if ((uint8_t)text[i] >= 0x80) {
                text[i] = 'x';
            }
        }
    }
    if (parse_sql(&env, &cx, text, sql.len, &statements) != ST_OK) {
        return NULL;
    }
    tree->is_parsed = true;
    tree->statements = *statements;
    return statements->count > 0 ? statements->items[0].stmt : NULL;
}

void sql_tree_done(SqlTree *tree)
{
    arena_done(&tree->arena);
}

Status sql_each_child(AstNode *node, Status (*visit)(void *arg, AstNode *child), void *arg)
{
    if (node == NULL) {
        return ST_OK;
    }
    return os_stack_ok(OS_STACK_RESERVE) ? ast_each_child(node, visit, arg) : ST_STATEMENT_TOO_COMPLEX;
}

bool sql_is_same_expression(const AstNode *a, const AstNode *b)
{
    ASSERT(a != NULL && b != NULL);
    if (a->tag == AST_COLUMN_REF && b->tag == AST_COLUMN_REF) {
        const AstColumnRef *x = (const AstColumnRef *)a, *y = (const AstColumnRef *)b;
        if (!x->star && !y->star && (x->names.count == 1 || y->names.count == 1)) {
            return str_eq(sql_last_name(x->names), sql_last_name(y->names));
        }
    }
    AstDiff difference;
    Error err;
    err_clear(&err);
    return ast_compare(a, b, &err, &difference) == ST_OK && difference.node == AST_NONE;
}

AstNode *sql_sort_expression(const AstNode *sort_by)
{
    AstNode *expression = AST_CAST(sort_by, SortBy, SORT_BY)->expr;
    return expression->tag == AST_COLLATE_CLAUSE ? ((AstCollateClause *)expression)->arg : expression;
}

/* ---- tokens ---- */

SqlWalk sql_walk(Str sql)
{
    return (SqlWalk){.scanner = scan_begin(sql.p, sql.len), .text = {sql.p, 0}};
}

bool sql_walk_next(SqlWalk *w)
{
    const ScanToken t = scan_next(&w->scanner);
    w->depth += w->kind == SCAN_OPERATOR && is_type_in(w->text.p[0], "([");
    w->last = w->text;
    w->kind = t.kind;
    w->text = (Str){w->scanner.text + t.begin, t.len};
    w->depth -= w->kind == SCAN_OPERATOR && is_type_in(w->text.p[0], ")]");
    return t.kind != SCAN_END;
}

Str sql_walk_peek(const SqlWalk *w)
{
    SqlWalk ahead = *w;
    (void)sql_walk_next(&ahead);
    return ahead.text;
}

Str sql_walk_name(const SqlWalk *w)
{
    return w->kind == SCAN_QUOTED_IDENT ? (Str){w->text.p + 1, w->text.len - 2}
           : w->kind == SCAN_IDENT      ? w->text
                                        : STR_LIT("");
}
