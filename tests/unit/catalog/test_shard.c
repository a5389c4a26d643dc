/*
 * The shard of a key, which is stored with the data and must never change; lists of groups; the members.
 */
#include "fixture.h"

#include "catalog/shard/placement.h"

static uint32_t shard_of_text(Fixture *f, Oid type, int32_t typmod, const char *text, uint32_t n_shards)
{
    FnCtx fx = {.cx = &f->cx, .arena = f->cx.arena, .facts = &session_facts_default};
    uint64_t value[2] VALUE_ALIGNED = {0};
    ValueType t;
    OK(f, value_type(type, typmod, &f->err, &t));
    OK(f, type_in(&fx, &t, str_from(text), f->cx.arena, value));
    return shard_of_key(&t, value, n_shards);
}

static void keys_have_their_known_shards(void **state)
{
    static const struct {
        Oid type;
        uint32_t shard; /* of SHARDS_MAX */
        const char *text;
    } known[] = {
        {OID_INT8, 904, "0"},
        {OID_INT8, 580, "1"},
        {OID_INT4, 580, "1"},
        {OID_INT2, 580, "1"},
        {OID_INT2, 432, "-7"},
        {OID_INT4, 432, "-7"},
        {OID_INT8, 432, "-7"},
        {OID_INT8, 256, "9000000000"},
        {OID_TEXT, 668, ""},
        {OID_TEXT, 491, "acme"},
        {OID_VARCHAR, 491, "acme"},
        {OID_BPCHAR, 491, "acme   "},
        {OID_NAME, 491, "acme"},
        {OID_TEXT, 534, "a text of more than a view"},
        {OID_BYTEA, 669, "acme "},
        {OID_UUID, 515, "00010203-0405-0607-0809-0a0b0c0d0e0f"},
        {OID_DATE, 605, "2000-01-03"},
        {OID_TIMESTAMP, 416, "2000-01-01 00:00:01"},
        {OID_BOOL, 580, "true"},
        {OID_NUMERIC, 132, "1.5"},
        {OID_NUMERIC, 726, "-1200"},
        {OID_NUMERIC, 0, "NaN"},
        {OID_NUMERIC, 210, "123456789012345678901234567890.5"},
    };
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        assert_int_equal(shard_of_text(*state, known[i].type, -1, known[i].text, SHARDS_MAX), known[i].shard);
        assert_int_equal(shard_of_text(*state, known[i].type, -1, known[i].text, 32), known[i].shard / 32);
    }
    const ValueType any = value_type_of(OID_TEXT);
    assert_int_equal(shard_of_key(&any, NULL, 32), 0);
}

static int32_t modifier(int precision, int scale)
{
    return (precision << 16 | scale) + 4;
}

static void equal_numerics_share_a_shard_in_every_form(void **state)
{
    static const char *const numbers[] = {"0", "1", "-1", "0.001", "-0.25", "1000000000", "123456789.120", "70", "NaN"};
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        const uint32_t shard = shard_of_text(*state, OID_NUMERIC, -1, numbers[i], SHARDS_MAX);
        assert_int_equal(shard_of_text(*state, OID_NUMERIC, modifier(15, 3), numbers[i], SHARDS_MAX), shard);
        assert_int_equal(shard_of_text(*state, OID_NUMERIC, modifier(38, 20), numbers[i], SHARDS_MAX), shard);
        assert_int_equal(shard_of_text(*state, OID_NUMERIC, modifier(90, 45), numbers[i], SHARDS_MAX), shard);
    }
    assert_true(shard_types_agree(OID_INT2, OID_INT8) && shard_types_agree(OID_BPCHAR, OID_TEXT));
    assert_false(shard_types_agree(OID_INT8, OID_NUMERIC) || shard_types_agree(OID_FLOAT8, OID_FLOAT8));
}

static void only_active_and_draining_groups_are_members(void **state)
{
    static const CatGroup groups[] = {
        {5, GROUP_DRAINING, 1}, {2, GROUP_ACTIVE, 1}, {3, GROUP_FORMING, 1}, {4, GROUP_RETIRED, 1}};
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    GroupList members;
    for (size_t i = 0; i < ARRAY_LEN(groups); i++) {
        begin(f, &v);
        OK(f, catalog_member_groups(&f->cx, &v, &members));
        OK(f, catalog_put_group(&f->cx, &v, &groups[i]));
        commit(f, &v);
    }
    begin(f, &v);
    OK(f, catalog_member_groups(&f->cx, &v, &members));
    commit(f, &v);
    assert_int_equal(members.n, 3);
    assert_memory_equal(members.v, ((GroupId[]){GROUP_HOME, 2, 5}), 3 * sizeof(GroupId));
    group_list_remove(&members, 2);
    assert_true(members.n == 2 && group_list_has(&members, 5) && !group_list_has(&members, 2));
    catalog_view_done(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(keys_have_their_known_shards, setup, teardown),
        cmocka_unit_test_setup_teardown(equal_numerics_share_a_shard_in_every_form, setup, teardown),
        cmocka_unit_test_setup_teardown(only_active_and_draining_groups_are_members, setup, teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
