/*
 * Seeding one catalog from another: from any earlier state, without temporary objects, and only by the newest attempt.
 */
#include "fixture.h"

#include "catalog/shard/seed/seed.h"

enum { GROUP = 2 };

static Oid create_table(Fixture *f, CatView *v, Oid schema, const char *name)
{
    const CatColumnNew columns[] = {{.name = STR_LIT("k"), .type = OID_INT4, .typmod = -1},
                                    {.name = STR_LIT("v"), .type = OID_TEXT, .typmod = -1}};
    const CatKeyColumn key = {.attnum = 1};
    Oid table, index;
    OK(f, catalog_create_table(&f->cx, v, schema, str_from(name), columns, ARRAY_LEN(columns), &table));
    const CatIndexNew definition = {
        .name = str_from(arena_printf(&f->arena, "%s_k", name)), .columns = &key, .n_columns = 1, .n_keys = 1};
    OK(f, catalog_create_index(&f->cx, v, table, &definition, &index));
    return table;
}

static void seed_database(Fixture *home, CatView *from, Fixture *group, CatView *to, Oid database)
{
    StrBuf listing, changes;
    strbuf_init(&listing, &home->root);
    strbuf_init(&changes, &home->root);
    begin(group, to);
    OK(group, catalog_seed_listing(&group->cx, to, database, &listing));
    OK(home, catalog_seed_changes(&home->cx, from, database, strbuf_str(&listing), &changes));
    assert_true(changes.len < 20000); /* built-in rows do not travel */
    FAILS(group, ST_PROTOCOL_VIOLATION,
          catalog_seed_apply(&group->cx, to, database, (Str){changes.p, changes.len - 1}));
    OK(group, catalog_abort(&group->cx, to));
    begin(group, to);
    OK(group, catalog_seed_apply(&group->cx, to, database, strbuf_str(&changes)));
    commit(group, to);
    strbuf_done(&changes);
    strbuf_done(&listing);
}

static void seed(Fixture *home, Fixture *group, Oid database)
{
    CatView from = view_of(home, 0), to = view_of(group, 0);
    begin(home, &from);
    seed_database(home, &from, group, &to, 0);
    seed_database(home, &from, group, &to, database);
    commit(home, &from);
    catalog_view_done(&to);
    catalog_view_done(&from);
}

static Oid named(Fixture *f, Oid database, const char *name)
{
    CatView v = view_of(f, database);
    Oid oid;
    begin(f, &v);
    OK(f, catalog_relation_oid(&f->cx, &v, OID_PUBLIC, str_from(name), &oid));
    commit(f, &v);
    catalog_view_done(&v);
    return oid;
}

static void put_group(Fixture *f, GroupState state)
{
    CatView v = view_of(f, 0);
    begin(f, &v);
    OK(f, catalog_put_group(&f->cx, &v, &(CatGroup){GROUP, state, 1}));
    commit(f, &v);
    catalog_view_done(&v);
}

static void a_second_seeding_follows_home(void **state)
{
    Fixture *home = *state, group = {0};
    CatView v = view_of(home, OID_POSTGRES_DB);
    Oid role, temp, sequence;
    CatObject found;
    CatRelation *rel;
    fixture_open(&group);
    put_group(home, GROUP_FORMING);
    begin(home, &v);
    const Oid first = create_table(home, &v, OID_PUBLIC, "t");
    OK(home, catalog_create_role(&home->cx, &v, &(CatRoleNew){.name = STR_LIT("r"), .connection_limit = -1}, &role));
    OK(home, catalog_create_schema(&home->cx, &v, STR_LIT("pg_temp_7"), OID_ADMIN, &temp));
    const Oid scratch = create_table(home, &v, temp, "scratch");
    commit(home, &v);
    assert_int_equal(named(&group, OID_POSTGRES_DB, "t"), 0); /* which the cache remembers */
    seed(home, &group, OID_POSTGRES_DB);
    assert_int_equal(named(&group, OID_POSTGRES_DB, "t"), first);

    begin(home, &v);
    OK(home, catalog_drop_table(&home->cx, &v, first));
    const Oid second = create_table(home, &v, OID_PUBLIC, "t");
    const CatSequence q = {.type = OID_INT8, .start = 1, .increment = 1, .max = 100, .min = 1, .cache = 1};
    OK(home, catalog_create_sequence(&home->cx, &v, OID_PUBLIC, STR_LIT("s"), &q, &sequence));
    commit(home, &v);
    catalog_view_done(&v);
    seed(home, &group, OID_POSTGRES_DB);
    assert_int_equal(named(&group, OID_POSTGRES_DB, "t"), second);
    assert_int_equal(named(&group, OID_POSTGRES_DB, "s"), sequence);

    v = view_of(&group, OID_POSTGRES_DB);
    begin(&group, &v);
    OK(&group, catalog_object_named(&group.cx, &v, CAT_ROLE, 0, STR_LIT("r"), &found));
    assert_int_equal(found.oid, role);
    FAILS(&group, ST_UNDEFINED_TABLE, catalog_relation(&group.cx, &v, scratch, &rel));
    FAILS(&group, ST_UNDEFINED_TABLE, catalog_relation(&group.cx, &v, first, &rel));
    commit(&group, &v);
    catalog_view_done(&v);
    check_store(&group);
    close_engine(&group, true);
    fixture_done(&group);
}

static void only_the_newest_attempt_is_admitted_and_none_by_a_member(void **state)
{
    Fixture *f = *state;
    CatView v = view_of(f, 0);
    begin(f, &v);
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, catalog_seed_admit(&f->cx, &v, GROUP_HOME, 5, true));
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, catalog_seed_admit(&f->cx, &v, GROUP, 5, false));
    OK(f, catalog_seed_admit(&f->cx, &v, GROUP, 5, true));
    OK(f, catalog_seed_admit(&f->cx, &v, GROUP, 5, false));
    OK(f, catalog_seed_admit(&f->cx, &v, GROUP, 6, true));
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, catalog_seed_admit(&f->cx, &v, GROUP, 5, false));
    commit(f, &v);
    put_group(f, GROUP_ACTIVE);
    begin(f, &v);
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, catalog_seed_admit(&f->cx, &v, GROUP, 6, false));
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, catalog_seed_admit(&f->cx, &v, GROUP, 7, true));
    commit(f, &v);
    catalog_view_done(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_second_seeding_follows_home, setup, teardown),
        cmocka_unit_test_setup_teardown(only_the_newest_attempt_is_admitted_and_none_by_a_member, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
