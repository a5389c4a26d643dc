/*
 * ddl/routine/aggregate.c: CREATE AGGREGATE.
 *
 * The functions for combining states and for moving frames are checked and recorded, so that dumps keep them, but no plan
 * calls them: they only ever make an aggregate faster.
 */
#include <strings.h>

#include "ddl/routine/routine_ddl.h"

/* The attributes of one way to compute: plainly, and from MOVING on in a moving frame. */
enum { A_STEP, A_INVERSE, A_STATE, A_SPACE, A_FINAL, A_EXTRA, A_MODIFY, A_INITIAL, MOVING };
enum { A_COMBINE = 2 * MOVING, A_SERIAL, A_BASE, A_SORT, A_PARALLEL, A_HYPOTHETICAL, A_COUNT };

static const RoutineAttribute ATTRIBUTES[] = {
    {"sfunc", A_STEP},
    {"sfunc1", A_STEP},
    {"stype", A_STATE},
    {"stype1", A_STATE},
    {"sspace", A_SPACE},
    {"finalfunc", A_FINAL},
    {"finalfunc_extra", A_EXTRA},
    {"finalfunc_modify", A_MODIFY},
    {"initcond", A_INITIAL},
    {"initcond1", A_INITIAL},
    {"msfunc", MOVING + A_STEP},
    {"minvfunc", MOVING + A_INVERSE},
    {"mstype", MOVING + A_STATE},
    {"msspace", MOVING + A_SPACE},
    {"mfinalfunc", MOVING + A_FINAL},
    {"mfinalfunc_extra", MOVING + A_EXTRA},
    {"mfinalfunc_modify", MOVING + A_MODIFY},
    {"minitcond", MOVING + A_INITIAL},
    {"combinefunc", A_COMBINE},
    {"serialfunc", A_SERIAL},
    {"deserialfunc", A_SERIAL},
    {"basetype", A_BASE},
    {"sortop", A_SORT},
    {"parallel", A_PARALLEL},
    {"hypothetical", A_HYPOTHETICAL},
    {NULL, 0},
};

/* The column of pg_aggregate for each of them. */
static const uint8_t COLUMNS[A_COMBINE + 1] = {
    [A_STEP] = pg_aggregate_aggtransfn,
    [A_STATE] = pg_aggregate_aggtranstype,
    [A_SPACE] = pg_aggregate_aggtransspace,
    [A_FINAL] = pg_aggregate_aggfinalfn,
    [A_EXTRA] = pg_aggregate_aggfinalextra,
    [A_MODIFY] = pg_aggregate_aggfinalmodify,
    [A_INITIAL] = pg_aggregate_agginitval,
    [MOVING + A_STEP] = pg_aggregate_aggmtransfn,
    [MOVING + A_INVERSE] = pg_aggregate_aggminvtransfn,
    [MOVING + A_STATE] = pg_aggregate_aggmtranstype,
    [MOVING + A_SPACE] = pg_aggregate_aggmtransspace,
    [MOVING + A_FINAL] = pg_aggregate_aggmfinalfn,
    [MOVING + A_EXTRA] = pg_aggregate_aggmfinalextra,
    [MOVING + A_MODIFY] = pg_aggregate_aggmfinalmodify,
    [MOVING + A_INITIAL] = pg_aggregate_aggminitval,
    [A_COMBINE] = pg_aggregate_aggcombinefn,
};

typedef struct AggregateNew {
    RoutineNew routine;
    const AstDefElem *given[A_COUNT];
    HeapValue row[CAT_COLUMNS_MAX];
    ValueType types[FN_CALL_ARGS]; /* the state, then the arguments */
} AggregateNew;

static Status invalid(Ddl *d, const char *message)
{
    return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "%s", message);
}

/* ---- the arguments ---- */

static Status read_base_type(Ddl *d, AggregateNew *a)
{
    AstTypeName type;
    AstFunctionParameter parameter = {.node = {AST_FUNCTION_PARAMETER, -1}, .mode = 'i', .type = &type};
    AstNode *item = &parameter.node;
    if (a->given[A_BASE] == NULL) {
        return invalid(d, "aggregate input type must be specified");
    }
    TRY(routine_attribute_type(d, a->given[A_BASE], &type));
    const bool is_star = type.names.count == 1 && strcasecmp(type.names.items[0].p, "any") == 0;
    return routine_read_parameters(d, &(AstList){&item, is_star ? 0 : 1}, &a->routine);
}

