/*
 * plan/shard/spread.c: what is known of where rows are: key columns, and values that pin them to a group.
 *
 * Pins come only from strict equalities. So under a NULL pin no group has a row of the table, and any group gives the right answer.
 */
#include "plan/shard/cutter.h"
#include "types/text/collator.h"

static Spread in_group(const Cutter *c, const CatRelation *rel, GroupId group)
{
    return group == c->options->here ? (Spread){.site = SITE_COORDINATOR}
                                     : (Spread){.site = SITE_GROUP, .group = group, .relation = rel};
}

Spread spread_of_table(const Cutter *c, const CatRelation *rel)
{
    if (cat_is_reference(rel)) {
        return (Spread){.site = SITE_ANY};
    }
    if (!cat_is_distributed(rel)) {
        return in_group(c, rel, cat_is_home_table(rel) ? GROUP_HOME : c->options->here);
    }
    const GroupList *groups = &colocation_of(rel)->groups;
    return groups->n == 1 ? in_group(c, rel, groups->v[0])
                          : (Spread){.site = SITE_SHARDS, .relation = rel, .is_divided = true};
}

Spread spread_of_target(const Cutter *c, const CatRelation *rel)
{
    return cat_is_reference(rel) && c->options->here != GROUP_HOME ? in_group(c, rel, GROUP_HOME)
                                                                   : spread_of_table(c, rel);
}

bool spread_same_shards(const Spread *a, const Spread *b)
{
    return a->site == SITE_SHARDS && b->site == SITE_SHARDS &&
           colocation_of(a->relation)->id == colocation_of(b->relation)->id;
}

/*
 * It keeps one pin. Two may name different groups, and then both give rows: but what is put beside the part by one pin is right only in that pin's
 * group. An outer column is kept first, because the part can run beside that column's rows.
 */
Status spread_undivide(Cutter *c, Spread *s)
{
    ASSERT(spread_is_single(s)); /* S1 */
    const Pin *kept = s->pins;
    for (const Pin *pin = s->pins; pin != NULL; pin = pin->next) {
        if (kept->value->kind != EXPR_COLUMN) {
            kept = pin;
        }
    }
    s->is_divided = false;
    s->list = NULL;
    s->driver = NULL;
    s->pins = NULL;
    return kept != NULL ? spread_add_pin(c, s, kept->value) : ST_OK;
}

/* ---- keys ---- */

static bool keeps_shard(const Expr *e)
{
    if (e->nargs != 1 || !shard_types_agree(e->type.oid, e->args[0]->type.oid) ||
        !collator_is_deterministic(e->type.collator)) {
        return false;
    }
    if (e->kind != EXPR_CALL) {
        return e->kind == EXPR_COLLATE;
    }
    const bool is_cast = e->op == EXPR_FORM_CAST_IMPLICIT || e->op == EXPR_FORM_CAST_EXPLICIT;
    return e->u.call->relabel || e->op == EXPR_FORM_REP || (is_cast && shard_key_family(e->type.oid) == OID_INT8);
}

const Expr *key_operand(const Expr *e)
{
    while (keeps_shard(e)) {
        e = e->args[0];
    }
    return e;
}

const Key *spread_key(const Spread *s, const Expr *e)
{
    e = key_operand(e);
    const Key *k = e->kind == EXPR_COLUMN && collator_is_deterministic(e->type.collator) ? s->keys : NULL;
    while (k != NULL && k->id != e->u.column) {
        k = k->next;
    }
    return k;
}

/* It hides an earlier entry for the same column. */
Status spread_add_key(Cutter *c, Spread *s, Key key)
{
    key.next = s->keys;
    s->keys = arena_copy(c->p.b.arena, &key, sizeof key);
    return s->keys != NULL ? ST_OK : plan_nomem(&c->p);
}

Status spread_add_pin(Cutter *c, Spread *s, const Expr *value)
{
    const Pin pin = {s->pins, value};
    s->pins = arena_copy(c->p.b.arena, &pin, sizeof pin);
    return s->pins != NULL ? ST_OK : plan_nomem(&c->p);
}

Status spread_rename(Cutter *c, Spread *s, const LogicalExprs *exprs, const LogicalColumns *columns)
{
    const Spread before = *s;
    s->keys = NULL;
    for (uint32_t i = 0; i < exprs->n; i++) {
        const Key *k = spread_key(&before, exprs->v[i]);
        TRY(k != NULL ? spread_add_key(c, s, (Key){NULL, columns->v[i].id, k->is_exact, k->not_null}) : ST_OK);
    }
    return ST_OK;
}

