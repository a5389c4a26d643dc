/*
 * session/statement/names.c: statements and portals by name. Names that hash alike hang on one entry of the map.
 */
#include "base/rng.h"
#include "session/core.h"

static uint64_t name_hash(const char *name)
{
    uint64_t h = 0;
    for (size_t len = strlen(name); len > 0;) {
        uint64_t w = 0;
        size_t n = len < 8 ? len : 8;
        memcpy(&w, name, n);
        h = mix64(h ^ w) + len;
        name += n;
        len -= n;
    }
    return h == UINT64_MAX ? 0 : h; /* no key of U64Map */
}

static Named *first_of(const NameTable *t, const char *name)
{
    uint64_t at = 0;
    return u64map_get(&t->map, name_hash(name), &at) ? (Named *)(uintptr_t)at : NULL;
}

Named *names_find(const NameTable *t, const char *name)
{
    Named *n = first_of(t, name);
    while (n != NULL && strcmp(n->name, name) != 0) {
        n = n->next;
    }
    return n;
}

bool names_add(NameTable *t, Named *n)
{
    n->next = first_of(t, n->name);
    return u64map_put(&t->map, name_hash(n->name), (uintptr_t)n);
}

void names_remove(NameTable *t, Named *n)
{
    Named *first = first_of(t, n->name);
    if (first != n) {
        while (first->next != n) {
            first = first->next;
        }
        first->next = n->next;
    } else if (n->next != NULL) {
        bool put = u64map_put(&t->map, name_hash(n->name), (uintptr_t)n->next); /* the key is there */
        ASSERT(put);
    } else {
        (void)u64map_remove(&t->map, name_hash(n->name), NULL);
    }
}

Status names_each(const NameTable *t, Status (*fn)(void *arg, const Named *n), void *arg)
{
    size_t cursor = 0;
    uint64_t hash, at;
    Status st = ST_OK;
    while (st == ST_OK && u64map_next(&t->map, &cursor, &hash, &at)) {
        for (const Named *n = (const Named *)(uintptr_t)at; st == ST_OK && n != NULL; n = n->next) {
            st = fn(arg, n);
        }
    }
    return st;
}

Named *names_any(const NameTable *t)
{
    size_t cursor = 0;
    uint64_t hash, at;
    return t->map.count != 0 && u64map_next(&t->map, &cursor, &hash, &at) ? (Named *)(uintptr_t)at : NULL;
}
