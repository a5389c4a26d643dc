/*
 * distributed/roster/shards_view.c: the rows of rustdb_shards, rustdb_shard_of and rustdb_node_of.
 * They ask only this group's catalog, and lock no table.
 */
#include "catalog/upgrade/features.h"
#include "distributed/roster/cluster_sql.h"
#include "session/core.h"
#include "distributed/move/partitioner.h"

enum { OID_GET_SHARDS = 15455, NO_COLOCATION = 0 };

static Status session_of(FnCtx *fx, Session **out_session)
{
    *out_session = fx->cx->session;
    if (*out_session == NULL) {
        (void)err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                      fx->call->fn->name);
        return ST_FEATURE_NOT_SUPPORTED;
    }
    return ST_OK;
}

/* ---- rustdb_shards ---- */

enum { TABLE, SHARD, GROUP, STATE, TARGET, KEY, COLOCATION, COLUMNS };

typedef struct Listing {
    FnCtx *fx;
    SrfState *state;
    CatView *view;
    ShardMove move;
    GroupList members;
} Listing;

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

static Status add_shards(const Listing *l, const CatRelation *rel)
{
    const CatColocation *c = &rel->placement->colocation;
    const StrView key = view_of(rel->columns[rel->placement->key - 1].name);
    const bool has_move = l->move.database == l->view->database && l->move.first_shard == c->first_shard;
    for (uint32_t i = 0; i < c->n_shards; i++) {
        const uint32_t number = c->first_shard + i;
        const bool moves = has_move && shard_set_has(&l->move.shards, i) && c->owners[i] != l->move.to;
        const StrView state = view_of(moves ? "moving" : "active");
        const void *cells[COLUMNS] = {&rel->oid, &number, &c->owners[i], &state, moves ? &l->move.to : NULL,
                                      &key,      &c->id};
        TRY(srf_add(l->fx, l->state, cells));
    }
    return ST_OK;
}

static Status add_copies(const Listing *l, const CatRelation *rel)
{
    const StrView state = view_of("reference");
    for (uint32_t i = 0; i < l->members.n; i++) {
        const void *cells[COLUMNS] = {[TABLE] = &rel->oid, [GROUP] = &l->members.v[i], [STATE] = &state};
        TRY(srf_add(l->fx, l->state, cells));
    }
    return ST_OK;
}

static Status add_tables(const Listing *l, uint32_t colocation)
{
    Oid *tables = NULL;
    uint32_t n = 0;
    TRY(catalog_colocated_tables(l->fx->cx, l->view, colocation, &tables, &n));
    for (uint32_t i = 0; i < n; i++) {
        CatRelation *rel = NULL;
        TRY(ctx_poll(l->fx->cx));
        Status st = catalog_relation(l->fx->cx, l->view, tables[i], &rel);
        if (st == ST_OK && rel->placement != NULL) {
            st = cat_is_reference(rel) ? add_copies(l, rel) : add_shards(l, rel);
        }
        catalog_release(rel);
        TRY(st == ST_UNDEFINED_TABLE ? ST_OK : st); /* it has just been dropped */
    }
    return ST_OK;
}

