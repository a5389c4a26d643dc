/*
 * exec/write/batch.c: new values, old rows and constraints of a batch of rows (see batch.h).
 */
#include "exec/write/batch.h"

#include "base/try.h"
#include "catalog/objects/publication.h"
#include "exec/long_values/computed.h"
#include "exec/route/route.h"
#include "exec/scan/ctids.h"
#include "exec/scan/scan.h"
#include "exec/shard/placed_rows.h"
#include "plan/ctid/forms.h"
#include "txn/deferred.h"
#include "types/text/database_bytes.h"

enum { BATCH_ARENA_BYTES = 16 * 1024, ONE_ROW_ARENA_BYTES = 2560 };

/* ---- opening ---- */

void batch_set_put(const Writer *w, BatchSet *set, uint32_t attribute, uint32_t value)
{
    const uint16_t physical = w->rel->columns[attribute].physical;
    uint32_t at = 0;
    if (set->value_of[attribute] >= 0) {
        while (set->attributes[at] != attribute) {
            at++;
        }
    } else {
        for (at = set->n++; at > 0 && set->physical[at - 1] > physical; at--) {
            set->physical[at] = set->physical[at - 1];
            set->attributes[at] = set->attributes[at - 1];
            set->values[at] = set->values[at - 1];
        }
    }
    set->physical[at] = physical;
    set->attributes[at] = attribute;
    set->values[at] = value;
    set->value_of[attribute] = (int32_t)value;
    set->keyed |= w->keyed[physical];
    set->unique |= w->unique[physical];
    set->linked |= w->linked[physical];
}

static STATUS note_updated(Op *op, const Writer *w, BatchSet *set)
{
    set->updated = ARENA_ARRAY(&op->exec->arena, bool, w->rel->n_columns + 1u);
    if (set->updated == NULL) {
        return ctx_nomem(op->exec->cx, w->rel->n_columns);
    }
    for (uint32_t k = 0; k < set->n; k++) {
        set->updated[set->attributes[k]] = true;
    }
    return ST_OK;
}

STATUS batch_set_open(Op *op, const Writer *w, const PhysicalModifyColumn *set, uint32_t n, BatchSet *out)
{
    Arena *a = &op->exec->arena;
    uint32_t columns = w->rel->n_columns;
    *out = (BatchSet){
        .attributes = ARENA_ARRAY(a, uint32_t, n + 1),
        .values = ARENA_ARRAY(a, uint32_t, n + 1),
        .physical = ARENA_ARRAY(a, uint16_t, n + 1),
        .value_of = ARENA_ARRAY(a, int32_t, columns + 1),
    };
    if (out->attributes == NULL || out->values == NULL || out->physical == NULL || out->value_of == NULL) {
        return ctx_nomem(op->exec->cx, columns * sizeof(int32_t));
    }
    memset(out->value_of, -1, columns * sizeof *out->value_of);
    for (uint32_t i = 0; i < n; i++) {
        batch_set_put(w, out, (uint32_t)set[i].attribute - 1, set[i].value);
    }
    return w->rel->n_triggers > 0 ? note_updated(op, w, out) : ST_OK;
}

/* Columns that no expression gives: the old row's, or NULL. */
static STATUS open_columns(Op *op, Batch *b, uint32_t rows)
{
    const CatRelation *rel = b->writer->rel;
    Arena *a = &op->exec->arena;
    b->old_columns = ARENA_ARRAY(a, Vector, rel->n_columns + 1u);
    if (b->old_columns == NULL) {
        return ctx_nomem(op->exec->cx, rel->n_columns * sizeof(Vector));
    }
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        Vector *v = &b->old_columns[i];
        if (!vec_init(v, (PhysType)rel->columns[i].value_type.phys, b->shows_old ? rows : 1, a) ||
            (!b->shows_old && !vec_set_constant(v, NULL))) {
            return ctx_nomem(op->exec->cx, rows * sizeof(uint64_t));
        }
    }
    return ST_OK;
}

static STATUS open_view(Op *op, Batch *b, uint32_t rows)
{
    const CatRelation *rel = b->writer->rel;
    const Physical *child = op->node->left;
    const LogicalColumns *system = &b->plan->system;
    uint32_t viewed = rel->n_columns + child->n_columns, n = viewed + system->n;
    ValueType *types = ARENA_ARRAY(&op->exec->arena, ValueType, n + 1);
    if (types == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *types);
    }
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        types[i] = rel->columns[i].value_type;
    }
    for (uint32_t i = 0; i < child->n_columns; i++) {
        types[rel->n_columns + i] = child->types[i];
    }
    for (uint32_t i = 0; i < system->n; i++) {
        types[viewed + i] = system->v[i].type;
    }
    TRY(op_new_view(op, types, n, &b->row));
    b->system = b->row->columns + viewed;
    for (uint32_t i = 0; i < system->n; i++) {
        if (!vec_init(&b->system[i], (PhysType)system->v[i].type.phys, rows, &op->exec->arena)) {
            return ctx_nomem(op->exec->cx, rows * sizeof(uint64_t));
        }
    }
    return ST_OK;
}

