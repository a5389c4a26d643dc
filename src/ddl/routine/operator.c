/*
 * ddl/routine/operator.c: CREATE OPERATOR, and operators as an object class.
 *
 * Commutators, negators and estimators are recorded for dumps; plans do not use them. An operator that is named as a
 * commutator or negator before it is defined gets a shell: a row without a function, which no expression finds.
 */
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/functions.h"
#include "catalog/upgrade/operators.h"
#include "ddl/routine/routine_ddl.h"

enum { A_LEFT, A_RIGHT, A_FUNCTION, A_COMMUTATOR, A_NEGATOR, A_RESTRICT, A_JOIN, A_HASHES, A_MERGES, A_SORT, A_COUNT };

static const RoutineAttribute ATTRIBUTES[] = {
    {"leftarg", A_LEFT},
    {"rightarg", A_RIGHT},
    {"function", A_FUNCTION},
    {"procedure", A_FUNCTION},
    {"negator", A_NEGATOR},
    {"restrict", A_RESTRICT},
    {"join", A_JOIN},
    {"commutator", A_COMMUTATOR},
    {"hashes", A_HASHES},
    {"merges", A_MERGES},
    {"sort1", A_SORT},
    {"sort2", A_SORT},
    {"ltcmp", A_SORT},
    {"gtcmp", A_SORT},
    {NULL, 0},
};

static Status invalid(Ddl *d, const char *message)
{
    return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "%s", message);
}

/* ---- finding ---- */

static Status find_in(Ddl *d, Oid schema, Str name, Oid left, Oid right, CatRow *out_row)
{
    const HeapValue key[] = {cat_str(name), cat_oid(left), cat_oid(right), cat_oid(schema)};
    return cat_find_one(d->cx, d->v, pg_operator_oprname_l_r_n_index, key, ARRAY_LEN(key), out_row);
}

/* *out_oid is 0 if there is none. */
static Status find(Ddl *d, const AstNames *name, Oid left, Oid right, Oid *out_oid)
{
    const Str own = name->items[name->count - 1];
    CatRow row = {0};
    Oid schema = 0;
    bool missing = false;
    TRY(routine_named_schema(d, name, false, &schema, &missing));
    TRY(schema != 0 ? find_in(d, schema, own, left, right, &row) : ST_OK);
    for (uint32_t i = 0; schema == 0 && row.values == NULL && i < d->v->n_path; i++) {
        TRY(d->v->path[i] != d->v->temp ? find_in(d, d->v->path[i], own, left, right, &row) : ST_OK);
    }
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[pg_operator_oid]) : 0;
    return ST_OK;
}

Status operator_find_named(Ddl *d, const AstNames *name, Oid left, Oid right, Oid *out_oid)
{
    char types[2][TYPE_NAME_BYTES] = {""};
    TRY(find(d, name, left, right, out_oid));
    const char *text = routine_name_text(d, name);
    if (*out_oid != 0 || text == NULL) {
        return text != NULL ? ST_OK : ST_OUT_OF_MEMORY;
    }
    if (left != 0) {
        type_name_text(left, types[0]);
    }
    type_name_text(right, types[1]);
    return ddl_fail(d, -1, ST_UNDEFINED_FUNCTION, "operator does not exist: %s%s%s %s", types[0], left != 0 ? " " : "",
                    text, types[1]);
}

/* ---- CREATE OPERATOR ---- */

static Status begin_row(Ddl *d, const AstNames *name, Oid left, Oid right, HeapValue *out_row)
{
    const Str own = name->items[name->count - 1];
    Oid schema = 0;
    if (own.len == 0 || strspn(own.p, "~!@#^&|`?+-*/%<>=") != own.len) {
        return ddl_fail(d, -1, ST_INVALID_NAME, "\"%s\" is not a valid operator name", own.p);
    }
    TRY(ddl_type_schema(d, name, &schema));
    for (unsigned i = 0; i <= pg_operator_oprjoin; i++) {
        out_row[i] = cat_oid(0);
    }
    out_row[pg_operator_oprname] = cat_str(own);
    out_row[pg_operator_oprnamespace] = cat_oid(schema);
    out_row[pg_operator_oprowner] = cat_oid(d->s->role);
    out_row[pg_operator_oprkind] = cat_char(left != 0 ? 'b' : 'l');
    out_row[pg_operator_oprleft] = cat_oid(left);
    out_row[pg_operator_oprright] = cat_oid(right);
    return ST_OK;
}

