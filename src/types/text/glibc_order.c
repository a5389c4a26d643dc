/*
 * types/text/glibc_order.c: see glibc_order.h.
 *
 * Key idea: a text has a stream of bytes at each of four levels: letters, accents, case, and all characters with the
 * punctuation. The first level at which two streams differ decides. A comparison and a key read the same streams.
 *
 * PostgreSQL sorts by strcoll, which departs from ISO 14651 and from strxfrm at the second level. begin_run does the same.
 */
#include "types/text/glibc_order.h"

#include <stdlib.h>

#include "types/text/glibc_tables.h"

typedef enum Level { LETTERS, ACCENTS, CASES, CHARACTERS, LEVELS } Level;

enum { END = 0, SEPARATOR = 1, SKIPPED = 254 }; /* bytes that no weight has */

/* ---- locales ---- */

static int by_name(const void *name, const void *locale)
{
    return strcmp(name, ((const GlibcLocale *)locale)->name);
}

const GlibcOrder *glibc_order_of(const char *locale)
{
    const GlibcLocale *found = bsearch(locale, glibc_locales, glibc_locale_count, sizeof *found, by_name);
    return found != NULL ? found->order : NULL;
}

const char *glibc_order_locale(size_t number)
{
    return number < glibc_locale_count ? glibc_locales[number].name : NULL;
}

/* ---- elements ---- */

static inline bool is_within_character(Str text, size_t at)
{
    return at < text.len && ((uint8_t)text.p[at] & 0xc0) == 0x80;
}

/* 0 at the end and within a character. */
static inline uint32_t character_at(const GlibcOrder *order, Str text, size_t at, unsigned *out_bytes)
{
    *out_bytes = 1;
    if (at >= text.len || is_within_character(text, at)) {
        return 0;
    }
    const uint8_t first = (uint8_t)text.p[at];
    const uint32_t c = first <= INT8_MAX ? first : utf8_decode(text.p + at, text.len - at, out_bytes);
    return c < GLIBC_CHARACTERS ? glibc_pages[order->pages[c / GLIBC_PAGE]][c % GLIBC_PAGE] : 0;
}

static int by_text(const void *text, const void *sequence)
{
    return memcmp(text, ((const GlibcSequence *)sequence)->text, GLIBC_SEQUENCE_BYTES);
}

/* Replaces the character at `at` by the longest sequence that begins with it. */
static void find_sequence(const GlibcOrder *order, Str text, size_t at, uint32_t *io_element, unsigned *io_bytes)
{
    char wanted[GLIBC_SEQUENCE_BYTES] = {0};
    unsigned len = *io_bytes, more = 0;
    while ((character_at(order, text, at + len, &more) & GLIBC_MAY_FOLLOW) != 0 && len + more <= sizeof wanted) {
        len += more;
        memcpy(wanted, text.p + at, len);
        const GlibcSequence *found = bsearch(wanted, order->sequences, order->n_sequences, sizeof *found, by_text);
        if (found != NULL) {
            *io_element = found->element;
            *io_bytes = len;
        }
    }
}

/* Each byte of a character that glibc does not know counts as the first of all control characters. */
static inline uint32_t next_element(const GlibcOrder *order, Str text, size_t *io_at)
{
    unsigned bytes = 1;
    uint32_t element = character_at(order, text, *io_at, &bytes);
    if ((element & GLIBC_MAY_GO_ON) != 0) {
        find_sequence(order, text, *io_at, &element, &bytes);
    }
    const bool is_known = element >> GLIBC_FLAG_BITS != 0;
    *io_at += is_known ? bytes : 1;
    return is_known ? element : glibc_pages[order->pages[0]][1];
}

static inline size_t character_start(Str text, size_t at)
{
    while (at > 0 && is_within_character(text, at)) {
        at--;
    }
    return at;
}

/* The last place up to `at` at which an element begins, whatever precedes it. */
static size_t certain_start(const GlibcOrder *order, Str text, size_t at)
{
    unsigned bytes = 0;
    at = character_start(text, at);
    while (at > 0 && (character_at(order, text, at, &bytes) & GLIBC_MAY_FOLLOW) != 0 &&
           (character_at(order, text, character_start(text, at - 1), &bytes) & GLIBC_MAY_GO_ON) != 0) {
        at = character_start(text, at - 1);
    }
    return at;
}

/* Moves from the end of an element to its start. */
static uint32_t previous_element(const GlibcOrder *order, Str text, size_t *io_at)
{
    const size_t end = *io_at;
    uint32_t element = 0;
    for (size_t at = certain_start(order, text, end - 1); at < end;) {
        *io_at = at;
        element = next_element(order, text, &at);
    }
    return element;
}

/* Its length comes first. */
static inline const uint8_t *weights_of(uint32_t element, Level level)
{
    const uint8_t *p = glibc_weights + (element >> GLIBC_FLAG_BITS);
    for (Level skipped = LETTERS; skipped < level; skipped++) {
        p += 1 + *p;
    }
    return p;
}

/* ---- streams ---- */

