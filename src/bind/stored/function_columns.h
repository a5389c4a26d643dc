/*
 * bind/stored/function_columns.h: the columns of functions in FROM, whose composite result types gain and lose
 * attributes while a query stays stored. Private.
 *
 * Terms
 *   keyed list       the alias t("#", "#", "1.1", a, "1.3", b) names attributes 1 and 3 of the first call. No other stored
 *                    list repeats a name. The query depends only on the attributes that it reads.
 *   positional list  the alias t(a, b), which formats up to 5 have. The query must depend on every attribute. If several
 *                    calls have composite types, the alias may begin with the width of each call, as in "#2,1#t".
 */
#ifndef RDB_BIND_STORED_FUNCTION_COLUMNS_H
#define RDB_BIND_STORED_FUNCTION_COLUMNS_H

#include "bind/bind_int.h"

typedef BIND_VEC(RangeColumn) RangeColumnVec;

typedef struct FunctionMember {
    uint32_t end;     /* of its columns in FunctionColumns.shown */
    Oid type;         /* a user's composite type, which may gain attributes; else 0 */
    uint32_t n_later; /* attributes that it has gained, see find_later_attributes */
} FunctionMember;

typedef struct FunctionColumns {
    RangeColumnVec shown;
    BIND_VEC(FunctionMember) members; /* the calls, and then the column of WITH ORDINALITY */
    uint32_t n_composites;            /* members that have a type */
} FunctionColumns;

/* Makes a member of the columns that were appended since the previous one. `type` is as in FunctionMember. */
STATUS function_columns_end_call(Binder *b, FunctionColumns *f, Oid type);
/* Gives the item all columns, named by the alias. The last *out_n_later of them are newer than the stored query. */
STATUS function_columns_name(Binder *b, const AstRangeFunction *r, FunctionColumns *f, RangeItem *item,
                             uint32_t *out_n_later);

/* Returns whether the item must be stored with a keyed list. */
bool function_columns_need_keys(const Binder *b, const RangeItem *item);

/* Appends the item's keyed list, with these names for its columns. */
void function_columns_put_keyed(const RangeItem *item, const char *const *names, StrBuf *out);

#endif
