/*
 * plpgsql/parse_sql.c: the statements that evaluate SQL: assignments, queries, RETURN, cursors.
 */
#include "base/work.h"
#include "parse/parse.h"
#include "plpgsql/parser.h"

/* ---- assignment ---- */

/* SQL reads "(target)path" as the target with its subscripts and fields. */
static Status take_part(PlParser *p, size_t target_begin, PlStmt *st)
{
    const char *target = p->at.scanner.text + target_begin;
    const size_t target_len = p->at.previous.begin + p->at.previous.len - target_begin;
    AstNode *node = NULL;
    Str path = {0};
    TRY(pl_text_until(p, PL_WORDS(":=", "="), &path));
    const char *text = arena_printf(p->arena, "(%.*s)%.*s", (int)target_len, target, (int)path.len, path.p);
    if (text == NULL) {
        return ctx_nomem(&p->s->cx, path.len);
    }
    TRY(parse_expr(NULL, &p->s->cx, text, strlen(text), &node));
    if (node->tag != AST_INDIRECTION) {
        return pl_syntax_error(p);
    }
    st->u.part = (const AstIndirection *)node;
    return pl_note_record_uses(p, str_from(text));
}

Status pl_parse_assignment(PlParser *p, PlStmt *st)
{
    const size_t begin = p->at.token.begin;
    PlTarget *target = NULL;
    TRY(pl_take_target(p, &target));
    st->targets = target;
    TRY(pl_at(&p->at, "[") || pl_at(&p->at, ".") ? take_part(p, begin, st) : ST_OK);
    TRY(pl_accept(p, ":=") ? ST_OK : pl_expect(p, "="));
    return pl_take_expression(p, PL_WORDS(";"), &st->expr);
}

/* ---- statements of SQL ---- */

static Status take_into(PlParser *p, PlStmt *st)
{
    if (st->targets != NULL) {
        return pl_error_here(p, "INTO specified more than once");
    }
    pl_advance(&p->at);
    st->u.is_strict = pl_accept(p, "strict");
    return pl_take_targets(p, &st->targets);
}

/* What has been seen of a statement while its end is searched for. */
typedef struct SqlScan {
    size_t begin, end;
    size_t into_begin, into_end;
    size_t parentheses, blocks;
    bool is_atomic; /* it is in the BEGIN ATOMIC body of a routine that it creates */
    bool into_names_table;
    PlExpr current_of;
} SqlScan;

static Status note_current_of(PlParser *p, SqlScan *scan)
{
    PlParser ahead = *p;
    const char *name = "";
    uint32_t used = 0;
    pl_advance(&ahead.at);
    pl_advance(&ahead.at);
    if (!pl_at_name(&ahead.at)) {
        return ST_OK;
    }
    scan->current_of.cursor_begin = ahead.at.token.begin - scan->begin;
    scan->current_of.cursor_end = scan->current_of.cursor_begin + ahead.at.token.len;
    TRY(pl_take_name(&ahead, &name));
    const Str names[] = {str_from(name)};
    const PlVar *var = pl_find_variable(p->scope, names, 1, &used);
    scan->current_of.cursor = var != NULL && var->type.oid == OID_REFCURSOR ? var : NULL;
    return ST_OK;
}

static Status scan_token(PlParser *p, PlStmt *st, SqlScan *scan)
{
    PlCursor *at = &p->at;
    TRY(at->token.kind != SCAN_ERROR ? ctx_work(&p->s->cx, WORK_NODE) : pl_syntax_error(p));
    if (at->token.kind == SCAN_END) {
        return pl_error_here(p, "unexpected end of function definition");
    }
    if (pl_at(at, "into") && !scan->into_names_table && !scan->is_atomic) {
        scan->into_begin = at->token.begin;
        TRY(take_into(p, st));
        scan->into_end = at->previous.begin + at->previous.len;
        return ST_OK;
    }
    TRY(pl_at(at, "current") && pl_next_is(at, "of") ? note_current_of(p, scan) : ST_OK);
    scan->into_names_table = pl_at(at, "insert") || pl_at(at, "merge");
    scan->is_atomic |= pl_at(at, "begin") && pl_next_is(at, "atomic");
    scan->blocks += scan->is_atomic && (pl_at(at, "begin") || pl_at(at, "case"));
    scan->blocks -= scan->blocks > 0 && pl_at(at, "end");
    scan->parentheses += pl_at(at, "(");
    scan->parentheses -= scan->parentheses > 0 && pl_at(at, ")");
    scan->end = at->token.begin + at->token.len;
    pl_advance(at);
    return ST_OK;
}

