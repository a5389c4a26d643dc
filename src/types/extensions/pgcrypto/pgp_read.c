/*
 * types/extensions/pgcrypto/pgp_read.c: the functions that decrypt OpenPGP messages, and pgp_key_id.
 *
 * A wrong password and damaged data give the same error, and the hash of protected data is checked before anything in
 * it is read, so that an error tells nothing about the plain text.
 */
#define ZLIB_CONST
#include <openssl/crypto.h>
#include <zlib.h>

#include "types/extensions/pgcrypto/pgp.h"
#include "types/text/database_bytes.h"
#include "types/text/encoding.h"
#include "types/text/text_format.h"
#include "types/text/text_part.h"

/*
 * The packet of the session key, and the encrypted packet. `recipient` is NULL for a password. Packets for other
 * recipients are passed over.
 */
static Status take_message(RowCall *r, const PgpKey *recipient, PgpPacket *out_key, PgpPacket *out_data)
{
    Str rest = row_str(r, 0);
    *out_key = (PgpPacket){0, STR_LIT("")};
    do {
        TRY(pgp_take_packet(r, &rest, out_data));
        if (out_key->tag == 0 &&
            (recipient == NULL ? out_data->tag == PGP_SESSION_KEY : pgp_is_for(out_data, recipient))) {
            *out_key = *out_data;
        }
    } while (out_data->tag == PGP_SESSION_KEY || out_data->tag == PGP_PUBLIC_SESSION_KEY ||
             out_data->tag == PGP_MARKER);
    if (recipient != NULL && out_key->tag == 0) {
        return crypto_fail(r->cx, "Wrong key");
    }
    return rest.len == 0 ? ST_OK : pgp_corrupt(r);
}

/* ---- decryption ---- */

/* Section 5.3. */
static Status read_session_key(RowCall *r, Str body, PgpSessionKey *out)
{
    size_t version = 0;
    if (!pgp_take_number(&body, 1, &version) || version != 4) {
        return pgp_corrupt(r);
    }
    TRY(pgp_take_password_key(r, &body, row_str(r, 1), out));
    if (body.len == 0) {
        return ST_OK;
    }
    TRY(pgp_cfb(r, out->cipher, out->key, false, false, body, &body));
    *out = (PgpSessionKey){pgp_cipher((uint8_t)body.p[0]), {body.p + 1, body.len - 1}};
    return out->cipher != NULL && out->key.len == out->cipher->key_bytes ? ST_OK : pgp_corrupt(r);
}

static Status decrypt(RowCall *r, const PgpSessionKey *k, const PgpPacket *packet, Str *out)
{
    ASSERT(k->cipher != NULL);
    const bool is_protected = packet->tag == PGP_PROTECTED;
    const size_t block = k->cipher->block_bytes, trailer = is_protected ? 2 + PGP_SHA1_BYTES : 0;
    Str data = packet->body;
    size_t version = 0;
    if ((is_protected ? !pgp_take_number(&data, 1, &version) || version != 1 : packet->tag != PGP_ENCRYPTED) ||
        data.len < block + 2 + trailer) {
        return pgp_corrupt(r);
    }
    TRY(pgp_cfb(r, k->cipher, k->key, false, !is_protected, data, &data));
    bool is_sound = memcmp(data.p + block - 2, data.p + block, 2) == 0;
    if (is_protected) {
        const Str hashed = {data.p, data.len - PGP_SHA1_BYTES};
        Digest hash;
        TRY(digest_of(r->cx, "sha1", &hashed, 1, &hash));
        is_sound = CRYPTO_memcmp(hash.bytes, data.p + hashed.len, PGP_SHA1_BYTES) == 0 &&
                   memcmp(data.p + data.len - trailer, PGP_HASH_HEADER, 2) == 0;
    }
    *out = (Str){data.p + block + 2, data.len - block - 2 - trailer};
    return is_sound ? ST_OK : pgp_corrupt(r);
}

static Status inflate_all(RowCall *r, z_stream *z, StrBuf *out)
{
    for (int result = Z_OK; result != Z_STREAM_END;) {
        Bytef piece[4096];
        z->next_out = piece;
        z->avail_out = sizeof piece;
        result = inflate(z, Z_NO_FLUSH);
        strbuf_append(out, piece, sizeof piece - z->avail_out);
        if (result != Z_OK && result != Z_STREAM_END) {
            return pgp_corrupt(r);
        }
        if (out->len > VALUE_BYTES_MAX) {
            return too_long(r->fx);
        }
        TRY(out->failed ? ctx_nomem(r->cx, out->len) : ctx_work(r->cx, sizeof piece));
    }
    return ST_OK;
}

static Status decompress(RowCall *r, Str body, Str *out)
{
    size_t algorithm = 0;
    TRY(pgp_take_number(&body, 1, &algorithm) ? ST_OK : pgp_corrupt(r));
    if (algorithm == PGP_UNCOMPRESSED) {
        *out = body;
        return ST_OK;
    }
    if (algorithm > PGP_ZLIB) {
        return crypto_fail(r->cx, "Unsupported compression algorithm");
    }
    z_stream z = {.next_in = (const Bytef *)body.p, .avail_in = (uInt)body.len};
    if (inflateInit2(&z, algorithm == PGP_ZIP ? -MAX_WBITS : MAX_WBITS) != Z_OK) {
        return ctx_nomem(r->cx, 0);
    }
    StrBuf plain;
    strbuf_init(&plain, r->cx->budget);
    Status st = inflate_all(r, &z, &plain);
    st = st == ST_OK ? pgp_join(r, (const Str[]){strbuf_str(&plain)}, 1, out) : st;
    strbuf_done(&plain);
    (void)inflateEnd(&z);
    return st;
}

