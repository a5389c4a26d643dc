/*
 * exec/repeat/keyed_scan.c: see keyed_scan.h. Rows that exceed work_mem are not kept, and the scan goes on as it was.
 */
#include "exec/repeat/keyed_scan.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "base/work.h"
#include "exec/repeat/row_hash.h"
#include "types/text/collator.h"

enum {
    KEYS_MAX = 4,
    SCANS_BEFORE = 3, /* keeping the rows costs about as much */
    ROWS_MIN = 200,   /* fewer are read as fast as they are looked up */
};

typedef struct Key {
    const Expr *own, *outer; /* the two sides, as the equality takes them */
    uint32_t column, param;
    bool is_computed; /* the sides are expressions instead; only the first key can be */
} Key;

typedef enum Phase { SCANS, LOOKS_UP, TOO_LARGE } Phase;

typedef struct KeyedScan {
    Key keys[KEYS_MAX];
    uint32_t n_keys;
    Phase phase;
    uint32_t whole_scans;
    bool started;
    /* From the first lookup on: */
    bool opened;
    OpExprs condition;
    PhysicalExprs own_side, outer_side; /* of a computed key */
    OpExprs own, outer;
    RowHash table;
    uint64_t *hashes;
    uint32_t *numbers;
    const Vector **columns;
    Chunk *out;
    uint64_t hash; /* of this run's values */
    uint32_t next; /* number + 1 of the next row of their bucket */
} KeyedScan;

/* ---- keys ---- */

static const PhysicalExprs *condition_of(const Physical *node)
{
    if (node->kind == PHYSICAL_SEQ_SCAN) {
        return node->u.scan.cursor == NULL && node->u.scan.bounds.n == 0 ? &node->u.scan.filter : NULL;
    }
    const bool over_same_rows = node->kind == PHYSICAL_FILTER && !node->u.filter.once &&
                                (node->left->kind == PHYSICAL_SOURCE_SCAN ||
                                 (node->left->kind == PHYSICAL_CTE_SCAN && node->left->u.cte.inputs.n == 0));
    return over_same_rows ? &node->u.filter.condition : NULL;
}

static const Expr *without_relabel(const Expr *e)
{
    while (e->kind == EXPR_CALL && e->u.call->relabel) {
        e = e->args[0];
    }
    return e;
}

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

static bool hash_alike(const ValueType *a, const ValueType *b)
{
    return (a->oid == b->oid || (is_integer(a->oid) && is_integer(b->oid))) && type_is_hashable(a->oid) &&
           collator_is_deterministic(a->collator) && collator_is_deterministic(b->collator);
}

/* Those of a node's output may be new names. */
static const ColumnId *ids_of(const Physical *node)
{
    return node->left != NULL ? node->left->ids : node->ids;
}

/* n_columns if the node does not give it. */
static uint32_t position_of(const Physical *node, ColumnId id)
{
    uint32_t at = 0;
    while (at < node->n_columns && ids_of(node)[at] != id) {
        at++;
    }
    return at;
}

static bool is_missing(void *arg, ColumnId id)
{
    const Physical *node = *(const Physical **)arg;
    return position_of(node, id) == node->n_columns;
}

/*
 * Returns whether the equality `e` compares an expression over the row with one over outer values, and describes it in
 * *out. Use it only for the first condition: the scan evaluates that for every row, so computing its sides raises no
 * new error and exposes no new row.
 */
static bool as_computed_key(const Physical *node, const Expr *e, Key *out)
{
    const bool turned = (e->args[0]->facts & EXPR_HAS_EXEC_PARAM) != 0;
    const Expr *own = e->args[turned], *outer = e->args[!turned];
    if ((own->facts & ~(unsigned)(EXPR_HAS_LEAK | EXPR_HAS_PARAM)) != EXPR_HAS_COLUMN ||
        (outer->facts & (EXPR_HAS_EXEC_PARAM | EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK)) != EXPR_HAS_EXEC_PARAM) {
        return false;
    }
    Error ignored; /* too deep an expression is no key */
    bool lacks_column = false;
    err_clear(&ignored);
    *out = (Key){.own = own, .outer = outer, .is_computed = true};
    return expr_uses_columns(own, is_missing, (void *)&node, &ignored, &lacks_column) == ST_OK && !lacks_column;
}

