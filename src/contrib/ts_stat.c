/*
 * contrib/ts_stat.c: ts_stat, which runs a query and counts the lexemes of its vectors in memory.
 */
#include <stdlib.h>

#include "base/map.h"
#include "contrib/contrib_int.h"
#include "session/core.h"
#include "types/search/search.h"
#include "types/srf.h"

enum { PROC_TS_STAT = 3689, PROC_TS_STAT_WEIGHTED = 3690, ARENA_BYTES = 16384 };

typedef struct Count {
    Str word;
    uint32_t documents, entries;
} Count;

typedef struct Counting {
    Ctx *cx;
    unsigned weights; /* a bit for each that counts; 0 = all, and lexemes without positions too */
    Arena words;
    VEC(Count) counts;
    U64Map places; /* in `counts`, by a word's hash, or by the next free key behind that */
} Counting;

static Status count_word(Counting *c, Str word, uint32_t entries)
{
    uint64_t key = ts_hash_bytes(0, word) >> 1, place = 0;
    for (; u64map_get(&c->places, key, &place); key++) {
        if (str_eq(c->counts.v[place].word, word)) {
            c->counts.v[place].documents++;
            c->counts.v[place].entries += entries;
            return ST_OK;
        }
    }
    const Count first = {{arena_strndup(&c->words, word.p, word.len), word.len}, 1, entries};
    return first.word.p != NULL && u64map_put(&c->places, key, c->counts.n) && VEC_PUSH(&c->counts, first)
               ? ST_OK
               : ctx_nomem(c->cx, word.len);
}

static Status count_vector(Counting *c, Str vector)
{
    for (uint32_t i = 0; i < ts_count(vector); i++) {
        const TsEntry e = ts_entry(vector, i);
        uint32_t entries = c->weights == 0 && e.n_positions == 0;
        for (uint32_t k = 0; k < e.n_positions; k++) {
            entries += c->weights == 0 || (c->weights >> ts_weight(&e, k) & 1) != 0;
        }
        TRY(entries > 0 ? count_word(c, e.lexeme, entries) : ST_OK);
    }
    return ctx_poll(c->cx);
}

static Status count_rows(void *arg, const LogicalColumns *columns, const Chunk *chunk)
{
    (void)columns;
    for (uint32_t i = 0; i < chunk_rows(chunk); i++) {
        const uint32_t row = sel_row(chunk->sel, i);
        TRY(vec_is_null(&chunk->columns[0], row) ? ST_OK
                                                 : count_vector(arg, strview_str(vec_at(&chunk->columns[0], row))));
    }
    return ST_OK;
}

static Status check_columns(void *arg, const LogicalColumns *columns)
{
    const Counting *c = arg;
    return columns != NULL && columns->n == 1 && columns->v[0].type.oid == OID_TSVECTOR
               ? ST_OK
               : err_set(c->cx->err, ST_INVALID_PARAMETER_VALUE, "ts_stat query must return one tsvector column");
}

/* PostgreSQL's order. */
static int descending(const void *a, const void *b)
{
    return str_cmp(((const Count *)b)->word, ((const Count *)a)->word);
}

static Status count_and_return(FnCtx *fx, SrfState *state, Str query, Counting *c)
{
    const RowSink sink = {.begin = check_columns, .take = count_rows, .arg = c};
    Session *s = fx->cx->session;
    Frame *f = NULL;
    TRY(native_frame(fx, "ts_stat", &f));
    TRY(frame_pop(f, native_query(s, f, query, &sink)));
    if (c->counts.n > 0) {
        qsort(c->counts.v, c->counts.n, sizeof(Count), descending);
    }
    for (size_t i = 0; i < c->counts.n; i++) {
        const Count *count = &c->counts.v[i];
        const StrView word = strview_make(count->word.p, (uint32_t)count->word.len);
        TRY(srf_add(fx, state, (const void *[]){&word, &count->documents, &count->entries}));
    }
    return ST_OK;
}

static Status ts_stat(FnCtx *fx, SrfState *state, const void *const *values)
{
    const Str letters = srf_call_of(state)->nargs > 1 ? strview_str(values[1]) : STR_LIT("");
    Counting c = {.cx = fx->cx, .counts.budget = fx->cx->budget};
    for (size_t i = 0; i < letters.len; i++) {
        const int weight = ts_weight_of_letter(letters.p[i]);
        c.weights |= weight >= 0 ? 1U << weight : 0;
    }
    arena_init(&c.words, fx->cx->budget, ARENA_BYTES);
    u64map_init(&c.places, fx->cx->budget);
    const Status st = count_and_return(fx, state, strview_str(values[0]), &c);
    u64map_done(&c.places);
    VEC_DONE(&c.counts);
    arena_done(&c.words);
    return st;
}

static Status register_sql(Ctx *cx, Engine *e)
{
    enum { USES = FN_READS_STORAGE | FN_READS_SESSION | FN_HAS_EFFECTS }; /* the query may call anything */
    static const SrfDef functions[] = {
        {.fn = PROC_TS_STAT, .rows = ts_stat, .flags = USES, .since_format = 5},
        {.fn = PROC_TS_STAT_WEIGHTED, .rows = ts_stat, .flags = USES, .since_format = 5}};
    (void)cx;
    registry_add_srfs(parts_registry(e), functions, ARRAY_LEN(functions));
    return ST_OK;
}

const EnginePart TS_STAT_PART = {.steps[STEP_REGISTER] = register_sql};