Status pl_parse_sql(PlParser *p, PlStmt *st)
{
    SqlScan scan = {.begin = p->at.token.begin, .end = p->at.token.begin};
    PlExpr *sql = NULL;
    if (p->at.token.kind != SCAN_IDENT || (!pl_at_name(&p->at) && !pl_at(&p->at, "into"))) {
        return pl_syntax_error(p);
    }
    while (scan.parentheses > 0 || scan.blocks > 0 || !pl_at(&p->at, ";")) {
        TRY(scan_token(p, st, &scan));
    }
    const size_t len = scan.end - scan.begin;
    char *text = arena_strndup(p->arena, p->at.scanner.text + scan.begin, len);
    if (text == NULL) {
        return ctx_nomem(&p->s->cx, len);
    }
    if (scan.into_end != 0 && scan.into_end < scan.end) {
        memset(text + (scan.into_begin - scan.begin), ' ', scan.into_end - scan.into_begin);
    }
    TRY(len > 0 ? pl_new_sql_at(p, "", (Str){text, len}, scan.begin, &sql) : pl_syntax_error(p));
    ASSERT(sql != NULL);
    sql->cursor = scan.current_of.cursor;
    sql->cursor_begin = scan.current_of.cursor_begin;
    sql->cursor_end = scan.current_of.cursor_end;
    st->query.sql = sql;
    return ST_OK;
}

Status pl_parse_call(PlParser *p, PlStmt *st)
{
    return pl_take_statement(p, PL_WORDS(";"), &st->query.sql);
}

Status pl_parse_perform(PlParser *p, PlStmt *st)
{
    PlExpr *sql = NULL;
    Str text = {0};
    TRY(pl_text_until(p, PL_WORDS(";"), &text));
    TRY(pl_new_sql(p, PL_SELECT, text, &sql));
    st->query.sql = sql;
    return ST_OK;
}

Status pl_parse_execute(PlParser *p, PlStmt *st)
{
    PlQuery *q = &st->query;
    q->is_dynamic = true;
    TRY(pl_take_expression(p, PL_WORDS(";", "into", "using"), &q->sql));
    TRY(pl_at(&p->at, "into") ? take_into(p, st) : ST_OK);
    TRY(pl_accept(p, "using") ? pl_take_expressions(p, PL_WORDS(";", ",", "into"), &q->using, &q->n_using) : ST_OK);
    return pl_at(&p->at, "into") ? take_into(p, st) : ST_OK;
}

Status pl_take_query(PlParser *p, const char *end, PlQuery *out_query)
{
    out_query->is_dynamic = pl_accept(p, "execute");
    if (!out_query->is_dynamic) {
        return pl_take_statement(p, PL_WORDS(end), &out_query->sql);
    }
    TRY(pl_take_expression(p, PL_WORDS(end, "using"), &out_query->sql));
    return pl_accept(p, "using") ? pl_take_expressions(p, PL_WORDS(end, ","), &out_query->using, &out_query->n_using)
                                 : ST_OK;
}

Status pl_parse_end_transaction(PlParser *p, PlStmt *st)
{
    st->u.end.commit = strcmp(st->what, "COMMIT") == 0;
    if (!pl_accept(p, "and")) {
        return ST_OK;
    }
    st->u.end.chain = !pl_accept(p, "no");
    return pl_expect(p, "chain");
}

/* ---- RETURN ---- */

/* NULL if it may have a value. */
static const char *why_no_value(const Routine *r)
{
    if (r != NULL && r->returns_set) {
        return "in function returning set";
    }
    if (r != NULL && r->kind == 'p') {
        return "in a procedure";
    }
    if (r == NULL || r->result.oid == OID_VOID) {
        return "in function returning void";
    }
    return r->n_outputs > 0 ? "in function with OUT parameters" : NULL;
}