/* `args` is the list of parameters, and how many of them are direct: -1 unless it is an ordered-set aggregate. */
static Status read_arguments(Ddl *d, const AstDefineStmt *q, AggregateNew *a)
{
    if (q->old_style) {
        return read_base_type(d, a);
    }
    if (a->given[A_BASE] != NULL) {
        return invalid(d, "basetype is redundant with aggregate input type specification");
    }
    if (AST_CAST(q->args.items[1], Const, CONST)->ival >= 0) {
        return ddl_unsupported(d, -1, "defining an ordered-set aggregate");
    }
    const AstNode *list = q->args.items[0];
    return routine_read_parameters(d, list != NULL ? &AST_CAST(list, NodeList, NODE_LIST)->items : &(AstList){0},
                                   &a->routine);
}

static Status type_arguments(Ddl *d, AggregateNew *a)
{
    if (a->routine.n_inputs >= FN_CALL_ARGS) {
        return ddl_unsupported(d, -1, "an aggregate of more than three arguments");
    }
    for (uint32_t i = 0; i < a->routine.n_inputs; i++) {
        TRY(catalog_parameter_type(d->cx, d->v, a->routine.inputs[i], &a->types[i + 1]));
        if (a->routine.inputs[i] == OID_ANY || a->routine.inputs[i] == OID_INTERNAL) {
            return ddl_unsupported(d, -1, "an aggregate of \"any\" or internal");
        }
    }
    return ST_OK;
}

/* ---- the functions ---- */

static Status read_function(Ddl *d, AggregateNew *a, unsigned slot, const ValueType *types, uint32_t n,
                            const FnRow **out_fn, Oid *out_result)
{
    AstNames name;
    ValueType result;
    TRY(routine_attribute_name(d, a->given[slot], &name));
    const Status st = bind_function_for(d->cx, &d->bind, &name, types, n, out_fn, &result);
    if (st != ST_OK) {
        d->cx->err->hint = NULL; /* It advises casts, which a definition cannot have. */
        return st;
    }
    a->row[COLUMNS[slot]] = cat_oid((*out_fn)->oid);
    *out_result = type_declared(&result);
    return routine_may_use(d, (*out_fn)->oid);
}

/* A function that gives the next state. */
static Status read_step(Ddl *d, AggregateNew *a, unsigned slot, const ValueType *types, uint32_t n, bool *out_strict)
{
    const FnRow *fn = NULL;
    Oid result = 0;
    char state[TYPE_NAME_BYTES];
    TRY(read_function(d, a, slot, types, n, &fn, &result));
    *out_strict = (fn->flags & FN_STRICT) != 0;
    if (result == type_declared(&types[0])) {
        return ST_OK;
    }
    type_name_text(type_declared(&types[0]), state);
    return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "return type of %s function %s is not %s",
                    slot == A_COMBINE            ? "combine"
                    : slot % MOVING == A_INVERSE ? "inverse transition"
                                                 : "transition",
                    fn->name, state);
}

static Status read_state(Ddl *d, AggregateNew *a, unsigned way)
{
    const AstDefElem *const *given = a->given + way;
    FnCtx fx = {.cx = d->cx, .arena = d->cx->arena, .facts = d->bind.facts};
    AstTypeName name;
    ExprValue value;
    Oid type = 0;
    Str text;
    TRY(routine_attribute_type(d, given[A_STATE], &name));
    TRY(routine_type(d, &name, &type));
    const TypeRow *row = type_by_oid(type);
    if (row != NULL && row->kind == 'p' && !bind_is_polymorphic(type)) {
        return type == OID_INTERNAL ? ddl_unsupported(d, -1, "an aggregate whose state is of type internal")
                                    : ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION,
                                               "aggregate transition data type cannot be %s", row->name);
    }
    TRY(routine_check_polymorphic(d, &a->routine, type, "transition"));
    TRY(catalog_parameter_type(d->cx, d->v, type, &a->types[0]));
    a->row[COLUMNS[way + A_STATE]] = cat_oid(type);
    if (given[A_SPACE] != NULL) {
        if (given[A_SPACE]->arg == NULL || given[A_SPACE]->arg->tag != AST_CONST) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "%s requires an integer value", given[A_SPACE]->name.p);
        }
        a->row[COLUMNS[way + A_SPACE]] = cat_int4(AST_CAST(given[A_SPACE]->arg, Const, CONST)->ival);
    }
    if (given[A_INITIAL] == NULL) {
        return ST_OK;
    }
    TRY(ddl_option_text(d, given[A_INITIAL], &text));
    a->row[COLUMNS[way + A_INITIAL]] = cat_str(text);
    return bind_is_polymorphic(type) ? ST_OK : type_in(&fx, &a->types[0], text, d->cx->arena, &value);
}

