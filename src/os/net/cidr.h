/*
 * os/net/cidr.h: lists of networks, as settings spell them: "10.0.0.0/8, 192.0.2.7, fd00::/8".
 *
 * An address without a length stands for itself. An IPv4 address and its mapped form (::ffff:192.0.2.7) are the same,
 * but no other IPv6 network contains it: "::/0" is all of IPv6 alone. No list contains a Unix socket.
 */
#ifndef RDB_OS_CIDR_H
#define RDB_OS_CIDR_H

#include "base/map.h"
#include "base/str.h"
#include "os/net/socket.h"

/* Returns whether every item of the list is a network. If not, *out_item is the first that is none. */
MUST_CHECK bool cidr_list_check(Str list, Str *out_item);
/*
 * Returns whether a network of the list contains the address. It parses the list on each call, so it is for short ones.
 * An empty list contains nothing.
 */
bool cidr_list_has(Str list, const NetAddr *address);

/* The family, then the address in network order: keys compare as memory. */
typedef struct CidrKey {
    uint8_t bytes[17];
} CidrKey;
typedef struct CidrRange {
    CidrKey first, last;
} CidrRange;

/* A list of any length, parsed once into sorted, disjoint ranges. Ends with VEC_DONE. */
typedef VEC(CidrRange) CidrSet;
/* Replaces the content. False: no memory, and the set is empty. */
MUST_CHECK bool cidr_set_parse(CidrSet *set, Str list);
/* Returns whether a range of the set contains the address. */
bool cidr_set_has(const CidrSet *set, const NetAddr *address);

/*
 * Returns the key of what counts as one client for limits: an IPv4 address, or the /64 of an IPv6 address. It is never
 * UINT64_MAX.
 */
uint64_t cidr_client_key(const NetAddr *address);
/* Writes a key of cidr_client_key as text, such as "192.0.2.7" or "2001:db8::/64". */
void cidr_client_text(uint64_t key, char out[SOCKET_ADDR_TEXT_BYTES]);

#endif
