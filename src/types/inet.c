/*
 * types/inet.c: inet and cidr: an address with the length of its network's prefix.
 *
 * A value is a P_STR: family (4 or 6), prefix bits, then 4 or 16 bytes of address in network order. Order as PostgreSQL's: family,
 * common network bits, prefix length, whole address.
 */
#include <arpa/inet.h>

#include "base/try.h"
#include "types/io.h"
#include "types/kernels.h"

typedef struct Inet {
    uint8_t family;
    uint8_t bits;
    uint8_t address[16];
} Inet;

static unsigned address_bytes(const Inet *v)
{
    return v->family == 4 ? 4 : 16;
}

static Inet inet_of(const StrView *v)
{
    Inet i = {0};
    const char *p = strview_ptr(v);
    i.family = (uint8_t)p[0];
    i.bits = (uint8_t)p[1];
    memcpy(i.address, p + 2, address_bytes(&i));
    return i;
}

static bool inet_view(const Inet *v, Arena *heap, StrView *out)
{
    return heap_str(heap, (const char *)v, 2 + address_bytes(v), out);
}

/* ---- bits ---- */

static bool bit_at(const uint8_t *address, unsigned i)
{
    return address[i / 8] >> (7 - i % 8) & 1;
}

/* Sets the bits behind the prefix. */
static void fill_host(Inet *v, bool one)
{
    for (unsigned i = v->bits; i < 8 * address_bytes(v); i++) {
        uint8_t mask = (uint8_t)(0x80 >> i % 8);
        v->address[i / 8] = (uint8_t)(one ? v->address[i / 8] | mask : v->address[i / 8] & ~mask);
    }
}

static int cmp_bits(const uint8_t *a, const uint8_t *b, unsigned bits)
{
    int c = memcmp(a, b, bits / 8);
    for (unsigned i = bits & ~7u; c == 0 && i < bits; i++) {
        c = bit_at(a, i) - bit_at(b, i);
    }
    return c;
}

static int inet_cmp(const StrView *va, const StrView *vb)
{
    Inet a = inet_of(va), b = inet_of(vb);
    if (a.family != b.family) {
        return a.family - b.family;
    }
    int c = cmp_bits(a.address, b.address, a.bits < b.bits ? a.bits : b.bits);
    c = c != 0 ? c : a.bits - b.bits;
    return c != 0 ? c : memcmp(a.address, b.address, address_bytes(&a));
}

int inet_compare(const ValueType *t, const void *a, const void *b)
{
    (void)t;
    return inet_cmp(a, b);
}

/* The network before the length of its prefix: so networks come before what is within them, as above. */
void inet_key(const StrView *v, StrBuf *out)
{
    Inet whole = inet_of(v), network = whole;
    fill_host(&network, false);
    strbuf_putc(out, (char)whole.family);
    strbuf_append(out, network.address, address_bytes(&whole));
    strbuf_putc(out, (char)whole.bits);
    strbuf_append(out, whole.address, address_bytes(&whole));
}

/* Is b's network that of a, or within it? */
static bool contains(const Inet *a, const Inet *b)
{
    return a->family == b->family && a->bits <= b->bits && cmp_bits(a->address, b->address, a->bits) == 0;
}

/* ---- text ---- */

static bool take_number(Str *io, unsigned max, unsigned *out)
{
    unsigned v = 0;
    size_t n = 0;
    for (; n < io->len && io->p[n] >= '0' && io->p[n] <= '9' && v <= max; n++) {
        v = v * 10 + (unsigned)(io->p[n] - '0');
    }
    *out = v;
    io->p += n;
    io->len -= n;
    return n > 0 && v <= max;
}

/* The prefix that a cidr without one has: its class's, but no less than was written. */
static unsigned class_bits(uint8_t first, unsigned octets)
{
    unsigned bits = first >= 240 ? 32 : first >= 224 ? 8 : first >= 192 ? 24 : first >= 128 ? 16 : 8;
    bits = bits < octets * 8 ? octets * 8 : bits;
    return bits == 8 && first == 224 ? 4 : bits;
}

