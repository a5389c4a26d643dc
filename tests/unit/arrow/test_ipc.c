/*
 * The writer and the reader against each other, and the reader against arrays laid out by hand and against damage.
 * That Arrow's own libraries agree is for tests/clients/arrow_pyarrow.py.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "arrow/reader.h"
#include "arrow/writer.h"
#include "base/try.h"
#include "types/func.h"

#define TEXTS(...) ((const char *const[]){__VA_ARGS__}), ARRAY_LEN(((const char *const[]){__VA_ARGS__}))

static Budget budget;
static MemFault fault;
static Arena arena;
static Error err;
static Ctx cx;
static FnCtx fx;
static LogicalColumn columns[2];
static LogicalColumns shape;
static Chunk chunk;
static ArrowWriter writer;
static ArrowReader reader;
static StrBuf schema, header, body, text;

static int set_up(void **state)
{
    (void)state;
    budget_init(&budget, "test", NULL, 0, 0);
    fault = (MemFault){.countdown = -1};
    budget.fault = &fault;
    arena_init(&arena, &budget, 4096);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, &arena);
    fx = (FnCtx){.cx = &cx, .arena = &arena, .facts = &session_facts_default};
    chunk = (Chunk){0};
    strbuf_init(&schema, &budget);
    strbuf_init(&header, &budget);
    strbuf_init(&body, &budget);
    strbuf_init(&text, &budget);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arrow_writer_done(&writer);
    chunk_done(&chunk);
    strbuf_done(&schema);
    strbuf_done(&header);
    strbuf_done(&body);
    strbuf_done(&text);
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}

/* A chunk whose first column numbers the rows, and whose second has the texts over and over. */
static void make_chunk(Oid oid, int32_t typmod, uint32_t rows, const char *const *texts, size_t n)
{
    ValueType types[2] = {value_type_of(OID_INT4)};
    assert_int_equal(value_type(oid, typmod, &err, &types[1]), ST_OK);
    columns[0] = (LogicalColumn){.name = "n", .type = types[0]};
    columns[1] = (LogicalColumn){.name = "v", .type = types[1]};
    shape = (LogicalColumns){columns, 2};
    chunk_done(&chunk);
    assert_true(chunk_init(&chunk, types, 2, VECTOR_SIZE, &arena));
    for (chunk.count = 0; chunk.count < rows; chunk.count++) {
        const char *value = texts[chunk.count % n];
        void *place = vec_at(&chunk.columns[1], chunk.count);
        store_u32(vec_at(&chunk.columns[0], chunk.count), chunk.count);
        if (value == NULL) {
            vec_set_null(&chunk.columns[1], chunk.count);
            memset(place, 0x7F, phys_bytes((PhysType)types[1].phys));
        } else {
            assert_int_equal(type_in(&fx, &types[1], str_from(value), &arena, place), ST_OK);
        }
    }
}

static Status begin_writing(void)
{
    const ArrowField *fields = NULL;
    err_clear(&err);
    arrow_writer_done(&writer);
    TRY(arrow_fields_of(&cx, &arena, &shape, &fields));
    strbuf_reset(&schema);
    arrow_put_schema_header(fields, shape.n, &schema);
    return arrow_writer_init(&writer, &cx, &arena, fields, shape.n);
}

static Status add_chunk(uint32_t *out_taken)
{
    return arrow_writer_add(&writer, &fx, &shape, &chunk, out_taken);
}

static void encode(const ArrowBatch *batch)
{
    strbuf_reset(&header);
    strbuf_reset(&body);
    arrow_put_batch_header(batch, &header);
    arrow_put_body(batch, &body);
}

/* The last column, with "|" after each value, or the error's SQLSTATE. */
static const char *decode(void)
{
    err_clear(&err);
    strbuf_reset(&text);
    arrow_reader_init(&reader, &arena);
    Status st = arrow_reader_take(&reader, &cx, strbuf_str(&schema), STR_LIT(""));
    st = st == ST_OK ? arrow_reader_take(&reader, &cx, strbuf_str(&header), strbuf_str(&body)) : st;
    for (uint32_t row = 0; st == ST_OK && reader.n_columns > 0 && row < reader.rows; row++) {
        bool is_null = false;
        st = arrow_reader_text(&reader, &cx, row, reader.n_columns - 1, &text, &is_null);
        strbuf_puts(&text, is_null ? "null|" : "|");
    }
    return st == ST_OK ? text.p : status_sqlstate(st);
}