/* Release 0.3 kept a key whose index went with a dropped INCLUDE column. Such a key cannot be enforced. */
static STATUS refuse_key_without_index(Ctx *cx, const CatRelation *rel)
{
    for (const CatConstraint *c = rel->constraints; c < rel->constraints + rel->n_constraints; c++) {
        bool lacks_index = c->type == 'p' || c->type == 'u';
        for (uint16_t x = 0; lacks_index && x < rel->n_indexes; x++) {
            lacks_index = rel->indexes[x].oid != c->index;
        }
        if (lacks_index) {
            (void)err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                          "constraint \"%s\" of table \"%s\" has no index, and cannot be enforced", c->name, rel->name);
            err_hint(cx->err, "Drop the constraint, delete any duplicates, and add it again.");
            return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
        }
    }
    return ST_OK;
}

STATUS batch_open(Op *op, const PhysicalModify *plan, Writer *w, LogicalModifyKind kind, const PhysicalExprs *values,
                  const BatchSet *set, uint32_t rows, bool reads_old, bool shows_old, Batch *out)
{
    Arena *a = &op->exec->arena;
    const bool fires_before = (w->before_events & trigger_event_of(kind)) != 0;
    shows_old |= kind != LOGICAL_INSERT && (fires_before || (w->after_events & trigger_event_of(kind)) != 0);
    shows_old |= kind == LOGICAL_UPDATE && w->placed != NULL; /* the whole row says where it belongs */
    *out = (Batch){.exec = op->exec,
                   .writer = w,
                   .plan = plan,
                   .kind = kind,
                   .n_values = values->n,
                   .set = set,
                   .reads_old = reads_old || shows_old || (w->captures && kind != LOGICAL_INSERT),
                   .shows_old = shows_old,
                   .fires_before = fires_before};
    arena_init(&out->arena, &op->exec->budget, rows == 1 ? ONE_ROW_ARENA_BYTES : BATCH_ARENA_BYTES);
    if (w->rel->publishing != NULL && kind != LOGICAL_INSERT) {
        TRY(catalog_may_publish(op->exec->cx, w->rel, kind == LOGICAL_UPDATE ? PUBLISH_UPDATE : PUBLISH_DELETE));
    }
    if (kind != LOGICAL_DELETE && w->rel->table != NULL && w->rel->n_constraints > 0) {
        TRY(refuse_key_without_index(op->exec->cx, w->rel));
    }
    out->found = ARENA_ARRAY(a, uint16_t, rows);
    out->done = ARENA_ARRAY(a, uint16_t, rows);
    out->returned = ARENA_ARRAY(a, uint16_t, plan->returning.n > 0 ? rows : 0);
    out->new_values = ARENA_ARRAY(a, HeapValue, (fires_before ? w->rel->n_columns : set->n) + 1);
    Status st = write_rows(w, a, 1, &out->new_row);
    if (st == ST_OK && (out->found == NULL || out->done == NULL || out->returned == NULL || out->new_values == NULL)) {
        st = ctx_nomem(op->exec->cx, rows * sizeof(uint16_t));
    }
    if (st == ST_OK && kind != LOGICAL_INSERT && (w->before_events | w->after_events) != 0) {
        out->old_xmins = ARENA_ARRAY(a, uint32_t, rows);
        st = out->old_xmins != NULL ? ST_OK : ctx_nomem(op->exec->cx, rows * sizeof(uint32_t));
    }
    if (st == ST_OK) {
        st = op_exprs_open(op, values, rows, &out->values);
    }
    if (st == ST_OK && kind != LOGICAL_DELETE) {
        st = op_exprs_open(op, &plan->generated, rows, &out->generated);
    }
    if (st == ST_OK) {
        st = op_exprs_open(op, &plan->checks, rows, &out->checks);
    }
    if (st == ST_OK) {
        st = op_exprs_open(op, &plan->returning, rows, &out->returning);
    }
    expr_pass_references(kind == LOGICAL_UPDATE ? out->values.state : NULL, NULL, NULL);
    expr_pass_references(out->returning.state, NULL, NULL);
    if (st == ST_OK) {
        st = open_columns(op, out, rows);
    }
    if (st == ST_OK && fires_before) {
        st = batch_before_open(op, out, rows);
    }
    return st == ST_OK ? open_view(op, out, rows) : st;
}