static Status record_dependencies(Ddl *d, const HeapValue *row)
{
    const CatAddress self = {CLASS_OPERATOR, cat_get_oid(&row[pg_operator_oid]), 0};
    const CatAddress used[] = {{CLASS_NAMESPACE, cat_get_oid(&row[pg_operator_oprnamespace]), 0},
                               {CLASS_TYPE, cat_get_oid(&row[pg_operator_oprleft]), 0},
                               {CLASS_TYPE, cat_get_oid(&row[pg_operator_oprright]), 0},
                               {CLASS_TYPE, cat_get_oid(&row[pg_operator_oprresult]), 0},
                               {CLASS_FUNCTION, cat_get_oid(&row[pg_operator_oprcode]), 0}};
    TRY(operator_note_new(d->cx, d->v, row));
    return ddl_depends_on_routines(d, self, used, ARRAY_LEN(used));
}

static Status insert(Ddl *d, HeapValue *row)
{
    Oid oid = 0;
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    row[pg_operator_oid] = cat_oid(oid);
    TRY(cat_insert(d->cx, d->v, CAT_pg_operator, row));
    return record_dependencies(d, row);
}

static Status fill_shell(Ddl *d, const CatRow *shell, HeapValue *row)
{
    const Oid oid = cat_get_oid(&shell->values[pg_operator_oid]);
    const Str name = cat_get_str(&row[pg_operator_oprname]);
    if (cat_get_oid(&shell->values[pg_operator_oprcode]) != 0) {
        return ddl_fail(d, -1, ST_DUPLICATE_FUNCTION, "operator %.*s already exists", (int)name.len, name.p);
    }
    TRY(ddl_must_own(d, oid, cat_get_oid(&shell->values[pg_operator_oprowner]), "operator",
                     ddl_text(d, "%.*s", (int)name.len, name.p)));
    row[pg_operator_oid] = cat_oid(oid);
    TRY(cat_update(d->cx, d->v, CAT_pg_operator, shell, row));
    TRY(object_forget_dependencies(d, (CatAddress){CLASS_OPERATOR, oid, 0}));
    return record_dependencies(d, row);
}

/* Sets the column, oprcom or oprnegate, of the operator if it has the value `from`. */
static Status relink(Ddl *d, Oid oper, uint8_t column, Oid from, Oid to)
{
    CatRow row = {0};
    TRY(oper >= OID_FIRST_NORMAL ? object_row(d, &OPERATOR_CLASS, oper, &row) : ST_OK);
    return row.values != NULL && cat_get_oid(&row.values[column]) == from
               ? cat_set(d->cx, d->v, CAT_pg_operator, &row, &(CatSet){column, cat_oid(to)}, 1)
               : ST_OK;
}

static Status link_partner(Ddl *d, const AstDefElem *e, uint8_t column, Oid self, Oid left, Oid right)
{
    HeapValue shell[CAT_COLUMNS_MAX] = {0};
    AstNames name;
    CatRow row;
    Oid other = 0;
    TRY(routine_attribute_name(d, e, &name));
    TRY(find(d, &name, left, right, &other));
    if (other == self && column == pg_operator_oprnegate) {
        return invalid(d, "operator cannot be its own negator or sort operator");
    }
    if (other == 0) {
        TRY(begin_row(d, &name, left, right, shell));
        TRY(insert(d, shell));
        other = cat_get_oid(&shell[pg_operator_oid]);
    }
    TRY(object_row(d, &OPERATOR_CLASS, other, &row));
    TRY(row.values != NULL ? ddl_must_own(d, other, cat_get_oid(&row.values[pg_operator_oprowner]), "operator",
                                          name.items[name.count - 1].p)
                           : ST_OK);
    TRY(relink(d, self, column, 0, other));
    return relink(d, other, column, 0, self);
}

