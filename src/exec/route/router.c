/*
 * exec/route/router.c: from a row to its partition, level by level.
 */
#include "base/try.h"
#include "catalog/rights/policy.h"
#include "exec/route/route.h"

/* One partitioned table. */
struct RouteLevel {
    const CatRelation *rel;
    uint16_t columns[PARTITION_KEYS_MAX]; /* of plain keys: their columns in the named table's row */
    uint16_t *inputs;                     /* the same of what computed keys read */
    Chunk *view;                          /* of those */
    ExprState *state;
    BoundValue key[PARTITION_KEYS_MAX]; /* of the last row */
    LongPins pins;                      /* of its long values */
};

Status router_open(Op *op, const Hierarchy *h, Router *out)
{
    Exec *e = op->exec;
    RouteMember *members = ARENA_ARRAY(&e->arena, RouteMember, h->n_members);
    RouteLevel **ancestors = ARENA_ARRAY(&e->arena, RouteLevel *, h->n_ancestors);
    if (members == NULL || ancestors == NULL) {
        return ctx_nomem(e->cx, h->n_members * sizeof *members);
    }
    *out = (Router){.op = op,
                    .tables = *h,
                    .members = members,
                    .ancestors = ancestors,
                    .locks_late = hierarchy_locks_late(e->plan->statement, h),
                    .run = 1,
                    .reloaded.budget = &e->budget};
    out->tables.storage = NULL;
    strbuf_init(&out->key, &e->budget);
    return ST_OK;
}

static void end_level(RouteLevel *level)
{
    if (level != NULL) {
        expr_state_free(level->state);
        long_pins_release(&level->pins);
    }
}

void router_end(Router *r)
{
    if (r->members == NULL) {
        return;
    }
    for (uint32_t i = 0; i < r->tables.n_members; i++) {
        end_level(r->members[i].level);
    }
    for (uint32_t i = 0; i < r->tables.n_ancestors; i++) {
        end_level(r->ancestors[i]);
    }
    for (size_t i = 0; i < r->reloaded.n; i++) {
        catalog_release(r->reloaded.v[i]);
    }
    VEC_DONE(&r->reloaded);
    strbuf_done(&r->key);
}

static uint16_t named_column(const Hierarchy *h, const Member *m, int attnum)
{
    const int16_t named = hierarchy_named_attribute(h, m, (int16_t)attnum);
    ASSERT(named > 0); /* partitions have exactly their parent's columns */
    return (uint16_t)(named - 1);
}

static Status open_computed(Router *r, const Member *m, RouteLevel *level)
{
    Exec *e = r->op->exec;
    const CatComputed *c = partition_routing_key(m->rel->partitioning)->computed;
    ValueType *types = ARENA_ARRAY(&e->arena, ValueType, c->n_inputs);
    level->inputs = ARENA_ARRAY(&e->arena, uint16_t, c->n_inputs);
    if (types == NULL || level->inputs == NULL) {
        return ctx_nomem(e->cx, c->n_inputs * sizeof *types);
    }
    for (uint16_t i = 0; i < c->n_inputs; i++) {
        types[i] = m->rel->columns[c->inputs[i]].value_type;
        level->inputs[i] = named_column(&r->tables, m, c->inputs[i] + 1);
    }
    TRY(op_new_view(r->op, types, c->n_inputs, &level->view));
    return expr_state_new(e->cx, c->key_program, &e->expr, r->op->capacity, &e->arena, &level->state);
}

static Status open_level(Router *r, const Member *m, RouteLevel **out)
{
    const CatIndex *key = partition_routing_key(m->rel->partitioning);
    RouteLevel *level = *out = ARENA_NEW(&r->op->exec->arena, RouteLevel);
    if (level == NULL) {
        return ctx_nomem(r->op->exec->cx, sizeof *level);
    }
    level->rel = m->rel;
    for (uint16_t k = 0; k < key->n_keys; k++) {
        level->columns[k] = key->columns[k].attnum > 0 ? named_column(&r->tables, m, key->columns[k].attnum) : 0;
    }
    return key->computed != NULL ? open_computed(r, m, level) : ST_OK;
}

/* Computes the row's partition key into level->key, reading long values where they are references. */
static Status read_key(Exec *e, RouteLevel *level, const Chunk *rows, uint16_t row)
{
    ASSERT(level != NULL);
    const CatIndex *key = partition_routing_key(level->rel->partitioning);
    const Vector *computed[PARTITION_KEYS_MAX];
    if (exec_met_long_values(e)) {
        long_pins_release(&level->pins);
    }
    if (level->state != NULL) {
        for (uint32_t i = 0; i < level->view->ncolumns; i++) {
            vec_ref(&level->view->columns[i], &rows->columns[level->inputs[i]]);
        }
        level->view->count = rows->count;
        TRY(expr_project(level->state, level->view, &row, 1, computed));
    }
    for (uint16_t k = 0, n = 0; k < key->n_keys; k++) {
        const bool is_plain = key->columns[k].attnum > 0;
        ASSERT(is_plain || level->state != NULL);
        const Vector *v = is_plain ? &rows->columns[level->columns[k]] : computed[n++];
        if (vec_is_long_ref(v, row)) {
            TRY(long_cache_read(&e->long_values, &level->pins, v, row + 1U, &row, 1, &v));
        }
        level->key[k].kind = vec_is_null(v, row) ? BOUND_NULL : BOUND_VALUE;
        memcpy(&level->key[k].value, vec_at(v, row), phys_bytes((PhysType)v->phys));
    }
    return ST_OK;
}

