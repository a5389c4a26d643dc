/*
 * exec/method/key_search.c: from conditions to the cursors that answer them (see key_search.h).
 */
#include "exec/method/key_search.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "base/work.h"
#include "catalog/method/method.h"
#include "types/array/array.h"

void key_search_begin(KeySearch *s, const Ctx *cx, Arena *arena, const SessionFacts *facts, const CatIndex *index)
{
    *s = (KeySearch){.index = index, .cx = *cx, .exact = true};
    s->cx.arena = arena;
    s->fx = (FnCtx){.cx = &s->cx, .arena = arena, .facts = facts};
    s->reader = (KeyReader){.cx = &s->cx, .tree = index->tree};
    s->class_search.fx = &s->fx;
}

void key_search_end(KeySearch *s)
{
    key_reader_done(&s->reader);
}

/* ---- conditions ---- */

static Status add_value(KeySearch *s, const IndexClass *class, const ValueType *type, const void *value, KeyTest *whole)
{
    IndexSearch *search = &s->class_search;
    KeyTest *test = NULL;
    search->query_type = type;
    search->query = value;
    search->exact = false;
    TRY(class->search(search, &test));
    s->exact = s->exact && search->exact;
    key_add(whole, test);
    return ST_OK;
}

static Status add_elements(KeySearch *s, const IndexClass *class, const StrView *value, KeyTest *whole)
{
    ArrayView array;
    KeyTest *any = key_test(&s->class_search, KEY_OR);
    array_view(value, &array);
    const ValueType type = type_of_elements(s->class_search.column, array.elem);
    for (uint32_t i = 0; i < array.n; i++) {
        ExprValue *element = ARENA_NEW(s->cx.arena, ExprValue);
        TRY(element != NULL ? ctx_work(&s->cx, WORK_NODE) : ctx_nomem(&s->cx, sizeof *element));
        if (!array_is_null(&array, i)) {
            array_element(&array, i, element);
            TRY(add_value(s, class, &type, element, any));
        }
    }
    key_add(whole, any);
    return ST_OK;
}

Status key_search_add(KeySearch *s, unsigned column, int strategy, bool any, const ValueType *type, const void *value)
{
    IndexSearch *search = &s->class_search;
    const IndexClass *class = s->index->sections->classes[column];
    ASSERT(column < s->index->n_keys);
    search->column = &s->index->columns[column].type;
    search->strategy = strategy;
    if (s->tests[column] == NULL) {
        s->tests[column] = key_test(search, KEY_AND);
    }
    if (value == NULL) { /* the operators of all classes are strict */
        key_add(s->tests[column], key_test(search, KEY_NONE));
    } else {
        TRY(any ? add_elements(s, class, value, s->tests[column]) : add_value(s, class, type, value, s->tests[column]));
    }
    return search->failed ? ctx_nomem(&s->cx, sizeof(KeyTest)) : ST_OK;
}

/* ---- cursors ---- */

static KeyTest **find_open_range(KeyTest *all, bool below)
{
    KeyTest **link = &all->parts;
    while (*link != NULL && ((*link)->kind != KEY_BETWEEN || (*link)->filter != NULL ||
                             (below ? (*link)->low : (*link)->high).bytes.len > 0)) {
        link = &(*link)->next;
    }
    return link;
}

/* Where a value has one key, `> a` and `< b` are one range. */
static void join_open_ranges(KeyTest *all)
{
    KeyTest **upper = find_open_range(all, true), *lower = *find_open_range(all, false);
    if (*upper != NULL && lower != NULL && *upper != lower) {
        lower->high = (*upper)->high;
        *upper = (*upper)->next;
        all->n_parts--;
    }
}

static void settle_tests(KeySearch *s)
{
    for (unsigned k = 0; k < s->index->n_keys; k++) {
        KeyTest *test = s->tests[k];
        if (test == NULL) {
            continue;
        }
        if (test->kind == KEY_AND && s->index->sections->classes[k]->one_key) {
            join_open_ranges(test);
        }
        s->tests[k] = key_settle(test);
        s->exact = s->exact && !s->tests[k]->loose;
    }
}

static bool fits_joint_section(const KeySearch *s)
{
    const CatSections *sections = s->index->sections;
    bool fits = sections->n_leads > 0 && s->tests[sections->joined] != NULL;
    for (unsigned i = 0; fits && i < sections->n_leads; i++) {
        const KeyTest *test = s->tests[sections->leads[i]];
        fits = test != NULL && test->kind == KEY_EQUAL;
    }
    return fits;
}

/* Takes the tests that it answers out of s->tests. */
static Status joint_cursor(KeySearch *s, KeyCursor **out_cursor)
{
    COUNT_PATH(index_method_joint);
    const CatSections *sections = s->index->sections;
    const size_t room = 1 + (size_t)sections->n_leads * INDEX_KEY_STORED_MAX;
    char *section = arena_alloc(s->cx.arena, room);
    size_t len = 0;
    if (section == NULL) {
        return ctx_nomem(&s->cx, room);
    }
    section[len++] = JOINT_SECTION;
    for (unsigned i = 0; i < sections->n_leads; i++) {
        const Str key = s->tests[sections->leads[i]]->low.bytes;
        memcpy(section + len, key.p, key.len);
        len += key.len;
        s->tests[sections->leads[i]] = NULL;
    }
    KeyTest *test = s->tests[sections->joined];
    s->tests[sections->joined] = NULL;
    return key_cursor_of_test(&s->reader, (Str){section, len}, test, out_cursor);
}

static Status column_cursor(KeySearch *s, unsigned column, KeyTest *test, KeyCursor **out_cursor)
{
    const char *section = arena_copy(s->cx.arena, &(char){(char)column}, 1);
    return section != NULL ? key_cursor_of_test(&s->reader, (Str){section, 1}, test, out_cursor) : ctx_nomem(&s->cx, 1);
}

Status key_search_run(KeySearch *s, Txn *records, const TidSink *sink)
{
    KeyCursor *parts[CAT_INDEX_COLUMNS_MAX], *all = NULL;
    uint32_t n = 0;
    unsigned n_unhelpful = 0, unhelpful = 0;
    settle_tests(s);
    TRY(fits_joint_section(s) ? joint_cursor(s, &parts[n++]) : ST_OK);
    for (unsigned k = 0; k < s->index->n_keys; k++) {
        if (s->tests[k] != NULL && s->tests[k]->kind == KEY_ALL) {
            unhelpful = k;
            n_unhelpful++;
        } else if (s->tests[k] != NULL) {
            TRY(column_cursor(s, k, s->tests[k], &parts[n++]));
        }
    }
    s->exact = s->exact && n_unhelpful <= (n == 0 ? 1U : 0U);
    TRY(n == 0 ? column_cursor(s, unhelpful, &(KeyTest){.kind = KEY_ALL}, &parts[n++]) : ST_OK);
    TRY(key_cursor_of_all(&s->reader, parts, n, &all));
    TRY(key_cursor_read(&s->reader, all, sink));
    return records != NULL ? key_cursor_record(&s->reader, all, records) : ST_OK;
}
