/*
 * logical/feed_access.c: privileges and row-level security on changes (see feeds.h).
 *
 * Key idea: the policies are applied by the binder and the executor, as for any query. The query is SELECT FROM a table
 * whose only row consists of the query's parameters (BindGiven.is_row), so a change is visible if it returns a row.
 */
#include "bind/derive/walk.h"
#include "catalog/rights/policy.h"
#include "catalog/rights/role_rights.h"
#include "catalog/shard/whole.h"
#include "feed/format.h"
#include "logical/feed_access.h"
#include "session/core.h"

typedef struct GuardedTable {
    Oid oid;
    bool is_secured; /* its policies apply to the role */
    bool is_owned;   /* the role has the privileges of its owner */
    bool has_dropped_columns;
    Source *query; /* NULL until a row is tested */
} GuardedTable;

struct FeedAccess {
    Session *session;
    U64Map numbers; /* OID -> place in `tables` */
    /* The last check passed under these; `role` is 0 if none has. */
    Oid role;
    uint64_t definitions, own_definitions;
    uint32_t n_tables;
    GuardedTable tables[];
};

static size_t access_bytes(uint32_t n_tables)
{
    return sizeof(FeedAccess) + n_tables * sizeof(GuardedTable);
}

Status feed_access_new(Session *s, const Oid *tables, uint32_t n_tables, FeedAccess **out_access)
{
    FeedAccess *a = mem_alloc0(&s->budget, access_bytes(n_tables));
    if (a == NULL) {
        return ctx_nomem(&s->cx, access_bytes(n_tables));
    }
    a->session = s;
    a->n_tables = n_tables;
    u64map_init(&a->numbers, &s->budget);
    for (uint32_t i = 0; i < n_tables; i++) {
        a->tables[i].oid = tables[i];
        if (!u64map_put(&a->numbers, tables[i], i)) {
            feed_access_free(a);
            return ctx_nomem(&s->cx, access_bytes(n_tables));
        }
    }
    *out_access = a;
    return ST_OK;
}

void feed_access_free(FeedAccess *a)
{
    if (a == NULL) {
        return;
    }
    for (uint32_t i = 0; i < a->n_tables; i++) {
        source_release(a->session, a->tables[i].query);
    }
    u64map_done(&a->numbers);
    mem_free(&a->session->budget, a, access_bytes(a->n_tables));
}

/* ---- privileges ---- */

static Status open_table(Session *s, Oid oid, CatRelation **out_rel)
{
    const Status st = catalog_relation(&s->cx, &s->view, oid, out_rel);
    return st == ST_UNDEFINED_TABLE ? err_set(&s->error, st, "relation with OID %u does not exist", oid) : st;
}

static Status require_all_changes(Session *s, const CatRelation *rel)
{
    FeedHistory history = {0};
    TRY(cat_is_distributed(rel) ? feed_history(&s->cx, s->engine->feed, &s->view, rel->oid, &history) : ST_OK);
    return whole_require_changes(&s->cx, &s->view, rel, history.window_us != 0 ? history.since : LSN_MAX,
                                 "reading changes");
}

/* As current_user, also in a foreign key's action, where the view has the rights of a table's owner. */
static Status check_table(Session *s, GuardedTable *t)
{
    const Oid outer = s->view.role;
    CatRelation *rel = NULL;
    TRY(open_table(s, t->oid, &rel));
    s->view.role = s->role;
    Status st = catalog_may_use_object(&s->cx, &s->view, CAT_SCHEMA, rel->schema, ACL_USAGE);
    st = st == ST_OK ? catalog_may_use(&s->cx, &s->view, rel, ACL_SELECT) : st;
    st = st == ST_OK ? require_all_changes(s, rel) : st;
    t->is_secured = false;
    st = st == ST_OK && rel->row_security ? catalog_row_security(&s->cx, &s->view, rel, s->role, &t->is_secured) : st;
    st = st == ST_OK ? catalog_acts_as_owner(&s->cx, &s->view, s->role, rel->oid, rel->owner, &t->is_owned) : st;
    t->has_dropped_columns = false;
    for (unsigned i = 0; i < rel->n_columns; i++) {
        t->has_dropped_columns |= rel->columns[i].dropped;
    }
    s->view.role = outer;
    catalog_release(rel);
    source_release(s, t->query);
    t->query = NULL;
    return st;
}

/* See definer_enter. A commit takes no lock of a table and does not wait for the disk, so this is short. */
static Status await_definers(Session *s)
{
    enum { LOOK_EVERY_US = 50 };
    while (UNLIKELY(atomic_load(&s->engine->definers) > 0)) {
        TRY(ctx_interrupted(&s->cx));
        os_sleep_us(LOOK_EVERY_US);
    }
    return ST_OK;
}

