/*
 * bind/derive/collation.c: derives the collations of expressions (see collation.h).
 *
 * The walk is bottom up, and stops at nodes that it has seen before. It changes nodes in place, because the binder knows
 * rows and aggregates by their addresses.
 */
#include "bind/derive/collation.h"

#include "bind/derive/nested_collation.h"
#include "os/thread.h"
#include "types/user_fn.h"

/* What the operands seen so far come to. */
typedef struct Derived {
    ExprDerivation how;
    const Expr *winner;
    const Expr *rival; /* of a conflict: the other operand; NULL if the conflict lies within the winner */
} Derived;

static bool is_collatable(const ValueType *t)
{
    const TypeRow *row = t->phys == P_STR ? type_by_oid(t->oid) : NULL;
    return row != NULL && row->collation != 0;
}

static Status find_collator(const Binder *b, Oid collation, const Collator **out)
{
    const BindCatalog *c = b->env->catalog;
    *out = NULL;
    return c != NULL && c->collator != NULL ? c->collator(c->arg, b->cx, collation, out) : ST_OK;
}

static Status set_collation(const Binder *b, Oid collation, ValueType *io)
{
    io->collation = collation;
    return find_collator(b, collation, &io->collator);
}

/* ---- errors ---- */

static Status collation_name(const Binder *b, const Expr *e, const char **out_name)
{
    const BindCatalog *c = b->env->catalog;
    const CollationRow *row = collation_by_oid(e->type.collation);
    *out_name = row != NULL ? row->name : "";
    return row == NULL && c->collation_name != NULL ? c->collation_name(c->arg, b->cx, e->type.collation, out_name)
                                                    : ST_OK;
}

static Status mismatch(Binder *b, const Expr *one, const Expr *other, bool is_explicit)
{
    const char *names[2];
    TRY(collation_name(b, one, &names[0]));
    TRY(collation_name(b, other, &names[1]));
    const Status st = bind_error(b, is_explicit ? other->location : expr_leftmost(other), ST_COLLATION_MISMATCH,
                                 "collation mismatch between %s collations \"%s\" and \"%s\"",
                                 is_explicit ? "explicit" : "implicit", names[0], names[1]);
    if (!is_explicit) {
        err_hint(b->cx->err, "You can choose the collation by applying the COLLATE clause to one or both expressions.");
    }
    return st;
}

/* ---- combining ---- */

static Status combine(Binder *b, const Expr *e, Derived *io)
{
    const ExprDerivation how = (ExprDerivation)e->derivation;
    if (how > io->how) {
        *io = (Derived){how, e, NULL};
        return ST_OK;
    }
    if (how < io->how || io->winner == NULL || e->type.collation == io->winner->type.collation) {
        return ST_OK;
    }
    if (how == EXPR_DERIVED_EXPLICIT) {
        return mismatch(b, io->winner, e, true);
    }
    if (how == EXPR_DERIVED_IMPLICIT && io->winner->type.collation == COLLATION_DEFAULT) {
        io->winner = e;
    } else if (how == EXPR_DERIVED_IMPLICIT && e->type.collation != COLLATION_DEFAULT) {
        *io = (Derived){EXPR_DERIVED_CONFLICT, io->winner, e};
    }
    return ST_OK;
}

/* Does child i have a say in the collation of the node? */
static bool is_operand(const Expr *e, uint32_t i)
{
    switch (e->kind) {
    case EXPR_CASE: return i + 1 == e->nargs || (i >= e->op && (i - e->op) % 2 == 1); /* the results */
    case EXPR_AGGREGATE:
    case EXPR_WINDOW:
        return i < e->u.aggregate->ndirect + e->u.aggregate->nargs &&
               (e->type.phys == P_STR || user_fn(e->u.aggregate->fn) != NULL);
    case EXPR_SUBSCRIPT:
    case EXPR_STORE:
    case EXPR_DOMAIN: return i == 0;
    case EXPR_COLLATE:
    case EXPR_FIELD:
    case EXPR_ROW:
    case EXPR_ROW_COMPARE:
    case EXPR_SUBLINK: return false;
    default: return true;
    }
}

