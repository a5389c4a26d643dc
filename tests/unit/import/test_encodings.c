/*
 * Which encoding a file is read in, and what is said when it has none or several.
 */
#include <stdio.h>
#include <stdlib.h>

#include "outcome.h"
#include "types/text/encoding.h"

#define NAMES "name text, n bigint: "

static void unicode(void **state)
{
    (void)state;
    LOADS("\xef\xbb\xbfZo\xc3\xab,1\n", "column1 text, column2 bigint: Zo\u00eb|1/", "byte order mark", NO_OPTIONS);
    LOADS("\xff\xfe\x31\0,\0\xeb\0\n\0", "column1 bigint, column2 text: 1|\u00eb/", "UTF-16LE", NO_OPTIONS);
    LOADS("\0\x31\0,\xd8\x3d\xde\0", "column1 bigint, column2 text: 1|\U0001f600/", "UTF-16BE", NO_OPTIONS);
    LOADS("\x16\x04,\0\x31\0", "column1 text, column2 bigint: \u0416|1/", "", .options.encoding = "utf-16le");
    REFUSES("\xff\xfe\x31\0\n\0\x3d\xd8", "line 2", "UTF-16LE", NO_OPTIONS);
    REFUSES("\xff\xfe\x31\0\n\0\x32", "line 2", "UTF-16LE", NO_OPTIONS);
    REFUSES("\xef\xbb\xbfx\n", "byte order mark of UTF-8", "", .options.encoding = "LATIN1");
    REFUSES("name,n\nx\0,1\n", "line 2 has a zero byte", "", NO_OPTIONS);
    REFUSES("x\n", "unknown encoding", "WIN1252", .options.encoding = "morse");
    REFUSES("PK\x03\x04....", "ZIP file is truncated", "again", NO_OPTIONS);
}

static void a_surrogate_pair_may_span_two_blocks(void **state)
{
    (void)state;
    enum { ROWS = 20000 };
    static const char row[] = {'1', 0, ',', 0, 0x3d, (char)0xd8, 0, (char)0xde, '\n', 0};
    char *file = malloc(ROWS * sizeof row);
    for (size_t i = 0; i < ROWS; i++) {
        memcpy(file + i * sizeof row, row, sizeof row);
    }
    assert_int_equal(outcome_of((Trial){.file = {file, ROWS * sizeof row}}).status, ST_OK);
    free(file);
}

/* Saves a list of names in an encoding and imports it without options. */
static Outcome outcome_in(Encoding encoding, const char *names)
{
    Budget budget;
    Error err;
    Ctx cx;
    Converter converter;
    StrBuf file;
    budget_init(&budget, "test", NULL, 0, 0);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, NULL);
    strbuf_init(&file, &budget);
    converter_init(&converter, encoding, &budget);
    strbuf_puts(&file, "name,n\n");
    for (const char *end; (end = strchr(names, '/')) != NULL; names = end + 1) {
        assert_int_equal(converter_from_utf8(&converter, &cx, (Str){names, (size_t)(end - names)}, &file), ST_OK);
        strbuf_puts(&file, ",1\n");
    }
    Outcome outcome = outcome_of((Trial){.file = strbuf_str(&file)});
    converter_done(&converter);
    strbuf_done(&file);
    budget_done(&budget);
    return outcome;
}

static void older_encodings_are_told_apart(void **state)
{
    (void)state;
    static const struct {
        Encoding encoding;
        const char *names;
    } files[] = {
        {ENC_WIN1252, "Zoë/"},
        {ENC_WIN1252, "Göteborg/Thé – 3 €/"},
        {ENC_WIN1252, "Søren/Muñoz/François/Jürgen/São Tomé/12 m²/“O’Neil”/"},
        {ENC_WIN1250, "Łódź/Gdańsk/Paweł/"},
        {ENC_LATIN2, "Świnoujście/Dąbrowa Górnicza/Śląsk/"},
        {ENC_WIN1251, "Москва/Нижний Новгород/Это просто список городов/Ярославль/"},
        {ENC_KOI8R, "Москва/Нижний Новгород/Это просто список городов/Ярославль/"},
        {ENC_WIN1253, "Αθήνα/Θεσσαλονίκη/Άρτα/Μια λίστα με τις πόλεις της χώρας/"},
        {ENC_SJIS, "東京都/さいたま市/ソフトウェアの表/"},
        {ENC_GB18030, "北京市/上海市/这是一个城市的名单/中华人民共和国/"},
        {ENC_UHC, "서울특별시/부산광역시/이것은 도시의 목록입니다/"},
    };
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        char expected[64];
        Outcome o = outcome_in(files[i].encoding, files[i].names);
        (void)snprintf(expected, sizeof expected, "encoding: %s, in which line 2", encoding_name(files[i].encoding));
        if (strstr(o.said, expected) == NULL) {
            fail_msg("%s: %s", files[i].names, o.said);
        }
    }
}