static Status read_operand(Ddl *d, const AstDefElem *e, Oid *out_type)
{
    AstTypeName name;
    *out_type = 0;
    if (e == NULL) {
        return ST_OK;
    }
    TRY(routine_attribute_type(d, e, &name));
    return name.setof ? invalid(d, "SETOF type not allowed for operator argument") : routine_type(d, &name, out_type);
}

static Status read_function(Ddl *d, const AstDefElem *e, const Oid *types, uint32_t n, CatRow *out_row)
{
    AstNames name;
    TRY(routine_attribute_name(d, e, &name));
    TRY(routine_find_named(d, &name, types, n, out_row));
    if (out_row->values[pg_proc_prokind].u8 != 'f' || out_row->values[pg_proc_proretset].u8 != 0) {
        return ddl_unsupported(d, -1, "an operator that is not a plain function of one value");
    }
    TRY(catalog_require_function(d->v->catalog, d->bind.registry, cat_get_oid(&out_row->values[pg_proc_oid]),
                                 d->cx->err));
    return catalog_may_execute(d->cx, d->v, out_row->values);
}

/* Only a truth value of two operands can be joined by; only a truth value be negated or estimated. */
static Status check_attributes(Ddl *d, const AstDefElem *const *given, bool is_binary, bool is_boolean)
{
    static const struct {
        uint8_t slot;
        bool binary, boolean;
        const char *what;
    } needs[] = {{A_COMMUTATOR, true, false, "have commutators"},
                 {A_NEGATOR, false, true, "have negators"},
                 {A_RESTRICT, false, true, "have restriction selectivity"},
                 {A_JOIN, true, true, "have join selectivity"},
                 {A_MERGES, true, true, "merge join"},
                 {A_HASHES, true, true, "hash"}};
    for (size_t i = 0; i < ARRAY_LEN(needs); i++) {
        const bool lacks_operand = needs[i].binary && !is_binary;
        if (given[needs[i].slot] != NULL && (lacks_operand || (needs[i].boolean && !is_boolean))) {
            return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "only %s operators can %s",
                            lacks_operand ? "binary" : "boolean", needs[i].what);
        }
    }
    return ST_OK;
}

static Status read_hints(Ddl *d, const AstDefElem *const *given, HeapValue *io_row)
{
    static const Oid of_restriction[] = {OID_INTERNAL, OID_OID, OID_INTERNAL, OID_INT4};
    static const Oid of_join[] = {OID_INTERNAL, OID_OID, OID_INTERNAL, OID_INT2, OID_INTERNAL};
    bool hashes = io_row[pg_operator_oprcanhash].u8 != 0, merges = io_row[pg_operator_oprcanmerge].u8 != 0;
    CatRow fn;
    if (given[A_RESTRICT] != NULL) {
        TRY(read_function(d, given[A_RESTRICT], of_restriction, ARRAY_LEN(of_restriction), &fn));
        io_row[pg_operator_oprrest] = fn.values[pg_proc_oid];
    }
    if (given[A_JOIN] != NULL) {
        TRY(read_function(d, given[A_JOIN], of_join, ARRAY_LEN(of_join), &fn));
        io_row[pg_operator_oprjoin] = fn.values[pg_proc_oid];
    }
    TRY(given[A_HASHES] != NULL ? ddl_option_bool(d, given[A_HASHES], &hashes) : ST_OK);
    TRY(given[A_MERGES] != NULL ? ddl_option_bool(d, given[A_MERGES], &merges) : ST_OK);
    io_row[pg_operator_oprcanhash] = cat_bool(hashes);
    io_row[pg_operator_oprcanmerge] = cat_bool(merges || given[A_SORT] != NULL);
    return ST_OK;
}

