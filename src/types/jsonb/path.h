/*
 * types/jsonb/path.h: the SQL/JSON path language.
 *
 * A jsonpath value is its canonical text, which path_print writes. A call site parses it once and keeps the tree.
 *
 * A path is a chain of nodes: each one maps an item to any number of items and hands them to `next`. Operators and
 * predicates have chains as their operands.
 */
#ifndef RDB_TYPES_JSONB_PATH_H
#define RDB_TYPES_JSONB_PATH_H

#include "types/jsonb/jsonb.h"
#include "types/text/regex.h"

enum { OID_JSONPATH = 4072 };
#define PATH_LEVEL_LAST UINT32_MAX

typedef enum PathOp {
    /* Predicates. */
    PATH_OR,
    PATH_AND,
    PATH_EQUAL,
    PATH_NOT_EQUAL,
    PATH_LESS_OR_EQUAL,
    PATH_GREATER_OR_EQUAL,
    PATH_LESS,
    PATH_GREATER,
    PATH_STARTS_WITH,
    PATH_LIKE_REGEX,
    PATH_NOT,
    PATH_IS_UNKNOWN,
    PATH_EXISTS,
    /* Arithmetic. */
    PATH_ADD,
    PATH_SUBTRACT,
    PATH_MULTIPLY,
    PATH_DIVIDE,
    PATH_MODULO,
    PATH_PLUS,
    PATH_MINUS,
    /* What else a chain begins with. */
    PATH_LITERAL,
    PATH_VARIABLE,
    PATH_ROOT,
    PATH_CURRENT,
    PATH_LAST,
    /* Accessors. */
    PATH_KEY,
    PATH_ANY_KEY,
    PATH_INDEXES,
    PATH_ANY_INDEX,
    PATH_DESCENDANTS,
    PATH_FILTER,
    /* Methods. */
    PATH_TYPE,
    PATH_SIZE,
    PATH_ABS,
    PATH_FLOOR,
    PATH_CEILING,
    PATH_DOUBLE,
    PATH_KEYVALUE,
    PATH_BIGINT,
    PATH_BOOLEAN,
    PATH_DECIMAL,
    PATH_INTEGER,
    PATH_NUMBER,
    PATH_STRING,
    PATH_DATETIME,
    PATH_DATE,
    PATH_TIMESTAMP,
    PATH_TIMESTAMP_TZ,
    PATH_TIME,
    PATH_TIME_TZ,
    /* One subscript of PATH_INDEXES: `left`, or `left` to `right`. `next` is the next subscript. */
    PATH_RANGE,
    PATH_OPS
} PathOp;

enum { LIKE_NOCASE = 1, LIKE_DOT_ALL = 2, LIKE_MULTILINE = 4, LIKE_EXTENDED = 8, LIKE_QUOTED = 16 };
#define LIKE_LETTERS "ismxq" /* in the order of the flags */

typedef struct PathNode {
    PathOp op;
    struct PathNode *left, *right, *next;
    Str text;             /* a literal as jsonb; a key, a variable's name, a pattern or a template */
    uint32_t first, last; /* levels of PATH_DESCENDANTS */
    unsigned flags;       /* LIKE_... */
    int32_t modifiers[2]; /* precision and scale, of a method */
    unsigned n_modifiers;
    Regex *regex;
    struct PathNode *next_regex;
} PathNode;

typedef struct Path {
    bool is_strict;
    bool has_times; /* a method makes dates or times */
    PathNode *chain;
    PathNode *regexes; /* the nodes that own one */
} Path;

extern const TypeOps JSONPATH_OPS;

const char *path_op_name(PathOp op); /* of an operator or method */
/* Nodes go into fx->arena. 42601 for a wrong text. The caller calls path_done, also after a failure. */
STATUS path_parse(FnCtx *fx, Str text, Path *out_path);
void path_done(Path *path);
STATUS path_print(FnCtx *fx, const Path *path, StrBuf *out);

/* The path that a call site has used last. NULL is none. */
typedef struct PathCache PathCache;
STATUS path_use(FnCtx *fx, Str text, PathCache **io_last);
const Path *path_cached(const PathCache *cache);
void path_free(void *cache);
void path_keep(FnCtx *fx, PathCache *cache); /* in the call site; it is freed if there is none */

typedef struct PathCall {
    Str root;
    Str variables;    /* an object, or p NULL */
    bool is_silent;   /* errors of the data end the path with ST_NOT_FOUND and no message */
    bool uses_zone;   /* times with and without a zone may be compared */
    bool wants_first; /* one item is enough, unless the path is strict */
    bool keeps_times; /* the items that are found may be times (see below) */
} PathCall;
/* Adds the items of the path to `found`, also those before an error. */
STATUS path_run(FnCtx *fx, const Path *path, const PathCall *call, JsonbMembers *found);

/* .bigint() to .string() of an item. Fails with 22036. */
STATUS path_convert(FnCtx *fx, const PathNode *method, Str item, Str *out);

/* ---- path_time.c: an item of .datetime() is a string in ISO 8601 whose first byte also names its type ---- */

static inline bool path_is_time(Str item)
{
    return jsonb_form(item) == JSONB_STRING && item.p[0] != JSONB_STRING;
}
/* ST_NOT_FOUND: the text is no date or time. */
STATUS path_time_read(FnCtx *fx, Str text, Str *out_item);
/* .date() to .time_tz() of such an item. ST_NOT_FOUND: it lacks the date or the time. */
STATUS path_time_convert(FnCtx *fx, const PathNode *method, bool uses_zone, Str *io_item);
STATUS path_time_of_value(FnCtx *fx, Oid type, const void *value, Str *out_item); /* ST_NOT_FOUND: of another type */
STATUS path_time_text(FnCtx *fx, Str item, Str *out_text);                        /* as its type writes it */
const char *path_time_type(Str item);
/* ST_NOT_FOUND: one is a time of day and the other has a date. */
STATUS path_time_compare(FnCtx *fx, Str a, Str b, bool uses_zone, int *out_order);

#endif
