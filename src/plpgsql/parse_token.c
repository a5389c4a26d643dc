/*
 * plpgsql/parse_token.c: tokens, names, and the pieces of SQL between the words of PL/pgSQL.
 */
#include "base/work.h"
#include "parse/parse.h"
#include "plpgsql/parser.h"

/* ---- tokens ---- */

void pl_advance(PlCursor *at)
{
    at->previous = at->token;
    at->token = scan_next(&at->scanner);
    for (size_t i = at->previous.begin; i < at->token.begin && at->token.kind != SCAN_END; i++) {
        at->line += at->scanner.text[i] == '\n';
    }
}

Str pl_token_text(const PlCursor *at)
{
    return (Str){at->scanner.text + at->token.begin, at->token.len};
}

bool pl_at(const PlCursor *at, const char *word)
{
    if (at->token.len == 0 ||
        ((at->scanner.text[at->token.begin] ^ word[0]) & ~0x20) != 0) { /* the first letters differ, in either case */
        return false;
    }
    if (at->token.kind == SCAN_OPERATOR) {
        return str_eq(pl_token_text(at), str_from(word));
    }
    const bool is_field =
        at->previous.kind == SCAN_OPERATOR && at->previous.len == 1 && at->scanner.text[at->previous.begin] == '.';
    return at->token.kind == SCAN_IDENT && !is_field && str_eq_ascii_nocase(pl_token_text(at), str_from(word));
}

bool pl_at_any(const PlCursor *at, const char *const *words)
{
    while (*words != NULL && !pl_at(at, *words)) {
        words++;
    }
    return *words != NULL;
}

bool pl_next_is(const PlCursor *at, const char *word)
{
    PlCursor ahead = *at;
    pl_advance(&ahead);
    return pl_at(&ahead, word);
}

bool pl_at_name(const PlCursor *at)
{
    static const char *const reserved[] = {
        "all",  "begin", "by",  "case", "declare", "else",   "end",  "execute", "for",   "foreach", "from",  "if", "in",
        "into", "loop",  "not", "null", "or",      "strict", "then", "to",      "using", "when",    "while", NULL};
    return at->token.kind == SCAN_QUOTED_IDENT || at->token.kind == SCAN_PARAM ||
           (at->token.kind == SCAN_IDENT && !pl_at_any(at, reserved));
}

bool pl_at_string(const PlCursor *at)
{
    return at->token.kind == SCAN_STRING || at->token.kind == SCAN_PREFIXED_STRING ||
           at->token.kind == SCAN_DOLLAR_STRING;
}

bool pl_accept(PlParser *p, const char *word)
{
    const bool is = pl_at(&p->at, word);
    if (is) {
        pl_advance(&p->at);
    }
    return is;
}

static void locate_error(PlParser *p, size_t offset)
{
    p->error_position = parse_position(p->at.scanner.text, p->at.scanner.len, (int32_t)offset);
}

Status pl_error_here(PlParser *p, const char *what)
{
    const Str token = pl_token_text(&p->at);
    locate_error(p, p->at.token.begin);
    if (p->at.token.kind == SCAN_END) {
        (void)err_set(&p->s->error, ST_SYNTAX_ERROR, "%s at end of input", what);
    } else {
        (void)err_set(&p->s->error, ST_SYNTAX_ERROR, "%s at or near \"%.*s\"", what, (int)token.len, token.p);
    }
    return ST_SYNTAX_ERROR;
}

Status pl_syntax_error(PlParser *p)
{
    return pl_error_here(p, "syntax error");
}

Status pl_expect(PlParser *p, const char *word)
{
    return pl_accept(p, word) ? ST_OK : pl_syntax_error(p);
}

/* ---- names and strings ---- */

/* A token that needs decoding is read by SQL's own parser. */
static Status parse_token(PlParser *p, AstNode **out_node)
{
    const Str token = pl_token_text(&p->at);
    const char *text = arena_strndup(p->arena, token.p, token.len);
    const ParseEnv env = {.encoding = p->s->facts.database_encoding};
    return text != NULL ? parse_expr(&env, &p->s->cx, text, token.len, out_node) : ctx_nomem(&p->s->cx, token.len);
}

Status pl_take_name(PlParser *p, const char **out_name)
{
    const Str token = pl_token_text(&p->at);
    TRY(pl_at_name(&p->at) ? ctx_work(&p->s->cx, WORK_NODE) : pl_syntax_error(p));
    if (p->at.token.kind == SCAN_QUOTED_IDENT) {
        AstNode *node = NULL;
        TRY(parse_token(p, &node));
        ASSERT(node != NULL);
        *out_name = AST_CAST(node, ColumnRef, COLUMN_REF)->names.items[0].p;
    } else {
        char *name = arena_strndup(p->arena, token.p, utf8_clip(token.p, token.len, PARSE_IDENT_BYTES_MAX));
        if (name == NULL) {
            return ctx_nomem(&p->s->cx, token.len);
        }
        for (char *c = name; *c != '\0'; c++) {
            *c = (char)(*c >= 'A' && *c <= 'Z' ? *c - 'A' + 'a' : *c);
        }
        *out_name = name;
    }
    pl_advance(&p->at);
    return ST_OK;
}

Status pl_take_names(PlParser *p, Str out_names[PL_NAMES_MAX], uint32_t *out_n)
{
    *out_n = 0;
    do {
        const char *name = "";
        TRY(pl_take_name(p, &name));
        out_names[(*out_n)++] = str_from(name);
    } while (*out_n < PL_NAMES_MAX && pl_accept(p, "."));
    return ST_OK;
}

