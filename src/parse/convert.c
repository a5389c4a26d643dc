/*
 * parse/convert.c: PostgreSQL's raw parse tree into ours.
 *
 * Key idea: the conversion functions are made from the node table (ast_nodes.def), one per node, each a straight run of
 * field conversions; by hand are the few nodes whose shape differs (ast_own.def).
 *
 * Nothing that the grammar says can be overlooked: a node, a field or a value of an enumeration that the tables do not name
 * is an error (A4).
 */
#include <postgres.h>

#include <nodes/parsenodes.h>
#include <nodes/pg_list.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#undef snprintf /* PostgreSQL's own is hidden in the library */

#include "base/try.h"
#include "os/thread.h"
#include "parse/constraint_words.h"
#include "parse/convert_int.h"
#include "parse/parse.h"
#include "parse/scan.h"

/* A list of VALUES may have millions of rows; interrupts are polled between so many items. */
enum { POLL_EVERY = 1024 };

typedef struct Conv {
    Ctx *cx;
    Arena *arena;
    const char *text;
    size_t len;
    const ShortText *shortened; /* NULL: the parser has read the text itself */
    bool stored;                /* see ParseEnv */
    const Node *shared;         /* the source of the last SET (a, b) = source, */
    AstNode *shared_ast;        /* and what became of it */
} Conv;

static Status conv_node(Conv *cv, const Node *node, AstNode **out);

static Status conv_alloc(Conv *cv, size_t bytes, void **out)
{
    *out = arena_alloc(cv->arena, bytes);
    return LIKELY(*out != NULL) ? ST_OK : ctx_nomem(cv->cx, bytes);
}

/* A location of the parser's tree as an offset in cv->text; -1 stays. */
static int conv_location(const Conv *cv, int location)
{
    return cv->shortened == NULL || location < 0 ? location : (int)short_text_offset(cv->shortened, (size_t)location);
}

static Status new_node(Conv *cv, size_t bytes, AstTag tag, int location, void **out)
{
    TRY(conv_alloc(cv, bytes, out));
    *(AstNode *)*out = (AstNode){(uint16_t)tag, conv_location(cv, location)};
    return ST_OK;
}

static Status conv_str(Conv *cv, const char *s, Str *out)
{
    if (s == NULL) {
        *out = (Str){NULL, 0};
        return ST_OK;
    }
    const LongLiteral *literal = cv->shortened != NULL ? short_text_literal(cv->shortened, s) : NULL;
    if (literal != NULL) {
        return short_text_value(cv->cx, cv->shortened, literal, out);
    }
    size_t len = strlen(s);
    void *copy;
    TRY(conv_alloc(cv, len + 1, &copy));
    memcpy(copy, s, len + 1);
    *out = (Str){copy, len};
    return ST_OK;
}

static Status conv_names(Conv *cv, const List *list, AstNames *out)
{
    uint32_t n = (uint32_t)list_length(list);
    void *items = NULL;
    if (n > 0) {
        TRY(conv_alloc(cv, n * sizeof(Str), &items));
    }
    *out = (AstNames){items, n};
    for (uint32_t i = 0; i < n; i++) {
        TRY(conv_str(cv, strVal(list->elements[i].ptr_value), &out->items[i]));
    }
    return ST_OK;
}

static Status conv_list_with(Conv *cv, const List *list, Status (*item)(Conv *, const Node *, AstNode **), AstList *out)
{
    uint32_t n = (uint32_t)list_length(list);
    void *items = NULL;
    if (n > 0) {
        TRY(conv_alloc(cv, n * sizeof(AstNode *), &items));
    }
    *out = (AstList){items, n};
    for (uint32_t i = 0; i < n; i++) {
        if (UNLIKELY(i % POLL_EVERY == POLL_EVERY - 1)) {
            TRY(ctx_poll(cv->cx));
        }
        TRY(item(cv, list->elements[i].ptr_value, &out->items[i]));
    }
    return ST_OK;
}

static Status conv_list(Conv *cv, const List *list, AstList *out)
{
    return conv_list_with(cv, list, conv_node, out);
}

