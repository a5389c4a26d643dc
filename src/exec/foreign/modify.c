/*
 * exec/foreign/modify.c: INSERT, and UPDATE and DELETE by address, on a foreign table or a foreign partition.
 *
 * The child's rows go to the wrapper in batches. A batch has one row where a trigger or a routine could tell. As in
 * PostgreSQL, NOT NULL, CHECK and the partition constraint are left to the server, and so are generated columns.
 * RETURNING, AFTER triggers and a view's CHECK OPTION see the row that the server has stored.
 */
#include "base/map.h"
#include "base/minmax.h"
#include "base/try.h"
#include "exec/foreign/foreign.h"
#include "exec/long_values/computed.h"
#include "exec/route/route.h"
#include "plan/ctid/forms.h"

enum { STRINGS_BYTES = 1024, RETURNED_ROWS_MAX = 256 };

typedef struct ForeignModify {
    Op *op;
    const PhysicalModify *plan;
    Writer writer; /* for triggers and errors */
    ForeignRelation relation;
    ForeignChange change;
    ForeignWriter *remote;
    OpExprs values, checks, returning;
    OpExprs domains; /* of the returned columns */
    bool *updated;
    bool fires_before, fires_after, reads_old;
    bool may_repeat; /* a join may deliver a row twice, which changes only the first time: */
    U64Map seen;
    uint32_t rows_max; /* of a batch */

    const Chunk *in;
    uint32_t at; /* its rows before this have been in a batch */
    uint16_t *sel, *done;
    uint32_t n, n_done;
    ForeignAddress *addresses;
    Chunk *row; /* view: the table's columns, then the child's, then plan->system */
    /* These have the table's columns and a ctid. */
    Chunk *old, *changed, *returned;
    Chunk *system, *out;
    HeapValue *old_row, *new_row;
    Arena strings; /* of what the triggers return */
    bool has_begun;
} ForeignModify;

/* ---- opening ---- */

static Status open_chunks(Op *op, ForeignModify *m)
{
    const CatRelation *rel = m->plan->relation;
    const Physical *child = op->node->left;
    const uint32_t own = rel->n_columns, viewed = own + child->n_columns, n = viewed + m->plan->system.n;
    ValueType *types = ARENA_ARRAY(op_arena(op), ValueType, n + 1);
    ValueType *stored = ARENA_ARRAY(op_arena(op), ValueType, own + 1);
    if (types == NULL || stored == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *types);
    }
    for (uint32_t i = 0; i < n; i++) {
        types[i] = i < own      ? rel->columns[i].value_type
                   : i < viewed ? child->types[i - own]
                                : m->plan->system.v[i - viewed].type;
    }
    memcpy(stored, types, own * sizeof *stored);
    stored[own] = value_type_of(OID_TID);
    TRY(op_new_view(op, types, n, &m->row));
    TRY(op_new_chunk(op, types + viewed, m->plan->system.n, &m->system));
    TRY(op_new_chunk(op, stored, own + 1, &m->old));
    if (m->fires_before) {
        TRY(op_new_chunk(op, stored, own + 1, &m->changed));
    }
    if (m->change.is_returned != NULL) {
        TRY(op_new_chunk(op, stored, own + 1, &m->returned));
        TRY(foreign_domains_open(op, stored, m->change.is_returned, own, &m->domains));
    }
    return op_new_view(op, op->node->types, op->node->n_columns, &m->out);
}

static Status list_set_columns(Op *op, ForeignModify *m)
{
    const CatRelation *rel = m->plan->relation;
    bool *is_set = ARENA_ARRAY(op_arena(op), bool, rel->n_columns + 1u);
    m->updated = ARENA_ARRAY(op_arena(op), bool, rel->n_columns + 1u);
    if (is_set == NULL || m->updated == NULL) {
        return ctx_nomem(op->exec->cx, rel->n_columns);
    }
    for (uint32_t i = 0; i < m->plan->n_set && m->plan->kind == LOGICAL_UPDATE; i++) {
        m->updated[m->plan->set[i].attribute - 1] = true;
    }
    for (uint32_t i = 0; i < rel->n_columns && m->plan->kind != LOGICAL_DELETE; i++) {
        is_set[i] = !rel->columns[i].dropped && (m->plan->kind == LOGICAL_INSERT || m->fires_before || m->updated[i]);
    }
    m->change.is_set = is_set;
    return ST_OK;
}

