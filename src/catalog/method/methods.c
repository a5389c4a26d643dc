/*
 * catalog/method/methods.c: finding an index method, and the storage parameters of an index.
 */
#include <stdlib.h>

#include "catalog/catalog_int.h"
#include "catalog/method/method.h"

const IndexMethod *index_method(const Catalog *c, Oid oid)
{
    for (size_t i = 0; i < INDEX_METHODS_MAX && c->methods.v[i] != NULL; i++) {
        if (c->methods.v[i]->oid == oid) {
            return c->methods.v[i];
        }
    }
    return NULL;
}

uint32_t index_option(const CatIndex *x, const char *name, uint32_t if_unset)
{
    const size_t len = strlen(name);
    for (char **option = x->sections->options; *option != NULL; option++) {
        if (strncmp(*option, name, len) == 0 && (*option)[len] == '=') {
            return (uint32_t)strtoul(*option + len + 1, NULL, 10);
        }
    }
    return if_unset;
}

bool indexes_need_vacuum(const CatRelation *rel)
{
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        if (rel->indexes[i].ops->vacuum != NULL) {
            return true;
        }
    }
    return false;
}