static const char *finish_and_decode(void)
{
    const ArrowBatch batch = arrow_writer_batch(&writer);
    encode(&batch);
    arrow_writer_reset(&writer);
    return decode();
}

static const char *round_trip(Oid oid, int32_t typmod, const char *const *texts, size_t n)
{
    uint32_t taken = 0;
    make_chunk(oid, typmod, (uint32_t)n, texts, n);
    assert_int_equal(begin_writing(), ST_OK);
    return add_chunk(&taken) == ST_OK ? finish_and_decode() : err.sqlstate;
}

static void values_come_back(void **state)
{
    (void)state;
    assert_string_equal(round_trip(OID_BOOL, -1, TEXTS("t", NULL, "f")), "true|null|false|");
    assert_string_equal(round_trip(OID_INT2, -1, TEXTS("-32768", NULL, "7")), "-32768|null|7|");
    assert_string_equal(round_trip(OID_OID, -1, TEXTS("4294967295")), "4294967295|");
    assert_string_equal(round_trip(OID_FLOAT4, -1, TEXTS("0.1", "NaN", "-inf")), "0.1|NaN|-Infinity|");
    assert_string_equal(round_trip(OID_TEXT, -1, TEXTS("", NULL, "twelve bytes", "thirteen byte")),
                        "|null|twelve bytes|thirteen byte|");
    assert_string_equal(round_trip(OID_BYTEA, -1, TEXTS("\\x00ff", "")), "\\x00ff|\\x|");
    assert_string_equal(round_trip(OID_DATE, -1, TEXTS("4714-11-24 BC", NULL, "5874897-12-31")),
                        "4714-11-24 BC|null|5874897-12-31|");
    assert_string_equal(round_trip(OID_TIMESTAMPTZ, -1, TEXTS("1969-12-31 23:59:59.999999+01", NULL)),
                        "1969-12-31 22:59:59.999999+00|null|");
    assert_string_equal(round_trip(OID_INTERVAL, -1, TEXTS("-1 year 2 days -3 us")),
                        "-12 months +2 days -3 microseconds|");
    assert_string_equal(round_trip(OID_INET, -1, TEXTS("10.0.0.1/8", NULL)), "10.0.0.1/8|null|");
    assert_string_equal(round_trip(OID_TEXT_ARRAY, -1, TEXTS("{\"a\\\"\",NULL,\"NULL\"}", NULL, "{}")),
                        "{\"a\\\"\",NULL,\"NULL\"}|null|{}|");
}

static void decimals_of_every_form_come_back(void **state)
{
    (void)state;
    assert_string_equal(round_trip(OID_NUMERIC, numeric_typmod_make(5, 2), TEXTS("-999.99", NULL, "0.05", "0")),
                        "-999.99|null|0.05|0.00|");
    assert_string_equal(round_trip(OID_NUMERIC, numeric_typmod_make(30, 0), TEXTS("-1e29")),
                        "-100000000000000000000000000000|");
    assert_string_equal(round_trip(OID_NUMERIC, numeric_typmod_make(60, 1), TEXTS("-1e44", NULL, "0.1")),
                        "-100000000000000000000000000000000000000000000.0|null|0.1|");
    assert_string_equal(round_trip(OID_NUMERIC, numeric_typmod_make(2, -3), TEXTS("-99000")), "-99000|");
    assert_string_equal(round_trip(OID_NUMERIC, numeric_typmod_make(2, 4), TEXTS("0.0099")), "0.0099|");
    assert_string_equal(round_trip(OID_NUMERIC, -1, TEXTS("NaN", "1.50")), "NaN|1.50|");
}

