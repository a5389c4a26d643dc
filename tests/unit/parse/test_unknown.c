/*
 * Invariant A4: what a later grammar might put into its tree is refused, never dropped. The trees are made by hand.
 */
#include <postgres.h>

#include <nodes/parsenodes.h>

#include "parse/convert_int.h"
#include "parse_fixture.h"

static Status convert(Fixture *f, void *node)
{
    ListCell cell = {.ptr_value = node};
    const List list = {.type = T_List, .length = 1, .elements = &cell};
    AstStmtList *out;
    err_clear(&f->err);
    return convert_statements(&f->cx, &list, "", 0, NULL, false, &out);
}

static void an_unknown_node_is_refused(void **state)
{
    Var node = {.xpr.type = T_Var};
    assert_int_equal(convert(*state, &node), ST_FEATURE_NOT_SUPPORTED);
}

static void an_unknown_field_is_refused(void **state)
{
    static IndexStmt node = {.type = T_IndexStmt};
    assert_int_equal(convert(*state, &node), ST_OK);
    node.primary = true;
    assert_int_equal(convert(*state, &node), ST_FEATURE_NOT_SUPPORTED);
}

static void an_unknown_value_is_refused(void **state)
{
    static JoinExpr join = {.type = T_JoinExpr, .jointype = JOIN_LEFT};
    static AlterTableCmd command = {.type = T_AlterTableCmd, .subtype = AT_ReAddIndex};
    assert_int_equal(convert(*state, &join), ST_OK);
    join.jointype = JOIN_SEMI;
    assert_int_equal(convert(*state, &join), ST_FEATURE_NOT_SUPPORTED);
    assert_int_equal(convert(*state, &command), ST_FEATURE_NOT_SUPPORTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(an_unknown_node_is_refused), TEST(an_unknown_field_is_refused),
                                       TEST(an_unknown_value_is_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
