/*
 * ddl/routine/signature.c: the parameters of a new routine, checked as interpret_function_parameter_list does.
 */
#include "ddl/routine/routine_ddl.h"
#include "types/range/range.h"

Status routine_begin(Ddl *d, const AstNames *name, char kind, RoutineNew *out)
{
    static const unsigned nullable[] = {pg_proc_proallargtypes, pg_proc_proargmodes, pg_proc_proargnames,
                                        pg_proc_proargdefaults, pg_proc_protrftypes, pg_proc_probin,
                                        pg_proc_prosqlbody,     pg_proc_proconfig,   pg_proc_proacl};
    HeapValue *row = out->row;
    Oid schema = 0;
    TRY(ddl_type_schema(d, name, &schema));
    memset(out, 0, sizeof *out);
    for (unsigned i = 0; i <= pg_proc_proacl; i++) {
        row[i] = cat_oid(0);
    }
    for (unsigned i = 0; i < ARRAY_LEN(nullable); i++) {
        row[nullable[i]] = heap_null();
    }
    row[pg_proc_proname] = cat_str(name->items[name->count - 1]);
    row[pg_proc_pronamespace] = cat_oid(schema);
    row[pg_proc_proowner] = cat_oid(d->s->role);
    row[pg_proc_prokind] = cat_char(kind);
    row[pg_proc_provolatile] = cat_char('v');
    row[pg_proc_proparallel] = cat_char('u');
    row[pg_proc_prosrc] = cat_text("");
    return ST_OK;
}

static Status invalid(Ddl *d, const char *message)
{
    return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "%s", message);
}

static const AstFunctionParameter *parameter_at(const AstList *params, uint32_t i)
{
    return AST_CAST(params->items[i], FunctionParameter, FUNCTION_PARAMETER);
}

static char mode_of(const AstFunctionParameter *p)
{
    return p->mode == 'd' ? 'i' : p->mode;
}

/* A pure input and a pure output may share a name. */
static Status check_name(Ddl *d, const AstList *params, uint32_t at)
{
    const AstFunctionParameter *p = parameter_at(params, at);
    for (uint32_t i = 0; p->name.p != NULL && i < at; i++) {
        const AstFunctionParameter *other = parameter_at(params, i);
        const bool meet = (routine_mode_is_input(mode_of(p)) && routine_mode_is_input(mode_of(other))) ||
                          (routine_mode_is_output(mode_of(p)) && routine_mode_is_output(mode_of(other)));
        if (meet && other->name.p != NULL && str_eq(p->name, other->name)) {
            return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "parameter name \"%s\" used more than once",
                            p->name.p);
        }
    }
    return ST_OK;
}

static Status read_type(Ddl *d, const AstFunctionParameter *p, char kind, Oid *out_type)
{
    const Status st = routine_type(d, p->type, out_type);
    if (st == ST_UNDEFINED_OBJECT) { /* PostgreSQL has no quotes here */
        const char *name = routine_name_text(d, &p->type->names);
        err_clear(d->cx->err);
        return ddl_fail(d, -1, st, "type %s%s does not exist", name != NULL ? name : "",
                        p->type->array_bounds.count > 0 ? "[]" : "");
    }
    if (st == ST_OK && p->type->setof) {
        return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "%s cannot accept set arguments",
                        kind == 'a'   ? "aggregates"
                        : kind == 'p' ? "procedures"
                                      : "functions");
    }
    return st;
}

static Status read_variadic(Ddl *d, Oid type, RoutineNew *io)
{
    CatObject array = {.element = type == OID_ANY                  ? OID_ANY
                                  : type == OID_ANYARRAY           ? OID_ANYELEMENT
                                  : type == OID_ANYCOMPATIBLEARRAY ? OID_ANYCOMPATIBLE
                                                                   : type_element(type)};
    TRY(array.element == 0 && type >= OID_FIRST_NORMAL ? catalog_object(d->cx, d->v, CAT_TYPE, type, &array) : ST_OK);
    io->row[pg_proc_provariadic] = cat_oid(array.element);
    return array.element != 0 ? ST_OK : invalid(d, "VARIADIC parameter must be an array");
}

