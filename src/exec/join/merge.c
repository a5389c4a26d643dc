/*
 * exec/join/merge.c: see merge.h.
 *
 * Where it stands: the group in hand, with its key copied, and behind it the next row of the right side, in.at. Rows of RIGHT and FULL joins that
 * are left behind without a partner wait in `alone` for the end.
 */
#include "exec/join/merge.h"

#include "base/testing/code_paths.h"

struct Merge {
    Op *op;
    const PhysicalJoin *node;
    bool keeps_right;
    OpExprs left_keys, right_keys;
    CompareFn **compare; /* by key */

    /* The right side: */
    Chunk *in; /* NULL: none yet, or no more */
    uint32_t at;
    bool ended;

    /* The group: */
    bool has_group;
    Chunk *key; /* of one row */
    const Vector **key_columns;
    RowStore *kept; /* its rows; NULL: they are rows of `in`: */
    RowReader reader;
    Chunk range; /* a view with a selection */
    uint16_t *rows;
    uint32_t n_rows;
    bool given;        /* `range` has been, for this left row */
    bool equal;        /* the left row's key is the group's */
    uint64_t page_row; /* number of the first row of the chunk given last, in the group */
    uint32_t page_rows;
    uint64_t *matched; /* a bit for each row of the group */
    size_t matched_bytes;

    RowStore *alone;
    RowReader alone_reader;
    bool reads_alone;
};

/* ---- life ---- */

static Status open_keys(Merge *m)
{
    Op *op = m->op;
    Arena *a = &op->exec->arena;
    const PhysicalExprs *keys = &m->node->right_keys;
    ValueType *types = ARENA_ARRAY(a, ValueType, keys->n);
    m->compare = ARENA_ARRAY(a, CompareFn *, keys->n);
    m->key_columns = ARENA_ARRAY(a, const Vector *, keys->n);
    m->key = ARENA_NEW(a, Chunk);
    m->rows = ARENA_ARRAY(a, uint16_t, op->exec->env->vector_size);
    if (types == NULL || m->compare == NULL || m->key_columns == NULL || m->key == NULL || m->rows == NULL) {
        return ctx_nomem(op->exec->cx, keys->n * sizeof *types);
    }
    for (uint32_t i = 0; i < keys->n; i++) {
        types[i] = keys->exprs[i]->type;
        Status st = key_type_check(op, &types[i]);
        if (st != ST_OK) {
            return st;
        }
        m->compare[i] = type_compare(&types[i]);
    }
    if (!chunk_init(m->key, types, keys->n, 1, a)) {
        m->key = NULL;
        return ctx_nomem(op->exec->cx, keys->n * sizeof *types);
    }
    for (uint32_t i = 0; i < keys->n; i++) {
        m->key_columns[i] = &m->key->columns[i];
    }
    return ST_OK;
}

Status merge_open(Op *op, Merge **out)
{
    Merge *m = ARENA_NEW(&op->exec->arena, Merge);
    if (m == NULL) {
        return ctx_nomem(op->exec->cx, sizeof *m);
    }
    *out = m;
    m->op = op;
    m->node = &op->node->u.join;
    m->keeps_right = m->node->kind == LOGICAL_RIGHT || m->node->kind == LOGICAL_FULL;
    Status st = open_keys(m);
    st = st != ST_OK ? st : op_exprs_open(op, &m->node->left_keys, op->child[0]->capacity, &m->left_keys);
    return st != ST_OK ? st : op_exprs_open(op, &m->node->right_keys, op->child[1]->capacity, &m->right_keys);
}

static void forget_group(Merge *m)
{
    rows_read_end(&m->reader);
    rows_free(m->kept);
    m->kept = NULL;
    m->has_group = m->equal = false;
    mem_free(&m->op->exec->budget, m->matched, m->matched_bytes);
    m->matched = NULL;
    m->matched_bytes = 0;
}

static void forget(Merge *m)
{
    forget_group(m);
    rows_read_end(&m->alone_reader);
    rows_free(m->alone);
    m->alone = NULL;
    m->reads_alone = m->ended = false;
    m->in = NULL;
    m->at = 0;
}

