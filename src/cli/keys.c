/*
 * cli/keys.c: see keys.h.
 */
#include <errno.h>
#include <sys/ttydefaults.h>
#include <unistd.h>
#include <wctype.h>

#include "cli/keys.h"

#define ESC "\033"
#define PASTE_BEGIN ESC "[200~"
#define PASTE_END ESC "[201~"
/* Ctrl+\ is bound to insert_pasted. Like any command it also ends a search, which would swallow an ESC. */
#define INSERT_KEY "\034"

enum { SEQUENCE_GAP_MS = 500, CHARACTER_BYTES_MAX = 4 };

/* ---- words, as in readline ---- */

static int is_not_space(wint_t c)
{
    return !iswspace(c);
}

/* The number of characters from the cursor to the far end of the next word. `step` is 1 or -1. */
static int word_distance(EditLine *edit, int step, int (*in_word)(wint_t))
{
    const LineInfoW *line = el_wline(edit);
    const ptrdiff_t limit = step > 0 ? line->lastchar - line->cursor : line->cursor - line->buffer;
    int n = 0;
    for (bool entered = false; n < limit; n++) {
        const bool inside = in_word((wint_t)line->cursor[step > 0 ? n : -n - 1]) != 0;
        if (entered && !inside) {
            break;
        }
        entered = inside;
    }
    return n;
}

static unsigned char word_left(EditLine *edit, int key)
{
    (void)key;
    el_cursor(edit, -word_distance(edit, -1, iswalnum));
    return CC_CURSOR;
}

static unsigned char word_right(EditLine *edit, int key)
{
    (void)key;
    el_cursor(edit, word_distance(edit, 1, iswalnum));
    return CC_CURSOR;
}

static unsigned char delete_word_left(EditLine *edit, int key)
{
    el_deletestr(edit, word_distance(edit, -1, key == CTRL('W') ? is_not_space : iswalnum));
    return CC_REFRESH;
}

static unsigned char delete_word_right(EditLine *edit, int key)
{
    const int n = word_distance(edit, 1, iswalnum);
    (void)key;
    el_cursor(edit, n);
    el_deletestr(edit, n);
    return CC_REFRESH;
}

/* The keys are those of xterm, rxvt, screen, the Linux console and macOS. */
static const struct {
    const char *command;
    unsigned char (*function)(EditLine *edit, int key); /* NULL: the command is libedit's */
    const char *keys[8];                                /* up to a NULL */
} BINDINGS[] = {
    {"rustdb-word-left",
     word_left,
     {ESC "b", ESC "[1;5D", ESC "[1;3D", ESC "[1;9D", ESC "[5D", ESC "Od", ESC ESC "[D"}},
    {"rustdb-word-right",
     word_right,
     {ESC "f", ESC "[1;5C", ESC "[1;3C", ESC "[1;9C", ESC "[5C", ESC "Oc", ESC ESC "[C"}},
    {"rustdb-delete-word-left", delete_word_left, {"^W", ESC "^?", ESC "^H"}},
    {"rustdb-delete-word-right", delete_word_right, {ESC "d", ESC "[3;5~", ESC "[3;3~"}},
    {"ed-prev-history", NULL, {ESC "[A", ESC "OA"}},
    {"ed-next-history", NULL, {ESC "[B", ESC "OB"}},
    {"ed-next-char", NULL, {ESC "[C", ESC "OC"}},
    {"ed-prev-char", NULL, {ESC "[D", ESC "OD"}},
    {"ed-move-to-beg", NULL, {ESC "[H", ESC "OH", ESC "[1~", ESC "[7~"}},
    {"ed-move-to-end", NULL, {ESC "[F", ESC "OF", ESC "[4~", ESC "[8~"}},
    {"ed-delete-next-char", NULL, {ESC "[3~"}},
    {"em-inc-search-prev", NULL, {"^R"}},
    /* Insert, Page Up, Page Down, Ctrl+Up and Ctrl+Down are left for ~/.editrc to bind. */
    {"ed-unassigned", NULL, {ESC "[2~", ESC "[5~", ESC "[6~", ESC "[1;5A", ESC "[1;5B"}},
};