static Status get_shards(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    CatColocation *all = NULL;
    uint32_t n = 0;
    (void)values;
    TRY(session_of(fx, &s));
    Listing l = {.fx = fx, .state = state, .view = &s->view, .move = partitioner_move(s->engine)};
    TRY(catalog_member_groups(fx->cx, &s->view, &l.members));
    TRY(catalog_colocations(fx->cx, &s->view, &all, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(add_tables(&l, all[i].id));
    }
    return add_tables(&l, NO_COLOCATION);
}

/* ---- rustdb_shard_of and rustdb_node_of ---- */

/* A key of another type is read from its text, as a literal would be. */
static Status convert_key(FnCtx *fx, const ValueType *from, const void *value, const ValueType *to, HeapValue *out_key)
{
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    Status st = type_out(fx, from, value, &text);
    const char *copy = st == ST_OK && !text.failed ? arena_strndup(fx->cx->arena, text.p, text.len) : NULL;
    st = st == ST_OK && copy == NULL ? ctx_nomem(fx->cx, text.len) : st;
    st = st == ST_OK ? type_in(fx, to, (Str){copy, text.len}, fx->cx->arena, out_key->bytes) : st;
    strbuf_done(&text);
    return st;
}

/* `value` NULL is the key NULL. */
static Status find_shard(FnCtx *fx, const CatRelation *rel, const void *value, int32_t *out_shard, GroupId *out_owner)
{
    if (!cat_is_distributed(rel)) {
        return err_set(fx->cx->err, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a distributed table", rel->name);
    }
    const CatColocation *c = &rel->placement->colocation;
    const ValueType *column = &rel->columns[rel->placement->key - 1].value_type, *given = &fx->call->args[1];
    HeapValue converted = heap_null();
    if (value != NULL && !shard_types_agree(given->oid, column->oid)) {
        TRY(convert_key(fx, given, value, column, &converted));
        given = column;
        value = converted.bytes;
    }
    const uint32_t index = shard_of_key(given, value, c->n_shards);
    *out_shard = (int32_t)(c->first_shard + index);
    *out_owner = c->owners[index];
    return ST_OK;
}

static Status put_node(FnCtx *fx, const Engine *e, GroupId group, uint32_t row, Vector *out)
{
    bool is_known = false;
    TRY(feature_require(e->catalog, FEATURE_LOCALITY, fx->call->fn->name, fx->cx->err));
    TRY(cluster_leader_address(fx->cx, e, group, &out->heap, vec_at(out, row), &is_known));
    if (!is_known) {
        vec_set_null(out, row);
    }
    return ST_OK;
}

static Status one_row(FnCtx *fx, const Vector *const *args, uint32_t row, bool gives_node, Vector *out)
{
    Session *s = NULL;
    CatRelation *rel = NULL;
    if (vec_is_null(args[0], row)) {
        vec_set_null(out, row);
        return ST_OK;
    }
    const Oid table = *(const Oid *)vec_at(args[0], row);
    TRY(session_of(fx, &s));
    Status st = catalog_relation(fx->cx, &s->view, table, &rel);
    if (st == ST_UNDEFINED_TABLE) {
        return err_set(fx->cx->err, st, "relation with OID %u does not exist", table);
    }
    TRY(st);
    const ArenaMark mark = arena_mark(fx->cx->arena);
    int32_t shard = 0;
    GroupId owner = 0;
    st = find_shard(fx, rel, vec_is_null(args[1], row) ? NULL : vec_at(args[1], row), &shard, &owner);
    arena_rewind(fx->cx->arena, mark);
    catalog_release(rel);
    TRY(st);
    if (gives_node) {
        return put_node(fx, s->engine, owner, row, out);
    }
    *(int32_t *)vec_at(out, row) = shard;
    return ST_OK;
}

static Status shard_of(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        TRY(fn_fail(fx, sel_row(sel, i), one_row(fx, args, sel_row(sel, i), false, out)));
    }
    return ST_OK;
}

static Status node_of(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        TRY(fn_fail(fx, sel_row(sel, i), one_row(fx, args, sel_row(sel, i), true, out)));
    }
    return ST_OK;
}

Status cluster_shards_register(Registry *registry, Error *err)
{
    static const KernelDef kernels[] = {
        {.src = "rustdb_shard_of", .kernel = shard_of, .flags = FN_READS_CATALOG | FN_ASKS_PRIVILEGES},
        {.src = "rustdb_node_of",
         .kernel = node_of,
         .flags = FN_READS_CATALOG | FN_ASKS_PRIVILEGES | FN_READS_SESSION}};
    static const SrfDef srfs[] = {{.fn = OID_GET_SHARDS, .rows = get_shards, .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
    cluster_locality_register(registry);
    return registry_add_kernels(registry, kernels, ARRAY_LEN(kernels), err);
}