static Status read_final(Ddl *d, AggregateNew *a, unsigned way, Oid *out_result)
{
    static const char *const modes[] = {"READ_ONLY", "SHAREABLE", "READ_WRITE"};
    const AstDefElem *const *given = a->given + way;
    const FnRow *fn = NULL;
    uint32_t mode = 0;
    bool extra = false;
    TRY(given[A_EXTRA] != NULL ? ddl_option_bool(d, given[A_EXTRA], &extra) : ST_OK);
    TRY(routine_attribute_choice(d, given[A_MODIFY], modes, &mode));
    a->row[COLUMNS[way + A_EXTRA]] = cat_bool(extra);
    a->row[COLUMNS[way + A_MODIFY]] = cat_char("rsw"[mode]);
    *out_result = type_declared(&a->types[0]);
    if (given[A_FINAL] == NULL) {
        return ST_OK;
    }
    TRY(read_function(d, a, way + A_FINAL, a->types, extra ? a->routine.n_inputs + 1 : 1, &fn, out_result));
    return extra && (fn->flags & FN_STRICT) != 0
               ? invalid(d, "final function with extra arguments must not be declared STRICT")
               : ST_OK;
}

static Status read_way(Ddl *d, AggregateNew *a, unsigned way, Oid *out_result)
{
    const uint32_t n = a->routine.n_inputs + 1;
    bool strict = false, inverse_strict = false;
    TRY(read_state(d, a, way));
    TRY(read_step(d, a, way + A_STEP, a->types, n, &strict));
    if (strict && a->given[way + A_INITIAL] == NULL) { /* the first value becomes the state */
        const CastRow *cast = n > 1 ? cast_find(a->types[1].oid, a->types[0].oid) : NULL;
        const bool same = n > 1 && (type_declared(&a->types[1]) == type_declared(&a->types[0]) ||
                                    (type_has_domain(&a->types[1]) && a->types[1].oid == type_declared(&a->types[0])));
        if (!same && (cast == NULL || cast->method != 'b' || cast->context != 'i')) {
            return invalid(d, "must not omit initial value when transition function is strict and transition type is "
                              "not compatible with input type");
        }
    }
    TRY(way == MOVING ? read_step(d, a, MOVING + A_INVERSE, a->types, n, &inverse_strict) : ST_OK);
    if (way == MOVING && strict != inverse_strict) {
        return invalid(d, "strictness of aggregate's forward and inverse transition functions must match");
    }
    return read_final(d, a, way, out_result);
}

static Status read_moving(Ddl *d, AggregateNew *a, Oid result)
{
    const AstDefElem *const *given = a->given + MOVING;
    char names[2][TYPE_NAME_BYTES];
    Oid moving_result = 0;
    for (unsigned i = 0; given[A_STATE] == NULL && i < MOVING; i++) {
        if (given[i] != NULL && i != A_EXTRA && i != A_MODIFY) {
            return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "aggregate %s must not be specified without mstype",
                            given[i]->name.p);
        }
    }
    if (given[A_STATE] == NULL) {
        return read_final(d, a, MOVING, &moving_result);
    }
    if (given[A_STEP] == NULL || given[A_INVERSE] == NULL) {
        return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION,
                        "aggregate %s must be specified when mstype is specified",
                        given[A_STEP] == NULL ? "msfunc" : "minvfunc");
    }
    TRY(read_way(d, a, MOVING, &moving_result));
    type_name_text(moving_result, names[0]);
    type_name_text(result, names[1]);
    return moving_result == result
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION,
                          "moving-aggregate implementation returns type %s, but plain implementation returns type %s",
                          names[0], names[1]);
}

static Status read_sort_operator(Ddl *d, AggregateNew *a)
{
    AstNames name;
    Oid oper = 0;
    if (a->routine.n_inputs != 1) {
        return invalid(d, "sort operator can only be specified for single-argument aggregates");
    }
    TRY(routine_attribute_name(d, a->given[A_SORT], &name));
    TRY(operator_find_named(d, &name, a->routine.inputs[0], a->routine.inputs[0], &oper));
    a->row[pg_aggregate_aggsortop] = cat_oid(oper);
    return ST_OK;
}

