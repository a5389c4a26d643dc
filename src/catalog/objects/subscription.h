/*
 * catalog/objects/subscription.h: the rows of pg_subscription and pg_subscription_rel.
 */
#ifndef RDB_CATALOG_OBJECTS_SUBSCRIPTION_H
#define RDB_CATALOG_OBJECTS_SUBSCRIPTION_H

#include "catalog/catalog.h"

enum { CLASS_SUBSCRIPTION = 6100 };

/* A row of pg_subscription. Its strings are in cx->arena. */
typedef struct CatSubscription {
    Oid oid, database, owner;
    const char *name, *connection;
    const char *slot; /* NULL = none */
    const char *synchronous_commit;
    const char **publications;
    uint32_t n_publications;
    bool enabled, binary, streaming, disable_on_error, run_as_owner;
    bool only_local;   /* origin = none */
    uint64_t skip_lsn; /* of the transaction that is not to be applied; 0 = none */
} CatSubscription;

/* Finds a subscription of the view's database by name. *out_oid is 0 if there is none. */
STATUS catalog_subscription_named(Ctx *cx, CatView *v, Str name, Oid *out_oid);
/* Reads the subscription with this OID. out->oid is 0 if there is none. */
STATUS catalog_subscription(Ctx *cx, CatView *v, Oid oid, CatSubscription *out);
/* Inserts or replaces the row of pg_subscription. A new subscription gets its replication origin. */
STATUS catalog_store_subscription(Ctx *cx, CatView *v, const CatSubscription *sub);
/* Fails with 55006 if the database has a subscription. */
STATUS catalog_refuse_subscribed(Ctx *cx, CatView *v, const CatObject *database);

enum { SUBSCRIPTION_ORIGIN_BYTES = 16 };
/* Writes the name of the subscription's replication origin, pg_OID, into `room` and returns it. */
Str subscription_origin_name(Oid subscription, char room[SUBSCRIPTION_ORIGIN_BYTES]);

/* A row of pg_subscription_rel: one table of a subscription. */
typedef struct CatSubscribed {
    Oid table;
    bool is_ready;     /* it needs no copy any more */
    uint64_t from_lsn; /* the copy has all transactions that commit below this position; 0 = there was no copy */
} CatSubscribed;

/* Lists the tables of a subscription in the view's database, by ascending OID, in cx->arena. */
STATUS catalog_subscribed_tables(Ctx *cx, CatView *v, Oid subscription, CatSubscribed **out_tables, uint32_t *out_n);
/* Inserts or replaces the table's row of pg_subscription_rel. */
STATUS catalog_store_subscribed(Ctx *cx, CatView *v, Oid subscription, CatSubscribed table);
/* Deletes the table's row of pg_subscription_rel, if there is one. */
STATUS catalog_remove_subscribed(Ctx *cx, CatView *v, Oid subscription, Oid table);

#endif
