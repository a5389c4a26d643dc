/*
 * ddl/ddl_name.c: names for indexes and constraints that were not given one, as PostgreSQL chooses them (indexcmds.c).
 */
#include <stdio.h>

#include "catalog/default_name.h"
#include "catalog/shard/oid_tape.h"
#include "ddl/ddl_int.h"

void ddl_join_names(const char *const *names, unsigned n, char out[DDL_JOINED_BYTES])
{
    size_t len = 0;
    out[0] = '\0';
    for (unsigned i = 0; i < n && len <= CAT_NAME_MAX; i++) {
        size_t more = strlen(names[i]);
        ASSERT(more <= CAT_NAME_MAX);
        if (i > 0) {
            out[len++] = '_';
        }
        memcpy(out + len, names[i], more + 1);
        len += more;
    }
}

static Status is_taken(Ddl *d, Oid schema, Str name, DdlNameUse use, bool *out)
{
    CatRowSet rows;
    Oid oid = 0;
    HeapValue key[2] = {cat_str(name), cat_oid(schema)};
    if (use == DDL_NAME_STATISTICS) {
        TRY(cat_find(d->cx, d->v, pg_statistic_ext_name_index, key, 2, &rows));
        *out = rows.n > 0;
        return ST_OK;
    }
    if (use != DDL_NAME_CONSTRAINT) {
        TRY(catalog_relation_oid(d->cx, d->v, schema, name, &oid));
    }
    *out = oid != 0;
    if (!*out && use != DDL_NAME_RELATION) {
        TRY(cat_find(d->cx, d->v, pg_constraint_conname_nsp_index, key, 2, &rows));
        *out = rows.n > 0;
    }
    return ST_OK;
}

STATUS ddl_choose_name(Ddl *d, Oid schema, const char *name1, const char *name2, const char *label, DdlNameUse use,
                       Str *out)
{
    unsigned number = 0;
    return ddl_choose_next_name(d, schema, name1, name2, label, use, &number, out);
}

STATUS ddl_choose_next_name(Ddl *d, Oid schema, const char *name1, const char *name2, const char *label, DdlNameUse use,
                            unsigned *io_number, Str *out)
{
    char numbered[CAT_NAME_MAX + 1], name[CAT_NAME_MAX + 1];
    ASSERT(label != NULL && strlen(label) < 16);
    /* Ends: there are fewer names than numbers; each round is an index lookup, and can be interrupted. */
    for (;;) {
        const unsigned number = (*io_number)++;
        bool taken = false;
        (void)snprintf(numbered, sizeof numbered, number == 0 ? "%s" : "%s%u", label, number);
        *out = default_name(name1, name2, numbered, name);
        TRY(tape_replays(d->v) ? ST_OK : is_taken(d, schema, *out, use, &taken));
        if (!taken) {
            out->p = arena_strndup(d->cx->arena, out->p, out->len);
            TRY(out->p != NULL ? tape_agree_text(d->cx, d->v, out) : ctx_nomem(d->cx, out->len));
            return out->len <= CAT_NAME_MAX ? ST_OK : tape_diverged(d->cx);
        }
        TRY(ctx_poll(d->cx));
    }
}
