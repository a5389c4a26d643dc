/*
 * ddl/routine/routine_ddl.h: the statements about functions, procedures, aggregates, operators and casts. Private to ddl.
 *
 * Plans hold copies of what they call. A changed routine invalidates those that have looked it up; an operator or a cast, all.
 */
#ifndef RDB_DDL_ROUTINE_H
#define RDB_DDL_ROUTINE_H

#include "bind/routine/routine.h"
#include "catalog/objects/routine.h"
#include "ddl/object_class.h"

enum { CLASS_CAST = 2605, CLASS_LANGUAGE = 2612, CLASS_OPERATOR = 2617 };

extern const ObjectClass ROUTINE_CLASS, OPERATOR_CLASS, CAST_CLASS;

STATUS ddl_create_function(Ddl *d, const AstCreateFunctionStmt *q);
STATUS ddl_alter_function(Ddl *d, const AstAlterFunctionStmt *q);
STATUS ddl_create_aggregate(Ddl *d, const AstDefineStmt *q);
STATUS ddl_create_operator(Ddl *d, const AstDefineStmt *q);
STATUS ddl_alter_operator(Ddl *d, const AstAlterOperatorStmt *q);
STATUS ddl_create_cast(Ddl *d, const AstCreateCastStmt *q);

/* ---- names.c ---- */

/* A type of a signature, without its modifier: also a pseudo-type, and table.column%TYPE. */
STATUS routine_type(Ddl *d, const AstTypeName *name, Oid *out_type);
/* The same, but with `missing_ok` a missing type or schema gives a notice and 0. */
STATUS routine_type_or_skip(Ddl *d, const AstTypeName *name, bool missing_ok, Oid *out_type);
/* "a.b", in the arena; NULL = 53200 has been recorded. */
const char *routine_name_text(Ddl *d, const AstNames *name);
/* "f(integer, text)" */
const char *routine_signature_text(Ddl *d, const char *name, const Oid *types, uint32_t n);
/* The schema that a qualified name says, or 0. *out_missing: there is no such schema, and `missing_ok` has sent a notice. */
STATUS routine_named_schema(Ddl *d, const AstNames *name, bool missing_ok, Oid *out_schema, bool *out_missing);
/* The row of pg_proc with this name and these input types, in the schema or (0) on the search path; values NULL = none. */
STATUS routine_find(Ddl *d, Oid schema, Str name, const Oid *types, uint32_t n, CatRow *out_row);
/* The same by a name as written; 42883 if there is none. */
STATUS routine_find_named(Ddl *d, const AstNames *name, const Oid *types, uint32_t n, CatRow *out_row);

/* ObjectClass.invalidate of all three classes. */
STATUS routine_invalidate(Ddl *d, const HeapValue *row);

/* ---- operator.c ---- */

STATUS operator_find_named(Ddl *d, const AstNames *name, Oid left, Oid right, Oid *out_oid); /* 42883 */

/* ---- definition.c ---- */

typedef struct RoutineAttribute {
    const char *name; /* NULL ends a list */
    uint8_t slot;
} RoutineAttribute;
/* Puts each attribute of the statement into its slot of `out_given`; an unknown one draws a warning. */
void routine_sort_attributes(Ddl *d, const AstDefineStmt *q, const RoutineAttribute *known,
                             const AstDefElem **out_given);
STATUS routine_attribute_name(Ddl *d, const AstDefElem *e, AstNames *out);
STATUS routine_attribute_type(Ddl *d, const AstDefElem *e, AstTypeName *out);
/* Which of three words the attribute says; *io_choice stays if `e` is NULL. */
STATUS routine_attribute_choice(Ddl *d, const AstDefElem *e, const char *const words[3], uint32_t *io_choice);
/* 42501 unless the current role may execute the function. */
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
STATUS routine_read_parameters(Ddl *d, const AstList *params, RoutineNew *io);
/* 42P13 for a polymorphic type that no input parameter decides. */
STATUS routine_check_polymorphic(Ddl *d, const RoutineNew *r, Oid type, const char *what);

/* ---- store.c ---- */

/* Inserts the row, or with `replace` puts it in the place of a compatible one, and records its dependencies. */
STATUS routine_store(Ddl *d, RoutineNew *r, bool replace, Oid *out_oid);
/*
 * 42501 if, by changing the routine, the current role could run code with rights of the routine's owner that it lacks.
 */
STATUS routine_may_redefine(Ddl *d, const HeapValue *row);
/* Tables whose indexes call the routine are loaded again. */
STATUS routine_touch_indexes(Ddl *d, Oid oid);

/* ---- sql_body.c: RETURN and BEGIN ATOMIC ---- */

STATUS routine_read_sql_body(Ddl *d, AstNode *body, RoutineNew *io);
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