/* Checks a message's text, which is in UTF-8 if it `is_unicode`, and otherwise in the encoding of the database. */
static Status to_database_bytes(RowCall *r, bool is_unicode, Str *io_text)
{
    const ByteEncoding *encoding = fn_encoding(r->fx);
    size_t chars = 0;
    if (encoding != NULL && (!is_unicode || byte_encoding_id(encoding) == ENC_SQL_ASCII)) {
        return encoding_verify(r->cx, byte_encoding_id(encoding), *io_text, &chars);
    }
    TRY(check_utf8(r->cx->err, *io_text));
    TRY(byte_encoding_check(encoding, *io_text, r->cx->err));
    return text_to_database_bytes(r->cx, encoding, r->fx->arena, io_text);
}

/* Section 5.9: format, length of a file name, the name, a time, and the data. */
static Status give_literal(RowCall *r, const PgpOptions *o, Str body)
{
    size_t format = 0, name_bytes = 0;
    Str skipped;
    if (!pgp_take_number(&body, 1, &format) || !pgp_take_number(&body, 1, &name_bytes) ||
        !pgp_take_bytes(&body, name_bytes + 4, &skipped)) {
        return pgp_corrupt(r);
    }
    if (r->fx->call->result.oid == OID_BYTEA) {
        return row_give(r, body);
    }
    if (format != 't' && format != 'u') {
        return crypto_fail(r->cx, "Not text data");
    }
    TRY(to_database_bytes(r, format == 'u', &body));
    for (const char *cr = NULL; o->converts_crlf && (cr = memmem(body.p, body.len, "\r\n", 2)) != NULL;) {
        const size_t len = (size_t)(cr - body.p);
        strbuf_append(&r->text, body.p, len);
        body = (Str){cr + 1, body.len - len - 1};
        TRY(ctx_work(r->cx, len + 1));
    }
    return row_give(r, body);
}

static Status give_plain_text(RowCall *r, const PgpOptions *o, const PgpSessionKey *key, PgpPacket packet)
{
    Str plain = {"", 0};
    TRY(decrypt(r, key, &packet, &plain));
    TRY(pgp_take_packet(r, &plain, &packet));
    if (packet.tag == PGP_COMPRESSED && plain.len == 0) {
        TRY(decompress(r, packet.body, &plain));
        TRY(pgp_take_packet(r, &plain, &packet));
    }
    return packet.tag == PGP_LITERAL && plain.len == 0 ? give_literal(r, o, packet.body) : pgp_corrupt(r);
}

ROW_FN(sym_decrypt)
{
    PgpOptions options;
    PgpPacket key_packet, packet;
    PgpSessionKey key = {NULL, {"", 0}};
    TRY(pgp_options(r, 2, &options));
    TRY(take_message(r, NULL, &key_packet, &packet));
    TRY(read_session_key(r, key_packet.body, &key));
    return give_plain_text(r, &options, &key, packet);
}

ROW_FN(pub_decrypt)
{
    PgpOptions options;
    PgpKey recipient;
    PgpPacket key_packet, packet;
    PgpSessionKey key = {NULL, {"", 0}};
    TRY(pgp_options(r, 3, &options));
    TRY(pgp_read_key(r, row_str(r, 1), &recipient));
    TRY(pgp_unlock_key(r, r->n_args > 2 ? row_str(r, 2) : STR_LIT(""), &recipient));
    TRY(take_message(r, &recipient, &key_packet, &packet));
    TRY(pgp_open_session_key(r, &recipient, key_packet.body, &key));
    return give_plain_text(r, &options, &key, packet);
}

/* Of a message's first recipient, or of a key. */
ROW_FN(key_id)
{
    Str rest = row_str(r, 0);
    PgpPacket packet;
    PgpKey key = {.id = 0};
    do {
        TRY(pgp_take_packet(r, &rest, &packet));
    } while (packet.tag == PGP_MARKER);
    if (packet.tag == PGP_SESSION_KEY) {
        return row_give(r, STR_LIT("SYMKEY"));
    }
    if (packet.tag != PGP_PUBLIC_SESSION_KEY) {
        TRY(pgp_read_key(r, row_str(r, 0), &key));
    } else if (packet.body.len > sizeof key.id) {
        key.id = load_be64(packet.body.p + 1);
    } else {
        return pgp_corrupt(r);
    }
    if (key.id == 0) {
        return row_give(r, STR_LIT("ANYKEY"));
    }
    strbuf_printf(&r->text, "%016llX", (unsigned long long)key.id);
    return ST_OK;
}

KERNEL_ON_BYTES(k_sym_decrypt_on_bytes, k_sym_decrypt)
KERNEL_ON_BYTES(k_pub_decrypt_on_bytes, k_pub_decrypt)

KERNEL_LIST(pgcrypto_pgp_read_kernel_list, K("pgp_sym_decrypt", k_sym_decrypt_on_bytes),
            K("pgp_pub_decrypt", k_pub_decrypt_on_bytes), K("pgp_key_id", k_key_id))
