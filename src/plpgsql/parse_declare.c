/*
 * plpgsql/parse_declare.c: variables: their scopes, their declarations and types, and their use as targets.
 */
#include "catalog/objects/record_domain.h"
#include "parse/parse.h"
#include "plpgsql/parser.h"

/* ---- scopes ---- */

/* Searches the innermost level; *out_level is the entry that begins it, if the search gets there. */
static const PlVar *find_in_level(const PlName *scope, Str name, bool must_be_record, const PlName **out_level)
{
    for (; scope->var != NULL; scope = scope->outer) {
        if (strcmp(scope->name, name.p) == 0 && (!must_be_record || pl_is_record(scope->var))) {
            return scope->var;
        }
    }
    *out_level = scope;
    return NULL;
}

const PlVar *pl_find_variable(const PlName *scope, const Str *names, uint32_t n, uint32_t *out_used)
{
    while (scope != NULL) {
        const PlName *level = scope;
        const PlVar *var = find_in_level(scope, names[0], n > 1, &level);
        *out_used = 1;
        if (var == NULL && n > 1 && strcmp(level->name, names[0].p) == 0) {
            var = find_in_level(scope, names[1], n > 2, &level);
            *out_used = 2;
        }
        if (var != NULL) {
            return var;
        }
        scope = level->outer;
    }
    *out_used = 0;
    return NULL;
}

Status pl_add_name(PlParser *p, const char *name, const PlVar *var)
{
    PlName *entry;
    PL_NEW_OR_RETURN(p, entry);
    *entry = (PlName){name, var, p->scope};
    p->scope = entry;
    return ST_OK;
}

Status pl_open_level(PlParser *p, const char *label)
{
    return pl_add_name(p, label, NULL);
}

Status pl_composite_shape(Session *s, Arena *arena, Oid type, PlShape *out_shape)
{
    CatComposite fields;
    TRY(catalog_below_domains(&s->cx, &s->view, type, &type));
    TRY(catalog_composite(&s->cx, &s->view, arena, type, &fields));
    *out_shape = (PlShape){.composite = type, .n = fields.n, .names = fields.names, .types = fields.types};
    return ST_OK;
}

static Status set_type(PlParser *p, PlVar *var, const ValueType *type)
{
    var->type = *type;
    if (!type_is_composite(type)) {
        return ST_OK;
    }
    PlShape *shape;
    PL_NEW_OR_RETURN(p, shape);
    var->shape = shape;
    return pl_composite_shape(p->s, p->arena, type->domain, shape);
}

static Status new_variable(PlParser *p, const char *name, PlVar **out_var)
{
    PlVar *var;
    PL_NEW_OR_RETURN(p, var);
    *var = (PlVar){.name = name, .number = p->program->n_variables++, .line = p->at.line, .older = p->program->newest};
    p->program->newest = var;
    *out_var = var;
    return ST_OK;
}

Status pl_declare(PlParser *p, const char *name, const ValueType *type, PlVar **out_var)
{
    TRY(new_variable(p, name, out_var));
    TRY(set_type(p, *out_var, type));
    return pl_add_name(p, name, *out_var);
}

/* ---- types ---- */

Status pl_relation_shape(PlParser *p, const CatRelation *rel, PlVar *io_var)
{
    PlShape *shape;
    PL_NEW_OR_RETURN(p, shape);
    const char **names = ARENA_ARRAY(p->arena, const char *, rel->n_columns + 1u);
    ValueType *types = ARENA_ARRAY(p->arena, ValueType, rel->n_columns + 1u);
    if (names == NULL || types == NULL) {
        return ctx_nomem(&p->s->cx, rel->n_columns * sizeof *types);
    }
    *shape = (PlShape){.composite = rel->row_type, .names = names, .types = types};
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        if (rel->columns[i].dropped) {
            continue;
        }
        types[shape->n] = rel->columns[i].value_type;
        names[shape->n] = arena_strdup(p->arena, rel->columns[i].name);
        if (names[shape->n++] == NULL) {
            return ctx_nomem(&p->s->cx, CAT_NAME_MAX);
        }
    }
    io_var->type = value_type_of(OID_RECORD);
    io_var->type.domain = shape->composite;
    io_var->shape = shape;
    return ST_OK;
}

static Status take_field_type(PlParser *p, const PlShape *shape, Str field, PlVar *io_var)
{
    for (uint32_t i = 0; shape != NULL && i < shape->n; i++) {
        if (strcmp(shape->names[i], field.p) == 0) {
            return set_type(p, io_var, &shape->types[i]);
        }
    }
    return ST_NOT_FOUND;
}

