/*
 * bind/ship/statement.c: a statement as a whole, and its relations (see ship.h).
 *
 * The relations travel first, so the receiver has locked them all before it reads anything that depends on them. From then on
 * a relation is its place in that list.
 */
#include "base/guard.h"
#include "bind/ship/ship_int.h"

enum { COLUMN_IDS_MAX = 1 << 28 };

/* ---- relations ---- */

/* Addresses are even, so the two kinds of key never meet. */
static uint64_t oid_key(Oid oid)
{
    return (uint64_t)oid << 1 | 1;
}

static bool find_relation(const Ship *s, const CatRelation *rel, uint64_t *out_place)
{
    return u64map_get(&s->relation_numbers, (uintptr_t)rel, out_place) ||
           u64map_get(&s->relation_numbers, oid_key(rel->oid), out_place);
}

static bool has_relation(const Ship *s, const CatRelation *rel)
{
    uint64_t place;
    return find_relation(s, rel, &place);
}

uint32_t ship_relation(Ship *s, const CatRelation **io)
{
    uint64_t place = 0;
    if (!s->is_taking && ship_expect(s, *io != NULL, "relation")) {
        ASSERT(*io != NULL);
        if ((*io)->persistence == 't') {
            ship_own_only(s, "a temporary table");
        }
        ship_expect(s, s->judge != NULL || find_relation(s, *io, &place), "relation");
    }
    place = ship_number(s, place, UINT32_MAX);
    if (s->is_taking && ship_expect(s, place < s->relations.n, "relation")) {
        *io = s->relations.v[place];
    }
    return (uint32_t)place;
}

static bool travels(const Ship *s, const CatRelation *rel)
{
    return rel->persistence != 't' || s->stays_here;
}

static void number_once(Ship *s, uint64_t key, uint64_t place)
{
    uint64_t known;
    ship_has_memory(s, u64map_get(&s->relation_numbers, key, &known) || u64map_put(&s->relation_numbers, key, place));
}

static void put_relations(Ship *s, const LogicalStatement *l)
{
    uint32_t n = 0, place = 0;
    for (uint32_t i = 0; i < l->n_relations; i++) {
        n += travels(s, l->relations[i]);
    }
    ship_number(s, n, UINT32_MAX);
    for (uint32_t i = 0; i < l->n_relations && ship_ok(s); i++) {
        const CatRelation *rel = l->relations[i];
        if (travels(s, rel)) {
            ship_number(s, rel->oid, UINT32_MAX);
            ship_number(s, l->lock_modes[i], LOCK_MODE_END - 1);
            ship_number(s, l->wanted != NULL ? l->wanted[i] : 0, UINT32_MAX);
            ship_number(s, l->as != NULL ? l->as[i] : 0, UINT32_MAX);
            number_once(s, (uintptr_t)rel, place);
            number_once(s, oid_key(rel->oid), place++);
        }
    }
}

static void take_relations(Ship *s, LogicalStatement *l)
{
    const BindCatalog *c = s->env->catalog;
    const uint32_t n = (uint32_t)ship_number(s, 0, UINT32_MAX);
    const CatRelation **relations = SHIP_ARRAY(s, l->relations, n);
    LockMode *modes = SHIP_ARRAY(s, l->lock_modes, n);
    AclMode *wanted = SHIP_ARRAY(s, l->wanted, n);
    Oid *as = SHIP_ARRAY(s, l->as, n);
    for (uint32_t i = 0; i < n && ship_ok(s); i++) {
        const Oid oid = (Oid)ship_number(s, 0, UINT32_MAX);
        SHIP_UP_TO(s, modes[i], LOCK_MODE_END - 1);
        ship_u32(s, &wanted[i]);
        ship_u32(s, &as[i]);
        if (ship_ok(s) && ship_try(s, c->relation_by_oid(c->arg, s->cx, oid, modes[i], &relations[i]))) {
            l->n_relations++;
            ship_has_memory(s, VEC_PUSH(&s->relations, relations[i]));
        }
    }
}

static bool has_all_tables(const Ship *s, const Hierarchy *h)
{
    bool has = true;
    for (uint32_t i = 0; i < h->n_members; i++) {
        has &= has_relation(s, h->members[i].rel);
    }
    for (uint32_t i = 0; i < h->n_ancestors; i++) {
        has &= has_relation(s, h->ancestors[i].table.rel);
    }
    return has;
}

/* The list of a statement that was cut out of another may have hierarchies that are none of its business. */
static void put_hierarchies(Ship *s, const Hierarchy *list)
{
    for (const Hierarchy *h = list; h != NULL; h = h->next) {
        if (has_all_tables(s, h)) {
            ship_hierarchy(s, &h);
        }
    }
    const Hierarchy *end = NULL;
    ship_hierarchy(s, &end);
}

static void take_hierarchies(Ship *s)
{
    const Hierarchy *h;
    do {
        h = NULL;
        ship_hierarchy(s, &h);
    } while (h != NULL && ship_ok(s));
}

/* Also those that only an operator has named. */
static void link_hierarchies(const Ship *s, LogicalStatement *l)
{
    for (size_t i = s->shared[SHARED_HIERARCHY].n; i > 0; i--) {
        Hierarchy *h = (Hierarchy *)(uintptr_t)s->shared[SHARED_HIERARCHY].v[i - 1];
        h->next = l->hierarchies;
        l->hierarchies = h;
    }
}

/* ---- the rest of a statement ---- */

