/*
 * bind/ship/ship_int.h: the codec that serializes (*puts*) and deserializes (*takes*) statements. Private.
 *
 * Key idea: one function *codes* a structure in both directions, so the two cannot disagree. It gets the address of
 * each field: a put reads the field and never writes it, and a take fills it. The first failure is kept, as in a
 * StrBuf. After it, nothing more is coded and a take leaves zeros, so a function tests ship_ok only before it follows a
 * pointer that it has taken.
 */
#ifndef RDB_BIND_SHIP_SHIP_INT_H
#define RDB_BIND_SHIP_SHIP_INT_H

#include "bind/range/hierarchy.h"
#include "bind/ship/replace.h"
#include "bind/ship/ship.h"
#include "types/user_fn.h"

/* The kinds of objects that may be referenced twice. Each is sent once, and by its number from then on. */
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
    CatView *judge;          /* if set, a dry run: nothing is appended, and ST_END means "cannot be sent" */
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

/* Initializes the codec. The caller then sets the fields for a put or for a take. */
void ship_begin(Ship *s, Ctx *cx);

/* Frees the codec's tables, and returns the first failure or ST_OK. */
STATUS ship_end(Ship *s);

/* Returns whether nothing has failed so far. */
static inline bool ship_ok(const Ship *s)
{
    return s->status == ST_OK;
}

/* Records `st` unless a failure is recorded already. Returns ship_ok. */
bool ship_try(Ship *s, Status st);

/* Records a failure if `holds` is false: 08P01 (malformed bytes) in a take, XX000 in a put. Returns ship_ok. */
bool ship_expect(Ship *s, bool holds, const char *what);

/* Reports 08P01 for an invalid `what` in a message from another group. */
Status ship_malformed(Ctx *cx, const char *what);

/* Makes a put fail, unless `stays_here` is set. It is called for something that only the sender's session knows. */
void ship_own_only(Ship *s, const char *what);

/* Checks the stack depth and polls for interrupts before a recursion. Returns ship_ok. */
bool ship_deeper(Ship *s);

/* Records an out-of-memory failure if `has` is false. Returns ship_ok. */
bool ship_has_memory(Ship *s, bool has);

/* Puts `value`, or takes a number. Returns the number; one above `max` is a failure and gives 0. */
uint64_t ship_number(Ship *s, uint64_t value, uint64_t max);

/* Puts `value`, or takes a boolean, and returns it. */
static inline bool ship_flag(Ship *s, bool value)
{
    return ship_number(s, value, 1) != 0;
}

/* Codes a field that is an unsigned number, a character or an enum, and is at most `max`. */
#define SHIP_UP_TO(s, field, max)                                                                                      \
    do {                                                                                                               \
        const uint64_t number_ = ship_number((s), (uint64_t)(field), (max));                                           \
        if ((s)->is_taking) {                                                                                          \
            (field) = (typeof(field))number_;                                                                          \
        }                                                                                                              \
    } while (0)

/* Codes a boolean. */
void ship_bool(Ship *s, bool *io);

/* Codes an ASCII character. */
void ship_letter(Ship *s, char *io);

/* Codes an unsigned 32-bit number. */
void ship_u32(Ship *s, uint32_t *io);

/* Codes a signed 32-bit number. */
void ship_i32(Ship *s, int32_t *io);

/* Codes a signed 16-bit number. */
void ship_i16(Ship *s, int16_t *io);

/* Codes a column id, and checks that it is below Ship.next_column. */
void ship_column_id(Ship *s, ColumnId *io);

/* Codes a C string, which may be NULL. A take copies it into the arena. */
void ship_text(Ship *s, const char **io);

/* Codes a C string that must not be NULL. */
void ship_name(Ship *s, const char **io);

/*
 * Returns an array of n elements for the caller to code; a take allocates it first. `io_pointer` is the address of the
 * pointer to the array. Each element must take at least one byte. The result is valid while ship_ok holds.
 */
void *ship_elements(Ship *s, void *io_pointer, size_t n, size_t element_bytes);
#define SHIP_ARRAY(s, pointer, n) ship_elements((s), (void *)&(pointer), (n), sizeof *(pointer))

