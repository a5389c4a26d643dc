/*
 * bind/overload.c: see overload.h.
 *
 * One candidate is: the parameter types for exactly the arguments at hand (variadic parameters spread, defaults cut). The choice among several
 * is func_select_candidate's, step by step.
 */
#include "bind/overload.h"

#include "base/try.h"
#include "bind/bind_int.h"
#include "bind/parent_row.h"
#include "catalog/newer_names.h"
#include "catalog/objects/record_domain.h"
#include "types/extensions/extension.h"
#include "types/json/sql_json.h"

typedef struct Candidate {
    const FnRow *fn;     /* or */
    const OperRow *oper; /* this */
    Oid types[OVERLOAD_ARGS_MAX];
    const Oid *declared; /* of a user's: the same with domains and composite types; NULL = as `types` */
    uint32_t n_fixed;
    uint32_t place; /* on the search path */
    bool spread;
    bool is_ambiguous; /* another function of its schema takes the same arguments, through defaults */
} Candidate;

typedef struct Candidates {
    Candidate *v;
    uint32_t n;
    uint32_t n_args;
    const Coercer *coercer;
    const Expr *const *args; /* [n_args] */
} Candidates;

static Oid declared_type(const Candidate *x, uint32_t i)
{
    return x->declared != NULL ? x->declared[i] : x->types[i];
}

static bool takes_the_same(const Candidate *a, const Candidate *b, uint32_t n)
{
    uint32_t i = 0;
    while (i < n && declared_type(a, i) == declared_type(b, i)) {
        i++;
    }
    return i == n;
}

/* Keeps v[n], unless it is hidden: by one earlier on the search path, or by one that takes the arguments one by one. */
static void add_candidate(Candidates *c)
{
    const Candidate *x = &c->v[c->n];
    for (Candidate *other = c->v; other < x; other++) {
        if (!takes_the_same(other, x, c->n_args)) {
            continue;
        }
        if (x->place < other->place || (x->place == other->place && other->spread && !x->spread)) {
            *other = *x;
        } else {
            other->is_ambiguous |= x->place == other->place && x->spread == other->spread;
        }
        return;
    }
    c->n++;
}

static bool preferred(char cat, Oid type)
{
    const TypeRow *t = type_by_oid(type);
    return t != NULL && t->category == cat && t->preferred;
}

/* ---- choosing ---- */

static bool all_coerce(const Oid *from, const Oid *to, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (!coerce_possible(from[i], to[i], COERCE_IMPLICIT)) {
            return false;
        }
    }
    Oid params[OVERLOAD_ARGS_MAX];
    Oid ignored;
    memcpy(params, to, n * sizeof *params);
    return overload_polymorphic(from, params, n, OID_BOOL, &ignored);
}

/* `types` says record for all composite types. *io_from becomes the parameter's type where a user's cast leads there. */
static Status fits_parameter(const Candidates *c, const Candidate *x, uint32_t i, Oid *io_from, bool *out_fits)
{
    const ValueType *given = &c->args[i]->type;
    const bool is_composite = type_holds_records(x->types[i]) && declared_type(x, i) != x->types[i];
    const ValueType wanted = {.oid = x->types[i], .domain = is_composite ? declared_type(x, i) : 0};
    const CastRow *cast = NULL;
    TRY(coerce_find_user_cast(c->coercer, given, &wanted, COERCE_IMPLICIT, &cast));
    *io_from = cast != NULL ? x->types[i] : *io_from;
    *out_fits = cast != NULL || !is_composite || !type_is_composite_or_array(given) || given->domain == wanted.domain;
    if (!*out_fits) {
        Oid bases[2] = {0};
        TRY(catalog_below_domains(c->coercer->b.cx, c->coercer->view, given->domain, &bases[0]));
        TRY(catalog_below_domains(c->coercer->b.cx, c->coercer->view, wanted.domain, &bases[1]));
        *out_fits = bases[0] == bases[1];
        if (!*out_fits) {
            TRY(parent_row_applies(c->coercer, bases[0], bases[1], out_fits));
        }
    }
    return ST_OK;
}