static void an_unclear_encoding_is_not_guessed(void **state)
{
    (void)state;
    Outcome o = outcome_in(ENC_WIN1250, "Jiří/Němec/");
    assert_non_null(strstr(o.said, "\"Jiøí\" in WIN1252, \"Jiří\" in WIN1250"));
    assert_non_null(strstr(o.said, "--encoding"));
    LOADS("name,n\nJi\xf8\xed,1\n", NAMES "Jiří|1/", "WIN1250", .options.encoding = "windows-1250");
    REFUSES("name,n\nZo\xc3\xab,1\nZo\xeb,2\n", "line 3 is not valid UTF-8, but line 2", "", NO_OPTIONS);
    REFUSES("name,n\nZo\xeb,2\n", "line 2", "UTF-8", .options.encoding = "UTF8");
}

static void western_letters_must_stand_in_western_places(void **state)
{
    (void)state;
    static const struct {
        Encoding encoding;
        const char *names;
    } files[] = {
        {ENC_WIN1250, "čokolada/kolač/voće/"},
        {ENC_WIN1250, "Petrović/"},
        {ENC_WIN1250, "Zupančič/"},
        {ENC_WIN1250, "Dvořák/"},
        {ENC_WIN1250, "Plzeň/"},
        {ENC_WIN1250, "Gdańsk/Poznań/"},
        {ENC_WIN1250, "Częstochowa/"},
        {ENC_WIN1250, "Győr/Petőfi/"},
        {ENC_WIN1250, "Bacău/"},
        {ENC_WIN1250, "Iaşi/"},
        {ENC_WIN1257, "Rīga/"},
        {ENC_WIN1257, "Klaipėda/"},
        {ENC_WIN1254, "Diyarbakır/Muğla/"},
        {ENC_WIN1250, "Kovač/Győr/"},
        {ENC_WIN1254, "Aydın/"},
    };
    static const char *const western[] = {"crème/Hélène/fête/août/cœur/Noël/François/",
                                          "caffè/città/però/più/così/è/",
                                          "Søren/Næstved/Tromsø/Ærø/",
                                          "São João/Camões/você/1º/",
                                          "Muñoz/España/",
                                          "Þórður/Sæunn/Akureyri/Ísafjörður/"};
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        Outcome o = outcome_in(files[i].encoding, files[i].names);
        if (strstr(o.said, o.status == ST_OK ? encoding_name(files[i].encoding) : "--encoding") == NULL) {
            fail_msg("%s: %s", files[i].names, o.said);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(western); i++) {
        Outcome o = outcome_in(ENC_WIN1252, western[i]);
        if (strstr(o.said, "encoding: WIN1252") == NULL) {
            fail_msg("%s: %s", western[i], o.said);
        }
    }
}

static void the_first_accent_may_come_late(void **state)
{
    (void)state;
    Outcome o = outcome_of((Trial){.file = repeated("name,n\n", "Max,1\r\n", 60000, "Zo\xeb,2\n")});
    assert_non_null(strstr(o.said, "WIN1252, in which line 60002 has \"Zoë\""));
    Trial mixed = {.file = repeated("name,n\nZo\xc3\xab,1\n", "Max,1\n", 60000, "Zo\xeb,2\n")};
    expect_refused(mixed, "line 60003 is not valid UTF-8", "line 2", __FILE__, __LINE__);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unicode),
        cmocka_unit_test(a_surrogate_pair_may_span_two_blocks),
        cmocka_unit_test(older_encodings_are_told_apart),
        cmocka_unit_test(an_unclear_encoding_is_not_guessed),
        cmocka_unit_test(western_letters_must_stand_in_western_places),
        cmocka_unit_test(the_first_accent_may_come_late),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
