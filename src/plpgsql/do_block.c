/*
 * plpgsql/do_block.c: DO with the blocks that migrations send, to make what may be there already:
 *
 *     DO $$ BEGIN CREATE TYPE mood AS ENUM ('a'); EXCEPTION WHEN duplicate_object THEN NULL; END $$;
 *     DO $$ BEGIN IF NOT EXISTS (SELECT ...) THEN ALTER TABLE ...; END IF; END $$;
 *
 * Key idea: without variables PL/pgSQL is SQL between a few words. The text is read twice by the same functions: first to see that all of it is
 * understood (what is not answers 0A000, and nothing has run), then to run it. A block with EXCEPTION is a savepoint.
 * FOUND, the one variable, is a column of the query that a condition becomes.
 */
#include "base/try.h"
#include "os/thread.h"
#include "parse/scan.h"
#include "plpgsql/plpgsql.h"
#include "session/frame_statement.h"

typedef struct Run {
    Session *s;
    Frame *frame; /* of the DO, or of the innermost block with EXCEPTION */
    Scanner scanner;
    ScanToken token;
    bool runs;  /* the second reading, in a branch that is taken */
    bool found; /* the last PERFORM, INSERT, UPDATE, DELETE or MERGE has met a row */
} Run;

/* ---- words ---- */

static void advance(Run *r)
{
    r->token = scan_next(&r->scanner);
}

static Str token_text(const Run *r)
{
    return (Str){r->scanner.text + r->token.begin, r->token.len};
}

static bool at_word(const Run *r, const char *word)
{
    return r->token.kind == SCAN_IDENT && str_eq_ascii_nocase(token_text(r), str_from(word));
}

static bool at_sign(const Run *r, const char *sign)
{
    return r->token.kind == SCAN_OPERATOR && str_eq(token_text(r), str_from(sign));
}

static Status not_understood(const Run *r)
{
    Str t = token_text(r);
    return r->token.kind == SCAN_END
               ? err_set(&r->s->error, ST_SYNTAX_ERROR, "syntax error at end of input")
               : err_set(&r->s->error, ST_FEATURE_NOT_SUPPORTED, "\"%.*s\" is not supported here in a DO block",
                         (int)(t.len < 64 ? t.len : 64), t.p);
}

static Status take_word(Run *r, const char *word)
{
    bool is = at_word(r, word);
    TRY(is ? ST_OK : not_understood(r));
    advance(r);
    return ST_OK;
}

static Status take_sign(Run *r, const char *sign)
{
    TRY(at_sign(r, sign) ? ST_OK : not_understood(r));
    advance(r);
    return ST_OK;
}

/* ---- SQL ---- */

/* As if the client had sent it, but within this transaction. *out_rows: how many it gave. */
static Status run_statement(Run *r, Statement *st, bool discards, uint64_t *out_rows)
{
    Session *s = r->s;
    const AstNode *tree = statement_tree(st);
    FrameCounts counts;
    if (tree->tag == AST_SELECT_STMT && !discards) {
        Status bad = err_set(&s->error, ST_SYNTAX_ERROR, "query has no destination for result data");
        err_hint(&s->error, "If you want to discard the results of a SELECT, use PERFORM instead.");
        return bad;
    }
    TRY(frame_run(r->frame, st, &(FrameRun){0}, &counts));
    *out_rows = counts.rows;
    if (tree_is_planned(tree) && tree->tag != AST_SELECT_STMT) {
        r->found = counts.changed > 0;
    }
    return ST_OK;
}

/* What changes the session or the transaction rather than data and definitions has no place here. */
static bool may_stand_here(const AstNode *tree)
{
    switch (tree->tag) {
    case AST_TRANSACTION_STMT:
    case AST_COPY_STMT:
    case AST_DECLARE_CURSOR_STMT:
    case AST_FETCH_STMT:
    case AST_CLOSE_PORTAL_STMT:
    case AST_EXPLAIN_STMT:
    case AST_PREPARE_STMT:
    case AST_EXECUTE_STMT:
    case AST_DEALLOCATE_STMT:
    case AST_DISCARD_STMT:
    case AST_VARIABLE_SHOW_STMT:
    case AST_VACUUM_STMT:
    case AST_DO_STMT: return false;
    case AST_SELECT_STMT: return ((const AstSelectStmt *)tree)->into == NULL; /* into a variable, not a table */
    default: return true;
    }
}

