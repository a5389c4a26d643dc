/*
 * distributed/databases/choose.c: the group of a new database.
 */
#include "catalog/upgrade/features.h"
#include "distributed/databases/databases_int.h"

bool databases_are_spread(const Engine *e)
{
    return e->links != NULL && server_setting(e->settings, SETTING_cluster_spread_databases).i != 0 &&
           feature_is_active(e->catalog, FEATURE_PLACED_DATABASES);
}

static uint32_t count_owned(const CatDatabaseOwner *rows, uint32_t n, GroupId group)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < n; i++) {
        count += rows[i].owner == group;
    }
    return count;
}

Status databases_choose_group(Session *s, GroupId *out_group)
{
    CatGroup *groups = NULL;
    CatDatabaseOwner *rows = NULL;
    uint32_t n_groups = 0, n_rows = 0;
    ASSERT(session_group(s) == GROUP_HOME);
    TRY(catalog_groups(&s->cx, &s->view, &groups, &n_groups));
    TRY(catalog_placed_databases(&s->cx, &s->view, &rows, &n_rows));
    uint32_t least = count_owned(rows, n_rows, GROUP_HOME);
    *out_group = GROUP_HOME;
    for (uint32_t i = 0; i < n_groups; i++) {
        const uint32_t count = count_owned(rows, n_rows, groups[i].id);
        if (groups[i].state == GROUP_ACTIVE && (count < least || (count == least && *out_group == GROUP_HOME))) {
            least = count;
            *out_group = groups[i].id;
        }
    }
    return ST_OK;
}