static bool parse_v4(Str s, bool cidr, Inet *out)
{
    unsigned octets = 0, v;
    out->family = 4;
    do {
        if (octets == 4 || !take_number(&s, 255, &v)) {
            return false;
        }
        out->address[octets++] = (uint8_t)v;
    } while (s.len > 0 && s.p[0] == '.' && (s.p++, s.len--, true));
    if (s.len == 0) {
        out->bits = (uint8_t)(cidr ? class_bits(out->address[0], octets) : 32);
        return cidr || octets == 4;
    }
    if (s.p[0] != '/') {
        return false;
    }
    s.p++;
    s.len--;
    if (!take_number(&s, 32, &v) || s.len > 0 || (!cidr && v / 8 > octets)) {
        return false;
    }
    out->bits = (uint8_t)v;
    return true;
}

static bool parse_v6(Str s, Inet *out)
{
    char text[INET6_ADDRSTRLEN];
    const char *slash = memchr(s.p, '/', s.len);
    size_t len = slash != NULL ? (size_t)(slash - s.p) : s.len;
    unsigned v = 128;
    if (len >= sizeof text) {
        return false;
    }
    memcpy(text, s.p, len);
    text[len] = '\0';
    if (slash != NULL) {
        Str rest = {slash + 1, s.len - len - 1};
        if (!take_number(&rest, 128, &v) || rest.len > 0) {
            return false;
        }
    }
    out->family = 6;
    out->bits = (uint8_t)v;
    return inet_pton(AF_INET6, text, out->address) == 1;
}

static bool has_host_bits(const Inet *v)
{
    Inet network = *v;
    fill_host(&network, false);
    return memcmp(network.address, v->address, sizeof v->address) != 0;
}

/* `text` is the value's text form; its p is NULL for a binary value. */
static Status host_bits(Error *err, const Inet *v, Str text)
{
    if (!has_host_bits(v)) {
        return ST_OK;
    }
    Status st = text.p == NULL
                    ? err_set(err, ST_INVALID_BINARY_REPRESENTATION, "invalid external \"cidr\" value")
                    : err_set(err, ST_INVALID_TEXT_REPRESENTATION, "invalid cidr value: \"%.*s\"", (int)text.len, text.p);
    err_detail(err, "Value has bits set to right of mask.");
    return st;
}

Status inet_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, StrView *out)
{
    Inet v = {0};
    bool cidr = t->oid == OID_CIDR;
    if (!(text.len > 0 && memchr(text.p, ':', text.len) != NULL ? parse_v6(text, &v) : parse_v4(text, cidr, &v))) {
        return err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type %s: \"%.*s\"",
                       cidr ? "cidr" : "inet", (int)text.len, text.p);
    }
    Status st = cidr ? host_bits(fx->cx->err, &v, text) : ST_OK;
    return st != ST_OK || inet_view(&v, heap, out) ? st : ctx_nomem(fx->cx, sizeof v);
}

static void put_inet(const Inet *v, bool bits, StrBuf *sb)
{
    char text[INET6_ADDRSTRLEN];
    strbuf_puts(sb, inet_ntop(v->family == 4 ? AF_INET : AF_INET6, v->address, text, sizeof text));
    if (bits) {
        strbuf_printf(sb, "/%u", v->bits);
    }
}

void inet_out(const ValueType *t, const StrView *value, StrBuf *sb)
{
    Inet v = inet_of(value);
    put_inet(&v, t->oid == OID_CIDR || v.bits != 8 * address_bytes(&v), sb);
}

/* ---- binary: family (2, 3), bits, is it a cidr, length, address ---- */

Status inet_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, StrView *out)
{
    const uint8_t *p = (const uint8_t *)bytes.p;
    Inet v = {0};
    if (bytes.len < 4) {
        return recv_size(fx->cx->err, bytes, 4);
    }
    const unsigned size = p[0] == 2 ? 4 : 16;
    const char *wrong = p[0] != 2 && p[0] != 3 ? "address family" : p[1] > 8 * size ? "bits" : p[3] != size ? "length" : NULL;
    if (wrong != NULL) {
        return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid %s in external \"%s\" value", wrong,
                       t->oid == OID_CIDR ? "cidr" : "inet");
    }
    TRY(recv_size(fx->cx->err, bytes, 4u + p[3]));
    v.family = p[0] == 2 ? 4 : 6;
    v.bits = p[1];
    memcpy(v.address, p + 4, p[3]);
    Status st = t->oid == OID_CIDR ? host_bits(fx->cx->err, &v, (Str){0}) : ST_OK;
    return st != ST_OK || inet_view(&v, heap, out) ? st : ctx_nomem(fx->cx, sizeof v);
}

