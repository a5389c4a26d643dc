/*
 * types/search/search.h: full-text search: the stored forms of tsvector and tsquery, and what the files of this folder
 * share. Numbers are little-endian and not aligned.
 *
 * A tsvector has its lexemes in byte order, so that one is found by a binary search:
 *
 *     u32       the number n of lexemes
 *     n u32     bits 0-10: the length of the lexeme; bits 11-31: where its entry ends, counted from the first entry
 *     entries   the lexeme, then a u16 for each position, ascending: bits 0-13 the position, bits 14-15 the weight
 *
 * A tsquery is a u32, the number of its nodes, and then its root, if it has one. A node starts with its TsKind:
 *
 *     operand   u8 weights (A is 8, D is 1, 0 is any), u8 prefix, u16 length, the lexeme
 *     NOT       its operand
 *     AND, OR   the right operand, then the left one
 *     PHRASE    the right operand, the left one, then a byte TS_DISTANCE and a u16
 *
 * That is the order in which PostgreSQL compares queries, so comparing needs no recursion.
 *
 * Functions that make values put them into fx->arena.
 */
#ifndef RDB_TYPES_SEARCH_H
#define RDB_TYPES_SEARCH_H

#include "base/minmax.h"
#include "base/try.h"
#include "types/kernels.h"
#include "types/ops.h"

enum { OID_TSVECTOR = 3614, OID_TSQUERY = 3615 };
enum {
    TS_LEXEME_BYTES_MAX = 2047,
    TS_TEXT_BYTES_MAX = (1 << 20) - 1, /* of all entries of a vector, or all operands of a query */
    TS_POSITION_MAX = (1 << 14) - 1,
    TS_POSITIONS_MAX = 256, /* of a lexeme */
    TS_DISTANCE_MAX = 1 << 14,
    TS_WEIGHT_SHIFT = 14,
    TS_HEADER_BYTES = 4,
};

extern const TypeOps TSVECTOR_OPS, TSQUERY_OPS;

/* ---- call.c ---- */

/* Allocates n zeroed items in fx->arena and stores their address in *out_pointer. */
STATUS ts_alloc(FnCtx *fx, size_t n, size_t item_bytes, void *out_pointer);
/* Guards a recursive step: fails with 54001 if the stack is used up, and checks for interrupts. */
STATUS ts_descend(FnCtx *fx);

/* A growing array in fx->arena; zeroed, it is empty. */
#define TS_LIST(T)                                                                                                     \
    struct {                                                                                                           \
        T *v;                                                                                                          \
        uint32_t n, cap;                                                                                               \
    }
/* Doubles the capacity of a TS_LIST, copying its items. TS_ADD calls it. */
STATUS ts_grow(FnCtx *fx, void *io_pointer, uint32_t *io_cap, size_t item_bytes);
#define TS_ADD(fx, list, ...)                                                                                          \
    ((list)->n == (list)->cap && ts_grow(fx, &(list)->v, &(list)->cap, sizeof *(list)->v) != ST_OK                     \
         ? ST_OUT_OF_MEMORY                                                                                            \
         : ((list)->v[(list)->n++] = (__VA_ARGS__), ST_OK))

/* Consumes a big-endian integer of 1, 2 or 4 bytes from a binary form. Fails with 08P01 if the input is too short. */
STATUS ts_receive_number(FnCtx *fx, Str *io_bytes, unsigned width, uint32_t *out);
/* Consumes a zero-terminated lexeme from a binary form. Fails with 08P01 if the input is too short, and with 22P03 if
 * the lexeme is empty or too long. */
STATUS ts_receive_lexeme(FnCtx *fx, Str *io_bytes, Str *out);
/* Appends a lexeme in binary form, followed by a zero byte. */
STATUS ts_send_lexeme(FnCtx *fx, Str lexeme, StrBuf *out);
/* Appends a lexeme in single quotes, doubling quotes and backslashes. */
void ts_put_lexeme(Str lexeme, StrBuf *out);
/* Runs an input function, moves its result to `heap`, which may be fx->arena, and frees the rest. */
STATUS ts_input(FnCtx *fx, Status (*read)(FnCtx *fx, Str text, Str *out), Str text, Arena *heap, StrView *out);
/* Returns a seeded hash of the bytes. */
uint64_t ts_hash_bytes(uint64_t seed, Str bytes);