static void what_a_twin_cannot_hold_is_an_error(void **state)
{
    (void)state;
    assert_string_equal(round_trip(OID_NUMERIC, numeric_typmod_make(5, 2), TEXTS("1", "NaN")), "22003");
    assert_string_equal(err.message, "value \"NaN\" of column \"v\" is out of range for Arrow's type decimal");
    assert_string_equal(round_trip(OID_NUMERIC, numeric_typmod_make(38, 2), TEXTS("NaN")), "22003");
    assert_string_equal(round_trip(OID_NUMERIC, numeric_typmod_make(50, 2), TEXTS("NaN")), "22003");
    assert_string_equal(round_trip(OID_DATE, -1, TEXTS("infinity")), "22008");
    assert_string_equal(round_trip(OID_DATE, -1, TEXTS("-infinity")), "22008");
    assert_string_equal(round_trip(OID_TIME, -1, TEXTS("24:00")), "22008");
    assert_string_equal(round_trip(OID_TIMESTAMP, -1, TEXTS("infinity")), "22008");
    assert_string_equal(round_trip(OID_TIMESTAMP, -1, TEXTS("-infinity")), "22008");
    assert_string_equal(round_trip(OID_TIMESTAMP, -1, TEXTS("294276-01-01")), "22008");
    assert_string_equal(round_trip(OID_INTERVAL, -1, TEXTS("2562048 hours")), "22008");
    assert_string_equal(round_trip(OID_INT4_ARRAY, -1, TEXTS("{{1},{2}}")), "0A000");
}

static void selections_and_constants_join_in_one_batch(void **state)
{
    uint32_t taken = 0;
    (void)state;
    make_chunk(OID_INT8, -1, 3, TEXTS("1", "2", "3"));
    assert_int_equal(begin_writing(), ST_OK);
    assert_int_equal(add_chunk(&taken), ST_OK);
    make_chunk(OID_INT8, -1, 100, TEXTS("4", NULL, "5"));
    chunk.sel = (uint16_t[]){2, 70, 99};
    chunk.sel_count = 3;
    assert_int_equal(add_chunk(&taken), ST_OK);
    make_chunk(OID_INT8, -1, 4, TEXTS("6", "7"));
    chunk.columns[1].kind = VEC_CONSTANT;
    assert_int_equal(add_chunk(&taken), ST_OK);
    assert_string_equal(finish_and_decode(), "1|2|3|5|null|4|6|6|6|6|");
    assert_null(memchr(body.p, 0x7F, body.len)); /* what lay under the null bit */
}

/* A long value is seen beforehand; a short one with a long text only when it has been written. */
static void batches_are_bounded(void **state)
{
    static char long_text[100001];
    const struct {
        Oid type;
        const char *value;
    } cases[] = {{OID_TEXT, long_text}, {OID_NUMERIC, "1e99999"}, {OID_NUMERIC_ARRAY, "{1e99999}"}};
    (void)state;
    memset(long_text, 'x', sizeof long_text - 1);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint32_t taken = 0;
        make_chunk(cases[i].type, -1, 100, TEXTS(NULL, cases[i].value));
        assert_int_equal(begin_writing(), ST_OK);
        assert_int_equal(add_chunk(&taken), ST_OK);
        assert_true(arrow_writer_is_full(&writer));
        assert_memory_equal(finish_and_decode(), "null|", 5);
        assert_int_equal(reader.rows, taken);
        assert_in_range(body.len, ARROW_BATCH_BYTES, ARROW_BATCH_BYTES + sizeof long_text);
    }
}

static void a_lack_of_memory_is_reported_and_leaks_nothing(void **state)
{
    (void)state;
    make_chunk(OID_NUMERIC_ARRAY, numeric_typmod_make(9, 1), 2000, TEXTS("{1,NULL}", NULL));
    for (int64_t n = 1;; n++) {
        uint32_t taken = 0;
        fault = (MemFault){.countdown = n};
        Status st = begin_writing();
        st = st == ST_OK ? add_chunk(&taken) : st;
        if (fault.fired == 0) {
            fault.countdown = -1;
            assert_true(n > 5 && st == ST_OK);
            assert_memory_equal(finish_and_decode(), "{\"1.0\",NULL}|null|", 18);
            return;
        }
        assert_true(st == ST_OUT_OF_MEMORY || schema.failed);
    }
}

