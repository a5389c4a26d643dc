/*
 * types/extensions/pgcrypto/pgp_write.c: makes OpenPGP messages. Each step wraps the one before.
 */
#define ZLIB_CONST
#include <zlib.h>

#include "os/thread.h"
#include "types/extensions/pgcrypto/pgp.h"
#include "types/text/text_format.h"
#include "types/text/database_bytes.h"
#include "types/text/text_part.h"

static Status with_crlf(RowCall *r, Str *io)
{
    char *to = row_alloc(r, io->len, 2);
    size_t n = 0;
    if (to == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (size_t i = 0; i < io->len; i++) {
        if (io->p[i] == '\n') {
            to[n++] = '\r';
        }
        to[n++] = io->p[i];
        TRY(ctx_work(r->cx, 1));
    }
    *io = (Str){to, n};
    return ST_OK;
}

/* As in PostgreSQL, it fails for a byte that means no character. Text in SQL_ASCII must be UTF-8 already. */
static Status to_utf8(RowCall *r, Str *io)
{
    const ByteEncoding *encoding = fn_encoding(r->fx);
    if (encoding == NULL || byte_encoding_id(encoding) == ENC_SQL_ASCII) {
        return check_utf8(r->cx->err, *io);
    }
    for (size_t i = 0; i < io->len; i++) {
        if (!byte_encoding_assigns(encoding, (uint8_t)io->p[i])) {
            return err_set(
                r->cx->err, ST_UNTRANSLATABLE_CHARACTER,
                "character with byte sequence 0x%02x in encoding \"%s\" has no equivalent in encoding \"UTF8\"",
                (uint8_t)io->p[i], encoding_name(byte_encoding_id(encoding)));
        }
    }
    return text_from_database_bytes(r->cx, encoding, r->fx->arena, io);
}

static Status wrap_literal(RowCall *r, const PgpOptions *o, Str *io)
{
    const bool is_text = r->fx->call->args[0].oid != OID_BYTEA;
    char head[6] = {!is_text ? 'b' : o->is_unicode ? 'u' : 't', 0}; /* then an empty file name, and the time */
    store_be32(head + 2, (uint32_t)(os_wall_us() / 1000000));
    if (is_text && o->is_unicode) {
        TRY(to_utf8(r, io));
    }
    TRY(is_text && o->converts_crlf ? with_crlf(r, io) : ST_OK);
    return pgp_make_packet(r, PGP_LITERAL, (Str){head, sizeof head}, *io, io);
}

static Status deflate_all(RowCall *r, z_stream *z, Str *io)
{
    const uLong room = deflateBound(z, io->len);
    char *to = row_alloc(r, room, 1);
    if (to == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    z->next_out = (Bytef *)to;
    z->avail_out = (uInt)room;
    for (Str rest = *io; rest.len > 0;) {
        const Str piece = next_piece(&rest);
        z->next_in = (const Bytef *)piece.p;
        z->avail_in = (uInt)piece.len;
        if (deflate(z, rest.len > 0 ? Z_NO_FLUSH : Z_FINISH) != (rest.len > 0 ? Z_OK : Z_STREAM_END)) {
            return crypto_fail(r->cx, "Compression error");
        }
        TRY(ctx_work(r->cx, piece.len * 8));
    }
    *io = (Str){to, z->total_out};
    return ST_OK;
}

static Status wrap_compressed(RowCall *r, const PgpOptions *o, Str *io)
{
    enum { MEMORY_LEVEL = 8 }; /* zlib's default */
    z_stream z = {.next_in = NULL};
    const int window_bits = o->compression == PGP_ZIP ? -MAX_WBITS : MAX_WBITS;
    if (deflateInit2(&z, o->compression_level, Z_DEFLATED, window_bits, MEMORY_LEVEL, Z_DEFAULT_STRATEGY) != Z_OK) {
        return ctx_nomem(r->cx, 0);
    }
    const Status st = deflate_all(r, &z, io);
    const char algorithm = (char)o->compression;
    (void)deflateEnd(&z);
    return st == ST_OK ? pgp_make_packet(r, PGP_COMPRESSED, (Str){&algorithm, 1}, *io, io) : st;
}

/* Sections 5.7 and 5.13: a random block whose last two bytes are repeated, the data, and the hash of both. */
static Status wrap_encrypted(RowCall *r, const PgpOptions *o, Str key, Str *io)
{
    const size_t block = o->cipher->block_bytes;
    char prefix[CIPHER_BLOCK_BYTES_MAX + 2];
    Digest hash = {.len = 0};
    os_random_bytes(prefix, block);
    memcpy(prefix + block, prefix + block - 2, 2);
    const Str parts[] = {{prefix, block + 2}, *io, STR_LIT(PGP_HASH_HEADER), {hash.bytes, PGP_SHA1_BYTES}};
    TRY(o->is_unprotected ? ST_OK : digest_of(r->cx, "sha1", parts, 3, &hash));
    TRY(pgp_join(r, parts, o->is_unprotected ? 2 : 4, io));
    TRY(pgp_cfb(r, o->cipher, key, true, o->is_unprotected, *io, io));
    return o->is_unprotected ? pgp_make_packet(r, PGP_ENCRYPTED, STR_LIT(""), *io, io)
                             : pgp_make_packet(r, PGP_PROTECTED, STR_LIT("\x01"), *io, io);
}

/* Section 5.3. Gives the packet as the start of the result, and returns the key for the data. */
static Status put_session_key(RowCall *r, const PgpOptions *o, Str *out_key)
{
    const PgpCipher *cipher = o->has_session_key && o->s2k_cipher != NULL ? o->s2k_cipher : o->cipher;
    PgpS2k s2k = o->s2k;
    Str encrypted = STR_LIT(""), packet = STR_LIT("");
    os_random_bytes(s2k.salt, sizeof s2k.salt);
    TRY(pgp_derive_key(r, &s2k, row_str(r, 1), cipher, out_key));
    if (o->has_session_key) {
        char *session = row_alloc(r, 1 + o->cipher->key_bytes, 1);
        if (session == NULL) {
            return ST_OUT_OF_MEMORY;
        }
        session[0] = (char)o->cipher->id;
        os_random_bytes(session + 1, o->cipher->key_bytes);
        TRY(pgp_cfb(r, cipher, *out_key, true, false, (Str){session, 1 + o->cipher->key_bytes}, &encrypted));
        *out_key = (Str){session + 1, o->cipher->key_bytes};
    }
    char head[4 + S2K_SALT_BYTES + 1] = {4, (char)cipher->id, (char)s2k.mode, (char)s2k.hash};
    memcpy(head + 4, s2k.salt, S2K_SALT_BYTES);
    head[4 + S2K_SALT_BYTES] = (char)s2k.count;
    const size_t head_bytes = s2k.mode == S2K_SIMPLE ? 4 : s2k.mode == S2K_SALTED ? sizeof head - 1 : sizeof head;
    TRY(pgp_make_packet(r, PGP_SESSION_KEY, (Str){head, head_bytes}, encrypted, &packet));
    return row_give(r, packet);
}

static Status put_data(RowCall *r, const PgpOptions *o, Str key)
{
    Str message = row_str(r, 0);
    TRY(wrap_literal(r, o, &message));
    TRY(o->compression != PGP_UNCOMPRESSED && o->compression_level > 0 ? wrap_compressed(r, o, &message) : ST_OK);
    TRY(wrap_encrypted(r, o, key, &message));
    return row_give(r, message);
}

ROW_FN(sym_encrypt)
{
    PgpOptions o;
    Str key = STR_LIT("");
    TRY(pgp_options(r, 2, &o));
    TRY(put_session_key(r, &o, &key));
    return put_data(r, &o, key);
}

ROW_FN(pub_encrypt)
{
    PgpOptions o;
    PgpKey recipient;
    char random[PGP_KEY_BYTES_MAX];
    Str packet = STR_LIT("");
    TRY(pgp_options(r, 2, &o));
    TRY(pgp_read_key(r, row_str(r, 1), &recipient));
    if (recipient.locked.p != NULL) {
        return crypto_fail(r->cx, "Refusing to encrypt with secret key");
    }
    os_random_bytes(random, sizeof random);
    const PgpSessionKey session = {o.cipher, {random, o.cipher->key_bytes}};
    TRY(pgp_seal_session_key(r, &recipient, &session, &packet));
    TRY(row_give(r, packet));
    return put_data(r, &o, session.key);
}

KERNEL_ON_BYTES(k_sym_encrypt_on_bytes, k_sym_encrypt)
KERNEL_ON_BYTES(k_pub_encrypt_on_bytes, k_pub_encrypt)

KERNEL_LIST(pgcrypto_pgp_write_kernel_list, K("pgp_sym_encrypt", k_sym_encrypt_on_bytes, FN_RANDOM),
            K("pgp_pub_encrypt", k_pub_encrypt_on_bytes, FN_RANDOM))
