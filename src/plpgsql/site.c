/*
 * plpgsql/site.c: the SQL of an instance, and which variables are its parameters.
 */
#include "plpgsql/run.h"

enum { SITE_ARENA_BYTES = 1024 };

/* ---- names become parameters ---- */

static Status add_input(PlSite *site, const PlInput *input)
{
    site->reads_records |= input->is_record;
    return VEC_PUSH(&site->inputs, *input) ? ST_OK : ctx_nomem(&site->run->s->cx, sizeof *input);
}

/* The same variable is the same parameter, so that GROUP BY can match expressions over it. */
static Status number_of(PlSite *site, const PlInput *input, uint32_t *out_number)
{
    size_t i = 0;
    while (i < site->inputs.n &&
           (site->inputs.v[i].variable != input->variable || site->inputs.v[i].field != input->field)) {
        i++;
    }
    *out_number = (uint32_t)i + 1;
    return i < site->inputs.n ? ST_OK : add_input(site, input);
}

static PlInput field_input(PlVariable *record, uint32_t field)
{
    const PlShape *shape = record->shape;
    return (PlInput){record, (int32_t)field, true, shape, &shape->types[field], shape->names[field], 0};
}

static Status whole_record(PlSite *site, const PlVar *var, BindVariable *out)
{
    PlVariable *record = pl_variable(site->run, var);
    const PlShape *shape = record->shape;
    const size_t known = site->inputs.n;
    const PlInput whole = {record,    PL_WHOLE, true, shape, shape != NULL ? &site->run->program->boolean : &var->type,
                           var->name, 0};
    ASSERT(!record->skips_fields || var->uses.n_returned > 0); /* I7 */
    out->type = var->type;
    TRY(number_of(site, &whole, &out->number));
    if (shape == NULL) {
        return ST_OK;
    }
    for (uint32_t i = 0; out->number > known && i < shape->n; i++) {
        const PlInput field = field_input(record, i);
        const Status st = add_input(site, &field);
        if (st != ST_OK) {
            site->inputs.n = known;
            return st;
        }
    }
    out->type.domain = shape->composite;
    out->in_parts = true;
    out->n_fields = shape->n;
    out->field_names = shape->names;
    out->field_types = shape->types;
    return ST_OK;
}

static bool has_field(const PlShape *shape, Str name)
{
    for (uint32_t i = 0; shape != NULL && i < shape->n; i++) {
        if (strcmp(shape->names[i], name.p) == 0) {
            return true;
        }
    }
    return false;
}

static Status scalar_input(PlSite *site, const PlInput *input, BindVariable *out)
{
    out->type = *input->type;
    return number_of(site, input, &out->number);
}

static Status find(void *arg, const Str *names, uint32_t n, uint32_t *out_used, BindVariable *out)
{
    PlSite *site = arg;
    if (names[0].len == 0) {
        const PlInput operand = {&site->operand, PL_WHOLE, .type = &site->operand_type, .name = ""};
        *out_used = 1;
        return out != NULL ? scalar_input(site, &operand, out) : ST_OK;
    }
    const PlVar *var = pl_find_variable(site->expr != NULL ? site->expr->scope : NULL, names, n, out_used);
    if (var == NULL) {
        return ST_OK;
    }
    PlVariable *variable = pl_variable(site->run, var);
    if (*out_used < n) {
        const Str name = names[(*out_used)++];
        uint32_t field = 0;
        if (out == NULL) {
            *out_used = has_field(variable->shape, name) ? *out_used : 0;
            return ST_OK;
        }
        if (pl_has_system_column(site->run, variable, name.p) && !has_field(variable->shape, name)) {
            PlInput system;
            TRY(pl_system_input(site->run, variable, name.p, &system));
            return scalar_input(site, &system, out);
        }
        TRY(pl_find_field(site->run, var, name.p, &field));
        ASSERT(!variable->skips_fields || pl_names_field(var, name.p)); /* I7 */
        const PlInput input = field_input(variable, field);
        return scalar_input(site, &input, out);
    }
    if (out == NULL) {
        return ST_OK;
    }
    const PlInput input = {variable, PL_WHOLE, .type = &var->type, .name = var->name};
    return pl_is_record(var) ? whole_record(site, var, out) : scalar_input(site, &input, out);
}

