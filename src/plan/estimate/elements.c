/*
 * plan/estimate/elements.c: estimates from the most common elements of arrays, and from the lexemes of tsvectors.
 *
 * Elements are taken to occur independently of each other. One that is not listed gets half the frequency of the rarest
 * that is, as in PostgreSQL.
 */
#include "plan/estimate/estimate.h"

#include "base/minmax.h"
#include "os/thread.h"
#include "types/search/search.h"

enum { LOOKUPS_MAX = 200 }; /* The first elements of a longer list speak for all. */

typedef struct Elements {
    ArrayView values, fractions;
    ValueType type;
    bool are_lexemes;
    double unlisted; /* the frequency of any other element */
} Elements;

static double number_at(const ArrayView *numbers, uint32_t i)
{
    float number;
    array_element(numbers, i, &number);
    return number;
}

static bool is_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR;
}

/* Returns false if there are no elements that values of the type `sought` can be compared with. */
static bool read_elements(const ContentTest *test, Oid sought, Elements *out)
{
    const CatStatistics *s = test->statistics;
    if (s->elements.len == 0 || s->element_fractions.len == 0) {
        return false;
    }
    array_view(&s->elements, &out->values);
    array_view(&s->element_fractions, &out->fractions);
    const Oid stored = out->values.elem;
    if (out->fractions.n < out->values.n + 2 || (stored != sought && !(is_text(stored) && is_text(sought)))) {
        return false;
    }
    out->are_lexemes = test->subject->type.oid == OID_TSVECTOR;
    out->type = out->are_lexemes ? value_type_of(stored) : type_of_elements(&test->subject->type, stored);
    out->unlisted = fmin(SELECTIVITY_MATCH, number_at(&out->fractions, out->values.n) / 2);
    return type_compare(&out->type) != NULL;
}

/* Returns the part of the values that have the element. */
static double frequency(const Elements *e, const void *element)
{
    uint32_t low = 0, high = e->values.n;
    while (low < high) {
        const uint32_t middle = (low + high) / 2;
        uint64_t own[2] VALUE_ALIGNED;
        array_element(&e->values, middle, own);
        const int order = e->are_lexemes
                              ? statistics_compare_lexemes(strview_str((const StrView *)own), strview_str(element))
                              : type_cmp(&e->type, own, element);
        if (order == 0) {
            return number_at(&e->fractions, middle);
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return e->unlisted;
}

/* ---- arrays ---- */

/* What the frequencies of a list's elements come to. */
typedef struct Frequencies {
    double of_all, of_none; /* the parts of the values that have all elements, and none */
    double sum;
} Frequencies;

static bool is_repetition(const Elements *e, const ArrayView *list, uint32_t i, const void *element)
{
    enum { COMPARED_MAX = 8 };
    for (uint32_t k = i > COMPARED_MAX ? i - COMPARED_MAX : 0; k < i; k++) {
        uint64_t earlier[2] VALUE_ALIGNED;
        if (array_is_null(list, k)) {
            continue;
        }
        array_element(list, k, earlier);
        if (type_cmp(&e->type, earlier, element) == 0) {
            return true;
        }
    }
    return false;
}

static Frequencies frequencies_of(const Elements *e, const ArrayView *list)
{
    const uint32_t n = MIN(list->n, LOOKUPS_MAX);
    Frequencies f = {.of_all = 1, .of_none = 1};
    for (uint32_t i = 0; i < n; i++) {
        uint64_t element[2] VALUE_ALIGNED;
        if (array_is_null(list, i)) { /* It equals nothing. */
            f.of_all = 0;
            continue;
        }
        array_element(list, i, element);
        if (!is_repetition(e, list, i, element)) {
            const double part = frequency(e, element);
            f.of_all *= part;
            f.of_none *= 1 - part;
            f.sum += part;
        }
    }
    const double scale = n > 0 ? (double)list->n / n : 1;
    return (Frequencies){f.of_all, pow(f.of_none, scale), f.sum * scale};
}

/* An array with n different elements is contained in the list if each of them happens to be in it. */
static double contained(const CatStatistics *s, const Frequencies *f)
{
    ArrayView counts = {0};
    double sum = 0;
    if (s->element_counts.len > 0) {
        array_view(&s->element_counts, &counts);
    }
    if (counts.n < 2) {
        return -1;
    }
    const uint32_t bounds = counts.n - 1;
    const double listed = facts_fraction(f->sum / number_at(&counts, bounds));
    for (uint32_t i = 0; i < bounds; i++) {
        sum += pow(listed, number_at(&counts, i));
    }
    return sum / bounds;
}

double estimate_array_operator(const ContentTest *test)
{
    Elements e;
    ArrayView list;
    array_view(&test->value->u.value->str, &list);
    if (!read_elements(test, list.elem, &e)) {
        return -1;
    }
    const Frequencies f = frequencies_of(&e, &list);
    if (strcmp(test->operator, "<@") == 0) {
        return contained(test->statistics, &f);
    }
    if (strcmp(test->operator, "@>") == 0) {
        return f.of_all;
    }
    return strcmp(test->operator, "&&") == 0 ? 1 - f.of_none : -1;
}

double estimate_array_member(const ContentTest *test)
{
    Elements e;
    const ValueType *type = &test->value->type;
    const bool is_comparable = read_elements(test, type->oid, &e) && e.values.elem_phys == type->phys;
    return is_comparable ? frequency(&e, test->value->u.value) : -1;
}

/* ---- text search ---- */

/* The lexemes that are not listed are taken to begin with the prefix as often as those that are. */
static double prefix_frequency(const Elements *e, Str prefix)
{
    double of_none = 1, of_no_listed = 1, matches = 0;
    for (uint32_t i = 0; i < e->values.n; i++) {
        const double absent = 1 - number_at(&e->fractions, i);
        StrView lexeme;
        array_element(&e->values, i, &lexeme);
        of_no_listed *= absent;
        if (lexeme.len >= prefix.len && memcmp(strview_ptr(&lexeme), prefix.p, prefix.len) == 0) {
            of_none *= absent;
            matches++;
        }
    }
    return fmax(e->unlisted, 1 - of_none + of_no_listed * matches / e->values.n);
}

static double query_frequency(const Elements *e, const TsNode *node, uint32_t *io_lookups_left)
{
    if (*io_lookups_left == 0 || !os_stack_ok(OS_STACK_RESERVE)) {
        return e->unlisted;
    }
    if (node->kind == TS_OPERAND) {
        const StrView lexeme = strview_make(node->lexeme.p, (uint32_t)node->lexeme.len);
        --*io_lookups_left;
        return node->is_prefix ? prefix_frequency(e, node->lexeme) : frequency(e, &lexeme);
    }
    const double right = query_frequency(e, node->right, io_lookups_left);
    if (node->kind == TS_NOT) {
        return 1 - right;
    }
    const double left = query_frequency(e, node->left, io_lookups_left);
    return node->kind == TS_OR ? left + right - left * right : left * right;
}

double estimate_text_search(const Planner *p, const ContentTest *test)
{
    FnCtx fx = {.cx = p->cx, .arena = p->b.arena};
    uint32_t lookups_left = LOOKUPS_MAX;
    Elements e;
    TsQuery query;
    if (!read_elements(test, OID_TEXT, &e)) {
        return -1;
    }
    const Status st = ts_read_query(&fx, strview_str(&test->value->u.value->str), &query);
    if (st != ST_OK) {
        *p->failed = st;
        return -1;
    }
    return query.root != NULL ? query_frequency(&e, query.root, &lookups_left) : 0;
}