void merge_restart(Merge *m)
{
    forget(m);
    op_exprs_restart(&m->left_keys);
    op_exprs_restart(&m->right_keys);
}

void merge_end(Merge *m)
{
    if (m == NULL) {
        return;
    }
    forget(m);
    op_exprs_end(&m->left_keys);
    op_exprs_end(&m->right_keys);
    if (m->key != NULL) {
        chunk_done(m->key);
    }
}

/* ---- keys ---- */

/* NULLs come last, and equal each other here. */
static int compare_keys(const Merge *m, const Vector *const *a, uint32_t i, const Vector *const *b, uint32_t k)
{
    for (uint32_t n = 0; n < m->node->left_keys.n; n++) {
        bool no_a = vec_is_null(a[n], i);
        bool no_b = vec_is_null(b[n], k);
        int c = no_a || no_b ? no_a - no_b
                             : m->compare[n](&m->node->left_keys.exprs[n]->type, vec_at(a[n], i), vec_at(b[n], k));
        if (c != 0) {
            return c;
        }
    }
    return 0;
}

/* Is there a NULL that equals nothing? */
static bool equals_nothing(const Merge *m, const Vector *const *keys, uint32_t row)
{
    for (uint32_t n = 0; n < m->node->left_keys.n; n++) {
        if (vec_is_null(keys[n], row) && (m->node->null_equal == NULL || !m->node->null_equal[n])) {
            return true;
        }
    }
    return false;
}

/* ---- groups ---- */

static Status next_chunk(Merge *m)
{
    ExecAnswer answer = EXEC_DONE;
    m->at = 0;
    m->in = NULL;
    Status st = m->ended ? ST_OK : op_next(m->op->child[1], &m->in, &answer);
    if (st == ST_OK && m->in == NULL) {
        m->ended = true;
    }
    return st == ST_OK && m->in != NULL ? op_exprs_eval(&m->right_keys, m->in, m->in->sel, chunk_rows(m->in)) : st;
}

/* The rows from in.at on with the group's key: to m->rows. */
static void take_range(Merge *m)
{
    const uint32_t n = chunk_rows(m->in);
    m->n_rows = 0;
    for (; m->at < n; m->at++) {
        uint32_t row = sel_row(m->in->sel, m->at);
        if (compare_keys(m, m->right_keys.values, row, m->key_columns, 0) != 0) {
            break;
        }
        m->rows[m->n_rows++] = (uint16_t)row;
    }
    m->range = *m->in;
    m->range.sel = m->rows;
    m->range.sel_count = m->n_rows;
}

/* The group may go on in the next chunk. */
static Status keep_group(Merge *m)
{
    Op *op = m->op;
    const Physical *r = op->node->right;
    Status st = rows_new(op, r->types, r->n_columns, op->exec->env->work_mem_bytes, &m->kept);
    while (st == ST_OK && m->in != NULL) {
        st = m->n_rows > 0 ? rows_add(m->kept, &m->range) : ST_OK;
        if (st != ST_OK || m->at < chunk_rows(m->in)) {
            break;
        }
        st = next_chunk(m);
        if (st == ST_OK && m->in != NULL) {
            take_range(m);
        }
    }
    return st != ST_OK ? st : rows_read_begin(m->kept, &m->reader);
}

static Status note_matches(Merge *m)
{
    uint64_t n = m->kept != NULL ? rows_count(m->kept) : m->n_rows;
    m->matched_bytes = (n + 63) / 64 * sizeof *m->matched;
    m->matched = mem_alloc0(&m->op->exec->budget, m->matched_bytes);
    if (m->matched == NULL) {
        m->matched_bytes = 0;
        return ctx_nomem(m->op->exec->cx, n / 8);
    }
    return ST_OK;
}

static Status next_group(Merge *m)
{
    Status st = ST_OK;
    while (st == ST_OK && !m->ended && (m->in == NULL || m->at == chunk_rows(m->in))) {
        st = next_chunk(m);
    }
    if (st != ST_OK || m->ended) {
        return st;
    }
    uint16_t first = (uint16_t)sel_row(m->in->sel, m->at);
    chunk_reset(m->key);
    for (uint32_t i = 0; i < m->node->right_keys.n; i++) {
        if (!vec_copy(&m->key->columns[i], 0, m->right_keys.values[i], &first, 1)) {
            return ctx_nomem(m->op->exec->cx, sizeof(StrView));
        }
    }
    take_range(m);
    ASSERT(m->n_rows > 0);
    m->has_group = true;
    if (m->at == chunk_rows(m->in)) {
        st = keep_group(m);
    }
    return st == ST_OK && m->keeps_right ? note_matches(m) : st;
}

