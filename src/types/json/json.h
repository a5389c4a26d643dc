/*
 * types/json/json.h: walking along json texts, for the files of functions on json. Private. Texts were checked when they came in.
 */
#ifndef RDB_TYPES_JSON_H
#define RDB_TYPES_JSON_H

#include "types/array/record.h"
#include "types/kernels.h"

typedef struct JsonMember {
    Str name; /* with its quotes; empty in arrays */
    uint32_t index;
    Str value;
} JsonMember;
typedef void JsonEach(void *arg, const JsonMember *m);

void json_put_string(Str text, StrBuf *out); /* in quotes, with escapes */
void json_put_again(Str token,
                    StrBuf *out); /* a string token as PostgreSQL writes it: with no more escapes than need be */
Str json_trim(Str text);          /* without the blanks around it */
char json_first(Str text);        /* the first character that is no blank; zero: there is none */
/* Any value as json; `pretty`: members of the outermost array or record begin lines. */
STATUS json_put_value(FnCtx *fx, const ValueType *t, const void *v, bool pretty, StrBuf *out);
/* The fields that the type `t` declares for the record that `w` is about to read; n is 0 where the record's own names count. */
STATUS json_declared_fields(FnCtx *fx, const ValueType *t, const RecordWalk *w, RecordFields *out);
/* Tells of each member of an object or array. */
STATUS json_members(Ctx *cx, Str text, JsonEach *each, void *arg);
/* The member of that name, or, name NULL, of that index (negative: from the end); p NULL: there is none. */
STATUS json_member(Ctx *cx, Str text, const Str *name, int64_t index, Str *out);
/* 22P02 if a string of checked JSON has half of a surrogate pair, which no text can hold. */
STATUS json_check_surrogates(Ctx *cx, Str token);
/* Fails with 22P05 if valid JSON has a Unicode escape for a character that the database's encoding lacks. */
STATUS json_check_escapes(const FnCtx *fx, Str text);
/* A value as json, or as text: strings without quotes, null as NULL. p NULL is NULL. */
STATUS json_give(FnCtx *fx, Str value, bool as_text, Arena *heap, StrView *out, bool *out_null);

STATUS json_put_key(FnCtx *fx, const ValueType *t, const void *key, StrBuf *out); /* any scalar, in quotes */
/* A key, with its quotes, that an object has twice; p NULL: there is none. `is_deep`: also in the members. */
STATUS json_find_duplicate(FnCtx *fx, Str text, bool is_deep, Str *out_token);
STATUS json_refuse_duplicate(FnCtx *fx, Str token); /* 22030 unless p is NULL */
/* As json_populate_record fills a field. */
STATUS json_take_value(FnCtx *fx, Str json, const ValueType *t, Arena *heap, void *out, bool *out_null);
/* json_build_array, json_build_object and their twins of jsonb, for a VARIADIC array. */
FnKernel k_json_array_of_variadic, k_json_object_of_variadic;

#endif