Status feed_access_check(FeedAccess *a)
{
    Session *s = a->session;
    TRY(await_definers(s));
    const uint64_t definitions = atomic_load(&s->engine->definitions);
    if (a->role == s->role && a->definitions == definitions && a->own_definitions == s->own->reads.own_definitions) {
        return ST_OK;
    }
    a->role = 0;
    for (uint32_t i = 0; i < a->n_tables; i++) {
        TRY(check_table(s, &a->tables[i]));
    }
    a->role = s->role;
    a->definitions = definitions;
    a->own_definitions = s->own->reads.own_definitions;
    return ST_OK;
}

/* ---- policies ---- */

/* A row in today's columns. It lacks a long value that capture has left out, and one whose column was retyped. */
typedef struct JudgedRow {
    const CatRelation *rel;
    HeapValue *values;
    ExprParam *params;
    bool lacks_values;
    const char *missed; /* a column that it lacks and a policy reads */
} JudgedRow;

static Status refuse_lacking(Session *s, const char *table, const char *column)
{
    (void)err_set(&s->error, ST_SNAPSHOT_TOO_OLD,
                  "row-level security needs column \"%s\" of table \"%s\", which a stored change lacks", column, table);
    err_detail(&s->error, "The column got another type, or row-level security was enabled, after the change.");
    err_hint(&s->error, "Read the table again and go on from there, or read the change as a role with BYPASSRLS.");
    return ST_SNAPSHOT_TOO_OLD;
}

static ExprVisit find_missed(void *arg, const Expr *e)
{
    JudgedRow *row = arg;
    if (e->kind == EXPR_PARAM && e->op == EXPR_PARAM_EXTERN && row->values[e->u.number - 1].state == HEAP_OVERFLOW) {
        row->missed = row->rel->columns[e->u.number - 1].name;
    }
    return EXPR_DESCEND;
}

static Status check_not_missed(Session *s, const Plan *plan, JudgedRow *row)
{
    TRY(row->lacks_values ? logical_walk_exprs(plan->logical->query, find_missed, row, &s->error) : ST_OK);
    return row->missed != NULL ? refuse_lacking(s, row->rel->name, row->missed) : ST_OK;
}

static Status run_query(Frame *f, GuardedTable *t, JudgedRow *row, bool *out_passes)
{
    Session *s = f->session;
    FrameCounts counts = {0};
    Plan *plan = NULL;
    TRY(t->query == NULL ? source_own(s, STR_LIT("SELECT FROM ONLY changed"), &t->query) : ST_OK);
    TRY(frame_plan(f, source_only_statement(t->query), &plan));
    Status st = check_not_missed(s, plan, row);
    st = st == ST_OK ? frame_execute(f, plan, row->params, row->rel->n_columns, NULL, &counts) : st;
    plan_drop(s, plan);
    *out_passes = counts.rows > 0;
    return st;
}

static Status test_row(Frame *f, GuardedTable *t, const FeedChange *change, const FeedRow *row, bool *out_passes)
{
    Session *s = f->session;
    const CatRelation *rel = f->tables->v->rel;
    HeapValue *values = ARENA_ARRAY(s->cx.arena, HeapValue, rel->n_columns + 1u);
    ExprParam *params = ARENA_ARRAY(s->cx.arena, ExprParam, rel->n_columns + 1u);
    *out_passes = false;
    if (row->values == NULL) {
        return ST_OK;
    }
    TRY(values != NULL && params != NULL ? ST_OK : ctx_nomem(&s->cx, rel->n_columns * sizeof *params));
    JudgedRow judged = {.rel = rel, .values = values, .params = params};
    TRY(feed_row_known_in(&s->cx, &s->view, change->table, row, rel, values));
    for (unsigned i = 0; i < rel->n_columns; i++) {
        judged.lacks_values |= values[i].state == HEAP_OVERFLOW;
        params[i].is_null = values[i].state != HEAP_PRESENT;
        memcpy(&params[i].value, values[i].bytes, sizeof values[i].bytes);
    }
    return run_query(f, t, &judged, out_passes);
}

static Status test_rows(Session *s, GuardedTable *t, const CatRelation *rel, const FeedChange *change, bool passes[2])
{
    const GivenRelations given = {&(BindGiven){.name = "changed", .rel = rel, .is_row = true}, 1};
    Frame *outer = NULL, *f = NULL;
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_READ_ONLY, .role = s->role}, &outer));
    Status st = frame_push(s, &(FrameOptions){.snapshot = FRAME_SEES_NEWEST}, &f);
    if (st == ST_OK) {
        f->tables = &given;
        st = test_row(f, t, change, &change->old_row, &passes[0]);
        st = st == ST_OK ? test_row(f, t, change, &change->new_row, &passes[1]) : st;
        st = frame_pop(f, st);
    }
    return frame_pop(outer, st);
}

