/*
 * contrib/postgres_fdw/join_keys.h: decides whether the keys of a join may restrict a remote query. Private.
 *
 * The join compares values after their conversion to the local column's type, and the server compares them before it.
 * So the keys are sent only if that conversion keeps each value, as W3 of plan/foreign/wrapper.h demands.
 */
#ifndef RDB_CONTRIB_POSTGRES_FDW_JOIN_KEYS_H
#define RDB_CONTRIB_POSTGRES_FDW_JOIN_KEYS_H

#include "contrib/postgres_fdw/link.h"

/* It may ask the server for the type of the keys' column, which takes a round trip. */
STATUS join_keys_can_send(Link *link, const ForeignRelation *relation, const ForeignKeys *keys, bool *out_can);

#endif
