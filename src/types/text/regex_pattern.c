/*
 * types/text/regex_pattern.c: compiles a regular expression, and owns its memory.
 *
 * A pattern whose translation is beyond doubt is compiled only by PCRE2 at first, which takes a fraction of the time that
 * PostgreSQL's engine needs. Every other pattern goes to that engine, which also reports what is wrong with it.
 */
#include "base/rng.h"
#include "base/try.h"
#include "os/thread.h"
#include "types/text/collator.h"
#include "types/text/regex_int.h"

/* ---- memory ---- */

enum { BLOCK_HEAD = 16 }; /* holds the size, which the engines do not tell when they free */

void *regex_block_new(size_t bytes, void *memory)
{
    RegexMemory *m = memory;
    char *head = bytes <= SIZE_MAX - BLOCK_HEAD ? mem_alloc(m->budget, BLOCK_HEAD + bytes) : NULL;
    if (head == NULL) {
        return NULL;
    }
    m->bytes += BLOCK_HEAD + bytes;
    memcpy(head, &bytes, sizeof bytes);
    return head + BLOCK_HEAD;
}

static size_t block_size(const void *block)
{
    size_t bytes = 0;
    memcpy(&bytes, (const char *)block - BLOCK_HEAD, sizeof bytes);
    return bytes;
}

void regex_block_free(void *block, void *memory)
{
    RegexMemory *m = memory;
    if (block != NULL) {
        const size_t bytes = BLOCK_HEAD + block_size(block);
        ASSERT(bytes <= m->bytes);
        m->bytes -= bytes;
        mem_free(m->budget, (char *)block - BLOCK_HEAD, bytes);
    }
}

void *regex_block_resize(void *block, size_t bytes, RegexMemory *memory)
{
    void *resized = regex_block_new(bytes, memory);
    if (resized != NULL && block != NULL) {
        const size_t had = block_size(block);
        memcpy(resized, block, had < bytes ? had : bytes);
        regex_block_free(block, memory);
    }
    return resized;
}

bool regex_pattern_move(RegexPattern *p, Budget *to)
{
    if (!budget_charge(to, p->memory.bytes)) {
        return false;
    }
    budget_release(p->memory.budget, p->memory.bytes);
    p->memory.budget = to;
    return true;
}

void regex_pattern_free(RegexPattern *p)
{
    if (p == NULL) {
        return;
    }
    const size_t own_bytes = sizeof *p + p->source_len;
    spencer_free(p->spencer);
    pcre2_code_free(p->direct.code);
    pcre2_code_free(p->watched.code);
    pcre2_code_free(p->ending.code);
    pcre2_general_context_free(p->allocator);
    regex_block_free(p->text, &p->memory);
    budget_release(p->memory.budget, p->memory.bytes - own_bytes); /* The rest was charged for machine code. */
    mem_free(p->memory.budget, p, own_bytes);
}

/* ---- PCRE2's code ---- */

/* PCRE2's compilers recurse for each level of parentheses, and do not look at the stack. */
static bool has_stack_to_compile(const RegexPattern *p)
{
    enum { BYTES_PER_LEVEL = 2048, LEVELS_MAX = 256 }; /* PCRE2 refuses deeper ones before it recurses. */
    const size_t levels = p->translation.depth_max < LEVELS_MAX ? p->translation.depth_max : LEVELS_MAX;
    return os_stack_ok(OS_STACK_RESERVE / 2 + levels * BYTES_PER_LEVEL);
}

Status regex_compile_code(Ctx *cx, RegexPattern *p, Str text, uint32_t options, RegexCode *out)
{
    enum { JIT_STEPS = 1024, JIT_STEPS_PER_BYTE = 16 }; /* A step is the time that the interpreter takes for a byte. */
    int error = PCRE2_ERROR_HEAP_FAILED;
    PCRE2_SIZE at = 0;
    ASSERT(out->code == NULL);
    if (!has_stack_to_compile(p)) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    pcre2_compile_context *context = pcre2_compile_context_create(p->allocator);
    if (context != NULL) {
        out->code = pcre2_compile((PCRE2_SPTR)text.p, text.len, options, &error, &at, context);
        pcre2_compile_context_free(context);
    }
    if (out->code != NULL) {
        (void)pcre2_pattern_info(out->code, PCRE2_INFO_SIZE, &out->bytes);
        out->steps_until_jit = JIT_STEPS + JIT_STEPS_PER_BYTE * out->bytes;
        if (p->translation
                .is_doubtful) { /* The database holds the answers of machine code, so its first run gets that. */
            out->steps_until_jit = 1;
        }
    } else if (error == PCRE2_ERROR_HEAP_FAILED) {
        return ctx_nomem(cx, text.len);
    } else {
        out->is_too_large = true;
    }
    return ctx_work(cx, WORK_NODE * (text.len + 16));
}

