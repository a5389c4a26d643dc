/*
 * cli/migrate/wording.c: tells another wording of a definition from the loss of a clause (see migrate.h).
 *
 * Key idea: a server that words a definition anew moves parentheses, casts and the qualifiers of names, and may add
 * aliases. It keeps every other word. So a word that has become rarer belongs to a clause that was dropped.
 * But RustDB writes some syntax, such as OVERLAPS, as a call. So if new words have come, the loss is only a warning.
 */
#include <stdlib.h>

#include "cli/migrate/migrate.h"
#include "parse/scan.h"

enum { BYTES_SHOWN = 200, PATTERN_TOKENS_MAX = 7 };

typedef struct Word {
    Str text;
    bool counts; /* it is no punctuation, qualifier or type of a cast */
    bool is_harmless;
} Word;
typedef VEC(Word) Words;

/* Clauses whose loss changes no row, result or right: the first n_lost tokens of a match. "" matches any token. */
static const struct {
    const char *tokens[PATTERN_TOKENS_MAX];
    size_t n_lost;
} harmless[] = {
    {{"WITH", "(", "toast", "."}, 1},
    {{"toast", ".", "", "=", ""}, 5},
    {{"CONSTRAINT", "", "NOT", "NULL"}, 2},
    {{"", "=>"}, 1},
};

static bool matches(const Words *words, size_t at, const char *const *tokens)
{
    for (; *tokens != NULL; tokens++, at++) {
        if (at == words->n || (**tokens != '\0' && !str_eq(words->v[at].text, str_from(*tokens)))) {
            return false;
        }
    }
    return true;
}

/* Among equal words the harmless ones are the last to find a partner. */
static int by_text(const void *a, const void *b)
{
    const Word *x = a, *y = b;
    const int order = str_cmp(x->text, y->text);
    return order != 0                         ? order
           : x->is_harmless != y->is_harmless ? x->is_harmless - y->is_harmless
                                              : (x->text.p > y->text.p) - (x->text.p < y->text.p);
}

static int by_place(const void *a, const void *b)
{
    const Word *x = a, *y = b;
    return (x->text.p > y->text.p) - (x->text.p < y->text.p);
}

/* A dump has its keywords in capitals, and so a type's name ends before one. False: no memory. */
static bool read_tokens(const char *sql, Words *io_words)
{
    Scanner scanner = scan_begin(sql, strlen(sql));
    bool is_in_cast = false;
    for (ScanToken t; (t = scan_next(&scanner)).kind != SCAN_END;) {
        const Str text = {sql + t.begin, t.len};
        const bool is_name = t.kind == SCAN_QUOTED_IDENT || (t.kind == SCAN_IDENT && text.p[0] > 'Z');
        is_in_cast = str_eq(text, STR_LIT("::")) || (is_in_cast && (is_name || text.p[0] == '.'));
        const Word word = {text, !is_in_cast && t.kind != SCAN_OPERATOR && text.p[t.len] != '.', false};
        if (!VEC_PUSH(io_words, word)) {
            return false;
        }
    }
    return true;
}

/* The words that count, sorted by text. */
static Status read_words(Migration *m, const char *sql, Words *io_words)
{
    size_t n = 0, harmless_end = 0;
    TRY(read_tokens(sql, io_words) ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    for (size_t i = 0; i < io_words->n; i++) {
        for (size_t k = 0; k < ARRAY_LEN(harmless); k++) {
            harmless_end = matches(io_words, i, harmless[k].tokens) ? i + harmless[k].n_lost : harmless_end;
        }
        io_words->v[n] = io_words->v[i];
        io_words->v[n].is_harmless = i < harmless_end;
        n += io_words->v[n].counts;
    }
    io_words->n = n;
    if (n > 0) {
        qsort(io_words->v, n, sizeof(Word), by_text);
    }
    return ST_OK;
}

static void subtract(Words *io_words, const Words *kept)
{
    size_t n = 0, k = 0;
    for (size_t i = 0; i < io_words->n; i++) {
        while (k < kept->n && str_cmp(kept->v[k].text, io_words->v[i].text) < 0) {
            k++;
        }
        if (k < kept->n && str_eq(kept->v[k].text, io_words->v[i].text)) {
            k++;
        } else {
            io_words->v[n++] = io_words->v[i];
        }
    }
    io_words->n = n;
}

static void name_loss(Migration *m, const char *object, Words *io_lost, bool has_new_words)
{
    const char *problem = "RustDB does not keep these words of it:";
    bool is_harmless = true;
    qsort(io_lost->v, io_lost->n, sizeof(Word), by_place);
    for (const Word *w = io_lost->v; w < io_lost->v + io_lost->n; w++) {
        is_harmless &= w->is_harmless;
        if (problem != NULL && strlen(problem) < BYTES_SHOWN) {
            problem = arena_printf(&m->arena, "%s %.*s", problem, (int)utf8_clip(w->text.p, w->text.len, BYTES_SHOWN),
                                   w->text.p);
        }
    }
    object = sql_format(&m->arena, "CLAUSE of %s", object);
    if (is_harmless) {
        report_finding(m->report, SEVERITY_WARNING, object, problem, "That changes no row, result or right.");
    } else if (has_new_words) {
        report_finding(m->report, SEVERITY_WARNING, object, problem, "It has others instead. Compare the two dumps.");
    } else {
        report_difference(m, object, problem, "Remove the clause from the source, or give --accept.");
    }
}

static Status compare(Migration *m, const Entry *e, const char *reworded, Words *io_lost, Words *io_kept)
{
    TRY(read_words(m, e->sql, io_lost));
    TRY(read_words(m, reworded, io_kept));
    const size_t n_written = io_lost->n;
    subtract(io_lost, io_kept);
    if (io_lost->n > 0) {
        name_loss(m, e->object, io_lost, io_kept->n > n_written - io_lost->n);
    }
    return ST_OK;
}

Status wording_compare(Migration *m, const Entry *e, const char *reworded)
{
    Words lost = {.budget = &m->budget}, kept = {.budget = &m->budget};
    const Status st = compare(m, e, reworded, &lost, &kept);
    VEC_DONE(&lost);
    VEC_DONE(&kept);
    return st;
}