/* Stored text shows the casts of its day. So a user's cast that is newer must not add rivals to a candidate that needs none. */
static Status keep_coercible(Candidates *c, const Oid *from)
{
    const Binder *b = c->coercer->view != NULL ? c->coercer->param_arg : NULL;
    const bool shows_casts = b != NULL && (c->coercer->in_stored_node || b->stored > 0) && b->rule_text != b->stored + 1;
    bool has_plain = false;
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->n; i++) {
        Oid converted[OVERLOAD_ARGS_MAX];
        bool fits = true;
        for (uint32_t k = 0; k < c->n_args && fits; k++) {
            converted[k] = from[k];
            TRY(fits_parameter(c, &c->v[i], k, &converted[k], &fits));
        }
        const bool is_plain = shows_casts && fits && memcmp(converted, from, c->n_args * sizeof *from) == 0;
        if (fits && (is_plain || !has_plain) && all_coerce(converted, c->v[i].types, c->n_args)) {
            n = is_plain && !has_plain ? 0 : n;
            has_plain |= is_plain;
            c->v[n++] = c->v[i];
        }
    }
    c->n = n;
    return ST_OK;
}

/* Keeps the candidates with the highest score. */
static void keep_best(Candidates *c, uint32_t (*score)(const Candidate *x, const Oid *from, uint32_t n),
                      const Oid *from)
{
    uint32_t best = 0;
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->n; i++) {
        uint32_t s = score(&c->v[i], from, c->n_args);
        if (s > best) {
            best = s;
            n = 0;
        }
        if (s == best) {
            c->v[n++] = c->v[i];
        }
    }
    c->n = n;
}

/* A parameter of a domain is neither an exact match for its base type, nor preferred as that is. */
static bool takes_domain(const Candidate *x, uint32_t i)
{
    return declared_type(x, i) != x->types[i] && !type_holds_records(x->types[i]);
}

static uint32_t score_exact(const Candidate *x, const Oid *from, uint32_t n)
{
    uint32_t s = 0;
    for (uint32_t i = 0; i < n; i++) {
        s += from[i] != OID_UNKNOWN && !takes_domain(x, i) && x->types[i] == from[i];
    }
    return s;
}

static uint32_t score_preferred(const Candidate *x, const Oid *from, uint32_t n)
{
    uint32_t s = 0;
    for (uint32_t i = 0; i < n; i++) {
        s += from[i] != OID_UNKNOWN && !takes_domain(x, i) &&
             (x->types[i] == from[i] || preferred(type_category(from[i]), x->types[i]));
    }
    return s;
}

/*
 * Step for unknown arguments: at each such place the category is string if any candidate takes one, else the one all agree
 * on; candidates of another category go, and not preferred ones where a preferred one is there. false: no agreement.
 */
static bool narrow_by_category(Candidates *c, const Oid *from)
{
    char cat[OVERLOAD_ARGS_MAX];
    bool pref[OVERLOAD_ARGS_MAX];
    for (uint32_t i = 0; i < c->n_args; i++) {
        bool conflict = false;
        cat[i] = 0;
        pref[i] = false;
        for (uint32_t k = 0; from[i] == OID_UNKNOWN && k < c->n; k++) {
            const TypeRow *t = type_by_oid(c->v[k].types[i]);
            char here = t != NULL ? t->category : 'X';
            bool here_pref = t != NULL && t->preferred && !takes_domain(&c->v[k], i);
            if (cat[i] == 0) {
                cat[i] = here;
                pref[i] = here_pref;
            } else if (here == cat[i]) {
                pref[i] |= here_pref;
            } else if (here == 'S') {
                cat[i] = 'S';
                pref[i] = here_pref;
            } else if (cat[i] != 'S') {
                conflict = true;
            }
        }
        if (conflict && cat[i] != 'S') {
            return false;
        }
    }
    uint32_t n = 0;
    for (uint32_t k = 0; k < c->n; k++) {
        bool keep = true;
        for (uint32_t i = 0; i < c->n_args && keep; i++) {
            if (from[i] != OID_UNKNOWN) {
                continue;
            }
            const TypeRow *t = type_by_oid(c->v[k].types[i]);
            keep = t != NULL && t->category == cat[i] && (!pref[i] || (t->preferred && !takes_domain(&c->v[k], i)));
        }
        if (keep) {
            Candidate x = c->v[k];
            c->v[k] = c->v[n];
            c->v[n++] = x;
        }
    }
    if (n > 0) {
        c->n = n;
    }
    return true;
}

/* Last step: the known arguments have one type; unknown ones are taken for it too. */
static void assume_same_type(Candidates *c, const Oid *from)
{
    Oid known = OID_UNKNOWN;
    for (uint32_t i = 0; i < c->n_args; i++) {
        if (from[i] == OID_UNKNOWN) {
            continue;
        }
        if (known != OID_UNKNOWN && known != from[i]) {
            return;
        }
        known = from[i];
    }
    if (known == OID_UNKNOWN) {
        return;
    }
    Oid same[OVERLOAD_ARGS_MAX];
    uint32_t found = 0;
    uint32_t which = 0;
    for (uint32_t i = 0; i < c->n_args; i++) {
        same[i] = known;
    }
    for (uint32_t k = 0; k < c->n; k++) {
        if (all_coerce(same, c->v[k].types, c->n_args)) {
            which = k;
            found++;
        }
    }
    if (found == 1) {
        c->v[0] = c->v[which];
        c->n = 1;
    }
}

