/*
 * parse/bridge.c: calls libpg_query's raw_parser. Only this file, tokens.c, which feeds it, and convert.c and
 * convert_enums.c, which turn its tree into ours, see PostgreSQL.
 *
 * The parser reports errors by siglongjmp. The jump stays inside run_parser: it ends the library's frames only, and
 * nothing of ours is owned across it.
 */
#include <postgres.h>

#include <mb/pg_wchar.h>
#include <nodes/parsenodes.h>
#include <nodes/pg_list.h>
#include <parser/parser.h>
#include <utils/memutils.h>

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/guard.h"
#include "os/thread.h"
#include "parse/convert_int.h"
#include "parse/parse_int.h"
#include "parse/scan.h"
#include "parse/tokens.h"

/* The thread's parser. */

/*
 * Per-thread by the library's design. The key's only use is its destructor: it ends the parser of a thread that ends.
 * There is one per process, made at the first parse.
 */
static pthread_once_t end_key_once = PTHREAD_ONCE_INIT;
static pthread_key_t end_key;
static bool end_key_made;

static void thread_end(void *unused)
{
    (void)unused;
    parse_thread_done();
}

static void make_end_key(void)
{
    end_key_made = pthread_key_create(&end_key, thread_end) == 0;
}

enum { BLOCK_BYTES_MAX = 1024 * 1024 }; /* The unused end of the last block is charged too. */

/* NULL: out of memory; the library's error is dropped. */
static MemoryContext new_context(void)
{
    sigjmp_buf jump;
    MemoryContext context = NULL;
    if (sigsetjmp(jump, 0) == 0) {
        PG_exception_stack = &jump;
        context = AllocSetContextCreateInternal(TopMemoryContext, "parse", ALLOCSET_DEFAULT_MINSIZE,
                                                ALLOCSET_DEFAULT_INITSIZE, BLOCK_BYTES_MAX);
        PG_exception_stack = NULL;
        return context;
    }
    PG_exception_stack = NULL;
    FlushErrorState();
    return NULL;
}

/* A deleted context of the default size goes to a list of the library's, from which the next one is taken. */
static void delete_context(MemoryContext context)
{
    CurrentMemoryContext = TopMemoryContext;
    MemoryContextDelete(context);
}