static bool is_column(void *arg, ColumnId id)
{
    return id == *(const ColumnId *)arg;
}

/* A partition's plan names the row by the ids of the table above it, so there all columns are returned. */
static Status list_returned_columns(Op *op, ForeignModify *m)
{
    const PhysicalModify *plan = m->plan;
    const CatRelation *rel = plan->relation;
    const bool wants_all = m->fires_after || plan->view_checks < plan->checks.n;
    if (!wants_all && plan->returning.n == 0) {
        return ST_OK;
    }
    bool *is_returned = ARENA_ARRAY(op_arena(op), bool, rel->n_columns + 1u);
    if (is_returned == NULL) {
        return ctx_nomem(op->exec->cx, rel->n_columns);
    }
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        is_returned[i] = !rel->columns[i].dropped && (wants_all || op->target != NULL);
        for (uint32_t k = 0; k < plan->returning.n && !rel->columns[i].dropped && !is_returned[i]; k++) {
            TRY(expr_uses_columns(plan->returning.exprs[k], is_column, &(ColumnId){plan->row_ids[i]}, op->exec->cx->err,
                                  &is_returned[i]));
        }
    }
    for (uint32_t i = 0; i < plan->system.n; i++) {
        is_returned[rel->n_columns] |= attribute_is_any_ctid(plan->system.v[i].attribute);
    }
    m->change.is_returned = is_returned;
    return ST_OK;
}

static bool has_policies(const PhysicalModify *plan)
{
    return plan->checks.n > 0 && plan->logical_checks[0].policy != 0;
}

static bool joins_rows(const Physical *n)
{
    while (n->kind == PHYSICAL_FILTER || n->kind == PHYSICAL_PROJECT) {
        n = n->left;
    }
    return n->kind != PHYSICAL_FOREIGN_SCAN && n->kind != PHYSICAL_MEMBER_SCAN;
}

static void choose_methods(Op *op, ForeignModify *m)
{
    const PhysicalModify *plan = m->plan;
    const uint8_t event = trigger_event_of(plan->kind);
    m->fires_before = (m->writer.before_events & event) != 0;
    m->fires_after = (m->writer.after_events & event) != 0;
    m->reads_old = plan->kind != LOGICAL_INSERT && (m->fires_before || m->fires_after || has_policies(plan));
    m->may_repeat = plan->kind != LOGICAL_INSERT && joins_rows(op->node->left);
    const bool one_by_one = m->fires_before || m->fires_after || m->reads_old || plan->values.in_turn;
    m->rows_max = one_by_one ? 1 : plan->returning.n > 0 ? MIN(op->capacity, RETURNED_ROWS_MAX) : op->capacity;
}

static Status open_wrapper(Op *op, ForeignModify *m)
{
    Exec *e = op->exec;
    Oid role = 0;
    TRY(foreign_role_of_target(e->cx, e->plan->statement, m->writer.target, e->env->view->role, &role));
    TRY(e->env->describe_foreign(e->cx, op_arena(op), m->plan->relation, role, &m->relation));
    TRY(foreign_may_change(e->cx, &m->relation, m->plan->kind));
    if (m->plan->conflict != NULL && m->plan->conflict->update) {
        return err_set(e->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "ON CONFLICT DO UPDATE is not supported for foreign tables");
    }
    m->change.relation = &m->relation;
    m->change.kind = m->plan->kind;
    m->change.ignores_conflicts = m->plan->conflict != NULL;
    TRY(list_set_columns(op, m));
    TRY(list_returned_columns(op, m));
    return m->relation.wrapper->open_writer(e->cx, &m->change, &m->remote);
}

