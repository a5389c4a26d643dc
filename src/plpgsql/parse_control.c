/*
 * plpgsql/parse_control.c: blocks, conditionals and loops, and the table of all statements.
 */
#include "os/thread.h"
#include "plpgsql/parser.h"

static Status take_statements(PlParser *p, const PlStmt **out_first);

/* ---- labels ---- */

static Status take_label(PlParser *p, const char **out_label)
{
    *out_label = "";
    if (!pl_accept(p, "<<")) {
        return ST_OK;
    }
    TRY(pl_take_name(p, out_label));
    return pl_expect(p, ">>");
}

static Status enter(PlParser *p, const PlStmt *st, const char *label)
{
    PlEnclosing *e;
    PL_NEW_OR_RETURN(p, e);
    *e = (PlEnclosing){.label = label, .statement = st, .outer_scope = p->scope, .outer = p->enclosing};
    p->enclosing = e;
    return pl_open_level(p, label);
}

/* Reads the label behind END. */
static Status leave(PlParser *p)
{
    const PlEnclosing *e = p->enclosing;
    const char *label = "";
    p->scope = e->outer_scope;
    p->enclosing = e->outer;
    TRY(pl_at_name(&p->at) ? pl_take_name(p, &label) : ST_OK);
    if (label[0] == '\0' || strcmp(label, e->label) == 0) {
        return ST_OK;
    }
    return e->label[0] == '\0'
               ? err_set(&p->s->error, ST_SYNTAX_ERROR, "end label \"%s\" specified for unlabeled block", label)
               : err_set(&p->s->error, ST_SYNTAX_ERROR, "end label \"%s\" differs from block's label \"%s\"", label,
                         e->label);
}

/* ---- blocks ---- */

static Status declare_error_variable(PlParser *p, const char *name, const PlVar **out_var)
{
    PlVar *var = NULL;
    TRY(pl_declare(p, name, &p->program->text, &var));
    var->is_constant = true;
    *out_var = var;
    return ST_OK;
}

static Status take_handlers(PlParser *p, PlStmt *st)
{
    const PlHandler **link = &st->u.block.handlers;
    TRY(declare_error_variable(p, "sqlstate", &st->u.block.sqlstate));
    TRY(declare_error_variable(p, "sqlerrm", &st->u.block.sqlerrm));
    do {
        PlHandler *handler;
        PL_NEW_OR_RETURN(p, handler);
        TRY(pl_expect(p, "when"));
        TRY(pl_take_conditions(p, &handler->conditions));
        TRY(pl_expect(p, "then"));
        TRY(take_statements(p, &handler->body));
        *link = handler;
        link = &handler->next;
    } while (pl_at(&p->at, "when"));
    return ST_OK;
}

static Status parse_block(PlParser *p, PlStmt *st)
{
    TRY(pl_accept(p, "declare") ? pl_take_declarations(p, &st->u.block.variables) : ST_OK);
    st->line = p->at.line;
    TRY(pl_expect(p, "begin"));
    TRY(take_statements(p, &st->body));
    TRY(pl_accept(p, "exception") ? take_handlers(p, st) : ST_OK);
    return pl_expect(p, "end");
}

/* ---- conditionals ---- */

/* `condition` has been read. */
static Status take_branch(PlParser *p, const PlExpr *condition, const PlBranch ***io_link)
{
    PlBranch *branch;
    PL_NEW_OR_RETURN(p, branch);
    branch->condition = condition;
    **io_link = branch;
    *io_link = &branch->next;
    TRY(condition != NULL ? pl_expect(p, "then") : ST_OK);
    return take_statements(p, &branch->body);
}

static Status parse_if(PlParser *p, PlStmt *st)
{
    const PlBranch **link = &st->u.branches;
    do {
        const PlExpr *condition = NULL;
        TRY(pl_take_expression(p, PL_WORDS("then"), &condition));
        TRY(take_branch(p, condition, &link));
    } while (pl_accept(p, "elsif") || pl_accept(p, "elseif"));
    TRY(pl_accept(p, "else") ? take_branch(p, NULL, &link) : ST_OK);
    TRY(pl_expect(p, "end"));
    return pl_expect(p, "if");
}

/* The value of a simple CASE is the one field of a hidden record, which takes any type. */
#define CASE_RECORD "*case*"

static Status take_case_values(PlParser *p, const PlExpr **out_condition)
{
    Str values = {0};
    TRY(pl_text_until(p, PL_WORDS("then"), &values));
    TRY(values.len > 0 ? ST_OK : pl_error_here(p, "missing expression"));
    const char *text = arena_printf(p->arena, "\"" CASE_RECORD "\".value IN (%.*s)", (int)values.len, values.p);
    return text != NULL ? pl_new_expression(p, str_from(text), out_condition) : ctx_nomem(&p->s->cx, values.len);
}