static const char *read_array(ArrowField field, uint32_t rows, Str slots, Str bytes)
{
    const ArrowBuffers array = {rows, 0, bytes.p != NULL ? 3 : 2, {STR_LIT(""), slots, bytes}};
    field.name = "v";
    strbuf_reset(&schema);
    arrow_put_schema_header(&field, 1, &schema);
    encode(&(ArrowBatch){rows, &array, 1});
    return decode();
}

static const char *read_number(ArrowField field, int64_t value)
{
    return read_array(field, 1, (Str){(const char *)&value, field.width}, (Str){0});
}

static void types_that_only_clients_write_are_read(void **state)
{
    (void)state;
    assert_string_equal(read_number((ArrowField){.kind = ARROW_INT, .width = 1}, -1), "-1|");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_INT, .width = 8, .is_unsigned = true}, -1),
                        "18446744073709551615|");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_DECIMAL, .width = 4, .scale = -2}, -15), "-1500|");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_DATE, .width = 8}, -86400000), "1969-12-31|");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_TIME, .width = 4}, 61), "00:01:01|");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_TIME, .width = 4}, -1), "22008");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_TIMESTAMP, .width = 8, .unit = 3}, -1600), "22008");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_TIMESTAMP, .width = 8, .unit = 3}, -2000),
                        "1969-12-31 23:59:59.999998|");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_TIMESTAMP, .width = 8}, INT64_MAX), "22008");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_DURATION, .width = 8, .unit = 1}, -5),
                        "+0 months +0 days -5000 microseconds|");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_FIXED_BINARY, .width = 2}, 0x0201), "\\x0102|");
    assert_string_equal(read_number((ArrowField){.kind = ARROW_STRUCT}, 0), "0A000");
}

static void offsets_and_lengths_are_checked(void **state)
{
    const ArrowField utf8 = {.kind = ARROW_UTF8};
    (void)state;
    assert_string_equal(read_array(utf8, 1, STR_LIT("\1\0\0\0\3\0\0\0"), STR_LIT("abc")), "bc|");
    assert_string_equal(read_array(utf8, 1, STR_LIT("\1\0\0\0\4\0\0\0"), STR_LIT("abc")), "22P03");
    assert_string_equal(read_array(utf8, 1, STR_LIT("\2\0\0\0\1\0\0\0"), STR_LIT("abc")), "22P03");
    assert_string_equal(read_array(utf8, 1, STR_LIT("\xFF\xFF\xFF\xFF\1\0\0\0"), STR_LIT("abc")), "22P03");
    assert_string_equal(read_array(utf8, 2, STR_LIT("\1\0\0\0\3\0\0\0"), STR_LIT("abc")), "22P03");
    assert_string_equal(read_array((ArrowField){.kind = ARROW_BOOL}, 9, STR_LIT("\1"), (Str){0}), "22P03");
}

static void every_cut_and_changed_byte_is_survived(void **state)
{
    StrBuf *const parts[] = {&schema, &header, &body};
    unsigned refused = 0;
    (void)state;
    assert_string_equal(round_trip(OID_TEXT_ARRAY, -1, TEXTS("{a,NULL}", NULL)), "{\"a\",NULL}|null|");
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        StrBuf *part = parts[i];
        const StrBuf whole = *part;
        for (size_t at = 0; at < whole.len; at++) {
            for (unsigned bit = 0; bit <= 8; bit++) {
                part->len = bit < 8 ? whole.len : at;
                part->p = malloc(part->len > 0 ? part->len : 1); /* of the exact size, for the sanitizers */
                memcpy(part->p, whole.p, part->len);
                if (bit < 8) {
                    part->p[at] = (char)(part->p[at] ^ 1 << bit);
                }
                refused += strcmp(decode(), "22P03") == 0;
                free(part->p);
            }
        }
        *part = whole;
    }
    assert_true(refused > schema.len + header.len + body.len);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(values_come_back),
        TEST(decimals_of_every_form_come_back),
        TEST(what_a_twin_cannot_hold_is_an_error),
        TEST(selections_and_constants_join_in_one_batch),
        TEST(batches_are_bounded),
        TEST(a_lack_of_memory_is_reported_and_leaks_nothing),
        TEST(types_that_only_clients_write_are_read),
        TEST(offsets_and_lengths_are_checked),
        TEST(every_cut_and_changed_byte_is_survived),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