static Status combine_operands(Binder *b, const Expr *e, Derived *out)
{
    *out = (Derived){.how = EXPR_DERIVED_NONE};
    for (uint32_t i = 0; i < e->nargs; i++) {
        TRY(is_operand(e, i) ? combine(b, e->args[i], out) : ST_OK);
    }
    return ST_OK;
}

static Status refuse_conflict(Binder *b, Derived conflict)
{
    while (conflict.rival == NULL) { /* Each round goes one level down. */
        TRY(combine_operands(b, conflict.winner, &conflict));
        ASSERT(conflict.how == EXPR_DERIVED_CONFLICT);
    }
    return mismatch(b, conflict.winner, conflict.rival, false);
}

/* ---- what functions need ---- */

typedef struct Need {
    const char *purpose;  /* for which it must have a collation; NULL = it does without */
    const char *bytewise; /* what it does that needs a deterministic one; NULL = nothing */
} Need;

static bool has_call(const Expr *e)
{
    return e->kind == EXPR_CALL || e->kind == EXPR_SET || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF ||
           e->kind == EXPR_ANY_ALL;
}

/* The name of the operator if it is one of = <> < <= > >=, else NULL. */
static const char *comparison_name(const Expr *e)
{
    const OperRow *op = has_call(e) ? oper_by_oid(e->u.call->oper) : NULL;
    return op != NULL && op->result == OID_BOOL && op->name[strspn(op->name, "<=>")] == '\0' ? op->name : NULL;
}

static Need need_of(const Expr *e)
{
    const bool extreme = (e->kind == EXPR_AGGREGATE || e->kind == EXPR_WINDOW) && e->u.aggregate->agg != NULL &&
                         e->u.aggregate->agg->sort_operator != 0;
    const bool orders = extreme || e->kind == EXPR_MIN_MAX || e->kind == EXPR_ROW_COMPARE || comparison_name(e) != NULL;
    const FnRow *fn = has_call(e) ? e->u.call->call.fn : NULL;
    const uint32_t use = fn == NULL || fn->oid < OID_FIRST_OWN ? expr_properties(e) & FN_COLLATES_MASK : 0;
    switch (orders ? FN_COLLATES_ORDER : use) {
    case FN_COLLATES_ORDER: return (Need){"string comparison", NULL};
    case FN_COLLATES_SEARCH: return (Need){"string comparison", "substring searches"};
    case FN_COLLATES_LIKE: return (Need){NULL, "LIKE"};
    case FN_COLLATES_ILIKE: return (Need){"ILIKE", "ILIKE"};
    case FN_COLLATES_REGEX: return (Need){"regular expression", "regular expressions"};
    case FN_COLLATES_LOWER: return (Need){"lower() function", NULL};
    case FN_COLLATES_UPPER: return (Need){"upper() function", NULL};
    case FN_COLLATES_INITCAP: return (Need){"initcap() function", NULL};
    default: return (Need){0};
    }
}

/* PostgreSQL raises these errors when the function is called. */
static Status check_need(Binder *b, const Expr *e, const Derived *input)
{
    const bool conflict = input->how == EXPR_DERIVED_CONFLICT;
    const Need need = conflict || !collator_is_deterministic(input->winner->type.collator) ? need_of(e) : (Need){0};
    if (conflict && need.purpose != NULL) {
        const Status st = err_set(b->cx->err, ST_INDETERMINATE_COLLATION,
                                  "could not determine which collation to use for %s", need.purpose);
        err_hint(b->cx->err, "Use the COLLATE clause to set the collation explicitly.");
        return st;
    }
    return !conflict && need.bytewise != NULL
               ? err_set(b->cx->err, ST_FEATURE_NOT_SUPPORTED, "nondeterministic collations are not supported for %s",
                         need.bytewise)
               : ST_OK;
}

/* ---- operands ---- */