/* [schema.]relation%ROWTYPE */
static Status take_row_type(PlParser *p, const Str *names, uint32_t n, PlVar *io_var)
{
    CatRelation *rel = NULL;
    TRY(catalog_open_relation(&p->s->cx, &p->s->view, n > 1 ? names[n - 2] : (Str){0}, names[n - 1], LOCK_ACCESS_SHARE,
                              &rel));
    const Status st = rel->row_type != 0 ? pl_relation_shape(p, rel, io_var)
                                         : err_set(&p->s->error, ST_WRONG_OBJECT_TYPE,
                                                   "relation \"%s\" does not have a composite type", rel->name);
    catalog_release(rel);
    return st;
}

/* variable%TYPE, [schema.]relation.column%TYPE. ST_NOT_FOUND: the names denote neither. */
static Status take_copied_type(PlParser *p, const Str *names, uint32_t n, PlVar *io_var)
{
    uint32_t used = 0;
    const PlVar *model = pl_find_variable(p->scope, names, n, &used);
    if (model != NULL && used == n) {
        io_var->type = model->type;
        io_var->shape = model->shape;
        return ST_OK;
    }
    PlVar row = {0};
    if (model == NULL && n > 1) {
        const Status st = take_row_type(p, names, n - 1, &row);
        if (st == ST_UNDEFINED_TABLE) {
            err_clear(&p->s->error);
        }
        TRY(st == ST_UNDEFINED_TABLE ? ST_NOT_FOUND : st);
    }
    return take_field_type(p, model != NULL ? model->shape : row.shape, names[n - 1], io_var);
}

static bool at_percent_type(PlCursor at)
{
    do {
        pl_advance(&at);
    } while (pl_at(&at, ".") && (pl_advance(&at), true));
    return pl_at(&at, "%");
}

/* [], [n] and ARRAY behind %TYPE or %ROWTYPE. */
static Status take_array_bounds(PlParser *p, PlVar *io_var)
{
    Str ignored = {0};
    CatObject element;
    ValueType array;
    bool is_array = pl_accept(p, "array");
    while (pl_accept(p, "[")) {
        is_array = true;
        TRY(pl_at(&p->at, "]") ? ST_OK : pl_text_until(p, PL_WORDS("]"), &ignored));
        TRY(pl_expect(p, "]"));
    }
    if (!is_array || type_element(io_var->type.oid) != 0) {
        return ST_OK;
    }
    TRY(catalog_object(&p->s->cx, &p->s->view, CAT_TYPE, type_declared(&io_var->type), &element));
    if (element.array == 0 || element.oid == OID_RECORD) {
        return err_set(&p->s->error, ST_UNDEFINED_OBJECT, "could not find array type for data type %s",
                       type_text(type_declared(&io_var->type)).s);
    }
    TRY(catalog_value_type(&p->s->cx, &p->s->view, element.array, io_var->type.domain != 0 ? -1 : io_var->type.typmod,
                           &array));
    io_var->shape = NULL;
    return set_type(p, io_var, &array);
}

static Status take_percent_type(PlParser *p, PlVar *io_var)
{
    Str names[PL_NAMES_MAX];
    uint32_t n = 0;
    TRY(pl_take_names(p, names, &n));
    TRY(pl_expect(p, "%"));
    if (pl_accept(p, "rowtype")) {
        return take_row_type(p, names, n, io_var);
    }
    TRY(pl_expect(p, "type"));
    const Status st = take_copied_type(p, names, n, io_var);
    return st == ST_NOT_FOUND ? err_set(&p->s->error, ST_SYNTAX_ERROR, "syntax error at or near \"%%\"") : st;
}

/* A variable can have the fields of a catalog before FEATURE_SYSTEM_ROW_TYPES is active. */
static bool is_system_row(const AstTypeName *name)
{
    const Str last = name->names.items[name->names.count - 1];
    return type_by_name(last) == NULL && strncmp(last.p, "pg_", strlen("pg_")) == 0;
}