static Status read_operands(Ddl *d, const AstDefElem *const *given, Oid out_types[2])
{
    if (given[A_FUNCTION] == NULL) {
        return invalid(d, "operator function must be specified");
    }
    TRY(read_operand(d, given[A_LEFT], &out_types[0]));
    TRY(read_operand(d, given[A_RIGHT], &out_types[1]));
    if (out_types[1] != 0) {
        return ST_OK;
    }
    if (out_types[0] == 0) {
        return invalid(d, "operator argument types must be specified");
    }
    const Status st = invalid(d, "operator right argument type must be specified");
    err_detail(d->cx->err, "Postfix operators are not supported.");
    return st;
}

Status ddl_create_operator(Ddl *d, const AstDefineStmt *q)
{
    const AstDefElem *given[A_COUNT] = {0};
    HeapValue row[CAT_COLUMNS_MAX] = {0};
    Oid types[2] = {0};
    CatRow fn, old;
    routine_sort_attributes(d, q, ATTRIBUTES, given);
    TRY(read_operands(d, given, types));
    const Oid left = types[0], right = types[1];
    TRY(begin_row(d, &q->name, left, right, row));
    TRY(read_function(d, given[A_FUNCTION], types + (left == 0), left != 0 ? 2 : 1, &fn));
    row[pg_operator_oprcode] = fn.values[pg_proc_oid];
    row[pg_operator_oprresult] = fn.values[pg_proc_prorettype];
    TRY(read_hints(d, given, row));
    TRY(check_attributes(d, given, left != 0, cat_get_oid(&row[pg_operator_oprresult]) == OID_BOOL));
    TRY(find_in(d, cat_get_oid(&row[pg_operator_oprnamespace]), q->name.items[q->name.count - 1], left, right, &old));
    session_types_changed(d->s);
    TRY(old.values != NULL ? fill_shell(d, &old, row) : insert(d, row));
    const Oid oid = cat_get_oid(&row[pg_operator_oid]);
    /* NOLINTNEXTLINE(readability-suspicious-call-argument): a commutator has the operands the other way round */
    TRY(given[A_COMMUTATOR] != NULL ? link_partner(d, given[A_COMMUTATOR], pg_operator_oprcom, oid, right, left)
                                    : ST_OK);
    return given[A_NEGATOR] != NULL ? link_partner(d, given[A_NEGATOR], pg_operator_oprnegate, oid, left, right)
                                    : ST_OK;
}

/* ---- ALTER OPERATOR ---- */

static Status unchangeable(Ddl *d, const AstDefElem *e)
{
    return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION,
                    "operator attribute \"%s\" cannot be changed if it has already been set", e->name.p);
}

/* An estimator that is set to NONE leaves the row at once. */
static Status sort_changes(Ddl *d, const AstList *options, HeapValue *io_row, const AstDefElem **out_given)
{
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        const RoutineAttribute *a = ATTRIBUTES;
        while (a->name != NULL && strcmp(a->name, e->name.p) != 0) {
            a++;
        }
        const bool is_known = a->name != NULL && a->slot != A_SORT;
        if (!is_known || a->slot == A_LEFT || a->slot == A_RIGHT || a->slot == A_FUNCTION) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "operator attribute \"%s\" %s", e->name.p,
                            is_known ? "cannot be changed" : "not recognized");
        }
        out_given[a->slot] = e;
        if (e->arg == NULL && (a->slot == A_RESTRICT || a->slot == A_JOIN)) {
            io_row[a->slot == A_JOIN ? pg_operator_oprjoin : pg_operator_oprrest] = cat_oid(0);
            out_given[a->slot] = NULL;
        }
    }
    return ST_OK;
}

static Status set_partner(Ddl *d, const AstDefElem *e, uint8_t column, const HeapValue *row)
{
    const bool commutes = column == pg_operator_oprcom;
    const Oid left = cat_get_oid(&row[commutes ? pg_operator_oprright : pg_operator_oprleft]);
    const Oid right = cat_get_oid(&row[commutes ? pg_operator_oprleft : pg_operator_oprright]);
    AstNames name;
    Oid other = 0;
    if (e == NULL) {
        return ST_OK;
    }
    TRY(routine_attribute_name(d, e, &name));
    TRY(operator_find_named(d, &name, left, right, &other));
    TRY(cat_get_oid(&row[column]) != 0 && cat_get_oid(&row[column]) != other ? unchangeable(d, e) : ST_OK);
    return link_partner(d, e, column, cat_get_oid(&row[pg_operator_oid]), left, right);
}