static Status parse_case(PlParser *p, PlStmt *st)
{
    const PlBranch **link = &st->u.branches;
    const PlName *outer = p->scope;
    if (!pl_at(&p->at, "when")) {
        const ValueType record = value_type_of(OID_RECORD);
        PlVar *value = NULL;
        TRY(pl_take_expression(p, PL_WORDS("when"), &st->expr));
        TRY(pl_declare(p, CASE_RECORD, &record, &value));
        st->var = value;
    }
    while (pl_accept(p, "when")) {
        const PlExpr *condition = NULL;
        TRY(st->expr != NULL ? take_case_values(p, &condition) : pl_take_expression(p, PL_WORDS("then"), &condition));
        TRY(take_branch(p, condition, &link));
    }
    TRY(pl_accept(p, "else") ? take_branch(p, NULL, &link) : ST_OK);
    p->scope = outer;
    TRY(pl_expect(p, "end"));
    return pl_expect(p, "case");
}

/* ---- loops ---- */

static Status parse_loop(PlParser *p, PlStmt *st)
{
    TRY(take_statements(p, &st->body));
    TRY(pl_expect(p, "end"));
    return pl_expect(p, "loop");
}

static Status take_loop(PlParser *p, PlStmt *st)
{
    TRY(pl_expect(p, "loop"));
    return parse_loop(p, st);
}

static Status parse_while(PlParser *p, PlStmt *st)
{
    TRY(pl_take_expression(p, PL_WORDS("loop"), &st->expr));
    return take_loop(p, st);
}

/* FOR declares the variable of a range and of a cursor itself. `target` stands at its name. */
static Status declare_loop_variable(PlParser *p, PlCursor target, Oid type, PlStmt *st)
{
    const ValueType t = value_type_of(type);
    const PlCursor after = p->at;
    const char *name = "";
    PlVar *var = NULL;
    PlTarget *first;
    PL_NEW_OR_RETURN(p, first);
    p->at = target;
    TRY(pl_take_name(p, &name));
    if (!pl_at(&p->at, "in")) {
        return err_set(&p->s->error, ST_SYNTAX_ERROR, "%s FOR loop must have only one target variable",
                       type == OID_INT4 ? "integer" : "cursor");
    }
    p->at = after;
    TRY(pl_declare(p, name, &t, &var));
    first->var = var;
    st->targets = first;
    return ST_OK;
}

static Status take_range(PlParser *p, PlCursor target, PlStmt *st)
{
    st->kind = PL_FOR_RANGE;
    st->what = "FOR with integer loop variable";
    st->u.range.reverse = pl_accept(p, "reverse");
    TRY(pl_take_expression(p, PL_WORDS(".."), &st->expr));
    pl_advance(&p->at);
    TRY(pl_take_expression(p, PL_WORDS("loop", "by"), &st->u.range.last));
    TRY(pl_accept(p, "by") ? pl_take_expression(p, PL_WORDS("loop"), &st->u.range.step) : ST_OK);
    return declare_loop_variable(p, target, OID_INT4, st);
}

static Status take_cursor_loop(PlParser *p, PlCursor target, PlStmt *st)
{
    st->kind = PL_FOR_CURSOR;
    st->what = "FOR over cursor";
    if (st->var->query == NULL) {
        return err_set(&p->s->error, ST_SYNTAX_ERROR, "cursor FOR loop must use a bound cursor variable");
    }
    TRY(pl_take_cursor_arguments(p, st));
    return declare_loop_variable(p, target, OID_RECORD, st);
}

static Status take_query_loop(PlParser *p, PlCursor target, PlStmt *st)
{
    TRY(pl_take_query(p, "loop", &st->query));
    st->what = st->query.is_dynamic ? "FOR over EXECUTE statement" : "FOR over SELECT rows";
    const PlCursor after = p->at;
    p->at = target;
    if (pl_next_is(&p->at, "in")) {
        PlParser ahead = *p;
        Str names[PL_NAMES_MAX];
        uint32_t n = 0, used = 0;
        TRY(pl_take_names(&ahead, names, &n));
        if (pl_find_variable(p->scope, names, n, &used) == NULL) {
            return err_set(&p->s->error, ST_SYNTAX_ERROR,
                           "loop variable of loop over rows must be a record variable or list of scalar variables");
        }
    }
    TRY(pl_take_targets(p, &st->targets));
    TRY(pl_expect(p, "in"));
    p->at = after;
    return ST_OK;
}