bool spread_has_exact_key(const Spread *s, const LogicalExprs *exprs)
{
    for (uint32_t i = 0; i < exprs->n; i++) {
        const Key *k = spread_key(s, exprs->v[i]);
        if (k != NULL && k->is_exact) {
            return true;
        }
    }
    return false;
}

/* ---- equality ---- */

bool is_key_operator(Oid oper, const ValueType *a, const ValueType *b)
{
    const OperRow *op = oper_by_oid(oper);
    return op != NULL && op->can_hash && strcmp(op->name, "=") == 0 && shard_types_agree(a->oid, b->oid) &&
           collator_is_deterministic(a->collator) && collator_is_deterministic(b->collator);
}

bool is_key_equality(const Expr *e)
{
    return e->kind == EXPR_CALL && e->nargs == 2 &&
           is_key_operator(e->u.call->oper, &e->args[0]->type, &e->args[1]->type);
}

static Status as_operand(Cutter *c, const Expr **io)
{
    ValueType text = value_type_of(OID_TEXT);
    type_copy_collation(&text, &(*io)->type);
    return (*io)->type.oid == OID_VARCHAR ? expr_cast(&c->p.b, *io, &text, EXPR_FORM_CAST_IMPLICIT, false, -1, io)
                                          : ST_OK;
}

Status key_equality(Cutter *c, const Expr *a, const Expr *b, bool null_is_equal, const Expr **out)
{
    enum { STRATEGY_EQUAL = 3 };
    const Oid left = opclass_type(a->type.oid), right = opclass_type(b->type.oid);
    const OpclassRow *opclass = opclass_default(left, METHOD_BTREE);
    const OperRow *op =
        opclass != NULL ? oper_by_oid(amop_operator(opclass->family, left, right, STRATEGY_EQUAL)) : NULL;
    *out = NULL;
    if (op == NULL) {
        return ST_OK;
    }
    TRY(as_operand(c, &a));
    TRY(as_operand(c, &b));
    return null_is_equal ? expr_distinct(&c->p.b, op, a, b, true, -1, out)
                         : expr_operator(&c->p.b, op, a, b, OID_BOOL, 0, -1, out);
}

/* ---- what conditions say ---- */

typedef struct Repeating {
    const Cutter *c;
    bool is_same;
} Repeating;

static ExprVisit find_hoisted_once(void *arg, const Expr *e)
{
    Repeating *r = arg;
    r->is_same &=
        !expr_is_hoisted(e) || !(r->c->hoisted.v[e->u.number]->facts & (EXPR_HAS_SUBLINK | EXPR_HAS_VOLATILE));
    return EXPR_DESCEND;
}

/*
 * Will the coordinator compute the same value for this as the group does? A hoisted subquery might choose another row the second time, unless it
 * is the fragment's very parameter.
 */
static Status is_value(Cutter *c, const Part *part, const Expr *e, bool *out)
{
    Named named;
    Repeating r = {c, !(e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK))};
    TRY(tree_names(c, e, &part->tree->columns, &named));
    TRY(expr_is_hoisted(e) ? ST_OK : expr_walk(e, find_hoisted_once, &r, c->p.cx->err));
    *out = r.is_same && !named.own;
    return ST_OK;
}

/* *out: the value that the condition says a key is equal to, or NULL. */
static Status pinning_value(Cutter *c, const Part *part, const Expr *cond, const Expr **out)
{
    *out = NULL;
    for (uint32_t side = 0; side < 2 && is_key_equality(cond) && *out == NULL; side++) {
        const Expr *other = key_operand(cond->args[1 - side]);
        bool yes = false;
        TRY(spread_key(&part->spread, cond->args[side]) != NULL ? is_value(c, part, other, &yes) : ST_OK);
        *out = yes ? other : NULL;
    }
    return ST_OK;
}

static Status learn_equality(Cutter *c, Part *part, const Expr *cond)
{
    Spread *s = &part->spread;
    const Expr *value;
    TRY(pinning_value(c, part, cond, &value));
    TRY(value != NULL && s->is_divided ? spread_add_pin(c, s, value) : ST_OK);
    if (spread_key(s, cond->args[0]) == NULL && spread_key(s, cond->args[1]) == NULL) {
        return ST_OK;
    }
    for (uint32_t side = 0; side < 2; side++) {
        const Expr *e = key_operand(cond->args[side]);
        if (e->kind == EXPR_COLUMN && columns_find(&part->tree->columns, e->u.column) != NO_COLUMN) {
            TRY(spread_add_key(c, s, (Key){NULL, e->u.column, true, true}));
        }
    }
    return ST_OK;
}

