/*
 * ddl/publication/subscription.h: the statements on subscriptions. Private to ddl.
 */
#ifndef RDB_DDL_PUBLICATION_SUBSCRIPTION_H
#define RDB_DDL_PUBLICATION_SUBSCRIPTION_H

#include "ddl/object_class.h"
#include "logical/subscriber/subscriber.h"

extern const ObjectClass SUBSCRIPTION_CLASS;

/* Executes CREATE SUBSCRIPTION. It needs a superuser. */
STATUS ddl_create_subscription(Ddl *d, const AstCreateSubscriptionStmt *q);

/* Executes ALTER SUBSCRIPTION, except for RENAME and OWNER TO. */
STATUS ddl_alter_subscription(Ddl *d, const AstAlterSubscriptionStmt *q);

/* Executes DROP SUBSCRIPTION, and drops its slot at the publisher if it has one. */
STATUS ddl_drop_subscription(Ddl *d, const AstDropSubscriptionStmt *q);

/* ---- subscription_options.c ---- */

enum {
    OPTION_CONNECT = 1U << 0,
    OPTION_ENABLED = 1U << 1,
    OPTION_CREATE_SLOT = 1U << 2,
    OPTION_COPY_DATA = 1U << 3,
    OPTION_REFRESH = 1U << 4,
    OPTION_LSN = 1U << 5,
    OPTION_SLOT_NAME = 1U << 6,
    OPTIONS_STORED = 1U << 7, /* the others that ALTER SUBSCRIPTION ... SET takes */
};

typedef struct SubscriptionOptions {
    unsigned given;
    bool connect, create_slot, copy_data, refresh; /* true unless they are given */
} SubscriptionOptions;

/*
 * Parses a list of options, of which those in the mask `allowed` may appear. Options that a subscription stores go into
 * *io_sub, and the others into *out.
 */
STATUS subscription_read_options(Ddl *d, const AstList *list, unsigned allowed, CatSubscription *io_sub,
                                 SubscriptionOptions *out);

/*
 * Checks the name of a replication slot. Fails with 42602 if it is empty or has an invalid character, and with 42622 if
 * it is too long.
 */
STATUS subscription_check_slot_name(Ddl *d, const char *name);

#endif
