/*
 * grpc/flight/sql_info.c: CommandGetSqlInfo: what the server and its SQL can do.
 *
 * A value is a dense union, which no SQL type stands for, so the one batch is laid out here.
 */
#include "grpc/flight/catalog.h"

enum { IS_STRING, IS_BOOL, IS_BIGINT, IS_INT32, VARIANTS_USED }; /* the first type ids of the union */
enum { NAME_BYTES = LOGIN_NAME_BYTES - 1 };

static const ArrowField TEXT_ITEM = {.name = "item", .kind = ARROW_UTF8};
static const ArrowField INT32_ITEM = {.name = "item", .kind = ARROW_INT, .width = 4};
static const ArrowField KEY_AND_VALUE[] = {
    {.name = "key", .kind = ARROW_INT, .width = 4, .not_null = true},
    {.name = "value", .kind = ARROW_LIST, .children = &INT32_ITEM, .n_children = 1},
};
static const ArrowField ENTRIES = {
    .name = "entries", .kind = ARROW_STRUCT, .not_null = true, .children = KEY_AND_VALUE, .n_children = 2};
static const ArrowField VARIANTS[] = {
    {.name = "string_value", .kind = ARROW_UTF8, .not_null = true},
    {.name = "bool_value", .kind = ARROW_BOOL, .not_null = true},
    {.name = "bigint_value", .kind = ARROW_INT, .width = 8, .not_null = true},
    {.name = "int32_bitmask", .kind = ARROW_INT, .width = 4, .not_null = true},
    {.name = "string_list", .kind = ARROW_LIST, .not_null = true, .children = &TEXT_ITEM, .n_children = 1},
    {.name = "int32_to_int32_list_map", .kind = ARROW_MAP, .not_null = true, .children = &ENTRIES, .n_children = 1},
};
const ArrowField SQL_INFO_FIELDS[2] = {
    {.name = "info_name", .kind = ARROW_INT, .width = 4, .is_unsigned = true, .not_null = true},
    {.name = "value", .kind = ARROW_UNION, .not_null = true, .children = VARIANTS, .n_children = ARRAY_LEN(VARIANTS)},
};

static const struct Info {
    uint32_t id;
    uint8_t variant;
    int64_t number;
    const char *text;
} INFOS[] = {
    {0, IS_STRING, 0, "RustDB"},
    {1, IS_STRING, 0, RDB_VERSION},
    {2, IS_STRING, 0, "1.3"},           /* the version of Arrow's format */
    {3, IS_BOOL, false, NULL},          /* read-only */
    {4, IS_BOOL, true, NULL},           /* takes SQL */
    {5, IS_BOOL, false, NULL},          /* takes Substrait */
    {8, IS_INT32, 1, NULL},             /* has the actions for transactions, but not those for savepoints */
    {9, IS_BOOL, false, NULL},          /* has an action that cancels */
    {10, IS_BOOL, false, NULL},         /* has bulk ingestion */
    {500, IS_BOOL, true, NULL},         /* creates and drops databases, */
    {501, IS_BOOL, true, NULL},         /* schemas */
    {502, IS_BOOL, true, NULL},         /* and tables */
    {503, IS_INT32, 3, NULL},           /* folds identifiers to lower case */
    {504, IS_STRING, 0, "\""},          /* quotes them so */
    {506, IS_BOOL, false, NULL},        /* every table that is listed can be read */
    {507, IS_INT32, 0, NULL},           /* NULL sorts high */
    {513, IS_STRING, 0, "\\"},          /* the escape in patterns */
    {515, IS_BOOL, true, NULL},         /* aliases of columns */
    {516, IS_BOOL, true, NULL},         /* NULL + NULL is NULL */
    {518, IS_BOOL, true, NULL},         /* aliases of tables */
    {520, IS_BOOL, true, NULL},         /* ORDER BY takes expressions */
    {521, IS_BOOL, true, NULL},         /* and columns that are not selected */
    {523, IS_BOOL, true, NULL},         /* LIKE ... ESCAPE */
    {524, IS_BOOL, true, NULL},         /* NOT NULL */
    {529, IS_STRING, 0, "schema"},      /* the words for a schema, */
    {530, IS_STRING, 0, "procedure"},   /* a procedure */
    {531, IS_STRING, 0, "database"},    /* and a catalog */
    {532, IS_BOOL, true, NULL},         /* a qualified name begins with the catalog */
    {536, IS_BOOL, true, NULL},         /* SELECT ... FOR UPDATE */
    {539, IS_BOOL, true, NULL},         /* correlated subqueries */
    {543, IS_BIGINT, NAME_BYTES, NULL}, /* the longest name of a column, */
    {552, IS_BIGINT, NAME_BYTES, NULL}, /* schema, */
    {554, IS_BIGINT, NAME_BYTES, NULL}, /* database, */
    {559, IS_BIGINT, NAME_BYTES, NULL}, /* table */
    {561, IS_BIGINT, NAME_BYTES, NULL}, /* and role */
    {563, IS_BOOL, true, NULL},         /* transactions */
    {565, IS_BOOL, false, NULL},        /* DDL commits them */
    {566, IS_BOOL, false, NULL},        /* DDL is ignored in them */
    {572, IS_BOOL, true, NULL},         /* updates with many rows of parameters */
    {574, IS_BOOL, false, NULL},        /* named parameters */
};