/* A name of one part: PostgreSQL's plain string where a list of objects is named. */
static Status conv_object(Conv *cv, const Node *node, AstNode **out)
{
    if (node == NULL || !IsA(node, String)) {
        return conv_node(cv, node, out);
    }
    void *d;
    TRY(new_node(cv, sizeof(AstName), AST_NAME, -1, &d));
    AstNames *names = &((AstName *)d)->names;
    void *items;
    TRY(conv_alloc(cv, sizeof(Str), &items));
    *names = (AstNames){items, 1};
    TRY(conv_str(cv, strVal(node), &names->items[0]));
    *out = d;
    return ST_OK;
}

static Status conv_shared(Conv *cv, const MultiAssignRef *ref, AstNode **out)
{
    if (ref->colno > 1 && ref->source == cv->shared) {
        *out = cv->shared_ast;
        return ST_OK;
    }
    TRY(conv_node(cv, ref->source, out));
    cv->shared = ref->source;
    cv->shared_ast = *out;
    return ST_OK;
}

/* libpg_query reads $n where PostgreSQL's grammar does not, for the sake of normalized texts. */
static Status reject_param(Conv *cv, const Node *node)
{
    if (node == NULL || !IsA(node, ParamRef)) {
        return ST_OK;
    }
    const ParamRef *param = (const ParamRef *)node;
    Status st = err_set(cv->cx->err, ST_SYNTAX_ERROR, "syntax error at or near \"$%d\"", param->number);
    err_position(cv->cx->err, parse_position(cv->text, cv->len, conv_location(cv, param->location)));
    return st;
}

static Status check_def_elem(Conv *cv, const DefElem *s)
{
    return reject_param(cv, s->arg);
}

static Status check_variable_set(Conv *cv, const VariableSetStmt *s)
{
    for (int i = 0; i < list_length(s->args); i++) {
        TRY(reject_param(cv, s->args->elements[i].ptr_value));
    }
    return ST_OK;
}

/* EXTRACT($1 FROM x) */
static Status check_func_call(Conv *cv, const FuncCall *s)
{
    if (s->funcformat != COERCE_SQL_SYNTAX || list_length(s->funcname) != 2 || list_length(s->args) == 0) {
        return ST_OK;
    }
    bool extract = strcmp(strVal(s->funcname->elements[1].ptr_value), "extract") == 0;
    return extract ? reject_param(cv, s->args->elements[0].ptr_value) : ST_OK;
}

/* The grammar qualifies json_object(a, b), which would hide a user's function of that name. */
static void unqualify_json_object(const Conv *cv, AstFuncCall *d)
{
    const Str word = STR_LIT("json_object");
    const size_t at = (size_t)d->node.location;
    if (d->name.count == 2 && d->node.location >= 0 && str_eq(d->name.items[1], word) &&
        str_eq(d->name.items[0], STR_LIT("pg_catalog")) && (cv->text[at] | 0x20) == 'j') {
        d->name = (AstNames){d->name.items + 1, 1};
    }
}

static bool is_word(const Scanner *s, ScanToken t, const char *word)
{
    return str_eq_ascii_nocase((Str){s->text + t.begin, t.len}, str_from(word));
}

/* Does `word` follow the first `last` that is outside parentheses in the text of the constraint? */
static bool follows(const Conv *cv, const AstConstraint *d, const char *last, const char *word)
{
    Scanner s = scan_begin(cv->text + d->node.location, cv->len - (size_t)d->node.location);
    ScanToken t;
    int depth = 0;
    do {
        t = scan_next(&s);
        depth += is_word(&s, t, "(") - is_word(&s, t, ")");
    } while (t.kind != SCAN_END && t.kind != SCAN_ERROR && (depth > 0 || !is_word(&s, t, last)));
    return is_word(&s, scan_next(&s), word);
}

static bool stands_for_alter(const AstConstraint *d)
{
    return d->index_name.p != NULL && d->index_name.len == 0;
}

static void restore_words(const Conv *cv, AstConstraint *d)
{
    const size_t at = (size_t)d->node.location;
    const ConstraintWords words = stands_for_alter(d) ? constraint_words_of_alter(cv->text, cv->len, at)
                                                      : constraint_words(cv->text, cv->len, at);
    d->has_period = words.has_period;
    d->fk_ref_period = words.has_referenced_period;
    d->sets_enforced = words.sets_enforced;
    d->not_enforced = words.not_enforced;
    d->sets_inherit = words.sets_inherit;
    d->no_inherit |= words.no_inherit;
    d->keeps_timing = stands_for_alter(d) && !words.sets_timing;
}