/* Reads the name of a cursor variable, if one stands here. */
static Status accept_cursor(PlParser *p, const PlVar **out_cursor)
{
    PlParser ahead = *p;
    const char *name = "";
    uint32_t used = 0;
    if (!pl_at_name(&p->at)) {
        return ST_OK;
    }
    TRY(pl_take_name(&ahead, &name));
    const Str names[] = {str_from(name)};
    const PlVar *var = pl_find_variable(p->scope, names, 1, &used);
    if (var != NULL && var->type.oid == OID_REFCURSOR) {
        *out_cursor = var;
        p->at = ahead.at;
    }
    return ST_OK;
}

static Status parse_for(PlParser *p, PlStmt *st)
{
    const PlCursor target = p->at;
    Str skipped = {0};
    TRY(pl_text_until(p, PL_WORDS("in"), &skipped));
    pl_advance(&p->at);
    TRY(accept_cursor(p, &st->var));
    PlParser ahead = *p;
    TRY(pl_text_until(&ahead, PL_WORDS("loop", ".."), &skipped));
    TRY(st->var != NULL          ? take_cursor_loop(p, target, st)
        : pl_at(&ahead.at, "..") ? take_range(p, target, st)
                                 : take_query_loop(p, target, st));
    return take_loop(p, st);
}

static Status parse_foreach(PlParser *p, PlStmt *st)
{
    TRY(pl_take_targets(p, &st->targets));
    if (pl_accept(p, "slice")) {
        const Str digits = pl_token_text(&p->at);
        TRY(p->at.token.kind == SCAN_INTEGER && !p->at.token.formatted && digits.len < 10 ? ST_OK : pl_syntax_error(p));
        for (size_t i = 0; i < digits.len; i++) {
            st->u.slice = st->u.slice * 10 + (digits.p[i] - '0');
        }
        pl_advance(&p->at);
    }
    TRY(pl_expect(p, "in"));
    TRY(pl_expect(p, "array"));
    TRY(pl_take_expression(p, PL_WORDS("loop"), &st->expr));
    return take_loop(p, st);
}

static Status parse_exit(PlParser *p, PlStmt *st)
{
    const char *label = NULL;
    const PlEnclosing *e = p->enclosing;
    st->u.exit.continues = strcmp(st->what, "CONTINUE") == 0;
    TRY(pl_at_name(&p->at) ? pl_take_name(p, &label) : ST_OK);
    TRY(pl_accept(p, "when") ? pl_take_expression(p, PL_WORDS(";"), &st->expr) : ST_OK);
    while (e != NULL && (label != NULL ? strcmp(e->label, label) != 0 : e->statement->kind == PL_BLOCK)) {
        e = e->outer;
    }
    if (e == NULL && label != NULL) {
        return err_set(&p->s->error, ST_SYNTAX_ERROR,
                       "there is no label \"%s\" attached to any block or loop enclosing this statement", label);
    }
    if (e == NULL) {
        return err_set(&p->s->error, ST_SYNTAX_ERROR, "%s cannot be used outside a loop%s", st->what,
                       st->u.exit.continues ? "" : ", unless it has a label");
    }
    if (st->u.exit.continues && e->statement->kind == PL_BLOCK) {
        return err_set(&p->s->error, ST_SYNTAX_ERROR, "block label \"%s\" cannot be used in CONTINUE", label);
    }
    st->u.exit.of = e->statement;
    return ST_OK;
}

/* ---- statements ---- */

enum { LABELED = 1 << 0, READS_FIRST_WORD = 1 << 1 };

typedef struct StatementSyntax {
    const char *word;
    PlKind kind;
    unsigned flags;
    const char *what;
    Status (*parse)(PlParser *p, PlStmt *st);
} StatementSyntax;