/* One row of a call of an SQL function. */
typedef struct TsCall {
    FnCtx *fx;
    const Vector *const *args;
    uint32_t row;
    /* The stemmers for English and for another language; each is made when it is first needed in a batch. */
    struct {
        struct sb_stemmer *stemmer;
        const struct TsLanguage *language;
    } stemmers[2];
    Str result;   /* of a string type; p NULL is NULL */
    void *fixed;  /* where a result of another type goes */
    StrView view; /* for `result` to point into */
} TsCall;
/* Calls `fn` for each of the n selected rows, stores the results in `out`, and frees the stemmers. */
STATUS ts_each_row(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out,
                   Status (*fn)(TsCall *c));
/* Defines the kernel k_NAME; the body that follows computes one row. */
#define TS_FUNCTION(name)                                                                                              \
    static Status name##_row(TsCall *c);                                                                               \
    KERNEL_FN(k_##name)                                                                                                \
    {                                                                                                                  \
        return ts_each_row(fx, args, sel, n, out, name##_row);                                                         \
    }                                                                                                                  \
    static Status name##_row(TsCall *c)

/* Copies `text` into the row's result unless `st` is an error, and frees it in any case. Returns `st`, or an error if
 * out of memory. */
STATUS ts_give_text(TsCall *c, Status st, StrBuf *text);

/* The rows of a KERNEL_LIST for a function without and with a regconfig. */
#define TS_CONFIG_ROWS(src, kernel) K(src, kernel, FN_READS_SETTINGS), K(src "_byid", kernel)

/* The comparison operators of a type, and their rows. */
#define TS_ORDER_KERNEL(name, T, ops, result)                                                                          \
    KERNEL2(name, StrView, StrView, T, FAIL_IF(ctx_work(fx->cx, a.len + b.len));                                       \
            const int order = (ops).compare(NULL, &a, &b); r = (result);)
#define TS_ORDER_KERNELS(ops)                                                                                          \
    TS_ORDER_KERNEL(k_eq, uint8_t, ops, order == 0)                                                                    \
    TS_ORDER_KERNEL(k_ne, uint8_t, ops, order != 0)                                                                    \
    TS_ORDER_KERNEL(k_lt, uint8_t, ops, order < 0)                                                                     \
    TS_ORDER_KERNEL(k_le, uint8_t, ops, order <= 0)                                                                    \
    TS_ORDER_KERNEL(k_gt, uint8_t, ops, order > 0)                                                                     \
    TS_ORDER_KERNEL(k_ge, uint8_t, ops, order >= 0)                                                                    \
    TS_ORDER_KERNEL(k_cmp, int32_t, ops, order)
#define TS_ORDER_ROWS(type)                                                                                            \
    K(type "_eq", k_eq), K(type "_ne", k_ne), K(type "_lt", k_lt), K(type "_le", k_le), K(type "_gt", k_gt),           \
        K(type "_ge", k_ge), K(type "_cmp", k_cmp)

/* Returns the bytes of argument i in the current row. */
static inline Str ts_arg(const TsCall *c, unsigned i)
{
    return strview_str(vec_at(c->args[i], c->row));
}

/* Returns argument i, a 32-bit integer, in the current row. */
static inline int32_t ts_int_arg(const TsCall *c, unsigned i)
{
    return *(const int32_t *)vec_at(c->args[i], c->row);
}

/* ---- vector.c ---- */

typedef struct TsEntry {
    Str lexeme;
    const char *positions;
    uint32_t n_positions;
} TsEntry;

/* Returns the number of lexemes of a tsvector, or of nodes of a tsquery. */
static inline uint32_t ts_count(Str value)
{
    return load_u32(value.p);
}

/* Returns lexeme i of a tsvector, counted from 0, with its positions. */
static inline TsEntry ts_entry(Str vector, uint32_t i)
{
    const char *slot = vector.p + TS_HEADER_BYTES + (size_t)i * 4;
    const char *data = vector.p + TS_HEADER_BYTES + (size_t)ts_count(vector) * 4;
    const uint32_t from = i == 0 ? 0 : load_u32(slot - 4) >> 11, to = load_u32(slot) >> 11, len = load_u32(slot) & 2047;
    return (TsEntry){{data + from, len}, data + from + len, (to - from - len) / 2};
}

/* Returns the i-th position of a lexeme. */
static inline int32_t ts_position(const TsEntry *e, uint32_t i)
{
    return load_u16(e->positions + (size_t)i * 2) & TS_POSITION_MAX;
}

/* Returns the weight of the i-th position of a lexeme, from 0 for D to 3 for A. */
static inline unsigned ts_weight(const TsEntry *e, uint32_t i)
{
    return (unsigned)load_u16(e->positions + (size_t)i * 2) >> TS_WEIGHT_SHIFT;
}

/* Returns the weight of a letter in either case, from 0 for D to 3 for A, or -1 for any other character. */
int ts_weight_of_letter(char letter);

typedef struct TsRange {
    uint32_t from, to;
} TsRange;
/* Returns the entries from .. to - 1 of a tsvector that equal `lexeme` or, with `is_prefix`, begin with it. */
TsRange ts_find(Str vector, Str lexeme, bool is_prefix);

/* One occurrence of a lexeme. */
typedef struct TsWord {
    Str lexeme;
    uint32_t position; /* 0 = none; a larger one than TS_POSITION_MAX counts as that */
    uint32_t weight;
} TsWord;
typedef TS_LIST(TsWord) TsWords;
/* Builds a tsvector from the words, which it sorts and deduplicates in place, with at most `positions_max` positions
 * for each lexeme. Fails with 54000 if the vector is too large. */
STATUS ts_make_vector(FnCtx *fx, TsWords *words, uint32_t positions_max, Str *out);

/* ---- query.c, query_parse.c ---- */

/* The numbers of the operators are those of the binary form. */
typedef enum TsKind { TS_OPERAND, TS_NOT, TS_AND, TS_OR, TS_PHRASE, TS_DISTANCE } TsKind;

typedef struct TsNode TsNode;
struct TsNode {
    TsKind kind;
    uint8_t weights;
    bool is_prefix;
    uint16_t distance;
    uint32_t number; /* of an operand: its place in TsQuery.operands */
    Str lexeme;
    const TsNode *left, *right; /* NOT has only `right` */
};

typedef struct TsQuery {
    const TsNode *root; /* NULL = empty */
    const TsNode **operands;
    uint32_t n_operands;
} TsQuery;

/* Decodes a stored tsquery into a tree and a list of its operands. */
STATUS ts_read_query(FnCtx *fx, Str value, TsQuery *out);
/* Encodes a tree as a stored tsquery. A NULL root gives the empty query. */
STATUS ts_make_query(FnCtx *fx, const TsNode *root, Str *out);
/* Copies `node` into fx->arena. */
STATUS ts_new_node(FnCtx *fx, TsNode node, const TsNode **out);
/* Appends the text form of a query tree, or nothing if `root` is NULL. */
STATUS ts_put_query(FnCtx *fx, const TsNode *root, StrBuf *out);
/* Fails with 22023 unless the distance of a phrase operator is between 0 and TS_DISTANCE_MAX. */
STATUS ts_check_distance(FnCtx *fx, int64_t distance);
/* Returns PostgreSQL's checksum of an operand, by which it orders queries. */
uint32_t ts_checksum(Str lexeme);

/* Text that is being read as a vector or a query. */
typedef struct TsScanner {
    FnCtx *fx;
    Str text;
    size_t at;
    bool is_query;
} TsScanner;
/* Skips white space and returns the next character without consuming it, or zero at the end. */
char ts_peek(TsScanner *s);
/* Reports a syntax error (42601) in the scanner's text and returns its status. */
Status ts_syntax_error(const TsScanner *s);
/* Consumes the next lexeme and returns a decoded copy of it in fx->arena. */
STATUS ts_scan_lexeme(TsScanner *s, Str *out);

typedef enum TsSyntax { TS_SYNTAX_OPERATORS, TS_SYNTAX_PLAIN, TS_SYNTAX_PHRASE, TS_SYNTAX_WEB } TsSyntax;
typedef struct TsLanguage TsLanguage;
/* Parses `text` in the given syntax into a stored tsquery. Operands are normalized with the configuration `language`,
 * or taken as lexemes unchanged if it is NULL. */
STATUS ts_parse_query(TsCall *c, const TsLanguage *language, TsSyntax syntax, Str text, Str *out);

/* ---- rewrite.c ---- */

/* Replaces each occurrence of `target` in `query` by `substitute`, or removes it if that is empty. All three are stored
 * queries. The result is `query` itself if that or the target is empty. */
STATUS ts_rewrite(FnCtx *fx, Str query, Str target, Str substitute, Str *out);
/* Sorts the operands of each chain of AND or OR in a stored query, as ts_rewrite does before it searches. */
STATUS ts_sort_query(FnCtx *fx, Str query, Str *out);

/* ---- match.c ---- */

/* Evaluates `vector @@ query` into *out. */
STATUS ts_match(FnCtx *fx, Str vector, Str query, bool *out);

/* Where an operand occurs in a document: the places of the words, ascending, and their positions. */
typedef struct TsHits {
    TS_LIST(int32_t) places, positions;
} TsHits;
/* Records an occurrence of an operand: the index of the word in the document, and its position. */
STATUS ts_add_hit(FnCtx *fx, TsHits *hits, uint32_t place, int32_t position);
/* Sets *out to whether the words at the indexes first..last satisfy the query. `hits` has an item for each operand. */
STATUS ts_match_window(FnCtx *fx, const TsQuery *query, const TsHits *hits, int32_t first, int32_t last, bool *out);

/* ---- tokens.c ---- */

/* The numbers are those of ts_token_type. */
typedef enum TsTokenType {
    TOKEN_NONE,
    TOKEN_ASCII_WORD,
    TOKEN_WORD,
    TOKEN_NUMBER_WORD,
    TOKEN_EMAIL,
    TOKEN_URL,
    TOKEN_HOST,
    TOKEN_SCIENTIFIC,
    TOKEN_VERSION,
    TOKEN_NUMBER_PART,
    TOKEN_PART,
    TOKEN_ASCII_PART,
    TOKEN_BLANK,
    TOKEN_TAG,
    TOKEN_PROTOCOL,
    TOKEN_NUMBER_COMPOUND,
    TOKEN_ASCII_COMPOUND,
    TOKEN_COMPOUND,
    TOKEN_URL_PATH,
    TOKEN_FILE,
    TOKEN_DECIMAL,
    TOKEN_SIGNED,
    TOKEN_UNSIGNED,
    TOKEN_ENTITY
} TsTokenType;

typedef struct TsToken {
    TsTokenType type; /* TOKEN_NONE after the last */
    Str text;
} TsToken;

/* Starts with only `fx` and `text` set. */
typedef struct TsTokenizer {
    FnCtx *fx;
    Str text;
    uint32_t at;
    uint8_t start;   /* the state in which the next token begins */
    bool wants_host; /* a host name ends the token, also before a path */
    bool in_script;  /* within a script or style element, all but tags is blank */
    TS_LIST(struct TsChoice) choices;
} TsTokenizer;
/* Reads the next token of the text. Its type is TOKEN_NONE at the end. */
STATUS ts_next_token(TsTokenizer *t, TsToken *out);

/* ---- config.c ---- */

/* Finds the configuration of a call: its first argument if that is a regconfig, and otherwise the default. *out_next is
 * the index of the first other argument. */
STATUS ts_call_language(const TsCall *c, const TsLanguage **out, unsigned *out_next);
/* Finds the configuration that default_text_search_config names. Fails with 42704 if it does not exist. */
STATUS ts_default_language(FnCtx *fx, const TsLanguage **out);
/* Normalizes a token with the dictionaries of the configuration. out->p is NULL if the token takes no position. A stop
 * word takes one, and has an empty lexeme. */
STATUS ts_lexeme(TsCall *c, const TsLanguage *language, const TsToken *token, Str *out);
/* Tokenizes and normalizes a text, and appends its lexemes at the positions after *io_position, which it advances. */
STATUS ts_add_text(TsCall *c, const TsLanguage *language, Str text, uint32_t *io_position, TsWords *words);

/* ---- stems.c ---- */

/* Replaces a word in lower case by its stem, in fx->arena. */
STATUS ts_stem(TsCall *c, const TsLanguage *language, Str *io_word);
/* Frees the stemmers that the call has created. */
void ts_free_stemmers(TsCall *c);

/* ---- headline_options.c ---- */

typedef struct TsHeadlineOptions {
    int32_t words_min, words_max, short_bytes, fragments_max;
    Str start_mark, stop_mark, delimiter;
    bool shows_all;
} TsHeadlineOptions;
/* Parses and validates the option string of ts_headline. Options that it does not name get their defaults. */
STATUS ts_headline_options(FnCtx *fx, Str text, TsHeadlineOptions *out);

#endif
