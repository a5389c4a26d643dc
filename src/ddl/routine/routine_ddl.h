/*
 * ddl/routine/routine_ddl.h: the statements about functions, procedures, aggregates, operators and casts. Private to
 * ddl.
 *
 * Plans hold copies of what they call. A changed routine invalidates those that have looked it up; an operator or a
 * cast, all.
 */
#ifndef RDB_DDL_ROUTINE_H
#define RDB_DDL_ROUTINE_H

#include "bind/routine/routine.h"
#include "catalog/objects/routine.h"
#include "ddl/object_class.h"

enum { CLASS_CAST = 2605, CLASS_LANGUAGE = 2612, CLASS_OPERATOR = 2617 };

extern const ObjectClass ROUTINE_CLASS, OPERATOR_CLASS, CAST_CLASS;

/* Executes CREATE [OR REPLACE] FUNCTION or PROCEDURE. */
STATUS ddl_create_function(Ddl *d, const AstCreateFunctionStmt *q);

/* Executes an ALTER FUNCTION, PROCEDURE or ROUTINE that changes options. It refuses an aggregate. */
STATUS ddl_alter_function(Ddl *d, const AstAlterFunctionStmt *q);

/* Executes CREATE [OR REPLACE] AGGREGATE. */
STATUS ddl_create_aggregate(Ddl *d, const AstDefineStmt *q);

/* Executes CREATE OPERATOR. */
STATUS ddl_create_operator(Ddl *d, const AstDefineStmt *q);

/* Executes ALTER OPERATOR ... SET. */
STATUS ddl_alter_operator(Ddl *d, const AstAlterOperatorStmt *q);

/* Executes CREATE CAST. */
STATUS ddl_create_cast(Ddl *d, const AstCreateCastStmt *q);

/* ---- names.c ---- */

/* Resolves a type of a signature, and drops its modifier. Pseudo-types and table.column%TYPE are allowed. */
STATUS routine_type(Ddl *d, const AstTypeName *name, Oid *out_type);

/* Resolves a type as routine_type does. With `missing_ok`, a missing type or schema gives a notice and the OID 0. */
STATUS routine_type_or_skip(Ddl *d, const AstTypeName *name, bool missing_ok, Oid *out_type);

/* Returns a qualified name as "a.b", in the arena. Returns NULL, with 53200 recorded, if memory runs out. */
const char *routine_name_text(Ddl *d, const AstNames *name);

/* Returns a signature such as "f(integer, text)", in the arena. Returns NULL if `name` is NULL or memory runs out. */
const char *routine_signature_text(Ddl *d, const char *name, const Oid *types, uint32_t n);

/*
 * Looks up the schema of a qualified name; *out_schema is 0 for an unqualified one. With `missing_ok`, a missing schema
 * gives a notice and sets *out_missing.
 */
STATUS routine_named_schema(Ddl *d, const AstNames *name, bool missing_ok, Oid *out_schema, bool *out_missing);

/*
 * Finds the row of pg_proc with this name and these input types in `schema`, or on the search path if that is 0.
 * out_row->values is NULL if there is none.
 */
STATUS routine_find(Ddl *d, Oid schema, Str name, const Oid *types, uint32_t n, CatRow *out_row);

/* Finds the row of pg_proc by a possibly qualified name and its input types. Fails with 42883 if there is none. */
STATUS routine_find_named(Ddl *d, const AstNames *name, const Oid *types, uint32_t n, CatRow *out_row);

/* Notes that routines have changed, so that cached plans are invalidated. It serves as ObjectClass.invalidate. */
STATUS routine_invalidate(Ddl *d, const HeapValue *row);

/* ---- operator.c ---- */

/*
 * Finds an operator by its name and operand types; `left` is 0 for a prefix operator. Fails with 42883 if there is
 * none.
 */
STATUS operator_find_named(Ddl *d, const AstNames *name, Oid left, Oid right, Oid *out_oid);

/* ---- definition.c ---- */

