/*
 * monitor/samples/sample_file.c: a file is a FileHead, its Samples and their texts, all as they lie in memory.
 */
#include "monitor/samples/sample_file.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/try.h"

static const uint64_t MAGIC = UINT64_C(0x314c504d53424452); /* "RDBSMPL1" */

enum { WHOLE_TEXTS_BYTES = 240 * 1024, CUT_TEXT_BYTES = 100, HEAD_AND_SEAL_BYTES_MAX = 1024 };

typedef struct FileHead {
    uint64_t checksum; /* XXH3 of all that follows it */
    uint64_t magic, number, n_samples;
} FileHead;

STATIC_ASSERT(sizeof(FileHead) == 32 && sizeof(Sample) == 2288, "another layout needs another MAGIC");
STATIC_ASSERT(HEAD_AND_SEAL_BYTES_MAX + WHOLE_TEXTS_BYTES +
                      SAMPLES_PER_FILE * (sizeof(Sample) + (size_t)TOP_STATEMENTS * CUT_TEXT_BYTES) <=
                  SAMPLE_SLOT_BYTES_MAX,
              "H1");

void sample_file_init(SampleFile *f, Budget *budget)
{
    *f = (SampleFile){.samples.budget = budget};
    strbuf_init(&f->texts, budget);
}

void sample_file_done(SampleFile *f)
{
    VEC_DONE(&f->samples);
    strbuf_done(&f->texts);
}

static void empty(SampleFile *f)
{
    f->samples.n = 0;
    strbuf_reset(&f->texts);
}

static SampledStatement add_statement(StrBuf *texts, const StatementRow *row)
{
    const Str text = row->text;
    const char *known = texts->len > 0 ? memmem(texts->p, texts->len, text.p, text.len) : NULL;
    const bool fits = known != NULL || texts->len + text.len <= WHOLE_TEXTS_BYTES;
    const size_t len = fits ? text.len : utf8_clip(text.p, text.len, CUT_TEXT_BYTES);
    SampledStatement added = {.key = row->key,
                              .calls = row->sums.executions.n,
                              .total_us = row->sums.executions.total_us,
                              .max_us = row->sums.executions.max_us,
                              .rows = row->sums.rows,
                              .text_at = (uint32_t)(known != NULL ? (size_t)(known - texts->p) : texts->len),
                              .text_len = (uint16_t)len,
                              .is_cut = len < text.len};
    memcpy(added.counts, row->sums.counts, sizeof added.counts);
    if (known == NULL) {
        strbuf_append(texts, text.p, len);
    }
    return added;
}

Status sample_file_add(Ctx *cx, SampleFile *f, const Sample *sample, StatementRows top)
{
    ASSERT(top.n <= TOP_STATEMENTS && sample->n_statements == 0);
    if (f->samples.n == SAMPLES_PER_FILE || f->texts.failed) {
        f->number++;
        empty(f);
    }
    Sample added = *sample;
    for (size_t i = 0; i < top.n; i++) {
        added.statements[added.n_statements++] = add_statement(&f->texts, &top.v[i]);
    }
    return !f->texts.failed && VEC_PUSH(&f->samples, added) ? ST_OK : ctx_nomem(cx, sizeof added);
}

static uint64_t checksum_of(Str bytes)
{
    return XXH3_64bits(bytes.p + sizeof(uint64_t), bytes.len - sizeof(uint64_t));
}

Status sample_file_write(Ctx *cx, Store *store, const SampleFile *f)
{
    const FileHead head = {.magic = MAGIC, .number = f->number, .n_samples = f->samples.n};
    StrBuf bytes;
    strbuf_init(&bytes, f->samples.budget);
    strbuf_append(&bytes, &head, sizeof head);
    strbuf_append(&bytes, f->samples.v, f->samples.n * sizeof(Sample));
    strbuf_append(&bytes, f->texts.p, f->texts.len);
    if (!bytes.failed) {
        store_u64(bytes.p, checksum_of(strbuf_str(&bytes)));
    }
    const Status st = sample_slot_write(cx, store, (uint32_t)(f->number % SAMPLE_SLOTS), &bytes);
    strbuf_done(&bytes);
    return st;
}

static bool is_in_bounds(const SampleFile *f, const Sample *sample)
{
    bool is = sample->n_statements <= TOP_STATEMENTS;
    for (uint32_t i = 0; is && i < sample->n_statements; i++) {
        is = (size_t)sample->statements[i].text_at + sample->statements[i].text_len <= f->texts.len;
    }
    return is;
}

static Status damaged(Ctx *cx, uint32_t slot)
{
    return err_set(cx->err, ST_CORRUPTED, "file \"" SAMPLE_DIRECTORY "/%u\" is damaged", slot);
}

static Status decode(Ctx *cx, uint32_t slot, Str bytes, SampleFile *f)
{
    FileHead head = {0};
    if (bytes.len >= sizeof head) {
        memcpy(&head, bytes.p, sizeof head);
    }
    const size_t texts_at = sizeof head + head.n_samples * sizeof(Sample);
    if (head.magic != MAGIC || head.checksum != checksum_of(bytes) || head.number % SAMPLE_SLOTS != slot ||
        head.n_samples > SAMPLES_PER_FILE || texts_at > bytes.len) {
        return damaged(cx, slot);
    }
    strbuf_append(&f->texts, bytes.p + texts_at, bytes.len - texts_at);
    if (f->texts.failed || !VEC_RESERVE(&f->samples, head.n_samples)) {
        return ctx_nomem(cx, bytes.len);
    }
    for (size_t i = 0; i < head.n_samples; i++) {
        memcpy(&f->samples.v[i], bytes.p + sizeof head + i * sizeof(Sample), sizeof(Sample));
        if (!is_in_bounds(f, &f->samples.v[i])) {
            return damaged(cx, slot);
        }
    }
    f->number = head.number;
    f->samples.n = head.n_samples;
    return ST_OK;
}

Status sample_file_read(Ctx *cx, Store *store, uint32_t slot, SampleFile *f)
{
    StrBuf bytes;
    strbuf_init(&bytes, f->samples.budget);
    empty(f);
    Status st = sample_slot_read(cx, store, slot, &bytes);
    if (st == ST_OK) {
        st = decode(cx, slot, strbuf_str(&bytes), f);
    }
    strbuf_done(&bytes);
    return st;
}
