/*
 * plpgsql/parser.h: what the files of the compiler share. Private to them.
 *
 * A recursive descent over the tokens of parse/scan.h. It cuts SQL out of the text at the words that end it, and leaves
 * its grammar to parse/parse.h.
 */
#ifndef RDB_PLPGSQL_PARSER_H
#define RDB_PLPGSQL_PARSER_H

#include "bind/coerce.h"
#include "parse/scan.h"
#include "plpgsql/program.h"

/* A place in the text; copying it is how the parser looks ahead. */
typedef struct PlCursor {
    Scanner scanner;
    ScanToken token, previous;
    int line; /* of `token` */
} PlCursor;

/* A block or loop that is being read, for EXIT and CONTINUE. */
typedef struct PlEnclosing {
    const char *label; /* "" = none */
    const PlStmt *statement;
    const PlName *outer_scope;
    const struct PlEnclosing *outer;
} PlEnclosing;

typedef struct PlParser {
    Session *s;
    Arena *arena;
    PlProgram *program;
    PlCursor at;
    const PlName *scope;
    const PlEnclosing *enclosing;
    bool checks_sql;
    int32_t error_position; /* of the error in the source, as Error.position; 0 = unknown */
} PlParser;

/* Sets `var` to a zeroed object in the program's arena, or returns from the function. */
#define PL_NEW_OR_RETURN(p, var)                                                                                       \
    do {                                                                                                               \
        (var) = arena_alloc0((p)->arena, sizeof *(var));                                                               \
        if ((var) == NULL) {                                                                                           \
            (void)ctx_nomem(&(p)->s->cx, sizeof *(var));                                                               \
            return ST_OUT_OF_MEMORY;                                                                                   \
        }                                                                                                              \
    } while (0)

/* ---- parse_token.c; a `word` is a keyword in lower case, or an operator or punctuation ---- */

/* Moves the cursor to the next token, and keeps its line number. */
void pl_advance(PlCursor *at);

/* Returns the source text of the current token. */
Str pl_token_text(const PlCursor *at);

/* Returns whether the current token is `word`. A keyword matches in any case, but not after a dot. */
bool pl_at(const PlCursor *at, const char *word);

/* Returns whether the current token is one of `words`, a list that ends with NULL. */
bool pl_at_any(const PlCursor *at, const char *const *words);

#define PL_WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Returns whether the token after the current one is `word`. */
bool pl_next_is(const PlCursor *at, const char *word);

/*
 * Returns whether the current token can be a name: a quoted identifier, a parameter $n, or an identifier that is not
 * reserved.
 */
bool pl_at_name(const PlCursor *at);

/* Returns whether the current token is a string literal of any kind. */
bool pl_at_string(const PlCursor *at);

/* Consumes the current token if it is `word`, and returns whether it was. */
bool pl_accept(PlParser *p, const char *word);

/* Consumes `word`, or fails with a syntax error. */
STATUS pl_expect(PlParser *p, const char *word);

/* Fails with 42601 and the message "`what` at or near" the current token. */
STATUS pl_error_here(PlParser *p, const char *what);

/* Fails with 42601 and the message "syntax error at or near" the current token. */
STATUS pl_syntax_error(PlParser *p);

/* Consumes a name, and returns it unquoted, or folded to lower case. Any other token is a syntax error. */
STATUS pl_take_name(PlParser *p, const char **out_name);

/* Consumes a string literal, and returns its value. Any other token is a syntax error. */
STATUS pl_take_string(PlParser *p, const char **out_text);

enum { PL_NAMES_MAX = 3 };

/* Consumes up to three names that are separated by dots. */
STATUS pl_take_names(PlParser *p, Str out_names[PL_NAMES_MAX], uint32_t *out_n);

/*
 * Consumes and returns the text up to the first of `ends` outside parentheses, which becomes the current token. The
 * text may be empty.
 */
STATUS pl_text_until(PlParser *p, const char *const *ends, Str *out_text);

/*
 * Creates a PlExpr for the SQL statement that consists of `prefix` and `text`. Its syntax is checked if p->checks_sql
 * is set.
 */
STATUS pl_new_sql(PlParser *p, const char *prefix, Str text, PlExpr **out_sql);

/* Does the same for a `text` that is an edited copy of the source from offset `begin` on. */
STATUS pl_new_sql_at(PlParser *p, const char *prefix, Str text, size_t begin, PlExpr **out_sql);

/* Creates a PlExpr for an expression, which is kept as a SELECT. An empty text is a syntax error. */
STATUS pl_new_expression(PlParser *p, Str text, const PlExpr **out_expr);

/* Consumes an expression up to one of `ends`, and creates its PlExpr. */
STATUS pl_take_expression(PlParser *p, const char *const *ends, const PlExpr **out_expr);

/* Consumes a SQL statement up to one of `ends`, and creates its PlExpr. */
STATUS pl_take_statement(PlParser *p, const char *const *ends, const PlExpr **out_sql);