static void first_page(Merge *m)
{
    m->given = false;
    m->page_row = m->page_rows = 0;
    if (m->kept != NULL) {
        rows_read_again(&m->reader);
    }
}

static Status next_page(Merge *m, Chunk **out)
{
    m->page_row += m->page_rows;
    *out = m->given ? NULL : &m->range;
    m->given = true;
    Status st = m->kept != NULL ? rows_read(&m->reader, out) : ST_OK;
    m->page_rows = st == ST_OK && *out != NULL ? chunk_rows(*out) : 0;
    return st;
}

/* The group is left behind: what has no partner waits for the end. */
static Status leave_group(Merge *m)
{
    Op *op = m->op;
    const Physical *r = op->node->right;
    Chunk *page = NULL;
    Status st = ST_OK;
    if (m->keeps_right && m->alone == NULL) {
        st = rows_new(op, r->types, r->n_columns, op->exec->env->work_mem_bytes, &m->alone);
    }
    first_page(m);
    while (m->keeps_right && st == ST_OK && (st = next_page(m, &page)) == ST_OK && page != NULL) {
        uint32_t n = 0;
        Chunk rest = *page;
        for (uint32_t i = 0; i < m->page_rows; i++) {
            uint64_t at = m->page_row + i;
            uint16_t row = (uint16_t)sel_row(page->sel, i);
            m->rows[n] = row;
            n += !(m->matched[at / 64] >> (at % 64) & 1);
        }
        rest.sel = m->rows;
        rest.sel_count = n;
        st = n > 0 ? rows_add(m->alone, &rest) : ST_OK;
    }
    forget_group(m);
    return st;
}

/* ---- for the loop ---- */

Status merge_left(Merge *m, const Chunk *left)
{
    COUNT_PATH(merge_join);
    return op_exprs_eval(&m->left_keys, left, left->sel, chunk_rows(left));
}

Status merge_find(Merge *m, uint32_t row)
{
    const Vector *const *keys = m->left_keys.values;
    Status st = ST_OK;
    m->equal = false;
    if (equals_nothing(m, keys, row)) {
        return ST_OK;
    }
    for (;;) {
        int c = m->has_group ? compare_keys(m, keys, row, m->key_columns, 0) : 1;
        if (c <= 0) {
            m->equal = c == 0;
            first_page(m);
            return ST_OK;
        }
        st = m->has_group ? leave_group(m) : ST_OK;
        st = st != ST_OK ? st : next_group(m);
        if (st != ST_OK || !m->has_group) {
            return st;
        }
    }
}

Status merge_next(Merge *m, Chunk **out)
{
    *out = NULL;
    return m->equal ? next_page(m, out) : ST_OK;
}

void merge_matched(Merge *m, const uint16_t *rows, uint32_t n)
{
    const Chunk *page = m->kept != NULL ? m->reader.out : &m->range;
    uint32_t i = 0;
    for (uint32_t k = 0; k < n && m->keeps_right; k++, i++) { /* both are ascending */
        while (sel_row(page->sel, i) != rows[k]) {
            i++;
        }
        uint64_t at = m->page_row + i;
        m->matched[at / 64] |= UINT64_C(1) << (at % 64);
    }
}

Status merge_rest(Merge *m, Chunk **out)
{
    Status st = ST_OK;
    *out = NULL;
    if (!m->reads_alone) {
        do {
            st = m->has_group ? leave_group(m) : ST_OK;
            st = st != ST_OK ? st : next_group(m);
        } while (st == ST_OK && m->has_group);
        if (st == ST_OK && m->alone != NULL) {
            st = rows_read_begin(m->alone, &m->alone_reader);
        }
        m->reads_alone = st == ST_OK;
    }
    return st == ST_OK && m->alone != NULL ? rows_read(&m->alone_reader, out) : st;
}
