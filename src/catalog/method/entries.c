/*
 * catalog/method/entries.c: the keys that a row has in an index of any method (see method.h).
 */
#include "base/sort.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/method/covering.h"
#include "catalog/method/method.h"
#include "catalog/objects/values.h"

enum { SCRATCH_BYTES = 4096, JOINT_HEAD_BYTES_MAX = 2 + JOINT_LEADS_MAX * INDEX_KEY_STORED_MAX };
STATIC_ASSERT(JOINT_HEAD_BYTES_MAX + INDEX_KEY_STORED_MAX <= BTREE_ENTRY_MAX, "no key is too long for the tree");

/* ---- sections ---- */

/* The scalar columns lead, and the first other column with one key is joined; without such, the last scalar one is. */
static void choose_joint(const CatIndex *x, CatSections *s)
{
    bool has_joined = false;
    for (unsigned k = 0; k < x->n_keys; k++) {
        const IndexClass *class = s->classes[k];
        if (class->compares && class->n_operators == 0 && s->n_leads < JOINT_LEADS_MAX) {
            s->leads[s->n_leads++] = (uint8_t)k;
        } else if (class->one_key && !has_joined) {
            s->joined = (uint8_t)k;
            has_joined = true;
        }
    }
    if (!has_joined && s->n_leads > 0) {
        s->joined = s->leads[--s->n_leads];
    }
}

static Status load_options(Ctx *cx, Arena *a, const HeapValue *stored, CatSections *s)
{
    const ArrayView options = cat_get_array(stored);
    s->options = ARENA_ARRAY(a, char *, options.n + 1);
    for (uint32_t i = 0; s->options != NULL && i < options.n; i++) {
        StrView option;
        array_element(&options, i, &option);
        s->options[i] = arena_strndup(a, strview_ptr(&option), option.len);
        if (s->options[i] == NULL) {
            return ctx_nomem(cx, option.len);
        }
    }
    return s->options != NULL ? ST_OK : ctx_nomem(cx, options.n * sizeof *s->options);
}

Status index_load_method(Ctx *cx, CatView *v, Arena *a, const HeapValue *options, CatIndex *x)
{
    const IndexMethod *method = index_method(v->catalog, x->method);
    if (method == NULL) {
        return err_set(cx->err, ST_CORRUPTED, "index \"%s\" has the unknown method %u", x->name, x->method);
    }
    x->ops = method->ops;
    if (x->method == METHOD_BTREE) {
        return ST_OK;
    }
    CatSections *s = ARENA_NEW(a, CatSections);
    if (s == NULL) {
        return ctx_nomem(cx, sizeof *s);
    }
    for (unsigned k = 0; k < x->n_keys; k++) {
        CatOpclass opclass;
        TRY(catalog_opclass(cx, v, x->columns[k].opclass, &opclass));
        if (opclass.method != x->method) {
            return err_set(cx->err, ST_CORRUPTED, "index \"%s\" names operator class %u, which its method lacks",
                           x->name, x->columns[k].opclass);
        }
        /* Without code only in the middle of ALTER COLUMN TYPE, which then replaces the class or fails. */
        const IndexClass *class = opclass_code(&opclass, x->columns[k].type.oid);
        s->classes[k] = class != NULL ? class : &INDEX_CLASS_SCALAR;
    }
    if (method->joint) {
        choose_joint(x, s);
    }
    while (v->catalog->methods[s->method_number] != method) {
        s->method_number++;
    }
    x->sections = s;
    return load_options(cx, a, options, s);
}

/* ---- collecting ---- */

void cat_entries_init(CatEntries *e, Budget *budget)
{
    *e = (CatEntries){.sorted = {.budget = budget}};
    index_keys_init(&e->keys, budget);
    arena_init(&e->scratch, budget, SCRATCH_BYTES);
}

void cat_entries_done(CatEntries *e)
{
    if (e->sorted.budget != NULL) {
        index_keys_done(&e->keys);
        VEC_DONE(&e->sorted);
        arena_done(&e->scratch);
    }
}

/* `head` has room for the mark behind its first `len` bytes. */
static Status add_value(FnCtx *fx, const CatIndex *x, unsigned k, const HeapValue *value, char *head, size_t len,
                        IndexKeys *keys)
{
    uint64_t aligned[2] VALUE_ALIGNED;
    const size_t before = keys->spans.n;
    ASSERT(value->state == HEAP_PRESENT);
    memcpy(aligned, value->bytes, sizeof aligned);
    head[len] = KEY_MARK;
    keys->head = (Str){head, len + 1};
    const Status st = x->sections->classes[k]->keys(fx, &x->columns[k].type, aligned, keys);
    if (keys->spans.n == before) {
        head[len] = KEYLESS_MARK;
        index_keys_add(keys, (Str){0});
    }
    keys->head = (Str){0};
    return st == ST_OK && keys->bytes.failed ? ctx_nomem(fx->cx, keys->bytes.len) : st;
}