static Status foreign_modify_open(Op *op)
{
    ForeignModify *m = op->state;
    Exec *e = op->exec;
    m->op = op;
    m->plan = &op->node->u.modify;
    op->capacity = op->child[0]->capacity;
    arena_init(&m->strings, &e->budget, STRINGS_BYTES);
    u64map_init(&m->seen, &e->budget);
    TRY(write_open(&m->writer, e->env, &e->budget, op_arena(op), m->plan->relation));
    if (op->target != NULL) {
        target_adopt_writer(op->target, &m->writer);
    }
    choose_methods(op, m);
    TRY(open_wrapper(op, m));
    m->sel = ARENA_ARRAY(op_arena(op), uint16_t, op->capacity);
    m->done = ARENA_ARRAY(op_arena(op), uint16_t, op->capacity);
    m->addresses = ARENA_ARRAY(op_arena(op), ForeignAddress, op->capacity);
    if (m->sel == NULL || m->done == NULL || m->addresses == NULL) {
        return ctx_nomem(e->cx, op->capacity * sizeof *m->addresses);
    }
    TRY(write_rows(&m->writer, op_arena(op), 1, &m->old_row));
    TRY(write_rows(&m->writer, op_arena(op), 1, &m->new_row));
    TRY(op_exprs_open(op, &m->plan->values, op->capacity, &m->values));
    TRY(op_exprs_open(op, &m->plan->checks, op->capacity, &m->checks));
    TRY(op_exprs_open(op, &m->plan->returning, op->capacity, &m->returning));
    return open_chunks(op, m);
}

static void foreign_modify_end(Op *op)
{
    ForeignModify *m = op->state;
    if (m->remote != NULL) {
        m->relation.wrapper->close_writer(m->remote);
    }
    op_exprs_end(&m->values);
    op_exprs_end(&m->checks);
    op_exprs_end(&m->returning);
    op_exprs_end(&m->domains);
    op_chunk_done(m->old);
    op_chunk_done(m->changed);
    op_chunk_done(m->returned);
    op_chunk_done(m->system);
    write_done(&m->writer);
    u64map_done(&m->seen);
    arena_done(&m->strings);
}

/* ---- a batch before it is written ---- */

static Tid tid_at(const ForeignModify *m, uint32_t row)
{
    return *(const Tid *)vec_at(&m->in->columns[m->plan->row], row);
}

/* Takes the next rows of the input into m->sel, and computes their values. */
static Status take_rows(ForeignModify *m)
{
    const Exec *e = m->op->exec;
    uint64_t unused = 0;
    uint32_t n = MIN(m->rows_max, chunk_rows(m->in) - m->at);
    for (uint32_t i = 0; i < n; i++) {
        m->sel[i] = (uint16_t)sel_row(m->in->sel, m->at + i);
    }
    if (m->plan->values.n > 0) {
        TRY(op_exprs_eval_slice(&m->values, m->in, m->sel, &n));
    }
    m->at += n;
    m->n = 0;
    for (uint32_t i = 0; i < n; i++) {
        const uint16_t row = m->sel[i];
        if (m->may_repeat && u64map_get(&m->seen, tid_at(m, row).v, &unused)) {
            continue;
        }
        if (m->may_repeat && !u64map_put(&m->seen, tid_at(m, row).v, 1)) {
            return ctx_nomem(e->cx, sizeof(Tid));
        }
        if (m->plan->kind != LOGICAL_INSERT) {
            m->addresses[row] = foreign_tid_address(e, tid_at(m, row));
        }
        m->sel[m->n++] = row;
    }
    return ST_OK;
}

static Status set_all_null(const ForeignModify *m, Chunk *chunk)
{
    chunk_reset(chunk);
    for (uint32_t i = 0; i < chunk->ncolumns; i++) {
        if (!vec_set_constant(&chunk->columns[i], NULL)) {
            return ctx_nomem(m->op->exec->cx, sizeof(ExprValue));
        }
    }
    return ST_OK;
}

static void show_table_columns(ForeignModify *m, const Chunk *from)
{
    for (uint32_t i = 0; i < m->plan->relation->n_columns; i++) {
        vec_ref(&m->row->columns[i], &from->columns[i]);
    }
}