static Status take_type(PlParser *p, PlVar *io_var)
{
    if (pl_at_name(&p->at) && at_percent_type(p->at)) {
        TRY(take_percent_type(p, io_var));
        return take_array_bounds(p, io_var);
    }
    Str text = {0};
    TRY(pl_text_until(p, PL_WORDS(";", "collate", "not", "=", ":=", "default", ",", ")"), &text));
    TRY(text.len > 0 ? ST_OK : pl_error_here(p, "missing data type declaration"));
    text.p = arena_strndup(p->arena, text.p, text.len);
    if (text.p == NULL) {
        return ctx_nomem(&p->s->cx, text.len);
    }
    BindCatalog catalog;
    const BindEnv env = frame_bind_env(p->s, &catalog, text);
    AstTypeName *name = NULL;
    ValueType type;
    TRY(parse_type_name(NULL, &p->s->cx, text.p, text.len, &name));
    const Status st = bind_type(&p->s->cx, &env, name, &type);
    if (st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE && name->array_bounds.count == 0 && is_system_row(name)) {
        err_clear(&p->s->error);
        return take_row_type(p, name->names.items, name->names.count, io_var);
    }
    TRY(st);
    if (type_category(type.oid) == 'P' && type.oid != OID_RECORD && type.domain == 0) {
        return err_set(&p->s->error, ST_FEATURE_NOT_SUPPORTED, "variable \"%s\" has pseudo-type %s", io_var->name,
                       type_text(type.oid).s);
    }
    if (p->program->routine != NULL) { /* DO has none. */
        routine_collate(p->program->routine, &type);
    }
    return set_type(p, io_var, &type);
}

static Status take_collation(PlParser *p, PlVar *io_var)
{
    Str name = {0};
    TRY(pl_text_until(p, PL_WORDS(";", "not", "=", ":=", "default"), &name));
    if (io_var->type.collation == 0) {
        return err_set(&p->s->error, ST_DATATYPE_MISMATCH, "collations are not supported by type %s",
                       type_text(type_declared(&io_var->type)).s);
    }
    const char *text = arena_printf(p->arena, "'' COLLATE %.*s", (int)name.len, name.p);
    if (text == NULL) {
        return ctx_nomem(&p->s->cx, name.len);
    }
    BindCatalog catalog;
    const BindEnv env = frame_bind_env(p->s, &catalog, str_from(text));
    AstNode *node = NULL;
    const Expr *collated = NULL;
    TRY(parse_expr(NULL, &p->s->cx, text, strlen(text), &node));
    TRY(node->tag == AST_COLLATE_CLAUSE ? bind_simple_expr(&p->s->cx, &env, node, &(BindDestination){0}, &collated)
                                        : ST_OK);
    if (collated == NULL) {
        return pl_syntax_error(p);
    }
    io_var->type.collation = collated->type.collation;
    return ST_OK;
}

/* ---- declarations ---- */

static Status take_new_name(PlParser *p, const char **out_name)
{
    const PlCursor at = p->at;
    const PlName *level = NULL;
    TRY(pl_take_name(p, out_name));
    if (find_in_level(p->scope, str_from(*out_name), false, &level) != NULL) {
        p->at = at;
        return pl_error_here(p, "duplicate declaration");
    }
    return ST_OK;
}

static Status take_alias(PlParser *p, const char *name)
{
    Str names[PL_NAMES_MAX];
    uint32_t n = 0, used = 0;
    TRY(pl_expect(p, "for"));
    TRY(pl_take_names(p, names, &n));
    const PlVar *var = pl_find_variable(p->scope, names, n, &used);
    if (var == NULL || used != n) {
        return err_set(&p->s->error, ST_UNDEFINED_OBJECT, "variable \"%s\" does not exist", names[n - 1].p);
    }
    return pl_add_name(p, name, var);
}

static Status take_cursor_parameters(PlParser *p, PlVar *cursor)
{
    const PlVar **link = &cursor->parameters;
    do {
        const char *name = "";
        PlVar *parameter = NULL;
        TRY(take_new_name(p, &name));
        TRY(new_variable(p, name, &parameter));
        TRY(take_type(p, parameter));
        TRY(pl_add_name(p, name, parameter));
        *link = parameter;
        link = &parameter->next;
        cursor->n_parameters++;
    } while (pl_accept(p, ","));
    return pl_expect(p, ")");
}

Status pl_take_scroll(PlParser *p, FrameScroll *out_scroll)
{
    if (pl_accept(p, "no")) {
        *out_scroll = FRAME_NO_SCROLL;
        return pl_expect(p, "scroll");
    }
    *out_scroll = pl_accept(p, "scroll") ? FRAME_SCROLL : FRAME_SCROLL_IF_READ_ONLY;
    return ST_OK;
}

