/*
 * session/plan_cache/explained_text.c: finds the cached statement that would run in place of the query of an EXPLAIN.
 *
 * A text that comes again runs with a cached plan whose estimates are near those for its literals, but not equal to them. That plan
 * can differ from a new one, and EXPLAIN must show the one that runs.
 */
#include "parse/scan.h"
#include "session/core.h"

static bool is_word(Str text, ScanToken token, const char *word)
{
    return token.kind == SCAN_IDENT && token.len == strlen(word) &&
           strncasecmp(text.p + token.begin, word, token.len) == 0;
}

static bool is_sign(Str text, ScanToken token, char sign)
{
    return token.kind == SCAN_OPERATOR && token.len == 1 && text.p[token.begin] == sign;
}

/* Returns what follows the word EXPLAIN and its options in `text`. It is empty if the options have no end. */
static Str query_of(Str text, bool has_options)
{
    Scanner scanner = scan_begin(text.p, text.len);
    (void)scan_next(&scanner);
    ScanToken token = scan_next(&scanner);
    if (has_options && is_sign(text, token, '(')) {
        while (token.kind != SCAN_END && !is_sign(text, token, ')')) {
            token = scan_next(&scanner);
        }
        token = scan_next(&scanner);
    }
    while (is_word(text, token, "analyze") || is_word(text, token, "analyse") || is_word(text, token, "verbose")) {
        token = scan_next(&scanner);
    }
    return token.kind != SCAN_END ? (Str){text.p + token.begin, text.len - token.begin} : (Str){0};
}

Status explained_text_find(Session *s, const Statement *explain, Arena *arena, Source **out_source,
                           SessionValue **out_values)
{
    const AstExplainStmt *tree = AST_CAST(explain->tree, ExplainStmt, EXPLAIN_STMT);
    Source *source = NULL;
    *out_source = NULL;
    if (explain->source->n != 1 || explain->n_params > 0 || s->own->frame->parent != NULL) {
        return ST_OK;
    }
    const Str query = query_of(explain->source->text, tree->options.count > 0);
    if (query.len > 0) {
        TRY(source_find_cached(s, query, arena, &source, out_values));
    }
    const Plan *plan = source != NULL ? source->statements->plan : NULL;
    /* Without guards, no estimate that matters depends on the literals, or a new plan is made where it does. */
    if (plan != NULL && plan->physical->guards != NULL && !plan->has_folded_routine) {
        *out_source = source_hold(source);
    }
    return ST_OK;
}