/* Shows the new rows in m->row: the old ones, or NULLs, with the values that the statement sets. */
static Status compose_rows(ForeignModify *m)
{
    const PhysicalModify *plan = m->plan;
    const uint32_t own = plan->relation->n_columns;
    bool is_found = true;
    if (m->reads_old) {
        chunk_reset(m->old);
        TRY(m->relation.wrapper->fetch(m->remote, m->addresses[m->sel[0]], m->sel[0], m->old, &is_found));
        m->n = is_found;
    } else {
        TRY(set_all_null(m, m->old));
    }
    show_table_columns(m, m->old);
    for (uint32_t i = 0; i < plan->n_set && plan->kind != LOGICAL_DELETE; i++) {
        if (plan->set[i].value < plan->values.n) {
            vec_ref(&m->row->columns[plan->set[i].attribute - 1], m->values.values[plan->set[i].value]);
        }
    }
    for (uint32_t i = 0; i < m->op->node->left->n_columns && i < m->in->ncolumns && plan->returning.n > 0; i++) {
        vec_ref(&m->row->columns[own + i], &m->in->columns[i]);
    }
    m->row->count = m->in->count;
    return ST_OK;
}

static void copy_row(const ForeignModify *m, const Chunk *from, uint16_t row, HeapValue *out_row)
{
    const CatRelation *rel = m->plan->relation;
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        out_row[i] =
            rel->columns[i].dropped ? heap_null() : heap_value_of(&from->columns[i], row, &rel->columns[i].value_type);
    }
}

/* Describes the one row of the batch to the triggers. */
static RowChange row_change(const ForeignModify *m)
{
    const LogicalModifyKind kind = m->plan->kind;
    if (kind != LOGICAL_INSERT) {
        copy_row(m, m->old, m->sel[0], m->old_row);
    }
    if (kind != LOGICAL_DELETE) {
        copy_row(m, m->row, m->sel[0], m->new_row);
    }
    return (RowChange){.rel = m->plan->relation,
                       .target = m->writer.target,
                       .event = trigger_event_of(kind),
                       .updated = kind == LOGICAL_UPDATE ? m->updated : NULL,
                       .old_row = kind != LOGICAL_INSERT ? m->old_row : NULL,
                       .new_row = kind != LOGICAL_DELETE ? m->new_row : NULL,
                       .moves = m->writer.adopts};
}

static Status fire_before(ForeignModify *m)
{
    const ExecTriggers *hooks = m->op->exec->env->triggers;
    const RowChange change = row_change(m);
    bool is_skipped = false;
    arena_reset(&m->strings);
    TRY(hooks->before_row(hooks->arg, &change, &m->strings, change.new_row != NULL ? m->new_row : NULL, &is_skipped));
    m->n = !is_skipped;
    if (!is_skipped && change.new_row != NULL) {
        chunk_reset(m->changed);
        for (uint32_t i = 0; i < m->plan->relation->n_columns; i++) {
            heap_value_show(&m->changed->columns[i], m->sel[0], &m->new_row[i]);
        }
        show_table_columns(m, m->changed);
    }
    return ST_OK;
}

/* Tests the policies before the rows are written, and the views' CHECK OPTION afterwards. */
static Status check_rows(ForeignModify *m, bool are_written)
{
    const PhysicalModify *plan = m->plan;
    const AclMode own = plan->kind == LOGICAL_INSERT ? ACL_INSERT : ACL_UPDATE;
    const uint16_t *sel = are_written ? m->done : m->sel;
    const uint32_t n = are_written ? m->n_done : m->n;
    if (n == 0 || !(are_written ? plan->view_checks < plan->checks.n : has_policies(plan))) {
        return ST_OK;
    }
    for (uint32_t k = 0; k < plan->checks.n && (are_written || plan->logical_checks[k].policy != 0); k++) {
        const bool counts = are_written ? k >= plan->view_checks : plan->logical_checks[k].policy == own;
        TRY(op_exprs_eval_one(&m->checks, k, m->row, sel, n));
        const Vector *v = m->checks.values[k];
        for (uint32_t i = 0; i < n && counts; i++) {
            if (!vec_is_null(v, sel[i]) && *(const uint8_t *)vec_at(v, sel[i]) == 0) {
                copy_row(m, m->row, sel[i], m->new_row);
                return are_written ? write_check_error(&m->writer, plan->check_names[k], true, m->new_row)
                                   : write_policy_error(&m->writer, plan->check_names[k]);
            }
        }
    }
    return ST_OK;
}

