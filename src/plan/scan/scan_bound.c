/*
 * plan/scan/scan_bound.c: what one condition says about one key of a B+tree index.
 *
 * expr_index_bound reads comparisons, lists, null tests and LIKE. This file adds what only an index has use for: boolean columns, other
 * ways to ask for a prefix, and conditions on several keys at once.
 */
#include "plan/facts.h"
#include "plan/scan/scan.h"
#include "types/place.h"
#include "types/text/collator.h"

/* ---- types ---- */

static bool is_text(Oid oid)
{
    return oid == OID_TEXT || oid == OID_VARCHAR || oid == OID_NAME;
}

/* Do values of both types make equal keys when they are equal? A char(n) is compared with text without its blanks. */
static bool same_keys(Oid from, Oid column)
{
    return from == column || from == opclass_type(column) ||
           (is_text(from) && (is_text(column) || column == OID_BPCHAR));
}

/*
 * Can the executor find the place of the bound's value among the column's keys? Loose pairs (place.h) bound ranges, and leave the condition
 * to be tested.
 */
static bool as_key(const ValueType *column, ExprBound *io)
{
    if (column->oid == OID_OIDVECTOR) {
        return false; /* Equal values may have different keys (cat_key_append). */
    }
    const Expr *v = io->value;
    bool is_list = io->kind == EXPR_BOUND_IN;
    if (v == NULL) {
        return true;
    }
    if (!expr_bound_fits(io, column->collator)) {
        return false;
    }
    Oid from = is_list ? type_element(v->type.oid) : v->type.oid;
    if (same_keys(from, column->oid)) {
        return true;
    }
    bool loose = type_place_is_loose(from, column->oid);
    io->exact &= !loose;
    return type_has_place(from, column->oid) && !(loose && is_list);
}

/* Is `e` the column, perhaps in another representation or under an implicit cast that keeps its order? */
static bool is_column(const Expr *e, ColumnId id)
{
    while (e->kind == EXPR_CALL && e->nargs == 1) {
        const Oid from = e->args[0]->type.oid, to = e->type.oid;
        const bool keeps = e->op == EXPR_FORM_REP || (e->u.call->relabel && opclass_type(from) == to) ||
                           (e->op == EXPR_FORM_CAST_IMPLICIT && type_has_place(to, from));
        if (!keeps) {
            return false;
        }
        e = e->args[0];
    }
    return e->kind == EXPR_COLUMN && e->u.column == id;
}

/* Of a placed expression: has it one value during a scan? */
static bool is_value(const Expr *e)
{
    return !(e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_VOLATILE));
}

/* ---- one key ---- */

/* column, NOT column, column IS TRUE, column IS FALSE. */
static Status truth_bound(Planner *p, const Expr *cond, ColumnId id, bool *out_found, ExprBound *out)
{
    const bool test = cond->kind == EXPR_BOOL_TEST && (cond->op == EXPR_IS_TRUE || cond->op == EXPR_IS_FALSE);
    const Expr *column = test || cond->kind == EXPR_NOT ? cond->args[0] : cond;
    *out_found = column->kind == EXPR_COLUMN && column->u.column == id;
    *out = (ExprBound){.column = column, .kind = EXPR_BOUND_EQ, .exact = true};
    return *out_found ? expr_const_bool(&p->b, test ? cond->op == EXPR_IS_TRUE : cond == column, &out->value) : ST_OK;
}

/* Returns the text that every match of an anchored regular expression begins with; empty if that is not obvious. */
static Str regex_prefix(Str pattern)
{
    if (pattern.len == 0 || pattern.p[0] != '^' || memchr(pattern.p, '|', pattern.len) != NULL) {
        return (Str){pattern.p, 0};
    }
    /* SIMILAR TO and psql put the whole pattern into one group. */
    const bool grouped = pattern.len > 3 && pattern.p[1] == '(' && pattern.p[pattern.len - 1] == '$' &&
                         memchr(pattern.p, ')', pattern.len) == pattern.p + pattern.len - 2;
    const size_t first = !grouped ? 1 : memcmp(pattern.p, "^(?:", 4) == 0 ? 4 : 2;
    size_t end = first;
    while (end < pattern.len && strchr("\\^$.[]()*+?{}", pattern.p[end]) == NULL) {
        end++;
    }
    if (end > first && end < pattern.len &&
        strchr("*?{(", pattern.p[end]) != NULL) { /* the last character may be optional */
        do {
            end--;
        } while (end > first && ((uint8_t)pattern.p[end] & 0xc0) == 0x80);
    }
    return (Str){pattern.p + first, end - first};
}