static Status read_definition(Ddl *d, const AstDefineStmt *q, AggregateNew *a)
{
    static const char *const parallel[] = {"SAFE", "RESTRICTED", "UNSAFE"};
    uint32_t safety = 2;
    Oid result = 0;
    bool strict = false;
    if (a->given[A_STATE] == NULL || a->given[A_STEP] == NULL) {
        return invalid(d, a->given[A_STATE] == NULL ? "aggregate stype must be specified"
                                                    : "aggregate sfunc must be specified");
    }
    TRY(read_arguments(d, q, a));
    TRY(type_arguments(d, a));
    if (a->given[A_HYPOTHETICAL] != NULL) {
        return invalid(d, "only ordered-set aggregates can be hypothetical");
    }
    TRY(read_way(d, a, 0, &result));
    if (a->given[A_SERIAL] != NULL) {
        return invalid(d, "serialization functions may be specified only when the aggregate transition data type is "
                          "internal");
    }
    const ValueType states[] = {a->types[0], a->types[0]};
    TRY(a->given[A_COMBINE] != NULL ? read_step(d, a, A_COMBINE, states, 2, &strict) : ST_OK);
    TRY(read_moving(d, a, result));
    TRY(a->given[A_SORT] != NULL ? read_sort_operator(d, a) : ST_OK);
    TRY(routine_attribute_choice(d, a->given[A_PARALLEL], parallel, &safety));
    a->routine.row[pg_proc_proparallel] = cat_char("sru"[safety]);
    a->routine.row[pg_proc_prorettype] = cat_oid(result);
    return routine_check_polymorphic(d, &a->routine, result, "result");
}

/* ---- the statement ---- */

static Status store(Ddl *d, AggregateNew *a, bool replace)
{
    static const uint8_t slots[] = {A_STEP, A_FINAL, A_COMBINE, MOVING + A_STEP, MOVING + A_INVERSE, MOVING + A_FINAL};
    CatAddress used[ARRAY_LEN(slots) + 1];
    CatRow old;
    Oid oid = 0;
    uint32_t n = 0;
    TRY(routine_store(d, &a->routine, replace, &oid));
    a->row[pg_aggregate_aggfnoid] = cat_oid(oid);
    TRY(cat_find_one(d->cx, d->v, pg_aggregate_fnoid_index, a->row, 1, &old));
    TRY(old.values != NULL ? cat_update(d->cx, d->v, CAT_pg_aggregate, &old, a->row)
                           : cat_insert(d->cx, d->v, CAT_pg_aggregate, a->row));
    for (size_t i = 0; i < ARRAY_LEN(slots); i++) {
        used[n] = (CatAddress){CLASS_FUNCTION, cat_get_oid(&a->row[COLUMNS[slots[i]]]), 0};
        n += used[n].oid != 0;
    }
    used[n] = (CatAddress){CLASS_OPERATOR, cat_get_oid(&a->row[pg_aggregate_aggsortop]), 0};
    n += used[n].oid != 0;
    return ddl_depends_on_routines(d, (CatAddress){CLASS_FUNCTION, oid, 0}, used, n);
}

Status ddl_create_aggregate(Ddl *d, const AstDefineStmt *q)
{
    AggregateNew *a = ARENA_NEW(d->cx->arena, AggregateNew);
    if (a == NULL) {
        return ctx_nomem(d->cx, sizeof *a);
    }
    memset(a, 0, sizeof *a);
    TRY(routine_begin(d, &q->name, 'a', &a->routine));
    a->routine.row[pg_proc_prolang] = cat_oid(OID_LANGUAGE_INTERNAL);
    a->routine.row[pg_proc_prosrc] = cat_text("aggregate_dummy");
    a->routine.row[pg_proc_provolatile] = cat_char('i');
    a->routine.row[pg_proc_procost] = cat_float4(1);
    for (unsigned i = 0; i < pg_aggregate_agginitval; i++) {
        a->row[i] = cat_oid(0);
    }
    a->row[pg_aggregate_aggkind] = cat_char('n');
    a->row[pg_aggregate_agginitval] = a->row[pg_aggregate_aggminitval] = heap_null();
    routine_sort_attributes(d, q, ATTRIBUTES, a->given);
    TRY(read_definition(d, q, a));
    return store(d, a, q->replace);
}
