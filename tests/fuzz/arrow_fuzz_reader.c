/*
 * The reader of record batches: no messages may make it crash or read outside of them.
 *
 * Random bytes hardly ever are a flatbuffer. So the first three bytes choose a field, whose schema and a batch of it
 * are written; the rest of the input is laid over the batch's body, its header and the schema by exclusive or.
 */
#include <stdlib.h>

#include "arrow/message.h"
#include "arrow/reader.h"

enum { ROWS = 3, ROWS_READ_MAX = 64 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_messages(const uint8_t *choice, StrBuf *schema, StrBuf *header, StrBuf *body)
{
    static const char ZEROS[ROWS * 32] = {0};
    const Str zeros = {ZEROS, sizeof ZEROS};
    const ArrowField item = {.name = "item",
                             .kind = (ArrowKind)(choice[0] % (ARROW_UTF8_VIEW + 1)),
                             .width = 1u << (choice[1] & 7) % 6,
                             .unit = choice[1] >> 3 & 3,
                             .is_unsigned = choice[1] >> 5 & 1,
                             .is_utc = choice[1] >> 6 & 1};
    const ArrowKind lists[] = {ARROW_LIST, ARROW_LARGE_LIST, ARROW_FIXED_LIST};
    const ArrowField list = {.name = "v", .kind = lists[choice[2] % 3], .width = 1, .children = &item, .n_children = 1};
    const ArrowBuffers arrays[] = {{ROWS, 1, list.kind == ARROW_FIXED_LIST ? 1 : 2, {STR_LIT("\7"), zeros}},
                                   {ROWS, 1, 3, {STR_LIT("\7"), zeros, STR_LIT("some \"bytes\"")}}};
    const bool is_list = choice[2] >= 128;
    const ArrowBatch batch = {ROWS, &arrays[!is_list], 1u + is_list};
    arrow_put_schema_header(is_list ? &list : &item, 1, schema);
    arrow_put_batch_header(&batch, header);
    arrow_put_body(&batch, body);
}

/* A copy of the exact size, so that the sanitizer sees a read beyond it. */
static Str overlay(const StrBuf *part, Str *io_input)
{
    char *copy = malloc(part->len);
    const size_t n = io_input->len < part->len ? io_input->len : part->len;
    if (copy == NULL) {
        abort();
    }
    for (size_t i = 0; i < part->len; i++) {
        copy[i] = (char)(part->p[i] ^ (i < n ? io_input->p[i] : 0));
    }
    *io_input = (Str){io_input->p + n, io_input->len - n};
    return (Str){copy, part->len};
}

static void read_messages(Ctx *cx, Str schema, Str header, Str body, StrBuf *text)
{
    ArrowReader reader;
    arrow_reader_init(&reader, cx->arena);
    if (arrow_reader_take(&reader, cx, schema, STR_LIT("")) != ST_OK ||
        arrow_reader_take(&reader, cx, header, body) != ST_OK) {
        return;
    }
    for (uint32_t row = 0; row < reader.rows && row < ROWS_READ_MAX; row++) {
        for (uint32_t column = 0; column < reader.n_columns; column++) {
            bool is_null = false;
            strbuf_reset(text);
            (void)!arrow_reader_text(&reader, cx, row, column, text, &is_null);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Budget budget;
    Arena arena;
    Error err;
    Ctx cx;
    StrBuf parts[3]; /* body, header, schema */
    Str messages[ARRAY_LEN(parts)];
    if (size < 3) {
        return 0;
    }
    budget_init(&budget, "fuzz", NULL, 1 << 20, 0);
    arena_init(&arena, &budget, 4096);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, &arena);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        strbuf_init(&parts[i], &budget);
    }
    write_messages(data, &parts[2], &parts[1], &parts[0]);
    Str input = {(const char *)data + 3, size - 3};
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        messages[i] = overlay(&parts[i], &input);
    }
    read_messages(&cx, messages[2], messages[1], messages[0], &parts[0]);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        free((void *)messages[i].p);
        strbuf_done(&parts[i]);
    }
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}
