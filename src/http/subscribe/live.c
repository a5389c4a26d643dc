/*
 * http/subscribe/live.c: the source of /live, which answers 0A000.
 */
#include "http/subscribe/source.h"

static Status refuse(Subscription *sub)
{
    return err_set(http_error(sub->writer.x), ST_FEATURE_NOT_SUPPORTED, "live queries are not supported");
}

static void close_live(Subscription *sub)
{
    (void)sub;
}

const SubscriptionSource SOURCE_LIVE = {.name = "live", .open = refuse, .round = refuse, .close = close_live};