/* Consumes a list of expressions that are separated by commas. `ends` must include ",". */
STATUS pl_take_expressions(PlParser *p, const char *const *ends, const PlExprList **out_list, uint32_t *out_n);

/* parse_declare.c */

/* Begins a new level of names in the scope, with this label or "". */
STATUS pl_open_level(PlParser *p, const char *label);

/* Adds a name for `var` to the innermost level. */
STATUS pl_add_name(PlParser *p, const char *name, const PlVar *var);

/* Creates a variable of this type in the innermost level. */
STATUS pl_declare(PlParser *p, const char *name, const ValueType *type, PlVar **out_var);

/* Parses the declarations after DECLARE, up to BEGIN, and returns the list of their variables. */
STATUS pl_take_declarations(PlParser *p, const PlVar **out_first);

/* Parses an optional [NO] SCROLL. */
STATUS pl_take_scroll(PlParser *p, FrameScroll *out_scroll);

/* Makes *io_var a row variable with the row type and the columns of `rel`. */
STATUS pl_relation_shape(PlParser *p, const CatRelation *rel, PlVar *io_var);

/* Fails with 22005 if the variable is declared CONSTANT. */
STATUS pl_check_assignable(PlParser *p, const PlVar *var);

/*
 * Parses the target of an assignment: a variable that is not CONSTANT, or a field of one. It stops before the names of
 * deeper fields.
 */
STATUS pl_take_target(PlParser *p, PlTarget **out_target);

/* Parses the targets of INTO or of a loop: one record, or a list of scalars and fields. */
STATUS pl_take_targets(PlParser *p, const PlTarget **out_first);

/* parse_records.c */
/* Adds what a piece of SQL names to PlVar.uses of the records in scope. */
STATUS pl_note_record_uses(PlParser *p, Str sql);

/* Counts a RETURN NEXT of a whole record in its PlRecordUses, if `expr` is just a record's name. */
void pl_note_returned(const PlExpr *expr);

/*
 * Sets io_expr->preferred or io_expr->chooses_new if the expression, in a trigger, only chooses between NEW and OLD by
 * COALESCE or CASE.
 */
STATUS pl_find_row_choice(PlParser *p, Str text, PlExpr *io_expr);

/* parse_control.c */

/* Parses the whole body of a routine: a block with its optional label, after which the text must end. */
STATUS pl_take_body(PlParser *p, const PlStmt **out_block);

/* ---- parse_sql.c, parse_raise.c: a pl_parse function starts after the first word, and leaves the semicolon ---- */

/* Parses an assignment. Unlike the others, it starts at the first word. */
STATUS pl_parse_assignment(PlParser *p, PlStmt *st);

/* Parses a SQL statement, from its first word on, and takes out its INTO clause. */
STATUS pl_parse_sql(PlParser *p, PlStmt *st);

/* Parses a CALL or DO, which is kept as SQL text, from its first word on. */
STATUS pl_parse_call(PlParser *p, PlStmt *st);

/* Parses PERFORM, which is kept as a SELECT. */
STATUS pl_parse_perform(PlParser *p, PlStmt *st);

/* Parses EXECUTE with its INTO and USING clauses. */
STATUS pl_parse_execute(PlParser *p, PlStmt *st);

/* Parses RETURN, RETURN NEXT or RETURN QUERY, and checks that the routine may return such a value. */
STATUS pl_parse_return(PlParser *p, PlStmt *st);

/* Parses OPEN of a bound or an unbound cursor. */
STATUS pl_parse_open(PlParser *p, PlStmt *st);

/* Parses FETCH or MOVE. */
STATUS pl_parse_fetch(PlParser *p, PlStmt *st);

/* Parses CLOSE. */
STATUS pl_parse_close(PlParser *p, PlStmt *st);

/* Parses COMMIT or ROLLBACK, with AND [NO] CHAIN. */
STATUS pl_parse_end_transaction(PlParser *p, PlStmt *st);

/* Parses RAISE. */
STATUS pl_parse_raise(PlParser *p, PlStmt *st);

/* Parses ASSERT with its optional message. */
STATUS pl_parse_assert(PlParser *p, PlStmt *st);

/* Parses GET [CURRENT | STACKED] DIAGNOSTICS. */
STATUS pl_parse_diagnostics(PlParser *p, PlStmt *st);

/* Parses a query up to `end`: a SQL statement, or EXECUTE text [USING ...]. */
STATUS pl_take_query(PlParser *p, const char *end, PlQuery *out_query);

/* Parses the arguments of the bound cursor st->var, by position or by name. */
STATUS pl_take_cursor_arguments(PlParser *p, PlStmt *st);

/* Parses the conditions of an exception handler, which are separated by OR, into a list of SQLSTATEs. */
STATUS pl_take_conditions(PlParser *p, const PlCondition **out_first);

#endif