static bool is_bound(const char *sequence)
{
    for (size_t i = 0; i < ARRAY_LEN(BINDINGS); i++) {
        for (const char *const *key = BINDINGS[i].keys; *key != NULL; key++) {
            if (strcmp(*key, sequence) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* ---- pasted text ---- */

static KeyResult read_pasted(Keyboard *k)
{
    char byte, previous = '\0';
    strbuf_reset(&k->pasted);
    for (size_t matched = 0; matched < strlen(PASTE_END); previous = byte) {
        const KeyResult r = k->read_byte(k, -1, &byte);
        if (r != KEY_READ) {
            while (k->read_byte(k, SEQUENCE_GAP_MS, &byte) ==
                   KEY_READ) { /* The rest must not run as if it were typed. */
            }
            strbuf_reset(&k->pasted);
            return r;
        }
        if (byte != PASTE_END[matched]) {
            strbuf_append(&k->pasted, PASTE_END, matched);
            matched = 0;
        }
        if (byte == PASTE_END[matched]) {
            matched++;
        } else if (previous != '\n' || byte != '\r') { /* libedit's terminal mode turns CR LF into LF CR. */
            strbuf_putc(&k->pasted, byte == '\r' ? '\n' : byte);
        }
    }
    k->unread = INSERT_KEY INSERT_KEY; /* An Escape that was pressed earlier swallows the first. */
    return KEY_READ;
}

static unsigned char insert_pasted(EditLine *edit, int key)
{
    Keyboard *k;
    (void)key;
    el_get(edit, EL_CLIENTDATA, &k);
    const StrBuf *text = &k->pasted;
    const bool is_text = strlen(text->p) == text->len && utf8_valid(text->p, text->len, NULL);
    const bool inserted = is_text && !text->failed && (text->len == 0 || el_insertstr(edit, text->p) == 0);
    if (!inserted) {
        printf("\nNothing was pasted: %s.\n", is_text ? "out of memory" : "it is not text in UTF-8");
    }
    strbuf_reset(&k->pasted);
    return inserted ? CC_REFRESH : CC_REDISPLAY;
}

/* ---- escape sequences ---- */

/* Reads what follows an ESC (ECMA-48, 5.4), and leaves in k->unread what libedit is to get of it. */
static KeyResult read_sequence(Keyboard *k)
{
    char *text = strncpy(k->sequence, INSERT_KEY ESC, sizeof k->sequence) + 1;
    size_t n = 1;
    bool is_control = false; /* ESC [ or ESC O, as opposed to Alt with a character */
    for (bool more = true; more;) {
        char byte;
        const KeyResult r = k->read_byte(k, is_control ? -1 : SEQUENCE_GAP_MS, &byte);
        if (r == KEY_TIMEOUT) {
            break;
        }
        if (r != KEY_READ) {
            return r;
        }
        if (byte == ESC[0]) {
            is_control = false;
        } else if (is_control) { /* The Linux console's F1 is ESC [ [ A, and rxvt ends shifted keys with $. */
            more = (byte >= ' ' && byte < '@' && byte != '$') || (byte == '[' && n == 2);
        } else {
            more = is_control = byte == '[' || byte == 'O';
        }
        if (n < KEY_BYTES_MAX - 2) {
            text[n++] = byte;
        }
    }
    if (strstr(text, PASTE_BEGIN) != NULL) {
        return read_pasted(k);
    }
    if (n <= 2 || is_bound(text)) {
        k->unread = k->searching && n > 1 ? k->sequence : text;
        k->searching = false;
    }
    return KEY_READ;
}

static KeyResult next_byte(Keyboard *k, char *out_byte)
{
    while (*k->unread == '\0') {
        KeyResult r = k->read_byte(k, -1, out_byte);
        if (r != KEY_READ || *out_byte != ESC[0] || !k->edits) {
            return r;
        }
        k->unread = "";
        if ((r = read_sequence(k)) != KEY_READ) {
            return r;
        }
    }
    *out_byte = *k->unread++;
    return KEY_READ;
}

/* libedit's reader: 1 for a character, 0 at the end of the input, -1 when interrupted. */
static int read_character(EditLine *edit, wchar_t *out_character)
{
    Keyboard *k;
    char bytes[CHARACTER_BYTES_MAX] = {0};
    el_get(edit, EL_CLIENTDATA, &k);
    KeyResult r = next_byte(k, bytes);
    const unsigned char first = (unsigned char)bytes[0];
    const size_t wanted = first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    for (size_t i = 1; r == KEY_READ && i < wanted; i++) {
        r = next_byte(k, bytes + i);
    }
    unsigned used;
    *out_character = utf8_valid(bytes, wanted, NULL) ? (wchar_t)utf8_decode(bytes, wanted, &used) : L'?';
    k->searching |= first == CTRL('R');
    if (r == KEY_INTERRUPTED) {
        errno = EINTR;
    }
    return r;
}

void keys_bind(Keyboard *k, EditLine *edit)
{
    for (size_t i = 0; i < ARRAY_LEN(BINDINGS); i++) {
        if (BINDINGS[i].function != NULL) {
            el_set(edit, EL_ADDFN, BINDINGS[i].command, BINDINGS[i].command, BINDINGS[i].function);
        }
        for (const char *const *key = BINDINGS[i].keys; *key != NULL; key++) {
            el_set(edit, EL_BIND, *key, BINDINGS[i].command, NULL);
        }
    }
    el_source(edit, NULL);
    el_set(edit, EL_ADDFN, "rustdb-paste", "Inserts pasted text", insert_pasted);
    el_set(edit, EL_BIND, INSERT_KEY, "rustdb-paste", NULL);
    el_set(edit, EL_BIND, "-a", INSERT_KEY, "rustdb-paste", NULL); /* vi's command mode */
    el_set(edit, EL_GETCFN, read_character);

    int edits = 0;
    el_get(edit, EL_EDITMODE, &edits);
    k->edits = edits != 0 && isatty(STDOUT_FILENO);
    k->unread = "";
}