/* firsts[k]: the number of the first key of column k. */
static Status add_joint(FnCtx *fx, const CatIndex *x, const HeapValue *values, const size_t *firsts, IndexKeys *keys)
{
    enum { OWN_HEAD_BYTES = 2 };
    const CatSections *s = x->sections;
    char head[JOINT_HEAD_BYTES_MAX];
    size_t len = 0;
    head[len++] = JOINT_SECTION;
    for (unsigned i = 0; i < s->n_leads; i++) {
        if (values[s->leads[i]].state == HEAP_NULL) {
            return ST_OK;
        }
        const IndexKeySpan own = keys->spans.v[firsts[s->leads[i]]];
        memcpy(head + len, keys->bytes.p + own.at + OWN_HEAD_BYTES, own.len - OWN_HEAD_BYTES);
        len += own.len - OWN_HEAD_BYTES;
    }
    return values[s->joined].state != HEAP_NULL ? add_value(fx, x, s->joined, &values[s->joined], head, len, keys)
                                                : ST_OK;
}

Status catalog_index_collect(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e)
{
    const CatIndex *x = &k->rel->indexes[index];
    const SessionFacts *facts = k->rel->entry->catalog->index_facts;
    FnCtx fx = {.cx = cx, .arena = &e->scratch, .facts = facts != NULL ? facts : &session_facts_default};
    HeapValue values[CAT_INDEX_COLUMNS_MAX];
    size_t firsts[CAT_INDEX_COLUMNS_MAX];
    ASSERT(x->sections != NULL);
    index_keys_reset(&e->keys);
    arena_reset(&e->scratch);
    TRY(catalog_index_values(cx, k, index, row, values, &e->kind));
    if (e->kind == CAT_KEY_ABSENT) {
        return ST_OK;
    }
    for (unsigned i = 0; i < x->n_keys; i++) {
        char head[2] = {(char)i};
        firsts[i] = e->keys.spans.n;
        TRY(values[i].state != HEAP_NULL ? add_value(&fx, x, i, &values[i], head, 1, &e->keys) : ST_OK);
    }
    return x->sections->n_leads > 0 ? add_joint(&fx, x, values, firsts, &e->keys) : ST_OK;
}

/* ---- in order ---- */

static int compare_keys(const void *a, const void *b, void *arg)
{
    const BTreeBytes *x = a, *y = b;
    (void)arg;
    return str_cmp((Str){(const char *)x->p, x->len}, (Str){(const char *)y->p, y->len});
}

Status inverted_row_keys(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e)
{
    TRY(catalog_index_collect(cx, k, index, row, e));
    const size_t n = e->keys.spans.n;
    bool ascending = true;
    if (!VEC_RESERVE(&e->sorted, n)) {
        return ctx_nomem(cx, n * sizeof *e->sorted.v);
    }
    BTreeBytes *keys = e->sorted.v;
    for (size_t i = 0; i < n; i++) {
        keys[i] = (BTreeBytes){(const uint8_t *)e->keys.bytes.p + e->keys.spans.v[i].at, e->keys.spans.v[i].len};
        ascending = ascending && (i == 0 || compare_keys(&keys[i - 1], &keys[i], NULL) < 0);
    }
    TRY(ascending ? ST_OK : sort_array(cx, keys, n, sizeof *keys, compare_keys, NULL));
    for (size_t i = 0; i < n; i++) {
        if (ascending || i == 0 || compare_keys(&keys[e->sorted.n - 1], &keys[i], NULL) != 0) {
            keys[e->sorted.n++] = keys[i];
        }
    }
    return ST_OK;
}

Status catalog_index_entries(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e)
{
    const IndexOps *ops = k->rel->indexes[index].ops;
    e->sorted.n = 0;
    e->kind = CAT_KEY_ABSENT;
    return ops->row_keys != NULL ? ops->row_keys(cx, k, index, row, e) : ST_OK;
}

Status btree_row_keys(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e)
{
    TRY(catalog_index_key(cx, k, index, row, &e->keys.bytes, &e->kind));
    const BTreeBytes key = {(const uint8_t *)e->keys.bytes.p, (uint32_t)e->keys.bytes.len};
    return e->kind == CAT_KEY_ABSENT || VEC_PUSH(&e->sorted, key) ? ST_OK : ctx_nomem(cx, sizeof key);
}

Status catalog_index_whole_entries(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e)
{
    const CatIndex *x = &k->rel->indexes[index];
    BTreeEntry entry = {0};
    TRY(catalog_index_entries(cx, k, index, row, e));
    if (x->has_payloads && e->sorted.n > 0) {
        TRY(index_make_entry(cx, x, row, TID_NONE, &e->keys.bytes, &entry));
        e->sorted.v[0] = entry.key;
    }
    e->payload = entry.payload;
    return ST_OK;
}

bool cat_entries_have(const CatEntries *e, BTreeBytes key)
{
    for (size_t low = 0, high = e->sorted.n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        const int order = compare_keys(&e->sorted.v[middle], &key, NULL);
        if (order == 0) {
            return true;
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return false;
}
