/*
 * cli/replay/id_values.c: finds the values of a statement that stand beside a column whose name ends in "id". Only these
 * are taken for serial numbers that a server has generated.
 */
#include "base/try.h"
#include "cli/replay/replay.h"
#include "os/thread.h"

typedef struct IdWalk {
    bool *is_id_at;
    size_t text_bytes;
    bool is_id; /* the visited expression stands beside such a column */
} IdWalk;

static Status visit(void *parent_walk, AstNode *node);

static bool is_id_name(Str name)
{
    return name.len >= 2 && is_word_in(str_after(name, name.len - 2), "id");
}

static bool is_id_column(const AstNode *node)
{
    while (node != NULL && node->tag == AST_TYPE_CAST) {
        node = ((const AstTypeCast *)node)->arg;
    }
    if (node != NULL && node->tag == AST_RES_TARGET) {
        return is_id_name(((const AstResTarget *)node)->name);
    }
    return node != NULL && node->tag == AST_COLUMN_REF &&
           is_id_name(sql_last_name(((const AstColumnRef *)node)->names));
}

static Status visit_as(const IdWalk *w, bool is_id, AstNode *node)
{
    return node != NULL ? visit(&(IdWalk){w->is_id_at, w->text_bytes, is_id}, node) : ST_OK;
}

/* Visits a row of values, each of which stands beside the column at the same place. */
static Status visit_row(const IdWalk *w, AstList columns, AstList values)
{
    for (uint32_t i = 0; i < values.count; i++) {
        TRY(visit_as(w, i < columns.count && is_id_column(columns.items[i]), values.items[i]));
    }
    return ST_OK;
}

/* Visits one operand of a comparison, which stands beside `other`. */
static Status visit_operand(const IdWalk *w, AstNode *operand, const AstNode *other)
{
    if (operand == NULL || other == NULL || other->tag != AST_ROW_EXPR) {
        return visit_as(w, w->is_id || is_id_column(other), operand);
    }
    const AstList rows = operand->tag == AST_NODE_LIST ? ((AstNodeList *)operand)->items : (AstList){&operand, 1};
    for (uint32_t i = 0; i < rows.count; i++) {
        AstNode *row = rows.items[i];
        if (row->tag == AST_ROW_EXPR) {
            TRY(visit_row(w, ((const AstRowExpr *)other)->args, ((AstRowExpr *)row)->args));
        } else {
            TRY(visit_as(w, false, row));
        }
    }
    return ST_OK;
}

/* Visits the outermost values of an INSERT's source, by the columns that they are written to. */
static Status visit_inserted(const IdWalk *w, const AstInsertStmt *insert)
{
    if (insert->source == NULL || insert->source->tag != AST_SELECT_STMT) {
        return ST_OK;
    }
    const AstSelectStmt *source = (const AstSelectStmt *)insert->source;
    for (uint32_t i = 0; i < source->values.count; i++) {
        TRY(visit_row(w, insert->columns, AST_CAST(source->values.items[i], NodeList, NODE_LIST)->items));
    }
    return visit_row(w, insert->columns, source->targets);
}

static Status visit(void *parent_walk, AstNode *node)
{
    IdWalk w = *(const IdWalk *)parent_walk;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return ST_STATEMENT_TOO_COMPLEX;
    }
    switch (node->tag) {
    case AST_CONST:
    case AST_PARAM_REF:
        if (w.is_id && node->location >= 0 && (size_t)node->location < w.text_bytes) {
            w.is_id_at[node->location] = true;
        }
        return ST_OK;
    case AST_OP_EXPR: {
        const AstOpExpr *comparison = (AstOpExpr *)node;
        TRY(visit_operand(&w, comparison->left, comparison->right));
        return visit_operand(&w, comparison->right, comparison->left);
    }
    case AST_INSERT_STMT: TRY(visit_inserted(&w, (AstInsertStmt *)node)); break;
    case AST_MERGE_WHEN: TRY(visit_row(&w, ((AstMergeWhen *)node)->targets, ((AstMergeWhen *)node)->values)); break;
    case AST_RES_TARGET: w.is_id |= is_id_column(node); break;
    case AST_NAMED_ARG: w.is_id = is_id_name(((AstNamedArg *)node)->name); break;
    case AST_FUNC_CALL: w.is_id = is_id_name(sql_last_name(((AstFuncCall *)node)->name)); break;
    case AST_SELECT_STMT:
    case AST_TYPE_NAME: w.is_id = false; break;
    default: break;
    }
    return ast_each_child(node, visit, &w);
}

const bool *replay_find_ids(Arena *arena, Str sql)
{
    IdWalk w = {ARENA_ARRAY(arena, bool, sql.len + 1), sql.len, false};
    SqlTree tree;
    AstNode *statement = sql_tree_parse(&tree, arena->budget, sql);
    if (statement != NULL && w.is_id_at != NULL) {
        (void)visit(&w, statement);
    }
    sql_tree_done(&tree);
    return w.is_id_at;
}