/*
 * Returns one object to code, or NULL after a failure. SHIP_OPTIONAL also codes a NULL pointer, and returns NULL for
 * it.
 */
#define SHIP_OBJECT(s, pointer) SHIP_ARRAY(s, pointer, 1)
#define SHIP_OPTIONAL(s, pointer) (ship_flag((s), (pointer) != NULL) ? SHIP_OBJECT(s, pointer) : NULL)

/* Codes an array of n unsigned 32-bit numbers. */
void ship_u32s(Ship *s, const uint32_t **io, size_t n);

/* Codes an array of n column ids. */
void ship_column_ids(Ship *s, const ColumnId **io, size_t n);

/* Codes an array of n C strings. The array may be NULL. */
void ship_names(Ship *s, const char *const **io, size_t n);

/*
 * Codes a reference to an object that may be shared or NULL. Returns the object if it is new: the caller then codes its
 * fields and calls ship_shared_end. Otherwise returns NULL.
 */
void *ship_shared(Ship *s, ShipSharing kind, void *io_pointer, size_t bytes);

/*
 * Assigns the next number to a shared object whose fields have been coded. Since that happens last, no deserialized
 * object can contain itself.
 */
void ship_shared_end(Ship *s, ShipSharing kind, const void *object);

/* Codes a type, which must have a physical representation. */
void ship_type(Ship *s, ValueType *io);

/* Codes a type that may have no values (P_NONE). A repeated type is sent by its number. */
void ship_declared_type(Ship *s, ValueType *io);

/* Codes an array of n types. */
void ship_types(Ship *s, const ValueType **io, size_t n);

/* Codes a physical value of `type`. `io_pointer` is the address of the pointer to it, which may be NULL. */
void ship_value(Ship *s, const ValueType *type, void *io_pointer);

/* Codes whether there is a collator. A take looks it up in the catalog by `collation`. */
void ship_collator(Ship *s, Oid collation, const Collator **io);

/* Returns whether the physical type, precision and scale are a valid representation of numeric. */
bool ship_is_form(unsigned phys, unsigned precision, int scale);

/* ---- function.c ---- */

/* Codes a function, which may be NULL: a built-in one by its OID, and a user's by its whole description. */
void ship_function(Ship *s, const FnRow **io);

/* Codes an operator: a built-in one by its OID, and a user's by its whole description. */
void ship_operator(Ship *s, const OperRow **io);

/* Codes the function and the types of a call, that is, all but what expr/resolve.h finds again. */
void ship_call_types(Ship *s, FnCall *io);

/* ---- expression.c ---- */

/* Codes an expression that must not be NULL. */
void ship_expr(Ship *s, const Expr **io);

/* Codes an expression that may be NULL. A put applies Ship.replacements to parameters. */
void ship_optional_expr(Ship *s, const Expr **io);

/* Codes a boolean expression, which may be NULL. */
void ship_condition(Ship *s, const Expr **io);

/* Codes an array of n expressions, none of them NULL. */
void ship_exprs(Ship *s, const Expr *const **io, size_t n);

/* Codes a list of expressions with its length. */
void ship_expr_list(Ship *s, LogicalExprs *io);

/* ---- tree.c, modify.c, statement.c ---- */

/* Codes a list of columns with its length. */
void ship_columns(Ship *s, LogicalColumns *io);

/* Codes a query, which must not be NULL and may be shared. */
void ship_query(Ship *s, LogicalQuery **io);

/* Codes an INSERT, UPDATE, DELETE or MERGE operator: its target, assignments, checks and RETURNING list. */
void ship_modify(Ship *s, LogicalModify *io);

/* Codes a partition or inheritance hierarchy, which may be NULL. */
void ship_hierarchy(Ship *s, const Hierarchy **io);

/* Codes a relation as its index in Ship.relations, and returns that index. */
uint32_t ship_relation(Ship *s, const CatRelation **io);

/* Appends a statement as ship_put_statement does. With `stays_here`, temporary objects are allowed. */
STATUS ship_put(Ctx *cx, const LogicalStatement *statement, bool stays_here, StrBuf *out);

#endif
