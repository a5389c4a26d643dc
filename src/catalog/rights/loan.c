/*
 * catalog/rights/loan.c: see loan.h.
 */
#include "catalog/rights/loan.h"

#include "base/try.h"
#include "catalog/rights/policy.h"
#include "catalog/rights/role_rights.h"
#include "catalog/upgrade/features.h"

static Loan loan_of(const HeapValue *row)
{
    return (Loan){cat_get_oid(&row[rdb_loan_role]), cat_get_oid(&row[rdb_loan_object]),
                  (int16_t)row[rdb_loan_attnum].u16};
}

static Status find_row(Ctx *cx, CatView *v, CatIndexNo by_oid, Oid oid, CatRow *out_row)
{
    const HeapValue key = cat_oid(oid);
    return cat_find_one(cx, v, by_oid, &key, 1, out_row);
}

/* ---- lending ---- */

Status catalog_borrow(Ctx *cx, CatView *v, const Loan *loan, bool *out_is_lent)
{
    *out_is_lent = false;
    return v->lender != NULL && loan->object >= OID_FIRST_NORMAL ? v->lender->lend(cx, loan, out_is_lent) : ST_OK;
}

Status catalog_has_loan(Ctx *cx, CatView *v, Oid table, const Loan *loan, bool *out_has)
{
    const HeapValue key = cat_oid(table);
    CatRowSet loans;
    TRY(cat_find(cx, v, rdb_loan_relid_index, &key, 1, &loans));
    *out_has = false;
    for (uint32_t i = 0; i < loans.n; i++) {
        const Loan other = loan_of(loans.rows[i].values);
        *out_has |= other.role == loan->role && other.object == loan->object && other.attnum == loan->attnum;
    }
    return ST_OK;
}

Status catalog_record_loan(Ctx *cx, CatView *v, Oid database, Oid table, const Loan *loan)
{
    const HeapValue row[] = {cat_oid(table), cat_oid(database), cat_oid(loan->role), cat_oid(loan->object),
                             cat_int2(loan->attnum)};
    return cat_insert(cx, v, CAT_rdb_loan, row);
}

/* ---- open loans ---- */

static Status is_granted_on_column(Ctx *cx, CatView *v, const Loan *loan, Oid owner, AclMode *out_allowed)
{
    const HeapValue key[] = {cat_oid(loan->object), cat_int2(loan->attnum)};
    CatRowSet columns;
    TRY(cat_find(cx, v, pg_attribute_relid_attnum_index, key, loan->attnum == LOAN_ANY_COLUMN ? 1 : 2, &columns));
    for (uint32_t i = 0; i < columns.n && *out_allowed == 0; i++) {
        const HeapValue *acl = &columns.rows[i].values[pg_attribute_attacl];
        TRY(acl->state == HEAP_PRESENT ? catalog_acl(cx, v, 'c', owner, acl, loan->role, ACL_SELECT, out_allowed, NULL)
                                       : ST_OK);
    }
    return ST_OK;
}

/* A dump enables row-level security after the load, so the code has seen all rows. */
static Status has_policies(Ctx *cx, CatView *v, const Loan *loan, bool *out_has)
{
    CatRelation *rel = NULL;
    TRY(catalog_relation(cx, v, loan->object, &rel));
    const Status st = catalog_row_security(cx, v, rel, loan->role, out_has);
    catalog_release(rel);
    return st;
}

/* The name of the object if the loan is open, otherwise p NULL. Dropping the role or the object ends the loan. */
static Status find_if_open(Ctx *cx, CatView *v, const Loan *loan, Str *out_name)
{
    const bool is_schema = loan->attnum == LOAN_SCHEMA;
    bool is_limited = false;
    AclMode allowed = 0;
    CatObject role;
    CatRow row;
    *out_name = (Str){0};
    TRY(catalog_object(cx, v, CAT_ROLE, loan->role, &role));
    TRY(find_row(cx, v, is_schema ? pg_namespace_oid_index : pg_class_oid_index, loan->object, &row));
    if (role.oid == 0 || row.values == NULL) {
        return ST_OK;
    }
    const HeapValue *r = row.values;
    const CatSecured object =
        is_schema ? (CatSecured){'n', loan->object, cat_get_oid(&r[pg_namespace_nspowner]), &r[pg_namespace_nspacl]}
                  : (CatSecured){'r', loan->object, cat_get_oid(&r[pg_class_relowner]), &r[pg_class_relacl]};
    TRY(catalog_rights(cx, v, &object, loan->role, is_schema ? ACL_USAGE : ACL_SELECT, &allowed, NULL));
    if (!is_schema) {
        TRY(is_granted_on_column(cx, v, loan, object.owner, &allowed));
        TRY(r[pg_class_relrowsecurity].u8 != 0 ? has_policies(cx, v, loan, &is_limited) : ST_OK);
    }
    if (allowed == 0 || is_limited) {
        *out_name = cat_get_str(is_schema ? &r[pg_namespace_nspname] : &r[pg_class_relname]);
    }
    return ST_OK;
}

