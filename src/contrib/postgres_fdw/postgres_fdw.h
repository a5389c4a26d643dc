/*
 * contrib/postgres_fdw/postgres_fdw.h: what the files of the wrapper share. Private.
 */
#ifndef RDB_CONTRIB_POSTGRES_FDW_H
#define RDB_CONTRIB_POSTGRES_FDW_H

#include "base/try.h"
#include "contrib/contrib.h"
#include "plan/foreign/wrapper.h"
#include "remote/remote.h"

/* ---- postgres_fdw.c: options of a table, or else of its server ---- */

const char *pgfdw_option(const ForeignRelation *relation, const char *name); /* NULL = neither has it */
bool pgfdw_is_on(const char *value, bool absent);
double pgfdw_number(const char *value, double absent);

/* ---- values.c: values travel as texts that any server reads alike ---- */

/* Returns the session's facts with the formats of such texts. */
SessionFacts pgfdw_transfer_facts(const Session *s);
/* Converts the text into row `row` of `out`, whose heap gets its strings. p NULL is NULL. */
STATUS pgfdw_value_in(FnCtx *fx, const ValueType *type, Str text, uint32_t row, Vector *out);
/* Says in the error's context which column had the text. `attribute` 0: it is an expression's. */
void pgfdw_name_column(Error *err, const ForeignRelation *relation, int16_t attribute);

/* ---- shippable.c ---- */

STATUS pgfdw_can_evaluate(Ctx *cx, const ForeignRelation *relation, const Expr *e, bool *out_can);
/* Returns whether every server has the type under this OID. */
bool pgfdw_is_built_in(Oid oid);

/* ---- deparse.c ---- */

/* ForeignPlan.own. The conditions on a join's keys go between the two parts of ForeignPlan.text. */
typedef struct RemoteQuery {
    size_t head_bytes;
    bool has_where;
    const bool *is_untyped; /* by parameter: the server infers its type */
} RemoteQuery;

STATUS pgfdw_plan(const ExprBuilder *b, const ForeignQuery *query, ForeignPlan *out_plan);
STATUS pgfdw_put_table(Ctx *cx, const ForeignRelation *relation, StrBuf *out);
void pgfdw_put_column(const ForeignRelation *relation, int16_t attribute, StrBuf *out);

/* ---- reader.c, writer.c: the functions of ForeignWrapper ---- */

STATUS pgfdw_open_reader(Ctx *cx, const ForeignQuery *query, const ForeignPlan *plan, const ValueType *types,
                         ForeignReader **out_reader);
STATUS pgfdw_start(ForeignReader *reader, const ForeignRequest *request);
STATUS pgfdw_next(ForeignReader *reader, Chunk *io_rows);
void pgfdw_close_reader(ForeignReader *reader);

STATUS pgfdw_open_writer(Ctx *cx, const ForeignChange *change, ForeignWriter **out_writer);
STATUS pgfdw_fetch(ForeignWriter *writer, ForeignAddress address, uint16_t number, Chunk *io_row, bool *out_found);
STATUS pgfdw_write(ForeignWriter *writer, const ForeignRows *rows, uint16_t *out_done, uint32_t *out_n);
void pgfdw_close_writer(ForeignWriter *writer);

/* ---- functions.c ---- */

/* Registers postgres_fdw_get_connections and the functions that disconnect. */
STATUS pgfdw_register_functions(Ctx *cx, Engine *e);

#endif