static Status read_default(Ddl *d, const AstFunctionParameter *p, Oid type, RoutineNew *io)
{
    const bool is_input = routine_mode_is_input(mode_of(p));
    ValueType value_type;
    if (p->default_value == NULL && io->n_defaults > 0 && (is_input || io->row[pg_proc_prokind].u8 == 'p')) {
        return invalid(d, is_input ? "input parameters after one with a default value must also have defaults"
                                   : "procedure OUT parameters cannot appear after one with a default value");
    }
    if (p->default_value == NULL) {
        return ST_OK;
    }
    if (!is_input) {
        return invalid(d, "only input parameters can have default values");
    }
    TRY(bind_is_polymorphic(type) ? catalog_parameter_type(d->cx, d->v, type, &value_type)
                                  : catalog_value_type(d->cx, d->v, type, -1, &value_type));
    return bind_parameter_default(d->cx, &d->bind, &value_type, p->default_value, &io->defaults[io->n_defaults++]);
}

static Status read_parameter(Ddl *d, const AstList *params, uint32_t at, RoutineNew *io)
{
    const AstFunctionParameter *p = parameter_at(params, at);
    const char mode = mode_of(p), kind = (char)io->row[pg_proc_prokind].u8;
    Oid *type = &io->types[at];
    TRY(read_type(d, p, kind, type));
    if (cat_get_oid(&io->row[pg_proc_provariadic]) != 0 && (routine_mode_is_input(mode) || kind == 'p')) {
        return invalid(d, routine_mode_is_input(mode) ? "VARIADIC parameter must be the last input parameter"
                                                      : "VARIADIC parameter must be the last parameter");
    }
    if (io->n_inputs == FN_ARGS_MAX && routine_mode_is_input(mode)) {
        return ddl_fail(d, -1, ST_TOO_MANY_ARGUMENTS, "functions cannot have more than %d arguments", FN_ARGS_MAX);
    }
    if (routine_mode_is_input(mode)) {
        io->inputs[io->n_inputs++] = *type;
    }
    if (routine_mode_is_output(mode)) {
        io->output = io->output != 0 || kind == 'p' ? OID_RECORD : *type;
    }
    io->has_table |= mode == 't';
    TRY(mode == 'v' ? read_variadic(d, *type, io) : ST_OK);
    TRY(check_name(d, params, at));
    return read_default(d, p, *type, io);
}

static Status store_modes_and_names(Ddl *d, const AstList *params, RoutineNew *io)
{
    const uint32_t n = params->count;
    char *modes = ARENA_ARRAY(d->cx->arena, char, n + 1U);
    StrView *names = ARENA_ARRAY(d->cx->arena, StrView, n + 1U);
    bool has_modes = false, has_names = false;
    if (modes == NULL || names == NULL) {
        return ctx_nomem(d->cx, n * sizeof *names);
    }
    for (uint32_t i = 0; i < n; i++) {
        const AstFunctionParameter *p = parameter_at(params, i);
        modes[i] = mode_of(p);
        names[i] = p->name.p != NULL ? strview_make(p->name.p, (uint32_t)p->name.len) : strview_make("", 0);
        has_modes |= modes[i] != 'i';
        has_names |= p->name.p != NULL;
    }
    if (has_modes) {
        TRY(catalog_array_value(d->cx, OID_OID, 1, io->types, n, &io->row[pg_proc_proallargtypes]));
        TRY(catalog_array_value(d->cx, OID_CHAR, 1, modes, n, &io->row[pg_proc_proargmodes]));
    }
    return has_names ? catalog_array_value(d->cx, OID_TEXT, 1, names, n, &io->row[pg_proc_proargnames]) : ST_OK;
}

