/*
 * distributed/commit/messages.c: the words of requests and answers, and the gid of a prepared part.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "distributed/commit/commit_int.h"

Str words_encode(uint64_t *words, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        store_u64(&words[i], words[i]);
    }
    return (Str){(const char *)words, n * WORD_BYTES};
}

Status words_append(Ctx *cx, StrBuf *out, Str words)
{
    strbuf_append(out, words.p, words.len);
    return out->failed ? ctx_nomem(cx, out->len + words.len) : ST_OK;
}

Status words_invalid(Ctx *cx)
{
    return err_set(cx->err, ST_PROTOCOL_VIOLATION, "another group has sent an invalid message about a transaction");
}

Status words_expect(Ctx *cx, Str message, size_t head, size_t entry)
{
    const size_t n = word_count(message);
    const bool fits = message.len % WORD_BYTES == 0 && n >= head && (entry != 0 ? (n - head) % entry : n - head) == 0;
    return fits ? ST_OK : words_invalid(cx);
}

void key_to_gid(DecisionKey key, char out_gid[PREPARED_GID_BYTES])
{
    (void)snprintf(out_gid, PREPARED_GID_BYTES, SHARED_GID_PREFIX "%" PRIu32 "-%" PRIu64 "-%" PRIu64, key.coordinator,
                   key.term, key.number);
}

bool key_from_gid(const char *gid, DecisionKey *out_key)
{
    enum { FIELDS = 3 };
    uint64_t fields[FIELDS];
    if (!gid_is_shared(gid)) {
        return false;
    }
    for (size_t i = 0; i < FIELDS; i++) {
        char *end;
        fields[i] = strtoull(gid + 1, &end, 10);
        if (*end != (i + 1 < FIELDS ? '-' : '\0')) {
            return false;
        }
        gid = end;
    }
    *out_key = (DecisionKey){(GroupId)fields[0], fields[1], fields[2]};
    return true;
}

Str key_to_name(DecisionKey key, char out_name[KEY_NAME_BYTES])
{
    (void)snprintf(out_name, KEY_NAME_BYTES, "%016" PRIx64 "-%" PRIu64, key.term, key.number);
    return str_from(out_name);
}

bool key_from_name(Str name, DecisionKey *out_key)
{
    char text[KEY_NAME_BYTES] = {0}, *end = NULL;
    if (name.len == 0 || name.len >= sizeof text) {
        return false;
    }
    memcpy(text, name.p, name.len);
    DecisionKey key = {.term = strtoull(text, &end, 16)};
    key.number = *end == '-' ? strtoull(end + 1, NULL, 10) : 0;
    if (!str_eq(key_to_name(key, text), name)) {
        return false;
    }
    *out_key = key;
    return true;
}
