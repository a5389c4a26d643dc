/*
 * logical/wal2json_options.c: reads the options of wal2json, and applies its filters.
 */
#include <stdlib.h>

#include "base/try.h"
#include "feed/format.h"
#include "logical/wal2json.h"

static const char BLANKS[] = " \t\r\n\f";

static Status bad_value(Decoder *d, const DecoderOption *option, Status st)
{
    return err_set(d->cx->err, st, "\"%s\" is not a value of option \"%s\"", option->value, option->name);
}

/* ---- lists ---- */

static int compare_words(const char *a, const char *b)
{
    return a == NULL || b == NULL ? (a != NULL) - (b != NULL) : strcmp(a, b);
}

static int compare_names(const void *left, const void *right)
{
    const ListedName *a = left, *b = right;
    const int order = compare_words(a->schema, b->schema);
    return order != 0 ? order : compare_words(a->name, b->name);
}

static bool lists(const NameList *list, const char *schema, const char *name)
{
    const ListedName key = {schema, name};
    return list->n > 0 && bsearch(&key, list->v, list->n, sizeof key, compare_names) != NULL;
}

/* Copies a word without its backslashes to *io_room. It ends at a blank, a comma or `end`. Returns NULL for a `*`. */
static const char *take_word(const char **io_text, char end, bool has_wildcard, char **io_room)
{
    const char *first = *io_text, *p = first, *word = *io_room;
    for (; *p != '\0' && *p != ',' && *p != end && strchr(BLANKS, *p) == NULL; p++) {
        p += p[0] == '\\' && p[1] != '\0';
        *(*io_room)++ = *p;
    }
    *(*io_room)++ = '\0';
    *io_text = p;
    return has_wildcard && p == first + 1 && *first == '*' ? NULL : word;
}

static Status read_list(Decoder *d, const DecoderOption *option, bool of_tables, NameList *out)
{
    const char *p = option->value != NULL ? option->value + strspn(option->value, BLANKS) : "";
    const size_t len = strlen(p);
    char *room = arena_alloc(&d->arena, len + 1);
    *out = (NameList){.v = ARENA_ARRAY(&d->arena, ListedName, len / 2 + 1)};
    if (room == NULL || out->v == NULL) {
        return ctx_nomem(d->cx, len);
    }
    for (bool more = len > 0; more; more = *p++ == ',') {
        ListedName item = {0};
        p += strspn(p, BLANKS);
        if (of_tables) {
            item.schema = take_word(&p, '.', true, &room);
            if (*p++ != '.') {
                return bad_value(d, option, ST_INVALID_NAME);
            }
        }
        item.name = take_word(&p, ',', of_tables, &room);
        p += strspn(p, BLANKS);
        if ((item.name != NULL && item.name[0] == '\0') || (*p != ',' && *p != '\0')) {
            return bad_value(d, option, ST_INVALID_NAME);
        }
        out->v[out->n++] = item;
    }
    qsort(out->v, out->n, sizeof *out->v, compare_names);
    return ST_OK;
}

static bool lists_table(const NameList *list, const FeedTable *t)
{
    return lists(list, t->schema, t->name) || lists(list, t->schema, NULL) || lists(list, NULL, t->name) ||
           lists(list, NULL, NULL);
}

bool wal2json_wants_table(const Wal2JsonOptions *o, const FeedTable *table)
{
    return !lists_table(&o->filtered_tables, table) &&
           (o->added_tables.v == NULL || lists_table(&o->added_tables, table));
}

bool wal2json_wants_prefix(const Wal2JsonOptions *o, const char *prefix)
{
    return !lists(&o->filtered_prefixes, NULL, prefix) &&
           (o->added_prefixes.n == 0 || lists(&o->added_prefixes, NULL, prefix));
}

/* ---- options ---- */