/* `before` and `after` are put around the text. The first reading only parses it. */
static Status sql(Run *r, const char *before, Str text, const char *after, bool discards, uint64_t *out_rows)
{
    Session *s = r->s;
    Source *source;
    StrBuf whole;
    strbuf_init(&whole, &s->budget);
    strbuf_printf(&whole, "%s%.*s%s", before, (int)text.len, text.p, after);
    Status st = whole.failed ? ctx_nomem(&s->cx, whole.len) : source_new(s, strbuf_str(&whole), &source);
    strbuf_done(&whole);
    *out_rows = 0;
    if (st != ST_OK) {
        return st;
    }
    Statement *only = source_only_statement(source);
    if (only == NULL || !may_stand_here(statement_tree(only))) {
        st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "%s is not supported in a DO block",
                     only != NULL ? tree_command(s, statement_tree(only)) : "this statement");
    } else if (r->runs) {
        st = run_statement(r, only, discards, out_rows);
        if (st == ST_UNDEFINED_COLUMN && tree_is_planned(statement_tree(only)) &&
            strcmp(s->error.message, "column \"found\" does not exist") == 0) {
            err_clear(&s->error);
            st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "FOUND is supported only in conditions of IF");
        }
    }
    source_release(s, source);
    return st;
}

/* The text from here to the word or sign `end` that belongs to nothing inside it; the token behind it comes next. */
static Status text_until(Run *r, const char *end, Str *out)
{
    const size_t begin = r->token.begin;
    uint32_t parens = 0, cases = 0;
    while (parens > 0 || cases > 0 || !(at_sign(r, end) || at_word(r, end))) {
        if (r->token.kind == SCAN_END || r->token.kind == SCAN_ERROR) {
            return not_understood(r);
        }
        parens += at_sign(r, "(");
        parens -= parens > 0 && at_sign(r, ")");
        cases += at_word(r, "case");
        cases -= cases > 0 && at_word(r, "end");
        advance(r);
    }
    *out = (Str){r->scanner.text + begin, r->token.begin - begin};
    advance(r);
    return ST_OK;
}

/* ---- EXCEPTION ---- */

/* The conditions that definitions and changes meet; a class stands for all its members. */
static const char *condition_code(Str name)
{
    static const struct {
        const char *name, *code;
    } conditions[] = {
        {"others", ""},
        {"duplicate_object", "42710"},
        {"duplicate_table", "42P07"},
        {"duplicate_column", "42701"},
        {"duplicate_schema", "42P06"},
        {"duplicate_function", "42723"},
        {"duplicate_alias", "42712"},
        {"undefined_object", "42704"},
        {"undefined_table", "42P01"},
        {"undefined_column", "42703"},
        {"undefined_function", "42883"},
        {"invalid_schema_name", "3F000"},
        {"invalid_table_definition", "42P16"},
        {"wrong_object_type", "42809"},
        {"datatype_mismatch", "42804"},
        {"syntax_error", "42601"},
        {"insufficient_privilege", "42501"},
        {"dependent_objects_still_exist", "2BP01"},
        {"object_in_use", "55006"},
        {"object_not_in_prerequisite_state", "55000"},
        {"lock_not_available", "55P03"},
        {"feature_not_supported", "0A000"},
        {"integrity_constraint_violation", "23000"},
        {"unique_violation", "23505"},
        {"query_canceled", "57014"},
        {"foreign_key_violation", "23503"},
        {"check_violation", "23514"},
        {"not_null_violation", "23502"},
        {"exclusion_violation", "23P01"},
        {"data_exception", "22000"},
        {"division_by_zero", "22012"},
        {"numeric_value_out_of_range", "22003"},
        {"string_data_right_truncation", "22001"},
        {"invalid_text_representation", "22P02"},
    };
    for (size_t i = 0; i < ARRAY_LEN(conditions); i++) {
        if (str_eq_ascii_nocase(name, str_from(conditions[i].name))) {
            return conditions[i].code;
        }
    }
    return NULL;
}

/* OTHERS is everything but what ends statement or session from outside. */
static bool is_condition(const char *sqlstate, const char *code)
{
    if (code[0] == '\0') {
        return strncmp(sqlstate, "57", 2) != 0 && strncmp(sqlstate, "58", 2) != 0 && strncmp(sqlstate, "XX", 2) != 0;
    }
    return strcmp(code + 2, "000") == 0 ? strncmp(sqlstate, code, 2) == 0 : strcmp(sqlstate, code) == 0;
}