typedef struct RoutineAttribute {
    const char *name; /* NULL ends a list */
    uint8_t slot;
} RoutineAttribute;
/* Puts each attribute of the statement into its slot of `out_given`; an unknown one draws a warning. */
void routine_sort_attributes(Ddl *d, const AstDefineStmt *q, const RoutineAttribute *known,
                             const AstDefElem **out_given);

/* Reads the value of an attribute as a possibly qualified name. Fails with 42601 if it is missing or no name. */
STATUS routine_attribute_name(Ddl *d, const AstDefElem *e, AstNames *out);

/* Reads the value of an attribute as a type name, without resolving it. */
STATUS routine_attribute_type(Ddl *d, const AstDefElem *e, AstTypeName *out);

/*
 * Sets *io_choice to the index of the attribute's value among three words, ignoring case. Fails with 42601 for any
 * other value. Does nothing if `e` is NULL.
 */
STATUS routine_attribute_choice(Ddl *d, const AstDefElem *e, const char *const words[3], uint32_t *io_choice);

/* Fails with 42501 unless the current role may execute the function. */
STATUS routine_may_use(Ddl *d, Oid function);

/* ---- signature.c ---- */

/* A row of pg_proc in the making, and what it will depend on. */
typedef struct RoutineNew {
    HeapValue row[CAT_COLUMNS_MAX];
    Oid inputs[FN_ARGS_MAX];
    uint32_t n_inputs;
    Oid *types; /* of all parameters */
    uint32_t n_params;
    Oid output; /* the result that its output parameters imply; 0 = it has none */
    bool has_table;
    BindDefinition *defaults;
    uint32_t n_defaults;
    BindView *statements; /* of a RETURN or BEGIN ATOMIC body */
    uint32_t n_statements;
} RoutineNew;

/* Begins the row with its name, schema, owner and `kind`, and the defaults of all options. */
STATUS routine_begin(Ddl *d, const AstNames *name, char kind, RoutineNew *out);

/* Resolves and checks the parameter list of a new routine, with its defaults, and stores it in *io. */
STATUS routine_read_parameters(Ddl *d, const AstList *params, RoutineNew *io);

/* Fails with 42P13 if `type` is polymorphic and no input parameter determines it. `what` names it in the message. */
STATUS routine_check_polymorphic(Ddl *d, const RoutineNew *r, Oid type, const char *what);

/* ---- store.c ---- */

/* Inserts the row, or with `replace` puts it in the place of a compatible one, and records its dependencies. */
STATUS routine_store(Ddl *d, RoutineNew *r, bool replace, Oid *out_oid);

/*
 * Fails with 42501 if, by changing the routine, the current role could run code with privileges of the routine's owner
 * that it lacks.
 */
STATUS routine_may_redefine(Ddl *d, const HeapValue *row);

/* Invalidates the cached definitions of the tables whose indexes call the routine. */
STATUS routine_touch_indexes(Ddl *d, Oid oid);

/* ---- sql_body.c: RETURN and BEGIN ATOMIC ---- */

/* Binds a RETURN or BEGIN ATOMIC body, and puts its stored text and its statements into *io. */
STATUS routine_read_sql_body(Ddl *d, AstNode *body, RoutineNew *io);

/* Records that the routine `oid` depends on what the statements of its RETURN or BEGIN ATOMIC body use. */
STATUS routine_body_depends(Ddl *d, const RoutineNew *r, Oid oid);

/* ---- options.c ---- */

/* What only CREATE says. */
typedef struct RoutineSource {
    const AstDefElem *as, *language;
} RoutineSource;
/* Applies the options to a row of pg_proc. `out_source` is NULL for ALTER. */
STATUS routine_read_options(Ddl *d, const AstList *options, HeapValue *io_row, RoutineSource *out_source);

/* Binds a statement of the stored body in this row of pg_proc. In sql_body.c. */
STATUS routine_bind_again(Ddl *d, const HeapValue *row, AstNode *statement, BindView *out);

#endif