/* Recognizes starts_with(column, value), column ^@ value and column ~ '^text' as prefix bounds. */
static Status prefix_bound(Planner *p, const Expr *cond, ColumnId id, bool *out_found, ExprBound *out)
{
    enum { NAMEREGEXEQ = 79, TEXTREGEXEQ = 1254 }; /* pg_proc.oid */
    const Oid fn = cond->nargs == 2 && cond->u.call->call.fn != NULL ? cond->u.call->call.fn->oid : 0;
    *out_found = false;
    if ((fn != PROC_STARTS_WITH && fn != TEXTREGEXEQ && fn != NAMEREGEXEQ) || !is_column(cond->args[0], id)) {
        return ST_OK;
    }
    const Expr *value = cond->args[1];
    *out = (ExprBound){
        .column = cond->args[0], .kind = EXPR_BOUND_PREFIX, .value = value, .exact = fn == PROC_STARTS_WITH};
    if (fn == PROC_STARTS_WITH || !expr_is_const(value) || value->u.value == NULL) {
        *out_found = fn == PROC_STARTS_WITH && is_value(value);
        return ST_OK;
    }
    const Str prefix = regex_prefix(strview_str(&value->u.value->str));
    const StrView text = strview_make(prefix.p, (uint32_t)prefix.len);
    *out_found = prefix.len > 0;
    return *out_found ? expr_const(&p->b, &value->type, &text, -1, &out->value) : ST_OK;
}

/* Recognizes ~<~, ~<=~, ~>=~ and ~>~, which compare bytes under any collation. */
static bool bytes_bound(const Expr *cond, ColumnId id, ExprBound *out)
{
    const OperRow *op = cond->nargs == 2 ? oper_by_oid(cond->u.call->oper) : NULL;
    if (op == NULL || op->name[0] != '~' || strncmp(op->restrict_fn, "scalar", 6) != 0 ||
        (op->left != OID_TEXT && op->left != OID_BPCHAR)) {
        return false;
    }
    const bool is_turned = is_value(cond->args[0]);
    const bool is_upper = (op->name[1] == '<') != is_turned, is_inclusive = op->name[2] == '=';
    const ExprBoundKind upper = is_inclusive ? EXPR_BOUND_LE : EXPR_BOUND_LT;
    const ExprBoundKind lower = is_inclusive ? EXPR_BOUND_GE : EXPR_BOUND_GT;
    const Expr *column = expr_without_collate(cond->args[is_turned]), *value = cond->args[!is_turned];
    *out = (ExprBound){.column = column, .kind = is_upper ? upper : lower, .value = value, .exact = true};
    return is_column(column, id) && is_value(value);
}

static ExprVisit find_leading_wildcard(void *found, const Expr *e)
{
    const Str text =
        expr_is_const(e) && e->u.value != NULL && is_text(e->type.oid) ? strview_str(&e->u.value->str) : (Str){0};
    if (text.len == 0) {
        return EXPR_DESCEND;
    }
    *(bool *)found = text.p[0] == '%' || text.p[0] == '_';
    return EXPR_STOP;
}

/* Builds the expression for what a pattern has before its first wildcard or escape. */
static Status pattern_prefix(const ExprBuilder *b, const Expr *pattern, const Expr **out)
{
    enum { PROC_SPLIT_PART = 2088 };
    const ValueType text = value_type_of(OID_TEXT), integer = value_type_of(OID_INT4);
    const Expr *args[3];
    TRY(expr_collate(b, pattern, COLLATION_C, -1, &args[0]));
    TRY(expr_const(b, &integer, &(int32_t){1}, -1, &args[2]));
    for (const char *special = "%_\\"; *special != '\0'; special++) {
        const StrView separator = strview_make(special, 1);
        TRY(expr_const(b, &text, &separator, -1, &args[1]));
        TRY(expr_function(b, fn_by_oid(PROC_SPLIT_PART), EXPR_FORM_FUNCTION, args, 3, OID_TEXT, COLLATION_C, -1, out));
        args[0] = *out;
    }
    return ST_OK;
}

