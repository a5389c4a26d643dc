/*
 * parse/split.c: where a statement ends, for who reads statements from a terminal or a file.
 *
 * Semicolons end a statement, but inside parentheses (CREATE RULE ... DO (a; b)) and inside the BEGIN ATOMIC ... END of
 * a function's body. The latter is recognised by its words: they are counted only in what begins CREATE [OR REPLACE]
 * FUNCTION or PROCEDURE, where BEGIN ATOMIC and CASE open and END closes.
 */
#include "parse/split.h"

#include "parse/scan.h"

typedef struct Splitter {
    const char *text;
    size_t parens;
    SplitBlocks blocks;
} Splitter;

static bool word_is(Str word, const char *keyword)
{
    return str_eq_ascii_nocase(word, str_from(keyword));
}

static char head_letter(Str word)
{
    static const char *const words[] = {"create", "or", "replace", "function", "procedure"};
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (word_is(word, words[i])) {
            return words[i][0];
        }
    }
    return '\0';
}

static bool is_routine(const SplitBlocks *blocks)
{
    const char *h = blocks->head;
    char kind = h[0] == 'c' && h[1] == 'o' && h[2] == 'r' ? h[3] : h[0] == 'c' ? h[1] : '\0';
    return kind == 'f' || kind == 'p';
}

void split_take_word(SplitBlocks *blocks, Str word)
{
    if (blocks->words < SPLIT_HEAD_WORDS) {
        blocks->head[blocks->words++] = head_letter(word);
    }
    if (!is_routine(blocks)) {
        return;
    }
    if (blocks->open > 0 ? word_is(word, "case") : blocks->follows_begin && word_is(word, "atomic")) {
        blocks->open++;
    } else if (blocks->open > 0 && word_is(word, "end")) {
        blocks->open--;
    }
    blocks->follows_begin = word_is(word, "begin");
}

/* True: the token is the semicolon that ends the statement. */
static bool on_operator(Splitter *sp, const ScanToken *t)
{
    switch (sp->text[t->begin]) {
    case '(': sp->parens++; break;
    case ')': sp->parens -= sp->parens > 0; break;
    case ';': return sp->parens == 0 && sp->blocks.open == 0;
    default: break;
    }
    return false;
}

ScanOpen scan_split(const char *text, size_t len, size_t *out_end)
{
    Scanner s = scan_begin(text, len);
    Splitter sp = {.text = text};
    bool any = false;
    for (;; any = true) {
        ScanToken t = scan_next(&s);
        *out_end = s.pos;
        switch (t.kind) {
        case SCAN_END: return sp.parens > 0 ? SCAN_OPEN_PAREN : any ? SCAN_OPEN_STATEMENT : SCAN_OPEN_NOTHING;
        case SCAN_ERROR:
            if (t.open != SCAN_OPEN_NOTHING) {
                return t.open;
            }
            break;
        case SCAN_IDENT:
            if (sp.parens == 0) {
                split_take_word(&sp.blocks, (Str){text + t.begin, t.len});
            }
            break;
        case SCAN_OPERATOR:
            if (on_operator(&sp, &t)) {
                return SCAN_OPEN_NOTHING;
            }
            break;
        default: break;
        }
    }
}