void inet_send(const ValueType *t, const StrView *value, StrBuf *sb)
{
    Inet v = inet_of(value);
    strbuf_putc(sb, v.family == 4 ? 2 : 3);
    strbuf_putc(sb, (char)v.bits);
    strbuf_putc(sb, t->oid == OID_CIDR);
    strbuf_putc(sb, (char)address_bytes(&v));
    strbuf_append(sb, v.address, address_bytes(&v));
}

/* ---- kernels ---- */

#define COMPARE(name, op) KERNEL2(name, StrView, StrView, uint8_t, r = inet_cmp(&a, &b) op 0;)
COMPARE(k_eq, ==)
COMPARE(k_ne, !=)
COMPARE(k_lt, <)
COMPARE(k_le, <=)
COMPARE(k_gt, >)
COMPARE(k_ge, >=)
#define NETWORKS(name, ...)                                                                                            \
    KERNEL2(name, StrView, StrView, uint8_t, const Inet x = inet_of(&a); const Inet y = inet_of(&b); r = (__VA_ARGS__);)
NETWORKS(k_sub, x.bits > y.bits && contains(&y, &x))
NETWORKS(k_subeq, contains(&y, &x))
NETWORKS(k_sup, x.bits < y.bits && contains(&x, &y))
NETWORKS(k_supeq, contains(&x, &y))
NETWORKS(k_overlap, contains(&x, &y) || contains(&y, &x))
KERNEL1(k_family, StrView, int32_t, r = inet_of(&a).family;)
KERNEL1(k_masklen, StrView, int32_t, r = inet_of(&a).bits;)

/* The longest run of zero words (the first of these), as "::" stands for; its length. */
static unsigned zero_run(const uint8_t *words, unsigned n, unsigned *out_at)
{
    unsigned best = 0, run = 0;
    *out_at = 0;
    for (unsigned i = 0; i < n; i++) {
        run = words[2 * i] == 0 && words[2 * i + 1] == 0 ? run + 1 : 0;
        if (run > best) {
            best = run;
            *out_at = i + 1 - run;
        }
    }
    return best;
}

/* A network without the parts behind its prefix: 10.1/16, 2001:db8/32. */
static void put_short(const Inet *v, StrBuf *sb)
{
    unsigned octets = (v->bits + 7u) / 8, words = (v->bits + 15u) / 16, at;
    if (v->family == 4) {
        for (unsigned i = 0; i < octets || i == 0; i++) {
            strbuf_printf(sb, i == 0 ? "%u" : ".%u", v->address[i]);
        }
    } else if (v->bits == 0) {
        strbuf_puts(sb, "::");
    } else {
        words = words == 1 ? 2 : words;
        const uint8_t *a = v->address;
        unsigned run = zero_run(a, words, &at);
        bool v4 = run != words && at == 0 &&
                  (run == 6 || (run == 5 && a[10] == 255 && a[11] == 255) || (run == 7 && a[14] != 0 && a[15] != 1));
        for (unsigned i = 0; i < words; i++) {
            if (v4 && i > 5) {
                strbuf_printf(sb, i == 6 ? ":%u" : ".%u", a[2 * i]);
                if (i == 6 || v->bits > 120) {
                    strbuf_printf(sb, ".%u", a[2 * i + 1]);
                }
            } else if (i >= at && i < at + run) {
                strbuf_puts(sb, i == at && i == words - 1 ? "::" : i == at || i == words - 1 ? ":" : "");
            } else {
                strbuf_printf(sb, i == 0 ? "%x" : ":%x", v->address[2 * i] << 8 | v->address[2 * i + 1]);
            }
        }
    }
    strbuf_printf(sb, "/%u", v->bits);
}

/* Text: call->aux is not set for these, so each says what it shows. */
static Status text_result(FnCtx *fx, const Inet *v, bool bits, bool shorten, Vector *out, StrView *r)
{
    StrBuf sb;
    strbuf_init(&sb, fx->cx->budget);
    if (shorten) {
        put_short(v, &sb);
    } else {
        put_inet(v, bits, &sb);
    }
    bool ok = !sb.failed && heap_str(&out->heap, sb.p, sb.len, r);
    strbuf_done(&sb);
    return ok ? ST_OK : ctx_nomem(fx->cx, 0);
}
KERNEL1(k_host, StrView, StrView, const Inet v = inet_of(&a); FAIL_IF(text_result(fx, &v, false, false, out, &r));)
KERNEL1(k_show, StrView, StrView, const Inet v = inet_of(&a); FAIL_IF(text_result(fx, &v, true, false, out, &r));)
KERNEL1(k_short, StrView, StrView, const Inet v = inet_of(&a); FAIL_IF(text_result(fx, &v, true, true, out, &r));)
KERNEL1(k_inet_short, StrView, StrView, const Inet v = inet_of(&a);
        FAIL_IF(text_result(fx, &v, v.bits != 8 * address_bytes(&v), false, out, &r));)