/*
 * Recognizes column LIKE f('abc%'), where f is an immutable routine, which planning does not run. The scan computes
 * the prefix. If the first text among the arguments begins with a wildcard, there will hardly be one.
 */
static Status computed_like_bound(Planner *p, const Expr *cond, ColumnId id, bool *out_found, ExprBound *out)
{
    bool has_no_prefix = false;
    const OperRow *op = oper_by_oid(cond->u.call->oper);
    const bool is_like = op != NULL && op->left == OID_TEXT && strcmp(op->name, "~~") == 0;
    *out_found = false;
    if (!is_like || expr_is_const(cond->args[1]) || !is_column(cond->args[0], id) ||
        (cond->args[1]->facts & ~(unsigned)EXPR_HAS_LEAK) != 0 ||
        !collator_is_deterministic(cond->args[0]->type.collator)) {
        return ST_OK;
    }
    TRY(expr_walk(cond->args[1], find_leading_wildcard, &has_no_prefix, p->cx->err));
    *out = (ExprBound){.column = cond->args[0], .kind = EXPR_BOUND_PREFIX};
    *out_found = !has_no_prefix;
    return *out_found ? pattern_prefix(&p->b, cond->args[1], &out->value) : ST_OK;
}

/* Recognizes the bounds that only text has. */
static Status text_bound(Planner *p, const Expr *cond, ColumnId id, bool *out_found, ExprBound *out)
{
    TRY(prefix_bound(p, cond, id, out_found, out));
    return *out_found ? ST_OK : computed_like_bound(p, cond, id, out_found, out);
}

/* `e` with a column in the place of key k, and that column's id; NO_COLUMN: the scan does not read it. */
static Status over_key(const Scan *s, const Match *m, uint32_t k, const Expr **io, ColumnId *out_id)
{
    const int16_t attribute = m->index->columns[k].attnum;
    *out_id = attribute > 0 ? s->ids[attribute] - 1 : INDEX_KEY_COLUMN;
    return attribute == 0 ? index_condition(s->p, *io, m->keys[k], io) : ST_OK;
}

Status scan_bound(const Scan *s, const Match *m, uint32_t k, const Expr *cond, bool *out_found, ExprBound *out)
{
    const ValueType *type = &m->index->columns[k].type;
    ColumnId id;
    *out_found = false;
    TRY(over_key(s, m, k, &cond, &id));
    if (id == NO_COLUMN) {
        return ST_OK;
    }
    TRY(expr_index_bound(&s->p->b, cond, id, NULL, NULL, out_found, out));
    if (!*out_found && type->oid == OID_BOOL) {
        TRY(truth_bound(s->p, cond, id, out_found, out));
    } else if (!*out_found && cond->kind == EXPR_CALL) {
        *out_found = bytes_bound(cond, id, out);
        if (!*out_found && is_text(type->oid)) {
            TRY(text_bound(s->p, cond, id, out_found, out));
        }
    }
    *out_found = *out_found && as_key(type, out);
    return ST_OK;
}

Status scan_is_fixed(const Scan *s, const Expr *column, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < s->conds->n && column->kind == EXPR_COLUMN && !*out; i++) {
        ExprBound b;
        TRY(expr_index_bound(&s->p->b, s->conds->v[i], column->u.column, NULL, NULL, out, &b));
        *out = *out && (b.kind == EXPR_BOUND_EQ || b.kind == EXPR_BOUND_NULL) && as_key(&column->type, &b) && b.exact;
    }
    return ST_OK;
}

/* ---- several keys ---- */

/*
 * Derives the bound of key `k` from field `i` of a row comparison; its kind is 0 if there is none. Like the OR form
 * below, the comparison says that each key is at least (at most) a value if the keys before it equal theirs. The bound
 * is `exact` if a following key may continue from it.
 */