/* [[NO] SCROLL] CURSOR [(parameters)] FOR query */
static Status take_cursor(PlParser *p, PlVar *cursor)
{
    const PlName *outer = p->scope;
    cursor->type = value_type_of(OID_REFCURSOR);
    TRY(pl_take_scroll(p, &cursor->scroll));
    TRY(pl_expect(p, "cursor"));
    TRY(pl_open_level(p, cursor->name));
    TRY(pl_accept(p, "(") ? take_cursor_parameters(p, cursor) : ST_OK);
    TRY(pl_accept(p, "is") ? ST_OK : pl_expect(p, "for"));
    TRY(pl_take_statement(p, PL_WORDS(";"), &cursor->query));
    p->scope = outer;
    return ST_OK;
}

/* [CONSTANT] type [COLLATE name] [NOT NULL] [:= value] */
static Status take_variable(PlParser *p, PlVar *var)
{
    var->is_constant = pl_accept(p, "constant");
    TRY(take_type(p, var));
    TRY(pl_accept(p, "collate") ? take_collation(p, var) : ST_OK);
    var->checks_domain = pl_has_record_domain(var);
    var->not_null = pl_accept(p, "not");
    TRY(var->not_null ? pl_expect(p, "null") : ST_OK);
    if (pl_accept(p, ":=") || pl_accept(p, "=") || pl_accept(p, "default")) {
        return pl_take_expression(p, PL_WORDS(";"), &var->initial);
    }
    return !var->not_null
               ? ST_OK
               : err_set(&p->s->error, ST_NULL_VALUE_NOT_ALLOWED,
                         "variable \"%s\" must have a default value, since it's declared NOT NULL", var->name);
}

Status pl_take_declarations(PlParser *p, const PlVar **out_first)
{
    while (!pl_at(&p->at, "begin")) {
        const char *name = "";
        PlVar *var = NULL;
        if (pl_accept(p, "declare")) {
            continue;
        }
        if (pl_at(&p->at, "<<")) {
            return err_set(&p->s->error, ST_SYNTAX_ERROR, "block label must be placed before DECLARE, not after");
        }
        TRY(take_new_name(p, &name));
        if (pl_accept(p, "alias")) {
            TRY(take_alias(p, name));
        } else {
            TRY(new_variable(p, name, &var));
            TRY(pl_at_any(&p->at, PL_WORDS("cursor", "scroll", "no")) ? take_cursor(p, var) : take_variable(p, var));
            TRY(pl_add_name(p, name, var));
            *out_first = var;
            out_first = &var->next;
        }
        TRY(pl_expect(p, ";"));
    }
    return ST_OK;
}

/* ---- targets ---- */

Status pl_check_assignable(PlParser *p, const PlVar *var)
{
    return var->is_constant
               ? err_set(&p->s->error, ST_ERROR_IN_ASSIGNMENT, "variable \"%s\" is declared CONSTANT", var->name)
               : ST_OK;
}

Status pl_take_target(PlParser *p, PlTarget **out_target)
{
    const PlCursor begin = p->at;
    Str names[PL_NAMES_MAX];
    uint32_t n = 0, used = 0;
    PlTarget *target;
    PL_NEW_OR_RETURN(p, target);
    TRY(pl_take_names(p, names, &n));
    target->var = pl_find_variable(p->scope, names, n, &used);
    if (target->var == NULL) {
        (void)err_set(&p->s->error, ST_SYNTAX_ERROR, "\"%s%s%s\" is not a known variable", names[0].p, n > 1 ? "." : "",
                      n > 1 ? names[1].p : "");
        return ST_SYNTAX_ERROR;
    }
    if (used < n) {
        target->field = names[used++].p;
    }
    p->at = begin;
    for (uint32_t tokens = 2 * used - 1; tokens > 0; tokens--) {
        pl_advance(&p->at);
    }
    *out_target = target;
    return pl_check_assignable(p, target->var);
}

Status pl_take_targets(PlParser *p, const PlTarget **out_first)
{
    const PlTarget **link = out_first;
    do {
        PlTarget *target = NULL;
        TRY(pl_take_target(p, &target));
        if (target->field == NULL && pl_is_record(target->var) && link == out_first && pl_at(&p->at, ",")) {
            return err_set(&p->s->error, ST_SYNTAX_ERROR, "record variable cannot be part of multiple-item INTO list");
        }
        if (target->field == NULL && pl_is_record(target->var) && link != out_first) {
            return err_set(&p->s->error, ST_SYNTAX_ERROR, "\"%s\" is not a scalar variable", target->var->name);
        }
        *link = target;
        link = &target->next;
    } while (pl_accept(p, ","));
    return ST_OK;
}