#define INET_RESULT(name, ...)                                                                                         \
    KERNEL1(                                                                                                           \
        name, StrView, StrView, Inet v = inet_of(&a); __VA_ARGS__ if (!inet_view(&v, &out->heap, &r)) { NOMEM(); })
INET_RESULT(k_network, fill_host(&v, false);)
INET_RESULT(k_broadcast, fill_host(&v, true);)
INET_RESULT(k_netmask, memset(v.address, 255, sizeof v.address); fill_host(&v, false);
            v.bits = (uint8_t)(8 * address_bytes(&v));)
INET_RESULT(k_hostmask, memset(v.address, 0, sizeof v.address); fill_host(&v, true);
            v.bits = (uint8_t)(8 * address_bytes(&v));)

/* ---- bits of addresses ---- */

static Status set_prefix(FnCtx *fx, Inet *v, int32_t bits, bool network)
{
    int32_t max = (int32_t)(8 * address_bytes(v));
    if (bits < -1 || bits > max) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid mask length: %d", bits);
    }
    v->bits = (uint8_t)(bits < 0 ? max : bits);
    if (network) {
        fill_host(v, false);
    }
    return ST_OK;
}
#define GIVE(v)                                                                                                        \
    if (!inet_view(&(v), &out->heap, &r)) {                                                                            \
        NOMEM();                                                                                                       \
    }
KERNEL2(k_set_masklen, StrView, int32_t, StrView, Inet v = inet_of(&a); FAIL_IF(set_prefix(fx, &v, b, false)); GIVE(v))
KERNEL2(k_cidr_set_masklen, StrView, int32_t, StrView, Inet v = inet_of(&a); FAIL_IF(set_prefix(fx, &v, b, true));
        GIVE(v))

KERNEL1(
    k_not, StrView, StrView, Inet v = inet_of(&a);
    for (unsigned k = 0; k < address_bytes(&v); k++) { v.address[k] = (uint8_t)~v.address[k]; } GIVE(v))

static Status combine_bits(FnCtx *fx, Inet *x, const Inet *y, bool both)
{
    if (x->family != y->family) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "cannot %s inet values of different sizes",
                       both ? "AND" : "OR");
    }
    for (unsigned k = 0; k < address_bytes(x); k++) {
        x->address[k] = both ? x->address[k] & y->address[k] : x->address[k] | y->address[k];
    }
    x->bits = x->bits > y->bits ? x->bits : y->bits;
    return ST_OK;
}
KERNEL2(k_and, StrView, StrView, StrView, Inet v = inet_of(&a); Inet w = inet_of(&b);
        FAIL_IF(combine_bits(fx, &v, &w, true)); GIVE(v))
KERNEL2(k_or, StrView, StrView, StrView, Inet v = inet_of(&a); Inet w = inet_of(&b);
        FAIL_IF(combine_bits(fx, &v, &w, false)); GIVE(v))

/* ---- addresses as numbers ---- */

static Status out_of_range(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "result is out of range");
}

/* Addition goes up from the last byte; a negative number is -1 in all bytes that it does not have. */
static Status inet_add(FnCtx *fx, Inet *v, int64_t n)
{
    unsigned carry = 0, bytes = address_bytes(v);
    uint64_t rest = (uint64_t)n;
    for (unsigned i = bytes; i-- > 0;) {
        carry += v->address[i] + (unsigned)(rest & 0xFF);
        v->address[i] = (uint8_t)carry;
        carry >>= 8;
        rest = rest >> 8 | (n < 0 ? 0xFFull << 56 : 0);
    }
    bool fits = n < 0 ? rest == UINT64_MAX && carry == 1 : rest == 0 && carry == 0;
    return fits ? ST_OK : out_of_range(fx);
}
KERNEL2(k_inet_plus, StrView, int64_t, StrView, Inet v = inet_of(&a); FAIL_IF(inet_add(fx, &v, b)); GIVE(v))
KERNEL2(k_plus_inet, int64_t, StrView, StrView, Inet v = inet_of(&b); FAIL_IF(inet_add(fx, &v, a)); GIVE(v))
KERNEL2(k_inet_minus, StrView, int64_t, StrView, Inet v = inet_of(&a);
        FAIL_IF(inet_add(fx, &v, (int64_t)(0 - (uint64_t)b))); GIVE(v))