Status pl_take_string(PlParser *p, const char **out_text)
{
    AstNode *node = NULL;
    TRY(pl_at_string(&p->at) ? parse_token(p, &node) : pl_syntax_error(p));
    const AstConst *constant = (const AstConst *)node;
    if (node == NULL || node->tag != AST_CONST || constant->kind != AST_CONST_STRING) {
        return pl_syntax_error(p);
    }
    *out_text = constant->text.p;
    pl_advance(&p->at);
    return ST_OK;
}

/* ---- SQL ---- */

static Status missing_end(PlParser *p, const char *const *ends)
{
    char word[16] = "";
    for (size_t i = 0; ends[0][i] != '\0' && i + 1 < sizeof word; i++) {
        word[i] = (char)(ends[0][i] >= 'a' && ends[0][i] <= 'z' ? ends[0][i] - 'a' + 'A' : ends[0][i]);
    }
    return err_set(&p->s->error, ST_SYNTAX_ERROR, "missing \"%s\" at end of SQL expression", word);
}

Status pl_text_until(PlParser *p, const char *const *ends, Str *out_text)
{
    PlCursor *at = &p->at;
    const size_t begin = at->token.begin;
    size_t end = begin, depth = 0;
    for (; depth > 0 || !pl_at_any(at, ends); pl_advance(at)) {
        const bool closes = pl_at(at, ")") || pl_at(at, "]");
        const bool stops = at->token.kind == SCAN_END || pl_at(at, ";");
        TRY(at->token.kind != SCAN_ERROR ? ctx_work(&p->s->cx, WORK_NODE) : pl_syntax_error(p));
        if (depth == 0 ? closes : stops) {
            return pl_error_here(p, "mismatched parentheses");
        }
        if (stops) {
            return missing_end(p, ends);
        }
        depth = depth + (pl_at(at, "(") || pl_at(at, "[")) - closes;
        end = at->token.begin + at->token.len;
    }
    *out_text = (Str){at->scanner.text + begin, end - begin};
    return ST_OK;
}

/* The offset of a text that the compiler has made itself. */
#define NOT_IN_SOURCE SIZE_MAX

/* Behind a prefix of `prefix_len` bytes, `text` has the bytes of the source from offset `begin` on. */
static Status check_syntax(PlParser *p, Str text, size_t prefix_len, size_t begin)
{
    AstStmtList *statements = NULL;
    const ArenaMark mark = arena_mark(p->arena);
    const ParseEnv env = {.encoding = p->s->facts.database_encoding};
    const Status st = parse_sql(&env, &p->s->cx, text.p, text.len, &statements);
    arena_rewind(p->arena, mark);
    if (st != ST_OK && begin != NOT_IN_SOURCE && (size_t)p->s->error.position > prefix_len) {
        locate_error(p, begin + utf8_prefix_bytes(text.p, text.len, (size_t)p->s->error.position - 1) - prefix_len);
    }
    return st;
}

Status pl_new_sql(PlParser *p, const char *prefix, Str text, PlExpr **out_sql)
{
    const size_t begin = (uintptr_t)text.p - (uintptr_t)p->at.scanner.text;
    return pl_new_sql_at(p, prefix, text, begin < p->at.scanner.len ? begin : NOT_IN_SOURCE, out_sql);
}

Status pl_new_sql_at(PlParser *p, const char *prefix, Str text, size_t begin, PlExpr **out_sql)
{
    PlExpr *sql;
    PL_NEW_OR_RETURN(p, sql);
    const char *whole = arena_printf(p->arena, "%s%.*s", prefix, (int)text.len, text.p);
    if (whole == NULL) {
        return ctx_nomem(&p->s->cx, text.len);
    }
    *sql = (PlExpr){.number = p->program->n_expressions++, .text = str_from(whole), .scope = p->scope};
    *out_sql = sql;
    TRY(pl_note_record_uses(p, text));
    return p->checks_sql ? check_syntax(p, sql->text, strlen(prefix), begin) : ST_OK;
}

Status pl_new_expression(PlParser *p, Str text, const PlExpr **out_expr)
{
    PlExpr *e = NULL;
    TRY(text.len > 0 ? pl_new_sql(p, PL_SELECT, text, &e) : pl_error_here(p, "missing expression"));
    ASSERT(e != NULL);
    e->is_expression = true;
    *out_expr = e;
    return pl_find_row_choice(p, text, e);
}

Status pl_take_expression(PlParser *p, const char *const *ends, const PlExpr **out_expr)
{
    PlParser again = *p;
    Str text = {0};
    TRY(pl_text_until(p, ends, &text));
    TRY(pl_new_expression(p, text, out_expr));
    if (pl_at_name(&again.at) && again.at.token.len == text.len) {
        const char *name = "";
        uint32_t used = 0;
        TRY(pl_take_name(&again, &name));
        const Str names[] = {str_from(name)};
        ((PlExpr *)(uintptr_t)*out_expr)->variable = pl_find_variable(p->scope, names, 1, &used);
    }
    return ST_OK;
}

Status pl_take_statement(PlParser *p, const char *const *ends, const PlExpr **out_sql)
{
    PlExpr *sql = NULL;
    Str text = {0};
    TRY(pl_text_until(p, ends, &text));
    TRY(text.len > 0 ? pl_new_sql(p, "", text, &sql) : pl_error_here(p, "missing SQL statement"));
    *out_sql = sql;
    return ST_OK;
}

Status pl_take_expressions(PlParser *p, const char *const *ends, const PlExprList **out_list, uint32_t *out_n)
{
    *out_n = 0;
    do {
        PlExprList *item;
        PL_NEW_OR_RETURN(p, item);
        TRY(pl_take_expression(p, ends, &item->expr));
        *out_list = item;
        out_list = &item->next;
        ++*out_n;
    } while (pl_accept(p, ","));
    return ST_OK;
}