/* WHEN a OR SQLSTATE 'x' THEN: is the error among them? `sqlstate` NULL: there is none. */
static Status conditions(Run *r, const char *sqlstate, bool *out_is)
{
    *out_is = false;
    do {
        char code[6] = "";
        const char *wanted = code;
        advance(r); /* WHEN, OR */
        if (at_word(r, "sqlstate")) {
            advance(r);
            if (r->token.kind != SCAN_STRING || r->token.len != 7) {
                return not_understood(r);
            }
            memcpy(code, token_text(r).p + 1, 5);
        } else if (r->token.kind == SCAN_IDENT) {
            Str name = token_text(r);
            wanted = condition_code(name);
            if (wanted == NULL) {
                return err_set(&r->s->error, ST_FEATURE_NOT_SUPPORTED,
                               "exception condition \"%.*s\" is not supported in a DO block", (int)name.len, name.p);
            }
        } else {
            return not_understood(r);
        }
        *out_is |= sqlstate != NULL && is_condition(sqlstate, wanted);
        advance(r);
    } while (at_word(r, "or"));
    return take_word(r, "then");
}

/* ---- blocks ---- */

static Status statements(Run *r);

/* The handlers, of which the first that fits runs. *io_failure is cleared then. */
static Status handlers(Run *r, Error *io_failure)
{
    const bool runs = r->runs;
    while (at_word(r, "when")) {
        bool fits;
        TRY(conditions(r, io_failure->status != ST_OK ? io_failure->sqlstate : NULL, &fits));
        r->runs = runs && fits;
        if (r->runs) {
            io_failure->status = ST_OK;
        }
        TRY(statements(r));
    }
    r->runs = runs;
    return ST_OK;
}

/* Goes on behind the statements of a block that failed, without running them. */
static Status skip_statements(Run *r, Scanner scanner, ScanToken token)
{
    r->scanner = scanner;
    r->token = token;
    r->runs = false;
    TRY(statements(r));
    r->runs = true;
    return ST_OK;
}

/* Does the block that begins here have EXCEPTION? Found by reading it. */
static Status has_handlers(const Run *r, bool *out)
{
    Run ahead = *r;
    ahead.runs = false;
    TRY(statements(&ahead));
    *out = at_word(&ahead, "exception");
    return ST_OK;
}

/* Runs the statements of a block with EXCEPTION. An error that a handler may catch is undone and moves to *out_failure. */
static Status guarded_statements(Run *r, Error *out_failure)
{
    Frame *outer = r->frame, *frame;
    TRY(frame_push(r->s, &(FrameOptions){.snapshot = FRAME_AS_CLIENT, .savepoint = true}, &frame));
    r->frame = frame;
    Status st = statements(r);
    r->frame = outer;
    if (st != ST_OK && !session_ends_with(st)) {
        err_copy(out_failure, &r->s->error);
        st = frame_undo(frame);
    }
    return frame_pop(frame, st);
}

/* BEGIN has been read; up to and with END. */
static Status block(Run *r)
{
    Session *s = r->s;
    Error failure = {.status = ST_OK};
    bool guarded = false;
    const Scanner scanner = r->scanner;
    const ScanToken token = r->token;
    TRY(r->runs ? has_handlers(r, &guarded) : ST_OK);
    TRY(guarded ? guarded_statements(r, &failure) : statements(r));
    if (failure.status != ST_OK) {
        TRY(skip_statements(r, scanner, token));
    }
    if (at_word(r, "exception")) {
        const bool runs = r->runs;
        advance(r);
        r->runs = runs && failure.status != ST_OK;
        TRY(handlers(r, &failure));
        r->runs = runs;
    }
    if (failure.status != ST_OK) {
        err_copy(&s->error, &failure);
        return failure.status;
    }
    return take_word(r, "end");
}

