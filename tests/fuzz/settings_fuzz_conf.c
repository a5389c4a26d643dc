/*
 * Configuration files. The input is read as both of them. Its first line is also a value for ALTER SYSTEM, which must
 * be read back unchanged from the file that is made of the rest.
 */
#include <stdint.h>
#include <string.h>

#include "settings/conf_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void load(Budget *budget, Str text)
{
    Error err;
    ServerSettings *s;
    err_clear(&err);
    if (server_settings_new(budget, &err, &s) == ST_OK) {
        server_settings_default_to_auto(s);
        const Status st = server_settings_load(s, text, text, true, NULL, NULL, &err);
        ASSERT(st == err.status);
        server_settings_free(s);
    }
}

static void round_trip(Budget *budget, Str before, Str value)
{
    Error err;
    StrBuf file, read;
    Str name;
    err_clear(&err);
    strbuf_init(&file, budget);
    strbuf_init(&read, budget);
    if (auto_conf_change(before, SETTING_cluster_name, value, &file, &err) == ST_OK) {
        ConfReader r = {.file = AUTO_CONF_NAME, .rest = strbuf_str(&file), .quotes = CONF_QUOTES_DOUBLED};
        do {
            const Status st = conf_next(&r, &err, &name, &read);
            ASSERT(st == ST_OK);
        } while (!str_eq(name, STR_LIT("cluster_name")));
        ASSERT(str_eq(strbuf_str(&read), value) && r.rest.len == 0);
    }
    strbuf_done(&file);
    strbuf_done(&read);
}

/* What a new node takes from any text must not keep it from starting. */
static void copy_for_new_node(Budget *budget, Str text)
{
    Error err;
    StrBuf lines;
    ServerSettings *s = NULL;
    err_clear(&err);
    strbuf_init(&lines, budget);
    conf_copy_shared(text, STR_LIT(""), CONF_QUOTES_ESCAPED, &lines);
    if (server_settings_new(budget, &err, &s) == ST_OK) {
        const Status st = server_settings_load(s, strbuf_str(&lines), STR_LIT(""), false, NULL, NULL, &err);
        ASSERT(st == ST_OK);
        server_settings_free(s);
    }
    strbuf_done(&lines);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data;
    if (size == 0 || memchr(text, '\0', size) != NULL) { /* text_file_decode refuses a zero byte */
        return 0;
    }
    Budget budget;
    const char *feed = memchr(text, '\n', size);
    const size_t first = feed != NULL ? (size_t)(feed - text) : size;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    load(&budget, (Str){text, size});
    copy_for_new_node(&budget, (Str){text, size});
    round_trip(&budget, (Str){text + first, size - first}, (Str){text, first});
    budget_done(&budget);
    return 0;
}
