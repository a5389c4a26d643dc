/*
 * session/whole_error.c: see whole_error.h.
 */
#include "session/whole_error.h"

#include "base/rng.h"
#include "session/core.h"

enum { KEPT_BYTES_MAX = 64 << 20 }; /* beside the newest error's */

typedef struct Kept {
    size_t bytes;
    ErrorTexts texts;
    char room[];
} Kept;

typedef struct WholeErrors {
    U64Map kept; /* by id. The ids are those from `oldest` up to `next` */
    uint64_t oldest, next;
    size_t bytes;
    int64_t statement_us; /* of the newest */
} WholeErrors;

static Kept *find(const WholeErrors *w, uint64_t id)
{
    uint64_t at = 0;
    return w != NULL && u64map_get(&w->kept, id, &at) ? (Kept *)(uintptr_t)at : NULL;
}

static void shrink_to(Session *s, WholeErrors *w, size_t bytes)
{
    while (w->bytes > bytes) {
        Kept *k = find(w, w->oldest);
        ASSERT(k != NULL);
        (void)u64map_remove(&w->kept, w->oldest++, NULL);
        w->bytes -= k->bytes;
        mem_free(&s->budget, k, k->bytes);
    }
}

static size_t bytes_of(const char *text)
{
    return text != NULL ? strlen(text) + 1 : 0;
}

static const char *copy_to(char **io_room, const char *text)
{
    const char *copy = text != NULL ? memcpy(*io_room, text, bytes_of(text)) : NULL;
    *io_room += bytes_of(text);
    return copy;
}

static WholeErrors *errors_of(Session *s)
{
    WholeErrors *w = s->own->notices.whole_errors;
    if (w == NULL && (w = s->own->notices.whole_errors = mem_alloc0(&s->budget, sizeof *w)) != NULL) {
        u64map_init(&w->kept, &s->budget);
        w->oldest = w->next = (mix64((uintptr_t)s) >> 1) + 1; /* An error may be copied to another session. */
    }
    return w;
}

void whole_error_keep(Session *s, const ErrorTexts *texts, Error *io_error)
{
    const size_t bytes = bytes_of(texts->message) + bytes_of(texts->detail) + bytes_of(texts->hint);
    if (bytes == bytes_of(io_error->message) + bytes_of(io_error->detail) + bytes_of(io_error->hint)) {
        return;
    }
    WholeErrors *w = errors_of(s);
    Kept *k = w != NULL ? mem_alloc(&s->budget, sizeof *k + bytes) : NULL;
    if (k == NULL) {
        return;
    }
    char *room = k->room;
    k->bytes = sizeof *k + bytes;
    k->texts.message = copy_to(&room, texts->message);
    k->texts.detail = copy_to(&room, texts->detail);
    k->texts.hint = copy_to(&room, texts->hint);
    shrink_to(s, w, w->statement_us == s->facts.statement_us ? KEPT_BYTES_MAX : 0);
    if (!u64map_put(&w->kept, w->next, (uintptr_t)k)) {
        mem_free(&s->budget, k, k->bytes);
        return;
    }
    w->bytes += k->bytes;
    w->statement_us = s->facts.statement_us;
    io_error->whole_id = w->next++;
}

ErrorTexts whole_error_texts(const Session *s, const Error *error)
{
    const Kept *k = error->whole_id != 0 ? find(s->own->notices.whole_errors, error->whole_id) : NULL;
    return k != NULL ? k->texts : (ErrorTexts){error->message, error->detail, error->hint};
}

void whole_errors_done(Session *s)
{
    WholeErrors *w = s->own->notices.whole_errors;
    if (w != NULL) {
        shrink_to(s, w, 0);
        u64map_done(&w->kept);
        mem_free(&s->budget, w, sizeof *w);
        s->own->notices.whole_errors = NULL;
    }
}