/* IF has been read; up to and with END IF. */
static Status choice(Run *r)
{
    const bool runs = r->runs;
    bool taken = false;
    do {
        Str condition;
        uint64_t rows;
        r->runs = runs && !taken;
        TRY(text_until(r, "then", &condition));
        const char *query = r->found ? "SELECT 1 FROM (SELECT true) AS block (found) WHERE ("
                                     : "SELECT 1 FROM (SELECT false) AS block (found) WHERE (";
        TRY(sql(r, query, condition, "\n)", true, &rows));
        r->runs = rows > 0;
        taken |= rows > 0;
        TRY(statements(r));
    } while ((at_word(r, "elsif") || at_word(r, "elseif")) && (advance(r), true));
    if (at_word(r, "else")) {
        advance(r);
        r->runs = runs && !taken;
        TRY(statements(r));
    }
    r->runs = runs;
    TRY(take_word(r, "end"));
    return take_word(r, "if");
}

static bool at_end_of_list(const Run *r)
{
    static const char *const words[] = {"end", "exception", "elsif", "elseif", "else", "when"};
    bool end = r->token.kind == SCAN_END;
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        end |= at_word(r, words[i]);
    }
    return end;
}

/* Words that begin a statement of PL/pgSQL which is not SQL too. */
static bool at_other_statement(const Run *r)
{
    static const char *const words[] = {"declare", "for",  "foreach", "while", "loop", "raise", "return", "execute",
                                        "get",     "open", "move",    "case",  "exit", "call",  "assert", "continue"};
    Run ahead = *r;
    bool other = r->token.kind != SCAN_IDENT && !at_sign(r, "(");
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        other |= at_word(r, words[i]);
    }
    advance(&ahead);
    return other || at_sign(&ahead, ":=") || at_sign(&ahead, "=");
}

static Status statement(Run *r)
{
    Str text;
    uint64_t rows;
    if (at_word(r, "begin")) {
        advance(r);
        TRY(block(r));
        return take_sign(r, ";");
    }
    if (at_word(r, "if")) {
        advance(r);
        TRY(choice(r));
        return take_sign(r, ";");
    }
    if (at_word(r, "null")) {
        advance(r);
        return take_sign(r, ";");
    }
    if (at_word(r, "perform")) {
        advance(r);
        TRY(text_until(r, ";", &text));
        TRY(sql(r, "SELECT ", text, "", true, &rows));
        r->found = r->runs ? rows > 0 : r->found;
        return ST_OK;
    }
    if (at_other_statement(r)) {
        return not_understood(r);
    }
    TRY(text_until(r, ";", &text));
    return sql(r, "", text, "", false, &rows);
}

static Status statements(Run *r)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(&r->s->error, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    while (!at_end_of_list(r)) {
        TRY(statement(r));
    }
    return ST_OK;
}

/* ---- DO ---- */

static Status read_text(Session *s, const AstDoStmt *stmt, Str *out)
{
    *out = (Str){0};
    for (uint32_t i = 0; i < stmt->args.count; i++) {
        const AstDefElem *e = AST_CAST(stmt->args.items[i], DefElem, DEF_ELEM);
        Str value = AST_CAST(e->arg, String, STRING)->text;
        if (str_eq(e->name, STR_LIT("as"))) {
            *out = value;
        } else if (!str_eq(value, STR_LIT("plpgsql"))) {
            return err_set(&s->error, ST_UNDEFINED_OBJECT, "language \"%s\" does not exist", value.p);
        }
    }
    return out->p != NULL ? ST_OK : err_set(&s->error, ST_SYNTAX_ERROR, "no inline code specified");
}

static Status read_block(Run *r)
{
    advance(r);
    TRY(take_word(r, "begin"));
    TRY(block(r));
    if (at_sign(r, ";")) {
        advance(r);
    }
    return r->token.kind == SCAN_END ? ST_OK : not_understood(r);
}

static Status do_run(Session *s, Portal *p, AstNode *tree)
{
    Str text;
    Frame *frame;
    (void)p;
    TRY(read_text(s, AST_CAST(tree, DoStmt, DO_STMT), &text));
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_AS_CLIENT}, &frame));
    Status st = ST_OK;
    for (int reading = 0; reading < 2 && st == ST_OK; reading++) {
        st = read_block(&(Run){.s = s, .frame = frame, .scanner = scan_begin(text.p, text.len), .runs = reading == 1});
    }
    s->error.position = 0; /* in the text of a statement that the client does not know as one */
    return frame_pop(frame, st);
}

static const CommandDef commands[] = {
    {.tag = AST_DO_STMT, .name = "DO", .flags = COMMAND_READS, .run = do_run},
};

const CommandTable PLPGSQL_COMMANDS = {commands, ARRAY_LEN(commands)};
