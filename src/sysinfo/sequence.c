/*
 * sysinfo/sequence.c: nextval and its kin (PostgreSQL's commands/sequence.c).
 */
#include "catalog/read_set.h"
#include "catalog/objects/identity.h"
#include "sysinfo/groups.h"
#include "sysinfo/sysinfo_int.h"

/* NULL: the sequence is the own group's alone. */
static const SysGroups *groups_of(const SysRow *r, const CatRelation *rel)
{
    return rel->persistence != 't' ? r->session->groups : NULL;
}

static Status read_state(SysRow *r, const CatRelation *rel, int64_t *out_last, bool *out_called)
{
    const SysGroups *groups = groups_of(r, rel);
    return groups != NULL ? groups->sequence_state(r->session->arg, r->cx, rel, out_last, out_called)
                          : catalog_sequence_state(r->cx, r->view, rel, out_last, out_called);
}

static bool is_participant(const SysRow *r)
{
    return r->session->groups != NULL && r->session->groups->is_participant(r->session->arg);
}

/* The coordinator takes numbers too, and does not tell a participant. So that one keeps its own for one statement only. */
static void forget_stale(const SysRow *r)
{
    SysSequences *taken = &r->session->sequences;
    if (is_participant(r) && taken->statement_us != r->fx->facts->statement_us) {
        u64map_clear(&taken->values);
        taken->last = 0;
        taken->statement_us = r->fx->facts->statement_us;
    }
}

static Status refuse_in_shard(SysRow *r)
{
    const Status st = err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED,
                              "currval and lastval in a shard know only the numbers that the statement has taken there");
    err_hint(r->cx->err, "Use the value of the column, or pass the number as an argument.");
    return st;
}

/*
 * Opens the sequence, locked so that it stays. The caller releases it. Nothing cached comes of this look-up, so it is not
 * recorded: ALTER SEQUENCE would invalidate all compiled routines of a session in which one has taken a number.
 */