static const StatementSyntax STATEMENTS[] = {
    {"declare", PL_BLOCK, LABELED | READS_FIRST_WORD, "statement block", parse_block},
    {"begin", PL_BLOCK, LABELED | READS_FIRST_WORD, "statement block", parse_block},
    {"loop", PL_LOOP, LABELED, "LOOP", parse_loop},
    {"while", PL_LOOP, LABELED, "WHILE", parse_while},
    {"for", PL_FOR_QUERY, LABELED, "FOR", parse_for},
    {"foreach", PL_FOREACH, LABELED, "FOREACH over array", parse_foreach},
    {"if", PL_IF, 0, "IF", parse_if},
    {"case", PL_CASE, 0, "CASE", parse_case},
    {"exit", PL_EXIT, 0, "EXIT", parse_exit},
    {"continue", PL_EXIT, 0, "CONTINUE", parse_exit},
    {"return", PL_RETURN, 0, "RETURN", pl_parse_return},
    {"raise", PL_RAISE, 0, "RAISE", pl_parse_raise},
    {"assert", PL_ASSERT, 0, "ASSERT", pl_parse_assert},
    {"get", PL_DIAGNOSTICS, 0, "GET DIAGNOSTICS", pl_parse_diagnostics},
    {"perform", PL_PERFORM, 0, "PERFORM", pl_parse_perform},
    {"execute", PL_SQL, 0, "EXECUTE", pl_parse_execute},
    {"call", PL_CALL, READS_FIRST_WORD, "CALL", pl_parse_call},
    {"do", PL_CALL, READS_FIRST_WORD, "DO", pl_parse_call},
    {"open", PL_OPEN, 0, "OPEN", pl_parse_open},
    {"fetch", PL_FETCH, 0, "FETCH", pl_parse_fetch},
    {"move", PL_FETCH, 0, "MOVE", pl_parse_fetch},
    {"close", PL_CLOSE, 0, "CLOSE", pl_parse_close},
    {"commit", PL_END_TRANSACTION, 0, "COMMIT", pl_parse_end_transaction},
    {"rollback", PL_END_TRANSACTION, 0, "ROLLBACK", pl_parse_end_transaction},
};
static const StatementSyntax ASSIGNMENT = {NULL, PL_ASSIGN, READS_FIRST_WORD, "assignment", pl_parse_assignment};
static const StatementSyntax SQL_STATEMENT = {NULL, PL_SQL, READS_FIRST_WORD, "SQL statement", pl_parse_sql};

/* A variable may be called as a keyword that is not reserved. */
static bool at_assignment(const PlCursor *at)
{
    PlCursor next = *at;
    pl_advance(&next);
    return pl_at_name(at) && pl_at_any(&next, PL_WORDS(":=", "=", "[", "."));
}

static const StatementSyntax *syntax_at(const PlCursor *at)
{
    if (at_assignment(at)) {
        return &ASSIGNMENT;
    }
    for (size_t i = 0; i < ARRAY_LEN(STATEMENTS); i++) {
        if (pl_at(at, STATEMENTS[i].word)) {
            return &STATEMENTS[i];
        }
    }
    return &SQL_STATEMENT;
}

/* All of a statement but its semicolon. */
static Status take_statement(PlParser *p, bool must_be_block, PlStmt **out_statement)
{
    const char *label = "";
    PlStmt *st;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        (void)err_set(&p->s->error, ST_STATEMENT_TOO_COMPLEX, NULL);
        return ST_STATEMENT_TOO_COMPLEX;
    }
    PL_NEW_OR_RETURN(p, st);
    *out_statement = st;
    TRY(take_label(p, &label));
    const StatementSyntax *syntax = syntax_at(&p->at);
    const bool is_labeled = (syntax->flags & LABELED) != 0;
    if ((label[0] != '\0' && !is_labeled) || (must_be_block && syntax->kind != PL_BLOCK)) {
        return pl_syntax_error(p);
    }
    *st = (PlStmt){.kind = syntax->kind, .line = p->at.line, .what = syntax->what};
    if ((syntax->flags & READS_FIRST_WORD) == 0) {
        pl_advance(&p->at);
    }
    TRY(is_labeled ? enter(p, st, label) : ST_OK);
    TRY(syntax->parse(p, st));
    return is_labeled ? leave(p) : ST_OK;
}

static bool at_end_of_statements(const PlCursor *at)
{
    return at->token.kind == SCAN_END ||
           (pl_at_any(at, PL_WORDS("end", "exception", "elsif", "elseif", "else", "when")) && !at_assignment(at));
}

static Status take_statements(PlParser *p, const PlStmt **out_first)
{
    while (!at_end_of_statements(&p->at)) {
        if (!pl_accept(p, "null")) {
            PlStmt *st = NULL;
            TRY(take_statement(p, false, &st));
            *out_first = st;
            out_first = &st->next;
        }
        TRY(pl_expect(p, ";"));
    }
    return ST_OK;
}

Status pl_take_body(PlParser *p, const PlStmt **out_block)
{
    PlStmt *block = NULL;
    TRY(take_statement(p, true, &block));
    *out_block = block;
    (void)pl_accept(p, ";");
    return p->at.token.kind == SCAN_END ? ST_OK : pl_syntax_error(p);
}
