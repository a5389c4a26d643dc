/*
 * bind/ship/ship_int.h: what the files of this folder share. Private.
 *
 * Key idea: one function codes a structure in both directions, so the two cannot disagree. It gets the address of each field:
 * a put reads the field and never writes it, a take fills it. Failures stick, as those of a StrBuf do. After one, nothing more
 * is coded and a take leaves zeros, so a function tests ship_ok only before it follows a pointer that it has taken.
 */
#ifndef RDB_BIND_SHIP_SHIP_INT_H
#define RDB_BIND_SHIP_SHIP_INT_H

#include "bind/range/hierarchy.h"
#include "bind/ship/replace.h"
#include "bind/ship/ship.h"
#include "types/user_fn.h"

/* What may be reached twice. It travels once, and by its number from then on. */
typedef enum ShipSharing { SHARED_EXPR, SHARED_QUERY, SHARED_ROUTINE, SHARED_HIERARCHY, SHARED_KINDS } ShipSharing;

typedef struct Ship {
    Ctx *cx;
    Status status;
    bool is_taking;
    bool stays_here; /* the taker is the same session, which knows its temporary objects */
    ColumnId next_column;
    VEC(ValueType) types;
    uint32_t n_shared[SHARED_KINDS];
    VEC(const CatRelation *) relations; /* those that travel; a take holds them */

    /* Of a put: */
    const ShipReplacements *replacements; /* NULL = none */
    StrBuf *out;
    CatView *judge;          /* not NULL: nothing is appended, and ST_END says that something cannot travel */
    U64Map numbers;          /* of shared objects, by address */
    U64Map type_numbers;     /* by hash */
    U64Map relation_numbers; /* by address, and by OID */
    U64Map identities;       /* the numbers of expr_sublink_identity */

    /* Of a take: */
    Str in;
    const BindEnv *env;
    VEC(const void *) shared[SHARED_KINDS];
    VEC(const void *) identified;
} Ship;

/* ---- codec.c ---- */

void ship_begin(Ship *s, Ctx *cx);
STATUS ship_end(Ship *s); /* frees the tables, and answers the first failure */

static inline bool ship_ok(const Ship *s)
{
    return s->status == ST_OK;
}
/* Keeps the first failure. Answers ship_ok. */
bool ship_try(Ship *s, Status st);
/* If `holds` is false, the bytes are malformed (08P01) or the statement is (XX000). Answers ship_ok. */
bool ship_expect(Ship *s, bool holds, const char *what);
Status ship_malformed(Ctx *cx, const char *what);
/* Called for something that only the sender's session knows. It makes a put fail, unless `stays_here` is set. */
void ship_own_only(Ship *s, const char *what);
/* Checks the stack and polls. Answers ship_ok. */
bool ship_deeper(Ship *s);
bool ship_has_memory(Ship *s, bool has);

/* Puts `value`, or takes a number. Answers the number, which is at most `max`. */
uint64_t ship_number(Ship *s, uint64_t value, uint64_t max);
static inline bool ship_flag(Ship *s, bool value)
{
    return ship_number(s, value, 1) != 0;
}
/* A field that is an unsigned number, a character or an enum. */
#define SHIP_UP_TO(s, field, max)                                                                                      \
    do {                                                                                                               \
        const uint64_t number_ = ship_number((s), (uint64_t)(field), (max));                                           \
        if ((s)->is_taking) {                                                                                          \
            (field) = (__typeof__(field))number_;                                                                      \
        }                                                                                                              \
    } while (0)
void ship_bool(Ship *s, bool *io);
void ship_letter(Ship *s, char *io);
void ship_u32(Ship *s, uint32_t *io);
void ship_i32(Ship *s, int32_t *io);
void ship_i16(Ship *s, int16_t *io);
void ship_column_id(Ship *s, ColumnId *io);
void ship_text(Ship *s, const char **io); /* may be NULL */
void ship_name(Ship *s, const char **io); /* may not */

/*
 * `io_pointer` is the address of a pointer to n elements, each of which takes at least a byte; a take allocates them. Answers
 * the elements. They are there while ship_ok holds.
 */
void *ship_elements(Ship *s, void *io_pointer, size_t n, size_t element_bytes);
#define SHIP_ARRAY(s, pointer, n) ship_elements((s), (void *)&(pointer), (n), sizeof *(pointer))
/* One object. NULL after a failure, and of SHIP_OPTIONAL if the pointer is NULL. */
#define SHIP_OBJECT(s, pointer) SHIP_ARRAY(s, pointer, 1)
#define SHIP_OPTIONAL(s, pointer) (ship_flag((s), (pointer) != NULL) ? SHIP_OBJECT(s, pointer) : NULL)
void ship_u32s(Ship *s, const uint32_t **io, size_t n);
void ship_column_ids(Ship *s, const ColumnId **io, size_t n);
void ship_names(Ship *s, const char *const **io, size_t n); /* the array may be NULL */

/*
 * Begins an object that may be shared, or NULL. Answers the object if its fields are to be coded now, followed by
 * ship_shared_end. It gets its number only then, so nothing that is taken can contain itself.
 */
void *ship_shared(Ship *s, ShipSharing kind, void *io_pointer, size_t bytes);
void ship_shared_end(Ship *s, ShipSharing kind, const void *object);

void ship_type(Ship *s, ValueType *io);
void ship_declared_type(Ship *s, ValueType *io); /* may have no values: P_NONE */
void ship_types(Ship *s, const ValueType **io, size_t n);
/* `io_pointer` is the address of a pointer to a physical value, or of NULL. */
void ship_value(Ship *s, const ValueType *type, void *io_pointer);
void ship_collator(Ship *s, Oid collation, const Collator **io);
bool ship_is_form(unsigned phys, unsigned precision, int scale); /* of numeric */

/* ---- function.c ---- */

void ship_function(Ship *s, const FnRow **io); /* may be NULL */
void ship_operator(Ship *s, const OperRow **io);
/* All of a call but what expr/resolve.h finds again. */
void ship_call_types(Ship *s, FnCall *io);

/* ---- expression.c ---- */

void ship_expr(Ship *s, const Expr **io);
void ship_optional_expr(Ship *s, const Expr **io);
void ship_condition(Ship *s, const Expr **io); /* a boolean, or NULL */
void ship_exprs(Ship *s, const Expr *const **io, size_t n);
void ship_expr_list(Ship *s, LogicalExprs *io);

/* ---- tree.c, modify.c, statement.c ---- */

void ship_columns(Ship *s, LogicalColumns *io);
void ship_query(Ship *s, LogicalQuery **io);
void ship_modify(Ship *s, LogicalModify *io);
void ship_hierarchy(Ship *s, const Hierarchy **io); /* may be NULL */
/* Answers its place among the relations that travel. */
uint32_t ship_relation(Ship *s, const CatRelation **io);
STATUS ship_put(Ctx *cx, const LogicalStatement *statement, bool stays_here, StrBuf *out);

#endif
