/*
 * What clients ask must bind: every system view, with the columns the catalog says it has.
 */
#include "sys_fixture.h"

static bool binds(Sys *s, const char *what, const char *sql, LogicalStatement **out)
{
    Status st = sys_bind(s, sql, out);
    if (st != ST_OK) {
        fprintf(stderr, "%s: %s %s (at %d)\n", what, s->db.err.sqlstate, s->db.err.message, s->db.err.position);
    }
    return st == ST_OK;
}

/* A view's columns have the types that pg_attribute tells; those of information_schema are domains over them. */
static int wrong_types(Sys *s, const CatViewFact *view, const LogicalStatement *statement)
{
    CatRelation *rel;
    int wrong = 0;
    OK(&s->db, catalog_relation(&s->db.cx, &s->view, view->oid, &rel));
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const LogicalColumn *c = &statement->query->output.v[i];
        if (rel->columns[i].type < OID_INFORMATION_SCHEMA_MIN && rel->columns[i].type != c->type.oid) {
            fprintf(stderr, "%s.%s is of type %u, not %u\n", view->name, c->name, c->type.oid, rel->columns[i].type);
            wrong++;
        }
    }
    catalog_release(rel);
    return wrong;
}

/* Modules above this one implement these. Binding only asks whether somebody does. */
static const SrfDef registered_above[] = {
    {.fn = 3099},  /* pg_stat_get_wal_senders */
    {.fn = 3781},  /* pg_get_replication_slots */
    {.fn = 6014},  /* pg_show_replication_origin_status */
    {.fn = 6118},  /* pg_stat_get_subscription */
    {.fn = 6169},  /* pg_stat_get_replication_slot */
    {.fn = 6231},  /* pg_stat_get_subscription_stats */
    {.fn = 15311}, /* rustdb_get_event_store */
    {.fn = 15312}, /* rustdb_get_event_holders */
    {.fn = 15371}, /* rustdb_get_projections */
    {.fn = 15091}, /* rustdb_get_encryption */
    {.fn = 15428}, /* rustdb_get_nodes */
    {.fn = 15429}, /* rustdb_get_replicas */
    {.fn = 15430}, /* rustdb_get_cluster_jobs */
    {.fn = 15440}, /* rustdb_get_distributed_transactions */
    {.fn = 15455}, /* rustdb_get_shards */
    {.fn = 15955}, /* rustdb_get_databases */
    {.fn = 16070}, /* rustdb_get_paused_work */
    {.fn = 16080}, /* rustdb_get_index_advice */
    {.fn = 16164}, /* rustdb_get_locality */
    {.fn = 16165}, /* rustdb_get_zones */
    {.fn = 16260}, /* rustdb_get_subscriptions */
    {.fn = 16330}, /* rustdb_get_node_settings */
    {.fn = 16291}, /* rustdb_get_health */
};

static void every_system_view_binds(void **state)
{
    Sys *s = *state;
    int failed = 0;
    registry_add_srfs(&s->registry, registered_above, ARRAY_LEN(registered_above));
    for (size_t i = 0; i < cat_view_count; i++) {
        LogicalStatement *statement;
        char sql[200];
        if (strcmp(cat_view_facts[i].name, "pg_stats_ext_exprs") == 0) {
            continue; /* takes apart arrays of whole rows */
        }
        ArenaMark mark = arena_mark(&s->db.arena);
        snprintf(sql, sizeof sql, "select * from %s.%s", cat_view_facts[i].schema, cat_view_facts[i].name);
        if (binds(s, cat_view_facts[i].name, sql, &statement)) {
            failed += wrong_types(s, &cat_view_facts[i], statement);
            sys_release(s, statement);
        } else {
            failed++;
        }
        arena_rewind(&s->db.arena, mark);
    }
    assert_int_equal(failed, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_system_view_binds, sys_setup, sys_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