/* A comparison leaves its operands alone where that changes no answer: the planner knows more about a bare column. */
static bool works_alike(const Expr *e, const Collator *own, const Collator *wanted)
{
    const char *name = own != wanted ? comparison_name(e) : NULL;
    if (name != NULL && (strcmp(name, "=") == 0 || strcmp(name, "<>") == 0)) {
        return collator_same_equality(own, wanted);
    }
    return name != NULL || e->kind == EXPR_ROW_COMPARE ? collator_order(own) == collator_order(wanted) : own == wanted;
}

static Status bring_operand(Binder *b, Expr *e, uint32_t i, const Derived *input)
{
    const Expr **slot = (const Expr **)(uintptr_t)&e->args[i]; /* The array is the node's own. */
    const ValueType *wanted = &input->winner->type;
    if ((*slot)->derivation == EXPR_DERIVED_NONE || input->how == EXPR_DERIVED_CONFLICT ||
        works_alike(e, (*slot)->type.collator, wanted->collator)) {
        return ST_OK;
    }
    return expr_collate_as(&b->c.b, *slot, wanted, slot);
}

static Status bring_operands(Binder *b, Expr *e, const Derived *input)
{
    TRY(check_need(b, e, input));
    for (uint32_t i = 0; i < e->nargs && (has_call(e) || e->kind == EXPR_MIN_MAX); i++) {
        TRY(bring_operand(b, e, i, input));
    }
    return ST_OK;
}

/* Each pair of fields has a collation of its own. */
static Status bring_pairs(Binder *b, Expr *e)
{
    const uint32_t pairs = e->nargs / 2;
    for (uint32_t i = 0; i < pairs; i++) {
        Derived input = {.how = EXPR_DERIVED_NONE};
        TRY(combine(b, e->args[i], &input));
        TRY(combine(b, e->args[pairs + i], &input));
        if (input.winner != NULL) {
            TRY(check_need(b, e, &input));
            TRY(bring_operand(b, e, i, &input));
            TRY(bring_operand(b, e, pairs + i, &input));
        }
    }
    return ST_OK;
}

/* ---- records ---- */

static Status bring_record(Binder *b, Expr *e, uint32_t i, const Expr *deciding)
{
    const Expr **slot = (const Expr **)(uintptr_t)&e->args[i]; /* The array is the node's own. */
    return type_holds_records((*slot)->type.oid) && !works_alike(e, (*slot)->type.collator, deciding->type.collator)
               ? expr_collate_as(&b->c.b, *slot, &deciding->type, slot)
               : ST_OK;
}

/* Brings the records that the node may compare with each other to the same collations. */
static Status bring_records(Binder *b, Expr *e, const Expr *deciding)
{
    const FnRow *fn = has_call(e) ? e->u.call->call.fn : NULL;
    const bool compares = e->kind == EXPR_MIN_MAX || (fn != NULL && user_fn(fn) == NULL && fn->variadic != OID_ANY);
    const uint32_t pairs = e->kind == EXPR_ROW_COMPARE ? e->nargs / 2 : 0;
    for (uint32_t i = 0; i < e->nargs && compares; i++) {
        TRY(bring_record(b, e, i, deciding));
    }
    for (uint32_t i = 0; i < pairs; i++) {
        const Expr *of_pair = bind_deciding_record(b, bind_deciding_record(b, NULL, e->args[i]), e->args[pairs + i]);
        TRY(bring_record(b, e, i, of_pair));
        TRY(bring_record(b, e, pairs + i, of_pair));
    }
    return ST_OK;
}

static Status derive_nested(Binder *b, Expr *e)
{
    const Expr *deciding = NULL;
    for (uint32_t i = 0; i < e->nargs; i++) {
        deciding = is_operand(e, i) ? bind_deciding_record(b, deciding, e->args[i]) : deciding;
    }
    TRY(bring_records(b, e, deciding));
    if (!type_nests_texts(e->type.oid) || e->kind == EXPR_COLLATE) {
        return ST_OK;
    }
    const FnRow *fn = has_call(e) ? e->u.call->call.fn : NULL;
    const bool is_new_record = fn != NULL && e->kind != EXPR_NULLIF && fn->rettype == OID_RECORD;
    return bind_nested_collator_of_node(b, is_new_record ? NULL : deciding, e);
}

