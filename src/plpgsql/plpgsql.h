/*
 * plpgsql/plpgsql.h: PL/pgSQL, as the language of routines and of DO.
 */
#ifndef RDB_PLPGSQL_PLPGSQL_H
#define RDB_PLPGSQL_PLPGSQL_H

#include "session/command.h"
#include "session/routine.h"

extern const CommandTable PLPGSQL_COMMANDS;
extern const Language PLPGSQL_LANGUAGE;

#endif