void batch_renew(Batch *b)
{
    op_exprs_restart(&b->values);
    op_exprs_restart(&b->generated);
    op_exprs_restart(&b->checks);
    op_exprs_restart(&b->returning);
    b->n_done = 0;
    b->next = b->n;
    b->knows_triggers = false;
}

void batch_end(Batch *b)
{
    if (b->writer == NULL) {
        return;
    }
    op_exprs_end(&b->values);
    op_exprs_end(&b->generated);
    op_exprs_end(&b->checks);
    op_exprs_end(&b->returning);
    for (uint32_t i = 0; b->old_columns != NULL && i < b->writer->rel->n_columns; i++) {
        vec_done(&b->old_columns[i]);
    }
    for (uint32_t i = 0; b->system != NULL && i < b->plan->system.n; i++) {
        vec_done(&b->system[i]);
    }
    batch_before_end(b);
    long_pins_release(&b->pins);
    arena_done(&b->arena);
}

/* ---- the rows ---- */

void batch_begin(Batch *b, const Chunk *child, const uint16_t *sel, uint32_t n)
{
    uint32_t own = b->writer->rel->n_columns;
    ASSERT(b->n_done == 0 && b->next == b->n);
    b->child = child;
    b->sel = sel;
    b->n = b->limit = n;
    b->next = b->n_put_off = 0;
    b->window.end = 0;
    b->old = NULL;
    if (UNLIKELY(b->fires_before)) {
        ASSERT(n == 1);
        batch_before_reset(b);
    }
    if (exec_met_long_values(b->exec)) {
        b->reads_old |= b->kind == LOGICAL_UPDATE; /* a new value may be a reference to the old one */
        long_pins_release(&b->pins);
    }
    arena_reset(&b->arena);
    b->row->count = child->count;
    for (uint32_t i = own; i < b->row->ncolumns - b->plan->system.n; i++) {
        vec_ref(&b->row->columns[i], &child->columns[i - own]);
    }
}

static STATUS show_old(Batch *b, uint32_t number, const HeapValue *old, uint64_t *io_bytes)
{
    const CatRelation *rel = b->writer->rel;
    const HeapValue none = heap_null();
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const HeapValue *value = rel->columns[i].dropped ? &none : &old[rel->columns[i].physical];
        if (UNLIKELY(value->state == HEAP_OVERFLOW)) {
            TRY(batch_show_long_value(b, i, number, *value, io_bytes));
        } else {
            heap_value_show(&b->old_columns[i], number, value);
        }
    }
    return ST_OK;
}

static TxnSeen *seen_of(Batch *b)
{
    return b->newest ? &b->seen : NULL;
}

STATUS batch_fetch(Batch *b, const Tid *tids)
{
    Writer *w = b->writer;
    if (!b->reads_old) {
        return ST_OK;
    }
    Status st = write_rows(w, &b->arena, b->n, &b->old);
    uint32_t n = 0;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < b->n && st == ST_OK; i++) {
        if (UNLIKELY(bytes >= LONG_CHUNK_BYTES)) {
            b->n_put_off = b->n - i;
            break;
        }
        HeapValue *old = write_row(w, b->old, n);
        bool found;
        uint32_t *xmin = b->old_xmins != NULL ? &b->old_xmins[n] : NULL;
        st = write_fetch_stamped(w, tids[i], seen_of(b), &b->arena, old, xmin, &found);
        if (st == ST_OK && found) {
            uint32_t number = batch_number(b, i);
            b->found[n++] = (uint16_t)number;
            if (b->shows_old) {
                st = show_old(b, number, old, &bytes);
            }
        }
    }
    if (st == ST_OK && n < b->n) {
        b->sel = b->found;
        b->n = b->limit = n;
    }
    return st;
}

/* ---- new values and constraints ---- */

static void check_not_null(Batch *b)
{
    const CatRelation *rel = b->writer->rel;
    for (uint32_t a = 0; a < rel->n_columns; a++) {
        const CatColumn *c = &rel->columns[a];
        const Vector *v = &b->row->columns[a];
        if (!c->not_null || c->dropped || v->nulls == NULL || (b->kind == LOGICAL_UPDATE && b->set->value_of[a] < 0)) {
            continue;
        }
        for (uint32_t i = 0; i < b->limit; i++) {
            if (vec_is_null(v, batch_number(b, i))) {
                b->limit = i;
                b->null_attribute = (int32_t)a;
            }
        }
    }
}

