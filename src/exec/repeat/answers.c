/*
 * exec/repeat/answers.c: see answers.h.
 */
#include "exec/repeat/answers.h"

#include "exec/collect.h"

enum { ARENA_BYTES = 4096, KEY_BYTES_MAX = 64 * 1024 };

typedef struct Entry {
    ExprParam answer;
    size_t key_bytes;
    char key[];
} Entry;

void answers_init(Answers *a, const Op *root)
{
    a->op = root;
    u64map_init(&a->by_hash, &root->exec->budget);
    arena_init(&a->arena, &root->exec->budget, ARENA_BYTES);
    strbuf_init(&a->key, &root->exec->budget);
}

void answers_done(Answers *a)
{
    if (a->op != NULL) {
        u64map_done(&a->by_hash);
        arena_done(&a->arena);
        strbuf_done(&a->key);
    }
}

static void append_value(StrBuf *key, const Vector *v, uint32_t row)
{
    const bool is_null = vec_is_null(v, row);
    strbuf_putc(key, is_null ? 'n' : 'v');
    if (!is_null && v->phys == P_STR) {
        const StrView *s = vec_at(v, row);
        strbuf_append(key, &s->len, sizeof s->len);
        strbuf_append(key, strview_ptr(s), s->len);
    } else if (!is_null) {
        strbuf_append(key, vec_at(v, row), phys_bytes((PhysType)v->phys));
    }
}

static uint64_t hash_of(const StrBuf *key)
{
    const ValueType bytea = value_type_of(OID_BYTEA);
    StrView bytes = strview_make(key->p, (uint32_t)key->len);
    uint64_t hash;
    type_hash(&bytea, &(Vector){.phys = P_STR, .kind = VEC_CONSTANT, .capacity = 1, .data = &bytes}, NULL, 1, false,
              &hash);
    return hash;
}

const ExprParam *answers_find(Answers *a, const Vector *const *inputs, uint32_t n, uint32_t row)
{
    strbuf_reset(&a->key);
    for (uint32_t i = 0; i < n; i++) {
        append_value(&a->key, inputs[i], row);
    }
    if (a->key.failed || a->key.len > KEY_BYTES_MAX) {
        return NULL;
    }
    uint64_t found;
    a->hash = a->op->exec->env->all_hashes_equal ? 0 : hash_of(&a->key) >> 1; /* the map takes no UINT64_MAX */
    const Entry *e = u64map_get(&a->by_hash, a->hash, &found) ? (const Entry *)(uintptr_t)found : NULL;
    return e != NULL && e->key_bytes == a->key.len && memcmp(e->key, a->key.p, a->key.len) == 0 ? &e->answer : NULL;
}

void answers_keep(Answers *a, const ExprParam *answer, PhysType phys)
{
    const size_t held = a->arena.total_bytes + 2 * a->by_hash.capacity * sizeof *a->by_hash.slots;
    if (a->key.failed || a->key.len > KEY_BYTES_MAX || collect_is_full(a->op, held, a->op->exec->env->work_mem_bytes)) {
        return;
    }
    Entry *e = arena_alloc(&a->arena, sizeof *e + a->key.len);
    if (e == NULL) {
        return;
    }
    e->answer = *answer;
    e->key_bytes = a->key.len;
    memcpy(e->key, a->key.p, a->key.len);
    const StrView *text = &answer->value.str;
    const bool is_whole =
        answer->is_null || phys != P_STR || heap_str(&a->arena, strview_ptr(text), text->len, &e->answer.value.str);
    if (is_whole && !u64map_put(&a->by_hash, a->hash, (uintptr_t)e)) {
        arena_shrink(&a->arena, e, sizeof *e + a->key.len, 0);
    }
}
