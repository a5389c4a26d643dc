/*
 * plpgsql/compile.c: a body as a whole: its options, and the variables that it has without declaring them.
 */
#include "catalog/objects/record_domain.h"
#include "plpgsql/parser.h"

/* ---- options ---- */

static const char *const CONFLICT_NAMES[] = {
    [BIND_CONFLICT_ERROR] = "error", [BIND_USE_VARIABLE] = "use_variable", [BIND_USE_COLUMN] = "use_column"};

static BindConflict conflict_setting(Session *s)
{
    BindConflict conflict = BIND_CONFLICT_ERROR;
    StrBuf value;
    strbuf_init(&value, &s->budget);
    const bool is_set = session_show(s, STR_LIT("plpgsql.variable_conflict"), &value);
    for (unsigned i = 0; is_set && i < ARRAY_LEN(CONFLICT_NAMES); i++) {
        conflict = str_eq_ascii_nocase(strbuf_str(&value), str_from(CONFLICT_NAMES[i])) ? (BindConflict)i : conflict;
    }
    strbuf_done(&value);
    return conflict;
}

bool pl_setting_is_on(Session *s, const char *name, bool by_default)
{
    static const char *const off[] = {"off", "false", "no", "0", "f", "n"};
    StrBuf value;
    strbuf_init(&value, &s->budget);
    const bool is_set = session_show(s, str_from(name), &value) && value.len > 0;
    bool is_on = is_set || by_default;
    for (size_t i = 0; is_set && i < ARRAY_LEN(off); i++) {
        is_on &= !str_eq_ascii_nocase(strbuf_str(&value), str_from(off[i]));
    }
    strbuf_done(&value);
    return is_on;
}

static Status take_option(PlParser *p)
{
    if (pl_accept(p, "variable_conflict")) {
        for (unsigned i = 0; i < ARRAY_LEN(CONFLICT_NAMES); i++) {
            if (pl_accept(p, CONFLICT_NAMES[i])) {
                p->program->conflict = (BindConflict)i;
                return ST_OK;
            }
        }
    } else if (pl_accept(p, "print_strict_params")) {
        p->program->prints_strict_params = pl_accept(p, "on");
        return p->program->prints_strict_params ? ST_OK : pl_expect(p, "off");
    } else if (pl_at(&p->at, "option")) {
        return err_set(&p->s->error, ST_FEATURE_NOT_SUPPORTED, "#option is not supported");
    }
    return pl_syntax_error(p);
}

/* ---- parameters ---- */

static Status declare_parameter(PlParser *p, uint32_t i, uint32_t *io_outputs)
{
    const RoutineParam *parameter = &p->program->routine->params[i];
    const char *number = arena_printf(p->arena, "$%u", i + 1);
    PlVar *var = NULL;
    uint32_t used = 0;
    if (number == NULL) {
        return ctx_nomem(&p->s->cx, CAT_NAME_MAX);
    }
    TRY(pl_declare(p, number, &parameter->type, &var));
    var->checks_domain = pl_has_record_domain(var);
    p->program->parameters[i] = var;
    if (parameter->name != NULL) {
        const Str names[] = {str_from(parameter->name)};
        if (pl_find_variable(p->scope, names, 1, &used) != NULL) {
            return err_set(&p->s->error, ST_INVALID_FUNCTION_DEFINITION, "parameter name \"%s\" used more than once",
                           parameter->name);
        }
        var->name = parameter->name;
        TRY(pl_add_name(p, parameter->name, var));
    }
    return routine_mode_is_output(parameter->mode)
               ? pl_new_expression(p, str_from(number), &p->program->outputs[(*io_outputs)++])
               : ST_OK;
}

static Status declare_parameters(PlParser *p)
{
    const Routine *r = p->program->routine;
    uint32_t outputs = 0;
    PlVar *result = NULL;
    p->program->parameters = ARENA_ARRAY(p->arena, const PlVar *, r->n_params + 1u);
    p->program->outputs = ARENA_ARRAY(p->arena, const PlExpr *, r->n_outputs + 1u);
    if (p->program->parameters == NULL || p->program->outputs == NULL) {
        return ctx_nomem(&p->s->cx, r->n_params * sizeof(PlVar *));
    }
    for (uint32_t i = 0; i < r->n_params; i++) {
        TRY(declare_parameter(p, i, &outputs));
    }
    if (r->is_polymorphic && r->n_outputs == 0) {
        TRY(pl_declare(p, "$0", &r->result, &result));
        p->program->result = result;
    }
    return ST_OK;
}

/* ---- the variables of a trigger function ---- */

static bool mentions(Str source, const char *word)
{
    const size_t len = strlen(word);
    for (size_t i = 0; i + len <= source.len; i++) {
        if ((source.p[i] | 0x20) == word[0] && str_eq_ascii_nocase((Str){source.p + i, len}, (Str){word, len})) {
            return true;
        }
    }
    return false;
}