static Status inet_distance(FnCtx *fx, const Inet *x, const Inet *y, int64_t *out)
{
    unsigned bytes = address_bytes(x);
    int borrow = 0;
    uint64_t low = 0;
    if (x->family != y->family) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "cannot subtract inet values of different sizes");
    }
    for (unsigned k = 0; k < 16; k++) { /* from the last byte on; the shorter address has zeros before it */
        int d = (k < bytes ? x->address[bytes - 1 - k] - y->address[bytes - 1 - k] : 0) - borrow;
        borrow = d < 0;
        if (k < 8) {
            low |= (uint64_t)(uint8_t)d << (8 * k);
        } else if ((uint8_t)d != (low >> 63 ? 0xFF : 0)) {
            return out_of_range(fx);
        }
    }
    *out = (int64_t)low;
    return ST_OK;
}
KERNEL2(k_distance, StrView, StrView, int64_t, const Inet x = inet_of(&a); const Inet y = inet_of(&b);
        FAIL_IF(inet_distance(fx, &x, &y, &r));)

/* The smallest network that has both. */
static Status merge(FnCtx *fx, Inet x, Inet y, Arena *heap, StrView *out)
{
    uint8_t common = 0;
    if (x.family != y.family) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "cannot merge addresses from different families");
    }
    while (common < x.bits && common < y.bits && bit_at(x.address, common) == bit_at(y.address, common)) {
        common++;
    }
    x.bits = common;
    fill_host(&x, false);
    return inet_view(&x, heap, out) ? ST_OK : ctx_nomem(fx->cx, sizeof x);
}
KERNEL2(k_merge, StrView, StrView, StrView, FAIL_IF(merge(fx, inet_of(&a), inet_of(&b), &out->heap, &r));)
KERNEL2(k_same_family, StrView, StrView, uint8_t, r = inet_of(&a).family == inet_of(&b).family;)
KERNEL2(k_larger, StrView, StrView, StrView, r = inet_cmp(&a, &b) > 0 ? a : b;)
KERNEL2(k_smaller, StrView, StrView, StrView, r = inet_cmp(&a, &b) < 0 ? a : b;)

KERNEL_LIST(inet_kernel_list, K("inetpl", k_inet_plus), K("int8pl_inet(bigint, inet)", k_plus_inet),
            K_F4("inet_merge", k_merge), K_F4("inet_same_family", k_same_family), K_F4("network_larger", k_larger),
            K_F4("network_smaller", k_smaller), K("inetmi_int8", k_inet_minus), K("inetmi", k_distance),
            K("inet_set_masklen", k_set_masklen), K("cidr_set_masklen", k_cidr_set_masklen), K("cidr_abbrev", k_short),
            K("inet_abbrev", k_inet_short), K("inetnot", k_not), K("inetand", k_and), K("inetor", k_or),
            {.src = "network_eq", .kernel = k_eq}, {.src = "network_ne", .kernel = k_ne},
            {.src = "network_lt", .kernel = k_lt}, {.src = "network_le", .kernel = k_le},
            {.src = "network_gt", .kernel = k_gt}, {.src = "network_ge", .kernel = k_ge},
            {.src = "network_sub", .kernel = k_sub}, {.src = "network_subeq", .kernel = k_subeq},
            {.src = "network_sup", .kernel = k_sup}, {.src = "network_supeq", .kernel = k_supeq},
            {.src = "network_overlap", .kernel = k_overlap}, {.src = "network_family", .kernel = k_family},
            {.src = "network_masklen", .kernel = k_masklen}, {.src = "network_host", .kernel = k_host},
            {.src = "network_show", .kernel = k_show}, {.src = "network_network", .kernel = k_network},
            {.src = "inet_to_cidr", .kernel = k_network}, {.src = "network_broadcast", .kernel = k_broadcast},
            {.src = "network_netmask", .kernel = k_netmask}, {.src = "network_hostmask", .kernel = k_hostmask}, )
