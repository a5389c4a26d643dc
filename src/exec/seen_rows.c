/*
 * exec/seen_rows.c: see seen_rows.h.
 *
 * Key idea: when the hash table is full, its rows are appended to one file, where they stay, and their hashes and places
 * go to a hash index (hash_runs.h). So a row is written once, however wide it is. A new row nearly always costs no I/O,
 * and one that is in the file costs two small reads. That one then stays in the table too, for its next repetition.
 *
 * A stored row is its length in eight bytes, and for each column a byte that says whether it is NULL, and its value. A
 * string is its length in four bytes, and its bytes.
 */
#include "exec/seen_rows.h"

#include "base/map.h"
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "base/work.h"
#include "exec/hash_runs.h"

enum { WINDOW_BYTES = 1024, HOSTILE_ROWS = 5 };

struct SeenFiles {
    SpillFile *rows;
    HashRuns *index;
    VEC(uint64_t) is_stored; /* a bit for each row of the table, as far as any is in the file */
    StrBuf window;           /* what was last read of the file, */
    uint64_t window_at;      /* and from where */
};

/* ---- life ---- */

Status seen_rows_open(SeenRows *s, Op *op, const ValueType *types, uint32_t n_columns, size_t memory_bytes)
{
    Arena *a = &op->exec->arena;
    const uint32_t n = op->exec->env->vector_size;
    *s = (SeenRows){.op = op, .memory_bytes = memory_bytes, .types = types, .n_columns = n_columns};
    budget_init(&s->budget, "seen rows", &op->exec->budget, 0, BUDGET_QUANTUM);
    s->hashes = SCRATCH(a, uint64_t, n);
    s->groups = SCRATCH(a, uint32_t, n);
    s->columns = ARENA_ARRAY(a, const Vector *, n_columns);
    if (s->hashes == NULL || s->groups == NULL || s->columns == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *s->hashes);
    }
    return groups_open(&s->table, op, &s->budget, types, n_columns, 0);
}

static Status open_files(SeenRows *s)
{
    Exec *e = s->op->exec;
    SeenFiles *f = s->files = mem_alloc0(&e->budget, sizeof *f);
    if (f == NULL) {
        return ctx_nomem(e->cx, sizeof *f);
    }
    f->is_stored.budget = &e->budget;
    strbuf_init(&f->window, &e->budget);
    TRY(spill_create(s->op, &f->rows));
    return hash_runs_new(s->op, &f->index);
}

void seen_rows_clear(SeenRows *s)
{
    SeenFiles *f = s->files;
    if (s->op == NULL) {
        return;
    }
    groups_clear(&s->table);
    if (f != NULL) {
        spill_free(f->rows);
        hash_runs_free(f->index);
        VEC_DONE(&f->is_stored);
        strbuf_done(&f->window);
        mem_free(&s->op->exec->budget, f, sizeof *f);
        s->files = NULL;
    }
}

void seen_rows_end(SeenRows *s)
{
    seen_rows_clear(s);
    if (s->chunk != NULL) {
        chunk_done(s->chunk);
    }
    if (s->op != NULL) {
        budget_done(&s->budget);
        s->op = NULL;
    }
}

/* ---- moving the table to the file ---- */

static bool is_stored(const SeenFiles *f, uint32_t group)
{
    return group / 64 < f->is_stored.n && (f->is_stored.v[group / 64] >> (group % 64) & 1) != 0;
}

static Status note_stored(SeenRows *s, uint32_t group)
{
    SeenFiles *f = s->files;
    while (f->is_stored.n <= group / 64) {
        if (!VEC_PUSH(&f->is_stored, 0)) {
            return ctx_nomem(s->op->exec->cx, group / 8);
        }
    }
    f->is_stored.v[group / 64] |= UINT64_C(1) << (group % 64);
    return ST_OK;
}

static Str value_bytes(const Vector *v, uint32_t row)
{
    return v->phys == P_STR ? strview_str(vec_at(v, row)) : (Str){vec_at(v, row), phys_bytes((PhysType)v->phys)};
}

static Status store_row(SpillFile *file, const Chunk *rows, uint32_t row)
{
    uint64_t bytes = sizeof bytes + rows->ncolumns;
    for (const Vector *v = rows->columns; v < rows->columns + rows->ncolumns; v++) {
        bytes += vec_is_null(v, row) ? 0 : value_bytes(v, row).len + (v->phys == P_STR ? sizeof(uint32_t) : 0);
    }
    TRY(spill_write(file, &bytes, sizeof bytes));
    for (const Vector *v = rows->columns; v < rows->columns + rows->ncolumns; v++) {
        const bool is_null = vec_is_null(v, row);
        const Str value = is_null ? (Str){0} : value_bytes(v, row);
        char head[1 + sizeof(uint32_t)] = {(char)is_null};
        store_u32(head + 1, (uint32_t)value.len);
        TRY(spill_write(file, head, !is_null && v->phys == P_STR ? sizeof head : 1));
        TRY(spill_write(file, value.p, value.len));
    }
    return ST_OK;
}

/* Stores so many rows of the table from `first` on, and appends an entry for each that was not stored before. */
static Status store_batch(SeenRows *s, uint32_t first, uint32_t n, HashEntry *entries, size_t *io_n_entries)
{
    const Tuples *t = &s->table.tuples;
    SpillFile *file = s->files->rows;
    chunk_reset(s->chunk);
    for (uint32_t i = 0; i < n; i++) {
        s->groups[i] = first + i;
    }
    for (uint32_t c = 0; c < s->n_columns; c++) {
        tuples_get(t, c, s->groups, n, NULL, &s->chunk->columns[c]);
        s->columns[c] = &s->chunk->columns[c];
    }
    hash_keys(t, s->n_columns, s->columns, NULL, n, s->hashes);
    for (uint32_t i = 0; i < n; i++) {
        if (!is_stored(s->files, first + i)) {
            entries[(*io_n_entries)++] = (HashEntry){s->hashes[i], spill_bytes(file)};
            TRY(store_row(file, s->chunk, i));
        }
    }
    return ST_OK;
}