Status ddl_alter_operator(Ddl *d, const AstAlterOperatorStmt *q)
{
    const AstDefElem *given[A_COUNT] = {0};
    HeapValue row[pg_operator_oprjoin + 1];
    CatRow old;
    TRY(ddl_require_newest_format(d, "syntax", "ALTER OPERATOR ... SET"));
    TRY(object_open_owned(d, AST_OBJECT_OPERATOR, &q->name->node, false, LOCK_ACCESS_EXCLUSIVE, &old));
    memcpy(row, old.values, sizeof row);
    TRY(sort_changes(d, &q->options, row, given));
    TRY(read_hints(d, given, row));
    TRY(check_attributes(d, given, row[pg_operator_oprkind].u8 == 'b',
                         cat_get_oid(&row[pg_operator_oprresult]) == OID_BOOL));
    if (given[A_HASHES] != NULL && row[pg_operator_oprcanhash].u8 < old.values[pg_operator_oprcanhash].u8) {
        return unchangeable(d, given[A_HASHES]);
    }
    if (given[A_MERGES] != NULL && row[pg_operator_oprcanmerge].u8 < old.values[pg_operator_oprcanmerge].u8) {
        return unchangeable(d, given[A_MERGES]);
    }
    session_types_changed(d->s);
    TRY(cat_update(d->cx, d->v, CAT_pg_operator, &old, row));
    TRY(set_partner(d, given[A_COMMUTATOR], pg_operator_oprcom, row));
    return set_partner(d, given[A_NEGATOR], pg_operator_oprnegate, row);
}

/* ---- the object class ---- */

static Status lookup_operator(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    const AstObjectWithArgs *o = AST_CAST(name, ObjectWithArgs, OBJECT_WITH_ARGS);
    Oid types[2] = {0}, schema = 0;
    bool skipped = false;
    (void)kind;
    *out_oid = 0;
    TRY(routine_named_schema(d, &o->name, missing_ok, &schema, &skipped));
    for (uint32_t i = 0; !skipped && i < 2; i++) {
        if (o->args.items[i] != NULL) {
            TRY(routine_type_or_skip(d, AST_CAST(o->args.items[i], TypeName, TYPE_NAME), missing_ok, &types[i]));
            skipped = types[i] == 0;
        }
    }
    if (skipped) {
        return ST_OK;
    }
    if (!missing_ok) {
        return types[1] != 0 ? operator_find_named(d, &o->name, types[0], types[1], out_oid)
                             : ddl_fail(d, -1, ST_SYNTAX_ERROR, "postfix operators are not supported");
    }
    TRY(find(d, &o->name, types[0], types[1], out_oid));
    const char *text = routine_name_text(d, &o->name);
    if (*out_oid == 0 && text != NULL) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "operator %s does not exist, skipping", text);
    }
    return text != NULL ? ST_OK : ST_OUT_OF_MEMORY;
}

static Status drop_operator(Ddl *d, const HeapValue *row)
{
    const Oid oid = cat_get_oid(&row[pg_operator_oid]);
    TRY(relink(d, cat_get_oid(&row[pg_operator_oprcom]), pg_operator_oprcom, oid, 0));
    return relink(d, cat_get_oid(&row[pg_operator_oprnegate]), pg_operator_oprnegate, oid, 0);
}

const ObjectClass OPERATOR_CLASS = {
    .class_id = CLASS_OPERATOR,
    .table = CAT_pg_operator,
    .by_oid = pg_operator_oid_index,
    .kinds = {AST_OBJECT_OPERATOR},
    .n_kinds = 1,
    .name = pg_operator_oprname,
    .schema = pg_operator_oprnamespace,
    .owner = pg_operator_oprowner,
    .lookup = lookup_operator,
    .invalidate = routine_invalidate,
    .drop = drop_operator,
};
