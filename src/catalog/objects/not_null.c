/*
 * catalog/objects/not_null.c: see not_null.h.
 */
#include "catalog/objects/not_null.h"

#include <stdio.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/default_name.h"
#include "os/thread.h"

/*
 * The OID of an implied constraint is computed. It lies above those of stored constraints and below 2^31, which leaves
 * room only for the table's OID modulo TABLE_SLOTS.
 */
enum { IMPLIED_FIRST = 1 << 30, COLUMN_SLOTS = 1600, TABLE_SLOTS = IMPLIED_FIRST / COLUMN_SLOTS };

const CatConstraint *cat_not_null_row(const CatRelation *rel, int16_t attnum, char type)
{
    for (unsigned i = 0; i < rel->n_constraints; i++) {
        const CatConstraint *k = &rel->constraints[i];
        if (k->type == type && (type == 'n' || cat_is_not_null_check(k)) && k->keys[0] == attnum) {
            return k;
        }
    }
    return NULL;
}

static bool is_taken(const CatRelation *rel, const char *name)
{
    for (unsigned i = 0; i < rel->n_constraints; i++) {
        if (strcmp(rel->constraints[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* A number tells the name from those of other constraints, and of earlier columns whose names are cut to the same. */
static void choose_name(const CatRelation *rel, const CatColumn *c, char out[CAT_NAME_MAX + 1])
{
    char other[CAT_NAME_MAX + 1], label[CAT_NAME_MAX + 1];
    const Str plain = default_name(rel->name, c->name, "not_null", out);
    const bool may_be_cut = strlen(rel->name) + strlen(c->name) + strlen("__not_null") >= CAT_NAME_MAX;
    unsigned number = 0;
    for (const CatColumn *earlier = rel->columns; may_be_cut && earlier < c; earlier++) {
        number += earlier->not_null && str_eq(plain, default_name(rel->name, earlier->name, "not_null", other));
    }
    do {
        (void)snprintf(label, sizeof label, "not_null%.0u", number++);
    } while (is_taken(rel, default_name(rel->name, c->name, label, out).p));
}

/* Counts the parent if its column of that name is NOT NULL, and takes the name of the first such constraint. */
static Status inherit(Ctx *cx, CatView *v, const CatRelation *parent, const char *column, NotNull *io)
{
    for (const CatColumn *c = parent->columns; c < parent->columns + parent->n_columns; c++) {
        if (c->not_null && strcmp(c->name, column) == 0 && io->inherited++ == 0) {
            NotNull above;
            TRY(catalog_not_null(cx, v, parent, c, &above));
            memcpy(io->name, above.name, sizeof io->name);
        }
    }
    return ST_OK;
}

Status catalog_not_null(Ctx *cx, CatView *v, const CatRelation *rel, const CatColumn *c, NotNull *out)
{
    const CatConstraint *row = cat_not_null_row(rel, c->attnum, c->not_null ? 'n' : 'c');
    *out = (NotNull){.row = row, .is_validated = true};
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, "table \"%s\" has too many levels below it", rel->name);
    }
    for (unsigned i = 0; c->not_null && c->inherited > 0 && i < rel->n_parents; i++) {
        CatRelation *parent = NULL;
        TRY(catalog_relation(cx, v, rel->parents[i], &parent));
        const Status st = inherit(cx, v, parent, c->name, out);
        catalog_release(parent);
        TRY(st);
    }
    if (row != NULL) {
        out->oid = row->oid;
        (void)snprintf(out->name, sizeof out->name, "%s", row->name);
    } else if (c->not_null) {
        out->oid = IMPLIED_FIRST + rel->oid % TABLE_SLOTS * COLUMN_SLOTS + (Oid)(c->attnum - 1);
        if (out->inherited == 0 || is_taken(rel, out->name)) {
            choose_name(rel, c, out->name);
        }
    }
    if (row != NULL && row->type == 'c') {
        out->inherited = row->inherited;
        out->is_validated = row->validated;
        out->no_inherit = row->no_inherit;
    }
    out->is_local = out->inherited == 0 || (row != NULL && row->is_local && !rel->is_partition);
    return ST_OK;
}

Status catalog_implied_not_null(Ctx *cx, CatView *v, Oid constraint, const char **out_column)
{
    *out_column = NULL;
    if (constraint < IMPLIED_FIRST || constraint > INT32_MAX) {
        return ST_OK;
    }
    const Oid slot = constraint - IMPLIED_FIRST;
    for (Oid table = slot / COLUMN_SLOTS; table < IMPLIED_FIRST; table += TABLE_SLOTS) {
        const HeapValue key[] = {cat_oid(table), cat_int2((int16_t)(slot % COLUMN_SLOTS + 1))};
        CatRow row;
        TRY(cat_find_one(cx, v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &row));
        if (table >= OID_FIRST_NORMAL && row.values != NULL && row.values[pg_attribute_attnotnull].u8 != 0) {
            const Str name = cat_get_str(&row.values[pg_attribute_attname]);
            *out_column = arena_strndup(cx->arena, name.p, name.len);
            return *out_column != NULL ? ST_OK : ctx_nomem(cx, name.len);
        }
    }
    return ST_OK;
}

Status catalog_promote_not_null(Ctx *cx, CatView *v, Oid table, Oid constraint)
{
    TRY(catalog_set_constraint(cx, v, table, constraint, pg_constraint_contype, cat_char('n')));
    TRY(catalog_set_constraint(cx, v, table, constraint, pg_constraint_confmatchtype, cat_char(' ')));
    TRY(catalog_set_constraint(cx, v, table, constraint, pg_constraint_convalidated, cat_bool(true)));
    TRY(catalog_set_constraint(cx, v, table, constraint, pg_constraint_conbin, heap_null()));
    return recount_checks(cx, v, table);
}
