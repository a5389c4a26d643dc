/*
 * What the tests of the server cannot reach: the sweep of tokens and keys, and a token that meets a new password.
 */
#include "fixture.h"

#include "catalog/rights/credentials.h"

static CatToken create(Fixture *f, CatView *v)
{
    const SessionOrigin origin = {.by_token = false};
    const CatTokenOrder order = {.role = OID_ADMIN, .lifetime_s = 3600, .origin = &origin};
    TokenClaims claims;
    CatToken token;
    StrBuf text;
    strbuf_init(&text, &f->root);
    OK(f, catalog_create_token(&f->cx, v, &order, &text, &claims));
    OK(f, catalog_token(&f->cx, v, claims.id, &token));
    assert_true(token_has_form(strbuf_str(&text)) && token.until_us == claims.expires_s * 1000000);
    strbuf_done(&text);
    return token;
}

static void set(Fixture *f, CatView *v, CatTableNo table, CatIndexNo index, HeapValue key, CatSet change)
{
    CatRow row;
    OK(f, cat_find_one(&f->cx, v, index, &key, 1, &row));
    assert_non_null(row.values);
    OK(f, cat_set(&f->cx, v, table, &row, &change, 1));
}

static uint32_t count(Fixture *f, CatView *v, CatIndexNo index)
{
    CatRowSet rows;
    OK(f, cat_find(&f->cx, v, index, NULL, 0, &rows));
    return rows.n;
}

static void the_sweep_keeps_what_is_in_use(void **state)
{
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    CatToken tokens[4];
    begin(f, &v);
    for (size_t i = 0; i < ARRAY_LEN(tokens); i++) {
        OK(f, catalog_rotate_token_key(&f->cx, &v));
        tokens[i] = create(f, &v);
        const HeapValue id = cat_str((Str){(const char *)tokens[i].claims.id, TOKEN_ID_BYTES});
        if (i > 0) { /* only the first token stays valid */
            set(f, &v, CAT_rdb_token, rdb_token_id_index, id, (CatSet){rdb_token_expires_s, heap_i64(1)});
        }
        if (i < 3) { /* only the last key is young */
            set(f, &v, CAT_rdb_token_key, rdb_token_key_id_index, heap_i64((int64_t)tokens[i].key_id),
                (CatSet){rdb_token_key_created_us, heap_i64((int64_t)i)});
        }
    }
    OK(f, catalog_sweep_tokens(&f->cx, &v));
    assert_int_equal(count(f, &v, rdb_token_id_index), 1);
    assert_int_equal(count(f, &v, rdb_token_key_id_index), 3); /* the second is replaced long ago, and unused */
    assert_int_equal(create(f, &v).key_id, tokens[3].key_id);
    commit(f, &v);
    catalog_view_done(&v);
    check_store(f);
}

/* As if ALTER ROLE had committed first, without seeing the token's row. */
static void a_token_does_not_outlive_a_password_that_missed_it(void **state)
{
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    begin(f, &v);
    CatToken token = create(f, &v);
    set(f, &v, CAT_pg_authid, pg_authid_oid_index, cat_oid(OID_ADMIN), (CatSet){pg_authid_rolpassword, cat_text("x")});
    OK(f, catalog_token(&f->cx, &v, token.claims.id, &token));
    assert_true(token.role == OID_ADMIN && token.until_us == 0);
    commit(f, &v);
    catalog_view_done(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_sweep_keeps_what_is_in_use, setup, teardown),
        cmocka_unit_test_setup_teardown(a_token_does_not_outlive_a_password_that_missed_it, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
