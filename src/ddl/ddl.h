/*
 * ddl/ddl.h: the statements that define, change and maintain objects.
 */
#ifndef RDB_DDL_DDL_H
#define RDB_DDL_DDL_H

#include "session/command.h"

extern const CommandTable DDL_COMMANDS;
extern const DdlOps DDL_OPS;

#endif