/* Restores what the grammar was not told (tokens.h). */
static void restore_later_syntax(const Conv *cv, AstConstraint *d)
{
    if (d->kind == AST_CONSTRAINT_GENERATED) {
        d->generated_when = follows(cv, d, ")", "stored") ? 's' : 'v';
    } else if (d->kind == AST_CONSTRAINT_NOT_NULL) {
        d->no_inherit |= follows(cv, d, "null", "no");
    } else if (d->kind == AST_CONSTRAINT_CHECK && d->expr->tag == AST_NULL_TEST && d->expr->location < 0) {
        d->kind = AST_CONSTRAINT_NOT_NULL;
        d->keys = AST_CAST(((const AstNullTest *)d->expr)->arg, ColumnRef, COLUMN_REF)->names;
        d->expr = NULL;
    } else if (d->node.location > 0) { /* The grammar gives none to the node of ALTER CONSTRAINT. */
        restore_words(cv, d);
    }
}

static void restore_only(const Conv *cv, AstVacuumRelation *d)
{
    const size_t at = (size_t)d->relation->node.location;
    Scanner s = scan_begin(cv->text + at, cv->len - at);
    d->relation->inherit = !is_word(&s, scan_next(&s), "only");
}

static void restore_large_objects(const Conv *cv, AstGrantStmt *d)
{
    const AstRoleSpec *first = AST_CAST(d->grantees.items[0], RoleSpec, ROLE_SPEC);
    (void)cv;
    if (first->kind == AST_ROLE_NAME && first->name.len == 0) {
        d->object_kind = AST_OBJECT_LARGEOBJECT;
        d->grantees = (AstList){d->grantees.items + 1, d->grantees.count - 1};
    }
}

static void restore_command(const Conv *cv, AstAlterTableCmd *d)
{
    const AstConstraint *c = d->kind == AST_ALTER_ADD_CONSTRAINT ? (const AstConstraint *)d->def : NULL;
    (void)cv;
    if (c != NULL && c->kind == AST_CONSTRAINT_NOT_NULL) {
        d->kind = AST_ALTER_SET_NOT_NULL;
        d->name = c->keys.items[0];
    } else if (c != NULL && stands_for_alter(c)) {
        d->kind = AST_ALTER_ALTER_CONSTRAINT;
    }
}

/* Enumerations: our value for PostgreSQL's, or -1. */

#define VALUE(ours, theirs)                                                                                            \
    case theirs: return ours;
#define ENUM(E, values)                                                                                                \
    static int map_##E(int value)                                                                                      \
    {                                                                                                                  \
        switch (value) {                                                                                               \
        default: return -1; values                                                                                     \
        }                                                                                                              \
    }
#include "parse/ast_enums.def"

static int map_object_type(int type)
{
    switch (type) {
#define OBJECT(K, name) VALUE(AST_OBJECT_##K, OBJECT_##K)
#include "parse/ast_objects.def"
#undef OBJECT
    default: return -1;
    }
}

static int map_alter_type(int type)
{
    switch (type) {
#define ALTER(K, theirs) VALUE(AST_ALTER_##K, theirs)
#include "parse/ast_alter.def"
#undef ALTER
    default: return -1;
    }
}

static Status refuse_unknown(const Conv *cv, const char *node, const char *part)
{
    Status st = err_set(cv->cx->err, ST_FEATURE_NOT_SUPPORTED, "this form of the statement is not supported");
    err_detail(cv->cx->err, "The parser's node %s has an unknown value in %s.", node, part);
    return st;
}

/* `rest` is a copy of a node, in which the fields that were converted are cleared. The parser makes its nodes of zeros. */
static inline Status check_rest(const Conv *cv, const char *node, const void *rest, size_t bytes)
{
    static const char zeros[256];
    ASSERT(bytes <= sizeof zeros);
    return LIKELY(memcmp(rest, zeros, bytes) == 0) ? ST_OK : refuse_unknown(cv, node, "a field");
}

/* Begins and ends the conversion of `s`, a node of type P; between them TAKE(field) reads a field. */
#define BEGIN_TAKING(P)                                                                                                \
    const char *const node_name = #P;                                                                                  \
    P rest;                                                                                                            \
    memcpy(&rest, s, sizeof rest);                                                                                     \
    memset(&rest, 0, sizeof(NodeTag));