static Status open_sequence(Ctx *cx, CatView *view, Oid oid, CatRelation **out)
{
    CatReadSet *reads = catalog_record_reads(view, NULL);
    Status st = catalog_open_oid(cx, view, oid, LOCK_ROW_EXCLUSIVE, out);
    catalog_record_reads(view, reads);
    if (st == ST_UNDEFINED_TABLE) {
        return err_set(cx->err, st, "relation with OID %u does not exist", oid);
    }
    if (st == ST_OK && (*out)->sequence == NULL) {
        st = err_set(cx->err, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", (*out)->name);
        catalog_release(*out);
    }
    return st;
}

static Status may_write(SysRow *r, const CatRelation *rel, const char *what)
{
    return r->session->read_only != NULL && *r->session->read_only && rel->persistence != 't'
               ? err_set(r->cx->err, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute %s in a read-only transaction", what)
               : ST_OK;
}

/* Who may insert into a table may take the numbers of its identity columns. */
static Status is_for_inserts(SysRow *r, const CatRelation *rel, bool *out)
{
    CatDependency *on;
    uint32_t n;
    TRY(catalog_dependencies(r->cx, r->view, (CatAddress){cat_table_defs[CAT_pg_class].oid, rel->oid, 0}, &on, &n));
    for (uint32_t i = 0; i < n && !*out; i++) {
        CatRelation *table;
        if (on[i].type != 'i') {
            continue;
        }
        TRY(catalog_relation(r->cx, r->view, on[i].object.oid, &table));
        Status st = catalog_may_use(r->cx, r->view, table, ACL_INSERT);
        catalog_release(table);
        *out = st == ST_OK;
        if (st != ST_OK && st != ST_INSUFFICIENT_PRIVILEGE) {
            return st;
        }
    }
    return ST_OK;
}

static Status may_take(SysRow *r, const CatRelation *rel)
{
    Error denied;
    bool allowed = false;
    Status st = catalog_may_use_for_any(r->cx, r->view, rel, ACL_USAGE | ACL_UPDATE);
    if (st != ST_INSUFFICIENT_PRIVILEGE) {
        return st;
    }
    err_copy(&denied, r->cx->err);
    TRY(is_for_inserts(r, rel, &allowed));
    err_copy(r->cx->err, &denied);
    if (allowed) {
        err_clear(r->cx->err);
        return ST_OK;
    }
    return st;
}

static Status remember(SysRow *r, Oid oid, int64_t value)
{
    forget_stale(r);
    return u64map_put(&r->session->sequences.values, oid, (uint64_t)value) ? ST_OK : ctx_nomem(r->cx, sizeof value);
}

SYS_FN_AS_OWNER(nextval)
{
    CatRelation *rel;
    Oid oid = sys_oid(r, 0);
    TRY(open_sequence(r->cx, r->view, oid, &rel));
    Status st = call_fills_identity(r->fx->call) ? ST_OK : may_take(r, rel);
    st = st == ST_OK ? may_write(r, rel, "nextval()") : st;
    const SysGroups *groups = groups_of(r, rel);
    if (st == ST_OK) {
        st = groups != NULL ? groups->sequence_next(r->session->arg, r->cx, rel, &r->value.i64)
                            : catalog_sequence_next(r->cx, r->view, rel, &r->value.i64);
    }
    catalog_release(rel);
    TRY(st);
    TRY(remember(r, oid, r->value.i64));
    r->session->sequences.last = oid;
    return ST_OK;
}

static Status setval(SysRow *r, bool called)
{
    CatRelation *rel;
    Oid oid = sys_oid(r, 0);
    int64_t value = sys_i64(r, 1);
    TRY(open_sequence(r->cx, r->view, oid, &rel));
    Status st = catalog_may_use(r->cx, r->view, rel, ACL_UPDATE);
    st = st == ST_OK ? may_write(r, rel, "setval()") : st;
    const SysGroups *groups = groups_of(r, rel);
    if (st == ST_OK) {
        st = groups != NULL ? groups->sequence_set(r->session->arg, r->cx, rel, value, called)
                            : catalog_sequence_set(r->cx, r->view, rel, value, called);
    }
    catalog_release(rel);
    r->value.i64 = value;
    return st == ST_OK && called ? remember(r, oid, value) : st;
}

SYS_FN_AS_OWNER(setval2)
{
    return setval(r, true);
}

SYS_FN_AS_OWNER(setval3)
{
    return setval(r, sys_bool(r, 2));
}

/* The last number that this session was given of the sequence. */
static Status current(SysRow *r, Oid oid, const char *missing)
{
    CatRelation *rel;
    uint64_t value = 0;
    TRY(open_sequence(r->cx, r->view, oid, &rel));
    Status st = catalog_may_use_for_any(r->cx, r->view, rel, ACL_SELECT | ACL_USAGE);
    forget_stale(r);
    if (st == ST_OK && !u64map_get(&r->session->sequences.values, oid, &value)) {
        st = is_participant(r) ? refuse_in_shard(r) : missing != NULL ? err_set(r->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s", missing)
                             : err_set(r->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                       "currval of sequence \"%s\" is not yet defined in this session", rel->name);
    }
    catalog_release(rel);
    r->value.i64 = (int64_t)value;
    return st;
}

SYS_FN_AS_OWNER(currval)
{
    return current(r, sys_oid(r, 0), NULL);
}

SYS_FN_AS_OWNER(lastval)
{
    static const char missing[] = "lastval is not yet defined in this session";
    CatRelation *rel;
    forget_stale(r);
    Oid last = r->session->sequences.last;
    Status st = last != 0 ? catalog_relation(r->cx, r->view, last, &rel) : ST_UNDEFINED_TABLE;
    if (st == ST_UNDEFINED_TABLE) { /* or it was dropped */
        return is_participant(r) ? refuse_in_shard(r) : err_set(r->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, missing);
    }
    TRY(st);
    catalog_release(rel);
    return current(r, last, missing);
}

/* NULL before the first nextval, and for who may not see it. */
SYS_FN_AS_OWNER(last_value)
{
    CatRelation *rel;
    bool called = false;
    TRY(open_sequence(r->cx, r->view, sys_oid(r, 0), &rel));
    Status st = catalog_may_use_for_any(r->cx, r->view, rel, ACL_SELECT | ACL_USAGE);
    if (st == ST_OK) {
        st = read_state(r, rel, &r->value.i64, &called);
    } else if (st == ST_INSUFFICIENT_PRIVILEGE) {
        err_clear(r->cx->err);
        st = ST_OK;
    }
    catalog_release(rel);
    r->is_null = !called;
    return st;
}

/* ---- rows ---- */

static Status begin_rows(FnCtx *fx, const void *const *values, SysRow *r, CatRelation **out_rel)
{
    TRY(sys_begin(fx, r));
    return open_sequence(r->cx, r->view, *(const Oid *)values[0], out_rel);
}

static Status sequence_data(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    CatRelation *rel;
    int64_t last;
    bool called;
    TRY(begin_rows(fx, values, &r, &rel));
    Status st = catalog_may_use(r.cx, r.view, rel, ACL_SELECT);
    st = st != ST_OK ? st : read_state(&r, rel, &last, &called);
    catalog_release(rel);
    const void *const row[] = {&last, &called};
    return st == ST_OK ? srf_add(fx, state, row) : st;
}

static Status sequence_parameters(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    CatRelation *rel;
    TRY(begin_rows(fx, values, &r, &rel));
    CatSequence q = *rel->sequence;
    Status st = catalog_may_use_for_any(r.cx, r.view, rel, ACL_SELECT | ACL_UPDATE | ACL_USAGE);
    catalog_release(rel);
    const void *const row[] = {&q.start, &q.min, &q.max, &q.increment, &q.cycle, &q.cache, &q.type};
    return st == ST_OK ? srf_add(fx, state, row) : st;
}

static const KernelDef kernels[] = {
    SYS("nextval_oid", nextval, FN_DRAWS | FN_ANY_GROUP | FN_RUNS_RESTRICTED),
    SYS("setval_oid", setval2, FN_SETS_SEQUENCE | FN_RUNS_RESTRICTED),
    SYS("setval3_oid", setval3, FN_SETS_SEQUENCE | FN_RUNS_RESTRICTED),
    SYS("currval_oid", currval, FN_READS_LAST_DRAW | FN_ANY_GROUP | FN_RUNS_RESTRICTED),
    SYS("lastval", lastval, FN_READS_LAST_DRAW | FN_ANY_GROUP | FN_RUNS_RESTRICTED),
    SYS("pg_sequence_last_value", last_value, FN_READS_STORAGE),
};
static const SrfDef srfs[] = {
    {.fn = 6427, .rows = sequence_data, .flags = FN_READS_STORAGE},
    {.fn = 3078, .rows = sequence_parameters, .flags = FN_READS_CATALOG},
};
const SysList sys_sequence_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