/* PCRE2 maps machine code by itself, so an estimate is charged first. Without the memory, the interpreter goes on. */
void regex_make_machine_code(RegexPattern *p, RegexCode *code)
{
    enum { ESTIMATE_PER_BYTE = 32 };
    const size_t estimate = ESTIMATE_PER_BYTE * code->bytes;
    Budget *budget = p->memory.budget;
    size_t bytes = 0;
    ASSERT(code->code != NULL && !code->is_machine_code);
    if (!has_stack_to_compile(p) || !budget_charge(budget, estimate)) {
        return;
    }
    code->steps_until_jit = 0;
    code->is_machine_code = pcre2_jit_compile(code->code, PCRE2_JIT_COMPLETE) == 0;
    (void)pcre2_pattern_info(code->code, PCRE2_INFO_JITSIZE, &bytes);
    if (bytes < estimate) {
        budget_release(budget, estimate - bytes);
    } else if (!budget_charge(budget, bytes - estimate)) {
        bytes = estimate;
    }
    p->memory.bytes += bytes;
}

static uint32_t options_of(const RegexPattern *p, const RegexFlags *f)
{
    uint32_t options = PCRE2_UTF | PCRE2_NO_UTF_CHECK;
    if (f->casing != CASING_ASCII) {
        options |= PCRE2_UCP | (f->nocase ? PCRE2_CASELESS : 0);
    }
    if (p->translation.prefers_shortest) { /* A possessive item would hide the shorter matches from the DFA. */
        options |= PCRE2_NO_AUTO_POSSESS;
    }
    if (!f->is_earlier && regex_misleads_shortcuts((Str){p->source, p->source_len})) {
        options |= PCRE2_NO_START_OPTIMIZE;
    }
    options |= f->stops ? 0 : PCRE2_DOTALL;
    return options | (f->anchors ? PCRE2_MULTILINE | PCRE2_ALT_CIRCUMFLEX : PCRE2_DOLLAR_ENDONLY);
}

/* Keeps the translation, from which the forms with callouts are compiled later. */
static Status compile_translation(Ctx *cx, RegexPattern *p, Str text)
{
    uint32_t last_reference = 0, all_options = 0;
    p->allocator = pcre2_general_context_create(regex_block_new, regex_block_free, &p->memory);
    p->text = regex_block_new(text.len, &p->memory);
    if (p->allocator == NULL || p->text == NULL) {
        return ctx_nomem(cx, text.len);
    }
    if (text.len > 0) {
        memcpy(p->text, text.p, text.len);
    }
    p->text_len = text.len;
    text.p = p->text;
    TRY(regex_compile_code(cx, p, text, p->options, &p->direct));
    if (p->direct.code == NULL) {
        regex_block_free(p->text, &p->memory);
        p->text = NULL;
        return ST_OK;
    }
    (void)pcre2_pattern_info(p->direct.code, PCRE2_INFO_CAPTURECOUNT, &p->n_groups);
    (void)pcre2_pattern_info(p->direct.code, PCRE2_INFO_BACKREFMAX, &last_reference);
    (void)pcre2_pattern_info(p->direct.code, PCRE2_INFO_ALLOPTIONS, &all_options);
    p->has_back_references = last_reference > 0;
    p->is_anchored = (all_options & PCRE2_ANCHORED) != 0;
    p->is_plain = regex_is_plain(text);
    return ST_OK;
}

/* Leaves p->direct.code NULL if PCRE2 cannot or must not run the pattern. */
static Status compile_for_pcre(Ctx *cx, RegexPattern *p, StrBuf *text)
{
    enum { SOURCE_BYTES_MAX = 1 << 20 }; /* PCRE2 cannot be interrupted, and has room for far less. */
    RegexFlags flags = p->flags;
    if (p->source_len > SOURCE_BYTES_MAX) {
        return ST_OK;
    }
    const bool is_translated = regex_translate((Str){p->source, p->source_len}, &flags, text, &p->translation);
    if (text->failed) {
        return ctx_nomem(cx, p->source_len);
    }
    if (!is_translated || (p->translation.is_doubtful && flags.has_postgres_regex)) {
        return ST_OK;
    }
    p->options = options_of(p, &flags);
    return compile_translation(cx, p, strbuf_str(text));
}

/* ---- patterns ---- */

uint64_t regex_hash(Str source, const RegexFlags *flags)
{
    uint64_t hash = (uint64_t)source.len << 2 | (uint64_t)flags->nocase << 1 | flags->whole;
    size_t at = 0;
    for (; source.len - at >= sizeof hash; at += sizeof hash) {
        hash = mix64(hash) ^ load_u64(source.p + at);
    }
    return mix64(mix64(hash) ^ load_few(source.p + at, source.len - at));
}

Status regex_pattern_new(Ctx *cx, Budget *budget, Str source, const RegexFlags *flags, RegexPattern **out_pattern)
{
    const size_t bytes = sizeof(RegexPattern) + source.len;
    RegexPattern *p = mem_alloc(budget, bytes);
    StrBuf text;
    if (p == NULL) {
        return ctx_nomem(cx, bytes);
    }
    *p = (RegexPattern){
        .memory = {budget, bytes}, .hash = regex_hash(source, flags), .flags = *flags, .source_len = source.len};
    if (source.len > 0) {
        memcpy(p->source, source.p, source.len);
    }
    strbuf_init(&text, budget);
    Status st = compile_for_pcre(cx, p, &text);
    strbuf_done(&text);
    if (st == ST_OK && p->direct.code == NULL) {
        st = regex_spencer_compile(cx, p);
    }
    if (st != ST_OK) {
        regex_pattern_free(p);
        return st;
    }
    *out_pattern = p;
    return ST_OK;
}
