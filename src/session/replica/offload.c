/*
 * session/replica/offload.c: the leader's side of offload.h: which statements may go, their request, and their rows.
 */
#include "session/replica/offload.h"

#include "bind/derive/functions_used.h"
#include "session/cluster/carry.h"
#include "session/cluster/ownership.h"
#include "session/core.h"
#include "session/replica/engine_cluster.h"
#include "session/replica/offload_format.h"
#include "session/replica/replica.h"
#include "settings/value.h"

enum {
    RESULT_BYTES_MAX =
        16 << 20, /* as estimated; moving a larger result would cost the leader as much as computing it */
    CHUNK_ROWS = 256,
    SCRATCH_BYTES = 4096,
};

/* ---- which statements ---- */

static bool is_portable(const FnRow *fn)
{
    return !(fn->flags & FN_USER) && (fn->volatility == 'i' || (fn->volatility == 's' && fn->parallel == 's'));
}

/* The binary form of these cannot be read, or is not read back to the same value. */
static bool travels(const ValueType *type)
{
    const Oid element = type_element(type->oid);
    const Oid oid = element != 0 ? element : type->oid;
    return oid != OID_RECORD && oid != OID_XML && oid != OID_ACLITEM;
}

/*
 * It begins its transaction, in a session that a follower can reproduce. Before a Sync more statements may join that transaction, and
 * above READ COMMITTED they would have to share its snapshot.
 */
static bool stands_alone(const Session *s, const Portal *p)
{
    const SessionPrivate *own = s->own;
    return (p->ends_text || txn_isolation(s->txn) == TXN_READ_COMMITTED) && p == own->portals.running &&
           own->frame->parent == NULL && own->block.state == BLOCK_NONE && own->block.statements == 1 &&
           txn_id(s->txn).v == 0 && !own->options.internal && !own->temp.used && !own->as_of.is_set &&
           s->role == own->login.role && s->session_role == own->login.role && !p->statement->from_sql;
}

/* Returns whether the portal's query is costly enough to offload, and would give the same result on a follower. */
static bool may_go(const Session *s, const Portal *p)
{
    const LogicalStatement *l = p->plan->logical;
    const PhysicalCost *cost = &p->plan->physical->root->cost;
    const double least = setting_real(s->settings, SETTING_cluster_offload_cost);
    if (least < 0 || cost->total <= least || cost->rows * cost->width > RESULT_BYTES_MAX || !l->read_only ||
        p->statement->tree->tag != AST_SELECT_STMT || p->columns == NULL || p->columns->n == 0 || l->reads_source ||
        engine_is_follower(s->engine) || !stands_alone(s, p)) {
        return false;
    }
    if (!session_is_at_home(s) && !session_database_is_placed(s)) { /* Only a leader reads a further group's shards. */
        return false;
    }
    for (uint32_t i = 0; i < l->n_relations; i++) {
        const CatRelation *rel = l->relations[i];
        if (rel->oid < OID_FIRST_NORMAL || rel->persistence != 'p' || rel->kind == 'S' || rel->kind == 'f') {
            return false;
        }
    }
    for (uint32_t i = 0; i < p->columns->n; i++) {
        if (!travels(&p->columns->v[i].type)) {
            return false;
        }
    }
    return logical_calls_only(l, is_portable) &&
           !(logical_properties(l) & (FN_READS_SESSION | FN_READS_NAMED_SETTING | FN_READS_STORAGE));
}

/* ---- the request ---- */

typedef struct Asking {
    Portal *portal;
    SessionFacts facts; /* without the client's encoding */
    FnCtx fx;
    Arena arena;
    StrBuf request, scratch;
    Chunk chunk;
} Asking;

static bool setting_travels(SettingId id)
{
    static const SettingId stay[] = {
        SETTING_application_name, SETTING_client_encoding, SETTING_role, SETTING_session_authorization, SETTING_seed,
        SETTING_statement_timeout};
    for (size_t i = 0; i < ARRAY_LEN(stay); i++) {
        if (id == stay[i]) {
            return false;
        }
    }
    return setting_defs[id].context == SETTING_USER && !setting_defs[id].inert && !setting_of_transaction(id);
}

/*
 * Appends the session's settings to the request. It sends all that can be sent, because the follower's configuration
 * file may differ.
 */
static void put_settings(const Session *s, Asking *a)
{
    uint64_t n = 0;
    for (SettingId id = 0; id < SETTING_COUNT; id++) {
        n += setting_travels(id);
    }
    offload_put_number(&a->request, n);
    for (SettingId id = 0; id < SETTING_COUNT; id++) {
        if (setting_travels(id)) {
            strbuf_reset(&a->scratch);
            setting_text(s->settings, id, &a->scratch);
            a->request.failed |= a->scratch.failed;
            offload_put_field(&a->request, str_from(setting_defs[id].name));
            offload_put_field(&a->request, strbuf_str(&a->scratch));
        }
    }
}

/*
 * Encodes the portal's statement, parameters and settings into a->request (offload_format.h). Returns ST_WOULD_BLOCK if
 * the request is too large or memory runs out.
 */
