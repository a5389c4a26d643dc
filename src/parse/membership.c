/*
 * parse/membership.c: the options of role memberships that PostgreSQL 16 added and its pg_dumpall always writes.
 *
 *     GRANT role TO member WITH { ADMIN | INHERIT | SET } { OPTION | TRUE | FALSE } [, ...] [ GRANTED BY role ]
 *     REVOKE { INHERIT | SET } OPTION FOR role FROM member
 *
 * The grammar is PostgreSQL 15's. So the clause is replaced by spaces, which keeps every location, and what it said is
 * put into the statement's node afterwards.
 */
#include "parse/parse_int.h"
#include "parse/scan.h"

typedef enum Option { OPTION_ADMIN, OPTION_INHERIT, OPTION_SET, OPTIONS } Option;

typedef struct Clause {
    size_t begin, end; /* in the text; `end` is 0 if the statement has no such clause */
    bool given[OPTIONS], value[OPTIONS];
} Clause;

typedef struct Cursor {
    Scanner scanner;
    ScanToken token; /* the next one */
    size_t end;      /* of the one before it */
} Cursor;

static void advance(Cursor *c)
{
    c->end = c->token.begin + c->token.len;
    c->token = scan_next(&c->scanner);
}

static Cursor cursor_at(const char *text, size_t len, size_t at)
{
    Cursor c = {.scanner = scan_begin(text, len)};
    c.scanner.pos = at;
    advance(&c);
    return c;
}

/* Quoted words keep their quotes, so they match no keyword. */
static bool is(const Cursor *c, const char *word)
{
    return str_eq_ascii_nocase((Str){c->scanner.text + c->token.begin, c->token.len}, str_from(word));
}

static bool take(Cursor *c, const char *word)
{
    bool found = is(c, word);
    if (found) {
        advance(c);
    }
    return found;
}

static bool at_end(const Cursor *c)
{
    return c->token.kind == SCAN_END || is(c, ";");
}

static Option take_option(Cursor *c)
{
    return take(c, "admin")     ? OPTION_ADMIN
           : take(c, "inherit") ? OPTION_INHERIT
           : take(c, "set")     ? OPTION_SET
                                : OPTIONS;
}

/* After GRANT. */
static Clause grant_clause(Cursor *c)
{
    while (!at_end(c) && !is(c, "on") && !is(c, "with")) {
        advance(c);
    }
    Clause clause = {.begin = c->token.begin};
    if (!take(c, "with")) {
        return (Clause){0};
    }
    do {
        Option option = take_option(c);
        bool value = take(c, "option") || take(c, "true");
        if (option == OPTIONS || (!value && !take(c, "false"))) {
            return (Clause){0};
        }
        clause.given[option] = true;
        clause.value[option] = value;
    } while (take(c, ","));
    clause.end = c->end;
    return at_end(c) || is(c, "granted") ? clause : (Clause){0};
}

/* After REVOKE. The grammar itself knows ADMIN OPTION FOR. */
static Clause revoke_clause(Cursor *c)
{
    Clause clause = {.begin = c->token.begin};
    Option option = take_option(c);
    if (option == OPTIONS || option == OPTION_ADMIN || !take(c, "option") || !take(c, "for")) {
        return (Clause){0};
    }
    clause.given[option] = true;
    clause.end = c->end;
    while (!at_end(c) && !is(c, "on") && !is(c, "option")) { /* a privilege, or a second option */
        advance(c);
    }
    return at_end(c) ? clause : (Clause){0};
}

/* Reads one statement and its semicolon. */
static Clause next_clause(Cursor *c)
{
    Clause clause = take(c, "grant") ? grant_clause(c) : take(c, "revoke") ? revoke_clause(c) : (Clause){0};
    while (!at_end(c)) {
        advance(c);
    }
    advance(c);
    return clause;
}

Status membership_blank(Ctx *cx, const char *text, size_t len, char **out_blanked)
{
    char *blanked = NULL;
    for (Cursor c = cursor_at(text, len, 0); c.token.kind != SCAN_END;) {
        Clause clause = next_clause(&c);
        if (clause.end == 0) {
            continue;
        }
        if (blanked == NULL && (blanked = arena_strndup(cx->arena, text, len)) == NULL) {
            return ctx_nomem(cx, len);
        }
        memset(blanked + clause.begin, ' ', clause.end - clause.begin);
        *out_blanked = blanked;
    }
    return ST_OK;
}

static void apply(const Clause *clause, AstGrantRoleStmt *q)
{
    q->admin_option |= clause->value[OPTION_ADMIN];
    q->no_admin = clause->given[OPTION_ADMIN] && !clause->value[OPTION_ADMIN];
    q->inherit = clause->value[OPTION_INHERIT];
    q->no_inherit = clause->given[OPTION_INHERIT] && !clause->value[OPTION_INHERIT];
    q->no_set = clause->given[OPTION_SET] && !clause->value[OPTION_SET];
}

void membership_apply(const char *text, size_t len, AstStmtList *io_stmts)
{
    for (size_t i = 0; i < io_stmts->count; i++) {
        AstRawStmt *raw = &io_stmts->items[i];
        if (raw->stmt->tag == AST_GRANT_ROLE_STMT) {
            Cursor c = cursor_at(text, len, raw->begin);
            Clause clause = next_clause(&c);
            apply(&clause, (AstGrantRoleStmt *)raw->stmt);
            raw->len = clause.end > raw->begin + raw->len ? clause.end - raw->begin : raw->len;
        }
    }
}
