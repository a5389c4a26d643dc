/*
 * cli/keys.h: the keyboard as libedit gets it: whole escape sequences, pasted text, and the keys that work on words.
 *
 * libedit drops the start of an escape sequence that it does not know and types the rest. So each sequence is read to
 * its end here, and passed on only if it is bound. Pasted text goes into the line without being read as keys.
 */
#ifndef RDB_CLI_KEYS_H
#define RDB_CLI_KEYS_H

#include <histedit.h>

#include "base/str.h"

enum { KEY_BYTES_MAX = 32 };

typedef enum KeyResult { KEY_INTERRUPTED = -1, KEY_END, KEY_READ, KEY_TIMEOUT } KeyResult;

/* The editor's EL_CLIENTDATA must point to it. */
typedef struct Keyboard {
    KeyResult (*read_byte)(struct Keyboard *k, int timeout_ms, char *out_byte); /* a timeout of -1 is none */
    bool edits;     /* false: libedit only collects lines, and gets every byte */
    bool searching; /* Ctrl+R may be in progress */
    char sequence[KEY_BYTES_MAX];
    const char *unread; /* the bytes that libedit gets next */
    StrBuf pasted;      /* not yet in the line */
} Keyboard;

/* Binds the keys, and reads ~/.editrc, which overrides them. The caller has set read_byte and owns `pasted`. */
void keys_bind(Keyboard *k, EditLine *edit);

#endif
