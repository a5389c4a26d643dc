/*
 * grpc/events.h: the events of a subscription as ChangesResponse and LiveResponse.
 */
#ifndef RDB_GRPC_EVENTS_H
#define RDB_GRPC_EVENTS_H

#include "http/subscribe/events.h"

extern const EventFormat EVENTS_AS_PROTOBUF;

#endif