/* A function may return a character that the database's encoding lacks. Stored, it would not survive a dump. */
static STATUS check_encoding(Batch *b)
{
    FnCtx fx = {.cx = b->exec->cx, .arena = &b->arena, .facts = b->exec->env->facts};
    for (uint32_t k = 0; UNLIKELY(fn_encoding(&fx) != NULL) && k < b->set->n; k++) {
        const uint32_t a = b->set->attributes[k];
        const Vector *v = &b->row->columns[a];
        for (uint32_t i = 0; i < b->n; i++) {
            const uint16_t number = (uint16_t)batch_number(b, i);
            if (!vec_is_long_ref(v, number)) { /* a reference names a value that is stored already */
                TRY(vector_check_encoding(&fx, &b->writer->rel->columns[a].value_type, v, &number, 1));
            }
        }
    }
    return ST_OK;
}

static STATUS evaluate(Batch *b, OpExprs *x, const Chunk *in, uint32_t n)
{
    Status st = op_exprs_eval(x, in, b->sel, n);
    b->failed = st != ST_OK ? x : NULL;
    return st;
}

/* NULL is no violation. */
static bool violates(const Batch *b, uint32_t check, uint32_t i)
{
    const Vector *v = b->checks.values[check];
    const uint32_t number = batch_number(b, i);
    return !vec_is_null(v, number) && *(const uint8_t *)vec_at(v, number) == 0;
}

/* Policies judge a row before NOT NULL does, so they also see the row at `limit`. No check sees a row that an earlier one has refused. */
static STATUS check_conditions(Batch *b)
{
    const PhysicalModify *plan = b->plan;
    if (plan->checks.n == 0) {
        return ST_OK;
    }
    const AclMode own = b->kind == LOGICAL_INSERT ? ACL_INSERT : ACL_UPDATE;
    uint32_t n = b->limit + (b->limit < b->n && plan->logical_checks[0].policy != 0);
    for (uint32_t k = 0; k < plan->checks.n; k++) {
        const AclMode policy = plan->logical_checks[k].policy;
        n = policy != 0 ? n : b->limit;
        const Status st = op_exprs_eval_one(&b->checks, k, b->row, b->sel, n);
        b->failed = st != ST_OK ? &b->checks : NULL;
        TRY(st);
        for (uint32_t i = 0; i < n && (policy == 0 || policy == own); i++) {
            if (violates(b, k, i)) {
                b->limit = n = i;
                b->null_attribute = -1;
                b->check = k;
            }
        }
    }
    return ST_OK;
}

const Vector *batch_value(const Batch *b, uint32_t number)
{
    if (number < b->n_values) {
        return b->values.values[number];
    }
    number -= b->n_values;
    return number < b->plan->generated.n ? b->generated.values[number]
                                         : batch_before_value(b, number - b->plan->generated.n);
}

/* Generated columns are computed from the others' new values, and read no column that is generated. */
static STATUS compute_generated(Batch *b)
{
    if (b->plan->generated.n == 0) {
        return ST_OK;
    }
    Status st = evaluate(b, &b->generated, b->row, b->n);
    for (uint32_t k = 0; k < b->set->n && st == ST_OK; k++) {
        if (b->set->values[k] >= b->n_values) {
            vec_ref(&b->row->columns[b->set->attributes[k]], batch_value(b, b->set->values[k]));
        }
    }
    return st;
}

static STATUS generate_and_check(Batch *b)
{
    const bool placed = b->writer->placed != NULL;
    if (b->kind == LOGICAL_DELETE || b->writer->routes) {
        return ST_OK;
    }
    TRY(compute_generated(b));
    TRY(UNLIKELY(placed) && b->kind == LOGICAL_UPDATE ? target_place_updated(b) : ST_OK);
    if (UNLIKELY(b->leaves)) {
        return ST_OK;
    }
    TRY(check_encoding(b));
    check_not_null(b);
    TRY(check_conditions(b));
    TRY(UNLIKELY(b->writer->here != 0) && b->kind == LOGICAL_INSERT ? placed_check_inserted(b) : ST_OK);
    return UNLIKELY(placed) && b->kind == LOGICAL_INSERT ? target_place_inserted(b) : ST_OK;
}

static STATUS fire_before_insert(Batch *b)
{
    bool skip = false;
    TRY(batch_before_fire(b, TID_NONE, &skip));
    if (skip) {
        b->n = b->limit = 0;
        return ST_OK;
    }
    return generate_and_check(b);
}