static Status parse_return_more(PlParser *p, PlStmt *st)
{
    const Routine *r = p->program->routine;
    const bool is_query = pl_at(&p->at, "query");
    st->kind = is_query ? PL_RETURN_QUERY : PL_RETURN_NEXT;
    st->what = is_query ? "RETURN QUERY" : "RETURN NEXT";
    pl_advance(&p->at);
    if (r == NULL || !r->returns_set) {
        return err_set(&p->s->error, ST_DATATYPE_MISMATCH, "cannot use %s in a non-SETOF function", st->what);
    }
    if (is_query) {
        return pl_take_query(p, ";", &st->query);
    }
    if (r->n_outputs == 0) {
        TRY(pl_take_expression(p, PL_WORDS(";"), &st->expr));
        pl_note_returned(st->expr);
        return ST_OK;
    }
    return pl_at(&p->at, ";") ? ST_OK
                              : err_set(&p->s->error, ST_DATATYPE_MISMATCH,
                                        "RETURN NEXT cannot have a parameter in function with OUT parameters");
}

static bool at_variable(const PlParser *p)
{
    const Str names[] = {pl_at(&p->at, "next") ? STR_LIT("next") : STR_LIT("query")};
    uint32_t used = 0;
    return pl_find_variable(p->scope, names, 1, &used) != NULL;
}

Status pl_parse_return(PlParser *p, PlStmt *st)
{
    const Routine *r = p->program->routine;
    const bool returns_set = r != NULL && r->returns_set;
    if ((pl_at(&p->at, "next") || pl_at(&p->at, "query")) && (returns_set || !at_variable(p))) {
        return parse_return_more(p, st);
    }
    const char *why = why_no_value(r);
    if (why == NULL) {
        return pl_take_expression(p, PL_WORDS(";"), &st->expr);
    }
    if (pl_at(&p->at, ";")) {
        return ST_OK;
    }
    const Status failed = err_set(&p->s->error, r != NULL && r->kind == 'p' ? ST_SYNTAX_ERROR : ST_DATATYPE_MISMATCH,
                                  "RETURN cannot have a parameter %s", why);
    if (returns_set) {
        err_hint(&p->s->error, "Use RETURN NEXT or RETURN QUERY.");
    }
    return failed;
}

/* ---- cursors ---- */

static Status take_cursor_variable(PlParser *p, PlStmt *st)
{
    Str names[PL_NAMES_MAX];
    uint32_t n = 0, used = 0;
    TRY(pl_take_names(p, names, &n));
    st->var = pl_find_variable(p->scope, names, n, &used);
    if (st->var == NULL) {
        (void)err_set(&p->s->error, ST_SYNTAX_ERROR, "\"%s\" is not a known variable", names[0].p);
        return ST_SYNTAX_ERROR;
    }
    if (pl_is_record(st->var)) {
        return err_set(&p->s->error, ST_DATATYPE_MISMATCH, "cursor variable must be a simple variable");
    }
    return st->var->type.oid == OID_REFCURSOR
               ? ST_OK
               : err_set(&p->s->error, ST_DATATYPE_MISMATCH, "variable \"%s\" must be of type cursor or refcursor",
                         st->var->name);
}

/* Reads "name :=", if it stands here, and sets *io_position to that parameter's. */
static Status take_argument_name(PlParser *p, const PlVar *cursor, uint32_t *io_position)
{
    const char *name = "";
    if (!pl_at_name(&p->at) || !pl_next_is(&p->at, ":=")) {
        return ST_OK;
    }
    TRY(pl_take_name(p, &name));
    pl_advance(&p->at);
    *io_position = 0;
    for (const PlVar *v = cursor->parameters; v != NULL; v = v->next, ++*io_position) {
        if (strcmp(v->name, name) == 0) {
            return ST_OK;
        }
    }
    return err_set(&p->s->error, ST_SYNTAX_ERROR, "cursor \"%s\" has no argument named \"%s\"", cursor->name, name);
}

static const char *parameter_name(const PlVar *cursor, uint32_t position)
{
    const PlVar *v = cursor->parameters;
    for (; position > 0; position--) {
        v = v->next;
    }
    return v->name;
}

