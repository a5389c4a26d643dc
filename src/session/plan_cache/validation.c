/*
 * session/plan_cache/validation.c: see validation.h.
 */
#include "session/plan_cache/validation.h"

#include "bind/range/hierarchy.h"
#include "session/plan_cache/plan_tables.h"
#include "session/planning.h"
#include "storage/frozen/frozen.h"
#include "txn/serial/serial.h"

void plan_record_context(Session *s, Plan *p)
{
    p->key = plan_key_now(s);
    cat_reads_init(&p->reads, s->engine->catalog, &s->budget, UINT32_MAX);
    p->names_valid_at = p->reads.valid_at;
    /* Acquire, before the types are looked at: each change that this number counts is then visible. */
    p->type_changes = atomic_load_explicit(&s->engine->type_changes, memory_order_acquire);
    p->locked_serial = s->own->block.serial;
    p->rights_serial = 0;
    plan_tables_begin_check(s, p);
}

uint64_t plan_table_pages(const LogicalStatement *l)
{
    uint64_t pages = 0;
    for (uint32_t i = 0; i < l->n_relations; i++) {
        TxnTable *t = l->relations[i]->table;
        if (t != NULL) {
            pages += object_plain_pages(txn_table_object(t));
        }
    }
    return pages;
}

/* ---- one plan ---- */

/*
 * Returns whether the plan's tables have grown fourfold, so that a plan for a few rows may now be very slow. A plan
 * with many tables is measured less often, and so is one that has run in this transaction before (`is_repeated`).
 */
static inline bool has_outgrown(Plan *p, bool is_repeated)
{
    enum { FACTOR = 4, FREE_PAGES = 8, TABLES_PER_RUN = 16, REPEATS_UNMEASURED = 32 };
    if (p->runs_unmeasured++ < p->logical->n_relations / TABLES_PER_RUN + (is_repeated ? REPEATS_UNMEASURED : 0)) {
        return false;
    }
    if (plan_table_pages(p->logical) > FACTOR * p->pages + FREE_PAGES) {
        return true; /* The count stays, so that whoever else holds the plan gets this answer too. */
    }
    p->runs_unmeasured = 0;
    return false;
}

static inline bool catalog_is_unchanged(const Session *s, Plan *p)
{
    return p->type_changes == atomic_load_explicit(&s->engine->type_changes, memory_order_acquire) &&
           cat_reads_are_valid(&p->reads, s->engine->catalog);
}

/* Returns whether the plan suits the transaction's isolation level, snapshot, as_of and session_replication_role. */
static inline bool suits_transaction(const Session *s, const Plan *p)
{
    /* A plan for SERIALIZABLE serves the other levels too, so a session that alternates does not plan each time. */
    if (s->own->block.isolation == ISOLATION_SERIALIZABLE && !p->narrow_reads && txn_records_reads(s->txn)) {
        return false;
    }
    if (p->has_rules && p->is_replica != session_is_replica(s)) {
        return false;
    }
    return p->reads_past == as_of_applies(s) && plan_suits(p->physical, txn_snapshot_ts(s->txn));
}

/* Does all of plan_lock that follows the comparison of the keys. */
static inline __attribute__((always_inline)) Status lock_and_check(Session *s, Plan *p, bool *out_is_valid)
{
    if (!catalog_is_unchanged(s, p) || !suits_transaction(s, p) || p->logical->reads_source) {
        return ST_OK;
    }
    const bool was_locked = p->locked_serial == s->own->block.serial;
    if (was_locked && p->logical->hierarchies == NULL) { /* only child tables can appear under the locks */
        *out_is_valid = !has_outgrown(p, true);
        return ST_OK;
    }
    bool are_unchanged = false;
    CatReadSet *reads = catalog_record_reads(&s->view, NULL); /* the plan's own set has these reads already */
    const Status st = plan_tables_lock(s, p, was_locked, &are_unchanged);
    catalog_record_reads(&s->view, reads);
    TRY(st);
    if (are_unchanged && catalog_is_unchanged(s, p)) { /* a lock may have waited for ALTER DOMAIN */
        *out_is_valid = !has_outgrown(p, was_locked);
        p->locked_serial = s->own->block.serial;
    }
    return ST_OK;
}

