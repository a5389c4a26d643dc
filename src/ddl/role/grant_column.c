/*
 * ddl/role/grant_column.c: GRANT and REVOKE of privileges on single columns.
 *
 * Key idea: columns have ACLs of their own, beside the table's; who may use the whole table needs none of them. A privilege that is taken on the
 * table is taken on all of its columns.
 */
#include "catalog/rights/role_rights.h"
#include "ddl/ddl_int.h"

typedef struct ColumnGrant {
    Ddl *d;
    const GrantTerms *t;
    const CatRelation *rel;
    const HeapValue *table_acl;
    bool powerless;
} ColumnGrant;

/* What the statement says of single columns, by their numbers. */
static Status read_modes(const ColumnGrant *g, AclMode *by_number)
{
    const AstList *privileges = &g->t->q->privileges;
    for (uint32_t i = 0; i < privileges->count; i++) {
        const AstAccessPriv *p = AST_CAST(privileges->items[i], AccessPriv, ACCESS_PRIV);
        for (uint32_t k = 0; k < p->columns.count; k++) {
            const CatColumn *c = ddl_column(g->rel, p->columns.items[k]);
            if (c == NULL) {
                return ddl_fail(g->d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                                p->columns.items[k].p, g->rel->name);
            }
            by_number[c->attnum] |= p->name.p != NULL ? grant_mode_named(p->name) : ACL_COLUMN_MODES;
        }
    }
    return ST_OK;
}

/* By an option on the table, or by one on the column. */
static Status find_grantor(const ColumnGrant *g, const Acl *column, AclMode wanted, Oid *out_grantor, AclMode *out)
{
    Ddl *d = g->d;
    Acl table;
    Oid other;
    AclMode more;
    TRY(acl_read(d->cx, d->v, 'r', g->rel->owner, g->table_acl, &table));
    TRY(ddl_grantor(d, g->rel->oid, g->rel->owner, &table, wanted, out_grantor, out));
    TRY(ddl_grantor(d, g->rel->oid, g->rel->owner, column, wanted, &other, &more));
    if (__builtin_popcount(more) > __builtin_popcount(*out)) {
        *out_grantor = other;
        *out = more;
    }
    return ST_OK;
}

static Status tell_missing(const ColumnGrant *g, const HeapValue *row, AclMode wanted, AclMode grantable)
{
    Ddl *d = g->d;
    AclMode on_table, on_column, grant_table, grant_column;
    Str name = cat_get_str(&row[pg_attribute_attname]);
    if (grantable == wanted) {
        return ST_OK;
    }
    const CatSecured table = {'r', g->rel->oid, g->rel->owner, g->table_acl};
    TRY(catalog_rights(d->cx, d->v, &table, d->s->role, ACL_COLUMN_MODES, &on_table, &grant_table));
    TRY(catalog_acl(d->cx, d->v, 'c', g->rel->owner, &row[pg_attribute_attacl], d->s->role, ACL_COLUMN_MODES,
                    &on_column, &grant_column));
    if ((on_table | on_column | grant_table | grant_column) == 0) {
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied for column \"%.*s\" of relation \"%s\"",
                        (int)name.len, name.p, g->rel->name);
    }
    session_notice(d->s, "WARNING", g->t->q->is_grant ? ST_PRIVILEGE_NOT_GRANTED : ST_PRIVILEGE_NOT_REVOKED, NULL,
                   "%s privileges %s for column \"%.*s\" of relation \"%s\"", grantable == 0 ? "no" : "not all",
                   g->t->q->is_grant ? "were granted" : "could be revoked", (int)name.len, name.p, g->rel->name);
    return ST_OK;
}

static Status write_acl(Ddl *d, Oid table, int16_t attnum, const Acl *acl)
{
    HeapValue value = {.state = HEAP_NULL};
    TRY(acl->n > 0 ? acl_write(d->cx, acl, &value) : ST_OK);
    return catalog_set_attribute(d->cx, d->v, table, attnum, pg_attribute_attacl, value);
}