Status pl_take_cursor_arguments(PlParser *p, PlStmt *st)
{
    const PlVar *cursor = st->var;
    const uint32_t n = cursor->n_parameters;
    if (pl_at(&p->at, "(") != (n > 0)) {
        return err_set(&p->s->error, ST_SYNTAX_ERROR, "cursor \"%s\" has %sarguments", cursor->name,
                       n > 0 ? "" : "no ");
    }
    const PlExpr **arguments = ARENA_ARRAY(p->arena, const PlExpr *, n + 1u);
    if (arguments == NULL) {
        return ctx_nomem(&p->s->cx, n * sizeof *arguments);
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t position = i;
        pl_advance(&p->at);
        TRY(take_argument_name(p, cursor, &position));
        if (arguments[position] != NULL) {
            return err_set(&p->s->error, ST_SYNTAX_ERROR,
                           "value for parameter \"%s\" of cursor \"%s\" specified more than once",
                           parameter_name(cursor, position), cursor->name);
        }
        TRY(pl_take_expression(p, PL_WORDS(")", ","), &arguments[position]));
        if (pl_at(&p->at, ")") != (i + 1 == n)) {
            return err_set(&p->s->error, ST_SYNTAX_ERROR, "%s arguments for cursor \"%s\"",
                           i + 1 == n ? "too many" : "not enough", cursor->name);
        }
    }
    st->u.open.arguments = arguments;
    st->u.open.scroll = cursor->scroll;
    st->query.sql = cursor->query;
    return n > 0 ? pl_expect(p, ")") : ST_OK;
}

Status pl_parse_open(PlParser *p, PlStmt *st)
{
    TRY(take_cursor_variable(p, st));
    if (st->var->query != NULL) {
        return pl_take_cursor_arguments(p, st);
    }
    TRY(pl_take_scroll(p, &st->u.open.scroll));
    TRY(pl_accept(p, "for") ? ST_OK : pl_error_here(p, "syntax error, expected \"FOR\""));
    return pl_take_query(p, ";", &st->query);
}

static Status take_direction(PlParser *p, PlStmt *st, bool *out_many)
{
    static const struct {
        const char *word;
        AstFetchDirection direction;
        int count; /* 0: it follows */
    } directions[] = {{"next", AST_FETCH_FORWARD, 1},      {"prior", AST_FETCH_BACKWARD, 1},
                      {"first", AST_FETCH_ABSOLUTE, 1},    {"last", AST_FETCH_ABSOLUTE, -1},
                      {"absolute", AST_FETCH_ABSOLUTE, 0}, {"relative", AST_FETCH_RELATIVE, 0}};
    const char *const *ends = PL_WORDS("from", "in");
    AstFetchStmt *how = &st->u.fetch;
    for (size_t i = 0; i < ARRAY_LEN(directions); i++) {
        if (pl_accept(p, directions[i].word)) {
            how->direction = directions[i].direction;
            how->count = directions[i].count;
            return how->count == 0 ? pl_take_expression(p, ends, &st->expr) : ST_OK;
        }
    }
    if (!pl_accept(p, "forward") && pl_accept(p, "backward")) {
        how->direction = AST_FETCH_BACKWARD;
    }
    *out_many = !pl_at_any(&p->at, ends) && !pl_next_is(&p->at, "into") && !pl_next_is(&p->at, ";");
    if (pl_accept(p, "all")) {
        how->count = AST_FETCH_ALL;
        return ST_OK;
    }
    return *out_many ? pl_take_expression(p, ends, &st->expr) : ST_OK;
}

/* [label.]name, and then the end of the statement or INTO. */
static bool at_last_name(PlCursor at)
{
    do {
        pl_advance(&at);
    } while (pl_at(&at, ".") && (pl_advance(&at), true));
    return pl_at(&at, ";") || pl_at(&at, "into");
}

Status pl_parse_fetch(PlParser *p, PlStmt *st)
{
    bool many = false;
    st->u.fetch = (AstFetchStmt){.direction = AST_FETCH_FORWARD, .count = 1, .is_move = strcmp(st->what, "MOVE") == 0};
    TRY(at_last_name(p->at) ? ST_OK : take_direction(p, st, &many));
    p->program->moves_backward |= st->u.fetch.direction != AST_FETCH_FORWARD;
    (void)(pl_accept(p, "from") || pl_accept(p, "in"));
    TRY(take_cursor_variable(p, st));
    if (st->u.fetch.is_move) {
        return ST_OK;
    }
    TRY(pl_expect(p, "into"));
    TRY(pl_take_targets(p, &st->targets));
    return many ? err_set(&p->s->error, ST_FEATURE_NOT_SUPPORTED, "FETCH statement cannot return multiple rows")
                : ST_OK;
}

Status pl_parse_close(PlParser *p, PlStmt *st)
{
    return take_cursor_variable(p, st);
}