/* Goes on from the evaluated `values`. */
static STATUS complete_rows(Batch *b)
{
    const CatRelation *rel = b->writer->rel;
    if (exec_met_long_values(b->exec) && b->kind == LOGICAL_UPDATE) {
        TRY(batch_read_new_values(b));
    }
    for (uint32_t a = 0; a < rel->n_columns; a++) {
        int32_t value = b->kind == LOGICAL_DELETE ? -1 : b->set->value_of[a];
        bool computed = value >= 0 && (uint32_t)value < b->n_values;
        vec_ref(&b->row->columns[a], computed ? b->values.values[value] : &b->old_columns[a]);
    }
    if (UNLIKELY(b->fires_before)) {
        return b->kind == LOGICAL_INSERT ? fire_before_insert(b) : ST_OK;
    }
    return generate_and_check(b);
}

STATUS batch_compute(Batch *b, const Chunk *in)
{
    if (b->n == 0) {
        return ST_OK;
    }
    TRY(evaluate(b, &b->values, in, b->n));
    return complete_rows(b);
}

STATUS batch_compute_slice(Batch *b, const Chunk *in)
{
    if (b->n == 0) {
        return ST_OK;
    }
    const Status st = op_exprs_eval_slice(&b->values, in, b->sel, &b->n);
    b->limit = b->n;
    b->failed = st != ST_OK ? &b->values : NULL;
    TRY(st);
    return complete_rows(b);
}

void batch_new_row(Batch *b, uint32_t i, HeapValue *out_row)
{
    const BatchSet *s = b->set;
    if (b->old != NULL) {
        memcpy(out_row, write_row(b->writer, b->old, i), b->writer->n_physical * sizeof *out_row);
    } else {
        for (uint16_t k = 0; k < b->writer->n_physical; k++) {
            out_row[k] = heap_null();
        }
    }
    for (uint32_t k = 0; k < s->n && b->kind != LOGICAL_DELETE; k++) {
        out_row[s->physical[k]] = batch_heap_value(b, batch_value(b, s->values[k]), i, s->attributes[k]);
    }
}

bool batch_refused_by_view(const Batch *b)
{
    return b->limit < b->n && b->null_attribute < 0 && b->check >= b->plan->view_checks &&
           b->check != BATCH_CHECK_PARTITION;
}

/* What is shown of a row is all of it: an UPDATE that had no need of the old one reads it now. */
STATUS batch_violation(Batch *b, Tid tid)
{
    Writer *w = b->writer;
    if (b->null_attribute < 0 && b->check == BATCH_CHECK_PARTITION) {
        batch_new_row(b, b->limit, b->new_row);
        return write_check_error(w, NULL, false, b->new_row);
    }
    if (b->null_attribute < 0 && b->plan->logical_checks[b->check].policy != 0) {
        return write_policy_error(w, b->plan->check_names[b->check]);
    }
    if (b->kind == LOGICAL_UPDATE && b->old == NULL) {
        HeapValue *old;
        bool found;
        Status st = write_rows(w, &b->arena, b->n, &old);
        if (st == ST_OK) {
            st = write_fetch(w, tid, seen_of(b), &b->arena, write_row(w, old, b->limit), &found);
        }
        if (st != ST_OK) {
            return st;
        }
        b->old = old;
    }
    batch_new_row(b, b->limit, b->new_row);
    return b->null_attribute >= 0
               ? write_not_null_error(w, (uint32_t)b->null_attribute, b->new_row)
               : write_check_error(w, b->plan->check_names[b->check], batch_refused_by_view(b), b->new_row);
}

/* ---- changing rows ---- */

/* The indexed columns of a row never change in place. */
static STATUS key_changes(Batch *b, const bool *in_key, const HeapValue *old, bool *out_changes)
{
    const BatchSet *s = b->set;
    const HeapLayout *l = heap_newest(&b->writer->rel->shape);
    bool is_same = true;
    for (uint32_t k = 0; k < s->n && is_same; k++) {
        const HeapValue *was = &old[s->physical[k]], *is = &b->new_values[k];
        if (in_key[s->physical[k]] && was->state == HEAP_OVERFLOW) {
            TRY(batch_is_same_value(b, was, is, &is_same));
        } else if (in_key[s->physical[k]]) {
            is_same = heap_value_eq(l->columns[s->physical[k]].width, was, is);
        }
    }
    *out_changes = !is_same;
    return ST_OK;
}

/* Reading a long value costs less than writing it again. But a change event has each value that its statement has given. */
static STATUS keep_if_equal(Batch *b, const HeapValue *stored, HeapValue *io_value)
{
    bool is_same = false;
    if (!b->writer->captures && b->writer->here == 0) {
        TRY(batch_is_same_value(b, stored, io_value, &is_same));
    }
    *io_value = is_same ? *stored : *io_value;
    return ST_OK;
}

