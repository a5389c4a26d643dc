/*
 * plpgsql/parse_records.c: what the tokens of a body's SQL tell about its records, so that long values can stay unread.
 *
 * SQL is bound only when it runs, but it can reach a variable only by writing its name.
 */
#include "plpgsql/parser.h"

static PlParser parser_of(const PlParser *p, Str text)
{
    PlParser part = *p;
    part.at = (PlCursor){.scanner = scan_begin(text.p, text.len)};
    pl_advance(&part.at);
    return part;
}

static bool has_ended(const PlParser *p)
{
    return p->at.token.kind == SCAN_END || p->at.token.kind == SCAN_ERROR;
}

/* ---- the fields that are used ---- */

/* The program is still being compiled (P1). */
static PlRecordUses *uses_of(const PlVar *var)
{
    return &((PlVar *)(uintptr_t)var)->uses;
}

/* The token without its quotes; p NULL for a name that has escapes, or is so long that it may be cut. */
static Str plain_name(const PlCursor *at)
{
    const Str token = pl_token_text(at);
    const Str name = token.p[0] == '"' ? (Str){token.p + 1, token.len - 2} : token;
    return name.len < CAT_NAME_MAX && memchr(name.p, '"', name.len) == NULL ? name : (Str){0};
}

static bool at_identifier(const PlCursor *at)
{
    return at->token.kind == SCAN_IDENT || at->token.kind == SCAN_QUOTED_IDENT;
}

static bool has_name(const PlFieldName *list, Str name)
{
    while (list != NULL && !str_eq_ascii_nocase(str_from(list->name), name)) {
        list = list->next;
    }
    return list != NULL;
}

bool pl_names_field(const PlVar *var, const char *field)
{
    return has_name(var->uses.fields, str_from(field));
}

/* The parser is at what may be the variable's name. */
static Status note_use(PlParser *p, PlRecordUses *uses)
{
    PlCursor ahead = p->at;
    PlFieldName *field;
    pl_advance(&ahead);
    const bool has_dot = pl_at(&ahead, ".");
    pl_advance(&ahead);
    const Str name = has_dot && at_identifier(&ahead) ? plain_name(&ahead) : (Str){0};
    uses->n_whole += name.p == NULL;
    if (name.p == NULL || has_name(uses->fields, name)) {
        return ST_OK;
    }
    PL_NEW_OR_RETURN(p, field);
    *field = (PlFieldName){arena_strndup(p->arena, name.p, name.len), uses->fields};
    if (field->name == NULL) {
        return ctx_nomem(&p->s->cx, name.len);
    }
    uses->fields = field;
    return ST_OK;
}

/* A label can reach a hidden variable, so all of that name count. */
static Status note_name(PlParser *p)
{
    const Str name = plain_name(&p->at);
    for (const PlName *n = p->scope; n != NULL; n = n->outer) {
        if (n->var != NULL && pl_is_record(n->var) &&
            (name.p == NULL || str_eq_ascii_nocase(name, str_from(n->name)))) {
            TRY(note_use(p, uses_of(n->var)));
        }
    }
    return ctx_poll(&p->s->cx);
}

Status pl_note_record_uses(PlParser *p, Str sql)
{
    for (PlParser part = parser_of(p, sql); !has_ended(&part); pl_advance(&part.at)) {
        if (at_identifier(&part.at) || part.at.token.kind == SCAN_PARAM) {
            TRY(note_name(&part));
        }
    }
    return ST_OK;
}

void pl_note_returned(const PlExpr *expr)
{
    if (expr->variable != NULL && pl_is_record(expr->variable)) {
        uses_of(expr->variable)->n_returned++;
    }
}

/* ---- a choice between NEW and OLD ---- */

/* NULL unless the token is one of the two. */
static const PlVar *take_trigger_row(PlParser *p)
{
    for (unsigned i = PL_NEW; i <= PL_OLD; i++) {
        const PlVar *var = p->program->trigger[i];
        const Str name = str_from(var->name);
        uint32_t used = 0;
        if (pl_find_variable(p->scope, &name, 1, &used) == var && pl_accept(p, var->name)) {
            return var;
        }
    }
    return NULL;
}

static const PlVar *preferred_row(PlParser *p)
{
    const PlVar *first = pl_accept(p, "(") ? take_trigger_row(p) : NULL;
    const PlVar *second = first != NULL && pl_accept(p, ",") ? take_trigger_row(p) : NULL;
    return second != NULL && second != first && pl_accept(p, ")") && has_ended(p) ? first : NULL;
}

/* Writes the CASE with booleans for its results. False if one is neither NEW nor OLD, or if it has an inner CASE. */
static bool write_condition(PlParser *p, Str text, StrBuf *out)
{
    size_t written = 0;
    while (!has_ended(p) && !pl_at_any(&p->at, PL_WORDS("case", "end"))) {
        if (!pl_accept(p, "then") && !pl_accept(p, "else")) {
            pl_advance(&p->at);
            continue;
        }
        strbuf_append(out, text.p + written, p->at.token.begin - written);
        written = p->at.token.begin + p->at.token.len;
        const PlVar *row = take_trigger_row(p);
        if (row == NULL || !pl_at_any(&p->at, PL_WORDS("when", "else", "end"))) {
            return false;
        }
        strbuf_puts(out, row == p->program->trigger[PL_NEW] ? "true" : "false");
    }
    strbuf_append(out, text.p + written, text.len - written);
    return written > 0 && pl_accept(p, "end") && has_ended(p);
}

Status pl_find_row_choice(PlParser *p, Str text, PlExpr *io_expr)
{
    Status st = ST_OK;
    if (p->program->trigger[PL_NEW] == NULL) {
        return ST_OK;
    }
    PlParser part = parser_of(p, text);
    if (pl_accept(&part, "coalesce")) {
        io_expr->preferred = preferred_row(&part);
    } else if (pl_accept(&part, "case")) {
        StrBuf condition;
        strbuf_init(&condition, &p->s->budget);
        if (write_condition(&part, text, &condition)) {
            st = condition.failed ? ctx_nomem(&p->s->cx, text.len)
                                  : pl_new_expression(p, strbuf_str(&condition), &io_expr->chooses_new);
        }
        strbuf_done(&condition);
    }
    return st;
}
