/*
 * plpgsql/parse_raise.c: the statements about errors: RAISE, ASSERT, GET DIAGNOSTICS, and the conditions of handlers.
 */
#include "plpgsql/parser.h"

const char *const PL_OPTION_NAMES[PL_OPTION_COUNT] = {
    [PL_ERRCODE] = "ERRCODE",   [PL_MESSAGE] = "MESSAGE", [PL_DETAIL] = "DETAIL",
    [PL_HINT] = "HINT",         [PL_COLUMN] = "COLUMN",   [PL_CONSTRAINT] = "CONSTRAINT",
    [PL_DATATYPE] = "DATATYPE", [PL_TABLE] = "TABLE",     [PL_SCHEMA] = "SCHEMA",
};

static const char *const DIAGNOSTICS_NAMES[PL_ITEM_COUNT] = {
    [PL_ERRCODE] = "RETURNED_SQLSTATE",  [PL_MESSAGE] = "MESSAGE_TEXT",
    [PL_DETAIL] = "PG_EXCEPTION_DETAIL", [PL_HINT] = "PG_EXCEPTION_HINT",
    [PL_COLUMN] = "COLUMN_NAME",         [PL_CONSTRAINT] = "CONSTRAINT_NAME",
    [PL_DATATYPE] = "PG_DATATYPE_NAME",  [PL_TABLE] = "TABLE_NAME",
    [PL_SCHEMA] = "SCHEMA_NAME",         [PL_EXCEPTION_CONTEXT] = "PG_EXCEPTION_CONTEXT",
    [PL_ROW_COUNT] = "ROW_COUNT",        [PL_CONTEXT] = "PG_CONTEXT",
};

/* The number of the word that stands here, which is read; n if it is none of them. */
static unsigned accept_one_of(PlParser *p, const char *const *words, unsigned n)
{
    unsigned i = 0;
    while (i < n && !pl_accept(p, words[i])) {
        i++;
    }
    return i;
}

/* ---- conditions ---- */

static Status take_sqlstate(PlParser *p, char out_sqlstate[6], const char **out_text)
{
    const PlCursor at = p->at;
    TRY(pl_take_string(p, out_text));
    if (!pl_is_sqlstate(str_from(*out_text))) {
        p->at = at;
        return pl_error_here(p, "invalid SQLSTATE code");
    }
    memcpy(out_sqlstate, *out_text, 6);
    return ST_OK;
}

static Status take_condition(PlParser *p, char out_sqlstate[6], const char **out_name)
{
    if (pl_accept(p, "sqlstate")) {
        return take_sqlstate(p, out_sqlstate, out_name);
    }
    TRY(pl_take_name(p, out_name));
    return pl_condition_sqlstate(str_from(*out_name), 0, out_sqlstate)
               ? ST_OK
               : err_set(&p->s->error, ST_UNDEFINED_OBJECT, "unrecognized exception condition \"%s\"", *out_name);
}

static Status add_condition(PlParser *p, const char sqlstate[6], const PlCondition **io_first)
{
    PlCondition *c;
    PL_NEW_OR_RETURN(p, c);
    memcpy(c->sqlstate, sqlstate, sizeof c->sqlstate);
    c->next = *io_first;
    *io_first = c;
    return ST_OK;
}

Status pl_take_conditions(PlParser *p, const PlCondition **out_first)
{
    do {
        char sqlstate[6] = "";
        const char *name = "";
        TRY(pl_accept(p, "others") ? ST_OK : take_condition(p, sqlstate, &name));
        TRY(add_condition(p, sqlstate, out_first));
        for (unsigned more = 1; pl_condition_sqlstate(str_from(name), more, sqlstate); more++) {
            TRY(add_condition(p, sqlstate, out_first));
        }
    } while (pl_accept(p, "or"));
    return ST_OK;
}

/* ---- RAISE and ASSERT ---- */

static uint32_t count_placeholders(const char *format)
{
    uint32_t n = 0;
    for (const char *c = strchr(format, '%'); c != NULL; c = strchr(c + 1, '%')) {
        n += c[1] != '%';
        c += c[1] == '%';
    }
    return n;
}