/* Long values that stay as they are are left out: txn_update frees the old value of each column that it gets. */
static STATUS update_in_place(Batch *b, Tid tid, bool keeps_any, TxnRowResult *out_result, Tid *out_tid, bool *out_no_room)
{
    Writer *w = b->writer;
    uint16_t *columns = b->set->physical;
    HeapValue *values = b->new_values;
    uint32_t n = b->set->n;
    if (keeps_any) {
        columns = ARENA_ARRAY(&w->scratch, uint16_t, n + 1);
        values = ARENA_ARRAY(&w->scratch, HeapValue, n + 1);
        if (columns == NULL || values == NULL) {
            return ctx_nomem(&w->cx, n * sizeof *values);
        }
        n = 0;
        for (uint32_t k = 0; k < b->set->n; k++) {
            columns[n] = b->set->physical[k];
            values[n] = b->new_values[k];
            n += values[n].state != HEAP_OVERFLOW;
        }
    }
    TRY(long_refs_refuse(&w->cx, heap_newest(&w->rel->shape), columns, values, n));
    return txn_update(&w->cx, w->env->txn, w->rel->table, &w->rel->shape, tid, columns, values, n, b->seen, out_result,
                      out_tid, out_no_room);
}

/* To a new place, with new entries in all indexes. */
static STATUS move(Batch *b, Tid tid, HeapValue *row, TxnRowLock strength, TxnRowResult *out_result, Tid *out_tid)
{
    Writer *w = b->writer;
    const CatRelation *r = w->rel;
    TRY(write_refuse_references(w, row));
    const PageMark pages = page_mark(&w->cx);
    const Status st = txn_move(&w->cx, w->env->txn, r->table, &r->shape, tid, row, strength, b->seen, out_result, out_tid);
    write_count(w, RELATION_UPDATED, st == ST_OK && *out_result == TXN_ROW_OK, pages);
    if (st != ST_OK || *out_result != TXN_ROW_OK) {
        return st;
    }
    relation_count(w->counts, RELATION_MOVED, tid_page(*out_tid).v != tid_page(tid).v);
    const PageMark moved = page_mark(&w->cx);
    TRY(write_fill(w, true, &w->scratch, row)); /* only now: txn_move keeps the values that it gets as references */
    relation_count_pages(w->counts, &w->cx, moved);
    return write_entries(w, row, *out_tid);
}

/* A trigger function may be replaced between two runs of a statement, so each run asks once. */
static STATUS ask_triggers(Batch *b)
{
    const Writer *w = b->writer;
    if (!b->knows_triggers) {
        TRY(w->env->triggers->reads_ctid(w->env->triggers->arg, w->rel, &b->always_moves));
        b->knows_triggers = true;
    }
    return ST_OK;
}

/* *out_is_told: the row has gone to another shard, and all who care have heard of it. */
static STATUS update(Batch *b, uint32_t i, Tid tid, TxnRowResult *out_result, Tid *out_tid, bool *out_is_told)
{
    Writer *w = b->writer;
    const BatchSet *s = b->set;
    bool moves = false, changes_unique_key = false, keeps_any = false;
    StrBuf *relocations = NULL;
    HeapValue *old = b->old != NULL ? write_row(w, b->old, i) : NULL;
    for (uint32_t k = 0; k < s->n; k++) {
        b->new_values[k] = batch_heap_value(b, batch_value(b, s->values[k]), i, s->attributes[k]);
        if (old != NULL && UNLIKELY(old[s->physical[k]].state == HEAP_OVERFLOW)) {
            TRY(keep_if_equal(b, &old[s->physical[k]], &b->new_values[k]));
            keeps_any |= b->new_values[k].state == HEAP_OVERFLOW;
        }
    }
    ASSERT(!s->keyed || old != NULL);
    TRY(UNLIKELY(w->here != 0) && s->keyed ? placed_check_updated(b, old, &relocations) : ST_OK);
    if (UNLIKELY(relocations != NULL)) {
        *out_is_told = true;
        return placed_relocate(b, i, tid, relocations, out_result, out_tid);
    }
    if (UNLIKELY((w->after_events & TRIGGER_UPDATE) != 0)) {
        TRY(ask_triggers(b));
        moves = b->always_moves;
    }
    if (s->keyed && !moves) {
        TRY(key_changes(b, w->keyed, old, &moves));
    }
    if (!moves) {
        bool no_room = false;
        const PageMark pages = page_mark(&w->cx);
        Status st = update_in_place(b, tid, keeps_any, out_result, out_tid, &no_room);
        if (st != ST_OK || !no_room) {
            write_count(w, RELATION_UPDATED_IN_PLACE, st == ST_OK && *out_result == TXN_ROW_OK, pages);
            return st;
        }
    }
    if (old == NULL) {
        bool found;
        Status st = write_fetch(w, tid, seen_of(b), &b->arena, b->new_row, &found);
        if (st != ST_OK || !found) {
            *out_result = TXN_ROW_GONE;
            return st;
        }
    } else {
        memcpy(b->new_row, old, w->n_physical * sizeof *old);
    }
    for (uint32_t k = 0; k < s->n; k++) {
        b->new_row[s->physical[k]] = b->new_values[k];
    }
    if (s->unique) {
        TRY(key_changes(b, w->unique, old, &changes_unique_key));
    }
    return move(b, tid, b->new_row, changes_unique_key ? TXN_UPDATE : TXN_NO_KEY_UPDATE, out_result, out_tid);
}