/* func_select_candidate: leaves one candidate, or several when the call is ambiguous. */
static void select_candidate(Candidates *c, const Oid *from)
{
    bool unknown = false;
    for (uint32_t i = 0; i < c->n_args; i++) {
        unknown |= from[i] == OID_UNKNOWN;
    }
    keep_best(c, score_exact, from);
    if (c->n > 1) {
        keep_best(c, score_preferred, from);
    }
    if (c->n > 1 && unknown) {
        (void)narrow_by_category(c, from);
        if (c->n > 1) {
            assume_same_type(c, from);
        }
    }
}

/* One that is declared for the arguments' domains comes before one for their base types, which `from` has. */
static const Candidate *exact_candidate(const Candidates *c, const Oid *from)
{
    const Candidate *of_base = NULL;
    for (const Candidate *x = c->v; x < c->v + c->n; x++) {
        if (memcmp(x->types, from, c->n_args * sizeof *from) != 0) {
            continue;
        }
        bool is_exact = true, fits = true;
        for (uint32_t i = 0; i < c->n_args; i++) {
            /* A literal beside an operator's other operand is first tried as of that one's domain. */
            const bool is_literal = c->args[i]->type.oid == OID_UNKNOWN && from[i] != OID_UNKNOWN;
            const ValueType *given = &c->args[is_literal ? c->n_args - 1 - i : i]->type;
            const bool same = declared_type(x, i) == (given->oid == from[i] ? type_declared(given) : from[i]);
            is_exact &= same;
            fits &= same || declared_type(x, i) == from[i];
        }
        if (is_exact) {
            return x;
        }
        of_base = of_base == NULL && fits ? x : of_base;
    }
    return of_base;
}

/* ---- operators ---- */

enum { OPERATORS_MAX = 128 }; /* built-in ones of one name */

static Status add_operator(Candidates *c, const OperRow *o, uint32_t place)
{
    const bool prefix = c->n_args == 1;
    const UserOperator *u = user_operator(o);
    if ((o->left == 0) != prefix) {
        return ST_OK;
    }
    Candidate *x = &c->v[c->n];
    x->fn = NULL;
    x->oper = o;
    x->declared = NULL;
    x->place = place;
    x->spread = x->is_ambiguous = false;
    x->types[0] = prefix ? o->right : o->left;
    x->types[1] = o->right;
    if (u != NULL) {
        const Oid declared[] = {type_declared(prefix ? &u->right : &u->left), type_declared(&u->right)};
        x->declared = arena_copy(c->coercer->b.arena, declared, sizeof declared);
        TRY(x->declared != NULL ? ST_OK : ctx_nomem(c->coercer->b.cx, sizeof declared));
    }
    if (o->oid >= OID_FIRST_NORMAL) {
        add_candidate(c);
    } else {
        c->n++;
    }
    return ST_OK;
}

/* c->v has room for the built-in ones. */
static Status gather_operators(const char *name, Oid left, Oid right, Candidates *c)
{
    Visible visible;
    uint32_t first = 0;
    TRY(overload_visible_operators(c->coercer, name, left, right, &visible));
    const uint32_t n = visible.built_in_place != PLACE_NOWHERE ? oper_by_name(str_from(name), &first) : 0;
    if (n + visible.n > OPERATORS_MAX) {
        c->v = arena_alloc(c->coercer->b.arena, (n + visible.n) * sizeof *c->v);
        TRY(c->v != NULL ? ST_OK : ctx_nomem(c->coercer->b.cx, n * sizeof *c->v));
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(add_operator(c, &oper_rows[oper_name_index[first + i]], visible.built_in_place));
    }
    for (uint32_t i = 0; i < visible.n; i++) {
        TRY(add_operator(c, visible.rows[i].oper, visible.rows[i].place));
    }
    return ST_OK;
}

/* For a domain over a composite type, an operator on that type comes before the built-in one on records. */
static Status prefer_base_composites(const Candidates *c, const Oid *from, const Candidate **io_chosen)
{
    Expr bases[2] = {*c->args[0], *c->args[c->n_args - 1]};
    Candidates of_bases = *c;
    of_bases.args = (const Expr *[]){&bases[0], &bases[1]};
    for (Expr *e = bases; e < bases + 2; e++) {
        if (type_is_composite(&e->type)) {
            TRY(catalog_below_domains(c->coercer->b.cx, c->coercer->view, e->type.domain, &e->type.domain));
        }
    }
    *io_chosen = exact_candidate(&of_bases, from);
    return ST_OK;
}