/* ---- calls ---- */

/* The kernel was resolved before the operands had their collations. */
static Status update_call(const Binder *b, Expr *e)
{
    FnCall *call = (FnCall *)(uintptr_t)&e->u.call->call;
    for (uint32_t i = 0; i < e->nargs && i < FN_CALL_ARGS; i++) {
        type_copy_collation(&call->args[i], &e->args[i]->type);
    }
    type_copy_collation(&call->result, &e->type);
    call->has_postgres_regex = bind_has_postgres_regex(b->env);
    return find_collator(b, COLLATION_DEFAULT, &call->locale);
}

/* ---- routines ---- */

static void give_input_collation(const FnRow *fn, const ValueType *input);

static void give_to_step(const FnCall *step, const ValueType *input)
{
    ValueType *args = (ValueType *)(uintptr_t)step->args;
    for (uint32_t i = 0; i < step->nargs; i++) {
        if (args[i].collation != 0) {
            type_copy_collation(&args[i], input);
        }
    }
    give_input_collation(step->fn, input);
}

/* Each call has a UserFn of its own. Its `args` take the collation to the session, which compiles the body for it. */
static void give_input_collation(const FnRow *fn, const ValueType *input)
{
    const UserFn *u = user_fn(fn);
    if (u == NULL) {
        return;
    }
    RoutineParam *args = (RoutineParam *)(uintptr_t)u->args;
    for (uint32_t i = 0; i < u->row.nargs; i++) {
        if (args[i].type.collation != 0) {
            type_copy_collation(&args[i].type, input);
        }
    }
    give_input_collation(u->quantified, input);
    if (u->aggregate != NULL) {
        give_to_step(&u->aggregate->transition, input);
        give_to_step(&u->aggregate->final, input);
    }
}

/* After a conflict the parameters keep the collations of their types. */
static void give_if_derived(const FnRow *fn, const Derived *input)
{
    if (input->winner != NULL && input->how != EXPR_DERIVED_CONFLICT) {
        give_input_collation(fn, &input->winner->type);
    }
}

Status bind_input_collation(Binder *b, const FnRow *fn, const Expr *const *args, uint32_t n)
{
    Derived input = {.how = EXPR_DERIVED_NONE};
    for (uint32_t i = 0; i < n; i++) {
        TRY(bind_collations(b, args[i]));
        TRY(combine(b, args[i], &input));
    }
    give_if_derived(fn, &input);
    return ST_OK;
}

/* ---- results ---- */

static bool has_own_collation(const Expr *e)
{
    return e->kind == EXPR_COLLATE || (e->kind == EXPR_DOMAIN && e->type.collation != COLLATION_DEFAULT);
}

static Status derive_result(const Binder *b, Expr *e, const Derived *input)
{
    const bool collatable = is_collatable(&e->type);
    if (!collatable || (input->how == EXPR_DERIVED_CONFLICT && !has_own_collation(e))) {
        e->derivation = collatable ? EXPR_DERIVED_CONFLICT : EXPR_DERIVED_NONE;
        e->type.collation = 0;
        e->type.collator = type_nests_texts(e->type.oid) ? e->type.collator : NULL;
        return ST_OK;
    }
    if (input->winner != NULL && !has_own_collation(e)) {
        e->derivation = (uint8_t)input->how;
        type_copy_collation(&e->type, &input->winner->type);
        return ST_OK;
    }
    e->derivation = e->kind == EXPR_COLLATE && e->op == 0 ? EXPR_DERIVED_EXPLICIT : EXPR_DERIVED_IMPLICIT;
    const bool from_type = e->type.collation == 0 || has_call(e);
    return set_collation(b, from_type ? type_by_oid(e->type.oid)->collation : e->type.collation, &e->type);
}