static Status store_defaults(Ddl *d, RoutineNew *io)
{
    const char *list = "";
    for (uint32_t i = 0; list != NULL && i < io->n_defaults; i++) {
        list = ddl_text(d, "%s%s%s", list, i > 0 ? ", " : "", io->defaults[i].text.p);
    }
    if (list == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    io->row[pg_proc_pronargdefaults] = cat_int2((int16_t)io->n_defaults);
    io->row[pg_proc_proargdefaults] = io->n_defaults > 0 ? cat_text(list) : heap_null();
    return ST_OK;
}

Status routine_read_parameters(Ddl *d, const AstList *params, RoutineNew *io)
{
    enum { PARAMS_MAX = 1664 }; /* as many columns as a row has; CALL names them all */
    io->n_params = params->count;
    if (params->count > (io->row[pg_proc_prokind].u8 == 'p' ? (uint32_t)FN_ARGS_MAX : (uint32_t)PARAMS_MAX)) {
        return ddl_fail(d, -1, ST_TOO_MANY_ARGUMENTS, "functions cannot have more than %d arguments", FN_ARGS_MAX);
    }
    io->types = ARENA_ARRAY(d->cx->arena, Oid, params->count + 1U);
    io->defaults = ARENA_ARRAY(d->cx->arena, BindDefinition, params->count + 1U);
    if (io->types == NULL || io->defaults == NULL) {
        return ctx_nomem(d->cx, params->count * sizeof *io->defaults);
    }
    for (uint32_t i = 0; i < params->count; i++) {
        TRY(read_parameter(d, params, i, io));
    }
    for (uint32_t i = 0; i < params->count; i++) {
        TRY(routine_check_polymorphic(d, io, io->types[i], "result"));
    }
    io->row[pg_proc_pronargs] = cat_int2((int16_t)io->n_inputs);
    TRY(catalog_array_value(d->cx, OID_OID, 0, io->inputs, io->n_inputs, &io->row[pg_proc_proargtypes]));
    TRY(store_modes_and_names(d, params, io));
    return store_defaults(d, io);
}

/* ---- polymorphic types ---- */

static bool is_compatible(Oid type)
{
    return type == OID_ANYCOMPATIBLE || type == OID_ANYCOMPATIBLEARRAY || type == OID_ANYCOMPATIBLENONARRAY ||
           type == OID_ANYCOMPATIBLERANGE || type == OID_ANYCOMPATIBLEMULTIRANGE;
}

static bool is_range(Oid type)
{
    return type == OID_ANYRANGE || type == OID_ANYMULTIRANGE || type == OID_ANYCOMPATIBLERANGE ||
           type == OID_ANYCOMPATIBLEMULTIRANGE;
}

Status routine_check_polymorphic(Ddl *d, const RoutineNew *r, Oid type, const char *what)
{
    static const char *const needed[2][2] = {
        {"anyelement, anyarray, anynonarray, anyenum, anyrange, or anymultirange", "anyrange or anymultirange"},
        {"anycompatible, anycompatiblearray, anycompatiblenonarray, anycompatiblerange, or anycompatiblemultirange",
         "anycompatiblerange or anycompatiblemultirange"}};
    bool is_decided = !bind_is_polymorphic(type);
    for (uint32_t i = 0; i < r->n_inputs; i++) {
        const Oid input = r->inputs[i];
        is_decided |= bind_is_polymorphic(input) && is_compatible(input) == is_compatible(type) &&
                      (is_range(input) || !is_range(type));
    }
    if (is_decided) {
        return ST_OK;
    }
    const Status st = ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "cannot determine %s data type", what);
    err_detail(d->cx->err, "A result of type %s requires at least one input of type %s.", type_by_oid(type)->name,
               needed[is_compatible(type)][is_range(type)]);
    return st;
}
