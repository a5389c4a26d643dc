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

/* Returns the spelling of a binary or arithmetic operator, or the name of a method. */
const char *path_op_name(PathOp op);
/* Parses a jsonpath into nodes in fx->arena. Fails with 42601 for bad syntax and 22P02 for an empty text. The caller
 * calls path_done, also after a failure. */
STATUS path_parse(FnCtx *fx, Str text, Path *out_path);
/* Frees the compiled regular expressions of the path. */
void path_done(Path *path);
/* Appends the canonical text of the path. */
STATUS path_print(FnCtx *fx, const Path *path, StrBuf *out);

/* The path that a call site has used last. NULL is none. */
typedef struct PathCache PathCache;
/* Makes *io_last hold the parsed form of `text`. It is kept if it already does; otherwise it is freed and replaced, and
 * is NULL after a failure. */
STATUS path_use(FnCtx *fx, Str text, PathCache **io_last);
/* Returns the parsed path that the cache holds. */
const Path *path_cached(const PathCache *cache);
/* Frees a PathCache, which may be NULL. */
void path_free(void *cache);
/* Stores the cache in the call site for the next batch, or frees it if there is no call site. */
void path_keep(FnCtx *fx, PathCache *cache);

typedef struct PathCall {
    Str root;
    Str variables;    /* an object, or p NULL */
    bool is_silent;   /* errors of the data end the path with ST_NOT_FOUND and no message */
    bool uses_zone;   /* times with and without a zone may be compared */
    bool wants_first; /* one item is enough, unless the path is strict */
    bool keeps_times; /* the items that are found may be times (see below) */
} PathCall;
/* Evaluates the path on call->root and appends the resulting items to `found`, including those found before an
 * error. */
STATUS path_run(FnCtx *fx, const Path *path, const PathCall *call, JsonbMembers *found);

/* Applies one of the conversion methods PATH_BIGINT to PATH_STRING to an item. Fails with 22036 if it cannot be
 * converted. */
STATUS path_convert(FnCtx *fx, const PathNode *method, Str item, Str *out);

/* ---- path_time.c: an item of .datetime() is a string in ISO 8601 whose first byte also names its type ---- */

/* Returns whether the item is a date or time. */
static inline bool path_is_time(Str item)
{
    return jsonb_form(item) == JSONB_STRING && item.p[0] != JSONB_STRING;
}
/* Parses an ISO 8601 text into a date or time item. Returns ST_NOT_FOUND if the text is neither. */
STATUS path_time_read(FnCtx *fx, Str text, Str *out_item);
/* Applies one of the methods .date() to .time_tz() to a date or time item. Returns ST_NOT_FOUND if the item lacks the
 * needed part. A conversion that needs the time zone fails unless `uses_zone`. */
STATUS path_time_convert(FnCtx *fx, const PathNode *method, bool uses_zone, Str *io_item);
/* Converts an SQL date, time or timestamp to an item. Returns ST_NOT_FOUND for any other type. */
STATUS path_time_of_value(FnCtx *fx, Oid type, const void *value, Str *out_item);
/* Formats a date or time item with the output function of its SQL type. */
STATUS path_time_text(FnCtx *fx, Str item, Str *out_text);
/* Returns the name of the type of a date or time item. */
const char *path_time_type(Str item);
/* Compares two date or time items. Returns ST_NOT_FOUND if one is a time of day and the other has a date. A comparison
 * that needs the time zone fails unless `uses_zone`. */
STATUS path_time_compare(FnCtx *fx, Str a, Str b, bool uses_zone, int *out_order);

#endif
