/*
 * os/net/cidr.c: parses lists of networks and looks addresses up in them.
 */
#include "os/net/cidr.h"

#include <stdlib.h>

enum { IPV4_BYTES = 4, IPV6_BYTES = 16, MAPPED_PREFIX_BYTES = IPV6_BYTES - IPV4_BYTES };

/* The upper half of the client key of an IPv4 address. As an IPv6 prefix it is multicast, which no client has. */
#define IPV4_KEY_TAG UINT32_C(0xff000000)

static bool is_mapped(const NetAddr *address)
{
    static const uint8_t prefix[MAPPED_PREFIX_BYTES] = {[10] = 0xff, [11] = 0xff};
    return address->family == NET_IPV6 && memcmp(address->bytes, prefix, sizeof prefix) == 0;
}

static CidrKey key_of(const NetAddr *address)
{
    CidrKey key = {{(uint8_t)address->family}};
    if (is_mapped(address)) {
        key.bytes[0] = NET_IPV4;
        memcpy(key.bytes + 1, address->bytes + MAPPED_PREFIX_BYTES, IPV4_BYTES);
    } else {
        memcpy(key.bytes + 1, address->bytes, address->family == NET_IPV4 ? IPV4_BYTES : IPV6_BYTES);
    }
    return key;
}

static int compare_keys(const CidrKey *a, const CidrKey *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes);
}

static bool parse_length(Str text, unsigned *io_bits)
{
    unsigned bits = 0;
    if (text.len == 0 || text.len > 3) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (!ascii_digit(text.p[i])) {
            return false;
        }
        bits = bits * 10 + (unsigned)(text.p[i] - '0');
    }
    const bool fits = bits <= *io_bits;
    *io_bits = bits;
    return fits;
}

static bool parse_range(Str item, CidrRange *out_range)
{
    char text[SOCKET_ADDR_TEXT_BYTES] = "";
    NetAddr address = {0};
    const char *slash = memchr(item.p, '/', item.len);
    const size_t len = slash != NULL ? (size_t)(slash - item.p) : item.len;
    if (len >= sizeof text || memchr(item.p, 0, len) != NULL) {
        return false;
    }
    memcpy(text, item.p, len);
    if (!net_addr_parse(text, &address)) {
        return false;
    }
    unsigned bits = 8 * (address.family == NET_IPV4 ? IPV4_BYTES : IPV6_BYTES);
    const unsigned skipped = is_mapped(&address) ? 8 * MAPPED_PREFIX_BYTES : 0;
    if ((slash != NULL && !parse_length((Str){slash + 1, item.len - len - 1}, &bits)) || bits < skipped) {
        return false;
    }
    out_range->first = out_range->last = key_of(&address);
    for (unsigned i = bits - skipped; i < 8 * IPV6_BYTES; i++) {
        const uint8_t bit = (uint8_t)(0x80u >> i % 8);
        out_range->first.bytes[1 + i / 8] &= (uint8_t)~bit;
        out_range->last.bytes[1 + i / 8] |= bit;
    }
    return true;
}

/* Takes the next item that is not empty off the list. */
static bool next_item(Str *io_list, Str *out_item)
{
    while (io_list->len > 0) {
        const char *comma = memchr(io_list->p, ',', io_list->len);
        const size_t len = comma != NULL ? (size_t)(comma - io_list->p) + 1 : io_list->len;
        *out_item = str_trim((Str){io_list->p, len - (comma != NULL)});
        *io_list = (Str){io_list->p + len, io_list->len - len};
        if (out_item->len > 0) {
            return true;
        }
    }
    return false;
}

bool cidr_list_check(Str list, Str *out_item)
{
    CidrRange range;
    while (next_item(&list, out_item)) {
        if (!parse_range(*out_item, &range)) {
            return false;
        }
    }
    return true;
}

static int compare_with_range(const void *key, const void *range)
{
    const CidrRange *r = range;
    return compare_keys(key, &r->first) < 0 ? -1 : compare_keys(key, &r->last) > 0;
}

bool cidr_list_has(Str list, const NetAddr *address)
{
    const CidrKey key = key_of(address);
    CidrRange range;
    for (Str item; next_item(&list, &item);) {
        if (parse_range(item, &range) && compare_with_range(&key, &range) == 0) {
            return true;
        }
    }
    return false;
}

static int compare_ranges(const void *a, const void *b)
{
    return compare_keys(&((const CidrRange *)a)->first, &((const CidrRange *)b)->first);
}

static void merge_overlaps(CidrSet *set)
{
    size_t kept = 0;
    for (size_t i = 1; i < set->n; i++) {
        if (compare_keys(&set->v[i].first, &set->v[kept].last) > 0) {
            set->v[++kept] = set->v[i];
        } else if (compare_keys(&set->v[i].last, &set->v[kept].last) > 0) {
            set->v[kept].last = set->v[i].last;
        }
    }
    set->n = kept + 1;
}

bool cidr_set_parse(CidrSet *set, Str list)
{
    CidrRange range;
    set->n = 0;
    for (Str item; next_item(&list, &item);) {
        if (parse_range(item, &range) && !VEC_PUSH(set, range)) {
            set->n = 0;
            return false;
        }
    }
    if (set->n > 1) {
        qsort(set->v, set->n, sizeof *set->v, compare_ranges);
        merge_overlaps(set);
    }
    return true;
}

bool cidr_set_has(const CidrSet *set, const NetAddr *address)
{
    const CidrKey key = key_of(address);
    return set->n > 0 && bsearch(&key, set->v, set->n, sizeof *set->v, compare_with_range) != NULL;
}

uint64_t cidr_client_key(const NetAddr *address)
{
    const CidrKey key = key_of(address);
    const bool is_ipv4 = key.bytes[0] == NET_IPV4;
    uint64_t client = is_ipv4 ? IPV4_KEY_TAG : 0;
    for (unsigned i = 0; i < (is_ipv4 ? IPV4_BYTES : sizeof client); i++) {
        client = client << 8 | key.bytes[1 + i];
    }
    return client - (client == UINT64_MAX);
}

void cidr_client_text(uint64_t key, char out[SOCKET_ADDR_TEXT_BYTES])
{
    const bool is_ipv4 = key >> 32 == IPV4_KEY_TAG;
    NetAddr address = {.family = is_ipv4 ? NET_IPV4 : NET_IPV6};
    for (size_t i = is_ipv4 ? IPV4_BYTES : sizeof key; i-- > 0; key >>= 8) {
        address.bytes[i] = (uint8_t)key;
    }
    net_addr_text(&address, out);
    if (!is_ipv4) {
        memcpy(out + strlen(out), "/64", sizeof "/64");
    }
}