enum { N_INFOS = ARRAY_LEN(INFOS), TEXT_BYTES = 256 };

typedef struct Columns {
    uint32_t rows, counts[VARIANTS_USED];
    uint32_t ids[N_INFOS], places[N_INFOS];
    uint8_t variants[N_INFOS];
    uint32_t text_offsets[N_INFOS + 1];
    char texts[TEXT_BYTES];
    uint8_t bools[(N_INFOS + 7) / 8];
    int64_t bigints[N_INFOS];
    int32_t int32s[N_INFOS];
} Columns;

static void add_info(Columns *c, const struct Info *info)
{
    const uint32_t place = c->counts[info->variant]++;
    c->ids[c->rows] = info->id;
    c->variants[c->rows] = info->variant;
    c->places[c->rows++] = place;
    switch (info->variant) {
    case IS_BOOL: c->bools[place / 8] |= (uint8_t)(info->number << (place % 8)); break;
    case IS_BIGINT: c->bigints[place] = info->number; break;
    case IS_INT32: c->int32s[place] = (int32_t)info->number; break;
    default:
        c->text_offsets[place + 1] = c->text_offsets[place] + (uint32_t)strlen(info->text);
        ASSERT(c->text_offsets[place + 1] <= TEXT_BYTES);
        memcpy(c->texts + c->text_offsets[place], info->text, strlen(info->text));
    }
}

/* A command that names none asks for all. */
static bool is_asked(const FLIGHT_SQL(CommandGetSqlInfo) * command, uint32_t id)
{
    size_t i = 0;
    while (i < command->n_info && command->info[i] != id) {
        i++;
    }
    return command->n_info == 0 || i < command->n_info;
}

#define BUFFER(array, n) ((Str){(const char *)(array), (n) * sizeof *(array)})

Status sql_info_send(HttpExchange *x, const FLIGHT_SQL(CommandGetSqlInfo) * command)
{
    const Str none = STR_LIT(""), no_offsets = STR_LIT("\0\0\0\0");
    Columns c = {0};
    for (size_t i = 0; i < N_INFOS; i++) {
        if (is_asked(command, INFOS[i].id)) {
            add_info(&c, &INFOS[i]);
        }
    }
    const uint32_t *n = c.counts;
    const ArrowBuffers arrays[] = {
        {c.rows, 0, 2, {none, BUFFER(c.ids, c.rows)}},
        {c.rows, 0, 2, {BUFFER(c.variants, c.rows), BUFFER(c.places, c.rows)}},
        {n[IS_STRING], 0, 3, {none, BUFFER(c.text_offsets, n[IS_STRING] + 1), {c.texts, c.text_offsets[n[IS_STRING]]}}},
        {n[IS_BOOL], 0, 2, {none, BUFFER(c.bools, (n[IS_BOOL] + 7) / 8)}},
        {n[IS_BIGINT], 0, 2, {none, BUFFER(c.bigints, n[IS_BIGINT])}},
        {n[IS_INT32], 0, 2, {none, BUFFER(c.int32s, n[IS_INT32])}},
        {0, 0, 2, {none, no_offsets}},       /* string_list */
        {0, 0, 3, {none, no_offsets, none}}, /* its items */
        {0, 0, 2, {none, no_offsets}},       /* the map */
        {0, 0, 1, {none}},                   /* its entries, */
        {0, 0, 2, {none, none}},             /* their keys, */
        {0, 0, 2, {none, no_offsets}},       /* their values */
        {0, 0, 2, {none, none}},             /* and the items of those */
    };
    flight_put_schema(SQL_INFO_FIELDS, ARRAY_LEN(SQL_INFO_FIELDS), http_out(x));
    flight_put_batch(&(ArrowBatch){c.rows, arrays, ARRAY_LEN(arrays)}, http_out(x));
    return http_out(x)->failed ? ctx_nomem(http_ctx(x), sizeof c) : ST_OK;
}