static Status values(void *arg, ExprParam *out_values, uint32_t n)
{
    const PlSite *site = arg;
    ASSERT(n <= site->inputs.n);
    for (uint32_t i = 0; i < n; i++) {
        TRY(pl_cell_read(site->run, pl_input_cell(&site->inputs.v[i]), site->inputs.v[i].type));
        out_values[i] = *pl_input_value(&site->inputs.v[i]);
    }
    return ST_OK;
}

/* ---- life ---- */

Status pl_site_new(PlRun *run, const PlExpr *expr, PlSite **out_site)
{
    PlSite *site = ARENA_NEW(&run->arena, PlSite);
    if (site == NULL) {
        (void)ctx_nomem(&run->s->cx, sizeof *site);
        return ST_OUT_OF_MEMORY;
    }
    site->run = run;
    site->expr = expr;
    site->inputs.budget = &run->s->budget;
    site->variables = (FrameVariables){{find, site, run->program->conflict}, values};
    arena_init(&site->arena, &run->s->budget, SITE_ARENA_BYTES);
    site->older = run->newest_site;
    run->newest_site = site;
    *out_site = site;
    return ST_OK;
}

void pl_site_unbind(PlSite *site)
{
    Statement *statement = site->source != NULL ? source_only_statement(site->source) : NULL;
    if (statement != NULL) {
        statement_forget_plan(site->run->s, statement);
    }
    expr_state_free(site->state);
    pl_direct_done(site->direct);
    vec_done(site->edit != NULL ? &site->edited : NULL);
    arena_reset(&site->arena);
    site->edit = NULL;
    site->cursor_name = NULL;
    site->state = NULL;
    site->scalar = NULL;
    site->direct = NULL;
    site->epoch = 0;
    site->inputs.n = 0;
    site->reads_records = false;
}

void pl_site_done(PlSite *site)
{
    expr_state_free(site->state);
    pl_direct_done(site->direct);
    vec_done(site->edit != NULL ? &site->edited : NULL);
    arena_done(&site->arena);
    VEC_DONE(&site->inputs);
    source_release(site->run->s, site->source);
    recent_texts_free(site->run->s, site->executed);
    pl_variable_done(site->run, &site->operand);
}

bool pl_shapes_are_same(const PlSite *site)
{
    for (size_t i = 0; i < site->inputs.n; i++) {
        const PlInput *input = &site->inputs.v[i];
        if (input->is_record && input->variable->shape != input->shape) {
            return false;
        }
    }
    return true;
}

/* A plan names its cursor, so the statement is parsed again for each cursor that the variable stands for. */
static Status parse_with_cursor(PlRun *run, PlSite *site)
{
    const PlExpr *e = site->expr;
    const ExprParam *cursor = &pl_variable(run, e->cursor)->cell.v;
    if (cursor->is_null) {
        return err_set(&run->s->error, ST_NULL_VALUE_NOT_ALLOWED, "cursor variable \"%s\" is null", e->cursor->name);
    }
    const Str name = strview_str(&cursor->value.str);
    if (site->source != NULL && site->cursor_name != NULL && str_eq(name, str_from(site->cursor_name))) {
        return ST_OK;
    }
    pl_site_unbind(site);
    source_release(run->s, site->source);
    site->source = NULL;
    site->cursor_name = arena_strndup(&site->arena, name.p, name.len);
    StrBuf text;
    strbuf_init(&text, &run->s->budget);
    strbuf_append(&text, e->text.p, e->cursor_begin);
    catalog_quote(name, &text);
    strbuf_puts(&text, e->text.p + e->cursor_end);
    const Status st =
        text.failed ? ctx_nomem(&run->s->cx, text.len) : source_new(run->s, strbuf_str(&text), &site->source);
    strbuf_done(&text);
    return st;
}

Status pl_site(PlRun *run, const PlExpr *expr, PlSite **out_site)
{
    TRY(run->sites[expr->number] == NULL ? pl_site_new(run, expr, &run->sites[expr->number]) : ST_OK);
    PlSite *site = run->sites[expr->number];
    *out_site = site;
    if (site->reads_records && !pl_shapes_are_same(site)) {
        pl_site_unbind(site);
    }
    if (expr->cursor != NULL) {
        return parse_with_cursor(run, site);
    }
    return site->source == NULL ? source_new(run->s, expr->text, &site->source) : ST_OK;
}