/* ST_NOT_FOUND if there is none. */
static Status choose_operator(const Coercer *coercer, const char *name, const Expr *const *operands, OperChoice *out)
{
    const bool prefix = operands[0] == NULL;
    const Oid left = prefix ? 0 : operands[0]->type.oid, right = operands[1]->type.oid;
    Error *err = coercer->b.cx->err;
    Candidate room[OPERATORS_MAX];
    Candidates c = {.v = room, .n_args = prefix ? 1 : 2, .coercer = coercer, .args = operands + prefix};
    TRY(gather_operators(name, left, right, &c));
    Oid from[2] = {prefix ? right : left, right};
    /* A literal beside a known type: first try it as of that type (binary_oper_exact). */
    Oid exact[2] = {from[0], from[1]};
    if (!prefix && exact[0] == OID_UNKNOWN) {
        exact[0] = exact[1];
    } else if (!prefix && exact[1] == OID_UNKNOWN) {
        exact[1] = exact[0];
    }
    const Candidate *x = exact_candidate(&c, exact);
    TRY(x != NULL && x->declared == NULL && (exact[0] == OID_RECORD || exact[1] == OID_RECORD)
            ? prefer_base_composites(&c, exact, &x)
            : ST_OK);
    if (x == NULL) {
        TRY(keep_coercible(&c, from));
        if (c.n > 1) {
            select_candidate(&c, from);
        }
        if (c.n != 1) {
            return c.n == 0 ? ST_NOT_FOUND : err_set(err, ST_AMBIGUOUS_FUNCTION, "ambiguous");
        }
        x = &c.v[0];
    }
    Oid params[2] = {x->types[0], x->types[1]};
    Oid result;
    if (!overload_polymorphic(from, params, c.n_args, x->oper->result, &result)) {
        return ST_NOT_FOUND;
    }
    *out = (OperChoice){
        .oper = x->oper, .left = prefix ? 0 : params[0], .right = params[prefix ? 0 : 1], .result = result};
    return ST_OK;
}

static Status no_operator(const Coercer *c, Status st, const char *name, Oid left, Oid right, int32_t location)
{
    Error *err = c->b.cx->err;
    bool ambiguous = st == ST_AMBIGUOUS_FUNCTION;
    err_clear(err);
    st = ambiguous ? ST_AMBIGUOUS_FUNCTION : ST_UNDEFINED_FUNCTION;
    st = err_set(err, st, ambiguous ? "operator is not unique: %s%s%s %s" : "operator does not exist: %s%s%s %s",
                 left != 0 ? type_text(left).s : "", left != 0 ? " " : "", name, type_text(right).s);
    if (ambiguous) {
        err_hint(err, "Could not choose a best candidate operator. You might need to add explicit type casts.");
    } else if (left != 0) {
        err_hint(err,
                 "No operator matches the given name and argument types. You might need to add explicit type casts.");
    } else {
        err_hint(err,
                 "No operator matches the given name and argument type. You might need to add an explicit type cast.");
    }
    err_position(err, location + 1);
    return st;
}

Status overload_operator(const Coercer *c, const char *name, const Expr *left, const Expr *right, int32_t location,
                         OperChoice *out)
{
    const Expr *const operands[] = {left, right};
    const Status st = choose_operator(c, name, operands, out);
    if (st == ST_OK && user_operator(out->oper) != NULL) {
        return overload_user_operator(c, left, right, out);
    }
    return st != ST_NOT_FOUND && st != ST_AMBIGUOUS_FUNCTION
 ? st
                       : no_operator(c, st, name, left != NULL ? type_declared(&left->type) : 0,
                                     type_declared(&right->type), location);
}

Status overload_literal_composite(const Coercer *c, const FnRow *fn, const Expr *const *args, uint32_t n, ValueType *io)
{
    /* As in PostgreSQL, a parameter that is declared as record takes no type from the others. */
    const bool declared = fn->nargs > 0 && fn->args[0] == OID_RECORD;
    return declared ? ST_OK : coerce_shared_composite(c, args, n, io->oid, &io->domain);
}