static Status row_step(const Scan *s, const Match *m, uint32_t k, const Expr *row, uint32_t i, ExprBound *out)
{
    const uint32_t n = row->nargs / 2;
    const ValueType *type = &m->index->columns[k].type;
    ColumnId id;
    *out = (ExprBound){0};
    if (i == n) {
        return ST_OK;
    }
    const bool turned = is_value(row->args[0]);
    const Expr *column = row->args[turned ? n + i : i], *value = row->args[turned ? i : n + i];
    const bool less = (row->op == EXPR_ROW_LT || row->op == EXPR_ROW_LE) != turned;
    column = expr_without_collate(column);
    TRY(over_key(s, m, k, &column, &id));
    ExprBound b = {.column = column, .kind = less ? EXPR_BOUND_LE : EXPR_BOUND_GE, .value = value, .exact = true};
    b.collator = value->type.collator;
    if (id != NO_COLUMN && is_column(column, id) && is_value(value) && as_key(type, &b)) {
        *out = b;
    }
    return ST_OK;
}

/* Finds an exact comparison of key `k` in an arm of an OR, with `value` unless that is NULL. Kind 0 means none. */
static Status arm_bound(const Scan *s, const Match *m, uint32_t k, const Expr *const *arm, const Expr *value,
                        ExprBound *out)
{
    const bool several = (*arm)->kind == EXPR_AND;
    for (uint32_t i = 0; i < (several ? (*arm)->nargs : 1); i++) {
        bool found;
        TRY(scan_bound(s, m, k, several ? (*arm)->args[i] : *arm, &found, out));
        found = found && out->exact && out->kind <= EXPR_BOUND_GT;
        TRY(found && value != NULL ? expr_equal(out->value, value, s->p->cx->err, &found) : ST_OK);
        if (found) {
            return ST_OK;
        }
    }
    *out = (ExprBound){0};
    return ST_OK;
}

/*
 * Derives the bound of key `k` from an OR such as a > x OR (a = x AND b > y). `io_arms` has the arms that a row can
 * satisfy if the keys before `k` equal their values.
 */
static Status or_step(const Scan *s, const Match *m, uint32_t k, const Expr *either, uint64_t *io_arms, ExprBound *out)
{
    ExprBound all = {.exact = true};
    *out = (ExprBound){0};
    for (uint64_t rest = *io_arms; rest != 0; rest &= rest - 1) {
        const int arm = __builtin_ctzll(rest);
        ExprBound b;
        TRY(arm_bound(s, m, k, &either->args[arm], all.value, &b));
        const ExprBoundKind side = b.kind < EXPR_BOUND_EQ ? EXPR_BOUND_LE : EXPR_BOUND_GE;
        if (b.kind == 0 || (b.kind != EXPR_BOUND_EQ && all.kind != 0 && all.kind != side)) {
            return ST_OK;
        }
        if (b.kind != EXPR_BOUND_EQ) {
            all = b;
            all.kind = side;
        }
        all.value = b.value;
        *io_arms &= b.kind == EXPR_BOUND_LT || b.kind == EXPR_BOUND_GT ? ~(UINT64_C(1) << arm) : UINT64_MAX;
    }
    *out = all;
    return ST_OK;
}

/* Does the bound of key k limit the keys' bytes from below? */
static bool is_lower_in_tree(const Match *m, uint32_t k, const ExprBound *b)
{
    return (b->kind == EXPR_BOUND_GE) != m->index->columns[k].desc;
}

Status scan_row_bound(const Scan *s, const Match *m, uint32_t k, const Expr *cond, bool *out_found, ExprBound *out,
                      Exprs *more)
{
    const bool is_row = cond->kind == EXPR_ROW_COMPARE;
    *out_found = false;
    if ((!is_row && (cond->kind != EXPR_OR || cond->nargs > KEYS_MAX)) || (cond->facts & EXPR_HAS_VOLATILE)) {
        return ST_OK;
    }
    uint64_t arms = is_row ? 0 : (UINT64_C(1) << cond->nargs) - 1;
    TRY(is_row ? row_step(s, m, k, cond, 0, out) : or_step(s, m, k, cond, &arms, out));
    *out_found = out->kind != 0;
    for (uint32_t i = 1; *out_found && out->exact && k + i < m->index->n_keys; i++) {
        ExprBound next;
        TRY(is_row ? row_step(s, m, k + i, cond, i, &next) : or_step(s, m, k + i, cond, &arms, &next));
        if (next.kind == 0 || !next.exact || is_lower_in_tree(m, k + i, &next) != is_lower_in_tree(m, k, out)) {
            break;
        }
        TRY(PUSH(s->p, more, next.value));
    }
    out->exact = false;
    return ST_OK;
}