static Status learn_list(Cutter *c, Part *part, const Expr *cond)
{
    const Expr *array = cond->args[1];
    const Oid element = type_element(array->type.oid);
    if (cond->op != 0 || element == 0 || spread_key(&part->spread, cond->args[0]) == NULL) {
        return ST_OK;
    }
    const ValueType type = type_of_elements(&array->type, element);
    bool yes = false;
    TRY(is_key_operator(cond->u.call->oper, &cond->args[0]->type, &type) ? is_value(c, part, array, &yes) : ST_OK);
    part->spread.list = yes ? array : NULL;
    return ST_OK;
}

/* Derives a list of keys from (k = 1 AND ...) OR (k = 2 AND ...), which is also how IN of rows is bound. */
static Status learn_arms(Cutter *c, Part *part, const Expr *either)
{
    Exprs values = {0};
    for (uint32_t i = 0; i < either->nargs && either->nargs <= EXPR_ARRAY_MAX; i++) {
        const Expr *arm = either->args[i], *value = NULL;
        for (uint32_t k = 0; k < (arm->kind == EXPR_AND ? arm->nargs : 1) && value == NULL; k++) {
            TRY(pinning_value(c, part, arm->kind == EXPR_AND ? arm->args[k] : arm, &value));
        }
        if (value == NULL || expr_is_hoisted(value) || (i > 0 && value->type.oid != values.v[0]->type.oid)) {
            return ST_OK;
        }
        TRY(ADD(c, &values, value));
    }
    const Oid array = values.n > 0 ? type_array(values.v[0]->type.oid) : 0;
    return array != 0 ? expr_array(&c->p.b, array, values.v, values.n, -1, &part->spread.list) : ST_OK;
}

Status spread_learn(Cutter *c, Part *part, const Expr *cond)
{
    Spread *s = &part->spread;
    if (s->site != SITE_SHARDS) {
        return ST_OK;
    }
    if (is_key_equality(cond)) {
        return learn_equality(c, part, cond);
    }
    if (!s->is_divided || s->list != NULL) {
        return ST_OK;
    }
    if (cond->kind == EXPR_SUBLINK && cond->op == EXPR_SUBLINK_ANY) {
        const Sent *sent = sent_of(c, ((const LogicalQuery *)cond->u.sublink->query)->root);
        if (sent != NULL && sent->key != CALL_NO_KEY) {
            s->driver = sent;
        }
    }
    return cond->kind == EXPR_ANY_ALL ? learn_list(c, part, cond)
           : cond->kind == EXPR_OR    ? learn_arms(c, part, cond)
                                      : ST_OK;
}

/* ---- two spreads ---- */

static bool constants_share_group(Cutter *c, const Spread *s, const Expr *a, const Expr *b)
{
    const CatColocation *colocation = colocation_of(s->relation);
    const uint32_t of_a = shard_of_key(&a->type, a->u.value, colocation->n_shards);
    const uint32_t of_b = shard_of_key(&b->type, b->u.value, colocation->n_shards);
    const bool share = colocation->owners[of_a] == colocation->owners[of_b];
    c->split->rests_on_map |= share && of_a != of_b;
    return share;
}

Status spread_common_pin(Cutter *c, const Spread *a, const Spread *b, const Expr **out)
{
    *out = NULL;
    for (const Pin *x = spread_same_shards(a, b) ? a->pins : NULL; x != NULL; x = x->next) {
        for (const Pin *y = b->pins; y != NULL; y = y->next) {
            bool same =
                expr_is_const(x->value) && expr_is_const(y->value) && constants_share_group(c, a, x->value, y->value);
            TRY(same ? ST_OK : expr_equal(x->value, y->value, c->p.cx->err, &same));
            if (same) {
                *out = x->value;
                return ST_OK;
            }
        }
    }
    return ST_OK;
}

Status spread_is_beside(Cutter *c, const Spread *host, const Spread *inner, bool *out)
{
    const Expr *common;
    TRY(spread_common_pin(c, host, inner, &common));
    *out = common != NULL || (host->site == SITE_GROUP && inner->site == SITE_GROUP && host->group == inner->group);
    for (const Pin *pin = spread_same_shards(host, inner) ? inner->pins : NULL; pin != NULL; pin = pin->next) {
        *out |= spread_key(host, pin->value) != NULL;
    }
    return ST_OK;
}