static bool as_key(const Physical *node, const Expr *e, bool is_first, Key *out)
{
    const OperRow *op = e->kind == EXPR_CALL && e->nargs == 2 ? oper_by_oid(e->u.call->oper) : NULL;
    if (op == NULL || !op->can_hash || strcmp(op->name, "=") != 0 ||
        !hash_alike(&e->args[0]->type, &e->args[1]->type)) {
        return false;
    }
    const bool turned = without_relabel(e->args[0])->kind == EXPR_PARAM;
    const Expr *own = without_relabel(e->args[turned]), *outer = without_relabel(e->args[!turned]);
    if (own->kind != EXPR_COLUMN || outer->kind != EXPR_PARAM || outer->op != EXPR_PARAM_EXEC) {
        return is_first && as_computed_key(node, e, out);
    }
    *out = (Key){.own = e->args[turned], .outer = e->args[!turned], .param = outer->u.number};
    out->column = position_of(node, own->u.column);
    return out->column < node->n_columns;
}

static uint32_t find_keys(const Physical *node, Key out_keys[KEYS_MAX])
{
    const PhysicalExprs *condition = condition_of(node);
    if (condition == NULL || condition->n == 0 ||
        (condition->exprs[0]->facts & (EXPR_HAS_EXEC_PARAM | EXPR_HAS_VOLATILE)) != EXPR_HAS_EXEC_PARAM) {
        return 0;
    }
    const Expr *all = condition->exprs[0];
    const bool has_page_tests = all->kind == EXPR_AND && (all->facts & EXPR_HAS_PARAM); /* they go before the first */
    uint32_t n = 0;
    for (uint32_t i = 0; i < (all->kind == EXPR_AND ? all->nargs : 1) && n < KEYS_MAX; i++) {
        n += as_key(node, all->kind == EXPR_AND ? all->args[i] : all, i == 0 && !has_page_tests, &out_keys[n]);
    }
    return n;
}

/* A parallel worker starts its source again for each morsel, so no run of it is the whole table. */
static bool is_read_in_morsels(const Exec *e, const Physical *node)
{
    const Op *source = e->env->shared_pipeline;
    while (source != NULL && source->child[0] != NULL) {
        source = source->child[0];
    }
    return source != NULL && (source->node == node || source->node == node->left);
}

/* A serializable transaction records what each run asks for. */
bool keyed_scan_suits(const Exec *e, const Physical *node)
{
    Key keys[KEYS_MAX];
    return find_keys(node, keys) > 0 && e->pinned == NULL && !e->env->records_reads && !is_read_in_morsels(e, node);
}

static Status keyed_open(Op *op)
{
    KeyedScan *s = op->state;
    s->n_keys = find_keys(op->node, s->keys);
    op->capacity = op->child[0]->capacity;
    return ST_OK;
}

/* ---- keeping the rows ---- */

static Status open_side(Op *op, const Expr *const *side, PhysicalExprs *out_compiled, OpExprs *out)
{
    Exec *e = op->exec;
    const ExprLayout layout = {ids_of(op->node), op->node->types,
                               (*side)->facts & EXPR_HAS_COLUMN ? op->node->n_columns : 0};
    *out_compiled = (PhysicalExprs){.exprs = side, .n = 1};
    TRY(expr_compile(e->cx, &e->arena, side, 1, &layout, &out_compiled->program));
    return op_exprs_open(op, out_compiled, e->env->vector_size, out);
}

