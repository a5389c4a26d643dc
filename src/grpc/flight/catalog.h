/*
 * grpc/flight/catalog.h: the commands of Flight SQL that ask about the database and the server.
 */
#ifndef RDB_GRPC_FLIGHT_CATALOG_H
#define RDB_GRPC_FLIGHT_CATALOG_H

#include "grpc/flight/messages.h"
#include "http/sql_run.h"

/*
 * Gives the schema that Flight SQL prescribes for the result of a catalog command. Returns false for any other message.
 */
bool flight_catalog_schema(const ProtobufCMessage *command, const ArrowField **out_fields, uint32_t *out_n_fields);
/*
 * Gives the query and row format that answer a catalog command, and appends its one row of parameters (parameters.h).
 * It must not be called for CommandGetSqlInfo.
 */
void flight_catalog_query(const ProtobufCMessage *command, SqlRequest *out_request, StrBuf *parameters);

extern const ArrowField SQL_INFO_FIELDS[2];
/* Appends the answer to CommandGetSqlInfo to http_out: its schema, and one batch with the requested properties. */
STATUS sql_info_send(HttpExchange *x, const FLIGHT_SQL(CommandGetSqlInfo) * command);

/*
 * FORMAT_FLIGHT for a query of tables. It turns the arrays behind its first four columns into the table's Arrow schema:
 * the names of its columns, their base types, typmods, NOT NULL flags and the names of their types.
 */
extern const RowFormat FORMAT_TABLE_SCHEMAS;

#endif
