/*
 * peer/address.c: the addresses of nodes.
 */
#include "os/net/socket.h"
#include "peer/link.h"

static Status refuse(Error *err, const char *address, const char *why)
{
    const Status st = err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid node address \"%.300s\": %s", address, why);
    err_hint(err, "Write HOST:PORT, or [ADDRESS]:PORT for IPv6.");
    return st;
}

static bool parse_port(const char *text, uint16_t *out_port)
{
    unsigned port = 0;
    for (; ascii_digit(*text) && port <= UINT16_MAX; text++) {
        port = port * 10 + (unsigned)(*text - '0');
    }
    *out_port = (uint16_t)port;
    return *text == '\0' && port >= 1 && port <= UINT16_MAX;
}

static bool is_host_name(const char *host)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    return strcmp(host, "*") == 0 || host[strspn(host, allowed)] == '\0';
}

Status host_port_parse(const char *address, Error *err, HostPort *out_parsed)
{
    HostPort parsed = {0};
    NetAddr numeric;
    const char *colon = strrchr(address, ':');
    if (colon == NULL || !parse_port(colon + 1, &parsed.port)) {
        return refuse(err, address, "it needs a port from 1 to 65535");
    }
    const bool has_brackets = address[0] == '[' && colon[-1] == ']';
    const size_t len = (size_t)(colon - address) - (has_brackets ? 2 : 0);
    if (len == 0 || len >= sizeof parsed.host || strlen(address) >= PEER_ADDRESS_BYTES) {
        return refuse(err, address, len == 0 ? "it needs a host" : "it is too long");
    }
    memcpy(parsed.host, address + has_brackets, len);
    if (has_brackets ? !net_addr_parse(parsed.host, &numeric) || numeric.family != NET_IPV6
                     : !is_host_name(parsed.host)) {
        return refuse(err, address, "its host is neither a name nor an IP address");
    }
    *out_parsed = parsed;
    return ST_OK;
}

bool host_is_wildcard(const char *host)
{
    static const NetAddr any = {0};
    NetAddr numeric;
    return strcmp(host, "*") == 0 ||
           (net_addr_parse(host, &numeric) && memcmp(numeric.bytes, any.bytes, sizeof any.bytes) == 0);
}

Status peer_address_check(const char *address, Error *err)
{
    HostPort parsed = {0};
    const Status st = host_port_parse(address, err, &parsed);
    if (st == ST_OK && host_is_wildcard(parsed.host)) {
        return refuse(err, address, "other nodes cannot connect to a wildcard");
    }
    return st;
}