static Status store_table(SeenRows *s, HashEntry *entries)
{
    const uint32_t count = s->table.tuples.count, size = MIN(count, s->op->exec->env->vector_size);
    size_t n_entries = 0;
    TRY(chunk_room(s->op, s->types, s->n_columns, size, &s->chunk));
    for (uint32_t first = 0; first < count; first += size) {
        TRY(ctx_poll(s->op->exec->cx));
        TRY(store_batch(s, first, MIN(size, count - first), entries, &n_entries));
    }
    groups_clear(&s->table);
    s->files->is_stored.n = 0;
    TRY(spill_rest(s->files->rows));
    return hash_runs_add(s->files->index, entries, n_entries);
}

static Status make_room(SeenRows *s)
{
    Exec *e = s->op->exec;
    const uint32_t count = s->table.tuples.count;
    const size_t bytes = count * sizeof(HashEntry);
    const bool is_full = e->env->spill_always
                             ? count >= HOSTILE_ROWS
                             : collect_is_full(s->op, budget_used(&s->budget) + bytes, s->memory_bytes);
    if (count == 0 || !is_full) {
        return ST_OK;
    }
    COUNT_PATH(key_set_spills);
    if (s->files == NULL) {
        TRY(open_files(s));
    }
    HashEntry *entries = mem_alloc(&e->budget, bytes);
    if (entries == NULL) {
        return ctx_nomem(e->cx, bytes);
    }
    const Status st = store_table(s, entries);
    mem_free(&e->budget, entries, bytes);
    return st;
}

/* ---- looking up ---- */

static Status read_stored(SeenRows *s, uint64_t at, size_t bytes, const char **out_bytes)
{
    SeenFiles *f = s->files;
    if (at < f->window_at || at + bytes > f->window_at + f->window.len) {
        const size_t wanted = MAX(bytes, MIN(spill_bytes(f->rows) - at, (uint64_t)WINDOW_BYTES));
        strbuf_reset(&f->window);
        if (!strbuf_reserve(&f->window, wanted)) {
            return ctx_nomem(s->op->exec->cx, wanted);
        }
        TRY(spill_read(f->rows, at, f->window.p, wanted));
        f->window.len = wanted;
        f->window_at = at;
    }
    *out_bytes = f->window.p + (at - f->window_at);
    return ST_OK;
}

/* Compares the stored value at *io_stored, and moves past it. */
static bool value_equals_stored(const TupleColumn *column, const Vector *v, uint32_t row, const char **io_stored)
{
    StrView value VALUE_ALIGNED; /* as wide as any physical value */
    const char *p = *io_stored;
    const bool is_null = *p++ != 0;
    if (!is_null && v->phys == P_STR) {
        value = strview_make(p + sizeof(uint32_t), load_u32(p));
        p += sizeof(uint32_t) + value.len;
    } else if (!is_null) {
        memcpy(&value, p, phys_bytes((PhysType)v->phys));
        p += phys_bytes((PhysType)v->phys);
    }
    *io_stored = p;
    if (is_null) {
        return vec_is_null(v, row);
    }
    const Vector stored = {.phys = v->phys, .kind = VEC_FLAT, .capacity = 1, .data = &value};
    return tuple_values_equal(column, v, row, &stored, 0);
}

typedef struct Probe {
    SeenRows *seen;
    uint32_t row; /* of seen->columns */
} Probe;

static Status equals_stored(void *probe, uint64_t at, bool *out_is_equal)
{
    const Probe *p = probe;
    SeenRows *s = p->seen;
    const char *stored = NULL;
    TRY(read_stored(s, at, sizeof(uint64_t), &stored));
    ASSERT(stored != NULL);
    const size_t bytes = load_u64(stored);
    TRY(read_stored(s, at, bytes, &stored));
    stored += sizeof(uint64_t);
    *out_is_equal = true;
    for (uint32_t c = 0; c < s->n_columns && *out_is_equal; c++) {
        *out_is_equal = value_equals_stored(&s->table.tuples.columns[c], s->columns[c], p->row, &stored);
    }
    return ctx_work(s->op->exec->cx, bytes);
}

static Status drop_stored(SeenRows *s, uint16_t *io_sel, uint32_t *io_n)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < *io_n; i++) {
        const uint16_t row = io_sel[i];
        bool is_found = false;
        TRY(hash_runs_find(s->files->index, s->hashes[row], equals_stored, &(Probe){s, row}, &is_found));
        if (is_found) {
            TRY(note_stored(s, s->groups[row]));
        } else {
            io_sel[kept++] = row;
        }
    }
    *io_n = kept;
    return ST_OK;
}

Status seen_rows_add(SeenRows *s, const Chunk *rows, uint16_t *out_sel, uint32_t *out_n)
{
    const uint32_t n = chunk_rows(rows);
    TRY(make_room(s));
    for (uint32_t c = 0; c < s->n_columns; c++) {
        s->columns[c] = &rows->columns[c];
    }
    hash_keys(&s->table.tuples, s->n_columns, s->columns, rows->sel, n, s->hashes);
    TRY(groups_find(&s->table, s->columns, s->hashes, rows->sel, n, s->groups));
    *out_n = groups_fresh(&s->table, rows->sel, n, out_sel);
    return s->files != NULL ? drop_stored(s, out_sel, out_n) : ST_OK;
}
