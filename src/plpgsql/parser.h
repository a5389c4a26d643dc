/*
 * plpgsql/parser.h: what the files of the compiler share. Private to them.
 *
 * A recursive descent over the tokens of parse/scan.h. It cuts SQL out of the text at the words that end it, and leaves its
 * grammar to parse/parse.h.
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

/* parse_token.c. A `word` is a keyword in lower case, or a sign. */
void pl_advance(PlCursor *at);
Str pl_token_text(const PlCursor *at);
bool pl_at(const PlCursor *at, const char *word);
bool pl_at_any(const PlCursor *at, const char *const *words); /* ends with NULL */
#define PL_WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})
bool pl_next_is(const PlCursor *at, const char *word);
bool pl_at_name(const PlCursor *at);
bool pl_at_string(const PlCursor *at);
bool pl_accept(PlParser *p, const char *word);
STATUS pl_expect(PlParser *p, const char *word);
/* 42601 "`what` at or near" the token. */
STATUS pl_error_here(PlParser *p, const char *what);
STATUS pl_syntax_error(PlParser *p);
STATUS pl_take_name(PlParser *p, const char **out_name);
STATUS pl_take_string(PlParser *p, const char **out_text);
enum { PL_NAMES_MAX = 3 };
/* name [. name [. name]] */
STATUS pl_take_names(PlParser *p, Str out_names[PL_NAMES_MAX], uint32_t *out_n);
/* The text up to the first of `ends` outside parentheses, which is the token afterwards. It may be empty. */
STATUS pl_text_until(PlParser *p, const char *const *ends, Str *out_text);
/* `prefix` and the text as a statement. */
STATUS pl_new_sql(PlParser *p, const char *prefix, Str text, PlExpr **out_sql);
STATUS pl_new_expression(PlParser *p, Str text, const PlExpr **out_expr);
STATUS pl_take_expression(PlParser *p, const char *const *ends, const PlExpr **out_expr);
STATUS pl_take_statement(PlParser *p, const char *const *ends, const PlExpr **out_sql);
/* Expressions with commas between them; `ends` includes ",". */
STATUS pl_take_expressions(PlParser *p, const char *const *ends, const PlExprList **out_list, uint32_t *out_n);

/* parse_declare.c */
STATUS pl_open_level(PlParser *p, const char *label);
STATUS pl_add_name(PlParser *p, const char *name, const PlVar *var);
/* A variable in the innermost level. */
STATUS pl_declare(PlParser *p, const char *name, const ValueType *type, PlVar **out_var);
/* What follows DECLARE, up to BEGIN. */
STATUS pl_take_declarations(PlParser *p, const PlVar **out_first);
/* [[NO] SCROLL] */
STATUS pl_take_scroll(PlParser *p, FrameScroll *out_scroll);
STATUS pl_relation_shape(PlParser *p, const CatRelation *rel, PlVar *io_var);
STATUS pl_check_assignable(PlParser *p, const PlVar *var);
/* A variable or a field of one. It stops before the names of deeper fields. */
STATUS pl_take_target(PlParser *p, PlTarget **out_target);
/* One record, or a list of others. */
STATUS pl_take_targets(PlParser *p, const PlTarget **out_first);

/* parse_records.c */
/* Adds what a piece of SQL names to PlVar.uses of the records in scope. */
STATUS pl_note_record_uses(PlParser *p, Str sql);
void pl_note_returned(const PlExpr *expr);
/* Sets `preferred` or `chooses_new`, if the expression has such a form. */
STATUS pl_find_row_choice(PlParser *p, Str text, PlExpr *io_expr);

/* parse_control.c */
/* A block, with its label. */
STATUS pl_take_body(PlParser *p, const PlStmt **out_block);

/* parse_sql.c and parse_raise.c: each reads one statement after its first word, but for the semicolon. */
STATUS pl_parse_assignment(PlParser *p, PlStmt *st); /* these two from the first word on */
STATUS pl_parse_sql(PlParser *p, PlStmt *st);
STATUS pl_parse_call(PlParser *p, PlStmt *st);
STATUS pl_parse_perform(PlParser *p, PlStmt *st);
STATUS pl_parse_execute(PlParser *p, PlStmt *st);
STATUS pl_parse_return(PlParser *p, PlStmt *st);
STATUS pl_parse_open(PlParser *p, PlStmt *st);
STATUS pl_parse_fetch(PlParser *p, PlStmt *st);
STATUS pl_parse_close(PlParser *p, PlStmt *st);
STATUS pl_parse_end_transaction(PlParser *p, PlStmt *st);
STATUS pl_parse_raise(PlParser *p, PlStmt *st);
STATUS pl_parse_assert(PlParser *p, PlStmt *st);
STATUS pl_parse_diagnostics(PlParser *p, PlStmt *st);
/* A statement, or EXECUTE text [USING ...], up to `end`. */
STATUS pl_take_query(PlParser *p, const char *end, PlQuery *out_query);
/* The arguments of the bound cursor st->var. */
STATUS pl_take_cursor_arguments(PlParser *p, PlStmt *st);
/* condition [OR ...] */
STATUS pl_take_conditions(PlParser *p, const PlCondition **out_first);

#endif