static Status change_column(const ColumnGrant *g, const HeapValue *row, AclMode wanted, bool named)
{
    Ddl *d = g->d;
    Acl acl;
    Oid grantor;
    AclMode modes;
    const HeapValue *old = &row[pg_attribute_attacl];
    if (!named && old->state != HEAP_PRESENT) {
        return ST_OK;
    }
    if (g->powerless) {
        return tell_missing(g, row, wanted, 0);
    }
    TRY(acl_read(d->cx, d->v, 'c', g->rel->owner, old, &acl));
    TRY(find_grantor(g, &acl, wanted, &grantor, &modes));
    TRY(named ? tell_missing(g, row, wanted, modes) : ST_OK);
    TRY(grant_change_acl(d, g->t, modes, g->rel->owner, grantor, &acl));
    return acl.n > 0 || old->state == HEAP_PRESENT
               ? write_acl(d, g->rel->oid, (int16_t)row[pg_attribute_attnum].u16, &acl)
               : ST_OK;
}

static Status find_columns(Ddl *d, Oid table, CatRowSet *out)
{
    HeapValue key = cat_oid(table);
    return cat_find(d->cx, d->v, pg_attribute_relid_attnum_index, &key, 1, out);
}

STATUS grant_columns_have_option(Ddl *d, Oid table, Oid owner, bool *out)
{
    CatRowSet rows;
    AclMode allowed, may_grant = 0;
    TRY(find_columns(d, table, &rows));
    for (uint32_t i = 0; i < rows.n && may_grant == 0; i++) {
        TRY(catalog_acl(d->cx, d->v, 'c', owner, &rows.rows[i].values[pg_attribute_attacl], d->s->role,
                        ACL_COLUMN_MODES, &allowed, &may_grant));
    }
    *out = may_grant != 0;
    return ST_OK;
}

STATUS grant_columns(Ddl *d, const GrantTerms *t, Oid table, const HeapValue *table_acl, AclMode taken, bool powerless)
{
    ColumnGrant g = {.d = d, .t = t, .table_acl = table_acl, .powerless = powerless};
    CatRowSet rows;
    TRY(ddl_again(d, table, &g.rel));
    AclMode *by_number = ARENA_ARRAY(d->cx->arena, AclMode, g.rel->n_columns + 1u);
    if (by_number == NULL) {
        return ctx_nomem(d->cx, g.rel->n_columns * sizeof *by_number);
    }
    memset(by_number, 0, (g.rel->n_columns + 1u) * sizeof *by_number);
    TRY(read_modes(&g, by_number));
    TRY(find_columns(d, table, &rows));
    for (uint32_t i = 0; i < rows.n; i++) {
        const HeapValue *r = rows.rows[i].values;
        int16_t attnum = (int16_t)r[pg_attribute_attnum].u16;
        AclMode named = attnum > 0 && (uint32_t)attnum <= g.rel->n_columns ? by_number[attnum] : 0;
        if ((named | taken) != 0 && !r[pg_attribute_attisdropped].u8) {
            TRY(change_column(&g, r, named | taken, named != 0));
        }
    }
    return ST_OK;
}

STATUS grant_columns_forget_role(Ddl *d, Oid table, Oid role, Oid heir)
{
    const CatRelation *rel = NULL;
    CatRowSet rows;
    TRY(ddl_again(d, table, &rel));
    GrantStrip strip = {role, heir, rel->owner, str_from(rel->name), false};
    TRY(ddl_owns(d, table, rel->owner, &strip.as_owner));
    TRY(find_columns(d, table, &rows));
    for (uint32_t i = 0; i < rows.n; i++) {
        const HeapValue *r = rows.rows[i].values;
        Acl acl;
        bool changed = false;
        if (r[pg_attribute_attacl].state == HEAP_PRESENT) {
            TRY(acl_read(d->cx, d->v, 'c', rel->owner, &r[pg_attribute_attacl], &acl));
            TRY(grant_strip_acl(d, &strip, &acl, &changed));
            TRY(changed ? write_acl(d, table, (int16_t)r[pg_attribute_attnum].u16, &acl) : ST_OK);
        }
    }
    return ST_OK;
}
