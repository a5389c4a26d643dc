/*
 * types/extensions/uuid_ossp/uuid_ossp.c: uuid-ossp: UUIDs of versions 1, 3, 4 and 5 (RFC 4122).
 */
#include "os/thread.h"
#include "types/extensions/declare.h"
#include "types/extensions/row.h"
#include "types/text/database_bytes.h"
#include "types/text/digest.h"

#define THIS EXTENSION_uuid_ossp

static void set_version(Uuid *u, unsigned version)
{
    u->b[6] = (uint8_t)((u->b[6] & 0x0fu) | version << 4);
    u->b[8] = (uint8_t)((u->b[8] & 0x3fu) | 0x80u);
}

/* The name spaces of appendix C differ in one byte. */
static Uuid name_space(uint8_t number)
{
    return (Uuid){{0x6b, 0xa7, 0xb8, number, 0x9d, 0xad, 0x11, 0xd1, 0x80, 0xb4, 0x00, 0xc0, 0x4f, 0xd4, 0x30, 0xc8}};
}

/* Clock sequence and node are random for each value (section 4.5), so no state is kept and no address is revealed. */
static Uuid from_time(void)
{
    const uint64_t ticks_before_1970 = UINT64_C(122192928000000000); /* of 100 ns, since 15 October 1582 */
    const uint64_t ticks = (uint64_t)os_wall_us() * 10 + ticks_before_1970;
    Uuid u;
    store_be32(u.b, (uint32_t)ticks);
    store_be16(u.b + 4, (uint16_t)(ticks >> 32));
    store_be16(u.b + 6, (uint16_t)(ticks >> 48));
    os_random_bytes(u.b + 8, 8);
    u.b[10] |= 3; /* a locally administered multicast address, which no network card has */
    set_version(&u, 1);
    return u;
}

static Status from_name(RowCall *r, const char *algorithm, unsigned version)
{
    const Str parts[] = {{r->args[0], sizeof(Uuid)}, row_str(r, 1)};
    Digest digest;
    TRY(digest_of(r->cx, algorithm, parts, ARRAY_LEN(parts), &digest));
    memcpy(&r->value.uuid, digest.bytes, sizeof(Uuid));
    set_version(&r->value.uuid, version);
    return ST_OK;
}

KERNEL0(k_nil, Uuid, r = (Uuid){{0}};)
KERNEL0(k_ns_dns, Uuid, r = name_space(0x10);)
KERNEL0(k_ns_url, Uuid, r = name_space(0x11);)
KERNEL0(k_ns_oid, Uuid, r = name_space(0x12);)
KERNEL0(k_ns_x500, Uuid, r = name_space(0x14);)
KERNEL0(k_v1, Uuid, r = from_time();)

ROW_FN(v3)
{
    return from_name(r, "md5", 3);
}

ROW_FN(v5)
{
    return from_name(r, "sha1", 5);
}

KERNEL_ON_BYTES(k_v3_on_bytes, k_v3)
KERNEL_ON_BYTES(k_v5_on_bytes, k_v5)

KERNEL_LIST(uuid_ossp_kernel_list, K("uuid_nil", k_nil), K("uuid_ns_dns", k_ns_dns), K("uuid_ns_url", k_ns_url),
            K("uuid_ns_oid", k_ns_oid), K("uuid_ns_x500", k_ns_x500), K("uuid_generate_v1", k_v1, FN_RANDOM),
            K("uuid_generate_v3", k_v3_on_bytes), K("uuid_generate_v5", k_v5_on_bytes))

static const FnRow functions[] = {
    IMMUTABLE(0, "uuid_nil", "uuid_nil", OID_UUID, NO_ARGS),
    IMMUTABLE(1, "uuid_ns_dns", "uuid_ns_dns", OID_UUID, NO_ARGS),
    IMMUTABLE(2, "uuid_ns_url", "uuid_ns_url", OID_UUID, NO_ARGS),
    IMMUTABLE(3, "uuid_ns_oid", "uuid_ns_oid", OID_UUID, NO_ARGS),
    IMMUTABLE(4, "uuid_ns_x500", "uuid_ns_x500", OID_UUID, NO_ARGS),
    VOLATILE(5, "uuid_generate_v1", "uuid_generate_v1", OID_UUID, NO_ARGS),
    VOLATILE(6, "uuid_generate_v1mc", "uuid_generate_v1", OID_UUID, NO_ARGS),
    IMMUTABLE(7, "uuid_generate_v3", "uuid_generate_v3", OID_UUID, ARGS(OID_UUID, OID_TEXT),
              .arg_names = "namespace,name"),
    VOLATILE(8, "uuid_generate_v4", "gen_random_uuid", OID_UUID, NO_ARGS),
    IMMUTABLE(9, "uuid_generate_v5", "uuid_generate_v5", OID_UUID, ARGS(OID_UUID, OID_TEXT),
              .arg_names = "namespace,name"),
};

const Extension uuid_ossp_extension = {.name = "uuid-ossp",
                                       .version = "1.1",
                                       .comment = PG_TEXT_EXTENSION_uuid_ossp,
                                       .is_trusted = true,
                                       KERNELS(&uuid_ossp_kernel_list),
                                       LIST(functions)};