static void column_uses(Ship *s, LogicalStatement *l)
{
    ship_u32(s, &l->n_uses);
    CatColumnUse *v = SHIP_ARRAY(s, l->uses, l->n_uses);
    for (uint32_t i = 0; i < l->n_uses && ship_ok(s); i++) {
        ship_u32(s, &v[i].table);
        ship_i16(s, &v[i].attribute);
        ship_u32(s, &v[i].mode);
        ship_u32(s, &v[i].as);
    }
}

static void places(Ship *s, LogicalStatement *l)
{
    ship_u32(s, &l->n_places);
    LogicalPlace *v = SHIP_ARRAY(s, l->places, l->n_places);
    for (uint32_t i = 0; i < l->n_places && ship_ok(s); i++) {
        ship_relation(s, &v[i].relation);
        ship_column_id(s, &v[i].row);
    }
    ship_bool(s, &l->places_locked);
}

static void procedure_call(Ship *s, LogicalCall *call)
{
    const FnRow *procedure = call->procedure != NULL ? &call->procedure->row : NULL;
    ship_function(s, &procedure);
    if (ship_expect(s, user_fn(procedure) != NULL, "procedure") && s->is_taking) {
        call->procedure = user_fn(procedure);
    }
    ship_columns(s, &call->columns);
}

static void statement(Ship *s, LogicalStatement *l)
{
    ship_expect(s, ship_number(s, SHIP_FORMAT, UINT32_MAX) == SHIP_FORMAT, "format");
    SHIP_UP_TO(s, l->next_column, COLUMN_IDS_MAX);
    s->next_column = l->next_column > 0 ? l->next_column : 1; /* an id that means nothing is 0 */
    if (s->is_taking) {
        take_relations(s, l);
        take_hierarchies(s);
    } else {
        put_relations(s, l);
        put_hierarchies(s, l->hierarchies);
    }
    column_uses(s, l);
    ship_u32(s, &l->n_params);
    ship_types(s, &l->params, l->n_params);
    ship_bool(s, &l->read_only);
    ship_bool(s, &l->changes);
    ship_bool(s, &l->row_by_row);
    ship_bool(s, &l->depends_on_role);
    if (ship_flag(s, l->secured != NULL && has_relation(s, l->secured))) {
        ship_relation(s, &l->secured);
    }
    places(s, l);
    LogicalCall *call = SHIP_OPTIONAL(s, l->call);
    if (call != NULL) {
        procedure_call(s, call);
    }
    ship_query(s, &l->query);
    ship_expect(s, ship_ok(s) && l->query->n_outer == 0, "query");
}

Status ship_put(Ctx *cx, const LogicalStatement *l, bool stays_here, StrBuf *out)
{
    Ship s;
    ship_begin(&s, cx);
    s.out = out;
    s.stays_here = stays_here;
    statement(&s, (LogicalStatement *)(uintptr_t)l); /* A put only reads. */
    return ship_end(&s);
}

Status ship_put_statement(Ctx *cx, const LogicalStatement *s, StrBuf *out)
{
    return ship_put(cx, s, false, out);
}

Status ship_put_replacing(Ctx *cx, const LogicalStatement *l, const ShipReplacements *replacements, StrBuf *out)
{
    Ship s;
    ship_begin(&s, cx);
    s.out = out;
    s.replacements = replacements;
    statement(&s, (LogicalStatement *)(uintptr_t)l);
    return ship_end(&s);
}

static Status take(Ship *s, LogicalStatement *l)
{
    statement(s, l);
    if (ship_expect(s, s->in.len == 0, "length")) {
        link_hierarchies(s, l);
    }
    return s->status;
}

Status ship_take_statement(Ctx *cx, const BindEnv *env, Str bytes, LogicalStatement **out)
{
    LogicalStatement *l = ARENA_NEW(cx->arena, LogicalStatement);
    if (l == NULL) {
        return ctx_nomem(cx, sizeof *l);
    }
    Ship s;
    ship_begin(&s, cx);
    s.is_taking = true;
    s.env = env;
    s.in = bytes;
    s.status = GUARDED(cx, take(&s, l));
    const Status st = ship_end(&s);
    if (st != ST_OK) {
        logical_release(env->catalog, l);
        return st;
    }
    *out = l;
    return ST_OK;
}

/* ---- what can travel ---- */

static Status verdict(Ship *s, bool *out_can)
{
    const Status st = ship_end(s);
    if (st != ST_OK && st != ST_END) {
        return st;
    }
    *out_can = st == ST_OK;
    return ST_OK;
}

Status ship_can_put_expr(Ctx *cx, CatView *v, const Expr *e, bool *out_can)
{
    Ship s;
    ship_begin(&s, cx);
    s.judge = v;
    if (v->temp != 0 || (e->facts & EXPR_HAS_SUBLINK) != 0) {
        ship_expr(&s, &e);
    }
    return verdict(&s, out_can);
}

Status ship_can_put_type(Ctx *cx, CatView *v, const ValueType *type, bool *out_can)
{
    ValueType copy = *type;
    Ship s;
    ship_begin(&s, cx);
    s.judge = v;
    if (v->temp != 0) {
        ship_type(&s, &copy);
    }
    return verdict(&s, out_can);
}

Status ship_can_put_query(Ctx *cx, CatView *v, const LogicalQuery *q, bool *out_can)
{
    LogicalQuery *read_only = (LogicalQuery *)(uintptr_t)q;
    Ship s;
    ship_begin(&s, cx);
    s.judge = v;
    ship_query(&s, &read_only);
    return verdict(&s, out_can);
}