/* ---- writing ---- */

static Status show_system_columns(ForeignModify *m)
{
    const LogicalColumns *system = &m->plan->system;
    const uint32_t first = m->row->ncolumns - system->n;
    for (uint32_t i = 0; i < system->n; i++) {
        const int16_t attribute = system->v[i].attribute;
        ExprValue value = {.i128 = 0};
        value.i32 = attribute == ATTRIBUTE_TABLEOID ? (int32_t)m->plan->relation->oid : 0;
        vec_reset(&m->system->columns[i]);
        if (!vec_set_constant(&m->system->columns[i], attribute > 0 ? NULL : &value)) {
            return ctx_nomem(m->op->exec->cx, sizeof value);
        }
        vec_ref(&m->row->columns[first + i], attribute_is_any_ctid(attribute)
                                                 ? &m->returned->columns[m->plan->relation->n_columns]
                                                 : &m->system->columns[i]);
    }
    return ST_OK;
}

static Status write_batch(ForeignModify *m)
{
    Op *op = m->op;
    uint32_t n_changed = 0;
    if (m->returned != NULL) {
        chunk_reset(m->returned);
    }
    const ForeignRows rows = {m->row, m->addresses, m->sel, m->n, m->returned};
    TRY(m->relation.wrapper->write(m->remote, &rows, m->done, &n_changed));
    if ((op->target != NULL ? op->parent : op) == op->exec->root) {
        op->exec->rows_changed += n_changed;
    }
    if (m->returned == NULL || n_changed == 0) {
        return ST_OK;
    }
    m->n_done = n_changed;
    m->returned->count = m->row->count;
    TRY(op_exprs_eval(&m->domains, m->returned, m->done, m->n_done));
    show_table_columns(m, m->returned);
    TRY(show_system_columns(m));
    if (m->fires_after) {
        const ExecTriggers *hooks = op->exec->env->triggers;
        const RowChange change = row_change(m);
        TRY(hooks->after_row(hooks->arg, &change));
    }
    return check_rows(m, true);
}

static Status next_batch(ForeignModify *m)
{
    m->n_done = 0;
    TRY(ctx_poll(m->op->exec->cx));
    TRY(take_rows(m));
    if (m->n > 0) {
        TRY(compose_rows(m));
    }
    if (m->n > 0 && m->fires_before) {
        TRY(fire_before(m));
    }
    TRY(check_rows(m, false));
    return m->n > 0 ? write_batch(m) : ST_OK;
}

static Status give(ForeignModify *m)
{
    TRY(op_exprs_eval(&m->returning, m->row, m->done, m->n_done));
    for (uint32_t i = 0; i < m->out->ncolumns; i++) {
        vec_ref(&m->out->columns[i], m->returning.values[i]);
    }
    m->out->count = m->row->count;
    m->out->sel = m->done;
    m->out->sel_count = m->n_done;
    m->op->out = m->out;
    return ST_OK;
}

static Status foreign_modify_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    ForeignModify *m = op->state;
    const bool has_triggers = op->target == NULL && write_has_statement_hooks(op->exec->env, m->plan->relation);
    if (has_triggers && !m->has_begun) {
        TRY(write_statement_begins(op));
    }
    m->has_begun = true;
    if (in != NULL) {
        m->in = in;
        m->at = 0;
    }
    while (m->in != NULL && m->at < chunk_rows(m->in)) {
        TRY(next_batch(m));
        if (m->n_done > 0 && m->plan->returning.n > 0) {
            *out_answer = EXEC_OUTPUT;
            return give(m);
        }
    }
    m->in = NULL;
    *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    return has_triggers && op->ended[0] ? write_statement_ends(op) : ST_OK;
}

const OpClass op_foreign_modify = {
    .state_bytes = sizeof(ForeignModify),
    .open = foreign_modify_open,
    .step = foreign_modify_step,
    .end = foreign_modify_end,
};