static Status open_table(Op *op, KeyedScan *s)
{
    Exec *e = op->exec;
    const Physical *node = op->node;
    s->opened = true;
    TRY(row_hash_open(&s->table, op));
    s->hashes = SCRATCH(&e->arena, uint64_t, e->env->vector_size);
    s->numbers = SCRATCH(&e->arena, uint32_t, op->capacity);
    s->columns = ARENA_ARRAY(&e->arena, const Vector *, node->n_columns);
    if (s->hashes == NULL || s->numbers == NULL || s->columns == NULL) {
        return ctx_nomem(e->cx, e->env->vector_size * sizeof *s->hashes);
    }
    TRY(op_exprs_open(op, condition_of(node), op->capacity, &s->condition));
    if (s->keys[0].is_computed) {
        TRY(open_side(op, &s->keys[0].own, &s->own_side, &s->own));
        TRY(open_side(op, &s->keys[0].outer, &s->outer_side, &s->outer));
    }
    return op_new_chunk(op, node->types, node->n_columns, &s->out);
}

static Status keep_chunk(KeyedScan *s, const Chunk *in)
{
    const uint32_t n = chunk_rows(in);
    for (uint32_t i = 0; i < in->ncolumns; i++) {
        s->columns[i] = &in->columns[i];
    }
    TRY(n > 0 ? op_exprs_eval(&s->own, in, in->sel, n) : ST_OK);
    for (uint32_t k = 0; k < s->n_keys && n > 0; k++) {
        const Key *key = &s->keys[k];
        type_hash(&key->own->type, key->is_computed ? s->own.values[0] : s->columns[key->column], in->sel, n, k > 0,
                  s->hashes);
    }
    return row_hash_add(&s->table, s->columns, s->hashes, in->sel, n);
}

/*
 * Reads all rows of the source, unfiltered, into the hash table and enters phase LOOKS_UP. If they do not fit or a key
 * cannot be computed, it enters TOO_LARGE and restarts the child.
 */
static Status keep_rows(Op *op, KeyedScan *s)
{
    Op *source = op->node->kind == PHYSICAL_FILTER ? op->child[0]->child[0] : op->child[0];
    const ExecNodeStats before = source->stats;
    Chunk *in = NULL;
    ExecAnswer answer = EXEC_OUTPUT;
    Status st = open_table(op, s);
    source->wanted = UINT32_MAX;
    source->skips_filter = true;
    while (st == ST_OK && answer == EXEC_OUTPUT && !row_hash_is_full(&s->table)) {
        in = NULL;
        st = op_next(source, &in, &answer);
        if (st == ST_OK && in != NULL) {
            st = keep_chunk(s, in);
        }
    }
    source->skips_filter = false;
    source->stats.rows = before.rows; /* EXPLAIN counts the runs that were asked for */
    source->stats.loops = before.loops;
    source->stats.rows_rejected = before.rows_rejected;
    if (st != ST_OK && answer == EXEC_OUTPUT && in != NULL && expr_is_row_error(st)) {
        err_clear(op->exec->cx->err); /* the key of a row that another condition rejects: the scans go on */
        st = ST_OK;
    }
    TRY(st);
    s->phase = answer == EXEC_DONE ? LOOKS_UP : TOO_LARGE;
    if (s->phase == TOO_LARGE) {
        tuples_clear(&s->table.rows);
        return op_restart(op->child[0]);
    }
    return row_hash_link(&s->table);
}

/* ---- looking them up ---- */

static Status begin_lookup(Op *op, KeyedScan *s)
{
    COUNT_PATH(keyed_scan_lookup);
    bool finds_none = s->table.rows.count == 0; /* without a row, a scan would not evaluate the outer side */
    if (s->keys[0].is_computed && !finds_none) {
        op_exprs_restart(&s->outer);
        TRY(op_exprs_eval(&s->outer, NULL, NULL, 1));
        finds_none = vec_is_null(s->outer.values[0], 0);
        type_hash(&s->keys[0].outer->type, s->outer.values[0], NULL, 1, false, &s->hash);
    }
    for (uint32_t k = s->keys[0].is_computed; k < s->n_keys && !finds_none; k++) {
        ExprParam *value = &op->exec->exec[s->keys[k].param];
        const ValueType *type = &s->keys[k].outer->type;
        const Vector one = {.phys = type->phys, .kind = VEC_CONSTANT, .capacity = 1, .data = &value->value};
        finds_none = value->is_null;
        if (!finds_none) {
            type_hash(type, &one, NULL, 1, k > 0, &s->hash);
        }
    }
    s->next = finds_none ? 0 : row_hash_first(&s->table, s->hash);
    op->child[0]->stats.loops++;
    op->child[0]->stats.lookups++;
    return ST_OK;
}