Status bind_operator(const Coercer *c, const char *name, const Expr *left, const Expr *right, int32_t location,
                     const Expr **out)
{
    enum { PROC_TEXT_ANY_CAT = 2003, PROC_ANY_TEXT_CAT };
    OperChoice choice;
    Status st = overload_operator(c, name, left, right, location, &choice);
    if (st == ST_OK && user_operator(choice.oper) != NULL) {
        return overload_call_user_operator(c, choice.oper, left, right, location, out);
    }
    const Expr *args[2] = {left, right};
    if (st == ST_OK && (choice.oper->fn == PROC_TEXT_ANY_CAT || choice.oper->fn == PROC_ANY_TEXT_CAT)) {
        const bool is_right = choice.oper->fn == PROC_TEXT_ANY_CAT;
        TRY(coerce_for_output(c, &args[is_right]));
        if (args[0] != left || args[1] != right) {
            return bind_operator(c, name, args[0], args[1], location, out);
        }
    }
    for (unsigned i = left == NULL; i < 2 && st == ST_OK; i++) {
        ValueType to;
        st = value_type(i == 0 ? choice.left : choice.right, -1, c->b.cx->err, &to);
        if (st == ST_OK && args[i]->type.oid != to.oid) {
            st = overload_literal_composite(c, fn_by_oid(choice.oper->fn), args + (left == NULL), 1 + (left != NULL),
                                            &to);
        }
        if (st == ST_OK && args[i]->type.oid != to.oid) {
            st = coerce_expr(c, args[i], &to, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, args[i]->location, &args[i]);
            ASSERT(st != ST_NOT_FOUND); /* the choice was made among operators that take it */
        }
    }
    if (st != ST_OK) {
        return st;
    }
    bool conflict;
    Oid collation = bind_collation(left != NULL ? args : args + 1, left != NULL ? 2 : 1, choice.result, &conflict);
    st = expr_operator(&c->b, choice.oper, args[0], args[1], choice.result, collation, location, out);
    return st == ST_OK && left != NULL ? coerce_keep_composite(c, args, 2, out) : st;
}

Oid bind_collation(const Expr *const *args, uint32_t n, Oid result_type, bool *out_conflict)
{
    Oid collation = 0;
    bool is_explicit = false;
    *out_conflict = false;
    for (uint32_t i = 0; i < n; i++) {
        Oid mine = args[i]->type.collation;
        bool mine_explicit = args[i]->kind == EXPR_COLLATE;
        if (mine == 0 || (is_explicit && !mine_explicit)) {
            continue;
        }
        if (mine_explicit && !is_explicit) {
            collation = mine;
            is_explicit = true;
            *out_conflict = false;
        } else if (collation == 0 || collation == COLLATION_DEFAULT) {
            collation = mine;
        } else if (mine != collation && mine != COLLATION_DEFAULT) {
            *out_conflict = true;
        }
    }
    if (collation == 0) {
        const TypeRow *t = type_by_oid(result_type);
        collation = t != NULL ? t->collation : 0;
    }
    return *out_conflict ? 0 : collation;
}

/* ---- functions ---- */

/* The candidate for a function row and so many arguments by position; false: it does not take them. */
static bool function_candidate(const FnRow *fn, const CallArgs *call, Candidate *out)
{
    *out = (Candidate){.fn = fn};
    bool can_spread = fn->variadic != 0 && !call->variadic;
    uint32_t required = fn->nargs - fn->ndefaults;
    if (call->n <= fn->nargs && call->n >= required && !(can_spread && call->n == fn->nargs)) {
        if (call->n > 0) { /* a function without parameters has no list of them */
            memcpy(out->types, fn->args, call->n * sizeof *out->types);
        }
        out->n_fixed = call->n;
        return true;
    }
    if (!can_spread || call->n < fn->nargs) {
        return false;
    }
    out->spread = true;
    out->n_fixed = fn->nargs - 1u;
    memcpy(out->types, fn->args, out->n_fixed * sizeof *out->types);
    for (uint32_t i = out->n_fixed; i < call->n; i++) {
        out->types[i] = fn->variadic;
    }
    return true;
}

/* pg_proc is that of PostgreSQL 15, which lacks these names. A form with fewer arguments has the first ones. */
static const char *built_in_parameter_names(const FnRow *fn)
{
    static const struct {
        const char *function, *names;
    } added[] = {{"regexp_count", "string,pattern,start,flags"},
                 {"regexp_instr", "string,pattern,start,N,endoption,flags,subexpr"},
                 {"regexp_like", "string,pattern,flags"},
                 {"regexp_match", "string,pattern,flags"},
                 {"regexp_matches", "string,pattern,flags"},
                 {"regexp_replace", "string,pattern,replacement,start,N,flags"},
                 {"regexp_split_to_array", "string,pattern,flags"},
                 {"regexp_split_to_table", "string,pattern,flags"},
                 {"regexp_substr", "string,pattern,start,N,flags,subexpr"}};
    if (strcmp(fn->name, "regexp_replace") == 0 && fn->nargs == 4 && fn->args[3] == OID_TEXT) {
        return "string,pattern,replacement,flags";
    }
    for (size_t i = 0; i < ARRAY_LEN(added); i++) {
        if (strcmp(fn->name, added[i].function) == 0) {
            return added[i].names;
        }
    }
    return fn->arg_names;
}