/*
 * Returns whether the plan has looked up names in a way that its read set does not record fully: in a regclass literal,
 * or on behalf of the role. The end of a restore's borrowed privileges changes those, and only flushes the cache.
 */
static bool depends_on_flushes(const Plan *p)
{
    return p->names_relations || p->logical->depends_on_role;
}

Status plan_lock(Session *s, Plan *p, bool *out_is_valid)
{
    const PlanKey now = plan_key_now(s);
    *out_is_valid = false;
    if (!plan_key_binds_alike(&p->key, &now) || (p->key.flushes != now.flushes && depends_on_flushes(p))) {
        return ST_OK;
    }
    return lock_and_check(s, p, out_is_valid);
}

Status plan_lock_for_any_role(Session *s, Plan *p, bool *out_is_valid)
{
    const PlanKey now = plan_key_now(s);
    *out_is_valid = false;
    return plan_key_same_author(&p->key, &now) ? lock_and_check(s, p, out_is_valid) : ST_OK;
}

/* ---- the plan of a statement ---- */

/* Returns whether the plan and its variants were made under the session's present settings. */
static bool has_present_settings(const Session *s, const Plan *first)
{
    for (const Plan *p = first; p != NULL; p = p->next_variant) {
        if (p->key.settings_hash != s->own->plan_cache.settings_hash) {
            return false;
        }
    }
    return true;
}

void statement_follow_settings(Session *s, Statement *st)
{
    if (!has_present_settings(s, st->plan)) {
        statement_forget_plan(s, st);
    }
}

Status plan_lock_as_new(Session *s, Plan *first, bool *out_is_valid)
{
    *out_is_valid = false;
    if (!has_present_settings(s, first)) {
        return ST_OK;
    }
    first->reads.keeps_names = false;
    first->reads.valid_at = first->names_valid_at;
    TRY(plan_lock(s, first, out_is_valid));
    first->names_valid_at = first->reads.valid_at;
    return ST_OK;
}

/* Gives the statement a valid plan: one that it had earlier under the present role and search path, or a new one. */
static Status replace_plan(Session *s, Statement *st)
{
    Plan *earlier = inactive_plans_exchange(s, st);
    bool is_valid = false;
    /* PostgreSQL would analyse the statement again. */
    const Status status = earlier != NULL ? plan_lock_as_new(s, earlier, &is_valid) : ST_OK;
    if (is_valid) {
        st->is_replanned = st->analysed;
        statement_keep_plan(s, st, earlier);
        return ST_OK;
    }
    plan_drop(s, earlier);
    TRY(status);
    return statement_plan_again(s, st);
}

static inline Status refresh_plan(Session *s, Statement *st)
{
    Plan *p = st->plan;
    bool is_valid = false;
    if (p != NULL) {
        /* As in PostgreSQL, a prepared statement stays with its tables when a new one would hide them in the path. */
        p->reads.keeps_names = st->analysed && !depends_on_flushes(p);
        p->was_used = true;
        TRY(plan_lock(s, p, &is_valid));
    }
    return is_valid ? ST_OK : replace_plan(s, st);
}

Status statement_refresh_plan(Session *s, Statement *st)
{
    return refresh_plan(s, st);
}

/*
 * Returns whether the custom plans of an outline have cost about as much as its generic plan will. One is enough as a rule, but a
 * generic plan scans all partitions, and a custom plan only those for its values.
 */
static bool has_paid_for_generic_plan(const Plan *outline)
{
    enum { NODES_PER_MEMBER = 4, FEW_MEMBERS = 8 };
    uint64_t n_members = 0;
    for (const Hierarchy *h = outline->logical->hierarchies; h != NULL; h = h->next) {
        n_members += h->n_members;
    }
    return outline->custom_nodes > (n_members > FEW_MEMBERS ? NODES_PER_MEMBER * n_members : 0);
}