static Status declare_trigger_variables(PlParser *p, const CatRelation *table)
{
    static const struct {
        const char *name;
        Oid type;
    } variables[PL_TRIGGER_VAR_COUNT] = {
        [PL_NEW] = {"new", OID_RECORD},
        [PL_OLD] = {"old", OID_RECORD},
        [PL_TG_NAME] = {"tg_name", OID_NAME},
        [PL_TG_WHEN] = {"tg_when", OID_TEXT},
        [PL_TG_LEVEL] = {"tg_level", OID_TEXT},
        [PL_TG_OP] = {"tg_op", OID_TEXT},
        [PL_TG_RELID] = {"tg_relid", OID_OID},
        [PL_TG_RELNAME] = {"tg_relname", OID_NAME},
        [PL_TG_TABLE_NAME] = {"tg_table_name", OID_NAME},
        [PL_TG_TABLE_SCHEMA] = {"tg_table_schema", OID_NAME},
        [PL_TG_NARGS] = {"tg_nargs", OID_INT4},
        [PL_TG_ARGV] = {"tg_argv", OID_TEXT_ARRAY},
        [PL_TG_EVENT] = {"tg_event", OID_TEXT},
        [PL_TG_TAG] = {"tg_tag", OID_TEXT},
    };
    for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
        const ValueType type = value_type_of(variables[i].type);
        PlVar *var = NULL;
        if ((i >= PL_TG_EVENT) != p->program->routine->is_event_trigger) {
            continue;
        }
        if (type.oid != OID_RECORD && !mentions(p->program->routine->source, variables[i].name)) {
            continue; /* so no call spends time on its value */
        }
        TRY(pl_declare(p, variables[i].name, &type, &var));
        TRY(type.oid == OID_RECORD && table != NULL ? pl_relation_shape(p, table, var) : ST_OK);
        p->program->trigger[i] = var;
    }
    return ST_OK;
}

static Status declare_trigger(PlParser *p, const CatRelation *table)
{
    const Routine *r = p->program->routine;
    if (r->n_params > 0 && r->is_event_trigger) {
        return err_set(&p->s->error, ST_INVALID_FUNCTION_DEFINITION,
                       "event trigger functions cannot have declared arguments");
    }
    if (r->n_params > 0) {
        const Status st =
            err_set(&p->s->error, ST_INVALID_FUNCTION_DEFINITION, "trigger functions cannot have declared arguments");
        err_hint(&p->s->error, "The arguments of the trigger can be accessed through TG_NARGS and TG_ARGV instead.");
        return st;
    }
    return declare_trigger_variables(p, table);
}

/* ---- the body ---- */

static Status compile(PlParser *p, const CatRelation *table)
{
    PlProgram *program = p->program;
    const Routine *r = program->routine;
    PlVar *found = NULL;
    TRY(pl_open_level(p, r != NULL ? r->name : program->signature));
    TRY(r == NULL ? ST_OK : r->is_trigger ? declare_trigger(p, table) : declare_parameters(p));
    TRY(pl_declare(p, "found", &program->boolean, &found));
    program->found = found;
    pl_advance(&p->at);
    while (pl_accept(p, "#")) {
        TRY(take_option(p));
    }
    return pl_take_body(p, &program->body);
}

Status pl_compile(Session *s, const Routine *routine, Str source, const CatRelation *table, PlProgram **out_program)
{
    PlProgram *program = ARENA_NEW(s->cx.arena, PlProgram);
    if (program == NULL) {
        return ctx_nomem(&s->cx, sizeof *program);
    }
    *program = (PlProgram){.routine = routine,
                           .signature = routine != NULL ? routine->signature : "inline_code_block",
                           .conflict = conflict_setting(s),
                           .prints_strict_params = pl_setting_is_on(s, "plpgsql.print_strict_params", false),
                           .boolean = value_type_of(OID_BOOL),
                           .integer = value_type_of(OID_INT4),
                           .bigint = value_type_of(OID_INT8),
                           .text = value_type_of(OID_TEXT)};
    if (routine != NULL && type_is_composite(&routine->result)) {
        Oid base = 0;
        TRY(catalog_below_domains(&s->cx, &s->view, routine->result.domain, &base));
        program->result_base = base != routine->result.domain ? base : 0;
    }
    PlParser p = {.s = s,
                  .arena = s->cx.arena,
                  .program = program,
                  .at = {.scanner = scan_begin(source.p, source.len), .line = 1},
                  .checks_sql = routine != NULL ? routine->is_validation
                                                : setting_on(s->settings, SETTING_check_function_bodies)};
    const Status st = compile(&p, table);
    if (st != ST_OK) {
        s->error.position = p.error_position;
        if (routine == NULL || !routine->is_validation) { /* CREATE FUNCTION has the source in its own text. */
            (void)frame_error_in_query(&s->error, source);
        }
        frame_error_context(&s->error, "compilation of PL/pgSQL function \"%s\" near line %d",
                            routine != NULL ? routine->name : program->signature, p.at.line);
        return st;
    }
    *out_program = program;
    return ST_OK;
}