/* Outputs the next rows that have the current hash and pass the scan's condition, or answers EXEC_DONE. */
static Status give_rows(Op *op, KeyedScan *s, ExecAnswer *out_answer)
{
    const uint32_t most = op->wanted < op->capacity && op->wanted > 0 ? op->wanted : op->capacity;
    uint32_t n = 0;
    for (uint32_t seen = 0; s->next != 0 && n < most; seen++) {
        TRY(ctx_round(op->exec->cx, seen));
        const TupleHead *head = tuple_head(&s->table.rows, s->next - 1);
        s->numbers[n] = s->next - 1;
        n += head->hash == s->hash;
        s->next = head->next;
    }
    *out_answer = n > 0 ? EXEC_OUTPUT : EXEC_DONE;
    if (n == 0) {
        return ST_OK;
    }
    Chunk *out = op->out = s->out;
    chunk_reset(out);
    for (uint32_t i = 0; i < out->ncolumns; i++) {
        tuples_get(&s->table.rows, i, s->numbers, n, NULL, &out->columns[i]);
    }
    uint32_t tested = out->count = n;
    TRY(op_exprs_filter(&s->condition, out, NULL, &tested, out->sel_words, &out->sel_count));
    if (tested < n) {
        s->next = s->numbers[tested] + 1;
    }
    out->sel = out->sel_words;
    op->child[0]->stats.rows += out->sel_count;
    op->child[0]->stats.rows_removed += tested - out->sel_count;
    return ST_OK;
}

/* ---- the operator ---- */

static bool is_worth_keeping(const Op *op, const KeyedScan *s)
{
    const ExecNodeStats *scanned = &op->child[0]->stats;
    const uint64_t rows_min =
        op->exec->env->spill_always ? 0 : op_threshold(op, ROWS_MIN); /* hostile tests have small tables */
    const bool decodes = op->node->left != NULL && op->node->left->kind == PHYSICAL_SOURCE_SCAN; /* each scan is dear */
    return s->whole_scans >= (decodes ? 1 : SCANS_BEFORE) &&
           scanned->rows + scanned->rows_removed >= rows_min * s->whole_scans;
}

static Status keyed_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    KeyedScan *s = op->state;
    if (!s->started) {
        s->started = true;
        TRY(s->phase == SCANS && is_worth_keeping(op, s) ? keep_rows(op, s) : ST_OK);
        if (s->phase == LOOKS_UP) {
            TRY(begin_lookup(op, s));
        }
    }
    if (s->phase == LOOKS_UP) {
        return give_rows(op, s, out_answer);
    }
    op->out = (Chunk *)(uintptr_t)in; /* the driver hands it on as const again */
    op->child[0]->wanted = op->wanted;
    s->whole_scans += op->ended[0];
    *out_answer = in != NULL ? EXEC_OUTPUT : op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    return ST_OK;
}

static Status keyed_restart(Op *op)
{
    KeyedScan *s = op->state;
    s->started = false;
    op_exprs_restart(&s->condition);
    return ST_OK;
}

static bool keyed_renew(Op *op)
{
    KeyedScan *s = op->state;
    s->started = false;
    s->whole_scans = 0;
    return !s->opened;
}

static void keyed_end(Op *op)
{
    KeyedScan *s = op->state;
    if (!s->opened) {
        return;
    }
    op_exprs_end(&s->condition);
    op_exprs_end(&s->own);
    op_exprs_end(&s->outer);
    if (s->out != NULL) {
        chunk_done(s->out);
    }
    row_hash_end(&s->table);
}

const OpClass op_keyed_scan = {
    .state_bytes = sizeof(KeyedScan),
    .open = keyed_open,
    .step = keyed_step,
    .restart = keyed_restart,
    .renew = keyed_renew,
    .end = keyed_end,
};