STATUS parse_thread_init(Error *err)
{
    if (TopMemoryContext != NULL) {
        return ST_OK;
    }
    (void)pthread_once(&end_key_once, make_end_key);
    /* The library exits the process when its first blocks cannot be had, so they are asked for beforehand. */
    void *probe = malloc(64 * 1024);
    free(probe);
    if (probe == NULL || !end_key_made || pthread_setspecific(end_key, &end_key) != 0) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    MemoryContextInit();
    SetDatabaseEncoding(PG_UTF8);
    /* Between parses the list holds exactly one context: parse_thread_done counts on it. */
    MemoryContext first = new_context();
    if (first == NULL) {
        MemoryContextDelete(TopMemoryContext);
        TopMemoryContext = NULL;
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    delete_context(first);
    return ST_OK;
}

/*
 * The list of deleted contexts would be lost with the thread. It holds the parse context and, once deleted, the top
 * one; creating two takes them back, each now a single block that came from malloc.
 */
void parse_thread_done(void)
{
    if (TopMemoryContext == NULL) {
        return;
    }
    MemoryContextDelete(TopMemoryContext);
    TopMemoryContext = NULL;
    CurrentMemoryContext = NULL;
    MemoryContext listed[2];
    for (int i = 0; i < 2; i++) {
        listed[i] = AllocSetContextCreateInternal(NULL, "parse", ALLOCSET_DEFAULT_SIZES);
    }
    for (int i = 0; i < 2; i++) {
        free(listed[i]);
    }
    (void)pthread_setspecific(end_key, NULL);
}

/* Errors and warnings. */

typedef struct ParserCall {
    const ParseEnv *env;
    const char *text; /* what the parser reads */
    size_t len;
    const ShortText *shortened; /* NULL: that is the original text */
    TokenFilter filter;
    MemoryContext context;
    Budget *budget;
    size_t charged_bytes;
    size_t refused_bytes; /* the charge that has ended the parser; 0 = none */
    sigjmp_buf jump;
} ParserCall;

static Status status_of_sqlstate(const char *sqlstate)
{
    for (int st = ST_OK + 1; st < STATUS_COUNT; st++) {
        /* XX000 stands in the table for outcomes that are no errors, too. */
        if (strcmp(status_sqlstate((Status)st), sqlstate) == 0 && strcmp(sqlstate, "XX000") != 0) {
            return (Status)st;
        }
    }
    return ST_INTERNAL;
}

static void unpack_sqlstate(int packed, char out[6])
{
    for (int i = 0; i < 5; i++, packed >>= 6) {
        out[i] = PGUNSIXBIT(packed);
    }
    out[5] = '\0';
}

/* "$1abc": the library's scanner has read only the parameter, and quotes that much. PostgreSQL quotes the whole token. */
static bool junk_token(const ParserCall *call, const ErrorData *e, Str *out)
{
    if (e->message == NULL || e->cursorpos <= 0 || strstr(e->message, "trailing junk after parameter") != e->message) {
        return false;
    }
    Scanner s = scan_begin(call->text, call->len);
    s.pos = utf8_prefix_bytes(call->text, call->len, (size_t)e->cursorpos - 1);
    ScanToken t = scan_next(&s);
    *out = (Str){call->text + t.begin, t.len};
    return true;
}

/* The parser counts characters from 1, in the text that it has read. */
static int original_position(const ParserCall *call, int position)
{
    const ShortText *s = call->shortened;
    if (s == NULL) {
        return position;
    }
    const size_t offset = short_text_offset(s, utf8_prefix_bytes(call->text, call->len, (size_t)position - 1));
    return parse_position(s->original.p, s->original.len, (int)(offset < s->original.len ? offset : s->original.len));
}

static Status copy_error(const ParserCall *call, const ErrorData *e, Error *err)
{
    char sqlstate[6];
    unpack_sqlstate(e->sqlerrcode, sqlstate);
    Status st = status_of_sqlstate(sqlstate);
    Str junk;
    if (call->shortened != NULL && e->message != NULL) {
        short_text_clean_message(e->message);
    }
    if (junk_token(call, e, &junk)) {
        (void)err_set(err, st, "trailing junk after parameter at or near \"%.*s\"", (int)junk.len, junk.p);
    } else {
        (void)err_set(err, st, "%s", e->message != NULL ? e->message : "syntax error");
    }
    if (err != NULL && err->status == st) {
        memcpy(err->sqlstate, sqlstate, sizeof sqlstate);
    }
    if (e->detail != NULL) {
        err_detail(err, "%s", e->detail);
    }
    if (e->hint != NULL) {
        err_hint(err, "%s", e->hint);
    }
    if (e->cursorpos > 0) {
        err_position(err, original_position(call, e->cursorpos));
    }
    return st;
}

/* Called by the library for each report that it does not drop; what is no error goes to the notice callback. */
static void on_report(void *arg)
{
    ParserCall *call = arg;
    if (call->env == NULL || call->env->notice == NULL) {
        return;
    }
    MemoryContext saved = CurrentMemoryContext;
    CurrentMemoryContext = call->context;
    const ErrorData *e = CopyErrorData();
    CurrentMemoryContext = saved;
    if (e->elevel >= NOTICE && e->elevel < ERROR) {
        Error notice;
        err_clear(&notice);
        (void)copy_error(call, e, &notice);
        call->env->notice(call->env->owner, e->elevel >= WARNING ? PARSE_WARNING : PARSE_NOTICE, &notice);
    }
}

/* Fetches the error that the library raised; when even that runs out of memory, the answer is just 53200. */
static Status fetch_error(ParserCall *call, Error *err)
{
    Status st;
    if (sigsetjmp(call->jump, 0) == 0) {
        PG_exception_stack = &call->jump;
        CurrentMemoryContext = call->context;
        st = copy_error(call, CopyErrorData(), err);
    } else {
        st = err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    PG_exception_stack = NULL;
    CurrentMemoryContext = call->context;
    FlushErrorState();
    return st;
}

/*
 * P3. The charge follows the most that the context has held, so freed blocks need no hook. A refusal jumps, because on
 * NULL the library would print its contexts to stderr. No block is half linked when it asks for memory.
 */
static void charge_block(size_t bytes)
{
    const ErrorContextCallback *reports = error_context_stack;
    while (reports != NULL && reports->callback != on_report) {
        reports = reports->previous;
    }
    ParserCall *call = reports != NULL ? reports->arg : NULL;
    if (call == NULL || call->context->mem_allocated + bytes <= call->charged_bytes) {
        return;
    }
    const size_t further = call->context->mem_allocated + bytes - call->charged_bytes;
    guard_release(); /* Nobody waits for the parser, so it needs no credit (BudgetRelief). */
    const bool is_charged = budget_charge(call->budget, further);
    guard_hold();
    if (!is_charged) {
        call->refused_bytes = further;
        siglongjmp(call->jump, 1);
    }
    call->charged_bytes += further;
}

void *bridge_malloc(size_t bytes)
{
    charge_block(bytes);
    return malloc(bytes);
}

void *bridge_realloc(void *block, size_t bytes)
{
    charge_block(bytes);
    return realloc(block, bytes);
}

static RawParseMode raw_mode(BridgeMode mode)
{
    switch (mode) {
    case BRIDGE_STATEMENTS: return RAW_PARSE_DEFAULT;
    case BRIDGE_EXPR: return RAW_PARSE_PLPGSQL_EXPR;
    case BRIDGE_TYPE_NAME: return RAW_PARSE_TYPE_NAME;
    }
    UNREACHABLE();
}

/*
 * Runs the parser in call->context. Nothing here changes between sigsetjmp and the jump but through *call and *out_tree,
 * so no local needs to be volatile.
 */
static Status run_parser(ParserCall *call, BridgeMode mode, Error *err, List **out_tree)
{
    ErrorContextCallback reports = {.previous = NULL, .callback = on_report, .arg = call};
    CurrentMemoryContext = call->context;
    error_context_stack = &reports;
    tokens_set_filter(&call->filter);
    Status st = ST_OK;
    if (sigsetjmp(call->jump, 0) == 0) {
        PG_exception_stack = &call->jump;
        *out_tree = raw_parser(call->text, raw_mode(mode));
    } else if (call->refused_bytes > 0) {
        CurrentMemoryContext = call->context;
        FlushErrorState(); /* It may have been writing a report. */
        st = ST_OUT_OF_MEMORY;
    } else {
        error_context_stack = NULL;
        st = fetch_error(call, err);
    }
    PG_exception_stack = NULL;
    error_context_stack = NULL;
    tokens_set_filter(NULL);
    return st;
}

/* After a syntax error: the newer keywords may be meant as names. If that fails too, the attempt that got further tells why. */
static Status run_with_names(ParserCall *call, BridgeMode mode, Error *err, List **out_tree)
{
    Error second;
    err_clear(&second);
    delete_context(call->context);
    call->context = new_context();
    ASSERT(call->context != NULL); /* P4 */
    call->filter.as_names = true;
    const Status st = run_parser(call, mode, &second, out_tree);
    if (st != ST_OK && second.position <= err->position) {
        return ST_SYNTAX_ERROR;
    }
    err_copy(err, &second);
    return st;
}

/* Overwrites the comments between the parts of a continued string constant with spaces. */
static void blank_comments_between_parts(char *token, size_t len)
{
    const bool has_escapes = (token[0] | 0x20) == 'e';
    bool in_quotes = false, in_comment = false;
    for (size_t i = 0; i < len; i++) {
        if (in_quotes && has_escapes && token[i] == '\\') {
            i++;
        } else if (!in_quotes && (in_comment || token[i] == '-')) {
            in_comment = token[i] != '\n' && token[i] != '\r';
            if (in_comment) {
                token[i] = ' ';
            }
        } else if (token[i] == '\'') {
            in_quotes = !in_quotes;
        }
    }
}

/*
 * The library's scanner ends a string constant at a comment, where PostgreSQL's continues it on the next line. If
 * *io_text has a continued constant and a comment, it becomes a copy of the same length that both read alike.
 */
static Status join_continued_strings(Ctx *cx, Str *io_text)
{
    char *copy = NULL;
    if (strstr(io_text->p, "--") == NULL) {
        return ST_OK;
    }
    Scanner s = scan_begin(io_text->p, io_text->len);
    for (ScanToken t = scan_next(&s); t.kind != SCAN_END; t = scan_next(&s)) {
        if (!t.continued) {
            continue;
        }
        if (copy == NULL && (copy = arena_strndup(cx->arena, s.text, s.len)) == NULL) {
            return ctx_nomem(cx, s.len);
        }
        blank_comments_between_parts(copy + t.begin, t.len);
        io_text->p = copy;
    }
    return ST_OK;
}

STATUS bridge_parse(const ParseEnv *env, Ctx *cx, BridgeMode mode, const char *text, size_t len,
                    const ShortText *shortened, AstStmtList **out_stmts, size_t *out_parser_bytes)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    Status st = parse_thread_init(cx->err);
    if (st != ST_OK) {
        return st;
    }
    Str read = shortened != NULL ? strbuf_str(&shortened->text) : (Str){text, len};
    st = join_continued_strings(cx, &read);
    if (st != ST_OK) {
        return st;
    }
    ParserCall call = {.env = env, .text = read.p, .len = read.len, .shortened = shortened, .context = new_context()};
    if (call.context == NULL) {
        return err_set(cx->err, ST_OUT_OF_MEMORY, NULL);
    }
    call.filter.text = read.p;
    call.filter.len = read.len;
    call.budget = cx->budget;
    List *tree = NULL;
    guard_hold(); /* the library's frames lie below on_report */
    st = run_parser(&call, mode, cx->err, &tree);
    if (UNLIKELY(st == ST_SYNTAX_ERROR) && call.filter.met_new_keyword) {
        st = run_with_names(&call, mode, cx->err, &tree);
    }
    guard_release();
    if (UNLIKELY(call.refused_bytes > 0)) {
        err_clear(cx->err);
        st = ctx_nomem(cx, call.refused_bytes);
    }
    if (st == ST_OK) {
        st = GUARDED(cx, convert_statements(cx, tree, text, len, shortened, env != NULL && env->stored, out_stmts));
    }
    if (out_parser_bytes != NULL) {
        *out_parser_bytes = call.context->mem_allocated;
    }
    delete_context(call.context);
    if (call.charged_bytes > 0) {
        budget_release(cx->budget, call.charged_bytes);
    }
    return st;
}
