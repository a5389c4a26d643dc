/*
 * auth/renewable.h: tokens that last while they are used, for clients that log in only once (Flight's Handshake).
 *
 * Such a token keeps its text. Only the expiry of its row moves on, so its claim `exp` is the earliest time at which it
 * expires. The last bytes of its id tell it from other tokens.
 */
#ifndef RDB_AUTH_RENEWABLE_H
#define RDB_AUTH_RENEWABLE_H

#include <string.h>

#include "auth/origin.h"

#define TOKEN_RENEWABLE_MARK "renew"
enum { TOKEN_MARK_BYTES = sizeof TOKEN_RENEWABLE_MARK - 1, TOKEN_MARK_AT = TOKEN_ID_BYTES - TOKEN_MARK_BYTES };

/* Returns whether the id ends with the mark of a renewable token. */
static inline bool token_is_renewable(const uint8_t id[TOKEN_ID_BYTES])
{
    return memcmp(id + TOKEN_MARK_AT, TOKEN_RENEWABLE_MARK, TOKEN_MARK_BYTES) == 0;
}

/* Changes an id of random bytes so that token_is_renewable gives `is_renewable` for it. */
static inline void token_mark(uint8_t id[TOKEN_ID_BYTES], bool is_renewable)
{
    if (is_renewable) {
        memcpy(id + TOKEN_MARK_AT, TOKEN_RENEWABLE_MARK, TOKEN_MARK_BYTES);
    } else if (token_is_renewable(id)) {
        id[TOKEN_MARK_AT]++;
    }
}

#endif