static STATUS delete_row(Batch *b, Tid tid, TxnRowResult *out_result, Tid *out_tid)
{
    Writer *w = b->writer;
    const PageMark pages = page_mark(&w->cx);
    TRY(txn_delete(&w->cx, w->env->txn, w->rel->table, tid, b->seen, out_result, out_tid));
    write_count(w, RELATION_DELETED, *out_result == TXN_ROW_OK, pages);
    return ST_OK;
}

/* Whoever is told needs the old row, so batch_open has seen to it that it was read. */
static STATUS tell(Batch *b, uint32_t i)
{
    Writer *w = b->writer;
    const bool tells = (b->kind == LOGICAL_DELETE ? w->tells_old : b->set->linked) ||
                       (w->after_events & trigger_event_of(b->kind)) != 0;
    if (!tells && !w->captures) {
        return write_capture(w, NULL, NULL);
    }
    HeapValue *old = write_row(w, b->old, i), *now = NULL;
    if (b->kind != LOGICAL_DELETE) {
        now = b->new_row;
        memcpy(now, old, w->n_physical * sizeof *old);
        for (uint32_t k = 0; k < b->set->n; k++) {
            now[b->set->physical[k]] = b->new_values[k];
        }
    }
    w->updated = b->set->updated;
    /* Whether anybody references the old key is asked at once, by indexes. A new key that is not found is asked for again. */
    TRY(w->tells_old && b->set->unique ? txn_write_deferred(&w->cx, w->env->txn) : ST_OK);
    TRY(write_capture(w, old, now));
    return tells ? write_tell(w, old, now) : ST_OK;
}

/*
 * As in PostgreSQL, a lock that was taken on the row before the change passes to the new version, and shows in its
 * xmax.
 */
static void note_versions(Batch *b, uint32_t i, Tid old_tid, Tid new_tid)
{
    Writer *w = b->writer;
    const uint32_t own = write_own_xid(w);
    const bool was_locked = b->fires_before || b->plan->conflict != NULL;
    w->old_version = batch_old_version(b, i, old_tid);
    w->new_version = (RowVersion){new_tid, own, was_locked ? own : 0};
}

/* Skipping the row would lose this statement's change, and changing it would lose the other's. */
static STATUS refuse_if_changed_since(const Batch *b, TxnRowResult result)
{
    const ExecEnv *env = b->writer->env;
    if (result != TXN_ROW_SELF || !txn_changed_by_later_command(env->txn)) {
        return ST_OK;
    }
    Status st = err_set(env->cx->err, ST_TRIGGERED_DATA_CHANGE_VIOLATION,
                        "tuple to be %s was already modified by an operation triggered by the current command",
                        b->kind == LOGICAL_DELETE ? "deleted" : "updated");
    err_hint(env->cx->err,
             "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.");
    return st;
}

/* The triggers fire only for a row that is locked, in the version that will be changed. */
static STATUS lock_and_fire(Batch *b, Tid tid, TxnRowResult *out_result, Tid *out_tid)
{
    Writer *w = b->writer;
    const TxnRowLock strength = b->kind == LOGICAL_DELETE || b->set->unique ? TXN_UPDATE : TXN_NO_KEY_UPDATE;
    TRY(txn_lock_row(&w->cx, w->env->txn, w->rel->table, tid, strength, LOCK_WAIT, b->seen, out_result, out_tid));
    if (*out_result != TXN_ROW_OK) {
        return refuse_if_changed_since(b, *out_result);
    }
    TRY(batch_before_fire(b, tid, &b->skipped));
    TRY(b->skipped ? ST_OK : generate_and_check(b));
    return b->limit == 0 ? batch_violation(b, tid) : ST_OK;
}