/* Does what plan_get_unlocked does, but leaves an outline as it is if `may_be_outline` is set and a generic plan is not yet due. */
static inline Status get_plan(Session *s, Statement *st, bool may_be_outline, Plan **out_plan)
{
    TRY(refresh_plan(s, st));
    Plan *p = plan_keep(st->plan);
    Status status = plan_may_run(s, p);
    if (UNLIKELY(p->physical->is_outline) && status == ST_OK && (!may_be_outline || has_paid_for_generic_plan(p))) {
        status = plan_complete(s, st, p);
    }
    if (status != ST_OK) {
        plan_drop(s, p);
        return status;
    }
    *out_plan = p;
    return ST_OK;
}

Status plan_get_unlocked(Session *s, Statement *st, Plan **out_plan)
{
    return get_plan(s, st, false, out_plan);
}

Status plan_get_or_outline(Session *s, Statement *st, Plan **out_plan)
{
    return get_plan(s, st, !s->own->config.planning.force_generic_plan, out_plan);
}

Status plan_get(Session *s, Statement *st, Plan **out_plan)
{
    for (;;) { /* A locked table cannot change, so only new DDL of another transaction causes a further round. */
        Plan *p = NULL;
        bool is_current = false;
        TRY(plan_get_unlocked(s, st, &p));
        const Status status = plan_lock_members(s, p, NULL, LOCK_WAIT, &is_current);
        if (status == ST_OK && is_current) {
            *out_plan = p;
            return ST_OK;
        }
        plan_drop(s, p);
        TRY(status);
    }
}

Status statement_is_current(Session *s, Statement *st, uint64_t definitions, bool *out_is_current)
{
    *out_is_current = false;
    if (st->plan == NULL || definitions != definitions_seen(s) || !has_present_settings(s, st->plan)) {
        return ST_OK;
    }
    return plan_lock(s, st->plan, out_is_current);
}

/* ---- plans of statements that were bound elsewhere ---- */

/* The read set of such a plan lacks what the binder has read, so any DDL or flush of the cache invalidates it. */
static Status refresh_bound(Session *s, PlanBinder *bind, void *arg, SplitRows rows, Plan **io_plan)
{
    bool is_valid = false;
    if (*io_plan != NULL && (*io_plan)->definitions == definitions_seen(s) && has_present_settings(s, *io_plan)) {
        TRY(plan_lock(s, *io_plan, &is_valid));
    }
    if (!is_valid) {
        Plan *p = NULL;
        TRY(plan_new_bound(s, bind, arg, rows, &p));
        plan_drop(s, *io_plan);
        *io_plan = p;
    }
    return ST_OK;
}

Status plan_refresh_bound(Session *s, PlanBinder *bind, void *arg, Plan **io_plan)
{
    return refresh_bound(s, bind, arg, SPLIT_OWNED, io_plan);
}

Status plan_refresh_bound_whole(Session *s, PlanBinder *bind, void *arg, Plan **io_plan)
{
    return refresh_bound(s, bind, arg, SPLIT_ALL, io_plan);
}

/* ---- expressions that are bound outside a plan ---- */

Status frame_names_update(Session *s, FrameNames *io_names, bool *out_have_changed)
{
    TRY(session_prepare(s));
    const PlanKey now = plan_key_now(s);
    const uint64_t generation = s->own->names.generation;
    *out_have_changed = generation != io_names->generation || now.flushes != io_names->key.flushes ||
                        now.settings_hash != io_names->key.settings_hash || !plan_key_binds_alike(&io_names->key, &now);
    if (UNLIKELY(*out_have_changed)) {
        *io_names = (FrameNames){.key = now, .generation = generation};
    }
    return ST_OK;
}
