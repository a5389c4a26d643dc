/*
 * cli/replay/sql_text.h: the two ways in which a replay reads a statement. The syntax tree says what it means. Tokens
 * serve where its text is copied with changes, and for the bodies of routines, which need not be SQL.
 */
#ifndef RDB_CLI_REPLAY_SQL_TEXT_H
#define RDB_CLI_REPLAY_SQL_TEXT_H

#include "cli/replay/wire.h"
#include "parse/ast.h"
#include "parse/scan.h"

/* A parsed text. Its nodes live in `arena`, and their locations are offsets in the text. */
typedef struct SqlTree {
    Arena arena;
    Error err;
    AstStmtList statements; /* empty if the text does not parse */
    bool is_parsed;
} SqlTree;

/*
 * Parses `sql`, and returns its first statement, or NULL if it has none or does not parse. If the text is not UTF-8,
 * each byte outside ASCII is read as a letter. The caller ends the tree with sql_tree_done in either case.
 */
AstNode *sql_tree_parse(SqlTree *tree, Budget *budget, Str sql);
void sql_tree_done(SqlTree *tree);

/* Calls ast_each_child, or returns ST_STATEMENT_TOO_COMPLEX if the stack is nearly used up. `node` may be NULL. */
STATUS sql_each_child(AstNode *node, Status (*visit)(void *arg, AstNode *child), void *arg);

/* Returns whether two expressions are written alike. A column may be qualified in only one of them. */
bool sql_is_same_expression(const AstNode *a, const AstNode *b);

/* Returns the expression of an item of ORDER BY, without its COLLATE clause. */
AstNode *sql_sort_expression(const AstNode *sort_by);

/* Returns the last part of a qualified name, or an empty string if it has none. */
static inline Str sql_last_name(AstNames names)
{
    return names.count > 0 ? names.items[names.count - 1] : STR_LIT("");
}

/* An iterator over the tokens of a statement. */
typedef struct SqlWalk {
    Scanner scanner;
    ScanKind kind;
    Str text, last; /* the current token, and the one before it */
    int depth;      /* of nested brackets; a bracket itself counts as outside */
} SqlWalk;

/* Returns an iterator that stands before the first token of `sql`. */
SqlWalk sql_walk(Str sql);

/* Advances to the next token. Returns false at the end of the text. */
bool sql_walk_next(SqlWalk *w);

/* Returns the text of the next token without advancing. */
Str sql_walk_peek(const SqlWalk *w);

/* Returns the current identifier without its quotes, or an empty string if the token is no identifier. */
Str sql_walk_name(const SqlWalk *w);

/* Returns whether the current token is one of the space-separated lower-case `words`, ignoring case. */
static inline bool sql_walk_is(const SqlWalk *w, const char *words)
{
    return is_word_in(w->text, words);
}

/*
 * Returns whether the current token begins a query's FETCH FIRST or FETCH NEXT clause, as opposed to a FETCH statement.
 */
static inline bool sql_walk_is_fetch_first(const SqlWalk *w)
{
    return sql_walk_is(w, "fetch") && w->last.len > 0 && is_word_in(sql_walk_peek(w), "first next");
}

#endif
