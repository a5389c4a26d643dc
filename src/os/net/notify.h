/*
 * os/net/notify.h: messages to a service manager, by the protocol of sd_notify(3).
 */
#ifndef RDB_OS_NET_NOTIFY_H
#define RDB_OS_NET_NOTIFY_H

#include "base/status.h"

/* Sends `state`, such as "READY=1", to the socket that $NOTIFY_SOCKET names. Without that variable it does nothing. */
STATUS net_notify_manager(const char *state, Error *err);

#endif