static Status refuse(Ctx *cx, CatView *v, Oid table, const Loan *loan, Str object)
{
    CatObject role;
    CatRow row;
    TRY(catalog_object(cx, v, CAT_ROLE, loan->role, &role));
    TRY(find_row(cx, v, pg_class_oid_index, table, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const Str name = cat_get_str(&row.values[pg_class_relname]);
    const Status st =
        err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for table %.*s", (int)name.len, name.p);
    err_detail(cx->err, "A restore has computed its values from \"%.*s\", which role \"%s\" may not read in full.",
               (int)object.len, object.p, role.name);
    err_hint(cx->err, "The table opens when that is granted.");
    return st;
}

static Status check_loans(Ctx *cx, CatView *v, Oid table, Oid role)
{
    const HeapValue key = cat_oid(table);
    RoleStanding standing = {0};
    CatRowSet loans;
    TRY(cat_find(cx, v, rdb_loan_relid_index, &key, 1, &loans));
    TRY(loans.n > 0 && role != 0 ? catalog_role_standing(cx, v, role, &standing) : ST_OK);
    for (uint32_t i = 0; i < loans.n && !standing.is_protected; i++) {
        const Loan loan = loan_of(loans.rows[i].values);
        bool is_lent = true;
        Str object = {0};
        TRY(find_if_open(cx, v, &loan, &object));
        TRY(object.p != NULL ? catalog_borrow(cx, v, &loan, &is_lent) : ST_OK);
        TRY(is_lent ? ST_OK : refuse(cx, v, table, &loan, object));
    }
    return ST_OK;
}

Status catalog_check_loans(Ctx *cx, CatView *v, Oid table, Oid role)
{
    if (role == OID_ADMIN || table < OID_FIRST_NORMAL || !feature_is_active(v->catalog, FEATURE_AUTHORS) ||
        (role != 0 && v->lender != NULL && !v->lender->runs_code(cx))) {
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(cx->arena);
    const Status st = check_loans(cx, v, table, role);
    arena_rewind(cx->arena, mark);
    return st;
}

/* ---- settling ---- */

/* The table of an open loan may be missing only because a restore has not committed it yet. */
static Status settle(void *arg, Ctx *cx, const CatRow *row)
{
    CatView *v = arg;
    const Loan loan = loan_of(row->values);
    CatRow table;
    Str object = {0};
    if (cat_get_oid(&row->values[rdb_loan_dbid]) != v->database) {
        return ST_OK;
    }
    TRY(find_row(cx, v, pg_class_oid_index, cat_get_oid(&row->values[rdb_loan_relid]), &table));
    if (table.values == NULL) {
        return ST_OK;
    }
    TRY(find_if_open(cx, v, &loan, &object));
    return object.p == NULL ? cat_delete(cx, v, CAT_rdb_loan, row) : ST_OK;
}

/* Of the grants of a parallel restore one settles at a time. What it leaves is not open either, and goes with the next. */
Status catalog_settle_loans(Ctx *cx, CatView *v)
{
    const LockTag tag = lock_tag_table(v->database, cat_table_defs[CAT_rdb_loan].oid);
    CatRowSet loans = {0};
    TRY(feature_is_active(v->catalog, FEATURE_AUTHORS) ? cat_find(cx, v, rdb_loan_relid_index, NULL, 0, &loans)
                                                       : ST_OK);
    if (loans.n == 0) {
        return ST_OK;
    }
    const Status st = lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_EXCLUSIVE, LOCK_TRY, -1);
    return st == ST_OK ? cat_scan(cx, v, CAT_rdb_loan, settle, v) : st == ST_WOULD_BLOCK ? ST_OK : st;
}

/* The owner of a schema may drop what it may not read, and so would open the table that has the values. */
static Status may_end_loan(Ctx *cx, CatView *v, Oid table, const Loan *loan)
{
    Str object = {0};
    TRY(find_if_open(cx, v, &(Loan){v->role, loan->object, loan->attnum}, &object));
    TRY(object.p != NULL ? find_if_open(cx, v, loan, &object) : ST_OK);
    return object.p != NULL ? refuse(cx, v, table, loan, object) : ST_OK;
}

/* An owner can let itself read the table. Only the rare drop by another role needs the loans of other tables. */
Status catalog_forget_loans(Ctx *cx, CatView *v, Oid table, Oid owner)
{
    const HeapValue key = cat_oid(table);
    CatRowSet loans = {0};
    bool owns = false;
    if (!feature_is_active(v->catalog, FEATURE_AUTHORS)) {
        return ST_OK;
    }
    TRY(catalog_acts_as_owner(cx, v, v->role, table, owner, &owns));
    TRY(cat_find(cx, v, rdb_loan_relid_index, &key, owns ? 1 : 0, &loans));
    for (const CatRow *row = loans.rows; loans.n > 0 && row < loans.rows + loans.n; row++) {
        const Oid closed = cat_get_oid(&row->values[rdb_loan_relid]);
        const bool is_own = cat_get_oid(&row->values[rdb_loan_dbid]) == v->database; /* a copy has the same OIDs */
        const Loan loan = loan_of(row->values);
        TRY(closed != table && loan.object == table ? may_end_loan(cx, v, closed, &loan) : ST_OK);
        TRY(closed == table && is_own ? cat_delete(cx, v, CAT_rdb_loan, row) : ST_OK);
    }
    return ST_OK;
}