int overload_parameter_named(const FnRow *fn, const char *name)
{
    const UserFn *u = user_fn(fn);
    for (int i = 0; u != NULL && i < fn->nargs; i++) {
        if (u->args[i].name != NULL && strcmp(u->args[i].name, name) == 0) {
            return i;
        }
    }
    size_t len = strlen(name);
    int at = 0;
    for (const char *p = u == NULL ? built_in_parameter_names(fn) : NULL; p != NULL && *p != 0; at++) {
        const char *end = strchr(p, ',');
        size_t n = end != NULL ? (size_t)(end - p) : strlen(p);
        if (n == len && memcmp(p, name, n) == 0) {
            return at;
        }
        p = end != NULL ? end + 1 : NULL;
    }
    return -1;
}

/* Named arguments in the order of the function's parameters; NULL where a default is to stand. */
static bool order_named(const FnRow *fn, const CallArgs *call, CallArgs *out)
{
    bool set[OVERLOAD_ARGS_MAX] = {false};
    uint32_t n = 0;
    *out = *call;
    for (uint32_t i = 0; i < call->n; i++) {
        int at = call->names[i] != NULL ? overload_parameter_named(fn, call->names[i]) : (int)i;
        if (at < 0 || (uint32_t)at >= fn->nargs || set[at]) {
            return false;
        }
        set[at] = true;
        n = n > (uint32_t)at ? n : (uint32_t)at + 1;
        out->args[at] = call->args[i];
    }
    for (uint32_t i = 0; i < n; i++) {
        if (!set[i] && i + fn->ndefaults < fn->nargs) {
            return false;
        }
        out->args[i] = set[i] ? out->args[i] : NULL;
        out->names[i] = NULL;
    }
    out->n = n;
    return true;
}

static bool has_names(const CallArgs *call)
{
    for (uint32_t i = 0; i < call->n; i++) {
        if (call->names[i] != NULL) {
            return true;
        }
    }
    return false;
}

/* The candidate's types are in the order of the call. */
static bool named_candidate(const FnRow *fn, const CallArgs *call, Candidate *out)
{
    CallArgs ordered;
    *out = (Candidate){.fn = fn, .n_fixed = call->n};
    if (!order_named(fn, call, &ordered) || ordered.n + fn->ndefaults < fn->nargs ||
        (fn->variadic != 0 && !call->variadic && ordered.n == fn->nargs)) {
        return false;
    }
    for (uint32_t i = 0; i < call->n; i++) {
        out->types[i] = fn->args[call->names[i] != NULL ? overload_parameter_named(fn, call->names[i]) : (int)i];
    }
    return true;
}

static Status note_declared(const Coercer *c, const CallArgs *call, Candidate *io)
{
    const UserFn *u = user_fn(io->fn);
    Oid *declared = ARENA_ARRAY(c->b.arena, Oid, call->n + 1U);
    if (declared == NULL) {
        return ctx_nomem(c->b.cx, call->n * sizeof *declared);
    }
    for (uint32_t i = 0; i < call->n; i++) {
        const int at = call->names[i] != NULL ? overload_parameter_named(io->fn, call->names[i]) : (int)i;
        declared[i] = i < io->n_fixed ? type_declared(&u->args[at].type) : io->types[i];
    }
    io->declared = declared;
    return ST_OK;
}

static Status add_function(Candidates *c, const FnRow *fn, uint32_t place, const CallArgs *call)
{
    Candidate *x = &c->v[c->n];
    if (!(has_names(call) ? named_candidate : function_candidate)(fn, call, x)) {
        return ST_OK;
    }
    x->place = place;
    TRY(user_fn(fn) != NULL ? note_declared(c->coercer, call, x) : ST_OK);
    if (fn->oid >= OID_FIRST_NORMAL || (x->spread && builtin_gives_way(fn->oid))) { /* No other can be hidden. */
        add_candidate(c);
    } else {
        c->n++;
    }
    return ST_OK;
}