/* For an update that becomes an insert: the receiver has no row that it could take unchanged values from. */
static Status check_whole(Session *s, const FeedChange *change)
{
    const FeedTable *table = change->table;
    for (unsigned i = 0; i < table->n_columns; i++) {
        if (change->new_row.values[i].state == HEAP_OVERFLOW) {
            return refuse_lacking(s, table->name, table->columns[i].name);
        }
    }
    return ST_OK;
}

static GuardedTable *guarded_table(FeedAccess *a, Oid oid)
{
    uint64_t number = 0;
    const bool is_known = u64map_get(&a->numbers, oid, &number);
    ASSERT(is_known && a->role != 0);
    return &a->tables[number];
}

static bool has_rows(const FeedChange *change)
{
    return change->old_row.values != NULL || change->new_row.values != NULL;
}

/* Without `may_filter` the change is visible only if all its rows are. */
static Status apply_policies(FeedAccess *a, const FeedChange *change, bool may_filter, FeedChange *out_shown,
                             bool *out_visible)
{
    Session *s = a->session;
    CatRelation *rel = NULL;
    bool passes[2] = {false, false};
    *out_shown = *change;
    *out_visible = true;
    GuardedTable *t = has_rows(change) ? guarded_table(a, change->named) : NULL;
    if (t == NULL || !t->is_secured) {
        return ST_OK;
    }
    TRY(catalog_open_oid(&s->cx, &s->view, change->named, LOCK_ACCESS_SHARE, &rel));
    const Status st = test_rows(s, t, rel, change, passes);
    catalog_release(rel);
    out_shown->old_row = passes[0] ? change->old_row : (FeedRow){0};
    out_shown->new_row = passes[1] ? change->new_row : (FeedRow){0};
    if (change->op == FEED_UPDATE && passes[0] != passes[1]) {
        out_shown->op = passes[0] ? FEED_DELETE : FEED_INSERT;
    }
    *out_visible = st == ST_OK && (passes[0] || passes[1]) && (may_filter || out_shown->op == change->op);
    return *out_visible && !passes[0] ? check_whole(s, change) : st;
}

/* ---- columns ---- */

/* A privilege on a table does not cover the columns that a child adds. Partitions add none. */
static bool is_of_child(const FeedChange *change)
{
    return change->table->oid != change->named && change->table->root == change->table->oid;
}

static Status narrow_rows(Session *s, FeedChange *io_change)
{
    const FeedTable *table = io_change->table;
    CatRelation *named = NULL;
    TRY(open_table(s, io_change->named, &named));
    Status st = feed_row_narrow(&s->cx, &s->view, table, named, &io_change->old_row);
    st = st == ST_OK ? feed_row_narrow(&s->cx, &s->view, table, named, &io_change->new_row) : st;
    catalog_release(named);
    return st;
}

/* A role may have got its privilege after a column or an attribute was dropped, so only the owner sees those values. */
static Status hide_columns(Session *s, const GuardedTable *t, FeedChange *io_change)
{
    if (is_of_child(io_change) || (!t->is_owned && t->has_dropped_columns)) {
        TRY(narrow_rows(s, io_change));
    }
    if (t->is_owned) {
        return ST_OK;
    }
    TRY(feed_row_hide_dropped_fields(&s->cx, &s->view, io_change->table, &io_change->old_row));
    return feed_row_hide_dropped_fields(&s->cx, &s->view, io_change->table, &io_change->new_row);
}

/* ---- changes ---- */

Status feed_access_filter(FeedAccess *a, const FeedChange *change, FeedChange *out_shown, bool *out_visible)
{
    TRY(apply_policies(a, change, true, out_shown, out_visible));
    return *out_visible && has_rows(out_shown) ? hide_columns(a->session, guarded_table(a, change->named), out_shown)
                                               : ST_OK;
}

Status feed_access_for_slot(FeedAccess *a, const FeedChange *change, FeedChange *out_shown, bool *out_visible)
{
    Session *s = a->session;
    const bool may_filter = setting_on(s->settings, SETTING_slot_row_security);
    TRY(apply_policies(a, change, may_filter, out_shown, out_visible));
    if (*out_visible || may_filter) {
        return *out_visible && has_rows(out_shown) && is_of_child(out_shown) ? narrow_rows(s, out_shown) : ST_OK;
    }
    (void)err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                  "row-level security hides a change of table \"%s\" from the replication slot", change->table->name);
    err_hint(&s->error,
             "Give the role BYPASSRLS to get all changes, or set slot_row_security = on to get only the rows "
             "that the policies show.");
    return ST_INSUFFICIENT_PRIVILEGE;
}