Status bind_collations(Binder *b, const Expr *tree)
{
    Derived input;
    Expr *e = (Expr *)(uintptr_t)tree; /* It is still the binder's own (E1). */
    if (e->derivation != EXPR_NOT_DERIVED) {
        return ST_OK;
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(b->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    for (uint32_t i = 0; i < e->nargs; i++) {
        TRY(bind_collations(b, e->args[i]));
    }
    TRY(combine_operands(b, e, &input));
    TRY(input.winner != NULL ? bring_operands(b, e, &input) : ST_OK);
    TRY(e->kind == EXPR_ROW_COMPARE ? bring_pairs(b, e) : ST_OK);
    TRY(derive_result(b, e, &input));
    TRY(derive_nested(b, e));
    if (has_call(e)) {
        TRY(update_call(b, e));
        give_if_derived(e->u.call->call.fn, &input);
    } else if (e->kind == EXPR_AGGREGATE || e->kind == EXPR_WINDOW) {
        give_if_derived(e->u.aggregate->fn, &input);
    }
    if (e->nargs > 0) {
        (void)expr_seal(e); /* The hash covers the children. */
    }
    return ST_OK;
}

Status bind_key_collation(Binder *b, const Expr *key)
{
    TRY(bind_collations(b, key));
    return key->derivation == EXPR_DERIVED_CONFLICT ? refuse_conflict(b, (Derived){EXPR_DERIVED_CONFLICT, key, NULL})
                                                    : ST_OK;
}

Status bind_common_collation(Binder *b, const Expr *const *values, uint32_t n, bool needed, ValueType *io_type)
{
    Derived common = {.how = EXPR_DERIVED_NONE};
    const Expr *deciding = NULL;
    if (!is_collatable(io_type) && !type_nests_texts(io_type->oid)) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(bind_collations(b, values[i]));
        TRY(combine(b, values[i], &common));
        deciding = bind_deciding_record(b, deciding, values[i]);
    }
    if (type_nests_texts(io_type->oid)) {
        return bind_nested_collator(b, deciding, io_type);
    }
    if (common.how == EXPR_DERIVED_CONFLICT) {
        return needed ? refuse_conflict(b, common) : set_collation(b, 0, io_type);
    }
    return set_collation(
        b, common.winner != NULL ? common.winner->type.collation : type_by_oid(io_type->oid)->collation, io_type);
}

/* ---- COLLATE ---- */

static Str schema_of(const AstNames *name)
{
    return name->count > 1 ? name->items[name->count - 2] : (Str){0};
}

Status bind_collation_oid(Binder *b, const AstNames *name, Oid *out_oid)
{
    const BindCatalog *c = b->env->catalog;
    const Str last = name->items[name->count - 1];
    const CollationRow *row = name->count == 1 ? collation_by_name(last) : NULL;
    *out_oid = row != NULL ? row->oid : 0;
    return row == NULL && c->collation != NULL ? c->collation(c->arg, b->cx, schema_of(name), last, out_oid) : ST_OK;
}

Status bind_collate(Binder *b, const AstCollateClause *clause, const Expr *arg, const Expr **out)
{
    Oid collation = 0;
    if (!is_collatable(&arg->type) && arg->type.oid != OID_UNKNOWN) {
        return bind_error(b, clause->node.location, ST_DATATYPE_MISMATCH, "collations are not supported by type %s",
                          type_text(type_declared(&arg->type)).s);
    }
    Status st = bind_collation_oid(b, &clause->name, &collation);
    if (st == ST_OK && collation == 0) {
        st = catalog_missing_collation(b->cx, schema_of(&clause->name), clause->name.items[clause->name.count - 1]);
    }
    if (st != ST_OK) {
        err_position(b->cx->err, clause->node.location + 1);
        return st;
    }
    TRY(coerce_known(&b->c, arg, &arg));
    return expr_collate(&b->c.b, arg, collation, clause->node.location, out);
}