static Status read_actions(Decoder *d, const DecoderOption *option, Wal2JsonOptions *io)
{
    NameList list;
    TRY(read_list(d, option, false, &list));
    io->actions = 0;
    for (size_t i = 0; i < list.n; i++) {
        unsigned op = FEED_INSERT;
        while (op <= FEED_TRUNCATE && strcmp(list.v[i].name, feed_op_name((FeedOp)op)) != 0) {
            op++;
        }
        if (op > FEED_TRUNCATE) {
            return bad_value(d, option, ST_INVALID_NAME);
        }
        io->actions |= 1U << op;
    }
    return ST_OK;
}

static Status read_format(Decoder *d, const DecoderOption *option, Wal2JsonOptions *io)
{
    if (strcmp(option->value, "1") != 0 && strcmp(option->value, "2") != 0) {
        return err_set(d->cx->err, ST_FEATURE_NOT_SUPPORTED, "option \"format-version\" must be 1 or 2");
    }
    io->format = option->value[0] - '0';
    return ST_OK;
}

static Status refuse(Decoder *d, const DecoderOption *option)
{
    return err_set(d->cx->err, ST_FEATURE_NOT_SUPPORTED, "option \"%s\" is not supported", option->name);
}

static Status read_option(Decoder *d, const DecoderOption *option, Wal2JsonOptions *io)
{
    bool is_refused = false;
    const struct {
        const char *name;
        bool *flag;
        NameList *tables, *words;
    } known[] = {
        {"include-transaction", .flag = &io->transaction},
        {"include-xids", .flag = &io->xids},
        {"include-timestamp", .flag = &io->timestamp},
        {"include-lsn", .flag = &io->lsn},
        {"include-schemas", .flag = &io->schemas},
        {"include-pk", .flag = &io->pk},
        {"include-types", .flag = &io->types},
        {"include-type-oids", .flag = &io->type_oids},
        {"include-typmod", .flag = &io->typmod},
        {"include-domain-data-type", .flag = &io->base_types},
        {"include-column-positions", .flag = &io->positions},
        {"include-not-null", .flag = &io->not_null},
        {"numeric-data-types-as-string", .flag = &io->numbers_as_strings},
        {"pretty-print", .flag = &io->pretty},
        {"write-in-chunks", .flag = &io->chunks},
        {"include-default", .flag = &is_refused},
        {"include-origin", .flag = &is_refused},
        {"add-tables", .tables = &io->added_tables},
        {"filter-tables", .tables = &io->filtered_tables},
        {"add-msg-prefixes", .words = &io->added_prefixes},
        {"filter-msg-prefixes", .words = &io->filtered_prefixes},
    };
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (strcmp(option->name, known[i].name) != 0) {
            continue;
        }
        if (known[i].flag == NULL) {
            const bool of_tables = known[i].tables != NULL;
            return read_list(d, option, of_tables, of_tables ? known[i].tables : known[i].words);
        }
        TRY(decoder_option_bool(d, option, known[i].flag));
        return is_refused ? refuse(d, option) : ST_OK;
    }
    if (strcmp(option->name, "actions") == 0) {
        return option->value != NULL ? read_actions(d, option, io) : ST_OK;
    }
    if (strcmp(option->name, "format-version") == 0) {
        return option->value != NULL ? read_format(d, option, io) : ST_OK;
    }
    return strcmp(option->name, "filter-origins") == 0
               ? refuse(d, option)
               : err_set(d->cx->err, ST_INVALID_PARAMETER_VALUE, "wal2json has no option \"%s\"", option->name);
}

Status wal2json_read_options(Decoder *d, const DecoderOption *options, uint32_t n, Wal2JsonOptions *out)
{
    *out = (Wal2JsonOptions){
        .format = 1, .actions = ~0U, .transaction = true, .schemas = true, .types = true, .typmod = true};
    for (uint32_t i = 0; i < n; i++) {
        TRY(read_option(d, &options[i], out));
    }
    if (out->format == 1) { /* it has no form for TRUNCATE */
        out->actions &= ~(1U << FEED_TRUNCATE);
    } else { /* these belong to format 1 */
        out->pretty = false;
        out->typmod = true;
    }
    return ST_OK;
}