static Status take_format(PlParser *p, PlStmt *st)
{
    uint32_t n = 0;
    TRY(pl_take_string(p, &st->u.raise.format));
    TRY(pl_accept(p, ",") ? pl_take_expressions(p, PL_WORDS(";", ",", "using"), &st->u.raise.arguments, &n) : ST_OK);
    TRY(pl_at(&p->at, ";") || pl_at(&p->at, "using") ? ST_OK : pl_syntax_error(p));
    const uint32_t expected = count_placeholders(st->u.raise.format);
    return n == expected ? ST_OK
                         : err_set(&p->s->error, ST_SYNTAX_ERROR, "too %s parameters specified for RAISE",
                                   n < expected ? "few" : "many");
}

static Status take_options(PlParser *p, const PlItemUse **out_first)
{
    do {
        PlItemUse *option;
        PL_NEW_OR_RETURN(p, option);
        option->item = (PlItem)accept_one_of(p, PL_OPTION_NAMES, PL_OPTION_COUNT);
        TRY(option->item < PL_OPTION_COUNT ? ST_OK : pl_error_here(p, "unrecognized RAISE statement option"));
        TRY(pl_accept(p, "=") || pl_accept(p, ":=") ? ST_OK : pl_error_here(p, "syntax error, expected \"=\""));
        TRY(pl_take_expression(p, PL_WORDS(";", ","), &option->value));
        *out_first = option;
        out_first = &option->next;
    } while (pl_accept(p, ","));
    return ST_OK;
}

Status pl_parse_raise(PlParser *p, PlStmt *st)
{
    static const char *const levels[] = {"DEBUG", "LOG", "INFO", "NOTICE", "WARNING", "EXCEPTION"};
    if (pl_at(&p->at, ";")) {
        return ST_OK;
    }
    const unsigned level = accept_one_of(p, levels, ARRAY_LEN(levels));
    st->u.raise.severity = level + 1 < ARRAY_LEN(levels) ? levels[level] : NULL;
    if (pl_at_string(&p->at)) {
        TRY(take_format(p, st));
    } else if (!pl_at(&p->at, "using")) {
        TRY(take_condition(p, st->u.raise.sqlstate, &st->u.raise.condition));
    }
    return pl_accept(p, "using") ? take_options(p, &st->u.raise.options) : ST_OK;
}

Status pl_parse_assert(PlParser *p, PlStmt *st)
{
    TRY(pl_take_expression(p, PL_WORDS(";", ","), &st->expr));
    return pl_accept(p, ",") ? pl_take_expression(p, PL_WORDS(";"), &st->u.message) : ST_OK;
}

/* ---- GET DIAGNOSTICS ---- */

static Status take_diagnostics_item(PlParser *p, bool is_stacked, PlItemUse *use)
{
    PlTarget *target = NULL;
    TRY(pl_take_target(p, &target));
    if (target->field == NULL && pl_is_record(target->var)) {
        return err_set(&p->s->error, ST_SYNTAX_ERROR, "\"%s\" is not a scalar variable", target->var->name);
    }
    TRY(pl_accept(p, ":=") ? ST_OK : pl_expect(p, "="));
    use->target = target;
    use->item = (PlItem)accept_one_of(p, DIAGNOSTICS_NAMES, PL_ITEM_COUNT);
    if (use->item == PL_ITEM_COUNT) {
        return pl_error_here(p, "unrecognized GET DIAGNOSTICS item");
    }
    if (use->item != PL_CONTEXT && is_stacked == (use->item == PL_ROW_COUNT)) {
        return err_set(&p->s->error, ST_SYNTAX_ERROR, "diagnostics item %s is not allowed in GET %s DIAGNOSTICS",
                       DIAGNOSTICS_NAMES[use->item], is_stacked ? "STACKED" : "CURRENT");
    }
    return ST_OK;
}

Status pl_parse_diagnostics(PlParser *p, PlStmt *st)
{
    const PlItemUse **link = &st->u.diagnostics.items;
    st->u.diagnostics.is_stacked = !pl_accept(p, "current") && pl_accept(p, "stacked");
    st->what = st->u.diagnostics.is_stacked ? "GET STACKED DIAGNOSTICS" : st->what;
    TRY(pl_expect(p, "diagnostics"));
    do {
        PlItemUse *use;
        PL_NEW_OR_RETURN(p, use);
        TRY(take_diagnostics_item(p, st->u.diagnostics.is_stacked, use));
        *link = use;
        link = &use->next;
    } while (pl_accept(p, ","));
    return ST_OK;
}