/* Fails if no schema has a function of this name, and an installed extension omits it. */
static Status refuse_omitted(const Coercer *c, const char *qualified_name, int32_t location)
{
    const char *dot = strrchr(qualified_name, '.'), *name = dot != NULL ? dot + 1 : qualified_name;
    const Extension *x = c->view != NULL ? extension_omitting(name) : NULL;
    const FnRow *installed = NULL;
    CatCandidates anywhere = {0};
    if (x == NULL || x->format < 6 || x->n_functions == 0) { /* Programs may rely on the 42883 of older extensions. */
        return ST_OK;
    }
    TRY(catalog_routine(c->b.cx, c->view, x->functions[0].oid, &installed));
    TRY(catalog_routines_named(c->b.cx, c->view, ANY_SCHEMA, str_from(name), &anywhere));
    if (installed == NULL || anywhere.n > 0) {
        return ST_OK;
    }
    const Status st = bind_error(c->param_arg, location, ST_FEATURE_NOT_SUPPORTED,
                                 "function %s is not supported by RustDB's extension \"%s\"", name, x->name);
    if (extension_supplements(extension_function_named(name))) {
        err_hint(c->b.cx->err, "The extension was created by an earlier release. ALTER EXTENSION %s UPDATE adds it.", x->name);
    }
    return st;
}

static Status no_function(const Coercer *c, bool ambiguous, const char *name, const CallArgs *call)
{
    StrBuf sb;
    TRY(refuse_omitted(c, name, call->location));
    strbuf_init(&sb, c->b.cx->budget);
    for (uint32_t i = 0; i < call->n; i++) {
        if (call->args[i] == NULL) {
            continue; /* left to its default */
        }
        if (call->names[i] != NULL) {
            strbuf_printf(&sb, "%s => ", call->names[i]);
        }
        strbuf_printf(&sb, "%s%s", type_text(type_declared(&call->args[i]->type)).s, i + 1 < call->n ? ", " : "");
    }
    const char *what = call->is_procedure ? "procedure" : "function";
    Status st = ambiguous ? ST_AMBIGUOUS_FUNCTION : ST_UNDEFINED_FUNCTION;
    st = err_set(c->b.cx->err, st, "%s %s(%s) %s", what, name, sb.p, ambiguous ? "is not unique" : "does not exist");
    err_hint(c->b.cx->err,
             ambiguous ? "Could not choose a best candidate %s. You might need to add explicit type casts."
                       : "No %s matches the given name and argument types. You might need to add explicit type casts.",
             what);
    err_position(c->b.cx->err, call->location + 1);
    strbuf_done(&sb);
    return st;
}

/*
 * A call of one argument whose name is a type's is a cast, when the types coerce without a function (or from or to text)
 * and no function fits exactly: int4('5'), text(5).
 */
static bool is_cast_call(const Coercer *c, const char *name, const CallArgs *call, Oid *out_type)
{
    if (call->n != 1 || call->names[0] != NULL || call->variadic) {
        return false;
    }
    const TypeRow *t = call->named_type != NULL ? type_by_oid(call->named_type->oid) : type_by_name(str_from(name));
    if (t == NULL || t->kind == 'p') {
        return false;
    }
    const Oid from = call->args[0]->type.oid, to = call->named_type != NULL ? call->named_type->oid : t->oid;
    const CastRow *row = cast_find(from, to);
    bool relabel = from == to || (row != NULL && row->method == 'b');
    bool through_text = row == NULL && (type_category(from) == 'S' || (t->category == 'S' && from != OID_RECORD));
    *out_type = to;
    const bool literal = from == OID_UNKNOWN && (call->args[0]->kind != EXPR_PARAM || c->params_are_literals);
    return literal || relabel || through_text;
}

/* A default fits, whatever its type. */
static void given_types(const CallArgs *call, Oid *out)
{
    for (uint32_t i = 0; i < call->n; i++) {
        out[i] = call->args[i] != NULL ? call->args[i]->type.oid : OID_UNKNOWN;
    }
}

static Status choose(const Coercer *c, const char *name, CallArgs *call, Candidates *cand, Candidate *out_best,
                     bool *out_cast, Oid *out_type)
{
    Oid from[OVERLOAD_ARGS_MAX] = {0};
    given_types(call, from);
    *out_cast = false;
    const Candidate *exact = exact_candidate(cand, from);
    if (exact != NULL) {
        *out_best = *exact;
        return exact->is_ambiguous ? no_function(c, true, name, call) : ST_OK;
    }
    if (is_cast_call(c, name, call, out_type)) {
        *out_cast = true;
        return ST_OK;
    }
    TRY(keep_coercible(cand, from));
    if (cand->n > 1) {
        select_candidate(cand, from);
    }
    if (cand->n != 1 || cand->v[0].is_ambiguous) {
        return no_function(c, cand->n > 0, name, call);
    }
    *out_best = cand->v[0];
    return ST_OK;
}