static STATUS watch_returned_ctids(const Batch *b)
{
    for (uint32_t k = 0; k < b->plan->system.n; k++) {
        if (attribute_is_users_ctid(b->plan->system.v[k].attribute)) {
            return ctids_watch(b->exec, b->writer->rel);
        }
    }
    return ST_OK;
}

STATUS batch_change(Batch *b, uint32_t i, Tid tid, TxnRowResult *out_result, Tid *out_tid)
{
    Writer *w = b->writer;
    TRY(watch_returned_ctids(b)); /* so that the new version has a ctid of its own */
    if (UNLIKELY(b->fires_before)) {
        TRY(lock_and_fire(b, tid, out_result, out_tid));
        if (*out_result != TXN_ROW_OK || b->skipped) {
            return ST_OK;
        }
    }
    if (UNLIKELY(b->leaves)) {
        TRY(target_move(b, tid, out_result, out_tid));
        return refuse_if_changed_since(b, *out_result);
    }
    if (b->n > 1 && b->set->keyed) {
        batch_read_ahead(b, i, false);
    }
    ArenaMark mark = arena_mark(&w->scratch);
    bool is_told = false;
    *out_tid = tid; /* unless the row moves */
    Status st = b->kind == LOGICAL_DELETE ? delete_row(b, tid, out_result, out_tid)
                                          : update(b, i, tid, out_result, out_tid, &is_told);
    if (st == ST_OK && *out_result != TXN_ROW_OK) {
        st = refuse_if_changed_since(b, *out_result);
    } else if (st == ST_OK && !is_told) {
        if (UNLIKELY(w->after_events != 0)) {
            note_versions(b, i, tid, *out_tid);
        }
        st = tell(b, i);
    }
    arena_rewind(&w->scratch, mark);
    return st;
}

/* ---- RETURNING ---- */

/*
 * In PostgreSQL xmax names who has deleted or locked a version, and the lock that ON CONFLICT DO UPDATE takes passes to the new one: by that
 * clients tell an updated row from an inserted one.
 */
static void show_system(Batch *b, uint32_t i, Tid tid)
{
    static const char actions[][7] = {
        [LOGICAL_INSERT] = "INSERT", [LOGICAL_UPDATE] = "UPDATE", [LOGICAL_DELETE] = "DELETE"};
    const uint32_t number = batch_number(b, i);
    const uint32_t own = (uint32_t)txn_id(b->writer->env->txn).v;
    const bool held = b->kind == LOGICAL_DELETE || (b->kind == LOGICAL_UPDATE && b->plan->conflict != NULL);
    for (uint32_t k = 0; k < b->plan->system.n; k++) {
        int16_t attribute = b->plan->system.v[k].attribute;
        if (attribute == ATTRIBUTE_ACTION) {
            *(StrView *)vec_at(&b->system[k], number) =
                strview_make(actions[b->writer->adopts ? LOGICAL_UPDATE : b->kind], sizeof *actions - 1);
        } else if (attribute > 0) { /* of the row that ON CONFLICT has met */
            const ValueType *type = &b->writer->rel->columns[attribute - 1].value_type;
            const HeapValue old = b->old != NULL ? heap_value_of(&b->old_columns[attribute - 1], number, type) : heap_null();
            heap_value_show(&b->system[k], number, &old);
        } else if (attribute == ATTRIBUTE_XMAX && held) {
            *(uint32_t *)vec_at(&b->system[k], number) = own;
        } else {
            scan_system_column(b->writer->rel, attribute, &b->system[k], number, &tid, &own, 1);
        }
    }
}

void batch_note_done(Batch *b, uint32_t i, Tid tid)
{
    const uint32_t number = batch_number(b, i);
    b->done[b->n_done++] = (uint16_t)number;
    if (b->plan->system.n > 0) {
        show_system(b, i, tid);
    }
}

STATUS batch_return(Batch *b, Chunk *out)
{
    uint32_t n = b->n_done;
    TRY(watch_returned_ctids(b)); /* The rows may lie in new pages. */
    TRY(op_exprs_eval_slice(&b->returning, b->row, b->done, &n));
    for (uint32_t i = 0; i < out->ncolumns; i++) {
        vec_ref(&out->columns[i], b->returning.values[i]);
    }
    out->count = b->row->count;
    out->sel = memcpy(b->returned, b->done, n * sizeof *b->done);
    out->sel_count = n;
    b->n_done -= n;
    memmove(b->done, b->done + n, b->n_done * sizeof *b->done);
    return ST_OK;
}
