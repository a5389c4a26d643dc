/*
 * catalog/method/methods.c: the registered index methods, and the storage parameters of an index.
 */
#include <stdlib.h>

#include "catalog/catalog_int.h"
#include "catalog/method/method.h"
#include "settings/settings.h"

void catalog_add_methods(Catalog *c, const IndexMethod *list)
{
    for (size_t i = 0; list != NULL && list->name != NULL; i++) {
        ASSERT(i < INDEX_METHODS_MAX);
        if (c->methods[i] == NULL) {
            c->methods[i] = list++;
        }
    }
}

IndexEfforts index_efforts(const Catalog *c, const SessionSettings *settings)
{
    IndexEfforts efforts = {0};
    for (size_t i = 0; c->methods[i] != NULL; i++) {
        if (c->methods[i]->ops->is_approximate) {
            efforts.by_method[i] = (uint16_t)setting_i64(settings, (SettingId)c->methods[i]->effort_setting);
        }
    }
    return efforts;
}

const IndexMethod *index_method(const Catalog *c, Oid oid)
{
    for (size_t i = 0; c->methods[i] != NULL; i++) {
        if (c->methods[i]->oid == oid) {
            return c->methods[i];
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