#define TAKE(field) (rest.field = 0, s->field)
#define END_TAKING() TRY(check_rest(cv, node_name, &rest, sizeof rest));

/* The tags by struct name, for F_PTR's assertion. */
enum {
#define NODE(N, P, T) TAG_OF_##N = AST_##T,
#define OWN(N, T) TAG_OF_##N = AST_##T,
#include "parse/ast_nodes_all.h"
};

/* One function per node of the table: conv_P(cv, s, out). */
#define NODE_BEGIN(N, P, T, location)                                                                                  \
    static Status conv_##P(Conv *cv, const P *s, AstNode **out)                                                        \
    {                                                                                                                  \
        void *fresh;                                                                                                   \
        BEGIN_TAKING(P) \
        TRY(new_node(cv, sizeof(Ast##N), AST_##T, location, &fresh));                                                  \
        Ast##N *d = fresh;                                                                                             \
        (void)d;
#define NODE(N, P, T) NODE_BEGIN(N, P, T, -1)
#define NODE_AT(N, P, T) NODE_BEGIN(N, P, T, TAKE(location))
#define F_NODE(ours, theirs) TRY(conv_node(cv, (const Node *)TAKE(theirs), &d->ours));
#define F_SHARED(ours, theirs) (void)TAKE(theirs); TRY(conv_shared(cv, s, &d->ours));
#define F_PTR(N, ours, theirs)                                                                                         \
    {                                                                                                                  \
        AstNode *child;                                                                                                \
        TRY(conv_node(cv, (const Node *)TAKE(theirs), &child));                                                           \
        ASSERT(child == NULL || child->tag == TAG_OF_##N); /* A1 */                                                    \
        d->ours = (Ast##N *)child;                                                                                     \
    }
#define F_LIST(ours, theirs) TRY(conv_list(cv, TAKE(theirs), &d->ours));
#define F_NAMES(ours, theirs) TRY(conv_names(cv, TAKE(theirs), &d->ours));
#define F_OBJECT(ours, theirs) TRY(conv_object(cv, TAKE(theirs), &d->ours));
#define F_OBJECTS(ours, theirs) TRY(conv_list_with(cv, TAKE(theirs), conv_object, &d->ours));
#define F_STR(ours, theirs) TRY(conv_str(cv, TAKE(theirs), &d->ours));
#define F_BOOL(ours, theirs) d->ours = TAKE(theirs);
#define F_CHAR(ours, theirs) d->ours = (char)TAKE(theirs);
#define F_INT(ours, theirs) d->ours = (int32_t)TAKE(theirs);
#define F_INT64(ours, theirs) d->ours = TAKE(theirs);
#define F_ENUM(E, ours, theirs) F_MAP(E, ours, theirs, map_##E)
#define F_MAP(E, ours, theirs, fn) \
    { \
        const int value = fn((int)TAKE(theirs)); \
        TRY(value >= 0 ? ST_OK : refuse_unknown(cv, node_name, #theirs)); \
        d->ours = (E)value; \
    }
#define F_STORED(ours) d->ours = cv->stored;
#define F_LATER(ours) d->ours = false;
#define F_UNUSED(theirs) (void)TAKE(theirs);
#define F_ADJUST(fn) fn(cv, d);
#define F_CHECK(fn) TRY(fn(cv, s));
#define END(N)                                                                                                         \
    END_TAKING() \
    *out = (AstNode *)d;                                                                                               \
    return ST_OK;                                                                                                      \
    }

#include "parse/ast_nodes.def"

#undef NODE
#undef NODE_AT
#undef F_NODE
#undef F_SHARED
#undef F_PTR
#undef F_LIST
#undef F_NAMES
#undef F_OBJECT
#undef F_OBJECTS
#undef F_STR
#undef F_BOOL
#undef F_CHAR
#undef F_INT
#undef F_INT64
#undef F_ENUM
#undef F_MAP
#undef F_STORED
#undef F_LATER
#undef F_UNUSED
#undef F_ADJUST
#undef F_CHECK
#undef END

/* The nodes of ast_own.def, by hand. All their fields are read, as long as they have no more than these. */

STATIC_ASSERT(sizeof(A_Const) == 32 && sizeof(ColumnRef) == 24 && sizeof(TypeCast) == 32 && sizeof(RawStmt) == 24,
              "a node that is converted by hand has changed");

/*
 * A number without its underscores, and in decimal if it has at most 64 bits: so 0xFFFFFFFF is a bigint to all who read the tree.
 * Larger ones keep their prefix, which the input of numeric knows.
 */
static Status plain_number(Conv *cv, const char *written, Str *out)
{
    enum { DIGITS_MAX = 24 };
    void *fresh;
    TRY(conv_alloc(cv, strlen(written) + DIGITS_MAX, &fresh));
    char *text = fresh;
    size_t len = 0;
    for (const char *p = written; *p != '\0'; p++) {
        text[len] = *p;
        len += *p != '_';
    }
    text[len] = '\0';
    char *digits = text + (text[0] == '-');
    const int letter = digits[0] == '0' ? digits[1] | 0x20 : 0;
    if (letter == 'x' || letter == 'o' || letter == 'b') {
        errno = 0;
        const unsigned long long value = strtoull(digits + 2, NULL, letter == 'x' ? 16 : letter == 'o' ? 8 : 2);
        if (errno == 0) {
            len = (size_t)(digits - text) + (size_t)snprintf(digits, DIGITS_MAX, "%llu", value);
        }
    }
    *out = (Str){text, len};
    return ST_OK;
}

static Status new_const(Conv *cv, AstConstKind kind, int location, AstConst **out)
{
    void *d;
    TRY(new_node(cv, sizeof(AstConst), AST_CONST, location, &d));
    *out = d;
    (*out)->kind = kind;
    (*out)->ival = 0;
    (*out)->text = (Str){NULL, 0};
    return ST_OK;
}

/* A value node; inside an A_Const its location is the constant's. */
static Status conv_value(Conv *cv, const Node *value, int location, AstNode **out)
{
    AstConst *d;
    switch (nodeTag(value)) {
    case T_Integer:
        TRY(new_const(cv, AST_CONST_INT, location, &d));
        d->ival = intVal(value);
        break;
    case T_Boolean:
        TRY(new_const(cv, AST_CONST_BOOL, location, &d));
        d->ival = boolVal(value);
        break;
    case T_Float:
        TRY(new_const(cv, AST_CONST_FLOAT, location, &d));
        TRY(plain_number(cv, ((const Float *)value)->fval, &d->text));
        break;
    case T_String:
        TRY(new_const(cv, AST_CONST_STRING, location, &d));
        TRY(conv_str(cv, strVal(value), &d->text));
        break;
    case T_BitString:
        TRY(new_const(cv, AST_CONST_BIT, location, &d));
        TRY(conv_str(cv, ((const BitString *)value)->bsval, &d->text));
        break;
    default: UNREACHABLE();
    }
    *out = &d->node;
    return ST_OK;
}

static Status conv_A_Const(Conv *cv, const A_Const *s, AstNode **out)
{
    if (!s->isnull) {
        return conv_value(cv, &s->val.node, s->location, out);
    }
    AstConst *d;
    TRY(new_const(cv, AST_CONST_NULL, s->location, &d));
    *out = &d->node;
    return ST_OK;
}

static Status conv_ColumnRef(Conv *cv, const ColumnRef *s, AstNode **out)
{
    void *fresh;
    TRY(new_node(cv, sizeof(AstColumnRef), AST_COLUMN_REF, s->location, &fresh));
    AstColumnRef *d = fresh;
    uint32_t n = (uint32_t)list_length(s->fields);
    ASSERT(n > 0);
    d->star = IsA(s->fields->elements[n - 1].ptr_value, A_Star);
    d->names = (AstNames){NULL, n - d->star};
    if (d->names.count > 0) {
        TRY(conv_alloc(cv, d->names.count * sizeof(Str), &fresh));
        d->names.items = fresh;
    }
    for (uint32_t i = 0; i < d->names.count; i++) {
        TRY(conv_str(cv, strVal(s->fields->elements[i].ptr_value), &d->names.items[i]));
    }
    *out = &d->node;
    return ST_OK;
}

/* The grammar's TRUE and FALSE: a boolean constant cast, without location, to pg_catalog.bool. */
static bool is_bool_literal(const TypeCast *s)
{
    return s->location == -1 && IsA(s->arg, A_Const) && !((const A_Const *)s->arg)->isnull &&
           IsA(&((const A_Const *)s->arg)->val, Boolean);
}

static Status conv_TypeCast(Conv *cv, const TypeCast *s, AstNode **out)
{
    if (is_bool_literal(s)) {
        return conv_node(cv, s->arg, out);
    }
    if (s->location == -1) {
        TRY(reject_param(cv, s->arg)); /* DATE $1 */
    }
    void *fresh;
    TRY(new_node(cv, sizeof(AstTypeCast), AST_TYPE_CAST, s->location, &fresh));
    AstTypeCast *d = fresh;
    TRY(conv_node(cv, s->arg, &d->arg));
    AstNode *type;
    TRY(conv_node(cv, (const Node *)s->typeName, &type));
    ASSERT(type->tag == AST_TYPE_NAME);
    d->type = (AstTypeName *)type;
    *out = &d->node;
    return ST_OK;
}

static Status conv_String(Conv *cv, const String *s, AstNode **out)
{
    void *d;
    TRY(new_node(cv, sizeof(AstString), AST_STRING, -1, &d));
    *out = d;
    return conv_str(cv, s->sval, &((AstString *)d)->text);
}

static Status conv_A_Star(Conv *cv, const A_Star *s, AstNode **out)
{
    (void)s;
    void *d;
    TRY(new_node(cv, sizeof(AstStar), AST_STAR, -1, &d));
    *out = d;
    return ST_OK;
}

static Status conv_CreateForeignTableStmt(Conv *cv, const CreateForeignTableStmt *s, AstNode **out)
{
    void *fresh;
    AstNode *table;
    TRY(new_node(cv, sizeof(AstCreateForeignTableStmt), AST_CREATE_FOREIGN_TABLE_STMT, -1, &fresh));
    AstCreateForeignTableStmt *d = fresh;
    TRY(conv_CreateStmt(cv, &s->base, &table));
    d->table = AST_CAST(table, CreateStmt, CREATE_STMT);
    *out = &d->node;
    TRY(conv_str(cv, s->servername, &d->server));
    return conv_list(cv, s->options, &d->options);
}

/* A node that is made here must be zeroed whole, since the test for unknown fields also reads its padding. */
static void make_clause(const char *name, void *value, DefElem *out)
{
    memset(out, 0, sizeof *out);
    out->type = T_DefElem;
    out->defname = (char *)name;
    out->arg = value;
    out->location = -1;
}

/* Appends an AstDefElem to a list that has room for it. `function` may be NULL. */
static Status add_language_clause(Conv *cv, const char *name, const List *function, AstList *io_list)
{
    DefElem clause;
    make_clause(name, (void *)function, &clause);
    return conv_DefElem(cv, &clause, &io_list->items[io_list->count++]);
}

/* CREATE LANGUAGE has a name and attributes, as the other statements that become an AstDefineStmt. */
static Status conv_CreatePLangStmt(Conv *cv, const CreatePLangStmt *s, AstNode **out)
{
    const char *const names[] = {"handler", "inline", "validator"};
    const List *const functions[] = {s->plhandler, s->plinline, s->plvalidator};
    void *fresh, *name, *clauses;
    TRY(new_node(cv, sizeof(AstDefineStmt), AST_DEFINE_STMT, -1, &fresh));
    TRY(conv_alloc(cv, sizeof(Str), &name));
    TRY(conv_alloc(cv, (ARRAY_LEN(names) + 1) * sizeof(AstNode *), &clauses));
    AstDefineStmt *d = fresh;
    *d = (AstDefineStmt){
        .node = d->node, .kind = AST_OBJECT_LANGUAGE, .name = {name, 1}, .definition = {clauses, 0}, .replace = s->replace};
    *out = &d->node;
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (functions[i] != NULL) {
            TRY(add_language_clause(cv, names[i], functions[i], &d->definition));
        }
    }
    if (s->pltrusted) {
        TRY(add_language_clause(cv, "trusted", NULL, &d->definition));
    }
    return conv_str(cv, s->plname, &d->name.items[0]);
}

/* CREATE CONVERSION becomes an AstDefineStmt too. Its clauses are for, to, from and perhaps default, in this order. */
static Status conv_CreateConversionStmt(Conv *cv, const CreateConversionStmt *s, AstNode **out)
{
    String encodings[2];
    DefElem clauses[4];
    memset(encodings, 0, sizeof encodings);
    encodings[0].type = encodings[1].type = T_String;
    encodings[0].sval = s->for_encoding_name;
    encodings[1].sval = s->to_encoding_name;
    make_clause("for", &encodings[0], &clauses[0]);
    make_clause("to", &encodings[1], &clauses[1]);
    make_clause("from", s->func_name, &clauses[2]);
    make_clause("default", NULL, &clauses[3]);
    ListCell cells[ARRAY_LEN(clauses)];
    for (size_t i = 0; i < ARRAY_LEN(clauses); i++) {
        cells[i].ptr_value = &clauses[i];
    }
    const int n = (int)ARRAY_LEN(clauses) - !s->def;
    List definition = {.type = T_List, .length = n, .max_length = n, .elements = cells};
    DefineStmt same;
    memset(&same, 0, sizeof same);
    same.type = T_DefineStmt;
    same.kind = OBJECT_CONVERSION;
    same.defnames = s->conversion_name;
    same.definition = &definition;
    return conv_DefineStmt(cv, &same, out);
}

/* Names a relation, or with `trigger` one of its triggers, as COMMENT does. */
static Status conv_relation_name(Conv *cv, const RangeVar *relation, const List *trigger, AstNode **out)
{
    const char *const parts[] = {relation->catalogname, relation->schemaname, relation->relname,
                                 trigger != NULL ? strVal(trigger->elements[0].ptr_value) : NULL};
    void *fresh, *items;
    TRY(new_node(cv, sizeof(AstName), AST_NAME, -1, &fresh));
    TRY(conv_alloc(cv, ARRAY_LEN(parts) * sizeof(Str), &items));
    AstName *d = fresh;
    d->names = (AstNames){items, 0};
    *out = &d->node;
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        if (parts[i] != NULL) {
            TRY(conv_str(cv, parts[i], &d->names.items[d->names.count++]));
        }
    }
    return ST_OK;
}

/* ALTER ... [NO] DEPENDS ON EXTENSION ties an object to an extension, as ADD and DROP do. */
static Status conv_AlterObjectDependsStmt(Conv *cv, const AlterObjectDependsStmt *s, AstNode **out)
{
    AlterExtensionContentsStmt same;
    memset(&same, 0, sizeof same);
    same.type = T_AlterExtensionContentsStmt;
    same.extname = s->extname->sval;
    same.action = s->remove ? AST_EXTENSION_NO_DEPENDS : AST_EXTENSION_DEPENDS;
    same.objtype = s->objectType;
    same.object = s->relation == NULL ? s->object : NULL;
    TRY(conv_AlterExtensionContentsStmt(cv, &same, out));
    AstAlterExtensionContentsStmt *d = (AstAlterExtensionContentsStmt *)*out;
    return s->relation != NULL ? conv_relation_name(cv, s->relation, (const List *)s->object, &d->object) : ST_OK;
}

static bool all_strings(const List *list)
{
    for (int i = 0; i < list_length(list); i++) {
        const Node *item = list->elements[i].ptr_value;
        if (item == NULL || !IsA(item, String)) {
            return false;
        }
    }
    return true;
}

/* A list where a node is expected: a name if it is all strings, else a list of nodes. */
static Status conv_List(Conv *cv, const List *s, AstNode **out)
{
    void *d;
    if (all_strings(s)) {
        TRY(new_node(cv, sizeof(AstName), AST_NAME, -1, &d));
        *out = d;
        return conv_names(cv, s, &((AstName *)d)->names);
    }
    TRY(new_node(cv, sizeof(AstNodeList), AST_NODE_LIST, -1, &d));
    *out = d;
    return conv_list(cv, s, &((AstNodeList *)d)->items);
}

/* What is parsed but has no node of ours. */

static const char *unsupported_feature(const Node *node)
{
    switch (nodeTag(node)) {
    case T_CreateAmStmt: return "CREATE ACCESS METHOD";
    case T_CreateTransformStmt: return "CREATE TRANSFORM";
    default: return NULL;
    }
}

static Status conv_unsupported(Conv *cv, const Node *node, AstNode **out)
{
    const char *feature = unsupported_feature(node);
    if (feature == NULL) {
        return refuse_unknown(cv, "Node", "type");
    }
    void *fresh;
    TRY(new_node(cv, sizeof(AstUnsupported), AST_UNSUPPORTED, -1, &fresh));
    AstUnsupported *d = fresh;
    d->text = (Str){NULL, 0};
    TRY(conv_str(cv, feature, &d->feature));
    *out = &d->node;
    return ST_OK;
}

static Status conv_node(Conv *cv, const Node *node, AstNode **out)
{
    if (node == NULL) {
        *out = NULL;
        return ST_OK;
    }
    /* 1+1+1+... nests as deep as it is long. */
    if (UNLIKELY(!os_stack_ok(OS_STACK_RESERVE))) {
        return err_set(cv->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    switch (nodeTag(node)) {
/* Else the include would be drawn into the macro. */
/* clang-format off */
#define NODE(N, P, T) case T_##P: return conv_##P(cv, (const P *)node, out);
#include "parse/ast_nodes_all.h"
    /* clang-format on */
    case T_A_Const: return conv_A_Const(cv, (const A_Const *)node, out);
    case T_ColumnRef: return conv_ColumnRef(cv, (const ColumnRef *)node, out);
    case T_TypeCast: return conv_TypeCast(cv, (const TypeCast *)node, out);
    case T_String: return conv_String(cv, (const String *)node, out);
    case T_A_Star: return conv_A_Star(cv, (const A_Star *)node, out);
    case T_CreateForeignTableStmt: return conv_CreateForeignTableStmt(cv, (const CreateForeignTableStmt *)node, out);
    case T_CreatePLangStmt: return conv_CreatePLangStmt(cv, (const CreatePLangStmt *)node, out);
    case T_CreateConversionStmt: return conv_CreateConversionStmt(cv, (const CreateConversionStmt *)node, out);
    case T_AlterObjectDependsStmt: return conv_AlterObjectDependsStmt(cv, (const AlterObjectDependsStmt *)node, out);
    case T_List: return conv_List(cv, (const List *)node, out);
    case T_Integer:
    case T_Float:
    case T_Boolean:
    case T_BitString: return conv_value(cv, node, -1, out);
    default: return conv_unsupported(cv, node, out);
    }
}

/* Statements. */

static bool is_blank(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* The parser's range of a statement begins right behind the last semicolon; 0 bytes mean "to the end". */
static void statement_range(const Conv *cv, const RawStmt *s, AstRawStmt *out)
{
    const int first = s->stmt_location > 0 ? s->stmt_location : 0;
    size_t begin = (size_t)conv_location(cv, first);
    size_t end = s->stmt_len > 0 ? (size_t)conv_location(cv, first + s->stmt_len) : cv->len;
    ASSERT(begin <= end && end <= cv->len);
    while (begin < end && is_blank(cv->text[begin])) {
        begin++;
    }
    while (end > begin && is_blank(cv->text[end - 1])) {
        end--;
    }
    out->begin = begin;
    out->len = end - begin;
}

static Status conv_statement(Conv *cv, const Node *node, AstRawStmt *out)
{
    if (!IsA(node, RawStmt)) { /* BRIDGE_TYPE_NAME */
        *out = (AstRawStmt){NULL, 0, cv->len};
        return conv_node(cv, node, &out->stmt);
    }
    const RawStmt *raw = (const RawStmt *)node;
    statement_range(cv, raw, out);
    TRY(conv_node(cv, raw->stmt, &out->stmt));
    if (out->stmt->tag == AST_UNSUPPORTED) {
        AstUnsupported *d = (AstUnsupported *)out->stmt;
        char *text = arena_strndup(cv->arena, cv->text + out->begin, out->len);
        if (text == NULL) {
            return ctx_nomem(cv->cx, out->len + 1);
        }
        d->text = (Str){text, out->len};
    }
    return ST_OK;
}

Status convert_statements(Ctx *cx, const List *tree, const char *text, size_t len, const ShortText *shortened,
                          bool stored, AstStmtList **out_stmts)
{
    Conv cv = {.cx = cx, .arena = cx->arena, .text = text, .len = len, .shortened = shortened, .stored = stored};
    void *fresh;
    TRY(conv_alloc(&cv, sizeof(AstStmtList), &fresh));
    AstStmtList *list = fresh;
    list->count = (size_t)list_length(tree);
    list->items = NULL;
    if (list->count > 0) {
        TRY(conv_alloc(&cv, list->count * sizeof(AstRawStmt), &fresh));
        list->items = fresh;
    }
    for (size_t i = 0; i < list->count; i++) {
        TRY(ctx_poll(cx));
        TRY(conv_statement(&cv, tree->elements[i].ptr_value, &list->items[i]));
    }
    *out_stmts = list;
    return ST_OK;
}