static Status partition_at(Router *r, RouteLevel **io_level, const Member *m, const Chunk *rows, uint16_t row,
                           uint32_t *out)
{
    if (*io_level == NULL) {
        TRY(open_level(r, m, io_level));
    }
    TRY(read_key(r->op->exec, *io_level, rows, row));
    return partition_find(r->op->exec->cx, m->rel->partitioning, (*io_level)->key, &r->key, out);
}

/* ---- no partition ---- */

static bool may_read_key(Router *r, const CatRelation *rel)
{
    const ExecEnv *env = r->op->exec->env;
    const CatIndex *key = &rel->partitioning->key;
    CatColumnUse uses[PARTITION_KEYS_MAX];
    for (uint16_t k = 0; k < key->n_keys; k++) {
        uses[k] = (CatColumnUse){rel->oid, key->columns[k].attnum, ACL_SELECT, 0};
    }
    bool secured = false;
    const bool may = env->view == NULL ||
                     (catalog_row_security(env->cx, env->view, rel, env->view->role, &secured) == ST_OK && !secured &&
                      catalog_may_use_columns(env->cx, env->view, rel, ACL_SELECT, uses, key->n_keys, 0) == ST_OK);
    err_clear(env->cx->err);
    return may;
}

static Status put_key(Router *r, const RouteLevel *level, StrBuf *out)
{
    Ctx *cx = r->op->exec->cx;
    const CatIndex *key = partition_routing_key(level->rel->partitioning);
    FnCtx fx = {.cx = cx, .arena = cx->arena, .facts = r->op->exec->env->facts};
    for (uint16_t k = 0; k < key->n_keys; k++) {
        strbuf_puts(out, k == 0 ? "(" : ", ");
        TRY(catalog_index_key_text(cx, level->rel, key, k, true, fx.facts, out));
    }
    for (uint16_t k = 0; k < key->n_keys; k++) {
        strbuf_puts(out, k == 0 ? ") = (" : ", ");
        if (level->key[k].kind == BOUND_NULL) {
            strbuf_puts(out, "null");
        } else {
            TRY(type_out(&fx, &key->columns[k].type, &level->key[k].value, out));
        }
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

static Status no_partition(Router *r, const RouteLevel *level)
{
    const ExecEnv *env = r->op->exec->env;
    CatObject schema = {0};
    const bool shows = may_read_key(r, level->rel);
    strbuf_reset(&r->key);
    TRY(shows ? put_key(r, level, &r->key) : ST_OK);
    TRY(env->view != NULL ? catalog_object(env->cx, env->view, CAT_SCHEMA, level->rel->schema, &schema) : ST_OK);
    const Status st =
        err_set(env->cx->err, ST_CHECK_VIOLATION, "no partition of relation \"%s\" found for row", level->rel->name);
    if (shows) {
        err_detail(env->cx->err, "Partition key of the failing row contains %s).", r->key.p);
    }
    err_object(env->cx->err, schema.name, level->rel->name, NULL, NULL);
    return st;
}

/* ---- rows ---- */

Status router_fits_named(Router *r, const Chunk *rows, uint16_t row, bool *out_fits)
{
    *out_fits = true;
    for (uint32_t i = 0; i < r->tables.n_ancestors && *out_fits; i++) {
        uint32_t partition;
        TRY(partition_at(r, &r->ancestors[i], &r->tables.ancestors[i].table, rows, row, &partition));
        *out_fits = partition == r->tables.ancestors[i].partition;
    }
    return ST_OK;
}

Status router_find(Router *r, const Chunk *rows, uint16_t row, bool reports, uint32_t *out_member)
{
    uint32_t at = 0;
    while (at != MEMBER_NONE && r->tables.members[at].rel->partitioning != NULL) {
        const Member *m = &r->tables.members[at];
        uint32_t partition;
        TRY(partition_at(r, &r->members[at].level, m, rows, row, &partition));
        const uint32_t next = partition != PARTITION_NONE ? m->partitions[partition] : MEMBER_NONE;
        if (next == MEMBER_NONE && reports) {
            return no_partition(r, r->members[at].level);
        }
        bool changed = false;
        if (next != MEMBER_NONE && r->locks_late && r->members[next].locked_in != r->run) {
            TRY(router_enter(r, next, &changed));
        }
        if (!changed) {
            at = next;
        }
    }
    *out_member = at;
    return ST_OK;
}

static bool key_reads(const Member *m, const PhysicalModifyColumn *set, uint32_t n_set)
{
    const CatIndex *key = m->rel->partitioning != NULL ? &m->rel->partitioning->key : NULL;
    bool reads = false;
    for (uint32_t i = 0; key != NULL && i < n_set; i++) {
        const int16_t attnum = m->attributes[set[i].attribute - 1];
        for (uint16_t k = 0; k < key->n_keys; k++) {
            reads |= key->columns[k].attnum == attnum;
        }
        for (uint16_t k = 0; key->computed != NULL && k < key->computed->n_inputs; k++) {
            reads |= key->computed->inputs[k] + 1 == attnum;
        }
    }
    return reads;
}

bool router_reads(const Hierarchy *h, uint32_t member, const PhysicalModifyColumn *set, uint32_t n_set)
{
    bool reads = false;
    for (uint32_t at = h->members[member].parent; at != MEMBER_NONE; at = h->members[at].parent) {
        reads |= key_reads(&h->members[at], set, n_set);
    }
    for (uint32_t i = 0; i < h->n_ancestors; i++) {
        reads |= key_reads(&h->ancestors[i].table, set, n_set);
    }
    return reads;
}