static Status make_request(Session *s, Asking *a)
{
    const Portal *p = a->portal;
    const bool has_gaps = p->statement->source->n_params > 0; /* its parameters are literals of the client's text */
    const uint32_t n_params = has_gaps ? 0 : p->n_params;
    Store *store = engine_store(s->engine);
    const Lsn lsn = lsn_max(wal_durable(store), session_gate(s));
    wal_request(store, lsn); /* a commit earlier in a pipeline may not have been asked for yet */
    offload_put_number(&a->request, OFFLOAD_VERSION);
    offload_put_number(&a->request, lsn.v);
    offload_put_number(&a->request, (uint64_t)s->facts.transaction_us);
    offload_put_number(&a->request, (uint64_t)s->facts.statement_us);
    offload_put_number(&a->request, s->role);
    offload_put_field(&a->request, str_from(s->own->names.role_name));
    offload_put_field(&a->request, str_from(s->own->options.database));
    offload_put_field(&a->request, has_gaps ? s->own->simple.submitted : p->statement->text);
    put_settings(s, a);
    offload_put_number(&a->request, n_params);
    for (uint32_t i = 0; i < n_params; i++) {
        const ValueType *type = &p->plan->logical->params[i];
        offload_put_number(&a->request, type->oid);
        TRY(offload_put_value(&a->fx, type, p->params[i].is_null ? NULL : &p->params[i].value, &a->scratch,
                              &a->request));
    }
    offload_put_number(&a->request, p->columns->n);
    for (uint32_t i = 0; i < p->columns->n; i++) {
        offload_put_number(&a->request, p->columns->v[i].type.oid);
    }
    offload_put_number(&a->request, p->statement->analysed ? logical_meaning(p->plan->logical) : 0);
    return a->request.failed || a->request.len > OFFLOAD_BYTES_MAX ? ST_WOULD_BLOCK : ST_OK;
}

/* ---- the rows ---- */

static Status keep_chunk(Asking *a)
{
    const Status st = portal_keep(a->portal, a->portal->plan->physical->root->types, &a->chunk, 0, a->chunk.count);
    chunk_reset(&a->chunk);
    arena_reset(&a->arena);
    return st;
}

/* Decodes a batch of rows from the follower, and stores them in the portal. It is an OffloadSink. */
static Status take_rows(void *asking, Str rows)
{
    Asking *a = asking;
    const Portal *p = a->portal;
    OffloadReader r = {.left = rows};
    while (r.left.len > 0) {
        for (uint32_t i = 0; i < p->columns->n; i++) {
            Vector *v = &a->chunk.columns[i];
            const Str field = offload_take_field(&r);
            if (r.is_broken) {
                return err_set(a->fx.cx->err, ST_PROTOCOL_VIOLATION, "invalid rows from another node");
            }
            if (field.p == NULL) {
                vec_set_null(v, a->chunk.count);
            } else {
                TRY(type_recv(&a->fx, &p->plan->physical->root->types[i], field, &v->heap, vec_at(v, a->chunk.count)));
            }
        }
        a->chunk.count++;
        TRY(a->chunk.count == CHUNK_ROWS || r.left.len == 0 ? keep_chunk(a) : ST_OK);
    }
    return ST_OK;
}

static Status ask(Session *s, Asking *a)
{
    const EngineCluster *cluster = s->engine->cluster;
    Portal *p = a->portal;
    TRY(make_request(s, a));
    if (!chunk_init(&a->chunk, p->plan->physical->root->types, p->columns->n, CHUNK_ROWS, &p->arena)) {
        return ctx_nomem(&s->cx, CHUNK_ROWS);
    }
    const Status st = cluster->route->route_query(cluster->route_arg, &s->cx, strbuf_str(&a->request), take_rows, a);
    chunk_done(&a->chunk);
    return st;
}

Status offload_try(Session *s, Portal *p, bool *out_is_done)
{
    *out_is_done = false;
    if (s->engine->cluster->route == NULL || !may_go(s, p)) {
        return ST_OK;
    }
    Asking a = {.portal = p, .facts = s->facts};
    a.facts.client_converter = NULL;
    a.fx = (FnCtx){.cx = &s->cx, .arena = &a.arena, .facts = &a.facts};
    arena_init(&a.arena, &s->budget, SCRATCH_BYTES);
    strbuf_init(&a.request, &s->budget);
    strbuf_init(&a.scratch, &s->budget);
    const Status st = ask(s, &a);
    strbuf_done(&a.scratch);
    strbuf_done(&a.request);
    arena_done(&a.arena);
    *out_is_done = st == ST_OK;
    if (st == ST_OK) {
        return ST_OK;
    }
    if (s->error.status != ST_OK) {
        log_error(s->engine->log, LOG_DEBUG, &s->error, "offloading a statement, which now runs here");
    }
    err_clear(&s->error);
    exec_kept_free(p->kept);
    p->kept = NULL;
    return interrupts_pending(s) ? ctx_interrupted(&s->cx) : ST_OK;
}
