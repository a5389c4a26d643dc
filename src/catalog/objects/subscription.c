/*
 * catalog/objects/subscription.c: see subscription.h.
 */
#include "catalog/objects/subscription.h"

#include <stdio.h>

#include "base/try.h"
#include "catalog/objects/origin.h"
#include "types/array/array.h"

enum { STORED_RUN_AS_OWNER = 1, STORED_ONLY_LOCAL = 2 }; /* in rdb_origin.options */

static HeapValue lsn_value(uint64_t lsn)
{
    return (HeapValue){.u64 = lsn, .state = HEAP_PRESENT};
}

/* ---- subscriptions ---- */

Str subscription_origin_name(Oid subscription, char room[SUBSCRIPTION_ORIGIN_BYTES])
{
    (void)snprintf(room, SUBSCRIPTION_ORIGIN_BYTES, "pg_%u", subscription);
    return str_from(room);
}

Status catalog_subscription_named(Ctx *cx, CatView *v, Str name, Oid *out_oid)
{
    CatRow row;
    TRY(cat_find_one(cx, v, pg_subscription_subname_index, (HeapValue[]){cat_oid(v->database), cat_str(name)}, 2,
                     &row));
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[pg_subscription_oid]) : 0;
    return ST_OK;
}

static Status keep(Ctx *cx, Str text, const char **out)
{
    *out = arena_strndup(cx->arena, text.p, text.len);
    return *out != NULL ? ST_OK : ctx_nomem(cx, text.len);
}

static Status read_publications(Ctx *cx, Str bytes, CatSubscription *io)
{
    const StrView array = strview_make(bytes.p, (uint32_t)bytes.len);
    ArrayView names;
    array_view(&array, &names);
    io->n_publications = names.n;
    io->publications = ARENA_ARRAY(cx->arena, const char *, names.n + 1);
    TRY(io->publications != NULL ? ST_OK : ctx_nomem(cx, bytes.len));
    for (uint32_t i = 0; i < names.n; i++) {
        StrView name;
        array_element(&names, i, &name);
        TRY(keep(cx, strview_str(&name), &io->publications[i]));
    }
    return ST_OK;
}

/* A superuser can drop the origin. The worker then refuses to run. */
static Status read_newer_options(Ctx *cx, CatView *v, CatSubscription *io)
{
    char room[SUBSCRIPTION_ORIGIN_BYTES];
    Oid origin = 0;
    uint32_t options = 0;
    TRY(catalog_origin_named(cx, v, subscription_origin_name(io->oid, room), &origin));
    TRY(origin != 0 ? catalog_origin_options(cx, v, origin, &options) : ST_OK);
    io->run_as_owner = (options & STORED_RUN_AS_OWNER) != 0;
    io->only_local = (options & STORED_ONLY_LOCAL) != 0;
    return ST_OK;
}

static Status store_newer_options(Ctx *cx, CatView *v, const CatSubscription *sub, bool is_new)
{
    const uint32_t options =
        (sub->run_as_owner ? STORED_RUN_AS_OWNER : 0U) | (sub->only_local ? STORED_ONLY_LOCAL : 0U);
    char room[SUBSCRIPTION_ORIGIN_BYTES];
    const Str name = subscription_origin_name(sub->oid, room);
    Oid origin = 0;
    TRY(is_new ? catalog_create_origin(cx, v, name, &origin) : catalog_origin_named(cx, v, name, &origin));
    return origin != 0 ? catalog_set_origin_options(cx, v, origin, options) : ST_OK;
}

Status catalog_subscription(Ctx *cx, CatView *v, Oid oid, CatSubscription *out)
{
    CatRow row;
    TRY(cat_find_one(cx, v, pg_subscription_oid_index, (HeapValue[]){cat_oid(oid)}, 1, &row));
    const HeapValue *r = row.values;
    if (r == NULL) {
        *out = (CatSubscription){0};
        return ST_OK;
    }
    *out = (CatSubscription){.oid = oid,
                             .database = cat_get_oid(&r[pg_subscription_subdbid]),
                             .owner = cat_get_oid(&r[pg_subscription_subowner]),
                             .enabled = r[pg_subscription_subenabled].u8 != 0,
                             .binary = r[pg_subscription_subbinary].u8 != 0,
                             .streaming = r[pg_subscription_substream].u8 != 0,
                             .disable_on_error = r[pg_subscription_subdisableonerr].u8 != 0,
                             .skip_lsn = r[pg_subscription_subskiplsn].u64};
    TRY(keep(cx, cat_get_str(&r[pg_subscription_subname]), &out->name));
    TRY(keep(cx, cat_get_str(&r[pg_subscription_subconninfo]), &out->connection));
    TRY(keep(cx, cat_get_str(&r[pg_subscription_subsynccommit]), &out->synchronous_commit));
    if (r[pg_subscription_subslotname].state == HEAP_PRESENT) {
        TRY(keep(cx, cat_get_str(&r[pg_subscription_subslotname]), &out->slot));
    }
    TRY(read_newer_options(cx, v, out));
    return read_publications(cx, cat_get_str(&r[pg_subscription_subpublications]), out);
}

