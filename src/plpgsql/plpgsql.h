/*
 * plpgsql/plpgsql.h: the statements that run PL/pgSQL.
 */
#ifndef RDB_PLPGSQL_PLPGSQL_H
#define RDB_PLPGSQL_PLPGSQL_H

#include "session/command.h"

extern const CommandTable PLPGSQL_COMMANDS;

#endif