static Status finish(const Coercer *c, const char *name, const CallArgs *call, const Candidate *x, Overload *out)
{
    Oid from[OVERLOAD_ARGS_MAX];
    given_types(call, from);
    *out = (Overload){.fn = x->fn, .n_given = call->n, .n = call->n, .spread = x->spread, .n_fixed = x->n_fixed};
    memcpy(out->params, x->types, call->n * sizeof *out->params);
    if (overload_undetermined(from, out->params, call->n)) {
        return err_set(c->b.cx->err, ST_DATATYPE_MISMATCH,
                       "could not determine polymorphic type because input has type unknown");
    }
    if (overload_needs_element(from, out->params, call->n, x->fn->kind == 'a', x->fn->rettype)) {
        return err_set(c->b.cx->err, ST_DATATYPE_MISMATCH, "cannot determine element type of \"anyarray\" argument");
    }
    if (!overload_polymorphic(from, out->params, call->n, x->fn->rettype, &out->result)) {
        return no_function(c, false, name, call);
    }
    for (uint32_t i = call->n; !x->spread && i < x->fn->nargs; i++) {
        out->params[out->n++] = x->fn->args[i];
    }
    return ST_OK;
}

/* For a client of PostgreSQL 15 the newer functions do not compete with one of a user that can take the arguments. */
static Status drop_newer(const Coercer *c, const CallArgs *call, Candidates *io)
{
    Oid from[OVERLOAD_ARGS_MAX] = {0};
    uint32_t n_older = 0;
    for (uint32_t i = 0; i < io->n; i++) {
        n_older += !builtin_gives_way(io->v[i].fn->oid);
    }
    if (call->visible.n == 0 || n_older == io->n || (c->facts != NULL && c->facts->postgres_version > 15)) {
        return ST_OK;
    }
    Candidates older = *io;
    older.v = ARENA_ARRAY(c->b.arena, Candidate, n_older + 1u);
    older.n = 0;
    if (older.v == NULL) {
        return ctx_nomem(c->b.cx, n_older * sizeof *older.v);
    }
    for (uint32_t i = 0; i < io->n; i++) {
        if (!builtin_gives_way(io->v[i].fn->oid)) {
            older.v[older.n++] = io->v[i];
        }
    }
    given_types(call, from);
    TRY(keep_coercible(&older, from));
    *io = older.n > 0 ? older : *io;
    return ST_OK;
}

Status overload_function(const Coercer *c, const char *name, CallArgs *call, Overload *out)
{
    const Visible *visible = &call->visible;
    uint32_t first = 0;
    uint32_t first_added = 0;
    const uint32_t n = visible->built_in_place != PLACE_NOWHERE ? fn_by_name(str_from(name), &first) : 0;
    const uint32_t n_added = n > 0 ? fn_added_overloads(first, &first_added) : 0;
    Candidates cand = {.v = arena_alloc(c->b.arena, (n + n_added + visible->n + 1u) * sizeof *cand.v),
                       .n_args = call->n,
                       .coercer = c,
                       .args = call->args};
    if (cand.v == NULL) {
        return ctx_nomem(c->b.cx, n * sizeof *cand.v);
    }
    for (uint32_t i = 0; i < n + n_added; i++) {
        const FnRow *fn = &fn_rows[fn_name_index[i < n ? first + i : first_added + i - n]];
        /* A function that a user has made for want of a newer built-in one keeps its calls. */
        const uint32_t place = builtin_gives_way(fn->oid) ? PLACE_NOWHERE - 1 : visible->built_in_place;
        TRY(fn_is_syntax(fn->oid) ? ST_OK : add_function(&cand, fn, place, call));
    }
    for (uint32_t i = 0; i < visible->n; i++) {
        TRY(add_function(&cand, visible->rows[i].fn, visible->rows[i].place, call));
    }
    Candidate best = {0};
    bool cast = false;
    Oid type = 0;
    TRY(drop_newer(c, call, &cand));
    TRY(choose(c, name, call, &cand, &best, &cast, &type));
    if (cast) {
        *out = (Overload){.cast_to = type, .result = type, .n = 1, .n_given = 1};
        return ST_OK;
    }
    if (user_fn(best.fn) != NULL) {
        *out = (Overload){.fn = best.fn, .spread = best.spread};
        return ST_OK;
    }
    if (has_names(call)) {
        const CallArgs written = *call;
        const bool fits = order_named(best.fn, &written, call) && function_candidate(best.fn, call, &best);
        ASSERT(fits);
    }
    return finish(c, name, call, &best, out);
}