typedef struct Stream {
    const GlibcOrder *order;
    Str text;
    size_t at;
    const uint8_t *p, *end; /* the weights that come next */
    size_t n_skipped;       /* CHARACTERS: elements without a weight before them, which count by their number */
    /* ACCENTS: */
    size_t origin;          /* behind the last element that had a weight or ended a run */
    size_t back_at, n_back; /* what is left of a run */
    uint32_t after_run;     /* the element that has ended it; 0 = none */
} Stream;

/*
 * A run of backward elements begins with `last`. Returns its last one, and prepares the others. strcoll leaves out one
 * of these if the text goes on, and counts them from `origin`, even if the run begins later.
 */
static uint32_t begin_run(Stream *s, uint32_t last)
{
    while (s->at < s->text.len && s->after_run == 0) {
        const uint32_t element = next_element(s->order, s->text, &s->at);
        if ((element & GLIBC_IS_BACKWARD) != 0) {
            last = element;
            s->n_back++;
        } else {
            s->after_run = element;
            s->n_back -= s->n_back > 0;
        }
    }
    s->back_at = s->origin;
    for (size_t i = 0; i < s->n_back; i++) {
        (void)next_element(s->order, s->text, &s->back_at);
    }
    s->origin = s->at;
    return last;
}

/* 0 at the end. */
static uint32_t next_for_accents(Stream *s)
{
    if (s->n_back > 0) {
        s->n_back--;
        return previous_element(s->order, s->text, &s->back_at);
    }
    uint32_t element = s->after_run;
    s->after_run = 0;
    if (element != 0 || s->at == s->text.len) {
        return element;
    }
    element = next_element(s->order, s->text, &s->at);
    return (element & GLIBC_IS_BACKWARD) != 0 ? begin_run(s, element) : element;
}

static inline __attribute__((always_inline)) uint8_t next_byte(Stream *s, Level level)
{
    while (s->p == s->end) {
        const uint32_t element = level == ACCENTS      ? next_for_accents(s)
                                 : s->at < s->text.len ? next_element(s->order, s->text, &s->at)
                                                       : 0;
        if (element == 0) {
            return END;
        }
        s->p = weights_of(element, level) + 1;
        s->end = s->p + s->p[-1];
        s->n_skipped += level == CHARACTERS && s->p == s->end;
    }
    if (level == ACCENTS) {
        s->origin = s->at;
    }
    if (level == CHARACTERS && s->n_skipped > 0) {
        s->n_skipped--;
        return SKIPPED;
    }
    return *s->p++;
}

/* ---- comparing ---- */

static inline __attribute__((always_inline)) int compare_level(const GlibcOrder *order, Level level, Str a, Str b,
                                                               size_t from)
{
    Stream x = {.order = order, .text = a, .at = from}, y = {.order = order, .text = b, .at = from};
    for (;;) {
        const int left = next_byte(&x, level), right = next_byte(&y, level);
        if (left != right || left == END) {
            return left - right;
        }
    }
}

int glibc_compare(const GlibcOrder *order, Str a, Str b)
{
    size_t same = 0;
    while (same < a.len && same < b.len && a.p[same] == b.p[same]) {
        same++;
    }
    int result = compare_level(order, LETTERS, a, b, same > 0 ? certain_start(order, a, same - 1) : 0);
    for (Level level = ACCENTS; result == 0 && level < LEVELS; level++) {
        result = compare_level(order, level, a, b, 0);
    }
    return result != 0 ? result : str_cmp(a, b);
}

/* ---- keys ---- */

typedef struct Writer {
    StrBuf *out;
    size_t n;
    uint8_t bytes[256];
} Writer;

static inline void put(Writer *w, unsigned byte)
{
    if (w->n == sizeof w->bytes) {
        strbuf_append(w->out, w->bytes, w->n);
        w->n = 0;
    }
    w->bytes[w->n++] = (uint8_t)byte;
}

/*
 * A run of the usual byte of ACCENTS or CASES becomes that byte and a count. Before a lower byte a longer run sorts
 * later, and before a higher one earlier, so there the counts go down from 255.
 */
static inline __attribute__((always_inline)) void put_level(const GlibcOrder *order, Level level, Str text, Writer *w)
{
    enum { RUN_MAX = 128 };
    Stream s = {.order = order, .text = text};
    const uint8_t usual = level == ACCENTS || level == CASES ? order->usual[level - ACCENTS] : END;
    for (uint8_t byte = next_byte(&s, level); byte != END;) {
        const bool is_run = byte == usual;
        unsigned n = 0;
        put(w, byte);
        do {
            byte = next_byte(&s, level);
        } while (is_run && ++n < RUN_MAX && byte == usual);
        if (is_run) {
            put(w, byte < usual ? n : 2 * RUN_MAX - n);
        }
    }
    put(w, SEPARATOR);
}

/* Among texts with equal weights, one of ASCII has the lowest bytes. So it can do without them. */
void glibc_key(const GlibcOrder *order, Str text, StrBuf *out)
{
    Writer w = {.out = out};
    put_level(order, LETTERS, text, &w);
    put_level(order, ACCENTS, text, &w);
    put_level(order, CASES, text, &w);
    put_level(order, CHARACTERS, text, &w);
    strbuf_append(out, w.bytes, w.n);
    if (!order->tells_ascii_apart || utf8_length(text.p, text.len) != text.len) {
        strbuf_append(out, text.p, text.len);
    }
    strbuf_putc(out, END);
}