static Status write_publications(Ctx *cx, const CatSubscription *sub, StrView *out_array)
{
    ArrayBuilder names;
    array_builder_init(&names, cx->arena, OID_TEXT);
    for (uint32_t i = 0; i < sub->n_publications; i++) {
        const StrView name = strview_make(sub->publications[i], (uint32_t)strlen(sub->publications[i]));
        TRY(array_builder_add(&names, &name, false) ? ST_OK : ctx_nomem(cx, name.len));
    }
    return array_builder_finish(&names, cx, cx->arena, out_array);
}

static Status store(Ctx *cx, CatView *v, CatTableNo table, const CatRow *old, const HeapValue *values)
{
    return old->values != NULL ? cat_update(cx, v, table, old, values) : cat_insert(cx, v, table, values);
}

Status catalog_store_subscription(Ctx *cx, CatView *v, const CatSubscription *sub)
{
    StrView publications;
    CatRow old;
    ASSERT(sub->oid != 0 && sub->n_publications > 0 && (sub->slot != NULL || !sub->enabled));
    TRY(write_publications(cx, sub, &publications));
    const HeapValue row[] = {[pg_subscription_oid] = cat_oid(sub->oid),
                             [pg_subscription_subdbid] = cat_oid(sub->database),
                             [pg_subscription_subskiplsn] = lsn_value(sub->skip_lsn),
                             [pg_subscription_subname] = cat_text(sub->name),
                             [pg_subscription_subowner] = cat_oid(sub->owner),
                             [pg_subscription_subenabled] = cat_bool(sub->enabled),
                             [pg_subscription_subbinary] = cat_bool(sub->binary),
                             [pg_subscription_substream] = cat_bool(sub->streaming),
                             [pg_subscription_subtwophasestate] = cat_char('d'),
                             [pg_subscription_subdisableonerr] = cat_bool(sub->disable_on_error),
                             [pg_subscription_subconninfo] = cat_text(sub->connection),
                             [pg_subscription_subslotname] =
                                 sub->slot != NULL ? cat_text(sub->slot) : (HeapValue){.state = HEAP_NULL},
                             [pg_subscription_subsynccommit] = cat_text(sub->synchronous_commit),
                             [pg_subscription_subpublications] = cat_str(strview_str(&publications))};
    TRY(cat_find_one(cx, v, pg_subscription_oid_index, row, 1, &old));
    TRY(store(cx, v, CAT_pg_subscription, &old, row));
    return store_newer_options(cx, v, sub, old.values == NULL);
}

Status catalog_refuse_subscribed(Ctx *cx, CatView *v, const CatObject *database)
{
    CatRowSet set;
    TRY(cat_find(cx, v, pg_subscription_subname_index, (HeapValue[]){cat_oid(database->oid)}, 1, &set));
    if (set.n == 0) {
        return ST_OK;
    }
    (void)err_set(cx->err, ST_OBJECT_IN_USE, "database \"%s\" is being used by logical replication subscription",
                  database->name);
    err_detail(cx->err, set.n == 1 ? "There is %u subscription." : "There are %u subscriptions.", set.n);
    return ST_OBJECT_IN_USE;
}

/* ---- their tables ---- */

Status catalog_subscribed_tables(Ctx *cx, CatView *v, Oid subscription, CatSubscribed **out_tables, uint32_t *out_n)
{
    CatRowSet all;
    uint32_t n = 0;
    TRY(cat_find(cx, v, pg_subscription_rel_srrelid_srsubid_index, NULL, 0, &all));
    CatSubscribed *tables = ARENA_ARRAY(cx->arena, CatSubscribed, all.n + 1);
    TRY(tables != NULL ? ST_OK : ctx_nomem(cx, all.n * sizeof *tables));
    for (uint32_t i = 0; i < all.n; i++) {
        const HeapValue *r = all.rows[i].values, *lsn = &r[pg_subscription_rel_srsublsn];
        if (cat_get_oid(&r[pg_subscription_rel_srsubid]) == subscription) {
            tables[n++] =
                (CatSubscribed){cat_get_oid(&r[pg_subscription_rel_srrelid]),
                                r[pg_subscription_rel_srsubstate].u8 == 'r', lsn->state == HEAP_PRESENT ? lsn->u64 : 0};
        }
    }
    *out_tables = tables;
    *out_n = n;
    return ST_OK;
}

static Status find_subscribed(Ctx *cx, CatView *v, Oid subscription, Oid table, CatRow *out_row)
{
    return cat_find_one(cx, v, pg_subscription_rel_srrelid_srsubid_index,
                        (HeapValue[]){cat_oid(table), cat_oid(subscription)}, 2, out_row);
}

Status catalog_store_subscribed(Ctx *cx, CatView *v, Oid subscription, CatSubscribed table)
{
    const HeapValue row[] = {cat_oid(subscription), cat_oid(table.table), cat_char(table.is_ready ? 'r' : 'i'),
                             table.from_lsn != 0 ? lsn_value(table.from_lsn) : (HeapValue){.state = HEAP_NULL}};
    CatRow old;
    TRY(find_subscribed(cx, v, subscription, table.table, &old));
    return store(cx, v, CAT_pg_subscription_rel, &old, row);
}

Status catalog_remove_subscribed(Ctx *cx, CatView *v, Oid subscription, Oid table)
{
    CatRow row;
    TRY(find_subscribed(cx, v, subscription, table, &row));
    return row.values != NULL ? cat_delete(cx, v, CAT_pg_subscription_rel, &row) : ST_OK;
}
