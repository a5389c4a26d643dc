/*
 * types/extensions/pgcrypto/pgp_packet.c: reads and writes OpenPGP packets (RFC 4880, section 4.2), and S2K specifiers.
 */
#include "types/extensions/pgcrypto/pgp.h"
#include "types/text/text_part.h"

Status pgp_corrupt(RowCall *r)
{
    return crypto_fail(r->cx, "Wrong key or corrupt data");
}

bool pgp_take_bytes(Str *io, size_t n, Str *out)
{
    if (n > io->len) {
        return false;
    }
    *out = (Str){io->p, n};
    *io = (Str){io->p + n, io->len - n};
    return true;
}

bool pgp_take_number(Str *io, size_t bytes, size_t *out)
{
    Str digits = {"", 0};
    const bool found = pgp_take_bytes(io, bytes, &digits);
    *out = 0;
    for (size_t i = 0; i < digits.len; i++) {
        *out = *out << 8 | (uint8_t)digits.p[i];
    }
    return found;
}

/* A length of the new format and the bytes that it counts. */
static bool take_chunk(Str *io, Str *out, bool *out_is_last)
{
    size_t first = 0, len = 0;
    bool found = pgp_take_number(io, 1, &first);
    *out_is_last = first < 224 || first == 255;
    if (first < 192) {
        len = first;
    } else if (first < 224) {
        found = pgp_take_number(io, 1, &len);
        len += ((first - 192) << 8) + 192;
    } else if (first == 255) {
        found = pgp_take_number(io, 4, &len);
    } else {
        len = (size_t)1 << (first & 31);
    }
    return found && pgp_take_bytes(io, len, out);
}

/* A body in several chunks is measured in one pass and copied in a second. */
static Status take_chunks(RowCall *r, Str *io, Str *out)
{
    Str chunk = {"", 0}, again = *io;
    size_t len = 0;
    for (bool is_last = false; !is_last; len += chunk.len) {
        TRY(take_chunk(io, &chunk, &is_last) ? ctx_work(r->cx, 4) : pgp_corrupt(r));
    }
    if (len == chunk.len) {
        *out = chunk;
        return ST_OK;
    }
    char *to = row_alloc(r, len, 1);
    if (to == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    *out = (Str){to, len};
    for (bool is_last = false; !is_last && take_chunk(&again, &chunk, &is_last); to += chunk.len) {
        TRY(text_copy(r->cx, to, chunk));
    }
    return ST_OK;
}

Status pgp_take_packet(RowCall *r, Str *io, PgpPacket *out)
{
    size_t first = 0, len = 0;
    *out = (PgpPacket){0, STR_LIT("")};
    if (!pgp_take_number(io, 1, &first) || (first & 0x80) == 0) {
        return pgp_corrupt(r);
    }
    if ((first & 0x40) != 0) {
        out->tag = first & 0x3f;
        return take_chunks(r, io, &out->body);
    }
    out->tag = first >> 2 & 0x0f;
    const bool goes_to_end = (first & 3) == 3;
    const bool found = (goes_to_end || pgp_take_number(io, (size_t)1 << (first & 3), &len)) &&
                       pgp_take_bytes(io, goes_to_end ? io->len : len, &out->body);
    return found ? ctx_work(r->cx, 4) : pgp_corrupt(r);
}

Status pgp_make_packet(RowCall *r, unsigned tag, Str head, Str rest, Str *out)
{
    const size_t len = head.len + rest.len;
    char header[6] = {(char)(0xc0 | tag)};
    size_t header_bytes = sizeof header;
    if (len < 192) {
        header[1] = (char)len;
        header_bytes = 2;
    } else if (len < 8384) {
        store_be16(header + 1, (uint16_t)(len - 192 + (192 << 8)));
        header_bytes = 3;
    } else {
        header[1] = (char)0xff;
        store_be32(header + 2, (uint32_t)len);
    }
    return pgp_join(r, (const Str[]){{header, header_bytes}, head, rest}, 3, out);
}

Status pgp_take_password_key(RowCall *r, Str *io, Str password, PgpSessionKey *out)
{
    Str head = {"", 0}, salt = {"", 0};
    size_t count = 0;
    if (!pgp_take_bytes(io, 3, &head)) {
        return pgp_corrupt(r);
    }
    PgpS2k s2k = {.mode = (uint8_t)head.p[1], .hash = (uint8_t)head.p[2]};
    if (s2k.mode != S2K_SIMPLE && s2k.mode != S2K_SALTED && s2k.mode != S2K_ITERATED) {
        return crypto_fail(r->cx, "Bad S2K mode");
    }
    if ((s2k.mode != S2K_SIMPLE && !pgp_take_bytes(io, S2K_SALT_BYTES, &salt)) ||
        (s2k.mode == S2K_ITERATED && !pgp_take_number(io, 1, &count))) {
        return pgp_corrupt(r);
    }
    memcpy(s2k.salt, salt.p, salt.len);
    s2k.count = (uint8_t)count;
    out->cipher = pgp_cipher((uint8_t)head.p[0]);
    return out->cipher != NULL ? pgp_derive_key(r, &s2k, password, out->cipher, &out->key)
                               : crypto_fail(r->cx, "Unsupported cipher algorithm");
}
